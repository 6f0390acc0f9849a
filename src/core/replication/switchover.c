/* switchover.c - a replicated instance moves by a switchover to the member on that node. */
#include "base/planted.h"
#include "core/decide_patch.h"
#include "core/inside.h"
#include "core/lacks.h"
#include "core/membership.h"
#include "core/network.h"
#include "core/node_set.h"
#include "core/owners.h"
#include "core/placement.h"
#include "core/preparation.h"
#include "core/replication/blame.h"
#include "core/replication/zones.h"
#include "core/tiebreak.h"

#define AFTER_ROLLBACK_MS 30000U

bool hf_member_runs(const struct hf_core *core, uint16_t i)
{
    const struct hf_instance_state *one = &core->state.instances[i];
    const struct hf_report *report = hf_member_report(core, i);
    return one->wanted && one->phase == HF_ONLINE && report && report->phase == HF_ONLINE;
}

/* The primary's observation can predate a restart of the replica. */
static bool is_attached(const struct hf_core *core, uint16_t i)
{
    return hf_member_report(core, i)->copy_said & HF_SAID_PRIMARY_ANSWERS ||
           core->state.format < HF_FORMAT_FOURTH || HF_PLANTED(SWITCHOVER_UNATTACHED);
}

/* What the primary last reported, without the silence that is not the replicas' fault. */
static uint64_t primary_said(const struct hf_core *core, uint16_t i)
{
    const struct hf_replication g = hf_replication_of((struct hf_core *)core, i, NULL);
    struct hf_blame blame = hf_blame(&g);
    return blame.excused ? blame.said : hf_member_report(core, g.leader)->copy_said;
}

bool hf_member_keeps_up(const struct hf_core *core, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned k = 0, count = hf_copy_members(&core->state, i, members);
    const struct hf_report *primary = hf_member_report(core, hf_copy_leader(&core->state, i));
    while (k + 1 < count && members[k] != i)
        k++;
    if (!primary || !hf_member_runs(core, i) || primary_said(core, i) & HF_SAID_SILENT(k) ||
        (hf_has_skipped(hf_member_report(core, i)->copy_said) &&
         !HF_PLANTED(SWITCHOVER_TO_SKIPPED)))
        return false;
    const struct hf_copy_state *copy = &core->state.instances[i].copy;
    bool current = hf_rule_guarantees(&core->state, i) || !(primary->copy_said & HF_SAID_LAGS(k));
    return (copy->stand == HF_STAND_SAFE && copy->proof == HF_PROOF_HOLDS && current) ||
           (primary->copy_said & HF_SAID_NEAR(k) && is_attached(core, i));
}

/* On a drained node the old primary stays stopped, so the other members must satisfy `required`
 * and `cross_site: required`. A lagging replica would block commits until it has caught up. */
static bool leaves_enough(const struct hf_core *core, uint16_t target)
{
    const struct hf_state *state = &core->state;
    uint16_t members[HF_MEMBERS_MAX];
    uint64_t said = primary_said(core, target);
    unsigned running = 0, awaitable = 0;
    for (unsigned k = 1, count = hf_copy_members(state, target, members); k < count; k++) {
        if (members[k] != target && !hf_copy_may_be_awaited(state, members[k]))
            continue;
        awaitable |= (unsigned)state->instances[members[k]].wanted << k;
        if (hf_member_runs(core, members[k]) &&
            (!(said & (HF_SAID_LAGS(k) | HF_SAID_SILENT(k))) ||
             hf_rule_guarantees(state, members[k])) &&
            !state->nodes[state->instances[members[k]].owner].drained)
            running |= 1U << k;
    }
    unsigned remote = hf_zones_remote(state, target) & awaitable;
    if (hf_zones_mode(state, target) == HF_CROSS_SITE_REQUIRED && remote && !(remote & running))
        return false;
    return hf_count_bits(running) > state->spec.instances[members[0]].copies.required;
}

struct hf_reason hf_backlog_reason(const struct hf_core *core, uint16_t i,
                                   enum hf_reason_code before_format_5)
{
    struct hf_reason reason = hf_reason_node(
        core->state.format >= HF_FORMAT_FIFTH ? HF_REASON_REPLICA_BACKLOG : before_format_5,
        hf_member_node(&core->state.spec.instances[i]));
    reason.instance = hf_copy_root(&core->state, i);
    reason.number = hf_member_backlog_ms(core, i) / 1000;
    return reason;
}

struct hf_reason hf_switchover_obstacle(const struct hf_core *core, uint16_t i, uint8_t node)
{
    const struct hf_state *state = &core->state;
    uint16_t target = hf_copy_member_on(state, i, node), leader = hf_copy_leader(state, i);
    struct hf_reason reason = hf_reason_node(HF_REASON_NONE, node);
    reason.instance = hf_copy_root(state, i);
    if (target == HF_INSTANCE_NONE)
        reason.code = HF_REASON_NOT_POSSIBLE;
    else if (!state->instances[leader].wanted)
        reason.code = HF_REASON_IS_OFFLINE;
    else if (hf_copy_is_vacant(state, i) || !hf_member_runs(core, leader) ||
             state->instances[leader].copy.turn != HF_TURN_NONE)
        reason.code = HF_REASON_IN_TRANSITION;
    else if (target == leader)
        reason.code = HF_REASON_ALREADY_THERE;
    else if (state->spec.instances[target].copies.never_promoted ||
             state->spec.instances[target].copies.delay_ms)
        reason.code = HF_REASON_NEVER_PROMOTED;
    else if (!(hf_up_nodes(core) & hf_bit(node)))
        reason.code = HF_REASON_NODE_DOWN;
    else if (state->nodes[node].drained)
        reason.code = HF_REASON_NODE_DRAINED;
    else if (state->nodes[node].quarantined)
        reason.code = HF_REASON_NODE_QUARANTINED;
    else if (hf_network_worse(core, reason.instance, node))
        reason.code = HF_REASON_NETWORK_BAD;
    else if (!hf_member_keeps_up(core, target) || !leaves_enough(core, target) ||
             !hf_group_can_record(core))
        reason.code = HF_REASON_NO_REPLICA_READY;
    else if (hf_member_backlog_ms(core, target) >= HF_BACKLOG_LONG_MS &&
             !HF_PLANTED(SWITCHOVER_TO_BACKLOG))
        return hf_backlog_reason(core, target, HF_REASON_NO_REPLICA_READY);
    return reason;
}

static uint64_t said_by(const struct hf_core *core, uint16_t member)
{
    const struct hf_report *report =
        member == HF_INSTANCE_NONE ? NULL : hf_member_report(core, member);
    return report ? report->copy_said : 0;
}

static bool is_paused(const struct hf_core *core, uint16_t i, uint8_t node)
{
    return said_by(core, hf_copy_member_on(&core->state, i, node)) & HF_SAID_REPLAY_PAUSED;
}

static bool lacks_slots(const struct hf_core *core, uint16_t i, uint8_t node)
{
    return said_by(core, hf_copy_leader(&core->state, i)) & HF_SAID_HAS_SLOTS &
           ~said_by(core, hf_copy_member_on(&core->state, i, node));
}

static bool is_unreached(const struct hf_core *core, uint16_t i, uint8_t node)
{
    uint16_t members[HF_MEMBERS_MAX], target = hf_copy_member_on(&core->state, i, node);
    uint64_t said = 0, unreached = 0;
    for (unsigned k = 1, count = hf_copy_members(&core->state, i, members); k < count; k++) {
        said |= members[k] == hf_copy_leader(&core->state, i) ? 0 : said_by(core, members[k]);
        unreached |= members[k] == target ? HF_SAID_CANNOT_REACH(k) : 0;
    }
    return said & unreached && !HF_PLANTED(SWITCHOVER_UNREACHED);
}

static bool is_untrusted(const struct hf_core *core, uint16_t i, uint8_t node)
{
    uint16_t target = hf_copy_member_on(&core->state, i, node);
    return target != HF_INSTANCE_NONE && hf_lacks_trust(core, target) &&
           !HF_PLANTED(SWITCHOVER_UNTRUSTED);
}

/* An asynchronous member becomes the primary only if an administrator names it. A member with
 * paused replay comes last, because its switchover is rolled back unless replay is resumed. So does
 * one that a replica cannot connect to, or whose certificate clients reject. Before them comes a
 * member that lacks a failover slot. Only a drain accepts a target against the rules. */
uint8_t hf_switchover_target(const struct hf_core *core, uint16_t i)
{
    const struct hf_state *state = &core->state;
    uint8_t nodes[HF_NODES_MAX], from = state->instances[hf_copy_leader(state, i)].owner;
    uint8_t paused = HF_NODE_NONE, lacking = HF_NODE_NONE, ruled_out = HF_NODE_NONE;
    for (unsigned k = 0, count = hf_owners_order(state, hf_copy_root(state, i), from, nodes);
         k < count; k++) {
        if (hf_switchover_obstacle(core, i, nodes[k]).code != HF_REASON_NONE ||
            !hf_copy_may_vote(state, hf_copy_member_on(state, i, nodes[k])))
            continue;
        if (hf_placement_conflict(core, i, nodes[k]).code != HF_REASON_NONE)
            ruled_out = ruled_out == HF_NODE_NONE ? nodes[k] : ruled_out;
        else if (is_paused(core, i, nodes[k]) || is_unreached(core, i, nodes[k]) ||
                 is_untrusted(core, i, nodes[k]))
            paused = paused == HF_NODE_NONE ? nodes[k] : paused;
        else if (lacks_slots(core, i, nodes[k]))
            lacking = lacking == HF_NODE_NONE ? nodes[k] : lacking;
        else
            return nodes[k];
    }
    paused = paused == HF_NODE_NONE ? ruled_out : paused;
    return lacking == HF_NODE_NONE ? paused : lacking;
}

struct hf_change hf_switchover_change(const struct hf_replication *g, uint8_t node,
                                      enum hf_reason_code code)
{
    uint16_t target = hf_copy_member_on(&g->core->state, g->leader, node);
    struct hf_change change = hf_replication_change(g->leader, HF_COPY_GIVE_WAY, code, target);
    bool leaves = code == HF_REASON_DRAINED || code == HF_REASON_CERTIFICATE_REJECTED;
    change.reason.node = leaves ? g->lead->owner : node;
    change.number = target;
    change.flags = HF_FLAG_PLANNED;
    return change;
}

static bool was_rolled_back(const struct hf_replication *g)
{
    const struct hf_takeover *last = &g->lead->takeover;
    return last->cause.code == HF_REASON_SWITCHOVER_UNDONE &&
           !hf_replication_elapsed(g, last->decided_ms, AFTER_ROLLBACK_MS);
}

/* A drain cannot wait for failover slots, because a node's shutdown is one. */
bool hf_switch_over_for(const struct hf_replication *g, uint8_t node, const struct hf_reason *why)
{
    enum hf_reason_code code = (enum hf_reason_code)why->code;
    if (node == HF_NODE_NONE || was_rolled_back(g) ||
        !hf_placement_allows(g->core, g->leader, node, code) ||
        (code != HF_REASON_DRAINED &&
         (lacks_slots(g->core, g->leader, node) || is_untrusted(g->core, g->leader, node))) ||
        hf_switchover_obstacle(g->core, g->leader, node).code != HF_REASON_NONE ||
        !hf_copy_may_vote(&g->core->state, hf_copy_member_on(&g->core->state, g->leader, node)))
        return false;
    struct hf_change change = hf_switchover_change(g, node, code);
    if (code != HF_REASON_COMPANION_FAILS &&
        !hf_stop_is_prepared(g->core, g->leader, (uint16_t)change.number))
        return false;
    if (why->instance != HF_INSTANCE_NONE)
        change.reason = *why;
    return hf_replication_propose(g, &change, true);
}

bool hf_switch_over(const struct hf_replication *g, uint8_t node, enum hf_reason_code code)
{
    struct hf_reason why = hf_reason_make(code);
    return hf_switch_over_for(g, node, &why);
}

/* A member with a bad certificate wins an election if no other has every commit. It keeps the role
 * only if an administrator chose it. */
static bool leave_untrusted(const struct hf_replication *g)
{
    uint16_t cause = g->lead->takeover.cause.code;
    if (!hf_lacks_trust(g->core, g->leader) || g->core->state.format < HF_FORMAT_FIFTH ||
        cause == HF_REASON_REQUESTED_MOVE || cause == HF_REASON_REQUESTED_PROMOTION ||
        HF_PLANTED(UNTRUSTED_STAYS))
        return false;
    uint8_t node = hf_switchover_target(g->core, g->leader);
    return node != HF_NODE_NONE && !is_paused(g->core, g->leader, node) &&
           !is_unreached(g->core, g->leader, node) &&
           hf_switch_over(g, node, HF_REASON_CERTIFICATE_REJECTED);
}

bool hf_decide_switchover(const struct hf_replication *g)
{
    struct hf_case group = hf_case_of(g->core, g->members[0], g->proposal);
    if (g->lead->phase != HF_ONLINE)
        return false;
    if (g->core->state.nodes[g->lead->owner].drained)
        return hf_switch_over(g, hf_switchover_target(g->core, g->leader), HF_REASON_DRAINED);
    if (leave_untrusted(g))
        return true;
    if (hf_patch_moves_alone(&g->core->state) || !hf_case_may_fail_back(&group))
        return false;
    for (unsigned p = 0;
         p < group.spec->preferred_count && group.spec->preferred[p] != g->lead->owner; p++) {
        if (!is_paused(g->core, g->leader, group.spec->preferred[p]) &&
            !is_unreached(g->core, g->leader, group.spec->preferred[p]) &&
            hf_switch_over(g, group.spec->preferred[p], HF_REASON_FAILBACK))
            return true;
    }
    return false;
}
