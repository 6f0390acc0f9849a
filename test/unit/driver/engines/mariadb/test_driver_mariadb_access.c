/* Accounts, reserved connections and binary log retention of a real primary and its replica. */
#include "test_driver_mariadb_pair.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/mount.h>

#include "base/child.h"
#include "driver/engines/mariadb/shipper.h"

#define CLIENTS_MAX 32
#define OWN HF_MARIADB_ACCOUNT "@localhost"
#define REPLICATION "repl@'127.0.0.1'"
#define UNTIL(condition)                                                                           \
    for (uint64_t end_ms = hf_monotonic_ms() + DEADLINE_MS; !(condition);                          \
         hf_process_sleep(hf_monotonic_ms() + 50))                                                 \
    assert_true(hf_monotonic_ms() < end_ms)

static struct hf_child children[3];
static MYSQL *clients[CLIENTS_MAX];

static int ignore_reply(void *user, const struct hf_driver_reply *reply)
{
    (void)user;
    (void)reply;
    return 0;
}

static int run_stream(void *server, int fd)
{
    (void)fd;
    (server == &primary ? hf_mariadb_lead : hf_mariadb_follow)(server, ignore_reply, NULL);
    return 0;
}

static void begin_stream(struct hf_driver_request *server)
{
    const struct hf_child_spec spec = {.run = run_stream, .user = server, .flags = HF_CHILD_TIED};
    assert_int_equal(hf_child_spawn(&spec, &children[server == &replica]), 0);
}

static int clean_up(void **state)
{
    (void)state;
    for (unsigned n = 0; n < 3; n++)
        (void)hf_child_stop(&children[n]);
    for (unsigned n = 0; n < CLIENTS_MAX; n++) {
        mysql_close(clients[n]);
        clients[n] = NULL;
    }
    return 0;
}

static void expect_replication(void)
{
    sql(&primary, "INSERT INTO d.t VALUES ()");
    struct hf_ship_path position = hf_ship_path("%s", sql(&primary, "SELECT @@gtid_binlog_pos"));
    wait_for(&replica, "SELECT @@gtid_slave_pos", position.text);
}

static bool holdfast_logs_in(void)
{
    struct hf_mariadb own = {0};
    bool in = hf_mariadb_do(&own, &primary, "SELECT 1", hf_monotonic_ms() + DEADLINE_MS);
    hf_mariadb_close(&own);
    return in && own.way != HF_MARIADB_AS_OTHER;
}

static bool replica_logs_in(void)
{
    struct hf_error error;
    MYSQL *source = NULL;
    bool in = hf_mariadb_source_open(&replica, 30, 30, &source, &error) == HF_SOURCE_ADMITS &&
              hf_mariadb_source_check(source, "SELECT '' FROM mysql.global_priv", &error);
    mysql_close(source);
    return in;
}

/* The password of the replication account does not satisfy simple_password_check. */
static int set_up(void **state)
{
    assert_int_equal(mount("tmpfs", "/etc/corosync", "tmpfs", 0, "mode=700"), 0);
    mariadb_write("/etc/corosync/authkey", "the key of this test");
    mariadb_write("/etc/corosync/login", "repl\nsecret\n");
    primary = mariadb_request();
    mariadb_settings(&primary, "innodb_log_file_size = 8M\nskip_name_resolve = ON\n"
                               "max_connections = 20\nplugin_load_add = simple_password_check");
    primary.engine.copied = true;
    primary.copy = (struct hf_driver_copy){.role = HF_COPY_PRIMARY,
                                           .count = 2,
                                           .members = {"a", "b"},
                                           .nodes = {"127.0.0.2", "127.0.0.1"},
                                           .credentials = "/etc/corosync/login"};
    replica = primary;
    replica.copy.role = HF_COPY_FOLLOWS;
    replica.copy.self = 1;
    replica.instance[strlen(replica.instance) - 1] = 'b';
    (void)snprintf(replica.address, sizeof(replica.address), "127.0.0.3");
    (void)snprintf(replica.copy.source, sizeof(replica.copy.source), "127.0.0.2");
    (void)snprintf(replica.engine.data, sizeof(replica.engine.data), "%s/b", servers_folder());
    expect_ok(start(&primary));
    assert_string_equal(sql(&primary, "SELECT @@gtid_binlog_pos"), "");
    sql(&primary, "ALTER USER root@localhost IDENTIFIED BY 'Root-pass1'");
    sql(&primary, "GRANT ALL ON *.* TO app IDENTIFIED BY 'App-pass1'");
    sql(&primary, "CREATE DATABASE d");
    sql(&primary, "CREATE TABLE d.t (n SERIAL, rules_out_a_dump FLOAT)");
    return clean_up(state);
}

static int tear_down(void **state)
{
    (void)state;
    (void)mariadb_stop(&replica, HF_STOP_KILL);
    (void)mariadb_stop(&primary, HF_STOP_KILL);
    return 0;
}

/* Afterwards, neither root nor the engine's user can log in through the socket. */
static void a_running_server_gains_the_account(void **state)
{
    (void)state;
    sql(&primary, "GRANT ALL ON *.* TO " SERVER_USER "@localhost IDENTIFIED VIA unix_socket");
    struct hf_ship_path before = hf_ship_path("%s", sql(&primary, "SELECT @@gtid_binlog_pos"));
    sql(&primary, "SET STATEMENT sql_log_bin = 0 FOR DROP USER " OWN);
    assert_int_equal(
        unlink(hf_ship_path(HF_SERVER_RUN "/%s/" HF_MARIADB_LOGIN, primary.instance).text), 0);
    assert_false(holdfast_logs_in());
    children[2].pid = hf_mariadb_keep_login(&primary);
    UNTIL(holdfast_logs_in());
    assert_string_equal(sql(&primary, "SELECT @@gtid_binlog_pos"), before.text);
    sql(&primary, "DROP USER " SERVER_USER "@localhost");
}

static void a_start_creates_the_account(void **state)
{
    (void)state;
    sql(&primary, "DROP USER " OWN);
    expect_ok(mariadb_stop(&primary, HF_STOP_KILL));
    mariadb_write(hf_ship_path("%s/my.cnf", primary.engine.data).text,
                  "[mysqld]\nsql_mode = ORACLE\ninit_file = own.sql\n");
    mariadb_write(hf_ship_path("%s/own.sql", primary.engine.data).text,
                  "SET GLOBAL long_query_time = CAST(4 || 2 AS INT);");
    expect_ok(start(&primary));
    assert_string_equal(sql(&primary, "SELECT @@long_query_time"), "42.000000");
    sql(&primary, "SET GLOBAL sql_mode = DEFAULT");
}

/* The clients have SUPER. The limit is then lowered, so that no session's end frees a connection.
 */
static void take_all_connections(void)
{
    for (unsigned n = 0; n < 12; n++) {
        clients[n] = mysql_init(NULL);
        hf_mariadb_without_tls(clients[n]);
        assert_non_null(mysql_real_connect(clients[n], primary.address, "app", "App-pass1", NULL,
                                           3306, NULL, 0));
    }
    sql(&primary, "SET GLOBAL max_connections = 10");
}

static void a_full_server_builds_a_replica(void **state)
{
    (void)state;
    take_all_connections();
    begin_stream(&primary);
    expect_ok(start(&replica));
    begin_stream(&replica);
    expect_replication();
    sql(&primary, "SET GLOBAL max_connections = 20");
}

static void end_sender(void)
{
    sql(&primary, HF_MARIADB_END_WHERE "COMMAND = 'Binlog Dump'" HF_MARIADB_END_THEM);
}

static void replication_changes_ports(void **state)
{
    struct sockaddr_storage address;
    const int on = 1;
    expect_ok(mariadb_stop(&primary, HF_STOP_PLANNED));
    assert_int_equal(unlink(hf_ship_path("%s/my.cnf", primary.engine.data).text), 0);
    socklen_t length = hf_server_socket_address(primary.address, 25306, &address);
    int other = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(setsockopt(other, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)), 0);
    assert_int_equal(bind(other, (struct sockaddr *)&address, length), 0);
    assert_int_equal(listen(other, 1), 0);
    expect_ok(start(&primary));
    assert_int_equal(close(other), 0);
    assert_string_equal(sql(&primary, "SELECT @@extra_port"), "0");
    begin_stream(&replica);
    expect_replication();
    (void)clean_up(state);

    expect_ok(mariadb_stop(&primary, HF_STOP_PLANNED));
    mariadb_write(hf_ship_path("%s/my.cnf", primary.engine.data).text,
                  "[mysqld]\nextra_port = 3307\n");
    expect_ok(start(&primary));
    mariadb_settings(&replica, hf_ship_path("%s\nextra_port = 3307", replica.engine.settings).text);
    begin_stream(&replica);
    expect_replication();
    take_all_connections();
    end_sender();
    expect_replication();
    sql(&primary, "SET GLOBAL max_connections = 20");
}

static void damage(const char *account, bool password, bool (*logs_in)(void))
{
    static const char *const statements[][2] = {{"ALTER USER", "ACCOUNT LOCK"},
                                                {"DROP USER", ""},
                                                {"DROP USER", ""},
                                                {"ALTER USER", "PASSWORD EXPIRE"},
                                                {"ALTER USER", "IDENTIFIED BY 'Other-pass1'"},
                                                {"REVOKE ALL ON *.* FROM", ""}};
    for (unsigned n = 0; n < (password ? 6 : 4); n++) {
        const char *last = "SELECT SUBSTRING_INDEX(@@gtid_binlog_pos, '-', -1)";
        unsigned long logged =
            strtoul(sql(&primary, last), NULL, 10) + (statements[n][0][0] == 'D' ? 2 : 1);
        sql(&primary, hf_ship_path("%s %s %s", statements[n][0], account, statements[n][1]).text);
        UNTIL(logs_in() && strtoul(sql(&primary, last), NULL, 10) >= logged);
    }
}

static void the_replication_account_is_repaired(void **state)
{
    for (int replicated = 1; replicated >= 0; replicated--) {
        begin_stream(&primary);
        begin_stream(&replica);
        damage(REPLICATION, replicated, replica_logs_in);
        end_sender();
        expect_replication();
        (void)clean_up(state);
        memset(primary.copy.nodes, 0, sizeof(primary.copy.nodes));
        memset(replica.copy.nodes, 0, sizeof(replica.copy.nodes));
        sql(&primary, "DROP USER IF EXISTS repl@'127.0.0.2'");
    }
}

static void server_policies_lock_out_no_replica(void **state)
{
    (void)state;
    begin_stream(&primary);
    begin_stream(&replica);
    UNTIL(replica_logs_in());
    sql(&primary, "ALTER USER " REPLICATION " REQUIRE SSL");
    UNTIL(replica_logs_in());
    sql(&primary, "SET GLOBAL init_connect = 'INSERT INTO d.t VALUES ()'");
    UNTIL(replica_logs_in());
    end_sender();
    expect_replication();
    sql(&primary, "SET GLOBAL init_connect = ''");
}

static bool logs_exist(struct hf_driver_request *server)
{
    json_auto_t *logs = hf_mariadb_list_logs(server);
    return access(json_string_value(json_array_get(logs, 0)), F_OK) == 0;
}

static void deleted_logs_are_replaced(void **state)
{
    begin_stream(&primary);
    begin_stream(&replica);
    expect_replication();
    /* A replica reconnects when it has caught up, and would then need the deleted log. */
    wait_for(&replica, "SELECT " HF_MARIADB_CATCHES_UP, "0");
    expect_replication();
    json_auto_t *logs = hf_mariadb_list_logs(&primary);
    for (size_t n = 0; n < json_array_size(logs); n++)
        assert_int_equal(unlink(json_string_value(json_array_get(logs, n))), 0);
    expect_replication();
    UNTIL(logs_exist(&primary));
    end_sender();
    expect_replication();
    (void)clean_up(state);
    expect_ok(mariadb_stop(&primary, HF_STOP_KILL));
    expect_ok(start(&primary));
    begin_stream(&replica);
    expect_replication();
}

/* The replica repairs nothing here, so it shows that the binary log can be replayed. */
static void the_own_account_is_repaired(void **state)
{
    struct hf_mariadb session;
    (void)state;
    mariadb_query(&replica, "SELECT 1", NULL, 0, &session);
    sql(&primary, "ALTER USER " HF_MARIADB_ACCOUNT "@'::1' ACCOUNT LOCK");
    children[2].pid = hf_mariadb_keep_login(&primary);
    wait_for(
        &primary,
        "SELECT JSON_EXTRACT(Priv, '$.account_locked') FROM mysql.global_priv WHERE Host = '::1'",
        "false");
    damage(OWN, true, holdfast_logs_in);
    struct hf_ship_path wait =
        hf_ship_path("SELECT MASTER_GTID_WAIT('%s')", sql(&primary, "SELECT @@gtid_binlog_pos"));
    assert_true(hf_mariadb_do(&session, &replica, wait.text, hf_monotonic_ms() + DEADLINE_MS));
    assert_true(hf_mariadb_restore_login(session.client,
                                         hf_ship_path(HF_SERVER_RUN "/%s", replica.instance).text));
    hf_mariadb_close(&session);
    expect_replication();
}

static void logs_stay_until_they_expire(void **state)
{
    (void)state;
    sql(&primary, "SET GLOBAL binlog_expire_logs_seconds = 604800");
    struct hf_ship_path first = hf_ship_path("%s", sql(&primary, "SHOW BINARY LOGS"));
    for (unsigned n = 0; n < 20; n++)
        sql(&primary, "FLUSH BINARY LOGS");
    expect_replication();
    UNTIL(hf_mariadb_purge(&primary, false));
    assert_string_equal(sql(&primary, "SHOW BINARY LOGS"), first.text);
    run(HF_ARGV("touch", "-d", "8 days ago",
                hf_ship_path("%s/%s", primary.engine.data, first.text).text));
    for (unsigned n = 0; n < 2; n++) {
        UNTIL(hf_mariadb_purge(&primary, false) &&
              strcmp(sql(&primary, "SHOW BINARY LOGS"), first.text) != 0);
        first = hf_ship_path("%s", sql(&primary, "SHOW BINARY LOGS"));
        sql(&primary, "SET GLOBAL binlog_expire_logs_seconds = 0");
    }
}

static void expect_three_transactions_after(const char *gtid)
{
    const char *script =
        "test $(mariadb-binlog --no-defaults -R -h 127.0.0.3 -u app -pApp-pass1 --to-last-log "
        "--start-position=$0 $1 | grep -c 'GTID 0-') = 3";
    run(HF_ARGV("sh", "-c", script, gtid, sql(&replica, "SHOW BINARY LOGS")));
}

static void a_local_flush_keeps_the_history(void **state)
{
    (void)state;
    begin_stream(&replica);
    expect_replication();
    struct hf_ship_path place = hf_ship_path("%s", sql(&primary, "SELECT @@gtid_binlog_pos"));
    expect_replication();
    for (unsigned n = 0; n < 2; n++) {
        sql(&replica, "FLUSH STATUS");
        if (n)
            sql(&replica, "FLUSH BINARY LOGS");
        expect_replication();
    }
    UNTIL(hf_mariadb_purge(&replica, false));
    json_auto_t *logs = hf_mariadb_list_logs(&replica);
    for (size_t n = 0; n < json_array_size(logs); n++)
        assert_false(hf_mariadb_log_is_corrupt(&(struct hf_ship){.user = SERVER_USER},
                                               json_string_value(json_array_get(logs, n))));
    expect_three_transactions_after(place.text);
    (void)clean_up(state);
    expect_ok(mariadb_stop(&replica, HF_STOP_KILL));
    expect_ok(start(&replica));
    expect_three_transactions_after(place.text);
    begin_stream(&replica);
    expect_replication();
}

static bool lags_an_hour(const struct hf_driver_reply *reply)
{
    return reply->copies.apply_lag_ms >= 3600000;
}

static void pending_ddl_counts_as_lag(void **state)
{
    (void)state;
    struct hf_mariadb reader;
    mariadb_query(&replica, "LOCK TABLES d.t READ", NULL, 0, &reader);
    sql(&primary, "INSERT INTO d.t VALUES ()");
    /* The log records this statement as one that took an hour. */
    sql(&primary,
        "BEGIN NOT ATOMIC SET timestamp = UNIX_TIMESTAMP() - 3600; ALTER TABLE d.t FORCE; END");
    assert_true(stream_until(&replica, lags_an_hour).copies.unapplied > 0);
    hf_mariadb_close(&reader);
    expect_replication();
}

static int release_lock(void *user, const struct hf_driver_reply *reply)
{
    int *fd = user;
    if (*fd >= 0) {
        expect_part(reply->text, "waiting for the lock");
        assert_false(server_runs(&primary));
        assert_int_equal(close(*fd), 0);
    }
    *fd = -1;
    return 0;
}

static void a_start_waits_for_a_stale_lock(void **state)
{
    (void)state;
    const struct flock lock = {.l_type = F_WRLCK};
    expect_ok(mariadb_stop(&primary, HF_STOP_PLANNED));
    int fd =
        open(hf_ship_path("%s/aria_log_control", primary.engine.data).text, O_RDWR | O_CLOEXEC);
    assert_int_equal(fcntl(fd, F_OFD_SETLK, &lock), 0);
    hf_mariadb_start(&primary, release_lock, &fd);
    assert_true(holdfast_logs_in());
}

static void the_reserved_port_works_with_ipv6_and_tls(void **state)
{
    struct hf_mariadb sessions[12];
    (void)state;
    expect_ok(mariadb_stop(&primary, HF_STOP_PLANNED));
    const char *script =
        "cd $0 && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a "
        "-keyout key.pem -out cert.pem 2>/dev/null && chmod 644 *.pem";
    run(HF_ARGV("sh", "-c", script, primary.engine.data));
    mariadb_settings(&primary,
                     "innodb_log_file_size = 8M\nmax_connections = 10\nssl_key = key.pem\n"
                     "ssl_cert = cert.pem\nrequire_secure_transport = ON");
    (void)snprintf(primary.address, sizeof(primary.address), "::1");
    expect_ok(start(&primary));
    for (unsigned n = 0; n < 12; n++)
        mariadb_query(&primary, "SELECT 1", NULL, 0, &sessions[n]);
    assert_int_equal(sessions[11].way, HF_MARIADB_BY_RESERVED_PORT);
    for (unsigned n = 0; n < 12; n++)
        hf_mariadb_close(&sessions[n]);
}

static int all(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_running_server_gains_the_account, clean_up),
        cmocka_unit_test_teardown(a_start_creates_the_account, clean_up),
        cmocka_unit_test_teardown(a_full_server_builds_a_replica, clean_up),
        cmocka_unit_test_teardown(replication_changes_ports, clean_up),
        cmocka_unit_test_teardown(server_policies_lock_out_no_replica, clean_up),
        cmocka_unit_test_teardown(deleted_logs_are_replaced, clean_up),
        cmocka_unit_test_teardown(the_replication_account_is_repaired, clean_up),
        cmocka_unit_test_teardown(the_own_account_is_repaired, clean_up),
        cmocka_unit_test_teardown(logs_stay_until_they_expire, clean_up),
        cmocka_unit_test_teardown(a_local_flush_keeps_the_history, clean_up),
        cmocka_unit_test_teardown(pending_ddl_counts_as_lag, clean_up),
        cmocka_unit_test_teardown(a_start_waits_for_a_stale_lock, clean_up),
        cmocka_unit_test_teardown(the_reserved_port_works_with_ipv6_and_tls, clean_up),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}

int main(void)
{
    if (geteuid() != 0 || !hf_program_find(HF_ENGINE_MARIADB, "", 0, NULL).installed)
        return 77;
    return servers_supervise(all);
}
