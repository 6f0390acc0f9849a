#include <stdio.h>
#include <string.h>

#include "base/engine.h"
#include "base/json.h"
#include "base/warning_code.h"
#include "cli/output/table.h"
#include "cli/output/time_text.h"
#include "cli/show/copies.h"
#include "cli/show/databases.h"
#include "cli/show/marks.h"
#include "cli/show/patience.h"
#include "cli/show/room.h"
#include "cli/show/show.h"
#include "cli/show/use.h"

static void show_head(const json_t *data, const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    const json_t *cluster = json_object_get(data, "cluster");
    const char *name = hf_json_text(cluster, "name");
    hf_strbuf_add(out, "cluster ");
    hf_terminal_add(terminal, out, HF_BOLD, name[0] ? name : "(not yet known)");
    hf_strbuf_add(out, "   ");
    bool quorate = hf_json_bool(cluster, "quorate");
    hf_terminal_add(terminal, out, quorate ? HF_GREEN : HF_RED, quorate ? "quorate" : "NO QUORUM");
    int nodes = (int)hf_json_int(cluster, "nodes");
    hf_strbuf_addf(out, " (%d node%s%s, %d of %d votes)\n", nodes, nodes == 1 ? "" : "s",
                   hf_json_bool(cluster, "witness") ? " + witness" : "",
                   (int)hf_json_int(cluster, "votes"), (int)hf_json_int(cluster, "expected"));
}

static enum hf_colour severity_colour(const json_t *of)
{
    return hf_json_is(of, "severity", "critical") ? HF_RED : HF_YELLOW;
}

/* Shown only if something is wrong. */
static void show_health(const json_t *health, const struct hf_terminal *terminal,
                        struct hf_strbuf *out)
{
    const char *severity = hf_json_text(health, "severity");
    if (!hf_json_text(health, "text")[0])
        return;
    hf_strbuf_add(out, "health ");
    hf_terminal_add(terminal, out, severity_colour(health), severity);
    hf_strbuf_add(out, ": ");
    hf_terminal_wrap(terminal, out, 9 + hf_terminal_columns(severity), 2,
                     hf_json_text(health, "text"));
}

/* What this node knows is old: say so before anybody reads the tables. */
static void show_stale(const json_t *data, const struct hf_terminal *terminal,
                       struct hf_strbuf *out)
{
    const json_t *cluster = json_object_get(data, "cluster");
    int64_t decided_ms = hf_json_int(cluster, "decided_ms");
    if (hf_json_bool(cluster, "current") || decided_ms == 0)
        return;
    char text[200];
    (void)snprintf(text, sizeof(text),
                   "this status may be out of date: %s last received an update at %s",
                   hf_json_text(json_object_get(data, "self"), "name"),
                   hf_time_clock(decided_ms, hf_json_int(data, "time_ms")).text);
    hf_terminal_add(terminal, out, HF_YELLOW, text);
    hf_strbuf_add(out, "\n");
}

static enum hf_colour node_colour(const json_t *node)
{
    const char *state = hf_json_text(node, "state");
    if (strcmp(state, "down") == 0 || strcmp(state, "not seen") == 0)
        return HF_RED;
    bool apart = hf_json_bool(node, "drained") || hf_json_bool(node, "quarantined");
    return apart || strcmp(state, "up") != 0 ? HF_YELLOW : HF_GREEN;
}

static void node_state(const json_t *node, char *text, size_t room)
{
    (void)snprintf(text, room, "%s%s%s%s%s", hf_json_text(node, "state"),
                   hf_json_is(node, "role", "passive") ? ", passive" : "",
                   hf_json_bool(node, "drained") ? ", drained" : "",
                   hf_json_bool(node, "quarantined") ? ", quarantined" : "",
                   hf_json_bool(node, "fenced") ? ", fenced" : "");
}

/* "main, sso"; what does not fit is counted. */
static void join_names(const json_t *names, char *text, size_t room)
{
    size_t i = 0;
    size_t used = 0;
    json_t *name = NULL;
    text[0] = '\0';
    json_array_foreach((json_t *)(uintptr_t)names, i, name)
    {
        const char *word = json_string_value(name);
        if (used + strlen(word ? word : "") + 16 > room) {
            (void)snprintf(text + used, room - used, " and %zu more", json_array_size(names) - i);
            return;
        }
        int n = snprintf(text + used, room - used, "%s%s", i ? ", " : "", word ? word : "?");
        used += n > 0 ? (size_t)n : 0;
    }
}

static const char *since(const json_t *thing, int64_t now_ms, struct hf_time_text *room)
{
    int64_t since_ms = hf_json_int(thing, "since_ms");
    if (since_ms == 0)
        return "-";
    *room = hf_time_period(now_ms - since_ms);
    return room->text;
}

static void show_nodes(const json_t *data, const struct hf_terminal *terminal,
                       struct hf_strbuf *out)
{
    static const struct hf_table_column columns[] = {
        {"NODE", 0}, {"STATE", 0}, {"SINCE", 1}, {"INSTANCES", 0}};
    struct hf_table *table = hf_table_new(columns, 4);
    int64_t now_ms = hf_json_int(data, "time_ms");
    size_t i = 0;
    json_t *node = NULL;
    json_array_foreach(json_object_get(data, "nodes"), i, node)
    {
        char text[HF_TABLE_CELL_MAX];
        struct hf_time_text time;
        hf_table_cell(table, HF_PLAIN, hf_json_text(node, "name"));
        node_state(node, text, sizeof(text));
        hf_table_cell(table, node_colour(node), text);
        hf_table_cell(table, HF_PLAIN, since(node, now_ms, &time));
        json_auto_t *names = json_copy(json_object_get(node, "instances"));
        const json_t *replicas = json_object_get(node, "replicas");
        for (size_t k = 0; k < json_array_size(replicas); k++) {
            const char *member = json_string_value(json_array_get(replicas, k));
            if (member)
                (void)json_array_append_new(
                    names, json_sprintf("%.*s (replica)", (int)strcspn(member, "@"), member));
        }
        join_names(names, text, terminal->width ? 40 : sizeof(text));
        hf_table_cell(table, HF_PLAIN, text);
    }
    hf_table_render(table, terminal, out);
    hf_table_free(table);
}

static enum hf_colour phase_colour(const json_t *instance)
{
    const char *phase = hf_json_text(instance, "phase");
    const json_t *health = json_object_get(instance, "health");
    if (health && !hf_json_is(health, "severity", "ok"))
        return severity_colour(health);
    if (strcmp(phase, "online") == 0)
        return json_is_object(json_object_get(instance, "awaited")) ? HF_YELLOW : HF_GREEN;
    if (strcmp(phase, "failed") == 0 || strcmp(phase, "stranded") == 0)
        return HF_RED;
    return strcmp(phase, "offline") == 0 && !hf_json_bool(instance, "wanted") ? HF_PLAIN
                                                                              : HF_YELLOW;
}

static void priority_text(const json_t *instance, char *text, size_t room)
{
    const char *word = hf_json_text(instance, "priority_word");
    int priority = (int)hf_json_int(instance, "priority");
    if (word[0])
        (void)snprintf(text, room, "%s", word);
    else if (hf_json_bool(instance, "priority_stated"))
        (void)snprintf(text, room, "%d", priority);
    else
        (void)snprintf(text, room, "-");
}

/* The estimate ends when the server is ready. Without a virtual IP address, clients then still have
 * to find it. */
static bool needs_routing(const json_t *instance)
{
    const json_t *copy = json_object_get(instance, "copy");
    return hf_engine(hf_engine_find(hf_json_text(instance, "engine")))->is & HF_IS_DATABASE &&
           !hf_json_text(instance, "address")[0] &&
           (!copy || json_is_null(copy) || hf_json_is(copy, "role", "primary"));
}

/* "about 0.9 s", "about 45 s", "about 3 min 12 s". */
static void recovery_text(const json_t *instance, char *text, size_t room)
{
    const json_t *recovery = json_object_get(instance, "recovery_ms");
    int64_t ms = json_integer_value(recovery);
    const char *assumed = hf_json_bool(instance, "recovery_assumed") ? " (assumed)" : "";
    const char *routing = needs_routing(instance) ? " + client rerouting" : "";
    if (!json_is_integer(recovery))
        (void)snprintf(text, room, "-");
    else if (ms < 10000)
        (void)snprintf(text, room, "about %.1f s%s%s", (double)ms / 1000, assumed, routing);
    else
        (void)snprintf(text, room, "about %s%s%s", hf_time_period(ms).text, assumed, routing);
}

/* Why the loss of the owner would not lead to a failover, or NULL. */
static const char *failover_obstacle(const json_t *data, const json_t *instance)
{
    const json_t *warnings = json_object_get(data, "warnings");
    if (!hf_json_is(instance, "phase", "online"))
        return NULL;
    for (size_t w = 0; w < json_array_size(warnings); w++)
        if (hf_warning_is(json_array_get(warnings, w), HF_WARNING_LAST_VOTE))
            return "no failover (quorum)";
    if (hf_json_text(instance, "next")[0] &&
        json_is_false(json_object_get(instance, "can_fail_over")))
        return hf_json_is(instance, "storage", "replicated") ? "uncertain (unreachable)"
                                                             : "no failover (fencing)";
    /* On shared disks, a primary can also take the node of its replica. */
    bool displaces = json_is_object(json_object_get(instance, "copy")) &&
                     !hf_json_is(instance, "storage", "replicated");
    return hf_json_text(instance, "next")[0] || displaces ? NULL : "no failover";
}

/* A server can run without serving its clients. */
static const char *availability(const json_t *instance)
{
    const json_t *health = json_object_get(instance, "health");
    if (json_is_object(json_object_get(instance, "awaited")))
        return ", owner unresponsive";
    if (!hf_json_is(instance, "phase", "online") || !hf_json_is(health, "severity", "critical") ||
        hf_json_bool(health, "available"))
        return "";
    return hf_json_bool(health, "unknown") ? ", unconfirmed" : ", unavailable";
}

static void show_instance(const json_t *data, const json_t *instance, struct hf_table *table)
{
    int64_t now_ms = hf_json_int(data, "time_ms");
    char text[HF_TABLE_CELL_MAX];
    struct hf_time_text time;
    const char *target = hf_json_text(instance, "target");
    bool standby = hf_json_bool(json_object_get(instance, "copy"), "standby");
    hf_table_cell(table, HF_PLAIN, hf_json_text(instance, "name"));
    (void)snprintf(text, sizeof(text), "%s%s%s%s%s", hf_json_text(instance, "phase"),
                   standby ? ", standby" : "",
                   hf_json_bool(instance, "maintenance") ? ", maintenance" : "",
                   hf_json_bool(instance, "degraded") ? ", degraded" : "", availability(instance));
    hf_table_cell(table, phase_colour(instance), text);
    const char *owner = hf_json_text(instance, "owner"),
               *last = hf_json_text(instance, "last_owner");
    bool was = !owner[0] && !target[0] && last[0]; /* its disk stays reserved there */
    (void)snprintf(text, sizeof(text), "%s%s%s%s", was ? "was " : "", was ? last : owner,
                   target[0] ? " -> " : "", target);
    hf_table_cell(table, HF_PLAIN, text);
    hf_table_cell(table, HF_PLAIN, since(instance, now_ms, &time));
    size_t addresses = json_array_size(json_object_get(instance, "addresses"));
    (void)snprintf(text, sizeof(text), "%s +%zu", hf_json_text(instance, "address"), addresses - 1);
    hf_table_cell(table, HF_PLAIN,
                  standby         ? ""
                  : addresses > 1 ? text
                                  : hf_json_text(instance, "address"));
    priority_text(instance, text, sizeof(text));
    hf_table_cell(table, HF_PLAIN, text);
    const char *obstacle = failover_obstacle(data, instance);
    hf_table_cell(table, HF_PLAIN, obstacle ? "" : hf_json_text(instance, "next"));
    recovery_text(instance, text, sizeof(text));
    hf_table_cell(table, HF_PLAIN, obstacle ? obstacle : text);
}

static void show_instances(const json_t *data, const struct hf_terminal *terminal,
                           struct hf_strbuf *out)
{
    static const struct hf_table_column columns[] = {
        {"INSTANCE", 0}, {"STATE", 0},    {"OWNER", 0}, {"SINCE", 3},
        {"ADDRESS", 1},  {"PRIORITY", 4}, {"NEXT", 0},  {"RECOVERY IF IT FAILS NOW", 2}};
    struct hf_table *table = hf_table_new(columns, 8);
    size_t i = 0;
    json_t *instance = NULL;
    json_array_foreach(json_object_get(data, "instances"), i, instance)
        show_instance(data, instance, table);
    if (i > 0)
        hf_strbuf_add(out, "\n");
    hf_table_render(table, terminal, out);
    hf_table_free(table);
}

static void show_line(const struct hf_terminal *terminal, struct hf_strbuf *out, const char *label,
                      const char *text)
{
    if (!text[0])
        return;
    hf_strbuf_addf(out, "  %s", label);
    hf_terminal_wrap(terminal, out, 2 + hf_terminal_columns(label), 4, text);
}

/* The default is not spoken of while it does nothing; a stated one that is missed for more than a
 * moment is a warning. */
static bool has_line(const json_t *target)
{
    const char *miss = hf_json_text(target, "why_not");
    if (hf_json_bool(target, "stated"))
        return !miss[0] || strcmp(miss, "over") == 0;
    return hf_json_text(target, "by")[0] || (miss[0] && strcmp(miss, "version") != 0);
}

/* NULL = it has none. */
static const json_t *line_of(const json_t *instance)
{
    const json_t *target = json_object_get(instance, "recovery_target");
    const json_t *awaited = json_object_get(instance, "awaited");
    return json_is_object(awaited) ? awaited : has_line(target) ? target : NULL;
}

/* Lists of instances, by what their lines say. */
static json_t *by_line(const json_t *instances)
{
    json_t *groups = json_object(), *instance = NULL;
    size_t i = 0;
    json_array_foreach(instances, i, instance)
    {
        const char *text = hf_json_text(line_of(instance), "text");
        if (!text[0])
            continue;
        if (!json_object_get(groups, text))
            (void)json_object_set_new(groups, text, json_array());
        (void)json_array_append(json_object_get(groups, text), instance);
    }
    return groups;
}

static void show_targets(const json_t *data, const struct hf_terminal *terminal,
                         struct hf_strbuf *out)
{
    json_t *groups = by_line(json_object_get(data, "instances")), *group = NULL;
    const char *said = NULL;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_strbuf_add(out, json_object_size(groups) ? "\n" : "");
    json_object_foreach(groups, said, group)
    {
        hf_strbuf_clear(&text);
        for (size_t i = 0; i < json_array_size(group); i++)
            hf_strbuf_addf(&text, "%s%s", i ? ", " : "",
                           hf_json_text(json_array_get(group, i), "name"));
        hf_strbuf_addf(&text, ": %s", said);
        hf_terminal_wrap(terminal, out, 0, 2, text.data);
        show_line(terminal, out, "", hf_json_text(line_of(json_array_get(group, 0)), "hint"));
    }
    json_decref(groups);
}

static void show_warning(const json_t *warning, int64_t now_ms, const struct hf_terminal *terminal,
                         struct hf_strbuf *out)
{
    char text[1200];
    int64_t since_ms = hf_json_int(warning, "since_ms");
    int64_t retry_ms = hf_json_int(warning, "retry_ms");
    int64_t at_ms = hf_json_int(warning, "time_ms");
    (void)snprintf(text, sizeof(text), "%s%s%s%s", hf_json_text(warning, "text"),
                   since_ms ? " (for "
                   : at_ms  ? " ("
                            : "",
                   since_ms ? hf_time_period(now_ms - since_ms).text
                   : at_ms  ? hf_time_ago(now_ms - at_ms).text
                            : "",
                   since_ms || at_ms ? ")" : "");
    hf_terminal_add(terminal, out, severity_colour(warning), "! ");
    hf_terminal_wrap(terminal, out, 2, 2, text);
    show_line(terminal, out, "details: ", hf_json_text(warning, "detail"));
    hf_show_log(json_object_get(warning, "log"), terminal, out);
    size_t i = 0;
    json_t *rejected = NULL;
    json_array_foreach(json_object_get(warning, "rejected"), i, rejected)
    {
        char why[1200];
        const char *said = hf_json_text(rejected, "detail");
        bool again = strcmp(said, hf_json_text(warning, "detail")) == 0;
        (void)snprintf(text, sizeof(text), "cannot run on %s: ", hf_json_text(rejected, "node"));
        (void)snprintf(why, sizeof(why), "%s%s%s", hf_json_text(rejected, "text"),
                       said[0] && !again ? ": " : "", again ? "" : said);
        show_line(terminal, out, text, why);
    }
    if (retry_ms > now_ms) {
        (void)snprintf(text, sizeof(text), "at %s, in %s", hf_time_clock(retry_ms, now_ms).text,
                       hf_time_period(retry_ms - now_ms).text);
        show_line(terminal, out, "next automatic retry ", text);
    }
    show_line(terminal, out, "", hf_json_text(warning, "hint"));
}

static void show_warnings(const json_t *data, const struct hf_terminal *terminal,
                          struct hf_strbuf *out)
{
    const json_t *warnings = json_object_get(data, "warnings");
    if (json_array_size(warnings) > 0)
        hf_strbuf_add(out, "\n");
    size_t i = 0;
    json_t *warning = NULL;
    json_array_foreach((json_t *)(uintptr_t)warnings, i, warning)
        show_warning(warning, hf_json_int(data, "time_ms"), terminal, out);
}

static void show_last(const json_t *data, const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    const json_t *last = json_object_get(data, "last");
    if (!json_is_object(last))
        return;
    char text[2400];
    int64_t outage_ms = hf_json_int(last, "outage_ms");
    const char *reason = hf_json_text(json_object_get(last, "reason"), "text");
    (void)snprintf(text, sizeof(text), "%s  %s%s%s%s%s%s     holdfast why %s",
                   hf_time_ago(hf_json_int(data, "time_ms") - hf_json_int(last, "time_ms")).text,
                   hf_json_text(last, "text"), reason[0] ? " (" : "", reason, reason[0] ? ")" : "",
                   !outage_ms                      ? ""
                   : hf_json_bool(last, "planned") ? ", which took "
                                                   : ", back online after ",
                   outage_ms ? hf_time_seconds(outage_ms).text : "",
                   hf_json_text(last, "instance"));
    hf_strbuf_add(out, "\nlast event: ");
    hf_terminal_wrap(terminal, out, 12, 2, text);
}

static void show_pending_restarts(const json_t *data, const struct hf_terminal *terminal,
                                  struct hf_strbuf *out)
{
    const char *gap = "\n";
    size_t i = 0;
    json_t *instance = NULL;
    json_array_foreach(json_object_get(data, "instances"), i, instance)
    {
        char names[300], text[600];
        const char *name = hf_json_text(instance, "name");
        join_names(json_object_get(instance, "pending_restart"), names, sizeof(names));
        if (!names[0])
            continue;
        (void)snprintf(text, sizeof(text),
                       "%s needs a restart to apply %s; run: holdfast restart %s", name, names,
                       name);
        hf_strbuf_add(out, gap);
        hf_terminal_wrap(terminal, out, 0, 2, text);
        gap = "";
    }
}

void hf_show_status(const json_t *data, const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    show_head(data, terminal, out);
    show_health(json_object_get(data, "health"), terminal, out);
    if (hf_json_bool(json_object_get(data, "cluster"), "maintenance"))
        hf_terminal_add(terminal, out, HF_YELLOW, "maintenance mode is on for all instances\n");
    show_stale(data, terminal, out);
    show_instances(data, terminal, out);
    hf_show_copies(data, terminal, out);
    hf_show_databases(data, terminal, out);
    hf_show_shipping(data, terminal, out);
    hf_strbuf_add(out, "\n");
    show_nodes(data, terminal, out);
    show_pending_restarts(data, terminal, out);
    show_targets(data, terminal, out);
    hf_show_patiences(data, terminal, out);
    hf_show_set_aside(data, terminal, out);
    if (json_array_size(json_object_get(data, "instances")) == 0)
        hf_strbuf_add(out, "\nno instances yet: define them in cluster.yaml, then run holdfast "
                           "apply cluster.yaml\n");
    const json_t *operations = json_object_get(data, "operations");
    for (size_t n = 0; n < json_array_size(operations); n++) {
        const json_t *one = json_array_get(operations, n);
        if (!hf_json_is(one, "state", "running") && !hf_json_is(one, "state", "undoing"))
            continue; /* it is a warning */
        size_t start = out->length + 1;
        hf_strbuf_addf(out, "\noperation %d: ", (int)hf_json_int(one, "id"));
        hf_terminal_wrap(terminal, out, (int)(out->length - start), 2, hf_json_text(one, "text"));
    }
    const json_t *patch = json_object_get(data, "patch");
    if (hf_json_is(patch, "state", "running")) { /* else it is a warning */
        hf_strbuf_add(out, "\n");
        hf_terminal_wrap(terminal, out, 0, 2, hf_json_text(patch, "text"));
    }
    show_warnings(data, terminal, out);
    show_last(data, terminal, out);
}

void hf_show_status_all(const json_t *data, const struct hf_terminal *terminal,
                        struct hf_strbuf *out)
{
    hf_show_status(data, terminal, out);
    hf_show_use(data, terminal, out);
    hf_show_room(data, terminal, out);
}
