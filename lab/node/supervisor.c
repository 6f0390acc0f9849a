/* pid 1 after the boot: reaps what dies, keeps services alive, answers `systemctl`.
 *
 * The request on the control socket is one line, "VERB NAME"; the answer one line, "CODE TEXT".
 * A stop is answered when the service has ended. On the way down each service is stopped before the
 * one that it comes after, then the power goes. Failures: pid 1 must not end, so every error is an
 * answer to the client, and the loop goes on. */
#include "node.h"

#include <dirent.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/reboot.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

enum { SERVICES_MAX = 128 };

static struct service services[SERVICES_MAX];
static int service_count;
static const char *way_down; /* reboot, poweroff; NULL: it stays up */

static struct service *find(const char *name)
{
    for (int i = 0; i < service_count; i++)
        if (strcmp(services[i].name, name) == 0)
            return &services[i];
    return NULL;
}

/* The service of this name; its definition is read again while it does not run. */
static int find_or_load(const char *name, struct service **ret)
{
    struct service *s = find(name);
    int r = 0;

    if (!s && service_count == SERVICES_MAX)
        return -ENOSPC;
    if (!s || s->state == SERVICE_INACTIVE || s->state == SERVICE_FAILED)
        r = service_load(s ? s : &services[service_count], name);
    if (r == 0 && !s)
        s = &services[service_count++];
    *ret = s;
    return r;
}

static void answer(int client, int code, const char *text)
{
    dprintf(client, "%d %s\n", code, text);
    close(client);
}

static void wait_for_stop(struct service *s, int client)
{
    if (s->waiters == (int)(sizeof s->waiter / sizeof *s->waiter)) {
        answer(client, 1, "too many clients wait for this service");
        return;
    }
    s->waiter[s->waiters++] = client;
}

static void verb_start(struct service *s, int client)
{
    int r = service_start(s);

    answer(client, r < 0, r < 0 ? strerror(-r) : "");
}

static void verb_stop(struct service *s, int client, bool again)
{
    bool running = s->state == SERVICE_ACTIVE || s->state == SERVICE_STOPPING;

    if (!running && again) {
        s->state = SERVICE_INACTIVE;
        verb_start(s, client);
        return;
    }
    s->again = again;
    wait_for_stop(s, client);
    service_stop(s);
}

static void verb_show(const struct service *s, int client)
{
    char text[64];

    snprintf(text, sizeof text, "%s %d %s", service_state_name(s->state), s->pid,
             s->state == SERVICE_FAILED ? "exit-code" : "success");
    answer(client, 0, text);
}

/* As systemd's `list-jobs` has them: what is stopping, and where the node goes. */
static void list_jobs(int client)
{
    char text[1024];
    int n = 0;

    for (int i = 0; i < service_count && n < (int)sizeof text - 128; i++)
        if (services[i].state == SERVICE_STOPPING)
            n += snprintf(text + n, sizeof text - (size_t)n, "%d %s.service %s running\n", i + 1,
                          services[i].name, services[i].again ? "restart" : "stop");
    if (way_down)
        snprintf(text + n, sizeof text - (size_t)n, "%d %s.target start waiting\n",
                 SERVICES_MAX + 1, way_down);
    answer(client, 0, n || way_down ? text : "");
}

/* What the node itself needs runs until the power goes. */
static bool is_needed(const struct service *s)
{
    static const char *const needed[] = {"lab-agent", "iscsid", "lab-storage", "udevd",
                                         "multipathd"};

    for (size_t i = 0; i < sizeof needed / sizeof *needed; i++)
        if (strcmp(s->name, needed[i]) == 0)
            return true;
    return false;
}

static bool has_follower(const struct service *s)
{
    for (int i = 0; i < service_count; i++)
        if (services[i].state != SERVICE_INACTIVE && services[i].state != SERVICE_FAILED &&
            strcmp(services[i].after, s->name) == 0)
            return true;
    return false;
}

static void go_down(void)
{
    bool left = false;

    for (int i = 0; i < service_count; i++) {
        struct service *s = &services[i];
        bool runs = s->state != SERVICE_INACTIVE && s->state != SERVICE_FAILED && !is_needed(s);

        s->again = false;
        left |= runs;
        if (runs && !has_follower(s))
            service_stop(s);
    }
    if (left)
        return;
    mounts_sync();
    if (strcmp(way_down, "poweroff") == 0)
        fence_self();
    reboot(RB_POWER_OFF); /* the lab boots a node that ends by itself again */
}

static void carry_out(const char *verb, const char *name, int client)
{
    struct service *s = NULL;
    int r = 0;

    if (strcmp(verb, "list-jobs") == 0) {
        list_jobs(client);
        return;
    }
    if (strcmp(verb, "reboot") == 0 || strcmp(verb, "poweroff") == 0) {
        way_down = verb[0] == 'r' ? "reboot" : "poweroff";
        answer(client, 0, "");
        return;
    }
    r = find_or_load(name, &s);
    if (r < 0)
        answer(client, 5, r == -ENOENT ? "no such service" : strerror(-r));
    else if (strcmp(verb, "start") == 0)
        verb_start(s, client);
    else if (strcmp(verb, "stop") == 0)
        verb_stop(s, client, false);
    else if (strcmp(verb, "restart") == 0)
        verb_stop(s, client, true);
    else if (strcmp(verb, "stop-soon") == 0) {
        service_stop(s);
        answer(client, 0, "");
    } else if (strcmp(verb, "kill") == 0) {
        service_kill(s);
        answer(client, 0, "");
    } else if (strcmp(verb, "show") == 0)
        verb_show(s, client);
    else if (strcmp(verb, "is-active") == 0)
        answer(client, s->state == SERVICE_ACTIVE ? 0 : 3, service_state_name(s->state));
    else if (strcmp(verb, "pid") == 0) {
        char text[32];

        snprintf(text, sizeof text, "%d", s->pid);
        answer(client, 0, text);
    } else
        answer(client, 1, "unknown verb");
}

static void serve(int listener)
{
    char line[256];
    char verb[64], name[64];
    int client = accept4(listener, NULL, NULL, SOCK_CLOEXEC);

    if (client < 0)
        return;

    ssize_t n = recv(client, line, sizeof line - 1, 0);

    line[n > 0 ? n : 0] = 0;
    if (sscanf(line, "%63s %63s", verb, name) != 2)
        answer(client, 1, "bad request");
    else
        carry_out(verb, name, client);
}

static void reap(void)
{
    int status;
    pid_t pid;

    while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
        for (int i = 0; i < service_count; i++)
            if (services[i].pid == pid)
                service_exited(&services[i], status);
}

/* A service whose predecessor is enabled too comes after it. */
static void start_at_boot(const char *name, int depth)
{
    struct service *s = NULL;
    char enabled[256];

    snprintf(enabled, sizeof enabled, LAB_ENABLED "/%s", name);
    if (depth > SERVICES_MAX || access(enabled, F_OK) < 0 || find_or_load(name, &s) < 0)
        return;
    if (s->after[0])
        start_at_boot(s->after, depth + 1);

    int r = service_start(s);

    if (r < 0)
        note("service %s: %s", name, strerror(-r));
}

static void start_enabled(void)
{
    DIR *folder = opendir(LAB_ENABLED);
    struct dirent *entry;

    while (folder && (entry = readdir(folder)))
        if (entry->d_name[0] != '.')
            start_at_boot(entry->d_name, 0);
    if (folder)
        closedir(folder);
}

static int listen_on(const char *path)
{
    struct sockaddr_un un = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    snprintf(un.sun_path, sizeof un.sun_path, "%s", path);
    if (bind(fd, (struct sockaddr *)&un, sizeof un) < 0 || listen(fd, 16) < 0)
        note("control socket: %s", strerror(errno));
    return fd;
}

static int next_timeout_ms(void)
{
    int64_t now = now_ms();
    int64_t least = -1;

    for (int i = 0; i < service_count; i++) {
        int64_t left = services[i].deadline_ms - now;

        if (services[i].deadline_ms == 0)
            continue;
        left = left < 0 ? 0 : left;
        least = least < 0 || left < least ? left : least;
    }
    return (int)least;
}

int supervisor_run(void)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGCHLD);
    sigprocmask(SIG_BLOCK, &set, NULL);
    signal(SIGPIPE, SIG_IGN);

    int signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    int listener = listen_on(LAB_CONTROL);

    start_enabled();
    for (;;) {
        struct pollfd p[] = {{.fd = signals, .events = POLLIN}, {.fd = listener, .events = POLLIN}};
        struct signalfd_siginfo info;

        (void)poll(p, 2, next_timeout_ms());
        while (read(signals, &info, sizeof info) > 0)
            continue;
        reap();
        if (p[1].revents & POLLIN)
            serve(listener);
        for (int i = 0; i < service_count; i++)
            service_tick(&services[i]);
        if (way_down)
            go_down();
    }
}
