/* state_power.c - what the state says of the power of a node that is lost, or was. */
#include <string.h>

#include "base/assert.h"
#include "base/planted.h"
#include "core/hash.h"
#include "core/state.h"

void hf_power_left(struct hf_node_state *node)
{
    node->power = HF_POWER_LEFT;
    node->power_level = 0;
    node->power_by = HF_NODE_NONE;
    node->power_order = node->power_tried = node->power_retry_ms = 0;
    memset(node->power_text, 0, sizeof(node->power_text));
}

/* Only of a node that is away or, with HF_FLAG_ON, stuck; once all have failed, what fails again is
 * no news. */
bool hf_power_apply(struct hf_state *state, const struct hf_change *change, bool *ret_news)
{
    HF_ASSERT(change->node < HF_NODES_MAX);
    struct hf_node_state *node = &state->nodes[change->node];
    if (!state->spec.nodes[change->node].name[0] || node->up != !!(change->flags & HF_FLAG_ON) ||
        change->phase >= HF_POWERS)
        return false;
    bool worked = change->flags & HF_FLAG_FENCED || change->reason.code == HF_REASON_PATH_IS_SHUT ||
                  change->reason.code == HF_REASON_PATH_IS_OPEN;
    bool again = node->power_retry_ms && !worked;
    state->hash ^= hf_hash_node(state, change->node);
    node->power = change->phase;
    node->power_level = (uint8_t)change->generation;
    node->power_by = change->number < HF_NODES_MAX ? (uint8_t)change->number : HF_NODE_NONE;
    node->power_order = state->index;
    node->power_tried = change->key;
    node->power_retry_ms = change->noticed_ms;
    node->fenced = node->fenced || change->flags & HF_FLAG_FENCED;
    if (change->text[0] || change->flags & HF_FLAG_FENCED)
        memcpy(node->power_text, change->text, sizeof(node->power_text));
    state->hash ^= hf_hash_node(state, change->node);
    *ret_news = !again && change->reason.code != HF_REASON_NONE;
    return true;
}

uint32_t hf_watchdog_ms(const struct hf_state *state, uint8_t n)
{
    const struct hf_node_state *node = &state->nodes[n];
    uint32_t stated_ms = state->spec.cluster.watchdog_ms;
    uint32_t least_ms = node->reason.number <= UINT8_MAX ? (uint32_t)node->reason.number * 1000 : 0;
    if (!stated_ms || !(node->watchdog || least_ms))
        return 0;
    return least_ms > stated_ms && !HF_PLANTED(WATCHDOG_AS_STATED) ? least_ms : stated_ms;
}
