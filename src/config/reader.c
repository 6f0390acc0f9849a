#include "config/reader.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "config/errors.h"
#include "config/hints.h"
#include "config/kind.h"
#include "config/text.h"

__attribute__((format(printf, 3, 4))) static void
add(struct hf_reader *r, const struct hf_yaml *yaml, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    hf_errors_addv(r->errors, r->file_name, yaml->line, yaml->column, r->where, format, args);
    va_end(args);
}

/* Whether a message names the key, as in "replicas.required", "`backup: true`" or "timings.token".
 */
static bool mentions(const char *text, const char *name)
{
    for (const char *at = text; (at = strstr(at, name)) != NULL; at++) {
        const char *after = at + strlen(name);
        char before = (char)(at == text ? ' ' : at[-1]);
        if (before == '`' || before == '.' || strchr(name, '.') ||
            (before == ' ' && after[0] == '.' && islower((unsigned char)after[1])))
            return true;
    }
    return false;
}

static bool quotes_former(const struct hf_reader *r, const char *text, const char *name)
{
    for (size_t k = 0; k < HF_READER_FORMER_MAX && r->former[k].written[0]; k++)
        if (strcmp(r->former[k].manual, name) == 0 && strstr(text, r->former[k].written))
            return true;
    return false;
}

/* Messages use the manual's names, which the reader would not find in an older file. */
static void add_former_names(const struct hf_reader *r, char *text, size_t size)
{
    char message[HF_ERROR_TEXT_MAX];
    (void)snprintf(message, sizeof(message), "%s", text);
    for (size_t k = 0; k < HF_READER_FORMER_MAX && r->former[k].written[0]; k++) {
        const struct hf_former_name *name = &r->former[k];
        size_t used = strlen(text);
        if (mentions(message, name->manual) && !quotes_former(r, message, name->manual))
            (void)snprintf(text + used, size - used, "\n  This file uses the name `%s` for `%s`.",
                           name->written, name->manual);
    }
}

/* Notes the key at r->path if it is a renamed one, written with its released name. */
static void note_former_name(struct hf_reader *r, const struct hf_key *key, const char *written)
{
    struct hf_former_name name;
    if (!key->twin && !(key->former && strcmp(written, key->former) == 0))
        return;
    (void)snprintf(name.written, sizeof(name.written), "%.47s", r->path);
    (void)hf_key_manual_path(r->where[0] ? hf_instance_keys : hf_cluster_keys, r->path, name.manual,
                             sizeof(name.manual));
    size_t k = 0;
    while (k + 1 < HF_READER_FORMER_MAX && r->former[k].written[0] &&
           strcmp(r->former[k].written, name.written) != 0)
        k++;
    if (strcmp(name.written, name.manual) != 0)
        r->former[k] = name;
}

/* What nobody sees in the text is named: it is why a value that looks right is refused. */
void hf_fault(struct hf_reader *r, const struct hf_yaml *yaml, const char *format, ...)
{
    struct hf_config_error error;
    const char *unseen = hf_text_invisible(yaml->text, strlen(yaml->text));
    va_list args;
    va_start(args, format);
    (void)vsnprintf(error.text, sizeof(error.text), format, args);
    va_end(args);
    add_former_names(r, error.text, sizeof(error.text));
    add(r, yaml, "%s%s%s%s", error.text, unseen ? "\n  The text contains " : "",
        unseen ? unseen : "", unseen ? ", which is invisible. Remove that character." : "");
}

void hf_reader_enter(struct hf_reader *r, const char *what, const char *name)
{
    (void)snprintf(r->where, sizeof(r->where), "%s%s%s", what, what[0] ? " " : "", name);
    r->path[0] = '\0';
}

const char *hf_read_scalar(struct hf_reader *r, const struct hf_yaml *yaml)
{
    if (yaml->type != HF_YAML_SCALAR) {
        hf_fault(r, yaml,
                 "%s must be a single value, not a %s.\n"
                 "  Use the form `%s: VALUE`.",
                 r->path, yaml->type == HF_YAML_MAP ? "map" : "list",
                 yaml->key ? yaml->key->text : "KEY");
        return NULL;
    }
    if (hf_yaml_is_null(yaml)) {
        hf_fault(r, yaml,
                 "%s has no value.\n"
                 "  Add a value, or remove the key.",
                 r->path);
        return NULL;
    }
    if (yaml->plain && hf_text_invisible_edge(yaml->text)) {
        hf_fault(r, yaml, "%s begins or ends with an invisible character.", r->path);
        return NULL;
    }
    return yaml->text;
}

const struct hf_yaml *hf_read_list(struct hf_reader *r, const struct hf_yaml *yaml, int64_t max,
                                   struct hf_yaml_one *room)
{
    if (hf_yaml_is_null(yaml)) {
        (void)hf_read_scalar(r, yaml); /* reports the missing value */
        return NULL;
    }
    if (yaml->type != HF_YAML_LIST) {
        room->item = *yaml;
        room->item.next = NULL;
        room->list = (struct hf_yaml){.type = HF_YAML_LIST,
                                      .line = yaml->line,
                                      .column = yaml->column,
                                      .text = "",
                                      .key = yaml->key,
                                      .count = 1,
                                      .first = &room->item,
                                      .last = &room->item};
        return &room->list;
    }
    if (yaml->count > max) {
        hf_fault(r, yaml,
                 "%s has %u entries; the maximum is %lld.\n"
                 "  Remove the extra entries.",
                 r->path, yaml->count, (long long)max);
        return NULL;
    }
    return yaml;
}

/* Adds .name to the path; returns the length to cut it back to. */
static size_t path_push(struct hf_reader *r, const char *name)
{
    size_t length = strlen(r->path);
    (void)snprintf(r->path + length, sizeof(r->path) - length, "%s%s", length ? "." : "", name);
    return length;
}

/* The map among keys that has a key of this name; NULL = none, or several. */
static const struct hf_key *only_home(const struct hf_key *keys, const char *name)
{
    const struct hf_key *home = NULL;
    for (const struct hf_key *key = keys; key->name; key++) {
        if (key->kind != HF_KIND_MAP || !hf_key_is_in(key, HF_NAMES_MANUAL) ||
            !hf_key_find(key->keys, name))
            continue;
        if (home)
            return NULL;
        home = key;
    }
    return home;
}

/* A time that stands in the wrong map: `within` beside `recovery`, `failover_delay` in an instance.
 */
static bool misplaced(struct hf_reader *r, const struct hf_key *keys, const struct hf_yaml *name)
{
    const struct hf_key *const tables[] = {keys, hf_cluster_keys, hf_instance_keys};
    static const char *const places[] = {"here", "at the top level of the file", "in an instance"};
    const struct hf_key *last = NULL;
    char meant[256] = "";
    for (size_t t = 0; t < sizeof(tables) / sizeof(tables[0]); t++) {
        size_t used = strlen(meant);
        const struct hf_key *home = only_home(tables[t], name->text);
        const struct hf_key *key = home ? hf_key_find(home->keys, name->text) : NULL;
        if (!key || key->kind != HF_KIND_DURATION || (t > 0 && hf_key_nearest(keys, name->text)))
            continue;
        if (t > 0 && tables[t] == keys)
            continue;
        (void)snprintf(meant + used, sizeof(meant) - used, "%s`%s: {%s: %s}`, %s",
                       last ? ", or " : "", home->name, key->name, key->example, places[t]);
        last = key;
    }
    if (last)
        hf_fault(r, name, "unknown key \"%s\".\n  Did you mean %s?", name->text, meant);
    return last != NULL;
}

/* `recovery.within`, as documents and messages name a key. */
static bool dotted(struct hf_reader *r, const struct hf_key *keys, const struct hf_yaml *name)
{
    char outer[61];
    int length = (int)strcspn(name->text, ".");
    (void)snprintf(outer, sizeof(outer), "%.*s", length, name->text);
    const struct hf_key *map = name->text[length] ? hf_key_find(keys, outer) : NULL;
    if (!map || map->kind != HF_KIND_MAP)
        return false;
    hf_fault(r, name,
             "unknown key \"%.60s\".\n"
             "  Use nested keys instead of a dotted name: `%s: {%.60s: ...}`.",
             name->text, outer, name->text + length + 1);
    return true;
}

static void unknown_key(struct hf_reader *r, const struct hf_key *keys, const struct hf_yaml *name)
{
    const struct hf_key *nearest = hf_key_nearest(keys, name->text);
    if (name->text[0] >= '0' && name->text[0] <= '9') {
        hf_fault(r, name,
                 "unknown key \"%.60s\".\n"
                 "  A comma starts a new entry. Write numbers without commas, and use a decimal "
                 "point for fractions.",
                 name->text);
        return;
    }
    int before = (int)strcspn(name->text, ":=");
    if (name->text[before] && before < 60) {
        hf_fault(r, name,
                 "unknown key \"%.60s\".\n"
                 "  Put a colon and a space after the key: `%.*s: %.60s`.",
                 name->text, before, name->text, name->text + before + 1);
        return;
    }
    const char *hint = r->spec ? hf_hint_for_key(r->path, name->text) : NULL;
    if (hint) {
        hf_fault(r, name, "unknown key \"%.60s\".\n  %s", name->text, hint);
        return;
    }
    if (dotted(r, keys, name) || (r->spec && misplaced(r, keys, name)))
        return;
    if (nearest) {
        hf_fault(r, name, "unknown key \"%.60s\".\n  Did you mean `%s`?", name->text,
                 nearest->name);
        return;
    }
    char known[400] = "";
    size_t used = 0;
    for (const struct hf_key *key = keys; key->name && used < sizeof(known); key++)
        if (hf_key_is_in(key, HF_NAMES_MANUAL))
            used += (size_t)snprintf(known + used, sizeof(known) - used, "%s%s", used ? ", " : "",
                                     key->name);
    hf_fault(r, name,
             "unknown key \"%.60s\".\n"
             "  Valid keys here: %s.",
             name->text, known);
}

/* "ocf", or "postgresql or mariadb": the engines a key is for. */
static const char *engines_text(const struct hf_key *key, char *text, size_t size)
{
    size_t used = 0;
    text[0] = '\0';
    for (unsigned i = 0; i < HF_ENGINE_KINDS; i++)
        if (hf_key_applies(key, hf_engine(i)->is) && used < size)
            used += (size_t)snprintf(text + used, size - used, "%s%s", used ? " or " : "",
                                     hf_engine(i)->word);
    return text;
}

/* Reports a moved key that stands in both of its maps, at the released one. */
static void check_twin(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *entry)
{
    char manual[HF_READER_PATH_MAX];
    const struct hf_yaml *twin = hf_yaml_at(r->root, key->twin);
    (void)hf_key_manual_path(hf_cluster_keys, r->path, manual, sizeof(manual));
    if (twin && strcmp(manual, key->twin) == 0)
        hf_fault(r, entry->key,
                 "\"%s\" and \"%s\" on line %u are two names for the same key.\n"
                 "  Keep only `%s`.",
                 r->path, manual, twin->key->line, manual);
}

static void read_entry(struct hf_reader *r, const struct hf_key *keys, const struct hf_yaml *map,
                       const struct hf_yaml *entry, void *entity)
{
    const struct hf_key *key = hf_key_find(keys, entry->key->text);
    const struct hf_yaml *earlier = hf_yaml_get(map, entry->key->text);
    char engines[160];
    if (map == r->root && strncmp(entry->key->text, "x-", 2) == 0)
        return; /* a place for anchors */
    if (key && !earlier)
        return;                                         /* null: the default applies */
    if (key && earlier->key->line > entry->key->line) { /* the first one is null */
        const struct hf_yaml *later = earlier;
        earlier = entry;
        entry = later;
    }
    if (!key)
        unknown_key(r, keys, entry->key);
    else if (strcmp(earlier->key->text, entry->key->text) != 0)
        hf_fault(r, entry->key,
                 "\"%s\" and \"%s\" on line %u are two names for the same key.\n"
                 "  Keep only `%s`.",
                 entry->key->text, earlier->key->text, earlier->key->line, key->name);
    else if (earlier != entry)
        hf_fault(r, entry->key,
                 "key \"%s\" appears twice; the first is on line %u.\n"
                 "  Remove the duplicate.",
                 entry->key->text, earlier->key->line);
    else if (!hf_key_applies(key, r->engine_is))
        hf_fault(r, entry->key,
                 "key \"%s\" applies only to engine type %s.\n"
                 "  Remove the key, or correct engine.type.",
                 entry->key->text, engines_text(key, engines, sizeof(engines)));
    else {
        size_t length = path_push(r, entry->key->text);
        if (key->twin)
            check_twin(r, key, entry);
        note_former_name(r, key, entry->key->text);
        hf_kind_read(r, key, entry, entity);
        r->path[length] = '\0';
    }
}

static void missing_key(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *map)
{
    size_t length = path_push(r, key->name);
    if (key->example)
        hf_fault(r, map,
                 "%s is missing: %s.\n"
                 "  Add the key, for example `%s: %s`.",
                 r->path, key->doc, key->name, key->example);
    else
        hf_fault(r, map,
                 "%s is missing: %s.\n"
                 "  Add the key; `holdfast sample --all` prints an example.",
                 r->path, key->doc);
    r->path[length] = '\0';
}

/* Required here; while the engine is unknown, nothing that depends on it is. */
static bool is_wanted(const struct hf_reader *r, const struct hf_key *key)
{
    if (!key->required || !hf_key_applies(key, r->engine_is))
        return false;
    return key->engines == 0 || r->engine_is != HF_ENGINE_ANY;
}

void hf_read_map(struct hf_reader *r, const struct hf_key *keys, const struct hf_yaml *yaml,
                 void *entity)
{
    if (yaml->type != HF_YAML_MAP) {
        const struct hf_key *shown = keys->example ? keys : NULL;
        hf_fault(r, yaml,
                 "%s%smust be a map of keys and values.\n"
                 "  Example: {%s: %s}.",
                 r->path, r->path[0] ? " " : "", shown ? shown->name : "key",
                 shown ? shown->example : "value");
        return;
    }
    for (const struct hf_yaml *entry = yaml->first; entry; entry = entry->next)
        read_entry(r, keys, yaml, entry, entity);
    for (const struct hf_yaml *entry = yaml->nulls; entry; entry = entry->next)
        read_entry(r, keys, yaml, entry, entity);
    for (const struct hf_key *key = keys; key->name; key++)
        if (is_wanted(r, key) && !hf_yaml_get(yaml, key->name))
            missing_key(r, key, yaml);
}

void hf_read_map_of(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                    void *entity)
{
    if (!key->alone || yaml->type != HF_YAML_SCALAR || hf_yaml_is_null(yaml)) {
        hf_read_map(r, key->keys, yaml, entity);
        return;
    }
    const struct hf_key *alone = hf_key_find(key->keys, key->alone);
    size_t length = r->path[0] ? strlen(r->path) : path_push(r, alone->name);
    hf_kind_read(r, alone, yaml, entity);
    r->path[length] = '\0';
    for (const struct hf_key *other = key->keys; other->name; other++)
        if (other != alone && is_wanted(r, other))
            hf_fault(r, yaml,
                     "%s.%s is missing: %s.\n"
                     "  Use a map, for example `%s: {%s: %.60s, %s: %s}`.",
                     r->path, other->name, other->doc, key->name, alone->name, yaml->text,
                     other->name, other->example);
}
