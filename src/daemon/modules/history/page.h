/* page.h - selects history records from the replicated state and this node's archive. */
#ifndef HF_DAEMON_MODULES_HISTORY_PAGE_H
#define HF_DAEMON_MODULES_HISTORY_PAGE_H

#include "daemon/module/module.h"

/* The newest records are not archived yet, because their annotations can still arrive. */
#define HF_HISTORY_UNSETTLED 128U

/* Like hf_history_json, with annotations and the names of replicated instances. With a request, it
 * adds the actions that changed no state. */
json_t *hf_history_recent(struct hf_host *host, uint16_t instance, uint32_t count,
                          const struct hf_control_request *request);

/* Copies what a page needs from the cluster state, which child processes do not inherit. */
json_t *hf_history_snapshot(struct hf_host *host, const struct hf_control_request *request);

/* Answers a request with since_s or before. Blocks; returns NULL if the journal is unreadable. */
json_t *hf_history_page(const char *state_dir, json_t *snapshot,
                        const struct hf_control_request *request);

#endif
