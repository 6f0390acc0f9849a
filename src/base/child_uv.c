#include "base/child_uv.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"

struct hf_uv_child {
    struct hf_child process;
    struct hf_uv_child_options options; /* cleared when cancelled */
    uv_poll_t exit, channel;
    uv_timer_t timer;
    struct hf_strbuf received, pending;
    size_t sent;      /* bytes of pending */
    unsigned handles; /* not closed yet */
    int events;       /* polled on the channel; 0: polling must be restarted */
    int status, error;
};

static void on_closed(uv_handle_t *handle)
{
    struct hf_uv_child *child = handle->data;
    if (--child->handles > 0)
        return;
    (void)close(child->process.pidfd);
    explicit_bzero(child->pending.data, child->pending.length);
    hf_strbuf_release(&child->pending);
    hf_strbuf_release(&child->received);
    free(child);
}

static void close_handle(void *any)
{
    uv_handle_t *handle = any;
    if (handle->data && !uv_is_closing(handle))
        uv_close(handle, on_closed);
}

/* Calls done once the child has been reaped and its channel is closed. */
static void settle(struct hf_uv_child *child)
{
    if (child->process.pid || child->process.fd >= 0 || uv_is_closing((uv_handle_t *)&child->timer))
        return;
    close_handle(&child->timer);
    if (child->options.done)
        child->options.done(child->options.spec.user, child->error ? child->error : child->status,
                            &child->received);
}

static void close_channel(struct hf_uv_child *child)
{
    close_handle(&child->channel);
    hf_child_collect(&child->process, NULL);
}

/* Also closes the channel, which a descendant could hold open indefinitely. */
static void fail(struct hf_uv_child *child, int error)
{
    child->error = error;
    hf_child_kill(&child->process);
    close_channel(child);
}

static void on_exited(uv_poll_t *poll, int status, int events)
{
    struct hf_uv_child *child = poll->data;
    (void)status, (void)events;
    child->status = hf_child_wait(&child->process, 0);
    if (!child->process.pid)
        close_handle(poll);
    settle(child);
}

static void on_deadline(uv_timer_t *timer)
{
    struct hf_uv_child *child = timer->data;
    fail(child, -ETIMEDOUT);
    if (child->options.late)
        child->options.late(child->options.spec.user);
    settle(child);
}

static void deliver(struct hf_uv_child *child)
{
    struct hf_strbuf *text = &child->received;
    size_t at = 0;
    for (size_t used = 1; used && at < text->length && child->options.output; at += used)
        used = child->options.output(child->options.spec.user, text->data + at, text->length - at);
    text->length -= at;
    if (at)
        memmove(text->data, text->data + at, text->length + 1);
    if (!hf_strbuf_ok(text))
        fail(child, -ENOMEM);
    else if (child->process.output_max && text->length > child->process.output_max)
        fail(child, -EFBIG);
}

static void on_channel(uv_poll_t *poll, int status, int events);

/* Sends what fits. Input for a child that has closed its end is dropped. */
static void flush(struct hf_uv_child *child)
{
    struct hf_strbuf *text = &child->pending;
    ssize_t n = send(child->process.fd, text->data + child->sent, text->length - child->sent,
                     MSG_DONTWAIT | MSG_NOSIGNAL);
    child->sent += n > 0 ? (size_t)n : 0;
    if (child->sent == text->length || (n < 0 && errno != EAGAIN)) {
        explicit_bzero(text->data, text->length);
        hf_strbuf_release(text);
        child->sent = 0;
    }
    int events = UV_READABLE | (text->length ? UV_WRITABLE : 0);
    if (events != child->events)
        (void)uv_poll_start(&child->channel, events, on_channel);
    child->events = events;
}

static void on_channel(uv_poll_t *poll, int status, int events)
{
    struct hf_uv_child *child = poll->data;
    char bytes[16384];
    /* libuv stops polling on an error, but output may remain to be read. flush restarts it. */
    if (status < 0)
        child->events = 0;
    if (status < 0 || events & UV_WRITABLE)
        flush(child);
    ssize_t n = read(child->process.fd, bytes, sizeof(bytes));
    if (n > 0) {
        hf_strbuf_add_bytes(&child->received, bytes, (size_t)n);
        deliver(child);
    } else if (n == 0 || errno != EAGAIN) {
        close_channel(child);
    }
    settle(child);
}

static int watch(struct hf_uv_child *child, uv_poll_t *poll, int fd, uv_poll_cb callback)
{
    int r = uv_poll_init(child->timer.loop, poll, fd);
    if (r < 0)
        return r;
    poll->data = child;
    child->handles++;
    return uv_poll_start(poll, UV_READABLE, callback);
}

int hf_uv_child_start(uv_loop_t *loop, const struct hf_uv_child_options *options,
                      struct hf_uv_child **ret)
{
    struct hf_child_spec spec = options->spec;
    struct hf_uv_child *child = calloc(1, sizeof(*child));
    spec.flags |= HF_CHILD_PIDFD;
    int r = child ? hf_child_spawn(&spec, &child->process) : -ENOMEM;
    if (r < 0) {
        free(child);
        return r;
    }
    child->options = *options;
    hf_strbuf_init(&child->received);
    hf_strbuf_init(&child->pending);
    (void)uv_timer_init(loop, &child->timer);
    child->timer.data = child;
    child->handles = 1;
    if (options->timeout_ms)
        (void)uv_timer_start(&child->timer, on_deadline, options->timeout_ms, 0);
    r = watch(child, &child->exit, child->process.pidfd, on_exited);
    if (r < 0) {
        hf_uv_child_cancel(child);
        return r;
    }
    r = child->process.fd < 0 ? 0 : watch(child, &child->channel, child->process.fd, on_channel);
    if (r < 0)
        fail(child, r); /* done reports the error once the child is gone */
    *ret = child;
    return 0;
}

void hf_uv_child_send(struct hf_uv_child *child, const void *data, size_t length)
{
    if (!child || child->process.fd < 0)
        return;
    hf_strbuf_add_bytes(&child->pending, data, length);
    if (hf_strbuf_ok(&child->pending))
        flush(child);
    else
        hf_child_kill(&child->process);
}

void hf_uv_child_kill(const struct hf_uv_child *child)
{
    if (child)
        hf_child_kill(&child->process);
}

void hf_uv_child_cancel(struct hf_uv_child *child)
{
    if (!child)
        return;
    child->options = (struct hf_uv_child_options){0};
    fail(child, -ECANCELED);
    close_handle(&child->timer);
}

void hf_uv_child_abandon(struct hf_uv_child *child)
{
    hf_uv_child_kill(child);
    hf_uv_child_close(child, 0);
}

void hf_uv_child_close(struct hf_uv_child *child, unsigned wait_ms)
{
    if (!child)
        return;
    child->options = (struct hf_uv_child_options){0};
    close_channel(child);
    close_handle(&child->timer);
    close_handle(&child->exit);
    (void)hf_child_wait(&child->process, hf_monotonic_ms() + wait_ms);
}
