/* restore_time.c - finds the binary log position of a point in time in the archive. */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/mariadb/shipper.h"

#define FIRST_EVENT 4
#define QUERY_EVENT 2
#define GTID_EVENT 162 /* begins a transaction, and has the start time of its last statement */

enum {
    MYSQL_GTID_EVENT = 33,
    MYSQL_TAGGED_GTID_EVENT = 42,
    COMMIT_TIME_AT = 61,
    COMMIT_TIME_BYTES = 7
};

struct __attribute__((packed)) event {
    uint32_t time_s;
    uint8_t type;
    uint32_t server, length, next;
    uint16_t flags;
};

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

static bool begins(const struct event *event)
{
    return event->type == GTID_EVENT || event->type == MYSQL_GTID_EVENT ||
           event->type == MYSQL_TAGGED_GTID_EVENT;
}

/* The latest time that an event proves for its transaction, or 0. Only a query event has a
 * duration: DDL, and the COMMIT that follows changes to a non-transactional table. */
static uint32_t time_of(int fd, off_t offset, const struct event *event)
{
    struct query query;
    uint64_t commit_us = 0; /* the highest bit is a flag */
    if (event->type == MYSQL_GTID_EVENT &&
        pread(fd, &commit_us, COMMIT_TIME_BYTES, offset + COMMIT_TIME_AT) == COMMIT_TIME_BYTES)
        return (uint32_t)((commit_us & (UINT64_MAX >> 9)) / 1000000);
    if (event->type == QUERY_EVENT &&
        pread(fd, &query, sizeof(query), offset + (off_t)sizeof(*event)) == (ssize_t)sizeof(query))
        return event->time_s + query.took_s;
    return begins(event) ? event->time_s : 0;
}

/* The log has whole seconds, so all transactions in the target's second are left out. */
static bool scan_file(int fd, uint64_t time_ms, off_t *offset, json_t *point)
{
    struct event event;
    off_t size = lseek(fd, 0, SEEK_END);
    off_t start = *offset; /* of the current transaction */
    uint64_t ended_s = 0;
    bool found = false;
    while (!found && pread(fd, &event, sizeof(event), *offset) == (ssize_t)sizeof(event) &&
           event.length >= sizeof(event) && *offset + event.length <= size) {
        if (begins(&event) && ended_s)
            hf_ship_set_number(point, "commit_ms", ended_s * 1000);
        if (begins(&event)) {
            start = *offset;
            ended_s = 0;
        }
        uint32_t time_s = time_of(fd, *offset, &event);
        ended_s = time_s > ended_s ? time_s : ended_s;
        found = ended_s >= time_ms / 1000;
        *offset = found ? start : *offset + event.length;
    }
    if (!found && ended_s)
        hf_ship_set_number(point, "commit_ms", ended_s * 1000);
    return found;
}

off_t hf_mariadb_find_after(int fd, off_t offset, const char *gtids)
{
    struct __attribute__((packed)) {
        struct event event;
        uint64_t sequence;
        uint32_t domain;
    } head;
    for (; pread(fd, &head, sizeof(head), offset) == (ssize_t)sizeof(head) &&
           head.event.length >= sizeof(head.event);
         offset += head.event.length) {
        uint64_t last = 0;
        for (const char *at = gtids; at && head.event.type == GTID_EVENT; at = strchr(at, ',')) {
            at += *at == ',';
            const char *server = strchr(at, '-');
            const char *sequence = server ? strchr(server + 1, '-') : NULL;
            if (sequence && strtoul(at, NULL, 10) == head.domain)
                last = strtoull(sequence + 1, NULL, 10);
        }
        if (begins(&head.event) && (head.event.type != GTID_EVENT || head.sequence > last))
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
