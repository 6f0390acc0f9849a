/*
 * decide_placement.c - restores apart_from and together_with after a change of primary.
 *
 * Other instances move first, because that does not interrupt the primary. A primary moves only to
 * a node where every rule of its group holds, and nothing is displaced. No move therefore breaks
 * another rule, and the moves end. Without such a node, everything keeps running.
 */
#include "base/planted.h"
#include "core/actions.h"
#include "core/decide_patch.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/lacks.h"
#include "core/maintenance.h"
#include "core/owners.h"
#include "core/placement.h"
#include "core/preparation.h"
#include "core/replication/decide.h"

#define SETTLE_MS 10000U /* after a promotion, before a rule causes the next one */

static bool is_mate(const struct hf_case *v, uint16_t other)
{
    return v->core->relations.leader[other] == v->core->relations.leader[v->i];
}

static bool may_move(const struct hf_core *core, uint16_t i)
{
    const struct hf_state *state = &core->state;
    uint16_t server = hf_spec_is_group(&state->spec.instances[i]) ? hf_copy_leader(state, i) : i;
    return hf_member_runs(core, server) && state->instances[server].copy.turn == HF_TURN_NONE &&
           !hf_in_maintenance(state, i) && !hf_operation_locking(state, i) &&
           !hf_lacks_restart(core, server);
}

/* Whether nothing in the group is starting, stopping or being worked on. */
static bool is_settled(const struct hf_case *v)
{
    for (unsigned k = 0; k < v->core->order_count; k++) {
        uint16_t j = v->core->order[k];
        bool placed = v->core->state.instances[j].owner != HF_NODE_NONE ||
                      hf_placement_node(&v->core->state, j) != HF_NODE_NONE;
        if (is_mate(v, j) && placed && !may_move(v->core, j))
            return false;
    }
    return true;
}

/* That primary moves first, if at all, so that the instance moves only once. */
static bool is_beside_primary(const struct hf_case *v)
{
    const struct hf_state *state = &v->core->state;
    for (uint16_t j = 0; j < state->instance_end; j++) {
        if (hf_spec_is_group(&state->spec.instances[j]) && is_mate(v, j) &&
            hf_placement_node(state, j) == v->state->owner)
            return true;
    }
    return false;
}

/* Moves an instance that is not replicated, with the others of its group. */
static bool move(const struct hf_case *v)
{
    const struct hf_state *state = &v->core->state;
    struct hf_change change = hf_case_change(v, HF_CHANGE_GOAL_STOP, HF_REASON_NONE);
    struct hf_reason rejected;
    change.reason = hf_placement_violation(state, &v->core->relations, v->i);
    if (change.reason.code == HF_REASON_NONE || !is_settled(v) || HF_PLANTED(PRIMARY_NOT_FOLLOWED))
        return false;
    if (change.reason.code == HF_REASON_KEPT_APART) {
        change.node = hf_case_choose(v, v->state->owner, &change);
    } else {
        change.node = change.reason.node;
        change.reason.code = HF_REASON_MOVES_ALONG;
        if (is_beside_primary(v) || hf_case_rejected(v, change.node, false, &rejected))
            return false;
    }
    if (change.node == HF_NODE_NONE || !hf_move_is_prepared(v))
        return false;
    change.noticed_ms = v->core->wall_ms;
    hf_case_move(v, &change);
    return true;
}

/* A shared-disk primary goes to an instance that cannot follow it. */
static bool join_mate(const struct hf_case *v)
{
    for (unsigned k = 0; k < v->core->order_count; k++) {
        uint16_t j = v->core->order[k];
        struct hf_change change = hf_case_change(v, HF_CHANGE_GOAL_STOP, HF_REASON_MOVES_ALONG);
        struct hf_reason rejected;
        change.node = hf_placement_node(&v->core->state, j);
        if (!is_mate(v, j) || change.node == HF_NODE_NONE || change.node == v->state->owner ||
            !is_settled(v) || hf_case_rejected(v, change.node, false, &rejected))
            continue;
        if (!hf_move_is_prepared(v))
            return false;
        change.reason.instance = j;
        change.noticed_ms = v->core->wall_ms;
        hf_case_move(v, &change);
        return true;
    }
    return false;
}

/* The node on which the group's primaries can meet every rule; that of the anchor if possible. */
static uint8_t meeting_node(const struct hf_core *core, uint16_t anchor)
{
    uint8_t from = hf_placement_node(&core->state, anchor), nodes[HF_NODES_MAX];
    uint8_t best = HF_NODE_NONE;
    if (hf_placement_conflict(core, anchor, from).code == HF_REASON_NONE)
        return from;
    for (unsigned k = 0, count = hf_owners_order(&core->state, anchor, from, nodes); k < count;
         k++) {
        uint16_t member = hf_copy_member_on(&core->state, anchor, nodes[k]);
        if (hf_switchover_obstacle(core, anchor, nodes[k]).code != HF_REASON_NONE ||
            !hf_copy_may_vote(&core->state, member) ||
            hf_placement_conflict(core, anchor, nodes[k]).code != HF_REASON_NONE)
            continue;
        if (best == HF_NODE_NONE ||
            hf_placement_tiebreak(core, member, hf_copy_member_on(&core->state, anchor, best))
                    .code != HF_REASON_NONE)
            best = nodes[k];
    }
    return best;
}

/* A rule must not return a primary to a node where it keeps failing, or repeat a failed switchover.
 */
static bool failed_too_often(const struct hf_case *v, uint8_t node)
{
    const struct hf_takeover *last = &v->state->takeover;
    bool failed = last->cause.code == HF_REASON_SWITCHOVER_UNDONE ||
                  (hf_reason_is_failure(last->cause.code) && last->from == node);
    if (!failed || hf_case_failovers_left(v))
        return false;
    hf_wake_at(v->core, v->core->now_ms + SETTLE_MS);
    return true;
}

static bool switch_over(const struct hf_case *v)
{
    struct hf_core *core = v->core;
    uint16_t anchor = hf_placement_anchor(&core->state, &core->relations, v->i);
    uint8_t from = hf_placement_node(&core->state, v->i);
    if (from == HF_NODE_NONE || hf_copy_is_standby(&core->state, v->i) || !is_settled(v) ||
        HF_PLANTED(PRIMARY_NEVER_YIELDS))
        return false;
    uint8_t node = meeting_node(core, anchor);
    struct hf_replication g = hf_replication_of(core, v->i, v->proposal);
    if (node == HF_NODE_NONE || node == from || failed_too_often(v, node) ||
        !hf_replication_elapsed(&g, g.lead->copy.since_ms, SETTLE_MS))
        return false;
    struct hf_reason why = hf_placement_conflict(core, v->i, from);
    if (why.code == HF_REASON_NONE)
        why = hf_placement_violation(&core->state, &core->relations, v->i);
    if (why.code == HF_REASON_NONE) /* the anchor moves first */
        return false;
    return hf_switch_over_for(&g, node, &why);
}

void hf_propose_placement(struct hf_core *core, struct hf_proposal *proposal)
{
    const struct hf_relations *relations = &core->relations;
    if (!relations->any_primary)
        return;
    for (unsigned k = core->order_count; k-- > 0;) {
        struct hf_case v = hf_case_of(core, core->order[k], proposal);
        if (!relations->primary[v.i] && move(&v))
            return;
    }
    if (hf_patch_moves_alone(&core->state))
        return;
    for (unsigned k = core->order_count; k-- > 0;) {
        struct hf_case v = hf_case_of(core, core->order[k], proposal);
        if (!relations->primary[v.i] || hf_placement_node(&core->state, v.i) == HF_NODE_NONE)
            continue;
        if (hf_spec_is_group(v.spec) ? switch_over(&v) : move(&v) || join_mate(&v))
            return;
    }
}
