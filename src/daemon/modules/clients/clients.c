/*
 * clients.c - shares each instance's client connections, so that the next owner can reset them.
 *
 * A worker monitors each instance that is online here. The list is sent when it or the membership
 * changes, and other nodes save it to a file. Without a list, clients must detect a failover
 * themselves. A monitoring error is logged once.
 */

#include "daemon/module/module.h"
#include "daemon/modules/clients/clients_wire.h"
#include "daemon/words/json.h"

#define POLL_MS 1000u

struct watches {
    struct hf_host *host;
    uint64_t clients[HF_INSTANCES_MAX]; /* ID of the monitoring request; 0 = none */
    uint8_t lists[HF_INSTANCES_MAX];    /* number of monitored addresses */
    uint64_t last_id;                   /* counter for those IDs */
    bool failed;                        /* the last reply was an error, and was logged */
};

static void share(struct hf_host *host, uint16_t i)
{
    static struct hf_clients clients;
    static uint8_t data[HF_CLIENTS_MESSAGE_MAX + 1];
    char list[HF_CLIENTS_NAME_MAX];
    const struct watches *watches = HF_STATE(host, clients);
    const char *name = hf_core_state(host->core)->spec.instances[i].name;
    for (uint8_t k = 0; name[0] && k < watches->lists[i]; k++) {
        if (hf_clients_load(hf_clients_name(name, k, list), &clients) < 0 || clients.elsewhere)
            continue;
        size_t length = hf_clients_write(name, &clients, data);
        if (k)
            data[length++] = k;
        (void)hf_message_send_binary(host, data, length);
    }
}

static void watch(struct hf_host *host, uint16_t i)
{
    struct watches *watches = HF_STATE(host, clients);
    const struct hf_action action = {.step = HF_STEP_PROBE,
                                     .instance = i,
                                     .node = HF_NODE_NONE,
                                     .interval_ms = POLL_MS,
                                     .id = hf_module_id(host, &hf_clients_module) |
                                           ++watches->last_id << 16 | i};
    struct hf_driver_request request;
    hf_host_request(host, &action, &request);
    if (!request.address[0]) /* a former primary during an election */
        return;
    request.op = HF_OP_CLIENTS;
    watches->clients[i] = action.id;
    /* Released nodes would take every list for that of the first address. */
    watches->lists[i] =
        hf_core_state(host->core)->format >= 3 ? (uint8_t)(request.addresses.more_count + 1) : 1;
    hf_host_driver_start(host, &request);
}

/* Monitors exactly the instances that are online here. */
static void on_tick(struct hf_host *host)
{
    struct watches *watches = HF_STATE(host, clients);
    const struct hf_state *state = hf_core_state(host->core);
    for (uint16_t i = 0; i < state->instance_end; i++) {
        struct hf_local_view here;
        hf_core_local_view(host->core, i, &here);
        bool wanted = here.phase == HF_ONLINE && here.address_up &&
                      state->spec.instances[i].name[0] && hf_family_address(state, i)[0] &&
                      (state->instances[i].copy.role == HF_COPY_NONE ||
                       state->instances[i].phase == HF_ONLINE);
        if (wanted && !watches->clients[i]) {
            watch(host, i);
        } else if (!wanted && watches->clients[i]) {
            hf_host_driver_cancel(host, watches->clients[i]);
            watches->clients[i] = 0;
        }
    }
}

static void on_reply(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    struct watches *watches = HF_STATE(host, clients);
    if (reply->id != watches->clients[i])
        return;
    if (!reply->more)
        watches->clients[i] = 0;
    if (reply->status == HF_DRV_OK)
        share(host, i);
    else if (!watches->failed)
        hf_log_warning(
            "cannot track client connections, so they will not be reset after a failover: %s: %s",
            hf_driver_status_text((enum hf_driver_status)reply->status), reply->text);
    watches->failed = reply->status != HF_DRV_OK;
}

static void on_members(struct hf_host *host)
{
    struct watches *watches = HF_STATE(host, clients);
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        if (watches->clients[i])
            share(host, i);
    }
}

static void on_binary(struct hf_host *host, unsigned node, const void *data, size_t length)
{
    static struct hf_clients clients;
    char name[HF_DRIVER_NAME_MAX], list[HF_CLIENTS_NAME_MAX];
    const struct hf_state *state = hf_core_state(host->core);

    if (node == hf_core_self(host->core) || !hf_clients_read(data, length, name, &clients))
        return;
    uint16_t i = hf_spec_find_instance(&state->spec, name);
    if (i != HF_INSTANCE_NONE && state->instances[i].owner == node)
        (void)hf_clients_save(hf_clients_name(name, hf_clients_index(data, length), list),
                              &clients);
}

/* A promoted replica gets another address. */
static void on_action(struct hf_host *host, const struct hf_action *action)
{
    struct watches *watches = HF_STATE(host, clients);
    if (action->type != HF_ACTION_STEP || action->step != HF_STEP_PROMOTE ||
        !watches->clients[action->instance])
        return;
    hf_host_driver_cancel(host, watches->clients[action->instance]);
    watches->clients[action->instance] = 0;
}

const struct hf_module hf_clients_module = {
    .size = sizeof(struct watches),
    .tag = "HFSC",
    .tick = on_tick,
    .action = on_action,
    .reply = on_reply,
    .members = on_members,
    .binary = on_binary,
};
