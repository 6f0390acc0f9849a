/* authority.h - keeps this node's CA certificate and the console's certificate current. */
#ifndef HF_DAEMON_MODULES_CERTIFICATES_AUTHORITY_H
#define HF_DAEMON_MODULES_CERTIFICATES_AUTHORITY_H

#include "daemon/module/module.h"

struct hf_node_authority {
    struct hf_host *host;
    struct hf_task *task;
    uint64_t keys, chain, console_files; /* hashes of the files' metadata */
    uint64_t lifetime_ms;
    char public_name[HF_HOST_NAME_MAX]; /* this node's host name in cluster.yaml, or "" */
    uint64_t next_ms;                   /* wall clock: the next run */
    json_t *offered;                    /* another node's cross-certificates, not stored yet */
    json_t *console; /* about a console certificate that the cluster has not issued, or NULL */
    int error;       /* of the last run */
};

/* Call once a second. Returns whether the authority, its cross-certificates or the node's host name
 * have changed. */
bool hf_node_authority_tick(struct hf_node_authority *authority);

/* Sends this node's cross-certificates, which a node that joins after a key renewal lacks. */
void hf_node_authority_offer(const struct hf_node_authority *authority);
void hf_node_authority_take(struct hf_node_authority *authority, json_t *message);

/* Warns if a node's report says that the files in its web.yaml are unusable. */
void hf_console_warn(const json_t *console, const char *node, json_t *warnings);

#endif
