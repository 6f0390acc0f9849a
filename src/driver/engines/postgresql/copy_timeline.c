/*
 * copy_timeline.c - compares the local WAL history with that of another server.
 *
 * If a new primary fails before a replica has fetched its history file, that replica takes the same
 * timeline number at its own promotion, possibly at the same position. Neither streaming nor
 * pg_rewind can tell such timelines apart. PostgreSQL copies the parent's history file into the new
 * one, so a comment that is appended to the parent before a promotion identifies the new timeline.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/wal.h"

#define PAGE_HEADER 24U
#define SEGMENT_HEADER 40U

static struct hf_ship_path history_name(uint32_t timeline)
{
    return hf_ship_path("pg_wal/%08X.history", timeline);
}

static bool note_timeline(void *argument, const char *name)
{
    struct hf_timelines *found = argument;
    uint32_t timeline = (uint32_t)strtoul(hf_ship_path("%.8s", name).text, NULL, 16);
    bool segment = hf_postgresql_is_segment(name);
    if (segment && timeline > found->written)
        found->written = timeline;
    if ((segment || strcmp(strchrnul(name, '.'), ".history") == 0) && timeline > found->known)
        found->known = timeline;
    return true;
}

struct hf_timelines hf_postgresql_timelines(const struct hf_driver_engine *engine)
{
    struct hf_timelines found = {0};
    (void)hf_postgresql_each_entry(engine->user, hf_ship_path("%s/pg_wal", engine->data).text,
                                   note_timeline, &found);
    return found;
}

void hf_postgresql_forget_timelines(const struct hf_driver_engine *engine)
{
    struct hf_timelines own = hf_postgresql_timelines(engine);
    for (; own.written && own.known > own.written; own.known--)
        (void)hf_postgresql_remove_file(engine, history_name(own.known).text);
}

/* Finds the entry "PARENT\tX/X\treason" for a parent, or the last entry if parent is 0. Returns the
 * length of the history up to the end of that entry, or 0. */
static size_t find_entry(const char *history, uint32_t parent, uint64_t *ret_position)
{
    size_t length = 0;
    for (const char *line = history; *line; line += strspn(line, "\n")) {
        char *rest = NULL;
        unsigned long timeline = strtoul(line, &rest, 10);
        uint64_t high = strtoull(rest, &rest, 16);
        line += strcspn(line, "\n");
        if (timeline && *rest == '/' && (!parent || timeline == parent)) {
            *ret_position = high << 32 | strtoull(rest + 1, NULL, 16);
            length = (size_t)(line - history);
        }
    }
    return length;
}

/* Comments after the last entry belong to a later promotion. */
static bool conflict(const char *first, const char *second)
{
    uint64_t unused = 0;
    size_t a = find_entry(first, 0, &unused), b = find_entry(second, 0, &unused);
    return a && b && (a != b || memcmp(first, second, a) != 0);
}

enum hf_lineage hf_postgresql_lineage(struct hf_source *source, uint64_t *ret_fork)
{
    const struct hf_driver_request *request = source->request;
    struct hf_timelines own = hf_postgresql_timelines(&request->engine);
    uint32_t shared = own.known < source->timeline ? own.known : source->timeline;
    struct hf_strbuf HF_STRBUF_CLEANUP local, HF_STRBUF_CLEANUP remote;
    hf_strbuf_init(&local);
    hf_strbuf_init(&remote);
    *ret_fork = 0;
    (void)hf_copy_data_read(request, history_name(own.written).text, &local);
    (void)find_entry(local.data, 0, ret_fork);
    (void)hf_copy_data_read(request, history_name(shared).text, &local);
    if (!hf_source_history(source, shared, &remote))
        return HF_LINEAGE_UNKNOWN;
    if (conflict(local.data, remote.data))
        return HF_LINEAGE_AMBIGUOUS;
    if (!own.written || own.known > source->timeline)
        return HF_LINEAGE_BRANCH;
    if (own.written == source->timeline) {
        *ret_fork = source->position;
        return HF_LINEAGE_ANCESTOR;
    }
    if (!hf_source_history(source, source->timeline, &remote))
        return HF_LINEAGE_UNKNOWN;
    return find_entry(remote.data, own.written, ret_fork) ? HF_LINEAGE_ANCESTOR : HF_LINEAGE_BRANCH;
}

/* The comment needs no sync: the server syncs the copy that it makes. */
void hf_postgresql_tag_timeline(const struct hf_driver_request *request)
{
    struct hf_ship_path tag = hf_ship_path("# %u.%" PRIx64 "\n", request->node, hf_wall_ms());
    uint32_t parent = hf_postgresql_timelines(&request->engine).known;
    if (request->copy.replicated)
        (void)hf_copy_data_append(request, history_name(parent).text, tag.text);
}

/* Timeline 1 normally has no history file. */
void hf_postgresql_untag_timeline(const struct hf_driver_request *request)
{
    if (request->copy.replicated)
        (void)hf_postgresql_remove_file(&request->engine, history_name(1).text);
}

uint64_t hf_postgresql_wal_end(const struct hf_driver_request *request, uint64_t *ret_segment_bytes)
{
    struct hf_wal wal;
    struct hf_error error;
    (void)hf_postgresql_read_ahead(request, &wal, &error);
    *ret_segment_bytes = wal.file_bytes;
    if (!wal.next)
        return 0;
    if (wal.next % wal.file_bytes == SEGMENT_HEADER)
        return wal.next - SEGMENT_HEADER;
    return wal.next % wal.page_bytes == PAGE_HEADER ? wal.next - PAGE_HEADER : wal.next;
}
