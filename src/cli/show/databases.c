/* databases.c - shows each database's version, TLS and last backup. */
#include "cli/show/databases.h"

#include "base/cut.h"
#include "base/engine.h"
#include "base/json.h"
#include "cli/output/table.h"
#include "cli/output/time_text.h"

/* With `tls: off`, the server can still have a certificate from its own configuration. */
static void add_tls(const json_t *instance, int64_t now_ms, struct hf_table *table)
{
    int64_t expires_ms = hf_json_int(json_object_get(instance, "server"), "certificate_expires_ms");
    bool own = expires_ms && hf_json_is(instance, "tls", "off");
    char text[HF_TABLE_CELL_MAX] = "expired";
    if (expires_ms > now_ms)
        hf_cut(text, sizeof(text), "valid for %s", hf_time_period(expires_ms - now_ms).text);
    hf_table_cell(table, HF_PLAIN, own ? "unmanaged" : hf_json_text(instance, "tls"));
    hf_table_cell(table, expires_ms && expires_ms <= now_ms ? HF_RED : HF_PLAIN,
                  expires_ms ? text : "");
}

/* A replica on shared disks has the backups of its configured primary. */
static void add_backup(const json_t *status, const json_t *instance, struct hf_table *table)
{
    const json_t *shipping = json_object_get(status, "shipping");
    const char *source = hf_json_text(json_object_get(instance, "copy"), "source");
    const json_t *backup = hf_json_named(json_object_get(shipping, "instances"),
                                         source[0] ? source : hf_json_text(instance, "name"));
    int64_t base_ms = hf_json_int(backup, "base_ms");
    char text[HF_TABLE_CELL_MAX];
    hf_cut(text, sizeof(text), "%s, encryption %s",
           hf_time_ago(hf_json_int(status, "time_ms") - base_ms).text,
           hf_json_bool(shipping, "encrypted") ? "on" : "off");
    if (!backup)
        hf_table_cell(table, HF_PLAIN, "not configured");
    else if (hf_json_is(backup, "way", "commands"))
        hf_table_cell(table, HF_PLAIN, "see your backup tool");
    else if (!base_ms && hf_json_int(backup, "bases") > 0)
        hf_table_cell(table, HF_YELLOW, "only of earlier data");
    else if (!base_ms)
        hf_table_cell(table, HF_YELLOW,
                      json_is_integer(json_object_get(backup, "bases")) ? "none" : "unknown");
    else
        hf_table_cell(table, HF_PLAIN, text);
}

void hf_show_databases(const json_t *status, const struct hf_terminal *terminal,
                       struct hf_strbuf *out)
{
    static const struct hf_table_column columns[] = {
        {"DATABASE", 0}, {"SERVER", 1}, {"TLS", 0}, {"CERTIFICATE", 2}, {"LAST BACKUP", 0}};
    const json_t *instances = json_object_get(status, "instances");
    struct hf_table *table = hf_table_new(columns, sizeof(columns) / sizeof(columns[0]));
    const char *gap = "";
    for (size_t i = 0; i < json_array_size(instances); i++) {
        const json_t *one = json_array_get(instances, i);
        const char *version = hf_json_text(json_object_get(one, "server"), "version");
        char text[HF_TABLE_CELL_MAX];
        if (!hf_json_text(one, "tls")[0])
            continue;
        hf_cut(text, sizeof(text), "%s%s%s",
               hf_engine(hf_engine_find(hf_json_text(one, "engine")))->name, version[0] ? " " : "",
               version);
        hf_table_cell(table, HF_PLAIN, hf_json_text(one, "name"));
        hf_table_cell(table, HF_PLAIN, text);
        add_tls(one, hf_json_int(status, "time_ms"), table);
        add_backup(status, one, table);
        gap = "\n";
    }
    hf_strbuf_add(out, gap);
    hf_table_render(table, terminal, out);
    hf_table_free(table);
}
