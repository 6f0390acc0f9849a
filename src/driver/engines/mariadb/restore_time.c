/* restore_time.c - finds the binary log position of a point in time in the archive. */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/mariadb/binlog.h"
#include "driver/engines/mariadb/shipper.h"

#define FIRST_EVENT HF_BINLOG_FIRST_EVENT

enum { COMMIT_TIME_AT = 61, COMMIT_TIME_BYTES = 7, REPLICATED_BIT = 55 };

struct __attribute__((packed)) query {
    uint32_t thread, took_s;
};

void hf_mariadb_extend(struct hf_ship *ship, const json_t *names, json_t *point)
{
    (void)ship;
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        if (strtoull(name, NULL, 10) == hf_json_uint(point, "line") &&
            hf_mariadb_file_number(name) > hf_mariadb_file_number(hf_json_text(point, "file")))
            hf_ship_set_text(point, "file", name);
    }
}

/* MySQL's commit time. That of a replicated transaction is followed by the original one. */
static uint32_t commit_time(int fd, off_t offset)
{
    uint64_t commit_us = 0;
    if (pread(fd, &commit_us, COMMIT_TIME_BYTES, offset) != COMMIT_TIME_BYTES ||
        (commit_us >> REPLICATED_BIT &&
         pread(fd, &commit_us, COMMIT_TIME_BYTES, offset + COMMIT_TIME_BYTES) != COMMIT_TIME_BYTES))
        return 0;
    return (uint32_t)(commit_us / 1000000);
}

/* The latest time that an event proves for its transaction, or 0. Only a query event has a
 * duration: DDL, and the COMMIT that follows changes to a non-transactional table. A server's own
 * transaction commits after the file was begun. */
static uint32_t time_of(int fd, off_t offset, const struct hf_binlog_event *event,
                        const struct hf_binlog_event *first)
{
    struct query query;
    if (event->type == HF_BINLOG_MYSQL_GTID)
        return commit_time(fd, offset + COMMIT_TIME_AT);
    if (event->type == HF_BINLOG_QUERY &&
        pread(fd, &query, sizeof(query), offset + (off_t)sizeof(*event)) == (ssize_t)sizeof(query))
        return event->time_s + query.took_s;
    if (!hf_binlog_begins(event))
        return 0;
    return event->server == first->server && first->time_s > event->time_s ? first->time_s
                                                                           : event->time_s;
}

struct transaction {
    off_t start;
    uint64_t ended_s;
    uint64_t running_s; /* its start, if it ran for long and its end is unknown */
};

static void include(const struct transaction *transaction, json_t *point)
{
    if (!transaction->ended_s)
        return;
    hf_ship_set_number(point, "commit_ms", transaction->ended_s * 1000);
    hf_ship_set_number(point, "running_ms", transaction->running_s * 1000);
}

/* The log has whole seconds, so all transactions in the target's second are left out. */
static bool scan_file(int fd, uint64_t time_ms, off_t *offset, json_t *point)
{
    struct hf_binlog_event first = {0};
    struct hf_binlog_event event;
    off_t size = lseek(fd, 0, SEEK_END);
    struct transaction current = {.start = *offset};
    uint32_t last_s = 0;
    (void)hf_binlog_read(fd, FIRST_EVENT, size, &first);
    for (; hf_binlog_read(fd, *offset, size, &event); *offset += event.length) {
        if (hf_binlog_begins(&event)) {
            include(&current, point);
            bool ran = event.type == HF_BINLOG_GTID && event.server == first.server &&
                       event.time_s + 1 < first.time_s;
            current = (struct transaction){*offset, 0, ran ? event.time_s : 0};
        }
        uint32_t time_s = time_of(fd, *offset, &event, &first);
        if (event.type == HF_BINLOG_QUERY && time_s >= first.time_s)
            current.running_s = 0;
        current.ended_s = time_s > current.ended_s ? time_s : current.ended_s;
        last_s = event.time_s;
        if (current.ended_s >= time_ms / 1000) {
            *offset = current.start;
            return true;
        }
    }
    include(&current, point);
    if (last_s < time_ms / 1000) /* the file was closed before the target */
        (void)json_object_del(point, "running_ms");
    return false;
}

off_t hf_mariadb_find_after(int fd, off_t offset, const char *gtids)
{
    struct __attribute__((packed)) {
        struct hf_binlog_event event;
        uint64_t sequence;
        uint32_t domain;
    } head;
    for (; pread(fd, &head, sizeof(head), offset) == (ssize_t)sizeof(head) &&
           head.event.length >= sizeof(head.event);
         offset += head.event.length) {
        uint64_t last = 0;
        for (const char *at = gtids; at && head.event.type == HF_BINLOG_GTID;
             at = strchr(at, ',')) {
            at += *at == ',';
            const char *server = strchr(at, '-');
            const char *sequence = server ? strchr(server + 1, '-') : NULL;
            if (sequence && strtoul(at, NULL, 10) == head.domain)
                last = strtoull(sequence + 1, NULL, 10);
        }
        if (hf_binlog_begins(&head.event) &&
            (head.event.type != HF_BINLOG_GTID || head.sequence > last))
            return offset;
    }
    return -1;
}

static struct hf_archive_summary summarize(struct hf_ship *ship, const char *path)
{
    int fd = hf_theirs_open(ship->user, path, O_RDONLY, 0);
    bool commits = fd < 0 || hf_mariadb_find_after(fd, FIRST_EVENT, "") >= 0;
    hf_ship_close(&fd);
    if (hf_mariadb_log_is_corrupt(ship, path))
        return (struct hf_archive_summary){HF_NOTE_CORRUPT, 0};
    return commits ? (struct hf_archive_summary){HF_NOTE_COMMITS, 0}
                   : (struct hf_archive_summary){HF_NOTE_ORDINARY, 0};
}

int hf_mariadb_archive(struct hf_ship *ship, const char *path, const char *name)
{
    json_auto_t *files = json_pack("[[s, s]]", path, name);
    return hf_archive_put(ship, HF_ARCHIVE_LOG, files, summarize);
}

int hf_mariadb_locate(struct hf_ship *ship, uint64_t time_ms, json_t *point)
{
    uint64_t start = hf_json_uint(point, "position");
    unsigned first = (unsigned)(start >> HF_MARIADB_OFFSET_BITS);
    unsigned last = hf_mariadb_file_number(hf_json_text(point, "file"));
    off_t offset = (off_t)(start & ((UINT64_C(1) << HF_MARIADB_OFFSET_BITS) - 1));
    json_auto_t *names = json_array();
    hf_mariadb_needs(point, hf_ship_path(".%u", first).text, names);
    size_t skipped = hf_archive_skip(ship, names, 0, time_ms / 1000 * 1000);
    offset = skipped ? FIRST_EVENT : offset;
    bool found = false;
    for (unsigned n = first + (unsigned)skipped; !found && n <= last; n++) {
        struct hf_ship_path name =
            hf_ship_path(HF_MARIADB_SHIPPED, (unsigned)hf_json_int(point, "line"), n);
        int fd = hf_archive_open(ship, HF_ARCHIVE_LOG, name.text);
        if (fd < 0)
            return fd;
        found = scan_file(fd, time_ms, &offset, point);
        (void)close(fd);
        hf_ship_set_text(point, "file", name.text);
        hf_ship_set_text(point, "at", hf_ship_path("%s:%lld", name.text, (long long)offset).text);
        hf_ship_set_number(point, "position",
                           (uint64_t)n << HF_MARIADB_OFFSET_BITS | (uint64_t)offset);
        offset = FIRST_EVENT;
    }
    hf_ship_set_number(point, "resume", hf_json_uint(point, "position"));
    return found;
}
