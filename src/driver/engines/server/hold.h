/*
 * hold.h - pauses the start of an instance while a job replaces its data directory.
 *
 * The job listens on a socket. A start connects to it after the disks are reserved and mounted, and
 * waits until the job has exited. The job therefore has the same fencing as a database server.
 */
#ifndef HF_DRIVER_SERVER_HOLD_H
#define HF_DRIVER_SERVER_HOLD_H

#include "driver/driver.h"

/* Entries of the data directory. The first exists while only some files have been replaced. The
 * second has the new and the previous data if the data directory is a mount point. */
#define HF_HOLD_JOURNAL "holdfast-replacing.json"
#define HF_HOLD_KEPT ".holdfast.kept"

/* Returns the listening socket, or a negative errno. */
int hf_hold_listen(const char *instance);

/* Returns true if the server may start. Otherwise waits for any job and sends the start's last
 * reply. */
bool hf_hold_wait(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user);

#endif
