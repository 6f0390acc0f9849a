/*
 * copy_history.c - compares the local binary and relay logs with the primary's GTID state.
 *
 * MariaDB has no database identifier. Two directories count as the same database if both have
 * transactions from one server_id, and no other Holdfast instance has used this directory since.
 * Every binary log starts with the GTID state, so the newest file is enough for the comparison.
 */
#include <endian.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "base/mark.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/copy_pin.h"
#include "driver/engines/mariadb/copy_rewind.h"
#include "driver/engines/server/copy_unmanaged.h"
#include "driver/ship/ship.h"

/* A rebuild keeps files with this prefix. */
#define OWNER_FILE HF_COPY_NOTE ".owner"
#define DISCARDED_FILE HF_COPY_NOTE ".discarded"
#define CONNECT_S 3U
#define ANSWER_S 20U

enum { MAGIC_BYTES = 4, HEADER_BYTES = 19, LIST_ENTRY_BYTES = 16, LIST_COUNT_MASK = 0x0fffffff };
enum { QUERY_EVENT = 2, STOP_EVENT = 3, ROTATE_EVENT = 4, XID_EVENT = 16 };
enum { CHECKPOINT_EVENT = 161, GTID_EVENT = 162, GTID_LIST_EVENT = 163 };
enum { STANDALONE = 1, TRANSACTIONAL = 4, DDL = 32, XA = 64 | 128 }; /* flags of a GTID event */
enum { CHECKSUM_BYTES = 4 };
enum { WAITING_MAX = 100000 }; /* the upper limit of max_connections */

struct scan {
    const char *state; /* the primary's gtid_binlog_state, after a comma */
    struct hf_gtids last;
    uint32_t shared_server; /* the highest server_id that both know; 0 = none */
    bool valid;
    bool gap, has_transactions;
    bool forked_earlier; /* in a previous file */
    off_t format_end, end;
    off_t fork;           /* of the first transaction that the primary lacks; 0 = none */
    struct hf_gtids kept; /* the position before the fork */
    json_t *xids;         /* collects the transactions after the fork; may be NULL */
    bool irreversible;    /* one of them is not an ordinary InnoDB transaction */
    bool unfinished;      /* the last of them has no XID event */
    bool statement;       /* and is not transactional */
    uint64_t last_type;
    char checkpoint[256];
};

/* A forced quorum changes the cluster's tag. With the mark, this gives the original tag. */
static struct hf_ship_path owner_text(const struct hf_driver_request *request, uint16_t mark)
{
    return hf_ship_path("%x %s\n", hf_mark_tag(request->cluster_tag, mark), request->instance);
}

int hf_mariadb_is_owner(const struct hf_driver_request *request)
{
    const struct hf_driver_engine *engine = &request->engine;
    char text[128];
    int r = hf_server_read_file(engine->user, engine->data, OWNER_FILE, text, sizeof(text));
    if (r < 0)
        return r;
    return strcmp(text, owner_text(request, request->mark).text) == 0 ||
           strcmp(text, owner_text(request, 0).text) == 0; /* as release 0.2.0 wrote it */
}

void hf_mariadb_record_owner(const struct hf_driver_request *request)
{
    if (hf_mariadb_is_owner(request) != 1)
        (void)hf_copy_data_write(request, OWNER_FILE, owner_text(request, request->mark).text);
}

/* Returns the name of the index file. */
static struct hf_ship_path read_index(const struct hf_driver_request *request,
                                      struct hf_strbuf *index)
{
    const struct hf_driver_engine *engine = &request->engine;
    json_auto_t *options = hf_mariadb_configured(engine);
    const char *const names[] = {json_string_value(json_object_get(options, "log_bin_index")),
                                 json_string_value(json_object_get(options, "log_bin")),
                                 HF_MARIADB_BINLOG};
    struct hf_ship_path name = {""};
    for (size_t n = 0; !index->length && n < sizeof(names) / sizeof(names[0]); n++) {
        if (!names[n])
            continue;
        const char *dot = strrchr(names[n], '.');
        int stem = dot && !strchr(dot, '/') ? (int)(dot - names[n]) : (int)strlen(names[n]);
        name = hf_ship_path("%.*s.index", stem, names[n]);
        (void)hf_copy_data_read(request, name.text, index);
    }
    return name;
}

static struct hf_ship_path index_path(const struct hf_driver_request *request)
{
    struct hf_strbuf HF_STRBUF_CLEANUP index;
    hf_strbuf_init(&index);
    struct hf_ship_path name = read_index(request, &index);
    return name.text[0] == '/' ? name : hf_ship_path("%s/%s", request->engine.data, name.text);
}

void hf_mariadb_unpin_log(const struct hf_driver_request *request)
{
    hf_pin_remove(request->engine.user, index_path(request).text);
}

bool hf_mariadb_has_unrecorded_reset(const struct hf_driver_request *request,
                                     struct hf_error *error)
{
    if (hf_pin_check(request->engine.user, index_path(request).text) != HF_PIN_REPLACED)
        return false;
    hf_error_set(error, "this server's binary log was reset, for example by RESET MASTER, so its "
                        "GTIDs cannot be compared with the primary's");
    return true;
}

bool hf_mariadb_keep_logs(const struct hf_driver_request *request, size_t count)
{
    struct hf_strbuf HF_STRBUF_CLEANUP index;
    hf_strbuf_init(&index);
    struct hf_ship_path name = read_index(request, &index);
    char *end = index.length ? index.data : NULL;
    for (; end && count; count--)
        end = strchr(end, '\n') ? strchr(end, '\n') + 1 : NULL;
    if (!end || !end[0])
        return end != NULL;
    for (char *rest = end; rest && rest[0];) {
        if (hf_copy_data_remove(request, strsep(&rest, "\n")) < 0)
            return false;
    }
    end[0] = '\0';
    hf_mariadb_unpin_log(request);
    return hf_copy_data_write(request, name.text, index.data) == 0;
}

json_t *hf_mariadb_list_logs(const struct hf_driver_request *request)
{
    const struct hf_driver_engine *engine = &request->engine;
    struct hf_strbuf HF_STRBUF_CLEANUP index;
    hf_strbuf_init(&index);
    (void)read_index(request, &index);
    json_t *logs = json_array();
    for (char *rest = index.length ? index.data : NULL; rest;) {
        const char *name = strsep(&rest, "\n");
        if (name[0])
            hf_ship_add(logs, "%s/%s", name[0] == '/' ? "" : engine->data, name);
    }
    return logs;
}

/* The last sequence number that the primary has from the same domain and server, or 0. */
static uint64_t primary_number(const struct scan *scan, struct hf_gtid gtid)
{
    char prefix[32];
    (void)snprintf(prefix, sizeof(prefix), ",%" PRIu32 "-%" PRIu32 "-", gtid.domain, gtid.server);
    const char *found = strstr(scan->state, prefix);
    return found ? strtoull(found + strlen(prefix), NULL, 10) : 0;
}

static bool primary_has_all(const struct scan *scan)
{
    for (unsigned k = 0; k < scan->last.count; k++) {
        if (primary_number(scan, scan->last.of[k]) < scan->last.of[k].number)
            return false;
    }
    return true;
}

static uint64_t read_number(FILE *file, size_t bytes)
{
    uint64_t value = 0;
    return fread(&value, bytes, 1, file) == 1 ? le64toh(value) : 0;
}

static void add_gtid(struct scan *scan, struct hf_gtid gtid)
{
    scan->valid &= hf_gtids_put(&scan->last, gtid);
    if (gtid.server > scan->shared_server && primary_number(scan, gtid))
        scan->shared_server = gtid.server;
}

static void read_list(struct scan *scan, FILE *file, off_t length)
{
    uint64_t count = read_number(file, 4) & LIST_COUNT_MASK;
    scan->valid = count <= (uint64_t)length / LIST_ENTRY_BYTES;
    for (; scan->valid && count; count--) {
        struct hf_gtid gtid = {.domain = (uint32_t)read_number(file, 4)};
        gtid.server = (uint32_t)read_number(file, 4);
        gtid.number = read_number(file, 8);
        add_gtid(scan, gtid);
    }
    scan->forked_earlier = !primary_has_all(scan);
}

/* The statement follows the NUL after the database name, and precedes an optional checksum. */
static bool is_proof(FILE *file, off_t length)
{
    static const char proof[] = "\0" HF_MARIADB_PROOF;
    char body[256];
    size_t size = (size_t)length - HEADER_BYTES, end = sizeof(proof) - 1 + CHECKSUM_BYTES;
    return size >= end && size <= sizeof(body) && fread(body, size, 1, file) == 1 &&
           memmem(body + size - end, end, proof, sizeof(proof) - 1);
}

/* Continues to read an event after the fork. A crash can leave the last transaction unfinished. */
static void read_tail(struct scan *scan, FILE *file, uint64_t type, off_t length,
                      struct hf_gtid gtid)
{
    if (type == GTID_EVENT) {
        uint64_t kind = read_number(file, 1) & (STANDALONE | TRANSACTIONAL | DDL | XA);
        scan->statement = kind != TRANSACTIONAL;
        scan->irreversible |= scan->unfinished || primary_number(scan, gtid) >= gtid.number;
        scan->unfinished = true;
    } else if (scan->statement) {
        scan->irreversible |= type != QUERY_EVENT || !is_proof(file, length);
        scan->statement = scan->unfinished = false;
    } else if (type == XID_EVENT) {
        struct hf_ship_path xid = hf_ship_path("%" PRIu64, read_number(file, 8));
        scan->irreversible |= json_object_size(scan->xids) >= WAITING_MAX ||
                              json_object_set_new(scan->xids, xid.text, json_null()) < 0;
        scan->unfinished = false;
    } else if (type == ROTATE_EVENT || type == CHECKPOINT_EVENT) {
        scan->irreversible |= scan->unfinished;
    }
}

static void read_checkpoint(struct scan *scan, FILE *file)
{
    size_t length = read_number(file, 4);
    if (length < sizeof(scan->checkpoint))
        scan->checkpoint[fread(scan->checkpoint, 1, length, file)] = '\0';
}

/* The first transaction of a domain can have any number. */
static bool is_beyond(const struct hf_gtids *set, uint32_t domain, uint64_t number)
{
    for (unsigned k = 0; k < set->count; k++) {
        if (set->of[k].domain == domain)
            return number > set->of[k].number;
    }
    return false;
}

/* Returns false at the end of the file, or at an event that a crash has torn. */
static bool read_event(struct scan *scan, FILE *file, off_t size)
{
    if (fseeko(file, scan->end + 4, SEEK_SET) < 0) /* skips the timestamp */
        return false;
    uint64_t type = read_number(file, 1);
    struct hf_gtid gtid = {.server = (uint32_t)read_number(file, 4)};
    off_t length = (off_t)read_number(file, 4);
    (void)read_number(file, 6); /* next offset and flags */
    if (length < HEADER_BYTES || length > size - scan->end)
        return false;
    if (type == GTID_LIST_EVENT)
        read_list(scan, file, length);
    if (type == CHECKPOINT_EVENT)
        read_checkpoint(scan, file);
    if (type == GTID_EVENT) {
        gtid.number = read_number(file, 8);
        gtid.domain = (uint32_t)read_number(file, 4);
        scan->gap |= gtid.number && is_beyond(&scan->last, gtid.domain, gtid.number - 1);
        scan->has_transactions = true;
        add_gtid(scan, gtid);
    }
    if (primary_has_all(scan)) {
        /* A rebuilt primary does not know earlier server ids, so a fork can be only apparent. */
        if (scan->fork)
            (void)json_object_clear(scan->xids);
        scan->irreversible = scan->unfinished = scan->statement = false;
        scan->fork = 0;
        scan->kept = scan->last;
        scan->forked_earlier = false;
    } else if (!scan->fork && type == GTID_EVENT) {
        scan->fork = scan->end;
    }
    if (scan->fork && scan->xids)
        read_tail(scan, file, type, length, gtid);
    scan->last_type = type;
    scan->end += length;
    scan->format_end = scan->format_end ? scan->format_end : scan->end;
    return true;
}

static int open_log(const char *user, const json_t *logs, size_t n)
{
    const char *path = json_string_value(json_array_get(logs, n));
    return path ? hf_theirs_open(user, path, O_RDONLY, 0) : -1;
}

static struct scan scan_log(const char *user, const json_t *logs, size_t n, const char *state,
                            json_t *xids)
{
    struct scan scan = {.state = state, .end = MAGIC_BYTES, .xids = xids};
    struct stat status;
    int fd = open_log(user, logs, n);
    if (fd < 0)
        return scan;
    FILE *file = fstat(fd, &status) == 0 ? fdopen(fd, "r") : NULL;
    if (!file) {
        (void)close(fd);
        return scan;
    }
    while (read_event(&scan, file, status.st_size))
        continue;
    scan.valid &= !ferror(file);
    (void)fclose(file);
    return scan;
}

/* A shutdown or a restart has committed everything before it. */
bool hf_mariadb_find_tail(const char *user, const json_t *logs, const char *state,
                          struct hf_mariadb_tail *tail)
{
    for (size_t count = json_array_size(logs), n = count; n--;) {
        json_auto_t *xids = json_object();
        struct scan scan = scan_log(user, logs, n, state, xids);
        bool ended = scan.last_type == STOP_EVENT || scan.statement ||
                     (scan.unfinished && scan.last_type == QUERY_EVENT);
        if (!scan.valid || scan.irreversible || json_object_update(tail->xids, xids) < 0 ||
            (ended && !primary_has_all(&scan)) || (n + 1 < count && scan.last_type != ROTATE_EVENT))
            return false;
        *tail = (struct hf_mariadb_tail){n, scan.fork, scan.kept, tail->xids};
        if (!scan.forked_earlier)
            return scan.fork || n + 1 == count;
    }
    return false;
}

size_t hf_mariadb_checkpoint_log(const char *user, const json_t *logs)
{
    size_t n = json_array_size(logs) ? json_array_size(logs) - 1 : 0;
    struct scan scan = scan_log(user, logs, n, "", NULL);
    while (n && strcmp(basename(json_string_value(json_array_get(logs, n))), scan.checkpoint) != 0)
        n--;
    return n;
}

static struct scan scan_newest(const struct hf_driver_request *request, const char *state)
{
    json_auto_t *logs = hf_mariadb_list_logs(request);
    return scan_log(request->engine.user, logs, json_array_size(logs) - 1, state, NULL);
}

bool hf_mariadb_log_has_gap(const struct hf_driver_request *request, const struct hf_gtids *applied)
{
    struct scan scan = scan_newest(request, "");
    for (unsigned k = 0; k < applied->count; k++)
        scan.gap |= is_beyond(&scan.last, applied->of[k].domain, applied->of[k].number);
    return scan.valid && scan.gap;
}

bool hf_mariadb_log_is_closed(const struct hf_driver_request *request)
{
    struct scan scan = scan_newest(request, "");
    return scan.has_transactions && scan.last_type == STOP_EVENT;
}

static void append(int out, int in, off_t from, off_t to, off_t *budget)
{
    to = to - from > *budget ? from + *budget : to;
    *budget -= to - from;
    while (from < to && sendfile(out, in, &from, (size_t)(to - from)) > 0)
        continue;
}

struct hf_mariadb_fork hf_mariadb_find_fork(const char *user, const json_t *logs, size_t n,
                                            const char *state)
{
    struct scan scan = scan_log(user, logs, n, state, NULL);
    return (struct hf_mariadb_fork){scan.forked_earlier, scan.format_end, scan.end, scan.fork};
}

/* Writes one file that the log reader can read. Returns whether it is complete; a failure does not
 * prevent the rebuild. */
bool hf_mariadb_save_discarded(const struct hf_driver_request *request, const char *state)
{
    const struct hf_mariadb_dialect *dialect = hf_dialect(request);
    const struct hf_driver_engine *engine = &request->engine;
    json_auto_t *logs = hf_mariadb_list_logs(request);
    off_t budget = HF_MARIADB_DISCARDED_MAX;
    size_t n = json_array_size(logs) - 1;
    while (n && dialect->find_fork(engine->user, logs, n, state).earlier)
        n--;
    int out = hf_theirs_open(engine->user, hf_ship_path("%s/" DISCARDED_FILE, engine->data).text,
                             O_WRONLY | O_CREAT | O_TRUNC, 0600);
    if (out < 0)
        return false;
    for (; budget && n < json_array_size(logs); n++) {
        struct hf_mariadb_fork fork = dialect->find_fork(engine->user, logs, n, state);
        int in = fork.offset ? open_log(engine->user, logs, n) : -1;
        if (in < 0)
            continue;
        append(out, in, budget == HF_MARIADB_DISCARDED_MAX ? 0 : MAGIC_BYTES, fork.format_end,
               &budget);
        append(out, in, fork.offset, fork.end, &budget);
        (void)close(in);
    }
    bool complete =
        fsync(out) == 0 && budget && lseek(out, 0, SEEK_CUR) == HF_MARIADB_DISCARDED_MAX - budget;
    (void)close(out);
    return complete;
}

bool hf_mariadb_fetch_state(const struct hf_driver_request *request, struct hf_strbuf *out,
                            struct hf_error *error)
{
    MYSQL *source;
    json_auto_t *answer = NULL;
    if (hf_mariadb_source_open(request, CONNECT_S, ANSWER_S, &source, error) == HF_SOURCE_ADMITS) {
        answer =
            hf_mariadb_source_pairs(source, "SELECT 'state', CONCAT(',', @@gtid_binlog_state)");
        hf_error_set(error, "%s", mysql_error(source));
    }
    mysql_close(source);
    const char *state = json_string_value(json_object_get(answer, "state"));
    hf_strbuf_clear(out);
    hf_strbuf_add(out, state ? state : "");
    return state && hf_strbuf_ok(out);
}

/* The server_id that the directory has had only as a replica, or 0. */
static uint32_t replica_id(const struct hf_driver_request *request)
{
    const struct hf_driver_engine *engine = &request->engine;
    char note[48];
    if (hf_server_read_file(engine->user, engine->data, HF_COPY_NOTE, note, sizeof(note)) < 0)
        return 0;
    return hf_mariadb_server_id(&request->copy, strtoull(strchrnul(note, ' '), NULL, 10));
}

/* Holdfast never assigns the lowest ids, such as the default. */
static enum hf_mariadb_history describe(const struct hf_driver_request *request,
                                        const struct scan *scan, struct hf_error *error)
{
    struct hf_gtids lacked = {0};
    char text[HF_GTID_TEXT];
    uint32_t own = replica_id(request);
    bool local = false;
    for (unsigned k = 0; k < scan->last.count; k++) {
        struct hf_gtid gtid = scan->last.of[k];
        if (primary_number(scan, gtid) >= gtid.number)
            continue;
        (void)hf_gtids_put(&lacked, gtid);
        local |= gtid.server == own || gtid.server < HF_SHARED_MEMBERS_MAX;
    }
    hf_gtids_text(&lacked, text);
    hf_error_set(error, "the primary lacks its %stransactions up to GTID %s", local ? "local " : "",
                 text);
    return hf_unmanaged_verdict(request, error) == HF_SAID_UNMANAGED || local ? HF_BINLOG_UNMANAGED
                                                                              : HF_BINLOG_DIVERGED;
}

enum hf_mariadb_history hf_mariadb_compare_history(const struct hf_driver_request *request,
                                                   const char *state, struct hf_error *error)
{
    const struct hf_gtids none = {0};
    struct hf_relay relay;
    struct scan scan = scan_newest(request, state);
    int owner = hf_mariadb_is_owner(request);
    /* Older releases record no owner. A comparison may also meet data that was never managed. */
    bool expected = request->copy.data != HF_DATA_COMPARE || replica_id(request);
    bool related = owner == 1
                       ? scan.shared_server || !scan.last.count
                       : owner < 0 && expected && scan.shared_server >= HF_SHARED_MEMBERS_MAX;
    hf_error_set(
        error, "the data directory contains a different database, or its binary log is unreadable");
    if (!scan.valid || !related)
        return owner == 1 ? HF_BINLOG_UNKNOWN : HF_BINLOG_UNRELATED;
    if (hf_mariadb_has_unrecorded_reset(request, error))
        return HF_BINLOG_UNKNOWN;
    if (hf_mariadb_is_incomparable(request)) {
        hf_error_set(error, "its changes cannot be compared with the primary");
        (void)hf_unmanaged_verdict(request, error);
        return HF_BINLOG_UNMANAGED;
    }
    if (!primary_has_all(&scan))
        return describe(request, &scan, error);
    /* An acknowledged commit may exist only in the relay log. */
    if (hf_mariadb_relay_read(&request->engine, &none, &scan.last, &relay, error) < 0)
        return HF_BINLOG_UNKNOWN;
    scan.last = relay.last;
    return primary_has_all(&scan) ? HF_BINLOG_CONTAINED : describe(request, &scan, error);
}
