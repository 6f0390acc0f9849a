/*
 * primary.h - decides whether the primary of a replicated instance serves, is suspended or stops.
 *
 * The core asks when its node has no quorum (failsafe.c). The sentry asks with the kernel's view of
 * the replication connections, because it must also work without the daemon (suspension.c).
 */
#ifndef HF_CORE_REPLICATION_PRIMARY_H
#define HF_CORE_REPLICATION_PRIMARY_H

#include "core/replication/rule.h"

struct hf_primary_case {
    bool in_cluster; /* its node is known to be a member with quorum */
    struct hf_commit_rule rule;
    uint8_t linked;     /* set of the replicas that can acknowledge a commit now */
    bool has_rival;     /* the other nodes could promote a member without those replicas */
    bool enforces_rule; /* no commit succeeds without the rule, except after a KILL */
    bool kill_commits;  /* a client's KILL acknowledges the waiting commits */
};

enum hf_primary_verdict {
    HF_PRIMARY_SERVES,
    HF_PRIMARY_WAITS,     /* it keeps its sessions for a limited time, and commits nothing */
    HF_PRIMARY_SUSPENDED, /* the same, but only a server that does not run commits nothing */
    HF_PRIMARY_STOPS,
};

enum hf_primary_verdict hf_primary_judge(const struct hf_primary_case *primary);

#endif
