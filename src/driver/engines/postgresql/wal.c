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
#define SWITCH 0x40u /* info of kind 0: the rest of its file is empty */

struct reader {
    const struct hf_wal *wal;
    int fd, error;
    uint64_t file, page; /* positions of what is open, and of what was read; 0 = nothing */
    uint8_t bytes[PAGE_MAX];
};

void hf_wal_name(uint32_t timeline, uint64_t position, uint64_t file_bytes,
                 char ret[HF_WAL_NAME_MAX])
{
    (void)snprintf(ret, HF_WAL_NAME_MAX, "%08X%08X%08X", timeline, (uint32_t)(position >> 32),
                   (uint32_t)((position & UINT32_MAX) / file_bytes));
}

static uint32_t sum_up(uint32_t sum, const uint8_t *bytes, size_t count)
{
    static uint32_t table[256];
    for (uint32_t n = table[255] ? 256 : 0; n < 256; n++) {
        uint32_t value = n;
        for (int bit = 0; bit < 8; bit++)
            value = value >> 1 ^ (value & 1 ? 0x82f63b78u : 0);
        table[n] = value;
    }
    while (count--)
        sum = sum >> 8 ^ table[(sum ^ *bytes++) & 0xff];
    return sum;
}

/* False also for a page that still has what its file held before it was used again. */
static bool read_page(struct reader *reader, uint64_t page)
{
    const struct hf_wal *wal = reader->wal;
    uint64_t file = page - page % wal->file_bytes, says;
    if (page == reader->page)
        return true;
    if (file != reader->file) {
        char name[HF_WAL_NAME_MAX];
        hf_wal_name(wal->timeline, file, wal->file_bytes, name);
        if (reader->fd >= 0)
            (void)close(reader->fd);
        reader->fd = hf_theirs_open(wal->user, hf_ship_path("%s/pg_wal/%s", wal->data, name).text,
                                    O_RDONLY, 0);
        reader->file = file;
    }
    ssize_t n = reader->fd < 0
                    ? -1
                    : pread(reader->fd, reader->bytes, wal->page_bytes, (off_t)(page - file));
    reader->error = n < 0 && errno != ENOENT ? -errno : 0;
    memcpy(&says, reader->bytes + 8, sizeof(says));
    reader->page = n == (ssize_t)wal->page_bytes && says == page ? page : 0;
    return reader->page != 0;
}

static uint64_t behind_head(const struct hf_wal *wal, uint64_t at)
{
    return at % wal->file_bytes == 0 ? at + 40 : at % wal->page_bytes == 0 ? at + 24 : at;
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

static bool pass_record(struct reader *reader, uint64_t *next)
{
    const struct hf_wal *wal = reader->wal;
    uint8_t head[HEAD];
    uint32_t length, stated, sum = UINT32_MAX;
    uint64_t at = *next;
    if (!take(reader, &at, HEAD, head, NULL))
        return false;
    memcpy(&length, head, sizeof(length));
    memcpy(&stated, head + SUMMED, sizeof(stated));
    if (length < HEAD || !take(reader, &at, length - HEAD, NULL, &sum) ||
        ~sum_up(sum, head, SUMMED) != stated)
        return false;
    uint64_t unit = head[17] == 0 && (head[16] & 0xf0) == SWITCH ? wal->file_bytes : 8;
    *next = behind_head(wal, (at + unit - 1) / unit * unit);
    return true;
}

int hf_wal_advance(struct hf_wal *wal)
{
    struct reader reader = {.wal = wal, .fd = -1};
    if (wal->page_bytes < 1024 || wal->page_bytes > PAGE_MAX || wal->file_bytes < wal->page_bytes)
        return -EINVAL;
    while (pass_record(&reader, &wal->next))
        continue;
    if (reader.fd >= 0)
        (void)close(reader.fd);
    return reader.error;
}
