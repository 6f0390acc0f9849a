/* placement.c - evaluates the placement rules that involve a primary. */
#include "core/placement.h"

#include "base/planted.h"
#include "core/demand.h"
#include "core/inside.h"
#include "core/maintenance.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/replication/decide.h"
#include "core/tiebreak.h"

static bool is_group(const struct hf_state *state, uint16_t i)
{
    return hf_spec_is_group(&state->spec.instances[i]);
}

static const struct hf_instance_state *leader_of(const struct hf_state *state, uint16_t i)
{
    return &state->instances[hf_copy_leader(state, i)];
}

static struct hf_reason because(enum hf_reason_code code, uint16_t other, uint8_t node)
{
    struct hf_reason reason = hf_reason_node(code, node);
    reason.instance = other;
    return reason;
}

bool hf_has_relations(const struct hf_core *core)
{
    return core->order_version && core->order_version == core->state.config_version;
}

uint8_t hf_placement_node(const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_state *one = &state->instances[i];
    uint8_t node = one->goal == HF_GOAL_STOP ? one->target : one->owner;
    if (is_group(state, i)) {
        uint16_t primary = hf_copy_leader(state, i);
        if (hf_copy_is_vacant(state, i))
            return HF_NODE_NONE;
        if (state->instances[primary].copy.turn == HF_TURN_GIVES_WAY)
            primary = state->instances[primary].copy.successor;
        one = &state->instances[primary];
        node = hf_member_node(&state->spec.instances[primary]);
    }
    return one->wanted && node != HF_NODE_NONE && state->nodes[node].up ? node
                                                                        : (uint8_t)HF_NODE_NONE;
}

static bool is_mate(const struct hf_state *state, const struct hf_relations *relations, uint16_t i,
                    uint16_t other)
{
    return state->spec.instances[other].name[0] && relations->leader[other] == relations->leader[i];
}

/* The latest switchover or failover stands, so the primary that changed last is followed. */
static bool outranks(const struct hf_state *state, uint16_t i, uint16_t other)
{
    if (is_group(state, i) != is_group(state, other))
        return is_group(state, i);
    const struct hf_copy_state *a = &leader_of(state, i)->copy, *b = &leader_of(state, other)->copy;
    if ((a->turn == HF_TURN_GIVES_WAY) != (b->turn == HF_TURN_GIVES_WAY))
        return a->turn == HF_TURN_GIVES_WAY;
    return (a->since_ms > b->since_ms) != HF_PLANTED(OLDER_PRIMARY_FOLLOWED);
}

uint16_t hf_placement_anchor(const struct hf_state *state, const struct hf_relations *relations,
                             uint16_t i)
{
    uint16_t anchor = HF_INSTANCE_NONE;
    for (uint16_t j = 0; relations->has_primary[i] && j < state->instance_end; j++) {
        if (relations->primary[j] && is_mate(state, relations, i, j) &&
            hf_placement_node(state, j) != HF_NODE_NONE &&
            (anchor == HF_INSTANCE_NONE || outranks(state, j, anchor)))
            anchor = j;
    }
    return anchor;
}

enum rivals { ALL_RIVALS, PRIMARY_RULES, REPLICATED_RIVALS };

static struct hf_reason rival_on(const struct hf_state *state, const struct hf_relations *relations,
                                 uint16_t i, uint8_t node, enum rivals which)
{
    for (unsigned e = relations->rival_start[i]; e < relations->rival_start[i + 1]; e++) {
        uint16_t j = relations->rival[e];
        bool with_primary = (relations->primary[i] || relations->primary[j]) &&
                            hf_copy_root(state, i) != hf_copy_root(state, j);
        bool counts = which == REPLICATED_RIVALS ? is_group(state, j) : with_primary;
        if ((counts || which == ALL_RIVALS) && hf_placement_node(state, j) == node)
            return because(HF_REASON_KEPT_APART, j, node);
    }
    return hf_reason_make(HF_REASON_NONE);
}

static struct hf_reason away_from(const struct hf_state *state, uint16_t anchor, uint8_t node)
{
    uint8_t at = anchor == HF_INSTANCE_NONE ? node : hf_placement_node(state, anchor);
    return at == node ? hf_reason_make(HF_REASON_NONE)
                      : because(HF_REASON_KEPT_TOGETHER, anchor, at);
}

struct hf_reason hf_placement_obstacle(const struct hf_state *state,
                                       const struct hf_relations *relations, uint16_t i,
                                       uint8_t node)
{
    if (HF_PLANTED(PRIMARY_RULES_IGNORED))
        return hf_reason_make(HF_REASON_NONE);
    struct hf_reason reason = rival_on(state, relations, i, node, REPLICATED_RIVALS);
    uint16_t anchor = hf_placement_anchor(state, relations, i);
    if (reason.code != HF_REASON_NONE || anchor == HF_INSTANCE_NONE || !is_group(state, anchor))
        return reason;
    return away_from(state, anchor, node);
}

struct hf_reason hf_placement_violation(const struct hf_state *state,
                                        const struct hf_relations *relations, uint16_t i)
{
    uint8_t node = hf_placement_node(state, i);
    if (node == HF_NODE_NONE)
        return hf_reason_make(HF_REASON_NONE);
    struct hf_reason reason = rival_on(state, relations, i, node, PRIMARY_RULES);
    return reason.code == HF_REASON_NONE
               ? away_from(state, hf_placement_anchor(state, relations, i), node)
               : reason;
}

/* Without this wait, an instance that failed with the primary's node would start twice. */
static bool changes_primary(const struct hf_core *core, uint16_t group)
{
    const struct hf_state *state = &core->state;
    const struct hf_instance_state *lead = leader_of(state, group);
    if (lead->copy.turn == HF_TURN_GIVES_WAY)
        return true;
    bool failing = lead->owner != HF_NODE_NONE && state->nodes[lead->owner].up &&
                   !(hf_up_nodes(core) & hf_bit(lead->owner));
    if (!(failing || hf_copy_is_vacant(state, group)) || hf_in_maintenance(state, group) ||
        !hf_group_can_record(core))
        return false;
    const struct hf_replication g = hf_replication_of((struct hf_core *)core, group, NULL);
    return hf_election_is_possible(&g);
}

uint16_t hf_placement_waits_for(const struct hf_core *core, uint16_t i)
{
    const struct hf_state *state = &core->state;
    bool follows = hf_has_relations(core) && core->relations.has_primary[i] && !is_group(state, i);
    for (uint16_t j = 0; follows && j < state->instance_end; j++) {
        if (is_group(state, j) && is_mate(state, &core->relations, i, j) &&
            changes_primary(core, j))
            return j;
    }
    return HF_INSTANCE_NONE;
}

/* ---- The node of a replicated instance's primary ---- */

/* The nodes that could run it, whatever the rules say. */
static uint64_t usable_nodes(const struct hf_core *core, uint16_t i)
{
    const struct hf_spec *spec = &core->state.spec;
    uint64_t usable = 0;
    for (uint64_t left = hf_spec_possible(spec, &spec->instances[i]); left; left &= left - 1) {
        uint8_t n = (uint8_t)__builtin_ctzll(left);
        usable |= hf_node_obstacle(core, i, n) == HF_REASON_NONE ? hf_bit(n) : 0;
    }
    return usable;
}

static bool needs_node(const struct hf_core *core, uint16_t i)
{
    const struct hf_state *state = &core->state;
    return !is_group(state, i) && state->instances[i].wanted &&
           state->instances[i].phase != HF_FAILED && !hf_in_maintenance(state, i) &&
           hf_placement_node(state, i) == HF_NODE_NONE && usable_nodes(core, i);
}

static bool takes_part(const struct hf_core *core, uint16_t group, uint16_t i)
{
    return is_mate(&core->state, &core->relations, group, i) &&
           (i == group || hf_placement_node(&core->state, i) != HF_NODE_NONE ||
            needs_node(core, i));
}

/* Whether all instances that follow the primary fit on the node without displacing any other. */
static bool has_room(const struct hf_core *core, uint16_t group, uint8_t node)
{
    const struct hf_state *state = &core->state;
    uint64_t load[HF_RESOURCES] = {0}, more[HF_RESOURCES] = {0};
    for (uint16_t j = 0; j < state->instance_end; j++) {
        if (!state->spec.instances[j].name[0] || is_group(state, j))
            continue;
        bool there = hf_placement_node(state, j) == node;
        for (unsigned r = 0; r < HF_RESOURCES && (there || takes_part(core, group, j)); r++)
            (there ? load : more)[r] += hf_demand(state, j, r);
    }
    for (unsigned r = 0; r < HF_RESOURCES; r++) {
        if (more[r] && load[r] + more[r] > hf_room(state, node, r))
            return false;
    }
    return true;
}

static bool can_follow(const struct hf_core *core, uint16_t group, uint16_t i, uint8_t node)
{
    const struct hf_state *state = &core->state;
    if (hf_in_maintenance(state, i) || hf_operation_locking(state, i))
        return false;
    if (!is_group(state, i))
        return usable_nodes(core, i) & hf_bit(node) && has_room(core, group, node);
    return hf_switchover_obstacle(core, i, node).code == HF_REASON_NONE &&
           hf_copy_may_vote(state, hf_copy_member_on(state, i, node));
}

/* A rival that can run only on the primary's node would otherwise never start. */
static struct hf_reason strands_rival(const struct hf_core *core, uint16_t group, uint8_t node)
{
    const struct hf_relations *relations = &core->relations;
    for (unsigned e = relations->rival_start[group]; e < relations->rival_start[group + 1]; e++) {
        uint16_t j = relations->rival[e];
        if (needs_node(core, j) && usable_nodes(core, j) == hf_bit(node))
            return because(HF_REASON_KEPT_APART, j, node);
    }
    return hf_reason_make(HF_REASON_NONE);
}

struct hf_reason hf_placement_conflict(const struct hf_core *core, uint16_t i, uint8_t node)
{
    const struct hf_state *state = &core->state;
    const struct hf_relations *relations = &core->relations;
    uint16_t group = hf_copy_root(state, i);
    struct hf_reason reason = hf_reason_make(HF_REASON_NONE);
    if (!hf_has_relations(core) || !relations->primary[group])
        return reason;
    for (uint16_t j = 0; j < state->instance_end && reason.code == HF_REASON_NONE; j++) {
        if (!takes_part(core, group, j))
            continue;
        bool there = hf_placement_node(state, j) == node;
        reason = rival_on(state, relations, j, node, there ? PRIMARY_RULES : ALL_RIVALS);
        if (reason.code == HF_REASON_NONE && is_group(state, j))
            reason = strands_rival(core, j, node);
        if (j != group &&
            (reason.code != HF_REASON_NONE || (!there && !can_follow(core, group, j, node))))
            reason = because(HF_REASON_MATE_CANNOT, j, node);
    }
    return reason;
}

/* Primaries that are kept together would take turns to fail back, so only the first does. */
static bool leads_failback(const struct hf_core *core, uint16_t group)
{
    for (unsigned k = 0; hf_has_relations(core) && k < core->order_count; k++) {
        uint16_t j = core->order[k];
        if (is_group(&core->state, j) && takes_part(core, group, j))
            return j == group || HF_PLANTED(EVERY_PRIMARY_FAILS_BACK);
    }
    return true;
}

/* A drain may be a shutdown, which would otherwise stop the primary and cause an election. */
bool hf_placement_allows(const struct hf_core *core, uint16_t i, uint8_t node,
                         enum hf_reason_code cause)
{
    if (cause == HF_REASON_DRAINED || HF_PLANTED(SWITCHOVER_BREAKS_RULE))
        return true;
    return hf_placement_conflict(core, i, node).code == HF_REASON_NONE &&
           (cause != HF_REASON_FAILBACK || leads_failback(core, hf_copy_root(&core->state, i)));
}

/* A conflict, or else an instance that would have to follow. */
static struct hf_reason drawback(const struct hf_core *core, uint16_t member)
{
    const struct hf_state *state = &core->state;
    uint16_t group = hf_copy_root(state, member);
    uint8_t node = hf_member_node(&state->spec.instances[member]);
    struct hf_reason reason = hf_placement_conflict(core, group, node);
    bool grouped = hf_has_relations(core) && core->relations.grouped[group];
    for (uint16_t j = 0; grouped && j < state->instance_end && reason.code == HF_REASON_NONE; j++) {
        if (is_mate(state, &core->relations, group, j) &&
            hf_placement_node(state, j) != HF_NODE_NONE)
            reason = away_from(state, j, node);
    }
    return reason;
}

static unsigned severity(const struct hf_reason *reason)
{
    if (reason->code == HF_REASON_NONE)
        return 0;
    return reason->code == HF_REASON_KEPT_TOGETHER ? 1 : 2;
}

struct hf_reason hf_placement_tiebreak(const struct hf_core *core, uint16_t winner, uint16_t loser)
{
    struct hf_reason first = drawback(core, winner), second = drawback(core, loser);
    return severity(&first) < severity(&second) && !HF_PLANTED(ELECTION_IGNORES_RULES)
               ? second
               : hf_reason_make(HF_REASON_NONE);
}
