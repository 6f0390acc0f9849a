/*
 * backlog.h - requests that wait for a worker to be forked.
 *
 * A fork holds up the daemon's loop, on a crowded node for long: a hundred in a row would outlast
 * the watchdog. So a turn of the loop has a few, and the rest are submitted again in the next ones,
 * in their order, mostly to workers that have become free. What is asked for meanwhile does not
 * wait behind them: it may be a takeover.
 */
#ifndef HF_DRIVER_BACKLOG_H
#define HF_DRIVER_BACKLOG_H

#include <uv.h>

#include "driver/driver.h"

#define HF_BACKLOG_FORKS 8u /* in a turn, for new requests; one more for those that waited */

struct hf_backlog;

typedef void (*hf_backlog_submit_fn)(void *user, const struct hf_driver_request *request);

/* NULL: no memory. */
struct hf_backlog *hf_backlog_new(uv_loop_t *loop, hf_backlog_submit_fn submit, void *user);

/* Forgets what waits. The memory goes with the close callback. */
void hf_backlog_free(struct hf_backlog *backlog);

/* Before a fork for the request. False: it may be made now. */
bool hf_backlog_keeps(struct hf_backlog *backlog, const struct hf_driver_request *request);

unsigned hf_backlog_count(const struct hf_backlog *backlog);
bool hf_backlog_has(const struct hf_backlog *backlog, uint64_t id);
void hf_backlog_cancel(struct hf_backlog *backlog, uint64_t id);

#endif
