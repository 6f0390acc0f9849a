/* stranded.h - finds a stranded primary that this node keeps out of the ring. Private to routes. */
#ifndef HF_DAEMON_ROUTES_STRANDED_H
#define HF_DAEMON_ROUTES_STRANDED_H

#include "core/state.h"

/* Each set has one bit for each node. */
struct hf_partition {
    uint8_t self;
    uint64_t ring;
    uint64_t unreached;             /* all links from this node are down */
    uint64_t reached[HF_NODES_MAX]; /* by each other node of the ring, as it has just reported */
};

/* The nodes outside the ring that have a replicated primary which no member can replace. */
uint64_t hf_stranded_nodes(const struct hf_state *state, uint64_t ring);

/* One of those nodes that could form a majority if this node left the ring, or HF_NODE_NONE. The
 * change of rings must not stop any instance. */
uint8_t hf_stranded_by_self(const struct hf_state *state, const struct hf_partition *partition);

#endif
