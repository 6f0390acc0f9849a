/*
 * routes.c - adds fallback routes, so that a failed interface does not block Corosync's traffic on
 * the other network (driver/network/dead_end.h).
 *
 * The routes are added at start-up and after each network change, which can flush them. They
 * survive a restart of the daemon. An error is logged and retried at the next change. It is
 * harmless while both interfaces are up.
 *
 * The same routes contain a partial partition. Corosync never settles while an excluded node
 * reaches only some of the members, and they eventually lose quorum too. Those members therefore
 * discard their Corosync packets to it (bridge.h). If no ring has quorum for long enough, a node
 * that sees the same ring without quorum again and again discards all its packets for a while. If
 * the excluded node has a primary that no member can replace, the nodes that cannot reach it do
 * the same, so that it joins in their place. Each case looks like an ordinary partition.
 */
#include "daemon/modules/routes/routes.h"

#include <string.h>

#include "base/json.h"
#include "base/warning_code.h"
#include "core/node_set.h"
#include "daemon/modules/corosync/corosync.h"
#include "daemon/modules/routes/bridge.h"
#include "daemon/modules/routes/stranded.h"
#include "driver/network/dead_end.h"
#include "group/corosync_conf.h"

#define FAILED_JOINS 2U
#define MUTE_FIRST_MS 5000U
#define MUTE_MAX_MS 40000U
#define JOIN_SLACK_MS 5000U
#define REPORTS_MS 4000U  /* several reports, without the time to form a ring */
#define EVIDENCE_MS 8000U /* a failed join and the reports about it arrive within this time */

struct routes {
    struct hf_host *host;
    char private_address[HF_ADDRESS_MAX], public_address[HF_ADDRESS_MAX];
    bool made; /* since the last network change */
    bool muted;
    bool stuck; /* Corosync has stopped answering since it last formed a ring */
    struct hf_bridge bridge;
    uint64_t ignored;            /* nodes that have a rule */
    uint64_t hold_ms;            /* how long a rule outlasts the last objection */
    uint64_t reached, unreached; /* nodes, when the links were last known */
    struct hf_event_quorum last; /* of the current ring */
    uint64_t ring_ms;            /* when that ring formed */
    unsigned failed_joins;
    unsigned mute_ms;      /* of the last pause; 0 after a ring with all nodes */
    uint64_t disturbed_ms; /* when the ring last formed again with the same nodes; 0 = it has not */
    struct {
        uint64_t reached, objections, at_ms;
    } reports[HF_NODES_MAX];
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

static void unmute(void *routes)
{
    set_muted(routes, false);
}

static void mute(struct routes *routes)
{
    if (routes->mute_ms < MUTE_MAX_MS)
        routes->mute_ms = routes->mute_ms ? 2 * routes->mute_ms : MUTE_FIRST_MS;
    hf_log_warning("this node cannot reach all members, and its attempts to join disturb them; it "
                   "will try again in %u s; check the network between each pair of nodes",
                   routes->mute_ms / 1000);
    routes->failed_joins = 0;
    set_muted(routes, true);
    hf_host_timer(routes->host, unmute, routes, routes->mute_ms);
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

static void review_ignored(struct routes *routes)
{
    uint64_t nodes = hf_bridge_review(&routes->bridge, routes->reached, routes->hold_ms,
                                      hf_host_now_ms(routes->host));
    if (nodes != routes->ignored)
        set_ignored(routes, nodes);
}

/* The pause outlasts the longest one of the other node. */
static void admit(struct routes *routes, uint8_t node)
{
    unsigned pause_ms = MUTE_MAX_MS + JOIN_SLACK_MS;
    hf_log_warning("this node cannot reach %s, which has a primary that no member can replace; it "
                   "leaves the cluster for %u s so that the other node can join; check the network "
                   "between the two nodes",
                   hf_core_state(routes->host->core)->spec.nodes[node].name, pause_ms / 1000);
    routes->disturbed_ms = 0;
    set_muted(routes, true);
    hf_host_timer(routes->host, unmute, routes, pause_ms);
}

/* A node that is down must not cost the others their quorum, so there are two signs that it is up:
 * its attempts to join disturb the ring, and other nodes report that they reach it. */
static void review_stranded(struct routes *routes)
{
    struct hf_host *host = routes->host;
    const struct hf_state *state = hf_core_state(host->core);
    uint64_t now_ms = hf_host_now_ms(host);
    struct hf_partition partition = {.self = hf_core_self(host->core),
                                     .ring = routes->last.nodes,
                                     .unreached = routes->unreached};
    if (routes->muted || hf_core_condition(host->core) != HF_CORE_MEMBER)
        return;
    uint64_t reached = routes->reached | routes->ignored;
    uint64_t objections = hf_bridge_objections(&routes->bridge, routes->unreached, now_ms);
    if (objections || routes->ignored || reached & hf_stranded_nodes(state, partition.ring))
        (void)hf_message_send(host, &hf_routes_module,
                              json_pack("{s:I, s:I}", "reached", (json_int_t)reached, "objections",
                                        (json_int_t)objections));
    if (!routes->disturbed_ms || now_ms > routes->disturbed_ms + EVIDENCE_MS)
        return;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (now_ms <= routes->reports[n].at_ms + EVIDENCE_MS)
            partition.reached[n] = routes->reports[n].reached;
    }
    uint8_t node = hf_stranded_by_self(state, &partition);
    if (node != HF_NODE_NONE)
        admit(routes, node);
}

static void on_message(struct hf_host *host, unsigned node, json_t *json)
{
    struct routes *routes = HF_STATE(host, routes);
    if (node >= HF_NODES_MAX)
        return;
    routes->reports[node].reached = (uint64_t)json_integer_value(json_object_get(json, "reached"));
    routes->reports[node].objections = hf_json_uint(json, "objections");
    routes->reports[node].at_ms = hf_host_now_ms(host);
    if (routes->last.quorate)
        hf_bridge_extend(&routes->bridge, routes->reports[node].objections,
                         hf_stranded_nodes(hf_core_state(host->core), routes->last.nodes),
                         routes->hold_ms, hf_host_now_ms(host));
}

static void on_quorum(struct hf_host *host, struct hf_event_quorum *quorum)
{
    struct routes *routes = HF_STATE(host, routes);
    uint64_t now_ms = hf_host_now_ms(host);
    uint64_t absent = hf_state_voters(hf_core_state(host->core)) & ~quorum->nodes;
    uint32_t token_ms = 0, consensus_ms = 0;
    hf_timings_usable(host, &token_ms, &consensus_ms);
    routes->hold_ms = REPORTS_MS + hf_corosync_detect_ms(token_ms, consensus_ms);
    if (!absent)
        routes->mute_ms = 0;
    if (quorum->quorate || routes->muted || quorum->nodes != routes->last.nodes ||
        now_ms > routes->ring_ms + 4 * ((uint64_t)token_ms + consensus_ms) + JOIN_SLACK_MS)
        routes->failed_joins = 0;
    else if (quorum->ring.seq != routes->last.ring.seq)
        routes->failed_joins++;
    if (quorum->nodes != routes->last.nodes)
        routes->disturbed_ms = 0;
    else if (quorum->ring.seq != routes->last.ring.seq)
        routes->disturbed_ms = now_ms;
    if (quorum->quorate && (quorum->ring.seq != routes->last.ring.seq || !routes->last.quorate))
        hf_bridge_ring(&routes->bridge, quorum->nodes, !absent, now_ms);
    routes->last = *quorum;
    routes->stuck = false;
    routes->ring_ms = now_ms;
    review_ignored(routes);
    if (routes->failed_joins >= FAILED_JOINS && routes->unreached && hf_count_bits(absent) >= 2)
        mute(routes);
}

static void on_links(struct hf_host *host, const struct hf_group_links *links, const char *why)
{
    struct routes *routes = HF_STATE(host, routes);
    uint64_t known = links->known[0] | links->known[1];
    bool was_stuck = routes->stuck;
    (void)why;
    routes->stuck = !known;
    if (!known)
        return;
    routes->reached = known & (links->up[0] | links->up[1]);
    routes->unreached = known & ~routes->reached;
    /* An attempt to join can also keep Corosync from forming any ring. */
    if (was_stuck && routes->last.quorate && routes->reached & ~routes->last.nodes)
        hf_bridge_ring(&routes->bridge, routes->last.nodes, false, hf_host_now_ms(host));
    review_stranded(routes);
}

static void name_broken_link(const struct routes *routes, json_t *warning)
{
    const struct hf_spec *spec = &hf_core_state(routes->host->core)->spec;
    uint8_t absent = hf_spec_find_node(spec, hf_json_text(warning, "node"));
    const char *objector = NULL;
    bool reached = false;
    for (unsigned n = 0; n < HF_NODES_MAX && absent != HF_NODE_NONE; n++) {
        if (hf_host_now_ms(routes->host) > routes->reports[n].at_ms + REPORTS_MS)
            continue;
        reached |= routes->reports[n].reached >> absent & 1;
        objector = routes->reports[n].objections >> absent & 1 ? spec->nodes[n].name : objector;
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
    unmute(HF_STATE(host, routes));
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
    review_ignored(routes);
    review_stranded(routes);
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
