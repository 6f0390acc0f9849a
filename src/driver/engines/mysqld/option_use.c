/* option_use.c - classifies options by their names, and checks the files that they name. */
#include "driver/engines/mysqld/option_use.h"

#include <fnmatch.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/ship/ship.h"

/* clang-format off */
#define FILTERS "binlog_do_db|binlog_ignore_db"
#define KEYS "file_key_management_file*|keyring_*_data"
#define LOGS "*log_file|*log_filename|log_*_file|*audit*_file|*audit_file_path"
#define OUTPUTS LOGS "|*_socket|keyring_*_data"

/* Patterns for FNM_EXTMATCH. */
static const char *const patterns[] = {
    [HF_USE_LOCAL] =
        /* The host and its files */
        "@(basedir|daemonize|log_basename|server_id|server_u?(u)id|report_*|admin_@(address|port)|"
        "redirect_url|*_info_file|log_bin_@(index|basename)|innodb_@(doublewrite|temp_tablespaces)_dir|"
        /* Replication */
        "gtid_!(domain_id)|enforce_gtid_consistency|rpl_*|init_rpl_role|?(*_)relay_log*|"
        "?(init_|log_|skip_|sql_)@(slave|replica)?(_*)|replicate_*|sync_@(master|source)_info|"
        "read_binlog_speed_limit|clone_*|wsrep_*|group_replication_*|binlog_format|" FILTERS "|"
        /* Durability and the role */
        "sync_binlog|innodb_flush_log_at_trx_commit|?(super_|innodb_)read_only|offline_mode|"
        "innodb_force_recovery|skip_grant_tables|@(skip|disable)_log_bin|"
        /* Its statements would change a replica's data. */
        "init_file)",
    [HF_USE_UNNOTICED] =
        /* Memory, threads and disk access */
        "@(*buffer_size|*cache*|*_threads|thread_pool_*|*_instances|temptable_*|large_page*|"
        "back_log|*open_files*|extra_*|innodb_@(buffer_pool|io_capacity|log|redo|undo|flush|"
        "max_dirty|max_purge|purge|lru|page_cleaners|doublewrite|use_|numa|dedicated|adaptive|thread|"
        "monitor|fast_shutdown|data_file|temp_|linux)*|"
        /* Logs and statistics */
        "log_!(bin_trust_*)|general_log|slow_query_log|long_query_time|min_examined_row_limit|"
        "performance_schema_*|max_binlog_*size|binlog_row_event_max_size|" OUTPUTS "|"
        /* Facts about the installation, and values that follow from others */
        "*dir|*_directory|ignore_db_dirs|hostname|?(innodb_)version|version_*|build_id|have_!(ssl)|"
        "system_time_zone|lower_case_file_system|?(admin_|mysqlx_)ssl?(_@(ca|cert|key))|"
        "plugin_load?(_add)|expire_logs_days|storage_engine|"
        "character_set_@(client|connection|database|results)|collation_@(connection|database))",
    [HF_USE_PRODUCTION] =
        "@(innodb_@(buffer_pool|log_file|redo_log|undo|dedicated|flush_method|directories)*|"
        "innodb_@(data_file_path|page_size|checksum_algorithm)|key_buffer_size|aria_pagecache_*|"
        "large_pages|memlock|log_bin|extra_port|mysqlx*|!(plugin_|lc_messages_|character_sets_)dir|"
        LOGS ")",
    [HF_USE_REPLAY] =
        "@(?(early_)plugin_@(load|load_add|dir|maturity)|mysql_native_password|ngram_token_size|"
        "lower_case_table_names|*_key_management*|keyring_*|innodb_encrypt*|"
        "*_table_encryption)",
    [HF_USE_KEYS] = "@(" KEYS ")",
    [HF_USE_FILTER] = "@(" FILTERS ")",
};

static const char inputs[] =
    "@(init_file|ft_stopword_file|*dictionary_file|?(admin_|mysqlx_)ssl_@(ca|cert|key|crl)?(path))";
/* clang-format on */

static bool matches(const char *pattern, const char *name)
{
    return fnmatch(pattern, name, FNM_EXTMATCH) == 0;
}

bool hf_mysqld_is(enum hf_option_use use, const char *name)
{
    if (use == HF_USE_LOCAL && (hf_engine_owned(HF_ENGINE_MARIADB, name) ||
                                (hf_mariadb_is_location(name) && strcmp(name, "log_bin") != 0)))
        return true;
    return matches(patterns[use], name);
}

/* A name for the binary log also says that the administrator decides when to purge it. */
bool hf_mysqld_is_carried(const char *name, const char *value)
{
    if (strcmp(name, "log_bin") == 0)
        return value && value[0] && !strchr(value, '/');
    if (strcmp(name, "innodb_temp_data_file_path") == 0)
        return !value || !strchr(value, '/');
    return !hf_mysqld_is(HF_USE_LOCAL, name) &&
           !(matches("skip_*", name) && hf_mysqld_is(HF_USE_LOCAL, name + strlen("skip_")));
}

const char *hf_mysqld_path(const char *name, const char *value)
{
    if (!value || !value[0])
        return NULL;
    if (matches("FILE:*", value))
        return value + strlen("FILE:");
    return matches("/[!*]*", value) || matches(inputs, name) ? value : NULL;
}

bool hf_mysqld_is_output(const char *name)
{
    return matches("@(" OUTPUTS ")", name);
}

/* Of a list of directories, only the first is checked. */
bool hf_mysqld_is_usable(const char *user, const char *data, const char *name, const char *value)
{
    const char *named = hf_mysqld_path(name, value);
    if (!named)
        return true;
    struct hf_ship_path path =
        hf_ship_path("%s/%.*s", named[0] == '/' ? "" : data, (int)strcspn(named, ";:"), named);
    if (hf_theirs_access(user, path.text, hf_mysqld_is_output(name) ? W_OK : R_OK) == 0)
        return true;
    char *slash = strrchr(path.text, '/');
    if (slash)
        *slash = '\0';
    return hf_mysqld_is_output(name) && hf_theirs_access(user, path.text, W_OK) == 0;
}

void hf_mysqld_drop_unusable(const char *user, const char *data, bool has_tls, json_t *list,
                             struct hf_strbuf *out)
{
    bool lacks_certificate = false;
    for (size_t n = json_array_size(list); n-- > 0;) {
        const char *name = hf_mysqld_name_at(list, n);
        if (hf_mysqld_is_usable(user, data, name, hf_mysqld_value_at(list, n)))
            continue;
        lacks_certificate |= matches("ssl_@(ca|cert|key)", name);
        if (out)
            hf_mysqld_mention(out, name);
        (void)json_array_remove(list, n);
    }
    /* Clients could not connect to a server with only some of these files. */
    for (const char *const *name = HF_ARGV("ssl_ca", "ssl_cert", "ssl_key");
         lacks_certificate && *name; name++)
        hf_mysqld_remove(list, *name);
    if (lacks_certificate && !has_tls)
        hf_mysqld_remove(list, "require_secure_transport");
}
