/*
 * setup.c - `setup`: from an API token to a running route.
 *
 * The token and the certificates are tried under temporary names, so a setup that the cluster
 * rejects changes nothing. An existing guard.yaml is never rewritten.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/durable_file.h"
#include "base/file.h"
#include "base/json.h"
#include "cli/exits.h"
#include "guard/certificate.h"
#include "guard/guard.h"
#include "guard/haproxy.h"

#define HAPROXY "/usr/sbin/haproxy"
#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
#define CERTIFICATES_MAX (1U << 20)
#define TRIAL ".trial"
#define FETCHED "#from-token:"
#define FETCHED_LINE FETCHED " holdfast-guard setup replaces this file if it has this line.\n"

struct setup {
    struct hf_guard *guard;
    const struct hf_guard_options *options;
    char directory[PATH_MAX / 2];                 /* of guard.yaml */
    char token[PATH_MAX], certificates[PATH_MAX]; /* the temporary names */
    struct hf_strbuf yaml;                        /* empty if guard.yaml exists */
    bool replaces_certificates;
};

__attribute__((format(printf, 2, 3))) static int fail(int code, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)fputs("holdfast-guard: ", stderr);
    (void)vfprintf(stderr, format, arguments);
    (void)fputc('\n', stderr);
    va_end(arguments);
    return code;
}

static int store(const char *path, const char *text, mode_t mode)
{
    int r = hf_durable_file_write(path, text, strlen(text), mode);
    if (r < 0)
        return fail(r == -EACCES ? HF_EXIT_NOT_PERMITTED : HF_EXIT_REFUSED, "cannot write %s: %s",
                    path, strerror(-r));
    return HF_EXIT_OK;
}

static int copy(const char *from, const char *to, mode_t mode)
{
    static char text[CERTIFICATES_MAX];
    int r = hf_file_text(from, text, sizeof(text));
    return r < 0 ? fail(HF_EXIT_FILE, "cannot read %s: %s", from, strerror(-r))
                 : store(to, text, mode);
}

static bool only(const char *text, const char *characters)
{
    return text[0] && !text[strspn(text, characters)];
}

/* These texts go into YAML and a unit file without quoting. */
static int check_options(const struct hf_guard_options *o, bool exists)
{
    if (o->file[0] != '/' || o->state[0] != '/' || !only(o->file, PLAIN "/") ||
        !only(o->state, PLAIN "/"))
        return fail(HF_EXIT_USAGE,
                    "setup needs absolute paths of letters, digits and ._- for --file and --state");
    if (o->certificates && o->trust_nodes)
        return fail(HF_EXIT_USAGE, "choose either --certificates or --trust-nodes");
    if (exists && (o->instance || o->nodes || o->port))
        return fail(HF_EXIT_REFUSED,
                    "%s exists; edit 'routes' there, then run setup without an instance, --nodes "
                    "and --port",
                    o->file);
    if (exists)
        return HF_EXIT_OK;
    if (!o->instance || !o->nodes || !only(o->instance, PLAIN) || !only(o->nodes, PLAIN ",:[]"))
        return fail(HF_EXIT_USAGE, "setup needs an instance and the nodes, for example: setup "
                                   "orders --nodes 10.0.0.11,10.0.0.12,10.0.0.13");
    if (o->port &&
        (!only(o->port, "0123456789") || strtoul(o->port, NULL, 10) - 1 >= UINT16_MAX - 1))
        return fail(HF_EXIT_USAGE, "--port must be a number from 1 to 65534");
    return HF_EXIT_OK;
}

static void compose(struct setup *s, const char *cluster, unsigned long port, bool reads)
{
    hf_strbuf_clear(&s->yaml);
    hf_strbuf_addf(&s->yaml, "cluster: \"%s\"\nnodes: [\"", cluster);
    for (const char *at = s->options->nodes; *at; at++)
        hf_strbuf_addf(&s->yaml, *at == ',' ? "\"%c \"" : "%c", *at);
    hf_strbuf_addf(&s->yaml,
                   "\"]\ncertificates: %s/nodes.pem\ntoken_file: %s/token\nroutes:\n  \"%s\":\n    "
                   "write: 127.0.0.1:%lu\n",
                   s->directory, s->directory, s->options->instance, port);
    if (reads)
        hf_strbuf_addf(&s->yaml, "    read: 127.0.0.1:%lu\n", port + 1);
}

static int load(const struct setup *s)
{
    static struct hf_config_errors errors;
    struct hf_guard_settings *settings = &s->guard->settings;
    hf_guard_settings_release(settings);
    memset(settings, 0, sizeof(*settings));
    if (s->yaml.length ? hf_guard_settings_parse(s->options->file, s->yaml.data, s->yaml.length,
                                                 settings, &errors)
                       : hf_guard_settings_read(s->options->file, settings, &errors))
        return HF_EXIT_OK;
    return fail(HF_EXIT_FILE, "%s", errors.items[0].text);
}

/* A file that the administrator has written stays as it is. */
static bool may_replace(const char *path)
{
    static char text[CERTIFICATES_MAX];
    int r = hf_file_text(path, text, sizeof(text));
    return r == -ENOENT || (r >= 0 && strncmp(text, FETCHED, strlen(FETCHED)) == 0);
}

static int fetch_certificates(const struct setup *s, const char *pins)
{
    const struct hf_guard_settings *settings = &s->guard->settings;
    struct hf_strbuf HF_STRBUF_CLEANUP pem;
    struct hf_error error;
    hf_strbuf_init(&pem);
    hf_strbuf_add(&pem, pins[0] ? FETCHED_LINE : "");
    for (unsigned n = 0; n < settings->node_count; n++) {
        enum hf_guard_fetched fetched =
            hf_guard_certificate_fetch(settings->nodes[n], pins, &pem, &error);
        if (fetched != HF_FETCHED_TRUSTED)
            return fail(fetched == HF_FETCHED_UNKNOWN ? HF_EXIT_CHECK_FAILED : HF_EXIT_UNREACHABLE,
                        "%s", error.text);
    }
    return store(s->certificates, pem.data, 0644);
}

static int try_certificates(struct setup *s)
{
    const struct hf_guard_options *o = s->options;
    const char *present = s->guard->settings.certificates;
    struct hf_strbuf HF_STRBUF_CLEANUP pins;
    char token[HF_GUARD_TOKEN_MAX];
    hf_strbuf_init(&pins);
    if (hf_guard_token(s->token, token, NULL))
        hf_guard_token_pins(token, &pins);
    bool is_new = s->yaml.length > 0;
    bool fetches = o->trust_nodes || (pins.length && (is_new || may_replace(present)));
    s->replaces_certificates = o->certificates || fetches;
    if (o->certificates)
        return copy(o->certificates, s->certificates, 0644);
    if (fetches)
        return fetch_certificates(s, pins.data);
    if (is_new)
        return fail(HF_EXIT_USAGE,
                    "the token has no fingerprint of the nodes' certificates. Create it on a node "
                    "that runs Holdfast 0.4.0 or later, or use --certificates FILE, or "
                    "--trust-nodes to accept the certificates that the nodes present now");
    return copy(present, s->certificates, 0644);
}

static int try_token(const struct setup *s)
{
    char token[HF_GUARD_TOKEN_MAX] = "";
    if (isatty(STDIN_FILENO))
        (void)fputs("Paste the output of `holdfast web token --role view`: ", stderr);
    if (!fgets(token, sizeof(token), stdin))
        return fail(
            HF_EXIT_USAGE,
            "setup reads the output of `holdfast web token --role view` from standard input");
    return store(s->token, token, 0600);
}

/* Every node must answer: a mistake in one would otherwise show only during a failover. */
static int try_nodes(const struct setup *s, json_t **ret_routes)
{
    static struct hf_guard_settings trial;
    struct hf_guard_follow *f = &s->guard->follow;
    int code = HF_EXIT_OK;
    trial = s->guard->settings;
    memcpy(trial.token_file, s->token, sizeof(trial.token_file));
    memcpy(trial.certificates, s->certificates, sizeof(trial.certificates));
    if (s->yaml.length)
        trial.cluster[0] = '\0';
    f->settings = &trial;
    hf_guard_follow_begin(f);
    for (unsigned n = 0; n < trial.node_count; n++) {
        while (!f->nodes[n].answered)
            hf_guard_follow_wait(f, -1, HF_GUARD_NEVER);
        if (!f->nodes[n].trusted)
            code = fail(HF_EXIT_CHECK_FAILED, "cannot use node %s: %s", trial.nodes[n],
                        f->nodes[n].why_not.text);
    }
    *ret_routes = json_incref(f->routes);
    hf_guard_follow_end(f);
    return code;
}

static int try_routes(struct setup *s, const json_t *routes)
{
    const struct hf_guard_settings *settings = &s->guard->settings;
    struct hf_error error;
    for (unsigned r = 0; r < settings->route_count; r++)
        if (!hf_guard_route_check(&settings->routes[r], routes, &error))
            return fail(HF_EXIT_CHECK_FAILED, "%s", error.text);
    if (settings->route_count && access(HAPROXY, X_OK) < 0)
        return fail(HF_EXIT_CHECK_FAILED,
                    "cannot execute " HAPROXY "; install the package haproxy");
    if (!s->yaml.length)
        return HF_EXIT_OK;
    const json_t *offer =
        json_object_get(json_object_get(routes, "instances"), s->options->instance);
    if (!only(hf_json_text(routes, "cluster"), PLAIN))
        return fail(HF_EXIT_CHECK_FAILED, "the nodes report an invalid cluster name");
    compose(s, hf_json_text(routes, "cluster"),
            s->options->port ? strtoul(s->options->port, NULL, 10) : hf_json_count(offer, "port"),
            json_object_get(offer, "replicas") != NULL);
    return load(s);
}

static int try_ports(const struct hf_guard *guard)
{
    struct hf_error error;
    for (unsigned r = 0; r < guard->settings.route_count; r++)
        if (!hf_guard_ports_check(guard, &guard->settings.routes[r], &error))
            return fail(HF_EXIT_CHECK_FAILED, "%s", error.text);
    return HF_EXIT_OK;
}

static int systemctl(const char *verb, const char *unit)
{
    struct hf_error error;
    return hf_guard_systemctl_wait(verb, unit, &error)
               ? HF_EXIT_OK
               : fail(HF_EXIT_REFUSED, "systemctl %s %s failed: %s", verb, unit, error.text);
}

/* HAProxy has its own unit, so that connections outlast the guard and other uses of HAProxy on this
 * host are not affected. */
static int start_haproxy(const struct setup *s, const json_t *proxies)
{
    const char *state = s->options->state;
    char path[PATH_MAX];
    struct hf_strbuf HF_STRBUF_CLEANUP unit;
    hf_strbuf_init(&unit);
    (void)mkdir(state, 0700);
    int r = hf_guard_haproxy_save(state, proxies);
    if (r < 0)
        return fail(HF_EXIT_REFUSED, "cannot write %s/" HF_GUARD_HAPROXY_FILE ": %s", state,
                    strerror(-r));
    hf_strbuf_addf(&unit,
                   "# Written by holdfast-guard setup.\n"
                   "[Unit]\nDescription=HAProxy for the routes of holdfast-guard\n"
                   "Documentation=man:holdfast-guard(8)\nAfter=network.target\n"
                   "RequiresMountsFor=%s\nStartLimitIntervalSec=0\n\n"
                   "[Service]\nType=notify\n"
                   "ExecStart=" HAPROXY " -Ws -f %s/" HF_GUARD_HAPROXY_FILE
                   " -S %s/" HF_GUARD_HAPROXY_SOCKET ",mode,600\n"
                   "ExecReload=/bin/kill -USR2 $MAINPID\nKillMode=mixed\nSuccessExitStatus=143\n"
                   "Restart=always\nRestartSec=1s\n\n"
                   "[Install]\nWantedBy=multi-user.target\n",
                   state, state, state);
    (void)snprintf(path, sizeof(path), "%s/" HF_GUARD_HAPROXY_UNIT, s->directory);
    int code = store(path, unit.data, 0644);
    code = code ? code : systemctl("enable", path);
    return code ? code : systemctl("start", HF_GUARD_HAPROXY_UNIT);
}

static int install(const struct setup *s, const json_t *routes)
{
    const struct hf_guard_settings *settings = &s->guard->settings;
    json_auto_t *proxies = hf_guard_proxies(settings, routes);
    int code = copy(s->token, settings->token_file, 0600);
    if (!code && s->replaces_certificates)
        code = copy(s->certificates, settings->certificates, 0644);
    if (!code && s->yaml.length)
        code = store(s->options->file, s->yaml.data, 0644);
    if (!code && settings->route_count)
        code = start_haproxy(s, proxies);
    code = code ? code : systemctl("enable", "holdfast-guard.service");
    code = code ? code : systemctl("restart", "holdfast-guard.service");
    for (size_t p = 0; !code && p < json_array_size(proxies); p++) {
        struct hf_strbuf HF_STRBUF_CLEANUP text;
        hf_strbuf_init(&text);
        hf_guard_proxy_describe(json_array_get(proxies, p), &text);
        (void)printf("route %s: %s\n", hf_json_text(json_array_get(proxies, p), "name"), text.data);
    }
    return code;
}

int hf_guard_setup(struct hf_guard *guard)
{
    static struct setup s;
    const struct hf_guard_options *options = guard->options;
    json_auto_t *routes = NULL;
    bool exists = access(options->file, F_OK) == 0;
    int code = check_options(options, exists);
    if (code)
        return code;
    s.guard = guard;
    s.options = options;
    (void)snprintf(s.directory, sizeof(s.directory), "%.*s",
                   (int)(strrchr(options->file, '/') - options->file), options->file);
    (void)snprintf(s.token, sizeof(s.token), "%s/token" TRIAL, s.directory);
    (void)snprintf(s.certificates, sizeof(s.certificates), "%s/nodes.pem" TRIAL, s.directory);
    (void)mkdir(s.directory, 0755);
    hf_strbuf_init(&s.yaml);
    if (!exists)
        compose(&s, "unknown", 1, false); /* the nodes supply the name and the port */
    code = load(&s);
    code = code ? code : try_token(&s);
    code = code ? code : try_certificates(&s);
    code = code ? code : try_nodes(&s, &routes);
    code = code ? code : try_routes(&s, routes);
    code = code ? code : try_ports(guard);
    code = code ? code : install(&s, routes);
    (void)unlink(s.token);
    (void)unlink(s.certificates);
    hf_strbuf_release(&s.yaml);
    return code;
}
