/*
 * control.c - what pg_control says: whether the server was stopped cleanly, and where a
 * recovery would begin.
 *
 * Read from the bytes of global/pg_control rather than from pg_controldata, whose start and words
 * in the user's language would stand in the way of a takeover. Source: struct ControlFileData in
 * PostgreSQL's src/include/catalog/pg_control.h. Its head is the same in versions 11 to 18: system
 * identifier (8 bytes), version of the file (4), version of the catalogue (4), state (4, then 4 of
 * padding), time (8), newest checkpoint (8), that checkpoint's redo position (8) and timeline (4);
 * each in the machine's own order. pg_controldata reads other versions. The server writes the file
 * as one sector.
 */
#include "base/clock.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/postgresql.h"
#include "driver/engines/postgresql/wal.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define OLDEST_FORMAT 1100u
#define NEWEST_FORMAT 1899u
#define ASK_MS 10000u

struct head {
    uint64_t system;
    uint32_t format;
    uint32_t catalogue;
    uint32_t state;
    uint32_t padding;
    uint64_t time_s;
    uint64_t checkpoint;
    uint64_t redo;
    uint32_t timeline;
};
_Static_assert(offsetof(struct head, redo) == 40, "as PostgreSQL lays it out");

/* enum DBState, same file. */
enum { STOPPED = 1, STOPPING = 3, RECOVERING = 4, RUNNING = 6 };

int hf_postgresql_read_control(const struct hf_driver_engine *engine,
                               struct hf_postgresql_control *ret)
{
    char path[PATH_MAX];
    struct head head = {0};
    struct stat found;
    if (snprintf(path, sizeof(path), "%s/global/pg_control", engine->data) >= (int)sizeof(path))
        return -ENAMETOOLONG;
    int fd = hf_theirs_open(engine->user, path, O_RDONLY, 0);
    if (fd < 0)
        return -errno;
    bool is_file = fstat(fd, &found) == 0 && S_ISREG(found.st_mode);
    ssize_t n = is_file ? read(fd, &head, sizeof(head)) : -1;
    (void)close(fd);
    if (n < (ssize_t)offsetof(struct head, timeline))
        return -EIO;
    if (head.format < OLDEST_FORMAT || head.format > NEWEST_FORMAT)
        return -EPROTONOSUPPORT;
    ret->stopped = head.state == STOPPED;
    ret->crashed = head.state == STOPPING || head.state == RECOVERING || head.state == RUNNING;
    ret->running = head.state == RUNNING;
    ret->redo = head.redo;
    ret->timeline = head.timeline;
    ret->system = head.system;
    ret->catalogue = head.catalogue;
    return 0;
}

bool hf_postgresql_controldata(const struct hf_driver_engine *engine, char *ret, size_t size)
{
    struct hf_server_command command = {0};
    unsigned version;
    return hf_postgresql_read_version(engine, &version) == 0 &&
           hf_server_add(&command, "%s",
                         hf_postgresql_program(engine, version, "pg_controldata").path) &&
           hf_server_add(&command, "%s", engine->data) &&
           hf_server_ask_program(&command, engine->user, hf_monotonic_ms() + ASK_MS, ret, size) ==
               0;
}

static const char *value_of(const char *text, const char *label)
{
    const char *at = strstr(text, label);
    return at ? at + strlen(label) + strspn(at + strlen(label), " ") : "";
}

int hf_postgresql_ask_control(const struct hf_driver_engine *engine,
                              struct hf_postgresql_control *ret)
{
    char text[8192];
    unsigned high, low;
    int r = hf_postgresql_read_control(engine, ret);
    if (r != -EPROTONOSUPPORT || !hf_postgresql_controldata(engine, text, sizeof(text)) ||
        sscanf(value_of(text, "checkpoint's REDO location:"), "%X/%X", &high, &low) != 2)
        return r;
    const char *state = value_of(text, "Database cluster state:");
    *ret = (struct hf_postgresql_control){
        .stopped = strncmp(state, "shut down\n", 10) == 0,
        .running = strncmp(state, "in production\n", 14) == 0,
        .redo = (uint64_t)high << 32 | low,
        .timeline = (uint32_t)strtoul(value_of(text, "checkpoint's TimeLineID:"), NULL, 10),
        .system = strtoull(value_of(text, "Database system identifier:"), NULL, 10),
        .catalogue = (uint32_t)strtoul(value_of(text, "Catalog version number:"), NULL, 10),
    };
    ret->crashed = ret->running || strncmp(state, "shutting down\n", 14) == 0 ||
                   strncmp(state, "in crash recovery\n", 18) == 0;
    return ret->system && ret->timeline && ret->catalogue && state[0] ? 0 : r;
}

/* Restore points and the check for damaged WAL on a replica depend on wal.c. A backup may lack the
 * WAL of its checkpoint, so it cannot be tested until its recovery is complete. */
const char *hf_postgresql_unknown_format(const struct hf_driver_engine *engine)
{
    struct hf_postgresql_control control;
    char text[8192];
    if (hf_postgresql_ask_control(engine, &control) < 0 ||
        !hf_postgresql_controldata(engine, text, sizeof(text)))
        return "pg_controldata failed or its output was not understood";
    if ((!engine->copied && !engine->ship[0]) || hf_postgresql_has_file(engine, "backup_label"))
        return NULL;
    struct hf_wal wal = {
        .user = engine->user,
        .data = engine->data,
        .timeline = control.timeline,
        .next = control.redo,
        .file_bytes = (uint32_t)strtoul(value_of(text, "Bytes per WAL segment:"), NULL, 10),
        .page_bytes = (uint32_t)strtoul(value_of(text, "WAL block size:"), NULL, 10),
    };
    return hf_wal_advance(&wal) == 0 && wal.next > control.redo
               ? NULL
               : "its WAL cannot be decoded, which replicas and restore points require";
}
