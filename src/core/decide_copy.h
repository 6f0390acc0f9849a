/* decide_copy.h - one family as the coordinator looks at it (copy.h). */
#ifndef HF_CORE_DECIDE_COPY_H
#define HF_CORE_DECIDE_COPY_H

#include "core/case.h"

struct hf_family {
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

/* decide_copy.c */
struct hf_family hf_family_of(struct hf_core *core, uint16_t i, struct hf_proposal *proposal);
struct hf_change hf_family_change(uint16_t i, enum hf_copy_change what, enum hf_reason_code code,
                                  uint16_t other);
/* Proposes it; with stop, its instance is stopped for the same reason. Returns true. */
bool hf_family_propose(const struct hf_family *f, const struct hf_change *change, bool stop);
/* What the owner says of this very start of it; NULL = nothing. */
const struct hf_report *hf_family_report(const struct hf_family *f, uint16_t i);
const struct hf_report *hf_member_report(const struct hf_core *core, uint16_t i);
/* Whether the group's latest decision is durable. */
bool hf_family_is_durable(const struct hf_family *f);
/* Whether this was asked in every decision round for so long; else the core wakes then. */
enum hf_family_wait { HF_WAIT_STRAGGLER = 1, HF_WAIT_ABSENT, HF_WAIT_LAST_REPLICA };
bool hf_family_waited(const struct hf_family *f, enum hf_family_wait what, uint32_t ms);
/* What a copy's owner says of its edition: HF_SAID_*. */
uint64_t hf_family_copy_says(const struct hf_family *f, uint16_t i);
/* True: something was proposed, and all else is looked at when that is in force. */
bool hf_propose_copies(struct hf_core *core, struct hf_proposal *proposal);
/* The member that it cannot start without, and that is not online; HF_INSTANCE_NONE = none. */
uint16_t hf_copy_waits_for(const struct hf_state *state, uint16_t i);

/* decide_safe_set.c */
bool hf_decide_safe_set(const struct hf_family *f);

/* decide_promotion.c */
bool hf_decide_turn(const struct hf_family *f);
bool hf_decide_promotion(const struct hf_family *f);
/* Whether a promotion waits until that lost node is fenced. */
bool hf_promotion_waits_for(const struct hf_core *core, uint16_t i, uint8_t node);

/* decide_election.c: a replicated instance with a primary; and without one. */
bool hf_decide_vacancy(const struct hf_family *f);
bool hf_decide_election(const struct hf_family *f);

/* decide_switchover.c; i is a replicated instance or one of its members. */
bool hf_member_runs(const struct hf_core *core, uint16_t i);
struct hf_reason hf_switchover_obstacle(const struct hf_core *core, uint16_t i, uint8_t node);
uint8_t hf_switchover_target(const struct hf_core *core, uint16_t i);
struct hf_change hf_switchover_change(const struct hf_family *f, uint8_t node,
                                      enum hf_reason_code code);
/* Proposes it if nothing is in the way. */
bool hf_switch_over(const struct hf_family *f, uint8_t node, enum hf_reason_code code);
/* For a drain or a failback. */
bool hf_decide_switchover(const struct hf_family *f);

/* decide_request.c: `online` or `offline` for one instance. */
void hf_decide_wanted(const struct hf_case *v, const struct hf_head *head,
                      struct hf_change *change);

/* decide_copy_request.c: a command for a member. False: it is decided as for any instance. */
bool hf_decide_copy_request(const struct hf_case *v, const struct hf_head *head,
                            struct hf_change *change);
/* After the change that answers it was proposed. */
void hf_copy_request_follows(struct hf_core *core, const struct hf_head *head,
                             const struct hf_change *change, struct hf_proposal *proposal);

#endif
