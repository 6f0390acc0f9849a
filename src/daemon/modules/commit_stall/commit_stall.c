/*
 * commit_stall.c - a copy leaves the safe set by a decision, and while a node is silent there is
 * none until corosync has given it up: after the token, and the consensus. Commits stand still so
 * long.
 *
 * Happy path: a primary that could do without a copy says that commits wait for it. Its node and
 * some others are sent an echo on both networks. If it alone does not answer, this node's corosync
 * waits less than half as long for it. That changes when the ring breaks, not what is done then.
 *
 * Failure modes: this node is the one that is cut off, echoes are filtered, or the token is found
 * lost before -> corosync takes its usual time. The node was only slow -> it answers corosync, or
 * is given up as it would have been HF_COROSYNC_HURRY_MS later.
 */
#include "daemon/module/system.h"
#include "daemon/modules/corosync/corosync.h"
#include "driver/heartbeat/ping.h"
#include "group/corosync_conf.h"

#define ANSWER_MS 50u
#define TOLD_MS 10000u /* between two lines of the log */

struct hf_held {

    struct hf_host *host;
    struct hf_ping ping;
    uint8_t nodes[HF_PING_TARGETS_MAX]; /* whose each address is */
    uint64_t suspects, others;          /* that were asked */
    uint64_t told_ms;
    bool pinging;
};

/* 0: the timings are the administrator's. */
static uint32_t short_consensus_ms(struct hf_host *host)
{
    uint32_t token_ms, consensus_ms;
    hf_timings_usable(host, &token_ms, &consensus_ms);
    return hf_corosync_hurried_ms(token_ms, consensus_ms);
}

/* The nodes of the copies that are behind, if commits would go on without one. */
static uint64_t nodes_awaited(const struct hf_state *state, uint16_t i, uint8_t behind)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned count = hf_copy_members(state, i, members), awaited = hf_copy_awaited(state, i);
    uint64_t nodes = 0;
    if ((unsigned)__builtin_popcount(awaited) <= state->spec.instances[members[0]].copies.required)
        return 0;
    for (unsigned k = 0; k < count; k++) {
        uint8_t owner = state->instances[members[k]].owner;
        if ((awaited & behind) >> k & 1 && owner < HF_NODES_MAX)
            nodes |= UINT64_C(1) << owner;
    }
    return nodes;
}

/* Returns those that there was room for. */
static uint64_t add(struct hf_held *held, uint64_t nodes)
{
    const struct hf_spec *spec = &hf_core_state(held->host->core)->spec;
    struct hf_ping *ping = &held->ping;
    uint64_t added = 0;
    for (; nodes && ping->count + 2 <= HF_PING_TARGETS_MAX; nodes &= nodes - 1) {
        int n = __builtin_ctzll(nodes);
        const char *addresses[] = {spec->nodes[n].private_address, spec->nodes[n].public_address};
        for (unsigned a = 0; a < 2; a++) {
            if (hf_address_parse(addresses[a], &ping->targets[ping->count]) < 0)
                continue;
            held->nodes[ping->count++] = (uint8_t)n;
            added |= UINT64_C(1) << n;
        }
    }
    return added;
}

static void judge(void *user)
{
    struct hf_held *held = user;
    held->pinging = false;
    struct hf_host *host = held->host;
    uint64_t answered = 0, now_ms = hf_host_now_ms(host);
    for (int from; (from = hf_ping_hear(&held->ping, 0)) >= 0;)
        answered |= UINT64_C(1) << held->nodes[from];
    hf_ping_close(&held->ping);
    uint64_t silent = held->suspects & ~answered & host->ring_nodes;
    uint32_t consensus_ms = short_consensus_ms(host);
    if (!silent || !consensus_ms || (held->others && !answered))
        return;
    hf_group_hurry(hf_host_group(host), consensus_ms);
    if (held->told_ms && now_ms < held->told_ms + TOLD_MS)
        return;
    held->told_ms = now_ms;
    hf_log(
        "commits are waiting for a replica on %s, which is not responding on any network; reducing "
        "the corosync consensus timeout to %u ms so that commits can continue without the replica",
        hf_core_state(host->core)->spec.nodes[__builtin_ctzll(silent)].name, consensus_ms);
}

static void on_observe(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    struct hf_held *held = HF_STATE(host, commit_stall);
    if (reply->op != HF_OP_ENGINE_COPIES || reply->status != HF_DRV_OK || !reply->copies.held)
        return;
    uint64_t ring = host->ring_nodes & ~(UINT64_C(1) << hf_core_self(host->core));
    uint64_t nodes = nodes_awaited(hf_core_state(host->core), instance, reply->copies.held) & ring;
    if (!nodes || held->pinging || !short_consensus_ms(host))
        return;
    held->ping.count = 0;
    held->suspects = add(held, nodes);
    held->others = add(held, ring & ~nodes);
    if (hf_ping_open(&held->ping) < 0) {
        hf_ping_close(&held->ping);
        return;
    }
    hf_ping_ask(&held->ping, held->ping.count);
    held->pinging = true;
    hf_host_timer(host, judge, held, ANSWER_MS);
}

static int on_open(struct hf_host *host)
{
    struct hf_held *held = HF_STATE(host, commit_stall);
    held->ping.fd4 = held->ping.fd6 = -1;
    return 0;
}

static void on_close(struct hf_host *host)
{
    struct hf_held *held = HF_STATE(host, commit_stall);
    hf_ping_close(&held->ping);
}

const struct hf_module hf_commit_stall_module = {
    .size = sizeof(struct hf_held),
    .open = on_open,
    .close = on_close,
    .observe = on_observe,
};
