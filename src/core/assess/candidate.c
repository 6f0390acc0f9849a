/* candidate.c - ranks the members for a promotion by an administrator. */
#include "core/assess/advice.h"
#include "core/replication/rule.h"

bool hf_member_is_lossless(const struct hf_state *state, uint16_t member)
{
    return hf_rule_guarantees(state, member) &&
           !(hf_spec_is_member(&state->spec.instances[member]) &&
             state->instances[member].stamp.refused);
}

bool hf_member_lacks_changes(const struct hf_assessment *a, uint16_t member)
{
    const struct hf_state *state = a->state;
    bool serves =
        state->instances[a->leader].phase == HF_ONLINE && !hf_copy_is_vacant(state, member);
    uint64_t said = hf_assessed_member(a, member)->said;
    return !serves &&
           (said & HF_SAID_NO_REPLAY || (said & HF_SAID_DETACHED && said & HF_SAID_CONFLICT));
}

/* Log positions are comparable only between members of equal rank. */
static unsigned rank_of(const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_state *one = &state->instances[i];
    const bool merits[] = {!one->stamp.refused, hf_member_is_lossless(state, i),
                           one->copy.role == HF_COPY_FOLLOWS && one->copy.made,
                           !one->copy.history.term}; /* it has followed the latest primary */
    unsigned rank = 0;
    for (size_t m = 0; m < sizeof(merits) / sizeof(merits[0]); m++)
        rank = 2 * rank + merits[m];
    return rank;
}

/* Since format 5, such a member is not retained, but waits to be compared with its successor. */
bool hf_member_is_superseded(const struct hf_state *state, uint16_t member)
{
    const struct hf_instance_state *one = &state->instances[member];
    if (one->copy.role == HF_COPY_KEPT)
        return one->reason.code == HF_REASON_SUPERSEDED;
    return hf_spec_is_member(&state->spec.instances[member]) && one->copy.data == HF_DATA_COMPARE &&
           !one->copy.made && one->copy.history.term &&
           hf_member_node(&state->spec.instances[member]) ==
               state->instances[hf_copy_root(state, member)].takeover.from;
}

/* After a forced promotion that has failed, the other member has only the former primary's log. */
static bool was_last_primary_of(const struct hf_state *state, uint16_t member, uint16_t other)
{
    const struct hf_instance_state *one = &state->instances[member];
    const struct hf_copy_state *replica = &state->instances[other].copy;
    return hf_member_is_superseded(state, member) && !one->stamp.refused &&
           replica->role == HF_COPY_FOLLOWS && replica->history.term &&
           replica->history.term == one->copy.history.term && !hf_member_is_lossless(state, other);
}

bool hf_member_is_ahead(const struct hf_assessment *a, uint16_t member, uint16_t other)
{
    const struct hf_member_evidence *own = hf_assessed_member(a, member),
                                    *its = hf_assessed_member(a, other);
    const uint64_t measures[][2] = {{own->position, its->position},
                                    {own->received, its->received},
                                    {own->heard_ms, its->heard_ms}};
    const struct hf_state *state = a->state;
    if (was_last_primary_of(state, member, other) || was_last_primary_of(state, other, member))
        return was_last_primary_of(state, member, other);
    if (rank_of(state, member) != rank_of(state, other))
        return rank_of(state, member) > rank_of(state, other);
    for (size_t m = 0; m < sizeof(measures) / sizeof(measures[0]); m++) {
        if (measures[m][0] && measures[m][1])
            return measures[m][0] > measures[m][1];
    }
    return state->instances[member].copy.stand != HF_STAND_OUT &&
           state->instances[other].copy.stand == HF_STAND_OUT;
}

static bool has_failed(const struct hf_state *state, uint16_t i)
{
    return state->instances[i].excluded && state->instances[i].phase != HF_ONLINE;
}

/* The configured role only decides between members whose data is equally complete. */
static bool is_better(const struct hf_assessment *a, uint16_t i, uint16_t best)
{
    const struct hf_state *state = a->state;
    bool ahead = hf_member_is_ahead(a, i, best);
    const struct hf_member_evidence *own = hf_assessed_member(a, i),
                                    *its = hf_assessed_member(a, best);
    bool measured = own->position != 0;
    if (has_failed(state, i) != has_failed(state, best))
        return has_failed(state, best);
    /* A member that has not detached might be hung. */
    if (own->runs && its->runs && own->detaches != its->detaches &&
        rank_of(state, i) == rank_of(state, best))
        return its->detaches;
    if (ahead || hf_member_is_ahead(a, best, i))
        return ahead;
    if (measured != (its->position != 0))
        return measured;
    return hf_copy_may_vote(state, i) && !hf_copy_may_vote(state, best);
}

uint16_t hf_promotion_candidate(const struct hf_assessment *a)
{
    const struct hf_state *state = a->state;
    uint16_t best = HF_INSTANCE_NONE;
    for (unsigned k = 0; k < a->count; k++) {
        uint16_t i = a->members[k];
        if (state->instances[i].copy.role == HF_COPY_PRIMARY || !hf_copy_has_data(state, i) ||
            hf_member_is_down(state, i) || a->evidence.of[k].unpromotable)
            continue;
        if (best == HF_INSTANCE_NONE || is_better(a, i, best))
            best = i;
    }
    return best;
}
