/*
 * backup_key.c - warns while backups are encrypted with a key that a removed node has.
 *
 * At a removal, each node records the identifiers of the keys in its key file, as
 * {"removal_ms": TIME, "keys": {IDENTIFIER: NODE}}. While one of them encrypts, it reports that
 * entry as "exposed_key". A node whose file is newer than the removal, such as one that has joined
 * since, records only what the others report.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/cut.h"
#include "base/file.h"
#include "daemon/modules/backup_jobs/internal.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/status/warning.h"
#include "driver/ship/access.h"

#define RECORD "%s/exposed-keys.json"
#define TASK_MS 30000U

static const struct hf_version *last_removal(const struct hf_state *state)
{
    for (uint32_t n = state->versions.count; n-- > 0;)
        if (state->versions.list[n].type == HF_CHANGE_NODE_REMOVE)
            return &state->versions.list[n];
    return NULL;
}

/* Runs in a child. */
static int read_key(void *user)
{
    const struct hf_backup_key *key = user;
    struct hf_error error;
    struct stat file;
    json_auto_t *order = json_pack("{s:s}", "key", key->path);
    hf_access_load(order);
    json_auto_t *ids = hf_access_key_ids(&error);
    if (!ids || stat(key->path, &file) < 0)
        return 1;
    json_auto_t *result =
        json_pack("{s:O, s:I}", "ids", ids, "changed_ms",
                  (json_int_t)file.st_mtim.tv_sec * 1000 + file.st_mtim.tv_nsec / 1000000);
    return json_dumpfd(result, 1, JSON_COMPACT) != 0;
}

static void store(const struct hf_backup_key *key)
{
    char *text = json_dumps(key->record, JSON_COMPACT);
    if (text)
        hf_host_persist(key->host, hf_ship_path(RECORD, key->host->state_dir).text, text, 0600,
                        NULL, NULL);
    free(text);
}

static void record_removal(struct hf_backup_key *key, const json_t *file)
{
    const struct hf_state *state = hf_core_state(key->host->core);
    const struct hf_version *removal = last_removal(state);
    if (!removal || removal->wall_ms == hf_json_uint(key->record, "removal_ms"))
        return;
    const struct hf_node_spec *node = &state->spec.nodes[removal->node];
    const json_t *ids = json_object_get(file, "ids");
    bool shared = hf_json_uint(file, "changed_ms") <= removal->wall_ms;
    for (size_t n = 0; shared && n < json_array_size(ids); n++)
        (void)json_object_set_new(json_object_get(key->record, "keys"),
                                  json_string_value(json_array_get(ids, n)),
                                  json_string(node->former[0] ? node->former : node->name));
    (void)json_object_set_new(key->record, "removal_ms",
                              json_integer((json_int_t)removal->wall_ms));
    store(key);
}

/* id: of the encrypting key, or "". */
static void set_key(struct hf_backup_key *key, const char *id)
{
    const char *node = hf_json_text(json_object_get(key->record, "keys"), id);
    if (strcmp(node, key->exposed) != 0)
        hf_report_changed(key->host);
    hf_cut(key->id, sizeof(key->id), "%s", id);
    hf_cut(key->exposed, sizeof(key->exposed), "%s", node);
}

static void on_read(void *user, int status, const char *output)
{
    struct hf_backup_key *key = user;
    json_auto_t *file = hf_task_json(status, output);
    const json_t *ids = json_object_get(file, "ids");
    const char *last = json_string_value(json_array_get(ids, json_array_size(ids) - 1));
    key->retry_ms = last ? 0 : hf_host_now_ms(key->host) + TASK_MS;
    if (!last) /* archiving reports an unusable key */
        return;
    record_removal(key, file);
    set_key(key, last);
}

bool hf_backup_key_tick(struct hf_backup_key *key)
{
    const struct hf_state *state = hf_core_state(key->host->core);
    const char *path = state->spec.cluster.shipping.key;
    const struct hf_version *removal = last_removal(state);
    uint64_t version = removal ? removal->version : 0;
    if (!path[0] || (!removal && !json_object_size(json_object_get(key->record, "keys")))) {
        set_key(key, "");
        key->path[0] = '\0';
        return true;
    }
    if (key->task)
        return false;
    uint64_t file = hf_file_changes(HF_ARGV(path));
    if (file == key->file && version == key->removal && strcmp(path, key->path) == 0 &&
        (!key->retry_ms || hf_host_now_ms(key->host) < key->retry_ms))
        return !key->retry_ms;
    hf_cut(key->path, sizeof(key->path), "%s", path);
    key->file = file;
    key->removal = version;
    hf_host_run(key->host, &key->task,
                &(struct hf_task_options){
                    .function = read_key, .timeout_ms = TASK_MS, .done = on_read, .user = key});
    return false;
}

void hf_backup_key_open(struct hf_host *host, struct hf_backup_key *key)
{
    key->host = host;
    key->record = json_load_file(hf_ship_path(RECORD, host->state_dir).text, 0, NULL);
    if (json_is_object(json_object_get(key->record, "keys")))
        return;
    json_decref(key->record);
    key->record = json_pack("{s:{}}", "keys");
}

void hf_backup_key_report(const struct hf_backup_key *key, json_t *report)
{
    if (key->exposed[0])
        (void)json_object_set_new(report, "exposed_key", json_pack("{s:s}", key->id, key->exposed));
}

void hf_backup_key_reported(struct hf_backup_key *key, const json_t *report)
{
    json_t *keys = json_object_get(key->record, "keys");
    size_t before = json_object_size(keys);
    (void)json_object_update_missing(keys, json_object_get(report, "exposed_key"));
    if (json_object_size(keys) == before)
        return;
    store(key);
    key->path[0] = '\0'; /* read the file again */
}

void hf_backup_key_warn(struct hf_host *host, json_t *warnings)
{
    struct hf_strbuf HF_STRBUF_CLEANUP nodes;
    const struct hf_state *state = hf_core_state(host->core);
    const char *removed = NULL;
    hf_strbuf_init(&nodes);
    for (unsigned n = 0; n < state->node_end; n++) {
        json_t *entry = json_object_get(hf_report_all(host)[n], "exposed_key");
        const char *exposed = json_string_value(json_object_iter_value(json_object_iter(entry)));
        if (!exposed || !state->spec.nodes[n].name[0])
            continue;
        hf_strbuf_addf(&nodes, "%s%s", removed ? ", " : "", state->spec.nodes[n].name);
        removed = exposed;
    }
    if (removed)
        hf_warning_hint(
            hf_warning(warnings, HF_WARNING_BACKUP_KEY_EXPOSED,
                       "the removed node %s can decrypt new backups: the backup key %s has not "
                       "changed on %s",
                       removed, state->spec.cluster.shipping.key, nodes.data),
            "Append a new key with `age-keygen >> FILE`, and copy the file to every node and to "
            "your safe place. Then run `holdfast key renew`. For the other secrets, see "
            "docs/how-to/replace-node.md.");
}
