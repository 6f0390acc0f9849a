/* companion.h - which companions run beside an instance. With replicas, only the primary has any.
 */
#ifndef HF_CORE_COMPANION_H
#define HF_CORE_COMPANION_H

#include "core/state.h"

/* They are configured on the root. */
static inline const struct hf_companion_spec *hf_companions_of(const struct hf_state *state,
                                                               uint16_t i)
{
    return state->spec.instances[hf_copy_root(state, i)].companions;
}

/* These are in local_companion.c. */
unsigned hf_companion_count(const struct hf_state *state, uint16_t i);
/* Whether a former primary on a running node may not have stopped its companions yet. */
bool hf_companions_wait(const struct hf_state *state, uint16_t i);

#endif
