/* decide.h - the coordinator's decisions for one replication group (group.h). */
#ifndef HF_CORE_REPLICATION_DECIDE_H
#define HF_CORE_REPLICATION_DECIDE_H

#include "core/case.h"
#include "core/replication/rule.h"

struct hf_blame;

struct hf_replication {
    struct hf_core *core;
    struct hf_proposal *proposal;
    uint16_t members[HF_MEMBERS_MAX];
    unsigned count;
    uint16_t leader;
    bool replicated;
    const struct hf_copies_spec *spec; /* of the root */
    const struct hf_copy_state *root;
    const struct hf_instance_state *lead; /* the leader's state */
};

/* The hf_decide_* functions return true if they proposed a change. */

/* decide.c */
struct hf_replication hf_replication_of(struct hf_core *core, uint16_t i,
                                        struct hf_proposal *proposal);
struct hf_change hf_replication_change(uint16_t i, enum hf_copy_change what,
                                       enum hf_reason_code code, uint16_t other);
/* Proposes the change and returns true. With `stop`, also stops its instance. */
bool hf_replication_propose(const struct hf_replication *g, const struct hf_change *change,
                            bool stop);
/* Proposes to stop the member and retain its data. */
bool hf_replication_keep(const struct hf_replication *g, uint16_t i, enum hf_reason_code code);
/* The owner's report about the member's current start, or NULL. */
const struct hf_report *hf_member_report(const struct hf_core *core, uint16_t i);
/* How long a replica needs to apply the log that it has, at least. */
uint32_t hf_member_backlog_ms(const struct hf_core *core, uint16_t i);
struct hf_reason hf_backlog_reason(const struct hf_core *core, uint16_t i,
                                   enum hf_reason_code before_format_5);
/* Current HF_SAID_* observations of a replica's driver; and of the primary's, while it serves. */
uint64_t hf_replica_observed(const struct hf_replication *g, uint16_t i);
uint64_t hf_primary_observed(const struct hf_replication *g);
/* Whether a replica with these observations lacks changes that it has acknowledged. */
static inline bool hf_has_skipped(uint64_t said)
{
    return (said & HF_SAID_SKIPPED) == HF_SAID_SKIPPED;
}
/* Whether the group's latest decision is durable. */
bool hf_replication_is_durable(const struct hf_replication *g);
/* Whether the first member has a higher configured priority than the second. */
bool hf_member_outranks(const struct hf_replication *g, uint16_t first, uint16_t second);

enum hf_replication_wait {
    HF_WAIT_STRAGGLER = 1,
    HF_WAIT_ABSENT,
    HF_WAIT_UNSEEN_PRIMARY,
};
/* Whether every decision round has asked this for `ms`. Otherwise the core wakes at that time. A
 * group has one wait at a time, and each decision restarts it. */
bool hf_replication_waited(const struct hf_replication *g, enum hf_replication_wait what,
                           uint32_t ms);
/* Whether `ms` have passed since a wall clock time. Otherwise the core wakes when they have. */
bool hf_replication_elapsed(const struct hf_replication *g, uint64_t since_ms, uint32_t ms);

/* If this proposes anything, all other decisions wait until that is applied. */
bool hf_propose_copies(struct hf_core *core, struct hf_proposal *proposal);
/* The member that must be online before this one starts, or HF_INSTANCE_NONE. */
uint16_t hf_copy_waits_for(const struct hf_state *state, uint16_t i);

/* other_site.c */
/* After a cold start or a long outage, the other site has to confirm that it was not promoted. */
bool hf_decide_doubt(const struct hf_replication *g);
/* What the member's node reports: it cannot connect to the other site's leader; it can; and it
 * keeps the primary from starting. */
bool hf_site_is_cut_off(const struct hf_core *core, uint16_t i);
bool hf_site_is_reached(const struct hf_core *core, uint16_t i);
bool hf_site_is_awaited(const struct hf_core *core, uint16_t i);
/* Why an operation may not change the data of this stopped leader yet, or HF_REASON_NONE. */
enum hf_reason_code hf_site_obstacle(const struct hf_core *core, uint16_t i);
/* Records the identity and term of the other site, which must be configured. */
bool hf_record_site(const struct hf_replication *g);
/* Acts on what the leader observes of the other site. */
bool hf_decide_other_site(const struct hf_replication *g);
/* Completes a demotion, after the primary has stopped cleanly at that log position. */
bool hf_demote_stopped(const struct hf_replication *g, uint64_t position);

/* standby.c: a replicated instance that follows the other site. */
bool hf_decide_standby_leader(const struct hf_replication *g);
/* Why the member cannot lead, or HF_REASON_NONE. */
enum hf_reason_code hf_standby_obstacle(const struct hf_replication *g, uint16_t i);
/* The member that can best replace the leader, or HF_INSTANCE_NONE. */
uint16_t hf_standby_successor(const struct hf_replication *g);
struct hf_change hf_standby_change(const struct hf_replication *g, uint16_t i);
/* Whether the member has this site's only data, and another member can be built before it. */
bool hf_standby_is_last_copy(const struct hf_replication *g, uint16_t i);

/* sync_set.c */
bool hf_decide_sync_set(const struct hf_replication *g, const struct hf_blame *blame);

/* promotion.c */
/* HF_FENCE_DONE, unless the primary's node is not up and its server may still commit. */
enum hf_fence_need hf_lost_primary_fence(struct hf_core *core, uint16_t i);
bool hf_decide_turn(const struct hf_replication *g);
bool hf_decide_promotion(const struct hf_replication *g);
/* Returns `usual`, unless the member's promotion will skip changes or it has skipped some. */
enum hf_reason_code hf_promotion_reason(const struct hf_replication *g, uint16_t i,
                                        enum hf_reason_code usual);
/* Whether a promotion waits until that lost node is fenced. */
bool hf_promotion_waits_for(const struct hf_core *core, uint16_t i, uint8_t node);

/* vacancy.c and election.c: a replicated instance with a primary; and without one. */
bool hf_decide_vacancy(const struct hf_replication *g, const struct hf_blame *blame);
bool hf_member_votes(const struct hf_replication *g, uint16_t i);
/* Whether enough voters are running to replace the primary. */
bool hf_election_is_possible(const struct hf_replication *g);
/* election.c: whether the votes of this set are enough. i is any member. */
bool hf_votes_elect(const struct hf_state *state, uint16_t i, uint8_t set);
bool hf_decide_election(const struct hf_replication *g);

/* switchover.c; i is a replicated instance or one of its members. */
bool hf_member_runs(const struct hf_core *core, uint16_t i);
/* Whether the replica is close enough to its primary for a switchover. */
bool hf_member_keeps_up(const struct hf_core *core, uint16_t i);
struct hf_reason hf_switchover_obstacle(const struct hf_core *core, uint16_t i, uint8_t node);
uint8_t hf_switchover_target(const struct hf_core *core, uint16_t i);
struct hf_change hf_switchover_change(const struct hf_replication *g, uint8_t node,
                                      enum hf_reason_code code);
/* Proposes a switchover unless there is an obstacle. */
bool hf_switch_over(const struct hf_replication *g, uint8_t node, enum hf_reason_code code);
/* The same, with a reason that names another instance or a companion. */
bool hf_switch_over_for(const struct hf_replication *g, uint8_t node, const struct hf_reason *why);
/* For a drain or a failback. */
bool hf_decide_switchover(const struct hf_replication *g);

/* core/decide_request.c: `online` or `offline` for one instance. */
void hf_decide_wanted(const struct hf_case *v, const struct hf_head *head,
                      struct hf_change *change);

/* request.c: a command for a member. Returns false if it is decided as for any other instance. */
bool hf_decide_copy_request(const struct hf_case *v, const struct hf_head *head,
                            struct hf_change *change);
/* Proposes what must accompany the change that answers a command. */
void hf_copy_request_follows(struct hf_core *core, const struct hf_head *head,
                             const struct hf_change *change, struct hf_proposal *proposal);

#endif
