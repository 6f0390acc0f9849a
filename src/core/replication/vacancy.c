/* vacancy.c - deposes the failed primary of a replicated instance, which starts an election. */
#include "base/planted.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/network.h"
#include "core/replication/blame.h"
#include "core/replication/failsafe.h"
#include "core/tiebreak.h"

bool hf_member_votes(const struct hf_replication *g, uint16_t i)
{
    const struct hf_instance_state *one = &g->core->state.instances[i];
    return one->wanted && (hf_stand_votes(one->copy.stand) ||
                           (HF_PLANTED(ANY_MEMBER_ELECTED) && one->copy.role == HF_COPY_FOLLOWS));
}

bool hf_election_is_possible(const struct hf_replication *g)
{
    unsigned running = 0;
    for (unsigned k = 0; k < g->count; k++)
        running |= (unsigned)hf_member_runs(g->core, g->members[k]) << k;
    return hf_rule_is_covered(hf_rule_for_elections(&g->core->state, g->leader), (uint8_t)running);
}

/* These failures tend to follow the workload, so the server restarts in place first. */
static bool follows_workload(uint8_t status)
{
    return status == HF_STEP_EXHAUSTED || status == HF_STEP_CHECK_FAILED;
}

static enum hf_reason_code failure_of_running(const struct hf_replication *g)
{
    const struct hf_report *report = hf_member_report(g->core, g->leader);
    if (g->lead->goal == HF_GOAL_STOP)
        return hf_reason_is_failure(g->lead->reason.code)
                   ? (enum hf_reason_code)g->lead->reason.code
                   : HF_REASON_NONE;
    if (report && report->phase == HF_FAILED && !follows_workload(report->status))
        return hf_failure_code(report);
    return HF_REASON_NONE;
}

/* How long no voter has heard from the primary, or 0. */
static uint32_t silence_ms(const struct hf_replication *g)
{
    uint32_t shortest = UINT32_MAX;
    for (unsigned k = 1; k < g->count; k++) {
        uint16_t i = g->members[k];
        if (!hf_member_votes(g, i) || !hf_member_runs(g->core, i))
            continue;
        uint32_t silent_ms = hf_member_report(g->core, i)->silent_ms;
        if (!silent_ms && !(hf_replica_observed(g, i) & HF_SAID_PRIMARY_ANSWERS))
            continue;  /* it has had no contact since its start */
        if (silent_ms) /* the next answer would have caused another report */
            silent_ms += (uint32_t)(g->core->now_ms - g->core->gave_way[i].reported_ms);
        shortest = silent_ms < shortest ? silent_ms : shortest;
    }
    return shortest == UINT32_MAX ? 0 : shortest;
}

/* A primary that receives nothing can still send a commit, from which the replicas count again. A
 * much longer silence has another cause. */
static uint64_t stall_age_ms(const struct hf_replication *g, const struct hf_blame *blame)
{
    uint64_t silent_ms = HF_PLANTED(STRAY_COMMIT_DATES_STALL) ? 0 : silence_ms(g);
    return silent_ms > blame->stalled_ms && silent_ms < blame->stalled_ms + HF_STALL_MS
               ? silent_ms
               : blame->stalled_ms;
}

/* The outage is reckoned from this time less Corosync's timeouts. With one-way packet loss,
 * Corosync needs several times as long. */
static uint64_t left_ring_at(const struct hf_replication *g, uint8_t node)
{
    const struct hf_core *core = g->core;
    uint64_t due_ms =
        core->wall_ms + hf_spec_detection_ms(&core->state.spec.cluster) - silence_ms(g);
    return core->away[node].down && due_ms + HF_CONFIRM_MS < core->away[node].wall_ms
               ? due_ms
               : core->away[node].wall_ms;
}

/* A primary in failsafe mode has served until its replicas lost contact. While their reports are
 * due, contact is only assumed, so the silence that they then report takes precedence. */
static uint64_t lost_at(const struct hf_replication *g, uint8_t node)
{
    const struct hf_core *core = g->core;
    uint64_t contact_ms = core->gave_way[g->leader].contact_ms;
    uint64_t left_ms = core->away[node].since_ms;
    if (contact_ms <= left_ms || core->now_ms < left_ms + silence_ms(g))
        return left_ring_at(g, node);
    return core->wall_ms - (contact_ms < core->now_ms ? core->now_ms - contact_ms : 0);
}

/* A failure can be decided late: after an attempt to restart, or while the coordinator hangs. */
static uint64_t failed_at(const struct hf_replication *g, const struct hf_blame *blame)
{
    const struct hf_report *report = hf_member_report(g->core, g->leader);
    const struct hf_takeover *start = &g->lead->takeover;
    uint64_t at_ms = g->core->wall_ms - blame->stalled_ms;
    if (report && report->phase == HF_FAILED && report->wall_ms && report->wall_ms < at_ms)
        at_ms = report->wall_ms;
    bool pending = !start->online_ms || g->lead->goal == HF_GOAL_STOP;
    return pending && start->noticed_ms && start->noticed_ms < at_ms ? start->noticed_ms : at_ms;
}

/* After a clean stop, the data stamp proves that the primary's data is current. */
static bool restarts_as_primary(const struct hf_replication *g, bool successor_runs)
{
    if (g->lead->copy.proof != HF_PROOF_HOLDS && !HF_PLANTED(CRASHED_PRIMARY_TRUSTED))
        return false;
    return hf_node_obstacle(g->core, g->leader,
                            hf_member_node(&g->core->state.spec.instances[g->leader])) ==
               HF_REASON_NONE ||
           !successor_runs;
}

/* Its replicas may then lack acknowledged commits, so the election has to wait for it. */
static bool was_shut_down(const struct hf_replication *g)
{
    const struct hf_report *report = hf_member_report(g->core, g->leader);
    return report && report->copy_said & HF_SAID_SHUTS_DOWN &&
           g->core->state.format >= HF_FORMAT_FIFTH && !HF_PLANTED(SHUTDOWN_TRUSTED);
}

bool hf_decide_vacancy(const struct hf_replication *g, const struct hf_blame *blame)
{
    struct hf_core *core = g->core;
    uint8_t node = hf_member_node(&g->core->state.spec.instances[g->leader]);
    bool successor = false, runs = hf_election_is_possible(g), better_network = false;
    for (unsigned k = 1; k < g->count; k++) {
        uint16_t i = g->members[k];
        bool ready = runs && hf_member_votes(g, i) && hf_member_runs(core, i);
        successor |= hf_member_votes(g, i);
        better_network |=
            ready &&
            core->network[hf_member_node(&g->core->state.spec.instances[i])] > core->network[node];
    }
    if (!successor || !g->lead->wanted)
        return false;
    enum hf_reason_code code = HF_REASON_NONE;
    uint64_t noticed_ms = core->wall_ms;
    uint32_t silent_ms = core->state.spec.instances[g->leader].health.timeout_ms;
    if (g->lead->owner == HF_NODE_NONE) {
        code = restarts_as_primary(g, runs) ? HF_REASON_NONE : HF_REASON_ELECTION;
    } else if (hf_node_lost(core, node) && !hf_failsafe_spares(core, g->leader)) {
        code = core->away[node].down ? HF_REASON_NODE_LOST : HF_REASON_DAEMON_LOST;
        noticed_ms = lost_at(g, node);
    } else if (better_network && hf_network_worse(core, g->members[0], node)) {
        code = HF_REASON_NETWORK_LOST;
    } else if (runs) {
        code = failure_of_running(g);
        /* The outage is reckoned from the silence, which the replicas measure more precisely. */
        if (code == HF_REASON_ENGINE_SILENT && blame->stalled_ms)
            silent_ms = (uint32_t)blame->stalled_ms;
        else if (code != HF_REASON_NONE)
            noticed_ms = failed_at(g, blame);
    }
    if (code == HF_REASON_NONE && blame->primary == HF_BLAME_FAILED) {
        code = HF_REASON_PRIMARY_STALLED;
        noticed_ms -= stall_age_ms(g, blame);
    }
    if (code != HF_REASON_NONE && was_shut_down(g))
        code = HF_REASON_PRIMARY_SHUT_DOWN;
    struct hf_change change = hf_replication_change(g->leader, HF_COPY_VACATE, code, g->members[0]);
    change.reason.node = node;
    change.reason.number = silent_ms;
    change.noticed_ms = noticed_ms;
    return code != HF_REASON_NONE && hf_replication_propose(g, &change, true);
}
