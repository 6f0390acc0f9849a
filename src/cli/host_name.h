/* host_name.h - resolves the host names of nodes, in cluster.yaml and in options. */
#ifndef HF_CLI_HOST_NAME_H
#define HF_CLI_HOST_NAME_H

#include <stdbool.h>
#include <stddef.h>

#include "base/strbuf.h"
#include "core/limits.h"

/* This host's address that has the name, within `subnet` and equal to `member` unless those are "".
 * False after appending "what is wrong.\n  what to do" to `why`, to follow the name. */
bool hf_host_name_here(const char *name, const char *subnet, const char *member,
                       char ret[HF_ADDRESS_MAX], struct hf_strbuf *why);

/* Appends the addresses of the host names in a cluster.yaml to its text (config/resolve.h).
 * Returns false after printing the errors on standard error. */
bool hf_host_names_resolve(const char *file_name, struct hf_strbuf *text);

/* hf_read_file for a cluster.yaml, followed by hf_host_names_resolve. */
char *hf_read_cluster_file(const char *verb, const char *name, size_t *ret_length,
                           const char *after);

#endif
