/*
 * check_port.c - refuses instances that would listen on the same port of a node's own address.
 *
 * apart_from is no exception: a client with a list of nodes would reach the wrong instance.
 */
#include "config/check.h"

static const struct hf_instance_spec *primary_of(const struct hf_spec *spec,
                                                 const struct hf_instance_spec *instance)
{
    return instance->copies.follows ? &spec->instances[instance->copies.follows - 1] : instance;
}

static bool listens_on_all(const struct hf_instance_spec *instance)
{
    return hf_engine(instance->engine.type)->one_address &&
           (instance->addresses.more_count || hf_spec_listens_on_node(instance));
}

/* Without an `address` key, the server's own files decide where it listens. */
static bool blocks(const struct hf_spec *spec, const struct hf_instance_spec *one,
                   const struct hf_instance_spec *other)
{
    return listens_on_all(one) ||
           (hf_spec_listens_on_node(one) &&
            (hf_spec_listens_on_node(other) || !primary_of(spec, other)->address[0]));
}

static bool clash(const struct hf_spec *spec, const struct hf_instance_spec *a,
                  const struct hf_instance_spec *b)
{
    return (blocks(spec, a, b) || blocks(spec, b, a)) &&
           primary_of(spec, a) != primary_of(spec, b) &&
           hf_config_engine_port(&a->engine) == hf_config_engine_port(&b->engine) &&
           (hf_spec_possible(spec, a) & hf_spec_possible(spec, b));
}

void hf_check_ports(struct hf_reader *r)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *instance = &r->spec->instances[i];
        unsigned port = r->instances[i] ? hf_config_engine_port(&instance->engine) : 0;
        for (unsigned k = 0; port && k < i; k++) {
            if (!r->instances[k] || !clash(r->spec, instance, &r->spec->instances[k]))
                continue;
            hf_reader_enter(r, "instance", instance->name);
            hf_fault(r, hf_check_at(hf_check_at(r->instances[i], "engine"), "port"),
                     "port %u is also used by instance %s, and both can listen on the same address "
                     "of a node.\n"
                     "  Set a different engine.port%s.",
                     port, r->spec->instances[k].name,
                     hf_spec_is_group(instance) || hf_spec_is_group(&r->spec->instances[k])
                         ? ""
                         : ", or give each instance one virtual IP address");
            break;
        }
    }
}
