/*
 * partial.h - decides how this node contains a partial partition. Private to routes.
 *
 * Corosync never settles while an excluded node reaches only some of the members, and they
 * eventually lose quorum too. Three rules turn that into an ordinary partition:
 *
 * - Those members discard their Corosync packets to that node (bridge.h).
 * - A node that sees the same ring without quorum again and again discards all of its packets for a
 *   while.
 * - If the excluded node has a primary that no member can replace, the nodes that cannot reach it
 *   do the same, so that it joins in their place (stranded.h).
 *
 * The functions make no system calls, and the simulator runs them. Each set has one bit per node.
 */
#ifndef HF_DAEMON_ROUTES_PARTIAL_H
#define HF_DAEMON_ROUTES_PARTIAL_H

#include "core/event.h"
#include "daemon/modules/routes/bridge.h"

#define HF_PARTIAL_REPORTS_MS 4000U /* several reports, without the time to form a ring */

/* What each member tells the others once a second, while it matters. */
struct hf_partial_report {
    uint64_t reached, objections;
};

/* Starts zeroed. */
struct hf_partial {
    /* The results, as of the last review: */
    uint64_t ignored;
    uint64_t muted_ms; /* this node sends nothing until then; 0 = it sends */
    uint8_t admitted;  /* the node that it is muted for, or HF_NODE_NONE */

    struct hf_bridge bridge;
    uint64_t hold_ms;                     /* how long a node is ignored after the last objection */
    uint64_t reached, unreached, read_ms; /* the links, when they were last known */
    uint64_t up_ms[HF_NODES_MAX];         /* since which reading that link has been up */
    uint32_t detect_ms;                   /* see hf_partial_ring */
    bool stuck;                           /* Corosync has stopped answering since its last ring */
    struct hf_event_quorum last;
    uint64_t ring_ms;      /* when that ring formed */
    uint64_t disturbed_ms; /* when it last formed again with the same nodes; 0 = it has not */
    uint64_t first_ms;     /* when it first did so after a calm period */
    unsigned failed_joins;
    unsigned pause_ms; /* the last one after such joins; 0 after a ring with all nodes */
    struct hf_partial_report reports[HF_NODES_MAX];
    uint64_t reported_ms[HF_NODES_MAX];
    uint64_t contested_ms[HF_NODES_MAX]; /* a member last reached or ignored that excluded node */
};

/* detect_ms is the sum of Corosync's token and consensus timeouts. */
void hf_partial_ring(struct hf_partial *partial, const struct hf_state *state,
                     const struct hf_event_quorum *quorum, uint32_t detect_ms, uint64_t now_ms);

/* Corosync's links, as read at read_ms. `known` is 0 if it does not answer. */
void hf_partial_links(struct hf_partial *partial, uint64_t known, uint64_t up, uint64_t read_ms);

void hf_partial_told(struct hf_partial *partial, const struct hf_state *state, uint8_t node,
                     struct hf_partial_report report, uint64_t now_ms);

/* Updates the results. Call after each of the above, and once a second. `self` is HF_NODE_NONE
 * while this node is not a member. Returns whether it should send *ret. */
bool hf_partial_review(struct hf_partial *partial, const struct hf_state *state, uint8_t self,
                       uint64_t now_ms, struct hf_partial_report *ret);

#endif
