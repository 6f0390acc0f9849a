/* replace_build.c - builds restored or upgraded data next to the current data, or checks for that.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/theirs.h"
#include "driver/engines/server/copy.h"
#include "ship/replace.h"

#define CONVERTING                                                                                 \
    "converting" /* exists while an upgrade has files in the locations themselves                  \
                  */

static struct hf_ship_path new_data(const struct hf_replacement *job)
{
    return hf_location_files(job->locations, hf_json_text(job->record, "source"));
}

/* What the replicas and the later jobs need to know. */
static int save_built(struct hf_replacement *job)
{
    json_t *fingerprint = json_object();
    (void)json_object_set_new(job->record, "fingerprint", fingerprint);
    hf_ship_set_number(job->result, "version", hf_replace_version(job, new_data(job).text));
    if (job->shipper->fingerprint &&
        job->shipper->fingerprint(job->ship, new_data(job).text, fingerprint) < 0)
        return -EIO;
    return hf_replace_save(job, "built");
}

static int finish_build(struct hf_replacement *job)
{
    /* Only root can read this directory of a new file system, which would fail base backups. */
    (void)rmdir(hf_ship_path("%s/lost+found", job->ship->data).text);
    (void)unlink(hf_ship_path("%s/" HF_COPY_NOTE, new_data(job).text).text);
    return job->layout->distribute(job->ship);
}

/* ---- Restores ---- */

static json_t *restore_order(const struct hf_replacement *job, const json_t *target)
{
    json_t *order = json_copy(json_object_get(job->ship->order, "cluster"));
    (void)json_object_update_missing(order, (json_t *)target);
    (void)json_object_set_new(order, "only", json_pack("[s]", job->ship->name));
    return order;
}

/* Returns what a dry run reports about the instance, or NULL. */
static json_t *plan_restore(const struct hf_replacement *job, const json_t *target, bool quick)
{
    struct hf_ship cluster;
    json_auto_t *order = restore_order(job, target);
    json_auto_t *report = json_object();
    (void)json_object_update_new(order, json_pack("{s:b, s:b}", "dry_run", true, "quick", quick));
    (void)json_object_del(order, "action");
    hf_ship_init(&cluster, order);
    if (hf_job_restore(&cluster, report) == 0)
        return json_incref(json_array_get(json_object_get(report, "instances"), 0));
    (void)hf_ship_fail(job->ship, "%s", cluster.error.text);
    return NULL;
}

/* The major version of the server in engine.bindir, or of the packaged one for the new data. */
static unsigned configured_version(const struct hf_replacement *job)
{
    char text[256] = "";
    const json_t *order = job->ship->order;
    struct hf_program server =
        hf_program_find(hf_engine_find(hf_json_text(order, "type")), hf_json_text(order, "bindir"),
                        hf_replace_version(job, new_data(job).text), NULL);
    const struct hf_child_spec spec = {.argv = HF_ARGV(server.path, "--version"),
                                       .out = HF_CHILD_PIPE};
    if (server.installed && job->shipper->version)
        (void)hf_child_read(&spec, HF_CHILD_FOREVER, text, sizeof(text));
    return (unsigned)strtoul(text + strcspn(text, "0123456789"), NULL, 10);
}

static int archive_stopped(struct hf_replacement *job)
{
    if (job->shipper->archive_rest(job->ship) < 0)
        hf_ship_warn(
            job->ship, "log-unarchived",
            "the last changes of the previous data are only in that data, not in the archive: %s",
            job->ship->error.text);
    return 0;
}

/* A restore to `latest` must not omit any commit of a primary that was serving. */
static int archive_whole(struct hf_replacement *job)
{
    struct hf_ship cluster;
    json_auto_t *order = restore_order(job, job->request);
    json_auto_t *end = json_pack("{s:I}", "line", job->shipper->stopped_line(job->ship));
    if (job->shipper->archive_rest(job->ship) < 0)
        return hf_ship_fail(job->ship, "`latest` would omit the last commits: %s",
                            job->ship->error.text);
    hf_ship_init(&cluster, order);
    int r = hf_range_reaches(&cluster, job->ship->name, end);
    if (r < 0)
        return hf_ship_fail(job->ship, "%s", cluster.error.text);
    return r ? 0
             : hf_ship_fail(job->ship, "`latest` would omit the commits since the last failover; "
                                       "repeat the command, which then waits for a base backup");
}

static int build_restored(struct hf_replacement *job)
{
    json_auto_t *order = restore_order(job, job->request);
    json_auto_t *earlier = json_incref(json_object_get(job->result, "warnings"));
    for (size_t n = 1; n < job->count; n++)
        if (hf_json_bool(job->locations[n].about, "logged"))
            (void)json_object_set(order, "scan_log", json_true());
    if (job->check)
        return hf_replace_begin_work(job);
    if (hf_json_int(job->request, "target_ms") == HF_SHIP_LATEST &&
        !hf_json_bool(job->ship->order, "stopped"))
        return hf_stage_build(job, order);
    if (hf_stage_finish(job, order) < 0)
        return -EIO;
    (void)json_array_extend(json_object_get(job->result, "warnings"), earlier);
    if (configured_version(job) == hf_replace_version(job, new_data(job).text))
        (void)json_object_del(job->result, "bindir"); /* the backup's may be obsolete */
    if (job->shipper->keep_settings(job->ship) < 0 || finish_build(job) < 0 ||
        (hf_json_bool(job->record, "resumed") && hf_links_list(job, true) < 0))
        return -EIO;
    return save_built(job);
}

static int restore(struct hf_replacement *job)
{
    const json_t *order = job->ship->order;
    bool served = hf_json_is(order, "previous", "served") || hf_json_bool(job->request, "served");
    bool whole = hf_json_int(job->request, "target_ms") == HF_SHIP_LATEST && served &&
                 !json_object_get(job->request, "from_base");
    if (whole && !hf_json_bool(order, "leads"))
        return hf_ship_fail(job->ship, "`latest` would omit the last commits, because the primary "
                                       "failed during the confirmation; repeat the command");
    if (hf_json_bool(order, "stopped") && hf_json_bool(order, "archives") &&
        hf_replace_as_user(job, whole ? archive_whole : archive_stopped) < 0)
        return -EIO;
    hf_ship_set_text(job->request, "action", "restore");
    json_auto_t *plan = plan_restore(job, job->request, true);
    if (!plan)
        return -EIO;
    for (const char *const *key = HF_ARGV("base", "bytes", "layout"); *key; key++)
        (void)json_object_set(job->request, *key, json_object_get(plan, *key));
    if (!json_is_integer(json_object_get(job->request, "bytes")))
        hf_ship_set_number(job->request, "bytes", 0);
    (void)json_object_set(job->record, "request", job->request); /* for the replicas */
    if (hf_replace_locate(job, job->request, NULL) < 0 ||
        hf_replace_prepare(job, HF_REPLACE_NEW) < 0)
        return -EIO;
    return hf_replace_as_user(job, build_restored);
}

static int adopt_kept(struct hf_replacement *job)
{
    uint64_t bytes = 0;
    hf_replace_empty(job, HF_REPLACE_NEW);
    (void)json_object_set(job->record, "source", json_object_get(job->result, "kept"));
    for (size_t n = 0; n < job->count; n++)
        bytes += hf_ship_size(
            hf_location_files(&job->locations[n], hf_json_text(job->result, "kept")).text);
    hf_ship_set_number(json_object_get(job->record, "request"), "bytes", bytes);
    return save_built(job);
}

static int roll_back(struct hf_replacement *job)
{
    int r = hf_replace_find_rollback(job);
    if (r < 0 || job->check)
        return r;
    if (!json_object_get(job->result, "kept"))
        return hf_ship_fail(job->ship, "%s has no data from before an upgrade",
                            hf_json_text(job->ship->order, "serves"));
    return hf_replace_prepare(job, HF_REPLACE_NEW) < 0 ? -EIO : hf_replace_as_user(job, adopt_kept);
}

/* ---- Upgrades ---- */

int hf_replace_collect(struct hf_replacement *job)
{
    struct hf_ship *ship = job->ship;
    struct hf_ship_path marker = hf_ship_path("%s/" CONVERTING, ship->into);
    for (size_t n = 1; n < job->count; n++) {
        const struct hf_location *at = &job->locations[n];
        struct hf_ship_path to = hf_location_files(at, HF_REPLACE_NEW);
        json_auto_t *names = hf_replace_entries(job, at, hf_json_text(at->about, "converted"));
        if (!json_array_size(names))
            continue;
        if (access(marker.text, F_OK) < 0)
            return hf_ship_fail(
                ship, "%s/%s already exists; if it remains from a failed upgrade, delete it",
                at->path.text, json_string_value(json_array_get(names, 0)));
        (void)mkdir(to.text, 0700);
        json_t *argv = json_pack("[s, s, s]", "mv", "-t", to.text);
        (void)json_array_extend(argv, names);
        if (hf_ship_run(ship, at->path.text, argv) < 0)
            return -EIO;
    }
    (void)unlink(marker.text);
    return 0;
}

/* Only a complete, verified backup can replace the previous data as the way back. */
static bool is_backed_up(struct hf_replacement *job)
{
    json_auto_t *latest =
        json_pack("{s:s, s:I}", "mark", "latest", "target_ms", (json_int_t)HF_SHIP_LATEST);
    json_auto_t *plan =
        hf_json_bool(job->request, "flushed") ? plan_restore(job, latest, false) : NULL;
    return plan && !json_array_size(json_object_get(plan, "warnings"));
}

static int note_cloning(struct hf_replacement *job)
{
    return json_object_set(job->record, "clones", json_boolean(hf_links_can_clone(job)));
}

static int choose_mode(struct hf_replacement *job)
{
    bool copies = hf_json_bool(job->request, "copy");
    if (hf_replace_as_user(job, note_cloning) < 0)
        return -EIO;
    const char *mode = hf_json_bool(job->record, "clones") ? "clone" : "copy";
    const char *way_back = "previous";
    if (!copies && strcmp(mode, "copy") == 0) {
        way_back = hf_json_bool(job->request, "keeper") ? "replica"
                   : is_backed_up(job)                  ? "backup"
                                                        : way_back;
        mode = strcmp(way_back, "previous") == 0 ? mode : "link";
    }
    hf_ship_set_text(job->request, "mode", mode);
    hf_ship_set_text(job->request, "way_back", way_back);
    return 0;
}

static int prepare_upgrade(struct hf_replacement *job)
{
    const struct hf_upgrader *upgrader = job->shipper->upgrade;
    json_t *facts = json_object();
    (void)json_object_set_new(job->record, "facts", facts);
    if (hf_replace_begin_work(job) < 0 ||
        upgrader->prepare(job->ship, job->request, !hf_json_bool(job->ship->order, "stopped"),
                          facts) < 0)
        return -EIO;
    if (!job->check)
        return hf_replace_save(job, "prepared");
    (void)json_object_set(job->result, "libraries", json_object_get(facts, "libraries"));
    (void)json_object_set(job->result, "module", json_object_get(facts, "module"));
    return upgrader->try_out(job->ship, job->request, facts);
}

static int upgrade(struct hf_replacement *job)
{
    unsigned current = (unsigned)hf_json_int(job->result, "previous_version");
    unsigned wanted = (unsigned)hf_json_int(job->request, "version");
    if (wanted < current || (wanted == current && !job->check))
        return hf_ship_fail(job->ship,
                            "the database has version %u and cannot be downgraded; to undo an "
                            "upgrade, use --rollback",
                            current);
    hf_ship_set_number(job->result, "version", wanted);
    hf_ship_set_text(job->result, "bindir", hf_json_text(job->request, "bindir"));
    if (wanted == current)
        return 0;
    if (hf_replace_locate(job, job->request, NULL) < 0 ||
        hf_replace_prepare(job, HF_REPLACE_NEW) < 0 ||
        (!json_object_get(job->request, "mode") && choose_mode(job) < 0))
        return -EIO;
    if (!hf_json_is(job->request, "mode", "copy"))
        hf_ship_set_number(job->request, "bytes", 0);
    for (const char *const *key = HF_ARGV("mode", "way_back"); *key; key++)
        (void)json_object_set(job->result, *key, json_object_get(job->request, *key));
    return hf_replace_as_user(job, prepare_upgrade);
}

/* The old server runs during the conversion, so the replicas are compared with its state before. */
static int convert_source(struct hf_replacement *job)
{
    struct hf_ship *ship = job->ship;
    json_t *before = json_object();
    (void)json_object_set_new(job->record, "before", before);
    hf_ship_set_number(job->record, "stopped_ms", hf_wall_ms());
    hf_ship_set_text(job->record, "previous_bindir", hf_json_text(ship->order, "bindir"));
    if (hf_json_is(job->request, "way_back", "backup") && job->shipper->archive_rest(ship) < 0)
        return hf_ship_fail(ship, "the backup is incomplete, so it is no way back: %s",
                            ship->error.text);
    if (hf_json_bool(ship->order, "archives"))
        (void)archive_stopped(job);
    if (job->shipper->fingerprint(ship, ship->data, before) < 0 ||
        job->shipper->keep_settings(ship) < 0 ||
        hf_ship_write(job->request, ship->into, CONVERTING, true, &ship->error) < 0)
        return -EIO;
    int r =
        job->shipper->upgrade->convert(ship, job->request, json_object_get(job->record, "facts"));
    if (r < 0 || hf_replace_collect(job) < 0 || finish_build(job) < 0 ||
        hf_links_list(job, hf_json_is(job->request, "mode", "link")) < 0)
        return -EIO;
    return save_built(job);
}

int hf_replace_convert(struct hf_replacement *job)
{
    struct hf_ship *ship = job->ship;
    if (!hf_json_is(ship->order, "role", "source"))
        return job->shipper->connect(ship) < 0 ? -EIO
                                               : job->shipper->upgrade->catch_up(ship, false);
    json_auto_t *record = hf_replace_read(job, job->work.text);
    (void)json_object_update(job->record, record);
    (void)json_object_update(job->result, json_object_get(record, "result"));
    if (hf_json_is(record, "state", "built"))
        return 0;
    if (!hf_json_is(record, "state", "prepared") ||
        hf_theirs_access(ship->user, hf_ship_path("%s/" CONVERTING, job->work.text).text, F_OK) ==
            0)
        return hf_ship_fail(ship, "the conversion was interrupted");
    return hf_replace_locate(job, job->request, NULL) < 0 ||
                   hf_replace_prepare(job, HF_REPLACE_NEW) < 0
               ? -EIO
               : hf_replace_as_user(job, convert_source);
}

/* ---- Either ---- */

int hf_replace_build(struct hf_replacement *job)
{
    unsigned current = hf_replace_version(job, job->ship->data);
    json_auto_t *record = job->check ? NULL : hf_replace_read(job, job->work.text);
    if (record && !hf_stage_is_outdated(job, record))
        return json_object_update(job->result, json_object_get(record, "result"));
    hf_ship_set_number(job->result, "previous_version", current);
    hf_ship_set_number(job->result, "version", current);
    (void)json_object_update_new(
        job->record, json_pack("{s:s, s:s, s:O, s:s}", "source", HF_REPLACE_NEW, "kind",
                               hf_json_text(job->request, "action"), "request", job->request,
                               "previous_bindir", hf_json_text(job->ship->order, "bindir")));
    if (json_object_get(job->request, "mark"))
        return restore(job);
    if (!current || !job->shipper->upgrade)
        return hf_ship_fail(job->ship, "%s has no database that can be upgraded", job->ship->data);
    return hf_json_is(job->request, "action", "rollback") ? roll_back(job) : upgrade(job);
}

static int discard(struct hf_replacement *job)
{
    hf_replace_empty(job, HF_REPLACE_NEW);
    return 0;
}

/* After a failure, the work directory keeps the logs. */
int hf_replace_check(struct hf_replacement *job)
{
    if (hf_theirs_access(job->ship->user,
                         hf_ship_path("%s/" HF_REPLACE_JOURNAL, job->ship->data).text, F_OK) == 0)
        return 0; /* the operation finishes these moves first */
    if (hf_replace_build(job) < 0)
        return -EIO;
    if (!json_object_get(job->request, "mark") && !json_object_get(job->request, "mode"))
        return 0;
    json_auto_t *moves = hf_replace_plan(job, HF_REPLACE_NEW, HF_REPLACE_OLD);
    (void)hf_replace_as_user(job, discard);
    hf_replace_prune(job, HF_REPLACE_NEW);
    return moves ? 0 : -EIO;
}
