/*
 * ship_join.c - closes the gap between a former primary's archived log and the next base backup.
 *
 * A promoted replica has the former primary's transactions in its own binary log. It finds the last
 * archived transaction there, and archives what follows as further files of the former line, up to
 * its own first base backup. A restore reads those files like any others.
 * Failure modes: an interruption -> the next call continues after the last archived transaction;
 * the local log lacks that transaction -> the gap stays, and is reported if transactions are
 * missing.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>

#include "base/theirs.h"
#include "driver/engines/mariadb/binlog.h"
#include "driver/engines/mariadb/shipper.h"

#define DRAFT "holdfast.joined"
#define UUID_BYTES 16

struct gtid {
    uint8_t source[UUID_BYTES]; /* MySQL's UUID, or MariaDB's domain */
    uint64_t sequence;          /* 0 = none */
};

struct join {
    struct hf_ship *ship;
    struct hf_ship_path stem; /* of the local files */
    uint32_t self;            /* the server_id, which is new after each promotion */
    unsigned line, archived;  /* the former line, and its last file */
    bool closed;              /* that file was not cut off by a crash */
    uint32_t server, until_s; /* who wrote that file, and its latest time */
    struct gtid last;         /* the last archived transaction, */
    uint32_t last_server;     /* and its origin */
    bool empty;               /* the database had no transaction yet */
    bool known;               /* there is `last`, or `empty` was true at the start */
    bool domains;             /* MariaDB keeps no order between several domains */
    bool replicated;          /* the local log has transactions from `server` */
    unsigned file;            /* where the local log continues after `last`; 0 = not found */
    off_t offset;
};

static struct gtid gtid_at(int fd, off_t offset, const struct hf_binlog_event *event)
{
    uint8_t body[1 + UUID_BYTES + sizeof(uint64_t)] = {0};
    struct gtid gtid = {0};
    if (pread(fd, body, sizeof(body), offset + (off_t)sizeof(*event)) < 0)
        return gtid;
    if (event->type == HF_BINLOG_GTID) {
        memcpy(&gtid.sequence, body, sizeof(gtid.sequence));
        memcpy(gtid.source, body + sizeof(gtid.sequence), sizeof(uint32_t));
    } else if (event->type == HF_BINLOG_MYSQL_GTID) {
        memcpy(gtid.source, body + 1, UUID_BYTES);
        memcpy(&gtid.sequence, body + 1 + UUID_BYTES, sizeof(gtid.sequence));
    }
    return gtid;
}

static bool has_source(const struct gtid *a, const struct gtid *b)
{
    return memcmp(a->source, b->source, UUID_BYTES) == 0;
}

/* Returns whether the file has a transaction. */
static bool read_archived(struct join *join, int fd)
{
    struct hf_binlog_event event;
    bool found = false;
    off_t size = lseek(fd, 0, SEEK_END);
    for (off_t at = HF_BINLOG_FIRST_EVENT; hf_binlog_read(fd, at, size, &event);
         at += event.length) {
        join->server = join->server ? join->server : event.server;
        join->until_s = event.time_s > join->until_s ? event.time_s : join->until_s;
        if (!hf_binlog_begins(&event))
            continue;
        struct gtid gtid = gtid_at(fd, at, &event);
        join->domains |= found && event.type == HF_BINLOG_GTID && !has_source(&gtid, &join->last);
        join->last = gtid;
        join->last_server = event.server;
        found = true;
    }
    return found;
}

/* MariaDB's base backup has the last transaction before it: DOMAIN-SERVER-SEQUENCE, or nothing. */
static void read_manifest(struct join *join, const json_t *end)
{
    const char *gtids = json_string_value(json_object_get(end, "gtids"));
    char *rest = NULL;
    if (!gtids || hf_ship_dialect(join->ship)->kind != HF_ENGINE_MARIADB)
        return;
    uint32_t domain = (uint32_t)strtoul(gtids, &rest, 10);
    memcpy(join->last.source, &domain, sizeof(domain));
    join->last_server = (uint32_t)strtoul(rest + (*rest == '-'), &rest, 10);
    join->last.sequence = strtoull(rest + (*rest == '-'), &rest, 10);
    join->domains = *rest != '\0';
    join->empty = !gtids[0];
}

static int find_last(struct join *join, const json_t *end)
{
    struct hf_stored stored;
    for (unsigned n = join->archived; n > 0; n--) {
        struct hf_ship_path name = hf_ship_path(HF_MARIADB_SHIPPED, join->line, n);
        if (!hf_archive_has(join->ship, name.text) &&
            n >= hf_mariadb_file_number(hf_json_text(end, "first")))
            return 0;
        if (!hf_archive_has(join->ship, name.text))
            break;
        if (n < join->archived && hf_archive_find(join->ship, HF_ARCHIVE_LOG, name.text, &stored) &&
            strcmp(stored.note, HF_NOTE_ORDINARY) == 0)
            continue;
        int fd = hf_archive_open(join->ship, HF_ARCHIVE_LOG, name.text);
        if (fd < 0)
            return fd;
        if (n == join->archived)
            join->closed = hf_mariadb_log_shape(fd).closed;
        bool found = read_archived(join, fd);
        hf_ship_close(&fd);
        if (found)
            return 0;
    }
    read_manifest(join, end);
    return 0;
}

static struct hf_ship_path local_path(const struct join *join, unsigned number)
{
    return hf_ship_path("%s.%06u", join->stem.text, number);
}

/* A restore or a reset makes a server use its own GTIDs again, but only at a later time. MySQL
 * dates a replicated transaction by the replica's clock. */
static bool is_last(const struct join *join, const struct hf_binlog_event *event,
                    const struct gtid *gtid, bool replicated)
{
    return has_source(gtid, &join->last) && gtid->sequence == join->last.sequence &&
           event->server == join->last_server &&
           (event->time_s <= join->until_s || (replicated && event->type != HF_BINLOG_GTID));
}

/* Returns true if no earlier file is of interest. A replica that was built after the last archived
 * transaction has only its successor. */
static bool search_local(struct join *join, unsigned number, int fd)
{
    struct hf_binlog_event event;
    struct hf_binlog_shape shape = hf_mariadb_log_shape(fd);
    off_t found = 0;
    bool follows = false;
    for (off_t at = HF_BINLOG_FIRST_EVENT; hf_binlog_read(fd, at, shape.end, &event);
         at += event.length) {
        if (!hf_binlog_begins(&event))
            continue;
        struct gtid gtid = gtid_at(fd, at, &event);
        bool replicated = event.server != join->self;
        bool former = replicated && event.server == join->server;
        join->replicated |= former && (join->known || event.time_s >= join->until_s);
        if (join->empty)
            memcpy(join->last.source, gtid.source, UUID_BYTES);
        join->empty = false;
        join->domains |= event.type == HF_BINLOG_GTID && !has_source(&gtid, &join->last);
        if (follows || (!found && former && has_source(&gtid, &join->last) &&
                        gtid.sequence == join->last.sequence + 1))
            found = at;
        follows = is_last(join, &event, &gtid, replicated);
    }
    if (follows)
        found = shape.closed ? shape.last : shape.end;
    if (!found || (!join->closed && shape.continues))
        return found != 0;
    join->file = number;
    join->offset = found;
    return true;
}

/* Without a last transaction, the search only shows whether any is missing. */
static void find_continuation(struct join *join, unsigned final)
{
    bool done = false;
    join->known = join->last.sequence || join->empty;
    for (unsigned n = final; !done && n > 0; n--) {
        int fd = hf_theirs_open(join->ship->user, local_path(join, n).text, O_RDONLY, 0);
        done = fd < 0 || search_local(join, n, fd);
        hf_ship_close(&fd);
    }
    if (!join->known)
        join->file = 0;
}

static bool copy_range(int to, int from, off_t offset, off_t end)
{
    while (offset < end)
        if (sendfile(to, from, &offset, (size_t)(end - offset)) <= 0)
            return false;
    return true;
}

/* Keeps the file's first event, which describes its format, and its time. */
static int trim(const struct join *join, const char *draft)
{
    struct hf_binlog_event format;
    struct stat found;
    const char *user = join->ship->user;
    int from = hf_theirs_open(user, local_path(join, join->file).text, O_RDONLY, 0);
    int to = from < 0 ? -1 : hf_theirs_open(user, draft, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    bool copied = to >= 0 && fstat(from, &found) == 0 &&
                  hf_binlog_read(from, HF_BINLOG_FIRST_EVENT, found.st_size, &format) &&
                  copy_range(to, from, 0, HF_BINLOG_FIRST_EVENT + (off_t)format.length) &&
                  copy_range(to, from, join->offset, hf_mariadb_log_shape(from).end) &&
                  futimens(to, (struct timespec[]){found.st_atim, found.st_mtim}) == 0;
    hf_ship_close(&from);
    hf_ship_close(&to);
    return copied ? 0 : hf_ship_fail(join->ship, "cannot write %s: %s", draft, strerror(errno));
}

static struct hf_ship_path name_for(const struct join *join, unsigned number)
{
    return hf_ship_path(HF_MARIADB_SHIPPED, join->line, join->archived + 1 + number - join->file);
}

static int archive(const struct join *join, unsigned final)
{
    struct hf_ship_path draft = hf_ship_path("%s/" DRAFT, join->ship->data);
    int r = trim(join, draft.text);
    if (r == 0)
        r = hf_mariadb_archive(join->ship, draft.text, name_for(join, join->file).text);
    (void)hf_theirs_unlink(join->ship->user, draft.text);
    for (unsigned n = join->file + 1; r == 0 && n <= final; n++)
        r = hf_mariadb_archive(join->ship, local_path(join, n).text, name_for(join, n).text);
    return r;
}

int hf_mariadb_join(struct hf_ship *ship, const json_t *end, const json_t *base, json_t *joined,
                    struct hf_ship_path *ret_missing)
{
    json_auto_t *rows = json_array();
    unsigned final = hf_mariadb_file_number(hf_json_text(base, "file"));
    struct join join = {.ship = ship,
                        .line = (unsigned)hf_json_int(end, "line"),
                        .archived = hf_mariadb_file_number(hf_json_text(end, "file"))};
    if (hf_mariadb_ship_ask(ship, "SELECT @@log_bin_basename, @@global.server_id", rows) < 0 ||
        find_last(&join, end) < 0)
        return -EIO;
    join.stem = hf_ship_path("%s", hf_ship_cell(rows, 0, 0));
    join.self = (uint32_t)strtoul(hf_ship_cell(rows, 0, 1), NULL, 10);
    find_continuation(&join, final);
    if (!join.file || join.domains) {
        if (join.replicated)
            *ret_missing = hf_ship_path(HF_MARIADB_SHIPPED, join.line, join.archived + 1);
        return 0;
    }
    const char *key = basename(hf_json_text(end, "path"));
    (void)json_object_set_new(joined, key,
                              json_pack("{s:s, s:O}", "file", name_for(&join, final).text,
                                        "until_ms", json_object_get(base, "time_ms")));
    int r = hf_auth_write(joined, ship->home, HF_SHIP_JOINED, true, &ship->error);
    if (r == 0 && (r = archive(&join, final)) == -EEXIST) {
        /* The former primary has used the name, so the record would promise too much. */
        (void)json_object_del(joined, key);
        (void)hf_auth_write(joined, ship->home, HF_SHIP_JOINED, true, &(struct hf_error){0});
    }
    return r;
}
