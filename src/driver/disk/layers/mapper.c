/* mapper.c - reads sysfs and device-mapper tables, and removes mappings. */
#include "driver/disk/layers/mapper.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/file.h"
#include "base/volume.h"

#define TABLE_BYTES_MIN 4096U
#define TABLE_BYTES_MAX (1U << 20)

static void sys_path(dev_t number, const char *file, char ret[PATH_MAX])
{
    (void)snprintf(ret, PATH_MAX, "/sys/dev/block/%u:%u%s%s", major(number), minor(number),
                   file[0] ? "/" : "", file);
}

bool hf_block_attribute(dev_t number, const char *file, char *ret, size_t size)
{
    char path[PATH_MAX];
    sys_path(number, file, path);
    bool found = hf_file_text(path, ret, size) > 0;
    ret[strcspn(ret, "\n")] = '\0';
    return found;
}

uint64_t hf_block_integer(dev_t number, const char *file)
{
    char text[32];
    return hf_block_attribute(number, file, text, sizeof(text)) ? strtoull(text, NULL, 10) : 0;
}

bool hf_block_path(dev_t number, char ret[HF_DRIVER_PATH_MAX])
{
    char path[PATH_MAX];
    char target[PATH_MAX] = "";
    sys_path(number, "", path);
    const char *name = readlink(path, target, sizeof(target) - 1) > 0 ? strrchr(target, '/') : NULL;
    if (name)
        (void)snprintf(ret, HF_DRIVER_PATH_MAX, "/dev%.100s", name);
    return name != NULL;
}

dev_t hf_block_parse_number(const char *text)
{
    char *end = NULL;
    unsigned high = (unsigned)strtoul(text, &end, 10);
    return *end == ':' ? makedev(high, (unsigned)strtoul(end + 1, NULL, 10)) : 0;
}

bool hf_block_find(dev_t below, bool (*visit)(void *user, dev_t number), void *user)
{
    char path[PATH_MAX] = "/sys/dev/block";
    bool found = false;
    if (below)
        sys_path(below, "holders", path);
    DIR *directory = opendir(path);
    if (!directory)
        return false;
    for (struct dirent *entry = readdir(directory); entry && !found; entry = readdir(directory)) {
        char text[32] = "";
        (void)snprintf(path, sizeof(path), "/sys/class/block/%s/dev", entry->d_name);
        if (below)
            (void)hf_file_text(path, text, sizeof(text));
        dev_t number = hf_block_parse_number(below ? text : entry->d_name);
        found = number && visit(user, number);
    }
    (void)closedir(directory);
    return found;
}

bool hf_mapping_read(dev_t number, const char *kind, struct hf_mapping *ret)
{
    ret->number = number;
    return hf_block_attribute(number, "dm/uuid", ret->uuid, sizeof(ret->uuid)) &&
           strncmp(ret->uuid, kind, strlen(kind)) == 0 &&
           hf_block_attribute(number, "dm/name", ret->name, sizeof(ret->name));
}

static int control(unsigned long command, struct dm_ioctl *request, uint32_t size)
{
    request->version[0] = DM_VERSION_MAJOR;
    request->data_size = size;
    request->data_start = sizeof(*request);
    int fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    int r = ioctl(fd, command, request) < 0 ? -errno : 0;
    (void)close(fd);
    return r;
}

void hf_mapping_request_target(const char *name)
{
    struct dm_ioctl request[2] = {0}; /* the second has room for the answer */
    (void)snprintf(request->name, sizeof(request->name), "%s", name);
    (void)control(DM_GET_TARGET_VERSION, request, sizeof(request));
}

int hf_mapping_remove(const struct hf_mapping *mapping)
{
    struct dm_ioctl request = {0};
    struct hf_volume_name name;
    char path[PATH_MAX];
    (void)snprintf(request.name, sizeof(request.name), "%.127s", mapping->name);
    int r = control(DM_DEV_REMOVE, &request, sizeof(request));
    if (r < 0 && r != -ENXIO)
        return r;
    /* The kernel reuses the device number at once, so the names cannot wait for udev. */
    (void)snprintf(path, sizeof(path), "/dev/mapper/%s", mapping->name);
    (void)unlink(path);
    (void)snprintf(path, sizeof(path), "/dev/disk/by-id/dm-name-%s", mapping->name);
    (void)unlink(path);
    if (hf_volume_parse_mapping(mapping->name, &name)) {
        (void)snprintf(path, sizeof(path), "/dev/%s/%s", name.group, name.volume);
        (void)unlink(path);
    }
    return 0;
}

static const char *word_at(const char *text, uint64_t index)
{
    for (; index && *text; index--) {
        text += strcspn(text, " ");
        text += *text == ' ';
    }
    return text;
}

static uint64_t integer_at(const char *text, uint64_t index)
{
    return strtoull(word_at(text, index), NULL, 10);
}

bool hf_mapping_translate(const char *type, const char *parameters, dev_t *number, uint64_t *sector)
{
    uint64_t at = 0;                    /* index of the words DEVICE [OFFSET] */
    if (strcmp(type, "striped") == 0) { /* STRIPES CHUNK (DEVICE OFFSET)... */
        uint64_t stripes = integer_at(parameters, 0);
        uint64_t size = integer_at(parameters, 1);
        if (!stripes || !size)
            return false;
        uint64_t chunk = *sector / size;
        at = 2 + 2 * (chunk % stripes);
        *sector = chunk / stripes * size + *sector % size;
    } else if (strcmp(type, "mirror") == 0) { /* LOG COUNT ARGUMENT... LEGS (DEVICE OFFSET)... */
        at = 3 + integer_at(parameters, 1);   /* during pvmove, the first leg gets every write */
    } else if (strcmp(type, "linear") != 0 && strcmp(type, "snapshot-origin") != 0) {
        return false;
    }
    *number = hf_block_parse_number(word_at(parameters, at));
    *sector += integer_at(parameters, at + 1);
    return *number != 0;
}

/* The caller frees the result. */
static struct dm_ioctl *read_table(dev_t number)
{
    for (uint32_t size = TABLE_BYTES_MIN; size <= TABLE_BYTES_MAX; size *= 4) {
        struct dm_ioctl *table = calloc(1, size);
        if (!table)
            break;
        table->dev = number;
        table->flags = DM_STATUS_TABLE_FLAG | DM_NOFLUSH_FLAG;
        int r = control(DM_TABLE_STATUS, table, size);
        if (r == 0 && !(table->flags & DM_BUFFER_FULL_FLAG))
            return table;
        free(table);
        if (r < 0)
            break;
    }
    return NULL;
}

bool hf_mapping_descend(dev_t *number, uint64_t *sector)
{
    struct hf_mapping mapping;
    struct dm_target_spec target = {0};
    bool found = false;
    if (hf_mapping_read(*number, "CRYPT-", &mapping)) /* its table can contain the key */
        return false;
    struct dm_ioctl *table = read_table(*number);
    for (uint32_t t = 0; table && t < table->target_count; t++) {
        const char *line = (const char *)table + table->data_start + target.next;
        memcpy(&target, line, sizeof(target));
        if (*sector >= target.sector_start + target.length)
            continue;
        *sector -= target.sector_start;
        found = hf_mapping_translate(target.target_type, line + sizeof(target), number, sector);
        break;
    }
    free(table);
    return found;
}
