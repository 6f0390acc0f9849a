/* isolation.h - tells the sentry whether this node may be isolated. Private to commit_stall. */
#ifndef HF_DAEMON_COMMIT_STALL_ISOLATION_H
#define HF_DAEMON_COMMIT_STALL_ISOLATION_H

#include "daemon/modules/commit_stall/sentry.h"

/* Starts zeroed. */
struct hf_isolation {
    struct hf_host *host;
    struct hf_sentry *sentry;
    bool has_sentry; /* of its own, and not of an earlier daemon */
    struct hf_isolated {
        uint64_t said;    /* of the latest report */
        uint64_t risk_ms; /* when that arrived, if it shows a risk; otherwise 0 */
        bool observed;    /* this daemon has had a report on the server */
    } of[HF_INSTANCES_MAX];
};

/* Returns whether a client could make the primary acknowledge a commit that a failover would lose.
 * If so, it also asks the cluster whether this node is still a member. */
bool hf_isolation_observe(struct hf_isolation *isolation, uint16_t i,
                          const struct hf_driver_copies *copies);
/* `answered`: the other nodes that have answered a ping since then. */
void hf_isolation_pinged(struct hf_isolation *isolation, uint64_t answered);

/* The module's hooks. */
int hf_isolation_open(struct hf_isolation *isolation, struct hf_host *host);
void hf_isolation_message(struct hf_isolation *isolation, unsigned node, const json_t *json);
void hf_isolation_action(struct hf_isolation *isolation, const struct hf_action *action);

#endif
