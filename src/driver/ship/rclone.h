/* rclone.h - the remote side of repository.h. Functions return 0 or a negative errno. */
#ifndef HF_DRIVER_SHIP_RCLONE_H
#define HF_DRIVER_SHIP_RCLONE_H

#include "base/advance.h"
#include "driver/ship/repository.h"

/* A path of the repository as rclone takes it. */
struct hf_ship_path hf_rclone_path(const char *path);
struct hf_ship_path hf_rclone_directory(const char *path);

/* Starts rclone with these arguments. in, out: descriptors, or 0. Sets "child" and "errors". */
int hf_rclone_start(const char *const *arguments, int in, int out, struct hf_transfer_file *ret);

/* Waits for it. Returns -ENOENT for a missing directory or file, and otherwise -EREMOTEIO.
 * If the caller has `killed` it, only an earlier failure counts. */
int hf_rclone_wait(struct hf_transfer_file *run, bool killed);

/* Both steps. The names, if any, are its input for --files-from-raw. out may be NULL. */
int hf_rclone_run(const char *const *arguments, const json_t *names, struct hf_strbuf *out);

const char *hf_rclone_error(void);

/* Whether the last failure, which had this errno, may pass without an administrator. */
bool hf_rclone_is_outage(int error);

/* If r is a failure that may pass, pauses and returns true, until `done` has not changed for
 * HF_REPO_OUTAGE_MS. */
bool hf_rclone_retry(int r, struct hf_advance *advance, uint64_t done);

/* Extracts the last error from rclone's output, which it changes. Returns whether the error needs
 * an administrator, so that a retry is useless. */
bool hf_rclone_explain(char *output, struct hf_error *ret);

#endif
