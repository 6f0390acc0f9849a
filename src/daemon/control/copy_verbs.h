/* copy_verbs.h - promote, demote and recopy: what each would do, and when it is done. Pure. */
#ifndef HF_DAEMON_CONTROL_COPY_VERBS_H
#define HF_DAEMON_CONTROL_COPY_VERBS_H

#include "daemon/control/follow.h"

static inline bool hf_is_copy_verb(enum hf_control_verb verb)
{
    return hf_control_verbs[verb].replication;
}

/* The answer to a request that is not for the core: a dry run, or a refusal. NULL: it is, with
 * ret_loss as its text. */
json_t *hf_copy_verb_judge(const struct hf_status_input *input,
                           const struct hf_control_request *request, uint16_t instance,
                           char ret_loss[HF_NAME_MAX]);

/* The last line; NULL = not yet. */
json_t *hf_copy_verb_end(const struct hf_control_follow *follow, const struct hf_state *state);

#endif
