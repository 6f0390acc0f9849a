/*
 * durable_file.h - writes a small file so that a power cut leaves the old or the new one, whole.
 */
#ifndef HF_BASE_DURABLE_FILE_H
#define HF_BASE_DURABLE_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/stat.h>
#include <sys/types.h>

/*
 * Writes path by way of a temporary file in the same folder: write, fsync, rename, fsync of the
 * folder. The folder must exist. On failure path is as it was. Returns 0 or a negative errno.
 */
int hf_durable_file_write(const char *path, const void *data, size_t length, mode_t mode);

/* The same, with the owner, group and mode of another file. */
int hf_durable_file_write_like(const char *path, const void *data, size_t length,
                               const struct stat *like);

/* Within one folder, which is synced. */
int hf_durable_file_rename(const char *from, const char *to);

/* Removes path and syncs its folder; a file that is not there is fine. */
int hf_durable_file_remove(const char *path);

enum hf_file_sync {
    HF_FSYNC_ALL,      /* the contents and the directory */
    HF_FSYNC_CONTENTS, /* a power failure may bring back the old file */
    HF_FSYNC_NONE,     /* only atomic for concurrent readers */
};

struct hf_durable_file {
    const void *data;
    size_t length;
    int (*fill)(int fd, void *user); /* writes instead of data; returns 0 or a negative errno */
    void *user;
    const struct stat *like; /* owner, group and mode; NULL = the caller's, with mode 0600 */
    enum hf_file_sync sync;
    bool keep_existing;    /* fail with -EEXIST instead of replacing a file */
    const char *temporary; /* NULL = NAME.new; a leftover with this name is removed */
    char *unique; /* a mkostemp() template instead, for concurrent writers; needs AT_FDCWD */
};

/* The general form, relative to a directory descriptor or AT_FDCWD. A symbolic link at the final
 * or the temporary name is replaced and never followed. */
int hf_durable_file_write_at(int directory, const char *name, const struct hf_durable_file *file);

/* Syncs a file or directory. Succeeds on file systems that cannot sync directories. */
int hf_durable_file_sync(int directory, const char *name);

#endif
