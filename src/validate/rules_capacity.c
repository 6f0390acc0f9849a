/* Capacity: the verdict of the plan, and whether the stated capacities are there at all. */
#include <stdio.h>
#include <stdlib.h>

#include "plan/plan.h"
#include "validate/rules.h"

/* Works the plan out and calls fn with it. */
static void with_plan(struct hf_run *run, void (*fn)(struct hf_run *run, const struct hf_plan *plan,
                                                     const struct hf_plan_verdict *verdict))
{
    struct hf_plan_options options = {.no_pairs = run->spec->cluster.survive < 2};
    struct hf_plan_verdict verdict;
    struct hf_plan *plan = NULL;
    if (!run->in->configured || !run->spec->instances[0].name[0]) {
        hf_no_need(run, "no instances are configured");
        return;
    }
    struct hf_plan_input *input = malloc(sizeof(*input));
    if (input)
        hf_plan_input_from_spec(run->spec, input);
    if (!input || hf_plan_make(input, &options, &plan) != 0) {
        run->failed = true;
    } else {
        hf_plan_judge(plan, &verdict);
        fn(run, plan, &verdict);
    }
    hf_plan_free(plan);
    free(input);
}

static void tell_case(struct hf_run *run, const struct hf_plan *plan, const struct hf_plan_case *c)
{
    char names[200] = "";
    size_t at = 0;
    for (unsigned k = 0; k < c->n_left_out && at < sizeof(names); k++)
        at += (size_t)snprintf(names + at, sizeof(names) - at, "%s%s", k ? ", " : "",
                               plan->input->instances[c->left_out[k].instance].name);
    if (!c->quorum)
        hf_saw(run, HF_RESULT_FAIL, "", "when %s fails, quorum is lost", c->name);
    else
        hf_saw(run, HF_RESULT_FAIL, "", "%s%s%s, these instances cannot be placed: %s",
               c->name[0] ? "when " : "even with all nodes up", c->name, c->name[0] ? " fails" : "",
               names);
}

static void tell_normal(struct hf_run *run, const struct hf_plan *plan,
                        const struct hf_plan_verdict *verdict)
{
    if (verdict->normal)
        hf_saw(run, HF_RESULT_PASS, "", "all instances (%u) can run when all nodes are up",
               hf_plan_count_instances(plan->input));
    for (unsigned k = 0; !verdict->normal && k < plan->n_cases; k++)
        if (plan->cases[k].kind == HF_PLAN_NORMAL)
            tell_case(run, plan, &plan->cases[k]);
}

static void normal(struct hf_run *run)
{
    with_plan(run, tell_normal);
}

static void tell_failures(struct hf_run *run, const struct hf_plan *plan,
                          const struct hf_plan_verdict *verdict)
{
    if (plan->input->n_nodes < 2) {
        hf_no_need(run, "the cluster has only one node");
        return;
    }
    bool told = false;
    for (unsigned k = 0; k < plan->n_cases; k++) {
        const struct hf_plan_case *c = &plan->cases[k];
        if (c->kind == HF_PLAN_NORMAL || hf_plan_carried(c) ||
            (c->kind == HF_PLAN_PAIR && verdict->required < 2) || c->kind == HF_PLAN_SITE)
            continue;
        told = true;
        tell_case(run, plan, c);
    }
    if (!told)
        hf_saw(run, HF_RESULT_PASS, "", "the cluster tolerates %s",
               verdict->required < 2 ? "any single node failure" : "any one or two node failures");
}

static void failures(struct hf_run *run)
{
    with_plan(run, tell_failures);
}

static void tell_known(struct hf_run *run, const struct hf_plan *plan,
                       const struct hf_plan_verdict *verdict)
{
    (void)plan;
    if (verdict->unknown_demands || verdict->unknown_capacities)
        hf_saw(run, HF_RESULT_WARNING, "",
               "the capacity plan is incomplete; instances without a configured resource demand "
               "(counted as zero): %u, nodes with an unknown capacity (counted as unlimited): %u",
               verdict->unknown_demands, verdict->unknown_capacities);
    else
        hf_saw(run, HF_RESULT_PASS, "", "instance demands and node capacities are configured");
}

static void known(struct hf_run *run)
{
    with_plan(run, tell_known);
}

static void owners(struct hf_run *run)
{
    bool any = false;
    HF_EACH_INSTANCE(run, i, instance)
    {
        unsigned count = (unsigned)__builtin_popcountll(hf_owners(run, instance));
        any = true;
        hf_saw(run, count < 2 ? HF_RESULT_WARNING : HF_RESULT_PASS, "",
               "instance %s has %u possible owner%s", instance->name, count, count == 1 ? "" : "s");
    }
    if (!any)
        hf_no_need(run, "no instances are configured");
}

/* ---- Is what was stated there? ---- */

static void compare(struct hf_run *run, unsigned n, const char *what, uint64_t stated,
                    json_int_t there, enum hf_result less)
{
    if (stated == 0)
        hf_no_need_on(run, hf_node_name(run, n), "no capacity is configured for %s", what);
    else if (there <= 0)
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
               "%s: cannot determine the actual capacity", what);
    else
        hf_saw(run, (json_int_t)stated > there ? less : HF_RESULT_PASS, hf_node_name(run, n),
               "%s: %llu configured, %lld available", what, (unsigned long long)stated,
               (long long)there);
}

static void one_cpu(struct hf_run *run, unsigned n, const json_t *facts)
{
    compare(run, n, "CPU (millicores)", run->spec->nodes[n].capacity[HF_CPU],
            hf_fact_number(facts, "system.cpus", 0) * 1000, HF_RESULT_FAIL);
}

/* People state what is installed; firmware and kernel keep up to a sixteenth of it. */
static void one_memory(struct hf_run *run, unsigned n, const json_t *facts)
{
    uint64_t stated = run->spec->nodes[n].capacity[HF_MEMORY];
    compare(run, n, "memory (MiB)", stated - stated / 16,
            hf_fact_number(facts, "system.memory_mib", 0), HF_RESULT_FAIL);
}

static void one_network(struct hf_run *run, unsigned n, const json_t *facts)
{
    const json_t *interface = hf_fact_interface(facts, run->spec->nodes[n].public_address, NULL);
    compare(run, n, "public network bandwidth (Mbit/s)", run->spec->nodes[n].capacity[HF_NETWORK],
            hf_fact_number(interface, "speed_mbit", 0), HF_RESULT_WARNING);
}

const struct hf_check hf_checks_capacity[] = {
    {"capacity.normal", "All instances can run when all nodes are up",
     "An instance that does not fit on any node is never started.",
     "Run `holdfast plan` to see which node is short of which resource.", .run = normal},
    {"capacity.failures", "The cluster tolerates the required number of node failures",
     "When a node fails, instances that do not fit on the remaining nodes stay down until it "
     "returns.",
     "Run `holdfast plan` to see the shortage and the smallest change that fixes it.",
     .run = failures},
    {"capacity.known", "Instance demands and node capacities are configured",
     "Without each instance's resource demand and each node's capacity, `holdfast plan` may report "
     "spare capacity that does not exist.",
     "In cluster.yaml, set `demand:` for each instance and `capacity:` for each node.",
     .run = known},
    {"capacity.owners", "Every instance has at least two possible owners",
     "An instance with only one possible owner cannot fail over.",
     "Add nodes to `owners.possible`.", .run = owners},
    {"capacity.cpu", "Every node has its configured CPU capacity",
     "If cluster.yaml overstates a node's CPU cores, a failover can overload that node.",
     "Correct the node's `capacity: {cpu: ...}` in cluster.yaml.", .node = one_cpu,
     .section = "system.cpus"},
    {"capacity.memory", "Every node has its configured memory capacity",
     "If cluster.yaml overstates a node's memory, the node can run out of memory after a failover.",
     "Correct the node's `capacity: {memory: ...}` in cluster.yaml.", .node = one_memory,
     .section = "system.memory_mib"},
    {"capacity.network", "Every node has its configured public network bandwidth",
     "If cluster.yaml overstates a node's network bandwidth, a failover can saturate its link.",
     "Correct the node's `capacity: {network: ...}` in cluster.yaml, or check the link speed with "
     "`ethtool INTERFACE`.",
     .node = one_network, .section = "interfaces"},
};
HF_TABLE_OF(capacity);
