/* operation_data.c - the archive, and the conditions under which a restore could lose rows. */
#include "operations.h"

#define ARCHIVE_LAG_US (2 * SIM_S)

static void empty_directory(struct sim_world *world, uint16_t i)
{
    struct sim_member *member = &world->family->member[i];
    sim_trace(world, "FAULT the data directory of member %u is emptied", i);
    member->log.count = 0;
    member->edition = 0;
    member->half = world->family->damaged = true;
    sim_doubt_members(world);
    sim_excuse_lost_rows(world->family);
}

/* Member 1 is the primary, and member 2 the replica that is ahead. */
static void leave_one_replica_ahead(struct sim_world *world)
{
    struct sim_family *family = world->family;
    for (unsigned i = 3; i < family->count; i++)
        family->member[i].cut = true;
    sim_run(world, world->now + 20 * SIM_S);
    sim_power_off(world, 1);
    sim_power_off(world, 0);
    empty_directory(world, 1);
    sim_power_on(world, 0);
    sim_run(world, world->now + 20 * SIM_S);
    for (unsigned i = 3; i < family->count; i++)
        family->member[i].cut = false;
}

void sim_operation_prepare(struct sim_world *world, struct sim_operation *operation)
{
    world->family->archive = world->family->acknowledged;
    if (operation->archive_stopped)
        sim_run(world, world->now + SIM_S);
    if (operation->condition == SIM_REPLICA_AHEAD)
        leave_one_replica_ahead(world);
    if (operation->condition != SIM_REBUILDING)
        return;
    sim_replicated_command(world, SIM_RECOPY, (uint16_t)(world->family->count - 1), 0, true);
    sim_run(world, world->now + sim_between(&world->rng, 0, 300) * SIM_MS);
}

void sim_operation_tend(struct sim_world *world, struct sim_operation *operation)
{
    struct sim_family *family = world->family;
    if (sim_member(world) == HF_NODE_NONE || operation->replaced)
        return;
    const struct hf_state *state = sim_state_of(world);
    uint16_t i = hf_copy_leader(state, 0);
    uint8_t owner = state->instances[i].owner;
    bool runs = owner != HF_NODE_NONE && sim_server_runs(world, owner, i);
    if (runs && !operation->archive_stopped && operation->condition != SIM_REPLICA_AHEAD &&
        world->now % ARCHIVE_LAG_US < 10 * SIM_MS)
        family->archive = family->acknowledged;
    if (operation->condition == SIM_PRIMARY_EMPTIED && hf_is_held(state, i) && !runs) {
        operation->condition = SIM_HEALTHY;
        empty_directory(world, i);
    }
}
