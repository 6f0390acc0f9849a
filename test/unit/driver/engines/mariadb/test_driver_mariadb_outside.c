/* What a database has outside its data directory: tables, channels and keys. The members have IPv6
 * addresses. With HF_MYSQL_BINDIR, the servers are MySQL. */
#include <stdlib.h>

#include "base/cut.h"
#include "driver/engines/mariadb/shipper.h"
#include "driver/engines/mysql/keyring.h"
#include "driver/provision/provision.h"
#include "driver/ship/access.h"
#include "test_driver_mariadb_rejoin.h"

#define FEED "replication channel 'feed'"

static const char *awaited_text;

static bool is_mysql(void)
{
    return hf_dialect(&primary) == &hf_mysql_dialect;
}

static struct hf_ship_path path_of(const char *name)
{
    return hf_ship_path("%s/%s", servers_folder(), name);
}

static void logged(const char *statement)
{
    struct hf_mariadb session;
    mariadb_query(&primary, "SET sql_log_bin = 1", NULL, 0, &session);
    if (hf_mariadb_ask(&session, statement, hf_monotonic_ms() + DEADLINE_MS) != HF_ANSWER_YES)
        fail_msg("%s: %s", statement, session.text);
    hf_mariadb_close(&session);
}

static bool has_text(const struct hf_driver_reply *reply)
{
    return strstr(reply->text, awaited_text) != NULL;
}

static void rebuild(void)
{
    expect_ok(mariadb_stop(&replica, HF_STOP_KILL));
    replica.copy.made = false;
    start_replica(HF_DATA_DISCARD);
}

static void expect_rebuild_waits(const char *text)
{
    struct watch watch = {.done = has_text, .until_ms = hf_monotonic_ms() + DEADLINE_MS};
    expect_ok(mariadb_stop(&replica, HF_STOP_KILL));
    awaited_text = text;
    replica.copy.edition++;
    hf_mariadb_start_member(&replica, take_reply, &watch);
    assert_int_equal(watch.last.status, HF_DRV_FAILED);
    assert_true(hf_mariadb_has_database(&replica.engine));
}

static void take_step(void *said, const char *code, const char *text)
{
    (void)code;
    hf_strbuf_addf(said, "%s\n", text);
}

/* Checks the primary as `holdfast adopt` does. */
static void expect_adoption(bool accepted, const char *text)
{
    static struct hf_provision job;
    struct hf_ship_path config = path_of("original.cnf");
    struct hf_strbuf HF_STRBUF_CLEANUP said;
    hf_strbuf_init(&said);
    mariadb_write(config.text,
                  hf_ship_path("[mysqld]\ninnodb-directories = %s/\n", path_of("far").text).text);
    job = (struct hf_provision){.engine =
                                    is_mysql() ? &hf_mysql_provisioner : &hf_mariadb_provisioner,
                                .mode = HF_PROVISION_IN_PLACE,
                                .target = primary,
                                .original = primary,
                                .config = config.text,
                                .step = take_step,
                                .user = &said};
    job.target.engine.settings[0] = '\0';
    hf_strbuf_init(&job.settings);
    assert_int_equal(job.engine->inspect(&job), accepted);
    hf_strbuf_release(&job.settings);
    hf_strbuf_add(&said, job.error.text);
    expect_part(said.data, text);
}

static void a_replica_is_built_over_ipv6(void **state)
{
    (void)state;
    rebuild();
    assert_string_equal(sql(&replica, "SELECT n FROM d.t"), "7");
}

static void a_replica_never_opens_the_primarys_table(void **state)
{
    (void)state;
    logged(
        hf_ship_path("CREATE TABLE d.far DATA DIRECTORY = '%s' SELECT 8 AS n", path_of("far").text)
            .text);
    expect_adoption(false, is_mysql() ? "far/d/far.ibd is outside" : "table d.far is outside");
    if (is_mysql()) {
        expect_rebuild_waits("far.ibd is outside the data directory");
        awaited_text = "base backups cannot include the tablespace";
        (void)stream_until(&primary, has_text);
    } else {
        rebuild();
        assert_false(hf_mariadb_has_file(&replica.engine, "d/far.isl"));
        assert_string_equal(sql(&replica, "SELECT n FROM d.far"), "8");
    }
    logged("DROP TABLE d.far");
}

static void a_replica_needs_its_keys(void **state)
{
    struct hf_ship_path manifest = path_of("mysql/bin/mysqld.my");
    (void)state;
    if (!is_mysql())
        return;
    logged("CREATE TABLE d.secret ENCRYPTION = 'Y' SELECT 9 AS n");
    expect_adoption(true, "encrypted tables need");
    assert_int_equal(rename(manifest.text, path_of("manifest").text), 0);
    expect_rebuild_waits("mysqld.my does not load");
    assert_int_equal(rename(path_of("manifest").text, manifest.text), 0);
    assert_int_equal(
        hf_keyring_write_config(SERVER_USER, replica.engine.data, path_of("keys/b").text), 0);
    rebuild();
    assert_string_equal(sql(&replica, "SELECT n FROM d.secret"), "9");

    sql(&replica, "SET GLOBAL innodb_fast_shutdown = 0");
    expect_ok(mariadb_stop(&replica, HF_STOP_PLANNED));
    assert_int_equal(rename(path_of("keys/b").text, path_of("keys/saved").text), 0);
    replica.copy.data = HF_DATA_SPARE;
    replica.copy.made = true;
    struct hf_driver_reply reply = start(&replica);
    assert_int_equal(reply.status, HF_DRV_FAILED);
    expect_part(reply.text, "lacks the master key of tablespace d/secret");

    expect_ok(mariadb_stop(&replica, HF_STOP_KILL));
    assert_int_equal(rename(path_of("keys/saved").text, path_of("b/" HF_KEYRING_RESTORED).text), 0);
    expect_ok(start(&replica));
    assert_string_equal(sql(&replica, "SELECT n FROM d.secret"), "9");
    assert_false(hf_mariadb_has_file(&replica.engine, HF_KEYRING_RESTORED));
}

/* Runs in a process of its own, as in holdfast-ship. `refusal` is part of the expected error. */
static void job(int (*work)(struct hf_ship *ship), const char *key, const char *refusal)
{
    struct hf_ship_path home = path_of("archive");
    json_auto_t *order =
        json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:b, s:s, s:o, s:o}", "type", "mysql", "user",
                  SERVER_USER, "bindir", primary.engine.bindir, "serves", primary.instance, "data",
                  primary.engine.data, "key", key, "encoded", true, "way", "commands", "archive",
                  json_sprintf("cp %%p %s/%%f", home.text), "fetch",
                  json_sprintf("cp %s/%%f %%p", home.text));
    (void)fflush(NULL);
    pid_t pid = fork();
    if (pid == 0) {
        struct hf_ship ship;
        hf_access_load(order);
        hf_ship_init(&ship, order);
        bool failed = hf_mariadb_shipper.connect(&ship) < 0 || work(&ship) < 0;
        bool expected = refusal ? failed && strstr(ship.error.text, refusal) : !failed;
        if (!expected)
            print_error("%s\n", ship.error.text);
        if (ship.server && kill(ship.server, SIGTERM) == 0)
            (void)hf_ship_wait(ship.server);
        exit(!expected);
    }
    assert_int_equal(hf_ship_wait(pid), 0);
}

static int back_up(struct hf_ship *ship)
{
    json_auto_t *manifest = json_object();
    struct hf_ship_path base = path_of("archive/base");
    return hf_mariadb_shipper.base(ship, base.text, manifest) < 0 ||
                   hf_mariadb_shipper.point(ship, manifest) < 0
               ? -1
               : hf_ship_write(manifest, base.text, HF_SHIP_BASE, true, &ship->error);
}

static int back_up_without_keys(struct hf_ship *ship)
{
    json_auto_t *manifest = json_object();
    return hf_mariadb_shipper.base(ship, path_of("archive/plain").text, manifest) == 0 &&
                   strstr(hf_json_text(manifest, "lacks_keys"), "set backup.encryption_key") &&
                   !json_object_get(json_object_get(manifest, "streams"), "keyring")
               ? 0
               : -1;
}

/* Restores as a member does that has none of the primary's keys. */
static int restore(struct hf_ship *ship)
{
    static struct hf_ship_path into;
    const struct hf_shipper *shipper = &hf_mariadb_shipper;
    json_auto_t *cut = json_object();
    into = path_of("restored");
    if (shipper->aim(ship) < 0 || shipper->cut(ship) < 0 || shipper->seal(ship, cut) < 0 ||
        shipper->push(ship) < 0 || rename(path_of("keys/a").text, path_of("keys/hidden").text) < 0)
        return -1;
    ship->into = into.text;
    ship->data = replica.engine.data;
    bool failed = shipper->unpack(ship, path_of("archive/base").text) < 0 ||
                  shipper->recover(ship, cut) < 0 || shipper->keep_settings(ship) < 0 ||
                  access(path_of("keys/a").text, F_OK) == 0;
    return rename(path_of("keys/hidden").text, path_of("keys/a").text) < 0 || failed ? -1 : 0;
}

static void another_member_restores_encrypted_tables(void **state)
{
    struct hf_ship_path key = path_of("backup.key");
    struct hf_driver_request restored = replica;
    (void)state;
    if (!is_mysql())
        return;
    run(HF_ARGV("age-keygen", "-o", key.text));
    run(HF_ARGV("install", "-d", "-o", SERVER_USER, path_of("archive").text,
                path_of("archive/base").text, path_of("archive/plain").text,
                path_of("restored").text, path_of("restored/data").text));
    job(back_up_without_keys, "", NULL);
    job(back_up, key.text, NULL);
    logged("ALTER INSTANCE ROTATE INNODB MASTER KEY");
    logged("CREATE TABLE d.later ENCRYPTION = 'Y' SELECT 20 AS n");
    logged(
        hf_ship_path("CREATE TABLE d.far (n INT) DATA DIRECTORY = '%s'", path_of("far").text).text);
    job(back_up, key.text, "without DATA DIRECTORY");
    job(restore, key.text, NULL);
    logged("DROP TABLE d.far");

    expect_ok(mariadb_stop(&replica, HF_STOP_KILL));
    restored.copy = (struct hf_driver_copy){.role = HF_COPY_NONE};
    restored.engine.copied = false;
    hf_cut(restored.engine.data, sizeof(restored.engine.data), "%s", path_of("restored/data").text);
    expect_ok(start(&restored));
    assert_string_equal(sql(&restored, "SELECT secret.n + later.n FROM d.secret, d.later"), "29");
    assert_string_equal(sql(&restored, "SELECT " HF_KEYRING_FILE), path_of("keys/b").text);
    assert_string_equal(sql(&restored, "SELECT COUNT(*) FROM d.far"), "0");
}

static void a_restore_does_not_share_a_plugins_keyring(void **state)
{
    static const char prepare[] =
        "mkdir -p $0/data; echo key > $1; printf '[mysqld]\\nkeyring_file_data = %s\\n' $1 "
        "> $0/data/my.cnf; chown -R " SERVER_USER " $0 $1";
    struct hf_ship_path into = path_of("plugin-restore"), keys = path_of("plugin-keys");
    json_auto_t *order = json_pack("{s:s, s:s, s:s}", "type", primary.engine.type, "user",
                                   SERVER_USER, "bindir", primary.engine.bindir);
    json_auto_t *cut = json_object();
    struct hf_ship ship;
    (void)state;
    run(HF_ARGV("sh", "-ec", prepare, into.text, keys.text));
    hf_ship_init(&ship, order);
    ship.into = into.text;
    json_decref(hf_mariadb_configure_restored(&ship, cut, 0));
    run(HF_ARGV("sh", "-ec", "cmp $1 $0/keyring_file_data; grep -q $0/keyring_file_data $0/my.cnf",
                into.text, keys.text));
    ship.replaces = true;
    json_decref(hf_mariadb_configure_restored(&ship, cut, 0));
    run(HF_ARGV("grep", "-q", keys.text, path_of("plugin-restore/my.cnf").text));
}

static bool names_feed(const struct hf_driver_reply *reply)
{
    return strcmp(reply->copies.not_replicated, FEED) == 0;
}

/* The channel's source is a closed port, so it keeps connecting. */
static void start_feed(void)
{
    sql(&primary,
        "CHANGE" HF_SQL(
            "MASTER 'Feed' TO MASTER_HOST = '127.0.0.1', MASTER_USER = 'u', MASTER_PORT = 1",
            "REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_USER = 'u', "
            "SOURCE_PORT = 1 FOR CHANNEL 'Feed'"));
    sql(&primary, "START" HF_SQL("SLAVE 'Feed'", "REPLICA FOR CHANNEL 'Feed'"));
}

static void a_channel_is_announced_and_missed(void **state)
{
    struct hf_driver_reply reply;
    (void)state;
    start_feed();
    assert_null(strstr(stream_until(&primary, names_feed).text, FEED));
    if (!is_mysql())
        expect_part(sql(&primary, "SELECT @@gtid_binlog_pos"), ",2147483647-");
    expect_adoption(false, is_mysql() ? "is a replica" : "connection 'feed'");
    rebuild();
    struct hf_child follow = begin_stream(&replica);
    logged("INSERT INTO d.t VALUES (8)");
    wait_for(&replica, "SELECT MAX(n) FROM d.t", "8");
    (void)hf_child_stop(&follow);
    assert_string_equal(
        sql(&replica, "SELECT" HF_SQL("variable_value FROM information_schema.global_status WHERE "
                                      "variable_name = 'SLAVES_RUNNING'",
                                      "COUNT(*) FROM mysql.slave_master_info")),
        "1");

    expect_ok(mariadb_stop(&primary, HF_STOP_KILL));
    primary = replica;
    primary.copy.role = HF_COPY_PRIMARY;
    hf_mariadb_promote(&primary, &reply);
    expect_ok(reply);
    awaited_text = FEED " is not running on the primary";
    reply = stream_until(&primary, has_text);
    expect_part(reply.text, "DROP VIEW mysql.holdfast_channel_feed");
    assert_string_equal(reply.copies.not_replicated, "");

    /* The promoted server names its relay logs differently after a restart. */
    for (unsigned restarts = 0; restarts < 2; restarts++) {
        if (is_mysql() && restarts)
            sql(&primary, "RESET REPLICA ALL FOR CHANNEL 'Feed'");
        start_feed();
        assert_null(strstr(stream_until(&primary, names_feed).text, FEED));
        expect_ok(mariadb_stop(&primary, HF_STOP_PLANNED));
        expect_ok(start(&primary));
        (void)stream_until(&primary, has_text);
    }
}

/* The manifest is beside the server's program, so the test has an installation of links. */
static void install_mysql(const char *bindir)
{
    static const char script[] =
        "mkdir -p $1/lib && cp -rs $0 $1/bin && cp -rs $0/../lib/plugin $1/lib && "
        "ln -s $0/../share $1 && echo '{\"read_local_manifest\": true}' > $1/bin/mysqld.my && "
        "echo '{\"read_local_config\": true}' > $1/lib/plugin/" HF_KEYRING_CONFIG;
    run(HF_ARGV("sh", "-c", script, bindir, path_of("mysql").text));
    hf_cut(primary.engine.type, sizeof(primary.engine.type), "mysql");
    hf_cut(primary.engine.bindir, sizeof(primary.engine.bindir), "%s", path_of("mysql/bin").text);
    mariadb_settings(&primary, hf_ship_path("skip_name_resolve = ON\ninnodb_redo_log_capacity = "
                                            "8M\ninnodb_directories = %s",
                                            path_of("far").text)
                                   .text);
}

static void add_keyring(void)
{
    expect_ok(mariadb_stop(&primary, HF_STOP_PLANNED));
    assert_int_equal(hf_keyring_write_manifest(SERVER_USER, primary.engine.data), 0);
    assert_int_equal(
        hf_keyring_write_config(SERVER_USER, primary.engine.data, path_of("keys/a").text), 0);
    expect_ok(start(&primary));
}

static int set_up_members(void **state)
{
    const char *bindir = getenv("HF_MYSQL_BINDIR");
    (void)state;
    /* The tests have their own mount and network namespaces. */
    assert_int_equal(mount("tmpfs", "/etc/corosync", "tmpfs", 0, "mode=700"), 0);
    mariadb_write("/etc/corosync/authkey", "the key of this test");
    run(HF_ARGV("ip", "address", "add", "fd00::2/128", "dev", "lo", "nodad"));
    run(HF_ARGV("ip", "address", "add", "fd00::3/128", "dev", "lo", "nodad"));
    run(HF_ARGV("install", "-d", "-o", SERVER_USER, path_of("far").text, path_of("keys").text));
    primary = mariadb_request();
    mariadb_settings(&primary, "skip_name_resolve = ON\ninnodb_log_file_size = 8M");
    if (bindir)
        install_mysql(bindir);
    hf_cut(primary.engine.data, sizeof(primary.engine.data), "%s", path_of("a").text);
    hf_cut(primary.address, sizeof(primary.address), "fd00::2");
    primary.engine.copied = true;
    hf_cut(primary.engine.ship, sizeof(primary.engine.ship), "commands");
    primary.copy = (struct hf_driver_copy){.role = HF_COPY_PRIMARY,
                                           .data = HF_DATA_CREATE,
                                           .replicated = true,
                                           .count = 3,
                                           .self = 1,
                                           .source = "fd00::2",
                                           .members = {"", "holdfast_1_a", "holdfast_2_b"},
                                           .nodes = {"", "fd00::2", "fd00::3"}};
    replica = primary;
    replica.copy.role = HF_COPY_FOLLOWS;
    replica.copy.self = 2;
    replica.instance[strlen(replica.instance) - 1] = 'b';
    hf_cut(replica.address, sizeof(replica.address), "fd00::3");
    hf_cut(replica.engine.data, sizeof(replica.engine.data), "%s", path_of("b").text);
    expect_ok(start(&primary));
    logged("CREATE DATABASE d");
    logged("CREATE TABLE d.t (n INT PRIMARY KEY)");
    logged("INSERT INTO d.t VALUES (7)");
    if (bindir)
        add_keyring();
    return 0;
}

static int all(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_replica_is_built_over_ipv6),
        cmocka_unit_test(a_replica_never_opens_the_primarys_table),
        cmocka_unit_test(a_replica_needs_its_keys),
        cmocka_unit_test(another_member_restores_encrypted_tables),
        cmocka_unit_test(a_restore_does_not_share_a_plugins_keyring),
        cmocka_unit_test(a_channel_is_announced_and_missed),
    };
    return cmocka_run_group_tests(tests, set_up_members, tear_down);
}

int main(void)
{
    if (geteuid() != 0 || !hf_program_find(HF_ENGINE_MARIADB, "", 0, NULL).installed)
        return 77;
    return servers_supervise(all);
}
