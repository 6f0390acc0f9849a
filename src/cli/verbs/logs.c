/* holdfast logs: prints the end of the daemon's or an instance's log from every node that has it.
 */
#include <stdio.h>

#include "base/json.h"
#include "cli/answer.h"
#include "cli/diagnose/diagnose.h"
#include "cli/options.h"
#include "cli/verbs.h"

#define VERB "logs"
#define DEFAULT_LINES 50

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

static int print_text(const json_t *logs)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    for (size_t k = 0; k < json_array_size(logs); k++) {
        const json_t *log = json_array_get(logs, k);
        hf_strbuf_addf(&out, "%s==> %s: %s%s <==\n%s", k ? "\n" : "", hf_json_text(log, "node"),
                       hf_json_text(log, "source"),
                       hf_json_bool(log, "truncated") ? " (size limit reached)" : "",
                       hf_json_text(log, "text"));
    }
    return hf_answer_print(&out);
}

static int show(struct hf_diagnosis *diagnosis, const json_t *query, bool json)
{
    const json_t *instance = hf_json_named(json_object_get(diagnosis->status, "instances"),
                                           hf_json_text(query, "instance"));
    const char *owner =
        hf_json_text(instance, hf_json_is(instance, "owner", "") ? "last_owner" : "owner");
    json_auto_t *answers = hf_diagnosis_gather(diagnosis, query);
    json_auto_t *logs = list_logs(answers, instance ? owner : diagnosis->self);
    json_auto_t *reply = json_pack("{s:{s:b, s:O, s:O}}", "data", "changed", false, "logs", logs,
                                   "missing", diagnosis->missing);
    int code = HF_EXIT_REFUSED;
    if (json_array_size(logs))
        code = json ? hf_answer_print_json(reply) : print_text(logs);
    else
        (void)fputs("holdfast " VERB ": no reachable node has this log\n", stderr);
    hf_diagnosis_print_missing(diagnosis, VERB);
    return code;
}

int verb_logs(int argc, char **argv)
{
    struct hf_options options;
    struct hf_diagnosis diagnosis;
    const char *node = NULL;
    const struct hf_own_option own[] = {{"node", NULL, &node}, {0}};
    int code = hf_options_parse_own(argc, argv, HF_OPTION_JSON | HF_OPTION_COUNT | HF_OPTION_ALL,
                                    own, 0, 1, "", &options);
    if (code != HF_EXIT_OK)
        return code;
    if (options.all && options.count)
        return hf_answer_usage(VERB, "-n and --all cannot be used together");
    int lines = options.all ? HF_LOG_LINES_MAX : options.count ? options.count : DEFAULT_LINES;
    json_auto_t *query = json_pack("{s:i, s:s*, s:s*}", "lines", lines, "instance",
                                   options.arguments[0], "node", node);
    code = hf_diagnosis_open(&diagnosis);
    if (code == HF_EXIT_OK)
        code = check_names(diagnosis.spec, options.arguments[0], node);
    if (code == HF_EXIT_OK)
        code = show(&diagnosis, query, options.json);
    hf_diagnosis_close(&diagnosis);
    return code;
}
