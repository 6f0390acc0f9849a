/*
 * routes.c - adds fallback routes, so that a failed interface does not block Corosync's traffic on
 * the other network (driver/network/dead_end.h).
 *
 * The routes are added at start-up and after each network change, which can flush them. They
 * survive a restart of the daemon. An error is logged and retried at the next change. It is
 * harmless while both interfaces are up.
 *
 * The same routes discard Corosync's packets in a partial partition, as partial.h decides.
 */
#include "daemon/modules/routes/routes.h"

#include <string.h>

#include "base/json.h"
#include "base/warning_code.h"
#include "core/node_set.h"
#include "daemon/module/system.h"
#include "daemon/modules/corosync/corosync.h"
#include "daemon/modules/routes/partial.h"
#include "driver/network/dead_end.h"
#include "group/corosync_conf.h"

struct routes {
    struct hf_host *host;
    char private_address[HF_ADDRESS_MAX], public_address[HF_ADDRESS_MAX];
    bool made; /* since the last network change */
    bool muted;
    uint64_t ignored;   /* nodes that have a rule */
    uint64_t known, up; /* the latest reading of the links */
    struct hf_partial partial;
};

static void set_muted(struct routes *routes, bool muted)
{
    const char *own[] = {routes->private_address, routes->public_address};
    for (unsigned a = 0; a < 2; a++) {
        struct hf_address address;
        int rc = hf_address_parse(own[a], &address) == 0 ? hf_dead_end_mute(&address, muted) : 0;
        if (rc < 0 && muted != routes->muted)
            hf_log_error("cannot %s corosync's traffic from %s: %s; check `ip rule`",
                         muted ? "suspend" : "resume", own[a], uv_strerror(rc));
    }
    routes->muted = muted;
}

static void explain_pause(const struct routes *routes, uint64_t pause_ms)
{
    uint8_t node = routes->partial.admitted;
    unsigned seconds = (unsigned)((pause_ms + 500) / 1000);
    if (node == HF_NODE_NONE)
        hf_log_warning("this node cannot reach all members, and its attempts to join disturb them; "
                       "it will try again in %u s; check the network between each pair of nodes",
                       seconds);
    else
        hf_log_warning("this node cannot reach %s, which has a primary that no member can replace; "
                       "it leaves the cluster for %u s so that the other node can join; check the "
                       "network between the two nodes",
                       hf_core_state(routes->host->core)->spec.nodes[node].name, seconds);
}

static void ignore_peer(const char *own, const char *peer)
{
    struct hf_address from, to;
    if (hf_address_parse(own, &from) != 0 || hf_address_parse(peer, &to) != 0)
        return;
    int rc = hf_dead_end_ignore(&from, &to);
    if (rc < 0)
        hf_log_error("cannot suspend corosync's traffic to %s: %s; check `ip rule`", peer,
                     uv_strerror(rc));
}

static void set_ignored(struct routes *routes, uint64_t nodes)
{
    const char *own[] = {routes->private_address, routes->public_address};
    for (unsigned a = 0; a < 2; a++) {
        struct hf_address address;
        if (hf_address_parse(own[a], &address) == 0)
            hf_dead_end_ignore_nobody(&address);
    }
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        if (!(nodes & hf_bit(n)))
            continue;
        const struct hf_node_spec *node = &hf_core_state(routes->host->core)->spec.nodes[n];
        ignore_peer(routes->private_address, node->private_address);
        ignore_peer(routes->public_address, node->public_address);
        if (!(routes->ignored & hf_bit(n)))
            hf_log_warning("%s reaches this node but not all members, and disturbs them; this node "
                           "ignores it until they reach it; check the network between each pair "
                           "of nodes",
                           node->name);
    }
    routes->ignored = nodes;
}

/* Returns whether to send *report. The group calls back only if a reading differs from the last. */
static bool review(struct routes *routes, struct hf_partial_report *report)
{
    struct hf_host *host = routes->host;
    struct hf_partial *partial = &routes->partial;
    uint64_t now_ms = hf_host_now_ms(host);
    uint64_t read_ms = routes->known ? hf_group_links_read_ms(hf_host_group(host)) : 0;
    bool member = hf_core_condition(host->core) == HF_CORE_MEMBER;
    if (read_ms > partial->read_ms)
        hf_partial_links(partial, routes->known, routes->up, read_ms);
    bool sends = hf_partial_review(partial, hf_core_state(host->core),
                                   member ? hf_core_self(host->core) : (uint8_t)HF_NODE_NONE,
                                   now_ms, report);
    if (partial->ignored != routes->ignored)
        set_ignored(routes, partial->ignored);
    if (partial->muted_ms && !routes->muted)
        explain_pause(routes, partial->muted_ms - now_ms);
    if (routes->muted != (partial->muted_ms != 0))
        set_muted(routes, partial->muted_ms != 0);
    return sends;
}

static void review_and_report(struct routes *routes)
{
    struct hf_partial_report report;
    if (review(routes, &report))
        (void)hf_message_send(routes->host, &hf_routes_module,
                              json_pack("{s:I, s:I}", "reached", (json_int_t)report.reached,
                                        "objections", (json_int_t)report.objections));
}

static void on_message(struct hf_host *host, unsigned node, json_t *json)
{
    struct routes *routes = HF_STATE(host, routes);
    const struct hf_partial_report report = {
        .reached = (uint64_t)json_integer_value(json_object_get(json, "reached")),
        .objections = hf_json_uint(json, "objections")};
    if (node >= HF_NODES_MAX)
        return;
    hf_partial_told(&routes->partial, hf_core_state(host->core), (uint8_t)node, report,
                    hf_host_now_ms(host));
    (void)review(routes, &(struct hf_partial_report){0});
}

static void on_quorum(struct hf_host *host, struct hf_event_quorum *quorum)
{
    struct routes *routes = HF_STATE(host, routes);
    uint32_t token_ms = 0, consensus_ms = 0;
    hf_timings_usable(host, &token_ms, &consensus_ms);
    hf_partial_ring(&routes->partial, hf_core_state(host->core), quorum,
                    hf_corosync_detect_ms(token_ms, consensus_ms), hf_host_now_ms(host));
    (void)review(routes, &(struct hf_partial_report){0});
}

static void on_links(struct hf_host *host, const struct hf_group_links *links, const char *why)
{
    struct routes *routes = HF_STATE(host, routes);
    (void)why;
    routes->known = links->known[0] | links->known[1];
    routes->up = links->up[0] | links->up[1];
    if (routes->known)
        review_and_report(routes);
    else
        hf_partial_links(&routes->partial, 0, 0, 0);
}

static void name_broken_link(const struct routes *routes, json_t *warning)
{
    const struct hf_spec *spec = &hf_core_state(routes->host->core)->spec;
    uint8_t absent = hf_spec_find_node(spec, hf_json_text(warning, "node"));
    const char *objector = NULL;
    bool reached = false;
    for (unsigned n = 0; n < HF_NODES_MAX && absent != HF_NODE_NONE; n++) {
        if (hf_host_now_ms(routes->host) > routes->partial.reported_ms[n] + HF_PARTIAL_REPORTS_MS)
            continue;
        reached |= routes->partial.reports[n].reached >> absent & 1;
        objector =
            routes->partial.reports[n].objections >> absent & 1 ? spec->nodes[n].name : objector;
    }
    if (reached && objector)
        (void)json_object_set_new(
            warning, "hint",
            json_sprintf(
                "If %s is running, repair the network between %s and %s. The node stays out "
                "of the cluster until all members can reach it.",
                spec->nodes[absent].name, objector, spec->nodes[absent].name));
}

static void on_warn(struct hf_host *host, json_t *warnings)
{
    for (size_t w = 0; w < json_array_size(warnings); w++) {
        if (hf_warning_is(json_array_get(warnings, w), HF_WARNING_NODE_DOWN))
            name_broken_link(HF_STATE(host, routes), json_array_get(warnings, w));
    }
}

static void on_close(struct hf_host *host)
{
    set_muted(HF_STATE(host, routes), false);
    set_ignored(HF_STATE(host, routes), 0);
}

static void replace_route(char current[static HF_ADDRESS_MAX], const char *now)
{
    struct hf_address address;
    if (strcmp(current, now) != 0 && hf_address_parse(current, &address) == 0)
        hf_dead_end_remove(&address);
    memmove(current, now, HF_ADDRESS_MAX);
    int rc = hf_address_parse(now, &address) == 0 ? hf_dead_end_make(&address) : 0;
    if (rc < 0)
        hf_log_warning(
            "cannot add a fallback route for %s: %s; if its interface goes down, other nodes "
            "might lose contact with this node for a few seconds",
            now, uv_strerror(rc));
}

static void on_tick(struct hf_host *host)
{
    struct routes *routes = HF_STATE(host, routes);
    const struct hf_node_spec *self = &hf_core_state(host->core)->spec.nodes[host->node.id - 1];
    review_and_report(routes);
    if (routes->made && strcmp(routes->private_address, self->private_address) == 0 &&
        strcmp(routes->public_address, self->public_address) == 0)
        return;
    routes->made = true;
    replace_route(routes->private_address, self->private_address);
    replace_route(routes->public_address, self->public_address);
    set_muted(routes, routes->muted); /* a daemon that crashed can have left its rule */
    set_ignored(routes, routes->ignored);
}

void hf_routes_remove(struct hf_host *host)
{
    struct routes *routes = HF_STATE(host, routes);
    static const char none[HF_ADDRESS_MAX];
    replace_route(routes->private_address, none);
    replace_route(routes->public_address, none);
}

void hf_routes_refresh(struct hf_host *host)
{
    struct routes *routes = HF_STATE(host, routes);
    routes->made = false;
}

const struct hf_module hf_routes_module = {
    .size = sizeof(struct routes),
    .close = on_close,
    .tick = on_tick,
    .quorum = on_quorum,
    .links = on_links,
    .warn = on_warn,
    .tag = "HFRT",
    .message = on_message,
};
