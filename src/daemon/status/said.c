#include "daemon/status/said.h"

#include <stdio.h>
#include <string.h>

#include "base/cut.h"
#include "base/error.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

/* The next older record of the instance; *n: how many were passed, 0 at first. NULL = none. */
static const struct hf_history_record *older(const struct hf_state *state, uint16_t i, uint64_t *n)
{
    const struct hf_history_record *record;
    do
        record = hf_history_at(state, (*n)++);
    while (record && record->instance != i);
    return record;
}

static const char *beside(const struct hf_status_input *input,
                          const struct hf_history_record *record, bool forced)
{
    char code[48];
    (void)snprintf(code, sizeof(code), forced ? HF_SAID_FORCED : HF_SAID_CAUSE,
                   input->state->spec.instances[record->instance].name);
    for (size_t at = json_array_size(input->said); at-- > 0;) {
        const json_t *row = json_array_get(input->said, at);
        const char *is = json_string_value(json_object_get(row, "code"));
        const char *text = json_string_value(json_object_get(row, "by"));
        if (is && text && strcmp(is, code) == 0 &&
            json_integer_value(json_object_get(row, "index")) == (json_int_t)record->index &&
            json_integer_value(json_object_get(row, "time_ms")) == (json_int_t)record->wall_ms)
            return text;
    }
    return "";
}

bool hf_said_is_engines(uint16_t reason)
{
    return reason == HF_REASON_ENGINE_EXITED || reason == HF_REASON_ENGINE_SILENT ||
           reason == HF_REASON_ENGINE_UNWELL || reason == HF_REASON_EXHAUSTED ||
           reason == HF_REASON_CHECK_FAILED;
}

bool hf_said_is_failure(const struct hf_history_record *record)
{
    return (record->type == HF_CHANGE_RESTART ||
            (record->type == HF_CHANGE_PHASE && record->phase == HF_FAILED)) &&
           !hf_reason_planned(record->reason.code);
}

static bool is_online(const struct hf_history_record *record)
{
    return record->type == HF_CHANGE_PHASE && record->phase == HF_ONLINE;
}

/* Since it served before, or people said what they want. */
static const char *last_words(const struct hf_status_input *input, uint16_t i, bool forced,
                              const struct hf_history_record **ret)
{
    bool serves = input->state->instances[i].phase == HF_ONLINE;
    uint64_t n = 0;
    while (json_array_size(input->said) && (*ret = older(input->state, i, &n)) != NULL) {
        const char *text = beside(input, *ret, forced);
        if (text[0])
            return text;
        if ((is_online(*ret) && !serves) || (*ret)->type == HF_CHANGE_WANTED)
            break;
        serves &= !is_online(*ret);
    }
    return "";
}

const char *hf_said_cause(const struct hf_status_input *input, uint16_t instance)
{
    const struct hf_history_record *record = NULL;
    return last_words(input, instance, false, &record);
}

bool hf_said_forced(const struct hf_status_input *input, uint16_t instance, uint64_t after,
                    char *ret, size_t size)
{
    const struct hf_history_record *record = NULL;
    const char *text = last_words(input, instance, true, &record);
    if (!text[0] || record->index <= after)
        return false;
    hf_cut(ret, size, "%s did not stop cleanly (%s)", input->state->spec.instances[instance].name,
           text);
    return true;
}

/* One that ended by itself has a warning of its own (notes.c). */
void hf_warn_engine_failed(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_spec *spec = &state->spec.instances[i];
    const struct hf_history_record *record, *last = NULL;
    char why[HF_ERROR_TEXT_MAX], often[64] = "", log[HF_PATH_MAX + HF_NAME_MAX];
    unsigned times = 0;
    for (uint64_t n = 0;
         state->instances[i].phase == HF_ONLINE && (record = older(state, i, &n));) {
        if (record->wall_ms + HF_STATUS_ENDED_MS <= input->wall_ms ||
            record->type == HF_CHANGE_WANTED)
            break;
        if (!hf_said_is_failure(record) || !hf_said_is_engines(record->reason.code) ||
            record->reason.code == HF_REASON_ENGINE_EXITED)
            continue;
        last = times++ ? last : record;
    }
    if (!last)
        return;
    hf_cause_text(&last->reason, &state->spec, why, sizeof(why));
    if (times > 1)
        (void)snprintf(often, sizeof(often), " %u times within %u minutes", times,
                       (unsigned)(HF_STATUS_ENDED_MS / 60000));
    json_t *warning =
        hf_warning(list, HF_WARNING_ENGINE_FAILED, "%s failed%s and is running again on %s: %s",
                   spec->name, often, hf_name_node(&state->spec, state->instances[i].owner), why);
    const char *text = beside(input, last, false);
    if (text[0])
        (void)json_object_set_new(warning, "detail", hf_control_text(text));
    if (hf_engine(spec->engine.type)->is & HF_IS_UNIT)
        (void)snprintf(log, sizeof(log), "journalctl -u %s", spec->engine.unit);
    else
        (void)snprintf(log, sizeof(log), "/var/log/holdfast/%s-%s.log", spec->name,
                       hf_engine(spec->engine.type)->word);
    (void)json_object_update_new(warning,
                                 json_pack("{s:s, s:I, s:{s:o, s:o}}", "instance", spec->name,
                                           "time_ms", (json_int_t)last->wall_ms, "log", "node",
                                           hf_json_node(&state->spec, last->reason.node), "path",
                                           hf_control_text(log)));
}
