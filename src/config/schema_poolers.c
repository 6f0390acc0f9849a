/* `poolers:`: its keys, which have the names that libpq gives them, and what holds between them. */
#include "config/poolers.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "config/check.h"

#define POOLER(field) HF_FIELD(hf_pooler_spec, field)

static const char *const sslmodes[] = {"prefer",    "disable",     "allow", "require",
                                       "verify-ca", "verify-full", NULL};

const struct hf_key hf_pooler_keys[] = {
    {.name = "host",
     .kind = HF_KIND_SERVER,
     .required = true,
     POOLER(host),
     .unset = "none",
     .example = "app1.example.org",
     .doc = "host name or IP address of PgBouncer"},
    {.name = "port",
     .kind = HF_KIND_NUMBER,
     POOLER(port),
     .min = 1,
     .max = 65535,
     .unset = "6432",
     .example = "6432",
     .doc = "PgBouncer's `listen_port`"},
    {.name = "user",
     .kind = HF_KIND_TEXT,
     .required = true,
     POOLER(user),
     .unset = "none",
     .example = "holdfast",
     .doc = "user listed in PgBouncer's `admin_users`"},
    {.name = "passfile",
     .kind = HF_KIND_PATH,
     POOLER(passfile),
     .unset = "none",
     .example = "/etc/holdfast/pgpass",
     .doc = "password file in `.pgpass` format. It must exist on each node"},
    {.name = "sslmode",
     .kind = HF_KIND_CHOICE,
     POOLER(sslmode),
     .choices = sslmodes,
     .example = "verify-full",
     .doc = "TLS mode for the connection to PgBouncer, as in libpq"},
    {.name = "sslrootcert",
     .kind = HF_KIND_PATH,
     POOLER(sslrootcert),
     .unset = "none",
     .example = "/etc/holdfast/pgbouncer-ca.pem",
     .doc = "CA certificate file used to verify PgBouncer"},
    {.name = "sslcert",
     .kind = HF_KIND_PATH,
     POOLER(sslcert),
     .unset = "none",
     .example = "/etc/holdfast/pgbouncer.pem",
     .doc = "client certificate file"},
    {.name = "sslkey",
     .kind = HF_KIND_PATH,
     POOLER(sslkey),
     .unset = "none",
     .example = "/etc/holdfast/pgbouncer.key",
     .doc = "private key file for the client certificate"},
    {.name = "routes",
     .kind = HF_KIND_SETTINGS,
     POOLER(routes),
     .example = "{orders: \"127.0.0.1:5432\"}",
     .doc = "for each instance that PgBouncer reaches through a proxy, the `host` and `port` of "
            "its entries in `[databases]`"},
    {0},
};

static bool is_same_host(const char *one, const char *other)
{
    struct in6_addr a, b;
    if (inet_pton(AF_INET6, one, &a) == 1 && inet_pton(AF_INET6, other, &b) == 1)
        return memcmp(&a, &b, sizeof(a)) == 0;
    return one[0] && strcasecmp(one, other) == 0;
}

static unsigned port_of(const struct hf_pooler_spec *pooler)
{
    return pooler->port ? pooler->port : HF_POOLER_PORT;
}

/* Each node would mean another one, and none could resume what a dead one has paused. */
static bool is_loopback(const char *host)
{
    struct in_addr four;
    return is_same_host(host, "localhost") || is_same_host(host, "::1") ||
           (inet_pton(AF_INET, host, &four) == 1 && ntohl(four.s_addr) >> 24 == 127);
}

static void check_stays(struct hf_reader *r, const struct hf_yaml *at, const char *host)
{
    if (is_loopback(host))
        hf_fault(
            r, at,
            "poolers: %s is a loopback address, so it refers to a different host on each node.\n"
            "  List each pooler with an address that all nodes can reach.",
            host);
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *instance = &r->spec->instances[i];
        if (instance->name[0] &&
            (is_same_host(host, instance->address) || hf_spec_has_address(instance, host) ||
             is_same_host(host, instance->network_name)))
            hf_fault(r, at,
                     "poolers: %s moves with instance %s, so a pooler at that address would lose "
                     "its clients in a switchover.\n"
                     "  Run the pooler on the application hosts, or on each node's own address.",
                     host, instance->name);
    }
}

static bool is_host_and_port(const char *text)
{
    const char *colon = strrchr(text, ':');
    if (!colon || colon == text || strpbrk(text, " ,\t") ||
        colon[1 + strspn(colon + 1, "0123456789")])
        return false;
    unsigned long port = strtoul(colon + 1, NULL, 10);
    return port > 0 && port <= UINT16_MAX;
}

static void check_routes(struct hf_reader *r, const struct hf_yaml *routes)
{
    for (const struct hf_yaml *one = routes ? routes->first : NULL; one; one = one->next) {
        uint16_t i = hf_spec_find_instance(r->spec, one->key->text);
        if (i == HF_INSTANCE_NONE || !hf_engine(r->spec->instances[i].engine.type)->pooled)
            hf_fault(r, one->key,
                     "poolers: routes: %.64s is not an instance that PgBouncer can serve.\n"
                     "  Correct the name, or remove the route.",
                     one->key->text);
        else if (!is_host_and_port(one->text))
            hf_fault(r, one,
                     "poolers: routes: \"%.64s\" is not HOST:PORT.\n"
                     "  Use the values from pgbouncer.ini, for example \"127.0.0.1:5432\".",
                     one->text);
        for (const struct hf_yaml *before = routes->first; before != one; before = before->next)
            if (strcmp(before->text, one->text) == 0)
                hf_fault(r, one,
                         "poolers: routes: %.64s is listed twice.\n"
                         "  Give each instance its own port.",
                         one->text);
    }
}

void hf_check_poolers(struct hf_reader *r)
{
    const struct hf_cluster_spec *cluster = &r->spec->cluster;
    const struct hf_yaml *list = hf_yaml_get(r->root, "poolers");
    const struct hf_yaml *item = list && list->type == HF_YAML_LIST ? list->first : list;
    hf_reader_enter(r, "", "");
    for (unsigned p = 0; p < cluster->pooler_count && item; p++) {
        const struct hf_pooler_spec *pooler = &cluster->poolers[p];
        const struct hf_yaml *at = hf_check_at(item, "host");
        check_stays(r, at, pooler->host);
        if (pooler->routes[0])
            check_routes(r, hf_yaml_get(item, "routes"));
        for (unsigned q = 0; q < p; q++)
            if (is_same_host(pooler->host, cluster->poolers[q].host) &&
                port_of(pooler) == port_of(&cluster->poolers[q]))
                hf_fault(r, at,
                         "poolers: %s, port %u, is listed twice.\n"
                         "  Remove the duplicate.",
                         pooler->host, port_of(pooler));
        item = item == list ? NULL : item->next;
    }
}
