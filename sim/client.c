/*
 * client.c - engines that write, and clients that commit through the address.
 *
 * Every engine process that runs writes to its disk, whether anybody should hear of it or not. A
 * client finds the node that announced the address last, commits a row there, and counts it when it
 * was acknowledged; a row written over an acknowledged one is a loss (I2).
 */
#include "family.h"

bool sim_reachable(const struct sim_world *world, uint8_t n)
{
    const struct sim_node *node = &world->node[n];
    return node->powered && !node->frozen;
}

/* In the state that counts now; NULL = no daemon runs. */
static bool disked(const struct hf_state *state, uint16_t i)
{
    return !state || state->spec.instances[i].disk_count > 0;
}

static void engine_write(struct sim_world *world, const struct hf_state *state, uint8_t n,
                         uint16_t i)
{
    struct sim_node *node = &world->node[n];
    struct sim_real *real = &node->real[i];
    if (!real->engine || !sim_reachable(world, n) || !disked(state, i))
        return;
    if (sim_disk_hangs(world, n, i))
        return;
    if (!sim_disk_seen(world, n, i)) {
        sim_engine_exit(world, n, i); /* an engine that cannot write its log ends */
        return;
    }
    uint32_t generation = real->engine - 1;
    switch (sim_disk_write(&world->disk[i], n, generation)) {
    case SIM_WRITE_OK:
        return;
    case SIM_WRITE_REFUSED:
        sim_engine_exit(world, n, i);
        return;
    case SIM_WRITE_STALE:
        sim_violation(world, "I1: %s wrote to disk %u with generation %u after generation %u",
                      sim_node_name(world, n), i, generation, world->disk[i].newest);
        return;
    }
}

void sim_engine_write(struct sim_world *world, uint8_t n, uint16_t i)
{
    if (world->node[n].real[i].engine)
        engine_write(world, sim_state_of(world), n, i);
}

/* Set of the nodes that have its mount or an engine of it. */
static uint64_t users(const struct sim_world *world, uint16_t i)
{
    uint64_t nodes = 0;
    for (uint8_t n = 0; n < SIM_NODES; n++)
        nodes |= world->node[n].real[i].mounted || world->node[n].real[i].engine ? sim_bit(n) : 0;
    return nodes;
}

/* Such a disk does not remember a generation over a full stop: when nobody holds it, it counts
 * anew. */
void sim_take_unreserved(struct sim_world *world, uint16_t i, uint32_t generation)
{
    struct sim_disk *disk = &world->disk[i];
    sim_disk_clear(disk);
    if (!users(world, i) && disk->newest > generation)
        disk->newest = generation;
}

/* Nor does a mount tell its generation. What an owner finds, alone, is of the one that it knows,
 * also where a later assignment to it was lost with all daemons. */
void sim_find_unreserved(struct sim_world *world, uint8_t n, uint16_t i)
{
    const struct hf_instance_state *state = &hf_core_state(world->node[n].core)->instances[i];
    struct sim_real *real = &world->node[n].real[i];
    real->acquired = state->generation;
    if (state->owner != n || users(world, i) != sim_bit(n) || real->engine != real->mounted ||
        real->mounted <= state->generation + 1 || world->disk[i].newest != real->mounted - 1)
        return;
    world->disk[i].newest = state->generation;
    real->mounted = state->generation + 1;
    sim_engine_set(&world->node[n], i, real->mounted);
}

/* Who answers for the address: the last that announced it. */
static uint8_t holder(const struct sim_world *world, uint16_t i)
{
    uint8_t found = HF_NODE_NONE;
    for (uint8_t n = 0; n < world->nodes; n++) {
        const struct sim_real *real = &world->node[n].real[i];
        if (!(world->node[n].addresses >> i & 1) || !sim_reachable(world, n))
            continue;
        if (found == HF_NODE_NONE || real->announced > world->node[found].real[i].announced)
            found = n;
    }
    return found;
}

static void commit(struct sim_world *world, const struct hf_state *state, uint16_t i)
{
    uint8_t n = holder(world, i);
    if (n == HF_NODE_NONE || !disked(state, i) || sim_is_member(world, i))
        return;
    struct sim_real *real = &world->node[n].real[i];
    struct sim_disk *disk = &world->disk[i];
    if (!real->ready || !real->engine || !sim_path_works(world, n) || !sim_disk_may_write(disk, n))
        return;
    if (real->rows < disk->acknowledged)
        sim_violation(world, "I2: %s overwrote acknowledged row %llu of disk %u",
                      sim_node_name(world, n), (unsigned long long)real->rows, i);
    real->rows++;
    if (disk->rows < real->rows)
        disk->rows = real->rows;
    disk->acknowledged = real->rows;
    disk->agreed_us = world->now;
}

void sim_client(struct sim_world *world)
{
    const struct hf_state *state = sim_state_of(world); /* no daemon runs in between */
    uint64_t addresses = 0;
    for (uint8_t n = 0; n < world->nodes; n++) {
        addresses |= world->node[n].addresses;
        for (uint64_t left = world->node[n].engines; left; left &= left - 1) {
            uint16_t i = (uint16_t)__builtin_ctzll(left);
            /* Every other engine is idle most of the time. */
            if (i % 2 == 0 || sim_chance(&world->rng, 20))
                engine_write(world, state, n, i);
            if (world->node[n].real[i].engine)
                sim_check_fenced(world, n, i);
        }
    }
    for (; addresses; addresses &= addresses - 1)
        commit(world, state, (uint16_t)__builtin_ctzll(addresses));
    sim_check_shared_assessment(world);
    if (world->family)
        sim_family_tick(world);
    sim_heartbeats(world);
    if (!world->violation[0])
        sim_at(world, world->now + 100 * SIM_MS, SIM_EV_CLIENT, 0, 0, 0, 0);
}

void sim_engine_set(struct sim_node *node, uint16_t i, uint32_t engine)
{
    node->real[i].engine = engine;
    node->engines = engine ? node->engines | 1ull << i : node->engines & ~(1ull << i);
}

void sim_address_set(struct sim_node *node, uint16_t i, bool address)
{
    node->real[i].address = address;
    node->addresses = address ? node->addresses | 1ull << i : node->addresses & ~(1ull << i);
}

/* An engine's process ends by itself. What has no disk has no main process either, in this world:
 * the daemon hears of its end from the probe. */
void sim_engine_exit(struct sim_world *world, uint8_t n, uint16_t i)
{
    struct sim_real *real = &world->node[n].real[i];
    if (!real->engine)
        return;
    uint32_t generation = real->engine - 1;
    sim_engine_set(&world->node[n], i, 0);
    real->ready = false;
    if (!hf_spec_has_data(&hf_core_state(world->node[n].core)->spec.instances[i]))
        return;
    sim_at(world, world->now + sim_delay(world, 1, 10) * SIM_MS, SIM_EV_EXITED, n,
           world->node[n].incarnation, i, generation);
}
