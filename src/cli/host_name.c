/*
 * host_name.c - chooses the one address that a node's host name stands for.
 *
 * A member keeps its address if the name resolves to it, among any others. For other nodes, the
 * name must have exactly one address in the configured subnet. This host's own name often resolves
 * only to a loopback address, and then stands for the addresses of its interfaces.
 */
#include "cli/host_name.h"

#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/read_file.h"
#include "cli/spec_text.h"
#include "config/resolve.h"

#define ADDRESSES_MAX 256U
#define ADDRESSES_SHOWN 4U

struct addresses {
    unsigned count;
    char items[ADDRESSES_MAX][HF_ADDRESS_MAX];
};

static bool contains(const struct addresses *list, const char *address)
{
    for (unsigned k = 0; k < list->count; k++)
        if (strcmp(list->items[k], address) == 0)
            return true;
    return false;
}

static void add(struct addresses *list, const char *address)
{
    if (list->count < ADDRESSES_MAX && !contains(list, address))
        (void)snprintf(list->items[list->count++], HF_ADDRESS_MAX, "%s", address);
}

static void show(const struct addresses *list, struct hf_strbuf *out)
{
    for (unsigned k = 0; k < list->count && k < ADDRESSES_SHOWN; k++)
        hf_strbuf_addf(out, "%s%s", k ? ", " : "", list->items[k]);
    hf_strbuf_add(out, list->count > ADDRESSES_SHOWN ? " and more" : "");
}

static bool from_socket(const struct sockaddr *address, struct hf_subnet *ret)
{
    *ret = (struct hf_subnet){.family = address ? address->sa_family : AF_UNSPEC};
    if (ret->family == AF_INET)
        memcpy(ret->bytes, &((const struct sockaddr_in *)(const void *)address)->sin_addr,
               sizeof(struct in_addr));
    else if (ret->family == AF_INET6)
        memcpy(ret->bytes, &((const struct sockaddr_in6 *)(const void *)address)->sin6_addr,
               sizeof(struct in6_addr));
    return ret->family == AF_INET || ret->family == AF_INET6;
}

/* Loopback addresses go to the second list. IPv6 link-local ones would need an interface name. */
static void sort_in(const struct sockaddr *socket, struct addresses *usable,
                    struct addresses *loopback)
{
    struct hf_subnet address;
    char text[HF_ADDRESS_MAX];
    if (!from_socket(socket, &address))
        return;
    hf_address_print(&address, text);
    if (hf_config_address_is_loopback(text))
        add(loopback, text);
    else if (!hf_subnet_has("fe80::/10", text))
        add(usable, text);
}

static void list_own(struct addresses *ret)
{
    struct addresses loopback = {0};
    struct ifaddrs *all = NULL;
    if (getifaddrs(&all) < 0)
        return;
    for (const struct ifaddrs *one = all; one; one = one->ifa_next)
        sort_in(one->ifa_addr, ret, &loopback);
    freeifaddrs(all);
}

static bool is_own_name(const char *name)
{
    char own[NI_MAXHOST] = "";
    size_t length = strcspn(name, ".");
    return gethostname(own, sizeof(own) - 1) == 0 && strcspn(own, ".") == length &&
           strncasecmp(own, name, length) == 0;
}

struct wanted {
    const char *name;
    const char *subnet; /* "" = any */
    const char *member; /* the address that the node has in the cluster; "" = none */
    bool here;          /* prefer an address of this host */
};

/* Returns false if the candidates do not determine one address. `fitting` then has those left. */
static bool choose(const struct wanted *wanted, const struct addresses *candidates,
                   struct addresses *fitting)
{
    struct addresses own = {0};
    if (wanted->here && candidates->count > 1)
        list_own(&own);
    for (unsigned k = 0; k < candidates->count; k++) {
        const char *one = candidates->items[k];
        if (wanted->member[0] ? strcmp(one, wanted->member) == 0
                              : (!wanted->subnet[0] || hf_subnet_has(wanted->subnet, one)) &&
                                    (!own.count || contains(&own, one)))
            add(fitting, one);
    }
    return fitting->count == 1;
}

static void explain(const struct wanted *wanted, const struct addresses *found,
                    const struct addresses *fitting, struct hf_strbuf *why)
{
    hf_strbuf_add(why, fitting->count ? "resolves to several addresses: " : "resolves to ");
    show(fitting->count ? fitting : found, why);
    if (fitting->count)
        hf_strbuf_add(why, ".\n  Write the IP address that the cluster should use.");
    else if (wanted->member[0])
        hf_strbuf_addf(why,
                       ", but this member has the address %s.\n"
                       "  Correct DNS or /etc/hosts, or write the IP address. To change a node's "
                       "address, remove the node and join it again.",
                       wanted->member);
    else
        hf_strbuf_addf(why,
                       ", but the node needs an address %s%s.\n"
                       "  Correct DNS or /etc/hosts, or write the IP address.",
                       wanted->subnet[0] ? "in " : "of this host", wanted->subnet);
}

/* Returns 0, an error of getaddrinfo, or EAI_FAIL if no single address fits. */
static int look_up(const struct wanted *wanted, char ret[HF_ADDRESS_MAX], struct hf_strbuf *why)
{
    struct addresses found = {0}, loopback = {0}, fitting = {0};
    struct addrinfo *all = NULL;
    int r = getaddrinfo(wanted->name, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &all);
    for (const struct addrinfo *one = r == 0 ? all : NULL; one; one = one->ai_next)
        sort_in(one->ai_addr, &found, &loopback);
    if (r == 0)
        freeaddrinfo(all);
    if (!found.count && !loopback.count) {
        hf_strbuf_addf(why,
                       "does not resolve: %s.\n"
                       "  Check the name with `getent ahosts`, or write the IP address%s%s.",
                       r ? gai_strerror(r) : "it has only link-local addresses",
                       wanted->member[0] ? " of this member, " : "", wanted->member);
        return r ? r : EAI_FAIL;
    }
    bool only_loopback = !found.count;
    if (only_loopback && is_own_name(wanted->name))
        list_own(&found);
    if (choose(wanted, &found, &fitting)) {
        memcpy(ret, fitting.items[0], HF_ADDRESS_MAX);
        return 0;
    }
    if (only_loopback)
        hf_strbuf_addf(why,
                       "resolves to the loopback address %s, which other nodes cannot reach.\n"
                       "  Give the name the node's real address in /etc/hosts, or write the IP "
                       "address.",
                       loopback.items[0]);
    else
        explain(wanted, &found, &fitting, why);
    return EAI_FAIL;
}

bool hf_host_name_here(const char *name, const char *subnet, const char *member,
                       char ret[HF_ADDRESS_MAX], struct hf_strbuf *why)
{
    return look_up(&(struct wanted){name, subnet, member, true}, ret, why) == 0;
}

struct session {
    bool asked;              /* for `running`, which most files do not need */
    struct hf_spec *running; /* NULL = this host is in no cluster */
    bool timed_out;
};

static const struct hf_spec *running_cluster(struct session *session, const char *name)
{
    if (!session->asked)
        session->running = hf_spec_of_cluster();
    session->asked = true;
    return session->running && strcmp(session->running->cluster.name, name) == 0 ? session->running
                                                                                 : NULL;
}

static bool resolve_host(void *user, const struct hf_host_query *query, struct hf_subnet *ret,
                         struct hf_strbuf *why)
{
    struct session *session = user;
    const struct hf_spec *cluster = running_cluster(session, query->cluster);
    uint8_t n = cluster ? hf_spec_find_node(cluster, query->node) : HF_NODE_NONE;
    struct wanted wanted = {query->name, query->subnet, "", false};
    char address[HF_ADDRESS_MAX];
    if (cluster && n != HF_NODE_NONE)
        wanted.member =
            query->private ? cluster->nodes[n].private_address : cluster->nodes[n].public_address;
    /* Each further name would wait for the same timeout. */
    if (session->timed_out) {
        hf_strbuf_addf(why,
                       "was not looked up, because the name server is not available.\n"
                       "  Try again, or write the IP address%s%s.",
                       wanted.member[0] ? " of this member, " : "", wanted.member);
        return false;
    }
    int r = look_up(&wanted, address, why);
    session->timed_out = r == EAI_AGAIN;
    return r == 0 && hf_config_address_parse(address, ret);
}

/* The narrowest network wins, as in the address driver. */
static unsigned interface_prefix(void *user, const char *cluster, const struct hf_subnet *address)
{
    struct ifaddrs *all = NULL;
    unsigned longest = 0;
    if (!running_cluster(user, cluster) || getifaddrs(&all) < 0)
        return 0;
    for (const struct ifaddrs *one = all; one; one = one->ifa_next) {
        struct hf_subnet network, mask;
        if (!from_socket(one->ifa_addr, &network) || !from_socket(one->ifa_netmask, &mask))
            continue;
        for (size_t k = 0; k < sizeof(mask.bytes); k++)
            network.prefix += (unsigned)__builtin_popcount(mask.bytes[k]);
        if (hf_subnet_mask(&network) && hf_subnet_contains(&network, address) &&
            network.prefix > longest)
            longest = network.prefix;
    }
    freeifaddrs(all);
    return longest;
}

bool hf_host_names_resolve(const char *file_name, struct hf_strbuf *text)
{
    struct session session = {0};
    const struct hf_resolver resolver = {resolve_host, interface_prefix, &session};
    struct hf_config_errors errors;
    struct hf_strbuf HF_STRBUF_CLEANUP comments;
    hf_strbuf_init(&comments);
    int r = hf_config_resolve(file_name, text->data, text->length, &resolver, &comments, &errors);
    free(session.running);
    hf_strbuf_add(text, comments.data);
    if (r == 0 && hf_strbuf_ok(&comments) && hf_strbuf_ok(text))
        return true;
    if (r == HF_CONFIG_INVALID)
        hf_spec_print_errors(&errors);
    else
        (void)fprintf(stderr, "%s: out of memory\n", file_name);
    return false;
}

char *hf_read_cluster_file(const char *verb, const char *name, size_t *ret_length,
                           const char *after)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    char *read = hf_read_file(verb, name, ret_length, after);
    if (!read)
        return NULL;
    hf_strbuf_add_bytes(&text, read, *ret_length);
    char *longer = hf_host_names_resolve(hf_read_file_name(name), &text)
                       ? realloc(read, text.length + 1)
                       : NULL;
    if (!longer) {
        (void)fputs(after, stderr);
        free(read);
        return NULL;
    }
    *ret_length = text.length;
    return memcpy(longer, text.data, text.length + 1);
}
