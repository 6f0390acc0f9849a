/* apply_refusal.h - the reply to a configuration that cannot be applied while an instance runs. */
#ifndef HF_DAEMON_WORDS_APPLY_REFUSAL_H
#define HF_DAEMON_WORDS_APPLY_REFUSAL_H

#include <jansson.h>

#include "core/state.h"

/* Like hf_control_refusal(), but names the changed key if an instance must be offline for it.
 * reason: the result of hf_spec_against_running(state, to). The caller owns the reply. */
json_t *hf_apply_refusal(const struct hf_reason *reason, const struct hf_state *state,
                         const struct hf_spec *to);

#endif
