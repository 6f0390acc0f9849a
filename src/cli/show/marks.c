#include "cli/show/marks.h"

#include <stdio.h>

#include "base/json.h"
#include "base/size.h"
#include "cli/output/table.h"
#include "cli/output/time_text.h"

#define EACH(one, list) for (size_t at = 0; (one = json_array_get(list, at)) != NULL; at++)

static void bytes_cell(struct hf_table *table, const json_t *one, const char *key)
{
    const json_t *bytes = json_object_get(one, key);
    hf_table_cell(table, HF_PLAIN,
                  json_is_integer(bytes) ? hf_size(json_number_value(bytes)).text : "");
}

static void ago_cell(struct hf_table *table, int64_t now_ms, const json_t *one, const char *key)
{
    int64_t at_ms = hf_json_int(one, key);
    hf_table_cell(table, HF_PLAIN, at_ms ? hf_time_ago(now_ms - at_ms).text : "");
}

static void tested_cell(struct hf_table *table, int64_t now_ms, const json_t *one)
{
    char text[sizeof(struct hf_time_text) + 16] = "never";
    if (hf_json_int(one, "tested_ms"))
        (void)snprintf(text, sizeof(text), "%s%s",
                       hf_time_ago(now_ms - hf_json_int(one, "tested_ms")).text,
                       hf_json_bool(one, "tested_newest") ? "" : " (older)");
    hf_table_cell(table, HF_PLAIN, json_is_integer(json_object_get(one, "tested_ms")) ? text : "");
}

static void show_schedules(const json_t *shipping, int64_t now_ms,
                           const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    const json_t *mark = json_object_get(shipping, "mark");
    const json_t *drill = json_object_get(shipping, "drill");
    if (hf_json_text(shipping, "folder")[0])
        hf_terminal_wrapf(
            terminal, out, "backups are kept for %s in %s; last restore point: %s%s%s",
            hf_time_period(hf_json_int(shipping, "keep_ms")).text, hf_json_text(shipping, "folder"),
            hf_json_text(mark, "name"), json_is_object(mark) ? ", " : "none",
            json_is_object(mark) ? hf_time_ago(now_ms - hf_json_int(mark, "time_ms")).text : "");
    if (hf_json_int(drill, "time_ms"))
        hf_terminal_wrapf(terminal, out, "restore test: %s %s (restore point %s, on %s, %s)",
                          hf_json_text(drill, "fault")[0] ? "FAILED" : "passed",
                          hf_time_ago(now_ms - hf_json_int(drill, "time_ms")).text,
                          hf_json_text(drill, "mark"), hf_json_text(drill, "node"),
                          hf_time_took(hf_json_int(drill, "took_ms")).text);
    else if (json_is_object(drill))
        hf_strbuf_add(out, "scheduled restore test: none yet\n");
    if (hf_json_text(drill, "progress")[0])
        hf_terminal_wrapf(terminal, out, "restore test: %s", hf_json_text(drill, "progress"));
}

static void show_last_gap(const json_t *instance, const struct hf_terminal *terminal,
                          struct hf_strbuf *out)
{
    const json_t *ranges = json_object_get(instance, "ranges");
    size_t count = json_array_size(ranges);
    if (count > 1)
        hf_terminal_wrapf(
            terminal, out, "%s cannot be restored to a time between %s and %s%s",
            hf_json_text(instance, "name"),
            hf_time_zoned(hf_json_int(json_array_get(ranges, count - 2), "to_ms")).text,
            hf_time_zoned(hf_json_int(json_array_get(ranges, count - 1), "from_ms")).text,
            count > 2 ? "; `holdfast backup --list` shows earlier gaps" : "");
}

void hf_show_shipping(const json_t *status, const struct hf_terminal *terminal,
                      struct hf_strbuf *out)
{
    static const struct hf_table_column columns[] = {
        {"ARCHIVING", 0},   {"METHOD", 3},       {"LAG", 0},    {"PENDING", 0}, {"ARCHIVED", 1},
        {"BASE BACKUP", 0}, {"RESTORE TEST", 0}, {"OLDEST", 2}, {"USED", 0},    {"FREE", 1}};
    const json_t *shipping = json_object_get(status, "shipping"), *one;
    int64_t now_ms = hf_json_int(status, "time_ms");
    struct hf_table *table =
        shipping ? hf_table_new(columns, sizeof(columns) / sizeof(columns[0])) : NULL;
    if (!table)
        return;
    EACH(one, json_object_get(shipping, "instances"))
    {
        bool fails = hf_json_text(one, "fault")[0];
        hf_table_cell(table, HF_PLAIN, hf_json_text(one, "name"));
        hf_table_cell(table, HF_PLAIN,
                      !hf_json_is(one, "way", "folder")  ? hf_json_text(one, "way")
                      : hf_json_bool(shipping, "remote") ? "bucket"
                                                         : "directory");
        hf_table_cell(table, fails ? HF_RED : HF_PLAIN,
                      fails ? "FAILING"
                      : json_is_integer(json_object_get(one, "lag_ms"))
                          ? hf_time_period(hf_json_int(one, "lag_ms")).text
                          : "");
        bytes_cell(table, one, "waiting_bytes");
        ago_cell(table, now_ms, one, "shipped_ms");
        ago_cell(table, now_ms, one, "base_ms");
        tested_cell(table, now_ms, one);
        ago_cell(table, now_ms, one, "oldest_ms");
        bytes_cell(table, one, "used_bytes");
        bytes_cell(table, one, "free_bytes");
    }
    hf_strbuf_add(out, "\n");
    hf_table_render(table, terminal, out);
    hf_table_free(table);
    EACH(one, json_object_get(shipping, "instances"))
    {
        show_last_gap(one, terminal, out);
        if (hf_json_text(one, "progress")[0])
            hf_terminal_wrapf(terminal, out, "base backup of %s: %s", hf_json_text(one, "name"),
                              hf_json_text(one, "progress"));
    }
    show_schedules(shipping, now_ms, terminal, out);
}

static void add_list(const char *before, const json_t *list, const char *between,
                     struct hf_strbuf *out)
{
    const json_t *one;
    EACH(one, list)
    {
        hf_strbuf_addf(out, "%s%s", at ? between : before,
                       json_is_string(one) ? json_string_value(one) : "NULL");
    }
    hf_strbuf_add(out, json_array_size(list) ? "\n" : "");
}

/* What keeps it from being restored now; NULL = nothing. */
static const char *lack_of(const json_t *instance)
{
    const json_t *shipped = json_object_get(instance, "shipped");
    if (hf_json_text(instance, "damaged")[0])
        return hf_json_bool(instance, "missing") ? "backup files missing" : "backup damaged";
    if (hf_json_bool(instance, "key_missing"))
        return "backup key missing";
    return json_is_false(shipped)               ? "log not archived"
           : !hf_json_text(instance, "base")[0] ? "no base backup"
           : json_is_true(shipped)              ? NULL
                                                : "archive status unknown";
}

static bool is_unauthenticated(const json_t *instance)
{
    return !lack_of(instance) && json_is_false(json_object_get(instance, "authenticated"));
}

static void show_left_out(const json_t *mark, struct hf_strbuf *out)
{
    const char *name;
    json_t *why;
    json_object_foreach(json_object_get(mark, "left_out"), name, why)
    {
        hf_strbuf_addf(out, "not included: %s: %s\n", name,
                       json_is_string(why) ? json_string_value(why) : "");
    }
}

void hf_show_mark(const json_t *mark, bool by_hand, struct hf_strbuf *out)
{
    const json_t *one;
    hf_strbuf_addf(out, "restore point %s: %s, by %s\n", hf_json_text(mark, "name"),
                   hf_time_stamp(hf_json_int(mark, "time_ms")).text, hf_json_text(mark, "by"));
    EACH(one, json_object_get(mark, "instances"))
    {
        hf_strbuf_addf(out, "%s: at %s, commits paused for %s; %s\n", hf_json_text(one, "name"),
                       hf_json_text(one, "at"), hf_time_took(hf_json_int(one, "frozen_ms")).text,
                       lack_of(one) ? lack_of(one) : "log archived");
        if (is_unauthenticated(one))
            hf_strbuf_add(out, "  unauthenticated: anyone with write access to the repository "
                               "could have written this backup\n");
        if (hf_json_text(one, "damaged")[0])
            hf_strbuf_addf(out, "  missing or damaged: %s\n", hf_json_text(one, "damaged"));
        add_list("  prepared transactions just after the restore point: ",
                 json_object_get(one, "prepared"), ", ", out);
        if (by_hand)
            add_list("  to restore manually into an empty directory DATA, run as the database's "
                     "system user:\n"
                     "    ",
                     json_object_get(one, "by_hand"), "\n    ", out);
    }
    show_left_out(mark, out);
    if (by_hand)
        hf_strbuf_addf(out, "to restore all instances: holdfast restore --to %s --into DIRECTORY\n",
                       hf_json_text(mark, "name"));
}

static void add_row(struct hf_table *table, const json_t *mark)
{
    struct hf_strbuf HF_STRBUF_CLEANUP names, HF_STRBUF_CLEANUP lacks;
    const json_t *one;
    const char *archived = "yes";
    hf_strbuf_init(&names);
    hf_strbuf_init(&lacks);
    EACH(one, json_object_get(mark, "instances"))
    {
        hf_strbuf_addf(&names, "%s%s", at ? ", " : "", hf_json_text(one, "name"));
        archived = is_unauthenticated(one) ? "yes (unauthenticated)" : archived;
        if (lack_of(one))
            hf_strbuf_addf(&lacks, "%s%s: %s", lacks.length ? "; " : "", hf_json_text(one, "name"),
                           lack_of(one));
    }
    hf_table_cell(table, HF_PLAIN, hf_json_text(mark, "name"));
    hf_table_cell(table, HF_PLAIN, hf_time_stamp(hf_json_int(mark, "time_ms")).text);
    hf_table_cell(table, HF_PLAIN, hf_json_text(mark, "by"));
    hf_table_cell(table, HF_PLAIN, names.data);
    hf_table_cell(table, lacks.length ? HF_RED : HF_PLAIN, lacks.length ? lacks.data : archived);
}

void hf_show_marks(const json_t *data, const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    static const struct hf_table_column columns[] = {
        {"RESTORE POINT", 0}, {"TIME", 0}, {"BY", 2}, {"INSTANCES", 1}, {"ARCHIVED", 0}};
    const json_t *marks = json_object_get(data, "marks"), *mark;
    struct hf_table *table = hf_table_new(columns, sizeof(columns) / sizeof(columns[0]));
    if (!table)
        return;
    EACH(mark, marks)
    {
        add_row(table, mark);
    }
    hf_table_render(table, terminal, out);
    hf_table_free(table);
    if (json_array_size(marks))
        hf_strbuf_addf(
            out, "%zu of %lld shown; for restore instructions: holdfast restore-points NAME\n",
            json_array_size(marks), (long long)hf_json_int(data, "total"));
    else
        hf_strbuf_add(out, "no restore points yet; to create one: holdfast restore-point NAME\n");
    add_list("unreadable restore points: ", json_object_get(data, "unread"), ", ", out);
}

static void show_answer(const json_t *answer, struct hf_strbuf *out)
{
    const json_t *row;
    hf_strbuf_addf(out, "  %s\n", hf_json_text(answer, "query"));
    if (hf_json_text(answer, "fault")[0])
        hf_strbuf_addf(out, "    FAILED: %s\n", hf_json_text(answer, "fault"));
    else if (!json_array_size(json_object_get(answer, "rows")))
        hf_strbuf_add(out, "    no rows\n");
    EACH(row, json_object_get(answer, "rows"))
    {
        add_list("    ", row, " | ", out);
    }
}

static void show_restored(const json_t *one, struct hf_strbuf *out)
{
    const json_t *answer;
    const char *folder = hf_json_text(one, "folder");
    if (hf_json_text(one, "fault")[0]) {
        hf_strbuf_addf(out, "%s: FAILED: %s\n", hf_json_text(one, "name"),
                       hf_json_text(one, "fault"));
        return;
    }
    hf_strbuf_addf(out, "%s: restored to %s in %s: %s/data\n", hf_json_text(one, "name"),
                   hf_json_text(one, "at"), hf_time_took(hf_json_int(one, "took_ms")).text, folder);
    EACH(answer, json_object_get(one, "warnings"))
    {
        hf_strbuf_addf(out, "  warning: %s\n", hf_json_text(answer, "text"));
    }
    add_list("  databases: ", json_object_get(one, "databases"), ", ", out);
    add_list("  prepared transactions that you must commit or roll back: ",
             json_object_get(one, "prepared"), ", ", out);
    EACH(answer, json_object_get(one, "answers"))
    {
        show_answer(answer, out);
    }
    if (hf_json_int(one, "port"))
        hf_strbuf_addf(out, "  running at 127.0.0.1:%lld; to stop the server: kill %lld\n",
                       (long long)hf_json_int(one, "port"), (long long)hf_json_int(one, "pid"));
    else
        hf_strbuf_addf(out, "  stopped; to start the server: runuser -u %s %s/start\n",
                       hf_json_text(one, "user"), folder);
}

void hf_show_restore(const json_t *report, struct hf_strbuf *out)
{
    const json_t *one;
    hf_strbuf_addf(out, "restore point %s: %s\n", hf_json_text(report, "mark"),
                   hf_time_stamp(hf_json_int(report, "time_ms")).text);
    EACH(one, json_object_get(report, "instances"))
    {
        show_restored(one, out);
        if (hf_json_int(one, "last_commit_ms"))
            hf_strbuf_addf(out, "  last commit: %s\n",
                           hf_time_stamp(hf_json_int(one, "last_commit_ms")).text);
    }
    show_left_out(report, out);
}
