/* proxies.c - turns the cluster's routes into proxies, and those into haproxy.cfg. */
#include "guard/proxies.h"

#include <arpa/inet.h>

#include "base/json.h"
#include "guard/trust.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

/* There are no health checks and no short limits on sessions, because only the cluster knows
 * whether a server has failed. A new connection tries the open servers every 200 ms for 30 s. */
static const char defaults[] = "    maxconn 10000\n"
                               "    no strict-limits\n"
                               "    noreuseport\n"
                               "\n"
                               "defaults\n"
                               "    mode tcp\n"
                               "    balance leastconn\n"
                               "    timeout connect 200ms\n"
                               "    retries 150\n"
                               "    option redispatch 1\n"
                               "    option socket-stats\n"
                               "    option tcpka\n"
                               "    srvtcpka-idle 2s\n"
                               "    srvtcpka-intvl 2s\n"
                               "    srvtcpka-cnt 60\n"
                               "    timeout client 24d\n"
                               "    timeout server 24d\n";

static const json_t *offered(const struct hf_guard_route *route, const json_t *routes)
{
    return json_object_get(json_object_get(routes, "instances"), route->instance);
}

bool hf_guard_route_check(const struct hf_guard_route *route, const json_t *routes,
                          struct hf_error *error)
{
    if (!routes)
        hf_error_set(error, "the nodes report no routes; upgrade them to version 0.3.0 or later");
    else if (!offered(route, routes))
        hf_error_set(error,
                     "the cluster has no route to %s; name an instance that is not a replica and "
                     "has a port and an address (or 'address: none')",
                     route->instance);
    else if (route->read[0] && !json_object_get(offered(route, routes), "replicas"))
        hf_error_set(error,
                     "a read port needs 'storage: replicated', but %s uses shared disks; remove "
                     "'read', and connect readers to the replica's address",
                     route->instance);
    else
        return true;
    return false;
}

/* These texts go into HAProxy's file and commands, so anything but a name and an IP is left out. */
static json_t *servers_of(const json_t *routes, const json_t *offer)
{
    json_t *servers = json_object();
    json_t *hosts = json_object_get(routes, "nodes");
    json_t *host = NULL;
    const char *node = NULL;
    int64_t port = hf_json_int(offer, "port");
    json_object_foreach(hosts, node, host)
    {
        struct in6_addr address;
        const char *text = hf_json_text(offer, "address");
        if (!text[0] && json_is_string(host))
            text = json_string_value(host);
        bool six = inet_pton(AF_INET6, text, &address) == 1;
        if (node[0] && !node[strspn(node, NAME_CHARACTERS)] && port > 0 && port <= UINT16_MAX &&
            (six || inet_pton(AF_INET, text, &address) == 1))
            (void)json_object_set_new(servers, node,
                                      json_sprintf(six ? "[%s]:%d" : "%s:%d", text, (int)port));
    }
    return servers;
}

/* Readers use the primary while no replica is available. */
static json_t *proxy_of(const struct hf_guard_route *route, const json_t *routes, bool reads)
{
    const json_t *offer = offered(route, routes);
    json_t *replicas = json_object_get(offer, "replicas");
    if (reads && !replicas)
        offer = NULL;
    const char *primary = hf_json_text(offer, "primary");
    json_t *open = reads && json_array_size(replicas) ? json_incref(replicas) : json_array();
    if (primary[0] && !json_array_size(open))
        (void)json_array_append_new(open, json_string(primary));
    return json_pack("{s:o, s:s, s:o, s:o, s:b, s:O?}", "name",
                     json_sprintf("%s.%s", route->instance, reads ? "read" : "write"), "listen",
                     reads ? route->read : route->write, "servers", servers_of(routes, offer),
                     "open", open, "exclusive", !reads && primary[0], "down",
                     json_object_get(routes, "down"));
}

json_t *hf_guard_proxies(const struct hf_guard_settings *settings, const json_t *routes)
{
    json_t *proxies = json_array();
    for (unsigned r = 0; r < settings->route_count; r++) {
        (void)json_array_append_new(proxies, proxy_of(&settings->routes[r], routes, false));
        if (settings->routes[r].read[0])
            (void)json_array_append_new(proxies, proxy_of(&settings->routes[r], routes, true));
    }
    return proxies;
}

bool hf_guard_proxy_ends(const json_t *proxy, const char *server)
{
    return !hf_json_contains(json_object_get(proxy, "open"), server) &&
           (hf_json_bool(proxy, "exclusive") ||
            hf_json_contains(json_object_get(proxy, "down"), server));
}

void hf_guard_proxy_describe(const json_t *proxy, struct hf_strbuf *out)
{
    const json_t *open = json_object_get(proxy, "open");
    hf_strbuf_addf(out, "%s -> %s", hf_json_text(proxy, "listen"),
                   json_array_size(open) ? "" : "no server; new connections wait");
    for (size_t n = 0; n < json_array_size(open); n++) {
        const char *node = json_string_value(json_array_get(open, n));
        hf_strbuf_addf(out, "%s%s", n ? ", " : "", node ? node : "?");
    }
}

static void add_proxies(const json_t *proxies, bool with_state, struct hf_strbuf *out)
{
    for (size_t p = 0; p < json_array_size(proxies); p++) {
        const json_t *proxy = json_array_get(proxies, p);
        json_t *servers = json_object_get(proxy, "servers");
        json_t *address = NULL;
        const char *node = NULL;
        hf_strbuf_addf(out, "\nlisten %s\n    bind %s\n", hf_json_text(proxy, "name"),
                       hf_json_text(proxy, "listen"));
        json_object_foreach(servers, node, address)
        {
            bool open = with_state && hf_json_contains(json_object_get(proxy, "open"), node);
            hf_strbuf_addf(out, "    server %s %s%s\n", node, json_string_value(address),
                           open ? "" : " disabled");
        }
        /* Without any server, HAProxy would close a new connection instead of retrying it.
         * This port refuses connections, and only root could listen on it. */
        hf_strbuf_add(out, "    server " HF_GUARD_WAITING " 127.0.0.1:1 backup\n");
    }
}

uint64_t hf_guard_proxies_stamp(const json_t *proxies)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    add_proxies(proxies, false, &text);
    return hf_guard_stamp(hf_guard_stamp(0, defaults), text.data);
}

void hf_guard_proxies_file(const json_t *proxies, unsigned uid, unsigned gid, struct hf_strbuf *out)
{
    hf_strbuf_addf(out,
                   "# holdfast-guard rewrites this file. Change 'routes' in guard.yaml instead.\n"
                   "global\n    description %llu\n    uid %u\n    gid %u\n%s",
                   (unsigned long long)hf_guard_proxies_stamp(proxies), uid, gid, defaults);
    add_proxies(proxies, true, out);
}
