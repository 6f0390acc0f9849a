/*
 * other_site.c - keeps two clusters from both serving, and hands the primary role between them.
 *
 * The clusters share no state. Each sees the other only through the database connection of its
 * leader, so every decision here follows from a driver's observation.
 */
#include "base/planted.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/local.h"
#include "core/replication/decide.h"
#include "core/replication/local.h"

#define OUTAGE_MS 30000U /* an administrator may have promoted the other site by then */

static bool propose(const struct hf_replication *g, enum hf_copy_change what,
                    enum hf_reason_code code)
{
    struct hf_change change = hf_replication_change(g->leader, what, code, HF_INSTANCE_NONE);
    return hf_replication_propose(g, &change, false);
}

static bool primary_is_online(const struct hf_replication *g)
{
    const struct hf_report *report = hf_member_report(g->core, g->leader);
    return g->lead->copy.role == HF_COPY_PRIMARY && g->lead->goal == HF_GOAL_RUN && report &&
           report->phase == HF_ONLINE;
}

/* ---- Outages of a replicated instance ---- */

/* Ignores reports from before since_ms. Only its replicas see a primary in failsafe mode. */
static bool serves(const struct hf_replication *g, uint64_t since_ms)
{
    for (unsigned k = 1; g->lead->copy.role == HF_COPY_PRIMARY && k < g->count; k++) {
        uint16_t i = g->members[k];
        bool says = i == g->leader ? primary_is_online(g)
                                   : (hf_replica_observed(g, i) & HF_SAID_PRIMARY_ANSWERS) != 0;
        if (says && g->core->gave_way[i].reported_ms >= since_ms)
            return true;
    }
    return false;
}

static bool lacks_quorum(const struct hf_core *core)
{
    return core->quorum_lost_ms && core->now_ms >= hf_local_duty_starts(core);
}

/* Whether this node has been stalled, or without quorum, for long enough to stop servers. */
static bool was_absent(const struct hf_core *core)
{
    return lacks_quorum(core) ||
           (core->now_ms < core->tilt_until_ms &&
            core->tilt_gap_ms >= core->state.spec.cluster.quorum_loss_stop_ms / 2);
}

static void watch(const struct hf_replication *g)
{
    struct hf_gave_way *own = &g->core->gave_way[g->members[0]];
    bool held = own->served_ms == UINT64_MAX;
    bool switches = held && g->lead->copy.turn == HF_TURN_GIVES_WAY && g->lead->copy.planned;
    bool absent = was_absent(g->core);
    /* Nodes that lose quorum together keep each other's reports until they have it again. */
    if (lacks_quorum(g->core) && !HF_PLANTED(OLD_REPORT_SERVES))
        own->absent_ms = hf_local_duty_starts(g->core);
    bool serving = serves(g, own->absent_ms);
    own->chosen &= !absent && g->lead->wanted && !serving;
    if (absent)
        own->served_ms = 0;
    else if (!g->core->quorum_lost_ms && (own->chosen || switches || serving))
        own->served_ms = UINT64_MAX;
    else if (held)
        own->served_ms = g->core->now_ms;
}

void hf_site_watch(struct hf_core *core)
{
    for (uint16_t i = 0; i < core->state.instance_end; i++) {
        if (core->state.instances[i].copy.role != HF_COPY_GROUP ||
            !core->state.spec.instances[i].copies.site[0])
            continue;
        struct hf_replication g = hf_replication_of(core, i, NULL);
        watch(&g);
    }
}

void hf_site_decided(struct hf_core *core, const struct hf_change *change)
{
    struct hf_gave_way *own = &core->gave_way[hf_copy_root(&core->state, change->instance)];
    uint16_t code = change->reason.code;
    bool chosen = code == HF_REASON_SITE_PROMOTED ||
                  (change->phase == HF_COPY_SURE && code == HF_REASON_REQUESTED_PROMOTION);
    own->chosen |= chosen && !HF_PLANTED(CHOICE_DOUBTED);
    if (chosen || code == HF_REASON_SITE_HANDED_OVER || change->phase == HF_COPY_ADOPT)
        own->served_ms = UINT64_MAX;
}

/* A primary that has not reported yet may be serving. If it is lost, a vacancy follows. */
static bool returns_from_outage(const struct hf_replication *g)
{
    uint64_t served_ms = g->core->gave_way[g->members[0]].served_ms;
    bool unreported = g->lead->copy.role == HF_COPY_PRIMARY && g->lead->copy.turn == HF_TURN_NONE &&
                      g->lead->owner != HF_NODE_NONE && !hf_member_report(g->core, g->leader);
    if (!g->replicated || !g->root->term || g->root->standby || g->root->unsure ||
        !g->lead->wanted || unreported || serves(g, 0) || HF_PLANTED(OUTAGE_NOT_DOUBTED))
        return false;
    return !served_ms || (served_ms != UINT64_MAX && g->core->now_ms >= served_ms + OUTAGE_MS);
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

/* ---- Observations of the other site ---- */

/* The replicas stop in the same decision, so that a command cannot find them still running. */
static bool supersede(const struct hf_replication *g)
{
    struct hf_reason why = hf_reason_make(HF_REASON_OTHER_SITE_SERVES);
    why.instance = g->leader;
    (void)hf_replication_keep(g, g->leader, HF_REASON_OTHER_SITE_SERVES);
    for (unsigned k = 1; g->replicated && k < g->count; k++) {
        struct hf_case v = hf_case_of(g->core, g->members[k], g->proposal);
        if (v.i != g->leader && v.state->owner != HF_NODE_NONE)
            hf_case_stop(&v, &why, HF_NODE_NONE, 0);
    }
    return true;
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
        return supersede(g);
    return g->root->unsure && primary_is_online(g) && propose(g, HF_COPY_SURE, HF_REASON_NONE);
}

static bool decide_on_standby(const struct hf_replication *g)
{
    uint64_t said = hf_replica_observed(g, g->leader);
    if (g->root->offered && said & HF_SAID_OTHER_SITE && !HF_PLANTED(OFFER_STAYS))
        return propose(g, HF_COPY_SURE, HF_REASON_NONE);
    /* The other site can accept an offer and make its own, without ever being seen to serve. */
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
