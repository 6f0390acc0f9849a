/* copy_catch_up.h - a standby's leader fetches the WAL that the other site no longer has. */
#ifndef HF_DRIVER_POSTGRESQL_COPY_CATCH_UP_H
#define HF_DRIVER_POSTGRESQL_COPY_CATCH_UP_H

#include "base/child.h"
#include "driver/engines/postgresql/copy.h"

struct hf_catch_up_result;

/* Starts zeroed. */
struct hf_catch_up {
    char
        archive[2 * HF_DRIVER_NAME_MAX]; /* CLUSTER/INSTANCE below backup.folder; "" = not in use */
    struct hf_strbuf history;            /* of the other site's timeline */
    uint32_t timeline;
    uint64_t system;
    uint64_t first, next; /* the WAL between these has been fetched */
    uint64_t segment_bytes, retry_ms;
    uint64_t missing; /* `first` of an attempt that ended at a missing segment; 0 = none */
    const struct hf_driver_engine *engine;
    struct hf_child child; /* fetches a batch */
    struct hf_catch_up_result *result;
    char text[HF_DRIVER_TEXT_MAX]; /* progress, or the last failure */
};

/* The value of holdfast.archive, by which a primary names its part of the repository. */
void hf_catch_up_publish(const struct hf_driver_request *request, struct hf_strbuf *out);

enum hf_catch_up_offer { HF_CATCH_UP_IMPOSSIBLE, HF_CATCH_UP_BEGUN, HF_CATCH_UP_UNKNOWN };

/* The source lacks the WAL from `replayed` on. Its connection must be open. */
enum hf_catch_up_offer hf_catch_up_begin(struct hf_catch_up *catch_up, struct hf_source *source,
                                         uint64_t replayed);
/* Never waits. Returns false when the catch-up is over, or has not begun. */
bool hf_catch_up_poll(struct hf_catch_up *catch_up, uint64_t replayed, bool streams);
void hf_catch_up_end(struct hf_catch_up *catch_up);

#endif
