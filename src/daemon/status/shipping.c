/* shipping.c - log shipping, marks and the restore drill, as the nodes told (daemon/shipping.c):
 * by "WORD INSTANCE" what a job of holdfast-ship said last. Every field may be missing. */
#include <stdio.h>
#include <string.h>

#include "base/json.h"
#include "base/size.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"
#include "daemon/words/orders.h"

#define BEHIND_MS 300000
#define PENDING_MS 1800000U /* for the restart that enables archiving */
#define RETRY_MS 70000U     /* for a failed restore point to be retried after it */

static json_t *told(const struct hf_status_input *input, const char *word, const char *of)
{
    char key[2 * HF_NAME_MAX];
    (void)snprintf(key, sizeof(key), "%.30s %.63s", word, of);
    return json_object_get(input->shipping, key);
}

/* What an owner said counts while it serves. */
static json_t *told_of(const struct hf_status_input *input, const char *word, uint16_t i)
{
    const struct hf_state *state = input->state;
    return state->spec.instances[i].ship != HF_SHIP_NO && hf_status_current(input) &&
                   !hf_order_follows(state, i) &&
                   state->instances[hf_order_serving(state, i)].phase == HF_ONLINE
               ? told(input, word, state->spec.instances[i].name)
               : NULL;
}

static void take(json_t *to, json_t *from, const char *const *keys)
{
    for (; *keys; keys++)
        (void)json_object_set(
            to, *keys, json_object_get(from, *keys) ? json_object_get(from, *keys) : json_null());
}

static json_t *instance_json(const struct hf_status_input *input, uint16_t i)
{
    const struct hf_instance_spec *spec = &input->state->spec.instances[i];
    json_t *json = json_pack("{s:s, s:s, s:O?}", "name", spec->name, "way",
                             spec->ship == HF_SHIP_COMMANDS ? "commands" : "folder", "base_fault",
                             json_object_get(told_of(input, "tidy", i), "fault"));
    take(json, told_of(input, "look", i),
         (const char *[]){"lag_ms", "waiting_bytes", "last", "shipped_ms", "free_bytes", "fault",
                          NULL});
    take(json, told_of(input, "tidy", i),
         (const char *[]){"used_bytes", "bases", "base_ms", "oldest_ms", "verified_ms", "damaged",
                          "ranges", "corrupt", "lacks_keys", "tested_ms", "tested_newest",
                          "progress", NULL});
    return json;
}

void hf_status_add_shipping(const struct hf_status_input *input, json_t *status)
{
    const struct hf_spec *spec = &input->state->spec;
    json_t *mark = told(input, "mark", ""), *list = NULL;
    for (uint16_t i = 0; i < input->state->instance_end; i++) {
        if (!spec->instances[i].name[0] || spec->instances[i].ship == HF_SHIP_NO)
            continue;
        json_t *seen = json_object_get(told_of(input, "tidy", i), "mark");
        mark = hf_json_int(seen, "time_ms") > hf_json_int(mark, "time_ms") ? seen : mark;
        list = list ? list : json_array();
        (void)json_array_append_new(list, instance_json(input, i));
    }
    if (!list)
        return;
    json_auto_t *order = hf_order_cluster(spec);
    json_t *json = json_pack("{s:o, s:O?}", "instances", list, "mark", mark), *drill = NULL;
    take(json, order, (const char *[]){"folder", "keep_ms", NULL});
    (void)json_object_update_new(json,
                                 json_pack("{s:b, s:b}", "remote", spec->cluster.shipping.remote,
                                           "encrypted", spec->cluster.shipping.key[0] != '\0'));
    if (spec->cluster.shipping.drill_ms)
        take(drill = json_object(), told(input, "drill", ""),
             (const char *[]){"time_ms", "took_ms", "mark", "node", "fault", "progress", NULL});
    (void)json_object_set_new(json, "drill", drill ? drill : json_null());
    (void)json_object_set_new(status, "shipping", json);
}

static void about(json_t *warning, const char *key, const char *name, const char *hint)
{
    if (name[0])
        (void)json_object_set_new(warning, key, json_string(name));
    hf_warning_hint(warning, hint);
}

/* `status` shows the pending restart. Its effects become warnings only if it is forgotten. */
static bool awaits_restart(const struct hf_status_input *input, uint16_t i)
{
    const struct hf_state *state = input->state;
    uint16_t serving = hf_order_serving(state, i);
    const json_t *all =
        json_object_get(hf_status_notes_of(input, state->instances[serving].owner), "settings");
    const json_t *pending =
        json_object_get(json_object_get(all, state->spec.instances[serving].name), "pending");
    const struct hf_history_record *record;
    if (!hf_json_contains(pending, "archive_mode") && !hf_json_contains(pending, "log_bin"))
        return false;
    for (uint64_t age = 0; (record = hf_history_at(state, age)) != NULL; age++)
        if (record->type == HF_CHANGE_CONFIG)
            return input->wall_ms < record->wall_ms + PENDING_MS;
    return false;
}

/* A rebuilt cluster archives only after `holdfast backup --take-over`, which is the next step. */
static bool awaits_take_over(const struct hf_status_input *input, uint16_t i)
{
    const json_t *look = told_of(input, "look", i);
    return hf_json_bool(look ? look : told_of(input, "tidy", i), "awaits_take_over");
}

static bool restart_explains_mark(const struct hf_status_input *input)
{
    const struct hf_state *state = input->state;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (!state->spec.instances[i].name[0] || state->spec.instances[i].ship == HF_SHIP_NO)
            continue;
        const struct hf_takeover *start = &state->instances[hf_order_serving(state, i)].takeover;
        bool restarted = hf_takeover_planned(start) && !hf_reason_was_down(start->cause.code);
        if (awaits_restart(input, i) ||
            (restarted && input->wall_ms < start->decided_ms + RETRY_MS))
            return true;
    }
    return false;
}

/* A new primary begins with the logs that it wrote as a replica, which were not waiting then. */
static json_int_t waited_ms(const struct hf_status_input *input, const json_t *look, uint16_t i)
{
    const struct hf_copy_state *copy =
        &input->state->instances[hf_order_serving(input->state, i)].copy;
    json_int_t lag_ms = hf_json_int(look, "lag_ms");
    json_int_t leads_ms = (json_int_t)input->wall_ms - (json_int_t)copy->since_ms;
    return copy->role == HF_COPY_PRIMARY && leads_ms < lag_ms ? leads_ms : lag_ms;
}

static void warn_instance(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    const char *name = input->state->spec.instances[i].name;
    const json_t *look = told_of(input, "look", i), *tidy = told_of(input, "tidy", i);
    json_int_t waiting = hf_json_int(look, "waiting_bytes"),
               left = hf_json_int(look, "source_free_bytes");
    bool expected = (look || tidy) && awaits_restart(input, i);
    if (!expected && hf_json_text(look, "fault")[0])
        about(hf_warning(list, HF_WARNING_SHIPPING_FAILS, "%s: log archiving is failing: %s", name,
                         hf_json_text(look, "fault")),
              "instance", name,
              "Unarchived log files accumulate on the instance's disk and would be lost with it. "
              "Archiving resumes automatically once the cause is fixed.");
    else if (!expected && hf_json_text(tidy, "fault")[0])
        about(hf_warning(list, HF_WARNING_BACKUP_FAILS,
                         "%s: the base backup or the cleanup of old backups failed: %s", name,
                         hf_json_text(tidy, "fault")),
              "instance", name, "Holdfast retries automatically.");
    if (hf_json_text(look, "replaced_command")[0])
        about(
            hf_warning(list, HF_WARNING_ARCHIVE_COMMAND_REPLACED,
                       "%s: `backup` overrides the archive_command in %s, so the backups that rely "
                       "on that command receive no WAL",
                       name, hf_json_text(look, "replaced_command")),
            "instance", name,
            "To continue those backups, set `backup: commands` and put the command in "
            "backup.archive. Otherwise, remove the setting.");
    const json_t *damaged = json_object_get(tidy, "damaged"), *first = json_array_get(damaged, 0);
    if (first)
        about(hf_warning(list, HF_WARNING_BACKUP_DAMAGED, "%s: the backup file %s %s%s", name,
                         hf_json_text(first, "file"), hf_json_text(first, "problem"),
                         json_array_size(damaged) > 1 ? ", and other files are damaged too" : ""),
              "instance", name,
              "Check the backup storage. `holdfast restore-points` shows the affected restore "
              "points. "
              "Holdfast takes a new base backup if the newest one is affected.");
    else if (hf_json_text(tidy, "corrupt")[0])
        about(hf_warning(list, HF_WARNING_BACKUP_DAMAGED,
                         "%s: the database and its newest base backup have corrupt pages in %s",
                         name, hf_json_text(tidy, "corrupt")),
              "instance", name,
              "Check the primary's disk. Switch over to an intact replica, or restore to `latest`. "
              "Then run `holdfast backup`.");
    else if (hf_json_text(tidy, "lacks_keys")[0])
        about(hf_warning(list, HF_WARNING_BACKUP_DAMAGED,
                         "%s: the newest base backup has no keys: %s", name,
                         hf_json_text(tidy, "lacks_keys")),
              "instance", name,
              "A restore needs the keyring of the node that took the backup. Keep a copy of it "
              "until all base backups without keys have expired.");
    if (hf_json_text(tidy, "other_database")[0])
        about(hf_warning(list, HF_WARNING_BACKUP_OTHER_DATABASE,
                         "%s: %s is a backup of a different database; `restore --to latest` "
                         "restores the current database",
                         name, hf_json_text(tidy, "other_database")),
              "instance", name,
              "To recover the other database, restore to a time from `holdfast backup --list`. Its "
              "last backup does not expire; delete that directory when you do not need it.");
    if (waited_ms(input, look, i) >= BEHIND_MS || (waiting > 0 && waiting >= left / 2))
        about(
            hf_warning(list, HF_WARNING_SHIPPING_BEHIND,
                       "%s: %s of transaction log has been waiting to be archived for up "
                       "to %lld min; the instance's disk has %s free",
                       name, hf_size((double)waiting).text,
                       (long long)hf_json_int(look, "lag_ms") / 60000, hf_size((double)left).text),
            "instance", name, "Check the archive storage. The server stops if its disk fills up.");
    if (hf_json_int(look, "free_bytes") < hf_json_int(look, "size_bytes") / 10)
        about(hf_warning(list, HF_WARNING_SHIPPING_ROOM,
                         "%s: the archive directory has only %s free", name,
                         hf_size((double)hf_json_int(look, "free_bytes")).text),
              "instance", name, "Free up space in backup.repository, or shorten backup.retention.");
}

/* The member reports its backlog. If it cannot, the primary still sees the member's note. */
static void warn_backlog(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    const char *name = input->state->spec.instances[i].name;
    uint16_t root = hf_copy_root(input->state, i);
    if (!name[0] || input->state->spec.instances[root].ship == HF_SHIP_NO)
        return;
    const json_t *own = told(input, "backlog", name);
    const json_t *note = json_object_get(told_of(input, "look", i), "backlog");
    const char *fault = hf_json_text(own, "fault");
    if (fault[0] || hf_json_int(own, "files"))
        about(hf_warning(list, HF_WARNING_ARCHIVE_BACKLOG,
                         "%s: WAL from its time as the primary is not archived yet%s%s", name,
                         fault[0] ? ": " : "", fault),
              "instance", name,
              "Later restore points need this WAL. Fix the archive, and do not rebuild this "
              "replica until the warning has cleared.");
    else if (json_object_get(note, "missing"))
        about(hf_warning(list, HF_WARNING_BACKUP_DAMAGED,
                         "%s: WAL %s to %s is missing or corrupt in the archive (recorded in %s)",
                         name, hf_json_text(note, "first"), hf_json_text(note, "last"),
                         hf_json_text(note, "path")),
              "instance", name,
              "Archive the WAL segments if you still have them. Otherwise take a new base backup, "
              "and then remove that file.");
    else if (note)
        about(hf_warning(list, HF_WARNING_ARCHIVE_BACKLOG,
                         "%s: a former primary has not archived WAL %s to %s (recorded in %s)",
                         name, hf_json_text(note, "first"), hf_json_text(note, "last"),
                         hf_json_text(note, "path")),
              "instance", name,
              "Keep the former primary online. If its data is lost, take a new base backup and "
              "then remove that file.");
}

/* If the primary cannot archive either, its warning suffices. */
static void warn_access(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    const struct hf_state *state = input->state;
    const char *name = state->spec.instances[i].name;
    const char *fault = hf_json_text(told(input, "backlog", name), "access_fault");
    uint16_t root = hf_copy_root(state, i);
    const json_t *look = fault[0] ? told_of(input, "look", root) : NULL;
    if (look && !hf_json_text(look, "fault")[0] && state->instances[i].phase == HF_ONLINE &&
        i != hf_order_serving(state, root))
        about(hf_warning(list, HF_WARNING_BACKUP_FAILS,
                         "%s: this replica cannot use the backup repository: %s", name, fault),
              "instance", name,
              "Archiving would stop after its promotion. Check its node with `holdfast validate "
              "--only storage`.");
}

/* `status` shows the warnings from this index on, but no alert reports them. */
static void expect_from(json_t *list, size_t first)
{
    for (size_t n = first; n < json_array_size(list); n++)
        if (hf_warning_is(json_array_get(list, n), HF_WARNING_SHIPPING_FAILS) ||
            hf_warning_is(json_array_get(list, n), HF_WARNING_BACKUP_FAILS) ||
            hf_warning_is(json_array_get(list, n), HF_WARNING_ARCHIVE_BACKLOG) ||
            hf_warning_is(json_array_get(list, n), HF_WARNING_SHIPPING_BEHIND))
            (void)json_object_set(json_array_get(list, n), "expected", json_true());
}

void hf_warn_shipping(const struct hf_status_input *input, json_t *list)
{
    const struct hf_shipping_spec *spec = &input->state->spec.cluster.shipping;
    if (!input->shipping || !hf_status_current(input))
        return;
    bool awaited = false;
    for (uint16_t i = 0; i < input->state->instance_end; i++) {
        size_t first = json_array_size(list);
        warn_instance(input, list, i);
        warn_backlog(input, list, i);
        warn_access(input, list, i);
        if (awaits_take_over(input, hf_copy_root(input->state, i))) {
            expect_from(list, first);
            awaited = true;
        }
    }
    if (awaited) /* restore points and drills need the repository too */
        return;
    const json_t *schedule = told(input, "schedule", ""), *drill = told(input, "drill", "");
    if (spec->mark_ms && hf_json_text(schedule, "fault")[0] && !restart_explains_mark(input))
        about(hf_warning(list, HF_WARNING_MARK_FAILED,
                         "the last scheduled restore point failed: %s",
                         hf_json_text(schedule, "fault")),
              "node", hf_json_text(schedule, "node"), "Holdfast retries within a minute.");
    if (spec->drill_ms && hf_json_text(drill, "fault")[0])
        about(
            hf_warning(list, HF_WARNING_DRILL_FAILED, "the restore test %s: %s",
                       json_object_get(drill, "mark") ? "failed" : "cannot run",
                       hf_json_text(drill, "fault")),
            "node", hf_json_text(drill, "node"),
            "A real restore might fail too; test one with `holdfast restore`. The restore test is "
            "repeated within an hour.");
}
