/* follow_group.h - when a command on a replicated instance has finished. See follow.h. */
#ifndef HF_DAEMON_CONTROL_FOLLOW_GROUP_H
#define HF_DAEMON_CONTROL_FOLLOW_GROUP_H

#include "daemon/control/follow.h"

/* Whether the command acts on a whole group, or changes its primary. */
bool hf_follow_is_of_group(const struct hf_control_follow *follow, const struct hf_state *state);

/* The final answer of such a command, or NULL while it is in progress. */
json_t *hf_follow_group_end(const struct hf_control_follow *follow,
                            const struct hf_status_input *input);

enum hf_drain_progress {
    HF_DRAIN_PENDING,
    HF_DRAIN_MOVED,
    HF_DRAIN_DOWN,
    HF_DRAIN_STAYS,
    HF_DRAIN_REPLICA_STOPPED,
    HF_DRAIN_RESULTS
};

/* What has become of a member that ran on the drained node. */
enum hf_drain_progress hf_follow_member_drain(const struct hf_control_follow *follow,
                                              const struct hf_status_input *input, uint16_t member);

#endif
