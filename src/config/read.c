/* The whole tree into the specification: slots for names first, then each body. */
#include <string.h>

#include "base/assert.h"
#include "config/kind.h"

static void add_synonyms(const struct hf_key *keys, const struct hf_yaml *map);

static void add_synonym(const struct hf_key *keys, struct hf_yaml *entry)
{
    const struct hf_key *key = hf_key_find(keys, entry->key->text);
    if (!key)
        return;
    const char *other = key->former ? key->former : key->also;
    if (other)
        entry->synonym = strcmp(entry->key->text, key->name) == 0 ? other : key->name;
    if (key->kind == HF_KIND_MAP)
        add_synonyms(key->keys, entry);
    else if (key->keys)
        for (const struct hf_yaml *item = entry->first; item; item = item->next)
            add_synonyms(key->keys, item);
}

static void add_synonyms(const struct hf_key *keys, const struct hf_yaml *map)
{
    if (map->type != HF_YAML_MAP)
        return;
    for (struct hf_yaml *entry = map->first; entry; entry = entry->next)
        add_synonym(keys, entry);
}

int hf_read_load(const char *file_name, const char *text, size_t length,
                 struct hf_config_errors *errors, struct hf_yaml_document **ret_document)
{
    int result = hf_yaml_load(file_name, text, length, errors, ret_document);
    if (result == 0)
        add_synonyms(hf_cluster_keys, hf_yaml_root(*ret_document));
    return result;
}

static enum hf_engine_kind kind_of(const struct hf_yaml *instance)
{
    const struct hf_yaml *engine = hf_yaml_get(instance, "engine");
    const struct hf_yaml *type =
        engine && engine->type == HF_YAML_SCALAR ? engine : hf_yaml_get(engine, "type");
    return type ? hf_engine_find(type->text) : HF_ENGINE_KINDS;
}

static void read_nodes(struct hf_reader *r)
{
    for (unsigned i = 0; i < HF_NODES_MAX; i++) {
        struct hf_node_spec *node = &r->spec->nodes[i];
        if (!r->nodes[i])
            continue;
        hf_reader_enter(r, "node", node->name);
        hf_read_map_of(r, hf_key_find(hf_cluster_keys, "nodes"), r->nodes[i], node);
    }
}

static void read_instances(struct hf_reader *r)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        struct hf_instance_spec *instance = &r->spec->instances[i];
        if (!r->instances[i])
            continue;
        hf_reader_enter(r, "instance", instance->name);
        enum hf_engine_kind kind = kind_of(r->instances[i]);
        r->engine = hf_engine(kind);
        r->engine_is = kind < HF_ENGINE_KINDS ? r->engine->is : HF_ENGINE_ANY;
        hf_read_map(r, hf_instance_keys, r->instances[i], instance);
    }
}

void hf_read_spec(struct hf_reader *r)
{
    struct hf_cluster_spec *cluster = &r->spec->cluster;
    hf_cluster_spec_init(cluster);
    if (r->current) {
        memcpy(cluster->ext, r->current->cluster.ext, sizeof(cluster->ext));
        cluster->ext_len = r->current->cluster.ext_len;
    }
    hf_read_names(r);
    hf_reader_enter(r, "", "");
    r->engine = hf_engine(HF_ENGINE_KINDS);
    r->engine_is = HF_ENGINE_ANY;
    hf_read_map(r, hf_cluster_keys, r->root, cluster);
    read_nodes(r);
    read_instances(r);
}
