/*
 * condition.h - a server that is recovering or unhealthy but has not failed. status/condition.c
 * reads this from the node report.
 */
#ifndef HF_DAEMON_MODULES_FAILURES_CONDITION_H
#define HF_DAEMON_MODULES_FAILURES_CONDITION_H

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/finding_wire.h"
#include "daemon/words/reply.h"
#include "driver/driver.h"

struct hf_condition {
    bool recovers;  /* in crash recovery */
    bool starts;    /* in recovery and not yet online */
    bool counts;    /* becomes a failure if it persists */
    uint64_t holds; /* HF_SAID_HOLDS_*, while a member surveys its data directory */
    enum hf_finding_code finding;
    char text[HF_DRIVER_TEXT_MAX];     /* "" = healthy */
    char progress[HF_DRIVER_TEXT_MAX]; /* of a planned stop or its preparation */
};

/*
 * Returns whether the condition changed. A good probe, a start or a stop clears it, and an
 * unanswered probe keeps it. level is health.level.
 */
static inline bool hf_condition_note(struct hf_condition *last, unsigned level,
                                     const struct hf_driver_reply *reply)
{
    struct hf_condition now = {.finding = reply->finding};
    bool probe = reply->op == HF_OP_ENGINE_PROBE;
    bool stops = reply->op == HF_OP_ENGINE_STOP || reply->op == HF_OP_ENGINE_SETTLE;
    if ((stops && reply->more) || reply->op == HF_OP_ENGINE_SETTLE) {
        bool news = reply->more || last->progress[0];
        (void)snprintf(last->progress, sizeof(last->progress), "%s",
                       reply->more ? reply->text : "");
        return news;
    }
    if (!probe && !stops && reply->op != HF_OP_ENGINE_START && reply->op != HF_OP_ENGINE_PROMOTE)
        return false;
    if (probe && last->starts && reply->status == HF_DRV_OK) /* a promotion is in progress */
        return false;
    if (probe)
        memcpy(now.progress, last->progress, sizeof(now.progress));
    now.starts = !probe && reply->status == HF_DRV_RECOVERS;
    if (reply->op == HF_OP_ENGINE_START && reply->more)
        now.holds = reply->copies.said &
                    (HF_SAID_HOLDS_NOTHING | HF_SAID_HOLDS_PRIMARY | HF_SAID_HOLDS_REPLICA);
    now.recovers = probe && reply->probe.recovers;
    now.counts = reply->status == HF_DRV_UNWELL || reply->status == HF_DRV_CHECK_FAILED ||
                 (reply->status == HF_DRV_EXHAUSTED && level >= 4);
    if (now.starts || now.recovers || now.counts || (probe && reply->status == HF_DRV_AILING))
        (void)snprintf(now.text, sizeof(now.text), "%s", reply->text);
    else if (probe && (reply->status == HF_DRV_NO_ANSWER || reply->status == HF_DRV_SLOW))
        return false;
    bool changed = strcmp(now.text, last->text) != 0 || now.counts != last->counts ||
                   now.holds != last->holds || strcmp(now.progress, last->progress) != 0;
    *last = now;
    return changed;
}

static inline json_t *hf_condition_json(const struct hf_condition *one)
{
    json_t *json =
        json_pack("{s:b, s:b, s:b, s:o}", "starts", one->starts, "recovers", one->recovers,
                  "counts", one->counts, "text", hf_control_text(one->text));
    if (one->progress[0])
        (void)json_object_set_new(json, "progress", hf_control_text(one->progress));
    if (one->holds)
        (void)json_object_set_new(json, "holds", json_integer((json_int_t)one->holds));
    return hf_finding_attach(json, "text", one->finding);
}

#endif
