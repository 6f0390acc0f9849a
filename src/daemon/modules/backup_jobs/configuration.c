/* configuration.c - saves what a rebuild needs in the backup repository whenever it changes. */
#include <stdlib.h>

#include "base/file.h"
#include "config/config.h"
#include "daemon/modules/backup_jobs/internal.h"
#include "daemon/modules/backups/backups.h"
#include "daemon/modules/sessions/sessions.h"
#include "daemon/words/orders.h"
#include "group/corosync_conf.h"
#include "tls/authority.h"

#define RETRY_MS 30000U
#define STALL_MS 120000

/* The first archived instance whose primary is online. If none has one or is about to get one, the
 * first archived instance, and *ret_serves is false. */
static uint16_t first_archived(const struct hf_state *state, bool *ret_serves)
{
    uint16_t first = HF_INSTANCE_NONE;
    bool starts = false;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (!state->spec.instances[i].name[0] || state->spec.instances[i].ship == HF_SHIP_NO)
            continue;
        const struct hf_instance_state *primary = &state->instances[hf_order_serving(state, i)];
        *ret_serves = primary->phase == HF_ONLINE && !hf_order_follows(state, i);
        if (*ret_serves)
            return i;
        starts |= primary->wanted && primary->phase != HF_ONLINE && primary->phase != HF_FAILED &&
                  primary->phase != HF_STRANDED;
        first = first == HF_INSTANCE_NONE ? i : first;
    }
    return starts ? HF_INSTANCE_NONE : first;
}

/* With `online: false`, a rebuilt cluster does not create and archive an empty database. */
static json_t *text_of(const struct hf_state *state)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    struct hf_spec *spec = calloc(1, sizeof(*spec));
    if (!spec)
        return NULL;
    hf_spec_assign(spec, &state->spec);
    for (uint16_t i = 0; i < state->instance_end; i++)
        if (spec->instances[i].name[0] &&
            spec->instances[hf_copy_root(state, i)].ship != HF_SHIP_NO)
            spec->instances[i].online = false;
    int r = hf_config_write(spec, &text);
    free(spec);
    return r < 0 ? NULL : json_string(text.data);
}

static void on_line(void *user, json_t *line)
{
    const struct hf_saved_configuration *saved = user;
    if (hf_json_text(line, "fault")[0] && !saved->failed)
        hf_log_warning("cannot save cluster.yaml in the backup directory: %s",
                       hf_json_text(line, "fault"));
}

static void on_done(void *user, int status, const char *output)
{
    struct hf_saved_configuration *saved = user;
    (void)output;
    saved->failed = status != 0;
}

void hf_saved_configuration_forget(struct hf_saved_configuration *saved)
{
    json_decref(saved->basis);
    saved->basis = NULL;
}

static json_t *basis_of(struct hf_host *host, uint16_t instance, bool serves,
                        const struct hf_backup_key *key)
{
    const struct hf_state *state = hf_core_state(host->core);
    const char *backup_key = state->spec.cluster.shipping.key;
    json_t *basis = json_pack("{s:I, s:b}", "version", (json_int_t)state->config_version,
                              "no_primary", !serves);
    if (!backup_key[0])
        return basis;
    hf_order_add_writer(state, instance, basis); /* the tags become mandatory after an upgrade */
    uint64_t files = hf_file_changes(
        HF_ARGV(backup_key, HF_COROSYNC_KEY_PATH, "/etc/corosync/" HF_AUTHORITY_CHAIN));
    (void)json_object_update_new(
        basis, json_pack("{s:I, s:b, s:s, s:O}", "files", (json_int_t)files, "exposed",
                         key->exposed[0] != '\0', "cluster_key", HF_COROSYNC_KEY_PATH, "revoked",
                         hf_sessions_revoked(host)));
    return basis;
}

void hf_saved_configuration_tick(struct hf_host *host, struct hf_saved_configuration *saved,
                                 const struct hf_backup_key *key)
{
    const struct hf_state *state = hf_core_state(host->core);
    bool serves = false;
    if (!state->spec.cluster.shipping.folder[0] || hf_core_condition(host->core) != HF_CORE_MEMBER)
        return;
    uint16_t i = first_archived(state, &serves);
    if (i == HF_INSTANCE_NONE)
        return;
    if (serves ? hf_backups_node(host, i) != hf_core_self(host->core)
               : !hf_backups_runs_schedules(host)) {
        hf_task_cancel(&saved->task); /* it could overwrite another node's newer file */
        hf_saved_configuration_forget(saved);
        return;
    }
    if (key->exposed[0] && !hf_json_bool(saved->basis, "exposed"))
        hf_task_cancel(&saved->task); /* a slow job could still read a renewed cluster key */
    if (saved->task)
        return;
    json_auto_t *basis = basis_of(host, i, serves, key);
    if (json_equal(basis, saved->basis) && (!saved->failed || hf_host_now_ms(host) < saved->due_ms))
        return;
    json_auto_t *input = hf_order_instance(state, i, hf_order_serving(state, i), "");
    if (json_object_update(input, basis) < 0 ||
        json_object_update_new(
            input,
            json_pack("{s:o, s:i, s:s}", "text", text_of(state), "stall_ms", STALL_MS, "address",
                      state->spec.nodes[hf_core_self(host->core)].public_address)) < 0)
        return;
    hf_saved_configuration_forget(saved);
    saved->basis = json_deep_copy(basis);
    saved->due_ms = hf_host_now_ms(host) + RETRY_MS;
    const struct hf_task_options options = {.argv = HF_ARGV(HF_BACKUP_PROGRAM, "configuration"),
                                            .input = json_incref(input),
                                            .line = on_line,
                                            .done = on_done,
                                            .user = saved};
    hf_host_run(host, &saved->task, &options);
}
