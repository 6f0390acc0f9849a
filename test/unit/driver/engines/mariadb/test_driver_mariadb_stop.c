/* How a primary stops its writes, for a switchover or a clone. With HF_MYSQL_BINDIR, the server is
 * MySQL. */
#include <arpa/inet.h>
#include <stdlib.h>
#include <sys/mount.h>

#include "base/cut.h"
#include "driver/engines/mysql/mysql.h"
#include "test_driver_mariadb_pair.h"

#define BATCHES_MIN 20U /* of 10,000 rows */
#define BATCH_MS 4000U  /* a stop does not report a short rollback */
#define REPLICA_LOGIN "holdfast_sync_9"
#define SESSIONS "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE "
#define LOGS_IN "COMMAND = 'Connect' AND USER = 'unauthenticated user'"
#define LATE_SESSIONS 40U
#define ROUNDS 5U /* the server's shutdown decides a race */

static bool is_mysql(void)
{
    return hf_dialect(&primary) == &hf_mysql_dialect;
}

static void ask_all(struct hf_mariadb *session, const char *const *statements)
{
    mariadb_query(&primary, "SELECT 1", NULL, 0, session);
    for (; *statements; statements++)
        assert_int_equal(hf_mariadb_ask(session, *statements, hf_monotonic_ms() + DEADLINE_MS),
                         HF_ANSWER_YES);
}

static uint64_t early_position;
static bool rolled_back_while_serving;

static bool note_reply(const struct hf_driver_reply *reply)
{
    if (reply->more && reply->copies.applied)
        early_position = reply->copies.applied;
    if (strstr(reply->text, "rolling back"))
        rolled_back_while_serving = sql(&primary, "SELECT COUNT(*) FROM d.t")[0] == '1';
    return false;
}

/* The stop waits a second for the absent replicas, after it has blocked commits. */
static void switch_over_and_back(void)
{
    struct watch watch = {.done = note_reply, .until_ms = hf_monotonic_ms() + 2 * DEADLINE_MS};
    struct hf_driver_request stop = primary;
    struct hf_mariadb own = {0};
    struct hf_gtids found = {0};
    stop.op = HF_OP_ENGINE_STOP;
    stop.stop_mode = HF_STOP_PLANNED;
    stop.copy.gives_way = true;
    stop.copy.awaited = 1U << 2U | 1U << 3U;
    early_position = 0;
    sql(&primary, "SET GLOBAL" HF_SQL_SEMI_SYNC("", "enabled") "= 1");
    hf_driver_run(&stop, take_reply, &watch);
    expect_ok(start(&primary));
    assert_string_equal(watch.last.text, "stopped after flushing dirty pages");
    assert_true(hf_mariadb_position(&own, &primary, &found, hf_monotonic_ms() + DEADLINE_MS));
    hf_mariadb_close(&own);
    assert_int_equal(watch.last.copies.applied, hf_gtids_position(&found));
    assert_true(!early_position || early_position == watch.last.copies.applied);
}

static void a_backup_or_table_lock_does_not_get_it_killed(void **state)
{
    struct hf_mariadb holder;
    (void)state;
    ask_all(&holder, HF_ARGV(HF_SQL("BACKUP STAGE START", "LOCK TABLES d.t WRITE")));
    switch_over_and_back();
    hf_mariadb_close(&holder);
}

static void a_large_transaction_is_rolled_back_while_it_serves(void **state)
{
    static const char insert[] =
        "INSERT INTO d.big (v) SELECT RAND() FROM d.t a, d.t b, d.t c, d.t d";
    uint64_t until_ms = hf_monotonic_ms() + BATCH_MS;
    struct hf_mariadb batch;
    (void)state;
    ask_all(&batch, HF_ARGV("BEGIN"));
    for (unsigned n = 0; n < BATCHES_MIN || hf_left_ms(until_ms); n++)
        assert_true(hf_mariadb_do(&batch, &primary, insert, hf_monotonic_ms() + DEADLINE_MS));
    switch_over_and_back();
    hf_mariadb_close(&batch);
    assert_true(rolled_back_while_serving);
}

/* Connects like a pool after the stop has blocked commits. A replica's session ends only then. */
static int commit_late(void *user, int fd)
{
    struct hf_mariadb sessions[LATE_SESSIONS] = {0};
    MYSQL *first = mysql_init(NULL);
    (void)user;
    (void)fd;
    if (mysql_real_connect(first, primary.address, REPLICA_LOGIN, "", NULL, 3306, NULL, 0))
        (void)mysql_query(first, "DO GET_LOCK('pool', 0), SLEEP(3600)");
    uint64_t until_ms = hf_monotonic_ms() + DEADLINE_MS;
    for (unsigned n = 0; n < LATE_SESSIONS; n++) {
        if (hf_mariadb_open(&sessions[n], primary.instance, until_ms) == HF_ANSWER_YES)
            (void)hf_mariadb_ask(&sessions[n],
                                 n ? "INSERT INTO d.big VALUES ()" : "XA COMMIT 'late'", 0);
    }
    hf_process_sleep(until_ms);
    return 0;
}

static void no_commit_follows_the_final_position(void **state)
{
    const struct hf_child_spec spec = {.run = commit_late, .flags = HF_CHILD_TIED};
    struct hf_mariadb prepared = {0};
    struct hf_child pool;
    (void)state;
    if (is_mysql()) /* super_read_only rejects any other commit */
        ask_all(&prepared, HF_ARGV("XA START 'late'", "INSERT INTO d.big VALUES ()",
                                   "XA END 'late'", "XA PREPARE 'late'"));
    hf_mariadb_close(&prepared);
    for (unsigned round = 0; round < (is_mysql() ? 1 : ROUNDS); round++) {
        assert_int_equal(hf_child_spawn(&spec, &pool), 0);
        wait_for(&primary, "SELECT IS_FREE_LOCK('pool')", "0");
        switch_over_and_back();
        (void)hf_child_stop(&pool);
    }
}

/* The clone opens several connections while the driver ends the sessions that block its lock. */
static void the_read_lock_spares_clones(void **state)
{
    struct sockaddr_in server = {.sin_family = AF_INET, .sin_port = htons(3306)};
    struct hf_mariadb lock = {0};
    struct hf_mariadb first_replica, next_replica, client;
    int login = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    (void)state;
    sql(&primary, "SET GLOBAL event_scheduler = ON, GLOBAL connect_timeout = 3600");
    sql(&primary, "CREATE EVENT d.slow ON SCHEDULE AT NOW() DO UPDATE d.t SET n = SLEEP(3600)");
    wait_for(&primary, SESSIONS "STATE = 'User sleep'", "1");
    assert_int_equal(inet_pton(AF_INET, primary.address, &server.sin_addr), 1);
    assert_int_equal(connect(login, (const struct sockaddr *)&server, sizeof(server)), 0);
    wait_for(&primary, SESSIONS LOGS_IN, "1");
    mariadb_query(&primary, HF_MYSQL_AWAITS_TURN, NULL, 0, &first_replica);
    mariadb_query(&primary, "SELECT 1", NULL, 0, &client);
    (void)hf_mariadb_ask(&client, HF_MYSQL_AWAITS_TURN ", SLEEP(3600)", 0);
    wait_for(&primary, SESSIONS "STATE = 'User sleep'", "2");
    mariadb_query(&primary, "SELECT 1", NULL, 0, &next_replica);
    (void)hf_mariadb_ask(&next_replica, HF_MYSQL_AWAITS_TURN, 0);
    assert_true(hf_dialect(&primary)->donate(&lock, &primary, true, true));
    wait_for(&primary, SESSIONS "STATE = 'User sleep'", "0");
    assert_int_equal(hf_mariadb_ask(&next_replica, "", hf_monotonic_ms() + DEADLINE_MS),
                     HF_ANSWER_YES);
    assert_string_equal(next_replica.value, "busy");
    assert_string_equal(sql(&primary, SESSIONS LOGS_IN), "1");
    hf_mariadb_close(&lock);
    hf_mariadb_close(&first_replica);
    hf_mariadb_close(&next_replica);
    hf_mariadb_close(&client);
    (void)close(login);
}

static int set_up(void **state)
{
    struct watch creation = {.until_ms = hf_monotonic_ms() + 10ULL * DEADLINE_MS};
    const char *bindir = getenv("HF_MYSQL_BINDIR");
    (void)state;
    /* The tests have their own mount namespace. */
    assert_int_equal(mount("tmpfs", "/etc/corosync", "tmpfs", 0, "mode=700"), 0);
    mariadb_write("/etc/corosync/authkey", "the key of this test");
    primary = mariadb_request();
    mariadb_settings(&primary, "skip_name_resolve = ON");
    if (bindir) {
        hf_cut(primary.engine.type, sizeof(primary.engine.type), "mysql");
        hf_cut(primary.engine.bindir, sizeof(primary.engine.bindir), "%s", bindir);
    }
    hf_cut(primary.engine.data, sizeof(primary.engine.data), "%s/a", servers_folder());
    primary.engine.copied = true;
    primary.copy = (struct hf_driver_copy){.role = HF_COPY_PRIMARY,
                                           .data = HF_DATA_CREATE,
                                           .replicated = true,
                                           .count = 4,
                                           .self = 1,
                                           .members = {"", "m1", "m2", "m3"},
                                           .nodes = {"", "127.0.0.2", "127.0.0.3", "127.0.0.4"}};
    hf_mariadb_start_member(&primary, take_reply, &creation);
    expect_ok(creation.last);
    sql(&primary, "CREATE USER " REPLICA_LOGIN);
    sql(&primary, "CREATE DATABASE d");
    sql(&primary, "CREATE TABLE d.t (n INT PRIMARY KEY)");
    sql(&primary, "INSERT INTO d.t VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9)");
    sql(&primary, "CREATE TABLE d.big (n SERIAL, v DOUBLE)");
    return 0;
}

static int all(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_backup_or_table_lock_does_not_get_it_killed),
        cmocka_unit_test(a_large_transaction_is_rolled_back_while_it_serves),
        cmocka_unit_test(no_commit_follows_the_final_position),
        cmocka_unit_test(the_read_lock_spares_clones),
    };
    if (!getenv("HF_MYSQL_BINDIR"))
        cmocka_set_skip_filter("*clone*"); /* MariaDB has none */
    return cmocka_run_group_tests(tests, set_up, NULL);
}

int main(int argc, char **argv)
{
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    if (geteuid() != 0 || !hf_program_find(HF_ENGINE_MARIADB, "", 0, NULL).installed)
        return 77;
    return servers_supervise(all);
}
