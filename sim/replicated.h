/*
 * replicated.h - a world with one replicated instance: the group in slot 0, and member i on node
 * i - 1. It shares the servers and clients of family.h.
 */
#ifndef HF_SIM_REPLICATED_H
#define HF_SIM_REPLICATED_H

#include "family.h"

struct sim_layout {
    uint8_t nodes, members, required, preferred;
    uint8_t holder; /* the member that has a database at first; 0 = none */
    bool fourth_format;
    bool full_disks; /* no member has space for a second copy; otherwise only some lack it */
    bool witness_host, failback, neighbour, quorum, single_ack, watchdog;
    bool prepares;   /* planned stops are prepared, as with the real drivers */
    bool standby;    /* with a second site: this one begins as its standby */
    bool unlisted;   /* the other site has another standby */
    uint8_t rule;    /* of `app` with the primary (placement.h): 1 = apart, 2 = together */
    bool old_format; /* the nodes begin with format 3 */
    uint8_t asynchronous, never_promoted; /* a member with that role; 0 = none */
    uint8_t cross_site;
    const char *sites; /* one letter for each node, or NULL */
};

enum sim_command {
    SIM_MOVE,
    SIM_DRAIN,
    SIM_RECOPY,
    SIM_OFFLINE,
    SIM_ONLINE,
    SIM_RESTART,
    SIM_PROMOTE,
    SIM_FAILOVER,
    SIM_MAINTENANCE,
    SIM_PATCH,
    SIM_REMOVE_MEMBER,
    SIM_CHANGE_RULE,
    SIM_CHANGE_ROLE,
    SIM_COMMANDS
};

/* The entries for the commands in a table of struct sim_kind, from index `first` on. */
#define SIM_COMMAND_KINDS(first)                                                                   \
    [(first) + SIM_MOVE] = {.name = "move"}, [(first) + SIM_DRAIN] = {.name = "drain"},            \
               [(first) + SIM_RECOPY] = {.name = "recopy"},                                        \
               [(first) + SIM_OFFLINE] = {.name = "offline"},                                      \
               [(first) + SIM_ONLINE] = {.name = "online"},                                        \
               [(first) + SIM_RESTART] = {.name = "restart"},                                      \
               [(first) + SIM_PROMOTE] = {.name = "promote"},                                      \
               [(first) + SIM_FAILOVER] = {.name = "failover"},                                    \
               [(first) + SIM_MAINTENANCE] = {.name = "maintenance"},                              \
               [(first) + SIM_PATCH] = {.name = "patch"},                                          \
               [(first) + SIM_REMOVE_MEMBER] = {.name = "remove-member"},                          \
               [(first) + SIM_CHANGE_RULE] = {.name = "change-rule"},                              \
               [(first) + SIM_CHANGE_ROLE] = {.name = "change-role"}

#define SIM_REPLICATED_FAULTS 10U

/* A run with or without a second site. A member of 0 means that the step is left out. */
struct sim_replicated_plan {
    struct sim_layout layout;
    char sites[SIM_NODES + 1]; /* in a saved case, layout.sites points here */
    uint64_t cluster, delays;  /* the seeds of the delays while the cluster is built, and later */
    bool own_network, rescues; /* see family.h */
    unsigned faults;
    struct sim_fault fault[SIM_REPLICATED_FAULTS];
    uint64_t after_us;       /* between the end of the last fault and the following steps */
    uint8_t survivor;        /* only this member survives, and quorum is forced */
    bool site_cut;           /* the second site is unreachable meanwhile */
    uint8_t cut_off;         /* after recovery, this member can never replicate again */
    bool fails_over;         /* and the primary's server then crashes */
    uint8_t lost_site;       /* after recovery, the site of this node fails; nodes count from 1 */
    bool isolated;           /* that site is isolated instead of powered off */
    struct sim_hurry *hurry; /* see family.h */
};

struct sim_story {
    const char *name;
    sim_family_story *tell;
    struct sim_layout layout;
};

/* replicated.c */
/* The `cluster` line of a saved case. */
void sim_replicated_describe_cluster(struct sim_case *c, struct sim_replicated_plan *plan);
void sim_replicated_member(struct hf_spec *spec, uint16_t i);
void sim_replicated_boot(struct sim_world *world, const struct sim_layout *layout, uint64_t seed);
/* Applies the configuration that the boot has prepared, and waits for the replicas. */
void sim_replicated_build(struct sim_world *world);
bool sim_replicated_is_whole(struct sim_world *world);
void sim_replicated_heal(struct sim_world *world);
/* Reports the violation `what`, with the first member that is not running. */
void sim_replicated_give_up(struct sim_world *world, const char *what);
/* Ends all faults. The instance must then recover. */
void sim_replicated_finish(struct sim_world *world);
/* Powers the member's node off and takes rows away. The data stamp reveals only an old snapshot. */
void sim_replicated_restore(struct sim_world *world, uint16_t i, bool old);

/* Powers the member's node off, and commits on its data without Holdfast. */
void sim_replicated_promote_by_hand(struct sim_world *world, uint16_t i);

/* replicated_admin.c */
void sim_replicated_command(struct sim_world *world, enum sim_command command, uint16_t i,
                            uint64_t which, bool begins);
/* Lets time pass, during which a patch run continues. */
void sim_replicated_pass(struct sim_world *world, uint64_t us);
/* Undoes the run's commands. If recovery is overdue after damage to the data, promotes a member. */
void sim_replicated_administer(struct sim_world *world, bool overdue);
/* Only this member's node survives. It must serve after a forced quorum; then the others join. */
void sim_replicated_lose_majority(struct sim_world *world, uint16_t i);

/* replicated_faults.c */
#define SIM_BRANCHES 4U
#define SIM_ZONE_SEEDS UINT64_C(1000000000000) /* from this seed on, the nodes have site labels */
/* As many seeds from this one on have servers that wait for only one acknowledgement. */
#define SIM_SINGLE_SEEDS (2 * SIM_ZONE_SEEDS)
void sim_replicated_trace_rule(struct sim_world *world, const struct hf_state *state);
/* A branch repeats the seed up to one decision, and continues with other faults; 0 = none. */
void sim_replicated_draw(struct sim_replicated_plan *plan, uint64_t seed, uint64_t branch);
/* If the run reached a new combination of states, returns the first of SIM_BRANCHES branches from
 * there. */
uint64_t sim_replicated_run(struct sim_world *world, const struct sim_replicated_plan *plan);
/* One fault, and a second at one of the decisions that it causes. False beyond the last number. */
bool sim_replicated_pair(void *plan, uint64_t number);
/* Runs seeds in many clusters. Returns how many it took to find a violation, or 0. */
unsigned sim_replicated_hunt(struct sim_world *world, uint64_t first, unsigned seeds);

/* replicated_stories.c: the stories, then seeds; returns how many went wrong. */
unsigned sim_replicated_stories(struct sim_world *world);

/* The same for clusters with several sites. */
unsigned sim_zones(struct sim_world *world);
/* The same for servers that wait for only one acknowledgement. */
unsigned sim_single_ack(struct sim_world *world);

/* replicated_quorum.c, replicated_partial.c and replicated_zone_stories.c; the last entry has no
 * name. */
extern const struct sim_story sim_quorum_stories[], sim_partial_stories[],
    sim_partial_separate_stories[], sim_zone_stories[];

/* replicated_repair.c */
extern const struct sim_story sim_repair_stories[];
/* Golden traces: `drift NODE` gives that node's replica a conflict. False for any other command. */
bool sim_repair_story(struct sim_world *world, char *const *words, unsigned count);
/* replicated_drift.c and replicated_advice.c */
extern const struct sim_story sim_drift_stories[], sim_advice_stories[], sim_outage_stories[];

/* partial.c */
extern const struct sim_story sim_link_stories[];
extern const struct sim_story sim_slow_stories[];

/* replicated_single.c */
extern const struct sim_story sim_single_stories[];
struct sim_layout sim_single_layout(uint64_t cluster);
/* Reduces a rule to one that `apply` would accept. */
void sim_single_limit(struct hf_copies_spec *rule);
/* Only maintenance mode, a switchover or a forced quorum may name a member so that k exceeds 1. */
void sim_single_check_decision(struct sim_world *world, const struct hf_state *state);

/* replicated_zones.c */
struct sim_layout sim_zones_layout(uint64_t cluster);
uint64_t sim_zones_nodes(const struct sim_world *world, char site);
/* Gives the checkers the labels and the key of a settled cluster. */
void sim_zones_note(struct sim_world *world);
/* Begins or ends the fault on every node at the site of fault.a. A partition isolates that site. */
void sim_zones_fault(struct sim_world *world, struct sim_fault fault, bool begins);
/* Changes replicas.cross_site in world->spec, or swaps two labels. */
void sim_zones_reconfigure(struct sim_world *world, uint64_t which);
/* Turns the n and k of a settled rule without sites into those with sites. Returns whether the
 * voters are at the best sites. */
bool sim_zones_adjust(const struct hf_state *state, unsigned *voters, unsigned *needed);
/* The node's site fails permanently. The instance must serve again, if need be after `offline`. */
void sim_zones_lose_site(struct sim_world *world, uint8_t node, uint8_t kind);
/* Golden traces: `zones LABELS MEMBERS preferred|required` builds a cluster, and `rule` prints the
 * commit rule and expects commits. Returns false for any other command. */
bool sim_zones_story(struct sim_world *world, char *const *words, unsigned count);

#endif
