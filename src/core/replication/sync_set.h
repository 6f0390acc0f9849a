/* sync_set.h - what the sync_*.c files know about the commit rule during one decision. */
#ifndef HF_CORE_REPLICATION_SYNC_SET_H
#define HF_CORE_REPLICATION_SYNC_SET_H

#include "core/replication/blame.h"

/* Sets of replicas. They are filled only for an instance with `single_ack`. */
struct single {
    uint8_t in_rule, leaving; /* not `out`; and those of them that are `leaving` */
    uint8_t fit;              /* commits may wait for them */
    uint8_t working;          /* neither failed, drained nor `released` */
    uint8_t ready;            /* observed to keep up */
    uint8_t provable;         /* nothing prevents them from becoming synchronized */
};

struct set {
    const struct hf_replication *g;
    const struct hf_state *state;
    const struct hf_blame *blame;
    uint64_t said;           /* as in hf_blame */
    unsigned want_k, want_n; /* the configured rule */
    unsigned needed;         /* k, without the replicas that are leaving */
    bool has_slack;          /* the primary can do without one of the awaited replicas */
    unsigned alive;          /* working candidates that are, or are about to be, awaited */
    unsigned lowest;         /* the one with the lowest priority among them */
    unsigned joining;        /* candidates that are `named` */
    bool joiner_lags;
    unsigned stand_ins, stand_ins_alive; /* never-promoted replicas that `required` needs */
    /* Sets. With `cross_site: off`, no member is remote. */
    uint8_t remote;
    uint8_t voting;  /* the members that `alive` counts */
    uint8_t reached; /* remote members that confirm commits */
    int margin;      /* remote members in the rule, less the slack */
    bool strict;     /* cross_site: required */
    bool crosses;    /* commits must reach another site now */
    unsigned spare;  /* a remote replica that can join at once; 0 = none */
    struct single single;
};

static inline bool is_remote(const struct set *set, unsigned k)
{
    return set->remote >> k & 1;
}

/* sync_single.c. These return true if they proposed a change. */
/* If k exceeds 1, all members but the most useful ones leave. */
bool hf_single_reduce(const struct set *set);
/* The members of the rule leave if they are worse than this replica, which cannot be `added`. */
bool hf_single_displace(const struct set *set, unsigned k);
/* Takes the `leaving` members out, and names a successor if one is required. The caller has checked
 * that the latest decision is durable. */
bool hf_single_finish_leaving(const struct set *set);

/* sync_replay.c */
/* Whether the replica runs and is not silent, but cannot apply its log. */
bool hf_sync_only_receives(const struct set *set, unsigned k);
/* Whether such a replica keeps its vote until another voter is out. */
bool hf_sync_completes_release(const struct set *set, unsigned k);
/* Whether a voter is due for a rebuild, and the others acknowledge commits without it. */
bool hf_sync_leaves_for_repair(const struct set *set, unsigned k);
/* hf_copy_substitute for a `leaving` member, except that one such replica replaces no other. */
uint16_t hf_sync_substitute(const struct set *set, unsigned k, bool may_stay);

/* sync_sites.c */
/* Whether the local replicas could meet the rule if this one left. */
bool hf_sync_holds_margin(const struct set *set, unsigned k);
/* How many more local voters the rule should have; negative if it has too many. */
int hf_sync_local_places(const struct set *set);
/* How many of the others would be lost with this member's site. A local replica ranks last. */
unsigned hf_sync_crowding(const struct set *set, unsigned k, unsigned others);
/* Sets `lowest`, by site and then by the configured priority. */
void hf_sync_find_lowest(struct set *set);
/* Whether the replica may join as `added`, which raises the slack. */
bool hf_sync_sites_allow_slack(const struct set *set, unsigned k);

#endif
