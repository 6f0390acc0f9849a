/* draw.c - draws the cluster, the administrator's commands and the faults of one seed. */
#include "host.h"
#include "prefixes.h"

#define OPERATIONS_MAX 6U
#define PLANTED_SEEDS 1500U

enum operation { MOVE, SHUTDOWN, RESTORE_POINT, RENEW_KEY, OPERATIONS };

/* The instances start on the first node, so it is the most interesting one. */
static uint64_t draw_node(struct sim_rng *rng, unsigned nodes)
{
    return sim_chance(rng, 250) ? 0 : sim_between(rng, 0, nodes - 1);
}

/* From 1 ms to 16 s on a logarithmic scale, to hit both message exchanges and timeouts. */
static uint64_t draw_delay(struct sim_rng *rng)
{
    uint64_t most_us = SIM_MS << sim_between(rng, 1, 14);
    return sim_between(rng, most_us / 2, most_us);
}

static struct sim_fault draw_fault(struct sim_rng *rng, unsigned nodes, uint64_t node, uint64_t at)
{
    static const uint8_t kinds[] = {SIM_F_POWER,  SIM_F_DAEMON,   SIM_F_COROSYNC, SIM_F_PARTITION,
                                    SIM_F_FREEZE, SIM_F_BLACKOUT, SIM_F_RING,     SIM_F_ENGINE};
    struct sim_fault fault = {.at = at, .lasts = sim_between(rng, 100, 25000) * SIM_MS};
    fault.a = sim_chance(rng, 500) ? node : draw_node(rng, nodes);
    if (sim_chance(rng, 333)) {
        fault.kind = (uint8_t)sim_between(rng, SIM_M_CHILDREN_FAIL, SIM_M_POOLER_BUSY);
        if (fault.kind >= SIM_M_POOLER_DOWN)
            fault.a = sim_between(rng, 0, SIM_POOLERS - 1);
        return fault;
    }
    fault.kind = kinds[sim_between(rng, 0, sizeof(kinds) - 1)];
    fault.at += draw_delay(rng);
    fault.b = sim_between(rng, 1, sim_bit(nodes) - 2);
    return fault;
}

static struct sim_fault draw_command(struct sim_rng *rng, enum operation operation, uint64_t node,
                                     uint64_t at)
{
    struct sim_fault command = {.a = node, .at = at};
    if (operation == RESTORE_POINT)
        command.kind = SIM_M_RESTORE_POINT;
    else if (operation == RENEW_KEY)
        command.kind = SIM_M_RENEW_KEY;
    else if (sim_chance(rng, 200))
        command.kind = SIM_M_DRAIN;
    else if (operation == MOVE)
        command.kind = SIM_M_MOVE;
    else if (sim_chance(rng, 800))
        command.kind = (uint8_t)sim_between(rng, SIM_M_RESTART, SIM_M_REBOOT);
    else
        command.kind = SIM_M_REBOOT_ALL;
    if (command.kind == SIM_M_MOVE)
        command.b = 2 * sim_between(rng, 0, SIM_DATABASES - 1);
    if (command.kind == SIM_M_MOVE || command.kind == SIM_M_DRAIN)
        command.b += sim_chance(rng, 200);
    return command;
}

/* Each seed favours one operation, so that it often overlaps with itself. */
void sim_modules_draw(struct sim_modules_plan *plan, uint64_t seed)
{
    struct sim_rng rng = {seed * 0xe7037ed1a0b428dbULL + 13};
    uint64_t at = 0;
    *plan = (struct sim_modules_plan){.delays = seed,
                                      .nodes = 2 + (unsigned)(seed / OPERATIONS % (SIM_HOSTS - 1))};
    for (unsigned i = 0; i < SIM_DATABASES; i++)
        plan->stop_timeout_ms[i] = sim_chance(&rng, 500) ? 10000 : 40000;
    plan->mark_ms = sim_chance(&rng, 250) ? 60000 : 0;
    for (uint64_t left = sim_between(&rng, 1, OPERATIONS_MAX); left > 0; left--) {
        uint64_t node = draw_node(&rng, plan->nodes);
        for (uint64_t count = sim_between(&rng, 0, 2); count > 0; count--)
            plan->event[plan->events++] = draw_fault(&rng, plan->nodes, node, at);
        uint64_t operation = sim_chance(&rng, 250) ? sim_random(&rng) : seed;
        plan->event[plan->events++] =
            draw_command(&rng, (enum operation)(operation % OPERATIONS), node, at);
        at += sim_chance(&rng, 500) ? draw_delay(&rng) : sim_between(&rng, 1, 40) * SIM_S;
    }
    plan->ends_us = at;
    plan->checkpoint_ms = sim_chance(&rng, 500) ? (uint32_t)sim_between(&rng, 1, 60000) : 0;
}

unsigned sim_modules_seeds(struct sim_world *world, uint64_t first, uint64_t count)
{
    unsigned bad = 0;
    for (uint64_t seed = first; seed - first < count && !(bad && world->hunting); seed++) {
        struct sim_modules_plan plan;
        sim_modules_draw(&plan, seed);
        sim_modules_generator.run(world, &plan);
        if (!world->violation[0])
            continue;
        printf("modules --seed %llu: %s\n", (unsigned long long)seed, world->violation);
        sim_case_report(world, &sim_modules_generator, &plan);
        bad++;
    }
    return bad;
}

unsigned sim_modules(struct sim_world *world)
{
    return sim_modules_seeds(world, 1, PLANTED_SEEDS);
}
