/*
 * restart_check.c - looks, one instance after the other, whether its engine would start again.
 *
 * Happy path: its files are as they were, which costs a look at a folder; now and then all of it is
 * looked at, for a setting may stand in a file elsewhere.
 * Failure modes: a look that hangs keeps its instance from the next one; its deadline ends that.
 * Who could not be asked has what was known of it. This node is stopped -> history tells what was
 * found.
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
#define WHOLE_ROUNDS 20u
#define WHOLE_APART_S 120u /* such a look starts the engine's program */
#define DEADLINE_MS 15000u
#define SOON_MS 8000u /* somebody waits */

struct one {
    char name[HF_NAME_MAX]; /* another instance's when the name is */
    uint64_t print;         /* 0 = all of it is to be looked at */
    unsigned looks;         /* since that was done */
    bool loses, in_part;
    enum hf_finding_code finding;
    char text[HF_DRIVER_TEXT_MAX];
    char stays[HF_DRIVER_TEXT_MAX]; /* what a move would leave behind, by the last look */
};

struct hf_examined {
    struct hf_host *host;
    unsigned seconds, whole_s; /* the round has looked at all of one then */
    uint16_t next;
    bool stops;     /* this node does */
    uint64_t after; /* stops that were decided after that one are its */
    bool looking[HF_INSTANCES_MAX], asked[HF_INSTANCES_MAX]; /* and somebody waits for that */
    bool whole[HF_INSTANCES_MAX]; /* what status still calls elsewhere was not, at the last look */
    uint32_t doubts[HF_INSTANCES_MAX]; /* of its probe, when they were looked into */
    hf_restart_check_fn waiting[HF_INSTANCES_MAX];
    struct one of[HF_INSTANCES_MAX];
};

static bool runs_here(const struct hf_examined *examined, uint16_t i)
{
    const struct hf_core *core = examined->host->core;
    const struct hf_instance_state *now = &hf_core_state(core)->instances[i];
    return hf_core_state(core)->spec.instances[i].name[0] && now->phase == HF_ONLINE &&
           now->owner == hf_core_self(core);
}

/* What was found is of that instance, and of this stay here; while this node stops, of the last
 * one. */
static struct one *one_of(struct hf_examined *examined, uint16_t i)
{
    struct one *one = &examined->of[i];
    const char *name = hf_core_state(examined->host->core)->spec.instances[i].name;
    if (one->name[0] &&
        (strcmp(one->name, name) != 0 || !(examined->stops || runs_here(examined, i))))
        memset(one, 0, sizeof(*one));
    return one;
}

/* What a move would leave on the node of these notes (looks.h); "" = nothing. */
static const char *stays(const json_t *notes, const char *name)
{
    const json_t *engine = json_object_get(json_object_get(notes, "engines"), name);
    for (size_t k = 0; k < json_array_size(json_object_get(engine, "elsewhere")); k++) {
        struct hf_finding found = hf_finding_get(engine, "elsewhere", k);
        if (found.text[0] && found.code != HF_FINDING_DATA_MISSING)
            return found.text;
    }
    return "";
}

static const char *stays_here(const struct hf_examined *examined, uint16_t i)
{
    struct hf_host *host = examined->host;
    return runs_here(examined, i) ? stays(hf_report_all(host)[hf_core_self(host->core)],
                                          hf_core_state(host->core)->spec.instances[i].name)
                                  : "";
}

/* print: what is known of its files; 0 = all of it is to be looked at. Who asks is not answered by
 * a look of the round, which began before, and leaves out its places. */
static void look(struct hf_examined *examined, uint16_t i, uint64_t print, bool asked)
{
    struct hf_driver_request request;
    struct hf_action action = {.id = hf_module_id(examined->host, &hf_restart_check_module) | i,
                               .type = HF_ACTION_STEP,
                               .step = HF_STEP_INSPECT,
                               .instance = i,
                               .deadline_ms = asked ? SOON_MS : DEADLINE_MS};
    if (examined->looking[i] && (examined->asked[i] || !asked))
        return;
    hf_host_driver_cancel(examined->host, action.id);
    hf_host_request(examined->host, &action, &request);
    request.op = HF_OP_ENGINE_RECHECK;
    request.print = print;
    request.here = examined->asked[i] = asked;
    examined->looking[i] = true;
    hf_host_driver_start(examined->host, &request);
}

/* One after the other, the longest unseen first. */
static bool whole_is_due(struct hf_examined *examined, struct one *one)
{
    if (++one->looks < WHOLE_ROUNDS || examined->seconds < examined->whole_s + WHOLE_APART_S)
        return false;
    for (uint16_t i = 0; i < hf_core_state(examined->host->core)->instance_end; i++)
        if (examined->of[i].looks > one->looks && runs_here(examined, i) &&
            !examined->of[i].text[0])
            return false;
    one->looks = 0;
    examined->whole_s = examined->seconds;
    return true;
}

static void look_again(struct hf_examined *examined, uint16_t i)
{
    struct one *one = one_of(examined, i);
    /* A person may be mending what was found, wherever that stands. */
    bool whole = one->text[0] || whole_is_due(examined, one);
    look(examined, i, whole ? 0 : one->print, false);
}

static void on_observe(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    struct hf_examined *examined = HF_STATE(host, restart_check);
    uint32_t doubts = reply->probe.doubts;
    if (reply->op != HF_OP_ENGINE_PROBE || !reply->more || doubts == examined->doubts[i] ||
        examined->looking[i] || !runs_here(examined, i))
        return;
    examined->doubts[i] = doubts;
    one_of(examined, i)->print = 0;
    look(examined, i, 0, false);
}

bool hf_restart_check_now(struct hf_host *host, uint16_t i, hf_restart_check_fn done)
{
    struct hf_examined *examined = HF_STATE(host, restart_check);
    if (i >= HF_INSTANCES_MAX || !runs_here(examined, i))
        return false;
    examined->waiting[i] = done;
    look(examined, i, 0, true);
    return true;
}

static bool would_not_start(const struct one *one)
{
    return one->text[0] && !one->loses && !one->in_part;
}

static struct hf_finding obstacle(const struct hf_examined *examined, uint16_t i)
{
    if (would_not_start(&examined->of[i]))
        return (struct hf_finding){HF_FINDING_OTHER, examined->of[i].text};
    if (examined->of[i].stays[0])
        return (struct hf_finding){HF_FINDING_DATA_LOCAL, examined->of[i].stays};
    return (struct hf_finding){HF_FINDING_DATA_LOCAL,
                               examined->whole[i] ? "" : stays_here(examined, i)};
}

struct hf_finding hf_restart_check_reported(const json_t *notes, const char *name)
{
    const json_t *one = json_object_get(json_object_get(notes, "examined"), name);
    const char *text = json_string_value(json_object_get(one, "text"));
    return text && !json_is_true(json_object_get(one, "loses"))
               ? (struct hf_finding){HF_FINDING_OTHER, text}
               : (struct hf_finding){HF_FINDING_DATA_LOCAL, stays(notes, name)};
}

/* ---- A stop of this node ---- */

void hf_restart_check_stop(struct hf_host *host)
{
    struct hf_examined *examined = HF_STATE(host, restart_check);
    examined->stops = true;
    examined->after = hf_core_state(host->core)->index;
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
        if (runs_here(examined, i))
            look_again(examined, i);
}

/* It stops them whatever was found: that is told where people look for it afterwards. */
static void tell_stops(struct hf_examined *examined, bool last)
{
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        struct one *one = &examined->of[i];
        if ((examined->looking[i] && !last) || !would_not_start(one) ||
            !hf_audit_note_stop(examined->host, i, examined->after))
            continue;
        hf_log("%s is stopping for the node shutdown and would not start again: %s", one->name,
               one->text);
        memset(one, 0, sizeof(*one));
    }
}

void hf_restart_check_leave(struct hf_host *host)
{
    struct hf_examined *examined = HF_STATE(host, restart_check);
    if (examined->stops)
        tell_stops(examined, true);
}

/* ---- The looks ---- */

static void on_tick(struct hf_host *host)
{
    struct hf_examined *examined = HF_STATE(host, restart_check);
    const struct hf_state *state = hf_core_state(host->core);
    unsigned count = 0;
    if (examined->stops) {
        tell_stops(examined, false);
        return;
    }
    for (uint16_t i = 0; i < state->instance_end; i++) {
        (void)one_of(examined, i);
        count += runs_here(examined, i);
    }
    if (!count || !hf_round_has_turn(++examined->seconds, count, hf_round_s(count, ROUND_S)))
        return;
    do
        examined->next = (uint16_t)((examined->next + 1) % state->instance_end);
    while (!runs_here(examined, examined->next));
    look_again(examined, examined->next);
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct hf_examined *examined = HF_STATE(host, restart_check);
    json_t *all = json_object();
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct one *one = &examined->of[i];
        if (one->text[0] && runs_here(examined, i))
            (void)json_object_set_new(all, one->name,
                                      hf_finding_attach(json_pack("{s:b, s:o}", "loses", one->loses,
                                                                  one->in_part ? "in_part" : "text",
                                                                  hf_control_text(one->text)),
                                                        "in_part", one->finding));
    }
    (void)json_object_set_new(report, "examined", all);
}

static void record_result(struct hf_examined *examined, uint16_t i,
                          const struct hf_driver_reply *reply)
{
    examined->looking[i] = false;
    examined->whole[i] = reply->status == HF_DRV_OK && reply->recheck.whole;
    examined->of[i].stays[0] = '\0';
    if (reply->status != HF_DRV_OK || reply->recheck.same ||
        !(examined->stops || runs_here(examined, i)))
        return;
    struct one *one = one_of(examined, i);
    const char *name = hf_core_state(examined->host->core)->spec.instances[i].name;
    (void)snprintf(one->name, sizeof(one->name), "%s", name);
    if (reply->recheck.stays) {
        (void)snprintf(one->stays, sizeof(one->stays), "%s", reply->text);
        return;
    }
    bool follows = hf_copy_acts_as(hf_core_state(examined->host->core), i) == HF_COPY_FOLLOWS;
    const char *text = follows && reply->recheck.in_part ? "" : reply->text; /* as it is meant to */
    bool mended = reply->recheck.starts && would_not_start(one);
    if (!text[0] && !reply->recheck.print && !mended) { /* not all could be asked */
        one->print = 0;
        return;
    }
    bool changed = strcmp(one->text, text) != 0;
    (void)snprintf(one->text, sizeof(one->text), "%s", text);
    one->print = reply->recheck.print;
    one->finding = reply->finding;
    one->loses = reply->recheck.loses;
    one->in_part = reply->recheck.in_part;
    if (!changed)
        return;
    hf_report_changed(examined->host);
    hf_log("%s: %s%s", name,
           !one->text[0]  ? "the configuration check passes again"
           : one->loses   ? "acknowledged commits could be lost: "
           : one->in_part ? "the server is only partially available: "
                          : "the server would not start again: ",
           one->text);
}

static void on_reply(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    struct hf_examined *examined = HF_STATE(host, restart_check);
    hf_restart_check_fn done = examined->waiting[instance];
    examined->waiting[instance] = NULL;
    if (reply->recheck.stays)
        hf_failover_check_soon(host, instance); /* so that status shows it too */
    record_result(examined, instance, reply);
    if (reply->status == HF_DRV_OK)
        hf_eligibility_restart(host, instance, !obstacle(examined, instance).text[0]);
    if (done)
        done(host, hf_core_state(host->core)->spec.instances[instance].name,
             obstacle(examined, instance));
}

const struct hf_module hf_restart_check_module = {
    .size = sizeof(struct hf_examined),
    .tick = on_tick,
    .observe = on_observe,
    .reply = on_reply,
    .report = on_report,
};
