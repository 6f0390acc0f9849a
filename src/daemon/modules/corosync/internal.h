/* internal.h - state and functions that the files of this module share. */
#ifndef HF_DAEMON_MODULES_COROSYNC_INTERNAL_H
#define HF_DAEMON_MODULES_COROSYNC_INTERNAL_H

#include "daemon/module/module.h"
#include "group/corosync_judge.h"

struct hf_timings {
    struct hf_task *child;
    uint32_t token_ms, consensus_ms; /* the values last checked */
    bool validated;
    uint64_t retry_ms; /* when to retry a check that had no result */
    enum hf_corosync_verdict verdict;
    bool changed;            /* a new result; write_nodes clears this */
    struct hf_error refusal; /* for `status`; "" = none */
};

struct corosync {
    struct hf_host *host;
    struct hf_timings timings;
    uint64_t nodes_version; /* the version in corosync.conf */
    uint64_t nodes_listed;  /* the nodes in that file; 0 = unknown */
    uint64_t nodes_written; /* the nodes in the write that is in progress */
    bool writing;
    int write_error;   /* of the last write, which the next tick repeats */
    bool reload_due;   /* the file has changed since this node's last reload */
    unsigned waited_s; /* for a node's file to drop a removed node */
    unsigned stray_s;  /* for so long, the ring has had a node that this node's file lacks */
};

void hf_timings_update(struct hf_host *host);

#endif
