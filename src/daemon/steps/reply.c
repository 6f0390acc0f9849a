/* reply.c - converts a driver's reply to an event of the core. */
#include "daemon/steps/reply.h"

static enum hf_step_status status_of(enum hf_driver_status status)
{
    switch (status) {
    case HF_DRV_OK:
        return HF_STEP_OK;
    case HF_DRV_TIMEOUT:
    case HF_DRV_CRASHED:
        return HF_STEP_TIMEOUT;
    case HF_DRV_NO_DEVICE:
        return HF_STEP_DISK_MISSING;
    case HF_DRV_IO:
        return HF_STEP_DISK_IO;
    case HF_DRV_UNSUPPORTED:
        return HF_STEP_NO_RESERVATIONS;
    case HF_DRV_NEWER:
        return HF_STEP_NEWER;
    case HF_DRV_FOREIGN:
        return HF_STEP_FOREIGN;
    case HF_DRV_KEY_LOST:
        return HF_STEP_KEY_LOST;
    case HF_DRV_WRONG_FS:
        return HF_STEP_FS_WRONG;
    case HF_DRV_CORRUPT_FS:
        return HF_STEP_FS_CORRUPT;
    case HF_DRV_BUSY:
        return HF_STEP_BUSY;
    case HF_DRV_NO_INTERFACE:
    case HF_DRV_ADDRESS_USED:
        return HF_STEP_ADDRESS;
    case HF_DRV_NO_ENGINE:
    case HF_DRV_ENGINE_EXIT:
        return HF_STEP_ENGINE_EXIT;
    case HF_DRV_ENGINE_STUCK:
        return HF_STEP_ENGINE_STUCK;
    case HF_DRV_NO_ANSWER:
        return HF_STEP_NO_ANSWER;
    case HF_DRV_SLOW:
        return HF_STEP_SLOW;
    case HF_DRV_DISK_FULL:
        return HF_STEP_DISK_FULL;
    case HF_DRV_DISK_CRAMMED:
        return HF_STEP_OK; /* a failure would make the core restart it */
    case HF_DRV_READ_ONLY:
        return HF_STEP_READ_ONLY;
    case HF_DRV_EXHAUSTED:
        return HF_STEP_EXHAUSTED;
    case HF_DRV_CHECK_FAILED:
        return HF_STEP_CHECK_FAILED;
    case HF_DRV_UNWELL:
        return HF_STEP_UNWELL;
    case HF_DRV_RECOVERS: /* no time limit: a restart would repeat the recovery */
    case HF_DRV_AILING:
        return HF_STEP_OK;
    case HF_DRV_OFF_ALREADY:
        return HF_STEP_OFF_ALREADY;
    case HF_DRV_STILL_ON:
        return HF_STEP_STILL_ON;
    case HF_DRV_FABRIC:
        return HF_STEP_FABRIC;
    case HF_DRV_TAKEN:
        return HF_STEP_TAKEN;
    case HF_DRV_FAILED:
        break;
    }
    return HF_STEP_FAILED;
}

/* The network monitor replies only when the status changes. */
static void log_network(const struct hf_driver_reply *reply)
{
    const char *how = "the link is up but no host responds";
    if (reply->status != HF_DRV_NO_ANSWER)
        how = reply->status == HF_DRV_OK
                  ? "available"
                  : hf_driver_status_text((enum hf_driver_status)reply->status);
    hf_log_at(hf_warning_if(reply->status != HF_DRV_OK), "public network: %s%s%s", how,
              reply->text[0] ? ": " : "", reply->text);
}

/* Copies the operation's results. address: the instance has a virtual IP address. */
static void fill_found(const struct hf_driver_reply *reply, bool address, struct hf_event_step *ret)
{
    if (reply->op == HF_OP_ACQUIRE) {
        ret->preempted = reply->acquire.key;
        ret->generation = reply->acquire.generation;
    } else if (reply->op == HF_OP_INSPECT) {
        ret->companions_up = reply->inspect.companions_may_run;
        ret->generation = reply->inspect.key_generation;
        ret->mounted = reply->inspect.mounted;
        /*
         * An address that disappeared while the daemon was down needs no restart: modules/addresses
         * restores it.
         */
        ret->address_up = reply->inspect.address_up ||
                          (address && reply->inspect.engine_running && reply->inspect.mounted);
        ret->engine_running = reply->inspect.engine_running;
        ret->key_held = reply->inspect.key_on_all_disks;
        ret->needs_restart = reply->inspect.needs_restart;
    } else if (reply->op == HF_OP_MOUNT || reply->op == HF_OP_STAMP) {
        ret->stamp = reply->stamp.value;
        ret->unstamped = reply->stamp.missing;
    } else if (reply->op == HF_OP_COMPANIONS) {
        ret->companions_bad = reply->companions.down | (uint64_t)reply->companions.failing << 8;
    } else if (reply->op == HF_OP_ENGINE_PROBE) {
        ret->recovers = reply->status == HF_DRV_RECOVERS;
    } else if (reply->op == HF_OP_KEY_WATCH) {
        ret->silent_ms = reply->key_watch.rest_ms;
    } else if (reply->op == HF_OP_ENGINE_COPIES || reply->op == HF_OP_ENGINE_START) {
        ret->found = reply->copies.said | (reply->copies.replay_paused ? HF_SAID_REPLAY_PAUSED : 0);
        if (reply->op == HF_OP_ENGINE_START && reply->more &&
            reply->finding == HF_FINDING_START_BLOCKED)
            ret->found |= HF_SAID_BLOCKED;
        if (reply->op == HF_OP_ENGINE_COPIES && reply->copies.unprotected[0])
            ret->found |= HF_SAID_UNPROTECTED;
        ret->backlog_ms = reply->copies.backlog_ms;
        ret->found |= reply->copies.slots_ready ? HF_SAID_HAS_SLOTS : 0;
        ret->position =
            ret->found & HF_SAID_DETACHED ? reply->copies.position : reply->copies.applied;
    } else if (reply->op == HF_OP_ENGINE_SITE) {
        hf_site_view_put(&reply->copies.other_site, ret);
    } else if (reply->op == HF_OP_ENGINE_STOP) {
        ret->position = reply->copies.applied;
    } else if (reply->op == HF_OP_HEARTBEAT) {
        ret->place = reply->heartbeat.place;
    } else if (reply->op == HF_OP_HEARTBEAT_WATCH) {
        ret->silent_ms = reply->heartbeat_watch.silent_ms;
        ret->generation = reply->heartbeat_watch.others;
    }
}

void hf_step_replied(struct hf_host *host, const struct hf_driver_reply *reply)
{
    struct hf_event event = {.type = HF_EVENT_STEP};
    uint16_t instance = (uint16_t)reply->id;
    if (reply->op == HF_OP_NETWORK)
        log_network(reply);
    else if (instance >= HF_INSTANCES_MAX)
        hf_log_at(hf_warning_if(reply->status != HF_DRV_OK), "%s: %s%s%s",
                  hf_driver_op_name((enum hf_driver_op)reply->op),
                  hf_driver_status_text((enum hf_driver_status)reply->status),
                  reply->text[0] ? ": " : "", reply->text);
    event.step = (struct hf_event_step){
        .id = reply->id,
        .status = (uint8_t)status_of((enum hf_driver_status)reply->status),
        .more = reply->more,
        .took_ms = reply->took_ms,
        .text = reply->text[0] ? reply->text : NULL,
    };
    if (instance < HF_INSTANCES_MAX)
        fill_found(reply, hf_copy_has_address(hf_core_state(host->core), instance), &event.step);
    hf_host_submit(host, &event);
}
