/* replace_check.c - the checks before an in-place restore, an upgrade or a rollback. */
#include "base/child.h"
#include "cli/backup/backup.h"
#include "config/config.h"
#include "daemon/words/orders.h"

static const char *text_at(const json_t *list, size_t n)
{
    return json_string_value(json_array_get(list, n));
}

static struct hf_instance_spec *spec_of(const struct hf_backup_cluster *cluster, const char *name)
{
    uint16_t i = hf_spec_find_instance(cluster->spec, name);
    return i == HF_INSTANCE_NONE ? NULL : &cluster->spec->instances[i];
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

/* Without a primary on a node that is up, any other member can build the new data. */
int hf_backup_find_members(struct hf_backup_cluster *cluster, json_t *plan)
{
    const char *name = hf_json_text(plan, "name");
    const char *member = hf_json_text(hf_backup_primary(cluster, name), "name");
    uint16_t root = hf_spec_find_instance(cluster->spec, name);
    bool replicated = hf_spec_is_group(&cluster->spec->instances[root]);
    json_t *replicas = json_array();
    (void)json_object_set_new(plan, "replicas", replicas);
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *one = &cluster->spec->instances[i];
        if (!one->name[0] || hf_spec_is_group(one) ||
            (i != root && one->copies.follows != root + 1))
            continue;
        if (replicated && !can_run(cluster, member) && can_run(cluster, one->name)) {
            if (member[0] && !hf_json_contains(replicas, member))
                hf_ship_add(replicas, "%s", member);
            member = one->name;
        }
        if (strcmp(one->name, member) != 0 && !hf_json_contains(replicas, one->name))
            hf_ship_add(replicas, "%s", one->name);
    }
    hf_ship_set_text(plan, "primary", member);
    if (!member[0] && !replicated)
        return hf_backup_fail(cluster->verb,
                              "%s has no primary; choose one with `holdfast promote`", name);
    return can_run(cluster, member)
               ? HF_EXIT_OK
               : hf_backup_fail(cluster->verb, "no node that can run %s is in service",
                                member[0] ? member : name);
}

/* Whether the configuration would be accepted with the new version. */
static int try_version(struct hf_backup_cluster *cluster, const char *name, const json_t *wanted)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    json_auto_t *reply = NULL;
    hf_strbuf_init(&text);
    if (!hf_order_set_version(cluster->spec, hf_spec_find_instance(cluster->spec, name), wanted))
        return HF_EXIT_OK;
    if (hf_config_write(cluster->spec, &text) < 0)
        return hf_backup_fail(cluster->verb, "out of memory");
    int code = hf_answer_get(
        json_pack("{s:s, s:s, s:b}", "verb", "apply", "text", text.data, "dry_run", true), &reply);
    return code == HF_EXIT_OK ? hf_backup_open(cluster) : code;
}

/* On shared disks, a standby's configured primary has the role of a replica, and leads. */
static bool is_standby(const json_t *status)
{
    const json_t *copy = json_object_get(status, "copy");
    return hf_json_bool(copy, "standby") ||
           (!json_object_get(status, "members") && hf_json_is(copy, "role", "copy") &&
            hf_json_is(copy, "leader", hf_json_text(status, "name")));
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
    if (spec->copies.site[0] && is_standby(hf_backup_status(cluster, name)))
        return hf_backup_fail(cluster->verb,
                              "%s is a standby of the other site; run the command there, or first "
                              "run `holdfast promote %s`",
                              name, name);
    if (hf_json_bool(hf_backup_status(cluster, name), "maintenance") ||
        hf_json_bool(json_object_get(cluster->status, "cluster"), "maintenance"))
        return hf_backup_fail(cluster->verb, "%s is in maintenance mode; turn that off first",
                              name);
    return HF_EXIT_OK;
}

static const char *member_at(const json_t *plan, size_t n)
{
    return n ? text_at(json_object_get(plan, "replicas"), n - 1) : hf_json_text(plan, "primary");
}

static bool is_online(const struct hf_backup_cluster *cluster, const char *member)
{
    return hf_json_is(hf_backup_status(cluster, member), "phase", "online");
}

/* Sets "keeper" in the request if one replica can keep the old data, while the others suffice for
 * `required`. The cluster chooses it, so each must have the space. */
static int check_nodes(struct hf_backup_cluster *cluster, const json_t *plan, bool measure)
{
    json_t *request = json_object_get(plan, "request");
    unsigned online = 0;
    bool fit = true, warned = false;
    int code = HF_EXIT_OK;
    for (size_t n = 0; code == HF_EXIT_OK && member_at(plan, n); n++) {
        const char *member = member_at(plan, n);
        bool counts = n && is_online(cluster, member) && !spec_of(cluster, member)->copies.delay_ms;
        json_auto_t *nodes = nodes_of(cluster, member);
        json_auto_t *output = json_object();
        json_auto_t *asked =
            json_pack("{s:b, s:b}", "operations", true, "measure", measure && counts);
        (void)json_object_update(asked, request);
        const struct hf_backup_step step = {
            "installed", hf_json_text(plan, "name"), member, nodes, asked, false};
        code = hf_backup_run(cluster, &step, output);
        warned = warned || json_array_append(json_object_get(plan, "warnings"),
                                             json_object_get(output, "warning")) == 0;
        online += counts;
        fit &= !counts || hf_json_bool(output, "fits");
    }
    unsigned required = spec_of(cluster, hf_json_text(plan, "name"))->copies.required;
    if (measure)
        (void)json_object_set(request, "keeper", json_boolean(fit && online > required));
    return code;
}

static void take_output(json_t *plan, json_t *output)
{
    json_t *warnings = json_object_get(plan, "warnings");
    if (warnings) {
        (void)json_array_extend(warnings, json_object_get(output, "warnings"));
        (void)json_object_del(output, "warnings");
    }
    (void)json_object_del(output, "name"); /* callers have borrowed the plan's name */
    (void)json_object_update(plan, output);
}

static void find_current(json_t *plan)
{
    (void)json_object_update_new(
        plan, json_pack("{s:b, s:[], s:o}", "current", true, "replicas", "summary",
                        json_sprintf("already at version %d", (int)hf_json_int(plan, "version"))));
}

/* The data from before the upgrade can be on any member. A backup is the last resort. */
static int check_rollback(struct hf_backup_cluster *cluster, json_t *plan)
{
    json_t *request = json_object_get(plan, "request");
    json_auto_t *best = NULL;
    for (size_t n = 0; member_at(plan, n); n++) {
        const char *member = member_at(plan, n);
        const char *owner = hf_json_text(hf_backup_status(cluster, member), "owner");
        json_auto_t *nodes = hf_spec_is_member(spec_of(cluster, member)) ? nodes_of(cluster, member)
                             : is_online(cluster, member)                ? json_pack("[s]", owner)
                                                                         : NULL;
        json_auto_t *output = json_pack("{s:s}", "source", member);
        const struct hf_backup_step step = {
            "check", hf_json_text(plan, "name"), member, nodes, request, n > 0};
        int code = json_array_size(nodes) ? hf_backup_run(cluster, &step, output) : HF_EXIT_OK;
        if (code != HF_EXIT_OK && !n)
            return code;
        if (!n && !json_array_size(nodes))
            return HF_EXIT_OK; /* its disks are not mounted */
        if (!n || (!hf_json_bool(best, "rolled_back") &&
                   strcmp(hf_json_text(output, "kept"), hf_json_text(best, "kept")) > 0)) {
            json_decref(best);
            best = json_incref(output);
        }
    }
    take_output(plan, best);
    if (hf_json_bool(best, "rolled_back")) {
        find_current(plan);
        return HF_EXIT_OK;
    }
    if (!json_object_get(best, "kept") && !json_object_get(best, "target_ms"))
        return hf_backup_fail(
            cluster->verb,
            "no available member of %s has a directory *.before-upgrade-* with the data from "
            "before an upgrade; restore a backup instead",
            hf_json_text(plan, "name"));
    if (!json_object_get(best, "kept")) {
        (void)json_object_del(plan, "source");
        (void)json_object_update_new(request, json_pack("{s:s, s:O}", "mark", "time", "target_ms",
                                                        json_object_get(best, "target_ms")));
    }
    (void)json_object_update_existing(request, best);
    return check_nodes(cluster, plan, false);
}

static int check_upgrade(struct hf_backup_cluster *cluster, json_t *plan)
{
    json_t *request = json_object_get(plan, "request");
    if (hf_json_int(plan, "version") == hf_json_int(plan, "previous_version")) {
        find_current(plan);
        return HF_EXIT_OK;
    }
    for (const char *const *key = HF_ARGV("mode", "way_back", "libraries", "module"); *key; key++)
        (void)json_object_set(request, *key, json_object_get(plan, *key));
    int code = check_nodes(cluster, plan, false);
    (void)json_object_del(request, "module");
    return code;
}

int hf_backup_check(struct hf_backup_cluster *cluster, json_t *plan)
{
    const char *name = hf_json_text(plan, "name");
    json_t *request = json_object_get(plan, "request");
    bool upgrades = is_action(plan, "upgrade");
    int code = check_instance(cluster, name);
    if (code == HF_EXIT_OK)
        code = hf_backup_find_members(cluster, plan);
    if (code == HF_EXIT_OK && json_object_get(request, "series")) {
        code = hf_rolling_check(cluster, plan);
        return code == HF_EXIT_OK ? try_version(cluster, name, request) : code;
    }
    if (code == HF_EXIT_OK)
        code = check_nodes(cluster, plan, upgrades && !hf_json_bool(request, "copy"));
    if (code == HF_EXIT_OK)
        code = try_version(cluster, name, request);
    bool online = hf_json_is(hf_backup_primary(cluster, name), "phase", "online");
    (void)json_object_set(plan, "checked", json_boolean(online));
    if (code != HF_EXIT_OK || is_action(plan, "rollback"))
        return code == HF_EXIT_OK ? check_rollback(cluster, plan) : code;
    if (!online)
        return HF_EXIT_OK;
    hf_backup_say(cluster, name, "checking the database");
    struct hf_backup_step step = {.word = "flush", .instance = name, .quiet = true};
    if (upgrades && spec_of(cluster, name)->ship == HF_SHIP_FOLDER &&
        !hf_json_bool(request, "keeper"))
        (void)json_object_set(
            request, "flushed",
            json_boolean(hf_backup_on_primary(cluster, step, NULL) == HF_EXIT_OK));
    json_auto_t *output = json_object();
    code = hf_backup_on_primary(
        cluster, (struct hf_backup_step){.word = "check", .instance = name, .request = request},
        output);
    take_output(plan, output);
    return code == HF_EXIT_OK && upgrades ? check_upgrade(cluster, plan) : code;
}
