/*
 * copy.h - copies: instances on disks of their own that follow another one. COPIES.md has the why.
 *
 * An instance and those that follow it are a *family*; the one that the file names as their source
 * is its *root*, whose state has what is of them all. One member *leads*: it has the root's
 * address, and is the primary unless it follows another site.
 */
#ifndef HF_CORE_COPY_H
#define HF_CORE_COPY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/family.h"
#include "core/limits.h"
#include "core/reason.h"

_Static_assert(HF_MEMBERS_MAX == HF_COPIES_MAX + 1u, "the root, and its copies");

/* Of a copy and the safe set, in a circle. The primary waits for all that are not out. */
enum hf_copy_stand {
    HF_STAND_OUT,
    HF_STAND_NAMED, /* on its way in */
    HF_STAND_SAFE,  /* it has every acknowledged commit */
    HF_STAND_LEAVING,
    HF_STANDS
};

enum hf_copy_turn {
    HF_TURN_NONE,
    HF_TURN_GIVES_WAY, /* of the leader: it is being stopped, so that its successor is promoted */
    HF_TURN_PROMOTED,  /* decided, and not yet on a majority's disks */
    HF_TURNS
};

/* A synchronized member that has restarted might have been restored from a snapshot. For
 * a stopped primary, HF_PROOF_HOLDS means that it stopped cleanly. */
enum hf_copy_proof { HF_PROOF_HOLDS, HF_PROOF_LAPSED, HF_PROOF_REQUESTED, HF_PROOFS };

/* In the replicated state, of each member. */
struct hf_copy_state {
    uint8_t role, stand, turn, data;
    uint8_t proof;     /* enum hf_copy_proof; since format 3 */
    uint64_t edition;  /* names what its disk is to hold: a start that finds another one makes it */
    uint64_t since_ms; /* in its role; of a copy that is out: since it was safe */
    bool made;         /* it was online with this edition */
    bool was_safe;     /* and safe */
    bool forked;   /* a safe copy was promoted: what this one has beyond it nobody was told of */
    bool disk_bad; /* its last failure was one of its disk */
    /* While it gives way. */
    uint16_t successor;
    uint64_t turn_order;
    bool planned, asked, was_wanted, forced; /* asked: by a person, whatever its successor does */
    /* Of the root. */
    uint8_t count;
    uint16_t copies[HF_COPIES_MAX];
    uint8_t lead;     /* which member: 0 = the root, 1 = copies[0] */
    uint32_t term;    /* promotions so far */
    uint64_t order;   /* index of the decision that changed the family last */
    uint64_t site_ms; /* this site was promoted then */
    uint64_t cold_ms; /* the cold start that was taken note of */
    bool unsure;      /* since then the other site has not said that it does not serve */
};

/* HF_CHANGE_COPY, in its phase. */
enum hf_copy_change {
    HF_COPY_STAND,    /* number = enum hf_copy_stand */
    HF_COPY_GIVE_WAY, /* of the leader; number = its successor; flags: on = asked, planned, forced
                       */
    HF_COPY_STAY,     /* no more */
    HF_COPY_PROMOTE,  /* flags: forced; number = set of members that stay synchronized */
    HF_COPY_GO,       /* that is durable */
    HF_COPY_ANEW,     /* flags on: whatever its disk holds is discarded */
    HF_COPY_KEEP,     /* text: what the driver said */
    HF_COPY_DEMOTE,   /* the primary follows the other site */
    HF_COPY_DOUBT,    /* number = the cold start */
    HF_COPY_SURE,
    HF_COPY_ALONE,   /* its last copy is gone, and its server waits for none */
    HF_COPY_VACATE,  /* the primary of a replicated instance becomes a replica; an election follows
                      */
    HF_COPY_ADOPT,   /* its first primary; flags on: it creates the database */
    HF_COPY_RECHECK, /* the primary must prove again that this member is synchronized */
    HF_COPY_REWIND,
    HF_COPY_CHANGES
};

#define HF_FLAG_PLANNED 128u
#define HF_FLAG_FORCED 256u /* by a person, who does without a majority's disks */

/* Of a step for a member. */
struct hf_copy_step {
    uint8_t role;    /* enum hf_copy_role: as what it is started, watched, or has its addresses */
    uint8_t awaited; /* of a primary: set of the members for which each commit waits */
    bool silence;    /* ADDRESS_DOWN: its engine gets the kill first, and is not waited for */
};

struct hf_state;
struct hf_spec;
struct hf_change;

/* Each takes any instance; one without copies is the root and the leader of itself. */
uint16_t hf_copy_root(const struct hf_state *state, uint16_t instance);
uint16_t hf_copy_leader(const struct hf_state *state, uint16_t instance);
/* Who is meant by its name: for a root, whoever leads. */
uint16_t hf_copy_meant(const struct hf_state *state, uint16_t instance);
/* Its family, the root first; returns how many. */
unsigned hf_copy_members(const struct hf_state *state, uint16_t instance,
                         uint16_t ret[HF_MEMBERS_MAX]);
/* As what it is to run now: a promotion counts once it is durable. */
enum hf_copy_role hf_copy_acts_as(const struct hf_state *state, uint16_t instance);
/* The turn_order of the switchover that is about to promote this replica; 0 = none. */
uint64_t hf_copy_switchover(const struct hf_state *state, uint16_t instance);
/* Whether it is, or belongs to, a replicated instance; and whether that has no primary now. Before
 * the first primary is chosen, the group itself is the leader. */
bool hf_copy_is_replicated(const struct hf_state *state, uint16_t instance);
bool hf_copy_is_vacant(const struct hf_state *state, uint16_t instance);
/* The member of a replicated instance on that node, or HF_INSTANCE_NONE. */
uint16_t hf_copy_member_on(const struct hf_state *state, uint16_t instance, uint8_t node);
/* Changes whenever a replica's data or its source does. Its observations refer to this value. */
uint64_t hf_copy_subject(const struct hf_state *state, uint16_t instance);
/* The member outside the synchronous set that commits can best wait for, or HF_INSTANCE_NONE. */
uint16_t hf_copy_substitute(const struct hf_state *state, uint16_t instance);
/* A former primary on shared disks that rejoins when its array responds, or HF_INSTANCE_NONE. */
uint16_t hf_copy_rejoiner(const struct hf_state *state, uint16_t instance);
/* Set of the members for which the primary is to wait; how many it is to have of them. */
uint8_t hf_copy_awaited(const struct hf_state *state, uint16_t instance);
unsigned hf_copy_wanted(const struct hf_state *state, uint16_t instance);
/* Whether it has an address, or may get its root's. */
bool hf_copy_has_address(const struct hf_state *state, uint16_t instance);
/* The leader weighs what the root does, and more than any other member; those with a delay least.
 */
void hf_copy_weigh(const struct hf_state *state, int32_t weight[HF_INSTANCES_MAX]);
/* Differs after each promotion. */
uint64_t hf_copy_terms(const struct hf_state *state);

const char *hf_copy_role_word(uint8_t role);
const char *hf_copy_stand_word(uint8_t stand);

/* state_copy.c */
bool hf_copy_apply(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms);
/* Any other change of a member was applied. */
void hf_copy_changed(struct hf_state *state, const struct hf_change *change);
/* The state may be older than any number of decisions: none is safe, and a person says who serves.
 */
void hf_copy_forced(struct hf_state *state, uint16_t instance);
bool hf_copy_in_doubt(const struct hf_state *state, uint16_t instance); /* whom that stops */
bool hf_copy_state_valid(const struct hf_copy_state *copy);

/* state_family.c: another configuration. What speaks against it; and after it was switched to. */
struct hf_reason hf_families_against(const struct hf_state *state, const struct hf_spec *to);
void hf_families_switched(struct hf_state *state, uint64_t wall_ms);

#endif
