/*
 * manual.h - servers that an administrator started, for example with pg_ctl.
 *
 * Such a server runs outside the instance's cgroup. Moving it there lets every stop, including
 * self-fencing, reach it.
 */
#ifndef HF_DRIVER_ENGINES_SERVER_MANUAL_H
#define HF_DRIVER_ENGINES_SERVER_MANUAL_H

#include "driver/engines/server/server.h"

/* If request->capture is set, moves the servers that run in the data directory into the cgroup.
 * Returns whether there were any. It does not access the instance's disks. */
bool hf_manual_capture(const struct hf_driver_request *request, const char *const *programs);

/* Records that Holdfast is starting the server itself. */
void hf_manual_reset(const struct hf_driver_request *request);

/* Whether the instance's latest server was captured. */
bool hf_manual_was_captured(const char *instance);

/* Reads the command line of a process. */
bool hf_server_running_command(pid_t pid, struct hf_server_command *ret);

/* The rest of the last argument that starts with prefix, or NULL. */
const char *hf_server_argument(const struct hf_server_command *command, const char *prefix);

#endif
