/* The page of a drill: the verdict, every scenario in a row, then each with its picture. */
#include <inttypes.h>
#include <string.h>

#include "base/json.h"
#include "cli/drill/report.h"
#include "cli/output/page.h"
#include "cli/output/time_text.h"
#include "cli/output/timeline_svg.h"

static void cell(const char *kind, const char *text, struct hf_strbuf *out)
{
    hf_strbuf_addf(out, "<td class=\"%s\">", kind);
    hf_html_text(text[0] ? text : "-", out);
    hf_strbuf_add(out, "</td>");
}

static const char *kind_of(const json_t *scenario)
{
    const char *word = hf_json_text(scenario, "verdict");
    return strcmp(word, "passed") == 0 ? "pass" : strcmp(word, "not run") == 0 ? "not-run" : "fail";
}

static void row(const json_t *scenario, size_t number, struct hf_strbuf *out)
{
    const json_t *outage = json_object_get(scenario, "outage_ms");
    const char *kind = kind_of(scenario);
    hf_strbuf_addf(out, "<tr%s><td><a href=\"#s%zu\">",
                   strcmp(kind, "fail") == 0 ? " class=\"fails\"" : "", number);
    hf_html_text(hf_json_text(scenario, "title"), out);
    hf_strbuf_addf(out, "</a></td><td>%" PRId64 "</td>", hf_json_int(scenario, "nodes"));
    cell(kind, hf_json_text(scenario, "verdict"), out);
    cell("", json_is_integer(outage) ? hf_time_took(json_integer_value(outage)).text : "", out);
    if (!hf_drill_counted(scenario)) {
        hf_strbuf_add(out, "<td colspan=\"3\">not counted</td></tr>\n");
        return;
    }
    if (!json_object_get(scenario, "acknowledged")) {
        hf_strbuf_add(out, "<td>-</td><td>-</td><td>-</td></tr>\n");
        return;
    }
    hf_strbuf_addf(out, "<td>%" PRId64 "</td><td>%" PRId64 "</td><td%s>%" PRId64 "</td></tr>\n",
                   hf_json_int(scenario, "acknowledged"), hf_json_int(scenario, "present"),
                   hf_json_int(scenario, "lost") ? " class=\"fail\"" : "",
                   hf_json_int(scenario, "lost"));
}

static void paragraph(const char *what, const char *text, struct hf_strbuf *out)
{
    if (!text[0])
        return;
    hf_strbuf_addf(out, "<p><b>%s</b> ", what);
    hf_html_text(text, out);
    hf_strbuf_add(out, "</p>\n");
}

static void picture(const json_t *scenario, struct hf_strbuf *out)
{
    const json_t *served = json_object_get(scenario, "served_ms");
    int64_t outage_ms = hf_json_int(scenario, "outage_ms");
    hf_timeline_phases(json_object_get(scenario, "phases"), "client downtime",
                       json_is_integer(served) ? json_integer_value(served) : outage_ms, outage_ms,
                       hf_json_text(scenario, "title"), out);
}

static void section(const json_t *scenario, size_t number, struct hf_strbuf *out)
{
    hf_strbuf_addf(out, "<h2 id=\"s%zu\">", number);
    hf_html_text(hf_json_text(scenario, "title"), out);
    hf_strbuf_addf(out, "</h2>\n<p class=\"dim\">%" PRId64 " nodes, ",
                   hf_json_int(scenario, "nodes"));
    hf_html_text(hf_json_text(scenario, "topology"), out);
    hf_strbuf_add(out, "; instance tested: ");
    hf_html_text(hf_json_text(scenario, "instance"), out);
    hf_strbuf_add(out, "</p>\n");
    paragraph("Expected:", hf_json_text(scenario, "expected"), out);
    paragraph("Observed:", hf_json_text(scenario, "seen"), out);
    paragraph(strcmp(kind_of(scenario), "fail") == 0 ? "Failed:" : "Not run:",
              hf_json_text(scenario, "why"), out);
    picture(scenario, out);
}

static void heading(const json_t *report, struct hf_strbuf *out)
{
    const json_t *drill = json_object_get(report, "drill");
    hf_strbuf_addf(out, "<p class=\"dim\">%s, by Holdfast %s</p>\n<p class=\"verdict%s\">",
                   hf_time_stamp(hf_json_int(drill, "began_ms")).text, HF_VERSION,
                   hf_drill_passed(report) ? "" : " fails");
    hf_drill_verdict(report, out);
    hf_strbuf_add(out, ".</p>\n");
}

void hf_drill_html(const json_t *report, struct hf_strbuf *out)
{
    const json_t *scenarios = json_object_get(report, "scenarios");
    size_t i = 0;
    json_t *scenario = NULL;
    const char *where = hf_json_text(json_object_get(report, "drill"), "cluster");
    hf_page_begin("Failover drill for ", where[0] ? where : "a lab cluster", out);
    heading(report, out);
    hf_strbuf_add(
        out,
        "<div class=\"scroll\"><table><tr><th>Scenario</th><th>Nodes</th><th>Result</th><th>Client "
        "downtime</th><th>Rows acknowledged</th><th>Present</th><th>Lost</th></tr>\n");
    json_array_foreach((json_t *)(uintptr_t)scenarios, i, scenario) row(scenario, i, out);
    hf_strbuf_add(out, "</table></div>\n");
    json_array_foreach((json_t *)(uintptr_t)scenarios, i, scenario) section(scenario, i, out);
    hf_page_end(out);
}
