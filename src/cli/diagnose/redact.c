/* redact.c - hides secrets in text of any syntax. If in doubt, it hides too much. */
#include "cli/diagnose/redact.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/secret.h"

#define BLANKS " \t"

static size_t word_length(const char *text)
{
    size_t length = 0;
    while (isalnum((unsigned char)text[length]) || text[length] == '_' || text[length] == '-')
        length++;
    return length;
}

static bool is_one_of(const char *word, const char *const *list)
{
    while (*list && strcasecmp(word, *list) != 0)
        list++;
    return *list != NULL;
}
#define IS(word, ...) is_one_of(word, (const char *const[]){__VA_ARGS__, NULL})

/* A password before the host, or the path of a web address, which authenticates to a webhook. */
static const char *in_url(const char *scheme, const char *host)
{
    const char *at = memchr(host, '@', strcspn(host, BLANKS));
    const char *colon = at ? memchr(host, ':', (size_t)(at - host)) : NULL;
    const char *path = host + strcspn(host, "/?" BLANKS);
    if (colon && colon < path)
        return colon + 1;
    if (!IS(scheme, "http", "https"))
        return NULL;
    if (at && at < path)
        return host;
    return (*path == '/' || *path == '?') && isgraph((unsigned char)path[1]) ? path + 1 : NULL;
}

/* name=x, "name": "x", --name x, and SQL's NAME 'x', NAME E'x', NAME $$x$$ and NAME('x'). */
static const char *after_name(const char *name, const char *rest)
{
    const char *next = rest + strspn(rest, BLANKS), *value = rest + strspn(rest, BLANKS "=:");
    size_t digits = strspn(value, "0123456789");
    if (IS(name, "token") && (!*value || (digits && word_length(value) <= 7)))
        return NULL; /* Corosync's token and its timeout */
    if (word_length(next) == 3 && strncasecmp(next, "for", 3) == 0)
        return strchr(next, '='); /* SET PASSWORD FOR user = ... */
    if (!*next)
        return IS(name, "password") ? next : NULL;
    return name[0] == '-' || strchr("=:'\"\\$(", *next) || next[1] == '\'' || next[1] == '&' ? value
                                                                                             : NULL;
}

const char *hf_redact_find(const char *line)
{
    bool short_option = false; /* the command takes a password with -p */
    for (size_t length = 0; *line; line += length ? length : 1) {
        char word[128];
        length = word_length(line);
        if (!length)
            continue;
        (void)snprintf(word, sizeof(word), "%.*s", (int)length, line);
        const char *rest = line + length, *next = rest + strspn(rest, BLANKS), *found = NULL;
        short_option |= IS(word, "sshpass", "mysql", "mysqldump", "mysqladmin", "mysqlbinlog",
                           "mysqlpump", "mysqlsh", "mariadb", "mariadb-dump", "mariadb-backup",
                           "mariabackup", "sqlcmd", "ipmitool") ||
                        strncmp(word, "fence_", 6) == 0;
        if (strncmp(rest, "://", 3) == 0)
            found = in_url(word, rest + 3);
        else if (IS(word, "identified", "bearer") || (IS(word, "scram-sha-256") && *rest == '$'))
            found = next;
        else if (IS(word, "temporary") && strncmp(next, "password", 8) == 0)
            found = strchr(next, ':'); /* MySQL logs root's first password */
        else if (short_option && strncasecmp(word, "-p", 2) == 0)
            found = line + 2;
        else if (IS(word, "-u", "--user"))
            found = memchr(next, ':', strcspn(next, BLANKS));
        else if (hf_is_secret(word, "x") || IS(word, "routing_key"))
            found = after_name(word, rest);
        if (found)
            return found;
    }
    return NULL;
}

/* Marks all matches first, because one secret can overlap another. */
static void add_without_known(json_t *known, const char *line, size_t length, struct hf_strbuf *out)
{
    bool *hidden = calloc(strlen(line) + 1, sizeof(*hidden));
    if (!hidden) {
        out->failed = true;
        return;
    }
    for (void *each = json_object_iter(known); each; each = json_object_iter_next(known, each)) {
        const char *secret = json_object_iter_key(each);
        for (const char *at = strstr(line, secret); at; at = strstr(at + 1, secret))
            memset(hidden + (at - line), true, strlen(secret));
    }
    for (size_t k = 0; k < length; k++) {
        if (!hidden[k])
            hf_strbuf_add_bytes(out, line + k, 1);
        else if (k == 0 || !hidden[k - 1])
            hf_strbuf_add(out, HF_SECRET_HIDDEN);
    }
    free(hidden);
}

/* Whether a statement ends just before its secret, as in "... IDENTIFIED BY". */
static bool continues(const char *secret)
{
    if (strncasecmp(secret, "by", 2) == 0)
        secret += 2;
    return !secret[strspn(secret, BLANKS)];
}

static bool is_hidden(const char *value)
{
    return IS(value, "", HF_SECRET_HIDDEN, HF_SECRET_HIDDEN "\"", "\"" HF_SECRET_HIDDEN "\"");
}

void hf_redact_text(json_t *known, const char *text, struct hf_strbuf *out)
{
    char *copy = strdup(text), *rest = copy;
    bool in_key = false, continued = false;
    out->failed |= !copy;
    for (const char *line = NULL; (line = strsep(&rest, "\n")) != NULL;) {
        const char *secret = hf_redact_find(line),
                   *quote = continued ? strpbrk(line, "'\"$") : NULL;
        continued = secret && continues(secret);
        in_key |= strstr(line, "PRIVATE KEY-----") != NULL;
        if (quote && (!secret || quote < secret))
            secret = quote;
        if (in_key)
            secret = line;
        in_key &= !strstr(line, "-----END");
        add_without_known(known, line, secret ? (size_t)(secret - line) : strlen(line), out);
        if (secret)
            hf_strbuf_add(out, is_hidden(secret) ? secret : HF_SECRET_HIDDEN);
        hf_strbuf_add(out, rest ? "\n" : "");
    }
    free(copy);
}

void hf_redact_json(json_t *known, const char *key, json_t *value)
{
    for (void *each = json_object_iter(value); each; each = json_object_iter_next(value, each))
        hf_redact_json(known, json_object_iter_key(each), json_object_iter_value(each));
    for (size_t k = 0; k < json_array_size(value); k++)
        hf_redact_json(known, key, json_array_get(value, k));
    if (!json_string_length(value))
        return;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_redact_text(known, json_string_value(value), &text);
    if (hf_is_secret(key, "x") || json_string_set(value, text.data) != 0)
        (void)json_string_set(value, HF_SECRET_HIDDEN);
}
