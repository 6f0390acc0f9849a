/*
 * holdfast promote, demote and rebuild. The daemon says what each would do, and what of that has to
 * be said back; it takes the command only with exactly those words.
 */
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/json.h"
#include "cli/answer.h"
#include "cli/control_client.h"
#include "cli/verbs.h"
#include "cli/verbs/follow.h"

#define ACCEPTED (HF_OPTION_WAITING | HF_OPTION_JSON | HF_OPTION_DRY_RUN)
#define AGAIN_MS 250
#define AGAIN_TIMES 24u /* for what was done at the other site to be heard here */
#define TYPED_MAX 256u

struct command {
    const char *verb, *doing;
    const char *request; /* the verb of the control protocol; NULL = the same */
    const char *lose;    /* NULL = nothing is accepted */
    bool failover, switchover;
    char typed[TYPED_MAX], member[TYPED_MAX];
    struct hf_options options;
};

static json_t *request_of(const struct command *command)
{
    return json_pack("{s:s, s:s, s:s*, s:o*, s:o*, s:o*, s:o*}", "verb",
                     command->request ? command->request : command->verb, "instance",
                     command->options.arguments[0], "lose", command->lose, "anyway",
                     command->options.anyway ? json_true() : NULL, "force",
                     command->options.force ? json_true() : NULL, "failover",
                     command->failover ? json_true() : NULL, "switchover",
                     command->switchover ? json_true() : NULL);
}

static const json_t *told_in(const json_t *reply)
{
    return json_object_get(reply, hf_json_bool(reply, "ok") ? "data" : "error");
}

/* What the other site said before this command began is no proof: it may have been promoted since.
 */
static bool is_settled(const json_t *told, uint64_t began_ms)
{
    return !hf_json_bool(told, "settles") &&
           hf_json_int(told, "rested_ago_ms") <= (int64_t)(hf_monotonic_ms() - began_ms);
}

static int foresee(const struct command *command, json_t **ret)
{
    struct hf_error error = {0};
    json_t *request = request_of(command);
    uint64_t began_ms = hf_monotonic_ms();
    int r = 0;
    if (json_object_set_new(request, "dry_run", json_true()) < 0)
        return hf_answer_usage(command->verb, "an argument is not valid UTF-8");
    for (unsigned tries = 0;; tries++) {
        r = hf_control_call(request, ret, &error);
        if (r != 0 || command->lose || tries == AGAIN_TIMES || is_settled(told_in(*ret), began_ms))
            break;
        json_decref(*ret);
        *ret = NULL;
        (void)poll(NULL, 0, AGAIN_MS);
    }
    json_decref(request);
    if (r != 0)
        return hf_answer_failed(r, &error);
    return hf_json_bool(*ret, "ok") ? HF_EXIT_OK : hf_answer_refused(*ret);
}

static void say_way(const struct command *command, const char *lose, struct hf_strbuf *out)
{
    hf_strbuf_addf(out, "holdfast %s %s ", command->verb, command->options.arguments[0]);
    if (strcmp(command->verb, "promote") == 0)
        hf_strbuf_addf(out, "%s--lose '%s'\n", command->options.force ? "--force " : "", lose);
    else
        hf_strbuf_add(out, "--yes\n");
}

static int foretell(const struct command *command, const json_t *reply)
{
    struct hf_terminal terminal = hf_terminal_get();
    const char *lose = hf_json_text(told_in(reply), "lose");
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    if (command->options.json)
        return hf_answer_print_json(reply);
    hf_terminal_wrap(&terminal, &out, 0, 0, hf_json_text(told_in(reply), "text"));
    hf_strbuf_add(&out, lose[0] ? "Nothing was changed. To proceed: " : "Nothing was changed.\n");
    if (lose[0])
        say_way(command, lose, &out);
    return hf_answer_print(&out);
}

/* It has to be typed: a reflex "y" must not be enough. */
static int ask(struct command *command, const json_t *told)
{
    const char *lose = hf_json_text(told, "lose");
    int code = hf_answer_ask_may(HF_ROLE_ADMINISTER);
    if (code != HF_EXIT_OK)
        return code;
    (void)fprintf(stderr,
                  "%s\n\n"
                  "To confirm, type: %s\n"
                  "> ",
                  hf_json_text(told, "text"), lose);
    if (!fgets(command->typed, sizeof(command->typed), stdin))
        command->typed[0] = '\0';
    command->typed[strcspn(command->typed, "\r\n")] = '\0';
    command->lose = command->typed;
    if (strcmp(command->typed, lose) == 0)
        return HF_EXIT_OK;
    (void)fputs("not confirmed; nothing was changed.\n", stderr);
    return HF_EXIT_REFUSED;
}

static void print_caveats(const struct command *command, const json_t *told)
{
    const json_t *caveats = json_object_get(told, "caveats");
    /* Every daemon that verifies switchovers also sends this list. */
    if (!caveats && strcmp(command->verb, "promote") == 0)
        (void)fputs(
            "note: this node runs an older holdfastd, which does not verify that the replica has "
            "every commit. Commits that did not wait for replication may be missing.\n",
            stderr);
    for (size_t k = 0; k < json_array_size(caveats); k++)
        (void)fprintf(stderr, "note: %s\n", hf_json_text(json_array_get(caveats, k), "text"));
}

/* Without a terminal it is sent as it is: the daemon's refusal has the option. */
static int run(struct command *command)
{
    const struct hf_options *options = &command->options;
    json_t *reply = NULL;
    char what[160];
    int code = foresee(command, &reply);
    if (options->yes && !command->lose && hf_json_bool(told_in(reply), "source_stopped")) {
        (void)snprintf(command->typed, sizeof(command->typed), "%s",
                       hf_json_text(told_in(reply), "lose"));
        command->lose = command->typed;
    }
    bool asks = !command->lose && hf_json_text(told_in(reply), "lose")[0] && !options->json &&
                isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
    if (code == HF_EXIT_OK)
        print_caveats(command, told_in(reply));
    if (code == HF_EXIT_OK && options->dry_run)
        code = foretell(command, reply);
    else if (code == HF_EXIT_OK && asks)
        code = ask(command, told_in(reply));
    else if (code == HF_EXIT_OK && hf_json_bool(told_in(reply), "failover") &&
             (command->lose || !hf_json_text(told_in(reply), "lose")[0]))
        (void)fprintf(stderr, "%s\n", hf_json_text(told_in(reply), "text"));
    json_decref(reply);
    if (code != HF_EXIT_OK || options->dry_run)
        return code;
    (void)snprintf(what, sizeof(what), "%s %s", command->doing, options->arguments[0]);
    code = hf_follow_run(request_of(command), options, what, options->arguments[0]);
    if (code == HF_EXIT_TIMED_OUT && command->switchover)
        (void)fputs("  The other site still promotes itself when it has every commit. Run holdfast "
                    "status there before you promote either site.\n",
                    stderr);
    return code;
}

/* Removes the options that only promote has from the arguments. */
static int take_options(int *argc, char **argv, struct command *command)
{
    const char **ret = &command->lose;
    int kept = 1;
    for (int k = 1; k < *argc; k++) {
        if (strcmp(argv[k], "--lose") == 0)
            *ret = ++k < *argc ? argv[k] : "";
        else if (strncmp(argv[k], "--lose=", 7) == 0)
            *ret = argv[k] + 7;
        else if (strcmp(argv[k], "--failover") == 0)
            command->failover = true;
        else
            argv[kept++] = argv[k];
    }
    *argc = kept;
    argv[kept] = NULL;
    if (*ret && !**ret)
        return hf_answer_usage(
            argv[0],
            "--lose requires a value: the possible data loss, exactly as --dry-run prints it");
    return HF_EXIT_OK;
}

static int parse(int argc, char **argv, unsigned more, struct command *command)
{
    struct hf_options *options = &command->options;
    int code = hf_options_parse(argc, argv, ACCEPTED | more, 1, 2, "an instance name", options);
    if (code == HF_EXIT_OK && options->argument_count == 2) {
        (void)snprintf(command->member, sizeof(command->member), "%s@%s", options->arguments[0],
                       options->arguments[1]);
        options->arguments[0] = command->member;
    }
    return code;
}

int verb_promote(int argc, char **argv)
{
    struct command command = {.verb = "promote", .doing = "promoting"};
    int code = take_options(&argc, argv, &command);
    if (code == HF_EXIT_OK)
        code = parse(argc, argv, HF_OPTION_ANYWAY | HF_OPTION_YES, &command);
    return code == HF_EXIT_OK ? run(&command) : code;
}

int verb_demote(int argc, char **argv)
{
    struct command command = {.verb = "demote", .doing = "demoting"};
    const struct hf_own_option own[] = {{"switchover", &command.switchover, NULL}, {0}};
    int code = hf_options_parse_own(argc, argv, ACCEPTED | HF_OPTION_ANYWAY, own, 1, 1,
                                    "an instance name", &command.options);
    if (command.switchover)
        command.doing = "switching over";
    return code == HF_EXIT_OK ? run(&command) : code;
}

int verb_rebuild(int argc, char **argv)
{
    struct command command = {.verb = "rebuild", .request = "recopy", .doing = "rebuilding"};
    int code = parse(argc, argv, HF_OPTION_YES, &command);
    if (code == HF_EXIT_OK && command.options.yes)
        command.lose = command.options.arguments[0];
    return code == HF_EXIT_OK ? run(&command) : code;
}
