#include <stdio.h>
#include <string.h>

#include "base/json.h"
#include "cli/answer.h"
#include "cli/control_client.h"
#include "cli/options.h"
#include "cli/output/time_text.h"
#include "cli/verbs.h"
#include "cli/verbs/preview.h"
#include "cli/verbs/token.h"

/* Takes over request. A daemon that was not started again since an upgrade knows no "node". */
static int ask(json_t *request, const char *node, json_t **ret_reply)
{
    struct hf_error error = {""};
    json_t *reply = NULL;
    if (node)
        (void)json_object_set_new(request, "node", json_string(node));
    int r = hf_control_call(request, &reply, &error);
    const json_t *refusal = json_object_get(reply, "error");
    if (node && hf_json_is(refusal, "code", "bad-request") &&
        strstr(hf_json_text(refusal, "text"), "'node'")) {
        (void)fputs(
            "This node runs an older holdfastd, so the join token is valid for any node name.\n",
            stderr);
        (void)json_object_del(request, "node");
        json_decref(reply);
        return hf_answer_get(request, ret_reply);
    }
    json_decref(request);
    *ret_reply = reply;
    return r != 0 ? hf_answer_failed(r, &error) : refusal ? hf_answer_refused(reply) : HF_EXIT_OK;
}

int hf_token_print(const struct hf_options *options, const char *node)
{
    json_t *reply = NULL;
    json_t *request = json_pack("{s:s}", "verb", "token");
    if (options->ttl_s)
        (void)json_object_set_new(request, "ttl_s", json_integer(options->ttl_s));
    if (options->also_public)
        (void)json_object_set_new(request, "public", json_true());
    if (options->dry_run)
        return hf_preview(request, options);
    int code = ask(request, node, &reply);
    if (code != HF_EXIT_OK) {
        json_decref(reply);
        return code;
    }
    if (options->json) {
        code = hf_answer_print_json(reply);
    } else {
        /* The token alone goes to standard output, so that a script can take it. */
        const json_t *data = json_object_get(reply, "data");
        int64_t ttl_ms = hf_json_int(data, "ttl_s") * 1000;
        (void)fprintf(stderr,
                      "Run this as root on the new node within %s:\n"
                      "  holdfast join --node %s --public ADDRESS [--private ADDRESS]\n"
                      "Enter the following token when prompted. Keep it secret: it allows one host "
                      "to join the cluster.\n",
                      hf_time_period(ttl_ms).text, node ? node : "NAME");
        code = printf("%s\n", hf_json_text(data, "token")) > 0 && fflush(stdout) == 0
                   ? HF_EXIT_OK
                   : HF_EXIT_REFUSED;
    }
    json_decref(reply);
    return code;
}

int verb_token(int argc, char **argv)
{
    struct hf_options options;
    int code = hf_options_parse(argc, argv, HF_OPTION_TTL | HF_OPTION_PUBLIC | HF_OPTION_DRY_RUN, 0,
                                0, "", &options);
    return code == HF_EXIT_OK ? hf_token_print(&options, NULL) : code;
}
