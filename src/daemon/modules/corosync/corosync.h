/* corosync.h - keeps this node's corosync.conf up to date. */
#ifndef HF_DAEMON_MODULES_COROSYNC_COROSYNC_H
#define HF_DAEMON_MODULES_COROSYNC_COROSYNC_H

#include "daemon/module/module.h"

/* Builds corosync.conf for the current state. Returns 0 or a negative errno. */
int hf_corosync_render(struct hf_host *host, struct hf_strbuf *text, struct hf_error *error);

/* The configured timings once Corosync has accepted them, and those in the file until then. The
 * default replaces a refused value. */
void hf_timings_usable(struct hf_host *host, uint32_t *ret_token_ms, uint32_t *ret_consensus_ms);

/* Whether the file is being written. */
bool hf_corosync_is_writing(struct hf_host *host);

#endif
