/*
 * standby.c - chooses the leader of a replicated instance that follows another site.
 *
 * The leader replicates from the other site and the other members from the leader, so the log
 * crosses the link once. No member accepts commits, so a change of leader needs no commit rule,
 * election or fencing. A member that is ahead of a new leader waits until that has caught up.
 */
#include "base/planted.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/network.h"
#include "core/node_set.h"
#include "core/owners.h"
#include "core/replication/decide.h"
#include "core/replication/history.h"

#define RESTART_MS 5000U /* for a leader to start again, if another member is running */

static uint8_t node_of(const struct hf_replication *g, uint16_t i)
{
    return hf_member_node(&g->core->state.spec.instances[i]);
}

bool hf_standby_is_last_copy(const struct hf_replication *g, uint16_t i)
{
    const struct hf_state *state = &g->core->state;
    bool others = false;
    for (unsigned k = 1; k < g->count; k++) {
        const struct hf_instance_state *one = &state->instances[g->members[k]];
        if (g->members[k] != i && one->copy.made)
            return false;
        others |= g->members[k] != i && one->wanted &&
                  !state->spec.instances[g->members[k]].copies.delay_ms;
    }
    return others && !HF_PLANTED(LAST_STANDBY_COPY_ERASED);
}

static bool must_wait(const struct hf_replication *g, uint16_t i)
{
    return hf_history_judge(&g->core->state, i, hf_replica_observed(g, i),
                            hf_standby_is_last_copy(g, i)) == HF_VERDICT_WAIT;
}

enum hf_reason_code hf_standby_obstacle(const struct hf_replication *g, uint16_t i)
{
    const struct hf_state *state = &g->core->state;
    const struct hf_instance_state *one = &state->instances[i];
    uint8_t node = node_of(g, i);
    if (state->spec.instances[i].copies.delay_ms)
        return HF_REASON_NEVER_PROMOTED;
    /* hf_node_lost sets a timer, and the assessment asks about the other members between events. */
    if (i == g->leader ? hf_node_lost(g->core, node) : !(hf_up_nodes(g->core) & hf_bit(node)))
        return HF_REASON_NODE_DOWN;
    if (state->nodes[node].drained)
        return HF_REASON_NODE_DRAINED;
    if (hf_network_worse(g->core, g->members[0], node))
        return HF_REASON_NETWORK_BAD;
    bool failed = one->phase == HF_FAILED || one->phase == HF_STRANDED ||
                  (one->owner == HF_NODE_NONE && one->excluded & hf_bit(node));
    return one->copy.role != HF_COPY_FOLLOWS || !one->wanted || failed || must_wait(g, i)
               ? HF_REASON_NO_REPLICA_READY
               : HF_REASON_NONE;
}

/* Only the demoted primary is certain to have the last record that the other site waits for. */
static bool makes_offer(const struct hf_replication *g, uint16_t i)
{
    return g->root->offered && hf_member_runs(g->core, i) && !HF_PLANTED(DEMOTED_NOT_LEADER) &&
           node_of(g, i) == g->core->state.instances[g->members[0]].takeover.from;
}

/* 0 = the member cannot lead. One that runs needs no copy over the link. */
static unsigned rank(const struct hf_replication *g, uint16_t i)
{
    const struct hf_state *state = &g->core->state;
    if (hf_standby_obstacle(g, i) != HF_REASON_NONE)
        return 0;
    bool runs = hf_member_runs(g->core, i);
    return 1U + 16U * makes_offer(g, i) + 8U * (runs && hf_site_is_reached(g->core, i)) +
           4U * runs + 2U * state->instances[i].copy.made +
           !state->spec.instances[i].copies.never_promoted;
}

uint16_t hf_standby_successor(const struct hf_replication *g)
{
    const struct hf_state *state = &g->core->state;
    uint8_t nodes[HF_NODES_MAX];
    uint16_t best = HF_INSTANCE_NONE;
    unsigned best_rank = 0, count = hf_owners_order(state, g->members[0], HF_NODE_NONE, nodes);
    for (unsigned n = 0; n < count; n++) {
        uint16_t i = hf_copy_member_on(state, g->members[0], nodes[n]);
        if (i != HF_INSTANCE_NONE && i != g->leader && rank(g, i) > best_rank) {
            best = i;
            best_rank = rank(g, i);
        }
    }
    return best;
}

struct hf_change hf_standby_change(const struct hf_replication *g, uint16_t i)
{
    struct hf_change change =
        hf_replication_change(i, HF_COPY_LEAD, HF_REASON_SITE_LEADER, g->members[0]);
    change.reason.node = node_of(g, i);
    return change;
}

/* A leader keeps its role while it is rebuilt or rewound, because the others would need the same.
 */
static bool should_yield(const struct hf_replication *g, uint16_t next)
{
    const struct hf_instance_spec *specs = g->core->state.spec.instances;
    if (!g->root->lead)
        return true;
    /* A member that waits for the leader shows only as the leader that it cannot start either. */
    if (!rank(g, g->leader))
        return !HF_PLANTED(STANDBY_LEADER_STAYS) &&
               (hf_member_runs(g->core, next) || hf_member_runs(g->core, g->leader) ||
                hf_replication_waited(g, HF_WAIT_ABSENT, RESTART_MS));
    if (!g->lead->copy.made || !hf_member_runs(g->core, next))
        return false;
    if (!hf_member_runs(g->core, g->leader))
        return hf_replication_waited(g, HF_WAIT_ABSENT, RESTART_MS);
    if (makes_offer(g, g->leader) || makes_offer(g, next))
        return makes_offer(g, next);
    if (hf_site_is_cut_off(g->core, g->leader) && hf_site_is_reached(g->core, next) &&
        !specs[next].copies.never_promoted)
        return !HF_PLANTED(CUT_OFF_LEADER_STAYS) &&
               hf_replication_waited(g, HF_WAIT_ABSENT, RESTART_MS);
    return specs[g->leader].copies.never_promoted && !specs[next].copies.never_promoted;
}

bool hf_decide_standby_leader(const struct hf_replication *g)
{
    uint16_t next = hf_standby_successor(g);
    if (next == HF_INSTANCE_NONE || !should_yield(g, next))
        return false;
    struct hf_change change = hf_standby_change(g, next);
    return hf_replication_propose(g, &change, false);
}
