/* The document out of its sections. */
#include "validate/facts.h"

#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "validate/facts_impl.h"
#include "validate/platform.h"

/* For all programs together: who asked a daemon for the facts waits 20 s
 * (daemon/modules/facts/program.h), and facts with gaps are better than none. */
#define PROGRAMS_MS 15000

/* A section that could not be read is not there. */
static void put(json_t *facts, const char *name, json_t *section)
{
    if (section)
        (void)json_object_set_new(facts, name, section);
}

static void put_peers(json_t *facts, const struct hf_facts_source *source,
                      const struct hf_spec *spec)
{
    json_t *interfaces = hf_facts_interfaces(source);
    if (interfaces)
        put(facts, "peers", hf_facts_peers(source, spec, interfaces));
    json_decref(interfaces);
}

static void put_virtual(json_t *facts, const struct hf_facts_source *source,
                        const struct hf_spec *spec)
{
    json_t *interfaces = hf_facts_interfaces(source);
    if (interfaces)
        put(facts, "virtual", hf_facts_virtual(source, spec, interfaces));
    json_decref(interfaces);
}

static void put_fencing(json_t *facts, const struct hf_facts_source *source,
                        const struct hf_spec *spec)
{
    put(facts, "fencing", hf_facts_fencing(source, spec));
    hf_facts_outlets(source, spec, json_object_get(facts, "fencing"));
}

/* In two halves: while a server answers the one, the other starts a program. */
static void put_examined(json_t *facts, const struct hf_facts_source *source,
                         const struct hf_spec *spec)
{
    put(facts, "examined", hf_facts_examined(source, spec, 0, 2));
}

static void put_examined_too(json_t *facts, const struct hf_facts_source *source,
                             const struct hf_spec *spec)
{
    put(facts, "examined", hf_facts_examined(source, spec, 1, 2));
}

static void put_connections(json_t *facts, const struct hf_facts_source *source,
                            const struct hf_spec *spec)
{
    char name[256];
    hf_facts_self(source, spec, name, sizeof(name));
    unsigned self = hf_spec_find_node(spec, name);
    if (source->connections && self != HF_NODE_NONE)
        put(facts, "connections", source->connections(source->user, spec, self, source->until_ms));
}

static void put_stated_poolers(json_t *facts, const struct hf_facts_source *source,
                               const struct hf_spec *spec)
{
    if (source->poolers && spec->cluster.pooler_count)
        put(facts, "stated_poolers", source->poolers(source->user, spec));
}

static void put_dependents(json_t *facts, const struct hf_facts_source *source,
                           const struct hf_spec *spec)
{
    struct hf_facts_source slow = *source;
    slow.slow = true; /* systemd reports on every service, which takes seconds on a loaded node */
    put(facts, "dependents", hf_facts_dependents(&slow, spec));
}

static void put_repository(json_t *facts, const struct hf_facts_source *source,
                           const struct hf_spec *spec)
{
    if (source->repository)
        put(facts, "repository", source->repository(source->user, spec, source->until_ms));
}

static void put_network(json_t *facts, const struct hf_facts_source *source,
                        const struct hf_spec *spec)
{
    if (spec)
        put(facts, "names", hf_facts_names(source, spec));
    put(facts, "interfaces", hf_facts_interfaces(source));
    put(facts, "firewall", hf_facts_firewall(source));
}

static void put_storage(json_t *facts, const struct hf_facts_source *source,
                        const struct hf_spec *spec)
{
    put(facts, "volumes", hf_facts_volumes(source, spec));
    put(facts, "disks", hf_facts_disks(source, spec, json_object_get(facts, "volumes")));
    put(facts, "devices", hf_facts_devices(source));
    put(facts, "mounts", hf_facts_mounts(source));
    put(facts, "fstab", hf_facts_fstab(source));
    put(facts, "mount_units", hf_facts_mount_units(source));
    put(facts, "state_dir", hf_facts_state_dir(source));
}

static void put_neighbours(json_t *facts, const struct hf_facts_source *source,
                           const struct hf_spec *spec)
{
    put(facts, "platform", hf_facts_platform(source));
    put(facts, "updates", hf_facts_updates(source, spec));
    if (spec)
        put(facts, "poolers", hf_facts_poolers(source, spec));
}

static json_t *collect(const struct hf_facts_source *source, const struct hf_spec *spec)
{
    struct hf_facts_aside asides[] = {{.put = put_virtual},
                                      {.put = put_peers},
                                      {.put = put_fencing},
                                      {.put = put_examined},
                                      {.put = put_examined_too},
                                      {.put = put_dependents},
                                      {.put = put_connections},
                                      {0},
                                      {0}};
    size_t aside_count = spec ? sizeof(asides) / sizeof(asides[0]) - 2 : 0;
    if (spec && spec->cluster.pooler_count)
        asides[aside_count++].put = put_stated_poolers;
    if (spec && (spec->cluster.shipping.folder[0] || spec->cluster.shipping.key[0]))
        asides[aside_count++].put = put_repository;
    json_t *aliases = NULL;
    json_t *facts = json_pack("{s:i, s:s, s:b}", "format", HF_FACTS_FORMAT, "holdfast", HF_VERSION,
                              "root", geteuid() == 0);
    if (!facts)
        return NULL;
    if (source->storage_only) {
        put(facts, "node", hf_facts_node(source, spec));
        put_storage(facts, source, spec);
        return facts;
    }
    for (size_t a = 0; a < aside_count; a++) {
        asides[a].source = source;
        asides[a].spec = spec;
    }
    if (spec)
        hf_facts_aside_begin(&asides[0]);
    put(facts, "node", hf_facts_node(source, spec));
    put(facts, "system",
        hf_facts_system(source)); /* measures delays: the others would add theirs */
    for (size_t a = 1; a < aside_count; a++)
        hf_facts_aside_begin(&asides[a]);
    put(facts, "sysctl", hf_facts_sysctl(source));
    put(facts, "users", hf_facts_users(source, spec));
    put(facts, "asked_users", hf_facts_asked_users(spec));
    put(facts, "groups", hf_facts_groups(source));
    put(facts, "nsswitch", hf_facts_nsswitch(source));
    put_network(facts, source, spec);
    put_storage(facts, source, spec);
    put(facts, "units", hf_facts_units(source));
    put(facts, "pg_clusters", hf_facts_pg_clusters(source));
    put(facts, "engines", hf_facts_engines(source, spec));
    put(facts, "services", hf_facts_services(source, &aliases));
    put(facts, "aliases", aliases);
    put(facts, "agents", hf_facts_agents(source));
    put(facts, "locale", hf_facts_locale(source));
    put(facts, "tools", hf_facts_tools(source));
    put(facts, "corosync", hf_facts_corosync(source));
    if (spec)
        put(facts, "timings", hf_facts_timings(source, spec));
    put_neighbours(facts, source, spec);
    put(facts, "witness", hf_facts_witness(source, spec));
    put(facts, "watchdogs", hf_facts_watchdogs(source));
    if (spec)
        put(facts, "data", hf_facts_data(source, spec));
    if (spec)
        put(facts, "tops", hf_facts_tops(source, spec));
    if (spec)
        put(facts, "copies", hf_facts_copies(source, spec, json_object_get(facts, "volumes")));
    if (spec)
        put(facts, "shipping", hf_facts_shipping(source, spec));
    if (spec)
        put(facts, "local_data", hf_facts_local_data(source, spec));
    put(facts, "fence_agents", hf_facts_fence_agents(source));
    if (spec)
        put(facts, "mount_options", hf_facts_mount_options(source, spec));
    for (size_t a = 0; a < aside_count; a++)
        hf_facts_aside_end(&asides[a], facts);
    put(facts, "clock", hf_facts_clock(source)); /* last: its time is compared with the asker's */
    return facts;
}

json_t *hf_facts_collect(const struct hf_facts_source *source, const struct hf_spec *spec)
{
    struct hf_facts_source bounded = *source;
    bounded.until_ms = hf_monotonic_ms() + PROGRAMS_MS;
    return collect(&bounded, spec);
}
