/* test_health_world.h - a promotion in the world of test_copies_world.h. */
#ifndef TEST_HEALTH_WORLD_H
#define TEST_HEALTH_WORLD_H

#include "base/assert.h"
#include "test_copies_world.h"

/* msgbox stops at now_ms. The replica is promoted wait_ms later and is online a second after that,
 * which is the returned time. A requested promotion without a wait is a switchover. */
static inline uint64_t world_promote(struct hf_state *state, uint64_t now_ms,
                                     enum hf_reason_code why, uint64_t wait_ms)
{
    bool planned = why == HF_REASON_REQUESTED_PROMOTION && !wait_ms;
    struct hf_change changes[] = {
        {.instance = MSGBOX,
         .phase = HF_COPY_GIVE_WAY,
         .number = COPY,
         .flags = planned ? HF_FLAG_PLANNED : 0,
         .reason = hf_reason_make(why)},
        {.instance = COPY,
         .phase = HF_COPY_PROMOTE,
         .reason = {.code = HF_REASON_PROMOTED, .instance = MSGBOX},
         .choice = {.code = planned ? HF_REASON_FOLLOWS_NOW : HF_REASON_SUPERSEDED,
                    .instance = COPY}},
        {.instance = COPY, .phase = HF_COPY_GO}};
    struct hf_change online = {.type = HF_CHANGE_PHASE,
                               .instance = MSGBOX,
                               .phase = HF_ONLINE,
                               .generation = state->instances[MSGBOX].generation};
    struct hf_change stopped = {.type = HF_CHANGE_CLEARED,
                                .instance = MSGBOX,
                                .reason = hf_reason_node(HF_REASON_NODE_LOST, DB3)};
    state->index++;
    HF_ASSERT(hf_instance_apply(state, &online, now_ms - 10000));
    HF_ASSERT(hf_instance_apply(state, &stopped, now_ms));
    now_ms += wait_ms;
    for (size_t c = 0; c < sizeof(changes) / sizeof(changes[0]); c++) {
        changes[c].type = HF_CHANGE_COPY;
        changes[c].node = HF_NODE_NONE;
        HF_ASSERT(hf_copy_apply(state, &changes[c], now_ms));
    }
    online.instance = COPY;
    HF_ASSERT(hf_instance_apply(state, &online, now_ms + 1000));
    return now_ms + 1000;
}

#endif
