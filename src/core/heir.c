/*
 * heir.c - who takes over what a node runs, if that node were lost now?
 *
 * The coordinator's own answer, worked out by every member from the same state and reports, so that
 * one of them may begin before it is decided. Only where the simple rule serves all: what the
 * optimiser would have to move for it is better decided once. Worked out a moment after something
 * has changed, one owner a step, so that no step gets long.
 */
#include "core/heir.h"
#include "base/assert.h"
#include "core/actions.h"
#include "core/arrange.h"
#include "core/case.h"
#include "core/decide.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/node_set.h"

#define SETTLE_MS 500u

/* Into core->arrange: everybody's place without that node. Whether the simple rule has one for all.
 */
static bool arrange_without(struct hf_core *core, uint8_t node)
{
    HF_ASSERT(node < HF_NODES_MAX);
    uint64_t synced = core->synced, members = core->membership.members;
    uint64_t wake_ms = core->out->wake_ms;
    struct hf_away away = core->away[node];
    core->synced &= ~hf_bit(node);
    core->membership.members &= ~hf_bit(node);
    core->away[node] = (struct hf_away){true, true, core->now_ms, core->wall_ms, 0};
    hf_order_instances(core);
    bool all = hf_arrange_simply(core);
    core->synced = synced;
    core->membership.members = members;
    core->away[node] = away;
    core->out->wake_ms = wake_ms; /* nothing that was supposed is waited for */
    return all;
}

static void work_out(struct hf_core *core, uint8_t owner)
{
    struct hf_reason reason;
    bool all = arrange_without(core, owner);
    for (unsigned k = 0; k < core->order_count; k++) {
        uint16_t i = core->order[k];
        if (core->state.instances[i].owner != owner)
            continue;
        struct hf_case v = hf_case_of(core, i, NULL);
        uint8_t to = all ? core->arrange.node[i] : HF_NODE_NONE;
        if (to != HF_NODE_NONE && !hf_case_room_now(&v, to, &reason))
            to = HF_NODE_NONE;
        core->heir[i] = to;
        core->arrange.here[i] = to;
    }
}

uint8_t hf_heir_now(struct hf_core *core, uint16_t i)
{
    work_out(core, core->state.instances[i].owner);
    return core->heir[i];
}

/* Whether it runs something that writes heartbeats. Who would get what this node runs itself only
 * the coordinator has to know, where the state names the heirs (decide_heir.c). */
static bool has_heirs(const struct hf_core *core, uint8_t owner)
{
    bool ours = owner == core->config.node;
    if (ours && hf_coordinator(core) != owner)
        return false;
    for (uint16_t i = 0; i < core->state.instance_end; i++) {
        if (ours && hf_spec_reserves(&core->state.spec, i))
            continue;
        if (core->report_node[i] == owner && core->reports[i].place &&
            core->state.instances[i].owner == owner)
            return true;
    }
    return false;
}

void hf_heirs_run(struct hf_core *core)
{
    if (core->heirs_stale) {
        core->heirs_stale = false;
        core->heirs_next = 0;
        core->heirs_ms = core->now_ms + SETTLE_MS;
    }
    if (!core->heirs_ms || !hf_may_act(core))
        return; /* whatever makes it able to act is an event */
    if (core->now_ms < core->heirs_ms) {
        hf_wake_at(core, core->heirs_ms);
        return;
    }
    uint64_t owners = hf_up_nodes(core);
    for (uint8_t n = core->heirs_next; n < core->state.node_end; n++) {
        if (!(owners & hf_bit(n)) || !has_heirs(core, n))
            continue;
        work_out(core, n);
        core->heirs_next = (uint8_t)(n + 1);
        hf_wake_at(core, core->now_ms);
        return;
    }
    core->heirs_ms = 0;
}
