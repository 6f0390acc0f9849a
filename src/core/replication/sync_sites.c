/*
 * sync_sites.c - ranks the replicas of a commit rule by their sites, for sync_set.c.
 *
 * With replicas.cross_site, the rule keeps more remote members than slack (zones.h). Only two steps
 * reduce that margin: a local replica is added, or a remote one leaves.
 */
#include "base/planted.h"
#include "core/node_set.h"
#include "core/replication/sync_set.h"
#include "core/replication/zones.h"

bool hf_sync_holds_margin(const struct set *set, unsigned k)
{
    return set->crosses && is_remote(set, k) && set->margin <= 1 && !HF_PLANTED(LAST_REMOTE_LEAVES);
}

/* A remote stand-in raises k by one. */
int hf_sync_local_places(const struct set *set)
{
    bool stand_in = set->reached && !(set->reached & set->voting);
    return (int)(set->want_k + stand_in) - 1 - (int)hf_count_bits(set->voting & ~set->remote);
}

unsigned hf_sync_crowding(const struct set *set, unsigned k, unsigned others)
{
    const char *site = hf_zones_site(set->state, set->g->members[k]);
    unsigned count = 0;
    if (!is_remote(set, k))
        return HF_MEMBERS_MAX;
    for (unsigned other = 1; other < set->g->count; other++)
        count += other != k && others >> other & 1 &&
                 hf_same_site(site, hf_zones_site(set->state, set->g->members[other]));
    return count;
}

void hf_sync_find_lowest(struct set *set)
{
    const struct hf_replication *g = set->g;
    for (unsigned k = 0, most = 0, found = 0; k < g->count; k++) {
        unsigned own = hf_sync_crowding(set, k, set->voting);
        if (!(set->voting >> k & 1) || own < most)
            continue;
        if (!found++ || own > most ||
            !hf_member_outranks(g, g->members[k], g->members[set->lowest]))
            set->lowest = k;
        most = own;
    }
}

/* More slack needs another remote voter. A failed `named` member must remain free to leave. */
bool hf_sync_sites_allow_slack(const struct set *set, unsigned k)
{
    uint8_t voters = hf_rule_for_elections(set->state, set->g->leader).members & set->remote;
    int margin = hf_zones_margin(set->state, set->g->leader, voters);
    if (!set->crosses || HF_PLANTED(LOCAL_ADDED))
        return true;
    return is_remote(set, k) ? set->reached || margin == set->margin : margin > 1;
}
