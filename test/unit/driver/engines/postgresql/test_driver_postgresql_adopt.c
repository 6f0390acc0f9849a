/* What an adoption announces, and which settings then reach the instance and its replica. */
#pragma GCC diagnostic ignored "-Wunused-function"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/provision/provision.h"
#include "test_driver_postgresql_pair.h"

static struct hf_provision job;
static struct hf_strbuf said;
static struct hf_ship_path config;
static unsigned version;

static void note(void *user, const char *code, const char *text)
{
    (void)user;
    assert_string_equal(code, "warning");
    hf_strbuf_addf(&said, "%s\n", text);
}

/* Runs as the server's user in the directory `old`, with the programs of the server in PATH. */
static void shell(const char *script)
{
    struct hf_program server = hf_postgresql_program(&primary.engine, version, NULL);
    run((const char *const[]){"runuser", "-u", SERVER_USER, "--", "sh", "-ec",
                              hf_ship_path("cd %s/old; PATH=$(dirname %s):$PATH; %s",
                                           servers_folder(), server.path, script)
                                  .text,
                              NULL});
}

/* The original has its data in old/data, and its configuration in old/etc, as on Debian. */
static int begin_original(void **unused)
{
    struct hf_ship_path old = hf_ship_path("%s/old", servers_folder());
    (void)unused;
    primary = member(0);
    replica = member(1);
    version = hf_postgresql_data_version(&primary);
    config = hf_ship_path("%s/etc", old.text);
    hf_strbuf_init(&said);
    run((const char *const[]){"install", "-d", "-o", SERVER_USER, old.text, NULL});
    shell("cp -a ../a data; mkdir etc etc/conf.d; mv data/pg_*.conf etc; rm data/postgresql.conf;"
          "printf \"data_directory = '$PWD/data'\\nhba_file = '$PWD/etc/pg_hba.conf'\\n"
          "unix_socket_directories = '$PWD'\\ninclude_dir 'conf.d'\\n\" > etc/postgresql.conf");
    job = (struct hf_provision){.mode = HF_PROVISION_COPY,
                                .target = primary,
                                .original = primary,
                                .config = config.text,
                                .step = note,
                                .links = json_object()};
    (void)snprintf(job.original.engine.data, HF_DRIVER_PATH_MAX, "%.100s/data", old.text);
    hf_strbuf_init(&job.settings);
    return 0;
}

static int end_original(void **unused)
{
    json_decref(job.links);
    hf_strbuf_release(&job.settings);
    hf_strbuf_release(&said);
    run((const char *const[]){"rm", "-rf", hf_ship_path("%s/old", servers_folder()).text, NULL});
    return end(unused);
}

static void review(void)
{
    shell("find . -type f | sort | xargs cksum > ../a/sums");
    if (!hf_postgresql_provisioner.inspect(&job))
        fail_msg("%s", job.error.text);
    shell("find . -type f | sort | xargs cksum | cmp - ../a/sums");
}

/* No other node has the original's files. */
static void adopt(void)
{
    shell("rm -r ../a/*; cp -a data/. ../a");
    for (int repetition = 0; repetition < 2; repetition++)
        assert_true(hf_postgresql_provisioner.import_config(&job));
    shell("rm -r *");
    start(&primary);
    start(&replica);
}

static void expect_said(const char *text)
{
    if (!strstr(said.data, text))
        fail_msg("\"%s\" is not in:\n%s", text, said.data);
}

static void expect_setting(const char *name, const char *value)
{
    assert_string_equal(sql(&primary, "SHOW %s", name), value);
    assert_string_equal(sql(&replica, "SHOW %s", name), value);
}

static void included_files_reach_the_replica(void **unused)
{
    (void)unused;
    shell("mkdir -p tuned etc/a/b; echo 'work_mem = 1MB' > etc/conf.d/1.conf;"
          "echo \"include '../../common'\" > etc/conf.d/2.conf;"
          "printf \"TimeZone 'Asia/Tokyo'\\nwork_mem = 2MB\\ninclude 'more.inc'\" > common;"
          "echo \"search_path = 'it''s'\" > more.inc; echo 'deadlock_timeout = 1s' > tuned/1.conf;"
          "echo 'deadlock_timeout = 2s' > tuned/2.conf; echo 'deadlock_timeout = 3s' > tuned/3.off;"
          "echo 'temp_buffers = 9MB' > etc/a/b/deep.conf; echo 'work_mem = 3MB' > etc/last.conf;"
          "printf \"include_dir = '$PWD/tuned'\\ninclude_if_exists 'absent'\\n"
          "include 'a/b/deep.conf'\\ninclude 'last.conf' # wins\\n\" >> etc/postgresql.conf;"
          "echo postgres > etc/admins; echo 'host all @admins 10.9.0.0/16 reject' >> "
          "etc/pg_hba.conf");
    shell("mkdir far; ln -s ../far etc/linked; echo 'jit = off' > far/1.conf;"
          "echo \"include_dir 'linked/'\" >> etc/postgresql.conf");
    review();
    expect_said("/../../common are copied into");
    expect_said("/more.inc are copied into");
    expect_said("/tuned/2.conf are copied into");
    expect_said("/etc/admins, which replicas do not");
    assert_null(strstr(said.data, "last.conf"));
    assert_null(strstr(said.data, "conf.d/1.conf"));
    adopt();
    expect_setting("TimeZone", "Asia/Tokyo");
    expect_setting("work_mem", "3MB");
    expect_setting("deadlock_timeout", "2s");
    expect_setting("temp_buffers", "9MB");
    expect_setting("jit", "off");
    expect_setting("search_path", "it's");
    assert_true(server_has(&replica, "conf.d/1.conf"));
}

static void command_line_options_reach_the_replica(void **unused)
{
    (void)unused;
    shell("echo \"work_mem = '1MB'\" >> data/postgresql.auto.conf;"
          "echo 'max_wal_senders = 9' >> etc/postgresql.conf;"
          "pg_ctl start -s -l log -D etc -o \"-p 5440 -h '' -N 77 -B 20MB -T -c work_mem=2MB "
          "--log-line-prefix='a #b' -cTimeZone=Asia/Tokyo "
          "--max_wal_senders=9 -c shared_preload_libraries=auto_explain\"; pg_ctl stop -s -D data");
    review();
    expect_said("option work_mem moves to");
    expect_said("option -T is dropped");
    expect_said("replaces these settings: unix_socket_directories, port\n");
    expect_said("shared_preload_libraries on every node: auto_explain");
    assert_null(strstr(said.data, "max_wal_senders"));
    adopt();
    expect_setting("work_mem", "2MB");
    expect_setting("max_connections", "77");
    expect_setting("shared_buffers", "20MB");
    expect_setting("TimeZone", "Asia/Tokyo");
    expect_setting("log_line_prefix", "a #b");
    expect_setting("auto_explain.log_format", "text");
    expect_setting("port", "5432");
}

static void options_of_pg_upgrade_are_ignored(void **unused)
{
    (void)unused;
    shell("pg_ctl start -s -l log -D etc -o '-b -c full_page_writes=off'; pg_ctl stop -s -D data");
    review();
    adopt();
    expect_setting("full_page_writes", "on");
}

static void paths_in_the_data_directory_lead_to_the_copy(void **unused)
{
    (void)unused;
    shell("cp etc/pg_hba.conf data/rules.conf; printf \"hba_file = '$PWD/data/rules.conf'\\n"
          "ssl_ca_file = '$PWD/data/root.crt'\\n\" >> data/postgresql.auto.conf");
    review();
    assert_null(strstr(said.data, "is not copied"));
    adopt();
    expect_setting("ssl_ca_file", "root.crt");
    assert_string_equal(sql(&primary, "SHOW hba_file"),
                        hf_ship_path("%s/rules.conf", primary.engine.data).text);
}

static void overrides_and_local_files_are_announced(void **unused)
{
    (void)unused;
    (void)strcpy(job.target.engine.settings, "work_mem = 8MB\ndeadlock_timeout = 1s\n");
    job.target.copy.replicated = true;
    shell("printf \"# TZ = 'UTC'\\nPGTZ = 'Asia/Tokyo'\\n\" > etc/environment; printf \""
          "listen_addresses = '*'\\nport = 5432\\nwork_mem = 4MB\\ndeadlock_timeout = 1s\\n"
          "hot_standby = on\\nsynchronous_standby_names = 'old'\\nssl_key_file = '/opt/db.key'\\n"
          "ident_file = '$PWD/etc/names.conf'\\narchive_command = '/opt/push --password hush'\\n"
          "restore_command = 'fetch'\\n\" > etc/conf.d/1.conf");
    review();
    expect_said("Holdfast replaces these settings: unix_socket_directories, listen_addresses\n");
    expect_said("engine.settings overrides these settings: work_mem\n");
    expect_said("with replicas, Holdfast replaces these settings: synchronous_standby_names\n");
    expect_said("with replicated storage, Holdfast replaces these settings: restore_command\n");
    expect_said("with backups, Holdfast replaces these settings: archive_command\n");
    expect_said(" /opt/db.key (ssl_key_file) is not copied");
    expect_said("/etc/names.conf (ident_file) is not copied");
    expect_said(" /opt/push (archive_command) is not copied");
    expect_said("the variable PGTZ in");
    assert_null(strstr(said.data, "hush"));
    assert_null(strstr(said.data, "variable TZ"));
    assert_null(strstr(said.data, "hba_file"));
}

#define ADOPTION(name) cmocka_unit_test_setup_teardown(name, begin_original, end_original)

static int tests(void)
{
    const struct CMUnitTest all[] = {
        ADOPTION(included_files_reach_the_replica),
        ADOPTION(command_line_options_reach_the_replica),
        ADOPTION(options_of_pg_upgrade_are_ignored),
        ADOPTION(paths_in_the_data_directory_lead_to_the_copy),
        ADOPTION(overrides_and_local_files_are_announced),
    };
    return cmocka_run_group_tests(all, NULL, NULL);
}

int main(int argc, char **argv)
{
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return geteuid() == 0 ? servers_supervise(tests) : 77;
}
