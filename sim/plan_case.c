/* plan_case.c - a shared-disk plan as a saved case. Nodes and instances count from 0. */
#include "plan.h"

#define WEST_MOST_S (12 * 3600)

void sim_spec_degraded(struct hf_instance_spec *instance, uint16_t i)
{
    (void)snprintf(instance->degraded_settings, HF_DEGRADED_MAX, "work_mem = %uMB\n", i + 1U);
}

static void describe_versions(struct sim_case *c, struct sim_plan *plan)
{
    uint64_t newer = 0;
    for (unsigned n = 0; n < SIM_NODES; n++)
        newer |= plan->speaks[n] == HF_FORMAT_PLANNED ? sim_bit(n) : 0;
    plan->versions = sim_case_line(c, "versions", plan->versions);
    if (plan->versions) {
        newer = sim_case_set(c, "newer-nodes", newer, SIM_NODES);
        SIM_CASE_FIELD(c, "upgrade-all-at-end", plan->finish);
    }
    for (unsigned n = 0; n < SIM_NODES; n++)
        plan->speaks[n] = newer & sim_bit(n) ? HF_FORMAT_PLANNED : HF_FORMAT_FIRST;
}

static void describe_cluster(struct sim_case *c, struct sim_shared_case *shared)
{
    static const char *const levels[] = {[HF_FENCING_RESERVATION] = "reservation",
                                         [HF_FENCING_AGENT] = "agent",
                                         [HF_FENCING_WATCHDOG] = "watchdog"};
    struct sim_plan *plan = &shared->plan;
    int32_t zone_s = plan->utc_offset_s + WEST_MOST_S;
    uint8_t f = 0;
    sim_case_required_line(c, "cluster");
    SIM_CASE_RANGE(c, "nodes", plan->nodes, 2, SIM_NODES);
    SIM_CASE_FIELD(c, "witness", plan->witness);
    SIM_CASE_FIELD(c, "witness-host", plan->hosted);
    SIM_CASE_FIELD(c, "watchdog", plan->watchdog);
    SIM_CASE_FIELD(c, "pauses", plan->pauses);
    SIM_CASE_FIELD(c, "failback-windows", plan->windows);
    SIM_CASE_FIELD(c, "measured", shared->configuration.measured);
    plan->utc_offset_s =
        SIM_CASE_RANGE(c, "east-of-date-line-s", zone_s, 0, 26 * 3600) - WEST_MOST_S;
    SIM_CASE_FIELD(c, "seed", plan->root);
    SIM_CASE_FIELD(c, "apply-seed", shared->configuration.seed);
    describe_versions(c, plan);
    for (; f < HF_FENCING_MAX && sim_case_line(c, "fencing", f < plan->fencing_count); f++)
        SIM_CASE_NAME(c, "level", plan->fencing[f], levels);
    plan->fencing_count = f;
}

/* Either every node has a line, or none has. */
static void describe_nodes(struct sim_case *c, struct hf_node_spec *nodes, unsigned count)
{
    static const char *const roles[] = {[HF_ROLE_PASSIVE] = "passive"};
    for (unsigned n = 0; n < count && sim_case_line(c, "node", nodes[0].capacity[HF_MEMORY]); n++) {
        SIM_CASE_FIELD(c, "memory", nodes[n].capacity[HF_MEMORY]);
        SIM_CASE_FIELD(c, "cpu", nodes[n].capacity[HF_CPU]);
        SIM_CASE_NAME(c, "role", nodes[n].role, roles);
    }
}

static void describe_placement(struct sim_case *c, struct hf_instance_spec *one, uint16_t i,
                               unsigned nodes)
{
    static const char *const failbacks[] = {
        [HF_FAILBACK_IMMEDIATE] = "immediate", [HF_FAILBACK_WINDOW] = "window"};
    uint16_t preferred[HF_NODES_MAX];
    for (unsigned p = 0; p < HF_NODES_MAX; p++)
        preferred[p] = one->preferred[p];
    one->preferred_count =
        (uint8_t)sim_case_list(c, "preferred", preferred, one->preferred_count, nodes, nodes);
    for (unsigned p = 0; p < one->preferred_count; p++)
        one->preferred[p] = (uint8_t)preferred[p];
    one->possible = sim_case_set(c, "possible", one->possible, nodes);
    SIM_CASE_RANGE(c, "priority", one->priority, 0, INT32_MAX);
    SIM_CASE_FIELD(c, "priority-set", one->priority_stated);
    SIM_CASE_NAME(c, "failback", one->failback, failbacks);
    SIM_CASE_RANGE(c, "from-minute", one->failback_from_min, 0, 1439);
    SIM_CASE_RANGE(c, "to-minute", one->failback_to_min, 0, 1439);
    one->after_count =
        (uint8_t)sim_case_list(c, "after", one->after, one->after_count, HF_RELATIONS_MAX, i);
    one->apart_count = (uint8_t)sim_case_list(c, "apart-from", one->apart_from, one->apart_count,
                                              HF_RELATIONS_MAX, i);
    one->together_count = (uint8_t)sim_case_list(c, "together-with", one->together_with,
                                                 one->together_count, HF_RELATIONS_MAX, i);
}

static void describe_instance(struct sim_case *c, struct hf_spec *spec, uint16_t i, unsigned nodes)
{
    struct hf_instance_spec *one = &spec->instances[i];
    char name[HF_NAME_MAX];
    (void)snprintf(name, sizeof(name), "%s", one->name);
    sim_case_text(c, "name", name, sizeof(name));
    if (!name[0])
        sim_case_error(c, "an instance needs a name");
    if (!one->name[0])
        sim_spec_instance(spec, i, name);
    describe_placement(c, one, i, nodes);
    if (sim_case_number(c, "no-address", !one->address[0], 0, 1))
        one->address[0] = '\0';
    one->disk_count = !sim_case_number(c, "no-disk", !one->disk_count, 0, 1);
    SIM_CASE_RANGE(c, "health-level", one->health.level, 0, 5);
    sim_spec_companions(one,
                        (unsigned)sim_case_number(c, "companions", one->companion_count, 0, 2));
    SIM_CASE_FIELD(c, "memory", one->demand[HF_MEMORY]);
    SIM_CASE_FIELD(c, "cpu", one->demand[HF_CPU]);
    if (sim_case_number(c, "degraded-profile", one->degraded_settings[0] != '\0', 0, 1))
        sim_spec_degraded(one, i);
    SIM_CASE_FIELD(c, "degraded-memory", one->degraded[HF_MEMORY]);
    SIM_CASE_FIELD(c, "degraded-cpu", one->degraded[HF_CPU]);
}

static void describe(struct sim_case *c, void *saved)
{
    struct sim_shared_case *shared = saved;
    struct sim_plan *plan = &shared->plan;
    uint16_t i = 0;
    describe_cluster(c, shared);
    describe_nodes(c, shared->configuration.spec.nodes, plan->nodes);
    for (; i < SIM_INSTANCES && sim_case_line(c, "instance", i < plan->instances); i++)
        describe_instance(c, &shared->configuration.spec, i, plan->nodes);
    plan->instances = i;
    if (!i)
        sim_case_required_line(c, "instance");
    sim_case_required_line(c, "run");
    SIM_CASE_FIELD(c, "lasts-us", plan->ends);
    SIM_CASE_FIELD(c, "existing-targets", plan->aimed);
    SIM_CASE_FIELD(c, "power-off-after-apply", plan->cut_on_ack);
    SIM_CASE_FIELD(c, "replay-event-logs", plan->recorded);
    SIM_CASE_FIELD(c, "measurement-seed", plan->seed);
    plan->faults =
        sim_case_events(c, plan->fault, plan->faults, SIM_FAULTS_MAX, sim_fault_kinds, SIM_F_KINDS);
    sim_case_required_line(c, "end");
    SIM_CASE_FIELD(c, "full-waits", plan->patient);
    SIM_CASE_FIELD(c, "needed-commands-only", plan->brisk);
    SIM_CASE_FIELD(c, "await-retries", plan->awaits_retries);
    SIM_CASE_FIELD(c, "add-node", plan->grows);
    plan->configuration = &shared->configuration;
}

static void run(struct sim_world *world, const void *saved)
{
    sim_plan_run(world, &((const struct sim_shared_case *)saved)->plan);
}

const struct sim_generator sim_shared_generator = {"shared", sizeof(struct sim_shared_case),
                                                   offsetof(struct sim_shared_case, plan.delays),
                                                   describe, run};
