/* story.h - sets of scripted cases (stories) that run in the same way. */
#ifndef HF_SIM_STORY_H
#define HF_SIM_STORY_H

#include "replicated.h"

/* The last story of each list has no name. */
struct sim_story_set {
    const char *name;
    const struct sim_story *lists[10];
    /* These show a fault of the product, so only a saved case runs them. In the lists, they would
     * appear to detect every planted fault. */
    const struct sim_story *separate[2];
    unsigned variants;
    bool (*applies)(const struct sim_layout *layout); /* NULL = every story does */
    void (*play)(struct sim_world *world, const struct sim_story *story, unsigned variant,
                 uint64_t seed);
};

extern const struct sim_story_set sim_replicated_set, sim_zone_set, sim_single_set, sim_standby_set,
    sim_site_shared_set, sim_site_power_set, sim_placement_set, sim_placement_shared_set;

/* Each offset gives other seeds. Both return how many stories failed. */
unsigned sim_stories(struct sim_world *world, const struct sim_story_set *set, uint64_t offset);
unsigned sim_all_stories(struct sim_world *world, uint64_t offset);

/* replicated_stories.c: builds the story's cluster, runs the story, and checks the recovery. */
void sim_replicated_play(struct sim_world *world, const struct sim_story *story, unsigned variant,
                         uint64_t seed);

#endif
