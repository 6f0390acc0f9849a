/* copy_progress.h - distinguishes a slow replica from one that has stopped. */
#ifndef HF_DRIVER_SERVER_COPY_PROGRESS_H
#define HF_DRIVER_SERVER_COPY_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>

/* Follows one log position of one replica. Starts zeroed. Times are monotonic. */
struct hf_copy_progress {
    uint64_t due, due_ms; /* the next position to reach, and when the primary had it */
    uint64_t took_ms;     /* how long the previous one was seen to be outstanding */
    uint64_t lag_ms;      /* how far the replica is behind, at least */
    uint64_t activity;
    uint64_t moved_ms; /* when the replica last advanced, or had nothing to do */
    uint64_t polled_ms;
    bool measured; /* it has reached a due position, so a small lag_ms is meaningful */
};

/* Call at every poll. activity is any number that changes when the replica advances. */
static inline void hf_copy_progress_note(struct hf_copy_progress *p, uint64_t target,
                                         uint64_t reached, uint64_t activity, uint64_t now_ms)
{
    bool level = reached >= target, arrived = level || reached >= p->due;
    if (arrived || activity != p->activity)
        p->moved_ms = now_ms;
    if (arrived) {
        p->measured = level || p->polled_ms;
        p->took_ms = level ? 0 : p->polled_ms - p->due_ms;
        p->due = target;
        p->due_ms = now_ms;
    }
    p->lag_ms = now_ms - p->due_ms > p->took_ms ? now_ms - p->due_ms : p->took_ms;
    p->activity = activity;
    p->polled_ms = now_ms;
}

#endif
