#include "cli/endpoint/endpoint.h"

#include <stdlib.h>
#include <string.h>

#include "config/config.h"

/* NULL unless the instance is a replica whose clients should use copies.reader_address. */
static const char *reader_of(const struct hf_spec *spec, const struct hf_instance_spec *instance)
{
    if (!instance->copies.follows || instance->copies.delay_ms)
        return NULL;
    const char *reader = spec->instances[instance->copies.follows - 1u].copies.reader;
    return reader[0] ? reader : NULL;
}

static bool counts(const struct hf_spec *spec, const struct hf_instance_spec *instance,
                   const char *only)
{
    bool unseen = instance->copies.follows && !instance->address[0] &&
                  !instance->addresses.on_node &&
                  !reader_of(spec, instance); /* no client can reach it */
    /* The members of a replicated instance share the reader address, so one stands for all. */
    for (unsigned i = 0; hf_spec_is_member(instance) && i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *other = &spec->instances[i];
        unseen |= other->copies.follows == instance->copies.follows &&
                  other->possible < instance->possible && !other->copies.delay_ms;
    }
    return instance->name[0] && (only ? strcmp(instance->name, only) == 0 : !unseen);
}

/* A copy has the databases of its source. */
static const struct hf_instance_spec *lister_of(const struct hf_spec *spec, unsigned i)
{
    uint16_t follows = spec->instances[i].copies.follows;
    return &spec->instances[follows ? follows - 1u : i];
}

/* An instance without databases has a row of its own: its address is worth knowing too. */
static unsigned rows_of(const struct hf_instance_spec *instance)
{
    return instance->database_count ? instance->database_count : 1;
}

struct hf_endpoint *hf_endpoints(const struct hf_spec *spec, const char *only, size_t *ret_count)
{
    size_t count = 0;
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        count += counts(spec, &spec->instances[i], only) ? rows_of(lister_of(spec, i)) : 0;
    *ret_count = count;
    struct hf_endpoint *list = count ? calloc(count, sizeof(*list)) : NULL;
    struct hf_endpoint *at = list;
    for (unsigned i = 0; list && i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *instance = &spec->instances[i], *lister = lister_of(spec, i);
        const char *reader = reader_of(spec, instance);
        const char *host = reader                      ? reader
                           : instance->network_name[0] ? instance->network_name
                                                       : instance->address;
        uint64_t nodes = !host[0] && hf_spec_listens_on_node(instance)
                             ? hf_spec_serving_nodes(spec, instance)
                             : 0;
        for (unsigned d = 0; counts(spec, instance, only) && d < rows_of(lister); d++)
            *at++ = (struct hf_endpoint){
                .instance = instance,
                .source = lister != instance ? lister : NULL,
                .database = d < lister->database_count ? &lister->databases[d] : NULL,
                .spec = spec,
                .nodes = nodes,
                .host = nodes ? spec->nodes[__builtin_ctzll(nodes)].public_address : host,
                .port = hf_config_engine_port(&instance->engine)};
    }
    return list;
}
