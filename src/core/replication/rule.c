/* rule.c - derives the commit rules from the state, and evaluates them. */
#include "core/replication/rule.h"

#include "base/planted.h"
#include "core/node_set.h"
#include "core/state.h"

bool hf_rule_is_met(struct hf_commit_rule rule, uint8_t set)
{
    return hf_count_bits(rule.members & set) >= rule.needed;
}

bool hf_rule_is_covered(struct hf_commit_rule rule, uint8_t set)
{
    if (HF_PLANTED(ONE_VOTE_ELECTS))
        return rule.members & set;
    return !hf_rule_is_met(rule, (uint8_t)~set);
}

uint8_t hf_rule_slack(struct hf_commit_rule rule)
{
    return (uint8_t)(hf_count_bits(rule.members) - rule.needed);
}

bool hf_stand_votes(uint8_t stand)
{
    return stand == HF_STAND_SAFE || stand == HF_STAND_ADDED || stand == HF_STAND_RELEASED;
}

static uint8_t voters(const struct hf_state *state, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned set = 0;
    for (unsigned k = 0, count = hf_copy_members(state, i, members); k < count; k++)
        set |= (unsigned)hf_stand_votes(state->instances[members[k]].copy.stand) << k;
    return (uint8_t)set;
}

static uint8_t all_but_slack(const struct hf_state *state, uint16_t i, uint8_t set)
{
    unsigned slack = state->instances[hf_copy_root(state, i)].copy.slack;
    return hf_count_bits(set) > slack ? (uint8_t)(hf_count_bits(set) - slack) : 0;
}

/* A voter that is not awaited can miss every commit, so it uses up one of the slack. */
struct hf_commit_rule hf_rule_for_commits(const struct hf_state *state, uint16_t i)
{
    uint8_t awaited = hf_copy_awaited(state, i);
    return (struct hf_commit_rule){awaited, all_but_slack(state, i, awaited | voters(state, i))};
}

struct hf_commit_rule hf_rule_for_elections(const struct hf_state *state, uint16_t i)
{
    uint8_t set = voters(state, i);
    return (struct hf_commit_rule){set, all_but_slack(state, i, set)};
}

unsigned hf_rule_configured(const struct hf_state *state, uint16_t i)
{
    const struct hf_copies_spec *spec = &state->spec.instances[hf_copy_root(state, i)].copies;
    unsigned wanted = hf_copy_wanted(state, i);
    if (spec->single_ack && wanted)
        return 1;
    if (!spec->quorum || !wanted || !hf_copy_is_replicated(state, i))
        return wanted;
    return spec->required ? spec->required : 1;
}

/* A leader that votes is the former primary. */
bool hf_rule_guarantees(const struct hf_state *state, uint16_t i)
{
    return state->instances[i].copy.stand == HF_STAND_SAFE &&
           (!state->instances[hf_copy_root(state, i)].copy.slack || hf_copy_leader(state, i) == i);
}
