/*
 * other_site.c - keeps two clusters from both serving, and hands the primary role between them.
 *
 * The clusters share no state. The leader's node reports what it sees of the other site and what it
 * has concluded (local_site.c), and the coordinator records that.
 */
#include <string.h>

#include "base/planted.h"
#include "core/decision.h"
#include "core/hash.h"
#include "core/inside.h"
#include "core/local.h"
#include "core/replication/decide.h"
#include "core/replication/local.h"

/* An administrator may have promoted the other site after an instance's outage of this length, or
 * after the absence of the whole cluster. */
#define OUTAGE_MS 30000U
#define ABSENCE_MS 8000U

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

/* A member that waits for its promotion reports an earlier attempt, so that is not compared. */
static struct hf_site_view reported_view(const struct hf_core *core, uint16_t i)
{
    const struct hf_instance_state *one = &core->state.instances[i];
    bool current = one->owner != HF_NODE_NONE && core->report_node[i] == one->owner &&
                   core->reports[i].generation == one->generation;
    return current ? core->reports[i].site : (struct hf_site_view){0};
}

bool hf_site_is_cut_off(const struct hf_core *core, uint16_t i)
{
    return (reported_view(core, i).facts & (HF_SITE_ASKED | HF_SITE_REACHED)) == HF_SITE_ASKED;
}

bool hf_site_is_reached(const struct hf_core *core, uint16_t i)
{
    return reported_view(core, i).facts & HF_SITE_REACHED;
}

bool hf_site_is_awaited(const struct hf_core *core, uint16_t i)
{
    return reported_view(core, i).facts & HF_SITE_WAITS;
}

enum hf_reason_code hf_site_obstacle(const struct hf_core *core, uint16_t i)
{
    const struct hf_state *state = &core->state;
    uint8_t facts = reported_view(core, i).facts;
    bool asks_at_start = !facts && state->format < HF_FORMAT_FIFTH; /* as version 0.3.0 does */
    if (state->instances[i].copy.role != HF_COPY_PRIMARY || asks_at_start)
        return HF_REASON_NONE;
    if (facts & HF_SITE_YIELDS)
        return HF_REASON_OTHER_SITE_SERVES;
    bool permitted = facts & (HF_SITE_ASKED | HF_SITE_REACHED) && !(facts & HF_SITE_WAITS);
    return state->instances[hf_copy_root(state, i)].copy.unsure && !permitted ? HF_REASON_ASKS_SITE
                                                                              : HF_REASON_NONE;
}

/* ---- Outages ---- */

/* Ignores reports from before since_ms. Only its replicas see a primary in failsafe mode. */
static bool serves(const struct hf_replication *g, uint64_t since_ms)
{
    for (unsigned k = g->replicated; g->lead->copy.role == HF_COPY_PRIMARY && k < g->count; k++) {
        uint16_t i = g->members[k];
        bool says = i == g->leader ? primary_is_online(g)
                                   : (hf_replica_observed(g, i) & HF_SAID_PRIMARY_ANSWERS) != 0;
        if (says && g->core->gave_way[i].reported_ms >= since_ms)
            return true;
    }
    return false;
}

/* Whether an election, a promotion or a start is in progress, or an operation holds the data. */
static bool recovers(const struct hf_replication *g)
{
    const struct hf_report *report = hf_member_report(g->core, g->leader);
    if (HF_PLANTED(FAILOVER_DOUBTED))
        return false;
    if (g->lead->copy.turn != HF_TURN_NONE)
        return true;
    if (hf_copy_is_vacant(&g->core->state, g->leader))
        return hf_election_is_possible(g);
    uint8_t phase = report ? report->phase : g->lead->phase;
    bool moves = phase == HF_STOPPING || phase == HF_ACQUIRING || phase == HF_MOUNTING;
    return phase == HF_RECOVERING ? !hf_site_is_awaited(g->core, g->leader)
                                  : moves && !g->replicated && g->lead->owner != HF_NODE_NONE;
}

static bool is_offline(const struct hf_replication *g)
{
    bool wanted = g->lead->wanted || g->lead->copy.turn != HF_TURN_NONE;
    for (unsigned k = 1; g->replicated && k < g->count; k++)
        wanted |= g->core->state.instances[g->members[k]].wanted;
    return !wanted;
}

static bool lacks_quorum(const struct hf_core *core)
{
    return core->quorum_lost_ms && core->now_ms >= core->quorum_lost_ms + ABSENCE_MS;
}

static bool was_absent(const struct hf_core *core)
{
    return lacks_quorum(core) ||
           (core->now_ms < core->tilt_until_ms && core->tilt_gap_ms >= ABSENCE_MS);
}

static void track(const struct hf_core *core, uint64_t *until_ms, bool holds)
{
    if (holds && !core->quorum_lost_ms)
        *until_ms = UINT64_MAX;
    else if (*until_ms == UINT64_MAX)
        *until_ms = core->now_ms;
}

static void watch(const struct hf_replication *g)
{
    struct hf_service *own = &g->core->service[g->members[0]];
    bool switches = own->served_ms == UINT64_MAX && g->lead->copy.turn == HF_TURN_GIVES_WAY &&
                    g->lead->copy.planned;
    bool absent = was_absent(g->core) || (is_offline(g) && !HF_PLANTED(OFFLINE_NOT_DOUBTED));
    /* Nodes that lose quorum together keep each other's reports until they have it again. */
    if (lacks_quorum(g->core) && !HF_PLANTED(OLD_REPORT_SERVES))
        own->absent_ms = g->core->quorum_lost_ms + ABSENCE_MS;
    bool serving = serves(g, own->absent_ms);
    own->chosen &= !absent && g->lead->wanted && !serving;
    serving |= own->chosen || switches;
    track(g->core, &own->served_ms, serving);
    bool brief = own->active_ms == UINT64_MAX ||
                 (own->active_ms && g->core->now_ms < own->active_ms + OUTAGE_MS);
    track(g->core, &own->active_ms, serving || (brief && recovers(g)));
    if (absent)
        own->served_ms = own->active_ms = 0;
}

void hf_site_watch(struct hf_core *core)
{
    for (uint16_t i = 0; i < core->state.instance_end; i++) {
        const struct hf_copies_spec *spec = &core->state.spec.instances[i].copies;
        if (!spec->site[0] || spec->follows || core->state.instances[i].copy.role == HF_COPY_NONE)
            continue;
        struct hf_replication g = hf_replication_of(core, i, NULL);
        watch(&g);
    }
}

void hf_site_decided(struct hf_core *core, const struct hf_change *change)
{
    struct hf_service *own = &core->service[hf_copy_root(&core->state, change->instance)];
    uint16_t code = change->reason.code;
    bool chosen = code == HF_REASON_SITE_PROMOTED ||
                  (change->phase == HF_COPY_SURE && code == HF_REASON_REQUESTED_PROMOTION);
    own->chosen |= chosen && !HF_PLANTED(CHOICE_DOUBTED);
    if (chosen || code == HF_REASON_SITE_HANDED_OVER)
        own->served_ms = own->active_ms = UINT64_MAX;
    if (change->phase == HF_COPY_ADOPT)
        own->active_ms = UINT64_MAX;
}

/* A primary that has not reported yet may be serving. On shared disks, the instance is restarted
 * before its standby exists, and that start must not wait. */
static bool returns_from_outage(const struct hf_replication *g)
{
    uint64_t active_ms = g->core->service[g->members[0]].active_ms;
    bool unreported = g->lead->copy.role == HF_COPY_PRIMARY && g->lead->copy.turn == HF_TURN_NONE &&
                      g->lead->owner != HF_NODE_NONE && !hf_member_report(g->core, g->leader);
    if (!(g->replicated ? g->root->term != 0 : g->root->site_heard) || !g->lead->wanted ||
        unreported || serves(g, 0) || HF_PLANTED(OUTAGE_NOT_DOUBTED))
        return false;
    return !active_ms || (active_ms != UINT64_MAX && g->core->now_ms >= active_ms + OUTAGE_MS);
}

/* A primary that an answer keeps from starting needs `promote` as well. */
static bool becomes_unsure(const struct hf_replication *g)
{
    bool chosen = g->core->service[g->members[0]].chosen;
    return hf_copy_site(&g->core->state, g->leader).role == HF_SITE_PRIMARY && !g->root->unsure &&
           (returns_from_outage(g) || (g->lead->copy.role == HF_COPY_PRIMARY && !chosen &&
                                       hf_site_is_awaited(g->core, g->leader)));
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
    return (change.number != g->root->cold_ms || becomes_unsure(g)) &&
           !HF_PLANTED(SITE_NOT_ASKED) && hf_replication_propose(g, &change, false);
}

/* ---- Observations of the other site ---- */

/* A primary site makes up a name for the pair, and a standby takes it from a site that serves. The
 * cluster's own part comes out the same if a restart loses this decision. */
static uint64_t next_identity(const struct hf_replication *g, const struct hf_site *other,
                              bool primary)
{
    const struct hf_core *core = g->core;
    uint64_t id = g->root->site_id, cluster = 0;
    if (primary ? id != 0
                : !other->id || other->role != HF_SITE_SERVES || hf_site_is_paired(id, other->id))
        return id;
    for (unsigned n = 0; n < core->state.node_end; n++) {
        const char *address = core->state.spec.nodes[n].public_address;
        cluster = hf_hash(cluster, address, strlen(address));
    }
    const uint64_t parts[] = {core->wall_ms, core->config.incarnation, g->members[0]};
    uint64_t pair = primary ? hf_hash(core->state.hash, parts, sizeof(parts)) | 2 : other->id ^ 1;
    return (cluster << 32 | (uint32_t)pair) % HF_SITE_NUMBER_MAX;
}

static uint64_t next_partner(const struct hf_replication *g)
{
    struct hf_site_view view = reported_view(g->core, g->leader);
    if (!(view.facts & HF_SITE_REACHED))
        return g->root->site_partner;
    return view.site.id ? view.site.id : HF_SITE_ANONYMOUS;
}

/* A node that has yielded begins no further start, so its report can be of an earlier one. */
static bool has_yielded(const struct hf_replication *g)
{
    const struct hf_site_view *view = &g->core->reports[g->leader].site;
    struct hf_site own = hf_copy_site(&g->core->state, g->leader);
    return view->facts & HF_SITE_YIELDS &&
           hf_site_judge(&own, view, HF_SITE_RUNNING) == HF_SITE_YIELD;
}

/* A replica that sees this site's successor serve. If there is none, the leader. */
static uint16_t informant(const struct hf_replication *g)
{
    for (unsigned k = 1; k < g->count; k++) {
        struct hf_site_view view = reported_view(g->core, g->members[k]);
        if (g->members[k] != g->leader &&
            hf_site_shows_successor(&g->core->state, g->leader, &view))
            return g->members[k];
    }
    return g->leader;
}

bool hf_record_site(const struct hf_replication *g)
{
    const struct hf_copy_state *root = g->root;
    bool primary = hf_copy_site(&g->core->state, g->leader).role == HF_SITE_PRIMARY;
    struct hf_site other = primary && has_yielded(g) ? g->core->reports[g->leader].site.site
                                                     : reported_view(g->core, informant(g)).site;
    bool follows = !primary && other.role == HF_SITE_SERVES;
    bool opposite = follows || (primary && other.role == HF_SITE_STANDBY &&
                                reported_view(g->core, g->leader).facts & HF_SITE_CONFIRMED);
    bool heard = root->site_heard || other.role != HF_SITE_UNKNOWN;
    struct hf_change change =
        hf_replication_change(g->leader, HF_COPY_SITE_STATE, HF_REASON_NONE, HF_INSTANCE_NONE);
    change.key = next_identity(g, &other, primary);
    change.noticed_ms = next_partner(g);
    /* A term near the limit is corrupt, and would leave none for the next promotion. */
    bool higher = other.term > root->site_seen && other.term < HF_SITE_NUMBER_MAX / 2;
    change.number = higher ? other.term : root->site_seen;
    change.flags =
        (heard ? HF_FLAG_ON : 0) | (opposite || root->site_followed ? HF_FLAG_PLANNED : 0);
    bool news = change.noticed_ms != root->site_partner || change.key != root->site_id ||
                change.number != root->site_seen || heard != root->site_heard ||
                (opposite && !root->site_followed);
    return news && g->core->state.format >= HF_FORMAT_FIFTH &&
           hf_replication_propose(g, &change, false);
}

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
    if (has_yielded(g) || informant(g) != g->leader)
        return supersede(g);
    if (!report)
        return false;
    /* The commit rule can change while the primary of a node with version 0.3.0 is waiting. */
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
    if (hf_record_site(g))
        return true;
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
