/*
 * sync_set.c - moves the commit rule towards the configured one, by one replica at a time.
 *
 *   out -> named -> safe -> leaving  -> out    changes both k and n
 *   out -> added -> safe -> released -> out    changes only n (quorum commit)
 *
 * The primary's rule is relaxed only after the elections' rule is durably relaxed. The elections'
 * rule is tightened only after the primary's is durably tightened, and earlier commits meet it.
 */
#include "core/replication/sync_set.h"
#include "base/planted.h"
#include "core/inside.h"
#include "core/maintenance.h"
#include "core/membership.h"
#include "core/replication/zones.h"

#define RETURN_MS 30000U /* before a former voter displaces a working one of lower priority */

static const struct hf_instance_state *member(const struct set *set, unsigned k)
{
    return &set->state->instances[set->g->members[k]];
}

static bool may_vote(const struct set *set, unsigned k)
{
    return hf_copy_may_vote(set->state, set->g->members[k]);
}

static bool is_quorum(const struct set *set)
{
    return set->want_k < set->want_n;
}

/* ---- The condition of a replica ---- */

/* Why commits must not wait for the replica even if it is required, or HF_REASON_NONE. */
static enum hf_reason_code unfit(const struct set *set, unsigned k)
{
    const struct hf_instance_state *one = member(set, k);
    bool retained = set->g->replicated && one->copy.role == HF_COPY_KEPT;
    if (!retained && (one->copy.role != HF_COPY_FOLLOWS || !one->wanted))
        return HF_REASON_COPY_OFFLINE;
    if (set->said & HF_SAID_DEFIED &&
        (!(set->said & HF_SAID_IN_FORCE) || HF_PLANTED(CANCEL_RELEASES)))
        return HF_REASON_COPY_DEFIED;
    bool wanted = set->want_n && hf_copy_may_be_awaited(set->state, set->g->members[k]);
    return wanted ? HF_REASON_NONE : HF_REASON_COPY_SPARE;
}

/* Judged only while the primary serves. Without it, this replica has the only copy of the commits.
 */
static bool cannot_replay(const struct set *set, unsigned k)
{
    return set->said && hf_replica_observed(set->g, set->g->members[k]) & HF_SAID_NO_REPLAY &&
           !HF_PLANTED(SAFE_WITHOUT_REPLAY);
}

static bool is_drained(const struct set *set, unsigned k)
{
    uint8_t owner = member(set, k)->owner;
    return set->g->replicated && owner != HF_NODE_NONE && set->state->nodes[owner].drained;
}

/* A replica in failsafe mode confirms commits but cannot vote, so others replace it if they can. */
static bool yields_to_others(const struct set *set, unsigned k)
{
    const struct hf_replication *g = set->g;
    uint8_t owner = member(set, k)->owner;
    unsigned able = 0;
    if (!g->replicated || owner == HF_NODE_NONE || !hf_node_lost(g->core, owner))
        return false;
    for (unsigned other = 1; other < g->count; other++) {
        bool keeps_up =
            member(set, other)->copy.stand == HF_STAND_SAFE || set->said & HF_SAID_NEAR(other);
        able += keeps_up && !(set->said & HF_SAID_SILENT(other)) && may_vote(set, other) &&
                hf_member_runs(g->core, g->members[other]) && !cannot_replay(set, other);
    }
    return able && able >= g->spec->required;
}

static bool has_failed(const struct set *set, unsigned k)
{
    if (HF_PLANTED(RETAINED_AWAITED) && member(set, k)->copy.role == HF_COPY_KEPT)
        return false;
    if (set->g->replicated && set->said && member(set, k)->owner == HF_NODE_NONE)
        return true;
    if (HF_PLANTED(SILENT_AFTER_ELECTION) && member(set, k)->copy.history.term &&
        member(set, k)->phase == HF_ONLINE)
        return false;
    return set->said & HF_SAID_SILENT(k) || cannot_replay(set, k) ||
           (set->said && yields_to_others(set, k));
}

static bool has_older_data(const struct set *set, unsigned k)
{
    return set->g->replicated && member(set, k)->stamp.refused;
}

/* A voter cannot start on older data, so it must leave even if too few others work. */
static bool is_stranded(const struct set *set, unsigned k)
{
    return set->said && has_older_data(set, k) && !HF_PLANTED(OLDER_VOTER_STAYS);
}

static enum hf_reason_code failure_of(const struct set *set, unsigned k)
{
    return cannot_replay(set, k) ? HF_REASON_COPY_NO_REPLAY : HF_REASON_COPY_SILENT;
}

static bool is_alive(const struct set *set, unsigned k)
{
    return !has_failed(set, k) && !is_drained(set, k);
}

/* Why the replica cannot count as synchronized. If it is required, commits still wait for it. */
static enum hf_reason_code doubt(const struct set *set, unsigned k)
{
    uint64_t own = hf_replica_observed(set->g, set->g->members[k]);
    if (set->said & HF_SAID_DEFIED)
        return HF_REASON_COPY_DEFIED;
    if (!may_vote(set, k))
        return HF_REASON_COPY_SPARE;
    if (has_older_data(set, k))
        return HF_REASON_COPY_SILENT;
    if (cannot_replay(set, k) && !hf_sync_completes_release(set, k))
        return HF_REASON_COPY_NO_REPLAY;
    bool crashed = own & HF_SAID_CRASH_UNSAFE ||
                   (set->said & HF_SAID_CRASH_UNSAFE && member(set, k)->phase != HF_ONLINE);
    return crashed && !HF_PLANTED(CRASHED_STAYS_SAFE) ? HF_REASON_COPY_CRASH_UNSAFE
                                                      : HF_REASON_NONE;
}

static unsigned others_synchronized(const struct set *set, unsigned but)
{
    unsigned count = 0;
    for (unsigned k = 0; k < set->g->count; k++)
        count += k != but && member(set, k)->copy.stand == HF_STAND_SAFE &&
                 hf_member_runs(set->g->core, set->g->members[k]);
    return count;
}

/* The synchronized replicas that have every commit from before the primary's current rule. */
static uint8_t caught_up(const struct set *set)
{
    unsigned found = 0;
    for (unsigned k = 0; k < set->g->count; k++) {
        const struct hf_copy_state *copy = &member(set, k)->copy;
        if (copy->stand == HF_STAND_SAFE && copy->proof != HF_PROOF_LAPSED &&
            set->said & HF_SAID_PROVED(k))
            found |= 1U << k;
    }
    return (uint8_t)found;
}

static bool others_caught_up(const struct set *set)
{
    return hf_rule_is_met(hf_rule_for_elections(set->state, set->g->leader), caught_up(set));
}

/* A failed replica appears alive for as long as no commit needs it. A working replica is therefore
 * surplus only if enough others have confirmed a commit under the current rule. */
static unsigned others_proved(const struct set *set, unsigned but)
{
    unsigned count = 0;
    for (unsigned k = 0; k < set->g->count; k++)
        count += k != but && set->said & HF_SAID_PROVED(k) && is_alive(set, k) &&
                 member(set, k)->copy.stand != HF_STAND_LEAVING;
    return count;
}

static bool another_remote_proved(const struct set *set, unsigned but)
{
    for (unsigned k = 1; k < set->g->count; k++) {
        if (k != but && set->reached >> k & 1 && set->said & HF_SAID_PROVED(k))
            return true;
    }
    return false;
}

/* ---- Leaving ---- */

static bool is_surplus(const struct set *set, unsigned k)
{
    bool named = member(set, k)->copy.stand == HF_STAND_NAMED;
    unsigned required = set->g->spec->required;
    if (!may_vote(set, k))
        return set->needed > required && !set->joining && others_proved(set, k) >= required &&
               (!is_remote(set, k) || another_remote_proved(set, k));
    if (set->needed <= set->want_k + set->stand_ins || set->alive <= set->want_k)
        return false;
    if (named)
        return is_quorum(set) && set->said & HF_SAID_LAGS(k);
    return k == set->lowest && !set->joining && others_caught_up(set);
}

/* Why both k and n should shrink by this replica, or HF_REASON_NONE. */
static enum hf_reason_code why_leave(const struct set *set, unsigned k)
{
    enum hf_reason_code code = unfit(set, k);
    unsigned required = set->g->spec->required;
    bool dispensable = set->has_slack && member(set, k)->copy.stand == HF_STAND_SAFE;
    bool blocks = !dispensable || set->alive + set->stand_ins_alive < set->needed;
    if (code != HF_REASON_NONE || hf_sync_holds_margin(set, k))
        return code;
    if (has_failed(set, k) && blocks && set->needed > required && !(set->blame->spared >> k & 1))
        return failure_of(set, k);
    if (is_drained(set, k) && blocks && set->needed > required &&
        others_synchronized(set, k) + set->stand_ins_alive >= required)
        return HF_REASON_DRAINED;
    if (!is_surplus(set, k))
        return HF_REASON_NONE;
    return set->reached && !is_remote(set, k) ? HF_REASON_COPY_SAME_SITE : HF_REASON_COPY_SPARE;
}

/* After a fallback, a local voter stays for a while in case the other site fails again. */
static bool yields_to_remote(const struct set *set, unsigned k)
{
    return another_remote_proved(set, k) && k == set->lowest && hf_sync_local_places(set) < 0 &&
           set->needed <= set->want_k + set->stand_ins && others_proved(set, k) >= set->needed &&
           !HF_PLANTED(LOCAL_VOTER_STAYS) &&
           (set->strict ||
            hf_replication_elapsed(set->g, member(set, k)->copy.since_ms, HF_REPLICA_BACKOFF_MS));
}

/* Why only n should shrink by this replica, or HF_REASON_NONE. A failed voter delays no commit, but
 * an election would need it. */
static enum hf_reason_code why_release(const struct set *set, unsigned k)
{
    enum hf_reason_code code = unfit(set, k);
    if (code != HF_REASON_NONE || !may_vote(set, k))
        return code != HF_REASON_NONE ? code : HF_REASON_COPY_SPARE;
    if (!set->said || set->alive + set->stand_ins_alive < set->needed + is_alive(set, k))
        return hf_sync_leaves_for_repair(set, k) ? HF_REASON_COPY_NO_REPLAY : HF_REASON_NONE;
    if (is_drained(set, k))
        return HF_REASON_DRAINED;
    if (member(set, k)->owner == HF_NODE_NONE || yields_to_others(set, k))
        return HF_REASON_COPY_SILENT;
    bool fell_back = is_remote(set, k) && !set->reached; /* releasing it starts its backoff */
    if (has_failed(set, k) && (fell_back || set->blame->lasting >> k & 1))
        return failure_of(set, k);
    if (yields_to_remote(set, k))
        return HF_REASON_COPY_SAME_SITE;
    bool surplus = set->needed < set->want_k
                       ? others_proved(set, k) >= set->needed
                       : others_proved(set, k) >= set->want_n + set->stand_ins;
    return surplus && k == set->lowest ? HF_REASON_COPY_SPARE : doubt(set, k);
}

/* ---- Joining ---- */

static bool is_required(const struct set *set, unsigned k)
{
    return set->alive < set->g->spec->required ||
           (set->strict && is_remote(set, k) && !set->reached);
}

static bool has_rested(const struct set *set, unsigned k, uint32_t ms)
{
    const struct hf_copy_state *copy = &member(set, k)->copy;
    return !copy->was_safe || is_required(set, k) ||
           hf_replication_elapsed(set->g, copy->since_ms, ms);
}

/* A replica that keeps failing stays out for longer each time, unless commits need it. */
static bool is_flapping(const struct set *set, unsigned k)
{
    const struct hf_backoff *backoff = &member(set, k)->copy.backoff;
    return backoff->delay_ms > HF_REPLICA_BACKOFF_MS && !is_required(set, k) &&
           set->alive + set->stand_ins_alive >= set->needed &&
           !hf_replication_elapsed(set->g, backoff->since_ms, backoff->delay_ms);
}

/* The sites come before the configured priority. */
static bool displaces_lowest(const struct set *set, unsigned k)
{
    const struct hf_replication *g = set->g;
    unsigned others = set->voting & ~(1U << set->lowest);
    unsigned own = hf_sync_crowding(set, k, others),
             lowest = hf_sync_crowding(set, set->lowest, others);
    if (own != lowest)
        return own < lowest && has_rested(set, k, HF_REPLICA_BACKOFF_MS);
    return hf_member_outranks(g, g->members[k], g->members[set->lowest]) &&
           has_rested(set, k, RETURN_MS);
}

/* A replica that lags may receive in time, but commits would also wait for its replay. */
static bool is_ready(const struct set *set, unsigned k)
{
    const struct hf_instance_state *one = member(set, k);
    return set->said & HF_SAID_NEAR(k) && unfit(set, k) == HF_REASON_NONE && one->copy.made &&
           one->wanted && one->phase == HF_ONLINE && !cannot_replay(set, k) &&
           !is_drained(set, k) && !yields_to_others(set, k) && !(set->said & HF_SAID_LAGS(k));
}

static bool should_join(const struct set *set, unsigned k)
{
    const struct hf_replication *g = set->g;
    if (!is_ready(set, k))
        return false;
    if (set->crosses && !is_remote(set, k) && hf_sync_local_places(set) <= 0 &&
        !HF_PLANTED(LOCAL_ADDED))
        return false;
    bool first_remote = is_remote(set, k) && !set->reached;
    if (!may_vote(set, k))
        return set->alive + set->stand_ins_alive < g->spec->required ||
               (first_remote && !is_flapping(set, k));
    if (is_flapping(set, k))
        return false;
    return set->alive < set->want_n || first_remote ||
           (set->alive == set->want_n && displaces_lowest(set, k));
}

/* With a single acknowledgement, one voter also replaces another by way of a quorum. */
static bool fits_quorum(const struct set *set, unsigned k)
{
    bool single = set->g->spec->single_ack && !HF_PLANTED(SINGLE_NEVER_ADDS);
    return (is_quorum(set) || single) && set->needed >= set->want_k + set->stand_ins &&
           doubt(set, k) == HF_REASON_NONE;
}

/* An election with slack compares log positions, which is valid only within one history. A voter
 * from before the last promotion can have part of a record beyond the new primary's start. */
static bool voters_share_history(const struct set *set)
{
    uint8_t voters = hf_rule_for_elections(set->state, set->g->leader).members;
    for (unsigned k = 0; k < set->g->count; k++) {
        if (voters >> k & 1 && member(set, k)->copy.history.term && !set->g->root->slack)
            return false;
    }
    return voters;
}

static bool needs_another(const struct set *set, unsigned k)
{
    return (is_remote(set, k) && !set->reached) || !is_quorum(set) || set->alive < set->want_k ||
           set->needed < set->want_k + set->stand_ins + set->joiner_lags;
}

/* ---- Transitions ---- */

static bool move(const struct set *set, unsigned k, enum hf_copy_stand to, enum hf_reason_code code)
{
    struct hf_change change =
        hf_replication_change(set->g->members[k], HF_COPY_STAND, code, set->g->leader);
    change.number = to;
    if ((to == HF_STAND_LEAVING || to == HF_STAND_RELEASED) && has_failed(set, k) &&
        set->state->format >= HF_FORMAT_FOURTH)
        change.flags = HF_FLAG_ON;
    if (code == HF_REASON_DRAINED)
        change.reason.node = member(set, k)->owner;
    return hf_replication_propose(set->g, &change, false);
}

/* Proofs are remembered for as long as the order stays the same, so a restart needs a new order. */
static bool prove_again(const struct set *set, unsigned k)
{
    const struct hf_replication *g = set->g;
    struct hf_change change =
        hf_replication_change(g->members[k], HF_COPY_RECHECK, HF_REASON_NONE, g->leader);
    return hf_member_runs(g->core, g->members[k]) && hf_replication_propose(g, &change, false);
}

/* The last resort if a remote member has to go, and the others cannot outnumber the slack. */
static bool drop_slack(const struct set *set)
{
    struct hf_change change =
        hf_replication_change(set->g->leader, HF_COPY_DISTRUST, HF_REASON_NONE, HF_INSTANCE_NONE);
    return set->g->root->slack && hf_replication_propose(set->g, &change, false);
}

static bool decide_out(const struct set *set, unsigned k)
{
    if (!should_join(set, k))
        return false;
    if (HF_PLANTED(SAFE_BEFORE_AWAITED))
        return move(set, k, HF_STAND_SAFE, HF_REASON_COPY_SAFE);
    if (fits_quorum(set, k) && voters_share_history(set) && hf_sync_sites_allow_slack(set, k))
        return move(set, k, HF_STAND_ADDED, HF_REASON_NONE);
    if (set->single.in_rule && !HF_PLANTED(SINGLE_NAMES_SECOND))
        return hf_single_displace(set, k);
    return needs_another(set, k) && has_rested(set, k, HF_REPLICA_BACKOFF_MS) &&
           move(set, k, HF_STAND_NAMED, HF_REASON_NONE);
}

static bool decide_named(const struct set *set, unsigned k)
{
    const struct hf_copy_state *copy = &member(set, k)->copy;
    if (why_leave(set, k) != HF_REASON_NONE || set->said & HF_SAID_DEFIED)
        return move(set, k, HF_STAND_LEAVING, HF_REASON_NONE);
    if (hf_sync_holds_margin(set, k) && !is_alive(set, k) && set->reached &&
        others_proved(set, k) >= set->needed && drop_slack(set))
        return true;
    if (set->state->format < HF_FORMAT_FOURTH && hf_in_maintenance(set->state, set->g->leader))
        return false;
    if (copy->proof == HF_PROOF_LAPSED)
        return prove_again(set, k);
    return set->said & HF_SAID_PROVED(k) && copy->made && copy->role == HF_COPY_FOLLOWS &&
           doubt(set, k) == HF_REASON_NONE &&
           (hf_replication_is_durable(set->g) || HF_PLANTED(SAFE_BEFORE_DURABLE)) &&
           move(set, k, HF_STAND_SAFE, HF_REASON_COPY_SAFE);
}

static bool decide_synchronized(const struct set *set, unsigned k)
{
    const struct hf_copy_state *copy = &member(set, k)->copy;
    bool may_release = set->has_slack && !(set->said & HF_SAID_DEFIED);
    enum hf_reason_code code = may_release ? why_release(set, k) : HF_REASON_NONE;
    if (code != HF_REASON_NONE)
        return move(set, k, HF_STAND_RELEASED, code);
    code = why_leave(set, k);
    if (code == HF_REASON_NONE && (!may_release || is_stranded(set, k)))
        code = doubt(set, k);
    if (code != HF_REASON_NONE)
        return move(set, k, HF_STAND_LEAVING, code);
    if (copy->proof == HF_PROOF_LAPSED)
        return prove_again(set, k);
    return copy->proof == HF_PROOF_REQUESTED && set->said & HF_SAID_PROVED(k) &&
           move(set, k, HF_STAND_SAFE, HF_REASON_NONE);
}

static bool replace_remote(const struct set *set)
{
    const struct hf_replication *g = set->g;
    uint16_t i = hf_copy_substitute_among(set->state, g->leader, set->remote);
    unsigned next = set->spare;
    bool remains = set->reached;
    for (unsigned k = 1; set->strict && k < g->count; k++) {
        if (!is_remote(set, k) || unfit(set, k) != HF_REASON_NONE)
            continue;
        next = !next && g->members[k] == i ? k : next;
        remains = true;
    }
    return next ? move(set, next, HF_STAND_NAMED, HF_REASON_NONE) : remains && drop_slack(set);
}

/* A required replica is replaced first, so that the primary never acknowledges a commit alone. */
static bool decide_leaving(const struct set *set, unsigned k)
{
    const struct hf_replication *g = set->g;
    bool too_few = set->needed < g->spec->required;
    if (!hf_replication_is_durable(g))
        return false;
    if (g->spec->single_ack)
        return hf_single_finish_leaving(set);
    if (is_remote(set, k) && set->margin < 1 && !HF_PLANTED(LAST_REMOTE_LEAVES) &&
        replace_remote(set))
        return true;
    bool stays = too_few && unfit(set, k) == HF_REASON_NONE;
    for (unsigned other = 1; g->replicated && too_few && other < g->count; other++) {
        if (g->members[other] == hf_sync_substitute(set, k, stays) &&
            unfit(set, other) == HF_REASON_NONE)
            return move(set, other, HF_STAND_NAMED, HF_REASON_NONE);
    }
    return move(set, k, stays ? HF_STAND_NAMED : HF_STAND_OUT, HF_REASON_NONE);
}

static bool decide_released(const struct set *set, unsigned k)
{
    if ((others_caught_up(set) || HF_PLANTED(RELEASED_UNPROVED)) &&
        hf_replication_is_durable(set->g))
        return move(set, k, HF_STAND_OUT, HF_REASON_NONE);
    bool blocked = set->alive + set->stand_ins_alive < set->needed;
    /* Silent voters will not complete the release, and this replica can still acknowledge. */
    bool broken = cannot_replay(set, k) && set->blame->lasting & ~set->blame->spared &&
                  !HF_PLANTED(BROKEN_STAYS_RELEASED);
    if (!broken && !is_stranded(set, k) && !should_join(set, k))
        return false;
    if (broken || doubt(set, k) != HF_REASON_NONE)
        return blocked && hf_replication_is_durable(set->g) &&
               move(set, k, HF_STAND_LEAVING, HF_REASON_NONE);
    return (blocked || fits_quorum(set, k)) && move(set, k, HF_STAND_ADDED, HF_REASON_NONE);
}

static bool decide_member(const struct set *set, unsigned k)
{
    switch ((enum hf_copy_stand)member(set, k)->copy.stand) {
    case HF_STAND_OUT:
        return decide_out(set, k);
    case HF_STAND_NAMED:
        return decide_named(set, k);
    case HF_STAND_SAFE:
        return decide_synchronized(set, k);
    case HF_STAND_LEAVING:
        return decide_leaving(set, k);
    case HF_STAND_ADDED:
        return (hf_replication_is_durable(set->g) || HF_PLANTED(ADDED_BEFORE_DURABLE)) &&
               move(set, k, HF_STAND_SAFE, HF_REASON_COPY_SAFE);
    case HF_STAND_RELEASED:
        return decide_released(set, k);
    case HF_STANDS:
        break;
    }
    return false;
}

static void count_member(struct set *set, unsigned k)
{
    uint8_t stand = member(set, k)->copy.stand;
    bool named = stand == HF_STAND_NAMED;
    set->needed += named;
    if (!named && stand != HF_STAND_SAFE && stand != HF_STAND_ADDED)
        return;
    if (is_remote(set, k) && is_alive(set, k) && !(named && set->said & HF_SAID_LAGS(k)))
        set->reached |= (uint8_t)(1U << k);
    if (!may_vote(set, k)) {
        set->stand_ins++;
        set->stand_ins_alive += is_alive(set, k);
        return;
    }
    set->joining += named;
    set->joiner_lags |= named && set->said & HF_SAID_LAGS(k);
    if (!is_alive(set, k))
        return;
    set->voting |= (uint8_t)(1U << k);
    set->alive++;
}

/* A stand-in cannot be awaited beside a voter, so `preferred` does not count it as remote. */
static void count_for_single(struct set *set, unsigned k)
{
    struct single *single = &set->single;
    uint8_t stand = member(set, k)->copy.stand, bit = (uint8_t)(1U << k);
    single->in_rule |= stand != HF_STAND_OUT ? bit : 0;
    single->leaving |= stand == HF_STAND_LEAVING ? bit : 0;
    single->fit |= unfit(set, k) == HF_REASON_NONE ? bit : 0;
    single->working |= is_alive(set, k) && stand != HF_STAND_RELEASED ? bit : 0;
    single->ready |= is_ready(set, k) ? bit : 0;
    single->provable |= doubt(set, k) == HF_REASON_NONE ? bit : 0;
    if (!set->strict && !may_vote(set, k))
        set->remote &= (uint8_t)~bit;
}

/* `preferred` holds while a remote replica works, and `required` while the rule has one at all. */
static void judge_sites(struct set *set)
{
    const struct hf_replication *g = set->g;
    set->margin = hf_zones_margin(set->state, g->leader, hf_zones_in_rule(set->state, g->leader));
    set->crosses = set->reached;
    for (unsigned k = 1; k < g->count; k++) {
        bool out = member(set, k)->copy.stand == HF_STAND_OUT;
        if (!is_remote(set, k) || unfit(set, k) != HF_REASON_NONE)
            continue;
        if (out && !set->spare && hf_member_runs(g->core, g->members[k]) && should_join(set, k) &&
            has_rested(set, k, HF_REPLICA_BACKOFF_MS))
            set->spare = k;
        set->crosses |= set->spare || (!out && (set->strict || HF_PLANTED(NO_FALLBACK)));
    }
}

bool hf_decide_sync_set(const struct hf_replication *g, const struct hf_blame *blame)
{
    const struct hf_state *state = &g->core->state;
    struct set set = {.g = g,
                      .state = state,
                      .blame = blame,
                      .said = blame->said,
                      .want_k = hf_rule_configured(state, g->leader),
                      .want_n = hf_copy_wanted(state, g->leader),
                      .needed = hf_rule_for_elections(state, g->leader).needed,
                      .has_slack = hf_rule_slack(hf_rule_for_commits(state, g->leader)),
                      .remote = hf_zones_remote(state, g->leader),
                      .strict = hf_zones_mode(state, g->leader) == HF_CROSS_SITE_REQUIRED};
    for (unsigned k = 0; k < g->count; k++) {
        if (g->spec->single_ack && k && g->members[k] != g->leader)
            count_for_single(&set, k);
        count_member(&set, k);
    }
    if (g->spec->single_ack && hf_single_reduce(&set))
        return true;
    hf_sync_find_lowest(&set);
    judge_sites(&set);
    /* Replicas that are out come last, because commits can be waiting for one that has to leave. */
    for (unsigned turn = 0; turn < 2 * g->count; turn++) {
        unsigned k = turn < g->count ? turn : turn - g->count;
        bool last = member(&set, k)->copy.stand == HF_STAND_OUT && !HF_PLANTED(NAMED_BEFORE_LEFT);
        if (last == (turn >= g->count) && g->members[k] != g->leader && decide_member(&set, k))
            return true;
    }
    return false;
}
