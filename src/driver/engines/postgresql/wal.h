/*
 * wal.h - where PostgreSQL's log ends, read from its files: a frozen server cannot be asked.
 *
 * Source: src/include/access/xlog_internal.h and xlogrecord.h of PostgreSQL; the same since 9.5. A
 * page begins with 24 bytes (40 in a file's first), its own position at 8. A record begins at a
 * multiple of 8: length (4), transaction (4), the record before (8), info (1), kind (1), 2 unused,
 * CRC-32C (4) of what follows and then of those 20 bytes.
 */
#ifndef HF_DRIVER_POSTGRESQL_WAL_H
#define HF_DRIVER_POSTGRESQL_WAL_H

#include <stdbool.h>
#include <stdint.h>

struct hf_wal_record {
    uint64_t end;
    uint64_t time_us; /* the Unix time at which it was written; 0 = it has none */
    bool commit;
    bool shutdown;         /* the checkpoint of a clean shutdown */
    bool changes_prepared; /* PREPARE TRANSACTION or ROLLBACK PREPARED */
    bool follows_commit;   /* ALTER DATABASE SET TABLESPACE removes the old files */
    /* From a start with changed limits; otherwise 0. */
    uint32_t max_connections, max_prepared, max_locks;
};

struct hf_wal {
    const char *user, *data;
    uint32_t timeline;
    uint64_t file_bytes, page_bytes;
    uint64_t next;    /* where a record begins, or will */
    uint64_t last;    /* set to where the last complete record begins */
    uint64_t stopped; /* set to where the record at `next` claims to end, if it has a length */
    uint32_t earlier; /* so many timelines before `timeline` are read too */
    /* Called for each CREATE TABLESPACE; may be NULL. */
    void (*on_tablespace)(void *context, const char *location);
    /* Opens a segment that is not in pg_wal, like open(2); may be NULL. */
    int (*open_segment)(void *context, uint64_t position);
    /* Called before each segment is opened; may be NULL. */
    void (*on_segment)(void *context, uint64_t position);
    /* Called for the record at `next`. Returning false stops before the record. May be NULL. */
    bool (*on_record)(void *context, const struct hf_wal_record *record);
    void *context;
};

/* Moves next behind all records that are whole. 0, or a negative errno: a file cannot be read. */
int hf_wal_advance(struct hf_wal *wal);

/* Where the first record of a segment begins: the segment's end if none does, 0 if it is invalid.
 */
uint64_t hf_wal_first_record(const struct hf_wal *wal, uint64_t segment);

/* Checks the records of one segment, and returns the position up to which it is valid. The
 * checksum of a record that spans segments cannot be checked. Changes `next`. */
uint64_t hf_wal_valid_until(struct hf_wal *wal, uint64_t segment);

/* The end of the record before `next`, without a page header that follows it. 0 if next is 0. */
uint64_t hf_wal_end(const struct hf_wal *wal);

#define HF_WAL_NAME_MAX 25u
void hf_wal_name(uint32_t timeline, uint64_t position, uint64_t file_bytes,
                 char ret[HF_WAL_NAME_MAX]);

#endif
