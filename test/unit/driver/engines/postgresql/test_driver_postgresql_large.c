/* Copies, catch-ups and rewinds that outlast the primary's WAL, or the primary itself. */
#include "test_driver_postgresql_small_wal.h"

#include <sys/wait.h>

#include "base/cut.h"

#define LIMITED "max_slot_wal_keep_size = 6MB\n"
#define DIGEST "SELECT abs(sum(hashtext(wide::text))) FROM wide"
#define BALLAST "global/999999" /* pg_rewind extends this file after those of the tables */

/* Writes twice the limit. The replica's slot has to keep up. */
static void outrun_limit(unsigned primary, unsigned replica)
{
    struct hf_ship_path near =
        hf_ship_path("SELECT 1 FROM pg_replication_slots WHERE slot_name = 'holdfast_%u_orders' "
                     "AND pg_current_wal_lsn() - restart_lsn < 3e6",
                     replica);
    for (int n = 0; n < 4; n++) {
        write_segments(primary, 3);
        UNTIL(sql(primary, near.text));
        sql(primary, "CHECKPOINT");
    }
}

/* Runs once, when a start first reports this text. */
struct event {
    const char *text;
    void (*run)(void);
    bool cancels, done;
};

static int on_reply(void *argument, const struct hf_driver_reply *reply)
{
    struct event *event = argument;
    if (event->done && event->cancels)
        return -EPIPE;
    if (!event->done && strstr(reply->text, event->text)) {
        event->done = true;
        event->run();
    }
    return keep_last(NULL, reply);
}

static void start_with(unsigned m, enum hf_copy_data how, struct event event)
{
    members[m].copy.data = (uint8_t)how;
    members[m].copy.made = false;
    members[m].copy.edition++;
    hf_postgresql_start(&members[m], on_reply, &event);
    assert_true(event.done);
    if (!event.cancels && last.status != HF_DRV_OK)
        fail_msg("%s", last.text);
    if (!event.cancels)
        watch(m);
}

/* ---- Copies ---- */

static pid_t freeze_copy(void)
{
    pid_t pid = 0;
    UNTIL((pid = (pid_t)sql(
               A, "SELECT max(pid) FROM pg_stat_progress_basebackup JOIN pg_stat_activity USING "
                  "(pid) WHERE query ~ 'LABEL' AND backup_streamed > 20e6")) > 0);
    assert_int_equal(kill(pid, SIGSTOP), 0);
    return pid;
}

static void write_during_copy(void)
{
    pid_t sender = freeze_copy();
    outrun_limit(A, B);
    watch(A);
    for (int n = 0; n < 3; n++) { /* the copy's WAL stream is no replica */
        last = server_probe_next(&streams[A]);
        assert_false(last.copies.of[B].streams || last.copies.said & HF_SAID_NEAR(B));
    }
    assert_int_equal(kill(sender, SIGCONT), 0);
}

static void copy_receives_wal(void **unused)
{
    (void)unused;
    configure(LIMITED);
    start(A, HF_DATA_SPARE);
    sql(A, "CREATE TABLE t AS SELECT 1 AS n");
    SHELL("truncate -s 600M %s/large", data(A));
    start_with(B, HF_DATA_SPARE, (struct event){.text = "building", .run = write_during_copy});
    expect_sum(B, 13);
}

static void killed_copy_stops_receiving_wal(void **unused)
{
    static const char active[] = "SELECT count(*) FROM pg_replication_slots WHERE active";
    (void)unused;
    start(A, HF_DATA_SPARE);
    SHELL("truncate -s 1G %s/large", data(A));
    pid_t worker = fork();
    assert_true(worker >= 0);
    if (worker == 0)
        _exit(try_start(B, HF_DATA_SPARE));
    (void)freeze_copy();
    UNTIL(sql(A, active));
    assert_true(kill(worker, SIGKILL) == 0 && waitpid(worker, NULL, 0) == worker);
    UNTIL(!sql(A, active));
}

static void copy_needs_only_one_sender(void **unused)
{
    (void)unused;
    configure("max_wal_senders = 1\n");
    assert_true(try_start(A, HF_DATA_SPARE));
    sql(A, "CREATE TABLE t AS SELECT 1 AS n");
    assert_true(try_start(B, HF_DATA_SPARE));
    assert_int_equal(sql(B, "SELECT n FROM t"), 1);
}

/* ---- Catching up ---- */

/* A delay stands for any replay that keeps the server from starting its WAL receiver. */
static void fetch_while_replay_waits(void)
{
    configure(LIMITED);
    members[C].copy.delay_ms = 3600000;
    start_members(3);
    uint64_t end = sql(A, "INSERT INTO t VALUES (1) RETURNING pg_current_wal_insert_lsn() - '0/0'");
    UNTIL(sql(C, "SELECT pg_last_wal_receive_lsn() - '0/0'") > end);
    unwatch(A);
    server_must_stop(&members[A]);
    promote(B, 0);
    watch(B);
    watch(C);
    outrun_limit(B, C);
    assert_int_equal(sql(C, "SELECT sum(n) FROM t"), 1);
    members[C].copy.delay_ms = 0;
}

static void wal_arrives_during_replay(void **unused)
{
    (void)unused;
    fetch_while_replay_waits();
    watch(C);
    expect_sum(C, 14);
}

static void fetched_wal_counts_in_an_election(void **unused)
{
    (void)unused;
    fetch_while_replay_waits();
    uint64_t end = sql(B, "SELECT pg_switch_wal() - '0/0'");
    write_segments(B, 3);
    UNTIL(sql(B, "SELECT restart_lsn - '0/0' FROM pg_replication_slots WHERE slot_name ~ '_7_'") >=
          end);
    crash(B);
    members[C].copy.delay_ms = 3600000;
    assert_true(detach(C) >= end);
    promote(C, 0);
    assert_true(sql(C, "SELECT sum(n) FROM t") >= 14);
}

static bool streams_after_a_write(unsigned primary, unsigned replica)
{
    write_segments(primary, 1);
    (void)usleep(500000);
    return sql(replica, "SELECT count(*) FROM pg_stat_wal_receiver WHERE status = 'streaming'");
}

/* A server that is supplied with WAL faster than it replays never starts its WAL receiver. */
static void slow_replay_returns_to_streaming(void **unused)
{
    (void)unused;
    configure("");
    members[C].copy.delay_ms = 15000;
    start_members(3);
    uint64_t end = sql(A, "INSERT INTO t VALUES (1) RETURNING pg_current_wal_insert_lsn() - '0/0'");
    UNTIL(sql(C, "SELECT pg_last_wal_receive_lsn() - '0/0'") > end);
    sql(A,
        "SELECT pg_terminate_backend(pid) FROM pg_stat_replication WHERE application_name ~ '_7_'");
    UNTIL(!sql(C, "SELECT count(*) FROM pg_stat_wal_receiver"));
    UNTIL(streams_after_a_write(A, C));
}

/* A fetch advances the slot, but acknowledges no commit. */
static void fetching_replica_stays_silent(void **unused)
{
    (void)unused;
    configure("");
    start_members(2);
    crash(B);
    write_segments(A, 8);
    expect_said(A, HF_SAID_SILENT(B));
    for (int n = 0; n < 5; n++) {
        uint64_t before = last.copies.of[B].behind;
        sql(A, "SELECT pg_replication_slot_advance(slot_name, restart_lsn + 1e6) FROM "
               "pg_replication_slots WHERE slot_name ~ '_5_'");
        UNTIL((last = server_probe_next(&streams[A]), last.copies.of[B].behind != before));
        assert_true(last.copies.said & HF_SAID_SILENT(B));
    }
}

static void missing_wal_comes_from_another_member(void **unused)
{
    (void)unused;
    configure("");
    start_members(3);
    crash(C);
    unwatch(A);
    write_segments(A, 8);
    sql(A, "INSERT INTO t VALUES (1)");
    remove_wal(A);
    start(C, HF_DATA_SPARE);
    expect_sum(C, 10);
}

/* B takes over from A, and archives its timeline. C knows nothing of that. */
static void archive_second_timeline(void)
{
    configure("");
    start_members(3);
    unwatch(A);
    server_must_stop(&members[A]);
    detach(C);
    promote(B, 0);
    write_segments(B, 8);
    SHELL("cd %s; install -d -o postgres a.store/log; cp -p %s/pg_wal/*.history $(ls "
          "%s/pg_wal/000000020* | head -8) a.store/log",
          servers_folder(), data(B), data(B));
    hf_cut(members[A].engine.backups, sizeof(members[A].engine.backups),
           "{\"folder\": \"%s\", \"home\": \"%s/a.store\"}", servers_folder(), servers_folder());
}

static void missing_wal_comes_from_the_archive(void **unused)
{
    (void)unused;
    archive_second_timeline();
    remove_wal(B);
    start(A, HF_DATA_COMPARE);
    expect_sum(A, 9);
    assert_false(was_copied(A));
}

static void archive_of_another_history_is_not_used(void **unused)
{
    (void)unused;
    archive_second_timeline();
    crash(B);
    promote(C, 0);
    write_segments(C, 8);
    remove_wal(C);
    start(A, HF_DATA_COMPARE);
    UNTIL((last = server_probe_next(&streams[A]),
           last.copies.said & HF_SAID_LOG_GONE || sql(A, "SELECT sum(n) FROM t") > 1));
    assert_int_equal(sql(A, "SELECT sum(n) FROM t"), 1);
}

/* The new slot stands for that of a primary which was rebuilt while C was away. */
static void members_keep_wal_for_an_absent_one(void **unused)
{
    static const char slot[] =
        "SELECT restart_lsn - '0/0' FROM pg_replication_slots WHERE slot_name ~ '_7_'";
    (void)unused;
    configure("");
    start_members(3);
    UNTIL(sql(B, slot));
    crash(C);
    uint64_t left_at = sql(A, "SELECT pg_current_wal_lsn() - '0/0'");
    write_segments(A, 8);
    sql(A, "CHECKPOINT; SELECT pg_replication_slot_advance('holdfast_7_orders', "
           "pg_current_wal_lsn())");
    sql(A, "INSERT INTO t VALUES (1)");
    expect_sum(B, 10);
    sql(A, "SELECT pg_create_physical_replication_slot('polled')");
    UNTIL(server_has(&members[B], "pg_replslot/polled"));
    assert_true(sql(B, slot) <= left_at);
    sql(B, "CHECKPOINT");
    crash(A);
    detach(B);
    promote(B, 0);
    sql(B, "CHECKPOINT");
    start(C, HF_DATA_SPARE);
    expect_sum(C, 10);
}

/* ---- Rewinds ---- */

static void rewind_copies_no_old_wal_and_no_logs(void **unused)
{
    (void)unused;
    configure("wal_keep_size = 1GB\nlogging_collector = on\nlog_directory = 'own/logs'\n");
    SHELL("install -d -o postgres %s/own", data(A));
    start_members(2);
    write_segments(A, 8);
    sql(A, "CHECKPOINT; INSERT INTO t VALUES (1)");
    diverge();
    /* Reading any of these would fail the rewind. */
    SHELL("cd %s; install -m 0 PG_VERSION own/logs/old; chmod 0 $(ls pg_wal/00000001* | head -6)",
          data(B));
    start(A, HF_DATA_REWIND);
    expect_sum(A, 12);
    assert_false(was_copied(A));
    SHELL("! ls %s/pg_wal | grep PG_VERSION", data(A));
}

/* Each primary changes, extends, creates and drops other things. */
static void change(unsigned m)
{
    sql(m, hf_ship_path(LOCAL "UPDATE wide SET v = 'by %u' WHERE k / 500 = %u; INSERT INTO wide "
                              "SELECT generate_series(1, %u), 'new %u'; CREATE TABLE own AS SELECT "
                              "%u AS n FROM generate_series(1, 1000); DROP TABLE only%u",
                        m, m, m == B ? 9000 : 3000, m, m, m)
               .text);
    sql(m, "CHECKPOINT");
}

/* B takes over. C enters its timeline, but lacks its changes. */
static void diverge_widely(void)
{
    configure("");
    start_members(3);
    sql(A, "CREATE TABLE wide AS SELECT generate_series(1, 5000) k, 'first' v; CREATE TABLE only1 "
           "AS TABLE t; CREATE TABLE only5 AS TABLE t; CREATE TABLE only7 AS TABLE t");
    sql(A, "CHECKPOINT; INSERT INTO t VALUES (1)");
    expect_sum(C, 2);
    detach(C);
    detach(B);
    change(A);
    crash(A);
    promote(B, 0);
    watch(C);
    sql(B, "INSERT INTO t VALUES (1)");
    expect_sum(C, 3);
    detach(C);
    assign(B, 0);
    change(B);
}

static void expect_rewound(unsigned primary)
{
    sql(primary, "INSERT INTO t VALUES (1)");
    expect_sum(A, 4);
    assert_false(was_copied(A));
    assert_int_equal(sql(A, DIGEST), sql(primary, DIGEST));
    assert_int_equal(sql(A, "SELECT sum(n) FROM own"), 1000 * primary);
    assert_int_equal(sql(A, primary == B ? "TABLE only7" : "TABLE only5"), 1);
    assert_int_equal(sql(A, "TABLE only1"), 1);
}

/* A server extends tables in advance. No WAL record would replace B's rows in such empty pages. */
static void continue_with_third(void)
{
    char file[64];
    promote(C, 0);
    change(C);
    server_query(&members[C], "SELECT pg_relation_filepath('wide')", file, sizeof(file));
    SHELL("truncate -s +1M %s/%s", data(C), file);
    start(A, HF_DATA_COMPARE);
    expect_rewound(C);
}

static void add_ballast(void)
{
    SHELL("for d in %s %s; do install -o postgres /dev/null $d/" BALLAST
          "; done; truncate -s 1G $d/" BALLAST,
          data(A), data(B));
}

static void await_ballast(void)
{
    struct stat file;
    UNTIL(stat(hf_ship_path("%s/" BALLAST, data(A)).text, &file) == 0 && file.st_size);
}

static void lose_source(void)
{
    crash(B);
}

static void lose_source_in_ballast(void)
{
    await_ballast();
    crash(B);
}

static void close_connection(void)
{
    await_ballast();
    assert_true(sql(B, "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE query "
                       "~ '^SELECT path, begin'"));
    server_remove(&members[B], BALLAST);
}

static void rewind_survives_a_closed_connection(void **unused)
{
    (void)unused;
    diverge_widely();
    add_ballast();
    start_with(A, HF_DATA_REWIND,
               (struct event){.text = "rewinding: starting", .run = close_connection});
    expect_rewound(B);
}

static void primary_changes_during_pg_rewind(void **unused)
{
    (void)unused;
    diverge_widely();
    add_ballast();
    start_with(A, HF_DATA_REWIND,
               (struct event){
                   .text = "rewinding: starting", .run = lose_source_in_ballast, .cancels = true});
    continue_with_third();
}

static void primary_changes_during_crash_recovery(void **unused)
{
    (void)unused;
    diverge_widely();
    start_with(A, HF_DATA_REWIND,
               (struct event){.text = "recovering before", .run = lose_source, .cancels = true});
    continue_with_third();
}

static void primary_changes_before_the_wal_arrives(void **unused)
{
    (void)unused;
    diverge_widely();
    start_with(A, HF_DATA_REWIND,
               (struct event){.text = "fetching WAL", .run = lose_source, .cancels = true});
    continue_with_third();
}

static void rewind_without_start(void)
{
    members[A].copy.data = HF_DATA_REWIND;
    members[A].copy.made = false;
    assert_true(hf_postgresql_copy_prepare(&members[A], keep_last, NULL, &(bool){false}, &last));
    hf_postgresql_copy_started();
}

static void primary_changes_before_the_replay(void **unused)
{
    (void)unused;
    diverge_widely();
    rewind_without_start();
    crash(B);
    continue_with_third();
}

static void nothing(void)
{
}

static void second_rewind_is_interrupted_too(void **unused)
{
    (void)unused;
    diverge_widely();
    rewind_without_start();
    crash(B);
    promote(C, 0);
    change(C);
    start_with(A, HF_DATA_COMPARE,
               (struct event){.text = "fetching WAL", .run = nothing, .cancels = true});
    start(A, HF_DATA_COMPARE);
    expect_rewound(C);
}

/* pg_rewind would not look at the blocks that it has already replaced with B's. */
static void later_fork_needs_a_full_copy(void **unused)
{
    (void)unused;
    configure("");
    start_members(3);
    detach(B);
    sql(A, LOCAL "INSERT INTO t VALUES (10)");
    sql(A, "CHECKPOINT");
    expect_sum(C, 11);
    detach(C);
    crash(A);
    promote(B, 0);
    start_with(A, HF_DATA_REWIND,
               (struct event){.text = "fetching WAL", .run = lose_source, .cancels = true});
    promote(C, 0);
    start(A, HF_DATA_REWIND);
    expect_sum(A, 11);
    assert_true(was_copied(A));
}

static void rewind_that_never_starts_becomes_a_full_copy(void **unused)
{
    (void)unused;
    diverge_widely();
    for (int n = 0; n < 4; n++) {
        assert_false(was_copied(A));
        rewind_without_start();
    }
    assert_true(was_copied(A));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static int tests(void)
{
    const struct CMUnitTest list[] = {
        TEST(copy_receives_wal),
        TEST(killed_copy_stops_receiving_wal),
        TEST(copy_needs_only_one_sender),
        TEST(wal_arrives_during_replay),
        TEST(fetched_wal_counts_in_an_election),
        TEST(missing_wal_comes_from_another_member),
        TEST(slow_replay_returns_to_streaming),
        TEST(fetching_replica_stays_silent),
        TEST(missing_wal_comes_from_the_archive),
        TEST(archive_of_another_history_is_not_used),
        TEST(members_keep_wal_for_an_absent_one),
        TEST(rewind_copies_no_old_wal_and_no_logs),
        TEST(rewind_survives_a_closed_connection),
        TEST(primary_changes_during_pg_rewind),
        TEST(primary_changes_during_crash_recovery),
        TEST(primary_changes_before_the_wal_arrives),
        TEST(primary_changes_before_the_replay),
        TEST(second_rewind_is_interrupted_too),
        TEST(later_fork_needs_a_full_copy),
        TEST(rewind_that_never_starts_becomes_a_full_copy),
    };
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
