/*
 * repository.h - the backup repository: a directory, or a location that rclone reaches.
 *
 * A path is shipping.folder followed by names, so it is either absolute or remote
 * (hf_ship_is_remote). The functions behave like their counterparts in ship.h and the C library.
 * They fail with EREMOTEIO if rclone does; hf_repo_strerror then has its message.
 *
 * For a remote repository, a process lists each file once (listing.h), and then sees only its
 * own changes until hf_repo_refresh. user: who accesses a directory; NULL = the caller.
 */
#ifndef HF_DRIVER_SHIP_REPOSITORY_H
#define HF_DRIVER_SHIP_REPOSITORY_H

#include <sys/stat.h>

#include "base/child.h"
#include "driver/ship/ship.h"

#define HF_REPO_RUN "/run/holdfast/.repository"
#define HF_REPO_TEMPORARY "/var/tmp"
#define HF_REPO_OUTAGE_MS 600000U /* for which a transfer waits for the store */

const char *hf_repo_strerror(int error);

json_t *hf_repo_names(const char *user, const char *directory);
int hf_repo_stat(const char *user, const char *path, struct stat *ret); /* size, blocks and ctime */
uint64_t hf_repo_size(const char *directory);
time_t hf_repo_latest_change(const char *home); /* of the files of a remote instance */
json_t *hf_repo_checksum(const char *path);

/* JSON documents, which are never compressed or encrypted. Their names end with ".json", except in
 * backlog/ and in the cluster's own directory. `fetch` bypasses what this process has cached. */
json_t *hf_repo_read(const char *user, const char *path);
json_t *hf_repo_fetch(const char *user, const char *path);
int hf_repo_write(const json_t *json, const char *directory, const char *name, bool replace,
                  struct hf_error *error);

/* These return 0 or a negative errno, and succeed if there is nothing to remove. */
int hf_repo_remove(const char *directory, const json_t *names);
int hf_repo_unlink(const char *path);
int hf_repo_remove_tree(const char *directory);
int hf_repo_rename(const char *from, const char *to); /* of a file */

/* Removes what has a name with a dot and a digit, and is older than age_s unless that is 0. */
void hf_repo_remove_drafts(const char *directory, time_t age_s);

/* hf_theirs_do for a directory. For a remote path it just calls work, which may start programs. */
int hf_repo_as(const char *user, const char *path, int (*work)(void *argument), void *argument);

/* Writes and removes a small file. Returns 0 or a negative errno. With `whole`, it also reads the
 * file back, and returns 1 with an error if that or the removal fails, or if the user cannot
 * write to a directory that root still owns. */
int hf_repo_check_write(const char *user, const char *directory, bool whole,
                        struct hf_error *error);

/* ---- Transfers of one file; all return 0 or a negative errno ---- */

struct hf_transfer_file {
    int fd; /* to read from or to write to */
    bool writes;
    struct hf_child child;
    int errors;
    uint64_t received;
    struct hf_ship_path path;
};

int hf_repo_open(const char *user, const char *path, struct hf_transfer_file *ret);
int hf_repo_create(const char *path, struct hf_transfer_file *ret);

/* Like read(2), with a negative errno. It resumes a download that breaks off. */
ssize_t hf_repo_receive(struct hf_transfer_file *file, void *data, size_t size);

/* After `complete`, a new file is durable. Otherwise the transfer is abandoned, which can leave a
 * partial file, and the result is an error only if the transfer itself has failed. */
int hf_repo_close(struct hf_transfer_file *file, bool complete);

/* ---- Only for a remote repository ---- */

/* Fails with -EREMOTEIO if rclone is missing or too old. */
int hf_repo_check_rclone(void);

/* While on, every request waits out an outage, as downloads and the streams of a base backup always
 * do. For jobs that would otherwise lose much work. Returns the previous setting. */
bool hf_repo_wait_for_store(bool on);

/* Forgets the listings and documents, and lists again on the next access. */
void hf_repo_refresh(void);
void hf_repo_refresh_listings(void);

/* Lets this process use an instance's listing of up to an hour ago, with this node's later changes.
 * That includes a local archive that nothing else has changed.
 * `except` is an instance's directory that must be listed afresh and as a whole, or NULL. */
void hf_repo_use_cache(const char *except);

/* Saves the listing of an instance's directory for the later processes of the current user. */
void hf_repo_save_listing(const char *home);

/* Copies the named files, with one rclone process. */
int hf_repo_upload(const char *local, const char *directory, const json_t *names);

/* Downloads the named files for the next hf_repo_open calls, and drops earlier ones. */
void hf_repo_prefetch(const char *directory, const json_t *names);
bool hf_repo_is_prefetched(const char *path);
void hf_repo_drop_prefetched(void); /* also runs at exit(3) */

/* Aborts the S3 multipart uploads below a directory that were interrupted over a day ago. */
void hf_repo_abort_uploads(const char *directory);

/* ---- scratch.c: this node's files for the repository, in memory ---- */

/* As root: creates the directory that the functions below use for a user. */
void hf_scratch_prepare(const char *user);

/* A path that belongs to the current user and to a path in the repository. */
struct hf_ship_path hf_scratch_path(const char *about, const char *suffix);

/* An empty directory for this process, or "". Removes those that killed processes have left. */
struct hf_ship_path hf_scratch_directory(const char *purpose);

#endif
