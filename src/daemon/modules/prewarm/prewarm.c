/*
 * prewarm.c - recovery.warm.
 *
 * Happy path: while an engine is at work a worker notes what it has in memory: soon at first, then
 * ever more seldom, and never for more than a hundredth of the time. Within a second of the next
 * start another one reads that again, beside the recovery. Not earlier: what is read before the old
 * owner is fenced may be stale. For an idle engine nothing is noted.
 * Failure modes: the next start is only slower; said once.
 */
#include <inttypes.h>

#include "base/clock.h"
#include "daemon/modules/demand/demand.h"

#define FIRST_MS 15000u
#define SELDOM_MS 300000u
#define NOTE_MS 60000u
#define READ_MS 600000u
#define BUSY_MILLI 50u
#define SHARE 100u

struct one {
    uint64_t id; /* of the request under way, 0 = none */
    uint64_t due_ms;
    uint32_t pause_ms; /* 0 = its engine does not run here */
    bool cold, failed;
};

struct hf_warmth {
    struct hf_host *host;
    uint64_t last_id;
    struct one of[HF_INSTANCES_MAX];
    uint16_t end; /* none from here on */
};

static void end(struct hf_warmth *warmth, uint16_t instance)
{
    if (warmth->of[instance].id)
        hf_host_driver_cancel(warmth->host, warmth->of[instance].id);
    warmth->of[instance] = (struct one){0};
}

static void submit(struct hf_warmth *warmth, uint16_t i, enum hf_driver_op op, uint32_t deadline_ms)
{
    const struct hf_action action = {.step = HF_STEP_PROBE,
                                     .instance = i,
                                     .node = HF_NODE_NONE,
                                     .deadline_ms = deadline_ms,
                                     .id = hf_module_id(warmth->host, &hf_prewarm_module) |
                                           ++warmth->last_id << 16 | i};
    struct hf_driver_request request;
    hf_host_request(warmth->host, &action, &request);
    request.op = op;
    warmth->of[i].id = action.id;
    hf_host_driver_start(warmth->host, &request);
}

static bool is_busy(struct hf_host *host, uint16_t i)
{
    const struct hf_status_used *used = hf_demand_now(host, i);
    return used->known >> HF_MEASURE_CPU & 1 && used->amount[HF_MEASURE_CPU] >= BUSY_MILLI;
}

static void follow(struct hf_warmth *warmth, uint16_t i)
{
    struct hf_host *host = warmth->host;
    const struct hf_instance_spec *spec = &hf_core_state(host->core)->spec.instances[i];
    const struct hf_copy_state *copy = &hf_core_state(host->core)->instances[i].copy;
    bool empty = copy->role == HF_COPY_FOLLOWS && !copy->made;
    struct one *one = &warmth->of[i];
    struct hf_local_view here;
    hf_core_local_view(host->core, i, &here);
    if ((here.phase != HF_ONLINE && here.phase != HF_RECOVERING) || !spec->recovery.warm || empty ||
        !(hf_engine(spec->engine.type)->is & HF_IS_PACED))
        end(warmth, i);
    else if (one->cold)
        submit(warmth, i, HF_OP_ENGINE_WARM, READ_MS);
    else if (!one->id && here.phase == HF_ONLINE && is_busy(host, i) &&
             hf_boottime_ms() >= one->due_ms)
        submit(warmth, i, HF_OP_ENGINE_REMEMBER, NOTE_MS);
    one->cold = false;
}

static void on_tick(struct hf_host *host)
{
    struct hf_warmth *warmth = HF_STATE(host, prewarm);
    for (uint16_t i = 0; i < warmth->end; i++)
        if (warmth->of[i].pause_ms)
            follow(warmth, i);
}

static void begin(struct hf_warmth *warmth, uint16_t i, bool cold)
{
    end(warmth, i);
    warmth->of[i] =
        (struct one){.due_ms = hf_boottime_ms() + FIRST_MS, .pause_ms = FIRST_MS, .cold = cold};
    if (i >= warmth->end)
        warmth->end = (uint16_t)(i + 1);
}

static void done(struct hf_warmth *warmth, uint16_t i, const struct hf_driver_reply *reply)
{
    const char *name = hf_core_state(warmth->host->core)->spec.instances[i].name;
    struct one *one = &warmth->of[i];
    bool failed = reply->status != HF_DRV_OK;
    one->id = 0;
    if (reply->op == HF_OP_ENGINE_WARM) {
        if (!failed && reply->warm.bytes)
            hf_log("%s: %" PRIu64 " MiB of previously cached data was preloaded in %u ms", name,
                   reply->warm.bytes >> 20, reply->took_ms);
        return;
    }
    if (failed && !one->failed)
        hf_log("%s: cannot record the cache contents for prewarming: %s: %s", name,
               hf_driver_status_text((enum hf_driver_status)reply->status), reply->text);
    one->failed = failed;
    uint64_t least_ms = (uint64_t)reply->took_ms * SHARE;
    one->due_ms = hf_boottime_ms() + (least_ms > one->pause_ms ? least_ms : one->pause_ms);
    one->pause_ms = one->pause_ms < SELDOM_MS / 2 ? one->pause_ms * 2 : SELDOM_MS;
}

static void on_observe(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    struct hf_warmth *warmth = HF_STATE(host, prewarm);

    if (reply->op == HF_OP_ENGINE_START && reply->more)
        begin(warmth, i, true);
    else if (reply->op == HF_OP_ENGINE_PROBE && !warmth->of[i].pause_ms)
        begin(warmth, i, false);
}

static void on_reply(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    struct hf_warmth *warmth = HF_STATE(host, prewarm);
    if (reply->id == warmth->of[instance].id)
        done(warmth, instance, reply);
}

/* No worker may keep the disks open while the instance stops. */
static void on_action(struct hf_host *host, const struct hf_action *action)
{
    struct hf_warmth *warmth = HF_STATE(host, prewarm);
    if (hf_action_stops_server(action))
        end(warmth, action->instance);
}

const struct hf_module hf_prewarm_module = {
    .size = sizeof(struct hf_warmth),
    .tick = on_tick,
    .action = on_action,
    .observe = on_observe,
    .reply = on_reply,
};
