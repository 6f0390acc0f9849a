/*
 * cases.c - the program that replays saved cases (case.h).
 *
 *   cases FILE...        each case must pass in all of its runs
 *   cases --trace FILE   prints the trace of one run
 */
#include <stdlib.h>
#include <string.h>

#include "case.h"

static bool passes(struct sim_world *world, const char *path, bool trace)
{
    struct sim_saved_case saved;
    if (!sim_case_load(path, &saved))
        return false;
    bool passed =
        trace ? sim_case_trace(world, &saved)
              : sim_case_verdict(path, sim_case_find(world, &saved, "") ? world->violation : "");
    free(saved.plan);
    return passed;
}

int main(int argc, char **argv)
{
    static struct sim_coverage coverage;
    bool trace = argc == 3 && strcmp(argv[1], "--trace") == 0;
    if (argc < 2 || (argv[1][0] == '-' && !trace)) {
        (void)fputs("usage: cases FILE... | --trace FILE\n", stderr);
        return 2;
    }
    struct sim_world *world = sim_world_new();
    int failed = 0;
    world->coverage = &coverage;
    for (int a = 1 + trace; a < argc; a++)
        failed += !passes(world, argv[a], trace);
    sim_world_free(world);
    if (!trace)
        printf("%d passed, %d failed\n", argc - 1 - failed, failed);
    return failed ? 1 : 0;
}
