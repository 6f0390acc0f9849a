/*
 * pauses.h - when this computer stood still: how it is seen, and what is kept of it. Pure.
 *
 * Two signs: a look at the clock comes late, or the hypervisor kept a processor from it (steal
 * time). Kept is the longest pause of each of the last 24 thirds of a day, so that a weekly backup
 * is still known when it comes again.
 */
#ifndef HF_DAEMON_PAUSES_H
#define HF_DAEMON_PAUSES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define HF_PAUSES_KEPT 24u
#define HF_PAUSES_SPAN_MS (8 * 3600 * UINT64_C(1000))
#define HF_PAUSES_LOOK_MS 250u /* between two looks at the clock */
/* Of a virtual machine: there each wake-up is dear, and a pause of that length is borne unseen. */
#define HF_PAUSES_VIRTUAL_LOOK_MS 500u
#define HF_PAUSES_CPUS 256u
#define HF_PAUSES_LINE 27u
#define HF_PAUSES_TEXT (HF_PAUSES_KEPT * HF_PAUSES_LINE + 1)

struct hf_pause {
    uint64_t wall_ms;
    uint32_t ms; /* 0 = none */
};

struct hf_pauses {
    struct hf_pause kept[HF_PAUSES_KEPT];
};

/* The longest that it can have stood still, when it has slept so long between two looks that were
 * to be look_ms apart; 0 = too short to matter. */
uint32_t hf_pause_of_sleep(uint64_t slept_ms, uint64_t look_ms);

/* Of each processor, in ticks, as it was read last. Begins with zeros. */
struct hf_steal {
    unsigned count;
    uint64_t ticks[HF_PAUSES_CPUS];
};

/* The most that was taken from one processor since the look a second ago, by the text of
 * /proc/stat; 0 = too little to matter, or not known. */
uint32_t hf_pause_of_steal(struct hf_steal *steal, const char *stat, long ticks_per_second);

/* Whether it is kept. */
bool hf_pauses_add(struct hf_pauses *pauses, uint64_t wall_ms, uint32_t ms);

/* Drops what is too old, or of a clock that was far ahead. Returns the longest that is left. */
struct hf_pause hf_pauses_recent(struct hf_pauses *pauses, uint64_t wall_ms);

/* As text of one length, a line each: wall clock and pause in ms. Reading skips what is none. */
void hf_pauses_write(const struct hf_pauses *pauses, char text[HF_PAUSES_TEXT]);
void hf_pauses_read(struct hf_pauses *pauses, const char *text);

#endif
