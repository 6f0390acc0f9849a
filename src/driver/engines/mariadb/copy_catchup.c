/*
 * copy_catchup.c - the mode in which a replica fetches a backlog.
 *
 * A semi-synchronous replica syncs its relay log after every event. It can need minutes for what
 * the primary has already handed to the network, and under load it may never catch up. A replica
 * with a backlog therefore connects asynchronously and does not sync. It acknowledges nothing in
 * that mode, and the primary's stream does not report it as HF_SAID_NEAR.
 *
 * Normal sequence: stop the I/O thread, change the mode, start the thread. The relay log is synced
 * before the mode ends, because an acknowledgement also covers all earlier transactions.
 * Failure mode: a step fails -> the thread stays stopped, and copy_follow.c restarts replication.
 */
#include "driver/engines/mariadb/copy_catchup.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/json.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy_gate.h"
#include "driver/ship/ship.h"

#define ASK_MS 30000U

/* A synchronized replica lacks at most one transaction for each running session. */
enum hf_backlog hf_mariadb_find_backlog(MYSQL *source, const struct hf_gtids *received,
                                        const struct hf_gtids *target)
{
    struct hf_gtids current = {0};
    json_auto_t *answer = hf_mariadb_source_pairs(
        source,
        "SELECT 'at'," HF_SQL_POSITION "UNION ALL SELECT 'waiting', VARIABLE_VALUE *" HF_SQL_WAITS
        "FROM" HF_SQL_STATUS "WHERE VARIABLE_NAME = 'THREADS_RUNNING'");
    uint64_t waiting = strtoull(hf_json_text(answer, "waiting"), NULL, 10);
    if (!answer || !hf_gtids_add(&current, hf_json_text(answer, "at")) ||
        hf_gtids_sum(target ? target : &current) <= hf_gtids_sum(received) + waiting)
        return HF_BACKLOG_NONE;
    return waiting ? HF_BACKLOG_BLOCKING : HF_BACKLOG_FOUND;
}

/* The server deletes a file once it is applied. */
static int sync_file(const struct hf_driver_engine *engine, const char *name)
{
    int fd =
        hf_theirs_open(engine->user, hf_ship_path("%s/%s", engine->data, name).text, O_RDONLY, 0);
    if (fd < 0)
        return errno == ENOENT ? 0 : -errno;
    int r = fsync(fd) < 0 ? -errno : 0;
    (void)close(fd);
    return r;
}

static bool sync_relay_log(struct hf_mariadb *own, const struct hf_driver_engine *engine)
{
    DIR *files = hf_theirs_opendir(engine->user, engine->data);
    int r = files ? 0 : -errno;
    for (const struct dirent *one = NULL; files && r == 0 && (one = readdir(files)) != NULL;) {
        if (strncmp(one->d_name, HF_MARIADB_RELAY ".", strlen(HF_MARIADB_RELAY ".")) == 0)
            r = sync_file(engine, one->d_name);
    }
    if (files)
        (void)closedir(files);
    if (r < 0)
        hf_cut(own->text, sizeof(own->text), "cannot sync the relay log: %s", strerror(-r));
    return r == 0;
}

bool hf_mariadb_choose_mode(struct hf_mariadb *own, const struct hf_driver_request *request,
                            bool catches_up)
{
    static const char acknowledge[] =
        "SET GLOBAL sync_relay_log = 1, GLOBAL" HF_SQL_ACKNOWLEDGES("") "= 1";
    return (catches_up || sync_relay_log(own, &request->engine)) &&
           hf_mariadb_do(own, request, catches_up ? HF_MARIADB_CATCH_UP : acknowledge,
                         hf_monotonic_ms() + ASK_MS);
}

bool hf_mariadb_set_catch_up(struct hf_mariadb *own, const struct hf_driver_request *request,
                             MYSQL *source, bool on)
{
    struct hf_replica now;
    if (!hf_mariadb_do(own, request, "STOP" HF_SQL_REPLICA "IO_THREAD", hf_monotonic_ms() + ASK_MS))
        return false;
    (void)hf_gate_enter(request, source);
    if (!hf_mariadb_replica_status(own, request, &now) ||
        !hf_mariadb_choose_mode(own, request, on || hf_gate_bars(request, &now)))
        return false;
    /* With both threads stopped, the start would discard the relay log. */
    if (!hf_mariadb_replica_status(own, request, &now))
        return false;
    if (!now.applies)
        hf_cut(own->text, sizeof(own->text), "%s", now.apply_text);
    return now.applies && hf_mariadb_do(own, request, "START" HF_SQL_REPLICA "IO_THREAD",
                                        hf_monotonic_ms() + ASK_MS);
}
