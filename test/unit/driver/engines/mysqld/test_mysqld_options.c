/* Which options of MariaDB and MySQL are carried and compared, and how lists of them change. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "base/child.h"
#include "base/json.h"
#include "driver/engines/mysqld/option_use.h"

static void expect_printed(const json_t *list, const char *expected)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_mysqld_print(list, &text);
    assert_string_equal(text.length ? text.data : "", expected);
}

static void unknown_options_are_carried_and_compared(void **unused)
{
    (void)unused;
    for (const char *const *name = HF_ARGV(
             "future_plugin_mode", "validate_password.length", "gtid_domain_id", "tls_version",
             "innodb_lock_wait_timeout", "log_bin_trust_function_creators", "secure_file_priv",
             "skip_name_resolve", "max_heap_table_size", "default_time_zone", "have_ssl");
         *name; name++) {
        assert_true(hf_mysqld_is_carried(*name, "1"));
        assert_false(hf_mysqld_is(HF_USE_UNNOTICED, *name));
    }
}

static void the_host_and_replication_are_not_carried(void **unused)
{
    (void)unused;
    for (const char *const *name = HF_ARGV(
             "server_id", "datadir", "gtid_mode", "rpl_semi_sync_master_enabled", "read_only",
             "skip_slave_start", "log_replica_updates", "replicate_do_db", "binlog_ignore_db",
             "skip_grant_tables", "skip_sync_binlog", "innodb_undo_directory", "max_relay_log_size",
             "innodb_force_recovery", "init_file", "skip_log_bin");
         *name; name++)
        assert_false(hf_mysqld_is_carried(*name, "1"));
    assert_true(hf_mysqld_is_carried("log_bin", "orders-bin"));
    assert_false(hf_mysqld_is_carried("log_bin", "/srv/log/bin"));
    assert_false(hf_mysqld_is_carried("log_bin", NULL));
    assert_false(hf_mysqld_is_carried("innodb_doublewrite_dir", "/fast"));
    assert_false(hf_mysqld_is_carried("innodb_temp_data_file_path", "../fast/ibtmp1:12M"));
    assert_true(hf_mysqld_is_carried("innodb_temp_data_file_path", "ibtmp1:12M:autoextend:max:1G"));
}

static void a_restored_server_writes_to_no_file_of_production(void **unused)
{
    (void)unused;
    for (const char *const *name = HF_ARGV("tmpdir", "innodb_tmpdir", "future_engine_dir",
                                           "log_slow_query_file", "server_audit_file_path");
         *name; name++)
        assert_true(hf_mysqld_is(HF_USE_PRODUCTION, *name));
    assert_false(hf_mysqld_is(HF_USE_PRODUCTION, "plugin_dir"));
}

static void order_and_repetitions_are_kept(void **unused)
{
    (void)unused;
    json_auto_t *list = json_array();
    hf_mysqld_add(list, "Loose-Plugin-Load-Add", "a");
    hf_mysqld_add(list, "skip-name-resolve", NULL);
    hf_mysqld_add(list, "init_connect", "SET @a = \"x\";\nSET @b = '\\'");
    assert_true(hf_mysqld_override(list, json_pack("{s:s}", "plugin_load_add", "b")));
    expect_printed(list, "loose_plugin_load_add = \"a\"\nloose_skip_name_resolve\n"
                         "loose_init_connect = \"SET @a = \\\"x\\\";\\nSET @b = '\\\\'\"\n"
                         "loose_plugin_load_add = \"b\"\n");
    json_auto_t *options = hf_mysqld_by_name(list);
    assert_string_equal(hf_json_text(options, "plugin_load_add"), "a;b");
    assert_string_equal(hf_json_text(options, "name_resolve"), "OFF");
}

static void a_character_set_and_its_collation_stay_consistent(void **unused)
{
    (void)unused;
    json_auto_t *list = json_array();
    hf_mysqld_add(list, "character_set_server", "latin1");
    hf_mysqld_add(list, "collation_server", "latin1_bin");
    (void)hf_mysqld_override(list, json_pack("{s:s}", "collation_server", "utf8mb4_bin"));
    assert_string_equal(hf_mysqld_value(list, "character_set_server"), "utf8mb4");
    (void)hf_mysqld_override(list, json_pack("{s:s}", "character_set_server", "ascii"));
    expect_printed(list, "loose_character_set_server = \"ascii\"\n");
}

static void options_whose_files_are_missing_are_left_out(void **unused)
{
    struct hf_strbuf HF_STRBUF_CLEANUP missing;
    hf_strbuf_init(&missing);
    (void)unused;
    json_auto_t *list = json_array();
    hf_mysqld_add(list, "slow_query_log_file", "/tmp/not-created-yet.log");
    hf_mysqld_add(list, "general_log_file", "/nonexistent/general.log");
    hf_mysqld_add(list, "ft_stopword_file", "words");
    hf_mysqld_add(list, "init_connect", "/* no path */ DO 1");
    hf_mysqld_add(list, "ssl_cert", "/etc/passwd");
    hf_mysqld_add(list, "ssl_key", "/nonexistent/key");
    hf_mysqld_add(list, "require_secure_transport", "ON");
    hf_mysqld_drop_unusable("root", "/nonexistent", false, list, &missing);
    assert_string_equal(missing.data, "ssl_key, ft_stopword_file, general_log_file");
    expect_printed(list, "loose_slow_query_log_file = \"/tmp/not-created-yet.log\"\n"
                         "loose_init_connect = \"/* no path */ DO 1\"\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(unknown_options_are_carried_and_compared),
        cmocka_unit_test(the_host_and_replication_are_not_carried),
        cmocka_unit_test(a_restored_server_writes_to_no_file_of_production),
        cmocka_unit_test(order_and_repetitions_are_kept),
        cmocka_unit_test(a_character_set_and_its_collation_stay_consistent),
        cmocka_unit_test(options_whose_files_are_missing_are_left_out),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
