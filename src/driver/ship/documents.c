/*
 * documents.c - the JSON documents of a remote repository.
 *
 * Starting rclone takes about 0.1 s, and each request has a price. One rclone process therefore
 * updates this node's copy of all documents of an instance.
 */
#include <fcntl.h>
#include <ftw.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "driver/ship/auth.h"
#include "driver/ship/listing.h"
#include "driver/ship/rclone.h"

#define OPEN_DIRECTORIES 8

static json_t *known; /* by root */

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
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        struct hf_ship_path path = hf_ship_path("%s/%s", copy, name);
        struct stat found;
        struct stat listed;
        if (hf_listing_is_instance(root) ||
            (stat(path.text, &found) == 0 &&
             hf_repo_stat(NULL, hf_ship_path("%s/%s", root, name).text, &listed) == 0 &&
             found.st_mtime < listed.st_mtime))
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
        r = hf_listing_run(
            HF_ARGV("sync", "--filter=- /log/**", "--filter=- /config/**",
                    ("--filter=- /" HF_AUTH_RECORD "*"), /* large, and seldom needed */
                    "--filter=+ *.json", "--filter=+ /backlog/*", "--filter=- *", "--transfers=16",
                    hf_rclone_directory(root).text, copy.text),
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

json_t *hf_documents_of(const char *path)
{
    struct hf_ship_path root = hf_listing_root(path);
    json_t *documents = json_object_get(known, root.text);
    if (documents)
        return documents;
    documents = synchronize(root.text);
    known = known ? known : json_object();
    return documents && json_object_set_new(known, root.text, documents) == 0 ? documents : NULL;
}

void hf_documents_record(const char *path, const json_t *document)
{
    json_t *documents = json_object_get(known, hf_listing_root(path).text);
    if (document)
        (void)json_object_set_new(documents, path, json_deep_copy(document));
    else
        (void)json_object_del(documents, path);
}

void hf_repo_refresh(void)
{
    hf_repo_refresh_listings();
    json_object_clear(known);
}
