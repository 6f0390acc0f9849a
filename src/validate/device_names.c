#include "validate/device_names.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "validate/rules.h"

#define DEPTH_MAX 8u /* a volume on a mapped partition on a multipath disk on its paths: 4 */

/* Kernel names have entries, too, whose path is the name itself: no path is without a slash. */
static int add(struct hf_device_names *names, struct hf_device_name name)
{
    const json_t *volume = json_object_get(names->volumes, name.path);
    if (hf_fact(volume, "name") && name.disk != volume)
        return 0; /* an active volume is described in the same way as an inactive one */
    if (names->count == names->room) {
        size_t room = names->room ? 2 * names->room : 64;
        struct hf_device_name *list = realloc(names->list, room * sizeof(*list));
        if (!list)
            return -ENOMEM;
        names->list = list;
        names->room = room;
    }
    names->list[names->count++] = name;
    return 0;
}

static int add_all(struct hf_device_names *names, const json_t *paths, struct hf_device_name name)
{
    size_t i = 0;
    json_t *path = NULL;
    int r = 0;
    json_array_foreach((json_t *)(uintptr_t)paths, i, path)
    {
        name.path = json_string_value(path);
        r = r == 0 && name.path ? add(names, name) : r;
    }
    return r;
}

static const char *last_part(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

/* An older Holdfast tells of partitions only by which disk they are on. */
static int add_old_parts(struct hf_device_names *names, const json_t *disk, const char *on)
{
    size_t i = 0;
    json_t *path = NULL;
    int r = 0;
    json_array_foreach(hf_fact(disk, "partitions"), i, path)
    {
        const char *text = json_string_value(path);
        struct hf_device_name name = {.path = text, .on = on};
        if (r == 0 && text) {
            name.kernel = last_part(text);
            r = add(names, name);
        }
    }
    return r;
}

static int add_disks(struct hf_device_names *names, const json_t *facts)
{
    size_t i = 0;
    json_t *disk = NULL;
    int r = 0;
    json_array_foreach(hf_fact(facts, "disks"), i, disk)
    {
        struct hf_device_name name = {.kernel = hf_fact_text(disk, "name"), .disk = disk};
        name.path = name.kernel;
        r = r == 0 ? add(names, name) : r;
        r = r == 0 ? add_all(names, hf_fact(disk, "links"), name) : r;
        if (r == 0 && !hf_fact(facts, "devices"))
            r = add_old_parts(names, disk, name.kernel);
    }
    return r;
}

static int add_devices(struct hf_device_names *names, const json_t *facts)
{
    const char *kernel = NULL;
    json_t *device = NULL;
    int r = 0;
    json_object_foreach((json_t *)(uintptr_t)hf_fact(facts, "devices"), kernel, device)
    {
        const char *on = json_string_value(json_object_get(device, "on"));
        struct hf_device_name name = {.path = kernel, .kernel = kernel, .on = on};
        if (!on)
            name.disk = hf_fact_find(facts, "disks", "name", kernel);
        if (r == 0 && !name.disk)
            r = add(names, name);
        r = r == 0 ? add_all(names, json_object_get(device, "names"), name) : r;
    }
    return r;
}

static int add_volumes(struct hf_device_names *names, const json_t *facts)
{
    const char *path = NULL;
    json_t *volume = NULL;
    int r = 0;
    json_object_foreach(json_object_get(facts, "volumes"), path, volume)
    {
        struct hf_device_name name = {
            .path = path, .kernel = hf_fact_text(volume, "name"), .disk = volume};
        if (r == 0 && name.kernel[0] && !json_is_true(hf_fact(volume, "missing")))
            r = add(names, name);
    }
    return r;
}

static int compare(const void *left, const void *right)
{
    const struct hf_device_name *a = left;
    const struct hf_device_name *b = right;
    int order = strcmp(a->path, b->path);
    return order ? order : strcmp(a->kernel, b->kernel);
}

int hf_device_names_read(const json_t *facts, struct hf_device_names *ret)
{
    *ret = (struct hf_device_names){.volumes = hf_fact(facts, "volumes")};
    int r = add_disks(ret, facts);
    if (r == 0)
        r = add_volumes(ret, facts);
    if (r == 0)
        r = add_devices(ret, facts);
    if (r == 0 && ret->count)
        qsort(ret->list, ret->count, sizeof(*ret->list), compare);
    return r;
}

void hf_device_names_release(struct hf_device_names *names)
{
    free(names->list);
    *names = (struct hf_device_names){0};
}

static int compare_path(const void *path, const void *name)
{
    return strcmp(path, ((const struct hf_device_name *)name)->path);
}

static const struct hf_device_name *find(const struct hf_device_names *names, const char *path)
{
    return names->count
               ? bsearch(path, names->list, names->count, sizeof(*names->list), compare_path)
               : NULL;
}

const struct hf_device_name *hf_device_names_find(const struct hf_device_names *names,
                                                  const char *name)
{
    const struct hf_device_name *found = find(names, name);
    bool kernel = strncmp(name, "/dev/", 5) == 0 && !strchr(name + 5, '/');
    return found || !kernel ? found : find(names, name + 5);
}

static void walk(const struct hf_device_names *names, const char *name, unsigned depth,
                 hf_device_fn *fn, void *user)
{
    const struct hf_device_name *device = hf_device_names_find(names, name);
    size_t i = 0;
    json_t *path = NULL;
    if (!device || depth > DEPTH_MAX)
        return;
    fn(user, device, depth);
    if (device->on)
        walk(names, device->on, depth + 1, fn, user);
    json_array_foreach(hf_fact(device->disk, "paths"), i, path)
    {
        if (json_string_value(path))
            walk(names, json_string_value(path), depth + 1, fn, user);
    }
}

void hf_device_names_walk(const struct hf_device_names *names, const char *name, hf_device_fn *fn,
                          void *user)
{
    walk(names, name, 0, fn, user);
}
