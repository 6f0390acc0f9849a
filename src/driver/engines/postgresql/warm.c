/*
 * warm.c - what of a server's tables the kernel has in memory is noted on its disk, and read again
 * after the next start, wherever that is.
 *
 * PostgreSQL reads through the kernel's cache, so this needs nothing inside the server. Happy path:
 * mincore(2) tells of each file; the list has a line "path digits" for each that has something, a
 * bit for each piece, in hexadecimal. After a start these pieces are read, one after the other, so
 * that the server's own requests wait behind one at most; and no more than half of the memory that
 * is free. All is done as the engine's user.
 * Failure modes: no list, a torn line, a file that has gone or shrunk: that much is not read. A
 * list that cannot be written -> HF_DRV_FAILED, and the last one stays.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/durable_file.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/postgresql.h"

#define LIST "holdfast.warm"
#define PIECE ((size_t)256 << 10)
#define ASKED ((size_t)128 << 10) /* the kernel may take no more at once */
#define PIECES_A_DIGIT 4u
#define PAGE_LEAST 4096u
#define WINDOW (PIECE * 256u) /* of a file, looked at in one go */
#define DEPTH_MOST 4u         /* pg_tblspc/TABLESPACE/VERSION/DATABASE */
#define FULL_SPEED_MS 1000u
#define BURST_MS 10u
#define PAUSE_TIMES 7u

static const char digits[] = "0123456789abcdef";

struct warm {
    const struct hf_driver_engine *engine;
    pid_t worker;
    uint64_t until_ms;
    uint64_t burst_ms; /* start of the current burst of reads */
    uint64_t bytes, most;
    int list, write_error;
};

/* A worker runs before all others, and is used again. */
static void step_back(const struct warm *warm)
{
    if (getpid() != warm->worker)
        hf_process_be_ordinary(0);
}

static int open_file(const struct warm *warm, const char *path, struct stat *ret)
{
    int fd = hf_theirs_open(warm->engine->user, path, O_RDONLY, 0);
    if (fd < 0 || fstat(fd, ret) == 0)
        return fd;
    (void)close(fd);
    return -1;
}

/* ---- Noting ---- */

/* A piece counts when a quarter of it is there. */
static void note_window(struct warm *warm, const unsigned char *there, size_t length,
                        struct hf_strbuf *line)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE);
    for (size_t at = 0; at < length;) {
        unsigned digit = 0;
        for (unsigned bit = 0; bit < PIECES_A_DIGIT && at < length; bit++, at += PIECE) {
            size_t size = length - at < PIECE ? length - at : PIECE, found = 0;
            for (size_t p = at / page; p * page < at + size; p++)
                found += there[p] & 1u ? page : 0;
            if (found * 4 < size)
                continue;
            digit |= 1u << bit;
            warm->bytes += size;
        }
        hf_strbuf_add_bytes(line, &digits[digit], 1);
    }
}

static void note_file(struct warm *warm, int fd, size_t size, const char *name)
{
    static unsigned char there[WINDOW / PAGE_LEAST];
    struct hf_strbuf HF_STRBUF_CLEANUP line;
    uint64_t before = warm->bytes;
    hf_strbuf_init(&line);
    for (size_t at = 0; at < size; at += WINDOW) {
        size_t length = size - at < WINDOW ? size - at : WINDOW;
        void *mapped = mmap(NULL, length, PROT_READ, MAP_SHARED, fd, (off_t)at);
        if (mapped == MAP_FAILED)
            break;
        int r = mincore(mapped, length, there);
        (void)munmap(mapped, length);
        if (r < 0)
            break;
        note_window(warm, there, length, &line);
    }
    if (warm->bytes > before && hf_strbuf_ok(&line) &&
        dprintf(warm->list, "%s %s\n", name, line.data) < 0)
        warm->write_error = -errno;
}

/* Tables, and the folders that lead to them, have names that begin with a number, or PG_. */
static bool is_of_tables(const char *name)
{
    return (strchr("123456789", name[0]) || strncmp(name, "PG_", 3) == 0) && !strpbrk(name, " \n");
}

/* name: below the data directory. */
static void note(struct warm *warm, const char *name, unsigned depth)
{
    char path[PATH_MAX];
    struct stat found;
    const struct dirent *entry;
    if (snprintf(path, sizeof(path), "%s/%s", warm->engine->data, name) >= (int)sizeof(path))
        return;
    int fd = open_file(warm, path, &found);
    if (fd < 0)
        return;
    if (S_ISREG(found.st_mode))
        note_file(warm, fd, (size_t)found.st_size, name);
    DIR *folder = S_ISDIR(found.st_mode) && depth < DEPTH_MOST ? fdopendir(fd) : NULL;
    while (folder && hf_monotonic_ms() < warm->until_ms && (entry = readdir(folder)) != NULL) {
        if (is_of_tables(entry->d_name) &&
            snprintf(path, sizeof(path), "%s/%s", name, entry->d_name) < (int)sizeof(path))
            note(warm, path, depth + 1);
    }
    (void)(folder ? closedir(folder) : close(fd));
}

static int fill_list(int fd, void *argument)
{
    struct warm *warm = argument;
    warm->list = fd;
    note(warm, "global", 0);
    note(warm, "base", 0);
    note(warm, "pg_tblspc", 0);
    return warm->write_error;
}

static int write_list(void *argument)
{
    struct warm *warm = argument;
    char path[HF_DRIVER_PATH_MAX + 32];
    const struct stat like = {.st_mode = 0640, .st_uid = (uid_t)-1, .st_gid = (gid_t)-1};
    const struct hf_durable_file file = {
        .fill = fill_list, .user = warm, .like = &like, .sync = HF_FSYNC_CONTENTS};
    step_back(warm);
    (void)snprintf(path, sizeof(path), "%s/" LIST, warm->engine->data);
    errno = -hf_durable_file_write_at(AT_FDCWD, path, &file);
    return errno ? -1 : 0;
}

void hf_postgresql_remember(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    struct warm warm = {.engine = &request->engine,
                        .worker = getpid(),
                        .until_ms = hf_driver_eighths(request, hf_monotonic_ms(), 7)};
    memset(reply, 0, sizeof(*reply));
    if (hf_theirs_do(request->engine.user, write_list, &warm) < 0)
        hf_reply_fail(reply, HF_DRV_FAILED, errno, "%s/" LIST ": %s", request->engine.data,
                      strerror(errno));
    else
        reply->warm.bytes = warm.bytes;
}

/* ---- Reading ---- */

static bool goes_on(const struct warm *warm)
{
    return warm->bytes < warm->most && hf_monotonic_ms() < warm->until_ms;
}

/* Reading a large database at full speed would slow down its clients for a long time. */
static void yield_to_clients(struct warm *warm)
{
    uint64_t now_ms = hf_monotonic_ms();
    if (now_ms < warm->burst_ms + BURST_MS)
        return;
    (void)poll(NULL, 0, hf_left_ms(now_ms + PAUSE_TIMES * (now_ms - warm->burst_ms)));
    warm->burst_ms = hf_monotonic_ms();
}

/* Its last byte is waited for. */
static bool read_piece(struct warm *warm, int fd, size_t at, size_t file_size)
{
    size_t size = file_size - at < PIECE ? file_size - at : PIECE;
    char last;
    for (size_t part = 0; part < size; part += ASKED)
        (void)posix_fadvise(fd, (off_t)(at + part), (off_t)ASKED, POSIX_FADV_WILLNEED);
    if (pread(fd, &last, 1, (off_t)(at + size - 1)) != 1)
        return false;
    warm->bytes += size;
    yield_to_clients(warm);
    return true;
}

static void read_line(struct warm *warm, char *line)
{
    char path[PATH_MAX];
    struct stat found;
    const char *name = strsep(&line, " ");
    if (!line ||
        snprintf(path, sizeof(path), "%s/%s", warm->engine->data, name) >= (int)sizeof(path))
        return;
    int fd = open_file(warm, path, &found);
    if (fd < 0)
        return;
    size_t size = S_ISREG(found.st_mode) ? (size_t)found.st_size : 0;
    size_t pieces = strspn(line, digits) * PIECES_A_DIGIT;
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
    for (size_t p = 0; p < pieces && p * PIECE < size && goes_on(warm); p++) {
        size_t digit = (size_t)(strchr(digits, line[p / PIECES_A_DIGIT]) - digits);
        if (digit >> p % PIECES_A_DIGIT & 1 && !read_piece(warm, fd, p * PIECE, size))
            break;
    }
    (void)close(fd);
}

static int read_list(void *argument)
{
    static char line[1 << 16]; /* is enough for a file of 64 GiB; they have 1 */
    struct warm *warm = argument;
    struct stat found;
    step_back(warm);
    (void)snprintf(line, sizeof(line), "%s/" LIST, warm->engine->data);
    int fd = open_file(warm, line, &found);
    if (fd < 0)
        return 0;
    FILE *list = S_ISREG(found.st_mode) ? fdopen(fd, "r") : NULL;
    while (list && goes_on(warm) && fgets(line, sizeof(line), list))
        read_line(warm, line);
    (void)(list ? fclose(list) : close(fd));
    return 0;
}

void hf_postgresql_warm(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    struct sysinfo memory = {0};
    (void)sysinfo(&memory);
    struct warm warm = {.engine = &request->engine,
                        .worker = getpid(),
                        .until_ms = hf_driver_eighths(request, hf_monotonic_ms(), 7),
                        .burst_ms = hf_monotonic_ms() + FULL_SPEED_MS,
                        .most = (uint64_t)memory.freeram * memory.mem_unit / 2};
    memset(reply, 0, sizeof(*reply));
    (void)hf_theirs_do(request->engine.user, read_list, &warm);
    reply->warm.bytes = warm.bytes;
}
