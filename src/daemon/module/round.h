/*
 * round.h - what the daemon does again and again: looks that go round the instances, at most one a
 * second, and their timers.
 */
#ifndef HF_DAEMON_MODULE_ROUND_H
#define HF_DAEMON_MODULE_ROUND_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

/* How long a round takes that is least_s for up to five instances: ten take twice as long, and no
 * number more than four times. */
static inline unsigned hf_round_s(unsigned count, unsigned least_s)
{
    return least_s * (count < 5 ? 5 : count > 20 ? 20 : count) / 5;
}

/* Whether one is due in this second, so that count of them take round_s and no less. */
static inline bool hf_round_has_turn(uint64_t second, unsigned count, unsigned round_s)
{
    return second * count % round_s < count;
}

/* From the callback of a timer that repeats: it comes next at a multiple of its interval, as the
 * workers' turns do (driver/process/turns.h); not later than it would, and a quarter sooner at
 * most. */
static inline void hf_round_keep_beat(uv_timer_t *timer, uv_timer_cb callback)
{
    uint64_t interval_ms = uv_timer_get_repeat(timer), late_ms = uv_now(timer->loop) % interval_ms;
    uint64_t gain_ms = late_ms < interval_ms / 4 ? late_ms : interval_ms / 4;
    (void)uv_timer_start(timer, callback, interval_ms - gain_ms, interval_ms);
}

#endif
