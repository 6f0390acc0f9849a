/*
 * patience.c - what the daemons say of patience, and the swarm's checker of I11: in whatever
 * cluster a seed has made and mistreated, a pause within the patience moves nothing.
 */
#include "patience.h"

#include "core/case.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/patience.h"

#define CHECKPOINT_US (4 * SIM_S)
#define ALONE_MS 2500u /* longer, and those who have no quorum without it begin to stop */
#define BACK_US (3 * SIM_S)

void sim_patience_draw(struct sim_world *world, uint64_t root)
{
    struct sim_rng rng = {root * 0xc2b2ae3d27d4eb4full + 19};
    for (uint8_t n = 0; n < SIM_NODES; n++) {
        world->node[n].is_virtual = sim_chance(&rng, 700);
        world->node[n].seen_ms = sim_chance(&rng, 400) ? (uint32_t)sim_between(&rng, 300, 6000) : 0;
    }
    for (unsigned i = 0; i < SIM_INSTANCES; i++) {
        uint64_t most_ms = sim_chance(&rng, 300) ? 500 : sim_chance(&rng, 800) ? 4000 : 12000;
        world->disk[i].cost_ms = (uint32_t)sim_between(&rng, 0, most_ms);
        world->disk[i].busy = sim_chance(&rng, 500);
    }
}

static void tell(struct sim_world *world, uint8_t n, uint16_t i)
{
    const struct sim_node *node = &world->node[n];
    const struct hf_cluster_spec *cluster = &node->core->state.spec.cluster;
    bool little = world->disk[i].busy && !world->calm && (world->now / CHECKPOINT_US + i) % 2;
    const struct hf_patience_case of = {.stated = cluster->patience_stated,
                                        .stated_ms = cluster->patience_ms,
                                        .is_virtual = node->is_virtual,
                                        .bounded = node->bound_ms > 0,
                                        .bound_ms = node->bound_ms,
                                        .heartbeat_ms = cluster->heartbeat_ms,
                                        .cost_ms = world->disk[i].cost_ms / (little ? 3 : 1),
                                        .seen_ms = {node->seen_ms}};
    struct hf_event event = {.type = HF_EVENT_PATIENCE, .patience = {i, hf_patience_of(&of).ms}};
    if (event.patience.ms != node->core->local[i].patience_ms)
        sim_step(world, n, &event);
}

void sim_patience_tell(struct sim_world *world)
{
    for (uint8_t n = 0; n < world->nodes; n++) {
        const struct sim_node *node = &world->node[n];
        if (!node->is_virtual && !node->seen_ms && !node->core->state.spec.cluster.patience_stated)
            continue;
        for (uint64_t left = node->engines; left && node->daemon && !node->frozen; left &= left - 1)
            tell(world, n, (uint16_t)__builtin_ctzll(left));
    }
}

/* The least patience of what it serves; 0 = it is none to be tried. */
static uint32_t least_ms(const struct sim_world *world, uint8_t n)
{
    const struct sim_node *node = &world->node[n];
    uint32_t least = node->daemon && node->engines ? UINT32_MAX : 0;
    for (uint64_t left = node->engines; left && least; left &= left - 1) {
        const struct hf_local *local = &node->core->local[__builtin_ctzll(left)];
        uint32_t ms = local->phase == HF_ONLINE ? local->patience_ms : 0;
        least = ms < least ? ms : least;
    }
    return least;
}

static uint64_t begun_early(const struct sim_world *world)
{
    return world->coverage->early + world->coverage->shots;
}

/* Whether history, from that record on, has a node that was lost, or something that stopped for
 * want of quorum or key. */
static bool has_loss(const struct hf_state *state, uint64_t from)
{
    for (uint64_t h = from; h < state->history_count; h++) {
        const struct hf_history_record *record = &state->history[h % HF_HISTORY_MAX];
        uint16_t code = record->reason.code;
        if (record->type == HF_CHANGE_NODE_LOST ||
            (record->type == HF_CHANGE_CLEARED &&
             (code == HF_REASON_QUORUM_LOST || code == HF_REASON_KEY_LOST)))
            return true;
    }
    return false;
}

/* An instance that is tried again by its own clock may make others move: those that are told to
 * stop from then on, and not for a failure. */
static uint64_t moved_for_retry(const struct hf_state *state, uint64_t from)
{
    uint64_t moved = 0;
    bool retried = false;
    for (uint64_t h = from; h < state->history_count; h++) {
        const struct hf_history_record *record = &state->history[h % HF_HISTORY_MAX];
        retried |= record->reason.code == HF_REASON_RETRY;
        if (retried && record->type == HF_CHANGE_GOAL_STOP &&
            !hf_reason_is_failure(record->reason.code))
            moved |= sim_bit(record->instance);
    }
    return moved;
}

static void stand_still(struct sim_world *world, uint8_t n, uint64_t ms)
{
    struct sim_node *node = &world->node[n];
    uint64_t before = begun_early(world), engines = node->engines, life = node->life;
    uint64_t records = node->core->state.history_count;
    bool rests = !world->windows && !world->measured; /* else things move for their own reasons */
    sim_trace(world, "PAUSE of %s for %llu ms", sim_node_name(world, n), (unsigned long long)ms);
    sim_freeze(world, n);
    node->paused = sim_chance(&world->rng, 500);
    sim_run(world, world->now + ms * SIM_MS);
    sim_thaw(world, n);
    sim_run(world, world->now + BACK_US);
    world->coverage->pauses++;
    engines &= ~moved_for_retry(&node->core->state, records);
    if (begun_early(world) != before || node->life != life ||
        has_loss(&node->core->state, records) || (rests && engines & ~node->engines))
        sim_violation(world, "I11: a pause of %s, %llu ms, was taken for a death",
                      sim_node_name(world, n), (unsigned long long)ms);
}

static bool command_hangs(const struct sim_world *world)
{
    for (uint32_t k = 0; k < world->pending_end; k++) {
        const struct sim_pending *pending = &world->pending[k];
        if (pending->used && !pending->effect_done && pending->begun + BACK_US < world->now)
            return true;
    }
    return false;
}

/* A command that an earlier fault has left hanging fails in its own time, or is carried out after
 * all, and moves something. */
static bool is_at_rest(struct sim_world *world)
{
    sim_run(world, world->now + SIM_PATH_HANGS_US + SIM_S);
    return !world->violation[0] && world->now >= world->changed_us + BACK_US &&
           !command_hangs(world) && sim_whole(world);
}

void sim_check_pause(struct sim_world *world)
{
    if (!is_at_rest(world))
        return;
    uint8_t first = (uint8_t)sim_between(&world->rng, 0, world->nodes - 1);
    for (uint8_t k = 0; k < world->nodes; k++) {
        uint8_t n = (uint8_t)((first + k) % world->nodes);
        uint64_t ms = least_ms(world, n);
        if (!ms || !hf_may_act(world->node[n].core))
            continue;
        const struct hf_core *core = world->node[n].core;
        bool spare = 2 * (hf_count_bits(hf_up_nodes(core)) - 1) > core->quorum.expected;
        ms = spare || ms < ALONE_MS ? ms : ALONE_MS;
        stand_still(world, n, sim_chance(&world->rng, 500) ? ms : sim_between(&world->rng, 1, ms));
        return;
    }
}
