#include "cli/plan/admit.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/answer.h"
#include "cli/plan/admit_installed.h"
#include "cli/plan/admit_timings.h"
#include "cli/plan/admit_words.h"
#include "cli/read_file.h"

static void say_command(const struct hf_admit_action *action, const char *option,
                        struct hf_strbuf *out)
{
    hf_strbuf_add(out, "holdfast ");
    hf_admit_say_action(action, out);
    hf_strbuf_addf(out, " %s\n", option);
}

static void say_rule(const struct hf_admit_action *action, const struct hf_admit_plans *plans,
                     struct hf_strbuf *out)
{
    bool pairs = hf_plan_wants_pairs(plans->after->input);
    hf_strbuf_addf(out,
                   "Refused: policy.survive is %u, so the cluster must continue to tolerate the "
                   "%s; nothing was changed.\n"
                   "  Run `holdfast plan` to see what capacity to add.\n"
                   "  To override the policy in an emergency, run: ",
                   (unsigned)plans->after->input->survive,
                   pairs ? "loss of one or two nodes" : "loss of one node");
    say_command(action, "--override-survive", out);
}

static bool may_ask(const struct hf_options *options)
{
    bool reads_file = options->argument_count > 0 && strcmp(options->arguments[0], "-") == 0;
    return !options->json && !reads_file && isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
}

static int ask(void)
{
    char line[64];
    (void)fputs("Continue anyway? [y/N] ", stderr);
    if (!fgets(line, sizeof(line), stdin))
        line[0] = '\0';
    line[strcspn(line, "\r\n")] = '\0';
    if (strcmp(line, "y") == 0 || strcmp(line, "Y") == 0 || strcmp(line, "yes") == 0)
        return HF_EXIT_OK;
    (void)fputs("not confirmed; nothing was changed.\n", stderr);
    return HF_EXIT_REFUSED;
}

static int not_asked(const struct hf_admit_action *action)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_strbuf_addf(&out,
                   "Confirmation is required, but %s; nothing was changed.\n"
                   "  To continue anyway, run: ",
                   action->options->json ? "--json disables prompts"
                                         : "there is no terminal for a prompt");
    say_command(action, "--yes", &out);
    (void)fputs(out.data, stderr);
    return HF_EXIT_NOT_CONFIRMED;
}

/* Something becomes worse, and has been told: may it be done? */
static int permission(const struct hf_admit_action *action, const struct hf_admit_plans *plans)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    int leave = hf_admit_leave(action->options, plans);
    if (leave == HF_EXIT_RULE) {
        say_rule(action, plans, &out);
        (void)fputs(out.data, stderr);
        return HF_EXIT_RULE;
    }
    if (plans->compared.breaks_rule)
        (void)fprintf(stderr,
                      "policy.survive is %u; the policy was overridden, so the cluster will "
                      "tolerate fewer node failures than it requires.\n",
                      (unsigned)plans->after->input->survive);
    if (leave == HF_EXIT_OK)
        return HF_EXIT_OK;
    return may_ask(action->options) ? ask() : not_asked(action);
}

/* An action is not held up by what is not known of it. */
static void tell_unchecked(const struct hf_admit_action *action, enum hf_admit_result result,
                           int budget_ms)
{
    (void)fprintf(stderr, "holdfast %s: the effect on failure tolerance could not be checked%s",
                  action->verb, result == HF_ADMIT_LATE ? " in time" : "");
    if (result == HF_ADMIT_LATE)
        (void)fprintf(stderr, " (%d s)", budget_ms / 1000);
    (void)fprintf(stderr, "; continuing without this check.\n");
}

static int judge(const struct hf_admit_action *action, const struct hf_admit_plans *plans)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_admit_say_moves(action, plans, &out);
    if (hf_admit_is_worse(plans))
        hf_admit_say_worse(action, plans, &out);
    else
        hf_admit_say_good(plans, &out);
    (void)fputs(out.data, stderr);
    return hf_admit_is_worse(plans) ? permission(action, plans) : HF_EXIT_OK;
}

/* What apply would say to this, as part of the answer. */
static int foretell(const struct hf_admit_action *action, const struct hf_admit_plans *plans)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_admit_say_moves(action, plans, &out);
    hf_admit_say_verdict("afterwards", plans, &out);
    if (hf_admit_is_worse(plans))
        hf_admit_say_worse(action, plans, &out);
    if (plans->compared.breaks_rule)
        hf_strbuf_addf(&out, "%s will refuse this change because policy.survive is %u.\n",
                       action->verb, (unsigned)plans->after->input->survive);
    else if (hf_admit_is_worse(plans))
        hf_strbuf_addf(&out, "%s will ask for confirmation unless you use --yes.\n", action->verb);
    return hf_answer_print(&out);
}

static int admit(const struct hf_admit_action *action, json_t **ret_json)
{
    struct hf_admit_plans plans;
    const struct hf_options *options = action->options;
    int code = HF_EXIT_OK;
    enum hf_admit_result result = hf_admit_plan(action, &plans);
    if (result == HF_ADMIT_LATE || result == HF_ADMIT_FAILED) {
        tell_unchecked(action, result, plans.budget_ms);
        *ret_json = hf_admit_json(NULL);
    } else if (result == HF_ADMIT_PLANNED) {
        *ret_json = hf_admit_json(&plans);
        if (!options->dry_run)
            code = judge(action, &plans);
        else if (!options->json)
            code = foretell(action, &plans);
    }
    hf_admit_plans_free(&plans);
    return code;
}

int hf_admit(const char *verb, const struct hf_options *options)
{
    struct hf_admit_action action = {.verb = verb, .options = options};
    json_t *json = NULL;
    int code = admit(&action, &json);
    json_decref(json);
    return code;
}

static int works(const char *verb, const char *name, const char *text, size_t length, bool force,
                 bool *ret_partly)
{
    int code = hf_admit_timings(verb, name, text, length);
    return code == HF_EXIT_OK ? hf_admit_installed(verb, name, text, length, force, ret_partly)
                              : code;
}

int hf_admit_works(const char *verb, const char *name, const char *text, size_t length, bool force)
{
    return works(verb, name, text, length, force, &(bool){false});
}

int hf_admit_file(const char *verb, const char *name, const struct hf_options *options,
                  const char *text, size_t length, json_t **ret_json)
{
    struct hf_admit_action action = {
        .verb = verb, .options = options, .name = name, .text = text, .length = length};
    *ret_json = NULL;
    int code = works(verb, name, text, length, options->force, &action.partly);
    return code == HF_EXIT_OK ? admit(&action, ret_json) : code;
}

int hf_admit_file_alone(const struct hf_options *options, const char *text, size_t length,
                        json_t **ret_json)
{
    struct hf_admit_action action = {.verb = "apply",
                                     .options = options,
                                     .name = hf_read_file_name(options->arguments[0]),
                                     .text = text,
                                     .length = length};
    struct hf_admit_plans plans;
    if (hf_admit_timings(action.verb, action.name, text, length) != HF_EXIT_OK)
        return HF_EXIT_FILE;
    enum hf_admit_result result = hf_admit_plan_alone(&action, &plans);
    int code = result == HF_ADMIT_NOTHING ? HF_EXIT_FILE : HF_EXIT_REFUSED;
    if (result == HF_ADMIT_FAILED)
        (void)fprintf(stderr, "holdfast apply: out of memory\n");
    if (result == HF_ADMIT_PLANNED) {
        *ret_json = hf_admit_json(&plans);
        struct hf_strbuf HF_STRBUF_CLEANUP out;
        hf_strbuf_init(&out);
        hf_strbuf_add(&out, "no cluster is running on this host, so the file cannot be compared "
                            "with a current configuration.\n");
        hf_admit_say_verdict("based on the file alone", &plans, &out);
        code = options->json ? HF_EXIT_OK : hf_answer_print(&out);
    }
    hf_admit_plans_free(&plans);
    return code;
}
