/* holdfast mark and marks. The second also works from a file, without any daemon. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/json.h"
#include "cli/answer.h"
#include "cli/backup/backup.h"
#include "cli/control_client.h"
#include "cli/options.h"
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
    if (hf_mark_name_is_reserved(options.arguments[0]))
        return hf_answer_usage(argv[0], HF_MARK_RESERVED "; choose another name");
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

int verb_restore_point(int argc, char **argv)
{
    return verb_mark(argc, argv);
}

static int list_marks(const char *verb, const struct hf_options *options, json_t *ret)
{
    struct hf_ship ship;
    json_auto_t *order = NULL, *reply = NULL;
    json_auto_t *asked =
        json_pack("{s:s, s:s*, s:i}", "verb", "marks", "mark", options->arguments[0], "count",
                  options->count ? options->count : LISTED);
    int code =
        options->file ? hf_backup_need_root(verb) : hf_answer_get(json_incref(asked), &reply);
    if (code == HF_EXIT_UNREACHABLE)
        (void)fprintf(stderr,
                      "  If the cluster is not running: holdfast marks --file cluster.yaml\n");
    if (code == HF_EXIT_OK && !options->file)
        (void)json_object_update(ret, json_object_get(reply, "data"));
    if (code != HF_EXIT_OK || !options->file ||
        (code = hf_backup_cluster_order(verb, options->file, &order)) != HF_EXIT_OK)
        return code;
    (void)json_object_update(order, asked);
    hf_ship_init(&ship, order);
    return hf_job_list(&ship, ret) < 0 ? hf_backup_fail(verb, "%s", ship.error.text) : HF_EXIT_OK;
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
