/*
 * sync_single.c - keeps k at 1 for a server that can wait for only one acknowledgement.
 *
 * With a higher k, such a primary acknowledges no commit and proves no replica. The rule therefore
 * has either voters with k = 1, or one `named` member. A replica that cannot be `added` replaces
 * the whole rule: its members become `leaving`, and one later decision takes them out and names
 * their successor. Every step is a transition of sync_set.c, with the same wait for durability.
 */
#include "base/planted.h"
#include "core/node_set.h"
#include "core/replication/sync_set.h"

static const struct hf_instance_state *member(const struct set *set, unsigned k)
{
    return &set->state->instances[set->g->members[k]];
}

static bool has(unsigned members, unsigned k)
{
    return members >> k & 1;
}

static void propose(const struct set *set, unsigned members, enum hf_copy_stand to,
                    enum hf_reason_code code, uint32_t flags)
{
    const struct hf_replication *g = set->g;
    for (unsigned k = 1; k < g->count; k++) {
        if (!has(members, k))
            continue;
        bool votes = hf_stand_votes(member(set, k)->copy.stand);
        uint8_t node = hf_member_node(&set->state->spec.instances[g->members[k]]);
        struct hf_change change = hf_replication_change(g->members[k], HF_COPY_STAND,
                                                        votes ? code : HF_REASON_NONE, g->leader);
        if (votes && set->state->nodes[node].drained) {
            change.reason.code = HF_REASON_DRAINED;
            change.reason.node = node;
        }
        change.number = to;
        change.flags = flags;
        (void)hf_replication_propose(g, &change, false);
    }
}

/* ---- Ranking ---- */

/* With `cross_site: required`, the one acknowledgement must come from another site. */
static unsigned eligible(const struct set *set)
{
    unsigned remote = set->single.fit & set->remote;
    return set->strict && remote && !HF_PLANTED(SINGLE_IGNORES_SITES) ? remote : set->single.fit;
}

static bool has_rested(const struct set *set, unsigned k)
{
    const struct hf_backoff *backoff = &member(set, k)->copy.backoff;
    return hf_replication_elapsed(set->g, backoff->since_ms, backoff->delay_ms) ||
           HF_PLANTED(SINGLE_FORGETS_FAILURE);
}

/* A frozen replica can appear to keep up while commits block, so a recent failure also counts. */
static unsigned usefulness(const struct set *set, unsigned k)
{
    uint16_t i = set->g->members[k];
    bool runs = has(set->single.working, k) && hf_member_runs(set->g->core, i);
    bool awaited = has(hf_copy_awaited(set->state, i), k);
    const bool merits[] = {has(set->single.ready, k),
                           awaited && hf_sync_only_receives(set, k),
                           runs && hf_replica_observed(set->g, i) & HF_SAID_PRIMARY_ANSWERS,
                           runs,
                           has_rested(set, k),
                           has(set->single.provable, k),
                           is_remote(set, k)};
    unsigned rank = 0;
    for (unsigned m = 0; m < sizeof(merits) / sizeof(merits[0]); m++)
        rank = 2 * rank + merits[m];
    return rank;
}

static bool is_better(const struct set *set, unsigned k, unsigned other)
{
    unsigned own = usefulness(set, k), others = usefulness(set, other);
    if (own != others)
        return own > others;
    if (!has_rested(set, k))
        return member(set, k)->copy.backoff.since_ms < member(set, other)->copy.backoff.since_ms;
    return hf_member_outranks(set->g, set->g->members[k], set->g->members[other]);
}

/* A set with the most useful of these members, or an empty one. */
static unsigned best_of(const struct set *set, unsigned members)
{
    unsigned best = 0;
    for (unsigned k = 1; k < set->g->count; k++) {
        if (has(members, k) && (!best || is_better(set, k, best)))
            best = k;
    }
    return best ? 1U << best : 0;
}

/* ---- Decisions ---- */

/* Voters stay even if they have failed, because another replica can be `added` beside them. */
bool hf_single_reduce(const struct set *set)
{
    struct hf_commit_rule voters = hf_rule_for_elections(set->state, set->g->leader);
    unsigned staying = set->single.in_rule & ~set->single.leaving, kept = voters.members;
    if (hf_rule_for_commits(set->state, set->g->leader).needed <= 1 ||
        HF_PLANTED(SINGLE_KEEPS_BLOCKING))
        return false;
    unsigned fit = voters.members & set->single.fit;
    if (voters.needed != 1 || !fit || fit & ~eligible(set))
        kept = best_of(set, staying & eligible(set));
    propose(set, staying & ~kept, HF_STAND_LEAVING, HF_REASON_COPY_SPARE, 0);
    return staying & ~kept;
}

static enum hf_reason_code why_displaced(const struct set *set, unsigned k)
{
    const struct single *single = &set->single;
    if (!(single->in_rule & eligible(set)))
        return HF_REASON_COPY_SAME_SITE;
    if (!(single->in_rule & single->working))
        return single->in_rule & set->blame->spared ? HF_REASON_NONE : HF_REASON_COPY_SILENT;
    bool has_voters = hf_rule_for_elections(set->state, set->g->leader).members;
    bool hinders = set->joiner_lags || !(single->in_rule & single->provable);
    return !has_voters && hinders && has(single->provable, k) && has_rested(set, k)
               ? HF_REASON_COPY_SPARE
               : HF_REASON_NONE;
}

/* The members begin their backoff, so that they are not chosen as their own successor. */
bool hf_single_displace(const struct set *set, unsigned k)
{
    if (set->single.leaving || !has(eligible(set), k))
        return false;
    enum hf_reason_code code = why_displaced(set, k);
    if (code != HF_REASON_NONE)
        propose(set, set->single.in_rule, HF_STAND_LEAVING, code, HF_FLAG_ON);
    return code != HF_REASON_NONE;
}

static bool needs_successor(const struct set *set)
{
    bool crosses = set->strict && set->single.fit & set->remote;
    return !set->needed && (set->g->spec->required || crosses) && !HF_PLANTED(SINGLE_NO_SUCCESSOR);
}

bool hf_single_finish_leaving(const struct set *set)
{
    unsigned successor = needs_successor(set) ? best_of(set, eligible(set)) : 0;
    if (successor && !set->said) /* the primary's next report shows which replica keeps up */
        return false;
    propose(set, successor, HF_STAND_NAMED, HF_REASON_NONE, 0);
    propose(set, set->single.leaving & ~successor, HF_STAND_OUT, HF_REASON_NONE, 0);
    return true;
}
