/*
 * copy.h - PostgreSQL as a source, and as a copy: streaming replication through a slot.
 *
 * copy_settings.c writes the file by which the server waits or follows; copy_start.c makes the
 * data; replication/primary.c and copy_follow.c are the two streams; copy_source.c asks another
 * server, copy_slots.c keeps slots from filling the disk; copy_limits.c gives a copy as much as its
 * source has; copy_promote.c.
 */
#ifndef HF_DRIVER_POSTGRESQL_COPY_H
#define HF_DRIVER_POSTGRESQL_COPY_H

#include <jansson.h>

#include "core/replication/gate.h"
#include "driver/engines/postgresql/connection.h"
#include "driver/engines/postgresql/postgresql.h"

struct hf_wal;

#define HF_COPIES_FILE "copies.conf"
#define HF_CONNINFO_MAX 1536u
#define HF_AWAITED_MAX (16u + 66u * HF_MEMBERS_MAX)
#define HF_TRANSFER_TIMEOUT_MS "600000" /* a copy outlasts a network outage of nearly this long */
#define HF_TRANSFER_OPTIONS                                                                        \
    "tcp_user_timeout=" HF_TRANSFER_TIMEOUT_MS " keepalives_idle=5 keepalives_interval=5"
#define HF_PROMOTED_BY_HAND_TEXT "the replica was promoted outside Holdfast and accepts writes"
#define HF_OTHER_SYSTEM_TEXT "the primary's system identifier differs from the replica's"

/* stop.c. Both act only on processes of the instance. */
#define HF_POSTGRESQL_TITLE_MAX 256u
bool hf_postgresql_terminate(const char *instance, pid_t pid);
/* Returns a process whose title contains that part, or 0. */
pid_t hf_postgresql_find_title(const char *instance, const char *part,
                               char ret[HF_POSTGRESQL_TITLE_MAX]);

/* settle.c */
/* The progress of a planned stop moves the deadline forward. */
bool hf_postgresql_checkpoint(const struct hf_driver_request *request, uint64_t *until_ms);

/* copy_settings.c. The value of synchronous_standby_names; "" = it waits for none. */
void hf_postgresql_awaited(const struct hf_driver_copy *copy, char ret[HF_AWAITED_MAX]);
/* As which name a copy is known to its source. */
const char *hf_postgresql_slot(const struct hf_driver_copy *copy);
/* How that address is reached; writes the password beside the sockets. */
int hf_postgresql_conninfo(const struct hf_driver_request *request, const char *address,
                           char ret[HF_CONNINFO_MAX], struct hf_error *error);
/* The same for one of the addresses of that list. */
int hf_postgresql_conninfo_at(const struct hf_driver_request *request, const char *address,
                              const char *host, char ret[HF_CONNINFO_MAX], struct hf_error *error);
/* Writes the file. began: what a primary tells of its start; NULL = as before. 1: it has changed.
 */
int hf_postgresql_copies_write(const struct hf_driver_request *request, const char *began,
                               struct hf_error *error);
/* A member of a replicated instance starts detached, and follows copy.source only after this call.
 * Returns the same as hf_postgresql_copies_write. */
int hf_postgresql_attach(const struct hf_driver_request *request, bool attach,
                         struct hf_error *error);
bool hf_postgresql_is_attached(const struct hf_driver_request *request);
/* access.c. A session of its own server, in which no commit waits. */
bool hf_postgresql_own_session(const struct hf_driver_request *request,
                               struct hf_connection *connection, uint64_t until_ms);
/* Runs a statement on an open or closed session; closes a session that does not answer in time. */
bool hf_postgresql_own_ask(struct hf_connection *own, const char *statement, uint64_t until_ms);
/* Whether its own server has got the signal. */
bool hf_postgresql_signal(const struct hf_driver_request *request, int number);

/* copy_limits.c. A session that gets no answer is closed. */
#define HF_COPY_LIMITS 5u
struct hf_copy_raised {
    unsigned long to[HF_COPY_LIMITS]; /* 0 = it has its own */
    char text[192];
};

enum hf_copy_replay { HF_REPLAY_GOES_ON, HF_REPLAY_PAUSED, HF_REPLAY_OUTGROWN };

/* Whether a copy's server lacked something: that is added to its command. raised is zero at first.
 */
bool hf_postgresql_limits_raise(const struct hf_driver_engine *engine,
                                struct hf_server_command *command, struct hf_copy_raised *raised);
/* HF_REPLAY_OUTGROWN: its server lacks something, and was told to end. */
enum hf_copy_replay hf_postgresql_limits_watch(const struct hf_driver_request *request,
                                               struct hf_connection *own);
/* For people, what its server was given; "" = nothing. */
void hf_postgresql_limits_tell(struct hf_connection *own, char *ret, size_t size);

/* copy_inherited.c. Removes recovery and replication settings from postgresql.auto.conf of a
 * stopped standby, and overrides them on its command line. Returns 0 or a negative errno. */
int hf_postgresql_disinherit(const struct hf_driver_request *request,
                             struct hf_server_command *command, struct hf_error *error);
/* The same for a running standby. False: it does not answer, or it has a recovery target and was
 * told to shut down, because only a restart clears one. */
bool hf_postgresql_disinherit_running(const struct hf_driver_request *request,
                                      struct hf_connection *own);

#define HF_DISABLED_PREFIX "# disabled by Holdfast: "
/* Whether a line such as "name = value" sets one of the names, which end with NULL. */
bool hf_postgresql_sets(const char *line, const char *const *names);
/* Appends the text of a postgresql.auto.conf with those settings commented out. */
void hf_postgresql_disinherit_text(const struct hf_driver_copy *copy, const char *text,
                                   struct hf_strbuf *out);

/* copy_config.c. A set of files is an object of relative paths and hex-encoded contents. */
extern const char hf_postgresql_files_sql[]; /* returns the server's set */
/* Installs the primary's files on a running replica. False, with an error, if any is left out. */
bool hf_postgresql_config_install(const struct hf_driver_request *request,
                                  struct hf_connection *own, json_t *files, struct hf_error *error);
/* Installs them on a stopped replica. Returns whether any has changed. Unless the caller then keeps
 * them, the next start rolls them back. */
bool hf_postgresql_config_fetch(const struct hf_driver_request *request);
void hf_postgresql_config_keep(const struct hf_driver_request *request);
/* Rolls back an installation that was interrupted. */
void hf_postgresql_config_undo(const struct hf_driver_request *request);

/* copy_mirror.c */
#define HF_FAILOVER_SLOTS_FILE "holdfast.failover-slots"
/* SQL condition on pg_replication_slots s: a replica can keep a copy of the slot. */
#define HF_SLOT_CARRIES_SQL "(slot_type = 'physical' OR to_jsonb(s) @> '{\"failover\": true}')"
extern const char hf_postgresql_slots_sql[];
/* slots: the primary's result of that query. Describes the slots that are not usable here yet, and
 * names the logical ones among them. Returns whether there are logical ones, all usable. */
bool hf_postgresql_mirror_slots(const struct hf_driver_request *request, struct hf_connection *own,
                                json_t *slots, char ret[HF_COPY_LIST_MAX],
                                char ret_logical[HF_COPY_LIST_MAX]);
/* On a primary: a message about failover slots that its promotion left behind, or "". */
void hf_postgresql_find_lost_slots(const struct hf_driver_request *request,
                                   struct hf_connection *own, char ret[HF_DRIVER_TEXT_MAX]);
/* The same for the slots of the members of a replicated instance. */
extern const char hf_postgresql_member_slots_sql[];
void hf_postgresql_mirror_member_slots(const struct hf_driver_request *request,
                                       struct hf_connection *own, const json_t *positions);
bool hf_postgresql_is_slot_name(const char *name);

/* copy_settings.c. Whether the WAL receiver verifies more or less than it should now. */
bool hf_postgresql_tls_is_outdated(const struct hf_driver_request *request);

/* copy_sync.c. Starts zeroed; the caller closes `primary` at the end. */
#define HF_SYNC_APPLICATION "holdfast-sync"
#define HF_SESSION_IS_SECURE                                                                       \
    "(inet_client_addr() IS NULL OR (SELECT ssl FROM pg_stat_get_activity(pg_backend_pid())))"
#define HF_CONFIGURED_NAMES "holdfast.settings" /* a setting: the names in engine.settings */
struct hf_sync {
    struct hf_connection primary;
    char conninfo[HF_CONNINFO_MAX + 512];
    uint64_t next_ms, until_ms, next_full_ms;
    json_int_t files_sum; /* of the files received last */
    bool permitted;
    bool lacks_tls;   /* the session was opened before the primary offered TLS */
    bool compared;    /* the latest poll succeeded */
    bool slots_ready; /* these two are as in hf_driver_copies */
    char missing_slots[HF_COPY_LIST_MAX];
    char error[HF_DRIVER_TEXT_MAX];
    bool differed;                  /* at the last comparison of the settings in effect */
    char differs[HF_COPY_LIST_MAX]; /* names of those that differ, after two comparisons */
};
/* Call at every poll of a replica. Never waits for the primary for more than a few milliseconds. */
void hf_postgresql_sync(const struct hf_driver_request *request, struct hf_connection *own,
                        struct hf_sync *sync, char ret_slots[HF_COPY_LIST_MAX]);
/* Before a primary stops: gives its replicas time to fetch a file that has only just changed. */
void hf_postgresql_sync_wait(const struct hf_driver_request *request);
/* Like hf_connection_ask, for a JSON value of any size. The caller owns *ret. */
enum hf_answer hf_postgresql_ask_json(struct hf_connection *connection, const char *statement,
                                      uint64_t until_ms, json_t **ret);

/* copy_tablespaces.c. Each int is 0 or a negative errno with an error. */
/* Empties the data directory and its tablespaces for a rebuild. */
int hf_postgresql_clear_data(const struct hf_driver_request *request,
                             struct hf_data_verdict verdict, const char *cause,
                             const struct hf_process_user *user, struct hf_error *error);
/* Adds the option of pg_basebackup that puts a tablespace on the replica's disk. */
int hf_postgresql_map_tablespace(const struct hf_driver_request *request, const char *location,
                                 struct hf_server_command *command, struct hf_error *error);
/* Prepares this node to replay CREATE TABLESPACE. Returns 1 if it changed something. */
int hf_postgresql_redirect_tablespace(const struct hf_driver_request *request, const char *location,
                                      struct hf_error *error);
bool hf_postgresql_same_file(const char *user, const char *first, const char *second);
/* Makes the links in pg_tblspc independent of this node. The server may be running. */
void hf_postgresql_relink_tablespaces(const struct hf_driver_request *request);

/* copy_received.c. How far a replica has flushed WAL, kept across restarts; 0 = not known. */
#define HF_RECEIVED_FILE "holdfast.received"
uint64_t hf_postgresql_received(const struct hf_driver_request *request);
void hf_postgresql_note_received(const struct hf_driver_request *request, uint64_t timeline,
                                 uint64_t position);
void hf_postgresql_forget_received(const struct hf_driver_request *request);
void hf_postgresql_note_damage(const struct hf_driver_request *request);
/* Whether damage was noted. This outlasts the deletion of HF_WAL_DAMAGED_FILE. */
bool hf_postgresql_lost_received(const struct hf_driver_request *request);
/* Reads the WAL that a stopped standby will replay, and redirects the tablespaces that it creates.
 * Returns how many, or a negative errno with an error. ret->next is 0 if nothing could be read. */
int hf_postgresql_read_ahead(const struct hf_driver_request *request, struct hf_wal *ret,
                             struct hf_error *error);
/* During a start, that function reports its progress to `send`. NULL ends this. */
void hf_postgresql_report_reading(hf_driver_reply_fn send, void *user);
/* Reads the WAL from a record boundary to its end. Returns 0 or a negative errno. */
int hf_postgresql_read_from(const struct hf_driver_engine *engine, uint64_t position,
                            struct hf_wal *ret);

/* copy_replay.c */
#define HF_WAL_DAMAGED_TEXT                                                                        \
    "received WAL cannot be applied; promote another member, or delete " HF_WAL_DAMAGED_FILE       \
    " to accept the loss"
#define HF_WAL_DAMAGED_FILE "holdfast.wal-damaged"
enum hf_replay_wait { HF_WAIT_OTHER, HF_WAIT_WAL, HF_WAIT_READERS };
/* SQL expression: what the startup process waits for, as enum hf_replay_wait. */
#define HF_REPLAY_WAIT_SQL                                                                         \
    "coalesce((SELECT CASE WHEN wait_event IN ('RecoveryWalStream', 'RecoveryWalAll', "            \
    "'RecoveryRetrieveRetryInterval') THEN 1 WHEN wait_event_type IN ('Lock', 'BufferPin') "       \
    "OR wait_event LIKE 'RecoveryConflict%' THEN 2 END FROM pg_stat_get_activity(NULL) "           \
    "WHERE backend_type = 'startup'), 0)"
#define HF_END_READERS_SQL                                                                         \
    "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE backend_type = "          \
    "'client backend' AND xact_start IS NOT NULL AND application_name <> 'holdfast'"
/* Waits until a standby has applied every complete record that it received. False: see own->text.
 */
bool hf_postgresql_replay_all(const struct hf_driver_request *request, struct hf_connection *own,
                              uint64_t *deadline_ms);

/* copy_audit.c. Starts zeroed; the caller closes `scan` at the end. */
struct hf_audit {
    uint64_t next_ms, next_scan_ms, next_slots_ms;
    unsigned snapshots; /* logged for the synchronization of failover slots */
    bool compared;      /* replica: hf_sync.compared */
    bool none_lost;     /* a promotion has left no failover slot behind */
    struct hf_connection scan;
    char database[64]; /* being scanned; "" = none */
    char found[HF_COPY_LIST_MAX], slots[HF_COPY_LIST_MAX], pending[HF_COPY_LIST_MAX];
    char stale[HF_DRIVER_TEXT_MAX]; /* a message about logical slots; "" = none */
    char scanned[HF_COPY_LIST_MAX]; /* unlogged tables of a primary, missing libraries of a replica
                                     */
};
/* Whether that server_version_num can acknowledge commits without its replicas after a start. */
bool hf_postgresql_starts_unprotected(int version);
/* Call at every poll. Keeps the checksums and lists in copies up to date. */
void hf_postgresql_audit(const struct hf_driver_request *request, struct hf_connection *own,
                         struct hf_audit *audit, struct hf_driver_copies *copies);

/* copy_source.c: another server, over a replication connection. */
struct hf_site_address {
    char text[48];
};

/* What a server in recovery says about itself, in holdfast.standby. */
enum hf_source_role { HF_SOURCE_UNSTATED, HF_SOURCE_MEMBER, HF_SOURCE_STANDBY_LEADER };

struct hf_source {
    const struct hf_driver_request *request;
    struct hf_site_address address; /* at the other site; "" = a server in this cluster */
    struct hf_connection connection;
    char conninfo[HF_CONNINFO_MAX + 256];
    unsigned asked;    /* questions of the look under way that are answered */
    uint64_t until_ms; /* that look is given up then; 0 = there is none */
    bool watches;      /* it is one of several, and only its statement is of interest */
    uint64_t system, position;
    struct hf_site site;
    uint64_t leadership, partner;
    unsigned timeline;
    uint64_t began, resumed; /* names its start; there its recovery ended, 0 = it had none */
    bool began_whole;        /* that is known */
    bool serves;
    enum hf_source_role role;
    bool offers; /* of a standby's leader: this and demoted_at are as in hf_copy_state */
    uint64_t demoted_at;
    bool refuses;                  /* the login, or that cannot be read */
    char text[HF_DRIVER_TEXT_MAX]; /* why it does not answer */
};

/* Rereads the credentials. For the other site, each failed query selects another address. */
void hf_source_init(struct hf_source *source, const struct hf_driver_request *request,
                    const char *address);
/* The same for one address of the other site, whether or not its server leads. */
void hf_source_init_watch(struct hf_source *source, const struct hf_driver_request *request,
                          struct hf_site_address address);
/* HF_ANSWER_NOT_YET: the next call goes on. After HF_ANSWER_YES the connection is open. */
enum hf_answer hf_source_look(struct hf_source *source, uint64_t until_ms);
void hf_source_close(struct hf_source *source);
/* Whether it has a slot for this copy now. anew: one that keeps nothing from before. */
bool hf_source_slot(struct hf_source *source, bool anew);
/* Replaces `out` with a timeline's history file, or empties it if there is none. False: no answer.
 */
bool hf_source_history(struct hf_source *source, uint32_t timeline, struct hf_strbuf *out);
/* Forces a checkpoint, and sets the location of each tablespace by its OID. Closes the connection.
 * sizes, unless NULL, gets their bytes, and the data directory's under "". False: see source->text.
 */
bool hf_source_tablespaces(struct hf_source *source, json_t *locations, json_t *sizes);
/* Would it send the log from there? HF_SAID_LOG_GONE, HF_SAID_FORKED, or 0. Closes the connection.
 */
uint64_t hf_source_would_send(struct hf_source *source, uint64_t position, uint64_t timeline);
/* Returns 0 if its WAL has these bytes at that position, -ERANGE if it has others, -ENOENT if the
 * segment is gone, or -EAGAIN. Closes the connection. */
int hf_source_has_wal(struct hf_source *source, uint64_t position, uint32_t timeline,
                      const char *bytes, size_t length);
/* Why the server will never stream the WAL of this START_REPLICATION: -ENOENT if the segment is
 * gone, -ESTALE if the server refuses a segment that it still has. Returns 0 for other results. */
int hf_postgresql_wal_error(const PGresult *result);
/* Both wait for the server until that time, and return false or NULL if it is silent or gone. */
bool hf_postgresql_hear(PGconn *pg, uint64_t until_ms);
PGresult *hf_postgresql_next_result(PGconn *pg, uint64_t until_ms);
/* Whether a member that needs a rebuild can be copied from it. */
bool hf_source_is_upstream(const struct hf_source *source);

/* copy_slots.c: drops those that nobody needs or that keep too much; spared: set of members. */
void hf_postgresql_tend_slots(const struct hf_driver_request *request,
                              struct hf_connection *connection, bool site_follows, uint8_t spared,
                              struct hf_driver_reply *reply);
/* Creates the missing slots of a server that is, or is about to be, the primary. Opens `own` if
 * that is closed and a slot is missing. */
void hf_postgresql_make_slots(const struct hf_driver_request *request, struct hf_connection *own,
                              uint64_t until_ms);
/* At the start of a primary on shared disks: creates the missing slots of its replicas. */
void hf_postgresql_make_slots_at_start(const struct hf_driver_request *request);

/* copy_base.c. Parses a line of pg_basebackup or pg_rewind for hf_copy_task.progress. */
bool hf_postgresql_progress(const char *line, char *ret, size_t size);

/* copy_start.c: what has to be before the server is started. False: the reply says why not.
 * *ret_promote: it is started as a copy, and promoted then. */
bool hf_postgresql_copy_prepare(const struct hf_driver_request *request, hf_driver_reply_fn send,
                                void *user, bool *ret_promote, struct hf_driver_reply *reply);
/* Ends the fetching of WAL that the preparation of a replica has begun. */
void hf_postgresql_copy_started(void);

/* The operations (engines/kind.h). */
void hf_postgresql_lead(const struct hf_driver_request *request, hf_driver_reply_fn send,
                        void *user);
void hf_postgresql_follow(const struct hf_driver_request *request, hf_driver_reply_fn send,
                          void *user);
void hf_postgresql_watch_site(const struct hf_driver_request *request, hf_driver_reply_fn send,
                              void *user);
void hf_postgresql_promote(const struct hf_driver_request *request, struct hf_driver_reply *reply);

#endif
