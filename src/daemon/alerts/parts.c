#include "daemon/alerts/parts.h"

#include <stdlib.h>
#include <string.h>

#define HEADER 6u
#define PART_BYTES 16384u
#define VERSION 1

enum { FIRST = 1, LAST = 2 };

static const char magic[4] = {'H', 'F', 'S', 'L'};

bool hf_parts_send(const json_t *message, int (*send)(void *user, const void *data, size_t length),
                   void *user)
{
    char part[HEADER + PART_BYTES];
    char *text = json_dumps(message, JSON_COMPACT);
    size_t length = text ? strlen(text) : 0;
    bool sent = length > 0 && length <= HF_PARTS_BYTES_MAX;
    memcpy(part, magic, sizeof(magic));
    part[4] = VERSION;
    for (size_t at = 0; sent && at < length; at += PART_BYTES) {
        size_t bytes = length - at < PART_BYTES ? length - at : PART_BYTES;
        part[5] = (char)((at ? 0 : FIRST) | (at + bytes < length ? 0 : LAST));
        memcpy(part + HEADER, text + at, bytes);
        sent = send(user, part, HEADER + bytes) == 0;
    }
    free(text);
    return sent;
}

bool hf_parts_are_ours(const void *data, size_t length)
{
    return length >= HEADER && memcmp(data, magic, sizeof(magic)) == 0;
}

json_t *hf_parts_take(struct hf_strbuf *begun, const void *data, size_t length)
{
    const char *bytes = data;
    json_t *message = NULL;
    if (!hf_parts_are_ours(data, length) || bytes[4] != VERSION ||
        (!(bytes[5] & FIRST) && !begun->length))
        return NULL;
    if (bytes[5] & FIRST)
        hf_strbuf_clear(begun);
    hf_strbuf_add_bytes(begun, bytes + HEADER, length - HEADER);
    bool fits = hf_strbuf_ok(begun) && begun->length <= HF_PARTS_BYTES_MAX;
    if (fits && bytes[5] & LAST)
        message = json_loadb(begun->data, begun->length, 0, NULL);
    if (!fits || bytes[5] & LAST) {
        hf_strbuf_release(begun);
        hf_strbuf_init(begun);
    }
    return message;
}
