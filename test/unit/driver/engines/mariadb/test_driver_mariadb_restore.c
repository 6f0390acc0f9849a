/* Archiving and restore against a real MariaDB server: a restore returns the source's values. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "daemon/words/orders.h"
#include "driver/engines/mariadb/backup_tool.h"
#include "driver/engines/mariadb/shipper.h"
#include "test_driver_mariadb_server.h"

static const struct hf_shipper *const shipper = &hf_mariadb_shipper;
static struct hf_driver_request source;
static struct hf_ship_path home;
static json_t *order;

static const char *sql(const char *statement)
{
    static char value[64];
    mariadb_query(&source, statement, value, sizeof(value), NULL);
    return value;
}

static struct hf_ship_path at_home(const char *name)
{
    return hf_ship_path("%s/%s", home.text, name);
}

/* Runs a job in a process of its own, as holdfast-ship does, and returns its changes to data. */
static json_t *job(int (*work)(struct hf_ship *ship, json_t *data), json_t *data)
{
    (void)fflush(NULL);
    pid_t pid = fork();
    if (pid == 0) {
        struct hf_ship ship;
        hf_ship_init(&ship, order);
        bool failed = shipper->connect(&ship) < 0 || work(&ship, data) < 0 ||
                      json_dump_file(data, at_home("result").text, 0) < 0;
        if (failed)
            print_error("%s\n", ship.error.text);
        if (ship.server && kill(ship.server, SIGKILL) == 0)
            (void)hf_ship_wait(ship.server);
        exit(failed);
    }
    json_decref(data);
    assert_int_equal(hf_ship_wait(pid), 0);
    return json_load_file(at_home("result").text, 0, NULL);
}

static int back_up(struct hf_ship *ship, json_t *data)
{
    int r = shipper->base(ship, at_home("base").text, data);
    return r < 0 ? r : hf_ship_write(data, at_home("base").text, HF_SHIP_BASE, true, &ship->error);
}

static int archive(struct hf_ship *ship, json_t *data)
{
    (void)data;
    return shipper->push(ship);
}

static int mark(struct hf_ship *ship, json_t *cut)
{
    bool failed = shipper->aim(ship) < 0 || shipper->cut(ship) < 0 || shipper->seal(ship, cut) < 0;
    return failed ? -1 : shipper->push(ship);
}

static int restore(struct hf_ship *ship, json_t *data)
{
    static struct hf_ship_path into;
    into = at_home("restore-XXXXXX");
    ship->into = mkdtemp(into.text);
    if (shipper->unpack(ship, at_home("base").text) < 0 ||
        shipper->recover(ship, json_object_get(data, "cut")) < 0)
        return -1;
    return shipper->query(ship, hf_json_text(data, "query"), json_object_get(data, "rows"));
}

static void expect_restored(json_t *cut, const char *query, const char *value)
{
    json_auto_t *data =
        job(restore, json_pack("{s:O, s:s, s:[]}", "cut", cut, "query", query, "rows"));
    assert_string_equal(hf_ship_cell(json_object_get(data, "rows"), 0, 0), value);
}

static struct hf_mariadb session; /* has a temporary table that is older than the base backup */

static void in_session(const char *statement)
{
    if (hf_mariadb_ask(&session, statement, hf_monotonic_ms() + 120000) != HF_ANSWER_YES)
        fail_msg("%s: %s", statement, session.text);
}

/* Uses the daemon's functions, so that engine.settings reaches the restore as in a cluster. */
static json_t *make_order(void)
{
    static struct hf_spec spec;
    struct hf_instance_spec *instance = &spec.instances[0];
    (void)snprintf(instance->name, sizeof(instance->name), "a");
    (void)snprintf(instance->engine.settings, sizeof(instance->engine.settings),
                   "%.200s\nreport_password = hidden", source.engine.settings);
    json_auto_t *cluster = hf_order_cluster(&spec);
    json_auto_t *part = json_pack("{s:s, s:s}", "user", SERVER_USER, "way", "commands");
    json_t *made = hf_order_marked(cluster, "a", part);
    assert_null(strstr(hf_json_text(json_object_get(made, "settings"), "a"), "hidden"));
    (void)json_object_update_new(made, json_pack("{s:s, s:s, s:o, s:o}", "serves", source.instance,
                                                 "data", source.engine.data, "archive",
                                                 json_sprintf("cp %%p %s/%%f", home.text), "fetch",
                                                 json_sprintf("cp %s/%%f %%p", home.text)));
    return made;
}

static int set_up(void **state)
{
    (void)state;
    source = mariadb_request();
    home = hf_ship_path("%s/archive", servers_folder());
    (void)snprintf(source.engine.ship, sizeof(source.engine.ship), "commands");
    mariadb_settings(&source, "innodb_log_file_size = 16M\ndefault_week_format = 3");
    mariadb_write(hf_ship_path("%s/my.cnf", source.engine.data).text,
                  "[mariadb]\ndiv-precision-increment = 8\nbinlog_format = MIXED\n"
                  "default_time_zone = +02:00\nmax_connections = 40\n");
    run((const char *[]){"install", "-d", "-o", SERVER_USER, home.text, NULL});
    order = make_order();
    (void)mariadb_must_start(&source);
    sql("DROP USER IF EXISTS root@localhost, " SERVER_USER "@localhost");
    sql("CREATE DATABASE d");
    sql(hf_ship_path("CREATE TABLE d.far DATA DIRECTORY = '%s' SELECT 1 AS n", home.text).text);
    mariadb_query(&source, "CREATE TEMPORARY TABLE d.scratch SELECT 7 AS n", NULL, 0, &session);
    json_decref(job(back_up, json_object()));
    return 0;
}

static int tear_down(void **state)
{
    hf_mariadb_close(&session);
    json_decref(order);
    return mariadb_end(state);
}

static void jobs_close_their_connection(void **state)
{
    (void)state;
    json_decref(job(shipper->look, json_object()));
    uint64_t until_ms = hf_monotonic_ms() + 30000;
    while (strcmp(sql("SELECT COUNT(*) FROM information_schema.processlist"), "2") != 0)
        assert_true(hf_monotonic_ms() < until_ms);
    assert_string_equal(sql("SELECT variable_value FROM information_schema.global_status "
                            "WHERE variable_name = 'ABORTED_CLIENTS'"),
                        "0");
}

static void statements_replay_with_the_settings(void **state)
{
    const char *query = "SELECT CONCAT_WS(' ', v, @@time_zone, @@max_connections) FROM d.calc";
    (void)state;
    sql("CREATE TABLE d.calc (v TEXT)");
    sql("SET GLOBAL binlog_format = MIXED");
    sql("INSERT INTO d.calc VALUES (CONCAT(WEEK('2026-12-23'), ' ', 1 / 3))");
    sql("SET GLOBAL binlog_format = ROW, GLOBAL time_zone = '+03:00'");
    json_auto_t *cut = job(mark, json_object());
    expect_restored(cut, query, "52 0.33333333 +03:00 151");
    (void)json_object_del(cut, "settings"); /* as in a restore point of an earlier version */
    expect_restored(cut, query, "52 0.33333333 +02:00 151");
}

static void session_state_is_not_needed(void **state)
{
    (void)state;
    in_session("SET innodb_strict_mode = 0, default_week_format = 0");
    in_session("SELECT CONCAT('CREATE TABLE d.wide (', GROUP_CONCAT('c', seq, ' VARCHAR(60)'), "
               "') CHARSET latin1') INTO @wide FROM d.seq_1_to_200");
    in_session("EXECUTE IMMEDIATE @wide");
    in_session("INSERT INTO d.wide (c1, c2) SELECT n, WEEK('2026-12-23') FROM d.scratch");
    json_auto_t *cut = job(mark, json_object());
    expect_restored(cut, "SELECT CONCAT(c1, ' ', c2) FROM d.wide", "7 51");
}

static void external_tables_stay_with_the_source(void **state)
{
    (void)state;
    sql(hf_ship_path("CREATE TABLE d.later DATA DIRECTORY = '%s' SELECT 20 AS n", home.text).text);
    sql("UPDATE d.far SET n = n + 1");
    json_auto_t *cut = job(mark, json_object());
    sql("UPDATE d.far SET n = 5");
    sql("FLUSH TABLES d.far FOR EXPORT");
    expect_restored(cut, "SELECT far.n + later.n FROM d.far, d.later", "22");
    expect_restored(cut,
                    "SELECT COUNT(*) FROM information_schema.innodb_sys_tablespaces WHERE name "
                    "LIKE 'd/%' AND filename LIKE '/%'",
                    "0");
}

/* One statement logs 36 MB of rows for two tables, and is replayed as three BINLOG commands. */
static void large_statements_replay_in_pieces(void **state)
{
    (void)state;
    sql("CREATE TABLE d.big (n INT PRIMARY KEY, v MEDIUMTEXT)");
    sql("CREATE TABLE d.audit (n INT PRIMARY KEY)");
    sql("CREATE TRIGGER d.t AFTER INSERT ON d.big FOR EACH ROW INSERT INTO d.audit SET n = NEW.n");
    in_session("INSERT INTO d.big SELECT seq, REPEAT('x', 100000) FROM d.seq_1_to_360");
    sql("INSERT INTO d.big VALUES (0, 'last')");
    json_auto_t *cut = job(mark, json_object());
    expect_restored(
        cut, "SELECT CONCAT(COUNT(*), ' ', SUM(LENGTH(v))) FROM d.big JOIN d.audit USING (n)",
        "361 36000004");

    struct hf_ship ship = {.user = SERVER_USER};
    struct hf_ship_path file = at_home(hf_json_text(cut, "file"));
    assert_int_equal(hf_mariadb_split(&ship, file.text, 4, &(unsigned long long){LLONG_MAX}), 0);
    const char *count = "test $(mariadb-binlog --no-defaults --verify-binlog-checksum $0 | "
                        "grep -c STMT_END_F) = 4";
    run((const char *[]){"sh", "-c", count, file.text, NULL});
}

static int locate(struct hf_ship *ship, json_t *point)
{
    if (mark(ship, json_object_get(point, "end")) < 0)
        return -1;
    ship->home = home.text;
    return shipper->locate(ship, hf_wall_ms() - 500000, point) == 1 ? 0 : -1;
}

/* With SET timestamp, a statement is logged as if it had run for 1000 s. */
static void statements_that_end_after_the_target_are_left_out(void **state)
{
    (void)state;
    assert_int_equal(symlink(".", at_home("log").text), 0);
    sql("CREATE TABLE d.early (n INT)");
    sql("CREATE TABLE d.myisam (n INT) ENGINE MyISAM");
    sql("CREATE TABLE d.aria (n INT) ENGINE Aria");
    const char *const cases[][3] = {
        {"INSERT INTO d.myisam VALUES (1)", "SELECT COUNT(*) FROM d.myisam JOIN d.early", "0"},
        {"INSERT INTO d.aria VALUES (1)", "SELECT COUNT(*) FROM d.aria JOIN d.early", "0"},
        {"DROP TABLE d.early", "SELECT COUNT(*) FROM d.early", "3"}};
    for (size_t n = 0; n < sizeof(cases) / sizeof(cases[0]); n++) {
        in_session("SET timestamp = UNIX_TIMESTAMP() - 1000");
        in_session("FLUSH LOCAL BINARY LOGS"); /* no transaction commits before its file begins */
        json_t *start = job(shipper->point, json_pack("{s:{}}", "end"));
        in_session("INSERT INTO d.early VALUES (1)");
        in_session(cases[n][0]);
        in_session("SET timestamp = DEFAULT");
        json_auto_t *cut = job(locate, start);
        expect_restored(cut, cases[n][1], cases[n][2]);
    }
}

static void my_cnf_is_archived(void **state)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    (void)state;
    hf_strbuf_init(&text);
    json_auto_t *files = job(shipper->config_files, json_object());
    hf_ship_from_hex(hf_json_text(files, "my.cnf"), &text);
    assert_non_null(strstr(text.data, "\nmax_connections = 40\n"));
}

/* The server does not rotate its log after the expiry is set, so only Holdfast can apply it. */
static void archived_logs_expire(void **state)
{
    struct hf_ship_path first = hf_ship_path("%s/binlog.000001", source.engine.data);
    (void)state;
    sql("FLUSH LOCAL BINARY LOGS");
    run((const char *[]){"touch", "-d", "2 hours ago", first.text, NULL});
    json_decref(job(archive, json_object()));
    sql("FLUSH LOCAL BINARY LOGS");
    assert_int_equal(access(first.text, F_OK), 0);
    sql("SET GLOBAL binlog_expire_logs_seconds = 3600");
    json_decref(job(archive, json_object()));
    assert_string_equal(sql("SHOW BINARY LOGS"), "binlog.000002");
}

static void flip_byte(const char *path, long offset)
{
    FILE *file = fopen(path, "r+e");
    assert_non_null(file);
    assert_int_equal(fseek(file, offset, offset < 0 ? SEEK_END : SEEK_SET), 0);
    int byte = fgetc(file);
    assert_int_equal(fseek(file, -1, SEEK_CUR), 0);
    assert_int_not_equal(fputc(byte ^ 1, file), EOF);
    assert_int_equal(fclose(file), 0);
}

static int restore_fails(struct hf_ship *ship, json_t *data)
{
    return restore(ship, data) < 0 && strstr(ship->error.text, "binary log") ? 0 : -1;
}

static void damaged_logs_are_detected(void **state)
{
    struct hf_ship ship = {.user = SERVER_USER};
    (void)state;
    sql("INSERT INTO d.calc VALUES (REPEAT('x', 1000))");
    json_auto_t *cut = job(mark, json_object());
    struct hf_ship_path log = at_home(hf_json_text(cut, "file"));
    assert_false(shipper->log_is_corrupt(&ship, log.text));
    flip_byte(log.text, -500);
    assert_true(shipper->log_is_corrupt(&ship, log.text));
    json_decref(job(restore_fails, json_pack("{s:O, s:s}", "cut", cut, "query", "SELECT 1")));
    flip_byte(log.text, -500);
    run((const char *[]){"truncate", "-s", "-500", log.text, NULL});
    /* The archiver also switches files by time, so it may have archived the next one already. */
    struct hf_ship_path next =
        hf_ship_path("%.*s.%06u", (int)(strrchr(log.text, '.') - log.text), log.text,
                     (unsigned)strtoul(strrchr(log.text, '.') + 1, NULL, 10) + 1);
    bool hidden = rename(next.text, at_home("hidden").text) == 0;
    assert_false(shipper->log_is_corrupt(&ship, log.text)); /* could be the result of a crash */
    assert_true(!hidden || rename(at_home("hidden").text, next.text) == 0);
    json_decref(job(mark, json_object()));
    assert_true(shipper->log_is_corrupt(&ship, log.text));
}

static void damaged_pages_are_detected(void **state)
{
    struct hf_ship ship = {.user = SERVER_USER};
    (void)state;
    sql("CREATE TABLE d.zipped ROW_FORMAT = COMPRESSED SELECT 1 AS n");
    sql("CREATE TABLE d.packed PAGE_COMPRESSED = 1 SELECT 1 AS n");
    sql("FLUSH TABLES d.zipped, d.packed, d.calc FOR EXPORT");
    sql("CREATE TABLE d.unflushed SELECT 1 AS n");
    assert_int_equal(hf_ship_remove(at_home("base").text), 0);
    json_decref(job(back_up, json_object()));
    assert_string_equal(shipper->base_is_corrupt(&ship, at_home("base").text, NULL).text, "");
    flip_byte(at_home("base/d/calc.ibd").text, 3 * 16384 + 200);
    assert_string_equal(shipper->base_is_corrupt(&ship, at_home("base").text, NULL).text,
                        "d/calc.ibd");

    const char *limit = NULL;
    ship.into = home.text;
    assert_int_equal(rename(at_home("base").text, at_home("data").text), 0);
    assert_true(shipper->verify_external(&ship, &limit) < 0);
    flip_byte(at_home("data/d/calc.ibd").text, 3 * 16384 + 200);
    assert_int_equal(shipper->verify_external(&ship, &limit), 0);
    assert_non_null(limit);
}

static int restore_in_place(struct hf_ship *ship, json_t *data)
{
    if (restore(ship, data) < 0)
        return -1;
    hf_ship_set_text(data, "into", ship->into);
    return shipper->keep_settings(ship);
}

/* Neither my.cnf nor the settings of the restore have these values. */
static void a_backup_carries_its_file_format(void **state)
{
    static const char install[] =
        "rm -r $0/* $1/* && TMPDIR=$1 mariadb-install-db --no-defaults --datadir=$0 "
        "--user=" SERVER_USER " $(echo \"$2\" | sed 's/ //g; s/^/--/') > /dev/null 2>&1";
    (void)state;
    (void)mariadb_stop(&source, HF_STOP_KILL);
    mariadb_settings(&source, "innodb_page_size = 8k\ninnodb_undo_tablespaces = 2\n"
                              "innodb_data_file_path = one:8M;two:8M:autoextend\n"
                              "lower_case_table_names = 1\ninnodb_log_file_size = 16M");
    struct hf_ship_path undo = hf_ship_path("%s/undo", servers_folder());
    mariadb_settings(
        &source,
        hf_ship_path("%s\ninnodb_undo_directory = %s", source.engine.settings, undo.text).text);
    run(HF_ARGV("install", "-d", "-o", SERVER_USER, undo.text));
    run(HF_ARGV("sh", "-c", install, source.engine.data, home.text, source.engine.settings));
    mariadb_write(hf_ship_path("%s/my.cnf", source.engine.data).text,
                  "[mysqld]\nmax_connections = 40");
    (void)mariadb_must_start(&source);
    sql("CREATE DATABASE D");
    json_decref(job(back_up, json_object()));
    sql("CREATE TABLE D.Mixed SELECT 7 AS n");
    run(HF_ARGV("chmod", "0", undo.text)); /* the restore must not use the source's files */
    json_auto_t *data =
        job(restore_in_place, json_pack("{s:o, s:s, s:[]}", "cut", job(mark, json_object()),
                                        "query", "SELECT n FROM D.MIXED", "rows"));
    (void)mariadb_stop(&source, HF_STOP_KILL);
    (void)snprintf(source.engine.data, sizeof(source.engine.data), "%s/data",
                   hf_json_text(data, "into"));
    mariadb_settings(&source, "innodb_log_file_size = 16M");
    assert_int_equal(mariadb_start(&source, 0).last.status, HF_DRV_OK);
    assert_string_equal(sql("SELECT n + @@max_connections FROM D.MIXED"), "47");
}

static void a_large_redo_log_gets_more_memory(void **state)
{
    (void)state;
    assert_string_equal(hf_backup_memory_option(SERVER_USER, home.text).text, "--use-memory=96M");
    run(HF_ARGV("truncate", "-s", "8M", at_home("ib_logfile0").text));
    assert_string_equal(hf_backup_memory_option(SERVER_USER, home.text).text, "--use-memory=128M");
}

static int all(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(jobs_close_their_connection),
        cmocka_unit_test(statements_replay_with_the_settings),
        cmocka_unit_test(session_state_is_not_needed),
        cmocka_unit_test(large_statements_replay_in_pieces),
        cmocka_unit_test(external_tables_stay_with_the_source),
        cmocka_unit_test(my_cnf_is_archived),
        cmocka_unit_test(archived_logs_expire),
        cmocka_unit_test(statements_that_end_after_the_target_are_left_out),
        cmocka_unit_test(damaged_logs_are_detected),
        cmocka_unit_test(damaged_pages_are_detected),
        cmocka_unit_test(a_backup_carries_its_file_format),
        cmocka_unit_test(a_large_redo_log_gets_more_memory),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}

int main(void)
{
    if (geteuid() != 0 || !hf_program_find(HF_ENGINE_MARIADB, "", 0, NULL).installed)
        return 77;
    return servers_supervise(all);
}
