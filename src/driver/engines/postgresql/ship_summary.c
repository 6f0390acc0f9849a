/*
 * ship_summary.c - the note with which a WAL file is archived (driver/ship/archive.h).
 *
 * A segment's note covers the records that begin in it. The note of a history file is "pT_POSITION"
 * for a promotion from timeline T.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/cut.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/shipper.h"
#include "driver/engines/postgresql/wal.h"

#define TIMELINE_DIGITS 8

struct scan {
    const struct hf_ship *ship;
    const char *path;
    struct hf_wal wal;
    uint64_t end, latest_us;
    bool commits, special;
};

static uint32_t timeline_of(const char *path)
{
    return (uint32_t)strtoul(hf_ship_path("%.*s", TIMELINE_DIGITS, basename(path)).text, NULL, 16);
}

/* The last record usually ends in the next segment. */
static int open_beside(void *context, uint64_t position)
{
    const struct scan *scan = context;
    char name[HF_WAL_NAME_MAX];
    hf_wal_name(timeline_of(scan->path), position, scan->wal.file_bytes, name);
    int length = (int)(basename(scan->path) - scan->path);
    return hf_theirs_open(scan->ship->user, hf_ship_path("%.*s%s", length, scan->path, name).text,
                          O_RDONLY, 0);
}

static void on_tablespace(void *context, const char *location)
{
    struct scan *scan = context;
    (void)location;
    scan->special |= scan->wal.next < scan->end;
}

static bool on_record(void *context, const struct hf_wal_record *record)
{
    struct scan *scan = context;
    if (scan->wal.next >= scan->end)
        return false;
    scan->commits |= record->commit;
    scan->special |= record->max_connections != 0;
    scan->latest_us = record->time_us > scan->latest_us ? record->time_us : scan->latest_us;
    return true;
}

static const char *scan_segment(struct hf_ship *ship, struct scan *scan)
{
    struct hf_segment_header header;
    if (!hf_postgresql_read_segment(ship->user, scan->path, &header))
        return HF_NOTE_CORRUPT;
    uint64_t position = hf_postgresql_position_of(basename(scan->path), header.segment_bytes);
    scan->end = position + header.segment_bytes;
    scan->wal = (struct hf_wal){.file_bytes = header.segment_bytes,
                                .page_bytes = header.page_bytes,
                                .open_segment = open_beside,
                                .on_record = on_record,
                                .on_tablespace = on_tablespace,
                                .context = scan};
    scan->wal.next = hf_wal_first_record(&scan->wal, position);
    if (scan->wal.next && scan->wal.next < scan->end)
        (void)hf_wal_advance(&scan->wal);
    if (scan->wal.next < scan->end)
        return hf_postgresql_log_is_corrupt(ship, scan->path) ? HF_NOTE_CORRUPT : HF_NOTE_SPECIAL;
    if (scan->special)
        return HF_NOTE_SPECIAL;
    return scan->commits ? HF_NOTE_COMMITS : HF_NOTE_ORDINARY;
}

struct hf_archive_summary hf_postgresql_summarize(struct hf_ship *ship, const char *path)
{
    struct hf_archive_summary summary = {HF_NOTE_ORDINARY, 0};
    struct scan scan = {.ship = ship, .path = path};
    if (hf_postgresql_is_segment(basename(path))) {
        hf_cut(summary.note, sizeof(summary.note), "%s", scan_segment(ship, &scan));
        summary.latest_ms = scan.latest_us ? scan.latest_us / 1000 + 1 : 0;
    }
    uint64_t parent = 0;
    uint64_t position =
        strstr(basename(path), ".history") ? hf_postgresql_promoted_at(ship, path, &parent) : 0;
    if (position && parent <= timeline_of(path))
        hf_cut(summary.note, sizeof(summary.note), "p%u_%" PRIX64, (unsigned)parent, position);
    return summary;
}

uint64_t hf_postgresql_archived_promotion(const struct hf_ship *ship, const char *name,
                                          uint64_t *ret_parent)
{
    struct hf_stored stored;
    char *rest = NULL;
    *ret_parent = 0;
    if (!hf_archive_find(ship, HF_ARCHIVE_LOG, name, &stored))
        return hf_ship_is_remote(ship->home)
                   ? 0
                   : hf_postgresql_promoted_at(
                         ship, hf_ship_path("%s/log/%s", ship->home, name).text, ret_parent);
    if (stored.note[0] != 'p')
        return 0;
    *ret_parent = strtoull(stored.note + 1, &rest, 10);
    return *rest ? strtoull(rest + 1, NULL, 16) : 0;
}
