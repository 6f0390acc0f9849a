/*
 * local_inspect.c - after its start a daemon finds out what of an instance is here.
 *
 * Happy path: the inspection answers twice, with what the kernel knows (processes, address,
 * mounts), then with what the disks say. What runs whole and is ours is adopted, a planned stop
 * goes on; other remains are removed. Failure modes: it fails, hangs or never answers. Until it
 * has, the instance counts as serving, with the duties of one that does. It is waited for as long
 * as a silent disk would be, from when it may have had its turn, and not beyond the time to stop
 * without quorum. Then all that may be here is taken to be here, and has failed.
 */
#include "base/assert.h"
#include "base/planted.h"
#include "core/actions.h"
#include "core/inside.h"
#include "core/local.h"
#include "core/local_health.h"
#include "core/maintenance.h"
#include "core/replication/local.h"

#define INSPECT_MS 10000u
#define USUAL_MS 1000u /* it takes less where it can come to its end */

static void note_found(struct hf_local *local, const struct hf_event_step *step)
{
    local->mounted = step->mounted;
    local->address_up = step->address_up;
    local->engine_up = step->engine_running;
    local->companions_up = step->companions_up;
}

/* In maintenance mode the server may be stopped. A mount or an address shows that the node has not
 * rebooted since the instance was started. */
static bool is_held_for_maintenance(const struct hf_core *core, uint16_t i,
                                    const struct hf_event_step *step)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    bool needs_address =
        hf_copy_has_address(&core->state, i) && state->copy.role != HF_COPY_FOLLOWS;
    return state->maintenance != HF_MAINTENANCE_OFF && state->phase == HF_ONLINE &&
           (core->state.spec.instances[i].disk_count ? step->mounted : step->address_up) &&
           (step->address_up || !needs_address);
}

static void adopt_or_not(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    struct hf_local *local = &core->local[i];
    const struct hf_instance_state *state = &core->state.instances[i];
    const struct hf_instance_spec *spec = &core->state.spec.instances[i];
    bool reserves = hf_spec_keyed(&core->state.spec, i);
    local->inspected = true;
    local->retry_ms = 0;
    local->report = true;
    local->acquired = step->generation || step->key_held;
    local->generation = step->generation;
    note_found(local, step);
    if (reserves && !step->generation && (step->mounted || step->engine_running)) {
        local->fenced = true; /* somebody took the disk while no daemon was here to see it */
        local->status = HF_STEP_KEY_LOST;
        local->stop_by_ms = core->now_ms + core->state.spec.cluster.quorum_loss_stop_ms;
        return;
    }
    /* Also what is not adopted, and stops only when somebody says so, ends when its key is gone. */
    if (local->mounted || local->engine_up)
        hf_local_watch(core, i);
    bool whole = step->engine_running && (step->mounted || !spec->disk_count) &&
                 (step->key_held || !reserves) &&
                 (step->address_up || !hf_copy_has_address(&core->state, i));
    whole |= is_held_for_maintenance(core, i, step) && (step->key_held || !reserves);
    /* A member's server from before its latest assignment may be a deposed primary. */
    if (hf_spec_is_member(spec) && !HF_PLANTED(DEPOSED_ADOPTED))
        whole &= local->ordered != state->generation &&
                 (state->phase == HF_ONLINE || state->phase == HF_RECOVERING);
    if (state->owner != core->config.node || (reserves && step->generation != state->generation))
        return;
    if (!whole || state->goal != HF_GOAL_RUN) {
        local->inherited = (local->mounted || local->engine_up) && (step->key_held || !reserves) &&
                           local->ordered != state->generation;
        if (local->inherited)
            local->generation = state->generation;
        return;
    }
    HF_ASSERT(!reserves || local->acquired); /* I7: what is adopted has its key */
    local->generation = local->ordered = state->generation;
    local->attempt = state->attempt;
    local->done = HF_DONE_ALL;
    local->engine_up = true;
    local->mounted |= hf_spec_is_member(spec); /* its stop writes the final data stamp */
    hf_local_copy_adopted(core, i);
    hf_local_move(core, i, HF_ADOPT);
    hf_local_watch(core, i);
}

/* A slow node looks at many one after another: while some answer, the others are not overdue. */
static void one_has_answered(struct hf_core *core)
{
    for (uint16_t i = 0; i < core->state.instance_end && !HF_PLANTED(UNSEEN_BEFORE_ITS_TURN); i++) {
        struct hf_local *local = &core->local[i];
        if (local->asked_ms && !local->inspected && !local->glimpsed)
            local->patient_ms = local->turn_ms = core->now_ms;
    }
}

void hf_local_found(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    struct hf_local *local = &core->local[i];
    if (local->inspected) {
        hf_local_reinspected(core, i, step);
        return;
    }
    HF_ASSERT(local->phase == HF_OFFLINE);
    if (step->status == HF_STEP_OK && !local->glimpsed)
        one_has_answered(core);
    if (step->status != HF_STEP_OK) {
        local->retry_ms = core->now_ms + HF_CLEAN_RETRY_MS;
        local->report |= !local->doubt;
        local->doubt = true;
    } else if (step->more) {
        local->glimpsed = true;
        note_found(local, step);
    } else {
        adopt_or_not(core, i, step);
    }
}

static bool seems_here(const struct hf_local *local)
{
    return !local->glimpsed || local->mounted || local->engine_up;
}

/* Hardly here. To stop it unseen would only hold up the node, and the watchdog covers it. */
static bool is_anothers(const struct hf_core *core, uint16_t i)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    uint8_t self = core->config.node;
    return core->config.watchdog && state->owner != self && state->heir != self;
}

/* The disks' answer is needed only to go on serving. */
static uint64_t waited_for_until(const struct hf_core *core, uint16_t i)
{
    const struct hf_local *local = &core->local[i];
    if (core->quorum_lost_ms) {
        bool waits = is_anothers(core, i) && !HF_PLANTED(UNSEEN_OTHERS_FIRST);
        uint64_t duty = hf_local_duty_starts(core);
        uint64_t usual = (waits && local->turn_ms ? local->turn_ms : local->asked_ms) + USUAL_MS;
        if (HF_PLANTED(UNSEEN_HAS_NO_DUTY))
            return UINT64_MAX;
        return duty > usual ? duty : usual;
    }
    if (HF_PLANTED(UNSEEN_WAITED_FOR))
        return UINT64_MAX;
    bool mine = core->state.instances[i].owner == core->config.node;
    bool needed = !local->glimpsed || (mine && seems_here(local));
    return local->patient_ms + (needed ? INSPECT_MS : USUAL_MS);
}

/* The owner says that it has failed, so that another node takes it while it may hang here. */
static void fail_unseen(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    const struct hf_instance_state *state = &core->state.instances[i];
    local->generation = state->generation;
    local->attempt = state->attempt;
    hf_local_watch(core, i);
    if (state->goal != HF_GOAL_RUN)
        return;
    if (local->glimpsed && core->state.spec.instances[i].disk_count)
        hf_local_fail(core, i, HF_STEP_DISK_IO,
                      "the disk has not responded since holdfastd started");
    else
        hf_local_fail(core, i, HF_STEP_TIMEOUT,
                      "holdfastd could not determine the state of the instance after starting");
}

static void take_for_running(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    hf_emit_cancel(core, &local->main.id);
    local->inspected = local->report = true;
    local->retry_ms = 0;
    local->acquired = seems_here(local);
    local->unseen = !local->glimpsed;
    if (local->unseen) {
        local->mounted = local->address_up = local->engine_up = local->companions_up = true;
        local->stop_by_ms = core->now_ms + core->state.spec.cluster.quorum_loss_stop_ms;
    }
    bool mine = core->state.instances[i].owner == core->config.node;
    if (!core->quorum_lost_ms && mine && local->acquired)
        fail_unseen(core, i);
}

bool hf_local_inspected(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    if (local->inspected)
        return true;
    if (!local->asked_ms)
        local->asked_ms = local->patient_ms = core->now_ms ? core->now_ms : 1;
    uint64_t until = waited_for_until(core, i);
    if (core->now_ms >= until) {
        take_for_running(core, i);
        return true;
    }
    hf_wake_at(core, until);
    if (local->retry_ms > core->now_ms)
        hf_wake_at(core, local->retry_ms);
    else if (!local->main.id)
        hf_local_submit(core, i, &local->main, HF_STEP_INSPECT, INSPECT_MS);
    return false;
}
