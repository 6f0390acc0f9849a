/* An order, and the small things that all who work on one need. */
#include "driver/ship/ship.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cut.h"
#include "driver/process/process.h"
#include "driver/ship/access.h"
#include "driver/ship/repository.h"

void hf_ship_init(struct hf_ship *ship, const json_t *order)
{
    *ship = (struct hf_ship){.order = order,
                             .name = hf_json_text(order, "name"),
                             .user = hf_json_text(order, "user"),
                             .data = hf_json_text(order, "data"),
                             .folder = hf_json_text(order, "folder"),
                             .home = hf_json_text(order, "home"),
                             .by_commands = hf_json_is(order, "way", "commands")};
}

int hf_ship_fail(struct hf_ship *ship, const char *format, ...)
{
    struct hf_error error; /* the old text may be a part of the new one */
    va_list args;
    va_start(args, format);
    hf_vcut(error.text, sizeof(error.text), format, args);
    va_end(args);
    ship->error = error;
    return -EIO;
}

void hf_ship_warn(struct hf_ship *ship, const char *code, const char *format, ...)
{
    struct hf_error warning;
    va_list args;
    va_start(args, format);
    hf_vcut(warning.text, sizeof(warning.text), format, args);
    va_end(args);
    (void)json_array_append_new(ship->warnings, json_pack("{s:s, s:o}", "code", code, "text",
                                                          hf_ship_string(warning.text)));
}

int hf_ship_become(struct hf_ship *ship)
{
    struct hf_process_user user;
    int r = hf_process_find_user(ship->user, &user);
    if (r < 0)
        return hf_ship_fail(
            ship, "user %s does not exist on this node; install the database server", ship->user);
    if (ship->folder && ship->folder[0])
        hf_scratch_prepare(ship->user);
    if (geteuid() != user.uid)
        r = hf_access_encrypts() ? hf_process_become_with_secret(&user) : hf_process_become(&user);
    if (r < 0)
        return hf_ship_fail(ship, "cannot switch to user %s: %s", ship->user, strerror(-r));
    if (clearenv() != 0 || chdir("/") < 0 || setenv("PATH", HF_PROCESS_PATH, 1) < 0 ||
        setenv("LANG", "C.UTF-8", 1) < 0 || setenv("HOME", user.home, 1) < 0 ||
        setenv("USER", user.name, 1) < 0)
        return hf_ship_fail(ship, "cannot switch to user %s: %s", ship->user, strerror(errno));
    return 0;
}

const char *hf_ship_cell(const json_t *rows, size_t row, size_t column)
{
    const char *text = json_string_value(json_array_get(json_array_get(rows, row), column));
    return text ? text : "";
}

void hf_ship_set_layout(const struct hf_ship *ship, const char *identity, const char *more,
                        json_t *point)
{
    uint32_t hash = 2166136261u; /* FNV-1a */
    for (const char *c = hf_json_text(ship->order, "archive"); *c; c++)
        hash = (hash ^ (uint8_t)*c) * 16777619u;
    (void)json_object_set_new(
        point, "layout", json_sprintf("%08x/%s%s%s", hash, identity, more[0] ? " " : "", more));
}

json_t *hf_ship_string(const char *text)
{
    json_t *json = json_string(text);
    bool valid = json != NULL;
    char *copy = strdup(text);
    json_decref(json);
    for (unsigned char *c = (unsigned char *)copy; c && *c; c++) {
        if (c[0] == 0xc2 && c[1] >= 0x80 && c[1] < 0xa0)
            c[0] = c[1] = '?';
        else if (*c == '\n' || *c == '\t')
            *c = ' ';
        else if (*c < ' ' || *c == 0x7f || (*c > 0x7f && !valid))
            *c = '?';
    }
    json = json_string(copy ? copy : "?");
    free(copy);
    return json;
}

void hf_ship_set_text(json_t *object, const char *key, const char *text)
{
    (void)json_object_set_new(object, key, hf_ship_string(text));
}

void hf_ship_set_number(json_t *object, const char *key, uint64_t number)
{
    (void)json_object_set_new(object, key, json_integer((json_int_t)number));
}

void hf_ship_add(json_t *list, const char *format, ...)
{
    char *text = NULL;
    va_list args;
    va_start(args, format);
    int length = vasprintf(&text, format, args);
    va_end(args);
    (void)json_array_append_new(list, hf_ship_string(length < 0 ? "?" : text));
    if (length >= 0)
        free(text);
}

void hf_ship_to_hex(const struct hf_strbuf *text, struct hf_strbuf *out)
{
    hf_strbuf_clear(out);
    for (size_t n = 0; n < text->length; n++)
        hf_strbuf_addf(out, "%02x", (unsigned char)text->data[n]);
}

void hf_ship_from_hex(const char *hex, struct hf_strbuf *out)
{
    for (; hex && hex[0] && hex[1]; hex += 2) {
        char byte = (char)strtoul((char[]){hex[0], hex[1], '\0'}, NULL, 16);
        hf_strbuf_add_bytes(out, &byte, 1);
    }
}

struct hf_ship_path hf_ship_path(const char *format, ...)
{
    struct hf_ship_path path;
    va_list args;
    va_start(args, format);
    int length = vsnprintf(path.text, sizeof(path.text), format, args);
    va_end(args);
    if (length < 0 || (size_t)length >= sizeof(path.text))
        path.text[0] = '\0';
    return path;
}

void hf_ship_close(int *fd)
{
    int kept = errno;
    if (*fd >= 0)
        (void)close(*fd);
    *fd = -1;
    errno = kept;
}
