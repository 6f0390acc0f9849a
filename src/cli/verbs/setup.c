/* holdfast setup: asks, shows what failures would do, writes cluster.yaml, and applies it. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/durable_file.h"
#include "base/json.h"
#include "cli/answer.h"
#include "cli/plan/admit_words.h"
#include "cli/result.h"
#include "cli/setup/wizard.h"
#include "cli/spec_text.h"
#include "cli/verbs.h"
#include "cli/verbs/apply_text.h"

#define VERB "setup"

/* The configuration in words, and what `holdfast plan` says to it. */
static int show(const struct hf_options *options, const char *text)
{
    struct hf_admit_action action = {.verb = VERB,
                                     .options = options,
                                     .name = "the configuration",
                                     .text = text,
                                     .length = strlen(text)};
    struct hf_admit_plans plans;
    struct hf_spec *checked = NULL;
    int code = hf_spec_of_text(VERB, action.name, text, strlen(text), &checked);
    free(checked);
    if (code != HF_EXIT_OK)
        return code;
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_strbuf_addf(&out, "\n%s\n", text);
    if (hf_admit_plan_alone(&action, &plans) == HF_ADMIT_PLANNED)
        hf_admit_say_verdict("Fault tolerance", &plans, &out);
    hf_admit_plans_free(&plans);
    return hf_answer_print(&out);
}

/* Asked again from the beginning until it is right; without a terminal, once. */
static int choose(struct hf_ask *ask, const struct hf_options *options, struct hf_strbuf *text)
{
    struct hf_validate_source source;
    struct hf_options of_cluster = {.timeout_s = options->timeout_s};
    struct hf_progress progress = hf_progress_begin();
    int code = hf_validate_gather(VERB, &of_cluster, &progress, &source);
    hf_progress_end(&progress);
    struct hf_spec *spec = calloc(1, sizeof(*spec));
    bool right = false;
    while (code == HF_EXIT_OK && spec && !right) {
        hf_spec_assign(spec, source.input.spec);
        text->length = 0;
        code = hf_wizard_choose(ask, &source.input, spec);
        if (code == HF_EXIT_OK && hf_wizard_text(spec, text) < 0)
            code = HF_EXIT_REFUSED;
        if (code == HF_EXIT_OK)
            code = show(options, text->data);
        right = !ask->terminal;
        if (code == HF_EXIT_OK && !right)
            code = hf_ask_yes(ask, "right",
                              "Is this configuration correct? (no repeats the questions)", true,
                              &right);
    }
    free(spec);
    hf_validate_release(&source);
    return code;
}

/* A file can be written there: else it would be told when everything has been answered. */
static bool is_writable(void *user, const char *value, char *why, size_t room)
{
    char folder[HF_ASK_VALUE_MAX];
    struct stat found;
    const char *slash = strrchr(value, '/');
    (void)user;
    (void)snprintf(folder, sizeof(folder), "%.*s", slash ? (int)(slash - value) + 1 : 1,
                   slash ? value : ".");
    (void)snprintf(why, room, "%s is a directory; enter a file name", value);
    if (!value[0] || (stat(value, &found) == 0 && S_ISDIR(found.st_mode)))
        return false;
    int r = access(folder, W_OK);
    (void)snprintf(why, room, "%s: %s", folder, r < 0 ? strerror(errno) : "");
    return r == 0;
}

static int write_file(struct hf_ask *ask, const struct hf_options *options, const char *text,
                      char *name)
{
    bool replace = options->force;
    int code = hf_ask(ask,
                      &(struct hf_ask_question){.name = "file",
                                                .text = "Save the configuration as",
                                                .fallback = "cluster.yaml",
                                                .check = is_writable},
                      name);
    if (code == HF_EXIT_OK && !replace && access(name, F_OK) == 0) {
        char question[HF_ASK_VALUE_MAX + 40];
        (void)snprintf(question, sizeof(question), "%s exists; replace it?", name);
        code = hf_ask_yes(ask, "replace", question, false, &replace);
        if (code == HF_EXIT_OK && !replace) {
            (void)fprintf(stderr, "%s was not replaced; nothing was changed.\n", name);
            code = HF_EXIT_REFUSED;
        }
    }
    int rc = code == HF_EXIT_OK ? hf_durable_file_write(name, text, strlen(text), 0644) : 0;
    if (rc == 0 && code == HF_EXIT_OK)
        hf_result_changed();
    if (rc == 0)
        return code;
    (void)fprintf(stderr,
                  "cannot write %s: %s\n"
                  "nothing was changed.\n",
                  name, strerror(-rc));
    return HF_EXIT_FILE;
}

static int apply(struct hf_ask *ask, struct hf_options *options, const char *text, const char *name)
{
    bool go = options->dry_run;
    int code =
        go ? HF_EXIT_OK : hf_ask_yes(ask, "apply", "Apply the configuration now?", true, &go);
    if (code != HF_EXIT_OK)
        return code;
    if (!go) {
        (void)printf("%s was saved but not applied. To apply it: holdfast apply %s\n", name, name);
        return HF_EXIT_OK;
    }
    options->arguments[options->argument_count++] = name;
    struct hf_apply_text what = {
        .verb = "apply", .options = options, .name = name, .text = text, .length = strlen(text)};
    code = hf_apply_text(&what, NULL);
    if (code == HF_EXIT_OK && !options->dry_run)
        (void)printf("next: holdfast status, then holdfast validate\n");
    return code;
}

static int run(struct hf_ask *ask, struct hf_options *options)
{
    char name[HF_ASK_VALUE_MAX] = "cluster.yaml";
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    int code = hf_wizard_start(ask, options);
    options->json = false; /* the whole transcript becomes the field `text` */
    if (code == HF_EXIT_OK)
        code = choose(ask, options, &text);
    if (code == HF_EXIT_OK)
        code =
            hf_ask_end(ask, " cluster node public private init witness right file replace apply ");
    if (code == HF_EXIT_OK && !options->dry_run)
        code = write_file(ask, options, text.data, name);
    return code == HF_EXIT_OK ? apply(ask, options, text.data, name) : code;
}

int verb_setup(int argc, char **argv)
{
    struct hf_options options;
    int code = hf_options_parse(
        argc, argv, HF_OPTION_ANSWERS | HF_OPTION_YES | HF_OPTION_FORCE | HF_OPTION_DRY_RUN, 0, 0,
        "", &options);
    struct hf_ask *ask = code == HF_EXIT_OK ? calloc(1, sizeof(*ask)) : NULL;
    if (code != HF_EXIT_OK || !ask)
        return code != HF_EXIT_OK ? code : HF_EXIT_REFUSED;
    code = hf_ask_begin(ask, VERB, options.answers, options.yes);
    if (code == HF_EXIT_OK && !ask->terminal && !options.answers && !options.yes)
        code = hf_answer_usage(VERB, "cannot ask questions without a terminal; use --answers FILE, "
                                     "or --yes to accept the defaults");
    if (code == HF_EXIT_OK)
        code = run(ask, &options);
    free(ask);
    return code;
}
