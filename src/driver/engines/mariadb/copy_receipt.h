/* copy_receipt.h - tells the primary what the replica has received, where MariaDB does not. */
#ifndef HF_DRIVER_MARIADB_COPY_RECEIPT_H
#define HF_DRIVER_MARIADB_COPY_RECEIPT_H

#include "driver/engines/mariadb/copy.h"

/* This default database identifies the sessions of copy_receipt.c in the primary's process list. */
#define HF_MARIADB_RECEIPT_DB "information_schema"

/* Starts zeroed. */
struct hf_mariadb_receipt {
    uint64_t offset, due_ms;
    bool waited; /* commits were waiting at the previous check, at the same offset */
};

/* Call at every poll while the replica streams and syncs its relay log. Returns true if it has
 * repeated an acknowledgement; the caller must then close `source`. */
bool hf_mariadb_acknowledge(struct hf_mariadb_receipt *receipt, const struct hf_replica *replica,
                            MYSQL *source);

/* Starts a process that runs a statement on the primary whenever the relay log has grown. */
void hf_mariadb_report_progress(const struct hf_driver_request *request, struct hf_child *ret);

#endif
