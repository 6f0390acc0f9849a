/*
 * suspension.h - the evidence on which an isolated MariaDB primary is suspended (primary.h).
 *
 * KILL ends the wait for the replicas, and the whole commit group reports success. A member of the
 * cluster records that, and the replicas lose their votes. An isolated node cannot do so, and finds
 * out that it is isolated only when Corosync times out. These rules find it out sooner.
 *
 * Sets are sets of members. Times are monotonic, and 0 means never.
 */
#ifndef HF_CORE_REPLICATION_SUSPENSION_H
#define HF_CORE_REPLICATION_SUSPENSION_H

#include "core/replication/rule.h"

#define HF_SENTRY_POLL_MS (HF_SILENT_MS / 5)

/* ---- In the daemon ---- */

/* Whether the primary's observations suggest that commits wait. `held` is the set of the replicas
 * that are known to delay one. The daemon then pings the other nodes, and sends itself a message
 * through the cluster. */
bool hf_suspension_is_at_risk(struct hf_commit_rule rule, uint64_t said, uint8_t held);

/* Whether the answers to those pings suggest that this node is the isolated one. `members` is the
 * set of the members on the nodes that have answered. */
bool hf_suspension_doubts(struct hf_commit_rule rule, uint64_t said, bool any_answer,
                          uint8_t members);

/* ---- In the sentry ---- */

struct hf_suspension_facts {
    bool suspended;
    struct hf_commit_rule rule;
    /* From the daemon: */
    uint64_t attended_ms;  /* it last supervised the server as a member of the cluster */
    uint64_t doubted_ms;   /* it last had a reason to think that its node is isolated */
    uint64_t confirmed_ms; /* it sent the latest message that has made a round trip with quorum */
    uint8_t unheard;       /* replicas that were out of contact when no node answered a ping */
    /* From the kernel, about the replication connections: */
    uint8_t open, retransmitting;
    uint8_t heard; /* within HF_CONTACT_MS */
};

/* Starts zeroed. */
struct hf_suspension {
    uint64_t attended_ms;
    unsigned grace;        /* polls until the daemon counts as absent */
    uint64_t suspended_ms; /* when this sentry suspended the server, or first found it so */
    uint64_t closed_ms[HF_MEMBERS_MAX];
};

/* Call every HF_SENTRY_POLL_MS. Returns whether the server must be, or stay, suspended. */
bool hf_suspension_review(struct hf_suspension *suspension, const struct hf_suspension_facts *facts,
                          uint64_t now_ms);

#endif
