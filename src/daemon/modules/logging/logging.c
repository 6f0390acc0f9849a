/* logging.c - writes decisions, driver failures and this node's membership to the daemon's log. */
#include <string.h>

#include "core/maintenance.h"
#include "core/reason.h"
#include "daemon/module/module.h"
#include "daemon/words/history.h"
#include "daemon/words/promotion.h"

struct logged {
    struct hf_host *host;
    uint8_t last_status[3][HF_INSTANCES_MAX]; /* status last logged: probe, disk check, heartbeat */
    enum hf_core_condition condition;         /* as last logged */
    enum hf_core_condition seen_condition;    /* a second ago */
};

static enum hf_log_level level_of(const struct hf_history_record *record)
{
    static const uint16_t warnings[] = {
        HF_REASON_NODE_LOST,          HF_REASON_DAEMON_LOST,       HF_REASON_HEARTBEAT_STOPPED,
        HF_REASON_QUORUM_LOST,        HF_REASON_QUORUM_FORCED,     HF_REASON_NODE_QUARANTINED,
        HF_REASON_STOP_STUCK,         HF_REASON_STOP_HANGS,        HF_REASON_COMPANION_ENDED,
        HF_REASON_COMPANION_FAILS,    HF_REASON_COPY_SILENT,       HF_REASON_COPY_FORKED,
        HF_REASON_PROMOTED_UNSAFE,    HF_REASON_SWITCHOVER_UNDONE, HF_REASON_PATCH_UPDATE_FAILED,
        HF_REASON_PATCH_CHECK_FAILED, HF_REASON_PATCH_CUT_OFF,     HF_REASON_PATCH_LATE,
        HF_REASON_PATCH_NOT_BACK,     HF_REASON_PATCH_NOT_SERVED,  HF_REASON_PROMOTED_UNPROVED,
        HF_REASON_REQUESTED_FAILOVER, HF_REASON_PROMOTED_CONFLICT};
    if (record->type == HF_CHANGE_PHASE &&
        (record->phase == HF_FAILED || record->phase == HF_STRANDED))
        return HF_LEVEL_ERROR;
    for (size_t w = 0; w < sizeof(warnings) / sizeof(warnings[0]); w++) {
        if (record->reason.code == warnings[w])
            return HF_LEVEL_WARNING;
    }
    return hf_warning_if(
        (record->type == HF_CHANGE_RESTART && !hf_restart_is_planned(record->reason.code)) ||
        record->type == HF_CHANGE_EXCLUDE || record->type == HF_CHANGE_POWER);
}

static void on_history(struct hf_host *host, const struct hf_history_record *record)
{
    const struct hf_state *state = hf_core_state(host->core);
    char what[256], reason[512], choice[512];
    hf_own_reason_text(&record->reason, &state->spec, record->instance, reason, sizeof(reason));
    hf_choice_text(&record->choice, &record->reason, &state->spec, choice, sizeof(choice));
    hf_record_text(state, record, what, sizeof(what));
    const char *name =
        record->instance < HF_INSTANCES_MAX ? state->spec.instances[record->instance].name : "";
    if (strcmp(reason, what) == 0)
        reason[0] = '\0';
    hf_log_at(level_of(record), "%s%s%s%s%s%s%s", name, name[0] ? ": " : "", what,
              reason[0] ? ": " : "", reason, choice[0] ? "; " : "", choice);
}

static const char *condition_text(enum hf_core_condition condition)
{
    switch (condition) {
    case HF_CORE_NO_GROUP:
        return "no connection to corosync";
    case HF_CORE_NO_QUORUM:
        return "no quorum: this node cannot make changes and will stop its instances, except "
               "those in failsafe mode";
    case HF_CORE_JOINING:
        return "quorum reached; waiting for the cluster state";
    case HF_CORE_MEMBER:
        return "this node is a member of the cluster";
    }
    return "";
}

static void on_tick(struct hf_host *host)
{
    struct logged *logged = HF_STATE(host, logging);
    struct hf_core_view view;
    hf_core_view(host->core, &view);
    bool lasts = view.condition == logged->seen_condition;
    logged->seen_condition = view.condition;
    if (!lasts || view.condition == logged->condition)
        return;
    logged->condition = view.condition;
    hf_log_at(
        hf_warning_if(view.condition == HF_CORE_NO_GROUP || view.condition == HF_CORE_NO_QUORUM),
        "%s", condition_text(view.condition));
}

/* Health checks are logged only when their status changes, and not for a missing answer. */
static bool should_log(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    struct logged *logged = HF_STATE(host, logging);
    bool probe = reply->op == HF_OP_ENGINE_PROBE, beat = reply->op == HF_OP_HEARTBEAT;
    if (reply->op == HF_OP_DISK_ANSWERS) /* ten a second; the promotion logs the outcome */
        return false;
    if (reply->op == HF_OP_ADDRESS_DOWN && reply->text[0]) /* an agent failed to stop */
        return true;
    if (!probe && !beat && reply->op != HF_OP_DISK_CHECK)
        return reply->status != HF_DRV_OK;
    uint8_t *last_status = &logged->last_status[probe ? 0 : beat ? 2 : 1][instance];
    bool changed = *last_status != reply->status;
    *last_status = (uint8_t)reply->status;
    return changed && reply->status != HF_DRV_OK && reply->status != HF_DRV_NO_ANSWER;
}

/* The heartbeat watch sends each event only once. */
static void log_heartbeat(struct hf_host *host, uint16_t instance,
                          const struct hf_driver_reply *reply)
{
    const struct hf_state *state = hf_core_state(host->core);
    const char *name = state->spec.instances[instance].name;
    uint8_t owner = state->instances[instance].owner;
    if (reply->status == HF_DRV_OK && owner < HF_NODES_MAX)
        hf_log("%s: watching the heartbeat of %s, generation %u: this node is the failover target",
               name, state->spec.nodes[owner].name, state->instances[instance].generation);
    else if (reply->text[0])
        hf_log_warning("%s: %s", name, reply->text);
}

static void on_observe(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    if (reply->op == HF_OP_HEARTBEAT_WATCH) {
        log_heartbeat(host, instance, reply);
        return;
    }
    if (reply->op != HF_OP_ENGINE_PROBE && reply->status == HF_DRV_RECOVERS)
        return;
    bool verbose = reply->op == HF_OP_COMPANIONS || reply->op == HF_OP_UNMOUNT ||
                   reply->op == HF_OP_ENGINE_START; /* logged on success too */
    bool wanted = (verbose && reply->text[0]) || should_log(host, instance, reply);
    if (!wanted)
        return;
    hf_log_at(hf_warning_if(reply->status != HF_DRV_OK), "%s: %s: %s%s%s",
              hf_core_state(host->core)->spec.instances[instance].name,
              hf_driver_op_name((enum hf_driver_op)reply->op),
              hf_driver_status_text((enum hf_driver_status)reply->status),
              reply->text[0] ? ": " : "", reply->text);
}

const struct hf_module hf_logging_module = {
    .size = sizeof(struct logged),
    .tick = on_tick,
    .history = on_history,
    .observe = on_observe,
};
