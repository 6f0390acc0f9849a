/* resolve.c - reads an IP address with an optional prefix length, or a node's host name. */
#include "config/resolve.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "config/kind.h"
#include "config/text.h"
#include "core/format.h"

#define HOST_NAME_BYTES 254U
#define COMMENT "\n# holdfast resolved: %s %s %s "
#define COMMENT_BYTES 512U
#define COMMENTS_BYTES ((size_t)2 * HF_NODES_MAX * COMMENT_BYTES)

bool hf_config_is_host_name(const char *text)
{
    const char *label = text;
    if (strcmp(text, "FILL-IN") == 0) /* the placeholder of `holdfast import` */
        return false;
    for (const char *c = text; *c; c++) {
        if (*c == '.' ? c == label : !hf_text_alnum(*c) && (c == label || !strchr("-_", *c)))
            return false;
        if (*c == '.' && c[1])
            label = c + 1;
    }
    /* getaddrinfo would take 10.77.11 or 0x7f000001 for an address. */
    return label[0] && !strchr("0123456789", label[0]) && strlen(text) <= HOST_NAME_BYTES;
}

/* The configured networks take precedence over this host's interfaces. */
static bool check_prefix(struct hf_reader *r, const struct hf_yaml *yaml,
                         const struct hf_subnet *address)
{
    const struct hf_cluster_spec *cluster = &r->spec->cluster;
    const char *const subnets[] = {cluster->public_subnet, cluster->private_subnet};
    struct hf_subnet network = *address;
    char text[HF_ADDRESS_MAX];
    unsigned prefix = 0;
    for (size_t k = 0; k < 2 && !prefix; k++)
        if (hf_subnet_parse(subnets[k], &network) && hf_subnet_contains(&network, address))
            prefix = network.prefix;
    bool configured = prefix != 0;
    if (!configured && r->resolver)
        prefix = r->resolver->prefix(r->resolver->user, cluster->name, address);
    if (!prefix || prefix == address->prefix)
        return true;
    r->unresolved |= !configured;
    network = *address;
    network.prefix = prefix;
    (void)hf_subnet_mask(&network);
    hf_subnet_print(&network, text);
    hf_fault(r, yaml,
             "%s %.60s has the prefix length %u, but %s is %s.\n"
             "  Use /%u, or omit the prefix length.",
             r->path, yaml->text, address->prefix,
             configured ? "its network under `networks`" : "its network on this node", text,
             prefix);
    return false;
}

/* `example` continues the sentence "Use an address such as ...". */
static void read_ip(struct hf_reader *r, const struct hf_yaml *yaml, const char *example,
                    char *field)
{
    struct hf_subnet address;
    bool with_prefix = r->spec && hf_subnet_parse(yaml->text, &address);
    if (!with_prefix && !hf_config_address_parse(yaml->text, &address))
        hf_fault(r, yaml,
                 "%s \"%.60s\" is not an IP address.\n"
                 "  Use an address such as 10.77.0.11 or fd00:77::11%s.",
                 r->path, yaml->text, example);
    else if (!with_prefix || check_prefix(r, yaml, &address))
        hf_address_print(&address, field);
}

void hf_read_address(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                     void *entity)
{
    if (hf_read_scalar(r, yaml))
        read_ip(r, yaml, "", hf_kind_field(key, entity));
}

/* Finds the last comment that begins with `start`. */
static bool find_resolved(const struct hf_reader *r, const char *start, struct hf_subnet *ret)
{
    const char *end = r->text + r->length, *found = NULL;
    const char *at = r->length > COMMENTS_BYTES ? end - COMMENTS_BYTES : r->text;
    char address[HF_ADDRESS_MAX];
    while ((at = memmem(at, (size_t)(end - at), start, strlen(start))) != NULL)
        found = at += strlen(start);
    if (!found)
        return false;
    const char *line_end = memchr(found, '\n', (size_t)(end - found));
    (void)snprintf(address, sizeof(address), "%.*s", (int)((line_end ? line_end : end) - found),
                   found);
    return hf_config_address_parse(address, ret);
}

static void resolve(struct hf_reader *r, const struct hf_host_query *query,
                    const struct hf_yaml *yaml, char *field)
{
    struct hf_strbuf HF_STRBUF_CLEANUP why;
    struct hf_subnet address;
    char start[COMMENT_BYTES];
    hf_strbuf_init(&why);
    (void)snprintf(start, sizeof(start), COMMENT, query->node,
                   query->private ? "private" : "public", query->name);
    if (r->resolver ? r->resolver->host(r->resolver->user, query, &address, &why)
                    : find_resolved(r, start, &address)) {
        hf_address_print(&address, field);
        if (r->resolver)
            hf_strbuf_addf(r->comments, "%s%s\n", start, field);
        return;
    }
    r->unresolved = true;
    hf_fault(r, yaml, "the host name %.100s %s", query->name,
             r->resolver ? why.data
                         : "has not been resolved.\n"
                           "  Use `holdfast apply` or the HTTP API, or write the IP address.");
}

/* A certificate has the name in lower case and without a final dot. */
static void keep_name(const char *name, struct hf_node_spec *node)
{
    _Static_assert(sizeof(node->public_name) > HOST_NAME_BYTES, "every host name fits");
    size_t length = strlen(name);
    memset(node->public_name, 0, sizeof(node->public_name));
    for (size_t k = 0; k < length - (name[length - 1] == '.'); k++)
        node->public_name[k] = (char)tolower((unsigned char)name[k]);
}

void hf_read_node_address(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                          void *entity)
{
    const struct hf_cluster_spec *cluster = &r->spec->cluster;
    struct hf_node_spec *node = entity;
    char *field = hf_kind_field(key, entity);
    bool private = field == node->private_address;
    if (!hf_read_scalar(r, yaml))
        return;
    const struct hf_host_query query = {.cluster = cluster->name,
                                        .node = node->name,
                                        .private = private,
                                        .subnet = private ? cluster->private_subnet
                                                          : cluster->public_subnet,
                                        .name = yaml->text};
    if (!hf_config_is_host_name(yaml->text)) {
        read_ip(r, yaml, ", or a host name", field);
        return;
    }
    resolve(r, &query, yaml, field);
    if (!private && r->format >= HF_FORMAT_FIFTH)
        keep_name(yaml->text, node);
}
