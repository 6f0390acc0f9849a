/* secrets.c - lists the configured secrets, so that they are also hidden where no name precedes
 * them. */
#include <stdlib.h>
#include <string.h>

#include "base/engine.h"
#include "base/file.h"
#include "base/secret.h"
#include "cli/diagnose/redact.h"

#define VALUE_MIN 4U     /* a shorter value would match ordinary text */
#define URL_PART_MIN 12U /* longer than words such as "services" */
#define FILE_MAX 16384U

typedef void (*line_fn)(json_t *known, char *line);

static void add(json_t *known, const char *value, size_t length)
{
    char *copy = length >= VALUE_MIN ? strndup(value, length) : NULL;
    if (copy)
        (void)json_object_set_new(known, copy, json_true());
    free(copy);
}

/* Adds a value that is quoted, or that ends at one of these characters. */
static void add_value(json_t *known, const char *value, const char *ends)
{
    size_t lead = strspn(value, " \t=:'\"");
    bool quoted = lead && strchr("'\"", value[lead - 1]);
    add(known, value + lead, strcspn(value + lead, quoted ? "'\"" : ends));
}

/* The secrets inside a command, URL or connection string. */
static void add_embedded(json_t *known, const char *text)
{
    for (const char *at = text; (at = hf_redact_find(at)) != NULL;) {
        if (at[-1] == '/' && strcspn(at, " '\"") < URL_PART_MIN)
            continue;
        add_value(known, at, " '\"");
        add_value(known, at, " '\"@;&,");
    }
}

static void add_setting(json_t *known, char *line)
{
    char *value = line + strcspn(line, "=");
    if (!*value++)
        return;
    line += strspn(line, " \t");
    line[strcspn(line, " \t=")] = '\0';
    if (hf_is_secret(line, "x"))
        add_value(known, value, "");
    add_embedded(known, value);
}

/* host:port:database:user:password */
static void add_passfile_entry(json_t *known, char *line)
{
    for (unsigned field = 0; field < 4; field++)
        (void)strsep(&line, ":");
    if (line)
        add(known, line, strlen(line));
}

static void add_lines(json_t *known, const char *text, line_fn each)
{
    char *copy = strdup(text), *rest = copy;
    while (rest)
        each(known, strsep(&rest, "\r\n"));
    free(copy);
}

static void add_file(json_t *known, const char *path, line_fn each)
{
    char text[FILE_MAX];
    if (hf_file_text(path, text, sizeof(text)) > 0)
        add_lines(known, text, each);
}

/* The user is on the first line, and the password on the second. */
static void add_credentials(json_t *known, const char *path)
{
    char text[FILE_MAX];
    const char *end = hf_file_text(path, text, sizeof(text)) > 0 ? strchr(text, '\n') : NULL;
    if (end)
        add(known, end + 1, strcspn(end + 1, "\r\n"));
}

static void add_alerts(json_t *known, const struct hf_alerts_spec *alerts)
{
    const char *blank = strrchr(alerts->header, ' '), *host = strstr(alerts->webhook, "://");
    add_value(known, blank ? blank : alerts->header + strcspn(alerts->header, ":"), "");
    add_value(known, alerts->routing_key, "");
    add_embedded(known, alerts->webhook);
    for (const char *at = host ? strpbrk(host + 3, "/?") : NULL; at && *at++;) {
        size_t length = strcspn(at, "/?&=");
        if (length >= URL_PART_MIN)
            add(known, at, length);
        at += length;
    }
}

static void add_instance(json_t *known, const struct hf_instance_spec *instance)
{
    const char *login = hf_engine(instance->engine.type)->credentials;
    add_lines(known, instance->engine.settings, add_setting);
    add_lines(known, instance->degraded_settings, add_setting);
    for (unsigned k = 0; k < instance->addresses.agent_count; k++)
        add_lines(known, instance->addresses.agents[k].settings, add_setting);
    add_credentials(known, instance->copies.credentials);
    if (login)
        add_credentials(known, instance->engine.unit[0] ? instance->engine.unit : login);
}

void hf_redact_learn(json_t *known, const struct hf_spec *spec)
{
    const struct hf_cluster_spec *cluster = &spec->cluster;
    add_alerts(known, &cluster->alerts);
    add_embedded(known, cluster->shipping.archive);
    add_embedded(known, cluster->shipping.fetch);
    add_embedded(known, cluster->shipping.unpack);
    for (unsigned k = 0; k < cluster->agent_count; k++)
        add_file(known, cluster->agents[k].options_file, add_setting);
    for (unsigned k = 0; k < cluster->pooler_count; k++)
        add_file(known, cluster->poolers[k].passfile, add_passfile_entry);
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        if (spec->instances[i].name[0])
            add_instance(known, &spec->instances[i]);
}
