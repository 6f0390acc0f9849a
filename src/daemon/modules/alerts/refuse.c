/* refuse.c - rejects `alerts:` settings that are well-formed but unsafe to apply. */
#include <string.h>
#include <unistd.h>

#include "base/roots.h"
#include "base/secret.h"
#include "core/tables.h"
#include "daemon/modules/alerts/alerts.h"
#include "daemon/words/reply.h"

#define CLUSTER_BYTES_MAX 16384u
#define FIRST_UNKNOWN_TAG 76u /* version 0.1.0 knows only lower tags */

/* Size of the cluster fields that version 0.1.0 stores as opaque data. */
static size_t unknown_bytes(const struct hf_cluster_spec *cluster)
{
    uint8_t bytes[CLUSTER_BYTES_MAX];
    struct hf_writer_buf out = {bytes, sizeof(bytes), 0, false, HF_FORMAT_FIRST};
    size_t unknown = 0;
    hf_encode(&out, &hf_table_cluster_spec, cluster);
    for (size_t at = 0, length; at + HF_FIELD_HEAD <= out.length; at += length) {
        length = HF_FIELD_HEAD + (bytes[at + 1] | (size_t)bytes[at + 2] << 8);
        unknown += bytes[at] >= FIRST_UNKNOWN_TAG ? length : 0;
    }
    return unknown;
}

/* An old daemon would exit. If the current settings are already too large, none is running. */
static json_t *refuse_for_older(const struct hf_spec *from, const struct hf_spec *to, uint8_t self,
                                json_t *const *reports)
{
    size_t bytes = unknown_bytes(&to->cluster);
    if (bytes <= HF_EXT_MAX || unknown_bytes(&from->cluster) > HF_EXT_MAX)
        return NULL;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (n == self || !from->nodes[n].name[0] || json_object_get(reports[n], "alerts"))
            continue;
        return hf_control_errorf("bad-file", NULL,
                                 "alerts: %s %s, and versions without alert support cannot store "
                                 "settings of this size.\n"
                                 "  Apply this when all nodes are up and upgraded, or shorten the "
                                 "alert settings by %zu bytes.",
                                 from->nodes[n].name,
                                 reports[n]
                                     ? "runs an older version"
                                     : "is down or has just joined, so its version is not known",
                                 bytes - HF_EXT_MAX);
    }
    return NULL;
}

/* Accepts a missing command, which can be installed later, and an unchanged command. */
static json_t *refuse_command(const struct hf_alerts_spec *from, const struct hf_alerts_spec *to)
{
    struct hf_error error;
    if (!to->command[0] || strcmp(from->command, to->command) == 0 ||
        access(to->command, F_OK) != 0 || hf_roots_alone(to->command, &error) != -EPERM)
        return NULL;
    return hf_control_errorf(
        "bad-file", NULL,
        "alerts.command %s is unsafe because users other than root can modify it: %s\n"
        "  Fix the permissions on every node, or install the program in /usr/local/sbin as root "
        "and use that path.",
        to->command, error.text);
}

json_t *hf_alerts_refuse(const struct hf_spec *from, const struct hf_spec *to, uint8_t self,
                         json_t *const *reports)
{
    const struct hf_alerts_spec *alerts = &to->cluster.alerts;
    if (strstr(alerts->webhook, HF_SECRET_HIDDEN) || strstr(alerts->header, HF_SECRET_HIDDEN) ||
        strstr(alerts->routing_key, HF_SECRET_HIDDEN))
        return hf_control_errorf(
            "bad-file", NULL,
            "alerts: the webhook settings contain the placeholder " HF_SECRET_HIDDEN ".\n"
            "  Replace it with the secret, or start from the output of `holdfast export` run as an "
            "administrator.");
    json_t *refusal = refuse_command(&from->cluster.alerts, alerts);
    return refusal ? refusal : refuse_for_older(from, to, self, reports);
}
