/*
 * pace.h - which of a node's heartbeats are written each interval, and which rest. Pure.
 *
 * Of the heartbeats that a node watches one leads: it is written each interval. The others rest,
 * and say so in their blocks. What the watcher's rules (rules.h) lean on: when one that has not
 * said so misses a write, or ends, all are written each interval from the next round on. So who
 * sees a lead stand still, and its own block too, knows what it would know if none rested. The
 * simulator runs the same rules. Times: the writer's clock.
 */
#ifndef HF_DRIVER_HEARTBEAT_PACE_H
#define HF_DRIVER_HEARTBEAT_PACE_H

#include <stdbool.h>
#include <stdint.h>

#define HF_PACE_REST_MS 500u       /* at most, between two writes: half of the least disk_silence */
#define HF_PACE_LONG_REST_MS 2000u /* where no reservation fences: disk_silence says nothing */
#define HF_PACE_ALARM_MS 2000u     /* by then the daemon has named another lead */

/* Of one heartbeat. Begins with its first two, and zeros. */
struct hf_pace {
    uint32_t interval_ms;
    bool rests_long;
    uint64_t began_ms; /* its last write, */
    bool under_way;
    uint16_t rest_ms; /* and the rest that this announces; 0 = none */
    uint64_t sure_ms; /* when the newest one that has ended began, */
    bool rests;       /* and whether that announced one */
};

/* Asked of each heartbeat in turn, with the set of the nodes that are known to watch it; led: those
 * that have a lead, 0 at first. One that nobody watches does not rest: somebody is about to.
 * own: its node tells by it whether disks take writes. */
bool hf_pace_may_rest(uint64_t *led, uint64_t watchers, bool own);

/* Whether it has missed a write that a watcher waits for. To be asked when those that lead have had
 * their turn. */
bool hf_pace_is_behind(const struct hf_pace *pace, uint64_t now_ms);

/* One is behind, begins or ends: until when none rests. */
uint64_t hf_pace_alarm(uint64_t now_ms);

/* Each interval: whether a write is to begin. If so it counts as begun, and announces rest_ms. */
bool hf_pace_turn(struct hf_pace *pace, uint64_t now_ms, bool may_rest);

/* No write is under way any more. */
void hf_pace_ended(struct hf_pace *pace);

#endif
