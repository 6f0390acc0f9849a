/* holdfast api: one request from standard input, its lines to standard output. */

#include <stdio.h>
#include <stdlib.h>

#include "cli/answer.h"
#include "cli/api/api.h"
#include "cli/options.h"
#include "cli/result.h"
#include "cli/verbs.h"
#include "daemon/words/reply.h"

#define REQUEST_MAX (4u << 20) /* as on the socket */

/* Up to the end of the line: whoever asks may keep its end open. False: it is too long. */
static bool read_line(struct hf_strbuf *line)
{
    for (int c = getchar(); c != EOF && c != '\n'; c = getchar()) {
        if (line->length == REQUEST_MAX)
            return false;
        hf_strbuf_add_bytes(line, &(char){(char)c}, 1);
    }
    return true;
}

static json_t *answer(void)
{
    struct hf_strbuf HF_STRBUF_CLEANUP line;
    hf_strbuf_init(&line);
    if (!read_line(&line))
        return hf_control_error("request-too-large", "the request exceeds the limit of 4 MiB",
                                NULL);
    if (!hf_strbuf_ok(&line))
        return hf_api_no_memory();
    json_error_t error;
    json_t *request = json_loadb(line.data, line.length, JSON_REJECT_DUPLICATES, &error);
    json_t *reply = json_is_object(request)
                        ? hf_api_answer(request)
                        : hf_control_errorf("bad-request", NULL,
                                            "the request must be a JSON object on one line%s%s",
                                            request ? "" : ": ", request ? "" : error.text);
    json_decref(request);
    return reply;
}

int verb_api(int argc, char **argv)
{
    struct hf_options options;
    int code = hf_options_parse(argc, argv, 0, 0, 0, "", &options);
    if (code != HF_EXIT_OK)
        return code;
    hf_result_pass_through();
    json_t *reply = answer();
    bool written = hf_api_write(reply);
    json_decref(reply);
    return written ? HF_EXIT_OK : HF_EXIT_REFUSED;
}
