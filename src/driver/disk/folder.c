#include "driver/disk/folder.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static int make_in(int folder, const char *name, bool last, uid_t uid, gid_t gid)
{
    struct stat found;
    if (fstat(folder, &found) < 0)
        return -errno;
    if (found.st_uid != 0 || found.st_mode & (S_IWGRP | S_IWOTH))
        return -EACCES;
    if (mkdirat(folder, name, last ? 0700 : 0755) < 0 ||
        fchmodat(folder, name, last ? 0700 : 0755, 0) < 0 ||
        (last && fchownat(folder, name, uid, gid, AT_SYMLINK_NOFOLLOW) < 0))
        return -errno;
    return 0;
}

int hf_folder_make(const char *path, uid_t uid, gid_t gid)
{
    static const int flags = O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
    char text[PATH_MAX], *rest = text;
    int folder = open("/", flags), r = folder < 0 ? -errno : 0;
    (void)snprintf(text, sizeof(text), "%s", path + (path[0] == '/'));
    while (r == 0 && rest) {
        const char *name = strsep(&rest, "/");
        int next = openat(folder, name, flags);
        if (next < 0 && errno == ENOENT && (r = make_in(folder, name, !rest, uid, gid)) == 0)
            next = openat(folder, name, flags);
        r = r == 0 && next < 0 ? -errno : r;
        (void)close(folder);
        folder = next;
    }
    if (folder >= 0)
        (void)close(folder);
    return r;
}
