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
#include "core/node_set.h"
#include "core/request.h"

#define REST_MS 3000u /* a copy that was too slow stops writes again no sooner */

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
    if (one->copy.role != HF_COPY_FOLLOWS || !one->wanted)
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

static bool is_useless(const struct set *set, unsigned k)
{
    return set->said & HF_SAID_SILENT(k) || cannot_replay(set, k);
}

static bool stand(const struct set *set, unsigned k, enum hf_copy_stand to,
                  enum hf_reason_code code)
{
    struct hf_change change =
        hf_family_change(set->f->members[k], HF_COPY_STAND, code, set->f->leader);
    change.number = to;
    return hf_family_propose(set->f, &change, false);
}

static bool all_proved(const struct set *set)
{
    return (set->said / HF_SAID_PROVED(0) & set->awaited) == set->awaited;
}

static enum hf_reason_code why_it_leaves(const struct set *set, unsigned k)
{
    enum hf_reason_code code = unfit(set, k);
    if (code != HF_REASON_NONE)
        return code;
    if (is_useless(set, k) && set->staying > set->f->spec->required)
        return HF_REASON_COPY_SILENT;
    bool spare = set->staying > hf_copy_wanted(&set->f->core->state, set->f->leader);
    return spare && all_proved(set) && set->awaited >> k == 1 ? HF_REASON_COPY_SPARE
                                                              : HF_REASON_NONE;
}

/* Why the replica cannot count as synchronized. If it is required, commits still wait for it. */
static enum hf_reason_code doubt(const struct set *set, unsigned k)
{
    uint64_t own = hf_family_copy_says(set->f, set->f->members[k]);
    if (set->said & HF_SAID_DEFIED)
        return HF_REASON_COPY_DEFIED;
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
           one->phase == HF_ONLINE && !cannot_replay(set, k) &&
           set->alive < hf_copy_wanted(&set->f->core->state, set->f->leader) && is_rested(set, k);
}

static bool decide_on(const struct set *set, unsigned k)
{
    const struct hf_copy_state *copy = &member(set, k)->copy;
    bool durable = hf_is_durable(set->f->core, set->f->root->order);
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
        return set->said & HF_SAID_PROVED(k) && copy->made && doubt(set, k) == HF_REASON_NONE &&
               (durable || HF_PLANTED(SAFE_BEFORE_DURABLE)) &&
               stand(set, k, HF_STAND_SAFE, HF_REASON_COPY_SAFE);
    case HF_STAND_SAFE:
        leaves = leaves != HF_REASON_NONE ? leaves : doubt(set, k);
        return leaves != HF_REASON_NONE && stand(set, k, HF_STAND_LEAVING, leaves);
    case HF_STAND_LEAVING: {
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
        set.alive += !is_useless(&set, k);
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
