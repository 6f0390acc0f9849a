/*
 * Do the servers that may come together on a node fit into its memory?
 *
 * Only what a server takes for sure is counted: its setting for that (struct hf_engine_memory), in
 * the degraded profile where that has it. Servers come together unless apart_from, or the memory
 * that they state as their demand, keeps them from it. One that is too big alone is engine.needs'.
 */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/size.h"
#include "config/member_settings.h"
#include "config/replicated.h"
#include "validate/rules.h"

#define MIB 1048576.0
#define HARDLY_MIB 8.0 /* a number without a unit that comes to less has lost it */
#define NAMES_MAX 200u

/* Its value in lines of "name = value"; NULL: none has it. */
static const char *value_in(const char *settings, const char *name)
{
    for (const char *at = settings; *at; at += strcspn(at, "\n"), at += *at == '\n') {
        char key[64];
        size_t length = strcspn(at, " \n");
        (void)snprintf(key, sizeof(key), "%.*s", (int)length, at);
        if (hf_engine_same_setting(key, name))
            return at + length + strspn(at + length, " ='\"");
    }
    return NULL;
}

static double mib_of(const char *value, const struct hf_engine_memory *memory, bool *ret_bare)
{
    *ret_bare = isnan(hf_size_parse(value, NAN));
    return hf_size_parse(value, memory->bytes) / MIB;
}

/* What it takes of a node that has so much. *ret_unlimited: for want of a setting. */
static double takes(const struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                    double has, bool *ret_unlimited)
{
    const struct hf_engine_memory *memory = &hf_engine(instance->engine.type)->memory;
    bool bare;
    *ret_unlimited = false;
    if (!memory->setting)
        return 0;
    const char *value = value_in(instance->degraded_settings, memory->setting);
    const struct hf_instance_spec *member =
        hf_spec_is_group(instance) ? hf_member_find(run->spec, instance, n) : NULL;
    char settings[HF_SETTINGS_MAX];
    (void)hf_settings_merge(run->spec, member ? member : instance, settings);
    if (!value)
        value = value_in(settings, memory->setting);
    if (!value)
        value = hf_stated(run, instance, n, HF_STATED_MEMORY, HF_STATED_IS);
    *ret_unlimited = !value;
    return value ? mib_of(value, memory, &bare) : has * memory->share / 100;
}

static bool names_apart(const struct hf_instance_spec *instance, unsigned other)
{
    for (unsigned k = 0; k < instance->apart_count; k++)
        if (instance->apart_from[k] == other)
            return true;
    return false;
}

struct company {
    unsigned count, of[HF_INSTANCES_MAX];
    double takes, demands; /* MiB */
};

/* The least that placement sets aside for it. */
static double demand_of(const struct hf_instance_spec *instance)
{
    return (double)(instance->degraded[HF_MEMORY] ? instance->degraded[HF_MEMORY]
                                                  : instance->demand[HF_MEMORY]);
}

static bool may_join(const struct hf_spec *spec, const struct company *company, unsigned i,
                     double room)
{
    for (unsigned k = 0; k < company->count; k++)
        if (names_apart(&spec->instances[i], company->of[k]) ||
            names_apart(&spec->instances[company->of[k]], i))
            return false;
    return company->demands + demand_of(&spec->instances[i]) <= room;
}

/* From the first one on, whoever may join, until they take more than the node has. */
static bool is_too_much(const struct hf_spec *spec, const double *each, unsigned first, double room,
                        double has, struct company *ret)
{
    *ret = (struct company){0};
    for (unsigned k = 0; k < HF_INSTANCES_MAX && ret->takes <= has; k++) {
        unsigned i = (first + k) % HF_INSTANCES_MAX;
        if (!(each[i] > 0 && each[i] <= has) || !may_join(spec, ret, i, room))
            continue;
        ret->of[ret->count++] = i;
        ret->takes += each[i];
        ret->demands += demand_of(&spec->instances[i]);
    }
    return ret->takes > has;
}

static void tell(struct hf_run *run, unsigned n, const struct company *company, double has)
{
    char names[NAMES_MAX] = "";
    for (unsigned k = 0; k < company->count; k++) {
        const struct hf_instance_spec *instance = &run->spec->instances[company->of[k]];
        const struct hf_engine_memory *memory = &hf_engine(instance->engine.type)->memory;
        bool unlimited;
        size_t used = strlen(names);
        double mib = takes(run, instance, n, has, &unlimited);
        (void)snprintf(names + used, sizeof(names) - used, "%s%s %.0f", k ? ", " : "",
                       instance->name, mib);
        if (unlimited)
            hf_advise(run, "Set %s; by default, a server uses %u %% of the node's memory.",
                      memory->setting, memory->share);
        else
            hf_advise(run, "Lower %s.", memory->setting);
    }
    hf_saw(run, HF_RESULT_WARNING, hf_node_name(run, n),
           "this node has %.0f MiB of memory, but the instances that may run on it together need "
           "%.0f MiB: %s",
           has, company->takes, names);
    hf_advise(run, "Alternatively, set `demand: {memory: ...}` for each instance, or keep the "
                   "instances on separate nodes (`apart_from`, `owners.possible`).");
}

static void one_node(struct hf_run *run, unsigned n, const json_t *facts)
{
    double has = (double)hf_fact_number(facts, "system.memory_mib", 0);
    double stated = (double)run->spec->nodes[n].capacity[HF_MEMORY];
    double each[HF_INSTANCES_MAX] = {0};
    struct company company;
    bool unlimited;
    HF_EACH_INSTANCE(run, i, instance)
    {
        if (hf_owners(run, instance) >> n & 1)
            each[i] = takes(run, instance, n, has, &unlimited);
    }
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        if (each[i] > 0 &&
            is_too_much(run->spec, each, i, stated > 0 ? stated : has, has, &company)) {
            tell(run, n, &company, has);
            return;
        }
    }
    hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n),
           "the instances that may share this node fit into its %.0f MiB of memory", has);
}

static void lost_unit(struct hf_run *run, const struct hf_instance_spec *instance)
{
    const struct hf_engine_memory *memory = &hf_engine(instance->engine.type)->memory;
    const char *value =
        memory->setting ? value_in(instance->engine.settings, memory->setting) : NULL;
    bool bare = false;
    double mib = value ? mib_of(value, memory, &bare) : 0;
    if (!bare || memory->bytes >= MIB || !(mib > 0 && mib < HARDLY_MIB))
        return;
    hf_saw(run, HF_RESULT_WARNING, "",
           "instance %s: %s has no unit, so the server reads it as %.0f bytes", instance->name,
           memory->setting, mib * MIB);
    hf_advise(run, "Add a unit after the number.");
}

void hf_rule_engine_memory(struct hf_run *run)
{
    if (!run->in->configured) {
        hf_saw(run, HF_RESULT_NOT_RUN, "", "no configuration was given");
        return;
    }
    hf_each_with(run, hf_all_nodes(run), "system.memory_mib", one_node);
    HF_EACH_INSTANCE(run, i, instance)
    {
        lost_unit(run, instance);
    }
}
