/* condition.c - an engine that is online, has not failed, and is not well either, as its owner told
 * (daemon/modules/failures): it recovers from a crash, or it warns; and how far a long start is. */
#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "base/finding_wire.h"
#include "base/json.h"
#include "daemon/status/members.h"
#include "daemon/status/verdict.h"
#include "daemon/status/warning.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

struct words {
    enum hf_warning_code code;
    char text[HF_ERROR_TEXT_MAX], hint[HF_ERROR_TEXT_MAX];
};

static bool find(const struct hf_status_input *input, uint16_t instance, struct words *ret)
{
    const struct hf_instance_state *now = &input->state->instances[instance];
    const struct hf_instance_spec *spec = &input->state->spec.instances[instance];
    const json_t *one = json_object_get(
        json_object_get(hf_status_notes_of(input, now->owner), "conditions"), spec->name);
    const char *said = json_string_value(json_object_get(one, "text"));
    bool starts = hf_json_bool(one, "starts");
    if (now->phase != (starts ? HF_RECOVERING : HF_ONLINE) || !said || !said[0] ||
        now->copy.data == HF_DATA_SURVEY)
        return false;
    const char *node = hf_name_node(&input->state->spec, now->owner);
    if (starts) {
        struct hf_finding found = hf_finding_get(one, "text", 0);
        ret->code = HF_WARNING_ENGINE_STARTS;
        bool builds = hf_is_replica_member(input->state, instance) &&
                      strcmp(hf_member_state(input, instance), "building") == 0;
        (void)snprintf(ret->text, sizeof(ret->text), "%s is %s on %s: %.256s", spec->name,
                       builds ? "being built" : "starting", node, found.text);
        bool waits = found.code == HF_FINDING_START_BLOCKED;
        (void)snprintf(ret->hint, sizeof(ret->hint), "%s",
                       waits ? "Startup continues automatically once the cause is fixed."
                             : "Wait: a move or restart would begin the startup again. Holdfast "
                               "aborts it only if it makes no progress for start_timeout.");
        return true;
    }
    if (hf_json_bool(one, "counts")) {
        ret->code = HF_WARNING_ENGINE_UNWELL;
        (void)snprintf(ret->text, sizeof(ret->text), "%s reports an error on %s: %.256s",
                       spec->name, node, said);
        (void)snprintf(ret->hint, sizeof(ret->hint),
                       "Holdfast restarts or moves the instance if the error lasts for "
                       "health.timeout. See /var/log/holdfast/%s-%s.log on %s.",
                       spec->name, hf_engine(spec->engine.type)->word, node);
        return true;
    }
    bool recovers = hf_json_bool(one, "recovers");
    ret->code = recovers ? HF_WARNING_ENGINE_RECOVERS : HF_WARNING_ENGINE_AILING;
    (void)snprintf(
        ret->text, sizeof(ret->text),
        recovers ? "%s is not accepting connections on %s: %.256s"
        : hf_engine(spec->engine.type)->is & HF_IS_AGENT
            ? "%s is running on %s, but its resource agent warns that it might fail soon: %.256s"
            : "%s is running on %s with a warning: %.256s",
        spec->name, node, said);
    (void)snprintf(
        ret->hint, sizeof(ret->hint), "%s See /var/log/holdfast/%s-%s.log on %s.",
        !recovers && hf_engine(spec->engine.type)->is & HF_LOGS_IN
            ? "This warning does not cause a restart or failover. For a login or permission error, "
              "run `holdfast validate --only engine` to see the fix."
        : !recovers ? "This warning does not cause a restart or failover."
        : spec->health.level < 2
            ? "Wait while recovery makes progress: a move or restart would begin it again."
            : "Wait: a move or restart would begin recovery again. Holdfast aborts it only if it "
              "makes no progress for health.timeout.",
        spec->name, hf_engine(spec->engine.type)->word, node);
    return true;
}

bool hf_condition_is_recovery(const struct hf_status_input *input, uint16_t instance)
{
    struct words words;
    return find(input, instance, &words) && words.code == HF_WARNING_ENGINE_RECOVERS;
}

void hf_warn_condition(const struct hf_status_input *input, json_t *list, uint16_t instance)
{
    const struct hf_spec *spec = &input->state->spec;
    struct words words;
    if (!find(input, instance, &words))
        return;
    json_t *warning = hf_warning(list, words.code, "%s", words.text);
    hf_warning_hint(warning, words.hint);
    (void)json_object_set_new(warning, "instance", hf_json_instance(spec, instance));
    (void)json_object_set_new(warning, "node",
                              hf_json_node(spec, input->state->instances[instance].owner));
}

static void add_health(const struct hf_status_input *input, uint16_t instance, json_t *json)
{
    json_auto_t *warnings = json_array();
    hf_warn_health(input, warnings);
    for (size_t w = 0; w < json_array_size(warnings); w++) {
        const json_t *warning = json_array_get(warnings, w);
        if (!hf_json_is(warning, "instance", input->state->spec.instances[instance].name))
            continue;
        (void)json_object_set(json, "condition", json_object_get(warning, "text"));
        (void)json_object_set(json, "hint", json_object_get(warning, "hint"));
    }
}

static bool drain_awaits_replica(const struct hf_status_input *input, uint16_t instance)
{
    const struct hf_instance_state *now = &input->state->instances[instance];
    if (!input->core || now->phase != HF_ONLINE || now->owner == HF_NODE_NONE ||
        !input->state->nodes[now->owner].drained)
        return false;
    uint32_t waits_ms = hf_core_stop_waits_ms(input->core, instance);
    return waits_ms && waits_ms != HF_STOP_NOT_COMING;
}

const char *hf_status_progress(const struct hf_status_input *input, uint16_t instance)
{
    const struct hf_instance_state *now = &input->state->instances[instance];
    const json_t *one =
        json_object_get(json_object_get(hf_status_notes_of(input, now->owner), "conditions"),
                        input->state->spec.instances[instance].name);
    bool starts = hf_json_bool(one, "starts") && now->phase == HF_RECOVERING;
    const char *text = hf_json_text(one, starts ? "text" : "progress");
    return !text[0] && drain_awaits_replica(input, instance)
               ? "waiting for a replica to apply its backlog"
               : text;
}

void hf_status_add_condition(const struct hf_status_input *input, uint16_t instance, json_t *json)
{
    struct words words;
    const struct hf_instance_state *now = &input->state->instances[instance];
    if (now->phase != HF_RECOVERING && hf_status_progress(input, instance)[0]) {
        (void)snprintf(words.text, sizeof(words.text), "%s %s: %.256s",
                       input->state->spec.instances[instance].name,
                       now->phase == HF_ONLINE ? "serves while it prepares a planned stop"
                                               : "is stopping",
                       hf_status_progress(input, instance));
        (void)json_object_set_new(json, "condition", hf_control_text(words.text));
        return;
    }
    if (!find(input, instance, &words)) {
        add_health(input, instance, json);
        return;
    }
    (void)json_object_set_new(json, "condition", hf_control_text(words.text));
    (void)json_object_set_new(json, "hint", hf_control_text(words.hint));
}
