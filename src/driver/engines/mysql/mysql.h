/*
 * mysql.h - what the files of MySQL's dialect share.
 *
 * Functions without a comment are fields of the dialect, and mariadb/dialect.h has their contracts.
 */
#ifndef HF_DRIVER_MYSQL_H
#define HF_DRIVER_MYSQL_H

#include "driver/engines/mariadb/copy_start.h"
#include "driver/engines/mysql/gtid.h"

#define HF_MYSQL_SYSTEM_FILE "mysql.ibd"
#define HF_MYSQL_PERSISTED "mysqld-auto.cnf"
#define HF_MYSQL_PROOF "FLUSH /* holdfast_proof */ OPTIMIZER_COSTS"
#define HF_MYSQL_PRIVILEGES                                                                        \
    "SELECT, EVENT, PROCESS, REPLICATION CLIENT, REPLICATION SLAVE, BACKUP_ADMIN, "                \
    "SERVICE_CONNECTION_ADMIN"

/* SQL: the tables that a clone would leave empty, or NULL. */
#define HF_MYSQL_NOT_CLONED                                                                        \
    "(SELECT CONCAT('the clone plugin copies only InnoDB tables; convert ', "                      \
    "GROUP_CONCAT(table_schema, '.', table_name SEPARATOR ', ')) FROM information_schema.tables "  \
    "WHERE engine IN ('MyISAM', 'CSV', 'ARCHIVE', 'MEMORY') AND " HF_MARIADB_OF_USERS ")"

/* SQL: the options without which a server cannot open the files, as names and values. */
#define HF_MYSQL_FILE_OPTIONS                                                                      \
    "SELECT variable_name, variable_value FROM performance_schema.global_variables WHERE "         \
    "variable_name IN ('innodb_data_file_path', 'innodb_page_size', 'lower_case_table_names')"

/* ---- account.c, password.c, events.c ---- */

void hf_mysql_add_check(const struct hf_mariadb_account *account, struct hf_strbuf *out);
void hf_mysql_add_repair(const struct hf_mariadb_account *account, struct hf_strbuf *out);
bool hf_mysql_write(struct hf_mariadb *own, const struct hf_strbuf *statements);

/* Appends the hash of caching_sha2_password, with a salt of 20 characters or with a random one. */
void hf_mysql_hash_salted(const char *password, const char *salt, struct hf_strbuf *out);
void hf_mysql_hash_password(const char *password, struct hf_strbuf *out);

/* Runs ALTER EVENT for the rows of information_schema.events that meet the condition. */
void hf_mysql_alter_events(struct hf_mariadb *own, const struct hf_driver_request *request,
                           const char *condition, const char *action);

/* ---- adopt.c ---- */

bool hf_mysql_check_adoption(struct hf_provision *job);

/* ---- options.c ---- */

bool hf_mysql_prepare(const struct hf_driver_request *request, const json_t *options,
                      struct hf_server_command *command);
bool hf_mysql_is_managed(const char *name);

/* ---- binlog.c ---- */

struct hf_mysql_transaction {
    off_t offset;
    struct hf_mysql_gtid gtid; /* none if it is anonymous or has a tag */
    bool anonymous;
    bool commits;       /* it ends with an XID event */
    bool opaque;        /* it is compressed, or part of an XA transaction */
    bool last;          /* of the file, and so possibly incomplete */
    char statement[64]; /* the start of its first statement, such as BEGIN */
};

/* Calls `each` for every transaction. In the result, `end` is 0 if the file cannot be read. */
struct hf_mariadb_fork hf_mysql_scan(const char *user, const char *path,
                                     void (*each)(void *, const struct hf_mysql_transaction *),
                                     void *argument);
struct hf_mariadb_fork hf_mysql_find_fork(const char *user, const json_t *logs, size_t n,
                                          const char *state);

/* ---- history.c ---- */

/* The GTIDs of a running server. The texts belong to `cells`, which the caller releases. */
struct hf_mysql_sets {
    struct hf_strbuf cells;
    const char *uuid, *executed, *retrieved, *all;
    uint64_t own; /* how many of its UUID's transactions are not errant */
};

struct hf_mysql_comparison {
    enum hf_mariadb_history history;
    bool harmless; /* the only difference is errant transactions that changed no rows */
    bool gone;     /* the primary has purged transactions that this server lacks */
    struct hf_mysql_gtid lacked; /* set by the caller: is it among those that the primary lacks? */
    bool has_lacked;
};

/* reset.c. `count` leaves out errant transactions. False: the data directory is not writable. */
bool hf_mysql_watch_reset(const struct hf_driver_request *request, const char *executed,
                          uint64_t count);
bool hf_mysql_was_reset(const struct hf_driver_request *request, const char *executed);
void hf_mysql_forget_reset(const struct hf_driver_request *request);

bool hf_mysql_read_sets(struct hf_mariadb *own, const struct hf_driver_request *request,
                        struct hf_mysql_sets *ret);
/* Replaces `out` with all GTIDs of a primary, including those of waiting commits. */
bool hf_mysql_fetch_state(MYSQL *source, struct hf_strbuf *out, struct hf_error *error);
/* The error explains a failure, and every history other than HF_BINLOG_CONTAINED. */
bool hf_mysql_compare_sets(struct hf_mariadb *own, const struct hf_driver_request *request,
                           MYSQL *source, struct hf_mysql_comparison *ret, struct hf_error *error);
/* Gives a primary's database its identity, unless it has one. */
void hf_mysql_identify(const struct hf_driver_request *request);

/* ---- errant.c ---- */

/* The number for hf_mysql_sets.own, or UINT64_MAX if none is recorded. */
uint64_t hf_mysql_own_count(const struct hf_driver_request *request, const char *uuid);
bool hf_mysql_record_own(const struct hf_driver_request *request, const struct hf_mysql_sets *sets);
void hf_mysql_forget_own(const struct hf_driver_request *request);
/* Whether the binary log shows that no errant transaction has changed a row. */
bool hf_mysql_errant_is_harmless(const struct hf_driver_request *request,
                                 const struct hf_mysql_sets *sets);
/* Whether the binary log still has them all. */
bool hf_mysql_errant_is_logged(struct hf_mariadb *own, const struct hf_driver_request *request);
/* Removes their GTIDs, and leaves the applier stopped. The second finishes an interrupted call. */
bool hf_mysql_drop_errant(struct hf_mariadb *own, const struct hf_driver_request *request);
bool hf_mysql_finish_drop(struct hf_mariadb *own, const struct hf_driver_request *request);

/* ---- replica.c ---- */

bool hf_mysql_look(struct hf_mariadb *own, const struct hf_driver_request *request,
                   struct hf_replica *ret, bool *ret_lost);
bool hf_mysql_begin(struct hf_mariadb *own, const struct hf_driver_request *request, MYSQL *donor,
                    uint64_t *ret_said);
uint64_t hf_mysql_check(struct hf_mariadb *own, const struct hf_driver_request *request,
                        MYSQL *source, struct hf_error *error);
bool hf_mysql_detach(struct hf_mariadb *own, const struct hf_driver_request *request,
                     struct hf_relay *ret);
bool hf_mysql_end(struct hf_mariadb *own, const struct hf_driver_request *request);
/* Discards the relay log and the primary's name. */
bool hf_mysql_reset_replica(struct hf_mariadb *own, const struct hf_driver_request *request);

/* ---- full_disk.c ---- */

bool hf_mysql_wake_writers(const struct hf_driver_request *request);

/* ---- primary.c ---- */

/* Ends the wait of all logged commits, and uses up `needed` sessions for that. The condition
 * `clients` must match at least the sessions that are committing. */
void hf_mysql_release_commits(struct hf_mariadb *own, const struct hf_driver_request *request,
                              const char *clients, struct hf_mariadb *sessions, unsigned needed);
/* The statement with which a replica waits for the clone of another, and its text in SQL. */
#define HF_MYSQL_AWAITS_TURN "SELECT IF(GET_LOCK(" HF_MARIADB_BACKUP_LOCK ", 1), '', 'busy')"
#define HF_MYSQL_AWAITS_TURN_QUOTED                                                                \
    "'SELECT IF(GET_LOCK('" HF_MARIADB_BACKUP_LOCK "', 1), '''', ''busy'')'"
bool hf_mysql_donate(struct hf_mariadb *session, const struct hf_driver_request *request,
                     bool wanted, bool blocked);
bool hf_mysql_block_commits(struct hf_mariadb *own, const struct hf_driver_request *request,
                            uint64_t until_ms);

/* ---- clone.c, rejoin.c ---- */

bool hf_mysql_install(struct hf_mariadb_start *start);
bool hf_mysql_build(struct hf_mariadb_start *start);
bool hf_mysql_started(struct hf_mariadb_start *start);
/* Starts a server whose pid the daemon does not learn, so that its exit is no failure. */
bool hf_mysql_start_briefly(struct hf_mariadb_start *start, const struct hf_driver_request *request,
                            const char *doing);

bool hf_mysql_is_replica(const struct hf_driver_engine *engine);
const char *hf_mysql_unmanaged_cause(const struct hf_driver_request *request,
                                     const struct timespec *created);
bool hf_mysql_compare(struct hf_mariadb_start *start);
bool hf_mysql_is_rewound(struct hf_mariadb_start *start);
bool hf_mysql_has_diverged(const struct hf_driver_request *request, struct hf_error *error);

/* ---- ship_base.c ---- */

#define HF_MYSQL_STREAM "base.tar"

int hf_mysql_base(struct hf_ship *ship, const char *directory, json_t *manifest);
int hf_mysql_base_request(struct hf_ship *ship, json_t *point);
int hf_mysql_has_replayed(struct hf_ship *ship, const json_t *request);
int hf_mysql_adopt_base(struct hf_ship *ship, const json_t *request, json_t *manifest);

#endif
