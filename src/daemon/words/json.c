#include "daemon/words/json.h"

#include "base/error.h"
#include "core/assess/assess.h"
#include "daemon/words/reply.h"

const char *hf_name_node(const struct hf_spec *spec, uint8_t node)
{
    if (node >= HF_NODES_MAX)
        return "no node";
    if (spec->nodes[node].name[0])
        return spec->nodes[node].name;
    return spec->nodes[node].former[0] ? spec->nodes[node].former : "a removed node";
}

const char *hf_name_instance(const struct hf_spec *spec, uint16_t instance)
{
    if (instance >= HF_INSTANCES_MAX)
        return "no instance";
    return spec->instances[instance].name[0] ? spec->instances[instance].name
                                             : "a removed instance";
}

json_t *hf_json_node(const struct hf_spec *spec, uint8_t node)
{
    bool known = node < HF_NODES_MAX && (spec->nodes[node].name[0] || spec->nodes[node].former[0]);
    return hf_control_text(known ? hf_name_node(spec, node) : NULL);
}

json_t *hf_json_instance(const struct hf_spec *spec, uint16_t instance)
{
    bool known = instance < HF_INSTANCES_MAX && spec->instances[instance].name[0];
    return hf_control_text(known ? spec->instances[instance].name : NULL);
}

json_t *hf_json_reason(const struct hf_reason *reason, const struct hf_spec *spec)
{
    if (reason->code == HF_REASON_NONE)
        return json_null();
    char text[HF_ERROR_TEXT_MAX];
    (void)hf_reason_text(reason, spec, text, sizeof(text));
    return json_pack("{s:s, s:o}", "code", hf_reason_word(reason->code), "text",
                     hf_control_text(text));
}

json_t *hf_json_rejections(const struct hf_takeover *takeover, const struct hf_spec *spec)
{
    json_t *list = json_array();
    for (unsigned r = 0; r < takeover->rejection_count && r < HF_REJECTIONS_MAX; r++) {
        const struct hf_rejection *rejection = &takeover->rejections[r];
        json_t *entry = hf_json_reason(&rejection->reason, spec);
        if (!json_is_object(entry))
            continue;
        (void)json_object_set_new(entry, "node", hf_json_node(spec, rejection->node));
        (void)json_array_append_new(list, entry);
    }
    return list;
}

enum hf_phase hf_phase_of(const struct hf_instance_state *instance)
{
    bool over = instance->owner == HF_NODE_NONE && !instance->wanted;
    return over && instance->phase == HF_FAILED ? HF_OFFLINE : (enum hf_phase)instance->phase;
}

bool hf_gave_up(const struct hf_instance_state *instance)
{
    enum hf_phase phase = hf_phase_of(instance);
    if (hf_waits_for_room(instance))
        return false;
    return phase == HF_STRANDED || (phase == HF_FAILED && instance->owner == HF_NODE_NONE);
}

uint8_t hf_reserved_for(const struct hf_state *state, uint16_t instance)
{
    const struct hf_instance_state *now = &state->instances[instance];
    bool kept = hf_phase_of(now) == HF_OFFLINE && now->owner == HF_NODE_NONE &&
                state->spec.instances[instance].disk_count > 0 &&
                hf_spec_keyed(&state->spec, instance);
    return kept ? now->last_owner : HF_NODE_NONE;
}

uint16_t hf_family_reader(const struct hf_state *state, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned count = hf_copy_members(state, i, members);
    for (unsigned k = 0; k < count && state->spec.instances[members[0]].copies.reader[0]; k++) {
        const struct hf_instance_state *one = &state->instances[members[k]];
        if (one->copy.role == HF_COPY_FOLLOWS && one->phase == HF_ONLINE &&
            one->goal == HF_GOAL_RUN && !state->spec.instances[members[k]].copies.delay_ms)
            return members[k];
    }
    return HF_INSTANCE_NONE;
}

const char *hf_family_address(const struct hf_state *state, uint16_t i)
{
    uint16_t root = hf_copy_root(state, i);
    if (hf_copy_leader(state, i) == i && !hf_copy_is_standby(state, i))
        return state->spec.instances[root].address;
    if (i != root && state->spec.instances[i].address[0])
        return state->spec.instances[i].address;
    return hf_family_reader(state, i) == i ? state->spec.instances[root].copies.reader : "";
}

static json_t *append_addresses(json_t *list, const struct hf_instance_spec *instance)
{
    for (unsigned k = 0; hf_spec_address(instance, k); k++)
        (void)json_array_append_new(list, json_string(hf_spec_address(instance, k)));
    return list;
}

json_t *hf_json_addresses(const struct hf_instance_spec *instance)
{
    return append_addresses(json_array(), instance);
}

json_t *hf_family_addresses(const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_spec *root = &state->spec.instances[hf_copy_root(state, i)];
    json_t *list = hf_copy_leader(state, i) == i && !hf_copy_is_standby(state, i)
                       ? hf_json_addresses(root)
                       : json_array();
    if (root != &state->spec.instances[i])
        (void)append_addresses(list, &state->spec.instances[i]);
    if (hf_family_reader(state, i) == i)
        (void)json_array_append_new(list, json_string(root->copies.reader));
    return list;
}
