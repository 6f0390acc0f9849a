/*
 * failover_delay.c - detects host pauses and computes the failover delay (core/patience.h).
 *
 * The clock is sampled four times a second. A virtual machine samples it twice, and steal time
 * once. Only idle time counts, so a busy or blocked daemon is not mistaken for a pause. Each
 * second, the core gets a delay based on the pauses and the expected recovery time. Pauses are
 * saved in the file `pauses`, and are learned again if it is lost.
 */
#include "daemon/modules/failover_delay/failover_delay.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "core/patience.h"
#include "daemon/measure/pauses.h"
#include "daemon/measure/recovery_target.h"
#include "daemon/module/round.h"
#include "daemon/module/system.h"
#include "daemon/modules/key_renewal/key_renewal.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/recovery/recovery.h"
#include "driver/heartbeat/rules.h"

_Static_assert(HF_PAUSES_KEPT == HF_PATIENCE_SEEN, "the rule hears of all");
_Static_assert(HF_PATIENCE_VIRTUAL_MS == HF_HEARTBEAT_VIRTUAL_PAUSE_MS &&
                   HF_PATIENCE_INTERVALS == HF_HEARTBEAT_INTERVALS,
               "the next in line is no more patient than the rule");

#define BOUND_STEP_MS 100u /* each change of a delay is a cluster message */

struct delays {
    struct hf_host *host;
    uv_timer_t timer;
    char path[HF_PATH_MAX + 8];
    int stat_fd;       /* /proc/stat; -1 = no steal time */
    uint64_t slept_ms; /* at the last sample */
    struct hf_steal steal;
    struct hf_pauses pauses;
    struct hf_pause longest;
    uint16_t bound_ms;                   /* from recovery.within, or HF_PATIENCE_MAX_MS */
    uint8_t reasons[HF_INSTANCES_MAX];   /* as last reported */
    uint32_t costs_ms[HF_INSTANCES_MAX]; /* latest value while online here */
};

static void saved(void *user, int rc)
{
    (void)user;
    if (rc < 0)
        hf_log_warning(
            "cannot save the history of host pauses; after holdfastd restarts, the automatic "
            "failover delay will not account for this pause");
}

static void record_pause(struct delays *delays, uint32_t ms, const char *source)
{
    char text[HF_PAUSES_TEXT];
    if (!hf_pauses_add(&delays->pauses, hf_wall_ms(), ms))
        return;
    hf_log_warning("this host was paused for up to %u ms (detected from %s)", ms, source);
    hf_pauses_write(&delays->pauses, text);
    hf_host_persist(delays->host, delays->path, text, 0600, saved, NULL);
}

/* Time spent idle in the event loop or suspended. */
static uint64_t slept_ms(struct hf_host *host)
{
    uint64_t awake_ms = hf_monotonic_ms();
    return uv_metrics_idle_time(hf_host_loop(host)) / 1000000 + hf_boottime_ms() - awake_ms;
}

static void sample_clock(uv_timer_t *timer)
{
    struct delays *delays = timer->data;
    uint64_t before_ms = delays->slept_ms;
    hf_round_keep_beat(timer, sample_clock);
    delays->slept_ms = slept_ms(delays->host);
    if (delays->slept_ms > before_ms)
        record_pause(delays,
                     hf_pause_of_sleep(delays->slept_ms - before_ms, uv_timer_get_repeat(timer)),
                     "the clock");
}

static void sample_steal(struct delays *delays)
{
    static char stat[HF_PAUSES_CPUS * 96];
    ssize_t n = delays->stat_fd < 0 ? 0 : pread(delays->stat_fd, stat, sizeof(stat) - 1, 0);
    if (n <= 0)
        return;
    stat[n] = '\0';
    record_pause(delays, hf_pause_of_steal(&delays->steal, stat, sysconf(_SC_CLK_TCK)),
                 "CPU steal time");
}

/* The measured part of the takeover and start times. */
static uint64_t measured_ms(const struct hf_recovery_estimate *expected)
{
    return (expected->takeover_samples ? expected->takeover_ms : 0) +
           (expected->start_samples ? expected->start_ms : 0);
}

/*
 * The expected downtime once a failover has begun. Databases use only measurements, because the
 * model's defaults overestimate an idle one, and keep the last value while the log size is unknown.
 * Other instances use their last start time. An optional replica costs nothing: no writer waits for
 * it, and its delay would apply to everything on its node.
 */
static uint64_t cost_ms(const struct delays *delays, uint16_t i)
{
    struct hf_host *host = delays->host;
    const struct hf_state *state = hf_core_state(host->core);
    struct hf_recovery_estimate expected;
    if (hf_copy_acts_as(state, i) == HF_COPY_FOLLOWS &&
        (!state->spec.instances[hf_copy_root(state, i)].copies.required ||
         !hf_copy_may_be_awaited(state, i)))
        return 0;
    if (!(hf_engine(state->spec.instances[i].engine.type)->is & HF_IS_PACED))
        return state->instances[i].takeover.timings[HF_TIMING_ENGINE];
    if (!hf_recovery_now(host, i, &expected))
        return delays->costs_ms[i];
    return expected.total_ms - expected.detect_ms - expected.takeover_ms - expected.start_ms +
           measured_ms(&expected);
}

static struct hf_patience_case machine_of(const struct delays *delays)
{
    struct hf_host *host = delays->host;
    const struct hf_cluster_spec *cluster = &hf_core_state(host->core)->spec.cluster;
    struct hf_patience_case of = {.stated = cluster->patience_stated,
                                  .stated_ms = cluster->patience_ms,
                                  .is_virtual = host->is_virtual,
                                  .heartbeat_ms = cluster->heartbeat_ms};
    for (unsigned k = 0; k < HF_PAUSES_KEPT; k++)
        of.seen_ms[k] = delays->pauses.kept[k].ms;
    return of;
}

uint16_t hf_failover_delay_at_target(struct hf_host *host, struct hf_target_ask *ask)
{
    struct delays *delays = HF_STATE(host, failover_delay);
    struct hf_patience_case of = machine_of(delays);
    of.cost_ms = measured_ms(&ask->expected);
    return hf_target_await(ask, &of);
}

/* The longest delay that this instance's recovery.within allows the others on its node. */
static uint32_t allows_ms(struct hf_host *host, uint16_t i)
{
    const struct hf_state *state = hf_core_state(host->core);
    struct hf_target_ask ask = {.within_ms = state->spec.instances[i].recovery.within_ms};
    if (!state->spec.instances[i].name[0] || !ask.within_ms ||
        ask.within_ms == HF_WITHIN_UNLIMITED ||
        state->instances[i].owner != hf_core_self(host->core) ||
        !hf_recovery_waits_for_all(&state->spec, i) || hf_copy_acts_as(state, i) == HF_COPY_FOLLOWS)
        return HF_PATIENCE_MAX_MS;
    uint32_t ms = hf_recovery_now(host, i, &ask.expected) ? hf_failover_delay_at_target(host, &ask)
                                                          : UINT32_MAX;
    return ms < ask.within_ms / 2 ? ms : ask.within_ms / 2;
}

static uint16_t bound_ms(struct hf_host *host)
{
    uint32_t least_ms = HF_PATIENCE_MAX_MS;
    for (uint16_t i = 0; i < hf_core_state(host->core)->instance_end; i++) {
        uint32_t ms = allows_ms(host, i);
        least_ms = ms < least_ms ? ms : least_ms;
    }
    return (uint16_t)least_ms;
}

/* The longest delay that the instance's own recovery time target allows now. */
static uint16_t own_bound_ms(const struct delays *delays, uint16_t i)
{
    const struct hf_state *state = hf_core_state(delays->host->core);
    const struct hf_instance_spec *spec = &state->spec.instances[i];
    uint32_t within_ms = spec->recovery.within_ms ? spec->recovery.within_ms : HF_TARGET_DEFAULT_MS;
    struct hf_recovery_estimate expected;
    if (within_ms == HF_WITHIN_UNLIMITED || !(hf_engine(spec->engine.type)->is & HF_IS_PACED) ||
        hf_spec_is_member(spec) || hf_copy_acts_as(state, i) == HF_COPY_FOLLOWS)
        return delays->bound_ms;
    if (!hf_recovery_now(delays->host, i, &expected))
        expected = (struct hf_recovery_estimate){.total_ms = delays->costs_ms[i]};
    uint64_t ms = hf_target_delay_ms(within_ms, &expected) / BOUND_STEP_MS * BOUND_STEP_MS;
    return ms < delays->bound_ms ? (uint16_t)ms : delays->bound_ms;
}

/* Returns whether the instance is online here. */
static bool case_of(const struct delays *delays, uint16_t i, struct hf_patience_case *ret)
{
    struct hf_local_view here;
    hf_core_local_view(delays->host->core, i, &here);
    *ret = machine_of(delays);
    ret->bound_ms = here.phase == HF_ONLINE ? own_bound_ms(delays, i) : delays->bound_ms;
    ret->bounded = ret->bound_ms < HF_PATIENCE_MAX_MS;
    ret->key_renewal = hf_key_renewal_switching(delays->host);
    if (here.phase == HF_ONLINE)
        ret->cost_ms = cost_ms(delays, i);
    return here.phase == HF_ONLINE;
}

/* Includes starting instances, so that their first report has a delay. */
static bool update_delay(struct delays *delays, uint16_t i, uint16_t *longest_ms)
{
    struct hf_patience_case of;
    struct hf_local_view here;
    bool serves = case_of(delays, i, &of);
    struct hf_patience now = hf_patience_of(&of);
    hf_core_local_view(delays->host->core, i, &here);
    uint8_t ground = serves ? (uint8_t)(now.ground + 1) : 0;
    bool changed = ground != delays->reasons[i] || (serves && now.ms != here.patience_ms);
    if (serves && now.ms > *longest_ms)
        *longest_ms = now.ms;
    delays->reasons[i] = ground;
    delays->costs_ms[i] = of.cost_ms < UINT32_MAX ? (uint32_t)of.cost_ms : UINT32_MAX;
    struct hf_event event = {.type = HF_EVENT_PATIENCE, .patience = {i, now.ms}};
    if (now.ms != here.patience_ms && (serves || here.acquired || here.engine_up))
        hf_host_submit(delays->host, &event);
    return changed;
}

static void on_tick(struct hf_host *host)
{
    struct delays *delays = HF_STATE(host, failover_delay);
    const struct hf_state *state = hf_core_state(host->core);
    uint64_t before_ms = delays->longest.wall_ms;
    sample_steal(delays);
    delays->longest = hf_pauses_recent(&delays->pauses, hf_wall_ms());
    bool changed = delays->longest.wall_ms != before_ms;
    uint16_t longest_ms = 0;
    delays->bound_ms = bound_ms(host);
    for (uint16_t i = 0; i < state->instance_end; i++)
        if (state->spec.instances[i].name[0])
            changed |= update_delay(delays, i, &longest_ms);
    hf_recovery_set_delay(host, longest_ms);
    if (changed)
        hf_report_changed(host);
}

/* "of" has, by instance: [delay in ms, enum hf_patience_ground, cost in ms]. */
static json_t *delays_json(const struct delays *delays)
{
    const struct hf_state *state = hf_core_state(delays->host->core);
    json_t *all = json_object();
    for (uint16_t i = 0; i < state->instance_end; i++) {
        struct hf_patience_case of;
        if (!state->spec.instances[i].name[0] || !case_of(delays, i, &of))
            continue;
        struct hf_patience now = hf_patience_of(&of);
        (void)json_object_set_new(
            all, state->spec.instances[i].name,
            json_pack("[i, i, I]", (int)now.ms, (int)now.ground, (json_int_t)of.cost_ms));
    }
    return json_pack("{s:b, s:I, s:I, s:o}", "virtual", delays->host->is_virtual, "pause_ms",
                     (json_int_t)delays->longest.ms, "pause_time_ms",
                     (json_int_t)delays->longest.wall_ms, "of", all);
}

static int on_open(struct hf_host *host)
{
    struct delays *delays = HF_STATE(host, failover_delay);
    char text[HF_PAUSES_TEXT];

    delays->bound_ms = HF_PATIENCE_MAX_MS;
    (void)snprintf(delays->path, sizeof(delays->path), "%s/pauses", host->state_dir);
    (void)hf_file_text(delays->path, text, sizeof(text));
    hf_pauses_read(&delays->pauses, text);
    delays->timer.data = delays;
    delays->stat_fd = host->is_virtual ? open("/proc/stat", O_RDONLY | O_CLOEXEC) : -1;
    (void)uv_loop_configure(hf_host_loop(host), UV_METRICS_IDLE_TIME);
    delays->slept_ms = slept_ms(host);
    (void)uv_timer_init(hf_host_loop(host), &delays->timer);
    uint64_t interval_ms = host->is_virtual ? HF_PAUSES_VIRTUAL_LOOK_MS : HF_PAUSES_LOOK_MS;
    (void)uv_timer_start(&delays->timer, sample_clock, interval_ms, interval_ms);
    return 0;
}

static void on_close(struct hf_host *host)
{
    struct delays *delays = HF_STATE(host, failover_delay);
    if (delays->stat_fd >= 0)
        (void)close(delays->stat_fd);
    uv_close((uv_handle_t *)&delays->timer, NULL);
}

/* How long this node can pause without losing its instances. */
static uint16_t pause_ms(struct hf_host *host)
{
    const struct hf_cluster_spec *cluster = &hf_core_state(host->core)->spec.cluster;
    return hf_heartbeat_pause_ms(cluster->patience_stated, cluster->patience_ms, host->is_virtual);
}

static void on_prepare(struct hf_host *host, const struct hf_action *action,
                       struct hf_driver_request *request)
{
    (void)action;
    request->pause_ms = pause_ms(host);
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct delays *delays = HF_STATE(host, failover_delay);
    (void)json_object_set_new(report, "patience_ms", json_integer(pause_ms(host)));
    (void)json_object_set_new(report, "patience", delays_json(delays));
}

const struct hf_module hf_failover_delay_module = {
    .size = sizeof(struct delays),
    .open = on_open,
    .close = on_close,
    .tick = on_tick,
    .prepare = on_prepare,
    .report = on_report,
};
