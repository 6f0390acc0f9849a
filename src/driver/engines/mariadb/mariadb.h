/*
 * mariadb.h - what the files of the driver for MariaDB and MySQL (dialect.h) share.
 *
 * The driver is split by idea: start (prepare, launch, wait until it serves), stop (the ladder),
 * probe (the stream), resize (a degraded profile while it runs), and under them command (its
 * command line), places (where it keeps things), connection (questions over its Unix socket) and
 * log (what it says of its recovery, and why it ended). What other servers need as well is in
 * engines/server/server.h.
 */
#ifndef HF_DRIVER_MARIADB_H
#define HF_DRIVER_MARIADB_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include <jansson.h>
#include <mysql.h>

#include "base/program.h"
#include "driver/driver.h"
#include "driver/engines/examine.h"
#include "driver/engines/mariadb/dialect.h"
#include "driver/engines/server/answer.h"
#include "driver/engines/server/places.h"
#include "driver/engines/server/server.h"
#include "driver/engines/server/version.h"

/* Its files in the instance's folder (engines/server/server.h). */
/* Selects one InnoDB counter from information_schema.GLOBAL_STATUS. */
#define HF_INNODB(name) "MAX(IF(VARIABLE_NAME='INNODB_" name "', VARIABLE_VALUE, NULL))"

#define HF_MARIADB_SOCKET "%s.sock" /* with the word of engine.type, like the pid file */
#define HF_MARIADB_NOTIFY "notify"  /* until it serves */
#define HF_MARIADB_PIDFILE "%s.pid"

/* The operations (engines/kind.h). */
void hf_mariadb_start(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user);
void hf_mariadb_stop(const struct hf_driver_request *request, struct hf_driver_reply *reply);
int hf_mariadb_try_checks(const struct hf_driver_request *request, uint64_t until_ms,
                          struct hf_strbuf *out); /* HF_EXAMINE_CHECKS */
void hf_mariadb_probe(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user);
void hf_mariadb_resize(const struct hf_driver_request *request, struct hf_driver_reply *reply);
void hf_mariadb_reload(const struct hf_driver_request *request, struct hf_driver_reply *reply);
void hf_mariadb_check_manual(const struct hf_driver_request *request,
                             struct hf_driver_reply *reply);
void hf_mariadb_pace(const struct hf_driver_request *request, struct hf_driver_reply *reply);
void hf_mariadb_remember(const struct hf_driver_request *request, struct hf_driver_reply *reply);
int hf_mariadb_examine(const struct hf_driver_request *request, enum hf_examination what,
                       uint64_t until_ms, struct hf_strbuf *out);

/* Like hf_program_find: a tool, or the server if name is NULL. */
struct hf_program hf_mariadb_tool(const struct hf_driver_engine *engine, const char *name);

/* The release series of the server, such as 11.8. */
struct hf_server_version hf_mariadb_version(const struct hf_driver_engine *engine,
                                            uint64_t until_ms);

/* Connector/C 3.4 requires TLS by default, even on a Unix socket. Call this before connecting. */
void hf_mariadb_without_tls(MYSQL *client);
/* With TLS, the library does not switch the socket between its blocking and non-blocking calls. */
void hf_mariadb_set_blocking(MYSQL *client, bool blocks);

bool hf_mariadb_is_installed(const struct hf_driver_request *request);

/* Its command line up to the settings: program, file, settings of the file and of the profile. The
 * same. */
int hf_mariadb_begin_command(const struct hf_driver_request *request, const char *program,
                             struct hf_server_command *ret, struct hf_error *error);

/* Its whole command line. Returns 0 or -EINVAL with the reason in error. */
int hf_mariadb_command(const struct hf_driver_request *request, const char *program,
                       struct hf_server_command *ret, struct hf_error *error);

/* Adds a line for each thing that the next start of the server that runs here would end at, though
 * its settings can be read. help: all that its program printed for --help --verbose. */
void hf_mariadb_slips(const struct hf_driver_request *request, const char *help,
                      struct hf_strbuf *out);

/* Adds "--" and each option of a list, which may be NULL. Returns whether they fit. */
bool hf_mariadb_add_options(struct hf_server_command *command, const char *const *options);

/* The socket in a server's directory, whichever the dialect. */
void hf_mariadb_find_socket(const char *directory, char *ret, size_t size);

/* Whether my.cnf gives its binary log a name. */
bool hf_mariadb_names_log(const struct hf_driver_engine *engine);

/* Whether the server that was started last has been seen to serve. */
bool hf_mariadb_has_served(const char *instance);

/* Looks at the places where a server with that command line keeps things for good. */
void hf_mariadb_places(const struct hf_server_command *command, struct hf_server_places *places);

/* What engine.settings alone tells of that, before any disk is mounted. */
void hf_mariadb_doubt_places(const struct hf_driver_request *request, struct hf_strbuf *out);

/* Looks at single tables that are elsewhere. Takes a while where there are many. */
void hf_mariadb_table_places(struct hf_server_places *places);

bool hf_mariadb_check_adoption(struct hf_provision *job); /* provision.c */

/* Makes the folder in which it has its temporary files, unless its settings name another (tmpdir).
 * Returns 0 or a negative errno. */
int hf_mariadb_temporary(const char *instance, const struct hf_process_user *user, char *ret,
                         size_t size);

/* A setting's name as the server itself writes it: - is _, capitals are small. */
void hf_mariadb_name(char *key);

/* The value of such a name among "key = value" lines. */
bool hf_mariadb_find_setting(const char *settings, const char *key, char *ret, size_t size);

/* The options in data/my.cnf, overridden by "key = value" settings, as a new object of strings.
 * Returns NULL if the file exists and cannot be read. */
struct hf_mysqld_reader;
json_t *hf_mariadb_options(const struct hf_mysqld_reader *reader, const char *data,
                           const char *settings);

/* The same for the settings alone, and for a command line. */
json_t *hf_mariadb_parse_settings(const char *settings);
json_t *hf_mariadb_passed_options(const struct hf_server_command *command);

/* The same for an instance's data directory and engine.settings. */
json_t *hf_mariadb_configured(const struct hf_driver_engine *engine);

/* Converts a value in engine.settings to that of an option. */
const char *hf_mariadb_option_value(const char *value);

/* Converts the value of an option to an SQL literal. */
void hf_mariadb_sql_value(const char *value, char *ret, size_t size);

/* Appends a line of an option file. A server that does not know the option ignores it. */
void hf_mariadb_option_line(const char *name, const char *value, struct hf_strbuf *out);

/* Writes and syncs data/name as that user. Returns 0 or a negative errno. */
int hf_mariadb_write_file(const char *user, const char *data, const char *name, const char *text);

/* Options that affect the result of a statement. A comma precedes and follows every name. */
#define HF_MARIADB_RESULT_OPTIONS                                                                  \
    ",block_encryption_mode,character_set_server,collation_server,default_regex_flags,"            \
    "default_storage_engine,default_time_zone,default_week_format,div_precision_increment,"        \
    "explicit_defaults_for_timestamp,ft_max_word_len,ft_min_word_len,group_concat_max_len,"        \
    "innodb_autoinc_lock_mode,innodb_compression_default,innodb_default_row_format,"               \
    "innodb_file_per_table,innodb_ft_enable_stopword,innodb_ft_max_token_size,"                    \
    "innodb_ft_min_token_size,innodb_strict_mode,lc_time_names,max_heap_table_size,"               \
    "max_recursive_iterations,max_sort_length,max_sp_recursion_depth,mysql56_temporal_format,"     \
    "old_mode,old_passwords,sql_mode,standard_compliant_cte,system_versioning_alter_history,"      \
    "thread_stack,cte_max_recursion_depth,"

/* SQL: the name of the option that sets a row of information_schema.system_variables. */
#define HF_MARIADB_OPTION_NAME                                                                     \
    "CASE variable_name WHEN 'TIME_ZONE' THEN 'default_time_zone' WHEN 'TX_ISOLATION' THEN "       \
    "'transaction_isolation' WHEN 'TX_READ_ONLY' THEN 'transaction_read_only' ELSE "               \
    "LOWER(variable_name) END"

/*
 * One connection to a server on this node, with a deadline for every wait. It logs in as Holdfast's
 * own account (access.h).
 */
enum hf_mariadb_way {
    HF_MARIADB_BY_SOCKET,
    HF_MARIADB_BY_RESERVED_PORT, /* clients have taken all connections */
    HF_MARIADB_AS_OTHER,         /* the server lacks that account: unix_socket authentication */
};

/* Makes a session independent of the server's defaults, and keeps it out of the binary log. */
#define HF_MARIADB_SESSION                                                                         \
    "SET SESSION sql_log_bin = 0, sql_mode = ''," HF_SQL_TIME_LIMIT "= 0, autocommit = 1"

enum hf_mariadb_state {
    HF_MARIADB_CLOSED,
    HF_MARIADB_OPENING,
    HF_MARIADB_IDLE,
    HF_MARIADB_ASKING,
    HF_MARIADB_READING,
};

struct hf_mariadb {
    MYSQL *client;
    enum hf_mariadb_state state;
    enum hf_mariadb_way way;
    const char *account;  /* NULL = Holdfast's own account, or else root */
    int wants;            /* what the library waits for: MYSQL_WAIT_... */
    const char *database; /* NULL = none; of the caller */
    bool read_only;       /* for questions of others: their statements change nothing */
    bool hangs;           /* the last hf_mariadb_do timed out, or the applier hangs */
    unsigned error;       /* number of the last error; 0 = it did not come from the server */
    char text[200];       /* of the last error, one line */
    char value[256];      /* first value of the last answer, "" = none */
    /* Is shown each cell of an answer, NULL as ""; may be NULL. */
    void (*each)(void *user, const char *column, const char *value);
    void *user;
};

void hf_mariadb_init(struct hf_mariadb *connection);

/* Closes it without waiting for anything; also fit for one that never was opened. */
void hf_mariadb_close(struct hf_mariadb *connection);

enum hf_answer hf_mariadb_open(struct hf_mariadb *connection, const char *instance,
                               uint64_t until_ms);
/* The same for the server whose socket is in that directory. */
enum hf_answer hf_mariadb_open_at(struct hf_mariadb *connection, const char *directory,
                                  uint64_t until_ms);
enum hf_answer hf_mariadb_ask(struct hf_mariadb *connection, const char *statement,
                              uint64_t until_ms);

/* Like hf_mariadb_ask, but replaces `out` with all cells of the answer, each ending with "\n". */
enum hf_answer hf_mariadb_ask_all(struct hf_mariadb *connection, const char *statement,
                                  uint64_t until_ms, struct hf_strbuf *out);

/* Waits until that time, or until the server ends an idle connection. */
void hf_mariadb_rest(struct hf_mariadb *connection, uint64_t until_ms);

/* Whether the last error shows a server that serves: it said no for a reason of its own. */
bool hf_mariadb_shows_life(const struct hf_mariadb *connection);

/* Whether it said no for want of connections or memory. */
bool hf_mariadb_is_exhausted(const struct hf_mariadb *connection);

/* Why the server ended: the last [ERROR] of the log from offset on, else its last line. "" when
 * there is none. */
void hf_mariadb_log_reason(const char *path, off_t offset, char *ret, size_t size);

/* Adds the errors among the lines that its program has said, as one line. */
void hf_mariadb_add_errors(const char *text, struct hf_strbuf *out);

/* Bytes of its own log that InnoDB replayed at the start whose lines begin at offset. False: it
 * does not say. */
bool hf_mariadb_log_replayed(const char *path, off_t offset, uint64_t *ret);

/* No command has the secrets among the settings: this writes them into the instance's folder, and
 * has the command read that. 0 or a negative errno. */
int hf_mariadb_give_secrets(const struct hf_driver_request *request,
                            const struct hf_process_user *user, struct hf_server_command *command);

/* Starts the process of definitions.c, which ends with its parent. Returns its pid, or -1. */
pid_t hf_mariadb_sync_definitions(const struct hf_driver_engine *engine);

#endif
