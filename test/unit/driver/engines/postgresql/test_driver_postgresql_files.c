/*
 * test_driver_postgresql_files.c - what validate is told of PostgreSQL's settings, of those in
 * files as well, and of a running server's.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/file.h"
#include "driver/engines/examine.h"
#include "test_driver_postgresql_server.h"

static void expect_found(const struct hf_driver_request *request, enum hf_examination what,
                         const char *found)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    assert_int_equal(hf_engine_examine(request, what, hf_monotonic_ms() + 30000, &out), 0);
    if (found[0] ? !strstr(out.data, found) : out.length)
        fail_msg("\"%s\" is not \"%s\"", out.data, found);
}

static void try_settings(struct hf_driver_request *request)
{
    static const char *const cases[][2] = {
        {"shared_buffers = 2GB\nwork_mem = 8 MB", ""},
        {"shared_buffers = 2G",
         "invalid value for parameter \"shared_buffers\": \"2G\"; HINT:  Valid"},
        {"shared_bufers = 128MB", "unrecognized configuration parameter \"shared_bufers\""},
        {"port = 5433", "is managed by Holdfast"},
    };
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        (void)snprintf(request->engine.settings, sizeof(request->engine.settings), "%s",
                       cases[c][0]);
        expect_found(request, HF_EXAMINE_SETTINGS, cases[c][1]);
    }
    request->engine.settings[0] = '\0';
    (void)snprintf(request->engine.degraded, sizeof(request->engine.degraded), "work_mem = lots");
    expect_found(request, HF_EXAMINE_SETTINGS, "invalid value for parameter \"work_mem\"");
    request->engine.degraded[0] = '\0';
}

static void test_settings_are_tried(void **state)
{
    struct hf_driver_request request = server_request('a');
    struct hf_driver_request elsewhere = request;
    (void)state;
    try_settings(&request);
    (void)snprintf(elsewhere.engine.data, sizeof(elsewhere.engine.data), "/srv/not/mounted");
    try_settings(&elsewhere);
    server_write(&request, "postgresql.auto.conf", "fsnyc = 'off'\n");
    expect_found(&request, HF_EXAMINE_SETTINGS, "\"fsnyc\" in file");
    server_write(&request, "postgresql.auto.conf", "");
}

static void test_missing_paths_are_doubted(void **state)
{
    static const char *const cases[][3] = {
        {"postgresql", "krb_server_keyfile = /gone/key", "krb_server_keyfile /gone/key: No such"},
        {"postgresql", "archive_command = '/gone/push %p'", "archive_command /gone/push: No such"},
        {"postgresql", "archive_command = '/bin/true %p'", ""},
        {"mariadb", "slow_query_log_file = /gone/slow.log", "/gone/slow.log: No such"},
        {"mariadb", "slow_query_log_file = /var/tmp/created-by-the-server.log", ""},
        {"mariadb", "plugin_dir = /var/tmp/gone-plugins", "plugin_dir /var/tmp/gone-plugins: No"},
        {"mariadb", "loose-ssl-ca = /gone/ca.pem", "/gone/ca.pem: No such"},
        {"mariadb", "report_password = /gone/secret", ""},
        {"mysql", "log_bin = /srv/later/data/logs/bin", ""},
        {"mysql", "keyring_file_data = /gone/keyring", "/gone/keyring: No such"},
    };
    struct hf_driver_request request = server_request('a');
    (void)state;
    (void)strcpy(request.engine.data, "/srv/later/data");
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        (void)snprintf(request.engine.type, sizeof(request.engine.type), "%s", cases[c][0]);
        (void)snprintf(request.engine.settings, sizeof(request.engine.settings), "%s", cases[c][1]);
        expect_found(&request, HF_EXAMINE_LACKS, cases[c][2]);
    }
    request.op = HF_OP_ENGINE_LOOK; /* a doubt does not make the node a worse failover target */
    expect_found(&request, HF_EXAMINE_LACKS, "");
}

/* The running server has the rules of before. */
static void test_rules_are_tried(void **state)
{
    struct hf_driver_request request = server_request('a');
    char path[HF_DRIVER_PATH_MAX + 16], rules[16384];
    (void)state;
    (void)snprintf(path, sizeof(path), "%s/pg_hba.conf", request.engine.data);
    FILE *file = fopen(path, "re");
    assert_non_null(file);
    size_t length = fread(rules, 1, sizeof(rules) - 1, file);
    rules[length] = '\0';
    assert_int_equal(fclose(file), 0);
    (void)server_must_start(&request);
    expect_found(&request, HF_EXAMINE_SETTINGS, "");
    server_write(&request, "pg_hba.conf", "local all all trust\nhots all all all trust\n");
    expect_found(&request, HF_EXAMINE_SETTINGS, "invalid connection type \"hots\"; line 2 of /");
    server_write(&request, "pg_hba.conf", "# none\n");
    expect_found(&request, HF_EXAMINE_SETTINGS, "pg_hba.conf has no rules");
    server_remove(&request, "pg_hba.conf");
    expect_found(&request, HF_EXAMINE_SETTINGS, "pg_hba.conf: No such file");
    /* Without ssl that one is passed over, and the server starts. */
    server_write(&request, "pg_hba.conf", "local all all trust\nhostssl all all all trust\n");
    expect_found(&request, HF_EXAMINE_SETTINGS, "");
    server_must_stop(&request);
    (void)server_must_start(&request);
    server_write(&request, "pg_hba.conf", rules);
    expect_found(&request, HF_EXAMINE_SETTINGS, "");
    server_must_stop(&request);
}

static void test_lost_commits_are_told(void **state)
{
    struct hf_driver_request request = server_request('a');
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    (void)state;
    hf_strbuf_init(&out);
    assert_int_equal(hf_engine_examine(&request, HF_EXAMINE_DURABLE, 0, &out), -ENOENT);
    (void)server_must_start(&request);
    expect_found(&request, HF_EXAMINE_DURABLE, "");
    server_query(&request, "create role hasty", NULL, 0);
    server_query(&request, "alter role hasty set synchronous_commit = off", NULL, 0);
    expect_found(&request, HF_EXAMINE_DURABLE,
                 "synchronous_commit=off for role hasty in database any\n");
    request.interval_ms = request.log_interval_ms = 50;
    struct server_probe probe = server_probe(&request);
    for (unsigned turn = 0; !server_probe_expect(&probe, HF_DRV_OK).probe.doubts; turn++)
        assert_true(turn < 600);
    server_probe_end(&probe);
    server_query(&request, "drop role hasty", NULL, 0);
    server_must_stop(&request);
    server_write(&request, "postgresql.auto.conf", "fsync = off\nfull_page_writes = off\n");
    (void)server_must_start(&request);
    expect_found(&request, HF_EXAMINE_DURABLE, "/postgresql.auto.conf)\nfull_page_writes is off (");
    expect_found(&request, HF_EXAMINE_DURABLE, "fsync is off (");
    server_must_stop(&request);
}

/* As the daemon asks again and again while it runs. */
static struct hf_driver_reply look(struct hf_driver_request *request)
{
    struct hf_driver_reply reply = {0};
    request->op = HF_OP_ENGINE_RECHECK;
    request->deadline_ms = 60000;
    hf_engine_recheck(request, &reply);
    request->print = reply.recheck.print;
    return reply;
}

static void test_a_slip_is_seen_while_it_serves(void **state)
{
    struct hf_driver_request request = server_request('a');
    (void)state;
    server_write(&request, "postgresql.auto.conf", "");
    (void)server_must_start(&request);
    struct hf_driver_reply reply = look(&request);
    assert_string_equal(reply.text, "");
    assert_true(reply.recheck.print && !reply.recheck.same);
    assert_true(look(&request).recheck.same);
    server_write(&request, "postgresql.auto.conf", "shared_bufers = 1GB\n");
    reply = look(&request);
    assert_non_null(strstr(reply.text, "\"shared_bufers\" in file"));
    assert_false(reply.recheck.same || reply.recheck.loses);
    server_write(&request, "postgresql.auto.conf", "");
    assert_string_equal(look(&request).text, "");
    server_query(&request, "alter system set fsync = off", NULL, 0);
    server_query(&request, "select pg_reload_conf()", NULL, 0);
    do { /* a reload comes when it comes */
        request.print = 0;
        reply = look(&request);
    } while (!reply.text[0]);
    assert_true(reply.recheck.loses);
    server_write(&request, "postgresql.auto.conf", "");
    request.print = 0;
    assert_true(look(&request).recheck.print);
    server_must_stop(&request);
    request.print = 0;
    assert_false(look(&request).recheck.print); /* it could not be asked */
}

/* The server is the judge: it does not start with any of these, and does with the sound ones. */
static void test_slips_that_only_a_start_shows(void **state)
{
    static const char *const cases[][2] = {
        {"shared_preload_libraries = pg_stat_statement", "/lib/pg_stat_statement.so: No such"},
        {"shared_preload_libraries = '\"plpgsql,plpgsql\"'", "plpgsql,plpgsql.so: No such"},
        {"shared_preload_libraries = '\"\"'", "an empty name"},
        {"SSL = yes", "/server.crt: No such"},
        {"hba_file = '/no/rules'", "hba_file /no/rules: No such"},
        {"wal_level = minimal\nmax_wal_senders = 1", "needs max_wal_senders = 0"},
        {"wal_level = minimal\nmax_wal_senders = 0\narchive_mode = on", "needs archive_mode"},
        {"max_connections = 3", "less than max_connections"},
        {"ssl = on\nssl = off\nwal_level = minimal\nmax_wal_senders = 0\nshared_buffers = 2048\n"
         "shared_preload_libraries = ' plpgsql , \"$libdir/plpgsql.so\"'",
         ""},
    };
    struct hf_driver_request request = server_request('a');
    (void)state;
    server_write(&request, "postgresql.auto.conf", "");
    (void)server_must_start(&request);
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        server_write(&request, "postgresql.auto.conf", cases[c][0]);
        expect_found(&request, HF_EXAMINE_SETTINGS, cases[c][1]);
    }
    server_must_stop(&request);
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        server_write(&request, "postgresql.auto.conf", cases[c][0]);
        assert_int_equal(server_start(&request).last.status,
                         cases[c][1][0] ? HF_DRV_ENGINE_EXIT : HF_DRV_OK);
    }
    char rule[8] = "";
    (void)hf_file_text("/proc/sys/vm/overcommit_memory", rule, sizeof(rule));
    server_write(&request, "postgresql.auto.conf", "shared_buffers = 7TB");
    expect_found(&request, HF_EXAMINE_SETTINGS, rule[0] == '1' ? "" : "is 7 TiB");
    (void)snprintf(request.engine.settings, sizeof(request.engine.settings),
                   "shared_buffers = 16MB");
    assert_string_equal(look(&request).text, "");
    assert_int_equal(chmod(request.engine.data, 0755), 0);
    assert_non_null(strstr(look(&request).text, "other users (chmod 700)"));
    assert_int_equal(chmod(request.engine.data, 0750), 0);
    assert_string_equal(look(&request).text, "");
    server_write(&request, "postgresql.auto.conf", "");
}

/* On any node, and where nothing runs: by the file, else by what the owner has told. */
static void test_buffers_that_a_node_has_no_memory_for(void **state)
{
    struct hf_driver_request request = server_request('a');
    char rule[8] = "";
    (void)state;
    (void)hf_file_text("/proc/sys/vm/overcommit_memory", rule, sizeof(rule));
    strcpy(request.needs, "uid-of postgres 1\nshared_buffers 7TB\n");
    expect_found(&request, HF_EXAMINE_LACKS, rule[0] == '1' ? "" : "is 7 TiB");
    strcpy(request.engine.settings, "shared_buffers = 939524096");
    expect_found(&request, HF_EXAMINE_LACKS, rule[0] == '1' ? "" : "is 7 TiB");
    strcpy(request.engine.degraded, "shared_buffers = 16MB");
    expect_found(&request, HF_EXAMINE_LACKS, "");
    strcpy(request.engine.settings, "max_connections = 900000000");
    expect_found(&request, HF_EXAMINE_LACKS, rule[0] == '1' ? "" : "memory for max_connections");
    strcpy(request.engine.degraded, "");
    strcpy(request.engine.settings, "huge_pages = 'ON'");
    expect_found(&request, HF_EXAMINE_LACKS, "vm.nr_hugepages");
    strcpy(request.needs, "huge_pages on\n");
    strcpy(request.engine.settings, "huge_pages = try");
    expect_found(&request, HF_EXAMINE_LACKS, "");
}

/* A certificate is renewed, and its key is not. The server is the judge again. */
static void test_certificates(void **state)
{
    static const char make[] =
        "cd $0; for n in server other; do openssl req -x509 -newkey ec -pkeyopt "
        "ec_paramgen_curve:P-256 -nodes -subj /CN=db -keyout $n.key -out $n.crt 2>/dev/null; done; "
        "head -3 server.crt > cut.crt; chown --reference . *.key *.crt";
    static const char *const cases[][2] = {
        {"ssl = on\nssl_cert_file = 'other.crt'", "other.crt does not match its private key"},
        {"ssl = on\nssl_cert_file = 'cut.crt'", "cut.crt is not a complete PEM certificate"},
        {"ssl = on\nssl_cert_file = 'server.key'", "server.key is not a complete PEM certificate"},
        {"ssl = on", ""},
    };
    struct hf_driver_request request = server_request('a');
    (void)state;
    run((const char *const[]){"sh", "-ec", make, request.engine.data, NULL});
    server_write(&request, "postgresql.auto.conf", "");
    (void)server_must_start(&request);
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        server_write(&request, "postgresql.auto.conf", cases[c][0]);
        expect_found(&request, HF_EXAMINE_SETTINGS, cases[c][1]);
    }
    server_must_stop(&request);
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        server_write(&request, "postgresql.auto.conf", cases[c][0]);
        assert_int_equal(server_start(&request).last.status,
                         cases[c][1][0] ? HF_DRV_ENGINE_EXIT : HF_DRV_OK);
    }
    server_write(&request, "postgresql.auto.conf", "");
    run((const char *const[]){"sh", "-ec", "cd $0; rm *.key *.crt", request.engine.data, NULL});
}

static void test_a_standby_of_nobody_is_told(void **state)
{
    struct hf_driver_request request = server_request('a');
    (void)state;
    server_write(&request, "standby.signal", "");
    (void)server_must_start(&request);
    struct hf_driver_reply reply = look(&request);
    assert_true(reply.recheck.in_part && strstr(reply.text, "is read-only"));
    server_query(&request, "SELECT pg_promote()", NULL, 0);
    expect_found(&request, HF_EXAMINE_SERVES, "");
    server_must_stop(&request);
}

static int keep(void *user, const struct hf_driver_reply *reply)
{
    *(struct hf_driver_reply *)user = *reply;
    return 0;
}

/* Told where the data is, for those who cannot read it. */
static void test_version_of_the_data(void **state)
{
    struct hf_driver_request request = server_request('a');
    struct hf_driver_reply reply;
    char folder[] = "/tmp/hf-version-XXXXXX";
    (void)state;
    assert_non_null(mkdtemp(folder));
    assert_int_equal(chmod(folder, 0755), 0);
    (void)snprintf(request.engine.data, sizeof(request.engine.data), "%s", folder);
    server_write(&request, "PG_VERSION", "14\n");
    request.op = HF_OP_USES;
    request.disk_count = 0;
    for (unsigned here = 0; here < 2; here++) {
        request.here = here;
        hf_driver_run(&request, keep, &reply);
        assert_int_equal(reply.status, HF_DRV_OK);
        assert_int_equal(reply.uses.data_version, here ? 14 : 0);
    }
    (void)snprintf(request.engine.data, sizeof(request.engine.data), "%s/PG_VERSION", folder);
    assert_int_equal(unlink(request.engine.data), 0);
    assert_int_equal(rmdir(folder), 0);
}

static int end_servers(void **state)
{
    struct hf_driver_request request = server_request('a');
    (void)state;
    (void)server_stop(&request, HF_STOP_KILL);
    return 0;
}

static int tests(void)
{
    const struct CMUnitTest all[] = {
        cmocka_unit_test(test_settings_are_tried),
        cmocka_unit_test(test_missing_paths_are_doubted),
        cmocka_unit_test(test_version_of_the_data),
        cmocka_unit_test_teardown(test_rules_are_tried, end_servers),
        cmocka_unit_test_teardown(test_lost_commits_are_told, end_servers),
        cmocka_unit_test_teardown(test_a_slip_is_seen_while_it_serves, end_servers),
        cmocka_unit_test_teardown(test_buffers_that_a_node_has_no_memory_for, end_servers),
        cmocka_unit_test_teardown(test_certificates, end_servers),
        cmocka_unit_test_teardown(test_a_standby_of_nobody_is_told, end_servers),
        cmocka_unit_test_teardown(test_slips_that_only_a_start_shows, end_servers),
    };
    return cmocka_run_group_tests(all, NULL, NULL);
}

int main(void)
{
    return geteuid() == 0 ? servers_supervise(tests) : 77;
}
