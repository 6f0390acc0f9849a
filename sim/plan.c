/*
 * plan.c - the run of what a seed drew: a cluster is made, mistreated, healed, and must then be
 * whole again within a stated time.
 */
#include "plan.h"

#include <string.h>

#include "patience.h"

#define WHOLE_AGAIN_US (100 * SIM_S)
#define BACK_AGAIN_US (1200 * SIM_S)
#define LOG_BYTES 24000u

/* What the latest setup of a drawn plan has drawn, and the state of the delays after it. */
static struct sim_configuration drawn;
static uint64_t delays_after_setup;

static void on_fault(struct sim_world *world, uint64_t index, uint64_t end)
{
    const struct sim_plan *plan = world->user;
    static const struct sim_fault blackout = {.kind = SIM_F_BLACKOUT};
    const struct sim_fault *fault = index == SIM_FAULTS_MAX ? &blackout : &plan->fault[index];
    if (world->calm)
        return;
    sim_check_left_out(world);
    if (end & 1)
        sim_fault_end(world, fault);
    else
        sim_fault_start(world, fault);
}

/* Each agent of its own, one patient and one not. */
static void fence_by(struct hf_cluster_spec *cluster, const struct sim_plan *plan)
{
    if (!plan->fencing_count)
        return;
    cluster->fencing_count = plan->fencing_count;
    memcpy(cluster->fencing, plan->fencing, sizeof(plan->fencing));
    for (unsigned f = 0; f < plan->fencing_count; f++) {
        if (plan->fencing[f] != HF_FENCING_AGENT)
            continue;
        struct hf_agent_spec *agent = &cluster->agents[cluster->agent_count++];
        hf_agent_spec_init(agent);
        agent->timeout_ms = cluster->agent_count == 1 ? 10000 : 4000;
        agent->delay_ms = cluster->agent_count == 1 ? 0 : 2000;
    }
}

static bool configure(struct sim_world *world, const struct sim_plan *plan)
{
    struct hf_spec *spec = world->spec;
    *spec = hf_core_state(world->node[0].core)->spec;
    fence_by(&spec->cluster, plan);
    if (!plan->configuration)
        sim_configuration_draw(world, plan, &drawn);
    const struct sim_configuration *wanted = plan->configuration ? plan->configuration : &drawn;
    world->rng.state = wanted->seed;
    memcpy(spec->instances, wanted->spec.instances, plan->instances * sizeof(spec->instances[0]));
    for (unsigned n = 0; n < plan->nodes; n++) {
        memcpy(spec->nodes[n].capacity, wanted->spec.nodes[n].capacity,
               sizeof(spec->nodes[n].capacity));
        spec->nodes[n].role = wanted->spec.nodes[n].role;
    }
    if (wanted->measured)
        sim_measure_begin(world, spec);
    if (plan->hosted)
        (void)snprintf(spec->cluster.witness_host, HF_PATH_MAX, "qnetd");
    else if (plan->witness)
        (void)snprintf(spec->cluster.witness_disk, HF_PATH_MAX, "/dev/disk/by-id/witness");
    return sim_apply(world, spec);
}

static void setup(struct sim_world *world, const struct sim_plan *plan)
{
    for (uint8_t n = 0; n < plan->nodes; n++) {
        struct sim_node *node = &world->node[n];
        node->watchdog = plan->watchdog;
        node->drift_ppm = (int32_t)sim_between(&world->rng, 0, 400) - 200;
        node->wall_shift_ms = (int64_t)sim_between(&world->rng, 0, 4000) - 2000;
    }
    for (uint8_t n = 0; n < SIM_NODES; n++)
        world->node[n].config.speaks = plan->speaks[n];
    if (plan->pauses)
        sim_patience_draw(world, plan->root);
    world->versions = plan->versions;
    world->windows = plan->windows;
    world->utc_offset_s = plan->utc_offset_s;
    world->finish = plan->finish;
    world->first = sim_bit(plan->nodes) - 1;
    if (!sim_bootstrap(world, plan->nodes) && !world->violation[0])
        sim_violation(world, "setup: the cluster could not be made");
    if (!world->violation[0] && !configure(world, plan) && !world->violation[0])
        sim_violation(world, "setup: the configuration could not be applied");
    sim_run(world, world->now + sim_between(&world->rng, 0, 8) * SIM_S);
}

static bool out_of_service(const struct sim_world *world, uint8_t member, uint8_t n)
{
    const struct hf_node_state *node = &hf_core_state(world->node[member].core)->nodes[n];
    return node->drained || node->quarantined;
}

/* What a command for the others would change is nothing: it costs a decision, and time to rest. */
static bool resume_all(struct sim_world *world)
{
    uint8_t member = sim_member(world);
    bool asked = false;
    for (uint8_t n = 0; member != HF_NODE_NONE && n < world->nodes; n++) {
        if (world->brisk && !out_of_service(world, member, n))
            continue;
        (void)sim_ask(world, member, HF_VERB_RESUME, HF_INSTANCE_NONE, n, NULL);
        asked = true;
    }
    return asked;
}

static bool somebody_quarantined(const struct sim_world *world)
{
    const struct hf_state *state = sim_state_of(world);
    bool found = false;
    for (uint8_t n = 0; state && n < world->nodes; n++)
        found |= state->nodes[n].quarantined;
    return found;
}

/* How long it has been down is told by clocks: one that jumped by an hour makes that an hour. */
static bool clocks_agree(const struct sim_world *world)
{
    for (uint8_t n = 0; n < world->nodes; n++) {
        if (world->node[n].wall_shift_ms > 2000 || world->node[n].wall_shift_ms < -2000)
            return false;
    }
    return true;
}

/* What stays down for its own failures comes back by itself: first after a minute, then after as
 * long again as it has been down. In half of the seeds nobody is there to ask for it sooner. */
static void await_failed(struct sim_world *world)
{
    world->all_tried = true;
    sim_run_until_whole(world, BACK_AGAIN_US);
}

/* Else it does when an administrator asks for it. */
static void online_failed(struct sim_world *world)
{
    uint8_t member = sim_member(world);
    if (member == HF_NODE_NONE)
        return;
    for (uint16_t i = 0; i < SIM_INSTANCES && world->request_count < SIM_REQUESTS; i++) {
        const struct hf_state *state = hf_core_state(world->node[member].core);
        if (!state->spec.instances[i].name[0] || !state->instances[i].wanted ||
            state->instances[i].phase == HF_ONLINE)
            continue;
        (void)sim_wait_reply(world, sim_ask(world, member, HF_VERB_ONLINE, i, HF_NODE_NONE, NULL),
                             2 * SIM_S);
    }
}

/* Beside a witness disk who comes back gets another slot, and takes its name along. */
static bool name_taken(const struct hf_state *state, uint8_t n)
{
    return state && hf_spec_find_node(&state->spec, sim_node_name(NULL, n)) != HF_NODE_NONE;
}

/* First one that was let in and never heard of it: nobody else is while that is new. Else one that
 * is no node by the state: a removal with --force may have been lost after its answer. */
static uint8_t next_joiner(const struct sim_world *world)
{
    const struct hf_state *state = sim_state_of(world);
    uint8_t joiner = 0;
    for (uint8_t n = 0; state && n < SIM_NODES; n++) {
        if (state->spec.nodes[n].name[0] && !world->node[n].exists)
            return n;
    }
    while (joiner < SIM_NODES && ((world->joined | world->first) & sim_bit(joiner) ||
                                  sim_is_node(world, joiner) || name_taken(state, joiner)))
        joiner++;
    return joiner;
}

/* Who was on its way in and is not there asks once more, and so does one that never could. */
static void join_late(struct sim_world *world, const struct sim_plan *plan)
{
    sim_upgrade_all(world);
    sim_join_again(world);
    uint8_t joiner = next_joiner(world);
    for (uint8_t n = 0; n < world->nodes; n++) {
        if (world->node[n].exists && !world->node[n].powered) /* by an order from before the calm */
            sim_power_on(world, n);
    }
    sim_run_until_whole(world, 20 * SIM_S);
    sim_upgrade_all(world); /* the newer format may be in use since */
    if (plan->grows && world->joined && joiner < SIM_NODES && !world->violation[0] &&
        !sim_join(world, joiner) && !world->violation[0])
        sim_violation(world, "join: db%u is not let in after the faults", joiner + 1u);
    sim_upgrade_all(world); /* it, too, may be older than the format that came in use meanwhile */
}

/* A window may open just now, and something is on its way back: that has its time. */
static void settle(struct sim_world *world)
{
    uint64_t step = world->brisk ? 1 * SIM_S : 5 * SIM_S, until = world->now + 60 * SIM_S;
    while (world->now < until && world->now < world->changed_us + 5 * SIM_S && !world->violation[0])
        sim_run(world, world->now + step);
}

static void finish(struct sim_world *world, const struct sim_plan *plan)
{
    sim_heal(world);
    sim_run_until_whole(world, 15 * SIM_S);
    join_late(world, plan);
    if (resume_all(world) || !world->brisk)
        sim_run(world, world->now + SIM_S);
    if (somebody_quarantined(world)) /* not while nobody else was there to carry anything */
        (void)resume_all(world);
    uint64_t until = world->now + WHOLE_AGAIN_US - SIM_S;
    sim_run_until_whole(world, until - world->now);
    settle(world);
    /* What waited for its time may have been tried just now. */
    if (!world->violation[0] && world->now < until && !sim_whole(world)) {
        sim_run_until_whole(world, until - world->now);
        settle(world);
    }
    if (!world->violation[0])
        sim_check_served(world);
    if (!world->violation[0])
        sim_check_left_out(world);
    if (!world->violation[0])
        sim_check_config(world);
    if (!world->violation[0])
        sim_check_conf(world);
    if (!world->violation[0])
        sim_check_removed(world);
    if (plan->awaits_retries && clocks_agree(world))
        await_failed(world);
    else
        online_failed(world);
    sim_run_until_whole(world, 40 * SIM_S);
    settle(world);
    if (!world->violation[0])
        sim_check_served(world);
    if (!world->violation[0])
        sim_check_versions(world);
    if (!world->violation[0])
        sim_check_left_out(world);
    if (!world->violation[0])
        sim_check_moves(world);
    if (!world->violation[0])
        sim_check_answered(world);
}

/* The cluster as it was made for the seed before, or a new one. */
static void begin(struct sim_world *world, const struct sim_plan *plan)
{
    uint64_t key = 2 * plan->root + plan->whole + 1;
    bool records = world->record_all || plan->recorded;
    bool shared = !plan->alone && !records && !world->trace;
    sim_record_free(world);
    if (!shared || !sim_saved_back(world, key)) {
        sim_world_reset(world, plan->root, plan->nodes, false);
        if (records)
            sim_record_begin(world, LOG_BYTES);
        setup(world, plan);
        delays_after_setup = world->rng.state;
        if (shared && !world->violation[0])
            sim_save(world, key);
    }
    world->seed = plan->seed;
    world->patient = plan->patient;
    world->brisk = plan->brisk;
    world->cut_on_ack = plan->cut_on_ack;
    if (!plan->alone)
        world->rng.state = plan->delays;
    if (plan->aimed) {
        world->aimed = (uint16_t)plan->instances;
        world->slots = (uint16_t)(plan->instances + 2);
    }
}

struct sim_shared_case *sim_plan_case(const struct sim_plan *plan)
{
    static struct sim_shared_case shared;
    shared.plan = *plan;
    shared.configuration = drawn;
    if (plan->alone)
        shared.plan.delays = delays_after_setup;
    return &shared;
}

void sim_plan_run(struct sim_world *world, const struct sim_plan *plan)
{
    begin(world, plan);
    world->user = (void *)plan; /* a saved world has the pointer of an earlier run */
    world->on_fault = on_fault;
    uint64_t from = world->now;
    for (unsigned f = 0; f < plan->faults && !world->violation[0]; f++) {
        const struct sim_fault *fault = &plan->fault[f];
        sim_at(world, from + fault->at, SIM_EV_FAULT, 0, 0, f, 0);
        sim_at(world, from + fault->at + fault->lasts, SIM_EV_FAULT, 0, 0, f, 1);
        for (unsigned k = 1; fault->kind == SIM_F_FLAP && k < 8; k++)
            sim_at(world, from + fault->at + k * fault->lasts / 8, SIM_EV_FAULT, 0, 0, f, k & 1);
    }
    sim_run(world, from + plan->ends + SIM_S);
    if (!world->violation[0])
        finish(world, plan);
    if (!world->violation[0] && plan->pauses)
        sim_check_pause(world);
    if (!world->violation[0])
        sim_record_check(world);
}
