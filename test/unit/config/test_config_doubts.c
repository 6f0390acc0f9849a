/* Engine versions and settings that are accepted, with or without a warning. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "config/doubt.h"

#define REPLICATED "storage: replicated"
#define SHARED "disks: [{device: /dev/sdb, mount: /srv}]"

static struct hf_spec spec, before;
static struct hf_config_errors errors;

static int parse(const char *engine, const char *more, struct hf_spec *ret)
{
    char text[1024];
    int length = snprintf(text, sizeof(text),
                          "cluster: c\nnetworks: {public: {subnet: 10.0.0.0/24}}\n"
                          "nodes: {db1: 10.0.0.1, db2: 10.0.0.2, db3: 10.0.0.3}\n"
                          "instances:\n  orders: {address: 10.0.0.9, %s,\n"
                          "           engine: {data: /srv/data, type: %s}}\n",
                          more, engine);
    return hf_config_parse("f", text, (size_t)length, NULL, ret, &errors);
}

/* warning: a part of the only warning, or "" for none. */
static void expect(const struct hf_spec *current, const char *engine, const char *more,
                   const char *warning)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    if (parse(engine, more, &spec) != 0)
        fail_msg("%s: %s", engine, errors.items[0].text);
    hf_config_doubts("apply", current, &spec, &out);
    if (warning[0] ? !strstr(out.data, warning) || strstr(out.data, "\nholdfast") : out.length > 0)
        fail_msg("%s: \"%s\" is not \"%s\"", engine, out.data, warning);
}

static void a_series_counts_as_its_first_number(void **state)
{
    static const char *const refused[] = {"mysql, version: 8.0.36", "mysql, version: 0.4",
                                          "mysql, version: .4",     "mysql, version: 8.",
                                          "mysql, version: 8.x",    "postgresql, version: 15.4"};
    (void)state;
    expect(NULL, "mysql, version: 8.4", REPLICATED, "");
    assert_int_equal(spec.instances[0].engine.version, 8);
    expect(NULL, "mysql, version: '8.0'", SHARED, "");
    expect(NULL, "mariadb, version: 10.11", REPLICATED, "");
    assert_int_equal(spec.instances[0].engine.version, 10);
    for (size_t n = 0; n < sizeof(refused) / sizeof(refused[0]); n++)
        assert_true(parse(refused[n], REPLICATED, &spec) > 0);
}

static void a_series_without_its_dot_gets_a_warning(void **state)
{
    (void)state;
    expect(NULL, "mysql, version: 84", REPLICATED,
           "MySQL has no major version 84\n  Set engine.version to a value such as 8.4.\n");
    expect(NULL, "mariadb, version: 1011", SHARED, "no major version 1011");
    expect(NULL, "postgresql, version: 154", SHARED, "no major version 154");
    expect(NULL, "mariadb, version: 12", SHARED, "");
}

static void overridden_settings_get_a_warning(void **state)
{
    static const char *const cases[][3] = {
        {"mysql, settings: {server_id: 7}", REPLICATED,
         "instance orders: Holdfast sets server_id itself in an instance with replicas\n"},
        {"mysql, settings: {server_id: 7}", SHARED, ""},
        {"mysql, settings: {rpl_semi_sync_source_timeout: 1}", REPLICATED, "use replicas.required"},
        {"mysql, settings: {rpl_semi_sync_source_trace_level: 1}", REPLICATED, ""},
        {"mariadb, settings: {loose-RPL-semi-sync-master-enabled: 1}", REPLICATED, "required"},
        {"mariadb, settings: {sync_binlog: 100}", REPLICATED, "sync_binlog"},
        {"mariadb, settings: {sync_binlog: 1, log_slave_updates: true}", REPLICATED, ""},
        {"mariadb, settings: {loose_port: 3307}", SHARED, "use engine.port"},
        {"mysql, settings: {gtid_mode: OFF}", REPLICATED, "replicas or backups"},
        {"mysql, settings: {gtid_mode: ON, event_scheduler: ON}", REPLICATED, ""},
        {"mysql, settings: {require_secure_transport: OFF}", SHARED ", tls: required", "use tls"},
        {"mysql, settings: {require_secure_transport: OFF}", SHARED, ""},
        {"mysql", REPLICATED ", members: {db2: {engine: {settings: {relay_log: x}}}}",
         "orders@db2"},
        {"postgresql, settings: {synchronous_standby_names: ''}", REPLICATED, "replicas.required"},
        {"postgresql, settings: {restore_command: 'cp a b'}", REPLICATED, "replicated storage"},
        {"postgresql, settings: {hot_standby: on, work_mem: 8MB}", REPLICATED, ""},
    };
    (void)state;
    for (size_t n = 0; n < sizeof(cases) / sizeof(cases[0]); n++)
        expect(NULL, cases[n][0], cases[n][1], cases[n][2]);
}

static void settings_that_lose_commits_get_a_warning(void **state)
{
    static const char *const cases[][3] = {
        {"postgresql, settings: {fsync: off}", REPLICATED, "orders: with `fsync: off`, a crash"},
        {"postgresql, settings: {Full_Page_Writes: 'False'}", SHARED, "full_page_writes"},
        {"postgresql, settings: {synchronous_commit: local}", REPLICATED, "synchronous_commit"},
        {"postgresql, settings: {synchronous_commit: local}", SHARED, ""},
        {"postgresql, settings: {fsync: on, synchronous_commit: remote_apply}", REPLICATED, ""},
        {"mariadb, settings: {innodb-flush-log-at-trx-commit: 2}", SHARED, "can lose"},
        {"mariadb, settings: {innodb_flush_log_at_trx_commit: 2}", REPLICATED, "Holdfast sets"},
        {"mysql, settings: {loose_innodb_doublewrite: DETECT_ONLY}", REPLICATED, "can lose"},
    };
    (void)state;
    for (size_t n = 0; n < sizeof(cases) / sizeof(cases[0]); n++)
        expect(NULL, cases[n][0], cases[n][1], cases[n][2]);
}

#define WITH_BACKUP "nodes: {db1: 10.0.0.1, db2: 10.0.0.2}\nbackup: "
#define TWO_SITES                                                                                  \
    "backup: /b\nnodes: {db1: {public: 10.0.0.1, site: a}, db2: {public: 10.0.0.2, zone: b}, "     \
    "db3: "

static void repositories_and_zones_get_a_warning(void **state)
{
    static const char *const cases[][2] = {
        {WITH_BACKUP "nas1:/export/backup", "rclone remote \"nas1\", not an NFS export"},
        {WITH_BACKUP "{repository: '10.0.0.8:/x', credentials: /c}", "not an NFS export"},
        {WITH_BACKUP "s3:/acme", "write s3://acme."},
        {WITH_BACKUP "S3:acme/prod", "write s3://acme/prod."},
        {WITH_BACKUP "{repository: 's3:/acme', credentials: /c}", "write s3://acme."},
        {WITH_BACKUP "{repository: 's3:acme', credentials: /c}", ""},
        {WITH_BACKUP "{repository: 'sftp:/srv/backup', credentials: /c}", ""},
        {WITH_BACKUP "offsite:backups", ""},
        {WITH_BACKUP "s3://acme", ""},
        {WITH_BACKUP "/mnt/a:/b", ""},
        {TWO_SITES "10.0.0.3}", "`site` is set for some members, but not for db3\n"},
        {TWO_SITES "{public: 10.0.0.3, site: c}}", ""},
    };
    (void)state;
    for (size_t n = 0; n < sizeof(cases) / sizeof(cases[0]); n++) {
        char text[1024];
        struct hf_strbuf HF_STRBUF_CLEANUP out;
        hf_strbuf_init(&out);
        int length = snprintf(text, sizeof(text),
                              "cluster: c\n%s\ninstances: {orders: {" REPLICATED ", backup: true, "
                              "engine: {type: postgresql, data: /srv/data}}}",
                              cases[n][0]);
        assert_int_equal(hf_config_parse("f", text, (size_t)length, NULL, &spec, &errors), 0);
        hf_config_doubts("apply", &spec, &spec, &out);
        assert_string_equal(out.data, "");
        hf_config_doubts("apply", NULL, &spec, &out);
        if (cases[n][1][0] ? !strstr(out.data, cases[n][1]) : out.length > 0)
            fail_msg("%s: \"%s\"", cases[n][0], out.data);
    }
}

static void only_new_warnings_appear(void **state)
{
    (void)state;
    assert_int_equal(parse("mysql, version: 84, settings: {server_id: 7}", REPLICATED, &before), 0);
    expect(&before, "mysql, version: 84, settings: {server_id: 7}", REPLICATED, "");
    expect(&before, "mysql, settings: {server_id: 7, sync_binlog: 0}", REPLICATED, "sync_binlog");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_series_counts_as_its_first_number),
        cmocka_unit_test(a_series_without_its_dot_gets_a_warning),
        cmocka_unit_test(overridden_settings_get_a_warning),
        cmocka_unit_test(settings_that_lose_commits_get_a_warning),
        cmocka_unit_test(repositories_and_zones_get_a_warning),
        cmocka_unit_test(only_new_warnings_appear),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
