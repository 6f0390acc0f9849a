/*
 * sync_replay.c - keeps commits running when the last replica cannot apply its log.
 *
 * Such a replica acknowledges while it is in the commit rule. With MariaDB, it cannot
 * reconnect once it has left, because that would discard its relay log.
 */
#include "base/planted.h"
#include "core/replication/repair.h"
#include "core/replication/sync_set.h"
#include "core/replication/zones.h"

bool hf_sync_only_receives(const struct set *set, unsigned k)
{
    uint16_t i = set->g->members[k];
    return hf_replica_observed(set->g, i) & HF_SAID_NO_REPLAY && hf_member_runs(set->g->core, i) &&
           !(set->said & HF_SAID_SILENT(k)) && !HF_PLANTED(BROKEN_REPLICA_SWAPPED);
}

/* Losing this vote would revoke that of a `released` voter, and commits would wait for both. */
bool hf_sync_completes_release(const struct set *set, unsigned k)
{
    return set->state->instances[set->g->members[k]].copy.stand == HF_STAND_SAFE &&
           set->g->root->slack && !set->has_slack && hf_sync_only_receives(set, k);
}

/* If one error stops all voters together, none has a working replica to make way for. */
bool hf_sync_leaves_for_repair(const struct set *set, unsigned k)
{
    const struct hf_replication *g = set->g;
    unsigned others = set->alive + set->stand_ins_alive;
    if (hf_repair_judge(set->state, g->members[k], hf_replica_observed(g, g->members[k]),
                        set->said) != HF_REPAIR_DUE)
        return false;
    for (unsigned other = 1; other < g->count; other++)
        others += other != k && set->said & HF_SAID_ATTACHED(other) &&
                  set->state->instances[g->members[other]].copy.stand == HF_STAND_SAFE &&
                  hf_sync_only_receives(set, other);
    return set->said && others >= set->needed;
}

uint16_t hf_sync_substitute(const struct set *set, unsigned k, bool may_stay)
{
    bool acknowledges = may_stay && hf_sync_only_receives(set, k);
    unsigned among = UINT8_MAX;
    for (unsigned other = 1; acknowledges && other < set->g->count; other++) {
        if (other != k && hf_sync_only_receives(set, other))
            among &= ~(1U << other);
    }
    return hf_copy_substitute_among(set->state, set->g->leader, (uint8_t)among);
}
