/* settings.c - reads guard.yaml. Every slip is told with its line; nothing is guessed. */
#include "guard/settings.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/match.h"
#include "base/name.h"
#include "config/errors.h"
#include "config/settings_file.h"

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define SERVICE ".service"
#define WEB_PORT 5412u
#define HOUR_MS 3600000

static void read_path(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *value,
                      void *entity)
{
    struct hf_guard_settings *s = entity;
    hf_settings_text(r, key, value, entity);
    *(hf_kind_field(key, s) == s->token_file ? &s->token_line : &s->certificates_line) =
        value->line;
}

/* Returns the length of a list. A single value counts as a list of one. */
static unsigned count_of(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *list)
{
    struct hf_yaml_one one;
    list = hf_read_list(r, list, key->max, &one);
    if (list && !list->count && key->required)
        hf_fault(r, list, "%s is empty; specify %s", key->name, key->doc);
    return list ? list->count : 0;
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

static void take_nodes(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *list,
                       void *entity)
{
    struct hf_guard_settings *s = entity;
    s->node_count = count_of(r, key, list);
    s->nodes_line = list->key->line;
    for (unsigned n = 0; n < s->node_count; n++) {
        const struct hf_yaml *one = hf_yaml_nth(list, n);
        if (!node_of(one->text, s->nodes[n]))
            hf_fault(r, one,
                     "invalid node '%.64s'; expected HOST or HOST:PORT (the default port is %u)",
                     one->text, WEB_PORT);
        for (unsigned before = 0; before < n; before++)
            if (s->nodes[n][0] && strcmp(s->nodes[before], s->nodes[n]) == 0)
                hf_fault(r, one, "%s is listed twice; remove one", s->nodes[n]);
    }
}

static bool ends_with(const char *text, const char *end)
{
    size_t length = strlen(text), tail = strlen(end);
    return length >= tail && strcmp(text + length - tail, end) == 0;
}

/* As systemctl takes it: ".service" may be left out. */
static bool unit_of(struct hf_reader *r, const struct hf_yaml *name, char ret[HF_GUARD_TEXT_MAX])
{
    static const char *const other_types[] = {"socket", "target", "slice",     "scope",
                                              "timer",  "mount",  "automount", "swap",
                                              "path",   "device", NULL};
    const char *text = name->text, *dot = strrchr(text, '.');
    int length =
        snprintf(ret, HF_GUARD_TEXT_MAX, "%s%s", text, ends_with(text, SERVICE) ? "" : SERVICE);
    if (length >= (int)HF_GUARD_TEXT_MAX || strchr(".@", ret[0]) ||
        strspn(text, LETTERS ":-_.\\@") != strlen(text))
        hf_fault(r, name, "invalid unit name '%.64s'; patterns are not supported", text);
    else if (dot && hf_word_in(strcmp, dot + 1, other_types))
        hf_fault(r, name, "%s is not a service unit; list each service separately", text);
    else if (ends_with(ret, "@" SERVICE))
        hf_fault(r, name, "%s is a template unit; list each of its instances separately", text);
    else if (strcmp(ret, "holdfast-guard" SERVICE) == 0)
        hf_fault(r, name, "holdfast-guard cannot pause or restart itself; remove it from 'units'");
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

static void take_command(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *list,
                         void *entity)
{
    json_t *words = json_array();
    bool good = list->type == HF_YAML_LIST && list->first && list->first->text[0] == '/';
    for (const struct hf_yaml *one = list->first; one; one = one->next)
        good &= one->type == HF_YAML_SCALAR &&
                json_array_append_new(words, json_string(one->text)) == 0;
    if (!good)
        hf_fault(r, list,
                 "%s: expected a list of an absolute program path and its arguments, such as "
                 "[/usr/bin/appctl, %s]; no shell is used",
                 list->key->text, list->key->text);
    *(json_t **)hf_kind_field(key, entity) = words;
}

static void take_needs(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *list,
                       void *entity)
{
    struct hf_guard_rule *rule = entity;
    struct hf_error error;
    rule->need_count = count_of(r, key, list);
    for (unsigned n = 0; n < rule->need_count; n++) {
        const struct hf_yaml *one = hf_yaml_nth(list, n);
        if (hf_name_check("needs", one->text, sizeof(rule->needs[n]), &error) < 0)
            hf_fault(r, one, "%s", error.text);
        else if (hf_read_scalar(r, one))
            (void)hf_kind_copy(r, one, one->text, rule->needs[n], sizeof(rule->needs[n]));
    }
}

static void take_after(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *list,
                       void *entity)
{
    struct hf_guard_settings *s = r->settings;
    unsigned u = (unsigned)((struct hf_guard_rule *)entity - s->rules);
    uint64_t order[HF_GUARD_UNITS_MAX] = {0};
    char unit[HF_GUARD_TEXT_MAX];
    for (unsigned v = 0; v < s->count; v++)
        (void)hf_guard_order_add(order, s->count, v, s->rules[v].after);
    for (unsigned n = 0, count = count_of(r, key, list); n < count; n++) {
        const struct hf_yaml *one = hf_yaml_nth(list, n);
        if (!unit_of(r, one, unit))
            continue;
        unsigned before = find_rule(s, unit);
        if (before == s->count)
            hf_fault(r, one, "after: %s is not listed under 'units'", unit);
        else if (!hf_guard_order_add(order, s->count, u, hf_guard_bit(before)))
            hf_fault(r, one, "after: %s creates a circular dependency; remove one 'after'", unit);
        else
            s->rules[u].after |= hf_guard_bit(before);
    }
}

#define RULE(field) HF_FIELD(hf_guard_rule, field)

static const char *const actions[] = {"recycle", "pause", NULL};
static const struct hf_key rule_keys[] = {
    {"needs", .read = take_needs, .max = HF_GUARD_NEEDS_MAX, .required = true, .example = "main",
     .doc = "the instances that the service depends on"},
    {"rule", HF_KIND_CHOICE, RULE(pauses), .choices = actions, .required = true, .example = "pause",
     .doc = "pause or recycle"},
    {"after", .read = take_after, .max = HF_GUARD_UNITS_MAX},
    {"pause", RULE(pause), .read = take_command},
    {"resume", RULE(resume), .read = take_command},
    {"user", RULE(user), .read = hf_settings_text},
    {"timeout", HF_KIND_DURATION, RULE(timeout_ms), .min = 1000, .max = HOUR_MS, .example = "60s"},
    {0},
};

static void take_rule(struct hf_reader *r, const struct hf_yaml *map, struct hf_guard_rule *rule)
{
    rule->pauses = true;
    rule->timeout_ms = HF_GUARD_TIMEOUT_MS;
    hf_reader_enter(r, "unit", rule->unit);
    hf_read_map(r, rule_keys, map, rule);
    if (!rule->pause != !rule->resume)
        hf_fault(r, map->key, "set both 'pause' and 'resume', or neither");
    else if (rule->pause && !rule->pauses)
        hf_fault(r, map->key, "'pause' and 'resume' require 'rule: pause'");
    if (rule->user[0] && !rule->pause)
        hf_fault(r, hf_yaml_get(map, "user"),
                 "'user' applies only to the 'pause' and 'resume' commands, which are not set");
    hf_reader_enter(r, "", "");
}

static void take_units(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *map,
                       void *entity)
{
    struct hf_guard_settings *s = entity;
    if (map->type != HF_YAML_MAP || !map->count || map->count > HF_GUARD_UNITS_MAX) {
        hf_fault(r, map, "units: expected 1 to %u entries, such as %s", HF_GUARD_UNITS_MAX,
                 key->example);
        return;
    }
    for (const struct hf_yaml *one = map->first; one; one = one->next, s->count++) {
        struct hf_guard_rule *rule = &s->rules[s->count];
        rule->line = one->key->line;
        if (unit_of(r, one->key, rule->unit) && find_rule(s, rule->unit) < s->count)
            hf_fault(r, one->key, "%s is listed twice; put all its instances in one 'needs'",
                     rule->unit);
    }
    unsigned u = 0;
    for (const struct hf_yaml *one = map->first; one; one = one->next)
        take_rule(r, one, &s->rules[u++]);
}

/* PORT, IP:PORT or [IP]:PORT. */
static bool listener_of(const char *text, char ret[static HF_GUARD_TEXT_MAX])
{
    char whole[HF_GUARD_TEXT_MAX];
    struct in_addr four;
    (void)snprintf(whole, sizeof(whole), "%s%.200s", strchr(text, ':') ? "" : "127.0.0.1:", text);
    if (!node_of(whole, ret) || strcmp(whole, ret) != 0)
        return false;
    whole[strcspn(whole, ":")] = '\0';
    return whole[0] == '[' || inet_pton(AF_INET, whole, &four) == 1;
}

static void take_listener(struct hf_reader *r, const struct hf_key *key,
                          const struct hf_yaml *value, void *entity)
{
    const struct hf_guard_settings *s = r->settings;
    char listener[HF_GUARD_TEXT_MAX];
    if (!listener_of(value->text, listener)) {
        hf_fault(r, value, "%s: expected PORT or IP:PORT, such as 5432 or 127.0.0.1:5432",
                 key->name);
        return;
    }
    for (unsigned n = 0; n < s->route_count; n++)
        if (strcmp(s->routes[n].write, listener) == 0 || strcmp(s->routes[n].read, listener) == 0)
            hf_fault(r, value, "%s is used twice; choose another port", listener);
    memcpy(hf_kind_field(key, entity), listener, sizeof(listener));
}

static const struct hf_key route_keys[] = {
    {"write", HF_FIELD(hf_guard_route, write), .read = take_listener, .required = true,
     .example = "5432", .doc = "the local port that leads to the primary"},
    {"read", HF_FIELD(hf_guard_route, read), .read = take_listener},
    {0},
};

static void take_routes(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *map,
                        void *entity)
{
    struct hf_guard_settings *s = entity;
    struct hf_error error;
    if (map->type != HF_YAML_MAP || !map->count || map->count > HF_GUARD_ROUTES_MAX) {
        hf_fault(r, map, "routes: expected 1 to %u entries, such as %s", HF_GUARD_ROUTES_MAX,
                 key->example);
        return;
    }
    for (const struct hf_yaml *one = map->first; one; one = one->next) {
        struct hf_guard_route *route = &s->routes[s->route_count++];
        route->line = one->key->line;
        if (hf_name_check("routes", one->key->text, sizeof(route->instance), &error) < 0)
            hf_fault(r, one->key, "%s", error.text);
        else
            (void)hf_kind_copy(r, one->key, one->key->text, route->instance,
                               sizeof(route->instance));
        for (const struct hf_guard_route *before = s->routes; before < route; before++)
            if (strcmp(before->instance, one->key->text) == 0)
                hf_fault(r, one->key, "%s is listed twice; remove one", before->instance);
        hf_reader_enter(r, "route", route->instance);
        hf_read_map(r, route_keys, one, route);
        hf_reader_enter(r, "", "");
    }
}

#define FIELD(field) HF_FIELD(hf_guard_settings, field)

static const struct hf_key keys[] = {
    {"cluster", FIELD(cluster), .read = hf_settings_text, .required = true, .example = "prod",
     .doc = "the cluster name from cluster.yaml"},
    {"nodes", .read = take_nodes, .max = HF_GUARD_NODES_MAX, .required = true,
     .example = "[db1, db2]", .doc = "the nodes that run holdfast-web"},
    {"certificates", HF_KIND_PATH, FIELD(certificates), .read = read_path, .required = true,
     .example = "/etc/holdfast-guard/nodes.pem",
     .doc = "a PEM file with the nodes' certificates or their CA certificate"},
    {"token_file", HF_KIND_PATH, FIELD(token_file), .read = read_path, .required = true,
     .example = "/etc/holdfast-guard/token",
     .doc = "a file with the output of `holdfast web token --role view`"},
    {"spread", HF_KIND_DURATION, FIELD(spread_ms), .max = HOUR_MS, .example = "5s"},
    {"lost_after", HF_KIND_DURATION, FIELD(lost_after_ms), .min = 1000, .max = HOUR_MS,
     .example = "60s"},
    {"units", .read = take_units, .example = "{app: {needs: main, rule: pause}}",
     .doc = "the services that depend on an instance"},
    {"routes", .read = take_routes, .example = "{main: {write: 5432, read: 5433}}"},
    {0},
};
static const struct hf_settings_schema schema = {.keys = keys};

static struct hf_guard_settings *with_defaults(struct hf_guard_settings *settings)
{
    settings->spread_ms = 5000;
    settings->lost_after_ms = 60000;
    return settings;
}

static bool has_work(const char *name, const struct hf_guard_settings *settings,
                     struct hf_config_errors *errors)
{
    if (!settings->count && !settings->route_count)
        hf_errors_add(errors, name, 1, 1, "units is missing; specify 'units', 'routes' or both");
    return settings->count || settings->route_count;
}

bool hf_guard_settings_parse(const char *name, const char *text, size_t length,
                             struct hf_guard_settings *ret, struct hf_config_errors *errors)
{
    return hf_settings_parse(name, text, length, &schema, with_defaults(ret), errors) &&
           has_work(name, ret, errors);
}

bool hf_guard_settings_read(const char *path, struct hf_guard_settings *ret,
                            struct hf_config_errors *errors)
{
    int r = hf_settings_read(path, &schema, with_defaults(ret), errors);
    if (r < 0)
        hf_errors_add(errors, path, 1, 1,
                      "cannot read the file: %s. See man holdfast-guard for an example",
                      strerror(-r));
    return r == 0 && has_work(path, ret, errors);
}

void hf_guard_settings_release(struct hf_guard_settings *settings)
{
    for (unsigned u = 0; u < settings->count; u++) {
        json_decref(settings->rules[u].pause);
        json_decref(settings->rules[u].resume);
    }
    settings->count = settings->route_count = 0;
}
