/*
 * early.c - a takeover that begins before it is decided. (Without reservations: early_power.c.)
 *
 * Happy path: the next in line hears that the owner is dead by all signs, takes the reservation
 * with the generation that the decision is going to have, and goes on as any new owner. The
 * membership changes, the coordinator decides the same, and finds it running. Where the membership
 * does not change, because the old owner was frozen and is back, the early owner's report becomes
 * the decision: the old one has lost its key and clears up. Failure modes: something else is
 * decided, quorum or key are lost, a step fails - what was begun is removed like anything else that
 * is not this node's, and not begun again.
 */
#include "core/early.h"
#include "base/assert.h"
#include "base/planted.h"
#include "core/await.h"
#include "core/case.h"
#include "core/heir.h"
#include "core/inside.h"
#include "core/local.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/size.h"

/* Whether a takeover from that node with that generation is what the state leaves open. What is
 * stranded has no place: what was begun of it would keep another one from its own. */
static bool is_open(const struct hf_instance_state *state, uint8_t from, uint32_t generation)
{
    bool runs = state->owner == from && state->goal == HF_GOAL_RUN;
    bool ran =
        state->owner == HF_NODE_NONE && state->last_owner == from && state->phase != HF_STRANDED;
    return generation == state->generation + 1 && state->wanted && (runs || ran) &&
           state->maintenance == HF_MAINTENANCE_OFF;
}

bool hf_early(const struct hf_core *core, uint16_t i)
{
    const struct hf_early *early = &core->local[i].early;
    if (HF_PLANTED(EARLY_NEVER_ENDS) && early->generation)
        return true;
    return early->generation && core->state.spec.instances[i].name[0] &&
           hf_early_permitted(core, i) &&
           is_open(&core->state.instances[i], early->from, early->generation);
}

/* Something that it starts after would be lost with the same owner. */
static bool comes_after(struct hf_core *core, uint16_t i)
{
    const struct hf_instance_spec *spec = &core->state.spec.instances[i];
    for (unsigned a = 0; a < spec->after_count && !HF_PLANTED(AFTER_FORGOTTEN); a++) {
        uint16_t first = hf_copy_meant(&core->state, spec->after[a]);
        if (core->state.spec.instances[first].name[0] &&
            core->state.instances[first].owner == core->state.instances[i].owner)
            return true;
    }
    return hf_follows_others(core, i);
}

bool hf_early_may_begin(struct hf_core *core, uint16_t i)
{
    const struct hf_local *local = &core->local[i];
    const struct hf_instance_state *state = &core->state.instances[i];
    bool idle = local->inspected && local->phase == HF_OFFLINE && !hf_local_holds(local);
    bool same = state->owner == local->heir.owner && state->generation == local->heir.generation;
    return hf_may_act(core) && idle && same && !comes_after(core, i) && state->phase == HF_ONLINE &&
           local->early.tried != state->generation + 1 && hf_early_settled(core, i) &&
           is_open(state, state->owner, state->generation + 1) &&
           hf_owner_stands(core, state->owner) && hf_heir_now(core, i) == core->config.node;
}

void hf_early_begin(struct hf_core *core, uint16_t i, uint32_t silent_ms)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    if (!hf_early_may_begin(core, i))
        return;
    HF_ASSERT(state->owner < HF_NODES_MAX && state->owner != core->config.node);
    core->local[i].early = (struct hf_early){.generation = state->generation + 1,
                                             .tried = state->generation + 1,
                                             .from = state->owner,
                                             .noticed_ms = core->wall_ms,
                                             .silent_ms = silent_ms};
}

/* The owner may live: it has written nothing for that long, while the disk answered this node. It
 * says itself that it gets no answer, else it is its heartbeat that has ended, or the disk is slow.
 */
void hf_early_without_path(struct hf_core *core, uint16_t i, uint32_t silent_ms)
{
    const struct hf_report *report = &core->reports[i];
    bool says_so = core->report_node[i] == core->local[i].heir.owner &&
                   report->generation == core->local[i].heir.generation &&
                   report->flags & HF_REPORT_NO_PATH;
    uint32_t limit_ms = core->state.spec.cluster.disk_silence_ms;
    if (!hf_spec_reserves(&core->state.spec, i) || !limit_ms || silent_ms < limit_ms ||
        !(says_so || HF_PLANTED(SILENCE_IS_NO_PATH)))
        return;
    uint32_t before = core->local[i].early.generation;
    hf_early_begin(core, i, silent_ms);
    core->local[i].early.no_path |= core->local[i].early.generation != before;
}

/* Others that are at this node, or come with it from the same owner. */
static bool has_company(const struct hf_core *core, uint16_t i)
{
    uint8_t self = core->config.node;
    for (uint16_t j = 0; j < core->state.instance_end; j++) {
        const struct hf_instance_state *other = &core->state.instances[j];
        bool comes = other->owner == core->local[i].early.from && core->heir[j] == self;
        if (j != i && core->state.spec.instances[j].name[0] &&
            (other->owner == self || other->target == self || comes))
            return true;
    }
    return false;
}

bool hf_local_degraded(const struct hf_core *core, uint16_t i)
{
    if (!hf_early(core, i))
        return hf_is_degraded(&core->state, i);
    return hf_has_profile(&core->state.spec.instances[i]) &&
           (has_company(core, i) || hf_is_too_big(&core->state, i, core->config.node));
}

/* A node says what it has begun; what it no longer says is over. */
void hf_ahead_told(struct hf_core *core, uint8_t node, const struct hf_report *report)
{
    HF_ASSERT(node < HF_NODES_MAX && report->instance < HF_INSTANCES_MAX);
    struct hf_ahead *ahead = &core->ahead[report->instance];
    if (report->flags & HF_REPORT_EARLY)
        *ahead = (struct hf_ahead){.generation = report->generation,
                                   .node = node,
                                   .phase = report->phase,
                                   .noticed_ms = report->noticed_ms,
                                   .silent_ms = report->silent_ms,
                                   .no_path = report->flags & HF_REPORT_PATH_LOST};
    else if (ahead->node == node)
        ahead->generation = 0;
}

struct hf_reason hf_early_reason(uint8_t from, uint8_t seen_by, uint32_t silent_ms, bool no_path)
{
    struct hf_reason reason =
        hf_reason_node(no_path ? HF_REASON_DISK_LOST : HF_REASON_HEARTBEAT_STOPPED, from);
    reason.node2 = seen_by;
    reason.number = silent_ms;
    return reason;
}

/* By reservation, or as the state named it. */
static bool holds_by_right(const struct hf_core *core, uint16_t i, uint8_t node)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    return hf_spec_reserves(&core->state.spec, i) || (state->heir == node && !state->heir_over);
}

static uint8_t left_by(const struct hf_instance_state *state)
{
    return state->owner == HF_NODE_NONE ? state->last_owner : state->owner;
}

uint8_t hf_ahead_at(const struct hf_core *core, uint16_t i)
{
    const struct hf_ahead *ahead = &core->ahead[i];
    const struct hf_instance_state *state = &core->state.instances[i];
    uint8_t from = left_by(state);
    bool holds =
        ahead->phase == HF_MOUNTING || ahead->phase == HF_RECOVERING || ahead->phase == HF_ONLINE;
    bool open = ahead->generation && holds && ahead->node != from &&
                is_open(state, from, ahead->generation) && holds_by_right(core, i, ahead->node);
    return open && hf_node_obstacle(core, i, ahead->node) == HF_REASON_NONE ? ahead->node
                                                                            : HF_NODE_NONE;
}

/* The coordinator: somebody holds the disk already, and runs it. True: that was decided, where the
 * arrangement, which knows of it, has it there. */
bool hf_case_ahead(const struct hf_case *v)
{
    const struct hf_ahead *ahead = &v->core->ahead[v->i];
    uint8_t node = hf_ahead_at(v->core, v->i), from = left_by(v->state);
    struct hf_reason reason;
    if (node == HF_NODE_NONE || v->core->arrange.node[v->i] != node ||
        !hf_case_room_now(v, node, &reason))
        return false;
    struct hf_change change = hf_case_change(v, HF_CHANGE_ASSIGN, HF_REASON_NONE);
    change.reason = hf_early_reason(from, node, ahead->silent_ms, ahead->no_path);
    change.flags = ahead->no_path ? HF_FLAG_FAILOVER : 0;
    change.noticed_ms = ahead->noticed_ms;
    hf_case_assign(v, &change, node);
    return true;
}
