/* restart_check.h - checks whether the servers on this node would start again with their current
 * files. */
#ifndef HF_DAEMON_MODULES_RESTART_CHECK_RESTART_CHECK_H
#define HF_DAEMON_MODULES_RESTART_CHECK_RESTART_CHECK_H

#include "daemon/module/module.h"

/* obstacle is why the instance should not move; its text is "" if it can. */
typedef void (*hf_restart_check_fn)(struct hf_host *host, const char *instance,
                                    struct hf_finding obstacle);

/* Starts a full check. Returns false if the instance does not run here. */
bool hf_restart_check_now(struct hf_host *host, uint16_t i, hf_restart_check_fn done);

/* The obstacle in the owner's last node report, or "". Borrowed from that report. */
struct hf_finding hf_restart_check_reported(const json_t *notes, const char *name);

/* A fingerprint of the configuration files at the last check; 0 = not known. */
uint64_t hf_restart_check_print(struct hf_host *host, uint16_t i);

/* A shutdown begins. Instances stop whatever the check finds, and history records the finding. */
void hf_restart_check_stop(struct hf_host *host);

/* Records the remaining findings just before the daemon exits. */
void hf_restart_check_leave(struct hf_host *host);

#endif
