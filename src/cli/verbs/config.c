/* holdfast config: what a file would change in the cluster, or in another file; earlier versions of
 * the cluster's configuration (config_versions.c). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "cli/answer.h"
#include "cli/host_name.h"
#include "cli/options.h"
#include "cli/read_file.h"
#include "cli/spec_text.h"
#include "cli/verbs.h"
#include "cli/verbs/config_versions.h"
#include "config/config.h"

#define VERB "config"

struct side {
    const char *name;
    struct hf_spec *spec; /* owned */
    bool hidden;          /* its secrets are */
};

struct differences {
    json_t *list;
    bool failed;
};

static int of_file(const char *name, const struct hf_spec *current, struct side *ret)
{
    size_t length = 0;
    char *text = hf_read_cluster_file(VERB, name, &length, "");
    if (!text)
        return HF_EXIT_FILE;
    ret->name = hf_read_file_name(name);
    int code = hf_spec_of_change(VERB, ret->name, text, length, current, &ret->spec);
    free(text);
    return code;
}

static int of_cluster(struct side *ret)
{
    json_t *reply = NULL;
    int code = hf_answer_get(json_pack("{s:s}", "verb", "export"), &reply);
    if (code != HF_EXIT_OK)
        return code;
    const char *text = hf_json_text(json_object_get(reply, "data"), "text");
    ret->name = HF_SPEC_IN_FORCE;
    ret->hidden = hf_json_bool(json_object_get(reply, "data"), "hidden");
    code = hf_spec_in_force(VERB, text, &ret->spec);
    json_decref(reply);
    return code;
}

static const char *verb_word(enum hf_config_verb verb)
{
    switch (verb) {
    case HF_CONFIG_ADDED:
        return "added";
    case HF_CONFIG_REMOVED:
        return "removed";
    case HF_CONFIG_CHANGED:
        return "changed";
    }
    return "";
}

static void note(const struct hf_config_change *change, void *userdata)
{
    struct differences *differences = userdata;
    bool values = change->verb == HF_CONFIG_CHANGED;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    /* A host name equals its address, because `export` writes only the address. */
    if (values && strcmp(change->key, "public") == 0 && change->effect == HF_EFFECT_NONE)
        return;
    hf_config_change_text(change, &text);
    json_t *one = json_pack("{s:s, s:s, s:s, s:s?, s:s?, s:s?, s:s, s:s}", "entity",
                            hf_config_entity_word(change->entity), "name", change->name, "change",
                            verb_word(change->verb), "key", values ? change->key : NULL, "from",
                            values ? change->from : NULL, "to", values ? change->to : NULL,
                            "effect", hf_config_effect_word(change->effect), "text", text.data);
    differences->failed |=
        !hf_strbuf_ok(&text) || !one || json_array_append_new(differences->list, one) != 0;
}

static int print_json(const struct side *from, const struct side *to, const json_t *list)
{
    json_t *reply = json_pack("{s:{s:s, s:s, s:O}}", "data", "from", from->name, "to", to->name,
                              "changes", list);
    int code = hf_answer_print_json(reply);
    json_decref(reply);
    return code;
}

static int print_text(const struct side *from, const struct side *to, const json_t *list)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    size_t i = 0;
    json_t *one = NULL;
    json_array_foreach((json_t *)(uintptr_t)list, i, one)
        hf_strbuf_addf(&out, "  %s\n", hf_json_text(one, "text"));
    if (i == 0)
        hf_strbuf_addf(&out, "no difference: %s and %s are equivalent.\n", from->name, to->name);
    else
        hf_strbuf_addf(&out, "%zu difference%s between %s and %s; nothing was changed.\n", i,
                       i == 1 ? "" : "s", from->name, to->name);
    return hf_answer_print(&out);
}

static int compare(const struct side *from, const struct side *to, bool json)
{
    struct differences differences = {.list = json_array()};
    int code = HF_EXIT_REFUSED;
    if (!differences.list || hf_config_diff(from->spec, to->spec, note, &differences) < 0 ||
        differences.failed)
        (void)fprintf(stderr, "holdfast " VERB ": out of memory\n");
    else
        code =
            json ? print_json(from, to, differences.list) : print_text(from, to, differences.list);
    if (code == HF_EXIT_OK && json_array_size(differences.list) > 0)
        code = HF_EXIT_DIFFERENT;
    json_decref(differences.list);
    return code;
}

static int diff(const struct hf_options *options)
{
    bool two = options->argument_count == 3;
    struct side from = {0};
    struct side to = {0};
    if (two && strcmp(options->arguments[1], "-") == 0 && strcmp(options->arguments[2], "-") == 0)
        return hf_answer_usage(VERB, "only one of the two files can be standard input");
    int code = two ? of_file(options->arguments[1], NULL, &from) : of_cluster(&from);
    if (code == HF_EXIT_OK)
        code = of_file(options->arguments[two ? 2 : 1], from.spec, &to);
    if (code == HF_EXIT_OK && from.hidden) {
        (void)hf_config_hide_secrets(to.spec);
        (void)fputs(
            "Secrets are not compared, because reading them requires the administer role.\n",
            stderr);
    }
    if (code == HF_EXIT_OK)
        code = compare(&from, &to, options->json);
    free(from.spec);
    free(to.spec);
    return code;
}

#define ROLLBACK_OPTIONS (HF_OPTION_DRY_RUN | HF_OPTION_FORCE | HF_OPTION_ADMITTED)
#define HISTORY_OPTIONS (HF_OPTION_COUNT | HF_OPTION_ALL)

static const struct part {
    const char *word;
    int (*run)(const struct hf_options *options);
    int arguments_min, arguments_max;
    const char *wanted;
} parts[] = {
    {"diff", diff, 2, 3, "one or two files, for example: holdfast config diff cluster.yaml"},
    {"edit", hf_config_edit, 1, 2, "at most one argument, a saved draft"},
    {"history", hf_config_history, 1, 1, "no arguments"},
    {"show", hf_config_show, 2, 2, "a version number, for example: holdfast config show 7"},
    {"rollback", hf_config_rollback, 2, 2,
     "a version number, for example: holdfast config rollback 7"},
};

/* Each option is one of the verb's, and of some of its parts only. */
static int check_options(const struct part *part, const struct hf_options *options)
{
    bool of_rollback = options->dry_run || options->force || options->yes || options->override;
    if (of_rollback && part->run != hf_config_rollback && part->run != hf_config_edit)
        return hf_answer_usage(VERB, "--dry-run, --force, --yes and --override-survive are only "
                                     "valid with rollback or edit");
    if ((options->count || options->all) && part->run != hf_config_history)
        return hf_answer_usage(VERB, "-n and --all are only valid with history");
    return HF_EXIT_OK;
}

int verb_config(int argc, char **argv)
{
    struct hf_options options;
    int code = hf_options_parse(argc, argv, HF_OPTION_JSON | ROLLBACK_OPTIONS | HISTORY_OPTIONS, 1,
                                3, "a subcommand: diff, edit, history, show or rollback", &options);
    if (code != HF_EXIT_OK)
        return code;
    for (size_t p = 0; p < sizeof(parts) / sizeof(parts[0]); p++) {
        const struct part *part = &parts[p];
        if (strcmp(options.arguments[0], part->word) != 0)
            continue;
        if (options.argument_count < part->arguments_min ||
            options.argument_count > part->arguments_max)
            return hf_answer_usage(VERB, "%s takes %s", part->word, part->wanted);
        code = check_options(part, &options);
        return code == HF_EXIT_OK ? part->run(&options) : code;
    }
    return hf_answer_usage(
        VERB, "unknown subcommand '%s'; expected diff, edit, history, show or rollback",
        options.arguments[0]);
}
