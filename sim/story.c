/*
 * story.c - runs the scripted cases (stories), and names one run of a story in a saved case.
 *
 * A story's seed depends only on its name, its variant and an offset, so editing a table of stories
 * does not change the other runs.
 */
#include "story.h"

#include <string.h>

static const struct sim_story_set *const sets[] = {
    &sim_replicated_set,  &sim_zone_set,       &sim_single_set,    &sim_standby_set,
    &sim_site_shared_set, &sim_site_power_set, &sim_placement_set, &sim_placement_shared_set};

struct plan {
    uint64_t seed;
    unsigned set, variant;
    const struct sim_story *story;
};

static uint64_t seed_of(const char *name, unsigned variant, uint64_t offset)
{
    struct sim_rng rng = {offset};
    for (; *name; name++)
        rng.state = sim_random(&rng) + (unsigned char)*name;
    return (sim_random(&rng) >> 16) + variant;
}

static bool applies(const struct sim_story_set *set, const struct sim_story *story)
{
    return !set->applies || set->applies(&story->layout);
}

static void play(struct sim_world *world, const void *any)
{
    const struct plan *plan = any;
    struct sim_story story = *plan->story;
    story.layout.watchdog = plan->variant % 3 == 2;
    sim_trace(world, "STORY %s, variant %u", story.name, plan->variant);
    sets[plan->set]->play(world, &story, plan->variant, plan->seed);
}

/* Returns how many stories of the list have that name. */
static unsigned find(const struct sim_story *list, const char *name, const struct sim_story **ret)
{
    unsigned count = 0;
    for (; list && list->name; list++) {
        if (strcmp(list->name, name) == 0) {
            *ret = list;
            count++;
        }
    }
    return count;
}

static void describe(struct sim_case *c, void *any)
{
    struct plan *plan = any;
    const char *names[SIM_COUNT(sets)];
    char name[128];
    for (size_t s = 0; s < SIM_COUNT(sets); s++)
        names[s] = sets[s]->name;
    sim_case_required_line(c, "story");
    const struct sim_story_set *set = sets[SIM_CASE_NAME(c, "set", plan->set, names)];
    (void)snprintf(name, sizeof(name), "%s", plan->story ? plan->story->name : "");
    sim_case_text(c, "name", name, sizeof(name));
    unsigned count = 0;
    for (size_t l = 0; l < SIM_COUNT(set->separate); l++)
        count += find(set->separate[l], name, &plan->story);
    for (size_t l = 0; l < SIM_COUNT(set->lists); l++)
        count += find(set->lists[l], name, &plan->story);
    if (count != 1 || !applies(set, plan->story))
        sim_case_error(c, "unknown or ambiguous story '%s'", name);
    SIM_CASE_RANGE(c, "variant", plan->variant, 0, set->variants - 1);
}

const struct sim_generator sim_story_generator = {"story", sizeof(struct plan),
                                                  offsetof(struct plan, seed), describe, play};

/* Stops at the first variant that fails. */
static bool fails(struct sim_world *world, struct plan *plan, uint64_t offset)
{
    const struct sim_story_set *set = sets[plan->set];
    for (plan->variant = 0; plan->variant < set->variants; plan->variant++) {
        plan->seed = seed_of(plan->story->name, plan->variant, offset);
        play(world, plan);
        if (!world->violation[0])
            continue;
        printf("     %s: %s (%u): %s\n", set->name, plan->story->name, plan->variant,
               world->violation);
        sim_case_report(world, &sim_story_generator, plan);
        return true;
    }
    return false;
}

unsigned sim_stories(struct sim_world *world, const struct sim_story_set *set, uint64_t offset)
{
    struct plan plan = {0};
    unsigned bad = 0;
    while (sets[plan.set] != set)
        plan.set++;
    sim_saved_forget(world);
    for (size_t l = 0; l < SIM_COUNT(set->lists) && set->lists[l]; l++) {
        for (plan.story = set->lists[l]; plan.story->name && !(bad && world->hunting); plan.story++)
            bad += applies(set, plan.story) && fails(world, &plan, offset);
    }
    sim_saved_forget(world);
    return bad;
}

unsigned sim_all_stories(struct sim_world *world, uint64_t offset)
{
    unsigned bad = 0;
    for (size_t s = 0; s < SIM_COUNT(sets); s++)
        bad += sim_stories(world, sets[s], offset);
    return bad;
}
