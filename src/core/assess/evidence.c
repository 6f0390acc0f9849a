/* evidence.c - collects what the nodes have reported about an instance. */
#include "core/assess/evidence.h"

#include "base/planted.h"
#include "core/assess/assess.h"
#include "core/decide.h"
#include "core/inside.h"
#include "core/node_set.h"
#include "core/preparation.h"
#include "core/replication/blame.h"
#include "core/request.h"

#define CLOCKS_MS 1000 /* a smaller difference may be the delay of the message */

/* The last report stays in memory when its node leaves, but not when this daemon restarts. */
static bool was_seen(const struct hf_core *core, uint16_t i)
{
    const struct hf_instance_state *one = &core->state.instances[i];
    const struct hf_report *last = &core->reports[i];
    if (one->owner == HF_NODE_NONE || !core->state.nodes[one->owner].up)
        return false;
    /* The cluster records a loss only if its coordinator has quorum. */
    const struct hf_away *away = &core->away[one->owner];
    if (away->away && away->down && !HF_PLANTED(UNRECORDED_LOSS_SERVES))
        return false;
    bool runs = last->phase == HF_ONLINE || last->phase == HF_RECOVERING; /* it is being adopted */
    return (last->generation == one->generation && runs) || HF_PLANTED(GREEN_WITHOUT_EVIDENCE);
}

/* History does not have every change of the commit rule. */
static bool awaits_journal(const struct hf_replication *g)
{
    bool leaves = false;
    for (unsigned k = 0; k < g->count; k++)
        leaves |= g->core->state.instances[g->members[k]].copy.stand == HF_STAND_LEAVING;
    return leaves && g->core->wall_ms >= g->core->state.wall_ms + HF_RECORD_MS &&
           hf_can_be_durable(g->core) && !hf_is_durable(g->core, g->root->order);
}

/* Corosync counts such nodes, so a minority of the daemons can have quorum with an old state. */
static uint64_t unheard_nodes(const struct hf_replication *g)
{
    const struct hf_core *core = g->core;
    uint64_t nodes = 0;
    if (hf_state_has_majority(&core->state) || hf_epoch_of_ring(core) ||
        HF_PLANTED(STALE_NODE_ASSESSES))
        return 0;
    for (unsigned k = 0; k < g->count; k++) {
        const struct hf_instance_spec *spec = &core->state.spec.instances[g->members[k]];
        nodes |= hf_spec_is_member(spec) ? hf_bit(hf_member_node(spec)) : 0;
    }
    return nodes & core->quorum.nodes & ~core->membership.members;
}

/* The decision that lets a promoted member serve is not synced, so a restart of its daemon can lose
 * it. The cluster repeats it at once if it can. */
static bool may_serve_unrecorded(const struct hf_replication *g)
{
    return g->lead->copy.turn == HF_TURN_PROMOTED && g->lead->phase == HF_ONLINE &&
           g->lead->since_ms > g->lead->copy.since_ms && !hf_replication_is_durable(g) &&
           !HF_PLANTED(LOST_PROMOTION_DENIED);
}

void hf_evidence_collect(const struct hf_core *core, uint16_t i, struct hf_evidence *evidence)
{
    const struct hf_replication g = hf_replication_of((struct hf_core *)core, i, NULL);
    uint16_t next_leader = g.root->standby ? hf_standby_successor(&g) : (uint16_t)HF_INSTANCE_NONE;
    const struct hf_blame blame = hf_blame(&g);
    evidence->futile = blame.futile;
    evidence->excused = HF_PLANTED(NON_VOTER_STALL_IGNORED) ? 0 : blame.excused;
    evidence->voted_ago_ms = UINT64_MAX;
    for (unsigned k = 0; k < g.count; k++) {
        uint16_t member = g.members[k];
        evidence->outranked |= (uint8_t)((unsigned)(member != next_leader) << k);
        const struct hf_copy_state *copy = &core->state.instances[member].copy;
        bool primary = copy->role == HF_COPY_PRIMARY;
        evidence->of[k].runs = hf_member_runs(core, member);
        evidence->of[k].seen = was_seen(core, member);
        evidence->of[k].backlog = hf_member_backlog_ms(core, member) >= HF_BACKLOG_LONG_MS;
        evidence->of[k].rejoins = copy->stand == HF_STAND_SAFE && copy->proof != HF_PROOF_HOLDS &&
                                  !hf_member_keeps_up(core, member);
        evidence->of[k].unusable |= primary && blame.cut_off && !HF_PLANTED(CUT_OFF_PRIMARY_SERVES);
        evidence->of[k].old_rule =
            primary &&
            core->reports[member].generation == core->state.instances[member].generation &&
            core->reports[member].copy_order < g.root->order;
        evidence->of[k].said = primary ? blame.said : hf_replica_observed(&g, member);
        evidence->of[k].detaches = evidence->of[k].runs && hf_copy_is_vacant(&core->state, i) &&
                                   !(evidence->of[k].said & HF_SAID_DETACHED);
        uint64_t ago_ms = core->now_ms - core->gave_way[member].voted_ms;
        if (!primary && evidence->of[k].said & HF_SAID_DETACHED && ago_ms < evidence->voted_ago_ms)
            evidence->voted_ago_ms = ago_ms;
    }
    if (core->clock_lead_ms > CLOCKS_MS || core->clock_lead_ms < -CLOCKS_MS)
        evidence->wall_ms -= (uint64_t)core->clock_lead_ms;
    evidence->tiebreak = hf_tiebreak_is_pending(core);
    evidence->unheard = unheard_nodes(&g);
    evidence->may_serve = may_serve_unrecorded(&g);
    evidence->paused = hf_core_awaits_ms(core, g.lead->owner) != 0;
    evidence->recording = hf_can_be_durable(core) && !hf_is_durable(core, g.root->order);
    evidence->unrecorded = g.count > 1 && (hf_is_unrecorded(core) || awaits_journal(&g));
}
