#include "daemon/status/past.h"

#include <string.h>

#include "base/json.h"

static uint32_t ms_of(const json_t *number, uint32_t otherwise)
{
    json_int_t ms = json_integer_value(number);
    return json_is_integer(number) && ms >= 0 && ms <= UINT32_MAX ? (uint32_t)ms : otherwise;
}

static bool is_of(const struct hf_past_told *told, const char *name, uint32_t generation,
                  uint8_t node)
{
    return told->generation == generation && told->node == node && strcmp(told->name, name) == 0;
}

void hf_past_hear(struct hf_past *past, const struct hf_state *state, uint8_t node,
                  const json_t *notes)
{
    const json_t *patiences = json_object_get(json_object_get(notes, "patience"), "of");
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_instance_state *now = &state->instances[i];
        const struct hf_instance_spec *spec = &state->spec.instances[i];
        struct hf_past_told *told = past->told[i];
        if (!spec->name[0] || now->owner != node || now->phase != HF_ONLINE)
            continue;
        if (!is_of(told, spec->name, now->generation, node)) {
            told[1] = told[0];
            *told = (struct hf_past_told){.generation = now->generation, .node = node};
            memcpy(told->name, spec->name, sizeof(told->name));
        }
        const json_t *expected = json_object_get(json_object_get(notes, "recovery"), spec->name);
        const json_t *target = json_object_get(json_object_get(notes, "targets"), spec->name);
        told->expected_ms = ms_of(expected, told->expected_ms);
        if (expected)
            told->assumed = hf_json_bool(target, "assumed");
        told->calculated_rate = ms_of(json_object_get(target, "calculated_rate"), 0);
        told->patience_ms = ms_of(json_array_get(json_object_get(patiences, spec->name), 0),
                                  ms_of(json_object_get(notes, "patience_ms"), 0));
        told->stated = state->spec.cluster.patience_stated;
        told->within_ms = spec->recovery.within_ms;
    }
}

const struct hf_past_told *hf_past_find(const struct hf_past *past, const struct hf_state *state,
                                        uint16_t instance, uint32_t generation, uint8_t node)
{
    for (unsigned t = 0; past && t < 2; t++)
        if (is_of(&past->told[instance][t], state->spec.instances[instance].name, generation, node))
            return &past->told[instance][t];
    return NULL;
}
