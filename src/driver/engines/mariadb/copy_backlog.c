/*
 * copy_backlog.c - estimates how long a replica needs for the DDL in its relay log.
 *
 * An ALTER TABLE is one short event that the replica starts only after the primary has finished.
 * The event records how long the statement took there. Only the start of a long backlog is read.
 */
#include <endian.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/shipper.h"

#define ASK_MS 500U
#define EVENTS_MAX 2000U
#define PLAUSIBLE_S 172800U /* SET timestamp distorts the recorded duration */
#define GTID_IS_DDL 32U

enum { QUERY_EVENT = 2, MYSQL_GTID_EVENT = 33, GTID_EVENT = 162, COMPRESSED_QUERY_EVENT = 165 };
enum {
    FIRST_EVENT_AT = 4,
    TYPE_AT = 4,
    LENGTH_AT = 9,
    HEADER = 19,
    DURATION_AT = 23,
    FLAGS_AT = 31
};

struct backlog {
    unsigned file, events;
    off_t offset;
    bool in_ddl;
    uint64_t ddl_ms, bytes;
};

static void take_position(void *user, const char *column, const char *value)
{
    struct backlog *backlog = user;
    if (strcmp(column, "Relay_Log_File") == 0)
        backlog->file = hf_mariadb_file_number(value);
    else if (strcmp(column, "Relay_Log_Pos") == 0)
        backlog->offset = strtoll(value, NULL, 10);
}

static uint32_t number_at(const uint8_t *bytes)
{
    uint32_t number = 0;
    memcpy(&number, bytes, sizeof(number));
    return le32toh(number);
}

static void read_events(int fd, struct backlog *backlog)
{
    uint8_t event[FLAGS_AT + 1];
    off_t size = lseek(fd, 0, SEEK_END);
    backlog->bytes += size > backlog->offset ? (uint64_t)(size - backlog->offset) : 0;
    while (backlog->events++ < EVENTS_MAX &&
           pread(fd, event, sizeof(event), backlog->offset) == (ssize_t)sizeof(event) &&
           number_at(event + LENGTH_AT) >= HEADER) {
        backlog->offset += number_at(event + LENGTH_AT);
        if (event[TYPE_AT] == GTID_EVENT || event[TYPE_AT] == MYSQL_GTID_EVENT) {
            backlog->in_ddl = event[TYPE_AT] == MYSQL_GTID_EVENT || event[FLAGS_AT] & GTID_IS_DDL;
        } else if (backlog->in_ddl &&
                   (event[TYPE_AT] == QUERY_EVENT || event[TYPE_AT] == COMPRESSED_QUERY_EVENT)) {
            uint64_t seconds = number_at(event + DURATION_AT);
            backlog->ddl_ms += seconds < PLAUSIBLE_S ? seconds * 1000 : 0;
        }
    }
}

void hf_mariadb_measure_backlog(struct hf_mariadb *own, const struct hf_driver_request *request,
                                struct hf_advance *replay, struct hf_driver_copies *copies)
{
    struct backlog backlog = {0};
    copies->unapplied = 0;
    copies->backlog_ms = hf_apply_backlog_ms(replay, copies->apply_lag_ms, copies->received,
                                             copies->applied, hf_monotonic_ms());
    if (copies->readers_block && request->copy.switchover) /* they are being ended */
        copies->backlog_ms = 0;
    if (!copies->apply_lag_ms || request->copy.switchover || request->copy.detach)
        return;
    own->each = take_position;
    own->user = &backlog;
    (void)hf_mariadb_do(own, request, "SHOW" HF_SQL_REPLICA "STATUS", hf_monotonic_ms() + ASK_MS);
    own->each = NULL;
    own->user = NULL;
    for (; backlog.file; backlog.file++, backlog.offset = FIRST_EVENT_AT) {
        struct hf_ship_path path =
            hf_ship_path("%s/" HF_MARIADB_RELAY ".%06u", request->engine.data, backlog.file);
        int fd = hf_theirs_open(request->engine.user, path.text, O_RDONLY, 0);
        if (fd < 0)
            break;
        read_events(fd, &backlog);
        (void)close(fd);
    }
    copies->unapplied = backlog.bytes;
    if (copies->readers_block && backlog.bytes <= HF_COPY_BLOCKED_BYTES) {
        copies->backlog_ms = 0;
        *replay = (struct hf_advance){0};
    }
    if (backlog.ddl_ms > copies->backlog_ms)
        copies->backlog_ms = backlog.ddl_ms < UINT32_MAX ? (uint32_t)backlog.ddl_ms : UINT32_MAX;
    if (backlog.ddl_ms > copies->apply_lag_ms)
        copies->apply_lag_ms = backlog.ddl_ms;
}
