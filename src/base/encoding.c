#include "base/encoding.h"

#include <ctype.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

size_t hf_encoding_mark(const char *text, size_t length)
{
    return length >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
}

bool hf_encoding_is_utf16(const char *text, size_t length)
{
    return length >= 2 && (memcmp(text, "\xff\xfe", 2) == 0 || memcmp(text, "\xfe\xff", 2) == 0);
}

static uint32_t unit(const unsigned char *at, bool little)
{
    return little ? at[0] | (uint32_t)at[1] << 8 : at[1] | (uint32_t)at[0] << 8;
}

/* Bytes of the character at text, 2 or 4; 0 when it is none. */
static size_t decode(const unsigned char *text, size_t length, bool little, uint32_t *ret_code)
{
    uint32_t first = length >= 2 ? unit(text, little) : 0xdc00;
    *ret_code = first;
    if (first < 0xd800 || first >= 0xe000)
        return 2;
    uint32_t second = length >= 4 ? unit(text + 2, little) : 0;
    if (first >= 0xdc00 || second < 0xdc00 || second >= 0xe000)
        return 0;
    *ret_code = 0x10000 + ((first - 0xd800) << 10 | (second - 0xdc00));
    return 4;
}

static size_t encode(uint32_t code, char *to)
{
    static const unsigned char begins[] = {0, 0, 0xc0, 0xe0, 0xf0};
    size_t size = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
    for (size_t i = size - 1; i > 0; i--, code >>= 6)
        to[i] = (char)(0x80 | (code & 0x3f));
    to[0] = (char)(size == 1 ? code : begins[size] | code);
    return size;
}

static int from_utf16(char **text, size_t *length)
{
    const unsigned char *from = (const unsigned char *)*text;
    bool little = from[0] == 0xff;
    char *to = malloc(*length / 2 * 3 + 1); /* two bytes become three at most */
    size_t used = 0, size = 0;
    if (!to)
        return -ENOMEM;
    for (size_t i = 2; i < *length; i += size) {
        uint32_t code = 0;
        size = decode(from + i, *length - i, little, &code);
        if (size == 0) {
            free(to);
            return -EILSEQ;
        }
        used += encode(code, to + used);
    }
    to[used] = '\0';
    free(*text);
    *text = to;
    *length = used;
    return 0;
}

int hf_encoding_to_utf8(char **text, size_t *length)
{
    if (hf_encoding_is_utf16(*text, *length))
        return from_utf16(text, length);
    size_t mark = hf_encoding_mark(*text, *length);
    *length -= mark;
    memmove(*text, *text + mark, *length);
    (*text)[*length] = '\0';
    return 0;
}

/* Bytes of the character that text begins with; 0: it is none, or one that a terminal obeys. */
static size_t seen(const char *text)
{
    static const uint32_t least[] = {0, 0x20, 0xa0, 0x800, 0x10000}; /* by size */
    unsigned char first = (unsigned char)*text;
    size_t size = first < 0x80 ? 1 : first < 0xc0 ? 0 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    uint32_t code = size == 1 ? first : first & 0x7fu >> size;
    for (size_t i = 1; i < size; i++) {
        if (((unsigned char)text[i] & 0xc0) != 0x80)
            return 0;
        code = code << 6 | ((unsigned char)text[i] & 0x3f);
    }
    bool half = code >= 0xd800 && code < 0xe000;
    return first < 0xf5 && code >= least[size] && code < 0x110000 && code != 0x7f && !half ? size
                                                                                           : 0;
}

void hf_encoding_clean(char *text)
{
    while (*text) {
        size_t size = seen(text);
        if (size == 0)
            *text = *text == '\t' ? ' ' : '?';
        text += size ? size : 1;
    }
}

/* The character that a JSON text has there as \u00XX; -1: it has none. */
static int escaped(const char *at, size_t left)
{
    char digits[3] = "";
    if (left < 6 || strncmp(at, "\\u00", 4) != 0 || !isxdigit((unsigned char)at[4]) ||
        !isxdigit((unsigned char)at[5]))
        return -1;
    memcpy(digits, at + 4, 2);
    return (int)strtol(digits, NULL, 16);
}

void hf_encoding_clean_json(char *text, size_t length)
{
    for (size_t i = 0; i < length; i++) {
        unsigned char one = (unsigned char)text[i],
                      next = i + 1 < length ? (unsigned char)text[i + 1] : 0;
        int code = escaped(text + i, length - i);
        if (code >= 0 && code != '\n' && code != '\t' &&
            (code < 0x20 || (code >= 0x7f && code < 0xa0)))
            memcpy(text + i + 4, "3f", 2);
        else if ((one == '\\' && next && strchr("bfr", next)) ||
                 (one == 0xc2 && next >= 0x80 && next < 0xa0))
            memset(text + i, '?', 2);
        else if (one == 0x7f)
            text[i] = '?';
        else if (one == '\\')
            i++;
    }
}
