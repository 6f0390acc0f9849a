/* repository.c - each operation on the repository, for a directory and through rclone. */
#include "driver/ship/repository.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/durable_file.h"
#include "base/theirs.h"
#include "driver/ship/archive.h"
#include "driver/ship/listing.h"
#include "driver/ship/rclone.h"
#include "driver/ship/stream.h"

#define SECTOR 512
#define BLOCK 65536

static struct {
    struct hf_ship_path local, directory;
    pid_t owner;
} prefetched;

const char *hf_repo_strerror(int error)
{
    return error == EREMOTEIO && hf_rclone_error()[0] ? hf_rclone_error() : strerror(error);
}

int hf_repo_as(const char *user, const char *path, int (*work)(void *argument), void *argument)
{
    return hf_ship_is_remote(path) ? work(argument) : hf_theirs_do(user, work, argument);
}

/* ---- Listings ---- */

/* The rest of the path if it is below the directory, or NULL. */
static const char *below(const char *path, const char *directory)
{
    size_t length = strlen(directory);
    return strncmp(path, directory, length) == 0 && path[length] == '/' ? path + length + 1 : NULL;
}

/* Sets errno, to 0 after a success. */
static struct hf_listing files_below(const char *directory)
{
    struct hf_listing listing;
    int r = hf_listing_prefix(NULL, hf_ship_path("%s/", directory).text, &listing);
    errno = -r;
    return listing;
}

json_t *hf_repo_names(const char *user, const char *directory)
{
    if (!hf_ship_is_remote(directory))
        return hf_ship_names(user, directory);
    struct hf_listing listing = files_below(directory);
    json_auto_t *set = errno ? NULL : json_object();
    for (size_t n = 0; n < listing.count; n++) {
        const char *name = listing.files[n].path + strlen(directory) + 1;
        if (name[0] != '.')
            (void)json_object_set(set, hf_ship_path("%.*s", (int)strcspn(name, "/"), name).text,
                                  json_true());
    }
    return set ? hf_ship_sorted_keys(set) : NULL;
}

int hf_repo_stat(const char *user, const char *path, struct stat *ret)
{
    struct hf_listing listing;
    if (!hf_ship_is_remote(path))
        return user ? hf_theirs_stat(user, path, ret) : stat(path, ret);
    int r = hf_listing_prefix(NULL, path, &listing);
    if (!listing.count || strcmp(listing.files[0].path, path) != 0) {
        errno = r < 0 ? -r : ENOENT;
        return -1;
    }
    *ret = (struct stat){.st_size = (off_t)listing.files[0].bytes};
    ret->st_blocks = ret->st_size / SECTOR + (ret->st_size % SECTOR != 0);
    ret->st_ctime = ret->st_mtime = (time_t)listing.files[0].changed_s;
    return 0;
}

uint64_t hf_repo_size(const char *directory)
{
    if (!hf_ship_is_remote(directory))
        return hf_ship_size(directory);
    struct hf_listing listing = files_below(directory);
    uint64_t bytes = 0;
    for (size_t n = 0; n < listing.count; n++)
        bytes += (uint64_t)listing.files[n].bytes;
    return bytes;
}

time_t hf_repo_latest_change(const char *home)
{
    struct hf_listing listing = files_below(home);
    int64_t latest_s = 0;
    for (size_t n = 0; n < listing.count; n++)
        latest_s = listing.files[n].changed_s > latest_s ? listing.files[n].changed_s : latest_s;
    return (time_t)latest_s;
}

/* ---- Transfers ---- */

void hf_repo_drop_prefetched(void)
{
    if (prefetched.owner == getpid())
        (void)hf_ship_remove(prefetched.local.text);
}

/* A file that this misses is downloaded on its own, which also reports the error. With fewer
 * checkers than files, rclone 1.60 hangs for ever once each checker has had an error. */
void hf_repo_prefetch(const char *directory, const json_t *names)
{
    if (!prefetched.owner)
        (void)atexit(hf_repo_drop_prefetched);
    prefetched.owner = getpid();
    prefetched.directory = hf_ship_path("%s", directory);
    prefetched.local = hf_scratch_directory("download");
    bool waited = hf_repo_wait_for_store(false);
    if (prefetched.local.text[0] &&
        hf_rclone_run(HF_ARGV("copy", "--files-from-raw=-", "--no-traverse", "--transfers=16",
                              hf_ship_path("--checkers=%zu", json_array_size(names)).text,
                              hf_rclone_directory(directory).text, prefetched.local.text),
                      names, NULL) < 0)
        hf_repo_drop_prefetched();
    (void)hf_repo_wait_for_store(waited);
}

static struct hf_ship_path prefetched_path(const char *path)
{
    const char *name = prefetched.local.text[0] ? below(path, prefetched.directory.text) : NULL;
    return name ? hf_ship_path("%s/%s", prefetched.local.text, name) : (struct hf_ship_path){""};
}

bool hf_repo_is_prefetched(const char *path)
{
    return access(prefetched_path(path).text, R_OK) == 0;
}

/* Given the file's own path, rclone would list its directory, and would take a failed request for
 * an empty directory. */
static int start_download(struct hf_transfer_file *file, int out)
{
    const char *name = basename(file->path.text);
    struct hf_ship_path directory =
        hf_ship_path("%.*s", (int)(name - file->path.text), file->path.text);
    struct hf_ship_path offset = hf_ship_path("--offset=%llu", (unsigned long long)file->received);
    int in = hf_access_descriptor(name, strlen(name));
    int r = in < 0 ? -errno
                   : hf_rclone_start(HF_ARGV("cat", "--files-from-raw=-", "--no-traverse",
                                             offset.text, hf_rclone_path(directory.text).text),
                                     in, out, file);
    hf_ship_close(&in);
    return r;
}

static int start_transfer(struct hf_transfer_file *file)
{
    int ends[2];
    int r = hf_stream_pipe(ends);
    if (r < 0)
        return r;
    r = file->writes ? hf_rclone_start(HF_ARGV("rcat", hf_rclone_path(file->path.text).text),
                                       ends[0], 0, file)
                     : start_download(file, ends[1]);
    file->fd = ends[file->writes];
    hf_ship_close(&ends[!file->writes]);
    if (r < 0)
        hf_ship_close(&file->fd);
    return r;
}

int hf_repo_open(const char *user, const char *path, struct hf_transfer_file *ret)
{
    *ret = (struct hf_transfer_file){.fd = -1, .path = hf_ship_path("%s", path)};
    if (hf_ship_is_remote(path)) {
        ret->fd = open(prefetched_path(path).text, O_RDONLY | O_CLOEXEC);
        return ret->fd >= 0 ? 0 : start_transfer(ret);
    }
    ret->fd = user ? hf_theirs_open(user, path, O_RDONLY, 0) : open(path, O_RDONLY | O_CLOEXEC);
    return ret->fd < 0 ? -errno : 0;
}

int hf_repo_create(const char *path, struct hf_transfer_file *ret)
{
    *ret = (struct hf_transfer_file){.fd = -1, .writes = true, .path = hf_ship_path("%s", path)};
    if (hf_ship_is_remote(path))
        return start_transfer(ret);
    ret->fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return ret->fd < 0 ? -errno : 0;
}

/* rclone would take the end of its input for the end of the file, so it is killed first. */
int hf_repo_close(struct hf_transfer_file *file, bool complete)
{
    if (file->fd < 0 && !file->child.pid)
        return 0;
    if (!file->child.pid) {
        int r = complete && file->writes && fsync(file->fd) < 0 ? -errno : 0;
        (void)posix_fadvise(file->fd, 0, 0, POSIX_FADV_DONTNEED);
        hf_ship_close(&file->fd);
        return r;
    }
    if (!complete)
        hf_child_kill(&file->child);
    hf_ship_close(&file->fd);
    return hf_rclone_wait(file, !complete);
}

ssize_t hf_repo_receive(struct hf_transfer_file *file, void *data, size_t size)
{
    for (struct hf_advance advance = {0};;) {
        ssize_t n = hf_stream_read_fd(&file->fd, data, size);
        file->received += n > 0 ? (uint64_t)n : 0;
        if (n != 0 || !file->child.pid)
            return n;
        int r = hf_repo_close(file, true);
        if (!hf_rclone_retry(r, &advance, file->received))
            return r;
        r = start_transfer(file);
        if (r < 0)
            return r;
    }
}

json_t *hf_repo_checksum(const char *path)
{
    static char block[BLOCK];
    struct hf_transfer_file file;
    if (!hf_ship_is_remote(path))
        return hf_ship_checksum(path);
    struct hf_ship_hash *hash = hf_ship_hash_new();
    int r = hf_repo_open(NULL, path, &file);
    ssize_t n = r < 0 ? r : hf_repo_receive(&file, block, sizeof(block));
    for (; n > 0; n = hf_repo_receive(&file, block, sizeof(block)))
        hf_ship_hash_add(hash, block, (size_t)n);
    (void)hf_repo_close(&file, false);
    struct hf_ship_digest digest = hf_ship_hash_end(hash);
    /* For a missing S3 object, rclone prints nothing and succeeds. */
    errno = n < 0 ? (int)-n : ENOENT;
    return n == 0 && file.received
               ? json_pack("{s:I, s:s}", "bytes", (json_int_t)file.received, "sha256", digest.hex)
               : NULL;
}

int hf_repo_upload(const char *local, const char *directory, const json_t *names)
{
    int r = hf_rclone_run(HF_ARGV("copy", "--files-from-raw=-", "--no-traverse", "--no-check-dest",
                                  "--order-by=name", "--transfers=16", local,
                                  hf_rclone_directory(directory).text),
                          names, NULL);
    for (size_t n = 0; r == 0 && n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        struct stat found;
        r = stat(hf_ship_path("%s/%s", local, name).text, &found) < 0 ? -errno : 0;
        if (r == 0)
            hf_listing_record(hf_ship_path("%s/%s", directory, name).text, found.st_size);
    }
    return r;
}

/* ---- Documents ---- */

/* Through a listing, because rclone takes a failed request for an object as "not found". */
json_t *hf_repo_fetch(const char *user, const char *path)
{
    if (!hf_ship_is_remote(path))
        return hf_ship_read(user, path);
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    const char *name = strrchr(path, '/');
    struct hf_ship_path directory = hf_ship_path("%.*s", (int)(name - path), path);
    int r = hf_rclone_run(HF_ARGV("cat", "--max-depth=1", hf_ship_path("--include=%s", name).text,
                                  hf_rclone_directory(directory.text).text),
                          NULL, &out);
    json_auto_t *json = r == 0 && out.length ? json_loads(out.data, 0, NULL) : NULL;
    if (json_is_object(json))
        return json_incref(json);
    errno = out.length ? EBADMSG : ENOENT;
    errno = r < 0 ? -r : errno;
    return NULL;
}

json_t *hf_repo_read(const char *user, const char *path)
{
    if (!hf_ship_is_remote(path) || strcmp(hf_listing_root(path).text, path) == 0)
        return hf_repo_fetch(user, path);
    const json_t *documents = hf_documents_of(path);
    const json_t *json = json_object_get(documents, path);
    if (json_is_object(json))
        return json_deep_copy(json);
    if (documents)
        errno = json ? EBADMSG : ENOENT;
    return NULL;
}

static int write_remote(const json_t *json, const char *directory, const char *name)
{
    struct hf_ship_path local = hf_scratch_directory("document");
    json_auto_t *names = json_pack("[s]", name);
    int r = local.text[0] ? hf_ship_write(json, local.text, name, true, NULL) : -errno;
    if (r == 0)
        r = hf_repo_upload(local.text, directory, names);
    struct hf_ship_path path = hf_ship_path("%s/%s", directory, name);
    if (r == 0)
        hf_documents_record(path.text, json);
    (void)hf_ship_remove(local.text);
    return r;
}

int hf_repo_write(const json_t *json, const char *directory, const char *name, bool replace,
                  struct hf_error *error)
{
    if (!hf_ship_is_remote(directory))
        return hf_ship_write(json, directory, name, replace, error);
    struct stat found;
    int r = 0;
    if (!replace && hf_repo_stat(NULL, hf_ship_path("%s/%s", directory, name).text, &found) == 0)
        r = -EEXIST;
    else if (!replace && errno != ENOENT)
        r = -errno;
    if (r == 0)
        r = write_remote(json, directory, name);
    if (r < 0)
        hf_error_set(error, "cannot write %s/%s: %s", directory, name, hf_repo_strerror(-r));
    return r;
}

/* ---- Removing and renaming ---- */

static void record_removal(const char *path)
{
    hf_documents_record(path, NULL);
    hf_listing_record(path, -1);
}

int hf_repo_remove(const char *directory, const json_t *names)
{
    bool remote = hf_ship_is_remote(directory);
    int r = remote && json_array_size(names)
                ? hf_rclone_run(HF_ARGV("delete", "--files-from-raw=-", "--max-depth=1",
                                        hf_rclone_path(directory).text),
                                names, NULL)
                : 0;
    r = r == -ENOENT ? 0 : r;
    for (size_t n = 0; r == 0 && n < json_array_size(names); n++) {
        struct hf_ship_path path =
            hf_ship_path("%s/%s", directory, json_string_value(json_array_get(names, n)));
        if (remote)
            record_removal(path.text);
        else if (unlink(path.text) < 0 && errno != ENOENT)
            r = -errno;
    }
    if (json_array_size(names) > HF_ARCHIVE_BATCH) /* readers go through all recorded changes */
        hf_repo_save_listing(directory);
    return r;
}

int hf_repo_unlink(const char *path)
{
    const char *name = strrchr(path, '/');
    json_auto_t *names = json_pack("[s]", name ? name + 1 : "");
    return name ? hf_repo_remove(hf_ship_path("%.*s", (int)(name - path), path).text, names)
                : -EINVAL;
}

int hf_repo_remove_tree(const char *directory)
{
    if (!hf_ship_is_remote(directory))
        return hf_ship_remove(directory);
    int r =
        hf_rclone_run(HF_ARGV("delete", "--rmdirs", hf_rclone_path(directory).text), NULL, NULL);
    struct hf_listing listing = r == 0 ? files_below(directory) : (struct hf_listing){0};
    json_auto_t *paths = json_array();
    for (size_t n = 0; n < listing.count; n++)
        hf_ship_add(paths, "%s", listing.files[n].path);
    for (size_t n = 0; n < json_array_size(paths); n++)
        record_removal(json_string_value(json_array_get(paths, n)));
    return r == -ENOENT ? 0 : r;
}

static bool is_old_draft(const char *directory, const char *name, time_t age_s)
{
    struct stat found;
    return name && name[0] == '.' && name[1] >= '0' && name[1] <= '9' &&
           hf_repo_stat(NULL, hf_ship_path("%s/%s", directory, name).text, &found) == 0 &&
           (!age_s || found.st_mtime + age_s < time(NULL));
}

void hf_repo_remove_drafts(const char *directory, time_t age_s)
{
    struct hf_listing listing =
        hf_ship_is_remote(directory) ? files_below(directory) : (struct hf_listing){0};
    json_auto_t *names = json_array();
    for (size_t n = 0; n < listing.count; n++)
        if (is_old_draft(directory, below(listing.files[n].path, directory), age_s))
            hf_ship_add(names, "%s", below(listing.files[n].path, directory));
    (void)hf_repo_remove(directory, names);
    DIR *dir = hf_ship_is_remote(directory) ? NULL : opendir(directory);
    for (const struct dirent *entry = dir ? readdir(dir) : NULL; entry; entry = readdir(dir))
        if (is_old_draft(directory, entry->d_name, age_s))
            (void)hf_ship_remove(hf_ship_path("%s/%s", directory, entry->d_name).text);
    if (dir)
        (void)closedir(dir);
}

int hf_repo_rename(const char *from, const char *to)
{
    if (!hf_ship_is_remote(from))
        return hf_durable_file_rename(from, to);
    /* Without times and checksums, as on WebDAV, rclone would keep a target of the same size. */
    return hf_rclone_run(HF_ARGV("moveto", "--no-traverse", "--ignore-times",
                                 hf_rclone_path(from).text, hf_rclone_path(to).text),
                         NULL, NULL);
}

void hf_repo_abort_uploads(const char *directory)
{
    if (strncmp(directory, HF_ACCESS_S3, strlen(HF_ACCESS_S3)) == 0)
        (void)hf_rclone_run(HF_ARGV("backend", "cleanup", hf_rclone_path(directory).text), NULL,
                            NULL);
}
