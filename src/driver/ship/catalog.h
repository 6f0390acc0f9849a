/*
 * catalog.h - a sorted list of files, and its saved form on this node.
 *
 * A range has the paths from `from` up to, but without, `to`. Functions that return int give 0 or a
 * negative errno.
 */
#ifndef HF_DRIVER_SHIP_CATALOG_H
#define HF_DRIVER_SHIP_CATALOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define HF_CATALOG_END "\xff" /* after a prefix: the end of the paths that begin with it */

struct hf_listed {
    char *path;
    int64_t bytes, changed_s;
};

/* Starts zeroed. */
struct hf_catalog {
    struct hf_listed *files;
    size_t count, capacity;
};

void hf_catalog_release(struct hf_catalog *catalog);

/* Appends a file. The other functions need a sorted catalog. */
int hf_catalog_add(struct hf_catalog *catalog, const char *path, int64_t bytes, int64_t changed_s);
void hf_catalog_sort(struct hf_catalog *catalog);

/* The index of the first path that does not sort before the text. */
size_t hf_catalog_search(const struct hf_catalog *catalog, const char *text);

/* Replaces a range by the files of `part`, which is empty afterwards. */
int hf_catalog_replace(struct hf_catalog *catalog, const char *from, const char *to,
                       struct hf_catalog *part);

/* Adds or replaces one file, or removes it if bytes is -1. */
int hf_catalog_set(struct hf_catalog *catalog, const char *path, int64_t bytes);

/* The saved form has all files below `root`, for the current user. A stamp identifies the state of
 * a directory; it is 0 for a remote repository. */
void hf_catalog_save(const struct hf_catalog *catalog, const char *root, uint64_t stamp);

/* hf_catalog_set for the saved form, with the stamps before and after the change. */
void hf_catalog_save_change(const char *root, const char *path, int64_t bytes, uint64_t before,
                            uint64_t after);

/* Reads only a range into an empty catalog. Fails if the saved form is missing, is over an hour
 * old, or has another stamp. The stamp 0 accepts any. */
bool hf_catalog_load(const char *root, uint64_t stamp, const char *from, const char *to,
                     struct hf_catalog *ret);

#endif
