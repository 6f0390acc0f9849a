/* draw_instances.c - draws the instances and the node capacities of a shared-disk plan. */
#include <string.h>

#include "plan.h"

/* In every third cluster, failback has a window that opens and closes during the run. */
static void draw_failback(const struct sim_world *world, struct hf_instance_spec *instance,
                          uint16_t i)
{
    instance->failback = HF_FAILBACK_IMMEDIATE;
    if (!world->windows)
        return;
    uint64_t local = sim_wall_ms(world, 0) + (uint64_t)world->utc_offset_s * 1000;
    uint64_t from = local / 60000 + i % 3U;
    instance->failback = HF_FAILBACK_WINDOW;
    instance->failback_from_min = (uint16_t)(from % 1440);
    instance->failback_to_min = (uint16_t)((from + 1 + i % 2U) % 1440);
}

static void draw_instance(struct sim_world *world, struct hf_spec *spec, uint16_t i)
{
    char name[16];
    (void)snprintf(name, sizeof(name), "pg%u", i);
    sim_spec_instance(spec, i, name);
    struct hf_instance_spec *instance = &spec->instances[i];
    unsigned preferred = (unsigned)sim_between(&world->rng, 0, world->nodes);
    uint8_t first = (uint8_t)sim_between(&world->rng, 0, world->nodes - 1);
    for (unsigned p = 0; p < preferred; p++)
        instance->preferred[instance->preferred_count++] = (uint8_t)((first + p) % world->nodes);
    instance->priority = (int32_t)sim_between(&world->rng, 0, 20);
    instance->priority_stated = sim_chance(&world->rng, 700);
    if (sim_chance(&world->rng, 150))
        draw_failback(world, instance, i);
    if (sim_chance(&world->rng, 100))
        instance->address[0] = '\0';
    if (sim_chance(&world->rng, 150) && i > 0)
        instance->after[instance->after_count++] = (uint16_t)(i - 1);
    if (sim_chance(&world->rng, 80) && i > 0)
        instance->apart_from[instance->apart_count++] = (uint16_t)(i - 1);
    if (sim_chance(&world->rng, 100))
        instance->possible = sim_bit(first) | sim_bit((first + 1U) % world->nodes);
    if (sim_chance(&world->rng, 200))
        instance->demand[HF_MEMORY] = sim_between(&world->rng, 100, 400);
    if (sim_chance(&world->rng, 50))
        instance->disk_count = 0;
    /* These use no random number, so they do not change the other seeds. */
    if (world->seed % 4 == 3 && i % 2 == 0)
        sim_spec_degraded(instance, i);
    if (world->seed % 4 == 1 && i % 3 != 2)
        sim_spec_companions(instance, 1 + i % 2U);
}

void sim_configuration_draw(struct sim_world *world, const struct sim_plan *plan,
                            struct sim_configuration *ret)
{
    struct hf_spec *spec = &ret->spec;
    memset(spec->nodes, 0, sizeof(spec->nodes));
    for (uint16_t i = 0; i < (uint16_t)plan->instances; i++)
        draw_instance(world, spec, i);
    for (uint16_t i = 0; plan->sick && i < (uint16_t)plan->instances; i++)
        spec->instances[i].health.level = (uint8_t)(2 + (world->seed + i) % 4);
    bool sized = sim_chance(&world->rng, 200);
    for (unsigned n = 0; sized && n < plan->nodes; n++)
        spec->nodes[n].capacity[HF_MEMORY] = 1000;
    if (plan->tight)
        sim_spec_tighten(world, spec, plan->nodes, plan->instances);
    ret->measured = plan->tight && world->seed / 5 % 2;
    ret->seed = world->rng.state;
}
