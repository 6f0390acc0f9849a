/*
 * upload.h - writes a file to the repository, and survives an outage of the store.
 *
 * rclone cannot continue an upload. The data therefore also goes to an unnamed local file, from
 * which a failed upload is repeated. Functions return 0 or a negative errno.
 */
#ifndef HF_DRIVER_SHIP_UPLOAD_H
#define HF_DRIVER_SHIP_UPLOAD_H

#include "base/advance.h"
#include "driver/ship/repository.h"

/* Starts zeroed. */
struct hf_upload {
    struct hf_transfer_file file;
    bool open, ended;
    int copy; /* -1 = the upload cannot be repeated */
    uint64_t bytes;
    struct hf_advance advance;
};

/* The size for the next part of a stream of which so many bytes are stored. */
uint64_t hf_upload_part_bytes(uint64_t stored);

/* bytes: about the largest size that the file will have. The caller must ignore SIGPIPE. */
int hf_upload_open(const char *path, uint64_t bytes, struct hf_upload *ret);
int hf_upload_write(struct hf_upload *upload, const void *data, size_t size);

/* Ends the data, without waiting for the store. */
void hf_upload_end(struct hf_upload *upload);

/* Like hf_repo_close. Does nothing unless the upload is open. */
int hf_upload_close(struct hf_upload *upload, bool complete);

#endif
