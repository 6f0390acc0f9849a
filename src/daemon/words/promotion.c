/* promotion.c - finds the cause of a promotion and the start of its outage in history. */
#include "daemon/words/promotion.h"

#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "daemon/words/group.h"
#include "daemon/words/history.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

bool hf_reason_is_promotion(uint16_t code)
{
    return code == HF_REASON_PROMOTED || code == HF_REASON_PROMOTED_UNSAFE ||
           code == HF_REASON_PROMOTED_UNPROVED || code == HF_REASON_PROMOTED_CONFLICT;
}

void hf_own_reason_text(const struct hf_reason *reason, const struct hf_spec *spec,
                        uint16_t instance, char *text, size_t room)
{
    bool again = reason->instance == instance;
    bool removed =
        reason->instance < HF_INSTANCES_MAX && hf_spec_is_group(&spec->instances[reason->instance]);
    if (reason->code == HF_REASON_PROMOTED && again)
        (void)snprintf(text, room,
                       "the member became the primary again and has every acknowledged commit");
    else if (reason->code == HF_REASON_PROMOTED_UNSAFE && (again || removed))
        (void)snprintf(text, room,
                       "the member became the primary%s; an administrator accepted that commits "
                       "might be missing",
                       again ? " again" : "");
    else
        (void)hf_reason_text(reason, spec, text, room);
    if (reason->code == HF_REASON_PROMOTED && instance < HF_INSTANCES_MAX &&
        hf_engine(spec->instances[instance].engine.type)->is & HF_KILL_COMMITS)
        (void)snprintf(text + strlen(text), room - strlen(text),
                       ", unless KILL ended a commit's wait for the replica");
}

json_t *hf_own_reason_json(const struct hf_reason *reason, const struct hf_spec *spec,
                           uint16_t instance)
{
    char text[HF_ERROR_TEXT_MAX];
    json_t *json = hf_json_reason(reason, spec);
    if (hf_reason_is_promotion(reason->code)) {
        hf_own_reason_text(reason, spec, instance, text, sizeof(text));
        (void)json_object_set_new(json, "text", hf_control_text(text));
    }
    return json;
}

json_t *hf_own_cause_json(const struct hf_reason *cause, const struct hf_spec *spec,
                          uint16_t instance)
{
    return hf_reason_is_promotion(cause->code) ? hf_own_reason_json(cause, spec, instance)
                                               : hf_json_cause(cause, spec);
}

static uint64_t oldest_of(const struct hf_state *state)
{
    return state->history_count > HF_HISTORY_MAX ? state->history_count - HF_HISTORY_MAX : 0;
}

static bool is_start(const struct hf_history_record *record)
{
    return record->type == HF_CHANGE_ASSIGN || record->type == HF_CHANGE_RESTART;
}

static bool interrupts(const struct hf_history_record *record)
{
    return is_start(record) || record->type == HF_CHANGE_PHASE ||
           record->type == HF_CHANGE_GOAL_STOP || record->type == HF_CHANGE_CLEARED ||
           (record->type == HF_CHANGE_COPY && record->phase == HF_COPY_GIVE_WAY);
}

static bool is_change(const struct hf_history_record *record, enum hf_copy_change what)
{
    return record->type == HF_CHANGE_COPY && record->phase == what;
}

/* A former primary can be online as a replica before the election, and a promoted member can fail
 * before it serves. Neither ends the outage of a replicated instance. */
static void trace_group(const struct hf_state *state, uint64_t n, struct hf_promotion *ret)
{
    uint16_t former = ret->former;
    bool was_primary = false;
    while (n-- > oldest_of(state)) {
        const struct hf_history_record *record = &state->history[n % HF_HISTORY_MAX];
        ret->served_ms = record->wall_ms;
        if (record->instance != former)
            continue;
        if (record->type == HF_CHANGE_WANTED &&
            record->reason.code == HF_REASON_REQUESTED_OFFLINE) {
            ret->undated = true;
            return;
        }
        if (is_change(record, HF_COPY_PROMOTE)) {
            former = record->reason.instance;
            was_primary = false;
        }
        was_primary |= is_change(record, HF_COPY_VACATE) || is_change(record, HF_COPY_GIVE_WAY);
        if (!was_primary || !(interrupts(record) || is_change(record, HF_COPY_VACATE)))
            continue;
        if (record->type == HF_CHANGE_PHASE && record->phase == HF_ONLINE)
            return;
        ret->lost_ms = record->wall_ms;
        ret->undated |= hf_history_undated(state, n);
        if (record->reason.code != HF_REASON_NONE)
            ret->cause = record->reason;
        if (hf_history_missed_cold_start(state, n)) {
            ret->undated = true;
            ret->cause = hf_reason_make(HF_REASON_COLD_START);
        }
    }
}

bool hf_promotion_at(const struct hf_state *state, uint64_t n, struct hf_promotion *ret)
{
    const struct hf_history_record *record = &state->history[n % HF_HISTORY_MAX];
    if (record->type != HF_CHANGE_COPY || record->phase != HF_COPY_PROMOTE ||
        !hf_reason_is_promotion(record->reason.code))
        return false;
    *ret = (struct hf_promotion){.record = n,
                                 .planned = record->choice.code == HF_REASON_FOLLOWS_NOW,
                                 .former = record->reason.instance,
                                 .from = HF_NODE_NONE,
                                 .served_ms = record->wall_ms,
                                 .lost_ms = record->wall_ms};
    if (hf_is_group(state, ret->former)) { /* a forced quorum removed the primary */
        ret->undated = true;
        return true;
    }
    if (hf_is_member(state, ret->former)) {
        ret->from = hf_member_node(&state->spec.instances[ret->former]);
        trace_group(state, n, ret);
        return true;
    }
    while (n-- > oldest_of(state)) {
        record = &state->history[n % HF_HISTORY_MAX];
        ret->served_ms = record->wall_ms;
        if (record->instance != ret->former || !interrupts(record))
            continue;
        if (record->type == HF_CHANGE_PHASE && record->phase == HF_ONLINE)
            break;
        ret->lost_ms = record->wall_ms;
        /* A server can exit of a lost disk before the disk check notices the loss. */
        if (record->reason.code != HF_REASON_NONE && ret->cause.code != HF_REASON_GIVES_WAY)
            ret->cause = record->reason;
        if (record->node2 != HF_NODE_NONE)
            ret->from = record->node2;
    }
    return true;
}

bool hf_promotion_before(const struct hf_state *state, uint16_t instance, uint64_t n,
                         struct hf_promotion *ret)
{
    bool started = false;
    while (n-- > oldest_of(state)) {
        const struct hf_history_record *record = &state->history[n % HF_HISTORY_MAX];
        if (record->instance != instance)
            continue;
        if (is_change(record, HF_COPY_PROMOTE))
            return hf_promotion_at(state, n, ret);
        bool requested = record->type == HF_CHANGE_WANTED && record->reason.code != HF_REASON_RETRY;
        if (started && ((record->type == HF_CHANGE_PHASE && record->phase == HF_ONLINE) ||
                        requested || record->type == HF_CHANGE_COPY))
            return false;
        started |= is_start(record);
    }
    return false;
}
