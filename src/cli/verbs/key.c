/* holdfast key renew: all nodes get a new key for what they tell each other. */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/ca.h"
#include "base/json.h"
#include "cli/answer.h"
#include "cli/control_client.h"
#include "cli/options.h"
#include "cli/verbs.h"
#include "cli/verbs/preview.h"

#define WAIT_MS 60000 /* the daemon answers after 40 s at the latest */

static int tell(const json_t *reply, bool json)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    if (json)
        return hf_answer_print_json(reply);
    int nodes = (int)hf_json_int(json_object_get(reply, "data"), "nodes");
    hf_strbuf_addf(
        &out,
        "The cluster key was renewed on %d node%s. The old key is no longer valid.\n"
        "The certificate authority has changed too. Give the new " HF_CA_FILE " to TLS\n"
        "clients, and to any second site for its certificate.ca. The old file keeps working\n"
        "through seven renewals, but with it they still trust the old key.\n"
        "MySqlConnector for .NET needs both files at first; see docs/how-to/tls.md.\n"
        "A removed node has other secrets too, such as the backup key and the storage\n"
        "credentials. To rotate them, see docs/how-to/replace-node.md.\n",
        nodes, nodes == 1 ? "" : "s");
    return hf_answer_print(&out);
}

/* Each thing once. user: what was said last. */
static bool say_waiting(void *user, const json_t *line)
{
    struct hf_error *said = user;
    const char *text = hf_json_text(line, "text");
    if (text[0] && strcmp(text, said->text) != 0)
        (void)fprintf(stderr, "%s\n", text);
    hf_error_set(said, "%s", text);
    return true;
}

static void interrupted(int number)
{
    static const char text[] = "\nholdfast key: a key renewal that has started continues in the "
                               "background. For the result: holdfast history\n";
    (void)!write(STDERR_FILENO, text, sizeof(text) - 1);
    (void)raise(number);
}

static int ask(json_t **ret_reply, struct hf_error *error)
{
    struct sigaction once = {.sa_handler = interrupted, .sa_flags = (int)SA_RESETHAND}, before;
    struct hf_error said = {""};
    json_t *request = json_pack("{s:s}", "verb", "renew-key");
    unsigned tries = 0;
    int r;
    (void)sigaction(SIGINT, &once, &before);
    do {
        if (tries == 1)
            (void)fputs("waiting for an earlier key renewal or a membership change to finish\n",
                        stderr);
        r = hf_control_stream(request, WAIT_MS, say_waiting, &said, ret_reply, error);
    } while (r == 0 && hf_answer_again(ret_reply, &tries));
    (void)sigaction(SIGINT, &before, NULL);
    json_decref(request);
    return r;
}

int verb_key(int argc, char **argv)
{
    struct hf_options options;
    struct hf_error error = {""};
    json_t *reply = NULL;
    int code =
        hf_options_parse(argc, argv, HF_OPTION_DRY_RUN, 1, 1, "a subcommand: renew", &options);
    if (code != HF_EXIT_OK)
        return code;
    if (strcmp(options.arguments[0], "renew") != 0)
        return hf_answer_usage(argv[0], "unknown subcommand '%s'; expected renew",
                               options.arguments[0]);
    if (options.dry_run)
        return hf_preview(json_pack("{s:s}", "verb", "renew-key"), &options);
    int r = ask(&reply, &error);
    if (r != 0)
        return hf_answer_failed(r, &error);
    code = hf_json_bool(reply, "ok") ? tell(reply, options.json) : hf_answer_refused(reply);
    json_decref(reply);
    return code;
}
