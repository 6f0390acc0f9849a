/*
 * range.c - the times to which an instance can be restored.
 *
 * A time means the data that production had at that time. It is reached from the last base backup
 * before it, so a history that a restore has abandoned stays reachable. A base backup's range ends
 * at the next base backup, or earlier if its log ends, has a gap or cannot be replayed.
 *
 * Copying a directory changes file times, so all times come from file contents: "closed_ms" in a
 * log file's name or checksum record, or the last commit if version 0.1 archived the file.
 */
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "daemon/words/orders.h"
#include "ship/jobs.h"

#define SCANNED "scanned.json"
#define STATUS_RANGES 10U
#define CHOICES 5U

struct archive {
    struct hf_ship ship;
    const struct hf_shipper *shipper;
    json_t *part; /* borrowed */
    json_t *order, *names;
    /* Each base backup's point, extended to the end of its log. "chain" has the stored names of its
     * log up to the first gap, and "last" is the original name of the last of those files. */
    json_t *bases;
    json_t *scanned; /* by base backup: where the last scan of its log stopped */
    json_t *joined;  /* HF_SHIP_JOINED */
    json_t *start;   /* the base backup before which the log was not listed, or NULL */
};

static void close_archive(struct archive *archive)
{
    json_decref(archive->order);
    json_decref(archive->bases);
    json_decref(archive->names);
    json_decref(archive->scanned);
    json_decref(archive->joined);
    json_decref(archive->start);
}

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* Whether a log file of owner's database is in the unbroken log of a base backup. */
static bool reaches(const struct archive *archive, const json_t *base, const json_t *owner,
                    const char *file)
{
    json_auto_t *names = json_pack("[s]", file);
    if (archive->shipper->stored_names)
        archive->shipper->stored_names(&archive->ship, owner, names);
    return hf_json_contains(json_object_get(base, "chain"),
                            json_string_value(json_array_get(names, 0)));
}

/* Returns false if the log that was written during the base backup is not archived. */
static bool follow_log(struct archive *archive, json_t *base, const json_t *intact)
{
    struct hf_ship_path own = hf_ship_path("%s", hf_json_text(base, "file"));
    json_auto_t *files = json_array();
    json_auto_t *names = hf_json_bool(json_object_get(base, "history"), "stays")
                             ? hf_histories_without_promotions(archive->shipper, archive->names)
                             : json_incref(archive->names);
    archive->shipper->extend(&archive->ship, names, base);
    archive->shipper->needs(base, hf_json_text(base, "first"), files);
    json_auto_t *chain = json_deep_copy(files);
    if (archive->shipper->stored_names)
        archive->shipper->stored_names(&archive->ship, base, chain);
    size_t count = 0;
    while (json_object_get(intact, json_string_value(json_array_get(chain, count))))
        count++;
    for (size_t n = json_array_size(chain); n-- > count;)
        (void)json_array_remove(chain, n);
    (void)json_object_set(base, "chain", chain);
    (void)json_object_set(base, "last", json_array_get(files, count - 1));
    return count && (count == json_array_size(files) || reaches(archive, base, base, own.text));
}

/* Leaves out the base backups of other clusters, or all but the one that the order names. */
static void select_bases(struct archive *archive)
{
    const char *chosen = hf_json_text(archive->ship.order, "from_base");
    json_auto_t *histories =
        hf_histories_read(&archive->ship, archive->bases, archive->names, archive->joined);
    for (size_t b = json_array_size(archive->bases); b-- > 0;) {
        json_t *base = json_array_get(archive->bases, b);
        json_t *history = json_array_get(histories, b);
        (void)json_object_set(base, "history", history);
        if (chosen[0]) {
            (void)json_object_set(history, "stays",
                                  json_boolean(json_object_get(history, "promoted_to")));
            (void)json_object_del(history, "ambiguous");
        }
        if (chosen[0] ? strcmp(basename(hf_json_text(base, "path")), chosen) != 0
                      : hf_json_bool(history, "foreign"))
            (void)json_array_remove(archive->bases, b);
    }
}

/* Runs as the engine's user. */
static int find_usable(void *argument)
{
    struct archive *archive = argument;
    json_auto_t *intact = json_object();
    struct hf_verifier HF_VERIFIER_CLEANUP verifier;
    hf_verifier_init(&verifier, &archive->ship, HF_VERIFY_QUICK);
    const json_t *damaged = json_object_get(verifier.last, "damaged");
    for (size_t n = 0; n < json_array_size(archive->names); n++) {
        const char *name = json_string_value(json_array_get(archive->names, n));
        struct hf_stored stored;
        bool encoded = hf_archive_find(&archive->ship, HF_ARCHIVE_LOG, name, &stored);
        struct hf_ship_path path = hf_ship_path("%s/log/%s", archive->ship.home, stored.file);
        if (json_object_get(damaged, hf_ship_path("log/%s", stored.file).text))
            continue;
        if (hf_ship_is_remote(path.text) ? encoded : access(path.text, R_OK) == 0)
            (void)json_object_set(intact, name, json_true());
        else if (!hf_ship_is_remote(path.text) && errno == EACCES)
            return hf_store_fail(&archive->ship, path.text);
    }
    select_bases(archive);
    for (size_t b = 0; b < json_array_size(archive->bases); b++) {
        json_t *base = json_array_get(archive->bases, b);
        if (!hf_json_bool(base, "unlisted") && follow_log(archive, base, intact) &&
            hf_verify_base(&verifier, base))
            (void)json_object_set(base, "usable", json_true());
    }
    return 0;
}

/* A restore needs only the end of each earlier line, to tell the histories apart. Returns the spans
 * between the base backups of a line, up to the last base backup before the target. */
static json_t *skip_old_log(struct archive *archive, uint64_t target_ms)
{
    json_auto_t *spans = json_object();
    const json_t *oldest = json_array_get(archive->bases, 0); /* of the current line */
    size_t start = 0;
    for (size_t b = 1; b < json_array_size(archive->bases); b++) {
        const json_t *base = json_array_get(archive->bases, b);
        const json_t *former = json_array_get(archive->bases, b - 1);
        if (strcmp(hf_store_identity(base).text, hf_store_identity(former).text) != 0 ||
            strcmp(hf_json_text(base, "first"), hf_json_text(former, "first")) < 0)
            return NULL;
        if (hf_json_int(base, "line") != hf_json_int(oldest, "line"))
            oldest = base;
        if (hf_json_uint(base, "time_ms") > target_ms)
            continue;
        start = b;
        if (base != oldest)
            hf_ship_set_text(spans, hf_json_text(oldest, "first"), hf_json_text(base, "first"));
    }
    for (size_t b = 0; b < start; b++)
        (void)json_object_set(json_array_get(archive->bases, b), "unlisted", json_true());
    archive->start = start ? json_incref(json_array_get(archive->bases, start)) : NULL;
    return json_incref(spans);
}

/* target_ms: the only time that the caller will ask for; 0 = any. */
static int read_archive(struct archive *archive, uint64_t target_ms)
{
    struct hf_ship *ship = &archive->ship;
    struct hf_ship_path log = hf_ship_path("%s/log", ship->home);
    hf_archive_forget();
    struct hf_ship_path scanned = hf_ship_path("%s/" SCANNED, ship->home);
    archive->scanned = hf_repo_read(ship->user, scanned.text);
    if (hf_auth_check(archive->scanned, scanned.text) != HF_TRUST_FULL)
        json_object_clear(archive->scanned);
    archive->joined = hf_auth_read(ship, HF_SHIP_JOINED);
    archive->shipper = hf_store_shipper(ship);
    archive->bases = hf_store_bases(ship);
    if (!archive->shipper || !archive->bases)
        return -EIO;
    if (!json_array_size(archive->bases))
        return hf_ship_mounted(ship->folder, &ship->error);
    if (ship->by_commands)
        return 0;
    json_auto_t *spans = target_ms ? skip_old_log(archive, target_ms) : NULL;
    archive->names = hf_archive_names_except(ship, HF_ARCHIVE_LOG, spans);
    if ((archive->names || errno == ENOENT) &&
        hf_repo_as(ship->user, ship->home, find_usable, archive) == 0)
        return 0;
    return ship->error.text[0] ? -EIO : hf_store_fail(ship, log.text);
}

static int open_archive(struct hf_ship *cluster, const char *name, uint64_t target_ms,
                        struct archive *archive)
{
    archive->part = json_object_get(json_object_get(cluster->order, "archived"), name);
    if (!archive->part) {
        (void)hf_ship_fail(cluster, "%s is not an instance with `backup` in cluster.yaml", name);
        return -ENOENT;
    }
    archive->order = hf_order_marked(cluster->order, name, archive->part);
    hf_ship_init(&archive->ship, archive->order);
    int r = read_archive(archive, target_ms);
    if (r < 0)
        (void)hf_ship_fail(cluster, "%s: %s", name, archive->ship.error.text);
    return r;
}

/* Whether a log file lies beyond the log of every usable base backup. */
static bool is_unreachable(const struct archive *archive, const char *name)
{
    json_int_t line = 0;
    json_int_t base_line = 0;
    uint64_t place = archive->shipper->sequence(name, &line);
    for (size_t b = 0; b < json_array_size(archive->bases); b++) {
        const json_t *base = json_array_get(archive->bases, b);
        if (hf_json_bool(base, "usable") &&
            place <= archive->shipper->sequence(hf_json_text(base, "file"), &base_line) &&
            line == base_line)
            return false;
    }
    return place != 0;
}

static bool has_newer_log(const struct archive *archive, uint64_t to_ms)
{
    for (size_t n = json_array_size(archive->names); n-- > 0;) {
        const char *name = json_string_value(json_array_get(archive->names, n));
        uint64_t time_ms = hf_histories_closed_ms(&archive->ship, name);
        if (time_ms ? time_ms > to_ms : is_unreachable(archive, name))
            return true;
    }
    return false;
}

/* Reads the whole archive only if the last base backup before the target does not serve, or if only
 * the earlier base backups can show that a file without a time is old. */
static int open_for_target(struct hf_ship *cluster, const char *name, uint64_t target_ms,
                           struct archive *archive)
{
    int r = open_archive(cluster, name, target_ms, archive);
    if (r < 0 || !archive->start ||
        (hf_json_bool(archive->start, "usable") &&
         (target_ms != HF_SHIP_LATEST || !has_newer_log(archive, HF_SHIP_LATEST)) &&
         !hf_json_bool(json_object_get(archive->start, "history"), "ambiguous")))
        return r;
    close_archive(archive);
    *archive = (struct archive){0};
    return open_archive(cluster, name, 0, archive);
}

/* Whether the encoded files that the last scan has not covered can block no recovery to until_ms.
 * Sets *ret_through to the last file that such a recovery reads. */
static bool needs_no_scan(const struct archive *archive, const json_t *base, const json_t *saved,
                          uint64_t until_ms, const char **ret_through)
{
    const json_t *chain = json_object_get(base, "chain");
    struct hf_stored stored = {0};
    bool ordinary = true;
    for (size_t n = 0; n < json_array_size(chain) && stored.closed_ms < until_ms; n++) {
        *ret_through = json_string_value(json_array_get(chain, n));
        bool encoded = hf_archive_find(&archive->ship, HF_ARCHIVE_LOG, *ret_through, &stored);
        if (encoded && hf_json_is(saved, "through", *ret_through))
            ordinary = true;
        else if (!encoded || strcmp(stored.note, HF_NOTE_SPECIAL) == 0)
            ordinary = false;
    }
    return ordinary || (stored.closed_ms && hf_json_bool(saved, "blocked"));
}

/* Reads the log as a restore to until_ms would, resuming the last scan. Sets "scan" and "blocked".
 */
static bool scan_log(struct archive *archive, json_t *base, uint64_t until_ms)
{
    json_auto_t *point = json_copy(base);
    json_t *saved = json_object_get(archive->scanned, basename(hf_json_text(base, "path")));
    const char *through = "";
    if (hf_json_uint(saved, "commit_ms") >= until_ms ||
        !reaches(archive, base, base, hf_json_text(saved, "file")))
        saved = NULL;
    if (needs_no_scan(archive, base, saved, until_ms, &through)) {
        (void)json_object_set(base, "blocked", json_boolean(hf_json_bool(saved, "blocked")));
        (void)json_object_set(base, "scan", saved);
        return true;
    }
    for (const char *const *key = HF_ARGV("position", "commit_ms"); *key; key++)
        (void)json_object_set(point, *key, json_object_get(saved, *key));
    hf_ship_set_text(point, "file", hf_json_text(base, "last"));
    if (archive->shipper->locate(&archive->ship, until_ms, point) < 0 &&
        !hf_json_bool(point, "blocked"))
        return false;
    (void)json_object_update_new(base, json_pack("{s:b, s:{s:O, s:O*, s:O*}}", "blocked",
                                                 hf_json_bool(point, "blocked"), "scan", "file",
                                                 json_object_get(point, "file"), "position",
                                                 json_object_get(point, "resume"), "commit_ms",
                                                 json_object_get(point, "commit_ms")));
    (void)json_object_update_new(
        json_object_get(base, "scan"),
        json_pack("{s:s, s:b}", "through", through, "blocked", hf_json_bool(point, "blocked")));
    return true;
}

/* After the rollback of an upgrade, the old log continues beyond the new version's base backup. */
static uint64_t last_closed_ms(const struct archive *archive, const json_t *base, uint64_t until_ms)
{
    const json_t *chain = json_object_get(base, "chain");
    for (size_t n = json_array_size(chain); n-- > 0;) {
        uint64_t time_ms =
            hf_histories_closed_ms(&archive->ship, json_string_value(json_array_get(chain, n)));
        if (time_ms < until_ms)
            return time_ms;
    }
    return 0;
}

/* Whether the log of a base backup continues to the one at index n. After a switchover and back, it
 * can pass that one and lead to a later one. */
static bool leads_to(const struct archive *archive, const json_t *base, size_t n)
{
    struct hf_ship_path identity = hf_store_identity(base);
    uint64_t time_ms = hf_json_uint(json_array_get(archive->bases, n), "time_ms");
    for (void *at = json_object_iter(archive->joined); at;
         at = json_object_iter_next(archive->joined, at))
        if (hf_json_uint(json_object_iter_value(at), "until_ms") >= time_ms &&
            reaches(archive, base, base, hf_json_text(json_object_iter_value(at), "file")))
            return true;
    for (; n < json_array_size(archive->bases); n++) {
        const json_t *next = json_array_get(archive->bases, n);
        if (reaches(archive, base, next, hf_json_text(next, "first")))
            return true;
        if (strcmp(hf_store_identity(next).text, identity.text) != 0)
            break;
    }
    return false;
}

/* The next base backup that is usable or belongs to another history, or NULL. */
static const json_t *successor(const struct archive *archive, size_t b, bool *ret_continuous)
{
    for (size_t n = b + 1; n < json_array_size(archive->bases); n++) {
        const json_t *next = json_array_get(archive->bases, n);
        *ret_continuous = leads_to(archive, json_array_get(archive->bases, b), n);
        if (!*ret_continuous || hf_json_bool(next, "usable"))
            return next;
    }
    *ret_continuous = false;
    return NULL;
}

/* The end of a usable base backup's range, or 0 with an error. */
static uint64_t end_ms(struct archive *archive, size_t b)
{
    bool continuous = false;
    json_t *base = json_array_get(archive->bases, b);
    const json_t *next = successor(archive, b, &continuous);
    uint64_t from_ms = hf_json_uint(base, "time_ms");
    uint64_t until_ms = next ? hf_json_uint(next, "time_ms") : HF_SHIP_LATEST;
    if (!scan_log(archive, base, until_ms))
        return 0;
    uint64_t commit_ms = hf_json_uint(json_object_get(base, "scan"), "commit_ms");
    if (hf_json_bool(base, "blocked"))
        return later(from_ms, commit_ms);
    if (continuous)
        return later(from_ms, until_ms);
    uint64_t to_ms = last_closed_ms(archive, base, until_ms);
    to_ms = later(from_ms, to_ms ? to_ms : commit_ms + 1);
    /* A target can be rounded down to a second, but undoing a restore needs the last commit. */
    uint64_t rounded_ms = (later(to_ms, commit_ms) / 1000 + 1) * 1000;
    bool abandoned =
        hf_json_bool(next, "usable") && hf_json_is(base, "file", hf_json_text(base, "last"));
    return abandoned && rounded_ms < until_ms ? rounded_ms : to_ms;
}

static json_t *find_ranges(struct archive *archive)
{
    json_t *ranges = json_array();
    json_t *last = NULL;
    for (size_t b = 0; b < json_array_size(archive->bases); b++) {
        const json_t *base = json_array_get(archive->bases, b);
        uint64_t to_ms = hf_json_bool(base, "usable") ? end_ms(archive, b) : 0;
        if (!to_ms)
            continue;
        if (!last || hf_json_int(base, "time_ms") != hf_json_int(last, "to_ms")) {
            last = json_pack("{s:O}", "from_ms", json_object_get(base, "time_ms"));
            (void)json_array_append_new(ranges, last);
        }
        hf_ship_set_number(last, "to_ms", to_ms);
    }
    return ranges;
}

bool hf_range_update(struct hf_ship *ship, json_t *ret)
{
    __attribute__((cleanup(close_archive))) struct archive archive = {0};
    json_auto_t *scanned = json_object();
    const json_t *base = NULL;
    hf_ship_init(&archive.ship, ship->order);
    if (ship->by_commands || read_archive(&archive, 0) < 0)
        return false;
    json_t *ranges = find_ranges(&archive);
    while (json_array_size(ranges) > STATUS_RANGES)
        (void)json_array_remove(ranges, 0);
    (void)json_object_set_new(ret, "ranges", ranges);
    for (size_t b = 0; b < json_array_size(archive.bases); b++) {
        base = json_array_get(archive.bases, b);
        (void)json_object_set(scanned, basename(hf_json_text(base, "path")),
                              json_object_get(base, "scan"));
    }
    if (json_object_size(scanned) && !json_equal(scanned, archive.scanned))
        (void)hf_auth_write(scanned, ship->home, SCANNED, true, NULL); /* only a cache */
    const json_t *history = json_object_get(base, "history");
    return hf_json_bool(base, "blocked") || hf_json_bool(history, "outlives") ||
           (hf_json_bool(history, "ambiguous") && !json_object_get(base, "cluster_id"));
}

json_t *hf_range_list(struct hf_ship *cluster, const char *name)
{
    __attribute__((cleanup(close_archive))) struct archive archive = {0};
    if (open_archive(cluster, name, 0, &archive) < 0)
        return NULL;
    json_t *ranges = find_ranges(&archive);
    const json_t *last = json_array_get(ranges, json_array_size(ranges) - 1);
    struct hf_verifier HF_VERIFIER_CLEANUP verifier;
    hf_verifier_init(&verifier, &archive.ship, HF_VERIFY_QUICK);
    const json_t *reported = json_object_get(verifier.last, "reported");
    bool intact =
        !json_object_size(reported ? reported : json_object_get(verifier.last, "damaged"));
    const json_t *newest = json_array_get(archive.bases, json_array_size(archive.bases) - 1);
    json_t *list = json_pack(
        "{s:s, s:O?, s:O?, s:s, s:O?, s:O?, s:O?, s:O?, s:I, s:s, s:o}", "corrupt",
        hf_json_text(newest, "corrupt"), "replica", json_object_get(newest, "replica"),
        "replica_fault", json_object_get(newest, "replica_fault"), "name", name, "from_ms",
        json_object_get(json_array_get(ranges, 0), "from_ms"), "to_ms",
        json_object_get(last, "to_ms"), "verified_ms", json_object_get(verifier.last, "full_ms"),
        "verified_ok", verifier.last ? json_boolean(intact) : NULL, "bases",
        (json_int_t)json_array_size(archive.bases), "way", hf_json_text(archive.part, "way"),
        "ranges", ranges);
    hf_ship_set_text(list, "lacks_keys", "");
    for (size_t n = 0; n < json_array_size(archive.bases); n++) {
        json_t *why = json_object_get(json_array_get(archive.bases, n), "lacks_keys");
        (void)(why && json_object_set(list, "lacks_keys", why));
    }
    hf_tested_describe(&archive.ship, newest, list);
    hf_authenticity_describe(&archive.ship, archive.bases, list);
    return list;
}

static struct hf_ship_path utc_text(uint64_t time_ms)
{
    char text[32] = "";
    struct tm utc;
    if (gmtime_r(&(time_t){(time_t)(time_ms / 1000)}, &utc))
        (void)strftime(text, sizeof(text), "%F %T", &utc);
    return hf_ship_path("%s.%03u UTC", text, (unsigned)(time_ms % 1000));
}

/* Returns the index of the last usable base backup before the target. */
static int choose_base(struct archive *archive, uint64_t target_ms)
{
    struct hf_ship *ship = &archive->ship;
    uint64_t earliest_ms = 0;
    if (ship->by_commands)
        return hf_ship_fail(ship, "an external archive (`backup: commands`) cannot be searched by "
                                  "time; name a restore point, or use your backup tool");
    for (size_t b = json_array_size(archive->bases); b-- > 0;) {
        const json_t *base = json_array_get(archive->bases, b);
        if (!hf_json_bool(base, "usable"))
            continue;
        earliest_ms = hf_json_uint(base, "time_ms");
        if (earliest_ms <= target_ms)
            return (int)b;
    }
    if (!earliest_ms && hf_json_text(ship->order, "from_base")[0])
        return hf_ship_fail(ship, "%s/base has no usable base backup named %.80s", ship->home,
                            hf_json_text(ship->order, "from_base"));
    if (!earliest_ms)
        return hf_ship_fail(ship, "%s has no usable base backup", ship->home);
    return hf_ship_fail(ship, "the earliest recoverable time is %s; see `holdfast backup --list`",
                        utc_text(earliest_ms).text);
}

int hf_range_reaches(struct hf_ship *cluster, const char *name, const json_t *point)
{
    __attribute__((cleanup(close_archive))) struct archive archive = {0};
    if (open_for_target(cluster, name, HF_SHIP_LATEST, &archive) < 0)
        return -EIO;
    int b = choose_base(&archive, HF_SHIP_LATEST);
    if (b < 0)
        return 0;
    const json_t *base = json_array_get(archive.bases, (size_t)b);
    return json_object_get(point, "file")
               ? reaches(&archive, base, base, hf_json_text(point, "file"))
               : hf_json_int(base, "line") == hf_json_int(point, "line");
}

/* Names the last base backup of each history, up to the one at index b. */
static int refuse_ambiguous(struct archive *archive, size_t b)
{
    struct hf_strbuf HF_STRBUF_CLEANUP choices;
    json_auto_t *seen = json_object();
    hf_strbuf_init(&choices);
    for (size_t n = b + 1; n-- > 0 && json_object_size(seen) < CHOICES;) {
        const json_t *base = json_array_get(archive->bases, n);
        const json_t *history = json_object_get(base, "history");
        if (!hf_json_bool(base, "usable") ||
            json_object_get(seen, hf_json_text(history, "history")))
            continue;
        (void)json_object_set(seen, hf_json_text(history, "history"), json_true());
        hf_strbuf_addf(&choices, "%s%s (log until %s)", choices.length ? ", " : "",
                       basename(hf_json_text(base, "path")),
                       utc_text(hf_json_uint(history, "ended_ms")).text);
    }
    return hf_ship_fail(&archive->ship,
                        "the target is ambiguous, because more than one server has archived to %s "
                        "at the same time. Choose a history with --base NAME, and check it with "
                        "--into first. The base backups are: %s",
                        archive->ship.home, choices.data);
}

static void warn(json_t *cut, const char *code, json_t *text)
{
    (void)json_object_set_new(cut, "warnings",
                              json_pack("[{s:s, s:o}]", "code", code, "text", text));
}

static int find_cut(struct archive *archive, uint64_t target_ms, json_t *cut)
{
    struct hf_ship *ship = &archive->ship;
    int b = choose_base(archive, target_ms);
    if (b < 0)
        return b;
    (void)json_object_update(cut, json_array_get(archive->bases, (size_t)b));
    if (hf_json_bool(json_object_get(cut, "history"), "ambiguous"))
        return refuse_ambiguous(archive, (size_t)b);
    (void)json_object_update(cut, archive->part);
    (void)json_object_del(cut, "chain");
    uint64_t to_ms = end_ms(archive, (size_t)b);
    hf_ship_set_number(cut, "to_ms", to_ms);
    /* `latest` must fail at a gap, except in a first pass: running uploads finish in any order. */
    if (target_ms != HF_SHIP_LATEST || hf_json_bool(ship->order, "stages"))
        hf_ship_set_text(cut, "file", hf_json_text(cut, "last"));
    if (!to_ms || archive->shipper->locate(ship, target_ms, cut) < 0)
        return -EIO;
    if (target_ms != HF_SHIP_LATEST && target_ms > to_ms)
        return hf_ship_fail(ship,
                            "the archive does not cover %s: the preceding range ends at %s. Choose "
                            "a time from `holdfast backup --list`, or `latest`",
                            utc_text(target_ms).text, utc_text(to_ms).text);
    if (target_ms == HF_SHIP_LATEST && has_newer_log(archive, to_ms))
        warn(cut, "newer-log",
             json_sprintf("the restore ends at %s. The archive has newer files, but no usable base "
                          "backup for them.",
                          utc_text(to_ms).text));
    if (hf_json_uint(cut, "running_ms"))
        warn(cut, "statement-running",
             json_sprintf("the restore includes a statement that began at %s and may still have "
                          "been running at the target. To exclude it, restore to its start time.",
                          utc_text(hf_json_uint(cut, "running_ms")).text));
    return 0;
}

static int add_cut(struct hf_ship *cluster, const char *name, json_t *mark)
{
    __attribute__((cleanup(close_archive))) struct archive archive = {0};
    json_auto_t *cut = json_object();
    uint64_t target_ms = hf_json_uint(cluster->order, "target_ms");
    if (open_for_target(cluster, name, target_ms, &archive) < 0)
        return -EIO;
    if (find_cut(&archive, target_ms, cut) < 0)
        return hf_ship_fail(cluster, "%s: %s", name, archive.ship.error.text);
    if (target_ms == HF_SHIP_LATEST)
        target_ms = later(hf_json_uint(mark, "time_ms"), hf_json_uint(cut, "to_ms"));
    hf_ship_set_number(mark, "time_ms", target_ms);
    return json_object_set(json_object_get(mark, "instances"), name, cut);
}

json_t *hf_range_target(struct hf_ship *cluster)
{
    const char *name = hf_json_text(cluster->order, "mark");
    const json_t *only = json_object_get(cluster->order, "only");
    if (!json_object_get(cluster->order, "target_ms"))
        return hf_store_mark(cluster, name);
    json_auto_t *mark = json_pack("{s:s, s:{}}", "name", name, "instances");
    for (size_t n = 0; n < json_array_size(only); n++)
        if (add_cut(cluster, json_string_value(json_array_get(only, n)), mark) < 0)
            return NULL;
    return json_incref(mark);
}
