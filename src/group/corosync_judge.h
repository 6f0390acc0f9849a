/*
 * corosync_judge.h - whether corosync takes timings, by its own parser: `corosync -t`.
 *
 * It is given our totem section in a file in memory, for one node on the loopback address and
 * without a key. It ends before it locks, listens or sends, and reads nothing of /etc/corosync: so
 * anybody may ask, beside a corosync that runs.
 */
#ifndef HF_GROUP_COROSYNC_JUDGE_H
#define HF_GROUP_COROSYNC_JUDGE_H

#include <stdint.h>

#include "base/error.h"

enum hf_corosync_verdict {
    HF_COROSYNC_TAKES,
    HF_COROSYNC_REFUSES_TOKEN,
    HF_COROSYNC_REFUSES_CONSENSUS, /* and takes the token */
    HF_COROSYNC_NOT_ASKED,         /* it is not installed, hangs, or refuses the defaults too */
};

/* Waits for corosync: some milliseconds, 15 s at most. consensus_ms: 0 = not stated. After a
 * refusal why has corosync's words; it may be NULL. */
enum hf_corosync_verdict hf_corosync_judge(uint32_t token_ms, uint32_t consensus_ms,
                                           struct hf_error *why);

/* Of a refusal: "corosync refuses timings.token of 100ms". */
void hf_corosync_refusal(enum hf_corosync_verdict verdict, uint32_t token_ms, uint32_t consensus_ms,
                         struct hf_error *ret);

#endif
