/* failsafe.c - reports members that keep running although their node is out of the cluster. */
#include "daemon/status/warning.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"

bool hf_status_failsafe_here(const struct hf_status_input *input, uint16_t i)
{
    struct hf_local_view here = {0};
    if (input->local && input->state->instances[i].owner == input->self)
        input->local(input->local_user, i, &here);
    return here.failsafe;
}

static bool is_in_failsafe_mode(const struct hf_status_input *input, uint16_t i)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_state *one = &state->instances[i];
    if (!hf_status_current(input))
        return hf_status_failsafe_here(input, i);
    return hf_is_member(state, i) && one->owner != HF_NODE_NONE && one->goal == HF_GOAL_RUN &&
           one->phase == HF_ONLINE && !state->nodes[one->owner].up;
}

void hf_warn_failsafe(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    const struct hf_state *state = input->state;
    if (!is_in_failsafe_mode(input, i))
        return;
    uint8_t node = state->instances[i].owner;
    json_t *warning = hf_warning(
        list, HF_WARNING_FAILSAFE,
        "%s: %s is out of the cluster, but its %s keeps running in failsafe mode for as long as "
        "replication works",
        state->spec.instances[hf_copy_root(state, i)].name, hf_name_node(&state->spec, node),
        hf_is_replica_member(state, i) ? "replica" : "primary");
    hf_warning_hint(warning, "Start corosync and holdfastd where they are stopped, or repair the "
                             "cluster network.");
    (void)json_object_set_new(warning, "instance", hf_json_instance(&state->spec, i));
    (void)json_object_set_new(warning, "node", hf_json_node(&state->spec, node));
}
