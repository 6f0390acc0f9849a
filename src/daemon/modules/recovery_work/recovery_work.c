/*
 * recovery_work.c - collects the inputs of hf_recovery_calculate for each local server.
 *
 * Probes supply the server's counters. A worker measures the storage when the log first becomes
 * large, and then at growing intervals while the log grows. Only one measurement runs at a time,
 * because instances can share a disk path. A failure is logged once and retried.
 */
#include "daemon/modules/recovery_work/recovery_work.h"

#include <stdlib.h>

#include "base/clock.h"
#include "daemon/measure/log_history.h"

#define DEADLINE_MS 60000u
#define FIRST_PAUSE_MS 5000u
#define LONGEST_PAUSE_MS 3600000u
#define KEPT 4u

struct server {
    struct hf_log_history history;
    struct hf_storage_speed speeds[KEPT];
    unsigned measurements;
    uint64_t due_ms;
    uint32_t pause_ms;
    bool failed;
};

struct servers {
    struct hf_host *host;
    uint64_t last_id;
    uint64_t id; /* of the running measurement; 0 = none */
    struct server *of[HF_INSTANCES_MAX];
};

static void forget(struct servers *all, uint16_t i)
{
    if (all->id && (uint16_t)all->id == i) {
        hf_host_driver_cancel(all->host, all->id);
        all->id = 0;
    }
    free(all->of[i]);
    all->of[i] = NULL;
}

static void measure(struct servers *all, uint16_t i)
{
    struct hf_local_view here;
    hf_core_local_view(all->host->core, i, &here);
    if (all->id || here.phase != HF_ONLINE || hf_boottime_ms() < all->of[i]->due_ms)
        return;
    all->id = hf_module_id(all->host, &hf_recovery_work_module) | ++all->last_id << 16 | i;
    const struct hf_action action = {.step = HF_STEP_PROBE,
                                     .instance = i,
                                     .node = HF_NODE_NONE,
                                     .deadline_ms = DEADLINE_MS,
                                     .id = all->id};
    struct hf_driver_request request;
    hf_host_request(all->host, &action, &request);
    request.op = HF_OP_STORAGE_SPEED;
    hf_host_driver_start(all->host, &request);
}

static void on_observe(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    struct servers *all = HF_STATE(host, recovery_work);
    if (reply->op != HF_OP_ENGINE_PROBE || !reply->probe.is_sample)
        return;
    if (!all->of[i])
        all->of[i] = calloc(1, sizeof(struct server));
    if (!all->of[i])
        return;
    hf_log_history_add(&all->of[i]->history, &reply->probe.totals, reply->log_bytes);
    struct hf_recovery_work work;
    if (hf_log_history_work(&all->of[i]->history, reply->log_bytes, &work) &&
        work.log_bytes + work.read_bytes + work.write_bytes >= HF_RECOVERY_ENOUGH)
        measure(all, i);
}

static void on_reply(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    struct servers *all = HF_STATE(host, recovery_work);
    struct server *server = all->of[i];
    if (reply->id != all->id)
        return;
    all->id = 0;
    if (reply->status == HF_DRV_OK)
        server->speeds[server->measurements++ % KEPT] = reply->speed;
    else if (!server->failed)
        hf_log("%s: cannot measure the storage for the recovery time estimate: %s",
               hf_core_state(host->core)->spec.instances[i].name,
               reply->text[0] ? reply->text
                              : hf_driver_status_text((enum hf_driver_status)reply->status));
    server->failed = reply->status != HF_DRV_OK;
    uint32_t pause_ms = server->pause_ms ? 3 * server->pause_ms : FIRST_PAUSE_MS;
    server->pause_ms = pause_ms < LONGEST_PAUSE_MS ? pause_ms : LONGEST_PAUSE_MS;
    server->due_ms = hf_boottime_ms() + server->pause_ms;
}

static void raise_to(uint64_t *speed, uint64_t measured)
{
    *speed = measured > *speed ? measured : *speed;
}

/* The best recent measurement is the one that the database's own I/O disturbed least. */
static struct hf_storage_speed speed_of(const struct server *server)
{
    struct hf_storage_speed best = {0};
    for (unsigned k = 0; k < KEPT; k++) {
        raise_to(&best.read, server->speeds[k].read);
        raise_to(&best.write, server->speeds[k].write);
        raise_to(&best.scattered_read, server->speeds[k].scattered_read);
        raise_to(&best.scattered_write, server->speeds[k].scattered_write);
    }
    return best;
}

void hf_recovery_work_apply(struct hf_host *host, uint16_t instance,
                            struct hf_recovery_estimate *estimate)
{
    const struct servers *all = HF_STATE(host, recovery_work);
    const struct server *server = all->of[instance];
    uint64_t log_bytes = estimate->log_bytes ? estimate->log_bytes : HF_RECOVERY_LITTLE;
    if (!server || !server->measurements ||
        !hf_log_history_work(&server->history, log_bytes, &estimate->work))
        return;
    estimate->speed = speed_of(server);
    estimate->spread = hf_log_history_spread(&server->history);
    hf_recovery_calculate(estimate);
}

/* No worker may keep the disks open while the instance stops. */
static void on_action(struct hf_host *host, const struct hf_action *action)
{
    if (hf_action_stops_server(action))
        forget(HF_STATE(host, recovery_work), action->instance);
}

static void on_close(struct hf_host *host)
{
    struct servers *all = HF_STATE(host, recovery_work);
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
        free(all->of[i]);
}

const struct hf_module hf_recovery_work_module = {
    .size = sizeof(struct servers),
    .close = on_close,
    .action = on_action,
    .observe = on_observe,
    .reply = on_reply,
};
