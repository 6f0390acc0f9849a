/*
 * virtual_network.c - checks that a virtual IP address works on every node that can hold it.
 *
 * ARP and neighbour discovery move an address only within one link. Each node therefore needs an
 * interface in the address's subnet, with no router between the nodes, unless an agent moves it.
 */
#include "validate/virtual_network.h"

#include <stdio.h>

#include "base/error.h"
#include "base/json.h"
#include "config/address.h"
#include "validate/rules.h"

/* Finds the node's narrowest subnet that contains ip, as the address driver does. */
static bool find_subnet(const json_t *facts, const char *ip, const struct hf_subnet *address,
                        struct hf_subnet *ret)
{
    const json_t *interfaces = hf_fact(facts, "interfaces");
    *ret = (struct hf_subnet){0};
    for (size_t i = 0; i < json_array_size(interfaces); i++) {
        const json_t *entries = hf_fact(json_array_get(interfaces, i), "addresses");
        for (size_t k = 0; k < json_array_size(entries); k++) {
            const json_t *entry = json_array_get(entries, k);
            struct hf_subnet own;
            if (hf_json_is(entry, "address", ip) ||
                !hf_config_address_parse(hf_json_text(entry, "address"), &own))
                continue;
            own.prefix = (unsigned)hf_json_int(entry, "prefix");
            (void)hf_subnet_mask(&own);
            if (own.prefix > ret->prefix && hf_subnet_contains(&own, address))
                *ret = own;
        }
    }
    return ret->prefix > 0;
}

/* Returns one of nodes that is in the subnet but is reached through a router, or NULL. */
static const char *routed_peer(const struct hf_spec *spec, const json_t *facts, uint64_t nodes,
                               const char *subnet)
{
    const json_t *peers = hf_fact(facts, "peers");
    for (size_t k = 0; k < json_array_size(peers); k++) {
        const json_t *peer = json_array_get(peers, k);
        uint8_t n = hf_spec_find_node(spec, hf_json_text(peer, "node"));
        if (hf_json_bool(peer, "routed") && n != HF_NODE_NONE && (nodes >> n & 1) &&
            hf_subnet_has(subnet, hf_json_text(peer, "address")))
            return spec->nodes[n].name;
    }
    return NULL;
}

static bool link_fits(const struct hf_validate_input *input, uint64_t nodes, unsigned n,
                      const char *ip, char *why, size_t room)
{
    struct hf_subnet address, subnet;
    char text[HF_ADDRESS_MAX];
    const char *node = input->spec->nodes[n].name;
    if (!hf_config_address_parse(ip, &address) ||
        !find_subnet(input->facts[n], ip, &address, &subnet)) {
        (void)snprintf(why, room,
                       "address %s is not in the public network or any other subnet of %s", ip,
                       node);
        return false;
    }
    hf_subnet_print(&subnet, text);
    if (hf_subnet_is_reserved(&subnet, &address)) {
        (void)snprintf(why, room, "address %s is the network or broadcast address of %s", ip, text);
        return false;
    }
    const char *peer = routed_peer(input->spec, input->facts[n], nodes, text);
    if (peer)
        (void)snprintf(
            why, room,
            "address %s cannot move between %s and %s: both are in %s, but a router separates them",
            ip, node, peer, text);
    return !peer;
}

bool hf_virtual_network_fits(const struct hf_validate_input *input,
                             const struct hf_instance_spec *instance, const char *ip, char *why,
                             size_t room)
{
    const struct hf_address_agent_spec *agent = hf_spec_address_agent(instance, ip);
    uint64_t nodes = hf_spec_serving_nodes(input->spec, instance);
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (!(nodes >> n & 1) || !hf_fact(input->facts[n], "interfaces"))
            continue;
        if (!agent && !link_fits(input, nodes, n, ip, why, room))
            return false;
        if (agent && json_is_false(hf_fact(hf_fact_find(input->facts[n], "virtual", "address", ip),
                                           "agent"))) {
            (void)snprintf(why, room, "agent %s for address %s is not installed on %s",
                           agent->agent, ip, input->spec->nodes[n].name);
            return false;
        }
    }
    return true;
}

static void check_address(struct hf_run *run, const struct hf_instance_spec *instance,
                          const char *ip)
{
    char why[HF_ERROR_TEXT_MAX];
    uint64_t nodes = hf_spec_serving_nodes(run->spec, instance);
    if (!hf_virtual_network_fits(run->in, instance, ip, why, sizeof(why))) {
        hf_saw(run, HF_RESULT_FAIL, "", "instance %s: %s", instance->name, why);
        return;
    }
    for (; nodes; nodes &= nodes - 1) {
        unsigned n = (unsigned)__builtin_ctzll(nodes);
        const json_t *facts = run->in->facts[n];
        bool known = hf_fact(facts, "interfaces") &&
                     (hf_spec_address_agent(instance, ip)
                          ? hf_fact(hf_fact_find(facts, "virtual", "address", ip), "agent")
                          : hf_fact(facts, "peers"));
        hf_saw(run, known ? HF_RESULT_PASS : HF_RESULT_NOT_RUN, hf_node_name(run, n),
               "address %s of instance %s %s this node", ip, instance->name,
               known ? "can move to" : "could not be checked on");
    }
}

void hf_rule_virtual_network(struct hf_run *run)
{
    bool any = false;
    HF_EACH_INSTANCE(run, i, instance)
    {
        any |= instance->address[0] || instance->copies.reader[0];
        for (unsigned k = 0; hf_spec_address(instance, k); k++)
            check_address(run, instance, hf_spec_address(instance, k));
        if (instance->copies.reader[0])
            check_address(run, instance, instance->copies.reader);
    }
    if (!any)
        hf_no_need(run, "no instance has a virtual IP address");
}
