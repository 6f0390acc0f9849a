/* partial.c - applies the three rules for a partial partition to Corosync's rings and links. */
#include "daemon/modules/routes/partial.h"

#include "base/planted.h"
#include "core/node_set.h"
#include "daemon/modules/routes/stranded.h"

#define FAILED_JOINS 2U
#define PAUSE_FIRST_MS 5000U
#define PAUSE_MAX_MS (8 * PAUSE_FIRST_MS)
#define JOIN_SLACK_MS PAUSE_FIRST_MS
#define CALM_MS (2 * (PAUSE_MAX_MS + JOIN_SLACK_MS)) /* a node that keeps trying is back sooner */
/* A failed join and the reports about it arrive within this time. */
#define EVIDENCE_MS (2 * HF_PARTIAL_REPORTS_MS)

static void pause_joins(struct hf_partial *partial, uint64_t now_ms)
{
    if (partial->pause_ms < PAUSE_MAX_MS)
        partial->pause_ms = partial->pause_ms ? 2 * partial->pause_ms : PAUSE_FIRST_MS;
    partial->failed_joins = 0;
    partial->muted_ms = now_ms + partial->pause_ms;
    partial->admitted = HF_NODE_NONE;
}

/* A node that could be part of a majority lets one that could not give way first. Otherwise they
 * would all pause together, and meet in the same way again. */
static unsigned joins_allowed(const struct hf_partial *partial, const struct hf_state *state)
{
    uint64_t voters = hf_state_voters(state);
    bool may_win = 2 * (hf_count_bits(partial->reached & voters) + 1) > hf_count_bits(voters);
    return may_win ? 3 * FAILED_JOINS : FAILED_JOINS;
}

void hf_partial_ring(struct hf_partial *partial, const struct hf_state *state,
                     const struct hf_event_quorum *quorum, uint32_t detect_ms, uint64_t now_ms)
{
    uint64_t absent = hf_state_voters(state) & ~quorum->nodes;
    bool same_nodes = quorum->nodes == partial->last.nodes;
    bool is_new = quorum->ring.seq != partial->last.ring.seq;
    partial->detect_ms = detect_ms;
    partial->hold_ms = HF_PARTIAL_REPORTS_MS + detect_ms;
    if (!absent)
        partial->pause_ms = 0;
    for (uint8_t n = 0; n < HF_NODES_MAX && !absent; n++)
        partial->contested_ms[n] = 0;
    if (quorum->quorate || partial->muted_ms || !same_nodes ||
        now_ms > partial->ring_ms + 4 * (uint64_t)detect_ms + JOIN_SLACK_MS)
        partial->failed_joins = 0;
    else
        partial->failed_joins += is_new;
    if (!same_nodes || is_new)
        partial->disturbed_ms = same_nodes ? now_ms : 0;
    if (!same_nodes || !partial->first_ms || (is_new && now_ms > partial->ring_ms + CALM_MS))
        partial->first_ms = partial->disturbed_ms;
    if (quorum->quorate && (is_new || !partial->last.quorate))
        hf_bridge_ring(&partial->bridge, quorum->nodes, !absent, now_ms);
    if (!quorum->quorate && !same_nodes) /* it may need the votes of those that it ignores */
        hf_bridge_release(&partial->bridge, UINT64_MAX, now_ms);
    partial->last = *quorum;
    partial->stuck = false;
    partial->ring_ms = now_ms;
    if (partial->failed_joins >= joins_allowed(partial, state) && partial->unreached &&
        hf_count_bits(absent) >= 2)
        pause_joins(partial, now_ms);
}

void hf_partial_links(struct hf_partial *partial, uint64_t known, uint64_t up, uint64_t read_ms)
{
    bool was_stuck = partial->stuck;
    partial->stuck = !known;
    if (!known)
        return;
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        if (known & up & ~partial->reached & hf_bit(n))
            partial->up_ms[n] = read_ms;
    }
    partial->reached = known & up;
    partial->unreached = known & ~up;
    partial->read_ms = read_ms;
    /* An attempt to join can also keep Corosync from forming any ring. */
    if (was_stuck && partial->last.quorate && partial->reached & ~partial->last.nodes)
        hf_bridge_ring(&partial->bridge, partial->last.nodes, false, read_ms);
}

static uint64_t current_objections(const struct hf_partial *partial, uint64_t now_ms)
{
    uint64_t nodes = 0;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (now_ms <= partial->reported_ms[n] + HF_PARTIAL_REPORTS_MS)
            nodes |= partial->reports[n].objections;
    }
    return nodes;
}

/* After a repair, the members that still ignore the node would cause another partial partition. */
void hf_partial_told(struct hf_partial *partial, const struct hf_state *state, uint8_t node,
                     struct hf_partial_report report, uint64_t now_ms)
{
    uint64_t repaired = partial->reports[node].objections & report.reached;
    partial->reports[node] = report;
    partial->reported_ms[node] = now_ms;
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        if (report.reached & ~partial->last.nodes & hf_bit(n))
            partial->contested_ms[n] = now_ms;
    }
    hf_bridge_release(&partial->bridge, repaired & ~current_objections(partial, now_ms), now_ms);
    if (partial->last.quorate && !HF_PLANTED(OBJECTIONS_IGNORED))
        hf_bridge_extend(&partial->bridge, report.objections,
                         hf_stranded_nodes(state, partial->last.nodes), partial->hold_ms, now_ms);
}

/* A node that is down must not cost the others their quorum, so there are two signs that it is up:
 * its attempts to join disturb the ring, and other nodes report that they reach it. The pause
 * outlasts the longest one of that node. */
static void admit_stranded(struct hf_partial *partial, const struct hf_state *state, uint8_t self,
                           uint64_t now_ms)
{
    struct hf_partition partition = {
        .self = self, .ring = partial->last.nodes, .unreached = partial->unreached};
    if (!partial->disturbed_ms || now_ms > partial->disturbed_ms + EVIDENCE_MS)
        return;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (now_ms <= partial->reported_ms[n] + EVIDENCE_MS)
            partition.reached[n] = partial->reports[n].reached;
    }
    partial->admitted = hf_stranded_by_self(state, &partition);
    if (partial->admitted == HF_NODE_NONE || HF_PLANTED(STRANDED_PRIMARY_STAYS_OUT))
        return;
    partial->disturbed_ms = 0;
    partial->muted_ms = now_ms + PAUSE_MAX_MS + JOIN_SLACK_MS;
}

/* A node's links come up one after another, so its first attempts to join can fail on a healthy
 * network. Ignoring it then would stall the ring that it is about to join. A node that
 * keeps failing gets no such allowance. */
static uint64_t returning(const struct hf_partial *partial)
{
    uint64_t nodes = 0;
    for (uint8_t n = 0; n < HF_NODES_MAX && !HF_PLANTED(RETURNING_NODE_IGNORED); n++) {
        uint64_t since_ms =
            partial->up_ms[n] < partial->first_ms ? partial->up_ms[n] : partial->first_ms;
        if (partial->bridge.disturbed_ms < since_ms + partial->detect_ms)
            nodes |= hf_bit(n);
    }
    return nodes;
}

/* A node that one member ignores disturbs the ring through the others. Once the members have
 * exchanged reports on it, only an objection is therefore a reason to begin. */
static uint64_t may_be_ignored(const struct hf_partial *partial, uint64_t now_ms)
{
    uint64_t contested = 0;
    for (uint8_t n = 0; n < HF_NODES_MAX && !HF_PLANTED(MEMBERS_IGNORE_IN_TURN); n++) {
        uint64_t at_ms = partial->contested_ms[n];
        contested |= at_ms && now_ms < at_ms + PAUSE_MAX_MS + JOIN_SLACK_MS ? hf_bit(n) : 0;
    }
    return partial->reached & ~returning(partial) &
           (current_objections(partial, now_ms) | ~contested);
}

bool hf_partial_review(struct hf_partial *partial, const struct hf_state *state, uint8_t self,
                       uint64_t now_ms, struct hf_partial_report *ret)
{
    uint64_t read_ms = HF_PLANTED(OLD_LINKS_TRUSTED) ? now_ms : partial->read_ms;
    partial->ignored = hf_bridge_review(&partial->bridge, may_be_ignored(partial, now_ms), read_ms,
                                        partial->hold_ms, now_ms);
    if (now_ms >= partial->muted_ms)
        partial->muted_ms = 0;
    if (partial->muted_ms || self == HF_NODE_NONE)
        return false;
    ret->reached = partial->reached | partial->ignored;
    ret->objections = hf_bridge_objections(&partial->bridge, partial->unreached, now_ms);
    admit_stranded(partial, state, self, now_ms);
    return ret->objections || partial->reports[self].objections || partial->ignored ||
           ret->reached & hf_stranded_nodes(state, partial->last.nodes);
}
