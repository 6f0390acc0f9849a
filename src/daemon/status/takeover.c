#include <stdio.h>

#include "base/error.h"
#include "daemon/status/status.h"
#include "daemon/words/group.h"
#include "daemon/words/history.h"
#include "daemon/words/json.h"
#include "daemon/words/promotion.h"
#include "daemon/words/reply.h"

bool hf_takeover_planned(const struct hf_takeover *takeover)
{
    return hf_reason_planned(takeover->cause.code);
}

struct hf_outage hf_takeover_outage(const struct hf_state *state, uint16_t instance)
{
    const struct hf_takeover *takeover = &state->instances[instance].takeover;
    if (takeover->online_ms == 0 || takeover->noticed_ms == 0 || takeover->from == HF_NODE_NONE)
        return (struct hf_outage){0}; /* a first start interrupts nobody */
    struct hf_outage outage = hf_last_outage(state, instance);
    struct hf_promotion promotion;
    if (hf_promotion_before(state, instance, state->history_count, &promotion))
        return outage;
    outage.undated |= hf_reason_undated(takeover->cause.code); /* history may have lost it */
    if (outage.undated) {
        outage.ms = outage.detect_ms = 0;
    } else if (!outage.failed && !outage.wanted_ms &&
               !hf_reason_is_promotion(takeover->cause.code) &&
               takeover->online_ms > takeover->noticed_ms) {
        if (!outage.ms || takeover->cause.code != HF_REASON_NODE_LOST)
            outage.detect_ms = hf_detection_ms(state, &takeover->cause);
        outage.ms = outage.detect_ms + takeover->online_ms - takeover->noticed_ms;
    }
    return outage;
}

/* `holdfast promote` has the same cause in a switchover and after the loss of the primary. */
bool hf_outage_was_planned(const struct hf_state *state, uint16_t instance)
{
    struct hf_promotion promotion;
    if (hf_promotion_before(state, instance, state->history_count, &promotion))
        return promotion.planned;
    return !hf_takeover_outage(state, instance).failed &&
           hf_takeover_planned(&state->instances[instance].takeover);
}

static bool was_elsewhere(const struct hf_takeover *takeover)
{
    return takeover->from != HF_NODE_NONE && takeover->from != takeover->to;
}

void hf_takeover_text(const struct hf_state *state, uint16_t instance, char *text, size_t room)
{
    const struct hf_spec *spec = &state->spec;
    const struct hf_takeover *takeover = &state->instances[instance].takeover;
    const char *name = hf_name_instance(spec, hf_group_served(state, instance));
    const char *from = hf_name_node(spec, takeover->from);
    const char *to = hf_name_node(spec, takeover->to);
    struct hf_promotion promotion;
    if (hf_is_member(state, instance) &&
        hf_promotion_before(state, instance, state->history_count, &promotion) &&
        promotion.from != HF_NODE_NONE && promotion.former != instance)
        (void)snprintf(text, room, "%s %s over %s -> %s", name,
                       promotion.planned ? "switched" : "failed",
                       hf_name_node(spec, promotion.from), to);
    else if (hf_reason_is_promotion(takeover->cause.code) ||
             takeover->cause.code == HF_REASON_SITE_PROMOTED ||
             takeover->cause.code == HF_REASON_SITE_HANDED_OVER)
        (void)snprintf(text, room, "%s was promoted on %s", name, to);
    else if (takeover->from == HF_NODE_NONE || hf_reason_was_down(takeover->cause.code))
        (void)snprintf(text, room, "%s started on %s", name, to);
    else if (!was_elsewhere(takeover))
        (void)snprintf(text, room, "%s restarted on %s", name, to);
    else if (hf_takeover_planned(takeover))
        (void)snprintf(text, room, "%s %s %s -> %s", name,
                       hf_is_member(state, instance) ? "switched over" : "moved", from, to);
    else
        (void)snprintf(text, room, "%s failed over %s -> %s", name, from, to);
}

json_t *hf_status_last_json(const struct hf_state *state)
{
    uint16_t newest = HF_INSTANCE_NONE;
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        uint64_t online_ms = state->instances[i].takeover.online_ms;
        if (!state->spec.instances[i].name[0] || online_ms == 0 || hf_is_replica_member(state, i))
            continue;
        if (newest == HF_INSTANCE_NONE || online_ms > state->instances[newest].takeover.online_ms)
            newest = i;
    }
    if (newest == HF_INSTANCE_NONE || state->instances[newest].takeover.to == HF_NODE_NONE)
        return json_null();
    const struct hf_takeover *takeover = &state->instances[newest].takeover;
    char text[HF_ERROR_TEXT_MAX];
    struct hf_outage outage = hf_takeover_outage(state, newest);
    if (outage.wanted_ms || outage.blocked) /* it was not served for longer than its start took */
        outage.ms = 0;
    bool planned = hf_outage_was_planned(state, newest);
    hf_takeover_text(state, newest, text, sizeof(text));
    return json_pack("{s:I, s:o, s:o, s:b, s:I, s:o}", "time_ms", (json_int_t)takeover->online_ms,
                     "instance", hf_json_instance(&state->spec, hf_group_of(state, newest)), "text",
                     hf_control_text(text), "planned", planned, "outage_ms", (json_int_t)outage.ms,
                     "reason", hf_own_cause_json(&takeover->cause, &state->spec, newest));
}
