/* A replica needs WAL that its primary still has, but refuses to stream. */
#include "test_driver_postgresql_small_wal.h"

#define READ_FILE "pg_catalog.pg_read_binary_file(text, bigint, bigint, boolean)"

/* A checkpoint can leave a segment for the archiver and remove a later one. The primary then
 * refuses to send the file that it still has. */
static void refuse_wal_to(unsigned m)
{
    crash(m);
    unwatch(A);
    write_segments(A, 8);
    sql(A, LOCAL "INSERT INTO t VALUES (1)");
    SHELL("cd %s; cp -a pg_wal kept", data(A));
    remove_wal(A);
    SHELL("cd %s; cp -an kept/0* pg_wal", data(A));
}

static void forbid_reading_files(void)
{
    sql(A, LOCAL "REVOKE ALL ON FUNCTION " READ_FILE " FROM holdfast_replication");
}

static bool catches_up_or_gives_up(unsigned m)
{
    last = server_probe_next(&streams[m]);
    return last.copies.said & HF_SAID_LOG_GONE || sql(m, "SELECT sum(n) FROM t") == 10;
}

static void refused_wal_is_read_as_a_file(void **unused)
{
    (void)unused;
    configure("bytea_output = escape\n");
    start_members(2);
    refuse_wal_to(B);
    start(B, HF_DATA_SPARE);
    UNTIL(catches_up_or_gives_up(B));
    assert_false(last.copies.said & HF_SAID_LOG_GONE);
}

static void refused_wal_outlasts_a_temporary_error(void **unused)
{
    (void)unused;
    configure("");
    start_members(2);
    refuse_wal_to(B);
    sql(A, LOCAL "ALTER FUNCTION " READ_FILE " RENAME TO kept; CREATE FUNCTION " READ_FILE
                 " RETURNS bytea LANGUAGE plpgsql AS 'BEGIN RAISE out_of_memory; END'");
    start(B, HF_DATA_SPARE);
    UNTIL(catches_up_or_gives_up(B) || strstr(last.text, "cannot read the WAL segment"));
    assert_non_null(strstr(last.text, "out_of_memory"));
    sql(A, LOCAL "CREATE OR REPLACE FUNCTION " READ_FILE
                 " RETURNS bytea LANGUAGE sql AS 'SELECT kept($1, $2, $3, $4)'");
    UNTIL(catches_up_or_gives_up(B));
    assert_false(last.copies.said & HF_SAID_LOG_GONE);
}

static void unreadable_refused_wal_comes_from_another_member(void **unused)
{
    (void)unused;
    configure("");
    start_members(3);
    refuse_wal_to(C);
    forbid_reading_files();
    start(C, HF_DATA_SPARE);
    expect_sum(C, 10);
}

static void unreadable_refused_wal_needs_a_rebuild(void **unused)
{
    (void)unused;
    configure("");
    start_members(2);
    refuse_wal_to(B);
    forbid_reading_files();
    start(B, HF_DATA_SPARE);
    UNTIL(catches_up_or_gives_up(B));
    assert_true(last.copies.said & HF_SAID_LOG_GONE);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static int tests(void)
{
    const struct CMUnitTest list[] = {
        TEST(refused_wal_is_read_as_a_file),
        TEST(refused_wal_outlasts_a_temporary_error),
        TEST(unreadable_refused_wal_comes_from_another_member),
        TEST(unreadable_refused_wal_needs_a_rebuild),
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
