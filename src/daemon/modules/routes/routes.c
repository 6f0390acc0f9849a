/*
 * routes.c - an interface of this node that goes down does not keep its corosync from the other
 * network (driver/network/dead_end.h).
 *
 * Happy path: they are made when holdfastd starts, and once more whenever interfaces or addresses
 * changed, for whoever changes them may clear the kernel's tables, too. They stay while it is
 * restarted. Failure modes: the kernel refuses: that is logged, and tried again with the next
 * change; all works as long as both interfaces are up.
 */
#include "daemon/modules/routes/routes.h"

#include <string.h>

#include "driver/network/dead_end.h"

struct hf_dead_ends {
    struct hf_host *host;
    char private_address[HF_ADDRESS_MAX], public_address[HF_ADDRESS_MAX];
    bool made; /* since the interfaces changed last */
};

static void move(char held[static HF_ADDRESS_MAX], const char *now)
{
    struct hf_address address;
    if (strcmp(held, now) != 0 && hf_address_parse(held, &address) == 0)
        hf_dead_end_remove(&address);
    memmove(held, now, HF_ADDRESS_MAX);
    int rc = hf_address_parse(now, &address) == 0 ? hf_dead_end_make(&address) : 0;
    if (rc < 0)
        hf_log("cannot add a fallback route for %s: %s; if its interface goes down, other nodes "
               "might lose contact with this node for a few seconds",
               now, uv_strerror(rc));
}

static void on_tick(struct hf_host *host)
{
    struct hf_dead_ends *routes = HF_STATE(host, routes);

    const struct hf_node_spec *self = &hf_core_state(host->core)->spec.nodes[host->node.id - 1];
    if (routes->made && strcmp(routes->private_address, self->private_address) == 0 &&
        strcmp(routes->public_address, self->public_address) == 0)
        return;
    routes->made = true;
    move(routes->private_address, self->private_address);
    move(routes->public_address, self->public_address);
}

void hf_routes_remove(struct hf_host *host)
{
    struct hf_dead_ends *routes = HF_STATE(host, routes);
    static const char none[HF_ADDRESS_MAX];
    move(routes->private_address, none);
    move(routes->public_address, none);
}

void hf_routes_refresh(struct hf_host *host)
{
    struct hf_dead_ends *routes = HF_STATE(host, routes);
    routes->made = false;
}

const struct hf_module hf_routes_module = {
    .size = sizeof(struct hf_dead_ends),
    .tick = on_tick,
};
