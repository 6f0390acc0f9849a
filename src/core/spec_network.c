/* spec_network.c - queries about the networks and addresses of a specification. */
#include <string.h>

#include "core/spec.h"

#define ADDRESS_MS 5000U

bool hf_spec_is_configured(const struct hf_cluster_spec *cluster)
{
    return cluster->public_subnet[0] || cluster->networks_omitted;
}

bool hf_spec_has_private(const struct hf_spec *spec)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (spec->nodes[n].name[0] && spec->nodes[n].private_address[0])
            return true;
    }
    return false;
}

bool hf_spec_public_first(const struct hf_spec *spec)
{
    return spec->cluster.private_added || (hf_spec_nodes(spec) && !hf_spec_has_private(spec));
}

const char *hf_spec_address(const struct hf_instance_spec *instance, unsigned k)
{
    if (!instance->address[0] || k > instance->addresses.more_count)
        return NULL;
    return k ? instance->addresses.more[k - 1].ip : instance->address;
}

bool hf_spec_has_address(const struct hf_instance_spec *instance, const char *ip)
{
    const char *own;
    for (unsigned k = 0; (own = hf_spec_address(instance, k)) != NULL; k++) {
        if (strcmp(own, ip) == 0)
            return true;
    }
    return false;
}

const struct hf_address_agent_spec *hf_spec_address_agent(const struct hf_instance_spec *instance,
                                                          const char *ip)
{
    for (unsigned k = 0; k < instance->addresses.agent_count; k++) {
        if (strcmp(instance->addresses.agents[k].ip, ip) == 0)
            return &instance->addresses.agents[k];
    }
    return NULL;
}

bool hf_spec_same_addresses(const struct hf_instance_spec *a, const struct hf_instance_spec *b)
{
    const struct hf_addresses_spec *x = &a->addresses, *y = &b->addresses;
    bool same = strcmp(a->address, b->address) == 0 && x->on_node == y->on_node &&
                x->more_count == y->more_count && x->agent_count == y->agent_count;
    for (unsigned k = 0; same && k < x->more_count; k++)
        same = strcmp(x->more[k].ip, y->more[k].ip) == 0;
    for (unsigned k = 0; same && k < x->agent_count; k++)
        same = strcmp(x->agents[k].ip, y->agents[k].ip) == 0 &&
               strcmp(x->agents[k].agent, y->agents[k].agent) == 0 &&
               strcmp(x->agents[k].settings, y->agents[k].settings) == 0;
    return same;
}

bool hf_spec_uses_address_agent(const struct hf_spec *spec, uint16_t instance)
{
    uint16_t follows = spec->instances[instance].copies.follows;
    return spec->instances[instance].addresses.agent_count ||
           (follows && follows <= HF_INSTANCES_MAX &&
            spec->instances[follows - 1].addresses.agent_count);
}

uint32_t hf_spec_address_timeout_ms(const struct hf_spec *spec, uint16_t instance)
{
    return ADDRESS_MS + (hf_spec_uses_address_agent(spec, instance)
                             ? spec->instances[instance].start_timeout_ms
                             : 0);
}

bool hf_spec_listens_on_node(const struct hf_instance_spec *instance)
{
    return instance->addresses.on_node || instance->storage == HF_STORAGE_REPLICATED;
}

uint64_t hf_spec_serving_nodes(const struct hf_spec *spec, const struct hf_instance_spec *instance)
{
    uint64_t nodes = hf_spec_possible(spec, instance);
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *other = &spec->instances[i];
        if (other->name[0] && other->copies.follows &&
            &spec->instances[other->copies.follows - 1] == instance)
            nodes |= hf_spec_possible(spec, other);
    }
    return nodes;
}
