/* promotion.h - what history records about a replica's promotion. Its cause and the start of the
 * outage are in the records of the former primary. */
#ifndef HF_DAEMON_WORDS_PROMOTION_H
#define HF_DAEMON_WORDS_PROMOTION_H

#include <jansson.h>

#include "core/state.h"

struct hf_promotion {
    uint64_t record; /* the number of its history record */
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

/* Returns false unless the instance's last start before the n-th record was such a promotion, or
 * followed one after which it had not come online. */
bool hf_promotion_before(const struct hf_state *state, uint16_t instance, uint64_t n,
                         struct hf_promotion *ret);

/* Whether the reason is that of a promotion within this cluster. */
bool hf_reason_is_promotion(uint16_t code);

/* Like hf_reason_text, hf_json_reason and hf_json_cause, for a reason of `instance`. A promoted
 * member may have replaced no other: it was elected again, or the primary's node was removed. */
void hf_own_reason_text(const struct hf_reason *reason, const struct hf_spec *spec,
                        uint16_t instance, char *text, size_t room);
json_t *hf_own_reason_json(const struct hf_reason *reason, const struct hf_spec *spec,
                           uint16_t instance);
json_t *hf_own_cause_json(const struct hf_reason *cause, const struct hf_spec *spec,
                          uint16_t instance);

#endif
