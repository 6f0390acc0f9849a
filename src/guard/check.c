/* check.c - `check`: the file, and whether this computer and the cluster are as it says. */
#include <netdb.h>
#include <pwd.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/encoding.h"
#include "base/json.h"
#include "cli/exits.h"
#include "guard/guard.h"
#include "guard/proxies.h"

struct check {
    struct hf_guard *guard;
    json_t *findings;
    bool failed;
};

static void add(struct check *c, bool fails, unsigned line, const char *text)
{
    c->failed |= fails;
    (void)json_array_append_new(c->findings,
                                json_pack("{s:i, s:s, s:s}", "line", (int)line, "level",
                                          fails ? "error" : "warning", "text", text));
}

__attribute__((format(printf, 4, 5))) static void find(struct check *c, bool fails, unsigned line,
                                                       const char *format, ...)
{
    char what[HF_ERROR_TEXT_MAX], text[2 * HF_ERROR_TEXT_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(what, sizeof(what), format, arguments);
    va_end(arguments);
    (void)snprintf(text, sizeof(text), "%.900s:%u: %s%s", c->guard->options->file, line,
                   fails ? "" : "warning: ", what);
    hf_encoding_clean(text);
    add(c, fails, line, text);
}

/* The service is root without root's rights, and sees no home. */
static bool check_file(struct check *c, const char *path, unsigned line, mode_t not_for_others)
{
    struct stat file;
    if (stat(path, &file) < 0 || access(path, R_OK) < 0) {
        find(c, true, line, "cannot read %s: %s", path, strerror(errno));
        return false;
    }
    if (file.st_uid != geteuid() && file.st_uid != 0)
        find(c, true, line, "%s is owned by another user; fix it with chown root", path);
    if (file.st_mode & not_for_others)
        find(c, false, line, "%s is accessible to other users; fix it with chmod %s", path,
             not_for_others & S_IROTH ? "600" : "go-w");
    if (strncmp(path, "/home/", 6) == 0 || strncmp(path, "/root/", 6) == 0)
        find(c, false, line,
             "the holdfast-guard service cannot access %s; move the file to /etc/holdfast-guard",
             path);
    return true;
}

static void check_command(struct check *c, const struct hf_guard_rule *rule, const json_t *words)
{
    const char *program = json_string_value(json_array_get(words, 0));
    if (program && access(program, X_OK) < 0)
        find(c, true, rule->line, "%s: cannot execute %s: %s", rule->unit, program,
             strerror(errno));
}

static void check_unit(struct check *c, unsigned u, uint64_t *order)
{
    const struct hf_guard *g = c->guard;
    const struct hf_guard_rule *rule = &g->settings.rules[u];
    const struct hf_guard_facts *facts = &g->shown[u].facts;
    if (facts->state == HF_UNIT_MISSING)
        find(c, true, rule->line, "systemd has no unit %s", rule->unit);
    for (unsigned v = 0; v < u; v++)
        if (strcmp(g->shown[v].id, g->shown[u].id) == 0)
            find(c, true, rule->line, "%s is an alias of %s; remove one of them", rule->unit,
                 g->settings.rules[v].unit);
    if (rule->pauses && !rule->pause && facts->watchdog)
        find(c, true, rule->line,
             "%s sets WatchdogSec, so systemd would kill it while holdfast-guard keeps it frozen "
             "(paused); configure 'pause' and 'resume' commands, or use 'rule: recycle'",
             rule->unit);
    if (!hf_guard_order_add(order, g->settings.count, u, facts->after))
        find(c, false, rule->line,
             "%s: 'after' conflicts with the systemd unit order; holdfast-guard uses the order in "
             "'after'",
             rule->unit);
    check_command(c, rule, rule->pause);
    check_command(c, rule, rule->resume);
    if (rule->user[0] && strspn(rule->user, "0123456789") < strlen(rule->user) &&
        !getpwnam(rule->user))
        find(c, true, rule->line, "%s: user %s does not exist", rule->unit, rule->user);
}

static void check_units(struct check *c)
{
    const struct hf_guard_settings *s = &c->guard->settings;
    uint64_t order[HF_GUARD_UNITS_MAX] = {0};
    struct hf_error fault;
    if (!hf_guard_look(s, c->guard->shown, &fault)) {
        find(c, true, s->rules[0].line, "cannot query systemd: %s", fault.text);
        return;
    }
    for (unsigned u = 0; u < s->count; u++)
        (void)hf_guard_order_add(order, s->count, u, s->rules[u].after);
    for (unsigned u = 0; u < s->count; u++)
        check_unit(c, u, order);
}

static void check_status(struct check *c, const json_t *status)
{
    const struct hf_guard_settings *s = &c->guard->settings;
    const char *role = hf_json_text(json_object_get(status, "you"), "role");
    const json_t *instance = NULL;
    if (strcmp(role, "view") != 0)
        find(c, false, s->token_line,
             "the API token has the role %s; create a read-only token with: holdfast web token "
             "--role view",
             role);
    if (s->node_count == 1 && json_array_size(json_object_get(status, "nodes")) > 1)
        find(c, false, s->nodes_line,
             "only one node is listed, so holdfast-guard loses contact with the cluster if that "
             "node fails; add the others to 'nodes'");
    for (unsigned u = 0; u < s->count; u++)
        for (unsigned n = 0; n < s->rules[u].need_count; n++)
            if (hf_guard_serves(status, s->rules[u].needs[n], &instance) == HF_GUARD_UNKNOWN)
                find(c, true, s->rules[u].line, "%s: the cluster has no instance %s",
                     s->rules[u].unit, s->rules[u].needs[n]);
    struct hf_error fault;
    for (unsigned r = 0; r < s->route_count; r++)
        if (!hf_guard_route_check(&s->routes[r], c->guard->follow.routes, &fault))
            find(c, true, s->routes[r].line, "%s", fault.text);
}

static void check_cluster(struct check *c)
{
    const struct hf_guard_settings *s = &c->guard->settings;
    struct hf_guard_follow *f = &c->guard->follow;
    f->settings = s;
    hf_guard_follow_begin(f);
    for (unsigned n = 0; n < s->node_count; n++) {
        while (!f->nodes[n].answered)
            hf_guard_follow_wait(f, -1, HF_GUARD_NEVER);
        if (!f->nodes[n].trusted)
            find(c, true, s->nodes_line, "cannot use node %s: %s", s->nodes[n],
                 f->nodes[n].why_not.text);
    }
    if (f->status)
        check_status(c, f->status);
    hf_guard_follow_end(f);
}

/* Returns 0, or the error that HAProxy would get. listen is IP:port or [IP]:port. */
static int try_bind(const char *listen, const char *port)
{
    char host[HF_GUARD_TEXT_MAX];
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};
    struct addrinfo *address = NULL;
    const int on = 1;
    int brackets = listen[0] == '[';
    (void)snprintf(host, sizeof(host), "%.*s", (int)(port - listen) - 1 - 2 * brackets,
                   listen + brackets);
    if (getaddrinfo(host, port, &hints, &address) != 0)
        return 0;
    int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool bound = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0 &&
                 bind(fd, address->ai_addr, address->ai_addrlen) == 0;
    int r = bound ? 0 : -errno;
    if (fd >= 0)
        (void)close(fd);
    freeaddrinfo(address);
    return r;
}

static bool check_port(const struct hf_guard *g, const char *listen, struct hf_error *error)
{
    const char *colon = strrchr(listen, ':');
    int r = colon ? try_bind(listen, colon + 1) : 0;
    if (r == -EADDRINUSE && hf_guard_haproxy_lacks(g->options->state, colon + 1))
        hf_error_set(error, "another program is using %s; stop it, or choose another port", listen);
    else if (r == -EADDRNOTAVAIL)
        hf_error_set(error, "cannot listen on %s, because this host lacks that address", listen);
    else
        return true;
    return false;
}

bool hf_guard_ports_check(const struct hf_guard *guard, const struct hf_guard_route *route,
                          struct hf_error *error)
{
    return check_port(guard, route->write, error) && check_port(guard, route->read, error);
}

static void check_world(struct check *c)
{
    const struct hf_guard_settings *s = &c->guard->settings;
    char token[HF_GUARD_TOKEN_MAX];
    struct hf_error fault;
    (void)check_file(c, c->guard->options->file, 1, S_IWGRP | S_IWOTH);
    bool may_ask = check_file(c, s->certificates, s->certificates_line, S_IWGRP | S_IWOTH);
    bool has_token = hf_guard_token(s->token_file, token, &fault);
    if (has_token)
        (void)check_file(c, s->token_file, s->token_line, S_IRWXG | S_IRWXO);
    else
        find(c, true, s->token_line, "%s", fault.text);
    if (may_ask && has_token)
        check_cluster(c);
    for (unsigned r = 0; r < s->route_count; r++)
        if (!hf_guard_ports_check(c->guard, &s->routes[r], &fault))
            find(c, true, s->routes[r].line, "%s", fault.text);
    if (s->count)
        check_units(c);
}

static void show(const struct check *c)
{
    const struct hf_guard *g = c->guard;
    if (g->options->json) {
        json_t *all = json_pack("{s:b, s:O}", "ok", !c->failed, "findings", c->findings);
        if (json_dumpf(all, stdout, JSON_INDENT(2)) == 0)
            (void)putchar('\n');
        json_decref(all);
        return;
    }
    for (size_t i = 0; i < json_array_size(c->findings); i++)
        (void)printf("%s\n", hf_json_text(json_array_get(c->findings, i), "text"));
    if (!c->failed)
        (void)printf("%s is valid%s\n", g->options->file,
                     g->options->file_only ? "" : " and matches the cluster and the systemd units");
}

int hf_guard_check(struct hf_guard *g)
{
    static struct hf_config_errors errors;
    struct check c = {.guard = g, .findings = json_array()};
    bool sound = hf_guard_settings_read(g->options->file, &g->settings, &errors);
    for (unsigned e = 0; e < errors.count; e++)
        add(&c, true, errors.items[e].line, errors.items[e].text);
    if (errors.left_out)
        find(&c, true, errors.items[errors.count - 1].line, "and %u more", errors.left_out);
    if (sound && !g->options->file_only)
        check_world(&c);
    show(&c);
    json_decref(c.findings);
    return !sound ? HF_EXIT_FILE : c.failed ? HF_EXIT_CHECK_FAILED : HF_EXIT_OK;
}
