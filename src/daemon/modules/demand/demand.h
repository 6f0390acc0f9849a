/* demand.h - measures the resources that instances use on this node. */
#ifndef HF_DAEMON_MODULES_DEMAND_DEMAND_H
#define HF_DAEMON_MODULES_DEMAND_DEMAND_H

#include "daemon/module/module.h"

/* The latest sample of an instance. */
const struct hf_status_used *hf_demand_now(struct hf_host *host, uint16_t instance);

/* The journal's callback for a newly computed demand. user is the host. */
void hf_demand_known(void *user, const struct hf_measure_demand *demand);

#endif
