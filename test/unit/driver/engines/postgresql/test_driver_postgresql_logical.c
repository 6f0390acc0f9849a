/* A logical consumer gets no commit that the replicas lack, or is named in a warning. */
#pragma GCC diagnostic ignored "-Wunused-function"

#include "test_driver_postgresql_pair.h"

#define SETTING "synchronized_standby_slots"
#define LOCAL "SET synchronous_commit = local; "

static bool has_failover_slots(void)
{
    return hf_postgresql_data_version(&primary) >= 17;
}

static void create_slot(const char *name, bool failover)
{
    sql(&primary, "SELECT pg_create_logical_replication_slot('%s', 'test_decoding'%s)", name,
        failover ? ", failover => true" : "");
}

static void await(uint8_t members)
{
    primary.copy.awaited = members;
    watch(&primary);
    UNTIL(next()->said & HF_SAID_IN_FORCE);
}

static const char *written_for(const char *version, uint8_t awaited, uint8_t slack)
{
    static char text[8192];
    struct hf_error error;
    struct hf_driver_request request = primary;
    request.copy.replicated = true;
    request.copy.count = 3;
    request.copy.awaited = awaited;
    request.copy.slack = slack;
    (void)snprintf(request.copy.members[2], sizeof(request.copy.members[2]), "holdfast_2_c");
    server_write(&request, "PG_VERSION", version);
    assert_true(hf_postgresql_copies_write(&request, NULL, &error) >= 0);
    assert_int_equal(hf_server_read_file(SERVER_USER,
                                         hf_ship_path(HF_SERVER_RUN "/%s", request.instance).text,
                                         HF_COPIES_FILE, text, sizeof(text)),
                     0);
    return text;
}

static void the_setting_follows_the_commit_rule(void **unused)
{
    (void)unused;
    assert_non_null(strstr(written_for("17\n", 6, 1), SETTING " = 'holdfast_1_b, holdfast_2_c'\n"));
    assert_non_null(strstr(written_for("17\n", 4, 0), SETTING " = 'holdfast_2_c'\n"));
    assert_non_null(strstr(written_for("18\n", 0, 0), SETTING " = ''\n"));
    assert_null(strstr(written_for("16\n", 6, 1), SETTING));
}

static void unprotected_consumers_are_named(void **unused)
{
    (void)unused;
    create_slot("plain", false);
    create_slot("moving", has_failover_slots());
    await(2);
    UNTIL(strstr(next()->unprotected, "slot plain") &&
          !strstr(last.copies.unprotected, "slot moving") == has_failover_slots());
}

static void a_consumer_waits_for_the_awaited_replica(void **unused)
{
    (void)unused;
    start(&replica);
    create_slot("cdc", true);
    await(2);
    (void)server_stop(&replica, HF_STOP_KILL);
    sql(&primary, LOCAL "INSERT INTO t VALUES (1)");
    connect_client(&primary, "", "");
    assert_true(PQsendQuery(client, "SELECT FROM pg_logical_slot_get_changes('cdc', NULL, NULL) "
                                    "WHERE data ~ '^table public.t'"));
    UNTIL(number(&primary, "count(*) FROM pg_stat_activity WHERE wait_event = "
                           "'WaitForStandbyConfirmation'"));
    await(0);
    PGresult *changes = PQgetResult(client);
    assert_int_equal(PQntuples(changes), 1);
    PQclear(changes);
}

static void a_stale_setting_is_reported(void **unused)
{
    (void)unused;
    create_slot("cdc", true);
    (void)server_stop(&primary, HF_STOP_KILL);
    server_write(&primary, "postgresql.auto.conf", SETTING " = 'old_standby'\n");
    start(&primary);
    await(2);
    UNTIL((next(), strstr(last.text, "slot old_standby")));
    assert_non_null(strstr(last.copies.unprotected, "slot cdc"));
    sql(&primary, "ALTER SYSTEM RESET " SETTING);
    sql(&primary, "SELECT pg_reload_conf()");
    UNTIL(!strstr(next()->unprotected, "slot cdc") && !strstr(last.text, "old_standby"));
}

/* The slot has no consumer, so a later replica cannot synchronize it. */
static void a_slot_that_stays_behind_is_reported(void **unused)
{
    (void)unused;
    create_slot("cdc", true);
    sql(&primary, "INSERT INTO t VALUES (1)");
    start(&replica);
    watch(&replica);
    UNTIL(strcmp(next()->failover_slots, "cdc") == 0);
    assert_false(last.copies.slots_ready);
    assert_int_equal(fail_over(), HF_DRV_OK);
    primary = replica;
    watch(&primary);
    UNTIL((next(), strstr(last.text, "did not carry over to this primary: cdc.")));
    create_slot("cdc", true);
    UNTIL(next()->slots_ready && !strstr(last.text, "cdc"));
    sql(&primary, "SELECT pg_drop_replication_slot('cdc')");
    watch(&primary);
    UNTIL(next()->said & HF_SAID_IN_FORCE);
    assert_null(strstr(last.text, "cdc"));
    primary = member(0);
}

static void the_copy_of_a_replaced_slot_is_not_used(void **unused)
{
    (void)unused;
    start(&replica);
    create_slot("cdc", true);
    watch(&replica);
    UNTIL(next()->slots_ready);
    pid_t worker =
        (pid_t)number(&replica, "pid FROM pg_stat_activity WHERE backend_type = 'slotsync worker'");
    assert_int_equal(kill(worker, SIGSTOP), 0);
    sql(&primary, "INSERT INTO t VALUES (1)");
    sql(&primary, "SELECT pg_drop_replication_slot('cdc'), "
                  "pg_create_logical_replication_slot('cdc', 'test_decoding', failover => true)");
    UNTIL(strcmp(next()->failover_slots, "cdc") == 0);
    assert_int_equal(kill(worker, SIGCONT), 0);
    UNTIL(next()->slots_ready);
    assert_int_equal(fail_over(), HF_DRV_OK);
    assert_int_equal(number(&replica, "count(*) FROM pg_logical_slot_get_changes('cdc', NULL, "
                                      "NULL) WHERE data ~ '^table public.t'"),
                     0);
}

static int tests(void)
{
    const struct CMUnitTest all[] = {
        TEST(the_setting_follows_the_commit_rule),
        TEST(unprotected_consumers_are_named),
    };
    const struct CMUnitTest from_17[] = {
        TEST(a_consumer_waits_for_the_awaited_replica),
        TEST(a_stale_setting_is_reported),
        TEST(a_slot_that_stays_behind_is_reported),
        TEST(the_copy_of_a_replaced_slot_is_not_used),
    };
    primary = member(0);
    bool is_17 = has_failover_slots();
    int failed = cmocka_run_group_tests(all, NULL, NULL);
    return failed + (is_17 ? cmocka_run_group_tests(from_17, NULL, NULL) : 0);
}

int main(void)
{
    return geteuid() == 0 ? servers_supervise(tests) : 77;
}
