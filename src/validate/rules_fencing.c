/* Fence agents: a fence that was never tried fails when it is needed. */
#include <stdio.h>

#include "validate/rules.h"

static bool has_agents(struct hf_run *run)
{
    for (unsigned f = 0; f < run->spec->cluster.fencing_count; f++) {
        if (hf_spec_agent(&run->spec->cluster, f))
            return true;
    }
    hf_no_need(run, "no fence agent is configured");
    return false;
}

/* The configuration may be one that the nodes do not have yet: then only the usual place of agents
 * tells, and nothing is known of a program elsewhere. */
static enum hf_result agent_here(const json_t *facts, const char *program)
{
    const json_t *known = hf_fact_find(facts, "fencing", "agent", program);
    if (known)
        return json_is_true(hf_fact(known, "here")) ? HF_RESULT_PASS : HF_RESULT_FAIL;
    if (program[0] == '/' || !hf_fact(facts, "fence_agents"))
        return HF_RESULT_NOT_RUN;
    return hf_fact_has(facts, "fence_agents", program) ? HF_RESULT_PASS : HF_RESULT_FAIL;
}

static bool is_fabric(const json_t *agent)
{
    return strcmp(hf_fact_text(agent, "kind"), "fabric") == 0;
}

/* As any node has found it. */
static bool shuts_paths(const struct hf_run *run, const struct hf_agent_spec *agent)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (is_fabric(hf_fact_find(run->in->facts[n], "fencing", "agent", agent->program)))
            return true;
    }
    return false;
}

void hf_rule_fabric_alone(struct hf_run *run, const struct hf_instance_spec *instance)
{
    const struct hf_cluster_spec *cluster = &run->spec->cluster;
    for (unsigned f = 0; f < cluster->fencing_count; f++) {
        const struct hf_agent_spec *agent = hf_spec_agent(cluster, f);
        if (cluster->fencing[f] == HF_FENCING_WATCHDOG || (agent && !shuts_paths(run, agent)))
            return;
    }
    if (cluster->agent_count && !instance->disk_count)
        hf_saw(run, HF_RESULT_WARNING, "",
               "instance %s has no disk, so a fence agent that only disables storage ports cannot "
               "stop it",
               instance->name);
}

void hf_rule_nfs_fenced(struct hf_run *run, const struct hf_instance_spec *instance)
{
    const struct hf_cluster_spec *cluster = &run->spec->cluster;
    bool watchdog = false;
    for (unsigned f = 0; f < cluster->fencing_count; f++) {
        const struct hf_agent_spec *agent = hf_spec_agent(cluster, f);
        if (agent && !shuts_paths(run, agent))
            return;
        watchdog |= cluster->fencing[f] == HF_FENCING_WATCHDOG && cluster->watchdog_ms;
    }
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const json_t *devices = hf_fact(run->in->facts[n], "watchdogs");
        if (hf_owners(run, instance) >> n & 1 &&
            (!watchdog || (devices && !json_array_size(devices))))
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
                   "instance %s uses NFS, but this node has neither a power fence agent nor a "
                   "watchdog",
                   instance->name);
    }
}

static bool has_watchdog_alone(const struct hf_run *run, uint16_t i)
{
    const struct hf_cluster_spec *cluster = &run->spec->cluster;
    bool watchdog = false;
    for (unsigned f = 0; f < cluster->fencing_count; f++) {
        const struct hf_agent_spec *agent = hf_spec_agent(cluster, f);
        if (agent && (hf_spec_on_array(&run->spec->instances[i]) || !shuts_paths(run, agent)))
            return false;
        watchdog |= cluster->fencing[f] == HF_FENCING_WATCHDOG;
    }
    return watchdog && !hf_spec_reserves(run->spec, i) &&
           !hf_spec_is_group(&run->spec->instances[i]);
}

bool hf_rule_watchdog_of_guest(struct hf_run *run, unsigned n, const json_t *facts)
{
    const char *first = NULL;
    unsigned count = 0;
    if (!json_is_true(hf_fact(hf_fact(facts, "system"), "virtual")))
        return false;
    HF_EACH_INSTANCE(run, i, instance)
    {
        if (hf_owners(run, instance) >> n & 1 && has_watchdog_alone(run, (uint16_t)i) && !count++)
            first = instance->name;
    }
    if (!first)
        return false;
    hf_saw(
        run, HF_RESULT_WARNING, hf_node_name(run, n),
        "this node is a virtual machine, and the watchdog is the only fencing method for instance "
        "%s%s. Pausing the machine also pauses its watchdog, which can cause split brain",
        first, count > 1 ? " and others" : "");
    hf_advise(run, "Add a fence agent for the hypervisor to `fencing`, or give the instance a "
                   "shared disk that supports persistent reservations.");
    return true;
}

static void one_agent(struct hf_run *run, unsigned n, const json_t *facts)
{
    static const char *const words[] = {[HF_RESULT_PASS] = "installed",
                                        [HF_RESULT_FAIL] = "missing or not executable",
                                        [HF_RESULT_NOT_RUN] = "not checked on this node"};
    for (unsigned f = 0; f < run->spec->cluster.fencing_count; f++) {
        const struct hf_agent_spec *agent = hf_spec_agent(&run->spec->cluster, f);
        if (!agent)
            continue;
        enum hf_result here = agent_here(facts, agent->program);
        const json_t *known = hf_fact_find(facts, "fencing", "agent", agent->program);
        const char *others = hf_fact_text(known, "not_roots");
        if (here == HF_RESULT_PASS && others[0])
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
                   "refusing to run the fence agent %s: %s. Fix the permissions, or copy the agent "
                   "to /usr/local/sbin",
                   agent->program, others);
        else if (hf_fact_text(known, "refusal")[0])
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n), "the fence agent %s %s",
                   agent->program, hf_fact_text(known, "refusal"));
        else if (is_fabric(known))
            hf_saw(run, here, hf_node_name(run, n),
                   "the fence agent %s disables storage ports; each node's section in the options "
                   "file must list all of its ports",
                   agent->program);
        else
            hf_saw(run, here, hf_node_name(run, n), "the fence agent %s is %s", agent->program,
                   words[here]);
    }
}

void hf_rule_fence_agents(struct hf_run *run)
{
    if (has_agents(run))
        hf_each_with(run, hf_all_nodes(run), "fencing", one_agent);
}

static void one_file(struct hf_run *run, unsigned n, const json_t *facts)
{
    size_t i;
    const json_t *agent;
    json_array_foreach(hf_fact(facts, "fencing"), i, agent)
    {
        const char *path = hf_fact_text(agent, "options");
        json_int_t mode = hf_fact_number(agent, "mode", -1), uid = hf_fact_number(agent, "uid", 0);
        if (mode < 0)
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n), "%s does not exist", path);
        else
            hf_saw(run, uid != 0 || (mode & 077) ? HF_RESULT_WARNING : HF_RESULT_PASS,
                   hf_node_name(run, n), "%s is owned by UID %lld and has mode %04o", path,
                   (long long)uid, (unsigned)mode);
    }
}

void hf_rule_fence_options(struct hf_run *run)
{
    if (has_agents(run))
        hf_each_with(run, hf_all_nodes(run), "fencing", one_file);
}

/* It has sent its facts, or is a member. */
static bool runs(const struct hf_run *run, const char *name)
{
    uint8_t n = hf_spec_find_node(run->spec, name);
    const json_t *known = hf_fact_find(run->in->status, "nodes", "name", name);
    return (n != HF_NODE_NONE && run->in->facts[n]) ||
           strcmp(hf_fact_text(known, "state"), "up") == 0;
}

/* What the switch says of node, asked by node n. */
static void one_answer(struct hf_run *run, unsigned n, const json_t *of, const json_t *answer)
{
    const char *agent = hf_fact_text(of, "agent");
    const char *node = hf_fact_text(answer, "node"), *power = hf_fact_text(answer, "power"),
               *said = hf_fact_text(answer, "said"), *asker = hf_node_name(run, n);
    const char *called = hf_fact_text(answer, "called");
    bool off = strcmp(power, "off") == 0, on = strcmp(power, "on") == 0;
    if (off && is_fabric(of) && runs(run, node))
        hf_saw(run, HF_RESULT_FAIL, asker,
               "%s reports that the storage ports of %s are disabled, but the node is running. If "
               "the node can access its disks and `holdfast status` shows no disabled ports, the "
               "wrong ports are configured",
               agent, node);
    else if (on && is_fabric(of) && !called[0])
        hf_saw(run, HF_RESULT_PASS, asker, "%s reports that the storage ports of %s are enabled",
               agent, node);
    else if (off && strcmp(node, asker) == 0)
        hf_saw(run, HF_RESULT_FAIL, asker,
               "%s reports that %s is off, but that node is running this check; the wrong outlet "
               "is configured",
               agent, node);
    else if (off && runs(run, node))
        hf_saw(run, HF_RESULT_FAIL, asker,
               "%s reports that %s is off, but the node is running; it would be treated as fenced "
               "while it can still write",
               agent, node);
    else if (called[0] && strcmp(called, node) != 0)
        hf_saw(run, HF_RESULT_FAIL, asker,
               "%s: the outlet configured for %s is labelled %s on the fence device", agent, node,
               called);
    else if (on && !called[0] && strcmp(node, asker) == 0)
        hf_saw(
            run, HF_RESULT_NOT_RUN, asker,
            "%s: cannot verify this node's outlet because the fence device does not label it with "
            "a node name. To test it with a power cycle, run `holdfast validate --power %s`",
            agent, node);
    else if (off || on)
        hf_saw(run, HF_RESULT_PASS, asker, "%s reports that %s is %s%s", agent, node, power,
               called[0] ? ", and the outlet label matches the node name" : "");
    else
        hf_saw(run, HF_RESULT_FAIL, asker, "%s cannot read the power state of %s%s%s", agent, node,
               said[0] ? ": " : "", said);
}

/* Each node asks for the power of every node: any of them may have to switch any other off. */
static void one_switch(struct hf_run *run, unsigned n, const json_t *facts)
{
    size_t i, k;
    const json_t *agent, *answer, *fault;
    json_array_foreach(hf_fact(facts, "fencing"), i, agent)
    {
        json_array_foreach(hf_fact(agent, "faults"), k, fault)
        {
            const char *text = json_string_value(fault);
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n), "%s", text ? text : "?");
        }
        if (json_is_false(hf_fact(agent, "status")))
            hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
                   "%s has no `status` action, so its results cannot be verified. To test it with "
                   "a power cycle, run `holdfast validate --power NODE`",
                   hf_fact_text(agent, "agent"));
        json_array_foreach(hf_fact(agent, "nodes"), k, answer)
        {
            one_answer(run, n, agent, answer);
        }
    }
}

void hf_rule_fence_switch(struct hf_run *run)
{
    if (has_agents(run))
        hf_each_with(run, hf_all_nodes(run), "fencing", one_switch);
}
