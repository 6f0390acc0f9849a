/* follow.c - starts an operation, and prints its progress and its result. */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/json.h"
#include "cli/answer.h"
#include "cli/control_client.h"
#include "cli/operation/operation.h"
#include "cli/progress.h"
#include "cli/result.h"

#define RECONNECT_MS 60000U
#define RETRY_MS 200U
#define SIGNAL_MS 500     /* until Ctrl-C is noticed */
#define REPEAT_MS 3600000 /* after which the same command is a new attempt */

static volatile sig_atomic_t abort_wanted;
static char leaving_text[200];
static struct hf_progress progress;

static void keep(struct hf_following *following, json_t *operation)
{
    json_incref(operation);
    json_decref(following->operation);
    following->operation = operation;
}

/* A daemon that was not restarted since an upgrade does not know the verbs. */
static bool daemon_has_operations(void)
{
    json_auto_t *request = json_pack("{s:s}", "verb", "operations");
    json_auto_t *reply = NULL;
    struct hf_error error;
    (void)hf_control_call(request, &reply, &error);
    return !hf_json_is(json_object_get(reply, "error"), "code", "bad-request");
}

int hf_operation_start(struct hf_following *following, json_t *request)
{
    json_auto_t *whole = request;
    json_auto_t *reply = NULL;
    struct hf_error error = {0};
    (void)json_object_set_new(whole, "verb", json_string("operation-start"));
    int r = hf_control_call(whole, &reply, &error);
    const json_t *refusal = json_object_get(reply, "error");
    if (r != 0)
        return hf_answer_failed(r, &error);
    if (hf_json_is(refusal, "code", "upgrade-unfinished") || (refusal && !daemon_has_operations()))
        return HF_OPERATIONS_UNSUPPORTED;
    if (refusal)
        return hf_answer_refused(reply);
    keep(following, json_object_get(json_object_get(reply, "data"), "operation"));
    return HF_EXIT_OK;
}

static bool is_open(const json_t *operation)
{
    return hf_json_is(operation, "state", "running") || hf_json_is(operation, "state", "undoing");
}

bool hf_operation_repeats(struct hf_following *following, const char *kind, const char *instance,
                          bool or_unreported)
{
    json_auto_t *request = json_pack("{s:s}", "verb", "operations");
    json_auto_t *reply = NULL;
    struct hf_error error;
    (void)hf_control_call(request, &reply, &error);
    const json_t *all = json_object_get(json_object_get(reply, "data"), "operations");
    for (size_t n = 0; n < json_array_size(all); n++) {
        json_t *one = json_array_get(all, n);
        if (!hf_json_is(one, "instance", instance))
            continue;
        bool unreported = hf_json_is(one, "state", "done") && !hf_json_bool(one, "reported") &&
                          (int64_t)hf_wall_ms() < hf_json_int(one, "since_ms") + REPEAT_MS;
        if (!hf_json_is(one, "kind", kind) ||
            !(hf_json_is(one, "state", "running") || (or_unreported && unreported)))
            return false;
        keep(following, one);
        return true;
    }
    return false;
}

static void print_progress(struct hf_following *following, const json_t *operation)
{
    const json_t *steps = json_object_get(operation, "steps");
    const json_t *messages = json_object_get(operation, "messages");
    const char *name = hf_json_text(operation, "instance");
    if (following->quiet)
        return;
    hf_progress_end(&progress);
    for (const json_t *step;
         !following->plain && (step = json_array_get(steps, following->steps)) != NULL &&
         !hf_json_is(step, "state", "pending");
         following->steps++)
        (void)fprintf(stderr, "%s: %s\n", name, hf_json_text(step, "text"));
    for (; following->messages < json_array_size(messages); following->messages++)
        (void)fprintf(following->plain ? stdout : stderr, "%s%s\n",
                      json_object_get(json_array_get(messages, following->messages), "step") ? "  "
                                                                                             : "",
                      hf_json_text(json_array_get(messages, following->messages), "text"));
    (void)fflush(stdout);
    if (hf_json_text(operation, "progress")[0])
        hf_progress_say(&progress, hf_json_text(operation, "progress"));
}

static bool on_event(void *user, const json_t *line)
{
    struct hf_following *following = user;
    if (json_object_get(line, "operation")) {
        keep(following, json_object_get(line, "operation"));
        print_progress(following, following->operation);
    }
    return true;
}

static void on_leave(int number)
{
    (void)!write(STDERR_FILENO, leaving_text, strlen(leaving_text));
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

static void on_abort(int number)
{
    (void)signal(number, SIG_DFL);
    abort_wanted = true;
}

static void handle_signals(void (*handler)(int))
{
    static const int numbers[] = {SIGINT, SIGTERM};
    for (size_t n = 0; n < sizeof(numbers) / sizeof(numbers[0]); n++)
        if (signal(numbers[n], handler) == SIG_IGN) /* as in a background job */
            (void)signal(numbers[n], SIG_IGN);
}

/* A command's own job has already worded its error, and chosen the exit code. */
static int report_failure(const struct hf_following *following)
{
    const json_t *operation = following->operation;
    const json_t *output = json_object_get(json_object_get(operation, "outputs"), "");
    const json_t *reason = json_object_get(operation, "reason");
    bool detailed = hf_json_is(reason, "code", "operation-job-failed") ||
                    hf_json_is(reason, "code", "engine-start-failed");
    const char *detail = detailed ? hf_json_text(operation, "detail") : "";
    if (hf_json_int(output, "exit") && detail[0]) {
        (void)fprintf(stderr, "%s\n", hf_json_text(output, "fault"));
        hf_result_error(json_object_get(output, "error"), (int)hf_json_int(output, "exit"));
        return (int)hf_json_int(output, "exit");
    }
    (void)fprintf(stderr, "holdfast %s: %s%s%s\n", following->verb, hf_json_text(operation, "text"),
                  detail[0] ? ": " : "", detail);
    if (hf_json_is(operation, "state", "failed") && hf_json_bool(operation, "committed"))
        (void)fprintf(stderr,
                      "  The operation had passed its point of no return. For the state of the "
                      "instance, run: holdfast why %s\n",
                      hf_json_text(operation, "instance"));
    return HF_EXIT_REFUSED;
}

/* The command goes on following, and reports the undo or the result. */
static void request_abort(const json_t *operation)
{
    json_auto_t *reply = NULL;
    abort_wanted = false;
    (void)hf_answer_get(json_pack("{s:s, s:O}", "verb", "operation-abort", "operation",
                                  json_object_get(operation, "id")),
                        &reply);
}

static int await_end(struct hf_following *following)
{
    json_auto_t *request = json_pack("{s:s, s:O, s:b}", "verb", "operations", "operation",
                                     json_object_get(following->operation, "id"), "follow", true);
    for (uint64_t until_ms = UINT64_MAX;;) {
        json_auto_t *reply = NULL;
        struct hf_error error = {0};
        if (abort_wanted)
            request_abort(following->operation);
        int r = hf_control_stream(request, following->interrupted ? SIGNAL_MS : -1, on_event,
                                  following, &reply, &error);
        if (r == HF_CLIENT_TIMED_OUT)
            continue;
        if (r == 0 && hf_json_bool(reply, "ok"))
            return on_event(following, json_object_get(reply, "data")) ? HF_EXIT_OK
                                                                       : HF_EXIT_REFUSED;
        if (r == HF_CLIENT_BROKEN || until_ms == UINT64_MAX)
            until_ms = hf_monotonic_ms() + RECONNECT_MS;
        if (r == 0 || !hf_left_ms(until_ms)) {
            (void)fputs(leaving_text + 1, stderr);
            return r == 0 ? hf_answer_refused(reply) : hf_answer_failed(r, &error);
        }
        (void)hf_file_wait(-1, 0, hf_monotonic_ms() + RETRY_MS);
    }
}

int hf_operation_follow(struct hf_following *following)
{
    int id = (int)hf_json_int(following->operation, "id");
    (void)snprintf(leaving_text, sizeof(leaving_text),
                   "\nThe operation continues. On any node, run `holdfast operation follow %d` or "
                   "`holdfast operation abort %d`.\n",
                   id, id);
    progress = hf_progress_begin();
    handle_signals(following->interrupted ? on_abort : on_leave);
    int code = await_end(following);
    handle_signals(SIG_DFL);
    hf_progress_end(&progress);
    if (code != HF_EXIT_OK || is_open(following->operation))
        return code;
    return hf_json_is(following->operation, "state", "done") ? HF_EXIT_OK
                                                             : report_failure(following);
}
