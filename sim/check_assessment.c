/* check_assessment.c - compares the assessment of an instance with its clients (I9). */
#include "family.h"

#include "core/request.h"

/* The replicas report a stall after HF_STALL_MS, and the cluster then needs time to act on it. */
#define NOTICE_US (12 * SIM_S)
#define HEALTH_US (3 * SIM_S) /* a health check has failed by then */

static bool is_broken(const struct sim_world *world, uint16_t i)
{
    uint8_t n = (uint8_t)(i - 1);
    return world->node[n].daemon && sim_reachable(world, n) &&
           world->node[n].core->local[i].phase == HF_ONLINE &&
           (world->family->member[i].hung || !sim_disk_works(world, n, i) ||
            !sim_server_runs(world, n, i));
}

static bool is_noticed(const struct sim_world *world, uint16_t i)
{
    return is_broken(world, i) && world->now > world->family->audit.worked_us[i] + HEALTH_US;
}

bool sim_has_unnoticed_fault(const struct sim_world *world)
{
    bool any = false;
    for (uint16_t i = 1; i < (uint16_t)world->family->count; i++)
        any |= is_broken(world, i) && !is_noticed(world, i);
    for (unsigned n = 0; n < world->nodes; n++) /* only the next decision reveals this */
        any |= world->node[n].journal.busy_until > world->now + HEALTH_US;
    return any;
}

/* In the daemon, the statistics and the health checks provide these facts. */
static void measure(const struct sim_world *world, uint16_t i, struct hf_member_evidence *own)
{
    const struct sim_member *member = &world->family->member[i];
    uint8_t n = (uint8_t)(i - 1);
    own->streams = own->said & HF_SAID_PRIMARY_ANSWERS;
    bool follows = world->family->server[n][i].role == HF_COPY_FOLLOWS;
    own->measured = own->runs && world->node[n].daemon &&
                    (follows || world->node[n].core->local[i].copy.said & HF_SAID_IN_FORCE);
    own->faulty = own->runs && is_noticed(world, i);
    if (follows)
        own->unreached = (uint8_t)(own->said / HF_SAID_CANNOT_REACH(0));
    own->blocked = own->said & HF_SAID_BLOCKED;
    own->unpromotable = member->half || (member->gone && !own->runs);
    own->position = sim_log_rows(&member->log);
    own->heard_ms =
        sim_wall_ms(world, n) - (world->now - world->family->audit.streamed_us[i]) / SIM_MS;
}

struct hf_assessment sim_assess(const struct sim_world *world, uint8_t n)
{
    const struct hf_core *core = world->node[n].core;
    struct hf_evidence evidence = {.wall_ms = sim_wall_ms(world, n)};
    uint16_t members[HF_MEMBERS_MAX];
    hf_evidence_collect(core, 0, &evidence);
    for (unsigned k = 1, count = hf_copy_members(hf_core_state(core), 0, members); k < count; k++)
        measure(world, members[k], &evidence.of[k]);
    return hf_assess(hf_core_state(core), 0, &evidence);
}

/* As `status` and `--dry-run` do, between events. A dry run that sets a timer or emits an action
 * crashes here. */
static void try_advice(const struct hf_core *core, const struct hf_assessment *a, unsigned turn)
{
    const struct hf_advice all[] = {hf_advise(a), hf_advise_promotion(a),
                                    hf_advise_rebuild(a, a->members[turn % a->count])};
    for (size_t k = 0; k < sizeof(all) / sizeof(all[0]); k++) {
        if (all[k].verb != HF_VERB_NONE)
            (void)hf_advice_is_accepted(core, &all[k]);
    }
    static const uint8_t verbs[] = {HF_VERB_PROMOTE, HF_VERB_FAILOVER, HF_VERB_RECOPY,
                                    HF_VERB_DEMOTE, HF_VERB_HAND_OVER};
    const struct hf_event_request request = {.verb = verbs[turn / a->count % sizeof(verbs)],
                                             .instance = a->members[turn % a->count],
                                             .node = HF_NODE_NONE};
    (void)hf_request_refusal(core, &request);
}

/* While the primary's node is out of the cluster or the state may be old, the answer may be
 * unknown, and a deposed primary can acknowledge commits until the election has ended. So can a new
 * one whose driver has not reported the promotion. If the state lacks the end of a promotion, the
 * answer may be unknown too, but not "stopped". */
void sim_check_assessment(struct sim_world *world)
{
    struct sim_family *family = world->family;
    struct sim_audit *audit = &family->audit;
    for (uint16_t i = 1; family->replicated && i < (uint16_t)family->count; i++) {
        if (!is_broken(world, i))
            audit->worked_us[i] = world->now;
        for (uint16_t of = 1; of < (uint16_t)family->count; of++) {
            if (family->server[of - 1][of].connected >> i & 1)
                audit->streamed_us[i] = world->now;
        }
    }
    if (!family->replicated || world->now < audit->next_us)
        return;
    uint8_t n = sim_member(world);
    bool committed = family->acknowledgements != audit->acknowledgements;
    struct hf_assessment a = {0};
    if (n != HF_NODE_NONE) {
        a = sim_assess(world, n);
        try_advice(world->node[n].core, &a, (unsigned)(world->now / SIM_S));
    }
    bool denied = a.commits == HF_COMMITS_STOPPED && a.blocker != HF_BLOCKER_NO_PRIMARY;
    bool heard = a.state && !a.evidence.unheard && !hf_member_is_down(a.state, a.leader) &&
                 a.state->instances[a.leader].phase != HF_RECOVERING;
    bool unsure = heard && a.commits == HF_COMMITS_UNKNOWN &&
                  a.state->instances[a.leader].copy.turn == HF_TURN_PROMOTED;
    bool wrong = committed ? denied || (heard && !unsure && a.commits != HF_COMMITS_FLOW)
                           : a.commits == HF_COMMITS_FLOW;
    if (!wrong || a.commits != audit->commits)
        audit->agreed_us = world->now;
    audit->commits = a.commits;
    audit->acknowledgements = family->acknowledgements;
    audit->next_us = world->now + SIM_S;
    if (world->now > audit->agreed_us + NOTICE_US)
        sim_violation(world, "I9: %s finds that commits %s, but they %s (blocker %u)",
                      sim_node_name(world, n), committed ? "have stopped or are unknown" : "flow",
                      committed ? "flow" : "have stopped", a.blocker);
}

/* What the owner's health checks find. */
static bool is_faulty(const struct sim_world *world, uint8_t n, uint16_t i)
{
    const struct sim_real *real = &world->node[n].real[i];
    return world->node[n].daemon && sim_reachable(world, n) &&
           (!real->engine || !real->ready || !sim_disk_works(world, n, i) ||
            !sim_disk_may_write(&world->disk[i], n));
}

/* An instance on a shared disk must not count as available while its clients cannot commit. */
void sim_check_shared_assessment(struct sim_world *world)
{
    uint8_t n = world->now < world->assessed_us + SIM_S ? HF_NODE_NONE : sim_member(world);
    if (n == HF_NODE_NONE)
        return;
    const struct hf_core *core = world->node[n].core;
    const struct hf_state *state = hf_core_state(core);
    bool watched = world->now < world->assessed_us + 2 * SIM_S;
    world->assessed_us = world->now;
    for (uint16_t i = 0; i < SIM_INSTANCES; i++) {
        const struct hf_instance_spec *spec = &state->spec.instances[i];
        struct sim_disk *disk = &world->disk[i];
        uint8_t owner = state->instances[i].owner;
        if (!watched || !spec->name[0] || !spec->disk_count || !spec->address[0] ||
            sim_is_member(world, i) || owner == HF_NODE_NONE)
            disk->agreed_us = world->now;
        if (world->now < disk->agreed_us + SIM_S)
            continue;
        struct hf_evidence evidence = {.wall_ms = sim_wall_ms(world, n)};
        hf_evidence_collect(core, i, &evidence);
        evidence.of[0].faulty = is_faulty(world, owner, i);
        if (hf_assess(state, i, &evidence).commits != HF_COMMITS_FLOW)
            disk->agreed_us = world->now;
        if (world->now > disk->agreed_us + NOTICE_US)
            sim_violation(world, "I9: %s finds that %s commits, but its clients cannot",
                          sim_node_name(world, n), spec->name);
    }
}
