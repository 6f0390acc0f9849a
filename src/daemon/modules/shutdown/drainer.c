/* drainer.c - compares the undo file with history and the audit records. */
#include "daemon/modules/shutdown/drainer.h"

#include <string.h>

#include "base/planted.h"
#include "daemon/modules/audit/audit.h"

/* Returns who asked for a decision, or "" if that is unknown. */
static const char *requester(struct hf_host *host, const struct hf_history_record *record)
{
    struct hf_status_input input;
    hf_modules_describe(host, &input);
    for (size_t r = 0; r < json_array_size(input.said); r++) {
        const json_t *row = json_array_get(input.said, r);
        if (hf_json_uint(row, "index") == record->index &&
            hf_json_uint(row, "time_ms") == record->wall_ms &&
            hf_json_is(row, "code", hf_reason_word(record->reason.code)))
            return hf_json_text(row, "by");
    }
    return "";
}

static const struct hf_history_record *drain_at(const struct hf_state *state, uint64_t age)
{
    const struct hf_history_record *record =
        &state->history[(state->history_count - age) % HF_HISTORY_MAX];
    return record->type == HF_CHANGE_NODE_FLAGS && record->reason.code == HF_REASON_DRAINED ? record
                                                                                            : NULL;
}

/*
 * The undo file shows only an intention: an administrator might have drained the node first, or
 * again. The audit record settles that, and also covers a host that lost its file. It is ambiguous
 * if one decision drained several nodes, unless it ends with this node's name.
 */
enum hf_drainer hf_shutdown_drainer(struct hf_host *host, const struct hf_shutdown_undo *undo)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_history_record *last = NULL;
    uint64_t kept = state->history_count < HF_HISTORY_MAX ? state->history_count : HF_HISTORY_MAX;
    bool intended = undo->drained, ambiguous = false;
    for (uint64_t age = 1; age <= kept && !last; age++)
        if (drain_at(state, age) && drain_at(state, age)->node == hf_core_self(host->core))
            last = drain_at(state, age);
    for (uint64_t age = 1; age <= kept && last; age++) {
        const struct hf_history_record *record = drain_at(state, age);
        if (record && record->index == last->index)
            ambiguous |= record->node != last->node;
        else if (record && record->node == last->node && record->index > undo->after)
            intended = false;
    }
    const char *by = last ? requester(host, last) : "", *named = strrchr(by, ' ');
    if (ambiguous && !(named && strcmp(named + 1, host->node.name) == 0))
        return intended ? HF_DRAINER_SHUTDOWN : HF_DRAINER_OTHER;
    if (hf_audit_stopped(host, hf_core_self(host->core)) || HF_PLANTED(ANY_DRAIN_UNDONE))
        return HF_DRAINER_SHUTDOWN;
    return intended && !by[0] ? HF_DRAINER_PROBABLY_SHUTDOWN : HF_DRAINER_OTHER;
}
