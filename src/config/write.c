/* The specification as cluster.yaml: canonical, in the order of the tables, without defaults. */
#include <stdlib.h>
#include <string.h>

#include "config/check.h"
#include "config/commit_rule.h"
#include "config/kind.h"
#include "config/replicated.h"
#include "config/text.h"
#include "config/zones.h"
#include "core/format.h"

/* A specification that nothing was done to: what a value is compared with. */
struct writer {
    const struct hf_spec *spec;
    struct hf_strbuf *out;
    uint16_t format;
    const struct hf_yaml *original; /* the instances of the text that is rewritten, or NULL */
    struct hf_cluster_spec cluster;
    struct hf_node_spec node;
    struct hf_instance_spec instance;
    struct hf_instance_spec member; /* the one that is being written */
};

/* A list of maps, an item a line. */
static void write_list(struct writer *w, const struct hf_key *key, const void *entity)
{
    struct hf_key one = *key;
    unsigned count = hf_kind_count(key, entity);
    if (count == 0)
        return;
    hf_strbuf_addf(w->out, "    %s:\n", hf_key_released(key));
    for (unsigned i = 0; i < count; i++) {
        static const _Alignas(max_align_t) unsigned char zero[1024];
        const char *item = (const char *)hf_kind_const_field(&one, entity) + i * key->stride;
        hf_strbuf_add(w->out, "      - ");
        hf_format_map(w->spec, key->keys, item, zero, 0, w->out);
        hf_strbuf_add(w->out, "\n");
    }
}

/* One line "key: value", or nothing when the value is the default. */
static void write_key(struct writer *w, const char *indent, const struct hf_key *key,
                      const void *entity, const void *defaults, unsigned engine_is)
{
    struct hf_key alone[2] = {*key, {0}};
    struct hf_strbuf HF_STRBUF_CLEANUP map;
    hf_strbuf_init(&map);
    hf_format_map(w->spec, alone, entity, defaults, engine_is, &map);
    if (!hf_strbuf_ok(&map))
        w->out->failed = true;
    if (map.length > 2) {
        hf_strbuf_add(w->out, indent);
        hf_strbuf_add_bytes(w->out, map.data + 1, map.length - 2); /* without its braces */
        hf_strbuf_add(w->out, "\n");
    }
}

static void write_nodes(struct writer *w)
{
    hf_strbuf_add(w->out, "nodes:\n");
    for (unsigned i = 0; i < HF_NODES_MAX; i++) {
        const struct hf_node_spec *node = &w->spec->nodes[i];
        if (!node->name[0])
            continue;
        hf_strbuf_add(w->out, "  ");
        hf_text_quote(w->out, node->name);
        hf_strbuf_add(w->out, ": ");
        hf_format_map(w->spec, hf_node_keys, node, &w->node, 0, w->out);
        hf_strbuf_add(w->out, "\n");
    }
}

/* An exported `commit: all` would make it an error to add a third member to a pair whose engine has
 * a single acknowledgement. */
static bool states_rule(const struct writer *w, const struct hf_instance_spec *instance)
{
    const struct hf_yaml *copies = hf_yaml_get(hf_yaml_get(w->original, instance->name), "copies");
    bool pair = hf_engine(instance->engine.type)->single_ack && !instance->copies.single_ack;
    return hf_spec_is_group(instance) && !pair &&
           (w->format >= HF_FORMAT_FOURTH || hf_yaml_get(copies, "commit"));
}

/* With labels, an omitted key would give a new instance another value than `off`. */
static bool states_cross_site(const struct writer *w, const struct hf_instance_spec *instance)
{
    const struct hf_yaml *copies = hf_yaml_get(hf_yaml_get(w->original, instance->name), "copies");
    return hf_spec_is_group(instance) &&
           ((w->format >= HF_FORMAT_FOURTH && hf_zones_are_labelled(w->spec, instance)) ||
            hf_yaml_get(copies, "cross_site"));
}

/* With labels, its default depends on replicas.cross_site, which only the daemon may know. */
static bool states_required(const struct writer *w, const struct hf_instance_spec *instance)
{
    const struct hf_yaml *copies = hf_yaml_get(hf_yaml_get(w->original, instance->name), "copies");
    return hf_spec_is_group(instance) && hf_zones_are_labelled(w->spec, instance) &&
           hf_yaml_get(copies, "required");
}

static bool states_tls(const struct writer *w, const struct hf_instance_spec *instance)
{
    return !instance->copies.follows &&
           (w->format >= HF_FORMAT_FOURTH ||
            hf_yaml_get(hf_yaml_get(w->original, instance->name), "tls"));
}

static void write_members(struct writer *w, const struct hf_instance_spec *group)
{
    const char *heading = "    members:\n";
    uint64_t nodes = hf_spec_is_group(group) ? hf_spec_possible(w->spec, group) : 0;
    for (; nodes; nodes &= nodes - 1) {
        unsigned node = (unsigned)__builtin_ctzll(nodes);
        struct hf_strbuf HF_STRBUF_CLEANUP map;
        hf_strbuf_init(&map);
        hf_member_stated(w->spec, hf_member_find(w->spec, group, node), &w->member);
        hf_format_map(w->spec, hf_member_keys, &w->member, &w->instance, HF_ENGINE_ANY, &map);
        w->out->failed |= !hf_strbuf_ok(&map);
        if (!map.length)
            continue;
        hf_strbuf_addf(w->out, "%s      ", heading);
        hf_text_quote(w->out, w->spec->nodes[node].name);
        hf_strbuf_addf(w->out, ": %s\n", map.data);
        heading = "";
    }
}

static void write_instance(struct writer *w, const struct hf_instance_spec *instance)
{
    unsigned engine_is = hf_engine(instance->engine.type)->is;
    hf_instance_spec_init(&w->instance);
    hf_replicated_defaults(w->spec, instance, &w->instance);
    w->instance.copies.quorum = instance->copies.single_ack; /* its default in every format */
    if (states_rule(w, instance))
        w->instance.copies.quorum = !instance->copies.quorum;
    if (states_cross_site(w, instance))
        w->instance.copies.cross_site = !instance->copies.cross_site;
    if (states_required(w, instance))
        w->instance.copies.required = !instance->copies.required;
    if (w->format >= HF_FORMAT_FOURTH &&
        hf_rules_can_follow(w->spec, (uint16_t)(instance - w->spec->instances)))
        w->instance.copies.rules_follow = !instance->copies.rules_follow;
    if (states_tls(w, instance))
        w->instance.tls.mode = instance->tls.mode ? HF_TLS_OFF : HF_TLS_ON;
    hf_strbuf_add(w->out, "  ");
    hf_text_quote(w->out, instance->name);
    hf_strbuf_add(w->out, ":\n");
    for (const struct hf_key *key = hf_instance_keys; key->name; key++)
        if (key->kind == HF_KIND_LIST)
            write_list(w, key, instance);
        else if (key->kind == HF_KIND_MEMBERS)
            write_members(w, instance);
        else
            write_key(w, "    ", key, instance, &w->instance, engine_is);
}

static void write_instances(struct writer *w)
{
    bool first = true;
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        if (!w->spec->instances[i].name[0] || hf_spec_is_member(&w->spec->instances[i]))
            continue;
        if (first)
            hf_strbuf_add(w->out, "instances:\n");
        first = false;
        write_instance(w, &w->spec->instances[i]);
    }
}

static int write_spec(const struct hf_spec *spec, uint16_t format, const struct hf_yaml *original,
                      struct hf_strbuf *out)
{
    struct writer *w = calloc(1, sizeof(*w));
    if (!w)
        return -ENOMEM;
    w->spec = spec;
    w->out = out;
    w->format = format;
    w->original = original;
    hf_cluster_spec_init(&w->cluster);
    hf_node_spec_init(&w->node);
    for (const struct hf_key *key = hf_cluster_keys; key->name; key++)
        if (key->kind == HF_KIND_NODES)
            write_nodes(w);
        else if (key->kind == HF_KIND_INSTANCES)
            write_instances(w);
        else
            write_key(w, "", key, &spec->cluster, &w->cluster, 0);
    free(w);
    return hf_strbuf_ok(out) ? 0 : -ENOMEM;
}

int hf_config_write(const struct hf_spec *spec, struct hf_strbuf *out)
{
    return write_spec(spec, 0, NULL, out);
}

int hf_config_write_for(uint16_t format, const struct hf_spec *spec, struct hf_strbuf *out)
{
    return write_spec(spec, format, NULL, out);
}

int hf_config_rewrite(const struct hf_spec *spec, const char *text, size_t length,
                      struct hf_strbuf *out)
{
    struct hf_yaml_document *document = NULL;
    struct hf_config_errors *errors = calloc(1, sizeof(*errors));
    int r = errors ? hf_read_load("", text, length, errors, &document) : -ENOMEM;
    free(errors);
    if (r != 0)
        return r < 0 ? r : -EINVAL;
    r = write_spec(spec, 0, hf_yaml_get(hf_yaml_root(document), "instances"), out);
    hf_yaml_free(document);
    return r;
}
