/* placement.c - placement rules in `status` and `why`. */
#include "daemon/status/placement.h"

#include "core/placement.h"
#include "daemon/status/warning.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"

/* The result is valid until the next call. */
static const struct hf_relations *relations_of(const struct hf_state *state)
{
    static struct hf_relations relations;
    uint16_t all[HF_INSTANCES_MAX];
    unsigned count = 0;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (state->spec.instances[i].name[0])
            all[count++] = i;
    }
    hf_relations_init(&relations, state, all, count);
    return &relations;
}

struct hf_reason hf_status_rule_obstacle(const struct hf_state *state, uint16_t i, uint8_t node)
{
    const struct hf_relations *relations = relations_of(state);
    for (unsigned e = relations->rival_start[i]; e < relations->rival_start[i + 1]; e++) {
        struct hf_reason reason = hf_reason_node(HF_REASON_KEPT_APART, node);
        reason.instance = relations->rival[e];
        if (state->instances[hf_group_server(state, reason.instance)].owner == node)
            return reason;
    }
    struct hf_reason reason = hf_placement_obstacle(state, relations, i, node);
    /* A primary that fails with the same node is elected elsewhere. */
    bool free = hf_is_group(state, i) || reason.node == state->instances[i].owner;
    return free ? hf_reason_make(HF_REASON_NONE) : reason;
}

static bool is_online(const struct hf_state *state, uint16_t i)
{
    return state->instances[hf_group_server(state, i)].phase == HF_ONLINE;
}

void hf_warn_placement(const struct hf_state *state, json_t *list)
{
    const struct hf_relations *relations = relations_of(state);
    for (uint16_t i = 0; relations->any_primary && i < state->instance_end; i++) {
        if (!state->spec.instances[i].name[0] || !is_online(state, i))
            continue;
        struct hf_reason broken = hf_placement_violation(state, relations, i);
        if (broken.code == HF_REASON_NONE || !is_online(state, broken.instance))
            continue;
        const char *name = state->spec.instances[i].name;
        const char *other = state->spec.instances[broken.instance].name;
        const char *node = hf_name_node(&state->spec, hf_placement_node(state, i));
        json_t *warning =
            broken.code == HF_REASON_KEPT_APART
                ? hf_warning(list, HF_WARNING_PLACEMENT_VIOLATED,
                             "%s shares %s with %s, against apart_from", name, node, other)
                : hf_warning(list, HF_WARNING_PLACEMENT_VIOLATED,
                             "%s runs on %s and %s on %s, against together_with", name, node, other,
                             hf_name_node(&state->spec, broken.node));
        hf_warning_hint(warning, "Holdfast moves one of them when a node can meet all their rules. "
                                 "Check their possible owners, free capacity and replicas");
        (void)json_object_set_new(warning, "instance", hf_json_instance(&state->spec, i));
    }
}
