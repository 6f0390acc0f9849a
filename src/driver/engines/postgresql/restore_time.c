/*
 * restore_time.c - finds the WAL position of a point in time in the archive.
 *
 * recovery_target_time fails if no later commit exists, and does not say beforehand which segments
 * it needs. With a position, a restore can verify its files before it stops production.
 *
 * recovery_target_time also replays everything up to the first commit after the target. That
 * includes records that take effect without a commit, such as those of DROP DATABASE or setval().
 * Those have no time, so the cut is after the last record that is known to precede the target.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/postgresql/shipper.h"
#include "driver/engines/postgresql/wal.h"

#define TIMELINE_DIGITS 8
#define DEFAULT_PAGE_BYTES 8192U
#define PROMOTION "\tno recovery target specified" /* never translated */

static struct hf_ship_path segment_name(const json_t *point, uint64_t position)
{
    struct hf_ship_path name;
    uint64_t bytes = hf_json_uint(point, "file_bytes");
    uint64_t end = bytes ? position - position % bytes + bytes : 0;
    hf_wal_name(hf_postgresql_timeline_at(point, end), position, bytes ? bytes : 1, name.text);
    return name;
}

/* Sets "file" to the last segment of a timeline of this database, if there is one. */
static bool find_last(const struct hf_ship *ship, const json_t *names, unsigned line, json_t *point)
{
    struct hf_ship_path prefix = hf_ship_path("%08X", line);
    for (size_t n = json_array_size(names); n-- > 0;) {
        struct hf_ship_path name =
            hf_ship_path("%.24s", json_string_value(json_array_get(names, n)));
        if (strncmp(name.text, prefix.text, TIMELINE_DIGITS) == 0 &&
            hf_postgresql_is_segment(name.text) &&
            hf_archive_has(ship, hf_postgresql_stored_name(ship, point, name.text).text)) {
            hf_ship_set_text(point, "file", name.text);
            return true;
        }
    }
    return false;
}

uint64_t hf_postgresql_promoted_at(const struct hf_ship *ship, const char *history,
                                   uint64_t *ret_parent)
{
    static char text[1 << 18];
    uint64_t position = 0;
    *ret_parent = 0;
    if (hf_theirs_text(ship->user, history, text, sizeof(text)) < 0)
        return 0;
    for (char *rest = text; rest;) {
        char *row = strsep(&rest, "\n");
        uint64_t parent = strtoull(row, &row, 10);
        uint64_t high = strtoull(row, &row, 16);
        if (!parent || *row != '/')
            continue;
        position = high << 32 | strtoull(row + 1, &row, 16);
        *ret_parent = parent;
        if (strcmp(row, PROMOTION) != 0)
            position = 0;
    }
    return position;
}

static uint64_t promoted_from(const struct hf_ship *ship, const json_t *point, unsigned line,
                              uint64_t *ret_parent)
{
    struct hf_ship_path history =
        hf_postgresql_stored_name(ship, point, hf_ship_path("%08X.history", line).text);
    uint64_t fork = hf_postgresql_archived_promotion(ship, history.text, ret_parent);
    uint64_t position = hf_json_uint(point, "position");
    /* An idle server's position lies behind a page header that it has not written yet. */
    if (fork && fork < position && fork % DEFAULT_PAGE_BYTES == 0 &&
        position - fork <= sizeof(struct hf_segment_header))
        return position;
    return fork >= position ? fork : 0;
}

/* Returns the forks of the promotions that lead from the point's timeline to `line`, or NULL. A
 * timeline that ends within its first segment has a history file, but no segment of its own. */
static json_t *find_forks(const struct hf_ship *ship, const json_t *point, unsigned line)
{
    json_auto_t *forks = json_object();
    unsigned own = (unsigned)hf_json_int(point, "line");
    for (uint64_t parent = 0; line > own; line = (unsigned)parent) {
        uint64_t fork = promoted_from(ship, point, line, &parent);
        if (!fork || !parent || parent >= line)
            return NULL;
        hf_ship_set_number(forks, hf_ship_path("%u", (unsigned)parent).text, fork);
    }
    return line == own && json_object_size(forks) ? json_incref(forks) : NULL;
}

void hf_postgresql_extend(struct hf_ship *ship, const json_t *names, json_t *point)
{
    /* Base backups of version 0.1 record neither. Replay fails if this limit is too low. */
    (void)json_object_update_missing_new(point, json_pack("{s:{}, s:{s:s}}", "forks", "settings",
                                                          "max_prepared_transactions", "1000"));
    (void)find_last(ship, names, (unsigned)hf_json_int(point, "line"), point);
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        char *suffix = NULL;
        unsigned line = (unsigned)strtoul(name, &suffix, 16);
        if (strncmp(suffix, ".history", strlen(".history")) != 0)
            continue;
        json_auto_t *forks = find_forks(ship, point, line);
        if (!forks || !find_last(ship, names, line, point))
            continue;
        (void)json_object_update(json_object_get(point, "forks"), forks);
        hf_ship_set_number(point, "line", line);
    }
    /* Without the WAL up to its end, the base backup never becomes consistent. */
    uint64_t end = hf_json_uint(point, "end_position"), bytes = hf_json_uint(point, "file_bytes");
    if (bytes && hf_postgresql_position_of(hf_json_text(point, "file"), bytes) + bytes < end)
        hf_ship_set_text(point, "file", segment_name(point, end - 1).text);
}

struct scan {
    struct hf_ship *ship;
    json_t *point;
    json_t *names; /* of the stored segments from `origin` on */
    struct hf_wal wal;
    uint64_t origin;
    uint64_t segment, skip_to; /* that is being read; that the scan should continue with, or 0 */
    uint64_t target_ms, commit_ms;
    uint64_t start, end; /* of the record at the cut */
    uint64_t resume;     /* where a later scan continues */
    bool inclusive, found, tablespace, blocked;
    int failure;
};

static int open_segment(void *context, uint64_t position)
{
    struct scan *scan = context;
    size_t n = (position - scan->origin) / scan->wal.file_bytes;
    const char *name = json_string_value(json_array_get(scan->names, n));
    int fd = name && hf_archive_has(scan->ship, name)
                 ? hf_archive_open(scan->ship, HF_ARCHIVE_LOG, name)
                 : -ENOENT;
    if (fd < 0 && fd != -ENOENT)
        scan->failure = fd;
    errno = ENOENT;
    return fd < 0 ? -1 : fd;
}

/* The notes in the names of encoded segments spare most of the reading. */
static void plan_skip(struct scan *scan, uint64_t position)
{
    size_t n = (position - scan->origin) / scan->wal.file_bytes;
    size_t next =
        scan->tablespace ? n : hf_archive_skip(scan->ship, scan->names, n, scan->target_ms);
    scan->segment = scan->origin + n * scan->wal.file_bytes;
    scan->skip_to = next > n ? scan->origin + next * scan->wal.file_bytes : 0;
}

static void on_tablespace(void *context, const char *location)
{
    (void)location;
    ((struct scan *)context)->tablespace = true;
}

/* The base backup has the limits of its own time, which can be too low for later WAL. */
static void raise_limit(json_t *point, const char *name, uint32_t value)
{
    if (value <= strtoul(hf_json_text(json_object_get(point, "settings"), name), NULL, 10))
        return;
    json_t *settings = json_copy(json_object_get(point, "settings"));
    hf_ship_set_text(settings, name, hf_ship_path("%u", value).text);
    (void)json_object_set_new(point, "settings", settings);
}

/* Replaying CREATE TABLESPACE would write to the production directory, so the cut stays before it.
 */
static bool on_record(void *context, const struct hf_wal_record *record)
{
    struct scan *scan = context;
    if (scan->wal.next >= scan->segment + scan->wal.file_bytes)
        plan_skip(scan, scan->wal.next);
    if (scan->skip_to)
        return false;
    scan->found = record->time_us && record->time_us / 1000 >= scan->target_ms;
    bool included = (record->time_us || record->follows_commit) && !scan->found && !scan->blocked;
    if (included || !scan->start) {
        scan->start = scan->wal.next;
        scan->end = record->end;
        scan->inclusive = included;
    }
    if (!scan->blocked)
        scan->resume = scan->wal.next;
    scan->blocked = scan->tablespace;
    if (record->commit && !scan->found)
        scan->commit_ms = record->time_us / 1000;
    if (record->max_connections) {
        raise_limit(scan->point, "max_connections", record->max_connections);
        raise_limit(scan->point, "max_prepared_transactions", record->max_prepared);
        raise_limit(scan->point, "max_locks_per_transaction", record->max_locks);
    }
    return !scan->found && !(scan->blocked && (record->commit || record->changes_prepared));
}

/* A segment's header has the page size. */
static int begin_scan(struct scan *scan)
{
    struct hf_segment_header header = {0};
    plan_skip(scan, scan->wal.next);
    int fd = open_segment(scan, scan->skip_to ? scan->skip_to : scan->segment);
    bool read = fd >= 0 && pread(fd, &header, sizeof(header), 0) == (ssize_t)sizeof(header);
    hf_ship_close(&fd);
    scan->wal.page_bytes = read ? header.page_bytes : DEFAULT_PAGE_BYTES;
    return scan->failure;
}

static int run_scan(struct scan *scan)
{
    int r = begin_scan(scan);
    for (bool more = r == 0; more; more = r == 0 && !scan->failure && scan->skip_to) {
        if (scan->skip_to) {
            scan->segment = scan->skip_to;
            scan->skip_to = 0;
            scan->wal.next = hf_wal_first_record(&scan->wal, scan->segment);
        }
        if (!scan->wal.next && !scan->failure)
            return hf_ship_fail(scan->ship, "WAL segment %s in %s/log is missing or damaged",
                                segment_name(scan->point, scan->segment).text, scan->ship->home);
        r = scan->failure ? 0 : hf_wal_advance(&scan->wal);
    }
    if (scan->failure)
        return scan->failure;
    return r < 0 ? hf_ship_fail(scan->ship, "cannot read the WAL in %s/log: %s", scan->ship->home,
                                strerror(-r))
                 : 0;
}

static bool note_last(void *context, const struct hf_wal_record *record)
{
    struct scan *scan = context;
    scan->start = scan->wal.next;
    scan->end = record->end;
    scan->inclusive = true;
    return true;
}

/* A base backup's position is read after the backup has ended, so commits can lie between the two.
 * If the archive has no record after that position, the cut follows the last one before it. */
static int scan_last_segment(struct scan *scan)
{
    const char *file = hf_json_text(scan->point, "file");
    scan->origin = hf_postgresql_position_of(file, scan->wal.file_bytes);
    json_array_clear(scan->names);
    hf_ship_add(scan->names, "%s", hf_postgresql_stored_name(scan->ship, scan->point, file).text);
    scan->wal.next = scan->origin;
    scan->wal.on_record = note_last;
    int r = begin_scan(scan);
    scan->wal.next = r < 0 ? 0 : hf_wal_first_record(&scan->wal, scan->origin);
    if (scan->wal.next)
        (void)hf_wal_advance(&scan->wal);
    return scan->failure;
}

int hf_postgresql_locate(struct hf_ship *ship, uint64_t time_ms, json_t *point)
{
    json_auto_t *names = json_array();
    struct scan scan = {.ship = ship, .point = point, .names = names, .target_ms = time_ms};
    scan.wal = (struct hf_wal){.file_bytes = hf_json_uint(point, "file_bytes"),
                               .next = hf_json_uint(point, "position"),
                               .open_segment = open_segment,
                               .on_record = on_record,
                               .on_tablespace = on_tablespace,
                               .context = &scan};
    if (!scan.wal.file_bytes)
        return hf_ship_fail(ship, "the base backup does not record its WAL segment size");
    const json_t *earlier = json_object_get(point, "base_settings");
    for (const char *const *name =
             HF_ARGV("max_connections", "max_prepared_transactions", "max_locks_per_transaction");
         *name; name++)
        raise_limit(point, *name, (uint32_t)strtoul(hf_json_text(earlier, *name), NULL, 10));
    scan.origin = scan.wal.next - scan.wal.next % scan.wal.file_bytes;
    hf_postgresql_needs(point, segment_name(point, scan.origin).text, names);
    hf_postgresql_stored_names(ship, point, names);
    int r = run_scan(&scan);
    uint64_t resume = scan.resume ? scan.resume : scan.wal.next;
    bool idle = !scan.start;
    if (r == 0 && idle)
        r = scan_last_segment(&scan);
    if (r < 0)
        return r;
    uint64_t position = scan.start ? scan.start : resume;
    if (scan.found)
        hf_ship_set_text(point, "file", segment_name(point, scan.end - 1).text);
    if (scan.commit_ms)
        hf_ship_set_number(point, "commit_ms", scan.commit_ms);
    /* "position" selects the base backup, so it cannot precede that. */
    hf_ship_set_number(point, "position", idle ? resume : position);
    hf_ship_set_number(point, "stop", position);
    hf_ship_set_number(point, "resume", resume);
    (void)json_object_update_new(
        point, json_pack("{s:o, s:b, s:b}", "at",
                         json_sprintf("%X/%X", (unsigned)(position >> 32), (unsigned)position),
                         "inclusive", scan.inclusive, "immediate", !scan.start));
    if (scan.found || !scan.blocked)
        return scan.found;
    (void)json_object_set(point, "blocked", json_true());
    return hf_ship_fail(ship, "a tablespace was created after the last base backup before this "
                              "time; choose a time from `holdfast backup --list`");
}
