/*
 * restore_split.c - splits very large statements in a fetched binary log.
 *
 * mariadb-binlog turns all row events of a statement into one BINLOG command, which is limited by
 * max_allowed_packet (1 GiB at most). A split flags one row event as the end of its statement and
 * repeats the table map events after it. Transaction boundaries do not change.
 */
#include <endian.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/mariadb/shipper.h"

#ifndef PIECE_BYTES /* the fuzz target sets a small size */
#define PIECE_BYTES (16u << 20)
#endif
#define HEAD 19u
#define FLAGS_AT (HEAD + 6u)
#define STATEMENT_END 1u
#define CHECKSUM 4u
#define TABLE_MAP 19

struct log {
    const uint8_t *bytes;
    size_t size;
    size_t at, end;        /* the next event; where replay stops */
    size_t maps, maps_end; /* the table map events of the current statement */
};

static uint32_t number_at(const uint8_t *bytes)
{
    uint32_t number;
    memcpy(&number, bytes, sizeof(number));
    return le32toh(number);
}

/* Write, update and delete events: version 1, version 2, partial, and compressed. */
static bool has_rows(uint8_t type)
{
    return (type >= 23 && type <= 25) || (type >= 30 && type <= 32) || type == 39 ||
           (type >= 166 && type <= 171);
}

/* Returns the offset of the next event that must end a statement, or 0. log->at follows it. */
static size_t next_split(struct log *log)
{
    for (size_t piece = 0; log->at < log->end && log->end - log->at >= HEAD;) {
        const uint8_t *event = log->bytes + log->at;
        size_t at = log->at, length = number_at(event + 9);
        if (length < HEAD || length > log->end - at)
            break;
        log->at += length;
        if (event[4] == TABLE_MAP) {
            log->maps = log->maps_end == at ? log->maps : at;
            log->maps_end = log->at;
        }
        bool continues = has_rows(event[4]) && length > FLAGS_AT + CHECKSUM &&
                         !(event[FLAGS_AT] & STATEMENT_END);
        piece = continues ? piece + length : 0;
        if (piece >= PIECE_BYTES)
            return at;
    }
    return 0;
}

/* The byte before the checksum of the first event names the file's checksum algorithm. */
static bool has_checksums(const struct log *log)
{
    size_t end = 4 + (size_t)number_at(log->bytes + 4 + 9);
    return end > HEAD && end <= log->end && log->bytes[end - CHECKSUM - 1] == 1;
}

/* CRC-32 is linear, so it can be corrected for the one changed bit. Unlike a new checksum, the
 * corrected one still reveals a damaged event. length counts from the changed byte. */
static uint32_t checksum_change(size_t length)
{
    uint32_t change = STATEMENT_END;
    for (size_t bit = 0; bit < 8 * length; bit++)
        change = (change >> 1) ^ ((change & 1) ? 0xedb88320u : 0);
    return change;
}

static bool write_all(int fd, const void *bytes, size_t length)
{
    for (size_t done = 0; done < length;) {
        ssize_t n = write(fd, (const uint8_t *)bytes + done, length - done);
        if (n <= 0)
            return false;
        done += (size_t)n;
    }
    return true;
}

static bool write_split(int fd, struct log *log, size_t split, unsigned long long *end)
{
    size_t done = 0;
    for (; split; split = next_split(log)) {
        size_t flags_at = split + FLAGS_AT, tail_at = log->at - CHECKSUM;
        uint8_t flags = log->bytes[flags_at] | STATEMENT_END;
        uint32_t change = has_checksums(log) ? checksum_change(tail_at - flags_at) : 0;
        uint32_t tail = htole32(number_at(log->bytes + tail_at) ^ change);
        if (!write_all(fd, log->bytes + done, flags_at - done) || !write_all(fd, &flags, 1) ||
            !write_all(fd, log->bytes + flags_at + 1, tail_at - flags_at - 1) ||
            !write_all(fd, &tail, CHECKSUM) ||
            !write_all(fd, log->bytes + log->maps, log->maps_end - log->maps))
            return false;
        *end += log->maps_end - log->maps;
        done = log->at;
    }
    /* An event that begins before the stop position is replayed, so it must be complete. */
    return write_all(fd, log->bytes + done, log->size - done);
}

int hf_mariadb_split(struct hf_ship *ship, const char *path, unsigned long long from,
                     unsigned long long *to)
{
    int fd = hf_theirs_open(ship->user, path, O_RDONLY, 0);
    if (fd < 0)
        return hf_ship_fail(ship, "cannot read %s: %s", path, strerror(errno));
    size_t size = (size_t)lseek(fd, 0, SEEK_END);
    void *bytes = mmap(NULL, size, PROT_READ, MAP_PRIVATE, fd, 0);
    (void)close(fd);
    if (bytes == MAP_FAILED)
        return hf_ship_fail(ship, "cannot read %s: %s", path, strerror(errno));
    struct log log = {.bytes = bytes, .size = size, .at = from, .end = *to < size ? *to : size};
    size_t split = next_split(&log);
    int r = 0;
    if (split) {
        (void)hf_theirs_unlink(ship->user, path); /* the mapping keeps the old contents */
        fd = hf_theirs_open(ship->user, path, O_WRONLY | O_CREAT | O_EXCL, 0600);
        if (fd < 0 || !write_split(fd, &log, split, to))
            r = hf_ship_fail(ship, "cannot write %s: %s", path, strerror(errno));
        if (fd >= 0)
            (void)close(fd);
    }
    (void)munmap(bytes, size);
    return r;
}
