/*
 * hurried.c - random runs of a replicated instance with a hurried administrator, who runs every
 * recommended command as soon as it appears (I17).
 *
 * Runs are repeatable. Each command is therefore compared with the same run in which the
 * administrator stops just before it: commits must not return much later with the command.
 */
#include "hurried.h"

#include <string.h>

#define LOOK_US (100 * SIM_MS)
#define COMMANDS_MAX 32U
/* A fault can end by chance just after the command. The command still needs its time, and the next
 * advice grants a member 10 s to start. */
#define ALLOWED_US (10 * SIM_S)
#define DURATION_FACTOR 4U /* some advice appears only after 20 s */

struct command {
    struct hf_advice advice;
    uint64_t advised_us, commits, faults; /* when it was advised */
    uint64_t waited_us;                   /* from then until the next commit or fault */
    bool blind;                           /* it could not take a recent fault into account */
    bool served;                          /* the commit came first */
};

struct sim_hurry {
    unsigned limit, count; /* the advice after `limit` commands is recorded, but not followed */
    bool forced;           /* a command has released commits without a majority */
    uint64_t request;      /* the administrator waits for its reply */
    struct command command[COMMANDS_MAX];
};

uint64_t sim_obey(struct sim_world *world, uint8_t n, const struct hf_advice *advice)
{
    struct sim_family *family = world->family;
    const struct hf_assessment a = sim_assess(world, n);
    const struct hf_state *state = a.state;
    sim_trace(world, "ADVICE on %s: verb %u of %u", sim_node_name(world, n), advice->verb,
              advice->instance);
    if (advice->verb == HF_VERB_OFFLINE) {
        family->taken_offline = true;
        family->required = 0;
        family->must_cross &= (uint8_t)~sim_bit(advice->instance);
    }
    world->force = !hf_state_has_majority(state);
    if (advice->verb == HF_VERB_PROMOTE) /* otherwise `status` promises that nothing is lost */
        family->member[advice->instance].accepted |=
            !hf_member_is_lossless(state, advice->instance) || world->force ||
            hf_member_lacks_changes(&a, advice->instance) ||
            state->instances[advice->instance].copy.proof != HF_PROOF_HOLDS;
    return sim_ask(world, n, advice->verb, advice->instance, advice->node, NULL);
}

static void note_service(const struct sim_world *world, struct sim_hurry *hurry)
{
    for (unsigned c = 0; c < hurry->count; c++) {
        struct command *one = &hurry->command[c];
        if (one->served || world->family->faults > one->faults)
            continue;
        one->waited_us = world->now - one->advised_us;
        one->served = world->family->commits > one->commits;
    }
}

static bool awaits_reply(const struct sim_world *world, const struct sim_hurry *hurry)
{
    if (!hurry->request)
        return false;
    const struct sim_request *request = &world->request[hurry->request - 1];
    return !request->done && world->now < request->at + 10 * SIM_S;
}

static void look(struct sim_world *world, struct sim_hurry *hurry)
{
    uint8_t n = sim_member(world);
    note_service(world, hurry);
    if (n == HF_NODE_NONE || hurry->count > hurry->limit || awaits_reply(world, hurry))
        return;
    const struct hf_assessment a = sim_assess(world, n);
    const struct hf_advice advice = hf_advise(&a);
    if (advice.verb == HF_VERB_NONE || !hf_advice_is_accepted(world->node[n].core, &advice))
        return;
    if (hurry->count == COMMANDS_MAX) {
        sim_violation(world, "I17: the advice does not end: verb %u of %u", advice.verb,
                      advice.instance);
        return;
    }
    hurry->command[hurry->count] = (struct command){.advice = advice,
                                                    .advised_us = world->now,
                                                    .commits = world->family->commits,
                                                    .faults = world->family->faults,
                                                    .blind = sim_has_unnoticed_fault(world)};
    if (hurry->count++ == hurry->limit)
        return;
    hurry->forced |= !hf_state_has_majority(a.state);
    hurry->request = sim_obey(world, n, &advice);
}

void sim_hurry_pass(struct sim_world *world, uint64_t us,
                    void (*pass)(struct sim_world *, uint64_t))
{
    for (uint64_t end_us = world->now + us; world->now < end_us && !world->violation[0];) {
        pass(world, LOOK_US);
        look(world, world->family->hurry);
    }
}

static void run_with(struct sim_world *world, const struct sim_replicated_plan *plan,
                     struct sim_hurry *hurry, unsigned limit)
{
    struct sim_replicated_plan own = *plan;
    *hurry = (struct sim_hurry){.limit = limit};
    own.hurry = hurry;
    sim_trace(world, "RUN with at most %u recommended commands", limit);
    (void)sim_replicated_run(world, &own);
    /* `status` announces that the other nodes may not learn of a forced command. */
    if (hurry->forced &&
        (!strncmp(world->violation, "I2:", 3) || !strncmp(world->violation, "I6:", 3)))
        world->violation[0] = '\0';
}

static void run(struct sim_world *world, const void *plan)
{
    static struct sim_hurry hurried, patient;
    run_with(world, plan, &hurried, COMMANDS_MAX);
    for (unsigned c = 0; c < hurried.count && !world->violation[0]; c++) {
        const struct command *with = &hurried.command[c], *without = &patient.command[c];
        if (with->waited_us <= ALLOWED_US || with->blind)
            continue;
        run_with(world, plan, &patient, c);
        if (without->served && with->waited_us > without->waited_us + ALLOWED_US)
            sim_violation(world,
                          "I17: the advice delays service: after verb %u of %u, commits return in "
                          "%.1f s instead of %.1f s",
                          with->advice.verb, with->advice.instance, (double)with->waited_us / SIM_S,
                          (double)without->waited_us / SIM_S);
    }
}

static void describe(struct sim_case *c, void *plan)
{
    sim_replicated_generator.describe(c, plan);
}

const struct sim_generator sim_hurried_generator = {"hurried", sizeof(struct sim_replicated_plan),
                                                    offsetof(struct sim_replicated_plan, delays),
                                                    describe, run};

void sim_hurried_draw(void *any, uint64_t seed)
{
    struct sim_replicated_plan *plan = any;
    sim_replicated_draw(plan, seed, 0);
    for (unsigned f = 0; f < plan->faults; f++)
        plan->fault[f].lasts *= 1 + seed % DURATION_FACTOR;
    plan->layout.old_format = false; /* such nodes report too little for the advice */
    plan->survivor = plan->lost_site = plan->cut_off = 0;
}
