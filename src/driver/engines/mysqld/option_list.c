/* option_list.c - reads, changes and prints lists of options. */
#include "driver/engines/mysqld/option_list.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/ship/ship.h"

#define READ_MS 10000U
#define TEXT_MAX ((size_t)1 << 20U)

static const char *without(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : text;
}

struct hf_mysqld_reader hf_mysqld_reader(const struct hf_driver_engine *engine)
{
    return (struct hf_mysqld_reader){.dialect = hf_dialect_named(engine->type),
                                     .print_defaults = hf_mariadb_tool(engine, "my_print_defaults"),
                                     .user = engine->user};
}

void hf_mysqld_add(json_t *list, const char *name, const char *value)
{
    struct hf_ship_path key = hf_ship_path("%s", name);
    hf_mariadb_name(key.text);
    /* A value need not be UTF-8, for example a password. */
    (void)json_array_append_new(list, json_pack("[s, o]", without(key.text, "loose_"),
                                                value ? json_string_nocheck(value) : json_null()));
}

/* The program prints one --name=value for each line, but a value can contain line breaks. */
static json_t *parse(char *text)
{
    json_t *list = json_array();
    size_t length = strlen(text);
    if (length && text[length - 1] == '\n')
        text[length - 1] = '\0';
    for (char *next = NULL; text; text = next) {
        next = strstr(text, "\n--");
        if (next)
            *next++ = '\0';
        const char *name = strsep(&text, "=");
        if (strncmp(name, "--", 2) == 0)
            hf_mysqld_add(list, name + 2, text);
    }
    return list;
}

json_t *hf_mysqld_read_file(const struct hf_mysqld_reader *reader, const char *path)
{
    const struct hf_mariadb_dialect *dialect = reader->dialect;
    struct hf_server_command command = {0};
    bool fits = hf_server_add(&command, "/usr/bin/env") &&
                hf_server_add(&command, "%s", reader->print_defaults.path) &&
                (!path[0] || hf_server_add(&command, "--defaults-file=%s", path));
    for (const char *const *group = dialect->groups; fits && *group; group++)
        fits = hf_server_add(&command, "%s", *group);
    if (fits && dialect->series_group && reader->series.text[0])
        fits = hf_server_add(&command, "%s%s", dialect->series_group, reader->series.text);
    char *text = fits ? malloc(TEXT_MAX) : NULL;
    bool read = text &&
                hf_server_ask_program(&command, reader->user, hf_monotonic_ms() + READ_MS, text,
                                      TEXT_MAX) == 0 &&
                strlen(text) < TEXT_MAX - 1;
    json_t *list = read ? parse(text) : NULL;
    free(text);
    return list;
}

json_t *hf_mysqld_read_data(const struct hf_mysqld_reader *reader, const char *data)
{
    struct hf_ship_path path = hf_ship_path("%s/my.cnf", data);
    return hf_theirs_access(reader->user, path.text, F_OK) == 0
               ? hf_mysqld_read_file(reader, path.text)
               : json_array();
}

static void add_section(json_t *section, json_t *values)
{
    for (void *at = json_object_iter(section); at; at = json_object_iter_next(section, at))
        (void)json_object_set(values, hf_mysqld_option_of(json_object_iter_key(at)),
                              json_object_get(json_object_iter_value(at), "Value"));
}

/* The encrypted values of sensitive variables have another form, and are left out. */
void hf_mysqld_add_persisted(const struct hf_mysqld_reader *reader, const char *data, json_t *list)
{
    const char *name = reader->dialect->persisted_file;
    json_auto_t *file =
        name ? hf_ship_read(reader->user, hf_ship_path("%s/%s", data, name).text) : NULL;
    json_t *values = json_object();
    for (void *at = json_object_iter(file); at; at = json_object_iter_next(file, at)) {
        add_section(json_object_iter_value(at), values);
        add_section(json_object_get(json_object_iter_value(at), "mysql_server_static_options"),
                    values);
    }
    (void)hf_mysqld_override(list, values);
}

const char *hf_mysqld_name_at(const json_t *list, size_t n)
{
    const char *name = json_string_value(json_array_get(json_array_get(list, n), 0));
    return name ? name : "";
}

const char *hf_mysqld_value_at(const json_t *list, size_t n)
{
    return json_string_value(json_array_get(json_array_get(list, n), 1));
}

const char *hf_mysqld_value(const json_t *list, const char *name)
{
    for (size_t n = json_array_size(list); n-- > 0;) {
        if (strcmp(hf_mysqld_name_at(list, n), name) == 0)
            return hf_mysqld_value_at(list, n) ? hf_mysqld_value_at(list, n) : "";
    }
    return NULL;
}

void hf_mysqld_remove(json_t *list, const char *name)
{
    for (size_t n = json_array_size(list); n-- > 0;) {
        if (strcmp(hf_mysqld_name_at(list, n), name) == 0)
            (void)json_array_remove(list, n);
    }
}

static bool accumulates(const char *name)
{
    return strcmp(name, "plugin_load_add") == 0 ||
           strcmp(name, "performance_schema_instrument") == 0;
}

/* A server does not start with a collation of another character set. */
static void match_character_set(json_t *list, json_t *values)
{
    const char *collation = hf_json_text(values, "collation_server");
    if (json_object_get(values, "character_set_server"))
        hf_mysqld_remove(list, "collation_server");
    else if (collation[0])
        (void)json_object_set_new(values, "character_set_server",
                                  json_stringn(collation, strcspn(collation, "_")));
}

bool hf_mysqld_override(json_t *list, json_t *values)
{
    json_auto_t *owned = values;
    match_character_set(list, owned);
    for (void *at = json_object_iter(owned); at; at = json_object_iter_next(owned, at)) {
        const char *value = json_string_value(json_object_iter_value(at));
        if (!value)
            continue;
        if (!accumulates(json_object_iter_key(at)))
            hf_mysqld_remove(list, json_object_iter_key(at));
        hf_mysqld_add(list, json_object_iter_key(at), value);
    }
    return owned != NULL;
}

json_t *hf_mysqld_by_name(const json_t *list)
{
    json_t *options = json_object();
    for (size_t n = 0; n < json_array_size(list); n++) {
        const char *name = without(hf_mysqld_name_at(list, n), "enable_");
        const char *value = hf_mysqld_value_at(list, n);
        const char *plain = value ? name : without(without(name, "skip_"), "disable_");
        const char *earlier = accumulates(name) ? hf_json_text(options, name) : "";
        if (!value)
            value = plain == name ? "ON" : "OFF";
        (void)json_object_set_new(options, plain,
                                  json_sprintf("%s%s%s", earlier, earlier[0] ? ";" : "", value));
    }
    return options;
}

static const char *translate(const char *name, unsigned from)
{
    static const char *const pairs[][2] = {{"time_zone", "default_time_zone"},
                                           {"tx_isolation", "transaction_isolation"},
                                           {"tx_read_only", "transaction_read_only"}};
    for (size_t n = 0; n < sizeof(pairs) / sizeof(pairs[0]); n++) {
        if (strcmp(name, pairs[n][from]) == 0)
            return pairs[n][1 - from];
    }
    return name;
}

const char *hf_mysqld_option_of(const char *variable)
{
    return translate(variable, 0);
}

const char *hf_mysqld_variable_of(const char *option)
{
    return translate(option, 1);
}

void hf_mysqld_print(const json_t *list, struct hf_strbuf *out)
{
    for (size_t n = 0; n < json_array_size(list); n++) {
        if (hf_mysqld_value_at(list, n))
            hf_mariadb_option_line(hf_mysqld_name_at(list, n), hf_mysqld_value_at(list, n), out);
        else
            hf_strbuf_addf(out, "loose_%s\n", hf_mysqld_name_at(list, n));
    }
}

void hf_mysqld_mention(struct hf_strbuf *out, const char *word)
{
    size_t length = strlen(word);
    for (const char *at = out->length ? out->data : ""; *at; at += strspn(at, ", ")) {
        if (strncmp(at, word, length) == 0 && (!at[length] || at[length] == ','))
            return;
        at += strcspn(at, ",");
    }
    hf_strbuf_addf(out, "%s%s", out->length ? ", " : "", word);
}
