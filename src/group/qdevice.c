#include "group/qdevice.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "group/talk.h"

#define SERVICE "corosync-qdevice"
#define SOCKET_PATH "/run/corosync-qdevice/corosync-qdevice.sock"
#define LOOK_MS 1000
#define START_BEATS 5u      /* from one attempt to start it to the next; twice as long each time, */
#define START_BEATS_MAX 60u /* up to this */
#define RESTART_MS 1000u

struct hf_qdevice {
    uv_loop_t *loop;
    hf_qdevice_told_fn told;
    void *user;
    struct hf_talk talk;
    uv_timer_t restart;
    struct hf_qdevice_host host;
    bool stops; /* the service is to be stopped, once */
};

/* ---- what it says ---- */

/* Whether the text has the line "name: value", with any white space between the two. */
static bool has_line(const char *text, const char *name, const char *value)
{
    size_t length = strlen(name);
    for (const char *at = text; (at = strstr(at, name)) != NULL; at += length) {
        const char *found = at + length + strspn(at + length, " \t");
        if ((at == text || at[-1] == '\n') && strncmp(found, value, strlen(value)) == 0 &&
            found[strlen(value)] == '\n')
            return true;
    }
    return false;
}

void hf_qdevice_read(const char *text, const struct hf_qdevice_host *host,
                     struct hf_qdevice_seen *ret)
{
    char address[sizeof(host->name) + 8];
    (void)snprintf(address, sizeof(address), "%s:%u", host->name, host->port);
    ret->runs = has_line(text, "QNetd host:", address) &&
                has_line(text, "TLS:", host->tls ? "Required" : "Unsupported");
    ret->answers = ret->runs && has_line(text, "State:", "Connected");
    ret->votes = ret->answers && has_line(text, "Poll timer running:", "Yes (cast vote)");
}

/* ---- the process ---- */

static void ask(const struct hf_qdevice_host *host, struct hf_qdevice_seen *ret)
{
    static const char question[] = "status verbose \n";
    const struct timeval patience = {.tv_sec = 1};
    struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = SOCKET_PATH};
    char text[16384];
    size_t length = 0;
    ssize_t got = -1;
    *ret = (struct hf_qdevice_seen){0};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return;
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience));
    if (connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0 &&
        send(fd, question, sizeof(question) - 1, MSG_NOSIGNAL) > 0)
        while (length < sizeof(text) - 1 &&
               (got = recv(fd, text + length, sizeof(text) - 1 - length, 0)) > 0)
            length += (size_t)got;
    (void)close(fd);
    text[length] = '\0';
    if (got == 0)
        hf_qdevice_read(text, host, ret);
}

static void systemctl(const char *verb)
{
    const struct hf_child_spec spec = {.argv = HF_ARGV("systemctl", "--no-block", verb, SERVICE)};
    (void)hf_child_run(&spec, HF_CHILD_FOREVER, NULL);
}

static int run(void *user, int output)
{
    const struct hf_qdevice *qdevice = user;
    struct pollfd parent = {.fd = output, .events = POLLIN};
    if (!qdevice->host.name[0]) {
        systemctl("disable");
        systemctl("stop");
        return 0;
    }
    for (unsigned beat = 0, next = 1, wait = START_BEATS;; beat++) {
        struct hf_qdevice_seen seen;
        ask(&qdevice->host, &seen);
        if (seen.runs) {
            next = beat + START_BEATS; /* a busy one is left alone: it has the vote */
            wait = START_BEATS;
        } else if (beat >= next) {
            next = beat + wait;
            wait = wait * 2 > START_BEATS_MAX ? START_BEATS_MAX : wait * 2;
            systemctl("enable");
            systemctl("reset-failed");
            systemctl("restart");
        }
        if (send(output, &seen, sizeof(seen), MSG_NOSIGNAL) < 0 || poll(&parent, 1, LOOK_MS) > 0)
            return 0;
    }
}

/* ---- the daemon's side ---- */

static void start_due(uv_timer_t *timer);

static void heard(void *user)
{
    struct hf_qdevice *qdevice = user;
    struct hf_qdevice_seen seen;
    enum hf_talk_heard heard = hf_talk_take(&qdevice->talk, &seen, sizeof(seen));
    if (heard == HF_TALK_RECORD)
        qdevice->told(qdevice->user, &seen);
    else if (heard != HF_TALK_NOTHING)
        hf_talk_kill(&qdevice->talk);
}

static bool wants(const struct hf_qdevice *qdevice)
{
    return qdevice->host.name[0] || qdevice->stops;
}

static void gone(void *user, int result)
{
    struct hf_qdevice *qdevice = user;
    hf_talk_leave(&qdevice->talk);
    if (!qdevice->host.name[0] && result == 0)
        qdevice->stops = false;
    if (wants(qdevice))
        (void)uv_timer_start(&qdevice->restart, start_due, RESTART_MS, 0);
}

static int start_child(struct hf_qdevice *qdevice)
{
    const struct hf_talk_options options = {
        .run = run, .done = gone, .heard = heard, .user = qdevice, .name = "holdfast-host"};
    return hf_talk_begin(&qdevice->talk, qdevice->loop, &options);
}

static void start_due(uv_timer_t *timer)
{
    struct hf_qdevice *qdevice = timer->data;
    if (wants(qdevice) && !qdevice->talk.child && start_child(qdevice) < 0 && !qdevice->talk.child)
        (void)uv_timer_start(timer, start_due, RESTART_MS, 0);
}

void hf_qdevice_want(struct hf_qdevice *qdevice, const struct hf_qdevice_host *host)
{
    if (strcmp(host->name, qdevice->host.name) == 0 && host->port == qdevice->host.port &&
        host->tls == qdevice->host.tls)
        return;
    qdevice->stops = !host->name[0];
    qdevice->host = *host;
    if (qdevice->talk.child)
        hf_uv_child_kill(qdevice->talk.child); /* the next one is started when it is gone */
    else
        (void)uv_timer_start(&qdevice->restart, start_due, 0, 0);
}

int hf_qdevice_new(uv_loop_t *loop, hf_qdevice_told_fn told, void *user, struct hf_qdevice **ret)
{
    struct hf_qdevice *qdevice = calloc(1, sizeof(*qdevice));
    if (!qdevice)
        return -ENOMEM;
    qdevice->loop = loop;
    qdevice->told = told;
    qdevice->user = user;
    (void)uv_timer_init(loop, &qdevice->restart);
    qdevice->restart.data = qdevice;
    *ret = qdevice;
    return 0;
}

static void timer_closed(uv_handle_t *timer)
{
    free(timer->data);
}

void hf_qdevice_free(struct hf_qdevice *qdevice)
{
    if (!qdevice)
        return;
    hf_talk_cancel(&qdevice->talk);
    uv_close((uv_handle_t *)&qdevice->restart, timer_closed);
}
