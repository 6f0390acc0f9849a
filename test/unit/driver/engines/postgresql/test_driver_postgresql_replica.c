/* The PostgreSQL driver with a real primary and replica that have an ordinary history. */
#include "test_driver_postgresql_pair.h"

static void inherited_recovery_settings_are_ignored(void **unused)
{
    (void)unused;
    server_write(&primary, "postgresql.conf",
                 "recovery_target_time = '2020-01-01 00:00+00'\nrecovery_min_apply_delay = 1h\n");
    server_write(&primary, "postgresql.auto.conf",
                 "primary_conninfo = 'host=127.0.0.9'\n Primary_Slot_Name "
                 "'old'\nrecovery_min_apply_delay=1h\nrecovery_target_timeline = "
                 "7\nrestore_command = 'exit 127'\nwork_mem = '7MB'");
    (void)snprintf(replica.engine.settings, sizeof(replica.engine.settings),
                   "recovery_target_name = old\nprimary_slot_name = old\n");
    start(&replica);
    insert_rows();
    sql(&replica, "ALTER SYSTEM SET recovery_min_apply_delay = '1h'");
    sql(&replica, "SELECT pg_reload_conf()");
    UNTIL(strcmp(sql(&replica, "SHOW recovery_min_apply_delay"), "1h") == 0);
    watch(&replica);
    UNTIL(strcmp(sql(&replica, "SHOW recovery_min_apply_delay"), "0") == 0);
    assert_int_equal(fail_over(), HF_DRV_OK);
    expect_promoted();
    assert_string_equal(sql(&replica, "SHOW work_mem"), "7MB");
}

/* As after an upgrade of Holdfast, the running server was started without the overrides. */
static void a_running_recovery_target_is_cleared_by_a_restart(void **unused)
{
    (void)unused;
    start(&replica);
    (void)server_stop(&replica, HF_STOP_PLANNED);
    server_write(&replica, "postgresql.auto.conf",
                 "recovery_target_name = 'old'\nprimary_conninfo = 'host=127.0.0.2'\n");
    replica.copy.role = HF_COPY_NONE;
    start(&replica);
    wait_received();
    sql(&primary, "SELECT pg_create_restore_point('old')");
    insert_rows();
    assert_int_equal(fail_over(), HF_DRV_FAILED);
    UNTIL(!server_runs(&replica));
    start(&replica);
    expect_promoted();
}

static void damaged_wal_prevents_a_promotion(void **unused)
{
    (void)unused;
    damage_wal();
    assert_int_equal(fail_over(), HF_DRV_FAILED);
    expect_promotion_needs_consent();
}

static void a_partial_last_record_allows_a_promotion(void **unused)
{
    (void)unused;
    receive_partial_record();
    assert_int_equal(fail_over(), HF_DRV_OK);
    expect_promoted();
}

static void block_replay(void)
{
    sql(&primary, "ALTER SYSTEM SET max_standby_streaming_delay = -1");
    start(&replica);
    wait_received();
    connect_client(&replica, "", "BEGIN; SELECT * FROM t");
    sql(&primary, "ALTER TABLE t ADD m int");
    insert_rows();
}

static void a_promotion_ends_blocking_readers(void **unused)
{
    (void)unused;
    block_replay();
    assert_int_equal(fail_over(), HF_DRV_OK);
    expect_promoted();
}

static void a_switchover_reaches_the_final_position(void **unused)
{
    (void)unused;
    block_replay();
    watch(&replica);
    UNTIL(next()->apply_lag_ms >= 500 && last.copies.readers_block && last.copies.unapplied);
    uint64_t final = server_stop(&primary, HF_STOP_PLANNED).copies.applied;
    assert_true(next()->applied < final);
    replica.copy.switchover = true;
    watch(&replica);
    UNTIL(next()->applied >= final && !last.copies.apply_lag_ms);
    start(&primary);
    (void)server_stop(&primary, HF_STOP_KILL);
    assert_true(server_stop(&primary, HF_STOP_PLANNED).copies.applied == HF_POSITION_UNKNOWN);
}

static void time_in_transit_counts_as_lag(void **unused)
{
    (void)unused;
    start(&replica);
    wait_received();
    pid_t receiver = (pid_t)number(&replica, "pid FROM pg_stat_wal_receiver");
    pid_t sender = (pid_t)number(&primary, "pid FROM pg_stat_replication");
    assert_true(receiver > 0 && sender > 0);
    assert_int_equal(kill(receiver, SIGSTOP), 0);
    sql(&primary, "SET synchronous_commit = local; INSERT INTO t VALUES (1)");
    uint64_t sent = number(&primary, "pg_current_wal_flush_lsn() - '0/0'");
    UNTIL(number(&primary, "sent_lsn - '0/0' FROM pg_stat_replication JOIN pg_stat_activity USING "
                           "(pid) WHERE wait_event = 'WalSenderMain'") >= sent);
    assert_int_equal(kill(sender, SIGSTOP), 0);
    uint64_t stopped_ms = hf_wall_ms() + 1; /* the server rounds */
    UNTIL(hf_wall_ms() > stopped_ms + 10);
    assert_int_equal(kill(receiver, SIGCONT), 0);
    watch(&replica);
    UNTIL(next()->position >= sent && last.copies.streams);
    assert_int_equal(kill(sender, SIGCONT), 0);
    assert_in_range(last.copies.heard_ms, 0, stopped_ms);
    insert_rows();
    UNTIL(next()->heard_ms > stopped_ms);
}

static void a_standby_that_accepts_no_session_is_promoted(void **unused)
{
    (void)unused;
    start(&replica);
    insert_rows();
    connect_client(&primary, "",
                   "BEGIN; DO $$BEGIN FOR i IN 1..100 LOOP BEGIN INSERT INTO t VALUES (i); "
                   "EXCEPTION WHEN others THEN END; END LOOP; END$$");
    sql(&primary, "CHECKPOINT");
    uint64_t at = number(&primary, "checkpoint_lsn - '0/0' FROM pg_control_checkpoint()");
    UNTIL(number(&replica, "pg_last_wal_replay_lsn() - '0/0'") > at);
    sql(&replica, "CHECKPOINT");
    kill_both();
    replica.copy.made = true;
    start(&replica);
    assert_int_equal(PQping("host=127.0.0.3"), PQPING_REJECT);
    expect_start_as_primary();
}

static void a_bad_login_keeps_the_working_connection(void **unused)
{
    (void)unused;
    (void)snprintf(replica.copy.credentials, sizeof(replica.copy.credentials), "%.100s/login",
                   primary.engine.data);
    server_write(&primary, "login", "postgres\nsecret\n");
    start(&replica);
    wait_received();
    uint64_t receiver = number(&replica, "pid FROM pg_stat_wal_receiver");
    server_write(&primary, "login", "nobody\nsecret\n");
    watch(&replica);
    UNTIL(next()->streams && strstr(last.text, "nobody"));
    server_write(&primary, "login", "postgres \nsecret\n");
    UNTIL(next()->source_serves);
    assert_int_equal(number(&replica, "pid FROM pg_stat_wal_receiver"), receiver);
}

/* Each of these files made libpq give up TLS, which the primary here requires. */
static void the_home_directory_does_not_affect_replication(void **unused)
{
    static const char script[] =
        "cd $0 && for n in server other; do openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=$n "
        "-keyout $n.key -out $n.crt 2>/dev/null; done && chown postgres *.key && "
        "sed -i 's/^host /hostssl /' pg_hba.conf && mkdir $1/.postgresql && "
        "cp other.crt $1/.postgresql/root.crt && cp other.crt $1/.postgresql/postgresql.crt && "
        "install -m 644 other.key $1/.postgresql/postgresql.key";
    struct hf_process_user user;
    (void)unused;
    assert_int_equal(hf_process_find_user(primary.engine.user, &user), 0);
    assert_int_equal(mount("tmpfs", user.home, "tmpfs", 0, "mode=755"), 0);
    run((const char *const[]){"sh", "-c", script, primary.engine.data, user.home, NULL});
    sql(&primary, "ALTER SYSTEM SET ssl = on");
    sql(&primary, "SELECT pg_reload_conf()");
    UNTIL(strcmp(sql(&primary, "SHOW ssl"), "on") == 0);
    start(&replica);
    insert_rows();
    watch(&replica);
    UNTIL(next()->streams && last.copies.source_serves);
    assert_string_equal(
        sql(&primary, "SELECT bool_and(ssl) FROM pg_stat_replication JOIN pg_stat_ssl USING (pid)"),
        "t");
    assert_int_equal(umount2(user.home, MNT_DETACH), 0);
}

static void what_a_promotion_loses_is_listed(void **unused)
{
    (void)unused;
    start(&replica);
    watch(&replica);
    UNTIL(next()->rules_sum);
    struct hf_driver_copies same = last.copies;
    (void)server_stop(&replica, HF_STOP_KILL);
    watch(&primary);
    UNTIL(next()->rules_sum == same.rules_sum && last.copies.settings_sum == same.settings_sum);
    assert_string_equal(last.copies.unprotected, "");
    sql(&primary, "CREATE DATABASE app");
    sql(&primary,
        "ALTER DATABASE app SET synchronous_commit = local; CREATE ROLE batch; ALTER ROLE batch "
        "SET synchronous_commit = 'OFF'; ALTER ROLE postgres SET synchronous_commit = true");
    sql(&primary, "SELECT pg_create_logical_replication_slot('cdc', 'test_decoding')");
    sql(&primary, "ALTER SYSTEM SET work_mem = '7MB'");
    connect_client(&primary, "dbname=app", "CREATE UNLOGGED TABLE cache ()");
    server_write(&primary, "pg_hba.conf", "local all all peer\n");
    primary.copy.awaited = 2;
    watch(&primary);
    UNTIL(strstr(next()->not_replicated, "app.public.cache") &&
          strstr(last.copies.unprotected, "app"));
    assert_non_null(strstr(last.copies.not_replicated, "cdc"));
    assert_non_null(strstr(last.copies.unprotected, "batch"));
    assert_null(strstr(last.copies.unprotected, "postgres"));
    assert_true(last.copies.rules_sum != same.rules_sum &&
                last.copies.settings_sum != same.settings_sum);
}

static void the_age_of_a_prepared_transaction_is_reported(void **unused)
{
    (void)unused;
    sql(&primary, "ALTER SYSTEM SET max_prepared_transactions = 1");
    (void)server_stop(&primary, HF_STOP_KILL);
    start(&primary);
    sql(&primary, "BEGIN; PREPARE TRANSACTION 'forgotten'");
    watch(&primary);
    UNTIL(next()->prepared_ms);
    sql(&primary, "COMMIT PREPARED 'forgotten'");
    UNTIL(!next()->prepared_ms);
}

static void expect_clean_stop_naming(const char *culprit)
{
    struct hf_postgresql_control control;
    last = server_stop(&primary, HF_STOP_PLANNED);
    assert_non_null(strstr(last.text, culprit));
    assert_true(last.took_ms < primary.deadline_ms * 6 / 8);
    assert_int_equal(hf_postgresql_read_control(&primary.engine, &control), 0);
    assert_true(control.stopped);
}

static void a_stuck_consumer_does_not_block_a_stop(void **unused)
{
    (void)unused;
    sql(&primary, "SELECT pg_create_logical_replication_slot('cdc', 'test_decoding')");
    connect_client(&primary, "replication=database application_name=capture",
                   "START_REPLICATION SLOT cdc LOGICAL 0/0");
    sql(&primary, "INSERT INTO t SELECT generate_series(1, 200000)");
    expect_clean_stop_naming("capture");
}

static void a_stuck_archiver_does_not_block_a_stop(void **unused)
{
    (void)unused;
    server_must_stop(&primary);
    (void)snprintf(primary.engine.ship, sizeof(primary.engine.ship), "sleep 600");
    start(&primary);
    sql(&primary, "INSERT INTO t VALUES (1); SELECT pg_switch_wal()");
    expect_clean_stop_naming("archive_command");
}

static int keep_reply(void *user, const struct hf_driver_reply *reply)
{
    *(struct hf_driver_reply *)user = *reply;
    return 0;
}

static void an_unknown_control_file_is_read_with_pg_controldata(void **unused)
{
    (void)unused;
    struct hf_postgresql_control known, asked;
    server_must_stop(&primary);
    assert_int_equal(hf_postgresql_read_control(&primary.engine, &known), 0);
    overwrite(&primary, "global/pg_control", 8, 9900);
    assert_int_equal(hf_postgresql_ask_control(&primary.engine, &asked), 0);
    assert_true(asked.stopped && asked.system == known.system && asked.redo == known.redo &&
                asked.timeline == known.timeline && asked.catalogue == known.catalogue);
    primary.engine.copied = true;
    assert_null(hf_postgresql_unknown_format(&primary.engine));
    struct hf_driver_request newer = primary;
    newer.engine.version = 0;
    newer.copy.role = HF_COPY_NONE;
    (void)snprintf(newer.engine.bindir, sizeof(newer.engine.bindir), "%.100s",
                   hf_postgresql_program(&primary.engine, 15, ".").path);
    server_write(&primary, "PG_VERSION", "99\n");
    overwrite(&primary, "global/pg_control", 40, 1); /* no record can be decoded at this position */
    assert_non_null(hf_postgresql_unknown_format(&newer.engine));
    hf_postgresql_start(&newer, keep_reply, &last);
    assert_int_equal(last.status, HF_DRV_NO_ENGINE);
    assert_int_equal(last.error, EPROTONOSUPPORT);
}

/* Restored data has no slots, and a base backup follows at once. */
static void a_primary_without_slots_keeps_wal_for_its_replica(void **unused)
{
    (void)unused;
    start(&replica);
    insert_rows();
    server_must_stop(&primary);
    server_must_stop(&replica);
    run((const char *const[]){
        "rm", "-r", hf_ship_path("%s/pg_replslot/holdfast_1_b", primary.engine.data).text, NULL});
    start(&primary);
    for (int n = 0; n < 2; n++)
        sql(&primary, "SELECT pg_switch_wal(); CHECKPOINT");
    replica.copy.data = HF_DATA_SPARE;
    replica.copy.made = true;
    start(&replica);
    wait_received();
}

static void old_minor_versions_start_unprotected(void **unused)
{
    (void)unused;
    assert_true(hf_postgresql_starts_unprotected(120022));
    assert_true(hf_postgresql_starts_unprotected(150012));
    assert_false(hf_postgresql_starts_unprotected(150013));
    assert_true(hf_postgresql_starts_unprotected(170004));
    assert_false(hf_postgresql_starts_unprotected(180000));
}

static int tests(void)
{
    const struct CMUnitTest all[] = {
        TEST(inherited_recovery_settings_are_ignored),
        TEST(a_running_recovery_target_is_cleared_by_a_restart),
        TEST(damaged_wal_prevents_a_promotion),
        TEST(a_partial_last_record_allows_a_promotion),
        TEST(a_promotion_ends_blocking_readers),
        TEST(a_switchover_reaches_the_final_position),
        TEST(time_in_transit_counts_as_lag),
        TEST(a_standby_that_accepts_no_session_is_promoted),
        TEST(a_bad_login_keeps_the_working_connection),
        TEST(the_home_directory_does_not_affect_replication),
        TEST(what_a_promotion_loses_is_listed),
        TEST(the_age_of_a_prepared_transaction_is_reported),
        TEST(a_stuck_consumer_does_not_block_a_stop),
        TEST(a_stuck_archiver_does_not_block_a_stop),
        TEST(an_unknown_control_file_is_read_with_pg_controldata),
        TEST(a_primary_without_slots_keeps_wal_for_its_replica),
        cmocka_unit_test(old_minor_versions_start_unprotected),
    };
    return cmocka_run_group_tests(all, NULL, NULL);
}

int main(void)
{
    return geteuid() == 0 ? servers_supervise(tests) : 77;
}
