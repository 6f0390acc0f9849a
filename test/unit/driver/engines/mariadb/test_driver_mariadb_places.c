/* test_driver_mariadb_places.c - what MariaDB would keep beside its disks is told before a start.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "driver/engines/mariadb/mariadb.h"
#include "unit/driver/engines/test_driver_places_disk.h"
#include "unit/skip.h"

static struct hf_driver_request mariadb(const char *file, const char *settings)
{
    struct hf_driver_request request = server_request('a');
    shell("rm -rf %s/* %s && mkdir -m 755 %s && mkdir -p %s/data/mysql", disk, own, own, disk);
    if (file)
        shell("printf '[mysqld]\\n%s\\n' > %s/data/my.cnf", file, disk);
    (void)snprintf(request.engine.type, sizeof(request.engine.type), "mariadb");
    add_disk(&request, disk);
    name_data(&request, disk, "data");
    (void)snprintf(request.engine.settings, sizeof(request.engine.settings), "%s", settings);
    return request;
}

static void find_strays(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    struct hf_server_command command;
    struct hf_server_places places;
    struct hf_error error;
    hf_strbuf_clear(out);
    assert_int_equal(
        hf_mariadb_command(request, hf_mariadb_tool(&request->engine, NULL).path, &command, &error),
        0);
    assert_int_equal(hf_server_places_begin(&places, request, out, &error), 0);
    hf_mariadb_places(&command, &places);
}

static void test_mariadb(void **state)
{
    static const struct {
        const char *file, *settings, *says; /* NULL: nothing */
    } cases[] = {
        {NULL, "", NULL},
        {"log-bin", "", NULL},
        {"log_bin=binlog", "", NULL},
        {"log-bin=/var/log/mysql-bin", "", "log_bin: /var/log/mysql-bin is outside the instance"},
        {"log-bin=/var/log/mysql-bin", "log_bin = binlog", NULL},
        {NULL, "log-bin = /var/log/mysql-bin", "log_bin: /var/log/mysql-bin is outside"},
        {"loose-innodb-log-group-home-dir = /var/my log", "", "home_dir: /var/my log is outside"},
        {"innodb_undo_directory=/var/undo\\nmax_connections=5", "",
         "directory: /var/undo is outside"},
        {"innodb_data_file_path=a:12M;/var/b:12M:autoextend", "", "path: /var/b is outside"},
        {"general_log_file=/var/log/all.log", "", NULL},
    };
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    (void)state;
    hf_strbuf_init(&out);
    for (size_t c = 0; hf_program_find(HF_ENGINE_MARIADB, "", 0, NULL).installed &&
                       c < sizeof(cases) / sizeof(cases[0]);
         c++) {
        struct hf_driver_request request = mariadb(cases[c].file, cases[c].settings);
        find_strays(&request, &out);
        assert_contains(out.data, cases[c].says ? cases[c].says : "");
        if (!cases[c].says)
            assert_string_equal(out.data, "");
    }
}

/* As CREATE TABLE ... DATA DIRECTORY leaves them. */
static void test_tables_of_mariadb(void **state)
{
    struct hf_driver_request request = mariadb(NULL, "");
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    (void)state;
    if (!hf_program_find(HF_ENGINE_MARIADB, "", 0, NULL).installed)
        skip_because("MariaDB is not installed");
    hf_strbuf_init(&out);
    shell("mkdir %s/data/shop && printf %s/data/x.ibd > %s/data/shop/near.isl", disk, disk, disk);
    assert_int_equal(hf_engine_examine(&request, HF_EXAMINE_PLACES, 0, &out), 0);
    assert_string_equal(out.data, "");
    shell("printf %s/shop/far.ibd > %s/data/shop/far.isl && ln -s %s/old.MYD %s/data/shop/old.MYD",
          own, disk, own, disk);
    assert_int_equal(hf_engine_examine(&request, HF_EXAMINE_PLACES, 0, &out), 0);
    assert_contains(out.data, "/shop/far.ibd is outside the instance");
    assert_contains(out.data, "/data/shop/old.MYD points to");
}

static void expect_mysql_strays(const struct hf_driver_request *request, const char *part)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    struct hf_server_places places;
    hf_strbuf_init(&out);
    assert_int_equal(hf_server_places_begin(&places, request, &out, NULL), 0);
    hf_mysql_dialect.table_places(&places);
    if (part)
        assert_contains(out.data, part);
    else
        assert_int_equal(out.length, 0);
}

static void test_tables_and_keys_of_mysql(void **state)
{
    struct hf_driver_request request = mariadb(NULL, "");
    (void)state;
    (void)snprintf(request.engine.type, sizeof(request.engine.type), "mysql");
    (void)snprintf(request.engine.bindir, sizeof(request.engine.bindir), "%.100s", own);
    (void)snprintf(request.engine.settings, sizeof(request.engine.settings),
                   "plugin_dir = %.100s\ninnodb_directories = %.100s", own, own);
    shell("cd %s && install /bin/true mysqld && touch keyring && "
          "echo '{\"components\": \"file://component_keyring_file\"}' > mysqld.my && "
          "echo '{\"path\": \"%s/keyring\"}' > component_keyring_file.cnf",
          own, own);
    expect_mysql_strays(&request, NULL);
    shell("cd %s && echo '{\"elements\": [{}]}' > keyring && mkdir shop && touch shop/far.ibd",
          own);
    expect_mysql_strays(&request, "/keyring is outside the instance");
    expect_mysql_strays(&request, "/shop/far.ibd is outside the instance");
}

static int keep(void *user, const struct hf_driver_reply *reply)
{
    *(struct hf_driver_reply *)user = *reply;
    return 0;
}

static void test_mariadb_is_not_started(void **state)
{
    struct hf_driver_request request = mariadb(NULL, "");
    struct hf_driver_reply reply = {0};
    (void)state;
    if (!hf_program_find(HF_ENGINE_MARIADB, "", 0, NULL).installed)
        skip_because("MariaDB is not installed");
    shell("mkdir %s/shop && ln -s %s/shop %s/data/shop && ln -s /etc/my.cnf %s/data/x.cnf", own,
          own, disk, disk);
    hf_mariadb_start(&request, keep, &reply);
    assert_int_equal(reply.status, HF_DRV_FAILED);
    assert_contains(reply.text, "/data/shop points to");
    assert_contains(reply.text, "outside the instance");
}

static int tests(void)
{
    const struct CMUnitTest all[] = {
        cmocka_unit_test(test_mariadb),
        cmocka_unit_test(test_tables_of_mariadb),
        cmocka_unit_test(test_tables_and_keys_of_mysql),
        cmocka_unit_test(test_mariadb_is_not_started),
    };
    return cmocka_run_group_tests(all, set_up, NULL);
}

int main(void)
{
    return geteuid() == 0 ? servers_supervise(tests) : 77;
}
