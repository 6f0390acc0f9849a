/*
 * archive_write.c - adds files to the archive.
 *
 * A file is encoded into a draft, and gets its name when its checksums are known. For a remote
 * repository the drafts are in memory, and one rclone process uploads them. A large file streams
 * to a draft in the repository instead.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/match.h"
#include "driver/ship/archive.h"
#include "driver/ship/listing.h"
#include "driver/ship/stream.h"

#define IN_MEMORY_BYTES (80LL << 20) /* a binary log ends somewhat beyond its limit of 64 MiB */
#define CORES 2                      /* the archiver must keep up with the server */

struct side {
    int fd;
    struct hf_ship_hash *hash;
    uint64_t bytes;
};

static ssize_t read_side(void *user, void *data, size_t size)
{
    struct side *side = user;
    ssize_t n = hf_stream_read_fd(&side->fd, data, size);
    if (n > 0)
        hf_ship_hash_add(side->hash, data, (size_t)n);
    return n;
}

static int write_side(void *user, const void *data, size_t size)
{
    struct side *side = user;
    side->bytes += size;
    hf_ship_hash_add(side->hash, data, size);
    return hf_stream_write_fd(&side->fd, data, size);
}

bool hf_archive_encodes(const struct hf_ship *ship)
{
    return hf_json_bool(ship->order, "encoded");
}

struct entry {
    const char *path, *directory, *name;
    struct stat found;
    struct hf_archive_summary summary;
    int threads;
    struct hf_ship_path file; /* the results of encode */
    uint64_t bytes;
};

static int name_file(struct hf_ship *ship, struct entry *entry, const char *content,
                     const char *checksum)
{
    bool encrypted = hf_access_encrypts();
    struct hf_ship_path key = hf_access_key_id();
    uint64_t closed_ms = (uint64_t)entry->found.st_mtim.tv_sec * 1000 +
                         (uint64_t)entry->found.st_mtim.tv_nsec / 1000000;
    struct hf_ship_path head =
        hf_ship_path("%s-%013" PRIu64, entry->name,
                     closed_ms > entry->summary.latest_ms ? closed_ms : entry->summary.latest_ms);
    struct hf_ship_path tail =
        hf_ship_path("-%.*s-%" PRIu64 "-%.*s-%s%s%s%s", HF_ARCHIVE_SUM_LENGTH, content,
                     entry->bytes, HF_ARCHIVE_SUM_LENGTH, checksum, entry->summary.note,
                     encrypted ? "-" : "", key.text, hf_stream_suffix(encrypted));
    struct hf_ship_digest tag = {""};
    if (encrypted) {
        head = hf_ship_path("%s_%.*s_", head.text, HF_ARCHIVE_SUM_LENGTH,
                            checksum + HF_ARCHIVE_SUM_LENGTH);
        tag = hf_auth_tag(
            key.text,
            hf_ship_path("%s/%s/%s%s", ship->home, entry->directory, head.text, tail.text).text,
            NULL, 0);
    }
    entry->file = hf_ship_path("%s%s%s", head.text, tag.hex, tail.text);
    if (!encrypted || tag.hex[0])
        return 0;
    (void)hf_ship_fail(ship,
                       "holdfastd has not provided the key to authenticate %s; check that it runs",
                       entry->name);
    return -ENOKEY;
}

static int encode(struct hf_ship *ship, struct entry *entry, const char *draft)
{
    struct hf_transfer_file target;
    struct side in = {open(entry->path, O_RDONLY | O_CLOEXEC), NULL, 0};
    int r = in.fd < 0 ? -errno : hf_repo_create(draft, &target);
    if (r < 0) {
        hf_ship_close(&in.fd);
        return r;
    }
    struct side out = {target.fd, hf_ship_hash_new(), 0};
    in.hash = hf_ship_hash_new();
    const struct hf_stream stream = {read_side, &in, write_side, &out, true, hf_access_encrypts()};
    r = in.hash && out.hash ? hf_stream_encode(&stream, entry->threads, &ship->error) : -ENOMEM;
    int closed = hf_repo_close(&target, r == 0);
    hf_ship_close(&in.fd);
    struct hf_ship_digest content = hf_ship_hash_end(in.hash);
    struct hf_ship_digest checksum = hf_ship_hash_end(out.hash);
    entry->bytes = out.bytes;
    r = closed < 0 ? closed : r;
    return r < 0 ? r : name_file(ship, entry, content.hex, checksum.hex);
}

/* `into` is the archive's directory, or a local one for an upload. */
static int store(struct hf_ship *ship, struct entry *entry, const char *into)
{
    struct hf_ship_path draft =
        hf_ship_path("%s/.%s.%d.%" PRIu64, into, entry->name, (int)getpid(), hf_wall_ms());
    int r = encode(ship, entry, draft.text);
    struct hf_ship_path path = hf_ship_path("%s/%s", into, entry->file.text);
    if (r == 0)
        r = hf_repo_rename(draft.text, path.text);
    if (r == 0 && hf_path_within(into, ship->home))
        hf_listing_record(path.text, (int64_t)entry->bytes);
    if (r < 0 && r != -ENOKEY)
        (void)hf_ship_fail(ship, "cannot write %s to %s: %s", entry->name, into,
                           hf_repo_strerror(-r));
    if (r < 0 && r != -EREMOTEIO)
        (void)hf_repo_unlink(draft.text);
    return r;
}

static struct hf_ship_path version_of(const struct entry *entry)
{
    const struct stat *found = &entry->found;
    return hf_ship_path("%ju %ju %jd %jd.%ld", (uintmax_t)found->st_dev, (uintmax_t)found->st_ino,
                        (intmax_t)found->st_size, (intmax_t)found->st_ctim.tv_sec,
                        found->st_ctim.tv_nsec);
}

/* Such a file need not be read again when its own turn comes. */
static bool was_in_last_batch(const struct hf_ship *ship, const struct entry *entry,
                              const char *file)
{
    json_auto_t *versions = hf_ship_read(NULL, hf_scratch_path(ship->home, "batch").text);
    return hf_json_is(versions, file, version_of(entry).text);
}

/* Returns 1 if the file is in the archive with a tag of the current key, or unencrypted if there is
 * no key. Otherwise returns 0 or a negative errno. */
static int compare(struct hf_ship *ship, const char *directory, const struct entry *entry)
{
    struct hf_stored stored;
    struct stat found;
    bool encoded = hf_archive_find(ship, directory, entry->name, &stored);
    struct hf_ship_path path = hf_ship_path("%s/%s/%s", ship->home, directory, stored.file);
    if (hf_repo_stat(NULL, path.text, &found) < 0)
        return errno == ENOENT ? 0
                               : hf_ship_fail(ship, "cannot read %s/%s: %s", ship->home, directory,
                                              hf_repo_strerror(errno));
    if (encoded ? (uint64_t)found.st_size != stored.bytes
                : hf_archive_trust(ship, path.text) == HF_TRUST_REFUSED)
        return 0;
    bool has_key = hf_access_encrypts()
                       ? stored.tag[0] && strcmp(stored.key, hf_access_key_id().text) == 0
                       : !stored.key[0];
    if (encoded && was_in_last_batch(ship, entry, stored.file))
        return has_key;
    json_auto_t *ours = hf_ship_checksum(entry->path);
    json_auto_t *plain = ours && !encoded ? hf_repo_checksum(path.text) : NULL;
    if (!ours || (!encoded && !plain))
        return hf_ship_fail(ship, "cannot read %s: %s", ours ? path.text : entry->path,
                            hf_repo_strerror(errno));
    const char *theirs = encoded ? stored.content : hf_json_text(plain, "sha256");
    if (strncmp(hf_json_text(ours, "sha256"), theirs, strlen(theirs)) == 0)
        return has_key;
    (void)hf_ship_fail(ship, "%s " HF_SHIP_EXISTS, path.text);
    return -EEXIST;
}

/* A cached listing may predate the administrator's repair, so a conflict is checked again. */
static int is_stored(struct hf_ship *ship, const char *directory, const struct entry *entry)
{
    hf_listing_forget_local(true);
    int r = compare(ship, directory, entry);
    if (r != -EEXIST)
        return r;
    hf_repo_refresh();
    return compare(ship, directory, entry);
}

static int load_entry(struct hf_ship *ship, const char *directory, const json_t *pair,
                      struct entry *ret)
{
    *ret = (struct entry){.path = json_string_value(json_array_get(pair, 0)),
                          .directory = directory,
                          .name = json_string_value(json_array_get(pair, 1)),
                          .summary = {HF_NOTE_ORDINARY, 0},
                          .threads = CORES};
    if (!ret->path || !ret->name)
        return hf_ship_fail(ship, "the path of a file to archive is not UTF-8");
    if (stat(ret->path, &ret->found) < 0)
        return hf_ship_fail(ship, "%s: %s", ret->path, strerror(errno));
    return 0;
}

static bool fits_in_memory(const struct entry *entry)
{
    struct hf_file_room room;
    return entry->found.st_size <= IN_MEMORY_BYTES &&
           (hf_file_room(HF_REPO_RUN, &room) < 0 || room.free / 3 > (uint64_t)entry->found.st_size);
}

struct batch {
    struct hf_ship *ship;
    hf_archive_summarizer *summarize;
    struct hf_ship_path local;
    struct entry entries[HF_ARCHIVE_BATCH];
    size_t count;
};

/* Encodes every second file. */
static void encode_half(struct batch *batch, size_t first)
{
    uint64_t bytes = 0;
    for (size_t n = first; n < batch->count && bytes < HF_ARCHIVE_BATCH_BYTES / 2; n += 2) {
        struct entry *entry = &batch->entries[n];
        if (n && !fits_in_memory(entry))
            return;
        entry->threads = batch->count > 1 ? 0 : CORES;
        if (batch->summarize)
            entry->summary = batch->summarize(batch->ship, entry->path);
        if (store(batch->ship, entry, batch->local.text) < 0)
            return;
        bytes += entry->bytes;
    }
}

static int encode_odd(void *user, int fd)
{
    (void)fd;
    encode_half(user, 1);
    return 0;
}

/* Returns the version of each original by its encoded name, up to the first file that is missing.
 */
static json_t *encode_batch(struct batch *batch)
{
    struct hf_child child = {0};
    const struct hf_child_spec spec = {.run = encode_odd,
                                       .user = batch,
                                       .name = "hf:encode",
                                       .flags = HF_CHILD_TIED | HF_CHILD_INHERIT};
    if (batch->count > 1)
        (void)hf_child_spawn(&spec, &child);
    encode_half(batch, 0);
    (void)hf_child_wait(&child, HF_CHILD_FOREVER);
    json_auto_t *files = hf_ship_names(NULL, batch->local.text);
    json_t *versions = json_object();
    for (size_t n = 0; n < batch->count && json_object_size(versions) == n; n++)
        for (size_t f = 0; f < json_array_size(files); f++) {
            const char *file = json_string_value(json_array_get(files, f));
            if (strcmp(hf_archive_name_of(file).text, batch->entries[n].name) == 0)
                hf_ship_set_text(versions, file, version_of(&batch->entries[n]).text);
        }
    return versions;
}

/* Only the first file must succeed. Each of the others has its own turn later. */
static int put_batch(struct hf_ship *ship, const char *directory, const json_t *files,
                     hf_archive_summarizer *summarize)
{
    struct batch batch = {
        .ship = ship, .summarize = summarize, .local = hf_scratch_directory("upload")};
    struct hf_ship_path target = hf_ship_path("%s/%s", ship->home, directory);
    if (!batch.local.text[0])
        return hf_ship_fail(ship, "cannot write to " HF_REPO_RUN ": %s", strerror(errno));
    for (; batch.count < json_array_size(files) && batch.count < HF_ARCHIVE_BATCH; batch.count++) {
        struct entry *entry = &batch.entries[batch.count];
        if (load_entry(ship, directory, json_array_get(files, batch.count), entry) < 0 ||
            (batch.count && compare(ship, directory, entry) != 0))
            break;
    }
    json_auto_t *versions = encode_batch(&batch);
    json_auto_t *names = hf_ship_sorted_keys(versions);
    int r = json_array_size(names) ? hf_repo_upload(batch.local.text, target.text, names) : -EIO;
    if (r < 0 && json_array_size(names))
        (void)hf_ship_fail(ship, "cannot write to %s: %s", target.text, hf_repo_strerror(-r));
    if (r == 0 && json_array_size(names) > 1)
        (void)json_dump_file(versions, hf_scratch_path(ship->home, "batch").text, JSON_COMPACT);
    (void)hf_ship_remove(batch.local.text);
    return r;
}

int hf_archive_put(struct hf_ship *ship, const char *directory, const json_t *files,
                   hf_archive_summarizer *summarize)
{
    struct hf_ship_path target = hf_ship_path("%s/%s", ship->home, directory);
    struct entry entry;
    int r = load_entry(ship, directory, json_array_get(files, 0), &entry);
    if (r == 0)
        r = hf_owner_renew(ship);
    if (r == 0 && !hf_archive_encodes(ship))
        r = hf_ship_put(entry.path, target.text, entry.name, &ship->error);
    else if (r == 0)
        r = is_stored(ship, directory, &entry);
    if (r == 0 && hf_archive_encodes(ship)) {
        bool batch = hf_ship_is_remote(ship->home) && fits_in_memory(&entry);
        if (!batch && summarize)
            entry.summary = summarize(ship, entry.path);
        r = batch ? put_batch(ship, directory, files, summarize) : store(ship, &entry, target.text);
    }
    if (!hf_archive_encodes(ship))
        hf_archive_forget();
    return r < 0 ? r : 0;
}
