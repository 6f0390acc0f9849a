#include "daemon/measure/recovery_target.h"

#define SECOND_MS 1000u
#define US_PER_KIB 2.5   /* pgbench under max_wal_size = 64MB, beside 1GB: 20 us a page of 8 KiB */
#define OVER_LOOKS 3     /* of the newest 16 */
#define RECORD_BYTES 64u /* of a usual one without a whole page */
#define AIM_PERCENT 85u  /* of the target; the rest allows for errors of the estimate */
#define GUESS_TIMES 2u   /* a slow computer replays so much slower than is assumed */

/* Of whole pages in the log. bench/busy: 58 us of the server's for each of 8 KiB, and the kernel's.
 * A part is for each byte that is logged, and less when they are compressed. */
#define US_PER_PAGE_KIB 5.0
#define US_PER_LOGGED_KIB 3.0
#define HUGE_BYTES (UINT64_C(1) << 30)

/* Where the engine does not count its pages the estimate is rough, so it gives way early. */
#define DEAR_PERMILLE (HF_TARGET_COST_PERMILLE * 8 / 10)
#define CHEAP_PERMILLE (HF_TARGET_COST_PERMILLE / 2)
/* Where it does: a limit that is a quarter lower costs a third more at most. */
#define BEARABLE_PERMILLE (HF_TARGET_COST_PERMILLE * 3 / 4)
/* From this spread on, doubling the recovery time saves only about a tenth of the cost. */
#define WIDE_SPREAD 0.85
#define WIDE_TIMES 2u
#define NARROW_SPREAD 0.7

static uint64_t most(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static uint64_t before_replay_ms(const struct hf_target_ask *ask)
{
    return ask->expected.detect_ms + ask->expected.takeover_ms + ask->expected.start_ms;
}

static uint64_t left_ms(const struct hf_target_ask *ask)
{
    uint64_t gone_ms = before_replay_ms(ask);
    return gone_ms < ask->within_ms ? ask->within_ms - gone_ms : 0;
}

/* With the shortest failover delay. */
static uint64_t most_replay_ms(const struct hf_target_ask *ask)
{
    uint64_t gone_ms = before_replay_ms(ask) - ask->spare_ms;
    return gone_ms < ask->within_ms ? ask->within_ms - gone_ms : 0;
}

static uint64_t least_replay_ms(const struct hf_target_ask *ask)
{
    return ask->within_ms / (ask->twice ? 6 : 3);
}

static uint16_t patience_with(struct hf_patience_case of, uint64_t replay_ms)
{
    of.cost_ms += replay_ms;
    return hf_patience_of(&of).ms;
}

uint16_t hf_target_await(struct hf_target_ask *ask, const struct hf_patience_case *of)
{
    ask->expected.detect_ms -= ask->expected.patience_ms;
    uint64_t for_both_ms = left_ms(ask), fits_ms = 0;
    for (uint64_t beyond_ms = for_both_ms + 1; fits_ms + 1 < beyond_ms;) {
        uint64_t ms = (fits_ms + beyond_ms) / 2;
        if (ms + patience_with(*of, ms) <= for_both_ms)
            fits_ms = ms;
        else
            beyond_ms = ms;
    }
    uint64_t delay_ms = most(for_both_ms - fits_ms, patience_with(*of, 0));
    struct hf_patience_case shortest = *of;
    shortest.bounded = true;
    shortest.bound_ms = 0;
    ask->expected.detect_ms += delay_ms;
    ask->spare_ms = delay_ms - patience_with(shortest, 0);
    ask->twice = patience_with(*of, ask->within_ms / 3) > patience_with(*of, 0);
    return patience_with(*of, fits_ms);
}

/* If the target is far out of reach, a tenth more hardly matters and avoids costly false alarms. */
uint64_t hf_target_delay_ms(uint32_t within_ms, const struct hf_recovery_estimate *expected)
{
    uint64_t aim_ms = (uint64_t)within_ms * AIM_PERCENT / 100;
    uint64_t needed_ms = expected->total_ms - expected->patience_ms;
    if (needed_ms > within_ms)
        return needed_ms / 10;
    return aim_ms > needed_ms ? aim_ms - needed_ms : 0;
}

static uint64_t replayed_in(const struct hf_target_ask *ask, uint64_t ms)
{
    return ask->expected.rate / SECOND_MS * ms;
}

uint64_t hf_target_budget(const struct hf_target_ask *ask)
{
    return most(replayed_in(ask, most(left_ms(ask), least_replay_ms(ask))), HF_RECOVERY_LITTLE);
}

/* The limit that meets the default target. */
static uint64_t default_limit(const struct hf_target *target, const struct hf_target_ask *ask)
{
    uint64_t replay_ms = target->short_delay ? most_replay_ms(ask) * AIM_PERCENT / 100 : 0;
    return most(hf_target_budget(ask), replayed_in(ask, replay_ms));
}

static uint64_t limit_of(const struct hf_target *target, const struct hf_target_ask *ask)
{
    if (ask->stated)
        return hf_target_budget(ask) / (ask->guessed ? GUESS_TIMES : 1);
    return most(default_limit(target, ask), target->affordable);
}

/* By default a server that is found with very much log is brought down in steps. */
uint64_t hf_target_limit(struct hf_target *target, const struct hf_target_ask *ask, uint64_t now_ms)
{
    uint64_t log = ask->expected.log_bytes, budget = hf_target_budget(ask);
    if (target->holds && target->busy.at_ms && now_ms >= target->busy.at_ms + HF_TARGET_QUIET_MS &&
        log <= budget)
        *target = (struct hf_target){.rest_bytes = log};
    if (target->holds)
        return limit_of(target, ask);
    if (log < target->rest_bytes)
        target->rest_bytes = log;
    if (log <= budget && log <= target->rest_bytes + budget / 4)
        return 0;
    *target = (struct hf_target){
        .holds = true, .since_ms = now_ms, .affordable = log > HUGE_BYTES ? log / 2 : 0};
    return limit_of(target, ask);
}

/* The log between two looks, in bytes. */
struct parts {
    double plain, packed; /* records without their pages, and those as they are logged */
    double pages;         /* as they would be whole */
};

static struct parts parts_of(const struct hf_target_look *from, const struct hf_target_look *to)
{
    if (to->recorded <= from->recorded || to->records <= from->records || to->pages < from->pages)
        return (struct parts){0};
    uint64_t all = to->recorded - from->recorded, pages = to->pages - from->pages;
    uint64_t usual = (to->records - from->records) * RECORD_BYTES;
    uint64_t plain = most(usual < all ? usual : all, all > pages ? all - pages : 0);
    return (struct parts){(double)plain, (double)(all - plain), (double)pages};
}

/* The share of those pages that the server would also log under its own limit. Checkpoints that are
 * `longer` times as far apart log 1 / (spread + (1 - spread) * longer) of them. */
static double own_share(const struct parts *log, double spread, uint64_t limit, uint64_t own_limit)
{
    double plain = (double)limit * log->plain / (log->plain + log->packed), share = 0;
    for (unsigned round = 0; round < 8; round++) {
        double longer = (double)own_limit / (plain + share * ((double)limit - plain));
        share = 1 / (spread + (1 - spread) * longer);
    }
    return share;
}

static uint32_t extra_permille(double share, double own)
{
    return (uint32_t)(1000 * (share < 1 ? share : 1) * (1 - own) + 0.5);
}

static uint32_t cost_of(const struct hf_target_look *from, const struct hf_target_look *to,
                        uint64_t limit, const struct hf_target_ask *ask)
{
    if (!to->ours || limit >= to->own_limit)
        return 0;
    struct parts log = parts_of(from, to);
    double work_us = (double)(to->written - from->written) / 1024 * US_PER_KIB;
    double own = (double)limit / (double)to->own_limit;
    if (log.pages > 0) { /* also those that backends write out before the checkpoint does */
        work_us = (log.pages * US_PER_PAGE_KIB + log.packed * US_PER_LOGGED_KIB) / 1024;
        own = own_share(&log, ask->expected.spread, limit, to->own_limit);
    }
    double lost_ms = work_us / 1000 / (double)most(ask->processors, 1) +
                     (double)(to->waited_ms - from->waited_ms);
    return extra_permille(lost_ms / (double)(to->at_ms - from->at_ms), own);
}

/* The share of the disk's time for extra page writes, during which commits can wait. Each page is
 * written twice. An engine that counts its pages also reports its waits, which cost_of includes. */
static uint32_t disk_cost_of(const struct hf_target_look *from, const struct hf_target_look *to,
                             uint64_t limit, const struct hf_target_ask *ask)
{
    if (!to->ours || limit >= to->own_limit || to->pages || !ask->expected.speed.write)
        return 0;
    double busy_s = 2 * (double)(to->written - from->written) / (double)ask->expected.speed.write;
    return extra_permille(busy_s * SECOND_MS / (double)(to->at_ms - from->at_ms),
                          (double)limit / (double)to->own_limit);
}

uint32_t hf_target_cost(const struct hf_target *target)
{
    return (uint32_t)most(target->cost_permille, target->disk_permille);
}

/* More log saves writes only if pages change repeatedly. The two thresholds avoid oscillation. */
static bool wants_short_delay(const struct hf_target *target, double spread)
{
    if (target->short_delay)
        return target->disk_permille > CHEAP_PERMILLE / 2 && spread < WIDE_SPREAD;
    return target->disk_permille > DEAR_PERMILLE && spread < NARROW_SPREAD;
}

static void weigh(struct hf_target *target, const struct hf_target_ask *ask,
                  const struct hf_target_look *look)
{
    uint64_t limit = limit_of(target, ask);
    uint32_t cost = cost_of(&target->window, look, limit, ask);
    uint32_t disk = disk_cost_of(&target->window, look, limit, ask);
    uint32_t times = ask->expected.spread >= WIDE_SPREAD ? WIDE_TIMES : 1;
    uint32_t dear = times * (look->pages ? HF_TARGET_COST_PERMILLE : DEAR_PERMILLE);
    target->cost_permille = target->cost_known ? (target->cost_permille + cost) / 2 : cost;
    target->disk_permille = target->cost_known ? (target->disk_permille + disk) / 2 : disk;
    target->short_delay = wants_short_delay(target, ask->expected.spread);
    target->cost_known = true;
    target->window = *look;
    target->peaks_ms[1] = target->peaks_ms[0];
    target->peaks_ms[0] = 0;
    if (ask->stated)
        target->affordable = 0;
    else if ((cost > dear && target->cost_permille > dear) ||
             (disk > HF_TARGET_DISK_PERMILLE && target->disk_permille > HF_TARGET_DISK_PERMILLE))
        target->affordable = limit + limit / 2;
    else if (target->cost_permille < times * (look->pages ? BEARABLE_PERMILLE : CHEAP_PERMILLE) &&
             target->disk_permille < HF_TARGET_DISK_PERMILLE * 3 / 4)
        target->affordable -= target->affordable / 4;
}

static bool follows(const struct hf_target_look *from, const struct hf_target_look *to)
{
    return from->at_ms && to->at_ms > from->at_ms && to->position >= from->position &&
           to->written >= from->written && to->waited_ms >= from->waited_ms;
}

static bool is_still(const struct hf_target *target, const struct hf_target_ask *ask)
{
    return target->rate < hf_target_budget(ask) / 1000;
}

static bool has_moved(uint64_t was, uint64_t now)
{
    return now > was + was / 8 || now < was - was / 8;
}

void hf_target_steady(struct hf_target *target, const struct hf_recovery_estimate *expected)
{
    if (expected->total_ms > target->peaks_ms[0] && expected->total_ms < UINT32_MAX)
        target->peaks_ms[0] = (uint32_t)expected->total_ms;
    if (!expected->calculated_rate || expected->log_bytes < HF_RECOVERY_LITTLE)
        return;
    /* A harmonic mean follows a drop quickly, such as when WAL compression begins. */
    double was = (double)(target->mean_rate ? target->mean_rate : most(expected->rate, 1));
    target->mean_rate = (uint64_t)(8 / (7 / was + 1 / (double)most(expected->rate, 1)) + 0.5);
    if (has_moved(target->steady_rate, target->mean_rate))
        target->steady_rate = target->mean_rate;
}

void hf_target_looked(struct hf_target *target, const struct hf_target_ask *ask,
                      const struct hf_target_look *look)
{
    const struct hf_target_look *last = &target->last;
    if (!follows(last, look)) {
        target->last = target->window = target->busy = *look;
        target->rate = look->log_bytes / (HF_TARGET_WINDOW_MS / SECOND_MS); /* between two probes */
        return;
    }
    target->rate = (look->position - last->position) * SECOND_MS / (look->at_ms - last->at_ms);
    if (look->position - target->busy.position >= hf_target_budget(ask) / 4)
        target->busy = *look;
    if (look->at_ms >= target->since_ms + HF_TARGET_SETTLE_MS)
        target->over = (uint16_t)(target->over << 1 |
                                  (look->log_bytes > replayed_in(ask, most_replay_ms(ask))));
    if (look->at_ms >= target->window.at_ms + HF_TARGET_WINDOW_MS)
        weigh(target, ask, look);
    target->last = *look;
    if (is_still(target, ask) && look->log_bytes <= replayed_in(ask, most_replay_ms(ask)))
        target->over = 0;
}

bool hf_target_rests(const struct hf_target *target, const struct hf_target_ask *ask)
{
    uint64_t budget = hf_target_budget(ask), log = ask->expected.log_bytes;
    return target->cost_known && hf_target_cost(target) == 0 && is_still(target, ask) &&
           log <= budget && log <= target->last.log_bytes + budget / 16;
}

enum hf_target_miss hf_target_miss(const struct hf_target *target, const struct hf_target_ask *ask)
{
    if (most_replay_ms(ask) > 0 && __builtin_popcount(target->over) < OVER_LOOKS)
        return HF_TARGET_KEPT;
    bool much_log = ask->expected.log_bytes > replayed_in(ask, before_replay_ms(ask));
    if (most_replay_ms(ask) < least_replay_ms(ask) && !much_log)
        return HF_TARGET_SHORT;
    if (limit_of(target, ask) > default_limit(target, ask))
        return HF_TARGET_COSTLY;
    return hf_target_budget(ask) < target->last.least ? HF_TARGET_LEAST : HF_TARGET_DISK;
}
