/* Three real servers as the members of a replicated instance. The tests take the core's part. */
#include "test_driver_postgresql_group.h"

static void failover_and_rewind(void **unused)
{
    (void)unused;
    start_members(3);
    UNTIL(sql(B, "SELECT count(*) FROM pg_replication_slots") == HF_MEMBERS_MAX - 1);
    uint64_t position = detach(B);
    PQfinish(blocked_commit(A, "INSERT INTO t VALUES (100)"));
    expect_sum(C, 101);
    assert_true(detach(C) > position);
    sql(A, "SELECT pg_switch_wal(); CHECKPOINT");
    sql(A, "ALTER SYSTEM SET work_mem = '77kB'");
    crash(A);
    sql(B, "ALTER SYSTEM SET synchronous_standby_names = 'other'");
    promote(B, C);
    server_write(&members[B], HF_STAMP_FILE, "");
    PGconn *client = blocked_commit(B, "INSERT INTO t VALUES (2)");
    watch(B);
    watch(C);
    expect_said(C, HF_SAID_FORKED);
    assert_true(PQconsumeInput(client) && PQisBusy(client));
    crash(C);
    link_file(C);
    start(C, HF_DATA_REWIND);
    expect_said(B, HF_SAID_PROVED(C));
    PQfinish(client);
    assert_true(try_start(A, HF_DATA_REWIND));
    expect_sum(A, 3);
    expect_sum(C, 3);
    assert_false(was_copied(A) || was_copied(C) || server_has(&members[A], HF_STAMP_FILE));
    assert_int_equal(sql(A, "SHOW work_mem"), 77);
    SHELL("cd %s.rewind; test ! -e incomplete; ls discarded | grep -q ^00000001", data(A));
}

static void a_quorum_is_proved_without_a_frozen_replica(void **unused)
{
    (void)unused;
    start_members(3);
    pid_t receiver = (pid_t)sql(B, "SELECT pid FROM pg_stat_wal_receiver");
    assert_true(receiver > 0 && kill(receiver, SIGSTOP) == 0);
    sql(A, LOCAL "ALTER ROLE postgres SET synchronous_commit = local");
    members[A].copy.awaited |= 1U << C;
    members[A].copy.slack = 1;
    watch(A);
    expect_said(A, HF_SAID_IN_FORCE | HF_SAID_PROVED(C) | HF_SAID_SILENT(B));
    assert_false(last.copies.said & (HF_SAID_PROVED(B) | HF_SAID_NEAR(B)) || last.copies.held);
    assert_true(last.copies.of[B].streams);
    assert_int_equal(kill(receiver, SIGCONT), 0);
    expect_said(A, HF_SAID_PROVED(B) | HF_SAID_NEAR(B));
}

static void a_member_ignores_restore_command(void **unused)
{
    (void)unused;
    (void)snprintf(members[B].engine.settings, sizeof(members[B].engine.settings),
                   "restore_command = 'touch restored; false'");
    start_members(2);
    sql(B, "ALTER SYSTEM SET restore_command = 'touch restored; false'");
    detach(B);
    assert_int_equal(sql(B, "SELECT length(current_setting('restore_command'))"), 0);
    assert_false(server_has(&members[B], "restored"));
}

static void switchover_and_cold_start(void **unused)
{
    (void)unused;
    start_members(3);
    unwatch(A);
    server_must_stop(&members[A]);
    assign(B, C);
    watch(C);
    promote(B, C);
    sql(B, "INSERT INTO t VALUES (2)");
    start(A, HF_DATA_ADOPT);
    expect_sum(A, 3);
    crash(A);
    sql(B, "INSERT INTO t VALUES (4)");
    uint64_t end = sql(B, "SELECT pg_current_wal_flush_lsn() - '0/0'");
    crash(B);
    assign(0, 0);
    start(A, HF_DATA_SPARE);
    start(B, HF_DATA_ADOPT);
    assert_true(detach(A) < end && detach(B) >= end && detach(B) >= detach(C));
    promote(B, A);
    set_key("renewed");
    watch(B);
    watch(A);
    expect_said(B, HF_SAID_PROVED(A));
    expect_sum(A, 7);
}

static void a_paused_replica_follows_the_new_primary(void **unused)
{
    (void)unused;
    start_members(3);
    sql(C, "SELECT pg_wal_replay_pause()");
    unwatch(C);
    unwatch(A);
    server_must_stop(&members[A]);
    promote(B, C);
    watch(C);
    sql(B, LOCAL "INSERT INTO t VALUES (2)");
    expect_sum(C, 3);
}

static void a_standby_without_sessions_can_be_elected(void **unused)
{
    (void)unused;
    start_members(2);
    PGconn *client = PQconnectdb("host=127.0.0.2 user=postgres");
    PQclear(PQexec(client, "BEGIN"));
    for (int n = 0; n < 80; n++)
        PQclear(PQexec(client, "SAVEPOINT s; INSERT INTO t VALUES (100)"));
    sql(A, "CHECKPOINT; INSERT INTO t VALUES (2)");
    crash(A);
    PQfinish(client);
    assign(0, 0);
    start(A, HF_DATA_ADOPT);
    assert_int_equal(PQping("host=127.0.0.2"), PQPING_REJECT);
    assert_true(detach(A) >= detach(B));
    promote(A, B);
    watch(B);
    sql(A, "INSERT INTO t VALUES (4)");
    expect_sum(B, 7);
}

static void a_reused_timeline_number_is_detected(void **unused)
{
    (void)unused;
    start_members(3);
    unwatch(A);
    server_must_stop(&members[A]);
    assert_int_equal(detach(B), detach(C));
    promote(C, 0);
    sql(C, "INSERT INTO t VALUES (100)");
    crash(C);
    promote(B, 0);
    sql(B, "INSERT INTO t VALUES (2); SELECT pg_switch_wal()");
    start(C, HF_DATA_ADOPT);
    expect_said(C, HF_SAID_FORKED);
    crash(C);
    start(C, HF_DATA_REWIND);
    expect_sum(C, 3);
    start(A, HF_DATA_REWIND); /* it has not diverged */
    expect_sum(A, 3);
    assert_false(was_copied(A));
}

static void an_interrupted_timeline_switch_loses_nothing(void **unused)
{
    (void)unused;
    SHELL("mkdir -m 700 %s/lost+found", data(A));
    start_members(3);
    sql(A, "INSERT INTO t SELECT 1 FROM generate_series(1, 1000)");
    expect_sum(C, 1001);
    detach(C);
    crash(A);
    detach(B);
    promote(B, C);
    crash(B);
    for (int restarted = 0; restarted < 2; restarted++) {
        if (restarted)
            crash(C);
        SHELL("cd %s/pg_wal; f=$(ls 000000020* | head -1); cp -p $f 00000002.history %s/pg_wal; "
              "cd %s/pg_wal; truncate -s 8K $f; truncate -s 16M $f",
              data(B), data(C), data(C));
        assign(0, 0);
        if (restarted)
            start(C, HF_DATA_SPARE);
        detach(C);
        assert_int_equal(hf_postgresql_timelines(&members[C].engine).written, 1);
    }
    promote(C, 0);
    assert_int_equal(sql(C, "SELECT sum(n) FROM t"), 1001);
}

static void a_timeline_that_was_never_reached_is_not_trusted(void **unused)
{
    (void)unused;
    start_members(3);
    crash(C);
    sql(A, "INSERT INTO t VALUES (100)");
    crash(A);
    detach(B);
    promote(B, 0);
    crash(B);
    SHELL("cp -p %s/pg_wal/00000002.history %s/pg_wal", data(B), data(C));
    assign(0, 0);
    start(C, HF_DATA_SPARE);
    detach(C);
    promote(C, 0);
    sql(C, "INSERT INTO t VALUES (2)");
    start(A, HF_DATA_REWIND);
    expect_sum(A, 3);
}

static void an_interrupted_rewind_never_serves_and_is_completed(void **unused)
{
    (void)unused;
    start_members(2);
    diverge();
    members[A].copy.data = HF_DATA_REWIND;
    members[A].copy.made = false;
    assert_true(hf_postgresql_copy_prepare(&members[A], keep_last, NULL, &(bool){false}, &last));
    assign(A, 0);
    assert_false(try_start(A, HF_DATA_SPARE));
    assign(0, 0);
    assert_false(try_start(A, HF_DATA_ADOPT));
    assign(B, 0);
    start(A, HF_DATA_REWIND);
    expect_sum(A, 3);
    assert_false(was_copied(A));
}

static void a_failed_rewind_becomes_a_full_copy(void **unused)
{
    (void)unused;
    SHELL("d=%s; mv $d/pg_wal $d.wal; ln -s $d.wal $d/pg_wal", data(A));
    start(A, HF_DATA_SPARE);
    assert_false(try_start(B, HF_DATA_SPARE)); /* on this host, the primary's path is in use */
    SHELL("d=%s; install -d -o postgres $d.wal; ln -s $d.wal $d/pg_wal", data(B));
    crash(A);
    start_members(2);
    diverge();
    sql(B, "REVOKE EXECUTE ON FUNCTION pg_ls_dir(text, bool, bool) FROM " HF_MEMBER_LOGIN);
    start(A, HF_DATA_REWIND);
    expect_sum(A, 3);
    assert_true(was_copied(A));
    SHELL("d=%s; test $(readlink $d/pg_wal) = $d.wal", data(A));
}

/* The sparse file leaves no space to set the data aside. */
static void expect_refused(unsigned m, enum hf_copy_data how, uint64_t said, const char *text)
{
    static const char sums[] = "find . -type f ! -name '*.unmanaged' | sort | xargs cksum";
    SHELL("cd %s; %s >../sums; truncate -s 8T large", data(m), sums);
    assert_false(try_start(m, how));
    assert_int_equal(last.copies.said, members[m].copy.contested ? said : said | HF_SAID_BLOCKED);
    if (!strstr(last.text, text))
        fail_msg("%s", last.text);
    SHELL("cd %s; rm large; %s | cmp - ../sums", data(m), sums);
}

static void a_comparison_follows_or_changes_nothing(void **unused)
{
    (void)unused;
    start_members(2);
    start(C, HF_DATA_COMPARE); /* empty */
    expect_sum(C, 1);
    crash(C);
    link_file(C);
    sql(A, "INSERT INTO t VALUES (0)");
    diverge();
    expect_refused(A, HF_DATA_COMPARE, HF_SAID_FORKED, "lacks its WAL from 0/");
    start(C, HF_DATA_COMPARE);
    expect_sum(C, 3);
    assert_false(was_copied(C));

    crash(B);
    crash(C);
    assign(A, 0);
    start(A, HF_DATA_SPARE);
    assert_int_equal(sql(A, "SELECT sum(n) FROM t"), 101);
    members[C].copy.edition++; /* a rebuild that was decided for the previous primary */
    members[C].copy.made = false;
    expect_refused(C, HF_DATA_SPARE, HF_SAID_FORKED, "on timeline 2");
    members[C].copy.contested = true; /* no promotion explains the divergence */
    expect_refused(C, HF_DATA_SPARE, HF_SAID_FORKED | HF_SAID_FOREIGN, "on timeline 2");
}

static void divergence_on_one_timeline_is_detected(void **unused)
{
    (void)unused;
    start_members(2);
    crash(B);
    SHELL("rm %s/" HF_STANDBY_SIGNAL, data(B));
    commit_by_hand(B, "t");
    sql(A, LOCAL "INSERT INTO t SELECT generate_series(1, 9000)");
    expect_refused(B, HF_DATA_REWIND, HF_SAID_UNMANAGED, "differs from the primary's");

    crash(A); /* an older state of the primary itself is contained */
    SHELL("cp -a %s %s", data(A), data(C));
    link_file(C);
    assign(A, 0);
    start(A, HF_DATA_SPARE);
    sql(A, "DELETE FROM t; INSERT INTO t VALUES (7)");
    start(C, HF_DATA_COMPARE);
    expect_sum(C, 7);
    assert_false(was_copied(C));
}

static void unmanaged_commits_are_not_rewound(void **unused)
{
    (void)unused;
    start_members(3);
    sql(C, "SELECT pg_promote()");
    crash(C);
    diverge();
    expect_refused(C, HF_DATA_REWIND, HF_SAID_UNMANAGED, "promoted outside Holdfast");
    commit_by_hand(A, "t");
    start(A, HF_DATA_ADOPT); /* overwrites postmaster.opts */
    expect_said(A, HF_SAID_FORKED);
    crash(A);
    expect_refused(A, HF_DATA_REWIND, HF_SAID_UNMANAGED, HF_UNMANAGED_STARTED);
    start(A, HF_DATA_DISCARD);
    assert_false(server_has(&members[A], HF_UNMANAGED_FILE));

    server_write(&members[B], HF_COPY_NOTE, "edition 0\n"); /* as if its promotion was cut short */
    assert_null(hf_postgresql_unmanaged_cause(&members[B]));
    sql(B, "ALTER SYSTEM SET synchronous_standby_names = ''");
    crash(B);
    assign(C, 0);
    start(C, HF_DATA_SPARE);
    UNTIL(!server_has(&members[C], HF_UNMANAGED_FILE));
    expect_refused(B, HF_DATA_REWIND, HF_SAID_UNMANAGED, "ALTER SYSTEM");
}

static pid_t freeze(unsigned m, const char *type)
{
    pid_t pid = (pid_t)sql(
        m, hf_ship_path("SELECT pid FROM pg_stat_activity WHERE backend_type = '%s'", type).text);
    assert_true(pid > 1);
    assert_int_equal(kill(pid, SIGSTOP), 0);
    return pid;
}

static void frozen_processes_do_not_lower_the_position(void **unused)
{
    (void)unused;
    start_members(2);
    UNTIL(sql(B, "SELECT " HF_REPLAY_WAIT_SQL) == HF_WAIT_WAL);
    pid_t startup = freeze(B, "startup");
    uint64_t confirmed =
        sql(A, "INSERT INTO t VALUES (2) RETURNING pg_current_wal_insert_lsn() - '0/0'");
    (void)freeze(B, "walreceiver");
    assert_true(detach(B) > confirmed);
    assert_int_equal(kill(startup, SIGCONT), 0);
}

static void a_delayed_member_applies_nothing_early(void **unused)
{
    static const char delays[] =
        "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'RecoveryApplyDelay'";
    (void)unused;
    start_members(2);
    members[C].copy.delay_ms = 3600000;
    start(C, HF_DATA_SPARE);
    expect_sum(C, 1);
    sql(A, "INSERT INTO t VALUES (10)");
    detach(B);
    sql(A, LOCAL "INSERT INTO t VALUES (100)");
    sql(A, LOCAL "SELECT pg_switch_wal(); INSERT INTO t VALUES (100)");
    uint64_t end = sql(A, "SELECT pg_current_wal_flush_lsn() - '0/0'");
    UNTIL(sql(C, "SELECT pg_last_wal_receive_lsn() - '0/0'") >= end);
    assert_true(detach(C) >= end);
    diverge();
    watch(C);
    expect_said(C, HF_SAID_FORKED);
    crash(C);
    start(C, HF_DATA_REWIND);
    UNTIL(hf_postgresql_is_attached(&members[C]) && sql(C, delays));
    assert_int_equal(sql(C, "SELECT sum(n) FROM t"), 1);
    members[C].copy.delay_ms = 1;
    watch(C);
    expect_sum(C, 13);
}

#define KEPT HF_REPLACE_INSIDE "/pgsql_tmp.before-restore"

static void a_rejoin_preserves_the_data_from_before_a_restore(void **unused)
{
    (void)unused;
    start_members(2);
    diverge();
    SHELL("d=%s; mv $d/pg_wal $d.wal; ln -s $d.wal $d/pg_wal", data(A));
    SHELL("cd %s; runuser -u postgres -- mkdir -p " KEPT " pg_wal/" KEPT, data(A));
    assert_false(try_start(A, HF_DATA_REWIND));
    assert_non_null(strstr(last.text, "pg_wal/" HF_REPLACE_INSIDE));
    assert_false(try_start(A, HF_DATA_DISCARD));
    assert_false(was_copied(A));
    SHELL("rmdir %s/pg_wal/" KEPT, data(A));
    start(A, HF_DATA_REWIND);
    expect_sum(A, 3);
    assert_true(was_copied(A) && server_has(&members[A], KEPT));
}

static bool is_corrupt(unsigned m, const char *segment)
{
    struct hf_ship ship;
    json_auto_t *order =
        json_pack("{s:s, s:s, s:s, s:s}", "user", members[m].engine.user, "data", data(m), "home",
                  servers_folder(), "bindir", members[m].engine.bindir);
    hf_ship_init(&ship, order);
    return hf_postgresql_log_is_corrupt(&ship, segment);
}

static void a_segment_may_end_at_a_timeline_switch(void **unused)
{
    (void)unused;
    char name[64];
    start_members(2);
    sql(A, "SELECT pg_switch_wal(); INSERT INTO t SELECT 1 FROM generate_series(1, 1000)");
    server_query(&members[A], "SELECT pg_walfile_name(pg_current_wal_lsn())", name, sizeof(name));
    struct hf_ship_path segment = hf_ship_path("%s/pg_wal/%s", data(A), name);
    crash(A);
    detach(B);
    assert_true(is_corrupt(B, segment.text)); /* no history file explains the early end */
    promote(B, 0);
    assert_false(is_corrupt(B, segment.text));
    SHELL("printf %%064d 1 | dd of=%s bs=1 seek=20000 conv=notrunc status=none", segment.text);
    assert_true(is_corrupt(B, segment.text));
}

static void other_data_is_never_overwritten(void **unused)
{
    (void)unused;
    assert_int_equal(survey(A), HF_SAID_HOLDS_PRIMARY);
    assert_int_equal(survey(B), HF_SAID_HOLDS_NOTHING);
    last = (struct hf_driver_reply){0};
    assert_true(hf_disk_stamp_read(&members[B], &last) && last.stamp.missing == 1);
    SHELL("install -d -o postgres %s; touch %s/notes", data(C), data(C));
    assert_int_equal(survey(C), 0);
    assign(B, 0);
    start(B, HF_DATA_CREATE);
    assert_true(sql(B, "SELECT data_page_checksum_version FROM pg_control_init()"));
    for (int n = 0; n < 4; n++) {
        assert_false(try_start(n % 2 ? A : C, n / 2 ? HF_DATA_REWIND : HF_DATA_SPARE));
        assert_int_equal(last.copies.said, HF_SAID_FOREIGN);
    }
    server_write(&members[A], HF_STANDBY_SIGNAL, "");
    assert_int_equal(survey(A), HF_SAID_HOLDS_REPLICA);
    assert_false(try_start(A, HF_DATA_SPARE));
    assert_int_equal(last.copies.said, HF_SAID_FOREIGN);
    assert_true(server_has(&members[C], "notes") && server_has(&members[A], "PG_VERSION"));

    members[C].engine = members[B].engine; /* for C, B's server is a foreign one */
    assert_int_equal(survey(C), 0);
    assert_false(try_start(C, HF_DATA_DISCARD));
    assert_int_equal(sql(B, "SELECT 1"), 1);
}

static void patroni_members_are_adopted(void **unused)
{
    (void)unused;
    members[A].copy.role = HF_COPY_NONE;
    members[A].copy.replicated = false;
    server_must_start(&members[A]);
    sql(A,
        "CREATE TABLE t AS SELECT 1 AS n; SELECT pg_create_physical_replication_slot(name, true) "
        "FROM unnest(ARRAY['node2', 'barman']) name");
    server_must_stop(&members[A]);
    server_write(&members[A], "patroni.dynamic.json", "{\"slots\": {\"barman\": {}}}");
    server_write(&members[A], "postgresql.conf",
                 SETTINGS "synchronous_standby_names = 'node2'\n"
                          "primary_conninfo = 'host=127.0.0.9'\nrecovery_target = ''\n");
    server_write(&members[A], "pg_hba.conf", "local all all md5\nhost all all all reject");
    SHELL("cp -a %s %s", data(A), data(B));
    server_write(&members[B], HF_STANDBY_SIGNAL, "");
    link_file(B);
    members[A].copy.replicated = true;
    SHELL("printf '%%s\\n' \"it's \\\"me\" 'pass:word' >/run/login");
    for (size_t n = 0; n < 2; n++)
        (void)snprintf(members[all[n]].copy.credentials, HF_DRIVER_PATH_MAX, "/run/login");
    assign(A, 0);
    start(A, HF_DATA_SPARE);
    start(B, HF_DATA_SPARE);
    sql(A, "INSERT INTO t VALUES (2)");
    expect_sum(B, 3);
    assert_false(was_copied(B));
    assert_true(server_has(&members[A], "pg_replslot/barman"));
    assert_false(server_has(&members[A], "pg_replslot/node2") ||
                 server_has(&members[B], "pg_replslot/node2"));
}

static void slots_advance_on_every_member(void **unused)
{
    (void)unused;
    start_members(3);
    uint64_t end = sql(A, "SELECT pg_switch_wal() - '0/0'");
    sql(A, "CHECKPOINT");
    struct hf_ship_path advanced =
        hf_ship_path("SELECT count(*) FROM pg_replication_slots WHERE restart_lsn - '0/0' > %llu",
                     (unsigned long long)end);
    for (size_t n = 0; n < 3; n++)
        UNTIL(sql(all[n], advanced.text) >= 3);
    sql(A, "SELECT pg_drop_replication_slot('holdfast_2_orders')");
    UNTIL(!server_has(&members[B], "pg_replslot/holdfast_2_orders"));
}

static void expect_unsaid(unsigned m, uint64_t said)
{
    UNTIL((last = server_probe_next(&streams[m]), !(last.copies.said & said)));
}

static void members_observe_each_other(void **unused)
{
    (void)unused;
    start_members(2);
    expect_said(B, HF_SAID_PRIMARY_ANSWERS);
    pid_t postmaster = hf_postgresql_find_pid(&members[A].engine, members[A].instance);
    assert_true(postmaster > 0 && kill(postmaster, SIGSTOP) == 0);
    expect_said(B, HF_SAID_PRIMARY_STALLED);
    assert_false(last.copies.said & HF_SAID_PRIMARY_UNREACHED);
    /* Either the replica's check of the port or the primary's own report comes first. */
    if (!strstr(last.text, "new connections") && !strstr(last.text, "suspended"))
        fail_msg("unexpected cause of the stall: %s", last.text);
    assert_int_equal(kill(postmaster, SIGCONT), 0);
    expect_unsaid(B, HF_SAID_PRIMARY_STALLED);

    unwatch(B); /* as if its holdfastd had died */
    watch(A);
    expect_said(A, HF_SAID_ATTACHED(B));
    assert_false(last.copies.said & HF_SAID_ATTACHED(C));
    detach(B);
    expect_unsaid(A, HF_SAID_ATTACHED(B));

    assign(A, B);
    watch(B);
    expect_said(B, HF_SAID_PRIMARY_ANSWERS);
    crash(A);
    expect_unsaid(B, HF_SAID_PRIMARY_ANSWERS);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static int tests(void)
{
    const struct CMUnitTest list[] = {
        TEST(failover_and_rewind),
        TEST(a_quorum_is_proved_without_a_frozen_replica),
        TEST(members_observe_each_other),
        TEST(a_member_ignores_restore_command),
        TEST(switchover_and_cold_start),
        TEST(a_standby_without_sessions_can_be_elected),
        TEST(a_paused_replica_follows_the_new_primary),
        TEST(a_reused_timeline_number_is_detected),
        TEST(an_interrupted_timeline_switch_loses_nothing),
        TEST(a_timeline_that_was_never_reached_is_not_trusted),
        TEST(an_interrupted_rewind_never_serves_and_is_completed),
        TEST(a_failed_rewind_becomes_a_full_copy),
        TEST(a_comparison_follows_or_changes_nothing),
        TEST(divergence_on_one_timeline_is_detected),
        TEST(unmanaged_commits_are_not_rewound),
        TEST(frozen_processes_do_not_lower_the_position),
        TEST(a_delayed_member_applies_nothing_early),
        TEST(a_rejoin_preserves_the_data_from_before_a_restore),
        TEST(a_segment_may_end_at_a_timeline_switch),
        TEST(other_data_is_never_overwritten),
        TEST(patroni_members_are_adopted),
        TEST(slots_advance_on_every_member),
    };
    /* The slot limits depend on the free space, which must not be the host's. */
    assert_int_equal(mount("tmpfs", servers_folder(), "tmpfs", 0, "mode=755,size=2g"), 0);
    int failed = cmocka_run_group_tests(list, NULL, NULL);
    if (failed)
        SHELL("tail -n 40 " HF_SERVER_LOGS "/*");
    return failed;
}

int main(int argc, char **argv)
{
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return geteuid() == 0 ? servers_supervise(tests) : 77;
}
