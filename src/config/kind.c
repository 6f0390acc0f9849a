#include "config/kind.h"

#include <string.h>

#include "base/assert.h"
#include "config/duration.h"
#include "config/text.h"
#include "config/unit.h"

/* [orders], where each item is a map: the one key that such a map needs is what was meant. */
static void plain_item(struct hf_reader *r, const struct hf_key *keys, const struct hf_yaml *item)
{
    const struct hf_key *key = keys;
    while (key->name && !key->required)
        key++;
    hf_fault(r, item,
             "%s: the entry \"%.60s\" must be a map of keys and values.\n"
             "  Use the form {%s: %.60s}.",
             r->path, item->text, key->name ? key->name : keys->name, item->text);
}

unsigned hf_kind_count(const struct hf_key *key, const void *entity)
{
    const void *count = (const char *)entity + key->count_offset;
    return key->max > UINT8_MAX ? *(const uint16_t *)count : *(const uint8_t *)count;
}

/* Adds an item to a list of maps and returns its index. */
static unsigned add_item(const struct hf_key *key, void *entity)
{
    void *count = (char *)entity + key->count_offset;
    return key->max > UINT8_MAX ? (*(uint16_t *)count)++ : (*(uint8_t *)count)++;
}

static void read_list(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                      void *entity)
{
    struct hf_yaml_one one;
    char *items = hf_kind_field(key, entity);
    if (key->beyond && yaml->type == HF_YAML_LIST && yaml->count > key->max) {
        hf_fault(r, yaml,
                 "%s has %u entries; the maximum is %lld.\n"
                 "  %s",
                 r->path, yaml->count, (long long)key->max, key->beyond);
        return;
    }
    yaml = hf_read_list(r, yaml, key->max, &one);
    if (!yaml)
        return;
    for (const struct hf_yaml *item = yaml->first; item; item = item->next)
        if (item->type == HF_YAML_SCALAR && !hf_yaml_is_null(item))
            plain_item(r, key->keys, item);
        else
            hf_read_map(r, key->keys, item, items + key->stride * add_item(key, entity));
}

static void format_list(const struct hf_spec *spec, const struct hf_key *key, const void *entity,
                        struct hf_strbuf *out)
{
    static const _Alignas(max_align_t) unsigned char zero[sizeof(struct hf_disk_spec) +
                                                          sizeof(struct hf_database_spec) +
                                                          sizeof(struct hf_check_spec)];
    const char *items = hf_kind_const_field(key, entity);
    unsigned count = hf_kind_count(key, entity);
    HF_ASSERT(key->stride <= sizeof(zero));
    for (unsigned i = 0; i < count; i++) {
        hf_strbuf_add(out, i == 0 ? "[" : ", ");
        hf_format_map(spec, key->keys, items + i * key->stride, zero, 0, out);
    }
    if (count > 0)
        hf_strbuf_add(out, "]");
}

/* Any of its keys could be meant. */
static void off_fault(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml)
{
    struct hf_strbuf HF_STRBUF_CLEANUP ways;
    hf_strbuf_init(&ways);
    for (const struct hf_key *inner = key->keys; inner->name; inner++)
        hf_strbuf_addf(&ways, "%s{%s: %s}", ways.length ? " or " : "", inner->name,
                       inner->unlimited ? "unlimited" : "false");
    hf_fault(r, yaml,
             "%s \"%.60s\" is ambiguous: specify which option to disable.\n"
             "  Use %s, or both in one map.",
             r->path, yaml->text, ways.data);
}

static void read_nested(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                        void *entity)
{
    if (key->alone && hf_key_find(key->keys, key->alone)->unlimited &&
        hf_duration_is_off(yaml->text))
        off_fault(r, key, yaml);
    else
        hf_read_map_of(r, key, yaml, entity);
}

static const struct hf_kind_row nested[] = {
    {HF_KIND_MAP, read_nested, NULL, "map"},
    {HF_KIND_LIST, read_list, format_list, "list of maps"},
    {HF_KIND_NODES, NULL, NULL, "map of nodes"},
    {HF_KIND_INSTANCES, NULL, NULL, "map of instances"},
    {HF_KIND_MEMBERS, NULL, NULL, "map of members"},
    {0},
};

static const struct hf_kind_row *find(enum hf_kind kind)
{
    static const struct hf_kind_row *const tables[] = {
        hf_kind_texts,  hf_kind_numbers,   hf_kind_names, hf_kind_specials,
        hf_kind_alerts, hf_kind_addresses, nested};
    for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++)
        for (const struct hf_kind_row *row = tables[i]; row->text; row++)
            if (row->kind == kind)
                return row;
    hf_assert_fail("unknown type of configuration value", __FILE__, __LINE__);
}

/* Nodes and instances have been named already; read.c reads their bodies. */
void hf_kind_read(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                  void *entity)
{
    hf_key_reader *read = key->read ? key->read : find(key->kind)->read;
    bool is_map = yaml->type == HF_YAML_MAP;
    if (key->shape && is_map != (key->kind == HF_KIND_MAP) && !hf_yaml_is_null(yaml))
        hf_fault(r, yaml, "%s must be %s.\n  %s", r->path,
                 is_map ? "a single value, not a map" : "a map of keys and values", key->shape);
    else if (read)
        read(r, key, yaml, entity);
}

void hf_kind_format(const struct hf_spec *spec, const struct hf_key *key, const void *entity,
                    struct hf_strbuf *out)
{
    const struct hf_kind_row *row = find(key->kind);
    HF_ASSERT(row->format);
    row->format(spec, key, entity, out);
}

void hf_kind_describe(const struct hf_key *key, struct hf_strbuf *out)
{
    hf_strbuf_add(out, find(key->kind)->text);
    if (key->kind == HF_KIND_PRIORITY)
        hf_strbuf_addf(out, ", %lld to %lld", (long long)key->min, (long long)key->max);
    else if (hf_unit_is_number(key->kind)) {
        hf_strbuf_add(out, ", ");
        hf_number_range(key, out);
    } else if (key->kind == HF_KIND_LIST || key->kind == HF_KIND_RELATION)
        hf_strbuf_addf(out, ", at most %lld", (long long)key->max);
    for (unsigned i = 0; key->choices && key->choices[i]; i++)
        hf_strbuf_addf(out, "%s%s", i ? ", " : " ", key->choices[i]);
}

static void cut(struct hf_strbuf *out, size_t length)
{
    if (out->length > length) {
        out->length = length;
        out->data[length] = '\0';
    }
}

/* Appends the value of a key, unless it is what the defaults have. */
static void format_stated(const struct hf_spec *spec, const struct hf_key *key, const void *entity,
                          const void *defaults, unsigned engine_is, struct hf_strbuf *out)
{
    if (key->kind == HF_KIND_MAP) {
        hf_format_map(spec, key->keys, entity, defaults, engine_is, out);
        return;
    }
    struct hf_strbuf HF_STRBUF_CLEANUP usual;
    size_t length = out->length;
    hf_strbuf_init(&usual);
    hf_kind_format(spec, key, entity, out);
    hf_kind_format(spec, key, defaults, &usual);
    if (!hf_strbuf_ok(&usual))
        out->failed = true;
    else if (!key->required && hf_strbuf_ok(out) && strcmp(out->data + length, usual.data) == 0)
        cut(out, length);
}

void hf_format_map(const struct hf_spec *spec, const struct hf_key *keys, const void *entity,
                   const void *defaults, unsigned engine_is, struct hf_strbuf *out)
{
    const char *separator = "{";
    for (const struct hf_key *key = keys; key->name; key++) {
        if (!hf_key_applies(key, engine_is) || !hf_key_is_in(key, HF_NAMES_RELEASED))
            continue;
        size_t start = out->length;
        hf_strbuf_addf(out, "%s%s: ", separator, hf_key_released(key));
        size_t value = out->length;
        format_stated(spec, key, entity, defaults, engine_is, out);
        if (out->length == value)
            cut(out, start);
        else
            separator = ", ";
    }
    if (separator[0] == ',')
        hf_strbuf_add(out, "}");
}
