/*
 * recovery.c - collects failover measurements for measure/recovery_model.h.
 *
 * When an instance comes online, the replayed log size, start time and takeover time are saved in
 * the journal as one sample. Every member records the takeover time after a node failure. Only the
 * new owner knows the replay rate, and reports it. Probes supply the size of the log that a
 * recovery would replay now. The model's defaults replace missing or unreadable samples.
 */
#include "daemon/modules/recovery/recovery.h"

#include <string.h>

#include "core/owners.h"
#include "daemon/journal/journal.h"
#include "daemon/measure/replays.h"
#include "daemon/measure/takeover_time.h"
#include "daemon/module/system.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/recovery_work/recovery_work.h"
#include "daemon/modules/replica_stats/replica_stats.h"
#include "daemon/words/group.h"
#include "driver/heartbeat/rules.h"
#include "group/corosync_conf.h"

#define REPORT_S 10u
#define PROMOTION_MS 300u /* assumed until a promotion has been measured */
#define BACKLOG_MS 1000U
#define TIEBREAK_MS 2000u /* beyond quorum_loss_stop; see core/tiebreak.h */

struct hf_recoveries {
    struct hf_host *host;
    unsigned seconds;
    bool sampled;                           /* a log has changed since the last tick */
    uint64_t reported_ms[HF_INSTANCES_MAX]; /* 0 = unknown */
    size_t count;
    struct hf_recovery_sample samples[HF_RECOVERY_KEPT]; /* the newest last */
    struct hf_recovery_now now[HF_INSTANCES_MAX];
    bool hidden[HF_INSTANCES_MAX]; /* a storage layer hides the disk heartbeat */
    uint16_t patience_ms;          /* longest failover delay on this node */
    uint64_t config_version;
};

static void add(struct hf_recoveries *all, const struct hf_recovery_sample *sample)
{
    if (all->count == HF_RECOVERY_KEPT)
        memmove(all->samples, all->samples + 1, --all->count * sizeof(*sample));
    all->samples[all->count++] = *sample;
}

static void loaded(void *user, const struct hf_recovery_sample *sample)
{
    add(user, sample);
}

static int on_open(struct hf_host *host)
{
    struct hf_recoveries *all = HF_STATE(host, recovery);
    struct hf_error error = {""};
    if (hf_journal_load_recoveries(host->state_dir, loaded, all, &error) < 0)
        hf_log_warning("%s; using default recovery time estimates", error.text);
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
        all->now[i].log_bytes = HF_RECOVERY_UNKNOWN;
    return 0;
}

static uint64_t known(const struct hf_driver_reply *reply)
{
    return reply->log_known ? reply->log_bytes : HF_RECOVERY_UNKNOWN;
}

static void on_observe(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    struct hf_recoveries *all = HF_STATE(host, recovery);
    struct hf_recovery_now *now = &all->now[instance];
    if (reply->status != HF_DRV_OK)
        return;
    if (reply->op == HF_OP_HEARTBEAT)
        all->hidden[instance] = !reply->heartbeat.place;
    if (reply->op == HF_OP_ENGINE_PROBE && hf_recovery_has_moved(now->log_bytes, known(reply)))
        hf_report_changed(host);
    if (reply->op == HF_OP_ENGINE_PROBE)
        now->log_bytes = known(reply);
    all->sampled |= reply->op == HF_OP_ENGINE_PROBE && reply->probe.is_sample;
    if (reply->op != HF_OP_ENGINE_START || reply->more)
        return;
    struct hf_local_view here;
    hf_core_local_view(host->core, instance, &here);
    *now = (struct hf_recovery_now){here.generation, known(reply), reply->took_ms,
                                    HF_RECOVERY_UNKNOWN};
    hf_report_changed(host);
}

/* The replay time that the previous owner would have calculated, or 0. */
static uint64_t calculated_ms(struct hf_host *host, uint16_t i, uint64_t log_bytes)
{
    const struct hf_past_told *reported = &hf_report_past(host)->told[i][0];
    if (log_bytes == HF_RECOVERY_UNKNOWN || !reported->calculated_rate ||
        strcmp(reported->name, hf_core_state(host->core)->spec.instances[i].name) != 0)
        return 0;
    return log_bytes * 1000 / reported->calculated_rate;
}

static void record_sample(struct hf_host *host, const struct hf_history_record *record)
{
    struct hf_recoveries *all = HF_STATE(host, recovery);
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_instance_state *instance = &state->instances[record->instance];
    struct hf_recovery_now *now = &all->now[record->instance];
    bool here = instance->owner == hf_core_self(host->core) && now->generation != 0 &&
                now->generation == record->generation;
    struct hf_recovery_sample sample = {
        .wall_ms = record->wall_ms,
        .log_bytes = here ? now->replayed : HF_RECOVERY_UNKNOWN,
        .engine_ms = here ? now->engine_ms : HF_RECOVERY_UNKNOWN,
        .takeover_ms = hf_takeover_time_ms(state, record->instance, record->number),
    };
    sample.calculated_ms = calculated_ms(host, record->instance, sample.log_bytes);
    memcpy(sample.instance, state->spec.instances[record->instance].name, sizeof(sample.instance));
    now->generation = 0; /* record each start once */
    if (sample.log_bytes == HF_RECOVERY_UNKNOWN && sample.takeover_ms == HF_RECOVERY_UNKNOWN)
        return;
    add(all, &sample);
    hf_journal_recovery(hf_host_journal(host), &sample);
    if (hf_recovery_tells_rate(&sample))
        hf_report_changed(host);
}

static void on_history(struct hf_host *host, const struct hf_history_record *record)
{
    if (record->type == HF_CHANGE_PHASE && record->phase == HF_ONLINE &&
        record->instance < HF_INSTANCES_MAX &&
        !hf_is_member(hf_core_state(host->core), record->instance))
        record_sample(host, record);
}

/* Whether the failover target can read the heartbeats that it needs. Before it powers the owner
 * off, it needs those of all the owner's instances. */
static bool has_heartbeat(struct hf_host *host, uint16_t instance)
{
    const struct hf_recoveries *all = HF_STATE(host, recovery);
    const struct hf_state *state = hf_core_state(host->core);
    bool alone = hf_spec_reserves(&state->spec, instance);
    for (uint16_t i = 0; !alone && i < state->instance_end; i++)
        if (all->hidden[i] && state->instances[i].owner == state->instances[instance].owner)
            return false;
    return !all->hidden[instance];
}

/* On NFS without a fence agent, a takeover waits for the owner's watchdog. */
static void add_watchdog_wait(const struct hf_spec *spec, uint16_t instance,
                              struct hf_recovery_estimate *estimate)
{
    uint64_t wait_ms = (uint64_t)spec->cluster.quorum_loss_stop_ms + spec->cluster.watchdog_ms +
                       HF_FENCE_MARGIN_MS;
    if (!hf_spec_uses_nfs(&spec->instances[instance]) || spec->cluster.agent_count ||
        estimate->takeover_samples)
        return;
    estimate->takeover_ms += wait_ms;
    estimate->total_ms += wait_ms;
}

/* Time to detect the owner's failure. A failover target that watches the disk can be faster. */
static uint64_t detect_ms(struct hf_host *host, uint16_t instance, uint16_t pause_ms)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_spec *spec = &state->spec;
    bool early =
        hf_spec_reserves(spec, instance) || state->instances[instance].heir != HF_NODE_NONE;
    uint32_t ring_ms = hf_corosync_detect_ms(spec->cluster.token_ms, spec->cluster.consensus_ms);
    uint32_t interval_ms = spec->cluster.heartbeat_ms;
    uint64_t disk_ms = hf_heartbeat_patience_ms(interval_ms, pause_ms, 0);
    if (hf_copy_is_replicated(state, instance))
        return pause_ms && disk_ms > ring_ms ? disk_ms : ring_ms;
    ring_ms += pause_ms ? (uint32_t)disk_ms : 0; /* core/await.c */
    return interval_ms && disk_ms < ring_ms && early && has_heartbeat(host, instance) ? disk_ms
                                                                                      : ring_ms;
}

bool hf_recovery_waits_for_all(const struct hf_spec *spec, uint16_t instance)
{
    return !hf_spec_reserves(spec, instance) || !spec->cluster.heartbeat_ms;
}

static bool fenced_alike(const void *spec, const char *one, const char *other)
{
    uint16_t i = hf_spec_find_instance(spec, one), k = hf_spec_find_instance(spec, other);
    return k != HF_INSTANCE_NONE && hf_spec_reserves(spec, i) == hf_spec_reserves(spec, k);
}

static bool same_engine(const void *user, const char *one, const char *other)
{
    const struct hf_spec *spec = user;
    if (strcmp(one, other) == 0)
        return true;
    uint16_t i = hf_spec_find_instance(spec, one), k = hf_spec_find_instance(spec, other);
    return k != HF_INSTANCE_NONE &&
           spec->instances[i].engine.type == spec->instances[k].engine.type;
}

static const char *engine_of(const void *user, const char *instance)
{
    const struct hf_spec *spec = user;
    uint16_t i = hf_spec_find_instance(spec, instance);
    return i == HF_INSTANCE_NONE ? NULL : hf_engine(spec->instances[i].engine.type)->word;
}

static struct hf_recovery_past past_of(struct hf_host *host)
{
    struct hf_recoveries *all = HF_STATE(host, recovery);
    return (struct hf_recovery_past){all->samples, all->count, fenced_alike, same_engine,
                                     &hf_core_state(host->core)->spec};
}

static uint8_t next_of(const struct hf_state *state, uint16_t instance)
{
    uint8_t heir = state->instances[instance].heir;
    return heir != HF_NODE_NONE ? heir : hf_owners_next(state, instance);
}

/* A replicated instance fails over by a promotion, which needs no crash recovery. */
static struct hf_recovery_estimate expect_promotion(struct hf_host *host, uint16_t primary,
                                                    uint16_t patience_ms)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_takeover *last = &state->instances[primary].takeover;
    bool measured = last->choice.code == HF_REASON_PROMOTED_IN_PLACE && last->online_ms;
    uint64_t promotion_ms = PROMOTION_MS;
    /* A much longer promotion mostly applied a backlog, which says nothing about the next one. */
    if (measured && last->timings[HF_TIMING_TOTAL] < BACKLOG_MS)
        promotion_ms = last->timings[HF_TIMING_TOTAL];
    promotion_ms += hf_engine(state->spec.instances[primary].engine.type)->detach_ms +
                    hf_replica_stats_backlog_ms(host, primary);
    struct hf_recovery_estimate expected = {.rate = HF_RECOVERY_RATE,
                                            .detect_ms = detect_ms(host, primary, patience_ms),
                                            .takeover_ms = promotion_ms,
                                            .patience_ms = patience_ms};
    if (expected.detect_ms < HF_STALL_MS &&
        hf_core_waits_longer(host->core, hf_core_self(host->core)))
        expected.detect_ms = HF_STALL_MS;
    if (__builtin_popcountll(hf_state_voters(state)) == 2 && !hf_state_on_witness(state))
        expected.detect_ms += state->spec.cluster.quorum_loss_stop_ms + TIEBREAK_MS;
    expected.total_ms = expected.detect_ms + expected.takeover_ms;
    return expected;
}

bool hf_recovery_now(struct hf_host *host, uint16_t instance, struct hf_recovery_estimate *ret)
{
    struct hf_recoveries *all = HF_STATE(host, recovery);
    const struct hf_state *state = hf_core_state(host->core);

    uint64_t log_bytes = all->now[instance].log_bytes;
    struct hf_local_view here;
    hf_core_local_view(host->core, instance, &here);
    if (hf_is_member(state, instance)) {
        *ret = expect_promotion(host, instance, all->patience_ms);
        return here.phase == HF_ONLINE && !hf_is_replica_member(state, instance);
    }
    if (here.phase != HF_ONLINE || log_bytes == HF_RECOVERY_UNKNOWN)
        return false;
    const struct hf_instance_spec *spec = &state->spec.instances[instance];
    const struct hf_recovery_past past = past_of(host);
    bool longer =
        all->patience_ms > here.patience_ms && hf_recovery_waits_for_all(&state->spec, instance);
    uint16_t patience_ms = longer ? all->patience_ms : here.patience_ms;
    hf_recovery_expect(&past, spec->name, log_bytes, detect_ms(host, instance, patience_ms), ret);
    add_watchdog_wait(&state->spec, instance, ret);
    ret->patience_ms = patience_ms;
    ret->others_ms = (uint16_t)(patience_ms - here.patience_ms);
    hf_replays_choose(hf_report_all(host), next_of(state, instance), spec->name,
                      hf_engine(spec->engine.type)->word, ret);
    hf_recovery_work_apply(host, instance, ret);
    return true;
}

static uint64_t expected_ms(struct hf_host *host, uint16_t instance)
{
    struct hf_recovery_estimate expected;
    return hf_recovery_now(host, instance, &expected) ? expected.total_ms : 0;
}

static void on_tick(struct hf_host *host)
{
    struct hf_recoveries *all = HF_STATE(host, recovery);
    const struct hf_state *state = hf_core_state(host->core);
    if (all->config_version != state->config_version)
        hf_report_changed(host); /* the timings are part of the estimate */
    all->config_version = state->config_version;
    bool due = all->seconds++ % REPORT_S == 0 || all->sampled;
    all->sampled = false;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (!due && !hf_is_member(state, i)) /* a replica's backlog can grow at any moment */
            continue;
        uint64_t now = expected_ms(host, i), before = all->reported_ms[i];
        if (!now != !before || (now > before ? now - before : before - now) > before / 8 + 100)
            hf_report_changed(host);
    }
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct hf_recoveries *all = HF_STATE(host, recovery);
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_recovery_past past = past_of(host);
    json_t *times = json_object(), *detection = json_object();
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const char *name = state->spec.instances[i].name;
        struct hf_recovery_estimate expected = {0};
        all->reported_ms[i] = hf_recovery_now(host, i, &expected) ? expected.total_ms : 0;
        if (!all->reported_ms[i])
            continue;
        (void)json_object_set_new(times, name, json_integer((json_int_t)expected.total_ms));
        (void)json_object_set_new(detection, name, json_integer((json_int_t)expected.detect_ms));
    }
    (void)json_object_set_new(report, "detection", detection);
    (void)json_object_set_new(report, "recovery", times);
    (void)json_object_set_new(report, HF_REPLAYS_NOTE, hf_replays_json(&past, engine_of));
}

static bool estimate(void *host, uint16_t instance, struct hf_recovery_estimate *ret)
{
    return hf_recovery_now(host, instance, ret);
}

static void on_describe(struct hf_host *host, struct hf_status_input *input)
{
    (void)host;
    input->recovery = estimate;
}

struct hf_recovery_now *hf_recovery_of(struct hf_host *host, uint16_t instance)
{
    struct hf_recoveries *all = HF_STATE(host, recovery);
    return &all->now[instance];
}

void hf_recovery_set_delay(struct hf_host *host, uint16_t longest_ms)
{
    struct hf_recoveries *all = HF_STATE(host, recovery);
    all->patience_ms = longest_ms;
}

const struct hf_module hf_recovery_module = {
    .size = sizeof(struct hf_recoveries),
    .open = on_open,
    .tick = on_tick,
    .history = on_history,
    .observe = on_observe,
    .report = on_report,
    .describe = on_describe,
};
