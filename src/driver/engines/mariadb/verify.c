/*
 * verify.c - checks archived binary logs with mariadb-binlog and base backups with innochecksum.
 *
 * A file is corrupt only if a tool says so. A tool that is missing or killed proves nothing.
 */
#include <endian.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/mariadb/shipper.h"

#define EVENT_HEADER 19
#define EVENT_TYPE_AT 4
#define EVENT_LENGTH_AT 9
#define FIRST_EVENT_AT 4
#define STARTED_AT 75 /* the server's start time, set only in its first file */
enum {
    STOP_EVENT = 3,
    ROTATE_EVENT = 4,
    FORMAT_EVENT = 15,
    MYSQL_PREVIOUS_GTIDS_EVENT = 35,
    CHECKPOINT_EVENT = 161,
    GTID_LIST_EVENT = 163
};

#define TABLESPACE_FLAGS_AT 54
#define FULL_CRC32 0x10u
#define PAGE_SIZE_BITS 0x0fu

struct hf_binlog_shape hf_mariadb_log_shape(int fd)
{
    struct hf_binlog_shape shape = {.last = FIRST_EVENT_AT, .end = FIRST_EVENT_AT};
    uint8_t header[EVENT_HEADER];
    uint32_t length = 0, started = 0;
    off_t size = lseek(fd, 0, SEEK_END);
    shape.continues = pread(fd, &started, sizeof(started), STARTED_AT) > 0 && !started;
    for (; pread(fd, header, sizeof(header), shape.end) == EVENT_HEADER; shape.end += length) {
        memcpy(&length, header + EVENT_LENGTH_AT, sizeof(length));
        if (length < EVENT_HEADER || shape.end + length > size)
            break;
        shape.last = shape.end;
        uint8_t type = header[EVENT_TYPE_AT];
        shape.closed = type == STOP_EVENT || type == ROTATE_EVENT;
        shape.changes |= !shape.closed && type != FORMAT_EVENT && type != CHECKPOINT_EVENT &&
                         type != GTID_LIST_EVENT && type != MYSQL_PREVIOUS_GTIDS_EVENT;
    }
    return shape;
}

static struct hf_binlog_shape shape_of(const struct hf_ship *ship, const char *path)
{
    int fd = hf_theirs_open(ship->user, path, O_RDONLY, 0);
    if (fd < 0)
        return (struct hf_binlog_shape){0};
    struct hf_binlog_shape shape = hf_mariadb_log_shape(fd);
    (void)close(fd);
    return shape;
}

/* Whether the tool fails with that text on its standard error. */
static bool reports(struct hf_ship *ship, json_t *argv, const char *text)
{
    char message[700];
    int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
    int errors = memfd_create("errors", MFD_CLOEXEC);
    pid_t pid = hf_ship_start(ship, &(struct hf_ship_program){argv, .out = null, .errors = errors});
    bool failed = pid > 0 && hf_ship_wait(pid) == 1;
    hf_ship_last_words(errors, message, sizeof(message));
    if (null >= 0)
        (void)close(null);
    if (errors >= 0)
        (void)close(errors);
    return failed && strstr(message, text);
}

/* A crash can leave a file without its final event, but then the next file follows a restart. */
bool hf_mariadb_log_is_corrupt(struct hf_ship *ship, const char *path)
{
    unsigned number = hf_mariadb_file_number(path);
    struct hf_binlog_shape shape = shape_of(ship, path);
    if (!number || !shape.end)
        return false;
    struct hf_ship_path next =
        hf_ship_path("%.*s.%06u", (int)(strrchr(path, '.') - path), path, number + 1);
    if (!shape.closed && shape_of(ship, next.text).continues)
        return true;
    return shape.end > shape.last &&
           reports(ship,
                   json_pack("[s, s, s, s, o, s]",
                             hf_mariadb_ship_tool(ship, hf_ship_dialect(ship)->log_reader).path,
                             "--no-defaults", "--verify-binlog-checksum", "--short-form",
                             json_sprintf("--stop-position=%lld", (long long)shape.last), path),
                   "ERROR");
}

/* Limits the check to uncompressed tablespaces in the default format. In a backup that is not yet
 * prepared, a new tablespace may have no header, and innochecksum would have to guess its format.
 */
static bool is_checkable(const struct hf_ship *ship, const char *path)
{
    const char *suffix = strrchr(path, '.');
    uint32_t flags = 0;
    int fd = suffix && !strcmp(suffix, ".ibd") ? hf_theirs_open(ship->user, path, O_RDONLY, 0) : -1;
    if (fd < 0)
        return false;
    bool read = pread(fd, &flags, sizeof(flags), TABLESPACE_FLAGS_AT) > 0;
    (void)close(fd);
    return read && (be32toh(flags) & ~PAGE_SIZE_BITS) == FULL_CRC32;
}

struct hf_ship_path hf_mariadb_base_is_corrupt(struct hf_ship *ship, const char *path,
                                               const json_t *base)
{
    json_auto_t *databases = hf_ship_names(NULL, path);
    (void)base;
    for (size_t d = 0; d < json_array_size(databases); d++) {
        const char *database = json_string_value(json_array_get(databases, d));
        json_auto_t *files = hf_ship_names(NULL, hf_ship_path("%s/%s", path, database).text);
        for (size_t f = 0; f < json_array_size(files); f++) {
            struct hf_ship_path name =
                hf_ship_path("%s/%s", database, json_string_value(json_array_get(files, f)));
            struct hf_ship_path file = hf_ship_path("%s/%s", path, name.text);
            if (is_checkable(ship, file.text) &&
                reports(
                    ship,
                    json_pack("[s, s]", hf_mariadb_ship_tool(ship, "innochecksum").path, file.text),
                    "Fail: page"))
                return name;
        }
    }
    return (struct hf_ship_path){""};
}

int hf_mariadb_verify_external(struct hf_ship *ship, const char **ret_limit)
{
    struct hf_ship_path corrupt =
        hf_mariadb_base_is_corrupt(ship, hf_ship_path("%s/data", ship->into).text, NULL);
    *ret_limit = "innochecksum can check only uncompressed InnoDB tables";
    return corrupt.text[0] ? hf_ship_fail(ship, "%s has a corrupt page", corrupt.text) : 0;
}
