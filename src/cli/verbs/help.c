#include <stdio.h>
#include <string.h>

#include "cli/answer.h"
#include "cli/options.h"
#include "cli/verbs.h"

#ifndef HF_VERSION
#define HF_VERSION "development"
#endif

static void add_exits(struct hf_strbuf *out)
{
    hf_strbuf_add(out, "\nExit codes:\n");
#define HF_EXIT_LINE(code, number, meaning) hf_strbuf_addf(out, "  %2d  %s\n", number, meaning);
    HF_EXITS(HF_EXIT_LINE)
#undef HF_EXIT_LINE
}

const char *hf_verb_task_title(enum hf_verb_task task)
{
    static const char *const titles[HF_TASKS] = {
        [HF_TASK_MONITOR] = "Monitor the cluster",
        [HF_TASK_OPERATE] = "Start, stop, move and upgrade instances",
        [HF_TASK_MAINTAIN] = "Maintain nodes",
        [HF_TASK_REPLICATE] = "Manage replicas",
        [HF_TASK_BACK_UP] = "Back up and restore",
        [HF_TASK_RECOVER] = "Recover from an outage",
        [HF_TASK_SET_UP] = "Create a cluster and add nodes",
        [HF_TASK_CONFIGURE] = "Configure the cluster",
        [HF_TASK_TEST] = "Test and plan",
        [HF_TASK_OTHER] = "Other commands",
    };
    return titles[task];
}

static void add_task(enum hf_verb_task task, bool all, struct hf_strbuf *out)
{
    size_t count = 0;
    const struct hf_verb *verbs = hf_verbs(&count);
    if (all)
        hf_strbuf_addf(out, "\n%s:\n", hf_verb_task_title(task));
    for (size_t i = 0; i < count; i++)
        if (verbs[i].task == task && !verbs[i].alias_of && (all || verbs[i].everyday))
            hf_strbuf_addf(out, "  %-15s %s\n", verbs[i].name, verbs[i].summary);
}

static int list_commands(bool all)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_strbuf_add(&out, "holdfast - high availability cluster manager for database servers\n\n"
                        "usage: holdfast COMMAND [ARGUMENTS]\n");
    if (!all)
        hf_strbuf_add(&out, "\nTo create your first cluster, run as root on its first node:\n"
                            "  holdfast setup    # asks for the nodes and databases\n"
                            "  holdfast status   # shows the result\n"
                            "\nEveryday commands:\n");
    for (enum hf_verb_task task = 0; task < HF_TASKS; task++)
        add_task(task, all, &out);
    hf_strbuf_add(&out, "\nFor options and examples, run holdfast help COMMAND. For details, see "
                        "man holdfast-COMMAND.\n");
    if (all)
        add_exits(&out);
    else
        hf_strbuf_add(&out, "For all commands and the exit codes, run holdfast help --all.\n");
    return hf_answer_print(&out);
}

#define LINE_MAX_COLUMNS 96
#define HEAD_MAX_COLUMNS 24

/* "--timeout, -t S" */
static void add_head(const struct hf_verb_option *option, struct hf_strbuf *out)
{
    hf_strbuf_addf(out, "%s%s%s%s%s", option->name, option->letter ? ", " : "",
                   option->letter ? option->letter : "", option->value ? " " : "",
                   option->value ? option->value : "");
}

static int head_columns(const struct hf_verb_option *options)
{
    int widest = 0;
    for (const struct hf_verb_option *option = options; option && option->name; option++) {
        struct hf_strbuf HF_STRBUF_CLEANUP head;
        hf_strbuf_init(&head);
        add_head(option, &head);
        if ((int)head.length > widest && head.length <= HEAD_MAX_COLUMNS)
            widest = (int)head.length;
    }
    return widest;
}

static void add_options(const struct hf_verb_option *options, struct hf_strbuf *out)
{
    const struct hf_terminal page = {.width = LINE_MAX_COLUMNS};
    int indent = 2 + head_columns(options) + 2;
    for (const struct hf_verb_option *option = options; option && option->name; option++) {
        size_t start = out->length;
        hf_strbuf_add(out, "  ");
        add_head(option, out);
        int column = (int)(out->length - start);
        hf_strbuf_addf(out, "%*s", column < indent ? indent - column : 2, "");
        hf_terminal_wrap(&page, out, column < indent ? indent : column + 2, indent, option->text);
    }
}

void hf_verb_help(const struct hf_verb *verb, struct hf_strbuf *out)
{
    hf_strbuf_addf(out, "usage: holdfast %s%s%s\n\n%s\n%s", verb->name,
                   verb->arguments[0] ? " " : "", verb->arguments, verb->summary,
                   verb->options ? "\n" : "");
    add_options(verb->options, out);
    if (verb->note)
        hf_strbuf_addf(out, "\n%s\n", verb->note);
    hf_strbuf_addf(out, "\nExamples:\n%s\nFor details, see man holdfast-%s.\n",
                   hf_verb_examples(verb->name), verb->name);
}

int verb_help(int argc, char **argv)
{
    bool all = false;
    for (; argc > 1; argc--, argv++) {
        if (strcmp(argv[1], "--all") == 0)
            all = true;
        else if (strcmp(argv[1], "--json") != 0)
            break;
    }
    if (argc < 2)
        return list_commands(all);
    const struct hf_verb *verb = hf_verbs_find(argv[1]);
    if (!verb) {
        const struct hf_verb *near = hf_verbs_nearest(argv[1]);
        return hf_answer_usage("help", "unknown command '%s'; %s%s%s", argv[1],
                               near ? "did you mean "
                                    : "run holdfast help --all to list the commands",
                               near ? near->name : "", near ? "?" : "");
    }
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_verb_help(verb, &out);
    return hf_answer_print(&out);
}

int verb_version(int argc, char **argv)
{
    struct hf_options options;
    int code = hf_options_parse(argc, argv, 0, 0, 0, "", &options);
    if (code != 0)
        return code;
    if (options.json) {
        json_auto_t *reply = json_pack("{s:{s:s}}", "data", "version", HF_VERSION);
        return hf_answer_print_json(reply);
    }
    return printf("holdfast %s\n", HF_VERSION) > 0 ? HF_EXIT_OK : HF_EXIT_REFUSED;
}
