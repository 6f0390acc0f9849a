/*
 * replace.c - replaces the data of instances, for an in-place restore, an upgrade or a rollback.
 *
 * Check everything, and stop all members. Start the primary while a job pauses that start and
 * replaces the data (ship/replace.h). Stop it, and configure the version of the new data. Start it,
 * rebuild the replicas and take a base backup. If the job reports that the command repeats an
 * interrupted one ("resumed"), the data stays and only the remaining steps run.
 */
#include <signal.h>
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/cut.h"
#include "base/members_json.h"
#include "cli/backup/backup.h"
#include "cli/output/time_text.h"
#include "config/config.h"

#define STALLED_MS 60000U
#define EDITED (-1) /* instead of an exit code */

/* A step works on one element of the report, to which `check` adds "primary" and "replicas". */
typedef int step_fn(struct hf_backup_cluster *cluster, json_t *plan);

static const char *text_at(const json_t *list, size_t n)
{
    return json_string_value(json_array_get(list, n));
}

static struct hf_instance_spec *spec_of(const struct hf_backup_cluster *cluster, const char *name)
{
    uint16_t i = hf_spec_find_instance(cluster->spec, name);
    return i == HF_INSTANCE_NONE ? NULL : &cluster->spec->instances[i];
}

static bool belongs_to(const struct hf_backup_cluster *cluster, const struct hf_instance_spec *one,
                       const char *name)
{
    const struct hf_instance_spec *root =
        one->copies.follows ? &cluster->spec->instances[one->copies.follows - 1] : one;
    return one->name[0] && strcmp(root->name, name) == 0;
}

static bool is_action(const json_t *plan, const char *action)
{
    return hf_json_is(json_object_get(plan, "request"), "action", action);
}

/* The possible owners that are up. */
static json_t *nodes_of(const struct hf_backup_cluster *cluster, const char *name)
{
    const struct hf_instance_spec *spec = spec_of(cluster, name);
    uint64_t possible = spec ? hf_spec_possible(cluster->spec, spec) : 0;
    json_t *nodes = json_array();
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const char *node = cluster->spec->nodes[n].name;
        if (possible >> n & 1 &&
            hf_json_is(hf_json_named(json_object_get(cluster->status, "nodes"), node), "state",
                       "up"))
            hf_ship_add(nodes, "%s", node);
    }
    return nodes;
}

static bool can_run(const struct hf_backup_cluster *cluster, const char *name)
{
    json_auto_t *nodes = nodes_of(cluster, name);
    for (size_t n = 0; n < json_array_size(nodes); n++)
        if (!hf_json_bool(
                hf_json_named(json_object_get(cluster->status, "nodes"), text_at(nodes, n)),
                "drained"))
            return true;
    return false;
}

static int request(const char *verb, const char *name)
{
    json_auto_t *reply = NULL;
    return hf_answer_get(json_pack("{s:s, s:s, s:s*}", "verb", verb, "instance", name, "lose",
                                   strcmp(verb, "recopy") == 0 ? name : NULL),
                         &reply);
}

/* One start or stop may take any time, but repeated failures and waiting for a node may not. */
static int keep_waiting(struct hf_backup_cluster *cluster, const char *name, uint64_t *idle_ms)
{
    uint64_t began_ms = hf_monotonic_ms();
    int code = hf_backup_refresh(cluster);
    const json_t *now = hf_backup_status(cluster, name);
    const json_t *copy = json_object_get(now, "copy");
    if (!hf_json_text(now, "owner")[0] || hf_json_is(now, "phase", "failed") ||
        hf_json_is(copy, "start", "blocked"))
        *idle_ms += hf_monotonic_ms() - began_ms;
    if (code != HF_EXIT_OK || *idle_ms < STALLED_MS)
        return code;
    return hf_backup_fail(cluster->verb, "%s is %s and makes no progress; see `holdfast why %s`",
                          name, hf_json_text(now, "phase"), name);
}

static int await(struct hf_backup_cluster *cluster, const char *name, const char *phase)
{
    uint64_t idle_ms = 0;
    int code = HF_EXIT_OK;
    do
        code = keep_waiting(cluster, name, &idle_ms);
    while (code == HF_EXIT_OK && !hf_json_is(hf_backup_status(cluster, name), "phase", phase));
    return code;
}

static int bring(struct hf_backup_cluster *cluster, const char *name, const char *phase)
{
    int code = request(phase, name);
    return code == HF_EXIT_OK ? await(cluster, name, phase) : code;
}

/* A replicated instance that has never had a primary adopts the data of its first member. */
static int find_members(struct hf_backup_cluster *cluster, json_t *plan)
{
    const char *name = hf_json_text(plan, "name");
    const json_t *primary = hf_backup_primary(cluster, name);
    const json_t *members = json_object_get(hf_backup_status(cluster, name), "members");
    const json_t *first = json_array_get(members, 0);
    for (size_t k = 1; k < json_array_size(members) && !hf_json_is_candidate(first); k++)
        first = json_array_get(members, k);
    bool adopts = !primary && first && !hf_json_int(json_object_get(first, "copy"), "promotions");
    const char *member = hf_json_text(adopts ? first : primary, "name");
    if (!member[0])
        return hf_backup_fail(cluster->verb,
                              "%s has no primary; choose one with `holdfast promote`", name);
    json_t *replicas = json_array();
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *one = &cluster->spec->instances[i];
        if (belongs_to(cluster, one, name) && !hf_spec_is_group(one) &&
            strcmp(one->name, member) != 0)
            hf_ship_add(replicas, "%s", one->name);
    }
    (void)json_object_update_new(plan, json_pack("{s:s, s:o, s:b}", "primary", member, "replicas",
                                                 replicas, "adopts", adopts));
    const struct hf_instance_spec *spec = spec_of(cluster, member);
    json_t *mounts = json_array();
    for (unsigned d = 0; spec && d < spec->disk_count; d++)
        hf_ship_add(mounts, "%s", spec->disks[d].mount);
    (void)json_object_set_new(json_object_get(plan, "request"), "mounts", mounts);
    return can_run(cluster, member)
               ? HF_EXIT_OK
               : hf_backup_fail(cluster->verb, "no node that can run %s is in service", member);
}

static int64_t config_version(const struct hf_backup_cluster *cluster)
{
    return hf_json_int(json_object_get(cluster->status, "cluster"), "config_version");
}

/* Sets the version that `wanted` has. An instance without engine.version follows its data. */
static int set_version(struct hf_backup_cluster *cluster, const char *name, const json_t *wanted,
                       bool dry_run)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    json_auto_t *reply = NULL;
    uint16_t version = (uint16_t)hf_json_int(wanted, "version");
    const char *bindir = hf_json_text(wanted, "bindir");
    bool changed = false;
    hf_strbuf_init(&text);
    int code = hf_backup_open(cluster);
    const struct hf_instance_spec *root = spec_of(cluster, name);
    if (code != HF_EXIT_OK)
        return code;
    if (!root)
        return hf_backup_fail(cluster->verb, "%s was removed from the configuration", name);
    bool moves = json_object_get(wanted, "bindir") && strcmp(root->engine.bindir, bindir) != 0;
    for (unsigned i = 0; version && i < HF_INSTANCES_MAX; i++) {
        struct hf_engine_spec *engine = &cluster->spec->instances[i].engine;
        if (!belongs_to(cluster, &cluster->spec->instances[i], name))
            continue;
        changed |= moves || (engine->version && engine->version != version);
        engine->version = engine->version ? version : 0;
        if (moves)
            hf_cut(engine->bindir, sizeof(engine->bindir), "%s", bindir);
    }
    if (!changed)
        return code;
    if (hf_config_write(cluster->spec, &text) < 0)
        return hf_backup_fail(cluster->verb, "out of memory");
    int64_t edited = config_version(cluster);
    code = hf_backup_open(cluster);
    if (code != HF_EXIT_OK)
        return code;
    if (config_version(cluster) != edited)
        return EDITED;
    if (!dry_run)
        hf_backup_say(
            cluster, name,
            "changing engine.version or engine.bindir; update your own copy of cluster.yaml");
    return hf_answer_get(
        json_pack("{s:s, s:s, s:b}", "verb", "apply", "text", text.data, "dry_run", dry_run),
        &reply);
}

/* Applying an outdated text would undo another administrator's edit, so the change is made again.
 */
static int configure(struct hf_backup_cluster *cluster, const char *name, const json_t *wanted,
                     bool dry_run)
{
    int code = EDITED;
    while (code == EDITED)
        code = set_version(cluster, name, wanted, dry_run);
    return code;
}

static int check_instance(const struct hf_backup_cluster *cluster, const char *name)
{
    const struct hf_instance_spec *spec = spec_of(cluster, name);
    if (!spec)
        return hf_backup_fail(cluster->verb, "unknown instance '%.80s'; see `holdfast status`",
                              name);
    if (spec->copies.follows)
        return hf_backup_fail(cluster->verb, "%s belongs to %s; give that name", name,
                              cluster->spec->instances[spec->copies.follows - 1].name);
    if (spec->copies.site[0])
        return hf_backup_fail(
            cluster->verb,
            "%s has a replica at another site, which this command cannot rebuild. Follow "
            "\"Restore production\" or \"Upgrade PostgreSQL manually\" in the manual",
            name);
    if (hf_json_bool(hf_backup_status(cluster, name), "maintenance") ||
        hf_json_bool(json_object_get(cluster->status, "cluster"), "maintenance"))
        return hf_backup_fail(cluster->verb, "%s is in maintenance mode; turn that off first",
                              name);
    return HF_EXIT_OK;
}

/* This also shows that every node can run the jobs, and that no other command is doing so. */
static int check_nodes(struct hf_backup_cluster *cluster, const json_t *plan)
{
    const json_t *replicas = json_object_get(plan, "replicas");
    int code = HF_EXIT_OK;
    for (size_t n = 0; code == HF_EXIT_OK && n <= json_array_size(replicas); n++) {
        const char *member = n ? text_at(replicas, n - 1) : hf_json_text(plan, "primary");
        json_auto_t *nodes = nodes_of(cluster, member);
        const struct hf_backup_step step = {"installed", hf_json_text(plan, "name"),       member,
                                            nodes,       json_object_get(plan, "request"), false};
        code = hf_backup_start(cluster, &step, "done", NULL);
    }
    hf_backup_cancel(cluster);
    return code;
}

/* The data is already replaced. An interrupted command may have left replicas to rebuild. */
static void plan_remainder(const struct hf_backup_cluster *cluster, json_t *plan)
{
    json_t *replicas = json_object_get(plan, "replicas");
    for (size_t n = json_array_size(replicas); n-- > 0;)
        if (hf_json_is(hf_backup_status(cluster, text_at(replicas, n)), "phase", "online"))
            (void)json_array_remove(replicas, n);
    (void)json_object_set(plan, "current", json_true());
    if (!hf_json_bool(plan, "resumed"))
        (void)json_object_set_new(
            plan, "summary",
            json_sprintf("already at version %d", (int)hf_json_int(plan, "version")));
}

static void take_output(json_t *plan, json_t *output)
{
    (void)json_object_del(output, "name"); /* callers have borrowed the plan's name */
    (void)json_object_update(plan, output);
    if (hf_json_bool(plan, "resumed"))
        (void)json_object_set_new(
            plan, "summary",
            json_sprintf("finish the interrupted %s",
                         hf_json_text(json_object_get(plan, "request"), "action")));
}

static int check(struct hf_backup_cluster *cluster, json_t *plan)
{
    const char *name = hf_json_text(plan, "name");
    json_t *wanted = json_object_get(plan, "request");
    int code = check_instance(cluster, name);
    if (code == HF_EXIT_OK)
        code = find_members(cluster, plan);
    if (code == HF_EXIT_OK)
        code = check_nodes(cluster, plan);
    if (code == HF_EXIT_OK)
        code = configure(cluster, name, wanted, true);
    bool online = hf_json_is(hf_backup_primary(cluster, name), "phase", "online");
    (void)json_object_set(plan, "checked", json_boolean(online));
    if (code != HF_EXIT_OK || !online)
        return code;
    hf_backup_say(cluster, name, "checking the database");
    json_auto_t *output = json_object();
    code = hf_backup_on_primary(
        cluster, (struct hf_backup_step){.word = "check", .instance = name, .request = wanted},
        output);
    take_output(plan, output);
    if (code == HF_EXIT_OK && hf_json_bool(plan, "resumed"))
        plan_remainder(cluster, plan);
    if (code != HF_EXIT_OK || is_action(plan, "restore") || hf_json_bool(plan, "resumed"))
        return code;
    (void)json_object_update_existing(wanted, plan);
    (void)json_object_set(wanted, "locale", json_object_get(plan, "locale"));
    if (hf_json_int(plan, "version") == hf_json_int(plan, "previous_version"))
        plan_remainder(cluster, plan);
    return is_action(plan, "rollback") ? check_nodes(cluster, plan) : HF_EXIT_OK;
}

static int stop(struct hf_backup_cluster *cluster, json_t *plan)
{
    const char *name = hf_json_text(plan, "name");
    if (hf_json_bool(plan, "current"))
        return HF_EXIT_OK;
    hf_backup_say(cluster, name, "stopping the instance");
    const json_t *replicas = json_object_get(plan, "replicas");
    json_auto_t *running = json_array();
    int code = hf_backup_refresh(cluster);
    (void)json_object_set(plan, "stopped", running);
    for (size_t n = 0; code == HF_EXIT_OK && n <= json_array_size(replicas); n++) {
        const char *member = n ? text_at(replicas, n - 1) : hf_json_text(plan, "primary");
        if (hf_json_bool(hf_backup_status(cluster, member), "wanted"))
            hf_ship_add(running, "%s", member);
        code = bring(cluster, member, "offline");
    }
    return code == HF_EXIT_OK ? find_members(cluster, plan) : code; /* it may have failed over */
}

/* The job waits on every possible owner, and works on the one that starts the primary. */
static int await_job(struct hf_backup_cluster *cluster, json_t *plan)
{
    const char *name = hf_json_text(plan, "name");
    const char *member = hf_json_text(plan, "primary");
    struct hf_ship_path shown = {""};
    uint64_t idle_ms = 0;
    while (keep_waiting(cluster, member, &idle_ms) == HF_EXIT_OK) {
        const json_t *status = hf_backup_status(cluster, member);
        const char *node =
            hf_json_text(status, hf_json_text(status, "owner")[0] ? "owner" : "last_owner");
        json_auto_t *outputs = hf_backup_poll(cluster);
        json_t *output = json_object_get(outputs, node);
        if (json_object_get(output, "fault"))
            return hf_backup_fail(cluster->verb, "%s on %s: %s", name, node,
                                  hf_json_text(output, "fault"));
        if (hf_json_bool(output, "done")) {
            hf_ship_set_text(plan, "node", node);
            take_output(plan, output);
            return HF_EXIT_OK;
        }
        if (!outputs || hf_json_is(status, "phase", "online"))
            return hf_backup_fail(cluster->verb, "%s: the job on %s was lost", name, node);
        if (json_object_get(output, "progress") && !hf_json_is(output, "progress", shown.text)) {
            shown = hf_ship_path("%s", hf_json_text(output, "progress"));
            hf_backup_say(cluster, name, shown.text);
        }
    }
    return HF_EXIT_REFUSED;
}

static int replace(struct hf_backup_cluster *cluster, json_t *plan)
{
    const char *name = hf_json_text(plan, "name");
    const char *member = hf_json_text(plan, "primary");
    if (hf_json_bool(plan, "current"))
        return HF_EXIT_OK;
    json_auto_t *nodes = nodes_of(cluster, member);
    const struct hf_backup_step step = {
        "replace", name, member, nodes, json_object_get(plan, "request"), false};
    hf_backup_say(cluster, name,
                  is_action(plan, "upgrade") ? "converting the data" : "replacing the data");
    int code = hf_backup_start(cluster, &step, "ready", NULL);
    if (code == HF_EXIT_OK)
        code = request("online", member);
    if (code == HF_EXIT_OK)
        code = await_job(cluster, plan);
    int stopped = bring(cluster, member, "offline");
    hf_backup_cancel(cluster);
    if (code == HF_EXIT_OK)
        code = stopped;
    return code == HF_EXIT_OK ? configure(cluster, name, plan, false) : code;
}

static int start(struct hf_backup_cluster *cluster, json_t *plan)
{
    const char *name = hf_json_text(plan, "name");
    const json_t *replicas = json_object_get(plan, "replicas");
    bool adopts = hf_json_bool(plan, "adopts");
    hf_backup_say(cluster, name, "starting the instance");
    int code = bring(cluster, adopts ? name : hf_json_text(plan, "primary"), "online");
    if (code != HF_EXIT_OK && hf_json_bool(plan, "resumed") && is_action(plan, "restore"))
        (void)hf_backup_fail(
            cluster->verb,
            "the data from the interrupted restore does not start. To restore it again, delete %s",
            hf_json_text(plan, "record"));
    for (size_t n = 0; code == HF_EXIT_OK && !adopts && n < json_array_size(replicas); n++)
        code = request("recopy", text_at(replicas, n));
    return code;
}

static void warn(json_t *plan, const char *code, json_t *text)
{
    (void)json_object_update_missing_new(plan, json_pack("{s:[]}", "warnings"));
    (void)json_array_append_new(json_object_get(plan, "warnings"),
                                json_pack("{s:s, s:o}", "code", code, "text", text));
}

/* Failures are only warnings now, because the instance serves the new data. */
static int finish(struct hf_backup_cluster *cluster, json_t *plan)
{
    const char *name = hf_json_text(plan, "name");
    const json_t *replicas = json_object_get(plan, "replicas");
    if (is_action(plan, "upgrade")) {
        hf_backup_say(cluster, name, "collecting planner statistics");
        if (hf_backup_on_primary(cluster,
                                 (struct hf_backup_step){.word = "analyze", .instance = name},
                                 NULL) != HF_EXIT_OK)
            warn(plan, "not-analyzed", json_string("planner statistics are missing; run ANALYZE"));
    }
    for (size_t n = 0; n < json_array_size(replicas); n++) {
        const char *replica = text_at(replicas, n);
        hf_backup_say(cluster, replica, "rebuilding the replica");
        if (!can_run(cluster, replica) || await(cluster, replica, "online") != HF_EXIT_OK)
            warn(plan, "replica-pending",
                 json_sprintf("%s is not rebuilt yet; see `holdfast why %s`", replica, replica));
    }
    const struct hf_instance_spec *spec = spec_of(cluster, name);
    if (!spec || spec->ship == HF_SHIP_NO)
        return HF_EXIT_OK;
    bool external = spec->ship == HF_SHIP_COMMANDS && cluster->spec->cluster.shipping.unpack[0];
    if (external || hf_backup_take(cluster, name, is_action(plan, "rollback")) != HF_EXIT_OK)
        warn(plan, "backup-pending", json_string("the new data has no base backup; take one now"));
    return HF_EXIT_OK;
}

/* From now on, the same command is a new attempt. */
static int conclude(struct hf_backup_cluster *cluster, json_t *plan)
{
    json_auto_t *wanted = json_pack("{s:s}", "action", "finish");
    const struct hf_backup_step step = {
        .word = "check", .instance = hf_json_text(plan, "name"), .request = wanted};
    if (hf_backup_refresh(cluster) != HF_EXIT_OK ||
        hf_backup_on_primary(cluster, step, NULL) != HF_EXIT_OK)
        warn(plan, "unfinished",
             json_string("the primary is unavailable; repeat the command to finish"));
    return HF_EXIT_OK;
}

static int each(struct hf_backup_cluster *cluster, const json_t *plans, step_fn *step)
{
    int code = HF_EXIT_OK;
    for (size_t n = 0; code == HF_EXIT_OK && n < json_array_size(plans); n++)
        code = step(cluster, json_array_get(plans, n));
    return code;
}

static int resume(struct hf_backup_cluster *cluster, json_t *plan)
{
    const json_t *members = json_object_get(plan, "stopped");
    int code = HF_EXIT_OK;
    for (size_t n = 0; code == HF_EXIT_OK && n < json_array_size(members); n++) {
        hf_backup_say(cluster, text_at(members, n), "starting again after the failure");
        code = n ? request("online", text_at(members, n))
                 : bring(cluster, text_at(members, n), "online");
    }
    return code;
}

static void on_interrupt(int number)
{
    static const char text[] =
        "\nInterrupted. Repeat the command to finish. The instance may stay offline until then.\n";
    (void)!write(STDERR_FILENO, text, sizeof(text) - 1);
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

/* All instances stop before any is replaced, so that a restore point stays consistent. */
static int execute(struct hf_backup_cluster *cluster, const json_t *plans)
{
    if (signal(SIGINT, on_interrupt) == SIG_IGN)
        (void)signal(SIGINT, SIG_IGN);
    int code = each(cluster, plans, stop);
    if (code == HF_EXIT_OK)
        code = each(cluster, plans, replace);
    if (code != HF_EXIT_OK && !json_object_get(json_array_get(plans, 0), "node")) {
        (void)each(cluster, plans, resume);
        return code;
    }
    if (code == HF_EXIT_OK)
        code = each(cluster, plans, start);
    if (code == HF_EXIT_OK)
        code = each(cluster, plans, finish);
    if (code == HF_EXIT_OK)
        return each(cluster, plans, conclude);
    (void)hf_backup_fail(cluster->verb, "the data was replaced, but the command did not finish; "
                                        "fix the cause and repeat the command");
    return code;
}

static void show(const json_t *plans, bool done, struct hf_strbuf *out)
{
    for (size_t p = 0; p < json_array_size(plans); p++) {
        const json_t *plan = json_array_get(plans, p);
        const json_t *replicas = json_object_get(plan, "replicas");
        const json_t *warnings = json_object_get(plan, "warnings");
        hf_strbuf_addf(out, "%s: %s%s\n", hf_json_text(plan, "name"), hf_json_text(plan, "summary"),
                       done ? ": done" : "");
        if (hf_json_bool(plan, "resumed") && is_action(plan, "restore"))
            hf_strbuf_add(out, "  commits since that restore are kept; to discard them, run the "
                               "command once more\n");
        if (hf_json_int(plan, "last_commit_ms"))
            hf_strbuf_addf(out, "  last commit: %s\n",
                           hf_time_zoned(hf_json_int(plan, "last_commit_ms")).text);
        if (json_object_get(plan, "previous"))
            hf_strbuf_addf(out, "  previous data: %s on %s\n", hf_json_text(plan, "previous"),
                           hf_json_text(plan, "node"));
        const json_t *elsewhere = json_object_get(plan, "previous_elsewhere");
        for (size_t n = 0; n < json_array_size(elsewhere); n++)
            hf_strbuf_addf(out, "  previous data: %s\n", text_at(elsewhere, n));
        if (!done && !hf_json_bool(plan, "current"))
            hf_strbuf_addf(out, "  stop %s, and keep its current data next to the new data\n",
                           hf_json_text(plan, "primary"));
        for (size_t n = 0; !done && n < json_array_size(replicas); n++)
            hf_strbuf_addf(out, "  delete the data of %s and rebuild it\n", text_at(replicas, n));
        if (!done && !hf_json_bool(plan, "checked"))
            hf_strbuf_add(out, "  the instance is not online, so its data is not checked yet\n");
        for (size_t n = 0; n < json_array_size(warnings); n++)
            hf_strbuf_addf(out, "  warning: %s\n",
                           hf_json_text(json_array_get(warnings, n), "text"));
    }
}

static int confirm(const struct hf_backup_cluster *cluster, const json_t *plans)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    char answer[16] = "";
    hf_strbuf_init(&text);
    if (cluster->options->yes)
        return HF_EXIT_OK;
    show(plans, false, &text);
    (void)fputs(text.data, stderr);
    if (!cluster->options->json && isatty(STDIN_FILENO)) {
        (void)fputs("Continue? [y/N] ", stderr);
        if (fgets(answer, sizeof(answer), stdin))
            answer[strcspn(answer, " \r\n")] = '\0';
    }
    if (strcasecmp(answer, "y") == 0 || strcasecmp(answer, "yes") == 0)
        return HF_EXIT_OK;
    (void)hf_backup_fail(cluster->verb, "nothing was changed. To confirm, add --yes");
    return HF_EXIT_NOT_CONFIRMED;
}

int hf_backup_replace(struct hf_backup_cluster *cluster, json_t *report)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    const json_t *plans = json_object_get(report, "instances");
    const json_t *first = json_array_get(plans, 0);
    hf_strbuf_init(&out);
    int code = each(cluster, plans, check);
    bool needed = !hf_json_bool(first, "current") || hf_json_bool(first, "resumed") ||
                  json_array_size(json_object_get(first, "replicas"));
    bool acts = needed && !cluster->options->dry_run;
    if (code == HF_EXIT_OK && acts)
        code = confirm(cluster, plans);
    if (code == HF_EXIT_OK && acts)
        code = execute(cluster, plans);
    if (code != HF_EXIT_OK)
        return code;
    show(plans, acts, &out);
    if (cluster->options->dry_run)
        hf_strbuf_add(&out, "dry run: nothing was changed.\n");
    for (size_t p = 0; p < json_array_size(plans); p++)
        for (const char *const *key = HF_ARGV("request", "stopped", "adopts", "current", "done",
                                              "locale", "layout", "answers", "record");
             *key; key++)
            (void)json_object_del(json_array_get(plans, p), *key);
    return hf_backup_print(cluster->options, needed, report, &out);
}
