/*
 * late.c - what was decided later than it happened.
 *
 * A record has the time of its decision. Without quorum, and while all nodes are off, nothing is
 * decided: what stopped then is written down afterwards, and nobody has kept when it was.
 */
#include "daemon/words/group.h"
#include "daemon/words/history.h"
#include "daemon/words/json.h"

#define FEW_NODES 3u

static const struct hf_history_record *record_at(const struct hf_state *state, uint64_t n)
{
    return &state->history[n % HF_HISTORY_MAX];
}

static bool tells_of_standstill(const struct hf_history_record *record)
{
    return record->type == HF_CHANGE_CLEARED && (record->reason.code == HF_REASON_QUORUM_LOST ||
                                                 record->reason.code == HF_REASON_COLD_START);
}

/* The first decisions after one are those of the regime that ended it. */
static bool follows_standstill(const struct hf_state *state, uint64_t n)
{
    uint64_t count = state->history_count;
    uint64_t oldest = count > HF_HISTORY_MAX ? count - HF_HISTORY_MAX : 0;
    while (n > oldest && record_at(state, n - 1)->type != HF_CHANGE_REGIME)
        n--;
    for (; n < count && record_at(state, n)->type != HF_CHANGE_REGIME; n++)
        if (tells_of_standstill(record_at(state, n)))
            return true;
    return false;
}

bool hf_history_late(const struct hf_state *state, uint64_t n)
{
    const struct hf_history_record *record = record_at(state, n);
    bool of_loss =
        record->type == HF_CHANGE_NODE_LOST ||
        (record->type == HF_CHANGE_CLEARED && record->reason.code == HF_REASON_NODE_LOST);
    return tells_of_standstill(record) || (of_loss && follows_standstill(state, n));
}

/* A daemon that "did not come back" is also one that was off before the others started; what "is
 * not running any more" ended with a reboot that nobody could decide on. */
bool hf_reason_undated(uint16_t code)
{
    return code == HF_REASON_QUORUM_LOST || code == HF_REASON_COLD_START ||
           code == HF_REASON_STOPPED_ON_OWNER || code == HF_REASON_DAEMON_LOST ||
           code == HF_REASON_QUORUM_FORCED;
}

static unsigned count_nodes(const struct hf_spec *spec)
{
    unsigned count = 0;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        count += spec->nodes[n].name[0] != '\0';
    return count;
}

/* Whether the cluster has been unable to decide since the n-th record's instance came online. */
static bool was_unwatched(const struct hf_state *state, uint64_t n)
{
    const struct hf_history_record *record;
    for (uint64_t age = state->history_count - n; (record = hf_history_at(state, age)) != NULL;
         age++) {
        if (tells_of_standstill(record))
            return true;
        if (record->instance == record_at(state, n)->instance && record->type == HF_CHANGE_PHASE &&
            record->phase == HF_ONLINE)
            break;
    }
    return follows_standstill(state, n);
}

bool hf_history_missed_cold_start(const struct hf_state *state, uint64_t n)
{
    const struct hf_history_record *loss = record_at(state, n), *record;
    bool cold = false;
    if (loss->reason.code != HF_REASON_DAEMON_LOST && loss->reason.code != HF_REASON_NODE_LOST)
        return false;
    for (uint64_t age = state->history_count - n; (record = hf_history_at(state, age)) != NULL;
         age++) {
        if (record->type == HF_CHANGE_REGIME &&
            record->number >> loss->reason.node % HF_NODES_MAX & 1)
            return false;
        if (record->type == HF_CHANGE_REGIME && cold)
            return true;
        cold |= record->type == HF_CHANGE_CLEARED && record->reason.code == HF_REASON_COLD_START;
    }
    return false;
}

/* A takeover keeps when its owner was seen to go. Among few nodes the owner and who saw that had
 * quorum until then; among more, it may have stopped long before. */
bool hf_history_undated(const struct hf_state *state, uint64_t n)
{
    const struct hf_history_record *record = record_at(state, n);
    bool vacates = record->type == HF_CHANGE_COPY && record->phase == HF_COPY_VACATE;
    if (record->type != HF_CHANGE_ASSIGN && record->type != HF_CHANGE_CLEARED && !vacates)
        return false;
    /* The replicas see how long their primary serves without its daemon. */
    if (record->reason.code == HF_REASON_DAEMON_LOST && hf_is_member(state, record->instance))
        return was_unwatched(state, n);
    if (hf_reason_undated(record->reason.code) || hf_history_late(state, n))
        return true;
    return record->reason.code == HF_REASON_NODE_LOST && count_nodes(&state->spec) > FEW_NODES &&
           follows_standstill(state, n);
}
