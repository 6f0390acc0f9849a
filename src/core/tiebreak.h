/*
 * tiebreak.h - when a decision about a replicated instance is recorded safely.
 *
 * Normally a majority of the nodes must store it. Two nodes with a witness host have no third disk,
 * so after they part, at most one of them earns the right to record decisions alone: the one that
 * holds the witness's vote throughout a fixed period. A node that has restarted or stood still
 * cannot know when that period was, and never earns the right.
 */
#ifndef HF_CORE_TIEBREAK_H
#define HF_CORE_TIEBREAK_H

#include <stdbool.h>
#include <stdint.h>

enum hf_tie { HF_TIE_LOST, HF_TIE_TOGETHER, HF_TIE_OPEN, HF_TIE_WON };

struct hf_tiebreak {
    uint8_t state; /* enum hf_tie */
    uint64_t parted_ms;
    uint64_t epoch; /* in which it was won */
    uint64_t index; /* of the decision that opens the next epoch */
};

struct hf_core;

/* Call at every step, after the quorum was updated. */
void hf_tiebreak_run(struct hf_core *core);
/* An administrator has forced a decision. */
void hf_tiebreak_grant(struct hf_core *core);
/* The winner opens a new epoch and the other node does not, so the winner's state is the newer. */
bool hf_tiebreak_keeps_epoch(const struct hf_core *core);
bool hf_tiebreak_needs_epoch(const struct hf_core *core);
/* Whether this node may earn that right within seconds. */
bool hf_tiebreak_is_pending(const struct hf_core *core);

bool hf_group_can_record(const struct hf_core *core);
bool hf_group_is_recorded(const struct hf_core *core, uint64_t index);

#endif
