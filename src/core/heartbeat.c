/*
 * heartbeat.c - the signs of life on the shared disks: who writes them here, and whose are watched.
 *
 * Happy path: what is online here has a stream that writes its heartbeat; where that stands on the
 * disk is told to all. Whoever is next in line for an instance (heir.c) has a stream that reads it,
 * and hears when the owner is dead by all signs (docs/internals/heartbeat.md).
 * Failure modes: a stream ends by itself - another one is begun after a while; until then there is
 * no second sign, and corosync says who is dead.
 */
#include "core/heartbeat.h"
#include "base/assert.h"
#include "core/actions.h"
#include "core/await.h"
#include "core/early.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/shot.h"

#define HEARTBEAT_RETRY_MS 5000u /* a stream of heartbeats that ended is begun again */

static bool has_file_system(const struct hf_instance_spec *spec)
{
    for (unsigned d = 0; d < spec->disk_count; d++) {
        if (spec->disks[d].mount[0])
            return true;
    }
    return false;
}

/* Of an instance that is online here. */
void hf_heartbeat_run(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    uint32_t interval_ms = core->state.spec.cluster.heartbeat_ms;
    HF_ASSERT(local->phase == HF_ONLINE); /* nobody else speaks for its disks */
    if (local->beat_id || !interval_ms || !has_file_system(&core->state.spec.instances[i]))
        return;
    if (core->now_ms < local->beat_retry_ms) {
        hf_wake_at(core, local->beat_retry_ms);
        return;
    }
    local->beat_id = hf_emit_step(core, HF_STEP_HEARTBEAT, i, 0, interval_ms);
}

void hf_heartbeat_end(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    hf_emit_cancel(core, &local->beat_id);
    local->report |= local->place != 0;
    local->place = 0;
    local->beat_retry_ms = 0;
}

void hf_heartbeat_said(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    struct hf_local *local = &core->local[i];
    uint64_t place = step->status == HF_STEP_OK ? step->place : 0;
    local->report |= place != local->place;
    local->place = place;
    if (step->more)
        return;
    local->beat_id = 0;
    local->beat_retry_ms = core->now_ms + HEARTBEAT_RETRY_MS;
}

/* Where the owner's heartbeat stands, when this node is next in line; else 0. */
static uint64_t place_to_watch(const struct hf_core *core, uint16_t i)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    const struct hf_report *report = &core->reports[i];
    /* Who would switch the owner off looks at all that it runs. */
    bool heir = hf_spec_reserves(&core->state.spec, i) ? core->heir[i] == core->config.node
                                                       : core->inherits & hf_bit(state->owner);
    bool next = heir && state->owner != core->config.node && hf_owner_stands(core, state->owner);
    bool told = next && (core->report_node[i] == state->owner || hf_awaited(core, state->owner));
    bool runs = state->phase == HF_ONLINE && state->goal == HF_GOAL_RUN &&
                report->generation == state->generation;
    return told && runs && core->synced_self ? report->place : 0;
}

void hf_heir_watch(struct hf_core *core, uint16_t i)
{
    struct hf_heir_watch *heir = &core->local[i].heir;
    const struct hf_instance_state *state = &core->state.instances[i];
    uint64_t place = place_to_watch(core, i), version = core->state.config_version;
    bool same = heir->owner == state->owner && heir->generation == state->generation &&
                heir->place == place && heir->version == version && heir->beside == core->beside;
    if (heir->id && !same)
        hf_emit_cancel(core, &heir->id);
    if (heir->id || !place)
        return;
    if (core->now_ms < heir->retry_ms) {
        hf_wake_at(core, heir->retry_ms);
        return;
    }
    heir->id =
        hf_emit_step(core, HF_STEP_HEARTBEAT_WATCH, i, 0, core->state.spec.cluster.heartbeat_ms);
    struct hf_action *action = &core->out->list[core->out->count - 1];
    action->node = heir->owner = state->owner;
    action->generation = heir->generation = state->generation;
    action->place = heir->place = place;
    heir->version = version;
    heir->beside = core->beside;
    heir->dead_ms = 0;
}

void hf_heir_said(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    struct hf_heir_watch *heir = &core->local[i].heir;
    if (!step->more) {
        heir->id = 0;
        heir->retry_ms = core->now_ms + HEARTBEAT_RETRY_MS;
    }
    if (step->status == HF_STEP_SLOW && step->silent_ms)
        hf_early_without_path(core, i, (uint32_t)step->silent_ms);
    if (step->status != HF_STEP_NO_ANSWER || hf_await_bears(core, i, step->silent_ms))
        return;
    if (hf_spec_reserves(&core->state.spec, i))
        hf_early_begin(core, i, (uint32_t)step->silent_ms);
    else
        hf_shot_consider(core, i, step);
}

bool hf_core_beside(const struct hf_core *core, uint16_t *ret_instance, uint64_t *ret_place)
{
    *ret_instance = (uint16_t)((core->beside & 0xffff) - 1);
    *ret_place = core->beside >> 16;
    return core->beside;
}
