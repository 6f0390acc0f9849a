/*
 * settings.c - the "key = value" lines of an instance's settings; a value may stand in
 * single quotes.
 */
#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "driver/engines/server/server.h"

bool hf_server_add(struct hf_server_command *command, const char *format, ...)
{
    va_list args;
    size_t room = sizeof(command->text) - command->used;
    if (command->count >= HF_SERVER_ARGS_MAX)
        return false;
    va_start(args, format);
    int n = vsnprintf(command->text + command->used, room, format, args);
    va_end(args);
    if (n < 0 || (size_t)n >= room)
        return false;
    command->argv[command->count++] = command->text + command->used;
    command->argv[command->count] = NULL;
    command->used += (size_t)n + 1;
    return true;
}

static bool key_is_well_formed(const char *key)
{
    if (!isalpha((unsigned char)key[0]) && key[0] != '_')
        return false;
    for (const char *p = key; *p; p++) {
        if (!isalnum((unsigned char)*p) && !strchr("_.-", *p))
            return false;
    }
    return true;
}

bool hf_server_key_in(const char *key, const char *const *keys, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (strcasecmp(key, keys[i]) == 0)
            return true;
    }
    return false;
}

static char *trim(char *text)
{
    text += strspn(text, " \t\r");
    size_t length = strlen(text);
    while (length > 0 && strchr(" \t\r", text[length - 1]))
        text[--length] = '\0';
    return text;
}

/* 'it''s' -> it's; a value without quotes stays as it is. */
static char *unquote(char *value)
{
    size_t length = strlen(value);
    if (length < 2 || value[0] != '\'' || value[length - 1] != '\'')
        return value;
    value[length - 1] = '\0';
    char *out = ++value;
    for (const char *in = value; *in; in++) {
        *out++ = *in;
        if (in[0] == '\'' && in[1] == '\'')
            in++;
    }
    *out = '\0';
    return value;
}

static int refuse(struct hf_error *error, const char *key, const char *why)
{
    hf_error_set(error, "setting \"%s\"%s", key, why);
    return -EINVAL;
}

int hf_server_next_setting(char **rest, struct hf_server_setting *ret, struct hf_error *error)
{
    char *line;
    while ((line = strsep(rest, "\n")) != NULL) {
        char *key = trim(line);
        if (key[0] == '\0' || key[0] == '#')
            continue;
        char *equals = strchr(key, '=');
        if (!equals)
            return refuse(error, key, ": expected \"key = value\"");
        *equals = '\0';
        ret->key = trim(key);
        ret->value = unquote(trim(equals + 1));
        if (!key_is_well_formed(ret->key))
            return refuse(error, ret->key, " has an invalid name");
        return 1;
    }
    return 0;
}

void hf_server_add_pending(const char *name, struct hf_driver_reply *reply)
{
    size_t used = strlen(reply->text), length = strlen(name);
    for (const char *at = reply->text; *at; at += strcspn(at, " ") + 1) {
        if (strncmp(at, name, length) == 0 && at[length] == ' ')
            return;
    }
    if (used + length + 1 < sizeof(reply->text))
        (void)snprintf(reply->text + used, sizeof(reply->text) - used, "%s ", name);
}
