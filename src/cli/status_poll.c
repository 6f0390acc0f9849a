/* status_poll.c - reads the status until it meets a condition. */
#include "cli/status_poll.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/json.h"
#include "cli/answer.h"
#include "cli/control_client.h"
#include "cli/progress.h"

#define RECHECK_MS 500 /* warnings and replication cause no event, and the daemon can be down */
#define ANSWER_MIN_MS 1000

const json_t *hf_status_server(const json_t *status, const char *name)
{
    const json_t *list = json_object_get(status, "instances");
    const json_t *found = hf_json_named(list, name);
    for (size_t k = 0; !found && k < json_array_size(list); k++)
        found = hf_json_named(json_object_get(json_array_get(list, k), "members"), name);
    return found;
}

static int check_once(hf_status_check_fn *check, void *user, uint64_t until_ms,
                      struct hf_error *now)
{
    json_auto_t *request = json_pack("{s:s}", "verb", "status"), *reply = NULL;
    int left_ms = hf_left_ms(until_ms);
    if (hf_control_stream(request, left_ms > ANSWER_MIN_MS ? left_ms : ANSWER_MIN_MS, NULL, NULL,
                          &reply, now) != 0)
        return HF_NOT_YET;
    return hf_json_bool(reply, "ok") ? check(user, json_object_get(reply, "data"), now)
                                     : hf_answer_refused(reply);
}

static bool is_greeting(void *user, const json_t *event)
{
    (void)user;
    return hf_json_is(event, "event", "subscribed");
}

static void await_change(void)
{
    struct hf_error error;
    json_auto_t *request = json_pack("{s:s}", "verb", "subscribe"), *reply = NULL;
    uint64_t until_ms = hf_monotonic_ms() + RECHECK_MS;
    if (hf_control_stream(request, RECHECK_MS, is_greeting, NULL, &reply, &error) !=
        HF_CLIENT_STOPPED)
        (void)hf_file_wait(-1, 0, until_ms);
}

int hf_status_poll(hf_status_check_fn *check, void *user, uint64_t until_ms, struct hf_error *now)
{
    struct hf_progress progress = hf_progress_begin();
    for (;;) {
        now->text[0] = '\0';
        int code = check_once(check, user, until_ms, now);
        if (code != HF_NOT_YET)
            return code;
        if (!hf_left_ms(until_ms))
            return HF_EXIT_TIMED_OUT;
        now->text[strcspn(now->text, "\n")] = '\0';
        hf_progress_say(&progress, now->text);
        await_change();
        hf_progress_end(&progress);
    }
}

/* Only a member of a replicated instance has an assessed state. */
bool hf_status_replicates(const json_t *server)
{
    return hf_json_bool(json_object_get(server, "copy"), "streams") &&
           (!json_object_get(server, "state") || hf_json_is(server, "state", "streaming"));
}

/* The driver ends a stop or a start that makes no progress. */
bool hf_status_advances(const json_t *server, uint64_t *least_lag)
{
    const json_t *copy = json_object_get(server, "copy");
    uint64_t lag = hf_json_uint(json_object_get(copy, "lag"), "bytes");
    if (hf_json_is(server, "phase", "recovering")) {
        *least_lag = 0;
        return !hf_json_is(copy, "start", "blocked") && !hf_json_is(copy, "start", "connecting");
    }
    if (!lag || (*least_lag && lag >= *least_lag))
        return false;
    *least_lag = lag;
    return true;
}
