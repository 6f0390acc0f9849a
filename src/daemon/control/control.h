/*
 * control.h - the Unix socket on which programs, holdfast first, talk to this node's daemon.
 *
 * Line-delimited JSON, one object a line; docs/reference/control-protocol.md describes it. The
 * socket is open to all, so that the refusal is ours and says what to do: root, the daemon's own
 * user and who has a role (roles.h) may connect; the kernel names the peer. Group look-ups may ask
 * a directory service, so they run in a thread, one at a time, and never hold up the loop.
 *
 * Everything is bounded: connections, the size of a request, the time without a request, the bytes
 * and the time that a reader may lag. One request at a time is handled per connection; its
 * handler answers it now or later, with any number of lines, the last of them marked.
 *
 * Connections are named by numbers that are never used twice: replying to one that has gone does
 * nothing.
 */
#ifndef HF_DAEMON_CONTROL_H
#define HF_DAEMON_CONTROL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include <jansson.h>
#include <uv.h>

#include "base/error.h"
#include "daemon/control/roles.h"

#define HF_CONTROL_SOCKET "/run/holdfast/control.sock"

struct hf_control;

/* request is valid during the call only. Exactly one reply with last set must follow, at once or
 * later, unless the connection closes before. */
typedef void (*hf_control_handler)(void *user, uint64_t connection, const json_t *request);

/* The connection has gone; forget what was to be sent to it. */
typedef void (*hf_control_closed)(void *user, uint64_t connection);

/* Zero or NULL: the default. */
struct hf_control_options {
    const char *path;
    const char *group; /* administers, unless the file of roles names it */
    const char *roles;
    const char *node;           /* this one's name, for refusals */
    hf_control_handler handler; /* must be given */
    hf_control_closed closed;
    void *user;
    size_t request_max;       /* bytes of a line; 4 MiB */
    size_t queue_max;         /* bytes a reader may lag; 8 MiB */
    uint32_t idle_ms;         /* without a complete request; 60 s */
    uint32_t stall_ms;        /* without taking any waiting byte; 20 s */
    uint32_t connections_max; /* of all users but root, who may have 16 more; 64 */
    uint32_t each_max;        /* of one of them; 24 */
};

/* Listens. Returns 0 or a negative errno with a text: -EADDRINUSE when another daemon serves
 * the socket. A socket file that nobody serves is replaced. */
int hf_control_new(uv_loop_t *loop, const struct hf_control_options *options,
                   struct hf_control **ret, struct hf_error *error);

/* Stops listening, drops every connection (closed is called for each) and frees itself as the loop
 * goes on; removes the socket file. NULL is fine. */
void hf_control_free(struct hf_control *control);

/* Sends one line; takes over message (NULL: an internal error is told instead). last: the request
 * is answered and the next one is handled. Returns false when the connection has gone. */
bool hf_control_reply(struct hf_control *control, uint64_t connection, json_t *message, bool last);

/* Who is at the other end. Returns false when the connection has gone. */
bool hf_control_peer(const struct hf_control *control, uint64_t connection, uid_t *ret_uid);

/* The name of that user; "" when the connection has gone. Valid while it lasts. */
const char *hf_control_user(const struct hf_control *control, uint64_t connection);

/* Its name in the user database; "" when it has none, is a session's, or has gone. */
const char *hf_control_account(const struct hf_control *control, uint64_t connection);

/* Answers the request in hand, now or later: from then on the connection is that person's, with the
 * role that the account has on this node, and not more than most. Without any it is closed. */
void hf_control_become(struct hf_control *control, uint64_t connection, const char *account,
                       const char *name, enum hf_user_role most);

/* Answers the request in hand with an error, and takes no other. */
void hf_control_refuse(struct hf_control *control, uint64_t connection, const char *code,
                       const char *text, const char *hint);

/* What it may; HF_ROLE_NONE when the connection has gone. */
enum hf_user_role hf_control_role(const struct hf_control *control, uint64_t connection);

/* Its process; 0 = not known. */
pid_t hf_control_pid(const struct hf_control *control, uint64_t connection);

#endif
