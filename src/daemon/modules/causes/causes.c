/* causes.c - adds the drivers' explanations of failures and forced stops to history. */
#include <string.h>

#include "daemon/modules/audit/audit.h"
#include "daemon/status/said.h"
#include "driver/driver.h"

struct hf_causes {
    struct hf_host *host;
    struct hf_cause {
        uint16_t reason; /* the matching reason code; 0 = no failure */
        char text[HF_DRIVER_TEXT_MAX];
    } of[HF_INSTANCES_MAX][3]; /* probe, disk check, key watch */
};

static uint16_t reason_of(uint32_t status)
{
    static const uint16_t reasons[HF_DRV_FAILED + 1] = {
        [HF_DRV_ENGINE_EXIT] = HF_REASON_ENGINE_EXITED,
        [HF_DRV_NO_ANSWER] = HF_REASON_ENGINE_SILENT,
        [HF_DRV_SLOW] = HF_REASON_ENGINE_SILENT,
        [HF_DRV_UNWELL] = HF_REASON_ENGINE_UNWELL,
        [HF_DRV_EXHAUSTED] = HF_REASON_EXHAUSTED,
        [HF_DRV_CHECK_FAILED] = HF_REASON_CHECK_FAILED,
        [HF_DRV_DISK_FULL] = HF_REASON_DISK_FULL,
        [HF_DRV_READ_ONLY] = HF_REASON_READ_ONLY,
        [HF_DRV_IO] = HF_REASON_DISK_LOST,
        [HF_DRV_NO_DEVICE] = HF_REASON_DISK_MISSING};
    return status <= HF_DRV_FAILED ? reasons[status] : HF_REASON_NONE;
}

static void on_observe(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    struct hf_causes *causes = HF_STATE(host, causes);
    struct hf_cause *all = causes->of[instance];
    struct hf_cause *one = reply->op == HF_OP_ENGINE_PROBE ? &all[0]
                           : reply->op == HF_OP_DISK_CHECK ? &all[1]
                           : reply->op == HF_OP_KEY_WATCH  ? &all[2]
                                                           : NULL;
    if (reply->op == HF_OP_ENGINE_START)
        memset(all, 0, sizeof(causes->of[instance]));
    if (one && (one->reason = reason_of(reply->status)) != HF_REASON_NONE)
        memcpy(one->text, reply->text, sizeof(one->text));
    if (reply->op == HF_OP_UNMOUNT && reply->status == HF_DRV_OK && reply->text[0])
        hf_audit_ended(host, instance, reply->text);
    if (reply->op != HF_OP_ENGINE_STOP || reply->status != HF_DRV_OK ||
        reply->finding != HF_FINDING_FORCED_STOP)
        return;
    hf_audit_forced(host, instance, reply->text);
    hf_log_warning("%s did not stop cleanly (%s)",
                   hf_core_state(host->core)->spec.instances[instance].name, reply->text);
}

static void on_history(struct hf_host *host, const struct hf_history_record *record)
{
    struct hf_causes *causes = HF_STATE(host, causes);
    if (record->instance >= HF_INSTANCES_MAX || record->reason.node != hf_core_self(host->core) ||
        !hf_said_is_failure(record))
        return;
    struct hf_cause *all = causes->of[record->instance];
    for (size_t k = 0; k < sizeof(causes->of[0]) / sizeof(*all); k++) {
        if (all[k].reason != record->reason.code || !all[k].text[0])
            continue;
        hf_audit_cause(host, record, all[k].text);
        memset(all, 0, sizeof(causes->of[0]));
    }
}

const struct hf_module hf_causes_module = {
    .size = sizeof(struct hf_causes),
    .history = on_history,
    .observe = on_observe,
};
