/* show.c - a patch run for people: how it stands, and what it did. */
#include <stdio.h>

#include "base/json.h"
#include "cli/output/table.h"
#include "cli/output/time_text.h"
#include "cli/patch/patch.h"

static void add_line(const struct hf_terminal *terminal, struct hf_strbuf *out, const char *begin,
                     const char *text)
{
    if (!text[0])
        return;
    hf_strbuf_add(out, begin);
    hf_terminal_wrap(terminal, out, hf_terminal_columns(begin), 4, text);
}

static void show_nodes(const json_t *data, const struct hf_terminal *terminal,
                       struct hf_strbuf *out)
{
    static const struct hf_table_column columns[] = {
        {"NODE", 0}, {"STEP", 0}, {"PACKAGES", 1}, {"REBOOTED", 2}, {"TESTED WITH", 3}};
    const json_t *nodes = json_object_get(data, "nodes");
    struct hf_table *table = hf_table_new(columns, 5);
    for (size_t k = 0; table && k < json_array_size(nodes); k++) {
        const json_t *node = json_array_get(nodes, k),
                     *packages = json_object_get(node, "packages");
        bool failed = hf_json_is(data, "state", "failed") &&
                      hf_json_is(data, "node", hf_json_text(node, "name"));
        char step[64], count[32] = "";
        (void)snprintf(step, sizeof(step), "%s%.20s%s", failed ? "FAILED " : "",
                       hf_json_text(node, "step"),
                       hf_json_bool(node, "drained") ? ", drained" : "");
        if (json_is_array(packages))
            (void)snprintf(count, sizeof(count), "%lld",
                           (long long)json_array_size(packages) +
                               hf_json_int(node, "packages_left_out"));
        hf_table_cell(table, HF_PLAIN, hf_json_text(node, "name"));
        hf_table_cell(table, failed ? HF_RED : HF_PLAIN, step);
        hf_table_cell(table, HF_PLAIN, count);
        hf_table_cell(table, HF_PLAIN, hf_json_bool(node, "rebooted") ? "yes" : "");
        hf_table_cell(table, HF_PLAIN, hf_json_text(node, "served"));
    }
    hf_strbuf_add(out, "\n");
    if (table)
        hf_table_render(table, terminal, out);
    hf_table_free(table);
}

/* Not wrapped: they are there to be copied. */
static void show_ways_home(const json_t *instances, struct hf_strbuf *out)
{
    const char *lead = "\nSome instances are not on their original nodes, and a new patch run will "
                       "not return them. To move them back:\n";
    for (size_t k = 0; k < json_array_size(instances); k++) {
        const json_t *one = json_array_get(instances, k);
        const char *home = hf_json_text(one, "home"), *owner = hf_json_text(one, "owner");
        if (!home[0] || !owner[0] || strcmp(home, owner) == 0)
            continue;
        hf_strbuf_addf(out, "%s  holdfast move %s %s\n", lead, hf_json_text(one, "name"), home);
        lead = "";
    }
}

static void show_missed(const json_t *all, const struct hf_terminal *terminal,
                        struct hf_strbuf *out)
{
    if (json_array_size(all))
        hf_strbuf_add(
            out, "\nSome clients were not paused during a move and may have received errors:\n");
    for (size_t k = 0; k < json_array_size(all); k++) {
        const json_t *one = json_array_get(all, k), *findings = json_object_get(one, "findings");
        hf_strbuf_addf(out, "%s: %s\n", hf_json_text(one, "instance"), hf_json_text(one, "text"));
        for (size_t f = 0; f < json_array_size(findings); f++) {
            add_line(terminal, out, "  ", hf_json_text(json_array_get(findings, f), "text"));
            add_line(terminal, out, "  ", hf_json_text(json_array_get(findings, f), "hint"));
        }
    }
}

void hf_patch_show_status(const json_t *data, const struct hf_terminal *terminal,
                          struct hf_strbuf *out)
{
    const json_t *terms = json_object_get(data, "terms");
    int64_t now_ms = hf_json_int(data, "time_ms");
    if (!hf_json_bool(data, "current"))
        add_line(terminal, out, "",
                 "This node is not currently a cluster member. Showing the last known state.");
    add_line(terminal, out, "", hf_json_text(data, "text"));
    if (!terms)
        return;
    add_line(terminal, out, "  detail: ", hf_json_text(data, "detail"));
    add_line(terminal, out, "  ", hf_json_text(data, "hint"));
    hf_strbuf_addf(
        out, "started %s by %s; unchanged for %s; reboot: %s\n",
        hf_time_ago(now_ms - hf_json_int(data, "begun_ms")).text, hf_json_text(data, "by"),
        hf_time_period(now_ms - hf_json_int(data, "since_ms")).text, hf_json_text(terms, "reboot"));
    add_line(terminal, out, "window: ", hf_json_text(terms, "window"));
    add_line(terminal, out, "before: ", hf_json_text(terms, "before"));
    add_line(terminal, out, "command: ", hf_json_text(terms, "command"));
    add_line(terminal, out, "after: ", hf_json_text(terms, "after"));
    show_nodes(data, terminal, out);
    show_missed(json_object_get(data, "poolers"), terminal, out);
    if (hf_json_is(data, "state", "aborted"))
        show_ways_home(json_object_get(data, "instances"), out);
}

static void show_packages(const json_t *node, struct hf_strbuf *out)
{
    const json_t *packages = json_object_get(node, "packages");
    const char *name = hf_json_text(node, "name");
    if (!json_is_array(packages) && hf_json_is(node, "step", "patched"))
        hf_strbuf_addf(out,
                       "\n%s has not reported its package changes; see /var/log/holdfast/patch.log "
                       "on that node\n",
                       name);
    if (json_array_size(packages))
        hf_strbuf_addf(out, "\npackages changed on %s\n", name);
    for (size_t k = 0; k < json_array_size(packages); k++) {
        const json_t *one = json_array_get(packages, k);
        const char *before = hf_json_text(one, "before"), *after = hf_json_text(one, "after");
        hf_strbuf_addf(out, "  %s %s -> %s\n", hf_json_text(one, "name"),
                       before[0] ? before : "(none)", after[0] ? after : "(removed)");
    }
    if (hf_json_int(node, "packages_left_out"))
        hf_strbuf_addf(out, "  and %lld more; see /var/log/holdfast/patch.log on that node\n",
                       (long long)hf_json_int(node, "packages_left_out"));
}

static void show_instances(const json_t *instances, const struct hf_terminal *terminal,
                           struct hf_strbuf *out)
{
    static const struct hf_table_column columns[] = {{"INSTANCE", 0},      {"OUTAGES", 0},
                                                     {"TOTAL", 0},         {"LONGEST", 0},
                                                     {"ORIGINAL NODE", 1}, {"CURRENT NODE", 1}};
    struct hf_table *table = hf_table_new(columns, 6);
    for (size_t k = 0; table && k < json_array_size(instances); k++) {
        const json_t *one = json_array_get(instances, k);
        bool away = !hf_json_is(one, "home", hf_json_text(one, "owner"));
        char count[32];
        (void)snprintf(count, sizeof(count), "%lld", (long long)hf_json_int(one, "outages"));
        hf_table_cell(table, HF_PLAIN, hf_json_text(one, "name"));
        hf_table_cell(table, HF_PLAIN, count);
        hf_table_cell(table, HF_PLAIN, hf_time_seconds(hf_json_int(one, "outage_ms")).text);
        hf_table_cell(table, HF_PLAIN, hf_time_seconds(hf_json_int(one, "longest_ms")).text);
        hf_table_cell(table, HF_PLAIN, hf_json_text(one, "home"));
        hf_table_cell(table, away ? HF_YELLOW : HF_PLAIN, hf_json_text(one, "owner"));
    }
    hf_strbuf_add(out, json_array_size(instances) ? "\n" : "");
    if (table)
        hf_table_render(table, terminal, out);
    hf_table_free(table);
}

void hf_patch_show_report(const json_t *data, const struct hf_terminal *terminal,
                          struct hf_strbuf *out)
{
    const json_t *nodes = json_object_get(data, "nodes");
    hf_patch_show_status(data, terminal, out);
    show_instances(json_object_get(data, "instances"), terminal, out);
    for (size_t k = 0; k < json_array_size(nodes); k++)
        show_packages(json_array_get(nodes, k), out);
}
