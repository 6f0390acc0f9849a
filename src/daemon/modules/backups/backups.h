/* backups.h - the interface of the backups module. */
#ifndef HF_DAEMON_MODULES_BACKUPS_BACKUPS_H
#define HF_DAEMON_MODULES_BACKUPS_BACKUPS_H

#include "daemon/module/host.h"

/* Reads the backups of an instance that runs here again, so that `status` shows a new one. */
void hf_backups_refresh(struct hf_host *host, const char *name);

/* The node on which the instance's current primary is online, or HF_NODE_NONE. */
uint8_t hf_backups_node(struct hf_host *host, uint16_t instance);

/* Whether this node runs the schedules. The first member that is not drained does. */
bool hf_backups_runs_schedules(struct hf_host *host);

#endif
