/*
 * systemd_jobs.h - distinguishes a stop of the daemon from a restart.
 *
 * Both send the same signal, but the unit has a job until the daemon exits: "restart" for any
 * restart, and "stop" for a stop or a shutdown of the host.
 */
#ifndef HF_DAEMON_MODULES_SHUTDOWN_SYSTEMD_JOBS_H
#define HF_DAEMON_MODULES_SHUTDOWN_SYSTEMD_JOBS_H

#include <stddef.h>

#define HF_SHUTDOWN_UNIT "holdfastd.service"
#define HF_SHUTDOWN_DAEMON_ONLY "the stop of holdfastd on" /* the host stays up */

enum hf_shutdown_kind {
    HF_SHUTDOWN_SIGNAL, /* the signal did not come from systemd */
    HF_SHUTDOWN_RESTART,
    HF_SHUTDOWN_STOP,
};

/* jobs is the output of `systemctl list-jobs --no-legend`. *ret_what becomes a static phrase that
 * precedes the node name, such as "the reboot of" or HF_SHUTDOWN_DAEMON_ONLY. */
enum hf_shutdown_kind hf_shutdown_kind(const char *jobs, const char **ret_what);

#endif
