/* `systemctl`, as far as a cluster's tools need it, for nodes without systemd.
 *
 *     systemctl start|stop|restart|enable|disable|is-active|is-enabled|pid [--now] NAME...
 *     systemctl daemon-reload|reset-failed|list-jobs|reboot|poweroff
 *     systemctl show --property=LoadState|ActiveState|Result|MainPID|ControlGroup... NAME
 *     systemctl stop --no-block NAME
 *     systemctl kill --signal=KILL NAME
 *
 * Enabling is a marker file; the rest is asked of pid 1. Exit codes are those of the real one:
 * 0 done or active, 1 failed or disabled, 3 not active, 5 no such service. */
#include "node.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum { PROPERTIES_MAX = 8 };

struct options {
    bool now;
    bool quiet;
    bool no_block;
    const char *properties[PROPERTIES_MAX];
    int count;
};

/* Sends one request to pid 1; returns its code, *ret_text is the rest of the answer. */
static int request(const char *verb, const char *name, char *reply, size_t size, char **ret_text)
{
    struct sockaddr_un un = {.sun_family = AF_UNIX, .sun_path = LAB_CONTROL};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    *ret_text = NULL;
    if (fd < 0 || connect(fd, (struct sockaddr *)&un, sizeof un) < 0) {
        perror("systemctl: pid 1");
        return 1;
    }
    dprintf(fd, "%s %s\n", verb, name);

    ssize_t n = recv(fd, reply, size - 1, MSG_WAITALL);

    close(fd);
    reply[n > 0 ? n : 0] = 0;
    return n > 0 ? (int)strtol(reply, ret_text, 10) : 1;
}

static int ask(const char *verb, const char *name, const struct options *o)
{
    char reply[512];
    char *text;
    bool query = strncmp(verb, "is-", 3) == 0 || strcmp(verb, "pid") == 0;
    int code = request(verb, name, reply, sizeof reply, &text);

    if (query && !o->quiet)
        printf("%s", text && *text ? text + 1 : "unknown\n");
    else if (code != 0 && !o->quiet)
        fprintf(stderr, "systemctl: %s %s:%s", verb, name, text ? text : " no answer\n");
    return code;
}

static bool marker(const char *name, char *path, size_t size)
{
    snprintf(path, size, LAB_ENABLED "/%s", name);
    return access(path, F_OK) == 0;
}

static int enable(const char *name, bool on)
{
    char path[256];
    char service[256];

    snprintf(service, sizeof service, LAB_SERVICES "/%s", name);
    if (on && access(service, F_OK) < 0) {
        fprintf(stderr, "systemctl: enable %s: no such service\n", name);
        return 5;
    }
    if (on == marker(name, path, sizeof path))
        return 0;

    int r = on ? file_write(path, "") : unlink(path);

    mount_sync(LAB_ENABLED); /* it must survive a power cut */
    return r < 0;
}

/* Verbs without a name. */
static int ask_alone(const char *verb)
{
    static const char *const known[] = {"list-jobs", "reboot", "poweroff"};
    char reply[LAB_TEXT_MAX];
    char *text = NULL;

    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (strcmp(verb, known[i]) == 0) {
            int code = request(verb, "-", reply, sizeof reply, &text);

            fputs(text && *text ? text + 1 : "", stdout);
            return code;
        }
    return 0; /* daemon-reload */
}

/* As the real one prints them: NAME=value, one a line. */
static int show(const char *name, const struct options *o)
{
    char reply[512];
    char *text;
    char state[32] = "inactive", result[32] = "success";
    int pid = 0;
    int code = request("show", name, reply, sizeof reply, &text);

    if (code == 0)
        (void)sscanf(text, "%31s %d %31s", state, &pid, result);
    for (int i = 0; i < o->count; i++) {
        const char *property = o->properties[i];

        if (strcmp(property, "LoadState") == 0)
            printf("LoadState=%s\n", code == 0 ? "loaded" : "not-found");
        else if (strcmp(property, "ActiveState") == 0)
            printf("ActiveState=%s\n", state);
        else if (strcmp(property, "Result") == 0)
            printf("Result=%s\n", result);
        else if (strcmp(property, "MainPID") == 0)
            printf("MainPID=%d\n", pid);
        else if (strcmp(property, "ControlGroup") == 0)
            printf("ControlGroup=%s%s%s\n", pid ? "/system.slice/" : "", pid ? name : "",
                   pid ? ".service" : "");
    }
    return code == 0 || code == 5 ? 0 : code;
}

static int carry_out(const char *verb, const char *name, const struct options *o)
{
    char path[256];

    if (strcmp(verb, "show") == 0)
        return show(name, o);
    if (strcmp(verb, "reset-failed") == 0)
        return 0;
    if (strcmp(verb, "stop") == 0 && o->no_block)
        return ask("stop-soon", name, o);

    if (strcmp(verb, "enable") == 0 || strcmp(verb, "disable") == 0) {
        bool on = verb[0] == 'e';
        int code = enable(name, on);

        return code == 0 && o->now ? ask(on ? "start" : "stop", name, o) : code;
    }
    if (strcmp(verb, "is-enabled") == 0) {
        bool on = marker(name, path, sizeof path);

        if (!o->quiet)
            puts(on ? "enabled" : "disabled");
        return !on;
    }
    if (strcmp(verb, "try-restart") == 0)
        return ask("is-active", name, &(struct options){.quiet = true}) == 0
                   ? ask("restart", name, o)
                   : 0;
    return ask(verb, name, o);
}

int systemctl_main(int argc, char **argv)
{
    struct options o = {0};
    const char *verb = NULL;
    int worst = 0;
    bool named = false;

    for (int i = 1; i < argc; i++) {
        char name[64];

        if (strcmp(argv[i], "--now") == 0)
            o.now = true;
        else if (strcmp(argv[i], "-q") == 0 || strcmp(argv[i], "--quiet") == 0)
            o.quiet = true;
        else if (strcmp(argv[i], "--no-block") == 0)
            o.no_block = true;
        else if (strncmp(argv[i], "--property=", 11) == 0 && o.count < PROPERTIES_MAX)
            o.properties[o.count++] = argv[i] + 11;
        else if (argv[i][0] == '-')
            continue;
        else if (!verb)
            verb = argv[i];
        else {
            snprintf(name, sizeof name, "%s", argv[i]);

            char *dot = strstr(name, ".service");

            if (dot)
                *dot = 0;

            int code = carry_out(verb, name, &o);

            named = true;
            worst = code > worst ? code : worst;
        }
    }
    if (!verb)
        fprintf(stderr, "usage: systemctl VERB [--now] NAME...\n");
    if (verb && !named)
        worst = ask_alone(verb);
    return verb ? worst : 1;
}

/* `reboot`, `shutdown -r now`; all others switch it off. */
int power_main(const char *name, int argc, char **argv)
{
    bool again = strcmp(name, "reboot") == 0;

    for (int i = 1; i < argc; i++)
        again |= strcmp(argv[i], "-r") == 0 || strcmp(argv[i], "--reboot") == 0;
    return ask_alone(again ? "reboot" : "poweroff");
}
