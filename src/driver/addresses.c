/*
 * addresses.c - runs an address operation for every virtual IP address of an instance.
 *
 * Addresses without an agent come first, because an agent can take many seconds.
 * Failure modes: those of network/address.c and address_agent.c. The reply has the first failure.
 */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/pages.h"
#include "driver/address_agent.h"
#include "driver/driver.h"
#include "driver/network/clients.h"
#include "driver/process/cgroup.h"

#define SILENCE_MS 20u /* for its sockets to tell their clients; who hangs in the kernel cannot */

static const struct hf_driver_address_agent *agent_of(const struct hf_driver_request *request,
                                                      const char *ip)
{
    for (unsigned k = 0; k < request->addresses.agent_count; k++) {
        if (strcmp(request->addresses.agents[k].ip, ip) == 0)
            return &request->addresses.agents[k];
    }
    return NULL;
}

/* Returns the request for one address, valid until the next call. */
static const struct hf_driver_request *select_address(const struct hf_driver_request *request,
                                                      const char *ip, unsigned index)
{
    static struct hf_driver_request one;
    struct hf_address first, own;
    one = *request;
    hf_pages_trim(&one, sizeof(one));
    (void)snprintf(one.address, sizeof(one.address), "%s", ip);
    one.addresses.index = (uint8_t)index;
    one.addresses.routed = agent_of(request, ip) != NULL;
    if (hf_address_parse(request->address, &first) < 0 || hf_address_parse(ip, &own) < 0 ||
        first.family != own.family || !hf_address_same_network(&first, &own, request->prefix))
        one.prefix = 0;
    return &one;
}

/* Only HF_OP_ADDRESS_KEEP adds the reader address, because it first checks that the previous holder
 * has released it. A problem with this address never fails a start or a promotion. */
static void update_reader(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    const struct hf_driver_request *reader =
        select_address(request, request->copy.reader, HF_DRIVER_ADDRESSES_MAX);
    struct hf_driver_reply result = {0};
    bool down = request->op == HF_OP_ADDRESS_DOWN, keep = request->op == HF_OP_ADDRESS_KEEP;
    if (down || !request->copy.has_reader)
        hf_address_down(reader, &result);
    else if (keep)
        hf_address_keep(reader, &result);
    if ((down || keep) && reply->status == HF_DRV_OK && result.status != HF_DRV_OK)
        hf_reply_fail(reply, (enum hf_driver_status)result.status, -result.error,
                      "reader address %s: %s", reader->address, result.text);
}

static void reset_former_clients(const struct hf_driver_request *one)
{
    char name[HF_CLIENTS_NAME_MAX];
    if (one->copy.former[0] && (one->op == HF_OP_ADDRESS_UP || one->op == HF_OP_ANNOUNCE))
        (void)hf_clients_tickle(hf_clients_name(one->copy.former, one->addresses.index, name),
                                one->address);
}

/* The reply describes one address: the first that failed, or else one that changed. */
static void merge(const struct hf_driver_request *one, const struct hf_driver_reply *result,
                  struct hf_driver_reply *reply)
{
    if (reply->status != HF_DRV_OK ||
        (result->status == HF_DRV_OK && reply->text[0] && !result->address_keep.put_back))
        return;
    *reply = *result;
    if (one->op == HF_OP_ADDRESS_KEEP)
        memcpy(reply->address_keep.address, one->address, sizeof(one->address));
}

void hf_each_address(const struct hf_driver_request *request,
                     void (*does)(const struct hf_driver_request *, struct hf_driver_reply *),
                     struct hf_driver_reply *reply)
{
    uint64_t began_ms = hf_monotonic_ms();
    bool up = request->op == HF_OP_ADDRESS_UP;
    const char *ip;
    if (request->copy.silence)
        (void)hf_cgroup_kill(request->instance, SILENCE_MS);
    for (unsigned by_agent = 0; by_agent < 2; by_agent++) {
        for (unsigned k = 0; (ip = hf_driver_address(request, k)) != NULL; k++) {
            const struct hf_driver_address_agent *agent = agent_of(request, ip);
            struct hf_driver_reply result = {.id = request->id, .op = request->op};
            if ((agent != NULL) != by_agent || (up && reply->status != HF_DRV_OK))
                continue;
            const struct hf_driver_request *one = select_address(request, ip, k);
            if (agent)
                hf_address_agent_run(one, agent, hf_driver_eighths(request, began_ms, 7), &result);
            else
                does(one, &result);
            if (result.status == HF_DRV_OK)
                reset_former_clients(one);
            merge(one, &result, reply);
        }
    }
    if (request->copy.reader[0])
        update_reader(request, reply);
    /* The core cleans up after HF_DRV_FAILED, and assumes that other failures added nothing. */
    if (up && reply->status != HF_DRV_OK &&
        (request->addresses.more_count || request->addresses.agent_count))
        reply->status = HF_DRV_FAILED;
    reply->took_ms = (uint32_t)(hf_monotonic_ms() - began_ms);
}

static bool is_up(const char *ip)
{
    bool up = false;
    return hf_address_is_up(ip, &up) == 0 && up;
}

bool hf_any_address_is_up(const struct hf_driver_request *request)
{
    const char *ip;
    for (unsigned k = 0; (ip = hf_driver_address(request, k)) != NULL; k++) {
        if (is_up(ip) || (agent_of(request, ip) && hf_address_agent_is_started(ip)))
            return true;
    }
    return is_up(request->copy.reader);
}
