/*
 * path.h - fence agents that shut a node's path to the disks, and leave it running.
 *
 * Only who runs an agent learns what it is. It answers HF_STEP_FABRIC, and has done nothing; the
 * state notes the agent, and only then it is told to shut the path. So whatever becomes of that
 * attempt, no path is shut that the state does not know of. A shut path fences instances with
 * disks, and no others. The node may join again, but is not up and gets nothing until the path is
 * open (decide_path.c).
 *
 * All of it stands in the upper bits of a node's power_level, which every version keeps as they
 * are. To an earlier one that is a level without an agent: it runs none, and counts on no fence.
 */
#ifndef HF_CORE_PATH_H
#define HF_CORE_PATH_H

#include "base/planted.h"
#include "core/state.h"

#define HF_PATH_LEVEL 0x0fu /* the fencing level itself */
#define HF_PATH_SURE 0x10u  /* the switch said that it is shut, and nobody can have opened it */
#define HF_PATH_FIRST 0x20u /* from here on a bit for each agent that may have shut it */

_Static_assert(HF_FENCING_MAX <= HF_PATH_LEVEL && HF_PATH_FIRST << HF_AGENTS_MAX <= 0x100u,
               "level and agents fit into power_level");

struct hf_core;
struct hf_proposal;

/* The bits of the agents that may have shut it; 0 = it is open. */
static inline unsigned hf_path_shut(const struct hf_node_state *node)
{
    return node->power_level & ~(HF_PATH_FIRST - 1);
}

static inline uint8_t hf_level_tried(const struct hf_node_state *node)
{
    return node->power_level & HF_PATH_LEVEL;
}

/* That of the agent of a level; 0 = the level has none. */
static inline unsigned hf_path_bit(const struct hf_cluster_spec *cluster, unsigned level)
{
    const struct hf_agent_spec *agent = hf_spec_agent(cluster, level);
    return agent ? HF_PATH_FIRST << (agent - cluster->agents) : 0;
}

/* Whether what is done about the power of a node just now is done to its path. */
static inline bool hf_path_meant(const struct hf_state *state, uint8_t n)
{
    const struct hf_node_state *node = &state->nodes[n];
    return node->power != HF_POWER_LEFT &&
           hf_path_shut(node) & hf_path_bit(&state->spec.cluster, hf_level_tried(node));
}

/* Whether it keeps a node from serving an instance. */
static inline bool hf_path_fences(const struct hf_state *state, uint16_t i, uint8_t n)
{
    return state->nodes[n].power_level & HF_PATH_SURE &&
           (hf_spec_on_array(&state->spec.instances[i]) || HF_PLANTED(PATH_FENCES_ALL));
}

/* decide_path.c. True: its path is being opened, or it is back; nothing else is done to it. */
bool hf_propose_path(struct hf_core *core, uint8_t node, struct hf_proposal *proposal);
/* Others may have opened it meanwhile. True: that was proposed. */
bool hf_propose_path_doubt(struct hf_core *core, uint8_t node, struct hf_proposal *proposal);

#endif
