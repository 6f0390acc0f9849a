#include "driver/engines/service/kept.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/match.h"

#define TOLD_MAX 4u

struct looking {
    dev_t disks[HF_DRIVER_DISKS_MAX];
    unsigned disk_count;
    unsigned told;
    char folders[TOLD_MAX][PATH_MAX];
};

static bool is_for_the_moment(const char *path)
{
    static const char *const folders[] = {"/run",       "/var/run", "/tmp",  "/var/tmp", "/var/log",
                                          "/var/cache", "/dev",     "/proc", "/sys",     NULL};
    for (unsigned k = 0; folders[k]; k++)
        if (hf_path_within(path, folders[k]))
            return true;
    return false;
}

static bool is_on_its_disks(const struct looking *looking, dev_t device)
{
    for (unsigned d = 0; d < looking->disk_count; d++)
        if (looking->disks[d] == device)
            return true;
    return false;
}

/* Servers work in their data directory: what is below is one thing, whatever file is open now. */
static void take(struct looking *looking, pid_t pid, char *path)
{
    char link[64], folder[PATH_MAX];
    (void)snprintf(link, sizeof(link), "/proc/%d/cwd", (int)pid);
    ssize_t length = readlink(link, folder, sizeof(folder) - 1);
    folder[length > 0 ? length : 0] = '\0';
    if (length <= 1 || !hf_path_within(path, folder)) {
        *strrchr(path, '/') = '\0';
        (void)snprintf(folder, sizeof(folder), "%s", path);
    }
    for (unsigned k = 0; k < looking->told; k++)
        if (hf_path_within(folder, looking->folders[k]))
            return;
    if (looking->told < TOLD_MAX)
        (void)snprintf(looking->folders[looking->told++], PATH_MAX, "%s", folder);
}

static bool writes(pid_t pid, const char *fd)
{
    char path[PATH_MAX], text[512];
    (void)snprintf(path, sizeof(path), "/proc/%d/fdinfo/%s", (int)pid, fd);
    const char *flags = hf_file_text(path, text, sizeof(text)) > 0 ? strstr(text, "flags:") : NULL;
    return flags && (strtoul(flags + 6, NULL, 8) & O_ACCMODE) != O_RDONLY;
}

static void look_at_process(struct looking *looking, pid_t pid)
{
    char path[PATH_MAX], file[PATH_MAX];
    (void)snprintf(path, sizeof(path), "/proc/%d/fd", (int)pid);
    DIR *open_files = opendir(path);
    const struct dirent *entry;
    while (open_files && (entry = readdir(open_files)) != NULL) {
        struct stat found;
        ssize_t length = readlinkat(dirfd(open_files), entry->d_name, file, sizeof(file) - 1);
        if (length <= 0 || fstatat(dirfd(open_files), entry->d_name, &found, 0) < 0)
            continue;
        file[length] = '\0';
        if (file[0] == '/' && S_ISREG(found.st_mode) && found.st_nlink > 0 &&
            !is_on_its_disks(looking, found.st_dev) && !is_for_the_moment(file) &&
            writes(pid, entry->d_name))
            take(looking, pid, file);
    }
    if (open_files)
        (void)closedir(open_files);
}

static int in_order(const void *a, const void *b)
{
    return strcmp(a, b);
}

void hf_service_kept(const struct hf_driver_request *request, pid_t pid, struct hf_strbuf *out)
{
    static struct looking looking; /* the worker does one thing at a time */
    char path[64], children[4096];
    const char *mount = "";
    looking = (struct looking){0};
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++) {
        struct stat found;
        if (!request->disks[d].mount[0] || stat(request->disks[d].mount, &found) < 0)
            continue;
        mount = looking.disk_count ? mount : request->disks[d].mount;
        looking.disks[looking.disk_count++] = found.st_dev;
    }
    if (!looking.disk_count)
        return; /* it has none, and keeps what it likes where it likes */
    look_at_process(&looking, pid);
    (void)snprintf(path, sizeof(path), "/proc/%d/task/%d/children", (int)pid, (int)pid);
    (void)hf_file_text(path, children, sizeof(children));
    for (char *at = children; *at; at += strspn(at, " \n"))
        look_at_process(&looking, (pid_t)strtol(at, &at, 10));
    qsort(looking.folders, looking.told, sizeof(looking.folders[0]), in_order);
    for (unsigned k = 0; k < looking.told; k++)
        hf_strbuf_addf(out,
                       "%s writes to %s, which is not on the instance's shared disks; move the "
                       "data under %s\n",
                       request->engine.unit, looking.folders[k], mount);
}
