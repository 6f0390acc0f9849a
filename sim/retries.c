/*
 * retries.c - an instance that can start nowhere for some time: once it can, it is served again
 * within about as long as it was down, and nobody has to ask for it.
 */
#include "prefixes.h"

#define SEEDS 40u
#define SAID_US (13 * SIM_S) /* by then every node has said that it lacks its disks */

static void broken_everywhere(struct sim_world *world, uint8_t how)
{
    for (uint8_t n = 0; n < world->nodes; n++)
        world->node[n].real[0].broken = how;
}

static bool down_for_a_while(struct sim_world *world, uint64_t seed)
{
    uint64_t down = seed * 15 * SIM_S;
    if (!sim_drawn_world(world, seed, 3, false))
        return false;
    broken_everywhere(world, SIM_BROKEN_START);
    for (uint8_t n = 0; n < world->nodes; n++)
        sim_engine_exit(world, n, 0);
    sim_run(world, world->now + down);
    broken_everywhere(world, SIM_BROKEN_NOT);
    sim_run(world, world->now + down + 70 * SIM_S);
    world->all_tried = true;
    sim_check_served(world);
    return !world->violation[0];
}

static void cut_everywhere(struct sim_world *world, bool cut)
{
    for (uint8_t n = 0; n < world->nodes; n++) {
        if (cut)
            sim_path_cut(world, n, 0);
        else
            sim_path_mend(world, n);
    }
}

/* A switch of the storage network starts anew: no node reaches any disk. Once they do, it takes no
 * longer than that did; and no time where they have said what they lack. */
static bool array_away(struct sim_world *world, uint64_t seed)
{
    uint64_t away = seed * SIM_S;
    if (!sim_drawn_world(world, seed, 3, false))
        return false;
    cut_everywhere(world, true);
    sim_run(world, world->now + away);
    cut_everywhere(world, false);
    sim_run(world, world->now + (away < SAID_US ? away + 8 * SIM_S : 4 * SIM_S));
    world->all_tried = true;
    sim_check_served(world);
    return !world->violation[0];
}

/* The array changes its controller, in up to ten seconds. Then the nodes find it again, one after
 * the other: nothing moves, and nothing starts anew. */
static bool controller_changes(struct sim_world *world, uint64_t seed)
{
    if (!sim_drawn_world(world, seed, 3, false))
        return false;
    world->spec->instances[0].health.timeout_ms = 30000; /* the default */
    if (!sim_apply(world, world->spec))
        return false;
    sim_run(world, world->now + seed * 100 * SIM_MS + 3 * SIM_S);
    uint32_t generation = sim_state_of(world)->instances[0].generation;
    for (uint8_t n = 0; n < world->nodes; n++)
        sim_array_silent(world, n,
                         (1 + seed % 10) * SIM_S + sim_between(&world->rng, 0, 4 * SIM_S));
    sim_run(world, world->now + 30 * SIM_S);
    if (!world->violation[0] && sim_state_of(world)->instances[0].generation != generation)
        sim_violation(world, "it was moved, for an array that was away for all");
    sim_check_served(world);
    return !world->violation[0];
}

/* It failed everywhere, and waits for the next minute. Then the nodes lack its disks for some time:
 * whoever repaired that may have repaired the rest. */
static bool mended(struct sim_world *world, uint64_t seed)
{
    if (!sim_drawn_world(world, seed, 3, false))
        return false;
    broken_everywhere(world, SIM_BROKEN_START);
    for (uint8_t n = 0; n < world->nodes; n++)
        sim_engine_exit(world, n, 0);
    sim_run(world, world->now + 65 * SIM_S);
    cut_everywhere(world, true);
    sim_run(world, world->now + SAID_US + seed % 30 * SIM_S);
    broken_everywhere(world, SIM_BROKEN_NOT);
    cut_everywhere(world, false);
    sim_run(world, world->now + 5 * SIM_S);
    world->all_tried = true;
    sim_check_served(world);
    return !world->violation[0];
}

static void work_by_hand(struct sim_world *world, uint8_t n, bool does)
{
    struct hf_event event = {.type = HF_EVENT_LACKS,
                             .lacks = {0, does ? HF_LACKS_FREE | HF_LACKS_REST : 0}};
    sim_step(world, n, &event);
}

/* It failed everywhere, and somebody mounts its disk to mend it. Nobody takes that from him,
 * however long he needs and whichever node comes back meanwhile; when he has done, it is served. */
static bool repaired(struct sim_world *world, uint64_t seed)
{
    if (!sim_drawn_world(world, seed, 3, false))
        return false;
    broken_everywhere(world, SIM_BROKEN_START);
    for (uint8_t n = 0; n < world->nodes; n++)
        sim_engine_exit(world, n, 0);
    sim_run(world, world->now + 30 * SIM_S);
    uint8_t at = sim_state_of(world)->instances[0].last_owner, other = (uint8_t)((at + 1) % 3);
    uint32_t generation = sim_state_of(world)->instances[0].generation;
    work_by_hand(world, at, true);
    broken_everywhere(world, SIM_BROKEN_NOT);
    sim_power_off(world, other);
    sim_run(world, world->now + seed * 5 * SIM_S);
    sim_power_on(world, other);
    sim_run(world, world->now + 60 * SIM_S);
    if (sim_state_of(world)->instances[0].generation != generation)
        sim_violation(world, "its disk was taken from somebody who repairs it");
    work_by_hand(world, at, false);
    sim_run(world, world->now + 8 * SIM_S);
    world->all_tried = true;
    sim_check_served(world);
    return !world->violation[0];
}

unsigned sim_retries(struct sim_world *world)
{
    static const struct {
        const char *name;
        bool (*run)(struct sim_world *world, uint64_t seed);
    } worlds[] = {{"down", down_for_a_while},
                  {"array away", array_away},
                  {"controller", controller_changes},
                  {"mended", mended},
                  {"repaired", repaired}};
    unsigned bad = 0, runs = 0;
    for (unsigned w = 0; w < sizeof(worlds) / sizeof(worlds[0]); w++) {
        for (uint64_t seed = 1; seed <= SEEDS && !(bad && world->hunting); seed++) {
            runs++;
            if (worlds[w].run(world, seed))
                continue;
            if (!bad++)
                printf("%s, seed %llu: %s\n", worlds[w].name, (unsigned long long)seed,
                       world->violation);
        }
    }
    printf("retries: %u runs, %u violations\n", runs, bad);
    return bad;
}
