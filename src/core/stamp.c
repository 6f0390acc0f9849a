/* stamp.c - the cluster's record of each instance's data stamp. */
#include "core/stamp.h"

#include <string.h>

#include "core/case.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/replication/rule.h"

/* A replica that is not synchronized promises nothing: it catches up or is rebuilt. */
uint64_t hf_stamp_expected(const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_state *instance = &state->instances[i];
    bool may_lag = instance->copy.role == HF_COPY_FOLLOWS && !hf_stand_votes(instance->copy.stand);
    return may_lag ? 0 : instance->stamp.value;
}

void hf_stamp_propose(const struct hf_case *v, const struct hf_report *report)
{
    const struct hf_stamp_state *stamp = &v->state->stamp;
    bool older = report->stamp_older && stamp->older_generation != report->generation;
    if (v->core->state.format < HF_FORMAT_THIRD || (!older && report->stamp <= stamp->value))
        return;
    struct hf_change change =
        hf_case_change(v, HF_CHANGE_STAMP, older ? HF_REASON_DATA_OLDER_ACCEPTED : HF_REASON_NONE);
    change.node = change.reason.node = v->state->owner;
    change.number = report->stamp;
    hf_propose(v->proposal, &change);
}

bool hf_stamp_apply(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    struct hf_instance_state *instance = &state->instances[change->instance];
    if (state->format < HF_FORMAT_THIRD || change->generation != instance->generation)
        return false;
    instance->stamp.value = change->number;
    if (change->reason.code != HF_REASON_DATA_OLDER_ACCEPTED) {
        instance->stamp.relocated = false;
        return true;
    }
    instance->stamp.older_ms = wall_ms;
    instance->stamp.older_generation = change->generation;
    hf_state_remember(state, change, wall_ms, HF_NODE_NONE, 0);
    return true;
}

void hf_stamp_follow(struct hf_state *state, const struct hf_change *change)
{
    struct hf_stamp_state *stamp = &state->instances[change->instance].stamp;
    bool wanted = change->type == HF_CHANGE_WANTED;
    bool phase = change->type == HF_CHANGE_PHASE;
    if (change->type == HF_CHANGE_ASSIGN)
        stamp->value = hf_stamp_expected(state, change->instance);
    if (wanted && change->flags & HF_FLAG_ACCEPT_OLDER)
        stamp->accept_older = true;
    if (wanted)
        stamp->refused = false;
    if (phase && change->reason.code == HF_REASON_DATA_OLDER)
        stamp->refused = true;
    if ((phase && change->phase == HF_ONLINE) || (wanted && !(change->flags & HF_FLAG_ON)))
        stamp->accept_older = stamp->refused = false;
}

void hf_stamp_reconfigure(struct hf_stamp_state *stamp, const struct hf_instance_spec *from,
                          const struct hf_instance_spec *to)
{
    bool moved = from->disk_count != to->disk_count || from->engine.type != to->engine.type ||
                 strcmp(from->engine.data, to->engine.data) != 0;
    for (unsigned d = 0; d < from->disk_count && d < to->disk_count; d++) {
        moved |= strcmp(from->disks[d].device, to->disks[d].device) != 0 ||
                 strcmp(from->disks[d].mount, to->disks[d].mount) != 0;
        /* A disk's stamp does not advance while it is mounted with the option ro. */
        if (strcmp(from->disks[d].options, to->disks[d].options) != 0)
            stamp->value = 0;
    }
    stamp->relocated |= moved && stamp->value;
}
