/* patch.c - what the state alone tells of a patch run: its words, and whether a node may go now. */
#include "core/patch.h"

#include "base/planted.h"
#include "core/node_set.h"
#include "core/replication/zones.h"
#include "core/state.h"

#define MINUTE_MS UINT64_C(60000)
#define DAY_MS (1440 * MINUTE_MS)

const char *hf_patch_state_word(uint8_t state)
{
    static const char *const words[HF_PATCH_STATES] = {"none", "running", "failed", "done",
                                                       "aborted"};
    return state < HF_PATCH_STATES ? words[state] : "unknown";
}

const char *hf_patch_step_word(uint8_t step)
{
    static const char *const words[HF_PATCH_STEPS] = {
        "outside",  "waiting", "judging", "draining",  "updating", "rebooting",
        "checking", "trying",  "serving", "returning", "patched"};
    return step < HF_PATCH_STEPS ? words[step] : "unknown";
}

const char *hf_patch_reboot_word(uint8_t reboot)
{
    static const char *const words[HF_REBOOTS] = {"auto", "never", "always"};
    return reboot < HF_REBOOTS ? words[reboot] : "unknown";
}

bool hf_patch_is_open(const struct hf_patch_run *run)
{
    return run->state == HF_PATCH_RUNNING || run->state == HF_PATCH_FAILED;
}

enum hf_patch_step hf_patch_step_now(const struct hf_patch_run *run)
{
    return run->node < HF_NODES_MAX ? (enum hf_patch_step)run->steps[run->node] : HF_PATCH_OUTSIDE;
}

bool hf_patch_awaits(const struct hf_state *state, uint8_t node)
{
    const struct hf_patch_run *run = &state->patch;
    if (run->state != HF_PATCH_RUNNING || run->node != node || run->outcome)
        return false;
    enum hf_patch_step step = hf_patch_step_now(run);
    return step == HF_PATCH_JUDGING || (step >= HF_PATCH_UPDATING && step <= HF_PATCH_CHECKING);
}

struct hf_reason hf_patch_hinders(const struct hf_state *state, uint8_t node, uint64_t up)
{
    const struct hf_patch_run *run = &state->patch;
    uint64_t voters = hf_state_voters(state), down = voters & ~up & ~run->absent;
    if (!(up & hf_bit(node)))
        return hf_reason_node(HF_REASON_NODE_DOWN, node);
    if (HF_PLANTED(PATCH_BESIDE_LOSS))
        return hf_reason_make(HF_REASON_NONE);
    if (down)
        return hf_reason_node(HF_REASON_NODE_DOWN, (uint8_t)__builtin_ctzll(down));
    unsigned witness = hf_state_has_witness(state);
    unsigned left = hf_count_bits(voters & up & ~hf_bit(node)) + witness;
    bool stays_up = run->terms.reboot == HF_REBOOT_NEVER && run->terms.despite;
    if (2 * left <= hf_count_bits(voters) + witness && !stays_up)
        return hf_reason_node(HF_REASON_PATCH_QUORUM, node);
    return hf_reason_make(HF_REASON_NONE);
}

static bool is_synchronizing(const struct hf_state *state, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    const struct hf_copy_state *copy = &state->instances[i].copy;
    unsigned safe = 0;
    for (unsigned k = 0, count = hf_copy_members(state, i, members); k < count; k++)
        safe += state->instances[members[k]].copy.stand == HF_STAND_SAFE;
    return hf_copy_is_vacant(state, i) ||
           (copy->role == HF_COPY_FOLLOWS && copy->stand != HF_STAND_SAFE &&
            !hf_copy_is_standby(state, i) && hf_copy_may_vote(state, i) &&
            safe < hf_zones_wanted(state, i));
}

uint16_t hf_patch_unsettled(const struct hf_state *state, uint64_t up)
{
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_instance_state *now = &state->instances[i];
        bool idle = now->owner == HF_NODE_NONE;
        bool excused = !now->wanted || (state->patch.terms.despite && !now->patch_home);
        const struct hf_instance_spec *spec = &state->spec.instances[i];
        if (hf_spec_is_member(spec) &&
            (now->copy.turn != HF_TURN_NONE || (!idle && is_synchronizing(state, i))))
            return i;
        excused |= hf_spec_is_member(spec) && state->nodes[hf_member_node(spec)].drained;
        if (!spec->name[0] || (idle && excused))
            continue;
        if (idle || !now->wanted || now->phase != HF_ONLINE || !(up & hf_bit(now->owner)))
            return i;
    }
    return HF_INSTANCE_NONE;
}

uint64_t hf_patch_window_ms(const struct hf_patch_terms *terms, uint64_t local_ms)
{
    uint64_t from = terms->from_min * MINUTE_MS;
    uint64_t lasts = (terms->to_min * MINUTE_MS + DAY_MS - from) % DAY_MS;
    uint64_t since = (local_ms % DAY_MS + DAY_MS - from) % DAY_MS;
    return !lasts || since < lasts ? 0 : DAY_MS - since;
}
