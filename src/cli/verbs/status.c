#include <stdio.h>
#include <string.h>

#include "base/json.h"
#include "cli/answer.h"
#include "cli/control_client.h"
#include "cli/options.h"
#include "cli/show/show.h"
#include "cli/verbs.h"

#define COLUMNS 100

/* For who monitors by the exit code alone. */
static int check(const json_t *data)
{
    if (!hf_json_bool(json_object_get(data, "cluster"), "quorate"))
        return HF_EXIT_NO_QUORUM;
    const json_t *health = json_object_get(data, "health");
    if (health)
        return hf_json_is(health, "severity", "ok") ? HF_EXIT_OK : HF_EXIT_REFUSED;
    /* An older daemon sends no verdict. */
    return json_array_size(json_object_get(data, "warnings")) ? HF_EXIT_REFUSED : HF_EXIT_OK;
}

static int show(const struct hf_options *options, bool redraw)
{
    json_t *reply = NULL;
    int code = hf_answer_get(json_pack("{s:s}", "verb", "status"), &reply);
    if (code != HF_EXIT_OK)
        return code;
    if (options->json) {
        code = hf_answer_print_json(reply);
    } else {
        struct hf_terminal terminal = hf_terminal_get();
        struct hf_strbuf HF_STRBUF_CLEANUP out;
        hf_strbuf_init(&out);
        if (redraw && terminal.width)
            hf_strbuf_add(&out, "\033[H\033[2J");
        struct hf_terminal page = terminal;
        if (!options->all && (!page.width || page.width > COLUMNS))
            page.width = COLUMNS;
        (options->all ? hf_show_status_all : hf_show_status)(json_object_get(reply, "data"), &page,
                                                             &out);
        if (redraw && !terminal.width)
            hf_strbuf_add(&out, "\n");
        code = hf_answer_print(&out);
    }
    if (code == HF_EXIT_OK && options->check)
        code = check(json_object_get(reply, "data"));
    json_decref(reply);
    return code;
}

struct watch {
    const struct hf_options *options;
    int code;
};

static bool on_event(void *user, const json_t *line)
{
    struct watch *watch = user;
    (void)line;
    watch->code = show(watch->options, true);
    return watch->code == HF_EXIT_OK;
}

/* The daemon says when something has changed; its first line comes at once. */
static int watch_status(const struct hf_options *options)
{
    struct watch watch = {.options = options};
    struct hf_error error = {0};
    json_t *reply = NULL;
    json_t *request = json_pack("{s:s}", "verb", "subscribe");
    int r = hf_control_stream(request, -1, on_event, &watch, &reply, &error);
    json_decref(request);
    if (r == HF_CLIENT_STOPPED)
        return watch.code;
    if (r != 0)
        return hf_answer_failed(r, &error);
    int code = hf_json_bool(reply, "ok") ? HF_EXIT_OK : hf_answer_refused(reply);
    json_decref(reply);
    return code;
}

int verb_status(int argc, char **argv)
{
    struct hf_options options;
    int r = hf_options_parse(argc, argv,
                             HF_OPTION_JSON | HF_OPTION_WATCH | HF_OPTION_CHECK | HF_OPTION_ALL, 0,
                             0, "", &options);
    if (r != 0)
        return r;
    if (options.watch && options.check)
        return hf_answer_usage(argv[0], "--watch and --check cannot be used together");
    return options.watch ? watch_status(&options) : show(&options, false);
}
