/* apply.c - applies HF_CHANGE_OPERATION. Every effect is part of a state format. */
#include <string.h>

#include "base/planted.h"
#include "core/hash.h"
#include "core/operation/rolling.h"
#include "core/replication/apply.h"
#include "core/state.h"

struct update {
    struct hf_state *state;
    const struct hf_change *change;
    struct hf_operation *operation;
    uint64_t wall_ms;
    uint8_t number; /* of the operation, as in hf_part */
};

static void clear_flags(struct hf_part *part, unsigned flags)
{
    part->flags = (uint8_t)(part->flags & ~flags);
}

static bool is_server(const struct hf_state *state, uint16_t i)
{
    return state->instances[i].copy.role != HF_COPY_GROUP;
}

/* Has the effect of `online` or `offline`, without accepting older data. */
static void want(const struct update *u, uint16_t i, bool wanted)
{
    struct hf_change change = {.reason = hf_reason_make(HF_REASON_OPERATION)};
    const struct hf_group_update g = {.change = &change, .wall_ms = u->wall_ms};
    hf_update_want(&g, &u->state->instances[i], wanted);
}

static void each_part(const struct update *u, void (*each)(const struct update *, uint16_t))
{
    for (uint16_t i = 0; i < u->state->instance_end; i++) {
        if (u->state->instances[i].part.operation == u->number)
            each(u, i);
    }
}

static bool start(const struct update *u)
{
    const struct hf_change *change = u->change;
    struct hf_operation *operation = u->operation;
    uint32_t last = 0;
    if (hf_operation_is_open(operation) || change->phase == HF_OPERATION_NONE ||
        change->phase >= HF_OPERATION_KINDS || change->node >= HF_NODES_MAX)
        return false;
    for (unsigned slot = 0; slot < HF_OPERATIONS_MAX; slot++)
        last = u->state->operations[slot].id > last ? u->state->operations[slot].id : last;
    memset(operation, 0, sizeof(*operation));
    operation->id = last + 1;
    operation->kind = change->phase;
    operation->node = change->node;
    operation->instance = change->instance;
    operation->options = (uint32_t)change->number;
    operation->step = hf_operation_next(operation, 0);
    operation->order = u->state->index;
    operation->begun_ms = operation->since_ms = u->wall_ms;
    operation->reason = hf_reason_make(HF_REASON_NONE);
    memcpy(operation->who, change->text, HF_NAME_MAX - 1);
    return true;
}

static bool append(char *to, size_t size, const struct hf_change *change)
{
    size_t length = strlen(change->text);
    if (!change->number)
        memset(to, 0, size);
    if (change->number != strlen(to) || length >= size - change->number)
        return false;
    memcpy(to + change->number, change->text, length);
    return true;
}

/* Only nodes of release 0.3.0 read this flag. */
static void flag_kept(struct hf_state *state, uint16_t i)
{
    struct hf_instance_state *one = &state->instances[i];
    if (!(one->part.flags & HF_PART_CLEANS))
        clear_flags(&one->part, HF_PART_KEEPS);
    if (one->part.role & (HF_PART_SOURCE | HF_PART_KEEPER) || one->copy.role == HF_COPY_KEPT ||
        i == hf_copy_leader(state, i))
        one->part.flags |= HF_PART_KEEPS;
}

static bool join(const struct update *u)
{
    struct hf_state *state = u->state;
    uint16_t members[HF_MEMBERS_MAX];
    unsigned count = hf_copy_members(state, u->change->instance, members);
    if (state->instances[members[0]].part.operation)
        return false;
    for (unsigned k = 0; k < count; k++) {
        struct hf_instance_state *one = &state->instances[members[k]];
        uint64_t sets = u->change->number >> k;
        one->part.operation = u->number;
        if (!hf_operation_types[u->operation->kind].replaces)
            continue;
        one->part.role = sets & 1                           ? HF_PART_SOURCE
                         : sets >> HF_MEMBERS_MAX & 1       ? HF_PART_REPLICA
                         : sets >> (2 * HF_MEMBERS_MAX) & 1 ? HF_PART_KEEPER
                                                            : HF_PART_NONE;
        if (state->format < HF_FORMAT_FIFTH)
            flag_kept(state, members[k]);
        else
            one->part.previous = sets >> (3 * HF_MEMBERS_MAX) & 1   ? HF_PREVIOUS_FOLLOWED
                                 : sets >> (4 * HF_MEMBERS_MAX) & 1 ? HF_PREVIOUS_SERVED
                                                                    : HF_PREVIOUS_UNPROVED;
    }
    state->instances[members[0]].part.term = state->instances[members[0]].copy.term;
    return true;
}

static void begin_part(const struct update *u, uint16_t i)
{
    struct hf_part *part = &u->state->instances[i].part;
    clear_flags(part, HF_PART_DONE);
    if (hf_operation_step(u->operation)->action == HF_DO_REBUILD && part->role)
        part->flags |= HF_PART_CLEANS;
}

static void begin_step(const struct update *u)
{
    u->operation->done = false;
    u->operation->order = u->state->index;
    u->operation->since_ms = u->wall_ms;
    each_part(u, begin_part);
}

static bool take_step(const struct update *u)
{
    struct hf_operation next = *u->operation;
    next.step = (uint8_t)u->change->number;
    if (u->change->number > UINT8_MAX || !hf_operation_valid(&next))
        return false;
    if (u->change->flags & HF_FLAG_ON)
        u->operation->skipped |= 1U << u->operation->step;
    u->operation->step = next.step;
    begin_step(u);
    return true;
}

/* The stop counts as a restart, so that the outage is reported. The directory never leaves
 * Holdfast's control, so a synchronized member keeps its proof. */
static void hold_part(const struct update *u, uint16_t i)
{
    struct hf_instance_state *one = &u->state->instances[i];
    uint8_t roles = hf_operation_step(u->operation)->roles;
    if (hf_copy_root(u->state, i) == i && !HF_PLANTED(OPERATION_NOT_FROZEN))
        one->part.flags |= HF_PART_FROZEN;
    if (!is_server(u->state, i) || (roles && !(one->part.role & roles)))
        return;
    if (one->part.role && (!one->wanted || one->owner == HF_NODE_NONE)) {
        one->part.flags |= one->wanted ? 0 : HF_PART_OFFLINE;
        want(u, i, true);
    }
    if (!hf_is_held(u->state, i) && one->phase == HF_ONLINE && one->goal == HF_GOAL_RUN) {
        const struct hf_change restart = {.type = HF_CHANGE_RESTART,
                                          .instance = i,
                                          .node = one->owner,
                                          .generation = one->generation,
                                          .noticed_ms = u->wall_ms,
                                          .reason = hf_reason_make(HF_REASON_OPERATION),
                                          .choice = hf_reason_make(HF_REASON_NONE)};
        (void)hf_instance_apply(u->state, &restart, u->wall_ms);
    }
    one->part.flags |= HF_PART_HELD;
}

/* The primary has not changed since the operation began, so its data has every commit of a replica
 * that was following it then and has not been found to differ since. */
static void prove_contained(struct hf_state *state, const uint16_t *members, unsigned count)
{
    const struct hf_part *lead = &state->instances[hf_copy_leader(state, members[0])].part;
    bool kept = lead->previous == HF_PREVIOUS_COMPLETE || HF_PLANTED(OPERATION_TRUSTS_LOST_PRIMARY);
    for (unsigned k = 0; k < count; k++) {
        struct hf_instance_state *one = &state->instances[members[k]];
        bool followed = one->part.previous == HF_PREVIOUS_FOLLOWED &&
                        one->copy.role == HF_COPY_FOLLOWS && !one->copy.history.unproved;
        if ((kept && followed) ||
            (one->owner == HF_NODE_NONE && HF_PLANTED(OPERATION_TRUSTS_ABSENT)))
            one->part.previous = HF_PREVIOUS_CONTAINED;
    }
}

/* A member that has the old data stays stopped until its cleanup job has run. Unless a replica has
 * the new data, the last such member waits until another one has been rebuilt. */
static bool switch_data(const struct update *u)
{
    struct hf_state *state = u->state;
    uint16_t members[HF_MEMBERS_MAX];
    uint8_t replaced = (uint8_t)u->change->number;
    unsigned count = hf_copy_members(state, u->change->instance, members), outdated = 0;
    const struct hf_instance_spec *root = &state->spec.instances[members[0]];
    struct hf_part *last = NULL;
    if (!hf_operation_reverts(u->operation))
        prove_contained(state, members, count);
    hf_replication_replace(state, u->change, u->wall_ms, !hf_operation_reverts(u->operation),
                           u->operation->options & HF_WITH_REQUIRED_LIFTED);
    for (unsigned k = !is_server(state, members[0]); k < count; k++) {
        struct hf_instance_state *one = &state->instances[members[k]];
        one->stamp = (struct hf_stamp_state){0};
        clear_flags(&one->part, HF_PART_OFFLINE | HF_PART_OUTDATED);
        want(u, members[k], true);
        if (replaced >> k & 1 || HF_PLANTED(OPERATION_OLD_REPLICA_STAYS))
            continue;
        one->part.role = HF_PART_NONE;
        one->part.flags |= HF_PART_HELD | HF_PART_CLEANS | HF_PART_OUTDATED;
        outdated++;
        last = one->copy.stand == HF_STAND_OUT && one->owner != HF_NODE_NONE ? &one->part : last;
    }
    if (last && !(replaced & (replaced - 1)) && outdated > 1 && outdated > root->copies.required)
        clear_flags(last, HF_PART_CLEANS);
    return true;
}

static void release_part(const struct update *u, uint16_t i)
{
    struct hf_part *part = &u->state->instances[i].part;
    clear_flags(part, HF_PART_FROZEN);
    if (u->operation->state != HF_OPERATION_RUNNING && part->role)
        part->flags |= HF_PART_CLEANS;
    if (!(part->flags & (HF_PART_OFFLINE | HF_PART_OUTDATED)))
        clear_flags(part, HF_PART_HELD);
}

static void cleaned(const struct update *u, uint16_t i)
{
    struct hf_part *part = &u->state->instances[i].part;
    const struct hf_part *root = &u->state->instances[hf_copy_root(u->state, i)].part;
    if (part->flags & HF_PART_OFFLINE)
        want(u, i, false);
    if (!(root->flags & HF_PART_FROZEN))
        clear_flags(part, HF_PART_HELD);
    clear_flags(part, HF_PART_CLEANS | HF_PART_OFFLINE | HF_PART_OUTDATED);
}

/* After a failure past the point of no return, the replicas keep their previous data. */
static void end_part(const struct update *u, uint16_t i)
{
    struct hf_part *part = &u->state->instances[i].part;
    if (part->flags & (HF_PART_OFFLINE | HF_PART_OUTDATED))
        part->flags |= HF_PART_CLEANS;
    else
        clear_flags(part, HF_PART_HELD);
    clear_flags(part, HF_PART_FROZEN | HF_PART_DONE);
    *part = (struct hf_part){.flags = part->flags, .previous = part->previous};
}

static bool leave(const struct update *u, uint16_t root)
{
    uint16_t members[HF_MEMBERS_MAX];
    for (unsigned k = 0, count = hf_copy_members(u->state, root, members); k < count; k++) {
        struct hf_part *part = &u->state->instances[members[k]].part;
        if (part->role && u->change->flags & HF_FLAG_ON)
            part->flags |= HF_PART_CLEANS;
        end_part(u, members[k]);
    }
    u->operation->options |= HF_WITH_PARTIAL_REVERT;
    return true;
}

static bool revert(const struct update *u)
{
    struct hf_operation *operation = u->operation;
    if (hf_operation_step(operation)->action != HF_DO_START || hf_operation_reverts(operation))
        return false;
    operation->options |= HF_WITH_REVERT;
    operation->reason = u->change->reason;
    operation->step = hf_operation_next(operation, (uint8_t)(operation->step + 1));
    begin_step(u);
    return true;
}

static bool end(const struct update *u, uint64_t how)
{
    if (how <= HF_OPERATION_UNDOING || how >= HF_OPERATION_STATES)
        return false;
    u->operation->state = (uint8_t)how;
    if (how == HF_OPERATION_DONE && hf_operation_reverts(u->operation))
        u->operation->state = u->operation->options & HF_WITH_PARTIAL_REVERT ? HF_OPERATION_FAILED
                                                                             : HF_OPERATION_UNDONE;
    u->operation->since_ms = u->wall_ms;
    if (u->change->flags & HF_FLAG_ON)
        u->operation->skipped |= UINT32_MAX << u->operation->step;
    if (how == HF_OPERATION_FAILED)
        u->operation->reason = u->change->reason;
    each_part(u, end_part);
    return true;
}

static bool apply_to_member(const struct update *u, enum hf_operation_change what)
{
    uint16_t i = u->change->instance;
    if (i >= HF_INSTANCES_MAX || !u->state->spec.instances[i].name[0])
        return false;
    struct hf_part *part = &u->state->instances[i].part;
    if (what == HF_OPERATION_JOIN)
        return join(u);
    if (what == HF_OPERATION_CLEANED) {
        cleaned(u, i);
        return true;
    }
    if (part->operation != u->number)
        return false;
    if (what == HF_OPERATION_SWITCH)
        return switch_data(u);
    if (what == HF_OPERATION_LEAVE)
        return leave(u, i);
    if (what == HF_OPERATION_DROP)
        part->role = HF_PART_NONE;
    if (part->previous == HF_PREVIOUS_SERVED && u->change->number & HF_WITH_PREVIOUS_COMPLETE)
        part->previous = HF_PREVIOUS_COMPLETE;
    part->flags |= what == HF_OPERATION_SUCCEEDED ? HF_PART_DONE : HF_PART_CLEANS;
    return true;
}

static bool apply(const struct update *u, enum hf_operation_change what)
{
    struct hf_operation *operation = u->operation;
    const struct hf_change *change = u->change;
    switch (what) {
    case HF_OPERATION_START:
        return start(u);
    case HF_OPERATION_SEEN:
        operation->seen = operation->id;
        return operation->seen;
    case HF_OPERATION_ARGUMENTS:
        return append(operation->arguments, sizeof(operation->arguments), change);
    case HF_OPERATION_DETAIL:
        return append(operation->detail, sizeof(operation->detail), change);
    case HF_OPERATION_SUCCEEDED:
        operation->options |= (uint32_t)change->number;
        operation->done |= change->instance == HF_INSTANCE_NONE;
        return change->instance == HF_INSTANCE_NONE || apply_to_member(u, what);
    case HF_OPERATION_JOIN:
    case HF_OPERATION_CLEANED:
    case HF_OPERATION_DROP:
    case HF_OPERATION_SWITCH:
    case HF_OPERATION_CLEAN:
    case HF_OPERATION_LEAVE:
        return apply_to_member(u, what);
    case HF_OPERATION_REVERT:
        return revert(u);
    case HF_OPERATION_STEP:
        return take_step(u);
    case HF_OPERATION_NODE:
        operation->node = change->node < HF_NODES_MAX ? change->node : operation->node;
        operation->order = u->state->index;
        return true;
    case HF_OPERATION_HOLD:
        each_part(u, hold_part);
        return true;
    case HF_OPERATION_RELEASE:
        operation->done = true;
        each_part(u, release_part);
        return true;
    case HF_OPERATION_UNDO:
        operation->state = HF_OPERATION_UNDOING;
        operation->reason = change->reason;
        begin_step(u);
        return true;
    case HF_OPERATION_END:
        return end(u, change->number);
    case HF_OPERATION_ANSWER:
    case HF_OPERATION_ABORT:
    case HF_OPERATION_JOB_FAILED:
    case HF_OPERATION_CHANGES:
        break;
    }
    return false;
}

static uint64_t hash_of(const struct hf_state *state, unsigned slot)
{
    uint64_t hash = hf_hash_operation(state, slot);
    for (uint16_t i = 0; i < state->instance_end; i++)
        hash ^= hf_hash_instance(state, i);
    return hash;
}

/* A history record has the kind in its phase, the ID in its generation, and the state. */
bool hf_operation_apply(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    unsigned slot = change->generation;
    enum hf_operation_change what = (enum hf_operation_change)change->key;
    if (state->format < HF_FORMAT_FOURTH || slot >= HF_OPERATIONS_MAX ||
        change->key >=
            (state->format < HF_FORMAT_FIFTH ? HF_OPERATION_LEAVE : HF_OPERATION_CHANGES))
        return false;
    if (what == HF_OPERATION_ANSWER)
        return true;
    struct hf_operation *operation = &state->operations[slot];
    if (!hf_operation_is_open(operation) && what != HF_OPERATION_START &&
        what != HF_OPERATION_SEEN && what != HF_OPERATION_CLEANED)
        return false;
    state->hash ^= hash_of(state, slot);
    bool valid =
        apply(&(struct update){state, change, operation, wall_ms, (uint8_t)(slot + 1)}, what);
    state->hash ^= hash_of(state, slot);
    if (valid &&
        (what == HF_OPERATION_START || what == HF_OPERATION_UNDO || what == HF_OPERATION_END)) {
        struct hf_change record = *change;
        record.instance = operation->instance;
        record.phase = hf_operation_shown_kind(operation);
        record.generation = operation->id;
        if (hf_operation_reverts(operation))
            record.reason = operation->reason;
        hf_state_remember(state, &record, wall_ms, HF_NODE_NONE, operation->state);
    }
    return valid;
}

/* The lost nodes may have undone an operation and accepted commits, so it must not continue. */
void hf_operations_forced(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    for (unsigned slot = 0; slot < HF_OPERATIONS_MAX; slot++) {
        const struct update u = {state, change, &state->operations[slot], wall_ms,
                                 (uint8_t)(slot + 1)};
        if (hf_operation_is_open(u.operation))
            (void)end(&u, HF_OPERATION_FAILED);
    }
}
