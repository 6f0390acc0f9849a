#include "cli/setup/disks.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "base/match.h"
#include "base/volume.h"
#include "cli/setup/contents.h"
#include "validate/device_names.h"
#include "validate/same_disk.h"

#define BY_ID "/dev/disk/by-id/"

static bool starts(const char *text, const char *with)
{
    return strncmp(text, with, strlen(with)) == 0;
}

/* Whether a device whose WWID starts with kind is built on the named one. */
static bool is_below(const json_t *disks, const char *name, const char *kind)
{
    size_t i = 0;
    json_t *disk = NULL;
    json_array_foreach((json_t *)(uintptr_t)disks, i, disk)
    {
        if (starts(hf_json_text(disk, "wwid"), kind) &&
            hf_json_contains(json_object_get(disk, "paths"), name))
            return true;
    }
    return false;
}

/* A node with multipath and one without tell the same disk differently: mpath-36001405... and
 * naa.6001405... What stands first in the former is the kind of number. */
static bool identity_of(const json_t *disk, char ret[HF_DISK_IDENTITY_MAX])
{
    const char *wwid = hf_json_text(disk, "wwid");
    const char *name = hf_json_text(disk, "name");
    const char *kind = "";
    if (starts(wwid, "mpath-3")) {
        kind = "naa.";
        wwid += strlen("mpath-3");
    } else if (starts(wwid, "mpath-2")) {
        kind = "eui.";
        wwid += strlen("mpath-2");
    } else if (starts(wwid, "mpath-")) {
        wwid += strlen("mpath-");
    } else if (starts(name, "dm-") || starts(name, "md") || starts(wwid, "t10.ATA")) {
        return false;
    }
    int length = snprintf(ret, HF_DISK_IDENTITY_MAX, "%s%s", kind, wwid);
    return wwid[0] && length > 0 && (size_t)length < HF_DISK_IDENTITY_MAX;
}

/* How good a name is for cluster.yaml; the WWN's is what the documents use. */
static int worth(const char *link)
{
    if (starts(link, BY_ID "wwn-"))
        return 3;
    if (starts(link, BY_ID))
        return 2;
    return starts(link, "/dev/disk/") || starts(link, "/dev/mapper/") ? 1 : 0;
}

static bool all_have(const struct hf_found_disk *disk, const char *link)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (disk->on[n] && !hf_json_contains(json_object_get(disk->on[n], "links"), link))
            return false;
    return true;
}

const json_t *hf_found_disk_facts(const struct hf_found_disk *disk)
{
    unsigned first = 0;
    while (first + 1 < HF_NODES_MAX && !disk->on[first])
        first++;
    return disk->on[first];
}

static void choose_device(struct hf_found_disk *disk)
{
    size_t i = 0;
    json_t *one = NULL;
    json_array_foreach(json_object_get(hf_found_disk_facts(disk), "links"), i, one)
    {
        const char *link = json_string_value(one);
        if (!link || worth(link) == 0 || !all_have(disk, link))
            continue;
        if (!disk->device || worth(link) > worth(disk->device))
            disk->device = link;
    }
}

/* A name of the configuration, on one node. */
struct use {
    const struct hf_disk_claim *claim;
    unsigned node;
    struct hf_found_disk *list;
    size_t count;
};

/* The disk that it means, or any below it. */
static void one_device(void *user, const struct hf_device_name *device, unsigned depth)
{
    const struct use *use = user;
    (void)depth;
    for (size_t k = 0; k < use->count; k++) {
        struct hf_found_disk *disk = &use->list[k];
        if (!disk->on[use->node] || !hf_json_is(disk->on[use->node], "name", device->kernel))
            continue;
        if (use->claim->instance == HF_INSTANCE_NONE)
            disk->witness = true;
        else
            disk->instance = use->claim->instance;
    }
}

/* False: no memory. */
static bool find_users(const struct hf_validate_input *input, struct hf_found_disk *list,
                       size_t count)
{
    size_t claimed = 0;
    struct hf_disk_claim *claims = hf_disk_claims(input->spec, &claimed);
    bool fine = claims || !claimed;
    for (unsigned n = 0; n < HF_NODES_MAX && fine && claimed; n++) {
        struct hf_device_names names = {0};
        if (!input->facts[n])
            continue;
        fine = hf_device_names_read(input->facts[n], &names) == 0;
        for (size_t c = 0; fine && c < claimed; c++) {
            struct use use = {&claims[c], n, list, count};
            if (claims[c].nodes >> n & 1)
                hf_device_names_walk(&names, claims[c].device, one_device, &use);
        }
        hf_device_names_release(&names);
    }
    free(claims);
    return fine;
}

static struct hf_found_disk *entry_of(struct hf_found_disk *list, size_t *count,
                                      const char *identity)
{
    for (size_t k = 0; k < *count; k++)
        if (strcmp(list[k].identity, identity) == 0)
            return &list[k];
    struct hf_found_disk *entry = &list[(*count)++];
    *entry = (struct hf_found_disk){.instance = HF_INSTANCE_NONE};
    (void)snprintf(entry->identity, sizeof(entry->identity), "%s", identity);
    return entry;
}

static void take_node(const struct hf_validate_input *input, unsigned node,
                      struct hf_found_disk *list, size_t *count)
{
    const json_t *disks = json_object_get(input->facts[node], "disks");
    size_t i = 0;
    json_t *disk = NULL;
    json_array_foreach((json_t *)(uintptr_t)disks, i, disk)
    {
        char identity[HF_DISK_IDENTITY_MAX];
        if (is_below(disks, hf_json_text(disk, "name"), "mpath-") || !identity_of(disk, identity))
            continue;
        struct hf_found_disk *entry = entry_of(list, count, identity);
        if (!entry->on[node])
            entry->on[node] = disk;
        if (hf_disk_works(input->facts[node], disk))
            entry->seen |= UINT64_C(1) << node;
        entry->mapped |= is_below(disks, hf_json_text(disk, "name"), "");
        entry->unlike |=
            hf_json_int(disk, "bytes") != hf_json_int(hf_found_disk_facts(entry), "bytes");
    }
}

static int compare(const void *left, const void *right)
{
    const struct hf_found_disk *a = left;
    const struct hf_found_disk *b = right;
    if (a->instance != b->instance)
        return a->instance < b->instance ? -1 : 1;
    return strcmp(a->device ? a->device : a->identity, b->device ? b->device : b->identity);
}

uint64_t hf_disks_looked_at(const struct hf_validate_input *input)
{
    uint64_t nodes = 0;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        nodes |= input->facts[n] ? UINT64_C(1) << n : 0;
    return nodes;
}

struct hf_found_disk *hf_disks_find(const struct hf_validate_input *input, size_t *ret_count)
{
    size_t room = 0;
    *ret_count = 0;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        room += json_array_size(json_object_get(input->facts[n], "disks"));
    struct hf_found_disk *list = room ? calloc(room, sizeof(*list)) : NULL;
    if (!list) {
        *ret_count = room;
        return NULL;
    }
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        take_node(input, n, list, ret_count);
    for (size_t k = 0; k < *ret_count; k++)
        choose_device(&list[k]);
    if (!find_users(input, list, *ret_count)) {
        free(list);
        return NULL;
    }
    qsort(list, *ret_count, sizeof(*list), compare);
    return list;
}

bool hf_found_disk_partitioned(const struct hf_found_disk *disk)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (json_array_size(json_object_get(disk->on[n], "partitions")) > 0)
            return true;
    return hf_json_bool(disk->contents, "partitions");
}

const char *hf_found_disk_content(const struct hf_found_disk *disk)
{
    const char *content = hf_json_bool(disk->contents, "partitions")
                              ? "partitions"
                              : json_string_value(json_object_get(disk->contents, "content"));
    for (unsigned n = 0; n < HF_NODES_MAX && !(content && content[0]); n++)
        if (json_object_get(disk->on[n], "content"))
            content = hf_json_text(disk->on[n], "content");
    return content;
}

bool hf_found_disk_layered(const struct hf_found_disk *disk)
{
    static const char *const layers[] = {HF_CONTENT_LVM, HF_CONTENT_LUKS, "partitions", NULL};
    const char *content = hf_found_disk_content(disk);
    return disk->mapped || hf_found_disk_partitioned(disk) ||
           (content && hf_word_in(strcmp, content, layers));
}

bool hf_disks_same_name(const char *one, const char *other)
{
    struct hf_volume_name first;
    struct hf_volume_name second;
    if (hf_volume_parse(one, &first) && hf_volume_parse(other, &second))
        return strcmp(first.group, second.group) == 0 && strcmp(first.volume, second.volume) == 0;
    return strcmp(one, other) == 0;
}

json_t *hf_disks_volume(const struct hf_found_disk *list, size_t count, const char *device)
{
    json_t *found = NULL;
    for (size_t k = 0; k < count; k++) {
        const json_t *volumes = json_object_get(list[k].contents, "volumes");
        for (size_t v = 0; v < json_array_size(volumes); v++) {
            json_t *volume = json_array_get(volumes, v);
            if (!hf_disks_same_name(hf_json_text(volume, "device"), device))
                continue;
            if (json_is_string(json_object_get(volume, "content")))
                return volume;
            found = volume;
        }
    }
    return found;
}

void hf_disks_free(struct hf_found_disk *list, size_t count)
{
    for (size_t k = 0; list && k < count; k++)
        json_decref(list[k].contents);
    free(list);
}
