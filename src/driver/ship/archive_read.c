/* archive_read.c - reads files from the repository, and checks them while it decodes them. */
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/ship/archive.h"
#include "driver/ship/stream.h"

#define PREFETCH_FILES 64U

/* ---- Streams ---- */

struct source {
    const struct hf_ship *ship;
    const json_t *parts;
    size_t index;
    struct hf_transfer_file file, next;
    struct hf_ship_hash *hash;
    uint64_t bytes;
    int failure;
};

/* Returns -EBADMSG unless the part was read as it was written. */
static int finish_part(struct source *source)
{
    const json_t *part = json_array_get(source->parts, source->index);
    const char *expected = hf_json_text(part, "sha256");
    int r = hf_repo_close(&source->file, true);
    struct hf_ship_digest digest = hf_ship_hash_end(source->hash);
    source->hash = NULL;
    if (r < 0)
        return r;
    if (!source->bytes && hf_ship_is_remote(source->file.path.text))
        return -ENOENT;
    if (source->bytes != hf_json_uint(part, "bytes") ||
        strncmp(digest.hex, expected, strlen(expected)) != 0)
        return -EBADMSG;
    source->index++;
    return 0;
}

/* The download of the next part starts early, so that the stream does not pause between parts. */
static int begin_part(struct source *source)
{
    const char *path = hf_json_text(json_array_get(source->parts, source->index), "path");
    const char *next = hf_json_text(json_array_get(source->parts, source->index + 1), "path");
    source->bytes = 0;
    source->hash = hf_ship_hash_new();
    source->file = source->next;
    source->next = (struct hf_transfer_file){.fd = -1};
    int r = source->file.fd < 0 ? hf_repo_open(source->ship->user, path, &source->file) : 0;
    if (r == 0 && hf_ship_is_remote(next))
        (void)hf_repo_open(NULL, next, &source->next);
    return r;
}

static ssize_t read_parts(void *user, void *data, size_t size)
{
    struct source *source = user;
    while (!source->failure && source->index < json_array_size(source->parts)) {
        if (source->file.fd < 0) {
            source->failure = begin_part(source);
            continue;
        }
        ssize_t n = hf_repo_receive(&source->file, data, size);
        if (n > 0) {
            hf_ship_hash_add(source->hash, data, (size_t)n);
            source->bytes += (uint64_t)n;
            return n;
        }
        source->failure = n < 0 ? (int)n : finish_part(source);
    }
    return source->failure;
}

/* Most of an idle server's WAL segment is zeros, which become holes in a file. */
static int write_sparse(void *user, const void *data, size_t size)
{
    const char *bytes = data;
    if (size > 1 && !bytes[0] && memcmp(bytes, bytes + 1, size - 1) == 0 &&
        lseek(*(const int *)user, (off_t)size, SEEK_CUR) >= 0)
        return 0;
    return hf_stream_write_fd(user, data, size);
}

int hf_archive_decode(struct hf_ship *ship, const json_t *parts, const char *key, int fd,
                      struct hf_ship_path *ret_part)
{
    struct source source = {.ship = ship, .parts = parts, .file.fd = -1, .next.fd = -1};
    const struct hf_stream stream = {read_parts, &source, write_sparse, &fd, true, key[0] != '\0'};
    struct hf_error cause;
    *ret_part = hf_ship_path("%s", hf_json_text(json_array_get(parts, 0), "path"));
    if (hf_access_check_key(key, &cause) < 0) {
        (void)hf_ship_fail(ship, "%s %s", ret_part->text, cause.text);
        return -ENOKEY;
    }
    sighandler_t before = signal(SIGPIPE, SIG_IGN);
    int r = hf_stream_decode(&stream, &cause);
    (void)signal(SIGPIPE, before);
    (void)hf_repo_close(&source.file, false);
    (void)hf_repo_close(&source.next, false);
    (void)hf_ship_hash_end(source.hash);
    off_t end = r == 0 ? lseek(fd, 0, SEEK_CUR) : -1;
    if (end >= 0 && ftruncate(fd, end) < 0)
        r = -errno;
    if (source.file.path.text[0])
        *ret_part = source.file.path;
    ship->saw_damage |= r == -EBADMSG;
    if (r == -EBADMSG)
        (void)hf_ship_fail(ship, "%s is damaged: it does not match its checksum", ret_part->text);
    else if (r < 0)
        (void)hf_ship_fail(ship, "cannot %s %s: %s", source.failure ? "read" : "unpack",
                           ret_part->text, r == -ENOKEY ? cause.text : hf_repo_strerror(-r));
    return r;
}

/* ---- Archived files ---- */

static int decode_file(struct hf_ship *ship, const char *directory, const struct hf_stored *stored,
                       int fd)
{
    struct hf_ship_path failed;
    struct hf_ship_path path = hf_ship_path("%s/%s/%s", ship->home, directory, stored->file);
    json_auto_t *parts = json_pack("[{s:s, s:I, s:s}]", "path", path.text, "bytes",
                                   (json_int_t)stored->bytes, "sha256", stored->checksum);
    if (stored->trust == HF_TRUST_OLDER)
        hf_auth_warn(ship, path.text);
    return parts ? hf_archive_decode(ship, parts, stored->key, fd, &failed) : -ENOMEM;
}

/* Plain files exist only in directories. */
static int open_plain(struct hf_ship *ship, const char *directory, const char *name)
{
    struct stat found;
    struct hf_ship_path path = hf_ship_path("%s/%s/%s", ship->home, directory, name);
    int fd = -1;
    if (!hf_ship_is_remote(path.text))
        fd = hf_theirs_open(ship->user, path.text, O_RDONLY, 0);
    else if (hf_repo_stat(NULL, path.text, &found) == 0)
        errno = ENOENT;
    int r = fd < 0 ? -errno : fd;
    int trust = r < 0 ? r : hf_archive_trust(ship, path.text);
    if (trust == HF_TRUST_OLDER)
        hf_auth_warn(ship, path.text);
    if (trust >= HF_TRUST_OLDER)
        return fd;
    hf_ship_close(&fd);
    if (trust < 0)
        (void)hf_ship_fail(ship, "cannot read %s: %s", path.text, hf_repo_strerror(-trust));
    else
        (void)hf_ship_fail(ship, "%s " HF_AUTH_REFUSED, path.text);
    return trust < 0 ? trust : -ENOENT;
}

static int copy_plain(struct hf_ship *ship, const char *directory, const char *name, int fd)
{
    int from = open_plain(ship, directory, name);
    if (from < 0)
        return from;
    const struct hf_stream stream = {hf_stream_read_fd, &from, write_sparse, &fd, false, false};
    int r = hf_stream_decode(&stream, &ship->error);
    if (r == 0 && ftruncate(fd, lseek(fd, 0, SEEK_CUR)) < 0)
        r = -errno;
    hf_ship_close(&from);
    return r < 0 ? hf_ship_fail(ship, "cannot copy %s/%s/%s: %s", ship->home, directory, name,
                                strerror(-r))
                 : 0;
}

int hf_archive_get(struct hf_ship *ship, const char *directory, const char *name, const char *path)
{
    struct hf_stored stored;
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return hf_ship_fail(ship, "cannot create %s: %s", path, strerror(errno));
    int r = hf_archive_find(ship, directory, name, &stored)
                ? decode_file(ship, directory, &stored, fd)
                : copy_plain(ship, directory, name, fd);
    hf_ship_close(&fd);
    if (r < 0)
        (void)unlink(path);
    return r;
}

/* A scan returns to the previous file for a record that spans two. */
int hf_archive_open(struct hf_ship *ship, const char *directory, const char *name)
{
    static struct {
        struct hf_stored stored;
        int fd;
    } recent[2] = {{.fd = -1}, {.fd = -1}};
    struct hf_stored stored;
    if (!hf_archive_find(ship, directory, name, &stored))
        return open_plain(ship, directory, name);
    size_t slot = strcmp(recent[1].stored.file, stored.file) == 0;
    if (strcmp(recent[slot].stored.file, stored.file) != 0) {
        int fd = open(HF_REPO_TEMPORARY, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
        fd = fd < 0 ? memfd_create("log", MFD_CLOEXEC) : fd;
        int r = fd < 0 ? hf_ship_fail(ship, "cannot create a file in " HF_REPO_TEMPORARY)
                       : decode_file(ship, directory, &stored, fd);
        if (r < 0) {
            hf_ship_close(&fd);
            return r;
        }
        hf_ship_close(&recent[1].fd);
        recent[1] = recent[0];
        recent[0].stored = stored;
        recent[0].fd = fd;
    }
    int fd = fcntl(recent[slot].fd, F_DUPFD_CLOEXEC, 0);
    return fd < 0 ? hf_ship_fail(ship, "cannot open %s: %s", name, strerror(errno)) : fd;
}

void hf_archive_prefetch(const struct hf_ship *ship, const json_t *names, size_t first)
{
    struct hf_ship_path directory = hf_ship_path("%s/" HF_ARCHIVE_LOG, ship->home);
    json_auto_t *files = json_array();
    uint64_t bytes = 0;
    if (!hf_ship_is_remote(ship->home))
        return;
    for (size_t n = first; n < json_array_size(names) && n < first + PREFETCH_FILES; n++) {
        struct hf_stored stored;
        if (!hf_archive_find(ship, HF_ARCHIVE_LOG, json_string_value(json_array_get(names, n)),
                             &stored))
            break;
        bytes += stored.bytes;
        if (bytes > HF_ARCHIVE_BATCH_BYTES ||
            hf_repo_is_prefetched(hf_ship_path("%s/%s", directory.text, stored.file).text))
            break;
        hf_ship_add(files, "%s", stored.file);
    }
    if (json_array_size(files) > 1)
        hf_repo_prefetch(directory.text, files);
}
