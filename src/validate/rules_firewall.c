/* rules_firewall.c - checks that each node's firewall admits Corosync, clients and replicas. */
#include <stdio.h>

#include "base/json.h"
#include "config/address.h"
#include "config/reserved_port.h"
#include "validate/family.h"
#include "validate/firewall.h"
#include "validate/platform.h"

#define CLIENTS_MAX 256

struct probe {
    json_t *rules;
    struct hf_packet packet;
    const char *chain;
};

/* Holdfast 0.1.0 reports only a policy, open ports ("tcp/22") and trusted sources. */
static json_t *rules_of_summary(const json_t *summary)
{
    json_t *rules = hf_firewall_new();
    const json_t *opens = hf_fact(summary, "opens"), *sources = hf_fact(summary, "sources");
    size_t ports = json_array_size(opens);
    hf_firewall_chain(rules, "input", hf_json_text(summary, "policy"));
    for (size_t i = 0; i < ports + json_array_size(sources); i++) {
        const char *text = json_string_value(i < ports ? json_array_get(opens, i)
                                                       : json_array_get(sources, i - ports));
        char protocol[16], range[32];
        struct hf_subnet subnet;
        if (!text)
            continue;
        json_t *conditions = json_array();
        if (i < ports && sscanf(text, "%15[^/]/%31s", protocol, range) == 2) {
            if (strcmp(protocol, "th") != 0)
                hf_firewall_condition(conditions, "protocol", false, json_pack("[s]", protocol));
            hf_firewall_condition(conditions, "port", false, json_pack("[s]", range));
        } else {
            bool address = hf_subnet_parse(text, &subnet) || hf_config_address_parse(text, &subnet);
            hf_firewall_condition(conditions, address ? "source" : "interface", false,
                                  json_pack("[s]", text));
        }
        hf_firewall_rule(rules, "input", conditions, "accept", NULL);
        json_decref(conditions);
    }
    return rules;
}

/* Returns the interface whose subnet contains the address, or "". */
static const char *interface_for(const json_t *facts, const char *address)
{
    const json_t *all = hf_fact(facts, "interfaces"),
                 *found = hf_fact_interface(facts, address, NULL);
    struct hf_subnet wanted, subnet;
    char text[HF_VALUE_MAX];
    for (size_t i = 0; !found && i < json_array_size(all); i++) {
        const json_t *addresses = hf_fact(json_array_get(all, i), "addresses");
        for (size_t a = 0; a < json_array_size(addresses); a++) {
            const json_t *one = json_array_get(addresses, a);
            (void)snprintf(text, sizeof(text), "%s/%d", hf_json_text(one, "address"),
                           (int)hf_json_int(one, "prefix"));
            if (!hf_subnet_parse(text, &subnet) || !hf_config_address_parse(address, &wanted))
                continue;
            (void)hf_subnet_mask(&subnet);
            if (hf_subnet_contains(&subnet, &wanted))
                found = json_array_get(all, i);
        }
    }
    return hf_json_text(found, "name");
}

/* The caller releases the rules. */
static struct probe probe_of(const json_t *facts, const char *protocol, const char *address,
                             unsigned port)
{
    json_t *firewall = json_object_get(facts, "firewall");
    return (struct probe){hf_fact(firewall, "inputs") ? json_incref(firewall)
                                                      : rules_of_summary(firewall),
                          {protocol, port, address, address, interface_for(facts, address)},
                          ""};
}

/* Returns the worst answer for the other nodes, and leaves that node's address in the packet. */
static enum hf_firewall_answer from_nodes(const struct hf_run *run, unsigned n, bool private,
                                          struct probe *probe)
{
    enum hf_firewall_answer worst = HF_FIREWALL_OPEN;
    uint64_t others = hf_all_nodes(run) & ~(1ULL << n);
    if (!others) /* nodes that join later are probably in this node's subnet */
        return hf_firewall_test(probe->rules, &probe->packet, &probe->chain);
    for (unsigned k = 0; k < HF_NODES_MAX; k++) {
        const struct hf_node_spec *node = &run->spec->nodes[k];
        struct probe one = *probe;
        one.packet.source = private ? node->private_address : node->public_address;
        if (!(others >> k & 1) || !one.packet.source[0])
            continue;
        enum hf_firewall_answer answer = hf_firewall_test(one.rules, &one.packet, &one.chain);
        if (answer > worst) {
            worst = answer;
            *probe = one;
        }
    }
    return worst;
}

static bool may_be_client(const struct hf_run *run, const char *text)
{
    const char *const internal[] = {run->spec->cluster.private_subnet, "127.0.0.0/8", "::/127",
                                    "fe80::/10"};
    struct hf_subnet address, subnet;
    if (!hf_config_address_parse(text, &address))
        return false;
    for (size_t i = 0; i < sizeof(internal) / sizeof(internal[0]); i++)
        if (hf_subnet_parse(internal[i], &subnet) && hf_subnet_contains(&subnet, &address))
            return false;
    for (unsigned k = 0; k < HF_NODES_MAX; k++)
        if (strcmp(text, run->spec->nodes[k].public_address) == 0 ||
            strcmp(text, run->spec->nodes[k].private_address) == 0)
            return false;
    return true;
}

static void add_sources(const json_t *rule, json_t *sources)
{
    const json_t *conditions = json_object_get(rule, "if");
    for (size_t i = 0; i < json_array_size(conditions); i++) {
        const json_t *one = json_array_get(conditions, i);
        bool denied = hf_json_is(rule, "then", "drop") && !hf_json_bool(one, "not");
        if (hf_json_is(one, "field", "source") && !denied)
            (void)json_array_extend(sources, json_object_get(one, "in"));
    }
}

/* The clients' addresses are not configured, so this tries an arbitrary address and then each
 * source that the rules name. Returns the best answer, and leaves its source in the packet. */
static enum hf_firewall_answer from_clients(const struct hf_run *run, struct probe *probe)
{
    struct hf_packet packet = probe->packet;
    bool ipv6 = strchr(packet.destination, ':');
    char address[HF_VALUE_MAX];
    json_t *sources = json_array(), *chains = json_object_get(probe->rules, "chains");
    for (void *at = json_object_iter(chains); at; at = json_object_iter_next(chains, at))
        for (size_t i = 0; i < json_array_size(json_object_iter_value(at)); i++)
            add_sources(json_array_get(json_object_iter_value(at), i), sources);
    packet.source = ipv6 ? HF_FIREWALL_CLIENT6 : HF_FIREWALL_CLIENT4;
    enum hf_firewall_answer best = hf_firewall_test(probe->rules, &packet, &probe->chain);
    probe->packet.source = "clients";
    packet.source = address;
    for (size_t i = 0; best != HF_FIREWALL_OPEN && i < json_array_size(sources); i++) {
        const char *source = json_string_value(json_array_get(sources, i)), *chain = probe->chain;
        if (!source || (strchr(source, ':') != NULL) != ipv6)
            continue;
        (void)snprintf(address, sizeof(address), "%.*s", (int)strcspn(source, "/-"), source);
        enum hf_firewall_answer answer = i >= CLIENTS_MAX ? HF_FIREWALL_UNCERTAIN
                                         : may_be_client(run, address)
                                             ? hf_firewall_test(probe->rules, &packet, &chain)
                                             : best;
        if (answer < best) {
            best = answer;
            probe->packet.source = source;
            probe->chain = chain;
        }
    }
    json_decref(sources);
    return best;
}

static void report(struct hf_run *run, unsigned n, const struct probe *probe,
                   enum hf_firewall_answer answer, enum hf_result blocked, const char *what)
{
    const struct hf_packet *packet = &probe->packet;
    const char *node = hf_node_name(run, n);
    if (answer == HF_FIREWALL_OPEN) {
        hf_saw(run, HF_RESULT_PASS, node, "%s is open for %s", what,
               packet->source == packet->destination ? "the other nodes" : packet->source);
        return;
    }
    if (answer == HF_FIREWALL_BLOCKED)
        hf_saw(run, blocked, node, "%s is blocked for %s by the firewall (chain %s)", what,
               packet->source, probe->chain);
    else
        hf_saw(run, HF_RESULT_WARNING, node,
               "%s may be blocked for %s: chain %s leads to a rule that Holdfast cannot evaluate",
               what, packet->source, probe->chain);
    const json_t *chains = hf_fact(probe->rules, "chains");
    if (strstr(probe->chain, "firewalld"))
        hf_advise(
            run,
            "Run `firewall-cmd --permanent --zone=ZONE --add-port=%u/%s && firewall-cmd --reload`.",
            packet->port, packet->protocol);
    else if (hf_fact(chains, "ip filter ufw-user-input") ||
             hf_fact(chains, "ip legacy filter ufw-user-input"))
        hf_advise(run, "Run `ufw allow from SUBNET to any port %u proto %s`.", packet->port,
                  packet->protocol);
}

void hf_rule_firewall_corosync(struct hf_run *run, unsigned n, const json_t *facts)
{
    const struct hf_node_spec *node = &run->spec->nodes[n];
    bool public_first =
        hf_fact_find(facts, "corosync.conf.nodes", "ring0_addr", node->public_address);
    char what[HF_VALUE_MAX];
    unsigned link = 0;
    for (unsigned a = 0; a < 2; a++) {
        bool private = a == (unsigned)public_first;
        const char *address = private ? node->private_address : node->public_address;
        if (!address[0])
            continue;
        const json_t *configured = json_array_get(hf_fact(facts, "corosync.conf.ports"), link);
        unsigned port = configured ? (unsigned)json_integer_value(configured) : 5405 + link;
        struct probe probe = probe_of(facts, "udp", address, port);
        (void)snprintf(what, sizeof(what), "UDP port %u for Corosync link %u", port, link++);
        report(run, n, &probe, from_nodes(run, n, private, &probe), HF_RESULT_FAIL, what);
        json_decref(probe.rules);
    }
    if (!link)
        hf_no_need(run, "no addresses are configured");
}

static void check_clients(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                          const json_t *facts, const char *address)
{
    char what[2 * HF_VALUE_MAX];
    struct probe probe = probe_of(facts, "tcp", address, hf_engine_port(instance)), nodes = probe;
    (void)snprintf(what, sizeof(what), "TCP port %u of instance %s at %s", probe.packet.port,
                   instance->name, address);
    /* Clients may come through a pooler or proxy on the nodes. */
    bool through_nodes = from_nodes(run, n, false, &nodes) == HF_FIREWALL_OPEN;
    report(run, n, &probe, from_clients(run, &probe),
           through_nodes ? HF_RESULT_WARNING : HF_RESULT_FAIL, what);
    json_decref(probe.rules);
}

void hf_rule_firewall_engine(struct hf_run *run, const struct hf_instance_spec *instance,
                             unsigned n, const json_t *facts)
{
    const char *address = instance->address[0] && !hf_spec_listens_on_node(instance)
                              ? instance->address
                              : run->spec->nodes[n].public_address;
    const unsigned ports[] = {hf_engine_port(instance),
                              instance->storage == HF_STORAGE_REPLICATED
                                  ? HF_BACKUP_PORT
                                  : hf_engine(instance->engine.type)->backup_port,
                              hf_reserved_port(run->spec, instance)};
    static const char *const purposes[] = {"replication", "physical backups",
                                           "reserved connections"};
    if (!ports[0]) {
        hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "instance %s has no known port",
               instance->name);
        return;
    }
    if (!instance->address[0] || hf_spec_listens_on_node(instance))
        check_clients(run, instance, n, facts, run->spec->nodes[n].public_address);
    for (unsigned a = 0; hf_spec_address(instance, a); a++)
        check_clients(run, instance, n, facts, hf_spec_address(instance, a));
    if (instance->copies.reader[0])
        check_clients(run, instance, n, facts, instance->copies.reader);
    bool replicates = instance->storage == HF_STORAGE_REPLICATED ||
                      hf_source_of(run->spec, instance)->copies.credentials[0];
    for (unsigned p = 0; replicates && p < 3; p++) {
        char what[HF_VALUE_MAX];
        if (!ports[p])
            continue;
        struct probe probe = probe_of(facts, "tcp", address, ports[p]);
        enum hf_firewall_answer answer = from_nodes(run, n, false, &probe);
        (void)snprintf(what, sizeof(what), "TCP port %u for %s of instance %s", ports[p],
                       purposes[p], instance->name);
        if (answer != HF_FIREWALL_OPEN)
            report(run, n, &probe, answer, HF_RESULT_WARNING, what);
        json_decref(probe.rules);
    }
}
