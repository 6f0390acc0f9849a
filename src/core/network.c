/*
 * network.c - which node has the public network, over which clients come?
 *
 * Each node watches its own (a stream that is of no instance) and tells the others. What they know
 * is soft, like every report. An instance with an address leaves a node for it only when another
 * node that may run it has more of it, and had for a moment: when a switch dies that all hang on,
 * nobody has more than the others, and everything stays where it is.
 */
#include "core/network.h"
#include "base/planted.h"
#include "core/actions.h"
#include "core/case.h"
#include "core/inside.h"
#include "core/lacks.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/times.h"

#define LOOK_MS 300u /* three in silence: known before corosync has a new ring */
#define RETRY_MS 5000u
#define LAST_RESORT_MS 60000u /* then the others are tried again */
#define SETTLE_MS 3000u       /* what hits all nodes is not seen by all at the same moment */

/* Without a regime nobody reports. After long, the first decision comes before the news. */
static void note_silence(struct hf_core *core)
{
    if (core->network_mute_ms && core->now_ms >= core->network_mute_ms + SETTLE_MS)
        core->network_void_ms = core->now_ms - SETTLE_MS + 1;
    if (core->synced_self)
        core->network_mute_ms = 0;
    else if (!core->network_mute_ms)
        core->network_mute_ms = core->now_ms + 1;
}

void hf_network_watch(struct hf_core *core)
{
    const struct hf_node_spec *self = &core->state.spec.nodes[core->config.node];
    note_silence(core);
    for (uint8_t n = 0; n < core->state.node_end; n++) {
        if (core->now_ms < core->network_since_ms[n] + SETTLE_MS)
            hf_wake_at(core, core->network_since_ms[n] + SETTLE_MS);
    }
    if (core->network_version != core->state.config_version)
        hf_emit_cancel(core, &core->network_id); /* there may be other neighbours */
    if (core->network_id || !core->synced_self || !self->public_address[0])
        return;
    if (core->now_ms < core->network_retry_ms) {
        hf_wake_at(core, core->network_retry_ms);
        return;
    }
    core->network_version = core->state.config_version;
    struct hf_action *action = hf_emit(core, HF_ACTION_STEP);
    action->step = HF_STEP_NETWORK;
    action->instance = HF_INSTANCE_NONE;
    action->interval_ms = LOOK_MS;
    action->id = core->network_id = ++core->next_id << 16 | HF_INSTANCE_NONE;
    action->reason = hf_reason_make(HF_REASON_NONE);
}

static uint8_t level_of(uint8_t status)
{
    if (status == HF_STEP_OK)
        return HF_NETWORK_WHOLE;
    if (status == HF_STEP_NO_ANSWER)
        return HF_NETWORK_SILENT;
    return status == HF_STEP_ADDRESS ? HF_NETWORK_GONE : HF_NETWORK_UNKNOWN;
}

void hf_network_seen(struct hf_core *core, const struct hf_event_step *step)
{
    uint8_t level = level_of(step->status);
    if (step->id != core->network_id)
        return;
    if (!step->more) {
        core->network_id = 0;
        core->network_retry_ms = core->now_ms + RETRY_MS;
    }
    core->network_report |= level != core->network_own;
    core->network_own = level;
}

void hf_network_told(struct hf_core *core, uint8_t node, uint8_t level)
{
    if (level > HF_NETWORK_WHOLE)
        level = HF_NETWORK_UNKNOWN;
    if (core->network[node] != level)
        core->network_since_ms[node] = core->now_ms;
    if (core->network[node] != level || core->network_told_ms[node] < core->network_void_ms)
        core->heirs_stale = true;
    core->network_told_ms[node] = core->now_ms;
    core->network[node] = level;
}

bool hf_network_matters(const struct hf_core *core, uint16_t i)
{
    const struct hf_instance_spec *spec = &core->state.spec.instances[i];
    return (spec->address[0] || spec->copies.follows || hf_spec_listens_on_node(spec)) &&
           spec->health.level >= 3;
}

/* What hits all nodes, or ends for all, is not seen by all at the same moment. Of itself a node may
 * know better than what was heard of it: its word is on its way, perhaps until there is a new ring.
 */
static bool settled(const struct hf_core *core, uint8_t node)
{
    bool overtaken = node == core->config.node && core->network_own != core->network[node];
    bool old = core->network_told_ms[node] < core->network_void_ms;
    return !overtaken && !old && core->now_ms >= core->network_since_ms[node] + SETTLE_MS;
}

/* Whether it could be given to a node, as far as the node is concerned. */
static bool in_service(const struct hf_core *core, uint16_t i, uint8_t node)
{
    const struct hf_node_state *state = &core->state.nodes[node];
    uint64_t failed = core->state.instances[i].excluded | core->unclean[i];
    if (node == core->state.instances[i].owner)
        failed = 0; /* it runs there: of course something of it is there */
    return hf_up_nodes(core) & hf_bit(node) && state->joined_epoch && !state->drained &&
           !state->quarantined && !(failed & hf_bit(node)) &&
           hf_lacks(core, i, node) == HF_REASON_NONE;
}

bool hf_network_worse(const struct hf_core *core, uint16_t i, uint8_t node)
{
    uint8_t level = core->network[node];
    if (level == HF_NETWORK_UNKNOWN || level == HF_NETWORK_WHOLE || !hf_network_matters(core, i))
        return false;
    if (!settled(core, node))
        return false;
    if (HF_PLANTED(NETWORKS_NOT_COMPARED))
        return true;
    uint64_t possible = hf_spec_possible(&core->state.spec, &core->state.spec.instances[i]);
    for (uint8_t n = 0; n < core->state.node_end; n++) {
        if (n != node && possible & hf_bit(n) && core->network[n] > level && settled(core, n) &&
            in_service(core, i, n))
            return true;
    }
    return false;
}

/* It has just failed on those that have more, and was given to this one in spite of what it lacks.
 */
static bool is_last_resort(struct hf_core *core, uint16_t i)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    const struct hf_takeover *takeover = &state->takeover;
    uint64_t ago_ms =
        core->wall_ms > takeover->decided_ms ? core->wall_ms - takeover->decided_ms : 0;
    if (takeover->from == takeover->to || !hf_reason_is_failure(takeover->cause.code) ||
        hf_is_ahead(takeover->decided_ms, core->wall_ms) || ago_ms >= LAST_RESORT_MS ||
        core->now_ms < core->network_since_ms[state->owner] + SETTLE_MS + ago_ms)
        return false;
    hf_wake_at(core, core->now_ms + LAST_RESORT_MS - ago_ms);
    return true;
}

bool hf_network_leaves(struct hf_core *core, uint16_t i)
{
    return hf_network_worse(core, i, core->state.instances[i].owner) && !is_last_resort(core, i);
}
