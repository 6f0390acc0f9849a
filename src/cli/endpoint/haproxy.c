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
                               "    srvtcpka-idle 2s\n"
                               "    srvtcpka-intvl 1s\n"
                               "    timeout connect 2s\n"
                               "    timeout check 3s\n"
                               "    timeout client 24h\n"
                               "    timeout server 24h\n"
                               "    default-server inter 500ms fall 2 rise 1\n";

/* The virtual IP address to forward to; "" = none. */
static const char *virtual_address(const struct hf_endpoint *e)
{
    return e->instance->address[0] || !e->source ? e->instance->address : e->source->copies.reader;
}

/* After a reload, the old process runs no checks, so only tcp-ut ends its sessions to a dead node.
 * HAProxy 2.6 ignores tcp-ut in default-server. */
static void add_server(const struct hf_endpoint *e, const struct hf_node_spec *node,
                       struct hf_strbuf *out)
{
    const char *host =
        hf_spec_listens_on_node(e->instance) ? node->public_address : virtual_address(e);
    hf_strbuf_addf(out, strchr(host, ':') ? "    server %s [%s]:%u" : "    server %s %s:%u",
                   node->name, host, e->port);
    hf_strbuf_add(out, " tcp-ut 10s");
}

/* HAProxy starts with all servers up. Connections wait until the checks have corrected that. */
static void add_listener(const struct hf_endpoint *e, bool replicas, unsigned port,
                         struct hf_strbuf *out)
{
    const char *name = e->instance->name;
    uint64_t nodes = hf_spec_serving_nodes(e->spec, e->instance);
    hf_strbuf_addf(out,
                   "\nlisten %s%s\n"
                   "    bind *:%u\n"
                   "    option httpchk GET /instances/%s/%s\n"
                   "    http-check expect status 200\n"
                   "    tcp-request inspect-delay 1500ms\n",
                   name, replicas ? ".replicas" : "", port, name,
                   e->source || replicas ? "replica" : "primary");
    if (replicas)
        hf_strbuf_addf(out,
                       "    tcp-request content accept if { nbsrv(%s.replicas) lt %d }\n"
                       "    option redispatch\n",
                       name, __builtin_popcountll(nodes));
    else
        hf_strbuf_addf(out, "    tcp-request content accept if { nbsrv(%s) eq 1 }\n", name);
    hf_strbuf_add(out, "    tcp-request content reject if WAIT_END\n");
    for (uint64_t left = nodes; left; left &= left - 1) {
        const struct hf_node_spec *node = &e->spec->nodes[__builtin_ctzll(left)];
        add_server(e, node, out);
        hf_strbuf_add(out, " check");
        if (!hf_spec_listens_on_node(e->instance))
            hf_strbuf_addf(out, strchr(node->public_address, ':') ? " addr [%s]" : " addr %s",
                           node->public_address);
        hf_strbuf_addf(out, " port %u\n", HEALTH_PORT);
        if (!replicas)
            hf_strbuf_addf(out, "    use_backend %s:%s if { srv_is_up(%s/%s) }\n", name, node->name,
                           name, node->name);
    }
}

/* A failed check may only mean that holdfast-web is stopped, so it must not end sessions. Each node
 * gets a backend in which it is the backup of the others: HAProxy then ends its sessions exactly
 * when another node passes the check. */
static void add_backends(const struct hf_endpoint *e, struct hf_strbuf *out)
{
    const char *name = e->instance->name;
    uint64_t nodes = hf_spec_serving_nodes(e->spec, e->instance);
    for (uint64_t left = nodes; left; left &= left - 1) {
        const struct hf_node_spec *own = &e->spec->nodes[__builtin_ctzll(left)];
        hf_strbuf_addf(out,
                       "\n# The sessions on %s end when another node takes over.\nbackend %s:%s\n",
                       own->name, name, own->name);
        for (uint64_t rest = nodes; rest; rest &= rest - 1) {
            const struct hf_node_spec *node = &e->spec->nodes[__builtin_ctzll(rest)];
            add_server(e, node, out);
            if (node == own)
                hf_strbuf_add(out, " backup\n");
            else
                hf_strbuf_addf(out, " track %s/%s on-marked-up shutdown-backup-sessions\n", name,
                               node->name);
        }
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
        add_listener(e, false, bind_port(ports, e->port), out);
        add_backends(e, out);
        if (hf_spec_is_group(e->instance))
            add_listener(e, true, bind_port(ports, e->port), out);
    }
}
