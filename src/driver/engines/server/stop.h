/*
 * stop.h - the stopping ladder of a database server, whatever its kind.
 *
 * Happy path (HF_STOP_PLANNED): the kind's rungs, from the kindest on; the main process is gone,
 * and the cgroup is empty. Failure modes: each rung has a part of the deadline, and what it does
 * not achieve the next one does; the last is the kill of the cgroup, with a recovery at the next
 * start; even that leaves processes behind (uninterruptible sleep) -> HF_DRV_BUSY. The text says on
 * which rung it ended. A server that does not run is stopped: HF_DRV_OK. HF_STOP_KILL begins with
 * the last rung.
 */
#ifndef HF_DRIVER_SERVER_STOP_H
#define HF_DRIVER_SERVER_STOP_H

#include "driver/engines/server/server.h"

struct hf_server_stop {
    const struct hf_driver_request *request;
    struct hf_driver_reply *reply;
    uint64_t began_ms; /* moves forward by the time in which the stop has advanced */
    int pidfd;         /* of the main process */
};

/* The rungs above the kill. Returns how it was stopped, or why it has to be killed. */
typedef const char *(*hf_server_rungs_fn)(struct hf_server_stop *stop);

/* pid: of the main process, 0 = it does not run. */
void hf_server_stop(const struct hf_driver_request *request, pid_t pid, hf_server_rungs_fn rungs,
                    struct hf_driver_reply *reply);

/* Records that a planned stop had to use force. Returns how. */
const char *hf_server_stop_forced(const struct hf_server_stop *stop, const char *how);

/* The time when that many eighths of the deadline are over. */
uint64_t hf_server_stop_eighths(const struct hf_server_stop *stop, unsigned count);

/* Signals the main process, and waits until it is gone or so many eighths are over. */
bool hf_server_stop_signal(const struct hf_server_stop *stop, int signal, unsigned eighths);

/* Waits until the main process is gone, or so many eighths have passed without its doing I/O. */
bool hf_server_stop_await(struct hf_server_stop *stop, pid_t pid, unsigned eighths);

#endif
