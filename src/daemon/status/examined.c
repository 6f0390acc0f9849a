/*
 * examined.c - engines that serve and would not start again, or keep not what they acknowledge, as
 * their owners told it (daemon/modules/restart_check).
 */
#include <stdio.h>
#include <string.h>

#include "base/engine.h"
#include "base/error.h"
#include "base/finding_wire.h"
#include "base/json.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"

/* NULL = nothing speaks against it. */
static const json_t *told(const struct hf_status_input *input, uint16_t i)
{
    const struct hf_instance_state *now = &input->state->instances[i];
    const json_t *one =
        json_object_get(json_object_get(hf_status_notes_of(input, now->owner), "examined"),
                        input->state->spec.instances[i].name);
    return now->phase == HF_ONLINE ? one : NULL;
}

static void warn_in_part(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    const struct hf_spec *spec = &input->state->spec;
    struct hf_finding found = hf_finding_get(told(input, i), "in_part", 0);
    if (!found.text[0])
        return;
    json_t *warning =
        hf_warning(list, HF_WARNING_SERVES_IN_PART, "%s is only partially available: %s",
                   spec->instances[i].name, found.text);
    char of_node[HF_ERROR_TEXT_MAX];
    (void)snprintf(of_node, sizeof(of_node),
                   "Move the instance to a node without this problem (`holdfast validate --only "
                   "engine` compares the nodes). Or fix the current node, then run: holdfast "
                   "offline %s; holdfast online %s",
                   spec->instances[i].name, spec->instances[i].name);
    hf_warning_hint(warning, found.code == HF_FINDING_NODE_SPECIFIC
                                 ? of_node
                                 : "This can happen after a restore. Fix it on the current node; "
                                   "moving the instance does not help.");
    (void)json_object_set_new(warning, "instance", hf_json_instance(spec, i));
    (void)json_object_set_new(warning, "node",
                              hf_json_node(spec, input->state->instances[i].owner));
}

void hf_warn_examined(const struct hf_status_input *input, json_t *list, uint16_t instance)
{
    const struct hf_spec *spec = &input->state->spec;
    const char *name = spec->instances[instance].name;
    uint8_t owner = input->state->instances[instance].owner;
    bool loses = hf_json_bool(told(input, instance), "loses");
    const char *text = json_string_value(json_object_get(told(input, instance), "text"));
    char hint[HF_ERROR_TEXT_MAX];
    warn_in_part(input, list, instance);
    if (!text)
        return;
    json_t *warning =
        loses ? hf_warning(list, HF_WARNING_NOT_DURABLE,
                           "%s could lose acknowledged commits in a failure: %s", name, text)
              : hf_warning(list, HF_WARNING_WOULD_NOT_START, "%s would not start again: %s", name,
                           text);
    (void)snprintf(
        hint, sizeof(hint),
        "%s Fix this on %s%s. For details, run: holdfast validate --only engine",
        loses ? "A crash or power loss can discard committed transactions."
        : input->state->instances[instance].copy.role != HF_COPY_NONE
            ? "Once this server stops, it will stay down. Other members are affected only if they "
              "have the same problem."
            : "Once the instance stops, fails or moves, no node will be able to start it.",
        hf_name_node(spec, owner), loses ? "" : " before that happens");
    hf_warning_hint(warning, hint);
    (void)json_object_set_new(warning, "instance", hf_json_instance(spec, instance));
    (void)json_object_set_new(warning, "node", hf_json_node(spec, owner));
}
