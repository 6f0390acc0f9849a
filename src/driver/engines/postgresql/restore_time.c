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

#include "base/theirs.h"
#include "driver/engines/postgresql/shipper.h"
#include "driver/engines/postgresql/wal.h"

#define TIMELINE_DIGITS 8
#define PROMOTION "\tno recovery target specified" /* never translated */

static struct hf_ship_path segment_name(const json_t *point, uint64_t position)
{
    struct hf_ship_path name;
    uint64_t bytes = hf_json_uint(point, "file_bytes");
    uint64_t end = bytes ? position - position % bytes + bytes : 0;
    hf_wal_name(hf_postgresql_timeline_at(point, end), position, bytes ? bytes : 1, name.text);
    return name;
}

static struct hf_ship_path stored_path(const struct hf_ship *ship, const json_t *point,
                                       const char *name)
{
    json_auto_t *names = json_pack("[s]", name);
    hf_postgresql_stored_names(ship, point, names);
    return hf_ship_path("%s/log/%s", ship->home, json_string_value(json_array_get(names, 0)));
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
            hf_theirs_access(ship->user, stored_path(ship, point, name.text).text, F_OK) == 0) {
            hf_ship_set_text(point, "file", name.text);
            return true;
        }
    }
    return false;
}

uint64_t hf_postgresql_promoted_at(const struct hf_ship *ship, const char *history,
                                   uint64_t timeline)
{
    static char text[1 << 18];
    uint64_t position = 0;
    if (hf_theirs_text(ship->user, history, text, sizeof(text)) < 0)
        return 0;
    for (char *rest = text; rest;) {
        char *row = strsep(&rest, "\n");
        uint64_t parent = strtoull(row, &row, 10);
        uint64_t high = strtoull(row, &row, 16);
        if (!parent || *row != '/')
            continue;
        position = high << 32 | strtoull(row + 1, &row, 16);
        if (parent != timeline || strcmp(row, PROMOTION) != 0)
            position = 0;
    }
    return position;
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
        if (strcmp(suffix, ".history") != 0)
            continue;
        uint64_t fork = hf_postgresql_promoted_at(ship, stored_path(ship, point, name).text,
                                                  hf_json_uint(point, "line"));
        if (fork < hf_json_uint(point, "position") || !find_last(ship, names, line, point))
            continue;
        hf_ship_set_number(json_object_get(point, "forks"),
                           hf_ship_path("%u", (unsigned)hf_json_int(point, "line")).text, fork);
        hf_ship_set_number(point, "line", line);
    }
}

struct scan {
    const struct hf_ship *ship;
    json_t *point;
    struct hf_wal wal;
    uint64_t target_ms, commit_ms;
    uint64_t start, end; /* of the record at the cut */
    uint64_t resume;     /* where a later scan continues */
    bool inclusive, found, tablespace, blocked;
};

static int open_segment(void *context, uint64_t position)
{
    const struct scan *scan = context;
    struct hf_ship_path name = segment_name(scan->point, position);
    if (strcmp(name.text, hf_json_text(scan->point, "file")) > 0) { /* archived during the scan */
        errno = ENOENT;
        return -1;
    }
    return hf_theirs_open(scan->ship->user, stored_path(scan->ship, scan->point, name.text).text,
                          O_RDONLY, 0);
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

int hf_postgresql_locate(struct hf_ship *ship, uint64_t time_ms, json_t *point)
{
    struct hf_segment_header header;
    struct scan scan = {.ship = ship, .point = point, .target_ms = time_ms};
    struct hf_ship_path first = stored_path(ship, point, hf_json_text(point, "first"));
    if (!hf_postgresql_read_segment(ship->user, first.text, &header))
        return hf_ship_fail(ship, "WAL segment %s is missing or truncated", first.text);
    scan.wal = (struct hf_wal){.file_bytes = header.segment_bytes,
                               .page_bytes = header.page_bytes,
                               .next = hf_json_uint(point, "position"),
                               .open_segment = open_segment,
                               .on_record = on_record,
                               .on_tablespace = on_tablespace,
                               .context = &scan};
    int r = hf_wal_advance(&scan.wal);
    if (r < 0)
        return hf_ship_fail(ship, "cannot read the WAL in %s/log: %s", ship->home, strerror(-r));
    uint64_t position = scan.start ? scan.start : scan.wal.next;
    if (scan.found)
        hf_ship_set_text(point, "file", segment_name(point, scan.end - 1).text);
    if (scan.commit_ms)
        hf_ship_set_number(point, "commit_ms", scan.commit_ms);
    hf_ship_set_number(point, "position", position);
    hf_ship_set_number(point, "resume", scan.resume ? scan.resume : position);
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
