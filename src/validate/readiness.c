/* readiness.c - the requirements for production use (readiness.h). */
#include "validate/readiness.h"

#include "base/stated.h"
#include "base/strbuf.h"
#include "base/warning_code.h"
#include "validate/family.h"
#include "validate/rules.h"

#define EDIT "With `holdfast config edit`, "
#define AGAIN                                                                                      \
    "Run `holdfast validate` again, as root or with the role operate, when all nodes are up and "  \
    "run this version, and all instances and replicas are online."

struct readiness {
    struct hf_run run;
    json_t *missing, *notes;
};

/* Warnings of these checks mean that a step of the installation guide was skipped. */
static const char *const essential[] = {
    "identity.remove-ipc", "system.holdfastd", "system.corosync", "system.other-manager",
    "system.engine-unit",  "system.watchdog",  "engine.durable",
};

/* These checks try what production depends on, so they must also have run. */
static const char *const attempts[] = {"engine.connection", "engine.access",
                                       "storage.backup-write"};

/* Takes over text and fix. */
static void add(struct readiness *r, json_t *list, const char *code,
                const struct hf_instance_spec *instance, json_t *text, json_t *fix)
{
    json_t *item = json_pack("{s:s, s:s?, s:o, s:o}", "code", code, "instance",
                             instance ? instance->name : NULL, "text", text, "fix", fix);
    r->run.failed |= json_array_append_new(list, item) < 0;
}

/* ---- The checks ---- */

static bool is_among(const struct hf_check *check, const char *const *ids, size_t count)
{
    for (size_t k = 0; k < count; k++)
        if (strcmp(check->id, ids[k]) == 0)
            return true;
    return false;
}

/* Otherwise require_all_checked says that nothing was tried. */
static bool is_in_force(const struct readiness *r)
{
    return r->run.in->status && r->run.in->configured && !r->run.in->from_file;
}

/* require_all_checked has already named a node without facts. */
static bool is_unchecked(const struct readiness *r, const char *node)
{
    uint8_t n = node[0] ? hf_spec_find_node(r->run.spec, node) : HF_NODE_NONE;
    return n != HF_NODE_NONE && !r->run.in->facts[n];
}

static void require_attempt(struct readiness *r, const struct hf_outcome *outcome)
{
    for (const struct hf_seen *seen = outcome->seen; seen < outcome->seen + outcome->n_seen; seen++)
        if (seen->result == HF_RESULT_NOT_RUN && !seen->inapplicable &&
            !is_unchecked(r, seen->node)) {
            add(r, r->missing, "not-checked", NULL,
                json_sprintf("%s was not run: %s%s%s", outcome->check->id, seen->node,
                             seen->node[0] ? ": " : "", seen->text),
                json_string(AGAIN));
            return;
        }
}

static void require_check(struct readiness *r, const struct hf_outcome *outcome)
{
    const struct hf_check *check = outcome->check;
    bool attempt = is_among(check, attempts, sizeof(attempts) / sizeof(attempts[0]));
    bool strict = attempt || is_among(check, essential, sizeof(essential) / sizeof(essential[0]));
    if (attempt && is_in_force(r))
        require_attempt(r, outcome);
    if (outcome->result < (strict ? HF_RESULT_WARNING : HF_RESULT_FAIL))
        return;
    const struct hf_seen *seen = outcome->seen;
    while (seen->result != outcome->result)
        seen++;
    add(r, r->missing, outcome->check->id, NULL,
        json_sprintf("%s%s%s", seen->node, seen->node[0] ? ": " : "", seen->text),
        json_string(hf_outcome_advice(outcome)));
}

/* ---- The cluster ---- */

static void require_all_checked(struct readiness *r)
{
    const struct hf_validate_input *input = r->run.in;
    if (!input->status || !input->configured) {
        add(r, r->missing, "no-cluster", NULL, json_string("no running cluster was checked"),
            json_string("Create the cluster with `holdfast init`, then run `holdfast validate` as "
                        "root on one of its nodes."));
        return;
    }
    if (input->from_file)
        add(r, r->missing, "not-checked", NULL,
            json_string("connections, access rules and alerts are tried only for the "
                        "configuration in force"),
            json_string("Apply the file, then run `holdfast validate` without a file."));
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (input->spec->nodes[n].name[0] && !input->facts[n])
            add(r, r->missing, "not-checked", NULL,
                json_sprintf("node %s was not checked", input->spec->nodes[n].name),
                json_string("Run `holdfast validate` again when `holdfast status` shows the node "
                            "as up."));
}

static void require_votes(struct readiness *r)
{
    const struct hf_cluster_spec *cluster = &r->run.spec->cluster;
    int votes = __builtin_popcountll(hf_all_nodes(&r->run)) +
                (cluster->witness_disk[0] || cluster->witness_host[0]);
    if (votes < 3)
        add(r, r->missing, "nodes", NULL,
            json_sprintf("the cluster has only %d vote%s, so a node failure ends quorum", votes,
                         votes == 1 ? "" : "s"),
            json_string("Run `holdfast node add NAME` until there are three nodes, or two nodes "
                        "and a `witness`."));
}

/* One successful test shows that the destination works. A failure counts on every node. */
static void require_test(struct readiness *r, const char *way, const json_t *tests)
{
    struct hf_strbuf HF_STRBUF_CLEANUP untested;
    bool any = false;
    hf_strbuf_init(&untested);
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const char *node = r->run.spec->nodes[n].name;
        const json_t *test = json_object_get(tests, node);
        if (!node[0] || (!test && is_unchecked(r, node)))
            continue;
        any |= !json_is_null(test);
        if (!test)
            add(r, r->missing, "not-checked", NULL,
                json_sprintf("node %s has not reported its last test alert", node),
                json_string(AGAIN));
        else if (json_is_null(test))
            hf_strbuf_addf(&untested, "%s%s", untested.length ? ", " : "", node);
        else if (!json_is_true(hf_fact(test, "ok")))
            add(r, r->missing, "alerts", NULL,
                json_sprintf("the last test alert by %s from %s failed: %s", way, node,
                             hf_fact_text(test, "text")),
                json_sprintf("Fix that cause, then run `holdfast alerts test` on %s.", node));
    }
    r->run.failed |= !hf_strbuf_ok(&untested);
    if (untested.length)
        add(r, any ? r->notes : r->missing, "alerts", NULL,
            json_sprintf("alerts by %s were not tested with the current settings on %s", way,
                         untested.data),
            json_string("Run `holdfast alerts test` on each of these nodes."));
}

/* The queue outlives a restart of the daemons, but the cause of a failed delivery does not. */
static void require_delivery(struct readiness *r, const char *way, const json_t *state)
{
    const char *cause = hf_fact_text(state, "failure.text");
    if (hf_fact_number(state, "waiting", 0))
        add(r, r->missing, "alerts", NULL,
            cause[0] ? json_sprintf("the last delivery by %s from %s failed: %s", way,
                                    hf_fact_text(state, "failure.node"), cause)
                     : json_sprintf("an alert has not been delivered by %s yet", way),
            json_string("Run `holdfast alerts` for details. The nodes retry every 30 s."));
}

static void require_destination(struct readiness *r, const char *way, const char *setting)
{
    const json_t *state = hf_fact_find(r->run.in->alerts, "ways", "way", way);
    if (!setting[0] || !is_in_force(r))
        return;
    require_test(r, way, hf_fact(state, "tests"));
    require_delivery(r, way, state);
}

static void require_alerts(struct readiness *r)
{
    const struct hf_alerts_spec *alerts = &r->run.spec->cluster.alerts;
    require_destination(r, "webhook", alerts->webhook);
    require_destination(r, "mail", alerts->mail);
    require_destination(r, "command", alerts->command);
    if (!alerts->webhook[0] && !alerts->mail[0] && !alerts->command[0])
        add(r, r->missing, "alerts", NULL, json_string("no alerts are configured"),
            json_string(EDIT "set `alerts.webhook`, `alerts.mail` or `alerts.command`. Then run "
                             "`holdfast alerts test`."));
}

/* ---- Each database instance ---- */

static bool is_promoted_automatically(const struct hf_instance_spec *primary,
                                      const struct hf_copies_spec *replica)
{
    return !replica->delay_ms && !replica->asynchronous && !replica->never_promoted &&
           (primary->copies.required || primary->copies.preferred);
}

static void require_failover(struct readiness *r, const struct hf_instance_spec *instance)
{
    const struct hf_spec *spec = r->run.spec;
    bool replicated = hf_spec_is_group(instance);
    uint64_t nodes = replicated ? 0 : hf_spec_possible(spec, instance);
    for (const struct hf_instance_spec *other = spec->instances;
         other < spec->instances + HF_INSTANCES_MAX; other++)
        if (hf_are_kin(spec, instance, other) &&
            is_promoted_automatically(instance, &other->copies))
            nodes |= hf_spec_possible(spec, other);
    if (__builtin_popcountll(nodes) >= 2)
        return;
    add(r, r->missing, "failover", instance,
        json_sprintf(replicated ? "instance %s has no replica that is promoted automatically"
                                : "instance %s has no second node to fail over to",
                     instance->name),
        json_string(replicated ? EDIT "list at least two nodes with synchronous members in "
                                      "`owners.possible`, and keep `replicas.preferred` above 0."
                               : EDIT "list at least two nodes in `owners.possible`."));
}

/* The check engine.durable also passes on the configuration alone. */
static void require_server_checked(struct readiness *r, const struct hf_instance_spec *instance)
{
    HF_EACH_INSTANCE(&r->run, i, other)
    {
        for (unsigned n = 0; n < HF_NODES_MAX && hf_source_of(r->run.spec, other) == instance; n++)
            if (hf_fact(json_object_get(hf_fact(r->run.in->facts[n], "examined"), other->name),
                        "durable"))
                return;
    }
    add(r, r->missing, "not-checked", instance,
        json_sprintf("no running server of instance %s was checked", instance->name),
        json_string("Run `holdfast validate` again when `holdfast status` shows the instance as "
                    "online."));
}

/* For an engine without the key `tls`, the driver reports the setting that a node lacks. */
static void require_own_tls(struct readiness *r, const struct hf_instance_spec *instance)
{
    add(r, r->notes, "own-access", instance,
        json_sprintf("Holdfast does not try the connection strings or logins of %s",
                     hf_engine(instance->engine.type)->name),
        json_sprintf("Connect to instance %s from a client, and review its logins.",
                     instance->name));
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const char *setting = hf_stated(&r->run, instance, n, HF_STATED_TLS, HF_STATED_MISSING);
        if (!setting)
            continue;
        add(r, r->missing, "tls", instance,
            json_sprintf("instance %s does not require TLS of clients on %s", instance->name,
                         hf_node_name(&r->run, n)),
            json_sprintf(EDIT "set %s in `engine.settings`. Then run `holdfast restart %s`.",
                         setting, instance->name));
        return;
    }
}

static void require_tls(struct readiness *r, const struct hf_instance_spec *instance)
{
    /* In a file, `off` may stand for a default that only the daemon knows. */
    if (instance->tls.mode == HF_TLS_OFF && !r->run.in->from_file)
        add(r, r->missing, "tls", instance,
            json_sprintf("instance %s has `tls: off`", instance->name),
            json_string(EDIT "set `tls: on` on the instance. When its clients use the strings "
                             "from `holdfast databases`, set `tls: required`."));
    else if (instance->tls.mode != HF_TLS_REQUIRED)
        add(r, r->missing, "tls", instance,
            json_sprintf("instance %s does not require TLS of clients", instance->name),
            json_string(EDIT "set `tls: required` on the instance. Its clients must use TLS "
                             "first; `holdfast databases` prints the connection strings."));
    if (instance->copies.site[0] && !instance->tls.ca[0])
        add(r, r->missing, "site-tls", instance,
            json_sprintf("instance %s does not verify the certificate of the other site",
                         instance->name),
            json_string("Copy the other site's /etc/holdfast/ca.crt to every node, under another "
                        "name. " EDIT "set `certificate.ca` on the instance to that file."));
}

static void require_base_backup(struct readiness *r, const struct hf_instance_spec *instance)
{
    const json_t *found =
        hf_fact_find(r->run.in->status, "shipping.instances", "name", instance->name);
    const char *fault = hf_fact_text(found, "fault");
    /* A site reports its backups only while it is the primary. */
    bool other_site = instance->copies.site[0] && json_is_null(hf_fact(found, "bases"));
    const json_t *now = hf_fact_find(r->run.in->status, "instances", "name", instance->name);
    if (hf_fact_has(now, "pending_restart", "archive_mode") ||
        hf_fact_has(now, "pending_restart", "log_bin"))
        add(r, r->missing, "archiving", instance,
            json_sprintf("a server of instance %s needs a restart to archive its log",
                         instance->name),
            json_sprintf("Run `holdfast restart %s`.", instance->name));
    else if (fault[0])
        add(r, r->missing, "archiving", instance,
            json_sprintf("log archiving of instance %s is failing: %s", instance->name, fault),
            json_string("Fix that cause. `holdfast status` shows when archiving works again."));
    else if (!hf_fact_number(found, "base_ms", 0) && !other_site &&
             !(instance->ship == HF_SHIP_COMMANDS && r->run.spec->cluster.shipping.unpack[0]))
        add(r, r->missing, "base-backup", instance,
            json_sprintf("instance %s has no base backup yet", instance->name),
            json_sprintf("Run `holdfast backup %s`.", instance->name));
}

/* Returns whether Holdfast stores data of the instance in the repository. */
static bool require_backups(struct readiness *r, const struct hf_instance_spec *instance)
{
    const struct hf_engine *engine = hf_engine(instance->engine.type);
    if (!(engine->is & HF_IS_SHIPPED)) {
        add(r, r->notes, "own-backups", instance,
            json_sprintf("Holdfast does not back up %s", engine->name),
            json_sprintf("Check your own backups of instance %s.", instance->name));
        return false;
    }
    if (instance->ship == HF_SHIP_NO) {
        add(r, r->missing, "backups", instance,
            json_sprintf("instance %s has no backups", instance->name),
            json_sprintf(EDIT
                         "set the repository in `backup.repository`, and `backup: true` on the "
                         "instance. Then run `holdfast restart %s`.",
                         instance->name));
        return false;
    }
    if (r->run.in->status)
        require_base_backup(r, instance);
    if (instance->ship == HF_SHIP_FOLDER)
        return true;
    bool own_bases = r->run.spec->cluster.shipping.unpack[0];
    add(r, r->notes, "own-backups", instance,
        json_sprintf("your backup tool stores the %s of instance %s",
                     own_bases ? "base backups and logs" : "logs", instance->name),
        json_string("Check that the tool has them, and that it encrypts them."));
    return !own_bases;
}

static void require_instances(struct readiness *r)
{
    bool any = false, stored = false;
    HF_EACH_INSTANCE(&r->run, i, instance)
    {
        unsigned traits = hf_engine(instance->engine.type)->is;
        any = true;
        if (!(traits & HF_IS_DATABASE) || instance->copies.follows)
            continue;
        if (r->run.in->status)
            require_server_checked(r, instance);
        require_failover(r, instance);
        if (traits & HF_HAS_TLS)
            require_tls(r, instance);
        else
            require_own_tls(r, instance);
        stored |= require_backups(r, instance);
    }
    if (!any)
        add(r, r->missing, "instances", NULL, json_string("no instances are configured"),
            json_string("Run `holdfast create NAME cluster.yaml`."));
    if (stored && !r->run.spec->cluster.shipping.key[0])
        add(r, r->missing, "backup-encryption", NULL, json_string("the backups are not encrypted"),
            json_string("Run `age-keygen -o /etc/holdfast/backup.key`, and copy the key to every "
                        "node and to a safe place. " EDIT
                        "set `backup.encryption_key` to that file."));
}

/* ---- The warnings of the running cluster ---- */

/* A warning without a row blocks the verdict under its own code, also one of a newer version. */
static const struct {
    const char *requirement; /* the code under which the warning blocks, or NULL */
    const char *repeats;     /* it is omitted if this requirement is already missing */
    bool note;               /* a past event, a deliberate choice or advice */
} treatments[HF_WARNING_CODES] = {
    [HF_WARNING_TLS_INCOMPLETE] = {.requirement = "tls"},
    [HF_WARNING_CERTIFICATE_EXPIRES] = {.requirement = "tls"},
    [HF_WARNING_ALERTS_WAY] = {.requirement = "alerts"},
    [HF_WARNING_ALERTS_WAIT] = {.repeats = "alerts"},
    [HF_WARNING_SHIPPING_FAILS] = {.repeats = "archiving"},
    [HF_WARNING_CLOCK_JUMPED] = {.note = true},
    [HF_WARNING_DATA_OLDER] = {.note = true},
    [HF_WARNING_ENGINE_ENDED] = {.note = true},
    [HF_WARNING_ENGINE_FAILED] = {.note = true},
    [HF_WARNING_START_FAILED] = {.note = true},
    [HF_WARNING_OPERATION_FAILED] = {.note = true},
    [HF_WARNING_PATCH_FAILED] = {.note = true},
    [HF_WARNING_SETTING_OVERRIDDEN] = {.note = true},
    [HF_WARNING_SIZE_WAITS] = {.note = true},
    [HF_WARNING_RECOVERY_LIMIT_STAYS] = {.note = true},
    [HF_WARNING_PREPARED_OLD] = {.note = true},
    [HF_WARNING_COPY_CANNOT_WATCH] = {.note = true},
    [HF_WARNING_COPY_LOG_KEPT] = {.note = true},
    [HF_WARNING_DATA_SET_ASIDE] = {.note = true},
    [HF_WARNING_SHIPPING_ROOM] = {.note = true},
    [HF_WARNING_BACKUP_OTHER_DATABASE] = {.note = true},
    [HF_WARNING_ARCHIVE_COMMAND_REPLACED] = {.note = true},
    [HF_WARNING_POOLER] = {.note = true},
    [HF_WARNING_ROLES_GROUP] = {.note = true},
};

static bool is_missing(const struct readiness *r, const char *code)
{
    for (size_t k = 0; k < json_array_size(r->missing); k++)
        if (strcmp(hf_fact_text(json_array_get(r->missing, k), "code"), code) == 0)
            return true;
    return false;
}

/* The configuration does not show whether the running cluster follows it. */
static void require_no_warnings(struct readiness *r)
{
    size_t k;
    const json_t *warning;
    json_array_foreach(hf_fact(r->run.in->status, "warnings"), k, warning)
    {
        const char *code = hf_fact_text(warning, "code"), *hint = hf_fact_text(warning, "hint");
        enum hf_warning_code known = hf_warning_find(code);
        if (treatments[known].repeats && is_missing(r, treatments[known].repeats))
            continue;
        json_t *item = json_pack(
            "{s:s, s:O?, s:s, s:s}", "code",
            treatments[known].requirement ? treatments[known].requirement : code, "instance",
            json_object_get(warning, "instance"), "text", hf_fact_text(warning, "text"), "fix",
            hint[0] ? hint
                    : "Fix the cause. `holdfast status` shows when the warning has cleared.");
        r->run.failed |=
            json_array_append_new(treatments[known].note ? r->notes : r->missing, item) < 0;
    }
}

json_t *hf_readiness(const struct hf_validate_input *input, const struct hf_outcome *outcomes,
                     size_t count)
{
    json_auto_t *missing = json_array();
    json_auto_t *notes = json_array();
    struct readiness r = {{.in = input, .spec = input->spec}, missing, notes};
    require_all_checked(&r);
    for (size_t k = 0; k < count; k++)
        require_check(&r, &outcomes[k]);
    if (input->configured) {
        require_votes(&r);
        require_instances(&r);
        require_alerts(&r);
        require_no_warnings(&r);
    }
    return r.run.failed ? NULL
                        : json_pack("{s:b, s:O, s:O}", "ready", json_array_size(missing) == 0,
                                    "missing", missing, "notes", notes);
}
