/*
 * copy_timeline.c - compares the local WAL history with that of another server.
 *
 * If a new primary fails before a replica has fetched its history file, that replica takes the same
 * timeline number at its own promotion, possibly at the same position. Neither streaming nor
 * pg_rewind can tell such timelines apart. PostgreSQL copies the parent's history file into the new
 * one, so a comment that is appended to the parent before a promotion identifies the new timeline.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/wal.h"

#define ASK_SITE_MS 1000U
#define PAGE_ADDRESS 8U    /* offset in the page header */
#define PROVED " proved"   /* ends the comment of a promotion that kept every acknowledged commit */
#define DAMAGED " damaged" /* ends that of a promotion that gave up unreadable WAL */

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
    if (strcmp(strchrnul(name, '.'), ".history") == 0 && timeline > found->history)
        found->history = timeline;
    found->known = found->written > found->history ? found->written : found->history;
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

uint64_t hf_postgresql_timeline_end(const char *history, uint32_t timeline)
{
    uint64_t end = 0;
    (void)find_entry(history, timeline, &end);
    return end;
}

void hf_postgresql_forget_branches(const struct hf_driver_request *request)
{
    struct hf_timelines own = hf_postgresql_timelines(&request->engine);
    struct hf_strbuf HF_STRBUF_CLEANUP history;
    uint64_t segment_bytes = 0;
    hf_strbuf_init(&history);
    if (own.known > own.written &&
        hf_copy_data_read(request, history_name(own.known).text, &history) >= 0 &&
        hf_postgresql_timeline_end(history.data, own.written) <
            hf_postgresql_wal_end(request, &segment_bytes))
        hf_postgresql_forget_timelines(&request->engine);
}

uint32_t hf_postgresql_next_timeline(struct hf_source *source, uint32_t timeline, uint64_t position)
{
    struct hf_strbuf HF_STRBUF_CLEANUP history;
    hf_strbuf_init(&history);
    if (timeline >= source->timeline || !hf_source_history(source, source->timeline, &history) ||
        hf_postgresql_timeline_end(history.data, timeline) != position)
        return timeline;
    while (timeline < source->timeline &&
           hf_postgresql_timeline_end(history.data, timeline) <= position)
        timeline++;
    return timeline;
}

/* Where two histories that use the same timeline number first differ, but at most `latest`. */
static uint64_t first_difference(const char *first, const char *second, uint32_t timelines,
                                 uint64_t latest)
{
    for (uint32_t timeline = 1; timeline < timelines; timeline++) {
        uint64_t a = hf_postgresql_timeline_end(first, timeline);
        uint64_t b = hf_postgresql_timeline_end(second, timeline);
        if (a != b) {
            uint64_t earlier = a && (!b || a < b) ? a : b;
            return earlier < latest ? earlier : latest;
        }
    }
    return latest;
}

/* Comments after the last entry belong to a later promotion. */
bool hf_postgresql_histories_conflict(const char *first, const char *second)
{
    uint64_t unused = 0;
    size_t a = find_entry(first, 0, &unused), b = find_entry(second, 0, &unused);
    return a && b && (a != b || memcmp(first, second, a) != 0);
}

/* A standby that is promoted before it reaches its target timeline records that timeline as ending
 * before it began. The switch points up to there overstate what the server has. */
static bool runs_backwards(const char *history, uint32_t since, uint32_t last)
{
    uint64_t before = 0, position = 0;
    for (uint32_t parent = since; --parent > 0 && !find_entry(history, parent, &before);)
        continue;
    for (uint32_t parent = since; parent < last; parent++) {
        if (!find_entry(history, parent, &position))
            continue;
        if (position < before)
            return true;
        before = position;
    }
    return false;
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
    if (hf_postgresql_histories_conflict(local.data, remote.data)) {
        *ret_fork = first_difference(local.data, remote.data, shared, *ret_fork);
        return HF_LINEAGE_AMBIGUOUS;
    }
    if (!own.written || own.known > source->timeline)
        return HF_LINEAGE_BRANCH;
    if (own.written == source->timeline) {
        *ret_fork = source->position;
        return HF_LINEAGE_ANCESTOR;
    }
    if (!hf_source_history(source, source->timeline, &remote))
        return HF_LINEAGE_UNKNOWN;
    if (runs_backwards(remote.data, own.written, source->timeline))
        return HF_LINEAGE_AMBIGUOUS;
    return find_entry(remote.data, own.written, ret_fork) ? HF_LINEAGE_ANCESTOR : HF_LINEAGE_BRANCH;
}

bool hf_postgresql_common_end(struct hf_source *source, uint64_t *ret)
{
    uint32_t own = hf_postgresql_timelines(&source->request->engine).written;
    struct hf_strbuf HF_STRBUF_CLEANUP local, HF_STRBUF_CLEANUP remote;
    hf_strbuf_init(&local);
    hf_strbuf_init(&remote);
    (void)hf_copy_data_read(source->request, history_name(own).text, &local);
    if (!hf_source_history(source, source->timeline, &remote))
        return false;
    *ret = 0;
    for (uint32_t t = 1; t <= own; t++) {
        uint64_t a = t == own ? INT64_MAX : hf_postgresql_timeline_end(local.data, t);
        uint64_t b = t == source->timeline ? INT64_MAX : hf_postgresql_timeline_end(remote.data, t);
        if (a && b)
            *ret = a < b ? a : b;
        if (a != b)
            break;
    }
    return true;
}

/* Whether every promotion since the end of that timeline has the comment. */
static bool all_proved(char *history, uint32_t since)
{
    bool tagged = false, found = false;
    for (char *rest = history; rest;) {
        const char *line = strsep(&rest, "\n");
        found |= strtoul(line, NULL, 10) == since;
        if (found && line[0] && line[0] != '#' && !tagged)
            return false;
        if (line[0])
            tagged = line[0] == '#' && strstr(line, PROVED);
    }
    return found;
}

bool hf_postgresql_promotions_proved(struct hf_source *source)
{
    struct hf_strbuf HF_STRBUF_CLEANUP history;
    hf_strbuf_init(&history);
    return hf_source_history(source, source->timeline, &history) && history.length &&
           all_proved(history.data, hf_postgresql_timelines(&source->request->engine).written);
}

bool hf_postgresql_promotion_lost_wal(struct hf_source *source)
{
    uint32_t own = hf_postgresql_timelines(&source->request->engine).written;
    struct hf_strbuf HF_STRBUF_CLEANUP history;
    uint64_t unused = 0;
    size_t shared = 0;
    hf_strbuf_init(&history);
    if (!hf_source_history(source, source->timeline, &history))
        return true;
    for (uint32_t parent = own; history.length && parent > 1 && !shared;)
        shared = find_entry(history.data, --parent, &unused);
    return history.length && strstr(history.data + shared, DAMAGED "\n");
}

/* Whether the other site's primary lacks the local timeline. Callers poll, so the answer is kept.
 */
static bool is_abandoned(const struct hf_driver_request *request)
{
    static struct hf_source site;
    static uint64_t next_ms;
    static bool abandoned;
    uint64_t fork = 0;
    if (hf_monotonic_ms() < next_ms)
        return abandoned;
    hf_source_init(&site, request, request->copy.site);
    bool serves = hf_source_look(&site, UINT64_MAX) == HF_ANSWER_YES && site.serves;
    enum hf_lineage lineage = serves ? hf_postgresql_lineage(&site, &fork) : HF_LINEAGE_UNKNOWN;
    hf_source_close(&site);
    abandoned = lineage == HF_LINEAGE_BRANCH || lineage == HF_LINEAGE_AMBIGUOUS;
    next_ms = hf_monotonic_ms() + ASK_SITE_MS;
    return abandoned;
}

/* A standby's leader never reaches a timeline that this site created while it was promoted. */
bool hf_source_can_reject(const struct hf_source *source)
{
    const struct hf_driver_request *request = source->request;
    if (source->serves || !hf_source_is_upstream(source))
        return source->serves;
    uint32_t own = hf_postgresql_timelines(&request->engine).written;
    return source->timeline > own || (own > 1 && is_abandoned(request));
}

struct timeline_switch {
    const struct hf_driver_engine *engine;
    uint32_t parent, child;
    uint64_t position;
};

/* Returns 1 if the segment has the page at that address, 0 if not, and -1 if it cannot be read. */
static int has_page(const char *user, const char *path, uint64_t page, uint64_t segment_bytes)
{
    uint64_t address = 0;
    int fd = hf_theirs_open(user, path, O_RDONLY, 0);
    if (fd < 0)
        return -1;
    ssize_t n = pread(fd, &address, sizeof(address), (off_t)(page % segment_bytes + PAGE_ADDRESS));
    (void)close(fd);
    return n < 0 ? -1 : address == page;
}

/* Any segment gives the sizes, which determine the names of the two files. */
static bool check_switch(void *argument, const char *any)
{
    const struct timeline_switch *at = argument;
    const char *user = at->engine->user, *data = at->engine->data;
    struct hf_segment_header header;
    char name[HF_WAL_NAME_MAX];
    if (!hf_postgresql_is_segment(any) ||
        !hf_postgresql_read_segment(user, hf_ship_path("%s/pg_wal/%s", data, any).text, &header) ||
        !header.page_bytes)
        return true;
    uint64_t page = (at->position - 1) / header.page_bytes * header.page_bytes;
    hf_wal_name(at->parent, page, header.segment_bytes, name);
    struct hf_ship_path parent = hf_ship_path("%s/pg_wal/%s", data, name);
    struct hf_ship_path child = hf_ship_path("%s/pg_wal/%08X%s", data, at->child, name + 8);
    if (has_page(user, child.text, page, header.segment_bytes) == 0 &&
        has_page(user, parent.text, page, header.segment_bytes) == 1)
        (void)hf_theirs_unlink(user, child.text);
    return false;
}

/* A standby receives the first segment of a new timeline from its beginning. If that stops before
 * the switch point, recovery prefers the new file and misses acknowledged commits in the old one.
 */
void hf_postgresql_drop_partial_switch(const struct hf_driver_request *request)
{
    const struct hf_driver_engine *engine = &request->engine;
    struct timeline_switch at = {.engine = engine,
                                 .child = hf_postgresql_timelines(engine).written};
    struct hf_strbuf HF_STRBUF_CLEANUP history;
    hf_strbuf_init(&history);
    if (at.child < 2 || !hf_postgresql_has_file(engine, HF_STANDBY_SIGNAL) ||
        hf_copy_data_read(request, history_name(at.child).text, &history) < 0)
        return;
    at.parent = at.child - 1;
    while (at.parent && !find_entry(history.data, at.parent, &at.position))
        at.parent--;
    if (at.position)
        (void)hf_postgresql_each_entry(engine->user, hf_ship_path("%s/pg_wal", engine->data).text,
                                       check_switch, &at);
}

/* The comment needs no sync: the server syncs the copy that it makes. */
void hf_postgresql_tag_timeline(const struct hf_driver_request *request)
{
    bool damaged = hf_postgresql_lost_received(request);
    const char *outcome = request->copy.proved ? PROVED : "";
    struct hf_ship_path tag = hf_ship_path("# %u.%" PRIx64 "%s\n", request->node, hf_wall_ms(),
                                           damaged ? DAMAGED : outcome);
    uint32_t parent = hf_postgresql_timelines(&request->engine).known;
    if (request->copy.replicated || damaged)
        (void)hf_copy_data_append(request, history_name(parent).text, tag.text);
}

bool hf_postgresql_lacks_own_tag(const struct hf_driver_request *request)
{
    struct hf_ship_path tag = hf_ship_path("# %u.", request->node);
    struct hf_strbuf HF_STRBUF_CLEANUP history;
    bool tagged = false, lacks = false;
    hf_strbuf_init(&history);
    (void)hf_copy_data_read(
        request, history_name(hf_postgresql_timelines(&request->engine).written).text, &history);
    for (char *rest = history.length ? history.data : NULL; rest;) {
        const char *line = strsep(&rest, "\n");
        if (line[0] && line[0] != '#')
            lacks = !tagged;
        if (line[0])
            tagged = strncmp(line, tag.text, strlen(tag.text)) == 0;
    }
    return lacks;
}

/* Timeline 1 normally has no history file. */
void hf_postgresql_untag_timeline(const struct hf_driver_request *request)
{
    (void)hf_postgresql_remove_file(&request->engine, history_name(1).text);
}

int hf_postgresql_untag_history(const char *user, const char *path)
{
    static char history[1U << 18];
    uint64_t unused = 0;
    if (hf_theirs_text(user, path, history, sizeof(history)) < 0)
        return -errno;
    size_t length = find_entry(history, 0, &unused);
    const char *tag = length ? strstr(history + length, "\n#") : NULL;
    if (!tag)
        return 0;
    int fd = hf_theirs_open(user, path, O_WRONLY, 0);
    int r = fd < 0 || ftruncate(fd, tag + 1 - history) < 0 ? -errno : 0;
    hf_ship_close(&fd);
    return r;
}

uint64_t hf_postgresql_wal_end(const struct hf_driver_request *request, uint64_t *ret_segment_bytes)
{
    struct hf_wal wal;
    struct hf_error error;
    (void)hf_postgresql_read_ahead(request, &wal, &error);
    *ret_segment_bytes = wal.file_bytes;
    return hf_wal_end(&wal);
}
