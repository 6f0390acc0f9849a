/* force.c - whether a quorum may be forced, and with which mark. What that does: state_force.c. */
#include "core/force.h"

#include <string.h>

#include "base/assert.h"
#include "base/mark.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/node_set.h"

bool hf_force_bars(enum hf_force_stage stage)
{
    return stage == HF_FORCE_BEGUN || (stage == HF_FORCE_FENCED && !HF_PLANTED(FENCED_GOES_ON));
}

static bool is_newer(const struct hf_core *core, uint8_t n)
{
    const struct hf_hello *hello = &core->hellos[n];
    if (core->sync == HF_SYNC_REGIME) /* what was said in HELLO may be long ago */
        return core->synced & hf_bit(n) &&
               (core->behind || !(core->synced & hf_bit(core->config.node)));
    return hello->epoch != core->state.epoch ? hello->epoch > core->state.epoch
                                             : hello->index > core->state.index;
}

void hf_core_force_view(const struct hf_core *core, struct hf_force_view *ret)
{
    *ret = (struct hf_force_view){.member = hf_core_condition(core) == HF_CORE_MEMBER,
                                  .ring = core->quorum.nodes | core->membership.members,
                                  .heard = hf_bit(core->config.node)};
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        bool said =
            core->hellos[n].heard || (core->sync == HF_SYNC_REGIME && core->hellos[n].speaks);
        if (n == core->config.node || !(core->membership.members & hf_bit(n)) || !said)
            continue;
        ret->heard |= hf_bit(n);
        ret->newer |= is_newer(core, n) ? hf_bit(n) : 0;
        ret->older |= core->hellos[n].speaks < HF_FORMAT_SECOND ? hf_bit(n) : 0;
    }
    for (uint16_t i = 0; i < core->state.instance_end; i++) {
        const struct hf_local *local = &core->local[i];
        ret->holds |= local->engine_up || local->mounted || local->address_up ||
                      (core->state.spec.instances[i].name[0] && !local->inspected);
    }
}

static bool first_of(uint64_t nodes, uint8_t *ret_node)
{
    if (nodes)
        *ret_node = (uint8_t)__builtin_ctzll(nodes);
    return nodes;
}

enum hf_force_obstacle hf_force_hindered(const struct hf_state *state,
                                         const struct hf_force_view *view, uint64_t survivors,
                                         bool follows, uint8_t *ret_node)
{
    uint64_t voters = hf_state_voters(state);
    *ret_node = HF_NODE_NONE;
    if (view->member)
        return HF_FORCE_HAS_QUORUM;
    if (first_of(view->ring & hf_spec_nodes(&state->spec) & ~survivors, ret_node))
        return HF_FORCE_ANSWERS;
    if (follows)
        return view->holds ? HF_FORCE_HOLDS : HF_FORCE_MAY;
    if (first_of(survivors & ~voters, ret_node))
        return HF_FORCE_NO_VOTE;
    if (first_of(survivors & ~view->heard, ret_node))
        return HF_FORCE_UNHEARD;
    if (2 * hf_count_bits(survivors) > hf_count_bits(voters) + hf_state_has_witness(state))
        return HF_FORCE_MAJORITY;
    if (first_of(survivors & view->older, ret_node))
        return HF_FORCE_TOO_OLD;
    if (!HF_PLANTED(FORCE_FROM_OLDER) && first_of(survivors & view->newer, ret_node))
        return HF_FORCE_NEWER;
    return view->holds ? HF_FORCE_HOLDS : HF_FORCE_MAY;
}

static uint16_t tag_of_name(const char *name)
{
    uint32_t hash = 2166136261u; /* FNV-1a */
    for (; *name; name++)
        hash = (hash ^ (uint8_t)*name) * 16777619u;
    uint16_t tag = (uint16_t)(hash ^ (hash >> 16));
    return tag ? tag : 1;
}

uint16_t hf_state_tag(const struct hf_state *state)
{
    return hf_mark_tag(tag_of_name(state->spec.cluster.name), state->forced);
}

uint16_t hf_force_mark(const struct hf_state *state, uint64_t survivors)
{
    HF_ASSERT(survivors);
    unsigned mark =
        hf_mark_count(state->forced) * HF_MARK_NODES + (unsigned)__builtin_ctzll(survivors) + 1;
    if (mark == tag_of_name(state->spec.cluster.name)) /* no tag is 0 */
        mark += HF_MARK_NODES;
    return mark <= HF_MARK_MAX ? (uint16_t)mark : 0;
}

/* Also of what is offline: the lost nodes may know otherwise. */
bool hf_force_takes(const struct hf_state *state, uint16_t i)
{
    return state->spec.instances[i].name[0] && hf_spec_keyed(&state->spec, i) &&
           (state->instances[i].wanted || !HF_PLANTED(FORCE_TAKES_WANTED));
}

/* Every survivor has this version, and nobody else is left who could not read the second format. */
void hf_core_force(struct hf_core *core, uint64_t survivors, uint16_t mark, const char *who,
                   uint64_t wall_ms)
{
    struct hf_state *state = &core->state;
    HF_ASSERT(!core->out && survivors & hf_bit(core->config.node));
    if (state->forced == mark)
        return;
    state->index++;
    state->wall_ms = wall_ms;
    struct hf_change change = hf_change_make(HF_CHANGE_FORMAT, HF_REASON_FORMAT_RAISED);
    change.number = change.reason.number = HF_FORMAT_SECOND;
    (void)hf_state_apply(state, &change, wall_ms, NULL); /* it may be in use */
    change = hf_change_make(HF_CHANGE_FORCE, HF_REASON_QUORUM_FORCED);
    change.node = change.origin = change.reason.node = core->config.node;
    change.number = change.reason.number = hf_spec_nodes(&state->spec) & ~survivors;
    change.generation = mark;
    size_t length = strlen(who);
    memcpy(change.text, who, length < HF_NAME_MAX ? length : HF_NAME_MAX - 1);
    (void)hf_state_apply(state, &change, wall_ms, NULL);
}
