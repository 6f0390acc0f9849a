/* state_instance.c - what a decision changes of one instance: its owner, its phase, its goal. */
#include "core/state.h"

#include <string.h>

#include "base/assert.h"
#include "base/planted.h"
#include "core/maintenance.h"
#include "core/times.h"

static bool apply_assign(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    struct hf_instance_state *instance = &state->instances[change->instance];
    bool later = change->generation > instance->generation;
    if (change->node >= HF_NODES_MAX || (!later && !HF_PLANTED(GENERATION_REUSED)))
        return false;
    uint8_t from = instance->owner != HF_NODE_NONE ? instance->owner : instance->last_owner;
    if (!(change->flags & HF_FLAG_REPEATED))
        hf_takeover_start(&instance->takeover, change, from, wall_ms);
    if (change->flags & HF_FLAG_FAILOVER)
        hf_push_time(instance->failovers, &instance->failover_count, HF_FAILOVERS_KEPT, wall_ms);
    instance->last_owner = from;
    instance->owner = change->node;
    instance->generation = change->generation;
    instance->goal = HF_GOAL_RUN;
    instance->target = HF_NODE_NONE;
    instance->attempt = 0;
    instance->heir = HF_NODE_NONE;
    instance->heir_over = false;
    instance->owners_had++;
    instance->companions_down = 0;
    instance->phase = HF_ACQUIRING;
    instance->since_ms = wall_ms;
    instance->retry_ms = 0;
    instance->reason = change->reason;
    hf_state_remember(state, change, wall_ms, from, 0);
    return true;
}

static bool apply_goal_stop(struct hf_state *state, const struct hf_change *change,
                            uint64_t wall_ms)
{
    struct hf_instance_state *instance = &state->instances[change->instance];
    bool somewhere = change->node < HF_NODES_MAX || change->node == HF_NODE_NONE;
    if (instance->owner == HF_NODE_NONE || !somewhere)
        return false;
    hf_heir_ends(instance);
    instance->goal = HF_GOAL_STOP;
    instance->target = change->node;
    instance->phase = HF_STOPPING;
    instance->since_ms = wall_ms;
    instance->reason = change->reason;
    instance->takeover.to = HF_NODE_NONE;
    instance->takeover.noticed_ms = change->noticed_ms;
    instance->takeover.timings[HF_TIMING_STOP] = 0;
    hf_state_remember(state, change, wall_ms, instance->owner, 0);
    return true;
}

static bool apply_cleared(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    struct hf_instance_state *instance = &state->instances[change->instance];
    if (instance->owner == HF_NODE_NONE && instance->phase != HF_STRANDED)
        return false;
    if (instance->owner != HF_NODE_NONE)
        instance->last_owner = instance->owner;
    hf_heir_ends(instance);
    instance->owner = HF_NODE_NONE;
    instance->companions_down = 0;
    instance->phase = HF_OFFLINE;
    instance->since_ms = wall_ms;
    instance->takeover.timings[HF_TIMING_STOP] = change->timings[HF_TIMING_STOP];
    if (change->reason.code != HF_REASON_NONE)
        instance->reason = change->reason;
    hf_state_remember(state, change, wall_ms, instance->last_owner, 0);
    return true;
}

/* In the record that was written last. */
static void remember_timings(struct hf_state *state, const struct hf_takeover *takeover)
{
    struct hf_history_record *record = &state->history[(state->history_count - 1) % HF_HISTORY_MAX];
    HF_ASSERT(state->history_count);
    HF_ASSERT(record->type == HF_CHANGE_PHASE && record->phase == HF_ONLINE);
    memcpy(record->timings, takeover->timings, sizeof(record->timings));
}

static bool apply_phase(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    struct hf_instance_state *instance = &state->instances[change->instance];
    if (change->phase >= HF_PHASE_COUNT || change->generation != instance->generation)
        return false;
    hf_takeover_timings(&instance->takeover, change);
    if (change->noticed_ms)
        hf_takeover_early(&instance->takeover, change);
    uint64_t outage = 0;
    bool online = change->phase == HF_ONLINE;
    if (online && instance->phase != HF_ONLINE)
        outage = hf_takeover_online(instance, change->number ? change->number : wall_ms);
    if (change->phase != instance->phase)
        instance->since_ms = wall_ms;
    instance->phase = change->phase;
    if (change->reason.code != HF_REASON_NONE)
        instance->reason = change->reason;
    if (change->phase == HF_STRANDED || change->phase == HF_FAILED) {
        instance->retry_ms = change->number;
        instance->takeover.rejection_count = change->rejection_count;
        memcpy(instance->takeover.rejections, change->rejections,
               sizeof(instance->takeover.rejections));
    }
    if (change->text[0])
        memcpy(instance->detail, change->text, sizeof(instance->detail));
    bool said = change->phase == HF_STOPPING; /* that it cannot be stopped */
    if (said || change->phase == HF_ONLINE || change->phase == HF_FAILED ||
        change->phase == HF_STRANDED)
        hf_state_remember(state, change, wall_ms, HF_NODE_NONE, outage);
    if (outage)
        remember_timings(state, &instance->takeover);
    return true;
}

static bool apply_restart(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    struct hf_instance_state *instance = &state->instances[change->instance];
    if (instance->owner == HF_NODE_NONE || change->generation != instance->generation)
        return false;
    hf_takeover_start(&instance->takeover, change, instance->owner, wall_ms);
    instance->takeover.to = instance->owner;
    if (!hf_restart_is_planned(change->reason.code))
        hf_push_time(instance->restarts, &instance->restart_count, HF_RESTARTS_KEPT, wall_ms);
    instance->attempt++;
    instance->phase = HF_RECOVERING;
    instance->since_ms = wall_ms;
    instance->reason = change->reason;
    hf_state_remember(state, change, wall_ms, instance->owner, 0);
    return true;
}

static bool apply_companion(struct hf_state *state, const struct hf_change *change,
                            uint64_t wall_ms)
{
    struct hf_instance_state *instance = &state->instances[change->instance];
    if (instance->owner == HF_NODE_NONE || change->generation != instance->generation)
        return false;
    instance->companions_down = (uint8_t)change->number;
    hf_state_remember(state, change, wall_ms, HF_NODE_NONE, 0);
    return true;
}

static bool apply_wanted(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    struct hf_instance_state *instance = &state->instances[change->instance];
    instance->wanted = change->flags & HF_FLAG_ON;
    if (change->reason.code == HF_REASON_REQUESTED_ONLINE &&
        (!instance->part.operation || change->flags & HF_FLAG_PLANNED))
        instance->part.flags &= (uint8_t)~HF_PART_OFFLINE;
    instance->excluded = 0;
    instance->retry_ms = 0;
    instance->failover_count = 0;
    instance->restart_count = 0;
    instance->target = HF_NODE_NONE;
    if (!instance->wanted && instance->phase == HF_STRANDED) {
        instance->phase = HF_OFFLINE;
        instance->since_ms = wall_ms;
    }
    instance->reason = change->reason;
    instance->detail[0] = '\0';
    hf_state_remember(state, change, wall_ms, HF_NODE_NONE, 0);
    return true;
}

bool hf_instance_apply(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    HF_ASSERT(change->instance < HF_INSTANCES_MAX);
    HF_ASSERT(state->spec.instances[change->instance].name[0]);
    switch ((enum hf_change_type)change->type) {
    case HF_CHANGE_ASSIGN:
        return apply_assign(state, change, wall_ms);
    case HF_CHANGE_GOAL_STOP:
        return apply_goal_stop(state, change, wall_ms);
    case HF_CHANGE_CLEARED:
        return apply_cleared(state, change, wall_ms);
    case HF_CHANGE_PHASE:
        return apply_phase(state, change, wall_ms);
    case HF_CHANGE_RESTART:
        return apply_restart(state, change, wall_ms);
    case HF_CHANGE_EXCLUDE:
        if (change->node >= HF_NODES_MAX)
            return false;
        state->instances[change->instance].excluded |= 1ull << change->node;
        if (HF_PLANTED(HASH_WRONG))
            state->hash ^= 1;
        return true;
    case HF_CHANGE_WANTED:
        return apply_wanted(state, change, wall_ms);
    case HF_CHANGE_COMPANION:
        return apply_companion(state, change, wall_ms);
    case HF_CHANGE_HEIR:
        return hf_heir_apply(state, change);
    case HF_CHANGE_STAMP:
        return hf_stamp_apply(state, change, wall_ms);
    case HF_CHANGE_NONE:
    case HF_CHANGE_REGIME:
    case HF_CHANGE_CLUSTER:
    case HF_CHANGE_NODE_ADD:
    case HF_CHANGE_NODE_UP:
    case HF_CHANGE_NODE_LOST:
    case HF_CHANGE_NODE_FLAGS:
    case HF_CHANGE_CONFIG:
    case HF_CHANGE_REFUSED:
    case HF_CHANGE_NOTED:
    case HF_CHANGE_FORMAT:
    case HF_CHANGE_MEASURED:
    case HF_CHANGE_POWER:
    case HF_CHANGE_NODE_REMOVE:
    case HF_CHANGE_FORCE:
    case HF_CHANGE_PATCH:
    case HF_CHANGE_COPY:
    case HF_CHANGE_MAINTENANCE:
    case HF_CHANGE_OPERATION:
    case HF_CHANGE_TYPES:
        break;
    }
    return false;
}
