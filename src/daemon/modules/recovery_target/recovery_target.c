/*
 * recovery_target.c - enforces recovery.within (measure/recovery_target.h).
 *
 * When probes show that the transaction log has grown, a worker sets a limit and polls the server's
 * counters every few seconds. Once the server is idle, its own settings are restored. A failure is
 * logged once, shown by `status` and retried. A server that predates this daemon is asked once for
 * an existing limit, which it keeps until it is idle.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "config/config.h"
#include "daemon/measure/recovery_target.h"
#include "daemon/modules/failover_delay/failover_delay.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/recovery/recovery.h"
#include "daemon/words/reply.h"

#define DEADLINE_MS 20000u
#define STEADY_MS 6000u
#define SLOW_MS 10000u
#define PROBES_A_TIMEOUT 3u

_Static_assert(HF_CONFIG_WITHIN_MS == HF_TARGET_DEFAULT_MS, "files are judged by the same default");

/* A server that is online here. */
struct server {
    struct hf_target target;
    uint64_t id; /* running request; 0 = none */
    uint64_t requested_ms, due_ms;
    uint64_t limit;     /* as last requested */
    bool insists;       /* as last requested */
    bool maybe_limited; /* Holdfast's settings might be active */
    bool adopted;       /* predates this daemon and has not been queried */
    bool failed;        /* how has the error */
    int file_error;     /* errno from the settings file in /run, or 0 */
    bool stuck;         /* Holdfast's settings could not be removed */
    uint32_t means;     /* enum hf_pace_means */
    bool by_itself;     /* from the driver's reply */
    uint32_t reported_permille;
    const char *miss; /* why the target is missed, or NULL */
    char how[HF_DRIVER_TEXT_MAX];
};

struct hf_targets {
    struct hf_host *host;
    uint64_t last_id;
    unsigned processors;
    struct server *server[HF_INSTANCES_MAX];
    uint16_t end; /* highest used slot + 1 */
};

static void end(struct hf_targets *targets, uint16_t instance)
{
    struct server *server = targets->server[instance];
    if (!server)
        return;
    if (server->id)
        hf_host_driver_cancel(targets->host, server->id);
    if (server->limit || server->miss || server->stuck)
        hf_report_changed(targets->host);
    free(server);
    targets->server[instance] = NULL;
}

static const struct hf_instance_spec *spec_of(const struct hf_targets *targets, uint16_t i)
{
    return &hf_core_state(targets->host->core)->spec.instances[i];
}

/* Returns false if the log size is unknown. */
static bool input_of(const struct hf_targets *targets, uint16_t i, struct hf_target_ask *ret)
{
    uint32_t within_ms = spec_of(targets, i)->recovery.within_ms;
    *ret = (struct hf_target_ask){.within_ms = within_ms ? within_ms : HF_TARGET_DEFAULT_MS,
                                  .stated = within_ms != 0,
                                  .processors = targets->processors};
    if (!hf_recovery_now(targets->host, i, &ret->expected))
        return false;
    ret->guessed = !ret->expected.rate_samples && !ret->expected.calculated_rate;
    (void)hf_failover_delay_at_target(targets->host, ret);
    return true;
}

static void use_steady_rate(const struct server *server, struct hf_target_ask *input)
{
    if (server->target.steady_rate)
        input->expected.rate = server->target.steady_rate;
}

static uint32_t interval_ms(const struct server *server)
{
    if (server->failed || !server->limit)
        return SLOW_MS;
    switch ((enum hf_pace_means)server->means) {
    case HF_PACE_SETTINGS: /* each poll opens a session, which costs throughput */
        return server->by_itself && server->target.cost_known && !server->target.over ? STEADY_MS
                                                                                      : 2000;
    case HF_PACE_COMMANDS:
        return 1000;
    case HF_PACE_OWN:
    case HF_PACE_FIXED:
        break;
    }
    return SLOW_MS;
}

static void submit(struct hf_targets *targets, uint16_t i, uint64_t limit, bool insist)
{
    struct server *server = targets->server[i];
    const struct hf_action action = {.step = HF_STEP_PROBE,
                                     .instance = i,
                                     .node = HF_NODE_NONE,
                                     .deadline_ms = DEADLINE_MS,
                                     .id = hf_module_id(targets->host, &hf_recovery_target_module) |
                                           ++targets->last_id << 16 | i};
    struct hf_driver_request request;
    hf_host_request(targets->host, &action, &request);
    request.op = HF_OP_ENGINE_PACE;
    uint64_t rate = server->target.last.at_ms ? server->target.rate : limit / 10;
    server->adopted = server->adopted && !limit;
    request.pace = (struct hf_driver_pace){
        .limit = limit, .rate = rate, .insist = insist, .only_tell = server->adopted};
    server->id = action.id;
    server->limit = limit;
    server->insists = insist;
    server->maybe_limited |= limit > 0;
    server->requested_ms = hf_boottime_ms();
    hf_host_driver_start(targets->host, &request);
}

static const char *miss_of(const struct server *server, const struct hf_target_ask *input)
{
    if (server->target.holds && server->failed)
        return "failed";
    if (server->target.holds && server->means == HF_PACE_FIXED && !input->stated)
        return "fixed";
    if (!input->stated && input->expected.total_ms > input->within_ms &&
        input->expected.total_ms - input->expected.others_ms <= input->within_ms)
        return "others";
    switch (hf_target_miss(&server->target, input)) {
    case HF_TARGET_KEPT:
        return NULL;
    case HF_TARGET_SHORT:
        return "short";
    case HF_TARGET_COSTLY:
        return "costly";
    case HF_TARGET_LEAST:
        return "least";
    case HF_TARGET_DISK:
        break;
    }
    return "disk";
}

/* If probes are infrequent, an explicit target always has a limit and polls the server itself. */
static bool needs_poll(struct hf_targets *targets, uint16_t i, uint64_t now_ms)
{
    const struct hf_instance_spec *spec = spec_of(targets, i);
    struct hf_target *target = &targets->server[i]->target;
    uint64_t *log_bytes = &hf_recovery_of(targets->host, i)->log_bytes;
    if (!spec->recovery.within_ms || spec->health.timeout_ms / PROBES_A_TIMEOUT <= SLOW_MS)
        return false;
    target->holds = true;
    target->busy.at_ms = now_ms;
    if (*log_bytes == HF_RECOVERY_UNKNOWN)
        *log_bytes = 0;
    return now_ms >= targets->server[i]->requested_ms + SLOW_MS;
}

static void update(struct hf_targets *targets, uint16_t i, uint64_t now_ms)
{
    struct server *server = targets->server[i];
    struct hf_target_ask input = {0};
    bool unlimited = spec_of(targets, i)->recovery.within_ms == HF_WITHIN_UNLIMITED;
    bool poll_due = !unlimited && needs_poll(targets, i, now_ms);
    if (server->id || (!unlimited && !input_of(targets, i, &input)))
        return;
    if (unlimited)
        server->target = (struct hf_target){0};
    hf_target_steady(&server->target, &input.expected);
    use_steady_rate(server, &input);
    uint64_t limit = unlimited ? 0 : hf_target_limit(&server->target, &input, now_ms);
    const char *miss = unlimited ? NULL : miss_of(server, &input);
    if (miss != server->miss || limit != server->limit)
        hf_report_changed(targets->host);
    server->miss = miss;
    bool again =
        limit ? server->failed || !hf_target_rests(&server->target, &input) : server->maybe_limited;
    bool mode_changed = limit && input.stated != server->insists;
    if (limit != server->limit || mode_changed || poll_due || (again && now_ms >= server->due_ms))
        submit(targets, i, limit, input.stated);
}

static void on_tick(struct hf_host *host)
{
    struct hf_targets *targets = HF_STATE(host, recovery_target);
    uint64_t now_ms = hf_boottime_ms();
    for (uint16_t i = 0; i < targets->end; i++) {
        struct hf_local_view here;
        if (!targets->server[i])
            continue;
        hf_core_local_view(host->core, i, &here);
        /* A replica follows its primary's checkpoints. */
        bool replica = hf_copy_acts_as(hf_core_state(host->core), i) == HF_COPY_FOLLOWS;
        if (!replica && here.phase == HF_ONLINE)
            update(targets, i, now_ms);
        else if (replica || here.phase != HF_RECOVERING)
            end(targets, i);
    }
}

/* If allocation fails, the next probe retries. */
static void begin(struct hf_targets *targets, uint16_t i, bool adopted)
{
    if (targets->server[i] || !(hf_engine(spec_of(targets, i)->engine.type)->is & HF_IS_PACED))
        return;
    if (hf_spec_is_member(spec_of(targets, i)))
        return; /* it fails over without crash recovery */
    targets->server[i] = calloc(1, sizeof(struct server));
    if (targets->server[i])
        targets->server[i]->maybe_limited = targets->server[i]->adopted = adopted;
    if (i >= targets->end)
        targets->end = (uint16_t)(i + 1);
}

static void record_result(struct hf_targets *targets, uint16_t i,
                          const struct hf_driver_reply *reply)
{
    struct server *server = targets->server[i];
    bool failed = reply->status != HF_DRV_OK;
    uint32_t means = failed ? server->means : reply->pace.means;
    const char *how = failed && !reply->text[0]
                          ? hf_driver_status_text((enum hf_driver_status)reply->status)
                          : reply->text;
    bool other = failed != server->failed || means != server->means;
    uint32_t cost = hf_target_cost(&server->target), reported = server->reported_permille;
    if (other)
        hf_log_at(hf_warning_if(failed), "%s: recovery time target: %s%s",
                  spec_of(targets, i)->name,
                  failed                      ? "cannot limit the transaction log size: "
                  : means == HF_PACE_OWN      ? "the server's own settings apply again"
                  : means == HF_PACE_SETTINGS ? "enforced by "
                  : means == HF_PACE_COMMANDS ? "enforced by CHECKPOINT commands because "
                                              : "not enforced because ",
                  how);
    bool stuck = !server->limit && server->maybe_limited;
    if (other || cost != reported || stuck != server->stuck || strcmp(how, server->how) != 0)
        hf_report_changed(targets->host);
    server->stuck = stuck;
    server->file_error = failed && reply->pace.at_file ? reply->error : 0;
    server->failed = failed;
    server->means = means;
    server->by_itself = !failed && reply->pace.by_itself;
    server->reported_permille = cost;
    (void)snprintf(server->how, sizeof(server->how), "%s", how);
}

static void paced(struct hf_targets *targets, uint16_t i, const struct hf_driver_reply *reply)
{
    struct server *server = targets->server[i];
    const struct hf_driver_paced *result = &reply->pace;
    struct hf_target_ask input;
    server->id = 0;
    if (reply->status == HF_DRV_OK && !server->limit)
        server->maybe_limited = result->means == HF_PACE_SETTINGS;
    if (reply->status == HF_DRV_OK && server->adopted) {
        server->adopted = false;
        server->target =
            (struct hf_target){.holds = server->maybe_limited, .since_ms = server->requested_ms};
        if (server->maybe_limited) /* the next tick sets or removes the limit */
            return;
    }
    if (reply->status == HF_DRV_OK && reply->log_known) {
        uint64_t *log_bytes = &hf_recovery_of(targets->host, i)->log_bytes;
        if (hf_recovery_has_moved(*log_bytes, reply->log_bytes))
            hf_report_changed(targets->host);
        *log_bytes = reply->log_bytes;
    }
    if (reply->status == HF_DRV_OK && server->limit && input_of(targets, i, &input)) {
        const struct hf_target_look sample = {.at_ms = server->requested_ms,
                                              .log_bytes = reply->log_bytes,
                                              .position = result->position,
                                              .written = result->written,
                                              .waited_ms = result->waited_ms,
                                              .records = result->records,
                                              .recorded = result->recorded,
                                              .pages = result->pages,
                                              .own_limit = result->own_limit,
                                              .least = result->least,
                                              .ours = result->means == HF_PACE_SETTINGS ||
                                                      result->means == HF_PACE_COMMANDS};
        use_steady_rate(server, &input);
        hf_target_looked(&server->target, &input, &sample);
    }
    record_result(targets, i, reply);
    server->due_ms = server->requested_ms + interval_ms(server) - 100; /* allows for tick jitter */
}

static void on_observe(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    struct hf_targets *targets = HF_STATE(host, recovery_target);
    if (reply->op == HF_OP_ENGINE_START) {
        end(targets, i);
        begin(targets, i, false);
    } else if (reply->op == HF_OP_ENGINE_PROBE) {
        begin(targets, i, true);
    }
}

static json_t *server_json(const struct server *server, const struct hf_recovery_estimate *expected)
{
    static const char *const words[] = {[HF_PACE_OWN] = NULL,
                                        [HF_PACE_SETTINGS] = "settings",
                                        [HF_PACE_COMMANDS] = "checkpoints",
                                        [HF_PACE_FIXED] = NULL};
    const char *by = server->limit && !server->failed ? words[server->means] : NULL;
    json_t *json = json_pack("{s:s*, s:s*, s:o}", "by", by, "miss", server->miss, "how",
                             hf_control_text(server->how));
    if (hf_recovery_is_assumed(expected))
        (void)json_object_set_new(json, "assumed", json_true());
    if (expected->calculated_rate)
        (void)json_object_set_new(json, "calculated_rate",
                                  json_integer((json_int_t)expected->calculated_rate));
    const uint32_t *peaks_ms = server->target.peaks_ms;
    if (server->miss && server->limit)
        (void)json_object_set_new(json, "achievable_ms",
                                  json_integer(peaks_ms[peaks_ms[1] > peaks_ms[0]]));
    if (server->stuck)
        (void)json_object_set_new(json, "stays", json_string(server->failed ? "failed" : "edited"));
    if (server->file_error)
        (void)json_object_set_new(json, "file",
                                  json_string(server->file_error == ENOSPC ? "full" : "other"));
    if (by)
        (void)json_object_set_new(json, "limit_bytes", json_integer((json_int_t)server->limit));
    if (by && server->target.cost_known)
        (void)json_object_set_new(json, "cost_permille",
                                  json_integer(hf_target_cost(&server->target)));
    return json;
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct hf_targets *targets = HF_STATE(host, recovery_target);
    json_t *all = json_object();
    for (uint16_t i = 0; i < targets->end; i++) {
        const struct server *server = targets->server[i];
        struct hf_recovery_estimate expected = {0};
        if (!server)
            continue;
        (void)hf_recovery_now(host, i, &expected);
        if (server->miss || server->stuck || server->limit || expected.calculated_rate ||
            hf_recovery_is_assumed(&expected))
            (void)json_object_set_new(all, spec_of(targets, i)->name,
                                      server_json(server, &expected));
    }
    (void)json_object_set_new(report, "targets", all);
}

static int on_open(struct hf_host *host)
{
    struct hf_targets *targets = HF_STATE(host, recovery_target);
    long processors = sysconf(_SC_NPROCESSORS_ONLN);

    targets->processors = processors > 0 ? (unsigned)processors : 1;
    return 0;
}

static void on_close(struct hf_host *host)
{
    struct hf_targets *targets = HF_STATE(host, recovery_target);
    for (uint16_t i = 0; i < targets->end; i++)
        free(targets->server[i]);
}

static void on_reply(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    struct hf_targets *targets = HF_STATE(host, recovery_target);
    if (targets->server[instance] && targets->server[instance]->id == reply->id)
        paced(targets, instance, reply);
}

static void on_action(struct hf_host *host, const struct hf_action *action)
{
    struct hf_targets *targets = HF_STATE(host, recovery_target);
    if (hf_action_stops_server(action))
        end(targets, action->instance);
}

static void on_describe(struct hf_host *host, struct hf_status_input *input)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (host->members >> n & 1 && !hf_report_may_have(host, n, "targets"))
            input->untargeted |= UINT64_C(1) << n;
}

const struct hf_module hf_recovery_target_module = {
    .size = sizeof(struct hf_targets),
    .open = on_open,
    .close = on_close,
    .tick = on_tick,
    .action = on_action,
    .observe = on_observe,
    .reply = on_reply,
    .report = on_report,
    .describe = on_describe,
};
