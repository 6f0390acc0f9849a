/* A rebuild keeps the previous data until the new copy is complete, and longer without proof. */
#include "test_driver_postgresql_group.h"

#include <sys/wait.h>

#include "driver/engines/postgresql/copy_rewind.h"
#include "driver/engines/server/copy_previous.h"

#define SPACE "CREATE TABLESPACE space LOCATION '%s.space'"

static size_t count_set_aside(unsigned m)
{
    json_auto_t *list = hf_previous_list(&members[m], NULL);
    return json_array_size(list);
}

static void expect_no_leftovers(unsigned m)
{
    SHELL("! ls -d %s.before-* %s.holdfast-* %s/" HF_PREVIOUS_PENDING " 2>/dev/null | grep .",
          data(m), data(m), data(m));
}

static void settle(unsigned m)
{
    struct hf_error error;
    if (hf_previous_settle(&members[m], &error) < 0)
        fail_msg("%s", error.text);
}

static int die_while_copying(void *unused, const struct hf_driver_reply *reply)
{
    (void)unused;
    if (strstr(reply->text, "building the replica"))
        (void)raise(SIGKILL);
    return 0;
}

static void interrupt_rebuild(unsigned m, enum hf_copy_data how)
{
    int status = 0;
    members[m].copy.data = (uint8_t)how;
    members[m].copy.made = false;
    members[m].copy.edition++;
    pid_t pid = fork();
    if (pid == 0) {
        hf_postgresql_start(&members[m], die_while_copying, NULL);
        _exit(0);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFSIGNALED(status));
    assert_int_equal(hf_copy_data_look(&members[m]), HF_FOUND_HALF);
}

static uint64_t sum_as_primary(unsigned m)
{
    settle(m);
    assign(m, 0);
    start(m, HF_DATA_SPARE);
    return sql(m, "SELECT sum(n) FROM t");
}

static void unproved_data_is_set_aside_and_can_be_read(void **unused)
{
    (void)unused;
    SHELL("d=%s; mv $d/pg_wal $d.wal; ln -s $d.wal $d/pg_wal", data(A));
    SHELL("d=%s; install -d -o postgres $d $d.wal; touch $d/" HF_STAMP_FILE
          "; ln -s $d.wal $d/pg_wal; "
          "echo making >$d/" HF_COPY_NOTE,
          data(B));
    start_members(2);
    diverge();
    start(A, HF_DATA_COMPARE);
    expect_sum(A, 3);
    json_auto_t *list = hf_previous_list(&members[A], NULL);
    const json_t *entry = json_array_get(list, 0);
    assert_int_equal(json_array_size(list), 1);
    assert_string_equal(hf_json_text(entry, "action"), "rebuild");
    assert_non_null(strstr(hf_json_text(entry, "cause"), "the primary lacks its WAL"));
    assert_true(hf_json_uint(entry, "bytes") > 16U << 20);
    SHELL("cp -aL %s/data %s", hf_json_text(entry, "path"), data(C));
    assert_int_equal(sum_as_primary(C), 101);
}

static void expendable_data_is_deleted_after_the_copy(void **unused)
{
    (void)unused;
    start_members(2);
    crash(B);
    interrupt_rebuild(B, HF_DATA_DISCARD);
    assert_int_equal(count_set_aside(B), 0);
    settle(B);
    link_file(B);
    start(B, HF_DATA_DISCARD);
    expect_sum(B, 1);
    assert_true(was_copied(B));
    expect_no_leftovers(B);
}

static void an_interrupted_rebuild_leaves_data_that_can_be_promoted(void **unused)
{
    (void)unused;
    start_members(2);
    sql(A, "INSERT INTO t VALUES (2)");
    expect_sum(B, 3);
    crash(B);
    interrupt_rebuild(B, HF_DATA_SPARE);
    crash(A);
    assert_null(hf_postgresql_driver.promotion_obstacle(&members[B]));
    assert_int_equal(sum_as_primary(B), 3);
    expect_no_leftovers(B);
}

static void tablespaces_on_a_shared_disk_move_out_and_back(void **unused)
{
    (void)unused;
    for (size_t n = 0; n < 3; n++)
        members[all[n]].copy.replicated = false;
    SHELL("install -d -o postgres %s.space; echo 'host replication all samehost trust' "
          ">>%s/pg_hba.conf",
          data(A), data(A));
    start(A, HF_DATA_SPARE);
    sql(A, hf_ship_path(SPACE, data(A)).text);
    sql(A, "CREATE TABLE t TABLESPACE space AS SELECT 5 AS n");
    start(B, HF_DATA_SPARE);
    crash(B);
    start(B, HF_DATA_DISCARD);
    expect_sum(B, 5);
    crash(B);
    interrupt_rebuild(B, HF_DATA_DISCARD);
    crash(A);
    assert_int_equal(sum_as_primary(B), 5);
    expect_no_leftovers(B);
}

static void the_previous_data_returns_to_a_full_disk(void **unused)
{
    (void)unused;
    start_members(2);
    crash(B);
    interrupt_rebuild(B, HF_DATA_DISCARD);
    crash(A);
    SHELL("cd %s; mount -o remount,size=$(($(du -sm %s | cut -f1) + 50))m %s; "
          "runuser -u postgres -- sh -c 'cat /dev/zero >partial' 2>/dev/null || true",
          data(B), servers_folder(), servers_folder());
    int r = hf_previous_settle(&members[B], &(struct hf_error){""});
    SHELL("mount -o remount,size=2g %s", servers_folder());
    assert_int_equal(r, 0);
    assert_int_equal(sum_as_primary(B), 1);
}

/* A restore can replace the incomplete copy while the member is stopped. */
static void other_data_is_not_replaced_by_the_previous_data(void **unused)
{
    (void)unused;
    start_members(2);
    crash(B);
    interrupt_rebuild(B, HF_DATA_DISCARD);
    sql(A, LOCAL "INSERT INTO t VALUES (2)");
    crash(A);
    SHELL("rm -rf %s/*; cp -a %s/* %s", data(B), data(A), data(B));
    assert_int_equal(sum_as_primary(B), 3);
    assert_int_equal(count_set_aside(B), 1);
}

static void data_is_erased_first_only_without_space(void **unused)
{
    (void)unused;
    start_members(2);
    crash(B);
    SHELL("truncate -s 8T %s/large", data(B));
    interrupt_rebuild(B, HF_DATA_DISCARD);
    expect_no_leftovers(B);
    assert_non_null(hf_postgresql_driver.promotion_obstacle(&members[B]));
}

static void a_full_wal_volume_is_emptied_first(void **unused)
{
    (void)unused;
    SHELL("d=%s; mkdir $d.volume; mount -t tmpfs -o size=100m tmpfs $d.volume; "
          "install -d -o postgres $d $d.volume/wal; ln -s $d.volume/wal $d/pg_wal; "
          "echo making >$d/" HF_COPY_NOTE,
          data(B));
    start_members(2);
    crash(B);
    SHELL("cd %s/pg_wal; cat /dev/zero >000000010000000F000000FF 2>/dev/null || true", data(B));
    bool started = try_start(B, HF_DATA_DISCARD);
    crash(B);
    SHELL("umount -l %s.volume", data(B));
    assert_true(started);
}

static void data_that_the_primary_has_lost_is_retained(void **unused)
{
    (void)unused;
    start_members(2);
    crash(A);
    SHELL("cp -a %s %s.snapshot", data(A), data(A));
    start(A, HF_DATA_SPARE);
    sql(A, "INSERT INTO t VALUES (100)");
    expect_sum(B, 101);
    crash(B);
    crash(A);
    SHELL("rm -r %s; mv %s.snapshot %s", data(A), data(A), data(A));
    start(A, HF_DATA_SPARE);
    sql(A, LOCAL "INSERT INTO t SELECT generate_series(1, 9000)");
    /* The cluster knows that there was no promotion. A standby has to compare the timelines. */
    for (unsigned standby = 0; standby < 2; standby++) {
        members[B].copy.contested = !standby;
        members[B].copy.standby = standby;
        assert_false(try_start(B, HF_DATA_COMPARE));
        assert_int_equal(last.copies.said, HF_SAID_FORKED);
        expect_no_leftovers(B);
    }
}

/* A WAL receiver fetches the history of a restored primary before it finds that it cannot follow.
 */
static void data_that_knows_a_later_branch_can_be_promoted(void **unused)
{
    (void)unused;
    start_members(3);
    detach(B);
    sql(A, LOCAL "INSERT INTO t VALUES (100)");
    expect_sum(C, 101);
    crash(C);
    crash(A);
    promote(B, 0);
    crash(B);
    SHELL("cp -p %s/pg_wal/00000002.history %s/pg_wal", data(B), data(C));
    assert_int_equal(sum_as_primary(C), 101);
}

/* B's promotion is not recorded as proved, so only the cluster can justify the rewind. */
static size_t set_aside_by_standby(bool forked)
{
    start_members(2);
    diverge();
    members[A].copy.standby = true;
    members[A].copy.forked = forked;
    start(A, HF_DATA_REWIND);
    expect_sum(A, 3);
    return count_set_aside(A);
}

static void a_standby_is_not_rewound_on_an_old_order(void **unused)
{
    (void)unused;
    assert_int_equal(set_aside_by_standby(false), 1);
}

/* The second connection is the rewind's. An unproved promotion comes just before it. */
static int replace_source(void *connections, const struct hf_driver_reply *reply)
{
    if (reply->finding == HF_FINDING_CONNECTING && ++*(unsigned *)connections == 2) {
        struct hf_driver_copy standby = members[A].copy;
        crash(B);
        members[C].copy.proved = false;
        promote(C, 0);
        memcpy(standby.source, members[A].copy.source, sizeof(standby.source));
        members[A].copy = standby;
    }
    return keep_last(NULL, reply);
}

static void a_standby_repeats_the_proof_for_another_timeline(void **unused)
{
    (void)unused;
    unsigned connections = 0;
    start_members(3);
    detach(C);
    members[B].copy.proved = true;
    diverge();
    watch(C);
    expect_sum(C, 3);
    detach(C);
    assign(B, 0);
    members[A].copy.standby = true;
    members[A].copy.data = HF_DATA_REWIND;
    members[A].copy.edition++;
    members[A].copy.made = false;
    hf_postgresql_start(&members[A], replace_source, &connections);
    assert_int_equal(last.status, HF_DRV_OK);
    assert_int_equal(count_set_aside(A), 1);
}

static void a_standby_is_rewound_with_the_proof_of_its_cluster(void **unused)
{
    (void)unused;
    assert_int_equal(set_aside_by_standby(true), 0);
}

static void a_rewind_needs_the_first_segment_of_the_new_timeline(void **unused)
{
    (void)unused;
    start_members(2);
    diverge();
    sql(B, "SELECT pg_switch_wal(); INSERT INTO t VALUES (4)");
    sql(B, "CHECKPOINT");
    SHELL("rm $(ls %s/pg_wal/000000020* | head -n 1)", data(B));
    start(A, HF_DATA_REWIND);
    assert_non_null(strstr(last.text, "no longer has the required WAL"));
    expect_sum(A, 7);
}

static void a_rewind_keeps_the_unarchived_wal_that_it_replays(void **unused)
{
    (void)unused;
    start_members(2);
    diverge();
    sql(B, "SELECT pg_switch_wal(); INSERT INTO t VALUES (4)");
    SHELL("cd %s/pg_wal; install -o postgres /dev/null archive_status/$(ls 000000020* | head -n "
          "1).ready",
          data(B));
    (void)snprintf(members[A].engine.ship, sizeof(members[A].engine.ship), "/bin/false");
    start(A, HF_DATA_REWIND);
    assert_non_null(strstr(last.text, "rewound"));
    SHELL("ls %s/" HF_POSTGRESQL_SPOOL "/000000020* >/dev/null", data(A));
    expect_sum(A, 7);
}

static void a_rewind_leaves_nothing_of_an_abandoned_timeline(void **unused)
{
    (void)unused;
    start_members(2);
    sql(A, "INSERT INTO t VALUES (2)");
    detach(B);
    promote(B, 0);
    sql(B, "INSERT INTO t VALUES (100)");
    crash(B);
    assign(A, 0);
    start(B, HF_DATA_REJOIN);
    assert_non_null(strstr(last.text, "rewound"));
    expect_sum(B, 3);
    assert_int_equal(hf_postgresql_timelines(&members[B].engine).written, 1);
}

static int lose_source_before_pg_rewind(void *lost, const struct hf_driver_reply *reply)
{
    if (!*(bool *)lost && strstr(reply->text, "recovering before")) {
        *(bool *)lost = true;
        crash(B);
    }
    return *(bool *)lost && strstr(reply->text, "connecting") ? -1 : 0;
}

/* The diverged WAL does not name the blocks of table u. */
static void diverge_with_second_table(void)
{
    start_members(2);
    sql(A, "CREATE TABLE u AS TABLE t");
    sql(A, "CHECKPOINT; INSERT INTO t VALUES (0)");
    diverge();
    members[A].copy.data = HF_DATA_REWIND;
    members[A].copy.made = false;
}

static void expect_same_second_table(void)
{
    sql(B, "INSERT INTO t SELECT 0 FROM generate_series(1, 50000)");
    start(A, HF_DATA_REWIND);
    assert_int_equal(sql(A, "SELECT sum(n) FROM u"), 1);
    expect_sum(A, 3);
    SHELL("test -f %s.before-rebuild-*/data/global/pg_control", data(A));
}

static int cancel_recovery(void *cancelled, const struct hf_driver_reply *reply)
{
    *(bool *)cancelled |= strstr(reply->text, "recovering before") != NULL;
    return *(bool *)cancelled ? -1 : 0;
}

static void a_manual_start_before_pg_rewind_is_set_aside(void **unused)
{
    (void)unused;
    diverge_with_second_table();
    hf_postgresql_start(&members[A], cancel_recovery, &(bool){false});
    commit_by_hand(A, "u");
    expect_same_second_table();
}

static void data_that_was_only_recovered_can_be_the_primary(void **unused)
{
    (void)unused;
    diverge_with_second_table();
    hf_postgresql_start(&members[A], cancel_recovery, &(bool){false});
    assert_true(hf_postgresql_is_rewinding(&members[A]));
    assert_false(hf_postgresql_is_half_rewound(&members[A]));
    crash(B);
    assign(A, 0);
    start(A, HF_DATA_SPARE);
    assert_int_equal(sql(A, "INSERT INTO u VALUES (7) RETURNING n"), 7);
    assert_false(hf_postgresql_is_rewinding(&members[A]));
}

static void a_manual_start_during_a_rewind_leaves_no_rows(void **unused)
{
    (void)unused;
    diverge_with_second_table();
    hf_postgresql_start(&members[A], lose_source_before_pg_rewind, &(bool){false});
    commit_by_hand(A, "u");
    start(B, HF_DATA_SPARE);
    expect_same_second_table();
}

/* The commands stand for a pg_rewind that goes on, and removes the server's traces. */
static void a_manual_start_beside_pg_rewind_is_set_aside(void **unused)
{
    (void)unused;
    diverge_with_second_table();
    hf_postgresql_start(&members[A], lose_source_before_pg_rewind, &(bool){false});
    struct hf_rewind_watch watch = hf_rewind_watch_begin(&members[A].engine);
    assert_false(hf_rewind_watch_end(&members[A].engine, &watch));
    watch = hf_rewind_watch_begin(&members[A].engine);
    commit_by_hand(A, "u");
    SHELL("cd %s; rm postmaster.opts; touch backup_label", data(A));
    assert_true(hf_rewind_watch_end(&members[A].engine, &watch));
    start(B, HF_DATA_SPARE);
    expect_same_second_table();
}

static void a_manual_start_after_a_rewind_leaves_no_rows(void **unused)
{
    (void)unused;
    diverge_with_second_table();
    assert_true(hf_postgresql_copy_prepare(&members[A], keep_last, NULL, &(bool){false}, &last));
    hf_postgresql_copy_started();
    server_remove(&members[A], HF_STANDBY_SIGNAL);
    commit_by_hand(A, "u");
    expect_same_second_table();
}

static int cancel_before_the_wal(void *seen, const struct hf_driver_reply *reply)
{
    *(bool *)seen |= strstr(reply->text, "fetching WAL") != NULL;
    return *(bool *)seen ? -1 : 0;
}

/* The members share a host, so each gets its own directories after the copy. */
static void a_rewind_resumes_with_linked_directories_and_large_segments(void **unused)
{
    bool interrupted = false;
    (void)unused;
    SHELL("cd /; runuser -u postgres -- %s --wal-segsize=64 %s >/dev/null",
          hf_postgresql_program(&members[A].engine, members[A].engine.version, "pg_resetwal").path,
          data(A));
    server_write(&members[A], "postgresql.conf",
                 SETTINGS "min_wal_size = 128MB\nallow_in_place_tablespaces = on\n");
    start_members(2);
    sql(A, "CREATE TABLESPACE space LOCATION ''");
    sql(A, "ALTER TABLE t SET TABLESPACE space");
    sql(A, "CHECKPOINT; INSERT INTO t VALUES (4)");
    expect_sum(B, 5);
    diverge();
    sql(B, "INSERT INTO t SELECT 0 FROM generate_series(1, 5000)");
    crash(B);
    SHELL("for d in %s %s; do for e in $d/pg_wal $d/pg_tblspc/*; do mv $e $d.${e##*/}; "
          "ln -s $d.${e##*/} $e; done; done",
          data(A), data(B));
    start(B, HF_DATA_SPARE);
    members[A].copy.data = HF_DATA_REWIND;
    members[A].copy.made = false;
    hf_postgresql_start(&members[A], cancel_before_the_wal, &interrupted);
    assert_true(interrupted);
    start(A, HF_DATA_REWIND);
    expect_sum(A, 7);
    assert_int_equal(sql(A, "SELECT count(*) FROM t"), 5003);
    assert_false(was_copied(A));
}

/* The pause stands for the time that it takes to read much WAL. */
static int pause_each_attempt(void *attempts, const struct hf_driver_reply *reply)
{
    if (strstr(reply->text, "waiting for a checkpoint")) {
        if (++*(unsigned *)attempts > 2)
            return -1;
        (void)sleep(4);
    }
    return *(unsigned *)attempts > 2 ? -1 : keep_last(NULL, reply);
}

static void a_rewind_outlasts_the_idle_timeout(void **unused)
{
    unsigned attempts = 0;
    (void)unused;
    server_write(&members[A], "postgresql.conf", SETTINGS "idle_session_timeout = 3s\n");
    diverge_with_second_table();
    hf_postgresql_start(&members[A], pause_each_attempt, &attempts);
    assert_int_equal(attempts, 1);
    assert_non_null(strstr(last.text, "rewound"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static int tests(void)
{
    const struct CMUnitTest list[] = {
        TEST(unproved_data_is_set_aside_and_can_be_read),
        TEST(expendable_data_is_deleted_after_the_copy),
        TEST(an_interrupted_rebuild_leaves_data_that_can_be_promoted),
        TEST(tablespaces_on_a_shared_disk_move_out_and_back),
        TEST(the_previous_data_returns_to_a_full_disk),
        TEST(other_data_is_not_replaced_by_the_previous_data),
        TEST(data_is_erased_first_only_without_space),
        TEST(a_full_wal_volume_is_emptied_first),
        TEST(data_that_the_primary_has_lost_is_retained),
        TEST(a_rewind_needs_the_first_segment_of_the_new_timeline),
        TEST(a_rewind_keeps_the_unarchived_wal_that_it_replays),
        TEST(a_rewind_leaves_nothing_of_an_abandoned_timeline),
        TEST(a_manual_start_before_pg_rewind_is_set_aside),
        TEST(data_that_was_only_recovered_can_be_the_primary),
        TEST(a_manual_start_during_a_rewind_leaves_no_rows),
        TEST(a_manual_start_beside_pg_rewind_is_set_aside),
        TEST(a_manual_start_after_a_rewind_leaves_no_rows),
        TEST(a_rewind_resumes_with_linked_directories_and_large_segments),
        TEST(a_rewind_outlasts_the_idle_timeout),
        TEST(data_that_knows_a_later_branch_can_be_promoted),
        TEST(a_standby_is_not_rewound_on_an_old_order),
        TEST(a_standby_repeats_the_proof_for_another_timeline),
        TEST(a_standby_is_rewound_with_the_proof_of_its_cluster),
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
