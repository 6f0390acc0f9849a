/*
 * binlog.c - lists the transactions in a binary log of MySQL.
 *
 * A file has 4 bytes, and then events with a header of 19 bytes: the type at 4, and the length at
 * 9. A transaction lasts from one GTID event to the next. A crash can tear the last event.
 */
#include <endian.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/cut.h"
#include "base/theirs.h"
#include "driver/engines/mysql/mysql.h"

enum { MAGIC = 4, HEADER = 19, TYPE_AT = 4, LENGTH_AT = 9, READ_MAX = 2048 };
enum { UUID_AT = HEADER + 1, UUID_BYTES = 16, NUMBER_AT = UUID_AT + UUID_BYTES };
enum {
    DATABASE_LENGTH_AT = HEADER + 8,
    VARIABLES_LENGTH_AT = HEADER + 11,
    QUERY_END = HEADER + 13
};
enum { QUERY = 2, XID = 16, GTID = 33, ANONYMOUS = 34, XA_PREPARE = 38, PAYLOAD = 40, TAGGED = 42 };

static uint64_t little(const uint8_t *bytes, size_t size)
{
    uint64_t value = 0;
    memcpy(&value, bytes, size);
    return le64toh(value);
}

static struct hf_mysql_gtid read_gtid(const uint8_t *event)
{
    struct hf_mysql_gtid gtid = {.number = little(event + NUMBER_AT, sizeof(uint64_t))};
    for (unsigned n = 0; n < UUID_BYTES; n++) {
        size_t used = strlen(gtid.uuid);
        hf_cut(gtid.uuid + used, sizeof(gtid.uuid) - used, "%s%02x",
               n == 4 || n == 6 || n == 8 || n == 10 ? "-" : "", event[UUID_AT + n]);
    }
    return gtid;
}

/* A short statement is followed by the checksum. */
static void read_statement(const uint8_t *event, size_t length, struct hf_mysql_transaction *ret)
{
    size_t at = QUERY_END + little(event + VARIABLES_LENGTH_AT, 2) + event[DATABASE_LENGTH_AT] + 1;
    hf_cut(ret->statement, sizeof(ret->statement), "%.*s", at < length ? (int)(length - at) : 1,
           at < length ? (const char *)event + at : "?");
}

static void take_event(const uint8_t *event, size_t length, struct hf_mysql_transaction *one)
{
    uint8_t type = event[TYPE_AT];
    if (type == GTID && length >= NUMBER_AT + sizeof(uint64_t))
        one->gtid = read_gtid(event);
    if (type == QUERY && !one->statement[0] && length > QUERY_END)
        read_statement(event, length, one);
    one->anonymous |= type == ANONYMOUS;
    one->commits |= type == XID;
    one->opaque |= type == XA_PREPARE || type == PAYLOAD;
}

static FILE *open_log(const char *user, const char *path, off_t *ret_size)
{
    int fd = path ? hf_theirs_open(user, path, O_RDONLY, 0) : -1;
    if (fd < 0)
        return NULL;
    *ret_size = lseek(fd, 0, SEEK_END);
    FILE *file = fdopen(fd, "r");
    if (!file)
        (void)close(fd);
    return file;
}

struct hf_mariadb_fork hf_mysql_scan(const char *user, const char *path,
                                     void (*each)(void *, const struct hf_mysql_transaction *),
                                     void *argument)
{
    struct hf_mariadb_fork shape = {0};
    struct hf_mysql_transaction one = {0};
    uint8_t event[READ_MAX];
    off_t size = 0;
    FILE *file = open_log(user, path, &size);
    if (!file)
        return shape;
    for (shape.end = MAGIC;
         fseeko(file, shape.end, SEEK_SET) == 0 && fread(event, HEADER, 1, file) == 1;) {
        size_t length = little(event + LENGTH_AT, sizeof(uint32_t));
        size_t part = length < READ_MAX ? length : READ_MAX;
        if (length < HEADER || (off_t)length > size - shape.end ||
            fread(event + HEADER, 1, part - HEADER, file) != part - HEADER)
            break;
        if (event[TYPE_AT] == GTID || event[TYPE_AT] == ANONYMOUS || event[TYPE_AT] == TAGGED) {
            if (one.offset)
                each(argument, &one);
            one = (struct hf_mysql_transaction){.offset = shape.end};
        }
        take_event(event, part, &one);
        shape.end += (off_t)length;
        shape.format_end = shape.format_end ? shape.format_end : shape.end;
    }
    one.last = true;
    if (one.offset)
        each(argument, &one);
    shape.end = ferror(file) ? 0 : shape.end;
    (void)fclose(file);
    return shape;
}

struct search {
    const char *state;
    off_t fork;
    bool shares; /* the primary has a transaction before the fork */
};

static void look_for_fork(void *argument, const struct hf_mysql_transaction *one)
{
    struct search *search = argument;
    if (search->fork || !one->gtid.number)
        return;
    if (hf_mysql_contains(search->state, &one->gtid))
        search->shares = true;
    else
        search->fork = one->offset;
}

struct hf_mariadb_fork hf_mysql_find_fork(const char *user, const json_t *logs, size_t n,
                                          const char *state)
{
    struct search search = {.state = state};
    struct hf_mariadb_fork fork =
        hf_mysql_scan(user, json_string_value(json_array_get(logs, n)), look_for_fork, &search);
    fork.offset = search.fork;
    fork.earlier = !search.shares;
    return fork;
}
