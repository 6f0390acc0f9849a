#include "cli/output/json_print.h"

#include <string.h>

#define INDENT 2u

struct printing {
    FILE *out;
    unsigned depth;
};

/* A newline is never part of a string. */
static int put(const char *text, size_t length, void *user)
{
    const struct printing *to = user;
    for (size_t k = 0; k < length; k++) {
        (void)putc_unlocked(text[k], to->out);
        for (unsigned blank = 0; text[k] == '\n' && blank < to->depth * INDENT; blank++)
            (void)putc_unlocked(' ', to->out);
    }
    return ferror_unlocked(to->out) ? -1 : 0;
}

static bool put_text(FILE *out, unsigned depth, const char *text)
{
    return put(text, strlen(text), &(struct printing){out, depth}) == 0;
}

/* Takes the reference. */
static bool put_value(FILE *out, unsigned depth, json_t *value)
{
    bool good = value && json_dump_callback(value, put, &(struct printing){out, depth},
                                            JSON_INDENT(INDENT) | JSON_ENCODE_ANY) == 0;
    json_decref(value);
    return good;
}

static bool put_list(FILE *out, const struct hf_json_list *list)
{
    bool good = put_text(out, 1, "[");
    for (unsigned k = 0; good && k < list->count; k++)
        good = put_text(out, 2, k ? ",\n" : "\n") && put_value(out, 2, list->item(list->user, k));
    return good && put_text(out, 1, list->count ? "\n]" : "]");
}

bool hf_json_print(json_t *object, const struct hf_json_list *list, FILE *out)
{
    const char *key = NULL, *before = "\n";
    json_t *value = NULL;
    bool good = object && put_text(out, 0, "{");
    json_object_foreach(object, key, value)
    {
        good = good && put_text(out, 1, before) && put_value(out, 1, json_string(key)) &&
               put_text(out, 1, ": ") &&
               (strcmp(key, list->key) == 0 ? put_list(out, list)
                                            : put_value(out, 1, json_incref(value)));
        before = ",\n";
    }
    return good && put_text(out, 0, "\n}\n") && fflush(out) == 0;
}
