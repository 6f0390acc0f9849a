/* What a promoted replica takes over from its primary, and when it must not be promoted.
 * An argument selects tests by a pattern. HF_POSTGRESQL_VERSION=17 also covers failover slots. */
#include "test_driver_postgresql_pair.h"

#define RULES                                                                                      \
    "local all all peer\nhost replication all samenet trust\nhost postgres copier samenet trust\n"

static void wait_position_saved(void)
{
    uint64_t received = number(&replica, "pg_last_wal_receive_lsn() - '0/0'");
    watch(&replica);
    UNTIL(hf_postgresql_received(&replica) >= received);
    unwatch();
}

static bool shows(const char *setting, const char *value)
{
    return strcmp(sql(&replica, "SHOW %s", setting), value) == 0;
}

static uint64_t slot_position(const struct hf_driver_request *server, const char *name)
{
    return number(
        server,
        hf_ship_path("restart_lsn - '0/0' FROM pg_replication_slots WHERE slot_name = '%s'", name)
            .text);
}

static void configuration_carries_over(void **unused)
{
    (void)unused;
    sql(&primary, "CREATE ROLE copier REPLICATION LOGIN");
    server_write(&primary, "login", "copier\nsecret\n");
    (void)snprintf(replica.copy.credentials, sizeof(replica.copy.credentials), "%.100s/login",
                   primary.engine.data);
    start(&replica);
    watch(&replica);
    UNTIL(strstr(next()->sync_error, "GRANT"));
    sql(&primary, "%s", strstr(last.copies.sync_error, "GRANT"));
    UNTIL(!next()->sync_error[0]);

    run((const char *const[]){"install", "-d", "-o", SERVER_USER,
                              hf_ship_path("%s/conf.d", primary.engine.data).text, NULL});
    server_write(&primary, "conf.d/more.conf", "# Latin-1: \xe4\ndeadlock_timeout = 9s\n");
    server_write(&primary, "postgresql.conf",
                 "wal_level = logical\ninclude_dir 'conf.d'\nshared_buffers = 20MB\n");
    sql(&primary, "ALTER SYSTEM SET primary_conninfo = 'host=127.0.0.9'");
    sql(&primary, "ALTER SYSTEM SET work_mem = '7MB'");
    UNTIL(shows("work_mem", "7MB") && shows("deadlock_timeout", "9s"));
    assert_false(shows("primary_conninfo", "host=127.0.0.9"));
    assert_true(server_has(&replica, "postgresql.conf.before-sync"));
    UNTIL(strstr(next()->not_replicated, "shared_buffers"));
    server_remove(&primary, "conf.d/more.conf");
    UNTIL(shows("deadlock_timeout", "1s"));

    sql(&primary, "ALTER SYSTEM SET shared_preload_libraries = absent");
    UNTIL(strstr(next()->sync_error, "absent"));
    server_write(&primary, "pg_hba.conf", RULES);
    UNTIL((PQfinish(client), client = PQconnectdb("host=127.0.0.3 user=postgres"),
           PQstatus(client) == CONNECTION_BAD));
    insert_rows();
    expect_start_as_primary();
    assert_true(shows("work_mem", "7MB"));
    assert_int_equal(number(&replica, "count(*) FROM pg_hba_file_rules"), 3);
}

static void physical_slots_carry_over(void **unused)
{
    (void)unused;
    start(&replica);
    sql(&replica, "SELECT pg_create_physical_replication_slot('own', true)");
    sql(&primary, "SELECT pg_create_physical_replication_slot(name, true) FROM "
                  "unnest('{barman,old}'::name[]) name");
    watch(&replica);
    UNTIL(slot_position(&replica, "old"));
    insert_rows();
    sql(&primary, "SELECT pg_drop_replication_slot('old'), pg_replication_slot_advance('barman', "
                  "pg_current_wal_flush_lsn())");
    uint64_t position = slot_position(&primary, "barman");
    UNTIL(slot_position(&replica, "barman") == position && !slot_position(&replica, "old"));
    assert_int_equal(fail_over(), HF_DRV_OK);
    assert_int_equal(slot_position(&replica, "barman"), position);
    assert_true(slot_position(&replica, "own"));
}

static void logical_slots_carry_over_or_are_listed(void **unused)
{
    (void)unused;
    bool supported = hf_postgresql_data_version(&primary) >= 17;
    start(&replica);
    sql(&primary, "SELECT pg_create_logical_replication_slot('cdc', 'test_decoding'%s)",
        supported ? ", failover => true" : "");
    watch(supported ? &replica : &primary);
    if (!supported) {
        UNTIL(strstr(next()->not_replicated, "cdc"));
        return;
    }
    UNTIL(number(&replica, "count(*) FROM pg_replication_slots WHERE synced AND NOT temporary"));
    UNTIL(next()->streams && !strstr(last.copies.not_replicated, "cdc"));
    insert_rows();
    assert_int_equal(fail_over(), HF_DRV_OK);
    assert_int_equal(
        number(
            &replica,
            "count(*) FROM pg_logical_slot_get_changes('cdc', NULL, NULL) WHERE data ~ 'INSERT'"),
        20);
}

static void a_missing_library_is_listed(void **unused)
{
    (void)unused;
    sql(&primary, "CREATE EXTENSION citext; UPDATE pg_proc SET probin = '$libdir/absent' WHERE "
                  "proname = 'citext_eq'");
    start(&replica);
    watch(&replica);
    UNTIL(strstr(next()->not_replicated, "absent"));
    assert_null(strstr(last.copies.not_replicated, "citext"));
    assert_non_null(strstr(last.text, "absent"));
}

static void missing_locales_are_listed(void **unused)
{
    (void)unused;
    sql(&primary, "CREATE DATABASE unusable");
    sql(&primary, "CREATE DATABASE usable");
    sql(&primary, "CREATE COLLATION own (locale = 'C.UTF-8'); CREATE TABLE u (a text COLLATE own); "
                  "UPDATE pg_collation SET collcollate = 'xx_XX' WHERE collname = 'own'; "
                  "UPDATE pg_database SET datcollate = 'xx_XX' WHERE datname = 'unusable'");
    start(&replica);
    watch(&replica);
    UNTIL(
        (next(), strstr(last.text, "a locale (database postgres), a locale (database unusable)")));
    assert_null(strstr(last.text, "database usable"));
}

/* Equal files give other values if only the replica has reloaded them. */
static void unintended_differences_are_reported(void **unused)
{
    (void)unused;
    server_must_stop(&primary);
    primary.engine.reloads = replica.engine.reloads = true;
    (void)strcpy(primary.engine.settings, "bytea_output = escape\n");
    (void)strcpy(replica.engine.settings, "IntervalStyle = iso_8601\n");
    start(&primary);
    start(&replica);
    server_write(&primary, "postgresql.auto.conf",
                 "TimeZone = 'Asia/Tokyo'\ndefault_transaction_isolation = 'Repeatable Read'\n");
    watch(&replica);
    UNTIL((next(), strstr(last.text, "would change default_transaction_isolation, TimeZone;")));
    sql(&primary, "SELECT pg_reload_conf()");
    UNTIL(next()->streams && !last.text[0]);
}

/* Only the primary sees its disk: the test leaves the primary's mount namespace. */
static void tablespaces_carry_over(void **unused)
{
    (void)unused;
    run((const char *const[]){
        "sh", "-ec",
        "mkdir /run/disk; mount -t tmpfs none /run/disk; install -d -o " SERVER_USER
        " /run/disk/a=b /run/disk/late",
        NULL});
    assert_int_equal(unshare(CLONE_NEWNS), 0);
    assert_int_equal(umount("/run/disk"), 0);
    sql(&primary, "CREATE TABLESPACE early LOCATION '/run/disk/a=b'");
    sql(&primary, "CREATE TABLE u TABLESPACE early AS SELECT 1");
    start(&replica);
    (void)server_stop(&replica, HF_STOP_KILL);
    replica.copy.edition++; /* a rebuild replaces the tablespaces */
    start_paused();
    sql(&primary, "CREATE TABLESPACE late LOCATION '/run/disk/late'");
    sql(&primary, "ALTER TABLE t SET TABLESPACE late");
    insert_rows();
    kill_both();

    last = server_start(&replica).last;
    assert_int_equal(last.copies.said, HF_SAID_NO_REPLAY);
    assert_non_null(strstr(last.text, "/run/disk/late"));
    (void)snprintf(replica.copy.mounts[0], sizeof(replica.copy.mounts[0]), "/run/disk");
    start(&replica);
    UNTIL(number(&replica, "count(*) FROM t") == 20);
    kill_both();
    assert_int_equal(unlink("/run/disk/late"), 0); /* as on another node */
    expect_start_as_primary();
    assert_int_equal(unlink("/run/disk/late"), 0);
    kill_both();
    start(&replica);
    assert_int_equal(number(&replica, "count(*) FROM t, u"), 20);
}

static void damaged_wal_prevents_a_start_as_primary(void **unused)
{
    (void)unused;
    damage_wal();
    wait_position_saved();
    expect_promotion_needs_consent();
}

static void damaged_wal_is_noticed_after_a_restart(void **unused)
{
    (void)unused;
    damage_wal();
    wait_position_saved();
    kill_both();
    start(&replica);
    assert_int_equal(fail_over(), HF_DRV_FAILED);
    expect_promotion_needs_consent();
}

static void a_partial_last_record_allows_a_start_as_primary(void **unused)
{
    (void)unused;
    receive_partial_record();
    wait_position_saved();
    expect_start_as_primary();
}

/* The primary's crash leaves half a record in the WAL, and its recovery starts a new timeline. */
static void an_aborted_record_and_a_new_timeline_are_not_damage(void **unused)
{
    (void)unused;
    receive_partial_record();
    (void)server_stop(&primary, HF_STOP_KILL);
    start(&primary);
    sql(&replica, "SELECT pg_wal_replay_resume()");
    wait_received();
    (void)server_stop(&primary, HF_STOP_KILL);
    server_write(&primary, "recovery.signal", "");
    server_write(&primary, "postgresql.auto.conf", "restore_command = 'false'\n");
    start(&primary);
    UNTIL(number(&replica, "received_tli FROM pg_stat_wal_receiver") == 2);
    UNTIL(!number(&primary, "pg_is_in_recovery()::int"));
    sql(&primary, "UPDATE t SET n = 0");
    wait_received();
    wait_position_saved();
    expect_start_as_primary();
}

static void stalled_replay_is_reported(void **unused)
{
    (void)unused;
    start(&replica);
    insert_rows();
    watch(&replica);
    UNTIL(next()->streams && !last.copies.unapplied);
    pid_t startup =
        (pid_t)number(&replica, "pid FROM pg_stat_activity WHERE backend_type = 'startup'");
    assert_true(startup > 0 && kill(startup, SIGSTOP) == 0);
    insert_rows();
    UNTIL(next()->said == HF_SAID_NO_REPLAY);
    assert_int_equal(kill(startup, SIGCONT), 0);
    UNTIL(!next()->said);
}

static void a_hung_promotion_fails(void **unused)
{
    (void)unused;
    start(&replica);
    insert_rows();
    (void)server_stop(&primary, HF_STOP_KILL);
    UNTIL(number(&replica, "(pg_last_wal_replay_lsn() >= pg_last_wal_receive_lsn())::int"));
    pid_t startup =
        (pid_t)number(&replica, "pid FROM pg_stat_activity WHERE backend_type = 'startup'");
    assert_true(startup > 0 && kill(startup, SIGSTOP) == 0);
    assert_int_equal(fail_over(), HF_DRV_FAILED);
    assert_non_null(strstr(last.text, "startup process hangs"));
    expect_start_as_primary();
}

static void a_hang_with_unapplied_wal_is_no_damage(void **unused)
{
    (void)unused;
    start(&replica);
    insert_rows();
    UNTIL(number(&replica, "count(*) FROM pg_stat_activity WHERE backend_type = 'startup' AND "
                           "wait_event IN ('RecoveryWalStream', 'RecoveryWalAll')"));
    pid_t startup =
        (pid_t)number(&replica, "pid FROM pg_stat_activity WHERE backend_type = 'startup'");
    assert_true(startup > 0 && kill(startup, SIGSTOP) == 0);
    sql(&primary, "UPDATE t SET n = n");
    wait_received();
    (void)server_stop(&primary, HF_STOP_KILL);
    assert_int_equal(fail_over(), HF_DRV_FAILED);
    assert_non_null(strstr(last.text, "startup process hangs"));
    expect_start_as_primary();
}

static void a_slow_promotion_succeeds(void **unused)
{
    (void)unused;
    start(&replica);
    insert_rows();
    sql(&replica,
        "COPY (SELECT $$recovery_end_command = 'sleep 7; touch ended'$$) TO PROGRAM 'cat >> "
        "postgresql.conf'");
    assert_int_equal(fail_over(), HF_DRV_OK);
    assert_true(server_has(&replica, "ended"));
    expect_promoted();
}

static void unarchived_wal_is_saved_before_a_standby_starts(void **unused)
{
    (void)unused;
    server_must_stop(&primary);
    (void)snprintf(primary.engine.ship, sizeof(primary.engine.ship), "false");
    start(&primary);
    struct hf_ship_path saved = hf_ship_path(
        "pg_wal/holdfast-backlog/%s",
        sql(&primary, "INSERT INTO t VALUES (1); SELECT pg_walfile_name(pg_switch_wal())"));
    (void)server_stop(&primary, HF_STOP_PLANNED);
    primary.copy.role = HF_COPY_FOLLOWS;
    primary.copy.data = HF_DATA_ADOPT;
    assert_true(hf_postgresql_copy_prepare(&primary, forward, &(int){-1}, &(bool){false}, &last));
    assert_true(server_has(&primary, saved.text));
}

static void diverge(void)
{
    start(&replica);
    insert_rows();
    replica.copy.role = HF_COPY_PRIMARY;
    hf_postgresql_promote(&replica, &last);
    sql(&primary, "DELETE FROM t");
    (void)server_stop(&primary, HF_STOP_KILL);
    primary.copy.role = HF_COPY_FOLLOWS;
    primary.copy.data = HF_DATA_REWIND;
    primary.copy.leads = false;
    memcpy(primary.copy.source, replica.address, sizeof(primary.copy.source));
}

static void the_former_primary_is_rewound(void **unused)
{
    (void)unused;
    diverge();
    start(&primary);
    assert_int_equal(number(&primary, "count(*) FROM t"), 20);
    assert_true(number(&primary, "strpos(pg_read_file('backup_label.old'), 'pg_rewind')"));
}

static int limit_attempts(void *attempts, const struct hf_driver_reply *reply)
{
    last = *reply;
    *(unsigned *)attempts += strstr(reply->text, "connecting") != NULL;
    return *(unsigned *)attempts > 5 ? -1 : 0;
}

/* pg_rewind needs an ordinary session. Without a password, libpq fails with no SQLSTATE. */
static void a_refused_rewind_becomes_a_full_copy(void **unused)
{
    (void)unused;
    diverge();
    server_write(&replica, "pg_hba.conf",
                 "local all all peer\nhost replication all samehost trust\n"
                 "host all all samehost password\n");
    sql(&replica, "SELECT pg_reload_conf()");
    hf_postgresql_start(&primary, limit_attempts, &(unsigned){0});
    assert_non_null(strstr(last.text, "made a full copy"));
    assert_int_equal(number(&primary, "count(*) FROM t"), 20);
}

static int keep_first(void *first, const struct hf_driver_reply *reply)
{
    if (!((struct hf_driver_reply *)first)->more)
        *(struct hf_driver_reply *)first = *reply;
    return 0;
}

/* The daemon ends a start that has sent no reply within start_timeout. */
static void reading_a_backlog_counts_as_progress(void **unused)
{
    struct hf_driver_reply first = {0};
    (void)unused;
    start_paused();
    for (int n = 0; n < 6; n++)
        sql(&primary, "INSERT INTO t VALUES (1); SELECT pg_switch_wal()");
    wait_received();
    kill_both();
    replica.copy.role = HF_COPY_PRIMARY;
    hf_postgresql_start(&replica, keep_first, &first);
    assert_int_equal(first.status, HF_DRV_RECOVERS);
    assert_non_null(strstr(first.text, "reading the WAL"));
    assert_int_equal(number(&replica, "count(*) FROM t"), 6);
}

/* PostgreSQL 17 added transaction_timeout, which also ends a CHECKPOINT. */
static void a_checkpoint_outlasts_the_servers_timeouts(void **unused)
{
    (void)unused;
    sql(&primary, "ALTER ROLE postgres SET %s_timeout = '2s'",
        hf_postgresql_data_version(&primary) >= 17 ? "transaction" : "statement");
    pid_t checkpointer =
        (pid_t)number(&primary, "pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'");
    assert_int_equal(kill(checkpointer, SIGSTOP), 0);
    run((const char *const[]){"sh", "-c",
                              hf_ship_path("(sleep 6; kill -CONT %d) &", checkpointer).text, NULL});
    last = (struct hf_driver_reply){0};
    hf_postgresql_settle(&primary, &last);
    assert_string_equal(last.text, "");
}

static int tests(void)
{
    const struct CMUnitTest all[] = {
        TEST(configuration_carries_over),
        TEST(physical_slots_carry_over),
        TEST(logical_slots_carry_over_or_are_listed),
        TEST(a_missing_library_is_listed),
        TEST(missing_locales_are_listed),
        TEST(unintended_differences_are_reported),
        TEST(tablespaces_carry_over),
        TEST(damaged_wal_prevents_a_start_as_primary),
        TEST(damaged_wal_is_noticed_after_a_restart),
        TEST(a_partial_last_record_allows_a_start_as_primary),
        TEST(an_aborted_record_and_a_new_timeline_are_not_damage),
        TEST(the_former_primary_is_rewound),
        TEST(a_refused_rewind_becomes_a_full_copy),
        TEST(reading_a_backlog_counts_as_progress),
        TEST(a_checkpoint_outlasts_the_servers_timeouts),
        TEST(stalled_replay_is_reported),
        TEST(a_hung_promotion_fails),
        TEST(a_hang_with_unapplied_wal_is_no_damage),
        TEST(a_slow_promotion_succeeds),
        TEST(unarchived_wal_is_saved_before_a_standby_starts),
    };
    return cmocka_run_group_tests(all, NULL, NULL);
}

int main(int argc, char **argv)
{
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return geteuid() == 0 ? servers_supervise(tests) : 77;
}
