/*
 * What the engines say themselves: would they take their settings, where do they keep things, and
 * what do they lose? A node tells of each instance a list of texts; none where it could not look.
 */
#include <stdio.h>

#include "base/finding_wire.h"
#include "config/member_settings.h"
#include "validate/rules.h"

static const json_t *examined(const struct hf_run *run, const struct hf_instance_spec *instance,
                              unsigned n)
{
    return json_object_get(hf_fact(run->in->facts[n], "examined"), instance->name);
}

static void advise_durable(struct hf_run *run, const struct hf_engine *engine)
{
    hf_advise(run, "%s", engine->advice.durable ? engine->advice.durable : HF_REMOVE_SETTING);
}

static void advise_lack(struct hf_run *run, enum hf_finding_code code)
{
    if (code == HF_FINDING_FILE_MISSING)
        hf_advise(run,
                  "Copy the file from the node that runs the instance, keeping its ownership and "
                  "mode. Alternatively, move it into the data directory and update the setting.");
    else if (code == HF_FINDING_LOW_MEMORY)
        hf_advise(
            run,
            "Reduce the server's buffers so that they fit into the memory of the smallest node.");
    else
        hf_advise(run, HF_MEND_LACK);
}

static void advise(struct hf_run *run, const struct hf_engine *engine, const char *what,
                   enum hf_finding_code code)
{
    if (strcmp(what, "lacks") == 0) {
        advise_lack(run, code);
    } else if (strcmp(what, "durable") == 0) {
        advise_durable(run, engine);
    } else if (strcmp(what, "settings") == 0 && engine->advice.settings) {
        hf_advise(run, HF_CORRECT_SETTING);
        hf_advise(run, "%s", engine->advice.settings);
    }
}

/* result: of what it found. False: that node could not look. */
static bool tell(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                 const char *what, enum hf_result result, const char *fine)
{
    const json_t *texts = json_object_get(examined(run, instance, n), what);
    for (size_t i = 0; i < json_array_size(texts); i++) {
        struct hf_finding found = hf_finding_get(examined(run, instance, n), what, i);
        enum hf_finding_severity severity = hf_finding_severity(found.code);
        enum hf_result is = severity == HF_FINDING_IS_WARNING       ? HF_RESULT_WARNING
                            : severity == HF_FINDING_IS_NOT_CHECKED ? HF_RESULT_NOT_RUN
                                                                    : result;
        run->about.port = found.code == HF_FINDING_PORT_TAKEN;
        hf_saw(run, is, hf_node_name(run, n), "instance %s: %s", instance->name,
               found.text[0] ? found.text : "?");
        run->about.port = false;
        if (is == HF_RESULT_FAIL)
            advise(run, hf_engine(instance->engine.type), what, found.code);
        else if (is == HF_RESULT_WARNING && strcmp(what, "lacks") == 0)
            hf_advise(run, HF_MEND_LACK);
        else if (is == HF_RESULT_WARNING && strcmp(what, "durable") == 0)
            hf_advise(run, "Install that package on every node, then run `holdfast restart %s`.",
                      instance->name);
    }
    if (texts && json_array_size(texts) == 0)
        hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "instance %s: %s", instance->name, fine);
    return texts != NULL;
}

static bool is_database(const struct hf_instance_spec *instance)
{
    return hf_engine(instance->engine.type)->is & HF_IS_DATABASE;
}

static void try_settings(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                         const json_t *facts)
{
    (void)facts;
    if (!tell(run, instance, n, "settings", HF_RESULT_FAIL, "the server accepts all settings") &&
        is_database(instance))
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
               "instance %s: cannot check the settings, because the database server is "
               "not installed or did not respond in time",
               instance->name);
}

void hf_rule_engine_settings(struct hf_run *run)
{
    hf_each_owner(run, "examined", try_settings);
}

/* Where the data is mounted; the other nodes have nothing to say. */
static void tell_where_mounted(struct hf_run *run, const char *what, enum hf_result result,
                               const char *fine)
{
    bool any = false;
    HF_EACH_INSTANCE(run, i, instance)
    {
        bool seen = !is_database(instance);
        any |= !seen;
        for (unsigned n = 0; n < HF_NODES_MAX; n++)
            seen |= tell(run, instance, n, what, result, fine);
        if (!seen && hf_spec_is_group(instance))
            hf_no_need(run, "instance %s has no shared disks", instance->name);
        else if (!seen)
            hf_saw(run, HF_RESULT_NOT_RUN, "",
                   "instance %s is not running on any of the checked nodes", instance->name);
    }
    if (!any)
        hf_no_need(run, "no database servers are configured");
}

void hf_rule_engine_places(struct hf_run *run)
{
    tell_where_mounted(run, "places", HF_RESULT_FAIL,
                       "all persistent data is on the instance's disks");
}

void hf_rule_engine_files(struct hf_run *run)
{
    tell_where_mounted(run, "files", HF_RESULT_WARNING,
                       "all files that the server reads are on the instance's disks");
}

static void has_needs(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                      const json_t *facts)
{
    (void)facts;
    if (is_database(instance) && !tell(run, instance, n, "lacks", HF_RESULT_FAIL,
                                       "this node has all files that the server reads"))
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
               "instance %s: the files that the server reads were not checked", instance->name);
}

void hf_rule_engine_needs(struct hf_run *run)
{
    hf_each_owner(run, "examined", has_needs);
}

static bool is_taken(const json_t *facts)
{
    enum hf_finding_code first = hf_finding_get(facts, "rights", 0).code;
    return json_object_get(facts, "rights") && first != HF_FINDING_LOGIN_REFUSED &&
           first != HF_FINDING_UNKNOWN;
}

/* It is tried only where the server runs, and the others are compared with that: whoever answers at
 * the instance's address would learn the password. */
static void try_login(struct hf_run *run, const struct hf_instance_spec *instance)
{
    bool tried = false;
    unsigned taken = HF_NODES_MAX;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (!(hf_owners(run, instance) >> n & 1))
            continue;
        if (!tell(run, instance, n, "login", HF_RESULT_FAIL,
                  "the credentials file exists and is protected from other users"))
            hf_saw(
                run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
                "instance %s: the credentials file was not checked; this requires root on the node",
                instance->name);
        tried |= tell(run, instance, n, "rights", HF_RESULT_FAIL,
                      "the login works and has the required privileges");
        taken = is_taken(examined(run, instance, n)) ? n : taken;
    }
    hf_compare_logins(run, instance, taken);
    if (!tried)
        hf_saw(
            run, HF_RESULT_NOT_RUN, "",
            "instance %s is not running on any of the checked nodes, so its login was not tested",
            instance->name);
}

void hf_rule_engine_login(struct hf_run *run)
{
    HF_EACH_INSTANCE(run, i, instance)
    {
        if (hf_engine(instance->engine.type)->is & HF_LOGS_IN)
            try_login(run, instance);
        else
            hf_saw(run, HF_RESULT_PASS, "", "instance %s does not need a login", instance->name);
    }
}

static void try_checks(struct hf_run *run, const struct hf_instance_spec *instance)
{
    bool tried = false;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        tried |=
            tell(run, instance, n, "checks", HF_RESULT_FAIL, "the server passes all health checks");
    if (!tried)
        hf_saw(run, HF_RESULT_NOT_RUN, "",
               "instance %s is not responding on any of the checked nodes, so its health "
               "checks were not run",
               instance->name);
}

void hf_rule_engine_checks(struct hf_run *run)
{
    HF_EACH_INSTANCE(run, i, instance)
    {
        if (!instance->health.check_count)
            hf_saw(run, HF_RESULT_PASS, "", "instance %s has no custom health checks",
                   instance->name);
        else if (instance->health.level < 5)
            hf_saw(run, HF_RESULT_WARNING, "",
                   "instance %s: health.checks is ignored at health.level %u; it requires level 5",
                   instance->name, instance->health.level);
        else
            try_checks(run, instance);
    }
}

/* ---- Durability ---- */

/* A setting that says so; an agent may run any engine, so those of all kinds count. */
static const char *turned_off(const struct hf_instance_spec *instance)
{
    const char *off = NULL;
    for (unsigned kind = 0; kind < HF_ENGINE_KINDS; kind++) {
        const char *const *names = hf_engine(kind)->durable;
        for (unsigned k = 0; k < HF_ENGINE_DURABLE_MAX && names[k]; k++)
            if (hf_settings_risk_commits(instance->engine.settings, names[k]) ||
                hf_settings_risk_commits(instance->degraded_settings, names[k]))
                off = names[k];
    }
    return off;
}

static bool only_server_tells(const struct hf_instance_spec *instance)
{
    return is_database(instance) && !hf_engine(instance->engine.type)->durable[0];
}

/* What a running server says of itself, from wherever it has the setting. */
static void durable_now(struct hf_run *run, const struct hf_instance_spec *instance)
{
    bool seen = false;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        seen |= tell(run, instance, n, "durable", HF_RESULT_FAIL,
                     "commits are durable on the running server");
    if (!seen && only_server_tells(instance))
        hf_saw(
            run, HF_RESULT_NOT_RUN, "",
            "instance %s: durability can only be checked on a running server, and none was queried",
            instance->name);
}

void hf_rule_engine_durable(struct hf_run *run)
{
    bool any = false;
    HF_EACH_INSTANCE(run, i, instance)
    {
        const char *off = turned_off(instance);
        any = true;
        if (off || !only_server_tells(instance))
            hf_saw(run, off ? HF_RESULT_FAIL : HF_RESULT_PASS, "", "instance %s: %s is %s",
                   instance->name, off ? off : "durability", off ? "off" : "on");
        if (off)
            advise_durable(run, hf_engine(instance->engine.type));
        durable_now(run, instance);
    }
    if (!any)
        hf_no_need(run, "no instances are configured");
}
