/* case_files.c - loads and runs the saved cases of all generators, for `cases` and `planted`. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "case.h"

static const struct sim_generator *const generators[] = {
    &sim_shared_generator,     &sim_family_generator,
    &sim_replicated_generator, &sim_standby_generator,
    &sim_operation_generator,  &sim_modules_generator,
    &sim_pair_generator,       &sim_hurried_generator,
    &sim_story_generator,      NULL};

bool sim_case_verdict(const char *path, const char *failure)
{
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
    printf("%s %.*s%s%s\n", failure[0] ? "FAILED" : "ok", (int)strcspn(name, "."), name,
           failure[0] ? ": " : "", failure);
    (void)fflush(stdout);
    return !failure[0];
}

bool sim_case_load(const char *path, struct sim_saved_case *ret)
{
    char error[SIM_TEXT] = "the file is empty or cannot be read", *text = NULL;
    size_t size = 0;
    FILE *file = fopen(path, "r");
    if (!file) {
        (void)sim_case_verdict(path, strerror(errno));
        return false;
    }
    bool valid =
        getdelim(&text, &size, '\0', file) > 0 && sim_case_read(text, generators, ret, error);
    (void)fclose(file);
    free(text);
    if (!valid)
        (void)sim_case_verdict(path, error);
    return valid;
}

void sim_case_run(struct sim_world *world, const struct sim_saved_case *saved, unsigned run)
{
    uint64_t *seed = (uint64_t *)((char *)saved->plan + saved->generator->seed_offset);
    *seed += run - 1;
    saved->generator->run(world, saved->plan);
    *seed -= run - 1;
}

unsigned sim_case_find(struct sim_world *world, const struct sim_saved_case *saved,
                       const char *prefix)
{
    unsigned found = 0;
    sim_saved_forget(world);
    for (unsigned run = 1; run <= saved->runs && !found; run++) {
        sim_case_run(world, saved, run);
        if (world->violation[0] && strncmp(world->violation, prefix, strlen(prefix)) == 0)
            found = run;
    }
    sim_saved_forget(world);
    return found;
}

bool sim_case_trace(struct sim_world *world, const struct sim_saved_case *saved)
{
    unsigned run = sim_case_find(world, saved, "");
    world->trace = stdout;
    world->trace_steps = true;
    sim_case_run(world, saved, run ? run : 1);
    printf("run %u: %s\n", run ? run : 1, world->violation[0] ? world->violation : "ok");
    return !world->violation[0];
}
