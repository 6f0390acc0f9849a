#include "driver/engines/postgresql/wal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/ship/ship.h"

#define PAGE_MAX 65536u
#define HEAD 24u
#define SUMMED 20u
#define SWITCH 0x40u   /* info of kind 0: the rest of its file is empty */
#define TABLESPACE 5u  /* RM_TBLSPC_ID; its info 0 is CREATE */
#define CONTINUES 1u   /* XLP_FIRST_IS_CONTRECORD */
#define OVERWRITES 8u  /* XLP_FIRST_IS_OVERWRITE_CONTRECORD */
#define TRANSACTION 1u /* RM_XACT_ID; its info 0 is COMMIT */
#define PREPARE 0x10u
#define ABORT 0x20u
#define COMMIT_PREPARED 0x30u
#define ABORT_PREPARED 0x40u
#define DATABASE 4u            /* RM_DBASE_ID; its info 0 copies files */
#define PARAMETER_CHANGE 0x60u /* this and the next two: info of kind 0 */
#define RESTORE_POINT 0x70u
#define END_OF_RECOVERY 0x90u
#define YEAR_2000_US UINT64_C(946684800000000)
#define RECORD_MAX (1u << 30)

struct reader {
    const struct hf_wal *wal;
    int fd, error;
    uint64_t file, page; /* positions of what is open, and of what was read; 0 = nothing */
    uint32_t timeline;
    uint64_t resume;   /* the page that replaces the rest of a record that a crash cut short */
    uint64_t previous; /* where the record before the next one begins; 0 = unknown */
    uint8_t bytes[PAGE_MAX];
};

void hf_wal_name(uint32_t timeline, uint64_t position, uint64_t file_bytes,
                 char ret[HF_WAL_NAME_MAX])
{
    (void)snprintf(ret, HF_WAL_NAME_MAX, "%08X%08X%08X", timeline, (uint32_t)(position >> 32),
                   (uint32_t)((position & UINT32_MAX) / file_bytes));
}

/* CRC-32C, eight bytes at a time: table[k] is for a byte that k more bytes follow. */
static uint32_t sum_up(uint32_t sum, const uint8_t *bytes, size_t count)
{
    static uint32_t table[8][256];
    for (uint32_t n = table[7][255] ? 256 : 0; n < 256; n++) {
        uint32_t value = n;
        for (int bit = 1; bit <= 64; bit++) {
            value = value >> 1 ^ (value & 1 ? 0x82f63b78u : 0);
            table[(bit - 1) / 8][n] = value;
        }
    }
    for (; count >= 8; count -= 8, bytes += 8)
        sum = table[7][(sum ^ bytes[0]) & 0xff] ^ table[6][(sum >> 8 ^ bytes[1]) & 0xff] ^
              table[5][(sum >> 16 ^ bytes[2]) & 0xff] ^ table[4][sum >> 24 ^ bytes[3]] ^
              table[3][bytes[4]] ^ table[2][bytes[5]] ^ table[1][bytes[6]] ^ table[0][bytes[7]];
    while (count--)
        sum = sum >> 8 ^ table[0][(sum ^ *bytes++) & 0xff];
    return sum;
}

/* False also for a page that still has what its file held before it was used again. */
static bool read_from(struct reader *reader, uint32_t timeline, uint64_t page)
{
    const struct hf_wal *wal = reader->wal;
    uint64_t file = page - page % wal->file_bytes, says;
    if (file != reader->file || timeline != reader->timeline) {
        char name[HF_WAL_NAME_MAX];
        hf_wal_name(timeline, file, wal->file_bytes, name);
        if (reader->fd >= 0)
            (void)close(reader->fd);
        if (wal->on_segment)
            wal->on_segment(wal->context, file);
        reader->fd =
            wal->open_segment
                ? wal->open_segment(wal->context, file)
                : hf_theirs_open(wal->user, hf_ship_path("%s/pg_wal/%s", wal->data, name).text,
                                 O_RDONLY, 0);
        reader->file = file;
        reader->timeline = timeline;
    }
    ssize_t n = reader->fd < 0
                    ? -1
                    : pread(reader->fd, reader->bytes, wal->page_bytes, (off_t)(page - file));
    reader->error = n < 0 && errno != ENOENT ? -errno : 0;
    memcpy(&says, reader->bytes + 8, sizeof(says));
    reader->page = n == (ssize_t)wal->page_bytes && says == page ? page : 0;
    return reader->page != 0;
}

/* As in recovery, the newest timeline that has the segment counts. */
static bool read_page(struct reader *reader, uint64_t page)
{
    const struct hf_wal *wal = reader->wal;
    bool found = page == reader->page || (page - page % wal->file_bytes == reader->file &&
                                          read_from(reader, reader->timeline, page));
    for (uint32_t back = 0; !found && back <= wal->earlier; back++)
        found = read_from(reader, wal->timeline - back, page);
    return found;
}

static uint64_t behind_head(const struct hf_wal *wal, uint64_t at)
{
    return at % wal->file_bytes == 0 ? at + 40 : at % wal->page_bytes == 0 ? at + 24 : at;
}

uint64_t hf_wal_end(const struct hf_wal *wal)
{
    if (!wal->next)
        return 0;
    uint64_t page = wal->next - wal->next % wal->page_bytes;
    return behind_head(wal, page) == wal->next ? page : wal->next;
}

/* So many bytes of a record from *at on: copied to ret, or else summed. */
static bool take(struct reader *reader, uint64_t *at, uint64_t count, uint8_t *ret, uint32_t *sum)
{
    const struct hf_wal *wal = reader->wal;
    while (count > 0) {
        *at = behind_head(wal, *at);
        uint64_t within = *at % wal->page_bytes, piece = wal->page_bytes - within;
        if (!read_page(reader, *at - within))
            return false;
        uint16_t flags;
        memcpy(&flags, reader->bytes + 2, sizeof(flags));
        if (flags & OVERWRITES && reader->page > wal->next) {
            reader->resume = reader->page;
            return false;
        }
        piece = piece < count ? piece : count;
        if (ret)
            ret = mempcpy(ret, reader->bytes + within, piece);
        else
            *sum = sum_up(*sum, reader->bytes + within, piece);
        *at += piece;
        count -= piece;
    }
    return true;
}

/* The body has headers for an origin (253), a top-level transaction (252) and the length of the
 * data (255, or 254 if long). */
static const uint8_t *main_data(const uint8_t *record)
{
    const uint8_t *data = record + HEAD;
    data += *data == 253 ? 3 : 0;
    data += *data == 252 ? 5 : 0;
    return data + (*data == 254 ? 5u : 2u);
}

/* Copies from the main data of the record at `next`; offset + size is at most HEAD. */
static void read_data(struct reader *reader, uint32_t length, size_t offset, void *ret, size_t size)
{
    uint8_t record[3 * HEAD] = {0};
    uint64_t at = reader->wal->next;
    (void)take(reader, &at, length < sizeof(record) ? length : sizeof(record), record, NULL);
    memcpy(ret, main_data(record) + offset, size);
}

/* A time is at the start of the data, except in PREPARE (xl_xact_prepare). */
static bool report_record(struct reader *reader, const uint8_t *head, uint32_t length, uint64_t end)
{
    uint32_t transaction;
    uint32_t limits[5] = {0}; /* xl_parameter_change */
    unsigned kind = head[17];
    unsigned info = head[16] & (kind == TRANSACTION ? 0x70u : 0xf0u);
    memcpy(&transaction, head + sizeof(length), sizeof(transaction));
    if (kind == 0 && info == PARAMETER_CHANGE)
        read_data(reader, length, 0, limits, sizeof(limits));
    struct hf_wal_record record = {
        .end = end,
        .commit = kind == TRANSACTION && (info == 0 || info == COMMIT_PREPARED),
        .shutdown = kind == 0 && info == 0,
        .changes_prepared = kind == TRANSACTION && (info == PREPARE || info == ABORT_PREPARED),
        .follows_commit = kind == DATABASE && info != 0 && !transaction,
        .max_connections = limits[0],
        .max_prepared = limits[3],
        .max_locks = limits[4]};
    if (record.commit || record.changes_prepared || (kind == TRANSACTION && info == ABORT) ||
        (kind == 0 && (info == RESTORE_POINT || info == END_OF_RECOVERY))) {
        read_data(reader, length, info == PREPARE ? 16 : 0, &record.time_us,
                  sizeof(record.time_us));
        record.time_us += YEAR_2000_US;
    }
    return reader->wal->on_record(reader->wal->context, &record);
}

/* The data is an OID and the location. */
static void report_tablespace(struct reader *reader, uint32_t length)
{
    uint8_t record[PATH_MAX] = {0};
    uint64_t at = reader->wal->next;
    if (length >= sizeof(record) || !take(reader, &at, length, record, NULL))
        return;
    const uint8_t *data = main_data(record) + sizeof(uint32_t);
    if (*data == '/')
        reader->wal->on_tablespace(reader->wal->context, (const char *)data);
}

static uint64_t claimed_end(struct reader *reader)
{
    const struct hf_wal *wal = reader->wal;
    uint64_t at = wal->next;
    uint32_t left = 0;
    if (!take(reader, &at, sizeof(left), (uint8_t *)&left, NULL) || left > RECORD_MAX)
        left = 0;
    for (at = behind_head(wal, wal->next); left > wal->page_bytes - at % wal->page_bytes;) {
        uint32_t piece = (uint32_t)(wal->page_bytes - at % wal->page_bytes);
        left -= piece;
        at = behind_head(wal, at + piece);
    }
    return at + left;
}

/* Where the first record of the page that was read begins, if any does. */
static uint64_t first_on_page(const struct reader *reader)
{
    uint16_t flags;
    uint32_t left;
    memcpy(&flags, reader->bytes + 2, sizeof(flags));
    memcpy(&left, reader->bytes + 16, sizeof(left));
    return behind_head(reader->wal, reader->page) +
           (flags & CONTINUES ? (left + UINT64_C(7)) / 8 * 8 : 0);
}

/* A replica writes only part of a page into a recycled segment. The rest of the page then has old
 * records with valid checksums, and only their link to the previous record exposes them. */
static bool is_linked(struct reader *reader, uint64_t start, const uint8_t *head)
{
    uint64_t link, page = start - start % reader->wal->page_bytes;
    memcpy(&link, head + 8, sizeof(link));
    if (reader->previous)
        return link == reader->previous;
    return link < start &&
           (link >= page || (read_page(reader, page) && first_on_page(reader) == start));
}

static bool pass_record(struct reader *reader, uint64_t *next)
{
    const struct hf_wal *wal = reader->wal;
    uint8_t head[HEAD];
    uint32_t length, stated, sum = UINT32_MAX;
    uint64_t at = *next, start = behind_head(wal, at);
    if (!take(reader, &at, HEAD, head, NULL) || !is_linked(reader, start, head))
        return false;
    memcpy(&length, head, sizeof(length));
    memcpy(&stated, head + SUMMED, sizeof(stated));
    if (length < HEAD || !take(reader, &at, length - HEAD, NULL, &sum) ||
        ~sum_up(sum, head, SUMMED) != stated)
        return false;
    if (wal->on_tablespace && head[17] == TABLESPACE && (head[16] & 0xf0) == 0)
        report_tablespace(reader, length);
    if (wal->on_record && !report_record(reader, head, length, at))
        return false;
    uint64_t unit = head[17] == 0 && (head[16] & 0xf0) == SWITCH ? wal->file_bytes : 8;
    reader->previous = start;
    *next = behind_head(wal, (at + unit - 1) / unit * unit);
    return true;
}

static bool has_valid_sizes(const struct hf_wal *wal)
{
    return wal->page_bytes >= 1024 && wal->page_bytes <= PAGE_MAX &&
           wal->file_bytes >= wal->page_bytes;
}

int hf_wal_advance(struct hf_wal *wal)
{
    struct reader reader = {.wal = wal, .fd = -1};
    if (!has_valid_sizes(wal))
        return -EINVAL;
    for (uint64_t at = wal->next; pass_record(&reader, &wal->next) || reader.resume > wal->next;
         at = wal->next) {
        if (reader.resume > wal->next) {
            wal->next = behind_head(wal, reader.resume);
            reader.previous = 0;
        } else {
            wal->last = at;
        }
    }
    int r = reader.error;
    wal->stopped = claimed_end(&reader);
    if (reader.fd >= 0)
        (void)close(reader.fd);
    return r;
}

/* Where the first record from `page` on begins; `end` if none does, 0 for an invalid page. */
static uint64_t first_record(const struct hf_wal *wal, uint64_t page, uint64_t end)
{
    struct reader reader = {.wal = wal, .fd = -1};
    uint64_t at = page;
    for (; page < end && at >= page && read_page(&reader, page); page += wal->page_bytes)
        at = first_on_page(&reader);
    if (reader.fd >= 0)
        (void)close(reader.fd);
    return at < page ? at : page < end ? 0 : end;
}

uint64_t hf_wal_first_record(const struct hf_wal *wal, uint64_t segment)
{
    return has_valid_sizes(wal) ? first_record(wal, segment, segment + wal->file_bytes) : 0;
}

uint64_t hf_wal_valid_until(struct hf_wal *wal, uint64_t segment)
{
    uint64_t end = segment + wal->file_bytes;
    uint64_t first = hf_wal_first_record(wal, segment);
    wal->next = first;
    if (!first || first == end || hf_wal_advance(wal) < 0)
        return first;
    uint64_t after =
        first_record(wal, wal->next - wal->next % wal->page_bytes + wal->page_bytes, end);
    bool continues = wal->stopped > end && after == end;
    /* The segment has only the end of a switch record that began in the previous one. */
    uint64_t leading = first - behind_head(wal, segment);
    bool switched = wal->stopped == first && leading && leading < HEAD && !after;
    return wal->next >= end || continues || switched ? end : wal->next;
}
