/*
 * case.h - one instance as the coordinator looks at it: what the files decide_*.c and choose.c
 * share, and the decisions that more than one of them makes.
 */
#ifndef HF_CORE_CASE_H
#define HF_CORE_CASE_H

#include "core/message.h"
#include "core/state.h"

struct hf_core;
struct hf_proposal;

struct hf_case {
    struct hf_core *core;
    uint16_t i;
    const struct hf_instance_spec *spec;
    const struct hf_instance_state *state;
    struct hf_proposal *proposal;
};

/* choose.c */
/* What alone keeps an instance from a node, apart from all others; HF_REASON_NONE = nothing. */
enum hf_reason_code hf_node_obstacle(const struct hf_core *core, uint16_t i, uint8_t node);
/* Whether it cannot be moved there, with its group, into room that is free now. forced: a person
 * knows better than a node that calls itself unfit. */
bool hf_case_rejected(const struct hf_case *v, uint8_t node, bool forced,
                      struct hf_reason *ret_reason);
/* Whether other moves when it is moved: itself and those that are kept together with it. */
bool hf_case_goes_along(const struct hf_case *v, uint16_t other);
/* Whether somebody who goes along with v may not share a node with one who goes along with other.
 */
bool hf_case_rivals(const struct hf_case *v, const struct hf_case *other);
/* Adds what those who go along with v need. */
void hf_case_add_demand(const struct hf_case *v, uint64_t sum[HF_RESOURCES]);
/* Whether those who go along with v fit on node beside all that is there, and so much more. */
bool hf_case_room_beside(const struct hf_case *v, uint8_t node, const uint64_t kept[HF_RESOURCES]);
bool hf_case_room_now(const struct hf_case *v, uint8_t node, struct hf_reason *ret_reason);
/* The nodes of its order before the chosen one, each with what speaks against it. */
void hf_case_passed_over(const struct hf_case *v, uint8_t from, uint8_t chosen,
                         struct hf_change *change);
uint8_t hf_case_choose(const struct hf_case *v, uint8_t from, struct hf_change *change);
void hf_case_assign(const struct hf_case *v, struct hf_change *change, uint8_t node);

/* decide_start.c */
enum hf_fence_need {
    HF_FENCE_DONE,
    HF_FENCE_SOON, /* only time is missing */
    HF_FENCE_NEVER /* a person is */
};
/* It ran, and an administrator has taken first offline: it fails over without that one. */
bool hf_does_without(const struct hf_core *core, uint16_t i, uint16_t first);
/* Whether the time of a lost node's watchdog is over. */
enum hf_fence_need hf_watchdog_missing(struct hf_core *core, uint8_t lost, uint32_t waits_ms);
/* Whether a lost node may still write: of its owner; of anybody for what has no disk. */
enum hf_fence_need hf_fence_missing(struct hf_core *core, uint16_t i, uint8_t lost);
enum hf_fence_need hf_fences_missing(struct hf_core *core, uint16_t i);
/* Whether it has no disk and was added without the nodes that are absent, which cannot run it. */
bool hf_is_new_service(const struct hf_core *core, uint16_t i);
/* The first of those that it starts after and that is not online; HF_INSTANCE_NONE = none. */
uint16_t hf_waits_after(const struct hf_core *core, uint16_t i);
/* When its owner is lost: whether something that it starts after was lost, too, and can be served
 * elsewhere, or starts just now. What was down anyway it did without. */
bool hf_follows_others(struct hf_core *core, uint16_t i);
/* Whether a reason of not running says that it is to go elsewhere. */
bool hf_reason_leaves(uint16_t code);
void hf_case_start(const struct hf_case *v);
void hf_case_owner_lost(const struct hf_case *v);

/* How often it may still fail over within the period of the file. */
unsigned hf_case_failovers_left(const struct hf_case *v);

/* decide_retry.c */
/* Wall clock: when what could run nowhere is tried again. */
uint64_t hf_case_retry_at(const struct hf_case *v);
/* True: it is not started now, as somebody works on its disk, or did until now. */
bool hf_case_repair(const struct hf_case *v);
/* Where it ran, when it was moved by request or failback and failed before it was online. */
uint8_t hf_goes_back_to(const struct hf_instance_state *state);

/* decide_companion.c: true when it is to leave its node for one of them. */
bool hf_case_companions(const struct hf_case *v, const struct hf_report *report);
/* A switchover for a primary whose companion keeps failing. */
void hf_propose_companions(struct hf_core *core, struct hf_proposal *proposal);

/* decide_failure.c */
/* Whether a reason says that an instance failed on a node, whatever failed there. */
bool hf_reason_is_failure(uint16_t code);
enum hf_reason_code hf_failure_code(const struct hf_report *report);
void hf_case_failed(const struct hf_case *v, const struct hf_report *report);

/* decide_move.c */
/* Stops it, and those it takes along, for a move to target. change: the first stop. */
void hf_case_move(const struct hf_case *v, const struct hf_change *change);
/* The arrangement wants it elsewhere, or not at all: true when that was decided. */
bool hf_case_make_room(const struct hf_case *v);

/* decide_failback.c */
void hf_case_fail_back(const struct hf_case *v);
/* Whether its policy and its recent failures allow a failback now. */
bool hf_case_may_fail_back(const struct hf_case *v);

/* decide_instance.c */
struct hf_case hf_case_of(struct hf_core *core, uint16_t i, struct hf_proposal *proposal);
struct hf_change hf_case_change(const struct hf_case *v, enum hf_change_type type,
                                enum hf_reason_code code);
void hf_case_stop(const struct hf_case *v, const struct hf_reason *reason, uint8_t target,
                  uint64_t noticed_ms);

#endif
