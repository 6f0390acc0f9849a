/* daemon.h - start-up and event loop of holdfastd. README.md explains the structure. */
#ifndef HF_DAEMON_DAEMON_H
#define HF_DAEMON_DAEMON_H

#include "daemon/host/daemon.h"

/* The exit status if this holdfastd is too old for the cluster, or the node was removed. A restart
 * would not help. EX_CONFIG of sysexits.h. */
#define HF_DAEMON_TOO_OLD 78

/* Returns 0, HF_DAEMON_TOO_OLD or a negative errno, and logs the cause. */
int hf_daemon_run(const char *state_dir, const char *socket_path, const char *node_path,
                  const char *watchdog_path);

/* format_check.c: false, with a log message, if the journal has a newer format. */
bool hf_daemon_can_read(const char *state_dir);

/* execute.c: callbacks of the journal and of the driver pool. */
void hf_daemon_snapshot(void *user);
void hf_daemon_replied(void *user, const struct hf_driver_reply *reply);

/* leave.c: the end of a node that was removed. The first replaces the tick of the modules. */
void hf_leave_follow(struct hf_daemon *daemon);
void hf_leave_finish(const char *state_dir, const char *node_path);

#endif
