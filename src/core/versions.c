#include "core/versions.h"

#include <string.h>

#include "base/assert.h"
#include "core/message.h"
#include "core/state.h"
#include "core/tables.h"

static const struct hf_table *table_of(uint8_t kind)
{
    return kind == HF_RECORD_CLUSTER_SPEC ? &hf_table_cluster_spec
           : kind == HF_RECORD_NODE_SPEC  ? &hf_table_node_spec
                                          : &hf_table_instance_spec;
}

/* The place of an entity; NULL: there is none, or it is of a newer version. */
static void *entity_of(struct hf_spec *spec, uint8_t kind, uint16_t slot)
{
    if (kind == HF_RECORD_CLUSTER_SPEC)
        return &spec->cluster;
    if (kind == HF_RECORD_NODE_SPEC && slot < HF_NODES_MAX)
        return &spec->nodes[slot];
    return kind == HF_RECORD_INSTANCE_SPEC && slot < HF_INSTANCES_MAX ? &spec->instances[slot]
                                                                      : NULL;
}

static void drop_oldest(struct hf_versions *versions)
{
    uint32_t length = versions->list[0].length;
    versions->used -= length;
    versions->count--;
    memmove(versions->replaced, versions->replaced + length, versions->used);
    memset(versions->replaced + versions->used, 0, length);
    memmove(versions->list, versions->list + 1, versions->count * sizeof(versions->list[0]));
    memset(&versions->list[versions->count], 0, sizeof(versions->list[0]));
}

void hf_versions_begin(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    struct hf_versions *versions = &state->versions;
    if (versions->count == HF_VERSIONS_MAX)
        drop_oldest(versions);
    struct hf_version *version = &versions->list[versions->count++];
    bool of_node = change->type == HF_CHANGE_NODE_ADD || change->type == HF_CHANGE_NODE_REMOVE;
    version->version = state->config_version + 1;
    version->wall_ms = wall_ms;
    version->type = change->type;
    version->node = of_node ? change->node : change->origin;
    if (change->type == HF_CHANGE_CONFIG || change->type == HF_CHANGE_NODE_REMOVE)
        memcpy(version->who, change->text, sizeof(version->who) - 1);
    if (change->type == HF_CHANGE_CONFIG)
        memcpy(version->source, change->address2, sizeof(version->source));
}

/* What does not fit beside all others does not fit at all: there is no way back over this one. */
static void give_up(struct hf_versions *versions)
{
    struct hf_version *version = &versions->list[0];
    HF_ASSERT(versions->count == 1);
    memset(versions->replaced, 0, versions->used);
    versions->used = version->length = 0;
    version->lost = true;
}

/* A record: of a free slot its kind and place alone. */
static size_t encode(uint16_t format, struct hf_spec *spec, uint8_t kind, uint16_t slot,
                     uint8_t bytes[HF_ENTITY_MAX])
{
    struct hf_writer_buf out = {bytes, HF_ENTITY_MAX, 0, false, format};
    const char *name = entity_of(spec, kind, slot); /* each begins with it */
    HF_ASSERT(name);
    hf_write_u8(&out, kind);
    hf_write_u16(&out, slot);
    if (name[0])
        hf_encode(&out, table_of(kind), name);
    HF_ASSERT(!out.overflow);
    return out.length;
}

static void keep(struct hf_versions *versions, const uint8_t *bytes, size_t length)
{
    while (versions->count > 1 && versions->used + 2 + length > HF_REPLACED_MAX)
        drop_oldest(versions);
    if (versions->used + 2 + length > HF_REPLACED_MAX)
        give_up(versions);
    struct hf_version *version = &versions->list[versions->count - 1];
    if (version->lost)
        return;
    struct hf_writer_buf to = {versions->replaced, HF_REPLACED_MAX, versions->used, false, 0};
    hf_write_u16(&to, (uint16_t)length);
    hf_write_bytes(&to, bytes, length);
    version->length += (uint32_t)(to.length - versions->used);
    versions->used = (uint32_t)to.length;
}

void hf_versions_keep(struct hf_state *state, uint8_t kind, uint16_t slot)
{
    uint8_t bytes[HF_ENTITY_MAX];
    size_t length = encode(state->format, &state->spec, kind, slot, bytes);
    keep(&state->versions, bytes, length);
}

static void keep_other(struct hf_state *state, struct hf_spec *next, uint8_t kind, uint16_t slot)
{
    uint8_t before[HF_ENTITY_MAX], after[HF_ENTITY_MAX];
    size_t length = encode(state->format, &state->spec, kind, slot, before);
    if (encode(state->format, next, kind, slot, after) != length || memcmp(before, after, length))
        keep(&state->versions, before, length);
}

void hf_versions_keep_replaced(struct hf_state *state, const struct hf_spec *next)
{
    struct hf_spec *to = (struct hf_spec *)(uintptr_t)next; /* only read */
    keep_other(state, to, HF_RECORD_CLUSTER_SPEC, 0);
    for (uint16_t n = 0; n < HF_NODES_MAX; n++)
        keep_other(state, to, HF_RECORD_NODE_SPEC, n);
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        if (state->spec.instances[i].name[0] || to->instances[i].name[0])
            keep_other(state, to, HF_RECORD_INSTANCE_SPEC, i);
    }
}

static bool read_record(struct hf_reader_buf *in, struct hf_reader_buf *ret_item)
{
    size_t length = hf_read_u16(in);
    const uint8_t *bytes = hf_read_bytes(in, length);
    *ret_item = (struct hf_reader_buf){bytes, length, 0, false, HF_FORMAT_ALL};
    return bytes != NULL && !in->bad && length >= 3;
}

bool hf_versions_valid(const struct hf_versions *versions)
{
    uint64_t sum = 0;
    if (versions->count > HF_VERSIONS_MAX || versions->used > HF_REPLACED_MAX)
        return false;
    for (uint32_t v = 0; v < versions->count; v++) {
        struct hf_reader_buf item, in = {versions->replaced, 0, sum, false, HF_FORMAT_ALL};
        sum += versions->list[v].length;
        in.length = sum;
        if (sum > versions->used)
            return false;
        while (in.at < in.length) {
            if (!read_record(&in, &item))
                return false;
        }
    }
    return sum == versions->used;
}

void hf_versions_clear(struct hf_versions *versions)
{
    size_t used = versions->used < HF_REPLACED_MAX ? versions->used : HF_REPLACED_MAX;
    memset(versions->replaced, 0, used);
    memset(versions, 0, offsetof(struct hf_versions, replaced));
}

void hf_versions_copy(struct hf_versions *to, const struct hf_versions *from)
{
    if (to->used > from->used)
        memset(to->replaced + from->used, 0, to->used - from->used);
    memcpy(to, from, offsetof(struct hf_versions, replaced) + from->used);
}

static void free_slot(struct hf_spec *spec, uint8_t kind, void *entity)
{
    if (kind == HF_RECORD_CLUSTER_SPEC)
        hf_cluster_spec_init(&spec->cluster);
    else
        memset(entity, 0, table_of(kind)->size);
}

bool hf_versions_undo(const struct hf_versions *versions, uint32_t at, uint32_t *offset,
                      struct hf_spec *spec)
{
    const struct hf_version *version = &versions->list[at];
    struct hf_reader_buf item, in = {versions->replaced, *offset, 0, false, HF_FORMAT_ALL};
    *offset -= version->length;
    in.at = *offset;
    while (in.at < in.length) {
        if (!read_record(&in, &item))
            return false;
        uint8_t kind = hf_read_u8(&item);
        void *entity = entity_of(spec, kind, hf_read_u16(&item));
        if (entity && item.at == item.length)
            free_slot(spec, kind, entity);
        else if (entity && !hf_decode(&item, table_of(kind), entity))
            return false;
    }
    return !version->lost;
}

uint64_t hf_versions_oldest(const struct hf_state *state)
{
    uint64_t oldest = state->config_version;
    for (uint32_t v = state->versions.count; v > 0 && !state->versions.list[v - 1].lost; v--)
        oldest = state->versions.list[v - 1].version - 1;
    return oldest || !state->config_version ? oldest : 1; /* before the first there was none */
}

bool hf_versions_spec(const struct hf_state *state, uint64_t version, struct hf_spec *spec)
{
    const struct hf_versions *versions = &state->versions;
    uint32_t offset = versions->used;
    uint64_t here = state->config_version;
    hf_spec_assign(spec, &state->spec);
    for (uint32_t v = versions->count; v > 0 && here > version; v--) {
        if (versions->list[v - 1].version != here ||
            !hf_versions_undo(versions, v - 1, &offset, spec))
            return false;
        here--;
    }
    return here == version;
}

/* Of each slot then, the slot now of the node with that name; HF_NODE_NONE: it is gone. */
static void map_nodes(const struct hf_spec *now, const struct hf_spec *then, uint8_t *map)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        map[n] =
            then->nodes[n].name[0] ? hf_spec_find_node(now, then->nodes[n].name) : HF_NODE_NONE;
}

static uint64_t mapped(uint64_t nodes, const uint8_t *map)
{
    uint64_t to = 0;
    for (; nodes; nodes &= nodes - 1) {
        uint8_t n = map[__builtin_ctzll(nodes)];
        to |= n == HF_NODE_NONE ? 0 : 1ull << n;
    }
    return to;
}

/* Returns false when nobody is left who may run it. */
static bool map_owners(struct hf_instance_spec *instance, const uint8_t *map)
{
    uint8_t kept = 0;
    for (unsigned p = 0; p < instance->preferred_count; p++) {
        uint8_t n = map[instance->preferred[p]];
        if (n != HF_NODE_NONE)
            instance->preferred[kept++] = n;
    }
    memset(instance->preferred + kept, 0, instance->preferred_count - kept);
    instance->preferred_count = kept;
    if (!instance->possible)
        return true; /* every node may */
    instance->possible = mapped(instance->possible, map);
    return instance->possible != 0;
}

static void settings_of_then(struct hf_node_spec *node, const struct hf_node_spec *then)
{
    memcpy(node->site, then->site, sizeof(node->site));
    memcpy(node->capacity, then->capacity, sizeof(node->capacity));
    node->role = then->role;
}

uint16_t hf_versions_for_now(const struct hf_spec *now, struct hf_spec *spec)
{
    struct hf_node_spec nodes[HF_NODES_MAX];
    uint8_t map[HF_NODES_MAX];
    uint16_t orphan = HF_INSTANCE_NONE;
    map_nodes(now, spec, map);
    memcpy(nodes, now->nodes, sizeof(nodes));
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (map[n] != HF_NODE_NONE)
            settings_of_then(&nodes[map[n]], &spec->nodes[n]);
    }
    memcpy(spec->nodes, nodes, sizeof(nodes));
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        if (spec->instances[i].name[0] && !map_owners(&spec->instances[i], map) &&
            !hf_spec_is_member(&spec->instances[i]))
            orphan = i;
    }
    return orphan;
}
