#include <stdio.h>

#include "base/clock.h"
#include "base/json.h"
#include "cli/answer.h"
#include "cli/diagnose/diagnose.h"
#include "cli/options.h"
#include "cli/output/page.h"
#include "cli/output/time_text.h"
#include "cli/show/history_html.h"
#include "cli/show/show.h"
#include "cli/time_parse.h"
#include "cli/verbs.h"

static json_t *make_request(const struct hf_options *options)
{
    json_t *request = json_pack("{s:s}", "verb", "history");
    if (options->instance)
        (void)json_object_set_new(request, "instance", json_string(options->instance));
    if (options->count)
        (void)json_object_set_new(request, "count", json_integer(options->count));
    return request;
}

static int get_since(const struct hf_options *options, const char *since, json_t **ret_reply)
{
    struct hf_error error;
    int64_t now_ms = (int64_t)hf_wall_ms(), since_ms = 0;
    if (hf_time_parse(since, now_ms, HF_TIME_LOOSE, &since_ms, &error) < 0)
        return hf_answer_usage("history", "--since %s", error.text);
    int code = hf_history_since(options->instance, since_ms, (size_t)options->count, ret_reply);
    int64_t complete_ms = hf_json_int(json_object_get(*ret_reply, "data"), "complete_since_ms");
    if (code == HF_EXIT_OK && complete_ms > since_ms)
        (void)fprintf(stderr,
                      "holdfast history: this node's history is incomplete before %s; another node "
                      "might have more.\n",
                      hf_time_stamp(complete_ms).text);
    return code;
}

static int write_page(const char *path, const json_t *data)
{
    struct hf_strbuf HF_STRBUF_CLEANUP page;
    hf_strbuf_init(&page);
    hf_history_html(data, &page);
    return hf_page_write("history", path, &page);
}

static int print_text(const json_t *data, const char *since, const char *html)
{
    struct hf_terminal terminal = hf_terminal_get();
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    if (since && !json_array_size(json_object_get(data, "records")))
        hf_strbuf_add(&out, "no events in this period\n");
    else
        hf_show_history(data, &terminal, &out);
    if (html)
        hf_strbuf_addf(&out, "HTML report: %s\n", html);
    return hf_answer_print(&out);
}

int verb_history(int argc, char **argv)
{
    struct hf_options options;
    const char *since = NULL;
    const struct hf_own_option own[] = {{"since", NULL, &since}, {0}};
    json_auto_t *reply = NULL;
    int code = hf_options_parse_own(
        argc, argv, HF_OPTION_JSON | HF_OPTION_INSTANCE | HF_OPTION_COUNT | HF_OPTION_HTML, own, 0,
        0, "", &options);
    if (code == HF_EXIT_OK)
        code = since ? get_since(&options, since, &reply)
                     : hf_answer_get(make_request(&options), &reply);
    const json_t *data = json_object_get(reply, "data");
    if (code == HF_EXIT_OK && options.html)
        code = write_page(options.html, data);
    if (code != HF_EXIT_OK)
        return code;
    return options.json ? hf_answer_print_json(reply) : print_text(data, since, options.html);
}
