/*
 * child_uv.h - runs a child process (child.h) from a libuv loop.
 *
 * To capture output, set spec.out (or spec.fd for a function) to HF_CHILD_PIPE. For a dialog, use
 * HF_CHILD_STREAM with hf_uv_child_send and the output callback. All callbacks are optional, get
 * spec.user and run from the loop. output and late may kill, cancel or abandon the child.
 */
#ifndef HF_BASE_CHILD_UV_H
#define HF_BASE_CHILD_UV_H

#include <uv.h>

#include "base/child.h"

struct hf_uv_child;

/* The child has exited and its channel is closed; the handle is no longer valid. status is as in
 * child.h, or -ETIMEDOUT, -EFBIG (killed for exceeding spec.output_max) or -ENOMEM. out is the
 * output that was not consumed. */
typedef void (*hf_uv_child_done_fn)(void *user, int status, const struct hf_strbuf *out);

struct hf_uv_child_options {
    struct hf_child_spec spec;
    uint64_t timeout_ms; /* until the child is killed; 0: no deadline */
    /* Consumes one line or record and returns its length, or 0 if it is incomplete. */
    size_t (*output)(void *user, const char *data, size_t length);
    /* Called at the deadline. done follows, unless the child is stuck in the kernel. */
    void (*late)(void *user);
    hf_uv_child_done_fn done;
};

/* Returns 0, or a negative errno without calling anything. options is only read during the call. */
int hf_uv_child_start(uv_loop_t *loop, const struct hf_uv_child_options *options,
                      struct hf_uv_child **ret);

/* The remaining functions accept NULL. */

/* Queues a copy of data for an HF_CHILD_STREAM channel, and wipes the copy once it is sent. */
void hf_uv_child_send(struct hf_uv_child *child, const void *data, size_t length);

/* Kills the child; done is still called. */
void hf_uv_child_kill(const struct hf_uv_child *child);

/* Kills the child and invalidates the handle. No more callbacks run; the loop reaps the child. */
void hf_uv_child_cancel(struct hf_uv_child *child);

/* The same without reaping, for shutdown: the loop can end even if the child is stuck. */
void hf_uv_child_abandon(struct hf_uv_child *child);

/* Like abandon, but closes the channel instead of killing, and blocks for up to wait_ms. */
void hf_uv_child_close(struct hf_uv_child *child, unsigned wait_ms);

#endif
