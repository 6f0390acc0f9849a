/*
 * sentry.c - the sentry of a MariaDB primary, the daemon's part in it, and the TCP connections that
 * both observe. The production rules decide (core/replication/suspension.h).
 *
 * I2: KILL acknowledges a waiting commit, so an isolated primary must not run for long.
 */
#include "core/maintenance.h"
#include "family.h"

#define RETRANSMIT_US (200 * SIM_MS)
#define GIVE_UP_US                                                                                 \
    (5 * SIM_S) /* a replica closes a connection that has been silent for so long                  \
                 */
#define EXPOSED_US (1200 * SIM_MS)

static bool node_answers(const struct sim_world *world, uint8_t n, uint8_t m)
{
    return m != n && sim_reachable(world, m) && world->link[n][m] && world->link[m][n];
}

static void read_connections(const struct sim_world *world, uint8_t n, uint16_t i,
                             struct sim_sentry *sentry)
{
    const struct sim_family *family = world->family;
    struct hf_suspension_facts *facts = &sentry->facts;
    facts->open |= family->server[n][i].connected;
    facts->retransmitting = facts->heard = 0;
    for (uint16_t k = 1; k < family->count; k++) {
        uint8_t m = (uint8_t)(k - 1), bit = (uint8_t)(1U << k);
        bool path = sim_reachable(world, m) && sim_replication_passes(world, m, k, i);
        bool kept = world->node[m].real[k].engine && family->server[m][k].source == i &&
                    world->now < sentry->delivered_us[k] + GIVE_UP_US;
        if (path && !kept && !(family->server[n][i].connected & bit))
            facts->open &= (uint8_t)~bit;
        if (path)
            sentry->delivered_us[k] = world->now;
        uint64_t silent_us = world->now - sentry->delivered_us[k];
        facts->retransmitting |= silent_us >= RETRANSMIT_US ? facts->open & bit : 0;
        facts->heard |= silent_us < HF_CONTACT_MS * SIM_MS ? facts->open & bit : 0;
    }
}

/* The observer's report, with slots as the numbers of the members. */
static uint64_t report_of(const struct hf_suspension_facts *facts)
{
    uint64_t said = 0;
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)
        said |= facts->heard >> k & 1 ? HF_SAID_ATTACHED(k) : 0;
    bool undelivered = facts->rule.members & facts->retransmitting &&
                       !hf_rule_is_met(facts->rule, facts->heard & ~facts->retransmitting);
    return said | (undelivered ? HF_SAID_UNDELIVERED : 0);
}

static uint64_t ping(const struct sim_world *world, uint8_t n)
{
    uint64_t answered = 0;
    for (uint8_t m = 0; m < (uint8_t)world->nodes; m++)
        answered |= node_answers(world, n, m) ? sim_bit(m) : 0;
    return answered;
}

/* What modules/commit_stall/isolation.c does. */
static void attend(const struct sim_world *world, uint8_t n, uint16_t i, struct sim_sentry *sentry)
{
    const struct sim_node *node = &world->node[n];
    const struct hf_state *state = hf_core_state(node->core);
    struct hf_suspension_facts *facts = &sentry->facts;
    uint64_t now_ms = world->now / SIM_MS;
    bool member = hf_core_condition(node->core) == HF_CORE_MEMBER;
    bool primary = state->instances[i].copy.role == HF_COPY_PRIMARY;
    if (!primary || hf_in_maintenance(state, i) || !hf_rule_for_elections(state, i).members) {
        sentry->watched &= !member || (facts->suspended && !primary);
        return;
    }
    facts->rule = hf_rule_for_commits(state, i);
    facts->rule.members = sim_member_slots(state, facts->rule.members);
    sentry->watched |= member || facts->open & facts->rule.members;
    facts->attended_ms = member ? now_ms : facts->attended_ms;
    uint64_t said = report_of(facts), answered = ping(world, n);
    bool at_risk = !facts->suspended &&
                   hf_suspension_is_at_risk(facts->rule, said,
                                            world->family->server[n][i].pending ? UINT8_MAX : 0);
    facts->unheard &= (uint8_t)~facts->heard;
    if (at_risk && hf_suspension_doubts(facts->rule, said, answered, (uint8_t)(answered << 1))) {
        facts->doubted_ms = now_ms;
        facts->unheard |= answered ? 0 : (uint8_t)~facts->heard;
    }
    if (member && !world->ring[node->ring].broken && !world->ring[node->ring].dead) {
        facts->confirmed_ms = now_ms;
        facts->unheard = 0;
    }
}

static void check_exposure(struct sim_world *world, uint8_t n, uint16_t i,
                           struct sim_sentry *sentry)
{
    const struct sim_server *server = &world->family->server[n][i];
    bool exposed = sentry->watched && !sentry->facts.suspended && server->pending &&
                   !world->family->own_network && !ping(world, n) && sentry->facts.rule.needed;
    if (!exposed || !sentry->exposed_us)
        sentry->exposed_us = exposed ? world->now : 0;
    if (exposed && world->now > sentry->exposed_us + EXPOSED_US)
        sim_violation(world, "I2: KILL could acknowledge commits on the isolated %s",
                      sim_node_name(world, n));
}

void sim_sentry_tick(struct sim_world *world)
{
    for (uint16_t i = 1; i < (uint16_t)world->family->count; i++) {
        uint8_t n = (uint8_t)(i - 1);
        struct sim_server *server = &world->family->server[n][i];
        struct sim_sentry *sentry = &server->sentry;
        uint32_t engine = server->role == HF_COPY_PRIMARY ? world->node[n].real[i].engine : 0;
        if (sentry->engine != engine)
            *sentry = (struct sim_sentry){.engine = engine};
        if (!engine || !sim_server_runs(world, n, i)) {
            sentry->exposed_us = 0;
            continue;
        }
        read_connections(world, n, i, sentry);
        if (sentry->released)
            continue;
        if (world->node[n].daemon)
            attend(world, n, i, sentry);
        bool suspends =
            hf_suspension_review(&sentry->memory, &sentry->facts, world->now / SIM_MS) &&
            sentry->watched;
        if (suspends != sentry->facts.suspended)
            sim_trace(world, "member %u is %s", i, suspends ? "suspended" : "resumed");
        sentry->facts.suspended = suspends;
        check_exposure(world, n, i, sentry);
    }
}

void sim_sentry_release(struct sim_world *world, uint8_t n, const struct hf_action *action)
{
    const struct hf_core *core = world->node[n].core;
    struct sim_sentry *sentry = &world->family->server[n][action->instance].sentry;
    sentry->released = sentry->engine;
    if (action->step == HF_STEP_ENGINE_STOP && hf_core_condition(core) == HF_CORE_MEMBER &&
        core->state.instances[action->instance].copy.role == HF_COPY_PRIMARY)
        sentry->facts.suspended = false;
}
