/* A MariaDB replica returns while commits wait for it. Each test continues with the same pair. */
#include <sys/mount.h>

#include "driver/engines/mariadb/copy_loss.h"
#include "driver/engines/mariadb/copy_rebuild.h"
#include "driver/engines/mariadb/copy_rewind.h"
#include "driver/engines/mariadb/shipper.h"
#include "driver/engines/server/copy_previous.h"
#include "driver/engines/server/copy_unmanaged.h"
#include "test_driver_mariadb_rejoin.h"

/* The copy contains two of the commits, so the replica never receives or acknowledges them. */
static void a_full_copy_leaves_commits_waiting(void **state)
{
    (void)state;
    sql(&primary, "SET GLOBAL max_binlog_size = 4096"); /* each commit rotates the log */
    begin_commits(1000);
    start_replica(HF_DATA_SPARE);
    expect_commits(HF_ANSWER_NOT_YET);
    assert_string_equal(sql(&primary, "SELECT COUNT(*) FROM d.t"), "1");
    synchronize();
    expect_commits(HF_ANSWER_YES);
}

/* A restart of both threads would also discard the relay log. */
static void lose_acknowledgement(void)
{
    sql(&replica, "STOP SLAVE IO_THREAD");
    sql(&replica, "SET GLOBAL rpl_semi_sync_slave_enabled = 0");
    sql(&replica, "START SLAVE IO_THREAD");
    begin_commits(1);
    wait_for(&replica, "SELECT @@gtid_slave_pos",
             hf_ship_path("%s", sql(&primary, "SELECT @@gtid_binlog_pos")).text);
    sql(&replica, "STOP SLAVE");
    expect_commits(HF_ANSWER_NOT_YET);
}

static void lost_acknowledgements_are_repeated(void **state)
{
    (void)state;
    lose_acknowledgement();
    synchronize();
    expect_commits(HF_ANSWER_YES);
}

/* The replica stays connected, and the backlog fits into the socket buffers. */
static void a_backlog_is_acknowledged_only_at_its_end(void **state)
{
    (void)state;
    sql(&primary, "SET GLOBAL rpl_semi_sync_master_enabled = 0");
    sql(&replica, "SET GLOBAL read_binlog_speed_limit = 1"); /* KB/s */
    for (unsigned n = 0; n < 200; n++)
        sql(&primary, hf_ship_path("DROP VIEW IF EXISTS /* %0200u */ d.none", n).text);
    sql(&primary, "SET GLOBAL rpl_semi_sync_master_enabled = 1");
    begin_commits(1);
    (void)interrupt_stream(&replica, catches_up);
    sql(&replica, "SET GLOBAL read_binlog_speed_limit = 0");
    wait_for(&replica, "SELECT @@gtid_slave_pos",
             hf_ship_path("%s", sql(&primary, "SELECT @@gtid_binlog_pos")).text);
    expect_commits(HF_ANSWER_NOT_YET); /* the relay log is not synced */
    synchronize();
    expect_commits(HF_ANSWER_YES);
    assert_string_equal(sql(&replica, "SELECT @@sync_relay_log"), "1");
}

static bool no_commit_waits(const struct hf_driver_reply *reply)
{
    (void)reply;
    return sql(&primary, "SELECT variable_value FROM information_schema.global_status WHERE "
                         "variable_name = 'RPL_SEMI_SYNC_MASTER_WAIT_SESSIONS'")[0] == '0';
}

static void a_switchover_target_releases_waiting_commits(void **state)
{
    (void)state;
    lose_acknowledgement();
    replica.copy.switchover = true;
    (void)stream_until(&replica, no_commit_waits);
    replica.copy.switchover = false;
    expect_commits(HF_ANSWER_YES);
}

static void rewind_former_primary(unsigned rows)
{
    sql(&primary, "UPDATE d.t SET f = f + 1 WHERE n = 0");
    struct hf_ship_path acknowledged = hf_ship_path("%s", sql(&primary, ROWS));
    sql(&replica, "STOP SLAVE");
    begin_commits(rows);
    fail_over();
    begin_commits(1);
    replica.copy.data = HF_DATA_COMPARE;
    assert_int_equal(start_without_space(&replica).copies.said, HF_SAID_FORKED | HF_SAID_BLOCKED);
    assert_int_equal(hf_copy_data_look(&replica), HF_FOUND_OWN);
    start_replica(HF_DATA_REWIND);
    assert_true(hf_mariadb_has_file(&replica.engine, KEPT));
    assert_string_equal(sql(&replica, ROWS), acknowledged.text);
    synchronize();
    expect_commits(HF_ANSWER_YES);
}

static void a_rewind_removes_only_waiting_commits(void **state)
{
    (void)state;
    rewind_former_primary(1000); /* across several logs */
    rewind_former_primary(1);
}

static void begin_proof(void)
{
    begin_statement(&writers[0], HF_MARIADB_PROOF);
    wait_for(&primary, WAITS, "1");
}

static void the_drivers_own_commit_is_no_obstacle(void **state)
{
    (void)state;
    expect_ok(mariadb_stop(&replica, HF_STOP_KILL));
    begin_proof();
    start_replica(HF_DATA_DISCARD);
    synchronize();
    sql(&replica, "STOP SLAVE");
    begin_proof();
    fail_over();
    start_replica(HF_DATA_REWIND);
    assert_true(hf_mariadb_has_file(&replica.engine, KEPT));
    synchronize();
}

#define UNACKNOWLEDGED                                                                             \
    "SELECT variable_value FROM information_schema.global_status WHERE variable_name = "           \
    "'RPL_SEMI_SYNC_MASTER_NO_TX'"

/* The archiver's first round on a server rotates the binary log. */
static int archive(void *user, int fd)
{
    (void)user;
    (void)fd;
    struct hf_ship ship;
    hf_ship_init(&ship, json_pack("{s:s, s:s, s:s, s:s, s:s, s:s}", "type", "mariadb", "user",
                                  SERVER_USER, "serves", primary.instance, "data",
                                  primary.engine.data, "way", "commands", "archive", "true"));
    return hf_mariadb_shipper.connect(&ship) < 0 || hf_mariadb_shipper.push(&ship) < 0;
}

static void archiving_leaves_the_drivers_own_commit_acknowledged(void **state)
{
    (void)state;
    const struct hf_child_spec spec = {.run = archive, .flags = HF_CHILD_TIED};
    struct hf_ship_path count = hf_ship_path("%s", sql(&primary, UNACKNOWLEDGED));
    struct hf_ship_path rotated = hf_ship_path(
        "SELECT variable_value > %s FROM information_schema.global_status WHERE variable_name = "
        "'COM_FLUSH' AND NOT EXISTS (SELECT 1 FROM information_schema.processlist WHERE info LIKE "
        "'FLUSH%%')",
        sql(&primary, "SELECT variable_value + 1 FROM information_schema.global_status WHERE "
                      "variable_name = 'COM_FLUSH'"));
    pid_t frozen = hf_server_main_process(replica.instance, 0);
    assert_true(frozen > 1);
    assert_int_equal(kill(frozen, SIGSTOP), 0);
    struct hf_child lead = begin_stream(&primary), archiver;
    wait_for(&primary, WAITS, "1");
    assert_int_equal(hf_child_spawn(&spec, &archiver), 0);
    wait_for(&primary,
             "SELECT COUNT(*) FROM information_schema.processlist WHERE time_ms > 200 AND "
             "(state = 'User lock' OR info LIKE 'FLUSH%BINARY LOGS')",
             "1");
    assert_int_equal(kill(frozen, SIGCONT), 0);
    wait_for(&primary, rotated.text, "1");
    (void)hf_child_stop(&archiver);
    (void)hf_child_stop(&lead);
    assert_string_equal(sql(&primary, UNACKNOWLEDGED), count.text);
    synchronize();
}

static void a_committed_transaction_needs_a_full_copy(void **state)
{
    (void)state;
    sql(&replica, "STOP SLAVE");
    sql(&primary, "SET GLOBAL rpl_semi_sync_master_enabled = 0");
    sql(&primary, "INSERT INTO d.t VALUES (-1, 0)");
    sql(&primary, "FLUSH LOCAL ENGINE LOGS");
    fail_over();
    start_replica(HF_DATA_REWIND);
    assert_false(hf_mariadb_has_file(&replica.engine, KEPT));
    synchronize();
}

static bool has_verdict(const struct hf_driver_reply *reply)
{
    return reply->copies.said && !(reply->copies.said & HF_SAID_APPLYING);
}

static bool is_complete(const struct hf_driver_reply *reply)
{
    return reply->copies.heard_ms && !hf_mariadb_has_file(&replica.engine, HF_MARIADB_LOST);
}

/* What the replica reports in an election. */
static uint64_t vote(void)
{
    struct hf_driver_request voter = replica;
    voter.copy.detach = true;
    return stream_until(&voter, has_verdict).copies.said;
}

/* No stream runs meanwhile, as if the daemon were restarting. */
static void acknowledge_without_applying(void)
{
    (void)stream_until(&replica, is_complete);
    sql(&replica, "STOP SLAVE SQL_THREAD");
    sql(&primary, "UPDATE d.t SET f = f + 1 WHERE n = 0");
}

static void a_replica_that_lost_relay_log_does_not_vote(void **state)
{
    static const char *const discards[] = {"RESET SLAVE ALL", "START SLAVE SQL_THREAD",
                                           "CHANGE MASTER TO MASTER_CONNECT_RETRY = 2"};
    (void)state;
    for (unsigned d = 0; d < 3; d++) {
        acknowledge_without_applying();
        sql(&replica, "STOP SLAVE");
        sql(&replica, discards[d]);
        assert_int_equal(vote(), HF_SAID_NO_REPLAY);
        assert_int_equal(vote(), HF_SAID_NO_REPLAY); /* in a new stream */
    }
    acknowledge_without_applying();
    run(HF_ARGV("sh", "-c", "truncate -s 4 $0/holdfast-relay.0*", replica.engine.data));
    assert_int_equal(vote(), HF_SAID_NO_REPLAY);
    acknowledge_without_applying();
    assert_int_equal(vote(), HF_SAID_DETACHED);
    synchronize();
}

static void a_relay_log_with_a_gap_is_fetched_again(void **state)
{
    (void)state;
    acknowledge_without_applying();
    sql(&replica, "FLUSH LOCAL RELAY LOGS");
    sql(&primary, "INSERT INTO d.t VALUES (-1000, 0)");
    run(HF_ARGV("sh", "-c", "cd $0 && rm $(head -n -1 holdfast-relay.index)", replica.engine.data));
    assert_int_equal(vote(), HF_SAID_NO_REPLAY);
    synchronize();
}

static void discarding_an_applied_relay_log_is_harmless(void **state)
{
    (void)state;
    (void)stream_until(&replica, is_complete);
    sql(&primary, "UPDATE d.t SET f = f + 1 WHERE n = 0");
    synchronize();
    sql(&replica, "STOP SLAVE");
    sql(&replica, "RESET SLAVE ALL");
    assert_int_equal(vote(), HF_SAID_DETACHED);
    synchronize();
}

static void a_promotion_after_a_loss_preserves_the_former_primary(void **state)
{
    (void)state;
    acknowledge_without_applying();
    sql(&replica, "FLUSH LOCAL RELAY LOGS"); /* the newest file then has no transaction */
    sql(&replica, "STOP SLAVE");
    sql(&replica, "RESET SLAVE ALL");
    fail_over();
    replica.copy.data = HF_DATA_REWIND;
    struct hf_driver_reply reply = start_without_space(&replica);
    assert_int_equal(reply.copies.said, HF_SAID_UNMANAGED | HF_SAID_BLOCKED);
    expect_part(reply.text, "lost relay log");
    expect_part(reply.text, "more free space");
    start_replica(HF_DATA_REWIND);
    synchronize();
    json_auto_t *list = hf_previous_list(&replica, NULL);
    const json_t *entry = json_array_get(list, 0);
    assert_int_equal(json_array_size(list), 1);
    expect_part(hf_json_text(entry, "cause"), "lost relay log");
    run((const char *[]){"sh", "-c", "test -s $0/data/d/t.ibd", hf_json_text(entry, "path"), NULL});
    rewind_former_primary(1); /* the next promotion is complete */
}

static void a_conflict_in_the_relay_log_is_reported(void **state)
{
    (void)state;
    acknowledge_without_applying();
    sql(&replica, "SET STATEMENT sql_log_bin = 0 FOR UPDATE d.t SET n = -7 WHERE n = 0");
    assert_int_equal(vote(), HF_SAID_DETACHED | HF_SAID_CONFLICT);
    assert_true(hf_mariadb_is_incomparable(&replica));
    sql(&replica, "SET STATEMENT sql_log_bin = 0 FOR UPDATE d.t SET n = 0 WHERE n = -7");
    assert_int_equal(vote(), HF_SAID_DETACHED);
    assert_false(hf_mariadb_is_incomparable(&replica));
    synchronize();
}

static void a_replica_that_skipped_a_change_cannot_win(void **state)
{
    (void)state;
    acknowledge_without_applying();
    sql(&replica, "SET GLOBAL sql_slave_skip_counter = 1");
    assert_int_equal(vote(), HF_SAID_DETACHED | HF_SAID_SKIPPED);
    assert_int_equal(stream_until(&replica, has_verdict).copies.said,
                     HF_SAID_SKIPPED | HF_SAID_DRIFTED);
    expect_ok(mariadb_stop(&replica, HF_STOP_KILL));
    start_replica(HF_DATA_DISCARD);
    synchronize();
    assert_int_equal(vote(), HF_SAID_DETACHED);
    synchronize();
}

static const char *cause_after_stop(bool by_hand)
{
    if (by_hand) {
        sql(&primary, "SHUTDOWN");
        while (hf_mariadb_lock_holder(&primary.engine, "aria_log_control") ||
               hf_mariadb_has_crashed(&primary))
            hf_process_sleep(hf_monotonic_ms() + 20);
        assert_int_equal(hf_mariadb_note_shutdown(&primary), HF_SAID_SHUTS_DOWN);
        hf_unmanaged_clear(&primary);
    }
    expect_ok(mariadb_stop(&primary, by_hand ? HF_STOP_KILL : HF_STOP_PLANNED));
    const char *cause = hf_mariadb_unmanaged_cause(&primary);
    expect_ok(start(&primary));
    hf_unmanaged_clear(&primary);
    synchronize();
    return cause;
}

static void only_a_manual_shutdown_is_unmanaged(void **state)
{
    (void)state;
    assert_null(cause_after_stop(false));
    assert_string_equal(cause_after_stop(true), HF_UNMANAGED_SHUT_DOWN);
}

static bool answers(const struct hf_driver_reply *reply)
{
    return reply->copies.said & HF_SAID_IN_FORCE;
}

static void a_replica_from_before_a_reset_is_retained(void **state)
{
    (void)state;
    struct hf_ship_path rows = hf_ship_path("%s", sql(&replica, ROWS));
    struct hf_ship_path number =
        hf_ship_path("%s", sql(&primary, "SELECT SUBSTRING_INDEX(@@gtid_binlog_pos, '-', -1)"));
    sql(&replica, "STOP SLAVE");
    sql(&primary, "SET GLOBAL rpl_semi_sync_master_enabled = 0");
    sql(&primary, "RESET MASTER");
    sql(&primary, hf_ship_path("BEGIN NOT ATOMIC FOR i IN 0..%s DO UPDATE d.t SET f = f + 1 WHERE "
                               "n = 0; END FOR; END",
                               number.text)
                      .text);
    (void)stream_until(&primary, answers);
    struct hf_driver_reply reply = stream_until(&replica, has_verdict);
    assert_int_equal(reply.copies.said, HF_SAID_FOREIGN);
    expect_part(reply.text, "the primary's binary log was reset");
    assert_string_equal(sql(&replica, ROWS), rows.text);
    expect_ok(mariadb_stop(&replica, HF_STOP_KILL));
    replica.copy.data = HF_DATA_COMPARE;
    replica.copy.edition++;
    assert_int_equal(start(&replica).copies.said, HF_SAID_FOREIGN);
    start_replica(HF_DATA_DISCARD);
    synchronize();
    rewind_former_primary(1); /* both members have the new history */
}

static void a_former_primary_with_an_unseen_reset_is_retained(void **state)
{
    (void)state;
    sql(&primary, "RESET MASTER");
    fail_over();
    replica.copy.data = HF_DATA_REWIND;
    assert_int_equal(start_without_space(&replica).copies.said,
                     HF_SAID_UNMANAGED | HF_SAID_BLOCKED);
    replica.copy.data = HF_DATA_ADOPT;
    replica.copy.edition++;
    expect_ok(start(&replica));
    struct hf_driver_reply reply = stream_until(&replica, has_verdict);
    assert_int_equal(reply.copies.said, HF_SAID_FOREIGN);
    expect_part(reply.text, "this server's binary log was reset");
    expect_ok(mariadb_stop(&replica, HF_STOP_KILL));
    start_replica(HF_DATA_DISCARD);
    synchronize();
}

static bool advises_offline(const struct hf_driver_reply *reply)
{
    return strstr(reply->text, "take it offline");
}

static void a_waiting_schema_or_account_change_erases_nothing(void **state)
{
    static const char *const changes[] = {"CREATE TABLE d.u (n INT)", "CREATE USER u"};
    (void)state;
    for (unsigned c = 0; c < 2; c++) {
        struct watch watch = {.done = advises_offline, .until_ms = hf_monotonic_ms() + DEADLINE_MS};
        struct hf_driver_request rebuilt = replica;
        rebuilt.copy.data = HF_DATA_DISCARD;
        rebuilt.copy.edition++;
        sql(&replica, "STOP SLAVE");
        begin_statement(&writers[0], changes[c]);
        wait_for(&primary, WAITS, "1");
        struct hf_child lead = begin_stream(&primary);
        hf_mariadb_start_member(&rebuilt, take_reply, &watch);
        (void)hf_child_stop(&lead);
        assert_int_equal(hf_copy_data_look(&replica), HF_FOUND_COPY);
        synchronize();
    }
}

static bool keeps_lagging(const struct hf_driver_reply *reply)
{
    static uint64_t since_ms;
    if (!(reply->copies.said & HF_SAID_LAGS(replica.copy.self)))
        since_ms = 0;
    else if (!since_ms)
        since_ms = hf_monotonic_ms();
    return since_ms && hf_monotonic_ms() > since_ms + 2000;
}

static bool is_silent(const struct hf_driver_reply *reply)
{
    return reply->copies.said & HF_SAID_SILENT(replica.copy.self);
}

/* The transaction fits in the socket buffers, so TCP shows no progress. */
static void a_slow_replica_is_silent_only_when_it_stops(void **state)
{
    (void)state;
    struct hf_child follow = begin_stream(&replica);
    pid_t server = hf_server_main_process(replica.instance, 0);
    assert_true(server > 0);
    sql(&replica, "SET GLOBAL read_binlog_speed_limit = 1"); /* KB/s */
    begin_statement(&writers[0], "BEGIN NOT ATOMIC START TRANSACTION; FOR i IN 1..600 DO "
                                 "INSERT INTO d.t VALUES (-i, 0); END FOR; COMMIT; END");
    (void)stream_until(&primary, keeps_lagging);
    assert_int_equal(kill(server, SIGSTOP), 0);
    (void)stream_until(&primary, is_silent);
    assert_int_equal(kill(server, SIGCONT), 0);
    sql(&replica, "SET GLOBAL read_binlog_speed_limit = 0");
    assert_int_equal(hf_mariadb_ask(&writers[0], "", hf_monotonic_ms() + DEADLINE_MS),
                     HF_ANSWER_YES);
    (void)hf_child_stop(&follow);
}

static bool needs_space(const struct hf_driver_reply *reply)
{
    return strstr(reply->text, "more free space");
}

static void a_copy_that_cannot_fit_erases_nothing(void **state)
{
    struct watch watch = {.done = needs_space, .until_ms = hf_monotonic_ms() + DEADLINE_MS};
    struct hf_driver_request small = replica;
    (void)state;
    small.copy.data = HF_DATA_DISCARD;
    (void)snprintf(small.engine.data, sizeof(small.engine.data), "%s/small", servers_folder());
    run(HF_ARGV("mkdir", small.engine.data));
    assert_int_equal(mount("tmpfs", small.engine.data, "tmpfs", 0, "size=64k"), 0);
    run(HF_ARGV("install", "-D", "/dev/null",
                hf_ship_path("%s/mysql/db.frm", small.engine.data).text));
    run(HF_ARGV("chown", "-R", SERVER_USER, small.engine.data));
    small.disk_count = 0;
    hf_mariadb_start_member(&small, take_reply, &watch);
    bool kept = hf_mariadb_has_database(&small.engine);
    assert_int_equal(umount(small.engine.data), 0);
    assert_true(kept);
    expect_part(watch.last.text, "cancelled");
}

static void a_dump_is_refused_if_it_would_skip_a_commit(void **state)
{
    struct hf_error error;
    char committed[HF_GTID_TEXT];
    MYSQL *source;
    (void)state;
    sql(&primary, "ALTER TABLE d.t MODIFY f DOUBLE");
    assert_int_equal(hf_mariadb_source_open(&replica, 20, 20, &source, &error), HF_SOURCE_ADMITS);
    for (unsigned rotates = 0; rotates < 2; rotates++) {
        sql(&replica, "STOP SLAVE");
        if (rotates)
            sql(&primary, "SET GLOBAL max_binlog_size = 4096");
        begin_commits(1000);
        assert_int_equal(hf_mariadb_can_dump(&replica.engine, source, committed, &error), !rotates);
        synchronize();
    }
    expect_part(error.text, "take it offline");
    mysql_close(source);
}

static struct hf_mariadb time_zones;
static bool rotates_during_dump;

/* The time zones are dumped after the checks of the primary, and before the tables. */
static bool commit_during_dump(const struct hf_driver_reply *reply)
{
    (void)reply;
    if (time_zones.state == HF_MARIADB_CLOSED ||
        sql(&primary, "SELECT COUNT(*) FROM information_schema.processlist WHERE state LIKE "
                      "'%metadata lock%'")[0] == '0')
        return false;
    if (rotates_during_dump)
        sql(&primary, "SET GLOBAL max_binlog_size = 4096");
    begin_commits(1000);
    hf_mariadb_close(&time_zones);
    return false;
}

static void a_dump_skips_no_commit_that_begins_to_wait_after_the_checks(void **state)
{
    (void)state;
    for (unsigned rotates = 0; rotates < 2; rotates++) {
        struct watch watch = {commit_during_dump, hf_monotonic_ms() + 2 * DEADLINE_MS, {0}};
        rotates_during_dump = rotates;
        expect_ok(mariadb_stop(&replica, HF_STOP_KILL));
        sql(&primary, "SET GLOBAL max_binlog_size = DEFAULT");
        mariadb_query(&primary, "LOCK TABLES mysql.time_zone WRITE", NULL, 0, &time_zones);
        replica.copy.data = HF_DATA_DISCARD;
        replica.copy.edition++;
        hf_mariadb_start_member(&replica, take_reply, &watch);
        expect_commits(HF_ANSWER_NOT_YET);
        if (rotates && watch.last.status != HF_DRV_OK) {
            expect_part(watch.last.text, "may lack a commit");
            (void)mariadb_stop(&replica, HF_STOP_KILL);
            start_replica(HF_DATA_SPARE);
        } else {
            expect_ok(watch.last);
        }
        synchronize();
        expect_commits(HF_ANSWER_YES);
    }
}

/* Without the primary's stream, no physical backup is offered. */
static void a_dump_carries_the_record_of_a_reset(void **state)
{
    (void)state;
    expect_ok(mariadb_stop(&replica, HF_STOP_KILL));
    sql(&primary, "SET GLOBAL rpl_semi_sync_master_enabled = 0");
    sql(&primary, "RESET MASTER");
    sql(&primary, "UPDATE d.t SET f = f + 1 WHERE n = 0");
    primary.copy.awaited = 0;
    (void)stream_until(&primary, answers);
    replica.copy.data = HF_DATA_DISCARD;
    replica.copy.edition++;
    expect_ok(start(&replica));
    expect_part(sql(&replica, "SHOW TABLES FROM mysql LIKE 'holdfast_log_reset%'"), "reset");
    primary.copy.awaited = 1U << replica.copy.self;
    synchronize();
}

static int all(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_copy_leaves_commits_waiting),
        cmocka_unit_test(lost_acknowledgements_are_repeated),
        cmocka_unit_test(a_backlog_is_acknowledged_only_at_its_end),
        cmocka_unit_test(a_switchover_target_releases_waiting_commits),
        cmocka_unit_test(a_rewind_removes_only_waiting_commits),
        cmocka_unit_test(the_drivers_own_commit_is_no_obstacle),
        cmocka_unit_test(archiving_leaves_the_drivers_own_commit_acknowledged),
        cmocka_unit_test(a_committed_transaction_needs_a_full_copy),
        cmocka_unit_test(a_replica_that_lost_relay_log_does_not_vote),
        cmocka_unit_test(a_relay_log_with_a_gap_is_fetched_again),
        cmocka_unit_test(discarding_an_applied_relay_log_is_harmless),
        cmocka_unit_test(a_promotion_after_a_loss_preserves_the_former_primary),
        cmocka_unit_test(a_conflict_in_the_relay_log_is_reported),
        cmocka_unit_test(a_replica_that_skipped_a_change_cannot_win),
        cmocka_unit_test(only_a_manual_shutdown_is_unmanaged),
        cmocka_unit_test(a_replica_from_before_a_reset_is_retained),
        cmocka_unit_test(a_former_primary_with_an_unseen_reset_is_retained),
        cmocka_unit_test(a_waiting_schema_or_account_change_erases_nothing),
        cmocka_unit_test(a_slow_replica_is_silent_only_when_it_stops),
        cmocka_unit_test(a_copy_that_cannot_fit_erases_nothing),
        cmocka_unit_test(a_dump_is_refused_if_it_would_skip_a_commit),
        cmocka_unit_test(a_dump_skips_no_commit_that_begins_to_wait_after_the_checks),
        cmocka_unit_test(a_dump_carries_the_record_of_a_reset),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}

int main(void)
{
    if (geteuid() != 0 || !hf_program_find(HF_ENGINE_MARIADB, "", 0, NULL).installed)
        return 77;
    return servers_supervise(all);
}
