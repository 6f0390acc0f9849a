/*
 * check_decisions.c - every decision has its reason; moves per fault are bounded; nothing fails
 * back outside its window. (Whether it was fair: check_room.c.)
 */
#include "world.h"

static bool needs_reason(uint8_t type)
{
    return type == HF_CHANGE_ASSIGN || type == HF_CHANGE_GOAL_STOP || type == HF_CHANGE_RESTART ||
           type == HF_CHANGE_REGIME || type == HF_CHANGE_NODE_LOST || type == HF_CHANGE_WANTED ||
           type == HF_CHANGE_CLEARED;
}

void sim_check_reasons(struct sim_world *world, const struct hf_history_record *record)
{
    if (record->type < HF_CHANGE_TYPES)
        world->coverage->changes[record->type]++;
    if (record->reason.code < HF_REASON_COUNT)
        world->coverage->reasons[record->reason.code]++;
    if (record->choice.code < HF_REASON_COUNT)
        world->coverage->reasons[record->choice.code]++;
    bool stuck = record->type == HF_CHANGE_PHASE && record->phase != HF_ONLINE;
    if ((needs_reason(record->type) || stuck) && record->reason.code == HF_REASON_NONE)
        sim_violation(world, "reasons: a %s without a reason",
                      hf_change_word((enum hf_change_type)record->type));
    if (record->type == HF_CHANGE_ASSIGN && record->choice.code == HF_REASON_NONE &&
        record->reason.code != HF_REASON_GENERATION_BEHIND)
        sim_violation(world, "reasons: an owner chosen without saying why");
    if (record->type == HF_CHANGE_ASSIGN && record->instance < SIM_INSTANCES)
        world->assigned[record->instance]++;
    if (record->type == HF_CHANGE_REGIME)
        world->regime_us = world->now;
}

bool sim_reports_under_way(const struct sim_world *world)
{
    return world->now < world->regime_us + 50 * SIM_MS;
}

/* Not to a node that said long ago that it does not see the disk, unless it is there already. */
void sim_check_given(struct sim_world *world, uint8_t n, const struct hf_history_record *record)
{
    const struct hf_state *state = hf_core_state(world->node[n].core);
    uint16_t i = record->instance;
    if (record->type != HF_CHANGE_ASSIGN || record->index != state->index || i >= SIM_INSTANCES ||
        record->node >= SIM_NODES || state->coordinator >= SIM_NODES ||
        record->reason.code == HF_REASON_GENERATION_BEHIND)
        return;
    const struct hf_core *core = world->node[state->coordinator].core;
    const struct sim_node *node = &world->node[record->node];
    if (state->wall_ms < state->nodes[record->node].since_ms + 5000 || sim_reports_under_way(world))
        return; /* it has just come, and what it says is on its way */
    if (core->lacks[0][i] >> record->node & 1 && node->lacking >> i & 1 &&
        !node->real[i].acquired && world->now > node->lacking_us + 5 * SIM_S)
        sim_violation(world, "lacks: %s is given %s, whose disk it does not see",
                      sim_node_name(world, record->node), state->spec.instances[i].name);
}

/* Else one clock that ran ahead stops history, and every wait, until the others are there. */
void sim_check_time(struct sim_world *world, uint8_t n, const struct hf_history_record *record)
{
    const struct hf_state *state = hf_core_state(world->node[n].core);
    uint8_t decides = state->coordinator;
    if (record->index != state->index || decides >= SIM_NODES ||
        world->now < world->node[decides].wall_set_us + SIM_S)
        return;
    if (world->node[decides].decided_us <= world->node[decides].wall_set_us)
        return; /* it was made before the clock was set, and waited for a ring */
    uint64_t own_ms = sim_wall_ms(world, decides);
    if (record->wall_ms > own_ms + 2 * 60000)
        sim_violation(world, "time: %s decides in %llu s by its own clock",
                      sim_node_name(world, decides),
                      (unsigned long long)(record->wall_ms - own_ms) / 1000);
}

void sim_check_moves(struct sim_world *world)
{
    uint64_t bound = 12 + 4 * world->faults;
    for (uint16_t i = 0; i < SIM_INSTANCES; i++) {
        if (world->assigned[i] > bound)
            sim_violation(world, "ping-pong: instance %u got an owner %llu times after %llu faults",
                          i, (unsigned long long)world->assigned[i],
                          (unsigned long long)world->faults);
    }
}

/* By the clock of whoever decided it, as the stop has it: a record's own time never runs back. */
void sim_check_window(struct sim_world *world, uint8_t n, const struct hf_history_record *record)
{
    const struct hf_state *state = hf_core_state(world->node[n].core);
    uint16_t i = record->instance;
    /* Only of the newest record is the state known. */
    if (record->type != HF_CHANGE_GOAL_STOP || record->reason.code != HF_REASON_FAILBACK ||
        record->index != state->index || i >= SIM_INSTANCES)
        return;
    const struct hf_instance_spec *spec =
        &state->spec.instances[hf_copy_is_replicated(state, i) ? hf_copy_root(state, i) : i];
    if (spec->failback == HF_FAILBACK_NEVER)
        sim_violation(world, "window: %s fails back, and never is to", spec->name);
    if (spec->failback != HF_FAILBACK_WINDOW)
        return;
    uint64_t decided_ms = state->instances[i].takeover.noticed_ms;
    int64_t local = (int64_t)(decided_ms / 1000) + world->utc_offset_s;
    int64_t minute = local / 60 % 1440;
    int64_t from = spec->failback_from_min, to = spec->failback_to_min;
    bool inside = from < to ? minute >= from && minute < to : minute >= from || minute < to;
    if (!inside)
        sim_violation(world, "window: %s fails back at %02d:%02d", spec->name, (int)(minute / 60),
                      (int)(minute % 60));
}
