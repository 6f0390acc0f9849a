#include "daemon/modules/key_renewal/files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/durable_file.h"
#include "daemon/modules/key_renewal/seal.h"

#define KEY_MAX 4096 /* Corosync's limit */

struct name {
    char path[PATH_MAX];
};

static struct name with_suffix(const char *path, const char *end)
{
    struct name name;
    (void)snprintf(name.path, sizeof(name.path), "%s%s", path, end);
    return name;
}

/* Returns 0 if the file is missing or unreadable. */
static uint64_t fingerprint_of(const char *path, const char *end)
{
    uint8_t key[KEY_MAX];
    int fd = open(with_suffix(path, end).path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    ssize_t length = fd < 0 ? -1 : read(fd, key, sizeof(key));
    uint64_t fingerprint = length > 0 ? hf_key_fingerprint(key, (size_t)length) : 0;
    explicit_bzero(key, sizeof(key));
    if (fd >= 0)
        (void)close(fd);
    return fingerprint;
}

int hf_key_read(const char *path, struct hf_key_set *ret)
{
    *ret = (struct hf_key_set){.next = fingerprint_of(path, HF_COROSYNC_KEY_NEXT)};
    ret->decided = ret->next;
    if (!ret->next)
        ret->next = fingerprint_of(path, HF_COROSYNC_KEY_OFFERED);
    if (ret->next)
        ret->before = fingerprint_of(path, HF_COROSYNC_KEY_BEFORE);
    ret->in_file = fingerprint_of(path, "");
    return ret->in_file ? 0 : -ENOKEY;
}

static int link_as(const char *from, const char *to)
{
    struct name temporary = with_suffix(to, ".passing");
    (void)unlink(temporary.path);
    int r = linkat(AT_FDCWD, from, AT_FDCWD, temporary.path, AT_SYMLINK_FOLLOW) < 0
                ? -errno
                : hf_durable_file_rename(temporary.path, to);
    (void)unlink(temporary.path); /* rename keeps it if both names are the same file */
    return r;
}

int hf_key_offer(const char *path, const uint8_t key[HF_COROSYNC_KEY_BYTES])
{
    int r = link_as(path, with_suffix(path, HF_COROSYNC_KEY_BEFORE).path);
    if (r == 0)
        r = hf_durable_file_write(with_suffix(path, HF_COROSYNC_KEY_OFFERED).path, key,
                                  HF_COROSYNC_KEY_BYTES, 0400);
    if (r < 0)
        (void)hf_corosync_key_forget(path);
    return r;
}

int hf_key_decide(const char *path)
{
    int r = hf_durable_file_rename(with_suffix(path, HF_COROSYNC_KEY_OFFERED).path,
                                   with_suffix(path, HF_COROSYNC_KEY_NEXT).path);
    return r == -ENOENT ? 0 : r;
}

int hf_key_use(const char *path, uint64_t fingerprint)
{
    struct hf_key_set has;
    (void)hf_key_read(path, &has);
    if (has.in_file == fingerprint)
        return 0;
    if (fingerprint != has.before && fingerprint != has.next)
        return -ENOKEY;
    const char *end = has.decided ? HF_COROSYNC_KEY_NEXT : HF_COROSYNC_KEY_OFFERED;
    return link_as(with_suffix(path, fingerprint == has.before ? HF_COROSYNC_KEY_BEFORE : end).path,
                   path);
}
