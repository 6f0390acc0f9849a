/*
 * access.h - the credentials and encryption keys of the backup repository.
 *
 * A process works on one repository. It reads the files while it is root and keeps their contents
 * in memory. Programs get secrets through a descriptor, never as arguments or in the environment.
 * The exception is a proxy's URL, which rclone takes only from the environment.
 */
#ifndef HF_DRIVER_SHIP_ACCESS_H
#define HF_DRIVER_SHIP_ACCESS_H

#include "driver/ship/ship.h"

#define HF_ACCESS_S3 "s3://"
#define HF_ACCESS_S3_REMOTE "holdfast" /* the rclone remote for such a URL */
#define HF_ACCESS_PATH "/proc/self/fd/3"
#define HF_KEY_ID_LENGTH 8

/* Reads the files "credentials" and "key" of an order. A failure is reported when the file is
 * needed, so that backups can be listed without the key. */
void hf_access_load(const json_t *order);

/* What the archiver of the instance in `home` needs, and its import in that process. It has the
 * instance's keys for tags, but no private key. */
json_t *hf_access_export(const char *home);
void hf_access_import(const json_t *exported);

const char *hf_access_folder(void);
bool hf_access_encrypts(void);

/* The value of "http_proxy" or "https_proxy" in the credentials file, or "". */
const char *hf_access_proxy(const char *name);

/* The keys and values of the rclone remote for an S3 URL; NULL for another repository. */
json_t *hf_access_s3_settings(void);

/* These return NULL with an error. The last key in the file encrypts, and all keys decrypt. */
const char *hf_access_rclone_config(struct hf_error *error);
const char *hf_access_identities(struct hf_error *error);
const char *hf_access_recipient(struct hf_error *error);

/* The start of the encrypting public key, after "age1"; "" without encryption or after an error. */
struct hf_ship_path hf_access_key_id(void);

/* The identifiers of all keys, the encrypting one last. */
json_t *hf_access_key_ids(struct hf_error *error);

/* Fails with -ENOKEY unless the identifier is "" or that of a key in the file. */
int hf_access_check_key(const char *id, struct hf_error *error);

/* A path without the repository's location, such as "prod/orders/log"; "" for any other path. */
const char *hf_access_relative(const char *path);

/* The key for the tags (auth.h) of a path, derived from the key with that identifier; "" if this
 * process lacks it. It depends on the path's first two names, so each instance has its own. */
struct hf_ship_digest hf_access_tag_key(const char *id, const char *path);

/* A file in memory with these contents, or -1. */
int hf_access_descriptor(const void *data, size_t length);

/* The rclone configuration for an S3 URL. credentials: a file's text, or NULL for the host's role.
 */
int hf_access_s3_config(const char *endpoint, const char *credentials, struct hf_strbuf *out,
                        struct hf_error *error);

#endif
