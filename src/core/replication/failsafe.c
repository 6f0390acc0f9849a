/* failsafe.c - judges a member by its replication connections when its node is out of the cluster.
 */
#include "core/replication/failsafe.h"

#include "base/planted.h"
#include "core/actions.h"
#include "core/inside.h"
#include "core/local.h"
#include "core/maintenance.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/replication/decide.h"
#include "core/replication/local.h"
#include "core/replication/primary.h"

#define GRACE_MS (4 * HF_SILENT_MS) /* for a spared member to regain contact */
#define JOIN_MS HF_SILENT_MS        /* a restarted daemon normally has quorum by then */
#define BUILD_MS 480000U            /* the connection of a copy outlasts an outage of this length */
#define PASSIVE UINT64_MAX          /* the subject of a stream that only observes */

/* Tracks when a condition last held: UINT64_MAX while it holds, and 0 if it never has. */
static uint64_t held_until(const struct hf_core *core, uint64_t *until_ms, bool holds)
{
    if (holds || *until_ms == UINT64_MAX)
        *until_ms = holds ? UINT64_MAX : core->now_ms;
    return *until_ms;
}

static bool is_eligible(const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_state *one = &state->instances[i];
    return hf_spec_is_member(&state->spec.instances[i]) && state->format >= HF_FORMAT_FOURTH &&
           one->wanted && one->goal == HF_GOAL_RUN && one->copy.turn == HF_TURN_NONE &&
           !hf_copy_is_vacant(state, i) && !hf_copy_is_standby(state, i) &&
           !HF_PLANTED(NO_FAILSAFE);
}

/* Such a member serves nobody, and the copy tools cannot resume after a stop (I20). */
static bool is_being_built(const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_state *one = &state->instances[i];
    return is_eligible(state, i) && hf_failsafe_wait_ms(state) && one->phase == HF_RECOVERING &&
           one->copy.role == HF_COPY_FOLLOWS && !one->copy.made &&
           !hf_stand_votes(one->copy.stand) && !state->nodes[one->owner].drained &&
           !hf_is_held(state, i);
}

/* ---- On the node without quorum ---- */

static uint8_t attached_replicas(const struct hf_core *core, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned attached = 0;
    for (unsigned k = 1, count = hf_copy_members(&core->state, i, members); k < count; k++) {
        if (members[k] != i && core->local[i].copy.said & HF_SAID_ATTACHED(k))
            attached |= 1U << k;
    }
    return (uint8_t)attached;
}

/* An administrator's promotion needs another member and a majority of the nodes. */
static bool has_rival(const struct hf_core *core, uint16_t i, unsigned attached)
{
    const struct hf_state *state = &core->state;
    uint16_t members[HF_MEMBERS_MAX];
    unsigned count = hf_copy_members(state, i, members);
    uint64_t others = hf_state_voters(state) & ~hf_bit(core->config.node);
    for (unsigned k = 1; k < count; k++) {
        if (attached >> k & 1)
            others &= ~hf_bit(hf_member_node(&state->spec.instances[members[k]]));
    }
    if (HF_PLANTED(FAILSAFE_IN_MINORITY) ||
        (HF_PLANTED(FAILSAFE_ALONE) && !hf_copy_awaited(state, i)))
        return false;
    bool all = attached && hf_count_bits(attached) + 2 == count;
    return !all && hf_enough_nodes(others, hf_state_voters(state));
}

/* For a node without quorum. A suspended server reports nothing, so its last confirmation of the
 * rule counts. */
static enum hf_primary_verdict judge_primary(const struct hf_core *core, uint16_t i)
{
    const struct hf_state *state = &core->state;
    uint8_t attached = attached_replicas(core, i);
    const struct hf_primary_case primary = {
        .rule = hf_rule_for_commits(state, i),
        .linked = attached,
        .has_rival = has_rival(core, i, attached),
        .enforces_rule =
            core->local[i].copy.enforced == state->instances[hf_copy_root(state, i)].copy.order,
        .kill_commits = hf_engine(state->spec.instances[i].engine.type)->is & HF_KILL_COMMITS};
    return hf_primary_judge(&primary);
}

static bool runs_here(const struct hf_core *core, uint16_t i)
{
    const struct hf_local *local = &core->local[i];
    const struct hf_instance_state *one = &core->state.instances[i];
    return local->phase == HF_ONLINE && !core->shutting_down && is_eligible(&core->state, i) &&
           one->owner == core->config.node && local->generation == one->generation;
}

bool hf_failsafe_has_proof(const struct hf_core *core, uint16_t i)
{
    const struct hf_local_copy *copy = &core->local[i].copy;
    uint8_t role = core->state.instances[i].copy.role;
    bool passive = copy->subject == PASSIVE;
    if (!copy->id || !runs_here(core, i) || (!passive && copy->role != role))
        return false;
    if (role != HF_COPY_PRIMARY)
        return copy->said & HF_SAID_PRIMARY_ANSWERS &&
               (!hf_site_shows_successor(&core->state, i, &core->local[i].site.view) ||
                HF_PLANTED(SITE_REPLICAS_STAY)) &&
               (passive || copy->subject == hf_copy_subject(&core->state, i));
    return judge_primary(core, i) == HF_PRIMARY_SERVES || HF_PLANTED(FAILSAFE_UNPROVED);
}

/* Without quorum, the usual stream must not start, because it configures the server. A stream
 * without a polling interval only observes, and is replaced when quorum returns. */
static void observe_passively(struct hf_core *core, uint16_t i)
{
    struct hf_local_copy *copy = &core->local[i].copy;
    uint64_t at_ms = core->quorum_lost_ms + JOIN_MS;
    at_ms = copy->retry_ms > at_ms ? copy->retry_ms : at_ms;
    if (copy->id || !runs_here(core, i))
        return;
    if (core->now_ms < at_ms) {
        hf_wake_at(core, at_ms);
        return;
    }
    copy->id = hf_emit_step(core, HF_STEP_COPIES, i, 0, 0);
    copy->subject = PASSIVE;
    if (copy->addresses == HF_ADDRESSES_HELD)
        copy->addresses = HF_ADDRESSES_UNKNOWN;
}

/* The time since which the instance has had neither quorum nor a proof, or UINT64_MAX. */
static uint64_t unproved_since(struct hf_core *core, uint16_t i)
{
    uint64_t until_ms =
        held_until(core, &core->local[i].copy.proof_ms, hf_failsafe_has_proof(core, i));
    return until_ms > core->quorum_lost_ms ? until_ms : core->quorum_lost_ms;
}

/* An older coordinator does not allow for the wait. */
uint32_t hf_failsafe_wait_ms(const struct hf_state *state)
{
    return state->format >= HF_FORMAT_FIFTH && !HF_PLANTED(NO_QUORUM_WAIT)
               ? state->spec.cluster.quorum_loss_stop_ms
               : 0;
}

/* Whether nothing on this node can commit. No rule fences a companion, or a server that was started
 * by hand. */
static bool may_wait(const struct hf_core *core, uint16_t i)
{
    const struct hf_state *state = &core->state;
    const struct hf_local *local = &core->local[i];
    bool keeps_address =
        local->copy.addresses == HF_ADDRESSES_WITHDRAWN && local->address_up && !local->side.id;
    if (!runs_here(core, i) || keeps_address || local->companions_up || hf_in_maintenance(state, i))
        return false;
    if (state->instances[i].copy.role != HF_COPY_PRIMARY)
        return hf_failsafe_is_replica(core, i) &&
               !hf_site_shows_successor(state, i, &local->site.view);
    enum hf_primary_verdict verdict = judge_primary(core, i);
    return verdict == HF_PRIMARY_WAITS || verdict == HF_PRIMARY_SUSPENDED ||
           HF_PLANTED(COMMITTING_PRIMARY_WAITS);
}

static bool builds_here(const struct hf_core *core, uint16_t i)
{
    const struct hf_local *local = &core->local[i];
    const struct hf_instance_state *one = &core->state.instances[i];
    return local->phase == HF_RECOVERING && !core->shutting_down &&
           one->owner == core->config.node && local->generation == one->generation &&
           local->main.id && local->main.step == HF_STEP_ENGINE_START &&
           is_being_built(&core->state, i);
}

uint64_t hf_failsafe_duty_since(struct hf_core *core, uint16_t i)
{
    observe_passively(core, i);
    if (builds_here(core, i))
        return core->quorum_lost_ms + BUILD_MS;
    uint64_t since_ms = unproved_since(core, i);
    uint64_t waited_ms = held_until(core, &core->local[i].copy.waits_ms, may_wait(core, i));
    uint64_t limit_ms = core->quorum_lost_ms + hf_failsafe_wait_ms(&core->state);
    waited_ms = waited_ms < limit_ms ? waited_ms : limit_ms;
    return waited_ms > since_ms ? waited_ms : since_ms;
}

bool hf_failsafe_has_served(const struct hf_core *core, uint16_t i)
{
    return core->quorum_lost_ms &&
           core->local[i].copy.proof_ms > core->quorum_lost_ms + HF_CONTACT_MS;
}

/* Once a primary has served in failsafe mode, the other nodes can have quorum, and replace it as
 * soon as its replicas have left. An agent may need too long to restore an address. */
static bool must_withdraw(struct hf_core *core, uint16_t i)
{
    uint64_t at_ms = core->quorum_lost_ms ? unproved_since(core, i) : UINT64_MAX;
    if (at_ms == UINT64_MAX || HF_PLANTED(WAITING_ADDRESS_STAYS))
        return false;
    if (!hf_failsafe_has_served(core, i) || hf_failsafe_is_replica(core, i) ||
        hf_spec_uses_address_agent(&core->state.spec, i))
        at_ms += core->state.spec.cluster.quorum_loss_stop_ms / 2;
    if (core->now_ms < at_ms)
        hf_wake_at(core, at_ms);
    return core->now_ms >= at_ms;
}

/* A promotion adds the addresses itself, once the server accepts writes. */
static bool may_restore(struct hf_core *core, uint16_t i)
{
    const struct hf_local *local = &core->local[i];
    if (core->now_ms < local->retry_ms) {
        hf_wake_at(core, local->retry_ms);
        return false;
    }
    return hf_may_act(core) ? local->copy.role == core->state.instances[i].copy.role
                            : hf_failsafe_has_proof(core, i);
}

void hf_failsafe_run(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    uint8_t addresses = local->copy.addresses;
    if ((!core->quorum_lost_ms && addresses == HF_ADDRESSES_HELD) || !runs_here(core, i) ||
        local->side.id)
        return;
    bool withdraws = must_withdraw(core, i);
    if (withdraws ? addresses == HF_ADDRESSES_WITHDRAWN
                  : addresses == HF_ADDRESSES_HELD || !may_restore(core, i))
        return;
    local->copy.addresses = withdraws ? HF_ADDRESSES_WITHDRAWN : HF_ADDRESSES_UNKNOWN;
    local->announce_ms = 0;
    local->address_up = true;
    hf_local_submit(core, i, &local->side, withdraws ? HF_STEP_ADDRESS_DOWN : HF_STEP_ADDRESS_UP,
                    hf_spec_address_timeout_ms(&core->state.spec, i));
}

bool hf_failsafe_is_replica(const struct hf_core *core, uint16_t i)
{
    const struct hf_local *local = &core->local[i];
    bool served = (local->engine_up && local->copy.role == HF_COPY_PRIMARY) ||
                  (local->address_up && local->copy.addressed == HF_COPY_PRIMARY);
    const struct hf_copy_state *copy = &core->state.instances[i].copy;
    /* A server that an earlier daemon has left could be a deposed primary. */
    bool known = local->copy.role != HF_COPY_NONE || (copy->made && copy->data == HF_DATA_SPARE);
    return hf_spec_is_member(&core->state.spec.instances[i]) && copy->role != HF_COPY_PRIMARY &&
           known && !served && !HF_PLANTED(REPLICA_RESETS_NODE);
}

/* ---- On the coordinator ---- */

/* Whether the lost primary is likely to run: only its cluster layer has gone, or it has kept its
 * role since the loss was recorded. */
static bool may_have_survived(const struct hf_replication *g)
{
    const struct hf_core *core = g->core;
    const struct hf_node_state *node = &core->state.nodes[g->lead->owner];
    return core->quorum.nodes & hf_bit(g->lead->owner) || !core->away[g->lead->owner].down ||
           (!node->up && core->wall_ms > node->since_ms + GRACE_MS);
}

static bool has_running_replica(const struct hf_replication *g)
{
    bool any = HF_PLANTED(UNOBSERVED_PRIMARY_DEPOSED);
    for (unsigned k = 1; k < g->count; k++)
        any |= hf_member_report(g->core, g->members[k]) != NULL;
    return any;
}

/* Whether the member's node is in the ring, but its daemon has not reported. It gets time to join,
 * without limit while the primary may have survived, or no other member could be promoted. */
static bool report_is_due(const struct hf_replication *g, uint16_t i)
{
    struct hf_core *core = g->core;
    const struct hf_instance_state *one = &core->state.instances[i];
    if (i == g->leader || one->owner == HF_NODE_NONE || one->phase != HF_ONLINE ||
        !(core->quorum.nodes & hf_bit(one->owner)) || hf_member_report(core, i))
        return false;
    uint64_t until_ms = core->ring_since_ms[one->owner] + core->state.spec.cluster.daemon_grace_ms;
    if (core->now_ms < until_ms)
        hf_wake_at(core, until_ms);
    return core->now_ms < until_ms || hf_up_nodes(core) & hf_bit(one->owner) ||
           may_have_survived(g) || !has_running_replica(g);
}

/* Without a virtual IP address, a load balancer needs the daemon to find the primary. */
static bool lacks_health_checks(const struct hf_replication *g)
{
    uint8_t node = g->lead->owner;
    return g->core->quorum.nodes & ~g->core->membership.members & hf_bit(node) &&
           !g->core->away[node].down && !hf_copy_has_address(&g->core->state, g->members[0]);
}

/* A vacancy detaches the replicas, so it must not begin unless an election can end it. */
static bool primary_is_in_contact(const struct hf_replication *g)
{
    unsigned answered = 0;
    for (unsigned k = 1; k < g->count; k++) {
        if (hf_replica_observed(g, g->members[k]) & HF_SAID_PRIMARY_ANSWERS ||
            report_is_due(g, g->members[k]))
            answered |= 1U << k;
    }
    bool commits =
        hf_rule_is_met(hf_rule_for_commits(&g->core->state, g->leader), (uint8_t)answered);
    return answered && ((commits && !lacks_health_checks(g)) || !hf_election_is_possible(g));
}

static bool replica_is_in_contact(const struct hf_replication *g, uint16_t i)
{
    const struct hf_report *primary = hf_member_report(g->core, g->leader);
    if (g->lead->phase != HF_ONLINE)
        return false;
    for (unsigned k = 1; primary && primary->copy_said & ~HF_SAID_HAS_SLOTS && k < g->count; k++) {
        if (g->members[k] == i)
            return primary->copy_said & HF_SAID_ATTACHED(k);
    }
    return true; /* until the primary reports, or is deposed */
}

/* Only a member that has outlived its node's loss gets the grace period, so a power cut gets none.
 */
bool hf_failsafe_spares(struct hf_core *core, uint16_t i)
{
    const struct hf_instance_state *one = &core->state.instances[i];
    uint64_t lost_ms = core->away[one->owner].since_ms;
    if (is_being_built(&core->state, i) && core->away[one->owner].down &&
        !core->state.nodes[one->owner].fenced && core->now_ms < lost_ms + BUILD_MS) {
        hf_wake_at(core, lost_ms + BUILD_MS);
        return true;
    }
    if (!is_eligible(&core->state, i) || one->phase != HF_ONLINE ||
        core->state.nodes[one->owner].fenced)
        return false;
    struct hf_replication g = hf_replication_of(core, i, NULL);
    uint64_t until_ms =
        held_until(core, &core->gave_way[i].contact_ms,
                   i == g.leader ? primary_is_in_contact(&g) : replica_is_in_contact(&g, i));
    if (until_ms == UINT64_MAX || until_ms <= lost_ms + HF_CONTACT_MS)
        return until_ms == UINT64_MAX;
    if (core->now_ms < until_ms + GRACE_MS)
        hf_wake_at(core, until_ms + GRACE_MS);
    return core->now_ms < until_ms + GRACE_MS;
}
