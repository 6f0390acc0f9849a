/* holdfast logs: prints the end of the daemon's or an instance's log from every node that has it.
 */
#include <stdio.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/json.h"
#include "cli/answer.h"
#include "cli/diagnose/diagnose.h"
#include "cli/options.h"
#include "cli/result.h"
#include "cli/time_parse.h"
#include "cli/verbs.h"

#define VERB "logs"
#define DEFAULT_LINES 50
#define FOLLOW_MS 1000U

static int check_names(const struct hf_spec *spec, const char *instance, const char *node)
{
    bool no_instance =
        instance && (!spec || hf_spec_find_instance(spec, instance) == HF_INSTANCE_NONE);
    if (!no_instance && (!node || !spec || hf_spec_find_node(spec, node) != HF_NODE_NONE))
        return HF_EXIT_OK;
    json_auto_t *refusal =
        json_pack("{s:{s:s, s:o?, s:s}}", "error", "code",
                  no_instance ? "unknown-instance" : "unknown-node", "text",
                  json_sprintf("%s %s does not exist", no_instance ? "instance" : "node",
                               no_instance ? instance : node),
                  "hint", "Run `holdfast status` to list the instances and nodes.");
    return hf_answer_refused(refusal);
}

/* The logs of the node `last` come last, where they stay on the screen. */
static json_t *list_logs(json_t *answers, const char *last)
{
    json_t *list = json_array(), *answer = NULL;
    const char *node = NULL;
    size_t others = 0;
    json_object_foreach(answers, node, answer)
    {
        const json_t *logs = json_object_get(answer, "logs");
        for (size_t k = 0; k < json_array_size(logs); k++) {
            json_t *log = json_array_get(logs, k);
            (void)json_object_set_new(log, "node", json_string(node));
            (void)json_array_insert(
                list, strcmp(node, last) == 0 ? json_array_size(list) : others++, log);
        }
    }
    return list;
}

/* heading holds the last printed heading, which is not repeated. */
static int print_text(const json_t *logs, json_t **heading)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    for (size_t k = 0; k < json_array_size(logs); k++) {
        const json_t *log = json_array_get(logs, k);
        bool truncated = hf_json_bool(log, "truncated");
        json_t *next =
            json_sprintf("==> %s: %s%s%s <==", hf_json_text(log, "node"),
                         hf_json_text(log, "source"), truncated ? " (size limit reached)" : "",
                         hf_json_bool(log, "undated") ? " (no timestamps; --since ignored)" : "");
        if (next && (truncated || !json_equal(next, *heading)))
            hf_strbuf_addf(&out, "%s%s\n", *heading ? "\n" : "", json_string_value(next));
        hf_strbuf_add(&out, hf_json_text(log, "text"));
        json_decref(*heading);
        *heading = next;
    }
    return hf_answer_print(&out);
}

static json_t *gather(struct hf_diagnosis *diagnosis, const json_t *query)
{
    const json_t *instance = hf_json_named(json_object_get(diagnosis->status, "instances"),
                                           hf_json_text(query, "instance"));
    const char *owner =
        hf_json_text(instance, hf_json_is(instance, "owner", "") ? "last_owner" : "owner");
    json_auto_t *answers = hf_diagnosis_gather(diagnosis, query);
    return list_logs(answers, instance ? owner : diagnosis->self);
}

static int show(struct hf_diagnosis *diagnosis, const json_t *query, bool json)
{
    json_auto_t *logs = gather(diagnosis, query), *heading = NULL;
    json_auto_t *reply = json_pack("{s:{s:b, s:O, s:O}}", "data", "changed", false, "logs", logs,
                                   "missing", diagnosis->missing);
    int code = HF_EXIT_REFUSED;
    if (json_array_size(logs))
        code = json ? hf_answer_print_json(reply) : print_text(logs, &heading);
    else
        (void)fputs("holdfast " VERB ": no reachable node has this log\n", stderr);
    hf_diagnosis_print_missing(diagnosis, VERB);
    return code;
}

/* Moves each log's cursor to `after`, and removes the logs without new lines. */
static void advance(json_t *after, json_t *logs)
{
    for (size_t k = json_array_size(logs); k-- > 0;) {
        json_t *log = json_array_get(logs, k);
        const char *node = hf_json_text(log, "node");
        if (!json_object_get(after, node))
            (void)json_object_set_new(after, node, json_object());
        (void)json_object_set(json_object_get(after, node), hf_json_text(log, "source"),
                              json_object_get(log, "cursor"));
        (void)json_object_del(log, "cursor");
        if (!hf_json_text(log, "text")[0] && !hf_json_bool(log, "truncated"))
            (void)json_array_remove(logs, k);
    }
}

static int print_json_lines(const json_t *logs)
{
    for (size_t k = 0; k < json_array_size(logs); k++) {
        if (json_dumpf(json_array_get(logs, k), stdout, JSON_COMPACT) < 0 || puts("") < 0)
            return HF_EXIT_REFUSED;
    }
    return fflush(stdout) == 0 ? HF_EXIT_OK : HF_EXIT_REFUSED;
}

/* Runs until it is interrupted or cannot write. A node that returns continues at its cursors. */
static int follow(struct hf_diagnosis *diagnosis, json_t *query, bool json)
{
    json_auto_t *after = json_object(), *heading = NULL, *missing = NULL;
    (void)json_object_set(query, "after", after);
    hf_result_pass_through();
    for (;; (void)hf_file_wait(-1, 0, hf_monotonic_ms() + FOLLOW_MS)) {
        json_auto_t *logs = gather(diagnosis, query);
        advance(after, logs);
        int code = json ? print_json_lines(logs) : print_text(logs, &heading);
        if (code != HF_EXIT_OK)
            return code;
        if (!json_equal(missing, diagnosis->missing))
            hf_diagnosis_print_missing(diagnosis, VERB);
        json_decref(missing);
        missing = diagnosis->missing;
        diagnosis->missing = json_array();
    }
}

int verb_logs(int argc, char **argv)
{
    struct hf_options options;
    struct hf_diagnosis diagnosis;
    struct hf_error error;
    const char *node = NULL, *since = NULL;
    bool follows = false;
    int64_t since_ms = 0;
    const struct hf_own_option own[] = {
        {"node", NULL, &node}, {"since", NULL, &since}, {"follow", &follows, NULL}, {0}};
    int code = hf_options_parse_own(argc, argv, HF_OPTION_JSON | HF_OPTION_COUNT | HF_OPTION_ALL,
                                    own, 0, 1, "", &options);
    if (code != HF_EXIT_OK)
        return code;
    if (options.all && options.count)
        return hf_answer_usage(VERB, "-n and --all cannot be used together");
    if (since && hf_time_parse(since, (int64_t)hf_wall_ms(), HF_TIME_LOOSE, &since_ms, &error) < 0)
        return hf_answer_usage(VERB, "--since %s", error.text);
    int lines = options.count          ? options.count
                : options.all || since ? HF_LOG_LINES_MAX
                                       : DEFAULT_LINES;
    json_auto_t *query =
        json_pack("{s:i, s:I, s:s*, s:s*}", "lines", lines, "since_ms", (json_int_t)since_ms,
                  "instance", options.arguments[0], "node", node);
    code = hf_diagnosis_open(&diagnosis);
    if (code == HF_EXIT_OK)
        code = check_names(diagnosis.spec, options.arguments[0], node);
    if (code == HF_EXIT_OK)
        code = follows ? follow(&diagnosis, query, options.json)
                       : show(&diagnosis, query, options.json);
    hf_diagnosis_close(&diagnosis);
    return code;
}
