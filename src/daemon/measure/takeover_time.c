#include "daemon/measure/takeover_time.h"

/* Since when nothing but a fence that comes by itself was waited for. */
static uint64_t fencing_since_ms(const struct hf_state *state, uint16_t instance)
{
    const struct hf_takeover *takeover = &state->instances[instance].takeover;
    uint64_t since_ms = takeover->decided_ms, count = state->history_count;
    for (uint64_t back = 1; back <= count && back <= HF_HISTORY_MAX; back++) {
        const struct hf_history_record *record = &state->history[(count - back) % HF_HISTORY_MAX];
        uint16_t code = record->reason.code;
        if (record->wall_ms < takeover->noticed_ms)
            break;
        if (record->type != HF_CHANGE_PHASE || record->instance != instance ||
            record->phase != HF_STRANDED || record->wall_ms > since_ms)
            continue;
        if (code != HF_REASON_WAITS_FENCE && code != HF_REASON_WAITS_POWER)
            break;
        since_ms = record->wall_ms;
    }
    return since_ms;
}

uint64_t hf_takeover_time_ms(const struct hf_state *state, uint16_t instance, uint64_t outage_ms)
{
    const struct hf_takeover *takeover = &state->instances[instance].takeover;
    bool gone = takeover->cause.code == HF_REASON_NODE_LOST ||
                takeover->cause.code == HF_REASON_HEARTBEAT_STOPPED;
    if (!gone || takeover->from == takeover->to)
        return HF_RECOVERY_UNKNOWN;
    uint64_t since_ms = fencing_since_ms(state, instance);
    uint64_t less_ms = takeover->timings[HF_TIMING_ENGINE];
    if (since_ms > takeover->noticed_ms + HF_TAKEOVER_DECIDING_MS)
        less_ms += since_ms - takeover->noticed_ms;
    return outage_ms > less_ms ? outage_ms - less_ms : HF_RECOVERY_UNKNOWN;
}
