/*
 * local_stamp.c - the owner checks the data stamp after a mount, and advances it when the instance
 * comes online, periodically, and after a clean stop. A failed write only leaves the record as it
 * is.
 */
#include <string.h>

#include "base/planted.h"
#include "core/actions.h"
#include "core/inside.h"
#include "core/local.h"
#include "core/stamp.h"

#define GENERATION_SHIFT 24U
#define FINAL_WRITE_MS 2000U

/* Starting from the generation outranks stamps that an earlier owner wrote but never reported. */
static uint64_t next_value(const struct hf_core *core, uint16_t i)
{
    uint64_t first = (uint64_t)core->local[i].generation << GENERATION_SHIFT;
    uint64_t recorded = core->state.instances[i].stamp.value;
    return (first > recorded ? first : recorded) + 1;
}

uint64_t hf_local_stamp_request(struct hf_core *core, uint16_t i, uint8_t step)
{
    struct hf_local_stamp *stamp = &core->local[i].stamp;
    if (step != HF_STEP_MOUNT)
        return step == HF_STEP_STAMP ? next_value(core, i) : 0;
    memset(stamp, 0, sizeof(*stamp));
    if (hf_spec_has_data(&core->state.spec.instances[i]))
        stamp->expected = hf_stamp_expected(&core->state, i);
    return stamp->expected;
}

static void report(struct hf_local *local, uint64_t value)
{
    local->stamp.generation = local->generation;
    local->stamp.value = value;
    local->report = true;
}

bool hf_local_stamp_admit(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    const struct hf_stamp_state *recorded = &core->state.instances[i].stamp;
    struct hf_local *local = &core->local[i];
    uint64_t found = step->unstamped && !recorded->relocated ? 0 : step->stamp;
    if (found >= local->stamp.expected || HF_PLANTED(STAMP_IGNORED))
        return true;
    local->stamp.unchecked = !recorded->accept_older && hf_is_held(&core->state, i);
    if (!recorded->accept_older)
        return local->stamp.unchecked;
    local->stamp.older = true;
    report(local, found);
    return true;
}

bool hf_local_stamp_waits(const struct hf_core *core, uint16_t i)
{
    const struct hf_local *local = &core->local[i];
    return local->stamp.older &&
           core->state.instances[i].stamp.older_generation != local->generation;
}

void hf_local_stamp_run(struct hf_core *core, uint16_t i)
{
    struct hf_local_stamp *stamp = &core->local[i].stamp;
    if (core->state.format < HF_FORMAT_THIRD || !hf_spec_has_data(&core->state.spec.instances[i]) ||
        stamp->id || (HF_PLANTED(STAMP_ONLY_AT_START) && stamp->next_ms))
        return;
    stamp->final_due = !HF_PLANTED(STAMP_NOT_AT_STOP);
    /* Without a deadline, a frozen file system blocks one worker and not one per interval. */
    if (core->now_ms >= stamp->next_ms)
        stamp->id = hf_emit_step(core, HF_STEP_STAMP, i, 0, 0);
    else
        hf_wake_at(core, stamp->next_ms);
}

bool hf_local_stamp_finish(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    bool due =
        local->stamp.final_due && local->done & HF_DONE_MOUNT && !local->kill && !local->stop_by_ms;
    local->stamp.final_due = false;
    if (due)
        hf_local_submit(core, i, &local->main, HF_STEP_STAMP, FINAL_WRITE_MS);
    return due;
}

void hf_local_stamp_written(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    struct hf_local *local = &core->local[i];
    local->stamp.id = 0;
    /* All owners write at the same wall clock time, so that they share a journal sync. */
    local->stamp.next_ms =
        core->now_ms + HF_STAMP_INTERVAL_MS - core->wall_ms % HF_STAMP_INTERVAL_MS;
    if (step->status == HF_STEP_OK)
        report(local, step->stamp);
    else if (HF_PLANTED(STAMP_RECORDED_UNWRITTEN))
        report(local, next_value(core, i));
}
