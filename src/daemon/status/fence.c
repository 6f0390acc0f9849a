/*
 * fence.c - what was tried to switch off the node that an instance had: for `why`.
 *
 * It goes by the history: everything about that node's power from when it was last up before the
 * takeover until it was up again. What is older than the history that is kept is left out.
 */
#include <stdio.h>

#include "base/error.h"
#include "daemon/status/status.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

/* A planned move fences nobody, whatever became of that node later. */
static uint8_t fenced_node(const struct hf_instance_state *now)
{
    if (now->phase != HF_ONLINE)
        return now->last_owner;
    return hf_takeover_planned(&now->takeover) ? HF_NODE_NONE : now->takeover.from;
}

/* Without reservations, an early takeover begins when the fence device answers
 * (core/early_power.c). The cluster records that answer later, after the membership has changed. */
static bool began_takeover(const struct hf_state *state, uint16_t instance,
                           const struct hf_reason *result)
{
    const struct hf_takeover *takeover = &state->instances[instance].takeover;
    return (result->code == HF_REASON_POWER_IS_OFF || result->code == HF_REASON_POWER_WAS_OFF) &&
           result->node2 == takeover->to && takeover->cause.code == HF_REASON_HEARTBEAT_STOPPED &&
           !hf_spec_reserves(&state->spec, instance);
}

/* What came of the last attempt, and what is tried next. */
static json_t *attempt_json(const struct hf_state *state, const struct hf_history_record *record,
                            uint64_t latest_ms)
{
    char came[HF_ERROR_TEXT_MAX], next[HF_ERROR_TEXT_MAX], text[2 * HF_ERROR_TEXT_MAX + 2];
    (void)hf_reason_text(&record->reason, &state->spec, came, sizeof(came));
    (void)hf_reason_text(&record->choice, &state->spec, next, sizeof(next));
    (void)snprintf(text, sizeof(text), "%s%s%s", came, came[0] && next[0] ? "; " : "", next);
    uint64_t time_ms = record->wall_ms < latest_ms ? record->wall_ms : latest_ms;
    return json_pack("{s:I, s:o}", "time_ms", (json_int_t)time_ms, "text", hf_control_text(text));
}

json_t *hf_status_attempts_json(const struct hf_state *state, uint16_t instance)
{
    const struct hf_instance_state *now = &state->instances[instance];
    uint64_t kept = state->history_count < HF_HISTORY_MAX ? state->history_count : HF_HISTORY_MAX;
    uint64_t decided_ms = now->phase == HF_ONLINE ? now->takeover.decided_ms : UINT64_MAX;
    uint64_t latest_ms = UINT64_MAX;
    uint8_t node = fenced_node(now);
    json_t *list = json_array();
    for (uint64_t n = 0; node < HF_NODES_MAX && n < kept; n++) {
        const struct hf_history_record *record =
            &state->history[(state->history_count - 1 - n) % HF_HISTORY_MAX];
        if (record->node != node)
            continue;
        if (record->type == HF_CHANGE_NODE_UP && record->wall_ms <= decided_ms)
            break;
        if (record->type == HF_CHANGE_NODE_UP) {
            (void)json_array_clear(list); /* that was another time */
            latest_ms = UINT64_MAX;
        }
        if (began_takeover(state, instance, &record->reason))
            latest_ms = decided_ms;
        if (record->type == HF_CHANGE_POWER)
            (void)json_array_insert_new(list, 0, attempt_json(state, record, latest_ms));
    }
    return list;
}
