/*
 * watch.h - keeps a stop, its preparation or a promotion going while the server advances (I20).
 */
#ifndef HF_DRIVER_SERVER_WATCH_H
#define HF_DRIVER_SERVER_WATCH_H

#include "base/advance.h"
#include "driver/engines/server/server.h"

/* The caller sets the first four fields, and zeroes the others. */
struct hf_server_watch {
    const struct hf_driver_request *request;
    const char *what; /* for people, such as "writing a checkpoint" */
    pid_t pid;        /* whose reads and writes count as progress; 0 = nobody's */
    bool counts;      /* `done` and `total` are not bytes */
    struct hf_advance advance;
    uint64_t first_done, io_bytes, call_bytes, disk_bytes, bytes;
    uint64_t polled_ms, moved_ms;
};

/* Call at every poll. `done` and `total` are positions in the work, or both 0. If the work has
 * advanced, this restarts the operation's deadline (hf_driver_advanced), and returns the time since
 * the previous advance, by which the caller extends its own deadline. Otherwise it returns 0. */
uint64_t hf_server_watch(struct hf_server_watch *watch, uint64_t done, uint64_t total);

/* Starts zeroed. Times are monotonic. */
struct hf_hang_check {
    uint64_t work; /* the last result of `measure` */
    uint64_t worked_ms, checked_ms;
};

/* Call at every poll of a promotion. Returns whether it has done nothing for HF_STALL_MS. The
 * result of `measure` changes with any work. It is 0 if the server is working now, or cannot be
 * measured. */
bool hf_server_hangs(struct hf_hang_check *check, uint64_t (*measure)(void *user), void *user);

/* Waits until a replica applies new log without delay. After HF_STALL_MS, its reported backlog
 * tells the core whether a switchover can begin. has_applied returns whether the replica has
 * applied the log that it had when `first` was last set, or whether waiting is useless. */
void hf_server_catch_up(bool (*has_applied)(void *user, bool first, uint64_t until_ms), void *user);

/* Whether a preparation waits briefly for the replicas, so that the core learns which of them lag.
 * It does not while a pooler holds the clients, or when the stop is already decided. */
static inline bool hf_server_awaits_replicas(const struct hf_driver_request *request)
{
    return request->copy.role == HF_COPY_PRIMARY && !request->settled && !request->urgent;
}

#endif
