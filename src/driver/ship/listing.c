/*
 * listing.c - what this process knows about a remote repository.
 *
 * Starting rclone takes about 0.1 s, and each request has a price. One rclone process therefore
 * lists a whole instance, and another one updates this node's copy of its JSON documents. The
 * archiver, which runs for every log file, reads a saved listing instead.
 */
#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/durable_file.h"
#include "driver/ship/access.h"
#include "driver/ship/rclone.h"

#define CACHE_MS 3600000U
#define RETRY_MS                                                                                   \
    10000U /* after a failure, so that a job waits for one timeout and not for many                \
            */
#define OPEN_DIRECTORIES 8

static struct {
    json_t *files, *documents; /* by root */
    bool cached;
    struct hf_ship_path except;
    uint64_t failed_ms;
} known;

void hf_repo_refresh_listings(void)
{
    json_object_clear(known.files);
    known.cached = false;
    known.failed_ms = 0;
}

void hf_repo_refresh(void)
{
    hf_repo_refresh_listings();
    json_object_clear(known.documents);
}

void hf_repo_use_cache(const char *except)
{
    known.cached = true;
    known.except = hf_ship_path("%s", except ? except : "");
}

size_t hf_listing_root(const char *path)
{
    size_t folder = strlen(hf_access_folder());
    if (!folder || strncmp(path, hf_access_folder(), folder) != 0 || !path[folder])
        return 0;
    const char *name = strchr(path + folder + 1, '/');
    return name ? (size_t)(strchrnul(name + 1, '/') - path) : 0;
}

static struct hf_ship_path root_of(const char *path)
{
    return hf_ship_path("%.*s", (int)hf_listing_root(path), path);
}

/* The cluster's own directories have a dot in their names. */
static bool is_instance(const char *root)
{
    return !strchr(basename(root), '.');
}

static int run(const char *const *arguments, struct hf_strbuf *out)
{
    if (known.failed_ms && hf_monotonic_ms() < known.failed_ms + RETRY_MS)
        return -EREMOTEIO;
    int r = hf_rclone_run(arguments, NULL, out);
    known.failed_ms = r == -EREMOTEIO ? hf_monotonic_ms() : 0;
    return r;
}

/* ---- Files ---- */

static void set_file(json_t *files, const char *path, int64_t bytes, int64_t changed_s)
{
    if (bytes < 0)
        (void)json_object_del(files, path);
    else
        (void)json_object_set_new(files, path,
                                  json_pack("[I, I]", (json_int_t)bytes, (json_int_t)changed_s));
}

/* The saved form has the time of the listing, and then lines of size, change time and path. */
static void save(const char *root, json_t *files)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_strbuf_addf(&text, "%" PRIu64 "\n", hf_boottime_ms());
    for (void *at = json_object_iter(files); at; at = json_object_iter_next(files, at))
        hf_strbuf_addf(&text, "%lld %lld %s\n",
                       (long long)json_integer_value(json_array_get(json_object_iter_value(at), 0)),
                       (long long)json_integer_value(json_array_get(json_object_iter_value(at), 1)),
                       json_object_iter_key(at));
    struct hf_ship_path draft = hf_scratch_path(root, "XXXXXX");
    const struct hf_durable_file file = {
        .data = text.data, .length = text.length, .sync = HF_FSYNC_NONE, .unique = draft.text};
    if (hf_strbuf_ok(&text))
        (void)hf_durable_file_write_at(AT_FDCWD, hf_scratch_path(root, "listing").text, &file);
}

void hf_repo_save_listing(const char *home)
{
    if (json_object_get(known.files, home))
        save(home, json_object_get(known.files, home));
}

static json_t *load(const char *root)
{
    char line[PATH_MAX];
    FILE *file = fopen(hf_scratch_path(root, "listing").text, "re");
    if (!file)
        return NULL;
    bool current =
        fgets(line, sizeof(line), file) && hf_boottime_ms() - strtoull(line, NULL, 10) < CACHE_MS;
    json_t *files = current ? json_object() : NULL;
    while (files && fgets(line, sizeof(line), file) && strchr(line, '\n')) {
        char *rest = line;
        *strchr(line, '\n') = '\0';
        int64_t bytes = strtoll(rest, &rest, 10);
        int64_t changed_s = strtoll(rest, &rest, 10);
        if (*rest == ' ')
            set_file(files, rest + 1, bytes, changed_s);
    }
    (void)fclose(file);
    return files;
}

static json_t *list(const char *root)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    int r = run(HF_ARGV("lsf", "--recursive", "--fast-list", "--files-only", "--format=stp",
                        hf_rclone_path(root).text),
                &out);
    if (r < 0 && r != -ENOENT) {
        errno = -r;
        return NULL;
    }
    json_t *files = json_object();
    for (char *rest = out.length ? out.data : NULL; rest;) {
        char *line = strsep(&rest, "\n");
        struct tm changed = {0};
        int64_t bytes = strtoll(line, &line, 10);
        const char *name = strptime(line, ";%Y-%m-%d %H:%M:%S;", &changed);
        if (name)
            set_file(files, hf_ship_path("%s/%s", root, name).text, bytes, timegm(&changed));
    }
    save(root, files);
    return files;
}

json_t *hf_listing_files(const char *path)
{
    struct hf_ship_path root = root_of(path);
    json_t *files = json_object_get(known.files, root.text);
    if (files)
        return files;
    if (!root.text[0]) {
        errno = EINVAL;
        return NULL;
    }
    files = known.cached && is_instance(root.text) && strcmp(root.text, known.except.text) != 0
                ? load(root.text)
                : NULL;
    files = files ? files : list(root.text);
    known.files = known.files ? known.files : json_object();
    return files && json_object_set_new(known.files, root.text, files) == 0 ? files : NULL;
}

/* ---- Documents ---- */

static struct {
    json_t *documents;
    const char *root;
    size_t prefix;
} walk;

/* A damaged document is null. */
static int add_document(const char *path, const struct stat *found, int kind, struct FTW *where)
{
    (void)found, (void)where;
    json_t *json = kind == FTW_F ? hf_ship_read(NULL, path) : NULL;
    if (kind == FTW_F)
        (void)json_object_set_new(walk.documents,
                                  hf_ship_path("%s%s", walk.root, path + walk.prefix).text,
                                  json ? json : json_null());
    return 0;
}

/* For some providers, rclone compares only sizes. The documents at the top of an instance's
 * directory change often, and the name of a restore point can be used again. */
static void drop_changeable(const char *root, const char *copy)
{
    json_auto_t *names = hf_ship_names(NULL, copy);
    const json_t *files = is_instance(root) ? NULL : json_object_get(known.files, root);
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        const json_t *listed = json_object_get(files, hf_ship_path("%s/%s", root, name).text);
        struct hf_ship_path path = hf_ship_path("%s/%s", copy, name);
        struct stat found;
        if (is_instance(root) || (stat(path.text, &found) == 0 &&
                                  found.st_mtime < json_integer_value(json_array_get(listed, 1))))
            (void)unlink(path.text);
    }
}

static json_t *synchronize(const char *root)
{
    struct hf_ship_path copy = hf_scratch_path(root, "documents");
    (void)mkdir(copy.text, 0700);
    int lock = open(copy.text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int r = lock < 0 || flock(lock, LOCK_EX) < 0 ? -errno : 0;
    if (r == 0) {
        drop_changeable(root, copy.text);
        r = run(HF_ARGV("sync", "--filter=- /log/**", "--filter=- /config/**", "--filter=+ *.json",
                        "--filter=+ /backlog/*", "--filter=- *", "--transfers=16",
                        hf_rclone_path(root).text, copy.text),
                NULL);
    }
    json_t *documents = r == 0 || r == -ENOENT ? json_object() : NULL;
    walk.documents = documents;
    walk.root = root;
    walk.prefix = strlen(copy.text);
    if (r == 0)
        (void)nftw(copy.text, add_document, OPEN_DIRECTORIES, FTW_PHYS);
    hf_ship_close(&lock);
    errno = -r;
    return documents;
}

json_t *hf_listing_documents(const char *path)
{
    struct hf_ship_path root = root_of(path);
    json_t *documents = json_object_get(known.documents, root.text);
    if (documents)
        return documents;
    documents = synchronize(root.text);
    known.documents = known.documents ? known.documents : json_object();
    return documents && json_object_set_new(known.documents, root.text, documents) == 0 ? documents
                                                                                        : NULL;
}

/* The store's clock sets change times, so a file of our own has none until it is listed. */
void hf_listing_record(const char *path, int64_t bytes, const json_t *document)
{
    struct hf_ship_path root = root_of(path);
    json_t *documents = json_object_get(known.documents, root.text);
    set_file(json_object_get(known.files, root.text), path, bytes, 0);
    if (document)
        (void)json_object_set_new(documents, path, json_deep_copy(document));
    else
        (void)json_object_del(documents, path);
    int fd = open(hf_scratch_path(root.text, "listing").text, O_WRONLY | O_APPEND | O_CLOEXEC);
    if (fd >= 0)
        (void)dprintf(fd, "%" PRId64 " 0 %s\n", bytes, path);
    hf_ship_close(&fd);
}
