/*
 * files.c - the folder that logs are shipped to.
 *
 * Happy path: a file is written under a name that begins with a dot, synced, given its name by a
 * call that replaces nothing, and the folder is synced.
 * Failure modes: the folder is not mounted, full, or has another file of that name: nothing is left
 * of ours. What a crash leaves begins with a dot, and is removed with what has grown old.
 */
#include <dirent.h>
#include <fcntl.h>
#include <ftw.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/durable_file.h"
#include "base/match.h"
#include "base/theirs.h"
#include "driver/ship/access.h"
#include "driver/ship/rclone.h"
#include "driver/ship/repository.h"

#define BLOCK 65536u
#define OPEN_FOLDERS 16

/* The longest mount point of such a table that has the path below it. */
static size_t longest_mount(const char *table, const char *path)
{
    FILE *file = setmntent(table, "re");
    size_t longest = 0;
    for (const struct mntent *row; file && (row = getmntent(file)) != NULL;) {
        size_t length = strlen(row->mnt_dir);
        while (length > 0 && row->mnt_dir[length - 1] == '/')
            length--;
        if (length > longest && strncmp(path, row->mnt_dir, length) == 0 &&
            (!path[length] || path[length] == '/'))
            longest = length;
    }
    if (file)
        (void)endmntent(file);
    return longest;
}

int hf_ship_mounted(const char *folder, struct hf_error *error)
{
    char real[PATH_MAX];
    struct stat found, root;
    if (hf_ship_is_remote(folder))
        return 0;
    if (stat(hf_ship_path("%s/.", folder).text, &found) < 0 || !realpath(folder, real)) {
        int r = -errno;
        hf_error_set(error, "cannot access %s: %s; mount it on every node", folder, strerror(-r));
        return r;
    }
    if ((stat("/", &root) == 0 && root.st_dev == found.st_dev) ||
        longest_mount("/etc/fstab", real) > longest_mount("/proc/self/mounts", real)) {
        hf_error_set(error,
                     "%s is not mounted, so backups would be written to this node's local disk",
                     folder);
        return -ENODEV;
    }
    return 0;
}

int hf_ship_check_unused(const char *order, struct hf_error *error)
{
    json_auto_t *json = json_loads(order, 0, NULL);
    const char *folder = hf_json_text(json, "folder");
    const char *home = hf_json_text(json, "home");
    int r = folder[0] ? hf_ship_mounted(folder, error) : 0;
    if (r < 0 || !folder[0])
        return r;
    hf_access_load(json);
    hf_repo_refresh();
    json_auto_t *bases = hf_repo_names(NULL, hf_ship_path("%s/base", home).text);
    if (!bases && errno != ENOENT && !hf_rclone_is_outage(errno)) {
        r = -errno;
        hf_error_set(error, "cannot check %s for existing backups: %s", home, hf_repo_strerror(-r));
    } else if (json_array_size(bases)) {
        r = -EEXIST;
        hf_error_set(error,
                     "no empty database was created, because %s has backups. Run `holdfast restore "
                     "%s --to latest --in-place`, or rename that directory",
                     home, basename(home));
    }
    return r;
}

static ssize_t read_block(int fd, char *block, off_t offset)
{
    size_t got = 0;
    while (got < BLOCK) {
        ssize_t n = pread(fd, block + got, BLOCK - got, offset + (off_t)got);
        if (n <= 0)
            return n < 0 ? -errno : (ssize_t)got;
        got += (size_t)n;
    }
    return (ssize_t)got;
}

static int copy_bytes(int from, int to)
{
    static char block[BLOCK];
    off_t offset = 0;
    ssize_t n;
    for (; (n = read_block(from, block, offset)) > 0; offset += n) {
        if (!block[0] && memcmp(block, block + 1, (size_t)n - 1) == 0)
            continue;
        for (ssize_t done = 0, more; done < n; done += more)
            if ((more = pwrite(to, block + done, (size_t)(n - done), offset + done)) < 0)
                return -errno;
    }
    return n < 0 ? (int)n : ftruncate(to, offset) < 0 ? -errno : 0;
}

/* 0: the same bytes, and they are on the disk. */
static int compare(int from, const char *path)
{
    static char ours[BLOCK], theirs[BLOCK];
    int fd = open(path, O_RDONLY | O_CLOEXEC), r = fd < 0 ? -errno : 0;
    for (off_t offset = 0; r == 0; offset += BLOCK) {
        ssize_t n = read_block(from, ours, offset), m = read_block(fd, theirs, offset);
        if (n < 0 || m < 0)
            r = (int)(n < 0 ? n : m);
        else if (n != m || memcmp(ours, theirs, (size_t)n) != 0)
            r = -EEXIST;
        else if (n == 0)
            break;
    }
    if (r == 0 && fsync(fd) < 0)
        r = -errno;
    if (fd >= 0)
        (void)close(fd);
    return r;
}

struct copy {
    int from;
    const char *draft;
};

static int copy_verified(int to, void *user)
{
    const struct copy *copy = user;
    int r = copy_bytes(copy->from, to);
    if (r < 0 || fsync(to) < 0)
        return r < 0 ? r : -errno;
    (void)posix_fadvise(to, 0, 0, POSIX_FADV_DONTNEED);
    r = compare(copy->from, copy->draft);
    return r == -EEXIST ? -EIO : r;
}

static uint64_t modified_ms(int fd)
{
    struct stat found;
    if (fstat(fd, &found) < 0)
        return 0;
    return (uint64_t)found.st_mtim.tv_sec * 1000 + (uint64_t)found.st_mtim.tv_nsec / 1000000;
}

int hf_ship_put(const char *from, const char *folder, const char *name, struct hf_error *error)
{
    struct hf_ship_path draft = hf_ship_path("%s/.%s.XXXXXX", folder, name);
    struct hf_ship_path path = hf_ship_path("%s/%s", folder, name);
    int source = open(from, O_RDONLY | O_CLOEXEC), r;
    if (source < 0) {
        r = -errno;
        hf_error_set(error, "%s: %s", from, strerror(-r));
        return r;
    }
    const struct hf_durable_file file = {.fill = copy_verified,
                                         .user = &(struct copy){source, draft.text},
                                         .sync = HF_FSYNC_CONTENTS,
                                         .keep_existing = true,
                                         .unique = draft.text};
    r = hf_durable_file_write_at(AT_FDCWD, path.text, &file);
    if (r == -EEXIST)
        r = compare(source, path.text);
    uint64_t closed_ms = modified_ms(source);
    (void)close(source);
    if (r == 0)
        r = hf_durable_file_sync(AT_FDCWD, folder);
    if (r == -EEXIST)
        hf_error_set(error, "%s " HF_SHIP_EXISTS, path.text);
    else if (r < 0)
        hf_error_set(error, "%s: %s", path.text, strerror(-r));
    return r < 0 ? r : hf_ship_record_checksum(path.text, folder, name, closed_ms, error);
}

static int write_line(int fd, void *text)
{
    (void)fchmod(fd, 0644); /* some network file systems have no modes */
    return dprintf(fd, "%s\n", (const char *)text) < 0 ? -errno : 0;
}

int hf_ship_write(const json_t *json, const char *folder, const char *name, bool replace,
                  struct hf_error *error)
{
    struct hf_ship_path draft = hf_ship_path("%s/.%s.XXXXXX", folder, name);
    struct hf_ship_path path = hf_ship_path("%s/%s", folder, name);
    char *text = json_dumps(json, JSON_INDENT(1));
    const struct hf_durable_file file = {
        .fill = write_line, .user = text, .keep_existing = !replace, .unique = draft.text};
    int r = text ? hf_durable_file_write_at(AT_FDCWD, path.text, &file) : -ENOMEM;
    free(text);
    if (r < 0)
        hf_error_set(error, "%s: %s", path.text, strerror(-r));
    return r;
}

json_t *hf_ship_read(const char *user, const char *path)
{
    int fd = user ? hf_theirs_open(user, path, O_RDONLY, 0) : open(path, O_RDONLY | O_CLOEXEC);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "r");
    if (!file)
        return NULL;
    json_t *json = json_loadf(file, 0, NULL);
    (void)fclose(file);
    if (json_is_object(json))
        return json;
    json_decref(json);
    errno = EBADMSG;
    return NULL;
}

json_t *hf_ship_sorted_keys(json_t *object)
{
    size_t count = 0;
    const char **names = calloc(json_object_size(object) + 1, sizeof(*names));
    if (!names)
        return NULL;
    for (void *at = json_object_iter(object); at; at = json_object_iter_next(object, at))
        names[count++] = json_object_iter_key(at);
    qsort(names, count, sizeof(*names), hf_compare_strings);
    json_t *list = json_array();
    for (size_t n = 0; n < count; n++)
        (void)json_array_append_new(list, json_string(names[n]));
    free(names);
    return list;
}

json_t *hf_ship_names(const char *user, const char *folder)
{
    DIR *dir = user ? hf_theirs_opendir(user, folder) : opendir(folder);
    if (!dir)
        return NULL;
    json_auto_t *set = json_object();
    const struct dirent *entry;
    int failed = 0;
    while (errno = 0, !failed && (entry = readdir(dir)) != NULL)
        if (entry->d_name[0] != '.' && json_object_set_nocheck(set, entry->d_name, json_true()) < 0)
            failed = ENOMEM;
    failed = failed ? failed : errno;
    (void)closedir(dir);
    errno = failed;
    return failed ? NULL : hf_ship_sorted_keys(set);
}

static uint64_t counted;

static int count_one(const char *path, const struct stat *found, int kind, struct FTW *where)
{
    (void)path, (void)where;
    counted += kind == FTW_NS ? 0 : (uint64_t)found->st_blocks * 512;
    return 0;
}

uint64_t hf_ship_size(const char *path)
{
    counted = 0;
    (void)nftw(path, count_one, OPEN_FOLDERS, FTW_PHYS);
    return counted;
}

static int remove_one(const char *path, const struct stat *found, int kind, struct FTW *where)
{
    (void)found, (void)kind, (void)where;
    return remove(path) < 0 && errno != ENOENT ? -1 : 0;
}

int hf_ship_remove(const char *path)
{
    int r = nftw(path, remove_one, OPEN_FOLDERS, FTW_PHYS | FTW_DEPTH | FTW_MOUNT);
    return r < 0 && errno != ENOENT ? -errno : 0;
}

static int sync_each(const char *path, const struct stat *found, int kind, struct FTW *where)
{
    (void)found, (void)where;
    return kind == FTW_SL ? 0 : -hf_durable_file_sync(AT_FDCWD, path);
}

int hf_ship_sync(const char *path)
{
    int r = nftw(path, sync_each, OPEN_FOLDERS, FTW_PHYS | FTW_DEPTH);
    return r < 0 ? -errno : -r;
}
