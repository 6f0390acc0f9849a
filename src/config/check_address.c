#include <stdlib.h>
#include <string.h>

#include "config/address.h"
#include "config/check.h"

/* Who has an address. */
struct claim {
    const char *address;
    const char *what; /* "node" */
    const char *name;
    const struct hf_yaml *yaml;
};

struct claims {
    unsigned count;
    struct claim items[2 * HF_NODES_MAX + (HF_ADDRESSES_MAX + 1) * HF_INSTANCES_MAX];
};

static void claim(struct hf_reader *r, struct claims *claims, const struct claim *new)
{
    for (unsigned i = 0; i < claims->count; i++) {
        const struct claim *other = &claims->items[i];
        if (strcmp(other->address, new->address) == 0) {
            hf_fault(r, new->yaml,
                     "address %s is already used by %s %s (line %u).\n"
                     "  Give %s a different address.",
                     new->address, other->what, other->name, other->yaml->line, new->name);
            return;
        }
    }
    claims->items[claims->count++] = *new;
}

static void check_subnet(struct hf_reader *r, const struct claim *claim, const char *network,
                         const char *subnet_text)
{
    struct hf_subnet subnet;
    struct hf_subnet address;
    if (!hf_subnet_parse(subnet_text, &subnet) ||
        !hf_config_address_parse(claim->address, &address))
        return;
    if (!hf_subnet_contains(&subnet, &address))
        hf_fault(r, claim->yaml,
                 "address %s is not in the %s network %s.\n"
                 "  Correct the address or networks.%s.subnet. If the nodes are in different "
                 "subnets, remove `networks`.",
                 claim->address, network, subnet_text, network);
    else if (hf_subnet_is_reserved(&subnet, &address))
        hf_fault(r, claim->yaml,
                 "address %s is the network or broadcast address of %s.\n"
                 "  Choose a host address in that subnet.",
                 claim->address, subnet_text);
}

static void check_node_address(struct hf_reader *r, struct claims *claims, unsigned slot,
                               const char *network, const char *address, const char *subnet)
{
    const struct hf_yaml *yaml = hf_check_at(r->nodes[slot], network);
    const struct claim own = {address, "node", r->spec->nodes[slot].name, yaml};
    bool stated = hf_yaml_get(r->nodes[slot], network) != NULL;
    bool has_network = hf_yaml_get(hf_yaml_get(r->root, "networks"), network) != NULL;
    if (stated && !has_network && !r->spec->cluster.networks_omitted)
        hf_fault(r, yaml,
                 "a %s address is set, but no %s network is configured.\n"
                 "  Add networks.%s.subnet, or remove the address.",
                 network, network, network);
    if (!stated &&
        (has_network || (r->spec->cluster.networks_omitted && hf_spec_has_private(r->spec))) &&
        strcmp(network, "private") == 0)
        hf_fault(r, yaml,
                 "%s is missing: every node needs an address on the private network.\n"
                 "  Add `%s: ADDRESS` with an address in %s.",
                 network, network, subnet[0] ? subnet : "that network");
    if (!address[0])
        return;
    check_subnet(r, &own, network, subnet);
    claim(r, claims, &own);
}

/* With `networks`, the subnet already enforces this. */
static void check_family(struct hf_reader *r, unsigned slot, const char *network,
                         const char *address, const char *first)
{
    if (r->spec->cluster.networks_omitted && address[0] && first[0] &&
        !strchr(address, ':') != !strchr(first, ':'))
        hf_fault(r, hf_check_at(r->nodes[slot], network),
                 "the %s addresses %s and %s mix IPv4 and IPv6.\n"
                 "  Use one address family for all nodes of a network.",
                 network, first, address);
}

static void check_nodes(struct hf_reader *r, struct claims *claims)
{
    const struct hf_cluster_spec *cluster = &r->spec->cluster;
    const struct hf_node_spec *first = NULL;
    for (unsigned i = 0; i < HF_NODES_MAX; i++) {
        const struct hf_node_spec *node = &r->spec->nodes[i];
        if (!r->nodes[i])
            continue;
        hf_reader_enter(r, "node", node->name);
        check_node_address(r, claims, i, "public", node->public_address, cluster->public_subnet);
        check_node_address(r, claims, i, "private", node->private_address, cluster->private_subnet);
        first = first ? first : node;
        check_family(r, i, "public", node->public_address, first->public_address);
        check_family(r, i, "private", node->private_address, first->private_address);
    }
}

/* Returns the prefix length of the public subnet, or 0 if the address is outside it. Only the nodes
 * know their other networks, so `apply` checks those (network.virtual-network). */
static uint8_t check_virtual(struct hf_reader *r, struct claims *claims, const struct claim *own)
{
    struct hf_subnet subnet, address;
    const char *public = r->spec->cluster.public_subnet;
    claim(r, claims, own);
    if (!hf_config_address_parse(own->address, &address))
        return 0;
    if (hf_subnet_parse(public, &subnet) && hf_subnet_contains(&subnet, &address)) {
        check_subnet(r, own, "public", public);
        return (uint8_t)subnet.prefix;
    }
    if (!hf_config_address_is_routable(&address))
        hf_fault(
            r, own->yaml,
            "address %s cannot be a virtual IP address.\n"
            "  Use a unicast address that is not a loopback, link-local or IPv4-mapped address.",
            own->address);
    return 0;
}

static void check_instances(struct hf_reader *r, struct claims *claims)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        struct hf_instance_spec *instance = &r->spec->instances[i];
        if (!r->instances[i])
            continue;
        const struct hf_yaml *list = hf_check_at(r->instances[i], "address");
        hf_reader_enter(r, "instance", instance->name);
        for (unsigned k = 0; hf_spec_address(instance, k); k++) {
            const struct hf_yaml *item = hf_yaml_nth(list, k);
            const struct claim own = {hf_spec_address(instance, k), "instance", instance->name,
                                      item ? item : list};
            uint8_t prefix = check_virtual(r, claims, &own);
            if (k == 0) {
                instance->prefix = prefix;
                instance->addresses.outside = !prefix;
            }
        }
        if (!instance->copies.reader[0])
            continue;
        const struct claim reader = {
            instance->copies.reader, "the readers of", instance->name,
            hf_check_at(hf_check_at(r->instances[i], "copies"), "reader_address")};
        (void)check_virtual(r, claims, &reader);
    }
}

/* Two networks that share addresses are one network. */
static void check_networks(struct hf_reader *r)
{
    const struct hf_yaml *networks = hf_yaml_get(r->root, "networks");
    struct hf_subnet public;
    struct hf_subnet private;
    if (!hf_subnet_parse(r->spec->cluster.public_subnet, &public) ||
        !hf_subnet_parse(r->spec->cluster.private_subnet, &private))
        return;
    if (hf_subnet_contains(&public, &private) || hf_subnet_contains(&private, &public))
        hf_fault(r, hf_check_at(networks, "private"),
                 "networks.private overlaps networks.public (line %u).\n"
                 "  Two links on one network are not redundant. Use a different subnet, or remove "
                 "networks.private.",
                 hf_check_at(networks, "public")->line);
}

void hf_check_addresses(struct hf_reader *r)
{
    struct hf_cluster_spec *cluster = &r->spec->cluster;
    struct claims *claims = malloc(sizeof(*claims));
    if (!claims) {
        r->failed = true;
        return;
    }
    claims->count = 0;
    cluster->networks_omitted = !hf_yaml_get(r->root, "networks");
    cluster->private_added =
        r->current && hf_spec_public_first(r->current) && hf_spec_has_private(r->spec);
    hf_reader_enter(r, "", "");
    check_networks(r);
    check_nodes(r, claims);
    check_instances(r, claims);
    free(claims);
}
