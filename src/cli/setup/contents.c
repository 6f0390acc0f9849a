/* contents.c - finds the partitions, logical volumes and signatures on a LUN. */
#include "cli/setup/contents.h"

#include <blkid/blkid.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/json.h"
#include "driver/disk/disk.h"
#include "driver/disk/layers/lvm/metadata.h"

#define SECTOR 512U
#define AMBIGUOUS (-2) /* from blkid_do_safeprobe */
#define MAPPED "/dev/disk/by-id/dm-uuid-"

/* Sets the entry's content unless the range is unreadable. Start and size 0 mean the whole device.
 */
static void probe_range(int fd, uint64_t start, uint64_t size, json_t *entry)
{
    const char *type = "";
    blkid_probe probe = (start | size) >> 62 ? NULL : blkid_new_probe();
    if (probe && blkid_probe_set_device(probe, fd, (blkid_loff_t)start, (blkid_loff_t)size) == 0) {
        (void)blkid_probe_enable_partitions(probe, 1);
        int r = blkid_do_safeprobe(probe);
        if (r == AMBIGUOUS)
            type = "multiple signatures";
        else if (blkid_probe_lookup_value(probe, "TYPE", &type, NULL) != 0 &&
                 blkid_probe_lookup_value(probe, "PTTYPE", &type, NULL) == 0)
            (void)json_object_set_new(entry, "partitions", json_true());
        if (r >= 0 || r == AMBIGUOUS)
            (void)json_object_set_new(entry, "content", json_string(type));
    }
    blkid_free_probe(probe);
}

/* Returns the entry for the device, and adds one if necessary. Takes the reference to device. */
static json_t *volume_entry(json_t *volumes, json_t *device, const char *kind)
{
    size_t k = 0;
    while (k < json_array_size(volumes) &&
           !json_equal(json_object_get(json_array_get(volumes, k), "device"), device))
        k++;
    if (k == json_array_size(volumes))
        (void)json_array_append_new(volumes, json_pack("{s:O, s:s, s:n, s:n}", "device", device,
                                                       "kind", kind, "content", "volume_group"));
    json_decref(device);
    return json_array_get(volumes, k);
}

/* ---- LVM ---- */

static json_t *child(json_t *parent, const char *name)
{
    if (name[0] && !json_object_get(parent, name))
        (void)json_object_set_new(parent, name, json_object());
    return name[0] ? json_object_get(parent, name) : parent;
}

/* Keeps the first value of each key, which for a logical volume is that of its first segment. */
static void collect(void *user, const char *section, const char *entry, const char *key,
                    const char *rest)
{
    json_t *object = child(child(user, section), entry);
    if (strncmp(rest, "= ", 2) == 0 && !json_object_get(object, key)) {
        (void)json_object_set_new(object, key, json_string(rest + 2));
    } else if (key[0] == '"' && !json_object_get(object, "first_pv")) { /* "pv0", 25 */
        (void)json_object_set_new(object, "first_pv",
                                  json_stringn(key + 1, strcspn(key + 1, "\"")));
        (void)json_object_set_new(object, "first_extent", json_string(rest));
    }
}

static uint64_t number(const json_t *object, const char *key)
{
    return strtoull(hf_json_text(object, key), NULL, 10);
}

static bool has_id(const json_t *physical, const char *id)
{
    for (const char *at = hf_json_text(physical, "id"); *at; at++)
        if (!strchr("\"-", *at) && *at != *id++)
            return false;
    return !*id;
}

static void add_logical_volumes(int fd, uint64_t start, json_t *entry, json_t *volumes)
{
    if (!hf_json_is(entry, "content", HF_CONTENT_LVM))
        return;
    json_t *tree = json_object();
    const struct hf_lvm_source source = {fd, start, "", collect, tree};
    struct hf_lvm_metadata group;
    char id[HF_LVM_ID_SIZE] = "";
    const char *name = NULL;
    json_t *logical = NULL;
    if (hf_lvm_read_from(&source, id, &group) && group.sequence)
        (void)json_object_set_new(entry, "volume_group", json_string(group.name));
    else
        (void)json_object_clear(tree);
    uint64_t extent = number(tree, "extent_size") * SECTOR;
    json_object_foreach(json_object_get(tree, "logical_volumes"), name, logical)
    {
        const char *type = hf_json_text(logical, "type");
        if (!strstr(hf_json_text(logical, "status"), "VISIBLE") || strstr(type, "-pool") ||
            strstr(type, "snapshot"))
            continue;
        json_t *volume =
            volume_entry(volumes, json_sprintf("/dev/%s/%s", group.name, name), "logical volume");
        const json_t *physical = json_object_get(json_object_get(tree, "physical_volumes"),
                                                 hf_json_text(logical, "first_pv"));
        (void)json_object_set_new(volume, "volume_group", json_string(group.name));
        if (has_id(physical, id))
            probe_range(fd,
                        start + number(physical, "pe_start") * SECTOR +
                            number(logical, "first_extent") * extent,
                        extent, volume);
    }
    json_decref(tree);
}

/* ---- Partitions ---- */

/* The link that udev creates. */
static json_t *partition_name(const char *device, int index)
{
    if (strncmp(device, MAPPED, strlen(MAPPED)) == 0)
        return json_sprintf(MAPPED "part%d-%s", index, device + strlen(MAPPED));
    return json_sprintf("%s-part%d", device, index);
}

static void add_partitions(int fd, const char *device, json_t *volumes)
{
    blkid_probe probe = blkid_new_probe();
    blkid_partlist list = probe && blkid_probe_set_device(probe, fd, 0, 0) == 0
                              ? blkid_probe_get_partitions(probe)
                              : NULL;
    for (int k = 0; list && k < blkid_partlist_numof_partitions(list); k++) {
        blkid_partition partition = blkid_partlist_get_partition(list, k);
        if (blkid_partition_is_extended(partition))
            continue;
        uint64_t start = (uint64_t)blkid_partition_get_start(partition) * SECTOR;
        json_t *entry = volume_entry(
            volumes, partition_name(device, blkid_partition_get_partno(partition)), "partition");
        probe_range(fd, start, (uint64_t)blkid_partition_get_size(partition) * SECTOR, entry);
        add_logical_volumes(fd, start, entry, volumes);
    }
    blkid_free_probe(probe);
}

json_t *hf_contents_read(const char *device)
{
    int fd = open(device, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return NULL;
    json_t *contents = json_pack("{s:[]}", "volumes");
    json_t *volumes = json_object_get(contents, "volumes");
    hf_disk_read_begin(fd);
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED); /* another node may have written */
    probe_range(fd, 0, 0, contents);
    add_logical_volumes(fd, 0, contents, volumes);
    if (hf_json_bool(contents, "partitions"))
        add_partitions(fd, device, volumes);
    hf_disk_turn_end(fd);
    (void)close(fd);
    if (json_object_get(contents, "content"))
        return contents;
    json_decref(contents);
    return NULL;
}

bool hf_content_is_mountable(const char *content)
{
    return strcmp(content, "ext4") == 0 || strcmp(content, "xfs") == 0;
}

const char *hf_contents_describe(const json_t *entry, char *ret, size_t size)
{
    const char *kind = hf_json_text(entry, "kind");
    const char *content = hf_json_text(entry, "content");
    const char *group = "";
    if (strcmp(content, HF_CONTENT_LVM) == 0) {
        group = hf_json_text(entry, "volume_group");
        content = group[0] ? "LVM volume group " : "LVM physical volume";
    } else if (strcmp(content, HF_CONTENT_LUKS) == 0) {
        content = "LUKS (needs key_file)";
    } else if (hf_json_bool(entry, "partitions")) {
        content = "partitions";
    }
    (void)snprintf(ret, size, "%s%s%s%s", kind, kind[0] && content[0] ? ", " : "", content, group);
    return ret;
}
