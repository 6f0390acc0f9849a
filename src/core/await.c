/*
 * await.c - a pause is no death (I11).
 *
 * Happy path: an owner tells all what patience each of its instances needs (patience.h). The next
 * in line begins only when that is over. A longer pause than corosync bears takes the owner out of
 * the ring: it is not lost for that, the next in line goes on watching, and when it is back in time
 * nothing has happened but two regimes. A stated patience also holds for a node that owns nothing:
 * its pauses would else count towards its quarantine.
 * A replicated primary gets as long as a stalled one if a quick failover is unlikely to help,
 * unless that would delay another instance. Failure modes: nobody is next in line, or the owner
 * writes and is only cut off - it is lost when the longest patience of what it runs has passed once
 * more, counted from when it left: a node needs about as long to come back into the ring as to drop
 * out of it. An older version neither asks for patience nor grants it.
 */
#include "core/await.h"
#include "base/planted.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/patience.h"

#define NEEDLESS_MS 300000U /* a needless failover lengthens the delay for this long */

void hf_await_event(struct hf_core *core, const struct hf_event_patience *patience)
{
    if (patience->instance >= HF_INSTANCES_MAX)
        return;
    struct hf_local *local = &core->local[patience->instance];
    local->report |= local->phase == HF_ONLINE && local->patience_ms != patience->ms;
    local->patience_ms = patience->ms;
}

static uint32_t silence_ms(const struct hf_core *core, uint32_t patience_ms)
{
    uint32_t ms = patience_ms < HF_PATIENCE_MAX_MS ? patience_ms : HF_PATIENCE_MAX_MS;
    return ms ? ms + HF_PATIENCE_INTERVALS * core->state.spec.cluster.heartbeat_ms : 0;
}

/* The silence that is borne, by its owner's last report; 0 = no patience. Only what serves has
 * clients who would rather wait; also when it is to move, and its owner has not heard that yet. */
static uint32_t borne_ms(const struct hf_core *core, uint16_t i)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    const struct hf_report *report = &core->reports[i];
    bool serves =
        state->wanted && report->phase == HF_ONLINE && report->generation == state->generation;
    return serves ? silence_ms(core, report->patience_ms) : 0;
}

bool hf_await_bears(const struct hf_core *core, uint16_t i, uint64_t silent_ms)
{
    return silent_ms < borne_ms(core, i) && !HF_PLANTED(HEIR_IMPATIENT);
}

static uint32_t standby_ms(const struct hf_core *core, uint8_t node)
{
    const struct hf_cluster_spec *cluster = &core->state.spec.cluster;
    if (!cluster->patience_stated || core->state.nodes[node].drained ||
        HF_PLANTED(STANDBY_NOT_AWAITED))
        return 0;
    return silence_ms(core, cluster->patience_ms);
}

/* No heartbeat times a member's silence, so the time that Corosync has waited counts instead. */
static uint32_t after_ring_loss_ms(const struct hf_cluster_spec *cluster, uint32_t ms)
{
    uint32_t waited_ms = cluster->token_ms + (cluster->consensus_ms ? cluster->consensus_ms
                                                                    : cluster->token_ms * 6 / 5);
    return ms > waited_ms ? ms - waited_ms : 0;
}

/* Whether the former primary's node was back within the longer delay, and had not restarted. */
static bool failed_over_needlessly(const struct hf_core *core, uint16_t root)
{
    const struct hf_takeover *last = &core->state.instances[root].takeover;
    uint64_t ago_ms = core->wall_ms - last->noticed_ms;
    uint32_t within_ms = core->state.spec.instances[root].recovery.within_ms;
    if (last->cause.code != HF_REASON_NODE_LOST || last->from >= HF_NODES_MAX ||
        ago_ms > NEEDLESS_MS || (within_ms && within_ms <= HF_STALL_MS))
        return false;
    const struct hf_node_state *node = &core->state.nodes[last->from];
    return node->up && node->since_ms < last->noticed_ms + HF_STALL_MS &&
           core->now_ms > core->hellos[last->from].since_ms + ago_ms &&
           !HF_PLANTED(NEEDLESS_FAILOVER_REPEATS);
}

/* Whether commits would stay blocked after a failover. It would also interrupt any rewind. */
static bool successor_lacks_replicas(const struct hf_state *state, uint16_t primary)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned running = 0, wanted = 0, count = hf_copy_members(state, primary, members);
    for (unsigned k = 1; k < count; k++) {
        const struct hf_instance_state *one = &state->instances[members[k]];
        if (members[k] == primary || !one->wanted || !hf_copy_may_be_awaited(state, members[k]))
            continue;
        wanted++;
        running += one->phase == HF_ONLINE && one->copy.made && state->nodes[one->owner].up;
    }
    return wanted && running <= state->spec.instances[members[0]].copies.required &&
           state->spec.instances[members[0]].copies.required &&
           !HF_PLANTED(SUCCESSOR_ALONE_HURRIES);
}

bool hf_core_waits_longer(const struct hf_core *core, uint8_t node)
{
    const struct hf_state *state = &core->state;
    bool any = false;
    for (uint16_t i = 0; i < state->instance_end && !state->spec.cluster.patience_stated; i++) {
        const struct hf_instance_state *one = &state->instances[i];
        bool member = hf_copy_is_replicated(state, i);
        if (one->owner != node || !state->spec.instances[i].name[0] ||
            (member && hf_copy_leader(state, i) != i))
            continue;
        if (!member || one->copy.role != HF_COPY_PRIMARY || !one->wanted ||
            one->phase != HF_ONLINE ||
            !(failed_over_needlessly(core, hf_copy_root(state, i)) ||
              successor_lacks_replicas(state, i)))
            return false;
        any = true;
    }
    return any;
}

uint32_t hf_await_ms(const struct hf_core *core, uint8_t node)
{
    const struct hf_cut *cut = &core->cut[node];
    bool off = cut->said && (cut->status == HF_STEP_OK || cut->status == HF_STEP_OFF_ALREADY);
    uint32_t longest_ms = 0;
    bool owns = false;
    if (off || !core->state.nodes[node].up || HF_PLANTED(RING_LOSS_IS_DEATH))
        return 0;
    for (uint16_t i = 0; i < core->state.instance_end; i++) {
        if (core->state.instances[i].owner != node || !core->state.spec.instances[i].name[0])
            continue;
        uint32_t ms = borne_ms(core, i);
        if (hf_copy_is_replicated(&core->state, i))
            ms = after_ring_loss_ms(&core->state.spec.cluster, ms);
        longest_ms = ms > longest_ms ? ms : longest_ms;
        owns = true;
    }
    uint32_t longer_ms = after_ring_loss_ms(&core->state.spec.cluster, HF_STALL_MS);
    if (longer_ms > longest_ms && hf_core_waits_longer(core, node))
        return longer_ms;
    return owns ? longest_ms : standby_ms(core, node);
}

void hf_await_run(struct hf_core *core)
{
    for (uint8_t n = 0; n < core->state.node_end; n++) {
        if (!hf_awaited(core, n))
            continue;
        uint32_t ms = hf_await_ms(core, n);
        if (ms < core->away[n].await_ms)
            core->away[n].await_ms = ms;
    }
}

bool hf_awaited(const struct hf_core *core, uint8_t node)
{
    const struct hf_away *away = &core->away[node];
    return away->await_ms && away->away && core->now_ms < away->since_ms + away->await_ms;
}

bool hf_owner_stands(const struct hf_core *core, uint8_t node)
{
    return node < HF_NODES_MAX && (hf_up_nodes(core) & hf_bit(node) || hf_awaited(core, node));
}

uint32_t hf_core_awaits_ms(const struct hf_core *core, uint8_t node)
{
    return node < HF_NODES_MAX && hf_awaited(core, node) ? core->away[node].await_ms : 0;
}
