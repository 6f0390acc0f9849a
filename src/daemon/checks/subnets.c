/*
 * subnets.c - the networks of a cluster that was made and not configured yet, as this node's
 * interfaces have them: so that what `export` prints can be edited and applied as it stands. And
 * whether a node that joins is in them.
 */
#include "daemon/checks/subnets.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/pages.h"
#include "config/address.h"

static unsigned bits_of(const uint8_t *mask, unsigned length)
{
    unsigned bits = 0;
    for (unsigned b = 0; b < length; b++)
        bits += (unsigned)__builtin_popcount(mask[b]);
    return bits;
}

/* The prefix with which an interface has this address; 0: none has it. */
static unsigned prefix_of(const struct ifaddrs *all, const struct hf_subnet *address)
{
    for (const struct ifaddrs *one = all; one; one = one->ifa_next) {
        if (!one->ifa_addr || !one->ifa_netmask || one->ifa_addr->sa_family != address->family)
            continue;
        if (address->family == AF_INET) {
            const struct sockaddr_in *in = (const void *)one->ifa_addr;
            const struct sockaddr_in *mask = (const void *)one->ifa_netmask;
            if (memcmp(&in->sin_addr, address->bytes, 4) == 0)
                return bits_of((const uint8_t *)&mask->sin_addr, 4);
        } else {
            const struct sockaddr_in6 *in = (const void *)one->ifa_addr;
            const struct sockaddr_in6 *mask = (const void *)one->ifa_netmask;
            if (memcmp(&in->sin6_addr, address->bytes, 16) == 0)
                return bits_of((const uint8_t *)&mask->sin6_addr, 16);
        }
    }
    return 0;
}

static void fill(const struct ifaddrs *all, const char *address, char *subnet)
{
    struct hf_subnet found;
    if (subnet[0] || !hf_config_address_parse(address, &found))
        return;
    unsigned prefix = prefix_of(all, &found);
    if (!prefix)
        return;
    found.prefix = prefix;
    (void)hf_subnet_mask(&found);
    hf_subnet_print(&found, subnet);
}

void hf_subnets_fill(struct hf_spec *spec, uint8_t self)
{
    struct ifaddrs *all = NULL;
    const struct hf_node_spec *node = &spec->nodes[self];
    if ((spec->cluster.public_subnet[0] && spec->cluster.private_subnet[0]) || getifaddrs(&all) < 0)
        return;
    fill(all, node->public_address, spec->cluster.public_subnet);
    fill(all, node->private_address, spec->cluster.private_subnet);
    freeifaddrs(all);
    /* Nodes in different subnets have no `networks`. */
    struct hf_cluster_spec *cluster = &spec->cluster;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        node = &spec->nodes[n];
        if (node->name[0] &&
            hf_subnets_check(cluster, true, node->public_address, node->private_address, NULL) < 0)
            cluster->public_subnet[0] = cluster->private_subnet[0] = '\0';
    }
}

static int check_one(const char *which, const char *address, const char *subnet, bool stated,
                     const char *other, const char *other_subnet, struct hf_error *error)
{
    bool crossed = hf_subnet_has(other_subnet, address);
    if (!subnet[0] || hf_subnet_has(subnet, address) || (!stated && !crossed))
        return 0;
    hf_error_set(error, "--%s: %s is not in the %s network of the cluster, %s%s%s%s", which,
                 address, which, subnet, crossed ? ", but in the " : "", crossed ? other : "",
                 crossed ? " network; check whether the two addresses are swapped" : "");
    return -EINVAL;
}

int hf_subnets_check(const struct hf_cluster_spec *networks, bool stated,
                     const char *public_address, const char *private_address,
                     struct hf_error *error)
{
    const char *public = networks->public_subnet, *private = networks->private_subnet;
    int rc = check_one("public", public_address, public, stated, "private", private, error);
    return rc < 0 ? rc
                  : check_one("private", private_address, private, stated, "public", public, error);
}

/* Corosync needs the same links, with the same address families, on all nodes. */
static int check_link(const char *which, const char *address, const char *own,
                      struct hf_error *error)
{
    if (own[0] && !address[0])
        hf_error_set(error, "--%s is required, because the cluster has a %s network", which, which);
    else if (!own[0] && address[0])
        hf_error_set(error,
                     "--%s: the cluster has no %s network; join without this option, then add the "
                     "network to cluster.yaml",
                     which, which);
    else if (!strchr(own, ':') != !strchr(address, ':'))
        hf_error_set(error, "--%s: the %s network of the cluster uses IPv%d addresses", which,
                     which, strchr(own, ':') ? 6 : 4);
    else
        return 0;
    return -EINVAL;
}

int hf_subnets_check_join(const struct hf_spec *spec, uint8_t self, const char *public_address,
                          const char *private_address, struct hf_error *error)
{
    if (self < HF_NODES_MAX && spec->nodes[self].public_address[0] &&
        (check_link("public", public_address, spec->nodes[self].public_address, error) < 0 ||
         check_link("private", private_address, spec->nodes[self].private_address, error) < 0))
        return -EINVAL;
    bool stated = spec->cluster.public_subnet[0];
    struct hf_spec *filled =
        stated || self >= HF_NODES_MAX ? NULL : hf_pages_calloc(sizeof(*filled));
    if (filled) {
        hf_spec_assign(filled, spec);
        hf_subnets_fill(filled, self);
    }
    int rc = hf_subnets_check(filled ? &filled->cluster : &spec->cluster, stated, public_address,
                              private_address, error);
    free(filled);
    return rc;
}
