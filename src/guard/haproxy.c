/*
 * haproxy.c - commands on HAProxy's master socket, and its configuration file.
 *
 * Normal sequence: list the processes; compare the servers of the current one with the proxies and
 * correct them; end the outdated sessions of old processes, which a reload leaves behind.
 * Failure modes: HAProxy is stopped, is reloading, hangs or rejects a command. The caller tries
 * again. Nothing is remembered, so it does not matter which of the two programs restarts.
 */
#include "guard/haproxy.h"

#include <poll.h>
#include <pwd.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/durable_file.h"
#include "base/file.h"
#include "base/json.h"

#define ANSWER_MS 2000U
#define PROBE_MS 100U
#define NOBODY 65534U
#define WORD_MAX 160U
#define SESSIONS_COLUMN 4U /* of "show stat" */
#define STATUS_COLUMN 17U

/* In HAProxy's answers to "show info" and "show proc". */
static const char description_label[] = "\ndescription: ";
static const char old_heading[] = "# old workers";

struct master {
    const char *directory;
    const json_t *proxies;
    struct hf_error *error;
};

static int send_command(int fd, const char *directory, const char *command)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    if (snprintf(address.sun_path, sizeof(address.sun_path), "%s/" HF_GUARD_HAPROXY_SOCKET,
                 directory) >= (int)sizeof(address.sun_path))
        return -ENAMETOOLONG;
    if (connect(fd, (const struct sockaddr *)&address, sizeof(address)) < 0 ||
        send(fd, command, strlen(command), MSG_NOSIGNAL) < 0 || shutdown(fd, SHUT_WR) < 0)
        return -errno;
    return 0;
}

static int exchange(int fd, const char *directory, const char *command, struct hf_strbuf *answer)
{
    uint64_t until_ms = hf_monotonic_ms() + ANSWER_MS;
    int r = send_command(fd, directory, command);
    if (r < 0)
        return r;
    while (hf_file_wait(fd, POLLIN, until_ms) > 0) {
        char bytes[4096];
        ssize_t count = read(fd, bytes, sizeof(bytes));
        if (count <= 0)
            return count < 0 ? -errno : 0;
        hf_strbuf_add_bytes(answer, bytes, (size_t)count);
    }
    return -ETIMEDOUT;
}

/* Initializes answer. */
__attribute__((format(printf, 3, 4))) static bool
ask(const struct master *master, struct hf_strbuf *answer, const char *format, ...)
{
    char command[4 * WORD_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(command, sizeof(command), format, arguments);
    va_end(arguments);
    hf_strbuf_init(answer);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    int r = fd < 0 ? -errno : exchange(fd, master->directory, command, answer);
    if (fd >= 0)
        (void)close(fd);
    if (r < 0)
        hf_error_set(master->error,
                     "HAProxy is not responding (%s); see systemctl status " HF_GUARD_HAPROXY_UNIT,
                     strerror(-r));
    return r == 0;
}

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return *line ? line + 1 : line;
}

/* Copies a column of a line whose columns are separated by commas. */
static const char *column(const char *line, unsigned index, char ret[static WORD_MAX])
{
    for (; index > 0; index--) {
        line += strcspn(line, ",\n");
        line += *line == ',';
    }
    (void)snprintf(ret, WORD_MAX, "%.*s", (int)strcspn(line, ",\n"), line);
    return ret;
}

/* Copies the word that follows key in a line, or "". */
static const char *after(const char *line, const char *key, char ret[static WORD_MAX])
{
    const char *at = memmem(line, strcspn(line, "\n"), key, strlen(key));
    at = at ? at + strlen(key) : "";
    (void)snprintf(ret, WORD_MAX, "%.*s", (int)strcspn(at, " \n"), at);
    return ret;
}

/* ---- The current process ---- */

/* In this order, so that no client whose session was ended can return to the same server. */
enum step { STEP_CLOSE, STEP_OPEN, STEP_END, STEPS };

static bool is_due(enum step step, const json_t *proxy, const char *server, const char *row)
{
    char text[WORD_MAX];
    bool closed = strncmp(column(row, STATUS_COLUMN, text), "MAINT", strlen("MAINT")) == 0;
    if (step == STEP_END)
        return hf_guard_proxy_ends(proxy, server) &&
               strcmp(column(row, SESSIONS_COLUMN, text), "0") != 0;
    if (hf_json_contains(json_object_get(proxy, "open"), server))
        return step == STEP_OPEN && closed;
    return step == STEP_CLOSE && !closed;
}

static bool correct(const struct master *master, long pid, enum step step, const char *row)
{
    static const char *const commands[STEPS] = {"disable", "enable", "shutdown sessions"};
    char name[WORD_MAX];
    char server[WORD_MAX];
    const json_t *proxy = hf_json_named(master->proxies, column(row, 0, name));
    if (!proxy || strcmp(column(row, 1, server), HF_GUARD_WAITING) == 0 ||
        !is_due(step, proxy, server, row))
        return true;
    struct hf_strbuf HF_STRBUF_CLEANUP answer;
    if (!ask(master, &answer, "@!%ld %s server %s/%s\n", pid, commands[step], name, server))
        return false;
    bool obeyed = !answer.data[strspn(answer.data, " \n")];
    if (!obeyed)
        hf_error_set(master->error, "HAProxy rejected `%s server %s/%s`: %.*s", commands[step],
                     name, server, (int)strcspn(answer.data, "\n"), answer.data);
    return obeyed;
}

static bool steer_current(const struct master *master, long pid, uint64_t *ret_stamp)
{
    struct hf_strbuf HF_STRBUF_CLEANUP rows;
    if (!ask(master, &rows, "@!%ld show stat -1 4 -1\n", pid))
        return false;
    for (unsigned step = 0; step < STEPS; step++)
        for (const char *row = rows.data; *row; row = next_line(row))
            if (!correct(master, pid, (enum step)step, row))
                return false;
    struct hf_strbuf HF_STRBUF_CLEANUP info;
    if (!ask(master, &info, "@!%ld show info\n", pid))
        return false;
    const char *description = strcasestr(info.data, description_label);
    if (description)
        *ret_stamp = strtoull(description + strlen(description_label), NULL, 10);
    return true;
}

/* ---- Old processes ---- */

/* The master keeps a command for a hung process even after its client has left, and accepts only
 * ten at a time. So each old process gets one probe, and nothing else until it has answered. */
static bool responds(const struct master *master, struct hf_guard_probe *probes, long pid)
{
    struct hf_guard_probe *probe = NULL;
    char command[WORD_MAX];
    for (struct hf_guard_probe *one = probes; one < probes + HF_GUARD_PROBES_MAX; one++) {
        if (one->pid && hf_file_wait(one->fd, POLLIN, 0) > 0) {
            (void)close(one->fd);
            one->pid = 0;
        }
        if (one->pid == pid)
            return false;
        probe = one->pid ? probe : one;
    }
    int fd = probe ? socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0) : -1;
    if (fd < 0)
        return false;
    (void)snprintf(command, sizeof(command), "@!%ld show info\n", pid);
    if (send_command(fd, master->directory, command) == 0 &&
        hf_file_wait(fd, POLLIN, hf_monotonic_ms() + PROBE_MS) <= 0) {
        *probe = (struct hf_guard_probe){pid, fd};
        return false;
    }
    (void)close(fd);
    return true;
}

/* An old process rejects commands for servers, so its sessions are ended one by one. It cannot open
 * a server either: a connection that waits there is ended, so that its client tries again. */
static bool steer_old(const struct master *master, struct hf_guard_probe *probes, long pid)
{
    if (!responds(master, probes, pid)) {
        hf_error_set(master->error,
                     "the old HAProxy process %ld is not responding, so its sessions cannot be "
                     "ended; if it hangs, kill it",
                     pid);
        return false;
    }
    struct hf_strbuf HF_STRBUF_CLEANUP sessions;
    if (!ask(master, &sessions, "@!%ld show sess\n", pid))
        return false;
    for (const char *line = sessions.data; *line; line = next_line(line)) {
        char word[WORD_MAX];
        const json_t *proxy = hf_json_named(master->proxies, after(line, " be=", word));
        bool waits = strcmp(after(line, " srv=", word), HF_GUARD_WAITING) == 0;
        if (!proxy || !(waits || hf_guard_proxy_ends(proxy, word)))
            continue;
        struct hf_strbuf HF_STRBUF_CLEANUP answer;
        if (!ask(master, &answer, "@!%ld shutdown session %.*s\n", pid,
                 (int)strspn(line, "0123456789abcdefx"), line))
            return false;
    }
    return true;
}

bool hf_guard_haproxy_steer(const char *directory, const json_t *proxies,
                            struct hf_guard_probe probes[static HF_GUARD_PROBES_MAX],
                            uint64_t *ret_stamp, struct hf_error *error)
{
    const struct master master = {directory, proxies, error};
    struct hf_strbuf HF_STRBUF_CLEANUP processes;
    *ret_stamp = 0;
    if (!ask(&master, &processes, "show proc\n"))
        return false;
    bool old = false;
    bool done = true;
    for (const char *line = processes.data; *line; line = next_line(line)) {
        char *rest = NULL;
        long pid = strtol(line, &rest, 10);
        old |= strncmp(line, old_heading, strlen(old_heading)) == 0;
        if (pid > 0 && strncmp(rest + strspn(rest, " "), "worker", strlen("worker")) == 0)
            done &= old ? steer_old(&master, probes, pid) : steer_current(&master, pid, ret_stamp);
    }
    return done;
}

bool hf_guard_haproxy_lacks(const char *directory, const char *port)
{
    char column_end[WORD_MAX];
    struct hf_strbuf HF_STRBUF_CLEANUP rows;
    hf_strbuf_init(&rows);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return false;
    int r = exchange(fd, directory, "@1 show stat -1 8 -1\n", &rows);
    (void)close(fd);
    (void)snprintf(column_end, sizeof(column_end), ":%.8s,", port);
    return r == -ENOENT || r == -ECONNREFUSED || (r == 0 && !strstr(rows.data, column_end));
}

void hf_guard_haproxy_reload(const char *directory)
{
    struct hf_strbuf HF_STRBUF_CLEANUP answer;
    (void)ask(&(struct master){.directory = directory}, &answer, "reload\n");
}

/* ---- The file ---- */

static bool has_text(const char *path, const struct hf_strbuf *text)
{
    char *present = malloc(text->length + 2);
    bool same = present && hf_file_text(path, present, text->length + 2) >= 0 &&
                strcmp(present, text->data) == 0;
    free(present);
    return same;
}

int hf_guard_haproxy_save(const char *directory, const json_t *proxies)
{
    char path[PATH_MAX];
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    const struct passwd *user = getpwnam("haproxy");
    hf_strbuf_init(&text);
    hf_guard_proxies_file(proxies, user ? user->pw_uid : NOBODY, user ? user->pw_gid : NOBODY,
                          &text);
    (void)snprintf(path, sizeof(path), "%.4000s/" HF_GUARD_HAPROXY_FILE, directory);
    if (!hf_strbuf_ok(&text))
        return -ENOMEM;
    if (has_text(path, &text))
        return 0;
    int r = hf_durable_file_write(path, text.data, text.length, 0600);
    return r < 0 ? r : 1;
}
