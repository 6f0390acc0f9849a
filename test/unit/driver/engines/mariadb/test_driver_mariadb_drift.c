/* A MariaDB replica that cannot apply its log. Each test continues with the same pair. */
#include "base/json.h"
#include "driver/engines/mariadb/copy_drift.h"
#include "driver/engines/server/copy_previous.h"
#include "test_driver_mariadb_rejoin.h"

#define UNLOGGED "SET STATEMENT sql_log_bin = 0 FOR "
#define DRIFTED (HF_SAID_NO_REPLAY | HF_SAID_DRIFTED)

static uint64_t expected;

static bool says_expected(const struct hf_driver_reply *reply)
{
    assert_int_equal(reply->copies.said & ~(expected | HF_SAID_APPLYING), 0);
    return reply->copies.said == expected;
}

/* No report before it may have any other bit. */
static void expect_report(uint64_t said)
{
    expected = said;
    (void)interrupt_stream(&replica, says_expected);
}

/* Longer than the stream needs to describe a drift. */
static bool has_failed_for_long(const struct hf_driver_reply *reply)
{
    static uint64_t since_ms;
    assert_false(reply->copies.said & HF_SAID_OF_DRIFT);
    if (!since_ms && reply->copies.said & HF_SAID_NO_REPLAY)
        since_ms = hf_monotonic_ms();
    bool done = since_ms && hf_monotonic_ms() > since_ms + 5000;
    since_ms = done ? 0 : since_ms;
    return done;
}

static void a_lock_timeout_is_no_drift(void **state)
{
    struct hf_mariadb holder;
    (void)state;
    start_replica(HF_DATA_SPARE);
    synchronize();
    sql(&replica, "STOP SLAVE SQL_THREAD");
    sql(&replica, "SET GLOBAL innodb_lock_wait_timeout = 0, GLOBAL slave_transaction_retries = 0");
    mariadb_query(&replica, "BEGIN", NULL, 0, &holder);
    assert_true(hf_mariadb_do(&holder, &replica, "SELECT n FROM d.t LOCK IN SHARE MODE",
                              hf_monotonic_ms() + DEADLINE_MS));
    sql(&replica, "START SLAVE SQL_THREAD");
    sql(&primary, "UPDATE d.t SET f = f + 1");
    expect_part(interrupt_stream(&replica, has_failed_for_long).text, "Lock wait timeout");
    hf_mariadb_close(&holder);
    synchronize();
}

static void a_closed_directory_is_no_drift(void **state)
{
    struct hf_ship_path directory = hf_ship_path("%s/d", replica.engine.data);
    (void)state;
    run(HF_ARGV("chmod", "u-w", directory.text));
    sql(&primary, "CREATE TABLE d.more (n INT)");
    expect_part(interrupt_stream(&replica, has_failed_for_long).text, "Can't create");
    run(HF_ARGV("chmod", "u+w", directory.text));
    synchronize();
}

static void a_duplicate_key_is_reported_with_the_space(void **state)
{
    struct hf_ship_path large = hf_ship_path("%s/large", replica.engine.data);
    (void)state;
    sql(&replica, UNLOGGED "INSERT INTO d.t VALUES (-1, 1), (-2, 2)");
    sql(&primary, "INSERT INTO d.t VALUES (-1, 0)");
    run(HF_ARGV("truncate", "-s", "8T", large.text));
    expect_report(DRIFTED | HF_SAID_NO_SPACE);
    assert_int_equal(unlink(large.text), 0);
    expect_report(DRIFTED);
    sql(&primary, "INSERT INTO d.t VALUES (-3, 0)"); /* the replica still acknowledges */
}

static void a_restarted_replica_cannot_receive(void **state)
{
    (void)state;
    expect_ok(mariadb_stop(&replica, HF_STOP_PLANNED));
    expect_ok(start(&replica));
    expect_report(DRIFTED | HF_SAID_CANNOT_RECEIVE);
}

static void the_data_is_set_aside_or_retained(void **state)
{
    (void)state;
    begin_commits(1);
    expect_ok(mariadb_stop(&replica, HF_STOP_PLANNED));
    replica.copy.data = HF_DATA_SET_ASIDE;
    replica.copy.edition++;
    struct hf_driver_reply reply = start_without_space(&replica);
    assert_int_equal(reply.copies.said, HF_SAID_UNMANAGED | HF_SAID_BLOCKED);
    expect_part(reply.text, HF_DRIFT_SET_ASIDE);
    start_replica(HF_DATA_SET_ASIDE);
    synchronize();
    expect_commits(HF_ANSWER_YES);
    json_auto_t *list = hf_previous_list(&replica, NULL);
    assert_int_equal(json_array_size(list), 1);
    run(HF_ARGV("sh", "-c", "test -s $0/data/d/t.ibd",
                hf_json_text(json_array_get(list, 0), "path")));
}

static void a_second_error_is_a_relapse_until_that_data_is_removed(void **state)
{
    json_auto_t *list = hf_previous_list(&replica, NULL);
    (void)state;
    sql(&replica, UNLOGGED "DROP TABLE d.t");
    sql(&primary, "INSERT INTO d.t VALUES (-4, 0)");
    expect_report(DRIFTED | HF_SAID_RELAPSED);
    run(HF_ARGV("rm", "-r", hf_json_text(json_array_get(list, 0), "path")));
    expect_report(DRIFTED);
}

static bool is_stuck(const struct hf_driver_reply *reply)
{
    return reply->copies.apply_stuck;
}

static void a_rebuild_can_be_given_up(void **state)
{
    (void)state;
    expect_ok(mariadb_stop(&replica, HF_STOP_PLANNED));
    expect_ok(mariadb_stop(&primary, HF_STOP_KILL));
    replica.copy.edition++;
    replica.copy.made = true;
    expect_ok(start(&replica));
    assert_true(interrupt_stream(&replica, is_stuck).copies.apply_fails);
}

static int all(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lock_timeout_is_no_drift),
        cmocka_unit_test(a_closed_directory_is_no_drift),
        cmocka_unit_test(a_duplicate_key_is_reported_with_the_space),
        cmocka_unit_test(a_restarted_replica_cannot_receive),
        cmocka_unit_test(the_data_is_set_aside_or_retained),
        cmocka_unit_test(a_second_error_is_a_relapse_until_that_data_is_removed),
        cmocka_unit_test(a_rebuild_can_be_given_up),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}

int main(void)
{
    if (geteuid() != 0 || !hf_program_find(HF_ENGINE_MARIADB, "", 0, NULL).installed)
        return 77;
    return servers_supervise(all);
}
