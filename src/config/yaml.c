#include "config/yaml.h"

#include <stdlib.h>
#include <string.h>
#include <yaml.h>

#include "base/encoding.h"
#include "config/errors.h"
#include "config/text.h"

#define DEPTH_MAX 8u
#define ITEMS_MAX 2048u
#define SCALAR_MAX 32768u
#define CHUNK_BYTES 65536u

/* The cost of a document approximates its size in bytes with all aliases written out. Name lookups
 * count too, so the limit also bounds the time. It leaves room to export the result. */
#define COST_MAX (3u << 20)
#define NODE_COST 4u
#define COMPARISONS_PER_COST 16u

/* Nodes and texts live in chunks, freed together. */
struct chunk {
    struct chunk *next;
    size_t used;
    _Alignas(max_align_t) unsigned char bytes[CHUNK_BYTES];
};

struct hf_yaml_document {
    struct chunk *chunks;
    struct hf_yaml *root;
};

/* A map or list that is open while its events come. */
struct level {
    struct hf_yaml *yaml;
    struct hf_yaml *key;   /* map: a key that waits for its value */
    struct hf_yaml *merge; /* map: the value of its `<<` key */
    struct anchor *anchor;
    size_t cost_before;
    bool flow; /* map: written in braces */
};

struct anchor {
    const struct anchor *next;
    const struct hf_yaml *yaml;
    size_t cost; /* of the value; 0 until the value is complete */
    char name[];
};

struct builder {
    bool lenient, keeps_nulls; /* see hf_yaml_load_settings */
    size_t cost;
    const struct anchor *anchors;
    const char *file_name;
    const char *text;
    size_t length;
    struct hf_config_errors *errors;
    struct hf_yaml_document *document;
    unsigned documents;
    unsigned depth;
    struct level levels[DEPTH_MAX];
};

static void *allocate(struct hf_yaml_document *document, size_t size)
{
    size = (size + _Alignof(max_align_t) - 1) / _Alignof(max_align_t) * _Alignof(max_align_t);
    struct chunk *chunk = document->chunks;
    if (!chunk || chunk->used + size > CHUNK_BYTES) {
        chunk = malloc(sizeof(*chunk));
        if (!chunk)
            return NULL;
        chunk->used = 0;
        chunk->next = document->chunks;
        document->chunks = chunk;
    }
    void *memory = chunk->bytes + chunk->used;
    chunk->used += size;
    return memory;
}

__attribute__((format(printf, 3, 4))) static int fault(struct builder *b, const yaml_mark_t *mark,
                                                       const char *format, ...)
{
    va_list args;
    unsigned line, column;
    /* libyaml puts the end of a file without a last line break on a line of its own. */
    hf_text_end(b->text, b->length, &line, &column);
    if (mark->line < line) {
        line = (unsigned)mark->line + 1;
        column = (unsigned)mark->column + 1;
    }
    va_start(args, format);
    hf_errors_addv(b->errors, b->file_name, line, column, "", format, args);
    va_end(args);
    return HF_CONFIG_INVALID;
}

/* The line of the first Markdown code fence, counted from 1; 0 = there is none. */
static size_t fence_line(const char *text, size_t length)
{
    size_t line = 1;
    bool indenting = true;
    for (size_t at = 0; at + 3 <= length; at++) {
        if (indenting && (memcmp(text + at, "```", 3) == 0 || memcmp(text + at, "~~~", 3) == 0))
            return line;
        bool ends = text[at] == '\n' || (text[at] == '\r' && text[at + 1] != '\n');
        line += ends;
        indenting = ends || (indenting && text[at] == ' ');
    }
    return 0;
}

static int syntax_fault(struct builder *b, const yaml_parser_t *parser)
{
    if (parser->error == YAML_MEMORY_ERROR)
        return -ENOMEM;
    if (b->lenient && !hf_text_check_file(b->file_name, b->text, b->length, b->errors))
        return HF_CONFIG_INVALID;
    size_t fence = fence_line(b->text, b->length);
    if (fence)
        return fault(b, &(yaml_mark_t){.line = fence - 1},
                     "this line is a Markdown code fence, not YAML.\n"
                     "  Remove the opening and the closing fence, and any text outside them.");
    const char *unseen = hf_text_invisible_near(b->text, b->length, parser->problem_mark.line + 1);
    if (unseen)
        return fault(b, &parser->problem_mark,
                     "invalid YAML: this line or the previous line contains %s.\n"
                     "  Replace the character with a normal space, or remove it.",
                     unseen);
    return fault(b, &parser->problem_mark,
                 "invalid YAML: %s%s%s.\n"
                 "  Check this line and the lines above for incorrect indentation or a missing "
                 "colon, quote or bracket.%s",
                 parser->context ? parser->context : "", parser->context ? ", " : "",
                 parser->problem ? parser->problem : "syntax error",
                 b->lenient ? " Text that begins with { needs quotes." : "");
}

static void append(struct hf_yaml *parent, struct hf_yaml *child)
{
    if (parent->last)
        parent->last->next = child;
    else
        parent->first = child;
    parent->last = child;
    parent->count++;
}

/* Hangs a new node under the open level: as its key, as the key's value, or as an item. */
static int attach(struct builder *b, struct hf_yaml *yaml, const yaml_mark_t *mark)
{
    if (b->depth == 0) {
        b->document->root = yaml;
        return 0;
    }
    struct level *level = &b->levels[b->depth - 1];
    if (level->yaml->type == HF_YAML_MAP && !level->key) {
        if (yaml->type != HF_YAML_SCALAR)
            return fault(b, mark,
                         "a key cannot be a list or a map.\n"
                         "  Use the form `key: value`.");
        level->key = yaml;
        return 0;
    }
    if (level->key && level->key->plain && strcmp(level->key->text, "<<") == 0) {
        if (level->merge)
            return fault(b, mark,
                         "the merge key << appears twice in this map.\n"
                         "  Use one list, such as `<<: [*first, *second]`.");
        level->merge = yaml;
        level->key = NULL;
        return 0;
    }
    if (level->yaml->count == ITEMS_MAX)
        return fault(b, mark,
                     "a map or list has more than %u entries.\n"
                     "  Remove the extra entries.",
                     ITEMS_MAX);
    yaml->key = level->key;
    level->key = NULL;
    append(level->yaml, yaml);
    return 0;
}

static int add(struct builder *b, const yaml_event_t *event, enum hf_yaml_type type,
               const char *text, struct hf_yaml **ret_yaml)
{
    struct hf_yaml *yaml = allocate(b->document, sizeof(*yaml));
    if (!yaml)
        return -ENOMEM;
    *yaml = (struct hf_yaml){.type = type,
                             .line = (unsigned)event->start_mark.line + 1,
                             .column = (unsigned)event->start_mark.column + 1,
                             .text = text};
    *ret_yaml = yaml;
    b->cost += NODE_COST;
    return attach(b, yaml, &event->start_mark);
}

static yaml_mark_t mark_of(const struct hf_yaml *yaml)
{
    return (yaml_mark_t){.line = yaml->line - 1, .column = yaml->column - 1};
}

/* Does nothing if name is NULL. */
static int add_anchor(struct builder *b, const yaml_char_t *name, const struct hf_yaml *yaml,
                      struct anchor **ret_anchor)
{
    if (!name)
        return 0;
    size_t size = strlen((const char *)name) + 1;
    yaml_mark_t mark = mark_of(yaml);
    if (size > HF_PATH_MAX)
        return fault(b, &mark,
                     "this anchor name is longer than %u bytes.\n"
                     "  Use a shorter name.",
                     HF_PATH_MAX - 1);
    struct anchor *anchor = allocate(b->document, sizeof(*anchor) + size);
    if (!anchor)
        return -ENOMEM;
    *anchor = (struct anchor){.next = b->anchors, .yaml = yaml};
    memcpy(anchor->name, name, size);
    b->anchors = *ret_anchor = anchor;
    return 0;
}

static int charge(struct builder *b, const yaml_mark_t *mark, size_t cost)
{
    b->cost += cost;
    if (b->cost <= COST_MAX)
        return 0;
    return fault(b, mark,
                 "aliases and merge keys expand the file to more than %u MiB.\n"
                 "  Use fewer or smaller aliases.",
                 COST_MAX >> 20);
}

static int add_alias(struct builder *b, const yaml_event_t *event)
{
    const char *name = (const char *)event->data.alias.anchor;
    const struct anchor *anchor = b->anchors;
    size_t comparisons = 0;
    for (; anchor && strcmp(anchor->name, name) != 0; anchor = anchor->next)
        comparisons++;
    if (!anchor)
        return fault(b, &event->start_mark,
                     "YAML alias *%.40s has no anchor.\n"
                     "  Define &%.40s earlier in the file, or put the value in quotes.",
                     name, name);
    if (!anchor->cost)
        return fault(b, &event->start_mark,
                     "YAML alias *%.40s is inside the value that it refers to.\n"
                     "  Remove the alias, or move the anchor on line %u.",
                     name, anchor->yaml->line);
    const struct hf_yaml *value = anchor->yaml;
    struct hf_yaml *alias;
    int result = add(b, event, value->type, value->text, &alias);
    if (result != 0)
        return result;
    alias->plain = value->plain;
    alias->count = value->count;
    alias->first = value->first;
    alias->last = value->last;
    alias->nulls = value->nulls;
    return charge(b, &event->start_mark, anchor->cost + comparisons / COMPARISONS_PER_COST);
}

static int add_scalar(struct builder *b, const yaml_event_t *event)
{
    const char *value = (const char *)event->data.scalar.value;
    size_t length = event->data.scalar.length;
    if (length > SCALAR_MAX)
        return fault(b, &event->start_mark,
                     "this value is longer than %u bytes.\n"
                     "  Shorten the value, or check for a missing closing quote.",
                     SCALAR_MAX);
    if (!hf_text_all_printable(value, length))
        return fault(b, &event->start_mark,
                     "this value contains a line break or a control character.\n"
                     "  Use a single line of printable text.");
    char *text = allocate(b->document, length + 1);
    if (!text)
        return -ENOMEM;
    memcpy(text, value, length);
    text[length] = '\0';
    struct hf_yaml *yaml;
    int result = add(b, event, HF_YAML_SCALAR, text, &yaml);
    if (result == 0)
        yaml->plain = event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
    struct anchor *anchor = NULL;
    if (result == 0)
        result = add_anchor(b, event->data.scalar.anchor, yaml, &anchor);
    if (anchor)
        anchor->cost = NODE_COST + length;
    b->cost += length;
    return result;
}

static int open_level(struct builder *b, const yaml_event_t *event, enum hf_yaml_type type)
{
    if (b->depth == DEPTH_MAX)
        return fault(b, &event->start_mark,
                     "the file has more than %u levels of nesting.\n"
                     "  Check the indentation and brackets.",
                     DEPTH_MAX);
    bool map = type == HF_YAML_MAP;
    struct level *level = &b->levels[b->depth];
    *level =
        (struct level){.cost_before = b->cost,
                       .flow = map && event->data.mapping_start.style == YAML_FLOW_MAPPING_STYLE};
    int result = add(b, event, type, "", &level->yaml);
    if (result != 0)
        return result;
    b->depth++;
    return add_anchor(b, map ? event->data.mapping_start.anchor : event->data.sequence_start.anchor,
                      level->yaml, &level->anchor);
}

/* Puts copies of the entries whose keys the map lacks in front of its own entries. */
static int inherit(struct builder *b, struct hf_yaml *map, const struct hf_yaml *entry,
                   const yaml_mark_t *mark)
{
    struct hf_yaml copies = {0};
    for (; entry; entry = entry->next) {
        int result = charge(b, mark, map->count / COMPARISONS_PER_COST);
        if (result != 0)
            return result;
        if (hf_yaml_get(map, entry->key->text))
            continue;
        struct hf_yaml *copy = allocate(b->document, sizeof(*copy));
        if (!copy)
            return -ENOMEM;
        *copy = *entry;
        copy->next = map->first;
        append(&copies, copy);
    }
    map->first = copies.first ? copies.first : map->first;
    map->last = map->last ? map->last : copies.last;
    map->count += copies.count;
    return 0;
}

/* The map's own keys win over merged ones, and earlier sources win over later ones. */
static int merge(struct builder *b, struct hf_yaml *map, const struct hf_yaml *sources)
{
    int result = 0;
    for (const struct hf_yaml *source = hf_yaml_nth(sources, 0); source && result == 0;
         source = source->next) {
        yaml_mark_t mark = mark_of(source);
        if (source->type != HF_YAML_MAP)
            return fault(b, &mark,
                         "the merge key << needs a map or a list of maps.\n"
                         "  Use an alias of a map, such as `<<: *defaults`.");
        result = inherit(b, map, source->first, &mark);
        if (result == 0)
            result = inherit(b, map, source->nulls, &mark);
    }
    return result;
}

/* In braces, a key without a value is usually a typo such as {cpu: 1,5}. It remains a child, so
 * that the reader reports it. */
static void separate_nulls(struct hf_yaml *map, bool flow)
{
    struct hf_yaml nulls = {0}, *entry = map->first;
    map->first = map->last = NULL;
    map->count = 0;
    for (struct hf_yaml *next; entry; entry = next) {
        bool typo = flow && !entry->text[0] && entry->line >= map->line;
        next = entry->next;
        entry->next = NULL;
        append(hf_yaml_is_null(entry) && !typo ? &nulls : map, entry);
    }
    map->nulls = nulls.first;
}

static int close_level(struct builder *b)
{
    const struct level *level = &b->levels[--b->depth];
    int result = merge(b, level->yaml, level->merge);
    if (level->yaml->type == HF_YAML_MAP && !b->keeps_nulls)
        separate_nulls(level->yaml, level->flow);
    if (level->anchor)
        level->anchor->cost = b->cost - level->cost_before;
    return result;
}

static int refuse_tag(struct builder *b, const yaml_event_t *event)
{
    const yaml_char_t *tag = NULL;
    if (event->type == YAML_SCALAR_EVENT)
        tag = event->data.scalar.tag;
    else if (event->type == YAML_MAPPING_START_EVENT)
        tag = event->data.mapping_start.tag;
    else if (event->type == YAML_SEQUENCE_START_EVENT)
        tag = event->data.sequence_start.tag;
    if (tag)
        return fault(b, &event->start_mark,
                     "YAML tags (%.40s) are not supported.\n"
                     "  Remove the tag; each key has a fixed type.",
                     (const char *)tag);
    return 0;
}

static int take(struct builder *b, const yaml_event_t *event)
{
    int result = b->lenient ? 0 : refuse_tag(b, event);
    if (result != 0)
        return result;
    switch (event->type) {
    case YAML_ALIAS_EVENT:
        return add_alias(b, event);
    case YAML_DOCUMENT_START_EVENT:
        if (b->documents++ > 0)
            return fault(b, &event->start_mark,
                         "the file contains more than one YAML document.\n"
                         "  Remove the `---` line or the second document.");
        return 0;
    case YAML_SCALAR_EVENT:
        return add_scalar(b, event);
    case YAML_MAPPING_START_EVENT:
        return open_level(b, event, HF_YAML_MAP);
    case YAML_SEQUENCE_START_EVENT:
        return open_level(b, event, HF_YAML_LIST);
    case YAML_MAPPING_END_EVENT:
    case YAML_SEQUENCE_END_EVENT:
        return close_level(b);
    case YAML_NO_EVENT:
    case YAML_STREAM_START_EVENT:
    case YAML_STREAM_END_EVENT:
    case YAML_DOCUMENT_END_EVENT:
        return 0;
    }
    return 0;
}

static int build(struct builder *b, yaml_parser_t *parser)
{
    for (;;) {
        yaml_event_t event;
        if (!yaml_parser_parse(parser, &event))
            return syntax_fault(b, parser);
        int result = take(b, &event);
        bool last = event.type == YAML_STREAM_END_EVENT ||
                    (b->lenient && event.type == YAML_DOCUMENT_END_EVENT);
        yaml_event_delete(&event);
        if (result != 0 || last)
            return result;
    }
}

static int build_text(struct builder *b)
{
    yaml_parser_t parser;
    if (!yaml_parser_initialize(&parser))
        return -ENOMEM;
    yaml_parser_set_encoding(&parser, YAML_UTF8_ENCODING);
    yaml_parser_set_input_string(&parser, (const unsigned char *)b->text, b->length);
    int result = build(b, &parser);
    yaml_parser_delete(&parser);
    if (result != 0)
        return result;
    static const yaml_mark_t start = {0};
    const struct hf_yaml *root = b->document->root;
    if (b->lenient) {
        static struct hf_yaml empty = {.type = HF_YAML_MAP, .line = 1, .column = 1, .text = ""};
        if (!root || (root->type == HF_YAML_SCALAR && !root->text[0]))
            b->document->root = &empty;
        return 0;
    }
    if (!root || hf_yaml_is_null(root))
        return fault(b, &start,
                     "the file is empty.\n"
                     "  Run `holdfast sample` to print an example configuration.");
    if (root->type != HF_YAML_MAP)
        return fault(b, &start,
                     "the file must contain keys and values, such as `cluster: NAME`.\n"
                     "  Run `holdfast sample` to print an example configuration.");
    return 0;
}

static int load(bool lenient, bool keeps_nulls, const char *file_name, const char *text,
                size_t length, struct hf_config_errors *errors,
                struct hf_yaml_document **ret_document)
{
    if (length > HF_CONFIG_BYTES_MAX) {
        hf_errors_add(errors, file_name, 1, 1,
                      "the file is longer than %u bytes.\n"
                      "  Check that you specified the right file.",
                      HF_CONFIG_BYTES_MAX);
        return HF_CONFIG_INVALID;
    }
    size_t mark = hf_encoding_mark(text, length);
    text += mark;
    length -= mark;
    if (!lenient && !hf_text_check_file(file_name, text, length, errors))
        return HF_CONFIG_INVALID;
    struct hf_yaml_document *document = calloc(1, sizeof(*document));
    if (!document)
        return -ENOMEM;
    struct builder builder = {.lenient = lenient,
                              .keeps_nulls = keeps_nulls,
                              .file_name = file_name,
                              .text = text,
                              .length = length,
                              .errors = errors,
                              .document = document};
    int result = build_text(&builder);
    if (result == 0)
        *ret_document = document;
    else
        hf_yaml_free(document);
    return result;
}

int hf_yaml_load(const char *file_name, const char *text, size_t length,
                 struct hf_config_errors *errors, struct hf_yaml_document **ret_document)
{
    return load(false, false, file_name, text, length, errors, ret_document);
}

int hf_yaml_load_settings(bool lenient, const char *file_name, const char *text, size_t length,
                          struct hf_config_errors *errors, struct hf_yaml_document **ret_document)
{
    return load(lenient, true, file_name, text, length, errors, ret_document);
}

void hf_yaml_free(struct hf_yaml_document *document)
{
    if (!document)
        return;
    for (struct chunk *chunk = document->chunks, *next; chunk; chunk = next) {
        next = chunk->next;
        free(chunk);
    }
    free(document);
}

const struct hf_yaml *hf_yaml_root(const struct hf_yaml_document *document)
{
    return document->root;
}
