/* base.c - stores and extracts the streams of a base backup. A child process encodes each one. */
#include "driver/ship/base.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/process/process.h"
#include "driver/ship/archive.h"
#include "driver/ship/progress.h"
#include "driver/ship/stream.h"
#include "driver/ship/upload.h"

/* An S3 upload of unknown size can have 10,000 chunks of 5 MiB. Larger chunks would need memory. */
#define PART_BYTES (UINT64_C(32) << 30)
#define PART_LIST "parts.json"
#define INLINE_PARTS 2U
#define SHORT_NUMBER_MAX 999U
#define BURST_MS 1000U
#define WORDS_MAX 700
#define CORRUPT_MAX 200

struct encoder {
    struct hf_ship *ship;
    const char *directory, *name;
    int in;
    uint64_t bytes, due_us;          /* of the original; when the rate allows the next byte */
    struct hf_upload part, previous; /* the store may still be receiving the previous part */
    struct hf_ship_hash *hash;
    uint64_t stored, limit; /* bytes of all parts, and at which this part ends */
    json_t *parts, *checksums;
};

static ssize_t read_limited(void *user, void *data, size_t size)
{
    struct encoder *encoder = user;
    uint64_t mbit_s = hf_json_uint(encoder->ship->order, "rate_mbit");
    ssize_t n = hf_stream_read_fd(&encoder->in, data, size);
    encoder->bytes += n > 0 ? (uint64_t)n : 0;
    hf_ship_stage_add(n > 0 ? (uint64_t)n : 0);
    if (n > 0 && mbit_s) {
        uint64_t now_ms = hf_monotonic_ms();
        if (encoder->due_us / 1000 + BURST_MS < now_ms)
            encoder->due_us = now_ms * 1000;
        encoder->due_us += (uint64_t)n * 8 / mbit_s;
        hf_process_sleep(encoder->due_us / 1000);
    }
    return n;
}

static int finish_part(struct encoder *encoder)
{
    const char *name = basename(encoder->part.file.path.text);
    hf_ship_add(encoder->parts, "%s", name);
    (void)json_object_set_new(encoder->checksums, name,
                              json_pack("{s:I, s:s}", "bytes", (json_int_t)encoder->part.bytes,
                                        "sha256", hf_ship_hash_end(encoder->hash).hex));
    encoder->hash = NULL;
    hf_upload_end(&encoder->part);
    int r = hf_upload_close(&encoder->previous, true);
    encoder->previous = encoder->part;
    encoder->part.open = false;
    return r;
}

/* A primary of version 0.3.0 can receive only a short list of parts from its replica. */
static uint64_t part_limit(const struct encoder *encoder)
{
    const json_t *order = encoder->ship->order;
    const json_t *request = json_object_get(order, "request");
    if (hf_json_uint(order, "part_bytes"))
        return hf_json_uint(order, "part_bytes");
    if (!hf_ship_is_remote(encoder->directory) ||
        (json_object_get(request, "directory") && !hf_json_bool(request, HF_BASE_PART_LIST)))
        return PART_BYTES;
    return hf_upload_part_bytes(encoder->stored);
}

/* The names sort in the order of the parts, for a restore with `cat`. */
static int begin_part(struct encoder *encoder)
{
    size_t number = json_array_size(encoder->parts);
    struct hf_ship_path suffix =
        hf_ship_path(number > SHORT_NUMBER_MAX ? ".999.%07zu" : ".%03zu", number);
    encoder->limit = part_limit(encoder);
    encoder->hash = hf_ship_hash_new();
    return hf_upload_open(hf_ship_path("%s/%s%s%s", encoder->directory, encoder->name,
                                       hf_stream_suffix(hf_access_encrypts()),
                                       number ? suffix.text : "")
                              .text,
                          encoder->limit, &encoder->part);
}

static int write_parts(void *user, const void *data, size_t size)
{
    struct encoder *encoder = user;
    if (size && encoder->part.bytes >= encoder->limit) {
        int r = finish_part(encoder);
        r = r < 0 ? r : begin_part(encoder);
        if (r < 0)
            return r;
    }
    encoder->stored += size;
    hf_ship_hash_add(encoder->hash, data, size);
    return hf_upload_write(&encoder->part, data, size);
}

/* Runs in the child, and writes the result as JSON to its standard output. */
static int encode(void *user, int fd)
{
    struct encoder *encoder = user;
    struct hf_ship *ship = encoder->ship;
    json_auto_t *parts = json_array();
    json_auto_t *checksums = json_object();
    encoder->in = fd;
    encoder->parts = parts;
    encoder->checksums = checksums;
    const struct hf_stream stream = {read_limited, encoder, write_parts,
                                     encoder,      true,    hf_access_encrypts()};
    int r = begin_part(encoder);
    if (r == 0)
        r = hf_stream_encode(&stream, 0, &ship->error);
    if (r == 0)
        r = finish_part(encoder);
    if (r == 0)
        r = hf_upload_close(&encoder->previous, true);
    if (r < 0 && r != -ENOKEY)
        (void)hf_ship_fail(ship, "cannot write %s: %s", encoder->part.file.path.text,
                           hf_repo_strerror(-r));
    (void)hf_upload_close(&encoder->part, false);
    (void)hf_upload_close(&encoder->previous, false);
    json_auto_t *result = r < 0
                              ? json_pack("{s:o}", "fault", hf_ship_string(ship->error.text))
                              : json_pack("{s:{s:{s:I, s:O}}, s:O, s:s}", "streams", encoder->name,
                                          "bytes", (json_int_t)encoder->bytes, "files", parts,
                                          "checksums", checksums, "key", hf_access_key_id().text);
    return json_dumpfd(result, STDOUT_FILENO, JSON_COMPACT) < 0;
}

int hf_base_open(struct hf_ship *ship, const char *directory, const char *name,
                 struct hf_base_stream *ret)
{
    struct hf_transfer_file plain = {.fd = -1};
    int ends[2] = {-1, -1};
    *ret = (struct hf_base_stream){.fd = -1};
    int r = hf_archive_encodes(ship)
                ? hf_stream_pipe(ends)
                : hf_repo_create(hf_ship_path("%s/%s", directory, name).text, &plain);
    if (r == 0 && hf_archive_encodes(ship)) {
        struct encoder encoder = {.ship = ship, .directory = directory, .name = name};
        const struct hf_child_spec spec = {.run = encode,
                                           .user = &encoder,
                                           .name = "hf:encode",
                                           .out = HF_CHILD_MEMORY,
                                           .fd = ends[0],
                                           .flags = HF_CHILD_TIED | HF_CHILD_NO_SIGPIPE};
        r = hf_child_spawn(&spec, &ret->encoder);
        hf_ship_close(&ends[0]);
    }
    if (r == 0)
        ret->fd = hf_archive_encodes(ship) ? ends[1] : plain.fd;
    else
        hf_ship_close(&ends[1]);
    return r < 0 ? hf_ship_fail(ship, "cannot write %s/%s: %s", directory, name, strerror(-r)) : 0;
}

int hf_base_close(struct hf_ship *ship, struct hf_base_stream *stream, bool complete,
                  json_t *manifest)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    if (!complete)
        hf_child_kill(&stream->encoder);
    hf_ship_close(&stream->fd);
    if (!stream->encoder.pid)
        return 0;
    (void)hf_child_finish(&stream->encoder, HF_CHILD_FOREVER, &out);
    json_auto_t *result = out.length ? json_loads(out.data, 0, NULL) : NULL;
    if (json_object_get(result, "fault"))
        return hf_ship_fail(ship, "%s", hf_json_text(result, "fault"));
    if (complete && json_object_update_recursive(manifest, result) < 0)
        return hf_ship_fail(ship, "the process that compresses the base backup was killed");
    return 0;
}

void hf_base_note_corrupt(json_t *manifest, const char *file)
{
    const char *known = hf_json_text(manifest, "corrupt");
    file += strncmp(file, "./", 2) == 0 ? 2 : 0;
    if (strstr(known, ", ...") ||
        strstr(hf_ship_path(" %s,", known).text, hf_ship_path(" %s,", file).text))
        return;
    hf_ship_set_text(manifest, "corrupt",
                     hf_ship_path("%s%s%s", known, known[0] ? ", " : "",
                                  strlen(known) < CORRUPT_MAX ? file : "...")
                         .text);
}

int hf_base_export_parts(struct hf_ship *ship, const char *directory, json_t *manifest)
{
    if (!hf_json_bool(json_object_get(ship->order, "request"), HF_BASE_PART_LIST) ||
        !hf_ship_is_remote(directory) ||
        json_object_size(json_object_get(manifest, "checksums")) <= INLINE_PARTS)
        return 0;
    bool waited = hf_repo_wait_for_store(true);
    int r = hf_auth_write(manifest, directory, PART_LIST, true, &ship->error);
    (void)hf_repo_wait_for_store(waited);
    (void)json_object_del(manifest, "streams");
    (void)json_object_del(manifest, "checksums");
    return r;
}

int hf_base_import_parts(struct hf_ship *ship, const char *directory, json_t *manifest)
{
    if (json_object_get(manifest, "streams"))
        return 0;
    struct hf_ship_path path = hf_ship_path("%s/" PART_LIST, directory);
    json_auto_t *whole = hf_repo_fetch(NULL, path.text);
    if (whole && hf_auth_check(whole, path.text) != HF_TRUST_FULL)
        return hf_ship_fail(ship, "%s " HF_AUTH_REFUSED, path.text);
    if (!whole || json_object_update_missing(manifest, whole) < 0)
        return hf_ship_fail(ship, "cannot read %s: %s", path.text, hf_repo_strerror(errno));
    (void)hf_repo_unlink(path.text);
    return 0;
}

/* ---- Reading ---- */

json_t *hf_base_describe(const struct hf_ship *ship, const char *path)
{
    struct hf_ship_path file = hf_ship_path("%s/" HF_SHIP_BASE, path);
    json_auto_t *manifest = hf_repo_read(ship->user, file.text);
    if (!manifest)
        return NULL;
    struct hf_ship_path key = hf_auth_key_of(manifest);
    int trust = hf_auth_judge(ship, manifest, file.text);
    if (trust <= HF_TRUST_REFUSED) {
        errno = trust < 0 ? -trust : EBADMSG;
        return NULL;
    }
    hf_ship_set_text(manifest, "tag_key", key.text);
    if (trust == HF_TRUST_NO_KEY)
        hf_ship_set_text(manifest, "key", key.text);
    /* The next base backup continues this number, which a forged one must not make overflow. */
    if (trust != HF_TRUST_FULL && hf_json_int(manifest, "number") > INT32_MAX)
        hf_ship_set_number(manifest, "number", INT32_MAX);
    hf_ship_set_number(manifest, "trust", (uint64_t)trust);
    hf_ship_set_text(manifest, "path", path);
    return json_incref(manifest);
}

json_t *hf_base_manifest(struct hf_ship *ship, const char *path)
{
    struct hf_error cause = {HF_AUTH_REFUSED};
    json_auto_t *manifest = hf_base_describe(ship, path);
    if (hf_json_int(manifest, "trust") == HF_TRUST_OLDER)
        hf_auth_warn(ship, path);
    if (hf_json_int(manifest, "trust") >= HF_TRUST_OLDER)
        return json_incref(manifest);
    if (manifest)
        (void)hf_access_check_key(hf_json_text(manifest, "key"), &cause);
    else if (errno != EBADMSG)
        hf_error_set(&cause, "cannot be read: %s", hf_repo_strerror(errno));
    (void)hf_ship_fail(ship, "%s/" HF_SHIP_BASE " %s", path, cause.text);
    return NULL;
}

static int decode(struct hf_ship *ship, const json_t *manifest, const char *name, int fd)
{
    const json_t *files =
        json_object_get(json_object_get(json_object_get(manifest, "streams"), name), "files");
    json_auto_t *parts = json_array();
    struct hf_ship_path failed;
    for (size_t n = 0; n < json_array_size(files); n++) {
        const char *file = json_string_value(json_array_get(files, n));
        json_t *part = json_copy(json_object_get(json_object_get(manifest, "checksums"), file));
        hf_ship_set_text(
            part, "path",
            hf_ship_path("%s/%s", hf_json_text(manifest, "path"), file ? file : "").text);
        (void)json_array_append_new(parts, part);
    }
    if (!json_array_size(parts))
        return hf_ship_fail(ship, "%s has no %s", hf_json_text(manifest, "path"), name);
    return hf_archive_decode(ship, parts, hf_json_text(manifest, "key"), fd, &failed);
}

int hf_base_extract(struct hf_ship *ship, const json_t *manifest, const char *name,
                    const char *directory, json_t *argv)
{
    char words[WORDS_MAX];
    int ends[2];
    int errors = memfd_create("errors", MFD_CLOEXEC);
    if (errors < 0 || hf_stream_pipe(ends) < 0) {
        json_decref(argv);
        hf_ship_close(&errors);
        return hf_ship_fail(ship, "cannot unpack %s: too many open files", name);
    }
    pid_t pid = hf_ship_start(
        ship, &(struct hf_ship_program){
                  .argv = argv, .folder = directory, .in = ends[0], .errors = errors});
    hf_ship_close(&ends[0]);
    int r = pid < 0 ? pid : decode(ship, manifest, name, ends[1]);
    hf_ship_close(&ends[1]);
    if (pid > 0 && hf_ship_wait(pid) != 0 && (r == 0 || r == -EPIPE)) {
        hf_ship_last_words(errors, words, sizeof(words));
        r = hf_ship_fail(ship, "cannot unpack %s of %s: %s", name, hf_json_text(manifest, "path"),
                         words);
    }
    hf_ship_close(&errors);
    return r;
}

struct hf_ship_path hf_base_copy_out(struct hf_ship *ship, const json_t *manifest, const char *name)
{
    struct hf_process_user user;
    struct hf_ship_path directory = {HF_REPO_RUN "/copy.XXXXXX"};
    hf_scratch_prepare(ship->user);
    int fd = hf_process_find_user(ship->user, &user) == 0 && mkdtemp(directory.text) &&
                     chmod(directory.text, 0711) == 0
                 ? open(hf_ship_path("%s/%s", directory.text, name).text,
                        O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)
                 : -1;
    int r = fd < 0 || fchown(fd, user.uid, user.gid) < 0
                ? hf_ship_fail(ship, "cannot write to " HF_REPO_RUN ": %s", strerror(errno))
                : decode(ship, manifest, name, fd);
    hf_ship_close(&fd);
    if (r < 0) {
        (void)hf_ship_remove(directory.text);
        directory.text[0] = '\0';
    }
    return directory;
}

/* ---- Instructions ---- */

#define DOWNLOADED "COPY"

struct hf_ship_path hf_base_explain_download(const struct hf_ship *ship, const json_t *manifest,
                                             json_t *lines)
{
    struct hf_strbuf HF_STRBUF_CLEANUP home;
    hf_strbuf_init(&home);
    hf_ship_quote(ship->home, &home);
    if (hf_access_encrypts() || hf_json_text(manifest, "key")[0])
        hf_ship_add(lines, "# KEY is a copy of backup.encryption_key that this user can read");
    if (!hf_ship_is_remote(ship->home))
        return hf_ship_path("%s", home.data);
    hf_ship_add(lines, "# download log and base/%s from %s to the directory " DOWNLOADED,
                basename(hf_json_text(manifest, "path")), ship->home);
    return hf_ship_path(DOWNLOADED);
}

struct hf_ship_path hf_base_command(const json_t *manifest, const char *name)
{
    struct hf_strbuf HF_STRBUF_CLEANUP directory;
    const char *path = hf_json_text(manifest, "path");
    hf_strbuf_init(&directory);
    hf_ship_quote(hf_ship_is_remote(path) ? hf_ship_path(DOWNLOADED "/base/%s", basename(path)).text
                                          : path,
                  &directory);
    return hf_ship_path("cat %s/%s.zst* | %szstd -d", directory.data, name,
                        hf_json_text(manifest, "key")[0] ? "age -d -i KEY | " : "");
}

void hf_base_add_decoder(struct hf_strbuf *out)
{
    hf_strbuf_add(out, hf_access_encrypts() ? "case \"$f\" in *.age) age -d -i KEY \"$f\";; *) cat "
                                              "\"$f\";; esac | zstd -dq"
                                            : "zstd -dqc \"$f\"");
}
