/*
 * What the row of a kind asks of an instance's possible owners: that they are alike in what its
 * driver states of each, and no more, nor longer named, than it allows.
 */
#include <stdio.h>

#include "validate/rules.h"

const char *hf_stated(const struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                      const char *what, const char *how)
{
    const json_t *all = json_object_get(hf_fact(run->in->facts[n], "examined"), instance->name);
    char begin[HF_VALUE_MAX];
    size_t i = 0;
    json_t *one = NULL;
    (void)snprintf(begin, sizeof(begin), "%s%s", what, how);
    json_array_foreach(json_object_get(all, "states"), i, one)
    {
        if (json_is_string(one) && strncmp(json_string_value(one), begin, strlen(begin)) == 0)
            return json_string_value(one) + strlen(begin);
    }
    return NULL;
}

static void tell_unknown(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                         const char *what)
{
    const char *why = hf_stated(run, instance, n, what, HF_STATED_UNKNOWN);
    if (!why)
        why = run->in->facts[n] ? "this check requires root on the node"
                                : "no system information was collected from this node";
    hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n), "instance %s: cannot determine %s: %s",
           instance->name, what, why);
}

/* ---- Alike ---- */

/* Whose value the others should have: where the instance runs, else the first that has one.
 * HF_NODES_MAX: nobody has. */
static unsigned model_of(const struct hf_run *run, const struct hf_instance_spec *instance,
                         const char *what)
{
    unsigned model = HF_NODES_MAX;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (hf_owners(run, instance) >> n & 1 && hf_stated(run, instance, n, what, HF_STATED_IS) &&
            (model == HF_NODES_MAX || !strcmp(hf_node_name(run, n), hf_owner_now(run, instance))))
            model = n;
    return model;
}

/* What any node has heard that a server has shown; NULL: none has. Its owner knows best. */
static const char *shown(const struct hf_run *run, const struct hf_instance_spec *instance,
                         const char *what, const char *how)
{
    const char *found = NULL;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const char *value = hf_stated(run, instance, n, what, how);
        if (hf_owners(run, instance) >> n & 1 &&
            !strcmp(hf_node_name(run, n), hf_owner_now(run, instance)) &&
            hf_stated(run, instance, n, what, HF_STATED_IS))
            return value;
        found = found ? found : value;
    }
    return found;
}

/* Of what only a server can prove right: no node is blamed for differing from another. */
static void compare_proven(struct hf_run *run, const struct hf_instance_spec *instance,
                           const struct hf_engine_alike *alike)
{
    const char *what = alike->what, *name = instance->name;
    const char *fits = shown(run, instance, what, HF_STATED_FITS);
    const char *fails = shown(run, instance, what, HF_STATED_FAILS);
    unsigned first = HF_NODES_MAX;
    bool wrong = false;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (!(hf_owners(run, instance) >> n & 1))
            continue;
        const char *node = hf_node_name(run, n),
                   *value = hf_stated(run, instance, n, what, HF_STATED_IS);
        const char *missing = hf_stated(run, instance, n, what, HF_STATED_MISSING);
        const char *other = first < n ? hf_stated(run, instance, first, what, HF_STATED_IS) : NULL;
        if (!value && !missing) {
            tell_unknown(run, instance, n, what);
            continue;
        }
        if (!value) {
            hf_saw(run, HF_RESULT_FAIL, node, "instance %s: %s is missing: %s", name, what,
                   missing);
        } else if (fits && strcmp(value, fits) != 0) {
            hf_saw(run, HF_RESULT_FAIL, node,
                   "instance %s: %s is %s, but the data was last opened with %s", name, what, value,
                   fits);
        } else if (fails && strcmp(value, fails) == 0) {
            hf_saw(run, HF_RESULT_FAIL, node,
                   "instance %s: %s is %s, which does not match the data", name, what, value);
        } else if (other && strcmp(value, other) != 0) {
            hf_saw(run, HF_RESULT_FAIL, "", "instance %s: %s is %s on %s, but %s on %s", name, what,
                   other, hf_node_name(run, first), value, node);
        } else {
            hf_saw(run, HF_RESULT_PASS, node, "instance %s: %s is %s", name, what, value);
            first = other ? first : n;
            continue;
        }
        wrong = true;
    }
    if (wrong)
        hf_saw(run, HF_RESULT_FAIL, "", "instance %s: %s", name,
               fits ? alike->advice : alike->unsure);
}

static void compare(struct hf_run *run, const struct hf_instance_spec *instance,
                    const struct hf_engine_alike *alike)
{
    unsigned model = model_of(run, instance, alike->what);
    bool wrong = false;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (!(hf_owners(run, instance) >> n & 1))
            continue;
        const char *node = hf_node_name(run, n);
        const char *value = hf_stated(run, instance, n, alike->what, HF_STATED_IS);
        const char *missing = hf_stated(run, instance, n, alike->what, HF_STATED_MISSING);
        const char *wanted =
            value ? hf_stated(run, instance, model, alike->what, HF_STATED_IS) : NULL;
        bool differs = wanted && strcmp(value, wanted) != 0;
        wrong |= differs || missing;
        if (missing)
            hf_saw(run, HF_RESULT_FAIL, node, "instance %s: %s is missing: %s", instance->name,
                   alike->what, missing);
        else if (differs)
            hf_saw(run, HF_RESULT_FAIL, node, "instance %s: %s is %s, but %s has %s",
                   instance->name, alike->what, value, hf_node_name(run, model), wanted);
        else if (value)
            hf_saw(run, HF_RESULT_PASS, node, "instance %s: %s is %s", instance->name, alike->what,
                   value);
        else
            tell_unknown(run, instance, n, alike->what);
    }
    if (wrong)
        hf_saw(run, HF_RESULT_FAIL, "", "instance %s: %s", instance->name, alike->advice);
}

void hf_rule_engine_alike(struct hf_run *run)
{
    HF_EACH_INSTANCE(run, i, instance)
    {
        const struct hf_engine_alike *alike = hf_engine(instance->engine.type)->alike;
        hf_about(run, instance);
        if (!alike[0].what)
            hf_saw(run, HF_RESULT_PASS, "",
                   "instance %s has no per-node encryption key or edition to compare",
                   instance->name);
        for (unsigned k = 0; k < HF_ENGINE_ALIKE_MAX && alike[k].what; k++)
            (alike[k].unsure ? compare_proven : compare)(run, instance, &alike[k]);
    }
}

/* ---- The login ---- */

/* Whether they begin with so many words alike. */
static bool agree(const char *one, const char *two, unsigned words)
{
    size_t length = 0;
    for (unsigned w = 0; w < words; w++) {
        length += one[length] == ' ';
        length += strcspn(one + length, " ");
    }
    return strncmp(one, two, length) == 0;
}

void hf_compare_logins(struct hf_run *run, const struct hf_instance_spec *instance, unsigned taken)
{
    unsigned model = taken < HF_NODES_MAX ? taken : model_of(run, instance, HF_STATED_LOGIN);
    const char *good = model < HF_NODES_MAX
                           ? hf_stated(run, instance, model, HF_STATED_LOGIN, HF_STATED_IS)
                           : NULL;
    for (unsigned n = 0; n < HF_NODES_MAX && model < HF_NODES_MAX; n++) {
        if (n == model || !(hf_owners(run, instance) >> n & 1))
            continue;
        const char *has = hf_stated(run, instance, n, HF_STATED_LOGIN, HF_STATED_IS);
        const char *node = hf_node_name(run, n), *there = hf_node_name(run, model);
        if (!has && !hf_stated(run, instance, n, HF_STATED_LOGIN, HF_STATED_UNKNOWN))
            continue; /* it has none, which is told */
        if (!has || !good || !agree(has, good, 1))
            hf_saw(run, HF_RESULT_NOT_RUN, node,
                   "instance %s: cannot compare the health check login with the one on %s; both "
                   "nodes need the same machine key (see the check engine.alike)",
                   instance->name, there);
        else if (!agree(has, good, 2))
            hf_saw(run, HF_RESULT_WARNING, node,
                   "instance %s: the login name differs from the one on %s and was not tested",
                   instance->name, there);
        else if (agree(has, good, 3))
            hf_saw(run, HF_RESULT_PASS, node, "instance %s: the login is the same as on %s",
                   instance->name, there);
        else if (model == taken)
            hf_saw(run, HF_RESULT_FAIL, node,
                   "instance %s: the password differs from the working password on %s; copy the "
                   "credentials file from that node",
                   instance->name, there);
        else
            hf_saw(run, HF_RESULT_FAIL, "",
                   "instance %s: %s and %s have different passwords for the same login",
                   instance->name, there, node);
    }
}

/* ---- Limits ---- */

/* A limit that so few owners keep anyway needs no fact. */
static void count_owners(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n)
{
    const struct hf_engine_limit *limits = hf_engine(instance->engine.type)->limits;
    unsigned count = (unsigned)__builtin_popcountll(hf_owners(run, instance));
    for (unsigned k = 0; k < HF_ENGINE_LIMITS_MAX && limits[k].what; k++) {
        const char *value = hf_stated(run, instance, n, limits[k].what, HF_STATED_IS);
        if (count <= limits[k].owners || (value && !strcasestr(value, limits[k].word)))
            continue;
        if (!value)
            tell_unknown(run, instance, n, limits[k].what);
        else if (limits[k].owners > 1)
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
                   "instance %s has %u possible owners, but %s (%s) allows only %u; list fewer "
                   "nodes in `owners: {possible: [...]}`",
                   instance->name, count, limits[k].what, value, limits[k].owners);
        else
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
                   "instance %s has %u possible owners, but %s (%s) does not support failover "
                   "clustering; change it on every node",
                   instance->name, count, limits[k].what, value);
        return;
    }
    if (limits[0].what)
        hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n),
               "instance %s is allowed to have %u possible owner%s", instance->name, count,
               count == 1 ? "" : "s");
}

static void measure_name(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n)
{
    const struct hf_engine *engine = hf_engine(instance->engine.type);
    const char *name = hf_fact_text(run->in->facts[n], "node.hostname");
    int length = (int)strcspn(name, ".");
    if (!engine->host_name_max)
        return;
    if (!length)
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
               "instance %s: cannot determine the host name of this node", instance->name);
    else
        hf_saw(run, (unsigned)length > engine->host_name_max ? HF_RESULT_FAIL : HF_RESULT_PASS,
               hf_node_name(run, n),
               "instance %s: the host name %.*s has %d characters; %s allows up to %u",
               instance->name, length, name, length, engine->name, engine->host_name_max);
}

void hf_rule_engine_limits(struct hf_run *run)
{
    HF_EACH_INSTANCE(run, i, instance)
    {
        const struct hf_engine *engine = hf_engine(instance->engine.type);
        if (!engine->limits[0].what && !engine->host_name_max)
            hf_saw(run, HF_RESULT_PASS, "",
                   "instance %s: its engine does not limit the number of nodes or the length of "
                   "their host names",
                   instance->name);
        for (unsigned n = 0; n < HF_NODES_MAX; n++) {
            if (!(hf_owners(run, instance) >> n & 1))
                continue;
            count_owners(run, instance, n);
            measure_name(run, instance, n);
        }
    }
}
