/*
 * decide.c - chooses the next change for each replication group, one at a time:
 *
 * the cluster had a cold start -> ask the other site (other_site.c)
 * a promotion is in progress   -> its next step (promotion.c)
 * the primary has failed       -> an election (vacancy.c), or a promotion on shared disks
 * a replica cannot replicate   -> ask the gate (history.c, gate.c)
 * the commit rule is outdated  -> adjust it (sync_set.c)
 * a replica has drifted        -> rebuild it (repair.c)
 */
#include "core/replication/decide.h"

#include <string.h>

#include "base/planted.h"
#include "core/actions.h"
#include "core/assess/assess.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/maintenance.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/replication/blame.h"
#include "core/replication/history.h"
#include "core/replication/repair.h"
#include "core/request.h"

#define UNSEEN_MS 3000U /* for a primary to confirm its commit rule in maintenance mode */

struct hf_replication hf_replication_of(struct hf_core *core, uint16_t i,
                                        struct hf_proposal *proposal)
{
    struct hf_replication g = {.core = core, .proposal = proposal};
    g.count = hf_copy_members(&core->state, i, g.members);
    g.leader = hf_copy_leader(&core->state, i);
    g.replicated = hf_copy_is_replicated(&core->state, i);
    g.spec = &core->state.spec.instances[g.members[0]].copies;
    g.root = &core->state.instances[g.members[0]].copy;
    g.lead = &core->state.instances[g.leader];
    return g;
}

struct hf_change hf_replication_change(uint16_t i, enum hf_copy_change what,
                                       enum hf_reason_code code, uint16_t other)
{
    struct hf_change change = hf_change_make(HF_CHANGE_COPY, code);
    change.instance = i;
    change.phase = (uint8_t)what;
    change.reason.instance = other;
    return change;
}

bool hf_replication_propose(const struct hf_replication *g, const struct hf_change *change,
                            bool stop)
{
    struct hf_case v = hf_case_of(g->core, change->instance, g->proposal);
    hf_propose(g->proposal, change);
    if (stop && v.state->owner != HF_NODE_NONE)
        hf_case_stop(&v, &change->reason, HF_NODE_NONE, change->noticed_ms);
    return true;
}

bool hf_replication_is_durable(const struct hf_replication *g)
{
    return (g->replicated ? hf_group_is_recorded : hf_is_durable)(g->core, g->root->order);
}

bool hf_replication_waited(const struct hf_replication *g, enum hf_replication_wait what,
                           uint32_t ms)
{
    struct hf_gave_way *wait = &g->core->gave_way[g->members[0]];
    uint64_t key = g->root->order << 3 | what;
    if (wait->wait_key != key || wait->wait_ms < g->core->quorum_since_ms)
        wait->wait_ms = g->core->now_ms;
    wait->wait_key = key;
    wait->waiting = true;
    if (g->core->now_ms < wait->wait_ms + ms)
        hf_wake_at(g->core, wait->wait_ms + ms);
    return g->core->now_ms >= wait->wait_ms + ms;
}

bool hf_replication_elapsed(const struct hf_replication *g, uint64_t since_ms, uint32_t ms)
{
    struct hf_core *core = g->core;
    if (core->wall_ms >= since_ms + ms || core->wall_ms < since_ms)
        return true;
    hf_wake_at(core, core->now_ms + (since_ms + ms - core->wall_ms));
    return false;
}

bool hf_member_outranks(const struct hf_replication *g, uint16_t first, uint16_t second)
{
    const struct hf_instance_spec *specs = g->core->state.spec.instances;
    const struct hf_instance_spec *root = &specs[g->members[0]];
    if (!g->replicated)
        return hf_spec_priority(&specs[first]) > hf_spec_priority(&specs[second]);
    for (unsigned p = 0; p < root->preferred_count; p++) {
        if (root->preferred[p] == hf_member_node(&specs[second]))
            return false;
        if (root->preferred[p] == hf_member_node(&specs[first]))
            return true;
    }
    return false;
}

const struct hf_report *hf_member_report(const struct hf_core *core, uint16_t i)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    const struct hf_report *report = &core->reports[i];
    bool from_owner = state->owner != HF_NODE_NONE && core->report_node[i] == state->owner &&
                      hf_up_nodes(core) & hf_bit(state->owner);
    return from_owner && report->generation == state->generation &&
                   report->attempt == state->attempt
               ? report
               : NULL;
}

uint32_t hf_member_backlog_ms(const struct hf_core *core, uint16_t i)
{
    const struct hf_report *report = hf_member_report(core, i);
    return report ? report->backlog_ms : 0;
}

uint64_t hf_replica_observed(const struct hf_replication *g, uint16_t i)
{
    const struct hf_copy_state *copy = &g->core->state.instances[i].copy;
    const struct hf_report *report = hf_member_report(g->core, i);
    bool current = report && copy->role == HF_COPY_FOLLOWS &&
                   report->copy_order == hf_copy_subject(&g->core->state, i);
    return current ? report->copy_said : 0;
}

/* A primary that has lost its disk finds its replicas silent, just when they are needed. */
uint64_t hf_primary_observed(const struct hf_replication *g)
{
    const struct hf_report *report = hf_member_report(g->core, g->leader);
    bool serves = report && report->phase == HF_ONLINE && g->lead->goal == HF_GOAL_RUN &&
                  g->lead->copy.role == HF_COPY_PRIMARY && !(report->flags & HF_REPORT_NO_PATH);
    return serves && (report->copy_order == g->root->order || HF_PLANTED(OLD_PROOF_COUNTS))
               ? report->copy_said & ~(HF_SAID_HAS_SLOTS | HF_SAID_SHUTS_DOWN)
               : 0;
}

bool hf_replication_keep(const struct hf_replication *g, uint16_t i, enum hf_reason_code code)
{
    struct hf_change change = hf_replication_change(i, HF_COPY_KEEP, code, g->leader);
    const struct hf_report *report = hf_member_report(g->core, i);
    if (report)
        memcpy(change.text, report->text, sizeof(change.text));
    if (report && code == HF_REASON_COPY_FORKED && report->phase == HF_FAILED &&
        report->copy_said & HF_SAID_BLOCKED && g->core->state.format >= HF_FORMAT_FIFTH)
        change.flags = HF_FLAG_ON;
    return hf_replication_propose(g, &change, true);
}

static bool restart(const struct hf_replication *g, uint16_t i, enum hf_copy_change what,
                    enum hf_reason_code code)
{
    struct hf_change change = hf_replication_change(i, what, code, g->leader);
    return hf_replication_propose(g, &change, true);
}

static bool decide_on_former(const struct hf_replication *g)
{
    uint16_t i = hf_copy_rejoiner(&g->core->state, g->leader);
    if (i == HF_INSTANCE_NONE || !hf_member_runs(g->core, g->leader) ||
        !(hf_member_report(g->core, g->leader)->copy_said & HF_SAID_FORMER_BACK))
        return false;
    enum hf_data_action action = hf_history_judge(&g->core->state, i, HF_SAID_FORKED, false);
    if (action == HF_VERDICT_COMPARE)
        return restart(g, i, HF_COPY_COMPARE, HF_REASON_COPY_COMPARE);
    return action == HF_VERDICT_REWIND && restart(g, i, HF_COPY_REWIND, HF_REASON_COPY_REWIND);
}

static enum hf_reason_code why_kept(const struct hf_replication *g, uint16_t i, uint64_t said)
{
    if (said & HF_SAID_AHEAD && !hf_history_predates_restore(&g->core->state, i))
        return HF_REASON_COPY_AHEAD;
    return said & (HF_SAID_FORKED | HF_SAID_AHEAD) ? HF_REASON_COPY_FORKED : HF_REASON_COPY_FOREIGN;
}

/* Whether a new primary's commits have had to wait for this voter, which history should show. */
static bool confirms_late(const struct hf_replication *g, const struct hf_copy_state *copy)
{
    return g->replicated && g->core->state.format >= HF_FORMAT_FIFTH && copy->history.term &&
           copy->stand == HF_STAND_SAFE && !g->root->slack &&
           g->core->wall_ms > g->lead->since_ms + HF_CONFIRM_MS;
}

static bool record_following(const struct hf_replication *g, unsigned k)
{
    const struct hf_copy_state *copy = &g->core->state.instances[g->members[k]].copy;
    bool recorded = copy->history.term || copy->history.unproved || copy->forked;
    if (!recorded || g->core->state.format < HF_FORMAT_FOURTH || copy->role != HF_COPY_FOLLOWS ||
        !copy->made || !(hf_primary_observed(g) & (HF_SAID_NEAR(k) | HF_SAID_PROVED(k))))
        return false;
    struct hf_change change = hf_replication_change(
        g->members[k], HF_COPY_FOLLOWED,
        confirms_late(g, copy) ? HF_REASON_COPY_SAFE : HF_REASON_NONE, g->leader);
    return hf_replication_propose(g, &change, false);
}

/* A former primary's start can outlast the election, and then find that the winner lacks some of
 * its log. That report names the old term, but a proved promotion justifies the rewind in any case.
 */
static uint64_t observed_data(const struct hf_replication *g, uint16_t i)
{
    const struct hf_copy_state *copy = &g->core->state.instances[i].copy;
    const struct hf_report *report = hf_member_report(g->core, i);
    bool superseded = g->replicated && copy->role == HF_COPY_FOLLOWS && copy->forked &&
                      copy->data == HF_DATA_ADOPT && report && report->phase == HF_FAILED &&
                      (report->copy_said & ~HF_SAID_VERIFIES) == HF_SAID_FORKED;
    return superseded ? HF_SAID_FORKED : hf_replica_observed(g, i);
}

static bool is_rebuilding(const struct hf_instance_state *one)
{
    const struct hf_copy_state *copy = &one->copy;
    bool restarts = one->owner == HF_NODE_NONE && (one->reason.code == HF_REASON_COPY_ANEW ||
                                                   one->reason.code == HF_REASON_COPY_DRIFTED);
    return copy->role == HF_COPY_FOLLOWS && !copy->made && copy->history.had_data &&
           (copy->data == HF_DATA_SPARE || copy->data == HF_DATA_DISCARD ||
            copy->data == HF_DATA_SET_ASIDE) &&
           one->wanted && (restarts || (one->owner != HF_NODE_NONE && one->phase != HF_FAILED));
}

/* A rebuild may have to erase the data first, so running replicas take turns. One that commits or
 * other members wait for does not queue, and a blocked rebuild gives up its turn. */
static bool is_queued(const struct hf_replication *g, uint16_t i)
{
    const struct hf_instance_state *instances = g->core->state.instances;
    if (i == g->leader)
        return g->replicated && hf_standby_is_last_copy(g, i);
    bool others = false;
    for (unsigned k = 0; k < g->count; k++)
        others |= is_rebuilding(&instances[g->members[k]]) &&
                  !hf_member_is_down(&g->core->state, g->members[k]) &&
                  !(hf_replica_observed(g, g->members[k]) & HF_SAID_BLOCKED);
    return others && hf_member_runs(g->core, i) && instances[i].copy.stand == HF_STAND_OUT &&
           !HF_PLANTED(REBUILDS_TOGETHER);
}

static bool decide_on_data(const struct hf_replication *g, unsigned k)
{
    uint16_t i = g->members[k];
    uint64_t said = observed_data(g, i);
    /* Retaining it would release the commits that wait for it, which only an administrator may do.
     */
    if (said & HF_SAID_CRASH_UNSAFE && g->spec->required &&
        g->core->state.instances[i].copy.stand != HF_STAND_OUT && !HF_PLANTED(CRASH_RELEASES))
        return false;
    switch (hf_history_judge(&g->core->state, i, said, is_queued(g, i))) {
    case HF_VERDICT_FOLLOW:
        return record_following(g, k);
    case HF_VERDICT_COMPARE:
    case HF_VERDICT_SET_ASIDE:
        return restart(g, i, HF_COPY_COMPARE, HF_REASON_COPY_COMPARE);
    case HF_VERDICT_REWIND:
        return restart(g, i, HF_COPY_REWIND, HF_REASON_COPY_REWIND);
    case HF_VERDICT_REBUILD:
    case HF_VERDICT_ERASE:
        return restart(g, i, HF_COPY_ANEW, HF_REASON_COPY_ANEW);
    case HF_VERDICT_RETAIN:
        return hf_replication_keep(g, i, why_kept(g, i, said));
    case HF_VERDICT_WAIT:
        break;
    }
    return false;
}

static bool is_alone(const struct hf_replication *g)
{
    const struct hf_report *report = hf_member_report(g->core, g->leader);
    if (g->count > 1 || g->spec->site[0] || !report || report->copy_order != g->root->order ||
        !(report->copy_said & (HF_SAID_IN_FORCE | HF_SAID_DEFIED)))
        return false;
    struct hf_change change =
        hf_replication_change(g->leader, HF_COPY_ALONE, HF_REASON_NONE, HF_INSTANCE_NONE);
    return hf_replication_propose(g, &change, false);
}

/* A survey, a build or a rewind cannot switch to another primary, so it starts again. A replica
 * on a drained node stops once no commit waits for it. */
static bool stop_member(const struct hf_replication *g, uint16_t i)
{
    struct hf_case v = hf_case_of(g->core, i, g->proposal);
    const struct hf_report *report = hf_member_report(g->core, i);
    if (!report || v.state->goal != HF_GOAL_RUN || v.state->copy.role != HF_COPY_FOLLOWS)
        return false;
    bool outdated = !v.state->copy.made && report->phase == HF_RECOVERING &&
                    !(report->flags & HF_REPORT_HELD) &&
                    report->copy_order != hf_copy_subject(&g->core->state, i);
    bool drained =
        g->core->state.nodes[v.state->owner].drained && v.state->copy.stand == HF_STAND_OUT;
    struct hf_reason why =
        hf_reason_node(drained ? HF_REASON_DRAINED : HF_REASON_WAITS_FOR, v.state->owner);
    why.instance = g->members[0];
    if (outdated || drained)
        hf_case_stop(&v, &why, HF_NODE_NONE, 0);
    return outdated || drained;
}

/* The leader is compared with the other site, and the others with the leader while it runs. */
static bool decide_standby(const struct hf_replication *g)
{
    bool followed = g->root->lead && hf_member_runs(g->core, g->leader);
    for (unsigned k = 1; k < g->count; k++) {
        if ((followed || g->members[k] == g->leader) && decide_on_data(g, k))
            return true;
    }
    if (hf_decide_standby_leader(g))
        return true;
    for (unsigned k = 1; k < g->count; k++) {
        if (stop_member(g, g->members[k]))
            return true;
    }
    return false;
}

static struct hf_blame review_blame(const struct hf_replication *g)
{
    struct hf_blame blame = hf_blame(g);
    if (blame.review_ms != UINT64_MAX)
        hf_wake_at(g->core, blame.review_ms);
    return blame;
}

static bool adjust_replicas(const struct hf_replication *g)
{
    struct hf_blame blame = review_blame(g);
    return hf_decide_sync_set(g, &blame) || hf_decide_repair(g, &blame);
}

/* Data is discarded, and the synchronous set shrinks, only while the primary serves. */
static bool decide_replicated(const struct hf_replication *g)
{
    bool vacant = g->lead->copy.role != HF_COPY_PRIMARY;
    struct hf_blame blame = review_blame(g);
    if (vacant ? hf_decide_election(g) : hf_decide_vacancy(g, &blame))
        return true;
    bool serves = !vacant && hf_member_runs(g->core, g->leader);
    for (unsigned k = 1; k < g->count; k++) {
        uint16_t i = g->members[k];
        const struct hf_copy_state *copy = &g->core->state.instances[i].copy;
        if (!vacant && copy->role == HF_COPY_FOLLOWS && copy->made &&
            hf_history_predates_restore(&g->core->state, i))
            return hf_replication_keep(g, i, HF_REASON_COPY_FORKED);
        if (stop_member(g, i) || (serves && decide_on_data(g, k)))
            return true;
    }
    /* A stalled primary must keep the voters that are about to replace it. */
    return serves && blame.primary == HF_BLAME_NONE &&
           (hf_decide_sync_set(g, &blame) || hf_decide_switchover(g) ||
            hf_decide_repair(g, &blame));
}

/* In maintenance mode, an administrator can start a primary that does not wait for replicas. That
 * takes a running node on which the managed server has stopped, or cannot be observed. */
static bool may_be_unmanaged(const struct hf_replication *g)
{
    const struct hf_core *core = g->core;
    const struct hf_report *report = hf_member_report(core, g->leader);
    uint64_t said = hf_primary_observed(g);
    uint8_t node =
        g->replicated ? hf_member_node(&core->state.spec.instances[g->leader]) : g->lead->owner;
    if (said & HF_SAID_INTERRUPTED)
        return true;
    if (node == HF_NODE_NONE || !(core->quorum.nodes & hf_bit(node)) ||
        !hf_rule_for_elections(&core->state, g->leader).members)
        return false;
    if (g->lead->phase != HF_ONLINE || (report && report->flags & HF_REPORT_NEEDS_RESTART))
        return true;
    return !(said & (HF_SAID_IN_FORCE | HF_SAID_DEFIED)) &&
           hf_replication_waited(g, HF_WAIT_UNSEEN_PRIMARY, UNSEEN_MS);
}

/* Roles and data stay as they are, but commits must not wait for a replica that was stopped. */
static bool decide_in_maintenance(const struct hf_replication *g)
{
    for (unsigned k = 1; g->replicated && k < g->count; k++) {
        if (stop_member(g, g->members[k]))
            return true;
    }
    if (g->lead->copy.role != HF_COPY_PRIMARY)
        return g->spec->site[0] && !HF_PLANTED(SITE_TERM_MISSED) && hf_record_site(g);
    if (g->core->state.format >= HF_FORMAT_FOURTH && may_be_unmanaged(g) &&
        !HF_PLANTED(MANUAL_PRIMARY_TRUSTED)) {
        struct hf_change change =
            hf_replication_change(g->leader, HF_COPY_DISTRUST, HF_REASON_NONE, HF_INSTANCE_NONE);
        return hf_replication_propose(g, &change, false);
    }
    for (unsigned k = 0; k < g->count; k++) {
        if (record_following(g, k))
            return true;
    }
    bool unseen = g->core->gave_way[g->members[0]].waiting; /* a decision would restart that wait */
    return hf_decide_other_site(g) ||
           (!unseen && hf_member_runs(g->core, g->leader) && adjust_replicas(g));
}

static bool decide(const struct hf_replication *g)
{
    if (hf_decide_doubt(g))
        return true;
    if (g->core->state.instances[g->members[0]].part.flags & HF_PART_FROZEN)
        return false;
    if (g->lead->copy.turn != HF_TURN_NONE)
        return hf_decide_turn(g);
    if (hf_in_maintenance(&g->core->state, g->leader))
        return decide_in_maintenance(g);
    if (hf_decide_other_site(g) || hf_decide_put_back(g))
        return true;
    if (g->replicated)
        return g->root->standby ? decide_standby(g) : decide_replicated(g);
    if (is_alone(g) || decide_on_former(g))
        return true;
    for (unsigned k = 0; k < g->count; k++) {
        uint8_t data = g->core->state.instances[g->members[k]].copy.data;
        bool compares = data == HF_DATA_COMPARE || data == HF_DATA_SET_ASIDE;
        if ((compares && stop_member(g, g->members[k])) || decide_on_data(g, k))
            return true;
    }
    return hf_decide_promotion(g) || adjust_replicas(g);
}

bool hf_propose_copies(struct hf_core *core, struct hf_proposal *proposal)
{
    bool any = false;
    for (uint16_t i = 0; i < core->state.instance_end && proposal->count < 100; i++) {
        if (core->state.instances[i].copy.role == HF_COPY_NONE ||
            core->state.spec.instances[i].copies.follows)
            continue;
        struct hf_replication g = hf_replication_of(core, i, proposal);
        core->gave_way[i].waiting = false;
        any |= decide(&g);
        if (!core->gave_way[i].waiting)
            core->gave_way[i].wait_key = 0;
    }
    return any;
}

uint16_t hf_copy_waits_for(const struct hf_state *state, uint16_t i)
{
    const struct hf_copy_state *copy = &state->instances[i].copy;
    uint16_t leader = hf_copy_leader(state, i);
    if (hf_copy_is_vacant(state, i))
        return copy->made || copy->data == HF_DATA_SURVEY ? (uint16_t)HF_INSTANCE_NONE
                                                          : hf_copy_root(state, i);
    if (copy->turn == HF_TURN_PROMOTED && (hf_copy_is_replicated(state, i) || copy->planned))
        return hf_copy_root(state, i);
    bool needs = copy->role == HF_COPY_FOLLOWS && (!copy->made || copy->data == HF_DATA_ADOPT);
    return needs && leader != i && state->instances[leader].phase != HF_ONLINE
               ? leader
               : (uint16_t)HF_INSTANCE_NONE;
}
