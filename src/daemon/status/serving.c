/* serving.c - the little of status that balancers ask for many times a second. */
#include "daemon/status/copies.h"
#include "daemon/status/warning.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

/* The cluster says so, and this node itself does. */
static bool serves(const struct hf_status_input *input, uint16_t i)
{
    const struct hf_instance_state *now = &input->state->instances[i];
    struct hf_local_view here;
    if (hf_status_failsafe_here(input, i))
        return true;
    if (!hf_status_current(input) || now->owner != input->self || hf_phase_of(now) != HF_ONLINE ||
        !input->local)
        return false;
    input->local(input->local_user, i, &here);
    return here.inspected && here.phase == HF_ONLINE && here.generation == now->generation;
}

/* A root's name stands for whoever leads; what takes no writes serves nobody who asks here. */
static json_t *instance_json(const struct hf_status_input *input, uint16_t named)
{
    const struct hf_state *state = input->state;
    uint16_t i =
        hf_is_group(state, named) ? hf_group_server(state, named) : hf_copy_meant(state, named);
    const struct hf_instance_state *now = &state->instances[i];
    enum hf_copy_role role = hf_copy_acts_as(state, i);
    bool writes = role == HF_COPY_NONE || role == HF_COPY_PRIMARY;
    json_t *json = json_pack("{s:s, s:o, s:b, s:b}", "phase", hf_status_phase(input, i), "owner",
                             hf_json_node(&state->spec, now->owner), "wanted",
                             hf_group_wanted(state, i), "here", writes && serves(input, i));
    if (role != HF_COPY_NONE)
        (void)json_object_update_new(
            json, json_pack("{s:o, s:b}", "leader",
                            hf_json_instance(&state->spec, hf_copy_leader(state, i)), "copy",
                            !hf_is_group(state, named) && (now->copy.role != HF_COPY_PRIMARY ||
                                                           named != hf_copy_root(state, i))));
    uint16_t local =
        hf_is_group(state, named) ? hf_copy_member_on(state, named, input->self) : HF_INSTANCE_NONE;
    if (hf_is_group(state, named))
        (void)json_object_update_new(
            json,
            json_pack("{s:b, s:b, s:b}", "replicated", true, "failsafe",
                      local != HF_INSTANCE_NONE && hf_status_failsafe_here(input, local),
                      "member_runs",
                      local != HF_INSTANCE_NONE && state->instances[local].phase == HF_ONLINE));
    return json;
}

json_t *hf_status_serving_json(const struct hf_status_input *input)
{
    const struct hf_state *state = input->state;
    json_t *nodes = json_object(), *instances = json_object();
    for (uint8_t n = 0; n < HF_NODES_MAX; n++)
        if (state->spec.nodes[n].name[0])
            (void)json_object_set_new(nodes, state->spec.nodes[n].name,
                                      hf_control_text(state->spec.nodes[n].public_address));
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
        if (state->spec.instances[i].name[0] && !hf_is_member(state, i))
            (void)json_object_set_new(instances, state->spec.instances[i].name,
                                      instance_json(input, i));
    return json_pack("{s:o, s:o, s:o}", "self", hf_status_self_json(input), "nodes", nodes,
                     "instances", instances);
}
