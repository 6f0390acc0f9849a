/* decide.h - the coordinator's and the owners' part in operations. */
#ifndef HF_CORE_OPERATION_DECIDE_H
#define HF_CORE_OPERATION_DECIDE_H

#include "core/message.h"
#include "core/state.h"

struct hf_core;
struct hf_proposal;
struct hf_queued;

/* An operation as the coordinator sees it. */
struct hf_run {
    struct hf_core *core;
    struct hf_proposal *proposal;
    const struct hf_operation *operation;
    unsigned slot;
};

/* decide.c */
/* Proposes the next change of one operation, when nothing else is to be decided. */
void hf_propose_operations(struct hf_core *core, struct hf_proposal *proposal);
struct hf_change hf_run_change(const struct hf_run *run, enum hf_operation_change what,
                               uint16_t instance);
/* Proposes what follows from a failure of the member, or with HF_INSTANCE_NONE of the whole step.
 * Returns true, for the convenience of callers. */
bool hf_run_fail(const struct hf_run *run, uint16_t member, struct hf_reason reason);
/* The same for a job that fails during the return to the previous data. */
void hf_run_fail_revert(const struct hf_run *run, uint16_t member, struct hf_reason reason,
                        const char *error);
/* Undoes the operation, or ends it where it stands if it has passed its point of no return. */
bool hf_run_stop(const struct hf_run *run, struct hf_reason reason);

/* request.c */
void hf_decide_operation(struct hf_core *core, const struct hf_queued *queued,
                         struct hf_proposal *proposal);
/* The reason why data cannot be replaced beside the lost primary of a replicated instance. */
struct hf_reason hf_operation_unfenced(const struct hf_state *state, uint16_t i);
/* Whether an operation refuses a command for the instance, or with HF_INSTANCE_NONE for all. */
bool hf_operation_refuses(const struct hf_state *state, uint16_t instance,
                          struct hf_change *change);

/* local.c */
/* Keeps a held member's server stopped, or fails a start on data that was mounted unchecked.
 * Returns true if no server may run. */
bool hf_local_hold(struct hf_core *core, uint16_t instance);
bool hf_local_is_stopped(const struct hf_core *core, uint16_t instance);

/* Whether this site has been demoted or superseded, so that no primary will start here. */
bool hf_operation_is_at_standby(const struct hf_state *state, uint16_t i);

#endif
