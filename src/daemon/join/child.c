#include "daemon/join/child.h"

#include <errno.h>
#include <grp.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/child.h"
#include "base/clock.h"
#include "daemon/join/tls.h"
#include "daemon/join/wire.h"

#define CLIENT_FD STDIN_FILENO
#define DAEMON_FD HF_CHILD_FD
#define NOBODY 65534

/* Writes a frame to the daemon, with an optional byte in front. The daemon reads always. */
static int tell_daemon(int fd, int token, const struct hf_strbuf *text)
{
    size_t length = text->length + 1;
    uint8_t head[5];
    hf_big_put(head, 4, length);
    head[4] = (uint8_t)token;
    if (write(fd, head, sizeof(head)) != (ssize_t)sizeof(head))
        return -EPIPE;
    for (size_t at = 0; at < text->length;) {
        ssize_t done = write(fd, text->data + at, text->length - at);
        if (done <= 0)
            return -EPIPE;
        at += (size_t)done;
    }
    return 0;
}

static int read_daemon(int fd, void *data, size_t length, uint64_t deadline)
{
    char *at = data;
    while (length > 0) {
        struct pollfd poller = {.fd = fd, .events = POLLIN};
        int left = hf_left_ms(deadline);
        if (left == 0 || poll(&poller, 1, left) == 0)
            return -ETIMEDOUT;
        ssize_t done = read(fd, at, length);
        if (done <= 0)
            return -EPIPE;
        at += done;
        length -= (size_t)done;
    }
    return 0;
}

static int hear_daemon(int fd, struct hf_strbuf *out, uint64_t deadline)
{
    uint8_t head[4];
    int rc = read_daemon(fd, head, sizeof(head), deadline);
    uint32_t length = (uint32_t)hf_big_get(head, sizeof(head));
    while (rc == 0 && length > 0) {
        char piece[4096];
        uint32_t part = length < sizeof(piece) ? length : (uint32_t)sizeof(piece);
        rc = read_daemon(fd, piece, part, deadline);
        if (rc == 0)
            hf_strbuf_add_bytes(out, piece, part);
        length -= part;
    }
    return rc;
}

/* Request to the daemon, its answer to the joiner, the joiner's confirmation. */
static int relay(struct hf_join_tls *tls, struct hf_strbuf *text)
{
    int rc = hf_join_tls_receive(tls, text, hf_monotonic_ms() + HF_JOIN_REQUEST_MS);
    if (rc == 0)
        rc = tell_daemon(DAEMON_FD, tls->token, text);
    hf_strbuf_clear(text);
    if (rc == 0)
        rc = hear_daemon(DAEMON_FD, text, hf_monotonic_ms() + HF_JOIN_ANSWER_MS);
    if (rc == 0)
        rc =
            hf_join_tls_send(tls, text->data, text->length, hf_monotonic_ms() + HF_JOIN_REQUEST_MS);
    hf_strbuf_clear(text);
    if (rc == 0)
        rc = hf_join_tls_receive(tls, text, hf_monotonic_ms() + HF_JOIN_CONFIRM_MS);
    return rc == 0 && hf_join_done_decode(text->data, text->length) ? HF_JOIN_CHILD_DONE
                                                                    : HF_JOIN_CHILD_BROKEN;
}

static int talk(const struct hf_join_token *tokens, unsigned token_count)
{
    struct hf_join_tls tls;
    struct hf_strbuf text;
    hf_strbuf_init(&text);
    int rc = hf_join_tls_server(&tls, CLIENT_FD, tokens, token_count,
                                hf_monotonic_ms() + HF_JOIN_HANDSHAKE_MS);
    int result = HF_JOIN_CHILD_BROKEN;
    if (rc == 0)
        result = relay(&tls, &text);
    else if (rc == -EACCES || rc == -EPROTO)
        result = HF_JOIN_CHILD_DENIED;
    hf_join_tls_close(&tls);
    hf_strbuf_release(&text);
    return result;
}

/* Others who are nobody cannot look into it, and it can start nothing. */
static bool become_nobody(void)
{
    pid_t parent = getppid();
    if (geteuid() == 0 && (setgroups(0, NULL) < 0 || setresgid(NOBODY, NOBODY, NOBODY) < 0 ||
                           setresuid(NOBODY, NOBODY, NOBODY) < 0))
        return false;
    return prctl(PR_SET_DUMPABLE, 0) == 0 && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
           setrlimit(RLIMIT_NPROC, &(struct rlimit){0}) == 0 && chdir("/") == 0 &&
           prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent;
}

void hf_join_child_main(const char *name)
{
    struct hf_join_token tokens[HF_JOIN_TOKENS_MAX];
    if (!name || strcmp(name, HF_JOIN_CHILD_NAME) != 0)
        return;
    (void)prctl(PR_SET_NAME, HF_JOIN_CHILD_NAME);
    if (!become_nobody() ||
        read_daemon(DAEMON_FD, tokens, sizeof(tokens), hf_monotonic_ms() + HF_JOIN_REQUEST_MS) < 0)
        _exit(HF_JOIN_CHILD_BROKEN);
    _exit(talk(tokens, HF_JOIN_TOKENS_MAX));
}
