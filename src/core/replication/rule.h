/*
 * rule.h - the commit rule: a commit is acknowledged when k of n replicas have flushed it.
 *
 * The state has two rules. The primary is configured with one, and elections rely on the other.
 * They differ while the rule changes, but a commit that meets the first always meets the second.
 */
#ifndef HF_CORE_REPLICATION_RULE_H
#define HF_CORE_REPLICATION_RULE_H

#include "core/replication/group.h"

struct hf_commit_rule {
    uint8_t members; /* a set */
    uint8_t needed;  /* k */
};

/* Whether confirmations from this set acknowledge a commit. */
bool hf_rule_is_met(struct hf_commit_rule rule, uint8_t set);
/* Whether the rule cannot be met without this set, which takes n - k + 1 members. One of them then
 * has every acknowledged commit, and detaching them all fences the primary. */
bool hf_rule_is_covered(struct hf_commit_rule rule, uint8_t set);
/* n - k */
uint8_t hf_rule_slack(struct hf_commit_rule rule);

/* i is any member of the group. */
struct hf_commit_rule hf_rule_for_commits(const struct hf_state *state, uint16_t i);
struct hf_commit_rule hf_rule_for_elections(const struct hf_state *state, uint16_t i);
/* The k that the configuration asks for. hf_copy_wanted is its n. */
unsigned hf_rule_configured(const struct hf_state *state, uint16_t i);

bool hf_stand_votes(uint8_t stand);
/* Whether this replica alone is known to have every acknowledged commit. */
bool hf_rule_guarantees(const struct hf_state *state, uint16_t i);

#endif
