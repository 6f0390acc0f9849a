/*
 * stop.c - the rungs of the stopping ladder (engines/server/stop.h) of a MariaDB server.
 *
 * Large transactions are rolled back and dirty pages are written while clients are still served, so
 * that little is left for the stop itself; SIGTERM ends the sessions and shuts down. Too much is
 * still unwritten when its time is over -> a quick stop, which leaves that to the recovery of the
 * next start (innodb_fast_shutdown=2). One that has never served hears no SIGTERM until its
 * recovery is done: it is killed soon, and the next start recovers as this one would have.
 *
 * A switchover continues as soon as the final position is certain, while the server shuts down.
 */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "driver/engines/mariadb/copy_rewind.h"
#include "driver/engines/mariadb/copy_senders.h"
#include "driver/engines/mariadb/settle.h"
#include "driver/engines/server/copy.h"
#include "driver/engines/server/stop.h"
#include "driver/engines/server/watch.h"
#include "driver/process/process.h"
#include "driver/ship/ship.h"

#define LOOK_MS 10U
#define LEAVE_MS 200U      /* for killed sessions to end */
#define RETURN_MS 1000U    /* for an awaited replica that is reconnecting */
#define SEND_MS 3000u      /* for the replicas to get the end of the log */
#define STARTING_MS 2000u  /* for the answer of a server that may be starting, and for its end */
#define REFRESH_MS 150U    /* innodb_trx does not change unless nobody has read it for 100 ms */
#define LARGE_ROWS "50000" /* fewer are rolled back within a second */

static const char quick[] = "SET GLOBAL innodb_fast_shutdown=2";

/* The position after the last commit. The rungs have no access to the reply. */
static uint64_t final_position;

/* Blocks commits, and stays open until the server has exited. */
static struct hf_mariadb blocker;

/* A shutdown waits for every rollback, and so does MySQL's block on commits. */
static void roll_back_large(struct hf_server_stop *stop, unsigned eighths)
{
    static const char large[] =
        "ID IN (SELECT trx_mysql_thread_id FROM information_schema.innodb_trx WHERE "
        "trx_rows_modified > " LARGE_ROWS ") AND IFNULL(STATE, '') NOT RLIKE "
        "'commit|binlog|semi-sync'";
    /* MySQL's process list omits a killed session. */
    static const char left[] =
        "SELECT SUM(trx_rows_modified) FROM information_schema.innodb_trx WHERE trx_rows_modified "
        "> 1000 AND trx_mysql_thread_id AND trx_mysql_thread_id NOT IN (SELECT ID FROM "
        "information_schema.PROCESSLIST WHERE COMMAND <> 'Killed')";
    const struct hf_driver_request *request = stop->request;
    struct hf_server_watch watch = {
        .request = request, .what = "rolling back large transactions", .counts = true};
    struct hf_mariadb own = {0};
    uint64_t most = 0;
    bool ended =
        hf_mariadb_end_clients(&own, request, large, hf_server_stop_eighths(stop, eighths));
    while (ended && hf_left_ms(hf_server_stop_eighths(stop, eighths)) &&
           hf_mariadb_do(&own, request, left, hf_server_stop_eighths(stop, eighths))) {
        uint64_t rows = strtoull(own.value, NULL, 10);
        if (!rows)
            break;
        most = rows > most ? rows : most;
        stop->began_ms += hf_server_watch(&watch, most - rows, most);
        hf_process_sleep(hf_monotonic_ms() + REFRESH_MS);
    }
    hf_mariadb_close(&own);
}

/* What to say of the stop that follows. Whatever fails here, the next rung does. */
static const char *prepare(struct hf_server_stop *stop)
{
    struct hf_mariadb connection;
    const char *how = "stopped without flushing dirty pages in advance";
    uint64_t until_ms = hf_server_stop_eighths(stop, 3);
    hf_mariadb_init(&connection);
    enum hf_answer answer = hf_mariadb_open(&connection, stop->request->instance, until_ms);
    if (answer == HF_ANSWER_YES)
        answer = hf_mariadb_flush(&connection, stop->request, &until_ms);
    stop->began_ms += until_ms - hf_server_stop_eighths(stop, 3);
    if (answer == HF_ANSWER_YES)
        how = "stopped after flushing dirty pages";
    else if (connection.state == HF_MARIADB_IDLE &&
             hf_mariadb_ask(&connection, quick, hf_server_stop_eighths(stop, 4)) == HF_ANSWER_YES)
        how = "stopped with innodb_fast_shutdown=2; the next start will run crash recovery";
    /* While anybody reads the binary log, MySQL's shutdown waits 8 s for its event scheduler. */
    if (connection.state == HF_MARIADB_IDLE && hf_dialect(stop->request) == &hf_mysql_dialect)
        (void)hf_mariadb_ask(&connection, "SET GLOBAL event_scheduler = OFF",
                             hf_server_stop_eighths(stop, 4));
    hf_mariadb_close(&connection);
    return how;
}

static bool is_starting(const struct hf_server_stop *stop)
{
    struct hf_mariadb connection;
    if (hf_mariadb_has_served(stop->request->instance))
        return false;
    hf_mariadb_init(&connection);
    enum hf_answer answer =
        hf_mariadb_open(&connection, stop->request->instance, hf_monotonic_ms() + STARTING_MS);
    bool starts = answer != HF_ANSWER_YES && !hf_mariadb_shows_life(&connection);
    hf_mariadb_close(&connection);
    return starts;
}

/* MySQL does not wait for its senders, and MariaDB would wait for a replica that has hung. */
static bool send_rest(struct hf_mariadb *own, const struct hf_driver_request *request,
                      uint64_t until_ms)
{
    if (hf_dialect(request)->kind == HF_ENGINE_MARIADB && !hf_gate_applies(&request->copy))
        return true;
    static const char level[] = "SELECT IF(SUM(" HF_MARIADB_BEHIND "), -1, COUNT(*)) FROM "
                                "information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'";
    uint64_t began_ms = hf_monotonic_ms();
    while (hf_mariadb_do(own, request, level, until_ms)) {
        int expected =
            hf_left_ms(began_ms + RETURN_MS) ? __builtin_popcount(request->copy.awaited) : 0;
        if (strtol(own->value, NULL, 10) >= expected)
            return true;
        if (!hf_left_ms(began_ms + SEND_MS))
            return hf_mariadb_end_sessions(own, request, HF_MARIADB_BEHIND, until_ms);
        hf_process_sleep(hf_monotonic_ms() + LOOK_MS);
    }
    return false;
}

/* If clients need this server again, an early report would get it killed. */
static bool gives_way_early(const struct hf_driver_request *request)
{
    return request->copy.gives_way && !request->copy.needed_back &&
           final_position != HF_POSITION_UNKNOWN;
}

/* Commits that waited for the block can reach the log during MariaDB's shutdown. The server saves
 * its GTID state before it closes that log, with the newest GTID of each domain last. */
static void add_late_commits(const struct hf_driver_request *request)
{
    struct hf_strbuf HF_STRBUF_CLEANUP state;
    struct hf_gtids closed = {0};
    json_auto_t *logs = hf_mariadb_list_logs(request);
    const char *log = json_string_value(json_array_get(logs, 0));
    const char *dot = log ? strrchr(log, '.') : NULL;
    hf_strbuf_init(&state);
    if (!dot || final_position == HF_POSITION_UNKNOWN ||
        hf_copy_data_read(request, hf_ship_path("%.*s.state", (int)(dot - log), log).text, &state) <
            0)
        return;
    for (char *rest = state.data; rest && rest[0];) {
        const char *gtid = strsep(&rest, "\n");
        for (unsigned k = 0; k < closed.count; k++) {
            if (closed.of[k].domain == strtoul(gtid, NULL, 10))
                closed.of[k].number = 0;
        }
        (void)hf_gtids_add(&closed, gtid);
    }
    if (hf_gtids_position(&closed) > final_position)
        final_position = hf_gtids_position(&closed);
}

/* MariaDB's block on commits ends during the shutdown, so only its closed log is final. */
static void await_closed_log(struct hf_server_stop *stop)
{
    const struct hf_driver_request *request = stop->request;
    json_auto_t *logs = hf_mariadb_list_logs(request);
    uint64_t until_ms = hf_server_stop_eighths(stop, 5);
    while (hf_mariadb_log_in_use(request->engine.user, logs) != 0) {
        if (!hf_left_ms(until_ms) || hf_process_wait(stop->pidfd, hf_monotonic_ms() + LOOK_MS) == 0)
            return;
    }
    json_auto_t *later = hf_mariadb_list_logs(request); /* a rotation closes a log too */
    add_late_commits(request);
    if (json_equal(logs, later) && hf_copy_data_touch(request, HF_MARIADB_STOPPED) == 0)
        (void)hf_driver_advanced("shutting down", final_position);
}

/* MariaDB closes the binary log before InnoDB has flushed the last commits. After a kill in
 * between, it would find them prepared, and refuse to start. */
static bool flush_commits(struct hf_mariadb *own, const struct hf_driver_request *request,
                          uint64_t until_ms)
{
    return hf_dialect(request) != &hf_mariadb_dialect ||
           hf_mariadb_do(own, request, "FLUSH LOCAL ENGINE LOGS", until_ms);
}

/* MySQL's shutdown sleeps for 2 s if it finds a session, and for another second if that sends log.
 * A replica that commits did not wait for may need that time. */
static void end_mysql_sessions(const struct hf_driver_request *request)
{
    const struct hf_driver_copy *copy = &request->copy;
    struct hf_mariadb own = {0};
    uint64_t until_ms = hf_monotonic_ms() + LEAVE_MS;
    bool all_have_log =
        copy->role == HF_COPY_PRIMARY && !copy->slack && copy->awaited == hf_senders_expected(copy);
    if ((copy->role != HF_COPY_NONE && !all_have_log) ||
        !hf_mariadb_do(&own, request, "SET GLOBAL offline_mode = 1", until_ms))
        return;
    while (hf_mariadb_end_sessions(&own, request, "USER <> 'system user'", until_ms) &&
           hf_mariadb_do(&own, request, "SELECT COUNT(*) > 1 FROM information_schema.PROCESSLIST",
                         until_ms) &&
           own.value[0] == '1' && hf_left_ms(until_ms))
        hf_process_sleep(hf_monotonic_ms() + LOOK_MS);
    hf_mariadb_close(&own);
    hf_process_sleep(hf_monotonic_ms() + LOOK_MS); /* for the end of that session */
}

/* Returns whether the server has exited. */
static bool shut_down(struct hf_server_stop *stop)
{
    const struct hf_driver_request *request = stop->request;
    bool is_mysql = hf_dialect(request) == &hf_mysql_dialect;
    if (is_mysql && !gives_way_early(request))
        end_mysql_sessions(request);
    if (hf_server_stop_signal(stop, SIGTERM, 0))
        return true;
    if (is_mysql && gives_way_early(request))
        (void)hf_driver_advanced("shutting down", final_position);
    return hf_server_stop_await(stop, hf_server_main_process(request->instance, 0), 7);
}

/* SIGTERM ends the wait of a commit, whose client may then be told that all is well. So no commit
 * is under way when it ends, and its copy gets the whole log. False: it must not end by itself. */
static bool hands_over(struct hf_server_stop *stop, struct hf_mariadb *own)
{
    const struct hf_driver_request *request = stop->request;
    uint64_t until_ms = hf_server_stop_eighths(stop, 5);
    bool may = hf_mariadb_do(own, request, "SELECT" HF_SQL_WAITS, until_ms);
    bool waits = may && own->value[0] == '1';
    if (may && !waits && hf_dialect(request) == &hf_mysql_dialect)
        (void)hf_mariadb_end_sessions(
            own, request, HF_MYSQL_APPLIER " AND STATE LIKE '%has read all relay log%'", until_ms);
    if (waits) {
        struct hf_gtids last = {0};
        /* A shutdown ends sessions one by one, and could end this one before an older client.
         * A failure closes the session, which unblocks commits. */
        may = hf_dialect(request)->block_commits(own, request, until_ms) &&
              hf_mariadb_end_sessions(own, request, HF_MARIADB_CLIENTS, until_ms);
        if (may && hf_mariadb_position(own, request, &last, until_ms))
            final_position = hf_gtids_position(&last);
        may = may && own->state == HF_MARIADB_IDLE && flush_commits(own, request, until_ms) &&
              send_rest(own, request, until_ms);
        /* MySQL gets SIGTERM next, while this session still blocks commits. */
        if (may && hf_dialect(request) == &hf_mariadb_dialect &&
            hf_mariadb_do(own, request, "SHUTDOWN WAIT FOR ALL SLAVES", until_ms)) {
            if (gives_way_early(request))
                await_closed_log(stop);
            (void)hf_server_stop_await(stop, hf_server_main_process(request->instance, 0), 7);
        }
    }
    if (!waits)
        hf_mariadb_close(own);
    return may;
}

static const char *rungs(struct hf_server_stop *stop)
{
    /* A shutdown would wait for the clone, whose donor may be lost. */
    if (hf_dialect(stop->request) == &hf_mysql_dialect &&
        stop->request->copy.role == HF_COPY_FOLLOWS &&
        hf_copy_data_look(stop->request) == HF_FOUND_HALF)
        return "stopped during its clone";
    if (is_starting(stop)) {
        bool ended = hf_process_signal(stop->pidfd, SIGTERM) == -ESRCH ||
                     hf_process_wait(stop->pidfd, hf_monotonic_ms() + STARTING_MS) == 0;
        return ended ? "stopped during startup"
                     : hf_server_stop_forced(stop, "killed during startup");
    }
    roll_back_large(stop, 1);
    const char *how = prepare(stop);
    roll_back_large(stop, 4); /* a batch job may have begun again during the flush */
    if (stop->request->engine.copied && !hands_over(stop, &blocker))
        return hf_server_stop_forced(
            stop,
            "killed: a normal shutdown could have acknowledged commits that the replica has not "
            "received");
    if (shut_down(stop)) {
        if (stop->request->copy.role == HF_COPY_PRIMARY &&
            hf_dialect(stop->request) == &hf_mariadb_dialect) {
            add_late_commits(stop->request);
            (void)hf_copy_data_touch(stop->request, HF_MARIADB_STOPPED);
        }
        return how;
    }
    final_position = HF_POSITION_UNKNOWN;
    return hf_server_stop_forced(stop, "killed: the shutdown timed out");
}

void hf_mariadb_stop(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    final_position = HF_POSITION_UNKNOWN;
    hf_server_stop(request, hf_server_main_process(request->instance, 0), rungs, reply);
    hf_mariadb_close(&blocker);
    if (request->copy.role == HF_COPY_PRIMARY)
        reply->copies.applied = final_position;
}
