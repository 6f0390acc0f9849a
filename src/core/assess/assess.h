/* assess.h - whether an instance commits, what blocks it, and who could take over (I9). */
#ifndef HF_CORE_ASSESS_ASSESS_H
#define HF_CORE_ASSESS_ASSESS_H

#include "core/assess/evidence.h"

enum hf_commits { HF_COMMITS_UNKNOWN, HF_COMMITS_FLOW, HF_COMMITS_STOPPED };

enum hf_blocker {
    HF_BLOCKER_NONE,
    HF_BLOCKER_NO_PRIMARY,
    HF_BLOCKER_PRIMARY,  /* it runs, but is stalled or faulty */
    HF_BLOCKER_REPLICAS, /* `required` and `held` name them */
    HF_BLOCKER_FAILSAFE, /* a replica has failed, and the primary cannot change its rule */
    HF_BLOCKER_UNUSABLE, /* the primary is full, blocked or recovering, or has lost its address or
                            network */
};

/* What a replica is doing. */
enum hf_activity {
    HF_ACTIVITY_STOPPED, /* or failed, or its node is down */
    HF_ACTIVITY_STARTS,  /* this includes a rewind or a copy that is due or in progress */
    HF_ACTIVITY_SILENT,
    HF_ACTIVITY_CATCHES_UP,
    HF_ACTIVITY_RESPONDS,
};

/* A set has bit k for members[k]. */
struct hf_assessment {
    const struct hf_state *state;
    struct hf_evidence evidence;
    uint16_t members[HF_MEMBERS_MAX], leader;
    unsigned count, lead; /* members[lead] is the leader */

    enum hf_commits commits;
    enum hf_blocker blocker;
    enum hf_activity activity[HF_MEMBERS_MAX];
    uint8_t required; /* commits wait for these, because the configuration demands it */
    uint8_t remote;   /* those of them that replicas.cross_site demands */
    uint8_t held;     /* commits wait for these until a majority can release them */
    uint8_t spare;    /* these run and are not awaited, but could take a failed replica's place */

    uint16_t stall_witness; /* a replica that finds the primary stalled, or HF_INSTANCE_NONE */
    bool stall_agreed;      /* so do all running voters, which is what deposes a primary */
    bool unanswered;        /* no replica has a verdict, but other nodes cannot connect */

    uint8_t unreached_by[HF_MEMBERS_MAX]; /* those that could not connect to it as their primary */
    uint8_t eligible;                     /* these could become the next primary */
    bool elects;                          /* enough voters run to replace the primary */
    bool will_elect;    /* during a vacancy: enough of them run, or will start without a command */
    uint16_t successor; /* the likely next primary or standby leader, or HF_INSTANCE_NONE */
};

/* i is any member, or an instance without replicas. The result refers to `state`. */
struct hf_assessment hf_assess(const struct hf_state *state, uint16_t i,
                               const struct hf_evidence *evidence);

/* The set of the members with that activity. */
uint8_t hf_assessed_as(const struct hf_assessment *a, enum hf_activity activity);
/* The evidence about a member of the assessed instance. */
const struct hf_member_evidence *hf_assessed_member(const struct hf_assessment *a, uint16_t i);
/* Whether that member could become the next primary. */
bool hf_is_eligible(const struct hf_assessment *a, uint16_t i);
/* Whether some member could not replicate from it after its promotion. */
bool hf_is_unreached(const struct hf_assessment *a, uint16_t i);

/* Whether the primary could be replaced now, without loss. */
bool hf_can_fail_over(const struct hf_assessment *a);
/* Whether every member could replicate from the successor. True without one. */
bool hf_successor_is_reachable(const struct hf_assessment *a);
/* Whether the replicas will depose a stalled primary within seconds. */
bool hf_failover_is_due(const struct hf_assessment *a);
/* A replica that a forced failover can promote now, or HF_INSTANCE_NONE. The root stands for any
 * replica. */
uint16_t hf_failover_target(const struct hf_assessment *a, uint16_t named);

/* Whether the instance could leave its owner after that node's loss, without `confirm-fenced`. */
bool hf_owner_can_be_fenced(const struct hf_state *state, uint16_t i);
/* Whether enough nodes are up to record a decision. Otherwise a command needs --force. */
bool hf_state_has_majority(const struct hf_state *state);
/* Whether replicas.required or replicas.cross_site is met only with this replica. */
bool hf_member_is_needed(const struct hf_state *state, uint16_t i);
/* Whether the node of a replicated instance's member is down. */
bool hf_member_is_down(const struct hf_state *state, uint16_t i);
/* Whether the member runs, or will start without an administrator. */
bool hf_member_can_run(const struct hf_state *state, uint16_t i);
/* Whether it starts as soon as another instance has stopped and freed capacity. */
bool hf_waits_for_room(const struct hf_instance_state *one);

#endif
