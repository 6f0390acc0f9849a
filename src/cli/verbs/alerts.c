/* holdfast alerts [test]: open troubles and what waits to be sent; a message by each way. */
#include <string.h>

#include "base/error.h"
#include "base/json.h"
#include "cli/answer.h"
#include "cli/options.h"
#include "cli/output/time_text.h"
#include "cli/verbs.h"

#define WAY_COLUMNS 11 /* "  webhook  " */

static void add_line(const struct hf_terminal *terminal, struct hf_strbuf *out, const char *begin,
                     const char *text)
{
    hf_strbuf_add(out, begin);
    hf_terminal_wrap(terminal, out, hf_terminal_columns(begin), 4, text);
}

static void show_failed_tests(json_t *tests, const struct hf_terminal *terminal,
                              struct hf_strbuf *out)
{
    const char *node = NULL;
    json_t *test = NULL;
    json_object_foreach(tests, node, test)
    {
        if (!json_is_false(json_object_get(test, "ok")))
            continue;
        struct hf_error line;
        hf_error_set(&line, "the last test from %s failed: %s", node, hf_json_text(test, "text"));
        hf_strbuf_addf(out, "%*s", WAY_COLUMNS, "");
        hf_terminal_wrap(terminal, out, WAY_COLUMNS, WAY_COLUMNS, line.text);
    }
}

static void show_way(const json_t *way, const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    const json_t *failure = json_object_get(way, "failure");
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_strbuf_addf(out, "  %-9s%s\n", hf_json_text(way, "way"), hf_json_text(way, "to"));
    show_failed_tests(json_object_get(way, "tests"), terminal, out);
    if (!json_is_object(failure))
        return;
    hf_strbuf_addf(&text, "delivery from %s is failing: %s", hf_json_text(failure, "node"),
                   hf_json_text(failure, "text"));
    if (hf_json_int(way, "dropped"))
        hf_strbuf_addf(&text, "; alerts dropped because the queue was full: %lld",
                       (long long)hf_json_int(way, "dropped"));
    hf_strbuf_addf(out, "%*s", WAY_COLUMNS, "");
    hf_terminal_wrap(terminal, out, WAY_COLUMNS, WAY_COLUMNS, text.data);
}

static void show_one(const json_t *one, const char *time_key, int64_t now_ms,
                     const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    const json_t *ways = json_object_get(one, "ways");
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_strbuf_addf(&text, "%s, %s: %s", hf_time_ago(now_ms - hf_json_int(one, time_key)).text,
                   hf_json_text(one, ways ? "kind" : "severity"), hf_json_text(one, "title"));
    for (size_t w = 0; w < json_array_size(ways); w++) {
        const char *way = json_string_value(json_array_get(ways, w));
        hf_strbuf_addf(&text, "%s%s%s", w ? ", " : " (for ", way ? way : "",
                       w + 1 == json_array_size(ways) ? ")" : "");
    }
    if (json_object_get(one, "tell_ms") && hf_json_int(one, "tell_ms") > now_ms)
        hf_strbuf_addf(&text, " (an alert is sent if this lasts another %s)",
                       hf_time_period(hf_json_int(one, "tell_ms") - now_ms).text);
    add_line(terminal, out, "  ", text.data);
}

static void show_untold(const json_t *untold, const struct hf_terminal *terminal,
                        struct hf_strbuf *out)
{
    if (json_array_size(untold))
        hf_strbuf_add(out, "Problems detected, but no alert sent yet\n");
    for (size_t at = 0; at < json_array_size(untold); at++) {
        const json_t *one = json_array_get(untold, at);
        bool gathered = hf_json_is(one, "why", "gathered");
        add_line(terminal, out,
                 gathered ? "  delayed up to a minute to group alerts: " : "  just now: ",
                 hf_json_text(one, "title"));
    }
}

static void show(const json_t *data, const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    const json_t *ways = json_object_get(data, "ways"),
                 *troubles = json_object_get(data, "troubles");
    const json_t *waiting = json_object_get(data, "waiting");
    int64_t now_ms = hf_json_int(data, "time_ms");
    if (!json_array_size(ways)) {
        add_line(terminal, out, "",
                 "Alerts are not configured. Add an `alerts:` section to cluster.yaml; see man "
                 "holdfast-alerts.");
        return;
    }
    if (!hf_json_bool(data, "current"))
        add_line(
            terminal, out, "",
            "This node is not an active cluster member, so this information may be out of date.");
    hf_strbuf_add(out, "Alert destinations\n");
    for (size_t at = 0; at < json_array_size(ways); at++)
        show_way(json_array_get(ways, at), terminal, out);
    hf_strbuf_add(out, json_array_size(troubles) ? "Open incidents\n" : "No open incidents.\n");
    for (size_t at = 0; at < json_array_size(troubles); at++)
        show_one(json_array_get(troubles, at), "since_ms", now_ms, terminal, out);
    show_untold(json_object_get(data, "untold"), terminal, out);
    if (json_array_size(waiting))
        hf_strbuf_add(out, "Waiting to be sent\n");
    else if (!json_array_size(json_object_get(data, "untold")))
        hf_strbuf_add(out, "No alerts are waiting to be sent.\n");
    for (size_t at = 0; at < json_array_size(waiting); at++)
        show_one(json_array_get(waiting, at), "time_ms", now_ms, terminal, out);
}

static int show_test(const json_t *data)
{
    const json_t *ways = json_object_get(data, "ways");
    struct hf_terminal terminal = hf_terminal_get();
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_strbuf_addf(&out, "Test alert from %s:\n", hf_json_text(data, "node"));
    for (size_t at = 0; at < json_array_size(ways); at++) {
        const json_t *way = json_array_get(ways, at);
        bool ok = hf_json_bool(way, "ok");
        hf_strbuf_addf(&out, "  %-9s%s\n%*s", hf_json_text(way, "way"), hf_json_text(way, "to"),
                       WAY_COLUMNS, "");
        hf_terminal_add(&terminal, &out, ok ? HF_GREEN : HF_RED, ok ? "sent: " : "FAILED: ");
        hf_terminal_wrap(&terminal, &out, WAY_COLUMNS + 8, WAY_COLUMNS, hf_json_text(way, "text"));
    }
    hf_strbuf_add(&out, "Any node can send alerts, so run this test on every node.\n");
    return hf_answer_print(&out);
}

static int test(bool json)
{
    json_t *reply = NULL;
    int code = hf_answer_get(json_pack("{s:s}", "verb", "test-alerts"), &reply);
    if (code != HF_EXIT_OK)
        return code;
    const json_t *data = json_object_get(reply, "data"), *ways = json_object_get(data, "ways");
    code = json ? hf_answer_print_json(reply) : show_test(data);
    for (size_t at = 0; code == HF_EXIT_OK && at < json_array_size(ways); at++)
        if (!hf_json_bool(json_array_get(ways, at), "ok"))
            code = HF_EXIT_REFUSED;
    json_decref(reply);
    return code;
}

int verb_alerts(int argc, char **argv)
{
    struct hf_options options;
    int code = hf_options_parse(argc, argv, HF_OPTION_JSON, 0, 1, "", &options);
    if (code != HF_EXIT_OK)
        return code;
    if (!options.argument_count)
        return hf_answer_list(json_pack("{s:s}", "verb", "alerts"), options.json, show);
    if (strcmp(options.arguments[0], "test") != 0)
        return hf_answer_usage(argv[0], "unknown subcommand '%s'; expected test",
                               options.arguments[0]);
    return test(options.json);
}
