#include "cli/endpoint/show.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "cli/output/table.h"

#define LIST_ADVICE                                                                                \
    "A list of hosts recovers slowly from a failover, and its timeouts can end long queries.\n"    \
    "MariaDB and MySQL drivers can also connect to a replica. Prefer a route: man "                \
    "holdfast-guard\n"

static const char *writer(const struct hf_endpoint *e)
{
    if (!e->database)
        return "";
    return e->database->written_by == HF_WRITER_TOOLS ? "tools" : "runtime";
}

static const char *engine(const struct hf_endpoint *e)
{
    return hf_engine(e->instance->engine.type)->word;
}

static void show_table(const struct hf_endpoint *list, size_t count,
                       const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    static const struct hf_table_column columns[] = {
        {"DATABASE", 0}, {"INSTANCE", 0}, {"CONNECT TO", 0}, {"PORT", 0},
        {"ADDRESS", 1},  {"ENGINE", 2},   {"WRITTEN BY", 3},
    };
    struct hf_table *table = hf_table_new(columns, sizeof(columns) / sizeof(columns[0]));
    for (size_t i = 0; table && i < count; i++) {
        const struct hf_endpoint *e = &list[i];
        char port[8] = "";
        struct hf_strbuf HF_STRBUF_CLEANUP hosts;
        struct hf_strbuf HF_STRBUF_CLEANUP addresses;
        hf_strbuf_init(&hosts);
        hf_strbuf_init(&addresses);
        hf_endpoint_hosts(e, false, &hosts);
        for (unsigned k = 0; hf_spec_address(e->instance, k); k++)
            hf_strbuf_addf(&addresses, "%s%s", k ? "," : "", hf_spec_address(e->instance, k));
        if (e->port)
            (void)snprintf(port, sizeof(port), "%u", e->port);
        hf_table_cell(table, HF_BOLD, e->database ? e->database->name : "");
        hf_table_cell(table, HF_PLAIN, e->instance->name);
        hf_table_cell(table, e->host[0] ? HF_PLAIN : HF_YELLOW, hosts.data);
        hf_table_cell(table, HF_PLAIN, port);
        hf_table_cell(table, HF_PLAIN, addresses.data);
        hf_table_cell(table, HF_PLAIN, engine(e));
        hf_table_cell(table, HF_PLAIN, e->source ? "read-only replica" : writer(e));
    }
    if (table)
        hf_table_render(table, terminal, out);
    else
        out->failed = true;
    hf_table_free(table);
}

/* Strings are not broken: they are there to be copied. */
static void show_one(const struct hf_endpoint *e, enum hf_driver driver,
                     const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    const char *why = hf_endpoint_string(e, driver, out);
    if (why) {
        hf_strbuf_add(out, "no connection string: ");
        hf_terminal_wrap(terminal, out, 24, 4, why);
    } else
        hf_strbuf_add(out, "\n");
}

static void show_string(const struct hf_endpoint *e, const struct hf_terminal *terminal,
                        struct hf_strbuf *out)
{
    static const enum hf_driver all[] = {HF_DRIVER_DOTNET, HF_DRIVER_ODBC, HF_DRIVER_JDBC};
    hf_strbuf_add(out, "\n");
    hf_terminal_add(terminal, out, HF_BOLD, e->database ? e->database->name : e->instance->name);
    hf_strbuf_addf(out, "%s%s%s%s\n", e->database ? " of " : ", no database listed",
                   e->database ? e->instance->name : "", e->source ? ", read-only replica of " : "",
                   e->source ? e->source->name : "");
    if (!hf_engine(e->instance->engine.type)->all_strings || !e->host[0]) {
        hf_strbuf_add(out, "  ");
        show_one(e, hf_driver_first(e->instance), terminal, out);
        return;
    }
    for (size_t k = 0; k < sizeof(all) / sizeof(all[0]); k++) {
        hf_strbuf_addf(out, "  %s  ", hf_driver_word(all[k]));
        show_one(e, all[k], terminal, out);
    }
}

void hf_endpoint_text(const struct hf_endpoint *list, size_t count,
                      const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    if (count == 0)
        hf_strbuf_add(out, "no instances are configured\n");
    show_table(list, count, terminal, out);
    bool on_nodes = false;
    const char *ca = NULL;
    for (size_t i = 0; i < count; i++) {
        show_string(&list[i], terminal, out);
        on_nodes |= list[i].nodes != 0;
        ca = ca ? ca : hf_endpoint_ca(&list[i]);
    }
    if (ca)
        hf_strbuf_addf(out, "\nCopy %s from any node to the same path on each client.\n", ca);
    if (on_nodes)
        hf_strbuf_add(out, "\n" LIST_ADVICE
                           "For an HAProxy configuration, run: holdfast databases --haproxy\n");
}

void hf_endpoint_poolers(const struct hf_endpoint *list, size_t count,
                         const struct hf_cluster_spec *cluster, const struct hf_terminal *terminal,
                         struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    for (size_t i = 0; cluster->pooler_count && i < count; i++) {
        const struct hf_instance_spec *one = list[i].instance;
        if (one->address[0] && hf_engine(one->engine.type)->pooled &&
            (i == 0 || list[i - 1].instance != one))
            hf_strbuf_addf(&text, "%s%s",
                           text.length ? ", " : "The connection strings point directly to ",
                           one->name);
    }
    if (!text.length)
        return;
    hf_strbuf_add(&text, ". To be paused instead of disconnected during a move, clients must "
                         "connect through PgBouncer:");
    for (unsigned p = 0; p < cluster->pooler_count; p++) {
        const struct hf_pooler_spec *pooler = &cluster->poolers[p];
        hf_strbuf_addf(&text, strchr(pooler->host, ':') ? "%s [%s]:%u" : "%s %s:%u", p ? "," : "",
                       pooler->host, pooler->port ? pooler->port : HF_POOLER_PORT);
    }
    hf_strbuf_add(out, out->length ? "\n" : "");
    hf_terminal_wrap(terminal, out, 0, 2, text.data);
}

void hf_endpoint_promoted(const json_t *status, const struct hf_terminal *terminal,
                          struct hf_strbuf *out)
{
    const json_t *all = json_object_get(status, "instances");
    char text[512];
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *one = json_array_get(all, i), *copy = json_object_get(one, "copy");
        const char *name = hf_json_text(one, "name"), *source = hf_json_text(copy, "source");
        bool standby = hf_json_bool(copy, "standby");
        if (!standby && (!hf_json_is(copy, "role", "primary") || strcmp(name, source) == 0))
            continue;
        if (standby)
            (void)snprintf(text, sizeof(text),
                           "%s is a standby of the other site: until this site is promoted, only "
                           "read-only connections succeed.",
                           name);
        else
            (void)snprintf(
                text, sizeof(text),
                "%s was promoted: until you switch back, it accepts clients at both its own "
                "IP address and that of %s.",
                name, source);
        hf_strbuf_add(out, out->length ? "\n" : "");
        hf_terminal_wrap(terminal, out, 0, 2, text);
    }
}

static json_t *text_or_null(const char *text)
{
    return text[0] ? json_string(text) : json_null();
}

static json_t *string_of(const struct hf_endpoint *e, enum hf_driver driver)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    const char *why = hf_endpoint_string(e, driver, &text);
    return why ? json_null() : hf_strbuf_ok(&text) ? json_string(text.data) : NULL;
}

static json_t *endpoint_json(const struct hf_endpoint *e)
{
    return json_pack("{s:s, s:o, s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", //
                     "instance", e->instance->name,                                            //
                     "database", text_or_null(e->database ? e->database->name : ""),           //
                     "engine", engine(e),                                                      //
                     "host", text_or_null(e->nodes ? "" : e->host),                            //
                     "port", e->port ? json_integer(e->port) : json_null(),                    //
                     "network_name", text_or_null(e->instance->network_name),                  //
                     "address", text_or_null(e->instance->address),                            //
                     "written_by", text_or_null(writer(e)),                                    //
                     "libpq", string_of(e, HF_DRIVER_LIBPQ),                                   //
                     "jdbc", string_of(e, HF_DRIVER_JDBC),                                     //
                     "odbc", string_of(e, HF_DRIVER_ODBC),                                     //
                     "dotnet", string_of(e, HF_DRIVER_DOTNET),                                 //
                     "javascript", string_of(e, HF_DRIVER_JAVASCRIPT),                         //
                     "libmariadb", string_of(e, HF_DRIVER_LIBMARIADB));
}

static void add_lists(const struct hf_endpoint *e, json_t *to)
{
    json_t *hosts = e->nodes || !e->host[0] ? json_array() : json_pack("[s]", e->host);
    json_t *addresses = json_array();
    for (uint64_t left = e->nodes; left; left &= left - 1)
        (void)json_array_append_new(
            hosts, json_string(e->spec->nodes[__builtin_ctzll(left)].public_address));
    for (unsigned k = 0; hf_spec_address(e->instance, k); k++)
        (void)json_array_append_new(addresses, json_string(hf_spec_address(e->instance, k)));
    (void)json_object_set_new(to, "hosts", hosts);
    if (hf_endpoint_ca(e))
        (void)json_object_set_new(to, "ca_file", json_string(hf_endpoint_ca(e)));
    (void)json_object_set_new(to, "addresses", addresses);
}

void hf_endpoint_json(const struct hf_endpoint *list, size_t count, struct hf_strbuf *out)
{
    json_t *all = json_array();
    bool whole = all != NULL;
    for (size_t i = 0; whole && i < count; i++) {
        json_t *one = endpoint_json(&list[i]);
        add_lists(&list[i], one);
        whole = json_array_append_new(all, one) == 0 &&
                (!list[i].source ||
                 json_object_set_new(one, "copy_of", json_string(list[i].source->name)) == 0);
    }
    json_t *object = whole ? json_pack("{s:O}", "databases", all) : NULL;
    char *text = object ? json_dumps(object, JSON_INDENT(2)) : NULL;
    if (text)
        hf_strbuf_addf(out, "%s\n", text);
    out->failed |= !text;
    free(text);
    json_decref(object);
    json_decref(all);
}

void hf_endpoint_lines(const struct hf_endpoint *list, size_t count, enum hf_driver driver,
                       struct hf_strbuf *out, struct hf_strbuf *notes)
{
    bool listed = false;
    for (size_t i = 0; i < count; i++) {
        const struct hf_endpoint *e = &list[i];
        const char *why = hf_endpoint_string(e, driver, out);
        listed |= !why && e->nodes & (e->nodes - 1);
        if (!why)
            hf_strbuf_add(out, "\n");
        else
            hf_strbuf_addf(notes, "no %s string for %s of instance %s: %s\n",
                           hf_driver_word(driver), e->database ? e->database->name : "the server",
                           e->instance->name, why);
    }
    if (driver == HF_DRIVER_JAVASCRIPT && out->length && hf_endpoint_ca(list))
        hf_strbuf_addf(notes, "In the program, set ssl.ca to the contents of %s\n",
                       hf_endpoint_ca(list));
    hf_strbuf_add(notes, listed ? LIST_ADVICE : "");
}
