#include "cli/read_file.h"

#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/encoding.h"

#define FILE_MIB 3u /* a cluster.yaml */
#define FIRST_ROOM 65536u

/* All of it, or the first most bytes; NULL and errno. There is room for a NUL behind it. */
static char *read_all(FILE *file, size_t most, size_t *ret_length)
{
    size_t room = 0, length = 0;
    char *text = NULL;
    do {
        room = room ? room * 2 : FIRST_ROOM;
        char *more = realloc(text, room + 1);
        if (!more) {
            free(text);
            return NULL;
        }
        text = more;
        length += fread(text + length, 1, room - length, file);
    } while (length == room && length < most);
    if (ferror(file)) {
        free(text);
        return NULL;
    }
    text[length] = '\0';
    *ret_length = length;
    return text;
}

char *hf_read_raw(const char *verb, const char *name, unsigned most_mib, size_t *ret_length,
                  const char *after)
{
    size_t length = 0, most = (size_t)most_mib << 20;
    char large[64];
    FILE *file = strcmp(name, "-") == 0 ? stdin : fopen(name, "re");
    char *text = file ? read_all(file, most + 1, &length) : NULL;
    const char *fault = !text ? strerror(errno) : length > most ? large : NULL;
    (void)snprintf(large, sizeof(large), "the file is larger than %u MiB", most_mib);
    if (file && file != stdin)
        (void)fclose(file);
    if (!fault) {
        *ret_length = length;
        return text;
    }
    (void)fprintf(stderr, "holdfast %s: cannot read %s: %s\n%s", verb, name, fault, after);
    free(text);
    return NULL;
}

char *hf_read_file(const char *verb, const char *name, size_t *ret_length, const char *after)
{
    char *text = hf_read_raw(verb, name, FILE_MIB, ret_length, after);
    int r = text ? hf_encoding_to_utf8(&text, ret_length) : 0;
    if (r == 0)
        return text;
    (void)fprintf(
        stderr, "holdfast %s: cannot read %s: %s\n%s", verb, name,
        r == -EILSEQ
            ? "the file has a UTF-16 byte order mark but is not valid UTF-16; save it as UTF-8"
            : strerror(-r),
        after);
    free(text);
    return NULL;
}

const char *hf_read_file_name(const char *name)
{
    return strcmp(name, "-") == 0 ? "standard input" : name;
}

json_t *hf_read_json(const char *name, size_t flags, json_error_t *error)
{
    size_t length = 0;
    FILE *file = fopen(name, "re");
    char *text = file ? read_all(file, SIZE_MAX, &length) : NULL;
    if (file)
        (void)fclose(file);
    bool good = text && hf_encoding_to_utf8(&text, &length) == 0;
    if (good)
        hf_encoding_clean_json(text, length);
    /* What cannot be read is told by jansson. */
    json_t *json =
        good ? json_loadb(text, length, flags, error) : json_load_file(name, flags, error);
    free(text);
    return json;
}
