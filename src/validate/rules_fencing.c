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

static void one_agent(struct hf_run *run, unsigned n, const json_t *facts)
{
    static const char *const words[] = {[HF_RESULT_PASS] = "installed",
                                        [HF_RESULT_FAIL] = "not there, or no program",
                                        [HF_RESULT_NOT_RUN] = "not known there"};
    for (unsigned f = 0; f < run->spec->cluster.fencing_count; f++) {
        const struct hf_agent_spec *agent = hf_spec_agent(&run->spec->cluster, f);
        if (!agent)
            continue;
        enum hf_result here = agent_here(facts, agent->program);
        const char *others =
            hf_fact_text(hf_fact_find(facts, "fencing", "agent", agent->program), "not_roots");
        if (here == HF_RESULT_PASS && others[0])
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
                   "the fence agent %s is not run: %s. Mend that, or copy it to /usr/local/sbin",
                   agent->program, others);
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
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n), "%s is not there", path);
        else
            hf_saw(run, uid != 0 || (mode & 077) ? HF_RESULT_WARNING : HF_RESULT_PASS,
                   hf_node_name(run, n), "%s belongs to %lld, mode %04o", path, (long long)uid,
                   (unsigned)mode);
    }
}

void hf_rule_fence_options(struct hf_run *run)
{
    if (has_agents(run))
        hf_each_with(run, hf_all_nodes(run), "fencing", one_file);
}

/* What the switch says of node, asked by node n. */
static void one_answer(struct hf_run *run, unsigned n, const char *agent, const json_t *answer)
{
    const char *node = hf_fact_text(answer, "node"), *power = hf_fact_text(answer, "power"),
               *said = hf_fact_text(answer, "said"), *asker = hf_node_name(run, n);
    const char *called = hf_fact_text(answer, "called");
    bool off = strcmp(power, "off") == 0, on = strcmp(power, "on") == 0;
    if (off && strcmp(node, asker) == 0)
        hf_saw(run, HF_RESULT_FAIL, asker,
               "%s says that %s is off, which has just asked: that outlet is not its own", agent,
               node);
    else if (called[0] && strcmp(called, node) != 0)
        hf_saw(run, HF_RESULT_FAIL, asker,
               "%s: the section of %s has the outlet that the switch calls %s", agent, node,
               called);
    else if (on && !called[0] && strcmp(node, asker) == 0)
        hf_saw(run, HF_RESULT_NOT_RUN, asker,
               "%s: its outlet is not proved, for the switch does not name it. To switch it off "
               "and see: holdfast validate --power %s",
               agent, node);
    else if (off || on)
        hf_saw(run, HF_RESULT_PASS, asker, "%s says that %s is %s%s", agent, node, power,
               called[0] ? ", and calls its outlet so" : "");
    else
        hf_saw(run, HF_RESULT_FAIL, asker, "%s does not know the power of %s%s%s", agent, node,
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
        json_array_foreach(hf_fact(agent, "nodes"), k, answer)
        {
            one_answer(run, n, hf_fact_text(agent, "agent"), answer);
        }
    }
}

void hf_rule_fence_switch(struct hf_run *run)
{
    if (has_agents(run))
        hf_each_with(run, hf_all_nodes(run), "fencing", one_switch);
}
