/* A real primary and replica for one test program. */
#ifndef HF_TEST_DRIVER_POSTGRESQL_PAIR_H
#define HF_TEST_DRIVER_POSTGRESQL_PAIR_H

#include <fcntl.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/clock.h"
#include "driver/engines/postgresql/copy.h"
#include "driver/ship/ship.h"
#include "test_driver_postgresql_server.h"

#define WAIT_MS 60000u
#define UNTIL(condition)                                                                           \
    for (uint64_t until_ms = hf_monotonic_ms() + WAIT_MS; !(condition); (void)usleep(20000))       \
        if (hf_monotonic_ms() > until_ms)                                                          \
    fail_msg("timed out: %s", #condition)

static struct hf_driver_request primary, replica;
static struct server_probe stream;
static struct hf_driver_reply last;
static PGconn *client;

__attribute__((format(printf, 2, 3))) static const char *sql(const struct hf_driver_request *server,
                                                             const char *format, ...)
{
    static char value[256];
    char statement[512];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(statement, sizeof(statement), format, args);
    va_end(args);
    server_query(server, statement, value, sizeof(value));
    return value;
}

static uint64_t number(const struct hf_driver_request *server, const char *expression)
{
    return strtoull(sql(server, "SELECT %s", expression), NULL, 10);
}

static void start(const struct hf_driver_request *server)
{
    struct server_start started = server_start(server);
    if (started.last.status != HF_DRV_OK)
        fail_msg("start: %s", started.last.text);
}

static void connect_client(const struct hf_driver_request *server, const char *options,
                           const char *statement)
{
    char conninfo[192];
    (void)snprintf(conninfo, sizeof(conninfo), "host=%s user=postgres %s", server->address,
                   options);
    client = PQconnectdb(conninfo);
    PGresult *result = PQexec(client, statement);
    assert_int_not_equal(PQresultStatus(result), PGRES_FATAL_ERROR);
    PQclear(result);
}

static int forward(void *user, const struct hf_driver_reply *reply)
{
    return write(*(const int *)user, reply, sizeof(*reply)) > 0 ? 0 : -1;
}

static void unwatch(void)
{
    if (stream.pid)
        server_probe_end(&stream);
    stream.pid = 0;
}

static void watch(const struct hf_driver_request *server)
{
    int ends[2];
    unwatch();
    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    stream = (struct server_probe){.pid = fork(), .fd = ends[0]};
    assert_true(stream.pid >= 0);
    if (stream.pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        (server == &primary ? hf_postgresql_lead : hf_postgresql_follow)(server, forward, &ends[1]);
        _exit(0);
    }
    (void)close(ends[1]);
}

static const struct hf_driver_copies *next(void)
{
    last = server_probe_next(&stream);
    return &last.copies;
}

static void wait_received(void)
{
    uint64_t end = number(&primary, "pg_current_wal_flush_lsn() - '0/0'");
    UNTIL(number(&replica, "pg_last_wal_receive_lsn() - '0/0'") >= end);
}

static void insert_rows(void)
{
    sql(&primary, "INSERT INTO t SELECT generate_series(1, 20)");
    wait_received();
}

static uint32_t fail_over(void)
{
    unwatch();
    (void)server_stop(&primary, HF_STOP_KILL);
    replica.copy.role = HF_COPY_PRIMARY;
    hf_postgresql_promote(&replica, &last);
    return last.status;
}

static void expect_promoted(void)
{
    assert_string_equal(sql(&replica, "SELECT pg_is_in_recovery()"), "f");
    assert_int_equal(number(&replica, "count(*) FROM t"), 20);
}

static void overwrite(const struct hf_driver_request *server, const char *name, uint64_t offset,
                      uint32_t value)
{
    char path[512];
    (void)snprintf(path, sizeof(path), "%s/%.64s", server->engine.data, name);
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    assert_int_equal(pwrite(fd, &value, sizeof(value), (off_t)offset), sizeof(value));
    (void)close(fd);
}

/* Both servers listen on their own address only: they share a network namespace. */
static struct hf_driver_request member(uint8_t self)
{
    struct hf_driver_request request = server_request((char)('a' + self));
    request.engine.copied = true;
    request.copy = (struct hf_driver_copy){.role = self ? HF_COPY_FOLLOWS : HF_COPY_PRIMARY,
                                           .data = HF_DATA_DISCARD,
                                           .count = 2,
                                           .self = self,
                                           .leads = !self,
                                           .edition = 1,
                                           .members = {"holdfast_0_a", "holdfast_1_b"},
                                           .source = "127.0.0.2"};
    (void)snprintf(request.copy.listens[1], sizeof(request.copy.listens[1]), "%.47s",
                   request.address);
    return request;
}

static int begin(void **unused)
{
    (void)unused;
    primary = member(0);
    replica = member(1);
    server_write(&primary, "postgresql.conf", "wal_level = logical\nfsync = off\n");
    start(&primary);
    sql(&primary, "CREATE TABLE t (n int)");
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    unwatch();
    PQfinish(client);
    client = NULL;
    (void)server_stop(&primary, HF_STOP_KILL);
    (void)server_stop(&replica, HF_STOP_KILL);
    run((const char *const[]){"rm", "-rf", primary.engine.data, replica.engine.data,
                              hf_ship_path("%s.tablespaces", replica.engine.data).text, NULL});
    return 0;
}

static void start_paused(void)
{
    start(&replica);
    wait_received();
    sql(&replica, "SELECT pg_wal_replay_pause()");
    UNTIL(strcmp(sql(&replica, "SELECT pg_get_wal_replay_pause_state()"), "paused") == 0);
}

static void kill_both(void)
{
    unwatch();
    (void)server_stop(&primary, HF_STOP_KILL);
    (void)server_stop(&replica, HF_STOP_KILL);
}

static void damage_wal(void)
{
    start_paused();
    uint64_t at =
        number(&primary, "pg_logical_emit_message(true, 'x', repeat('x', 2000000)) - '0/0'");
    insert_rows();
    overwrite(&replica, sql(&primary, "SELECT 'pg_wal/' || pg_walfile_name(pg_current_wal_lsn())"),
              (at - 100) % (16u << 20), UINT32_MAX);
}

static void expect_promotion_needs_consent(void)
{
    kill_both();
    replica.copy.role = HF_COPY_PRIMARY;
    hf_postgresql_start(&replica, forward, &(int){-1});
    assert_false(server_runs(&replica));
    server_remove(&replica, "holdfast.wal-damaged");
    start(&replica);
    assert_int_equal(number(&replica, "count(*) FROM t"), 0);
}

/* The WAL writer flushes only the complete pages of an open transaction. */
static void receive_partial_record(void)
{
    start_paused();
    insert_rows();
    uint64_t before = number(&primary, "pg_current_wal_flush_lsn() - '0/0'");
    connect_client(&primary, "",
                   "BEGIN; SELECT pg_logical_emit_message(true, 'x', repeat('x', 100000))");
    UNTIL(number(&replica, "pg_last_wal_receive_lsn() - '0/0'") > before + 50000);
}

static void expect_start_as_primary(void)
{
    kill_both();
    replica.copy.role = HF_COPY_PRIMARY;
    start(&replica);
    expect_promoted();
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

#endif
