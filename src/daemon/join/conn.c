/*
 * conn.c - the daemon's view of one joiner: its child process and the socketpair to it.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "daemon/join/child.h"
#include "daemon/join/impl.h"

/* Frees the connection if its child is gone and the daemon owes it no answer. */
void hf_join_conn_release(struct hf_join_conn *conn)
{
    if (!conn->ended)
        return;
    if (conn->asked && !conn->answered && !conn->server->freed)
        return;
    struct hf_join_server *server = conn->server;
    struct hf_join_conn **link = &server->conns;
    while (*link != conn)
        link = &(*link)->next;
    *link = conn->next;
    free(conn);
    hf_join_server_unref(server);
}

static void conn_ended(struct hf_join_conn *conn, int exit_status)
{
    conn->child = NULL;
    hf_join_server_conn_ended(conn->server, conn, exit_status);
    conn->ended = true;
}

static void child_exited(void *conn, int status, const struct hf_strbuf *out)
{
    (void)out;
    conn_ended(conn, status);
    hf_join_conn_release(conn);
}

void hf_join_conn_kill(struct hf_join_conn *conn)
{
    if (!conn->child)
        return;
    hf_uv_child_cancel(conn->child);
    conn_ended(conn, HF_JOIN_CHILD_BROKEN);
}

/* ---- answering ---- */

static void send_answer(struct hf_join_conn *conn, const struct hf_join_bundle *bundle,
                        const char *why, bool again)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_strbuf_add_bytes(&text, "\0\0\0\0", 4);
    if (bundle)
        hf_join_bundle_encode(bundle, &text);
    else
        hf_join_refusal_encode(why, again, &text);
    if (hf_strbuf_ok(&text) && text.length - 4 <= HF_JOIN_FRAME_MAX) {
        hf_big_put((uint8_t *)text.data, 4, text.length - 4);
        hf_uv_child_send(conn->child, text.data, text.length);
    } else {
        hf_uv_child_kill(conn->child);
    }
    explicit_bzero(text.data, text.length);
}

void hf_join_answer(struct hf_join_conn *conn, int rc, const struct hf_join_bundle *bundle,
                    const char *why)
{
    HF_ASSERT(conn->asked && !conn->answered);
    HF_ASSERT(rc < 0 || bundle);
    conn->answered = true;
    conn->accepted = rc >= 0;
    if (conn->child)
        send_answer(conn, rc < 0 ? NULL : bundle,
                    why ? why : "the cluster refused the join request", rc == -EAGAIN);
    hf_join_conn_release(conn);
}

/* ---- the request ---- */

/* Why the token cannot be used for this request, or NULL. The one who has it may fail, or be this
 * very joiner, whose connection before has not quite ended. */
static const char *token_trouble(const struct hf_join_conn *conn, int *ret_rc)
{
    const struct hf_join_server *server = conn->server;
    *ret_rc = server->users[conn->token] ? -EAGAIN : -EACCES;
    if (server->tokens[conn->token].id[0] == '\0')
        return "this join token has expired or was already used; create a new one with `holdfast "
               "token`";
    if (server->users[conn->token])
        return "this join token is being used by another node; create a separate token for each "
               "node with `holdfast token`";
    return NULL;
}

static void refuse(struct hf_join_conn *conn, int rc, const char *why)
{
    conn->asked = true;
    hf_join_answer(conn, rc, NULL, why);
}

static void take_request(struct hf_join_conn *conn, const char *text, size_t length)
{
    struct hf_error error = {""};
    int rc = 0;
    const char *why = token_trouble(conn, &rc);
    if (!why && hf_join_request_decode(text, length, &conn->request, &error) < 0)
        why = error.text;
    const char *node = conn->server->nodes[conn->token];
    if (!why && node[0] && strcmp(node, conn->request.name) != 0) {
        hf_error_set(&error,
                     "this join token is for the node %s, not for %s; the token is still valid.\n"
                     "  Join with --node %s, or create another token: holdfast node add %s",
                     node, conn->request.name, node, conn->request.name);
        why = error.text;
    }
    if (why) {
        refuse(conn, rc, why);
        return;
    }
    conn->asked = true;
    conn->server->users[conn->token] = conn;
    conn->server->callbacks.request(conn->server->user, conn, &conn->request);
}

/* The whole first frame is there: length, token, text. A child sends no second one. */
static size_t take_input(void *user, const char *input, size_t size)
{
    struct hf_join_conn *conn = user;
    const uint8_t *data = (const uint8_t *)input;
    if (conn->asked || size < 5)
        return 0;
    size_t length = hf_big_get(data, 4);
    if (length < 1 || length > HF_JOIN_FRAME_MAX + 1u || data[4] >= HF_JOIN_TOKENS_MAX) {
        hf_uv_child_kill(conn->child);
    } else if (size >= 4 + length) {
        conn->token = data[4];
        take_request(conn, input + 5, length - 1);
    }
    return 0; /* the frame keeps counting toward the output limit */
}

/* ---- life ---- */

static void note_peer(struct hf_join_conn *conn, int client)
{
    struct sockaddr_storage peer;
    socklen_t length = sizeof(peer);
    if (getpeername(client, (struct sockaddr *)&peer, &length) < 0 ||
        (peer.ss_family == AF_INET6
             ? uv_ip6_name((struct sockaddr_in6 *)&peer, conn->peer, sizeof(conn->peer))
             : uv_ip4_name((struct sockaddr_in *)&peer, conn->peer, sizeof(conn->peer))) < 0)
        (void)snprintf(conn->peer, sizeof(conn->peer), "an unknown address");
}

int hf_join_conn_new(struct hf_join_server *server, int client)
{
    struct hf_join_conn *conn = calloc(1, sizeof(*conn));
    if (!conn) {
        close(client);
        return -ENOMEM;
    }
    conn->server = server;
    conn->token = -1;
    note_peer(conn, client);
    const struct hf_uv_child_options options = {
        .spec = {.program = "/proc/self/exe",
                 .argv = HF_ARGV(HF_JOIN_CHILD_NAME),
                 .environment = HF_ARGV(NULL),
                 .user = conn,
                 .in = client,
                 .fd = HF_CHILD_STREAM,
                 .output_max = HF_JOIN_FRAME_MAX + 64u,
                 .flags = HF_CHILD_TIED | HF_CHILD_NO_SIGPIPE},
        .timeout_ms = HF_JOIN_TOTAL_MS,
        .output = take_input,
        .done = child_exited};
    int rc = hf_uv_child_start(server->loop, &options, &conn->child);
    close(client);
    if (rc < 0) {
        free(conn);
        return rc;
    }
    server->references++;
    conn->next = server->conns;
    server->conns = conn;
    server->child_count++;
    hf_uv_child_send(conn->child, server->tokens, sizeof(server->tokens));
    return 0;
}
