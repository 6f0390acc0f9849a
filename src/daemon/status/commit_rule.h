/* commit_rule.h - the commit rule and the configured roles in `status` and `why`. */
#ifndef HF_DAEMON_STATUS_COMMIT_RULE_H
#define HF_DAEMON_STATUS_COMMIT_RULE_H

#include <jansson.h>

#include "core/state.h"

/* Returns a new {"commit","needed","members","text"} for the group of any member. */
json_t *hf_commit_rule_json(const struct hf_state *state, uint16_t i);

/* Returns a new {"synchronous","promote","delay_ms"}. */
json_t *hf_member_role_json(const struct hf_state *state, uint16_t i);

/* Returns a new array with the names of the settings that the member overrides. */
json_t *hf_own_settings_json(const struct hf_state *state, uint16_t i);

#endif
