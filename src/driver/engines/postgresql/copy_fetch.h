/*
 * copy_fetch.h - puts the source's WAL into pg_wal without a WAL receiver.
 *
 * Functions that return int give 0, -ENOENT if the next segment is gone, -EAGAIN if a server did
 * not answer, or another negative errno with state->error.
 */
#ifndef HF_DRIVER_POSTGRESQL_COPY_FETCH_H
#define HF_DRIVER_POSTGRESQL_COPY_FETCH_H

#include "driver/engines/postgresql/copy_member.h"

#define HF_FETCH_DRAFT "pg_wal/holdfast-fetched"
/* While this file exists, pg_wal may have more WAL than the server reports as received. */
#define HF_FETCH_MARKER "pg_wal/holdfast-fetching"
#define HF_FETCH_GIVE_UP_MS 300000U /* for a segment that exists but cannot be read */
#define HF_FETCH_BATCH_BYTES (UINT64_C(128) << 20)

enum hf_fetch_origin { HF_FETCH_SOURCE, HF_FETCH_MEMBER, HF_FETCH_ARCHIVE };

/* Shared with child processes. */
struct hf_fetch_state {
    _Atomic uint64_t first, next, goal; /* the WAL from first to next has been fetched */
    _Atomic uint64_t replayed;
    _Atomic int origin;
    _Atomic int status; /* of the last attempt of copy_catch_up.c */
    _Atomic bool holds_slot;
    _Atomic bool awaits_file; /* only the source has the next segment; `error` says why it waits */
    struct hf_error error;
};

/* The caller sets the fields up to `user`, and releases `history`. */
struct hf_fetch {
    const struct hf_driver_request *request;
    struct hf_fetch_state *state;
    uint64_t segment_bytes;
    bool advances_slot;
    struct hf_strbuf history; /* of the source's timeline */
    /* Called as WAL arrives; false cancels. May be NULL. */
    bool (*on_progress)(void *user, uint64_t position);
    void *user;
    uint32_t timeline;
    uint64_t system;
    bool archives_always;
    struct hf_ship_path archive; /* "" = none */
};

/* ---- copy_fetch.c ---- */

/* Maps the file, or with -1 anonymous memory. Returns NULL on failure. */
struct hf_fetch_state *hf_fetch_state_new(int fd);
void hf_fetch_state_free(struct hf_fetch_state *state);

/* Learns the source's timelines, and stores their history files. The connection must be open, and
 * the source must have all local WAL. */
int hf_fetch_prepare(struct hf_fetch *fetch, struct hf_source *source);
/* Checks that the source has the segment at state->next. Closes the connection. */
int hf_fetch_probe(const struct hf_fetch *fetch, struct hf_source *source);
/* Advances state->next towards `until`, from the first place that has the WAL. Closes the
 * connection. `until` may lie inside a segment only while the server is stopped. */
int hf_fetch_some(struct hf_fetch *fetch, struct hf_source *source, uint64_t until);
/* The file name, on the source's timelines, of the segment that begins at this position. */
struct hf_ship_path hf_fetch_name(const struct hf_fetch *fetch, uint64_t segment);
/* Installs the draft as the segment at state->next, and advances that by `bytes`. */
int hf_fetch_install(const struct hf_fetch *fetch, uint64_t bytes);
/* Gives a file in pg_wal the archive status that a WAL receiver would give it. */
void hf_fetch_mark_complete(const struct hf_fetch *fetch, const char *name);

/* ---- copy_fetch_archive.c ---- */

/* The value of holdfast.archive, by which a primary names its part of the repository. */
void hf_fetch_publish_archive(const struct hf_driver_request *request, struct hf_strbuf *out);
/* Sets fetch->archive. False: the source did not answer. */
bool hf_fetch_find_archive(struct hf_fetch *fetch, struct hf_source *source);
/* Fetches at most one batch. */
int hf_fetch_from_archive(const struct hf_fetch *fetch, uint64_t until);

#endif
