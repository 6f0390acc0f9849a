/* history.c - records promotions, and describes a member to the gate from the cluster state. */
#include "core/replication/history.h"

#include "base/planted.h"
#include "core/state.h"

/* An edition begins with its time. */
bool hf_history_predates_restore(const struct hf_state *state, uint16_t i)
{
    return state->instances[hf_copy_leader(state, i)].stamp.older_ms >
           state->instances[i].copy.edition >> 16;
}

/* A standby does not hear of the other site's promotions. */
bool hf_history_is_contested(const struct hf_state *state, uint16_t i)
{
    return hf_history_predates_restore(state, i) ||
           (!state->instances[i].copy.history.term && !hf_copy_is_standby(state, i));
}

/* Format 3 records no history for a replicated instance. */
static bool has_proof(const struct hf_state *state, uint16_t i, uint64_t said)
{
    if (state->instances[i].copy.forked || HF_PLANTED(REWOUND_WITHOUT_PROOF))
        return true;
    return state->format >= HF_FORMAT_FOURTH ? (said & HF_SAID_FORK_PROVED) != 0
                                             : hf_copy_is_replicated(state, i);
}

static struct hf_data_case describe_diverged(const struct hf_state *state, uint16_t i,
                                             uint64_t said)
{
    struct hf_data_case data = {.contents = HF_CONTENTS_EARLIER,
                                .unmanaged = (said & HF_SAID_FOREIGN) != 0,
                                .unusable = state->format < HF_FORMAT_THIRD,
                                .order =
                                    has_proof(state, i, said) ? HF_DATA_REWIND : HF_DATA_COMPARE};
    /* After a comparison or an attempt to rebuild, the node has declined to set the data aside.
     * While the primary is offline, nothing can be copied, and an administrator may be choosing
     * which data serves. */
    const struct hf_copy_state *copy = &state->instances[i].copy;
    bool rebuilds = data.unmanaged && copy->data == HF_DATA_SPARE && !copy->made;
    if (copy->data == HF_DATA_COMPARE || copy->data == HF_DATA_SET_ASIDE || rebuilds ||
        state->format < HF_FORMAT_FOURTH ||
        (!hf_copy_is_replicated(state, i) && !state->instances[hf_copy_leader(state, i)].wanted)) {
        data.relation = HF_RELATION_DIVERGED;
        data.space = HF_SPACE_INSTEAD;
    }
    /* On shared disks no election notices that the primary has lost commits, and it may have reused
     * their positions by the time of a comparison. */
    bool refused = !hf_copy_is_replicated(state, i) && state->instances[i].phase == HF_ONLINE &&
                   data.order == HF_DATA_COMPARE && !data.unmanaged &&
                   hf_history_is_contested(state, i);
    if (refused || hf_history_predates_restore(state, i) ||
        (HF_PLANTED(NEVER_PROMOTED_RETAINED) && state->spec.instances[i].copies.never_promoted))
        data.relation = HF_RELATION_AHEAD;
    return data;
}

enum hf_data_action hf_history_judge(const struct hf_state *state, uint16_t i, uint64_t said,
                                     bool queued)
{
    struct hf_data_case data = {.contents = HF_CONTENTS_CURRENT};
    if (said & HF_SAID_AHEAD) {
        data.relation = HF_RELATION_AHEAD;
    } else if (said & HF_SAID_FORKED) {
        data = describe_diverged(state, i, said);
    } else if (said & HF_SAID_FOREIGN) {
        data.relation = HF_RELATION_UNRELATED;
    } else if (said & HF_SAID_LOG_GONE) {
        data.relation = HF_RELATION_CONTAINED;
        data.unusable = true;
    }
    data.queued = queued;
    return hf_data_judge(&data).action;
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
 * any member may have commits that the other site lacks. After that, the demoted primary may. */
bool hf_rejoins_with_all(const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_state *root = &state->instances[hf_copy_root(state, i)];
    bool demoted = state->format >= HF_FORMAT_FIFTH && root->copy.demoted_at &&
                   hf_member_node(&state->spec.instances[i]) == root->takeover.from;
    return state->instances[i].wanted && !state->spec.instances[i].copies.delay_ms &&
           (root->copy.offered ? HF_PLANTED(RECOPY_IGNORES_OFFER)
                               : !demoted || HF_PLANTED(RECOPY_REWINDS_DEMOTED));
}
