/*
 * listing.h - what this process knows about the files in the repository.
 *
 * A remote listing covers a root, FOLDER/CLUSTER/NAME, with all that is below it. A local listing
 * covers one directory, and has no sizes or times. Functions that return int give 0 or a negative
 * errno. user: who reads a directory; NULL = the caller.
 */
#ifndef HF_DRIVER_SHIP_LISTING_H
#define HF_DRIVER_SHIP_LISTING_H

#include "driver/ship/catalog.h"
#include "driver/ship/repository.h"

/* Sorted by path. Valid until the next call that lists or changes the repository. */
struct hf_listing {
    const struct hf_listed *files;
    size_t count;
};

/* ---- listing.c ---- */

/* The root of a path; "" for a shorter remote path. */
struct hf_ship_path hf_listing_root(const char *path);
bool hf_listing_is_instance(const char *root);

/* The files in a range (catalog.h), or with a prefix. *ret is empty after a failure. */
int hf_listing_range(const char *user, const char *from, const char *to, struct hf_listing *ret);
int hf_listing_prefix(const char *user, const char *prefix, struct hf_listing *ret);

/* Like hf_listing_prefix, but accepts an earlier listing of this node that has such a file. */
int hf_listing_recall(const char *user, const char *prefix);

/* Forgets the local listings: all, or those whose directories have changed. */
void hf_listing_forget_local(bool only_changed);

/* Records a change by this process. bytes: -1 for a removed file. */
void hf_listing_record(const char *path, int64_t bytes);

/* hf_rclone_run, which fails at once for some seconds after a failure. A job then waits for one
 * timeout and not for many. */
int hf_listing_run(const char *const *arguments, struct hf_strbuf *out);

/* ---- documents.c, for a remote repository ---- */

/* The documents below the path's root, by path. Borrowed; NULL with errno. */
json_t *hf_documents_of(const char *path);

/* Records a change by this process. document: NULL for a removed file. */
void hf_documents_record(const char *path, const json_t *document);

/* ---- s3_list.c ---- */

/* Lists a range of an s3:// repository into an empty catalog. If this fails, ask rclone. */
bool hf_s3_list(const char *from, const char *to, struct hf_catalog *ret);

#endif
