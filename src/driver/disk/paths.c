#include "driver/disk/paths.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/file.h"

#define LAYERS_MAX 8

struct request {
    struct dm_ioctl head;
    _Alignas(8) char data[4096];
};

static void sys_path(dev_t number, const char *below, char *ret, size_t size)
{
    (void)snprintf(ret, size, "/sys/dev/block/%u:%u%s", major(number), minor(number), below);
}

static int ask_mapper(unsigned long what, dev_t number, uint32_t flags, struct request *request)
{
    request->head = (struct dm_ioctl){.version = {DM_VERSION_MAJOR},
                                      .data_size = sizeof(*request),
                                      .data_start = offsetof(struct request, data),
                                      .flags = flags | DM_NOFLUSH_FLAG,
                                      .dev = number};
    int fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC);
    int r = fd < 0 || ioctl(fd, what, request) < 0 ? -errno : 0;
    if (fd >= 0)
        (void)close(fd);
    request->data[sizeof(request->data) - 1] = '\0';
    return r == 0 && request->head.flags & DM_BUFFER_FULL_FLAG ? -E2BIG : r;
}

/* Its status, or its table; NULL in *ret: it is no device of multipath. */
static int multipath_line(dev_t number, uint32_t flags, struct request *request, const char **ret)
{
    struct dm_target_spec target;
    *request = (struct request){0};
    int r = ask_mapper(DM_TABLE_STATUS, number, flags, request);
    memcpy(&target, request->data, sizeof(target));
    bool is = r == 0 && request->head.target_count == 1 && !strcmp(target.target_type, "multipath");
    *ret = is ? request->data + sizeof(target) : NULL;
    return r;
}

int hf_paths_message(dev_t map, const char *text)
{
    struct request request = {0};
    size_t at = sizeof(struct dm_target_msg);
    (void)snprintf(request.data + at, sizeof(request.data) - at, "%s", text);
    return ask_mapper(DM_TARGET_MSG, map, 0, &request);
}

/* Nothing else in the line has the form of a device's number. */
int hf_paths_parse(const char *status, struct hf_paths *ret)
{
    ret->count = 0;
    for (const char *at = status; at; at = strchr(at + 1, ' ')) {
        unsigned high, low;
        char state;
        if (sscanf(at, "%u:%u %c", &high, &low, &state) != 3)
            continue;
        if (ret->count == HF_PATHS_MAX)
            return -E2BIG;
        ret->list[ret->count++] =
            (struct hf_path){.number = makedev(high, low), .failed = state == 'F'};
    }
    return 0;
}

static void describe(struct hf_path *path)
{
    char file[96], text[PATH_MAX];
    sys_path(path->number, "", file, sizeof(file));
    ssize_t length = readlink(file, text, sizeof(text) - 1);
    text[length > 0 ? length : 0] = '\0';
    const char *slash = strrchr(text, '/');
    if (slash)
        (void)snprintf(path->name, sizeof(path->name), "%.31s", slash + 1);
    else
        (void)snprintf(path->name, sizeof(path->name), "%u:%u", major(path->number),
                       minor(path->number));
    sys_path(path->number, "/device/state", file, sizeof(file));
    path->down = !slash || (hf_file_text(file, text, sizeof(text)) > 0 &&
                            strcmp(text, "running\n") != 0 && strcmp(text, "live\n") != 0);
}

/* The one device that a mapped one stands on. */
static int step_down(dev_t *number)
{
    char file[PATH_MAX], text[32] = "";
    unsigned count = 0, high, low;
    sys_path(*number, "/slaves", file, sizeof(file));
    size_t length = strlen(file);
    DIR *slaves = opendir(file);
    for (const struct dirent *entry; slaves && (entry = readdir(slaves)) != NULL;) {
        if (entry->d_name[0] == '.')
            continue;
        count++;
        (void)snprintf(file + length, sizeof(file) - length, "/%s/dev", entry->d_name);
        (void)hf_file_text(file, text, sizeof(text));
    }
    if (slaves)
        (void)closedir(slaves);
    if (count != 1 || sscanf(text, "%u:%u", &high, &low) != 2)
        return count ? -EOPNOTSUPP : -ENXIO;
    *number = makedev(high, low);
    return 0;
}

bool hf_paths_is_mapped(dev_t number)
{
    char file[96];
    sys_path(number, "/dm", file, sizeof(file));
    return access(file, F_OK) == 0;
}

static int take_map(dev_t map, const char *status, struct hf_paths *ret)
{
    struct request request;
    const char *table;
    ret->map = map;
    int r = hf_paths_parse(status, ret);
    for (unsigned p = 0; p < ret->count; p++)
        describe(&ret->list[p]);
    if (r == 0)
        r = multipath_line(map, DM_STATUS_TABLE_FLAG, &request, &table);
    ret->queues = r == 0 && table && strstr(table, "queue_if_no_path");
    return r;
}

int hf_paths_read(dev_t number, struct hf_paths *ret)
{
    *ret = (struct hf_paths){0};
    for (int layer = 0; hf_paths_is_mapped(number); layer++) {
        struct request request;
        const char *status = NULL;
        int r = layer < LAYERS_MAX ? multipath_line(number, 0, &request, &status) : -ELOOP;
        if (status)
            return take_map(number, status, ret);
        if (r < 0 || (r = step_down(&number)) < 0)
            return r;
    }
    ret->list[ret->count++].number = number;
    describe(&ret->list[0]);
    return 0;
}

bool hf_paths_is_claimed(dev_t number)
{
    char file[64], record[8192];
    if (hf_paths_is_mapped(number))
        return false;
    (void)snprintf(file, sizeof(file), "/run/udev/data/b%u:%u", major(number), minor(number));
    int r = hf_file_text(file, record, sizeof(record));
    if (r == -ENOENT) /* udev makes the name first */
        return access("/run/multipathd.pid", F_OK) == 0 && access("/run/udev/control", F_OK) == 0;
    return strstr(record, "E:DM_MULTIPATH_DEVICE_PATH=1") != NULL;
}

int hf_paths_of(int fd, struct hf_paths *ret)
{
    struct stat found;
    if (fstat(fd, &found) < 0)
        return -errno;
    return S_ISBLK(found.st_mode) ? hf_paths_read(found.st_rdev, ret) : -EOPNOTSUPP;
}
