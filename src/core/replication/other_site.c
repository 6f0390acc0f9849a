/*
 * other_site.c - keeps two clusters from both serving, and hands the primary role between them.
 *
 * The clusters share no state. Each sees the other only through the database connection of its
 * leader, so every decision here follows from a driver's observation.
 */
#include "base/planted.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/replication/decide.h"

#define OUTAGE_MS 30000U /* an administrator may have promoted the other site by then */

static bool propose(const struct hf_replication *g, enum hf_copy_change what,
                    enum hf_reason_code code)
{
    struct hf_change change = hf_replication_change(g->leader, what, code, HF_INSTANCE_NONE);
    return hf_replication_propose(g, &change, false);
}

/* Whether a replicated instance is about to serve after a long outage. The state does not show how
 * long the cluster was without quorum, so any recent loss of it counts. */
static bool returns_from_outage(const struct hf_replication *g)
{
    const struct hf_core *core = g->core;
    const struct hf_instance_state *lead = g->lead;
    if (!g->replicated || !g->root->term || g->root->standby || g->root->unsure || !lead->wanted ||
        HF_PLANTED(OUTAGE_NOT_DOUBTED))
        return false;
    bool vacant = lead->copy.role != HF_COPY_PRIMARY;
    uint64_t down_ms = vacant ? lead->copy.since_ms : lead->since_ms;
    bool decided = core->wall_ms < g->root->since_ms + OUTAGE_MS &&
                   g->root->since_ms + (core->now_ms - core->quorum_since_ms) >= core->wall_ms;
    return (vacant || lead->owner == HF_NODE_NONE) && !decided &&
           (core->now_ms < core->quorum_since_ms + OUTAGE_MS ||
            core->wall_ms >= down_ms + OUTAGE_MS);
}

bool hf_decide_doubt(const struct hf_replication *g)
{
    const struct hf_core *core = g->core;
    if (!g->spec->site[0])
        return false;
    if (core->cold) /* the time of the cold start is not decided yet */
        return g->proposal->count;
    struct hf_change change =
        hf_replication_change(g->leader, HF_COPY_DOUBT, HF_REASON_NONE, HF_INSTANCE_NONE);
    change.number = core->cold_ms ? core->cold_ms : g->root->cold_ms;
    return (change.number != g->root->cold_ms || returns_from_outage(g)) &&
           !HF_PLANTED(SITE_NOT_ASKED) && hf_replication_propose(g, &change, false);
}

static bool decide_on_primary(const struct hf_replication *g)
{
    const struct hf_report *report = hf_member_report(g->core, g->leader);
    if (!report)
        return false;
    /* The commit rule of a replicated instance can change while its primary waits for an answer. */
    if (report->copy_said & HF_SAID_OTHER_SITE &&
        (report->copy_order == g->root->order ||
         (g->replicated && report->phase == HF_FAILED && g->lead->goal == HF_GOAL_RUN)))
        return hf_replication_keep(g, g->leader, HF_REASON_OTHER_SITE_SERVES);
    return g->root->unsure && report->phase == HF_ONLINE && g->lead->goal == HF_GOAL_RUN &&
           propose(g, HF_COPY_SURE, HF_REASON_NONE);
}

static bool decide_on_standby(const struct hf_replication *g)
{
    uint64_t said = hf_replica_observed(g, g->leader);
    if (g->root->offered) /* it holds until the other site serves */
        return said & HF_SAID_OTHER_SITE && !HF_PLANTED(OFFER_STAYS) &&
               propose(g, HF_COPY_SURE, HF_REASON_NONE);
    return said & HF_SAID_HANDED_OVER && hf_copy_may_take_over(&g->core->state, g->leader) &&
           hf_member_runs(g->core, g->leader) &&
           propose(g, HF_COPY_PROMOTE, HF_REASON_SITE_HANDED_OVER);
}

bool hf_decide_other_site(const struct hf_replication *g)
{
    if (!g->spec->site[0])
        return false;
    if (g->lead->copy.role == HF_COPY_PRIMARY)
        return decide_on_primary(g);
    return g->core->state.format >= HF_FORMAT_FOURTH && (g->root->standby || !g->replicated) &&
           decide_on_standby(g);
}

bool hf_demote_stopped(const struct hf_replication *g, uint64_t position)
{
    struct hf_change change = hf_replication_change(
        g->leader, HF_COPY_DEMOTE,
        g->lead->copy.asked ? HF_REASON_SITE_SWITCHOVER : HF_REASON_DEMOTED, g->leader);
    change.key = position;
    change.flags = g->lead->copy.asked ? HF_FLAG_ON : 0;
    return hf_replication_propose(g, &change, false);
}
