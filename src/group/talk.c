#include "group/talk.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"

static void readable(uv_poll_t *ear, int status, int events)
{
    struct hf_talk *talk = ear->data;
    (void)status;
    (void)events;
    talk->options.heard(talk->options.user);
}

static int listen_to(struct hf_talk *talk, uv_loop_t *loop, int fd)
{
    uv_poll_t *ear = malloc(sizeof(*ear));
    int rc = ear ? uv_poll_init(loop, ear, fd) : -ENOMEM;
    if (rc < 0) {
        free(ear);
        (void)close(fd);
        return rc;
    }
    ear->data = talk;
    talk->ear = ear;
    talk->fd = fd;
    return uv_poll_start(ear, UV_READABLE | UV_DISCONNECT, readable);
}

static void child_gone(void *user, int result, const struct hf_strbuf *out)
{
    struct hf_talk *talk = user;
    (void)out;
    talk->child = NULL;
    talk->options.done(talk->options.user, result);
}

static int child_run(void *user, int output)
{
    const struct hf_talk *talk = user;
    return talk->options.run(talk->options.user, output);
}

int hf_talk_begin(struct hf_talk *talk, uv_loop_t *loop, const struct hf_talk_options *options)
{
    int ends[2];
    HF_ASSERT(!talk->child && !talk->ear);
    talk->options = *options;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return -errno;
    const struct hf_uv_child_options child = {.spec = {.run = child_run,
                                                       .user = talk,
                                                       .name = options->name,
                                                       .fd = ends[1],
                                                       .flags = HF_CHILD_TIED},
                                              .done = child_gone};
    int rc = hf_uv_child_start(loop, &child, &talk->child);
    (void)close(ends[1]);
    if (rc == 0)
        return listen_to(talk, loop, ends[0]);
    (void)close(ends[0]);
    return rc;
}

enum hf_talk_heard hf_talk_take(const struct hf_talk *talk, void *record, size_t size)
{
    HF_ASSERT(talk->ear); /* else the descriptor may be somebody else's */
    ssize_t got = recv(talk->fd, record, size, MSG_DONTWAIT | MSG_TRUNC);
    if (got < 0 && (errno == EAGAIN || errno == EINTR))
        return HF_TALK_NOTHING;
    if (got <= 0)
        return HF_TALK_END;
    return got == (ssize_t)size ? HF_TALK_RECORD : HF_TALK_WRONG;
}

void hf_talk_say(const struct hf_talk *talk, const void *record, size_t size)
{
    if (talk->ear)
        (void)send(talk->fd, record, size, MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void ear_closed(uv_handle_t *ear)
{
    free(ear);
}

void hf_talk_leave(struct hf_talk *talk)
{
    if (!talk->ear)
        return;
    uv_close((uv_handle_t *)talk->ear, ear_closed);
    talk->ear = NULL;
    (void)close(talk->fd);
}

void hf_talk_kill(struct hf_talk *talk)
{
    hf_talk_leave(talk);
    hf_uv_child_kill(talk->child);
}

void hf_talk_cancel(struct hf_talk *talk)
{
    hf_talk_leave(talk);
    hf_uv_child_abandon(talk->child);
    talk->child = NULL;
}
