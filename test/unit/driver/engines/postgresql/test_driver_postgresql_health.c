/* What a server that answers may lack: connections, memory, and what the file's checks ask for. */
#include <errno.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>
#include <libpq-fe.h>

#include "driver/engines/examine.h"
#include "driver/engines/postgresql/postgresql.h"
#include "driver/engines/server/server.h"
#include "test_driver_postgresql_server.h"

static void set_settings(struct hf_driver_request *request, const char *settings)
{
    (void)snprintf(request->engine.settings, sizeof(request->engine.settings), "%s", settings);
}

static void assert_contains(const char *text, const char *part)
{
    if (!strstr(text, part))
        fail_msg("\"%s\" is not in \"%s\"", part, text);
}

/* The server of a failed test must not disturb the next one. */
static int end_server(void **state)
{
    (void)state;
    struct hf_driver_request request = server_request('a');
    (void)server_stop(&request, HF_STOP_KILL);
    return 0;
}

static void test_probe_of_a_full_server(void **state)
{
    enum { sessions = 3 };
    struct hf_driver_request request = server_request('a');
    PGconn *held[sessions];
    char text[128];
    (void)state;
    set_settings(&request, "max_connections = 3\nsuperuser_reserved_connections = 0\n"
                           "max_wal_senders = 0");
    (void)server_must_start(&request);
    (void)snprintf(text, sizeof(text), "host=%s user=postgres dbname=postgres", request.address);
    for (int i = 0; i < sessions; i++) {
        held[i] = PQconnectdb(text);
        assert_int_equal(PQstatus(held[i]), CONNECTION_OK);
    }
    struct server_probe probe = server_probe(&request);
    struct hf_driver_reply reply = server_probe_expect(&probe, HF_DRV_EXHAUSTED);
    assert_contains(reply.text, "53300: sorry, too many clients already");
    for (int i = 0; i < sessions; i++)
        PQfinish(held[i]);
    (void)server_probe_expect(&probe, HF_DRV_OK);
    server_probe_end(&probe);
    server_must_stop(&request);
}

static void test_probe_of_unreadable_files(void **state)
{
    struct hf_driver_request request = server_request('a');
    char path[HF_DRIVER_PATH_MAX + 32];
    (void)state;
    /* An autovacuum launcher that starts without this file makes the server restart. */
    set_settings(&request, "autovacuum = off");
    (void)server_must_start(&request);
    (void)snprintf(path, sizeof(path), "%s/global/pg_filenode.map", request.engine.data);
    assert_int_equal(chmod(path, 0), 0);
    struct server_probe probe = server_probe(&request);
    assert_int_equal(server_probe_expect(&probe, HF_DRV_UNWELL).error, ECONNREFUSED);
    assert_int_equal(chmod(path, 0600), 0);
    server_probe_end(&probe);
    server_must_stop(&request);
}

/* Administrators still get in: the probe itself does. Only from level 4 on that is a failure. */
static void test_probe_of_a_server_for_administrators_only(void **state)
{
    struct hf_driver_request request = server_request('a');
    char text[128];
    (void)state;
    set_settings(&request, "max_connections = 6\nsuperuser_reserved_connections = 3\n"
                           "max_wal_senders = 0");
    (void)server_must_start(&request);
    (void)snprintf(text, sizeof(text), "host=%s user=postgres dbname=postgres", request.address);
    PGconn *held[] = {PQconnectdb(text), PQconnectdb(text), PQconnectdb(text)};
    request.health_level = 3;
    struct server_probe probe = server_probe(&request);
    (void)server_probe_expect(&probe, HF_DRV_OK);
    server_probe_end(&probe);
    request.health_level = 4;
    probe = server_probe(&request);
    struct hf_driver_reply reply = server_probe_expect(&probe, HF_DRV_EXHAUSTED);
    assert_contains(reply.text, "connections are in use");
    for (size_t i = 0; i < sizeof(held) / sizeof(held[0]); i++)
        PQfinish(held[i]);
    (void)server_probe_expect(&probe, HF_DRV_OK);
    server_probe_end(&probe);
    server_must_stop(&request);
}

/* Version 15 is made to say that it has the setting of 16, in a database that only this test uses.
 */
static void assumption_17_reserved_connections_are_not_free(void **state)
{
    struct hf_driver_request request = server_request('b');
    char text[128];
    (void)state;
    set_settings(&request, "max_connections = 9\nsuperuser_reserved_connections = 2\n"
                           "max_wal_senders = 0");
    (void)server_must_start(&request);
    server_query(&request,
                 "ALTER FUNCTION current_setting(text, bool) RENAME TO real_setting; CREATE "
                 "FUNCTION pg_catalog.current_setting(text, bool) RETURNS text RETURN CASE $1 WHEN "
                 "'reserved_connections' THEN '3' ELSE real_setting($1, $2) END",
                 NULL, 0);
    (void)snprintf(text, sizeof(text), "host=%s user=postgres dbname=postgres", request.address);
    PGconn *held[] = {PQconnectdb(text), PQconnectdb(text), PQconnectdb(text)};
    request.health_level = 4;
    struct server_probe probe = server_probe(&request);
    assert_contains(server_probe_expect(&probe, HF_DRV_EXHAUSTED).text, "of 9 connections");
    PQfinish(held[0]);
    (void)server_probe_expect(&probe, HF_DRV_OK);
    PQfinish(held[1]);
    PQfinish(held[2]);
    server_probe_end(&probe);
    server_must_stop(&request);
}

/* With what a server of version 16 answers. */
static void assumption_17_reserved_connections_that_no_start_takes(void **state)
{
    static const char *const cases[][2] = {{"6", ""},
                                           {"7", "superuser_reserved_connections plus "
                                                 "reserved_connections must be less than "
                                                 "max_connections\n"}};
    struct hf_driver_request request = server_request('a');
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    char said[200];
    (void)state;
    hf_strbuf_init(&out);
    (void)server_must_start(&request);
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        (void)snprintf(said, sizeof(said),
                       "=superuser_reserved_connections 3\n=max_connections 10\n"
                       "=reserved_connections %s\n",
                       cases[c][0]);
        hf_strbuf_clear(&out);
        hf_postgresql_slips(&request, said, &out);
        assert_string_equal(out.data, cases[c][1]);
    }
    assert_contains(hf_postgresql_next_values, "'reserved_connections'");
}

static void set_check(struct hf_driver_check *check, const char *query, const char *expect)
{
    (void)snprintf(check->name, sizeof(check->name), "orders");
    (void)snprintf(check->query, sizeof(check->query), "%s", query);
    (void)snprintf(check->expect, sizeof(check->expect), "%s", expect);
}

static void expect_answer(struct hf_driver_request *request, const char *query, const char *expect,
                          enum hf_driver_status status, const char *words)
{
    set_check(&request->checks[0], query, expect);
    struct server_probe probe = server_probe(request);
    struct hf_driver_reply reply = server_probe_expect(&probe, status);
    assert_contains(reply.text, words);
    server_probe_end(&probe);
    struct hf_strbuf HF_STRBUF_CLEANUP tried;
    hf_strbuf_init(&tried);
    assert_int_equal(hf_engine_examine(request, HF_EXAMINE_CHECKS, UINT64_MAX, &tried),
                     request->health_level < 5 ? -ENOENT : 0);
    assert_contains(tried.data, words);
    assert_int_equal(tried.length > 0, status != HF_DRV_OK);
}

static void test_checks(void **state)
{
    struct hf_driver_request request = server_request('a');
    (void)state;
    (void)server_must_start(&request);
    request.interval_ms = 1000; /* so long an answer may take: not too short for a busy machine */
    request.check_count = 1;
    request.health_level = 4;
    expect_answer(&request, "SELECT 1", "2", HF_DRV_OK, "");
    request.health_level = 5;
    expect_answer(&request, "SELECT 1", "1", HF_DRV_OK, "");
    expect_answer(&request, "SELECT 1", "", HF_DRV_OK, "");
    expect_answer(&request, "SELECT 1", "2", HF_DRV_CHECK_FAILED,
                  "check orders: the query returned '1', expected '2'");
    expect_answer(&request, "SELECT nothing", "", HF_DRV_CHECK_FAILED, "does not exist");
    expect_answer(&request, "CREATE TABLE t ()", "", HF_DRV_CHECK_FAILED, "read-only transaction");
    (void)snprintf(request.checks[0].database, HF_DRIVER_NAME_MAX, "not there");
    expect_answer(&request, "SELECT 1", "", HF_DRV_CHECK_FAILED, "not there");
    server_must_stop(&request);
}

static void test_pressure(void **state)
{
    (void)state;
    assert_true(hf_pressure_full("some avg10=0.00 avg60=99.00 avg300=0.00 total=1\n"
                                 "full avg10=1.00 avg60=62.50 avg300=3.00 total=4\n") == 62.5);
    assert_true(hf_pressure_full("some avg10=0.00 avg60=99.00 avg300=0.00 total=1\n") == 0.0);
    assert_true(hf_pressure_full("") == 0.0);
}

/* ---- Slow is not dead ---- */

static void test_work(void **state)
{
    struct hf_server_work before = {
        .at_ms = 1000,
        .count = 2,
        .of = {{.pid = 11, .io_bytes = 8192}, {.pid = 12, .io_bytes = 512}}};
    struct hf_server_work now = before;
    (void)state;
    now.at_ms = 2000;
    assert_false(hf_server_works(&before, &now));
    /* One ended, and took its bytes along; the other one wrote. */
    now.count = 1;
    now.of[0] = (struct hf_process_work){.pid = 12, .io_bytes = 1024};
    assert_true(hf_server_works(&before, &now));
    now.of[0].io_bytes = 512;
    assert_false(hf_server_works(&before, &now));
    now.of[0].waited_us = 499999;
    assert_false(hf_server_works(&before, &now));
    now.count = 2;
    now.of[1] = (struct hf_process_work){.pid = 13, .waited_us = 1};
    assert_true(hf_server_works(&before, &now));
    /* A wait that is not over yet is not counted by the kernel. */
    now.of[0].waited_us = 0;
    now.of[0].ready = true;
    assert_true(hf_server_works(&before, &now));
    now.of[0].ran_us = 10;
    assert_false(hf_server_works(&before, &now));
}

enum { SPINNERS = 16 };

/* Where the kernel shares processors between sessions first, nice(2) counts within one only. */
static void yield_to_other_sessions(pid_t server)
{
    char path[64];
    (void)snprintf(path, sizeof(path), "/proc/%d/autogroup", server);
    FILE *file = fopen(path, "we");
    if (!file)
        return;
    assert_true(fputs("19", file) >= 0);
    assert_int_equal(fclose(file), 0);
}

/* Leaves a server, and what it forks from now on, next to nothing of a single processor. */
static void starve(pid_t server, pid_t spinners[SPINNERS])
{
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET((unsigned)sched_getcpu(), &one);
    assert_int_equal(sched_setaffinity(server, sizeof(one), &one), 0);
    assert_int_equal(setpriority(PRIO_PROCESS, (id_t)server, 19), 0);
    yield_to_other_sessions(server);
    for (int i = 0; i < SPINNERS; i++) {
        spinners[i] = fork();
        assert_true(spinners[i] >= 0);
        if (spinners[i] > 0)
            continue;
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        (void)setsid();
        (void)sched_setaffinity(0, sizeof(one), &one);
        for (volatile unsigned n = 0;; n++) {
        }
    }
}

static void test_probe_of_a_starved_server(void **state)
{
    struct hf_driver_request request = server_request('a');
    pid_t spinners[SPINNERS];
    (void)state;
    pid_t server = server_must_start(&request);
    /* A backend starts its own session and so gets a full share. It can answer within a second. */
    request.interval_ms = 100;
    struct server_probe probe = server_probe(&request);
    (void)server_probe_expect(&probe, HF_DRV_OK);
    starve(server, spinners);
    struct hf_driver_reply reply = server_probe_expect(&probe, HF_DRV_SLOW);
    assert_contains(reply.text, "no answer for ");
    for (int i = 0; i < SPINNERS; i++) {
        assert_int_equal(kill(spinners[i], SIGKILL), 0);
        assert_int_equal(waitpid(spinners[i], NULL, 0), spinners[i]);
    }
    (void)server_probe_expect(&probe, HF_DRV_OK);
    server_probe_end(&probe);
    server_must_stop(&request);
}

static void test_probe_with_a_stuck_session(void **state)
{
    struct hf_driver_request request = server_request('a');
    char text[32];
    pid_t stuck = 0;
    (void)state;
    (void)server_must_start(&request);
    struct server_probe probe = server_probe(&request);
    /* The probe replaces its session every few seconds, so the first one may be the wrong one. */
    while (!strstr(server_probe_next(&probe).text, "ms to SELECT 1")) {
        server_query(&request,
                     "SELECT coalesce(max(pid), 0) FROM pg_stat_activity WHERE state = 'idle'",
                     text, sizeof(text));
        pid_t session = (pid_t)strtol(text, NULL, 10);
        if (stuck && stuck != session)
            (void)kill(stuck, SIGCONT);
        stuck = session && kill(session, SIGSTOP) == 0 ? session : 0;
    }
    (void)server_probe_expect(&probe, HF_DRV_OK);
    assert_true(stuck > 0);
    assert_int_equal(kill(stuck, SIGCONT), 0);
    server_probe_end(&probe);
    server_must_stop(&request);
}

#define SERVER(test) cmocka_unit_test_teardown(test, end_server)

static int tests(void)
{
    const struct CMUnitTest all[] = {
        SERVER(test_probe_of_a_full_server),
        SERVER(test_probe_of_a_server_for_administrators_only),
        SERVER(assumption_17_reserved_connections_are_not_free),
        SERVER(assumption_17_reserved_connections_that_no_start_takes),
        SERVER(test_probe_of_unreadable_files),
        SERVER(test_checks),
        cmocka_unit_test(test_pressure),
        cmocka_unit_test(test_work),
        SERVER(test_probe_of_a_starved_server),
        SERVER(test_probe_with_a_stuck_session),
    };
    return cmocka_run_group_tests(all, NULL, NULL);
}

int main(void)
{
    if (geteuid() != 0) {
        (void)fprintf(stderr, "servers with users and cgroups need root: skipped\n");
        return 77;
    }
    return servers_supervise(tests);
}
