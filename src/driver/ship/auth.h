/*
 * auth.h - proves that the cluster wrote a file of an encrypted repository.
 *
 * A tag is an HMAC-SHA256 of the file's path below the repository and of its contents. Its key
 * derives from an age secret key (access.h). README.md explains where each tag is stored.
 */
#ifndef HF_DRIVER_SHIP_AUTH_H
#define HF_DRIVER_SHIP_AUTH_H

#include "driver/ship/ship.h"

#define HF_AUTH_TAG_LENGTH 32
#define HF_AUTH_RECORD "unauthenticated." /* + KEY.json, in an instance's directory */
#define HF_AUTH_SEALED "sealed" /* in a manifest: files without a tag must be in a record */
#define HF_AUTH_WARNING "backup-unauthenticated"
#define HF_AUTH_REFUSED "was not written by this cluster, or was changed or renamed"

enum hf_trust {
    HF_TRUST_REFUSED, /* readers ignore the file */
    HF_TRUST_NO_KEY,  /* this node lacks the tag's key; the file is listed, but cannot be read */
    HF_TRUST_OLDER,   /* has no tag; a restore reads it with a warning */
    HF_TRUST_FULL,    /* has a valid tag, or the repository is not encrypted */
};

/* ---- auth.c ---- */

/* The tag for a key identifier; "" if this process lacks that key. */
struct hf_ship_digest hf_auth_tag(const char *key, const char *path, const void *data, size_t size);

/* Compares a stored tag with that. The result is never HF_TRUST_OLDER. */
enum hf_trust hf_auth_compare(const char *tag, const char *key, const char *path, const void *data,
                              size_t size);

/* A copy of a document for that path, with the field "mac" if the repository is encrypted. NULL
 * with an error. */
json_t *hf_auth_sign(const json_t *document, const char *path, struct hf_error *error);

/* The identifier of the key in a document's "mac"; "" if it has none. */
struct hf_ship_path hf_auth_key_of(const json_t *document);

/* Removes "mac" from a document and checks it. Returns HF_TRUST_OLDER if there was none. */
enum hf_trust hf_auth_check(json_t *document, const char *path);

/* hf_repo_write for a signed document. */
int hf_auth_write(const json_t *document, const char *directory, const char *name, bool replace,
                  struct hf_error *error);

/* Which other contents a tag file accepts. */
enum hf_tag_scope {
    HF_TAG_ONLY,
    HF_TAG_OR_PREVIOUS, /* all that it has accepted so far; precedes the file's replacement */
    HF_TAG_OR_UNTAGGED, /* any, with -ENODATA, because version 0.3.0 may still replace the file */
};

/* For any other encrypted file. `data` is its contents before the encryption, and the tag is in
 * PATH.json. Both succeed without an effect if the repository is not encrypted. The check fails
 * with -ENODATA if there is no tag, and -EBADMSG if it is wrong. name: the path from CLUSTER on,
 * such as "prod/cluster.yaml.age"; hf_access_relative gives it if the repository's location is
 * known. */
int hf_auth_write_tag(const char *path, const void *data, size_t size, enum hf_tag_scope scope,
                      struct hf_error *error);
int hf_auth_check_tag(const char *path, const char *name, const void *data, size_t size,
                      struct hf_error *error);

/* Remembers a file that a reader has ignored. The second function returns the paths of all such
 * files, as the keys of a borrowed object. */
void hf_auth_refuse(const char *path);
json_t *hf_auth_refused(void);

/* Adds HF_AUTH_WARNING to a restore, at most once. */
void hf_auth_warn(struct hf_ship *ship, const char *path);

/* ---- auth_older.c; the first three return an hf_trust or a negative errno ---- */

/* Judges a file without a tag by the record of the instance in `home`. document: its contents if it
 * is a document, otherwise NULL. user: who reads a directory; NULL = the caller. */
int hf_auth_admit(const char *user, const char *home, const char *path, const json_t *document);

/* The final trust in a file of this instance, from that in its tag. If the order's "from_base"
 * names a refused base backup, the administrator vouches for the directory and no file is refused.
 */
int hf_auth_decide(const struct hf_ship *ship, enum hf_trust tag, const char *path,
                   const json_t *document);

/* hf_auth_check and hf_auth_decide for a document. */
int hf_auth_judge(const struct hf_ship *ship, json_t *document, const char *path);

/* A document in the instance's directory; NULL if it is missing or must not be used. */
json_t *hf_auth_read(const struct hf_ship *ship, const char *name);

/* Whether all writers add tags, so that a new base backup gets HF_AUTH_SEALED. */
bool hf_auth_seals(const struct hf_ship *ship);

/* Whether hf_auth_unseal has removed the seal. */
bool hf_auth_is_open(const struct hf_ship *ship);

/* As root. Removes the seal if files may be written without a tag now. */
int hf_auth_unseal(struct hf_ship *ship);

/* As the engine's user, before a sealed manifest. Records the files without a tag unless the
 * directory is sealed already. */
int hf_auth_seal(struct hf_ship *ship);

#endif
