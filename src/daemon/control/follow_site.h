/* follow_site.h - when a command that involves the other site has finished. See follow.h. */
#ifndef HF_DAEMON_CONTROL_FOLLOW_SITE_H
#define HF_DAEMON_CONTROL_FOLLOW_SITE_H

#include "daemon/control/follow.h"

/* The final answer of `demote`, with either kind of storage, or NULL while it is in progress. */
json_t *hf_follow_demote_end(const struct hf_control_follow *follow,
                             const struct hf_status_input *input);

/* The error for a command whose primary has long been waiting for the other site, or NULL. */
json_t *hf_follow_site_unheard(const struct hf_control_follow *follow,
                               const struct hf_status_input *input);

/* The final answer of online, move, promote and recopy while a replicated instance is a standby. */
json_t *hf_follow_standby_end(const struct hf_control_follow *follow,
                              const struct hf_status_input *input);

#endif
