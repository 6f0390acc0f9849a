/* Values and comments of a YAML file, whatever text they come from. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "import/pacemaker_impl.h"

static bool is_plain(const char *text)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
    static const char more[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./@%+-";
    return text[0] && (strchr(letters, text[0]) || text[0] == '/') &&
           text[strspn(text, more)] == '\0' && strcasecmp(text, "null") != 0;
}

static bool is_number(const char *text)
{
    return text[0] && text[0] != '.' && text[strspn(text, "0123456789.")] == '\0';
}

void hf_import_value(struct hf_strbuf *out, const char *text)
{
    if (is_plain(text) || is_number(text)) {
        hf_strbuf_add(out, text);
        return;
    }
    hf_strbuf_add(out, "\"");
    for (; *text; text++) {
        unsigned char c = (unsigned char)*text;
        if (c == '"' || c == '\\')
            hf_strbuf_addf(out, "\\%c", c);
        else if (c < 0x20 || c == 0x7f)
            hf_strbuf_addf(out, "\\x%02x", c);
        else
            hf_strbuf_add_bytes(out, text, 1);
    }
    hf_strbuf_add(out, "\"");
}

void hf_import_pair(struct hf_strbuf *out, const char *key, const char *value)
{
    if (!value[0])
        return;
    hf_strbuf_addf(out, ", %s: ", key);
    hf_import_value(out, value);
}

void hf_import_comment(struct hf_strbuf *out, const char *format, ...)
{
    char text[400];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    size_t end = strlen(text);
    while (end > 0 && (text[end - 1] & 0xc0) == 0x80)
        end--; /* a letter that was cut off is left out */
    if (end > 0 && strlen(text) == sizeof(text) - 1 && text[end - 1] & 0x80)
        text[end - 1] = '\0';
    for (char *c = text; *c; c++)
        if ((unsigned char)*c < 0x20 || *c == 0x7f)
            *c = ' ';
    hf_strbuf_addf(out, "# %s\n", text);
}
