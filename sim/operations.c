/*
 * operations.c - strikes every kind of operation at every one of its decisions (I12, I18).
 *
 * Each strike is tried against each node: a power cut that ends, one that lasts until the operation
 * is over, a killed daemon, a partition, a server whose writes hang, and a power cut of all nodes
 * after which that node returns late. An abort and a failing job are tried as well. sim_restores
 * adds lost data, an archive that stops, and new data that does not start (I16).
 */
#include "operations.h"

#include "core/maintenance.h"
#include "core/operation/staging.h"

enum strike { CUT, LOSS, KILL, PARTITION, BLACKOUT, STALL, ABORT, FAILING_JOB, STRIKES };

#define STRIKES_MAX 3U
#define OVERDUE_US (900 * SIM_S)

static const struct sim_layout layouts[] = {
    {.nodes = 3, .members = 3, .required = 1, .preferred = 2, .quorum = true, .holder = 1},
    {.nodes = 3, .members = 3, .preferred = 1, .holder = 1, .prepares = true},
    {.nodes = 3, .members = 2, .required = 1, .preferred = 1, .holder = 1, .watchdog = true},
    {.nodes = 3, .prepares = true}, /* a shared disk */
    {.nodes = 3,
     .members = 3,
     .required = 1,
     .preferred = 2,
     .quorum = true,
     .holder = 1,
     .sites = "aab",
     .cross_site = HF_CROSS_SITE_REQUIRED},
};

static const struct variant {
    uint8_t kind;
    uint32_t options;
} variants[] = {
    {HF_OPERATION_RESTORE, 0},
    {HF_OPERATION_RESTORE, HF_WITH_STOP_FIRST},
    {HF_OPERATION_UPGRADE, 0},
    {HF_OPERATION_UPGRADE, HF_WITH_KEEPER},
    {HF_OPERATION_ROLLBACK, HF_WITH_STOP_FIRST | HF_WITH_REQUIRED_LIFTED},
    {HF_OPERATION_RESTORE, HF_WITH_STAGING},
    {HF_OPERATION_BACKUP, 0},
    {HF_OPERATION_RESTART, HF_WITH_REPLICAS_FIRST},
    {HF_OPERATION_CREATE, 0},
    {HF_OPERATION_ADOPT, 0},
};

#define LAYOUTS (sizeof(layouts) / sizeof(layouts[0]))
#define VARIANTS (sizeof(variants) / sizeof(variants[0]))
#define REPLACING 6U /* the first variants replace the data */
#define START_FAULTS (SIM_COMMITS_ONCE + 1U)
#define CIRCUMSTANCES (SIM_CONDITIONS * START_FAULTS * 2U)
#define SAMPLES 4U /* of strikes in each of these */

struct run {
    struct sim_replicated_plan plan;
    struct sim_operation operation;
    uint64_t index;
    unsigned decisions;
    bool loses_primary;
};

static void on_record(struct sim_world *world, const struct hf_state *state)
{
    struct run *run = world->user;
    if (state->index <= run->index || !state->operations[0].id || world->calm)
        return;
    run->index = state->index;
    run->decisions++;
    for (unsigned b = 0; b < run->plan.faults; b++) {
        uint64_t delay = sim_between(&world->rng, 1, sim_chance(&world->rng, 500) ? 500 : 40000);
        if (run->plan.fault[b].decision == run->decisions)
            sim_at(world, world->now + delay, SIM_EV_FAULT, 0, 0, b, 0);
    }
}

static void set_links(struct sim_world *world, uint8_t n, bool whole)
{
    for (uint8_t m = 0; m < (uint8_t)world->nodes; m++)
        world->link[n][m] = world->link[m][n] = whole || m == n;
    sim_group_changed(world);
}

static void on_fault(struct sim_world *world, uint64_t index, uint64_t stage)
{
    struct run *run = world->user;
    if (index == SIM_STRIKE) {
        sim_family_strike(world, stage, run->plan.fault[0].a + 1);
        return;
    }
    enum strike strike = run->plan.fault[index].kind;
    uint8_t node = (uint8_t)run->plan.fault[index].a;
    if (world->calm)
        return;
    sim_trace(world, "FAULT %u on %s %s", strike, sim_node_name(world, node),
              stage ? "ends" : "begins");
    if (strike == BLACKOUT)
        sim_family_strike(world, 0, 0);
    else if (strike == ABORT)
        sim_operation_ask(world, &run->operation, node, HF_INSTANCE_NONE,
                          (struct hf_operation_wish){.what = HF_OPERATION_ABORT, .id = 1});
    else if (strike == FAILING_JOB)
        run->operation.failing_job = node + 1U;
    else if (strike == PARTITION)
        set_links(world, node, stage);
    else if (strike == STALL)
        world->family->member[node + 1].hung = !stage;
    else if (strike == KILL)
        (stage ? sim_daemon_start : sim_daemon_kill)(world, node);
    else
        (stage ? sim_power_on : sim_power_off)(world, node);
    if (!stage && (strike == CUT || strike == KILL || strike == PARTITION || strike == STALL))
        sim_at(world,
               world->now + (strike == STALL ? 2 * HF_STALL_MS * SIM_MS : 0) +
                   sim_between(&world->rng, SIM_S / 2, 8 * SIM_S),
               SIM_EV_FAULT, 0, 0, index, 1);
}

static void build(struct sim_world *world, const struct sim_replicated_plan *plan)
{
    static struct sim_family saved;
    if (!world->trace && sim_saved_back(world, plan->cluster + 1)) {
        *world->family = saved;
        return;
    }
    sim_replicated_boot(world, &plan->layout, plan->cluster);
    if (plan->layout.members) {
        sim_replicated_build(world);
    } else {
        world->family->replicated = false;
        sim_spec_instance(world->spec, 0, "pg");
        if (!sim_apply(world, world->spec))
            sim_violation(world, "setup: the configuration was refused");
        sim_run(world, world->now + 10 * SIM_S);
    }
    saved = *world->family;
    if (!world->violation[0])
        sim_save(world, plan->cluster + 1);
}

static const struct hf_operation *recorded(const struct sim_world *world)
{
    return sim_member(world) == HF_NODE_NONE ? NULL : &sim_state_of(world)->operations[0];
}

static bool is_over(const struct sim_world *world)
{
    return recorded(world) && !hf_operation_is_open(recorded(world));
}

static bool has_recovered(struct sim_world *world, struct sim_operation *operation)
{
    uint64_t commits = world->family->commits;
    sim_operation_pass(world, operation, SIM_S / 2);
    for (uint16_t i = 0; is_over(world) && i < world->family->count; i++) {
        if (sim_state_of(world)->instances[i].part.flags & ~HF_PART_KEEPS)
            return false;
    }
    return is_over(world) && world->family->commits > commits &&
           (!world->family->replicated || sim_replicated_is_whole(world));
}

static bool has_strike(const struct sim_replicated_plan *plan, enum strike strike)
{
    for (unsigned b = 0; b < plan->faults; b++) {
        if (plan->fault[b].kind == strike)
            return true;
    }
    return false;
}

/* An operation that was never recorded has changed nothing, like one that was undone. */
static void check_result(struct sim_world *world, const struct run *run)
{
    const struct sim_operation *operation = &run->operation;
    const struct hf_operation *result = recorded(world);
    const struct hf_operation_type *type = &hf_operation_types[operation->kind];
    bool done = result->state == HF_OPERATION_DONE;
    bool achieved = type->replaces ? operation->verified
                    : type->local  ? operation->configured
                                   : operation->restarted || operation->kind == HF_OPERATION_BACKUP;
    bool may_fail = has_strike(&run->plan, FAILING_JOB) || has_strike(&run->plan, LOSS) ||
                    (has_strike(&run->plan, ABORT) && !type->replaces) ||
                    operation->start_fault == SIM_COMMITS_ONCE ||
                    (operation->start_fault && (run->plan.faults || run->loses_primary));
    if (done && !achieved)
        sim_violation(world, "I12: the operation is reported as done without its result");
    if ((!result->id || result->state == HF_OPERATION_UNDONE) && operation->replaced &&
        !(operation->reverted &&
          sim_log_within(&operation->promised, &world->family->acknowledged)))
        sim_violation(world, "I12: the operation is undone, but the data was replaced");
    if (result->state == HF_OPERATION_FAILED && !may_fail)
        sim_violation(world, "I18: the operation neither finished nor was undone");
    if (!done && !run->plan.faults && !operation->start_fault)
        sim_violation(world, "I18: the operation did not finish without a fault");
}

static bool has_several_faults(const struct run *run)
{
    return run->plan.faults + run->loses_primary + (run->operation.start_fault != SIM_STARTS) > 1;
}

/* With `required`, two members cannot serve alone. The only member with the new data, with the
 * previous data or with a database to create has to return. */
static bool needs_lost_node(const struct sim_world *world, const struct run *run)
{
    const struct hf_operation *operation = recorded(world);
    bool reverts = operation && hf_operation_reverts(operation) &&
                   hf_operation_step(operation)->action == HF_DO_REPLACE;
    return run->plan.faults + (run->loses_primary || run->operation.condition) > 1 || reverts ||
           (operation && hf_operation_is_committed(operation) && run->plan.layout.members == 2);
}

static void finish(struct sim_world *world, struct run *run)
{
    uint64_t begun = world->now;
    while (!world->violation[0] && (world->now < begun + SIM_S || !is_over(world))) {
        sim_operation_pass(world, &run->operation, 100 * SIM_MS);
        if (world->family->member[0].stop_us)
            sim_driver_advance(world);
        if (world->now > begun + 60 * SIM_S && needs_lost_node(world, run))
            break;
        if (world->now > begun + OVERDUE_US)
            sim_violation(world, "I18: the operation does not end");
    }
    if (has_strike(&run->plan, BLACKOUT))
        sim_operation_pass(world, &run->operation, 15 * SIM_S);
    run->operation.failing_job = 0;
    sim_replicated_heal(world);
    uint64_t administered = world->now;
    for (begun = world->now; !world->violation[0] && !has_recovered(world, &run->operation);) {
        if (world->now > begun + OVERDUE_US)
            sim_violation(world, "I4: the instance does not recover after the operation");
        if (has_several_faults(run) && world->family->replicated && is_over(world) &&
            world->now > administered + 60 * SIM_S) {
            administered = world->now;
            sim_replicated_administer(world, false); /* two failures can leave a member retained */
        }
        for (unsigned i = 0; is_over(world) && recorded(world)->state == HF_OPERATION_FAILED &&
                             i < world->family->count;
             i++)
            world->family->member[i].start_fault = SIM_STARTS; /* an administrator fixes that */
        /* Every member failed to replace its data: an administrator has to choose. */
        if (is_over(world) && recorded(world)->state == HF_OPERATION_FAILED &&
            hf_operation_step(recorded(world))->action == HF_DO_REPLACE)
            break;
    }
    if (!world->violation[0])
        check_result(world, run);
}

static bool loses_primary(const struct sim_operation_plan *plan)
{
    return plan->condition == SIM_REPLICA_AHEAD || plan->condition == SIM_PRIMARY_EMPTIED;
}

static void expect_served(struct sim_world *world, struct sim_operation *operation, uint64_t us)
{
    sim_operation_pass(world, operation, us);
    uint64_t commits = world->family->commits;
    sim_operation_pass(world, operation, us);
    if (world->family->commits == commits)
        sim_violation(world, "I20: the primary has stopped before its checkpoint was written");
}

/* Returns the number of decisions that the operation took. */
static unsigned play(struct sim_world *world, const struct sim_operation_plan *plan)
{
    static struct run run;
    build(world, &plan->run);
    run = (struct run){.plan = plan->run,
                       .operation = {.kind = plan->kind,
                                     .condition = plan->condition,
                                     .start_fault = plan->start_fault,
                                     .archive_stopped = plan->archive_stopped,
                                     .latest = (plan->options & HF_WITH_STAGING) != 0,
                                     .slow = has_strike(&plan->run, STALL)},
                       .loses_primary = loses_primary(plan)};
    world->user = &run;
    world->on_fault = on_fault;
    world->family->on_record = on_record;
    world->rng.state = plan->run.delays;
    if (plan->options & HF_WITH_REQUIRED_LIFTED)
        world->family->required = world->family->must_cross = 0;
    uint32_t omitted = plan->run.layout.members ? 0 : HF_WITH_KEEPER;
    sim_operation_prepare(world, &run.operation);
    for (unsigned i = 0; plan->stop_s && i < world->family->count; i++)
        world->family->member[i].dirty_us = world->family->member[i].stop_us = plan->stop_s * SIM_S;
    uint8_t asked = (uint8_t)sim_between(&world->rng, 0, 2);
    sim_operation_ask(world, &run.operation, world->node[asked].daemon ? asked : 0,
                      HF_INSTANCE_NONE,
                      (struct hf_operation_wish){.what = HF_OPERATION_START,
                                                 .kind = plan->kind,
                                                 .options = plan->options & ~omitted,
                                                 .count = !hf_operation_types[plan->kind].local});
    if (plan->stop_s)
        expect_served(world, &run.operation, plan->stop_s * SIM_S / 3);
    finish(world, &run);
    return run.decisions;
}

/* ---- Saved cases ---- */

/* Only a restore can do without the primary's data, and a keeper has to be running. */
static bool is_possible(const struct sim_operation_plan *plan)
{
    if (plan->condition &&
        (!plan->run.layout.members || (loses_primary(plan) && plan->kind != HF_OPERATION_RESTORE)))
        return false;
    if (plan->condition && plan->options & HF_WITH_KEEPER && plan->run.layout.members < 3)
        return false;
    return !plan->start_fault || hf_operation_types[plan->kind].replaces;
}

static void describe(struct sim_case *c, void *any)
{
    static const struct sim_kind strikes[STRIKES] = {
        [CUT] = {.name = "power-off"},
        [LOSS] = {.name = "power-off-until-end"},
        [KILL] = {.name = "kill-daemon"},
        [PARTITION] = {.name = "partition"},
        [BLACKOUT] = {.name = "power-off-all-late-return"},
        [STALL] = {.name = "write-hangs"},
        [ABORT] = {.name = "abort"},
        [FAILING_JOB] = {.name = "job-fails"},
    };
    static const struct {
        const char *key;
        uint32_t bit;
    } options[] = {{"stop-first", HF_WITH_STOP_FIRST},
                   {"staging", HF_WITH_STAGING},
                   {"keeper", HF_WITH_KEEPER},
                   {"required-lifted", HF_WITH_REQUIRED_LIFTED},
                   {"replicas-first", HF_WITH_REPLICAS_FIRST}};
    static const char *const conditions[] = {NULL, "replica-ahead", "primary-emptied",
                                             "rebuilding"};
    static const char *const start_faults[] = {NULL, "never", "only-as-replica", "once"};
    struct sim_operation_plan *plan = any;
    struct sim_replicated_plan *run = &plan->run;
    const char *kinds[HF_OPERATION_KINDS] = {0};
    for (unsigned k = 1; k < HF_OPERATION_KINDS; k++)
        kinds[k] = hf_operation_types[k].word;
    sim_replicated_describe_cluster(c, run);
    sim_case_required_line(c, "operation");
    if (!SIM_CASE_NAME(c, "kind", plan->kind, kinds))
        sim_case_error(c, "an operation needs a kind");
    for (size_t k = 0; k < SIM_COUNT(options); k++) {
        if (sim_case_number(c, options[k].key, (plan->options & options[k].bit) != 0, 0, 1))
            plan->options |= options[k].bit;
    }
    SIM_CASE_NAME(c, "condition", plan->condition, conditions);
    SIM_CASE_NAME(c, "new-data-starts", plan->start_fault, start_faults);
    SIM_CASE_FIELD(c, "archive-stopped", plan->archive_stopped);
    SIM_CASE_FIELD(c, "stop-s", plan->stop_s);
    if (!is_possible(plan))
        sim_case_error(c, "this condition or start does not fit the operation and the members");
    run->faults = sim_case_events(c, run->fault, run->faults, STRIKES_MAX, strikes, STRIKES);
    for (unsigned f = 0; f < run->faults; f++) {
        if (!run->fault[f].decision || run->fault[f].a >= run->layout.nodes)
            sim_case_error(c, "each event needs 'at-decision', and a node as its target");
    }
}

static void run_case(struct sim_world *world, const void *plan)
{
    (void)play(world, plan);
}

const struct sim_generator sim_operation_generator = {
    "operations", sizeof(struct sim_operation_plan),
    offsetof(struct sim_operation_plan, run.delays), describe, run_case};

/* ---- Drawing ---- */

static struct sim_operation_plan without_strikes(uint64_t layout, uint64_t variant)
{
    return (struct sim_operation_plan){.run = {.layout = layouts[layout], .cluster = layout},
                                       .kind = variants[variant].kind,
                                       .options = variants[variant].options};
}

static bool fails(struct sim_world *world, struct sim_operation_plan *plan)
{
    if (!world->violation[0])
        return false;
    printf("     copies --operations: %s\n", world->violation);
    sim_case_report(world, &sim_operation_generator, plan);
    return true;
}

unsigned sim_operations(struct sim_world *world)
{
    unsigned bad = 0, runs = 0;
    sim_saved_forget(world);
    for (unsigned k = 0; k < LAYOUTS * VARIANTS && !(bad && world->hunting); k++) {
        struct sim_operation_plan plan = without_strikes(k / VARIANTS, k % VARIANTS);
        unsigned decisions = play(world, &plan);
        bad += fails(world, &plan);
        plan.run.faults = 1;
        for (unsigned n = 0; n < decisions * STRIKES * 3 && !world->violation[0]; n++, runs++) {
            plan.run.delays = runs;
            plan.run.fault[0] = (struct sim_fault){.kind = (uint8_t)(n % STRIKES),
                                                   .a = n / STRIKES % 3,
                                                   .decision = n / STRIKES / 3 + 1};
            (void)play(world, &plan);
            bad += fails(world, &plan);
        }
    }
    sim_saved_forget(world);
    if (!world->hunting)
        printf("     operations: %u runs\n", runs);
    return bad;
}

/* A number below CIRCUMSTANCES selects the condition, the start and the state of the archive. */
static bool set_circumstances(struct sim_operation_plan *plan, uint64_t number)
{
    plan->condition = (uint8_t)(number % SIM_CONDITIONS);
    plan->start_fault = (uint8_t)(number / SIM_CONDITIONS % START_FAULTS);
    plan->archive_stopped = number / SIM_CONDITIONS / START_FAULTS;
    return is_possible(plan);
}

unsigned sim_restores(struct sim_world *world)
{
    unsigned bad = 0, runs = 0;
    struct sim_rng rng = {1};
    sim_saved_forget(world);
    for (unsigned k = 0; k < LAYOUTS * REPLACING * CIRCUMSTANCES && !(bad && world->hunting); k++) {
        struct sim_operation_plan plan =
            without_strikes(k / CIRCUMSTANCES / REPLACING, k / CIRCUMSTANCES % REPLACING);
        if (!set_circumstances(&plan, k % CIRCUMSTANCES))
            continue;
        unsigned decisions = play(world, &plan);
        bad += fails(world, &plan);
        plan.run.faults = 1;
        for (unsigned n = 0; n < SAMPLES && !world->violation[0]; n++, runs++) {
            plan.run.delays = runs;
            plan.run.fault[0].kind = (uint8_t)sim_between(&rng, 0, STRIKES - 1);
            plan.run.fault[0].a = sim_between(&rng, 0, 2);
            plan.run.fault[0].decision = (uint32_t)sim_between(&rng, 1, decisions + 1);
            (void)play(world, &plan);
            bad += fails(world, &plan);
        }
    }
    sim_saved_forget(world);
    if (!world->hunting)
        printf("     restores: %u runs with a strike\n", runs);
    return bad;
}

void sim_operation_draw(void *any, uint64_t seed)
{
    struct sim_operation_plan *plan = any;
    struct sim_rng rng = {seed};
    *plan = without_strikes(seed / SIM_FAMILY_ALIKE % LAYOUTS, sim_between(&rng, 0, REPLACING - 1));
    plan->run.delays = seed;
    plan->run.faults = (unsigned)sim_between(&rng, 2, STRIKES_MAX);
    for (unsigned f = 0; f < plan->run.faults; f++) {
        struct sim_fault *fault = &plan->run.fault[f];
        fault->kind = (uint8_t)sim_between(&rng, 0, STRIKES - 1);
        fault->a = sim_between(&rng, 0, 2);
        fault->decision = (uint32_t)sim_between(&rng, 1, 40);
    }
    if (seed % 2 && !set_circumstances(plan, sim_between(&rng, 0, CIRCUMSTANCES - 1)))
        (void)set_circumstances(plan, 0);
}
