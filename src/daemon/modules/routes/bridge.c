/*
 * bridge.c - keeps a node that reaches both sides of a partial partition on the side with quorum.
 *
 * The excluded nodes disturb the ring only through the members that they reach. Those members
 * therefore ignore them for as long as another member reports that it cannot reach them. A wrong
 * answer delays a node's return but risks no data, because the core sees an ordinary partition.
 */
#include "daemon/modules/routes/bridge.h"

#include "core/node_set.h"

#define LINK_DOWN_MS 1500U /* after a ring has formed, a broken link can still count as up */
#define LINK_UP_MS 5000U   /* after a node was ignored, its link can still count as down */
#define STRANDED_MS 40000U

void hf_bridge_ring(struct hf_bridge *bridge, uint64_t nodes, bool complete, uint64_t now_ms)
{
    bool disturbed = !complete && nodes == bridge->ring && hf_count_bits(nodes) > 1;
    if (!disturbed || !bridge->disturbed_ms)
        bridge->disturbed_ms = disturbed ? now_ms : 0;
    bridge->partial = !complete && (bridge->partial || disturbed);
    if (nodes != bridge->ring)
        bridge->formed_ms = now_ms;
    bridge->ring = nodes;
}

/* An older reading can show a broken link as up, or the link to the disturbing node as down. */
uint64_t hf_bridge_review(struct hf_bridge *bridge, uint64_t reached, uint64_t read_ms,
                          uint64_t hold_ms, uint64_t now_ms)
{
    bool reacts = bridge->disturbed_ms && read_ms >= bridge->disturbed_ms &&
                  read_ms >= bridge->formed_ms + LINK_DOWN_MS;
    uint64_t ignored = 0;
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        if (bridge->ring & hf_bit(n)) {
            bridge->ignored[n].until_ms = 0;
        } else if (reacts && reached & hf_bit(n) && now_ms >= bridge->ignored[n].until_ms) {
            bridge->ignored[n].since_ms = now_ms;
            bridge->ignored[n].until_ms = now_ms + hold_ms;
        }
        ignored |= now_ms < bridge->ignored[n].until_ms ? hf_bit(n) : 0;
    }
    bridge->disturbed_ms = reacts ? 0 : bridge->disturbed_ms;
    return ignored;
}

uint64_t hf_bridge_objections(const struct hf_bridge *bridge, uint64_t unreached, uint64_t now_ms)
{
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        if (bridge->ignored[n].until_ms && now_ms < bridge->ignored[n].until_ms + LINK_UP_MS)
            unreached &= ~hf_bit(n);
    }
    return bridge->partial ? unreached & ~bridge->ring : 0;
}

void hf_bridge_extend(struct hf_bridge *bridge, uint64_t objections, uint64_t stranded,
                      uint64_t hold_ms, uint64_t now_ms)
{
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        bool due = stranded & hf_bit(n) && now_ms >= bridge->ignored[n].since_ms + STRANDED_MS;
        if (objections & hf_bit(n) && now_ms < bridge->ignored[n].until_ms && !due)
            bridge->ignored[n].until_ms = now_ms + hold_ms;
    }
}

void hf_bridge_release(struct hf_bridge *bridge, uint64_t nodes, uint64_t now_ms)
{
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        if (nodes & hf_bit(n) && now_ms < bridge->ignored[n].until_ms)
            bridge->ignored[n].until_ms = now_ms;
    }
}
