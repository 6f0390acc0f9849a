/* decide_request.c - an administrator's command becomes a change, or a refusal with its reason. */
#include <string.h>

#include "base/assert.h"
#include "base/planted.h"
#include "core/case.h"
#include "core/decide_patch.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/maintenance.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/operation/decide.h"
#include "core/path.h"
#include "core/preparation.h"
#include "core/remove.h"
#include "core/replication/decide.h"
#include "core/request.h"
#include "core/stage.h"
#include "core/witness_state.h"

/* A move on request: refused with the reason, or begun. */
static void decide_move(const struct hf_case *v, const struct hf_head *head,
                        struct hf_change *change)
{
    struct hf_reason reason = hf_reason_make(HF_REASON_IS_OFFLINE);
    change->type = HF_CHANGE_REFUSED;
    uint8_t node = head->node;
    if (v->state->phase != HF_ONLINE) {
        if (v->state->owner != HF_NODE_NONE)
            reason.code = HF_REASON_IN_TRANSITION;
        change->reason = reason;
        return;
    }
    if (node == HF_NODE_NONE)
        node = hf_case_choose(v, v->state->owner, change);
    if (node == HF_NODE_NONE)
        reason.code = HF_REASON_NO_OWNER_LEFT;
    else if (node == v->state->owner)
        reason = hf_reason_node(HF_REASON_ALREADY_THERE, node);
    else if (!(hf_spec_possible(&v->core->state.spec, v->spec) & hf_bit(node)))
        reason = hf_reason_node(HF_REASON_NOT_POSSIBLE, node);
    else if (!hf_case_rejected(v, node, head->flags & HF_HEAD_FORCE, &reason)) {
        change->type = HF_CHANGE_GOAL_STOP;
        change->node = node;
        change->noticed_ms = v->core->wall_ms;
        reason = hf_reason_node(HF_REASON_REQUESTED_MOVE, node);
    }
    change->reason = reason;
}

void hf_decide_wanted(const struct hf_case *v, const struct hf_head *head, struct hf_change *change)
{
    bool online = head->verb == HF_VERB_ONLINE;
    bool retry = online && v->state->phase != HF_ONLINE && v->state->wanted;
    if (v->state->wanted == online && !retry) {
        change->type = HF_CHANGE_NOTED;
        change->reason = hf_reason_make(HF_REASON_UNCHANGED);
        return;
    }
    change->type = HF_CHANGE_WANTED;
    change->flags = online ? HF_FLAG_ON : 0;
    /* A backup may have been restored while the instance was offline. A retry accepts nothing. */
    bool replica = hf_spec_is_member(v->spec) && hf_copy_leader(&v->core->state, v->i) != v->i;
    bool chosen = online && strcmp(head->text, HF_STAMP_REFUSE_OLDER) != 0;
    if (chosen && !retry && !replica && v->state->stamp.value)
        change->flags |= HF_FLAG_ACCEPT_OLDER;
    /* An operation that is undone must not take it offline again. */
    if (chosen && v->state->part.operation && v->core->state.format >= HF_FORMAT_FIFTH)
        change->flags |= HF_FLAG_PLANNED;
    change->reason =
        hf_reason_make(online ? HF_REASON_REQUESTED_ONLINE : HF_REASON_REQUESTED_OFFLINE);
}

static void decide_on_instance(struct hf_core *core, const struct hf_head *head,
                               struct hf_proposal *proposal, struct hf_change *change)
{
    uint16_t i = head->instance;
    if (i >= HF_INSTANCES_MAX || !core->state.spec.instances[i].name[0]) {
        change->type = HF_CHANGE_REFUSED;
        change->reason = hf_reason_make(HF_REASON_UNKNOWN_INSTANCE);
        return;
    }
    struct hf_case v = hf_case_of(core, i, proposal);
    change->instance = i;
    change->generation = v.state->generation;
    /* A node that shuts down still needs offline and online. */
    bool only_wanted = head->verb == HF_VERB_OFFLINE || head->verb == HF_VERB_ONLINE;
    /* An operation cannot start its primary until `promote` ends the wait for the other site. */
    bool confirms = head->verb == HF_VERB_PROMOTE && hf_site_is_awaited(core, i);
    if (!only_wanted && !confirms && hf_operation_refuses(&core->state, i, change))
        return;
    if (head->verb == HF_VERB_RESTART) {
        hf_decide_restart(&v, change);
        return;
    }
    if (hf_in_maintenance(&core->state, i) && !only_wanted && !confirms) {
        change->reason = hf_reason_make(HF_REASON_IN_MAINTENANCE);
        change->reason.instance = i;
        return;
    }
    if (hf_decide_copy_request(&v, head, change))
        return;
    if (head->verb == HF_VERB_MOVE)
        decide_move(&v, head, change);
    else
        hf_decide_wanted(&v, head, change);
}

uint32_t hf_node_flags(const struct hf_node_state *node)
{
    return (node->drained ? HF_FLAG_DRAINED : 0) | (node->quarantined ? HF_FLAG_QUARANTINED : 0) |
           (node->fenced ? HF_FLAG_FENCED : 0) | (node->watchdog ? HF_FLAG_WATCHDOG : 0);
}

static void decide_on_node(struct hf_core *core, const struct hf_head *head,
                           struct hf_change *change)
{
    uint8_t node = head->node;
    change->type = HF_CHANGE_REFUSED;
    change->reason = hf_reason_make(HF_REASON_UNKNOWN_NODE);
    if (node >= HF_NODES_MAX || !core->state.spec.nodes[node].name[0])
        return;
    const struct hf_node_state *state = &core->state.nodes[node];
    uint32_t flags = hf_node_flags(state);
    uint32_t wanted = flags;
    change->node = node;
    if (head->verb == HF_VERB_DRAIN) {
        wanted |= HF_FLAG_DRAINED;
        change->reason = hf_reason_node(HF_REASON_DRAINED, node);
    } else if (head->verb == HF_VERB_RESUME) {
        wanted &= ~(HF_FLAG_DRAINED | HF_FLAG_QUARANTINED);
        change->reason = hf_reason_node(HF_REASON_RESUMED, node);
    } else if (state->up || (hf_path_shut(state) && hf_up_nodes(core) & hf_bit(node))) {
        change->reason = hf_reason_node(HF_REASON_NODE_IS_UP, node);
        return;
    } else {
        wanted |= HF_FLAG_FENCED;
        change->reason = hf_reason_node(HF_REASON_CONFIRMED_FENCED, node);
    }
    change->type = wanted == flags ? HF_CHANGE_NOTED : HF_CHANGE_NODE_FLAGS;
    change->flags = wanted;
    if (wanted == flags)
        change->reason = hf_reason_node(HF_REASON_UNCHANGED, node);
}

/*
 * Every node's corosync must know a joiner before it comes, and the joiner all of them: nodes that
 * do not know each other never form a ring together. Those that are down would be shut out. Who was
 * let in and has not come yet has a list of nodes from before, however late it starts: nobody else
 * is let in until it is up, or removed.
 */
static struct hf_reason may_join(const struct hf_core *core, uint8_t joiner)
{
    const struct hf_state *state = &core->state;
    /* Its file may list it alone, and count at its next start: hf_core_second_settled. */
    if (hf_witness_outlives_pair(core))
        return hf_reason_make(HF_REASON_VOTES_BUSY);
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        bool here = hf_up_nodes(core) & hf_bit(n);
        if (!state->spec.nodes[n].name[0] || here || n == joiner || HF_PLANTED(JOIN_NOT_KNOWN))
            continue;
        return hf_reason_node(
            state->nodes[n].joined_epoch ? HF_REASON_JOIN_NEEDS_ALL : HF_REASON_JOIN_BUSY, n);
    }
    return hf_reason_make(HF_REASON_NONE);
}

static void decide_join(struct hf_core *core, const struct hf_head *head, struct hf_change *change)
{
    const struct hf_spec *spec = &core->state.spec;
    uint8_t known = hf_spec_find_node(spec, head->text);
    change->type = HF_CHANGE_REFUSED;
    if (known != HF_NODE_NONE) {
        bool same = !strcmp(spec->nodes[known].public_address, head->address) &&
                    !strcmp(spec->nodes[known].private_address, head->address2);
        bool again = same && !(hf_up_nodes(core) & hf_bit(known));
        change->type = again ? HF_CHANGE_NOTED : HF_CHANGE_REFUSED;
        change->reason = hf_reason_node(again ? HF_REASON_UNCHANGED : HF_REASON_NAME_TAKEN, known);
        struct hf_reason hinders = may_join(core, known);
        if (again && hinders.code != HF_REASON_NONE) {
            change->type = HF_CHANGE_REFUSED;
            change->reason = hinders;
        }
        return;
    }
    uint8_t slot = hf_node_free_slot(&core->state, head->text);
    change->reason = slot != HF_NODE_NONE ? may_join(core, HF_NODE_NONE)
                                          : hf_reason_make(HF_REASON_CLUSTER_FULL);
    /* The removed node with this ID is still in the ring. Members would differ on whether their
     * corosync.conf lists it, and no reload would wait for them (hf_core_reload_awaits). */
    if (change->reason.code == HF_REASON_NONE && core->quorum.nodes & hf_bit(slot) &&
        !HF_PLANTED(JOIN_BEFORE_DROPPED))
        change->reason = hf_reason_make(HF_REASON_VOTES_BUSY);
    if (change->reason.code != HF_REASON_NONE)
        return;
    change->type = HF_CHANGE_NODE_ADD;
    change->node = slot;
    change->reason = hf_reason_node(HF_REASON_NODE_ADDED, change->node);
    memcpy(change->text, head->text, sizeof(head->text));
    memcpy(change->address, head->address, sizeof(change->address));
    memcpy(change->address2, head->address2, sizeof(change->address2));
}

/* The witness's vote comes and goes like that of a node: not together with another one. */
static void decide_apply(struct hf_core *core, const struct hf_queued *queued,
                         struct hf_proposal *proposal, struct hf_change *change)
{
    const struct hf_head *head = &queued->head;
    change->reason = hf_stage_check(core, queued->origin, head->id);
    bool checked = change->reason.code == HF_REASON_CONFIGURED;
    bool vote =
        checked && hf_spec_other_witness(&core->state.spec.cluster, &core->stage.spec.cluster);
    if (vote && (proposal->vote || !hf_core_votes_settled(core)))
        change->reason = hf_reason_make(HF_REASON_VOTES_BUSY);
    else if (checked)
        change->type = HF_CHANGE_CONFIG;
    proposal->vote |= vote;
    memcpy(change->text, head->text, sizeof(head->text));
    memcpy(change->address2, head->address2, sizeof(change->address2));
}

/* What is asked for besides is looked at once this is in force: a file that was written before
 * would bring back a node that was removed, and drop one that was let in. */
static bool is_other_spec(uint8_t type)
{
    return type == HF_CHANGE_CONFIG || type == HF_CHANGE_NODE_ADD || type == HF_CHANGE_NODE_REMOVE;
}

struct hf_change hf_request_foresee(const struct hf_core *core, const struct hf_head *head)
{
    struct hf_core *unchanged = (struct hf_core *)core;
    struct hf_change change = hf_change_make(HF_CHANGE_REFUSED, HF_REASON_NONE);
    HF_ASSERT(head->verb != HF_VERB_MOVE && head->verb != HF_VERB_RESTART);
    if (head->verb == HF_VERB_MAINTENANCE_OFF)
        hf_decide_maintenance(unchanged, head, &change);
    else if (head->verb != HF_VERB_RESUME && head->verb != HF_VERB_CONFIRM_FENCED)
        decide_on_instance(unchanged, head, NULL, &change);
    else if (!hf_patch_answers(&core->state, head, &change))
        decide_on_node(unchanged, head, &change);
    return change;
}

void hf_decide_request(struct hf_core *core, const struct hf_queued *queued,
                       struct hf_proposal *proposal)
{
    const struct hf_head *head = &queued->head;
    bool was_full = proposal->full;
    HF_ASSERT(queued->origin < HF_NODES_MAX);
    struct hf_change change = hf_change_make(HF_CHANGE_REFUSED, HF_REASON_NONE);
    switch ((enum hf_verb)head->verb) {
    case HF_VERB_ONLINE:
    case HF_VERB_OFFLINE:
    case HF_VERB_MOVE:
    case HF_VERB_PROMOTE:
    case HF_VERB_DEMOTE:
    case HF_VERB_RECOPY:
    case HF_VERB_FAILOVER:
    case HF_VERB_HAND_OVER:
        decide_on_instance(core, head, proposal, &change);
        break;
    case HF_VERB_MAINTENANCE_ON:
    case HF_VERB_MAINTENANCE_OFF:
    case HF_VERB_RESTART: /* these need a decision of their own */
        proposal->full = true;
        if (proposal->count)
            return;
        if (head->verb == HF_VERB_RESTART)
            decide_on_instance(core, head, proposal, &change);
        else if (head->verb == HF_VERB_MAINTENANCE_OFF ||
                 !hf_operation_refuses(&core->state, head->instance, &change))
            hf_decide_maintenance(core, head, &change);
        break;
    case HF_VERB_DRAIN:
    case HF_VERB_RESUME:
    case HF_VERB_CONFIRM_FENCED:
        if (!hf_patch_answers(&core->state, head, &change))
            decide_on_node(core, head, &change);
        break;
    case HF_VERB_JOIN:
        decide_join(core, head, &change);
        break;
    case HF_VERB_APPLY:
        decide_apply(core, queued, proposal, &change);
        break;
    case HF_VERB_REMOVE:
        if (!hf_patch_answers(&core->state, head, &change))
            hf_decide_remove(core, queued, proposal, &change);
        break;
    case HF_VERB_PATCH: /* in a decision of its own: it looks at what the others change */
        if (!proposal->count)
            hf_decide_patch(core, queued, proposal, &change);
        proposal->full = true;
        return;
    case HF_VERB_OPERATION: /* likewise */
        if (!proposal->count)
            hf_decide_operation(core, queued, proposal);
        proposal->full = true;
        return;
    case HF_VERB_NONE:
    case HF_VERBS:
        break;
    }
    if (hf_command_is_held(core, queued, &change)) {
        proposal->full = was_full;
        return;
    }
    /* From a newer node: this one, which coordinates, has no word for it. */
    if (change.type == HF_CHANGE_REFUSED && change.reason.code == HF_REASON_NONE)
        change.reason = hf_reason_node(HF_REASON_UNKNOWN_COMMAND, core->config.node);
    HF_ASSERT(change.reason.code != HF_REASON_NONE); /* people are told why */
    change.origin = queued->origin;
    change.request = head->id;
    if (change.type == HF_CHANGE_GOAL_STOP) {
        struct hf_case v = hf_case_of(core, change.instance, proposal);
        hf_case_move(&v, &change);
    } else {
        hf_propose(proposal, &change);
    }
    hf_copy_request_follows(core, head, &change, proposal);
    proposal->full |= is_other_spec(change.type) && !HF_PLANTED(REMOVAL_NOT_DURABLE);
}
