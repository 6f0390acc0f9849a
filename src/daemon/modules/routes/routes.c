/*
 * routes.c - adds fallback routes, so that a failed interface does not block Corosync's traffic on
 * the other network (driver/network/dead_end.h).
 *
 * The routes are added at start-up and after each network change, which can flush them. They
 * survive a restart of the daemon. An error is logged and retried at the next change. It is
 * harmless while both interfaces are up.
 */
#include "daemon/modules/routes/routes.h"

#include <string.h>

#include "driver/network/dead_end.h"

struct routes {
    struct hf_host *host;
    char private_address[HF_ADDRESS_MAX], public_address[HF_ADDRESS_MAX];
    bool made; /* since the last network change */
};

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
    if (routes->made && strcmp(routes->private_address, self->private_address) == 0 &&
        strcmp(routes->public_address, self->public_address) == 0)
        return;
    routes->made = true;
    replace_route(routes->private_address, self->private_address);
    replace_route(routes->public_address, self->public_address);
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
    .tick = on_tick,
};
