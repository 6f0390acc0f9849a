#include <string.h>
#include <strings.h>

#include "config/check.h"
#include "config/member_settings.h"

static void refuse(struct hf_reader *r, const struct hf_yaml *entry,
                   const struct hf_engine_owned *owned)
{
    hf_fault(r, entry->key,
             "engine.settings: %.60s is managed by Holdfast and cannot be set here.\n"
             "  %s%s.",
             entry->key->text, owned->key ? "Instead, set " : "Remove the setting",
             owned->key ? owned->key : "");
}

static void check_port(struct hf_reader *r, const struct hf_engine_spec *spec,
                       const struct hf_yaml *port)
{
    const struct hf_engine *engine = hf_engine(spec->type);
    if (port && engine->own_port && spec->port == engine->own_port)
        hf_fault(r, port,
                 "engine.port: %s reserves port %u for internal use.\n"
                 "  Choose a different port; the default is %u.",
                 engine->name, engine->own_port, engine->port);
}

/* With several addresses, the server listens on all addresses of its node, including IPv6. */
static void check_family(struct hf_reader *r, const struct hf_instance_spec *spec,
                         const struct hf_yaml *address)
{
    const struct hf_engine *engine = hf_engine(spec->engine.type);
    if (address && !r->in_force && engine->ipv4_only && strchr(spec->address, ':') &&
        !spec->addresses.more_count)
        hf_fault(r, address,
                 "address: %s cannot bind to a single IPv6 address.\n"
                 "  Use an IPv4 address, or a list with both.",
                 engine->name);
}

static void check_year(struct hf_reader *r, const struct hf_instance_spec *spec,
                       const struct hf_yaml *stated)
{
    const struct hf_engine *kind = hf_engine(spec->engine.type);
    unsigned version = spec->engine.version, meant = 0;
    if (!stated || !kind->years[0].year || version < 1000)
        return;
    for (unsigned k = 0; k < HF_ENGINE_YEARS_MAX; k++)
        meant = kind->years[k].year == version ? kind->years[k].version : meant;
    hf_reader_enter(r, "instance", spec->name);
    if (meant)
        hf_fault(r, stated,
                 "engine.version: %u is the release year of %s, not its major version.\n"
                 "  Use %u.",
                 version, kind->name, meant);
    else
        hf_fault(r, stated,
                 "engine.version: %u is not a major version of %s.\n"
                 "  Use the first number of the package version, such as %u for %u.",
                 version, kind->name, kind->years[0].version, kind->years[0].year);
}

/* Why the instance cannot run with its wal_level, or NULL. */
static const char *needs_more_wal(const struct hf_spec *spec, unsigned i)
{
    const struct hf_instance_spec *instance = &spec->instances[i];
    const char *level = hf_settings_value(instance->engine.settings, "wal_level");
    if (!level || strncasecmp(level, "minimal\n", strlen("minimal\n")) != 0 ||
        !(hf_engine(instance->engine.type)->is & HF_CAN_COPY))
        return NULL;
    if (hf_settings_replicate(spec, instance))
        return "replication";
    return instance->ship != HF_SHIP_NO ? "backups" : NULL;
}

/* A conflict that the cluster already has must not block other changes. */
static void check_wal_level(struct hf_reader *r, unsigned i, const struct hf_yaml *entry)
{
    const char *need = r->in_force ? NULL : needs_more_wal(r->spec, i);
    uint16_t before = need && r->current
                          ? hf_spec_find_instance(r->current, r->spec->instances[i].name)
                          : HF_INSTANCE_NONE;
    if (need && (before == HF_INSTANCE_NONE || !needs_more_wal(r->current, before)))
        hf_fault(r, entry,
                 "engine.settings: `wal_level: minimal` does not write enough WAL for %s.\n"
                 "  Use replica or logical, or remove the setting.",
                 need);
}

void hf_check_settings(struct hf_reader *r)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *spec = &r->spec->instances[i];
        const struct hf_yaml *engine =
            r->instances[i] ? hf_yaml_get(r->instances[i], "engine") : NULL;
        const struct hf_yaml *map = engine ? hf_yaml_get(engine, "settings") : NULL;
        check_year(r, spec, engine ? hf_yaml_get(engine, "version") : NULL);
        if (!engine)
            continue;
        hf_reader_enter(r, "instance", spec->name);
        check_port(r, &spec->engine, hf_yaml_get(engine, "port"));
        check_family(r, spec, hf_yaml_get(r->instances[i], "address"));
        if (!map || map->type != HF_YAML_MAP)
            continue;
        for (const struct hf_yaml *entry = map->first; entry; entry = entry->next) {
            const struct hf_engine_owned *owned =
                hf_engine_owned(spec->engine.type, entry->key->text);
            if (owned)
                refuse(r, entry, owned);
            if (hf_engine_same_setting(entry->key->text, "wal_level"))
                check_wal_level(r, i, entry);
        }
    }
}
