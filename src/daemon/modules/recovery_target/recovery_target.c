/*
 * recovery_target.c - recovery.within, by the rule of measure/recovery_target.h.
 *
 * Happy path: the probe tells how much log an engine has. While that is little, nothing runs here.
 * Else a worker gives the engine its limit, and comes again every few seconds for its counters,
 * until the log rests; at last it gives the engine's own settings back.
 * Failure modes: the worker fails -> said once, shown by status, tried again. An engine that was
 * started before this daemon may have a limit from the last one: it is asked once, and keeps that
 * until it is quiet.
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
#define SELDOM_MS 10000u
#define PROBES_A_TIMEOUT 3u

_Static_assert(HF_CONFIG_WITHIN_MS == HF_TARGET_DEFAULT_MS, "files are judged by the same default");

/* Of an engine that is online here. */
struct kept {
    struct hf_target target;
    uint64_t id; /* of the request under way, 0 = none */
    uint64_t asked_ms, due_ms;
    uint64_t limit; /* that was asked for last */
    bool insists;   /* the same */
    bool may_have;  /* settings of ours */
    bool adopted;   /* from the last daemon, and it is not known yet whether it has */
    bool failed;    /* how says why */
    int file_error; /* that was at its file in /run: an errno; else 0 */
    bool stays;     /* settings of ours, although they were to be given back */
    uint32_t means; /* enum hf_pace_means */
    bool by_itself; /* as the driver says */
    uint32_t told_permille;
    const char *miss; /* NULL = it is kept */
    char how[HF_DRIVER_TEXT_MAX];
};

struct hf_targets {
    struct hf_host *host;
    uint64_t last_id;
    unsigned processors;
    struct kept *kept[HF_INSTANCES_MAX];
    uint16_t end; /* none from here on */
};

static void end(struct hf_targets *targets, uint16_t instance)
{
    struct kept *kept = targets->kept[instance];
    if (!kept)
        return;
    if (kept->id)
        hf_host_driver_cancel(targets->host, kept->id);
    if (kept->limit || kept->miss || kept->stays)
        hf_report_changed(targets->host);
    free(kept);
    targets->kept[instance] = NULL;
}

static const struct hf_instance_spec *spec_of(const struct hf_targets *targets, uint16_t i)
{
    return &hf_core_state(targets->host->core)->spec.instances[i];
}

/* False: its log is not known. */
static bool ask_of(const struct hf_targets *targets, uint16_t i, struct hf_target_ask *ret)
{
    uint32_t within_ms = spec_of(targets, i)->recovery.within_ms;
    *ret = (struct hf_target_ask){.within_ms = within_ms ? within_ms : HF_TARGET_DEFAULT_MS,
                                  .stated = within_ms != 0,
                                  .processors = targets->processors};
    if (!hf_recovery_now(targets->host, i, &ret->expected))
        return false;
    ret->guessed = !ret->expected.rate_samples;
    (void)hf_failover_delay_at_target(targets->host, ret);
    return true;
}

static uint32_t interval_ms(const struct kept *kept)
{
    if (kept->failed || !kept->limit)
        return SELDOM_MS;
    switch ((enum hf_pace_means)kept->means) {
    case HF_PACE_SETTINGS: /* each look is a session, which takes from the server's throughput */
        return kept->by_itself && kept->target.cost_known && !kept->target.over ? STEADY_MS : 2000;
    case HF_PACE_COMMANDS:
        return 1000;
    case HF_PACE_OWN:
    case HF_PACE_FIXED:
        break;
    }
    return SELDOM_MS;
}

static void submit(struct hf_targets *targets, uint16_t i, uint64_t limit, bool insist)
{
    struct kept *kept = targets->kept[i];
    const struct hf_action action = {.step = HF_STEP_PROBE,
                                     .instance = i,
                                     .node = HF_NODE_NONE,
                                     .deadline_ms = DEADLINE_MS,
                                     .id = hf_module_id(targets->host, &hf_recovery_target_module) |
                                           ++targets->last_id << 16 | i};
    struct hf_driver_request request;
    hf_host_request(targets->host, &action, &request);
    request.op = HF_OP_ENGINE_PACE;
    uint64_t rate = kept->target.last.at_ms ? kept->target.rate : limit / 10;
    kept->adopted = kept->adopted && !limit;
    request.pace = (struct hf_driver_pace){
        .limit = limit, .rate = rate, .insist = insist, .only_tell = kept->adopted};
    kept->id = action.id;
    kept->limit = limit;
    kept->insists = insist;
    kept->may_have |= limit > 0;
    kept->asked_ms = hf_boottime_ms();
    hf_host_driver_start(targets->host, &request);
}

static const char *miss_of(const struct kept *kept, const struct hf_target_ask *ask)
{
    if (kept->target.holds && kept->failed)
        return "failed";
    if (kept->target.holds && kept->means == HF_PACE_FIXED && !ask->stated)
        return "fixed";
    if (!ask->stated && ask->expected.total_ms > ask->within_ms &&
        ask->expected.total_ms - ask->expected.others_ms <= ask->within_ms)
        return "others";
    switch (hf_target_miss(&kept->target, ask)) {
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

/* A stated target does not wait for a probe that comes seldom: it has its limit all the time. */
static bool looks_itself(struct hf_targets *targets, uint16_t i, uint64_t now_ms)
{
    const struct hf_instance_spec *spec = spec_of(targets, i);
    struct hf_target *target = &targets->kept[i]->target;
    uint64_t *log_bytes = &hf_recovery_of(targets->host, i)->log_bytes;
    if (!spec->recovery.within_ms || spec->health.timeout_ms / PROBES_A_TIMEOUT <= SELDOM_MS)
        return false;
    target->holds = true;
    target->busy.at_ms = now_ms;
    if (*log_bytes == HF_RECOVERY_UNKNOWN)
        *log_bytes = 0;
    return now_ms >= targets->kept[i]->asked_ms + SELDOM_MS;
}

static void follow(struct hf_targets *targets, uint16_t i, uint64_t now_ms)
{
    struct kept *kept = targets->kept[i];
    struct hf_target_ask ask = {0};
    bool unlimited = spec_of(targets, i)->recovery.within_ms == HF_WITHIN_UNLIMITED;
    bool looks = !unlimited && looks_itself(targets, i, now_ms);
    if (kept->id || (!unlimited && !ask_of(targets, i, &ask)))
        return;
    if (unlimited)
        kept->target = (struct hf_target){0};
    uint64_t limit = unlimited ? 0 : hf_target_limit(&kept->target, &ask, now_ms);
    hf_recovery_of(targets->host, i)->likely_rate = kept->target.likely_rate;
    hf_recovery_of(targets->host, i)->swell = kept->target.swell;
    const char *miss = unlimited ? NULL : miss_of(kept, &ask);
    if (miss != kept->miss || limit != kept->limit)
        hf_report_changed(targets->host);
    kept->miss = miss;
    bool again = limit ? kept->failed || !hf_target_rests(&kept->target, &ask) : kept->may_have;
    bool otherwise = limit && ask.stated != kept->insists;
    if (limit != kept->limit || otherwise || looks || (again && now_ms >= kept->due_ms))
        submit(targets, i, limit, ask.stated);
}

static void on_tick(struct hf_host *host)
{
    struct hf_targets *targets = HF_STATE(host, recovery_target);
    uint64_t now_ms = hf_boottime_ms();
    for (uint16_t i = 0; i < targets->end; i++) {
        struct hf_local_view here;
        if (!targets->kept[i])
            continue;
        hf_core_local_view(host->core, i, &here);
        if (hf_copy_acts_as(hf_core_state(host->core), i) == HF_COPY_FOLLOWS)
            end(targets, i); /* its checkpoints are those of its source */
        else if (here.phase == HF_ONLINE)
            follow(targets, i, now_ms);
        else if (here.phase != HF_RECOVERING)
            end(targets, i);
    }
}

/* Without memory it is tried again at the next probe. */
static void begin(struct hf_targets *targets, uint16_t i, bool adopted)
{
    if (targets->kept[i] || !(hf_engine(spec_of(targets, i)->engine.type)->is & HF_IS_PACED))
        return;
    targets->kept[i] = calloc(1, sizeof(struct kept));
    if (targets->kept[i])
        targets->kept[i]->may_have = targets->kept[i]->adopted = adopted;
    if (i >= targets->end)
        targets->end = (uint16_t)(i + 1);
}

static void tell(struct hf_targets *targets, uint16_t i, const struct hf_driver_reply *reply)
{
    struct kept *kept = targets->kept[i];
    bool failed = reply->status != HF_DRV_OK;
    uint32_t means = failed ? kept->means : reply->pace.means;
    const char *how = failed && !reply->text[0]
                          ? hf_driver_status_text((enum hf_driver_status)reply->status)
                          : reply->text;
    bool other = failed != kept->failed || means != kept->means;
    uint32_t cost = kept->target.cost_permille, told = kept->told_permille;
    if (other)
        hf_log("%s: recovery time target: %s%s", spec_of(targets, i)->name,
               failed                      ? "cannot limit the transaction log size: "
               : means == HF_PACE_OWN      ? "the server's own settings apply again"
               : means == HF_PACE_SETTINGS ? "enforced by "
               : means == HF_PACE_COMMANDS ? "enforced by CHECKPOINT commands because "
                                           : "not enforced because ",
               how);
    bool stays = !kept->limit && kept->may_have;
    if (other || cost != told || stays != kept->stays || strcmp(how, kept->how) != 0)
        hf_report_changed(targets->host);
    kept->stays = stays;
    kept->file_error = failed && reply->pace.at_file ? reply->error : 0;
    kept->failed = failed;
    kept->means = means;
    kept->by_itself = !failed && reply->pace.by_itself;
    kept->told_permille = cost;
    (void)snprintf(kept->how, sizeof(kept->how), "%s", how);
}

static void paced(struct hf_targets *targets, uint16_t i, const struct hf_driver_reply *reply)
{
    struct kept *kept = targets->kept[i];
    const struct hf_driver_paced *said = &reply->pace;
    struct hf_target_ask ask;
    kept->id = 0;
    if (reply->status == HF_DRV_OK && !kept->limit)
        kept->may_have = said->means == HF_PACE_SETTINGS;
    if (reply->status == HF_DRV_OK && kept->adopted) {
        kept->adopted = false;
        kept->target = (struct hf_target){.holds = kept->may_have, .since_ms = kept->asked_ms};
        if (kept->may_have) /* the next turn has its limit, or gives it back */
            return;
    }
    if (reply->status == HF_DRV_OK && reply->log_known) {
        uint64_t *log_bytes = &hf_recovery_of(targets->host, i)->log_bytes;
        if (hf_recovery_has_moved(*log_bytes, reply->log_bytes))
            hf_report_changed(targets->host);
        *log_bytes = reply->log_bytes;
    }
    if (reply->status == HF_DRV_OK && kept->limit && ask_of(targets, i, &ask)) {
        const struct hf_target_look look = {.at_ms = kept->asked_ms,
                                            .log_bytes = reply->log_bytes,
                                            .position = said->position,
                                            .written = said->written,
                                            .waited_ms = said->waited_ms,
                                            .records = said->records,
                                            .recorded = said->recorded,
                                            .pages = said->pages,
                                            .own_limit = said->own_limit,
                                            .least = said->least,
                                            .ours = said->means == HF_PACE_SETTINGS ||
                                                    said->means == HF_PACE_COMMANDS};
        hf_target_looked(&kept->target, &ask, &look);
    }
    tell(targets, i, reply);
    kept->due_ms = kept->asked_ms + interval_ms(kept) - 100; /* the turns are not exact */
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

static json_t *kept_json(const struct kept *kept, bool assumed)
{
    static const char *const words[] = {[HF_PACE_OWN] = NULL,
                                        [HF_PACE_SETTINGS] = "settings",
                                        [HF_PACE_COMMANDS] = "checkpoints",
                                        [HF_PACE_FIXED] = NULL};
    const char *by = kept->limit && !kept->failed ? words[kept->means] : NULL;
    json_t *json = json_pack("{s:s*, s:s*, s:o}", "by", by, "miss", kept->miss, "how",
                             hf_control_text(kept->how));
    if (assumed)
        (void)json_object_set_new(json, "assumed", json_true());
    if (kept->target.swell > 100)
        (void)json_object_set_new(json, "swell", json_integer(kept->target.swell));
    if (kept->stays)
        (void)json_object_set_new(json, "stays", json_string(kept->failed ? "failed" : "edited"));
    if (kept->file_error)
        (void)json_object_set_new(json, "file",
                                  json_string(kept->file_error == ENOSPC ? "full" : "other"));
    if (by)
        (void)json_object_set_new(json, "limit_bytes", json_integer((json_int_t)kept->limit));
    if (by && kept->target.cost_known)
        (void)json_object_set_new(json, "cost_permille", json_integer(kept->target.cost_permille));
    return json;
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct hf_targets *targets = HF_STATE(host, recovery_target);
    json_t *all = json_object();
    for (uint16_t i = 0; i < targets->end; i++) {
        const struct kept *kept = targets->kept[i];
        struct hf_recovery_estimate expected;
        bool assumed =
            kept && hf_recovery_now(host, i, &expected) && hf_recovery_is_assumed(&expected);
        if (kept && (kept->miss || kept->stays || kept->limit || assumed))
            (void)json_object_set_new(all, spec_of(targets, i)->name, kept_json(kept, assumed));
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
        free(targets->kept[i]);
}

static void on_reply(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    struct hf_targets *targets = HF_STATE(host, recovery_target);
    if (targets->kept[instance] && targets->kept[instance]->id == reply->id)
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
