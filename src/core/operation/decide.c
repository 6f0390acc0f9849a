/*
 * decide.c - the coordinator takes each operation through its steps.
 *
 * A step acts only after the decision that began it is durable, so a cluster that restarts with an
 * older state never finds the disks more than one step ahead. Before the point of no return, the
 * loss of the source or a change of primary undoes the operation, and a replica is only dropped.
 * After it, the previous data returns only if the new data does not start and has no commits.
 */
#include "core/operation/decide.h"

#include "base/planted.h"
#include "core/actions.h"
#include "core/asked.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/operation/run.h"
#include "core/operation/staging.h"
#include "core/preparation.h"
#include "core/replication/decide.h"

#define RETRY_MS 2000U    /* before a member that could not be mounted is tried again */
#define REBOOT_MS 600000U /* for the node of an operation that cannot continue elsewhere */

enum readiness { READY, COMING, GONE, REVERTS };

struct hf_change hf_run_change(const struct hf_run *run, enum hf_operation_change what,
                               uint16_t instance)
{
    struct hf_change change = hf_change_make(HF_CHANGE_OPERATION, HF_REASON_NONE);
    change.generation = run->slot;
    change.key = what;
    change.instance = instance;
    return change;
}

static bool fail_on(const struct hf_run *run, uint16_t member)
{
    struct hf_reason reason = hf_reason_make(HF_REASON_OPERATION_UNAVAILABLE);
    reason.instance = member;
    return hf_run_fail(run, member, reason);
}

/* ---- Members ---- */

static bool has_waited(const struct hf_run *run, uint16_t i, uint32_t ms)
{
    const struct hf_replication g = {.core = run->core};
    uint64_t since_ms = state_of(run, i)->since_ms;
    return hf_replication_elapsed(
        &g, since_ms > run->operation->since_ms ? since_ms : run->operation->since_ms, ms);
}

static bool is_stopped(const struct hf_run *run, uint16_t i)
{
    const struct hf_report *report = hf_member_report(run->core, i);
    return report && report->flags & HF_REPORT_HELD && state_of(run, i)->goal == HF_GOAL_RUN;
}

/* Reports are sent again after each change of membership. */
static bool awaits_report(const struct hf_run *run, uint16_t i)
{
    uint8_t owner = state_of(run, i)->owner;
    return owner != HF_NODE_NONE && run->core->state.nodes[owner].up &&
           !hf_member_report(run->core, i);
}

/* The owner's reports of progress restart the time of a stop (preparation.c). */
static bool stop_advances(const struct hf_run *run, uint16_t i)
{
    uint64_t until_ms = run->core->stop_since_ms[i] + HF_OPERATION_WAIT_MS +
                        run->core->state.spec.instances[i].stop_timeout_ms;
    if (state_of(run, i)->goal != HF_GOAL_RUN || !hf_member_report(run->core, i) ||
        run->core->now_ms >= until_ms)
        return false;
    hf_wake_at(run->core, until_ms);
    return true;
}

/* Whether the member can run a job. Shared disks can move to another node, so their loss waits. */
static enum readiness readiness_of(const struct hf_run *run, uint16_t i)
{
    const struct hf_state *state = &run->core->state;
    const struct hf_instance_spec *spec = &state->spec.instances[i];
    const struct hf_instance_state *one = state_of(run, i);
    bool held = hf_is_held(state, i);
    if (held ? is_stopped(run, i) : hf_member_runs(run->core, i))
        return READY;
    if (!one->wanted || (hf_spec_is_member(spec) && hf_node_lost(run->core, hf_member_node(spec))))
        return GONE;
    if (!held && one->part.role == HF_PART_REPLICA && one->phase != HF_ONLINE)
        return GONE;
    return awaits_report(run, i) || (held && stop_advances(run, i)) ||
                   !has_waited(run, i, HF_OPERATION_WAIT_MS + spec->stop_timeout_ms)
               ? COMING
               : GONE;
}

/* A start that makes progress may take any time. */
static enum readiness leader_readiness(const struct hf_run *run, uint16_t root)
{
    uint16_t i = hf_copy_leader(&run->core->state, root);
    const struct hf_instance_state *one = state_of(run, i);
    bool leads = one->copy.role == HF_COPY_NONE || one->copy.role == HF_COPY_PRIMARY;
    if (leads && hf_member_runs(run->core, i))
        return READY;
    bool starts = leads && one->owner != HF_NODE_NONE && one->phase == HF_RECOVERING &&
                  !hf_site_is_awaited(run->core, i);
    return !starts && !awaits_report(run, i) && has_waited(run, i, HF_OPERATION_WAIT_MS) ? GONE
                                                                                         : COMING;
}

/* The new data was built for one primary's history. */
static bool primary_changed(const struct hf_run *run)
{
    EACH_GROUP (run, root) {
        const struct hf_instance_state *lead =
            state_of(run, hf_copy_leader(&run->core->state, root));
        bool turns = lead->copy.turn != HF_TURN_NONE;
        if (HF_PLANTED(OPERATION_IGNORES_FAILOVER) || HF_PLANTED(OPERATION_NOT_FROZEN) ||
            (!turns && state_of(run, root)->copy.term == state_of(run, root)->part.term))
            continue;
        struct hf_reason reason = hf_reason_make(HF_REASON_OPERATION_FAILOVER);
        reason.instance = root;
        return hf_run_stop(run, reason);
    }
    return false;
}

/* Returns true if a member that the operation relies on has gone. */
static bool members_gone(const struct hf_run *run)
{
    EACH_MEMBER (run, i) {
        const struct hf_instance_state *one = state_of(run, i);
        bool awaits_hold =
            run->operation->options & HF_WITH_STOP_FIRST && !hf_is_held(&run->core->state, i);
        if (one->part.role && !awaits_hold && readiness_of(run, i) == GONE)
            return fail_on(run, i);
    }
    return false;
}

/* Every member that has been the primary of the new data has to show that it has no commits. A
 * promotion is recorded in the history of all the other members. */
static bool inspection_impossible(const struct hf_run *run)
{
    const struct hf_state *state = &run->core->state;
    const struct hf_replication g = {.core = run->core};
    EACH_MEMBER (run, i) {
        const struct hf_instance_state *one = state_of(run, i);
        enum readiness ready =
            one->part.role && hf_is_held(state, i) ? readiness_of(run, i) : READY;
        bool needed = hf_part_has_served(&one->part) || hf_copy_leader(state, i) == i ||
                      one->copy.history.term;
        if (ready == READY || (!needed && one->part.flags & HF_PART_DONE))
            continue;
        bool overdue =
            hf_replication_elapsed(&g, run->operation->since_ms,
                                   HF_OPERATION_WAIT_MS + state->spec.instances[i].stop_timeout_ms);
        if (!needed && (overdue || ready == GONE))
            return propose(run, HF_OPERATION_DROP, i);
        struct hf_reason reason = hf_reason_make(HF_REASON_OPERATION_UNAVAILABLE);
        reason.instance = i;
        if (overdue)
            return hf_run_stop(run, reason);
    }
    return false;
}

/* ---- Steps ---- */

static bool node_job(const struct hf_run *run)
{
    const struct hf_operation *operation = run->operation;
    const struct hf_node_state *node = &run->core->state.nodes[operation->node];
    if (operation->done)
        return advance(run, false);
    if (!run->core->state.spec.nodes[operation->node].name[0] &&
        hf_operation_types[operation->kind].local)
        return hf_run_stop(run, hf_reason_node(HF_REASON_NODE_REMOVED, operation->node));
    if (node->up || HF_PLANTED(OPERATION_STAYS_ON_NODE))
        return false;
    if (hf_operation_types[operation->kind].local)
        return hf_replication_elapsed(&(struct hf_replication){.core = run->core}, node->since_ms,
                                      REBOOT_MS) &&
               hf_run_stop(run, hf_reason_node(HF_REASON_NODE_LOST, operation->node));
    struct hf_change change = hf_run_change(run, HF_OPERATION_NODE, HF_INSTANCE_NONE);
    change.node = run->core->config.node;
    hf_propose(run->proposal, &change);
    return true;
}

static bool begin_second_pass(const struct hf_run *run)
{
    struct hf_change change = hf_run_change(run, HF_OPERATION_SUCCEEDED, HF_INSTANCE_NONE);
    change.number = HF_WITH_STOP_FIRST;
    hf_propose(run->proposal, &change);
    return propose(run, HF_OPERATION_STEP, HF_INSTANCE_NONE); /* step 0 */
}

static bool member_job(const struct hf_run *run, const struct hf_operation_step *step)
{
    EACH_MEMBER (run, i) {
        const struct hf_part *part = &state_of(run, i)->part;
        bool serves = step->traits & HF_TRAIT_SERVES && part->role == HF_PART_SOURCE;
        if (part->role & step->roles && !serves && !(part->flags & HF_PART_DONE))
            return false;
    }
    if (step->traits & HF_TRAIT_SERVES && hf_operation_stages(run->operation) &&
        !HF_PLANTED(OPERATION_INSTALLS_STAGED))
        return begin_second_pass(run);
    return advance(run, false);
}

/* Each retry of a failed start would begin the wait for the primary again. */
static bool new_data_fails(const struct hf_run *run, uint16_t root)
{
    const struct hf_replication g = hf_replication_of(run->core, root, NULL);
    return hf_operation_types[run->operation->kind].replaces && g.lead->phase == HF_STRANDED &&
           g.lead->excluded && g.lead->copy.turn == HF_TURN_NONE &&
           has_waited(run, hf_copy_leader(&run->core->state, root), HF_OPERATION_WAIT_MS / 2);
}

static bool leader_job(const struct hf_run *run)
{
    bool all = true;
    EACH_GROUP (run, root) {
        struct hf_reason standby = hf_reason_make(HF_REASON_IS_STANDBY);
        standby.instance = root;
        if (state_of(run, root)->part.flags & HF_PART_DONE)
            continue;
        if (hf_operation_is_at_standby(&run->core->state, root))
            return hf_run_fail(run, root, standby);
        if (leader_readiness(run, root) == GONE || new_data_fails(run, root))
            return fail_on(run, root);
        all = false;
    }
    return all && advance(run, false);
}

/* No data is changed while a primary may still serve, here or at the other site. */
static bool primaries_settled(const struct hf_run *run)
{
    EACH_GROUP (run, root) {
        uint16_t i = hf_copy_leader(&run->core->state, root);
        enum hf_fence_need need = hf_operation_is_committed(run->operation)
                                      ? HF_FENCE_DONE
                                      : hf_lost_primary_fence(run->core, i);
        if (need == HF_FENCE_NEVER)
            (void)hf_run_stop(run, hf_operation_unfenced(&run->core->state, i));
        if (need != HF_FENCE_DONE)
            return false;
        struct hf_reason reason = hf_reason_make(hf_site_obstacle(run->core, i));
        if (!reason.code || !is_stopped(run, i) || hf_operation_is_committed(run->operation))
            continue;
        reason.instance = root;
        if (reason.code != HF_REASON_ASKS_SITE || has_waited(run, i, HF_OPERATION_WAIT_MS))
            (void)hf_run_stop(run, reason);
        return false;
    }
    return true;
}

/* The primaries write their checkpoints while they still serve. */
static bool stops_are_prepared(const struct hf_run *run)
{
    bool all = true;
    EACH_MEMBER (run, i) {
        if (state_of(run, i)->part.role == HF_PART_SOURCE && !hf_is_held(&run->core->state, i))
            all &= hf_stop_is_prepared(run->core, i, HF_INSTANCE_NONE);
    }
    return all;
}

static bool hold(const struct hf_run *run, const struct hf_operation_step *step)
{
    bool all = true;
    if (step->roles == HF_PART_SOURCE && !stops_are_prepared(run))
        return false;
    EACH_MEMBER (run, i) {
        const struct hf_instance_state *one = state_of(run, i);
        if (step->roles && !(one->part.role & step->roles))
            continue;
        bool stranded = one->part.role && one->owner == HF_NODE_NONE &&
                        (one->retry_ms || one->excluded) && has_waited(run, i, RETRY_MS);
        bool frozen =
            state_of(run, hf_copy_root(&run->core->state, i))->part.flags & HF_PART_FROZEN;
        bool idle = one->part.role && !one->wanted && !(one->part.flags & HF_PART_OFFLINE);
        if (!hf_is_held(&run->core->state, i) || stranded || idle ||
            !(frozen || HF_PLANTED(OPERATION_NOT_FROZEN)))
            return propose(run, HF_OPERATION_HOLD, HF_INSTANCE_NONE);
        all &= one->part.role ? is_stopped(run, i)
                              : one->owner == HF_NODE_NONE || readiness_of(run, i) != COMING;
    }
    unsigned proposed = run->proposal->count;
    return all && (primaries_settled(run) ? advance(run, false) : run->proposal->count > proposed);
}

/* Returns the group's next primary once no member is still replacing its data. */
static uint16_t replaced_members(const struct hf_run *run, uint16_t root, uint64_t *ret_set)
{
    const struct hf_state *state = &run->core->state;
    uint16_t members[HF_MEMBERS_MAX], best = HF_INSTANCE_NONE;
    unsigned best_rank = 0;
    *ret_set = 0;
    for (unsigned k = 0, count = hf_copy_members(state, root, members); k < count; k++) {
        uint16_t i = members[k];
        const struct hf_part *part = &state_of(run, i)->part;
        enum readiness ready = part->role ? readiness_of(run, i) : GONE;
        bool done = part->flags & HF_PART_DONE;
        if (ready != GONE && !done)
            return HF_INSTANCE_NONE;
        if (!done || !has_new_data(run, i))
            continue;
        *ret_set |= 1U << k;
        unsigned rank = part->role == HF_PART_SOURCE ? 3 : 1U + hf_copy_may_vote(state, i);
        if (hf_operation_reverts(run->operation))
            rank = hf_part_has_served(part); /* only its data has every commit */
        if (ready == READY && rank > best_rank) {
            best = i;
            best_rank = rank;
        }
    }
    return best;
}

static bool replace(const struct hf_run *run)
{
    uint64_t set = 0;
    EACH_GROUP (run, root) {
        if (replaced_members(run, root, &set) == HF_INSTANCE_NONE)
            return false;
    }
    EACH_GROUP (run, root) {
        struct hf_change change =
            hf_run_change(run, HF_OPERATION_SWITCH, replaced_members(run, root, &set));
        change.number = set;
        hf_propose(run->proposal, &change);
    }
    return advance(run, false);
}

/* The primary has failed on every node that could run it, and no election is about to replace it.
 * A server that is still starting has not failed, however long it takes. */
static bool start_failed(const struct hf_run *run, uint16_t root)
{
    const struct hf_replication g = hf_replication_of(run->core, root, NULL);
    bool vacant = hf_copy_is_vacant(&run->core->state, root);
    bool stranded = g.lead->owner == HF_NODE_NONE && g.lead->excluded &&
                    (g.lead->phase == HF_STRANDED || g.lead->phase == HF_FAILED);
    /* An election and the vacancy after it take a term each. */
    bool all_tried = vacant && g.root->term > state_of(run, root)->part.term + 2 * g.count;
    if (g.lead->copy.turn != HF_TURN_NONE || !(stranded || all_tried))
        return false;
    for (unsigned k = 0; vacant && !all_tried && k < g.count; k++) {
        const struct hf_instance_state *one = state_of(run, g.members[k]);
        if (has_new_data(run, g.members[k]) && one->owner != HF_NODE_NONE &&
            run->core->state.nodes[one->owner].up &&
            (one->phase != HF_ONLINE ||
             !hf_replication_elapsed(&g, run->operation->since_ms, HF_OPERATION_WAIT_MS)))
            return false;
    }
    return true;
}

/* Data that was not being served may lack commits, so it does not return automatically (I14). */
static bool can_revert(const struct hf_run *run, uint16_t root)
{
    EACH_MEMBER (run, i) {
        if (hf_copy_root(&run->core->state, i) == root && has_new_data(run, i) &&
            hf_part_has_served(&state_of(run, i)->part))
            return !hf_operation_reverts(run->operation) && !HF_PLANTED(OPERATION_NEVER_REVERTS);
    }
    return false;
}

static enum readiness start_readiness(const struct hf_run *run, uint16_t root)
{
    const struct hf_replication g = {.core = run->core};
    if (!start_failed(run, root))
        return leader_readiness(run, root);
    if (can_revert(run, root))
        return REVERTS;
    return hf_replication_elapsed(&g, run->operation->since_ms, HF_OPERATION_WAIT_MS) ? GONE
                                                                                      : COMING;
}

/* Makes the server's error the operation's detail, and returns the reason. */
static struct hf_reason note_failed_start(const struct hf_run *run, uint16_t root)
{
    const struct hf_instance_state *lead = state_of(run, hf_copy_leader(&run->core->state, root));
    struct hf_change detail = hf_run_change(run, HF_OPERATION_DETAIL, HF_INSTANCE_NONE);
    struct hf_reason reason =
        hf_reason_node(HF_REASON_ENGINE_START_FAILED,
                       lead->owner != HF_NODE_NONE ? lead->owner : lead->last_owner);
    reason.instance = root;
    hf_propose_words(run->proposal, &detail, lead->detail, HF_OPERATION_DETAIL_MAX);
    return reason;
}

/* An instance that has started may have new commits, so it keeps the new data. */
static bool revert(const struct hf_run *run, uint16_t failed)
{
    struct hf_change change = hf_run_change(run, HF_OPERATION_REVERT, HF_INSTANCE_NONE);
    change.reason = note_failed_start(run, failed);
    EACH_GROUP (run, root) {
        enum readiness ready = start_readiness(run, root);
        struct hf_change leave = hf_run_change(run, HF_OPERATION_LEAVE, root);
        leave.flags = ready == READY ? HF_FLAG_ON : 0;
        if (ready != REVERTS)
            hf_propose(run->proposal, &leave);
    }
    hf_propose(run->proposal, &change);
    return true;
}

static bool start(const struct hf_run *run)
{
    uint16_t gone = HF_INSTANCE_NONE, reverts = HF_INSTANCE_NONE;
    if (!run->operation->done)
        return propose(run, HF_OPERATION_RELEASE, HF_INSTANCE_NONE);
    EACH_GROUP (run, root) {
        enum readiness ready = start_readiness(run, root);
        if (ready == COMING)
            return false;
        gone = ready == GONE ? root : gone;
        reverts = ready == REVERTS ? root : reverts;
    }
    if (reverts != HF_INSTANCE_NONE)
        return revert(run, reverts);
    if (gone == HF_INSTANCE_NONE)
        return advance(run, false);
    return start_failed(run, gone) ? hf_run_stop(run, note_failed_start(run, gone))
                                   : fail_on(run, gone);
}

static bool is_building(const struct hf_run *run, uint16_t i)
{
    const struct hf_instance_spec *spec = &run->core->state.spec.instances[i];
    const struct hf_instance_state *one = state_of(run, i);
    if (!one->wanted ||
        (hf_spec_is_member(spec) && !run->core->state.nodes[hf_member_node(spec)].up))
        return false;
    if (one->phase == HF_ONLINE && !(one->part.flags & HF_PART_CLEANS))
        return false;
    return (one->phase == HF_RECOVERING && !hf_is_held(&run->core->state, i) &&
            (!hf_site_is_awaited(run->core, i) || HF_PLANTED(OPERATION_AWAITS_SITE))) ||
           !has_waited(run, i, HF_OPERATION_WAIT_MS);
}

static bool rebuild(const struct hf_run *run)
{
    uint16_t spare = HF_INSTANCE_NONE;
    bool all = true;
    EACH_GROUP (run, root) {
        if (leader_readiness(run, root) == GONE || new_data_fails(run, root))
            return advance(run, true);
    }
    EACH_MEMBER (run, i) {
        uint8_t flags = state_of(run, i)->part.flags;
        if (flags & HF_PART_HELD && !(flags & HF_PART_CLEANS))
            spare = i;
        else if (is_building(run, i))
            return false;
        all &= state_of(run, i)->phase == HF_ONLINE;
    }
    return spare != HF_INSTANCE_NONE ? propose(run, HF_OPERATION_CLEAN, spare) : advance(run, !all);
}

/* The old data accepts commits only when the operation can no longer continue. */
static bool undo(const struct hf_run *run)
{
    const struct hf_operation *operation = run->operation;
    if (hf_operation_types[operation->kind].local) {
        if (!operation->done && run->core->state.nodes[operation->node].up)
            return false;
    } else if (!operation->done) {
        return propose(run, HF_OPERATION_RELEASE, HF_INSTANCE_NONE);
    }
    EACH_MEMBER (run, i) {
        const struct hf_instance_state *one = state_of(run, i);
        if (one->part.role && one->owner != HF_NODE_NONE && is_building(run, i))
            return false;
    }
    struct hf_change change = hf_run_change(run, HF_OPERATION_END, HF_INSTANCE_NONE);
    change.number = HF_OPERATION_UNDONE;
    change.reason = operation->reason;
    hf_propose(run->proposal, &change);
    return true;
}

static bool decide(const struct hf_run *run)
{
    const struct hf_operation *operation = run->operation;
    const struct hf_operation_step *step = hf_operation_step(operation);
    bool undoing = operation->state == HF_OPERATION_UNDOING;
    if (!hf_group_is_recorded(run->core, operation->order) &&
        !(undoing && HF_PLANTED(OPERATION_UNDONE_EARLY)))
        return false;
    if (undoing)
        return undo(run);
    if (hf_operation_types[operation->kind].replaces && !hf_operation_is_committed(operation) &&
        (primary_changed(run) || members_gone(run)))
        return true;
    if (hf_operation_reverts(operation) &&
        (step->action == HF_DO_HOLD || step->action == HF_DO_MEMBER_JOB) &&
        inspection_impossible(run))
        return true;
    switch ((enum hf_operation_action)step->action) {
    case HF_DO_NODE_JOB:
        return node_job(run);
    case HF_DO_MEMBER_JOB:
        return member_job(run, step);
    case HF_DO_LEADER_JOB:
        return leader_job(run);
    case HF_DO_HOLD:
        return hold(run, step);
    case HF_DO_REPLACE:
        return replace(run);
    case HF_DO_START:
        return start(run);
    case HF_DO_REBUILD:
        return rebuild(run);
    }
    return false;
}

void hf_propose_operations(struct hf_core *core, struct hf_proposal *proposal)
{
    for (unsigned slot = 0; slot < HF_OPERATIONS_MAX; slot++) {
        const struct hf_run run = {core, proposal, &core->state.operations[slot], slot};
        if (hf_operation_is_open(run.operation) && decide(&run))
            return;
    }
}
