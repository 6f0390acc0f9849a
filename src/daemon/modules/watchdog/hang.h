/*
 * hang.h - a process that kills this daemon if it hangs, so that systemd starts a new one.
 *
 * Corosync still counts a hung daemon as a member. As the coordinator or a voter, it would prevent
 * every failover on a node without a watchdog device, which replicated storage does not need.
 */
#ifndef HF_DAEMON_MODULES_WATCHDOG_HANG_H
#define HF_DAEMON_MODULES_WATCHDOG_HANG_H

#include <stdbool.h>

/* Call once a second. Starts or ends the process; *fd is its socket, and negative without one. */
void hf_hang_monitor_update(int *fd, bool wanted);

#endif
