/* cluster.c - reads the cluster's status, and runs holdfast-ship on other nodes. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#include "base/child.h"
#include "base/clock.h"
#include "cli/backup/backup.h"
#include "cli/progress.h"
#include "cli/result.h"
#include "cli/spec_text.h"
#include "driver/process/process.h"

#define POLL_MS 50U
#define SILENT_MS 15000U
#define BUSY_MS 5000U /* for the cleanup after an operation */

static int read_status(struct hf_backup_cluster *cluster)
{
    json_auto_t *reply = NULL;
    int code = hf_answer_get(json_pack("{s:s}", "verb", "status"), &reply);
    if (code != HF_EXIT_OK)
        return code;
    json_decref(cluster->status);
    cluster->status = json_incref(json_object_get(reply, "data"));
    return HF_EXIT_OK;
}

int hf_backup_open(struct hf_backup_cluster *cluster)
{
    json_auto_t *reply = NULL;
    struct hf_spec *spec = NULL;
    int code = read_status(cluster);
    if (code == HF_EXIT_OK)
        code = hf_answer_may(cluster->status, HF_ROLE_ADMINISTER);
    if (code == HF_EXIT_OK)
        code = hf_answer_get(json_pack("{s:s}", "verb", "export"), &reply);
    if (code == HF_EXIT_OK)
        code = hf_spec_in_force(cluster->verb, hf_json_text(json_object_get(reply, "data"), "text"),
                                &spec);
    if (code == HF_EXIT_OK) {
        free(cluster->spec);
        cluster->spec = spec;
    }
    return code;
}

void hf_backup_close(struct hf_backup_cluster *cluster)
{
    json_decref(cluster->status);
    free(cluster->spec);
}

void hf_backup_say(const struct hf_backup_cluster *cluster, const char *name, const char *step)
{
    if (!cluster->options->json)
        (void)fprintf(stderr, "%s: %s\n", name, step);
}

json_t *hf_backup_status(const struct hf_backup_cluster *cluster, const char *name)
{
    const json_t *instances = json_object_get(cluster->status, "instances");
    json_t *found = hf_json_named(instances, name);
    for (size_t i = 0; !found && i < json_array_size(instances); i++)
        found = hf_json_named(json_object_get(json_array_get(instances, i), "members"), name);
    return found;
}

json_t *hf_backup_primary(const struct hf_backup_cluster *cluster, const char *name)
{
    json_t *instance = hf_backup_status(cluster, name);
    const json_t *member = json_array_get(json_object_get(instance, "members"), 0);
    const char *leader =
        hf_json_text(json_object_get(member ? member : instance, "copy"), "leader");
    if (!leader[0])
        return member ? NULL : instance;
    json_t *primary = hf_backup_status(cluster, leader);
    bool is_primary = hf_json_is(json_object_get(primary, "copy"), "role", "primary");
    return is_primary && !(member && primary == instance) ? primary : NULL;
}

const char *hf_backup_subject(const struct hf_backup_cluster *cluster, const char *name)
{
    const json_t *primary = hf_backup_primary(cluster, name);
    return primary && !json_object_get(hf_backup_status(cluster, name), "members")
               ? hf_json_text(primary, "name")
               : name;
}

/* Consumes the message. */
static json_t *send_message(const struct hf_backup_cluster *cluster, json_t *message)
{
    json_auto_t *reply = NULL;
    (void)json_object_set_new(message, "id", json_integer(cluster->job));
    char *text = json_dumps(message, JSON_COMPACT);
    int code = hf_answer_get(
        json_pack("{s:s, s:s}", "verb", "backup-job", "text", text ? text : ""), &reply);
    free(text);
    json_decref(message);
    return code == HF_EXIT_OK ? json_incref(json_object_get(reply, "data")) : NULL;
}

static void cancel(struct hf_backup_cluster *cluster)
{
    if (cluster->job)
        json_decref(send_message(cluster, json_pack("{s:b}", "cancel", true)));
    cluster->job = 0;
}

/* Returns the node's output, or NULL if this node's daemon fails. */
static json_t *await_node(const struct hf_backup_cluster *cluster, const char *node)
{
    uint64_t until_ms = hf_monotonic_ms() + SILENT_MS;
    __attribute__((cleanup(hf_progress_end))) struct hf_progress progress = hf_progress_begin();
    for (;;) {
        json_auto_t *outputs = send_message(cluster, json_object());
        json_t *output = json_object_get(outputs, node);
        if (!outputs || hf_json_bool(output, "done"))
            return json_incref(output);
        if (hf_json_text(output, "progress")[0] && !cluster->options->json)
            hf_progress_say(&progress, hf_json_text(output, "progress"));
        if (!output && !hf_left_ms(until_ms))
            return json_pack("{s:s}", "fault",
                             "the node does not respond, or runs an older version of Holdfast");
        hf_process_sleep(hf_monotonic_ms() + POLL_MS);
    }
}

static bool makes_changes(const struct hf_backup_step *step)
{
    for (const char *const *word = HF_ARGV("check", "installed", "series", "flush"); *word; word++)
        if (strcmp(step->word, *word) == 0)
            return false;
    return !hf_json_bool(step->request, "dry_run");
}

static bool launch(struct hf_backup_cluster *cluster, const struct hf_backup_step *step)
{
    uint32_t id = 0;
    cancel(cluster);
    if (getrandom(&id, sizeof(id), 0) < 0)
        id = (uint32_t)hf_wall_ms();
    cluster->job = (json_int_t)id + 1;
    json_auto_t *accepted =
        send_message(cluster, json_pack("{s:s, s:s, s:s, s:O, s:O?}", "job", step->word, "instance",
                                        step->instance, "member", step->member, "nodes",
                                        step->nodes, "request", step->request));
    if (!accepted)
        cluster->job = 0;
    else if (makes_changes(step))
        hf_result_changed();
    return accepted != NULL;
}

static int run(struct hf_backup_cluster *cluster, const struct hf_backup_step *step, json_t *ret)
{
    uint64_t busy_ms = hf_monotonic_ms() + BUSY_MS;
    size_t n = 0;
    while (n < json_array_size(step->nodes)) {
        const char *node = json_string_value(json_array_get(step->nodes, n));
        json_auto_t *output = n > 0 || launch(cluster, step) ? await_node(cluster, node) : NULL;
        const char *fault = hf_json_text(output, "fault");
        if (hf_json_bool(output, "busy") && hf_left_ms(busy_ms)) {
            hf_process_sleep(hf_monotonic_ms() + POLL_MS);
            n = 0;
            continue;
        }
        if (!output || (fault[0] && step->quiet))
            return HF_EXIT_REFUSED;
        if (fault[0])
            return hf_backup_fail(cluster->verb, "%s on %s: %s", step->instance, node, fault);
        (void)json_object_update(ret, output);
        n++;
    }
    return HF_EXIT_OK;
}

int hf_backup_run(struct hf_backup_cluster *cluster, const struct hf_backup_step *step, json_t *ret)
{
    int code = run(cluster, step, ret);
    cancel(cluster);
    return code;
}

int hf_backup_on_primary(struct hf_backup_cluster *cluster, struct hf_backup_step step, json_t *ret)
{
    const json_t *primary = hf_backup_primary(cluster, step.instance);
    if (!hf_json_is(primary, "phase", "online"))
        return step.quiet
                   ? HF_EXIT_REFUSED
                   : hf_backup_fail(cluster->verb,
                                    "%s has no primary that is online; see `holdfast why %s`",
                                    step.instance, step.instance);
    json_auto_t *nodes = json_pack("[s]", hf_json_text(primary, "owner"));
    step.member = hf_json_text(primary, "name");
    step.nodes = nodes;
    return hf_backup_run(cluster, &step, ret);
}
