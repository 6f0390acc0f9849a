/* The instances' addresses: free, or with their owners and nobody else. */
#include "validate/rules.h"

/* The node is in a cluster that was not asked who owns what. */
static bool is_unasked(const struct hf_run *run, const json_t *facts)
{
    return !run->in->status && hf_fact(facts, "node.file");
}

/* Who else answers for it; "" when nobody does, NULL when that was not asked. */
static const char *other_holder(const json_t *entry)
{
    const json_t *others = hf_fact(entry, "others");
    const char *hardware = json_string_value(json_array_get(others, 0));
    return hardware || !others ? hardware : "";
}

static bool is_online(const struct hf_run *run, const char *name)
{
    return strcmp(hf_fact_text(hf_fact_find(run->in->status, "instances", "name", name), "phase"),
                  "online") == 0;
}

/* The address of a source goes with a promotion. */
static const char *holder_of(const struct hf_run *run, const struct hf_instance_spec *instance)
{
    const json_t *one = hf_fact_find(run->in->status, "instances", "name", instance->name);
    const char *leader = hf_fact_text(one, "copy.leader");
    return leader[0] && !instance->copies.follows && !hf_spec_is_group(instance) ? leader
                                                                                 : instance->name;
}

static const char *owner_of(const struct hf_run *run, const struct hf_instance_spec *instance)
{
    uint16_t i = hf_spec_find_instance(run->spec, holder_of(run, instance));
    return hf_owner_now(run, i == HF_INSTANCE_NONE ? instance : &run->spec->instances[i]);
}

/* Its owner has it, or had better not: does he alone? */
static void judge_here(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                       const json_t *facts, const json_t *entry)
{
    const char *ip = hf_fact_text(entry, "address"), *other = other_holder(entry);
    const char *node = hf_node_name(run, n);
    if (other && other[0])
        hf_saw(
            run, HF_RESULT_FAIL, node,
            "virtual IP address %s of instance %s is active on this node, but is also in use by %s",
            ip, instance->name, other);
    else if (is_unasked(run, facts))
        hf_saw(run, HF_RESULT_NOT_RUN, node,
               "virtual IP address %s is in use; cannot determine whether by the node that runs "
               "the instance or by another host",
               ip);
    else if (strcmp(owner_of(run, instance), node) != 0)
        hf_saw(
            run, HF_RESULT_FAIL, node,
            "virtual IP address %s of instance %s is active on this node, which is not the owner",
            ip, instance->name);
    else if (!other)
        hf_saw(run, HF_RESULT_NOT_RUN, node,
               "address %s was not checked for a conflict with another host", ip);
    else
        hf_saw(run, HF_RESULT_PASS, node,
               "virtual IP address %s of instance %s is active only on the owner", ip,
               instance->name);
}

/* Who answers from elsewhere is the owner, if there is one, and he is asked himself. */
static void judge_elsewhere(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                            const json_t *facts, const json_t *entry)
{
    const char *ip = hf_fact_text(entry, "address"), *other = other_holder(entry);
    const char *owner = owner_of(run, instance);
    const char *node = hf_node_name(run, n);
    bool answers = json_is_true(hf_fact(entry, "answers"));
    if (answers && is_unasked(run, facts))
        hf_saw(run, HF_RESULT_NOT_RUN, node,
               "virtual IP address %s is in use; cannot determine whether by the node that runs "
               "the instance or by another host",
               ip);
    else if (answers && (!owner[0] || strcmp(owner, node) == 0))
        hf_saw(run, HF_RESULT_FAIL, node,
               "%s is already using virtual IP address %s of instance %s",
               other && other[0] ? other : "another host", ip, instance->name);
    else if (strcmp(owner, node) == 0 && is_online(run, holder_of(run, instance)))
        hf_saw(run, HF_RESULT_FAIL, node,
               "virtual IP address %s of instance %s is not active on this node, which is the "
               "owner; see `holdfast status`",
               ip, instance->name);
    else
        hf_saw(run, HF_RESULT_PASS, node, "virtual IP address %s of instance %s is %s", ip,
               instance->name, owner[0] ? "assigned to the owner" : "free");
}

static void judge(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                  const json_t *facts, const char *ip)
{
    const json_t *entry = hf_fact_find(facts, "virtual", "address", ip);
    const char *node = hf_node_name(run, n);
    if (hf_spec_address_agent(instance, ip))
        hf_saw(run, HF_RESULT_PASS, node,
               "virtual IP address %s of instance %s is assigned by its agent", ip, instance->name);
    else if (json_is_true(hf_fact(entry, "here")))
        judge_here(run, instance, n, facts, entry);
    else if (!hf_fact(entry, "answers"))
        hf_saw(run, HF_RESULT_NOT_RUN, node,
               "address %s was not probed for a conflict with another host", ip);
    else
        judge_elsewhere(run, instance, n, facts, entry);
}

void hf_rule_virtual_address(struct hf_run *run, const struct hf_instance_spec *instance,
                             unsigned n, const json_t *facts)
{
    if (!instance->address[0])
        hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "instance %s has no virtual IP address",
               instance->name);
    for (unsigned k = 0; hf_spec_address(instance, k); k++)
        judge(run, instance, n, facts, hf_spec_address(instance, k));
}
