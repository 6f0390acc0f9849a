/*
 * tidy.c - the job tidy: an instance's folders, its base backups, and retention.
 *
 * As root it makes the folders and removes marks that are too old; all else as the engine's user.
 * What cannot be read stops all deleting.
 */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/engines/server/server.h"
#include "driver/process/process.h"
#include "ship/jobs.h"

#define NEXT_MS 300000u
#define REMOTE_NEXT_MS 900000U /* each run lists the whole archive */
#define AGAIN_MS 10000u
#define LOCK_POLL_MS 100U
#define DAY_MS UINT64_C(86400000)
#define FULL_PASS_MAX_MS (7 * DAY_MS)
#define REPORTED_FILES 10u
#define DRAFT_S 86400 /* nobody writes at a log file for so long */

/* Runs as the engine's user. */
static int make_writable(struct hf_ship *ship, const char *name)
{
    struct hf_ship_path path = hf_ship_path("%s/%s", ship->home, name);
    if (!hf_ship_is_remote(path.text) && access(path.text, W_OK) < 0 && errno == EACCES)
        return hf_store_fail(ship, path.text);
    return hf_store_make(ship, path.text, 0700);
}

/* Another cluster of the same name may keep other instances in this repository. */
static bool is_ours(const struct hf_ship *ship, const json_t *mark)
{
    return !json_object_get(mark, "cluster_id") ||
           hf_json_is(mark, "cluster_id", hf_json_text(ship->order, "cluster_id")) ||
           json_object_get(json_object_get(mark, "instances"), ship->name);
}

/* A restore point does not replace one that is more trusted. */
static bool has_newest(const json_t *found, const char *name, json_int_t trust)
{
    return json_object_get(found, hf_ship_path("%s %d", name, HF_TRUST_FULL).text) ||
           json_object_get(found, hf_ship_path("%s %d", name, (int)trust).text);
}

static void note_newest(json_t *found, const char *name, json_int_t trust)
{
    if (!has_newest(found, name, trust))
        (void)json_object_set(found, hf_ship_path("%s %d", name, (int)trust).text, json_true());
}

/* Removes the restore points from before since_ms, except each instance's newest archived and
 * newest restorable one. Returns this instance's cuts in those that remain, the newest first, or
 * NULL. */
static json_t *expire_marks(struct hf_ship *ship, uint64_t since_ms, json_t *ret)
{
    const char *home = hf_json_text(ship->order, "cluster_home"), *name;
    json_auto_t *marks = hf_store_marks(ship, home, NULL), *seen = json_object();
    json_auto_t *good = json_object(), *known = json_object(),
                *cluster = json_pack("{s:s}", "home", home);
    json_auto_t *expired = json_array();
    json_t *cuts = marks ? json_array() : NULL, *cut;
    for (size_t m = json_array_size(marks); m-- > 0;) {
        json_t *mark = json_array_get(marks, m), *instances = json_object_get(mark, "instances");
        size_t before = json_object_size(seen) + json_object_size(good);
        json_int_t trust = hf_json_int(mark, "trust");
        json_object_foreach(instances, name, cut)
        {
            if (hf_json_bool(cut, "shipped"))
                note_newest(seen, name, trust);
            if (!has_newest(good, name, trust) && hf_store_restorable(cluster, name, cut, known))
                note_newest(good, name, trust);
        }
        if (hf_json_uint(mark, "time_ms") < since_ms &&
            json_object_size(seen) + json_object_size(good) == before && is_ours(ship, mark)) {
            hf_ship_add(expired, "%s.json", hf_json_text(mark, "name"));
            continue;
        }
        (void)json_array_append(cuts, json_object_get(instances, ship->name));
        if (!json_object_get(ret, "mark"))
            (void)json_object_set_new(ret, "mark",
                                      json_pack("{s:s, s:I}", "name", hf_json_text(mark, "name"),
                                                "time_ms",
                                                (json_int_t)hf_json_int(mark, "time_ms")));
    }
    struct hf_ship_path directory = hf_ship_path("%s/" HF_SHIP_MARKS, home);
    int r = hf_repo_remove(directory.text, expired);
    if (r == 0)
        return cuts;
    json_decref(cuts);
    (void)hf_ship_fail(ship, "cannot remove restore points from %s: %s", directory.text,
                       hf_repo_strerror(-r));
    return NULL;
}

static int remove_logs(struct hf_ship *ship, const json_t *bases, const json_t *spans,
                       const char *directory)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    json_auto_t *files = hf_repo_names(NULL, directory), *expired = json_array();
    hf_repo_remove_drafts(directory, DRAFT_S);
    for (size_t f = 0; f < json_array_size(files); f++) {
        const char *file = json_string_value(json_array_get(files, f));
        if (!file || (hf_retention_keeps(shipper, spans, file) &&
                      !(shipper->is_orphan && shipper->is_orphan(ship, bases, file))))
            continue;
        /* A refused file may be genuine, for example in a directory of another name. */
        if (hf_archive_trust(ship, hf_ship_path("%s/log/%s", ship->home, file).text) >
            HF_TRUST_REFUSED)
            hf_ship_add(expired, "%s", file);
    }
    int r = hf_repo_remove(directory, expired);
    hf_archive_forget();
    return r < 0 ? hf_ship_fail(ship, "cannot remove files from %s: %s", directory,
                                hf_repo_strerror(-r))
                 : 0;
}

/* The backups of this database do not replace those of another database. */
static int pin_others(struct hf_ship *ship, json_t *bases)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    struct hf_ship_path log = hf_ship_path("%s/log", ship->home);
    json_auto_t *others = hf_lineage_others(shipper, bases);
    for (size_t n = 0; n < json_array_size(others); n++) {
        json_auto_t *end = json_deep_copy(json_array_get(others, n));
        json_auto_t *names = hf_archive_names(ship, HF_ARCHIVE_LOG);
        if (!names)
            return hf_store_fail(ship, log.text);
        shipper->extend(ship, names, end);
        hf_ship_set_text(json_array_get(others, n), "pinned", hf_json_text(end, "file"));
    }
    return 0;
}

/* If the retention period begins with corrupt pages, an older backup has their only good copy. */
static void pin_intact(json_t *bases, uint64_t since_ms)
{
    for (size_t b = json_array_size(bases); b-- > 0;) {
        json_t *base = json_array_get(bases, b);
        if (json_object_get(base, "corrupt") || json_object_get(base, "damaged") ||
            hf_json_uint(base, "time_ms") > since_ms)
            continue;
        if (!json_object_get(base, "pinned"))
            hf_ship_set_text(base, "pinned", ""); /* with all later log */
        return;
    }
}

/* Sets "kept", and returns the spans of log or NULL. A base backup replaces none that is more
 * trusted, so a forged manifest can only make retention keep more. */
static json_t *choose_kept(struct hf_ship *ship, const json_t *bases, const json_t *cuts,
                           uint64_t since_ms)
{
    json_auto_t *spans = json_array();
    size_t count = 0;
    for (int least = HF_TRUST_FULL; least > HF_TRUST_REFUSED; least--) {
        json_auto_t *trusted = json_array();
        for (size_t b = 0; b < json_array_size(bases); b++)
            if (hf_json_int(json_array_get(bases, b), "trust") >= least)
                (void)json_array_append(trusted, json_array_get(bases, b));
        if (json_array_size(trusted) == count)
            continue;
        count = json_array_size(trusted);
        if (pin_others(ship, trusted) < 0)
            return NULL;
        hf_retention_correct_dates(trusted, hf_wall_ms());
        pin_intact(trusted, since_ms);
        json_auto_t *more = hf_retention(trusted, cuts, since_ms);
        (void)json_array_extend(spans, more);
    }
    return json_incref(spans);
}

static int remove_expired(struct hf_verifier *verifier, const json_t *cuts, uint64_t since_ms)
{
    struct hf_ship *ship = verifier->ship;
    json_auto_t *bases = hf_store_bases(ship);
    if (!bases)
        return -EIO;
    for (size_t b = 0; b < json_array_size(bases); b++) {
        json_t *base = json_array_get(bases, b); /* it needs the log written while it was taken */
        if (hf_verify_base(verifier, base) && hf_verify_log(verifier, base, base) == HF_LOG_DAMAGED)
            hf_ship_set_text(base, "damaged", verifier->file.text);
    }
    json_auto_t *spans = choose_kept(ship, bases, cuts, since_ms);
    if (!spans)
        return -EIO;
    hf_base_backup_remove_unfinished(ship, bases);
    for (size_t b = 0; b < json_array_size(bases); b++)
        if (!json_object_get(json_array_get(bases, b), "kept") &&
            hf_base_backup_remove(ship, hf_json_text(json_array_get(bases, b), "path")) < 0)
            return -EIO;
    hf_config_files_expire(ship, bases);
    int r =
        remove_logs(ship, bases, spans, hf_ship_path("%s/log/" HF_SHIP_CHECKSUMS, ship->home).text);
    return r < 0 ? r : remove_logs(ship, bases, spans, hf_ship_path("%s/log", ship->home).text);
}

/* Removes nothing while a restore is running. */
static int prune(struct hf_verifier *verifier, const json_t *cuts, uint64_t since_ms)
{
    if (hf_ship_is_remote(verifier->ship->home))
        return hf_store_is_restoring(verifier->ship) ? 0 : remove_expired(verifier, cuts, since_ms);
    int lock = hf_store_lock(verifier->ship, true);
    int r = lock == -EWOULDBLOCK ? 0 : remove_expired(verifier, cuts, since_ms);
    if (lock >= 0)
        (void)close(lock);
    return r;
}

/* Point-in-time recovery can need any log file that follows a base backup. */
static void add_damaged_logs(struct hf_verifier *verifier, const json_t *bases)
{
    const char *file = NULL;
    json_t *problem = NULL;
    json_auto_t *spans = json_array();
    for (size_t b = 0; b < json_array_size(bases); b++)
        (void)json_array_append_new(
            spans, json_pack("{s:s}", "first", hf_json_text(json_array_get(bases, b), "first")));
    json_object_foreach(json_object_get(verifier->last, "damaged"), file, problem)
    {
        if (strncmp(file, "log/", 4) == 0 &&
            hf_retention_keeps(hf_store_shipper(verifier->ship), spans, file + 4) &&
            hf_repo_stat(NULL, hf_ship_path("%s/%s", verifier->ship->home, file).text,
                         &(struct stat){0}) == 0)
            (void)json_object_set(verifier->damaged, file, problem);
    }
}

/* Checks each base backup, and the log that a restore point or the current position needs. */
static void report_damage(struct hf_verifier *verifier, const json_t *bases, const json_t *cuts,
                          const json_t *now, json_t *ret)
{
    const json_t *checked = NULL;
    json_object_clear(verifier->damaged);
    add_damaged_logs(verifier, bases);
    hf_gaps_report(verifier, bases);
    hf_verify_manifests(verifier);
    (void)hf_verify_keys(verifier, NULL, NULL);
    for (size_t b = 0; b < json_array_size(bases); b++) {
        json_t *base = json_array_get(bases, b);
        (void)hf_verify_base(verifier, base);
        (void)hf_verify_keys(verifier, base, NULL);
        if (base == hf_base_for(bases, now))
            (void)hf_verify_log(verifier, base, now);
    }
    for (size_t c = 0; c < json_array_size(cuts); c++) {
        const json_t *base = hf_base_for(bases, json_array_get(cuts, c));
        if (base && base != checked && hf_json_is(json_array_get(cuts, c), "way", "folder"))
            (void)hf_verify_log(verifier, base, json_array_get(cuts, c));
        checked = base;
    }
    hf_authenticity_report(verifier);
    const char *file;
    json_t *list = json_array(), *problem;
    json_object_foreach(verifier->damaged, file, problem)
    {
        (void)json_array_insert_new(list, 0,
                                    json_pack("{s:o, s:O}", "file",
                                              json_sprintf("%s/%s", verifier->ship->home, file),
                                              "problem", problem));
        (void)json_array_remove(list, REPORTED_FILES);
    }
    (void)json_object_set_new(ret, "damaged", list);
    hf_verify_save_report(verifier);
    hf_ship_set_number(ret, "verified_ms", hf_json_uint(verifier->last, "full_ms"));
}

/* After encryption was turned on, the key was replaced instead of added to, or the last node was
 * upgraded to a version that authenticates its files. */
static bool needs_protection(const struct hf_ship *ship, const json_t *base)
{
    const char *key = hf_json_text(base, "key");
    return hf_access_key_id().text[0] &&
           (!key[0] || hf_access_check_key(key, NULL) < 0 ||
            (hf_auth_seals(ship) &&
             (hf_json_int(base, "trust") != HF_TRUST_FULL || !hf_json_bool(base, HF_AUTH_SEALED) ||
              hf_auth_is_open(ship))));
}

/* Returns when the next base backup is due, from now. */
static uint64_t tell_bases(struct hf_verifier *verifier, const json_t *cuts, const json_t *now,
                           json_t *ret)
{
    struct hf_ship *ship = verifier->ship;
    json_auto_t *bases = hf_store_bases(ship);
    const json_t *newest = hf_base_for(bases, now);
    uint64_t made_ms = hf_json_uint(newest, "time_ms"), now_ms = hf_wall_ms();
    uint64_t due_ms = made_ms + hf_json_uint(ship->order, "base_ms");
    hf_ship_set_number(ret, "bases", json_array_size(bases));
    hf_ship_set_number(ret, "base_ms", made_ms);
    hf_ship_set_number(ret, "oldest_ms", hf_json_uint(json_array_get(bases, 0), "time_ms"));
    hf_ship_set_number(ret, "used_bytes", hf_repo_size(ship->home));
    hf_ship_set_text(ret, "corrupt", hf_json_text(newest, "corrupt"));
    hf_ship_set_text(ret, "lacks_keys", hf_json_text(newest, "lacks_keys"));
    hf_tested_describe(ship, newest, ret);
    report_damage(verifier, bases, cuts, now, ret);
    json_auto_t *others = hf_lineage_others(hf_store_shipper(ship), bases);
    hf_ship_set_text(ret, "other_database", hf_json_text(json_array_get(others, 0), "path"));
    /* `latest` begins at the last base backup, which must therefore be of the current history. */
    if (newest != json_array_get(bases, json_array_size(bases) - 1) ||
        json_object_get(newest, "damaged") || needs_protection(ship, newest) ||
        made_ms > now_ms + HF_SHIP_SKEW_MS || hf_backlog_blocks(ship, newest, now) ||
        hf_verify_log(verifier, newest, now) == HF_LOG_DAMAGED)
        return 0;
    return due_ms > now_ms ? due_ms - now_ms : 0;
}

/* Twice per retention period, so that a backup is read again before it replaces an older one. */
static bool full_pass_is_due(const struct hf_verifier *verifier)
{
    uint64_t age_ms = hf_wall_ms() - hf_json_uint(verifier->last, "full_ms");
    return age_ms >= FULL_PASS_MAX_MS ||
           age_ms >= hf_json_uint(verifier->ship->order, "keep_ms") / 2;
}

static uint64_t cutoff(struct hf_ship *ship, struct hf_error *fault)
{
    uint64_t keep_ms = hf_json_uint(ship->order, "keep_ms");
    uint64_t now_ms = hf_retention_now(ship), wall_ms = hf_wall_ms();
    if (wall_ms > now_ms + keep_ms + DAY_MS)
        hf_error_set(
            fault,
            "old backups are not deleted, because the system clock seems to have jumped %llu days "
            "ahead. Check the clock; if it is correct, remove %s/" HF_SHIP_CLOCK,
            (unsigned long long)((wall_ms - now_ms) / DAY_MS), ship->home);
    return now_ms > keep_ms ? now_ms - keep_ms : 0;
}

/* The server may have archived more since a remote repository was listed. */
static void update_listing(struct hf_verifier *verifier, const json_t *now)
{
    hf_archive_forget();
    if (!hf_ship_is_remote(verifier->ship->home))
        return;
    json_auto_t *bases = hf_store_bases(verifier->ship);
    if (hf_verify_log(verifier, hf_base_for(bases, now), now) == HF_LOG_DAMAGED) {
        hf_repo_refresh_listings();
        hf_archive_forget();
    }
}

/* Other members may still be closing a recent gap. */
static uint64_t recheck_ms(const json_t *result)
{
    const json_t *ranges = json_object_get(result, "ranges");
    size_t count = json_array_size(ranges);
    uint64_t age_ms = hf_wall_ms() - hf_json_uint(json_array_get(ranges, count - 1), "from_ms");
    return count < 2 || age_ms > REMOTE_NEXT_MS ? UINT64_MAX : AGAIN_MS + age_ms;
}

/* Failures of verification and retention go to *fault: they must not prevent a base backup. */
static int maintain(struct hf_ship *ship, struct hf_delegate *delegate, const json_t *cuts,
                    uint64_t since_ms, json_t *ret, uint64_t *next_ms, struct hf_error *fault)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    json_auto_t *now = json_object();
    struct hf_verifier HF_VERIFIER_CLEANUP verifier;
    hf_verifier_init(&verifier, ship, HF_VERIFY_QUICK);
    if (hf_store_make(ship, hf_ship_path("%s/log/" HF_SHIP_CHECKSUMS, ship->home).text, 0700) < 0)
        *fault = ship->error;
    if (verifier.last && hf_verify_pass(&verifier, HF_VERIFY_CHANGED) < 0)
        *fault = ship->error;
    if (cuts && prune(&verifier, cuts, since_ms) < 0)
        *fault = ship->error;
    json_auto_t *archiver = json_object();
    int r = shipper->look(ship, archiver);
    if (r < 0 || (r = shipper->point(ship, now)) < 0)
        return r;
    verifier.archived = hf_json_text(archiver, "last");
    update_listing(&verifier, now);
    (void)json_object_set_new(ret, "history", hf_store_history(now));
    if (hf_gaps_close(ship, cuts, now) < 0)
        *fault = ship->error;
    uint64_t due_ms = tell_bases(&verifier, cuts, now, ret);
    if (due_ms && hf_range_update(ship, ret))
        due_ms = 0;
    uint64_t began_ms = hf_monotonic_ms();
    if (due_ms == 0 || hf_json_bool(json_object_get(ship->order, "request"), "now")) {
        hf_job_say(ret);
        if ((r = hf_base_backup_take(ship, delegate, now)) < 0 ||
            (r = shipper->point(ship, now)) < 0 || (r = hf_gaps_close(ship, cuts, now)) < 0)
            *fault = ship->error;
        else
            due_ms = tell_bases(&verifier, cuts, now, ret);
        (void)hf_range_update(ship, ret);
    }
    uint64_t again_ms = AGAIN_MS + 4 * (hf_monotonic_ms() - began_ms);
    if (full_pass_is_due(&verifier)) {
        hf_job_say(ret);
        if (verifier.last)
            hf_repo_abort_uploads(ship->home);
        if (hf_verify_pass(&verifier, HF_VERIFY_ALL) < 0 && r == 0)
            *fault = ship->error;
        due_ms = tell_bases(&verifier, cuts, now, ret);
    }
    due_ms = due_ms ? due_ms : again_ms;
    if (json_array_size(json_object_get(ret, "damaged")) && due_ms > NEXT_MS)
        due_ms = NEXT_MS;
    if (recheck_ms(ret) < due_ms)
        due_ms = recheck_ms(ret);
    *next_ms = due_ms < *next_ms || r < 0 ? due_ms : *next_ms;
    return 0;
}

/* Leaves this process as the engine's user. */
static int connect_as_writer(struct hf_ship *ship, const struct hf_shipper *shipper)
{
    if (shipper->connect(ship) < 0)
        return -EIO;
    ship->reconnects = true; /* the session is idle during a backup or a verification */
    if (shipper->put)
        hf_archiver_publish(ship);
    hf_repo_save_listing(ship->home);
    return make_writable(ship, "log") < 0 || make_writable(ship, "base") < 0 ||
                   hf_owner_renew(ship) < 0
               ? -EIO
               : shipper->check(ship);
}

static int tidy(struct hf_ship *ship, struct hf_delegate *delegate, json_t *ret, uint64_t *next_ms)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    struct hf_error fault = {""};
    int r = hf_store_make_home(ship);
    if (r < 0 || (r = hf_owner_check(ship)) < 0)
        return r;
    uint64_t since_ms = cutoff(ship, &fault);
    hf_repo_refresh_listings(); /* a restore point must not be newer than the listing */
    hf_repo_use_cache(ship->home);
    json_auto_t *cuts = expire_marks(ship, since_ms, ret);
    if (!cuts)
        fault = ship->error;
    json_decref(hf_repo_names(ship->user, ship->home)); /* lists it, after the restore points */
    if (hf_store_has_bases(ship) && hf_auth_unseal(ship) < 0)
        fault = ship->error;
    if (hf_store_has_bases(ship) &&
        ((r = connect_as_writer(ship, shipper)) < 0 ||
         (r = maintain(ship, delegate, cuts, since_ms, ret, next_ms, &fault)) < 0))
        return r;
    if (ship->by_commands && shipper->archived) {
        if (!ship->connection && (shipper->connect(ship) < 0 || shipper->check(ship) < 0))
            *next_ms = AGAIN_MS; /* for example during a promotion; the look job reports it */
        else if (hf_verify_external(ship, next_ms) < 0 && !fault.text[0])
            fault = ship->error;
    }
    return fault.text[0] ? hf_ship_fail(ship, "%s", fault.text) : 0;
}

int hf_job_tidy(struct hf_ship *ship, json_t *ret)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    uint64_t keep_ms = hf_json_uint(ship->order, "keep_ms");
    uint64_t longest_ms = hf_ship_is_remote(ship->home) ? REMOTE_NEXT_MS : NEXT_MS;
    uint64_t usual_ms = keep_ms < longest_ms ? keep_ms : longest_ms, next_ms = usual_ms;
    struct hf_delegate delegate;
    hf_delegate_start(ship, &delegate);
    /* A requested backup and the scheduled job take turns. */
    int lock = open(hf_ship_path(HF_SERVER_RUN "/%s.backup", ship->name).text,
                    O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    while (lock >= 0 && flock(lock, LOCK_EX | LOCK_NB) < 0 && errno == EWOULDBLOCK) {
        hf_ship_stage_add(1); /* waiting for the other job is not a stall */
        hf_process_sleep(hf_monotonic_ms() + LOCK_POLL_MS);
    }
    int r = !shipper ? -ENOTSUP : ship->folder[0] ? tidy(ship, &delegate, ret, &next_ms) : 0;
    hf_delegate_end(&delegate);
    if (lock >= 0)
        (void)close(lock);
    hf_ship_set_number(ret, "next_ms", r < 0 && next_ms == usual_ms ? AGAIN_MS : next_ms);
    return r;
}
