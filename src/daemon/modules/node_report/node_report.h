/* node_report.h - what each node reports about itself for `status` and `why`. */
#ifndef HF_DAEMON_MODULES_NODE_REPORT_NODE_REPORT_H
#define HF_DAEMON_MODULES_NODE_REPORT_NODE_REPORT_H

#include "daemon/module/module.h"
#include "daemon/status/past.h"

/* Sends this node's report within a few seconds, or at once. */
void hf_report_changed(struct hf_host *host);
void hf_report_send(struct hf_host *host);

/* Announces that this node is shutting down, and asks whether another one is. */
void hf_report_stop(struct hf_host *host);
bool hf_report_stops(struct hf_host *host, unsigned node);

/* Whether the node is a member and reports this section, or has only just joined and might. */
bool hf_report_may_have(struct hf_host *host, unsigned node, const char *section);

/* The latest reports by node, NULL where there is none. Borrowed. */
json_t *const *hf_report_all(struct hf_host *host);

/* What earlier reports said about instances that have since moved. */
const struct hf_past *hf_report_past(struct hf_host *host);

#endif
