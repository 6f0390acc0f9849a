/* heartbeats.c - decides which disk heartbeats of this node can slow down
 * (driver/heartbeat/pace.h). Each node reports the heartbeats that it watches, as one hexadecimal
 * digit for every four instances. No heartbeat slows down until all members have reported. */
#include <string.h>

#include "daemon/modules/node_report/node_report.h"
#include "driver/disk/board.h"
#include "driver/heartbeat/pace.h"

_Static_assert(HF_INSTANCES_MAX <= HF_BOARD_SLOTS, "each has its place");

static const char digits[16] = "0123456789abcdef";

#define SECTION "watches"

struct heartbeats {
    struct hf_host *host;
    uint64_t watches[HF_INSTANCES_MAX]; /* request that is watching; 0 = none */
};

static void set_watch(struct hf_host *host, uint16_t i, uint64_t id)
{
    struct heartbeats *beats = HF_STATE(host, heartbeats);
    if (!beats->watches[i] != !id)
        hf_report_changed(host);
    beats->watches[i] = id;
}

static void watch_ended(struct hf_host *host, uint64_t id)
{
    struct heartbeats *beats = HF_STATE(host, heartbeats);
    uint16_t i = (uint16_t)(id & 0xffff);
    if (i < HF_INSTANCES_MAX && beats->watches[i] == id)
        set_watch(host, i, 0);
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct heartbeats *beats = HF_STATE(host, heartbeats);
    char text[HF_INSTANCES_MAX / 4];
    size_t length = 0;
    for (size_t at = 0; at < sizeof(text); at++) {
        unsigned four = 0;
        for (unsigned bit = 0; bit < 4; bit++)
            four |= (unsigned)(beats->watches[4 * at + bit] != 0) << bit;
        text[at] = digits[four];
        length = four ? at + 1 : length;
    }
    (void)json_object_set_new(report, SECTION, json_stringn(text, length));
}

static bool has_slot(const json_t *bitmap, uint16_t slot)
{
    if (slot / 4u >= json_string_length(bitmap))
        return false;
    const char *digit = memchr(digits, json_string_value(bitmap)[slot / 4], sizeof(digits));
    return digit && (digit - digits) >> slot % 4 & 1;
}

/* Returns false if a member has not reported. */
static bool gather(struct hf_host *host, const json_t *ret[HF_NODES_MAX])
{
    for (uint64_t left = host->members; left; left &= left - 1) {
        int n = __builtin_ctzll(left);
        ret[n] = json_object_get(hf_report_all(host)[n], SECTION);
        if (!ret[n])
            return false;
    }
    return true;
}

/* Checks the phase too, because a killed worker leaves its flag in shared memory. */
static bool writes(struct hf_host *host, uint16_t i)
{
    struct hf_local_view here;
    hf_core_local_view(host->core, i, &here);
    return here.phase == HF_ONLINE && hf_board_beats(i);
}

static void on_tick(struct hf_host *host)
{
    const json_t *bitmaps[HF_NODES_MAX];
    uint64_t led = 0, place, members = gather(host, bitmaps) ? host->members : 0;
    uint16_t beside;
    bool has_beside = hf_core_beside(host->core, &beside, &place);
    for (uint16_t i = 0; i < hf_core_state(host->core)->instance_end; i++) {
        uint64_t watchers = 0;
        for (uint64_t left = writes(host, i) ? members : 0; left; left &= left - 1)
            watchers |= has_slot(bitmaps[__builtin_ctzll(left)], i) ? left & -left : 0;
        hf_board_let_rest(i, hf_pace_may_rest(&led, watchers, has_beside && i == beside));
    }
}

static void on_observe(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    if (reply->op != HF_OP_HEARTBEAT_WATCH)
        return;
    if (!reply->more)
        watch_ended(host, reply->id);
    else if (reply->status == HF_DRV_OK)
        set_watch(host, i, reply->id);
}

static void on_action(struct hf_host *host, const struct hf_action *action)
{
    if (action->type == HF_ACTION_CANCEL)
        watch_ended(host, action->id);
}

static void on_reported(struct hf_host *host, uint8_t node, const json_t *report)
{
    (void)node;
    (void)report;
    on_tick(host);
}

const struct hf_module hf_heartbeats_module = {
    .size = sizeof(struct heartbeats),
    .members = on_tick,
    .tick = on_tick,
    .action = on_action,
    .observe = on_observe,
    .report = on_report,
    .reported = on_reported,
};
