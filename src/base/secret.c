#include "base/secret.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define BLANKS " \t"

/* Dashes and dots are as underscores. */
static bool ends_with(const char *text, size_t length, const char *end)
{
    size_t size = strlen(end);
    for (size_t k = 0; k < size && size <= length; k++) {
        int one = tolower((unsigned char)text[length - size + k]);
        if ((one == '-' || one == '.' ? '_' : one) != end[k])
            return false;
    }
    return size <= length;
}

static bool last_word_is(const char *text, size_t length, const char *word)
{
    size_t size = strlen(word);
    return ends_with(text, length, word) &&
           (length == size || !isalnum((unsigned char)text[length - size - 1]));
}

/* How it ends tells: password_encryption and ssl_key_file are none. */
static bool names_one(const char *name, size_t length)
{
    static const char *const ends[] = {"password",
                                       "passwd",
                                       "pwd",
                                       "passphrase",
                                       "secret",
                                       "secret_key",
                                       "access_key",
                                       "account_key",
                                       "accountkey",
                                       "api_key",
                                       "apikey",
                                       "filekey",
                                       "passphrase_command",
                                       "token",
                                       "sst_auth",
                                       "community",
                                       "credentials",
                                       "sshpass",
                                       "authorization"};
    for (size_t e = 0; e < sizeof(ends) / sizeof(ends[0]); e++)
        if (ends_with(name, length, ends[e]))
            return true;
    return last_word_is(name, length, "pass") || last_word_is(name, length, "pw");
}

/* password=x, Pwd = x, "password": "x" */
static bool assigns_one(const char *value)
{
    for (const char *at = strpbrk(value, "=:"); at; at = strpbrk(at + 1, "=:")) {
        size_t length = (size_t)(at - value);
        while (length > 0 && strchr(" \"'", value[length - 1]))
            length--;
        if (names_one(value, length))
            return true;
    }
    return false;
}

/* --password x, --user name:word, sshpass -p x */
static bool option_has_one(const char *value)
{
    for (const char *at = value; *(at += strspn(at, BLANKS));) {
        size_t length = strcspn(at, BLANKS);
        const char *next = at + length + strspn(at + length, BLANKS);
        bool option = at[0] == '-' && next[0] && next[0] != '-';
        bool user = last_word_is(at, length, "u") || last_word_is(at, length, "user");
        if (option && names_one(at, length) && !last_word_is(at, length, "no_password"))
            return true;
        if (option && user && memchr(next, ':', strcspn(next, BLANKS)))
            return true;
        if (last_word_is(at, length, "sshpass") && strncmp(next, "-p", 2) == 0)
            return true;
        at = next;
    }
    return false;
}

static bool url_has_one(const char *value)
{
    for (const char *who = strstr(value, "://"); who; who = strstr(who + 3, "://")) {
        size_t length = strcspn(who + 3, "@/ ");
        if (who[3 + length] == '@' && memchr(who + 3, ':', length))
            return true;
    }
    return false;
}

bool hf_is_secret(const char *name, const char *value)
{
    return value[0] && (names_one(name, strlen(name)) || assigns_one(value) ||
                        option_has_one(value) || url_has_one(value));
}

/* Returns the length of the line, with its end; *ret_value: where a secret value begins, or 0. */
static size_t look_at_line(const char *line, size_t *ret_value)
{
    size_t length = strcspn(line, "\n");
    size_t name = strcspn(line, " =\n"), value = name + strspn(line + name, " =");
    char *text = strndup(line, length);
    if (text)
        text[name] = '\0';
    /* A value that cannot be checked is treated as a secret. */
    *ret_value = value > name && (!text || hf_is_secret(text, text + value)) ? value : 0;
    free(text);
    return length + (line[length] == '\n');
}

bool hf_secrets_in(const char *lines)
{
    size_t value = 0;
    while (*lines && !value)
        lines += look_at_line(lines, &value);
    return value;
}

bool hf_secrets_changed(const char *before, const char *after)
{
    for (size_t value, length; *before; before += length) {
        length = look_at_line(before, &value);
        const char *line = after;
        for (size_t other, size; value && *line; line += size) {
            size = look_at_line(line, &other);
            if (other == value && strncmp(line, before, value) == 0 &&
                strncmp(line, before, length) != 0)
                return true;
        }
    }
    return false;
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
