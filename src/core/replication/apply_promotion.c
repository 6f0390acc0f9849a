/* apply_promotion.c - applies the decisions that change a group's primary. */
#include "base/planted.h"
#include "core/case.h"
#include "core/replication/apply.h"
#include "core/replication/history.h"
#include "core/replication/rule.h"
#include "core/replication/zones.h"
#include "core/times.h"

static bool is_replicated(const struct hf_group_update *g)
{
    return g->root->role == HF_COPY_GROUP;
}

/* The group remembers why its primary went, for the next primary's takeover record. */
static void note_cause(const struct hf_group_update *g)
{
    struct hf_instance_state *group = &g->state->instances[g->members[0]];
    uint16_t code = g->change->reason.code;
    group->takeover.cause = g->change->reason;
    group->takeover.noticed_ms = g->change->noticed_ms ? g->change->noticed_ms : g->wall_ms;
    group->takeover.from = hf_member_node(&g->state->spec.instances[g->change->instance]);
    if (hf_reason_is_failure(code) || code == HF_REASON_SWITCHOVER_UNDONE ||
        code == HF_REASON_REQUESTED_FAILOVER) /* delays a failback */
        hf_push_time(group->failovers, &group->failover_count, HF_FAILOVERS_KEPT, g->wall_ms);
}

bool hf_update_give_way(const struct hf_group_update *g)
{
    struct hf_copy_state *copy = &g->one->copy;
    bool demotes = g->change->number == g->change->instance;
    bool member = demotes && g->state->format >= HF_FORMAT_FOURTH && copy->role == HF_COPY_PRIMARY;
    for (unsigned k = 0; k < g->count; k++)
        member |= g->members[k] == g->change->number && !demotes;
    if (!member || copy->turn != HF_TURN_NONE)
        return false;
    if (copy->role != HF_COPY_PRIMARY)
        hf_update_take_from_site(g);
    copy->turn = HF_TURN_GIVES_WAY;
    copy->turn_order = g->state->index;
    copy->successor = (uint16_t)g->change->number;
    copy->planned = g->change->flags & HF_FLAG_PLANNED;
    copy->asked = g->change->flags & HF_FLAG_ON;
    copy->forced = g->change->flags & HF_FLAG_FORCED;
    copy->was_wanted = g->one->wanted;
    hf_update_want(g, g->one, false);
    if (!is_replicated(g))
        return true;
    note_cause(g);
    if (copy->planned && !demotes &&
        !hf_stand_votes(g->state->instances[copy->successor].copy.stand))
        g->state->instances[copy->successor].copy.stand = HF_STAND_NAMED;
    return true;
}

void hf_update_end_turn(struct hf_copy_state *copy)
{
    copy->turn = HF_TURN_NONE;
    copy->turn_order = copy->successor = 0;
    copy->planned = copy->asked = copy->was_wanted = copy->forced = false;
}

/* With slack, the primary could commit without the target while a lost promotion of that target can
 * still reappear. It therefore restarts only when this decision is durable. */
void hf_update_stay(const struct hf_group_update *g)
{
    if (is_replicated(g))
        note_cause(g);
    hf_update_want(g, g->one, g->one->copy.was_wanted);
    if (g->one->copy.planned && g->one->copy.successor == g->change->instance)
        hf_update_end_demotion(&g->one->copy);
    else
        hf_update_end_turn(&g->one->copy);
    if (g->root->slack)
        g->one->copy.turn = HF_TURN_PROMOTED;
}

static void supersede(const struct hf_group_update *g, struct hf_instance_state *old)
{
    bool follows = old->copy.planned;
    bool rejoins = old->copy.forked && !old->copy.asked && g->state->format >= HF_FORMAT_THIRD;
    rejoins |= old->copy.was_wanted && g->state->format >= HF_FORMAT_FIFTH;
    hf_update_end_turn(&old->copy);
    if (follows) {
        hf_update_follow(g, old, HF_DATA_ADOPT);
        hf_update_want(g, old, true);
    } else {
        hf_update_keep(g, old);
        old->copy.data = rejoins ? HF_DATA_REWIND : old->copy.data;
    }
    old->reason = g->change->choice;
}

/* A running server is promoted in place, which counts as another start attempt. */
static void serve(const struct hf_group_update *g, uint16_t from, uint64_t noticed_ms)
{
    struct hf_instance_state *one = g->one;
    one->copy.role = HF_COPY_PRIMARY;
    one->copy.turn = g->change->flags & HF_FLAG_FORCED ? HF_TURN_NONE : HF_TURN_PROMOTED;
    one->copy.data = HF_DATA_SPARE;
    one->copy.since_ms = g->wall_ms;
    one->copy.made = true;
    one->copy.disk_bad = false;
    hf_update_want(g, one, true);
    if (one->owner == HF_NODE_NONE || one->goal != HF_GOAL_RUN)
        return;
    struct hf_change change = *g->change;
    change.noticed_ms = noticed_ms;
    change.choice = hf_reason_node(HF_REASON_PROMOTED_IN_PLACE, one->owner);
    change.choice.instance = from;
    hf_takeover_start(&one->takeover, &change, one->owner, g->wall_ms);
    one->takeover.to = one->owner;
    one->attempt++;
    one->phase = one->phase == HF_ONLINE ? HF_RECOVERING : one->phase;
    one->since_ms = g->wall_ms;
}

static bool promote_shared(const struct hf_group_update *g)
{
    uint16_t i = g->change->instance, leader = hf_copy_leader(g->state, i);
    struct hf_instance_state *old = &g->state->instances[leader];
    bool forced = g->state->format >= HF_FORMAT_FOURTH && g->change->flags & HF_FLAG_FORCED;
    bool proved = g->one->copy.stand == HF_STAND_SAFE && !forced &&
                  g->change->reason.code != HF_REASON_PROMOTED_CONFLICT;
    if (g->one->copy.role == HF_COPY_PRIMARY)
        return false;
    if (leader == i)
        hf_update_take_from_site(g);
    uint64_t noticed_ms = leader != i ? old->takeover.noticed_ms : 0;
    hf_update_empty_set(g);
    for (unsigned k = 0; k < g->count; k++) {
        if (g->members[k] == i)
            g->root->lead = (uint8_t)k;
    }
    g->root->term++;
    hf_history_record(g->state, g->change, proved);
    if (leader != i)
        supersede(g, old);
    serve(g, leader, noticed_ms >= g->wall_ms - 3600000 ? noticed_ms : g->wall_ms);
    return true;
}

/* ---- Replicated instances ---- */

bool hf_update_vacate(const struct hf_group_update *g)
{
    if (!is_replicated(g) || g->one->copy.role != HF_COPY_PRIMARY)
        return false;
    note_cause(g);
    hf_update_follow(g, g->one, HF_DATA_ADOPT);
    hf_update_stand(g, &g->one->copy, HF_STAND_SAFE);
    g->one->copy.proof = HF_PROOF_LAPSED;
    g->root->term++;
    if (g->change->reason.code == HF_REASON_PRIMARY_STALLED)
        hf_update_backoff(g, &g->root->backoff, HF_STALL_BACKOFF_MS);
    if (g->change->flags & HF_FLAG_ON && g->change->number < HF_INSTANCES_MAX) {
        g->root->asked = true;
        g->root->successor = (uint16_t)g->change->number;
    }
    return true;
}

/* Before format 5, the former primary stays stopped after a promotion with accepted loss. */
static void follow_elected(const struct hf_group_update *g, unsigned k, uint16_t former)
{
    struct hf_instance_state *one = &g->state->instances[g->members[k]];
    bool led = g->members[k] == former, planned = one->copy.planned;
    bool voted = hf_stand_votes(one->copy.stand);
    bool wanted = one->copy.turn == HF_TURN_GIVES_WAY ? one->copy.was_wanted : one->wanted;
    one->stamp.older_ms = 0;
    one->stamp.accept_older = false;
    if (voted && g->change->number >> k & 1) {
        one->copy.stand = g->root->slack ? one->copy.stand : (uint8_t)HF_STAND_SAFE;
        return;
    }
    bool named = g->change->number >> (HF_MEMBERS_MAX + k) & 1;
    hf_update_stand(g, &one->copy, named ? HF_STAND_NAMED : HF_STAND_OUT);
    hf_update_end_turn(&one->copy);
    struct hf_reason why = hf_reason_make(HF_REASON_SUPERSEDED);
    why.instance = g->change->instance;
    if ((led || (voted && g->state->format < HF_FORMAT_FOURTH)) &&
        g->change->reason.code == HF_REASON_PROMOTED_UNSAFE && g->state->format < HF_FORMAT_FIFTH) {
        hf_update_keep(g, one);
        one->reason = why;
    } else if (led && (one->owner == HF_NODE_NONE || one->goal == HF_GOAL_STOP)) {
        bool rewinds =
            hf_history_judge(g->state, former, HF_SAID_FORKED, false) == HF_VERDICT_REWIND ||
            g->state->format < HF_FORMAT_FOURTH;
        enum hf_copy_data data = rewinds ? HF_DATA_REWIND : HF_DATA_COMPARE;
        hf_update_follow(g, one, planned ? HF_DATA_ADOPT : data);
        hf_update_want(g, one, wanted);
        why.code = rewinds ? HF_REASON_COPY_REWIND : HF_REASON_COPY_COMPARE;
        why.code = planned ? (uint16_t)HF_REASON_FOLLOWS_NOW : why.code;
        one->reason = why;
    }
}

static uint8_t running_members(const struct hf_group_update *g)
{
    unsigned set = 0;
    for (unsigned k = 1; k < g->count; k++) {
        const struct hf_instance_state *one = &g->state->instances[g->members[k]];
        if (one->wanted && one->copy.made && one->phase == HF_ONLINE &&
            one->owner != HF_NODE_NONE && g->state->nodes[one->owner].up &&
            !g->state->nodes[one->owner].drained)
            set |= 1U << k;
    }
    return (uint8_t)set;
}

static bool name_one_of(const struct hf_group_update *g, uint8_t set)
{
    uint16_t i = hf_copy_substitute_among(g->state, g->members[0], set);
    if (i != HF_INSTANCE_NONE)
        g->state->instances[i].copy.stand = HF_STAND_NAMED;
    return i != HF_INSTANCE_NONE;
}

/* With a single acknowledgement, one remote member replaces the whole rule. The new primary has not
 * served yet, so no state relies on the former members. */
static void await_one_remote(const struct hf_group_update *g, uint8_t usable, bool strict)
{
    uint16_t root = g->members[0];
    uint8_t in_rule = hf_zones_in_rule(g->state, root);
    for (unsigned k = 1; !strict && k < g->count; k++) {
        if (!hf_copy_may_vote(g->state, g->members[k]))
            usable &= (uint8_t) ~(1U << k);
    }
    if (hf_zones_margin(g->state, root, in_rule) > 0 ||
        (!(in_rule & usable) &&
         hf_copy_substitute_among(g->state, root, usable) == HF_INSTANCE_NONE))
        return;
    g->root->slack = 0;
    hf_update_empty_set(g);
    (void)name_one_of(g, usable);
}

/* A switchover to another site turns remote voters into local ones. If too few remote members
 * remain to outnumber the slack, commits wait for all replicas at first. */
void hf_update_await_remote(const struct hf_group_update *g)
{
    const struct hf_state *state = g->state;
    uint16_t root = g->members[0];
    uint8_t remote = hf_zones_remote(state, hf_copy_leader(state, root));
    uint8_t running = remote & running_members(g);
    bool strict = hf_zones_mode(state, root) == HF_CROSS_SITE_REQUIRED;
    uint8_t usable = strict ? remote : running;
    if (!usable || HF_PLANTED(FIRST_RULE_LOCAL))
        return;
    if (state->spec.instances[root].copies.single_ack && !HF_PLANTED(SINGLE_FIRST_RULE_BLOCKS)) {
        await_one_remote(g, usable, strict);
        return;
    }
    do {
        if (hf_zones_margin(state, root, hf_zones_in_rule(state, root)) > 0)
            return;
    } while (name_one_of(g, hf_zones_in_rule(state, root) ? running : usable));
    if (hf_zones_in_rule(state, root) & usable && !HF_PLANTED(SWITCHOVER_KEEPS_SLACK))
        hf_update_revoke_votes(g, HF_STAND_NAMED);
}

static void require_replicas(const struct hf_group_update *g)
{
    hf_update_await_remote(g);
    unsigned needed = hf_rule_for_commits(g->state, g->members[0]).needed;
    for (; needed < g->state->spec.instances[g->members[0]].copies.required; needed++) {
        uint16_t i = hf_copy_substitute(g->state, g->members[0]);
        if (i != HF_INSTANCE_NONE && !HF_PLANTED(NEW_PRIMARY_ALONE))
            g->state->instances[i].copy.stand = HF_STAND_NAMED;
    }
}

/* A promotion brings an offline instance online. Without its replicas, `required` would not hold.
 */
static void want_replicas(const struct hf_group_update *g, bool alone)
{
    for (unsigned k = 1; k < g->count; k++) {
        const struct hf_instance_state *one = &g->state->instances[g->members[k]];
        if (one->wanted && !(alone && one == g->one))
            return;
    }
    for (unsigned k = 1; k < g->count; k++) {
        struct hf_instance_state *one = &g->state->instances[g->members[k]];
        if (one->copy.role == HF_COPY_FOLLOWS)
            hf_update_want(g, one, true);
    }
}

/* A switchover keeps a quorum rule: the former primary has every commit and takes over the
 * target's vote. After any other promotion, commits wait for all remaining voters at first. */
static bool elect(const struct hf_group_update *g)
{
    uint16_t former = hf_copy_leader(g->state, g->members[0]), code = g->change->reason.code;
    struct hf_copy_state *old = &g->state->instances[former].copy;
    const struct hf_takeover *vacancy = &g->state->instances[g->members[0]].takeover;
    if (g->one->copy.role == HF_COPY_PRIMARY || g->one->copy.role == HF_COPY_GROUP)
        return false;
    bool offline = !g->state->instances[former].wanted && !old->was_wanted;
    bool standby = g->root->standby; /* its leader is an ordinary replica from now on */
    /* Data that was retained because of the former primary is compared with the new one. */
    if (standby || (g->state->format >= HF_FORMAT_FIFTH && code == HF_REASON_PROMOTED_UNSAFE))
        hf_update_resume_retained(g, HF_DATA_COMPARE);
    if (standby) {
        hf_update_take_from_site(g);
        note_cause(g);
    }
    if (code != HF_REASON_PROMOTED && g->state->format >= HF_FORMAT_FOURTH)
        g->root->lossy = code != HF_REASON_SITE_HANDED_OVER && !HF_PLANTED(LOSS_PROVED);
    g->root->term++;
    g->root->slack = old->planned ? g->root->slack : 0;
    hf_update_end_turn(g->root);
    hf_history_record(g->state, g->change, code == HF_REASON_PROMOTED);
    for (unsigned k = 1; k < g->count; k++) {
        if (g->members[k] == g->change->instance)
            g->root->lead = (uint8_t)k;
        else
            follow_elected(g, k, standby ? g->members[0] : former);
    }
    if (g->root->slack && hf_stand_votes(g->one->copy.stand)) {
        hf_update_stand(g, old, g->one->copy.stand);
        old->proof = HF_PROOF_LAPSED;
    }
    if ((code == HF_REASON_PROMOTED_UNSAFE || code == HF_REASON_SITE_PROMOTED) &&
        g->state->format >= HF_FORMAT_FOURTH) {
        g->one->stamp.value = 0; /* the administrator has accepted older data */
        g->one->stamp.refused = false;
    }
    /* A rebuild or `online` may have started only this member of a standby. */
    bool alone = standby && g->state->format >= HF_FORMAT_FIFTH &&
                 g->state->spec.instances[g->members[0]].copies.required;
    if ((offline || alone) && g->state->format >= HF_FORMAT_FOURTH)
        want_replicas(g, alone);
    if (offline && HF_PLANTED(RETAINED_AWAITED))
        old->stand = HF_STAND_NAMED;
    hf_update_stand(g, &g->one->copy, HF_STAND_OUT);
    g->one->copy.proof = HF_PROOF_LAPSED;
    serve(g, former, vacancy->noticed_ms);
    g->one->takeover.cause = vacancy->cause;
    g->one->takeover.from = vacancy->from;
    require_replicas(g);
    return true;
}

bool hf_update_promote(const struct hf_group_update *g)
{
    return is_replicated(g) ? elect(g) : promote_shared(g);
}

bool hf_update_adopt(const struct hf_group_update *g)
{
    if (!is_replicated(g) || g->root->term || g->root->standby ||
        g->one->copy.role != HF_COPY_FOLLOWS)
        return false;
    for (unsigned k = 1; k < g->count; k++) {
        g->state->instances[g->members[k]].copy.data = HF_DATA_SPARE;
        g->root->lead = g->members[k] == g->change->instance ? (uint8_t)k : g->root->lead;
    }
    g->root->term++;
    g->one->copy.role = HF_COPY_PRIMARY;
    g->one->copy.turn = HF_TURN_PROMOTED;
    g->one->copy.made = true;
    g->one->copy.data = g->change->flags & HF_FLAG_ON ? HF_DATA_CREATE : HF_DATA_SPARE;
    return true;
}
