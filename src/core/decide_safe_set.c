/*
 * decide_safe_set.c - which copies have every acknowledged commit.
 *
 *   out -> named -> safe -> leaving -> out, or named again
 *
 * The primary waits for all that are not out. Into the set a copy comes after the server was seen
 * to wait for it; out of it before the server is let off. Each of the two steps follows a decision
 * that is on a majority's disks: whatever state a later regime begins with, whoever is safe in it
 * is waited for by every server that was started in any other.
 */
#include "base/planted.h"
#include "core/actions.h"
#include "core/decide_copy.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/maintenance.h"
#include "core/node_set.h"
#include "core/request.h"

#define NETWORK_MS 1500u /* the primary's node knows by then whether it has lost its network */
#define REST_MS 3000u    /* a copy that was too slow stops writes again no sooner */

struct set {
    const struct hf_family *f;
    uint64_t said;           /* by the primary, of the family as it is now */
    uint8_t awaited;         /* set of members */
    unsigned staying, alive; /* of these: not leaving; and not silent either */
};

static const struct hf_instance_state *member(const struct set *set, unsigned k)
{
    return &set->f->core->state.instances[set->f->members[k]];
}

/* Who has lost the disk is about to need its copies, however they look from there. */
static uint64_t primary_says(const struct hf_family *f)
{
    const struct hf_report *report = hf_family_report(f, f->leader);
    bool serves = report && report->phase == HF_ONLINE && f->lead->goal == HF_GOAL_RUN &&
                  f->lead->copy.role == HF_COPY_PRIMARY && !(report->flags & HF_REPORT_NO_PATH);
    return serves && (report->copy_order == f->root->order || HF_PLANTED(OLD_PROOF_COUNTS))
               ? report->copy_said
               : 0;
}

/* Why it is not to be waited for, whatever is required; HF_REASON_NONE: it may be. */
static enum hf_reason_code unfit(const struct set *set, unsigned k)
{
    const struct hf_instance_state *one = member(set, k);
    bool retained = set->f->replicated && one->copy.role == HF_COPY_KEPT;
    if (!retained && (one->copy.role != HF_COPY_FOLLOWS || !one->wanted))
        return HF_REASON_COPY_OFFLINE;
    if (set->said & HF_SAID_DEFIED &&
        (!(set->said & HF_SAID_IN_FORCE) || HF_PLANTED(CANCEL_RELEASES)))
        return HF_REASON_COPY_DEFIED;
    bool delayed = set->f->core->state.spec.instances[set->f->members[k]].copies.delay_ms;
    return delayed || !hf_copy_wanted(&set->f->core->state, set->f->leader) ? HF_REASON_COPY_SPARE
                                                                            : HF_REASON_NONE;
}

/* Judged only while the primary serves. Without it, this replica has the only copy of the commits.
 */
static bool cannot_replay(const struct set *set, unsigned k)
{
    return set->said && hf_family_copy_says(set->f, set->f->members[k]) & HF_SAID_NO_REPLAY &&
           !HF_PLANTED(SAFE_WITHOUT_REPLAY);
}

static bool is_drained(const struct set *set, unsigned k)
{
    uint8_t owner = member(set, k)->owner;
    return set->f->replicated && owner != HF_NODE_NONE && set->f->core->state.nodes[owner].drained;
}

static unsigned others_safe(const struct set *set, unsigned but)
{
    unsigned count = 0;
    for (unsigned k = 0; k < set->f->count; k++)
        count += k != but && member(set, k)->copy.stand == HF_STAND_SAFE &&
                 hf_member_runs(set->f->core, set->f->members[k]);
    return count;
}

/* A primary that has lost its network finds its replicas silent, just when one has to take over. */
static bool may_be_needed(const struct set *set, unsigned k)
{
    const struct hf_family *f = set->f;
    if (!f->replicated || member(set, k)->copy.stand != HF_STAND_SAFE || others_safe(set, k) ||
        !hf_member_runs(f->core, f->members[k]))
        return false;
    uint8_t own = f->core->network[f->lead->owner];
    return (own != HF_NETWORK_UNKNOWN && own < f->core->network[member(set, k)->owner]) ||
           !hf_family_waited(f, HF_WAIT_LAST_REPLICA, NETWORK_MS);
}

static bool is_useless(const struct set *set, unsigned k)
{
    if (set->f->replicated && set->said && member(set, k)->owner == HF_NODE_NONE)
        return true;
    return set->said & HF_SAID_SILENT(k) || cannot_replay(set, k);
}

static bool stand(const struct set *set, unsigned k, enum hf_copy_stand to,
                  enum hf_reason_code code)
{
    struct hf_change change =
        hf_family_change(set->f->members[k], HF_COPY_STAND, code, set->f->leader);
    change.number = to;
    if (code == HF_REASON_DRAINED)
        change.reason.node = member(set, k)->owner;
    return hf_family_propose(set->f, &change, false);
}

static bool all_proved(const struct set *set)
{
    for (unsigned k = 0; k < set->f->count; k++) {
        if (set->awaited >> k & 1 && !(set->said & HF_SAID_PROVED(k)))
            return false;
    }
    return true;
}

static enum hf_reason_code why_it_leaves(const struct set *set, unsigned k)
{
    enum hf_reason_code code = unfit(set, k);
    if (code != HF_REASON_NONE)
        return code;
    if (is_useless(set, k) && set->staying > set->f->spec->required && !may_be_needed(set, k))
        return HF_REASON_COPY_SILENT;
    if (is_drained(set, k) && others_safe(set, k) >= set->f->spec->required)
        return HF_REASON_DRAINED;
    bool spare = (set->f->replicated ? set->alive : set->staying) >
                 hf_copy_wanted(&set->f->core->state, set->f->leader);
    return spare && all_proved(set) && set->awaited >> k == 1 ? HF_REASON_COPY_SPARE
                                                              : HF_REASON_NONE;
}

/* Why the replica cannot count as synchronized. If it is required, commits still wait for it. */
static enum hf_reason_code doubt(const struct set *set, unsigned k)
{
    uint64_t own = hf_family_copy_says(set->f, set->f->members[k]);
    if (set->said & HF_SAID_DEFIED)
        return HF_REASON_COPY_DEFIED;
    if (set->f->replicated && member(set, k)->stamp.refused)
        return HF_REASON_COPY_SILENT;
    if (cannot_replay(set, k))
        return HF_REASON_COPY_NO_REPLAY;
    bool crashed = own & HF_SAID_CRASH_UNSAFE ||
                   (set->said & HF_SAID_CRASH_UNSAFE && member(set, k)->phase != HF_ONLINE);
    return crashed && !HF_PLANTED(CRASHED_STAYS_SAFE) ? HF_REASON_COPY_CRASH_UNSAFE
                                                      : HF_REASON_NONE;
}

static bool is_rested(const struct set *set, unsigned k)
{
    struct hf_core *core = set->f->core;
    const struct hf_copy_state *copy = &member(set, k)->copy;
    uint64_t until = copy->since_ms + REST_MS;
    if (!copy->was_safe || core->wall_ms >= until || core->wall_ms < copy->since_ms ||
        set->alive < set->f->spec->required)
        return true;
    hf_wake_at(core, core->now_ms + (until - core->wall_ms));
    return false;
}

static bool comes(const struct set *set, unsigned k)
{
    const struct hf_instance_state *one = member(set, k);
    return set->said & HF_SAID_NEAR(k) && unfit(set, k) == HF_REASON_NONE && one->copy.made &&
           one->phase == HF_ONLINE && !cannot_replay(set, k) && !is_drained(set, k) &&
           one->wanted && set->alive < hf_copy_wanted(&set->f->core->state, set->f->leader) &&
           is_rested(set, k);
}

/* Proofs are remembered for as long as the order stays the same, so a restart needs a new order. */
static bool prove_again(const struct set *set, unsigned k)
{
    const struct hf_family *f = set->f;
    struct hf_change change =
        hf_family_change(f->members[k], HF_COPY_RECHECK, HF_REASON_NONE, f->leader);
    return hf_member_runs(f->core, f->members[k]) && hf_family_propose(f, &change, false);
}

/* Another member takes its place first, so that the primary never acknowledges alone. */
static bool substitute(const struct set *set)
{
    uint16_t i = hf_copy_substitute(&set->f->core->state, set->f->leader);
    for (unsigned k = 1; k < set->f->count; k++) {
        if (set->f->members[k] == i && unfit(set, k) == HF_REASON_NONE)
            return stand(set, k, HF_STAND_NAMED, HF_REASON_NONE);
    }
    return false;
}

static bool decide_on(const struct set *set, unsigned k)
{
    const struct hf_copy_state *copy = &member(set, k)->copy;
    bool durable = hf_family_is_durable(set->f);
    enum hf_reason_code leaves = why_it_leaves(set, k);
    switch ((enum hf_copy_stand)copy->stand) {
    case HF_STAND_OUT:
        if (!comes(set, k))
            return false;
        return HF_PLANTED(SAFE_BEFORE_AWAITED) ? stand(set, k, HF_STAND_SAFE, HF_REASON_COPY_SAFE)
                                               : stand(set, k, HF_STAND_NAMED, HF_REASON_NONE);
    case HF_STAND_NAMED:
        if (leaves != HF_REASON_NONE || set->said & HF_SAID_DEFIED)
            return stand(set, k, HF_STAND_LEAVING, HF_REASON_NONE);
        if (hf_in_maintenance(&set->f->core->state, set->f->leader))
            return false;
        if (copy->proof == HF_PROOF_LAPSED)
            return prove_again(set, k);
        return set->said & HF_SAID_PROVED(k) && copy->made && copy->role == HF_COPY_FOLLOWS &&
               doubt(set, k) == HF_REASON_NONE && (durable || HF_PLANTED(SAFE_BEFORE_DURABLE)) &&
               stand(set, k, HF_STAND_SAFE, HF_REASON_COPY_SAFE);
    case HF_STAND_SAFE:
        leaves = leaves != HF_REASON_NONE ? leaves : doubt(set, k);
        if (leaves != HF_REASON_NONE)
            return stand(set, k, HF_STAND_LEAVING, leaves);
        if (copy->proof == HF_PROOF_LAPSED)
            return prove_again(set, k);
        return copy->proof == HF_PROOF_REQUESTED && set->said & HF_SAID_PROVED(k) &&
               stand(set, k, HF_STAND_SAFE, HF_REASON_NONE);
    case HF_STAND_LEAVING: {
        if (set->f->replicated && durable && set->staying < set->f->spec->required &&
            substitute(set))
            return true;
        bool needed = unfit(set, k) == HF_REASON_NONE && set->staying < set->f->spec->required;
        return durable && stand(set, k, needed ? HF_STAND_NAMED : HF_STAND_OUT, HF_REASON_NONE);
    }
    case HF_STANDS:
        break;
    }
    return false;
}

bool hf_decide_safe_set(const struct hf_family *f)
{
    struct set set = {.f = f, .said = primary_says(f)};
    for (unsigned k = 0; k < f->count; k++) {
        uint8_t stands = member(&set, k)->copy.stand;
        if (stands != HF_STAND_NAMED && stands != HF_STAND_SAFE)
            continue;
        set.awaited |= (uint8_t)(1u << k);
        set.staying++;
        set.alive += !is_useless(&set, k) && !is_drained(&set, k);
    }
    /* Who is out comes last: after any decision the primary has to find a silent one anew, and
     * commits wait meanwhile. */
    for (unsigned turn = 0; turn < 2 * f->count; turn++) {
        unsigned k = turn % f->count;
        bool last = member(&set, k)->copy.stand == HF_STAND_OUT && !HF_PLANTED(NAMED_BEFORE_LEFT);
        if (last == (turn >= f->count) && f->members[k] != f->leader && decide_on(&set, k))
            return true;
    }
    return false;
}
