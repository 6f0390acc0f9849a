/* failover_check.h - finds data that a failover would lose, and files that it would miss. */
#ifndef HF_DAEMON_MODULES_FAILOVER_CHECK_FAILOVER_CHECK_H
#define HF_DAEMON_MODULES_FAILOVER_CHECK_FAILOVER_CHECK_H

#include "daemon/module/module.h"

/* Whether the last check found something that would prevent a start on this node. */
bool hf_failover_check_failed(struct hf_host *host, uint16_t instance);

/* The local files that the server reads on its current or last node, as "setting path" lines. Empty
 * if they are unknown, or if that node is this one. */
void hf_failover_check_needs(struct hf_host *host, uint16_t instance, char *ret, size_t size);

/* Checks the instance next. */
void hf_failover_check_soon(struct hf_host *host, uint16_t instance);

#endif
