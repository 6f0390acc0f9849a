/*
 * test_driver_mariadb.c - the MariaDB driver with real servers: start, ready, every rung of the
 * stop, crashes, recovery that advances and that stands still, and the probe.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/clock.h"
#include "driver/engines/examine.h"
#include "driver/engines/mariadb/mariadb.h"
#include "driver/engines/mariadb/settle.h"
#include "driver/process/cgroup.h"
#include "driver/process/process.h"
#include "test_driver_mariadb_server.h"

#define DEADLINE_MS 30000
#define STANDSTILL_MS 2000
#define STOP_MS 8000 /* an eighth of it is for the end of the killed processes */

/* ---- Command line and log, without a server ---- */

static bool has_argument(const struct hf_server_command *command, const char *argument)
{
    for (size_t i = 0; i < command->count; i++) {
        if (strcmp(command->argv[i], argument) == 0)
            return true;
    }
    return false;
}

static void test_command_line(void **state)
{
    struct hf_driver_request request = {.address = "192.0.2.10", .instance = "orders"};
    struct hf_server_command command;
    struct hf_error error;
    (void)state;
    request.engine.port = 3307;
    (void)snprintf(request.engine.data, sizeof(request.engine.data), "/srv/data");
    mariadb_settings(&request, "max-connections = 40\nsql_mode = 'ANSI, TRADITIONAL'");
    assert_int_equal(hf_mariadb_command(&request, "/usr/sbin/mariadbd", &command, &error), 0);
    assert_string_equal(command.argv[0], "/usr/sbin/mariadbd");
    assert_string_equal(command.argv[1], "--no-defaults");
    assert_null(command.argv[command.count]);
    assert_true(has_argument(&command, "--datadir=/srv/data"));
    assert_true(has_argument(&command, "--bind-address=192.0.2.10"));
    assert_true(has_argument(&command, "--port=3307"));
    assert_true(has_argument(&command, "--socket=/run/holdfast/orders/mariadb.sock"));
    assert_true(has_argument(&command, "--log-error=/var/log/holdfast/orders-mariadb.log"));
    assert_true(has_argument(&command, "--max_connections=40"));
    assert_true(has_argument(&command, "--sql_mode=ANSI, TRADITIONAL"));
}

static void test_settings_that_are_refused(void **state)
{
    static const char *const refused[][2] = {
        {"max_connections", "expected \"key = value\""},
        {"--user = root", "has an invalid name"},
        {"bind-address = *", "is managed by Holdfast"},
        {"max_connections = 9\nDATADIR = /tmp", "is managed by Holdfast"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++) {
        struct hf_driver_request request = {.instance = "orders"};
        struct hf_server_command command;
        struct hf_error error;
        mariadb_settings(&request, refused[i][0]);
        assert_int_equal(hf_mariadb_command(&request, "x", &command, &error), -EINVAL);
        expect_part(error.text, refused[i][1]);
    }
}

static void test_log(void **state)
{
    char path[128], reason[256];
    uint64_t bytes = 7;
    (void)state;
    (void)snprintf(path, sizeof(path), "%s/log", servers_folder());
    mariadb_write(path,
                  "2026-01-01 1:02:03 0 [Note] InnoDB: Starting crash recovery from checkpoint "
                  "LSN=1000\n2026-01-01 1:02:03 0 [Note] InnoDB: End of log at LSN=5096\n");
    assert_true(hf_mariadb_log_replayed(path, 0, &bytes));
    assert_int_equal(bytes, 4096);
    mariadb_write(path, "2026-01-01 1:02:03 0 [Note] InnoDB: End of log at LSN=5096\n");
    assert_true(hf_mariadb_log_replayed(path, 0, &bytes));
    assert_int_equal(bytes, 0);
    mariadb_write(path, "x\n");
    assert_false(hf_mariadb_log_replayed(path, 0, &bytes));
    mariadb_write(path, "2026-01-01  1:02:03 0 [ERROR] InnoDB: the\tcause\n"
                        "2026-01-01  1:02:03 0 [ERROR] Unknown/unsupported storage engine: InnoDB\n"
                        "2026-01-01  1:02:03 0 [ERROR] Aborting\nfarewell\n");
    hf_mariadb_log_reason(path, 0, reason, sizeof(reason));
    assert_string_equal(reason, "InnoDB: the cause");
    mariadb_write(path, "first\nlast\n");
    hf_mariadb_log_reason(path, 0, reason, sizeof(reason));
    assert_string_equal(reason, "last");
}

/* ---- Start and stop ---- */

static void test_start_and_planned_stop(void **state)
{
    struct hf_driver_request request = mariadb_request();
    struct hf_driver_reply found = {0};
    char value[64];
    (void)state;
    struct mariadb_replies replies = mariadb_must_start(&request);
    mariadb_query(&request, "SELECT CONCAT(CURRENT_USER(), ' ', @@bind_address)", value,
                  sizeof(value), NULL);
    assert_string_equal(value, "holdfast_local@localhost 127.0.0.2");
    hf_server_inspect(&request, &found);
    assert_true(found.inspect.engine_running);
    assert_int_equal(found.inspect.engine_pid, replies.last.pid);
    mariadb_must_stop(&request);
    replies = mariadb_must_start(&request);
    assert_true(replies.last.log_known);
    assert_int_equal(replies.last.log_bytes, 0);
    mariadb_must_stop(&request);
    assert_string_equal(mariadb_stop(&request, HF_STOP_PLANNED).text, "the server was not running");
}

static void test_preparation_flushes_and_restores_the_settings(void **state)
{
    static const char settings[] =
        "SELECT CONCAT_WS(' ', @@innodb_io_capacity, @@innodb_io_capacity_max, "
        "@@innodb_max_dirty_pages_pct, @@innodb_max_dirty_pages_pct_lwm)";
    static const char dirty[] =
        "SELECT VARIABLE_VALUE > 1000 FROM information_schema.GLOBAL_STATUS "
        "WHERE VARIABLE_NAME = 'INNODB_BUFFER_POOL_PAGES_DIRTY'";
    struct hf_driver_request request = mariadb_request();
    struct hf_driver_reply reply = {0};
    struct hf_mariadb own;
    char before[96], value[96];
    (void)state;
    mariadb_settings(&request, "innodb_buffer_pool_size = 128M\ninnodb_log_file_size = 96M\n"
                               "innodb_io_capacity = 300\ninnodb_max_dirty_pages_pct = 80.5");
    (void)mariadb_must_start(&request);
    mariadb_query(&request, settings, before, sizeof(before), NULL);
    mariadb_query(&request, "CREATE DATABASE big", value, sizeof(value), NULL);
    mariadb_query(&request, "CREATE TABLE big.t SELECT REPEAT('x', 2000) FROM big.seq_1_to_12000",
                  value, sizeof(value), NULL);
    mariadb_query(&request, dirty, value, sizeof(value), NULL);
    assert_string_equal(value, "1");
    hf_mariadb_settle(&request, &reply);
    assert_int_equal(reply.status, HF_DRV_OK);
    mariadb_query(&request, dirty, value, sizeof(value), NULL);
    assert_string_equal(value, "0");
    mariadb_query(&request, settings, value, sizeof(value), NULL);
    assert_string_equal(value, before);
    assert_false(hf_mariadb_is_flushing(&request));

    /* What a worker leaves behind that dies during the flush. */
    (void)snprintf(value, sizeof(value), HF_SERVER_RUN "/%.40s/flush-settings", request.instance);
    mariadb_write(value, "300 2000 80500000 0");
    mariadb_query(&request, "SET GLOBAL innodb_max_dirty_pages_pct = 0, innodb_io_capacity = 2000",
                  value, sizeof(value), &own);
    hf_mariadb_end_flush(&own, &request, hf_monotonic_ms() + DEADLINE_MS);
    hf_mariadb_close(&own);
    mariadb_query(&request, settings, value, sizeof(value), NULL);
    assert_string_equal(value, before);
    mariadb_query(&request, "DROP DATABASE big", value, sizeof(value), NULL);
    mariadb_must_stop(&request);
}

static void test_crash_and_recovery(void **state)
{
    struct hf_driver_request request = mariadb_request();
    char value[64];
    (void)state;
    (void)mariadb_must_start(&request);
    mariadb_query(&request, "CREATE OR REPLACE TABLE mysql.kept ENGINE=InnoDB SELECT 42 AS n", NULL,
                  0, NULL);
    assert_string_equal(mariadb_stop(&request, HF_STOP_KILL).text, "killed");
    struct mariadb_replies replies = mariadb_must_start(&request);
    mariadb_query(&request, "SELECT n FROM mysql.kept", value, sizeof(value), NULL);
    assert_string_equal(value, "42");
    assert_true(replies.last.log_known && replies.last.log_bytes > 0);
    mariadb_must_stop(&request);
}

static void test_wrong_settings_and_places(void **state)
{
    struct hf_driver_request request = mariadb_request();
    (void)state;
    mariadb_settings(&request, "max_conections = 5");
    struct mariadb_replies replies = mariadb_start(&request, 0);
    assert_int_equal(replies.last.status, HF_DRV_ENGINE_EXIT);
    expect_part(replies.last.text, "unknown variable 'max_conections=5'");
    assert_false(server_runs(&request));
    request = mariadb_request();
    request.engine.version = 9;
    replies = mariadb_start(&request, 0);
    assert_int_equal(replies.last.status, HF_DRV_NO_ENGINE);
    expect_part(replies.last.text, "engine.version requires 9");
    request.engine.version = 0;
    (void)snprintf(request.engine.data, sizeof(request.engine.data), "/nowhere");
    replies = mariadb_start(&request, 0);
    assert_int_equal(replies.last.status, HF_DRV_NO_ENGINE);
    expect_part(replies.last.text, "/nowhere is not a MariaDB data directory");
}

/* What comes before it is ready lasts far longer than the deadline; while something is written it
 * is left alone, and when nothing is, it is ended. */
static void start_slowly(const char *statement, unsigned times, struct mariadb_replies *ret)
{
    struct hf_driver_request request = mariadb_request();
    char path[128], setting[192];
    (void)snprintf(path, sizeof(path), "%s/slow.sql", servers_folder());
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    while (times-- > 0)
        assert_true(fputs(statement, file) >= 0);
    assert_int_equal(fclose(file), 0);
    (void)snprintf(setting, sizeof(setting), "init_file = %s", path);
    mariadb_settings(&request, setting);
    request.deadline_ms = STANDSTILL_MS;
    *ret = mariadb_start(&request, 0);
}

static void test_slow_start(void **state)
{
    struct mariadb_replies replies;
    (void)state;
    start_slowly("CREATE OR REPLACE TABLE mysql.slow ENGINE=InnoDB SELECT SLEEP(0.1);\n", 50,
                 &replies);
    assert_string_equal(replies.last.text, "");
    assert_int_equal(replies.last.status, HF_DRV_OK);
    assert_true(replies.last.took_ms > 2 * STANDSTILL_MS);
    (void)mariadb_end(NULL);
    /* A longer sleep ends by itself after five seconds when no client waits for it. */
    start_slowly("DO SLEEP(4);\n", 150, &replies);
    assert_int_equal(replies.last.status, HF_DRV_ENGINE_STUCK);
    expect_part(replies.last.text, "made no progress for 2000 ms");
}

static void test_stopped_while_starting(void **state)
{
    struct hf_driver_request request = mariadb_request();
    (void)state;
    request.deadline_ms = STANDSTILL_MS;
    struct mariadb_replies replies = mariadb_start(&request, SIGSTOP);
    assert_int_equal(replies.last.status, HF_DRV_ENGINE_STUCK);
    assert_false(server_runs(&request));
}

static void test_hanging_server_is_killed(void **state)
{
    struct hf_driver_request request = mariadb_request();
    (void)state;
    struct mariadb_replies replies = mariadb_must_start(&request);
    assert_int_equal(kill(replies.last.pid, SIGSTOP), 0);
    request.deadline_ms = STOP_MS;
    struct hf_driver_reply reply = mariadb_stop(&request, HF_STOP_PLANNED);
    assert_int_equal(reply.status, HF_DRV_OK);
    assert_string_equal(reply.text, "killed: the shutdown timed out");
    assert_int_equal(reply.finding, HF_FINDING_FORCED_STOP);
    assert_false(server_runs(&request));
}

/* ---- Degraded, and back ---- */

static void expect_resize(struct hf_driver_request *request, bool degraded, const char *value)
{
    struct hf_driver_reply reply;
    char found[64];
    request->degraded = degraded;
    hf_mariadb_resize(request, &reply);
    assert_string_equal(reply.text, "at the next start: back_log");
    assert_int_equal(reply.status, HF_DRV_OK);
    mariadb_query(request, "SELECT @@GLOBAL.sort_buffer_size", found, sizeof(found), NULL);
    assert_string_equal(found, value);
}

static void test_degraded(void **state)
{
    struct hf_driver_request request = mariadb_request();
    struct hf_driver_reply reply;
    char found[64];
    (void)state;
    mariadb_settings(&request, "sort-buffer-size = 4M\nback_log = 80");
    (void)snprintf(request.engine.degraded, sizeof(request.engine.degraded),
                   "Sort_Buffer_Size = 1M\nback_log = 60\n");
    (void)mariadb_must_start(&request);
    expect_resize(&request, true, "1048576");
    expect_resize(&request, false, "4194304");
    mariadb_must_stop(&request);
    hf_mariadb_resize(&request, &reply);
    assert_int_equal(reply.status, HF_DRV_NO_ENGINE);
    request.degraded = true;
    (void)mariadb_must_start(&request);
    mariadb_query(&request, "SELECT CONCAT(@@GLOBAL.sort_buffer_size, ' ', @@back_log)", found,
                  sizeof(found), NULL);
    assert_string_equal(found, "1048576 60");
    (void)snprintf(request.engine.degraded, sizeof(request.engine.degraded),
                   "sort_buffer_size = much");
    hf_mariadb_resize(&request, &reply);
    assert_int_equal(reply.status, HF_DRV_FAILED);
    expect_part(reply.text, "sort_buffer_size: Incorrect argument type");
    mariadb_must_stop(&request);
}

static void test_pool_grows_after_a_degraded_start(void **state)
{
    struct hf_driver_request request = mariadb_request();
    struct hf_driver_reply reply;
    char found[64];
    (void)state;
    mariadb_settings(&request, "innodb_buffer_pool_size = 64M");
    (void)strcpy(request.engine.degraded, "innodb_buffer_pool_size = 16M\n");
    request.degraded = true;
    (void)mariadb_must_start(&request);
    request.degraded = false;
    hf_mariadb_resize(&request, &reply);
    assert_int_equal(reply.status, HF_DRV_OK);
    mariadb_query(
        &request,
        "SELECT CONCAT(@@innodb_buffer_pool_size >> 20, ' ', @@innodb_buffer_pool_size_max >> 20)",
        found, sizeof(found), NULL);
    assert_string_equal(found, "64 64");
    mariadb_settings(&request, "innodb_buffer_pool_size = 128M");
    hf_mariadb_resize(&request, &reply);
    assert_int_equal(reply.status, HF_DRV_FAILED);
    mariadb_must_stop(&request);
}

/* ---- The probe ---- */

static int send_through(void *user, const struct hf_driver_reply *reply)
{
    const int *fd = user;
    return write(*fd, reply, sizeof(*reply)) == (ssize_t)sizeof(*reply) ? 0 : -EPIPE;
}

static struct server_probe begin_probe(const struct hf_driver_request *request)
{
    struct server_probe probe;
    int ends[2];
    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    probe.pid = fork();
    assert_true(probe.pid >= 0);
    if (probe.pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        hf_mariadb_probe(request, send_through, &ends[1]);
        _exit(0);
    }
    (void)close(ends[1]);
    probe.fd = ends[0];
    return probe;
}

static void test_probe(void **state)
{
    struct hf_driver_request request = mariadb_request();
    (void)state;
    struct mariadb_replies replies = mariadb_must_start(&request);
    struct server_probe probe = begin_probe(&request);
    (void)server_probe_expect(&probe, HF_DRV_OK);
    assert_int_equal(kill(replies.last.pid, SIGSTOP), 0);
    struct hf_driver_reply reply = server_probe_expect(&probe, HF_DRV_NO_ANSWER);
    expect_part(reply.text, "no answer for");
    assert_int_equal(kill(replies.last.pid, SIGCONT), 0);
    reply = server_probe_expect(&probe, HF_DRV_OK);
    (void)mariadb_stop(&request, HF_STOP_KILL);
    (void)server_probe_expect(&probe, HF_DRV_NO_ANSWER);
    (void)mariadb_must_start(&request);
    reply = server_probe_expect(&probe, HF_DRV_OK);
    server_probe_end(&probe);
    mariadb_must_stop(&request);
}

static int stop_and_hang_up(void *user, const struct hf_driver_reply *reply)
{
    *(pid_t *)user = reply->pid;
    assert_true(reply->more);
    assert_int_equal(kill(reply->pid, SIGSTOP), 0);
    return -EPIPE;
}

/* The daemon that started it has ended; the next one takes it for online. */
static void assumption_16_mariadb_adopted_in_its_recovery(void **state)
{
    struct hf_driver_request request = mariadb_request();
    pid_t pid = 0;
    (void)state;
    (void)mariadb_must_start(&request);
    mariadb_query(&request,
                  "CREATE OR REPLACE TABLE mysql.crash ENGINE=InnoDB SELECT seq FROM "
                  "mysql.seq_1_to_200000",
                  NULL, 0, NULL);
    (void)mariadb_stop(&request, HF_STOP_KILL);
    hf_mariadb_start(&request, stop_and_hang_up, &pid);
    struct server_probe probe = begin_probe(&request);
    server_recover_slowly(&probe, pid, 3);
    assert_string_equal(server_probe_expect(&probe, HF_DRV_NO_ANSWER).text,
                        "crash recovery has stalled");
    assert_int_equal(kill(pid, SIGCONT), 0);
    (void)server_probe_expect(&probe, HF_DRV_OK);
    server_probe_end(&probe);
}

/* The log is looked at after an answer: the reply after that has it. */
static void test_probe_tells_the_log(void **state)
{
    struct hf_driver_request request = mariadb_request();
    struct hf_driver_reply reply;
    uint64_t until_ms = hf_monotonic_ms() + DEADLINE_MS;
    (void)state;
    (void)mariadb_must_start(&request);
    mariadb_query(&request, "CREATE OR REPLACE TABLE mysql.dirty ENGINE=InnoDB SELECT 1", NULL, 0,
                  NULL);
    request.interval_ms = 1000;
    struct server_probe probe = begin_probe(&request);
    do
        reply = server_probe_expect(&probe, HF_DRV_OK);
    while (!reply.probe.is_sample && hf_monotonic_ms() < until_ms);
    assert_true(reply.log_known);
    assert_true(reply.probe.totals.log_bytes > 0 && reply.probe.totals.read_bytes >= 16384);
    server_probe_end(&probe);
    mariadb_must_stop(&request);
}

static void test_exhausted(void **state)
{
    struct hf_driver_request request = mariadb_request();
    struct hf_mariadb others[10];
    (void)state;
    mariadb_settings(&request, "max_connections = 10");
    request.health_level = 4;
    (void)mariadb_must_start(&request);
    struct server_probe probe = begin_probe(&request);
    (void)server_probe_expect(&probe, HF_DRV_OK);
    for (int i = 0; i < 8; i++)
        mariadb_query(&request, "SELECT 1", NULL, 0, &others[i]);
    struct hf_driver_reply reply = server_probe_expect(&probe, HF_DRV_EXHAUSTED);
    expect_part(reply.text, "10 of 10 connections are in use");
    for (int i = 0; i < 8; i++)
        hf_mariadb_close(&others[i]);
    (void)server_probe_expect(&probe, HF_DRV_OK);
    server_probe_end(&probe);
    mariadb_must_stop(&request);
}

static void test_checks(void **state)
{
    static const struct {
        const char *question, *expected, *text;
    } cases[] = {
        {"SELECT 'yes'", "yes", NULL},
        {"SELECT 'no'", "yes", "check own: the query returned 'no', expected 'yes'"},
        {"SELECT * FROM nowhere", "", "check own: Table 'mysql.nowhere' doesn't exist"},
        {"CREATE TABLE mysql.bad (n int)", "", "READ ONLY transaction"},
    };
    struct hf_driver_request request = mariadb_request();
    (void)state;
    request.health_level = 5;
    request.check_count = 1;
    (void)mariadb_must_start(&request);
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        struct hf_driver_check *check = &request.checks[0];
        (void)snprintf(check->name, sizeof(check->name), "own");
        (void)snprintf(check->database, sizeof(check->database), "mysql");
        (void)snprintf(check->query, sizeof(check->query), "%s", cases[c].question);
        (void)snprintf(check->expect, sizeof(check->expect), "%s", cases[c].expected);
        struct server_probe probe = begin_probe(&request);
        struct hf_driver_reply reply =
            server_probe_expect(&probe, cases[c].text ? HF_DRV_CHECK_FAILED : HF_DRV_OK);
        if (cases[c].text)
            expect_part(reply.text, cases[c].text);
        server_probe_end(&probe);
        struct hf_strbuf HF_STRBUF_CLEANUP tried;
        hf_strbuf_init(&tried);
        assert_int_equal(hf_engine_examine(&request, HF_EXAMINE_CHECKS, UINT64_MAX, &tried), 0);
        assert_int_equal(tried.length > 0, cases[c].text != NULL);
        expect_part(tried.data, cases[c].text ? cases[c].text : "");
    }
    mariadb_must_stop(&request);
}

static int all(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_command_line),
        cmocka_unit_test(test_settings_that_are_refused),
        cmocka_unit_test(test_log),
        cmocka_unit_test_teardown(test_start_and_planned_stop, mariadb_end),
        cmocka_unit_test_teardown(test_preparation_flushes_and_restores_the_settings, mariadb_end),
        cmocka_unit_test_teardown(test_crash_and_recovery, mariadb_end),
        cmocka_unit_test_teardown(test_wrong_settings_and_places, mariadb_end),
        cmocka_unit_test_teardown(test_slow_start, mariadb_end),
        cmocka_unit_test_teardown(test_stopped_while_starting, mariadb_end),
        cmocka_unit_test_teardown(test_hanging_server_is_killed, mariadb_end),
        cmocka_unit_test_teardown(test_degraded, mariadb_end),
        cmocka_unit_test_teardown(test_pool_grows_after_a_degraded_start, mariadb_end),
        cmocka_unit_test_teardown(test_probe, mariadb_end),
        cmocka_unit_test_teardown(assumption_16_mariadb_adopted_in_its_recovery, mariadb_end),
        cmocka_unit_test_teardown(test_probe_tells_the_log, mariadb_end),
        cmocka_unit_test_teardown(test_exhausted, mariadb_end),
        cmocka_unit_test_teardown(test_checks, mariadb_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

int main(void)
{
    if (geteuid() != 0 || !hf_program_find(HF_ENGINE_MARIADB, "", 0, NULL).installed)
        return 77;
    return servers_supervise(all);
}
