/*
 * shared_child.c - a worker that runs the streams of one kind for all instances (shared.h).
 *
 * Its first thread takes requests and ends streams, and touches no disk.
 */
#include <errno.h>
#include <malloc.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/child.h"
#include "base/compat.h"
#include "base/pages.h"
#include "driver/heartbeat/heartbeat.h"
#include "driver/process/turns.h"
#include "driver/shared.h"

struct stream {
    struct stream *next;
    struct hf_turns_seat seat;
    struct hf_driver_request request;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* of the list */
static struct stream *streams;
static hf_pool_runner_fn run_request;

/* hf_driver_reply_fn: blocks while the daemon does not read. */
static int send_reply(void *user, const struct hf_driver_reply *reply)
{
    const struct stream *stream = user;
    if (stream->seat.ended)
        return -ECANCELED;
    while (send(HF_CHILD_FD, reply, sizeof(*reply), MSG_NOSIGNAL) < 0) {
        if (errno != EINTR)
            return -errno;
    }
    return 0;
}

static void forget(struct stream *stream)
{
    pthread_mutex_lock(&lock);
    struct stream **link = &streams;
    while (*link != stream)
        link = &(*link)->next;
    *link = stream->next;
    pthread_mutex_unlock(&lock);
    free(stream);
}

static void *run(void *argument)
{
    struct stream *stream = argument;
    hf_turns_sit(&stream->seat);
    run_request(&stream->request, send_reply, stream);
    forget(stream);
    return NULL;
}

static void begin(const struct hf_driver_request *request)
{
    struct hf_driver_reply reply = {.id = request->id, .op = request->op};
    struct stream *stream = calloc(1, sizeof(*stream));
    int r = -ENOMEM;
    if (stream) {
        stream->request = *request;
        hf_pages_trim(&stream->request, sizeof(*request));
        pthread_mutex_lock(&lock);
        stream->next = streams;
        streams = stream;
        pthread_mutex_unlock(&lock);
        r = hf_turns_thread(run, stream, NULL);
    }
    if (r == 0)
        return;
    if (stream)
        forget(stream);
    hf_reply_fail(&reply, HF_DRV_FAILED, r, "cannot create a monitoring thread: %s", strerror(-r));
    (void)send(HF_CHILD_FD, &reply, sizeof(reply), MSG_NOSIGNAL | MSG_DONTWAIT);
}

static void end(uint64_t id)
{
    pthread_mutex_lock(&lock);
    for (struct stream *stream = streams; stream; stream = stream->next)
        if (stream->request.id == id)
            hf_turns_end(&stream->seat);
    pthread_mutex_unlock(&lock);
}

/* A thread that waits for a disk outlasts the others, and would keep the files of all disks open.
 */
static _Noreturn void leave(int status)
{
    (void)setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, 0});
    (void)hf_close_range(HF_CHILD_FD, ~0U, 0);
    _exit(status);
}

static void hear(void)
{
    static struct hf_driver_request request;
    ssize_t n = recv(HF_CHILD_FD, &request, sizeof(request), MSG_DONTWAIT);
    if (n == (ssize_t)sizeof(request))
        begin(&request);
    else if (n == (ssize_t)sizeof(request.id))
        end(request.id);
    else if (n >= 0 || (errno != EINTR && errno != EAGAIN))
        leave(0);
    hf_pages_trim(&request, sizeof(request));
}

_Noreturn void hf_shared_main(enum hf_driver_op kind, hf_pool_runner_fn runner)
{
    struct rlimit files;
    run_request = runner;
    (void)prctl(PR_SET_PDEATHSIG, SIGCONT); /* not killed: it sees the socket close, and leaves */
    (void)mallopt(M_ARENA_MAX, 1);
    if (getrlimit(RLIMIT_NOFILE, &files) == 0)
        (void)setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max});
    if (kind == HF_OP_HEARTBEAT)
        hf_heartbeat_hurry(); /* and so all its threads */
    struct pollfd wait[2] = {{.fd = HF_CHILD_FD, .events = POLLIN},
                             {.fd = hf_turns_open(), .events = POLLIN}};
    if (wait[1].fd < 0)
        leave(1);
    for (;;) {
        if (poll(wait, 2, -1) <= 0)
            continue;
        if (wait[1].revents)
            hf_turns_guard();
        if (wait[0].revents)
            hear();
    }
}
