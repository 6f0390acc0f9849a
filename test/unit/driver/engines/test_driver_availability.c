/* The probe reports when clients of a real server cannot connect or cannot commit. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cmocka.h>
#include <libpq-fe.h>

#include "base/clock.h"
#include "unit/driver/engines/mariadb/test_driver_mariadb_server.h"

#define DEADLINE_MS 60000U

static void expect(const struct server_probe *probe, uint32_t status, int error, const char *part)
{
    for (uint64_t until_ms = hf_monotonic_ms() + DEADLINE_MS;;) {
        struct hf_driver_reply reply = server_probe_next(probe);
        if (reply.status == status && reply.error == error && strstr(reply.text, part))
            return;
        if (hf_monotonic_ms() > until_ms)
            fail_msg("no \"%s\": status %u, error %d: %s", part, reply.status, reply.error,
                     reply.text);
    }
}

static struct hf_driver_request start_postgresql(const char *settings)
{
    struct hf_driver_request request = server_request('a');
    (void)snprintf(request.engine.settings, sizeof(request.engine.settings), "%s", settings);
    request.health_level = 3;
    request.interval_ms = 1000;
    (void)server_must_start(&request);
    return request;
}

static int end_postgresql(void **state)
{
    struct hf_driver_request request = server_request('a');
    (void)state;
    (void)server_stop(&request, HF_STOP_KILL);
    return 0;
}

static PGconn *connect_client(const struct hf_driver_request *request)
{
    char text[128];
    (void)snprintf(text, sizeof(text), "host=%s user=postgres dbname=postgres", request->address);
    return PQconnectdb(text);
}

static void reload(const struct hf_driver_request *request, const char *settings)
{
    server_write(request, "postgresql.auto.conf", settings);
    server_query(request, "SELECT pg_reload_conf()", NULL, 0);
}

/* With mmap, the segments that logind would delete are in the test's own data directory. */
static void postgresql_without_its_shared_memory_has_failed(void **state)
{
    struct hf_driver_request request = start_postgresql("dynamic_shared_memory_type = mmap");
    struct server_probe probe = server_probe(&request);
    (void)state;
    expect(&probe, HF_DRV_OK, 0, "");
    run((const char *const[]){"/usr/bin/find", request.engine.data, "-name", "mmap.*", "-delete",
                              NULL});
    expect(&probe, HF_DRV_UNWELL, ECONNREFUSED, "shared memory segment");
    server_probe_end(&probe);
}

static void postgresql_with_one_broken_database_has_not_failed(void **state)
{
    struct hf_driver_request request = start_postgresql("");
    PGconn *client = connect_client(&request);
    (void)state;
    server_query(&request, "ALTER DATABASE postgres SET session_preload_libraries = missing", NULL,
                 0);
    struct server_probe probe = server_probe(&request);
    expect(&probe, HF_DRV_OK, EACCES, "58P01");
    PQclear(PQexec(client, "ALTER DATABASE postgres RESET ALL"));
    PQfinish(client);
    server_probe_end(&probe);
}

static void postgresql_that_is_full_has_not_failed(void **state)
{
    struct hf_driver_request request = start_postgresql("max_connections = 5");
    PGconn *client = connect_client(&request);
    struct server_probe probe = server_probe(&request);
    (void)state;
    expect(&probe, HF_DRV_OK, EUSERS, "of 5");
    PQfinish(client);
    expect(&probe, HF_DRV_OK, 0, "");
    server_probe_end(&probe);
}

static void postgresql_that_cannot_commit(void **state)
{
    struct hf_driver_request request = start_postgresql("");
    struct server_probe probe = server_probe(&request);
    (void)state;
    reload(&request, "default_transaction_read_only = on\n");
    expect(&probe, HF_DRV_OK, EROFS, "default_transaction_read_only");
    reload(&request, "synchronous_standby_names = absent\n");
    expect(&probe, HF_DRV_OK, EROFS, "synchronous_standby_names");
    reload(&request, "synchronous_standby_names = absent\nsynchronous_commit = local\n");
    PGconn *client = connect_client(&request);
    assert_true(PQsendQuery(client, "SET synchronous_commit = on; CREATE TABLE waits ()"));
    expect(&probe, HF_DRV_OK, EROFS, "waiting");
    reload(&request, "");
    expect(&probe, HF_DRV_OK, 0, "");
    PQfinish(client);
    server_probe_end(&probe);
}

/* Makes a function hang that the probe calls to look for blocked commits. */
static void postgresql_that_answers_only_trivial_queries(void **state)
{
    struct hf_driver_request request = start_postgresql("");
    struct server_probe probe = server_probe(&request);
    (void)state;
    server_query(&request,
                 "ALTER FUNCTION age(xid) RENAME TO quick_age; CREATE FUNCTION pg_catalog.age(xid) "
                 "RETURNS int LANGUAGE sql AS 'SELECT 0 FROM pg_sleep(10)'",
                 NULL, 0);
    expect(&probe, HF_DRV_OK, ETIMEDOUT, "get no answer");
    server_query(&request, "DROP FUNCTION age(xid); ALTER FUNCTION quick_age RENAME TO age", NULL,
                 0);
    expect(&probe, HF_DRV_OK, 0, "");
    server_probe_end(&probe);
}

/* Backdates a database in the catalog instead of using two billion transaction IDs. */
static void postgresql_at_transaction_id_wraparound(void **state)
{
    struct hf_driver_request request = start_postgresql("autovacuum = off");
    struct server_probe probe = server_probe(&request);
    (void)state;
    server_query(&request,
                 "UPDATE pg_database SET datfrozenxid = (txid_current() + 4294967296 - "
                 "2144500000)::text::xid WHERE datname = 'template0'",
                 NULL, 0);
    expect(&probe, HF_DRV_OK, EROFS, "VACUUM");
    server_query(&request,
                 "UPDATE pg_database SET datfrozenxid = txid_current()::text::xid WHERE datname = "
                 "'template0'",
                 NULL, 0);
    expect(&probe, HF_DRV_OK, 0, "");
    server_probe_end(&probe);
}

static int send_reply(void *user, const struct hf_driver_reply *reply)
{
    return write(*(int *)user, reply, sizeof(*reply)) < 0 ? -errno : 0;
}

static struct server_probe probe_mariadb(const struct hf_driver_request *request)
{
    int ends[2];
    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        hf_mariadb_probe(request, send_reply, &ends[1]);
        _exit(0);
    }
    (void)close(ends[1]);
    return (struct server_probe){pid, ends[0]};
}

static void mariadb_that_cannot_commit_or_respond(void **state)
{
    static const char *const cases[][3] = {
        {"FLUSH TABLES WITH READ LOCK", "backup lock", "UNLOCK TABLES"},
        {"SET GLOBAL rpl_semi_sync_master_timeout = 600000, GLOBAL rpl_semi_sync_master_enabled = "
         "1",
         "semi-sync", "SET GLOBAL rpl_semi_sync_master_enabled = 0"},
        {"SET GLOBAL read_only = 1", "read_only", "SET GLOBAL read_only = 0"}};
    struct hf_driver_request request = mariadb_request();
    struct hf_mariadb admin;
    struct hf_mariadb client;
    (void)state;
    request.interval_ms = 1000;
    mariadb_settings(&request, "log_bin = binlog");
    pid_t server = mariadb_must_start(&request).last.pid;
    struct server_probe probe = probe_mariadb(&request);
    mariadb_query(&request, "CREATE DATABASE shop", NULL, 0, NULL);
    mariadb_query(&request, "CREATE TABLE shop.t (n int)", NULL, 0, NULL);
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        mariadb_query(&request, cases[c][0], NULL, 0, &admin);
        mariadb_query(&request, "SELECT 1", NULL, 0, &client);
        (void)hf_mariadb_ask(&client, "INSERT INTO shop.t VALUES (1)", hf_monotonic_ms());
        expect(&probe, HF_DRV_OK, EROFS, cases[c][1]);
        assert_int_equal(hf_mariadb_ask(&admin, cases[c][2], hf_monotonic_ms() + DEADLINE_MS),
                         HF_ANSWER_YES);
        expect(&probe, HF_DRV_OK, 0, "");
        hf_mariadb_close(&client);
        hf_mariadb_close(&admin);
    }
    assert_int_equal(kill(server, SIGSTOP), 0);
    expect(&probe, HF_DRV_NO_ANSWER, ETIMEDOUT, "");
    assert_int_equal(kill(server, SIGCONT), 0);
    server_probe_end(&probe);
}

static int tests(void)
{
    const struct CMUnitTest all[] = {
        cmocka_unit_test_teardown(postgresql_that_answers_only_trivial_queries, end_postgresql),
        cmocka_unit_test_teardown(postgresql_without_its_shared_memory_has_failed, end_postgresql),
        cmocka_unit_test_teardown(postgresql_with_one_broken_database_has_not_failed,
                                  end_postgresql),
        cmocka_unit_test_teardown(postgresql_that_is_full_has_not_failed, end_postgresql),
        cmocka_unit_test_teardown(postgresql_that_cannot_commit, end_postgresql),
        cmocka_unit_test_teardown(postgresql_at_transaction_id_wraparound, end_postgresql),
        cmocka_unit_test_teardown(mariadb_that_cannot_commit_or_respond, mariadb_end),
    };
    return cmocka_run_group_tests(all, NULL, NULL);
}

int main(void)
{
    if (geteuid() != 0 || !hf_program_find(HF_ENGINE_MARIADB, "", 0, NULL).installed) {
        (void)fputs("skipped: needs root and MariaDB\n", stderr);
        return 77;
    }
    return servers_supervise(tests);
}
