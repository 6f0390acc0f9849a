/* replica_stats.h - replication statistics for other modules. */
#ifndef HF_DAEMON_MODULES_REPLICA_STATS_H
#define HF_DAEMON_MODULES_REPLICA_STATS_H

#include "daemon/module/module.h"

/* How much longer a failover takes because of lag: the longest apply lag among the synchronized
 * replicas, and the time that required replicas need to receive the log. Call it on the primary's
 * node. */
uint64_t hf_replica_stats_backlog_ms(struct hf_host *host, uint16_t primary);

#endif
