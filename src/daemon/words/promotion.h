/* promotion.h - what history records about a replica's promotion. Its cause and the start of the
 * outage are in the records of the former primary. */
#ifndef HF_DAEMON_WORDS_PROMOTION_H
#define HF_DAEMON_WORDS_PROMOTION_H

#include "core/state.h"

struct hf_promotion {
    bool planned;
    bool undated;           /* the outage began at an unknown time */
    uint16_t former;        /* the former primary */
    uint8_t from;           /* the node on which it last served, or HF_NODE_NONE */
    struct hf_reason cause; /* why it stopped serving */
    uint64_t served_ms;     /* wall clock: it is known to have served until at least then */
    uint64_t lost_ms;       /* wall clock: the first record of its outage */
};

/* Returns false unless the n-th record promotes a replica in place of a primary of this cluster. */
bool hf_promotion_at(const struct hf_state *state, uint64_t n, struct hf_promotion *ret);

/* Returns false unless the instance's last start before the n-th record was such a promotion. */
bool hf_promotion_before(const struct hf_state *state, uint16_t instance, uint64_t n,
                         struct hf_promotion *ret);

#endif
