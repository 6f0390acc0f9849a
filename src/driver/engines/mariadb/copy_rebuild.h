/* copy_rebuild.h - checks before and during a full copy. */
#ifndef HF_DRIVER_MARIADB_COPY_REBUILD_H
#define HF_DRIVER_MARIADB_COPY_REBUILD_H

#include "driver/engines/mariadb/copy.h"
#include "driver/engines/server/copy.h"

#define HF_MARIADB_RELEASE "commits are waiting for this replica (take it offline, then online)"

/* Whether the programs are installed. `names` ends with NULL. */
bool hf_mariadb_has_tools(const struct hf_driver_engine *engine, const char *const *names,
                          struct hf_error *error);

/* Whether a dump of the primary would be complete and exact now. */
bool hf_mariadb_can_dump(const struct hf_driver_engine *engine, MYSQL *source,
                         struct hf_error *error);

/* Where a copy fits. See hf_previous_space for the error. */
enum hf_data_space hf_mariadb_copy_space(const struct hf_driver_request *request, MYSQL *source,
                                         struct hf_error *error);

/* Like hf_copy_data_pipe, but also fails if the transfer stalls and the primary is gone. */
bool hf_mariadb_transfer(const struct hf_driver_request *request,
                         const struct hf_server_command *writer, int input,
                         const struct hf_server_command *reader, hf_driver_reply_fn send,
                         void *user, struct hf_error *error);

/* Whether the primary has no prepared XA transaction. Otherwise sets the error. */
bool hf_mariadb_has_no_prepared(MYSQL *source, struct hf_error *error);

#endif
