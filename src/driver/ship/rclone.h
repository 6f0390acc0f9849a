/* rclone.h - the remote side of repository.h. Functions return 0 or a negative errno. */
#ifndef HF_DRIVER_SHIP_RCLONE_H
#define HF_DRIVER_SHIP_RCLONE_H

#include "driver/ship/repository.h"

/* ---- rclone.c ---- */

/* A path of the repository as rclone takes it. */
struct hf_ship_path hf_rclone_path(const char *path);

/* Starts rclone with these arguments. in, out: descriptors, or 0. Sets "child" and "errors". */
int hf_rclone_start(const char *const *arguments, int in, int out, struct hf_transfer_file *ret);

/* Waits for it. Returns -ENOENT for a missing directory or file, and otherwise -EREMOTEIO. */
int hf_rclone_wait(struct hf_transfer_file *run);

/* Both steps. The names, if any, are its input for --files-from-raw. out may be NULL. */
int hf_rclone_run(const char *const *arguments, const json_t *names, struct hf_strbuf *out);

const char *hf_rclone_error(void);

/* ---- listing.c ---- */

/* The length of FOLDER/CLUSTER/NAME at the start of a path; 0 for a shorter path. */
size_t hf_listing_root(const char *path);

/* The files below the path's root: [bytes, change time] by path. Borrowed; NULL with errno. */
json_t *hf_listing_files(const char *path);

/* The documents below that root, by path. Borrowed; NULL with errno. */
json_t *hf_listing_documents(const char *path);

/* Records a change by this process. bytes: -1 for a removed file. document may be NULL. */
void hf_listing_record(const char *path, int64_t bytes, const json_t *document);

#endif
