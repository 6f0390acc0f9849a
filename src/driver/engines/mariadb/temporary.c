/*
 * temporary.c - a folder of its own for a server's temporary files.
 *
 * A server that starts deletes what looks like an earlier one's temporary tables, in the folder
 * that it is given: /tmp, unless anybody says otherwise. Beside another server on the same node it
 * would take that one's tables from under its statements.
 */
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/mariadb/mariadb.h"

#define NAMES 10u /* everybody may make folders there; a name that is taken is left alone */

/* The engine's user makes it, or has it from an earlier start. */
static int take(const char *path, const struct hf_process_user *user)
{
    struct stat found;
    if (hf_theirs_mkdir(user->name, path, 0700) < 0 && errno != EEXIST)
        return -errno;
    if (hf_theirs_lstat(user->name, path, &found) < 0)
        return -errno;
    return S_ISDIR(found.st_mode) && found.st_uid == user->uid ? 0 : -EEXIST;
}

int hf_mariadb_temporary(const char *instance, const struct hf_process_user *user, char *ret,
                         size_t size)
{
    int r = -EEXIST;
    for (unsigned n = 0; r == -EEXIST && n < NAMES; n++) {
        int length = n ? snprintf(ret, size, "/tmp/holdfast-%s.%u", instance, n)
                       : snprintf(ret, size, "/tmp/holdfast-%s", instance);
        if (length >= (int)size)
            return -ENAMETOOLONG;
        r = take(ret, user);
    }
    return r;
}
