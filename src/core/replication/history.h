/*
 * history.h - the data history, which tells the gate whether a member may be rewound.
 *
 * A promotion is *proved* if the new primary is known to have every acknowledged commit. A member
 * is rewound only if it has missed a promotion, and all that it has missed were proved (I16).
 */
#ifndef HF_CORE_REPLICATION_HISTORY_H
#define HF_CORE_REPLICATION_HISTORY_H

#include "core/replication/gate.h"
#include "core/replication/group.h"

/* Asks the gate about a member whose driver has made the HF_SAID_* observations `said`. */
enum hf_data_action hf_history_judge(const struct hf_state *state, uint16_t i, uint64_t said,
                                     bool queued);
/* hf_data_case.contested */
bool hf_history_is_contested(const struct hf_state *state, uint16_t i);
/* Whether the primary was restored to older data after this replica was built. */
bool hf_history_predates_restore(const struct hf_state *state, uint16_t i);

/* The following are parts of applying a decision. */

/* Records a promotion in every member of the group. The group already has its new term. */
void hf_history_record(struct hf_state *state, const struct hf_change *promotion, bool proved);
/* The member might have acknowledged commits that the primary lacks. */
void hf_history_doubt(const struct hf_state *state, struct hf_copy_state *copy);
/* The member has nothing that the primary lacks. */
void hf_history_clear(struct hf_copy_state *copy);

/* Members of a standby are found to have diverged one after another. With this text, `recopy` of
 * the instance also covers those that are still running; the change then has HF_FLAG_ON. */
#define HF_REJOIN_ALL "all"
bool hf_rejoins_with_all(const struct hf_state *state, uint16_t i);

#endif
