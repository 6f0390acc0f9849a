/* local_maintenance.c - the owner's part of maintenance mode and of requested restarts. */
#include <string.h>

#include "base/planted.h"
#include "core/actions.h"
#include "core/inside.h"
#include "core/local.h"
#include "core/local_health.h"
#include "core/maintenance.h"
#include "core/membership.h"

#define INSPECT_MS 10000U

bool hf_local_unsupervised(const struct hf_core *core, uint16_t instance)
{
    return core->state.instances[instance].maintenance != HF_MAINTENANCE_OFF &&
           core->local[instance].reinspection != HF_REPORT_SUPERVISED &&
           !HF_PLANTED(MAINTENANCE_SUPERVISED);
}

void hf_local_maintenance(struct hf_core *core, uint16_t instance)
{
    struct hf_local *local = &core->local[instance];
    if (core->state.instances[instance].maintenance != HF_MAINTENANCE_ENDING) {
        local->report |= local->reinspection != 0;
        local->reinspection = 0;
    } else if (local->phase == HF_ONLINE && !local->reinspection && !local->main.id) {
        hf_local_submit(core, instance, &local->main, HF_STEP_INSPECT, INSPECT_MS);
    }
}

void hf_local_reinspected(struct hf_core *core, uint16_t instance, const struct hf_event_step *step)
{
    struct hf_local *local = &core->local[instance];
    if (step->more || local->phase != HF_ONLINE)
        return;
    bool usable = step->status == HF_STEP_OK && step->engine_running && !step->needs_restart;
    local->reinspection = usable ? HF_REPORT_SUPERVISED : HF_REPORT_NEEDS_RESTART;
    local->report = true;
    /* Symptoms from the maintenance period do not count. */
    hf_emit_cancel(core, &local->probe_id);
    hf_emit_cancel(core, &local->disk_id);
    hf_local_watch(core, instance);
}

void hf_local_leave_online(struct hf_core *core, uint16_t instance)
{
    struct hf_local *local = &core->local[instance];
    local->early.generation = 0;
    local->announce_ms = 0;
    memset(local->timings, 0, sizeof(local->timings));
    hf_local_unwatch(core, instance);
    hf_emit_cancel(core, &local->resize_id);
    hf_local_move(core, instance, HF_RESTART);
}

bool hf_local_restart_requested(struct hf_core *core, uint16_t instance)
{
    struct hf_local *local = &core->local[instance];
    const struct hf_instance_state *state = &core->state.instances[instance];
    if (local->attempt == state->attempt || local->generation != state->generation ||
        !hf_restart_is_planned(state->takeover.cause.code))
        return false;
    if (local->main.id || local->side.id || !hf_may_act(core))
        return true;
    local->attempt = state->attempt;
    hf_local_leave_online(core, instance);
    hf_local_submit(core, instance, &local->main, HF_STEP_ENGINE_STOP,
                    core->state.spec.instances[instance].stop_timeout_ms);
    return true;
}
