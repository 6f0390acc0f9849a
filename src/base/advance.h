/*
 * advance.h - tracks work that grows with the data, such as a replay, a checkpoint or a transfer.
 *
 * Such work has no deadline. It ends only after it has not advanced for some time (I20).
 * Times are monotonic milliseconds.
 */
#ifndef HF_BASE_ADVANCE_H
#define HF_BASE_ADVANCE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define HF_ADVANCE_UNKNOWN UINT64_MAX

/* Starts zeroed. */
struct hf_advance {
    uint64_t done, total; /* total 0 = not known */
    uint64_t moved_ms;    /* when done last changed, or the first sample was taken */
    /* The rate counts from the older of two samples, which are replaced in turn. */
    struct hf_advance_sample {
        uint64_t done, at_ms;
    } older, newer;
    uint64_t sampled_ms;
    bool started;
};

/* Call at every poll. A lower `done` than before means that the work has begun again. */
void hf_advance_note(struct hf_advance *advance, uint64_t done, uint64_t total, uint64_t now_ms);

/* The time at which the work counts as stalled, unless it advances before. */
uint64_t hf_advance_due_ms(const struct hf_advance *advance, uint64_t limit_ms);

/* Units per second over the last 10 to 20 s, or HF_ADVANCE_UNKNOWN before the second sample. */
uint64_t hf_advance_rate(const struct hf_advance *advance);

/* The time that the rest takes at that rate, or HF_ADVANCE_UNKNOWN. */
uint64_t hf_advance_left_ms(const struct hf_advance *advance);

/* For units of bytes: "1.2 GiB of 5 GiB, about 3 min left". Leaves out what is not known. */
void hf_advance_text(const struct hf_advance *advance, char *ret, size_t size);

/* For other units: "24 %, about 3 min left". The total must be known. */
void hf_advance_share_text(const struct hf_advance *advance, char *ret, size_t size);

#endif
