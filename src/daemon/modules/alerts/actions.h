/* actions.h - what Holdfast did during an incident, according to history. Pure. */
#ifndef HF_DAEMON_MODULES_ALERTS_ACTIONS_H
#define HF_DAEMON_MODULES_ALERTS_ACTIONS_H

#include <jansson.h>

#include "core/state.h"

/* Returns a new item (signs.h) if the n-th record is the unplanned promotion of another server, and
 * otherwise NULL. The item stays true when the primary changes again. */
json_t *hf_actions_promotion(const struct hf_state *state, uint64_t n);

/* Return new lists of lines about the instances and nodes of a message, since its "since_ms": the
 * unplanned changes of primary or owner; and all decisions. */
json_t *hf_actions_failovers(const struct hf_state *state, const json_t *message);
json_t *hf_actions_decisions(const struct hf_state *state, const json_t *message);
/* The failovers that an incident's first message does not name yet. Its signs describe only the
 * latest start of each instance. */
json_t *hf_actions_unreported(const struct hf_state *state, const json_t *message);
/* Whether the instance was online when an administrator took it offline. */
bool hf_actions_was_served(const struct hf_state *state, uint16_t i);

#endif
