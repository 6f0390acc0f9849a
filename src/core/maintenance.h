/*
 * maintenance.h - maintenance mode, and restarts that an administrator requests.
 *
 * In maintenance mode the owner keeps the disks and the address but ignores the server's health,
 * and the coordinator starts, moves and promotes nothing. A node that loses quorum or its
 * reservation still stops the instance. The mode covers a whole replication group.
 */
#ifndef HF_CORE_MAINTENANCE_H
#define HF_CORE_MAINTENANCE_H

#include "core/event.h"
#include "core/state.h"

struct hf_case;
struct hf_core;
struct hf_head;

/* Whether an administrator's command stops the server in place, to start it again there. */
static inline bool hf_restart_is_requested(uint16_t code)
{
    return code == HF_REASON_REQUESTED_RESTART || code == HF_REASON_OPERATION;
}

/* Whether a restart with this reason stops the server cleanly and does not count as a failure. */
static inline bool hf_restart_is_planned(uint16_t code)
{
    return hf_restart_is_requested(code) || code == HF_REASON_MAINTENANCE_OFF;
}

/* maintenance.c. True until every member of the instance's group is supervised again. */
bool hf_in_maintenance(const struct hf_state *state, uint16_t instance);
/* Whether the mode was turned on for the cluster and still covers every instance. */
bool hf_cluster_in_maintenance(const struct hf_state *state);
/* Whether a command that names `named` (HF_INSTANCE_NONE: the cluster) covers the instance. */
bool hf_maintenance_covers(const struct hf_state *state, uint16_t named, uint16_t instance);
/* Whether turning the mode on or off would change anything. */
bool hf_maintenance_differs(const struct hf_state *state, uint16_t named, bool on);
bool hf_maintenance_apply(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms);

/* decide_maintenance.c. These fill in the change that answers a command. */
void hf_decide_maintenance(struct hf_core *core, const struct hf_head *head,
                           struct hf_change *change);
void hf_decide_restart(const struct hf_case *v, struct hf_change *change);
/* Returns true if no other decision may be made about the instance in this round. */
bool hf_case_maintenance(const struct hf_case *v);

/* local_maintenance.c. Whether this node ignores the instance's health. */
bool hf_local_unsupervised(const struct hf_core *core, uint16_t instance);
void hf_local_maintenance(struct hf_core *core, uint16_t instance);
void hf_local_reinspected(struct hf_core *core, uint16_t instance,
                          const struct hf_event_step *step);
/* Ends the supervision of a server that is about to be stopped in place. */
void hf_local_leave_online(struct hf_core *core, uint16_t instance);
/* Stops an online server if a restart was requested. Returns true while one is pending. */
bool hf_local_restart_requested(struct hf_core *core, uint16_t instance);

#endif
