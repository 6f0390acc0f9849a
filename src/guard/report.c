/* report.c - `status`: the guard that runs keeps it in a file; without one, the memory tells. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/durable_file.h"
#include "base/encoding.h"
#include "base/json.h"
#include "cli/exits.h"
#include "guard/guard.h"
#include "guard/proxies.h"

static const char *path_of(const struct hf_guard_options *options, const char *name,
                           char ret[static PATH_MAX])
{
    (void)snprintf(ret, PATH_MAX, "%.4000s/%.32s", options->run, name);
    return ret;
}

int hf_guard_lock(const struct hf_guard_options *options)
{
    char path[PATH_MAX];
    if (mkdir(options->run, 0700) < 0 && errno != EEXIST)
        return -errno;
    int fd = open(path_of(options, "lock", path), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return -errno;
    if (fcntl(fd, F_OFD_SETLK, &(struct flock){.l_type = F_WRLCK}) < 0) {
        (void)close(fd);
        return -EAGAIN;
    }
    (void)unlink(path_of(options, "status.json", path));
    return fd;
}

static bool runs(const struct hf_guard_options *options)
{
    char path[PATH_MAX];
    struct flock lock = {.l_type = F_WRLCK};
    int fd = open(path_of(options, "lock", path), O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool held = fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    (void)close(fd);
    return held;
}

static json_t *unit_json(const struct hf_guard *g, unsigned u)
{
    const struct hf_guard_unit *unit = &g->world.units[u];
    const struct hf_guard_rule *rule = &g->settings.rules[u];
    const struct hf_guard_work *work = &g->work[u];
    uint64_t stamp = unit->debt.stamp;
    const char *state = unit->debt.hold != HF_HOLD_NONE
                            ? unit->debt.by_command ? "paused" : "frozen"
                        : unit->aim >= HF_GUARD_FIRST_STAMP && stamp != unit->aim ? "returning"
                        : stamp == HF_GUARD_DOWN                                  ? "waiting"
                                                                                  : "free";
    return json_pack("{s:s, s:s?, s:s, s:s?, s:I}", "name", rule->unit, "rule",
                     !rule->need_count ? NULL
                     : rule->pauses    ? "pause"
                                       : "recycle",
                     "state", state, "last", work->last[0] ? work->last : NULL, "last_ms",
                     (json_int_t)work->last_ms);
}

static void add_instances(const struct hf_guard *g, const struct hf_guard_rule *rule, json_t *list)
{
    for (unsigned n = 0; n < rule->need_count; n++) {
        const json_t *one = NULL;
        uint64_t stamp = hf_guard_serves(g->follow.status, rule->needs[n], &one);
        if (!hf_json_named(list, rule->needs[n]))
            (void)json_array_append_new(
                list, json_pack("{s:s, s:b, s:s, s:O?}", "name", rule->needs[n], "serves",
                                stamp >= HF_GUARD_FIRST_STAMP, "phase",
                                one ? hf_json_text(one, "phase") : "no such instance", "owner",
                                json_object_get(one, "owner")));
    }
}

static json_t *routes_json(const struct hf_guard *g)
{
    json_t *routes = json_array();
    for (size_t p = 0; p < json_array_size(g->routing.proxies); p++) {
        const json_t *proxy = json_array_get(g->routing.proxies, p);
        (void)json_array_append_new(
            routes, json_pack("{s:s, s:s, s:O, s:b}", "name", hf_json_text(proxy, "name"), "listen",
                              hf_json_text(proxy, "listen"), "open", json_object_get(proxy, "open"),
                              "applied", g->routing.applied));
    }
    return routes;
}

static json_t *status_json(const struct hf_guard *g, bool running)
{
    const struct hf_guard_settings *s = &g->settings;
    json_t *nodes = json_array(), *instances = json_array(), *units = json_array();
    json_t *troubles = json_array();
    bool trusted = g->world.trusted && !g->world.ending;
    for (unsigned n = 0; n < s->node_count; n++) {
        const struct hf_guard_node *node = &g->follow.nodes[n];
        const char *why = node->answered ? node->why_not.text : "the node has not responded yet";
        (void)json_array_append_new(nodes, json_pack("{s:s, s:b, s:s?}", "name", s->nodes[n],
                                                     "trusted", node->trusted, "why_not",
                                                     node->trusted ? NULL : why));
    }
    for (unsigned u = 0; u < s->count; u++) {
        (void)json_array_append_new(units, unit_json(g, u));
        if (trusted)
            add_instances(g, &s->rules[u], instances);
    }
    for (const char *const *about = (const char *const[]){"memory", "systemd", "routes", NULL};
         *about; about++)
        if (hf_json_text(g->said, *about)[0])
            (void)json_array_append_new(
                troubles, json_sprintf("%s: %s", *about, hf_json_text(g->said, *about)));
    return json_pack("{s:b, s:s?, s:b, s:o, s:o, s:o, s:o, s:o}", "running", running, "cluster",
                     s->cluster[0] ? s->cluster : NULL, "trusted", trusted, "nodes", nodes,
                     "instances", instances, "units", units, "troubles", troubles, "routes",
                     routes_json(g));
}

int hf_guard_publish(struct hf_guard *g)
{
    char path[PATH_MAX];
    json_auto_t *status = status_json(g, true);
    if (json_equal(status, g->published))
        return 0;
    char *text = json_dumps(status, 0);
    if (!text)
        return -ENOMEM;
    const struct hf_durable_file file = {
        .data = text, .length = strlen(text), .sync = HF_FSYNC_NONE};
    int r = hf_durable_file_write_at(AT_FDCWD, path_of(g->options, "status.json", path), &file);
    free(text);
    json_decref(g->published);
    g->published = r == 0 ? json_incref(status) : NULL;
    return r;
}

static void show_unit(const json_t *one)
{
    char when[32] = "";
    struct tm parts;
    time_t last = (time_t)(hf_json_int(one, "last_ms") / 1000);
    if (last && localtime_r(&last, &parts))
        (void)strftime(when, sizeof(when), "; %F %T ", &parts);
    (void)printf("unit %s: %s%s%s\n", hf_json_text(one, "name"), hf_json_text(one, "state"), when,
                 hf_json_text(one, "last"));
}

static void show(const json_t *status)
{
    size_t at;
    const json_t *one;
    if (!hf_json_bool(status, "running"))
        (void)printf("holdfast-guard is not running; see systemctl status holdfast-guard\n");
    else
        (void)printf("cluster %s: %s\n", hf_json_text(status, "cluster"),
                     hf_json_bool(status, "trusted")
                         ? "connected"
                         : "no node is usable, so services are not paused or restarted when their "
                           "database fails over");
    json_array_foreach(json_object_get(status, "troubles"), at, one)
    {
        (void)printf("%s\n", json_is_string(one) ? json_string_value(one) : "");
    }
    json_array_foreach(json_object_get(status, "nodes"), at, one)
    {
        (void)printf("node %s: %s%s\n", hf_json_text(one, "name"),
                     hf_json_bool(one, "trusted") ? "connected" : "not usable: ",
                     hf_json_text(one, "why_not"));
    }
    json_array_foreach(json_object_get(status, "instances"), at, one)
    {
        (void)printf("instance %s: %s%s%s\n", hf_json_text(one, "name"), hf_json_text(one, "phase"),
                     hf_json_text(one, "owner")[0] ? " on " : "", hf_json_text(one, "owner"));
    }
    json_array_foreach(json_object_get(status, "routes"), at, one)
    {
        struct hf_strbuf HF_STRBUF_CLEANUP text;
        hf_strbuf_init(&text);
        hf_guard_proxy_describe(one, &text);
        (void)printf("route %s: %s%s\n", hf_json_text(one, "name"), text.data,
                     json_is_false(json_object_get(one, "applied")) ? " (not confirmed by HAProxy)"
                                                                    : "");
    }
    json_array_foreach(json_object_get(status, "units"), at, one)
    {
        show_unit(one);
    }
}

/* A guard at rest asks systemd nothing, and so does not know that it could not. */
static void ask_systemd(struct hf_guard *g, json_t *status)
{
    const json_t *units = json_object_get(status, "units");
    json_t *troubles = json_object_get(status, "troubles");
    struct hf_guard_settings *s = &g->settings;
    struct hf_error fault = {""};
    for (s->count = 0; s->count < json_array_size(units) && s->count < HF_GUARD_UNITS_MAX;
         s->count++)
        (void)snprintf(s->rules[s->count].unit, sizeof(s->rules[0].unit), "%s",
                       hf_json_text(json_array_get(units, s->count), "name"));
    if (!s->count || json_array_size(troubles) || hf_guard_look(s, g->shown, &fault))
        return;
    hf_encoding_clean(fault.text);
    (void)json_array_append_new(
        troubles, json_sprintf("cannot query systemd, so no service can be paused or restarted: %s",
                               fault.text));
}

int hf_guard_status(struct hf_guard *g)
{
    char path[PATH_MAX];
    bool running = runs(g->options);
    json_t *status =
        running ? json_load_file(path_of(g->options, "status.json", path), 0, NULL) : NULL;
    int r = status ? 0 : hf_guard_recall(g);
    if (r < 0) {
        (void)fprintf(stderr, "holdfast-guard: cannot read %s/memory.json: %s\n", g->options->state,
                      r == -EACCES ? "permission denied; run this command as root" : strerror(-r));
        return r == -EACCES ? HF_EXIT_NOT_PERMITTED : HF_EXIT_REFUSED;
    }
    if (status)
        ask_systemd(g, status);
    else
        status = status_json(g, running);
    if (!g->options->json)
        show(status);
    else if (json_dumpf(status, stdout, JSON_INDENT(2)) == 0)
        (void)putchar('\n');
    bool well =
        hf_json_bool(status, "trusted") && !json_array_size(json_object_get(status, "troubles"));
    json_decref(status);
    return !running ? HF_EXIT_UNREACHABLE : well ? HF_EXIT_OK : HF_EXIT_REFUSED;
}
