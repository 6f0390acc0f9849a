/* backup.c - holdfast backup: takes base backups, and lists the recoverable time ranges. */
#include "cli/backup/backup.h"

#include <unistd.h>

#include "cli/operation/operation.h"
#include "cli/output/time_text.h"
#include "cli/verbs.h"

/* While a node runs an older version, this command drives the two jobs itself. */
static int take(struct hf_backup_cluster *cluster, const char *name)
{
    struct hf_following following = {.verb = cluster->verb, .quiet = cluster->options->json};
    int code = hf_operation_repeats(&following, "backup", name, false)
                   ? HF_EXIT_OK
                   : hf_operation_start(
                         &following, json_pack("{s:s, s:s}", "kind", "backup", "instance", name));
    if (code == HF_EXIT_OK)
        code = hf_operation_follow(&following);
    json_decref(following.operation);
    if (code != HF_OPERATIONS_UNSUPPORTED)
        return code;
    json_auto_t *request = json_pack("{s:b}", "now", true);
    struct hf_backup_step step = {.word = "tidy", .instance = name, .request = request};
    hf_backup_say(cluster, name, "taking a base backup");
    code = hf_backup_on_primary(cluster, step, NULL);
    step.word = "flush";
    return code == HF_EXIT_OK ? hf_backup_on_primary(cluster, step, NULL) : code;
}

static bool is_external(const json_t *order, const char *name)
{
    return hf_json_is(json_object_get(json_object_get(order, "archived"), name), "way",
                      "commands") &&
           hf_json_text(order, "unpack")[0];
}

static int check(struct hf_backup_cluster *cluster, const json_t *order, const char *name,
                 bool take_over)
{
    if (!json_object_get(json_object_get(order, "archived"), name))
        return hf_backup_fail(cluster->verb, "%s is not an instance with `backup` in cluster.yaml",
                              name);
    if (is_external(order, name) && !take_over)
        return hf_backup_fail(cluster->verb,
                              "backup.unpack is set, so use your backup tool to back up %s", name);
    int code = hf_backup_open(cluster);
    if (code != HF_EXIT_OK)
        return code;
    if (hf_json_bool(json_object_get(hf_backup_status(cluster, name), "copy"), "standby"))
        return hf_backup_fail(cluster->verb,
                              "cannot back up %s, because it is a standby; run the command at the "
                              "other site",
                              name);
    if (!hf_json_is(hf_backup_primary(cluster, name), "phase", "online"))
        return hf_backup_fail(cluster->verb,
                              "cannot back up %s, because it has no primary that is online", name);
    return HF_EXIT_OK;
}

/* newer: the result of hf_take_over_check, or NULL without --take-over. */
static int back_up(struct hf_backup_cluster *cluster, const json_t *order, const char *name,
                   const json_t *newer, json_t *ret, struct hf_strbuf *out)
{
    bool dry_run = cluster->options->dry_run;
    int code = check(cluster, order, name, newer != NULL);
    if (code == HF_EXIT_OK && newer && !dry_run)
        code = hf_take_over(cluster, name, json_object_get(newer, name) != NULL, ret);
    if (code != HF_EXIT_OK)
        return code;
    if (newer && dry_run)
        hf_strbuf_addf(out, "%s/%s would belong to this cluster\n", hf_json_text(order, "home"),
                       name);
    else if (newer) /* now, because a later failure suppresses the report */
        hf_backup_say(
            cluster, name,
            hf_ship_path("%s/%s now belongs to this cluster", hf_json_text(order, "home"), name)
                .text);
    if (is_external(order, name))
        return HF_EXIT_OK;
    hf_strbuf_addf(out, "%s %s backed up to %s/%s\n", name, dry_run ? "would be" : "was",
                   hf_json_text(order, "home"), name);
    return dry_run ? HF_EXIT_OK : take(cluster, name);
}

static void show(const json_t *instance, bool remote, struct hf_strbuf *out)
{
    const char *intact = remote ? "file names and sizes are correct" : "no damage found";
    const json_t *ranges = json_object_get(instance, "ranges");
    hf_strbuf_addf(out, "%s\n  base backups: %d\n", hf_json_text(instance, "name"),
                   (int)hf_json_int(instance, "bases"));
    if (hf_json_text(instance, "replica")[0])
        hf_strbuf_addf(out, "  newest:       taken on the replica %s\n",
                       hf_json_text(instance, "replica"));
    else if (hf_json_text(instance, "replica_fault")[0])
        hf_strbuf_addf(out, "  newest:       taken on the primary instead of %s\n",
                       hf_json_text(instance, "replica_fault"));
    if (hf_json_text(instance, "corrupt")[0])
        hf_strbuf_addf(
            out, "  warning:      the database and its newest backup have corrupt pages in %s\n",
            hf_json_text(instance, "corrupt"));
    const json_t *older = json_object_get(instance, "unauthenticated");
    if (json_array_size(older))
        hf_strbuf_addf(out, "  warning:      unauthenticated base backups: %zu, the newest is %s\n",
                       json_array_size(older),
                       json_string_value(json_array_get(older, json_array_size(older) - 1)));
    if (hf_json_int(instance, "refused"))
        hf_strbuf_addf(out,
                       "  warning:      files that failed authentication and are ignored: %d\n",
                       (int)hf_json_int(instance, "refused"));
    const char *lacks_keys = hf_json_text(instance, "lacks_keys");
    if (lacks_keys[0])
        hf_strbuf_addf(out, "  warning:      a base backup has no keys: %s\n", lacks_keys);
    for (size_t n = 0; n < json_array_size(ranges); n++)
        hf_strbuf_addf(out, "  %s  %s to %s\n", lacks_keys[0] ? "needs keys: " : "recoverable:",
                       hf_time_zoned(hf_json_int(json_array_get(ranges, n), "from_ms")).text,
                       hf_time_zoned(hf_json_int(json_array_get(ranges, n), "to_ms")).text);
    if (!json_array_size(ranges))
        hf_strbuf_addf(out, "  recoverable:  %s\n",
                       hf_json_is(instance, "way", "commands")
                           ? "restore points only; see `holdfast restore-points`"
                           : "nothing");
    if (hf_json_int(instance, "verified_ms"))
        hf_strbuf_addf(out, "  verified:     %s, %s\n",
                       hf_time_zoned(hf_json_int(instance, "verified_ms")).text,
                       hf_json_bool(instance, "verified_ok")
                           ? intact
                           : "files are damaged; see `holdfast status`");
    else
        hf_strbuf_add(out, "  verified:     never\n");
    if (hf_json_int(instance, "tested_ms"))
        hf_strbuf_addf(out, "  restore test: passed at %s, with %s base backup\n",
                       hf_time_zoned(hf_json_int(instance, "tested_ms")).text,
                       hf_json_bool(instance, "tested_newest") ? "the newest" : "an earlier");
    else
        hf_strbuf_add(out, "  restore test: never\n");
}

static int list(const char *verb, const json_t *order, const char *name, json_t *instances,
                struct hf_strbuf *out)
{
    struct hf_ship ship;
    hf_ship_init(&ship, order);
    json_t *instance = hf_range_list(&ship, name);
    if (!instance)
        return hf_backup_fail(verb, "%s", ship.error.text);
    show(instance, hf_ship_is_remote(ship.home), out);
    (void)json_array_append_new(instances, instance);
    return HF_EXIT_OK;
}

int verb_backup(int argc, char **argv)
{
    struct hf_options options;
    json_auto_t *order = NULL;
    bool take_over = false;
    const struct hf_own_option own_options[] = {{"take-over", &take_over, NULL}, {0}};
    int code = hf_options_parse_own(argc, argv,
                                    HF_OPTION_JSON | HF_OPTION_DRY_RUN | HF_OPTION_LIST |
                                        HF_OPTION_FILE | HF_OPTION_YES,
                                    own_options, 0, 1, "", &options);
    if (code == HF_EXIT_OK && take_over && options.list)
        code = hf_answer_usage(argv[0], "--take-over cannot be combined with --list");
    if (code == HF_EXIT_OK && options.file && !options.list)
        code = hf_answer_usage(argv[0], "--file requires --list");
    if (code == HF_EXIT_OK)
        code = hf_backup_need_root(argv[0]);
    if (code == HF_EXIT_OK)
        code = hf_backup_cluster_order(argv[0], options.file, &order);
    if (code != HF_EXIT_OK)
        return code;
    struct hf_backup_cluster HF_BACKUP_CLEANUP cluster = {.verb = argv[0], .options = &options};
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    json_auto_t *names = options.argument_count
                             ? json_pack("[o]", hf_ship_string(options.arguments[0]))
                             : hf_backup_names(order);
    json_auto_t *report = json_pack("{s:[]}", "instances");
    if (!json_array_size(names))
        return hf_backup_fail(argv[0], "no instance has backups; set `backup` in cluster.yaml");
    json_auto_t *newer = take_over ? json_object() : NULL;
    for (size_t n = 0; take_over && code == HF_EXIT_OK && n < json_array_size(names); n++)
        code = check(&cluster, order, json_string_value(json_array_get(names, n)), true);
    if (take_over && code == HF_EXIT_OK)
        code = hf_take_over_check(&cluster, names, newer, &out);
    if (code != HF_EXIT_OK)
        return code;
    for (size_t n = 0; n < json_array_size(names); n++) { /* one failure must not stop the others */
        const char *name = json_string_value(json_array_get(names, n));
        json_auto_t *trust = json_object();
        int own = options.list ? HF_EXIT_OK : back_up(&cluster, order, name, newer, trust, &out);
        hf_repo_refresh();
        if (own == HF_EXIT_OK)
            own = list(argv[0], order, name, json_object_get(report, "instances"), &out);
        json_t *instance = hf_json_named(json_object_get(report, "instances"), name);
        (void)json_object_set(instance, "newer_ms", json_object_get(newer, name));
        (void)json_object_update_missing(instance, trust);
        code = code == HF_EXIT_OK ? own : code;
    }
    return code == HF_EXIT_OK ? hf_backup_print(&options, !options.list, report, &out) : code;
}
