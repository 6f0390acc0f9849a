/*
 * reach.c - pings the addresses that an agent routes to another node.
 *
 * Some agents never check their route, and their `start` interrupts traffic, so it cannot simply be
 * repeated. An address counts as lost only if it has answered this node before and its owner still
 * does. A network that filters ICMP therefore causes no repair.
 *
 * The node report gets "reach": {ADDRESS: {"node","generation","lost"}}.
 */
#include "daemon/modules/addresses/reach.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "daemon/modules/node_report/node_report.h"
#include "driver/heartbeat/ping.h"

#define ROUND_S 2U
#define MISSES_MAX 8U /* leaves time for the agent's monitor to find the fault first */
#define ANSWERS_MAX 8U

enum { ADDRESS, OWNER, TARGETS };

struct hf_reach_target {
    char ip[HF_ADDRESS_MAX];
    uint8_t node; /* the owner; HF_NODE_NONE while the address is not pinged */
    uint32_t generation;
    unsigned seen_s, misses;
    bool answered; /* ever */
    struct hf_ping ping;
};

/* The instance that holds the addresses that are configured for instance i. At a standby, that
 * is the group, which never runs. */
static uint16_t holder_of(const struct hf_state *state, uint16_t i)
{
    return hf_copy_root(state, i) == i && !hf_copy_is_standby(state, i) ? hf_copy_leader(state, i)
                                                                        : i;
}

static struct hf_reach_target *target_of(struct hf_reach *reach, const char *ip)
{
    struct hf_reach_target **unused = NULL;
    for (unsigned k = 0; k < HF_REACH_MAX; k++) {
        if (!reach->targets[k])
            unused = &reach->targets[k];
        else if (strcmp(reach->targets[k]->ip, ip) == 0)
            return reach->targets[k];
    }
    struct hf_reach_target *target = unused ? malloc(sizeof(*target)) : NULL;
    if (!target)
        return NULL;
    *target = (struct hf_reach_target){.node = HF_NODE_NONE,
                                       .ping = {.count = TARGETS, .fd4 = -1, .fd6 = -1}};
    (void)snprintf(target->ip, sizeof(target->ip), "%s", ip);
    *unused = target;
    return target;
}

static void drop(struct hf_reach *reach, unsigned k)
{
    if (reach->targets[k])
        hf_ping_close(&reach->targets[k]->ping);
    free(reach->targets[k]);
    reach->targets[k] = NULL;
}

/* Reads the answers to the last round. Returns whether the verdict has changed. */
static bool collect(struct hf_reach_target *target)
{
    bool heard[TARGETS] = {false};
    bool was_lost = target->misses == MISSES_MAX;
    for (unsigned k = 0; k < ANSWERS_MAX; k++) {
        int from = hf_ping_hear(&target->ping, 0);
        if (from < 0)
            break;
        heard[from] = true;
    }
    bool first = heard[ADDRESS] && !target->answered;
    target->answered |= first;
    if (heard[ADDRESS])
        target->misses = 0;
    else if (heard[OWNER] && target->answered && !was_lost)
        target->misses++;
    return first || was_lost != (target->misses == MISSES_MAX);
}

static void check(struct hf_reach_target *target, struct hf_host *host,
                  const struct hf_instance_state *now)
{
    const struct hf_spec *spec = &hf_core_state(host->core)->spec;
    struct hf_ping *ping = &target->ping;
    bool remote = now->phase == HF_ONLINE && now->owner != hf_core_self(host->core);
    uint8_t node = remote ? now->owner : HF_NODE_NONE;
    bool moved = node != target->node || now->generation != target->generation;
    if (collect(target) || moved)
        hf_report_changed(host);
    if (moved)
        target->misses = 0;
    target->node = node;
    target->generation = now->generation;
    hf_ping_close(ping);
    if (node != HF_NODE_NONE && hf_address_parse(target->ip, &ping->targets[ADDRESS]) == 0 &&
        hf_address_parse(spec->nodes[node].public_address, &ping->targets[OWNER]) == 0 &&
        hf_ping_open(ping) == 0)
        hf_ping_ask(ping, TARGETS);
}

void hf_reach_tick(struct hf_reach *reach, struct hf_host *host)
{
    const struct hf_state *state = hf_core_state(host->core);
    if (++reach->seconds % ROUND_S)
        return;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_instance_spec *spec = &state->spec.instances[i];
        for (unsigned a = 0; spec->name[0] && a < spec->addresses.agent_count; a++) {
            struct hf_reach_target *target = target_of(reach, spec->addresses.agents[a].ip);
            uint16_t holder = holder_of(state, i);
            if (!target || target->seen_s == reach->seconds)
                continue;
            target->seen_s = reach->seconds;
            check(target, host, &state->instances[holder < HF_INSTANCES_MAX ? holder : i]);
        }
    }
    for (unsigned k = 0; k < HF_REACH_MAX; k++)
        if (reach->targets[k] && reach->targets[k]->seen_s != reach->seconds)
            drop(reach, k);
}

void hf_reach_report(const struct hf_reach *reach, json_t *report)
{
    json_t *all = json_object();
    for (unsigned k = 0; k < HF_REACH_MAX; k++) {
        const struct hf_reach_target *target = reach->targets[k];
        if (target && target->answered && target->node != HF_NODE_NONE)
            (void)json_object_set_new(all, target->ip,
                                      json_pack("{s:i, s:I, s:b}", "node", (int)target->node,
                                                "generation", (json_int_t)target->generation,
                                                "lost", target->misses == MISSES_MAX));
    }
    (void)json_object_set_new(report, "reach", all);
}

void hf_reach_close(struct hf_reach *reach)
{
    for (unsigned k = 0; k < HF_REACH_MAX; k++)
        drop(reach, k);
}

static bool is_lost(struct hf_host *host, uint16_t i, const char *ip)
{
    const struct hf_state *state = hf_core_state(host->core);
    bool lost = false;
    for (uint8_t n = 0; n < state->node_end; n++) {
        const json_t *seen = json_object_get(json_object_get(hf_report_all(host)[n], "reach"), ip);
        if (!seen || !state->nodes[n].up ||
            hf_json_int(seen, "node") != state->instances[i].owner ||
            hf_json_int(seen, "generation") != state->instances[i].generation)
            continue;
        if (!hf_json_bool(seen, "lost"))
            return false;
        lost = true;
    }
    return lost;
}

const char *hf_reach_lost(struct hf_host *host, uint16_t i)
{
    const struct hf_state *state = hf_core_state(host->core);
    const uint16_t configured[] = {i, hf_copy_root(state, i)};
    for (unsigned k = 0; k < 2; k++) {
        const struct hf_instance_spec *spec = &state->spec.instances[configured[k]];
        for (unsigned a = 0; a < spec->addresses.agent_count; a++)
            if (holder_of(state, configured[k]) == i &&
                is_lost(host, i, spec->addresses.agents[a].ip))
                return spec->addresses.agents[a].ip;
    }
    return NULL;
}
