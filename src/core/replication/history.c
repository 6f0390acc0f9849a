/* history.c - records promotions, and chooses between following, rewinding and keeping. */
#include "core/replication/history.h"

#include "base/planted.h"
#include "core/state.h"

/* An edition begins with its time. */
bool hf_history_predates_restore(const struct hf_state *state, uint16_t i)
{
    return state->instances[hf_copy_leader(state, i)].stamp.older_ms >
           state->instances[i].copy.edition >> 16;
}

enum hf_rejoin hf_history_judge(const struct hf_state *state, uint16_t i, uint64_t said)
{
    const struct hf_copy_state *copy = &state->instances[i].copy;
    bool replicated = hf_copy_is_replicated(state, i);
    if (said & HF_SAID_AHEAD)
        return HF_PLANTED(AHEAD_MADE_ANEW) ? HF_REJOIN_REBUILD : HF_REJOIN_KEEP;
    if (said & HF_SAID_FOREIGN)
        return HF_REJOIN_KEEP;
    if (!(said & HF_SAID_FORKED))
        return said & HF_SAID_LOG_GONE ? HF_REJOIN_REBUILD : HF_REJOIN_FOLLOW;
    if (hf_history_predates_restore(state, i) ||
        (HF_PLANTED(NEVER_PROMOTED_RETAINED) && state->spec.instances[i].copies.never_promoted))
        return HF_REJOIN_KEEP;
    if (said & HF_SAID_FORK_PROVED && state->format >= HF_FORMAT_FOURTH)
        return HF_REJOIN_REWIND;
    /* Format 3 records no history for a replicated instance. */
    if (copy->forked || (replicated && state->format < HF_FORMAT_FOURTH) ||
        HF_PLANTED(REWOUND_WITHOUT_PROOF))
        return state->format >= HF_FORMAT_THIRD ? HF_REJOIN_REWIND : HF_REJOIN_REBUILD;
    return replicated && copy->data != HF_DATA_COMPARE ? HF_REJOIN_COMPARE : HF_REJOIN_KEEP;
}

/* A pending rewind or rebuild was justified only against the previous primary. */
void hf_history_doubt(const struct hf_state *state, struct hf_copy_state *copy)
{
    copy->forked = false;
    if (state->format < HF_FORMAT_FOURTH)
        return;
    bool rebuilds = copy->data == HF_DATA_SPARE && !copy->made && copy->history.had_data;
    copy->history.unproved = true;
    if (copy->data == HF_DATA_REWIND || copy->data == HF_DATA_REJOIN || rebuilds)
        copy->data = HF_DATA_COMPARE;
}

void hf_history_clear(struct hf_copy_state *copy)
{
    copy->forked = false;
    copy->history = (struct hf_data_history){0};
}

void hf_history_record(struct hf_state *state, const struct hf_change *promotion, bool proved)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned count = hf_copy_members(state, promotion->instance, members);
    bool replicated = hf_copy_is_replicated(state, promotion->instance);
    if (replicated && state->format < HF_FORMAT_FOURTH)
        return;
    for (unsigned k = replicated; k < count; k++) {
        struct hf_copy_state *copy = &state->instances[members[k]].copy;
        if (state->format >= HF_FORMAT_FOURTH && !copy->history.term) {
            copy->history.term = state->instances[members[0]].copy.term;
            copy->history.position = promotion->key;
        }
        if (members[k] == promotion->instance)
            hf_history_clear(copy);
        else if (proved)
            copy->forked = !copy->history.unproved || HF_PLANTED(LATER_PROOF_COUNTS);
        else
            hf_history_doubt(state, copy);
        if (!proved && HF_PLANTED(WINNER_STAYS_UNPROVED))
            copy->history.unproved = true;
    }
}

/* A delayed member keeps its data for as long as it can. While this site offers the primary role,
 * any member may have commits that the other site lacks. */
bool hf_rejoins_with_all(const struct hf_state *state, uint16_t i)
{
    return state->instances[i].wanted && !state->spec.instances[i].copies.delay_ms &&
           (!state->instances[hf_copy_root(state, i)].copy.offered ||
            HF_PLANTED(RECOPY_IGNORES_OFFER));
}
