/* copy_rewind.h - rolls back transactions that are in the binary log but were never committed. */
#ifndef HF_DRIVER_MARIADB_COPY_REWIND_H
#define HF_DRIVER_MARIADB_COPY_REWIND_H

#include "driver/engines/mariadb/copy.h"
#include "driver/engines/server/copy.h"

/* ---- copy_history.c ---- */

/* The end of the binary log, from the first transaction that a GTID state lacks. */
struct hf_mariadb_tail {
    size_t file;          /* index in the list of logs */
    off_t offset;         /* 0 = the state lacks nothing */
    struct hf_gtids kept; /* the position before the tail */
    json_t *xids;         /* the caller's object, which gets one key for each transaction */
};

/* Returns false if crash recovery cannot roll the tail back. Changes no file. */
bool hf_mariadb_find_tail(const char *user, const json_t *logs, const char *state,
                          struct hf_mariadb_tail *tail);
/* Deletes all but the oldest `count` binary logs of a stopped server. */
bool hf_mariadb_keep_logs(const struct hf_driver_request *request, size_t count);
/* The index of the oldest binary log that crash recovery would read. */
size_t hf_mariadb_checkpoint_log(const char *user, const json_t *logs);

/* ---- copy_rewind.c ---- */

/* Rewinds stopped data to `state` (hf_mariadb_fetch_state); if that fails, the data needs a full
 * copy. Marks the data as incomplete before changing it, and leaves that mark to the caller. */
bool hf_mariadb_rewind(const struct hf_driver_request *request, struct hf_data_verdict verdict,
                       const char *state, hf_driver_reply_fn send, void *user,
                       struct hf_error *error);

/* Does the same for a held backup in the data directory, and deletes the backup's binary logs. */
bool hf_mariadb_rewind_backup(const struct hf_driver_request *request,
                              struct hf_data_verdict verdict,
                              const struct hf_mariadb_backup *backup, struct hf_error *error);

/* Before a crashed primary restarts for an election: waits briefly for the result, and returns true
 * if another member has won without some of this member's transactions. */
bool hf_mariadb_is_superseded(const struct hf_driver_request *request, struct hf_error *error);
bool hf_mariadb_has_diverged(const struct hf_driver_request *request, struct hf_error *error);

/* Whether the newest binary log is still marked as in use, so that a start runs crash recovery. */
bool hf_mariadb_has_crashed(const struct hf_driver_request *request);
/* Truncates a binary log, and marks it in that way. */
bool hf_mariadb_truncate_log(const char *user, struct hf_data_verdict verdict, const char *path,
                             off_t offset);

/* Returns 0 if the server has closed the last of these logs, 1 if not, and -1 if it is unreadable.
 */
int hf_mariadb_log_in_use(const char *user, const json_t *logs);

#endif
