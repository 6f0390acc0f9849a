/* The specification as the input of a plan: slots become numbers without gaps. */

#include <string.h>

#include "plan/impl.h"

struct slots {
    int8_t node[HF_NODES_MAX];          /* slot -> number, or HF_PLAN_NOWHERE */
    int16_t instance[HF_INSTANCES_MAX]; /* likewise */
};

static void take_node(const struct hf_node_spec *spec, struct hf_plan_node *node)
{
    memcpy(node->name, spec->name, sizeof(node->name));
    memcpy(node->site, spec->site, sizeof(node->site));
    node->passive = spec->role == HF_ROLE_PASSIVE;
    node->up = node->in_service = true;
    for (unsigned r = 0; r < HF_RESOURCES; r++)
        node->capacity[r] = (int64_t)spec->capacity[r];
}

void hf_plan_input_demand(struct hf_plan_instance *instance, const int64_t full[HF_RESOURCES])
{
    instance->has_degraded = false;
    for (unsigned r = 0; r < HF_RESOURCES; r++) {
        int64_t less = instance->stated_degraded[r];
        bool reduced = less > 0 && less < full[r];
        instance->demand[r] = full[r];
        instance->degraded[r] = reduced ? less : full[r];
        instance->has_degraded |= reduced;
    }
}

/* Clears what was measured. */
static bool forget(uint8_t measured, int64_t amount[HF_RESOURCES])
{
    for (unsigned r = 0; r < HF_RESOURCES; r++)
        amount[r] = measured >> r & 1 ? 0 : amount[r];
    return measured != 0;
}

bool hf_plan_input_stated(const struct hf_plan_input *input, struct hf_plan_input *ret)
{
    bool any = false;
    *ret = *input;
    for (unsigned n = 0; n < ret->n_nodes; n++)
        any |= forget(ret->nodes[n].measured, ret->nodes[n].capacity);
    for (unsigned i = 0; i < ret->n_instances; i++) {
        struct hf_plan_instance *instance = &ret->instances[i];
        int64_t full[HF_RESOURCES];
        memcpy(full, instance->demand, sizeof(full));
        if (!forget(instance->measured, full))
            continue;
        hf_plan_input_demand(instance, full);
        any = true;
    }
    return any;
}

static void take_demand(const struct hf_instance_spec *spec, struct hf_plan_instance *instance)
{
    int64_t full[HF_RESOURCES];
    for (unsigned r = 0; r < HF_RESOURCES; r++) {
        full[r] = (int64_t)spec->demand[r];
        instance->stated_degraded[r] = (int64_t)spec->degraded[r];
    }
    hf_plan_input_demand(instance, full);
}

static void take_owners(const struct hf_spec *all, const struct hf_instance_spec *spec,
                        const struct slots *slots, struct hf_plan_instance *instance)
{
    uint64_t possible = hf_spec_possible(all, spec);
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if ((possible & hf_plan_bit(n)) && slots->node[n] >= 0)
            instance->owners |= hf_plan_bit((unsigned)slots->node[n]);
    for (unsigned k = 0; k < spec->preferred_count; k++) {
        int node = slots->node[spec->preferred[k]];
        if (node >= 0 && (instance->owners & hf_plan_bit((unsigned)node)))
            instance->preferred[instance->n_preferred++] = (uint8_t)node;
    }
}

void hf_plan_input_unable(struct hf_plan_instance *instance, unsigned node)
{
    uint8_t kept = 0;
    if (!(instance->owners & hf_plan_bit(node)))
        return;
    instance->owners &= ~hf_plan_bit(node);
    instance->unable |= hf_plan_bit(node);
    for (unsigned p = 0; p < instance->n_preferred; p++)
        if (instance->preferred[p] != node)
            instance->preferred[kept++] = instance->preferred[p];
    instance->n_preferred = kept;
}

static void take_instance(const struct hf_spec *all, const struct hf_instance_spec *spec,
                          const struct slots *slots, struct hf_plan_instance *instance)
{
    memcpy(instance->name, spec->name, sizeof(instance->name));
    instance->priority = hf_spec_priority(spec);
    instance->wanted = spec->online;
    instance->now = HF_PLAN_NOWHERE;
    instance->recovery_ms = HF_PLAN_RECOVERY_UNKNOWN;
    if (!hf_spec_is_group(spec))
        take_demand(spec, instance);
    take_owners(all, spec, slots, instance);
    for (unsigned k = 0; k < spec->apart_count; k++) {
        int other = slots->instance[spec->apart_from[k]];
        if (other >= 0)
            instance->apart[instance->n_apart++] = (uint16_t)other;
    }
}

static void rank_delayed(struct hf_plan_input *input, const struct hf_plan_instance *leader)
{
    struct hf_plan_instance *one, *end = input->instances + input->n_instances;
    int32_t least = leader->priority;
    for (one = input->instances; one < end; one++)
        if (one->copy.family == leader->copy.family && !one->copy.delayed && one->priority < least)
            least = one->priority;
    for (one = input->instances; one < end; one++)
        if (one != leader && one->copy.family == leader->copy.family && one->copy.delayed &&
            one->priority >= least)
            one->priority = least - 1;
}

void hf_plan_input_leads(struct hf_plan_input *input, unsigned i)
{
    struct hf_plan_instance *leader = &input->instances[i],
                            *end = input->instances + input->n_instances;
    for (struct hf_plan_instance *one = input->instances; one < end; one++) {
        if (one->copy.family != leader->copy.family || !one->copy.leads)
            continue;
        int32_t priority = one->priority;
        one->priority = leader->priority;
        leader->priority = priority;
        one->copy.leads = false;
        if (one->copy.rules_follow && one != leader)
            hf_plan_pass_rules(input, (unsigned)(one - input->instances), i);
    }
    leader->copy.leads = true;
    for (struct hf_plan_instance *one = input->instances; one < end; one++)
        if (one != leader && one->copy.family == leader->copy.family &&
            one->priority >= leader->priority)
            one->priority = leader->priority - 1;
    rank_delayed(input, leader);
}

static void take_families(const struct hf_spec *spec, const struct slots *slots,
                          struct hf_plan_input *input)
{
    for (unsigned s = 0; s < HF_INSTANCES_MAX; s++) {
        const struct hf_copies_spec *own = &spec->instances[s].copies;
        unsigned r = own->follows ? own->follows - 1u : s;
        const struct hf_copies_spec *root = &spec->instances[r].copies;
        if (slots->instance[s] < 0 || slots->instance[r] < 0)
            continue;
        struct hf_plan_copy *copy = &input->instances[slots->instance[s]].copy;
        copy->disks = spec->instances[s].disk_count > 0;
        copy->rules_follow = own->rules_follow;
        if (spec->instances[s].storage == HF_STORAGE_REPLICATED) {
            input->instances[slots->instance[s]].group = (uint16_t)(slots->instance[r] + 1);
            input->instances[slots->instance[s]].required = own->required;
            uint8_t needed = own->required ? own->required : 1;
            input->instances[slots->instance[s]].quorum =
                own->quorum && own->preferred > needed ? needed : 0;
            uint8_t wanted = own->required > own->preferred ? own->required : own->preferred;
            input->instances[slots->instance[s]].needed = own->quorum && wanted ? needed : wanted;
            input->instances[slots->instance[s]].cross_site = own->cross_site;
            copy->asynchronous = own->asynchronous;
            copy->manual = own->asynchronous || own->never_promoted;
            copy->safe = !copy->manual && (root->required || root->preferred);
            continue;
        }
        if (!own->follows && !own->site[0])
            continue;
        copy->family = input->instances[slots->instance[r]].copy.family =
            (uint16_t)(slots->instance[r] + 1);
        copy->follows = own->follows || own->site_copy;
        copy->safe = own->follows && !own->delay_ms && !own->asynchronous && !own->never_promoted &&
                     !root->site_copy && (root->required || root->preferred);
        copy->delayed = own->delay_ms > 0;
        copy->site = root->site[0] != '\0';
    }
    for (unsigned i = 0; i < input->n_instances; i++)
        if (input->instances[i].copy.family == i + 1)
            hf_plan_input_leads(input, i);
}

static uint16_t root_of(uint16_t *group, uint16_t i)
{
    while (group[i] != i)
        i = group[i] = group[group[i]];
    return i;
}

/* together_with is one relation over all: whoever is named by a member is a member. */
static void take_together(const struct hf_spec *spec, const struct slots *slots,
                          struct hf_plan_input *input)
{
    uint16_t group[HF_INSTANCES_MAX];
    uint16_t size[HF_INSTANCES_MAX] = {0};
    for (unsigned i = 0; i < input->n_instances; i++)
        group[i] = (uint16_t)i;
    for (unsigned s = 0; s < HF_INSTANCES_MAX; s++) {
        const struct hf_instance_spec *instance = &spec->instances[s];
        for (unsigned k = 0; slots->instance[s] >= 0 && k < instance->together_count; k++) {
            int other = slots->instance[instance->together_with[k]];
            if (other >= 0)
                group[root_of(group, (uint16_t)other)] =
                    root_of(group, (uint16_t)slots->instance[s]);
        }
    }
    for (unsigned i = 0; i < input->n_instances; i++)
        size[root_of(group, (uint16_t)i)]++;
    for (unsigned i = 0; i < input->n_instances; i++) {
        uint16_t root = root_of(group, (uint16_t)i);
        input->instances[i].together = size[root] > 1 ? (uint16_t)(root + 1) : 0;
    }
}

void hf_plan_input_from_spec(const struct hf_spec *spec, struct hf_plan_input *input)
{
    struct slots slots;
    memset(input, 0, sizeof(*input));
    memcpy(input->cluster, spec->cluster.name, sizeof(input->cluster));
    input->standard = spec->cluster.edition == HF_EDITION_STANDARD;
    input->witness = spec->cluster.witness_disk[0] || spec->cluster.witness_host[0];
    input->survive = spec->cluster.survive;
    input->reserve = spec->cluster.reserve_percent;
    input->measured_counts = spec->cluster.measured == HF_MEASURED_COUNTS;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        bool used = spec->nodes[n].name[0] != '\0';
        slots.node[n] = used ? (int8_t)input->n_nodes : HF_PLAN_NOWHERE;
        if (used)
            take_node(&spec->nodes[n], &input->nodes[input->n_nodes++]);
    }
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        bool used = spec->instances[i].name[0] != '\0';
        slots.instance[i] = used ? (int16_t)input->n_instances++ : HF_PLAN_NOWHERE;
    }
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        if (slots.instance[i] >= 0)
            take_instance(spec, &spec->instances[i], &slots, &input->instances[slots.instance[i]]);
    take_together(spec, &slots, input);
    take_families(spec, &slots, input);
}
