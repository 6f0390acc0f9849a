/* Network: addresses, links, names, what answers, and what the firewall lets through. */
#include <stdio.h>
#include <stdlib.h>

#include "base/json.h"
#include "config/address.h"
#include "validate/platform.h"
#include "validate/rules.h"
#include "validate/virtual_network.h"

struct way {
    const char *name;
    const char *address; /* of the node */
    const char *subnet;
};

static unsigned ways_of(const struct hf_run *run, unsigned n, struct way ways[2])
{
    const struct hf_node_spec *node = &run->spec->nodes[n];
    unsigned count = 0;
    if (node->public_address[0])
        ways[count++] =
            (struct way){"public", node->public_address, run->spec->cluster.public_subnet};
    if (node->private_address[0])
        ways[count++] =
            (struct way){"private", node->private_address, run->spec->cluster.private_subnet};
    return count;
}

typedef void way_fn(struct hf_run *run, unsigned n, const json_t *facts, const struct way *way,
                    const json_t *interface, const json_t *entry);

/* Calls fn for each interface that has one of its node's addresses. */
static void each_way(struct hf_run *run, unsigned n, const json_t *facts, way_fn *fn)
{
    struct way ways[2];
    unsigned count = ways_of(run, n, ways);
    for (unsigned k = 0; k < count; k++) {
        const json_t *entry = NULL;
        const json_t *interface = hf_fact_interface(facts, ways[k].address, &entry);
        if (interface)
            fn(run, n, facts, &ways[k], interface, entry);
        else
            hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
                   "the node's %s address is not assigned to any interface", ways[k].name);
    }
    if (count == 0)
        hf_no_need(run, "no addresses are configured");
}

static void one_address(struct hf_run *run, unsigned n, const json_t *facts)
{
    struct way ways[2];
    unsigned count = ways_of(run, n, ways);
    for (unsigned k = 0; k < count; k++) {
        const json_t *interface = hf_fact_interface(facts, ways[k].address, NULL);
        if (interface)
            hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "%s is on %s", ways[k].address,
                   hf_fact_text(interface, "name"));
        else
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
                   "the node's %s address %s is not assigned to any interface", ways[k].name,
                   ways[k].address);
    }
    if (count == 0)
        hf_no_need(run, "no addresses are configured");
}

static void one_twice(struct hf_run *run, unsigned n, const json_t *facts)
{
    for (unsigned k = 0; k < HF_NODES_MAX; k++) {
        struct way ways[2];
        unsigned count = k != n && hf_all_nodes(run) >> k & 1 ? ways_of(run, k, ways) : 0;
        for (unsigned w = 0; w < count; w++)
            if (hf_fact_interface(facts, ways[w].address, NULL)) {
                hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
                       "this node has the address %s, which belongs to %s", ways[w].address,
                       hf_node_name(run, k));
                return;
            }
    }
    hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n),
           "this node does not use another node's address");
}

static void way_prefix(struct hf_run *run, unsigned n, const json_t *facts, const struct way *way,
                       const json_t *interface, const json_t *entry)
{
    struct hf_subnet subnet;
    json_int_t prefix = hf_fact_number(entry, "prefix", -1);
    (void)facts;
    if (!hf_subnet_parse(way->subnet, &subnet)) {
        hf_no_need(run, "no %s subnet is configured", way->name);
        return;
    }
    bool same = prefix == (json_int_t)subnet.prefix;
    hf_saw(run, same ? HF_RESULT_PASS : HF_RESULT_FAIL, hf_node_name(run, n),
           "%s has the prefix length /%lld on %s; the configured subnet is %s", way->address,
           (long long)prefix, hf_fact_text(interface, "name"), way->subnet);
}

static void one_prefix(struct hf_run *run, unsigned n, const json_t *facts)
{
    each_way(run, n, facts, way_prefix);
}

static void way_up(struct hf_run *run, unsigned n, const json_t *facts, const struct way *way,
                   const json_t *interface, const json_t *entry)
{
    bool up = json_is_true(hf_fact(interface, "up"));
    (void)facts;
    (void)entry;
    hf_saw(run, up ? HF_RESULT_PASS : HF_RESULT_FAIL, hf_node_name(run, n), "%s (%s) is %s",
           hf_fact_text(interface, "name"), way->name, up ? "up" : "down or has no carrier");
}

static void one_up(struct hf_run *run, unsigned n, const json_t *facts)
{
    each_way(run, n, facts, way_up);
}

static void way_static(struct hf_run *run, unsigned n, const json_t *facts, const struct way *way,
                       const json_t *interface, const json_t *entry)
{
    bool dynamic = json_is_true(hf_fact(entry, "dynamic"));
    (void)facts;
    hf_saw(run, dynamic ? HF_RESULT_WARNING : HF_RESULT_PASS, hf_node_name(run, n), "%s on %s %s",
           way->address, hf_fact_text(interface, "name"),
           dynamic ? "was assigned by DHCP" : "is static");
}

static void one_static(struct hf_run *run, unsigned n, const json_t *facts)
{
    each_way(run, n, facts, way_static);
}

/* ---- Alike on all nodes, network by network ---- */

struct of_way {
    unsigned way; /* 0 public, 1 private */
    const char *key;
};

static bool way_value(const struct hf_run *run, unsigned n, const json_t *facts, const void *user,
                      char *value)
{
    const struct of_way *of = user;
    const struct hf_node_spec *node = &run->spec->nodes[n];
    const json_t *interface =
        hf_fact_interface(facts, of->way ? node->private_address : node->public_address, NULL);
    (void)snprintf(value, HF_VALUE_MAX, "%lld", (long long)hf_fact_number(interface, of->key, -1));
    return interface && hf_fact(interface, of->key);
}

static void each_network(struct hf_run *run, const char *key, const char *what,
                         enum hf_result differs)
{
    static const char *const names[] = {"public", "private"};
    char text[HF_VALUE_MAX];
    for (unsigned way = 0; way < 2; way++) {
        struct of_way of = {way, key};
        if (!(way ? hf_spec_has_private(run->spec) : hf_spec_is_configured(&run->spec->cluster)))
            continue;
        (void)snprintf(text, sizeof(text), "%s of the %s network", what, names[way]);
        hf_alike(run, hf_all_nodes(run), text, differs, way_value, &of);
    }
    if (!hf_spec_is_configured(&run->spec->cluster))
        hf_no_need(run, "no networks are configured");
}

#define COROSYNC_PACKET_BYTES 1280 /* knet_mtu in group/corosync_conf.c */

static void enough_for_corosync(struct hf_run *run, unsigned n)
{
    struct way ways[2];
    unsigned count = run->in->facts[n] ? ways_of(run, n, ways) : 0;
    for (unsigned k = 0; k < count; k++) {
        const json_t *interface = hf_fact_interface(run->in->facts[n], ways[k].address, NULL);
        json_int_t bytes = hf_fact_number(interface, "mtu", COROSYNC_PACKET_BYTES);
        if (bytes < COROSYNC_PACKET_BYTES)
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
                   "the MTU of the %s network is %lld, but Corosync needs at least %d bytes",
                   ways[k].name, (long long)bytes, COROSYNC_PACKET_BYTES);
    }
}

static void mtu(struct hf_run *run)
{
    each_network(run, "mtu", "MTU", HF_RESULT_FAIL);
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        enough_for_corosync(run, n);
}

static void speed(struct hf_run *run)
{
    each_network(run, "speed_mbit", "Mbit/s", HF_RESULT_WARNING);
}

/* ---- Redundancy ---- */

static void two_networks(struct hf_run *run)
{
    bool both = hf_spec_has_private(run->spec);
    if (!run->in->configured)
        hf_saw(run, HF_RESULT_NOT_RUN, "", "no configuration was given");
    else
        hf_saw(run, both ? HF_RESULT_PASS : HF_RESULT_WARNING, "", "%s",
               both ? "a public and a private network are configured"
                    : "only one network is configured");
}

static void one_apart(struct hf_run *run, unsigned n, const json_t *facts)
{
    const struct hf_node_spec *node = &run->spec->nodes[n];
    const json_t *public = hf_fact_interface(facts, node->public_address, NULL);
    const json_t *private = hf_fact_interface(facts, node->private_address, NULL);
    if (run->in->configured && !node->private_address[0])
        hf_no_need_on(run, node->name, "this node has no private address");
    else if (!public || !private)
        hf_saw(run, HF_RESULT_NOT_RUN, node->name,
               "this node does not have both a public and a private address");
    else
        hf_saw(run, public == private ? HF_RESULT_WARNING : HF_RESULT_PASS, node->name,
               "the public network uses %s, and the private network uses %s",
               hf_fact_text(public, "name"), hf_fact_text(private, "name"));
}

/* ---- What answers ---- */

typedef void peer_fn(struct hf_run *run, unsigned n, const json_t *peer, json_int_t sent,
                     json_int_t received);

static void each_peer(struct hf_run *run, unsigned n, const json_t *facts, bool full, peer_fn *fn)
{
    size_t i = 0;
    json_t *peer = NULL;
    bool any = false;
    json_array_foreach(hf_fact(facts, "peers"), i, peer)
    {
        if (json_is_true(hf_fact(peer, "full")) != full)
            continue;
        any = true;
        fn(run, n, peer, hf_fact_number(peer, "sent", 0), hf_fact_number(peer, "received", 0));
    }
    if (!any)
        hf_no_need(run, "the cluster has no other nodes");
}

static const char *peer_text(const json_t *peer, char *text, size_t size)
{
    (void)snprintf(text, size, "%s (%s network, %s)", hf_fact_text(peer, "node"),
                   hf_fact_text(peer, "network"), hf_fact_text(peer, "address"));
    return text;
}

static void peer_answers(struct hf_run *run, unsigned n, const json_t *peer, json_int_t sent,
                         json_int_t received)
{
    char text[HF_VALUE_MAX];
    (void)sent;
    hf_saw(run, received ? HF_RESULT_PASS : HF_RESULT_FAIL, hf_node_name(run, n), "%s %s",
           peer_text(peer, text, sizeof(text)),
           received ? "responds to ping" : "does not respond to ping");
}

static void one_reach(struct hf_run *run, unsigned n, const json_t *facts)
{
    each_peer(run, n, facts, false, peer_answers);
}

static void peer_loss(struct hf_run *run, unsigned n, const json_t *peer, json_int_t sent,
                      json_int_t received)
{
    char text[HF_VALUE_MAX];
    (void)peer_text(peer, text, sizeof(text));
    if (received == 0)
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n), "%s does not respond to ping", text);
    else
        hf_saw(run, received < sent ? HF_RESULT_WARNING : HF_RESULT_PASS, hf_node_name(run, n),
               "%s: %lld of %lld pings were answered", text, (long long)received, (long long)sent);
}

static void one_loss(struct hf_run *run, unsigned n, const json_t *facts)
{
    each_peer(run, n, facts, false, peer_loss);
}

static void peer_full(struct hf_run *run, unsigned n, const json_t *peer, json_int_t sent,
                      json_int_t received)
{
    const json_t *facts = run->in->facts[n];
    char text[HF_VALUE_MAX];
    size_t i = 0;
    json_t *small = NULL;
    bool answers = false;
    (void)sent;
    (void)peer_text(peer, text, sizeof(text));
    json_array_foreach(hf_fact(facts, "peers"), i, small)
    {
        answers |= !json_is_true(hf_fact(small, "full")) &&
                   strcmp(hf_fact_text(small, "address"), hf_fact_text(peer, "address")) == 0 &&
                   hf_fact_number(small, "received", 0) > 0;
    }
    if (!answers)
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n), "%s does not respond to ping", text);
    else
        hf_saw(run, received ? HF_RESULT_PASS : HF_RESULT_FAIL, hf_node_name(run, n),
               "MTU-sized packets %s %s", received ? "reach" : "do not reach", text);
}

static void one_full(struct hf_run *run, unsigned n, const json_t *facts)
{
    each_peer(run, n, facts, true, peer_full);
}

/* ---- Names ---- */

static void name_resolves(struct hf_run *run, unsigned n, const char *name, const char *address,
                          const char *other)
{
    const json_t *list = json_object_get(hf_fact(run->in->facts[n], "names"), name);
    size_t i = 0;
    json_t *one = NULL;
    bool found = false;
    const char *first = json_string_value(json_array_get(list, 0));
    json_array_foreach(list, i, one)
    {
        found |= strcmp(json_string_value(one), address) == 0 ||
                 strcmp(json_string_value(one), other) == 0;
    }
    if (!list)
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n), "%s was not looked up", name);
    else if (found)
        hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "%s resolves to %s", name, address);
    else
        hf_saw(run, HF_RESULT_WARNING, hf_node_name(run, n), "%s resolves to %s; expected %s", name,
               first ? first : "no address", address);
}

static void one_names(struct hf_run *run, unsigned n, const json_t *facts)
{
    (void)facts;
    for (unsigned k = 0; k < HF_NODES_MAX; k++)
        if (hf_all_nodes(run) >> k & 1 && k != n) {
            const struct hf_node_spec *node = &run->spec->nodes[k];
            name_resolves(run, n, node->name, node->public_address, node->private_address);
        }
    if (hf_all_nodes(run) == 1ull << n)
        hf_no_need(run, "the cluster has no other nodes");
}

/* The name can resolve to any address of the instance. Returns the first if it resolves to none. */
static const char *named_address(const json_t *facts, const struct hf_instance_spec *instance)
{
    const json_t *list = json_object_get(hf_fact(facts, "names"), instance->network_name);
    for (unsigned k = 0; hf_spec_address(instance, k); k++)
        if (hf_json_contains(list, hf_spec_address(instance, k)))
            return hf_spec_address(instance, k);
    return instance->address;
}

static void one_network_names(struct hf_run *run, unsigned n, const json_t *facts)
{
    bool any = false;
    HF_EACH_INSTANCE(run, i, instance)
    {
        if (!instance->network_name[0] || !instance->address[0])
            continue;
        any = true;
        name_resolves(run, n, instance->network_name, named_address(facts, instance),
                      instance->address);
    }
    if (!any)
        hf_no_need(run, "no instance has a network name");
}

const struct hf_check hf_checks_network[] = {
    {"network.address", "Every node has its configured IP addresses",
     "Corosync binds to the node addresses in cluster.yaml, and virtual IP addresses are added to "
     "the interface that has the public address.",
     "Assign the address to an interface, or correct it in cluster.yaml.", .node = one_address,
     .section = "interfaces"},
    {"network.address-twice", "No node uses another node's IP address",
     "When two hosts share an IP address, packets reach the wrong host.",
     "Remove the address from the node that it does not belong to.", .node = one_twice,
     .section = "interfaces"},
    {"network.prefix", "Interface prefix lengths match the configured subnets",
     "A node with the wrong prefix length may send traffic for other nodes through the router.",
     "Use the same prefix length on the interface and under `networks:` in cluster.yaml. If the "
     "nodes are in different subnets, remove `networks`.",
     .node = one_prefix, .section = "interfaces"},
    {"network.link", "The cluster's network interfaces are up",
     "While one network is down, cluster communication has no redundancy.",
     "Check the cable, the switch and the output of `ip link`.", .node = one_up,
     .section = "interfaces"},
    {"network.static", "The nodes' addresses are static",
     "A node drops out of the cluster if its DHCP lease is not renewed.",
     "Configure a static address, or a DHCP reservation that never expires.", .node = one_static,
     .section = "interfaces"},
    {"network.mtu", "The MTU is the same on all nodes of a network",
     "An MTU mismatch drops large packets. Clients can connect, but hang while waiting for large "
     "results.",
     "Set the same MTU, at least 1280, on all interfaces and on the switch.", .run = mtu},
    {"network.speed", "The link speed is the same on all nodes of a network",
     "A link that has negotiated a lower speed may go unnoticed until a failover.",
     "Check the cable, the switch and the output of `ethtool INTERFACE`.", .run = speed},
    {"network.redundant", "The cluster has two networks",
     "With only one network, its switch is a single point of failure.",
     "Give each node a `private` address in cluster.yaml, add networks.private if the file has "
     "`networks`, and apply the file. Instances keep running.",
     .run = two_networks},
    {"network.separate", "The two networks are on different interfaces",
     "Two networks that share an interface fail together.",
     "Use a separate interface for the private network.", .node = one_apart,
     .section = "interfaces"},
    {"network.reach", "All nodes reach each other on all networks",
     "The cluster is partitioned when its nodes cannot reach each other.",
     "Check the switch, VLAN and firewall between the two nodes. The firewall must also allow "
     "ping.",
     .node = one_reach, .section = "peers"},
    {"network.loss", "No packets are lost between the nodes",
     "Packet loss delays Corosync and can make it declare a healthy node failed.",
     "Check the error counters on the interfaces (`ip -s link`) and on the switch.",
     .node = one_loss, .section = "peers"},
    {"network.full-size", "MTU-sized packets get through between all nodes",
     "An MTU mismatch drops large packets. Clients can connect, but hang while waiting for large "
     "results.",
     "Set the same MTU on all interfaces and on all network devices between them.",
     .node = one_full, .section = "peers"},
    {"network.names", "The nodes resolve each other's host names",
     "Backup and monitoring tools use host names. Names that are only in DNS stop resolving when "
     "the DNS server fails.",
     "Add all nodes to /etc/hosts on every node.", .node = one_names, .section = "names"},
    {"network.network-names", "Each instance's network name resolves to its virtual IP address",
     "If the name resolves to another address, clients cannot connect after a failover.",
     "Correct the name in DNS or /etc/hosts.", .node = one_network_names, .section = "names"},
    {"network.virtual-address",
     "Each virtual IP address is unused or used only by the instance's owner",
     "If another host uses the same address, some clients connect to the wrong host.",
     "Find the other host with `arping ADDRESS` and remove the address from it, or choose a "
     "different address.",
     .owner = hf_rule_virtual_address, .section = "virtual"},
    {"network.virtual-network", "Each virtual IP address can move to all possible owners",
     "After a failover to a node on another network, clients cannot reach the address.",
     "Choose an address in a subnet that all possible owners share. Across routers, use `address: "
     "none`, or install an OCF agent that moves the address.",
     .run = hf_rule_virtual_network},
    {"network.firewall-corosync", "The firewall allows Corosync traffic",
     "A node cannot join the cluster while its Corosync traffic is blocked.",
     "Allow UDP ports 5405 and 5406 from the other nodes' addresses.",
     .node = hf_rule_firewall_corosync, .section = "firewall"},
    {"network.firewall-engine", "The firewall allows client connections to the database servers",
     "Clients cannot connect after a failover to a node that blocks the server's port.",
     "Open the server's TCP port in the firewall of every possible owner.",
     .owner = hf_rule_firewall_engine, .section = "firewall"},
    {"network.plain-http", "The backup endpoint and the webhook use HTTPS",
     "With plain HTTP, anyone on the network path can read or change the requests, including the "
     "webhook's token.",
     "Use an https:// URL.", .run = hf_rule_plain_http},
};
HF_TABLE_OF(network);
