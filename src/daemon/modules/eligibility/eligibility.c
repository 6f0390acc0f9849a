/*
 * eligibility.c - finds what this node lacks to run each instance that it may own.
 *
 * The checks read only kernel files and program paths, so they cannot hang on a shared disk.
 * disk_use, failover_check and restart_check supply the results that need a worker. The core shares
 * each change with all nodes (core/lacks.c), so `status` can warn before a failure.
 *
 * Disks can appear late during boot, so a problem must persist for several checks. The loss of a
 * disk that was present, and a recovery, count at once.
 */
#include "daemon/modules/eligibility/eligibility.h"

#include <string.h>

#include "core/hash.h"
#include "core/node_set.h"
#include "daemon/modules/disk_use/disk_use.h"
#include "daemon/modules/failover_check/failover_check.h"
#include "daemon/modules/storage/storage.h"
#include "driver/disk/mark.h"
#include "driver/disk/storage.h"
#include "driver/engines/kind.h"

#define EVERY_TICKS 5u /* every tick while something is missing */
#define CONFIRMATIONS 10u
#define AT_ONCE (HF_LACKS_OTHER | HF_LACKS_REST) /* exclude no node, so need no confirmation */
#define FAILED_S 600u /* how long a failed start counts against this node */

/* A start that failed on this node. */
struct failed_start {
    uint64_t spec;   /* hash of the configuration that failed */
    uint16_t left_s; /* 0 = no recent failure */
    bool counts;     /* another node has started it since */
    bool explained;  /* a missing resource was found since */
};

struct eligibility {
    struct hf_host *host;
    uint8_t lacks[HF_INSTANCES_MAX];         /* as last submitted to the core */
    uint8_t confirmations[HF_INSTANCES_MAX]; /* checks in a row with a different result */
    struct failed_start failed_starts[HF_INSTANCES_MAX];
    bool had_disks[HF_INSTANCES_MAX]; /* the disks were seen here */
    bool untrusted[HF_INSTANCES_MAX]; /* submitted with `lacks` */
    uint64_t had_version;             /* configuration version of had_disks */
    uint32_t ticks;
    bool lacks_any;
};

static bool runs_here(struct hf_host *host, uint16_t i)
{
    struct hf_local_view view;
    hf_core_local_view(host->core, i, &view);
    return view.acquired || view.mounted || view.engine_up;
}

/* Whether the device name refers to a different disk than on the owner. */
static bool is_other_disk(struct hf_host *host, uint16_t i, struct hf_driver_request *request)
{
    struct hf_strbuf HF_STRBUF_CLEANUP found;
    hf_strbuf_init(&found);
    hf_failover_check_needs(host, i, request->needs, sizeof(request->needs));
    hf_mark_compare(request, &found);
    return found.length > 0;
}

/* A disk that has lost all its paths is not merely late. */
static bool is_pathless(struct hf_host *host, uint16_t i)
{
    const struct hf_instance_spec *instance = &hf_core_state(host->core)->spec.instances[i];
    for (unsigned d = 0; instance->name[0] && d < instance->disk_count; d++)
        if (hf_storage_pathless(host, instance->disks[d].device))
            return true;
    return false;
}

static uint8_t lacking(struct hf_host *host, uint16_t i)
{
    struct eligibility *known = HF_STATE(host, eligibility);
    const struct hf_spec *spec = &hf_core_state(host->core)->spec;
    const struct hf_instance_spec *instance = &spec->instances[i];
    uint8_t self = hf_core_self(host->core);
    bool seen = !is_pathless(host, i);
    if (!instance->name[0] || hf_spec_is_group(instance) ||
        !(hf_spec_possible(spec, instance) & hf_bit(self)))
        return 0;
    struct hf_driver_request request;
    const struct hf_action action = {.step = HF_STEP_INSPECT, .instance = i};
    hf_host_request(host, &action, &request);
    for (unsigned d = 0; d < request.disk_count; d++)
        seen &= hf_storage_is_seen(&request.disks[d]);
    bool there = seen;
    seen = seen && !is_other_disk(host, i, &request);
    if (there)
        known->had_disks[i] = seen;
    if (!request.engine.version)
        request.engine.version = hf_disk_use_data_version(host, i);
    const struct hf_engine_driver *engine = hf_engine_driver_find(request.engine.type);
    bool installed = !engine || !engine->is_installed || engine->is_installed(&request);
    return (uint8_t)((seen ? 0 : HF_LACKS_DISK) | (installed ? 0 : HF_LACKS_SERVER) |
                     hf_disk_use_obstacles(host, i) |
                     (hf_failover_check_failed(host, i) ? HF_LACKS_OTHER : 0));
}

static void submit(struct hf_host *host, uint16_t i, uint8_t what)
{
    struct eligibility *known = HF_STATE(host, eligibility);
    struct hf_event event = {.type = HF_EVENT_LACKS, .lacks = {i, what}};
    event.lacks.what |= known->untrusted[i] ? HF_LACKS_TRUST : 0;
    known->lacks[i] = what;
    known->confirmations[i] = 0;
    hf_host_submit(host, &event);
}

void hf_eligibility_restart(struct hf_host *host, uint16_t i, bool possible)
{
    struct eligibility *known = HF_STATE(host, eligibility);
    uint8_t what = possible ? 0 : HF_LACKS_RESTART;
    if (what != known->lacks[i] && runs_here(host, i))
        submit(host, i, what);
}

void hf_eligibility_trust(struct hf_host *host, uint16_t i, bool trusted)
{
    struct eligibility *known = HF_STATE(host, eligibility);
    known->untrusted[i] = !trusted;
    submit(host, i, known->lacks[i]);
}

/* Whether a change should be submitted now. */
static bool is_confirmed(struct hf_host *host, uint16_t i, uint8_t what)
{
    struct eligibility *known = HF_STATE(host, eligibility);
    if (what == known->lacks[i] || !(what & ~HF_LACKS_OTHER)) {
        known->confirmations[i] = 0;
        return what != known->lacks[i];
    }
    return ++known->confirmations[i] >= CONFIRMATIONS;
}

/* ---- Failed starts ---- */

static void on_observe(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    struct eligibility *known = HF_STATE(host, eligibility);
    struct failed_start *failed = &known->failed_starts[i];
    bool of_start = reply->op == HF_OP_ACQUIRE || reply->op == HF_OP_MOUNT ||
                    reply->op == HF_OP_ADDRESS_UP || reply->op == HF_OP_ENGINE_START;
    known->lacks_any |= reply->op == HF_OP_HEARTBEAT_WATCH && reply->status == HF_DRV_IO;
    if (reply->op == HF_OP_INSPECT && reply->inspect.engine_running &&
        known->lacks[i] != HF_LACKS_RESTART)
        submit(host, i, HF_LACKS_RESTART); /* until its files have been checked */
    if (!of_start || reply->status == HF_DRV_RECOVERS || reply->status == HF_DRV_OK ||
        reply->status == HF_DRV_NEWER)
        return;
    if (reply->status == HF_DRV_NO_DEVICE) {
        /* The periodic check reports a missing disk, and only until the disk appears. */
        known->lacks_any = true;
        return;
    }
    failed->spec = hf_hash_instance_spec(hf_core_state(host->core), i);
    failed->left_s = FAILED_S;
}

/* A failure counts against this node only if another can start the instance. */
static void update_failed_start(struct hf_host *host, uint16_t i, uint8_t missing)
{
    struct eligibility *known = HF_STATE(host, eligibility);
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_instance_state *now = &state->instances[i];
    struct failed_start *failed = &known->failed_starts[i];
    if (!failed->left_s)
        return;
    bool here = now->owner == hf_core_self(host->core), online = now->phase == HF_ONLINE;
    bool nowhere = !failed->counts && (now->phase == HF_STRANDED || now->phase == HF_FAILED);
    bool fixed = here ? online : failed->explained && !missing;
    failed->counts |= online;
    failed->explained = missing != 0;
    if (--failed->left_s == 0 || nowhere || fixed ||
        failed->spec != hf_hash_instance_spec(state, i))
        *failed = (struct failed_start){0};
}

void hf_eligibility_reset(struct hf_host *host, uint16_t i)
{
    struct eligibility *known = HF_STATE(host, eligibility);
    known->failed_starts[i] = (struct failed_start){0};
    if (known->lacks[i] & HF_LACKS_OTHER && !hf_failover_check_failed(host, i))
        submit(host, i, known->lacks[i] & (uint8_t)~HF_LACKS_OTHER);
}

/* ---- Periodic checks ---- */

/* A node stays unfit during a start attempt. Otherwise the core would retry at once. */
static void check_instance(struct hf_host *host, uint16_t i)
{
    struct eligibility *known = HF_STATE(host, eligibility);
    bool runs = runs_here(host, i),
         online = hf_core_state(host->core)->instances[i].phase == HF_ONLINE;
    uint8_t missing = runs ? 0 : lacking(host, i), submitted = known->lacks[i];
    update_failed_start(host, i, missing);
    uint8_t what =
        (uint8_t)(runs ? submitted & (HF_LACKS_RESTART | (online ? 0 : HF_LACKS_OTHER))
                       : missing | (known->failed_starts[i].counts ? HF_LACKS_OTHER : 0));
    known->lacks_any |= !runs && what != 0;
    uint8_t at_once = AT_ONCE | (known->had_disks[i] || is_pathless(host, i) ? HF_LACKS_DISK : 0);
    if (is_confirmed(host, i, what))
        submit(host, i, what);
    else if (what & ~submitted & at_once)
        submit(host, i, submitted | (what & at_once));
}

static void on_tick(struct hf_host *host)
{
    struct eligibility *known = HF_STATE(host, eligibility);
    const struct hf_state *state = hf_core_state(host->core);
    bool all = known->lacks_any || known->ticks++ % EVERY_TICKS == 0;
    known->lacks_any = false;
    if (known->had_version != state->config_version) /* new disks can appear late */
        memset(known->had_disks, 0, sizeof(known->had_disks));
    known->had_version = state->config_version;
    for (uint16_t i = 0; i < state->instance_end; i++)
        if (all || known->failed_starts[i].left_s || hf_failover_check_failed(host, i) ||
            hf_disk_use_obstacles(host, i) || is_pathless(host, i))
            check_instance(host, i);
}

const struct hf_module hf_eligibility_module = {
    .size = sizeof(struct eligibility),
    .tick = on_tick,
    .observe = on_observe,
};
