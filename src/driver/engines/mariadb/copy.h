/*
 * copy.h - MariaDB as a source, and as a copy: semi-synchronous replication by GTID. README.md says
 * why that keeps the promise.
 *
 * copy_settings.c has the command line and the login; copy_start.c makes the data;
 * replication/primary.c and copy_follow.c are the two streams; copy_replica.c begins and ends
 * following, with what copy_relay.c finds in the relay log; copy_source.c asks the source;
 * copy_purge.c keeps binary logs from filling the disk.
 */
#ifndef HF_DRIVER_MARIADB_COPY_H
#define HF_DRIVER_MARIADB_COPY_H

#include "base/engine.h"
#include "core/replication/gate.h"
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/mariadb.h"
#include "driver/engines/mysqld/channels.h"
#include "driver/engines/server/credentials.h"
#include "driver/process/command.h"

#define HF_MARIADB_BINLOG "binlog"
#define HF_MARIADB_RELAY "holdfast-relay"
#define HF_MARIADB_PRIVILEGES "SELECT, SHOW VIEW, TRIGGER, EVENT, BINLOG MONITOR, REPLICATION SLAVE"
#define HF_MARIADB_FOR_EVER "100000000000000" /* milliseconds */
#define HF_MYSQL_FOR_EVER "4294967295"
#define HF_MYSQL_COMMITTING "@@global.gtid_owned RLIKE CONCAT('#', ID, '([^0-9]|$)')"
#define HF_MARIADB_CLIENTS                                                                         \
    "COMMAND NOT LIKE 'Binlog Dump%' AND COMMAND <> 'Daemon' AND USER <> 'system user'"
/* The senders that have not reached the end of the binary log. */
#define HF_MARIADB_BEHIND "COMMAND LIKE 'Binlog Dump%' AND STATE NOT LIKE '%has sent all binlog%'"
#define HF_MARIADB_LAGS_MS (4 * HF_SILENT_MS) /* the replica of such a sender lags after this */
#define HF_SQL_FOR_EVER HF_SQL(HF_MARIADB_FOR_EVER, HF_MYSQL_FOR_EVER)
/* MariaDB. Around a condition on PROCESSLIST: ends those sessions. 1094: one has already gone. */
#define HF_MARIADB_END_WHERE                                                                       \
    "BEGIN NOT ATOMIC DECLARE CONTINUE HANDLER FOR 1094 BEGIN END; FOR one IN (SELECT ID FROM "    \
    "information_schema.PROCESSLIST WHERE "
#define HF_MARIADB_END_THEM ") DO KILL CONNECTION one.ID; END FOR; END"

#define HF_MARIADB_OF_USERS                                                                        \
    "table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')"

/* A logged statement that changes nothing. Unlike DDL, it blocks no backup while it waits. */
#define HF_MARIADB_PROOF "FLUSH /* holdfast_proof */ QUERY CACHE"
/* MariaDB counts the proof as unacknowledged if the binary log rotates while it waits. The proof
 * and hf_mariadb_ship_rotate therefore both take this lock, but proceed after a timeout. */
#define HF_MARIADB_ROTATION_LOCK "'holdfast_rotation'"

/* Makes a query of information_schema.tables skip a table whose DDL waits for the replica. */
#define HF_MARIADB_SKIP_LOCKED HF_SQL("SET STATEMENT lock_wait_timeout = 1 FOR", "")

/* Exists in a data directory that has replicated with a filter. A rebuild deletes it. */
#define HF_MARIADB_FILTERED "holdfast.filtered"
/* The same for transactions that an administrator has skipped. */
#define HF_MARIADB_SKIPPED "holdfast.skipped"
/* Holdfast has stopped this primary while no commit was waiting. */
#define HF_MARIADB_STOPPED "holdfast.stopped"
/* The promotion applied the relay log despite conflicting or missing rows. */
#define HF_MARIADB_CONFLICTS "holdfast.conflicts"

/* A dump is consistent only for InnoDB, and rounds FLOAT values to six digits. */
/* clang-format off */
#define HF_MARIADB_NON_INNODB \
    "(SELECT CONCAT('non-InnoDB tables ', GROUP_CONCAT(table_schema, '.', table_name" HF_SQL("LIMIT 5", "") ")) " \
    "FROM information_schema.tables WHERE engine IN ('MyISAM', 'Aria') AND " HF_MARIADB_OF_USERS ")"
#define HF_MARIADB_MEMORY_TABLES \
    "(SELECT CONCAT('convert MEMORY tables: ', GROUP_CONCAT(table_schema, '.', table_name LIMIT 5)) " \
    "FROM information_schema.tables WHERE engine = 'MEMORY' AND " HF_MARIADB_OF_USERS ")"
#define HF_MARIADB_DUMP_OBSTACLES \
    "SELECT CONCAT_WS('; ', " HF_MARIADB_NON_INNODB ", " \
    "(SELECT CONCAT('FLOAT columns ', GROUP_CONCAT(table_schema, '.', table_name, '.', column_name LIMIT 5)) " \
    "FROM information_schema.columns JOIN information_schema.tables USING (table_schema, table_name) " \
    "WHERE data_type = 'float' AND numeric_scale IS NULL AND engine IS NOT NULL AND " HF_MARIADB_OF_USERS "))"
/* clang-format on */

/* copy_settings.c. Adds what a member's server needs, behind all that people have stated. */
bool hf_mariadb_copy_arguments(const struct hf_driver_request *request,
                               struct hf_server_command *command);
uint32_t hf_mariadb_server_id(const struct hf_driver_copy *copy, uint64_t edition);
/* The caller wipes it. */
int hf_mariadb_copy_login(const struct hf_driver_request *request, struct hf_credentials *ret,
                          struct hf_error *error);
/* In double quotes, as statements and option files read it. */
void hf_mariadb_quote(const char *value, struct hf_strbuf *out);
/* A statement for its own server, in a session that is opened if need be, and writes no binary log.
 * False: it is closed, and its text says why. */
bool hf_mariadb_do(struct hf_mariadb *own, const struct hf_driver_request *request,
                   const char *statement, uint64_t until_ms);
/* The same with the result of hf_mariadb_ask_all. */
bool hf_mariadb_read(struct hf_mariadb *own, const struct hf_driver_request *request,
                     const char *statement, uint64_t until_ms, struct hf_strbuf *out);
/* Reads the GTIDs that the server has logged. */
struct hf_gtids;
bool hf_mariadb_position(struct hf_mariadb *own, const struct hf_driver_request *request,
                         struct hf_gtids *ret, uint64_t until_ms);
/* Ends the other sessions that meet a condition on PROCESSLIST. */
bool hf_mariadb_end_sessions(struct hf_mariadb *own, const struct hf_driver_request *request,
                             const char *condition, uint64_t until_ms);
/* The same while commits may be waiting. It spares the sessions of replicas and of the server. */
bool hf_mariadb_end_clients(struct hf_mariadb *own, const struct hf_driver_request *request,
                            const char *condition, uint64_t until_ms);
/* Runs a statement on an open session, and disconnects the clients if it has to wait. */
bool hf_mariadb_take_lock(struct hf_mariadb *own, const struct hf_driver_request *request,
                          const char *statement, uint64_t until_ms);
/* Makes commits wait as the request's commit rule says. */
bool hf_mariadb_await(struct hf_mariadb *own, const struct hf_driver_request *request,
                      uint64_t until_ms);
/* That does not lower MySQL's number of acknowledgements while commits are under way. This does.
 * `disconnects` first ends their sessions, so that no client is told of a success. */
void hf_mariadb_lower_needed(struct hf_mariadb *own, const struct hf_driver_request *request,
                             bool disconnects, uint64_t until_ms);

/* copy_source.c */
enum hf_source_said { HF_SOURCE_ADMITS, HF_SOURCE_REFUSES, HF_SOURCE_SILENT };

/* The client port, or the reserved port if hf_mariadb_source_open has just needed that. */
unsigned hf_mariadb_source_port(const struct hf_driver_request *request);
/* Whether replication must be restarted, because the port that it retries is full or gone. */
struct hf_replica;
bool hf_mariadb_needs_other_port(const struct hf_driver_request *request,
                                 const struct hf_replica *replica);
/* Logs in to the primary with the replication account: on the client port or, if that has no free
 * connection, on the reserved port. The caller closes *ret in every case. */
enum hf_source_said hf_mariadb_source_open(const struct hf_driver_request *request,
                                           unsigned connect_s, unsigned answer_s, MYSQL **ret,
                                           struct hf_error *error);
/* The same with the login of a replica that acknowledges (copy_gate.h). */
enum hf_source_said hf_mariadb_source_open_as(const struct hf_driver_request *request,
                                              bool acknowledges, unsigned connect_s,
                                              unsigned answer_s, MYSQL **ret,
                                              struct hf_error *error);
/* Logs in, and waits briefly for the promotion of a new primary, which may still be applying its
 * relay log. HF_SOURCE_REFUSES also means that it is not promoted yet. */
enum hf_source_said hf_mariadb_source_reach(const struct hf_driver_request *request, MYSQL **ret,
                                            struct hf_error *error);
/* Whether an error number means that the primary has refused the login. */
bool hf_mariadb_is_denied(unsigned error);
/* Runs a query with two columns. Returns a new object of strings, or NULL if the query fails. */
json_t *hf_mariadb_source_pairs(MYSQL *source, const char *query);
/* Runs a query that returns a list of problems. Returns true if the list is empty. */
bool hf_mariadb_source_check(MYSQL *source, const char *query, struct hf_error *error);
/* Whether the primary has skipped or overridden changes, and no administrator has cleared that.
 * Also true if the query fails. In copy_drift.c. */
bool hf_mariadb_source_skipped(MYSQL *source);
/* Those of that login, if the source answers at once. */
void hf_mariadb_source_end_senders(const struct hf_driver_request *request, MYSQL *source);

/* copy_events.c. Gives each event of the replica the status that it has on the primary. */
void hf_mariadb_events_sync(struct hf_mariadb *own, const struct hf_driver_request *request,
                            MYSQL *source);
/* Whether my.cnf or engine.settings turns the event scheduler on; starts the scheduler if so. */
bool hf_mariadb_events_configured(const struct hf_driver_engine *engine);
void hf_mariadb_events_start(struct hf_mariadb *own, const struct hf_driver_request *request);

/* copy_schema.c. The latest findings on a primary. Starts zeroed; the caller closes connection. */
struct hf_mariadb_schema {
    struct hf_mariadb connection;
    uint64_t due_ms, began_ms, took_ms;
    char unprotected[HF_COPY_LIST_MAX], advice[HF_DRIVER_TEXT_MAX];
    struct hf_channels channels;
    char not_replicated[HF_COPY_LIST_MAX];
    char found[HF_DRIVER_TEXT_MAX]; /* the advice about tables and events */
    bool has_tables;                /* the current check has reached the channels */
    bool no_dump;                   /* some tables cannot be copied while commits wait */
    bool published;                 /* HF_DRIFT_PUBLISHED */
};

/* Starts or continues the periodic check. Blocks for a few milliseconds at most. */
void hf_mariadb_schema_poll(struct hf_mariadb_schema *schema,
                            const struct hf_driver_request *request);
bool hf_mariadb_is_crash_safe(const struct hf_driver_engine *engine);
/* Before a replica starts: whether it crashed while it had a table that is not crash-safe. */
bool hf_mariadb_may_have_lost_rows(const struct hf_driver_engine *engine, struct hf_error *error);

/* copy_relay.c: the last transaction of each domain. MySQL's set counts as one domain, whose
 * number is the size of the set. */
#define HF_GTID_DOMAINS 8u
#define HF_GTID_TEXT (HF_GTID_DOMAINS * 44u)
struct hf_gtids {
    unsigned count;
    struct hf_gtid {
        uint32_t domain, server;
        uint64_t number;
    } of[HF_GTID_DOMAINS];
};

/* Takes in "0-1-5,1-1-9": the later one of each domain stays. False: no such text, or no room. */
bool hf_gtids_add(struct hf_gtids *set, const char *text);
bool hf_gtids_put(struct hf_gtids *set, struct hf_gtid one);
bool hf_gtids_cover(const struct hf_gtids *set, const struct hf_gtids *other);
uint64_t hf_gtids_sum(const struct hf_gtids *set);
/* The value for hf_driver_copies.applied, which is never 0. */
uint64_t hf_gtids_position(const struct hf_gtids *set);
void hf_gtids_text(const struct hf_gtids *set, char ret[HF_GTID_TEXT]);

struct hf_relay {
    char file[64]; /* of the first whole transaction that is not applied; "" = there is none */
    uint64_t offset;
    struct hf_gtids last;    /* what it has once all whole ones are */
    struct hf_gtids pending; /* the last transactions that are not applied */
    bool conflict; /* a local transaction took the sequence number of one that is not applied */
    bool open;     /* the log does not end with a shutdown */
    bool gap;      /* transactions are missing after a deleted or truncated file */
};

/* applied and logged are those of struct hf_replica. */
int hf_mariadb_relay_read(const struct hf_driver_engine *engine, const struct hf_gtids *applied,
                          const struct hf_gtids *logged, struct hf_relay *ret,
                          struct hf_error *error);

/* The last whole transactions in one file. False: the file does not show where the log ends. */
bool hf_mariadb_relay_end(const struct hf_driver_engine *engine, const char *name,
                          struct hf_gtids *ret);

/* copy_replica.c. False: the text of own says why. */
struct hf_replica {
    bool receives, connects, applies;
    bool delayed, filtered; /* an administrator has set MASTER_DELAY, or a replication filter */
    bool reset;             /* MySQL: its GTIDs do not describe its data */
    bool errant;            /* it has logged transactions of its own */
    bool has_ca, verifies_name;
    unsigned receive_error, apply_error, port;
    char receive_text[400], apply_text[200], source[48], login[48];
    struct hf_gtids received, applied; /* Gtid_IO_Pos, gtid_slave_pos */
    struct hf_gtids logged;            /* gtid_binlog_pos, which includes local transactions */
    char file[256]; /* the relay log has the primary's binary log up to this file and offset */
    uint64_t offset;
};

bool hf_mariadb_replica_look(struct hf_mariadb *own, const struct hf_driver_request *request,
                             struct hf_replica *ret);
/* Fills in what both dialects show in the same way. */
bool hf_mariadb_replica_status(struct hf_mariadb *own, const struct hf_driver_request *request,
                               struct hf_replica *ret);
/* `thread` is "IO_THREAD", or "" for both threads. */
bool hf_mariadb_replica_stop(struct hf_mariadb *own, const struct hf_driver_request *request,
                             const char *thread);
/* Completes a statement that names the primary with the login, and runs it. `word` is the prefix of
 * its options. */
bool hf_mariadb_replica_log_in(struct hf_mariadb *own, const struct hf_driver_request *request,
                               const char *word, bool acknowledges, struct hf_strbuf *statement);
/* MariaDB's part of the dialect. */
bool hf_mariadb_replica_begin(struct hf_mariadb *own, const struct hf_driver_request *request,
                              MYSQL *donor, uint64_t *ret_said);
bool hf_mariadb_replica_end(struct hf_mariadb *own, const struct hf_driver_request *request);
bool hf_mariadb_replica_detach(struct hf_mariadb *own, const struct hf_driver_request *request,
                               struct hf_relay *ret);
/* Ends all client sessions, whose locks could block the SQL thread. */
void hf_mariadb_end_readers(struct hf_mariadb *own, const struct hf_driver_request *request);

/* copy_errant.c. These need stopped replication threads. The server refuses the first if its binary
 * log has a transaction, and the second empties that log first. The third returns false if it must
 * be repeated. */
bool hf_mariadb_set_position(struct hf_mariadb *own, const struct hf_driver_request *request,
                             const char *position);
bool hf_mariadb_reset_log(struct hf_mariadb *own, const struct hf_driver_request *request,
                          struct hf_data_verdict verdict, const char *position);
bool hf_mariadb_drop_errant(struct hf_mariadb *own, const struct hf_driver_request *request);
/* Whether a logged statement changes no rows. */
bool hf_mariadb_is_harmless(const char *statement);

/* copy_backlog.c. Sets `unapplied`, and raises `apply_lag_ms` to the duration of the pending DDL.
 */
void hf_mariadb_measure_backlog(struct hf_mariadb *own, const struct hf_driver_request *request,
                                struct hf_advance *replay, struct hf_driver_copies *copies);

/* copy_cut.c. Makes the binary log end there. Needs stopped replication threads. */
struct hf_mariadb_log_end {
    unsigned file;
    off_t offset;
    const char *position, *state; /* gtid_slave_pos and gtid_binlog_state at that point */
};

bool hf_mariadb_cut_log(struct hf_mariadb *own, const struct hf_driver_request *request,
                        struct hf_data_verdict verdict, const struct hf_mariadb_log_end *end);

/* copy_history.c */
enum hf_mariadb_history {
    HF_BINLOG_UNRELATED, /* another database */
    HF_BINLOG_UNKNOWN,   /* this instance's directory, but the logs cannot be compared */
    HF_BINLOG_DIVERGED,
    HF_BINLOG_UNMANAGED, /* diverged outside the commit rule */
    HF_BINLOG_CONTAINED,
};

/* Records in the data directory which instance of which cluster uses it. */
void hf_mariadb_record_owner(const struct hf_driver_request *request);
/* Returns 1 for this instance, 0 for another one, or a negative errno. */
int hf_mariadb_is_owner(const struct hf_driver_request *request);

/* Where one binary log leaves the history of a primary's GTID state. */
#define HF_MARIADB_DISCARDED_MAX ((off_t)256 << 20)
struct hf_mariadb_fork {
    bool earlier;          /* in a previous file */
    off_t format_end, end; /* of the first event, and of the last complete one */
    off_t offset;          /* of the first transaction that the primary lacks; 0 = none */
};
struct hf_mariadb_fork hf_mariadb_find_fork(const char *user, const json_t *logs, size_t n,
                                            const char *state);

/* Returns the paths of the binary logs, oldest first. */
json_t *hf_mariadb_list_logs(const struct hf_driver_request *request);
/* Stops watching for resets (copy_lineage.h), because the driver resets a replica's log itself. */
void hf_mariadb_unpin_log(const struct hf_driver_request *request);
/* Whether the log was reset on a primary that has not recorded the reset. Sets the error if so. */
bool hf_mariadb_has_unrecorded_reset(const struct hf_driver_request *request,
                                     struct hf_error *error);
/* Replaces `out` with a comma and the primary's gtid_binlog_state. */
bool hf_mariadb_fetch_state(const struct hf_driver_request *request, struct hf_strbuf *out,
                            struct hf_error *error);
/* Changes nothing. The error explains every result other than HF_BINLOG_CONTAINED. */
enum hf_mariadb_history hf_mariadb_compare_history(const struct hf_driver_request *request,
                                                   const char *state, struct hf_error *error);
/* Whether the newest binary log omits a sequence number, up to the applied position. */
bool hf_mariadb_log_has_gap(const struct hf_driver_request *request,
                            const struct hf_gtids *applied);
/* Whether the newest binary log has transactions, and ends with a shutdown. */
bool hf_mariadb_log_is_closed(const struct hf_driver_request *request);
/* Saves the logged transactions that the primary lacks, before a rebuild. */
bool hf_mariadb_save_discarded(const struct hf_driver_request *request, const char *state);

/* copy_evidence.c. Call the first when Holdfast's server runs, and the second before it starts. */
void hf_mariadb_watch_starts(const struct hf_driver_request *request);
void hf_mariadb_unwatch_starts(const struct hf_driver_request *request);
/* Describes a start between those two calls, for hf_unmanaged_record. NULL if there was none. */
const char *hf_mariadb_unmanaged_cause(const struct hf_driver_request *request);
/* MariaDB's part of that. */
const char *hf_mariadb_judge_start(const struct hf_driver_request *request,
                                   const struct timespec *created);
/* Whether the end of the server log has these words since the server last became ready. */
bool hf_mariadb_has_logged(const struct hf_driver_request *request, const char *words);
/* For a primary that does not answer: records a shutdown, and returns HF_SAID_SHUTS_DOWN or 0. */
uint64_t hf_mariadb_note_shutdown(const struct hf_driver_request *request);
/* Whether a file was changed at or after that time. */
bool hf_mariadb_changed_since(const char *user, const char *path, struct timespec since);
/* Whether the data is recorded as having rows that its binary log does not explain: such a server
 * ran without that log, or the rows differ from the primary's (copy_drift.h). */
bool hf_mariadb_is_incomparable(const struct hf_driver_request *request);

/* copy_member.c */
bool hf_mariadb_has_file(const struct hf_driver_engine *engine, const char *name);
bool hf_mariadb_has_database(const struct hf_driver_engine *engine); /* sets errno */
/* Whether a server would lack the space to start, or to continue its logs. */
bool hf_mariadb_disk_is_full(const struct hf_driver_engine *engine);
bool hf_mariadb_has_foreign_server(const struct hf_driver_request *request, struct hf_error *error);
uint64_t hf_mariadb_classify(const struct hf_driver_request *request, struct hf_error *error);
/* The process that has locked a file in the data directory: 0 = none, -1 = not a local one. */
pid_t hf_mariadb_lock_holder(const struct hf_driver_engine *engine, const char *name);
/* Creates a database in an empty or missing data directory. */
bool hf_mariadb_create(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user,
                       struct hf_error *error);
/* Whether an option sets the location of data or transaction logs. */
bool hf_mariadb_is_location(const char *name);
extern const struct hf_provisioner hf_mariadb_provisioner, hf_mysql_provisioner;
/* Adds what this server's settings demand of a replica's account. */
void hf_mariadb_fit_account(struct hf_mariadb *own, const struct hf_driver_request *request,
                            struct hf_mariadb_account *account);
/* Creates or repairs the replication account, if `own` is open. Call it once a second on every
 * member. An error becomes the reply's text. */
void hf_mariadb_admit(struct hf_mariadb *own, const struct hf_driver_request *request,
                      struct hf_mariadb_upkeep *upkeep, struct hf_driver_reply *reply);

/* copy_transfer.c */
#define HF_MARIADB_BACKUP_LOCK "'holdfast_backup'"
#define HF_MARIADB_HELD_BACKUP_LOCK "'holdfast_held_backup'"
/* Requests an ordinary backup although commits wait, because another replica acknowledges them. */
#define HF_MARIADB_UNHELD_BACKUP_LOCK "'holdfast_unheld_backup'"
/* Whether a commit has been waiting for a replica for some seconds. */
#define HF_MARIADB_STUCK                                                                           \
    "EXISTS (SELECT 1 FROM information_schema.PROCESSLIST WHERE TIME > 2 AND STATE LIKE 'Waiting " \
    "for semi-sync ACK%')"

enum hf_transfer_result {
    HF_TRANSFER_COMPLETE,
    HF_TRANSFER_UNREACHABLE,
    HF_TRANSFER_DENIED,
    HF_TRANSFER_INCOMPLETE,
};

/* Starts a sender on the primary's node, unless one is running. */
void hf_mariadb_backup_offer(const struct hf_driver_request *request, bool held);
/* Starts a receiver, which exits with an hf_transfer_result. Returns a pipe with the backup, or a
 * negative errno. */
int hf_mariadb_backup_receive(const struct hf_driver_request *request, struct hf_child *ret);

/* copy_backup.c. The caller sets send, user, waiting, bytes, held and state, and zeroes the rest.
 */
struct hf_mariadb_backup {
    hf_driver_reply_fn send;
    void *user;
    struct hf_driver_reply waiting; /* sent every second until data arrives */
    uint64_t bytes;                 /* an estimate of the size; 0 = none */
    struct hf_child receiver;
    int input;
    bool held; /* commits wait for the replica, so the backup needs hf_mariadb_rewind_backup */
    struct hf_strbuf state;      /* the GTID state before a held backup; the caller frees it */
    char position[HF_GTID_TEXT]; /* of the unpacked backup or the loaded dump */
};

/* Requests a backup. */
bool hf_mariadb_backup_open(const struct hf_driver_request *request, MYSQL *source,
                            struct hf_mariadb_backup *backup, struct hf_error *error);
/* Extracts and prepares the backup in HF_COPY_MAKING. */
bool hf_mariadb_backup_unpack(const struct hf_driver_request *request,
                              struct hf_mariadb_backup *backup, struct hf_error *error);
void hf_mariadb_backup_close(struct hf_mariadb_backup *backup);

/* copy_purge.c. needed: somebody may still ask for older files. Returns the bytes of all. */
uint64_t hf_mariadb_purge(const struct hf_driver_request *request, bool needed);
/* On a replica: whether another one may need its older files. `source` may be NULL. */
bool hf_mariadb_logs_are_needed(const struct hf_driver_request *request, MYSQL *source);
/* Begins a new log if the newest was deleted, or else drops the oldest deleted ones from the index.
 */
void hf_mariadb_repair_logs(const struct hf_driver_request *request);

/* The operations (engines/kind.h). */
void hf_mariadb_start_member(const struct hf_driver_request *request, hf_driver_reply_fn send,
                             void *user);
void hf_mariadb_lead(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user);
void hf_mariadb_follow(const struct hf_driver_request *request, hf_driver_reply_fn send,
                       void *user);
void hf_mariadb_promote(const struct hf_driver_request *request, struct hf_driver_reply *reply);

#endif
