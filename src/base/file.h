/*
 * file.h - small files, as those of /proc and /sys, read whole; and room for large ones.
 */
#ifndef HF_BASE_FILE_H
#define HF_BASE_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Reads as much as there is room for, and ends it with a NUL. Returns the length, or a negative
 * errno with an empty text. */
int hf_file_text(const char *path, char *ret, size_t size);

/* A number that changes when one of the files is written, replaced or removed. The list ends with
 * NULL. */
uint64_t hf_file_changes(const char *const *paths);

/* Of the file system of a path, in bytes. */
struct hf_file_room {
    uint64_t size;
    uint64_t free;              /* for others than root */
    uint64_t root;              /* free for root, at least so much */
    uint64_t files, files_free; /* 0: it has no such limit */
    bool inode;                 /* there are enough for the few files of a start */
    bool read_only;
};

/* 0 or a negative errno. Asks the kernel, which may have to ask the disk. */
int hf_file_room(const char *path, struct hf_file_room *ret);

/* Waits for poll() events until a time of the monotonic clock, resuming after signals. Returns the
 * events that occurred, 0 at the deadline, or a negative errno. A negative fd only sleeps. */
int hf_file_wait(int fd, short events, uint64_t until_ms);

#endif
