/* failure.c - decides whether a failure drops a member, skips a step, or ends the operation. */
#include "base/planted.h"
#include "core/asked.h"
#include "core/operation/run.h"
#include "core/replication/decide.h"

/* During the replacement, nobody knows which data a member has. */
static void retain_members(const struct hf_run *run, struct hf_reason reason)
{
    EACH_MEMBER (run, i) {
        struct hf_change keep = hf_replication_change(i, HF_COPY_KEEP, HF_REASON_NONE, i);
        keep.reason = reason;
        if (state_of(run, i)->copy.role != HF_COPY_NONE)
            hf_propose(run->proposal, &keep);
    }
}

bool hf_run_stop(const struct hf_run *run, struct hf_reason reason)
{
    const struct hf_operation *operation = run->operation;
    const struct hf_operation_type *type = &hf_operation_types[operation->kind];
    bool undoes = (type->replaces || type->local) && !hf_operation_is_committed(operation) &&
                  operation->state == HF_OPERATION_RUNNING;
    struct hf_change change =
        hf_run_change(run, undoes ? HF_OPERATION_UNDO : HF_OPERATION_END, HF_INSTANCE_NONE);
    change.number = HF_OPERATION_FAILED;
    change.reason = reason;
    if (hf_operation_step(operation)->action == HF_DO_REPLACE)
        retain_members(run, reason);
    hf_propose(run->proposal, &change);
    return true;
}

static bool is_dispensable(const struct hf_run *run, uint16_t member)
{
    const struct hf_state *state = &run->core->state;
    uint8_t action = hf_operation_step(run->operation)->action;
    if (member == HF_INSTANCE_NONE || action == HF_DO_LEADER_JOB || action == HF_DO_START)
        return false;
    if (!hf_operation_is_committed(run->operation))
        return state_of(run, member)->part.role == HF_PART_REPLICA;
    EACH_MEMBER (run, i) {
        if (i != member && hf_copy_root(state, i) == hf_copy_root(state, member) &&
            has_new_data(run, i))
            return true;
    }
    return false;
}

bool hf_run_fail(const struct hf_run *run, uint16_t member, struct hf_reason reason)
{
    if (is_dispensable(run, member))
        return propose(run, HF_OPERATION_DROP, member);
    if (hf_operation_step(run->operation)->traits & HF_TRAIT_OPTIONAL)
        return advance(run, true);
    return hf_run_stop(run, reason);
}

/* The detail keeps the cause of the failed start, unless the operation ends here. */
void hf_run_fail_revert(const struct hf_run *run, uint16_t member, struct hf_reason reason,
                        const char *error)
{
    struct hf_change detail = hf_run_change(run, HF_OPERATION_DETAIL, HF_INSTANCE_NONE);
    bool inspected = hf_operation_step(run->operation)->action == HF_DO_REPLACE;
    if (!inspected && HF_PLANTED(OPERATION_REVERTS_COMMITS)) {
        (void)advance(run, false);
        return;
    }
    if (inspected && member != HF_INSTANCE_NONE &&
        !hf_part_has_served(&state_of(run, member)->part)) {
        (void)propose(run, HF_OPERATION_DROP, member);
        return;
    }
    hf_propose_words(run->proposal, &detail, error, HF_OPERATION_DETAIL_MAX);
    (void)hf_run_stop(run, reason);
}
