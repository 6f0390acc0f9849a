#include "cli/control_client.h"

#include <errno.h>
#include <poll.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/encoding.h"
#include "base/json.h"
#include "cli/result.h"
#include "daemon/control/verbs.h"

#define DEFAULT_SOCKET "/run/holdfast/control.sock"
#define REPLY_MAX (64u << 20)
#define FOR_EVER UINT64_MAX

struct client {
    int fd;
    uint64_t until_ms; /* of hf_monotonic_ms, or FOR_EVER */
    char *buffer;
    size_t length, room, searched;
    struct hf_error *error;
    bool sent, accepted;
};

static const char *socket_path(void)
{
    const char *path = getenv("HOLDFAST_SOCKET");
    return path && path[0] ? path : DEFAULT_SOCKET;
}

static int unreachable(struct client *client, const char *path, int cause)
{
    if (cause == ENOENT)
        hf_error_set(client->error,
                     "holdfastd is not running on this node: %s does not exist.\n"
                     "  If this node is in a cluster: systemctl start holdfastd; journalctl -u "
                     "holdfastd -n 50\n"
                     "  To set up this node: holdfast init (first node) or holdfast join "
                     "(additional nodes).",
                     path);
    else if (cause == ECONNREFUSED)
        hf_error_set(
            client->error,
            "holdfastd is not running on this node: the connection to %s was refused.\n"
            "  To find the cause: systemctl status holdfastd; journalctl -u holdfastd -n 50\n"
            "  Instances on this node keep running. You can run holdfast commands on another node.",
            path);
    else
        hf_error_set(client->error, "cannot connect to holdfastd at %s: %s", path, strerror(cause));
    return HF_CLIENT_UNREACHABLE;
}

/* The daemon learns from the name of this end for whom root asks
 * (docs/reference/control-protocol.md). */
static void name_caller(int fd)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const char *caller = geteuid() == 0 ? getenv("SUDO_USER") : NULL;
    if (!caller || !caller[0])
        return;
    int length = snprintf(address.sun_path + 1, sizeof(address.sun_path) - 1,
                          "holdfast-for %d %.64s", (int)getpid(), caller);
    (void)bind(fd, (struct sockaddr *)&address,
               (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)length));
}

static int open_socket(struct client *client)
{
    const char *path = socket_path();
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    if (strlen(path) >= sizeof(address.sun_path))
        return unreachable(client, path, ENAMETOOLONG);
    (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
    client->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (client->fd < 0)
        return -errno;
    name_caller(client->fd);
    if (client->until_ms != FOR_EVER) { /* bounds connect: it waits while others fill the backlog */
        int left = hf_left_ms(client->until_ms);
        struct timeval wait = {.tv_sec = left / 1000,
                               .tv_usec = left > 0 ? left % 1000 * 1000 : 1000};
        (void)setsockopt(client->fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof(wait));
    }
    if (connect(client->fd, (struct sockaddr *)&address, sizeof(address)) == 0)
        return 0;
    if (errno != EAGAIN)
        return unreachable(client, path, errno);
    hf_error_set(client->error,
                 "holdfastd is not accepting connections at %s and may be hung.\n"
                 "  To find the cause: systemctl status holdfastd; journalctl -u holdfastd -n 50",
                 path);
    return HF_CLIENT_TIMED_OUT;
}

/* Waits for the socket. Returns 0, HF_CLIENT_TIMED_OUT or a negative errno. */
static int wait_for(struct client *client, short events)
{
    for (;;) {
        struct pollfd ask = {.fd = client->fd, .events = events};
        int r = poll(&ask, 1, hf_left_ms(client->until_ms));
        if (r > 0)
            return 0;
        if (r < 0 && errno != EINTR)
            return -errno;
        if (hf_left_ms(client->until_ms) == 0) {
            hf_error_set(client->error, "timed out waiting for a reply from holdfastd.\n"
                                        "  The request may still take effect. Check holdfast "
                                        "status and journalctl -u holdfastd -n 50");
            return HF_CLIENT_TIMED_OUT;
        }
    }
}

/* A daemon that refuses may close before it has read all: its answer is still there to be read. */
static int send_request(struct client *client, const json_t *request)
{
    char *text = json_dumps(request, JSON_COMPACT);
    if (!text)
        return -ENOMEM;
    size_t length = strlen(text);
    text[length] = '\n'; /* in place of the NUL: only the length counts from here */
    int r = 0;
    for (size_t sent = 0; r == 0 && sent <= length;) {
        ssize_t n = send(client->fd, text + sent, length + 1 - sent, MSG_NOSIGNAL | MSG_DONTWAIT);
        if (n > 0)
            sent += (size_t)n;
        else if (errno == EAGAIN)
            r = wait_for(client, POLLOUT);
        else if (errno != EINTR)
            break;
    }
    free(text);
    return r;
}

static int broken(struct client *client)
{
    hf_error_set(client->error,
                 "holdfastd closed the connection without replying.\n"
                 "  To find the cause: systemctl status holdfastd; journalctl -u holdfastd -n 50");
    return HF_CLIENT_BROKEN;
}

static int read_more(struct client *client)
{
    if (client->length + 65536 > client->room) {
        size_t room = client->room * 2 + 65536;
        char *buffer = room > REPLY_MAX * 2u ? NULL : realloc(client->buffer, room);
        if (!buffer)
            return -ENOMEM;
        client->buffer = buffer;
        client->room = room;
    }
    int r = wait_for(client, POLLIN);
    if (r != 0)
        return r;
    ssize_t n = recv(client->fd, client->buffer + client->length, client->room - client->length, 0);
    if (n <= 0)
        return n < 0 && errno == EINTR ? 0 : broken(client);
    client->length += (size_t)n;
    return 0;
}

/* The next line as JSON. */
static int next_line(struct client *client, json_t **ret)
{
    char *end = NULL;
    while (!(end = client->length > client->searched
                       ? memchr(client->buffer + client->searched, '\n',
                                client->length - client->searched)
                       : NULL)) {
        client->searched = client->length;
        int r = read_more(client);
        if (r != 0)
            return r;
    }
    size_t length = (size_t)(end - client->buffer);
    hf_encoding_clean_json(client->buffer, length); /* other nodes have said some of it */
    *ret = json_loadb(client->buffer, length, 0, NULL);
    client->length -= length + 1;
    memmove(client->buffer, end + 1, client->length);
    client->searched = 0;
    if (json_is_object(*ret))
        return 0;
    json_decref(*ret);
    hf_error_set(client->error, "invalid reply: the process listening on %s is not holdfastd",
                 socket_path());
    return HF_CLIENT_BROKEN;
}

/* Under holdfast-web it asks for a person. *ret_refusal: the session is not good, else NULL. */
static int show_session(struct client *client, json_t **ret_refusal)
{
    const char *session = getenv("HOLDFAST_SESSION");
    json_t *line = NULL;
    if (!session)
        return 0;
    json_t *request = json_pack("{s:s, s:s}", "verb", "session", "token", session);
    int r = request ? send_request(client, request) : -EINVAL;
    json_decref(request);
    if (r == 0)
        r = next_line(client, &line);
    if (r == 0 && hf_json_bool(line, "ok"))
        json_decref(line);
    else if (r == 0)
        *ret_refusal = line;
    return r;
}

static int converse(struct client *client, const json_t *request, hf_client_line on_line,
                    void *user, json_t **ret_reply)
{
    json_t *refusal = NULL;
    int r = open_socket(client);
    if (r == 0)
        r = show_session(client, &refusal);
    if (refusal) {
        *ret_reply = refusal;
        return 0;
    }
    if (r == 0)
        r = send_request(client, request);
    client->sent = r == 0;
    while (r == 0) {
        json_t *line = NULL;
        r = next_line(client, &line);
        if (r != 0)
            break;
        if (json_object_get(line, "ok")) {
            *ret_reply = line;
            return 0;
        }
        client->accepted |= hf_json_is(line, "event", "accepted");
        if (on_line && !on_line(user, line))
            r = HF_CLIENT_STOPPED;
        json_decref(line);
    }
    return r;
}

/* A request without a reply counts as a change, because it may still take effect. */
static bool made_change(const struct client *client, const json_t *request, const json_t *reply)
{
    const struct hf_control_verb_row *row = hf_control_verb_find(hf_json_text(request, "verb"));
    if (!row || !client->sent || hf_json_bool(request, "dry_run"))
        return false;
    ptrdiff_t verb = row - hf_control_verbs;
    if (row->effect == HF_VERB_READS || verb == HF_CONTROL_SUBSCRIBE || verb == HF_CONTROL_FACTS ||
        verb == HF_CONTROL_TRIAL || verb == HF_CONTROL_TEST_ALERTS || verb == HF_CONTROL_BACKUP_JOB)
        return false;
    if (hf_json_bool(reply, "ok"))
        return !json_is_false(json_object_get(json_object_get(reply, "data"), "changed"));
    return !reply || client->accepted ||
           hf_json_is(json_object_get(reply, "error"), "code", "timed-out");
}

int hf_control_stream(const json_t *request, int wait_ms, hf_client_line on_line, void *user,
                      json_t **ret_reply, struct hf_error *error)
{
    struct client client = {.fd = -1, .error = error};
    client.until_ms = wait_ms < 0 ? FOR_EVER : hf_monotonic_ms() + (uint64_t)wait_ms;
    int r = converse(&client, request, on_line, user, ret_reply);
    if (made_change(&client, request, r == 0 ? *ret_reply : NULL))
        hf_result_changed();
    if (r < 0)
        hf_error_set(error, "cannot communicate with holdfastd: %s", strerror(-r));
    if (client.fd >= 0)
        (void)close(client.fd);
    free(client.buffer);
    return r;
}

int hf_control_call(const json_t *request, json_t **ret_reply, struct hf_error *error)
{
    return hf_control_stream(request, HF_CLIENT_WAIT_MS, NULL, NULL, ret_reply, error);
}
