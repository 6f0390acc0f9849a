#include "driver/process/view.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/compat.h"
#include "base/theirs.h"

int hf_view_add(struct hf_view *view, const char *user, const char *path, const char *name)
{
    HF_ASSERT(view->count < HF_VIEW_PARTS_MAX);
    int fd = hf_theirs_open(user, path, O_PATH, 0);
    if (fd < 0)
        return -errno;
    int tree = hf_open_tree(fd, "", HF_OPEN_TREE_CLONE | O_CLOEXEC | AT_EMPTY_PATH | AT_RECURSIVE);
    int r = tree < 0 ? -errno : 0;
    (void)close(fd);
    if (r == 0) {
        view->parts[view->count].tree = tree;
        view->parts[view->count++].name = name;
    }
    return r;
}

/* What is mounted here stays here. A part is at first a peer of the mount that it is from. */
static int only_follow(void)
{
    return mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL);
}

int hf_view_enter(const struct hf_view *view)
{
    if (view->count && (unshare(CLONE_NEWNS) < 0 || only_follow() < 0))
        return -1;
    for (size_t at = 0; view->count && at < view->hidden.length;
         at += strlen(view->hidden.data + at) + 1)
        (void)umount2(view->hidden.data + at, MNT_DETACH | UMOUNT_NOFOLLOW);
    /* A link at a name is not followed. */
    for (unsigned p = 0; p < view->count; p++)
        if (chdir(view->folder) < 0 ||
            hf_move_mount(view->parts[p].tree, "", AT_FDCWD, view->parts[p].name,
                          HF_MOVE_MOUNT_F_EMPTY_PATH) < 0 ||
            only_follow() < 0)
            return -1;
    return chdir(view->folder ? view->folder : "/");
}

void hf_view_release(struct hf_view *view)
{
    for (unsigned p = 0; p < view->count; p++)
        (void)close(view->parts[p].tree);
    if (view->hidden.room)
        hf_strbuf_release(&view->hidden);
    memset(view, 0, sizeof(*view));
}
