/* standby_golden.c - the commands of golden traces with a second site. */
#include "standby.h"

#include <string.h>

static void build_quietly(struct sim_world *world, bool standby)
{
    FILE *trace = world->trace;
    struct sim_layout layout = {.nodes = 3,
                                .members = 3,
                                .required = 1,
                                .preferred = 2,
                                .quorum = true,
                                .standby = standby};
    world->trace = NULL;
    sim_standby_build(world, &layout, 0);
    world->trace = trace;
}

bool sim_standby_story(struct sim_world *world, char *const *words, unsigned count)
{
    if (count != 2 || strcmp(words[0], "site") != 0)
        return false;
    if (!strcmp(words[1], "primary") || !strcmp(words[1], "standby")) {
        build_quietly(world, !strcmp(words[1], "standby"));
        return true;
    }
    bool hands_over = !strcmp(words[1], "hand-over");
    if (!world->family || !world->family->site.exists)
        return false;
    if (!strcmp(words[1], "offered"))
        sim_site_happens(world, SIM_SITE_OFFERS);
    else if (hands_over || !strcmp(words[1], "failover"))
        (void)sim_wait_reply(world,
                             sim_ask(world, sim_member(world),
                                     hands_over ? HF_VERB_HAND_OVER : HF_VERB_FAILOVER, 0,
                                     HF_NODE_NONE, NULL),
                             5 * SIM_S);
    else
        return false;
    return true;
}
