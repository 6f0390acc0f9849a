/*
 * inspect.c - the twin of the inspection that a daemon begins with, and how it goes wrong.
 *
 * What the kernel knows comes first, as an answer of its own only where the rest takes long: the
 * keys have to be read from the disks.
 */
#include "world.h"

static bool reserves(const struct sim_world *world, const struct sim_pending *pending)
{
    return hf_spec_keyed(&hf_core_state(world->node[pending->node].core)->spec, pending->instance);
}

bool sim_blind_hangs(const struct sim_world *world, const struct sim_pending *pending)
{
    uint8_t blind = world->node[pending->node].blind;
    if (pending->step == HF_STEP_INSPECT)
        return blind && blind != SIM_BLIND_FAILS;
    bool removes = pending->step == HF_STEP_ENGINE_KILL || pending->step == HF_STEP_ENGINE_STOP ||
                   pending->step == HF_STEP_UNMOUNT;
    return blind == SIM_BLIND_NUMB && removes;
}

uint64_t sim_inspect_queued(struct sim_world *world, const struct sim_pending *pending)
{
    struct sim_node *node = &world->node[pending->node];
    if (pending->step != HF_STEP_INSPECT || !node->look_us)
        return 0;
    node->looked_us = (node->looked_us > world->now ? node->looked_us : world->now) + node->look_us;
    return node->looked_us - world->now;
}

uint64_t sim_inspect_begin(struct sim_world *world, struct sim_pending *pending, uint32_t slot)
{
    const struct sim_node *node = &world->node[pending->node];
    uint64_t waits =
        reserves(world, pending) ? sim_disk_wait(world, pending->node, pending->instance) : 0;
    if (node->blind == SIM_BLIND_FAILS)
        pending->status = HF_STEP_FAILED;
    pending->glimpse = node->blind == SIM_BLIND_DISKS || (!node->blind && waits);
    if (pending->glimpse)
        sim_at(world, world->now + SIM_MS, SIM_EV_ANSWER, pending->node, pending->life, slot,
               pending->id);
    return waits;
}

void sim_inspect_kernel(const struct sim_world *world, const struct sim_pending *pending,
                        struct hf_event_step *step)
{
    const struct sim_real *real = &world->node[pending->node].real[pending->instance];
    const struct hf_spec *spec = &hf_core_state(world->node[pending->node].core)->spec;
    step->mounted = real->mounted || (!hf_spec_reserves(spec, pending->instance) &&
                                      sim_mounts_late(world, pending->node, pending->instance));
    step->address_up = real->address;
    step->engine_running = real->engine;
    step->companions_up = real->companions;
}

void sim_inspect_disks(struct sim_world *world, const struct sim_pending *pending,
                       struct hf_event_step *step)
{
    step->generation = sim_disk_generation(&world->disk[pending->instance], pending->node);
    step->key_held = step->generation;
    sim_force_seen(world, pending->node, pending->instance);
    if (!sim_disk_seen(world, pending->node, pending->instance) && reserves(world, pending) &&
        !world->disks_late)
        step->status = HF_STEP_DISK_IO;
}
