/*
 * decide_election.c - chooses the primary of a replicated instance: the first one from a survey of
 * the data directories, and later ones from the synchronized members.
 *
 * An election does not wait for the old primary. That server waits for every synchronized member
 * at each commit, so it can acknowledge nothing once one of them has detached. See COPIES.md.
 */
#include "base/planted.h"
#include "core/decide_copy.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/network.h"
#include "core/node_set.h"
#include "core/owners.h"
#include "core/tiebreak.h"

#define STRAGGLER_MS 400U /* for a running member to report its position */
#define ABSENT_MS 10000U  /* for other nodes to boot, if no member has kept running */

static const struct hf_instance_state *state_of(const struct hf_family *f, uint16_t i)
{
    return &f->core->state.instances[i];
}

static uint8_t node_of(const struct hf_family *f, uint16_t i)
{
    return hf_member_node(&f->core->state.spec.instances[i]);
}

/* Returns the members in the order of owners.preferred. */
static unsigned by_preference(const struct hf_family *f, uint16_t ret[HF_MEMBERS_MAX])
{
    uint8_t nodes[HF_NODES_MAX];
    unsigned count = 0, end = hf_owners_order(&f->core->state, f->members[0], HF_NODE_NONE, nodes);
    for (unsigned n = 0; n < end; n++) {
        uint16_t i = hf_copy_member_on(&f->core->state, f->members[0], nodes[n]);
        if (i != HF_INSTANCE_NONE)
            ret[count++] = i;
    }
    return count;
}

/* Any doubt about which database is meant is left to an administrator. */
static bool adopt(const struct hf_family *f)
{
    uint16_t members[HF_MEMBERS_MAX], chosen = HF_INSTANCE_NONE;
    unsigned count = by_preference(f, members), empty = 0, primaries = 0, replicas = 0;
    for (unsigned k = 0; k < count; k++) {
        uint64_t said = hf_family_copy_says(f, members[k]);
        empty += (said & HF_SAID_HOLDS_NOTHING) != 0;
        replicas += (said & HF_SAID_HOLDS_REPLICA) != 0;
        primaries += (said & HF_SAID_HOLDS_PRIMARY) != 0;
        if (!k || said & HF_SAID_HOLDS_PRIMARY)
            chosen = members[k];
    }
    bool create = empty == count || (empty && !primaries && HF_PLANTED(CREATED_UNSURVEYED));
    if (!count || (!create && (primaries != 1 || empty + replicas + 1 != count)))
        return false;
    struct hf_change change = hf_family_change(
        chosen, HF_COPY_ADOPT, create ? HF_REASON_CREATED : HF_REASON_ADOPTED, f->members[0]);
    change.reason.node = node_of(f, chosen);
    change.flags = create ? HF_FLAG_ON : 0;
    return hf_family_propose(f, &change, true);
}

/* ---- The primary fails ---- */

static bool is_candidate(const struct hf_family *f, uint16_t i)
{
    const struct hf_instance_state *one = state_of(f, i);
    return one->wanted && (one->copy.stand == HF_STAND_SAFE ||
                           (HF_PLANTED(ANY_MEMBER_ELECTED) && one->copy.role == HF_COPY_FOLLOWS));
}

/* These failures tend to follow the workload, so the server restarts in place first. */
static bool follows_workload(uint8_t status)
{
    return status == HF_STEP_EXHAUSTED || status == HF_STEP_CHECK_FAILED;
}

static enum hf_reason_code failure_of_running(const struct hf_family *f)
{
    const struct hf_report *report = hf_family_report(f, f->leader);
    if (f->lead->goal == HF_GOAL_STOP)
        return hf_reason_is_failure(f->lead->reason.code)
                   ? (enum hf_reason_code)f->lead->reason.code
                   : HF_REASON_NONE;
    if (report && report->phase == HF_FAILED && !follows_workload(report->status))
        return hf_failure_code(report);
    return HF_REASON_NONE;
}

/* After a clean stop, the data stamp proves that the primary's data is current. */
static bool restarts_as_primary(const struct hf_family *f, bool successor_runs)
{
    if (f->lead->copy.proof != HF_PROOF_HOLDS && !HF_PLANTED(CRASHED_PRIMARY_TRUSTED))
        return false;
    return hf_node_obstacle(f->core, f->leader, node_of(f, f->leader)) == HF_REASON_NONE ||
           !successor_runs;
}

bool hf_decide_vacancy(const struct hf_family *f)
{
    struct hf_core *core = f->core;
    uint8_t node = node_of(f, f->leader);
    bool successor = false, runs = false, better_network = false;
    for (unsigned k = 1; k < f->count; k++) {
        uint16_t i = f->members[k];
        bool ready = is_candidate(f, i) && hf_member_runs(core, i);
        successor |= is_candidate(f, i);
        runs |= ready;
        better_network |= ready && core->network[node_of(f, i)] > core->network[node];
    }
    if (!successor || !f->lead->wanted)
        return false;
    enum hf_reason_code code = HF_REASON_NONE;
    uint64_t noticed_ms = core->wall_ms;
    if (f->lead->owner == HF_NODE_NONE) {
        code = restarts_as_primary(f, runs) ? HF_REASON_NONE : HF_REASON_ELECTION;
    } else if (hf_node_lost(core, node)) {
        code = core->away[node].down ? HF_REASON_NODE_LOST : HF_REASON_DAEMON_LOST;
        noticed_ms = core->away[node].wall_ms;
    } else if (better_network && hf_network_worse(core, f->members[0], node)) {
        code = HF_REASON_NETWORK_LOST;
    } else if (runs) {
        code = failure_of_running(f);
    }
    struct hf_change change = hf_family_change(f->leader, HF_COPY_VACATE, code, f->members[0]);
    change.reason.node = node;
    change.reason.number = core->state.spec.instances[f->leader].health.timeout_ms;
    change.noticed_ms = noticed_ms;
    return code != HF_REASON_NONE && hf_family_propose(f, &change, true);
}

/* ---- The election ---- */

struct ballot {
    uint16_t winner;
    uint64_t position;
    unsigned reported;
    bool proved;                      /* one of them has run without a break since its proof */
    bool straggles, starting, absent; /* of the candidates that have not reported */
};

/* Returns 0 until the member has detached. */
static uint64_t position_of(const struct hf_family *f, uint16_t i)
{
    bool detached = hf_member_runs(f->core, i) && hf_family_copy_says(f, i) & HF_SAID_DETACHED;
    return is_candidate(f, i) && detached ? hf_family_report(f, i)->copy_position + 1 : 0;
}

static void count_vote(const struct hf_family *f, uint16_t i, struct ballot *ballot)
{
    const struct hf_instance_state *one = state_of(f, i);
    uint64_t position = position_of(f, i);
    if (!position) {
        ballot->straggles |= hf_member_runs(f->core, i);
        ballot->starting |= one->phase == HF_RECOVERING && one->reason.code != HF_REASON_RETRY;
        ballot->absent = true;
        return;
    }
    ballot->reported++;
    ballot->proved |= one->copy.proof == HF_PROOF_HOLDS || HF_PLANTED(RESTARTED_TRUSTED);
    bool further = position > ballot->position || (position == ballot->position && i == f->leader);
    if (ballot->reported == 1 || (further && !HF_PLANTED(FURTHEST_IGNORED))) {
        ballot->winner = i;
        ballot->position = position;
    }
}

/* A member that has restarted might have been restored, so it is compared with a second one. */
static bool is_settled(const struct hf_family *f, const struct ballot *ballot)
{
    if (ballot->proved || ballot->reported > 1)
        return !ballot->straggles || hf_family_waited(f, HF_WAIT_STRAGGLER, STRAGGLER_MS);
    return !ballot->absent || (!ballot->starting && hf_family_waited(f, HF_WAIT_ABSENT, ABSENT_MS));
}

static uint64_t stay_synchronized(const struct hf_family *f, const struct ballot *ballot)
{
    uint64_t set = 0;
    for (uint8_t k = 1; k < f->count; k++) {
        uint64_t position = position_of(f, f->members[k]);
        bool proved = state_of(f, f->members[k])->copy.proof == HF_PROOF_HOLDS;
        if (position && (proved || position == ballot->position))
            set |= UINT64_C(1) << k;
    }
    return set;
}

bool hf_decide_election(const struct hf_family *f)
{
    uint16_t members[HF_MEMBERS_MAX];
    struct ballot ballot = {0};
    if (!hf_group_can_record(f->core))
        return false; /* an administrator can still force a promotion */
    if (!f->root->term)
        return adopt(f);
    for (unsigned k = 0, count = by_preference(f, members); k < count; k++) {
        if (is_candidate(f, members[k]))
            count_vote(f, members[k], &ballot);
    }
    if (!ballot.reported || !is_settled(f, &ballot))
        return false;
    struct hf_change change =
        hf_family_change(ballot.winner, HF_COPY_PROMOTE, HF_REASON_PROMOTED, f->leader);
    change.number = stay_synchronized(f, &ballot);
    return hf_family_propose(f, &change, false);
}
