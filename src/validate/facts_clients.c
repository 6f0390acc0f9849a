/*
 * facts_clients.c - clients of instances on this node, and how they come back after a takeover:
 * PgBouncer, and services of systemd. Their settings hold passwords: of those only the name of the
 * instance that they mention is told.
 */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/json.h"
#include "validate/facts_impl.h"

#define POOLERS "/etc/pgbouncer"
#define LOGIN_RETRY_MS 15000 /* PgBouncer's default */
#define INCLUDES_MAX 10u     /* deep, as PgBouncer allows */

static bool continues_name(char c)
{
    return isalnum((unsigned char)c) || c == '-' || c == '_';
}

/* As a whole: 10.0.0.1 is not in 10.0.0.12, nor db.example in db.example.org. */
static bool mentions(const char *text, const char *name)
{
    size_t length = strlen(name);
    for (const char *at = text; length && (at = strcasestr(at, name)) != NULL; at++) {
        bool begins = at == text || (!continues_name(at[-1]) && at[-1] != '.');
        if (begins && !continues_name(at[length + (at[length] == '.')]))
            return true;
    }
    return false;
}

static bool points_at(const char *text, const struct hf_instance_spec *instance)
{
    return instance->name[0] &&
           (mentions(text, instance->address) || mentions(text, instance->network_name));
}

/* ---- PgBouncer ---- */

struct pooler {
    const struct hf_facts_source *source;
    const struct hf_spec *spec;
    json_t *list;
    char section[32];
    bool whole; /* it has [pgbouncer]: no mere part of another file */
    const char *instance;
    json_int_t retry_ms;
    char retry_file[HF_FACTS_LINE]; /* where the setting that counts stands, or would */
};

/* A host may be written without the domain that the resolver adds. */
static bool is_host(const char *connection, const struct hf_instance_spec *instance)
{
    char host[HF_FACTS_LINE];
    (void)snprintf(host, sizeof(host), "host=%.*s", (int)strcspn(instance->network_name, "."),
                   instance->network_name);
    return points_at(connection, instance) ||
           (instance->name[0] && instance->network_name[0] && mentions(connection, host));
}

static void take_setting(struct pooler *pooler, const char *path, const char *line)
{
    static const char retry[] = "server_login_retry";
    const char *value = strchr(line, '=');
    if (!value)
        return;
    if (strcmp(pooler->section, "pgbouncer") == 0 && strcspn(line, " \t=") == strlen(retry) &&
        strncmp(line, retry, strlen(retry)) == 0) {
        double seconds = strtod(value + 1, NULL);
        pooler->retry_ms = seconds >= 0 && seconds < 1e9 ? (json_int_t)(seconds * 1000) : 0;
        (void)snprintf(pooler->retry_file, sizeof(pooler->retry_file), "%s", path);
    }
    for (unsigned i = 0; strcmp(pooler->section, "databases") == 0 && i < HF_INSTANCES_MAX; i++)
        if (!pooler->instance && is_host(value + 1, &pooler->spec->instances[i]))
            pooler->instance = pooler->spec->instances[i].name;
}

static bool read_ini(struct pooler *pooler, const char *path, unsigned depth)
{
    char line[HF_FACTS_LINE], other[HF_FACTS_LINE + sizeof(POOLERS)];
    char *text = depth < INCLUDES_MAX ? hf_facts_text(pooler->source, path) : NULL;
    bool read = text != NULL;
    for (const char *at = text; read && hf_facts_next(&at, line, sizeof(line));) {
        if (line[0] == '[') {
            (void)snprintf(pooler->section, sizeof(pooler->section), "%.*s",
                           (int)strcspn(line + 1, "]"), line + 1);
            pooler->whole |= strcmp(pooler->section, "pgbouncer") == 0;
        } else if (strncmp(line, "%include", 8) == 0) {
            const char *name = line + 8 + strspn(line + 8, " \t");
            (void)snprintf(other, sizeof(other), "%s%s", name[0] == '/' ? "" : POOLERS "/", name);
            read = read_ini(pooler, other, depth + 1);
        } else if (line[0] != ';' && line[0] != '#')
            take_setting(pooler, path, line);
    }
    free(text);
    return read;
}

static void one_ini(void *user, const char *name)
{
    const struct pooler *all = user;
    struct pooler one = {.source = all->source, .spec = all->spec, .retry_ms = LOGIN_RETRY_MS};
    char path[HF_FACTS_LINE];
    const char *ending = strrchr(name, '.');
    if (!ending || strcmp(ending, ".ini") != 0)
        return;
    (void)snprintf(path, sizeof(path), POOLERS "/%s", name);
    (void)snprintf(one.retry_file, sizeof(one.retry_file), "%s", path);
    if (!read_ini(&one, path, 0))
        (void)json_array_append_new(all->list, json_pack("{s:s}", "file", path));
    else if (one.whole && one.instance)
        (void)json_array_append_new(all->list,
                                    json_pack("{s:s, s:s, s:I}", "file", one.retry_file, "instance",
                                              one.instance, "retry_ms", one.retry_ms));
}

json_t *hf_facts_poolers(const struct hf_facts_source *source, const struct hf_spec *spec)
{
    struct pooler all = {.source = source, .spec = spec, .list = json_array()};
    hf_facts_folder(source, POOLERS, one_ini, &all);
    return all.list;
}

/* ---- Services ---- */

/* What follows "NAME=" at the start of a line, to the end of the text; "" when there is none. */
static const char *property(const char *shown, const char *name)
{
    size_t length = strlen(name);
    for (const char *at = shown; at; at = strchr(at, '\n'), at = at ? at + 1 : NULL)
        if (strncmp(at, name, length) == 0 && at[length] == '=')
            return at + length + 1;
    return "";
}

/* "1min 30s", "100ms", "0", "infinity". */
static json_int_t span_ms(const char *text)
{
    static const struct {
        const char *unit;
        double ms;
    } units[] = {{"us", 0.001}, {"ms", 1}, {"s", 1e3}, {"min", 6e4}, {"h", 36e5}};
    const double longest = 864e5; /* a day; larger units count as that */
    double sum = strncmp(text, "infinity", 8) == 0 ? longest : 0;
    while (isdigit((unsigned char)*text)) {
        char *unit = NULL;
        double number = strtod(text, &unit), each = longest;
        size_t length = strcspn(unit, " \n");
        for (size_t k = 0; k < sizeof(units) / sizeof(units[0]); k++)
            if (strlen(units[k].unit) == length && strncmp(unit, units[k].unit, length) == 0)
                each = units[k].ms;
        sum += number * each;
        text = unit + length + (unit[length] == ' ');
    }
    return (json_int_t)(sum < longest ? sum : longest);
}

/* What systemd shows of it, and the files of its environment. */
static void add_settings(const struct hf_facts_source *source, const char *shown,
                         struct hf_strbuf *out)
{
    char path[HF_FACTS_LINE];
    hf_strbuf_add(out, shown);
    for (const char *at = shown; *(at = property(at, "EnvironmentFiles"));) {
        (void)snprintf(path, sizeof(path), "%.*s", (int)strcspn(at, " \n"), at);
        char *text = hf_facts_text(source, path);
        hf_strbuf_addf(out, "\n%s", text ? text : "");
        free(text);
    }
}

/* The instance that it needs; "" = some, for it follows holdfastd; NULL = none. */
static const char *needed(const struct hf_spec *spec, const char *settings)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *instance = &spec->instances[i];
        if (points_at(settings, instance) ||
            (instance->name[0] && (hf_engine(instance->engine.type)->is & HF_IS_UNIT) &&
             mentions(settings, instance->engine.unit)))
            return instance->name;
    }
    return mentions(settings, "holdfastd.service") ? "" : NULL;
}

static void one_service(const struct hf_facts_source *source, const struct hf_spec *spec,
                        const json_t *own, const char *shown, json_t *list)
{
    char unit[HF_FACTS_LINE];
    struct hf_strbuf HF_STRBUF_CLEANUP settings;
    const char *id = property(shown, "Id");
    hf_strbuf_init(&settings);
    (void)snprintf(unit, sizeof(unit), "%.*s", (int)strcspn(id, "\n"), id);
    if (!unit[0] || hf_json_contains(own, unit) ||
        strncmp(property(shown, "Restart"), "no", 2) == 0)
        return;
    add_settings(source, shown, &settings);
    const char *instance = needed(spec, settings.data);
    if (instance)
        (void)json_array_append_new(
            list, json_pack("{s:s, s:s, s:I, s:I, s:I}", "unit", unit, "instance", instance,
                            "pause_ms", span_ms(property(shown, "RestartUSec")), "interval_ms",
                            span_ms(property(shown, "StartLimitIntervalUSec")), "burst",
                            (json_int_t)strtoul(property(shown, "StartLimitBurst"), NULL, 10)));
}

json_t *hf_facts_dependents(const struct hf_facts_source *source, const struct hf_spec *spec)
{
    static const char *const argv[] = {
        "systemctl",
        "show",
        "--all",
        "--property=Id,Restart,RestartUSec,StartLimitIntervalUSec,StartLimitBurst",
        "--property=After,Wants,Requires,BindsTo,ExecStart,Environment,EnvironmentFiles",
        "*.service",
        NULL};
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    if (hf_facts_run(source, argv, &out) != 0)
        return NULL;
    json_t *list = json_array();
    json_t *own = hf_facts_own_units(spec);
    for (const char *at = out.data; *at; at += strspn(at, "\n")) {
        const char *end = strstr(at, "\n\n");
        size_t length = end ? (size_t)(end - at) : strlen(at);
        char *shown = strndup(at, length);
        if (shown)
            one_service(source, spec, own, shown, list);
        free(shown);
        at += length;
    }
    json_decref(own);
    return list;
}
