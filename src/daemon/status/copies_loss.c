/*
 * copies_loss.c - what a promotion of a member that is not safe may lose.
 *
 * The time is a bound: from the last moment at which it is known to have had all, to the last at
 * which the primary can have acknowledged anything. Transactions are counted until the primary was
 * last heard, and are told as what they are: so many, or more. Nothing here depends on the time of
 * the question.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/engine.h"
#include "core/replication/failsafe.h"
#include "daemon/status/copies.h"
#include "daemon/status/other_site.h"
#include "daemon/status/remedy.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"

#define MARGIN_MS 2000u /* beyond the time in which a node without quorum has stopped */
#define UNKNOWN "seconds and transactions not known"

static uint64_t had_all_ms(const struct hf_status_input *input, uint16_t i)
{
    const struct hf_instance_state *now = &input->state->instances[i];
    const json_t *figures = hf_copies_last(input, i);
    uint64_t heard_ms = hf_json_uint(figures, "heard_ms");
    bool member = hf_is_member(input->state, i);
    if (member && now->stamp.refused)
        return 0;
    if (hf_member_is_superseded(input->state, i))
        return now->copy.since_ms;
    if (now->copy.role == HF_COPY_KEPT)
        return 0;
    if (hf_copy_is_standby(input->state, i)) {
        uint64_t after_ms = hf_other_site_gap(input, i).after_ms;
        return after_ms ? after_ms : hf_json_uint(figures, "applied_ms");
    }
    /* A synchronized replica can lag under quorum commit, or behind a manually started primary. */
    if (!member && now->copy.stand != HF_STAND_NAMED && now->copy.was_safe &&
        now->copy.since_ms > heard_ms)
        return now->copy.since_ms;
    uint64_t time_ms = heard_ms ? heard_ms : hf_json_uint(figures, "applied_ms");
    /* Its source may have kept running for a while after another member was elected. */
    uint64_t overlap_ms = member && (now->copy.history.term || now->copy.history.unproved)
                              ? input->state->spec.cluster.quorum_loss_stop_ms +
                                    hf_failsafe_wait_ms(input->state) + MARGIN_MS
                              : 0;
    return time_ms > overlap_ms ? time_ms - overlap_ms : 0;
}

static bool is_of_service(const struct hf_history_record *record)
{
    return record->type == HF_CHANGE_PHASE || record->type == HF_CHANGE_GOAL_STOP ||
           record->type == HF_CHANGE_CLEARED || record->type == HF_CHANGE_ASSIGN ||
           record->type == HF_CHANGE_RESTART;
}

static bool may_go_on(const struct hf_history_record *record)
{
    uint16_t code = record->reason.code;
    return code == HF_REASON_WAITS_FENCE || code == HF_REASON_WAITS_POWER ||
           code == HF_REASON_NOT_FENCED || code == HF_REASON_STOP_HANGS;
}

/* By the first two records since it was online last. 0 = not known. */
static uint64_t ended_ms(const struct hf_state *state, uint16_t primary)
{
    const struct hf_history_record *first = NULL, *second = NULL;
    uint64_t margin_ms = state->spec.cluster.quorum_loss_stop_ms + MARGIN_MS +
                         (hf_copy_is_replicated(state, primary) ? hf_failsafe_wait_ms(state) : 0);
    uint64_t maintained_ms = 0;
    const struct hf_history_record *record;
    for (uint64_t age = 0; (record = hf_history_at(state, age)) != NULL; age++) {
        if (record->type == HF_CHANGE_FORCE)
            return 0;
        if (record->type == HF_CHANGE_MAINTENANCE && !maintained_ms &&
            (record->instance == HF_INSTANCE_NONE ||
             record->instance == hf_copy_root(state, primary)))
            maintained_ms = record->wall_ms;
        if (record->instance != primary || !is_of_service(record))
            continue;
        if (record->type == HF_CHANGE_PHASE && record->phase == HF_ONLINE)
            break;
        second = first;
        first = record;
    }
    if (state->instances[primary].reason.code == HF_REASON_COPY_IN_DOUBT)
        return 0; /* the lost nodes may know of a later time */
    if (!first)
        return state->instances[primary].since_ms + margin_ms;
    if (maintained_ms >= first->wall_ms)
        return 0; /* the server may have been started manually since */
    const struct hf_history_record *last = first->type == HF_CHANGE_GOAL_STOP ? second : first;
    if (!last || may_go_on(last))
        return 0;
    bool seen = last->type == HF_CHANGE_CLEARED &&
                first->reason.code == HF_REASON_REQUESTED_OFFLINE &&
                (last->reason.code == HF_REASON_NONE || last->reason.code == first->reason.code);
    return last->wall_ms + (seen ? 0 : margin_ms);
}

/* Numbers of transactions of what has gone its own way say nothing of each other. */
static uint64_t counted(const struct hf_status_input *input, uint16_t i, uint16_t primary)
{
    uint64_t has = hf_json_uint(hf_copies_last(input, i), "transactions");
    uint64_t all = hf_json_uint(hf_copies_last(input, primary), "transactions");
    bool follows = input->state->instances[i].copy.role == HF_COPY_FOLLOWS;
    return follows && has && all > has ? all - has : 0;
}

static void put_in_words(struct hf_loss *loss)
{
    char when[24] = "", count[40] = "transactions not known";
    time_t after = (time_t)(loss->after_ms / 1000);
    struct tm parts;
    if (loss->transactions)
        (void)snprintf(
            count, sizeof(count), "%u or more transactions",
            (unsigned)(loss->transactions < UINT32_MAX ? loss->transactions : UINT32_MAX));
    if (loss->seconds)
        (void)snprintf(loss->typed, sizeof(loss->typed), "up to %u s, %.36s",
                       (unsigned)loss->seconds, count);
    else if (after && gmtime_r(&after, &parts) && strftime(when, sizeof(when), "%F %T", &parts))
        (void)snprintf(loss->typed, sizeof(loss->typed), "all after %s UTC", when);
    else if (loss->transactions)
        (void)snprintf(loss->typed, sizeof(loss->typed), "seconds not known, %.36s", count);
    else
        (void)snprintf(loss->typed, sizeof(loss->typed), UNKNOWN);
}

const char *hf_copies_tables_at_risk(const struct hf_status_input *input, uint16_t i)
{
    const json_t *primary = hf_copies_last(input, hf_copy_leader(input->state, i));
    if (input->state->instances[i].phase == HF_ONLINE ||
        (primary && !json_string_value(json_object_get(primary, "unprotected"))))
        return NULL;
    return hf_engine(input->state->spec.instances[i].engine.type)->crash_unsafe;
}

bool hf_loss_is_covered(const struct hf_loss *loss, const char *accepted)
{
    static const char up_to[] = "up to ";
    struct tm parts = {0};
    const char *rest = strptime(accepted, "all after %Y-%m-%d %H:%M:%S UTC", &parts);
    if (rest && !rest[0])
        return loss->after_ms && timegm(&parts) <= (time_t)(loss->after_ms / 1000);
    if (strncmp(accepted, up_to, strlen(up_to)) != 0)
        return strcmp(accepted, UNKNOWN) == 0;
    char *unit = NULL;
    long long seconds = strtoll(accepted + strlen(up_to), &unit, 10);
    return loss->seconds && seconds >= (long long)loss->seconds && strncmp(unit, " s, ", 4) == 0;
}

void hf_copies_loss(const struct hf_status_input *input, uint16_t i, struct hf_loss *ret)
{
    const struct hf_state *state = input->state;
    uint16_t leader = hf_copy_leader(state, i);
    const struct hf_copy_state *lead = &state->instances[leader].copy;
    *ret = (struct hf_loss){0};
    if (hf_member_is_lossless(state, i)) {
        if (hf_copies_tables_at_risk(input, i) && lead->role == HF_COPY_PRIMARY &&
            hf_copies_last(input, leader))
            (void)snprintf(ret->typed, sizeof(ret->typed), "rows of %s",
                           hf_copies_tables_at_risk(input, i));
        const struct hf_assessment a = hf_status_assess(input, i);
        if (hf_member_lacks_changes(&a, i))
            put_in_words(ret);
        return;
    }
    if (i == leader && lead->role == HF_COPY_FOLLOWS) /* nobody here knows when that site ended */
        ret->after_ms = had_all_ms(input, i);
    if (hf_copy_is_vacant(state, i) || hf_copy_is_standby(state, i))
        ret->after_ms = had_all_ms(input, i);
    if (i != leader && lead->role == HF_COPY_PRIMARY) {
        uint64_t end_ms = ended_ms(state, leader);
        ret->after_ms = had_all_ms(input, i);
        ret->transactions = counted(input, i, leader);
        if (end_ms && end_ms < lead->since_ms)
            end_ms = lead->since_ms;
        if (end_ms && ret->after_ms)
            ret->seconds = (end_ms > ret->after_ms ? end_ms - ret->after_ms : 0) / 1000 + 1;
    }
    put_in_words(ret);
}
