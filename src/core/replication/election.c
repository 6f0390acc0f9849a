/*
 * election.c - chooses the primary of a replicated instance: the first one from a survey of the
 * data directories, and later ones from the voters.
 *
 * An election does not wait for the old primary. That server can acknowledge nothing once
 * n - k + 1 voters have detached, and the furthest of them has every acknowledged commit.
 *
 * A replica with a relay log can still be unable to apply such a commit. It therefore wins only
 * when it has applied that log, or with a conflict if no other member can take its place.
 */
#include "base/planted.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/lacks.h"
#include "core/node_set.h"
#include "core/owners.h"
#include "core/placement.h"
#include "core/replication/decide.h"
#include "core/replication/zones.h"
#include "core/tiebreak.h"

#define STRAGGLER_MS 400U /* for a running member to report its position */
#define ABSENT_MS 10000U  /* for other nodes to boot, if the result is not proved */
#define SLOW_MS 60000U    /* for running voters to detach, before a deposed primary may win */

static const struct hf_instance_state *state_of(const struct hf_replication *g, uint16_t i)
{
    return &g->core->state.instances[i];
}

static uint8_t node_of(const struct hf_replication *g, uint16_t i)
{
    return hf_member_node(&g->core->state.spec.instances[i]);
}

/* Returns the members in the order of owners.preferred. */
static unsigned by_preference(const struct hf_replication *g, uint16_t ret[HF_MEMBERS_MAX])
{
    uint8_t nodes[HF_NODES_MAX];
    unsigned count = 0, end = hf_owners_order(&g->core->state, g->members[0], HF_NODE_NONE, nodes);
    for (unsigned n = 0; n < end; n++) {
        uint16_t i = hf_copy_member_on(&g->core->state, g->members[0], nodes[n]);
        if (i != HF_INSTANCE_NONE)
            ret[count++] = i;
    }
    return count;
}

/* Any doubt about which database is meant is left to an administrator. */
static bool adopt(const struct hf_replication *g)
{
    uint16_t members[HF_MEMBERS_MAX], chosen = HF_INSTANCE_NONE;
    unsigned count = by_preference(g, members), empty = 0, primaries = 0, replicas = 0;
    for (unsigned k = 0; k < count; k++) {
        uint64_t said = hf_replica_observed(g, members[k]);
        empty += (said & HF_SAID_HOLDS_NOTHING) != 0;
        replicas += (said & HF_SAID_HOLDS_REPLICA) != 0;
        primaries += (said & HF_SAID_HOLDS_PRIMARY) != 0;
        bool better = !k || (!primaries && !hf_copy_may_vote(&g->core->state, chosen));
        if (better || said & HF_SAID_HOLDS_PRIMARY)
            chosen = members[k];
    }
    bool create = empty == count || (empty && !primaries && HF_PLANTED(CREATED_UNSURVEYED));
    if (!count || (!create && (primaries != 1 || empty + replicas + 1 != count)))
        return false;
    struct hf_change change = hf_replication_change(
        chosen, HF_COPY_ADOPT, create ? HF_REASON_CREATED : HF_REASON_ADOPTED, g->members[0]);
    change.reason.node = node_of(g, chosen);
    change.flags = create ? HF_FLAG_ON : 0;
    return hf_replication_propose(g, &change, true);
}

/* ---- The election ---- */

struct ballot {
    const struct hf_replication *g;
    struct hf_commit_rule rule;
    uint8_t running, detached; /* sets */
    uint8_t doubted; /* detached members that may have lost log, as by a restore from a snapshot */
    uint8_t stuck;   /* detached members that cannot apply their log: they vote, but cannot win */
    uint8_t conflicting, applying; /* HF_SAID_CONFLICT and HF_SAID_APPLYING */
    uint8_t unreached;             /* another replica could not connect to these */
    uint8_t untrusted;             /* clients would reject their certificates */
    uint8_t spares; /* detached members without a vote, which have all the log of the voters */
    uint64_t position[HF_MEMBERS_MAX], furthest;
    bool straggles, starting, absent; /* of the voters that have not detached */
    bool primary_unreached;           /* a voter could not connect to the former primary */
    bool lost_log;                    /* a voter has reported HF_SAID_LOST_LOG */
};

static void read_report(struct ballot *ballot, unsigned k)
{
    const struct hf_replication *g = ballot->g;
    uint64_t said = hf_replica_observed(g, g->members[k]);
    /* What the former primary skipped before it served is missing from every member. */
    bool served = k == g->root->lead && hf_has_skipped(said);
    if (said & HF_SAID_NO_REPLAY && !served && !HF_PLANTED(ELECTED_WITHOUT_REPLAY))
        ballot->stuck |= (uint8_t)(1U << k);
    if (said & HF_SAID_CONFLICT && !HF_PLANTED(CONFLICT_ELECTED))
        ballot->conflicting |= (uint8_t)(1U << k);
    if (said & HF_SAID_APPLYING && !HF_PLANTED(ELECTED_WHILE_APPLYING))
        ballot->applying |= (uint8_t)(1U << k);
    for (unsigned other = 1; other < g->count && !HF_PLANTED(UNREACHED_ELECTED); other++)
        ballot->unreached |= (uint8_t)(said & HF_SAID_CANNOT_REACH(other) ? 1U << other : 0);
    if (hf_lacks_trust(g->core, g->members[k]) && !HF_PLANTED(UNTRUSTED_ELECTED))
        ballot->untrusted |= (uint8_t)(1U << k);
    ballot->position[k] = hf_member_report(g->core, g->members[k])->copy_position;
}

static void count_vote(struct ballot *ballot, unsigned k, bool excluded)
{
    const struct hf_replication *g = ballot->g;
    uint16_t i = g->members[k];
    const struct hf_instance_state *one = state_of(g, i);
    bool runs = hf_member_runs(g->core, i) && !excluded;
    ballot->running |= (uint8_t)((unsigned)runs << k);
    if (!runs || !(hf_replica_observed(g, i) & HF_SAID_DETACHED)) {
        ballot->straggles |= runs;
        ballot->starting |= one->phase == HF_RECOVERING && one->reason.code != HF_REASON_RETRY;
        ballot->absent = true;
        return;
    }
    ballot->detached |= (uint8_t)(1U << k);
    read_report(ballot, k);
    uint64_t said = hf_replica_observed(g, i);
    ballot->primary_unreached |= (said & HF_SAID_PRIMARY_UNREACHED) != 0;
    ballot->lost_log |= (said & HF_SAID_LOST_LOG) != 0;
    if ((one->copy.proof != HF_PROOF_HOLDS && !HF_PLANTED(RESTARTED_TRUSTED)) ||
        (said & HF_SAID_LOST_LOG && !HF_PLANTED(DAMAGED_VOTE_PROVES)))
        ballot->doubted |= (uint8_t)(1U << k);
    if (ballot->position[k] > ballot->furthest)
        ballot->furthest = ballot->position[k];
}

/* The former primary is enough, because it took part in every commit. */
bool hf_votes_elect(const struct hf_state *state, uint16_t i, uint8_t set)
{
    struct hf_commit_rule rule = hf_rule_for_elections(state, i);
    return (set & rule.members) >> state->instances[hf_copy_root(state, i)].copy.lead & 1 ||
           hf_rule_is_covered(rule, set);
}

static bool is_enough(const struct ballot *ballot, unsigned set)
{
    return hf_votes_elect(&ballot->g->core->state, ballot->g->leader, (uint8_t)set) ||
           (set && HF_PLANTED(ANY_MEMBER_ELECTED));
}

/* Any one member that has restarted might have been restored, so the others must be enough. A
 * primary that was shut down by hand has acknowledged commits without its replicas. */
static bool is_proved(const struct ballot *ballot)
{
    const struct hf_replication *g = ballot->g;
    if (state_of(g, g->members[0])->takeover.cause.code == HF_REASON_PRIMARY_SHUT_DOWN &&
        !(ballot->detached >> g->root->lead & 1))
        return false;
    for (unsigned k = 1; k < ballot->g->count; k++) {
        if (ballot->doubted >> k & 1 && !is_enough(ballot, ballot->detached & ~(1U << k)))
            return false;
    }
    return true;
}

static bool was_deposed_running(const struct hf_replication *g)
{
    return g->root->asked ||
           state_of(g, g->members[0])->takeover.cause.code == HF_REASON_PRIMARY_STALLED;
}

/* A primary that was deposed while it ran has the most log and would win again. It takes part only
 * if the other votes cannot give a proved result. */
static bool excludes_primary(const struct ballot *ballot)
{
    const struct hf_replication *g = ballot->g;
    bool others_will_do =
        is_enough(ballot, ballot->running & ~ballot->stuck & ~ballot->conflicting) &&
        !HF_PLANTED(STALLED_REELECTED) &&
        (!is_enough(ballot, ballot->detached) || is_proved(ballot));
    return was_deposed_running(g) && (others_will_do || ballot->absent) &&
           !hf_replication_elapsed(g, g->lead->copy.since_ms, others_will_do ? SLOW_MS : ABSENT_MS);
}

static bool has_every_commit(const struct ballot *ballot, unsigned k)
{
    bool awaited_by_all = !ballot->g->root->slack || HF_PLANTED(LAGGING_STAYS_SAFE);
    return ballot->detached >> k & 1 && (ballot->position[k] == ballot->furthest ||
                                         (awaited_by_all && !(ballot->doubted >> k & 1)));
}

/* The members that may win, including those with a conflict. */
static unsigned candidates_of(const struct ballot *ballot)
{
    const struct hf_replication *g = ballot->g;
    unsigned candidates = ballot->spares;
    for (unsigned k = 1; k < g->count; k++) {
        uint16_t i = g->members[k];
        if (has_every_commit(ballot, k) &&
            (!g->core->state.spec.instances[i].copies.never_promoted || i == g->leader))
            candidates |= 1U << k;
    }
    return candidates & ~ballot->stuck;
}

static bool has_only_conflicts(const struct ballot *ballot)
{
    return ballot->conflicting && !(candidates_of(ballot) & ~ballot->conflicting);
}

/* A primary that was deposed because of its port could not serve, and the replicas could not fetch
 * its further log. If it alone could win, it counts as lost, and the election is unproved. Its vote
 * is never given up if a replica is known to have lost log. */
static bool does_without_primary(const struct ballot *others, const struct ballot *all)
{
    return others->primary_unreached && was_deposed_running(others->g) &&
           (!others->lost_log || HF_PLANTED(DAMAGED_VOTE_REPLACES)) &&
           is_enough(others, others->detached) &&
           candidates_of(others) & ~others->conflicting & ~others->unreached &&
           candidates_of(all) == 1U << all->g->root->lead &&
           !HF_PLANTED(UNREACHED_PRIMARY_REELECTED);
}

static void count_votes(struct ballot *ballot)
{
    const struct hf_replication *g = ballot->g;
    unsigned voters = 0, lead = g->root->lead;
    for (unsigned k = 1; k < g->count; k++) {
        if (state_of(g, g->members[k])->wanted &&
            (ballot->rule.members >> k & 1 || HF_PLANTED(ANY_MEMBER_ELECTED)))
            voters |= 1U << k;
        if (voters >> k & 1 && k != lead)
            count_vote(ballot, k, false);
    }
    const struct ballot others = *ballot;
    if (voters >> lead & 1)
        count_vote(ballot, lead, excludes_primary(ballot));
    if (does_without_primary(&others, ballot))
        *ballot = others;
}

/* Positions are comparable only if the member has followed the latest primary. */
static void count_spare(struct ballot *ballot, unsigned k)
{
    const struct hf_replication *g = ballot->g;
    uint16_t i = g->members[k];
    const struct hf_copy_state *copy = &state_of(g, i)->copy;
    if (!state_of(g, i)->wanted || !hf_copy_may_vote(&g->core->state, i) || !copy->made ||
        copy->history.term || copy->history.unproved || g->core->state.format < HF_FORMAT_FOURTH ||
        HF_PLANTED(CONFLICT_IGNORES_SPARE))
        return;
    if (!hf_member_runs(g->core, i) || !(hf_replica_observed(g, i) & HF_SAID_DETACHED)) {
        ballot->absent = true;
        return;
    }
    read_report(ballot, k);
    if (ballot->position[k] >= ballot->furthest && !(ballot->conflicting >> k & 1))
        ballot->spares |= (uint8_t)(1U << k);
}

static void count_spares(struct ballot *ballot)
{
    for (unsigned k = 1; k < ballot->g->count; k++) {
        if (!(ballot->rule.members >> k & 1))
            count_spare(ballot, k);
    }
}

/* The timeouts end the wait for further votes. They never lower the number that is needed. */
static bool is_settled(const struct ballot *ballot)
{
    const struct hf_replication *g = ballot->g;
    bool skips = has_only_conflicts(ballot) && !HF_PLANTED(CONFLICT_AWAITS_NOBODY);
    if (!is_enough(ballot, ballot->detached))
        return false;
    if (is_proved(ballot) && !skips)
        return !ballot->straggles || hf_replication_waited(g, HF_WAIT_STRAGGLER, STRAGGLER_MS);
    return !ballot->absent ||
           (!ballot->starting &&
            hf_replication_waited(g, HF_WAIT_ABSENT,
                                  skips && ballot->straggles ? SLOW_MS : ABSENT_MS));
}

static uint32_t backlog_of(const struct ballot *ballot, unsigned k)
{
    uint32_t ms = hf_member_backlog_ms(ballot->g->core, ballot->g->members[k]);
    return ms < 2 * HF_SILENT_MS || HF_PLANTED(BACKLOG_ELECTED) ? 0 : ms;
}

/* The member with the most log comes first, so that the others need no rewind. Among equals, the
 * one that can serve first wins. */
static bool is_better(const struct ballot *ballot, unsigned k, unsigned other)
{
    const struct hf_replication *g = ballot->g;
    if (ballot->position[k] != ballot->position[other] && !HF_PLANTED(FURTHEST_IGNORED))
        return ballot->position[k] > ballot->position[other];
    if (backlog_of(ballot, k) != backlog_of(ballot, other))
        return backlog_of(ballot, k) < backlog_of(ballot, other);
    if (k == g->root->lead || other == g->root->lead)
        return (k == g->root->lead) != was_deposed_running(g);
    if (hf_placement_tiebreak(g->core, g->members[k], g->members[other]).code != HF_REASON_NONE)
        return true;
    if (hf_placement_tiebreak(g->core, g->members[other], g->members[k]).code != HF_REASON_NONE)
        return false;
    uint16_t members[HF_MEMBERS_MAX];
    for (unsigned p = 0, count = by_preference(g, members); p < count; p++) {
        if (members[p] == g->members[k] || members[p] == g->members[other])
            return members[p] == g->members[k];
    }
    return false;
}

/* Returns 0 for an empty set. */
static unsigned best_of(const struct ballot *ballot, unsigned set)
{
    unsigned best = 0;
    for (unsigned k = 1; k < ballot->g->count; k++) {
        if (set >> k & 1 && (!best || is_better(ballot, k, best)))
            best = k;
    }
    return best;
}

/* Returns 0 while the best member is applying its log, which its promotion would have to await too.
 * After a while, a member that has finished takes its place. */
static unsigned choose_winner(const struct ballot *ballot)
{
    const struct hf_replication *g = ballot->g;
    unsigned candidates = candidates_of(ballot);
    if (candidates & ~ballot->conflicting)
        candidates &= ~(unsigned)ballot->conflicting;
    unsigned reached = candidates & ~(unsigned)ballot->unreached;
    reached = reached ? reached : candidates;
    unsigned trusted = reached & ~(unsigned)ballot->untrusted;
    unsigned best = best_of(ballot, trusted ? trusted : reached);
    for (unsigned k = 1; g->root->asked && k < g->count; k++) {
        if (candidates >> k & 1 && g->root->successor == g->members[k])
            return ballot->applying >> k & 1 ? 0 : k;
    }
    if (!(ballot->applying >> best & 1))
        return best;
    return hf_replication_elapsed(g, g->lead->copy.since_ms, ABSENT_MS)
               ? best_of(ballot, candidates & ~ballot->applying)
               : 0;
}

/* The new primary awaits the k furthest voters, and remote ones first. Those that may lack a commit
 * lose their vote until they have caught up. Returns the number of HF_COPY_PROMOTE. */
static uint64_t first_rule(const struct ballot *ballot, unsigned winner)
{
    const struct hf_replication *g = ballot->g;
    unsigned rest = ballot->detached & ~ballot->stuck & ~ballot->conflicting & ~(1U << winner);
    unsigned remote = hf_zones_remote(&g->core->state, g->members[winner]);
    uint64_t sets = 0;
    for (unsigned places = hf_rule_configured(&g->core->state, g->leader); places && rest;
         places--) {
        unsigned k = best_of(ballot, rest & remote ? rest & remote : rest);
        rest &= ~(1U << k);
        if (has_every_commit(ballot, k) &&
            (hf_copy_may_vote(&g->core->state, g->members[k]) || HF_PLANTED(NEVER_PROMOTED_VOTES)))
            sets |= UINT64_C(1) << k;
        else if (g->root->slack)
            sets |= UINT64_C(1) << (HF_MEMBERS_MAX + k);
    }
    return sets;
}

static enum hf_reason_code why_not_elected(const struct ballot *ballot, unsigned k, unsigned winner)
{
    const struct hf_replication *g = ballot->g;
    const struct hf_state *state = &g->core->state;
    uint16_t i = g->members[k];
    if (!state->nodes[node_of(g, i)].up)
        return HF_REASON_NODE_DOWN;
    if (state->spec.instances[i].copies.never_promoted)
        return HF_REASON_NEVER_PROMOTED;
    if (ballot->conflicting >> k & 1)
        return state->format >= HF_FORMAT_FIFTH ? HF_REASON_ELECTION_CONFLICT
                                                : HF_REASON_COPY_NOT_SAFE;
    if (!(ballot->detached >> k & 1))
        return ballot->rule.members >> k & 1 ? HF_REASON_ELECTION_ABSENT : HF_REASON_COPY_NOT_SAFE;
    if (ballot->position[k] < ballot->position[winner])
        return HF_REASON_ELECTION_BEHIND;
    if (!has_every_commit(ballot, k) || ballot->stuck >> k & 1)
        return HF_REASON_COPY_NOT_SAFE;
    if (ballot->unreached >> k & 1 && !(ballot->unreached >> winner & 1))
        return HF_REASON_NETWORK_BAD;
    if (ballot->untrusted >> k & 1 && !(ballot->untrusted >> winner & 1) &&
        state->format >= HF_FORMAT_FIFTH)
        return HF_REASON_CERTIFICATE_REJECTED;
    return winner == g->root->lead ? HF_REASON_ELECTION_FORMER : HF_REASON_ELECTION_TIED;
}

/* Records for `holdfast why` why each other replica lost, unless the winner was requested. */
static void note_losers(const struct ballot *ballot, unsigned winner, struct hf_change *change)
{
    const struct hf_replication *g = ballot->g;
    if (g->root->asked && g->root->successor == g->members[winner])
        return;
    for (unsigned k = 1; k < g->count && change->rejection_count < HF_REJECTIONS_MAX; k++) {
        if (k == winner || k == g->root->lead)
            continue;
        uint8_t node = node_of(g, g->members[k]);
        struct hf_reason reason = hf_reason_node(why_not_elected(ballot, k, winner), node);
        reason.node2 = node_of(g, g->members[winner]);
        reason.instance = g->members[reason.code == HF_REASON_NEVER_PROMOTED ? 0 : k];
        struct hf_reason rule = hf_placement_tiebreak(g->core, g->members[winner], g->members[k]);
        bool tied =
            reason.code == HF_REASON_ELECTION_TIED || reason.code == HF_REASON_ELECTION_FORMER;
        if (tied && backlog_of(ballot, k) > backlog_of(ballot, winner))
            reason = hf_backlog_reason(g->core, g->members[k], HF_REASON_NO_REPLICA_READY);
        else if (reason.code == HF_REASON_ELECTION_TIED && rule.code != HF_REASON_NONE)
            reason = rule;
        change->rejections[change->rejection_count++] = (struct hf_rejection){node, reason};
    }
}

bool hf_decide_election(const struct hf_replication *g)
{
    const struct hf_state *state = &g->core->state;
    struct ballot ballot = {.g = g, .rule = hf_rule_for_elections(state, g->leader)};
    if (!hf_group_can_record(g->core))
        return false; /* an administrator can still force a promotion */
    if (!g->root->term)
        return adopt(g);
    count_votes(&ballot);
    if (has_only_conflicts(&ballot))
        count_spares(&ballot);
    unsigned winner = is_settled(&ballot) ? choose_winner(&ballot) : 0;
    /* A promotion that is lost in a restart can reappear later. If the vacancy were lost too, the
     * old primary could commit in between, without the winner. */
    if (!winner || !(hf_replication_is_durable(g) || HF_PLANTED(ELECTED_BEFORE_DURABLE)))
        return false;
    bool proved = is_proved(&ballot) || state->format < HF_FORMAT_FOURTH;
    struct hf_change change = hf_replication_change(
        g->members[winner], HF_COPY_PROMOTE,
        hf_promotion_reason(g, g->members[winner],
                            proved ? HF_REASON_PROMOTED : HF_REASON_PROMOTED_UNPROVED),
        g->leader);
    change.number = first_rule(&ballot, winner);
    change.key = ballot.position[winner];
    note_losers(&ballot, winner, &change);
    return hf_replication_propose(g, &change, false);
}
