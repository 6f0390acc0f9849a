/* internal.h - state and functions that the files of this module share. */
#ifndef HF_DAEMON_MODULES_COROSYNC_INTERNAL_H
#define HF_DAEMON_MODULES_COROSYNC_INTERNAL_H

#include "daemon/module/module.h"
#include "group/corosync_judge.h"

struct hf_timings {
    struct hf_task *child;
    uint32_t token_ms, consensus_ms; /* that were asked about last */
    bool judged;
    uint64_t again_ms; /* corosync gave no answer: when it is asked anew */
    enum hf_corosync_verdict verdict;
    bool news;               /* a verdict came: whoever writes the file takes this back */
    struct hf_error refusal; /* for `status`; "" = none */
};

struct corosync {
    struct hf_host *host;
    struct hf_timings timings;
    uint64_t nodes_version; /* that corosync.conf was written for */
    uint64_t nodes_listed;  /* in it; bit = node, 0 = not known */
    uint64_t reload_by_ms;  /* somebody was taken out of it: read by corosync then at the latest */
    bool reload_again;      /* the file changed during a reload */
    bool writing, fewer;    /* a write is in progress; it removes a node */
};

void hf_timings_follow(struct hf_host *host);

#endif
