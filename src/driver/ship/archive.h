/*
 * archive.h - the files in an instance's log/ and config/ directories, in both layouts.
 *
 * A *plain* file has its own name. An *encoded* file is compressed, possibly encrypted, and named
 *
 *   NAME-CLOSED_MS-CONTENT-BYTES-CHECKSUM-NOTE[-KEY].zst[.age]
 *
 * CONTENT and CHECKSUM begin the SHA-256 of the original and of the stored file, and BYTES is the
 * stored size. No writer can therefore replace a file with other data, and a listing answers most
 * questions. The functions take NAME unless they say otherwise.
 *
 * With encryption, CLOSED_MS is followed by _MORE_TAG, which version 0.3.0 skips. MORE continues
 * CHECKSUM, and TAG (auth.h) covers the path without TAG. The functions ignore refused files.
 */
#ifndef HF_DRIVER_SHIP_ARCHIVE_H
#define HF_DRIVER_SHIP_ARCHIVE_H

#include "driver/ship/access.h"
#include "driver/ship/auth.h"
#include "driver/ship/repository.h"

#define HF_ARCHIVE_LOG "log"
#define HF_ARCHIVE_CONFIG "config"
#define HF_ARCHIVE_SUM_LENGTH 16
#define HF_ARCHIVE_NOTE_MAX 32
#define HF_ARCHIVE_BATCH 16U                /* files for one rclone process, */
#define HF_ARCHIVE_BATCH_BYTES (64LL << 20) /* and their stored size */

/* The notes of log files. An engine may have more, of letters, digits and _. */
#define HF_NOTE_COMMITS "c"  /* has a commit, and no record that recovery must prepare for */
#define HF_NOTE_ORDINARY "n" /* the same without a commit */
#define HF_NOTE_SPECIAL "x"  /* must be read before a recovery */
#define HF_NOTE_CORRUPT "d"  /* failed the engine's check on the server */

struct hf_stored {
    char file[NAME_MAX + 1]; /* the name in the directory */
    char content[HF_ARCHIVE_SUM_LENGTH + 1], checksum[2 * HF_ARCHIVE_SUM_LENGTH + 1];
    char note[HF_ARCHIVE_NOTE_MAX], key[HF_KEY_ID_LENGTH + 1];
    char tag[HF_AUTH_TAG_LENGTH + 1];
    uint64_t closed_ms, bytes;
    enum hf_trust trust; /* set by hf_archive_find for an encoded file */
    bool twice;          /* a later file has the same NAME and other content */
};

/* ---- archive_index.c ---- */

/* Parses a name in the directory. Returns false for a plain file. */
bool hf_archive_parse(const char *file, struct hf_stored *ret);
struct hf_ship_path hf_archive_name_of(const char *file);

/* For the path of a plain or encoded file: an hf_trust, or a negative errno. The first function
 * looks only at the tag, and returns HF_TRUST_OLDER if there is none. */
enum hf_trust hf_archive_check_tag(const char *path);
int hf_archive_trust(const struct hf_ship *ship, const char *path);

/* The directory is read once. This makes the next call read it again. */
void hf_archive_forget(void);

/* Finds an encoded file. Otherwise ret->file is NAME, and the other fields are empty. */
bool hf_archive_find(const struct hf_ship *ship, const char *directory, const char *name,
                     struct hf_stored *ret);

/* Each NAME once, sorted; NULL with errno. */
json_t *hf_archive_names(const struct hf_ship *ship, const char *directory);

/* The same without some spans, which need not be listed. `spans` maps the first name of each to the
 * name that follows it. */
json_t *hf_archive_names_except(const struct hf_ship *ship, const char *directory, json_t *spans);

/* For a process that only fetches logs, before it asks for a name. It spares the listing if this
 * node has seen the file before, and fails if the repository cannot be read. */
int hf_archive_expect(struct hf_ship *ship, const char *name);

/* For a log file. After false, errno is ENOENT unless the repository cannot be read. */
bool hf_archive_has(const struct hf_ship *ship, const char *name);
bool hf_archive_has_encoded(const struct hf_ship *ship);

/* Appends to a list of consecutive log files. One stray or damaged name can imply billions of them,
 * so a list that reaches the limit ends with a name that no archive has. Returns false then. */
bool hf_archive_chain_add(json_t *names, const char *name);
extern size_t hf_archive_chain_max; /* tests lower it */

/* Where a scan of these consecutive log files for a time can continue instead of at `first`: the
 * last file with a commit, of the ordinary ones that were finished before that time. */
size_t hf_archive_skip(const struct hf_ship *ship, const json_t *names, size_t first,
                       uint64_t time_ms);

/* ---- archive_write.c, as the engine's user ---- */

bool hf_archive_encodes(const struct hf_ship *ship);

struct hf_archive_summary {
    char note[HF_ARCHIVE_NOTE_MAX];
    uint64_t latest_ms; /* of the times in the file; 0 = none */
};

typedef struct hf_archive_summary hf_archive_summarizer(struct hf_ship *ship, const char *path);

/* Stores the first of the [path, NAME] pairs, and to save requests possibly some of the others. A
 * file that is stored already must have the same content; otherwise the result is -EEXIST.
 * summarize may be NULL. */
int hf_archive_put(struct hf_ship *ship, const char *directory, const json_t *files,
                   hf_archive_summarizer *summarize);

/* ---- archive_read.c ---- */

/* Writes the original to a new file. Returns -ENOENT if it is not in the archive, and -EBADMSG if
 * it is damaged. */
int hf_archive_get(struct hf_ship *ship, const char *directory, const char *name, const char *path);

/* Returns a descriptor for pread, or one of those errors. */
int hf_archive_open(struct hf_ship *ship, const char *directory, const char *name);

/* Announces that the log files from names[first] on will be read in order. */
void hf_archive_prefetch(const struct hf_ship *ship, const json_t *names, size_t first);

/* Decodes stored files that together form a stream. `parts` has "path", "bytes" and "sha256", which
 * may be a prefix, for each. fd may be a pipe. Sets *ret_part to the file that has failed. */
int hf_archive_decode(struct hf_ship *ship, const json_t *parts, const char *key, int fd,
                      struct hf_ship_path *ret_part);

/* ---- check.c ---- */

/* Fails if this node could not archive. Asks a remote store every 15 minutes, and after a change of
 * the credentials. */
int hf_archive_check(struct hf_ship *ship);

/* ---- owner.c ---- */

#define HF_OWNER_FILE "owner.json"
#define HF_OWNER_SITES "sites" /* version 0.3.0's "cluster_id" for either of two sites */
#define HF_OWNER_RESTORED "holdfast.restored"             /* in a data directory */
#define HF_OWNER_OF_CLUSTER "holdfast.config/writer.json" /* in the cluster's directory */

/* What identifies this cluster in the repository; "" while it has nodes that would not. */
const char *hf_owner_id(const struct hf_ship *ship);

/* Fails with -EPERM if the instance's directory belongs to another cluster. Changes nothing. */
int hf_owner_check(struct hf_ship *ship);

/* The same as the engine's user, before it writes. It also records this cluster as the owner. */
int hf_owner_renew(struct hf_ship *ship);

/* As the engine's user: records this cluster as the repository's owner. */
int hf_owner_take_over(struct hf_ship *ship);

/* The files in a cluster's directory belong to the owner of the instance through which cluster.yaml
 * was saved. Fails if that is another cluster. As root. */
int hf_owner_check_cluster(struct hf_ship *ship, const char *home);

/* Records in a data directory that a restore has produced it. */
int hf_owner_mark_restored(struct hf_ship *ship, const char *data, uint64_t time_ms);

/* The target time of that restore; 0 if there was none, or if the owner has archived its result. */
uint64_t hf_owner_restored_ms(const struct hf_ship *ship);

struct hf_ownership {
    json_t *owner, *writers; /* the files; NULL if missing */
    const char *restore;     /* that produced this cluster's data; "" = none */
    bool has_backups;
};

/* The pure part. The order has "cluster_id", "site" and "addresses". */
bool hf_owner_admits(const json_t *order, const struct hf_ownership *found);

#endif
