/* replica_stats.h - replication statistics for other modules. */
#ifndef HF_DAEMON_MODULES_REPLICA_STATS_H
#define HF_DAEMON_MODULES_REPLICA_STATS_H

#include "daemon/module/module.h"

/* Returns the longest apply lag among the synchronized replicas of `primary`. */
uint64_t hf_replica_stats_apply_lag_ms(struct hf_host *host, uint16_t primary);

#endif
