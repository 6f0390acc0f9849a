/*
 * group.h - replication groups in the replicated state. README.md explains the protocol.
 *
 * A group is a primary and its replicas. Its *root* is the instance that cluster.yaml configures,
 * and holds the state of the whole group. The *leader* has the root's virtual IP address, and is
 * the primary unless it replicates from another site. A *set* has one bit for each member, in the
 * order of hf_copy_members.
 */
#ifndef HF_CORE_REPLICATION_GROUP_H
#define HF_CORE_REPLICATION_GROUP_H

#include <stdbool.h>
#include <stdint.h>

#include "base/family.h"
#include "core/limits.h"
#include "core/reason.h"
#include "core/replication/site.h"

_Static_assert(HF_MEMBERS_MAX == HF_COPIES_MAX + 1U, "the root and its replicas");

/* A replica's part in the commit rule (rule.h): whether the primary awaits its confirmations, and
 * whether it votes in an election. */
enum hf_copy_stand {
    HF_STAND_OUT,
    HF_STAND_NAMED,    /* awaited; votes once it has caught up */
    HF_STAND_SAFE,     /* awaited and votes: synchronized */
    HF_STAND_LEAVING,  /* awaited until that decision is durable */
    HF_STAND_ADDED,    /* votes; awaited once that decision is durable. Since format 4. */
    HF_STAND_RELEASED, /* votes until the others have caught up. Since format 4. */
    HF_STANDS
};

enum hf_copy_turn {
    HF_TURN_NONE,
    HF_TURN_GIVES_WAY, /* the leader is stopping, so that its successor can be promoted */
    HF_TURN_PROMOTED,  /* the promotion is decided, but not durable yet */
    HF_TURNS
};

/* A synchronized member that has restarted might have been restored from a snapshot. For
 * a stopped primary, HF_PROOF_HOLDS means that it stopped cleanly. */
enum hf_copy_proof { HF_PROOF_HOLDS, HF_PROOF_LAPSED, HF_PROOF_REQUESTED, HF_PROOFS };

/* What has happened since a member was last seen to replicate (history.h). Since format 4. */
struct hf_data_history {
    uint32_t term;     /* the first promotion since then; 0 = none */
    uint64_t position; /* the new primary's log position at that promotion; 0 = unknown */
    bool unproved;     /* the member might have acknowledged commits that the primary lacks */
    bool had_data;     /* a pending rewind or rebuild may not have touched its database yet */
    bool lacks_space;  /* it is retained only because a second copy did not fit. Since format 5. */
};

/* A delay that doubles while a failure recurs. Since format 4. */
struct hf_backoff {
    uint64_t since_ms; /* wall clock of the latest failure */
    uint32_t delay_ms;
};

#define HF_REPLICA_BACKOFF_MS 3000U /* before a replica that failed is awaited again */
#define HF_STALL_LEVEL 2U           /* the health.level from which a stalled primary has failed */
#define HF_STALL_BACKOFF_MS 10000U  /* between two failovers from a stalled primary */

struct hf_copy_state {
    uint8_t role, stand, turn, data;
    uint8_t proof;    /* enum hf_copy_proof; since format 3 */
    uint64_t edition; /* identifies the replica's data; a new value starts a rewind or a build */
    uint64_t
        since_ms;  /* when its role began, or when it last became or ceased to be synchronized */
    bool made;     /* it has been online with this edition */
    bool was_safe; /* it has been synchronized with this edition */
    bool forked;   /* a proved promotion shows that its extra commits were not acknowledged */
    bool disk_bad; /* its last failure was a disk failure */
    struct hf_data_history history;
    struct hf_backoff backoff; /* of a replica's readmission; root: of the next stall failover */
    /* While a leader gives way. The root of a replicated instance has `asked` and `successor`
     * during a requested failover. */
    uint16_t successor;
    uint64_t turn_order;
    bool planned, asked, was_wanted, forced; /* asked: an administrator chose the successor */
    /* Root only. */
    uint8_t count;
    uint16_t copies[HF_COPIES_MAX];
    uint8_t lead;       /* the leader: 0 = the root, 1 = copies[0] */
    uint8_t slack;      /* n - k: how many voters may lack an acknowledged commit; since format 4 */
    uint32_t term;      /* increases with each vacancy and promotion */
    uint64_t order;     /* index of the group's latest decision */
    uint64_t site_term; /* as in hf_site; before format 5, the wall clock of the promotion */
    uint64_t cold_ms;   /* the latest recorded cold start */
    bool unsure;        /* the other site may have been promoted since this one last served */
    /* Since format 4. */
    bool standby; /* replicated storage: the leader replicates from the other site */
    bool lossy;   /* an unproved promotion has happened, and no replica has followed it yet */
    bool offered; /* the other site takes over when it has applied demoted_at */
    uint64_t demoted_at; /* the last log position of this site as the primary; 0 = unknown */
    /* Since format 5. */
    uint64_t site_id;       /* as in hf_site */
    uint64_t site_seen;     /* the other site's highest term */
    uint64_t site_replaced; /* the same at this site's latest promotion */
    uint64_t site_partner;  /* the identity last found at the configured addresses */
    bool site_heard;        /* the other site has answered at least once */
    bool site_followed;     /* it has been seen in the opposite role since this site took its own */
};

/* The phase of HF_CHANGE_COPY. */
enum hf_copy_change {
    HF_COPY_STAND, /* number = enum hf_copy_stand; flags on: the replica has failed */
    /* number = the leader's successor, or the leader for a demotion; flags: on (asked), planned,
     * forced */
    HF_COPY_GIVE_WAY,
    HF_COPY_STAY, /* the leader keeps its role after all */
    /* number = set that stays synchronized, and 8 bits higher the set that becomes `named`;
     * key = the new primary's log position; flags: forced */
    HF_COPY_PROMOTE,
    HF_COPY_GO,       /* the promotion is durable */
    HF_COPY_ANEW,     /* rebuild the replica; flags on: discard any data */
    HF_COPY_KEEP,     /* stop the member and retain its data; text = the driver's message */
    HF_COPY_DEMOTE,   /* the primary follows the other site; key = demoted_at; flags on: offered */
    HF_COPY_DOUBT,    /* number = time of the cold start */
    HF_COPY_SURE,     /* the other site is not serving, or has accepted the offer */
    HF_COPY_ALONE,    /* the last replica was removed, and commits wait for none */
    HF_COPY_VACATE,   /* an election follows; flags on: requested, number = preferred winner */
    HF_COPY_ADOPT,    /* the first primary; flags on: it creates the database */
    HF_COPY_RECHECK,  /* the primary must prove again that this member is synchronized */
    HF_COPY_REWIND,   /* remove what the primary lacks */
    HF_COPY_COMPARE,  /* restart with HF_DATA_COMPARE; this and later changes need format 4 */
    HF_COPY_FOLLOWED, /* the member replicates, so it has not diverged */
    HF_COPY_DISTRUST, /* the primary might have run without the commit rule */
    HF_COPY_LEAD,     /* a standby's member replicates from the other site */
    HF_COPY_REJOIN,   /* a standby's retained members give up what the other site lacks */
    /* key = site_id, number = site_seen, noticed_ms = site_partner; flags: on (heard), planned
       (followed). Needs format 5. */
    HF_COPY_SITE_STATE,
    HF_COPY_SET_ASIDE, /* restart with HF_DATA_SET_ASIDE; needs format 5 */
    HF_COPY_PUT_BACK,  /* give that up, and start with the data that the member has */
    HF_COPY_CHANGES
};

#define HF_FLAG_PLANNED 128U
#define HF_FLAG_FORCED 256U /* an administrator acts without a majority of the nodes */

/* What a driver step needs to know about a member. */
struct hf_copy_step {
    uint8_t role;    /* enum hf_copy_role that it is started, watched or addressed with */
    uint8_t awaited; /* primary: set of the replicas whose confirmations count */
    uint8_t slack;   /* primary: a commit waits for all but this many of them */
    bool silence;    /* ADDRESS_DOWN: kill the server first, without waiting for its exit */
};

struct hf_state;
struct hf_spec;
struct hf_change;

/* These take any instance. One without replicas is its own root and leader. */
uint16_t hf_copy_root(const struct hf_state *state, uint16_t i);
uint16_t hf_copy_leader(const struct hf_state *state, uint16_t i);
/* The instance that a name refers to: the leader for a root, and otherwise the instance itself. */
uint16_t hf_copy_meant(const struct hf_state *state, uint16_t i);
/* Lists the group, the root first, and returns the count. */
unsigned hf_copy_members(const struct hf_state *state, uint16_t i, uint16_t ret[HF_MEMBERS_MAX]);
/* The role to run with now. A promotion counts once it is durable. */
enum hf_copy_role hf_copy_acts_as(const struct hf_state *state, uint16_t i);
/* The turn_order of the switchover that is about to promote this replica; 0 = none. */
uint64_t hf_copy_switchover(const struct hf_state *state, uint16_t i);
/* Shared disks, since format 5: whether an automatic promotion first checks a relay log; and
 * whether this is the synchronized replica that must detach and apply it. */
bool hf_copy_checks_relay_log(const struct hf_state *state, uint16_t i);
bool hf_copy_is_candidate(const struct hf_state *state, uint16_t i);
/* Whether it is, or belongs to, a replicated instance; and whether that has no primary now. The
 * root is the leader before the first primary is chosen (term 0), and after a forced quorum has
 * removed the primary's node. */
bool hf_copy_is_replicated(const struct hf_state *state, uint16_t i);
bool hf_copy_is_vacant(const struct hf_state *state, uint16_t i);
/* Whether a replicated instance replicates from another site. It then has no primary, but is not
 * vacant while it has a leader. */
bool hf_copy_is_standby(const struct hf_state *state, uint16_t i);
/* What this site's servers state to the other site. The role is never HF_SITE_SERVES. */
struct hf_site hf_copy_site(const struct hf_state *state, uint16_t i);
/* As in hf_site_answer. */
uint64_t hf_copy_leadership(const struct hf_state *state, uint16_t i);
/* Whether this leader would accept the primary role from the other site. */
bool hf_copy_may_take_over(const struct hf_state *state, uint16_t i);
/* The member of a replicated instance on that node, or HF_INSTANCE_NONE. */
uint16_t hf_copy_member_on(const struct hf_state *state, uint16_t i, uint8_t node);
/* Changes whenever a replica's data or its source does. Its observations refer to this value. */
uint64_t hf_copy_subject(const struct hf_state *state, uint16_t i);
/* The member outside the synchronous set that commits can best wait for, or HF_INSTANCE_NONE. */
uint16_t hf_copy_substitute(const struct hf_state *state, uint16_t i);
/* A former primary on shared disks that rejoins when its array responds, or HF_INSTANCE_NONE. */
uint16_t hf_copy_rejoiner(const struct hf_state *state, uint16_t i);
/* The set of awaited replicas; and its configured size, n. */
uint8_t hf_copy_awaited(const struct hf_state *state, uint16_t i);
unsigned hf_copy_wanted(const struct hf_state *state, uint16_t i);
/* Whether the member's configured role lets commits wait for it; and lets it become synchronized.
 */
bool hf_copy_may_be_awaited(const struct hf_state *state, uint16_t i);
bool hf_copy_may_vote(const struct hf_state *state, uint16_t i);
/* Whether the member is expected to hold a database that an administrator can promote. */
bool hf_copy_has_data(const struct hf_state *state, uint16_t i);
/* Whether it has a virtual IP address, or may get its root's. */
bool hf_copy_has_address(const struct hf_state *state, uint16_t i);
/* Placement weights: the leader gets the root's, other members less, and delayed ones the least. */
void hf_copy_weigh(const struct hf_state *state, int32_t weight[HF_INSTANCES_MAX]);
/* Changes with every promotion in the cluster. */
uint64_t hf_copy_terms(const struct hf_state *state);

struct hf_history_record;
/* The latest such decision about the member that history still has, or NULL. */
const struct hf_history_record *hf_copies_newest(const struct hf_state *state, uint16_t instance,
                                                 enum hf_copy_change what);

const char *hf_copy_role_word(uint8_t role);
const char *hf_copy_stand_word(uint8_t stand);

/* apply.c */
bool hf_copy_apply(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms);
/* Applies the effect of any other change to a member. */
void hf_copy_changed(struct hf_state *state, const struct hf_change *change);
/* After a forced quorum, no replica is synchronized and an administrator chooses the primary. */
void hf_copy_forced(struct hf_state *state, uint16_t i);
bool hf_copy_in_doubt(const struct hf_state *state, uint16_t i); /* whether that stops it */
bool hf_copy_state_valid(const struct hf_copy_state *copy);

/* configuration.c: why a new configuration is refused; and its effect once it is applied. */
struct hf_reason hf_replication_check_config(const struct hf_state *state,
                                             const struct hf_spec *to);
void hf_replication_reconfigure(struct hf_state *state, uint64_t wall_ms);

#endif
