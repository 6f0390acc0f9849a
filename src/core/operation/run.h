/* run.h - helpers that only decide.c and failure.c use. */
#ifndef HF_CORE_OPERATION_RUN_H
#define HF_CORE_OPERATION_RUN_H

#include "core/decision.h"
#include "core/inside.h"
#include "core/operation/decide.h"

static inline const struct hf_instance_state *state_of(const struct hf_run *run, uint16_t i)
{
    return &run->core->state.instances[i];
}

/* Iterates over the operation's members, and over its groups if `roots` is set. */
static inline bool next_part(const struct hf_run *run, uint16_t *i, bool roots)
{
    const struct hf_state *state = &run->core->state;
    for (*i = (uint16_t)(*i + 1); *i < state->instance_end; (*i)++) {
        bool wanted =
            roots ? hf_copy_root(state, *i) == *i : state->instances[*i].copy.role != HF_COPY_GROUP;
        if (state->instances[*i].part.operation == run->slot + 1 && wanted)
            return true;
    }
    return false;
}

#define EACH_MEMBER(run, i) for (uint16_t i = HF_INSTANCE_NONE; next_part(run, &(i), false);)
#define EACH_GROUP(run, i) for (uint16_t i = HF_INSTANCE_NONE; next_part(run, &(i), true);)

static inline bool propose(const struct hf_run *run, enum hf_operation_change what,
                           uint16_t instance)
{
    struct hf_change change = hf_run_change(run, what, instance);
    hf_propose(run->proposal, &change);
    return true;
}

static inline bool advance(const struct hf_run *run, bool skipped)
{
    const struct hf_operation *operation = run->operation;
    uint8_t next = hf_operation_next(operation, (uint8_t)(operation->step + 1));
    bool ends = !hf_operation_types[operation->kind].steps[next].name;
    struct hf_change change =
        hf_run_change(run, ends ? HF_OPERATION_END : HF_OPERATION_STEP, HF_INSTANCE_NONE);
    change.number = ends ? HF_OPERATION_DONE : next;
    change.flags = skipped ? HF_FLAG_ON : 0;
    hf_propose(run->proposal, &change);
    return true;
}

static inline bool has_new_data(const struct hf_run *run, uint16_t i)
{
    return state_of(run, i)->part.role & (HF_PART_SOURCE | HF_PART_REPLICA);
}

#endif
