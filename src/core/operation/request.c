/* request.c - commands that start or abort an operation, the results of jobs, and conflicts. */
#include <string.h>

#include "core/asked.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/maintenance.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/operation/decide.h"
#include "core/operation/rolling.h"
#include "core/operation/staging.h"
#include "core/replication/decide.h"
#include "core/replication/zones.h"

static struct hf_reason because(enum hf_reason_code code, uint16_t instance)
{
    struct hf_reason reason = hf_reason_make(code);
    reason.instance = instance;
    return reason;
}

static struct hf_reason busy_with(const struct hf_operation *operation)
{
    struct hf_reason reason = hf_reason_make(HF_REASON_OPERATION_BUSY);
    reason.number = operation->id;
    return reason;
}

/* ---- Conflicts ---- */

bool hf_operation_refuses(const struct hf_state *state, uint16_t instance, struct hf_change *change)
{
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_operation *operation = hf_operation_locking(state, i);
        if (operation && (instance == HF_INSTANCE_NONE || instance == i)) {
            change->type = HF_CHANGE_REFUSED;
            change->reason = busy_with(operation);
            return true;
        }
    }
    return false;
}

struct hf_reason hf_operations_check_config(const struct hf_state *state, const struct hf_spec *to)
{
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *was = &state->spec.instances[i], *is = &to->instances[i];
        if (strcmp(was->name, is->name) == 0 && was->copies.follows == is->copies.follows &&
            was->storage == is->storage && strcmp(was->engine.data, is->engine.data) == 0)
            continue;
        const struct hf_operation *operation = was->name[0] ? hf_operation_of(state, i) : NULL;
        if (!operation && is->name[0] && is->copies.follows)
            operation = hf_operation_of(state, (uint16_t)(is->copies.follows - 1));
        if (operation)
            return busy_with(operation);
    }
    return hf_reason_make(HF_REASON_NONE);
}

/* ---- Starting ---- */

static bool serves(const struct hf_core *core, uint16_t i)
{
    uint16_t leader = hf_copy_leader(&core->state, i);
    return hf_member_runs(core, leader) && !hf_copy_is_vacant(&core->state, i);
}

static bool can_be_mounted(const struct hf_core *core, uint16_t i)
{
    const struct hf_state *state = &core->state;
    uint64_t nodes = hf_spec_possible(&state->spec, &state->spec.instances[i]) & hf_up_nodes(core);
    for (; nodes && state->instances[i].copy.role != HF_COPY_GROUP; nodes &= nodes - 1) {
        if (!state->nodes[__builtin_ctzll(nodes)].drained)
            return true;
    }
    return false;
}

/* A command can name a member. Otherwise the primary builds the data if its node is up. */
static unsigned choose_source(const struct hf_core *core, uint16_t named, const uint16_t *members,
                              unsigned count)
{
    const struct hf_state *state = &core->state;
    unsigned best = count, best_rank = 0;
    for (unsigned k = 0; k < count; k++) {
        uint16_t i = members[k];
        bool leads = i == hf_copy_leader(state, i);
        unsigned rank = leads ? 4 : 1U + hf_copy_may_vote(state, i) + state->instances[i].copy.made;
        bool eligible = named == members[0] ? leads || hf_copy_is_replicated(state, i) : i == named;
        if (eligible && can_be_mounted(core, i) && rank > best_rank) {
            best = k;
            best_rank = rank;
        }
    }
    return best;
}

static bool can_receive(const struct hf_core *core, const struct hf_operation_wish *wish,
                        uint16_t i)
{
    const struct hf_state *state = &core->state;
    const struct hf_instance_state *one = &state->instances[i];
    if (one->copy.role == HF_COPY_KEPT || !can_be_mounted(core, i) ||
        one->part.flags & HF_PART_OUTDATED)
        return false;
    if (wish->kind == HF_OPERATION_UPGRADE)
        return serves(core, i) && hf_member_runs(core, i) &&
               !state->spec.instances[i].copies.delay_ms;
    return hf_member_runs(core, i) ||
           (wish->options & HF_WITH_STOP_FIRST && hf_copy_is_replicated(state, i));
}

/* The number of HF_OPERATION_JOIN, or 0 if the members do not suffice. The keeper is the replica
 * that commits depend on least, and therefore not the only one at another site. */
static uint64_t choose_parts(const struct hf_core *core, const struct hf_operation_wish *wish,
                             uint16_t named)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned count = hf_copy_members(&core->state, named, members);
    unsigned source = choose_source(core, named, members, count), replicas = 0, keeper = 0;
    for (unsigned k = 0; k < count; k++)
        replicas |= (unsigned)(k != source && can_receive(core, wish, members[k])) << k;
    unsigned remote =
        source < count ? replicas & hf_zones_remote(&core->state, members[source]) : 0;
    unsigned keepers =
        hf_count_bits(remote) == 1 && remote != replicas ? replicas & ~remote : replicas;
    for (unsigned k = 0; k < count; k++) {
        if (wish->options & HF_WITH_KEEPER && keepers >> k & 1 &&
            (!keeper || hf_copy_may_vote(&core->state, members[__builtin_ctz(keeper)])))
            keeper = 1U << k;
    }
    if (source == count || (wish->options & HF_WITH_KEEPER && !keeper))
        return 0;
    /* A replica can lack commits, and the primary may still be accepting more. */
    if (wish->kind == HF_OPERATION_UPGRADE &&
        members[source] != hf_copy_leader(&core->state, named))
        return 0;
    return 1U << source | (replicas & ~keeper) << HF_MEMBERS_MAX | keeper << (2 * HF_MEMBERS_MAX);
}

/* Whether the serving primary has every commit of this replica. */
static bool follows(const struct hf_replication *g, unsigned k)
{
    uint16_t i = g->members[k];
    const struct hf_copy_state *copy = &g->core->state.instances[i].copy;
    uint64_t streams = HF_SAID_NEAR(k) | HF_SAID_LAGS(k) | HF_SAID_ATTACHED(k);
    return copy->role == HF_COPY_FOLLOWS && copy->made && !copy->history.unproved &&
           hf_member_runs(g->core, i) &&
           !(hf_replica_observed(g, i) & (HF_SAID_UNMANAGED | HF_SAID_AHEAD)) &&
           (copy->stand == HF_STAND_SAFE || hf_primary_observed(g) & streams);
}

/* The sets of HF_OPERATION_JOIN about the previous data. */
static uint64_t describe_previous(struct hf_core *core, uint16_t named)
{
    const struct hf_replication g = hf_replication_of(core, named, NULL);
    uint64_t sets = 0;
    for (unsigned k = 0; serves(core, named) && k < g.count; k++) {
        if (g.members[k] == g.leader)
            sets |= UINT64_C(1) << (4 * HF_MEMBERS_MAX + k);
        else if (follows(&g, k))
            sets |= UINT64_C(1) << (3 * HF_MEMBERS_MAX + k);
    }
    return sets;
}

bool hf_operation_is_at_standby(const struct hf_state *state, uint16_t i)
{
    return state->spec.instances[hf_copy_root(state, i)].copies.site[0] &&
           hf_copy_site(state, i).role != HF_SITE_PRIMARY;
}

struct hf_reason hf_operation_unfenced(const struct hf_state *state, uint16_t i)
{
    return hf_reason_node(HF_REASON_NOT_FENCED,
                          hf_member_node(&state->spec.instances[hf_copy_leader(state, i)]));
}

static struct hf_reason instance_obstacle(struct hf_core *core,
                                          const struct hf_operation_wish *wish, uint16_t i)
{
    const struct hf_state *state = &core->state;
    if (i >= HF_INSTANCES_MAX || !state->spec.instances[i].name[0])
        return hf_reason_make(HF_REASON_UNKNOWN_INSTANCE);
    uint16_t root = hf_copy_root(state, i);
    if (hf_operation_of(state, i))
        return busy_with(hf_operation_of(state, i));
    if (wish->kind == HF_OPERATION_BACKUP && !serves(core, i))
        return because(HF_REASON_OPERATION_UNAVAILABLE, root);
    if (!hf_operation_types[wish->kind].replaces && !(wish->options & HF_WITH_NEW_SERIES))
        return hf_reason_make(HF_REASON_NONE);
    if (hf_in_maintenance(state, i))
        return because(HF_REASON_IN_MAINTENANCE, root);
    if (state->patch.state == HF_PATCH_RUNNING && !state->patch.paused)
        return hf_reason_make(HF_REASON_PATCH_OPEN);
    if (state->instances[hf_copy_leader(state, i)].copy.turn != HF_TURN_NONE)
        return because(HF_REASON_PROMOTION_BUSY, root);
    if (hf_site_is_awaited(core, hf_copy_leader(state, i)))
        return because(HF_REASON_ASKS_SITE, root);
    if (hf_operation_is_at_standby(state, i))
        return because(HF_REASON_IS_STANDBY, root);
    if (hf_lost_primary_fence(core, i) == HF_FENCE_NEVER)
        return hf_operation_unfenced(state, i);
    return because(choose_parts(core, wish, i) ? HF_REASON_NONE : HF_REASON_OPERATION_UNAVAILABLE,
                   root);
}

/* The oldest result gives way. Returns HF_OPERATIONS_MAX if all operations are open. */
static unsigned free_slot(const struct hf_state *state)
{
    unsigned best = HF_OPERATIONS_MAX;
    for (unsigned slot = 0; slot < HF_OPERATIONS_MAX; slot++) {
        const struct hf_operation *one = &state->operations[slot];
        if (!hf_operation_is_open(one) &&
            (best == HF_OPERATIONS_MAX || one->id < state->operations[best].id))
            best = slot;
    }
    return best;
}

static struct hf_reason obstacle(struct hf_core *core, const struct hf_queued *queued,
                                 const struct hf_operation_wish *wish)
{
    const struct hf_state *state = &core->state;
    if (wish->kind == HF_OPERATION_NONE || wish->kind >= HF_OPERATION_KINDS ||
        hf_operation_types[wish->kind].local == (wish->count > 0))
        return hf_reason_node(HF_REASON_UNKNOWN_COMMAND, core->config.node);
    for (unsigned slot = 0; slot < HF_OPERATIONS_MAX; slot++) {
        const struct hf_operation *one = &state->operations[slot];
        if (hf_operation_is_open(one) && hf_operation_types[one->kind].local &&
            hf_operation_types[wish->kind].local && one->node == queued->origin)
            return busy_with(one);
    }
    for (unsigned n = 0; n < wish->count; n++) {
        struct hf_reason reason = instance_obstacle(core, wish, wish->instances[n]);
        if (reason.code != HF_REASON_NONE)
            return reason;
    }
    return hf_reason_make(free_slot(state) < HF_OPERATIONS_MAX ? HF_REASON_NONE
                                                               : HF_REASON_TOO_MANY_REQUESTS);
}

/* The reply's number is the slot, in which the caller finds the ID. */
static struct hf_reason start(struct hf_core *core, const struct hf_queued *queued,
                              const struct hf_asked *asked, struct hf_proposal *proposal)
{
    struct hf_operation_wish wish = asked->operation;
    const struct hf_run run = {core, proposal, NULL, free_slot(&core->state)};
    for (unsigned n = 0; n < wish.count; n++) {
        if (wish.instances[n] < core->state.instance_end && !serves(core, wish.instances[n]))
            wish.options = (wish.options & ~HF_WITH_STAGING) | HF_WITH_STOP_FIRST;
    }
    struct hf_reason reason = obstacle(core, queued, &wish);
    if (reason.code != HF_REASON_NONE)
        return reason;
    struct hf_change change =
        hf_run_change(&run, HF_OPERATION_START, wish.count ? wish.instances[0] : HF_INSTANCE_NONE);
    change.reason.code = HF_REASON_OPERATION;
    change.phase = wish.kind;
    change.number = wish.options;
    change.node = queued->origin;
    memcpy(change.text, queued->head.text, sizeof(queued->head.text));
    hf_propose(proposal, &change);
    change = hf_run_change(&run, HF_OPERATION_ARGUMENTS, HF_INSTANCE_NONE);
    hf_propose_words(proposal, &change, asked->words, HF_OPERATION_ARGUMENTS_MAX);
    for (unsigned n = 0; n < wish.count; n++) {
        change = hf_run_change(&run, HF_OPERATION_JOIN, wish.instances[n]);
        change.number = choose_parts(core, &wish, wish.instances[n]);
        if (hf_operation_types[wish.kind].replaces)
            change.number |= describe_previous(core, wish.instances[n]);
        hf_propose(proposal, &change);
    }
    reason.code = HF_REASON_OPERATION;
    reason.number = run.slot;
    return reason;
}

/* ---- Requests about an operation that exists ---- */

static struct hf_reason abort_run(const struct hf_run *run, const struct hf_head *head)
{
    const struct hf_operation *operation = run->operation;
    struct hf_reason reason = hf_reason_make(HF_REASON_OPERATION_ABORTED);
    if (operation->state != HF_OPERATION_RUNNING)
        return hf_reason_make(HF_REASON_UNCHANGED);
    if (hf_operation_step(operation)->traits & HF_TRAIT_OPTIONAL) { /* as are all later steps */
        struct hf_change change = hf_run_change(run, HF_OPERATION_END, HF_INSTANCE_NONE);
        change.number = HF_OPERATION_DONE;
        change.flags = HF_FLAG_ON;
        hf_propose(run->proposal, &change);
        return reason;
    }
    if (hf_operation_is_committed(operation) && !(head->flags & HF_HEAD_FORCE)) {
        reason.code = HF_REASON_OPERATION_COMMITTED;
        reason.number = operation->id;
        return reason;
    }
    (void)hf_run_stop(run, reason);
    return reason;
}

/* A primary's job counts for its group, so that it is not repeated after a failover. */
static void take_result(const struct hf_run *run, const struct hf_queued *queued,
                        const struct hf_asked *asked)
{
    const struct hf_state *state = &run->core->state;
    uint16_t i = queued->head.instance;
    if (asked->operation.order != run->operation->order || !hf_operation_is_open(run->operation))
        return;
    bool by_leader = hf_operation_step(run->operation)->action == HF_DO_LEADER_JOB;
    if (i != HF_INSTANCE_NONE && (state->instances[i].part.operation != run->slot + 1 ||
                                  !(by_leader || state->instances[i].part.role)))
        return;
    bool undone = run->operation->state == HF_OPERATION_UNDOING;
    struct hf_change change = hf_run_change(run, HF_OPERATION_DETAIL, HF_INSTANCE_NONE);
    if (asked->operation.what == HF_OPERATION_JOB_FAILED && !undone) {
        struct hf_reason reason = hf_reason_node(HF_REASON_OPERATION_JOB_FAILED, queued->origin);
        reason.instance = i;
        if (hf_operation_reverts(run->operation)) {
            hf_run_fail_revert(run, i, reason, asked->words);
            return;
        }
        hf_propose_words(run->proposal, &change, asked->words, HF_OPERATION_DETAIL_MAX);
        (void)hf_run_fail(run, i, reason);
        return;
    }
    change = hf_run_change(run, HF_OPERATION_SUCCEEDED,
                           by_leader && i != HF_INSTANCE_NONE ? hf_copy_root(state, i) : i);
    change.number = asked->operation.options;
    hf_propose(run->proposal, &change);
}

static struct hf_reason decide(struct hf_core *core, const struct hf_queued *queued,
                               const struct hf_asked *asked, struct hf_proposal *proposal)
{
    const struct hf_operation_wish *wish = &asked->operation;
    const struct hf_operation *operation = hf_operation_find(&core->state, wish->id);
    const struct hf_run run = {core, proposal, operation,
                               operation ? (unsigned)(operation - core->state.operations) : 0};
    uint16_t i = queued->head.instance;
    if (wish->what == HF_OPERATION_START)
        return start(core, queued, asked, proposal);
    if (i != HF_INSTANCE_NONE &&
        (i >= core->state.instance_end || core->state.instances[i].owner != queued->origin))
        return hf_reason_make(HF_REASON_UNCHANGED);
    bool cleaned = wish->what == HF_OPERATION_CLEANED && i != HF_INSTANCE_NONE &&
                   core->state.instances[i].part.flags & HF_PART_CLEANS &&
                   wish->order == hf_cleanup_order(&core->state, i);
    if (cleaned || (wish->what == HF_OPERATION_SEEN && operation)) {
        struct hf_change change = hf_run_change(&run, (enum hf_operation_change)wish->what, i);
        hf_propose(proposal, &change);
    } else if (operation && wish->what == HF_OPERATION_ABORT) {
        return abort_run(&run, &queued->head);
    } else if (operation &&
               (wish->what == HF_OPERATION_SUCCEEDED || wish->what == HF_OPERATION_JOB_FAILED)) {
        take_result(&run, queued, asked);
    }
    return hf_reason_make(HF_REASON_UNCHANGED);
}

/* The last change answers the request, and the answer waits until the decision is durable. */
void hf_decide_operation(struct hf_core *core, const struct hf_queued *queued,
                         struct hf_proposal *proposal)
{
    const struct hf_asked *asked = hf_asked_find(core, queued);
    struct hf_change answer = hf_change_make(HF_CHANGE_REFUSED, HF_REASON_TOO_MANY_REQUESTS);
    if (asked)
        answer.reason = decide(core, queued, asked, proposal);
    if (proposal->count) {
        answer.type = HF_CHANGE_OPERATION;
        answer.key = HF_OPERATION_ANSWER;
    } else if (answer.reason.code == HF_REASON_UNCHANGED) {
        answer.type = HF_CHANGE_NOTED;
    }
    answer.origin = queued->origin;
    answer.request = queued->head.id;
    hf_propose(proposal, &answer);
}
