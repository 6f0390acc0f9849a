/* assess.c - derives the assessment from the state and the evidence. README.md has the rules. */
#include "core/assess/assess.h"

#include "base/planted.h"
#include "core/maintenance.h"
#include "core/node_set.h"
#include "core/owners.h"
#include "core/replication/blame.h"
#include "core/replication/decide.h"
#include "core/replication/zones.h"

#define CONNECT_MS 3000U  /* a server that has started connects and reports within this time */
#define PREPARE_MS 10000U /* the same for each step before a rewind or a copy */
#define NEEDS_REPAIR (HF_SAID_FORKED | HF_SAID_LOG_GONE)

/* ---- Members ---- */

bool hf_state_has_majority(const struct hf_state *state)
{
    uint64_t voters = hf_state_voters(state);
    unsigned witness = hf_state_on_witness(state), up = witness;
    for (unsigned n = 0; n < state->node_end; n++)
        up += voters >> n & 1 && state->nodes[n].up;
    return 2 * up > hf_count_bits(voters) + witness;
}

bool hf_owner_can_be_fenced(const struct hf_state *state, uint16_t i)
{
    const struct hf_cluster_spec *cluster = &state->spec.cluster;
    bool can = hf_copy_is_replicated(state, i) || hf_spec_reserves(&state->spec, i);
    for (unsigned f = 0; f < cluster->fencing_count; f++)
        can |= cluster->fencing[f] == HF_FENCING_AGENT ||
               (cluster->fencing[f] == HF_FENCING_WATCHDOG &&
                hf_watchdog_ms(state, state->instances[i].owner));
    return can;
}

static bool stays(const struct hf_state *state, uint16_t i)
{
    uint8_t stand = state->instances[i].copy.stand;
    return stand == HF_STAND_NAMED || stand == HF_STAND_SAFE;
}

bool hf_member_is_needed(const struct hf_state *state, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned staying = 0;
    for (unsigned k = 0, count = hf_copy_members(state, i, members); k < count; k++)
        staying += stays(state, members[k]);
    return stays(state, i) && (staying <= state->spec.instances[members[0]].copies.required ||
                               hf_zones_needs(state, i));
}

bool hf_member_is_down(const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_spec *spec = &state->spec.instances[i];
    return hf_spec_is_member(spec) && !state->nodes[hf_member_node(spec)].up;
}

bool hf_waits_for_room(const struct hf_instance_state *one)
{
    return one->phase == HF_STRANDED && one->takeover.rejection_count == 1 &&
           one->takeover.rejections[0].reason.code == HF_REASON_WAITS_ROOM;
}

bool hf_member_can_run(const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_state *one = &state->instances[i];
    bool given_up = one->phase == HF_STRANDED
                        ? !hf_waits_for_room(one)
                        : one->phase == HF_FAILED && one->owner == HF_NODE_NONE;
    return one->wanted && !given_up && !hf_member_is_down(state, i);
}

static const struct hf_instance_state *state_of(const struct hf_assessment *a, unsigned k)
{
    return &a->state->instances[a->members[k]];
}

static unsigned index_of(const struct hf_assessment *a, uint16_t i)
{
    unsigned k = 0;
    while (k + 1 < a->count && a->members[k] != i)
        k++;
    return k;
}

const struct hf_member_evidence *hf_assessed_member(const struct hf_assessment *a, uint16_t i)
{
    return &a->evidence.of[index_of(a, i)];
}

bool hf_is_eligible(const struct hf_assessment *a, uint16_t i)
{
    return a->eligible >> index_of(a, i) & 1;
}

bool hf_is_unreached(const struct hf_assessment *a, uint16_t i)
{
    return a->unreached_by[index_of(a, i)] != 0;
}

uint8_t hf_assessed_as(const struct hf_assessment *a, enum hf_activity activity)
{
    unsigned set = 0;
    for (unsigned k = 0; k < a->count; k++)
        set |= (unsigned)(a->activity[k] == activity) << k;
    return (uint8_t)set;
}

static bool is_new(const struct hf_assessment *a, unsigned k)
{
    return a->evidence.wall_ms < state_of(a, k)->since_ms + CONNECT_MS;
}

/* A retry counts only while it makes progress. Any other delay counts only briefly, because a
 * blocked start or the stop of a hung server may never end. */
static bool starts(const struct hf_assessment *a, unsigned k)
{
    const struct hf_instance_state *one = state_of(a, k);
    const struct hf_member_evidence *own = &a->evidence.of[k];
    if (one->copy.role != HF_COPY_FOLLOWS || !hf_member_can_run(a->state, a->members[k]))
        return false;
    if (one->reason.code == HF_REASON_RETRY)
        return own->advances;
    /* A deposed primary is killed, so only its disk can delay that stop. */
    bool deposed = one->phase == HF_STOPPING && one->copy.history.term;
    return (one->phase == HF_RECOVERING && !own->blocked) ||
           a->evidence.wall_ms <
               one->since_ms + (one->copy.made || deposed ? CONNECT_MS : PREPARE_MS);
}

/* A new primary calls no replica silent until that has had time to connect. One that did not vote
 * may have failed long before. */
static bool has_yet_to_attach(const struct hf_assessment *a, unsigned k)
{
    uint64_t said = a->evidence.of[a->lead].said;
    return hf_copy_is_replicated(a->state, a->leader) && is_new(a, a->lead) &&
           a->evidence.wall_ms >= state_of(a, a->lead)->since_ms + HF_SILENT_MS &&
           state_of(a, k)->copy.stand == HF_STAND_NAMED && said &&
           !(said & (HF_SAID_ATTACHED(k) | HF_SAID_NEAR(k)));
}

static enum hf_activity activity_of(const struct hf_assessment *a, unsigned k)
{
    const struct hf_member_evidence *own = &a->evidence.of[k];
    /* A server without a daemon can still acknowledge commits. */
    uint64_t link =
        a->evidence.of[a->lead].said & (HF_SAID_ATTACHED(k) | HF_SAID_SILENT(k) | HF_SAID_LAGS(k));
    if (hf_member_is_down(a->state, a->members[k]) && link == HF_SAID_ATTACHED(k))
        return HF_ACTIVITY_RESPONDS;
    if (state_of(a, k)->phase != HF_ONLINE)
        return starts(a, k) ? HF_ACTIVITY_STARTS : HF_ACTIVITY_STOPPED;
    if (own->catches_up)
        return HF_ACTIVITY_CATCHES_UP;
    /* After a promotion, it may first have to fetch the end of the former primary's log. The
     * primary would report an awaited replica that does not advance, but no other one. */
    uint64_t said = a->evidence.of[a->lead].said;
    bool is_watched = own->streams || hf_copy_awaited(a->state, a->leader) >> k & 1;
    if (is_watched && state_of(a, k)->copy.history.term && said & HF_SAID_IN_FORCE &&
        !is_new(a, a->lead) && !(said & (HF_SAID_NEAR(k) | HF_SAID_SILENT(k))))
        return HF_ACTIVITY_CATCHES_UP;
    if (!(said & HF_SAID_SILENT(k)))
        return has_yet_to_attach(a, k) ? HF_ACTIVITY_STARTS : HF_ACTIVITY_RESPONDS;
    bool repaired = own->said & NEEDS_REPAIR && !hf_in_maintenance(a->state, a->leader);
    return repaired || starts(a, k) ? HF_ACTIVITY_STARTS : HF_ACTIVITY_SILENT;
}

/* ---- Elections ---- */

/* A check can be from before the member's start. One that does not stream has other warnings. */
static uint8_t unreached_by(const struct hf_assessment *a, unsigned k)
{
    unsigned set = 0;
    if (!a->evidence.of[k].streams || !hf_copy_may_vote(a->state, a->members[k]) ||
        a->evidence.wall_ms < state_of(a, k)->since_ms + HF_STALL_MS + CONNECT_MS)
        return 0;
    for (unsigned other = 0; other < a->count; other++) {
        const struct hf_member_evidence *its = &a->evidence.of[other];
        set |= (unsigned)((other == a->lead || its->streams) && its->unreached >> k & 1) << other;
    }
    return (uint8_t)set;
}

/* 0 if the member cannot win. A lagging, conflicting or unreachable replica loses an election, and
 * a switchover avoids a paused one. */
static unsigned readiness(const struct hf_assessment *a, unsigned k)
{
    const struct hf_member_evidence *own = &a->evidence.of[k];
    if (state_of(a, 0)->copy.standby)
        return k != a->lead && own->runs && !(a->evidence.outranked >> k & 1);
    if (state_of(a, k)->copy.stand != HF_STAND_SAFE || !own->runs || own->locked_out ||
        own->unpromotable || own->faulty)
        return 0;
    if (a->evidence.of[a->lead].said & (HF_SAID_LAGS(k) | HF_SAID_SILENT(k)) || own->apply_fails ||
        own->backlog || a->unreached_by[k] & ~(1U << a->lead))
        return 1;
    return own->said & HF_SAID_REPLAY_PAUSED ? 2 : 3;
}

static uint16_t likely_winner(const struct hf_assessment *a)
{
    uint8_t nodes[HF_NODES_MAX];
    uint16_t best = HF_INSTANCE_NONE;
    unsigned most = 0, count = hf_owners_order(a->state, a->members[0], HF_NODE_NONE, nodes);
    for (unsigned n = 0; n < count; n++) {
        for (unsigned k = 0; k < a->count; k++) {
            if (state_of(a, k)->owner == nodes[n] && readiness(a, k) > most) {
                most = readiness(a, k);
                best = a->members[k];
            }
        }
    }
    return best;
}

static void assess_election(struct hf_assessment *a)
{
    unsigned running = 0, expected = 0;
    for (unsigned k = 0; k < a->count; k++) {
        const struct hf_member_evidence *own = &a->evidence.of[k];
        running |= (unsigned)(own->runs && !own->locked_out) << k; /* a vote needs a login */
        a->unreached_by[k] = unreached_by(a, k);
        a->eligible |= (uint8_t)((unsigned)(readiness(a, k) > 0) << k);
        if (hf_member_can_run(a->state, a->members[k]) && !(own->said & HF_SAID_NO_REPLAY) &&
            !own->unpromotable)
            expected |= 1U << k;
    }
    a->elects = hf_votes_elect(a->state, a->leader, (uint8_t)running);
    a->will_elect = hf_votes_elect(a->state, a->leader, (uint8_t)expected);
    a->successor =
        a->elects || state_of(a, 0)->copy.standby ? likely_winner(a) : (uint16_t)HF_INSTANCE_NONE;
}

/* Under quorum commit, any voter can have the most log, and must then be elected. */
bool hf_successor_is_reachable(const struct hf_assessment *a)
{
    for (unsigned k = 0; k < a->count; k++) {
        bool may_win = a->members[k] == a->successor ||
                       (state_of(a, 0)->copy.slack && hf_stand_votes(state_of(a, k)->copy.stand));
        if (may_win && a->unreached_by[k])
            return false;
    }
    return true;
}

uint16_t hf_failover_target(const struct hf_assessment *a, uint16_t named)
{
    const struct hf_instance_state *lead = state_of(a, a->lead);
    if (lead->copy.role != HF_COPY_PRIMARY || !lead->wanted || !a->elects ||
        a->state->format < HF_FORMAT_FOURTH)
        return HF_INSTANCE_NONE;
    for (unsigned k = 0; k < a->count; k++) {
        uint16_t i = a->members[k];
        if (a->eligible >> k & 1 && state_of(a, k)->copy.stand == HF_STAND_SAFE &&
            (named == i || (named == a->members[0] && hf_copy_may_vote(a->state, i))))
            return i;
    }
    return HF_INSTANCE_NONE;
}

/* ---- A stalled primary ---- */

/* Whether the primary has left the cluster together with enough replicas for its rule. */
static bool may_commit_unseen(const struct hf_assessment *a)
{
    unsigned down = 0;
    for (unsigned k = 0; k < a->count; k++)
        down |= (unsigned)hf_member_is_down(a->state, a->members[k]) << k;
    struct hf_commit_rule rule = hf_rule_for_commits(a->state, a->leader);
    return down >> a->lead & 1 && rule.needed && hf_rule_is_met(rule, (uint8_t)down);
}

/* Before format 5, the primary's node excuses a silent replica by not reporting it. If commits need
 * that replica and it is not attached, they have stopped in any case. */
static bool is_excused(const struct hf_assessment *a, unsigned k)
{
    uint64_t said = a->evidence.of[a->lead].said;
    bool unreported = a->state->format < HF_FORMAT_FIFTH && said & HF_SAID_IN_FORCE &&
                      !(said & (HF_SAID_ATTACHED(k) | HF_SAID_SILENT(k))) &&
                      hf_copy_is_replicated(a->state, a->leader) &&
                      hf_member_is_needed(a->state, a->members[k]);
    return a->evidence.excused >> k & 1 || (unreported && !HF_PLANTED(OLD_FORMAT_HIDES_STALL));
}

/* A replica that is neither in contact nor synchronized may be the one at fault, unless the
 * primary fails its own test. A replica that fails that test gives no verdict, but still sees a
 * blocked port. So does any other node, which counts if no client reaches the primary either. */
static void assess_stall(struct hf_assessment *a)
{
    uint16_t witness = HF_INSTANCE_NONE;
    unsigned running = 0, stalled = 0;
    const struct hf_member_evidence *lead = &a->evidence.of[a->lead];
    bool unanswered = lead->port_silent && lead->unreached >> a->lead & 1;
    bool behind_port = false;
    for (unsigned k = 0; k < a->count; k++)
        behind_port |= k != a->lead && hf_stall_is_behind_port(a->evidence.of[k].said);
    for (unsigned k = 0; k < a->count; k++) {
        const struct hf_member_evidence *own = &a->evidence.of[k];
        bool votes = hf_stand_votes(state_of(a, k)->copy.stand);
        bool answers = own->said & HF_SAID_PRIMARY_ANSWERS,
             stalls = own->said & HF_SAID_PRIMARY_STALLED;
        if (k == a->lead || !own->runs || (!answers && may_commit_unseen(a)))
            continue;
        if (votes && answers && !stalls && !(behind_port && own->said & HF_SAID_NO_COMMITS))
            return;
        bool credible = votes || answers || is_excused(a, k);
        witness = stalls && credible ? a->members[k] : witness;
        running |= (unsigned)votes << k;
        stalled |= (unsigned)(votes && stalls) << k;
        unanswered |= votes && own->unanswered;
    }
    a->stall_witness = witness;
    a->stall_agreed = stalled && stalled == running && !a->evidence.futile;
    a->unanswered = unanswered && witness == HF_INSTANCE_NONE;
}

bool hf_can_fail_over(const struct hf_assessment *a)
{
    return hf_failover_target(a, a->members[0]) != HF_INSTANCE_NONE &&
           hf_state_has_majority(a->state) && !hf_in_maintenance(a->state, a->leader);
}

bool hf_failover_is_due(const struct hf_assessment *a)
{
    const struct hf_cluster_spec *cluster = &a->state->spec.cluster;
    const struct hf_backoff *backoff = &state_of(a, 0)->copy.backoff;
    return a->stall_agreed && a->state->spec.instances[a->leader].health.level >= HF_STALL_LEVEL &&
           !(cluster->patience_stated && cluster->patience_ms > HF_STALL_MS) &&
           backoff->since_ms + backoff->delay_ms < a->evidence.wall_ms + HF_STALL_MS &&
           hf_can_fail_over(a);
}

/* ---- Commits that wait for replicas ---- */

static bool primary_is_unheard(const struct hf_assessment *a)
{
    const struct hf_member_evidence *lead = &a->evidence.of[a->lead];
    return !lead->said && !lead->measured && !is_new(a, a->lead);
}

/* A primary that has started among too few nodes reports nothing, and waits for every replica that
 * may have become synchronized. */
static bool is_held(const struct hf_assessment *a, unsigned k)
{
    bool unheard =
        primary_is_unheard(a) && k != a->lead && state_of(a, k)->copy.role != HF_COPY_GROUP &&
        hf_copy_wanted(a->state, a->leader) && hf_copy_may_be_awaited(a->state, a->members[k]);
    return (state_of(a, k)->copy.stand == HF_STAND_LEAVING || unheard) &&
           (!hf_state_has_majority(a->state) || (!unheard && a->evidence.unrecorded));
}

/* A replica that the primary is about to release does not count. */
static void assess_waits(struct hf_assessment *a)
{
    const struct hf_state *state = a->state;
    struct hf_commit_rule rule = hf_rule_for_commits(state, a->leader);
    uint8_t responding = hf_assessed_as(a, HF_ACTIVITY_RESPONDS);
    uint8_t remote = hf_zones_remote(state, a->leader) & rule.members;
    if (hf_zones_mode(state, a->leader) == HF_CROSS_SITE_REQUIRED &&
        !hf_rule_is_met(rule, (uint8_t)~remote) && !(remote & responding))
        a->remote = remote;
    /* Under quorum commit, commits can block although no single replica is required. */
    bool lacks_quorum = hf_rule_slack(rule) && !hf_rule_is_met(rule, responding) &&
                        rule.needed <= state->spec.instances[a->members[0]].copies.required;
    unsigned required = a->remote | (lacks_quorum ? rule.members : 0U);
    /* Every change of the rule has to be recorded first. */
    bool frozen =
        a->evidence.unrecorded || (!hf_state_has_majority(state) && !HF_PLANTED(MINORITY_RELEASES));
    unsigned held = frozen && !hf_rule_is_met(rule, responding) ? rule.members : 0U;
    for (unsigned k = 0; k < a->count; k++) {
        required |= (unsigned)hf_member_is_needed(state, a->members[k]) << k;
        held |= (unsigned)is_held(a, k) << k;
        const struct hf_member_evidence *own = &a->evidence.of[k];
        if (own->runs && (own->streams || is_new(a, k)) &&
            !(own->said & (HF_SAID_NO_REPLAY | HF_SAID_REPLAY_PAUSED)))
            a->spare |= (uint8_t)(1U << k & ~(unsigned)rule.members);
    }
    a->required = (uint8_t)(required & ~(unsigned)responding);
    a->held = (uint8_t)(held & ~required & ~(unsigned)responding);
}

/* The primary sends no reports, so only its replicas can vouch for it. The last report of a replica
 * that fails its health check may be old. A replica may stream before its statistics arrive. */
static enum hf_commits commits_by_replicas(const struct hf_assessment *a)
{
    struct hf_commit_rule rule = hf_rule_for_commits(a->state, a->leader);
    unsigned attached = 0, possible = 0;
    for (unsigned k = 0; k < a->count; k++) {
        const struct hf_member_evidence *own = &a->evidence.of[k];
        if (own->said & HF_SAID_PRIMARY_ANSWERS && (!own->faulty || HF_PLANTED(FAULTY_VOUCHES)))
            attached |= 1U << k;
        bool unmeasured = state_of(a, k)->phase == HF_ONLINE && !own->measured && !own->faulty;
        if (state_of(a, k)->owner != HF_NODE_NONE &&
            (own->streams || unmeasured || hf_member_is_down(a->state, a->members[k])))
            possible |= 1U << k;
    }
    if (attached && hf_rule_is_met(rule, (uint8_t)attached) && !a->evidence.of[a->lead].old_rule)
        return HF_COMMITS_FLOW;
    return hf_rule_is_met(rule, (uint8_t)possible) ? HF_COMMITS_UNKNOWN : HF_COMMITS_STOPPED;
}

/* A primary that reports nothing, as while a restarted daemon adopts it, keeps waiting for a
 * replica that has failed. */
static bool commits_by_primary(const struct hf_assessment *a)
{
    unsigned responding = hf_assessed_as(a, HF_ACTIVITY_RESPONDS);
    for (unsigned k = 0; k < a->count; k++)
        responding &= ~((unsigned)hf_member_is_down(a->state, a->members[k]) << k);
    return !a->evidence.paused && a->evidence.of[a->lead].seen &&
           (!primary_is_unheard(a) || HF_PLANTED(ADOPTED_NEEDS_NOBODY) ||
            hf_rule_is_met(hf_rule_for_commits(a->state, a->leader), (uint8_t)responding));
}

/* If a failover can end a stall, no replica is to blame. */
static enum hf_blocker find_blocker(struct hf_assessment *a)
{
    const struct hf_instance_state *lead = state_of(a, a->lead);
    if (lead->phase != HF_ONLINE || lead->owner == HF_NODE_NONE ||
        lead->copy.turn == HF_TURN_PROMOTED ||
        (lead->copy.role != HF_COPY_PRIMARY && lead->copy.role != HF_COPY_NONE))
        return HF_BLOCKER_NO_PRIMARY;
    assess_stall(a);
    if (a->stall_agreed && hf_can_fail_over(a))
        return HF_BLOCKER_PRIMARY;
    if (!hf_member_is_down(a->state, a->leader))
        assess_waits(a);
    else if (commits_by_replicas(a) == HF_COMMITS_STOPPED)
        return HF_BLOCKER_FAILSAFE;
    if (a->required | a->held)
        return HF_BLOCKER_REPLICAS;
    bool stalled = a->stall_witness != HF_INSTANCE_NONE || a->unanswered;
    if (stalled || a->evidence.of[a->lead].faulty)
        return HF_BLOCKER_PRIMARY;
    return a->evidence.of[a->lead].unusable ? HF_BLOCKER_UNUSABLE : HF_BLOCKER_NONE;
}

struct hf_assessment hf_assess(const struct hf_state *state, uint16_t i,
                               const struct hf_evidence *evidence)
{
    struct hf_assessment a = {.state = state,
                              .evidence = *evidence,
                              .leader = hf_copy_leader(state, i),
                              .lead = state->instances[hf_copy_root(state, i)].copy.lead,
                              .stall_witness = HF_INSTANCE_NONE};
    a.count = hf_copy_members(state, i, a.members);
    for (unsigned k = 0; k < a.count; k++)
        a.activity[k] = activity_of(&a, k);
    assess_election(&a);
    a.blocker = find_blocker(&a);
    if (evidence->outdated)
        a.commits = HF_COMMITS_UNKNOWN;
    else if (a.blocker != HF_BLOCKER_NONE)
        a.commits =
            evidence->unheard || evidence->may_serve ? HF_COMMITS_UNKNOWN : HF_COMMITS_STOPPED;
    else if (commits_by_primary(&a) || commits_by_replicas(&a) == HF_COMMITS_FLOW)
        a.commits = HF_COMMITS_FLOW;
    return a;
}
