/* volume_here.c - describes the layers and LUNs of a configured disk on this node. */
#include <stdio.h>

#include "cli/validate/source.h"
#include "daemon/words/disks.h"
#include "daemon/words/reply.h"
#include "driver/disk/disk.h"
#include "driver/disk/filesystem_check.h"
#include "driver/disk/layers/mapper.h"

static bool add_kernel_name(json_t *list, const char *device)
{
    char path[HF_DRIVER_PATH_MAX];
    dev_t number = 0;
    return hf_disk_number(device, &number) == 0 && hf_block_path(number, path) &&
           json_array_append_new(list, json_string(path + strlen("/dev/"))) == 0;
}

/* NULL if only the quick tests ran, and found nothing. */
static json_t *problems_of(const struct hf_driver_disk *disk, bool thorough, json_t *warnings)
{
    struct hf_strbuf HF_STRBUF_CLEANUP lines;
    hf_strbuf_init(&lines);
    hf_storage_examine(disk, thorough, &lines);
    json_t *list = thorough || lines.length ? json_array() : NULL;
    for (char *rest = lines.data; rest && *rest;) {
        const char *line = strsep(&rest, "\n");
        bool minor = hf_strbuf_tag_of(&lines, line) == HF_FINDING_MINOR;
        (void)json_array_append_new(minor ? warnings : list, hf_control_text(line));
    }
    return list;
}

/* The same for every spelling of the device; NULL if it is a block device on all nodes. */
static json_t *name_of(const struct hf_driver_disk *disk)
{
    struct hf_volume_name name;
    if (hf_storage_is_pooled(disk) && hf_volume_parse(hf_storage_source(disk), &name))
        return json_sprintf("%s/%s", name.group, name.volume);
    return hf_storage_is_remote(disk) ? json_string(disk->device) : NULL;
}

json_t *hf_volume_here(void *user, const struct hf_spec *spec, uint16_t instance, unsigned d,
                       bool thorough)
{
    struct hf_driver_disk disk;
    struct hf_members members;
    struct hf_strbuf HF_STRBUF_CLEANUP layers;
    char content[32];
    (void)user;
    hf_strbuf_init(&layers);
    hf_step_disk(spec, instance, &spec->instances[instance].disks[d], &disk);
    bool present = hf_storage_members(&disk, 1, HF_LOOKUP_CURRENT, &members, NULL);
    bool partial = members.redundancy >= HF_REDUNDANCY_MISSING;
    present &= !partial; /* nodes compare their LUNs by position */
    hf_storage_layers(&disk, &layers);
    if (!layers.length)
        return NULL;
    json_t *paths = json_array();
    json_t *warnings = json_array();
    json_t *luns = json_array();
    for (uint32_t m = 0; present && m < members.count; m++)
        present = add_kernel_name(paths, members.list[m].device) &&
                  add_kernel_name(luns, members.list[m].lun);
    bool read =
        present && hf_filesystem_find(hf_storage_source(&disk), content, sizeof(content)) == 0;
    return json_pack("{s:s, s:b, s:o, s:o, s:o*, s:o*, s:o, s:s*}", "layers", layers.data,
                     "missing", !present, "paths", paths, "luns", luns, "name", name_of(&disk),
                     "problems", problems_of(&disk, thorough || partial, warnings), "warnings",
                     warnings, "content", read ? content : NULL);
}
