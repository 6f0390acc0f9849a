/*
 * prewarm.c - implements recovery.warm.
 *
 * A worker records the cache contents of a busy server, at growing intervals and for at most 1% of
 * the time. After the next start, a worker reads that data. It waits until the server is online,
 * because it would compete with the recovery for the disk. A failure only slows the next start, and
 * is logged once.
 */
#include <inttypes.h>

#include "base/clock.h"
#include "daemon/modules/demand/demand.h"

#define FIRST_MS 15000u
#define LONGEST_MS 300000u
#define RECORD_MS 60000u
#define READ_MS 3600000u
#define BUSY_MILLI 50u
#define SHARE 100u

struct entry {
    uint64_t id; /* running request; 0 = none */
    uint64_t due_ms;
    uint32_t pause_ms; /* 0 = the server does not run here */
    bool cold, failed;
};

struct prewarm {
    struct hf_host *host;
    uint64_t last_id;
    struct entry of[HF_INSTANCES_MAX];
    uint16_t end; /* highest used slot + 1 */
};

static void end(struct prewarm *prewarm, uint16_t instance)
{
    if (prewarm->of[instance].id)
        hf_host_driver_cancel(prewarm->host, prewarm->of[instance].id);
    prewarm->of[instance] = (struct entry){0};
}

static void submit(struct prewarm *prewarm, uint16_t i, enum hf_driver_op op, uint32_t deadline_ms)
{
    const struct hf_action action = {.step = HF_STEP_PROBE,
                                     .instance = i,
                                     .node = HF_NODE_NONE,
                                     .deadline_ms = deadline_ms,
                                     .id = hf_module_id(prewarm->host, &hf_prewarm_module) |
                                           ++prewarm->last_id << 16 | i};
    struct hf_driver_request request;
    hf_host_request(prewarm->host, &action, &request);
    request.op = op;
    prewarm->of[i].id = action.id;
    hf_host_driver_start(prewarm->host, &request);
}

static bool is_busy(struct hf_host *host, uint16_t i)
{
    const struct hf_status_used *used = hf_demand_now(host, i);
    return used->known >> HF_MEASURE_CPU & 1 && used->amount[HF_MEASURE_CPU] >= BUSY_MILLI;
}

static void update(struct prewarm *prewarm, uint16_t i)
{
    struct hf_host *host = prewarm->host;
    const struct hf_instance_spec *spec = &hf_core_state(host->core)->spec.instances[i];
    const struct hf_copy_state *copy = &hf_core_state(host->core)->instances[i].copy;
    bool empty = copy->role == HF_COPY_FOLLOWS && !copy->made;
    struct entry *entry = &prewarm->of[i];
    struct hf_local_view here;
    hf_core_local_view(host->core, i, &here);
    if ((here.phase != HF_ONLINE && here.phase != HF_RECOVERING) || !spec->recovery.warm || empty ||
        !(hf_engine(spec->engine.type)->is & HF_IS_PACED))
        end(prewarm, i);
    else if (entry->cold)
        submit(prewarm, i, HF_OP_ENGINE_WARM, READ_MS);
    else if (!entry->id && here.phase == HF_ONLINE && is_busy(host, i) &&
             hf_boottime_ms() >= entry->due_ms)
        submit(prewarm, i, HF_OP_ENGINE_REMEMBER, RECORD_MS);
    entry->cold = false;
}

static void on_tick(struct hf_host *host)
{
    struct prewarm *prewarm = HF_STATE(host, prewarm);
    for (uint16_t i = 0; i < prewarm->end; i++)
        if (prewarm->of[i].pause_ms)
            update(prewarm, i);
}

static void begin(struct prewarm *prewarm, uint16_t i, bool cold)
{
    end(prewarm, i);
    prewarm->of[i] =
        (struct entry){.due_ms = hf_boottime_ms() + FIRST_MS, .pause_ms = FIRST_MS, .cold = cold};
    if (i >= prewarm->end)
        prewarm->end = (uint16_t)(i + 1);
}

static void done(struct prewarm *prewarm, uint16_t i, const struct hf_driver_reply *reply)
{
    const char *name = hf_core_state(prewarm->host->core)->spec.instances[i].name;
    struct entry *entry = &prewarm->of[i];
    bool failed = reply->status != HF_DRV_OK;
    entry->id = 0;
    if (reply->op == HF_OP_ENGINE_WARM) {
        if (!failed && reply->warm.bytes)
            hf_log("%s: %" PRIu64 " MiB of previously cached data was preloaded in %u ms", name,
                   reply->warm.bytes >> 20, reply->took_ms);
        return;
    }
    if (failed && !entry->failed)
        hf_log_warning("%s: cannot record the cache contents for prewarming: %s: %s", name,
                       hf_driver_status_text((enum hf_driver_status)reply->status), reply->text);
    entry->failed = failed;
    uint64_t least_ms = (uint64_t)reply->took_ms * SHARE;
    entry->due_ms = hf_boottime_ms() + (least_ms > entry->pause_ms ? least_ms : entry->pause_ms);
    entry->pause_ms = entry->pause_ms < LONGEST_MS / 2 ? entry->pause_ms * 2 : LONGEST_MS;
}

static void on_observe(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    struct prewarm *prewarm = HF_STATE(host, prewarm);
    if (reply->op == HF_OP_ENGINE_START && !reply->more && reply->status == HF_DRV_OK) {
        begin(prewarm, i, true);
        update(prewarm, i);
    } else if (reply->op == HF_OP_ENGINE_PROBE && !prewarm->of[i].pause_ms) {
        begin(prewarm, i, false);
    }
}

static void on_reply(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    struct prewarm *prewarm = HF_STATE(host, prewarm);
    if (reply->id == prewarm->of[instance].id)
        done(prewarm, instance, reply);
}

/* No worker may keep the disks open while the instance stops. */
static void on_action(struct hf_host *host, const struct hf_action *action)
{
    struct prewarm *prewarm = HF_STATE(host, prewarm);
    if (hf_action_stops_server(action))
        end(prewarm, action->instance);
}

const struct hf_module hf_prewarm_module = {
    .size = sizeof(struct prewarm),
    .tick = on_tick,
    .action = on_action,
    .observe = on_observe,
    .reply = on_reply,
};
