/*
 * superseded.c - watches the other site while this site's leader is stopped with retained data.
 *
 * A worker runs on the leader's last node, or on a replica's while that is down. The node report
 * gets "superseded": {MEMBER: {"serves", "text"}}. The text names the WAL that the other site
 * lacks. It is empty on shared disks, which are not mounted by then.
 */
#include "daemon/modules/node_report/node_report.h"
#include "daemon/status/other_site.h"
#include "daemon/words/reply.h"

#define RETRY_MS 1000U

struct superseded {
    struct hf_host *host;
    uint64_t last_id;
    struct watch {
        uint64_t id;  /* of the driver request; 0 = none was started */
        json_t *seen; /* NULL until the first reply */
    } of[HF_INSTANCES_MAX];
};

static bool is_due(const struct hf_host *host, uint16_t i)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_instance_state *one = &state->instances[i];
    return i < state->instance_end && one->copy.role == HF_COPY_KEPT &&
           one->owner == HF_NODE_NONE && one->last_owner == hf_core_self(host->core) &&
           hf_other_site_watcher(state, i) == i;
}

static void begin(struct superseded *all, uint16_t i)
{
    struct hf_driver_request request;
    all->of[i].id = hf_module_id(all->host, &hf_superseded_module) | ++all->last_id << 16 | i;
    const struct hf_action action = {.step = HF_STEP_SITE,
                                     .id = all->of[i].id,
                                     .instance = i,
                                     .node = HF_NODE_NONE,
                                     .interval_ms = RETRY_MS,
                                     .copy.role = HF_COPY_KEPT};
    hf_host_request(all->host, &action, &request);
    hf_host_driver_start(all->host, &request);
}

static void forget(struct hf_host *host, struct watch *one)
{
    if (one->seen)
        hf_report_changed(host);
    hf_host_driver_cancel(host, one->id);
    json_decref(one->seen);
    *one = (struct watch){0};
}

static void on_tick(struct hf_host *host)
{
    struct superseded *all = HF_STATE(host, superseded);
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        bool due = is_due(host, i);
        if (due && !all->of[i].id)
            begin(all, i);
        else if (!due && all->of[i].id)
            forget(host, &all->of[i]);
    }
}

static void on_reply(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    struct superseded *all = HF_STATE(host, superseded);
    if (reply->id != all->of[i].id)
        return;
    if (!reply->more) {
        forget(host, &all->of[i]);
        return;
    }
    json_decref(all->of[i].seen);
    all->of[i].seen = json_pack("{s:b, s:o}", "serves", reply->copies.source_serves, "text",
                                hf_control_text(reply->text));
    hf_report_changed(host);
}

static void on_report(struct hf_host *host, json_t *report)
{
    const struct superseded *all = HF_STATE(host, superseded);
    const struct hf_state *state = hf_core_state(host->core);
    json_auto_t *members = json_object();
    for (uint16_t i = 0; i < state->instance_end; i++)
        (void)json_object_set(members, state->spec.instances[i].name, all->of[i].seen);
    if (json_object_size(members))
        (void)json_object_set(report, "superseded", members);
}

static void on_close(struct hf_host *host)
{
    const struct superseded *all = HF_STATE(host, superseded);
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
        json_decref(all->of[i].seen);
}

const struct hf_module hf_superseded_module = {
    .size = sizeof(struct superseded),
    .close = on_close,
    .tick = on_tick,
    .reply = on_reply,
    .report = on_report,
};
