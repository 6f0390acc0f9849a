/* upgrade.h - takes a member to another release series. */
#ifndef HF_DRIVER_MARIADB_UPGRADE_H
#define HF_DRIVER_MARIADB_UPGRADE_H

#include "driver/engines/mariadb/copy_start.h"

/* Runs mariadb-upgrade if the member's server, which has just started, is of a newer series than
 * its system tables. Returns false with start->error. */
bool hf_mariadb_upgrade_data(struct hf_mariadb_start *start);

/* The operations `series` and `check_series` of engines/kind.h. */
int hf_mariadb_series(const struct hf_driver_request *request, char *ret, size_t size,
                      struct hf_error *error);
int hf_mariadb_check_series(const struct hf_driver_request *request, const char *running,
                            const char *wanted, struct hf_error *error);

#endif
