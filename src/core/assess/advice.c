/* advice.c - chooses what an administrator should do, preferring what loses nothing. */
#include "core/assess/advice.h"

#include "base/planted.h"
#include "core/maintenance.h"
#include "core/node_set.h"
#include "core/operation/decide.h"
#include "core/operation/operation.h"
#include "core/replication/decide.h"
#include "core/replication/zones.h"
#include "core/request.h"

#define JOIN_MS 3000U                /* a node that has joined has inspected its members by then */
#define VERDICT_MS (3 * HF_STALL_MS) /* the replicas have reported a stalled primary by then */
#define OVERDUE_MS 20000U            /* nodes that boot together have joined and voted by then */

static struct hf_advice advise(enum hf_verb verb, uint16_t i)
{
    return (struct hf_advice){.verb = verb, .instance = i, .node = HF_NODE_NONE};
}

static struct hf_advice no_command(void)
{
    return advise(HF_VERB_NONE, HF_INSTANCE_NONE);
}

static struct hf_advice resume(uint8_t node)
{
    return (struct hf_advice){.verb = HF_VERB_RESUME, .instance = HF_INSTANCE_NONE, .node = node};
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

/* The absent nodes may never learn of a forced command, so it is the last resort. */
static bool majority_may_return(const struct hf_assessment *a)
{
    const struct hf_state *state = a->state;
    bool recent = a->evidence.tiebreak || a->evidence.unheard;
    for (uint64_t left = hf_state_voters(state); left; left &= left - 1) {
        const struct hf_node_state *node = &state->nodes[__builtin_ctzll(left)];
        recent |= !node->up && a->evidence.wall_ms < node->since_ms + OVERDUE_MS;
    }
    return recent && !hf_state_has_majority(state) && !HF_PLANTED(ADVICE_FORCES_AT_ONCE);
}

/* ---- No primary ---- */

/* A drained or quarantined node on which a stranded instance could run, or HF_NODE_NONE. */
static uint8_t drained_owner(const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_state *one = &state->instances[i];
    if (one->reason.code == HF_REASON_NODE_DRAINED ||
        one->reason.code == HF_REASON_NODE_QUARANTINED)
        return one->owner == HF_NODE_NONE ? one->reason.node : (uint8_t)HF_NODE_NONE;
    if (one->reason.code != HF_REASON_NO_OWNER_LEFT || one->excluded || one->stamp.refused)
        return HF_NODE_NONE;
    for (uint64_t left = hf_spec_possible(&state->spec, &state->spec.instances[i]); left;
         left &= left - 1) {
        const struct hf_node_state *node = &state->nodes[__builtin_ctzll(left)];
        if (node->up && (node->drained || node->quarantined))
            return (uint8_t)__builtin_ctzll(left);
    }
    return HF_NODE_NONE;
}

struct hf_advice hf_advise_start(const struct hf_assessment *a, uint16_t i)
{
    const struct hf_instance_state *one = &a->state->instances[i];
    bool failed = one->reason.code == HF_REASON_TOO_MANY_FAILOVERS ||
                  (one->reason.code == HF_REASON_NO_OWNER_LEFT && one->excluded &&
                   !one->stamp.refused && !hf_member_is_down(a->state, i));
    bool alone = one->copy.role == HF_COPY_NONE || hf_promotion_candidate(a) == HF_INSTANCE_NONE;
    if (hf_in_maintenance(a->state, i))
        return hf_advise_promotion(a);
    if (majority_may_return(a))
        return wait_for(HF_INSTANCE_NONE);
    if (drained_owner(a->state, i) != HF_NODE_NONE)
        return resume(drained_owner(a->state, i));
    return failed && alone ? advise(HF_VERB_ONLINE, i) : no_command();
}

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
    if (majority_may_return(a))
        return wait_for(HF_INSTANCE_NONE);
    if (hf_in_maintenance(state, a->leader))
        return advise(HF_VERB_MAINTENANCE_OFF, a->members[0]);
    if (state->instances[a->leader].reason.code == HF_REASON_COPY_IN_DOUBT)
        return advise(HF_VERB_ONLINE, a->leader);
    if (state->instances[a->leader].copy.role == HF_COPY_PRIMARY &&
        drained_owner(state, a->leader) != HF_NODE_NONE && state->patch.state != HF_PATCH_RUNNING)
        return resume(drained_owner(state, a->leader));
    if (i == HF_INSTANCE_NONE)
        return no_command();
    if (is_drained(state, i))
        return resume(hf_member_node(&state->spec.instances[i]));
    return advise(i == voter ? HF_VERB_ONLINE : HF_VERB_PROMOTE, i);
}

/* Members start, or fail to, just after a node has joined or has restored the quorum. */
static bool has_new_node(const struct hf_assessment *a)
{
    bool any = false;
    for (unsigned n = 0; n < a->state->node_end; n++)
        any |= a->state->nodes[n].up && a->evidence.wall_ms < a->state->nodes[n].since_ms + JOIN_MS;
    return any;
}

/* Whether an administrator has stopped the whole instance. */
static bool is_offline(const struct hf_assessment *a)
{
    bool retained = true;
    for (unsigned k = 1; k < a->count; k++) {
        const struct hf_instance_state *one = &a->state->instances[a->members[k]];
        if (one->wanted)
            return false;
        retained &= one->copy.role == HF_COPY_KEPT;
    }
    return !retained;
}

/* A voter's crash recovery or relay log can take long, and a promotion meanwhile could lose its
 * commits. */
static struct hf_advice advise_on_vacancy(const struct hf_assessment *a)
{
    const struct hf_instance_state *root = &a->state->instances[a->members[0]];
    /* The outage can be much older than the election. */
    uint64_t since_ms = a->state->instances[a->leader].copy.since_ms;
    since_ms = root->takeover.noticed_ms > since_ms ? root->takeover.noticed_ms : since_ms;
    unsigned starting = 0;
    for (unsigned k = 1; k < a->count && !HF_PLANTED(ADVICE_ENDS_ELECTION); k++) {
        const struct hf_instance_state *one = &a->state->instances[a->members[k]];
        if (!hf_stand_votes(one->copy.stand))
            continue;
        const struct hf_member_evidence *own = &a->evidence.of[k];
        bool applies = own->runs && own->said & HF_SAID_DETACHED && own->said & HF_SAID_APPLYING;
        /* Replicas finish the same long transaction at about the same time. */
        applies |= own->detaches && a->evidence.voted_ago_ms < OVERDUE_MS;
        starting |= (unsigned)(a->activity[k] == HF_ACTIVITY_STARTS || applies) << k;
        since_ms = one->phase == HF_ONLINE && one->since_ms > since_ms ? one->since_ms : since_ms;
    }
    bool overdue = !starting && a->evidence.wall_ms >= since_ms + OVERDUE_MS;
    if (!root->copy.term || root->copy.standby || is_offline(a))
        return no_command();
    /* A promotion would wait for the same nodes' disks. */
    bool recording = a->evidence.recording && !a->evidence.unrecorded;
    if ((a->will_elect && !overdue) || recording || has_new_node(a) || majority_may_return(a))
        return wait_for(first_of(a, starting));
    struct hf_advice advice = hf_advise_promotion(a);
    if (advice.verb != HF_VERB_PROMOTE || !a->will_elect || HF_PLANTED(ADVICE_PROMOTES_BUSY))
        return advice;
    /* A replica detaches only after its current transaction, which its promotion awaits too. */
    const struct hf_member_evidence *own = hf_assessed_member(a, advice.instance);
    return own->detaches && !own->faulty && !own->locked_out ? wait_for(advice.instance) : advice;
}

/* ---- Commits wait for replicas ---- */

/* A member that had already failed keeps its phase when it is taken offline. */
static uint64_t stopped_ms(const struct hf_state *state, uint16_t i)
{
    uint64_t since_ms = state->instances[i].since_ms;
    for (uint64_t n = state->history_count; n && state->history_count - n < HF_HISTORY_MAX; n--) {
        const struct hf_history_record *record = &state->history[(n - 1) % HF_HISTORY_MAX];
        if (record->type == HF_CHANGE_WANTED && record->instance == i)
            return record->wall_ms > since_ms ? record->wall_ms : since_ms;
    }
    return since_ms;
}

/* Starts a member that commits could wait for, and that an administrator stopped before that time.
 * A patch run resumes its node itself. */
static struct hf_advice start_substitute(const struct hf_assessment *a, uint64_t before_ms,
                                         bool intact)
{
    const struct hf_state *state = a->state;
    unsigned useful = a->remote ? hf_zones_remote(state, a->leader) : ~0U;
    struct hf_advice advice = no_command();
    for (unsigned k = 1; hf_copy_is_replicated(state, a->leader) && k < a->count; k++) {
        uint16_t i = a->members[k];
        const struct hf_instance_state *one = &state->instances[i];
        if (one->copy.role != HF_COPY_FOLLOWS || one->owner != HF_NODE_NONE || !(useful >> k & 1) ||
            stopped_ms(state, i) >= before_ms || !hf_copy_may_be_awaited(state, i) ||
            hf_member_is_down(state, i) || (intact && !one->copy.made))
            continue;
        if (!one->wanted && !is_drained(state, i))
            return advise(HF_VERB_ONLINE, i);
        if (one->wanted && is_drained(state, i) && state->patch.state != HF_PATCH_RUNNING)
            advice = resume(hf_member_node(&state->spec.instances[i]));
    }
    return advice;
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
            return record->reason.code == HF_REASON_PROMOTED_UNSAFE &&
                   record->reason.number != HF_NO_LOSS_STATED;
    }
    return false;
}

/* Without an accepted loss, the retained data may be the only copy of acknowledged commits. */
static struct hf_advice advise_on_retained(const struct hf_assessment *a, uint16_t retained)
{
    struct hf_advice substitute = start_substitute(a, UINT64_MAX, false);
    if (substitute.verb != HF_VERB_NONE)
        return substitute;
    return was_promoted_with_loss(a->state, a->leader) ? advise(HF_VERB_RECOPY, retained)
                                                       : no_command();
}

static bool is_cut_off(const struct hf_assessment *a)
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
        replica_runs |=
            k != a->lead && a->evidence.of[k].runs && !(a->evidence.of[k].said & HF_SAID_HANGS);
    }
    if (a->evidence.futile)
        return false;
    /* A primary that cannot reach the replicas either has no sign of a fault in its own port. */
    if (said & HF_SAID_PRIMARY_STALLED && said & HF_SAID_UNREACHED &&
        !(a->evidence.of[a->lead].said & HF_SAID_REACHES_NONE))
        return true;
    if (!hf_copy_is_replicated(a->state, a->leader) || !is_cut_off(a))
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
    uint16_t i = first_of(a, set);
    struct hf_advice substitute = start_substitute(a, a->state->instances[i].since_ms, true);
    bool faster = substitute.verb != HF_VERB_NONE && !a->state->instances[i].copy.made &&
                  hf_state_has_majority(a->state);
    return faster ? substitute : wait_for(i);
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
    if (may_be_primarys_fault(a, heard_ms) || a->evidence.unrecorded)
        return no_command();
    if (majority_may_return(a))
        return wait_for(HF_INSTANCE_NONE);
    /* A replica that was stopped during this outage is no substitute. */
    struct hf_advice substitute =
        start_substitute(a, heard_ms ? heard_ms : state->instances[a->leader].since_ms, false);
    bool suffices =
        hf_count_bits(usable) + 1 >= state->spec.instances[a->members[0]].copies.required;
    return substitute.verb != HF_VERB_NONE && suffices && hf_state_has_majority(state)
               ? substitute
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
    /* Until the replicas have followed a new primary, it would win the election again. */
    bool is_new = hf_copy_is_replicated(state, a->leader) &&
                  a->evidence.wall_ms < state->instances[a->leader].since_ms + VERDICT_MS;
    if ((a->stall_agreed || (a->evidence.of[a->lead].faulty && !is_new)) && hf_can_fail_over(a))
        return advise(HF_VERB_FAILOVER, hf_copy_is_replicated(state, a->leader)
                                            ? a->members[0]
                                            : hf_failover_target(a, a->members[0]));
    if (a->evidence.of[a->lead].faulty && hf_in_maintenance(state, a->leader))
        return advise(HF_VERB_MAINTENANCE_OFF, a->members[0]);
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

static struct hf_event_request request_of(const struct hf_advice *advice)
{
    struct hf_event_request request = {
        .verb = (uint8_t)advice->verb, .instance = advice->instance, .node = advice->node};
    request.text[0] = advice->verb == HF_VERB_PROMOTE ? '!' : '\0';
    return request;
}

/* During an operation, the core accepts `online` and `offline` only for a node that shuts down. */
static bool is_locked(const struct hf_core *core, const struct hf_advice *advice)
{
    return (advice->verb == HF_VERB_ONLINE || advice->verb == HF_VERB_OFFLINE) &&
           hf_operation_locking(hf_core_state(core), advice->instance);
}

bool hf_advice_is_accepted(const struct hf_core *core, const struct hf_advice *advice)
{
    struct hf_event_request request = request_of(advice);
    request.force = !hf_state_has_majority(hf_core_state(core));
    return !is_locked(core, advice) && hf_request_would_act(core, &request);
}

struct hf_reason hf_advice_refusal(const struct hf_core *core, const struct hf_advice *advice)
{
    const struct hf_event_request request = request_of(advice);
    struct hf_change change = {0};
    if (is_locked(core, advice) &&
        hf_operation_refuses(hf_core_state(core), advice->instance, &change))
        return change.reason;
    return hf_request_refusal(core, &request);
}
