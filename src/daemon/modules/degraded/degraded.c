/*
 * degraded.c - tracks when an instance became degraded, and which settings need a restart.
 *
 * The cluster state says whether it is degraded (core/size.h). Each node records the time itself.
 * Only the owner knows the pending settings: a resize reports them, and a start clears them.
 */
#include <stdio.h>

#include "core/size.h"
#include "daemon/module/module.h"

struct profiles {
    struct hf_host *host;
    struct hf_status_size sizes[HF_INSTANCES_MAX];
    uint64_t sizes_hash; /* state hash at the last update */
};

static void log_size(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    const struct hf_state *state = hf_core_state(host->core);
    hf_log("%s: %s%s%s", state->spec.instances[instance].name,
           hf_is_degraded(state, instance)
               ? "running with its degraded profile (settings for a shared node)"
               : "running with its normal settings",
           reply->text[0] ? "; " : "", reply->text);
}

static void on_observe(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    struct profiles *profiles = HF_STATE(host, degraded);
    struct hf_status_size *size = &profiles->sizes[instance];
    bool started = reply->op == HF_OP_ENGINE_START && !reply->more;
    if (started)
        size->waits[0] = '\0';
    if (reply->op != HF_OP_ENGINE_RESIZE)
        return;
    (void)snprintf(size->waits, sizeof(size->waits), "%s%.*s",
                   reply->status == HF_DRV_OK ? "" : "will be retried: ",
                   (int)sizeof(size->waits) - 32, reply->text);
    if (reply->status == HF_DRV_OK)
        log_size(host, instance, reply);
}

static void on_stepped(struct hf_host *host)
{
    struct profiles *profiles = HF_STATE(host, degraded);
    const struct hf_state *state = hf_core_state(host->core);
    if (state->hash == profiles->sizes_hash)
        return;
    profiles->sizes_hash = state->hash;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        struct hf_status_size *size = &profiles->sizes[i];
        bool degraded = hf_is_degraded(state, i);
        if (degraded == size->degraded && size->seen)
            continue;
        /* The time of a change before this daemon started is unknown. */
        size->since_ms = size->seen ? hf_host_wall_ms(host) : 0;
        size->degraded = degraded;
        size->seen = true;
    }
}

static void on_describe(struct hf_host *host, struct hf_status_input *input)
{
    struct profiles *profiles = HF_STATE(host, degraded);
    input->sizes = profiles->sizes;
}

const struct hf_module hf_degraded_module = {
    .size = sizeof(struct profiles),
    .stepped = on_stepped,
    .observe = on_observe,
    .describe = on_describe,
};
