/*
 * restart_check.c - checks, one instance at a time, whether its server would start again.
 *
 * Most checks only compare a fingerprint of a directory. An occasional full check covers settings
 * in other files. A hung check blocks that instance's next one until its deadline, and a failed
 * check keeps the previous result.
 *
 * The node report gets "examined": {INSTANCE: {"loses","text"}}. "in_part" replaces "text" if the
 * server would start but is only partially available.
 */
#include "daemon/modules/restart_check/restart_check.h"

#include <stdio.h>
#include <string.h>

#include "base/finding_wire.h"
#include "daemon/module/round.h"
#include "daemon/modules/audit/audit.h"
#include "daemon/modules/eligibility/eligibility.h"
#include "daemon/modules/failover_check/failover_check.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/words/reply.h"

#define ROUND_S 15u
#define FULL_ROUNDS 20u
#define FULL_APART_S 120u /* a full check runs the server's executable */
#define DEADLINE_MS 15000u
#define URGENT_MS 8000u /* deadline when a command is waiting */

struct entry {
    char name[HF_NAME_MAX]; /* detects reuse of the slot */
    uint64_t print;         /* fingerprint; 0 = needs a full check */
    unsigned rounds;        /* since the last full check */
    bool loses, in_part;
    enum hf_finding_code finding;
    char text[HF_DRIVER_TEXT_MAX];
    char stays[HF_DRIVER_TEXT_MAX]; /* data that a move would leave behind */
};

struct checks {
    struct hf_host *host;
    unsigned seconds, full_s; /* full_s: time of the last periodic full check */
    uint16_t next;
    bool stops;     /* this node is shutting down */
    uint64_t after; /* last decision before the shutdown */
    bool checking[HF_INSTANCES_MAX], urgent[HF_INSTANCES_MAX]; /* urgent: a command waits */
    bool whole[HF_INSTANCES_MAX]; /* the last check found no local data, overriding the report */
    uint32_t doubts[HF_INSTANCES_MAX]; /* probe.doubts when last checked */
    hf_restart_check_fn waiting[HF_INSTANCES_MAX];
    struct entry of[HF_INSTANCES_MAX];
};

static bool runs_here(const struct checks *checks, uint16_t i)
{
    const struct hf_core *core = checks->host->core;
    const struct hf_instance_state *now = &hf_core_state(core)->instances[i];
    return hf_core_state(core)->spec.instances[i].name[0] && now->phase == HF_ONLINE &&
           now->owner == hf_core_self(core);
}

/* Resets the entry if the slot was reused or, except during a shutdown, the instance has left. */
static struct entry *entry_of(struct checks *checks, uint16_t i)
{
    struct entry *entry = &checks->of[i];
    const char *name = hf_core_state(checks->host->core)->spec.instances[i].name;
    if (entry->name[0] &&
        (strcmp(entry->name, name) != 0 || !(checks->stops || runs_here(checks, i))))
        memset(entry, 0, sizeof(*entry));
    return entry;
}

/* The data that a move would leave on the reporting node (see failover_check), or "". */
static const char *local_data(const json_t *report, const char *name)
{
    const json_t *engine = json_object_get(json_object_get(report, "engines"), name);
    for (size_t k = 0; k < json_array_size(json_object_get(engine, "elsewhere")); k++) {
        struct hf_finding found = hf_finding_get(engine, "elsewhere", k);
        if (found.text[0] && found.code != HF_FINDING_DATA_MISSING)
            return found.text;
    }
    return "";
}

static const char *own_local_data(const struct checks *checks, uint16_t i)
{
    struct hf_host *host = checks->host;
    return runs_here(checks, i) ? local_data(hf_report_all(host)[hf_core_self(host->core)],
                                             hf_core_state(host->core)->spec.instances[i].name)
                                : "";
}

/*
 * print is the known fingerprint, or 0 for a full check. An urgent check replaces a periodic one,
 * which started earlier and skips the data locations.
 */
static void start_check(struct checks *checks, uint16_t i, uint64_t print, bool urgent)
{
    struct hf_driver_request request;
    struct hf_action action = {.id = hf_module_id(checks->host, &hf_restart_check_module) | i,
                               .type = HF_ACTION_STEP,
                               .step = HF_STEP_INSPECT,
                               .instance = i,
                               .deadline_ms = urgent ? URGENT_MS : DEADLINE_MS};
    if (checks->checking[i] && (checks->urgent[i] || !urgent))
        return;
    hf_host_driver_cancel(checks->host, action.id);
    hf_host_request(checks->host, &action, &request);
    request.op = HF_OP_ENGINE_RECHECK;
    request.print = print;
    request.here = checks->urgent[i] = urgent;
    checks->checking[i] = true;
    hf_host_driver_start(checks->host, &request);
}

/* Spaces out the full checks, and takes the most overdue instance first. */
static bool full_is_due(struct checks *checks, struct entry *entry)
{
    if (++entry->rounds < FULL_ROUNDS || checks->seconds < checks->full_s + FULL_APART_S)
        return false;
    for (uint16_t i = 0; i < hf_core_state(checks->host->core)->instance_end; i++)
        if (checks->of[i].rounds > entry->rounds && runs_here(checks, i) && !checks->of[i].text[0])
            return false;
    entry->rounds = 0;
    checks->full_s = checks->seconds;
    return true;
}

static void recheck(struct checks *checks, uint16_t i)
{
    struct entry *entry = entry_of(checks, i);
    /* The fix for a known problem can be in any file. */
    bool whole = entry->text[0] || full_is_due(checks, entry);
    start_check(checks, i, whole ? 0 : entry->print, false);
}

static void on_observe(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    struct checks *checks = HF_STATE(host, restart_check);
    uint32_t doubts = reply->probe.doubts;
    if (reply->op != HF_OP_ENGINE_PROBE || !reply->more || doubts == checks->doubts[i] ||
        checks->checking[i] || !runs_here(checks, i))
        return;
    checks->doubts[i] = doubts;
    entry_of(checks, i)->print = 0;
    start_check(checks, i, 0, false);
}

bool hf_restart_check_now(struct hf_host *host, uint16_t i, hf_restart_check_fn done)
{
    struct checks *checks = HF_STATE(host, restart_check);
    if (i >= HF_INSTANCES_MAX || !runs_here(checks, i))
        return false;
    checks->waiting[i] = done;
    start_check(checks, i, 0, true);
    return true;
}

uint64_t hf_restart_check_print(struct hf_host *host, uint16_t i)
{
    const struct checks *checks = HF_STATE(host, restart_check);
    return checks->of[i].print;
}

static bool would_not_start(const struct entry *entry)
{
    return entry->text[0] && !entry->loses && !entry->in_part;
}

static struct hf_finding obstacle(const struct checks *checks, uint16_t i)
{
    if (would_not_start(&checks->of[i]))
        return (struct hf_finding){HF_FINDING_OTHER, checks->of[i].text};
    if (checks->of[i].stays[0])
        return (struct hf_finding){HF_FINDING_DATA_LOCAL, checks->of[i].stays};
    return (struct hf_finding){HF_FINDING_DATA_LOCAL,
                               checks->whole[i] ? "" : own_local_data(checks, i)};
}

struct hf_finding hf_restart_check_reported(const json_t *report, const char *name)
{
    const json_t *entry = json_object_get(json_object_get(report, "examined"), name);
    const char *text = json_string_value(json_object_get(entry, "text"));
    return text && !hf_json_bool(entry, "loses")
               ? (struct hf_finding){HF_FINDING_OTHER, text}
               : (struct hf_finding){HF_FINDING_DATA_LOCAL, local_data(report, name)};
}

/* ---- Node shutdown ---- */

void hf_restart_check_stop(struct hf_host *host)
{
    struct checks *checks = HF_STATE(host, restart_check);
    checks->stops = true;
    checks->after = hf_core_state(host->core)->index;
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
        if (runs_here(checks, i))
            recheck(checks, i);
}

/* A shutdown stops instances despite problems, so record those in history and the log. */
static void record_stops(struct checks *checks, bool last)
{
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        struct entry *entry = &checks->of[i];
        if ((checks->checking[i] && !last) || !would_not_start(entry) ||
            !hf_audit_note_stop(checks->host, i, checks->after))
            continue;
        hf_log_warning("%s is stopping for the node shutdown and would not start again: %s",
                       entry->name, entry->text);
        memset(entry, 0, sizeof(*entry));
    }
}

void hf_restart_check_leave(struct hf_host *host)
{
    struct checks *checks = HF_STATE(host, restart_check);
    if (checks->stops)
        record_stops(checks, true);
}

/* ---- Periodic checks ---- */

static void on_tick(struct hf_host *host)
{
    struct checks *checks = HF_STATE(host, restart_check);
    const struct hf_state *state = hf_core_state(host->core);
    unsigned count = 0;
    if (checks->stops) {
        record_stops(checks, false);
        return;
    }
    for (uint16_t i = 0; i < state->instance_end; i++) {
        (void)entry_of(checks, i);
        count += runs_here(checks, i);
    }
    if (!count || !hf_round_has_turn(++checks->seconds, count, hf_round_s(count, ROUND_S)))
        return;
    do
        checks->next = (uint16_t)((checks->next + 1) % state->instance_end);
    while (!runs_here(checks, checks->next));
    recheck(checks, checks->next);
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct checks *checks = HF_STATE(host, restart_check);
    json_t *all = json_object();
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct entry *entry = &checks->of[i];
        if (entry->text[0] && runs_here(checks, i))
            (void)json_object_set_new(
                all, entry->name,
                hf_finding_attach(json_pack("{s:b, s:o}", "loses", entry->loses,
                                            entry->in_part ? "in_part" : "text",
                                            hf_control_text(entry->text)),
                                  "in_part", entry->finding));
    }
    (void)json_object_set_new(report, "examined", all);
}

static void record_result(struct checks *checks, uint16_t i, const struct hf_driver_reply *reply)
{
    checks->checking[i] = false;
    checks->whole[i] = reply->status == HF_DRV_OK && reply->recheck.whole;
    checks->of[i].stays[0] = '\0';
    if (reply->status != HF_DRV_OK || reply->recheck.same ||
        !(checks->stops || runs_here(checks, i)))
        return;
    struct entry *entry = entry_of(checks, i);
    const char *name = hf_core_state(checks->host->core)->spec.instances[i].name;
    (void)snprintf(entry->name, sizeof(entry->name), "%s", name);
    if (reply->recheck.stays) {
        (void)snprintf(entry->stays, sizeof(entry->stays), "%s", reply->text);
        return;
    }
    bool follows = hf_copy_acts_as(hf_core_state(checks->host->core), i) == HF_COPY_FOLLOWS;
    const char *text =
        follows && reply->recheck.in_part ? "" : reply->text; /* normal for a replica */
    bool fixed = reply->recheck.starts && would_not_start(entry);
    if (!text[0] && !reply->recheck.print && !fixed) { /* the check was incomplete */
        entry->print = 0;
        return;
    }
    bool changed = strcmp(entry->text, text) != 0;
    (void)snprintf(entry->text, sizeof(entry->text), "%s", text);
    entry->print = reply->recheck.print;
    entry->finding = reply->finding;
    entry->loses = reply->recheck.loses;
    entry->in_part = reply->recheck.in_part;
    if (!changed)
        return;
    hf_report_changed(checks->host);
    hf_log_at(hf_warning_if(entry->text[0]), "%s: %s%s", name,
              !entry->text[0]  ? "the configuration check passes again"
              : entry->loses   ? "acknowledged commits could be lost: "
              : entry->in_part ? "the server is only partially available: "
                               : "the server would not start again: ",
              entry->text);
}

static void on_reply(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    struct checks *checks = HF_STATE(host, restart_check);
    hf_restart_check_fn done = checks->waiting[instance];
    checks->waiting[instance] = NULL;
    if (reply->recheck.stays)
        hf_failover_check_soon(host, instance); /* so that status shows it too */
    record_result(checks, instance, reply);
    if (reply->status == HF_DRV_OK)
        hf_eligibility_restart(host, instance, !obstacle(checks, instance).text[0]);
    if (done)
        done(host, hf_core_state(host->core)->spec.instances[instance].name,
             obstacle(checks, instance));
}

const struct hf_module hf_restart_check_module = {
    .size = sizeof(struct checks),
    .tick = on_tick,
    .observe = on_observe,
    .reply = on_reply,
    .report = on_report,
};
