/* placement.h - placement rules in `status` and `why`. */
#ifndef HF_DAEMON_STATUS_PLACEMENT_H
#define HF_DAEMON_STATUS_PLACEMENT_H

#include <jansson.h>

#include "core/state.h"

/* The rule that keeps an instance from that node. No rule keeps a member from being elected. */
struct hf_reason hf_status_rule_obstacle(const struct hf_state *state, uint16_t i, uint8_t node);
/* Adds a warning for each running instance that breaks a rule involving a primary. */
void hf_warn_placement(const struct hf_state *state, json_t *list);

#endif
