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

static const char *bindir_of(const struct hf_run *run, const struct hf_instance_spec *instance)
{
    return (instance->engine.bindir[0] ? instance : hf_source_of(run->spec, instance))
        ->engine.bindir;
}

/* The servers on a node that the instance can choose from. */
static const json_t *servers(const struct hf_run *run, const json_t *facts,
                             const struct hf_instance_spec *instance)
{
    const char *bindir = bindir_of(run, instance);
    char key[HF_NAME_MAX + HF_PATH_MAX];
    (void)snprintf(key, sizeof(key), "%s%s%s", hf_engine(instance->engine.type)->word,
                   bindir[0] ? " " : "", bindir);
    return json_object_get(hf_fact(facts, "engines"), key);
}

/* A comparable number for the part of a version that determines the data format. */
static unsigned long release_of(const struct hf_engine *engine, const char *version)
{
    char *end;
    unsigned long major = strtoul(version, &end, 10);
    return major * 1000 + (engine->series && *end == '.' ? strtoul(end + 1, NULL, 10) : 0);
}

/* The installed one that the instance would run. */
static const json_t *installed(const struct hf_run *run, const json_t *facts,
                               const struct hf_instance_spec *instance)
{
    const json_t *best = NULL;
    json_int_t wanted = major_of(run, instance);
    size_t i = 0;
    json_t *one = NULL;
    json_array_foreach(servers(run, facts, instance), i, one)
    {
        json_int_t major = hf_fact_number(one, "major", 0);
        if (!major && !best)
            best = one; /* it did not answer: perhaps it is that */
        else if ((!wanted || major == wanted) && major > hf_fact_number(best, "major", 0))
            best = one;
    }
    return best;
}

/* A node has one version of it, and another possible owner has the stated one: as in the middle of
 * an upgrade. Returns what this node has then, else NULL. */
static const char *other_major(const struct hf_run *run, const json_t *facts,
                               const struct hf_instance_spec *instance)
{
    const json_t *has = json_array_get(servers(run, facts, instance), 0);
    if (!has || hf_engine(instance->engine.type)->versions)
        return NULL;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (hf_owners(run, instance) >> n & 1 &&
            hf_fact_number(installed(run, run->in->facts[n], instance), "major", 0))
            return hf_fact_text(has, "version");
    return NULL;
}

#define OTHERS_RUN_IT "; until this is fixed, only other nodes can run the instance"

static void one_installed(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                          const json_t *facts)
{
    const json_t *has = installed(run, facts, instance);
    const struct hf_engine *engine = hf_engine(instance->engine.type);
    if (!family(instance))
        return;
    if (!has && bindir_of(run, instance)[0])
        hf_advise(run,
                  "Make sure that %s in %s is the required version of %s and that engine.user can "
                  "run it, or correct engine.bindir.",
                  engine->program, bindir_of(run, instance), engine->name);
    else if (!has)
        hf_advise(run, "Install the package %s, or remove the node from `owners.possible`.",
                  engine->package          ? engine->package
                  : engine->advice.package ? engine->advice.package
                                           : "for the database server");
    run->about.partial = other_major(run, facts, instance);
    bool untold = has && !hf_fact_text(has, "version")[0] && engine->package;
    if (untold && instance->engine.version) {
        hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
               "instance %s: version %u is required, but neither dpkg nor rpm reports a version "
               "for the package %s%s",
               instance->name, (unsigned)instance->engine.version, engine->package,
               other_major(run, facts, instance) ? OTHERS_RUN_IT : "");
        hf_advise(run, "Install the package %s, or remove engine.version from cluster.yaml.",
                  engine->package);
    } else if (untold)
        hf_saw(
            run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
            "instance %s: %s exists, but neither dpkg nor rpm reports a version for the package %s",
            instance->name, engine->program, engine->package);
    else if (has && !hf_fact_text(has, "version")[0])
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
               "instance %s: timed out reading the version of %s", instance->name,
               family(instance));
    else if (has)
        hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "instance %s: %s", instance->name,
               hf_fact_text(has, "version"));
    else if (other_major(run, facts, instance))
        hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
               "instance %s: %s version %s is installed, but version %lld is "
               "required" OTHERS_RUN_IT,
               instance->name, engine->name, other_major(run, facts, instance),
               (long long)major_of(run, instance));
    else if (bindir_of(run, instance)[0] && !json_array_size(servers(run, facts, instance)))
        hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n), "instance %s: cannot run %s in %s",
               instance->name, engine->program, bindir_of(run, instance));
    else if (engine->package && !instance->engine.version)
        hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
               "instance %s: the package %s is not installed", instance->name, engine->package);
    else if (!major_of(run, instance))
        hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n), "instance %s: %s is not installed",
               instance->name, engine->name);
    else
        hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
               "instance %s: %s version %lld is not installed", instance->name, family(instance),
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

static void warn_if_unknown(struct hf_run *run, const struct hf_instance_spec *instance)
{
    const struct hf_engine *engine = hf_engine(instance->engine.type);
    for (unsigned n = 0; engine->newest[0] && n < HF_NODES_MAX; n++) {
        const char *has = hf_fact_text(installed(run, run->in->facts[n], instance), "version");
        if (!(hf_owners(run, instance) >> n & 1) ||
            release_of(engine, has) <= engine->newest[0] * 1000ul + engine->newest[1])
            continue;
        hf_saw(run, HF_RESULT_WARNING, hf_node_name(run, n),
               "instance %s: %s %s is newer than the versions that this Holdfast release knows",
               instance->name, engine->name, has);
        hf_advise(run, "Upgrade Holdfast, or test failover and restore with this version of %s.",
                  engine->name);
    }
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
        (void)snprintf(what, sizeof(what), "instance %s: server version", instance->name);
        hf_alike(run, hf_owners(run, instance), what, HF_RESULT_WARNING, version_of, instance);
        warn_if_unknown(run, instance);
        if (would_upgrade(run, instance))
            hf_saw(run, HF_RESULT_FAIL, "",
                   "instance %s: the nodes have different major versions. The newer server would "
                   "upgrade the data at startup, and the older one could no longer open it. Set "
                   "engine.version to the version that you want",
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
            hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
                   "cannot list the installed locales");
        else if (lacks)
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
                   "locale %s is installed on another node but not on this one", lacks);
        else
            hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "all locales (%zu) are installed",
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
            /* The parser has already checked instances that listen on a node's address. */
            bool apart = (own[0] && its[0] && strcmp(own, its) != 0) ||
                         hf_spec_listens_on_node(instance) || hf_spec_listens_on_node(other) ||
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
            hf_saw(run, HF_RESULT_PASS, "", "instance %s has no conflict on port %u",
                   instance->name, hf_engine_port(instance));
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
    const struct hf_engine *engine = hf_engine(instance->engine.type);
    const json_t *program = installed(run, facts, instance);
    const char *server = hf_fact_text(program, "version");
    if (has && program && !server[0] &&
        (!major || (engine->series && strtoll(has, NULL, 10) == major))) {
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
               "the server of instance %s did not report its version", instance->name);
        return;
    }
    const char *tool = engine->advice.upgrade;
    if (has && tool && strtoll(has, NULL, 10) != major)
        hf_advise(run, "Set engine.version to the version of the data, or upgrade the data (%s).",
                  tool);
    if (has && engine->series && server[0] && strtoll(has, NULL, 10) == major &&
        release_of(engine, has) != release_of(engine, server)) {
        hf_saw(run,
               release_of(engine, has) > release_of(engine, server) ? HF_RESULT_FAIL
                                                                    : HF_RESULT_WARNING,
               hf_node_name(run, n),
               "the data of instance %s has version %s, and the server has version %s",
               instance->name, has, server);
        hf_advise(run, "Install the release series of the data, or upgrade older data (%s).", tool);
        return;
    }
    bool converts = hf_engine(instance->engine.type)->is & HF_UPGRADES_DATA;
    if (has && converts && instance->engine.version > strtoll(has, NULL, 10))
        hf_saw(run, HF_RESULT_WARNING, hf_node_name(run, n),
               "the data of instance %s has version %s; the next start will irreversibly upgrade "
               "it to version %lld",
               instance->name, has, (long long)major);
    else if (!has)
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
               "the data directory of instance %s is not accessible on this node", instance->name);
    else
        hf_saw(run, strtoll(has, NULL, 10) == major ? HF_RESULT_PASS : HF_RESULT_FAIL,
               hf_node_name(run, n),
               "the data of instance %s has version %s, and the server has version %lld",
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
            hf_no_need(run, "the data directory of instance %s has no version file",
                       instance->name);
        else if (!seen)
            hf_saw(run, HF_RESULT_NOT_RUN, "",
                   "the data directory of instance %s is not mounted on any node", instance->name);
    }
}

const struct hf_check hf_checks_engine[] = {
    {"engine.installed", "The database server is installed on every possible owner",
     "An instance cannot start on a node where its database server is not installed.",
     "Install the server package, or remove the node from `owners.possible`.", .run = is_installed},
    {"engine.version", "The database server has the same minor version on every possible owner",
     "If the versions differ, a failover also upgrades or downgrades the server, and a downgrade "
     "can bring back fixed bugs.",
     "Upgrade the package on the nodes that are not running the instance, then switch over with "
     "`holdfast move`.",
     .run = version},
    {"engine.alike", "The server's machine key and edition are the same on every possible owner",
     "The machine key (an encryption key) and the edition are stored on each node and do not fail "
     "over. A server with a different key cannot decrypt its data, and a different edition rejects "
     "databases that use unsupported features.",
     "Apply the fix listed with each finding. Back up any file before you replace it.",
     .run = hf_rule_engine_alike},
    {"engine.limits",
     "The database server supports the number of nodes that may run it, and their host names",
     "The server's licence limits the number of nodes, and the server truncates long host names.",
     "List fewer nodes in `owners.possible` or change the edition. If a host name is too long, "
     "shorten it.",
     .run = hf_rule_engine_limits},
    {"engine.login",
     "Every possible owner has a protected database login with the required privileges",
     "Without a login, Holdfast can detect that the server responds but cannot check its health. "
     "Anyone who can read the password gains the login's privileges.",
     "Follow the instructions that this check printed, either on that node or as the database "
     "administrator.",
     .run = hf_rule_engine_login},
    {"engine.copy-login",
     "The replication credentials are the same on all nodes of a primary and its replicas",
     "A replica cannot connect from a node without the credentials. Anyone who can read them can "
     "read all the data.",
     "On each node, put the user name on the first line of the file and the password on the "
     "second. The file must be owned by root with mode 600. Change the password if other users may "
     "have read it.",
     .run = hf_rule_copy_login},
    {"engine.services",
     "The systemd services and OCF agents of each instance are installed on every possible owner",
     "An instance cannot start on a node that lacks its service or agent. Two instances that share "
     "a service interfere with each other when they start or stop it.",
     "Install the service or agent, or remove the node from `owners.possible`. OCF agents are in "
     "the package resource-agents. To run a service for several instances, use a template unit "
     "(NAME@.service).",
     .run = hf_check_services_installed},
    {"engine.services-alike", "Services and agents are the same on every possible owner",
     "If a service or agent differs between nodes, a different version or configuration runs after "
     "a failover.",
     "Install the same version and the same unit file on all possible owners.",
     .run = hf_check_services_alike},
    {"engine.libc", "Every node has the same version of the C library",
     "The C library defines the collation order. If the order changes in a failover, indexes miss "
     "rows and unique indexes accept duplicates.",
     "Upgrade all nodes to the same release. After the library changes, rebuild the indexes on "
     "text columns.",
     .alike = {"locale.libc", "C library", HF_RESULT_FAIL}},
    {"engine.icu", "Every node has the same version of the ICU library",
     "The library defines the order of ICU collations. If the order changes in a failover, indexes "
     "miss rows.",
     "Upgrade all nodes to the same release. After the library changes, rebuild the indexes on "
     "text columns.",
     .alike = {"locale.icu", "ICU", HF_RESULT_FAIL}},
    {"engine.locales", "Every node has the same locales",
     "A database whose locale is missing cannot be opened.",
     "List the same locales in /etc/locale.gen on every node, then run `locale-gen`.",
     .run = locales},
    {"engine.settings", "The database server accepts the instance's settings",
     "An unknown setting or an invalid value prevents the server from starting on any node after "
     "the next crash or failover.",
     HF_CORRECT_SETTING, .run = hf_rule_engine_settings},
    {"engine.checks", "The running server passes the configured health checks",
     "A mistake in a health check makes Holdfast restart and fail over a healthy server until the "
     "instance is marked as failed.",
     "Correct `database`, `query` or `expect` in health.checks; `expect` must match the result "
     "exactly. For a permission error, grant the privilege to the login instead. The checks apply "
     "only at health.level 5.",
     .run = hf_rule_engine_checks},
    {"engine.places", "All persistent data is on the instance's disks",
     "Data on a node's local disk does not fail over, so it is lost or the database does not "
     "start. A switchover of such an instance requires --force.",
     "Stop the instance and move the data to one of its disks, or add a shared disk for that data.",
     .run = hf_rule_engine_places},
    {"engine.files", "The files that the database server reads are on the instance's disks",
     "A local file may be missing or different on another node. After a failover, the server may "
     "fail to start or apply different access rules.",
     "Move the file into the data directory and update the setting that refers to it, or keep the "
     "file identical on every possible owner.",
     .run = hf_rule_engine_files},
    {"engine.needs",
     "Every possible owner has the files, free port and buffer memory that the server needs",
     "After a failover to a node that lacks a required file, a free port or enough memory, the "
     "server fails to start or runs out of memory.",
     HF_MEND_LACK, .run = hf_rule_engine_needs},
    {"engine.memory", "Instances that may share a node fit into its memory together",
     "If a failover puts the instances on one node, the node swaps or the OOM killer ends a "
     "server.",
     "Lower the memory settings in engine.settings, set `demand: {memory: ...}` for each instance, "
     "or keep the instances on separate nodes (`apart_from`, `owners.possible`).",
     .run = hf_rule_engine_memory},
    {"engine.durable", "No setting disables durable commits",
     "Without durable commits, a failover can lose committed transactions.", HF_REMOVE_SETTING,
     .run = hf_rule_engine_durable},
    {"engine.connection", "Clients can connect with the strings from `holdfast databases`",
     "A server can be healthy while its clients are refused or reject its certificate.",
     "Fix the reported cause. The name must resolve, the server must listen at that address, and "
     "its certificate must be valid for the host and issued by an authority in the CA file.",
     .run = hf_rule_connection},
    {"engine.access", "Each server admits clients from the network, and only with a password",
     "Without a password, anyone who can reach the server can log in. Replicas count too, because "
     "they serve reads and can become the primary.",
     "Run the fix that the finding names.", .run = hf_rule_access},
    {"engine.secrets", "cluster.yaml contains no database passwords or other secrets",
     "A secret in cluster.yaml is copied to every node's journal and event logs and to the witness "
     "disk, and remains in earlier configuration versions.",
     "Move the setting to the server's own configuration file in the data directory, then change "
     "the secret.",
     .run = hf_rule_secrets},
    {"engine.port", "Instances that may share a node use different addresses or ports",
     "Two servers on one node cannot listen on the same address and port.",
     "Give each instance its own virtual IP address (`address`) or a different engine.port.",
     .run = ports},
    {"engine.data-version", "The data directory matches the server version",
     "A server cannot open data from a newer major version. Some servers cannot open older data "
     "either.",
     "Set engine.version to the version of the data, or upgrade the data.", .run = data},
};
HF_TABLE_OF(engine);
