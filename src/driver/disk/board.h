/*
 * board.h - what the daemon, the heartbeats and the key watches of a node know of each other, in
 * memory that they share.
 *
 * Failure modes: before anybody opened it (tests, tools) no heartbeat rests, and none is known to
 * have arrived.
 */
#ifndef HF_DRIVER_DISK_BOARD_H
#define HF_DRIVER_DISK_BOARD_H

#include <stdbool.h>
#include <stdint.h>

#define HF_BOARD_SLOTS 1024u
#define HF_BOARD_FRESH_MS 2150u /* while a heartbeat goes on, its newest write is no older */

/* Before the workers are forked. 0 or a negative errno. */
int hf_board_open(void);

/* The daemon says whether the heartbeat of the instance in that slot may rest (heartbeat/pace.h).
 */
void hf_board_let_rest(unsigned slot, bool may);
bool hf_board_may_rest(unsigned slot);

/* A write to that disk of the instance, which began then, has ended well; 0 = its heartbeat has
 * ended. Times are of hf_monotonic_ms. */
void hf_board_arrived(unsigned slot, unsigned disk, uint64_t began_ms);

/* Whether there is such a write, to any disk. */
bool hf_board_beats(unsigned slot);

/* When the newest such write began; 0 = there is none. */
uint64_t hf_board_arrived_ms(unsigned slot, unsigned disk);

#endif
