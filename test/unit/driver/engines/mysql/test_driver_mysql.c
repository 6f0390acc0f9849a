/* test_driver_mysql.c - the parts of MySQL's dialect that need no server. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/cut.h"
#include "driver/engines/mariadb/copy_gate.h"
#include "driver/engines/mysql/mysql.h"
#include "driver/engines/server/copy.h"
#include "driver/ship/ship.h"

#define ONE "01010101-0101-0101-0101-010101010101"
#define TWO "02020202-0202-0202-0202-020202020202"

enum { HEADER = 19, QUERY = 2, FORMAT = 15, XID = 16, GTID = 33 };

static char directory[] = "/tmp/holdfast-mysql-XXXXXX";
static struct hf_driver_request request;

static int set_up(void **unused)
{
    (void)unused;
    request = (struct hf_driver_request){
        .instance = "orders",
        .engine = {.type = "mysql", .user = "root", .copied = true},
        .copy = {.role = HF_COPY_PRIMARY,
                 .replicated = true,
                 .count = 4,
                 .self = 1,
                 .members = {"", "holdfast_4_db_a", "holdfast_5_db_b", "holdfast_17_db_c"}}};
    hf_cut(request.engine.data, sizeof(request.engine.data), "%s", directory);
    return 0;
}

static void sets_are_counted_and_searched(void **unused)
{
    static const char set[] = ONE ":1-5:9:nightly:1-30,\n" TWO ":7";
    (void)unused;
    assert_int_equal(hf_mysql_count(set, NULL), 37);
    assert_int_equal(hf_mysql_count(set, TWO), 1);
    assert_int_equal(hf_mysql_count("\n", NULL), 0);
    assert_true(hf_mysql_contains(set, &(struct hf_mysql_gtid){ONE, 9}));
    assert_false(hf_mysql_contains(set, &(struct hf_mysql_gtid){ONE, 7}));
    assert_int_equal(hf_mysql_first(set, "0202").number, 7);
    assert_int_equal(hf_mysql_first(set, HF_MYSQL_IDENTITY).number, 0);
}

static void expect_hash(const char *password, const char *stored)
{
    struct hf_strbuf HF_STRBUF_CLEANUP hash;
    hf_strbuf_init(&hash);
    hf_mysql_hash_salted(password, hf_ship_path("%.20s", stored + strlen("$A$005$")).text, &hash);
    assert_string_equal(hash.data, stored);
}

/* MySQL 8.4.2 computed these. */
static void passwords_are_hashed_as_by_the_server(void **unused)
{
    (void)unused;
    expect_hash(
        "short",
        "$A$005$}R\030 \002RyN2F!F\027#w!\134Z\002|W2ZCcYEgDHL9Qid2mH0IFl4nROwnqL0Ja8iLh6k.Ox2");
    expect_hash(
        "a password that is longer than one digest of thirty-two bytes",
        "$A$005$%sp@Q%4b,\002}%%\022MUo\003\001G.wRpRxNlRPCsD2YrPRFFGk29WI4K5nunJDRn2BDTpN0");
}

static void add_event(FILE *log, uint8_t type, const void *body, uint32_t size)
{
    uint8_t header[HEADER] = {[4] = type, [9] = (uint8_t)(HEADER + size)};
    assert_int_equal(fwrite(header, HEADER, 1, log) + fwrite(body, size, 1, log), 2);
}

/* Returns its offset. */
static long add_transaction(FILE *log, uint8_t number)
{
    static const char query[] = "\0\0\0\0\0\0\0\0\0\0\0\0\0\0BEGIN";
    uint8_t gtid[42] = {[17] = number};
    long offset = ftell(log);
    memset(gtid + 1, 1, 16);
    add_event(log, GTID, gtid, sizeof(gtid));
    add_event(log, QUERY, query, sizeof(query));
    add_event(log, XID, gtid, 8);
    return offset;
}

static void the_fork_is_found_before_a_torn_event(void **unused)
{
    struct hf_ship_path path = hf_ship_path("%s/binlog.000001", directory);
    json_auto_t *logs = json_pack("[s]", path.text);
    FILE *log = fopen(path.text, "w");
    (void)unused;
    assert_int_equal(fputs("\376bin", log) >= 0, true);
    add_event(log, FORMAT, "format", 6);
    long first = add_transaction(log, 1);
    long second = add_transaction(log, 2);
    long third = add_transaction(log, 3);
    long end = ftell(log);
    assert_int_equal(fclose(log) + truncate(path.text, end - 3), 0);

    struct hf_mariadb_fork fork = hf_mysql_find_fork("root", logs, 0, ONE ":1," TWO ":1-9");
    assert_int_equal(fork.offset, second);
    assert_int_equal(fork.format_end, first);
    assert_in_range(fork.end, third + 1, end - HEADER);
    assert_false(fork.earlier);
    assert_true(hf_mysql_find_fork("root", logs, 0, TWO ":1-9").earlier);
    assert_int_equal(hf_mysql_find_fork("root", logs, 0, ONE ":1-3").offset, 0);
}

static void persisted_settings_do_not_override_the_commit_rule(void **unused)
{
    static const char before[] =
        "{\"Version\": 2, \"mysql_dynamic_variables\": {\"sync_binlog\": {}, \"wait_timeout\": {}, "
        "\"rpl_semi_sync_source_enabled\": {}}, \"mysql_static_variables\": "
        "{\"skip_replica_start\": {}}}";
    struct hf_server_command command;
    struct hf_strbuf HF_STRBUF_CLEANUP after;
    (void)unused;
    hf_strbuf_init(&after);
    assert_int_equal(hf_copy_data_write(&request, HF_MYSQL_PERSISTED, before), 0);
    assert_int_equal(hf_mariadb_command(&request, "mysqld", &command, NULL), 0);
    assert_true(hf_mysql_prepare(&request, NULL, &command));
    assert_int_equal(hf_copy_data_read(&request, HF_MYSQL_PERSISTED, &after), 0);
    assert_string_equal(after.data, "{\"Version\": 2, \"mysql_dynamic_variables\": "
                                    "{\"wait_timeout\": {}}, \"mysql_static_variables\": {}}");
}

static void only_a_countable_rule_admits_replicas(void **unused)
{
    (void)unused;
    request.copy.awaited = 1U << 2U | 1U << 3U;
    assert_int_equal(hf_gate_admitted(&request), request.copy.awaited);
    hf_cut(request.engine.type, sizeof(request.engine.type), "mariadb");
    assert_int_equal(hf_gate_admitted(&request), 0);
    request.copy.slack = 1;
    assert_int_equal(hf_gate_admitted(&request), request.copy.awaited);
    request.copy.role = HF_COPY_FOLLOWS;
    assert_int_equal(hf_gate_admitted(&request), 0);
    assert_string_equal(hf_gate_name(&request.copy, 3, HF_GATE_LOGIN).text, "holdfast_sync_17");
}

int main(void)
{
    const struct CMUnitTest all[] = {
        cmocka_unit_test(sets_are_counted_and_searched),
        cmocka_unit_test(passwords_are_hashed_as_by_the_server),
        cmocka_unit_test(the_fork_is_found_before_a_torn_event),
        cmocka_unit_test_setup(persisted_settings_do_not_override_the_commit_rule, set_up),
        cmocka_unit_test_setup(only_a_countable_rule_admits_replicas, set_up),
    };
    if (geteuid() != 0 || !mkdtemp(directory))
        return 77;
    int failed = cmocka_run_group_tests(all, NULL, NULL);
    (void)hf_ship_remove(directory);
    return failed;
}
