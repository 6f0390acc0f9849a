/* condition.c - an engine that is online, has not failed, and is not well either, as its owner told
 * (daemon/notes.c): it recovers from a crash, or it warns; and how far a long start is. */
#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

struct words {
    const char *code;
    char text[HF_ERROR_TEXT_MAX], hint[HF_ERROR_TEXT_MAX];
};

static bool find(const struct hf_status_input *input, uint16_t instance, struct words *ret)
{
    const struct hf_instance_state *now = &input->state->instances[instance];
    const struct hf_instance_spec *spec = &input->state->spec.instances[instance];
    const json_t *one = json_object_get(
        json_object_get(hf_status_notes_of(input, now->owner), "conditions"), spec->name);
    const char *said = json_string_value(json_object_get(one, "text"));
    bool starts = json_is_true(json_object_get(one, "starts"));
    if (now->phase != (starts ? HF_RECOVERING : HF_ONLINE) || !said)
        return false;
    const char *node = hf_name_node(&input->state->spec, now->owner);
    if (starts) {
        ret->code = "engine-starts";
        (void)snprintf(ret->text, sizeof(ret->text), "%s is starting on %s: %.256s", spec->name,
                       node, said);
        bool waits = strncmp(said, HF_COPY_WAITS, strlen(HF_COPY_WAITS)) == 0;
        (void)snprintf(
            ret->hint, sizeof(ret->hint), "%s",
            waits ? "It goes on by itself when that is mended."
                  : "Wait: a move or a restart would begin it anew. It is ended only when it "
                    "gets nowhere for start_timeout.");
        return true;
    }
    if (json_is_true(json_object_get(one, "counts"))) {
        ret->code = "engine-unwell";
        (void)snprintf(ret->text, sizeof(ret->text), "%s has an error on %s: %.256s", spec->name,
                       node, said);
        (void)snprintf(ret->hint, sizeof(ret->hint),
                       "It is restarted or moved when that lasts for health.timeout. See "
                       "/var/log/holdfast/%s-%s.log on %s.",
                       spec->name, hf_engine(spec->engine.type)->word, node);
        return true;
    }
    bool recovers = json_is_true(json_object_get(one, "recovers"));
    ret->code = recovers ? "engine-recovers" : "engine-ailing";
    (void)snprintf(ret->text, sizeof(ret->text),
                   recovers ? "%s admits no client on %s: %.256s"
                   : hf_engine(spec->engine.type)->is & HF_IS_AGENT
                       ? "%s serves on %s, but its agent warns that it may fail soon: %.256s"
                       : "%s serves on %s, with a warning: %.256s",
                   spec->name, node, said);
    (void)snprintf(ret->hint, sizeof(ret->hint), "%s See /var/log/holdfast/%s-%s.log on %s.",
                   !recovers && hf_engine(spec->engine.type)->is & HF_LOGS_IN
                       ? "Nothing is restarted or moved for that. If it is the login or a right, "
                         "holdfast validate --only engine tells the mend."
                   : !recovers ? "Nothing is restarted or moved for that."
                   : spec->health.level < 2
                       ? "Wait while it advances: a move or a restart would begin it anew."
                       : "Wait: a move or a restart would begin it anew. It is ended only when it "
                         "gets nowhere for health.timeout.",
                   spec->name, hf_engine(spec->engine.type)->word, node);
    return true;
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

void hf_status_add_condition(const struct hf_status_input *input, uint16_t instance, json_t *json)
{
    struct words words;
    if (!find(input, instance, &words))
        return;
    (void)json_object_set_new(json, "condition", hf_control_text(words.text));
    (void)json_object_set_new(json, "hint", hf_control_text(words.hint));
}
