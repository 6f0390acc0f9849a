/* Runs waiting commits, failovers and rejoins on a primary and its replica. */
#ifndef HF_TEST_DRIVER_MARIADB_REJOIN_H
#define HF_TEST_DRIVER_MARIADB_REJOIN_H

#include <sys/mount.h>

#include "test_driver_mariadb_pair.h"

#define WRITERS 4U
#define KEPT "not-copied" /* a full copy deletes this file */
#define ROWS "SELECT CONCAT(COUNT(*), ' ', SUM(CRC32(CONCAT(n, f + 0e0)))) FROM d.t"
#define WAITS "SELECT COUNT(*) FROM information_schema.processlist WHERE state LIKE '%sync ACK%'"
#define INSERTS "SELECT COUNT(*) FROM information_schema.processlist WHERE info LIKE 'INSERT%'"

static struct hf_mariadb writers[WRITERS];
static unsigned next_row;

static inline int ignore_reply(void *user, const struct hf_driver_reply *reply)
{
    (void)user;
    (void)reply;
    return 0;
}

static inline int run_stream(void *server, int fd)
{
    (void)fd;
    (server == &primary ? hf_mariadb_lead : hf_mariadb_follow)(server, ignore_reply, NULL);
    return 0;
}

static inline struct hf_child begin_stream(struct hf_driver_request *server)
{
    const struct hf_child_spec spec = {.run = run_stream, .user = server, .flags = HF_CHILD_TIED};
    struct hf_child child;
    assert_int_equal(hf_child_spawn(&spec, &child), 0);
    return child;
}

static inline void start_replica(enum hf_copy_data data)
{
    replica.copy.data = (uint8_t)data;
    replica.copy.edition++;
    struct hf_child lead = begin_stream(&primary);
    struct hf_driver_reply reply = start(&replica);
    (void)hf_child_stop(&lead);
    expect_ok(reply);
}

static inline bool is_proved(const struct hf_driver_reply *reply)
{
    assert_false(reply->copies.said & (HF_SAID_DEFIED | HF_SAID_NO_DUMP));
    return reply->copies.said & HF_SAID_PROVED(replica.copy.self);
}

static inline void synchronize(void)
{
    struct hf_child follow = begin_stream(&replica);
    (void)stream_until(&primary, is_proved);
    wait_for(&primary, INSERTS, "0");
    wait_for(&replica, "SELECT @@gtid_binlog_pos",
             hf_ship_path("%s", sql(&primary, "SELECT @@gtid_binlog_pos")).text);
    wait_for(&replica, ROWS, hf_ship_path("%s", sql(&primary, ROWS)).text);
    (void)hf_child_stop(&follow);
}

static inline void begin_statement(struct hf_mariadb *session, const char *statement)
{
    hf_mariadb_close(session);
    mariadb_query(&primary, "SELECT 1", NULL, 0, session);
    assert_int_equal(hf_mariadb_ask(session, statement, 0), HF_ANSWER_NOT_YET);
}

/* The first two commits reach the binary log, and the others queue behind them. */
static inline void begin_commits(unsigned rows)
{
    for (unsigned w = 0; w < WRITERS; w++, next_row += rows) {
        struct hf_ship_path logged = hf_ship_path("SELECT @@gtid_binlog_pos <> '%s' OR %u > 1",
                                                  sql(&primary, "SELECT @@gtid_binlog_pos"), w);
        begin_statement(
            &writers[w],
            hf_ship_path("INSERT INTO d.t SELECT seq + %u, 1.2345678 FROM d.seq_1_to_%u", next_row,
                         rows)
                .text);
        wait_for(&primary, logged.text, "1");
    }
}

static inline void expect_commits(enum hf_answer answer)
{
    uint64_t until_ms = answer == HF_ANSWER_YES ? hf_monotonic_ms() + DEADLINE_MS : 0;
    for (unsigned w = 0; w < WRITERS; w++)
        assert_int_equal(hf_mariadb_ask(&writers[w], "", until_ms), answer);
}

static inline void fail_over(void)
{
    struct hf_driver_request former = primary;
    struct hf_driver_reply reply;
    expect_ok(mariadb_stop(&primary, HF_STOP_KILL));
    primary = replica;
    replica = former;
    primary.copy.role = HF_COPY_PRIMARY;
    primary.copy.awaited = 1U << replica.copy.self;
    replica.copy.role = HF_COPY_FOLLOWS;
    hf_mariadb_promote(&primary, &reply);
    expect_ok(reply);
    assert_int_equal(hf_copy_data_touch(&replica, KEPT), 0);
}

static inline int set_up(void **state)
{
    (void)state;
    /* The tests have their own mount namespace. */
    assert_int_equal(mount("tmpfs", "/etc/corosync", "tmpfs", 0, "mode=700"), 0);
    mariadb_write("/etc/corosync/authkey", "the key of this test");
    primary = mariadb_request();
    mariadb_settings(
        &primary,
        "innodb_log_file_size = 8M\nskip_name_resolve = ON\nsql_mode = STRICT_ALL_TABLES");
    primary.engine.copied = true;
    primary.interval_ms = 50;
    primary.copy = (struct hf_driver_copy){
        .role = HF_COPY_PRIMARY, .count = 2, .members = {"a", "b"}, .source = "127.0.0.3"};
    replica = primary;
    replica.copy.role = HF_COPY_FOLLOWS;
    replica.copy.self = 1;
    replica.instance[strlen(replica.instance) - 1] = 'b';
    (void)snprintf(replica.address, sizeof(replica.address), "127.0.0.3");
    (void)snprintf(replica.copy.source, sizeof(replica.copy.source), "127.0.0.2");
    (void)snprintf(replica.engine.data, sizeof(replica.engine.data), "%s/b", servers_folder());
    expect_ok(start(&primary));
    sql(&primary, "GRANT " HF_MARIADB_PRIVILEGES " ON *.* TO " SERVER_USER);
    sql(&primary, "GRANT ALL ON *.* TO " SERVER_USER "@localhost IDENTIFIED VIA unix_socket");
    sql(&primary, "CREATE DATABASE d");
    sql(&primary, "CREATE TABLE d.t (n INT PRIMARY KEY, f FLOAT) SELECT 0 AS n, 1.2345678 AS f");
    sql(&primary, "SET GLOBAL rpl_semi_sync_master_enabled = 1");
    primary.copy.awaited = 1U << replica.copy.self;
    return 0;
}

static inline int tear_down(void **state)
{
    (void)state;
    (void)mariadb_stop(&replica, HF_STOP_KILL);
    (void)mariadb_stop(&primary, HF_STOP_KILL);
    for (unsigned w = 0; w < WRITERS; w++)
        hf_mariadb_close(&writers[w]);
    return 0;
}

#endif
