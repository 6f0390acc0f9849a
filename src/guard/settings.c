/* settings.c - reads guard.yaml. Every slip is told with its line; nothing is guessed. */
#include "guard/settings.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/encoding.h"
#include "base/file.h"
#include "base/name.h"
#include "config/duration.h"
#include "config/errors.h"
#include "config/yaml.h"

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define SERVICE ".service"
#define WEB_PORT 5412u
#define HOUR_MS 3600000

struct reader {
    const char *name;
    struct hf_config_errors *errors;
    struct hf_guard_settings *into;
};

#define SLIP(r, at, ...)                                                                           \
    hf_errors_add((r)->errors, (r)->name, (at)->line, (at)->column, __VA_ARGS__)

/* keys: with ", " between them. */
static bool is_among(const char *keys, const char *key)
{
    for (; *keys; keys += strspn(keys, ", ")) {
        size_t length = strcspn(keys, ",");
        if (length == strlen(key) && strncmp(keys, key, length) == 0)
            return true;
        keys += length;
    }
    return false;
}

static bool is_map_of(struct reader *r, const struct hf_yaml *map, const char *keys)
{
    if (map->type != HF_YAML_MAP) {
        SLIP(r, map, "expected a mapping; valid keys are %s", keys);
        return false;
    }
    for (const struct hf_yaml *one = map->first; one; one = one->next) {
        if (!is_among(keys, one->key->text))
            SLIP(r, one->key, "unknown key '%.64s'; valid keys are %s", one->key->text, keys);
        else if (hf_yaml_get(map, one->key->text) != one)
            SLIP(r, one->key, "'%s' is set twice; remove one", one->key->text);
    }
    return true;
}

static const struct hf_yaml *required(struct reader *r, const struct hf_yaml *map, const char *key,
                                      const char *what)
{
    const struct hf_yaml *value = hf_yaml_get(map, key);
    if (value && !hf_yaml_is_null(value) && (value->type == HF_YAML_SCALAR || value->count > 0))
        return value;
    SLIP(r,
         value      ? value->key
         : map->key ? map->key
                    : map,
         "'%s' is missing; specify %s", key, what);
    return NULL;
}

static bool take_text(struct reader *r, const struct hf_yaml *value, char *ret, size_t size)
{
    if (!value)
        return false;
    if (value->type != HF_YAML_SCALAR || hf_yaml_is_null(value) || !value->text[0] ||
        strlen(value->text) >= size) {
        SLIP(r, value, "expected a string of at most %zu characters", size - 1);
        return false;
    }
    memcpy(ret, value->text, strlen(value->text) + 1);
    return true;
}

static unsigned take_path(struct reader *r, const struct hf_yaml *value, char ret[static PATH_MAX])
{
    if (take_text(r, value, ret, PATH_MAX) && ret[0] != '/')
        SLIP(r, value, "expected an absolute path");
    return value ? value->line : 0;
}

static int64_t time_of(struct reader *r, const struct hf_yaml *value, int64_t usual_ms,
                       unsigned least_s)
{
    uint64_t ms = 0;
    if (!value)
        return usual_ms;
    if (!hf_duration_parse(value->text, &ms) || ms < least_s * 1000u || ms > HOUR_MS)
        SLIP(r, value, "%s: expected a duration from %us to 1h with a unit, such as %us",
             value->key->text, least_s, (unsigned)(usual_ms / 1000));
    return (int64_t)ms;
}

/* Of a list, or of one value that stands for it. */
static unsigned count_of(struct reader *r, const struct hf_yaml *list, unsigned most)
{
    unsigned count = !list ? 0 : list->type == HF_YAML_LIST ? list->count : 1;
    if (list && (list->type == HF_YAML_MAP || hf_yaml_is_null(list) || count > most)) {
        SLIP(r, list, "%s: expected a list of at most %u items, such as [a, b]", list->key->text,
             most);
        return 0;
    }
    return count;
}

/* host, host:port, an IPv6 address, or that in brackets, with a port or without. */
static bool node_of(const char *text, char ret[static HF_GUARD_TEXT_MAX])
{
    struct in6_addr six;
    char inner[64];
    if (inet_pton(AF_INET6, text, &six) == 1) {
        (void)snprintf(ret, HF_GUARD_TEXT_MAX, "[%.64s]:%u", text, WEB_PORT);
        return true;
    }
    size_t length = text[0] == '[' ? strcspn(text, "]") + 1 : strspn(text, LETTERS "._-");
    if (length == 0 || length > strlen(text))
        return false;
    if (text[0] == '[') {
        (void)snprintf(inner, sizeof(inner), "%.*s", (int)length - 2, text + 1);
        if (inet_pton(AF_INET6, inner, &six) != 1)
            return false;
    }
    const char *rest = text + length;
    if (*rest && (*rest != ':' || strspn(rest + 1, "0123456789") != strlen(rest + 1)))
        return false;
    unsigned long port = *rest ? strtoul(rest + 1, NULL, 10) : WEB_PORT;
    return port > 0 && port <= UINT16_MAX &&
           snprintf(ret, HF_GUARD_TEXT_MAX, "%.*s:%lu", (int)length, text, port) <
               (int)HF_GUARD_TEXT_MAX;
}

static void take_nodes(struct reader *r, const struct hf_yaml *list)
{
    struct hf_guard_settings *s = r->into;
    s->node_count = count_of(r, list, HF_GUARD_NODES_MAX);
    s->nodes_line = list ? list->key->line : 0;
    for (unsigned n = 0; n < s->node_count; n++) {
        const struct hf_yaml *one = hf_yaml_nth(list, n);
        if (!node_of(one->text, s->nodes[n]))
            SLIP(r, one,
                 "invalid node '%.64s'; expected HOST or HOST:PORT (the default port is %u)",
                 one->text, WEB_PORT);
        for (unsigned before = 0; before < n; before++)
            if (s->nodes[n][0] && strcmp(s->nodes[before], s->nodes[n]) == 0)
                SLIP(r, one, "%s is listed twice; remove one", s->nodes[n]);
    }
}

static bool ends_with(const char *text, const char *end)
{
    size_t length = strlen(text), tail = strlen(end);
    return length >= tail && strcmp(text + length - tail, end) == 0;
}

/* As systemctl takes it: ".service" may be left out. */
static bool unit_of(struct reader *r, const struct hf_yaml *name, char ret[HF_GUARD_TEXT_MAX])
{
    const char *text = name->text, *dot = strrchr(text, '.');
    int length =
        snprintf(ret, HF_GUARD_TEXT_MAX, "%s%s", text, ends_with(text, SERVICE) ? "" : SERVICE);
    if (length >= (int)HF_GUARD_TEXT_MAX || strchr(".@", ret[0]) ||
        strspn(text, LETTERS ":-_.\\@") != strlen(text))
        SLIP(r, name, "invalid unit name '%.64s'; patterns are not supported", text);
    else if (dot && is_among("socket, target, slice, scope, timer, mount, automount, swap, path, "
                             "device",
                             dot + 1))
        SLIP(r, name, "%s is not a service unit; list each service separately", text);
    else if (ends_with(ret, "@" SERVICE))
        SLIP(r, name, "%s is a template unit; list each of its instances separately", text);
    else if (strcmp(ret, "holdfast-guard" SERVICE) == 0)
        SLIP(r, name, "holdfast-guard cannot pause or restart itself; remove it from 'units'");
    else
        return true;
    return false;
}

static unsigned find_rule(const struct hf_guard_settings *s, const char *unit)
{
    unsigned u = 0;
    while (u < s->count && strcmp(s->rules[u].unit, unit) != 0)
        u++;
    return u;
}

static json_t *command_of(struct reader *r, const struct hf_yaml *list)
{
    if (!list)
        return NULL;
    json_t *words = json_array();
    bool good = list->type == HF_YAML_LIST && list->first && list->first->text[0] == '/';
    for (const struct hf_yaml *one = list->first; one; one = one->next)
        good &= one->type == HF_YAML_SCALAR &&
                json_array_append_new(words, json_string(one->text)) == 0;
    if (!good)
        SLIP(r, list,
             "%s: expected a list of an absolute program path and its arguments, such as "
             "[/usr/bin/appctl, %s]; no shell is used",
             list->key->text, list->key->text);
    return words;
}

static void take_commands(struct reader *r, const struct hf_yaml *map, struct hf_guard_rule *rule)
{
    const struct hf_yaml *user = hf_yaml_get(map, "user");
    rule->pause = command_of(r, hf_yaml_get(map, "pause"));
    rule->resume = command_of(r, hf_yaml_get(map, "resume"));
    if (!rule->pause != !rule->resume)
        SLIP(r, map->key, "%s: set both 'pause' and 'resume', or neither", rule->unit);
    else if (rule->pause && !rule->pauses)
        SLIP(r, map->key, "%s: 'pause' and 'resume' require 'rule: pause'", rule->unit);
    if (take_text(r, user, rule->user, sizeof(rule->user)) && !rule->pause)
        SLIP(r, user,
             "'user' applies only to the 'pause' and 'resume' commands, which are not set");
}

static void take_needs(struct reader *r, const struct hf_yaml *list, struct hf_guard_rule *rule)
{
    struct hf_error error;
    rule->need_count = count_of(r, list, HF_GUARD_NEEDS_MAX);
    for (unsigned n = 0; n < rule->need_count; n++) {
        const struct hf_yaml *one = hf_yaml_nth(list, n);
        if (take_text(r, one, rule->needs[n], sizeof(rule->needs[n])) &&
            hf_name_check("needs", one->text, sizeof(rule->needs[n]), &error) < 0)
            SLIP(r, one, "%s", error.text);
    }
}

static void take_after(struct reader *r, const struct hf_yaml *list, unsigned u)
{
    struct hf_guard_settings *s = r->into;
    uint64_t order[HF_GUARD_UNITS_MAX] = {0};
    char unit[HF_GUARD_TEXT_MAX];
    for (unsigned v = 0; v < s->count; v++)
        (void)hf_guard_order_add(order, s->count, v, s->rules[v].after);
    for (unsigned n = 0, count = count_of(r, list, HF_GUARD_UNITS_MAX); n < count; n++) {
        const struct hf_yaml *one = hf_yaml_nth(list, n);
        if (!unit_of(r, one, unit))
            continue;
        unsigned before = find_rule(s, unit);
        if (before == s->count)
            SLIP(r, one, "after: %s is not listed under 'units'", unit);
        else if (!hf_guard_order_add(order, s->count, u, hf_guard_bit(before)))
            SLIP(r, one, "after: %s creates a circular dependency; remove one 'after'", unit);
        else
            s->rules[u].after |= hf_guard_bit(before);
    }
}

static void take_rule(struct reader *r, const struct hf_yaml *map, unsigned u)
{
    struct hf_guard_rule *rule = &r->into->rules[u];
    if (!is_map_of(r, map, "needs, rule, after, pause, resume, user, timeout"))
        return;
    take_needs(r, required(r, map, "needs", "the instances that the service depends on"), rule);
    const struct hf_yaml *word = required(r, map, "rule", "pause or recycle");
    rule->pauses = !word || strcmp(word->text, "recycle") != 0;
    if (word && rule->pauses && strcmp(word->text, "pause") != 0)
        SLIP(r, word, "unknown rule '%.64s'; expected pause or recycle", word->text);
    take_commands(r, map, rule);
    take_after(r, hf_yaml_get(map, "after"), u);
    rule->timeout_ms = time_of(r, hf_yaml_get(map, "timeout"), HF_GUARD_TIMEOUT_MS, 1);
}

static void take_units(struct reader *r, const struct hf_yaml *map)
{
    struct hf_guard_settings *s = r->into;
    if (!map)
        return;
    if (map->type != HF_YAML_MAP || map->count > HF_GUARD_UNITS_MAX) {
        SLIP(r, map,
             "units: expected at most %u entries of the form NAME: {needs: INSTANCE, rule: pause}",
             HF_GUARD_UNITS_MAX);
        return;
    }
    for (const struct hf_yaml *one = map->first; one; one = one->next, s->count++) {
        struct hf_guard_rule *rule = &s->rules[s->count];
        rule->line = one->key->line;
        if (unit_of(r, one->key, rule->unit) && find_rule(s, rule->unit) < s->count)
            SLIP(r, one->key, "%s is listed twice; put all its instances in one 'needs'",
                 rule->unit);
    }
    unsigned u = 0;
    for (const struct hf_yaml *one = map->first; one; one = one->next)
        take_rule(r, one, u++);
}

static void take_all(struct reader *r, const struct hf_yaml *top)
{
    struct hf_guard_settings *s = r->into;
    if (!is_map_of(r, top, "cluster, nodes, certificates, token_file, spread, lost_after, units"))
        return;
    (void)take_text(r, required(r, top, "cluster", "the cluster name from cluster.yaml"),
                    s->cluster, sizeof(s->cluster));
    take_nodes(r, required(r, top, "nodes", "the nodes that run holdfast-web"));
    s->certificates_line =
        take_path(r,
                  required(r, top, "certificates",
                           "a PEM file with the nodes' certificates or their CA certificate"),
                  s->certificates);
    s->token_line =
        take_path(r,
                  required(r, top, "token_file",
                           "a file with the output of `holdfast web token --role view`"),
                  s->token_file);
    s->spread_ms = time_of(r, hf_yaml_get(top, "spread"), 5000, 0);
    s->lost_after_ms = time_of(r, hf_yaml_get(top, "lost_after"), 60000, 1);
    take_units(r, required(r, top, "units", "the services that depend on an instance"));
}

bool hf_guard_settings_parse(const char *name, const char *text, size_t length,
                             struct hf_guard_settings *ret, struct hf_config_errors *errors)
{
    struct hf_yaml_document *document = NULL;
    if (hf_yaml_load(name, text, length, errors, &document) == 0 && hf_yaml_root(document))
        take_all(&(struct reader){name, errors, ret}, hf_yaml_root(document));
    else if (!hf_errors_any(errors))
        hf_errors_add(errors, name, 1, 1,
                      "the file contains no configuration; see man holdfast-guard");
    hf_yaml_free(document);
    return !hf_errors_any(errors);
}

bool hf_guard_settings_read(const char *path, struct hf_guard_settings *ret,
                            struct hf_config_errors *errors)
{
    size_t room = HF_CONFIG_BYTES_MAX + 2; /* one that is too long is seen to be */
    char *text = malloc(room);
    HF_ASSERT(text);
    int r = hf_file_text(path, text, room);
    size_t length = r < 0 ? 0 : (size_t)r;
    r = r < 0 ? r : hf_encoding_to_utf8(&text, &length);
    if (r < 0)
        hf_errors_add(errors, path, 1, 1,
                      "cannot read the file: %s. See man holdfast-guard for an example",
                      strerror(-r));
    bool good = r >= 0 && hf_guard_settings_parse(path, text, length, ret, errors);
    free(text);
    return good;
}

void hf_guard_settings_release(struct hf_guard_settings *settings)
{
    for (unsigned u = 0; u < settings->count; u++) {
        json_decref(settings->rules[u].pause);
        json_decref(settings->rules[u].resume);
    }
    settings->count = 0;
}
