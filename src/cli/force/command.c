/* holdfast force-quorum: the nodes that are left go on without a majority that will never return.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/answer.h"
#include "cli/force/command.h"
#include "cli/force/force.h"
#include "cli/result.h"
#include "daemon/words/reply.h"

struct wish {
    bool dry_run, json;
    unsigned count;
    const char *lost[HF_NODES_MAX];
};

static int parse(int argc, char **argv, struct wish *ret)
{
    for (int a = 1; a < argc; a++) {
        bool joined = strncmp(argv[a], "--lost=", 7) == 0;
        if (!strcmp(argv[a], "--dry-run"))
            ret->dry_run = true;
        else if (!strcmp(argv[a], "--json"))
            ret->json = true;
        else if (!joined && strcmp(argv[a], "--lost") != 0)
            return hf_answer_usage(
                argv[0], "unknown option '%.64s'; specify each lost node with --lost NODE",
                argv[a]);
        else if ((!joined && a + 1 == argc) || ret->count == HF_NODES_MAX)
            return hf_answer_usage(
                argv[0], "--lost requires a node name; repeat the option for each lost node");
        else
            ret->lost[ret->count++] = joined ? argv[a] + 7 : argv[++a];
    }
    return HF_EXIT_OK;
}

/* Each name has to be typed: a reflex "y" must not be enough. */
static int confirm(struct hf_force *force)
{
    for (uint64_t left = force->lost; left; left &= left - 1) {
        const char *name = hf_force_name(force, (uint8_t)__builtin_ctzll(left));
        char line[256] = "";
        if (!isatty(STDIN_FILENO)) {
            (void)hf_force_refuse(force, "not-confirmed",
                                  "confirmation is required, but standard input is not a terminal\n"
                                  "  Make sure that the lost nodes are powered off, then list each "
                                  "one, for example: --lost %s",
                                  name);
            return HF_EXIT_USAGE;
        }
        (void)fprintf(
            stderr,
            "\nIs %s powered off, and should it be removed permanently? Type its name to confirm: ",
            name);
        bool typed = fgets(line, sizeof(line), stdin);
        line[strcspn(line, "\r\n")] = '\0';
        if (!typed || strcmp(line, name) != 0)
            return hf_force_refuse(force, "not-confirmed", "the removal of %s was not confirmed",
                                   name);
    }
    return HF_EXIT_OK;
}

/* A look takes time, in which a witness may give its vote, or a node come. */
static int look(struct hf_force *force)
{
    (void)fprintf(stderr,
                  "checking the networks and shared disks for activity from the lost nodes ...\n");
    int code = hf_force_look(force);
    return code == HF_EXIT_OK ? hf_force_judge(force) : code;
}

static void say(void (*show)(const json_t *, struct hf_strbuf *), const json_t *plan)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    show(plan, &out);
    (void)hf_answer_print(&out);
}

static int run(struct hf_force *force, const struct wish *wish, json_t **ret_plan, bool *ret_begun)
{
    bool up = false;
    int code = hf_force_begin(force, wish->lost, wish->count);
    if (code == HF_EXIT_OK && !force->done)
        code = look(force);
    if (code != HF_EXIT_OK)
        return code;
    *ret_plan = hf_force_json(force);
    bool asks = !wish->count && !wish->dry_run && force->lost;
    if (!force->done && (asks || !wish->json))
        say(hf_force_show, *ret_plan);
    if (asks && (code = confirm(force)) == HF_EXIT_OK)
        code = look(force);
    *ret_begun = code == HF_EXIT_OK && !wish->dry_run;
    if (*ret_begun)
        code = hf_force_carry_out(force, &up);
    (void)json_object_set_new(*ret_plan, "forced", json_boolean(*ret_begun || force->done));
    (void)json_object_set_new(*ret_plan, "up", json_boolean(up));
    return code;
}

static int tell(const struct hf_force *force, const struct wish *wish, json_t *plan, int code,
                bool begun)
{
    if (code != HF_EXIT_OK) {
        (void)fprintf(stderr, "holdfast force-quorum: %s\n%s\n", force->error.text,
                      code == HF_EXIT_TIMED_OUT ? "Quorum was forced; only the wait for this node "
                                                  "to come up timed out. Check holdfast status."
                      : begun
                          ? "The operation is incomplete. Fix the error and run the command again."
                          : "Nothing was changed.");
    } else if (!wish->json && wish->dry_run) {
        (void)printf("\n%sDry run: nothing was changed.\n",
                     force->done ? "Quorum has already been forced. " : "");
    } else if (!wish->json) {
        say(hf_force_show_next, plan);
    }
    if (!wish->json)
        return code;
    json_t *reply =
        code == HF_EXIT_OK
            ? json_pack("{s:O}", "data", plan)
            : json_pack("{s:o}", "data", hf_control_error(force->code, force->error.text, NULL));
    int printed = hf_answer_print_json(reply);
    json_decref(reply);
    return code == HF_EXIT_OK ? printed : code;
}

int hf_force_command(int argc, char **argv)
{
    static struct hf_force force;
    struct wish wish = {0};
    json_t *plan = NULL;
    bool begun = false;
    int code = parse(argc, argv, &wish);
    if (code != HF_EXIT_OK)
        return code;
    /* Beside JSON, what is for people goes to standard error. */
    int out = wish.json ? fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3) : -1;
    if (out >= 0)
        (void)dup2(STDERR_FILENO, STDOUT_FILENO);
    int lock = open("/run/holdfast/.forcing", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (lock >= 0 && lockf(lock, F_TLOCK, 0) < 0)
        code = hf_force_refuse(&force, "busy",
                               "another force-quorum command is already running on this node");
    else
        code = run(&force, &wish, &plan, &begun);
    if (begun)
        hf_result_changed();
    (void)fflush(stdout);
    if (out >= 0)
        (void)dup2(out, STDOUT_FILENO);
    code = tell(&force, &wish, plan, code, begun);
    json_decref(plan);
    free(force.core);
    return code;
}
