#include "driver/disk/filesystem_mounts.h"

#include <errno.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/match.h"

static bool is_octal(const char *text)
{
    return text[0] >= '0' && text[0] <= '3' && text[1] >= '0' && text[1] <= '7' && text[2] >= '0' &&
           text[2] <= '7';
}

void hf_mounts_decode(char *text)
{
    char *to = text;
    for (const char *from = text; *from; to++) {
        if (from[0] == '\\' && is_octal(from + 1)) {
            *to = (char)((from[1] - '0') * 64 + (from[2] - '0') * 8 + (from[3] - '0'));
            from += 4;
        } else {
            *to = *from++;
        }
    }
    *to = '\0';
}

static void forget(struct hf_mount *mount)
{
    free(mount->path);
    free(mount->layers);
    mount->path = mount->layers = NULL;
}

static bool parse(const char *text, struct hf_mount *ret)
{
    unsigned major_number, minor_number;
    char path[PATH_MAX];
    const char *separator = strstr(text, " - ");
    *ret = (struct hf_mount){0};
    if (!separator || sscanf(text, "%d %d %u:%u %*s %4095s", &ret->id, &ret->parent, &major_number,
                             &minor_number, path) != 5)
        return false;
    if (sscanf(separator + 3, "%31s %127s", ret->type, ret->source) < 1)
        return false;
    hf_mounts_decode(path);
    hf_mounts_decode(ret->source);
    ret->number = makedev(major_number, minor_number);
    ret->path = strdup(path);
    if (strcmp(ret->type, "overlay") == 0)
        ret->layers = strdup(separator);
    return ret->path != NULL;
}

static int add(struct hf_mounts *mounts, const struct hf_mount *mount)
{
    if (mounts->count % 64 == 0) {
        struct hf_mount *list =
            reallocarray(mounts->list, mounts->count + 64, sizeof(*mounts->list));
        if (!list)
            return -ENOMEM;
        mounts->list = list;
    }
    mounts->list[mounts->count++] = *mount;
    return 0;
}

int hf_mounts_read(pid_t pid, struct hf_mounts *ret)
{
    char name[64] = "/proc/self/mountinfo";
    char *text = NULL;
    size_t room = 0;
    int r = 0;
    *ret = (struct hf_mounts){0};
    if (pid)
        (void)snprintf(name, sizeof(name), "/proc/%d/mountinfo", (int)pid);
    FILE *file = fopen(name, "re");
    if (!file)
        return -errno;
    while (r == 0 && getline(&text, &room, file) > 0) {
        struct hf_mount mount;
        if (!parse(text, &mount) || (r = add(ret, &mount)) < 0)
            forget(&mount);
    }
    free(text);
    (void)fclose(file);
    return r;
}

void hf_mounts_free(struct hf_mounts *mounts)
{
    for (size_t i = 0; i < mounts->count; i++)
        forget(&mounts->list[i]);
    free(mounts->list);
    *mounts = (struct hf_mounts){0};
}

struct hf_mount *hf_mounts_at(const struct hf_mounts *mounts, const char *place)
{
    for (size_t i = mounts->count; i-- > 0;)
        if (strcmp(mounts->list[i].path, place) == 0)
            return &mounts->list[i];
    return NULL;
}

static const struct hf_mount *find(const struct hf_mounts *mounts, int id)
{
    for (size_t i = 0; i < mounts->count; i++)
        if (mounts->list[i].id == id)
            return &mounts->list[i];
    return NULL;
}

static bool has_layer_below(const char *layers, const char *path)
{
    size_t length = strlen(path);
    for (const char *at = layers; (at = strstr(at, path)); at++)
        if (at > layers && strchr("=:", at[-1]) && strchr("/:,\n", at[length]))
            return true;
    return false;
}

/* An overlay holds the file systems of its layers, though it is mounted elsewhere. */
static bool has_layer_on(const struct hf_mounts *mounts, const char *layers, dev_t number)
{
    for (size_t i = 0; layers && i < mounts->count; i++)
        if (mounts->list[i].number == number && has_layer_below(layers, mounts->list[i].path))
            return true;
    return false;
}

/* How many mounts stand between this one, counted, and the lowest below it that needs the device.
 */
static unsigned depth_of(const struct hf_mounts *mounts, const struct hf_mount *mount, dev_t number)
{
    unsigned depth = 0, steps = 0;
    while (mount && steps < mounts->count) {
        steps++;
        if (mount->needs) /* an overlay ends before the mount that has its layer */
            depth = mount->number == number ? steps : steps + 1;
        mount = mount->parent == mount->id ? NULL : find(mounts, mount->parent);
    }
    return depth;
}

unsigned hf_mounts_mark(struct hf_mounts *mounts, dev_t number)
{
    unsigned deepest = 0;
    for (size_t i = 0; i < mounts->count; i++) {
        struct hf_mount *mount = &mounts->list[i];
        mount->needs = mount->number == number || has_layer_on(mounts, mount->layers, number);
    }
    for (size_t i = 0; i < mounts->count; i++) {
        struct hf_mount *mount = &mounts->list[i];
        mount->depth = depth_of(mounts, mount, number);
        deepest = mount->depth > deepest ? mount->depth : deepest;
    }
    return deepest;
}

void hf_mount_place(const char *path, char *ret, size_t size)
{
    char *place = realpath(path, NULL);
    (void)snprintf(ret, size, "%s", place ? place : path);
    free(place);
    for (size_t length = strlen(ret); length > 1 && ret[length - 1] == '/'; length--)
        ret[length - 1] = '\0';
}

int hf_mount_find(const char *path, struct hf_mount *ret)
{
    struct hf_mounts mounts;
    char place[PATH_MAX];
    int r = hf_mounts_read(0, &mounts);
    hf_mount_place(path, place, sizeof(place));
    const struct hf_mount *found = hf_mounts_at(&mounts, place);
    if (found) {
        *ret = *found;
        ret->path = ret->layers = NULL;
    }
    hf_mounts_free(&mounts);
    return r < 0 ? r : found ? 0 : -ENOENT;
}

unsigned hf_mount_depth(const struct hf_driver_request *request, const char *path)
{
    unsigned depth = 0;
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++)
        depth += hf_path_within(path, request->disks[d].mount);
    return depth;
}

void hf_mount_order(const struct hf_driver_request *request, uint32_t ret[HF_DRIVER_DISKS_MAX])
{
    for (unsigned depth = 0; depth <= HF_DRIVER_DISKS_MAX; depth++)
        for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++)
            if (hf_mount_depth(request, request->disks[d].mount) == depth)
                *ret++ = d;
}

int hf_mount_make_place(const char *path)
{
    char part[HF_DRIVER_PATH_MAX];
    for (const char *slash = path; slash; slash = strchr(slash + 1, '/')) {
        size_t length = (size_t)(slash - path);
        if (length == 0)
            continue;
        (void)snprintf(part, sizeof(part), "%.*s", (int)length, path);
        if (mkdir(part, 0755) < 0 && errno != EEXIST)
            return -errno;
    }
    return mkdir(path, 0755) < 0 && errno != EEXIST ? -errno : 0;
}
