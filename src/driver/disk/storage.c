/* storage.c - finds the layers and members of a volume. storage_activate.c changes their state. */
#include "driver/disk/storage.h"

#include <inttypes.h>
#include <stdio.h>

#include "driver/disk/disk.h"
#include "driver/disk/kin.h"
#include "driver/disk/layers/layer.h"

static const struct hf_layer *const layers[] = {
#define HF_LAYER(name) &hf_##name##_layer,
#include "driver/disk/layers/layers.def"
#undef HF_LAYER
    NULL};

void hf_storage_init(struct hf_driver_disk *disk, const char *device, const char *key_file)
{
    memset(disk, 0, sizeof(*disk));
    (void)snprintf(key_file[0] ? disk->encrypted : disk->device, HF_DRIVER_PATH_MAX, "%s", device);
    (void)snprintf(disk->key_file, sizeof(disk->key_file), "%s", key_file);
    if (key_file[0])
        (void)snprintf(disk->device, sizeof(disk->device),
                       "/dev/mapper/" HF_MAPPING_PREFIX "%016" PRIx64, hf_layer_hash(device));
}

const struct hf_layer *hf_layer_next(const struct hf_driver_disk *disk, unsigned *next)
{
    while (layers[*next])
        if (layers[(*next)++]->applies(disk))
            return layers[*next - 1];
    return NULL;
}

const struct hf_layer *hf_layer_remote(const struct hf_driver_disk *disk)
{
    for (const struct hf_layer *const *layer = layers; *layer; layer++)
        if ((*layer)->mount && (*layer)->applies(disk))
            return *layer;
    return NULL;
}

static const struct hf_layer *pool_of(const struct hf_driver_disk *disk)
{
    for (const struct hf_layer *const *layer = layers; *layer; layer++)
        if ((*layer)->members && (*layer)->applies(disk))
            return *layer;
    return NULL;
}

bool hf_storage_is_pooled(const struct hf_driver_disk *disk)
{
    return pool_of(disk) != NULL;
}

bool hf_storage_is_remote(const struct hf_driver_disk *disk)
{
    return hf_layer_remote(disk) != NULL;
}

bool hf_layer_owns(const struct hf_driver_disk *disk, const struct hf_mapping *mapping)
{
    for (const struct hf_layer *const *layer = layers; *layer; layer++)
        if ((*layer)->owns && (*layer)->owns(disk, mapping) && (*layer)->applies(disk))
            return true;
    return false;
}

void hf_layer_locate(const char *device, struct hf_member *ret)
{
    memset(ret, 0, sizeof(*ret));
    (void)snprintf(ret->device, sizeof(ret->device), "%s", device);
    (void)snprintf(ret->lun, sizeof(ret->lun), "%s", device);
    for (const struct hf_layer *const *layer = layers; *layer; layer++)
        if ((*layer)->locate)
            (*layer)->locate(ret);
}

bool hf_layer_add_member(struct hf_members *members, const struct hf_member *added)
{
    struct hf_member member = *added;
    bool listed = false;
    for (uint32_t m = 0; m < members->count; m++) {
        struct hf_member *other = &members->list[m];
        listed |= strcmp(other->device, member.device) == 0;
        if (strcmp(other->lun, member.lun) != 0)
            continue;
        member.repeated = true;
        member.optional &= other->optional;
        other->optional = member.optional;
    }
    if (listed)
        return true;
    if (members->count == HF_LUNS_MAX)
        return false;
    members->list[members->count++] = member;
    return true;
}

static bool add_members(const struct hf_driver_disk *disks, uint32_t d, enum hf_lookup lookup,
                        struct hf_members *ret, struct hf_driver_reply *reply)
{
    const struct hf_layer *pool = pool_of(&disks[d]);
    struct hf_member member;
    if (pool)
        return pool->members(&disks[d], lookup, ret, reply);
    if (hf_storage_is_remote(&disks[d]))
        return true;
    hf_layer_locate(hf_storage_source(&disks[d]), &member);
    return hf_layer_add_member(ret, &member);
}

bool hf_storage_members(const struct hf_driver_disk *disks, uint32_t count, enum hf_lookup lookup,
                        struct hf_members *ret, struct hf_driver_reply *reply)
{
    struct hf_driver_reply unused = {0};
    bool complete = true;
    reply = reply ? reply : &unused;
    ret->count = 0;
    ret->uncertain = false;
    ret->redundancy = HF_REDUNDANCY_INTACT;
    for (uint32_t d = 0; d < count && d < HF_DRIVER_DISKS_MAX; d++) {
        uint32_t first = ret->count;
        complete &= add_members(disks, d, lookup, ret, reply);
        for (uint32_t m = first; m < ret->count; m++)
            ret->list[m].disk = d;
    }
    if (!complete && reply->status == HF_DRV_OK)
        hf_reply_fail(reply, HF_DRV_FAILED, E2BIG,
                      "the instance uses more than %u LUNs or partitions", HF_LUNS_MAX);
    return complete;
}

void hf_storage_layers(const struct hf_driver_disk *disk, struct hf_strbuf *out)
{
    const struct hf_layer *layer = NULL;
    for (unsigned next = 0; (layer = hf_layer_next(disk, &next)) != NULL;)
        hf_strbuf_addf(out, "%s%s", out->length ? " " : "", layer->name);
}

uint64_t hf_storage_revision(void)
{
    uint64_t sum = 0;
    for (const struct hf_layer *const *layer = layers; *layer; layer++)
        sum += (*layer)->revision ? (*layer)->revision() : 0;
    return sum;
}

bool hf_storage_is_seen(const struct hf_driver_disk *disk)
{
    struct hf_members members;
    bool seen = hf_storage_members(disk, 1, HF_LOOKUP_CACHED, &members, NULL);
    bool any = members.count == 0;
    for (uint32_t m = 0; seen && m < members.count; m++) {
        bool visible = hf_disk_is_seen(members.list[m].lun);
        seen = visible || members.list[m].optional;
        any |= visible;
    }
    return seen && any;
}

bool hf_storage_is_unmanaged(const struct hf_driver_disk *disk)
{
    struct hf_members members;
    (void)hf_storage_members(disk, 1, HF_LOOKUP_CACHED, &members, NULL);
    for (uint32_t m = 0; m < members.count; m++) {
        struct hf_kin_line line;
        struct hf_mapping mapping;
        dev_t number = 0;
        if (hf_disk_number(members.list[m].device, &number) < 0 ||
            !hf_mapping_read(number, "", &mapping))
            continue;
        hf_kin_read(members.list[m].device, &line);
        if (hf_kin_uses_lvm(&line) ||
            (disk->enclosed && hf_mapping_read(number, "CRYPT-", &mapping)))
            return true;
    }
    return false;
}

int hf_storage_number(const struct hf_driver_disk *disk, dev_t *ret)
{
    const struct hf_layer *remote = hf_layer_remote(disk);
    return remote ? remote->number(disk, ret) : hf_disk_number(disk->device, ret);
}

void hf_storage_examine(const struct hf_driver_disk *disk, bool thorough, struct hf_strbuf *out)
{
    const struct hf_layer *layer = NULL;
    for (unsigned next = 0; (layer = hf_layer_next(disk, &next)) != NULL;)
        if (layer->examine)
            layer->examine(disk, thorough, out);
}
