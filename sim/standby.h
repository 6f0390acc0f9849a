/*
 * standby.h - a world with a second site (`replicas.site`).
 *
 * The other site is one server, modelled as this site's drivers observe it. standby.c has that
 * model and its checks, standby_faults.c the random runs, and standby_stories.c the scripted cases.
 */
#ifndef HF_SIM_STANDBY_H
#define HF_SIM_STANDBY_H

#include "replicated.h"

#define SIM_STANDBY_ALIKE 32U /* so many seeds begin in one cluster */

/* What happens at the other site. Events that do not fit its state are ignored. */
enum sim_site_event {
    SIM_SITE_FAILS_OVER,   /* with every acknowledged commit */
    SIM_SITE_LOSES_ROWS,   /* a failover without proof */
    SIM_SITE_LOSES_LOG,    /* every member here needs a rebuild */
    SIM_SITE_OFFERS,       /* `demote --switchover` */
    SIM_SITE_DEMOTED,      /* `demote` */
    SIM_SITE_PROMOTED,     /* `promote`, while both sites are demoted */
    SIM_SITE_SPLITS_BRAIN, /* `promote`, although this site serves */
    SIM_SITE_EVENTS
};

/* standby.c */
struct sim_member *sim_other_site(struct sim_family *family);
void sim_site_happens(struct sim_world *world, enum sim_site_event event);
/* An administrator is about to promote this site, and makes sure that the other does not serve. */
void sim_site_choose(struct sim_world *world);

/* standby_faults.c */
/* Builds a replicated instance that is the primary site, or a standby of the other one. */
void sim_standby_build(struct sim_world *world, const struct sim_layout *layout, uint64_t seed);
/* Whether exactly one site serves, and the other has caught up with it. */
bool sim_standby_is_settled(struct sim_world *world);
/* Ends all faults. The sites must then settle. */
void sim_standby_finish(struct sim_world *world);
void sim_standby_draw(void *plan, uint64_t seed);
/* A switchover in either direction, and a fault at one of its decisions. False beyond the last. */
bool sim_standby_interrupt(void *plan, uint64_t number);

/* standby_stories.c */
/* Returns how many went wrong. */
unsigned sim_standby_stories(struct sim_world *world);

#endif
