/* stopped.c - finds the databases that a command would stop. */
#include <string.h>

#include "core/relation.h"
#include "daemon/modules/premove_check/premove_check.h"
#include "daemon/words/group.h"

static unsigned rank(const struct hf_instance_spec *spec, uint8_t node)
{
    unsigned p = 0;
    while (p < spec->preferred_count && spec->preferred[p] != node)
        p++;
    return p;
}

static bool serves(const struct hf_state *state, uint16_t i)
{
    return state->instances[i].phase == HF_ONLINE && state->instances[i].owner < HF_NODES_MAX;
}

/* Ignores colocation. */
static bool is_moved(const struct hf_state *state, const struct hf_control_request *request,
                     uint16_t i)
{
    const struct hf_instance_spec *spec = &state->spec.instances[hf_group_of(state, i)];
    uint8_t owner = state->instances[i].owner,
            node = hf_spec_find_node(&state->spec, request->node);
    if (!serves(state, i) || hf_is_replica_member(state, i))
        return false;
    if (request->verb == HF_CONTROL_MOVE)
        return (strcmp(spec->name, request->instance) == 0 ||
                strcmp(state->spec.instances[i].name, request->instance) == 0) &&
               owner != node;
    if (request->verb == HF_CONTROL_DRAIN)
        return owner == node;
    /* A replicated instance fails back later, when the member on that node has caught up. */
    return request->verb == HF_CONTROL_RESUME && !hf_is_member(state, i) && node != HF_NODE_NONE &&
           spec->failback == HF_FAILBACK_IMMEDIATE && rank(spec, node) < rank(spec, owner);
}

json_t *hf_stopped_by(const struct hf_state *state, const struct hf_control_request *request)
{
    static struct hf_relations relations;
    uint16_t all[HF_INSTANCES_MAX];
    bool goes[HF_INSTANCES_MAX] = {false}; /* indexed by colocation group leader */
    unsigned count = 0;
    json_t *stopped = json_object();
    uint16_t named = hf_spec_find_instance(&state->spec, request->instance);
    uint16_t restarted =
        request->verb == HF_CONTROL_RESTART ? hf_group_server(state, named) : HF_INSTANCE_NONE;
    if (request->verb == HF_CONTROL_DEMOTE && request->switchover && named != HF_INSTANCE_NONE)
        restarted = hf_copy_leader(state, named);
    for (uint16_t i = 0; i < state->instance_end; i++)
        if (state->spec.instances[i].name[0])
            all[count++] = i;
    hf_relations_init(&relations, state, all, count);
    for (unsigned k = 0; k < count; k++)
        goes[relations.leader[hf_group_served(state, all[k])]] |= is_moved(state, request, all[k]);
    for (unsigned k = 0; k < count; k++) {
        const struct hf_instance_spec *spec = &state->spec.instances[all[k]];
        if ((goes[relations.leader[hf_group_served(state, all[k])]] || all[k] == restarted) &&
            serves(state, all[k]) && hf_engine(spec->engine.type)->is & HF_IS_DATABASE)
            (void)json_object_set_new(stopped, spec->name,
                                      json_integer(state->instances[all[k]].owner));
    }
    return stopped;
}
