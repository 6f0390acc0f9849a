/*
 * ship_rest.c - a former primary archives the binary logs that its successor cannot supply.
 *
 * A replica's log begins at its build, so a new primary may be unable to continue the former line
 * (ship_join.c). It then names the missing file in HF_SHIP_JOINED. The former primary waits for
 * that name, because the two servers would store different contents under it. It archives the named
 * file after all its others, because the new primary continues as soon as that file appears.
 *
 * Only an online member runs this job, so its log has nothing that the primary lacks.
 * Failure modes: the files were purged, reset, or cut off by a crash -> the gap stays reported.
 */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/mariadb/binlog.h"
#include "driver/engines/mariadb/shipper.h"

static struct hf_ship_path local_path(const json_t *record, unsigned number)
{
    return hf_ship_path("%s.%06u", hf_json_text(record, "stem"), number);
}

static struct hf_ship_path archived_name(const json_t *record, unsigned number)
{
    return hf_ship_path(HF_MARIADB_SHIPPED, (unsigned)hf_json_int(record, "line"), number);
}

static int archive(struct hf_ship *ship, const json_t *record, unsigned number)
{
    return hf_mariadb_archive(ship, local_path(record, number).text,
                              archived_name(record, number).text);
}

/* The number of the file that a new primary lacks in the record's line, or 0. */
static unsigned find_missing(struct hf_ship *ship, const json_t *record)
{
    json_auto_t *joined = hf_auth_read(ship, HF_SHIP_JOINED);
    for (void *at = json_object_iter(joined); at; at = json_object_iter_next(joined, at)) {
        const json_t *gap = json_object_iter_value(at);
        const char *name = hf_json_text(gap, "file");
        unsigned number = hf_mariadb_file_number(name);
        if (json_object_get(gap, "tried") && strcmp(name, archived_name(record, number).text) == 0)
            return hf_archive_has(ship, name) ? 0 : number;
    }
    return 0;
}

/* Whether the server wrote and closed this file as the record's primary. Its server_id has changed
 * since. */
static bool is_from_the_primary(const struct hf_ship *ship, const json_t *record, unsigned number)
{
    struct hf_binlog_event first;
    int fd = hf_theirs_open(ship->user, local_path(record, number).text, O_RDONLY, 0);
    bool own = fd >= 0 &&
               hf_binlog_read(fd, HF_BINLOG_FIRST_EVENT, lseek(fd, 0, SEEK_END), &first) &&
               first.server == hf_json_uint(record, "server") && hf_mariadb_log_shape(fd).closed;
    hf_ship_close(&fd);
    return own;
}

int hf_mariadb_archive_missing(struct hf_ship *ship)
{
    json_auto_t *record =
        hf_ship_read(NULL, hf_ship_path("%s/" HF_MARIADB_RECORD, ship->data).text);
    unsigned next = (unsigned)hf_json_int(record, "next");
    if (ship->by_commands || !hf_json_is(record, "to", ship->home) ||
        hf_theirs_access(ship->user, local_path(record, next + 1).text, F_OK) < 0 ||
        hf_mariadb_log_was_replaced(ship, record, hf_json_text(record, "stem")))
        return 0;
    unsigned missing = find_missing(ship, record);
    if (missing < next || !missing || !is_from_the_primary(ship, record, missing))
        return 0;
    int r = 0;
    for (; r == 0 && is_from_the_primary(ship, record, next); next++)
        r = next == missing ? 0 : archive(ship, record, next);
    if (r == 0 && next > missing)
        r = archive(ship, record, missing);
    return r == -EEXIST ? 0 : r; /* another primary has continued the line */
}
