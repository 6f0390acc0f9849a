/* actions.c - describes promotions and other decisions for alerts. */
#include "daemon/modules/alerts/actions.h"

#include <string.h>

#include "base/error.h"
#include "base/json.h"
#include "base/strbuf.h"
#include "base/warning_code.h"
#include "daemon/modules/alerts/signs.h"
#include "daemon/words/group.h"
#include "daemon/words/history.h"
#include "daemon/words/json.h"
#include "daemon/words/promotion.h"

static const struct hf_history_record *record_at(const struct hf_state *state, uint64_t n)
{
    return &state->history[n % HF_HISTORY_MAX];
}

static uint8_t node_of(const struct hf_state *state, const struct hf_history_record *record)
{
    if (hf_is_member(state, record->instance))
        return hf_member_node(&state->spec.instances[record->instance]);
    return record->node2 != HF_NODE_NONE ? record->node2 : state->instances[record->instance].owner;
}

/* Appends what became of the promotion in the n-th record. Returns its outage, or 0 if unknown. */
static uint64_t describe_outcome(const struct hf_state *state, uint64_t n, struct hf_strbuf *out)
{
    uint16_t i = record_at(state, n)->instance;
    while (++n < state->history_count) {
        const struct hf_history_record *record = record_at(state, n);
        if (record->instance != i)
            continue;
        if (record->type == HF_CHANGE_COPY &&
            (record->phase == HF_COPY_VACATE || record->phase == HF_COPY_GIVE_WAY)) {
            hf_strbuf_add(out, ", but that server failed before it was available");
            return 0;
        }
        if (record->type != HF_CHANGE_PHASE || record->phase != HF_ONLINE)
            continue;
        struct hf_outage outage = hf_history_outage(state, n);
        hf_strbuf_add(out, outage.blocked ? ", where commits had to wait for a replica"
                                          : " and was available again");
        if (outage.blocked || !outage.ms)
            return 0;
        hf_strbuf_addf(out, " after %.2f s", (double)outage.ms / 1000);
        return outage.ms;
    }
    hf_strbuf_add(out, " and is not available yet");
    return 0;
}

/* The cause of a promotion, and the log that explains it, are those of the former primary. */
static void add_cause(const struct hf_spec *spec, const struct hf_promotion *promotion,
                      json_t *item)
{
    char why[HF_ERROR_TEXT_MAX] = "its disk failed or is unreachable";
    const char *former = hf_name_instance(spec, promotion->former);
    const char *node = hf_name_node(spec, promotion->from);
    if (promotion->cause.code != HF_REASON_GIVES_WAY)
        (void)hf_reason_text(&promotion->cause, spec, why, sizeof(why));
    (void)json_object_update_new(
        item, json_pack("{s:o, s:i, s:{s:s, s:s, s:s}}", "cause",
                        json_sprintf("primary %s on %s stopped: %s", former, node, why), "former",
                        (int)promotion->former, "log", "of", former, "node", node, "path",
                        "journalctl -u holdfastd"));
}

json_t *hf_actions_promotion(const struct hf_state *state, uint64_t n)
{
    const struct hf_spec *spec = &state->spec;
    const struct hf_history_record *record = record_at(state, n);
    uint16_t i = record->instance;
    struct hf_promotion promotion;
    if (!hf_promotion_at(state, n, &promotion) || promotion.planned || promotion.former == i ||
        i >= HF_INSTANCES_MAX || !spec->instances[i].name[0])
        return NULL;
    const char *name = spec->instances[hf_group_of(state, i)].name;
    uint8_t to = node_of(state, record);
    char why[HF_ERROR_TEXT_MAX];
    struct hf_strbuf HF_STRBUF_CLEANUP done;
    hf_strbuf_init(&done);
    if (hf_is_member(state, i) && promotion.from != HF_NODE_NONE)
        hf_strbuf_addf(&done, "%s failed over %s -> %s", name, hf_name_node(spec, promotion.from),
                       hf_name_node(spec, to));
    else
        hf_strbuf_addf(&done, "%s was promoted on %s", name, hf_name_node(spec, to));
    uint64_t outage_ms = describe_outcome(state, n, &done);
    hf_own_reason_text(&record->reason, spec, i, why, sizeof(why));
    json_t *item = json_pack(
        "{s:s, s:s, s:o, s:o, s:s, s:I}", "code", HF_SIGN_PROMOTED, "instance", name, "text",
        json_sprintf("%s was promoted: %s", spec->instances[i].name, why), "hint",
        json_sprintf("For a timeline, run: holdfast why %s", name), "done", done.data, "since_ms",
        (json_int_t)(promotion.lost_ms - hf_detection_ms(state, &promotion.cause)));
    (void)json_object_set_new(
        item, "promotion",
        json_pack("{s:s, s:o, s:o, s:s, s:I, s:I}", "instance", name, "from",
                  hf_json_node(spec, promotion.from), "to", hf_json_node(spec, to), "reason",
                  hf_reason_word(promotion.cause.code), "time_ms", (json_int_t)record->wall_ms,
                  "outage_ms", (json_int_t)outage_ms));
    if (promotion.from != HF_NODE_NONE)
        add_cause(spec, &promotion, item);
    return item;
}

static bool concerns(const struct hf_state *state, uint64_t n, const json_t *message)
{
    const struct hf_history_record *record = record_at(state, n);
    const json_t *instances = json_object_get(message, "instances");
    const char *name = hf_history_subject(state, n);
    if (!name[0] || record->wall_ms < hf_json_count(message, "since_ms"))
        return false;
    bool node_down = hf_json_is(message, "code", hf_warning_name(HF_WARNING_NODE_DOWN));
    return hf_json_contains(instances, name) ||
           hf_json_contains(instances,
                            state->spec.instances[hf_copy_root(state, record->instance)].name) ||
           (node_down && hf_json_contains(json_object_get(message, "nodes"),
                                          hf_name_node(&state->spec, node_of(state, record))));
}

static json_t *decision_line(const struct hf_state *state, uint64_t n)
{
    const struct hf_history_record *record = record_at(state, n);
    char text[HF_ERROR_TEXT_MAX];
    if (record->type != HF_CHANGE_COPY && record->type != HF_CHANGE_ASSIGN &&
        record->type != HF_CHANGE_RESTART && record->type != HF_CHANGE_GOAL_STOP)
        return NULL;
    hf_record_text(state, record, text, sizeof(text));
    return json_sprintf("%s%s %s", hf_history_subject(state, n),
                        record->type == HF_CHANGE_COPY ? "" : ":", text);
}

static json_t *failover_line(const struct hf_state *state, uint64_t n)
{
    const struct hf_history_record *record = record_at(state, n);
    json_auto_t *promotion = hf_actions_promotion(state, n);
    if (promotion)
        return json_incref(json_object_get(promotion, "done"));
    bool moved = record->type == HF_CHANGE_ASSIGN && record->node2 != HF_NODE_NONE &&
                 record->node2 != record->node;
    if (!moved || hf_reason_planned(record->reason.code) || hf_reason_was_down(record->reason.code))
        return NULL;
    return json_sprintf("%s failed over %s -> %s", hf_history_subject(state, n),
                        hf_name_node(&state->spec, record->node2),
                        hf_name_node(&state->spec, record->node));
}

static json_t *collect(const struct hf_state *state, const json_t *message,
                       json_t *(*line)(const struct hf_state *, uint64_t))
{
    json_t *lines = json_array();
    uint64_t count = state->history_count;
    for (uint64_t n = count > HF_HISTORY_MAX ? count - HF_HISTORY_MAX : 0; n < count; n++) {
        if (concerns(state, n, message))
            (void)json_array_append_new(lines, line(state, n));
    }
    return lines;
}

json_t *hf_actions_failovers(const struct hf_state *state, const json_t *message)
{
    return collect(state, message, failover_line);
}

static bool is_reported(const json_t *message, const char *line)
{
    const json_t *done = json_object_get(message, "done");
    for (size_t at = 0; at < json_array_size(done); at++) {
        const char *text = json_string_value(json_array_get(done, at));
        if (text && strncmp(text, line, strlen(line)) == 0)
            return true;
    }
    return false;
}

json_t *hf_actions_unreported(const struct hf_state *state, const json_t *message)
{
    json_t *lines = hf_actions_failovers(state, message);
    for (size_t at = json_array_size(lines); at-- > 0;) {
        if (hf_json_is(message, "kind", "worse") ||
            is_reported(message, json_string_value(json_array_get(lines, at))))
            (void)json_array_remove(lines, at);
    }
    return lines;
}

json_t *hf_actions_decisions(const struct hf_state *state, const json_t *message)
{
    return collect(state, message, decision_line);
}

bool hf_actions_was_served(const struct hf_state *state, uint16_t i)
{
    bool asked = false;
    const struct hf_history_record *record;
    for (uint64_t age = 0; (record = hf_history_at(state, age)) != NULL; age++) {
        uint8_t type = record->instance == i ? record->type : HF_CHANGE_NONE;
        if (asked &&
            (type == HF_CHANGE_PHASE || type == HF_CHANGE_ASSIGN || type == HF_CHANGE_RESTART ||
             type == HF_CHANGE_GOAL_STOP || type == HF_CHANGE_CLEARED))
            return type == HF_CHANGE_PHASE && record->phase == HF_ONLINE;
        asked |= type == HF_CHANGE_WANTED;
    }
    return false;
}
