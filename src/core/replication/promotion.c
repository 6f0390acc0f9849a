/*
 * promotion.c - stops the primary and then promotes a replica: in a switchover, on an
 * administrator's command, or when the primary's shared disk is lost.
 *
 * Every node that could run the primary first reports that it has neither its address nor its
 * server. A lost node must be fenced, or have been without quorum for long enough. One decision
 * then changes the roles, and the replica serves when that decision is durable.
 */
#include "base/planted.h"
#include "core/actions.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/preparation.h"
#include "core/replication/decide.h"
#include "core/replication/failsafe.h"
#include "core/replication/rule.h"
#include "core/request.h"

#define MARGIN_MS 2000U   /* beyond the time in which a node without quorum has stopped */
#define DETACH_MS 10000U  /* for a candidate to report on its relay log */
#define CATCH_UP_MS 5000U /* for the replica to apply the last record of a stopped primary */

static bool is_ready(const struct hf_replication *g, uint16_t i)
{
    const struct hf_instance_state *one = &g->core->state.instances[i];
    const struct hf_report *report = hf_member_report(g->core, i);
    bool safe = one->copy.stand == HF_STAND_SAFE ||
                (HF_PLANTED(ANY_COPY_PROMOTED) && one->copy.role == HF_COPY_FOLLOWS);
    return safe && hf_copy_may_vote(&g->core->state, i) && one->wanted &&
           one->goal == HF_GOAL_RUN && one->phase == HF_ONLINE && report &&
           report->phase == HF_ONLINE && !(report->flags & HF_REPORT_NO_PATH);
}

static bool owner_timed_out(const struct hf_replication *g)
{
    return hf_replication_elapsed(g, g->lead->since_ms,
                                  g->core->state.spec.cluster.disk_silence_ms + MARGIN_MS);
}

/* Whether no owner contradicts a replica's node that cannot reach the primary's disk. */
static bool none_has_disk(const struct hf_replication *g)
{
    const struct hf_instance_state *lead = g->lead;
    const struct hf_report *report = hf_member_report(g->core, g->leader);
    if (lead->owner == HF_NODE_NONE)
        return lead->copy.disk_bad || lead->phase == HF_STRANDED || lead->phase == HF_FAILED;
    if (!(hf_up_nodes(g->core) & hf_bit(lead->owner)))
        return hf_node_lost(g->core, lead->owner);
    if (!report || (report->phase == HF_ONLINE && !(report->flags & HF_REPORT_NO_PATH)))
        return !report && lead->phase != HF_ONLINE && owner_timed_out(g);
    bool failed = report->status == HF_STEP_DISK_IO || report->status == HF_STEP_DISK_MISSING;
    return report->phase == HF_ONLINE || failed || lead->copy.disk_bad || owner_timed_out(g);
}

/* Every node has tried, and it was the disk that failed. */
static bool is_given_up(const struct hf_replication *g)
{
    uint16_t why = g->lead->reason.code;
    return g->lead->owner == HF_NODE_NONE && g->lead->copy.disk_bad && !g->spec->patience_ms &&
           (why == HF_REASON_NO_OWNER_LEFT || why == HF_REASON_TOO_MANY_FAILOVERS);
}

static bool says_gone(const struct hf_replication *g, uint16_t i)
{
    return hf_replica_observed(g, i) & HF_SAID_SOURCE_GONE;
}

bool hf_decide_promotion(const struct hf_replication *g)
{
    if (g->lead->copy.role != HF_COPY_PRIMARY || !g->lead->wanted)
        return false;
    uint16_t best = HF_INSTANCE_NONE;
    for (unsigned k = 0; k < g->count; k++) {
        uint16_t i = g->members[k];
        if (i != g->leader && is_ready(g, i) &&
            (best == HF_INSTANCE_NONE || hf_member_outranks(g, i, best)))
            best = i;
    }
    for (unsigned k = 0; k < g->count; k++) {
        uint16_t i = g->members[k];
        if (i == g->leader || !is_ready(g, i) ||
            !(says_gone(g, i) ? none_has_disk(g) : is_given_up(g)))
            continue;
        uint16_t next = hf_member_outranks(g, best, i) ? best : i;
        struct hf_change change =
            hf_replication_change(g->leader, HF_COPY_GIVE_WAY, HF_REASON_GIVES_WAY, next);
        change.number = next;
        change.noticed_ms = says_gone(g, i) ? hf_member_report(g->core, i)->noticed_ms : 0;
        return hf_replication_propose(g, &change, true);
    }
    return false;
}

/* ---- While the leader gives way ---- */

static uint64_t possible_owners(const struct hf_core *core, uint16_t i)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    uint64_t nodes = hf_spec_possible(&core->state.spec, &core->state.spec.instances[i]);
    nodes |= state->owner != HF_NODE_NONE ? hf_bit(state->owner) : 0;
    return nodes & hf_state_voters(&core->state);
}

bool hf_promotion_waits_for(const struct hf_core *core, uint16_t i, uint8_t node)
{
    return core->state.instances[i].copy.turn == HF_TURN_GIVES_WAY &&
           possible_owners(core, i) & hf_bit(node);
}

/* A primary that waits for quorum could commit again with a replica that this cluster cannot
 * detach. */
static uint32_t waiting_ms(const struct hf_replication *g, uint8_t primary_node)
{
    const struct hf_state *state = &g->core->state;
    for (unsigned k = 1; g->replicated && k < g->count && !HF_PLANTED(WAITING_NOT_AWAITED); k++) {
        uint8_t node = hf_member_node(&state->spec.instances[g->members[k]]);
        if (node != primary_node && !(hf_up_nodes(g->core) & hf_bit(node)) &&
            !state->nodes[node].fenced)
            return hf_failsafe_wait_ms(state);
    }
    return 0;
}

/* A node that has lost only its daemon keeps its quorum, so only a watchdog stops its servers. */
static bool has_stopped(const struct hf_replication *g, uint8_t n)
{
    struct hf_core *core = g->core;
    if (core->state.nodes[n].fenced || HF_PLANTED(LOST_SOURCE_NOT_AWAITED))
        return true;
    if (!hf_node_lost(core, n))
        return false;
    if (core->quorum.nodes & hf_bit(n))
        return hf_watchdog_missing(core, n, 0) == HF_FENCE_DONE;
    uint64_t since = core->away[n].since_ms;
    since = since > core->quorum_since_ms ? since : core->quorum_since_ms;
    uint64_t until =
        since + core->state.spec.cluster.quorum_loss_stop_ms + waiting_ms(g, n) + MARGIN_MS;
    uint64_t soon = core->now_ms + HF_TILT_GAP_MS / 2;
    if (core->now_ms < until)
        hf_wake_at(core, until < soon ? until : soon);
    return core->now_ms >= until;
}

/* Whether the primary needs a replica that an operation can stop. */
static bool needs_managed_replica(const struct hf_replication *g)
{
    const struct hf_state *state = &g->core->state;
    unsigned managed = 0;
    for (unsigned k = 1; k < g->count; k++) {
        uint8_t node = hf_member_node(&state->spec.instances[g->members[k]]);
        if (hf_up_nodes(g->core) & hf_bit(node) || state->nodes[node].fenced ||
            HF_PLANTED(OPERATION_BESIDE_PAIR))
            managed |= 1U << k;
    }
    return hf_rule_is_covered(hf_rule_for_elections(state, g->leader), (uint8_t)managed) ||
           (g->spec->required &&
            hf_rule_is_covered(hf_rule_for_commits(state, g->leader), (uint8_t)managed));
}

/* During an election, the leader is the former primary. Time alone proves nothing, because a
 * frozen host commits again when it resumes. */
enum hf_fence_need hf_lost_primary_fence(struct hf_core *core, uint16_t i)
{
    const struct hf_replication g = hf_replication_of(core, i, NULL);
    if (!g.replicated || g.root->standby || !g.root->lead || HF_PLANTED(OPERATION_BESIDE_PRIMARY))
        return HF_FENCE_DONE;
    uint8_t node = hf_member_node(&core->state.spec.instances[g.leader]);
    bool stopped = g.lead->owner == HF_NODE_NONE && g.lead->copy.proof == HF_PROOF_HOLDS;
    if (!(hf_state_voters(&core->state) & ~hf_up_nodes(core) & hf_bit(node)) || stopped ||
        needs_managed_replica(&g) || core->state.nodes[node].fenced ||
        (HF_PLANTED(OPERATION_BESIDE_FROZEN) && has_stopped(&g, node)))
        return HF_FENCE_DONE;
    enum hf_fence_need need = hf_node_lost(core, node)
                                  ? hf_watchdog_missing(core, node, waiting_ms(&g, node))
                                  : HF_FENCE_SOON;
    /* In failsafe mode, its time to stop counts only from the stop of its replicas. */
    for (unsigned k = 1; need == HF_FENCE_DONE && k < g.count; k++) {
        uint64_t until_ms = core->gave_way[g.members[k]].reported_ms +
                            core->state.spec.cluster.quorum_loss_stop_ms + MARGIN_MS;
        if (hf_member_report(core, g.members[k]) && core->now_ms < until_ms) {
            hf_wake_at(core, until_ms);
            return HF_FENCE_SOON;
        }
    }
    return need;
}

/* A node that has shut down its member cleanly starts nothing until it is resumed. */
static bool has_shut_down(const struct hf_replication *g, uint8_t n)
{
    return g->replicated && g->lead->owner == HF_NODE_NONE &&
           g->lead->copy.proof == HF_PROOF_HOLDS && g->core->state.nodes[n].drained &&
           !HF_PLANTED(SHUT_DOWN_AWAITED);
}

static bool has_given_way(const struct hf_replication *g)
{
    struct hf_core *core = g->core;
    const struct hf_gave_way *gave = &core->gave_way[g->leader];
    uint64_t up = hf_up_nodes(core), nodes = possible_owners(core, g->leader);
    uint64_t said = gave->order == g->lead->copy.turn_order ? gave->nodes : 0;
    bool all = !(nodes & up & ~said) || HF_PLANTED(SOURCE_NOT_STOPPED);
    for (uint64_t lost = nodes & ~up; lost; lost &= lost - 1) {
        uint8_t n = (uint8_t)__builtin_ctzll(lost);
        all &= has_shut_down(g, n) || has_stopped(g, n);
    }
    return all;
}

/* Without an election, the absent replicas may still confirm the former primary's commits. No time
 * stops a server whose node has lost only its daemon. In failsafe mode, the former primary's time
 * begins when its replicas lost contact. */
static bool former_may_commit(const struct hf_replication *g)
{
    struct hf_core *core = g->core;
    const struct hf_takeover *takeover = &g->lead->takeover;
    const struct hf_history_record *promotion =
        hf_copies_newest(&core->state, g->leader, HF_COPY_PROMOTE);
    uint8_t node = takeover->from;
    if (!g->replicated || !promotion || promotion->reason.code != HF_REASON_PROMOTED_UNSAFE ||
        takeover->cause.code != HF_REASON_NODE_LOST || node >= HF_NODES_MAX ||
        !hf_node_lost(core, node) || core->quorum.nodes & hf_bit(node) ||
        core->state.nodes[node].fenced || !waiting_ms(g, node))
        return false;
    return !has_stopped(g, node) ||
           !hf_replication_elapsed(g, takeover->noticed_ms,
                                   core->state.spec.cluster.quorum_loss_stop_ms + MARGIN_MS);
}

/* A replica that an administrator chose is promoted even if it has to start first. */
static bool is_called_off(const struct hf_replication *g)
{
    const struct hf_instance_state *next = &g->core->state.instances[g->lead->copy.successor];
    return !g->lead->copy.asked && next != g->lead && (next->phase != HF_ONLINE || !next->wanted);
}

/* Only a start waits for the other site or abandons a pending rewind, so the server is stopped. */
static bool let_serve(const struct hf_replication *g, const struct hf_change *change)
{
    struct hf_case v = hf_case_of(g->core, change->instance, g->proposal);
    struct hf_reason why = hf_reason_make(HF_REASON_ASKS_SITE);
    why.instance = g->members[0];
    (void)hf_replication_propose(g, change, !v.state->copy.made);
    if (v.state->copy.made && g->root->unsure && v.state->owner != HF_NODE_NONE &&
        !HF_PLANTED(PROMOTED_UNASKED))
        hf_case_stop(&v, &why, HF_NODE_NONE, 0);
    return true;
}

enum hf_reason_code hf_promotion_reason(const struct hf_replication *g, uint16_t i,
                                        enum hf_reason_code usual)
{
    uint32_t format = g->core->state.format;
    if (!(hf_replica_observed(g, i) & HF_SAID_CONFLICT) || usual == HF_REASON_PROMOTED_UNSAFE ||
        format < HF_FORMAT_FOURTH || HF_PLANTED(CONFLICT_PROVED))
        return usual;
    return format >= HF_FORMAT_FIFTH ? HF_REASON_PROMOTED_CONFLICT : HF_REASON_PROMOTED_UNPROVED;
}

static enum hf_reason_code usual_reason(const struct hf_replication *g, uint16_t next)
{
    const struct hf_state *state = &g->core->state;
    if (g->replicated && g->lead->copy.planned)
        return HF_REASON_PROMOTED;
    if (!hf_rule_guarantees(state, next) || (g->replicated && state->instances[next].stamp.refused))
        return HF_REASON_PROMOTED_UNSAFE;
    bool proved = state->instances[next].copy.proof == HF_PROOF_HOLDS && !g->lead->copy.forced;
    return proved || !g->replicated || state->format < HF_FORMAT_FOURTH
               ? HF_REASON_PROMOTED
               : HF_REASON_PROMOTED_UNPROVED;
}

static bool promote(const struct hf_replication *g)
{
    uint16_t next = g->lead->copy.successor;
    struct hf_change change = hf_replication_change(
        next, HF_COPY_PROMOTE, hf_promotion_reason(g, next, usual_reason(g, next)), g->leader);
    change.key = g->lead->copy.planned ? g->core->gave_way[g->leader].position : 0;
    change.choice =
        hf_reason_make(g->lead->copy.planned ? HF_REASON_FOLLOWS_NOW : HF_REASON_SUPERSEDED);
    change.choice.instance = next;
    change.number = g->replicated && g->lead->copy.planned ? UINT8_MAX : 0;
    change.flags = g->lead->copy.forced ? HF_FLAG_FORCED : 0;
    return g->lead->copy.forced
               ? let_serve(g, &change)
               : hf_replication_propose(g, &change, !g->core->state.instances[next].copy.made);
}

static bool stay(const struct hf_replication *g, enum hf_reason_code code)
{
    struct hf_change change =
        hf_replication_change(g->leader, HF_COPY_STAY, code, g->lead->copy.successor);
    return hf_replication_propose(g, &change, false);
}

/* The commit rule covers only commits that waited for the replica. A switchover must keep the
 * others too, so the replica has to apply the primary's last record. If an older daemon takes part,
 * there are no positions to compare and the commit rule alone decides. */
static bool finish_switchover(const struct hf_replication *g)
{
    const struct hf_gave_way *gave = &g->core->gave_way[g->leader];
    uint16_t next = g->lead->copy.successor;
    const struct hf_report *replica = hf_member_report(g->core, next);
    if (gave->order != g->lead->copy.turn_order ||
        (hf_has_skipped(hf_replica_observed(g, next)) && !HF_PLANTED(SWITCHOVER_TO_SKIPPED)))
        return stay(g, HF_REASON_SWITCHOVER_UNDONE);
    if (next == g->leader)
        return gave->position ? hf_demote_stopped(g, gave->position)
                              : stay(g, HF_REASON_SWITCHOVER_UNDONE);
    if (!gave->position)
        return gave->unverifiable ? promote(g) : stay(g, HF_REASON_SWITCHOVER_UNDONE);
    if (replica &&
        (!(replica->copy_said & HF_SAID_VERIFIES) || replica->copy_position >= gave->position))
        return promote(g);
    /* With a long backlog, a restart of the primary ends the pause sooner. */
    uint64_t since_ms = g->core->gave_way[next].applied_ms;
    if (since_ms < gave->position_ms || hf_member_backlog_ms(g->core, next) >= HF_BACKLOG_LONG_MS)
        since_ms = gave->position_ms;
    if (g->core->now_ms >= since_ms + CATCH_UP_MS)
        return stay(g, HF_REASON_SWITCHOVER_UNDONE);
    hf_wake_at(g->core, since_ms + CATCH_UP_MS);
    return false;
}

/* On shared disks, an engine with a relay log has one replica. Only applying that log shows whether
 * the replica has every commit. One that has skipped changes or lost relay log loses its vote. */
static bool finish_failover(const struct hf_replication *g)
{
    uint16_t next = g->lead->copy.successor;
    uint64_t said = hf_replica_observed(g, next);
    bool lost = (said & (HF_SAID_NO_REPLAY | HF_SAID_DETACHED)) == HF_SAID_NO_REPLAY;
    if (!hf_copy_is_candidate(&g->core->state, next))
        return stay(g, HF_REASON_PROMOTION_OFF);
    if ((lost || hf_has_skipped(said)) && !HF_PLANTED(SHARED_LOSS_PROMOTED)) {
        struct hf_change change =
            hf_replication_change(next, HF_COPY_STAND, HF_REASON_COPY_NO_REPLAY, g->leader);
        change.number = HF_STAND_LEAVING;
        return hf_replication_propose(g, &change, false);
    }
    bool ready = said & HF_SAID_DETACHED ? !(said & HF_SAID_APPLYING)
                                         : hf_replication_waited(g, HF_WAIT_STRAGGLER, DETACH_MS);
    return ready && promote(g);
}

bool hf_decide_turn(const struct hf_replication *g)
{
    struct hf_change change =
        hf_replication_change(g->leader, HF_COPY_GO, HF_REASON_NONE, HF_INSTANCE_NONE);
    if (g->lead->copy.turn == HF_TURN_PROMOTED)
        return hf_replication_is_durable(g) && !former_may_commit(g) && let_serve(g, &change);
    if (is_called_off(g))
        return stay(g, HF_REASON_PROMOTION_OFF);
    if (g->replicated && g->lead->copy.planned) {
        if (hf_node_lost(g->core, hf_member_node(&g->core->state.spec.instances[g->leader])))
            return stay(g, HF_REASON_SWITCHOVER_UNDONE); /* an election follows */
        if (!hf_replication_is_durable(g))
            return false; /* the target may have joined the synchronous set only now */
    }
    if (!has_given_way(g))
        return false;
    bool verifies = !HF_PLANTED(SWITCHOVER_UNVERIFIED) || g->lead->copy.successor == g->leader;
    if (g->lead->copy.planned && verifies)
        return finish_switchover(g);
    return hf_copy_checks_relay_log(&g->core->state, g->leader) ? finish_failover(g) : promote(g);
}
