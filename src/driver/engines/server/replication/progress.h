/* progress.h - distinguishes a slow replica from one that has stopped. */
#ifndef HF_DRIVER_SERVER_REPLICATION_PROGRESS_H
#define HF_DRIVER_SERVER_REPLICATION_PROGRESS_H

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
void hf_copy_progress_note(struct hf_copy_progress *p, uint64_t target, uint64_t reached,
                           uint64_t activity, uint64_t now_ms);

/* Starts zeroed. */
struct hf_copy_slowness {
    uint64_t excess_ms; /* time with delayed commits, minus time without */
    uint64_t polled_ms;
    bool slow;
};

#define HF_COPY_SLOW_TEXT                                                                          \
    "commits are slow because they wait for replica %s; check its disk, load and network"

/* Call at every poll. Returns whether the replica has delayed commits most of the time, for 5 s or
 * more. */
bool hf_copy_slowness_note(struct hf_copy_slowness *s, bool delays, uint64_t now_ms);

#endif
