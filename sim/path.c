/*
 * path.c - a node's path to the shared disks, and how it is lost: for some time every command
 * hangs, and what waits for the disk inside the kernel cannot be killed; then they fail. At once,
 * without that time, when a cable is pulled and the adapter notices. Where it has two and loses
 * one, commands hang until the kernel takes the other.
 */
#include "family.h"

static void fall_silent(const struct sim_world *world, struct sim_node *node)
{
    if (!node->disk_path || world->now < node->mended_us)
        return; /* it is already */
    node->path_before_us = node->path_us;
    node->mended_before_us = node->mended_us;
    node->path_us = world->now;
}

void sim_path_cut(struct sim_world *world, uint8_t n, uint64_t hangs_us)
{
    struct sim_node *node = &world->node[n];
    fall_silent(world, node);
    node->disk_path = false;
    node->errors_us = world->now + hangs_us;
}

/* It counts as mended when the other path is taken: nobody outside can tell the difference. */
void sim_path_detour(struct sim_world *world, uint8_t n, uint64_t hangs_us)
{
    struct sim_node *node = &world->node[n];
    if (!node->disk_path || world->now < node->detour_us)
        return;
    fall_silent(world, node);
    node->mended_us = node->detour_us = world->now + hangs_us;
}

/* It changes its controller: reads hang as well. */
void sim_array_silent(struct sim_world *world, uint8_t n, uint64_t hangs_us)
{
    sim_path_detour(world, n, hangs_us);
    world->node[n].silent_from_us = world->now;
    world->node[n].silent_us = world->now + hangs_us;
}

void sim_path_mend(struct sim_world *world, uint8_t n)
{
    struct sim_node *node = &world->node[n];
    if (node->port_shut)
        return;
    if (!node->disk_path)
        node->mended_us = world->now;
    node->disk_path = true;
}

static uint64_t hangs_until(const struct sim_node *node)
{
    return node->disk_path ? node->detour_us : node->errors_us;
}

bool sim_path_hangs(const struct sim_world *world, uint8_t n)
{
    return world->now < hangs_until(&world->node[n]);
}

bool sim_path_works(const struct sim_world *world, uint8_t n)
{
    return world->node[n].disk_path && !sim_path_hangs(world, n);
}

#define MISSING_US (10 * SIM_S) /* before a disk counts as missing: it may only be late */

/* Each daemon does, once a second: a device that is there, whether it answers or not. */
void sim_look_for_disks(struct sim_world *world, uint8_t n)
{
    struct sim_node *node = &world->node[n];
    if (node->disk_path && !node->lacking)
        return;
    for (uint16_t i = 0; i < SIM_INSTANCES && node->daemon && !node->frozen; i++) {
        const struct hf_state *state = hf_core_state(node->core);
        bool disks = i < state->instance_end && state->spec.instances[i].disk_count;
        bool gone = !node->disk_path && !sim_path_hangs(world, n);
        bool lacks = disks && gone && world->now >= node->errors_us + MISSING_US;
        if (lacks == (node->lacking >> i & 1))
            continue;
        node->lacking ^= 1ull << i;
        node->lacking_us = world->now;
        struct hf_event event = {.type = HF_EVENT_LACKS};
        event.lacks = (struct hf_event_lacks){i, lacks ? HF_LACKS_DISK : 0};
        sim_step(world, n, &event);
    }
}

uint64_t sim_path_wait(const struct sim_world *world, uint8_t n)
{
    return sim_path_hangs(world, n) ? hangs_until(&world->node[n]) - world->now : 0;
}

static bool is_gone(const struct sim_world *world, uint16_t i)
{
    return sim_is_member(world, i) && world->family->member[i].gone;
}

bool sim_disk_seen(const struct sim_world *world, uint8_t n, uint16_t i)
{
    return world->node[n].disk_path && !is_gone(world, i);
}

uint64_t sim_disk_wait(const struct sim_world *world, uint8_t n, uint16_t i)
{
    uint64_t until = is_gone(world, i) ? world->family->member[i].errors_us : 0;
    return until > world->now ? until - world->now : sim_path_wait(world, n);
}

bool sim_disk_hangs(const struct sim_world *world, uint8_t n, uint16_t i)
{
    return sim_disk_wait(world, n, i) > 0;
}

bool sim_disk_works(const struct sim_world *world, uint8_t n, uint16_t i)
{
    return sim_path_works(world, n) && !is_gone(world, i);
}

uint64_t sim_path_delay(const struct sim_world *world, uint8_t n, uint16_t i, uint8_t step)
{
    bool waits = step == HF_STEP_ACQUIRE || step == HF_STEP_RELEASE || step == HF_STEP_MOUNT ||
                 step == HF_STEP_UNMOUNT || step == HF_STEP_ENGINE_START ||
                 step == HF_STEP_ENGINE_STOP || step == HF_STEP_ENGINE_KILL;
    return waits ? sim_disk_wait(world, n, i) : 0;
}
