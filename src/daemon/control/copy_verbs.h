/* copy_verbs.h - promote, demote and recopy: what each would do, and when it is done. Pure. */
#ifndef HF_DAEMON_CONTROL_COPY_VERBS_H
#define HF_DAEMON_CONTROL_COPY_VERBS_H

#include "daemon/control/follow.h"

static inline bool hf_is_copy_verb(enum hf_control_verb verb)
{
    return hf_control_verbs[verb].replication;
}

/* Returns the answer to a dry run or a refused request. Returns NULL if `event` is to be submitted.
 * The caller sets its verb and instance, which a forced failover changes. Its text becomes the
 * accepted loss. */
json_t *hf_copy_verb_judge(const struct hf_status_input *input,
                           const struct hf_control_request *request,
                           struct hf_event_request *event);

/* The last line; NULL = not yet. */
json_t *hf_copy_verb_end(const struct hf_control_follow *follow, const struct hf_state *state);

#endif
