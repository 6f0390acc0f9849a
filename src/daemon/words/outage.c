/*
 * outage.c - how long an instance was not served, by history.
 *
 * Happy path: one takeover made good for it, and its own time is the answer. Otherwise one that
 * failed, or nobody who could begin one, came before it: then it counts from the first loss. While
 * people want it to be offline nobody waits for it. Where its beginning is not known (late.c) none
 * is stated: it would be too short.
 */
#include "daemon/words/history.h"
#include "daemon/words/promotion.h"

struct past {
    uint64_t lost_ms, wanted_ms; /* wall clock; wanted_ms 0 = it was all the time */
    uint64_t undated_ms;         /* the newest decision on a stop whose time is not known */
    bool undated;
    unsigned starts;
    bool offline;         /* people wanted that, until wanted_ms */
    bool gave_up, served; /* served: before that */
};

static bool is_start(const struct hf_history_record *record)
{
    return record->type == HF_CHANGE_ASSIGN || record->type == HF_CHANGE_RESTART;
}

/* One record before the one that was looked at last. Returns false where the outage began. */
static bool look_back(const struct hf_history_record *record, struct past *past)
{
    bool phase = record->type == HF_CHANGE_PHASE;
    bool online = phase && record->phase == HF_ONLINE;
    bool wanted = record->type == HF_CHANGE_WANTED;
    if (record->type == HF_CHANGE_COPY && record->phase == HF_COPY_PROMOTE && past->starts) {
        past->undated = true; /* how long it was down as a copy says nothing of its clients */
        past->undated_ms = record->wall_ms;
        return false;
    }
    bool offline = wanted && record->reason.code == HF_REASON_REQUESTED_OFFLINE;
    if (offline && past->wanted_ms)
        past->lost_ms = past->wanted_ms;
    /* The oldest record counts: history may have lost that of a stop long ago. */
    past->offline = offline || (wanted && record->reason.code == HF_REASON_REQUESTED_ONLINE);
    past->served = online || offline;
    if (past->served)
        return false;
    if (wanted)
        past->wanted_ms = record->wall_ms;
    past->starts += is_start(record);
    past->gave_up |= phase && (record->phase == HF_STRANDED ||
                               record->reason.code == HF_REASON_TOO_MANY_FAILOVERS);
    /* The start that follows counts from itself. */
    past->gave_up |=
        record->type == HF_CHANGE_CLEARED && record->reason.code == HF_REASON_NODE_LOST;
    if (phase || is_start(record) || record->type == HF_CHANGE_GOAL_STOP ||
        record->type == HF_CHANGE_CLEARED)
        past->lost_ms = record->wall_ms;
    return true;
}

/* The record counts from the former primary's last takeover, which may be an earlier, completed one
 * or the last of several failed ones. */
static struct hf_outage promotion_outage(const struct hf_history_record *online,
                                         const struct hf_promotion *promotion)
{
    uint64_t began_ms = online->wall_ms - online->number;
    if (promotion->undated)
        return (struct hf_outage){.undated = true};
    if (began_ms <= promotion->served_ms || began_ms > promotion->lost_ms)
        began_ms = promotion->lost_ms;
    return (struct hf_outage){.ms = online->wall_ms > began_ms ? online->wall_ms - began_ms : 0};
}

struct hf_outage hf_history_outage(const struct hf_state *state, uint64_t n)
{
    const struct hf_history_record *online = &state->history[n % HF_HISTORY_MAX];
    uint64_t oldest =
        state->history_count > HF_HISTORY_MAX ? state->history_count - HF_HISTORY_MAX : 0;
    struct past past = {.lost_ms = online->wall_ms, .served = oldest > 0};
    bool more = online->number > 0;
    struct hf_promotion promotion;
    if (more && hf_promotion_before(state, online->instance, n, &promotion))
        return promotion_outage(online, &promotion);
    while (more && n-- > oldest) {
        const struct hf_history_record *record = &state->history[n % HF_HISTORY_MAX];
        if (record->instance != online->instance)
            continue;
        more = look_back(record, &past);
        if (!past.undated && hf_history_undated(state, n)) {
            past.undated = true;
            past.undated_ms = record->wall_ms;
        }
    }
    uint64_t since_ms = online->wall_ms > past.lost_ms ? online->wall_ms - past.lost_ms : 0;
    struct hf_outage outage = {.ms = online->number,
                               .failed = past.served && (past.gave_up || past.starts > 1)};
    if (outage.failed && since_ms > outage.ms)
        outage.ms = since_ms;
    if (past.offline && past.wanted_ms && past.wanted_ms < online->wall_ms) {
        uint64_t waited_ms = online->wall_ms - past.wanted_ms;
        outage.wanted_ms = past.wanted_ms;
        outage.ms = waited_ms < outage.ms ? waited_ms : outage.ms;
    }
    outage.undated = past.undated && past.undated_ms >= outage.wanted_ms;
    if (outage.undated)
        outage.ms = 0;
    return outage;
}

struct hf_outage hf_last_outage(const struct hf_state *state, uint16_t instance)
{
    uint64_t kept = state->history_count < HF_HISTORY_MAX ? state->history_count : HF_HISTORY_MAX;
    for (uint64_t n = state->history_count; n > state->history_count - kept; n--) {
        const struct hf_history_record *record = &state->history[(n - 1) % HF_HISTORY_MAX];
        if (record->instance == instance && record->type == HF_CHANGE_PHASE &&
            record->phase == HF_ONLINE && record->number)
            return hf_history_outage(state, n - 1);
    }
    return (struct hf_outage){0};
}

static bool is_online(const struct hf_history_record *record)
{
    return record->type == HF_CHANGE_PHASE && record->phase == HF_ONLINE;
}

static bool is_takeover(const struct hf_history_record *record)
{
    return record->type == HF_CHANGE_ASSIGN && record->node != record->node2 &&
           !hf_reason_planned(record->reason.code) && !hf_reason_was_down(record->reason.code);
}

/* What people have asked for since is the newer reason. */
const struct hf_history_record *hf_history_failed_takeover(const struct hf_state *state,
                                                           uint16_t instance)
{
    const struct hf_history_record *first = NULL;
    uint64_t kept = state->history_count < HF_HISTORY_MAX ? state->history_count : HF_HISTORY_MAX;
    bool newest = state->instances[instance].phase == HF_ONLINE, failed = false,
         first_failed = false;
    for (uint64_t n = state->history_count; n > state->history_count - kept; n--) {
        const struct hf_history_record *record = &state->history[(n - 1) % HF_HISTORY_MAX];
        if (record->instance != instance || (record->type != HF_CHANGE_PHASE &&
                                             record->type != HF_CHANGE_WANTED && !is_start(record)))
            continue;
        if (is_online(record) && !newest)
            return first_failed && is_takeover(first) ? first : NULL;
        if (record->type == HF_CHANGE_WANTED)
            return NULL;
        newest = false;
        failed |= record->type == HF_CHANGE_PHASE && record->phase == HF_FAILED;
        if (is_start(record)) {
            first = record;
            first_failed = failed;
            failed = false;
        }
    }
    return NULL;
}
