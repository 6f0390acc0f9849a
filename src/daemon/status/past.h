/*
 * past.h - what owners told of their instances before they went silent: their notes go with them,
 * and `why` is asked afterwards. Kept in memory only. Pure.
 */
#ifndef HF_DAEMON_STATUS_PAST_H
#define HF_DAEMON_STATUS_PAST_H

#include <jansson.h>

#include "core/state.h"

/* Of one generation of an instance. */
struct hf_past_told {
    char name[HF_NAME_MAX];
    uint32_t generation;
    uint8_t node;
    bool assumed;             /* the rate of replay behind expected_ms */
    bool stated;              /* the patience */
    uint32_t expected_ms;     /* 0 = not told */
    uint32_t calculated_rate; /* see measure/recovery_model.h; 0 = not reported */
    uint32_t patience_ms;
    uint32_t within_ms; /* as in the specification */
};

/* All zero at first. */
struct hf_past {
    uint64_t left_ms[HF_NODES_MAX];                /* the ring, by the core's clock; 0 = it is in */
    struct hf_past_told told[HF_INSTANCES_MAX][2]; /* the newer one first */
};

/* node has told these notes (daemon/modules/node_report). */
void hf_past_hear(struct hf_past *past, const struct hf_state *state, uint8_t node,
                  const json_t *notes);

/* NULL: nothing was heard, or past is NULL. */
const struct hf_past_told *hf_past_find(const struct hf_past *past, const struct hf_state *state,
                                        uint16_t instance, uint32_t generation, uint8_t node);

#endif
