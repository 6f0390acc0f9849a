/*
 * zones.h - relates the commit rule (rule.h) to the `site` labels of the members' nodes.
 *
 * A *remote* member is at another site than the primary, and the others are *local*. While the rule
 * has more remote members than slack, the local replicas cannot meet it. Every acknowledged commit
 * is then at another site. If those members all vote, they are also enough for an election.
 *
 * Unless stated otherwise, i is any member of the group.
 */
#ifndef HF_CORE_REPLICATION_ZONES_H
#define HF_CORE_REPLICATION_ZONES_H

#include "core/replication/group.h"
#include "core/spec.h"

/* Labels are compared without regard to case. */
bool hf_same_site(const char *a, const char *b);
/* The label of this member's node, or "". */
const char *hf_zones_site(const struct hf_state *state, uint16_t i);
enum hf_cross_site hf_zones_mode(const struct hf_state *state, uint16_t i);

/* The set of members that would be remote with this primary. It is empty with `cross_site: off`,
 * and never has a member without a label. */
uint8_t hf_zones_remote(const struct hf_state *state, uint16_t primary);
/* The remote members that are in the commit rule and not `leaving`. */
uint8_t hf_zones_in_rule(const struct hf_state *state, uint16_t i);
/* By how many members a set exceeds the slack. */
int hf_zones_margin(const struct hf_state *state, uint16_t i, uint8_t set);
/* Whether `cross_site: required` is met only with this replica. */
bool hf_zones_needs(const struct hf_state *state, uint16_t i);
/* hf_copy_wanted, less the places that only local replicas could fill but must not. */
unsigned hf_zones_wanted(const struct hf_state *state, uint16_t i);
/* The same, if only the members of this set run. */
unsigned hf_zones_wanted_of(const struct hf_state *state, uint16_t i, uint8_t set);

/* group.c: hf_copy_substitute within a set. */
uint16_t hf_copy_substitute_among(const struct hf_state *state, uint16_t i, uint8_t set);

#endif
