/*
 * lacks.c - who could not take an instance over although its node is up: said while nothing has
 * failed yet, of all that a node could not run in one sentence.
 */
#include "base/strbuf.h"
#include "core/node_set.h"
#include "core/owners.h"
#include "daemon/status/other_site.h"
#include "daemon/status/remedy.h"
#include "daemon/status/warning.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"

static uint8_t failover_target(const struct hf_status_input *input, uint16_t primary)
{
    uint16_t successor = hf_status_assess(input, primary).successor;
    return successor == HF_INSTANCE_NONE ? HF_NODE_NONE : input->state->instances[successor].owner;
}

uint8_t hf_status_next(const struct hf_status_input *input, uint16_t instance)
{
    if (hf_is_standby_leader(input->state, instance))
        return failover_target(input, instance);
    if (hf_is_member(input->state, instance))
        return hf_is_replica_member(input->state, instance) ? HF_NODE_NONE
                                                            : failover_target(input, instance);
    return input->next ? input->next(input->local_user, instance)
                       : hf_owners_next(input->state, instance);
}

json_t *hf_status_could_not_json(const struct hf_status_input *input, uint16_t i)
{
    const struct hf_state *state = input->state;
    uint64_t left = hf_spec_possible(&state->spec, &state->spec.instances[i]);
    json_t *list = json_array();
    for (; input->lacks && left; left &= left - 1) {
        uint8_t n = (uint8_t)__builtin_ctzll(left);
        if (n == state->instances[i].owner || !state->nodes[n].up || state->nodes[n].drained)
            continue;
        struct hf_reason reason = hf_reason_node(input->lacks(input->local_user, i, n), n);
        if (reason.code != HF_REASON_NONE)
            (void)json_array_append_new(list, json_pack("{s:o, s:o}", "node",
                                                        hf_json_node(&state->spec, n), "reason",
                                                        hf_json_reason(&reason, &state->spec)));
    }
    return list;
}

/* What is in use there in_use.c tells, with the command that ends it. */
static bool is_told(const struct hf_status_input *input, uint16_t i, uint8_t node, uint16_t code)
{
    const struct hf_spec *spec = &input->state->spec;
    return spec->instances[i].name[0] && !hf_is_group(input->state, i) &&
           input->state->instances[i].owner != node &&
           hf_spec_possible(spec, &spec->instances[i]) & hf_bit(node) &&
           input->lacks(input->local_user, i, node) == code;
}

static void warn(const struct hf_status_input *input, json_t *list, uint8_t node, uint16_t code)
{
    const struct hf_spec *spec = &input->state->spec;
    struct hf_strbuf HF_STRBUF_CLEANUP names;
    uint16_t first = HF_INSTANCE_NONE;
    hf_strbuf_init(&names);
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        if (!is_told(input, i, node, code))
            continue;
        hf_strbuf_addf(&names, "%s%s", names.length ? ", " : "", spec->instances[i].name);
        first = first == HF_INSTANCE_NONE ? i : first;
    }
    if (!names.length)
        return;
    bool disk = code == HF_REASON_NODE_NO_DISK;
    const struct hf_reason reason = hf_reason_node(code, node);
    json_t *warning =
        hf_warning(list, disk ? HF_WARNING_NO_DISK : HF_WARNING_NO_SERVER,
                   "%s cannot take over %s: %s on that node", spec->nodes[node].name, names.data,
                   disk ? "the disk is not visible" : "the server software is not installed");
    hf_warning_advise(input, warning, &reason, first);
    (void)json_object_set_new(warning, "node", hf_json_node(spec, node));
}

void hf_warn_lacks(const struct hf_status_input *input, json_t *list, uint8_t node)
{
    if (!input->lacks || !input->state->nodes[node].up)
        return;
    warn(input, list, node, HF_REASON_NODE_NO_DISK);
    warn(input, list, node, HF_REASON_NODE_NO_SERVER);
}
