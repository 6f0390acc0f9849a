#include "daemon/causes.h"

#include <string.h>

#include "daemon/asked.h"
#include "daemon/status/said.h"
#include "driver/driver.h"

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

bool hf_causes_replied(struct hf_causes *causes, struct hf_asked *asked, uint16_t instance,
                       const struct hf_driver_reply *reply)
{
    struct hf_cause *all = causes->of[instance];
    struct hf_cause *one = reply->op == HF_OP_ENGINE_PROBE ? &all[0]
                           : reply->op == HF_OP_DISK_CHECK ? &all[1]
                           : reply->op == HF_OP_KEY_WATCH  ? &all[2]
                                                           : NULL;
    if (reply->op == HF_OP_ENGINE_START)
        memset(all, 0, sizeof(causes->of[instance]));
    if (one && (one->reason = reason_of(reply->status)) != HF_REASON_NONE)
        memcpy(one->text, reply->text, sizeof(one->text));
    if (reply->op != HF_OP_ENGINE_STOP || reply->status != HF_DRV_OK ||
        reply->finding != HF_FINDING_FORCED_STOP)
        return false;
    hf_asked_forced(asked, instance, reply->text);
    return true;
}

static void tell(struct hf_causes *causes, struct hf_asked *asked,
                 const struct hf_history_record *record)
{
    struct hf_cause *all = causes->of[record->instance];
    for (size_t k = 0; k < sizeof(causes->of[0]) / sizeof(*all); k++) {
        if (all[k].reason != record->reason.code || !all[k].text[0])
            continue;
        hf_asked_cause(asked, record, all[k].text);
        memset(all, 0, sizeof(causes->of[0]));
    }
}

void hf_causes_follow(struct hf_causes *causes, struct hf_asked *asked,
                      const struct hf_state *state, uint8_t self)
{
    uint64_t from = causes->history_count;
    causes->history_count = state->history_count;
    if (state->history_count > from + HF_HISTORY_MAX)
        from = state->history_count - HF_HISTORY_MAX;
    for (; from < state->history_count; from++) {
        const struct hf_history_record *record = &state->history[from % HF_HISTORY_MAX];
        if (record->instance < HF_INSTANCES_MAX && record->reason.node == self &&
            hf_said_is_failure(record))
            tell(causes, asked, record);
    }
}
