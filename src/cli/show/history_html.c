/* The page of what happened: the interruptions in a table, each with its picture, then every
 * record.
 *
 * An interruption is an instance that was served, was not, and is served again. Two records make
 * one: who takes it over, or that its engine is started again, and that it is online. */
#include "cli/show/history_html.h"

#include <inttypes.h>
#include <stdbool.h>
#include <string.h>

#include "base/json.h"
#include "cli/output/page.h"
#include "cli/output/time_text.h"
#include "cli/output/timeline_svg.h"
#include "cli/show/show.h"

struct interruption {
    const json_t *cause; /* "assign" or "restart" */
    const json_t *online;
    const json_t *move; /* has "planned", "from" and "node": the cause, or its promotion */
};

static bool is(const json_t *record, const char *kind)
{
    return hf_json_is(record, "kind", kind);
}

static bool begins(const json_t *record, const char *instance)
{
    return (is(record, "assign") || is(record, "restart") ||
            json_object_get(record, "promotion")) &&
           hf_json_is(record, "instance", instance) && !hf_json_bool(record, "replica");
}

/* The records that online closes; false when nobody was interrupted, or the beginning is forgotten.
 */
static bool find(const json_t *records, size_t online, struct interruption *ret)
{
    const json_t *record = json_array_get(records, online);
    const char *instance = hf_json_text(record, "instance");
    const json_t *outage = json_object_get(record, "outage_ms");
    bool not_known = json_is_integer(outage) && json_integer_value(outage) == 0;
    if (json_array_size(json_object_get(record, "phases")) == 0 && !not_known)
        return false;
    for (size_t i = online; i-- > 0;) {
        const json_t *earlier = json_array_get(records, i);
        if (!begins(earlier, instance))
            continue;
        const json_t *promotion = json_object_get(earlier, "promotion");
        *ret = (struct interruption){earlier, record, promotion ? promotion : earlier};
        if (promotion)
            return true;
        return hf_json_int(earlier, "generation") == hf_json_int(record, "generation") &&
               (is(earlier, "restart") || hf_json_text(earlier, "from")[0]);
    }
    return false;
}

/* "failed over db1 -> db3" */
static void what_text(const struct interruption *one, struct hf_strbuf *out)
{
    const char *from = hf_json_text(one->move, "from"), *to = hf_json_text(one->move, "node");
    bool same = is(one->cause, "restart") || strcmp(from, to) == 0;
    if (same)
        hf_strbuf_add(out, "restarted on ");
    else
        hf_strbuf_add(out, hf_json_bool(one->move, "planned") ? "moved " : "failed over ");
    hf_html_text(from[0] ? from : to, out);
    if (same)
        return;
    hf_strbuf_add(out, " &rarr; ");
    hf_html_text(to, out);
}

static const char *why(const struct interruption *one)
{
    return hf_json_text(json_object_get(one->cause, "reason"), "text");
}

static int64_t began_ms(const struct interruption *one)
{
    return hf_json_int(one->online, "time_ms") + hf_json_int(one->online, "blocked_ms") -
           hf_json_int(one->online, "outage_ms");
}

static void row(const struct interruption *one, size_t number, struct hf_strbuf *out)
{
    hf_strbuf_addf(out, "<tr><td><a href=\"#i%zu\">%s</a></td><td>", number,
                   hf_time_stamp(began_ms(one)).text);
    hf_html_text(hf_json_text(one->online, "instance"), out);
    hf_strbuf_add(out, "</td><td>");
    what_text(one, out);
    hf_strbuf_add(out, "</td><td>");
    hf_html_text(why(one), out);
    int64_t outage_ms = hf_json_int(one->online, "outage_ms");
    hf_strbuf_addf(out, "</td><td>%s</td></tr>\n",
                   outage_ms ? hf_time_took(outage_ms).text : "unknown");
}

static void section(const struct interruption *one, size_t number, struct hf_strbuf *out)
{
    int64_t outage_ms = hf_json_int(one->online, "outage_ms");
    const char *choice = hf_json_text(json_object_get(one->cause, "choice"), "text");
    hf_strbuf_addf(out, "<h2 id=\"i%zu\">", number);
    hf_html_text(hf_json_text(one->online, "instance"), out);
    hf_strbuf_add(out, " ");
    what_text(one, out);
    hf_strbuf_addf(out, "</h2>\n<p class=\"dim\">%s</p>\n<p>", hf_time_stamp(began_ms(one)).text);
    hf_html_text(why(one), out);
    if (choice[0])
        hf_strbuf_add(out, "; ");
    hf_html_text(choice, out);
    hf_strbuf_add(out, "</p>\n");
    if (outage_ms)
        hf_timeline_phases(json_object_get(one->online, "phases"), "time until online", outage_ms,
                           outage_ms, why(one), out);
}

static void records_table(const json_t *records, struct hf_strbuf *out)
{
    size_t i = 0;
    json_t *record = NULL;
    hf_strbuf_addf(out,
                   "<h2>All events</h2>\n"
                   "<details><summary>%zu records, oldest first</summary>\n"
                   "<div class=\"scroll\"><table>\n",
                   json_array_size(records));
    json_array_foreach((json_t *)(uintptr_t)records, i, record)
    {
        char text[2400];
        hf_show_record_text(record, text, sizeof(text));
        hf_strbuf_addf(out, "<tr><td class=\"dim\">%s</td><td>",
                       hf_time_stamp(hf_json_int(record, "time_ms")).text);
        hf_html_text(hf_show_record_subject(record), out);
        hf_strbuf_add(out, "</td><td>");
        hf_html_text(text, out);
        hf_strbuf_add(out, "</td></tr>\n");
    }
    hf_strbuf_add(out, "</table></div></details>\n");
}

struct totals {
    size_t failures, planned;
    int64_t longest_ms;
    bool not_known; /* the length of some */
};

static struct totals count(const json_t *records)
{
    struct totals sum = {0};
    struct interruption one;
    for (size_t i = 0; i < json_array_size(records); i++) {
        if (!find(records, i, &one))
            continue;
        int64_t outage_ms = hf_json_int(one.online, "outage_ms");
        bool planned = hf_json_bool(one.move, "planned");
        sum.not_known |= outage_ms == 0;
        sum.planned += planned;
        sum.failures += !planned;
        sum.longest_ms = outage_ms > sum.longest_ms ? outage_ms : sum.longest_ms;
    }
    return sum;
}

static void heading(const json_t *records, struct hf_strbuf *out)
{
    struct totals sum = count(records);
    const json_t *first = json_array_get(records, 0);
    const json_t *last = json_array_get(records, json_array_size(records) - 1);
    if (!first) {
        hf_strbuf_add(out, "<p class=\"verdict\">No events have been recorded yet.</p>\n");
        return;
    }
    hf_strbuf_addf(out, "<p class=\"dim\">%s to %s, by Holdfast %s</p>\n",
                   hf_time_stamp(hf_json_int(first, "time_ms")).text,
                   hf_time_stamp(hf_json_int(last, "time_ms")).text, HF_VERSION);
    hf_strbuf_addf(out, "<p class=\"verdict\">%zu failure%s survived, %zu planned change%s",
                   sum.failures, sum.failures == 1 ? "" : "s", sum.planned,
                   sum.planned == 1 ? "" : "s");
    if (sum.longest_ms)
        hf_strbuf_addf(out, "; the longest interruption %swas %s",
                       sum.not_known ? "of known length " : "", hf_time_took(sum.longest_ms).text);
    hf_strbuf_add(out, ".</p>\n");
}

/* Newest first: who opens the page looks for what just happened. */
static void interruptions(const json_t *records, struct hf_strbuf *out,
                          void (*write)(const struct interruption *, size_t, struct hf_strbuf *))
{
    struct interruption one;
    for (size_t i = json_array_size(records); i-- > 0;)
        if (find(records, i, &one))
            write(&one, i, out);
}

void hf_history_html(const json_t *data, struct hf_strbuf *out)
{
    const json_t *records = json_object_get(data, "records");
    struct totals sum = count(records);
    const char *cluster = hf_json_text(data, "cluster");
    hf_page_begin("History of ", cluster[0] ? cluster : "a cluster", out);
    heading(records, out);
    if (sum.failures + sum.planned > 0) {
        hf_strbuf_add(out, "<div "
                           "class=\"scroll\"><table><tr><th>Began</th><th>Instance</"
                           "th><th>Event</th><th>Cause</th><th>Downtime</th></tr>\n");
        interruptions(records, out, row);
        hf_strbuf_add(
            out,
            "</table></div>\n<p class=\"dim\">Downtime counts from the last sign of life.</p>\n");
        interruptions(records, out, section);
    }
    records_table(records, out);
    hf_page_end(out);
}
