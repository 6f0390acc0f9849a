/*
 * translate.c - rewrites a cluster.yaml with other key names.
 *
 * It works on the YAML tree and not on a specification, because some defaults depend on the
 * cluster: only the text tells a stated value from an omitted one.
 */
#include "config/translate.h"

#include <stdlib.h>
#include <string.h>

#include "config/kind.h"
#include "config/text.h"

#define FLOW (-1) /* in place of an indentation: the map is written in braces */

struct translation {
    const struct hf_yaml *root;
    enum hf_key_names names;
    struct hf_strbuf *out;
};

/* A map that is being written. */
struct map {
    int indent;
    unsigned count;
};

static void add_map(const struct translation *t, const struct hf_key *parent,
                    const struct hf_yaml *yaml, int indent);

static void add_verbatim(const struct hf_yaml *yaml, struct hf_strbuf *out)
{
    bool is_map = yaml->type == HF_YAML_MAP;
    if (yaml->type == HF_YAML_SCALAR) {
        if (yaml->plain && yaml->text[0] && !strpbrk(yaml->text, ",:?[]{}"))
            hf_strbuf_add(out, yaml->text);
        else
            hf_text_quote(out, yaml->text);
        return;
    }
    hf_strbuf_add(out, is_map ? "{" : "[");
    for (const struct hf_yaml *child = yaml->first; child; child = child->next) {
        if (is_map) {
            add_verbatim(child->key, out);
            hf_strbuf_add(out, ": ");
        }
        add_verbatim(child, out);
        hf_strbuf_add(out, child->next ? ", " : "");
    }
    hf_strbuf_add(out, is_map ? "}" : "]");
}

/* Appends what precedes the name of the next entry. */
static void separate(struct map *map, struct hf_strbuf *out)
{
    if (map->indent == FLOW)
        hf_strbuf_add(out, map->count ? ", " : "{");
    else if (map->indent || map->count)
        hf_strbuf_addf(out, "\n%*s", map->indent, "");
    map->count++;
}

/* Nodes, instances, members or the items of a list, each on a line of its own. */
static void add_entries(const struct translation *t, const struct hf_key *key,
                        const struct hf_yaml *yaml, int indent)
{
    for (const struct hf_yaml *entry = yaml->first; entry; entry = entry->next) {
        hf_strbuf_addf(t->out, "\n%*s", indent, "");
        if (key->kind == HF_KIND_LIST) {
            hf_strbuf_add(t->out, "- ");
            add_verbatim(entry, t->out);
            continue;
        }
        add_verbatim(entry->key, t->out);
        hf_strbuf_add(t->out, key->kind == HF_KIND_INSTANCES ? ":" : ": ");
        add_map(t, key, entry, key->kind == HF_KIND_INSTANCES ? indent + 2 : FLOW);
    }
}

static bool has_entries(const struct hf_key *key, const struct hf_yaml *yaml, int indent)
{
    if (key->kind == HF_KIND_LIST)
        return indent > 0 && yaml->type == HF_YAML_LIST && yaml->first;
    return key->keys && key->kind != HF_KIND_MAP && yaml->type == HF_YAML_MAP && yaml->first;
}

static void add_value(const struct translation *t, const struct hf_key *key,
                      const struct hf_yaml *yaml, int indent)
{
    if (has_entries(key, yaml, indent)) {
        add_entries(t, key, yaml, indent + 2);
        return;
    }
    int choice = key->former_choices ? hf_kind_choice(key, yaml->text) : -1;
    hf_strbuf_add(t->out, " ");
    if (key->kind == HF_KIND_MAP)
        add_map(t, key, yaml, FLOW);
    else if (choice >= 0)
        hf_strbuf_add(t->out,
                      (t->names == HF_NAMES_MANUAL ? key->choices : key->former_choices)[choice]);
    else
        add_verbatim(yaml, t->out);
}

/* The value of a key in `yaml`, which is the value of `parent`, or else that of its twin. */
static const struct hf_yaml *value_of(const struct translation *t, const struct hf_key *parent,
                                      const struct hf_key *key, const struct hf_yaml *yaml)
{
    if (yaml && yaml->type == HF_YAML_SCALAR && parent->alone &&
        strcmp(parent->alone, key->name) == 0)
        return yaml;
    const struct hf_yaml *own = hf_yaml_get(yaml, key->name);
    return own || !key->twin ? own : hf_yaml_at(t->root, key->twin);
}

/* Whether the file has a value that belongs in this map but stands in another. */
static bool gains_value(const struct translation *t, const struct hf_key *key)
{
    for (const struct hf_key *inner = key->keys; key->kind == HF_KIND_MAP && inner->name; inner++)
        if (hf_key_is_in(inner, t->names) &&
            ((inner->twin && hf_yaml_at(t->root, inner->twin)) || gains_value(t, inner)))
            return true;
    return false;
}

static void add_map(const struct translation *t, const struct hf_key *parent,
                    const struct hf_yaml *yaml, int indent)
{
    struct map map = {.indent = indent};
    for (const struct hf_key *key = parent->keys; key->name; key++) {
        const struct hf_yaml *value = value_of(t, parent, key, yaml);
        if (!hf_key_is_in(key, t->names) || !(value || gains_value(t, key)))
            continue;
        separate(&map, t->out);
        hf_strbuf_addf(t->out,
                       "%s:", t->names == HF_NAMES_MANUAL ? key->name : hf_key_released(key));
        if (value) {
            add_value(t, key, value, indent);
        } else {
            hf_strbuf_add(t->out, " ");
            add_map(t, key, NULL, FLOW);
        }
    }
    /* The keys of a newer version. */
    const struct hf_yaml *entry = yaml && yaml->type == HF_YAML_MAP ? yaml->first : NULL;
    for (; entry; entry = entry->next) {
        if (hf_key_find(parent->keys, entry->key->text))
            continue;
        separate(&map, t->out);
        add_verbatim(entry->key, t->out);
        hf_strbuf_add(t->out, ": ");
        add_verbatim(entry, t->out);
    }
    if (indent == FLOW)
        hf_strbuf_add(t->out, map.count ? "}" : "{}");
}

/* Copies the comment lines of the text, and returns where it stopped: at the end, or with `leading`
 * at the first other line. */
static const char *add_comments(const char *text, bool leading, struct hf_strbuf *out)
{
    while (*text && (*text == '#' || !leading)) {
        size_t length = strcspn(text, "\r\n");
        if (*text == '#')
            hf_strbuf_addf(out, "%.*s\n", (int)length, text);
        text += length + strspn(text + length, "\r\n");
    }
    return text;
}

void hf_config_translate(const char *text, enum hf_key_names names, struct hf_strbuf *out)
{
    struct hf_yaml_document *document = NULL;
    struct hf_config_errors *errors = calloc(1, sizeof(*errors));
    int result = errors ? hf_read_load("", text, strlen(text), errors, &document) : -ENOMEM;
    free(errors);
    out->failed |= result < 0;
    if (result != 0) {
        hf_strbuf_add(out, text);
        return;
    }
    const struct translation t = {.root = hf_yaml_root(document), .names = names, .out = out};
    const char *rest = add_comments(text, true, out);
    add_map(&t, &(struct hf_key){.keys = hf_cluster_keys}, t.root, 0);
    hf_strbuf_add(out, "\n");
    (void)add_comments(rest, false, out);
    hf_yaml_free(document);
}
