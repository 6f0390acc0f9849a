/*
 * copy_unmanaged.h - the durable record that a server ran outside Holdfast's commit rule.
 *
 * An election proves nothing about the commits of such a server. While the record exists, data that
 * the primary lacks is discarded only by `holdfast recopy`. Each engine looks for evidence before a
 * start, because the start overwrites it.
 */
#ifndef HF_DRIVER_SERVER_COPY_UNMANAGED_H
#define HF_DRIVER_SERVER_COPY_UNMANAGED_H

#include "driver/engines/server/copy.h"

/* The prefix keeps the file out of new replicas. */
#define HF_UNMANAGED_FILE HF_COPY_NOTE ".unmanaged"
#define HF_UNMANAGED_STARTED "started outside Holdfast"
#define HF_UNMANAGED_UNLOGGED HF_UNMANAGED_STARTED " without its binary log"
#define HF_UNMANAGED_KILLED "KILL may have acknowledged commits without the replica"
#define HF_UNMANAGED_SHUT_DOWN "a shutdown may have acknowledged commits without a replica"
#define HF_UNMANAGED_UNWATCHED "holdfastd was down, so KILL may have acknowledged commits"

struct hf_unmanaged {
    char cause[64]; /* "" = there is no record */
};

struct hf_unmanaged hf_unmanaged_read(const struct hf_driver_request *request);

/* Does nothing if cause is NULL. Returns 0, or a negative errno with an error. */
int hf_unmanaged_record(const struct hf_driver_request *request, const char *cause,
                        struct hf_error *error);
void hf_unmanaged_clear(const struct hf_driver_request *request);

/* For diverged data. With a record, puts its cause before the error and returns HF_SAID_UNMANAGED.
 * Otherwise returns HF_SAID_FORKED. */
uint64_t hf_unmanaged_verdict(const struct hf_driver_request *request, struct hf_error *error);

/* Runs a primary's stream, and clears the record once the commit rule covers the earlier commits.
 * Unlogged changes never reach a replica, so that record stays and raises a warning. */
void hf_unmanaged_lead(const struct hf_driver_request *request,
                       void (*lead)(const struct hf_driver_request *, hf_driver_reply_fn, void *),
                       hf_driver_reply_fn send, void *user);

#endif
