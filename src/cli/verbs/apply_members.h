/* apply_members.h - follows the setup of replicated instances after `apply`. */
#ifndef HF_CLI_VERBS_APPLY_MEMBERS_H
#define HF_CLI_VERBS_APPLY_MEMBERS_H

#include <jansson.h>

#include "cli/options.h"

/* Returns a new reference to the cluster's status, or NULL. */
json_t *hf_apply_status(void);

/* Prints the progress of instances that have gained members since the status `before`, until each
 * is ready or blocked. Appends the obstacles to `warnings`. Returns an exit code. */
int hf_apply_follow_members(const json_t *before, const struct hf_options *options,
                            json_t *warnings);

#endif
