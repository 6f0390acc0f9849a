/* holdfast mark, marks and restore. The last two also work from a file, without any daemon. */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/json.h"
#include "cli/answer.h"
#include "cli/control_client.h"
#include "cli/options.h"
#include "cli/read_file.h"
#include "cli/show/marks.h"
#include "cli/spec_text.h"
#include "cli/verbs.h"
#include "cli/verbs/preview.h"
#include "daemon/words/orders.h"
#include "daemon/words/reply.h"
#include "ship/jobs.h"

#define MARK_WAIT_MS 180000
#define LISTED 20

static int check_name(const char *verb, const char *name)
{
    return !name || hf_mark_name_is(name)
               ? 0
               : hf_answer_usage(verb, "invalid restore point name '%s': use " HF_MARK_RULE, name);
}

static int print_json(json_t *data)
{
    json_auto_t *reply = hf_control_ok(json_incref(data));
    return hf_answer_print_json(reply);
}

int verb_mark(int argc, char **argv)
{
    struct hf_options options;
    struct hf_error error;
    int code = hf_options_parse(argc, argv, HF_OPTION_DRY_RUN | HF_OPTION_ONLY, 1, 1,
                                "a name for the restore point", &options);
    if (code != 0 || (code = check_name(argv[0], options.arguments[0])) != 0)
        return code;
    json_auto_t *reply = NULL,
                *request =
                    json_pack("{s:s, s:s, s:o*}", "verb", "mark", "mark", options.arguments[0],
                              "only", options.only ? hf_ship_string(options.only) : NULL);
    if (options.dry_run)
        return hf_preview(json_incref(request), &options);
    int r = hf_control_stream(request, MARK_WAIT_MS, NULL, NULL, &reply, &error);
    if (r != 0)
        return hf_answer_failed(r, &error);
    if (!hf_json_bool(reply, "ok"))
        return hf_answer_refused(reply);
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    const json_t *mark = json_object_get(reply, "data"), *list = json_object_get(mark, "instances");
    hf_strbuf_init(&out);
    hf_show_mark(mark, false, &out);
    code = options.json ? hf_answer_print_json(reply) : hf_answer_print(&out);
    for (size_t i = 0; code == HF_EXIT_OK && i < json_array_size(list); i++)
        if (!hf_json_bool(json_array_get(list, i), "shipped")) {
            (void)fprintf(stderr,
                          "holdfast mark: the restore point is not usable until its transaction "
                          "log is archived. Run `holdfast status` to check archiving.\n");
            code = HF_EXIT_TIMED_OUT;
        }
    return code;
}

/* Of that file, or else of the running cluster. */
static int cluster_order(const char *verb, const char *file, json_t **ret)
{
    struct hf_spec *spec = NULL;
    json_auto_t *reply = NULL;
    size_t length = 0;
    char *text = file ? hf_read_file(verb, file, &length, "") : NULL;
    int code = !file  ? hf_answer_get(json_pack("{s:s}", "verb", "export"), &reply)
               : text ? HF_EXIT_OK
                      : HF_EXIT_FILE;
    const char *exported = hf_json_text(json_object_get(reply, "data"), "text");
    if (code == HF_EXIT_UNREACHABLE)
        (void)fprintf(
            stderr, "  If the cluster is not running: holdfast %s --file cluster.yaml ...\n", verb);
    if (code == HF_EXIT_OK)
        code = hf_spec_as_it_is(verb, file ? hf_read_file_name(file) : HF_SPEC_IN_FORCE,
                                file ? text : exported, file ? length : strlen(exported), &spec);
    if (code == HF_EXIT_OK && !spec->cluster.shipping.folder[0]) {
        (void)fprintf(stderr,
                      "holdfast %s: restore points require a backup directory; set shipping.folder "
                      "in cluster.yaml\n",
                      verb);
        code = HF_EXIT_REFUSED;
    }
    if (code == HF_EXIT_OK)
        *ret = hf_order_cluster(spec);
    free(spec);
    free(text);
    return code;
}

static int need_root(const char *verb)
{
    if (geteuid() == 0)
        return HF_EXIT_OK;
    (void)fprintf(stderr, "holdfast %s: only root can read the backups; use sudo\n", verb);
    return HF_EXIT_NOT_PERMITTED;
}

static int refuse(const char *verb, const struct hf_ship *ship)
{
    json_auto_t *text = hf_ship_string(ship->error.text);
    (void)fprintf(stderr, "holdfast %s: %s\n", verb, json_string_value(text));
    return HF_EXIT_REFUSED;
}

static int list_marks(const char *verb, const struct hf_options *options, json_t *ret)
{
    struct hf_ship ship;
    json_auto_t *order = NULL, *reply = NULL;
    json_auto_t *asked =
        json_pack("{s:s, s:s*, s:i}", "verb", "marks", "mark", options->arguments[0], "count",
                  options->count ? options->count : LISTED);
    int code = options->file ? need_root(verb) : hf_answer_get(json_incref(asked), &reply);
    if (code == HF_EXIT_UNREACHABLE)
        (void)fprintf(stderr,
                      "  If the cluster is not running: holdfast marks --file cluster.yaml\n");
    if (code == HF_EXIT_OK && !options->file)
        (void)json_object_update(ret, json_object_get(reply, "data"));
    if (code != HF_EXIT_OK || !options->file ||
        (code = cluster_order(verb, options->file, &order)) != HF_EXIT_OK)
        return code;
    (void)json_object_update(order, asked);
    hf_ship_init(&ship, order);
    return hf_job_list(&ship, ret) < 0 ? refuse(verb, &ship) : HF_EXIT_OK;
}

int verb_marks(int argc, char **argv)
{
    struct hf_options options;
    json_auto_t *data = json_object();
    int code = hf_options_parse(argc, argv, HF_OPTION_JSON | HF_OPTION_FILE | HF_OPTION_COUNT, 0, 1,
                                "", &options);
    if (code != 0 || (code = check_name(argv[0], options.arguments[0])) != 0 ||
        (code = list_marks(argv[0], &options, data)) != 0)
        return code;
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    struct hf_terminal terminal = hf_terminal_get();
    hf_strbuf_init(&out);
    if (options.argument_count)
        hf_show_mark(json_array_get(json_object_get(data, "marks"), 0), true, &out);
    else
        hf_show_marks(data, &terminal, &out);
    return options.json ? print_json(data) : hf_answer_print(&out);
}

static int take_wish(const char *verb, int option, json_t *wishes)
{
    char *end = NULL;
    long port = option == 'p' ? strtol(optarg, &end, 10) : 0;
    json_auto_t *value = json_string(option == 'j' ? "" : optarg);
    if (!value || (option != 'j' && !optarg[0]))
        return hf_answer_usage(verb, "an option value is empty or not valid UTF-8");
    if (option == 'p' && (*end || port < 1024 || port > 65000))
        return hf_answer_usage(verb, "--port must be a number from 1024 to 65000, not '%s'",
                               optarg);
    if (option == 'p')
        hf_ship_set_number(wishes, "port", (uint64_t)port);
    if (option == 'q')
        (void)json_array_append(json_object_get(wishes, "queries"), value);
    if (option == 'o')
        (void)json_object_set_new(wishes, "only", json_array());
    for (char *rest = optarg; option == 'o' && rest;)
        hf_ship_add(json_object_get(wishes, "only"), "%s", strsep(&rest, ","));
    if (strchr("tifj", option))
        (void)json_object_set(wishes,
                              option == 't'   ? "mark"
                              : option == 'i' ? "into"
                              : option == 'f' ? "file"
                                              : "json",
                              value);
    return option == 't' ? check_name(verb, optarg) : 0;
}

static int take_wishes(int argc, char **argv, json_t *wishes)
{
    static const struct option known[] = {
        {"to", required_argument, NULL, 't'},    {"into", required_argument, NULL, 'i'},
        {"file", required_argument, NULL, 'f'},  {"only", required_argument, NULL, 'o'},
        {"query", required_argument, NULL, 'q'}, {"port", required_argument, NULL, 'p'},
        {"json", no_argument, NULL, 'j'},        {0}};
    int option, code = 0;
    opterr = optind = 0;
    while (code == 0 && (option = getopt_long(argc, argv, ":", known, NULL)) != -1)
        code = option == ':'   ? hf_answer_usage(argv[0], "%s requires a value", argv[optind - 1])
               : option == '?' ? hf_answer_usage(argv[0], "unknown option '%s'", argv[optind - 1])
                               : take_wish(argv[0], option, wishes);
    if (code == 0 && optind < argc)
        return hf_answer_usage(argv[0], "unexpected argument '%s'", argv[optind]);
    if (code == 0 && (!json_object_get(wishes, "mark") || !json_object_get(wishes, "into")))
        return hf_answer_usage(argv[0], "--to MARK and --into DIRECTORY are required");
    return code;
}

static bool all_answered(const json_t *report)
{
    const json_t *one, *answer;
    for (size_t i = 0; (one = json_array_get(json_object_get(report, "instances"), i)); i++)
        for (size_t a = 0; (answer = json_array_get(json_object_get(one, "answers"), a)); a++)
            if (json_object_get(answer, "fault"))
                return false;
    return true;
}

int verb_restore(int argc, char **argv)
{
    struct hf_ship ship;
    json_auto_t *wishes = json_pack("{s:[]}", "queries"), *order = NULL, *report = json_object();
    int code = take_wishes(argc, argv, wishes);
    if (code != 0 || (code = need_root(argv[0])) != 0 ||
        (code = cluster_order(argv[0], json_string_value(json_object_get(wishes, "file")),
                              &order)) != 0)
        return code;
    bool json = json_object_get(wishes, "json");
    (void)json_object_update(order, wishes);
    (void)json_object_set_new(order, "progress", json_boolean(!json));
    hf_ship_init(&ship, order);
    bool failed = hf_job_restore(&ship, report) < 0;
    if (!json_object_size(report))
        return refuse(argv[0], &ship);
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_show_restore(report, &out);
    code = json ? print_json(report) : hf_answer_print(&out);
    return failed || !all_answered(report) ? HF_EXIT_REFUSED : code;
}
