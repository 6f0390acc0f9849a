/* restore.c - holdfast restore: into a separate directory, which needs no cluster, or in place. */
#include <ctype.h>
#include <getopt.h>
#include <stdlib.h>
#include <strings.h>

#include "base/clock.h"
#include "cli/backup/backup.h"
#include "cli/operation/operation.h"
#include "cli/output/time_text.h"
#include "cli/show/marks.h"
#include "cli/time_parse.h"
#include "cli/verbs.h"
#include "daemon/words/orders.h"

#define VERB "restore"
#define EXAMPLE "'2026-12-28 14:03:07+01'"
#define MARK_PREFIX "mark:"
#define END_OF_ARCHIVE "@latest"

static const struct option known[] = {{"to", required_argument, NULL, 't'},
                                      {"into", required_argument, NULL, 'i'},
                                      {"file", required_argument, NULL, 'f'},
                                      {"only", required_argument, NULL, 'o'},
                                      {"query", required_argument, NULL, 'q'},
                                      {"port", required_argument, NULL, 'p'},
                                      {"json", no_argument, NULL, 'j'},
                                      {"in-place", no_argument, NULL, 'P'},
                                      {"lift-required", no_argument, NULL, 'L'},
                                      {"dry-run", no_argument, NULL, 'n'},
                                      {"yes", no_argument, NULL, 'y'},
                                      {"base", required_argument, NULL, 'b'},
                                      {0}};

static json_t *trimmed(const char *text)
{
    text += strspn(text, " \t\r\n");
    size_t length = strlen(text);
    while (length && isspace((unsigned char)text[length - 1]))
        length--;
    return json_stringn(text, length);
}

static int take_value(int option, char *text, json_t *given)
{
    char *end = NULL;
    long port = strtol(text, &end, 10);
    json_auto_t *value = json_string(text);
    if (!value || !text[0])
        return hf_answer_usage(VERB, "an option value is empty or not valid UTF-8");
    if (option == 'p' && (*end || port < 1024 || port > 65000))
        return hf_answer_usage(VERB, "--port must be a number from 1024 to 65000, not '%s'", text);
    if (option == 'p')
        hf_ship_set_number(given, "port", (uint64_t)port);
    else if (option == 'q')
        (void)json_array_append(json_object_get(given, "queries"), value);
    else if (option == 't')
        (void)json_object_set_new(given, "mark", trimmed(text));
    else if (option == 'b')
        (void)json_object_set_new(given, "from_base", trimmed(text));
    else if (option == 'o')
        (void)json_object_set_new(given, "only", json_array());
    else
        (void)json_object_set(given, option == 'i' ? "into" : "file", value);
    while (option == 'o' && text)
        (void)json_array_append_new(json_object_get(given, "only"), trimmed(strsep(&text, ",")));
    return HF_EXIT_OK;
}

static int check_combination(const json_t *given)
{
    bool in_place = hf_json_bool(given, "in-place");
    if (!json_object_get(given, "mark") || in_place == (json_object_get(given, "into") != NULL))
        return hf_answer_usage(
            VERB, "--to TARGET and either --into DIRECTORY or --in-place are required");
    if (in_place && (json_object_get(given, "file") || json_object_get(given, "port") ||
                     json_array_size(json_object_get(given, "queries"))))
        return hf_answer_usage(VERB, "--file, --port and --query require --into");
    if (json_object_get(given, "from_base") &&
        (json_array_size(json_object_get(given, "only")) != 1 ||
         !hf_mark_name_is(hf_json_text(given, "from_base"))))
        return hf_answer_usage(VERB, "--base requires one INSTANCE, and the name of a directory in "
                                     "its `base`, such as 20261228-131500Z");
    if (!in_place && hf_json_bool(given, "lift-required"))
        return hf_answer_usage(VERB, "--lift-required requires --in-place");
    return HF_EXIT_OK;
}

static int parse(int argc, char **argv, json_t *given)
{
    int code = HF_EXIT_OK;
    opterr = optind = 0;
    while (code == HF_EXIT_OK) {
        int index = -1;
        int option = getopt_long(argc, argv, ":y", known, &index);
        if (option == -1)
            break;
        if (option == ':')
            code = hf_answer_usage(VERB, "%s requires a value", argv[optind - 1]);
        else if (option == '?')
            code = hf_answer_usage(VERB, "unknown option '%s'", argv[optind - 1]);
        else if (optarg)
            code = take_value(option, optarg, given);
        else
            (void)json_object_set(given, index < 0 ? "yes" : known[index].name, json_true());
    }
    if (code == HF_EXIT_OK && optind < argc && !json_object_get(given, "only"))
        code = take_value('o', argv[optind++], given);
    if (code == HF_EXIT_OK && optind < argc)
        return hf_answer_usage(VERB, "unexpected argument '%s'", argv[optind]);
    return code == HF_EXIT_OK ? check_combination(given) : code;
}

static int take_time(json_t *order)
{
    int64_t time_ms = 0;
    const char *text = hf_json_text(order, "mark");
    int64_t now_ms = (int64_t)hf_wall_ms();
    struct hf_error error;
    if (hf_time_parse(text, now_ms, 0, &time_ms, &error) < 0)
        return hf_answer_usage(VERB, "--to needs a restore point name, `latest` or a time: %s",
                               error.text);
    if (time_ms > now_ms)
        return hf_answer_usage(
            VERB, "'%.80s' is in the future; check the time zone, or use `latest`", text);
    hf_ship_set_number(order, "target_ms", (uint64_t)time_ms);
    return HF_EXIT_OK;
}

/* Resolves the targets that need no repository. Leaves a name without its prefix in "mark". */
static int take_target(json_t *order, bool *ret_resolved)
{
    const char *text = hf_json_text(order, "mark");
    *ret_resolved = !hf_mark_name_is(text);
    if (strcasecmp(text, END_OF_ARCHIVE) == 0) {
        hf_ship_set_number(order, "target_ms", HF_SHIP_LATEST);
        hf_ship_set_text(order, "mark", "latest");
    } else if (strncmp(text, MARK_PREFIX, strlen(MARK_PREFIX)) == 0) {
        if (!hf_mark_name_is(text + strlen(MARK_PREFIX)))
            return hf_answer_usage(VERB, "a restore point name has " HF_MARK_RULE);
        hf_ship_set_text(order, "mark", text + strlen(MARK_PREFIX));
    } else if (*ret_resolved) {
        return take_time(order);
    }
    return HF_EXIT_OK;
}

/* Older versions allowed a restore point named "latest". A date alone is never a time. */
static int take_name(json_t *order)
{
    struct hf_ship ship;
    int64_t ignored = 0;
    const char *name = hf_json_text(order, "mark");
    hf_ship_init(&ship, order);
    json_auto_t *mark = hf_store_mark(&ship, name);
    if (mark && hf_mark_name_is_reserved(name))
        return hf_backup_fail(VERB,
                              "'%s' is ambiguous, because a restore point of %s has that name. Use "
                              "`--to " END_OF_ARCHIVE
                              "` for the end of the archive, or `--to " MARK_PREFIX
                              "%s` for the restore point",
                              name, hf_time_zoned(hf_json_int(mark, "time_ms")).text, name);
    if (hf_mark_name_is_reserved(name))
        hf_ship_set_number(order, "target_ms", HF_SHIP_LATEST);
    else if (!mark &&
             hf_time_parse(hf_ship_path("%s 12:00Z", name).text, 0, 0, &ignored, &ship.error) == 0)
        return hf_backup_fail(VERB,
                              "no restore point is named %s, and a date without a time of day is "
                              "ambiguous; give a time such as " EXAMPLE,
                              name);
    return HF_EXIT_OK;
}

/* Whether the command may only have to report an interrupted restore to `latest`. */
static bool may_repeat(const json_t *order, const char *name)
{
    struct hf_following following = {.verb = VERB};
    bool repeats = hf_json_bool(order, "in-place") &&
                   hf_json_int(order, "target_ms") == HF_SHIP_LATEST &&
                   hf_operation_repeats(&following, "restore", name, true) &&
                   hf_json_int(json_object_get(following.operation, "arguments"), "target_ms") ==
                       HF_SHIP_LATEST;
    json_decref(following.operation);
    return repeats;
}

/* The target may be in the log file that the server is still writing. */
static int prepare_time(struct hf_backup_cluster *cluster, json_t *order)
{
    if (!json_object_get(order, "only"))
        (void)json_object_set_new(order, "only", hf_backup_names(order));
    const json_t *names = json_object_get(order, "only");
    if (!json_array_size(names))
        return hf_backup_fail(VERB, "no instance has backups; set `backup` in cluster.yaml");
    if (!cluster->status || may_repeat(order, json_string_value(json_array_get(names, 0))))
        return HF_EXIT_OK;
    json_auto_t *request = json_pack("{s:O}", "until_ms", json_object_get(order, "target_ms"));
    int code = HF_EXIT_OK;
    for (size_t n = 0; code == HF_EXIT_OK && n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        const struct hf_backup_step step = {
            .word = "flush", .instance = name, .request = request, .quiet = true};
        if (hf_json_int(order, "target_ms") == HF_SHIP_LATEST &&
            hf_json_is(hf_backup_primary(cluster, name), "phase", "online"))
            code = hf_latest_prepare(cluster, order, name);
        else
            (void)hf_backup_on_primary(cluster, step, NULL);
    }
    return code;
}

static bool all_answered(const json_t *instances)
{
    for (size_t i = 0; i < json_array_size(instances); i++) {
        const json_t *answers = json_object_get(json_array_get(instances, i), "answers");
        for (size_t a = 0; a < json_array_size(answers); a++)
            if (json_object_get(json_array_get(answers, a), "fault"))
                return false;
    }
    return true;
}

/* The primary's node writes the record, because it knows whether this cluster may. */
static void record_test(struct hf_backup_cluster *cluster, const json_t *restored)
{
    json_auto_t *request = json_pack("{s:s}", "base", hf_json_text(restored, "base"));
    const struct hf_backup_step step = {.word = "tested",
                                        .instance = hf_json_text(restored, "name"),
                                        .request = request,
                                        .quiet = true};
    if (cluster->status && !json_object_get(restored, "fault"))
        (void)hf_backup_on_primary(cluster, step, NULL);
}

static int restore(struct hf_backup_cluster *cluster, json_t *order)
{
    struct hf_ship ship;
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    const struct hf_options *options = cluster->options;
    json_auto_t *report = json_object();
    bool in_place = hf_json_bool(order, "in-place");
    hf_strbuf_init(&out);
    (void)json_object_update_new(order, json_pack("{s:b, s:b}", "progress", !options->json,
                                                  "dry_run", options->dry_run || in_place));
    hf_ship_init(&ship, order);
    bool failed = hf_job_restore(&ship, report) < 0;
    if (!json_object_size(report))
        return hf_backup_fail(VERB, "%s", ship.error.text);
    const json_t *instances = json_object_get(report, "instances");
    struct hf_time_text when = hf_time_zoned(hf_json_int(report, "time_ms"));
    for (size_t i = 0; i < json_array_size(instances); i++) {
        json_t *one = json_array_get(instances, i);
        if (options->dry_run)
            hf_strbuf_addf(&out, "%s would be restored to %s in %s\n", hf_json_text(one, "name"),
                           when.text, hf_json_text(one, "folder"));
        else if (!in_place)
            record_test(cluster, one);
        if (!in_place)
            continue;
        json_t *request = json_pack("{s:s, s:o, s:O*, s:b}", "action", "restore", "mark",
                                    json_string(hf_mark_name_is(hf_json_text(order, "mark"))
                                                    ? hf_json_text(order, "mark")
                                                    : "time"),
                                    "target_ms", json_object_get(order, "target_ms"),
                                    "lift_required", hf_json_bool(order, "lift-required"));
        json_auto_t *listed = hf_range_list(&ship, hf_json_text(one, "name"));
        (void)json_object_set(one, "archived_ms", json_object_get(listed, "to_ms"));
        (void)json_object_set(request, "from_base", json_object_get(order, "from_base"));
        (void)json_object_del(one, "folder");
        (void)json_object_update_new(
            one, json_pack("{s:o, s:o}", "request", request, "summary",
                           json_sprintf("restore the data as of %s", when.text)));
    }
    if (in_place)
        return hf_backup_replace(cluster, report);
    if (!options->dry_run)
        hf_show_restore(report, &out);
    int code = hf_backup_print(options, true, report, &out);
    return failed || !all_answered(instances) ? HF_EXIT_REFUSED : code;
}

int verb_restore(int argc, char **argv)
{
    json_auto_t *given = json_pack("{s:[]}", "queries");
    json_auto_t *order = NULL;
    int code = parse(argc, argv, given);
    const char *file = json_string_value(json_object_get(given, "file"));
    bool resolved = false;
    const struct hf_options options = {.json = hf_json_bool(given, "json"),
                                       .dry_run = hf_json_bool(given, "dry-run"),
                                       .yes = hf_json_bool(given, "yes")};
    struct hf_backup_cluster HF_BACKUP_CLEANUP cluster = {.verb = VERB, .options = &options};
    if (code == HF_EXIT_OK)
        code = take_target(given, &resolved);
    if (code == HF_EXIT_OK)
        code = hf_backup_need_root(VERB);
    if (code == HF_EXIT_OK)
        code = hf_backup_cluster_order(VERB, file, &order);
    (void)json_object_update(order, given);
    if (code == HF_EXIT_OK && !resolved)
        code = take_name(order);
    if (code == HF_EXIT_OK && json_object_get(order, "from_base") &&
        !json_object_get(order, "target_ms"))
        code = hf_answer_usage(VERB, "--base requires a time or `latest`, not a restore point");
    if (code == HF_EXIT_OK && !file)
        code = hf_backup_open(&cluster);
    if (code == HF_EXIT_OK && json_object_get(order, "target_ms"))
        code = prepare_time(&cluster, order);
    return code == HF_EXIT_OK ? restore(&cluster, order) : code;
}
