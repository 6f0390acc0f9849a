/* advice.c - chooses what an administrator should do, preferring what loses nothing. */
#include "core/assess/advice.h"

#include "base/planted.h"
#include "core/maintenance.h"
#include "core/node_set.h"
#include "core/replication/decide.h"
#include "core/replication/zones.h"
#include "core/request.h"

#define VERDICT_MS 15000U /* the replicas have reported a stalled primary by then */
#define OVERDUE_MS 20000U /* an election that waits for nodes to boot is over by then */

static struct hf_advice advise(enum hf_verb verb, uint16_t i)
{
    return (struct hf_advice){.verb = verb, .instance = i, .node = HF_NODE_NONE};
}

static struct hf_advice no_command(void)
{
    return advise(HF_VERB_NONE, HF_INSTANCE_NONE);
}

static struct hf_advice wait_for(uint16_t i)
{
    return (struct hf_advice){.instance = i, .node = HF_NODE_NONE, .waits = true};
}

static uint16_t first_of(const struct hf_assessment *a, unsigned set)
{
    return set ? a->members[__builtin_ctz(set)] : (uint16_t)HF_INSTANCE_NONE;
}

/* Whether a member stays stopped because its node is drained or quarantined. */
static bool is_drained(const struct hf_state *state, uint16_t i)
{
    if (!hf_spec_is_member(&state->spec.instances[i]))
        return false;
    const struct hf_node_state *node = &state->nodes[hf_member_node(&state->spec.instances[i])];
    return node->up && (node->drained || node->quarantined) &&
           state->instances[i].owner == HF_NODE_NONE;
}

/* ---- No primary ---- */

/* A voter that an administrator has stopped, if starting all of those completes an election. */
static uint16_t stopped_voter(const struct hf_assessment *a)
{
    const struct hf_state *state = a->state;
    uint16_t found = HF_INSTANCE_NONE;
    unsigned possible = 0;
    for (unsigned k = 1; hf_copy_is_replicated(state, a->leader) && k < a->count; k++) {
        uint16_t i = a->members[k];
        const struct hf_instance_state *one = &state->instances[i];
        if (!hf_stand_votes(one->copy.stand) || hf_member_is_down(state, i) ||
            one->copy.role != HF_COPY_FOLLOWS || !one->copy.made || a->evidence.of[k].unpromotable)
            continue;
        if (!one->wanted || is_drained(state, i))
            found = i;
        possible |= (unsigned)(found == i || hf_member_can_run(state, i)) << k;
    }
    return hf_votes_elect(state, a->leader, (uint8_t)possible) ? found : (uint16_t)HF_INSTANCE_NONE;
}

struct hf_advice hf_advise_promotion(const struct hf_assessment *a)
{
    const struct hf_state *state = a->state;
    uint16_t voter = stopped_voter(a);
    uint16_t i = voter != HF_INSTANCE_NONE ? voter : hf_promotion_candidate(a);
    if (a->evidence.unrecorded)
        return no_command();
    if (hf_in_maintenance(state, a->leader))
        return advise(HF_VERB_MAINTENANCE_OFF, a->members[0]);
    if (state->instances[a->leader].reason.code == HF_REASON_COPY_IN_DOUBT)
        return advise(HF_VERB_ONLINE, a->leader);
    if (i == HF_INSTANCE_NONE)
        return no_command();
    if (is_drained(state, i))
        return (struct hf_advice){.verb = HF_VERB_RESUME,
                                  .instance = HF_INSTANCE_NONE,
                                  .node = hf_member_node(&state->spec.instances[i])};
    return advise(i == voter ? HF_VERB_ONLINE : HF_VERB_PROMOTE, i);
}

/* A voter's crash recovery can take long, and a promotion meanwhile could lose its commits. */
static struct hf_advice advise_on_vacancy(const struct hf_assessment *a)
{
    const struct hf_instance_state *root = &a->state->instances[a->members[0]];
    uint64_t since_ms = root->takeover.noticed_ms;
    unsigned starting = 0;
    for (unsigned k = 1; k < a->count && !HF_PLANTED(ADVICE_ENDS_ELECTION); k++) {
        const struct hf_instance_state *one = &a->state->instances[a->members[k]];
        if (!hf_stand_votes(one->copy.stand))
            continue;
        starting |= (unsigned)(a->activity[k] == HF_ACTIVITY_STARTS) << k;
        since_ms = one->phase == HF_ONLINE && one->since_ms > since_ms ? one->since_ms : since_ms;
    }
    bool overdue = !starting && a->evidence.wall_ms >= since_ms + OVERDUE_MS;
    if (!root->copy.term || root->copy.standby)
        return no_command();
    return a->will_elect && !overdue ? wait_for(first_of(a, starting)) : hf_advise_promotion(a);
}

/* ---- Commits wait for replicas ---- */

/* A member that commits could wait for, and that was taken offline before that time. */
static uint16_t offline_replica(const struct hf_assessment *a, uint64_t before_ms)
{
    const struct hf_state *state = a->state;
    for (unsigned k = 1; hf_copy_is_replicated(state, a->leader) && k < a->count; k++) {
        uint16_t i = a->members[k];
        const struct hf_instance_state *one = &state->instances[i];
        if (one->copy.role == HF_COPY_FOLLOWS && !one->wanted && one->owner == HF_NODE_NONE &&
            one->since_ms < before_ms && hf_copy_may_be_awaited(state, i) &&
            !hf_member_is_down(state, i) && !is_drained(state, i))
            return i;
    }
    return HF_INSTANCE_NONE;
}

uint16_t hf_retained_substitute(const struct hf_assessment *a, uint16_t replica)
{
    const struct hf_state *state = a->state;
    uint16_t i = replica;
    if (state->instances[i].copy.role != HF_COPY_KEPT && hf_copy_is_replicated(state, i))
        i = hf_copy_substitute(state, a->leader);
    return i != HF_INSTANCE_NONE && state->instances[i].copy.role == HF_COPY_KEPT
               ? i
               : (uint16_t)HF_INSTANCE_NONE;
}

static bool was_promoted_with_loss(const struct hf_state *state, uint16_t i)
{
    for (uint64_t n = state->history_count; n && state->history_count - n < HF_HISTORY_MAX; n--) {
        const struct hf_history_record *record = &state->history[(n - 1) % HF_HISTORY_MAX];
        if (record->type == HF_CHANGE_COPY && record->phase == HF_COPY_PROMOTE &&
            record->instance == i)
            return record->reason.code == HF_REASON_PROMOTED_UNSAFE;
    }
    return false;
}

/* Without an accepted loss, the retained data may be the only copy of acknowledged commits. */
static struct hf_advice advise_on_retained(const struct hf_assessment *a, uint16_t retained)
{
    uint16_t offline = offline_replica(a, UINT64_MAX);
    if (offline != HF_INSTANCE_NONE)
        return advise(HF_VERB_ONLINE, offline);
    return was_promoted_with_loss(a->state, a->leader) ? advise(HF_VERB_RECOPY, retained)
                                                       : no_command();
}

bool hf_primary_is_cut_off(const struct hf_assessment *a)
{
    for (unsigned k = 0; k < a->count; k++) {
        if (k != a->lead && (a->evidence.of[k].streams || a->evidence.of[k].catches_up))
            return false;
    }
    return true;
}

/* Taking a replica offline would prevent a failover, or help no client. A new primary that no
 * running replica can follow is a suspect too. */
static bool may_be_primarys_fault(const struct hf_assessment *a, uint64_t heard_ms)
{
    uint64_t said = 0, now_ms = a->evidence.wall_ms;
    bool replica_runs = false;
    for (unsigned k = 0; k < a->count; k++) {
        said |= a->evidence.of[k].said;
        replica_runs |= k != a->lead && a->evidence.of[k].runs;
    }
    if (said & HF_SAID_PRIMARY_STALLED && said & HF_SAID_UNREACHED)
        return true;
    if (!hf_copy_is_replicated(a->state, a->leader) || !hf_primary_is_cut_off(a))
        return false;
    return (hf_failover_target(a, a->members[0]) != HF_INSTANCE_NONE &&
            now_ms < heard_ms + VERDICT_MS) ||
           (replica_runs && now_ms < a->state->instances[a->leader].since_ms + VERDICT_MS);
}

/* The replicas that commits may wait for, among those in the set. */
static unsigned awaitable(const struct hf_assessment *a, unsigned set)
{
    for (unsigned k = 0; k < a->count; k++) {
        if (k == a->lead || !hf_copy_may_be_awaited(a->state, a->members[k]))
            set &= ~(1U << k);
    }
    return set;
}

/* A copy can take hours, and starting an intact replica does not disturb it. */
static struct hf_advice await_repair(const struct hf_assessment *a, unsigned set)
{
    uint16_t i = first_of(a, set), offline = offline_replica(a, a->state->instances[i].since_ms);
    bool faster = offline != HF_INSTANCE_NONE && a->state->instances[offline].copy.made &&
                  !a->state->instances[i].copy.made && hf_state_has_majority(a->state);
    return faster ? advise(HF_VERB_ONLINE, offline) : wait_for(i);
}

static struct hf_advice advise_on_waits(const struct hf_assessment *a)
{
    const struct hf_state *state = a->state;
    unsigned repairing =
        hf_assessed_as(a, HF_ACTIVITY_STARTS) | hf_assessed_as(a, HF_ACTIVITY_CATCHES_UP);
    repairing = HF_PLANTED(ADVICE_STOPS_REPAIR) ? 0 : repairing;
    unsigned failed = (a->required | a->held) & ~repairing;
    if (!failed)
        return await_repair(a, a->required | a->held);
    /* Another replica takes the failed one's place when it has caught up. */
    unsigned confirming =
        hf_assessed_as(a, HF_ACTIVITY_RESPONDS) & hf_copy_awaited(state, a->leader);
    unsigned usable = awaitable(a, repairing | a->spare | confirming);
    unsigned coming = usable & ~confirming & (a->remote ? hf_zones_remote(state, a->leader) : ~0U);
    if (coming && hf_state_has_majority(state) &&
        hf_count_bits(usable) >= state->spec.instances[a->members[0]].copies.required)
        return await_repair(a, coming);
    uint16_t replica = first_of(a, failed), retained = hf_retained_substitute(a, replica);
    if (failed & a->required && retained != HF_INSTANCE_NONE)
        return advise_on_retained(a, retained);
    uint64_t heard_ms = hf_assessed_member(a, replica)->heard_ms;
    if (may_be_primarys_fault(a, heard_ms))
        return no_command();
    /* A replica that was taken offline during this outage is no substitute. */
    uint16_t offline =
        offline_replica(a, heard_ms ? heard_ms : state->instances[a->leader].since_ms);
    return offline != HF_INSTANCE_NONE && hf_state_has_majority(state)
               ? advise(HF_VERB_ONLINE, offline)
               : advise(HF_VERB_OFFLINE, replica);
}

/* ---- The advice ---- */

struct hf_advice hf_advise(const struct hf_assessment *a)
{
    const struct hf_state *state = a->state;
    if (a->blocker == HF_BLOCKER_NO_PRIMARY)
        return hf_copy_is_vacant(state, a->leader) ? advise_on_vacancy(a) : no_command();
    if (hf_failover_is_due(a)) /* a forced failover could hit the successor */
        return wait_for(HF_INSTANCE_NONE);
    if ((a->stall_agreed || a->evidence.of[a->lead].faulty) && hf_can_fail_over(a))
        return advise(HF_VERB_FAILOVER, hf_copy_is_replicated(state, a->leader)
                                            ? a->members[0]
                                            : hf_failover_target(a, a->members[0]));
    struct hf_advice advice = a->blocker == HF_BLOCKER_REPLICAS ? advise_on_waits(a) : no_command();
    return advice.verb != HF_VERB_NONE && hf_in_maintenance(state, a->leader)
               ? advise(HF_VERB_MAINTENANCE_OFF, a->members[0])
               : advice;
}

/* While the primary is in doubt, as in a crash loop, a voter may have the only usable data. A lost
 * connection alone says nothing against a voter, or against a replica that was current just now. */
struct hf_advice hf_advise_rebuild(const struct hf_assessment *a, uint16_t replica)
{
    const struct hf_instance_state *one = &a->state->instances[replica];
    const struct hf_member_evidence *own = hf_assessed_member(a, replica);
    bool serves = a->commits == HF_COMMITS_FLOW ||
                  (a->blocker == HF_BLOCKER_REPLICAS && !a->evidence.of[a->lead].faulty);
    bool follows_site = a->state->instances[a->leader].copy.role == HF_COPY_FOLLOWS &&
                        !hf_copy_is_vacant(a->state, replica) && a->evidence.of[a->lead].runs;
    bool in_doubt = a->evidence.wall_ms < a->state->instances[a->leader].since_ms + VERDICT_MS ||
                    a->stall_witness != HF_INSTANCE_NONE || a->unanswered;
    if (own->advances || own->catches_up)
        return wait_for(replica);
    if (replica == a->leader || !(serves || follows_site))
        return no_command();
    bool broken = !own->runs || own->apply_fails || own->said & HF_SAID_NO_REPLAY;
    bool spared = hf_stand_votes(one->copy.stand)
                      ? in_doubt || !broken
                      : !broken && a->evidence.wall_ms < own->heard_ms + VERDICT_MS;
    return spared ? no_command() : advise(HF_VERB_RECOPY, replica);
}

bool hf_advice_is_accepted(const struct hf_core *core, const struct hf_advice *advice)
{
    struct hf_event_request request = {.verb = (uint8_t)advice->verb,
                                       .instance = advice->instance,
                                       .node = advice->node,
                                       .force = !hf_state_has_majority(hf_core_state(core))};
    request.text[0] = advice->verb == HF_VERB_PROMOTE ? '!' : '\0';
    return hf_request_would_act(core, &request);
}
