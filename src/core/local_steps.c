/* local_steps.c - what the steps of this node answered. */
#include "base/assert.h"
#include "base/planted.h"
#include "core/boot.h"
#include "core/heartbeat.h"
#include "core/inside.h"
#include "core/local.h"
#include "core/local_companion.h"
#include "core/local_health.h"
#include "core/network.h"
#include "core/power.h"
#include "core/preparation.h"
#include "core/replication/local.h"

#define DISK_RETRY_MS 500u

static void fenced(struct hf_core *core, uint16_t i, const char *text)
{
    struct hf_local *local = &core->local[i];
    if (local->fenced || HF_PLANTED(KEY_LOSS_IGNORED))
        return;
    local->fenced = true;
    local->acquired = false;
    local->stop_by_ms = core->now_ms + core->state.spec.cluster.quorum_loss_stop_ms;
    hf_local_fail(core, i, HF_STEP_KEY_LOST, text);
    HF_ASSERT(local->phase != HF_ONLINE && local->phase != HF_RECOVERING);
    local->status = HF_STEP_KEY_LOST;
}

/* Whether a step that did not say OK may still have left something behind. */
static bool in_doubt(uint8_t status)
{
    return !HF_PLANTED(DOUBT_IGNORED) && (status == HF_STEP_TIMEOUT || status == HF_STEP_FAILED);
}

static void acquired(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    struct hf_local *local = &core->local[i];
    local->timings[HF_TIMING_ACQUIRE] = step->took_ms;
    if (step->status == HF_STEP_OK) {
        local->key = step->preempted;
        local->done |= HF_DONE_ACQUIRE;
        if (local->phase != HF_ACQUIRING)
            return;
        hf_local_move(core, i, HF_ACQUIRED);
        hf_local_watch(core, i);
        return;
    }
    if (step->status == HF_STEP_DISK_MISSING && hf_boot_expects_disk(core, i)) {
        local->acquired = false;
        local->retry_ms = core->now_ms + DISK_RETRY_MS;
        return;
    }
    local->acquired = in_doubt(step->status);
    if (step->status == HF_STEP_BUSY && local->mount_late) /* it came after its unmount */
        local->mounted = true;
    local->found_generation = step->generation;
    hf_local_fail(core, i, step->status, step->text);
}

static void mounted(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    struct hf_local *local = &core->local[i];
    local->timings[HF_TIMING_MOUNT] = step->took_ms;
    HF_ASSERT(local->mounted);                /* as it was noted when it was asked for */
    HF_ASSERT(local->done & HF_DONE_ACQUIRE); /* I8 */
    local->mount_late =
        step->status == HF_STEP_TIMEOUT || (local->mount_late && step->status != HF_STEP_OK);
    if (step->status == HF_STEP_OK) {
        if (hf_local_stamp_admit(core, i, step))
            local->done |= HF_DONE_MOUNT;
        else
            hf_local_fail(core, i, HF_STEP_DATA_OLDER, step->text);
        return;
    }
    local->mounted = in_doubt(step->status);
    if (step->status == HF_STEP_DISK_MISSING && hf_boot_expects_disk(core, i)) {
        local->retry_ms = core->now_ms + DISK_RETRY_MS;
        return;
    }
    hf_local_fail(core, i, step->status, step->text);
}

static void engine_started(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    struct hf_local *local = &core->local[i];
    HF_ASSERT(local->engine_up);
    HF_ASSERT(local->done & HF_DONE_MOUNT && local->done & HF_DONE_ADDRESS);
    local->timings[HF_TIMING_ENGINE] = step->took_ms;
    hf_local_copy_started(core, i, step);
    if (step->status != HF_STEP_OK) {
        hf_local_fail(core, i, step->status, step->text);
        return;
    }
    local->done |= HF_DONE_ENGINE;
    if (local->phase != HF_RECOVERING)
        return;
    hf_local_move(core, i, HF_READY);
    local->early.online_ms = core->wall_ms;
    hf_local_watch(core, i);
}

/* Something could not be removed: the key goes first, then it is tried again. */
static void removal_failed(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    struct hf_local *local = &core->local[i];
    hf_keep_text(local->text, step->text);
    local->kill = true;
    local->report = true;
    if (local->unclean)
        local->retry_ms = core->now_ms + HF_CLEAN_RETRY_MS;
    local->unclean = true;
}

static void removed(struct hf_core *core, uint16_t i, enum hf_step kind,
                    const struct hf_event_step *step)
{
    struct hf_local *local = &core->local[i];
    bool ok = step->status == HF_STEP_OK;
    if (kind == HF_STEP_ENGINE_STOP && local->phase != HF_STOPPING) { /* a requested restart */
        local->timings[HF_TIMING_STOP] = step->took_ms;
        if (!ok) {
            hf_local_fail(core, i, step->status, step->text);
        } else if (hf_is_held(&core->state, i)) {
            local->engine_up = false;
            local->report = true;
        }
        return;
    }
    HF_ASSERT(local->phase == HF_STOPPING); /* nothing is taken from under what is to run */
    local->report = true;
    if (kind == HF_STEP_ENGINE_STOP && !ok) {
        local->kill = true;
        return;
    }
    if (kind == HF_STEP_ENGINE_STOP)
        hf_local_copy_stopped(core, i, step);
    if (kind == HF_STEP_RELEASE) {
        /* A disk that does not answer cannot be written either; its key goes with the next owner.
         */
        local->acquired = !ok && local->mounted && step->status != HF_STEP_KEY_LOST &&
                          step->status != HF_STEP_DISK_IO && step->status != HF_STEP_DISK_MISSING;
        if (local->acquired)
            local->retry_ms = core->now_ms + HF_CLEAN_RETRY_MS;
        return;
    }
    if (kind == HF_STEP_COMPANIONS_STOP && hf_local_companions_stopped(core, i, ok))
        return;
    if (!ok) {
        removal_failed(core, i, step);
        return;
    }
    if (kind == HF_STEP_UNMOUNT)
        local->mounted = false;
    else
        local->engine_up = false;
}

static void stop_advanced(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    bool stopping = core->local[i].phase == HF_STOPPING;
    if (!stopping && !hf_is_held(&core->state, i))
        return;
    core->local[i].report = core->preparation[i].advanced = true;
    if (stopping && step->position && !HF_PLANTED(ARCHIVER_AWAITED))
        hf_local_copy_stopped(core, i, step);
}

static void main_ended(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    enum hf_step kind = (enum hf_step)core->local[i].main.step;
    core->local[i].main.id = 0;
    switch (kind) {
    case HF_STEP_INSPECT:
        hf_local_found(core, i, step);
        return;
    case HF_STEP_ACQUIRE:
        acquired(core, i, step);
        return;
    case HF_STEP_MOUNT:
        mounted(core, i, step);
        return;
    case HF_STEP_ENGINE_START:
        engine_started(core, i, step);
        return;
    case HF_STEP_STAMP:
        hf_local_stamp_written(core, i, step);
        return;
    case HF_STEP_PROMOTE:
        hf_local_promoted(core, i, step);
        return;
    case HF_STEP_ENGINE_STOP:
    case HF_STEP_ENGINE_KILL:
    case HF_STEP_UNMOUNT:
    case HF_STEP_RELEASE:
    case HF_STEP_COMPANIONS_STOP:
        removed(core, i, kind, step);
        return;
    case HF_STEP_KEY_WATCH:
    case HF_STEP_ADDRESS_UP:
    case HF_STEP_ADDRESS_DOWN:
    case HF_STEP_ANNOUNCE:
    case HF_STEP_PROBE:
    case HF_STEP_RESIZE:
    case HF_STEP_DISK_CHECK:
    case HF_STEP_NETWORK:
    case HF_STEP_COMPANIONS:
    case HF_STEP_HEARTBEAT:
    case HF_STEP_HEARTBEAT_WATCH:
    case HF_STEP_POWER_OFF:
    case HF_STEP_POWER_ON:
    case HF_STEP_COPIES:
    case HF_STEP_SOURCE_DISK:
    case HF_STEP_SITE:
    case HF_STEP_PREPARE:
    case HF_STEPS:
        return;
    }
}

static void address_up(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    struct hf_local *local = &core->local[i];
    /* A link can return later than quorum. The daemon warns of an address that stays missing. */
    if (step->status != HF_STEP_OK && local->copy.addresses == HF_ADDRESSES_UNKNOWN) {
        local->retry_ms = core->now_ms + HF_CLEAN_RETRY_MS;
        return;
    }
    local->copy.addresses = HF_ADDRESSES_HELD;
    local->timings[HF_TIMING_ADDRESS] = step->took_ms;
    if (step->status != HF_STEP_OK) {
        local->address_up = local->address_before || in_doubt(step->status);
        hf_local_fail(core, i, HF_STEP_ADDRESS, step->text);
        /* A promoted copy had its own: it is not restarted in place without its source's. */
        local->done &= (uint8_t)~HF_DONE_ADDRESS;
        return;
    }
    local->done |= HF_DONE_ADDRESS;
    local->announces = 0;
    local->announce_ms = core->now_ms + HF_ANNOUNCE_MS;
    local->report = true;
}

static void side_ended(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    struct hf_local *local = &core->local[i];
    enum hf_step kind = (enum hf_step)local->side.step;
    local->side.id = 0;
    if (kind == HF_STEP_ADDRESS_UP) {
        address_up(core, i, step);
    } else if (kind == HF_STEP_ADDRESS_DOWN) {
        local->address_up = step->status != HF_STEP_OK;
        if (local->address_up)
            local->retry_ms = core->now_ms + HF_CLEAN_RETRY_MS;
        local->report = true;
    }
}

/* A watch may say that it rests: its silence counts from then. */
static void key_seen(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    struct hf_local *local = &core->local[i];
    if (step->status == HF_STEP_OK)
        local->key_ok_ms = core->now_ms + step->silent_ms;
    else if (step->status == HF_STEP_KEY_LOST)
        fenced(core, i, step->text);
    else if (step->status == HF_STEP_DISK_IO && core->state.spec.instances[i].health.level >= 3)
        hf_local_fail(core, i, HF_STEP_DISK_IO, step->text);
    if (!step->more)
        local->watch_id = 0;
}

void hf_local_step_event(struct hf_core *core, const struct hf_event_step *step)
{
    uint16_t i = (uint16_t)(step->id & 0xffff);
    if (i == HF_INSTANCE_NONE) {
        hf_network_seen(core, step);
        hf_power_seen(core, step);
    }
    if (i >= HF_INSTANCES_MAX || !step->id)
        return;
    struct hf_local *local = &core->local[i];
    if (step->id == local->main.id) {
        if (!step->more)
            main_ended(core, i, step);
        else if (local->main.step == HF_STEP_INSPECT)
            hf_local_found(core, i, step);
        else if (local->main.step == HF_STEP_ENGINE_START)
            hf_local_copy_started(core, i, step);
        else if (local->main.step == HF_STEP_ENGINE_STOP)
            stop_advanced(core, i, step);
    } else if (step->id == core->preparation[i].id) {
        hf_preparation_replied(core, i, step);
    } else if (step->id == local->side.id) {
        side_ended(core, i, step);
    } else if (step->id == local->watch_id) {
        key_seen(core, i, step);
    } else if (step->id == local->probe_id) {
        hf_local_probed(core, i, step);
    } else if (step->id == local->disk_id) {
        hf_local_written(core, i, step);
    } else if (step->id == local->companion_id) {
        hf_local_companions_seen(core, i, step);
    } else if (step->id == local->resize_id) {
        hf_local_resized(core, i, step);
    } else if (step->id == local->stamp.id) {
        hf_local_stamp_written(core, i, step);
    } else if (step->id == local->beat_id) {
        hf_heartbeat_said(core, i, step);
    } else if (step->id == local->heir.id) {
        hf_heir_said(core, i, step);
    } else if (step->id == local->site.id) {
        hf_site_said(core, i, step);
    } else {
        hf_local_copy_said(core, i, step);
    }
}

void hf_local_exited(struct hf_core *core, uint16_t i, uint32_t generation)
{
    if (i >= HF_INSTANCES_MAX || core->local[i].generation != generation)
        return;
    struct hf_local *local = &core->local[i];
    if (local->phase != HF_ONLINE || core->state.spec.instances[i].health.level < 1)
        return;
    hf_local_fail(core, i, HF_STEP_ENGINE_EXIT, "the server process exited");
    /* A server can exit long after it has stopped serving, as when its crash recovery fails. */
    if (local->phase == HF_FAILED && local->unanswered_ms && !HF_PLANTED(EXIT_BEGINS_OUTAGE))
        local->event_wall_ms -= core->now_ms - local->unanswered_ms;
}
