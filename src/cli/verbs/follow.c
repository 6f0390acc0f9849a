#include "cli/verbs/follow.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/json.h"
#include "cli/answer.h"
#include "cli/control_client.h"
#include "cli/show/show.h"

struct progress {
    struct hf_terminal terminal;
    bool json;
    int64_t start_ms; /* wall clock of the first event, 0 = none came yet */
    int64_t shown_ms; /* wall clock of the last line shown */
    json_t *shown;    /* the last line of each instance, without its time */
};

/* The daemon also sends an event when only a field that is not shown has changed. */
static bool repeats(struct progress *progress, const json_t *line)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    const char *name = hf_json_text(line, "name");
    hf_strbuf_init(&text);
    hf_show_event(line, hf_json_int(line, "time_ms"), &progress->terminal, &text);
    if (!text.length || strcmp(text.data, hf_json_text(progress->shown, name)) == 0)
        return true;
    (void)json_object_set_new(progress->shown, name, json_string(text.data));
    return false;
}

static bool on_line(void *user, const json_t *line)
{
    struct progress *progress = user;
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    if (progress->json)
        return true;
    int64_t time_ms = hf_json_int(line, "time_ms");
    if (progress->start_ms == 0)
        progress->start_ms = time_ms;
    if (repeats(progress, line))
        return true;
    /* Events arrive in order, but their times come from the clocks of different nodes. */
    if (time_ms > progress->shown_ms)
        progress->shown_ms = time_ms;
    hf_show_event(line, progress->start_ms - (progress->shown_ms - time_ms), &progress->terminal,
                  &out);
    return hf_answer_print(&out) == HF_EXIT_OK;
}

static int timed_out(const struct hf_options *options, const char *what, const char *thing)
{
    (void)fprintf(
        stderr,
        "holdfast: %s did not finish within %d s; the operation continues in the background.\n",
        what, options->timeout_s);
    if (thing)
        (void)fprintf(
            stderr, "  To follow the progress: holdfast why %s; holdfast status --watch\n", thing);
    else
        (void)fprintf(stderr, "  To follow the progress: holdfast status --watch\n");
    return HF_EXIT_TIMED_OUT;
}

static void on_interrupt(int number)
{
    static const char words[] = "\nholdfast: stopped waiting, but the operation was not cancelled. "
                                "To follow it: holdfast status --watch\n";
    (void)!write(STDERR_FILENO, words, sizeof(words) - 1);
    (void)raise(number);
}

static int finish(json_t *reply, bool waited, bool json)
{
    int code = HF_EXIT_OK;
    if (!hf_json_bool(reply, "ok")) {
        code = hf_answer_refused(reply);
    } else if (json) {
        code = hf_answer_print_json(reply);
    } else {
        struct hf_strbuf HF_STRBUF_CLEANUP out;
        hf_strbuf_init(&out);
        const json_t *data = json_object_get(reply, "data");
        if (json_is_false(json_object_get(data, "changed")) && !hf_json_text(data, "text")[0])
            hf_strbuf_add(&out, HF_ANSWER_UNCHANGED "\n");
        else if (!waited && !hf_json_text(data, "text")[0])
            hf_strbuf_add(&out,
                          "command accepted; to follow the progress: holdfast status --watch\n");
        else
            hf_show_done(data, &out);
        const json_t *poolers = json_object_get(data, "poolers");
        struct hf_terminal terminal = hf_terminal_get();
        for (size_t p = 0; p < json_array_size(poolers); p++)
            hf_show_poolers(json_array_get(poolers, p),
                            hf_json_text(json_array_get(poolers, p), "instance"), &terminal, &out);
        hf_show_notes(json_object_get(data, "notes"), "note: ", &terminal, &out);
        code = hf_answer_print(&out);
    }
    json_decref(reply);
    return code;
}

int hf_follow_run(json_t *request, const struct hf_options *options, const char *what,
                  const char *thing)
{
    struct hf_error error = {0};
    struct progress progress = {
        .terminal = hf_terminal_get(), .json = options->json, .shown = json_object()};
    json_t *reply = NULL;
    bool asks = hf_json_bool(request, "refuse_older");
    if (options->force)
        (void)json_object_set_new(request, "force", json_true());
    if (options->anyway)
        (void)json_object_set_new(request, "anyway", json_true());
    if (options->override)
        (void)json_object_set_new(request, "override_survive", json_true());
    if (!options->no_wait)
        (void)json_object_set_new(request, "follow", json_true());
    int wait_ms = options->no_wait ? HF_CLIENT_WAIT_MS : options->timeout_s * 1000;
    struct sigaction tell = {.sa_handler = on_interrupt, .sa_flags = (int)SA_RESETHAND}, before;
    bool tells = sigaction(SIGINT, NULL, &before) == 0 && before.sa_handler == SIG_DFL &&
                 sigaction(SIGINT, &tell, NULL) == 0;
    int r = hf_control_stream(request, wait_ms, on_line, &progress, &reply, &error);
    if (tells)
        (void)sigaction(SIGINT, &before, NULL);
    json_decref(request);
    json_decref(progress.shown);
    if (r == 0) {
        bool older = asks && hf_json_bool(json_object_get(reply, "error"), "data_older");
        int code = finish(reply, !options->no_wait, options->json);
        return older ? HF_FOLLOW_DATA_OLDER : code;
    }
    if (r == HF_CLIENT_TIMED_OUT && !options->no_wait)
        return timed_out(options, what, thing);
    if (r == HF_CLIENT_STOPPED)
        return HF_EXIT_REFUSED;
    return hf_answer_failed(r, &error);
}
