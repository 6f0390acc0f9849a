/* upload.c - repeats a failed upload from a local copy. */
#include "driver/ship/upload.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/file.h"
#include "driver/ship/rclone.h"
#include "driver/ship/stream.h"

#define PART_MIN_BYTES (UINT64_C(32) << 20)
#define PART_MAX_BYTES (UINT64_C(256) << 20)
/* A part has at most this fraction of the stream so far, and of the free space. */
#define SHARE 4U

static uint64_t usable_bytes(void)
{
    struct hf_file_room room;
    return hf_file_room(HF_REPO_TEMPORARY, &room) == 0 ? room.free / SHARE : 0;
}

uint64_t hf_upload_part_bytes(uint64_t stored)
{
    uint64_t usable = usable_bytes();
    uint64_t bytes = stored / SHARE < usable ? stored / SHARE : usable;
    if (bytes < PART_MIN_BYTES)
        return PART_MIN_BYTES;
    return bytes < PART_MAX_BYTES ? bytes : PART_MAX_BYTES;
}

static int open_copy(void)
{
    int fd = usable_bytes() < PART_MIN_BYTES
                 ? -1
                 : open(HF_REPO_TEMPORARY, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    return fd < 0 ? memfd_create("upload", MFD_CLOEXEC) : fd;
}

int hf_upload_open(const char *path, uint64_t bytes, struct hf_upload *ret)
{
    *ret = (struct hf_upload){
        .open = true,
        .copy = hf_ship_is_remote(path) && bytes <= PART_MAX_BYTES ? open_copy() : -1};
    return hf_repo_create(path, &ret->file);
}

/* rclone closes the pipe when it fails, and its exit status has the cause. */
static int cause_of(struct hf_upload *upload, int r)
{
    int closed = r == -EPIPE ? hf_repo_close(&upload->file, true) : 0;
    return closed < 0 ? closed : r;
}

static int repeat(struct hf_upload *upload, int r)
{
    struct hf_ship_path path = upload->file.path;
    const struct hf_stream stream = {hf_stream_read_fd, &upload->copy, hf_stream_write_fd,
                                     &upload->file.fd,  false,         false};
    while (upload->copy >= 0 && hf_rclone_retry(r, &upload->advance, upload->bytes)) {
        r = lseek(upload->copy, 0, SEEK_SET) < 0 ? -errno
                                                 : hf_repo_create(path.text, &upload->file);
        if (r == 0)
            r = cause_of(upload, hf_stream_encode(&stream, 0, NULL));
        if (r == 0 && upload->ended)
            r = hf_repo_close(&upload->file, true);
    }
    return r;
}

int hf_upload_write(struct hf_upload *upload, const void *data, size_t size)
{
    if (upload->copy >= 0 && hf_stream_write_fd(&upload->copy, data, size) < 0)
        hf_ship_close(&upload->copy); /* a full local disk must not end the backup */
    upload->bytes += size;
    int r = hf_stream_write_fd(&upload->file.fd, data, size);
    return r < 0 ? repeat(upload, cause_of(upload, r)) : 0;
}

void hf_upload_end(struct hf_upload *upload)
{
    upload->ended = true;
    if (upload->file.child.pid)
        hf_ship_close(&upload->file.fd);
}

int hf_upload_close(struct hf_upload *upload, bool complete)
{
    if (!upload->open)
        return 0;
    upload->ended = true;
    int r = complete ? repeat(upload, hf_repo_close(&upload->file, true)) : 0;
    (void)hf_repo_close(&upload->file, false);
    hf_ship_close(&upload->copy);
    upload->open = false;
    return r;
}
