/* failover_delay.h - how long this node can pause before its instances fail over. */
#ifndef HF_DAEMON_MODULES_FAILOVER_DELAY_FAILOVER_DELAY_H
#define HF_DAEMON_MODULES_FAILOVER_DELAY_FAILOVER_DELAY_H

#include "daemon/measure/recovery_target.h"
#include "daemon/module/module.h"

/* hf_target_await for an instance that is online on this node. */
uint16_t hf_failover_delay_at_target(struct hf_host *host, struct hf_target_ask *ask);

#endif
