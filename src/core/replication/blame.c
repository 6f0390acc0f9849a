/* blame.c - weighs the reports of a primary against those of its replicas. */
#include "core/replication/blame.h"

#include "base/planted.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/network.h"
#include "core/node_set.h"
#include "core/tiebreak.h"

/* The primary's node knows by then whether it has lost its network. */
#define NETWORK_MS (3 * HF_SILENT_MS)
/* The replicas have noticed by then that they cannot reach the primary, and have confirmed it. */
#define UNREACHED_MS (NETWORK_MS + HF_STALL_MS)
/* Enough for a failover, even if the replicas had to start counting again. */
#define UNTESTED_MS (2 * (HF_STALL_MS + HF_CONFIRM_MS))

_Static_assert(HF_CONTACT_MS < NETWORK_MS, "lost contact is reported before the last voter leaves");
_Static_assert(HF_CONFIRM_MS < NETWORK_MS, "a stalled primary is deposed before that voter leaves");

/* ---- Durations ---- */

static void note(const struct hf_core *core, uint64_t *since_ms, bool holds)
{
    if (!holds || !*since_ms)
        *since_ms = holds ? core->now_ms : 0;
}

/* When a network returns, connections can succeed just before the stall reports are withdrawn. */
static void note_reach(struct hf_core *core, uint16_t i, bool fails)
{
    uint64_t *online_ms = &core->gave_way[hf_copy_leader(&core->state, i)].online_ms;
    if (core->gave_way[i].reaches_none && !fails && *online_ms)
        *online_ms = core->now_ms;
    core->gave_way[i].reaches_none = fails;
}

/* A primary reports nothing between a new rule and its driver's next poll. */
void hf_blame_note(struct hf_core *core, uint8_t node, const struct hf_report *report)
{
    uint16_t i = report->instance, members[HF_MEMBERS_MAX];
    const struct hf_instance_state *one = &core->state.instances[i];
    if (one->owner != node || one->copy.role == HF_COPY_NONE)
        return;
    note(core, &core->gave_way[i].online_ms, report->phase == HF_ONLINE);
    note(core, &core->gave_way[i].stalled_ms, report->copy_said & HF_SAID_PRIMARY_STALLED);
    if (one->copy.role == HF_COPY_FOLLOWS)
        note_reach(core, i, report->copy_said & HF_SAID_CANNOT_REACH_ANY);
    if (one->copy.role != HF_COPY_PRIMARY ||
        (report->phase == HF_ONLINE && !(report->copy_said & ~HF_SAID_HAS_SLOTS)))
        return;
    note_reach(core, i, report->copy_said & HF_SAID_REACHES_NONE);
    for (unsigned k = 0, count = hf_copy_members(&core->state, i, members); k < count; k++)
        note(core, &core->gave_way[members[k]].silent_ms, report->copy_said & HF_SAID_SILENT(k));
}

/* The next report of a replica that was out of the cluster does not show when a stall began. */
void hf_blame_forget(struct hf_core *core, uint16_t i)
{
    if (core->state.instances[i].copy.role == HF_COPY_FOLLOWS &&
        !HF_PLANTED(ABSENT_VOTER_DATES_STALL))
        core->gave_way[i].online_ms = 0;
}

/* Reports can be missed without quorum, so that time does not count. */
static uint64_t counted_from(const struct hf_core *core, uint64_t since_ms)
{
    if (!since_ms)
        return core->now_ms;
    return since_ms > core->quorum_since_ms ? since_ms : core->quorum_since_ms;
}

static bool is_past(const struct hf_core *core, struct hf_blame *blame, uint64_t at_ms)
{
    if (core->now_ms < at_ms && at_ms < blame->review_ms)
        blame->review_ms = at_ms;
    return core->now_ms >= at_ms;
}

static bool has_been_silent(const struct hf_replication *g, struct hf_blame *blame, unsigned k,
                            uint32_t ms)
{
    uint64_t since_ms = counted_from(g->core, g->core->gave_way[g->members[k]].silent_ms);
    return is_past(g->core, blame, since_ms + ms);
}

/* ---- The primary ---- */

bool hf_stall_is_behind_port(uint64_t said)
{
    return said & HF_SAID_PRIMARY_STALLED &&
           (!(said & HF_SAID_PRIMARY_UNREACHED) || HF_PLANTED(IDLE_VOTER_IGNORED));
}

/* A voter that gets neither commits nor a session can tell only that the port answers. */
static bool abstains(uint64_t said, bool behind_port)
{
    bool idle = behind_port && said & HF_SAID_NO_COMMITS && !HF_PLANTED(IDLE_VOTER_OBJECTS);
    return said & HF_SAID_SESSION_REFUSED && (idle || !(said & HF_SAID_PRIMARY_ANSWERS)) &&
           !HF_PLANTED(LOCKED_OUT_VOTER_OBJECTS);
}

/* Since when all running voters have seen a stall, or 0. If any of them still gets commits, the
 * fault lies with the others. */
static uint64_t stalled_since(const struct hf_replication *g)
{
    uint64_t latest_ms = 0;
    bool behind_port = false;
    for (unsigned k = 1; k < g->count; k++)
        behind_port |= hf_stall_is_behind_port(hf_replica_observed(g, g->members[k]));
    for (unsigned k = 1; k < g->count; k++) {
        uint16_t i = g->members[k];
        if (!hf_member_votes(g, i) || !hf_member_runs(g->core, i))
            continue;
        uint64_t since_ms = counted_from(g->core, g->core->gave_way[i].stalled_ms);
        if (hf_replica_observed(g, i) & HF_SAID_PRIMARY_STALLED)
            latest_ms = since_ms > latest_ms ? since_ms : latest_ms;
        else if (!abstains(hf_replica_observed(g, i), behind_port) &&
                 !HF_PLANTED(ONE_OBSERVER_DEPOSES))
            return 0;
    }
    return latest_ms;
}

/* Whether other replicas run, and none of them can connect to this one. Taking one of them offline
 * during the stall, as status advises, does not change that. */
static bool is_cut_off(const struct hf_replication *g, unsigned k, uint64_t stalled_ms)
{
    unsigned others = 0;
    for (unsigned other = 1; other < g->count; other++) {
        uint16_t i = g->members[other];
        const struct hf_instance_state *one = &g->core->state.instances[i];
        if (other == k || i == g->leader)
            continue;
        if (!one->wanted) {
            others += one->owner != HF_NODE_NONE || one->since_ms + stalled_ms > g->core->wall_ms;
        } else if (hf_member_runs(g->core, i)) {
            if (!(hf_replica_observed(g, i) & HF_SAID_CANNOT_REACH(k)))
                return false;
            others++;
        }
    }
    return others;
}

/* A successor that no member can reach would commit nothing, and be deposed in its turn. */
static bool is_failover_futile(const struct hf_replication *g, uint64_t stalled_ms)
{
    if (!g->spec->required || !g->core->gave_way[g->leader].reaches_none ||
        HF_PLANTED(FUTILE_FAILOVER))
        return false;
    for (unsigned k = 1; k < g->count; k++) {
        uint16_t i = g->members[k];
        if (hf_member_votes(g, i) && hf_member_runs(g->core, i) && !is_cut_off(g, k, stalled_ms))
            return false;
    }
    return true;
}

/* Unlike the verdict, the date of a stall includes any time without quorum. */
static uint64_t reported_ms(const struct hf_core *core, uint16_t i)
{
    return core->gave_way[i].stalled_ms ? core->gave_way[i].stalled_ms : core->now_ms;
}

/* The latest report of a voter that has seen commits flow, or 0. One that started or rejoined
 * during the stall has not. */
static uint64_t latest_witness_ms(const struct hf_replication *g)
{
    uint64_t latest_ms = 0;
    for (unsigned k = 1; k < g->count; k++) {
        uint16_t i = g->members[k];
        uint64_t since_ms = reported_ms(g->core, i);
        if (hf_member_votes(g, i) && hf_member_runs(g->core, i) && since_ms > latest_ms &&
            since_ms > g->core->gave_way[i].online_ms + 2 * (uint64_t)HF_STALL_MS)
            latest_ms = since_ms;
    }
    return latest_ms;
}

/* A voter can notice a stall late. A much older report has another cause. */
static uint64_t first_report_ms(const struct hf_replication *g, uint64_t first_ms)
{
    uint64_t latest_ms = latest_witness_ms(g);
    for (unsigned k = 1; k < g->count; k++) {
        uint16_t i = g->members[k];
        uint64_t since_ms = reported_ms(g->core, i);
        if (hf_member_votes(g, i) && hf_member_runs(g->core, i) && since_ms < first_ms &&
            since_ms + HF_STALL_MS > latest_ms)
            first_ms = since_ms;
    }
    return first_ms;
}

static bool can_be_replaced(const struct hf_replication *g)
{
    const struct hf_state *state = &g->core->state;
    return g->replicated && state->format >= HF_FORMAT_FOURTH && g->lead->wanted &&
           g->lead->copy.role == HF_COPY_PRIMARY && g->lead->phase == HF_ONLINE &&
           g->lead->goal == HF_GOAL_RUN &&
           state->spec.instances[g->leader].health.level >= HF_STALL_LEVEL &&
           hf_election_is_possible(g) && hf_group_can_record(g->core) && !HF_PLANTED(STALL_IGNORED);
}

/* How long the previous failover after a stall still delays the next. */
static uint64_t backoff_left_ms(const struct hf_replication *g)
{
    const struct hf_backoff *backoff = &g->root->backoff;
    uint64_t wall_ms = g->core->wall_ms, end_ms = backoff->since_ms + backoff->delay_ms;
    return wall_ms >= backoff->since_ms && wall_ms < end_ms ? end_ms - wall_ms : 0;
}

static void judge_primary(const struct hf_replication *g, struct hf_blame *blame)
{
    const struct hf_core *core = g->core;
    const struct hf_cluster_spec *cluster = &core->state.spec.cluster;
    uint64_t since_ms = g->replicated ? stalled_since(g) : 0;
    uint64_t first_ms = first_report_ms(g, since_ms ? since_ms : core->now_ms);
    if (since_ms || first_ms < core->now_ms)
        blame->stalled_ms = core->now_ms - first_ms + HF_STALL_MS;
    blame->futile = since_ms && is_failover_futile(g, core->now_ms - since_ms + HF_STALL_MS);
    if (!since_ms || blame->futile || !can_be_replaced(g))
        return;
    uint32_t wait_ms = HF_CONFIRM_MS + (cluster->patience_stated ? cluster->patience_ms : 0);
    /* After a slow start, the replicas need the same time to withdraw their reports. */
    uint64_t online_ms = HF_PLANTED(SLOW_START_IS_STALL) ? 0 : core->gave_way[g->leader].online_ms;
    bool due = is_past(core, blame, (online_ms > since_ms ? online_ms : since_ms) + wait_ms) &&
               is_past(core, blame, core->now_ms + backoff_left_ms(g));
    blame->primary = due ? HF_BLAME_FAILED : HF_BLAME_SUSPECTED;
}

bool hf_blame_needs_test_writes(struct hf_core *core, uint16_t i)
{
    if (core->state.instances[i].copy.role != HF_COPY_PRIMARY || !hf_has_quorum(core) ||
        HF_PLANTED(UNOBSERVED_DISK_HANGS))
        return false;
    const struct hf_replication g = hf_replication_of(core, i, NULL);
    uint64_t said = 0;
    for (unsigned k = 1; k < g.count; k++)
        said |= hf_member_votes(&g, g.members[k]) ? hf_replica_observed(&g, g.members[k]) : 0;
    return said & HF_SAID_SESSION_REFUSED && can_be_replaced(&g) && !backoff_left_ms(&g);
}

/* ---- The replicas ---- */

/* While a silent replica counts as alive, a lagging one must not be dropped in its favour. */
static uint64_t excuse(const struct hf_state *state, uint16_t i, uint64_t said, unsigned excused)
{
    unsigned awaited = excused ? hf_copy_awaited(state, i) : 0;
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        said &= ~(excused >> k & 1 ? HF_SAID_SILENT(k) : 0);
        said &= ~(awaited >> k & 1 ? HF_SAID_LAGS(k) : 0);
    }
    return said & ~HF_SAID_UNTESTED;
}

/* Whether no election is possible once this replica has left. */
static bool is_last_voter(const struct hf_replication *g, unsigned k)
{
    unsigned synchronized = 0;
    for (unsigned other = 0; other < g->count; other++) {
        uint16_t i = g->members[other];
        bool counts =
            g->core->state.instances[i].copy.stand == HF_STAND_SAFE && hf_member_runs(g->core, i);
        synchronized |= (unsigned)counts << other;
    }
    return g->replicated && synchronized >> k & 1 &&
           hf_count_bits(synchronized) <= g->root->slack + 1U;
}

/* If several running replicas lose contact together, the fault probably lies with the primary. */
static bool is_unreached(const struct hf_replication *g)
{
    unsigned running = 0;
    for (unsigned k = 1; k < g->count; k++) {
        if (hf_replica_observed(g, g->members[k]) & HF_SAID_PRIMARY_ANSWERS)
            return false;
        running += g->members[k] != g->leader && hf_member_runs(g->core, g->members[k]);
    }
    return running > 1 && g->core->state.format >= HF_FORMAT_FOURTH &&
           !HF_PLANTED(SUCCESSOR_DROPPED);
}

static bool has_better_network(const struct hf_replication *g, unsigned k)
{
    uint8_t own = g->core->network[g->lead->owner];
    return own != HF_NETWORK_UNKNOWN &&
           own < g->core->network[g->core->state.instances[g->members[k]].owner];
}

/* Waiting for a replica that could not take over would only prolong the outage. */
static unsigned worth_waiting(const struct hf_replication *g)
{
    unsigned set = 0;
    for (unsigned k = 0; k < g->count; k++) {
        if (hf_member_votes(g, g->members[k]) || g->spec->required || HF_PLANTED(NON_VOTER_EXCUSED))
            set |= 1U << k;
    }
    return set;
}

static void judge_replicas(const struct hf_replication *g, struct hf_blame *blame)
{
    uint64_t said = hf_primary_observed(g);
    bool untested = g->replicated && said & HF_SAID_UNTESTED && !HF_PLANTED(UNTESTED_BLAMES);
    unsigned silent = 0;
    for (unsigned k = 0; k < g->count; k++) {
        if (!(said & HF_SAID_SILENT(k)))
            continue;
        silent |= 1U << k;
        if (untested && worth_waiting(g) >> k & 1 && !has_been_silent(g, blame, k, UNTESTED_MS)) {
            blame->excused |= (uint8_t)(1U << k);
            continue;
        }
        if (is_last_voter(g, k) &&
            (has_better_network(g, k) ||
             !has_been_silent(g, blame, k, is_unreached(g) ? UNREACHED_MS : NETWORK_MS)))
            blame->spared |= (uint8_t)(1U << k);
        blame->cut_off |= is_last_voter(g, k) && has_better_network(g, k);
        if (has_been_silent(g, blame, k, HF_STALL_MS))
            blame->lasting |= (uint8_t)(1U << k);
    }
    blame->cut_off =
        blame->cut_off &&
        !hf_rule_is_met(hf_rule_for_commits(&g->core->state, g->leader), (uint8_t)~silent);
    blame->said = excuse(&g->core->state, g->leader, said, blame->excused);
}

/* A frozen server's host still accepts the log, so with slack its primary may notice nothing. An
 * election would wait for its vote. It may also merely be busy, so commits never stop for it. */
static void judge_hung_replicas(const struct hf_replication *g, struct hf_blame *blame)
{
    unsigned hung = 0, working = 0;
    for (unsigned k = 1; g->replicated && blame->said && k < g->count; k++) {
        if (g->members[k] == g->leader)
            continue;
        bool hangs = hf_replica_observed(g, g->members[k]) & HF_SAID_HANGS;
        hung |= (unsigned)hangs << k;
        working |= (unsigned)(!hangs && !(hf_primary_observed(g) & HF_SAID_SILENT(k))) << k;
    }
    if (!hung || HF_PLANTED(HUNG_VOTER_STAYS))
        return;
    bool dispensable =
        hf_rule_is_met(hf_rule_for_commits(&g->core->state, g->leader), (uint8_t)working);
    for (unsigned k = 1; k < g->count; k++) {
        if (!(hung >> k & 1) || !dispensable)
            continue;
        blame->said &= ~HF_SAID_NEAR(k);
        blame->said |= hf_copy_awaited(&g->core->state, g->leader) >> k & 1 ? HF_SAID_SILENT(k) : 0;
        blame->lasting |= (uint8_t)(1U << k);
    }
}

struct hf_blame hf_blame(const struct hf_replication *g)
{
    struct hf_blame blame = {.review_ms = UINT64_MAX};
    judge_primary(g, &blame);
    judge_replicas(g, &blame);
    judge_hung_replicas(g, &blame);
    return blame;
}

uint64_t hf_blame_for_format(struct hf_core *core, uint16_t i, uint64_t said)
{
    uint64_t *since_ms = &core->local[i].copy.untested_ms;
    note(core, since_ms, said & HF_SAID_UNTESTED);
    if (!*since_ms || core->state.format >= HF_FORMAT_FIFTH)
        return said;
    const struct hf_replication g = hf_replication_of(core, i, NULL);
    return excuse(&core->state, i, said,
                  core->now_ms < *since_ms + UNTESTED_MS ? worth_waiting(&g) : 0);
}
