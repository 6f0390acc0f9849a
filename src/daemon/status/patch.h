/* patch.h - a patch run, as it is shown. */
#ifndef HF_DAEMON_STATUS_PATCH_H
#define HF_DAEMON_STATUS_PATCH_H

#include "daemon/status/status.h"

/* In short, for status; NULL = none is open. */
json_t *hf_status_patch_json(const struct hf_status_input *input);

/* All of the newest one. packages: by node, what it told, or NULL. commands: whether they are
 * shown; they may hold a secret. */
json_t *hf_status_patch_report(const struct hf_status_input *input,
                               json_t *const packages[HF_NODES_MAX], bool commands);

/* One that has failed. */
void hf_warn_patch(const struct hf_status_input *input, json_t *list);

#endif
