/*
 * listing.c - lists as little of the repository as possible, and remembers the result.
 *
 * The sources, in order:
 *   1. a range of this node's saved listing, for the jobs that run for every log file;
 *   2. a range of an S3 bucket;
 *   3. the whole directory, or the whole root through rclone.
 */
#include "driver/ship/listing.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "base/match.h"
#include "base/theirs.h"
#include "driver/ship/archive.h"
#include "driver/ship/rclone.h"

#define RETRY_MS 10000U
#define LOGS "/" HF_ARCHIVE_LOG "/"
#define NUMBER_MAX 24U  /* characters of a log's name that give its order */
#define GROUP_DIGITS 2U /* in which the logs of one request differ */

struct root {
    struct root *next;
    struct hf_ship_path path;
    struct hf_catalog catalog;
    json_t *ranges; /* the start and the end of each range that the catalog has */
    bool whole;     /* the repository itself has supplied all files */
    uint64_t stamp;
};

static struct {
    struct root *roots;
    bool cached;
    struct hf_ship_path except;
    uint64_t failed_ms;
} known;

/* ---- Roots ---- */

struct hf_ship_path hf_listing_root(const char *path)
{
    size_t folder = strlen(hf_access_folder());
    const char *end = NULL;
    if (!hf_ship_is_remote(path)) {
        end = strrchr(path, '/');
    } else if (folder && strncmp(path, hf_access_folder(), folder) == 0 && path[folder]) {
        const char *name = strchr(path + folder + 1, '/');
        end = name ? strchrnul(name + 1, '/') : NULL;
    }
    return hf_ship_path("%.*s", end ? (int)(end - path) : 0, path);
}

/* The cluster's own directories have a dot in their names. */
bool hf_listing_is_instance(const char *root)
{
    return !strchr(basename(root), '.');
}

static struct root *root_of(const char *path)
{
    struct hf_ship_path name = hf_listing_root(path);
    struct root *root = known.roots;
    while (root && strcmp(root->path.text, name.text) != 0)
        root = root->next;
    if (root || !name.text[0])
        return root;
    root = malloc(sizeof(*root));
    if (root) {
        *root = (struct root){.next = known.roots, .path = name, .ranges = json_array()};
        known.roots = root;
    }
    return root;
}

static void forget(struct root *root)
{
    hf_catalog_release(&root->catalog);
    json_array_clear(root->ranges);
    root->whole = false;
    root->stamp = 0;
}

/* Opening the directory makes an NFS client ask the server. Returns 0 with errno. */
static uint64_t stamp_of(const char *user, const struct root *root)
{
    struct stat found;
    DIR *dir = user ? hf_theirs_opendir(user, root->path.text) : opendir(root->path.text);
    if (!dir)
        return 0;
    int r = fstat(dirfd(dir), &found);
    (void)closedir(dir);
    return r < 0 ? 0
                 : (uint64_t)found.st_ctim.tv_sec * 1000000000 + (uint64_t)found.st_ctim.tv_nsec +
                       found.st_ino;
}

void hf_listing_forget_local(bool only_changed)
{
    for (struct root *root = known.roots; root; root = root->next)
        if (!hf_ship_is_remote(root->path.text) &&
            (!only_changed || root->stamp != stamp_of(NULL, root)))
            forget(root);
}

void hf_repo_refresh_listings(void)
{
    for (struct root *root = known.roots; root; root = root->next)
        forget(root);
    known.cached = false;
    known.failed_ms = 0;
}

void hf_repo_use_cache(const char *except)
{
    known.cached = true;
    known.except = hf_ship_path("%s", except ? except : "");
}

static bool is_excepted(const struct root *root)
{
    return known.except.text[0] && hf_path_within(root->path.text, known.except.text);
}

static bool uses_cache(const struct root *root)
{
    return known.cached && hf_listing_is_instance(root->path.text) && !is_excepted(root);
}

static void save(const struct root *root)
{
    if (root && root->whole)
        hf_catalog_save(&root->catalog, root->path.text, root->stamp);
}

void hf_repo_save_listing(const char *home)
{
    if (hf_ship_is_remote(home))
        save(root_of(home));
}

/* The store's clock sets change times, so a file of our own has none until it is listed. */
void hf_listing_record(const char *path, int64_t bytes)
{
    struct root *root = root_of(path);
    if (!root || strcmp(root->path.text, path) == 0)
        return;
    uint64_t before = root->stamp;
    root->stamp = before ? stamp_of(NULL, root) : 0;
    hf_catalog_save_change(root->path.text, path, bytes, before, root->stamp);
    if (hf_catalog_set(&root->catalog, path, bytes) < 0)
        forget(root);
}

/* ---- Sources ---- */

static bool has_just_failed(void)
{
    return known.failed_ms && hf_monotonic_ms() < known.failed_ms + RETRY_MS;
}

int hf_listing_run(const char *const *arguments, struct hf_strbuf *out)
{
    if (has_just_failed())
        return -EREMOTEIO;
    int r = hf_rclone_run(arguments, NULL, out);
    known.failed_ms = r == -EREMOTEIO ? hf_monotonic_ms() : 0;
    return r;
}

static int list_remote(const char *root, struct hf_catalog *ret)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    int r = hf_listing_run(HF_ARGV("lsf", "--recursive", "--fast-list", "--files-only",
                                   "--format=stp", hf_rclone_directory(root).text),
                           &out);
    r = r == -ENOENT ? 0 : r;
    for (char *rest = out.length ? out.data : NULL; r == 0 && rest;) {
        char *line = strsep(&rest, "\n");
        struct tm changed = {0};
        int64_t bytes = strtoll(line, &line, 10);
        const char *name = strptime(line, ";%Y-%m-%d %H:%M:%S;", &changed);
        if (name && bytes >= 0)
            r = hf_catalog_add(ret, hf_ship_path("%s/%s", root, name).text, bytes,
                               timegm(&changed));
    }
    hf_catalog_sort(ret);
    return r;
}

static int list_local(const char *user, const char *directory, struct hf_catalog *ret)
{
    json_auto_t *names = hf_ship_names(user, directory);
    int r = names ? 0 : -errno;
    for (size_t n = 0; r == 0 && n < json_array_size(names); n++)
        r = hf_catalog_add(
            ret, hf_ship_path("%s/%s", directory, json_string_value(json_array_get(names, n))).text,
            0, 0);
    return r;
}

static int load_whole(const char *user, struct root *root, bool try_s3)
{
    const char *path = root->path.text;
    struct hf_catalog all = {0};
    int r = 0;
    if (!hf_ship_is_remote(path))
        r = list_local(user, path, &all);
    else if (!try_s3 || !hf_s3_list(hf_ship_path("%s/", path).text,
                                    hf_ship_path("%s/" HF_CATALOG_END, path).text, &all))
        r = list_remote(path, &all);
    hf_catalog_release(r < 0 ? &all : &root->catalog);
    if (r < 0)
        return r;
    root->catalog = all;
    root->whole = true;
    if (hf_ship_is_remote(path) || uses_cache(root))
        save(root);
    return 0;
}

static int add_range(struct root *root, const char *from, const char *to, struct hf_catalog *part)
{
    int r = hf_catalog_replace(&root->catalog, from, to, part);
    if (r == 0)
        (void)json_array_append_new(
            root->ranges, json_pack("[o, o]", json_string_nocheck(from), json_string_nocheck(to)));
    return r;
}

static bool has_range(const struct root *root, const char *from, const char *to)
{
    for (size_t n = root->whole ? 0 : json_array_size(root->ranges); n-- > 0;)
        if (strcmp(hf_ship_cell(root->ranges, n, 0), from) <= 0 &&
            strcmp(to, hf_ship_cell(root->ranges, n, 1)) <= 0)
            return true;
    return root->whole;
}

static int load(const char *user, struct root *root, const char *from, const char *to)
{
    struct hf_catalog part = {0};
    const char *below = from + strlen(root->path.text);
    bool remote = hf_ship_is_remote(from);
    if (!remote && !root->stamp)
        root->stamp = stamp_of(user, root);
    if (!remote && !root->stamp)
        return -errno;
    if (uses_cache(root) && hf_catalog_load(root->path.text, root->stamp, from, to, &part))
        return add_range(root, from, to, &part);
    if (remote && has_just_failed())
        return -EREMOTEIO;
    /* The look job renews the saved listing, so that it needs no request every few seconds. */
    bool partly = remote && below[1] && !is_excepted(root) &&
                  (!uses_cache(root) || strncmp(below, LOGS, strlen(LOGS)) == 0);
    return partly && hf_s3_list(from, to, &part) ? add_range(root, from, to, &part)
                                                 : load_whole(user, root, !partly);
}

/* ---- Queries ---- */

static struct hf_listing slice(const struct root *root, const char *from, const char *to)
{
    size_t first = hf_catalog_search(&root->catalog, from);
    size_t end = hf_catalog_search(&root->catalog, to);
    return end > first ? (struct hf_listing){root->catalog.files + first, end - first}
                       : (struct hf_listing){0};
}

int hf_listing_range(const char *user, const char *from, const char *to, struct hf_listing *ret)
{
    struct root *root = root_of(from);
    int r = root ? 0 : -EINVAL;
    if (r == 0 && strcmp(from, to) < 0 && !has_range(root, from, to))
        r = load(user, root, from, to);
    *ret = (struct hf_listing){0};
    if (r >= 0)
        *ret = slice(root, from, to);
    return r;
}

/* A shorter prefix that also answers the next queries: the neighbouring logs, or a directory. */
static struct hf_ship_path widen(const struct root *root, const char *prefix)
{
    const char *below = prefix + strlen(root->path.text);
    const char *end = below + 1;
    bool remote = hf_ship_is_remote(prefix);
    if (!remote || strncmp(below, LOGS, strlen(LOGS)) == 0) {
        end = remote ? below + strlen(LOGS) : end;
        size_t length = strcspn(end, "-");
        length = length < NUMBER_MAX ? length : NUMBER_MAX;
        end += length > GROUP_DIGITS ? length - GROUP_DIGITS : length;
    } else if (hf_listing_is_instance(root->path.text)) {
        end = strchrnul(end, '/');
        end += *end == '/';
    }
    return hf_ship_path("%.*s", (int)(end - prefix), prefix);
}

int hf_listing_prefix(const char *user, const char *prefix, struct hf_listing *ret)
{
    struct hf_ship_path to = hf_ship_path("%s" HF_CATALOG_END, prefix);
    struct root *root = root_of(prefix);
    int r = root && prefix[strlen(root->path.text)] ? 0 : -EINVAL;
    if (r == 0 && !has_range(root, prefix, to.text)) {
        struct hf_ship_path wide = widen(root, prefix);
        r = load(user, root, wide.text, hf_ship_path("%s" HF_CATALOG_END, wide.text).text);
    }
    *ret = (struct hf_listing){0};
    if (r >= 0)
        *ret = slice(root, prefix, to.text);
    return r;
}

int hf_listing_recall(const char *user, const char *prefix)
{
    struct hf_ship_path to = hf_ship_path("%s" HF_CATALOG_END, prefix);
    struct root *root = root_of(prefix);
    struct hf_catalog part = {0};
    struct hf_stored stored;
    if (!root || has_range(root, prefix, to.text))
        return root ? 0 : -EINVAL;
    bool usable = hf_catalog_load(root->path.text, 0, prefix, to.text, &part) && part.count;
    for (size_t n = 0; hf_ship_is_remote(prefix) && n < part.count; n++)
        usable &= hf_archive_parse(basename(part.files[n].path), &stored) &&
                  stored.bytes == (uint64_t)part.files[n].bytes;
    if (usable)
        return add_range(root, prefix, to.text, &part);
    hf_catalog_release(&part);
    int r = hf_listing_prefix(user, prefix, &(struct hf_listing){0});
    if (!hf_ship_is_remote(prefix))
        save(root);
    return r;
}
