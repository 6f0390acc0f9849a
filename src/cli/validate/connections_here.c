/*
 * connections_here.c - connects from this node to the hosts that `holdfast databases` prints.
 *
 * The members of a replicated instance must reach each other anyway, so each tries every host. On
 * shared disks a firewall may admit only clients, so a node skips the other nodes' addresses.
 */
#include <errno.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/child.h"
#include "base/clock.h"
#include "cli/endpoint/endpoint.h"
#include "cli/validate/source.h"
#include "config/config.h"
#include "daemon/words/reply.h"
#include "driver/engines/kind.h"

#define CONNECT_S 6U

struct attempt {
    const struct hf_endpoint *endpoint;
    struct hf_connect_target target;
};

static bool print_address(const struct sockaddr *address, char ret[static HF_ADDRESS_MAX])
{
    return address && getnameinfo(address, sizeof(struct sockaddr_in6), ret, HF_ADDRESS_MAX, NULL,
                                  0, NI_NUMERICHOST) == 0;
}

static bool is_local(const char *address)
{
    struct ifaddrs *all = NULL;
    char own[HF_ADDRESS_MAX];
    bool found = false;
    if (getifaddrs(&all) < 0)
        return false;
    for (const struct ifaddrs *one = all; one && !found; one = one->ifa_next)
        found = print_address(one->ifa_addr, own) && strcmp(own, address) == 0;
    freeifaddrs(all);
    return found;
}

/* A network name can also lead to a load balancer. */
static bool is_in_cluster(const struct hf_spec *spec, const char *address)
{
    bool found = false;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        found |= strcmp(spec->nodes[n].public_address, address) == 0;
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *one = &spec->instances[i];
        found |= one->name[0] && strcmp(one->copies.reader, address) == 0;
        for (unsigned k = 0; one->name[0] && hf_spec_address(one, k); k++)
            found |= strcmp(hf_spec_address(one, k), address) == 0;
    }
    return found;
}

/* The driver reports a name that does not resolve. */
static void locate(struct attempt *attempt, char address[static HF_ADDRESS_MAX])
{
    const struct addrinfo wanted = {.ai_socktype = SOCK_STREAM};
    struct hf_connect_target *target = &attempt->target;
    struct addrinfo *all = NULL;
    if (getaddrinfo(target->host, NULL, &wanted, &all) != 0)
        return;
    for (const struct addrinfo *one = all; one && !target->local; one = one->ai_next) {
        if (!print_address(one->ai_addr, address))
            continue;
        target->local = is_local(address) ? address : NULL;
        target->other_node |= is_in_cluster(attempt->endpoint->spec, address);
    }
    target->other_node &= !target->local;
    freeaddrinfo(all);
}

static const struct hf_engine_driver *driver_of(const struct hf_instance_spec *instance)
{
    return hf_engine_driver_find(hf_engine(instance->engine.type)->word);
}

/* Runs in a child. Its exit status is the result. */
static int connect_once(void *user, int fd)
{
    struct attempt *attempt = user;
    const struct hf_instance_spec *instance = attempt->endpoint->instance;
    char address[HF_ADDRESS_MAX];
    struct hf_error text = {""};
    (void)clearenv();
    locate(attempt, address);
    if (attempt->target.other_node && instance->storage != HF_STORAGE_REPLICATED)
        return HF_CONNECT_SKIPPED;
    enum hf_connect_result result = driver_of(instance)->connect(&attempt->target, &text);
    (void)dprintf(fd, "%s", text.text);
    return (int)result;
}

/* Without a "result", there was no time to try. */
static json_t *try_host(const struct hf_endpoint *endpoint, const char *host, const char *ca,
                        uint64_t until_ms)
{
    static const char *const words[] = {[HF_CONNECT_SKIPPED] = "skipped",
                                        [HF_CONNECT_FAILED] = "failed",
                                        [HF_CONNECT_REACHED] = "reached",
                                        [HF_CONNECT_OPEN] = "open"};
    const struct hf_instance_spec *instance = endpoint->instance;
    struct hf_strbuf HF_STRBUF_CLEANUP string;
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&string);
    hf_strbuf_init(&out);
    (void)hf_endpoint_string(endpoint, hf_driver_first(instance), &string);
    struct attempt attempt = {endpoint,
                              {.string = string.data,
                               .host = host,
                               .port = endpoint->port,
                               .ca = ca,
                               .superuser = hf_config_engine_user(&instance->engine)}};
    const struct hf_child_spec child = {.run = connect_once,
                                        .user = &attempt,
                                        .fd = HF_CHILD_PIPE,
                                        .flags = HF_CHILD_TIED | HF_CHILD_NO_SIGPIPE};
    uint64_t end_ms = hf_monotonic_ms() + CONNECT_S * 1000;
    int r = hf_monotonic_ms() < until_ms
                ? hf_child_run(&child, end_ms < until_ms ? end_ms : until_ms, &out)
                : -ECANCELED;
    if (r == -ETIMEDOUT && end_ms < until_ms) {
        hf_strbuf_addf(&out, "no answer within %u s", CONNECT_S);
        r = HF_CONNECT_FAILED;
    }
    return json_pack("{s:s, s:i, s:b, s:s*, s:o}", "host", host, "port", (int)endpoint->port, "tls",
                     ca != NULL, "result", r >= 0 && r <= HF_CONNECT_OPEN ? words[r] : NULL, "text",
                     hf_control_text(out.data));
}

static void add(json_t *list, json_t *tried, const char *key, json_t *value)
{
    (void)json_object_set_new(tried, key, value);
    (void)json_array_append_new(list, tried);
}

static void try_endpoint(const struct hf_endpoint *endpoint, unsigned self, uint64_t until_ms,
                         json_t *list)
{
    const struct hf_node_spec *nodes = endpoint->spec->nodes;
    const char *ca = hf_endpoint_ca(endpoint);
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (endpoint->nodes >> n & 1)
            add(list, try_host(endpoint, nodes[n].public_address, ca, until_ms), "node",
                json_string(nodes[n].name));
    if (endpoint->nodes || !endpoint->host[0])
        return;
    (void)json_array_append_new(list, try_host(endpoint, endpoint->host, ca, until_ms));
    /* Only a login shows which rules a replica has loaded. */
    if (hf_spec_is_group(endpoint->instance))
        add(list, try_host(endpoint, nodes[self].public_address, NULL, until_ms), "unlisted",
            json_true());
}

json_t *hf_connections_here(void *user, const struct hf_spec *spec, unsigned self,
                            uint64_t until_ms)
{
    size_t count = 0;
    if (!hf_facts_in_force(user))
        return NULL;
    struct hf_endpoint *all = hf_endpoints(spec, NULL, &count);
    json_t *facts = json_object();
    for (const struct hf_endpoint *one = all; all && one < all + count; one++) {
        const struct hf_instance_spec *root = one->source ? one->source : one->instance;
        const char *name = hf_spec_is_group(root) ? root->name : one->instance->name;
        if ((one > all && one[-1].instance == one->instance) || !driver_of(root)->connect ||
            !(hf_spec_serving_nodes(spec, root) >> self & 1))
            continue;
        if (!json_object_get(facts, name))
            (void)json_object_set_new(facts, name, json_array());
        try_endpoint(one, self, until_ms, json_object_get(facts, name));
    }
    free(all);
    return facts;
}
