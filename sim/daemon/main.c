/* main.c - the program `modules`: runs seeds against the daemon's modules, or traces one. */
#include <stdlib.h>

#include "host.h"

#define COVERAGE_SEEDS 100U /* this many seeds must complete every kind of operation */

int main(int argc, char **argv)
{
    static struct sim_coverage coverage;
    if (argc == 4 && strcmp(argv[1], "--seed") == 0 && strcmp(argv[3], "--case") == 0) {
        struct sim_modules_plan plan;
        sim_modules_draw(&plan, strtoull(argv[2], NULL, 10));
        sim_case_print(&sim_modules_generator, &plan);
        return 0;
    }
    bool one = argc == 3 && strcmp(argv[1], "--seed") == 0;
    bool from = argc == 5 && strcmp(argv[3], "--first") == 0;
    if (!one && !((argc == 3 || from) && strcmp(argv[1], "--seeds") == 0)) {
        (void)fputs("usage: modules --seeds N [--first K] | --seed S [--case]\n", stderr);
        return 2;
    }
    uint64_t first = one || from ? strtoull(argv[argc - 1], NULL, 10) : 1;
    uint64_t count = one ? 1 : strtoull(argv[2], NULL, 10);
    struct sim_world *world = sim_world_new();
    world->coverage = &coverage;
    world->trace = one ? stdout : NULL;
    world->trace_steps = one;
    unsigned bad = sim_modules_seeds(world, first, count);
    sim_world_free(world);
    const struct sim_module_counts *done = &sim.counts;
    printf("checked %u paused stops, %u shutdowns, %u restore points, %u key renewals\n",
           done->paused_stops, done->handovers, done->restore_points, done->renewals);
    if (count >= COVERAGE_SEEDS &&
        !(done->paused_stops && done->handovers && done->restore_points && done->renewals)) {
        puts("one kind of operation never succeeded");
        bad++;
    }
    printf("modules: %llu seeds, %u violations\n", (unsigned long long)count, bad);
    return bad ? 1 : 0;
}
