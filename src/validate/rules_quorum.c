/* Quorum: votes, the witness, corosync's configuration, key and links, and the way to fence. */
#include <stdio.h>
#include <stdlib.h>

#include "base/match.h"
#include "config/config.h"
#include "core/replication/zones.h"
#include "validate/rules.h"

static unsigned count_nodes(const struct hf_run *run)
{
    return (unsigned)__builtin_popcountll(hf_all_nodes(run));
}

static bool has_witness(const struct hf_run *run)
{
    return run->spec->cluster.witness_disk[0] || run->spec->cluster.witness_host[0];
}

static void votes(struct hf_run *run)
{
    unsigned nodes = count_nodes(run);
    bool witness = has_witness(run);
    unsigned all = nodes + witness;
    if (!run->in->configured)
        hf_saw(run, HF_RESULT_NOT_RUN, "", "no configuration was given");
    else if (nodes < 2)
        hf_saw(run, HF_RESULT_WARNING, "",
               "the cluster has only one node, so failover is not possible");
    else
        hf_saw(run, all % 2 == 0 ? HF_RESULT_WARNING : HF_RESULT_PASS, "",
               "%u votes from %u nodes%s; the cluster can lose %u and keep quorum", all, nodes,
               witness ? " and a witness" : "", all - (all / 2 + 1));
}

/* A site with half of the votes or more takes the cluster with it. */
static void sites(struct hf_run *run)
{
    unsigned all = count_nodes(run) + has_witness(run);
    bool any = false;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const char *site = run->spec->nodes[n].site;
        unsigned count = 0;
        bool first = true;
        for (unsigned k = 0; k < HF_NODES_MAX; k++) {
            bool same = run->spec->nodes[k].name[0] && hf_same_site(run->spec->nodes[k].site, site);
            count += same;
            first &= !same || k >= n;
        }
        if (!run->spec->nodes[n].name[0] || !site[0] || !first || count == count_nodes(run))
            continue;
        any = true;
        hf_saw(run, 2 * count >= all ? HF_RESULT_WARNING : HF_RESULT_PASS, "",
               "site %s has %u of %u votes", site, count, all);
    }
    if (!any)
        hf_no_need(run, "the cluster does not span multiple sites");
}

/* ---- corosync.conf ---- */

#define CONF "corosync.conf"

/* "db1=10.77.1.11,db2=..." in the order of the names. */
static bool list_of(const struct hf_run *run, unsigned n, const json_t *facts, const void *user,
                    char *value)
{
    const char *names[HF_NODES_MAX];
    size_t count = json_array_size(hf_fact(facts, CONF ".nodes"));
    size_t at = 0;
    (void)run;
    (void)n;
    (void)user;
    count = count < HF_NODES_MAX ? count : HF_NODES_MAX;
    for (size_t k = 0; k < count; k++)
        names[k] = hf_fact_text(json_array_get(hf_fact(facts, CONF ".nodes"), k), "name");
    qsort(names, count, sizeof(names[0]), hf_compare_strings);
    value[0] = '\0';
    for (size_t k = 0; k < count && at < HF_VALUE_MAX; k++) {
        const json_t *node = hf_fact_find(facts, CONF ".nodes", "name", names[k]);
        at += (size_t)snprintf(value + at, HF_VALUE_MAX - at, "%s%s=%s/%s", k ? " " : "", names[k],
                               hf_fact_text(node, "ring0_addr"), hf_fact_text(node, "ring1_addr"));
    }
    return hf_fact(facts, CONF) != NULL;
}

/* corosync.conf is written as a node joins: before that there is nothing to compare. */
static uint64_t with_conf(const struct hf_run *run)
{
    uint64_t nodes = 0;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (hf_all_nodes(run) >> n & 1 && hf_fact(run->in->facts[n], CONF) &&
            hf_fact(run->in->facts[n], "node.file"))
            nodes |= 1ull << n;
    return nodes;
}

static bool needs_conf(struct hf_run *run)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const json_t *facts = run->in->facts[n];
        if (!(hf_all_nodes(run) >> n & 1) || with_conf(run) >> n & 1)
            continue;
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n), "%s",
               facts ? "this node has not joined a cluster yet"
                     : "no system information was collected from this node");
    }
    return with_conf(run) != 0;
}

static void conf_alike(struct hf_run *run)
{
    if (needs_conf(run))
        hf_alike(run, with_conf(run), "nodes in corosync.conf", HF_RESULT_FAIL, list_of, NULL);
}

static void one_conf_nodes(struct hf_run *run, unsigned n, const json_t *facts)
{
    const json_t *nodes = hf_fact(facts, CONF ".nodes");
    for (unsigned k = 0; k < HF_NODES_MAX; k++) {
        const struct hf_node_spec *node = &run->spec->nodes[k];
        const json_t *entry = hf_fact_find(facts, CONF ".nodes", "name", node->name);
        if (!node->name[0])
            continue;
        if (!entry) {
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n), "corosync.conf does not list node %s",
                   node->name);
            return;
        }
        const char *ring0 = hf_fact_text(entry, "ring0_addr"),
                   *ring1 = hf_fact_text(entry, "ring1_addr");
        bool public_first = strcmp(ring0, node->public_address) == 0;
        if ((node->private_address[0] &&
             strcmp(public_first ? ring1 : ring0, node->private_address) != 0) ||
            (node->public_address[0] && !public_first &&
             strcmp(ring1, node->public_address) != 0)) {
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
                   "corosync.conf and cluster.yaml have different addresses for %s; corosync.conf "
                   "has %s, %s",
                   node->name, hf_fact_text(entry, "ring0_addr"),
                   hf_fact_text(entry, "ring1_addr"));
            return;
        }
    }
    hf_saw(run, json_array_size(nodes) > count_nodes(run) ? HF_RESULT_FAIL : HF_RESULT_PASS,
           hf_node_name(run, n),
           "corosync.conf and cluster.yaml list different numbers of nodes (%zu and %u)",
           json_array_size(nodes), count_nodes(run));
}

static void conf_nodes(struct hf_run *run)
{
    if (needs_conf(run))
        hf_each_node(run, with_conf(run), one_conf_nodes);
}

/* Facts may have been gathered with another file. */
static bool is_judged(const struct hf_run *run, const json_t *facts)
{
    return hf_fact_number(facts, "timings.token_ms", -1) == run->spec->cluster.token_ms &&
           hf_fact_number(facts, "timings.consensus_ms", -1) == run->spec->cluster.consensus_ms;
}

static void one_timings(struct hf_run *run, unsigned n, const json_t *facts)
{
    const char *refused = hf_fact_text(facts, "timings.refused");
    if (!is_judged(run, facts))
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
               "this node's system information was collected with different `timings` settings; "
               "run `holdfast inspect facts FILE` again with this configuration file");
    else
        hf_saw(run, refused[0] ? HF_RESULT_FAIL : HF_RESULT_PASS, hf_node_name(run, n), "%s",
               refused[0] ? refused : "Corosync accepts the timings");
}

/* corosync.conf(5), consensus. */
static void consensus(struct hf_run *run)
{
    const struct hf_cluster_spec *cluster = &run->spec->cluster;
    if (!run->in->configured)
        hf_saw(run, HF_RESULT_NOT_RUN, "", "no configuration was given");
    else if (!cluster->consensus_ms)
        hf_saw(run, HF_RESULT_PASS, "", "the consensus timeout is 1.2 times the token timeout");
    else
        hf_saw(run,
               count_nodes(run) > 2 && cluster->consensus_ms <= cluster->token_ms
                   ? HF_RESULT_WARNING
                   : HF_RESULT_PASS,
               "", "timings.consensus is %u ms and timings.token is %u ms in a cluster of %u nodes",
               cluster->consensus_ms, cluster->token_ms, count_nodes(run));
}

static void patience(struct hf_run *run)
{
    struct hf_strbuf HF_STRBUF_CLEANUP doubt;
    hf_strbuf_init(&doubt);
    if (!run->in->configured)
        hf_saw(run, HF_RESULT_NOT_RUN, "", "no configuration was given");
    else if (hf_config_doubts_patience(run->spec, &doubt))
        hf_saw(run, HF_RESULT_WARNING, "", "%s", doubt.data);
    else
        hf_saw(run, HF_RESULT_PASS, "", "the failover delay (timings.failover_delay) is %s",
               run->spec->cluster.patience_stated ? "short enough" : "auto");
}

static void one_token(struct hf_run *run, unsigned n, const json_t *facts)
{
    json_int_t has = hf_fact_number(facts, CONF ".totem.token", 0);
    json_int_t wants = (json_int_t)run->spec->cluster.token_ms;
    if (!run->in->configured)
        hf_saw(run, HF_RESULT_NOT_RUN, "", "no configuration was given");
    else if (has != wants && is_judged(run, facts) && hf_fact_text(facts, "timings.refused")[0])
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
               "Corosync rejects the configured timings");
    else
        hf_saw(run, has == wants ? HF_RESULT_PASS : HF_RESULT_FAIL, hf_node_name(run, n),
               "the token timeout is %lld ms in corosync.conf and %lld ms in cluster.yaml",
               (long long)has, (long long)wants);
}

static void token(struct hf_run *run)
{
    if (needs_conf(run))
        hf_each_node(run, with_conf(run), one_token);
}

static void one_crypto(struct hf_run *run, unsigned n, const json_t *facts)
{
    const char *cipher = hf_fact_text(facts, CONF ".totem.crypto_cipher");
    const char *hash = hf_fact_text(facts, CONF ".totem.crypto_hash");
    bool on = cipher[0] && strcmp(cipher, "none") != 0 && hash[0] && strcmp(hash, "none") != 0;
    hf_saw(run, on ? HF_RESULT_PASS : HF_RESULT_FAIL, hf_node_name(run, n), "cipher %s, hash %s",
           cipher[0] ? cipher : "none", hash[0] ? hash : "none");
}

static void crypto(struct hf_run *run)
{
    if (needs_conf(run))
        hf_each_node(run, with_conf(run), one_crypto);
}

static void one_links(struct hf_run *run, unsigned n, const json_t *facts)
{
    size_t i = 0;
    json_t *node = NULL;
    json_array_foreach(hf_fact(facts, CONF ".nodes"), i, node)
    {
        if (!hf_fact(node, "ring0_addr") || !hf_fact(node, "ring1_addr")) {
            hf_saw(run, HF_RESULT_WARNING, hf_node_name(run, n), "Corosync has only one link to %s",
                   hf_fact_text(node, "name"));
            return;
        }
    }
    hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "Corosync has two links to every node");
}

static void two_links(struct hf_run *run)
{
    if (run->in->configured && !hf_spec_has_private(run->spec))
        hf_no_need(run, "only one network is configured; see network.redundant");
    else if (needs_conf(run))
        hf_each_node(run, with_conf(run), one_links);
}

/* ---- The key ---- */

static void key_alike(struct hf_run *run)
{
    if (needs_conf(run))
        hf_alike_fact(run, with_conf(run), "fingerprint of the cluster key", HF_RESULT_FAIL,
                      "corosync.key.print");
}

static void one_key_mode(struct hf_run *run, unsigned n, const json_t *facts)
{
    json_int_t mode = hf_fact_number(facts, "corosync.key.mode", 0);
    json_int_t uid = hf_fact_number(facts, "corosync.key.uid", 0);
    if (!hf_fact(facts, "corosync.key"))
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
               "the cluster key /etc/corosync/authkey was not found");
    else
        hf_saw(run, uid != 0 || (mode & 077) ? HF_RESULT_FAIL : HF_RESULT_PASS,
               hf_node_name(run, n), "/etc/corosync/authkey is owned by UID %lld and has mode %04o",
               (long long)uid, (unsigned)mode);
}

static void key_mode(struct hf_run *run)
{
    if (needs_conf(run))
        hf_each_node(run, with_conf(run), one_key_mode);
}

/* ---- What corosync measures ---- */

static void one_connected(struct hf_run *run, unsigned n, const json_t *facts)
{
    size_t i = 0;
    json_t *link = NULL;
    const char *own = hf_fact_text(facts, "node.file.id");
    json_array_foreach(hf_fact(facts, "corosync.links"), i, link)
    {
        json_int_t id = hf_fact_number(link, "node", 0);
        if (id == strtoll(own, NULL, 10) || id < 1 || id > (json_int_t)HF_NODES_MAX)
            continue;
        if (!hf_fact_number(link, "enabled", 1) || hf_fact_number(link, "connected", 0))
            continue;
        hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n), "Corosync link %lld to node %lld is down",
               (long long)hf_fact_number(link, "link", 0), (long long)id);
        return;
    }
    hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "all Corosync links are connected");
}

static void connected(struct hf_run *run)
{
    if (needs_conf(run))
        hf_each_with(run, with_conf(run), "corosync.links", one_connected);
}

/* The worst round trip that ping or corosync saw, against the token. The token goes once around,
 * and each lost packet costs a part of it: a twentieth leaves room. */
static void one_round_trip(struct hf_run *run, unsigned n, const json_t *facts)
{
    size_t i = 0;
    json_t *one = NULL;
    json_int_t worst = 0;
    json_int_t most = (json_int_t)run->spec->cluster.token_ms * 1000 / 20;
    json_array_foreach(hf_fact(facts, "peers"), i, one)
    {
        json_int_t rtt = hf_fact_number(one, "rtt_us", 0);
        worst = rtt > worst ? rtt : worst;
    }
    if (worst == 0)
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
               "the round-trip time was not measured");
    else
        hf_saw(run, worst > most ? HF_RESULT_WARNING : HF_RESULT_PASS, hf_node_name(run, n),
               "the longest round-trip time was %lld us; up to %lld us is safe with the configured "
               "Corosync token timeout",
               (long long)worst, (long long)most);
}

/* ---- Fencing ---- */

static void fencing(struct hf_run *run)
{
    const struct hf_cluster_spec *cluster = &run->spec->cluster;
    bool other = cluster->fencing_count == 0 && cluster->watchdog_ms > 0;
    bool any = false;
    for (unsigned k = 0; k < cluster->fencing_count; k++)
        other |= cluster->fencing[k] != HF_FENCING_RESERVATION;
    HF_EACH_INSTANCE(run, i, instance)
    {
        any = true;
        if (hf_spec_is_group(instance)) {
            hf_saw(run, HF_RESULT_PASS, "", "instance %s is replicated and needs no fencing",
                   instance->name);
            continue;
        }
        bool disks = hf_spec_reserves(run->spec, (uint16_t)i);
        hf_saw(run, disks || other ? HF_RESULT_PASS : HF_RESULT_WARNING, "", "instance %s %s",
               instance->name,
               disks   ? "is fenced by disk reservations"
               : other ? "is fenced by the watchdog or a fence agent, not by disk reservations"
                       : "has no disk to reserve, and no other fencing method is configured");
        hf_rule_fabric_alone(run, instance);
    }
    if (cluster->preempt && cluster->witness_disk[0])
        hf_saw(run, HF_RESULT_WARNING, "",
               "the witness disk requires PREEMPT AND ABORT even when `fencing` uses `preempt`. If "
               "the array lacks that command, the witness vote cannot fail over. Move the witness "
               "to another array, or add a node");
    if (!any)
        hf_no_need(run, "no instances are configured");
}

#define REJOIN                                                                                     \
    "Rejoin the node that differs: run `holdfast token` on a member, then `holdfast join "         \
    "--force` on that node."

const struct hf_check hf_checks_quorum[] = {
    {"quorum.votes", "The number of votes is odd, and there are at least two nodes",
     "Quorum requires more than half of the votes, so neither side of an even split keeps running.",
     "Add a node, or add a witness disk if the number of nodes is even.", .run = votes},
    {"quorum.sites", "Every site has fewer than half of the votes",
     "If a site with half or more of the votes fails, the remaining sites lose quorum.",
     "Place a node or the witness at a third site.", .run = sites},
    {"quorum.witness", "Every node can reach the witness",
     "A node that cannot reach the witness cannot obtain the witness vote.",
     "For a witness disk, present the LUN to every node. For a witness host, check that "
     "corosync-qnetd is running and that its port is reachable.",
     .run = hf_rule_witness},
    {"quorum.witness-apart", "No instance uses the witness disk",
     "The reservation on the witness disk decides which nodes have quorum. An instance that "
     "reserved the disk would interfere with that.",
     "Use a small dedicated disk for the witness.", .run = hf_rule_witness_apart},
    {"quorum.witness-service", "corosync-qdevice is installed on every node",
     "A node needs corosync-qdevice to request the vote of a witness host.",
     "Install the package corosync-qdevice.", .run = hf_rule_witness_service},
    {"quorum.witness-certificate", "Every node has a certificate for the witness host",
     "corosync-qnetd rejects a node without a certificate. Without TLS, it does not authenticate "
     "nodes at all.",
     "Run `corosync-qdevice-net-certutil -Q -n CLUSTER HOST NODE...`. See docs/how-to/witness.md "
     "for the steps.",
     .run = hf_rule_witness_certificate},
    {"quorum.conf-alike", "corosync.conf lists the same nodes everywhere",
     "Nodes with different node lists cannot communicate with each other.", REJOIN,
     .run = conf_alike},
    {"quorum.conf-nodes", "corosync.conf lists the configured nodes and addresses",
     "Corosync ignores traffic from nodes that are not listed in corosync.conf.", REJOIN,
     .run = conf_nodes},
    {"quorum.token", "Corosync uses the configured token timeout",
     "The token timeout decides when a node is declared failed, and must be the same on all nodes.",
     "If you changed timings.token in cluster.yaml, run `holdfast apply FILE`. Otherwise run "
     "`systemctl restart holdfastd` on that node to regenerate corosync.conf, and check "
     "`journalctl -u holdfastd`.",
     .run = token},
    {"quorum.timings", "Corosync accepts the configured timings",
     "Corosync does not start with invalid timings.",
     "Increase the reported value in cluster.yaml, or remove it to use the default.",
     .node = one_timings, .section = "timings"},
    {"quorum.consensus",
     "With three or more nodes, the consensus timeout is longer than the token timeout",
     "With a short consensus timeout, a healthy node that responds late can be excluded from the "
     "cluster, and its instances fail over.",
     "Remove timings.consensus from cluster.yaml. The default is 1.2 times the token timeout.",
     .run = consensus},
    {"quorum.patience",
     "The failover delay (timings.failover_delay) leaves enough time for crash recovery",
     "A failed node cannot be distinguished from a paused one, so the full delay is added to every "
     "failover after a node failure.",
     HF_CONFIG_PATIENCE_ADVICE, .run = patience},
    {"quorum.crypto", "Corosync traffic is encrypted and authenticated",
     "Without Corosync encryption and authentication, anyone with access to the network could send "
     "commands to the cluster.",
     "Set `crypto_cipher: aes256` and `crypto_hash: sha256` in the totem section of corosync.conf, "
     "as in the file that Holdfast generates.",
     .run = crypto},
    {"quorum.two-links", "Corosync has two links to every node",
     "With only one Corosync link, the network is a single point of failure.", REJOIN,
     .run = two_links},
    {"quorum.key-alike", "Every node has the same cluster key",
     "A node with a different cluster key cannot communicate with the other nodes.", REJOIN,
     .run = key_alike},
    {"quorum.key-mode", "Only root can read the cluster key",
     "Anyone who has the cluster key can impersonate a node.",
     "Run `chown root: /etc/corosync/authkey; chmod 0400 /etc/corosync/authkey`.", .run = key_mode},
    {"quorum.links", "All Corosync links are connected",
     "While a link is down, one more network failure can isolate the node.",
     "Check the cable, switch and firewall of that network.", .run = connected},
    {"quorum.round-trip", "Network latency is well below the Corosync token timeout",
     "High latency can make Corosync declare a healthy node failed.",
     "Increase timings.token in cluster.yaml, or reduce the network latency.",
     .node = one_round_trip, .section = "peers"},
    {"quorum.fencing", "Every instance can be fenced",
     "Without fencing, an instance cannot fail over safely and stays down when its node fails.",
     "Give the instance a shared disk that supports persistent reservations, or add a fence agent "
     "or the watchdog to `fencing:`.",
     .run = fencing},
    {"quorum.fence-agents", "The fence agents are installed on every node",
     "Any node may need to fence another node.",
     "Install the agent's package, or correct `agent:` under `fencing:`. A custom agent and its "
     "parent directories must be owned by root and writable only by root.",
     .run = hf_rule_fence_agents},
    {"quorum.fence-options", "Only root can read the fence agents' options files",
     "Anyone who can read the credentials in a fence agent's options file can power off the nodes.",
     "Run `chown root: FILE; chmod 0600 FILE`.", .run = hf_rule_fence_options},
    {"quorum.fence-switch", "Every node can query the fence device for the state of all nodes",
     "If fencing does not work when a node fails, the instances that depend on it stay down.",
     "Check the node's section in the options file and the network connection to the fence device.",
     .run = hf_rule_fence_switch},
};
HF_TABLE_OF(quorum);
