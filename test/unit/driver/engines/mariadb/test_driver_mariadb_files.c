/*
 * test_driver_mariadb_files.c - what MariaDB's own files and settings say, against what an instance
 * needs; what validate is told of it; and a stop before they are read.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/file.h"
#include "driver/engines/examine.h"
#include "test_driver_mariadb_server.h"

/* What my.cnf says, as Debian's own does, must not keep clients out or commits from the disk. */
static void test_file_of_the_data_directory(void **state)
{
    struct hf_driver_request request = mariadb_request();
    char path[160], value[64];
    (void)state;
    (void)snprintf(path, sizeof(path), "%s/my.cnf", request.engine.data);
    mariadb_write(path, "[mysqld]\nskip-networking\nbind-address = 127.0.0.1\nport = 3307\n"
                        "socket = /run/other.sock\ndatadir = /var/lib/mysql\nlog-bin\n"
                        "log_error = /var/log/other.log\n");
    (void)mariadb_must_start(&request);
    mariadb_query(&request,
                  "SELECT CONCAT_WS(' ', @@skip_networking, @@bind_address, @@port, @@log_bin, "
                  "@@sync_binlog)",
                  value, sizeof(value), NULL);
    assert_string_equal(value, "OFF 127.0.0.2 3306 ON 1");
    mariadb_must_stop(&request);
    mariadb_settings(&request, "sync-binlog = 7");
    (void)mariadb_must_start(&request);
    mariadb_query(&request, "SELECT @@sync_binlog", value, sizeof(value), NULL);
    assert_string_equal(value, "7");
    mariadb_must_stop(&request);
    mariadb_write(path, "[mysqld]\nlog_error = /var/log/other.log\nno_such_thing = 1\n");
    struct mariadb_replies replies = mariadb_start(&request, 0);
    assert_int_equal(replies.last.status, HF_DRV_ENGINE_EXIT);
    expect_part(replies.last.text, "unknown variable 'no_such_thing=1'");
    assert_int_equal(access("/var/log/other.log", F_OK), -1);
    assert_int_equal(unlink(path), 0);
}

/* Its whole disk is the data, as /var/lib/mysql often is. */
static void test_data_at_the_mount_point(void **state)
{
    struct hf_driver_request request = mariadb_request();
    char path[160], value[256];
    const char *const bind[] = {"mount", "--bind", request.engine.data, request.engine.data, NULL};
    const char *const unbind[] = {"umount", request.engine.data, NULL};
    (void)state;
    (void)snprintf(path, sizeof(path), "%s/lost+found", request.engine.data);
    assert_int_equal(mkdir(path, 0700), 0);
    (void)snprintf(request.disks[request.disk_count++].mount, HF_DRIVER_PATH_MAX, "%s",
                   request.engine.data);
    run(bind);
    (void)mariadb_must_start(&request);
    mariadb_query(&request,
                  "SELECT GROUP_CONCAT(schema_name ORDER BY schema_name) FROM "
                  "information_schema.schemata WHERE schema_name LIKE '%lost%' OR "
                  "schema_name = 'mysql'",
                  value, sizeof(value), NULL);
    assert_string_equal(value, "mysql");
    mariadb_must_stop(&request);
    run(unbind);
    struct mariadb_replies replies = mariadb_start(&request, 0);
    assert_int_equal(replies.last.status, HF_DRV_FAILED);
    expect_part(replies.last.text, "no disk is mounted at");
    assert_int_equal(rmdir(path), 0);
}

/* Another instance comes to this node, and this one's temporary tables stay. */
static void test_temporary_files_are_its_own(void **state)
{
    struct hf_driver_request request = mariadb_request(), other = request;
    const char *const copy[] = {"cp", "-a", request.engine.data, other.engine.data, NULL};
    struct hf_mariadb client;
    (void)state;
    other.instance[strlen(other.instance) - 1] = 'b';
    (void)snprintf(other.address, sizeof(other.address), "127.0.0.3");
    (void)snprintf(other.engine.data, sizeof(other.engine.data), "%s/other", servers_folder());
    run(copy);
    (void)mariadb_must_start(&request);
    mariadb_query(&request, "CREATE TEMPORARY TABLE mysql.t (a INT) ENGINE=Aria", NULL, 0, &client);
    (void)mariadb_must_start(&other);
    assert_int_equal(
        hf_mariadb_ask(&client, "DROP TEMPORARY TABLE mysql.t", hf_monotonic_ms() + 30000),
        HF_ANSWER_YES);
    hf_mariadb_close(&client);
    mariadb_must_stop(&other);
    mariadb_must_stop(&request);
}

static int stop_amid_its_file(void *user, const struct hf_driver_reply *reply)
{
    const struct hf_driver_request *request = user;
    if (!reply->more)
        return 0;
    char begun[HF_DRIVER_PATH_MAX + 16];
    uint64_t until_ms = hf_monotonic_ms() + 60000;
    (void)snprintf(begun, sizeof(begun), "%s/begun.txt", request->engine.data);
    while (unlink(begun) < 0) {
        assert_true(hf_monotonic_ms() < until_ms);
        (void)usleep(10000);
    }
    struct hf_driver_reply stopped = mariadb_stop(request, HF_STOP_PLANNED);
    assert_int_equal(stopped.status, HF_DRV_OK);
    expect_part(stopped.text, "during startup");
    assert_false(server_runs(request));
    return -EPIPE;
}

/* It hears no signal and answers nobody before its file is done, long before the time for a stop is
 * over. */
static void test_stop_while_it_starts(void **state)
{
    struct hf_driver_request request = mariadb_request();
    char path[128], setting[192];
    (void)state;
    (void)snprintf(path, sizeof(path), "%s/slow.sql", servers_folder());
    mariadb_write(path, "SELECT 1 INTO OUTFILE 'begun.txt';\n"
                        "DO SLEEP(4);\nDO SLEEP(4);\nDO SLEEP(4);\nDO SLEEP(4);\nDO SLEEP(4);\n");
    (void)snprintf(setting, sizeof(setting), "init_file = %s", path);
    mariadb_settings(&request, setting);
    request.deadline_ms = 60000;
    hf_mariadb_start(&request, stop_amid_its_file, &request);
}

/* ---- What validate is told ---- */

static void expect_found(const struct hf_driver_request *request, enum hf_examination what,
                         const char *found)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    assert_int_equal(hf_engine_examine(request, what, hf_monotonic_ms() + 30000, &out), 0);
    expect_part(out.data, found);
    if (!found[0])
        assert_string_equal(out.data, "");
}

static void test_settings_are_tried(void **state)
{
    static const char *const cases[][2] = {
        {"max_connections = 50\ninnodb_buffer_pool_size = 1G", ""},
        {"loose_no_such = 1", ""},
        {"max_conections = 50", "unknown variable 'max_conections=50'"},
        {"innodb_buffer_pool_size = 2X", "Unknown suffix 'X'"},
        {"sql_mode = STRICT", "Error while setting value 'STRICT' to 'sql_mode'"},
        {"port = 1", "is managed by Holdfast"},
    };
    struct hf_driver_request request = mariadb_request();
    char path[160];
    (void)state;
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        mariadb_settings(&request, cases[c][0]);
        expect_found(&request, HF_EXAMINE_SETTINGS, cases[c][1]);
    }
    mariadb_settings(&request, "sort_buffer_size = 4M");
    (void)snprintf(request.engine.degraded, sizeof(request.engine.degraded), "sort_bufer = 1M");
    expect_found(&request, HF_EXAMINE_SETTINGS, "unknown variable 'sort_bufer=1M'");
    request.engine.degraded[0] = '\0';
    (void)snprintf(path, sizeof(path), "%s/my.cnf", request.engine.data);
    mariadb_write(path, "[mysqld]\nkey_bufer=1\n");
    expect_found(&request, HF_EXAMINE_SETTINGS, "unknown variable 'key_bufer=1'");
    assert_int_equal(chmod(path, 0600), 0); /* as root's editor leaves it */
    expect_found(&request, HF_EXAMINE_SETTINGS, "Could not open required defaults file");
    mariadb_write(path, "key_buffer=1M\n");
    assert_int_equal(chmod(path, 0644), 0);
    expect_found(&request, HF_EXAMINE_SETTINGS, "Found option without preceding group");
    mariadb_write(path, "[mysqld]\nkey_bufer=1\n");
    struct hf_driver_reply reply = {0};
    request.deadline_ms = 60000;
    hf_engine_recheck(&request, &reply);
    expect_part(reply.text, "unknown variable 'key_bufer=1'");
    request.print = reply.recheck.print;
    mariadb_write(path, "[mysqld]\nkey_buffer=1M\n");
    hf_engine_recheck(&request, &reply);
    assert_string_equal(reply.text, "");
    assert_false(reply.recheck.same);
    assert_int_equal(unlink(path), 0);
}

static void give(const struct hf_driver_request *request, const char *name, const char *user)
{
    char path[HF_DRIVER_PATH_MAX + 32], owner[80];
    (void)snprintf(path, sizeof(path), "%s/%s", request->engine.data, name);
    (void)snprintf(owner, sizeof(owner), "%s:", user);
    run((const char *const[]){"chown", owner, path, NULL});
}

/* The server is the judge: it starts with none of these. */
static void test_slips_that_only_a_start_shows(void **state)
{
    static const char *const cases[][2] = {
        {"tmpdir = /no/folder", "tmpdir /no/folder: No such"},
        {"log_bin = logs/bin", "/logs: No such"},
        {"init_file = /no/file", "init-file /no/file: No such"},
        {"ssl_cert = cert.pem", "/cert.pem: No such"},
        {"ssl_ca = ca.pem", "/ca.pem: No such"},
        {"secure_file_priv = /no/folder", "secure-file-priv does not exist"},
    };
    struct hf_driver_request request = mariadb_request(), slipped = request;
    (void)state;
    mariadb_settings(&request, "ssl_cert = cert.pem\nssl = 0\nlog_bin = bin");
    (void)mariadb_must_start(&request);
    expect_found(&request, HF_EXAMINE_SETTINGS, "");
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        mariadb_settings(&slipped, cases[c][0]);
        expect_found(&slipped, HF_EXAMINE_SETTINGS, cases[c][1]);
    }
    char rule[8] = "", one_piece[64];
    (void)hf_file_text("/proc/sys/vm/overcommit_memory", rule, sizeof(rule));
    mariadb_query(&request, "SHOW VARIABLES LIKE 'innodb_buffer_pool_size_max'", one_piece,
                  sizeof(one_piece), NULL);
    mariadb_settings(&slipped, "innodb_buffer_pool_size = 7T");
    expect_found(&slipped, HF_EXAMINE_SETTINGS, one_piece[0] && rule[0] != '1' ? "7 TiB" : "");
    mariadb_query(&request, "CREATE DATABASE restored", NULL, 0, NULL);
    expect_found(&request, HF_EXAMINE_SERVES, "");
    give(&request, "restored", "root"); /* it starts, and has no such tables */
    expect_found(&request, HF_EXAMINE_SERVES, "/restored (chown -R ");
    expect_found(&request, HF_EXAMINE_SETTINGS, "");
    give(&request, "restored", request.engine.user);
    struct hf_driver_reply reply = {0};
    request.deadline_ms = 60000;
    request.here = true;
    request.disk_count = 1; /* a mount that has nothing of it */
    (void)snprintf(request.disks[0].mount, sizeof(request.disks[0].mount), "/proc");
    hf_engine_recheck(&request, &reply);
    assert_true(reply.recheck.stays && !reply.recheck.whole);
    request.disk_count = 0;
    give(&request, "ibdata1", "root");
    expect_found(&request, HF_EXAMINE_SETTINGS, "/ibdata1 (chown -R ");
    mariadb_must_stop(&request);
    assert_int_equal(mariadb_start(&request, 0).last.status, HF_DRV_ENGINE_EXIT);
    give(&request, "ibdata1", request.engine.user);
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        mariadb_settings(&slipped, cases[c][0]);
        if (mariadb_start(&slipped, 0).last.status != HF_DRV_ENGINE_EXIT)
            fail_msg("it starts with %s", cases[c][0]);
    }
}

/* From beside this program to where the server may read it. */
static void take_plugin(void)
{
    char path[PATH_MAX], copy[160];
    ssize_t length = readlink("/proc/self/exe", path, sizeof(path) - 32);
    assert_true(length > 0);
    path[length] = '\0';
    (void)strcpy(strrchr(path, '/'), "/mariadb_plugin.so");
    (void)snprintf(copy, sizeof(copy), "%s/mariadb_plugin.so", servers_folder());
    int from = open(path, O_RDONLY | O_CLOEXEC);
    int to = open(copy, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    assert_true(from >= 0 && to >= 0);
    assert_true(sendfile(to, from, NULL, 1 << 24) > 0);
    assert_int_equal(close(from) | close(to), 0);
}

/* Its program alone does not know the settings of what was installed in the server. */
static void test_settings_of_plugins(void **state)
{
    struct hf_driver_request request = mariadb_request();
    char path[160], folder[192];
    (void)state;
    take_plugin();
    (void)snprintf(folder, sizeof(folder), "plugin_dir = %s", servers_folder());
    mariadb_settings(&request, folder);
    (void)mariadb_must_start(&request);
    mariadb_query(&request, "INSTALL SONAME 'mariadb_plugin'", NULL, 0, NULL);
    (void)snprintf(path, sizeof(path), "%s/mariadb_plugin.so", servers_folder());
    assert_int_equal(unlink(path), 0); /* it would start all the same */
    expect_found(&request, HF_EXAMINE_SETTINGS, "");
    take_plugin();
    (void)snprintf(path, sizeof(path), "%s/my.cnf", request.engine.data);
    mariadb_write(path, "[mysqld]\nhf_parser_on=1\n");
    expect_found(&request, HF_EXAMINE_SETTINGS, "");
    mariadb_write(path, "[mysqld]\nhf_parser_on=1\nkey_bufer=1\n");
    expect_found(&request, HF_EXAMINE_SETTINGS, "unknown variable 'key_bufer=1'");
    mariadb_query(&request, "UNINSTALL SONAME 'mariadb_plugin'", NULL, 0, NULL);
    expect_found(&request, HF_EXAMINE_SETTINGS, "unknown variable 'hf_parser_on=1'");
    mariadb_must_stop(&request);
    assert_int_equal(unlink(path), 0);
}

static int until_doubts(void *user, const struct hf_driver_reply *reply)
{
    assert_true(++*(unsigned *)user < 600);
    return reply->probe.doubts ? -EPIPE : 0;
}

static void test_lost_commits_are_told(void **state)
{
    struct hf_driver_request request = mariadb_request();
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    char path[160];
    (void)state;
    hf_strbuf_init(&out);
    assert_int_equal(hf_engine_examine(&request, HF_EXAMINE_DURABLE, 0, &out), -ENOENT);
    (void)snprintf(path, sizeof(path), "%s/my.cnf", request.engine.data);
    mariadb_write(path, "[mysqld]\nlog-bin\n");
    (void)mariadb_must_start(&request);
    expect_found(&request, HF_EXAMINE_DURABLE, "");
    mariadb_query(&request, "SET GLOBAL sync_binlog = 0", NULL, 0, NULL);
    expect_found(&request, HF_EXAMINE_DURABLE, "sync_binlog is 0 (SQL)");
    unsigned turns = 0;
    request.interval_ms = request.log_interval_ms = 50;
    hf_mariadb_probe(&request, until_doubts, &turns);
    mariadb_must_stop(&request);
    mariadb_write(path, "[mysqld]\ninnodb_flush_log_at_trx_commit=0\n");
    (void)mariadb_must_start(&request);
    expect_found(&request, HF_EXAMINE_DURABLE, "innodb_flush_log_at_trx_commit is 0 (CONFIG)");
    mariadb_must_stop(&request);
    assert_int_equal(unlink(path), 0);
}

static void test_files_that_are_read_elsewhere(void **state)
{
    struct hf_driver_request request = mariadb_request();
    char path[128], setting[192];
    (void)state;
    (void)snprintf(path, sizeof(path), "%s/first.sql", servers_folder());
    mariadb_write(path, "DO 1;\n");
    (void)snprintf(setting, sizeof(setting), "init_file = %s", path);
    mariadb_settings(&request, setting);
    (void)mariadb_must_start(&request);
    request.disk_count = 1; /* a mount that has nothing of it */
    (void)snprintf(request.disks[0].mount, sizeof(request.disks[0].mount), "/proc");
    expect_found(&request, HF_EXAMINE_FILES, "init_file /var/tmp/");
    expect_found(&request, HF_EXAMINE_NEEDS, "init_file /var/tmp/");
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    assert_int_equal(hf_engine_examine(&request, HF_EXAMINE_NEEDS, hf_monotonic_ms() + 30000, &out),
                     0);
    assert_null(strstr(out.data, "tmpdir")); /* each node makes one */
    const char *version = strstr(out.data, "major-version 1");
    assert_non_null(version);
    (void)snprintf(request.needs, sizeof(request.needs), "%.*s", (int)strcspn(version, "\n") + 1,
                   version);
    expect_found(&request, HF_EXAMINE_LACKS, "");
    (void)snprintf(request.needs, sizeof(request.needs), "%.16s\n", version); /* a released node */
    expect_found(&request, HF_EXAMINE_LACKS, "");
    request.engine.version = (uint16_t)strtoul(strchr(version, ' '), NULL, 10);
    (void)snprintf(request.needs, sizeof(request.needs), "%.16s.2\n", version);
    expect_found(&request, HF_EXAMINE_LACKS, "would irreversibly upgrade");
    (void)snprintf(request.needs, sizeof(request.needs), "%.16s.99\n", version);
    expect_found(&request, HF_EXAMINE_LACKS, "last used by version");
    request.engine.version = 0;
    (void)snprintf(request.needs, sizeof(request.needs), "major-version 9\n");
    expect_found(&request, HF_EXAMINE_LACKS, "would irreversibly upgrade the data from version 9");
    (void)snprintf(request.needs, sizeof(request.needs), "major-version 99\n");
    expect_found(&request, HF_EXAMINE_LACKS, "last used by version 99");
    request.needs[0] = '\0';
    mariadb_must_stop(&request);
    (void)snprintf(setting, sizeof(setting), "tmpdir = %s", request.engine.data);
    mariadb_settings(&request, setting);
    request.disk_count = 0;
    (void)mariadb_must_start(&request);
    request.disk_count = 1;
    expect_found(&request, HF_EXAMINE_NEEDS, "\ntmpdir /var/tmp/");
    mariadb_must_stop(&request);
}

static int all(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_file_of_the_data_directory, mariadb_end),
        cmocka_unit_test_teardown(test_data_at_the_mount_point, mariadb_end),
        cmocka_unit_test_teardown(test_temporary_files_are_its_own, mariadb_end),
        cmocka_unit_test_teardown(test_stop_while_it_starts, mariadb_end),
        cmocka_unit_test(test_settings_are_tried),
        cmocka_unit_test_teardown(test_settings_of_plugins, mariadb_end),
        cmocka_unit_test_teardown(test_lost_commits_are_told, mariadb_end),
        cmocka_unit_test_teardown(test_files_that_are_read_elsewhere, mariadb_end),
        cmocka_unit_test_teardown(test_slips_that_only_a_start_shows, mariadb_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

int main(void)
{
    if (geteuid() != 0 || !hf_program_find(HF_ENGINE_MARIADB, "", 0, NULL).installed)
        return 77;
    return servers_supervise(all);
}
