/* Engine: the services and agents that instances name are there, and the same everywhere. */
#include <stdio.h>

#include "validate/rules_services.h"

/* What an instance wants to find on its nodes beside its engine's package. */
struct wanted {
    const char *kind;    /* "service", "agent", "companion" */
    const char *section; /* of the facts */
    const char *name;
};

/* The number k of them; false: there are no more. */
static bool wants(const struct hf_instance_spec *instance, unsigned k, struct wanted *ret)
{
    unsigned is = hf_engine(instance->engine.type)->is;
    unsigned of_engine = (is & (HF_IS_UNIT | HF_IS_AGENT)) != 0;
    if (k >= of_engine + instance->companion_count)
        return false;
    if (k >= of_engine) {
        *ret = (struct wanted){"companion", "services", instance->companions[k - of_engine].unit};
        return true;
    }
    *ret = is & HF_IS_UNIT ? (struct wanted){"service", "services", instance->engine.unit}
                           : (struct wanted){"agent", "agents", instance->engine.unit};
    return true;
}

/* Its print; "name@x.service" is made from "name@.service". NULL: it is not installed. */
static const char *print_of(const json_t *facts, const struct wanted *wanted)
{
    const json_t *section = hf_fact(facts, wanted->section);
    const char *print = json_string_value(json_object_get(section, wanted->name));
    const char *at = strchr(wanted->name, '@');
    char template[HF_VALUE_MAX];
    if (print || !at)
        return print;
    (void)snprintf(template, sizeof(template), "%.*s.service", (int)(at - wanted->name + 1),
                   wanted->name);
    return json_string_value(json_object_get(section, template));
}

/* What systemd calls it on that node. */
static const char *real_unit(const json_t *facts, const char *name)
{
    const char *real = json_string_value(json_object_get(hf_fact(facts, "aliases"), name));
    return real ? real : name;
}

/* The instance before this one that has the same unit there, under another name. */
static const char *first_user(const struct hf_run *run, const struct hf_instance_spec *instance,
                              const struct wanted *wanted, const json_t *facts)
{
    struct wanted theirs;
    HF_EACH_INSTANCE(run, i, other)
    {
        if (other == instance)
            return NULL;
        for (unsigned k = 0; wants(other, k, &theirs); k++)
            if (strcmp(theirs.section, wanted->section) == 0 &&
                strcmp(theirs.section, "services") == 0 &&
                strcmp(real_unit(facts, theirs.name), real_unit(facts, wanted->name)) == 0)
                return other->name;
    }
    return NULL;
}

static void one_installed(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                          const json_t *facts)
{
    struct wanted wanted;
    for (unsigned k = 0; wants(instance, k, &wanted); k++) {
        run->about.companion = strcmp(wanted.kind, "companion") == 0;
        const char *user = first_user(run, instance, &wanted, facts);
        if (user)
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
                   "instance %s: %s %s is also used by instance %s", instance->name, wanted.kind,
                   wanted.name, user);
        bool known = hf_fact(facts, wanted.section);
        bool there = known && print_of(facts, &wanted);
        hf_saw(run,
               there   ? HF_RESULT_PASS
               : known ? HF_RESULT_FAIL
                       : HF_RESULT_NOT_RUN,
               hf_node_name(run, n), "instance %s: %s %s is %s", instance->name, wanted.kind,
               wanted.name,
               there   ? "installed"
               : known ? "not installed"
                       : "not checked");
    }
}

static bool any_wanted(struct hf_run *run)
{
    struct wanted wanted;
    HF_EACH_INSTANCE(run, i, instance)
    {
        if (wants(instance, 0, &wanted))
            return true;
    }
    hf_no_need(run, "no instance uses a systemd service or an OCF agent");
    return false;
}

void hf_check_services_installed(struct hf_run *run)
{
    if (any_wanted(run))
        hf_each_owner(run, "node", one_installed);
}

static bool value_of(const struct hf_run *run, unsigned n, const json_t *facts, const void *user,
                     char *value)
{
    const char *print = print_of(facts, user);
    (void)run;
    (void)n;
    (void)snprintf(value, HF_VALUE_MAX, "%s", print ? print : "");
    return print != NULL;
}

void hf_check_services_alike(struct hf_run *run)
{
    struct wanted wanted;
    char what[HF_VALUE_MAX];
    if (!any_wanted(run))
        return;
    HF_EACH_INSTANCE(run, i, instance)
    {
        for (unsigned k = 0; wants(instance, k, &wanted); k++) {
            (void)snprintf(what, sizeof(what), "instance %s: %s %s", instance->name, wanted.kind,
                           wanted.name);
            hf_alike(run, hf_owners(run, instance), what, HF_RESULT_WARNING, value_of, &wanted);
        }
    }
}
