/* operation.c - `holdfast operation` lists, follows and aborts long operations. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/json.h"
#include "cli/answer.h"
#include "cli/control_client.h"
#include "cli/operation/operation.h"
#include "cli/options.h"
#include "cli/output/time_text.h"
#include "cli/verbs.h"
#include "driver/process/process.h"

static void show_list(const json_t *data, const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    const json_t *all = json_object_get(data, "operations");
    for (size_t n = json_array_size(all); n-- > 0;) {
        const json_t *one = json_array_get(all, n);
        hf_strbuf_addf(out, "%3d  %s  by %s\n     ", (int)hf_json_int(one, "id"),
                       hf_time_zoned(hf_json_int(one, "begun_ms")).text, hf_json_text(one, "by"));
        hf_terminal_wrap(terminal, out, 5, 5, hf_json_text(one, "text"));
    }
    if (!json_array_size(all))
        hf_strbuf_add(out, "no operation has run.\n");
}

/* `which` is an ID or an instance. Without it, the only open operation is meant, or else the
 * newest. */
static int find(const char *verb, const char *which, json_t **ret)
{
    json_auto_t *reply = NULL;
    int code = hf_answer_get(json_pack("{s:s}", "verb", "operations"), &reply);
    const json_t *all = json_object_get(json_object_get(reply, "data"), "operations");
    json_t *found = NULL;
    unsigned open = 0;
    for (size_t n = json_array_size(all); n-- > 0;) {
        json_t *one = json_array_get(all, n);
        char id[24];
        (void)snprintf(id, sizeof(id), "%d", (int)hf_json_int(one, "id"));
        bool runs = hf_json_is(one, "state", "running") || hf_json_is(one, "state", "undoing");
        if (which ? strcmp(which, id) == 0 || hf_json_is(one, "instance", which) : runs || !open)
            found = one;
        open += runs;
    }
    if (code != HF_EXIT_OK)
        return code;
    if (!which && open > 1)
        return hf_answer_usage(verb, "%u operations are running; give an ID or an instance", open);
    if (!found)
        (void)fprintf(stderr, "holdfast %s: no such operation; see `holdfast operation list`\n",
                      verb);
    *ret = json_incref(found);
    return found ? HF_EXIT_OK : HF_EXIT_REFUSED;
}

static int print_result(const struct hf_options *options, json_t *operation)
{
    json_auto_t *reply = json_pack("{s:{s:O}}", "data", "operation", operation);
    json_t *outputs = json_object_get(operation, "outputs");
    if (options->json)
        return hf_answer_print_json(reply);
    (void)puts(hf_json_text(operation, "text"));
    for (void *at = json_object_iter(outputs); at; at = json_object_iter_next(outputs, at)) {
        const json_t *output = json_object_iter_value(at);
        if (json_object_get(output, "previous"))
            (void)printf("  previous data: %s on %s\n", hf_json_text(output, "previous"),
                         hf_json_text(output, "node"));
    }
    return HF_EXIT_OK;
}

/* An abort has succeeded when the operation has ended in any way. */
static int abort_operation(const struct hf_options *options, const json_t *operation)
{
    json_auto_t *reply = NULL;
    struct hf_error error = {0};
    json_auto_t *request = json_pack("{s:s, s:O, s:b, s:b}", "verb", "operation-abort", "operation",
                                     json_object_get(operation, "id"), "force", options->force,
                                     "follow", !options->no_wait);
    int r = hf_control_stream(request, options->timeout_s * 1000, NULL, NULL, &reply, &error);
    if (r != 0)
        return hf_answer_failed(r, &error);
    return hf_json_bool(reply, "ok")
               ? print_result(options, json_object_get(json_object_get(reply, "data"), "operation"))
               : hf_answer_refused(reply);
}

static int run_job(const json_t *order, json_t *output)
{
    hf_process_be_ordinary(0);
    if (hf_json_is(order, "kind", "upgrade"))
        return hf_rolling_job(order, output);
    return hf_json_is(order, "kind", "restart") ? hf_restart_job(order, output)
                                                : hf_create_job(order, output);
}

int verb_operation(int argc, char **argv)
{
    struct hf_options options;
    int code = hf_options_parse(argc, argv, HF_OPTION_JSON | HF_OPTION_WAITING, 0, 2, "", &options);
    const char *action = options.argument_count ? options.arguments[0] : "list";
    if (code != HF_EXIT_OK)
        return code;
    if (strcmp(action, "job") == 0 && !isatty(STDIN_FILENO))
        return hf_operation_job(run_job);
    if (strcmp(action, "list") == 0 && options.argument_count < 2)
        return hf_answer_list(json_pack("{s:s}", "verb", "operations"), options.json, show_list);
    bool aborts = strcmp(action, "abort") == 0;
    if (!aborts && strcmp(action, "follow") != 0)
        return hf_answer_usage(argv[0], "give list, follow or abort");
    struct hf_following following = {.verb = argv[0], .quiet = options.json};
    code = find(argv[0], options.argument_count > 1 ? options.arguments[1] : NULL,
                &following.operation);
    if (code == HF_EXIT_OK && aborts)
        code = abort_operation(&options, following.operation);
    else if (code == HF_EXIT_OK && (code = hf_operation_follow(&following)) == HF_EXIT_OK)
        code = print_result(&options, following.operation);
    json_decref(following.operation);
    return code;
}
