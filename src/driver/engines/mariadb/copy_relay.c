/*
 * copy_relay.c - what a copy has acknowledged, and not yet applied.
 *
 * A file of the relay log: 4 bytes, then events with 19 bytes of head: the kind at 4, the server at
 * 5, the length at 9. A transaction begins with its GTID (number, domain, flags), and may go on in
 * the next file. One that is not whole was never acknowledged, nor was an event that a crash tore.
 * Failure modes: a file cannot be read, or is encrypted -> a negative errno with an error.
 */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mysql/gtid.h"

#define HEAD 19u
#define QUERY_HEAD 13u /* the length of the database's name at 8, that of the variables at 11 */
#define STANDALONE 1u  /* one statement, and no COMMIT */
#define CHECKSUM 4u
enum {
    QUERY = 2,
    STOP = 3,
    ROTATE = 4,
    XID = 16,
    XA_PREPARE = 38,
    GTID = 162,
    ENCRYPTION = 164,
    PACKED_QUERY = 165
};

static uint64_t number_in(const struct hf_gtids *set, uint32_t domain)
{
    for (unsigned k = 0; k < set->count; k++) {
        if (set->of[k].domain == domain)
            return set->of[k].number;
    }
    return 0;
}

bool hf_gtids_put(struct hf_gtids *set, struct hf_gtid one)
{
    unsigned k = 0;
    while (k < set->count && set->of[k].domain != one.domain)
        k++;
    if (k == HF_GTID_DOMAINS)
        return false;
    if (k == set->count || set->of[k].number < one.number)
        set->of[k] = one;
    set->count += k == set->count;
    return true;
}

bool hf_gtids_add(struct hf_gtids *set, const char *text)
{
    if (strchr(text, ':'))
        return hf_gtids_put(set, (struct hf_gtid){.number = hf_mysql_count(text, NULL)});
    for (int used = 0; *(text += strspn(text, ", \n")); text += used) {
        struct hf_gtid one;
        if (sscanf(text, "%" SCNu32 "-%" SCNu32 "-%" SCNu64 "%n", &one.domain, &one.server,
                   &one.number, &used) != 3 ||
            !hf_gtids_put(set, one))
            return false;
    }
    return true;
}

static bool merge(struct hf_gtids *set, const struct hf_gtids *other)
{
    for (unsigned k = 0; k < other->count; k++) {
        if (!hf_gtids_put(set, other->of[k]))
            return false;
    }
    return true;
}

static bool contains(const struct hf_gtids *set, struct hf_gtid one)
{
    for (unsigned k = 0; k < set->count; k++) {
        if (set->of[k].domain == one.domain)
            return set->of[k].server == one.server && set->of[k].number == one.number;
    }
    return false;
}

bool hf_gtids_cover(const struct hf_gtids *set, const struct hf_gtids *other)
{
    for (unsigned k = 0; k < other->count; k++) {
        if (number_in(set, other->of[k].domain) < other->of[k].number)
            return false;
    }
    return true;
}

uint64_t hf_gtids_sum(const struct hf_gtids *set)
{
    uint64_t sum = 0;
    for (unsigned k = 0; k < set->count; k++)
        sum += set->of[k].number;
    return sum;
}

uint64_t hf_gtids_position(const struct hf_gtids *set)
{
    return hf_gtids_sum(set) + 1;
}

void hf_gtids_text(const struct hf_gtids *set, char ret[HF_GTID_TEXT])
{
    size_t used = 0;
    ret[0] = '\0';
    for (unsigned k = 0; k < set->count; k++)
        used +=
            (size_t)snprintf(ret + used, HF_GTID_TEXT - used, "%s%" PRIu32 "-%" PRIu32 "-%" PRIu64,
                             k ? "," : "", set->of[k].domain, set->of[k].server, set->of[k].number);
}

struct reader {
    struct hf_relay *found;
    const struct hf_gtids *logged;
    const char *name;
    bool within, standalone; /* a transaction, which began there */
    bool rotated;            /* the last event names another file */
    bool interrupted;        /* a file since the last whole transaction is missing or incomplete */
    bool headless;           /* the last transaction began before the first file that was read */
    struct hf_gtid gtid;
    char file[64];
    uint64_t offset;
};

static uint64_t little(const uint8_t *bytes, size_t size)
{
    uint64_t value = 0;
    memcpy(&value, bytes, size);
    return le64toh(value);
}

/* With or without a checksum behind it. */
static bool says(const uint8_t *event, size_t length, const char *word)
{
    size_t at = HEAD + QUERY_HEAD + event[HEAD + 8] + 1 + little(event + HEAD + 11, 2);
    size_t end = at + strlen(word);
    return (length == end || length == end + CHECKSUM) && !memcmp(event + at, word, strlen(word));
}

/* After a crash, gtid_slave_pos can lag behind the binary log. Only an identical GTID in that log
 * proves that a transaction, and with it every earlier one, was applied: a statement that is run on
 * the replica takes the next sequence number too, under another server id. */
static int end_transaction(struct reader *r)
{
    struct hf_relay *found = r->found;
    found->gap |= r->interrupted && number_in(&found->last, r->gtid.domain) + 1 < r->gtid.number &&
                  number_in(r->logged, r->gtid.domain) + 1 < r->gtid.number;
    r->interrupted = r->headless = false;
    if (contains(r->logged, r->gtid)) {
        found->file[0] = '\0';
        found->pending.count = 0;
        found->conflict = false;
    } else if (number_in(&found->last, r->gtid.domain) < r->gtid.number) {
        if (!found->file[0]) {
            memcpy(found->file, r->file, sizeof(r->file));
            found->offset = r->offset;
        }
        found->conflict |= number_in(r->logged, r->gtid.domain) >= r->gtid.number;
        (void)hf_gtids_put(&found->pending, r->gtid); /* has no more domains than last */
    }
    return hf_gtids_put(&found->last, r->gtid) ? 0 : -E2BIG;
}

/* whole: all of the event is here; one that is longer is no COMMIT. */
static int take(struct reader *r, const uint8_t *event, size_t length, bool whole, uint64_t offset)
{
    uint8_t kind = event[4];
    r->found->open = kind != STOP;
    r->rotated = kind == ROTATE;
    if (kind == ENCRYPTION)
        return -ENOKEY;
    if (kind == GTID && length >= HEAD + 13) {
        r->gtid = (struct hf_gtid){(uint32_t)little(event + HEAD + 8, 4),
                                   (uint32_t)little(event + 5, 4), little(event + HEAD, 8)};
        r->within = true;
        r->standalone = event[HEAD + 12] & STANDALONE;
        r->offset = offset;
        (void)snprintf(r->file, sizeof(r->file), "%.63s", r->name);
    }
    bool ends = kind == XID || kind == XA_PREPARE ||
                (r->standalone && (kind == QUERY || kind == PACKED_QUERY)) ||
                (kind == QUERY && whole && length > HEAD + QUERY_HEAD &&
                 (says(event, length, "COMMIT") || says(event, length, "ROLLBACK")));
    r->headless |= !r->within && (ends || kind == QUERY || kind == PACKED_QUERY);
    if (!r->within || !ends)
        return 0;
    r->within = false;
    return end_transaction(r);
}

static FILE *open_file(const struct hf_driver_engine *engine, const char *name)
{
    char path[HF_DRIVER_PATH_MAX + 80];
    (void)snprintf(path, sizeof(path), "%s/%.63s", engine->data, name);
    int fd = hf_theirs_open(engine->user, path, O_RDONLY, 0);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "r");
    if (!file && fd >= 0)
        (void)close(fd);
    return file;
}

/* The server removes a file that is applied before it takes it off its index. */
static int read_file(const struct hf_driver_engine *engine, struct reader *reader)
{
    uint8_t event[1024];
    struct stat found;
    reader->found->open = true;
    reader->rotated = false;
    FILE *file = open_file(engine, reader->name);
    if (!file)
        return errno == ENOENT && !reader->found->file[0] ? 0 : -errno;
    int r = fstat(fileno(file), &found) < 0 ? -errno : 0;
    for (uint64_t at = 4, length; r == 0 && at + HEAD <= (uint64_t)found.st_size; at += length) {
        if (fseeko(file, (off_t)at, SEEK_SET) < 0 || fread(event, HEAD, 1, file) != 1) {
            r = -EIO;
            break;
        }
        length = little(event + 9, 4);
        if (length < HEAD || at + length > (uint64_t)found.st_size)
            break;
        size_t rest = (length < sizeof(event) ? length : sizeof(event)) - HEAD;
        r = fread(event + HEAD, 1, rest, file) == rest
                ? take(reader, event, length, length <= sizeof(event), at)
                : -EIO;
    }
    (void)fclose(file);
    return r;
}

bool hf_mariadb_relay_end(const struct hf_driver_engine *engine, const char *name,
                          struct hf_gtids *ret)
{
    const struct hf_gtids none = {0};
    struct hf_relay relay = {0};
    struct reader reader = {.found = &relay, .logged = &none, .name = name};
    bool read = hf_mariadb_has_file(engine, name) && read_file(engine, &reader) == 0;
    *ret = relay.last;
    return read && !reader.rotated && !reader.headless;
}

int hf_mariadb_relay_read(const struct hf_driver_engine *engine, const struct hf_gtids *applied,
                          const struct hf_gtids *logged, struct hf_relay *ret,
                          struct hf_error *error)
{
    char line[HF_DRIVER_PATH_MAX + 80];
    struct reader reader = {.found = ret, .logged = logged, .name = HF_MARIADB_RELAY ".index"};
    *ret = (struct hf_relay){.last = *applied};
    FILE *index = open_file(engine, reader.name);
    int r = index || errno == ENOENT ? 0 : -errno;
    while (r == 0 && index && fgets(line, sizeof(line), index)) {
        line[strcspn(line, "\n")] = '\0';
        const char *slash = strrchr(line, '/');
        reader.name = slash ? slash + 1 : line;
        r = reader.name[0] ? read_file(engine, &reader) : 0;
        reader.interrupted |= !reader.rotated;
        reader.within &= reader.rotated;
    }
    if (r == 0 && index && ferror(index))
        r = -EIO;
    if (r == 0 && !merge(&ret->last, logged))
        r = -E2BIG;
    if (index)
        (void)fclose(index);
    if (r < 0)
        hf_error_set(error, "cannot read relay log %s: %s", reader.name,
                     r == -ENOKEY ? "the file is encrypted; turn off encrypt_binlog"
                                  : strerror(-r));
    return r;
}
