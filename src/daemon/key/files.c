#include "daemon/key/files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/key/seal.h"
#include "group/durable_file.h"

#define KEY_MAX 4096 /* corosync reads no more */

struct name {
    char path[PATH_MAX];
};

static struct name beside(const char *path, const char *end)
{
    struct name name;
    (void)snprintf(name.path, sizeof(name.path), "%s%s", path, end);
    return name;
}

/* 0: it is not there, or cannot be read. */
static uint64_t print_of(const char *path, const char *end)
{
    uint8_t key[KEY_MAX];
    int fd = open(beside(path, end).path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    ssize_t length = fd < 0 ? -1 : read(fd, key, sizeof(key));
    uint64_t print = length > 0 ? hf_key_print(key, (size_t)length) : 0;
    explicit_bzero(key, sizeof(key));
    if (fd >= 0)
        (void)close(fd);
    return print;
}

int hf_key_read(const char *path, struct hf_key_has *ret)
{
    *ret = (struct hf_key_has){.next = print_of(path, HF_COROSYNC_KEY_NEXT)};
    ret->decided = ret->next;
    if (!ret->next)
        ret->next = print_of(path, HF_COROSYNC_KEY_OFFERED);
    if (ret->next)
        ret->before = print_of(path, HF_COROSYNC_KEY_BEFORE);
    ret->in_file = print_of(path, "");
    return ret->in_file ? 0 : -ENOKEY;
}

static int link_as(const char *from, const char *to)
{
    struct name passing = beside(to, ".passing");
    (void)unlink(passing.path);
    int r = linkat(AT_FDCWD, from, AT_FDCWD, passing.path, AT_SYMLINK_FOLLOW) < 0
                ? -errno
                : hf_durable_file_rename(passing.path, to);
    (void)unlink(passing.path); /* it stays when both were one file already */
    return r;
}

int hf_key_offer(const char *path, const uint8_t key[HF_COROSYNC_KEY_BYTES])
{
    int r = link_as(path, beside(path, HF_COROSYNC_KEY_BEFORE).path);
    if (r == 0)
        r = hf_durable_file_write(beside(path, HF_COROSYNC_KEY_OFFERED).path, key,
                                  HF_COROSYNC_KEY_BYTES, 0400);
    if (r < 0)
        (void)hf_corosync_key_forget(path);
    return r;
}

int hf_key_decide(const char *path)
{
    int r = hf_durable_file_rename(beside(path, HF_COROSYNC_KEY_OFFERED).path,
                                   beside(path, HF_COROSYNC_KEY_NEXT).path);
    return r == -ENOENT ? 0 : r;
}

int hf_key_use(const char *path, uint64_t print)
{
    struct hf_key_has has;
    (void)hf_key_read(path, &has);
    if (has.in_file == print)
        return 0;
    if (print != has.before && print != has.next)
        return -ENOKEY;
    const char *end = has.decided ? HF_COROSYNC_KEY_NEXT : HF_COROSYNC_KEY_OFFERED;
    return link_as(beside(path, print == has.before ? HF_COROSYNC_KEY_BEFORE : end).path, path);
}
