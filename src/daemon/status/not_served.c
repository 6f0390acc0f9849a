/*
 * not_served.c - what a person can do about an instance that no node runs, and why it cannot be
 * moved.
 */
#include <stdio.h>

#include "base/error.h"
#include "daemon/status/status.h"
#include "daemon/words/hint.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

/* Of a node that is up, and was taken out of service: one command ends that. */
static bool is_held_back(const struct hf_state *state, uint16_t i, uint8_t node,
                         struct hf_reason *ret)
{
    if (!state->nodes[node].up)
        return false;
    *ret = hf_status_obstacle(state, i, node);
    return ret->code == HF_REASON_NODE_DRAINED || ret->code == HF_REASON_NODE_QUARANTINED;
}

/* node: HF_NODE_NONE = of any */
static struct hf_reason held_back(const struct hf_state *state, uint16_t instance, uint8_t node)
{
    struct hf_reason reason;
    for (uint8_t n = 0; n < HF_NODES_MAX; n++)
        if (state->spec.nodes[n].name[0] && (node == HF_NODE_NONE || node == n) &&
            is_held_back(state, instance, n, &reason))
            return reason;
    return hf_reason_make(HF_REASON_NONE);
}

struct hf_reason hf_status_to_mend(const struct hf_state *state, uint16_t instance)
{
    const struct hf_instance_state *now = &state->instances[instance];
    const struct hf_instance_spec *spec = &state->spec.instances[instance];
    if (hf_spec_is_member(spec) && now->reason.code == HF_REASON_NO_OWNER_LEFT &&
        !state->nodes[hf_member_node(spec)].up)
        return hf_reason_node(HF_REASON_NODE_DOWN, hf_member_node(spec));
    if (now->stamp.refused && now->reason.code == HF_REASON_NO_OWNER_LEFT)
        return hf_reason_node(HF_REASON_DATA_OLDER, now->last_owner);
    bool failed = now->excluded || now->reason.code != HF_REASON_NO_OWNER_LEFT;
    struct hf_reason held =
        failed ? hf_reason_make(HF_REASON_NONE) : held_back(state, instance, HF_NODE_NONE);
    return held.code == HF_REASON_NONE ? now->reason : held;
}

json_t *hf_status_refuse_unserved(const struct hf_state *state, uint16_t instance, uint8_t node)
{
    const struct hf_instance_state *now = &state->instances[instance];
    struct hf_reason held = held_back(state, instance, node);
    const char *name = state->spec.instances[instance].name;
    char why[HF_ERROR_TEXT_MAX], hint[HF_ERROR_TEXT_MAX];
    if (!now->wanted || now->owner != HF_NODE_NONE)
        return NULL;
    (void)hf_reason_text(&now->reason, &state->spec, why, sizeof(why));
    if (held.code == HF_REASON_NONE)
        (void)snprintf(hint, sizeof(hint),
                       "The instance starts as soon as a node can run it. To see what prevents "
                       "that, run: holdfast why %s",
                       name);
    else
        (void)hf_hint_text(&held, &state->spec, instance, hint, sizeof(hint));
    return hf_control_errorf(hf_reason_word(now->reason.code), hint,
                             "cannot move %s because it is %s%s%s", name,
                             hf_phase_word(hf_phase_of(now)), why[0] ? ": " : "", why);
}
