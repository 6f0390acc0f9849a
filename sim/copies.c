/*
 * copies.c - the simulator for instances with copies (family.h).
 *
 *   copies --seeds N [--first K]   drawn clusters and faults
 *   copies --orders [--every K]    every order of three faults, at three distances; each Kth
 *   copies --seed S, --order N     one of these, with all printed; with --case, as a saved case
 *   copies --replicated ...        the same for a replicated instance (replicated.h), or --stories
 *   copies --standby ...           the same with a second site (standby.h)
 *   copies --pair ...              the same with two real clusters (pair.h)
 *   copies --hurried ...           the same with an administrator who follows all advice
 *   copies --zones [--trace]       the stories and fixed seeds for a cluster with several sites
 *   copies --single-ack [--trace]  the same for servers that wait for only one acknowledgement
 *   copies --placement             companions and placement rules (placement.h)
 *   copies --stories N [--first K] the stories of all these, with N seed offsets from K
 *   copies --operations            long operations (operations.h); also --seeds and --seed
 *   copies --restores              restores with lost data, a stopped archive or a failing start
 */
#include <stdlib.h>
#include <string.h>

#include "hurried.h"
#include "operations.h"
#include "pair.h"
#include "placement.h"
#include "standby.h"
#include "story.h"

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
        "       copies ... --seed S --case\n"
        "       copies --replicated ... | --seed S --branch B | --stories [--trace]\n"
        "       copies --standby ... | --stories [--trace]\n"
        "       copies --pair --seeds N [--first K] | --seed S\n"
        "       copies --hurried --seeds N [--first K] | --seed S\n"
        "       copies --zones [--trace]\n"
        "       copies --single-ack [--trace]\n"
        "       copies --placement [--trace]\n"
        "       copies --stories N [--first K]\n"
        "       copies --restores\n"
        "       copies --operations [--seeds N [--first K] | --seed S]\n",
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

static void draw_replicated(void *plan, uint64_t seed)
{
    sim_replicated_draw(plan, seed, 0);
}

static const struct mode {
    const char *option;
    const struct sim_generator *generator;
    void (*draw)(void *plan, uint64_t seed);
    bool (*order)(void *plan, uint64_t number);
    unsigned (*stories)(struct sim_world *world);
} modes[] = {
    {"", &sim_family_generator, sim_family_draw, sim_family_order, NULL},
    {" --replicated", &sim_replicated_generator, draw_replicated, sim_replicated_pair,
     sim_replicated_stories},
    {" --standby", &sim_standby_generator, sim_standby_draw, sim_standby_interrupt,
     sim_standby_stories},
    {" --hurried", &sim_hurried_generator, sim_hurried_draw, NULL, NULL},
    {" --pair", &sim_pair_generator, sim_pair_draw, NULL, NULL},
    {" --operations", &sim_operation_generator, sim_operation_draw, NULL, NULL},
};

union plan {
    struct sim_family_plan family;
    struct sim_replicated_plan replicated;
    struct sim_operation_plan operation;
    struct sim_pair_plan pair;
};

struct range {
    const struct mode *mode;
    bool one, orders;
    uint64_t first, step, count, branch;
};

/* Returns the branch that ran last, whose plan it leaves behind. */
static uint64_t run_branches(struct sim_world *world, struct sim_replicated_plan *plan,
                             uint64_t seed, uint64_t branch)
{
    uint64_t first = sim_replicated_run(world, plan);
    for (unsigned b = 0; first && b < SIM_BRANCHES && !world->violation[0] && !world->trace; b++) {
        branch = first + b;
        sim_replicated_draw(plan, seed, branch);
        (void)sim_replicated_run(world, plan);
    }
    return branch;
}

static bool draw(const struct range *range, union plan *plan, uint64_t at)
{
    if (range->orders)
        return range->mode->order(plan, at);
    if (range->branch)
        sim_replicated_draw(&plan->replicated, at, range->branch);
    else
        range->mode->draw(plan, at);
    return true;
}

static int run_range(struct sim_coverage *coverage, const struct range *range)
{
    const struct sim_generator *generator = range->mode->generator;
    struct sim_world *world = sim_world_new();
    uint64_t runs = 0, bad = 0;
    union plan plan;
    world->coverage = coverage;
    world->trace = range->one ? stdout : NULL;
    world->trace_steps = range->one;
    for (; runs < range->count && bad < TOLD_MAX; runs++) {
        uint64_t at = range->first + runs * range->step, branch = range->branch;
        if (!draw(range, &plan, at))
            break;
        if (generator == &sim_replicated_generator && !range->orders)
            branch = run_branches(world, &plan.replicated, at, branch);
        else
            generator->run(world, &plan);
        if (!world->violation[0])
            continue;
        bad++;
        printf("copies%s --%s %llu", range->mode->option, range->orders ? "order" : "seed",
               (unsigned long long)at);
        if (branch)
            printf(" --branch %llu", (unsigned long long)branch);
        printf(": %s\n", world->violation);
        sim_case_report(world, generator, &plan);
    }
    printf("copies: %llu %s, %llu violations\n", (unsigned long long)runs,
           range->orders ? "orders" : "seeds", (unsigned long long)bad);
    sim_world_free(world);
    return bad ? 1 : 0;
}

static int run_mode(struct sim_coverage *coverage, const struct mode *mode, int argc, char **argv)
{
    struct range range = {.mode = mode};
    range.one = is(argc, argv, 1, "--seed") || is(argc, argv, 1, "--order");
    range.orders = is(argc, argv, 1, "--orders") || is(argc, argv, 1, "--order");
    range.first = number(argc, argv, range.one ? 2 : 4);
    range.step = is(argc, argv, 2, "--every") ? number(argc, argv, 3) : 1;
    range.count = range.one ? 1 : range.orders ? UINT64_MAX : number(argc, argv, 2);
    range.branch = is(argc, argv, 3, "--branch") ? number(argc, argv, 4) : 0;
    if ((!range.one && !range.orders && !is(argc, argv, 1, "--seeds")) || !range.step ||
        (range.orders && !mode->order) || (range.branch && mode->draw != draw_replicated))
        return usage();
    if (!range.one || !is(argc, argv, argc - 1, "--case"))
        return run_range(coverage, &range);
    union plan plan;
    if (!draw(&range, &plan, range.first))
        return usage();
    sim_case_print(mode->generator, &plan);
    return 0;
}

static unsigned run_operations(struct sim_world *world)
{
    unsigned bad = sim_operations(world);
    printf("operations: %u violations\n", bad);
    return bad;
}

static unsigned run_restores(struct sim_world *world)
{
    unsigned bad = sim_restores(world);
    printf("restores: %u violations\n", bad);
    return bad;
}

static int run_offsets(struct sim_coverage *coverage, uint64_t first, uint64_t count)
{
    struct sim_world *world = sim_world_new();
    uint64_t runs = 0, bad = 0;
    world->coverage = coverage;
    for (; runs < count && bad < TOLD_MAX; runs++)
        bad += sim_all_stories(world, first + runs);
    printf("copies: all stories with %llu offsets, %llu violations\n", (unsigned long long)runs,
           (unsigned long long)bad);
    sim_world_free(world);
    return bad ? 1 : 0;
}

int main(int argc, char **argv)
{
    static struct sim_coverage coverage;
    if (argc == 2 && is(argc, argv, 1, "--operations"))
        return tell_stories(&coverage, run_operations, false);
    if (argc == 2 && is(argc, argv, 1, "--restores"))
        return tell_stories(&coverage, run_restores, false);
    if (is(argc, argv, 1, "--stories") && number(argc, argv, 2))
        return run_offsets(&coverage, number(argc, argv, 4), number(argc, argv, 2));
    if (is(argc, argv, 1, "--placement"))
        return tell_stories(&coverage, sim_placement_stories, is(argc, argv, 2, "--trace"));
    if (is(argc, argv, 1, "--zones"))
        return tell_stories(&coverage, sim_zones, is(argc, argv, 2, "--trace"));
    if (is(argc, argv, 1, "--single-ack"))
        return tell_stories(&coverage, sim_single_ack, is(argc, argv, 2, "--trace"));
    for (size_t m = 1; m < SIM_COUNT(modes); m++) {
        if (!is(argc, argv, 1, modes[m].option + 1))
            continue;
        if (modes[m].stories && is(argc, argv, 2, "--stories"))
            return tell_stories(&coverage, modes[m].stories, is(argc, argv, 3, "--trace"));
        return run_mode(&coverage, &modes[m], argc - 1, argv + 1);
    }
    return run_mode(&coverage, &modes[0], argc, argv);
}
