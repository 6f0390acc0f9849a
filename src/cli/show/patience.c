#include "cli/show/patience.h"

#include <stdio.h>
#include <string.h>

#include "base/json.h"
#include "cli/output/time_text.h"

#define NAMED 6u /* of more instances only the range is told */

static void add_line(const char *text, const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    hf_strbuf_add(out, "\nfailover delay: ");
    hf_terminal_wrap(terminal, out, 16, 2, text);
}

void hf_show_patiences(const json_t *data, const struct hf_terminal *terminal,
                       struct hf_strbuf *out)
{
    char text[1200] = "";
    int64_t least_ms = INT64_MAX, most_ms = 0;
    size_t i = 0, count = 0;
    json_t *instance = NULL;
    json_array_foreach(json_object_get(data, "instances"), i, instance)
    {
        int64_t ms = hf_json_int(instance, "patience_ms");
        size_t used = strlen(text);
        if (ms <= 0)
            continue;
        least_ms = ms < least_ms ? ms : least_ms;
        most_ms = ms > most_ms ? ms : most_ms;
        (void)snprintf(text + used, sizeof(text) - used, "%s%s for %s", count++ ? ", " : "",
                       hf_time_took(ms).text, hf_json_text(instance, "name"));
    }
    if (count > NAMED)
        (void)snprintf(text, sizeof(text), "%s%s%s for %zu instances", hf_time_took(least_ms).text,
                       least_ms < most_ms ? " to " : "",
                       least_ms < most_ms ? hf_time_took(most_ms).text : "", count);
    if (count)
        add_line(text, terminal, out);
}

static const char *because(const char *ground)
{
    static const char *const words[][2] = {
        {"stated", ", as set in cluster.yaml"},
        {"steady", ", because the node is a physical host that has not been seen to stall"},
        {"cheap",
         ", because a failover takes less time than waiting for a stalled node to respond again"},
        {"virtual", ", because virtual machines can pause briefly"},
        {"pauses", ", because the node has stalled for about that long before and then recovered"},
        {"recovery", ", because waiting for a stalled node to respond can cause less downtime than "
                     "crash recovery on another node"},
        {"bounded", ", because a longer delay would exceed the recovery time target "
                    "(recovery.within) of an instance on that node"},
        {"key-renewal", ", while the cluster key is being renewed"},
    };
    for (size_t w = 0; w < sizeof(words) / sizeof(words[0]); w++)
        if (strcmp(ground, words[w][0]) == 0)
            return words[w][1];
    return "";
}

void hf_show_patience(const json_t *data, const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    const json_t *patience = json_object_get(data, "patience");
    int64_t ms = hf_json_int(data, "patience_ms"), pause_ms = hf_json_int(patience, "pause_ms");
    int64_t takeover_ms = hf_json_int(patience, "takeover_ms");
    char text[800], takeover[120] = "", pause[160] = "";
    if (ms <= 0 && !json_is_object(patience))
        return;
    if (takeover_ms > 0)
        (void)snprintf(takeover, sizeof(takeover),
                       " The measured steps after the delay add up to about %s.",
                       hf_time_took(takeover_ms).text);
    if (pause_ms > 0)
        (void)snprintf(
            pause, sizeof(pause), " The node's longest recent pause lasted up to %s (%s).",
            hf_time_took(pause_ms).text,
            hf_time_ago(hf_json_int(data, "time_ms") - hf_json_int(patience, "pause_time_ms"))
                .text);
    (void)snprintf(text, sizeof(text),
                   "if %s stops responding, failover %s%s%s (timings.failover_delay).%s%s",
                   hf_json_text(data, "owner"), ms > 0 ? "is delayed by " : "is not delayed",
                   ms > 0 ? hf_time_took(ms).text : "", because(hf_json_text(patience, "ground")),
                   takeover, pause);
    add_line(text, terminal, out);
}
