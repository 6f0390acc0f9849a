/*
 * commit_stall.c - shortens the time for which commits block on a replica whose node has failed.
 *
 * Dropping a synchronous replica needs a decision, which must wait for Corosync's token and
 * consensus timeouts. When a primary waits for a replica that it does not require, this module
 * pings that node and some others on both networks. If only that node is silent, Corosync's wait is
 * cut by more than half. Only the timing changes.
 *
 * The usual timeouts apply if this node is isolated, ICMP is filtered or the token is already lost.
 * A slow node either answers Corosync or is dropped HF_COROSYNC_HURRY_MS earlier than usual.
 * isolation.c uses the same pings.
 */
#include "core/replication/rule.h"
#include "core/replication/zones.h"
#include "daemon/module/system.h"
#include "daemon/modules/commit_stall/isolation.h"
#include "daemon/modules/corosync/corosync.h"
#include "driver/heartbeat/ping.h"
#include "group/corosync_conf.h"

#define ANSWER_MS 50u
#define LOG_MS 10000u /* between log messages */

struct stall {
    struct hf_host *host;
    struct hf_ping ping;
    uint8_t nodes[HF_PING_TARGETS_MAX]; /* the node of each target */
    uint64_t suspects, others;          /* pinged nodes */
    uint64_t logged_ms;
    bool pinging;
    struct hf_isolation isolation;
};

/* Returns 0 if the administrator has set the timings. */
static uint32_t short_consensus_ms(struct hf_host *host)
{
    uint32_t token_ms, consensus_ms;
    hf_timings_usable(host, &token_ms, &consensus_ms);
    return hf_corosync_hurried_ms(token_ms, consensus_ms);
}

/* The nodes of lagging replicas, if commits could continue without one. */
static uint64_t nodes_awaited(const struct hf_state *state, uint16_t i, uint8_t behind)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned count = hf_copy_members(state, i, members), awaited = hf_copy_awaited(state, i);
    uint64_t nodes = 0;
    uint8_t usable =
        hf_zones_mode(state, i) == HF_CROSS_SITE_REQUIRED ? hf_zones_remote(state, i) : UINT8_MAX;
    bool replaceable = hf_zones_mode(state, i) != HF_CROSS_SITE_OFF &&
                       hf_copy_substitute_among(state, i, usable) != HF_INSTANCE_NONE;
    if (!replaceable &&
        hf_rule_for_commits(state, i).needed <= state->spec.instances[members[0]].copies.required)
        return 0;
    for (unsigned k = 0; k < count; k++) {
        uint8_t owner = state->instances[members[k]].owner;
        if ((awaited & behind) >> k & 1 && owner < HF_NODES_MAX)
            nodes |= UINT64_C(1) << owner;
    }
    return nodes;
}

/* Adds ping targets. Returns the nodes that fit. */
static uint64_t add_targets(struct stall *stall, uint64_t nodes)
{
    const struct hf_spec *spec = &hf_core_state(stall->host->core)->spec;
    struct hf_ping *ping = &stall->ping;
    uint64_t added = 0;
    for (; nodes && ping->count + 2 <= HF_PING_TARGETS_MAX; nodes &= nodes - 1) {
        int n = __builtin_ctzll(nodes);
        const char *addresses[] = {spec->nodes[n].private_address, spec->nodes[n].public_address};
        for (unsigned a = 0; a < 2; a++) {
            if (hf_address_parse(addresses[a], &ping->targets[ping->count]) < 0)
                continue;
            stall->nodes[ping->count++] = (uint8_t)n;
            added |= UINT64_C(1) << n;
        }
    }
    return added;
}

static void check_answers(void *user)
{
    struct stall *stall = user;
    stall->pinging = false;
    struct hf_host *host = stall->host;
    uint64_t answered = 0, now_ms = hf_host_now_ms(host);
    for (int from; (from = hf_ping_hear(&stall->ping, 0)) >= 0;)
        answered |= UINT64_C(1) << stall->nodes[from];
    hf_ping_close(&stall->ping);
    hf_isolation_pinged(&stall->isolation, answered);
    uint64_t silent = stall->suspects & ~answered & host->ring_nodes;
    uint32_t consensus_ms = short_consensus_ms(host);
    if (!silent || !consensus_ms || (stall->others && !answered))
        return;
    hf_group_hurry(hf_host_group(host), consensus_ms);
    if (stall->logged_ms && now_ms < stall->logged_ms + LOG_MS)
        return;
    stall->logged_ms = now_ms;
    hf_log_warning(
        "commits are waiting for a replica on %s, which is not responding on any network; reducing "
        "the corosync consensus timeout to %u ms so that commits can continue without the replica",
        hf_core_state(host->core)->spec.nodes[__builtin_ctzll(silent)].name, consensus_ms);
}

static void on_observe(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    struct stall *stall = HF_STATE(host, commit_stall);
    if (reply->op != HF_OP_ENGINE_COPIES || reply->status != HF_DRV_OK)
        return;
    bool at_risk = hf_isolation_observe(&stall->isolation, instance, &reply->copies);
    if (!at_risk && !reply->copies.held)
        return;
    uint64_t ring = host->ring_nodes & ~(UINT64_C(1) << hf_core_self(host->core));
    uint64_t nodes = nodes_awaited(hf_core_state(host->core), instance, reply->copies.held) & ring;
    if (stall->pinging || !(at_risk || (nodes && short_consensus_ms(host))))
        return;
    stall->ping.count = 0;
    stall->suspects = add_targets(stall, nodes);
    stall->others = add_targets(stall, ring & ~nodes);
    if (hf_ping_open(&stall->ping) < 0) {
        hf_ping_close(&stall->ping);
        return;
    }
    hf_ping_ask(&stall->ping, stall->ping.count);
    stall->pinging = true;
    hf_host_timer(host, check_answers, stall, ANSWER_MS);
}

static void on_message(struct hf_host *host, unsigned node, json_t *json)
{
    struct stall *stall = HF_STATE(host, commit_stall);
    hf_isolation_message(&stall->isolation, node, json);
}

static void on_action(struct hf_host *host, const struct hf_action *action)
{
    struct stall *stall = HF_STATE(host, commit_stall);
    hf_isolation_action(&stall->isolation, action);
}

static int on_open(struct hf_host *host)
{
    struct stall *stall = HF_STATE(host, commit_stall);
    stall->ping.fd4 = stall->ping.fd6 = -1;
    return hf_isolation_open(&stall->isolation, host);
}

static void on_close(struct hf_host *host)
{
    struct stall *stall = HF_STATE(host, commit_stall);
    hf_ping_close(&stall->ping);
    hf_sentry_close(stall->isolation.sentry);
}

const struct hf_module hf_commit_stall_module = {
    .size = sizeof(struct stall),
    .open = on_open,
    .close = on_close,
    .action = on_action,
    .observe = on_observe,
    .tag = "HFIS",
    .message = on_message,
};
