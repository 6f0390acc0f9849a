/* holdfast key renew: all nodes get a new key for what they tell each other. */
#include <stdio.h>
#include <string.h>

#include "cli/answer.h"
#include "cli/control_client.h"
#include "cli/json_get.h"
#include "cli/options.h"
#include "cli/verbs.h"

#define WAIT_MS 60000 /* the daemon answers after 40 s at the latest */

static int tell(const json_t *reply, bool json)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    if (json)
        return hf_answer_print_json(reply);
    int nodes = (int)hf_json_int(json_object_get(reply, "data"), "nodes");
    hf_strbuf_addf(&out,
                   "The cluster has a new key, on %d node%s. The old one opens nothing any more.\n",
                   nodes, nodes == 1 ? "" : "s");
    return hf_answer_print(&out);
}

int verb_key(int argc, char **argv)
{
    struct hf_options options;
    struct hf_error error = {""};
    json_t *reply = NULL;
    unsigned tries = 0;
    int r, code = hf_options_parse(argc, argv, HF_OPTION_JSON, 1, 1, "what to do: renew", &options);
    if (code != HF_EXIT_OK)
        return code;
    if (strcmp(options.arguments[0], "renew") != 0)
        return hf_answer_usage(argv[0], "there is no '%s'; there is renew", options.arguments[0]);
    json_t *request = json_pack("{s:s}", "verb", "renew-key");
    do
        r = hf_control_stream(request, WAIT_MS, NULL, NULL, &reply, &error);
    while (r == 0 && hf_answer_again(&reply, &tries));
    json_decref(request);
    if (r != 0)
        return hf_answer_failed(r, &error);
    code = hf_json_true(reply, "ok") ? tell(reply, options.json) : hf_answer_refused(reply);
    json_decref(reply);
    return code;
}
