/*
 * resolve.h - host names and prefix lengths in cluster.yaml, which need knowledge of the network.
 *
 * The parser never looks up a name, because the daemon runs it in its event loop. The command line
 * resolves each name once and appends the result to the text as a comment:
 *
 *     # holdfast resolved: db1 public db1.example.com 10.77.0.11
 *
 * Every later reader takes the address from there, and line numbers stay as they are.
 */
#ifndef HF_CONFIG_RESOLVE_H
#define HF_CONFIG_RESOLVE_H

#include "config/address.h"
#include "config/config.h"

struct hf_host_query {
    const char *cluster, *node;
    bool private;       /* the network */
    const char *subnet; /* of that network; "" = not configured */
    const char *name;
};

struct hf_resolver {
    /* False after appending "what is wrong.\n  what to do" to `why`, to follow the name. */
    bool (*host)(void *user, const struct hf_host_query *query, struct hf_subnet *ret,
                 struct hf_strbuf *why);
    /* The prefix length of the cluster's network that contains the address; 0 = unknown. */
    unsigned (*prefix)(void *user, const char *cluster, const struct hf_subnet *address);
    void *user;
};

/* Whether the text has the form of a host name, and is not a mistyped IP address. */
bool hf_config_is_host_name(const char *text);

/* Appends the comments for the text's host names to `comments`. Returns HF_CONFIG_INVALID, with all
 * errors of the file, only if the resolver objects to an address. Otherwise 0 or -ENOMEM. */
int hf_config_resolve(const char *file_name, const char *text, size_t length,
                      const struct hf_resolver *resolver, struct hf_strbuf *comments,
                      struct hf_config_errors *errors);

#endif
