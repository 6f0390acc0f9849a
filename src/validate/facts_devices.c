/*
 * Block devices by all their names: what a configuration may call a disk, and what stands on what.
 * `disks` has whole disks and their lasting names; here are partitions, and every other name.
 */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/json.h"
#include "validate/facts_impl.h"

#define NAMES_BYTES_MAX                                                                            \
    131072u          /* of an answer that may have 2 MiB (daemon/modules/facts/wire.h)             \
                      */
#define DEPTH_MAX 3u /* /dev/disk/by-path/..., /dev/GROUP/VOLUME */

struct devices {
    const struct hf_facts_source *source;
    json_t *all; /* by kernel name: {"on": DISK, "names": [PATH]} */
    const char *disk;
    char folder[512]; /* that is walked */
    unsigned depth;
    size_t bytes;
};

static void add_name(struct devices *devices, json_t *device, const char *path)
{
    if (!json_object_get(device, "names"))
        (void)json_object_set_new(device, "names", json_array());
    (void)json_array_append_new(json_object_get(device, "names"), json_string(path));
    devices->bytes += strlen(path) + 4;
}

static void one_part(void *user, const char *name)
{
    struct devices *devices = user;
    char path[512];
    char line[16];
    (void)snprintf(path, sizeof(path), "/sys/block/%s/%s/partition", devices->disk, name);
    if (strncmp(name, devices->disk, strlen(devices->disk)) != 0 ||
        !hf_facts_line(devices->source, path, line, sizeof(line)))
        return;
    devices->bytes += 2 * strlen(name) + 16;
    (void)json_object_set_new(devices->all, name, json_pack("{s:s}", "on", devices->disk));
}

static void one_disk(void *user, const char *name)
{
    struct devices *devices = user;
    char path[512];
    char mapped[256];
    bool loop = strncmp(name, "loop", 4) == 0;
    (void)snprintf(path, sizeof(path), "/sys/block/%s/loop/backing_file", name);
    if (strncmp(name, "ram", 3) == 0 || strncmp(name, "zram", 4) == 0 ||
        (loop && !hf_facts_line(devices->source, path, mapped, sizeof(mapped))))
        return;
    (void)json_object_set_new(devices->all, name, json_object());
    (void)snprintf(path, sizeof(path), "/dev/%s", name);
    if (loop) /* `disks` has none */
        add_name(devices, json_object_get(devices->all, name), path);
    (void)snprintf(path, sizeof(path), "/sys/block/%s", name);
    devices->disk = name;
    hf_facts_folder(devices->source, path, one_part, devices);
    (void)snprintf(path, sizeof(path), "/sys/block/%s/dm/name", name);
    if (!hf_facts_line(devices->source, path, mapped, sizeof(mapped)))
        return;
    (void)snprintf(path, sizeof(path), "/dev/mapper/%s", mapped);
    add_name(devices, json_object_get(devices->all, name), path);
}

/* What `disks` lists is not told twice; it has no loop devices. */
static bool is_listed(const json_t *device, const char *kernel_name, const char *path)
{
    if (hf_json_contains(json_object_get(device, "names"), path))
        return true;
    return !json_object_get(device, "on") && strncmp(kernel_name, "loop", 4) != 0 &&
           strncmp(path, "/dev/disk/by-id/", 16) == 0;
}

/* A link may lead to the name of a mapped device, which is a link itself. */
static void one_link(struct devices *devices, const char *path)
{
    char target[256];
    char mapped[512];
    if (!hf_facts_link(devices->source, path, target, sizeof(target)))
        return;
    json_t *device = json_object_get(devices->all, target);
    (void)snprintf(mapped, sizeof(mapped), "/dev/mapper/%s", target);
    if (!device && hf_facts_link(devices->source, mapped, target, sizeof(target)))
        device = json_object_get(devices->all, target);
    if (device && !is_listed(device, target, path))
        add_name(devices, device, path);
}

/* Below /dev; what has no disks and may be large, or is not a folder of files, is left alone. */
static void one_entry(void *user, const char *name)
{
    static const char *const others[] = {"block", "bus",    "char", "cpu", "dri", "hugepages",
                                         "input", "mqueue", "net",  "pts", "shm", "snd"};
    struct devices *devices = user;
    char path[512];
    char full[1024];
    struct stat st;
    for (size_t k = 0; devices->depth == 1 && k < sizeof(others) / sizeof(others[0]); k++)
        if (strcmp(name, others[k]) == 0)
            return;
    int length = snprintf(path, sizeof(path), "%s/%s", devices->folder, name);
    if (devices->bytes > NAMES_BYTES_MAX || length < 0 || (size_t)length >= sizeof(path))
        return;
    hf_facts_path(devices->source, path, full, sizeof(full));
    if (lstat(full, &st) < 0)
        return;
    if (S_ISLNK(st.st_mode))
        one_link(devices, path);
    if (!S_ISDIR(st.st_mode) || devices->depth >= DEPTH_MAX)
        return;
    size_t parent = strlen(devices->folder);
    memcpy(devices->folder, path, (size_t)length + 1);
    devices->depth++;
    hf_facts_folder(devices->source, path, one_entry, devices);
    devices->depth--;
    devices->folder[parent] = '\0';
}

static void drop_empty(json_t *all)
{
    const char *name = NULL;
    void *next = NULL;
    json_t *device = NULL;
    json_object_foreach_safe(all, next, name, device)
    {
        if (json_object_size(device) == 0)
            (void)json_object_del(all, name);
    }
}

json_t *hf_facts_devices(const struct hf_facts_source *source)
{
    struct devices devices = {.source = source, .all = json_object(), .folder = "/dev", .depth = 1};
    hf_facts_folder(source, "/sys/block", one_disk, &devices);
    hf_facts_folder(source, "/dev", one_entry, &devices);
    drop_empty(devices.all);
    if (devices.bytes <= NAMES_BYTES_MAX)
        return devices.all;
    json_decref(devices.all); /* rules then know that they do not know */
    return NULL;
}
