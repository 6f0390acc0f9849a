/* isolation.h - suspends a primary whose node may be isolated. Private to commit_stall. */
#ifndef HF_DAEMON_COMMIT_STALL_ISOLATION_H
#define HF_DAEMON_COMMIT_STALL_ISOLATION_H

#include "daemon/module/module.h"

/* Starts zeroed, except for host. */
struct hf_isolation {
    struct hf_host *host;
    uint64_t question; /* number of the latest round of questions */
    bool unanswered, exiting;
    struct hf_isolated {
        bool at_risk, undelivered, suspended;
    } of[HF_INSTANCES_MAX];
};

/* Returns whether a client could make the primary acknowledge a commit that a failover would lose.
 * If so, it also asks the cluster whether this node is still a member. */
bool hf_isolation_observe(struct hf_isolation *isolation, uint16_t i,
                          const struct hf_driver_copies *copies);
/* `answered`: the other nodes that have answered a ping since then. */
void hf_isolation_pinged(struct hf_isolation *isolation, uint64_t answered);

/* The module's hooks. */
void hf_isolation_message(struct hf_isolation *isolation, unsigned node, const json_t *json);
void hf_isolation_action(struct hf_isolation *isolation, const struct hf_action *action);
void hf_isolation_terminate(struct hf_isolation *isolation);

#endif
