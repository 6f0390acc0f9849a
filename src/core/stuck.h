/* stuck.h - a node that is up, but blocks a failover because it cannot release a disk. */
#ifndef HF_CORE_STUCK_H
#define HF_CORE_STUCK_H

#include <stdbool.h>
#include <stdint.h>

struct hf_core;

/* The monotonic time after which the node is reset for this instance's sake; UINT64_MAX = never. */
uint64_t hf_stuck_deadline(const struct hf_core *core, uint16_t i, uint8_t node);

/* Whether that time has passed for any instance. Otherwise the core wakes for it. */
bool hf_node_is_stuck(struct hf_core *core, uint8_t node);

#endif
