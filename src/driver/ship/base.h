/*
 * base.h - the files of a base backup.
 *
 * An engine writes streams such as "base.tar". In the encoded layout, a stream is stored as
 * NAME.zst[.age], continued in NAME.zst[.age].001 and so on. The backup's manifest gets "streams"
 * (original size and files of each), "checksums" (of each file) and "key".
 */
#ifndef HF_DRIVER_SHIP_BASE_H
#define HF_DRIVER_SHIP_BASE_H

#include "base/child.h"
#include "driver/ship/ship.h"

#define HF_SHIP_BASE "holdfast.json" /* the manifest, which is written last */

struct hf_base_stream {
    int fd; /* for the engine's data; -1 = closed */
    struct hf_child encoder;
};

/* As the engine's user. Writing blocks while the repository is slow, or to keep the order's rate.
 * Close the stream also if a write fails, to learn why; without `complete`, that is all it does. */
int hf_base_open(struct hf_ship *ship, const char *directory, const char *name,
                 struct hf_base_stream *ret);
int hf_base_close(struct hf_ship *ship, struct hf_base_stream *stream, bool complete,
                  json_t *manifest);

/* Adds a file with a bad page to the manifest's "corrupt", a short list for people. */
void hf_base_note_corrupt(json_t *manifest, const char *file);

/* The parts of a large backup do not fit into a replica's reply. If the request has this field, the
 * replica moves them from the manifest to the repository, and the primary moves them back. */
#define HF_BASE_PART_LIST "part_list"
int hf_base_export_parts(struct hf_ship *ship, const char *directory, json_t *manifest);
int hf_base_import_parts(struct hf_ship *ship, const char *directory, json_t *manifest);

/* The manifest of a stored backup, with its "path" and "trust" (auth.h); NULL with errno, which is
 * EBADMSG if it is damaged or refused. If this node lacks the key of its tag, "key" is that key. */
json_t *hf_base_describe(const struct hf_ship *ship, const char *path);

/* The same for reading the backup, which needs that key. NULL with an error. */
json_t *hf_base_manifest(struct hf_ship *ship, const char *path);

/* Feeds a stream to a program that runs in `directory`, and takes over argv. Returns -EBADMSG if
 * the stream is damaged. */
int hf_base_extract(struct hf_ship *ship, const json_t *manifest, const char *name,
                    const char *directory, json_t *argv);

/* As root: a temporary directory in which the engine's user can read a small stream under its name,
 * or "" with an error. The caller removes the directory. */
struct hf_ship_path hf_base_copy_out(struct hf_ship *ship, const json_t *manifest,
                                     const char *name);

/* A shell pipeline that writes a stream to its output, for a restore without Holdfast. */
struct hf_ship_path hf_base_command(const json_t *manifest, const char *name);

/* The start of such instructions. Returns the local directory that has the instance's files. */
struct hf_ship_path hf_base_explain_download(const struct hf_ship *ship, const json_t *manifest,
                                             json_t *lines);

/* Appends a shell command that writes the encoded file "$f" to its output. */
void hf_base_add_decoder(struct hf_strbuf *out);

#endif
