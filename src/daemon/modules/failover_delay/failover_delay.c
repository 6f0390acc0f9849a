/*
 * failover_delay.c - feeds the rule of core/patience.h, and tells the core what comes of it.
 *
 * Happy path: the clock is looked at four times a second; on a virtual machine twice, and the steal
 * time once; a pause is kept in the file `pauses`. Each second the patience of what runs here
 * follows these and its expected recovery. Only time in which the daemon slept counts: its own
 * work, or a call that hangs, is no pause of the computer. Failure modes: the file cannot be read
 * or written, or is not synced before a power cut - pauses are learned anew.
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

struct hf_patient {

    struct hf_host *host;
    uv_timer_t look;
    char path[HF_PATH_MAX + 8];
    int stat_fd;       /* -1 = no hypervisor steals from it, or that is not told */
    uint64_t slept_ms; /* by the last look */
    struct hf_steal steal;
    struct hf_pauses pauses;
    struct hf_pause longest;
    uint16_t bound_ms;                   /* by stated recovery times; HF_PATIENCE_MAX_MS = none */
    uint8_t grounds[HF_INSTANCES_MAX];   /* as they were told */
    uint32_t costs_ms[HF_INSTANCES_MAX]; /* the newest, while it serves here */
};

static void saved(void *user, int rc)
{
    (void)user;
    if (rc < 0)
        hf_log("cannot save the history of host pauses; after holdfastd restarts, the automatic "
               "failover delay will not account for this pause");
}

static void note(struct hf_patient *patient, uint32_t ms, const char *sign)
{
    char text[HF_PAUSES_TEXT];
    if (!hf_pauses_add(&patient->pauses, hf_wall_ms(), ms))
        return;
    hf_log("this host was paused for up to %u ms (detected from %s)", ms, sign);
    hf_pauses_write(&patient->pauses, text);
    hf_host_persist(patient->host, patient->path, text, 0600, saved, NULL);
}

/* In the loop, or suspended with its computer. */
static uint64_t slept_ms(struct hf_host *host)
{
    uint64_t awake_ms = hf_monotonic_ms();
    return uv_metrics_idle_time(hf_host_loop(host)) / 1000000 + hf_boottime_ms() - awake_ms;
}

static void look_at_clock(uv_timer_t *timer)
{
    struct hf_patient *patient = timer->data;
    uint64_t before_ms = patient->slept_ms;
    hf_round_keep_beat(timer, look_at_clock);
    patient->slept_ms = slept_ms(patient->host);
    if (patient->slept_ms > before_ms)
        note(patient, hf_pause_of_sleep(patient->slept_ms - before_ms, uv_timer_get_repeat(timer)),
             "the clock");
}

static void look_at_steal(struct hf_patient *patient)
{
    static char stat[HF_PAUSES_CPUS * 96];
    ssize_t n = patient->stat_fd < 0 ? 0 : pread(patient->stat_fd, stat, sizeof(stat) - 1, 0);
    if (n <= 0)
        return;
    stat[n] = '\0';
    note(patient, hf_pause_of_steal(&patient->steal, stat, sysconf(_SC_CLK_TCK)), "CPU steal time");
}

/* Of takeover and start. */
static uint64_t measured_ms(const struct hf_recovery_estimate *expected)
{
    return (expected->takeover_samples ? expected->takeover_ms : 0) +
           (expected->start_samples ? expected->start_ms : 0);
}

/* What clients would wait for once a takeover has begun. Of a database only what was measured
 * counts: the model's defaults would make an idle one look dear. Of others: their last start.
 * While a probe cannot tell the log, what was known last counts. No writer waits for a copy that is
 * not required, and its patience would hold for all that its node runs. */
static uint64_t cost_ms(const struct hf_patient *patient, uint16_t i)
{
    struct hf_host *host = patient->host;
    const struct hf_state *state = hf_core_state(host->core);
    struct hf_recovery_estimate expected;
    if (hf_copy_acts_as(state, i) == HF_COPY_FOLLOWS &&
        !state->spec.instances[hf_copy_root(state, i)].copies.required)
        return 0;
    if (!(hf_engine(state->spec.instances[i].engine.type)->is & HF_IS_PACED))
        return state->instances[i].takeover.timings[HF_TIMING_ENGINE];
    if (!hf_recovery_now(host, i, &expected))
        return patient->costs_ms[i];
    return expected.total_ms - expected.detect_ms - expected.takeover_ms - expected.start_ms +
           measured_ms(&expected);
}

static struct hf_patience_case machine_of(const struct hf_patient *patient)
{
    struct hf_host *host = patient->host;
    const struct hf_cluster_spec *cluster = &hf_core_state(host->core)->spec.cluster;
    struct hf_patience_case of = {.stated = cluster->patience_stated,
                                  .stated_ms = cluster->patience_ms,
                                  .is_virtual = host->is_virtual,
                                  .heartbeat_ms = cluster->heartbeat_ms};
    for (unsigned k = 0; k < HF_PAUSES_KEPT; k++)
        of.seen_ms[k] = patient->pauses.kept[k].ms;
    return of;
}

uint16_t hf_failover_delay_at_target(struct hf_host *host, struct hf_target_ask *ask)
{
    struct hf_patient *patient = HF_STATE(host, failover_delay);
    struct hf_patience_case of = machine_of(patient);
    of.cost_ms = measured_ms(&ask->expected);
    return hf_target_await(ask, &of);
}

/* The patience that an instance's stated time leaves to those that it would wait for. */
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

/* False: it does not serve here. */
static bool case_of(const struct hf_patient *patient, uint16_t i, struct hf_patience_case *ret)
{
    struct hf_local_view here;
    hf_core_local_view(patient->host->core, i, &here);
    *ret = machine_of(patient);
    ret->bounded = patient->bound_ms < HF_PATIENCE_MAX_MS;
    ret->bound_ms = patient->bound_ms;
    ret->key_renewal = hf_key_renewal_switching(patient->host);
    if (here.phase == HF_ONLINE)
        ret->cost_ms = cost_ms(patient, i);
    return here.phase == HF_ONLINE;
}

/* Also of what is starting here: its first report has a patience then. */
static bool follow(struct hf_patient *patient, uint16_t i, uint16_t *longest_ms)
{
    struct hf_patience_case of;
    struct hf_local_view here;
    bool serves = case_of(patient, i, &of);
    struct hf_patience now = hf_patience_of(&of);
    hf_core_local_view(patient->host->core, i, &here);
    uint8_t ground = serves ? (uint8_t)(now.ground + 1) : 0;
    bool news = ground != patient->grounds[i] || (serves && now.ms != here.patience_ms);
    if (serves && now.ms > *longest_ms)
        *longest_ms = now.ms;
    patient->grounds[i] = ground;
    patient->costs_ms[i] = of.cost_ms < UINT32_MAX ? (uint32_t)of.cost_ms : UINT32_MAX;
    struct hf_event event = {.type = HF_EVENT_PATIENCE, .patience = {i, now.ms}};
    if (now.ms != here.patience_ms && (serves || here.acquired || here.engine_up))
        hf_host_submit(patient->host, &event);
    return news;
}

static void on_tick(struct hf_host *host)
{
    struct hf_patient *patient = HF_STATE(host, failover_delay);
    const struct hf_state *state = hf_core_state(host->core);
    uint64_t before_ms = patient->longest.wall_ms;
    look_at_steal(patient);
    patient->longest = hf_pauses_recent(&patient->pauses, hf_wall_ms());
    bool news = patient->longest.wall_ms != before_ms;
    uint16_t longest_ms = 0;
    patient->bound_ms = bound_ms(host);
    for (uint16_t i = 0; i < state->instance_end; i++)
        if (state->spec.instances[i].name[0])
            news |= follow(patient, i, &longest_ms);
    hf_recovery_set_delay(host, longest_ms);
    if (news)
        hf_report_changed(host);
}

/* "of" has, by instance: [delay in ms, enum hf_patience_ground, cost in ms]. */
static json_t *delays_json(const struct hf_patient *patient)
{
    const struct hf_state *state = hf_core_state(patient->host->core);
    json_t *all = json_object();
    for (uint16_t i = 0; i < state->instance_end; i++) {
        struct hf_patience_case of;
        if (!state->spec.instances[i].name[0] || !case_of(patient, i, &of))
            continue;
        struct hf_patience now = hf_patience_of(&of);
        (void)json_object_set_new(
            all, state->spec.instances[i].name,
            json_pack("[i, i, I]", (int)now.ms, (int)now.ground, (json_int_t)of.cost_ms));
    }
    return json_pack("{s:b, s:I, s:I, s:o}", "virtual", patient->host->is_virtual, "pause_ms",
                     (json_int_t)patient->longest.ms, "pause_time_ms",
                     (json_int_t)patient->longest.wall_ms, "of", all);
}

static int on_open(struct hf_host *host)
{
    struct hf_patient *patient = HF_STATE(host, failover_delay);
    char text[HF_PAUSES_TEXT];

    patient->bound_ms = HF_PATIENCE_MAX_MS;
    (void)snprintf(patient->path, sizeof(patient->path), "%s/pauses", host->state_dir);
    (void)hf_file_text(patient->path, text, sizeof(text));
    hf_pauses_read(&patient->pauses, text);
    patient->look.data = patient;
    patient->stat_fd = host->is_virtual ? open("/proc/stat", O_RDONLY | O_CLOEXEC) : -1;
    (void)uv_loop_configure(hf_host_loop(host), UV_METRICS_IDLE_TIME);
    patient->slept_ms = slept_ms(host);
    (void)uv_timer_init(hf_host_loop(host), &patient->look);
    uint64_t look_ms = host->is_virtual ? HF_PAUSES_VIRTUAL_LOOK_MS : HF_PAUSES_LOOK_MS;
    (void)uv_timer_start(&patient->look, look_at_clock, look_ms, look_ms);
    return 0;
}

static void on_close(struct hf_host *host)
{
    struct hf_patient *patient = HF_STATE(host, failover_delay);

    if (patient->stat_fd >= 0)
        (void)close(patient->stat_fd);
    uv_close((uv_handle_t *)&patient->look, NULL);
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
    struct hf_patient *patient = HF_STATE(host, failover_delay);
    (void)json_object_set_new(report, "patience_ms", json_integer(pause_ms(host)));
    (void)json_object_set_new(report, "patience", delays_json(patient));
}

const struct hf_module hf_failover_delay_module = {
    .size = sizeof(struct hf_patient),
    .open = on_open,
    .close = on_close,
    .tick = on_tick,
    .prepare = on_prepare,
    .report = on_report,
};
