/* A real MariaDB primary and its replica. Each test continues with the pair that the last one left.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/server/copy.h"
#include "driver/engines/server/copy_unmanaged.h"
#include "driver/ship/ship.h"
#include "test_driver_mariadb_pair.h"

#define CLUSTER_KEY "/etc/corosync/authkey"
#define SEMI_SYNC(name)                                                                            \
    "SELECT variable_value FROM information_schema.global_status WHERE variable_name = "           \
    "'RPL_SEMI_SYNC_MASTER_" name "'"

static bool streams(const struct hf_driver_reply *reply)
{
    return reply->copies.streams || reply->copies.said;
}

static bool is_proved(const struct hf_driver_reply *reply)
{
    return reply->copies.said & HF_SAID_PROVED(replica.copy.self);
}

static int ignore_reply(void *user, const struct hf_driver_reply *reply)
{
    (void)user;
    (void)reply;
    return 0;
}

/* Builds the replica while the primary's stream runs, so that a physical backup is available. */
static void rebuild(enum hf_copy_data data)
{
    replica.copy.data = (uint8_t)data;
    replica.copy.edition++;
    primary.copy.awaited = 0;
    sql(&primary, "SET GLOBAL rpl_semi_sync_master_enabled = 0");
    pid_t stream = fork();
    assert_true(stream >= 0);
    if (stream == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        hf_mariadb_lead(&primary, ignore_reply, NULL);
        _exit(0);
    }
    struct hf_driver_reply reply = start(&replica);
    (void)kill(stream, SIGKILL);
    (void)hf_ship_wait(stream);
    expect_ok(reply);
    expect_ok(mariadb_stop(&replica, HF_STOP_PLANNED));
}

static void synchronize(void)
{
    expect_ok(start(&replica));
    assert_int_equal(stream_until(&replica, streams).copies.said, 0);
    primary.copy.awaited = 1u << replica.copy.self;
    (void)stream_until(&primary, is_proved);
    struct hf_ship_path position = hf_ship_path("%s", sql(&primary, "SELECT @@gtid_binlog_pos"));
    wait_for(&replica, "SELECT @@gtid_slave_pos", position.text);
}

/* Promotes the replica of a stopped primary, and exchanges the two requests. */
static void promote(void)
{
    struct hf_driver_request former = primary;
    struct hf_driver_reply reply;
    primary = replica;
    replica = former;
    primary.copy.role = HF_COPY_PRIMARY;
    primary.copy.switchover = false;
    replica.copy.role = HF_COPY_FOLLOWS;
    replica.copy.data = HF_DATA_ADOPT;
    replica.copy.awaited = 0;
    replica.copy.edition++;
    hf_mariadb_promote(&primary, &reply);
    expect_ok(reply);
}

static int set_up(void **state)
{
    (void)state;
    /* The tests have their own mount namespace. */
    assert_int_equal(mount("tmpfs", "/etc/corosync", "tmpfs", 0, "mode=700"), 0);
    mariadb_write(CLUSTER_KEY, "the key of this test");
    primary = mariadb_request();
    mariadb_settings(&primary, "innodb_log_file_size = 8M\nskip_name_resolve = ON");
    primary.engine.copied = true;
    primary.copy = (struct hf_driver_copy){
        .role = HF_COPY_PRIMARY, .count = 2, .members = {"a", "b"}, .source = "127.0.0.3"};
    replica = primary;
    replica.copy.role = HF_COPY_FOLLOWS;
    replica.copy.self = 1;
    replica.instance[strlen(replica.instance) - 1] = 'b';
    (void)snprintf(replica.address, sizeof(replica.address), "127.0.0.3");
    (void)snprintf(replica.copy.source, sizeof(replica.copy.source), "127.0.0.2");
    (void)snprintf(replica.engine.data, sizeof(replica.engine.data), "%s/b", servers_folder());
    mariadb_write(hf_ship_path("%s/my.cnf", primary.engine.data).text,
                  "[mysqld]\ncharacter_set_server = utf8mb4\nsql_mode =\nmax_allowed_packet = 64M\n"
                  "max_connections = 400\nlong_query_time = 3\nevent_scheduler\n"
                  "transaction_isolation = READ-COMMITTED\nslow_query_log_file = original.log\n");
    expect_ok(start(&primary));
    sql(&primary, "GRANT SELECT, SHOW VIEW, TRIGGER, EVENT, BINLOG MONITOR, REPLICATION SLAVE ON "
                  "*.* TO " SERVER_USER);
    sql(&primary, "INSERT INTO mysql.time_zone VALUES (1, 'N')");
    sql(&primary, "INSERT INTO mysql.time_zone_name VALUES ('Test', 1)");
    sql(&primary, "INSERT INTO mysql.time_zone_transition_type VALUES (1, 0, 7200, 0, 'T')");
    sql(&primary, "SET GLOBAL time_zone = 'Test'");
    sql(&primary, "CREATE DATABASE d");
    sql(&primary, "CREATE TABLE d.t (n INT PRIMARY KEY)");
    sql(&primary, "GRANT ALL ON *.* TO " SERVER_USER "@localhost IDENTIFIED VIA unix_socket");
    synchronize(); /* from a dump: as with 0.1.0, the primary's node offers no backup */
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    (void)mariadb_stop(&replica, HF_STOP_KILL);
    (void)mariadb_stop(&primary, HF_STOP_KILL);
    return 0;
}

static void settings_are_inherited_and_compared(void **state)
{
    (void)state;
    assert_string_equal(sql(&replica, "SELECT CONCAT_WS(',', @@character_set_server, @@sql_mode, "
                                      "@@max_allowed_packet, @@max_connections, @@long_query_time, "
                                      "@@time_zone, @@event_scheduler)"),
                        "utf8mb4,,67108864,400,3.000000,Test,OFF");
    struct hf_driver_reply alike = stream_until(&replica, streams);
    assert_string_equal(alike.text, "");
    assert_string_equal(alike.copies.differences, "");
    sql(&primary, "SET GLOBAL default_week_format = 3");
    expect_part(stream_until(&replica, streams).copies.differences, "default_week_format");
}

static bool lags(const struct hf_driver_reply *reply)
{
    return reply->copies.apply_lag_ms >= 500 && reply->copies.readers_block;
}

static uint64_t final_position;

static bool has_applied_all(const struct hf_driver_reply *reply)
{
    return reply->copies.applied == final_position;
}

static void a_switchover_applies_the_backlog(void **state)
{
    struct hf_mariadb reader;
    (void)state;
    mariadb_query(&replica, "LOCK TABLES d.t READ", NULL, 0, &reader);
    sql(&primary, "INSERT INTO d.t VALUES (1)");
    uint64_t applied = stream_until(&replica, lags).copies.applied;
    final_position = mariadb_stop(&primary, HF_STOP_PLANNED).copies.applied;
    assert_int_equal(final_position, applied + 1);
    replica.copy.switchover = true;
    assert_int_equal(stream_until(&replica, has_applied_all).copies.apply_lag_ms, 0);
    hf_mariadb_close(&reader);
    promote();
    synchronize();
}

static uint64_t committed_ms;

static bool has_waited(const struct hf_driver_reply *reply)
{
    return reply->copies.streams && hf_wall_ms() > committed_ms + 3500;
}

static bool has_all_commits(const struct hf_driver_reply *reply)
{
    return reply->copies.heard_ms > committed_ms;
}

static bool is_judged(const struct hf_driver_reply *reply)
{
    return reply->copies.said & (HF_SAID_NEAR(replica.copy.self) | HF_SAID_LAGS(replica.copy.self));
}

static void a_slow_link_counts_as_lag(void **state)
{
    (void)state;
    sql(&primary, "SET GLOBAL rpl_semi_sync_master_enabled = 0");
    sql(&replica, "STOP SLAVE");
    sql(&replica, "SET GLOBAL read_binlog_speed_limit = 1"); /* KB/s */
    for (unsigned n = 0; n < 100; n++)
        sql(&primary, hf_ship_path("DROP VIEW IF EXISTS /* %0200u */ d.none", n).text);
    committed_ms = hf_wall_ms();
    assert_in_range(interrupt_stream(&replica, has_waited).copies.heard_ms, 0, committed_ms);
    primary.copy.awaited = 0; /* it has sent everything, but the replica has not read it */
    assert_false(stream_until(&primary, is_judged).copies.said & HF_SAID_NEAR(replica.copy.self));
    primary.copy.awaited = 1U << replica.copy.self;
    sql(&replica, "SET GLOBAL read_binlog_speed_limit = 0");
    (void)stream_until(&replica, has_all_commits);
    (void)stream_until(&primary, is_proved);
}

static bool has_one_worker(const struct hf_driver_reply *reply)
{
    return reply->copies.streams && !strcmp(sql(&replica, "SELECT @@slave_parallel_threads"), "1");
}

static void extra_workers_are_removed(void **state)
{
    (void)state;
    sql(&replica, "STOP SLAVE");
    sql(&replica, "SET GLOBAL slave_parallel_threads = 4");
    sql(&replica, "START SLAVE");
    assert_int_equal(stream_until(&replica, has_one_worker).copies.said, 0);
    (void)stream_until(&primary, is_proved);
}

static void change_replication(const char *statement)
{
    sql(&replica, "STOP SLAVE");
    sql(&replica, statement);
    sql(&replica, "START SLAVE");
}

static bool is_unrestricted(const struct hf_driver_reply *reply)
{
    struct hf_mariadb own;
    struct hf_replica now;
    hf_mariadb_init(&own);
    assert_true(hf_mariadb_replica_look(&own, &replica, &now));
    hf_mariadb_close(&own);
    return reply->copies.streams && now.receives && !now.delayed && !now.filtered;
}

static void filters_are_removed_and_reported(void **state)
{
    (void)state;
    change_replication("SET GLOBAL replicate_wild_ignore_table = 'd.%'");
    expect_part(stream_until(&replica, is_unrestricted).text, "replication filter");
    expect_part(stream_until(&replica, streams).text, "replication filter"); /* in a new stream */
    assert_int_equal(hf_copy_data_remove(&replica, HF_MARIADB_FILTERED), 0);
    assert_null(strstr(stream_until(&replica, streams).text, "filter"));
    change_replication("CHANGE MASTER TO IGNORE_DOMAIN_IDS = (7), IGNORE_SERVER_IDS = (7)");
    expect_part(stream_until(&replica, is_unrestricted).text, "replication filter");
}

static bool has_text(const struct hf_driver_reply *reply)
{
    return reply->text[0];
}

static void a_manual_delay_holds_back_no_commit(void **state)
{
    (void)state;
    change_replication("CHANGE MASTER TO MASTER_DELAY = 3600");
    sql(&primary, "CREATE TABLE d.held SELECT 1 AS n");
    (void)stream_until(&replica, is_unrestricted);
    assert_string_equal(sql(&replica, "SELECT COUNT(*) FROM d.held"), "1");
    change_replication("CHANGE MASTER TO MASTER_DELAY = 3600, DO_DOMAIN_IDS = (0)");
    sql(&primary, "INSERT INTO d.held VALUES (2)");
    sql(&primary, "FLUSH BINARY LOGS");
    sql(&primary, "INSERT INTO d.held VALUES (3)");
    expect_ok(mariadb_stop(&primary, HF_STOP_PLANNED));
    assert_string_equal(sql(&replica, "SELECT COUNT(*) FROM d.held"), "1");
    promote();
    assert_string_equal(sql(&primary, "SELECT COUNT(*) FROM d.held"), "3");
    expect_part(stream_until(&primary, has_text).text, "replication filter");
    assert_int_equal(hf_copy_data_remove(&primary, HF_MARIADB_FILTERED), 0);
    synchronize();
    expect_ok(mariadb_stop(&primary, HF_STOP_PLANNED)); /* later tests need the original roles */
    promote();
    synchronize();
}

static bool knows_events(const struct hf_driver_reply *reply)
{
    (void)reply;
    return !strcmp(sql(&replica, "SELECT GROUP_CONCAT(status ORDER BY name) FROM mysql.event"),
                   "DISABLED,ENABLED");
}

static void events_run_after_a_promotion(void **state)
{
    (void)state;
    sql(&primary, "GRANT ALL ON d.* TO 'app'");
    sql(&primary, "CREATE TABLE d.ticks (who TEXT, host TEXT)");
    sql(&primary, "CREATE DEFINER = 'app' EVENT d.`ti``ck` ON SCHEDULE EVERY 1 SECOND DO "
                  "INSERT INTO d.ticks VALUES (CURRENT_USER(), @@report_host)");
    sql(&primary, "CREATE EVENT d.paused ON SCHEDULE EVERY 1 SECOND DISABLE DO DELETE FROM d.t");
    (void)stream_until(&replica, knows_events);
    sql(&primary, "CREATE EVENT d.late ON SCHEDULE EVERY 1 SECOND DISABLE DO DELETE FROM d.t");
    expect_ok(mariadb_stop(&primary, HF_STOP_PLANNED));
    promote();
    wait_for(&primary, "SELECT who FROM d.ticks WHERE host = @@report_host", "app@%");
    assert_string_equal(sql(&primary, "SELECT COUNT(*) FROM d.t"), "1");
    expect_part(stream_until(&primary, has_text).text, "d.late");
    sql(&primary, "DROP EVENT d.late");
    sql(&primary, "DROP EVENT d.`ti``ck`");
    wait_for(&primary, "SELECT COUNT(*) FROM information_schema.processlist WHERE user = 'app'",
             "0");
    synchronize();
}

static void maintenance_statements_need_no_rebuild(void **state)
{
    (void)state;
    sql(&replica, "FLUSH PRIVILEGES");
    sql(&replica, "FLUSH BINARY LOGS");
    sql(&replica, "analyze table d.t");
    sql(&primary, "CREATE TABLE d.later SELECT 7 AS n");
    wait_for(&replica,
             "SELECT variable_value FROM information_schema.global_status WHERE variable_name = "
             "'SLAVE_RUNNING'",
             "OFF");
    assert_int_equal(stream_until(&replica, streams).copies.said, 0);
    assert_string_equal(sql(&replica, "SELECT n FROM d.later"), "7");
    sql(&replica, "FLUSH PRIVILEGES");
    expect_ok(mariadb_stop(&replica, HF_STOP_PLANNED));
    synchronize();
}

static void a_local_statement_hides_no_commit(void **state)
{
    (void)state;
    sql(&replica, "STOP SLAVE SQL_THREAD");
    sql(&replica, "ANALYZE TABLE d.t");
    sql(&replica, "CREATE DATABASE errant");
    sql(&replica, "SET STATEMENT sql_log_bin = 0 FOR INSERT INTO d.t VALUES (2)");
    sql(&primary, "INSERT INTO d.t VALUES (2)");
    sql(&primary, "INSERT INTO d.t VALUES (3)");
    assert_int_equal(stream_until(&replica, streams).copies.said, HF_SAID_UNMANAGED);
    assert_true(mariadb_stop(&primary, HF_STOP_KILL).copies.applied == HF_POSITION_UNKNOWN);
    promote();
    assert_string_equal(sql(&primary, "SELECT GROUP_CONCAT(n ORDER BY n) FROM d.t"), "1,2,3");
    assert_string_equal(sql(&primary, "SELECT @@slave_exec_mode"), "STRICT");
}

static void a_rewind_spares_other_databases(void **state)
{
    struct hf_driver_request other = replica;
    (void)state;
    assert_int_equal(hf_mariadb_compare_history(&replica, ",0-4242-99", &(struct hf_error){0}),
                     HF_BINLOG_UNKNOWN);
    other.copy.data = HF_DATA_REWIND;
    other.cluster_tag++;
    assert_int_equal(start(&other).copies.said, HF_SAID_FOREIGN);
}

static void expect_refused(enum hf_copy_data data, uint64_t said)
{
    replica.copy.data = (uint8_t)data;
    replica.copy.edition++;
    struct hf_driver_reply reply = start_without_space(&replica);
    assert_int_equal(reply.copies.said, said | HF_SAID_BLOCKED);
    expect_part(reply.text, "up to GTID 0-");
}

static void a_comparison_includes_the_relay_log(void **state)
{
    struct hf_strbuf HF_STRBUF_CLEANUP before;
    struct hf_error error;
    (void)state;
    hf_strbuf_init(&before);
    sql(&replica, "STOP SLAVE SQL_THREAD");
    assert_true(hf_mariadb_fetch_state(&replica, &before, &error));
    sql(&primary, "CREATE DATABASE relayed");
    expect_ok(mariadb_stop(&replica, HF_STOP_KILL));
    assert_int_equal(hf_mariadb_compare_history(&replica, before.data, &error), HF_BINLOG_DIVERGED);
    assert_int_equal(hf_copy_data_touch(&replica, "not-copied"), 0);
    replica.copy.data = HF_DATA_COMPARE;
    replica.copy.edition++;
    synchronize();
    assert_true(hf_mariadb_has_file(&replica.engine, "not-copied"));
    assert_string_equal(sql(&replica, "SHOW DATABASES LIKE 'relayed'"), "relayed");
}

static bool has_cleared_conflicts(const struct hf_driver_reply *reply)
{
    (void)reply;
    return !sql(&primary, "SHOW TABLES FROM mysql LIKE 'holdfast_conflicts'")[0];
}

static void a_rewind_saves_options_and_discarded_transactions(void **state)
{
    static const char only_discarded[] =
        "test \"$(mariadb-binlog --no-defaults $0/holdfast.copy.discarded | "
        "grep -oE 'lost_.|INSERT' | xargs)\" = 'lost_1 lost_2'";
    (void)state;
    expect_ok(start(&replica));
    sql(&replica, "CREATE DATABASE lost_1");
    sql(&replica, "FLUSH BINARY LOGS");
    sql(&replica, "CREATE DATABASE lost_2");
    expect_ok(mariadb_stop(&replica, HF_STOP_KILL));
    expect_refused(HF_DATA_REWIND, HF_SAID_UNMANAGED);
    expect_refused(HF_DATA_SPARE, HF_SAID_UNMANAGED);
    assert_int_equal(hf_copy_data_promoted(&replica), 0); /* as if a primary had written them */
    expect_refused(HF_DATA_COMPARE, HF_SAID_UNMANAGED);   /* the last promotion had a conflict */
    assert_int_equal(hf_copy_data_remove(&primary, HF_MARIADB_CONFLICTS), 0);
    (void)stream_until(&primary, has_cleared_conflicts);
    expect_refused(HF_DATA_COMPARE, HF_SAID_FORKED);
    rebuild(HF_DATA_REWIND);
    synchronize();
    assert_string_equal(sql(&replica, "SHOW DATABASES LIKE 'lost%'"), "");
    run((const char *[]){"sh", "-c", only_discarded, replica.engine.data, NULL});
    run((const char *[]){"sh", "-c", "grep -q original.log $0/holdfast.copy.my.cnf.*",
                         replica.engine.data, NULL});
    assert_string_equal(sql(&replica, "SELECT @@max_allowed_packet"), "67108864");
    assert_string_equal(stream_until(&replica, streams).text, "");
}

static bool is_unprotected(const struct hf_driver_reply *reply)
{
    return reply->copies.unprotected[0];
}

static void a_crash_with_myisam_tables_stops_the_replica(void **state)
{
    (void)state;
    expect_ok(mariadb_stop(&replica, HF_STOP_KILL)); /* harmless with InnoDB tables */
    synchronize();
    sql(&primary, "CREATE TABLE d.words (weight FLOAT) ENGINE = MyISAM");
    struct hf_driver_reply reply = stream_until(&primary, is_unprotected);
    expect_part(reply.copies.unprotected, "d.words");
    assert_true(reply.copies.said & HF_SAID_CRASH_UNSAFE);
    assert_true(reply.copies.said & HF_SAID_NO_DUMP);
    wait_for(&replica, "SHOW TABLES FROM d LIKE 'words'", "words");
    expect_ok(mariadb_stop(&replica, HF_STOP_PLANNED));
    synchronize();
    expect_ok(mariadb_stop(&replica, HF_STOP_KILL));
    for (unsigned attempt = 0; attempt < 2; attempt++) {
        reply = start(&replica);
        assert_int_equal(reply.copies.said, HF_SAID_FOREIGN | HF_SAID_CRASH_UNSAFE);
        expect_part(reply.text, "d.words");
    }
}

static struct hf_mariadb writer;

static bool kill_until_defied(const struct hf_driver_reply *reply)
{
    static unsigned defied;
    sql(&primary, hf_ship_path("KILL QUERY %lu", mysql_thread_id(writer.client)).text);
    defied += (reply->copies.said & HF_SAID_DEFIED) != 0;
    return defied == 2; /* the finding outlasts one reply */
}

static void a_killed_wait_is_reported(void **state)
{
    (void)state;
    mariadb_query(&primary, "SELECT 1", NULL, 0, &writer);
    assert_int_equal(hf_mariadb_ask(&writer, "INSERT INTO d.t VALUES (4)", 0), HF_ANSWER_NOT_YET);
    wait_for(&primary, SEMI_SYNC("WAIT_SESSIONS"), "1");
    assert_true(stream_until(&primary, kill_until_defied).copies.said & HF_SAID_IN_FORCE);
    assert_string_equal(hf_unmanaged_read(&primary).cause, HF_UNMANAGED_KILLED);
    hf_mariadb_close(&writer);
}

static bool lists_obstacles(const struct hf_driver_reply *reply)
{
    return strstr(reply->text, "offline") && strstr(reply->text, "d.heap") &&
           strstr(reply->text, "d.words.weight");
}

static void obstacles_are_listed_together(void **state)
{
    struct watch watch = {.done = lists_obstacles, .until_ms = hf_monotonic_ms() + DEADLINE_MS};
    (void)state;
    sql(&primary, "SET STATEMENT sql_log_bin = 0 FOR CREATE TABLE d.heap (n INT) ENGINE = MEMORY");
    replica.copy.edition++;
    hf_mariadb_start_member(&replica, take_reply, &watch);
    assert_int_equal(watch.last.status, HF_DRV_FAILED);
    assert_int_equal(access(hf_ship_path("%s/d/t.ibd", replica.engine.data).text, F_OK), 0);
    sql(&primary, "SET STATEMENT sql_log_bin = 0 FOR DROP TABLE d.heap");
}

static int receive_backup(void)
{
    struct hf_child receiver;
    int input = hf_mariadb_backup_receive(&replica, &receiver);
    assert_true(input >= 0);
    assert_int_equal(read(input, &(char){0}, 1), 0);
    (void)close(input);
    return hf_child_wait(&receiver, hf_monotonic_ms() + DEADLINE_MS);
}

static void a_wrong_key_or_failed_backup_is_detected(void **state)
{
    struct hf_ship_path log = hf_ship_path(HF_SERVER_LOGS "/%s-backup.log", primary.instance);
    (void)state;
    sql(&primary, "SET GLOBAL rpl_semi_sync_master_enabled = 0");
    struct hf_ship_path login = hf_ship_path(HF_SERVER_RUN "/%s/client.cnf", primary.instance);
    (void)unlink(login.text);
    /* The sender can write this file, but mariadb-backup cannot read it. */
    run((const char *[]){"install", "-m", "200", "-o", SERVER_USER, "/dev/null", login.text, NULL});
    (void)unlink(log.text);
    hf_mariadb_backup_offer(&primary, false);
    /* The sender opens its log after it has read the key. */
    for (uint64_t until_ms = hf_monotonic_ms() + DEADLINE_MS; access(log.text, F_OK) < 0;)
        assert_true(hf_monotonic_ms() < until_ms);
    mariadb_write(CLUSTER_KEY, "another key");
    assert_int_equal(receive_backup(), HF_TRANSFER_DENIED);
    mariadb_write(CLUSTER_KEY, "the key of this test");
    assert_int_equal(receive_backup(), HF_TRANSFER_INCOMPLETE);
    assert_int_equal(unlink(login.text), 0);
    assert_int_equal(symlink("/dev/full", login.text), 0);
    offer_again();
    assert_int_equal(receive_backup(), HF_TRANSFER_INCOMPLETE);
    run((const char *[]){"grep", "-q", "client.cnf: No space left", log.text, NULL});
    assert_int_equal(unlink(login.text), 0);
}

static void a_physical_backup_copies_any_table(void **state)
{
    struct hf_ship_path remote = hf_ship_path("%s/remote", servers_folder());
    (void)state;
    run((const char *[]){"install", "-d", "-o", SERVER_USER, remote.text, NULL});
    sql(&primary,
        hf_ship_path("CREATE TABLE d.remote DATA DIRECTORY '%s' SELECT 4 AS r", remote.text).text);
    sql(&primary, "CREATE TABLE d.cache ENGINE = Aria SELECT 5 AS n");
    sql(&primary, "SET STATEMENT server_id = 99 FOR INSERT INTO d.words VALUES (1.2345678)");
    rebuild(HF_DATA_DISCARD);
    sql(&primary, "UPDATE d.cache SET n = n + 1");
    synchronize();
    assert_string_equal(sql(&replica, "SELECT GROUP_CONCAT(ROUND(weight, 7), ' ', n, ' ', r) FROM "
                                      "d.words, d.cache, d.remote"),
                        "1.2345678 6 4");
    assert_int_equal(access(hf_ship_path("%s/d/remote.ibd", replica.engine.data).text, F_OK), 0);
}

/* The SQL thread reads ahead of its worker, and deletes relay logs as it goes. */
static void a_crash_keeps_a_backlog_that_spans_relay_logs(void **state)
{
    struct hf_mariadb reader;
    (void)state;
    sql(&primary, "DROP TABLE d.words, d.cache"); /* not crash-safe */
    sql(&primary, "CREATE TABLE d.wide (t TEXT)");
    sql(&replica, "SET GLOBAL max_relay_log_size = 65536");
    mariadb_query(&replica, "LOCK TABLES d.t READ", NULL, 0, &reader);
    sql(&primary, "BEGIN NOT ATOMIC START TRANSACTION; INSERT INTO d.wide SELECT REPEAT('x', 1000) "
                  "FROM d.seq_1_to_1000; INSERT INTO d.t VALUES (1000); COMMIT; END");
    sql(&primary, "FLUSH BINARY LOGS");
    sql(&primary, "INSERT INTO d.wide VALUES ('last')");
    (void)stream_until(&replica, lags);
    wait_for(&replica,
             "SELECT command FROM information_schema.processlist WHERE state LIKE '%metadata lock'",
             "Slave_worker");
    expect_ok(mariadb_stop(&primary, HF_STOP_PLANNED));
    (void)mariadb_stop(&replica, HF_STOP_KILL);
    hf_mariadb_close(&reader);
    expect_ok(start(&replica));
    promote();
    assert_string_equal(sql(&primary, "SELECT COUNT(*) FROM d.wide"), "1001");
}

static int all(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(settings_are_inherited_and_compared),
        cmocka_unit_test(a_switchover_applies_the_backlog),
        cmocka_unit_test(a_slow_link_counts_as_lag),
        cmocka_unit_test(extra_workers_are_removed),
        cmocka_unit_test(filters_are_removed_and_reported),
        cmocka_unit_test(a_manual_delay_holds_back_no_commit),
        cmocka_unit_test(events_run_after_a_promotion),
        cmocka_unit_test(maintenance_statements_need_no_rebuild),
        cmocka_unit_test(a_local_statement_hides_no_commit),
        cmocka_unit_test(a_rewind_spares_other_databases),
        cmocka_unit_test(a_rewind_saves_options_and_discarded_transactions),
        cmocka_unit_test(a_comparison_includes_the_relay_log),
        cmocka_unit_test(a_crash_with_myisam_tables_stops_the_replica),
        cmocka_unit_test(a_killed_wait_is_reported),
        cmocka_unit_test(obstacles_are_listed_together),
        cmocka_unit_test(a_wrong_key_or_failed_backup_is_detected),
        cmocka_unit_test(a_physical_backup_copies_any_table),
        cmocka_unit_test(a_crash_keeps_a_backlog_that_spans_relay_logs),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}

int main(void)
{
    if (geteuid() != 0 || !hf_program_find(HF_ENGINE_MARIADB, "", 0, NULL).installed)
        return 77;
    return servers_supervise(all);
}
