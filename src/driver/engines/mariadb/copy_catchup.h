/* copy_catchup.h - lets a replica fetch a backlog quickly, without acknowledging it. */
#ifndef HF_DRIVER_MARIADB_COPY_CATCHUP_H
#define HF_DRIVER_MARIADB_COPY_CATCHUP_H

#include "driver/engines/mariadb/copy.h"

/* SQL: enters the catch-up mode while the I/O thread is stopped; tests for that mode. */
#define HF_MARIADB_CATCH_UP "SET GLOBAL" HF_SQL_ACKNOWLEDGES("") "= 0, GLOBAL sync_relay_log = 0"
#define HF_MARIADB_CATCHES_UP "(" HF_SQL_ACKNOWLEDGES("@@") "= 0 AND @@sync_relay_log = 0)"

enum hf_backlog {
    HF_BACKLOG_NONE,     /* only commits that are waiting for the replica, or no answer */
    HF_BACKLOG_FOUND,    /* commits do not wait for the replica */
    HF_BACKLOG_BLOCKING, /* commits wait until the replica has fetched the backlog */
};

/* Compares what a replica has received with a position of the primary, or with its current position
 * if `target` is NULL. */
enum hf_backlog hf_mariadb_find_backlog(MYSQL *source, const struct hf_gtids *received,
                                        const struct hf_gtids *target);

/* Enters or leaves that mode while the I/O thread is stopped. */
bool hf_mariadb_choose_mode(struct hf_mariadb *own, const struct hf_driver_request *request,
                            bool catches_up);

/* Reconnects a streaming replica in or out of the catch-up mode. `source` may be NULL. After false,
 * the text of `own` has the cause, and replication may have to be restarted. */
bool hf_mariadb_set_catch_up(struct hf_mariadb *own, const struct hf_driver_request *request,
                             MYSQL *source, bool on);

#endif
