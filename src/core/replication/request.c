/* request.c - an administrator's commands for a member of a replication group. */
#include "core/request.h"

#include <string.h>

#include "base/planted.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/placement.h"
#include "core/replication/blame.h"
#include "core/replication/decide.h"
#include "core/replication/history.h"

static bool answer(struct hf_change *change, enum hf_change_type type, enum hf_reason_code code,
                   uint16_t other)
{
    change->type = (uint8_t)type;
    change->reason = hf_reason_make(code);
    change->reason.instance = other;
    return true;
}

static bool refuse(struct hf_change *change, enum hf_reason_code code, uint16_t other)
{
    return answer(change, HF_CHANGE_REFUSED, code, other);
}

static bool decide(struct hf_change *change, enum hf_copy_change what, enum hf_reason_code code,
                   uint16_t other)
{
    change->phase = (uint8_t)what;
    return answer(change, HF_CHANGE_COPY, code, other);
}

/* Too few nodes are up to make a decision durable, and the administrator accepts that. */
static bool is_forced(const struct hf_replication *g, const struct hf_head *head)
{
    return head->flags & HF_HEAD_FORCE && !hf_can_be_durable(g->core);
}

/* The text of the command is the loss that the administrator has accepted. */
static bool promote(const struct hf_replication *g, const struct hf_case *v,
                    const struct hf_head *head, struct hf_change *change)
{
    const struct hf_copy_state *copy = &v->state->copy;
    bool safe =
        hf_rule_guarantees(&g->core->state, v->i) && !(g->replicated && v->state->stamp.refused);
    bool serves = g->lead->phase == HF_ONLINE;
    if (copy->role == HF_COPY_PRIMARY && !g->root->unsure)
        return answer(change, HF_CHANGE_NOTED, HF_REASON_UNCHANGED, v->i);
    if (!hf_copy_has_data(&g->core->state, v->i))
        return refuse(change, HF_REASON_COPY_NOT_MADE, v->i);
    if (!safe && v->i != g->leader && serves && g->lead->copy.role == HF_COPY_PRIMARY)
        return refuse(change, HF_REASON_SOURCE_SERVES, g->leader);
    if (!safe && !head->text[0])
        return refuse(change, HF_REASON_COPY_NOT_SAFE, v->i);
    if (copy->role == HF_COPY_PRIMARY)
        return decide(change, HF_COPY_SURE, HF_REASON_REQUESTED_PROMOTION, v->i);
    change->flags = is_forced(g, head) ? HF_FLAG_FORCED : 0;
    if (v->i == g->leader)
        return decide(change, HF_COPY_PROMOTE, HF_REASON_SITE_PROMOTED, v->i);
    if (safe && serves && v->state->phase != HF_ONLINE)
        return refuse(change, HF_REASON_IN_TRANSITION, v->i);
    change->flags |= safe && serves ? HF_FLAG_PLANNED : HF_FLAG_ON;
    change->instance = g->leader;
    change->number = v->i;
    return decide(change, HF_COPY_GIVE_WAY, HF_REASON_REQUESTED_PROMOTION, v->i);
}

/* A clean stop gives the log position that the other site must reach. */
/* A text in the command accepts that a primary which cannot start is retained. */
static bool demote(const struct hf_replication *g, const struct hf_head *head,
                   struct hf_change *change)
{
    bool offers = head->verb == HF_VERB_HAND_OVER;
    if (!g->spec->site[0])
        return refuse(change, HF_REASON_NO_SITE, g->members[0]);
    if (g->replicated ? g->root->standby : g->lead->copy.role == HF_COPY_FOLLOWS)
        return answer(change, HF_CHANGE_NOTED, HF_REASON_UNCHANGED, g->leader);
    bool given_up = g->lead->phase == HF_FAILED && g->lead->owner == HF_NODE_NONE;
    bool stuck =
        g->lead->copy.role == HF_COPY_PRIMARY && head->text[0] &&
        (g->lead->phase == HF_STRANDED || given_up || hf_site_is_awaited(g->core, g->leader));
    if (!stuck && (g->lead->phase != HF_ONLINE || hf_copy_is_vacant(&g->core->state, g->leader)))
        return refuse(change, g->lead->wanted ? HF_REASON_IN_TRANSITION : HF_REASON_IS_OFFLINE,
                      g->leader);
    change->instance = g->leader;
    if (stuck) /* it cannot hand over its last commits, so its data is retained */
        return decide(change, HF_COPY_KEEP, HF_REASON_OTHER_SITE_SERVES, g->leader);
    if (!g->replicated && !offers)
        return decide(change, HF_COPY_DEMOTE, HF_REASON_DEMOTED, g->leader);
    change->number = g->leader;
    change->flags = HF_FLAG_PLANNED | (offers ? HF_FLAG_ON : 0);
    return decide(change, HF_COPY_GIVE_WAY, offers ? HF_REASON_SITE_SWITCHOVER : HF_REASON_DEMOTED,
                  g->leader);
}

static bool rebuild(const struct hf_replication *g, const struct hf_case *v,
                    struct hf_change *change)
{
    if (v->state->copy.role == HF_COPY_PRIMARY)
        return refuse(change, HF_REASON_IS_PRIMARY, v->i);
    /* It may be all that is left. The phase does not yet show a failure that this decision handles.
     */
    const struct hf_report *report = hf_member_report(g->core, g->leader);
    bool failed = g->lead->phase == HF_ONLINE && !HF_PLANTED(RECOPY_WITHOUT_PRIMARY) &&
                  (!(hf_up_nodes(g->core) & hf_bit(g->lead->owner)) ||
                   (report && report->phase == HF_FAILED));
    if (v->i != g->leader && (g->lead->phase != HF_ONLINE || failed))
        return refuse(change, HF_REASON_WAITS_FOR, g->leader);
    change->flags = HF_FLAG_ON;
    return decide(change, HF_COPY_ANEW, HF_REASON_REQUESTED_ANEW, v->i);
}

static bool switch_over(const struct hf_replication *g, uint8_t node, enum hf_reason_code code,
                        struct hf_change *change)
{
    node = node == HF_NODE_NONE ? hf_switchover_target(g->core, g->leader) : node;
    if (node == HF_NODE_NONE)
        return refuse(change, g->lead->wanted ? HF_REASON_NO_REPLICA_READY : HF_REASON_IS_OFFLINE,
                      g->members[0]);
    change->type = HF_CHANGE_REFUSED;
    change->reason = hf_switchover_obstacle(g->core, g->leader, node);
    if (change->reason.code == HF_REASON_NONE)
        change->reason = hf_placement_conflict(g->core, g->leader, node);
    if (change->reason.code == HF_REASON_NONE)
        *change = hf_switchover_change(g, node, code);
    return true;
}

static bool promote_member(const struct hf_replication *g, const struct hf_case *v,
                           const struct hf_head *head, struct hf_change *change)
{
    bool safe = hf_rule_guarantees(&g->core->state, v->i) && !v->state->stamp.refused;
    if (g->lead->copy.role == HF_COPY_PRIMARY && g->lead->phase == HF_ONLINE && v->i != g->leader)
        return switch_over(g, hf_member_node(v->spec), HF_REASON_REQUESTED_PROMOTION, change);
    if (g->lead->copy.role == HF_COPY_PRIMARY)
        return promote(g, v, head, change);
    if (!g->root->term &&
        hf_replica_observed(g, v->i) & (HF_SAID_HOLDS_PRIMARY | HF_SAID_HOLDS_REPLICA)) {
        (void)decide(change, HF_COPY_ADOPT, HF_REASON_ADOPTED, g->members[0]);
        change->reason.node = hf_member_node(v->spec);
        return true;
    }
    if (!hf_copy_has_data(&g->core->state, v->i))
        return refuse(change, HF_REASON_COPY_NOT_MADE, v->i);
    if (!safe && !head->text[0])
        return refuse(change, HF_REASON_COPY_NOT_SAFE, v->i);
    change->flags = is_forced(g, head) ? HF_FLAG_FORCED : 0;
    bool proved = safe && v->state->copy.proof == HF_PROOF_HOLDS && !change->flags;
    enum hf_reason_code code = proved ? HF_REASON_PROMOTED : HF_REASON_PROMOTED_UNSAFE;
    (void)decide(change, HF_COPY_PROMOTE, hf_promotion_reason(g, v->i, code), g->leader);
    change->reason.number = safe && !proved ? HF_NO_LOSS_STATED : 0;
    return true;
}

/* Replaces a primary that appears to be running, without its cooperation and without loss. Under
 * quorum commit, the named replica wins only if no other has more log. */
static bool fail_over(const struct hf_replication *g, const struct hf_case *v,
                      struct hf_change *change)
{
    bool any = g->replicated && v->i == g->members[0];
    if (g->root->standby)
        return refuse(change, HF_REASON_IS_STANDBY, g->members[0]);
    if (g->lead->copy.role != HF_COPY_PRIMARY || !g->lead->wanted)
        return refuse(change, g->lead->wanted ? HF_REASON_IN_TRANSITION : HF_REASON_IS_OFFLINE,
                      g->members[0]);
    if (v->i == g->leader)
        return answer(change, HF_CHANGE_NOTED, HF_REASON_UNCHANGED, v->i);
    if (!hf_election_is_possible(g) || !hf_group_can_record(g->core) ||
        (!any && (v->state->copy.stand != HF_STAND_SAFE || !hf_member_runs(g->core, v->i))))
        return refuse(change, HF_REASON_NO_REPLICA_READY, g->members[0]);
    change->flags = HF_FLAG_ON;
    change->instance = g->leader;
    change->number = v->i;
    if (g->replicated)
        change->noticed_ms = g->core->wall_ms - hf_blame(g).stalled_ms;
    return decide(change, g->replicated ? HF_COPY_VACATE : HF_COPY_GIVE_WAY,
                  HF_REASON_REQUESTED_FAILOVER, v->i);
}

/* The change for the last member answers the command. */
static bool want_members(const struct hf_replication *g, const struct hf_head *head,
                         struct hf_change *change)
{
    (void)answer(change, HF_CHANGE_NOTED, HF_REASON_UNCHANGED, g->members[0]);
    for (unsigned k = 1; k < g->count; k++) {
        struct hf_case v = hf_case_of(g->core, g->members[k], g->proposal);
        struct hf_change own = hf_case_change(&v, HF_CHANGE_NOTED, HF_REASON_NONE);
        hf_decide_wanted(&v, head, &own);
        if (own.type != HF_CHANGE_WANTED || v.state->copy.role == HF_COPY_KEPT)
            continue;
        if (change->type == HF_CHANGE_WANTED && g->proposal) /* a dry run has none */
            hf_propose(g->proposal, change);
        *change = own;
    }
    return true;
}

static bool move_leader(const struct hf_replication *g, uint8_t node, struct hf_change *change)
{
    uint16_t i = node == HF_NODE_NONE ? hf_standby_successor(g)
                                      : hf_copy_member_on(&g->core->state, g->leader, node);
    enum hf_reason_code code = HF_REASON_NO_REPLICA_READY;
    if (i == HF_INSTANCE_NONE && node != HF_NODE_NONE)
        code = HF_REASON_NOT_POSSIBLE;
    else if (i == g->leader)
        code = HF_REASON_ALREADY_THERE;
    else if (i != HF_INSTANCE_NONE && g->core->state.spec.instances[i].copies.never_promoted)
        code = HF_REASON_NEVER_PROMOTED;
    else if (i != HF_INSTANCE_NONE)
        code = hf_standby_obstacle(g, i);
    if (code == HF_REASON_NONE && !hf_member_runs(g->core, i))
        code = HF_REASON_NO_REPLICA_READY;
    (void)refuse(change, code, g->members[0]);
    change->reason.node = node;
    if (code == HF_REASON_NONE)
        *change = hf_standby_change(g, i);
    return true;
}

static bool rejoin(const struct hf_replication *g, const struct hf_head *head,
                   struct hf_change *change)
{
    change->flags = strcmp(head->text, HF_REJOIN_ALL) == 0 ? HF_FLAG_ON : 0;
    for (unsigned k = 1; k < g->count; k++) {
        if (g->core->state.instances[g->members[k]].copy.role == HF_COPY_KEPT)
            return decide(change, HF_COPY_REJOIN, HF_REASON_REQUESTED_ANEW, g->members[0]);
    }
    return refuse(change, HF_REASON_IS_GROUP, g->members[0]);
}

/* The core cannot know what the other site has, so a promotion always states its loss. */
static bool decide_standby(const struct hf_replication *g, const struct hf_case *v,
                           const struct hf_head *head, struct hf_change *change)
{
    bool group = v->i == g->members[0];
    bool moves = head->verb == HF_VERB_MOVE && (group || v->i == g->leader);
    bool busy = g->root->offered || g->lead->copy.turn != HF_TURN_NONE;
    if (busy && (moves || (head->verb == HF_VERB_RECOPY && !group)))
        return refuse(change, HF_REASON_PROMOTION_BUSY, g->members[0]);
    if (moves)
        return move_leader(g, head->node, change);
    if (head->verb == HF_VERB_RECOPY)
        return group ? rejoin(g, head, change) : rebuild(g, v, change);
    if (head->verb != HF_VERB_PROMOTE || group)
        return false;
    if (!hf_copy_has_data(&g->core->state, v->i))
        return refuse(change, HF_REASON_COPY_NOT_MADE, v->i);
    if (!head->text[0])
        return refuse(change, HF_REASON_COPY_NOT_SAFE, v->i);
    change->flags = is_forced(g, head) ? HF_FLAG_FORCED : 0;
    return decide(change, HF_COPY_PROMOTE, HF_REASON_SITE_PROMOTED, v->i);
}

static bool demotes(const struct hf_head *head)
{
    return head->verb == HF_VERB_DEMOTE || head->verb == HF_VERB_HAND_OVER;
}

static bool decide_replicated(const struct hf_replication *g, const struct hf_case *v,
                              const struct hf_head *head, struct hf_change *change)
{
    bool group = v->i == g->members[0];
    if (g->root->standby && decide_standby(g, v, head, change))
        return true;
    if (head->verb == HF_VERB_MOVE && (group || v->i == g->leader))
        return switch_over(g, head->node, HF_REASON_REQUESTED_MOVE, change);
    if (group && (head->verb == HF_VERB_ONLINE || head->verb == HF_VERB_OFFLINE))
        return want_members(g, head, change);
    if (group && !demotes(head))
        return refuse(change, HF_REASON_IS_GROUP, v->i);
    if (head->verb == HF_VERB_RECOPY && g->lead->copy.role != HF_COPY_PRIMARY)
        return refuse(change, HF_REASON_WAITS_FOR, g->members[0]);
    return head->verb == HF_VERB_PROMOTE && promote_member(g, v, head, change);
}

bool hf_decide_copy_request(const struct hf_case *v, const struct hf_head *head,
                            struct hf_change *change)
{
    bool own = head->verb == HF_VERB_PROMOTE || demotes(head) || head->verb == HF_VERB_RECOPY ||
               head->verb == HF_VERB_FAILOVER;
    if (v->state->copy.role == HF_COPY_NONE)
        return own && refuse(change, HF_REASON_NO_COPY, v->i);
    struct hf_replication g = hf_replication_of(v->core, v->i, v->proposal);
    if (g.lead->copy.turn == HF_TURN_GIVES_WAY || (own && g.lead->copy.turn != HF_TURN_NONE))
        return refuse(change, HF_REASON_PROMOTION_BUSY, g.members[0]);
    if (head->verb == HF_VERB_ONLINE && v->state->copy.role == HF_COPY_KEPT)
        return v->state->copy.history.lacks_space && !g.root->offered &&
                       !HF_PLANTED(LACK_OF_SPACE_FINAL)
                   ? decide(change, HF_COPY_COMPARE, HF_REASON_COPY_COMPARE, g.leader)
                   : refuse(change, HF_REASON_IS_KEPT, v->i);
    if (head->verb == HF_VERB_FAILOVER)
        return fail_over(&g, v, change);
    if (g.replicated && decide_replicated(&g, v, head, change))
        return true;
    if (head->verb == HF_VERB_PROMOTE)
        return promote(&g, v, head, change);
    if (demotes(head))
        return demote(&g, head, change);
    return head->verb == HF_VERB_RECOPY && rebuild(&g, v, change);
}

void hf_copy_request_follows(struct hf_core *core, const struct hf_head *head,
                             const struct hf_change *change, struct hf_proposal *proposal)
{
    uint16_t i = change->instance;
    if (i >= HF_INSTANCES_MAX || change->type == HF_CHANGE_REFUSED ||
        core->state.instances[i].copy.role == HF_COPY_NONE)
        return;
    struct hf_replication g = hf_replication_of(core, i, proposal);
    struct hf_case v = hf_case_of(core, i, proposal);
    proposal->full = true; /* the next command finds the group as this one leaves it */
    /* A node with version 0.3.0 waits for the other site within the start. */
    bool starts = change->phase == HF_COPY_SURE && core->state.format >= HF_FORMAT_FIFTH;
    if (change->type == HF_CHANGE_COPY && change->phase != HF_COPY_LEAD && !starts &&
        (change->phase != HF_COPY_PROMOTE || !v.state->copy.made) && v.state->owner != HF_NODE_NONE)
        hf_case_stop(&v, &change->reason, HF_NODE_NONE, 0);
    bool all_rejoin = change->type == HF_CHANGE_COPY && change->phase == HF_COPY_REJOIN &&
                      change->flags & HF_FLAG_ON;
    for (unsigned k = 1; all_rejoin && k < g.count; k++) {
        v = hf_case_of(core, g.members[k], proposal);
        if (v.state->owner != HF_NODE_NONE && hf_rejoins_with_all(&core->state, v.i))
            hf_case_stop(&v, &change->reason, HF_NODE_NONE, 0);
    }
    if (head->verb != HF_VERB_OFFLINE || i == g.leader ||
        hf_spec_is_group(&core->state.spec.instances[head->instance]) || !is_forced(&g, head))
        return;
    struct hf_change out =
        hf_replication_change(i, HF_COPY_STAND, HF_REASON_COPY_OFFLINE, g.leader);
    out.number = HF_STAND_OUT;
    out.flags = HF_FLAG_FORCED;
    hf_propose(proposal, &out);
}
