/* copy_catch_up.h - fetches WAL in the background for a replica that is not streaming. */
#ifndef HF_DRIVER_POSTGRESQL_COPY_CATCH_UP_H
#define HF_DRIVER_POSTGRESQL_COPY_CATCH_UP_H

#include "base/advance.h"
#include "base/child.h"
#include "driver/engines/postgresql/copy_fetch.h"

/* Starts zeroed. */
struct hf_catch_up {
    const struct hf_driver_request *request;
    struct hf_fetch_state *state; /* NULL = not running */
    struct hf_child child;
    struct hf_advance advance;
    uint64_t repeated_at;          /* the replayed position at which the fetch last began again */
    char text[HF_DRIVER_TEXT_MAX]; /* progress or failure, while the source lacks the WAL */
};

/* Does nothing if the catch-up is running. */
void hf_catch_up_begin(struct hf_catch_up *catch_up, const struct hf_driver_request *request);
/* Never waits. Returns whether the catch-up is using the replica's slot. */
bool hf_catch_up_poll(struct hf_catch_up *catch_up, uint64_t replayed);
/* Since waits_ms, the server has waited for WAL that the source lacks. Returns whether to give up.
 */
bool hf_catch_up_has_failed(struct hf_catch_up *catch_up, uint64_t waits_ms);
void hf_catch_up_end(struct hf_catch_up *catch_up);

#endif
