/*
 * pacemaker_replaced.c - a resource whose agent a kind of engine replaces: its parameters become
 * the keys that the kind's row names for them (struct hf_engine_agent).
 */
#include <stdio.h>
#include <string.h>

#include "base/boot_unit.h"
#include "base/secret.h"
#include "import/pacemaker_impl.h"

#define EACH_PARAMETER(parameter, agent)                                                           \
    for (const struct hf_engine_parameter *parameter = (agent)->parameters;                        \
         parameter < (agent)->parameters + HF_ENGINE_PARAMETERS_MAX && parameter->name;            \
         parameter++)

static const struct hf_engine *row_of(const json_t *resource, bool other)
{
    for (unsigned kind = 0; kind < HF_ENGINE_KINDS; kind++) {
        const struct hf_engine_agent *agent = &hf_engine(kind)->replaces;
        const char *type = other ? agent->other.type : agent->type;
        if (type && hf_json_is(resource, "provider", agent->provider) &&
            hf_json_is(resource, "type", type))
            return hf_engine(kind);
    }
    return NULL;
}

const struct hf_engine *hf_import_replacing(const json_t *resource)
{
    return row_of(resource, false);
}

const struct hf_engine *hf_import_other(const json_t *resource)
{
    return row_of(resource, true);
}

/* NAME, NAME.service, NAME@main, NAME-15; not NAME-exporter. */
static bool is_unit_of(const char *unit, const char *name)
{
    size_t length = strcspn(name, ".");
    if (strncmp(unit, name, length) != 0)
        return false;
    const char *rest = unit + length;
    if (rest[0] == '-' && rest[1] >= '0' && rest[1] <= '9')
        return true;
    return !rest[0] || rest[0] == '@' || strcmp(rest, ".service") == 0;
}

const struct hf_engine *hf_import_packaged(const json_t *resource)
{
    if (hf_json_is(resource, "class", "ocf"))
        return NULL;
    for (unsigned kind = 0; kind < HF_ENGINE_KINDS; kind++) {
        const struct hf_engine *engine = hf_engine(kind);
        const char *unit = hf_json_text(resource, "type");
        bool found = !engine->boot_unit && is_unit_of(unit, engine->word);
        for (unsigned n = 0; hf_engine_boot_unit(kind, n); n++)
            found |= is_unit_of(unit, hf_engine_boot_unit(kind, n));
        if (engine->is & HF_IS_DATABASE && found)
            return engine;
    }
    return NULL;
}

/* Past the slashes, and the "." between them. */
static const char *next_name(const char *path)
{
    while (path[0] == '/' || (path[0] == '.' && (path[1] == '/' || !path[1])))
        path++;
    return path;
}

/* What follows the folder in the path, however both are spelt; NULL: it is not in there. */
static const char *below(const char *path, const char *folder)
{
    if (path[0] != '/' || folder[0] != '/')
        return NULL;
    for (;;) {
        path = next_name(path);
        folder = next_name(folder);
        size_t length = strcspn(folder, "/");
        if (!length)
            return path;
        if (strcspn(path, "/") != length || strncmp(path, folder, length) != 0)
            return NULL;
        path += length;
        folder += length;
    }
}

static bool is_usual(const struct hf_engine_parameter *parameter, const char *value)
{
    if (!parameter->usual)
        return false;
    const char *rest = below(value, parameter->usual);
    return rest ? !rest[0] : strcmp(value, parameter->usual) == 0;
}

static const char *stated(const json_t *resource, const struct hf_engine_parameter *parameter)
{
    return hf_json_text(json_object_get(resource, "params"), parameter->name);
}

/* What the agent went by; "" = what Holdfast does too. */
static const char *value_of(const json_t *resource, const struct hf_engine_parameter *parameter)
{
    const char *value = stated(resource, parameter);
    return value[0] || !parameter->usual ? value : parameter->usual;
}

/* "a: 1, b: 2" of the keys that begin so; between: what stands before the first. */
static void write_keys(const struct hf_engine_agent *agent, const json_t *resource,
                       const char *begin, const char *between, struct hf_strbuf *out)
{
    EACH_PARAMETER(parameter, agent)
    {
        const char *value = value_of(resource, parameter);
        if (!parameter->key || strncmp(parameter->key, begin, strlen(begin)) != 0 || !value[0] ||
            (parameter->seconds && !hf_import_seconds(value)))
            continue;
        hf_strbuf_addf(out, "%s%s: ", between, parameter->key + strlen(begin));
        if (parameter->seconds)
            hf_strbuf_addf(out, "%lds", hf_import_seconds(value));
        else
            hf_import_value(out, value);
        between = ", ";
    }
}

static void tell_parameter(struct hf_importing *importing, const json_t *resource,
                           const struct hf_engine_parameter *parameter,
                           const struct hf_engine_parameter *with_data)
{
    const char *id = hf_json_text(resource, "id"), *value = stated(resource, parameter);
    json_int_t line = json_integer_value(json_object_get(resource, "line"));
    if (!value[0] || is_usual(parameter, value))
        return;
    if (parameter == with_data)
        hf_import_lost(importing, id, line, parameter->advice,
                       "%s is %s, which is on a shared disk; the data directory (engine.data) was "
                       "guessed from this path",
                       parameter->name, value);
    else if (!parameter->key)
        hf_import_lost(importing, id, line, parameter->advice, "cannot import %s: %s",
                       parameter->name, hf_is_secret("", value) ? HF_SECRET_HIDDEN : value);
    else if (parameter->seconds && !hf_import_seconds(value))
        hf_import_lost(importing, id, line,
                       "Run `holdfast sample --all` to see the expected format.",
                       "%s is %s, which is not a valid duration for %s", parameter->name, value,
                       parameter->key);
    else if (parameter->odd && strcmp(value, parameter->odd) == 0)
        hf_import_left(importing, id, line, parameter->advice,
                       "%s is %s, and %s was set to the same value", parameter->name, value,
                       parameter->key);
}

static void tell_parameters(struct hf_importing *importing, const json_t *resource,
                            const struct hf_engine_agent *agent,
                            const struct hf_engine_parameter *with_data)
{
    const char *read[HF_ENGINE_PARAMETERS_MAX + 1] = {NULL};
    const char *own[HF_ENGINE_PARAMETERS_MAX + 2] = {"trace_*"}; /* of every agent */
    unsigned read_count = 0, own_count = 1;
    EACH_PARAMETER(parameter, agent)
    {
        if (parameter->key || parameter->advice) {
            read[read_count++] = parameter->name;
            tell_parameter(importing, resource, parameter, with_data);
        } else {
            own[own_count++] = parameter->name;
        }
    }
    hf_import_tell_params(importing, resource, read, own);
}

static bool is_on_disk(const struct hf_importing *importing, unsigned set, const char *path)
{
    for (unsigned p = set; p < importing->part_count; p++) {
        const struct hf_part *part = &importing->parts[p];
        if (part->set == set && part->role == HF_PART_DISK &&
            below(path, hf_json_text(json_object_get(part->resource, "params"), "directory")))
            return true;
    }
    return false;
}

/* The usual folder, unless that has no disk and that of a parameter has: then returns this one. */
static const struct hf_engine_parameter *
write_data(const struct hf_importing *importing, const struct hf_part *part, struct hf_strbuf *out)
{
    const struct hf_engine_agent *agent = &hf_import_replacing(part->resource)->replaces;
    char data[HF_PATH_MAX * 2];
    EACH_PARAMETER(parameter, agent)
    {
        const char *folder = stated(part->resource, parameter);
        size_t length = strnlen(folder, HF_PATH_MAX);
        if (!parameter->data || !length || is_on_disk(importing, part->set, agent->data))
            continue;
        while (length && folder[length - 1] == '/')
            length--;
        (void)snprintf(data, sizeof(data), "%.*s/%s", (int)length, folder, parameter->data);
        if (is_on_disk(importing, part->set, data)) {
            hf_import_value(out, data);
            return parameter;
        }
    }
    hf_import_value(out, agent->data);
    return NULL;
}

/* At each but the first of its kind. */
static void tell_several(struct hf_importing *importing, const struct hf_part *part)
{
    const struct hf_engine *engine = hf_import_replacing(part->resource);
    const struct hf_part *first = importing->parts;
    while (first->role != HF_PART_REPLACED || hf_import_replacing(first->resource) != engine)
        first++;
    if (first != part && engine->replaces.several)
        hf_import_left(importing, hf_json_text(part->resource, "id"),
                       json_integer_value(json_object_get(part->resource, "line")),
                       engine->replaces.several, "this is another %s in addition to %s",
                       engine->name, hf_json_text(first->resource, "id"));
}

void hf_import_replaced(struct hf_importing *importing, const struct hf_part *part,
                        struct hf_strbuf *out)
{
    const json_t *resource = part->resource;
    const struct hf_engine *engine = hf_import_replacing(resource);
    const struct hf_engine_agent *agent = &engine->replaces;
    const char *id = hf_json_text(resource, "id");
    hf_strbuf_addf(out, "{type: %s, data: ", engine->word);
    const struct hf_engine_parameter *with_data = write_data(importing, part, out);
    write_keys(agent, resource, "engine.", ", ", out);
    if (agent->name_setting) {
        hf_strbuf_addf(out, ", settings: {%s: ", agent->name_setting);
        hf_import_value(out, id);
        hf_strbuf_add(out, "}");
        hf_import_left(
            importing, id, json_integer_value(json_object_get(resource, "line")),
            "No action needed. If clients connect through a DNS name, set it as network_name.",
            "the resource name is also the server name, and is preserved in engine.settings.%s",
            agent->name_setting);
    }
    hf_strbuf_add(out, "}");
    tell_parameters(importing, resource, agent, with_data);
    tell_several(importing, part);
}

void hf_import_health(const json_t *resource, struct hf_strbuf *out)
{
    const struct hf_engine *engine = hf_import_replacing(resource);
    size_t before = out->length;
    if (engine)
        write_keys(&engine->replaces, resource, "health.", "    health: {", out);
    if (out->length > before)
        hf_strbuf_add(out, "}\n");
}

/* What was stated goes first; of two the agent's own, after which it killed the server. */
long hf_import_stop_seconds(const json_t *resource, long operation_s)
{
    const struct hf_engine *engine = hf_import_replacing(resource);
    if (!engine)
        return operation_s;
    EACH_PARAMETER(parameter, &engine->replaces)
    {
        if (!parameter->key || strcmp(parameter->key, "stop_timeout") != 0)
            continue;
        long own_s = hf_import_seconds(operation_s ? stated(resource, parameter)
                                                   : value_of(resource, parameter));
        return own_s ? own_s : operation_s;
    }
    return operation_s;
}
