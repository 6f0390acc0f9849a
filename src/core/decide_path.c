/*
 * decide_path.c - a path to the disks that was shut is opened again.
 *
 * The node never stopped: what it had mounted would write as soon as it could. So it is told to
 * open its path itself, which it does when it holds nothing of any disk (power.c). If that fails it
 * has shown that it is clean, and the others try; then it is left to a person. While it is away the
 * path is opened only when it is fenced otherwise: a person or a power switch said that it is off.
 */
#include <string.h>

#include "core/actions.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/path.h"
#include "core/power.h"
#include "core/request.h"

/* The first level whose agent is to open it; HF_FENCING_MAX = none is. */
static uint8_t level_to_open(const struct hf_core *core, uint8_t n)
{
    const struct hf_cluster_spec *cluster = &core->state.spec.cluster;
    for (uint8_t f = 0; f < cluster->fencing_count; f++) {
        if (hf_path_shut(&core->state.nodes[n]) & hf_path_bit(cluster, f) &&
            !hf_spec_agent(cluster, f)->leave_off)
            return f;
    }
    return HF_FENCING_MAX;
}

static bool is_back(const struct hf_core *core, uint8_t n)
{
    return hf_up_nodes(core) & hf_bit(n);
}

/* From this decision on it is no fence any more. */
static void order(struct hf_core *core, uint8_t n, uint8_t level, uint8_t by,
                  struct hf_proposal *proposal)
{
    const struct hf_node_state *state = &core->state.nodes[n];
    struct hf_change change = hf_power_change(n, HF_POWER_ON, HF_REASON_PATH_OPENS, by);
    change.generation = hf_path_shut(state) | level;
    change.number = by;
    change.noticed_ms = by == n ? 0 : state->power_retry_ms;
    hf_propose(proposal, &change);
}

static void has_failed(struct hf_core *core, uint8_t n, const char *text,
                       struct hf_proposal *proposal)
{
    const struct hf_node_state *state = &core->state.nodes[n];
    struct hf_change change =
        hf_power_change(n, HF_POWER_LEFT, HF_REASON_PATH_OPEN_FAILED, state->power_by);
    uint64_t tried = state->power_tried | hf_bit(state->power_by);
    uint8_t by = hf_power_runner(core, tried);
    memcpy(change.text, text, sizeof(change.text));
    change.generation = hf_path_shut(state);
    if (by != HF_NODE_NONE) {
        change.phase = HF_POWER_ON;
        change.generation = state->power_level;
        change.number = by;
        change.key = tried;
        change.noticed_ms = state->power_retry_ms;
    } else if (is_back(core, n)) {
        change.generation &= ~hf_path_bit(&core->state.spec.cluster, hf_level_tried(state));
        change.choice = hf_reason_node(HF_REASON_PATH_LEFT_SHUT, n);
    } else {
        change.noticed_ms = core->wall_ms + HF_POWER_RETRY_MS;
    }
    hf_propose(proposal, &change);
}

static void opening(struct hf_core *core, uint8_t n, struct hf_proposal *proposal)
{
    const struct hf_node_state *state = &core->state.nodes[n];
    const struct hf_power_said *said = &core->power_said[n];
    struct hf_change change = hf_power_change(n, HF_POWER_LEFT, HF_REASON_NONE, state->power_by);
    change.generation = hf_path_shut(state);
    if (!is_back(core, state->power_by)) {
        hf_propose(proposal, &change); /* whether it is clean is not known any more */
        return;
    }
    if (!said->order || said->order != state->power_order || said->node != state->power_by)
        return;
    if (said->status != HF_STEP_OK) {
        has_failed(core, n, said->text, proposal);
        return;
    }
    change.reason.code = HF_REASON_PATH_IS_OPEN;
    change.generation &= ~hf_path_bit(&core->state.spec.cluster, hf_level_tried(state));
    hf_propose(proposal, &change);
}

/* As when it is up: what was said of its power is of the past. */
static void not_fenced(struct hf_core *core, uint8_t n, struct hf_proposal *proposal)
{
    struct hf_change change = hf_change_make(HF_CHANGE_NODE_FLAGS, HF_REASON_NODE_BACK);
    change.node = change.reason.node = n;
    change.flags = hf_node_flags(&core->state.nodes[n]) & ~HF_FLAG_FENCED;
    hf_propose(proposal, &change);
}

static void came_back(struct hf_core *core, uint8_t n, bool opens, struct hf_proposal *proposal)
{
    const struct hf_node_state *state = &core->state.nodes[n];
    uint8_t level = level_to_open(core, n);
    if (state->fenced)
        not_fenced(core, n, proposal);
    if (level == HF_FENCING_MAX || !core->hellos[n].opens) {
        struct hf_change change =
            hf_power_change(n, HF_POWER_LEFT, HF_REASON_PATH_LEFT_SHUT, HF_NODE_NONE);
        hf_propose(proposal, &change);
    } else if (opens && (state->power_by == n || state->power_tried & hf_bit(n))) {
        opening(core, n, proposal);
    } else {
        order(core, n, level, n, proposal);
    }
}

bool hf_propose_path(struct hf_core *core, uint8_t n, struct hf_proposal *proposal)
{
    const struct hf_node_state *state = &core->state.nodes[n];
    if (!hf_path_shut(state))
        return false;
    bool opens = state->power == HF_POWER_ON && hf_path_meant(&core->state, n);
    bool off =
        state->fenced || (HF_PLANTED(PATH_OPENED_AT_ONCE) && state->power_level & HF_PATH_SURE);
    uint8_t level = level_to_open(core, n);
    if (is_back(core, n))
        came_back(core, n, opens, proposal);
    else if (opens)
        opening(core, n, proposal);
    else if (!off || state->power != HF_POWER_LEFT || level == HF_FENCING_MAX)
        return false;
    else if (!hf_power_rests(core, n))
        order(core, n, level, hf_power_runner(core, 0), proposal);
    return true;
}

bool hf_propose_path_doubt(struct hf_core *core, uint8_t n, struct hf_proposal *proposal)
{
    const struct hf_node_state *state = &core->state.nodes[n];
    if (!(state->power_level & HF_PATH_SURE))
        return false;
    struct hf_change change =
        hf_power_change(n, HF_POWER_LEFT, HF_REASON_FENCE_IN_DOUBT, HF_NODE_NONE);
    change.generation = hf_path_shut(state);
    hf_propose(proposal, &change);
    return true;
}
