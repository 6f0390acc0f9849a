/* Engine: versions, the order of sorted texts, durability, ports. */
#include <stdio.h>
#include <stdlib.h>

#include "validate/family.h"
#include "validate/rules_services.h"

/* The word of its kind, under which the facts have what is installed; NULL: it is no database. */
static const char *family(const struct hf_instance_spec *instance)
{
    const struct hf_engine *engine = hf_engine(instance->engine.type);
    return engine->is & HF_IS_DATABASE ? engine->word : NULL;
}

/* The major version that the instance runs: as stated, else that of its data, when several can be
 * installed and a node sees the data. 0 = the newest that there is. */
static json_int_t major_of(const struct hf_run *run, const struct hf_instance_spec *instance)
{
    if (instance->engine.version || !hf_engine(instance->engine.type)->versions)
        return instance->engine.version;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const json_t *data = hf_fact(run->in->facts[n], "data");
        const char *has = json_string_value(json_object_get(data, instance->name));
        if (has)
            return strtoll(has, NULL, 10);
    }
    return 0;
}

/* The installed one that the instance would run. */
static const json_t *installed(const struct hf_run *run, const json_t *facts,
                               const struct hf_instance_spec *instance)
{
    const char *word = family(instance);
    const json_t *best = NULL;
    json_int_t wanted = major_of(run, instance);
    size_t i = 0;
    json_t *one = NULL;
    json_array_foreach(word ? json_object_get(hf_fact(facts, "engines"), word) : NULL, i, one)
    {
        json_int_t major = hf_fact_number(one, "major", 0);
        if (!major && !best)
            best = one; /* it did not answer: perhaps it is that */
        else if (wanted ? major == wanted : major > hf_fact_number(best, "major", 0))
            best = one;
    }
    return best;
}

/* A node has one version of it, and another possible owner has the stated one: as in the middle of
 * an upgrade. Returns what this node has then, else NULL. */
static const char *other_major(const struct hf_run *run, const json_t *facts,
                               const struct hf_instance_spec *instance)
{
    const json_t *has =
        json_array_get(json_object_get(hf_fact(facts, "engines"), family(instance)), 0);
    if (!has || hf_engine(instance->engine.type)->versions)
        return NULL;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (hf_owners(run, instance) >> n & 1 &&
            hf_fact_number(installed(run, run->in->facts[n], instance), "major", 0))
            return hf_fact_text(has, "version");
    return NULL;
}

static void one_installed(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                          const json_t *facts)
{
    const json_t *has = installed(run, facts, instance);
    const struct hf_engine *engine = hf_engine(instance->engine.type);
    if (!family(instance))
        return;
    if (!has)
        hf_advise(run, "Install the package %s, or take the node out of `owners.possible`.",
                  engine->package          ? engine->package
                  : engine->advice.package ? engine->advice.package
                                           : "of its engine");
    bool untold = has && !hf_fact_text(has, "version")[0] && engine->package;
    if (untold && instance->engine.version) {
        hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
               "instance %s: version %u is wanted, and neither dpkg nor rpm tells a version of the "
               "package %s%s",
               instance->name, (unsigned)instance->engine.version, engine->package,
               other_major(run, facts, instance) ? HF_SEEN_OTHERS_RUN_IT : "");
        hf_advise(run, "Install the package %s, or leave engine.version out.", engine->package);
    } else if (untold)
        hf_saw(
            run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
            "instance %s: %s is there, but neither dpkg nor rpm tells a version of the package %s",
            instance->name, engine->program, engine->package);
    else if (has && !hf_fact_text(has, "version")[0])
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
               "instance %s: %s did not tell its version in time", instance->name,
               family(instance));
    else if (has)
        hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "instance %s: %s", instance->name,
               hf_fact_text(has, "version"));
    else if (other_major(run, facts, instance))
        hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
               "instance %s: %s is of version %s, not %lld" HF_SEEN_OTHERS_RUN_IT, instance->name,
               engine->name, other_major(run, facts, instance), (long long)major_of(run, instance));
    else if (engine->package && !instance->engine.version)
        hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
               "instance %s: the package %s is not installed", instance->name, engine->package);
    else
        hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
               "instance %s: %s of version %lld is not installed", instance->name, family(instance),
               (long long)major_of(run, instance));
}

static bool any_family(struct hf_run *run)
{
    HF_EACH_INSTANCE(run, i, instance)
    {
        if (family(instance))
            return true;
    }
    hf_no_need(run, "no database servers are configured");
    return false;
}

static void is_installed(struct hf_run *run)
{
    if (any_family(run))
        hf_each_owner(run, "engines", one_installed);
}

static bool version_of(const struct hf_run *run, unsigned n, const json_t *facts, const void *user,
                       char *value)
{
    const json_t *has = installed(run, facts, user);
    (void)n;
    (void)snprintf(value, HF_VALUE_MAX, "%s", hf_fact_text(has, "version"));
    return value[0] != '\0';
}

/* Whether a failover would convert its data, so that there is no way back. */
static bool would_upgrade(const struct hf_run *run, const struct hf_instance_spec *instance)
{
    json_int_t first = 0;
    if (!(hf_engine(instance->engine.type)->is & HF_UPGRADES_DATA))
        return false;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        json_int_t major =
            hf_owners(run, instance) >> n & 1
                ? hf_fact_number(installed(run, run->in->facts[n], instance), "major", 0)
                : 0;
        if (first && major && major != first)
            return true;
        first = first ? first : major;
    }
    return false;
}

static void version(struct hf_run *run)
{
    if (!any_family(run))
        return;
    HF_EACH_INSTANCE(run, i, instance)
    {
        char what[HF_VALUE_MAX];
        if (!family(instance))
            continue;
        (void)snprintf(what, sizeof(what), "instance %s: engine", instance->name);
        hf_alike(run, hf_owners(run, instance), what, HF_RESULT_WARNING, version_of, instance);
        if (would_upgrade(run, instance))
            hf_saw(run, HF_RESULT_FAIL, "",
                   "instance %s: the newer major version converts the data at its first start, and "
                   "the older one never opens it again; state which is meant, as engine.version",
                   instance->name);
    }
}

/* ---- The order of sorted texts: an index is only right where it was built ---- */

/* A locale that some node has and another does not. */
static void locales(struct hf_run *run)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const char *lacks = NULL;
        const json_t *own = run->in->facts[n];
        size_t i = 0;
        json_t *one = NULL;
        if (!(hf_all_nodes(run) >> n & 1))
            continue;
        for (unsigned k = 0; k < HF_NODES_MAX; k++)
            json_array_foreach(hf_fact(run->in->facts[k], "locale.locales"), i, one)
            {
                if (!hf_fact_has(own, "locale.locales", json_string_value(one)))
                    lacks = json_string_value(one);
            }
        if (!hf_fact(own, "locale.locales"))
            hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n), "its locales are not known");
        else if (lacks)
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
                   "it lacks the locale %s of another node", lacks);
        else
            hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "it has all %zu locales",
                   json_array_size(hf_fact(own, "locale.locales")));
    }
}

/* ---- Ports and data ---- */

/* Two instances may share a node: without addresses of their own they need ports of their own. */
static void ports(struct hf_run *run)
{
    bool any = false;
    HF_EACH_INSTANCE(run, i, instance)
    {
        const char *twin = NULL;
        any = true;
        HF_EACH_INSTANCE(run, k, other)
        {
            const char *own = hf_source_of(run->spec, instance)->address;
            const char *its = hf_source_of(run->spec, other)->address;
            bool apart = (own[0] && its[0] && strcmp(own, its) != 0) ||
                         hf_are_kin(run->spec, instance, other);
            if (k < i && !apart && hf_engine_port(instance) &&
                hf_engine_port(other) == hf_engine_port(instance) &&
                (hf_owners(run, other) & hf_owners(run, instance)))
                twin = other->name;
        }
        if (twin)
            hf_saw(run, HF_RESULT_FAIL, "", "instances %s and %s both use port %u", twin,
                   instance->name, hf_engine_port(instance));
        else
            hf_saw(run, HF_RESULT_PASS, "", "instance %s has port %u to itself", instance->name,
                   hf_engine_port(instance));
    }
    if (!any)
        hf_no_need(run, "no instances are configured");
}

static void one_data(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                     const json_t *facts)
{
    const char *has = json_string_value(json_object_get(hf_fact(facts, "data"), instance->name));
    json_int_t major = major_of(run, instance);
    if (!major)
        major = hf_fact_number(installed(run, facts, instance), "major", 0);
    const char *tool = hf_engine(instance->engine.type)->advice.upgrade;
    if (has && tool && strtoll(has, NULL, 10) != major)
        hf_advise(run, "State that version in cluster.yaml, or upgrade the data (%s).", tool);
    bool converts = hf_engine(instance->engine.type)->is & HF_UPGRADES_DATA;
    if (has && converts && instance->engine.version > strtoll(has, NULL, 10))
        hf_saw(run, HF_RESULT_WARNING, hf_node_name(run, n),
               "the data of instance %s is of version %s: its next start converts it to %lld, for "
               "good",
               instance->name, has, (long long)major);
    else if (!has)
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
               "the data of instance %s is not to be seen here now", instance->name);
    else
        hf_saw(run, strtoll(has, NULL, 10) == major ? HF_RESULT_PASS : HF_RESULT_FAIL,
               hf_node_name(run, n), "the data of instance %s is of version %s, the engine of %lld",
               instance->name, has, (long long)major);
}

/* Only the owner sees the data: what the others say does not count when one could say it. */
static void data(struct hf_run *run)
{
    HF_EACH_INSTANCE(run, i, instance)
    {
        bool seen = false;
        if (!family(instance))
            continue;
        for (unsigned n = 0; n < HF_NODES_MAX; n++) {
            const json_t *facts = run->in->facts[n];
            if (!json_object_get(hf_fact(facts, "data"), instance->name))
                continue;
            seen = true;
            one_data(run, instance, n, facts);
        }
        if (!hf_engine(instance->engine.type)->data_version[0])
            hf_no_need(run, "the data of instance %s has no file that tells its version",
                       instance->name);
        else if (!seen)
            hf_no_need(run, "the data of instance %s is mounted on no node now", instance->name);
    }
}

const struct hf_check hf_checks_engine[] = {
    {"engine.installed", "The engine is installed on every possible owner",
     "The instance cannot start where its engine is missing.",
     "Install its package, or take the node out of `owners.possible`.", .run = is_installed},
    {"engine.version", "The engine has the same minor version on every possible owner",
     "A failover is then also an upgrade, or worse: a step back to a fault that was mended.",
     "Upgrade the package on the nodes that do not own the instance, then move it.",
     .run = version},
    {"engine.alike", "What the engine keeps on each node is the same on every possible owner",
     "It does not move with the disks. With another key the engine cannot read what it encrypted, "
     "and another edition refuses databases that use what it lacks.",
     "Do what the finding says, and keep a copy of whatever you replace.",
     .run = hf_rule_engine_alike},
    {"engine.limits", "The possible owners are as many, and so named, as the engine allows",
     "Its licence does not cover more, and it cuts a longer name off.",
     "Name fewer in `owners.possible`, or change the edition; give the node a shorter host name.",
     .run = hf_rule_engine_limits},
    {"engine.login", "Every possible owner has the engine's login, and that has its rights",
     "Without it Holdfast sees that the engine answers, and not how it is; and who can read the "
     "password has its rights.",
     "Do what the finding says: on that node, or in the server as its administrator.",
     .run = hf_rule_engine_login},
    {"engine.copy-login", "Every node of a source and its copies has the same login for them",
     "A copy cannot follow from a node without it; and who can read it can read all the data.",
     "Write the login and, below it, its password into that file on each node, as root and with "
     "mode "
     "600. Change the password if others may have read it.",
     .run = hf_rule_copy_login},
    {"engine.services",
     "The services and agents of instances are installed on every possible owner",
     "The instance cannot start where its service or its agent is missing; two that have one "
     "service start and stop it against each other.",
     "Install it there, or take the node out of `owners.possible`. OCF agents: package "
     "resource-agents. For several of a service make a template, NAME@.service.",
     .run = hf_check_services_installed},
    {"engine.services-alike", "Services and agents are the same on every possible owner",
     "After a failover another version serves, or one that was set up differently.",
     "Install the same version everywhere, and copy the unit file.",
     .run = hf_check_services_alike},
    {"engine.libc", "The C library is the same on every node",
     "It defines the order of texts. Where that differs, indexes miss rows and unique ones let "
     "duplicates in.",
     "Upgrade the nodes to the same release; after a change of the library reindex texts.",
     .alike = {"locale.libc", "C library", HF_RESULT_FAIL}},
    {"engine.icu", "The library ICU is the same on every node",
     "It defines the order of texts of ICU collations. Where that differs, indexes miss rows.",
     "Upgrade the nodes to the same release; after a change of the library reindex texts.",
     .alike = {"locale.icu", "ICU", HF_RESULT_FAIL}},
    {"engine.locales", "Every node has the same locales",
     "A database whose locale is missing cannot be opened.",
     "Generate the same ones: /etc/locale.gen and locale-gen.", .run = locales},
    {"engine.settings", "The engine takes the settings of the instance",
     "With one that it does not know, or a value that it does not take, no node can start it: not "
     "after the next crash, nor after a failover.",
     HF_CORRECT_SETTING, .run = hf_rule_engine_settings},
    {"engine.checks", "The running server passes the checks of its health",
     "One with a slip has a healthy server restarted and moved until it is given up.",
     "Correct it in health.checks: its database, query and expect, which is compared letter by "
     "letter. Where a permission is denied, grant it to the login instead. Checks count at "
     "health.level 5.",
     .run = hf_rule_engine_checks},
    {"engine.places", "All that the engine writes for good is on the instance's disks",
     "What is on a disk of the node stays behind at a failover: it is lost, or the database does "
     "not start. Holdfast moves it only with --force.",
     "Stop the instance, and move the place to one of its disks, or give it another disk.",
     .run = hf_rule_engine_places},
    {"engine.files", "The files that the engine reads are on the instance's disks",
     "Another node has its own, or none: after a failover the database does not start there, or "
     "lets other clients in.",
     "Move it into the data directory, with the setting that names it; or keep it the same on "
     "every "
     "possible owner.",
     .run = hf_rule_engine_files},
    {"engine.needs",
     "Every possible owner has the files that the engine reads, its port, and memory for its "
     "buffers",
     "What only some nodes have is missed after a failover: the database does not start there, or "
     "runs out of memory.",
     HF_MEND_LACK, .run = hf_rule_engine_needs},
    {"engine.memory", "Instances that may share a node fit into its memory together",
     "When a failover brings them together the node swaps, or its kernel kills one of them.",
     "Give each less in engine.settings; or state what it takes as `demand: {memory: ...}`, or "
     "keep "
     "them apart (`apart_from`, `owners.possible`).",
     .run = hf_rule_engine_memory},
    {"engine.durable", "No setting turns durability off",
     "A failover then loses what clients were told is safe.", HF_REMOVE_SETTING,
     .run = hf_rule_engine_durable},
    {"engine.secrets", "No secret of a database stands in cluster.yaml",
     "Every node keeps the configuration and its earlier versions, in its journal and its event "
     "logs, and so does a witness disk.",
     "Write it into the server's own file in the data directory, which moves with it; then change "
     "the secret.",
     .run = hf_rule_secrets},
    {"engine.port", "Instances that may share a node have addresses or ports of their own",
     "The second one cannot start while the first one runs there.",
     "Give each an address, or another engine.port.", .run = ports},
    {"engine.data-version", "The data directory is of the engine's version",
     "An engine refuses the data of a newer major version, and some that of an older one.",
     "State that version in cluster.yaml, or upgrade the data.", .run = data},
};
HF_TABLE_OF(engine);
