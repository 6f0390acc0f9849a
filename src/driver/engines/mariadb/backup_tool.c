/*
 * backup_tool.c - gives mariadb-backup its resources, and shields it from a slow reader.
 *
 * The program writes the tables and the redo log to one stream. If that stream waits, the server
 * overwrites redo log that is not copied yet, or sessions keep waiting for the backup lock. The
 * relay therefore reads ahead into a temporary file: in proportion to the redo log that the server
 * writes, and without a limit while a session waits. Otherwise the reader sets the pace.
 * Failure modes: that file's disk is nearly full -> the stream waits, or fails if a session waits.
 */
#include "driver/engines/mariadb/backup_tool.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/mariadb.h"
#include "driver/engines/server/pace.h"
#include "driver/ship/stream.h"

#define BLOCK (1U << 17U)
#define CHECK_MS 100U
#define FILES_MAX (1U << 20U)
#define MEMORY_MIN (UINT64_C(96) << 20U) /* the program's default */
#define MEMORY_MAX (UINT64_C(8) << 30U)
#define MEMORY_FACTOR 16U /* the parsed records and their pages are larger than the redo log */
#define SPOOL_FACTOR 3U   /* a chunk of redo log waits behind a chunk of a table, or rarely two */
#define RESERVE_MAX (UINT64_C(1) << 30U)

void hf_backup_raise_file_limit(void)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) < 0 || files.rlim_cur >= FILES_MAX)
        return;
    files.rlim_cur = MIN(files.rlim_max, FILES_MAX);
    (void)setrlimit(RLIMIT_NOFILE, &files);
}

static uint64_t available_memory(void)
{
    static const char key[] = "MemAvailable:";
    char text[8192] = "";
    (void)hf_file_text("/proc/meminfo", text, sizeof(text));
    const char *line = strstr(text, key);
    return line ? strtoull(line + strlen(key), NULL, 10) * 1024 : 0;
}

/* Other servers may run on this node, so most of the available memory stays free. */
struct hf_ship_path hf_backup_memory_option(const char *user, const char *directory)
{
    struct stat redo = {0};
    (void)hf_theirs_stat(user, hf_ship_path("%s/ib_logfile0", directory).text, &redo);
    uint64_t spare = available_memory() / 4;
    uint64_t useful = MIN((uint64_t)redo.st_size * MEMORY_FACTOR, MEMORY_MAX);
    uint64_t bytes = MIN(useful, spare);
    return hf_ship_path("--use-memory=%" PRIu64 "M", MAX(bytes, MEMORY_MIN) >> 20U);
}

struct relay {
    const char *user, *directory;
    int from, to;      /* from is -1 at its end */
    char block[BLOCK]; /* the oldest bytes that the reader lacks */
    size_t sent, length;
    int spool; /* has the later ones from head to tail; -1 until it is needed */
    off_t head, tail;
    struct hf_mariadb server;
    uint64_t check_ms, lsn;
    uint64_t owed;  /* bytes to read although the reader is not ready */
    uint64_t space; /* bytes that the spool may still take */
    bool blocks;    /* a session waits for the backup lock */
};

static void check_server(struct relay *relay)
{
    static const char query[] =
        "SELECT CONCAT_WS(' ', variable_value, EXISTS (SELECT 1 FROM "
        "information_schema.processlist "
        "WHERE state = 'Waiting for backup lock' AND info NOT LIKE 'BACKUP STAGE%')) FROM "
        "information_schema.global_status WHERE variable_name = 'INNODB_LSN_CURRENT'";
    struct hf_mariadb *server = &relay->server;
    uint64_t facts[2];
    uint64_t until_ms = hf_monotonic_ms() + CHECK_MS;
    if ((server->state < HF_MARIADB_IDLE &&
         hf_mariadb_open_at(server, relay->directory, until_ms) != HF_ANSWER_YES) ||
        hf_mariadb_ask(server, query, until_ms) != HF_ANSWER_YES ||
        !hf_pace_numbers(server->value, facts, 2))
        return;
    if (relay->lsn && facts[0] > relay->lsn)
        relay->owed += SPOOL_FACTOR * (facts[0] - relay->lsn);
    relay->lsn = facts[0];
    relay->blocks = facts[1];
}

/* A member purges binary logs when less than a tenth of its disk is free. */
static void check_space(struct relay *relay)
{
    struct hf_file_room room = {0};
    (void)hf_theirs_room(relay->user, HF_BACKUP_SPOOL, &room);
    uint64_t reserve = relay->blocks ? MIN(room.size / 50, RESERVE_MAX) : room.size / 8;
    relay->space = room.free > reserve ? room.free - reserve : 0;
}

static int spool(struct relay *relay, const char *bytes, size_t length)
{
    if (relay->space < length)
        return -ENOSPC;
    if (relay->spool < 0)
        relay->spool = hf_theirs_open(relay->user, HF_BACKUP_SPOOL, O_TMPFILE | O_RDWR, 0600);
    relay->space -= length;
    relay->tail += (off_t)length;
    return relay->spool < 0 ? -errno : hf_stream_write_fd(&relay->spool, bytes, length);
}

static int take(struct relay *relay)
{
    static char later[BLOCK];
    ssize_t n = read(relay->from, relay->length ? later : relay->block, BLOCK);
    if (n <= 0) {
        relay->from = -1;
        return n < 0 ? -errno : 0;
    }
    relay->owed -= MIN(relay->owed, (uint64_t)n);
    if (relay->length)
        return spool(relay, later, (size_t)n);
    relay->length = (size_t)n;
    return 0;
}

static int give(struct relay *relay)
{
    ssize_t n = write(relay->to, relay->block + relay->sent, relay->length - relay->sent);
    if (n < 0)
        return errno == EAGAIN ? 0 : -errno;
    relay->sent += (size_t)n;
    if (relay->sent < relay->length)
        return 0;
    relay->sent = relay->length = 0;
    if (relay->head == relay->tail)
        return 0;
    n = pread(relay->spool, relay->block, BLOCK, relay->head);
    if (n <= 0)
        return -EIO;
    off_t start = relay->head - relay->head % BLOCK;
    relay->length = (size_t)n;
    relay->head += n;
    (void)fallocate(relay->spool, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, start,
                    relay->head - start);
    return 0;
}

static int step(struct relay *relay)
{
    if (relay->from >= 0 && !hf_left_ms(relay->check_ms)) {
        check_server(relay);
        check_space(relay);
        relay->check_ms = hf_monotonic_ms() + CHECK_MS;
    }
    bool reads = !relay->length || relay->blocks || (relay->owed >= BLOCK && relay->space >= BLOCK);
    struct pollfd fds[] = {{.fd = relay->length ? relay->to : -1, .events = POLLOUT},
                           {.fd = reads ? relay->from : -1, .events = POLLIN}};
    if (poll(fds, 2, CHECK_MS) < 0)
        return errno == EINTR ? 0 : -errno;
    int r = fds[0].revents ? give(relay) : 0;
    return r == 0 && fds[1].revents ? take(relay) : r;
}

int hf_backup_relay(const char *user, const char *directory, int from, int to)
{
    struct relay relay = {
        .user = user, .directory = directory, .from = from, .to = to, .spool = -1};
    int r = fcntl(to, F_SETFL, O_NONBLOCK) < 0 ? -errno : 0;
    while (r == 0 && (relay.from >= 0 || relay.length))
        r = step(&relay);
    hf_mariadb_close(&relay.server);
    hf_ship_close(&relay.spool);
    return r;
}
