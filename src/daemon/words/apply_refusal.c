/* apply_refusal.c - names the key for which an instance must be taken offline. */
#include "daemon/words/apply_refusal.h"

#include <string.h>

#include "daemon/words/reply.h"

/* Keys with HF_EFFECT_OFFLINE on the instance itself are reported earlier, with the differences. */
static const char *changed_key(const struct hf_spec *from, const struct hf_spec *to, uint16_t i)
{
    const struct hf_copies_spec *was = &from->instances[i].copies;
    const struct hf_copies_spec *is = &to->instances[i].copies;
    unsigned root = was->follows ? was->follows - 1U : i;
    if (hf_spec_reserves(from, i) != hf_spec_reserves(to, i) ||
        hf_spec_keyed(from, i) != hf_spec_keyed(to, i))
        return "fencing";
    if (was->follows != is->follows)
        return "engine.follows";
    if (!hf_spec_same_addresses(&from->instances[root], &to->instances[root]))
        return "the primary's address";
    if (was->site_copy != is->site_copy)
        return "replicas.follows_site";
    if (strcmp(from->instances[root].copies.reader, to->instances[root].copies.reader) != 0)
        return "replicas.reader_address";
    if (strcmp(from->instances[i].engine.data, to->instances[i].engine.data) != 0)
        return "engine.data";
    return NULL;
}

json_t *hf_apply_refusal(const struct hf_reason *reason, const struct hf_state *state,
                         const struct hf_spec *to)
{
    struct hf_reason shown = *reason;
    uint16_t i = reason->instance;
    bool runs =
        reason->code == HF_REASON_CONFIG_RUNNING && state->instances[i].owner != HF_NODE_NONE;
    const char *key = runs && to->instances[i].name[0] ? changed_key(&state->spec, to, i) : NULL;
    /* The key applies to all members, so stopping one of them would not help. */
    if ((key || reason->code == HF_REASON_CONFIG_NO_PRIMARY) &&
        hf_spec_is_member(&state->spec.instances[i]))
        shown.instance = (uint16_t)(state->spec.instances[i].copies.follows - 1U);
    json_t *reply = hf_control_refusal(&shown, &state->spec, HF_INSTANCE_NONE);
    if (key)
        (void)json_object_set_new(json_object_get(reply, "error"), "text",
                                  json_sprintf("%s must be offline to change %s",
                                               state->spec.instances[shown.instance].name, key));
    return reply;
}
