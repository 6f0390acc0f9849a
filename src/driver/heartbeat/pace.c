#include "driver/heartbeat/pace.h"

#include "base/assert.h"
#include "base/planted.h"

bool hf_pace_may_rest(uint64_t *led, uint64_t watchers, bool own)
{
    bool may = !own && watchers && !(watchers & ~*led);
    *led |= HF_PLANTED(ONE_LEAD_FOR_ALL) ? UINT64_MAX : watchers;
    return may;
}

/* In each round the write of the one before is seen to have ended. Until then the disk may have
 * either block. */
bool hf_pace_is_behind(const struct hf_pace *pace, uint64_t now_ms)
{
    return !(pace->rests && pace->rest_ms) && !HF_PLANTED(LEAD_STALLS_ALONE) &&
           (now_ms < pace->sure_ms ||
            now_ms - pace->sure_ms >= pace->interval_ms + pace->interval_ms / 2);
}

uint64_t hf_pace_alarm(uint64_t now_ms)
{
    return now_ms + HF_PACE_ALARM_MS;
}

/* So many whole intervals as fit; 0 = that would be no rest. */
static uint16_t rest_ms(const struct hf_pace *pace)
{
    uint32_t most_ms = pace->rests_long ? HF_PACE_LONG_REST_MS : HF_PACE_REST_MS;
    uint32_t intervals = most_ms / pace->interval_ms;
    return intervals > 1 ? (uint16_t)(intervals * pace->interval_ms) : 0;
}

/* A write that is still under way may arrive after this one, and take back what this announces. */
bool hf_pace_turn(struct hf_pace *pace, uint64_t now_ms, bool may_rest)
{
    HF_ASSERT(pace->interval_ms > 0);
    bool due =
        now_ms < pace->began_ms || now_ms - pace->began_ms + pace->interval_ms / 2 >= pace->rest_ms;
    if (may_rest && !due)
        return false;
    pace->rest_ms = may_rest && !pace->under_way ? rest_ms(pace) : 0;
    pace->began_ms = now_ms;
    pace->under_way = true;
    return true;
}

void hf_pace_ended(struct hf_pace *pace)
{
    pace->under_way = false;
    pace->sure_ms = pace->began_ms;
    pace->rests = pace->rest_ms > 0;
}
