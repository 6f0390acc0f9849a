/* local.c - the owner's part in an operation: it holds members, and knows which jobs are due. */
#include "core/local.h"
#include "base/planted.h"
#include "core/actions.h"
#include "core/inside.h"
#include "core/maintenance.h"
#include "core/membership.h"
#include "core/operation/decide.h"

bool hf_local_is_stopped(const struct hf_core *core, uint16_t instance)
{
    const struct hf_local *local = &core->local[instance];
    return hf_is_held(&core->state, instance) && local->phase == HF_RECOVERING &&
           !local->engine_up && !local->main.id;
}

bool hf_local_hold(struct hf_core *core, uint16_t instance)
{
    struct hf_local *local = &core->local[instance];
    const struct hf_instance_state *state = &core->state.instances[instance];
    if (!hf_is_held(&core->state, instance)) {
        bool older = local->stamp.unchecked && state->stamp.value;
        local->stamp.unchecked = false;
        if (older)
            hf_local_fail(core, instance, HF_STEP_DATA_OLDER, "");
        return older;
    }
    local->report |= local->attempt != state->attempt;
    local->attempt = state->attempt;
    if (local->main.step == HF_STEP_ENGINE_START || local->main.step == HF_STEP_PROMOTE)
        hf_emit_cancel(core, &local->main.id);
    if (!local->engine_up || local->main.id || local->side.id || !hf_may_act(core))
        return true;
    if (local->phase == HF_ONLINE)
        hf_local_leave_online(core, instance);
    local->stamp.next_ms = 0;
    hf_local_submit(core, instance, &local->main, HF_STEP_ENGINE_STOP,
                    core->state.spec.instances[instance].stop_timeout_ms);
    return true;
}

static bool may_work(const struct hf_core *core, const struct hf_operation *operation)
{
    return hf_may_act(core) && (!operation || hf_group_is_recorded(core, operation->order) ||
                                HF_PLANTED(OPERATION_JOB_EARLY));
}

static bool is_due(const struct hf_state *state, const struct hf_operation *operation, uint16_t i)
{
    const struct hf_operation_step *step = hf_operation_step(operation);
    const struct hf_part *part = &state->instances[i].part;
    if (operation->state != HF_OPERATION_RUNNING)
        return false;
    if (step->action == HF_DO_LEADER_JOB)
        return hf_copy_leader(state, i) == i && state->instances[i].phase == HF_ONLINE &&
               hf_copy_acts_as(state, i) != HF_COPY_FOLLOWS &&
               !(state->instances[hf_copy_root(state, i)].part.flags & HF_PART_DONE);
    return (step->action == HF_DO_MEMBER_JOB || step->action == HF_DO_REPLACE) &&
           part->role & step->roles && !(part->flags & HF_PART_DONE);
}

/* A cleanup that an earlier operation has left comes first. One that depends on the outcome of
 * this operation waits for it. */
bool hf_core_member_job(const struct hf_core *core, uint16_t instance, struct hf_job *ret)
{
    const struct hf_state *state = &core->state;
    const struct hf_instance_state *one = &state->instances[instance];
    const struct hf_operation *operation = hf_operation_of(state, instance);
    bool ready = hf_is_held(state, instance) ? hf_local_is_stopped(core, instance)
                                             : core->local[instance].phase == HF_ONLINE;
    if (one->owner != core->config.node || one->goal != HF_GOAL_RUN || !ready ||
        core->local[instance].generation != one->generation || !may_work(core, operation))
        return false;
    bool frozen = state->instances[hf_copy_root(state, instance)].part.flags & HF_PART_FROZEN;
    if (one->part.flags & HF_PART_CLEANS && (!frozen || one->part.role)) {
        *ret = (struct hf_job){.name = HF_JOB_CLEANUP, .order = hf_cleanup_order(state, instance)};
        return true;
    }
    if (!operation || !is_due(state, operation, instance))
        return false;
    const struct hf_operation_step *step = hf_operation_step(operation);
    *ret = (struct hf_job){step->name, operation, operation->order,
                           step->traits & HF_TRAIT_SERVES && one->part.role == HF_PART_SOURCE};
    return true;
}

bool hf_core_node_job(const struct hf_core *core, unsigned slot, struct hf_job *ret)
{
    const struct hf_operation *operation = &core->state.operations[slot];
    bool undoing = operation->state == HF_OPERATION_UNDOING;
    if (!hf_operation_is_open(operation) || operation->node != core->config.node ||
        operation->done || hf_operation_step(operation)->action != HF_DO_NODE_JOB ||
        !may_work(core, operation))
        return false;
    *ret = (struct hf_job){undoing ? HF_JOB_UNDO : hf_operation_step(operation)->name, operation,
                           operation->order, false};
    return true;
}
