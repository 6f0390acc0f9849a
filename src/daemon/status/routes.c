/* routes.c - where a proxy must send the clients of each instance. holdfast-guard follows this. */
#include <string.h>

#include "config/config.h"
#include "core/maintenance.h"
#include "daemon/status/members.h"
#include "daemon/status/verdict.h"

/* A planned stop can wait minutes for a checkpoint or a pooler, and the server works until then. */
static bool takes_writes(const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_state *now = &state->instances[i];
    enum hf_copy_role role = hf_copy_acts_as(state, i);
    bool restarts = now->phase == HF_RECOVERING && hf_restart_is_requested(now->reason.code);
    return now->owner < HF_NODES_MAX && (role == HF_COPY_NONE || role == HF_COPY_PRIMARY) &&
           now->copy.turn != HF_TURN_PROMOTED &&
           (now->phase == HF_ONLINE || now->phase == HF_STOPPING || restarts);
}

/* Without a primary no replica streams, but each one can still answer queries. */
static json_t *readers_json(const struct hf_status_input *input, uint16_t group, bool has_upstream)
{
    const struct hf_state *state = input->state;
    uint16_t members[HF_MEMBERS_MAX];
    json_t *nodes = json_array();
    for (unsigned k = 1, count = hf_copy_members(state, group, members); k < count; k++) {
        const struct hf_instance_state *now = &state->instances[members[k]];
        if (now->copy.role != HF_COPY_FOLLOWS || now->phase != HF_ONLINE ||
            now->owner >= HF_NODES_MAX || !state->nodes[now->owner].up ||
            state->spec.instances[members[k]].copies.delay_ms ||
            hf_health_refuses_clients(input, members[k]))
            continue;
        if (!has_upstream || hf_is_standby_leader(state, members[k]) ||
            strcmp(hf_member_state(input, members[k]), "streaming") == 0)
            (void)json_array_append_new(nodes, json_string(state->spec.nodes[now->owner].name));
    }
    return nodes;
}

static json_t *route_json(const struct hf_status_input *input, uint16_t named)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_spec *spec = &state->spec.instances[named];
    bool group = hf_is_group(state, named);
    uint16_t i = group ? hf_group_server(state, named) : hf_copy_meant(state, named);
    const char *primary =
        takes_writes(state, i) ? state->spec.nodes[state->instances[i].owner].name : NULL;
    bool leads = hf_is_standby_leader(state, i) && state->instances[i].phase == HF_ONLINE;
    return json_pack("{s:i, s:s?, s:s?, s:o*}", "port", (int)hf_config_engine_port(&spec->engine),
                     "address", hf_spec_listens_on_node(spec) ? NULL : spec->address, "primary",
                     primary, "replicas",
                     group ? readers_json(input, named, primary || leads) : NULL);
}

json_t *hf_status_routes_json(const struct hf_status_input *input)
{
    const struct hf_state *state = input->state;
    if (!hf_status_current(input))
        return json_null();
    json_t *instances = json_object();
    json_t *nodes = json_object();
    json_t *down = json_array();
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *spec = &state->spec.instances[i];
        if (spec->name[0] && !spec->copies.follows && hf_config_engine_port(&spec->engine) &&
            (spec->address[0] || hf_spec_listens_on_node(spec)))
            (void)json_object_set_new(instances, spec->name, route_json(input, i));
    }
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        const struct hf_node_spec *node = &state->spec.nodes[n];
        if (node->name[0])
            (void)json_object_set_new(nodes, node->name, json_string(node->public_address));
        if (node->name[0] && !state->nodes[n].up)
            (void)json_array_append_new(down, json_string(node->name));
    }
    return json_pack("{s:s, s:I, s:I, s:o, s:o, s:o}", "cluster", state->spec.cluster.name,
                     "identity", (json_int_t)state->identity, "decisions", (json_int_t)state->index,
                     "nodes", nodes, "down", down, "instances", instances);
}
