/* watchdog.h - feeds this node's watchdog, and explains an unclean shutdown after the next boot. */
#ifndef HF_DAEMON_MODULES_WATCHDOG_WATCHDOG_H
#define HF_DAEMON_MODULES_WATCHDOG_WATCHDOG_H

#include "daemon/module/module.h"
#include "driver/power/watchdog.h"

/* Opens the device, before the core and the modules exist. path "" means none. */
const struct hf_watchdog *hf_watchdog_begin(struct hf_host *host, const char *path);

/* Feeds the watchdog between two steps of the start-up. */
void hf_watchdog_starting(void);

/* Disarms the watchdog unless an instance might still run here. Returns 0 or a negative errno. */
int hf_watchdog_release(struct hf_host *host);

/* Does the same before an exit, logs the event, and records whether the exit is clean. */
void hf_watchdog_exit(struct hf_host *host, const char *event);

#endif
