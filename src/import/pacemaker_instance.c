/* An instance: its engine, disks and address out of resources, where it may run out of constraints.
 */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "config/config.h"
#include "import/pacemaker_impl.h"

#define DAY_S 86400
#define PRIORITY_MAX 1000

static const json_t *params_of(const struct hf_part *part)
{
    return json_object_get(part->resource, "params");
}

static json_int_t line_of(const json_t *object)
{
    return json_integer_value(json_object_get(object, "line"));
}

long hf_import_seconds(const char *text)
{
    char *unit = NULL;
    long number = strtol(text, &unit, 10);
    unit += strspn(unit, " ");
    long found = number;
    if (strncmp(unit, "ms", 2) == 0)
        found = number / 1000;
    else if (*unit == 'm')
        found = number < DAY_S ? number * 60 : DAY_S;
    else if (*unit == 'h')
        found = number < DAY_S ? number * 3600 : DAY_S;
    return found < 1 || found > DAY_S ? 0 : found;
}

/* ---- Engine ---- */

static bool is_secret(const char *name)
{
    return strstr(name, "pass") || strstr(name, "secret") || strstr(name, "token") ||
           strstr(name, "key");
}

void hf_import_write_agent(struct hf_writing *writing, const json_t *resource)
{
    const char *name = NULL;
    json_t *value = NULL;
    unsigned count = 0;
    char agent[256];
    (void)snprintf(agent, sizeof(agent), "%.100s/%.100s", hf_json_text(resource, "provider"),
                   hf_json_text(resource, "type"));
    hf_import_pair(writing->out, "agent", agent);
    json_object_foreach(json_object_get(resource, "params"), name, value)
    {
        hf_import_took(writing->importing, resource, name);
        if (is_secret(name)) {
            hf_import_lost(writing->importing, hf_json_text(resource, "id"), line_of(resource),
                           "Configure the resource agent to read the secret from a file.",
                           "parameter %s looks like a secret and was not imported", name);
            continue;
        }
        hf_strbuf_add(writing->out, count++ ? ", " : ", settings: {");
        hf_import_value(writing->out, name);
        hf_strbuf_add(writing->out, ": ");
        hf_import_value(writing->out, json_string_value(value));
    }
    hf_strbuf_add(writing->out, count ? "}}" : "}");
}

static void tell_packaged(struct hf_writing *writing, const json_t *resource, const char *unit)
{
    const struct hf_engine *engine = hf_import_packaged(resource);
    char action[384];
    if (!engine)
        return;
    (void)snprintf(
        action, sizeof(action),
        "Use `engine: {type: %s, data: ...}` with the data directory instead, and disable the "
        "unit. Holdfast then checks the database itself and waits for crash recovery.%s",
        engine->word,
        engine == hf_engine(HF_ENGINE_MYSQL)
            ? " If the unit is an alias of mariadb.service, use the type mariadb."
            : "");
    hf_import_left(writing->importing, hf_json_text(resource, "id"), line_of(resource), action,
                   "%s runs %s, which has its own engine type; with type service, Holdfast checks "
                   "only the systemd unit state",
                   unit, engine->name);
}

static void write_engine(struct hf_writing *writing)
{
    const struct hf_part *part = &writing->importing->parts[writing->found->engine];
    const json_t *resource = part->resource;
    char unit[256];
    hf_strbuf_add(writing->out, "    engine: ");
    if (part->role == HF_PART_REPLACED) {
        hf_import_replaced(writing->importing, part, writing->out);
    } else if (part->role == HF_PART_POSTGRESQL) {
        hf_import_postgresql(writing->importing, resource, writing->out);
    } else if (part->role == HF_PART_MARIADB || part->role == HF_PART_OCF) {
        if (part->role == HF_PART_OCF ||
            !hf_import_mariadb(writing->importing, resource, writing->out)) {
            hf_strbuf_add(writing->out, "{type: ocf");
            hf_import_write_agent(writing, resource);
        }
    } else {
        const char *type = hf_json_text(resource, "type");
        (void)snprintf(unit, sizeof(unit), "%.200s%s", type, strchr(type, '.') ? "" : ".service");
        hf_strbuf_add(writing->out, "{type: service");
        hf_import_pair(writing->out, "unit", unit);
        tell_packaged(writing, resource, unit);
        hf_strbuf_add(writing->out, "}");
    }
    hf_strbuf_add(writing->out, "  ");
    hf_import_comment(writing->out, "%s", hf_json_text(resource, "id"));
    const char *mode = hf_json_text(params_of(part), "rep_mode");
    if (mode[0] && strcmp(mode, "none") != 0 && !hf_import_is_replicated(part))
        hf_import_lost(
            writing->importing, hf_json_text(resource, "id"), line_of(resource),
            "To replicate between the nodes, set `storage: replicated` and remove `disks`.",
            "this resource sets rep_mode but is not promotable, so it was imported as a single "
            "server");
}

/* ---- What it needs ---- */

/* Of its engine: that of disks and addresses is nothing, and nobody states it. */
static void write_demand(struct hf_writing *writing)
{
    const json_t *resource = writing->importing->parts[writing->found->engine].resource;
    struct hf_strbuf HF_STRBUF_CLEANUP amounts;
    hf_strbuf_init(&amounts);
    hf_import_amounts(writing->importing, hf_json_text(resource, "id"), resource, &amounts);
    if (amounts.length)
        hf_strbuf_addf(writing->out, "    demand: {%s}\n", amounts.data);
}

/* ---- Times and failures ---- */

/* Its own, else its group's, else that of all. */
static const char *meta_of(const struct hf_writing *writing, const json_t *resource,
                           const char *name)
{
    const char *of_all = hf_json_text(json_object_get(writing->importing->cib, "defaults"), name);
    return hf_import_first_of(
        json_object_get(resource, "meta"), name, "",
        hf_import_first_of(json_object_get(resource, "unit_meta"), name, "", of_all));
}

/* A database writes what it has in memory when it stops. */
static void judge_stop(struct hf_writing *writing, long stop_s)
{
    const struct hf_part *part = &writing->importing->parts[writing->found->engine];
    struct hf_instance_spec usual;
    hf_instance_spec_init(&usual);
    long usual_s = usual.stop_timeout_ms / 1000;
    bool database = part->role <= HF_PART_MARIADB || hf_import_packaged(part->resource);
    if (database && stop_s && stop_s < usual_s)
        hf_import_left(
            writing->importing, hf_json_text(part->resource, "id"), line_of(part->resource),
            "Remove or increase stop_timeout. A server that exceeds it is killed and needs crash "
            "recovery at its next start.",
            "stop_timeout is %lds, as in Pacemaker; Holdfast's default is %lds", stop_s, usual_s);
}

static void write_times(struct hf_writing *writing)
{
    const json_t *resource = writing->importing->parts[writing->found->engine].resource;
    const json_t *ops = json_object_get(resource, "ops");
    const char *timeout =
        hf_json_text(json_object_get(writing->importing->cib, "op_defaults"), "timeout");
    long start_s = hf_import_seconds(hf_import_first_of(ops, "start", "", timeout));
    long stop_s = hf_import_stop_seconds(
        resource, hf_import_seconds(hf_import_first_of(ops, "stop", "", timeout)));
    const char *threshold = meta_of(writing, resource, "migration-threshold");
    long failures = threshold[0] ? hf_import_score(threshold) : 0;
    if (start_s)
        hf_strbuf_addf(writing->out, "    start_timeout: %lds\n", start_s);
    if (stop_s)
        hf_strbuf_addf(writing->out, "    stop_timeout: %lds\n", stop_s);
    judge_stop(writing, stop_s);
    if (failures >= 1) {
        if (failures - 1 > HF_RESTARTS_KEPT)
            hf_strbuf_add(writing->out, "    failure: {restarts: unlimited}  ");
        else
            hf_strbuf_addf(writing->out, "    failure: {restarts: %ld}  ", failures - 1);
        hf_import_comment(writing->out, "migration-threshold %s", threshold);
    }
    const char *role = meta_of(writing, resource, "target-role");
    if (strcasecmp(role, "Stopped") == 0)
        hf_strbuf_add(writing->out, "    online: false  # target-role was Stopped\n");
    const char *priority = meta_of(writing, resource, "priority");
    long value = priority[0] ? hf_import_score(priority) : 0;
    if (value)
        hf_strbuf_addf(writing->out, "    priority: %ld\n",
                       value > PRIORITY_MAX    ? PRIORITY_MAX
                       : value < -PRIORITY_MAX ? -PRIORITY_MAX
                                               : value);
}

void hf_import_write_instance(struct hf_importing *importing, const struct hf_found *found)
{
    struct hf_writing writing = {importing, found, &importing->out->text};
    const json_t *resource = importing->parts[found->engine].resource;
    hf_strbuf_addf(writing.out, "  %s:  ", found->name);
    hf_import_comment(writing.out, "%s, line %lld of the CIB",
                      hf_json_text(resource, found->leads ? "unit" : "id"),
                      (long long)hf_json_int(resource, found->leads ? "unit_line" : "line"));
    write_engine(&writing);
    if (found->leads) {
        hf_import_write_disks(&writing);
        hf_import_write_addresses(&writing);
    }
    hf_import_write_owners(&writing);
    hf_import_write_company(&writing);
    write_demand(&writing);
    hf_import_health(resource, writing.out);
    write_times(&writing);
    if (hf_import_is_replicated(&importing->parts[found->engine]))
        hf_import_write_replicated(&writing);
}
