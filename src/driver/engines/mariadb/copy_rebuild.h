/* copy_rebuild.h - checks before and during a full copy. */
#ifndef HF_DRIVER_MARIADB_COPY_REBUILD_H
#define HF_DRIVER_MARIADB_COPY_REBUILD_H

#include "driver/engines/mariadb/copy.h"
#include "driver/engines/server/copy.h"

#define HF_MARIADB_RELEASE "commits are waiting for this replica (take it offline, then online)"

/* A copy outlasts a network interruption of this length. After a failover, the core cancels it. */
#define HF_MARIADB_OUTAGE_MS 300000U

/* Whether the programs are installed. `names` ends with NULL. */
bool hf_mariadb_has_tools(const struct hf_driver_engine *engine, const char *const *names,
                          struct hf_error *error);

/* Whether a dump of the primary would be complete and exact now. Also returns a GTID position up to
 * which every transaction is visible on the primary. */
bool hf_mariadb_can_dump(const struct hf_driver_engine *engine, MYSQL *source,
                         char ret_committed[HF_GTID_TEXT], struct hf_error *error);

/* Whether a snapshot would now have every transaction up to its position. `committed` is the
 * position from an earlier check, and receives the snapshot's. */
bool hf_mariadb_check_snapshot(MYSQL *source, char committed[HF_GTID_TEXT], struct hf_error *error);

/* The same for a dump, which has set the file and offset of `loaded`. */
bool hf_mariadb_check_dump(MYSQL *source, const struct hf_replica *loaded,
                           char committed[HF_GTID_TEXT], struct hf_error *error);

/* A lower bound for the bytes of the primary's tables, or 0. */
uint64_t hf_mariadb_estimate_size(MYSQL *source);

/* Where a copy fits. See hf_previous_space for the error. */
enum hf_data_space hf_mariadb_copy_space(const struct hf_driver_request *request, MYSQL *source,
                                         struct hf_error *error);

/* Like hf_copy_data_pipe, but reports an estimate, and also fails if the primary has restarted or
 * stays silent. */
bool hf_mariadb_transfer(const struct hf_driver_request *request,
                         const struct hf_server_command *writer, int input,
                         const struct hf_server_command *reader,
                         const struct hf_mariadb_backup *backup, struct hf_error *error);

/* Whether the primary has no prepared XA transaction. Otherwise sets the error. */
bool hf_mariadb_has_no_prepared(MYSQL *source, struct hf_error *error);

#endif
