/*
 * replace.c - an in-place restore, an upgrade or a rollback: checks it, asks for confirmation, and
 * reports the operation that does it.
 *
 * A command that repeats an interrupted one reports that operation ("resumed") and starts no other.
 */
#include <stdlib.h>

#include "base/child.h"
#include "cli/backup/backup.h"
#include "cli/control_client.h"
#include "cli/operation/operation.h"
#include "cli/output/time_text.h"
#include "core/codec.h"

static const char *text_at(const json_t *list, size_t n)
{
    return json_string_value(json_array_get(list, n));
}

static bool is_action(const json_t *plan, const char *action)
{
    return hf_json_is(json_object_get(plan, "request"), "action", action);
}

/* Consumes the warning. Several members report the same ones. */
static void add_warning(json_t *plan, json_t *warning)
{
    json_t *all = json_object_get(plan, "warnings");
    for (size_t n = json_array_size(all); n-- > 0;)
        if (json_equal(json_array_get(all, n), warning))
            (void)json_array_remove(all, n);
    (void)json_array_append_new(all, warning);
}

static void warn(json_t *plan, const char *code, json_t *text)
{
    add_warning(plan, json_pack("{s:s, s:o}", "code", code, "text", text));
}

static bool was_skipped(const json_t *operation, const char *step)
{
    return hf_json_is(hf_json_named(json_object_get(operation, "steps"), step), "state", "skipped");
}

/* A step's error in parentheses, or "". */
static struct hf_ship_path cause_of(const json_t *operation, const char *step)
{
    json_t *outputs = json_object_get(operation, "outputs");
    for (void *at = json_object_iter(outputs); at; at = json_object_iter_next(outputs, at))
        if (hf_json_is(json_object_iter_value(at), "failed_step", step))
            return hf_ship_path(" (%s)", hf_json_text(json_object_iter_value(at), "fault"));
    return (struct hf_ship_path){""};
}

static void take_output(json_t *plan, const json_t *output)
{
    json_auto_t *rest = json_deep_copy(output);
    const json_t *warnings = json_object_get(output, "warnings");
    for (size_t n = 0; n < json_array_size(warnings); n++)
        add_warning(plan, json_incref(json_array_get(warnings, n)));
    for (const char *const *key = HF_ARGV("name", "warnings", "fault", "failed_step", "complete");
         *key; key++)
        (void)json_object_del(rest, *key);
    (void)json_object_update(plan, rest);
}

/* The primary's output comes last, so that its previous data is named if it has kept any. */
static void take_result(const struct hf_backup_cluster *cluster, json_t *plan,
                        const json_t *operation)
{
    const json_t *outputs = json_object_get(operation, "outputs");
    const json_t *replicas = json_object_get(plan, "replicas");
    for (size_t n = 0; n < json_array_size(replicas); n++) {
        const char *replica = text_at(replicas, n);
        const json_t *output = json_object_get(outputs, replica);
        if (json_object_get(output, "fault") &&
            !was_skipped(operation, hf_json_text(output, "failed_step")))
            hf_backup_say(
                cluster, replica,
                hf_ship_path("needed a full copy: %s", hf_json_text(output, "fault")).text);
        else
            take_output(plan, output);
    }
    take_output(plan, json_object_get(outputs, hf_json_text(plan, "primary")));
    for (size_t n = 0; n <= json_array_size(replicas); n++) {
        const char *member = n ? text_at(replicas, n - 1) : hf_json_text(plan, "primary");
        if (was_skipped(operation, "rebuild") &&
            !hf_json_is(hf_backup_status(cluster, member), "phase", "online"))
            warn(plan, "replica-pending",
                 json_sprintf("%s is not rebuilt yet; see `holdfast why %s`", member, member));
    }
    if (was_skipped(operation, "analyze"))
        warn(plan, "not-analyzed",
             json_sprintf("planner statistics are missing; run ANALYZE%s",
                          cause_of(operation, "analyze").text));
    if (was_skipped(operation, "backup") || was_skipped(operation, "archive"))
        warn(plan, "backup-pending",
             json_sprintf(
                 "the new data has no base backup; take one now%s",
                 cause_of(operation, was_skipped(operation, "archive") ? "archive" : "backup")
                     .text));
    const char *name = hf_json_text(plan, "name");
    uint16_t i = hf_spec_find_instance(cluster->spec, name);
    if (i != HF_INSTANCE_NONE && cluster->spec->instances[i].copies.site[0])
        warn(plan, "site-pending",
             json_sprintf("the other site still has the previous data; if its members retain "
                          "that data and you no longer need it, run there: holdfast rebuild %s",
                          name));
    (void)json_object_set(plan, "operation", json_object_get(operation, "id"));
}

static json_t *names_of(const json_t *plans, const char *key)
{
    struct hf_strbuf HF_STRBUF_CLEANUP names;
    hf_strbuf_init(&names);
    for (size_t p = 0; p < json_array_size(plans); p++) {
        const json_t *plan = json_array_get(plans, p);
        hf_strbuf_addf(&names, "%s%s", p ? "," : "",
                       hf_json_text(plan, json_object_get(plan, key) ? key : "name"));
    }
    return json_string(names.data);
}

/* Identifies the instances of a command within the small space for an operation's arguments. */
static json_t *digest_of(const json_t *plans)
{
    json_auto_t *names = names_of(plans, "name");
    return json_integer(hf_crc32c(json_string_value(names), json_string_length(names)));
}

static bool repeats(struct hf_following *following, const json_t *plans)
{
    const json_t *plan = json_array_get(plans, 0);
    const json_t *request = json_object_get(plan, "request");
    json_auto_t *digest = digest_of(plans);
    if (!hf_operation_repeats(following, hf_json_text(request, "action"),
                              hf_json_text(plan, "name"), true))
        return false;
    const json_t *arguments = json_object_get(following->operation, "arguments");
    if (!json_equal(digest, json_object_get(arguments, "only")))
        return false;
    if (is_action(plan, "restore"))
        return hf_json_is(arguments, "mark", hf_json_text(request, "mark")) &&
               hf_json_is(arguments, "from_base", hf_json_text(request, "from_base")) &&
               hf_json_int(arguments, "target_ms") == hf_json_int(request, "target_ms");
    return is_action(plan, "rollback") ||
           (hf_json_int(arguments, "version") == hf_json_int(request, "version") &&
            strcmp(hf_json_text(arguments, "series"), hf_json_text(request, "series")) == 0);
}

static int start(struct hf_following *following, const json_t *plans)
{
    json_auto_t *arguments = json_copy(json_object_get(json_array_get(plans, 0), "request"));
    (void)json_object_set_new(arguments, "only", digest_of(plans));
    /* For running primaries, the confirmation has announced no loss. */
    bool served = is_action(json_array_get(plans, 0), "restore");
    for (size_t p = 0; p < json_array_size(plans); p++)
        served &= hf_json_bool(json_array_get(plans, p), "checked");
    if (served)
        (void)json_object_set_new(arguments, "served", json_true());
    char *text = json_dumps(arguments, JSON_COMPACT);
    int code = hf_operation_start(following, json_pack("{s:s, s:o, s:s?}", "kind",
                                                       hf_json_text(arguments, "action"), "only",
                                                       names_of(plans, "source"), "text", text));
    free(text);
    if (code != HF_OPERATIONS_UNSUPPORTED)
        return code;
    return hf_backup_fail(following->verb, "some nodes run an older version of Holdfast; finish "
                                           "that upgrade first. Nothing was changed");
}

/* A cluster that restores another's backups takes over the trust of that cluster's clients. */
static void inherit_trust(struct hf_backup_cluster *cluster, const json_t *plans)
{
    json_auto_t *nodes =
        json_pack("[s]", hf_json_text(json_object_get(cluster->status, "self"), "name"));
    json_auto_t *request = json_object();
    json_auto_t *found = json_object();
    json_t *plan = NULL;
    for (size_t p = 0; p < json_array_size(plans) && !hf_json_bool(found, "rebuilt"); p++) {
        plan = json_array_get(plans, p);
        const struct hf_backup_step step = {.word = "trust",
                                            .instance = hf_json_text(plan, "name"),
                                            .member = hf_json_text(plan, "primary"),
                                            .nodes = nodes,
                                            .request = request,
                                            .quiet = true};
        (void)hf_backup_run(cluster, &step, found);
    }
    hf_take_over_report_trust(found, plan);
}

/* Someone may have stopped the instance before repeating the command. */
static int ensure_online(const struct hf_backup_cluster *cluster, const json_t *plan)
{
    const json_t *primary = hf_backup_primary(cluster, hf_json_text(plan, "name"));
    json_auto_t *reply = NULL;
    struct hf_error error = {0};
    if (!hf_json_bool(plan, "resumed") || hf_json_is(primary, "phase", "online"))
        return HF_EXIT_OK;
    json_auto_t *request =
        json_pack("{s:s, s:s, s:b}", "verb", "online", "instance",
                  hf_json_text(primary ? primary : plan, "name"), "follow", true);
    int r = hf_control_stream(request, -1, NULL, NULL, &reply, &error);
    if (r != 0)
        return hf_answer_failed(r, &error);
    return hf_json_bool(reply, "ok") ? HF_EXIT_OK : hf_answer_refused(reply);
}

/* The settings that an operation can change, for a comparison. */
static json_t *programs_of(const struct hf_backup_cluster *cluster, const json_t *plans)
{
    json_t *all = json_array();
    for (size_t p = 0; p < json_array_size(plans); p++) {
        uint16_t i =
            hf_spec_find_instance(cluster->spec, hf_json_text(json_array_get(plans, p), "name"));
        if (i != HF_INSTANCE_NONE)
            hf_ship_add(all, "%u %s", cluster->spec->instances[i].engine.version,
                        cluster->spec->instances[i].engine.bindir);
    }
    return all;
}

static int await_result(struct hf_backup_cluster *cluster, struct hf_following *following,
                        const json_t *plans)
{
    json_auto_t *before = programs_of(cluster, plans);
    int code = hf_operation_follow(following);
    if (code == HF_EXIT_OK)
        code = hf_backup_open(cluster);
    for (size_t p = 0; code == HF_EXIT_OK && p < json_array_size(plans); p++) {
        if (hf_json_is(json_array_get(plans, p), "mode", "rolling")) /* it has a new primary */
            (void)hf_backup_find_members(cluster, json_array_get(plans, p));
        take_result(cluster, json_array_get(plans, p), following->operation);
        code = ensure_online(cluster, json_array_get(plans, p));
    }
    json_auto_t *after = code == HF_EXIT_OK ? programs_of(cluster, plans) : NULL;
    if (after && !json_equal(before, after))
        hf_backup_say(
            cluster, hf_json_text(json_array_get(plans, 0), "name"),
            "engine.version or engine.bindir has changed; update your own copy of cluster.yaml");
    return code;
}

static void show_plan(const json_t *plan, struct hf_strbuf *out)
{
    const json_t *replicas = json_object_get(plan, "replicas");
    const char *primary = hf_json_text(plan, "primary");
    if (hf_json_bool(plan, "current") || hf_json_bool(plan, "resumed"))
        return;
    if (hf_json_is(plan, "mode", "rolling")) {
        hf_rolling_show(plan, out);
        return;
    }
    if (!hf_json_is(plan, "mode", "link"))
        hf_strbuf_addf(out, "  stop %s, and keep its current data next to the new data\n", primary);
    else
        hf_strbuf_addf(out,
                       "  stop %s, and link its files into the new version; a rollback uses %s\n",
                       primary,
                       hf_json_is(plan, "way_back", "replica") ? "the data that one replica keeps"
                                                               : "the backup");
    if (hf_json_is(plan, "mode", "copy"))
        hf_strbuf_add(out, "  copy all files while it is stopped\n");
    if (is_action(plan, "rollback") && json_object_get(plan, "target_ms"))
        hf_strbuf_addf(out, "  restore the backup as of %s\n",
                       hf_time_zoned(hf_json_int(plan, "target_ms")).text);
    for (size_t n = 0; n < json_array_size(replicas); n++)
        hf_strbuf_addf(out, "  replace the data of %s\n", text_at(replicas, n));
    if (!hf_json_bool(plan, "checked"))
        hf_strbuf_add(out, "  the instance is not online, so its data is not checked yet\n");
}

static void show(const json_t *plans, bool done, struct hf_strbuf *out)
{
    for (size_t p = 0; p < json_array_size(plans); p++) {
        const json_t *plan = json_array_get(plans, p);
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
        if (hf_json_bool(plan, "trust_inherited"))
            hf_strbuf_add(out, "  " HF_TRUST_INHERITED "\n");
        if (!done) {
            show_plan(plan, out);
            hf_backup_show_loss(plan, out);
        } else {
            hf_backup_show_unproved(plan, out);
        }
        for (size_t n = 0; n < json_array_size(warnings); n++)
            hf_strbuf_addf(out, "  warning: %s\n",
                           hf_json_text(json_array_get(warnings, n), "text"));
    }
}

static int confirm(const struct hf_backup_cluster *cluster, const json_t *plans)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    show(plans, false, &text);
    return hf_backup_confirm(cluster, text.data);
}

static int check(struct hf_backup_cluster *cluster, json_t *plan, bool resumed)
{
    (void)json_object_update_missing_new(plan, json_pack("{s:[]}", "warnings"));
    if (!resumed) {
        int code = hf_backup_check(cluster, plan);
        if (code == HF_EXIT_OK && !hf_json_is(plan, "mode", "rolling"))
            hf_backup_find_loss(cluster, plan);
        return code;
    }
    (void)json_object_update_new(
        plan, json_pack("{s:b, s:b, s:o}", "resumed", true, "checked", true, "summary",
                        json_sprintf("finish the interrupted %s",
                                     hf_json_text(json_object_get(plan, "request"), "action"))));
    (void)hf_backup_find_members(cluster, plan);
    return HF_EXIT_OK;
}

int hf_backup_replace(struct hf_backup_cluster *cluster, json_t *report)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    struct hf_following following = {.verb = cluster->verb, .quiet = cluster->options->json};
    const json_t *plans = json_object_get(report, "instances");
    const json_t *first = json_array_get(plans, 0);
    bool resumed = repeats(&following, plans);
    int code = HF_EXIT_OK;
    hf_strbuf_init(&out);
    for (size_t p = 0; code == HF_EXIT_OK && p < json_array_size(plans); p++)
        code = check(cluster, json_array_get(plans, p), resumed);
    bool needed = !hf_json_bool(first, "current");
    bool acts = needed && !cluster->options->dry_run;
    if (code == HF_EXIT_OK && acts)
        code = confirm(cluster, plans);
    if (code == HF_EXIT_OK && acts && is_action(first, "restore"))
        inherit_trust(cluster, plans);
    if (code == HF_EXIT_OK && acts && !resumed)
        code = start(&following, plans);
    if (code == HF_EXIT_OK && acts)
        code = await_result(cluster, &following, plans);
    json_decref(following.operation);
    if (code != HF_EXIT_OK)
        return code;
    show(plans, acts, &out);
    if (cluster->options->dry_run)
        hf_strbuf_add(&out, "dry run: nothing was changed.\n");
    for (size_t p = 0; p < json_array_size(plans); p++)
        for (const char *const *key =
                 HF_ARGV("request", "current", "done", "layout", "answers", "source", "kept",
                         "rolled_back", "libraries", "offline");
             *key; key++)
            (void)json_object_del(json_array_get(plans, p), *key);
    return hf_backup_print(cluster->options, needed, report, &out);
}
