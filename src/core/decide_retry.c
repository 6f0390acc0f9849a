/*
 * decide_retry.c - after failures: when it is tried again, and where it goes back to.
 *
 * What could run nowhere may run again soon: a full disk is emptied, an array comes back. So it is
 * tried after a minute, and each time after as long as it has not been well by then: one, two, four
 * minutes, up to the time that the file states; at once, when a node has again what it lacked. What
 * fails where it was moved goes back. Nothing is tried while a person repairs its disk.
 */
#include "base/planted.h"
#include "core/case.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/lacks.h"

#define FIRST_MS 60000u
#define FIRST_DISK_MS 5000u
#define WELL_MS 600000u /* one that ran so long was well; one that fails again sooner was not */

/* A disk that nobody reaches is most often back within seconds, when a switch of its network is; so
 * is one that somebody has mounted. */
static bool lacks_disk(const struct hf_case *v)
{
    uint16_t why = v->state->reason.code;
    if (hf_spec_is_member(v->spec))
        return true; /* no other node can run it, so it is retried as promptly */
    return why == HF_REASON_DISK_LOST || why == HF_REASON_DISK_MISSING ||
           why == HF_REASON_MOUNT_FAILED;
}

/* Its trouble began a pause before it was first tried again, however briefly it had served. */
static uint64_t not_before_trouble(const struct hf_case *v, uint64_t since, uint64_t first_try)
{
    if (!first_try)
        return v->core->wall_ms;
    return first_try > since + FIRST_MS ? first_try - FIRST_MS : since;
}

/* By its history; as long as that reaches back. What ended for its disk was well until then. */
static uint64_t unwell_since(const struct hf_case *v)
{
    uint64_t well_ms = lacks_disk(v) ? 0 : WELL_MS;
    const struct hf_state *state = &v->core->state;
    uint64_t kept = state->history_count < HF_HISTORY_MAX ? state->history_count : HF_HISTORY_MAX;
    uint64_t since = v->core->wall_ms, first_try = 0;
    for (uint64_t k = 1; k <= kept; k++) {
        const struct hf_history_record *record =
            &state->history[(state->history_count - k) % HF_HISTORY_MAX];
        if (record->instance != v->i)
            continue;
        bool online = record->type == HF_CHANGE_PHASE && record->phase == HF_ONLINE;
        uint16_t why = record->reason.code;
        bool asked =
            record->type == HF_CHANGE_WANTED && why != HF_REASON_RETRY && why != HF_REASON_MENDED;
        if (asked || (online && since >= record->wall_ms + well_ms))
            return not_before_trouble(v, since, first_try);
        since = record->wall_ms < since ? record->wall_ms : since;
        if (record->type == HF_CHANGE_WANTED)
            first_try = since;
    }
    /* Where many fail at once it reaches back no further than their last try. */
    uint64_t oldest = state->history[(state->history_count - kept) % HF_HISTORY_MAX].wall_ms;
    bool full = kept == HF_HISTORY_MAX && v->core->wall_ms < oldest + WELL_MS;
    return full && v->core->wall_ms > WELL_MS ? v->core->wall_ms - WELL_MS
                                              : not_before_trouble(v, since, first_try);
}

static uint64_t first_pause(const struct hf_case *v)
{
    return lacks_disk(v) && !HF_PLANTED(DISK_RETRY_LATE) ? FIRST_DISK_MS : FIRST_MS;
}

uint64_t hf_case_retry_at(const struct hf_case *v)
{
    uint64_t pause = v->core->wall_ms - unwell_since(v), most = v->spec->failure.retry_ms;
    uint64_t least = first_pause(v);
    if (pause < least)
        pause = least;
    if (HF_PLANTED(RETRY_LATE))
        pause = most;
    return v->core->wall_ms + (pause < most ? pause : most);
}

bool hf_case_repair(const struct hf_case *v)
{
    uint8_t node = hf_lacks_repair(v->core, v->i);
    bool said = v->state->reason.code == HF_REASON_REPAIR;
    if (node == HF_NODE_NONE && said) {
        struct hf_change change = hf_case_change(v, HF_CHANGE_WANTED, HF_REASON_RETRY);
        change.flags = HF_FLAG_ON;
        hf_propose(v->proposal, &change);
    } else if (node != HF_NODE_NONE && (!said || v->state->reason.node != node)) {
        struct hf_change change = hf_case_change(v, HF_CHANGE_PHASE, HF_REASON_REPAIR);
        change.reason.node = node;
        change.phase = HF_STRANDED;
        change.number = v->core->wall_ms; /* it is due: no later time is promised */
        hf_propose(v->proposal, &change);
    }
    return said || node != HF_NODE_NONE;
}

uint8_t hf_goes_back_to(const struct hf_instance_state *state)
{
    const struct hf_takeover *takeover = &state->takeover;
    uint16_t cause = takeover->cause.code;
    bool moved = cause == HF_REASON_REQUESTED_MOVE || cause == HF_REASON_FAILBACK ||
                 cause == HF_REASON_PATCH_TRIES || cause == HF_REASON_PATCH_HOME;
    bool failed = hf_reason_is_failure(state->reason.code);
    return moved && failed && !takeover->online_ms ? takeover->from : (uint8_t)HF_NODE_NONE;
}
