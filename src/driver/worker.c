#include "driver/worker.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/child.h"
#include "base/compat.h"
#include "driver/backlog.h"
#include "driver/disk/board.h"
#include "driver/disk/owned.h"
#include "driver/network/guard.h"
#include "driver/shared.h"
#include "driver/worker_child.h"

#define REFILL_DELAY_MS 2000 /* after the last submit: the failover goes first */
#define FREE_WAIT_MS 200     /* for killed workers to end, all together */
#define LINGER_MS 2000       /* a shared worker without streams: after an apply they come again */
#define AGAIN_MS 5000u       /* a stream that loses two workers in this time may be why */
#define RENEW_MS 300U        /* for a stream to take its next request */
#define TOGETHER 16u         /* replies of one worker, before others have their turn */

/*
 * WARMING -> FREE with its first word, FREE -> BUSY with a submit, BUSY -> FREE with its last
 * reply. One that is forked for a request begins as FREE. LOST: killed, or ended by itself; it is
 * only waited for. A worker in FAILED has no process: it carries the bad news of a fork that failed
 * to the loop. FREE -> SHARED for good, with the first stream of a kind.
 */
enum worker_state {
    WORKER_WARMING,
    WORKER_FREE,
    WORKER_BUSY,
    WORKER_SHARED,
    WORKER_LOST,
    WORKER_FAILED
};

struct worker {
    struct hf_pool *pool;
    struct worker *next;
    enum worker_state state;
    struct hf_child process;
    uint64_t id; /* of the request it works on */
    uint32_t op; /* SHARED: the kind */
    struct hf_shared *streams;
    struct hf_driver_request *renewal; /* until the stream has taken it */
    uint32_t deadline_ms;
    int error;        /* FAILED: errno; 0 = its stream has lost two shared workers */
    uv_poll_t io;     /* replies, end of the socket */
    uv_poll_t end;    /* end of the process */
    uv_timer_t timer; /* deadline */
    unsigned handles; /* open ones; the memory goes with the last */
};

struct hf_pool {
    uv_loop_t *loop;
    unsigned spare;
    hf_pool_reply_fn reply;
    void *user;
    struct worker *workers;
    struct hf_backlog *backlog;
    uv_timer_t refill;
};

static hf_pool_runner_fn pool_runner = hf_driver_run;
static hf_pool_warm_fn pool_warm = hf_driver_warm_up;

void hf_pool_set_runner(hf_pool_runner_fn runner, hf_pool_warm_fn warm)
{
    pool_runner = runner;
    pool_warm = warm;
}

static void on_closed(uv_handle_t *handle)
{
    struct worker *worker = handle->data;
    HF_ASSERT(worker->handles > 0);
    if (--worker->handles > 0)
        return;
    if (worker->process.fd >= 0)
        (void)close(worker->process.fd);
    if (worker->process.pidfd >= 0)
        (void)close(worker->process.pidfd);
    while (worker->streams)
        hf_shared_remove(&worker->streams, worker->streams);
    free(worker->renewal);
    free(worker);
}

static void unlink_worker(struct worker *worker)
{
    struct worker **at = &worker->pool->workers;
    while (*at && *at != worker)
        at = &(*at)->next;
    HF_ASSERT(*at); /* it is taken off once */
    *at = worker->next;
}

/* Takes the worker off the pool; its memory goes when the loop has closed the handles. */
static void drop(struct worker *worker)
{
    unlink_worker(worker);
    HF_ASSERT(worker->handles == (worker->state == WORKER_FAILED ? 1 : 3));
    uv_close((uv_handle_t *)&worker->timer, on_closed);
    if (worker->state == WORKER_FAILED)
        return;
    uv_close((uv_handle_t *)&worker->io, on_closed);
    uv_close((uv_handle_t *)&worker->end, on_closed);
}

/* Ends a worker. It is reaped when it has ended, which may be never: uninterruptible sleep. */
static void lose(struct worker *worker)
{
    HF_ASSERT(worker->state != WORKER_FAILED && worker->process.pid > 0);
    bool shared = worker->state == WORKER_SHARED;
    if (worker->state == WORKER_LOST)
        return;
    worker->state = WORKER_LOST;
    (void)uv_timer_stop(&worker->timer);
    (void)uv_poll_stop(&worker->io);
    if (shared) /* it closes the files of all disks first */
        (void)shutdown(worker->process.fd, SHUT_RDWR);
    (void)hf_pidfd_send_signal(worker->process.pidfd, shared ? SIGCONT : SIGKILL);
}

static void answer_for(struct worker *worker, enum hf_driver_status status, int error,
                       const char *text)
{
    struct hf_pool *pool = worker->pool;
    HF_ASSERT(status != HF_DRV_OK && worker->state != WORKER_FREE);
    struct hf_driver_reply reply = {
        .id = worker->id, .op = worker->op, .status = status, .error = error};
    if (status == HF_DRV_TIMEOUT)
        reply.took_ms = worker->deadline_ms;
    (void)snprintf(reply.text, sizeof(reply.text), "%s", text);
    pool->reply(pool->user, &reply);
}

static void on_deadline(uv_timer_t *timer)
{
    struct worker *worker = timer->data;
    char text[HF_DRIVER_TEXT_MAX];
    if (worker->state == WORKER_FAILED) {
        (void)snprintf(text, sizeof(text), "cannot start a holdfastd worker process: %s",
                       worker->error ? strerror(worker->error) : "the process keeps exiting");
        drop(worker);
        answer_for(worker, worker->error ? HF_DRV_FAILED : HF_DRV_CRASHED, worker->error, text);
        return;
    }
    HF_ASSERT(worker->state == WORKER_BUSY); /* nobody else has a deadline */
    (void)snprintf(text, sizeof(text),
                   "%s did not finish within %u ms; worker process %d was killed",
                   hf_driver_op_name((enum hf_driver_op)worker->op), worker->deadline_ms,
                   (int)worker->process.pid);
    lose(worker);
    answer_for(worker, HF_DRV_TIMEOUT, ETIMEDOUT, text);
}

static unsigned count_spare(const struct hf_pool *pool)
{
    unsigned count = 0;
    for (const struct worker *worker = pool->workers; worker; worker = worker->next)
        count += worker->state == WORKER_FREE || worker->state == WORKER_WARMING;
    return count;
}

static void on_readable(uv_poll_t *io, int status, int events);

static void on_unused(uv_timer_t *timer)
{
    lose(timer->data);
}

/* After each change of a shared worker's streams, and when its socket has room again. */
static void tell_shared(struct worker *worker)
{
    bool told = hf_shared_send(&worker->streams, worker->process.fd);
    (void)uv_poll_start(&worker->io, told ? UV_READABLE : UV_READABLE | UV_WRITABLE, on_readable);
    if (worker->streams)
        (void)uv_timer_stop(&worker->timer);
    else
        (void)uv_timer_start(&worker->timer, on_unused, LINGER_MS, 0);
}

static void take_shared_reply(struct worker *worker, const struct hf_driver_reply *reply)
{
    struct hf_shared *stream = hf_shared_find(worker->streams, reply->id);
    if (!stream)
        return;
    if (!reply->more) {
        hf_shared_remove(&worker->streams, stream);
        tell_shared(worker);
    }
    worker->pool->reply(worker->pool->user, reply);
}

/* One reply has come: the last one frees the worker, or ends it when there are enough spare ones.
 */
static void take_reply(struct worker *worker, const struct hf_driver_reply *reply)
{
    struct hf_pool *pool = worker->pool;
    if (worker->state == WORKER_SHARED) {
        take_shared_reply(worker, reply);
        return;
    }
    if (worker->state == WORKER_WARMING)
        worker->state = WORKER_FREE;
    if (worker->state != WORKER_BUSY || reply->id != worker->id)
        return;
    free(worker->renewal);
    worker->renewal = NULL;
    /* Any other operation that says "more" watches its own progress from there on. */
    (void)uv_timer_stop(&worker->timer);
    if (reply->more && worker->deadline_ms && hf_driver_can_advance(worker->op))
        (void)uv_timer_start(&worker->timer, on_deadline, worker->deadline_ms, 0);
    if (!reply->more) {
        worker->state = WORKER_FREE;
        /* A prober has become the engine's user for good. */
        unsigned wanted = pool->spare + hf_backlog_count(pool->backlog);
        if (count_spare(pool) > wanted || worker->op == HF_OP_ENGINE_PROBE || reply->spent)
            lose(worker);
    }
    pool->reply(pool->user, reply);
}

/* Returns whether a reply was there. */
static bool receive(struct worker *worker)
{
    struct hf_driver_reply reply;
    ssize_t n = recv(worker->process.fd, &reply, sizeof(reply), MSG_DONTWAIT);
    if (n == (ssize_t)sizeof(reply)) {
        reply.text[sizeof(reply.text) - 1] = '\0'; /* a worker may have become another user */
        take_reply(worker, &reply);
        return true;
    }
    /* The other end is closed: the end of the process, which comes next, says why. */
    if (n >= 0 || (errno != EAGAIN && errno != EINTR))
        (void)uv_poll_stop(&worker->io);
    return false;
}

static void on_readable(uv_poll_t *io, int status, int events)
{
    struct worker *worker = io->data;
    (void)status;
    if (events & UV_WRITABLE && worker->state == WORKER_SHARED)
        tell_shared(worker);
    /* The streams of a shared one answer together. */
    for (unsigned n = 1; receive(worker) && worker->state == WORKER_SHARED && n < TOGETHER; n++) {
    }
}

/* The exit status for people. */
static void describe_end(const struct worker *worker, char *ret, size_t size)
{
    struct hf_child ended = worker->process;
    int status = hf_child_wait(&ended, 0);
    const char *name = hf_driver_op_name((enum hf_driver_op)worker->op);
    if (ended.signal)
        (void)snprintf(ret, size, "the worker process for %s was killed by signal %d", name,
                       ended.signal);
    else
        (void)snprintf(ret, size, "the worker process for %s ended with exit status %d", name,
                       status);
}

static void move_streams(struct worker *worker);

static void on_end(uv_poll_t *end, int status, int events)
{
    struct worker *worker = end->data;
    char text[HF_DRIVER_TEXT_MAX];
    (void)status;
    (void)events;
    /* Its last replies may still wait. A callback may end the whole pool: look again each time. */
    while ((worker->state == WORKER_BUSY || worker->state == WORKER_SHARED) && receive(worker)) {
    }
    if (uv_is_closing((uv_handle_t *)end))
        return;
    describe_end(worker, text, sizeof(text));
    bool busy = worker->state == WORKER_BUSY;
    drop(worker);
    if (busy)
        answer_for(worker, HF_DRV_CRASHED, 0, text);
    else if (worker->state == WORKER_SHARED)
        move_streams(worker);
}

static int run_worker(void *spare, int fd)
{
    (void)fd;
    hf_worker_main(pool_runner, *(const bool *)spare ? pool_warm : NULL);
}

static void add_handle(struct worker *worker, void **data)
{
    *data = worker;
    worker->handles++;
}

static struct worker *new_worker(struct hf_pool *pool)
{
    struct worker *worker = calloc(1, sizeof(*worker));
    HF_ASSERT(worker);
    worker->pool = pool;
    worker->process.pidfd = -1;
    worker->process.fd = -1;
    worker->next = pool->workers;
    pool->workers = worker;
    HF_ASSERT(uv_timer_init(pool->loop, &worker->timer) == 0);
    add_handle(worker, &worker->timer.data);
    return worker;
}

static struct worker *new_failed(struct hf_pool *pool, int error)
{
    struct worker *worker = new_worker(pool);
    worker->state = WORKER_FAILED;
    worker->error = error;
    return worker;
}

static void watch_process(struct worker *worker)
{
    uv_loop_t *loop = worker->pool->loop;
    HF_ASSERT(worker->process.fd >= 0 && worker->process.pidfd >= 0);
    HF_ASSERT(uv_poll_init(loop, &worker->io, worker->process.fd) == 0);
    add_handle(worker, &worker->io.data);
    HF_ASSERT(uv_poll_init(loop, &worker->end, worker->process.pidfd) == 0);
    add_handle(worker, &worker->end.data);
    HF_ASSERT(uv_poll_start(&worker->io, UV_READABLE, on_readable) == 0);
    HF_ASSERT(uv_poll_start(&worker->end, UV_READABLE, on_end) == 0);
}

/* A new worker, in advance or for a request; or one in FAILED with the errno. */
static struct worker *fork_worker(struct hf_pool *pool, bool spare)
{
    struct worker *worker = new_worker(pool);
    const struct hf_child_spec spec = {.run = run_worker,
                                       .user = &spare,
                                       .fd = HF_CHILD_PACKETS,
                                       .flags = HF_CHILD_TIED | HF_CHILD_PIDFD};
    int r = hf_child_spawn(&spec, &worker->process);
    worker->state = spare && pool_warm ? WORKER_WARMING : WORKER_FREE;
    if (r < 0)
        worker->state = WORKER_FAILED;
    worker->error = -r;
    if (r == 0)
        watch_process(worker);
    return worker;
}

/* Forks one, and comes back for the next: the loop is never held up for long. */
static void on_refill(uv_timer_t *timer)
{
    struct hf_pool *pool = timer->data;
    if (count_spare(pool) >= pool->spare)
        return;
    struct worker *worker = fork_worker(pool, true);
    if (worker->state == WORKER_FAILED)
        drop(worker);
    (void)uv_timer_start(&pool->refill, on_refill, REFILL_DELAY_MS, 0);
}

static struct worker *find_free(const struct hf_pool *pool)
{
    struct worker *worker = pool->workers;
    while (worker && worker->state != WORKER_FREE)
        worker = worker->next;
    return worker;
}

/* A spare worker that has died meanwhile is lost. */
static bool hand_over(struct worker *worker, const void *message, size_t length)
{
    HF_ASSERT(worker->state == WORKER_FREE);
    if (send(worker->process.fd, message, length, MSG_NOSIGNAL | MSG_DONTWAIT) == (ssize_t)length) {
        worker->state = WORKER_BUSY;
        return true;
    }
    lose(worker);
    return false;
}

/* A worker that has got the message, or one in FAILED. */
static struct worker *employ(struct hf_pool *pool, const void *message, size_t length)
{
    struct worker *worker = find_free(pool);
    while (worker && !hand_over(worker, message, length))
        worker = find_free(pool);
    if (!worker) {
        worker = fork_worker(pool, false);
        if (worker->state == WORKER_FREE && !hand_over(worker, message, length))
            worker = new_failed(pool, EPIPE);
    }
    HF_ASSERT(worker->state == WORKER_BUSY || worker->state == WORKER_FAILED);
    (void)uv_timer_start(&pool->refill, on_refill, REFILL_DELAY_MS, 0);
    return worker;
}

static void begin(struct worker *worker, const struct hf_driver_request *request)
{
    worker->id = request->id;
    worker->op = request->op;
    worker->deadline_ms = request->deadline_ms;
    uv_update_time(worker->pool->loop);
    if (worker->state == WORKER_FAILED)
        (void)uv_timer_start(&worker->timer, on_deadline, 0, 0);
    else if (request->deadline_ms > 0)
        (void)uv_timer_start(&worker->timer, on_deadline, request->deadline_ms, 0);
}

static void share(struct hf_pool *pool, uint32_t kind, const struct hf_driver_request *request,
                  uint64_t moved_ms)
{
    struct worker *worker = pool->workers;
    while (worker && !(worker->state == WORKER_SHARED && worker->op == kind))
        worker = worker->next;
    if (!worker)
        worker = employ(pool, &kind, sizeof(kind));
    if (worker->state == WORKER_FAILED) {
        begin(worker, request);
        return;
    }
    worker->state = WORKER_SHARED;
    worker->id = 0;
    worker->op = kind;
    hf_shared_add(&worker->streams, request, moved_ms);
    tell_shared(worker);
}

/* Of a shared worker that has died: the end of one process is not to be that of all instances. */
static void move_streams(struct worker *worker)
{
    struct hf_pool *pool = worker->pool;
    uint64_t now_ms = uv_now(pool->loop);
    for (const struct hf_shared *stream = worker->streams; stream; stream = stream->next) {
        if (stream->ended)
            continue;
        if (stream->moved_ms && now_ms < stream->moved_ms + AGAIN_MS)
            begin(new_failed(pool, 0), &stream->request);
        else
            share(pool, worker->op, &stream->request, now_ms);
    }
}

/* Replies and cancelling go by the id. */
static bool is_under_way(const struct hf_pool *pool, uint64_t id)
{
    for (const struct worker *worker = pool->workers; worker; worker = worker->next) {
        if ((worker->state == WORKER_BUSY && worker->id == id) ||
            (worker->state == WORKER_SHARED && hf_shared_find(worker->streams, id)))
            return true;
    }
    return hf_backlog_has(pool->backlog, id);
}

static void on_renewal_due(uv_timer_t *timer)
{
    struct worker *worker = timer->data;
    struct hf_driver_request *request = worker->renewal;
    int unread = 0;
    worker->renewal = NULL;
    if (ioctl(worker->process.fd, TIOCOUTQ, &unread) < 0 || unread) {
        lose(worker);
        request->renews = 0;
        hf_pool_submit(worker->pool, request);
    }
    free(request);
}

/* Passes the request to the worker of the stream that it continues, or else ends that stream. */
static bool renew(struct hf_pool *pool, const struct hf_driver_request *request)
{
    struct worker *worker = pool->workers;
    while (worker && !(worker->state == WORKER_BUSY && worker->id == request->renews))
        worker = worker->next;
    if (!worker || send(worker->process.fd, request, sizeof(*request),
                        MSG_NOSIGNAL | MSG_DONTWAIT) != (ssize_t)sizeof(*request)) {
        hf_pool_cancel(pool, request->renews);
        return false;
    }
    worker->id = request->id;
    worker->renewal = worker->renewal ? worker->renewal : malloc(sizeof(*request));
    HF_ASSERT(worker->renewal && !request->deadline_ms);
    *worker->renewal = *request;
    uv_update_time(pool->loop);
    (void)uv_timer_start(&worker->timer, on_renewal_due, RENEW_MS, 0);
    return true;
}

void hf_pool_submit(struct hf_pool *pool, const struct hf_driver_request *request)
{
    enum hf_driver_op kind;
    HF_ASSERT(!is_under_way(pool, request->id));
    if (request->renews && renew(pool, request))
        return;
    uv_update_time(pool->loop);
    if (hf_shared_kind(request, &kind))
        share(pool, kind, request, 0);
    else if (find_free(pool) || !hf_backlog_keeps(pool->backlog, request))
        begin(employ(pool, request, sizeof(*request)), request);
}

static void submit_again(void *pool, const struct hf_driver_request *request)
{
    hf_pool_submit(pool, request);
}

void hf_pool_cancel(struct hf_pool *pool, uint64_t id)
{
    struct worker *next;
    hf_backlog_cancel(pool->backlog, id);
    for (struct worker *worker = pool->workers; worker; worker = next) {
        struct hf_shared *stream =
            worker->state == WORKER_SHARED ? hf_shared_find(worker->streams, id) : NULL;
        next = worker->next;
        if (stream) {
            stream->ended = true;
            tell_shared(worker);
        }
        if (worker->id != id)
            continue;
        if (worker->state == WORKER_BUSY)
            lose(worker);
        else if (worker->state == WORKER_FAILED)
            drop(worker);
    }
}

bool hf_pool_hangs(const struct hf_pool *pool, uint64_t id)
{
    const struct worker *worker = pool->workers;
    while (worker && !(worker->state == WORKER_LOST && worker->id == id))
        worker = worker->next;
    return worker;
}

int hf_pool_new(uv_loop_t *loop, unsigned spare, hf_pool_reply_fn reply, void *user,
                struct hf_pool **ret)
{
    struct hf_pool *pool = calloc(1, sizeof(*pool));
    if (!pool || hf_owned_open() < 0 || hf_guard_open() < 0 || hf_board_open() < 0) {
        free(pool);
        return -ENOMEM;
    }
    *pool = (struct hf_pool){.loop = loop, .spare = spare, .reply = reply, .user = user};
    pool->backlog = hf_backlog_new(loop, submit_again, pool);
    HF_ASSERT(pool->backlog && uv_timer_init(loop, &pool->refill) == 0);
    pool->refill.data = pool;
    for (unsigned i = 0; i < spare; i++) {
        const struct worker *worker = fork_worker(pool, true);
        if (worker->state != WORKER_FAILED)
            continue;
        int r = -worker->error;
        hf_pool_free(pool);
        return r;
    }
    *ret = pool;
    return 0;
}

/* Reaps a killed worker; one that does not end in time is left to the init process. */
static void reap(const struct worker *worker, uint64_t end_ms)
{
    struct pollfd p = {.fd = worker->process.pidfd, .events = POLLIN};
    uint64_t now = uv_hrtime() / 1000000;
    if (poll(&p, 1, now < end_ms ? (int)(end_ms - now) : 0) > 0)
        (void)hf_child_wait(&(struct hf_child){.pid = worker->process.pid}, 0);
}

static void on_pool_closed(uv_handle_t *handle)
{
    free(handle->data);
}

void hf_pool_free(struct hf_pool *pool)
{
    if (!pool)
        return;
    uint64_t end_ms = uv_hrtime() / 1000000 + FREE_WAIT_MS;
    for (struct worker *worker = pool->workers; worker; worker = worker->next) {
        if (worker->state != WORKER_FAILED)
            lose(worker);
    }
    while (pool->workers) {
        if (pool->workers->state != WORKER_FAILED)
            reap(pool->workers, end_ms);
        drop(pool->workers);
    }
    hf_backlog_free(pool->backlog);
    uv_close((uv_handle_t *)&pool->refill, on_pool_closed);
}
