/* failures.h - the latest failure of each instance on this node. */
#ifndef HF_DAEMON_MODULES_FAILURES_FAILURES_H
#define HF_DAEMON_MODULES_FAILURES_FAILURES_H

#include "daemon/module/module.h"

/* Stops reporting a failed step of the instance. */
void hf_failures_clear(struct hf_host *host, uint16_t instance);

#endif
