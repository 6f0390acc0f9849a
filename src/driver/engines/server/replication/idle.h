/* idle.h - lets a watcher poll less often while its server writes no log. */
#ifndef HF_DRIVER_SERVER_REPLICATION_IDLE_H
#define HF_DRIVER_SERVER_REPLICATION_IDLE_H

#include <stdbool.h>
#include <stdint.h>

#include "driver/ship/ship.h"

#define HF_IDLE_MS 500U /* without a write, before the server counts as idle */

/* Starts zeroed. The caller sets `user` and `directory`. */
struct hf_idle {
    const char *user;
    struct hf_ship_path directory; /* of the server's log; "" = the server is never idle */
    int fd;
    bool is_open, watches;
    uint64_t since_ms;
};

/* Sleeps until soon_ms. If the server is idle, the sleep continues until late_ms, or until the next
 * write to a file in the directory, or until a replication connection is lost. A renewal ends
 * either sleep. Returns whether the
 * server was idle. Times are monotonic. */
bool hf_idle_sleep(struct hf_idle *idle, uint64_t soon_ms, uint64_t late_ms);

/* The earlier of two times, for computing late_ms. */
static inline uint64_t hf_idle_sooner(uint64_t a_ms, uint64_t b_ms)
{
    return a_ms < b_ms ? a_ms : b_ms;
}

void hf_idle_close(struct hf_idle *idle);

#endif
