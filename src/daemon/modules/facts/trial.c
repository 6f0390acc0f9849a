/*
 * trial.c - decides whether an instance's disks can be tested now, and by which nodes
 * (driver/disk/trial.h). Each node decides from its own state, so none tests a disk that it is
 * about to use.
 */
#include <stdio.h>

#include "core/force.h"
#include "daemon/module/module.h"
#include "daemon/modules/facts/internal.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

static json_t *disks_of(const struct hf_instance_spec *instance)
{
    json_t *disks = json_array();
    for (unsigned d = 0; d < instance->disk_count; d++)
        (void)json_array_append_new(disks, hf_control_text(instance->disks[d].device));
    return disks;
}

static json_t *nodes_of(const struct hf_spec *spec, uint64_t nodes)
{
    json_t *list = json_array();
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (nodes >> n & 1)
            (void)json_array_append_new(list, json_pack("{s:i, s:o}", "id", (int)n + 1, "name",
                                                        hf_control_text(spec->nodes[n].name)));
    return list;
}

/* Returns NULL if the test is allowed. */
static const char *refusal(const struct hf_state *state, uint16_t i, uint64_t members)
{
    static char why[HF_NAME_MAX + 160];
    uint64_t missing = hf_spec_nodes(&state->spec) & ~members;
    if (i == HF_INSTANCE_NONE)
        return "the instance is unknown on that node";
    const struct hf_instance_state *now = &state->instances[i];
    if (now->wanted || now->owner != HF_NODE_NONE || hf_phase_of(now) != HF_OFFLINE) {
        (void)snprintf(why, sizeof(why),
                       "the instance is not offline; stop it with `holdfast offline %s`",
                       state->spec.instances[i].name);
        return why;
    }
    if (missing) {
        (void)snprintf(why, sizeof(why),
                       "%s is not in the cluster now and might still be using the disk",
                       state->spec.nodes[__builtin_ctzll(missing)].name);
        return why;
    }
    return NULL;
}

char *hf_facts_trial_task(void *user, const char *instance, uint64_t members, unsigned round,
                          const char **ret_why)
{
    struct hf_host *host = user;
    const struct hf_state *state = hf_core_state(host->core);
    uint16_t i = hf_spec_find_instance(&state->spec, instance);
    *ret_why = refusal(state, i, members);
    if (*ret_why)
        return NULL;
    const struct hf_instance_spec *spec = &state->spec.instances[i];
    uint64_t nodes = hf_spec_possible(&state->spec, spec);
    bool takes_part = nodes >> (host->node.id - 1) & 1;
    json_t *task = json_pack(
        "{s:o, s:i, s:i, s:i, s:I, s:o, s:o}", "instance", hf_control_text(spec->name),
        "cluster_tag", (int)hf_state_tag(state), "self", (int)host->node.id, "round", (int)round,
        "generation", (json_int_t)state->instances[i].generation, "nodes",
        nodes_of(&state->spec, nodes), "disks", takes_part ? disks_of(spec) : json_array());
    (void)json_object_set_new(
        task, "no_abort",
        json_boolean(hf_spec_keyed(&state->spec, i) && !hf_spec_reserves(&state->spec, i)));
    char *text = task ? json_dumps(task, JSON_COMPACT) : NULL;
    json_decref(task);
    *ret_why = "the node is out of memory";
    return text;
}
