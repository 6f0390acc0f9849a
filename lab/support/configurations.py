"""Option files of the kinds that production servers have, for the scenarios that adopt them."""

from typing import NamedTuple

PLUGINS = "/var/cache/holdfast-engines/mariadb-plugins/plugin"
FILES = "/var/lib/site"         # exists on every node, like the files of a configuration manager
PASSWORD = "Correct-horse-42"
SIGNER = f"CREATE USER signer IDENTIFIED VIA ed25519 USING PASSWORD('{PASSWORD}')"
INSTALL = "INSTALL SONAME 'query_response_time'; INSTALL SONAME 'auth_ed25519'"
KEYS = "1;" + "5a" * 32


class Configuration(NamedTuple):
    options: str
    sql: str = ""                       # runs once on the original
    logins: tuple[str, ...] = ()        # have PASSWORD
    announced: tuple[str, ...] = ()     # `holdfast adopt` must name these
    dumped: bool = False                # the replicas are built from a dump


MARIADB = {
    "web_shop": Configuration("""
        character-set-server = utf8mb4
        collation-server = utf8mb4_unicode_ci
        skip-character-set-client-handshake
        init-connect = 'SET NAMES utf8mb4 COLLATE utf8mb4_unicode_ci'
        max_allowed_packet = 128M
        wait_timeout = 600
        query_cache_type = 0
        tmp_table_size = 48M
        sql_mode = NO_ENGINE_SUBSTITUTION"""),
    "asia": Configuration("""
        default-time-zone = '+08:00'
        transaction-isolation = READ-COMMITTED
        lower_case_table_names = 1
        lc_time_names = zh_CN
        group_concat_max_len = 12
        explicit_defaults_for_timestamp = OFF"""),
    "audited": Configuration(f"""
        plugin_dir = {PLUGINS}
        plugin_load_add = server_audit
        plugin_load_add = simple_password_check
        server_audit = FORCE_PLUS_PERMANENT
        server_audit_logging = ON
        server_audit_events = CONNECT,QUERY_DDL
        server_audit_file_path = {FILES}/audit.log
        simple_password_check_minimal_length = 14
        strict_password_validation = OFF
        secure_file_priv = {FILES}
        local_infile = 0""", announced=(FILES,)),
    "ed25519": Configuration(f"""
        plugin_dir = {PLUGINS}
        plugin-load-add = auth_ed25519.so
        max_connect_errors = 7
        default_password_lifetime = 400""", SIGNER, ("signer",)),
    "encrypted": Configuration(f"""
        plugin_dir = {PLUGINS}
        plugin_load_add = file_key_management
        file_key_management_filename = {FILES}/keys
        file_key_management_encryption_algorithm = AES_CTR
        innodb_encrypt_tables = FORCE
        innodb_encrypt_log = ON
        encrypt_tmp_files = ON""", announced=(f"{FILES}/keys",)),
    "installed_plugins": Configuration(f"""
        plugin_dir = {PLUGINS}
        loose_query_response_time_stats = ON
        userstat = 1""", f"{INSTALL}; {SIGNER}", ("signer",)),
    "former_source": Configuration("""
        server-id = 17
        gtid_domain_id = 3
        binlog_format = MIXED
        binlog-ignore-db = mysql
        auto_increment_increment = 2
        auto_increment_offset = 2
        sync_binlog = 0
        innodb_flush_log_at_trx_commit = 2
        slave_parallel_threads = 4
        expire_logs_days = 9""", announced=("server_id", "binlog_format", "binlog_ignore_db", "sync_binlog",
                                            "innodb_flush_log_at_trx_commit", "slave_parallel_threads")),
    "search": Configuration(f"""
        innodb_ft_min_token_size = 2
        innodb_ft_enable_stopword = OFF
        ft_stopword_file = {FILES}/words
        optimizer_switch = 'index_merge=off,rowid_filter=off'
        div_precision_increment = 9
        sysdate-is-now"""),
    "sections": Configuration("""
        [mariadb]
        sql_mode = ANSI_QUOTES,PIPES_AS_CONCAT
        max_statement_time = 300
        [mariadb-10.11]
        default_week_format = 3
        [server]
        innodb_lock_wait_timeout = 7
        thread_handling = pool-of-threads
        [client]
        default-character-set = latin1"""),
    "monitored": Configuration(f"""
        performance_schema = ON
        performance-schema-instrument = 'stage/%=ON'
        performance-schema-instrument = 'wait/io/file/%=OFF'
        performance-schema-consumer-events-stages-current = ON
        slow_query_log = 1
        slow_query_log_file = {FILES}/slow.log
        long_query_time = 0.5
        event_scheduler = ON
        init_file = {FILES}/init.sql
        innodb_default_row_format = COMPACT""", announced=("init_file",)),
}
MARIADB["dumped_plugins"] = MARIADB["installed_plugins"]._replace(dumped=True)
MARIADB["dumped_asia"] = MARIADB["asia"]._replace(dumped=True)

MYSQL = {
    "web_shop": Configuration("""
        character-set-server = utf8mb4
        collation-server = utf8mb4_unicode_ci
        init_connect = 'SET NAMES utf8mb4'
        max_allowed_packet = 128M
        wait_timeout = 600
        sql_mode = ''"""),
    "asia": Configuration("""
        default-time-zone = '+08:00'
        transaction_isolation = READ-COMMITTED
        lower_case_table_names = 1
        lc_time_names = zh_CN
        group_concat_max_len = 12
        log_timestamps = SYSTEM"""),
    "native_passwords": Configuration("""
        mysql_native_password = ON
        authentication_policy = 'mysql_native_password,,'
        character_set_server = latin1""", f"""
        CREATE USER legacy IDENTIFIED WITH mysql_native_password BY '{PASSWORD}'""", ("legacy",)),
    "password_policy": Configuration(f"""
        plugin-load-add = connection_control.so
        connection_control_failed_connections_threshold = 9
        loose_validate_password.length = 14
        password_history = 3
        secure_file_priv = {FILES}""", f"""
        INSTALL COMPONENT 'file://component_validate_password';
        CREATE USER careful IDENTIFIED BY '{PASSWORD}'""", ("careful",), (FILES,)),
    "persisted": Configuration("div_precision_increment = 2", """
        SET PERSIST div_precision_increment = 7, PERSIST time_zone = '-03:00', PERSIST max_execution_time = 90000,
            PERSIST sql_mode = 'ANSI_QUOTES', PERSIST innodb_io_capacity = 321"""),
    "roles": Configuration("""
        activate_all_roles_on_login = ON
        partial_revokes = ON
        log_bin_trust_function_creators = 1
        sql_generate_invisible_primary_key = ON
        disabled_storage_engines = 'MyISAM,ARCHIVE'
        event_scheduler = OFF"""),
    "former_source": Configuration("""
        server_id = 17
        gtid_mode = OFF
        binlog-ignore-db = mysql
        auto_increment_increment = 2
        auto_increment_offset = 2
        sync_binlog = 0
        replica_parallel_workers = 8
        binlog_expire_logs_seconds = 604800""", announced=(
            "server_id", "gtid_mode", "binlog_ignore_db", "sync_binlog", "replica_parallel_workers")),
    "search": Configuration("""
        ngram_token_size = 3
        innodb_ft_min_token_size = 2
        optimizer_switch = 'index_merge=off,skip_scan=off'
        cte_max_recursion_depth = 5000
        block_encryption_mode = aes-256-ecb
        sysdate-is-now"""),
    "sections": Configuration("""
        [mysqld-8.4]
        default_week_format = 3
        [mysqld-5.7]
        default_week_format = 5
        [server]
        innodb_lock_wait_timeout = 7
        innodb_page_size = 8K
        autocommit = 1"""),
    "monitored": Configuration(f"""
        performance-schema-instrument = 'stage/%=ON'
        performance-schema-instrument = 'wait/io/file/%=OFF'
        performance_schema_consumer_events_stages_current = ON
        slow_query_log = ON
        slow_query_log_file = {FILES}/slow.log
        information_schema_stats_expiry = 0
        innodb_print_all_deadlocks = ON""", "INSTALL PLUGIN mysql_no_login SONAME 'mysql_no_login.so'"),
}
