/* status_poll.h - for commands that wait until the status shows a result. */
#ifndef HF_CLI_STATUS_POLL_H
#define HF_CLI_STATUS_POLL_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "base/error.h"

#define HF_NOT_YET (-1)

/* How long a command that needs all replicas waits for one before it refuses. For example, a
 * healthy MySQL replica reconnects with another login after it has become synchronized. */
#define HF_RECONNECT_MS 6000U

/* Returns an exit code, or HF_NOT_YET. It can describe the current state in `now`. */
typedef int hf_status_check_fn(void *user, const json_t *status, struct hf_error *now);

/* Checks the status at least once, and again after each change, until `check` returns an exit code.
 * Shows `now` as progress, and keeps waiting while the daemon is down. Returns HF_EXIT_TIMED_OUT,
 * without a message, once the monotonic clock has passed until_ms. */
int hf_status_poll(hf_status_check_fn *check, void *user, uint64_t until_ms, struct hf_error *now);

/* Finds an instance or a member in a status. Returns a borrowed object, or NULL. */
const json_t *hf_status_server(const json_t *status, const char *name);

/* Whether that replica has rejoined and receives its primary's log. */
bool hf_status_replicates(const json_t *server);

/* Whether the server is stopping, starting or reducing its lag. *least_lag starts as 0, and keeps
 * the lowest lag in bytes between calls. */
bool hf_status_advances(const json_t *server, uint64_t *least_lag);

#endif
