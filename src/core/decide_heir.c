/*
 * decide_heir.c - where no reservation fences, the state names who may take over before that is
 * decided: one node for an instance, its heir.
 *
 * Happy path: while all is quiet the coordinator names whoever it would choose if the owner were
 * lost (heir.c). That node may begin once it has seen the owner switched off (early_power.c).
 * What makes it safe: such a disk is written by whoever mounts it. So nothing starts anywhere else
 * before the permission has ended and the heir, who is told by a decision like everybody, has said
 * that it holds nothing by it, or is fenced itself: it may have begun, and been cut off or frozen.
 */
#include "base/assert.h"
#include "base/planted.h"
#include "core/await.h"
#include "core/case.h"
#include "core/decision.h"
#include "core/heir.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/power.h"

/* Whether a heir who is gone, or has said so, cannot have it any more. */
static bool has_yielded(struct hf_core *core, uint16_t i)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    if (HF_PLANTED(HEIR_NOT_ASKED))
        return true;
    HF_ASSERT(state->heir < HF_NODES_MAX);
    if (hf_up_nodes(core) & hf_bit(state->heir))
        return state->heir_over && core->yields[i] == state->heir_order;
    return hf_node_lost(core, state->heir) &&
           hf_fence_missing(core, i, state->heir) == HF_FENCE_DONE;
}

bool hf_heir_allows(struct hf_core *core, uint16_t i, uint8_t node)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    return state->heir == HF_NODE_NONE || state->heir == node ||
           hf_spec_reserves(&core->state.spec, i) || has_yielded(core, i);
}

static void name_heir(struct hf_core *core, uint16_t i, uint8_t node, uint32_t flags,
                      struct hf_proposal *proposal)
{
    HF_ASSERT(node == HF_NODE_NONE || node != core->state.instances[i].owner);
    struct hf_change change = hf_change_make(HF_CHANGE_HEIR, HF_REASON_NONE);
    change.instance = i;
    change.generation = core->state.instances[i].generation;
    change.node = node;
    change.flags = flags;
    hf_propose(proposal, &change);
}

void hf_heir_revoke(const struct hf_case *v)
{
    if (v->state->heir != HF_NODE_NONE && !v->state->heir_over)
        name_heir(v->core, v->i, HF_NODE_NONE, 0, v->proposal);
}

/* Nobody, where it would be of no use: no agent comes first, or it would have to wait. */
static uint8_t wanted(const struct hf_core *core, uint16_t i)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    const struct hf_cluster_spec *cluster = &core->state.spec.cluster;
    uint8_t owner = state->owner, heir = core->heir[i];
    bool runs = state->wanted && state->goal == HF_GOAL_RUN && state->phase == HF_ONLINE &&
                hf_owner_stands(core, owner);
    if (!runs || !cluster->heartbeat_ms || hf_spec_reserves(&core->state.spec, i) ||
        !hf_spec_on_array(&core->state.spec.instances[i]) || heir == HF_NODE_NONE ||
        heir == owner || !(hf_up_nodes(core) & hf_bit(heir)))
        return HF_NODE_NONE;
    return hf_power_at_once(core, owner, heir) ? heir : (uint8_t)HF_NODE_NONE;
}

void hf_propose_heirs(struct hf_core *core, struct hf_proposal *proposal)
{
    if (core->heirs_ms || core->heirs_stale)
        return; /* they are being worked out */
    for (unsigned k = 0; k < core->order_count && !proposal->full; k++) {
        uint16_t i = core->order[k];
        const struct hf_instance_state *state = &core->state.instances[i];
        uint8_t heir = wanted(core, i);
        if (state->heir == heir && !state->heir_over)
            continue;
        if (state->heir == HF_NODE_NONE || has_yielded(core, i))
            name_heir(core, i, heir, HF_FLAG_ON, proposal);
        else if (!state->heir_over)
            name_heir(core, i, HF_NODE_NONE, 0, proposal);
    }
}
