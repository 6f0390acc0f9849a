/* What a takeover took, step by step, for pictures: the same words as in the report of a drill.
 *
 * The reservation comes first; then disks and address side by side; then the engine, when both are
 * there. A step that took nothing was not needed. */
#include "daemon/words/history.h"

static void moment(json_t *list, const char *name, uint64_t at_ms)
{
    (void)json_array_append_new(
        list, json_pack("{s:s, s:I, s:n}", "name", name, "at_ms", (json_int_t)at_ms, "took_ms"));
}

/* Returns when it ended. */
static uint64_t step(json_t *list, const char *name, uint64_t begin_ms, uint32_t took_ms)
{
    if (took_ms)
        (void)json_array_append_new(list, json_pack("{s:s, s:I, s:I}", "name", name, "at_ms",
                                                    (json_int_t)(begin_ms + took_ms), "took_ms",
                                                    (json_int_t)took_ms));
    return begin_ms + took_ms;
}

json_t *hf_phases_json(const uint32_t timings[HF_TIMINGS], const struct hf_outage *outage)
{
    uint64_t online_ms = outage->ms - outage->blocked_ms;
    json_t *list = json_array();
    uint64_t total_ms = timings[HF_TIMING_TOTAL];
    if (total_ms == 0 || total_ms > online_ms - outage->detect_ms)
        return list;
    uint64_t decided_ms = online_ms - total_ms;
    uint32_t stop_ms = timings[HF_TIMING_STOP];
    moment(list, "noticed", outage->detect_ms);
    if (stop_ms && stop_ms <= decided_ms - outage->detect_ms)
        (void)step(list, "stopped", decided_ms - stop_ms, stop_ms);
    moment(list, "decided", decided_ms);
    uint64_t fenced_ms = step(list, "reservation taken", decided_ms, timings[HF_TIMING_ACQUIRE]);
    uint64_t mounted_ms = step(list, "mounted", fenced_ms, timings[HF_TIMING_MOUNT]);
    uint64_t address_ms = step(list, "address up", fenced_ms, timings[HF_TIMING_ADDRESS]);
    (void)step(list, "recovered", mounted_ms > address_ms ? mounted_ms : address_ms,
               timings[HF_TIMING_ENGINE]);
    moment(list, "online", online_ms);
    return list;
}
