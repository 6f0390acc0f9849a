/*
 * copy_previous.h - keeps a member's previous data while a new copy is built.
 *
 * The files move to a directory beside the data (locations.h), which takes no time and no space.
 * They move back if the copy does not complete. A start therefore finds either the previous data or
 * a complete copy, and the member can be promoted at any moment. Afterwards the previous data is
 * deleted or stays, as the verdict says.
 *
 * Functions that return int give 0, or a negative errno with an error.
 */
#ifndef HF_DRIVER_SERVER_COPY_PREVIOUS_H
#define HF_DRIVER_SERVER_COPY_PREVIOUS_H

#include <jansson.h>

#include "driver/engines/server/copy.h"

/* In the data directory during a rebuild: {"suffix", "expendable", "cause", "locations"}. */
#define HF_PREVIOUS_PENDING ".holdfast.previous"

/* One file system's share of a new copy. */
struct hf_copy_share {
    const char *path; /* a directory on it */
    uint64_t new_bytes, present_bytes;
};

/* Where a new copy fits. Unless that is beside the present data, the error says why not. */
enum hf_data_space hf_previous_space(const struct hf_driver_request *request,
                                     const struct hf_copy_share *shares, size_t count,
                                     struct hf_error *error);

/* Turns that error into the message for data that is retained because of `cause`. */
void hf_previous_explain(const struct hf_data_case *data, const char *cause,
                         struct hf_error *error);

/* For hf_copy_data_begin: moves the present data out. */
int hf_previous_begin(const struct hf_driver_request *request, struct hf_data_verdict verdict,
                      const char *cause, struct hf_error *error);

/* Ends what hf_previous_begin began, if anything. No server may run on incomplete data. */
int hf_previous_settle(const struct hf_driver_request *request, struct hf_error *error);

/* Whether the next start would move the previous data back. */
bool hf_previous_is_pending(const struct hf_driver_request *request);

/* The data that rebuilds, restores and upgrades have set aside: a list of {"path", "elsewhere",
 * "action", "bytes", "cause"}. Sizes are taken from `known`, an earlier list, where it has them. */
json_t *hf_previous_list(const struct hf_driver_request *request, const json_t *known);

#endif
