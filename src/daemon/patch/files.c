#include "daemon/patch/files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/durable_file.h"

struct path {
    char text[1100];
};

static struct path path_of(const char *state_dir, const char *name)
{
    struct path path;
    (void)snprintf(path.text, sizeof(path.text), "%.1024s/patch/%.32s", state_dir, name);
    return path;
}

json_t *hf_patch_file_read(const char *state_dir, const char *name)
{
    json_t *object = json_load_file(path_of(state_dir, name).text, 0, NULL);
    if (json_is_object(object))
        return object;
    json_decref(object);
    return NULL;
}

int hf_patch_file_write(const char *state_dir, const char *name, json_t *object, bool durable)
{
    char *text = object ? json_dumps(object, JSON_COMPACT) : NULL;
    (void)mkdir(path_of(state_dir, "").text, 0700);
    struct path path = path_of(state_dir, name);
    const struct hf_durable_file file = {
        .data = text, .length = text ? strlen(text) : 0, .sync = HF_FSYNC_NONE};
    int rc = !text     ? -ENOMEM
             : durable ? hf_durable_file_write(path.text, text, file.length, 0600)
                       : hf_durable_file_write_at(AT_FDCWD, path.text, &file);
    free(text);
    json_decref(object);
    return rc;
}

void hf_patch_file_remove(const char *state_dir, const char *name)
{
    (void)unlink(path_of(state_dir, name).text);
}

int hf_patch_lock(const char *state_dir)
{
    struct flock whole = {.l_type = F_WRLCK};
    (void)mkdir(path_of(state_dir, "").text, 0700);
    int fd = open(path_of(state_dir, "lock").text, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return -errno;
    if (fcntl(fd, F_OFD_SETLK, &whole) == 0)
        return fd;
    int rc = errno == EACCES ? -EAGAIN : -errno;
    (void)close(fd);
    return rc;
}

bool hf_patch_is_locked(const char *state_dir)
{
    struct flock whole = {.l_type = F_WRLCK};
    int fd = open(path_of(state_dir, "lock").text, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return errno != ENOENT;
    bool locked = fcntl(fd, F_OFD_GETLK, &whole) != 0 || whole.l_type != F_UNLCK;
    (void)close(fd);
    return locked;
}
