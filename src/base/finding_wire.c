/* finding_wire.c - encodes and decodes findings. No other file searches a finding's text. */
#include "base/finding_wire.h"

#include <stdio.h>
#include <string.h>

#include "base/strbuf.h"

#define SLOT_MAX 64

static const struct row {
    const char *name, *prefix, *marker, *wording;
} rows[] = {
#define HF_FINDING(id, name, severity, prefix, marker, wording) {name, prefix, marker, wording},
#include "base/findings.def"
#undef HF_FINDING
};

static bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

bool hf_finding_stored_is(const char *line, enum hf_finding_code code)
{
    const struct row *row = &rows[code];
    return line && (row->prefix[0] || row->marker[0]) && starts_with(line, row->prefix) &&
           strstr(line, row->marker);
}

static struct hf_finding decode(const char *key, const char *line)
{
    for (enum hf_finding_code code = 0; code < HF_FINDING_CODES; code++) {
        bool is_label = hf_finding_severity(code) == HF_FINDING_IS_WARNING;
        if (hf_finding_stored_is(line, code))
            return (struct hf_finding){code, line + (is_label ? strlen(rows[code].prefix) : 0)};
    }
    /* Released nodes report a missing file as "SETTING /PATH: ERROR". */
    bool file = strcmp(key, "lacks") == 0 && starts_with(line + strcspn(line, " "), " /") &&
                !starts_with(line, "disk ");
    return (struct hf_finding){file ? HF_FINDING_FILE_MISSING : HF_FINDING_OTHER, line};
}

/* A path can contain the marker of another code, which would mislead a released node. */
static void mask_other_markers(const struct row *own, char *line)
{
    for (const struct row *row = rows; row < rows + HF_FINDING_CODES; row++) {
        if (!row->marker[0] || strcmp(row->marker, own->marker) == 0)
            continue;
        for (char *at = strstr(line, row->marker); at; at = strstr(at, row->marker))
            at[1 + strcspn(at + 1, " ")] = '_';
    }
}

static json_t *encode(const struct row *row, const char *text)
{
    struct hf_strbuf HF_STRBUF_CLEANUP line;
    hf_strbuf_init(&line);
    const char *at = row->wording[0] ? strstr(text, row->wording) : NULL;
    if (at)
        hf_strbuf_addf(&line, "%.*s%s", (int)(at - text), text,
                       row->marker[0] ? row->marker : row->prefix);
    hf_strbuf_add(&line, at ? at + strlen(row->wording) : text);
    mask_other_markers(row, line.data);
    if (!strstr(line.data, row->marker))
        hf_strbuf_addf(&line, " (%s)", row->marker);
    return json_sprintf("%s%s", starts_with(line.data, row->prefix) ? "" : row->prefix, line.data);
}

static json_t *find_line(const json_t *object, const char *key, size_t index, char *ret_slot)
{
    json_t *field = json_object_get(object, key);
    (void)snprintf(ret_slot, SLOT_MAX, "%s.%zu", key, index);
    return json_is_array(field) ? json_array_get(field, index) : field;
}

json_t *hf_finding_attach(json_t *object, const char *key, enum hf_finding_code code)
{
    char slot[SLOT_MAX];
    size_t count = json_array_size(json_object_get(object, key));
    json_t *line = find_line(object, key, count ? count - 1 : 0, slot);
    const char *text = json_string_value(line);
    bool coded = code != HF_FINDING_OTHER && code < HF_FINDING_CODES;
    /* Reports are limited in size, so the default code is omitted where that is unambiguous. */
    if (!text || !text[0] || (!coded && decode(key, text).code == HF_FINDING_OTHER))
        return object;
    json_t *entry = json_pack("{s:s}", "code", rows[coded ? code : HF_FINDING_OTHER].name);
    json_t *encoded = coded ? encode(&rows[code], text) : NULL;
    if (encoded && !json_equal(encoded, line)) {
        (void)json_object_set_new(entry, "text", json_copy(line));
        (void)json_string_set(line, json_string_value(encoded));
    }
    json_decref(encoded);
    if (!json_object_get(object, "findings"))
        (void)json_object_set_new(object, "findings", json_object());
    (void)json_object_set_new(json_object_get(object, "findings"), slot, entry);
    return object;
}

struct hf_finding hf_finding_get(const json_t *object, const char *key, size_t index)
{
    char slot[SLOT_MAX];
    if (!json_object_get(object, key))
        return (struct hf_finding){.text = ""};
    const char *line = json_string_value(find_line(object, key, index, slot));
    const json_t *entry = json_object_get(json_object_get(object, "findings"), slot);
    const char *name = json_string_value(json_object_get(entry, "code"));
    const char *text = json_string_value(json_object_get(entry, "text"));
    if (!line || !name)
        return decode(key, line ? line : "");
    enum hf_finding_code code = HF_FINDING_CODES - 1;
    while (code != HF_FINDING_OTHER && strcmp(rows[code].name, name) != 0)
        code--;
    return (struct hf_finding){code, text ? text : line};
}
