/*
 * pair.h - two worlds of replicated.h, each a real cluster, with one instance in common.
 *
 * pair.c connects them and checks I19, and pair_faults.c has the runs. The worlds advance in turns.
 */
#ifndef HF_SIM_PAIR_H
#define HF_SIM_PAIR_H

#include "operations.h"
#include "standby.h"

#define SIM_PAIR_ALIKE 64U /* so many seeds begin with one pair of clusters */

struct sim_side {
    struct sim_world *world;
    struct sim_family family;
    bool dials;        /* it can open connections to the other site */
    uint8_t unreached; /* set of its members that the other site cannot connect to */
    uint64_t term;     /* of its latest promotion */
    uint64_t highest;  /* of all its terms */
    bool later;        /* it had heard of the other site's latest promotion before its own */
    bool last;         /* its promotion was the latest one in real time */
    bool down;         /* it has lost all power, and has not served since */
    bool replaced;     /* the other site had a later promotion meanwhile */
    bool standby;      /* as its state last said */
    uint16_t writer;   /* of its latest primary */
    uint64_t commits, promoted_us, demoted_us, down_us;
    uint64_t silent_us;   /* it last had no primary that the other site could reach */
    uint16_t source;      /* the other site's member that was followed last */
    uint64_t followed_us; /* that was last the primary, or no primary answered */
    uint64_t informed_us; /* its state last had every term that its leader had seen */
    struct hf_leadership latest[HF_MEMBERS_MAX]; /* of the other site, as each node knows it */
};

struct sim_pair {
    struct sim_side side[2];
    struct sim_operation operation; /* a run has at most one */
    struct sim_side *operating;
    uint64_t apart_us;   /* the sites last had an excuse for both accepting writes */
    uint64_t noticed_us; /* the same for neither site knowing of it */
};

/* pair.c */
void sim_pair_pass(struct sim_pair *pair, uint64_t us);
/* The running primary with the highest term, or 0. */
uint16_t sim_pair_primary(const struct sim_side *side);
/* What a member's stream sees of the other site. */
struct hf_site_view sim_pair_view(const struct sim_world *world, uint16_t i);
bool sim_pair_is_replaced(const struct sim_world *world);
/* The member begins to start as the primary. */
void sim_pair_start(struct sim_world *world, uint16_t i);
/* The member begins to take writes. */
void sim_pair_serve(struct sim_world *world, uint16_t i);
void sim_pair_doubt(struct sim_pair *pair);

/* pair_faults.c */
struct sim_pair_plan {
    struct sim_replicated_plan run; /* the first site, which begins as the primary site */
    uint8_t other_members;
    uint8_t old_site, fast_site; /* uses format 4; has clocks that are an hour ahead. 0 = neither */
};

void sim_pair_draw(void *plan, uint64_t seed);
/* Runs seeds until one goes wrong, and returns whether one did. */
unsigned sim_pair_hunt(struct sim_world *world);

#endif
