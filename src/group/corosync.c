/*
 * corosync.c - the group's life: probing, connecting, losing the connection, sending.
 *
 * Happy path: a child process finds that corosync answers; this process connects, joins the group,
 * calls up, and from then on only reads what is ready. Failure modes: corosync not running or
 * hanging at the start -> down with the reason, tried again every 100 ms; connection lost (corosync
 * killed, stopped) -> all handles closed, queue dropped, down, tried again; corosync takes no
 * message for a while (it synchronises, its buffers are full) -> queued, tried again every 5 ms.
 *
 * Which links are up is asked for by a process of its own (links.h), while connected.
 *
 * At most WINDOW own messages are with corosync at a time. That bounds what libqb may have to write
 * to the socket of a corosync that hangs, where it would spin.
 */
#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/assert.h"
#include "group/corosync_private.h"
#include "group/leftovers.h"

#define RECONNECT_MS 100
#define RETRY_MS 5
#define PROBE_TIMEOUT_MS 2000
#define WINDOW 64u
#define LINKS_START_MS 1000 /* a new connection has better things to do first */
#define LINKS_SILENT_MS 6000
#define DISPATCH_MAX 64 /* events handled before the loop gets its turn */

static void rest(struct hf_group *group, const char *why);

/* ---- connecting ---- */

/* True: something listens, or it cannot be said cheaply. Spares a fork while corosync is off. */
static bool corosync_listens(void)
{
    if (access("/etc/libqb/force-filesystem-sockets", F_OK) == 0)
        return true;
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    memcpy(address.sun_path + 1, "cpg", 3);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return true;
    int rc = connect(fd, (struct sockaddr *)&address, sizeof(address));
    bool listens = rc == 0 || errno != ECONNREFUSED;
    if (rc == 0)
        hf_group_corosync_rank(fd);
    close(fd);
    return listens;
}

static int probe_run(void *user, int output)
{
    (void)user;
    (void)output;
    hf_leftovers_remove(HF_LEFTOVERS_FOLDER, (int)getppid());
    return hf_group_cpg_probe() < 0 || hf_group_quorum_probe() < 0;
}

static void poll_closed(uv_handle_t *handle)
{
    free(handle);
}

static int poll_open(struct hf_group *group, int slot, int fd, uv_poll_cb ready)
{
    uv_poll_t *poll = calloc(1, sizeof(*poll));
    if (!poll)
        return -ENOMEM;
    HF_ASSERT(!group->polls[slot]);
    poll->data = group;
    int rc = uv_poll_init(group->loop, poll, fd);
    if (rc < 0) {
        free(poll);
        return rc;
    }
    group->polls[slot] = poll;
    return uv_poll_start(poll, UV_READABLE | UV_DISCONNECT, ready);
}

static void disconnect(struct hf_group *group)
{
    for (size_t i = 0; i < sizeof(group->polls) / sizeof(group->polls[0]); i++) {
        if (!group->polls[i])
            continue;
        uv_poll_stop(group->polls[i]);
        uv_close((uv_handle_t *)group->polls[i], poll_closed);
        group->polls[i] = NULL;
    }
    hf_group_cpg_close(group);
    hf_group_quorum_close(group);
    hf_send_queue_clear(&group->queue);
    uv_timer_stop(&group->retry);
    group->failure = NULL;
    group->unreturned = 0;
}

/* ---- sending ---- */

void hf_group_fail(struct hf_group *group, const char *why)
{
    if (!group->failure)
        group->failure = why;
}

static void pump(struct hf_group *group);

static void retry_due(uv_timer_t *timer)
{
    struct hf_group *group = timer->data;
    pump(group);
    if (group->failure)
        rest(group, group->failure);
}

/* Sends what waits, as far as corosync takes it. */
static void pump(struct hf_group *group)
{
    while (group->queue.first && group->unreturned < WINDOW && !group->failure) {
        struct hf_send_item *item = group->queue.first;
        cs_error_t error = hf_group_cpg_send(group, item->data, item->length);
        if (error == CS_ERR_TRY_AGAIN)
            break;
        if (error != CS_OK) {
            hf_group_fail(group, "corosync refused a message");
            break;
        }
        HF_ASSERT(group->unreturned <= WINDOW);
        hf_send_queue_pop(&group->queue);
    }
    if (group->queue.first && !group->failure)
        uv_timer_start(&group->retry, retry_due, RETRY_MS, 0);
    else
        uv_timer_stop(&group->retry);
}

static void failure_due(uv_timer_t *timer)
{
    struct hf_group *group = timer->data;
    if (group->failure)
        rest(group, group->failure);
}

int hf_group_send(struct hf_group *group, const void *data, size_t length)
{
    if (group->state != HF_GROUP_UP)
        return -ENOTCONN;
    if (length > HF_GROUP_MESSAGE_MAX)
        return -EMSGSIZE;
    if (group->failure)
        return -EPIPE;
    int rc = hf_send_queue_push(&group->queue, data, length);
    if (rc < 0)
        return rc;
    pump(group);
    if (!group->failure)
        return 0;
    uv_timer_start(&group->reconnect, failure_due, 0, 0);
    return -EPIPE;
}

/* ---- dispatching ---- */

typedef cs_error_t (*dispatch_fn)(uint64_t handle, cs_dispatch_flags_t flags);

static void dispatch(uv_poll_t *poll, int status, uint64_t handle, dispatch_fn one)
{
    struct hf_group *group = poll->data;
    if (status < 0)
        hf_group_fail(group, "the connection to corosync failed");
    for (int i = 0; i < DISPATCH_MAX && !group->failure; i++) {
        cs_error_t error = one(handle, CS_DISPATCH_ONE_NONBLOCKING);
        if (error == CS_ERR_TRY_AGAIN)
            break;
        if (error != CS_OK)
            hf_group_fail(group, "lost the connection to corosync, which exited or was stopped");
    }
    if (!group->failure)
        pump(group);
    if (group->failure)
        rest(group, group->failure);
}

static void cpg_ready(uv_poll_t *poll, int status, int events)
{
    if (events & UV_DISCONNECT)
        status = -ECONNRESET;
    dispatch(poll, status, ((struct hf_group *)poll->data)->cpg, cpg_dispatch);
}

static void quorum_ready(uv_poll_t *poll, int status, int events)
{
    if (events & UV_DISCONNECT)
        status = -ECONNRESET;
    dispatch(poll, status, ((struct hf_group *)poll->data)->quorum, quorum_dispatch);
}

static void votes_ready(uv_poll_t *poll, int status, int events)
{
    if (events & UV_DISCONNECT)
        status = -ECONNRESET;
    dispatch(poll, status, ((struct hf_group *)poll->data)->votequorum, votequorum_dispatch);
}

static int watch(struct hf_group *group, const char **why)
{
    int fds[3] = {-1, -1, -1};
    *why = "out of memory or file descriptors while connecting to corosync";
    if (cpg_fd_get(group->cpg, &fds[0]) != CS_OK ||
        quorum_fd_get(group->quorum, &fds[1]) != CS_OK ||
        votequorum_fd_get(group->votequorum, &fds[2]) != CS_OK)
        return -1;
    if (poll_open(group, 0, fds[0], cpg_ready) < 0 ||
        poll_open(group, 1, fds[1], quorum_ready) < 0 ||
        poll_open(group, 2, fds[2], votes_ready) < 0)
        return -1;
    return 0;
}

static int connect_all(struct hf_group *group, const char **why)
{
    if (hf_group_cpg_open(group, why) < 0 || hf_group_quorum_open(group, why) < 0 ||
        watch(group, why) < 0 || hf_group_quorum_track(group, why) < 0)
        return -1;
    return hf_group_cpg_join(group, why);
}

/* ---- states ---- */

static void probe_done(void *user, int result, const struct hf_strbuf *out)
{
    struct hf_group *group = user;
    (void)out;
    HF_ASSERT(group->state == HF_GROUP_PROBING);
    group->probe = NULL;
    const char *why = "corosync is running but is not accepting connections yet";
    if (result == -ETIMEDOUT)
        why = "corosync is not responding: the connection attempt timed out";
    if (result != 0 || connect_all(group, &why) < 0) {
        rest(group, why);
        return;
    }
    group->state = HF_GROUP_UP;
    group->told_down = NULL;
    group->calling++;
    group->callbacks.up(group->user, group->node);
    group->calling--;
    hf_links_start(group->links);
}

static void reconnect_due(uv_timer_t *timer)
{
    struct hf_group *group = timer->data;
    HF_ASSERT(group->state == HF_GROUP_RESTING && !group->probe);
    if (!corosync_listens()) {
        rest(group, "corosync is not running");
        return;
    }
    const struct hf_uv_child_options options = {
        .spec = {.run = probe_run, .user = group, .name = "holdfast-probe", .flags = HF_CHILD_TIED},
        .done = probe_done,
        .timeout_ms = PROBE_TIMEOUT_MS,
    };
    if (hf_uv_child_start(group->loop, &options, &group->probe) < 0) {
        rest(group, "cannot fork a process to test the connection to corosync");
        return;
    }
    group->state = HF_GROUP_PROBING;
}

/* Not connected: tells why (once for each reason), and tries again later. */
static void rest(struct hf_group *group, const char *why)
{
    HF_ASSERT(group->calling == 0);
    disconnect(group);
    hf_links_stop(group->links);
    group->state = HF_GROUP_RESTING;
    uv_timer_start(&group->reconnect, reconnect_due, RECONNECT_MS, 0);
    if (group->told_down && strcmp(group->told_down, why) == 0)
        return;
    group->told_down = why;
    group->calling++;
    group->callbacks.down(group->user, why);
    group->calling--;
}

/* ---- life ---- */

static void links_told(void *user, const struct hf_group_links *links, const char *why)
{
    struct hf_group *group = user;
    group->calling++;
    group->callbacks.links(group->user, links, why);
    group->calling--;
}

static int links_new(struct hf_group *group)
{
    const struct hf_links_options options = {
        .run = hf_group_links_run,
        .told = links_told,
        .user = group,
        .start_ms = LINKS_START_MS,
        .silent_ms = LINKS_SILENT_MS,
    };
    return hf_links_new(group->loop, &options, &group->links);
}

int hf_group_new(uv_loop_t *loop, const struct hf_group_callbacks *callbacks, void *user,
                 struct hf_group **ret)
{
    HF_ASSERT(callbacks->up && callbacks->down && callbacks->membership && callbacks->quorum &&
              callbacks->message && callbacks->links && callbacks->reloaded);
    struct hf_group *group = calloc(1, sizeof(*group));
    if (!group)
        return -ENOMEM;
    group->loop = loop;
    group->callbacks = *callbacks;
    group->user = user;
    group->queue.bytes_max = HF_GROUP_QUEUE_BYTES_MAX;
    int rc = links_new(group);
    if (rc < 0) {
        free(group);
        return rc;
    }
    uv_timer_init(loop, &group->reconnect);
    uv_timer_init(loop, &group->retry);
    group->reconnect.data = group;
    group->retry.data = group;
    uv_timer_start(&group->reconnect, reconnect_due, 0, 0);
    *ret = group;
    return 0;
}

static void timer_closed(uv_handle_t *handle)
{
    struct hf_group *group = handle->data;
    HF_ASSERT(group->closing > 0);
    if (--group->closing == 0)
        free(group);
}

void hf_group_free(struct hf_group *group)
{
    if (!group)
        return;
    HF_ASSERT(group->calling == 0);
    hf_uv_child_abandon(group->probe);
    hf_uv_child_abandon(group->reload);
    hf_links_free(group->links);
    disconnect(group);
    group->closing = 2;
    uv_close((uv_handle_t *)&group->reconnect, timer_closed);
    uv_close((uv_handle_t *)&group->retry, timer_closed);
}
