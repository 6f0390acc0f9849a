/* Lock-outs, and members that repair themselves. The tests take the core's part. */
#include "test_driver_postgresql_group.h"

#include "driver/engines/postgresql/copy_repair.h"

#define END_SENDERS "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_replication"
#define PASSWORDS "local all all scram-sha-256\nhost all postgres samehost trust\n"

static PGconn *pool[64];
static size_t pooled;

static int finish(void **unused)
{
    while (pooled)
        PQfinish(pool[--pooled]);
    for (size_t n = 0; n < 3; n++) {
        crash(all[n]);
        /* Only a primary's stream renews this setting, which is kept outside the data. */
        (void)hf_postgresql_set_unreadable(&members[all[n]], "", &(struct hf_error){""});
        (void)umount2(data(all[n]), MNT_DETACH);
    }
    return tear_down(unused);
}

static void fill(unsigned m, const char *options)
{
    do {
        assert_true(pooled < sizeof(pool) / sizeof(pool[0]));
        pool[pooled++] =
            PQconnectdb(hf_ship_path("host=%s user=postgres %s", members[m].address, options).text);
    } while (PQstatus(pool[pooled - 1]) == CONNECTION_OK);
}

static bool works(PGconn *client, const char *statement)
{
    PGresult *result = PQexec(client, statement);
    bool ok = result && PQresultStatus(result) != PGRES_FATAL_ERROR;
    PQclear(result);
    return ok;
}

static void expect_text(unsigned m, const char *text)
{
    UNTIL((last = server_probe_next(&streams[m]), strstr(last.text, text)));
}

static void use_shared_disks(void)
{
    SHELL("printf 'copier\\nsecret\\n' >/run/login");
    for (size_t n = 0; n < 3; n++) {
        members[all[n]].copy.replicated = false;
        (void)snprintf(members[all[n]].copy.credentials, HF_DRIVER_PATH_MAX, "/run/login");
    }
    SHELL("echo 'host replication,postgres copier samehost md5' >>%s/pg_hba.conf", data(A));
    start(A, HF_DATA_SPARE);
    sql(A, "CREATE ROLE copier LOGIN REPLICATION PASSWORD 'secret'");
    crash(A);
}

/* Commits wait for B throughout. */
static void damage_login(const char *login)
{
    static const char *const changes[] = {
        "VALID UNTIL '2001-01-01'", "NOLOGIN NOREPLICATION CONNECTION LIMIT 0", "RENAME TO other"};
    start_members(2);
    for (size_t n = 0; n < 3; n++) {
        sql(A, hf_ship_path("ALTER ROLE %s %s", login, changes[n]).text);
        sql(A, END_SENDERS);
        sql(A, LOCAL "INSERT INTO t VALUES (1)");
        expect_sum(B, n + 2);
    }
    assert_int_equal(sql(A, "SELECT count(*) FROM pg_roles WHERE rolconnlimit = 0"), 0);
}

static void login_is_repaired(void **unused)
{
    (void)unused;
    damage_login(HF_MEMBER_LOGIN);
    sql(A, "ALTER ROLE " HF_MEMBER_LOGIN
           " SET session_preload_libraries = missing; ALTER ROLE " HF_MEMBER_LOGIN
           " IN DATABASE postgres SET local_preload_libraries = missing");
    UNTIL(sql(A, "SELECT count(*) FROM pg_db_role_setting") == 0);
}

static void login_is_repaired_on_shared_disks(void **unused)
{
    (void)unused;
    use_shared_disks();
    damage_login("copier");
}

static void password_rule_does_not_prevent_a_failover(void **unused)
{
    (void)unused;
    start_members(2);
    crash(A);
    unwatch(B);
    server_write(&members[B], "pg_hba.conf", PASSWORDS);
    sql(B, "SELECT pg_reload_conf()");
    detach(B);
    promote(B, 0);
    SHELL("grep -q '^local all all scram' %s/pg_hba.conf", data(B));
}

static void password_rule_does_not_stop_the_health_check(void **unused)
{
    (void)unused;
    members[A].copy = (struct hf_driver_copy){0};
    server_write(&members[A], "rules", PASSWORDS);
    SHELL("cd %s; echo \"hba_file = '$PWD/rules'\" >>postgresql.conf", data(A));
    server_must_start(&members[A]);
    streams[A] = server_probe(&members[A]);
    UNTIL((last = server_probe_next(&streams[A]), last.status == HF_DRV_OK && !last.error));
}

static void role_settings_do_not_prevent_a_failover(void **unused)
{
    (void)unused;
    start_members(2);
    sql(A, "SET synchronous_commit = remote_apply; CREATE ROLE app; "
           "ALTER ROLE postgres SET role = app; ALTER ROLE ALL SET statement_timeout = 1; "
           "ALTER ROLE ALL SET default_transaction_isolation = serializable; "
           "ALTER DATABASE postgres SET default_transaction_read_only = on");
    crash(A);
    detach(B);
    promote(B, A);
    watch(B);
    start(A, HF_DATA_REWIND);
    expect_said(B, HF_SAID_PROVED(A));
}

static void lock_out_is_reported_and_repaired(void **unused)
{
    (void)unused;
    start_members(2);
    assert_int_equal(kill(streams[A].pid, SIGSTOP), 0);
    sql(A, "ALTER ROLE postgres NOLOGIN");
    expect_said(B, HF_SAID_NO_REPLAY);
    assert_non_null(strstr(last.text, "failover"));
    assert_int_equal(kill(streams[A].pid, SIGCONT), 0);
    UNTIL(!server_probe_next(&streams[B]).text[0]);
    expect_sum(B, 1);
}

static void full_pool_prevents_neither_failover_nor_rewind(void **unused)
{
    (void)unused;
    server_write(&members[A], "postgresql.conf", SETTINGS "max_connections = 12\n");
    start_members(2);
    detach(B);
    sql(A, LOCAL "INSERT INTO t VALUES (100)");
    crash(A);
    unwatch(B);
    UNTIL(sql(B, "SELECT count(*) FROM pg_stat_activity WHERE datname IS NOT NULL") == 1);
    fill(B, "");
    fill(B, "");
    assert_true(works(pool[0], "BEGIN"));
    promote(B, A);
    watch(B);
    start(A, HF_DATA_REWIND);
    expect_said(B, HF_SAID_PROVED(A));
    expect_sum(A, 1);
    assert_false(was_copied(A));
    assert_true(works(pool[0], "COMMIT"));
}

static void backup_tools_do_not_keep_a_replica_out(void **unused)
{
    (void)unused;
    server_write(&members[A], "postgresql.conf", SETTINGS "max_wal_senders = 10\n");
    start_members(2);
    fill(A, "replication=database");
    start(C, HF_DATA_SPARE);
    expect_sum(C, 1);
    assert_true(works(pool[0], "IDENTIFY_SYSTEM"));
}

static void failed_start_fetches_the_primarys_files(void **unused)
{
    (void)unused;
    start_members(2);
    diverge();
    server_write(&members[A], "postgresql.auto.conf", "shared_preload_libraries = missing\n");
    start(A, HF_DATA_REWIND);
    expect_sum(A, 3);
    assert_false(was_copied(A));
    crash(A);
    SHELL("cd %s; openssl req -x509 -newkey ed25519 -nodes -subj /CN=db -keyout server.key -out "
          "server.crt 2>/dev/null; chown postgres server.*; echo ssl=on | tee -a postgresql.conf "
          ">>%s/postgresql.conf",
          data(B), data(A));
    server_write(&members[A], "server.crt", "");
    SHELL("cp -p %s/server.key %s", data(B), data(A)); /* a key is fetched only over TLS */
    start(A, HF_DATA_SPARE);
    expect_sum(A, 3);
}

static int cancel_if_blocked(void *argument, const struct hf_driver_reply *reply)
{
    bool *blocked = argument;
    if (!*blocked)
        last = *reply;
    *blocked |= reply->finding == HF_FINDING_START_BLOCKED;
    return *blocked ? -1 : 0;
}

static void expect_blocked(unsigned m, enum hf_copy_data how, const char *text)
{
    members[m].copy.data = (uint8_t)how;
    members[m].copy.made = false;
    members[m].copy.edition++;
    hf_postgresql_start(&members[m], cancel_if_blocked, &(bool){false});
    assert_true(server_has(&members[m], "global/pg_control"));
    assert_false(hf_postgresql_is_rewinding(&members[m]));
    if (!strstr(last.text, text))
        fail_msg("%s", last.text);
}

static void unreadable_file_erases_nothing(void **unused)
{
    (void)unused;
    start_members(2);
    diverge();
    SHELL("umask 77; echo old | tee %s/pg_hba.conf.bak >%s/pg_hba.conf.bak", data(A), data(B));
    watch(B);
    expect_said(B, HF_SAID_IN_FORCE);
    expect_blocked(A, HF_DATA_REWIND, "pg_hba.conf.bak");
    expect_blocked(A, HF_DATA_DISCARD, "pg_hba.conf.bak");
    expect_text(B, "pg_hba.conf.bak");
    SHELL("chown postgres %s/pg_hba.conf.bak", data(B));
    start(A, HF_DATA_REWIND);
    expect_sum(A, 3);
    assert_false(was_copied(A));
}

static void long_file_name_prevents_only_a_full_copy(void **unused)
{
    (void)unused;
    start_members(2);
    diverge();
    SHELL("install -o postgres /dev/null %s/long%0100d", data(B), 0);
    watch(B);
    expect_said(B, HF_SAID_IN_FORCE);
    expect_blocked(A, HF_DATA_DISCARD, "too long");
    start(A, HF_DATA_REWIND);
    expect_sum(A, 3);
    assert_false(was_copied(A));
}

static void rewind_preserves_logs_and_read_only_files(void **unused)
{
    (void)unused;
    server_write(&members[A], "postgresql.conf", SETTINGS "logging_collector = on\n");
    server_write(&members[A], "server.key", "key");
    SHELL("chmod 400 %s/server.key", data(A));
    start_members(2);
    server_write(&members[A], "log/crash", "evidence");
    diverge();
    start(A, HF_DATA_REWIND);
    expect_sum(A, 3);
    assert_false(was_copied(A));
    SHELL("cd %s; test -s log/crash; test $(stat -c %%a server.key) = 400", data(A));
    crash(A);
    start(A, HF_DATA_DISCARD);
    assert_true(server_has(&members[A], "log/crash"));
}

static void use_own_disk(unsigned m)
{
    SHELL("d=%s; mkdir -p $d; mv $d $d.old; mkdir $d; mount -t tmpfs -o size=400m tmpfs $d; "
          "cp -a $d.old/. $d; chown postgres $d",
          data(m));
}

static void leave_free(unsigned m, unsigned mib)
{
    SHELL("mount -o remount,size=$(($(du -sm %s | cut -f1) + %u))m %s", data(m), mib, data(m));
}

static void write_segments(unsigned m, unsigned count)
{
    while (count--)
        sql(m, LOCAL "INSERT INTO t VALUES (0); SELECT pg_switch_wal()");
}

static void lack_of_space_erases_nothing(void **unused)
{
    (void)unused;
    use_own_disk(B);
    start_members(2);
    crash(B);
    leave_free(B, 4);
    SHELL("truncate -s 200M %s/grown", data(A));
    expect_blocked(B, HF_DATA_DISCARD, "space");
}

static void fail_over_from_full_disk(bool checkpoint)
{
    use_own_disk(A);
    start(A, HF_DATA_SPARE);
    sql(A, "CREATE TABLE t AS SELECT 1 AS n");
    start(B, HF_DATA_SPARE);
    sql(A, "SELECT pg_create_physical_replication_slot('unused', true)");
    write_segments(A, 8);
    if (checkpoint)
        sql(A, "CHECKPOINT");
    sql(A, "INSERT INTO t VALUES (2)");
    expect_sum(B, 3);
    crash(A);
    leave_free(A, 4);
    detach(B);
    start(A, HF_DATA_ADOPT);
    promote(B, 0);
    write_segments(B, 5);
    sql(B, "INSERT INTO t VALUES (4)");
    watch(A);
}

static void full_disk_is_freed_of_old_wal(void **unused)
{
    (void)unused;
    fail_over_from_full_disk(true);
    expect_sum(A, 7);
}

static void full_disk_without_old_wal_is_rebuilt(void **unused)
{
    (void)unused;
    fail_over_from_full_disk(false);
    expect_said(A, HF_SAID_LOG_GONE);
    crash(A);
    SHELL("! cat /dev/zero >%s/rest 2>/dev/null", data(A));
    assert_false(try_start(A, HF_DATA_SPARE));
    assert_int_equal(last.copies.said, HF_SAID_LOG_GONE);
    members[A].copy.edition++;
    members[A].copy.made = false;
    start(A, HF_DATA_SPARE);
    expect_sum(A, 7);
}

/* Sends the signal to the first WAL sender that is seen to serve pg_basebackup. */
static int disturb(void *argument, const struct hf_driver_reply *reply)
{
    int *signal_number = argument;
    if (*signal_number && strstr(reply->text, "building")) {
        pid_t pid = 0;
        UNTIL((pid = (pid_t)sql(A, "SELECT max(pid) FROM pg_stat_progress_basebackup "
                                   "JOIN pg_stat_activity USING (pid) WHERE query ~ 'LABEL' AND "
                                   "backup_streamed > 100e6")) > 0);
        assert_int_equal(kill(pid, *signal_number), 0);
        *signal_number = 0;
        server_remove(&members[A], "large");
    }
    return keep_last(NULL, reply);
}

static void interrupted_build_is_repeated(void **unused)
{
    (void)unused;
    start(A, HF_DATA_SPARE);
    for (size_t n = 1; n < 3; n++) {
        int signal_number = n == 1 ? SIGTERM : SIGSTOP;
        SHELL("truncate -s 1500M %s/large", data(A));
        members[all[n]].deadline_ms = 1000;
        hf_postgresql_start(&members[all[n]], disturb, &signal_number);
        assert_int_equal(signal_number, 0);
        assert_int_equal(last.status, HF_DRV_FAILED);
        members[all[n]].deadline_ms = members[A].deadline_ms;
        start(all[n], HF_DATA_SPARE);
    }
}

/* Before version 18, only the size limit invalidates a slot. */
static void invalidated_slot_is_replaced(void **unused)
{
    (void)unused;
    bool idle = members[A].engine.version >= 18;
    use_shared_disks();
    start_members(2);
    crash(B);
    unwatch(A);
    sql(A, idle ? "ALTER SYSTEM SET idle_replication_slot_timeout = '1s'"
                : "ALTER SYSTEM SET max_slot_wal_keep_size = 0");
    sql(A, "SELECT pg_reload_conf()");
    write_segments(A, idle ? 0 : 2);
    UNTIL(sql(A, "CHECKPOINT; SELECT 1 FROM pg_replication_slots WHERE wal_status = 'lost'"));
    watch(A);
    UNTIL(!sql(A, "SELECT 1 FROM pg_replication_slots WHERE wal_status = 'lost'"));
    start(B, HF_DATA_SPARE);
    if (idle)
        expect_sum(B, 1);
    else
        expect_said(B, HF_SAID_LOG_GONE);
}

static void confirm(PGconn *replica, uint64_t position)
{
    char message[34] = {'r'}; /* a standby status update: written, flushed and applied */
    for (unsigned n = 0; n < 24; n++)
        message[1 + n] = (char)(position >> (56 - n % 8 * 8));
    assert_true(PQputCopyData(replica, message, sizeof(message)) == 1 && PQflush(replica) == 0);
}

/* B confirms one byte at a time, and C is absent. Both retain two thirds of the disk. */
static void slow_replica_keeps_its_slot(void **unused)
{
    (void)unused;
    use_own_disk(A);
    assert_true(try_start(A, HF_DATA_SPARE));
    sql(A, "CREATE TABLE t (n int)");
    uint64_t position = sql(A, "SELECT pg_current_wal_flush_lsn() - '0/0'");
    PGconn *slow = PQconnectdb("host=127.0.0.2 user=postgres replication=database");
    assert_true(works(
        slow,
        hf_ship_path("START_REPLICATION SLOT holdfast_5_orders 0/%X", (unsigned)position).text));
    confirm(slow, position);
    write_segments(A, 17);
    watch(A);
    UNTIL((confirm(slow, ++position), !server_has(&members[A], "pg_replslot/holdfast_7_orders")));
    for (int n = 0; n < 4; n++) {
        confirm(slow, ++position);
        last = server_probe_next(&streams[A]);
    }
    assert_true(last.copies.of[B].kept > 100U << 20);
    assert_true(server_has(&members[A], "pg_replslot/holdfast_5_orders"));
    PQfinish(slow);
    UNTIL(!server_has(&members[A], "pg_replslot/holdfast_5_orders"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, finish)

static int tests(void)
{
    const struct CMUnitTest list[] = {
        TEST(login_is_repaired),
        TEST(login_is_repaired_on_shared_disks),
        TEST(password_rule_does_not_prevent_a_failover),
        TEST(password_rule_does_not_stop_the_health_check),
        TEST(role_settings_do_not_prevent_a_failover),
        TEST(lock_out_is_reported_and_repaired),
        TEST(full_pool_prevents_neither_failover_nor_rewind),
        TEST(failed_start_fetches_the_primarys_files),
        TEST(unreadable_file_erases_nothing),
        TEST(long_file_name_prevents_only_a_full_copy),
        TEST(rewind_preserves_logs_and_read_only_files),
        TEST(lack_of_space_erases_nothing),
        TEST(full_disk_is_freed_of_old_wal),
        TEST(full_disk_without_old_wal_is_rebuilt),
        TEST(interrupted_build_is_repeated),
        TEST(invalidated_slot_is_replaced),
        TEST(slow_replica_keeps_its_slot),
        TEST(backup_tools_do_not_keep_a_replica_out),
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
