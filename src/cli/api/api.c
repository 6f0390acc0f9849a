/* Who answers which verb, and the way to the daemon. */
#include "cli/api/api.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "cli/answer.h"
#include "cli/control_client.h"
#include "daemon/words/reply.h"

#define LONG_MS 120000 /* of what waits for all nodes */

json_t *hf_api_no_memory(void)
{
    return hf_control_error("out-of-memory", "out of memory", NULL);
}

/* In one piece: a reader of a pipe gets no half of a line because memory ran out. */
bool hf_api_write(const json_t *line)
{
    char *text = json_is_object(line) ? json_dumps(line, JSON_COMPACT) : NULL;
    bool written = text && puts(text) >= 0 && fflush(stdout) == 0;
    free(text);
    return written;
}

static bool on_event(void *user, const json_t *line)
{
    (void)user;
    return hf_api_write(line);
}

static int wait_ms(const json_t *request)
{
    if (hf_json_bool(request, "follow") || hf_json_is(request, "verb", "subscribe"))
        return -1;
    const struct hf_control_verb_row *row = hf_control_verb_find(hf_json_text(request, "verb"));
    return row && row->slow ? LONG_MS : HF_CLIENT_WAIT_MS;
}

/* The first line of the text says what is wrong, the others what to do. */
static json_t *unanswered(int result, struct hf_error *error)
{
    const char *code = result == HF_CLIENT_TIMED_OUT ? "timed-out"
                       : result < 0                  ? "internal"
                                                     : "no-daemon";
    char *hint = strchr(error->text, '\n');
    if (hint)
        *hint++ = '\0';
    return hf_control_error(code, error->text, hint ? hint + strspn(hint, " ") : NULL);
}

json_t *hf_api_pass(const json_t *request)
{
    struct hf_error error = {""};
    json_t *reply = NULL;
    unsigned tries = 0;
    int r = 0;
    do
        r = hf_control_stream(request, wait_ms(request), on_event, NULL, &reply, &error);
    while (r == 0 && (r = hf_answer_for_older(request, &reply, &error)) == 0 &&
           hf_answer_again(&reply, &tries));
    return r == 0 ? reply : unanswered(r, &error);
}

json_t *hf_api_ask(json_t *request)
{
    json_t *reply = request ? hf_api_pass(request) : hf_api_no_memory();
    json_decref(request);
    return reply;
}

json_t *hf_api_cluster_get(struct hf_api_cluster *ret)
{
    *ret =
        (struct hf_api_cluster){.configuration = hf_api_ask(json_pack("{s:s}", "verb", "export"))};
    const json_t *last = ret->configuration;
    if (hf_json_bool(last, "ok"))
        last = ret->status = hf_api_ask(json_pack("{s:s}", "verb", "status"));
    ret->data = json_object_get(ret->status, "data");
    if (hf_json_bool(last, "ok"))
        return NULL;
    return last ? json_deep_copy(last) : hf_api_no_memory();
}

void hf_api_cluster_release(struct hf_api_cluster *cluster)
{
    json_decref(cluster->configuration);
    json_decref(cluster->status);
}

json_t *hf_api_answer(const json_t *request)
{
    if (hf_json_is(request, "verb", "plan"))
        return hf_api_plan(request);
    const struct hf_control_verb_row *row = hf_control_verb_find(hf_json_text(request, "verb"));
    return row && row->planned ? hf_api_action(request) : hf_api_pass(request);
}
