/*
 * The cluster's own part of the file: networks, nodes, fencing. A CIB has the nodes' names only;
 * their addresses are in corosync.conf, and which of the two networks is the public one is told by
 * the addresses that move.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/match.h"
#include "config/address.h"
#include "import/pacemaker_impl.h"

#define RINGS 2u
#define PREFIX 24u

struct member {
    char name[HF_NAME_MAX];
    char ring[RINGS][HF_ADDRESS_MAX];
};

struct networks {
    unsigned count; /* of members */
    struct member members[HF_NODES_MAX];
    struct hf_subnet subnet[2];
    bool known[2];     /* public, private */
    unsigned ring[2];  /* of each */
    char witness[256]; /* corosync-qnetd's computer; "" = none */
    char port[8], tls[16];
};

/* ---- corosync.conf ---- */

static bool take_key(const char *line, const char *key, char *value, size_t size)
{
    size_t length = strlen(key);
    if (strncmp(line, key, length) != 0 || line[length + strspn(line + length, " \t")] != ':')
        return false;
    const char *at = strchr(line, ':') + 1;
    at += strspn(at, " \t");
    (void)snprintf(value, size, "%.*s", (int)strcspn(at, " \t\r\n"), at);
    return true;
}

static void read_corosync(const char *text, struct networks *networks)
{
    struct member *member = NULL;
    bool net = false; /* in quorum, device */
    for (const char *at = text; at && *at; at = strchr(at, '\n'), at = at ? at + 1 : NULL) {
        const char *line = at + strspn(at, " \t");
        if (strncmp(line, "node", 4) == 0 && line[4 + strspn(line + 4, " \t")] == '{') {
            if (networks->count == HF_NODES_MAX)
                return;
            member = &networks->members[networks->count++];
        } else if (strncmp(line, "net", 3) == 0 && line[3 + strspn(line + 3, " \t")] == '{') {
            net = true;
        } else if (*line == '}') {
            member = NULL;
            net = false;
        } else if (net) {
            (void)(take_key(line, "host", networks->witness, sizeof(networks->witness)) ||
                   take_key(line, "port", networks->port, sizeof(networks->port)) ||
                   take_key(line, "tls", networks->tls, sizeof(networks->tls)));
        } else if (member) {
            (void)(take_key(line, "name", member->name, sizeof(member->name)) ||
                   take_key(line, "ring0_addr", member->ring[0], sizeof(member->ring[0])) ||
                   take_key(line, "ring1_addr", member->ring[1], sizeof(member->ring[1])));
        }
    }
}

static const struct member *member_of(const struct networks *networks, const char *uname)
{
    for (unsigned m = 0; m < networks->count; m++)
        if (strcmp(networks->members[m].name, uname) == 0 ||
            strcmp(networks->members[m].ring[0], uname) == 0)
            return &networks->members[m];
    return NULL;
}

/* A corosync.conf of another cluster says nothing about this one. */
static bool is_theirs(const struct hf_importing *importing, const struct networks *networks)
{
    size_t i = 0;
    json_t *node = NULL;
    json_array_foreach(json_object_get(importing->cib, "nodes"), i, node)
    {
        if (i < HF_NODES_MAX && !member_of(networks, hf_json_text(node, "name")))
            return false;
    }
    return true;
}

/* ---- Networks ---- */

/* Returns false unless the part is a virtual IP address that moves within a subnet. */
static bool subnet_of(const struct hf_importing *importing, const struct hf_part *part,
                      struct hf_subnet *ret)
{
    char address[HF_ADDRESS_MAX];
    struct hf_subnet mask;
    if (part->role != HF_PART_ADDRESS || hf_import_agent_for(importing, part))
        return false;
    hf_import_address_of(part, address);
    if (!hf_config_address_parse(address, ret))
        return false;
    const char *text = hf_part_param(part, "cidr_netmask");
    unsigned long prefix = strtoul(text, NULL, 10);
    if (hf_config_address_parse(text, &mask)) {
        prefix = 0;
        for (unsigned k = 0; k < mask.prefix / 8; k++)
            prefix += (unsigned)__builtin_popcount(mask.bytes[k]);
    }
    if (!prefix || prefix >= ret->prefix)
        prefix = ret->prefix == 32 ? PREFIX : 64;
    ret->prefix = (unsigned)prefix;
    (void)hf_subnet_mask(ret);
    return true;
}

/* Whether the subnet contains every known address of the ring. */
static bool ring_is_in(const struct networks *networks, unsigned ring,
                       const struct hf_subnet *subnet)
{
    struct hf_subnet address;
    for (unsigned m = 0; m < networks->count; m++) {
        const char *text = networks->members[m].ring[ring];
        if (!text[0] ||
            (hf_config_address_parse(text, &address) && !hf_subnet_contains(subnet, &address)))
            return false;
    }
    return true;
}

/* The network that a ring is in, by the usual prefix. */
static bool guess(const struct networks *networks, unsigned ring, struct hf_subnet *ret)
{
    if (networks->count == 0 || ring >= RINGS ||
        !hf_config_address_parse(networks->members[0].ring[ring], ret))
        return false;
    ret->prefix = ret->prefix == 32 ? PREFIX : 64;
    (void)hf_subnet_mask(ret);
    return true;
}

/* The public ring is the one that shares a subnet with a virtual IP address, or else ring 0. */
static void find_networks(struct hf_importing *importing, struct networks *networks)
{
    const struct hf_part *address = NULL;
    for (unsigned p = 0; p < importing->part_count && !networks->known[0]; p++) {
        if (!subnet_of(importing, &importing->parts[p], &networks->subnet[0]))
            continue;
        address = &importing->parts[p];
        for (unsigned ring = 0; ring < RINGS && !networks->known[0]; ring++) {
            networks->known[0] = ring_is_in(networks, ring, &networks->subnet[0]);
            networks->ring[0] = networks->known[0] ? ring : 0;
        }
    }
    if (address && !networks->known[0])
        hf_import_left(importing, HF_PART_AT(address),
                       "If clients use a separate network, set each node's `public` to its address "
                       "there. Only the loss of the public network causes a failover.",
                       "no Corosync ring is in the subnet of a virtual IP address, so ring 0 "
                       "became the public network");
    networks->ring[1] = networks->ring[0] == 0 ? 1 : 0;
    networks->known[1] = guess(networks, networks->ring[1], &networks->subnet[1]);
}

/* The key is optional, and must be omitted if the nodes are in different subnets. */
static void write_networks(struct hf_importing *importing, const struct networks *networks)
{
    static const char *const words[2] = {"public", "private"};
    struct hf_strbuf *out = &importing->out->text;
    if (!networks->known[0] ||
        (networks->known[1] && !ring_is_in(networks, networks->ring[1], &networks->subnet[1])))
        return;
    hf_strbuf_add(out, "networks:\n");
    for (unsigned k = 0; k < 2 && networks->known[k]; k++) {
        char text[HF_ADDRESS_MAX + 8];
        hf_subnet_print(&networks->subnet[k], text);
        hf_strbuf_addf(out, "  %s: {subnet: %s}  ", words[k], text);
        hf_import_comment(out, k == 0 ? "derived from the virtual IP addresses"
                                      : "derived from the Corosync links; check the prefix length");
    }
}

/* ---- Nodes ---- */

static void name_node(struct hf_importing *importing, const char *uname)
{
    char label[HF_NAME_MAX];
    (void)snprintf(label, sizeof(label), "%.*s", (int)strcspn(uname, "."), uname);
    char *name = importing->nodes[importing->node_count];
    hf_import_name(label, name);
    for (unsigned n = 0; n < importing->node_count; n++)
        if (strcmp(importing->nodes[n], name) == 0)
            (void)snprintf(name, HF_NAME_MAX, "node%u", importing->node_count + 1);
    importing->node_count++;
}

static void write_capacity(struct hf_importing *importing, const json_t *node)
{
    struct hf_strbuf HF_STRBUF_CLEANUP amounts;
    hf_strbuf_init(&amounts);
    hf_import_amounts(importing, hf_json_text(node, "name"), node, &amounts);
    if (amounts.length)
        hf_strbuf_addf(&importing->out->text, ", capacity: {%s}", amounts.data);
}

static void write_address(struct hf_importing *importing, const json_t *node, const char *network,
                          const char *address)
{
    struct hf_subnet parsed;
    bool known = hf_config_address_parse(address, &parsed);
    hf_strbuf_addf(&importing->out->text, "%s: %s", network, known ? address : "FILL-IN");
    if (!known)
        hf_import_left(importing, hf_json_text(node, "name"),
                       json_integer_value(json_object_get(node, "line")),
                       "Replace FILL-IN with the address from `ip -br addr` on the node, or import "
                       "again with corosync.conf as the second file.",
                       "the node's address on the %s network is not in the CIB", network);
}

static void write_node(struct hf_importing *importing, const struct networks *networks,
                       const json_t *node)
{
    struct hf_strbuf *out = &importing->out->text;
    const char *uname = hf_json_text(node, "name");
    const struct member *member = member_of(networks, uname);
    if (importing->node_count == HF_NODES_MAX) {
        hf_import_lost(importing, uname, json_integer_value(json_object_get(node, "line")),
                       "Split the configuration into two clusters.",
                       "this node was not imported: a cluster can have at most %u nodes",
                       HF_NODES_MAX);
        return;
    }
    name_node(importing, uname);
    const char *name = importing->nodes[importing->node_count - 1];
    hf_strbuf_addf(out, "  %s: {", name);
    write_address(importing, node, "public", member ? member->ring[networks->ring[0]] : "");
    if (networks->known[1]) {
        hf_strbuf_add(out, ", ");
        write_address(importing, node, "private", member ? member->ring[networks->ring[1]] : "");
    }
    write_capacity(importing, node);
    hf_strbuf_add(out, "}");
    if (strcmp(name, uname) != 0) {
        hf_strbuf_add(out, "  ");
        hf_import_comment(out, "Pacemaker name: %s", uname);
    } else {
        hf_strbuf_add(out, "\n");
    }
    if (hf_json_is(json_object_get(node, "attributes"), "standby", "on"))
        hf_import_left(importing, uname, json_integer_value(json_object_get(node, "line")),
                       "After the node has joined, run: holdfast drain NODE",
                       "the node is in standby mode");
}

static void write_witness(struct hf_importing *importing, const struct networks *networks)
{
    struct hf_strbuf *out = &importing->out->text;
    bool off = strcmp(networks->tls, "off") == 0 || strcmp(networks->tls, "no") == 0;
    if (!networks->witness[0] || !networks->count)
        return;
    hf_strbuf_add(out, "witness: {host: ");
    hf_import_value(out, networks->witness);
    if (networks->port[0] && strcmp(networks->port, "5403") != 0) {
        hf_strbuf_add(out, ", port: ");
        hf_import_value(out, networks->port);
    }
    hf_strbuf_add(out, off ? ", tls: off}\n" : "}\n");
    if (!off)
        hf_import_left(
            importing, networks->witness, 0,
            "If you rename the cluster, create new certificates; see docs/how-to/witness.md.",
            "the nodes' certificates for the witness host (corosync-qnetd) are valid only for the "
            "current cluster name");
}

/* ---- Fencing ---- */

/* Reservations are always taken; a power switch comes behind them. Passwords stay where they are.
 */
static void write_fencing(struct hf_importing *importing)
{
    static const char *const by_disk[] = {"fence_scsi", "fence_mpath", NULL};
    static const char *const by_watchdog[] = {"fence_sbd", "external/sbd", "fence_watchdog", NULL};
    const char *agent = NULL;
    for (unsigned p = 0; p < importing->part_count; p++) {
        const json_t *resource = importing->parts[p].resource;
        const char *type = hf_json_text(resource, "type"), *id = hf_json_text(resource, "id");
        json_int_t line = json_integer_value(json_object_get(resource, "line"));
        if (importing->parts[p].role != HF_PART_FENCE || hf_word_in(strcmp, type, by_disk) ||
            hf_word_in(strcmp, type, by_watchdog))
            continue;
        if (strncmp(type, "fence_", 6) != 0 || (agent && strcmp(agent, type) != 0)) {
            hf_import_lost(importing, id, line, "See `fencing` in docs/reference/cluster-yaml.md.",
                           "the fence device %s was not imported", type);
            continue;
        }
        hf_import_left(importing, id, line,
                       "Copy the options from the CIB to that file on every node, and make it "
                       "readable only by root.",
                       "the options and passwords for %s must be added to /etc/holdfast/fence.conf",
                       type);
        agent = type;
    }
    if (!agent)
        return;
    hf_strbuf_add(&importing->out->text, "fencing: [reservation, {agent: ");
    hf_import_value(&importing->out->text, agent);
    hf_strbuf_add(&importing->out->text, ", options_file: /etc/holdfast/fence.conf}, watchdog]\n");
}

void hf_import_write_cluster(struct hf_importing *importing, const char *corosync)
{
    struct hf_strbuf *out = &importing->out->text;
    const json_t *properties = json_object_get(importing->cib, "properties");
    struct networks networks = {0};
    char name[HF_NAME_MAX];
    size_t i = 0;
    json_t *node = NULL;
    if (corosync)
        read_corosync(corosync, &networks);
    if (networks.count > 0 && !is_theirs(importing, &networks)) {
        networks.count = 0;
        hf_import_left(importing, "corosync.conf", 0,
                       "Use /etc/corosync/corosync.conf from a node of this cluster.",
                       "corosync.conf was ignored because it does not list every node in the CIB");
    }
    hf_import_name(hf_json_text(properties, "cluster-name"), name);
    hf_strbuf_addf(out, "cluster: %s\n",
                   hf_json_text(properties, "cluster-name")[0] ? name : "imported");
    find_networks(importing, &networks);
    write_networks(importing, &networks);
    hf_strbuf_add(out, "nodes:\n");
    json_array_foreach(json_object_get(importing->cib, "nodes"), i, node)
    {
        write_node(importing, &networks, node);
    }
    write_witness(importing, &networks);
    write_fencing(importing);
}
