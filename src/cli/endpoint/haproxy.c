/* haproxy.c - writes an HAProxy configuration that follows each instance by its health endpoint. */
#include <string.h>

#include "cli/endpoint/show.h"

#define HEALTH_PORT 5411U /* the default plain_port of holdfast-web */

static const char defaults[] = "# The health checks need holdfast-web on every node.\n"
                               "global\n"
                               "    maxconn 4000\n"
                               "\n"
                               "defaults\n"
                               "    mode tcp\n"
                               "    option tcpka\n"
                               "    option redispatch\n"
                               "    timeout connect 2s\n"
                               "    timeout check 10s\n"
                               "    timeout client 24h\n"
                               "    timeout server 24h\n"
                               "    default-server inter 1s fall 3 rise 1"
                               " on-marked-down shutdown-sessions\n";

/* The virtual IP address to forward to; "" = none. */
static const char *virtual_address(const struct hf_endpoint *e)
{
    return e->instance->address[0] || !e->source ? e->instance->address : e->source->copies.reader;
}

static void add_proxy(const struct hf_endpoint *e, bool replicas, unsigned port,
                      struct hf_strbuf *out)
{
    const char *name = e->instance->name;
    hf_strbuf_addf(out,
                   "\nlisten %s%s\n"
                   "    bind *:%u\n"
                   "    option httpchk GET /instances/%s/%s\n"
                   "    http-check expect status 200\n",
                   name, replicas ? ".replicas" : "", port, name,
                   e->source || replicas ? "replica" : "primary");
    for (uint64_t left = hf_spec_serving_nodes(e->spec, e->instance); left; left &= left - 1) {
        const struct hf_node_spec *node = &e->spec->nodes[__builtin_ctzll(left)];
        bool on_node = hf_spec_listens_on_node(e->instance);
        const char *host = on_node ? node->public_address : virtual_address(e);
        hf_strbuf_addf(
            out, strchr(host, ':') ? "    server %s [%s]:%u check" : "    server %s %s:%u check",
            node->name, host, e->port);
        if (!on_node)
            hf_strbuf_addf(out, strchr(node->public_address, ':') ? " addr [%s]" : " addr %s",
                           node->public_address);
        hf_strbuf_addf(out, " port %u\n", HEALTH_PORT);
    }
}

/* An instance keeps its own port unless an earlier one has it. It never gets another's port. */
enum port_use { PORT_FREE, PORT_RESERVED, PORT_BOUND };

static uint16_t bind_port(uint8_t *ports, uint16_t port)
{
    if (ports[port] == PORT_BOUND) {
        while (!port || ports[port] != PORT_FREE)
            port++;
    }
    ports[port] = PORT_BOUND;
    return port;
}

void hf_endpoint_haproxy(const struct hf_endpoint *list, size_t count, struct hf_strbuf *out,
                         struct hf_strbuf *notes)
{
    uint8_t ports[UINT16_MAX + 1] = {PORT_FREE};
    for (size_t i = 0; i < count; i++)
        ports[list[i].port] = PORT_RESERVED;
    for (size_t i = 0; i < count; i++) {
        const struct hf_endpoint *e = &list[i];
        if (hf_spec_is_member(e->instance) || (i > 0 && list[i - 1].instance == e->instance))
            continue;
        if (!e->port || (!virtual_address(e)[0] && !hf_spec_listens_on_node(e->instance))) {
            hf_strbuf_addf(notes, "no proxy for instance %s: its %s is not set in cluster.yaml\n",
                           e->instance->name, e->port ? "address" : "port");
            continue;
        }
        hf_strbuf_add(out, out->length ? "" : defaults);
        add_proxy(e, false, bind_port(ports, e->port), out);
        if (hf_spec_is_group(e->instance))
            add_proxy(e, true, bind_port(ports, e->port), out);
    }
}
