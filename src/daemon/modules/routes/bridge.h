/* bridge.h - decides which excluded nodes this node ignores. Private to routes. */
#ifndef HF_DAEMON_ROUTES_BRIDGE_H
#define HF_DAEMON_ROUTES_BRIDGE_H

#include "core/state.h"

/* Each set has one bit for each node. All zero is the initial state. */
struct hf_bridge {
    uint64_t ring, formed_ms; /* the last ring with quorum */
    uint64_t disturbed_ms;    /* it has formed again, and this node has not reacted; 0 = no */
    bool partial;             /* that has happened since the last ring with all voters */
    struct {
        uint64_t since_ms, until_ms;
    } ignored[HF_NODES_MAX];
};

/* A new ring with quorum has formed. `complete` means that it has all voters. */
void hf_bridge_ring(struct hf_bridge *bridge, uint64_t nodes, bool complete, uint64_t now_ms);

/* Returns the nodes to ignore now. One that is new is ignored for `hold_ms`. `reached` was read at
 * read_ms. */
uint64_t hf_bridge_review(struct hf_bridge *bridge, uint64_t reached, uint64_t read_ms,
                          uint64_t hold_ms, uint64_t now_ms);

/* The nodes that the other members should keep ignoring for this node's sake. */
uint64_t hf_bridge_objections(const struct hf_bridge *bridge, uint64_t unreached, uint64_t now_ms);

/* Applies a member's objections. A stranded node (stranded.h) still gets an occasional attempt. */
void hf_bridge_extend(struct hf_bridge *bridge, uint64_t objections, uint64_t stranded,
                      uint64_t hold_ms, uint64_t now_ms);

/* Stops ignoring these nodes at the next review. */
void hf_bridge_release(struct hf_bridge *bridge, uint64_t nodes, uint64_t now_ms);

#endif
