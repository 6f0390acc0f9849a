/* MariaDB's long steps end only if they make no progress. Each test continues with the same pair.
 */
#include <sys/resource.h>

#include "driver/engines/mariadb/copy_rebuild.h"
#include "driver/engines/mariadb/copy_rewind.h"
#include "test_driver_mariadb_rejoin.h"

#define OUTAGE_MS 25000U /* longer than the keepalive probes of a transfer */
#define BUSY_S "8"       /* longer than HF_STALL_MS */

static void drop_packets(const char *match)
{
    run(HF_ARGV("nft", hf_ship_path("add table inet outage; add chain inet outage in { type filter "
                                    "hook input priority 0; }; add rule inet outage in %s drop",
                                    match)
                           .text));
}

static void end_outage(void)
{
    run(HF_ARGV("nft", "delete table inet outage"));
}

/* The FLOAT column rules out a dump. */
static struct hf_driver_reply rebuild(condition_fn each)
{
    struct watch watch = {.done = each, .until_ms = hf_monotonic_ms() + 3 * DEADLINE_MS};
    (void)mariadb_stop(&replica, HF_STOP_KILL);
    replica.copy.data = HF_DATA_DISCARD;
    replica.copy.edition++;
    struct hf_child lead = begin_stream(&primary);
    hf_mariadb_start_member(&replica, take_reply, &watch);
    (void)hf_child_stop(&lead);
    return watch.last;
}

static bool expect_no_retry(const struct hf_driver_reply *reply)
{
    if (reply->finding == HF_FINDING_START_BLOCKED)
        fail_msg("%s", reply->text);
    return false;
}

static bool copies(const struct hf_driver_reply *reply)
{
    return strstr(reply->text, "B of ");
}

/* Writes twice the size of the redo log. */
static bool write_during_outage(const struct hf_driver_reply *reply)
{
    static bool over;
    if (over || !copies(reply))
        return expect_no_retry(reply);
    for (unsigned n = 0; n < 64; n++) {
        uint64_t next_ms = hf_monotonic_ms() + OUTAGE_MS / 64;
        sql(&primary, "INSERT INTO d.big (v) VALUES (REPEAT('y', 1 << 20))");
        hf_process_sleep(next_ms);
    }
    end_outage();
    over = true;
    return false;
}

static void a_copy_survives_an_outage_under_writes(void **state)
{
    (void)state;
    expect_ok(mariadb_stop(&primary, HF_STOP_PLANNED));
    primary.copy.awaited = 0;
    mariadb_settings(&primary, "innodb_log_file_size = 32M\nskip_name_resolve = ON");
    expect_ok(start(&primary));
    sql(&primary, "CREATE TABLE d.big (n SERIAL, v LONGTEXT)");
    for (unsigned n = 0; n < 15; n++)
        sql(&primary,
            "SET STATEMENT sql_log_bin = 0 FOR INSERT INTO d.big (v) SELECT REPEAT('x', 1 << "
            "20) FROM d.seq_1_to_10");
    sql(&primary, "ANALYZE TABLE d.big");
    drop_packets("tcp sport 5413 quota over 50 mbytes");
    expect_ok(rebuild(write_during_outage));
    struct hf_child follow = begin_stream(&replica);
    wait_for(&replica, "SELECT COUNT(*) FROM d.big", "214");
    (void)hf_child_stop(&follow);
}

static void a_new_request_replaces_a_stalled_transfer(void **state)
{
    struct hf_child unread;
    (void)state;
    hf_mariadb_backup_offer(&primary, false);
    int input = hf_mariadb_backup_receive(&replica, &unread);
    assert_int_equal(read(input, &(char){0}, 1), 1);
    expect_ok(rebuild(NULL));
    (void)hf_child_stop(&unread);
    (void)close(input);
}

static void a_copy_has_more_tables_than_the_soft_file_limit(void **state)
{
    struct rlimit files;
    (void)state;
    sql(&primary, "DROP TABLE d.big");
    sql(&primary, "CREATE TABLE d.parts (n INT) PARTITION BY HASH (n) PARTITIONS 300");
    sql(&primary, "INSERT INTO d.parts SELECT seq FROM d.seq_1_to_300");
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){256, files.rlim_max}), 0);
    expect_ok(rebuild(expect_no_retry));
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
    assert_string_equal(sql(&replica, "SELECT COUNT(*) FROM d.parts"), "300");
}

static uint64_t restart_ms;

static bool restart_primary(const struct hf_driver_reply *reply)
{
    if (restart_ms && !hf_left_ms(restart_ms)) {
        expect_part(reply->text, "not responding");
        expect_ok(mariadb_stop(&primary, HF_STOP_KILL));
        expect_ok(start(&primary));
        restart_ms = 0;
    }
    return false;
}

static void a_transfer_outlasts_a_hang_but_not_a_restart(void **state)
{
    struct watch watch = {.done = restart_primary, .until_ms = hf_monotonic_ms() + 2 * DEADLINE_MS};
    const struct hf_mariadb_backup backup = {.send = take_reply, .user = &watch};
    struct hf_server_command extract = {0};
    struct hf_error error;
    int ends[2];
    pid_t server = hf_server_main_process(primary.instance, 0);
    (void)state;
    assert_true(server > 0);
    assert_int_equal(pipe(ends), 0);
    (void)hf_server_add(&extract, "%s", hf_mariadb_tool(&replica.engine, "mbstream").path);
    (void)hf_server_add(&extract, "--extract");
    (void)hf_server_add(&extract, "--directory=%s", replica.engine.data);
    assert_int_equal(kill(server, SIGSTOP), 0);
    restart_ms = hf_monotonic_ms() + OUTAGE_MS;
    assert_false(hf_mariadb_transfer(&replica, NULL, ends[0], &extract, &backup, &error));
    assert_int_equal(restart_ms, 0);
    expect_part(error.text, "restarted");
    (void)close(ends[0]);
    (void)close(ends[1]);
}

static bool returns_from_outage(const struct hf_driver_reply *reply)
{
    static enum { BEFORE, DURING, AFTER } phase;
    if (phase == BEFORE && reply->copies.streams) {
        drop_packets("tcp sport 3306");
        phase = DURING;
    } else if (phase == DURING && strstr(reply->text, "retry-time: 3600")) {
        end_outage();
        phase = AFTER;
    }
    return phase == AFTER && reply->copies.streams;
}

static void a_replica_does_not_sleep_after_an_outage(void **state)
{
    (void)state;
    primary.copy.awaited = 1U << replica.copy.self;
    synchronize();
    sql(&replica, "STOP SLAVE");
    sql(&replica, "CHANGE MASTER TO MASTER_CONNECT_RETRY = 3600");
    sql(&replica, "START SLAVE");
    (void)stream_until(&replica, returns_from_outage);
    synchronize();
}

/* The first change waits for a lock that no KILL releases, and the second needs only CPU time. */
static void prepare_backlog(void)
{
    struct hf_mariadb own = {0};
    sql(&primary,
        "CREATE FUNCTION d.busy() RETURNS INT DETERMINISTIC BEGIN DECLARE done DATETIME DEFAULT "
        "SYSDATE() + INTERVAL " BUSY_S " SECOND; "
        "WHILE @@report_host = 'b' AND SYSDATE() < done DO DO 0; END WHILE; RETURN 9; END");
    for (const char *const *step = HF_ARGV("XA START 'lock'", "UPDATE d.t SET f = 7",
                                           "XA END 'lock'", "XA PREPARE 'lock'");
         *step; step++)
        assert_true(hf_mariadb_do(&own, &replica, *step, hf_monotonic_ms() + DEADLINE_MS));
    hf_mariadb_close(&own);
    sql(&primary, "UPDATE d.t SET f = 8");
    sql(&primary, "SET STATEMENT binlog_format = STATEMENT FOR UPDATE d.t SET f = d.busy()");
}

/* Commits until the stop ends the session. The window lasts milliseconds, so this never sleeps. */
static int write_and_kill(void *logs, int fd)
{
    struct hf_mariadb own = {0};
    pid_t server = hf_server_main_process(primary.instance, 0);
    (void)fd;
    mariadb_query(&primary, "SELECT 1", NULL, 0, &own);
    while (hf_mariadb_ask(&own, "UPDATE d.t SET f = f + 1", hf_monotonic_ms() + DEADLINE_MS) ==
           HF_ANSWER_YES)
        continue;
    while (hf_mariadb_log_in_use("root", logs) == 1)
        continue;
    return server <= 0 || kill(server, SIGKILL) < 0;
}

static void a_primary_survives_a_kill_after_closing_its_log(void **state)
{
    struct hf_child writer;
    (void)state;
    start_replica(HF_DATA_SPARE);
    synchronize();
    json_auto_t *logs = hf_mariadb_list_logs(&primary);
    const struct hf_child_spec spec = {.run = write_and_kill, .user = logs, .flags = HF_CHILD_TIED};
    sql(&primary, "SET GLOBAL innodb_flush_log_at_timeout = 2700");
    assert_int_equal(hf_child_spawn(&spec, &writer), 0);
    wait_for(&primary, "SELECT f > 3 FROM d.t", "1");
    (void)mariadb_stop(&primary, HF_STOP_PLANNED);
    (void)hf_child_stop(&writer);
    expect_ok(start(&primary));
    wait_for(&replica, ROWS, hf_ship_path("%s", sql(&primary, ROWS)).text);
    expect_ok(mariadb_stop(&replica, HF_STOP_KILL));
}

static uint64_t early_position;

/* The server cannot exit before somebody reads its list of cached pages. */
static bool let_server_exit(const struct hf_driver_reply *reply)
{
    if (reply->more && reply->copies.applied) {
        early_position = reply->copies.applied;
        run(HF_ARGV("sh", "-c", "cat $0/ib_buffer_pool.incomplete > /dev/null",
                    primary.engine.data));
    }
    return false;
}

static void a_switchover_need_not_await_the_shutdown(void **state)
{
    struct watch watch = {.done = let_server_exit, .until_ms = hf_monotonic_ms() + DEADLINE_MS};
    (void)state;
    run(HF_ARGV("mkfifo", "-m", "666",
                hf_ship_path("%s/ib_buffer_pool.incomplete", primary.engine.data).text));
    prepare_backlog();
    primary.op = HF_OP_ENGINE_STOP;
    primary.stop_mode = HF_STOP_PLANNED;
    primary.copy.gives_way = true;
    hf_driver_run(&primary, take_reply, &watch);
    expect_ok(watch.last);
    assert_int_equal(early_position, watch.last.copies.applied);
}

static struct hf_driver_reply promote(void)
{
    struct hf_driver_reply reply;
    replica.copy.role = HF_COPY_PRIMARY;
    hf_mariadb_promote(&replica, &reply);
    return reply;
}

static void a_blocked_or_frozen_promotion_is_given_up(void **state)
{
    pid_t server = hf_server_main_process(replica.instance, 0);
    (void)state;
    assert_true(server > 0);
    expect_part(promote().text, "no progress");
    assert_int_equal(kill(server, SIGSTOP), 0);
    expect_part(promote().text, "not responding");
    assert_int_equal(kill(server, SIGCONT), 0);
}

static void a_busy_promotion_continues(void **state)
{
    (void)state;
    sql(&replica, "SET STATEMENT sql_log_bin = 0 FOR XA ROLLBACK 'lock'");
    expect_ok(promote());
    assert_string_equal(sql(&replica, "SELECT f FROM d.t"), "9");
}

static bool has_no_sender(const struct hf_driver_reply *reply)
{
    (void)reply;
    return sql(&primary, "SELECT COUNT(*) FROM information_schema.processlist WHERE command IN "
                         "('Binlog Dump', 'Killed')")[0] == '0';
}

/* The commit does not fit in the socket buffers. No stream runs on the replica, so its server
 * reconnects by itself, and would hang the primary if the old sender were still there. */
static void a_blocked_sender_is_ended_during_an_outage(void **state)
{
    (void)state;
    sql(&primary, "SET GLOBAL rpl_semi_sync_master_enabled = 0");
    sql(&primary, "CREATE TABLE d.wide (v LONGTEXT)");
    (void)mariadb_stop(&replica, HF_STOP_KILL);
    primary.copy.awaited = 1U << replica.copy.self;
    start_replica(HF_DATA_DISCARD);
    synchronize();
    drop_packets("tcp dport 3306");
    uint64_t began_ms = hf_monotonic_ms();
    begin_statement(&writers[0], "INSERT INTO d.wide VALUES (REPEAT('x', 12 << 20))");
    (void)stream_until(&primary, has_no_sender);
    uint64_t took_ms = hf_monotonic_ms() - began_ms;
    assert_int_equal(hf_mariadb_ask(&writers[0], "", 0), HF_ANSWER_NOT_YET);
    end_outage();
    assert_in_range(took_ms, 2000, OUTAGE_MS);
    assert_int_equal(hf_mariadb_ask(&writers[0], "", hf_monotonic_ms() + DEADLINE_MS),
                     HF_ANSWER_YES);
    synchronize();
}

static int all(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_primary_survives_a_kill_after_closing_its_log),
        cmocka_unit_test(a_copy_survives_an_outage_under_writes),
        cmocka_unit_test(a_new_request_replaces_a_stalled_transfer),
        cmocka_unit_test(a_copy_has_more_tables_than_the_soft_file_limit),
        cmocka_unit_test(a_transfer_outlasts_a_hang_but_not_a_restart),
        cmocka_unit_test(a_replica_does_not_sleep_after_an_outage),
        cmocka_unit_test(a_blocked_sender_is_ended_during_an_outage),
        cmocka_unit_test(a_switchover_need_not_await_the_shutdown),
        cmocka_unit_test(a_blocked_or_frozen_promotion_is_given_up),
        cmocka_unit_test(a_busy_promotion_continues),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}

int main(int argc, char **argv)
{
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    if (geteuid() != 0 || !hf_program_find(HF_ENGINE_MARIADB, "", 0, NULL).installed)
        return 77;
    return servers_supervise(all);
}
