/*
 * route.c - the guard's turn for its routes.
 *
 * The file always holds the latest routes, so HAProxy can restart without the guard or the cluster.
 * Until the cluster has answered once, the guard changes neither HAProxy nor the file.
 */
#include "base/json.h"
#include "guard/guard.h"
#include "guard/haproxy.h"

#define AGAIN_MS 1000

static void check_routes(const struct hf_guard *g, struct hf_error *problem)
{
    const struct hf_guard_follow *f = &g->follow;
    /* In a cluster of mixed versions, only older nodes may be left. */
    bool outdated = hf_json_int(f->routes, "decisions") < f->decisions && f->status;
    for (unsigned r = 0; (f->routes || f->status) && r < g->settings.route_count; r++)
        (void)hf_guard_route_check(&g->settings.routes[r], outdated ? NULL : f->routes, problem);
}

/* A reload that has failed is not repeated, because each attempt can disturb new connections. */
static void reload(struct hf_guard *g, uint64_t stamp)
{
    struct hf_guard_routing *routing = &g->routing;
    if (routing->reloaded != stamp)
        hf_guard_haproxy_reload(g->options->state);
    else
        hf_error_set(&routing->problem,
                     "HAProxy has not loaded the current routes, possibly because a port is in "
                     "use; fix that, then run systemctl reload " HF_GUARD_HAPROXY_UNIT);
    routing->reloaded = stamp;
}

int64_t hf_guard_route(struct hf_guard *g)
{
    struct hf_guard_routing *routing = &g->routing;
    json_auto_t *proxies =
        g->follow.routes ? hf_guard_proxies(&g->settings, g->follow.routes) : NULL;
    if (g->world.now_ms < routing->due_ms && (!proxies || json_equal(proxies, routing->proxies)))
        return routing->due_ms;
    routing->due_ms = g->world.now_ms + AGAIN_MS;
    routing->problem.text[0] = '\0';
    check_routes(g, &routing->problem);
    if (!proxies)
        return routing->due_ms;
    json_decref(routing->proxies);
    routing->proxies = json_incref(proxies);

    /* Clients wait for the commands, so those come before the disk. */
    uint64_t running = 0;
    uint64_t stamp = hf_guard_proxies_stamp(proxies);
    (void)hf_guard_haproxy_steer(g->options->state, proxies, routing->probes, &running,
                                 &routing->problem);
    routing->applied = running == stamp;
    int saved = hf_guard_haproxy_save(g->options->state, proxies);
    if (saved < 0)
        hf_error_set(&routing->problem, "cannot write %s/" HF_GUARD_HAPROXY_FILE ": %s",
                     g->options->state, strerror(-saved));
    else if (running == stamp)
        routing->reloaded = 0;
    else if (running)
        reload(g, stamp);
    if (saved > 0 && running == stamp) /* a reload may have read the previous file meanwhile */
        routing->due_ms = g->world.now_ms;
    return routing->due_ms;
}
