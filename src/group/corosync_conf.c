#include "group/corosync_conf.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "base/durable_file.h"

/* A name goes between braces and newlines of a line format: no other characters than these. */
static bool is_name(const char *text)
{
    if (!text || text[0] == '\0' || strlen(text) > 63)
        return false;
    for (; *text; text++)
        if (!isalnum((unsigned char)*text) && !strchr("-_.", *text))
            return false;
    return true;
}

/* AF_INET, AF_INET6, or 0: not an address. */
static int address_family(const char *text)
{
    unsigned char raw[16];
    if (!text)
        return 0;
    if (inet_pton(AF_INET, text, raw) == 1)
        return AF_INET;
    return inet_pton(AF_INET6, text, raw) == 1 ? AF_INET6 : 0;
}

static int check_node(const struct hf_corosync_node *node, struct hf_error *error)
{
    if (node->id < 1 || node->id > HF_COROSYNC_NODES_MAX) {
        hf_error_set(error, "node id %" PRIu32 " must be between 1 and %u", node->id,
                     HF_COROSYNC_NODES_MAX);
        return -EINVAL;
    }
    if (!is_name(node->name)) {
        hf_error_set(error,
                     "the name of node %" PRIu32
                     " is invalid: use at most 63 letters, digits, '-', '_' and '.'",
                     node->id);
        return -EINVAL;
    }
    const char *addresses[] = {node->ring0, node->ring1};
    for (int i = node->ring0 && !node->ring0[0]; i < 2; i++) {
        if (address_family(addresses[i]) != 0)
            continue;
        hf_error_set(error, "node %s: the %s address \"%s\" is not an IPv4 or IPv6 address",
                     node->name, i == 0 ? "private" : "public", addresses[i] ? addresses[i] : "");
        return -EINVAL;
    }
    if (strcmp(node->ring0, node->ring1) != 0)
        return 0;
    hf_error_set(error,
                 "node %s: the private and the public address are both %s; omit the private "
                 "address, or use two separate networks",
                 node->name, node->ring0);
    return -EINVAL;
}

/* An address or a name used twice would make two nodes one. */
static int check_pair(const struct hf_corosync_node *a, const struct hf_corosync_node *b,
                      struct hf_error *error)
{
    const char *same = NULL;
    if (strcmp(a->name, b->name) == 0)
        same = a->name;
    else if ((a->ring0[0] && strcmp(a->ring0, b->ring0) == 0) || strcmp(a->ring0, b->ring1) == 0)
        same = a->ring0;
    else if (strcmp(a->ring1, b->ring0) == 0 || strcmp(a->ring1, b->ring1) == 0)
        same = a->ring1;
    if (same) {
        hf_error_set(error, "node %s (id %" PRIu32 ") and node %s (id %" PRIu32 ") both use %s",
                     a->name, a->id, b->name, b->id, same);
        return -EINVAL;
    }
    if (!a->ring0[0] != !b->ring0[0]) {
        hf_error_set(error, "only one of the nodes %s and %s has a private address", a->name,
                     b->name);
        return -EINVAL;
    }
    if (address_family(a->ring0) != address_family(b->ring0) ||
        address_family(a->ring1) != address_family(b->ring1)) {
        hf_error_set(error,
                     "nodes %s and %s mix IPv4 and IPv6 addresses on the same network; a corosync "
                     "link supports only one address family",
                     a->name, b->name);
        return -EINVAL;
    }
    if (a->id >= b->id) {
        hf_error_set(error,
                     "node ids must be in ascending order: %" PRIu32 " is listed before %" PRIu32,
                     a->id, b->id);
        return -EINVAL;
    }
    return 0;
}

static int check_conf(const struct hf_corosync_conf *conf, struct hf_error *error)
{
    if (!is_name(conf->cluster)) {
        hf_error_set(
            error, "the cluster name is invalid: use at most 63 letters, digits, '-', '_' and '.'");
        return -EINVAL;
    }
    if (conf->token_ms < HF_COROSYNC_TOKEN_MS_MIN || conf->token_ms > HF_COROSYNC_TOKEN_MS_MAX) {
        hf_error_set(error,
                     "the corosync token timeout of %" PRIu32 " ms must be between %u and %u ms",
                     conf->token_ms, HF_COROSYNC_TOKEN_MS_MIN, HF_COROSYNC_TOKEN_MS_MAX);
        return -EINVAL;
    }
    if (conf->host && (!is_name(conf->host) || !conf->port)) {
        hf_error_set(error, "invalid witness host name or port: %s, port %u", conf->host,
                     conf->port);
        return -EINVAL;
    }
    if (conf->node_count < 1 || conf->node_count > HF_COROSYNC_NODES_MAX) {
        hf_error_set(error, "%" PRIu32 " nodes are configured, but a cluster must have 1 to %u",
                     conf->node_count, HF_COROSYNC_NODES_MAX);
        return -EINVAL;
    }
    for (uint32_t i = 0; i < conf->node_count; i++) {
        int rc = check_node(&conf->nodes[i], error);
        for (uint32_t j = 0; rc == 0 && j < i; j++)
            rc = check_pair(&conf->nodes[j], &conf->nodes[i], error);
        if (rc < 0)
            return rc;
    }
    return 0;
}

/*
 * Every packet goes over both links, so a link that is gone costs nothing while it is not given up;
 * one that is given up though it works costs the token, when the other goes the same way: a node
 * that stands still for a moment has silent links, all at once. So a link outlives the time in
 * which a silent node is lost (corosync: about twice the token) by two rounds of libknet's
 * heartbeat thread, which looks only every 200 ms (KNET_THREADS_TIMERES of libknet).
 */
#define KNET_ROUND_MS 200u

static uint32_t ping_interval_ms(uint32_t token_ms)
{
    return token_ms / 4 > KNET_ROUND_MS ? token_ms / 4 : KNET_ROUND_MS;
}

static uint32_t ping_timeout_ms(uint32_t token_ms)
{
    return 2 * token_ms + 2 * ping_interval_ms(token_ms);
}

static void render_link(uint32_t number, uint32_t priority, uint32_t token_ms,
                        struct hf_strbuf *out)
{
    hf_strbuf_addf(out,
                   "    interface {\n"
                   "        linknumber: %" PRIu32 "\n"
                   "        knet_link_priority: %" PRIu32 "\n"
                   "        knet_ping_interval: %" PRIu32 "\n"
                   "        knet_ping_timeout: %" PRIu32 "\n"
                   "        knet_pong_count: 2\n"
                   "    }\n",
                   number, priority, ping_interval_ms(token_ms), ping_timeout_ms(token_ms));
}

/* 1.2 times the token is the least that corosync.conf(5) recommends beyond two nodes. */
static uint32_t consensus(uint32_t token_ms, uint32_t consensus_ms)
{
    return consensus_ms ? consensus_ms : token_ms * 6 / 5;
}

uint32_t hf_corosync_hurried_ms(uint32_t token_ms, uint32_t consensus_ms)
{
    bool little = consensus(token_ms, 0) - token_ms / 2 <= HF_COROSYNC_HURRY_MS;
    return little && !consensus_ms ? token_ms / 2 : 0;
}

uint32_t hf_corosync_detect_ms(uint32_t token_ms, uint32_t consensus_ms)
{
    return token_ms + consensus(token_ms, consensus_ms);
}

/*
 * So many rounds the token goes on at full speed after a message, before it rests. A message that
 * was lost is asked for and sent again within two; corosync's own 30 cost every node processor
 * time, with real-time priority, at each step of a takeover.
 */
#define IDLE_ROUNDS 4u

/*
 * The size of a packet is said: libknet (1.25) does not use a link whose largest size it could not
 * find out. It cannot when a node's networks go away in the middle of the search. Once they are
 * back, each link that is found good breaks off the search at the next one, which goes on only with
 * knet_pmtud_interval, 30 s: the node forms rings alone for minutes. Whatever carries IPv6 takes
 * 1280 bytes, tunnels as well; validate's network.mtu looks whether the networks do.
 */
#define PACKET_BYTES 1280u

/* No config_version: a node whose file is older than the others' would end its corosync as often as
 * it comes, and never get the newer file, which holdfastd writes once it is a member. */
static void render_totem(const struct hf_corosync_conf *conf, bool keyed, bool two_links,
                         struct hf_strbuf *out)
{
    hf_strbuf_addf(out,
                   "totem {\n"
                   "    version: 2\n"
                   "    cluster_name: %s\n"
                   "    transport: knet\n"
                   "    link_mode: active\n"
                   "    crypto_cipher: %s\n"
                   "    crypto_hash: %s\n"
                   "    knet_mtu: %u\n"
                   "    token: %" PRIu32 "\n"
                   "    token_coefficient: 0\n"
                   "    seqno_unchanged_const: %u\n"
                   "    consensus: %" PRIu32 "\n",
                   conf->cluster, keyed ? "aes256" : "none", keyed ? "sha256" : "none",
                   PACKET_BYTES, conf->token_ms, IDLE_ROUNDS,
                   consensus(conf->token_ms, conf->consensus_ms));
    render_link(0, 2, conf->token_ms, out);
    if (two_links)
        render_link(1, 1, conf->token_ms, out);
    hf_strbuf_add(out, "}\n\n");
}

static void render_nodes(const struct hf_corosync_conf *conf, struct hf_strbuf *out)
{
    hf_strbuf_add(out, "nodelist {\n");
    for (uint32_t i = 0; i < conf->node_count; i++) {
        const struct hf_corosync_node *node = &conf->nodes[i];
        bool swap = conf->public_first || !node->ring0[0];
        hf_strbuf_addf(out,
                       "    node {\n"
                       "        nodeid: %" PRIu32 "\n"
                       "        name: %s\n"
                       "        ring0_addr: %s\n",
                       node->id, node->name, swap ? node->ring1 : node->ring0);
        if (node->ring0[0])
            hf_strbuf_addf(out, "        ring1_addr: %s\n", swap ? node->ring0 : node->ring1);
        hf_strbuf_addf(out, "%s    }\n", node->no_vote ? "        quorum_votes: 0\n" : "");
    }
    hf_strbuf_add(out, "}\n\n");
}

/* ffsplit: exactly one side gets the vote; of two halves the one with more nodes that are well,
 * then the one that had it. */
static void render_host(const struct hf_corosync_conf *conf, struct hf_strbuf *out)
{
    hf_strbuf_addf(out,
                   "    device {\n"
                   "        model: net\n"
                   "        votes: 1\n"
                   "        timeout: %u\n"
                   "        sync_timeout: %u\n"
                   "        net {\n"
                   "            host: %s\n"
                   "            port: %u\n"
                   "            tls: %s\n"
                   "            algorithm: ffsplit\n"
                   "            tie_breaker: lowest\n"
                   "        }\n"
                   "        heuristics {\n"
                   "            mode: sync\n"
                   "            timeout: 1000\n"
                   "            sync_timeout: 1000\n"
                   "            exec_well: /usr/bin/test -e " HF_COROSYNC_WELL_PATH "\n"
                   "        }\n"
                   "    }\n",
                   HF_COROSYNC_HOST_TIMEOUT_MS, HF_COROSYNC_HOST_SYNC_MS, conf->host, conf->port,
                   conf->tls ? "required" : "off");
}

static void render_disk(struct hf_strbuf *out)
{
    hf_strbuf_addf(out,
                   "    device {\n"
                   "        model: disk\n"
                   "        votes: 1\n"
                   "        timeout: %u\n"
                   "        sync_timeout: %u\n"
                   "    }\n",
                   HF_COROSYNC_DEVICE_TIMEOUT_MS, HF_COROSYNC_DEVICE_SYNC_MS);
}

/*
 * The expected votes are said, though corosync could count them: without the device's own vote
 * among them half of an odd number of nodes and the device would have quorum, and the other half as
 * well.
 */
static void render_quorum(const struct hf_corosync_conf *conf, struct hf_strbuf *out)
{
    uint32_t votes = 1;
    for (uint32_t i = 0; i < conf->node_count; i++)
        votes += !conf->nodes[i].no_vote;
    hf_strbuf_add(out, "quorum {\n"
                       "    provider: corosync_votequorum\n");
    if (conf->witness && votes > 2) {
        hf_strbuf_addf(out, "    expected_votes: %" PRIu32 "\n", votes);
        if (conf->host)
            render_host(conf, out);
        else
            render_disk(out);
    }
    hf_strbuf_add(out, "}\n\n");
}

int hf_corosync_conf_render(const struct hf_corosync_conf *conf, struct hf_strbuf *out,
                            struct hf_error *error)
{
    int rc = check_conf(conf, error);
    if (rc < 0)
        return rc;
    hf_strbuf_add(out, "# Written by Holdfast; changes by hand are overwritten.\n"
                       "# Nodes: holdfast join. Timings: cluster.yaml and holdfast apply.\n\n");
    render_totem(conf, true, conf->nodes[0].ring0[0] != '\0', out);
    render_nodes(conf, out);
    render_quorum(conf, out);
    hf_strbuf_add(out, "system {\n"
                       "    move_to_root_cgroup: no\n"
                       "}\n\n"
                       "logging {\n"
                       "    to_stderr: yes\n"
                       "    to_logfile: no\n"
                       "    to_syslog: yes\n"
                       "    timestamp: hires\n"
                       "}\n");
    return hf_strbuf_ok(out) ? 0 : -ENOMEM;
}

static bool number_after(const char *text, const char *key, uint32_t *ret)
{
    const char *at = strstr(text, key);
    unsigned long number = at ? strtoul(at + strlen(key), NULL, 10) : 0;
    *ret = (uint32_t)number;
    return number > 0 && number <= UINT32_MAX;
}

bool hf_corosync_conf_timings(const char *text, uint32_t *ret_token_ms, uint32_t *ret_consensus_ms)
{
    return number_after(text, "\n    token: ", ret_token_ms) &&
           number_after(text, "\n    consensus: ", ret_consensus_ms) &&
           *ret_token_ms >= HF_COROSYNC_TOKEN_MS_MIN && *ret_token_ms <= HF_COROSYNC_TOKEN_MS_MAX;
}

int hf_corosync_conf_retime(const char *text, const struct hf_corosync_conf *conf,
                            struct hf_strbuf *out)
{
    static const char end[] = "\n}\n\n";
    const char *from = strstr(text, "\ntotem {\n");
    const char *to = from ? strstr(from, end) : NULL;
    if (!to || !is_name(conf->cluster))
        return -EINVAL;
    hf_strbuf_add_bytes(out, text, (size_t)(from + 1 - text));
    render_totem(conf, true, strstr(text, "ring1_addr:") != NULL, out);
    hf_strbuf_add(out, to + strlen(end));
    return hf_strbuf_ok(out) ? 0 : -ENOMEM;
}

void hf_corosync_conf_trial(uint32_t token_ms, uint32_t consensus_ms, struct hf_strbuf *out)
{
    const struct hf_corosync_node node = {1, "localhost", "127.0.0.1", "127.0.0.2", false};
    const struct hf_corosync_conf conf = {.cluster = "trial",
                                          .token_ms = token_ms,
                                          .consensus_ms = consensus_ms,
                                          .node_count = 1,
                                          .nodes = &node};
    render_totem(&conf, false, true, out);
    render_nodes(&conf, out);
    render_quorum(&conf, out);
    hf_strbuf_add(out, "logging {\n"
                       "    to_stderr: yes\n"
                       "    to_logfile: no\n"
                       "    to_syslog: no\n"
                       "    blackbox: off\n"
                       "}\n");
}

int hf_corosync_key_make(uint8_t key[static HF_COROSYNC_KEY_BYTES])
{
    size_t done = 0;
    while (done < HF_COROSYNC_KEY_BYTES) {
        ssize_t got = getrandom(key + done, HF_COROSYNC_KEY_BYTES - done, 0);
        if (got < 0 && errno != EINTR)
            return -errno;
        if (got > 0)
            done += (size_t)got;
    }
    return 0;
}

int hf_corosync_key_forget(const char *path)
{
    static const char *const ends[] = {HF_COROSYNC_KEY_OFFERED, HF_COROSYNC_KEY_NEXT,
                                       HF_COROSYNC_KEY_BEFORE};
    int rc = 0;
    for (size_t e = 0; rc == 0 && e < sizeof(ends) / sizeof(ends[0]); e++) {
        char name[PATH_MAX];
        (void)snprintf(name, sizeof(name), "%s%s", path, ends[e]);
        rc = hf_durable_file_remove(name);
    }
    return rc;
}

uint64_t hf_corosync_conf_nodes(const char *text)
{
    static const char key[] = "nodeid:";
    uint64_t nodes = 0;
    for (const char *at = strstr(text, key); at; at = strstr(at, key)) {
        at += sizeof(key) - 1;
        unsigned long id = strtoul(at, NULL, 10);
        if (id >= 1 && id <= HF_COROSYNC_NODES_MAX)
            nodes |= UINT64_C(1) << (id - 1);
    }
    return nodes;
}
