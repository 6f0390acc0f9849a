/*
 * sqlserver.h - what the files of SQL Server's driver share.
 *
 * The driver is split by idea: start, stop and probe; under them home (its /var/opt/mssql),
 * settings (its mssql.conf), name (@@SERVERNAME), log (how far it is, why it ended), health (what
 * sp_server_diagnostics and the checks say) and connection. What other servers need as well is in
 * engines/server/server.h.
 */
#ifndef HF_DRIVER_SQLSERVER_H
#define HF_DRIVER_SQLSERVER_H

#include "driver/engines/examine.h"
#include "driver/engines/server/server.h"
#include "driver/engines/sqlserver/connection.h"

#define HF_SQLSERVER_PROGRAM "/opt/mssql/bin/sqlservr"
#define HF_SQLSERVER_MEMORY "memory.memorylimitmb"
#define HF_SQLSERVER_HOME "/var/opt/mssql" /* the server knows no other */

#define HF_SQLSERVER_RECOVERING "SELECT name FROM sys.databases WHERE state_desc = 'RECOVERING'"

struct hf_server_start;

/* The operations (engines/kind.h). */
void hf_sqlserver_start(const struct hf_driver_request *request, hf_driver_reply_fn send,
                        void *user);
void hf_sqlserver_stop(const struct hf_driver_request *request, struct hf_driver_reply *reply);
void hf_sqlserver_probe(const struct hf_driver_request *request, hf_driver_reply_fn send,
                        void *user);
int hf_sqlserver_examine(const struct hf_driver_request *request, enum hf_examination what,
                         uint64_t until_ms, struct hf_strbuf *out);
bool hf_sqlserver_is_installed(const struct hf_driver_request *request);

/* The major version that is installed; 0 = no package tells. */
unsigned hf_sqlserver_version(uint64_t until_ms);

/* Asks all its processes to end, as its own unit would. Whether they have by then. */
bool hf_sqlserver_end(const char *instance, uint64_t until_ms);

/* ---- home.c ---- */

/* Whether its data is where Microsoft's guide has it: then the node's /var/opt/mssql is its own. */
bool hf_sqlserver_is_at_home(const struct hf_driver_request *request);

/* Where a path that the server names is for everybody else on this node. */
void hf_sqlserver_outside(const struct hf_driver_request *request, const char *path, char *ret,
                          size_t size);

/* Makes start->view. 0, or a negative errno with start->error. */
int hf_sqlserver_furnish(struct hf_server_start *start);

/* ---- ran.c ---- */

#define HF_SQLSERVER_VERSION_FILE "holdfast-version" /* in the data directory, as its row says */

/* The major version that served the data last; 0 = that is not known. */
unsigned hf_sqlserver_ran_version(const struct hf_driver_request *request);

/* Whether that was one of which no package told: a node that has none either may start it. */
bool hf_sqlserver_ran_unpackaged(const struct hf_driver_request *request);

/* A server of that version (0 = not known) is about to be launched; and it serves. */
void hf_sqlserver_ran_launch(const struct hf_driver_request *request,
                             const struct hf_process_user *user, unsigned version);
void hf_sqlserver_ran_serves(const struct hf_driver_request *request);

/* ---- settings.c ---- */

/* The value of one of engine.settings. */
bool hf_sqlserver_setting(const struct hf_driver_request *request, const char *key, char *ret,
                          size_t size);

/* Its mssql.conf: the node's, with engine.settings and without what follows from the instance. 1;
 * 0: that says the same as the node's; or a negative errno with an error. */
int hf_sqlserver_conf(const struct hf_driver_request *request, struct hf_strbuf *out,
                      struct hf_error *error);

/* Adds a line for each of engine.settings that the server would not take, or pass over. */
void hf_sqlserver_settings_check(const struct hf_driver_request *request, struct hf_strbuf *out);

/* Whether a value in mssql.conf means true. */
bool hf_sqlserver_is_true(const char *value);

#define HF_SQLSERVER_STRICT "network.forcestrict"
#define HF_SQLSERVER_STRICT_TEXT                                                                   \
    "it requires TDS 8, which Holdfast's health checks do not support; use "                       \
    "network.forceencryption instead"

/* ---- known_settings.c ---- */

/* The documented key that is this one, or most like it; NULL: none is near. */
const char *hf_sqlserver_nearest_key(const char *key);

/* ---- name.c ---- */

#define HF_SQLSERVER_NAME_QUESTION "SELECT @@SERVERNAME"

/* What it is to be called. */
void hf_sqlserver_name(const struct hf_driver_request *request, char *ret, size_t size);

/* Gives it that name, which it takes at its next start. True: it has to start for that. text: what
 * was done, or why not; "" = it has the name. */
bool hf_sqlserver_rename(const struct hf_driver_request *request, struct hf_sqlserver *connection,
                         uint64_t until_ms, char *text, size_t size);

/* ---- log.c ---- */

/* What a server that admits nobody yet has done; all zero before the first look. */
struct hf_sqlserver_progress {
    struct hf_server_progress done; /* title: its last line that is not about a login */
    uint64_t at_ms;
    off_t log_size;
    unsigned asked; /* by the caller, since the last look: it counts them */
};

/* One more look, at its log from offset on: whether it has advanced since the last. */
bool hf_sqlserver_advances(const struct hf_driver_request *request, off_t offset,
                           struct hf_sqlserver_progress *progress);

/* Its last line from offset on that is not about a login; without one ret stays. */
void hf_sqlserver_log_last(const struct hf_driver_request *request, off_t offset, char *ret,
                           size_t size);

/* Whether the log from offset on reports that all databases have been started. */
bool hf_sqlserver_log_recovered(const char *path, off_t offset);

/* Whether the log reports a fatal error since the last start. */
bool hf_sqlserver_log_crashed(const struct hf_driver_request *request);

/* Why it ended, by its log from offset on; "" = it does not say. */
void hf_sqlserver_log_reason(const char *path, off_t offset, char *ret, size_t size);

/* A print of its last line that may mean another state of a database; 0 = none is near the end. */
uint32_t hf_sqlserver_log_doubts(const struct hf_driver_request *request);

/* Whether it said at its start that the machine key is not that of its data; a negative errno: its
 * error log cannot be read. */
int hf_sqlserver_log_key(const struct hf_driver_request *request);

/* A line of Holdfast's own among the server's. */
void hf_sqlserver_log_note(const struct hf_driver_request *request, const char *text);

#endif
