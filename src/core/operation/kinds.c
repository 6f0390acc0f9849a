/* kinds.c - the steps of each kind of operation, and queries about operations. */
#include "core/operation/operation.h"

#include <stddef.h>

#include "core/operation/rolling.h"
#include "core/state.h"

#define STAGED (HF_PART_SOURCE | HF_PART_REPLICA)
#define EVERY (STAGED | HF_PART_KEEPER)

/* clang-format off */
#define STOP_PRIMARY(...) {"stop-primary", "stopping the instance", HF_DO_HOLD, HF_PART_SOURCE, __VA_ARGS__}
#define STOP_REPLICAS(...) {"stop-replicas", "stopping the replicas", HF_DO_HOLD, HF_PART_NONE, __VA_ARGS__}
#define SEND {"send", "sending the new data to the replicas", HF_DO_MEMBER_JOB, EVERY, HF_TRAIT_SERVES, 0, 0}
#define REPLACE_AND_START \
    {"replace", "replacing the data", HF_DO_REPLACE, EVERY, HF_TRAIT_COMMITS, 0, 0}, \
    {"start", "starting the instance", HF_DO_START, 0, 0, 0, 0}, \
    {"verify", "checking the served data", HF_DO_LEADER_JOB, 0, 0, 0, HF_WITH_REVERT}
#define BACK_UP(traits, only) \
    {"backup", "taking a base backup", HF_DO_LEADER_JOB, 0, traits, only, HF_WITH_REVERT}, \
    {"archive", "archiving the current log file", HF_DO_LEADER_JOB, 0, traits, only, HF_WITH_REVERT}
#define REBUILD(...) {"rebuild", "rebuilding the replicas", HF_DO_REBUILD, 0, HF_TRAIT_OPTIONAL, __VA_ARGS__}
/* These follow `start` if it fails. They come last, because a step's index is part of format 4. */
#define REVERT \
    {"stop-new", "stopping the new data, which does not start", HF_DO_HOLD, HF_PART_NONE, 0, HF_WITH_REVERT, 0}, \
    {"inspect", "checking that the new data has no commits", HF_DO_MEMBER_JOB, STAGED, 0, HF_WITH_REVERT, 0}, \
    {"revert", "putting the previous data back", HF_DO_REPLACE, STAGED, 0, HF_WITH_REVERT, 0}, \
    {"start-previous", "starting the previous data", HF_DO_START, 0, 0, HF_WITH_REVERT, 0}, \
    REBUILD(HF_WITH_REVERT, 0)

static const struct hf_operation_step backup[] = {BACK_UP(0, 0), {0}};

static const struct hf_operation_step restart[] = {
    {"plan", "checking the settings", HF_DO_NODE_JOB, 0, 0, 0, HF_WITH_NEW_SERIES},
    {"restart-replicas", "restarting the replicas", HF_DO_NODE_JOB, 0, 0, HF_WITH_REPLICAS_FIRST, 0},
    {"restart-primary", "restarting the primary", HF_DO_NODE_JOB, 0, 0, 0, HF_WITH_NEW_SERIES},
    {"restart-replicas-last", "restarting the replicas", HF_DO_NODE_JOB, 0, 0, HF_WITH_REPLICAS_LAST, 0},
    {"select", "selecting the new version", HF_DO_NODE_JOB, 0, HF_TRAIT_COMMITS, HF_WITH_NEW_SERIES, 0},
    {"upgrade-replicas", "upgrading the replicas", HF_DO_NODE_JOB, 0, 0, HF_WITH_NEW_SERIES, 0},
    {"switchover", "switching over", HF_DO_NODE_JOB, 0, 0, HF_WITH_NEW_SERIES, 0},
    {"upgrade-primary", "upgrading the former primary", HF_DO_NODE_JOB, 0, 0, HF_WITH_NEW_SERIES, 0},
    BACK_UP(HF_TRAIT_OPTIONAL, HF_WITH_NEW_SERIES),
    {0}};

/* Also of a rollback, whose data needs no building. */
static const struct hf_operation_step restore[] = {
    STOP_PRIMARY(0, HF_WITH_STOP_FIRST, 0),
    STOP_REPLICAS(0, HF_WITH_STOP_FIRST, 0),
    {"build", "building the new data", HF_DO_MEMBER_JOB, HF_PART_SOURCE, 0, 0, 0},
    SEND,
    STOP_PRIMARY(0, 0, HF_WITH_STOP_FIRST),
    STOP_REPLICAS(0, 0, HF_WITH_STOP_FIRST),
    REPLACE_AND_START,
    REBUILD(0, HF_WITH_REVERT),
    BACK_UP(HF_TRAIT_OPTIONAL, 0),
    REVERT,
    {0}};

/* The replicas replay the primary's last record while it is converted. */
static const struct hf_operation_step upgrade[] = {
    STOP_PRIMARY(0, HF_WITH_STOP_FIRST, 0),
    {"prepare", "preparing the new version", HF_DO_MEMBER_JOB, HF_PART_SOURCE, 0, 0, 0},
    {"connect", "checking the replicas", HF_DO_MEMBER_JOB, EVERY, HF_TRAIT_SERVES, 0, 0},
    STOP_PRIMARY(0, 0, HF_WITH_STOP_FIRST),
    {"convert", "converting the data", HF_DO_MEMBER_JOB, EVERY, 0, 0, 0},
    STOP_REPLICAS(0, 0, 0),
    SEND,
    REPLACE_AND_START,
    {"analyze", "collecting planner statistics", HF_DO_LEADER_JOB, 0, HF_TRAIT_OPTIONAL, 0, HF_WITH_REVERT},
    REBUILD(0, HF_WITH_REVERT),
    BACK_UP(HF_TRAIT_OPTIONAL, 0),
    REVERT,
    {0}};

static const struct hf_operation_step create[] = {
    {"provision", "preparing the data", HF_DO_NODE_JOB, 0, 0, 0, 0},
    {"configure", "adding the instance", HF_DO_NODE_JOB, 0, HF_TRAIT_COMMITS, 0, 0},
    {0}};
/* clang-format on */

static const struct hf_operation_step none[] = {{0}};

const struct hf_operation_type hf_operation_types[HF_OPERATION_KINDS] = {
    [HF_OPERATION_NONE] = {"none", none, false, false},
    [HF_OPERATION_BACKUP] = {"backup", backup, false, false},
    [HF_OPERATION_RESTART] = {"restart", restart, false, false},
    [HF_OPERATION_RESTORE] = {"restore", restore, true, false},
    [HF_OPERATION_UPGRADE] = {"upgrade", upgrade, true, false},
    [HF_OPERATION_ROLLBACK] = {"rollback", restore, true, false},
    [HF_OPERATION_CREATE] = {"create", create, false, true},
    [HF_OPERATION_ADOPT] = {"adopt", create, false, true},
};

const char *hf_operation_state_word(uint8_t state)
{
    static const char *const words[HF_OPERATION_STATES] = {"running", "undoing", "done", "undone",
                                                           "failed"};
    return state < HF_OPERATION_STATES ? words[state] : "unknown";
}

const struct hf_operation_step *hf_operation_step(const struct hf_operation *operation)
{
    return &hf_operation_types[operation->kind].steps[operation->step];
}

uint8_t hf_operation_next(const struct hf_operation *operation, uint8_t step)
{
    const struct hf_operation_step *steps = hf_operation_types[operation->kind].steps;
    while (steps[step].only & ~operation->options || steps[step].unless & operation->options)
        step++;
    return step;
}

bool hf_operation_is_open(const struct hf_operation *operation)
{
    return operation->kind != HF_OPERATION_NONE && operation->state <= HF_OPERATION_UNDOING;
}

bool hf_operation_is_rolling(const struct hf_operation *operation)
{
    return operation && operation->kind == HF_OPERATION_RESTART &&
           operation->options & HF_WITH_NEW_SERIES;
}

uint8_t hf_operation_shown_kind(const struct hf_operation *operation)
{
    return hf_operation_is_rolling(operation) ? HF_OPERATION_UPGRADE : operation->kind;
}

bool hf_operation_is_committed(const struct hf_operation *operation)
{
    for (unsigned s = 0; s <= operation->step; s++) {
        if (hf_operation_types[operation->kind].steps[s].traits & HF_TRAIT_COMMITS)
            return true;
    }
    return false;
}

bool hf_operation_valid(const struct hf_operation *operation)
{
    if (operation->kind >= HF_OPERATION_KINDS || operation->state >= HF_OPERATION_STATES)
        return false;
    for (unsigned s = 0; operation->kind != HF_OPERATION_NONE && s <= operation->step; s++) {
        if (!hf_operation_types[operation->kind].steps[s].name)
            return false;
    }
    return (operation->kind != HF_OPERATION_NONE || !operation->step) &&
           operation->node < HF_NODES_MAX &&
           (operation->instance < HF_INSTANCES_MAX || operation->instance == HF_INSTANCE_NONE);
}

const struct hf_operation *hf_operation_find(const struct hf_state *state, uint32_t id)
{
    for (unsigned slot = 0; id && slot < HF_OPERATIONS_MAX; slot++) {
        if (state->operations[slot].id == id)
            return &state->operations[slot];
    }
    return NULL;
}

const struct hf_operation *hf_operation_of(const struct hf_state *state, uint16_t instance)
{
    uint8_t number = state->instances[hf_copy_root(state, instance)].part.operation;
    return number ? &state->operations[number - 1] : NULL;
}

const struct hf_operation *hf_operation_locking(const struct hf_state *state, uint16_t instance)
{
    const struct hf_operation *operation = hf_operation_of(state, instance);
    if (!operation || !hf_operation_types[operation->kind].replaces)
        return NULL;
    bool locks = true;
    for (unsigned s = 0; s <= operation->step; s++) {
        uint8_t action = hf_operation_types[operation->kind].steps[s].action;
        locks = action == HF_DO_HOLD || (locks && (action != HF_DO_START || s == operation->step));
    }
    return locks ? operation : NULL;
}

bool hf_is_held(const struct hf_state *state, uint16_t instance)
{
    return state->instances[instance].part.flags & HF_PART_HELD;
}

uint16_t hf_operation_member(const struct hf_state *state, uint16_t instance, uint8_t role)
{
    uint16_t members[HF_MEMBERS_MAX];
    for (unsigned k = 0, count = hf_copy_members(state, instance, members); k < count; k++) {
        if (state->instances[members[k]].part.role == role)
            return members[k];
    }
    return HF_INSTANCE_NONE;
}

uint64_t hf_cleanup_order(const struct hf_state *state, uint16_t instance)
{
    const struct hf_instance_state *one = &state->instances[instance];
    return one->copy.edition << 8 | (one->part.flags & (HF_PART_OUTDATED | HF_PART_HELD));
}
