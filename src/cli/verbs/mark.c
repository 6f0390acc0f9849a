/* holdfast restore-point and restore-points. The second also works from a file, without a daemon.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/advance.h"
#include "base/clock.h"
#include "base/json.h"
#include "base/size.h"
#include "cli/answer.h"
#include "cli/backup/backup.h"
#include "cli/control_client.h"
#include "cli/options.h"
#include "cli/show/marks.h"
#include "cli/spec_text.h"
#include "cli/status_poll.h"
#include "cli/verbs.h"
#include "cli/verbs/preview.h"
#include "daemon/words/orders.h"
#include "daemon/words/reply.h"
#include "ship/jobs.h"

#define MARK_WAIT_MS 180000
#define STALL_MS 60000U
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

struct wait {
    json_t *mark;
    const char *instance;
    uint64_t began_ms, shipped_ms;
    struct hf_advance files;
};

/* "shipped" is null for an external archive, which cannot be checked. Once the primary has archived
 * the restore point's file, it will not supply an earlier one. */
static bool is_pending(const struct wait *wait, const char *last_archived)
{
    const json_t *one = hf_json_named(json_object_get(wait->mark, "instances"), wait->instance);
    return json_is_false(json_object_get(one, "shipped")) && !hf_json_text(one, "damaged")[0] &&
           strcmp(last_archived, hf_json_text(one, "file")) < 0;
}

static void read_again(json_t *mark)
{
    struct hf_error error;
    json_auto_t *reply = NULL;
    json_auto_t *request = json_pack("{s:s, s:s, s:i}", "verb", "marks", "mark",
                                     hf_json_text(mark, "name"), "count", 1);
    if (hf_control_stream(request, MARK_WAIT_MS, NULL, NULL, &reply, &error) != 0)
        return;
    const json_t *marks = json_object_get(json_object_get(reply, "data"), "marks");
    (void)json_object_update_existing(mark, json_array_get(marks, 0));
}

/* Archiving advances only while files from before the wait remain. */
static int check_archived(void *user, const json_t *status, struct hf_error *now)
{
    struct wait *wait = user;
    const json_t *archiver = hf_json_named(
        json_object_get(json_object_get(status, "shipping"), "instances"), wait->instance);
    if (hf_json_uint(archiver, "shipped_ms") != wait->shipped_ms) {
        wait->shipped_ms = hf_json_uint(archiver, "shipped_ms");
        if (wait->began_ms + hf_json_uint(archiver, "lag_ms") >= hf_monotonic_ms())
            hf_advance_note(&wait->files, wait->files.done + 1, 0, hf_monotonic_ms());
        read_again(wait->mark);
    }
    hf_error_set(now, "%s: archiving the log: %s left", wait->instance,
                 hf_size((double)hf_json_uint(archiver, "waiting_bytes")).text);
    return is_pending(wait, hf_json_text(archiver, "last")) && !hf_json_text(archiver, "fault")[0]
               ? HF_NOT_YET
               : HF_EXIT_OK;
}

/* Updates the restore point until its log is archived, or archiving fails or stalls. */
static void await_archived(json_t *mark)
{
    struct hf_error now;
    json_auto_t *list = json_incref(json_object_get(mark, "instances"));
    uint64_t began_ms = hf_monotonic_ms();
    for (size_t i = 0; i < json_array_size(list); i++) {
        struct wait wait = {.mark = mark,
                            .instance = hf_json_text(json_array_get(list, i), "name"),
                            .began_ms = began_ms};
        hf_advance_note(&wait.files, 0, 0, hf_monotonic_ms());
        while (is_pending(&wait, "")) {
            uint64_t until_ms = hf_advance_due_ms(&wait.files, STALL_MS);
            if (!hf_left_ms(until_ms) ||
                hf_status_poll(check_archived, &wait, until_ms, &now) != HF_EXIT_TIMED_OUT)
                break;
        }
    }
}

int verb_restore_point(int argc, char **argv)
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
    await_archived(json_object_get(reply, "data"));
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    const json_t *mark = json_object_get(reply, "data"), *list = json_object_get(mark, "instances");
    hf_strbuf_init(&out);
    hf_show_mark(mark, false, &out);
    code = options.json ? hf_answer_print_json(reply) : hf_answer_print(&out);
    for (size_t i = 0; code == HF_EXIT_OK && i < json_array_size(list); i++)
        if (!hf_json_bool(json_array_get(list, i), "shipped")) {
            (void)fprintf(stderr,
                          "holdfast %s: the restore point is not usable until its transaction "
                          "log is archived. Run `holdfast status` to check archiving.\n",
                          argv[0]);
            code = HF_EXIT_TIMED_OUT;
        }
    return code;
}

int verb_mark(int argc, char **argv)
{
    return verb_restore_point(argc, argv);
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
        (void)fprintf(
            stderr,
            "  If the cluster is not running: holdfast restore-points --file cluster.yaml\n");
    if (code == HF_EXIT_OK && !options->file)
        (void)json_object_update(ret, json_object_get(reply, "data"));
    if (code != HF_EXIT_OK || !options->file ||
        (code = hf_backup_cluster_order(verb, options->file, &order)) != HF_EXIT_OK)
        return code;
    (void)json_object_update(order, asked);
    hf_ship_init(&ship, order);
    return hf_job_list(&ship, ret) < 0 ? hf_backup_fail(verb, "%s", ship.error.text) : HF_EXIT_OK;
}

int verb_restore_points(int argc, char **argv)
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

int verb_marks(int argc, char **argv)
{
    return verb_restore_points(argc, argv);
}
