#include "base/secret.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#define LINE_MAX_BYTES 1024

static bool ends_with(const char *text, size_t length, const char *end)
{
    size_t size = strlen(end);
    return length >= size && strncasecmp(text + length - size, end, size) == 0;
}

/* How it ends tells: password_encryption and ssl_key_file are none. */
static bool names_one(const char *name, size_t length)
{
    static const char *const ends[] = {"password",   "passwd",   "_pass",      "_pwd",
                                       "passphrase", "secret",   "secret_key", "access_key",
                                       "api_key",    "apikey",   "filekey",    "passphrase_command",
                                       "token",      "sst_auth", "community",  "credentials"};
    for (size_t e = 0; e < sizeof(ends) / sizeof(ends[0]); e++)
        if (ends_with(name, length, ends[e]))
            return true;
    return false;
}

static bool has_one(const char *value)
{
    for (const char *at = strchr(value, '='); at; at = strchr(at + 1, '=')) {
        size_t length = (size_t)(at - value);
        while (length > 0 && value[length - 1] == ' ')
            length--;
        if (names_one(value, length))
            return true;
    }
    const char *who = strstr(value, "://");
    size_t length = who ? strcspn(who + 3, "@/ ") : 0;
    return who && who[3 + length] == '@' && memchr(who + 3, ':', length);
}

bool hf_is_secret(const char *name, const char *value)
{
    char plain[128];
    size_t length = 0;
    for (; name[length] && length < sizeof(plain); length++)
        plain[length] = name[length] == '-' ? '_' : name[length];
    return value[0] && (names_one(plain, length) || has_one(value));
}

/* Returns the length of the line, with its end; *ret_value: where a secret value begins, or 0. */
static size_t look_at_line(const char *line, size_t *ret_value)
{
    char text[LINE_MAX_BYTES];
    size_t length = strcspn(line, "\n");
    (void)snprintf(text, sizeof(text), "%.*s", (int)length, line);
    size_t name = strcspn(text, " ="), value = name + strspn(text + name, " =");
    text[name] = '\0';
    *ret_value = value > name && hf_is_secret(text, text + value) ? value : 0;
    return length + (line[length] == '\n');
}

bool hf_secrets_in(const char *lines)
{
    size_t value = 0;
    while (*lines && !value)
        lines += look_at_line(lines, &value);
    return value;
}

void hf_secrets_hide(char *lines, size_t size)
{
    static const char word[] = HF_SECRET_HIDDEN "\n";
    for (char *line = lines; *line;) {
        size_t value, length = look_at_line(line, &value), rest = strlen(line + length) + 1;
        size_t shown = value + sizeof(word) - 1;
        if (!value)
            shown = length;
        else if ((size_t)(line - lines) + shown + rest > size)
            shown = 0;
        memmove(line + shown, line + length, rest);
        if (value && shown)
            memcpy(line + value, word, sizeof(word) - 1);
        line += shown;
    }
}

void hf_secrets_without(char *lines)
{
    hf_secrets_hide(lines, 0);
}
