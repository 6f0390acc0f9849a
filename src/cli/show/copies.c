#include "cli/show/copies.h"

#include <stdio.h>

#include "base/json.h"
#include "base/members_json.h"
#include "base/size.h"
#include "cli/output/table.h"
#include "cli/output/time_text.h"

static bool is(const json_t *copy, const char *role)
{
    return hf_json_is(copy, "role", role);
}

/* "0", "12.4 MiB, 3 s" */
static void lag_text(const json_t *lag, const char *bytes_key, const char *ms_key, char *text,
                     size_t room)
{
    int64_t bytes = hf_json_int(lag, bytes_key), ms = hf_json_int(lag, ms_key);
    struct hf_size size = hf_size((double)bytes);
    const char *amount = bytes                                              ? size.text
                         : json_is_integer(json_object_get(lag, bytes_key)) ? "0"
                                                                            : "";
    (void)snprintf(text, room, "%s%s%s", amount, amount[0] && ms >= 1000 ? ", " : "",
                   ms >= 1000 ? hf_time_period(ms).text : "");
}

static void show_safety(const json_t *copy, bool runs, struct hf_table *table)
{
    int safe = (int)hf_json_int(copy, "safe_copies"), wanted = (int)hf_json_int(copy, "wanted");
    char text[HF_TABLE_CELL_MAX] = "";
    if (is(copy, "primary")) {
        (void)snprintf(text, sizeof(text), "%d of %d %s", safe, wanted,
                       hf_json_int(copy, "required") == wanted ? "required" : "preferred");
        hf_table_cell(table, safe < wanted ? HF_YELLOW : HF_PLAIN, wanted ? text : "");
    } else if (hf_json_bool(copy, "safe")) {
        hf_table_cell(table, runs ? HF_GREEN : HF_YELLOW, runs ? "yes" : "yes, but not running");
    } else {
        hf_table_cell(table, safe < wanted ? HF_YELLOW : HF_PLAIN,
                      hf_json_bool(copy, "made") ? "no" : "not initialized");
    }
}

static const char *role_text(const json_t *copy)
{
    if (is(copy, "kept"))
        return "data retained";
    return is(copy, "copy") ? "replica" : hf_json_text(copy, "role");
}

/* "replica (async, never promoted)". The configured role matters only for a replica. */
static void add_role_cell(const json_t *copy, struct hf_table *table)
{
    bool asynchronous = json_is_false(json_object_get(copy, "synchronous"));
    bool never = json_is_false(json_object_get(copy, "promote"));
    char text[HF_TABLE_CELL_MAX];
    if (hf_json_bool(copy, "standby_leader"))
        (void)snprintf(text, sizeof(text), "standby leader");
    else if (hf_json_is_candidate(copy) || is(copy, "primary") || is(copy, "kept") ||
             (is(copy, "copy") && hf_json_int(copy, "delay_ms")))
        (void)snprintf(text, sizeof(text), "%s", role_text(copy));
    else if (hf_json_int(copy, "delay_ms"))
        (void)snprintf(text, sizeof(text), "replica (delayed by %s)",
                       hf_time_period(hf_json_int(copy, "delay_ms")).text);
    else
        (void)snprintf(text, sizeof(text), "replica (%s%s%s)", asynchronous ? "async" : "",
                       asynchronous && never ? ", " : "", never ? "never promoted" : "");
    hf_table_cell(table, is(copy, "kept") ? HF_YELLOW : HF_PLAIN, text);
}

static void show_rule(const json_t *copy, const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    const char *rule = hf_json_text(json_object_get(copy, "rule"), "text");
    char text[1024];
    (void)snprintf(text, sizeof(text), "%s: %s", hf_json_text(copy, "source"), rule);
    if (rule[0])
        hf_terminal_wrap(terminal, out, 0, 2, text);
}

static const char *site_state(const json_t *copy, const json_t *site)
{
    bool streams = hf_json_bool(site, "streams");
    if (!json_is_boolean(json_object_get(site, "streams")))
        return "state unknown";
    if (is(copy, "primary"))
        return streams ? "replicating from this site" : "not replicating";
    if (hf_json_bool(site, "switchover"))
        return "switchover in progress";
    if (hf_json_is(site, "role", "replica"))
        return "also a replica";
    if (streams)
        return "primary, this site is its standby";
    return hf_json_is(site, "role", "primary") ? "primary, not streaming" : "not responding";
}

/* "orders: other site 10.88.0.11, 10.88.0.12: replicating from this site, lag 0" */
static void show_site(const json_t *copy, const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    const json_t *site = json_object_get(copy, "other_site");
    const json_t *addresses = json_object_get(site, "addresses");
    char lag[HF_TABLE_CELL_MAX];
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (!json_is_object(site))
        return;
    hf_strbuf_addf(&text, "%s: other site (", hf_json_text(copy, "source"));
    for (size_t k = 0; k < json_array_size(addresses); k++) {
        const char *address = json_string_value(json_array_get(addresses, k));
        hf_strbuf_addf(&text, "%s%s", k ? ", " : "", address ? address : "");
    }
    lag_text(json_object_get(site, "lag"), "bytes", "ms", lag, sizeof(lag));
    hf_strbuf_addf(&text, "): %s%s%s", site_state(copy, site), lag[0] ? "; lag " : "", lag);
    hf_terminal_wrap(terminal, out, 0, 2, text.data);
}

static void show_member(const json_t *instance, const json_t *copy, struct hf_table *table)
{
    const char *name = hf_json_text(instance, "name");
    const char *leader = hf_json_text(copy, "leader");
    int64_t delay_ms = hf_json_int(copy, "delay_ms");
    char text[HF_TABLE_CELL_MAX] = "";
    hf_table_cell(table, HF_PLAIN, name);
    add_role_cell(copy, table);
    if (is(copy, "copy"))
        (void)snprintf(text, sizeof(text), "%s%s%s",
                       strcmp(leader, name) ? leader : hf_json_text(copy, "site"),
                       delay_ms ? ", delayed by " : "",
                       delay_ms ? hf_time_period(delay_ms).text : "");
    hf_table_cell(table, HF_PLAIN, text);
    show_safety(copy, hf_json_is(instance, "phase", "online"), table);
    lag_text(json_object_get(copy, "lag"), "bytes", "ms", text, sizeof(text));
    hf_table_cell(table, HF_PLAIN, text);
    lag_text(json_object_get(copy, "lag"), "apply_bytes", "apply_ms", text, sizeof(text));
    hf_table_cell(table, HF_PLAIN, text);
}

static void show_caveats(const json_t *instance, const struct hf_terminal *terminal,
                         struct hf_strbuf *out)
{
    const json_t *caveats = json_object_get(json_object_get(instance, "copy"), "caveats");
    for (size_t k = 0; k < json_array_size(caveats); k++) {
        char text[512];
        (void)snprintf(text, sizeof(text), "%s: %s", hf_json_text(instance, "name"),
                       hf_json_text(json_array_get(caveats, k), "text"));
        hf_terminal_wrap(terminal, out, 0, 2, text);
    }
}

static void add_member_row(const json_t *member, bool versions, struct hf_table *table)
{
    bool runs = hf_json_is(member, "state", "running") || hf_json_is(member, "state", "streaming");
    bool replica = hf_json_is(member, "role", "replica");
    char text[HF_TABLE_CELL_MAX];
    hf_table_cell(table, HF_PLAIN, hf_json_text(member, "name"));
    if (hf_json_is(member, "state", "surveying"))
        hf_table_cell(table, HF_PLAIN, "");
    else
        add_role_cell(member, table);
    hf_table_cell(table, runs ? HF_GREEN : HF_YELLOW, hf_json_text(member, "state"));
    hf_table_cell(table, HF_PLAIN,
                  !replica                               ? ""
                  : hf_json_bool(member, "synchronized") ? "yes"
                                                         : "no");
    lag_text(json_object_get(member, "lag"), "bytes", "ms", text, sizeof(text));
    hf_table_cell(table, HF_PLAIN, text);
    lag_text(json_object_get(member, "lag"), "apply_bytes", "apply_ms", text, sizeof(text));
    hf_table_cell(table, HF_PLAIN, text);
    if (versions)
        hf_table_cell(table, HF_PLAIN, hf_json_text(json_object_get(member, "server"), "version"));
}

void hf_show_members(const json_t *members, const struct hf_terminal *terminal,
                     struct hf_strbuf *out)
{
    static const struct hf_table_column columns[] = {
        {"MEMBER", 0}, {"ROLE", 0},      {"STATE", 0},  {"SYNCHRONIZED", 0},
        {"BEHIND", 1}, {"UNAPPLIED", 2}, {"VERSION", 3}};
    if (!json_array_size(members))
        return;
    bool versions = json_object_get(json_array_get(members, 0), "server") != NULL;
    struct hf_table *table = hf_table_new(columns, 6U + versions);
    for (size_t k = 0; k < json_array_size(members); k++)
        add_member_row(json_array_get(members, k), versions, table);
    hf_strbuf_add(out, "\n");
    hf_table_render(table, terminal, out);
    hf_table_free(table);
    for (size_t k = 0; k < json_array_size(members); k++)
        show_rule(json_object_get(json_array_get(members, k), "copy"), terminal, out);
    for (size_t k = 0; k < json_array_size(members); k++)
        show_site(json_object_get(json_array_get(members, k), "copy"), terminal, out);
    for (size_t k = 0; k < json_array_size(members); k++)
        show_caveats(json_array_get(members, k), terminal, out);
}

void hf_show_copies(const json_t *data, const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    static const struct hf_table_column columns[] = {{"REPLICATION", 0}, {"ROLE", 0},
                                                     {"FOLLOWS", 1},     {"SYNCHRONIZED", 0},
                                                     {"BEHIND", 2},      {"UNAPPLIED", 2}};
    struct hf_table *table = NULL;
    json_auto_t *members = json_array();
    size_t i = 0;
    json_t *instance = NULL;
    json_array_foreach(json_object_get(data, "instances"), i, instance)
    {
        const json_t *copy = json_object_get(instance, "copy");
        if (json_object_get(instance, "members"))
            (void)json_array_extend(members, json_object_get(instance, "members"));
        else if (json_is_object(copy) && (table || (table = hf_table_new(columns, 6))))
            show_member(instance, copy, table);
    }
    hf_show_members(members, terminal, out);
    if (!table)
        return;
    hf_strbuf_add(out, "\n");
    hf_table_render(table, terminal, out);
    hf_table_free(table);
    json_array_foreach(json_object_get(data, "instances"), i, instance)
    {
        const json_t *copy = json_object_get(instance, "copy");
        if (is(copy, "primary") && !json_object_get(instance, "members"))
            show_site(copy, terminal, out);
        show_caveats(instance, terminal, out);
    }
}

void hf_show_set_aside(const json_t *data, const struct hf_terminal *terminal,
                       struct hf_strbuf *out)
{
    const json_t *all = json_object_get(data, "set_aside");
    if (json_array_size(all))
        hf_strbuf_add(out, "\nData set aside (to inspect it, see docs/how-to/retained-data.md):\n");
    for (size_t n = 0; n < json_array_size(all); n++) {
        const json_t *one = json_array_get(all, n);
        hf_terminal_wrapf(terminal, out,
                          "  %s: %s from before the %s. It may have rows that exist nowhere else. "
                          "To remove it, run on %s:",
                          hf_json_text(one, "instance"),
                          hf_size((double)hf_json_int(one, "bytes")).text,
                          hf_json_text(one, "before"), hf_json_text(one, "node"));
        hf_strbuf_add(out, "    ");
        hf_terminal_add(terminal, out, HF_DIM, hf_json_text(one, "remove"));
        hf_strbuf_add(out, "\n");
    }
}

void hf_show_copy_story(const json_t *data, const struct hf_terminal *terminal,
                        struct hf_strbuf *out)
{
    const json_t *story = json_object_get(json_object_get(data, "copy"), "story");
    for (size_t k = 0; k < json_array_size(story); k++) {
        const json_t *one = json_array_get(story, k);
        int64_t time_ms = hf_json_int(one, "time_ms");
        struct hf_time_text clock = hf_time_clock(time_ms, hf_json_int(data, "time_ms"));
        int indent = time_ms ? hf_terminal_columns(clock.text) + 2 : 0;
        hf_strbuf_addf(out, "%s%s%s", k ? "" : "\n", time_ms ? clock.text : "",
                       time_ms ? "  " : "");
        hf_terminal_wrap(terminal, out, indent, indent + 2, hf_json_text(one, "text"));
    }
    hf_show_members(json_object_get(data, "members"), terminal, out);
    if (json_object_get(data, "members"))
        show_rule(json_object_get(data, "copy"), terminal, out);
    show_site(json_object_get(data, "copy"), terminal, out);
}
