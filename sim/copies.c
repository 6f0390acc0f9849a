/*
 * copies.c - the simulator for instances with copies (family.h).
 *
 *   copies --seeds N [--first K]   drawn clusters and faults
 *   copies --orders [--every K]    every order of three faults, at three distances; each Kth
 *   copies --seed S, --order N     one of these, with all printed
 *   copies --replicated ...        the same for a replicated instance (replicated.h), or --stories
 *   copies --standby ...           the same with a second site (standby.h)
 *   copies --zones [--trace]       the stories and fixed seeds for a cluster with several sites
 *   copies --single-ack [--trace]  the same for servers that wait for only one acknowledgement
 *   copies --placement             companions and placement rules (placement.h)
 *   copies --operations            long operations (operations.h); also --seeds, or --plan NUMBERS
 */
#include <stdlib.h>
#include <string.h>

#include "operations.h"
#include "placement.h"
#include "standby.h"

#define TOLD_MAX 10u

static bool is(int argc, char **argv, int at, const char *option)
{
    return at < argc && !strcmp(argv[at], option);
}

static uint64_t number(int argc, char **argv, int at)
{
    return at < argc ? strtoull(argv[at], NULL, 10) : 0;
}

static int usage(void)
{
    (void)fputs(
        "usage: copies --seeds N [--first K] | --orders [--every K] | --seed S | --order N\n"
        "       copies --replicated ... | --seed S --branch B | --stories [--trace]\n"
        "       copies --standby ... | --stories [--trace]\n"
        "       copies --zones [--trace]\n"
        "       copies --single-ack [--trace]\n"
        "       copies --placement [--trace]\n"
        "       copies --operations [--seeds N [--first K] | --plan NUMBERS]\n",
        stderr);
    return 2;
}

static int tell_stories(struct sim_coverage *coverage, unsigned (*stories)(struct sim_world *),
                        bool trace)
{
    struct sim_world *world = sim_world_new();
    world->coverage = coverage;
    world->trace = trace ? stdout : NULL;
    unsigned bad = stories(world);
    sim_world_free(world);
    return bad ? 1 : 0;
}

static int run_operations(struct sim_coverage *coverage, int argc, char **argv)
{
    struct sim_world *world = sim_world_new();
    uint64_t numbers[16];
    unsigned count = 0, bad = 0;
    world->coverage = coverage;
    if (is(argc, argv, 2, "--plan")) {
        for (; count < 16 && (int)count + 3 < argc; count++)
            numbers[count] = number(argc, argv, (int)count + 3);
        world->trace = stdout;
        world->trace_steps = true;
        bad = !sim_operation_replay(world, numbers, count);
    } else if (is(argc, argv, 2, "--seeds")) {
        bad = sim_operation_seeds(world, number(argc, argv, 5), number(argc, argv, 3));
    } else {
        bad = sim_operations(world);
    }
    printf("operations: %u violations\n", bad);
    sim_world_free(world);
    return bad ? 1 : 0;
}

/* Returns the branch that ran last. */
static uint64_t run_branches(struct sim_world *world, uint64_t seed, uint64_t branch)
{
    uint64_t first = sim_replicated_run(world, seed, branch);
    for (unsigned b = 0; first && b < SIM_BRANCHES && !world->violation[0] && !world->trace; b++) {
        branch = first + b;
        (void)sim_replicated_run(world, seed, branch);
    }
    return branch;
}

int main(int argc, char **argv)
{
    static struct sim_coverage coverage;
    if (is(argc, argv, 1, "--operations"))
        return run_operations(&coverage, argc, argv);
    if (is(argc, argv, 1, "--placement"))
        return tell_stories(&coverage, sim_placement_stories, is(argc, argv, 2, "--trace"));
    if (is(argc, argv, 1, "--zones"))
        return tell_stories(&coverage, sim_zones, is(argc, argv, 2, "--trace"));
    if (is(argc, argv, 1, "--single-ack"))
        return tell_stories(&coverage, sim_single_ack, is(argc, argv, 2, "--trace"));
    bool replicated = is(argc, argv, 1, "--replicated");
    bool standby = is(argc, argv, 1, "--standby");
    const char *kind = replicated ? " --replicated" : standby ? " --standby" : "";
    argc -= replicated || standby;
    argv += replicated || standby;
    if (kind[0] && is(argc, argv, 1, "--stories"))
        return tell_stories(&coverage, standby ? sim_standby_stories : sim_replicated_stories,
                            is(argc, argv, 2, "--trace"));
    bool one = is(argc, argv, 1, "--seed") || is(argc, argv, 1, "--order");
    bool orders = is(argc, argv, 1, "--orders") || is(argc, argv, 1, "--order");
    if (!one && !orders && !is(argc, argv, 1, "--seeds"))
        return usage();
    uint64_t first = number(argc, argv, one ? 2 : 4), runs = 0, bad = 0;
    uint64_t step = is(argc, argv, 2, "--every") ? number(argc, argv, 3) : 1;
    if (!step)
        return usage();
    uint64_t count = one ? 1 : orders ? UINT64_MAX : number(argc, argv, 2);
    struct sim_world *world = sim_world_new();
    struct sim_family_plan plan;
    world->coverage = &coverage;
    world->trace = one ? stdout : NULL;
    world->trace_steps = one;
    for (; runs < count && bad < TOLD_MAX; runs++) {
        uint64_t at = first + runs * step;
        uint64_t branch = one ? number(argc, argv, 4) : 0;
        if (orders && !(standby      ? sim_standby_interrupt(world, at)
                        : replicated ? sim_replicated_pair(world, at)
                                     : sim_family_order(&plan, at)))
            break;
        if (!orders && standby)
            sim_standby_run(world, at);
        else if (!orders && replicated)
            branch = run_branches(world, at, branch);
        else if (!orders)
            sim_family_draw(&plan, at);
        if (!kind[0])
            sim_family_run(world, &plan);
        if (!world->violation[0])
            continue;
        bad++;
        printf("copies%s --%s %llu", kind, orders ? "order" : "seed", (unsigned long long)at);
        if (branch)
            printf(" --branch %llu", (unsigned long long)branch);
        printf(": %s\n", world->violation);
        (void)fflush(stdout);
    }
    printf("copies: %llu %s, %llu violations\n", (unsigned long long)runs,
           orders ? "orders" : "seeds", (unsigned long long)bad);
    sim_world_free(world);
    return bad ? 1 : 0;
}
