/* copy_receipt.h - tells the primary what the replica has received, where the server does not. */
#ifndef HF_DRIVER_MARIADB_COPY_RECEIPT_H
#define HF_DRIVER_MARIADB_COPY_RECEIPT_H

#include "driver/engines/mariadb/copy.h"

/* This default database identifies a repeated acknowledgement in the primary's process list. */
#define HF_MARIADB_RECEIPT_DB "information_schema"

/* Starts zeroed. */
struct hf_mariadb_receipt {
    uint64_t offset, due_ms, repeat_ms;
    bool waited; /* commits were waiting at the previous check, at the same offset */
};

/* Call at every poll while the replica streams and syncs its relay log. */
void hf_mariadb_acknowledge(struct hf_mariadb_receipt *receipt,
                            const struct hf_driver_request *request,
                            const struct hf_replica *replica, MYSQL *source);

/* Acknowledges the log up to that offset in the name of a replica. The session is unusable
 * afterwards. */
void hf_mariadb_request_log(MYSQL *source, const char *file, uint64_t offset, uint32_t server_id);

/* Starts a process that holds the lock "progress" (copy_gate.h) while the relay log grows. */
void hf_mariadb_report_progress(const struct hf_driver_request *request, struct hf_child *ret);

#endif
