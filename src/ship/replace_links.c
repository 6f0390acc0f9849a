/*
 * replace_links.c - the files that an upgrade, or the second pass of a restore, leaves unchanged.
 *
 * A conversion hard-links them from the old data. A replica that has replayed the whole log has
 * equivalent files, so it links its own and needs only the rest.
 */
#include <fcntl.h>
#include <fts.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/disk/stamp.h"
#include "ship/replace.h"

#define FILE_TIME_MS 1100U /* some file systems record whole seconds */
#define CHUNK_BYTES (1U << 30)

struct hf_ship_path hf_links_staged(const struct hf_location *at)
{
    return hf_ship_path("%s.staged", hf_location_files(at, HF_REPLACE_NEW).text);
}

/* The directory of a location's current files. Where an upgrade writes into a location, each
 * version has a subdirectory there. */
static struct hf_ship_path old_root(const struct hf_replacement *job, const struct hf_location *at)
{
    if (hf_json_bool(job->record, "resumed"))
        return hf_links_staged(at);
    if (!json_object_get(at->about, "converted"))
        return at->path;
    json_auto_t *names = hf_replace_entries(job, at, hf_json_text(at->about, "files"));
    return hf_ship_path("%s/%s", at->path.text,
                        json_array_size(names) ? json_string_value(json_array_get(names, 0)) : "");
}

static struct hf_ship_path old_path(const struct hf_location *at, const char *root,
                                    const char *name)
{
    size_t skipped = json_object_get(at->about, "converted") ? strcspn(name, "/") : 0;
    return hf_ship_path("%s/%s", root, name + skipped);
}

/* Replaces a hard link by a copy, which shares the blocks if the file system can. */
static int unshare_file(const char *path)
{
    int from = open(path, O_RDONLY | O_CLOEXEC);
    int to = from < 0 || unlink(path) < 0
                 ? -1
                 : open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    ssize_t copied = to < 0 ? -1 : ioctl(to, FICLONE, from) != 0;
    while (copied > 0)
        copied = sendfile(to, from, NULL, CHUNK_BYTES);
    int cause = errno;
    (void)close(from);
    (void)close(to);
    errno = cause;
    return (int)copied;
}

bool hf_links_can_clone(const struct hf_replacement *job)
{
    bool clones = true;
    for (size_t n = 0; clones && n < job->count; n++) {
        struct hf_ship_path work = hf_location_sibling(&job->locations[n], HF_REPLACE_NEW);
        int from = open(work.text, O_RDWR | O_TMPFILE | O_CLOEXEC, 0600);
        int to = open(work.text, O_RDWR | O_TMPFILE | O_CLOEXEC, 0600);
        clones = write(from, "", 1) == 1 && ioctl(to, FICLONE, from) == 0;
        (void)close(from);
        (void)close(to);
    }
    return clones;
}

static FILE *open_list(const char *directory, const struct hf_location *at, const char *kind,
                       const char *mode)
{
    return fopen(hf_ship_path("%s/%s.%s", directory, at->role, kind).text, mode);
}

static struct hf_ship_path inodes_path(const struct hf_replacement *job,
                                       const struct hf_location *at)
{
    return hf_ship_path("%s/%s.inodes", job->work.text, at->role);
}

/* The inode reveals a rename. */
static struct hf_ship_path version_of(const struct stat *file)
{
    return hf_ship_path("%ju %jd %jd.%ld", (uintmax_t)file->st_ino, (intmax_t)file->st_size,
                        (intmax_t)file->st_ctime, file->st_ctim.tv_nsec);
}

/* The stamp is not sent, so a replica could not link it. */
static int note_tree(struct hf_replacement *job, const struct hf_location *at)
{
    struct hf_ship_path top = hf_location_files(at, HF_REPLACE_NEW);
    json_auto_t *inodes = json_object();
    FTS *tree = fts_open((char *[]){top.text, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    for (FTSENT *entry; tree && (entry = fts_read(tree)) != NULL;)
        if (entry->fts_info == FTS_F && strcmp(entry->fts_name, HF_STAMP_FILE) != 0)
            hf_ship_set_text(inodes, entry->fts_path + strlen(top.text) + 1,
                             version_of(entry->fts_statp).text);
    if (tree)
        (void)fts_close(tree);
    return json_dump_file(inodes, inodes_path(job, at).text, JSON_COMPACT);
}

int hf_links_note_staged(struct hf_replacement *job)
{
    for (size_t n = 0; n < job->count; n++)
        if (note_tree(job, &job->locations[n]) < 0)
            return hf_ship_fail(job->ship, "cannot write to %s: %s", job->work.text,
                                strerror(errno));
    hf_process_sleep(hf_monotonic_ms() + FILE_TIME_MS); /* a later write must get another time */
    return 0;
}

static bool is_as_staged(const json_t *inodes, const char *name, const FTSENT *entry)
{
    return entry->fts_info == FTS_F && hf_json_is(inodes, name, version_of(entry->fts_statp).text);
}

static int list_tree(struct hf_replacement *job, const struct hf_location *at, bool shared,
                     FILE *links, FILE *files)
{
    struct hf_ship_path top = hf_location_files(at, HF_REPLACE_NEW);
    struct hf_ship_path root = old_root(job, at);
    FTS *tree = fts_open((char *[]){top.text, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    json_auto_t *inodes = json_load_file(inodes_path(job, at).text, 0, NULL);
    int r = tree ? 0 : -1;
    for (FTSENT *entry; r == 0 && (entry = fts_read(tree)) != NULL;) {
        const char *name = entry->fts_path + strlen(top.text) + 1;
        struct stat old;
        if (entry->fts_info == FTS_DP || !entry->fts_level)
            continue;
        bool linked = entry->fts_info == FTS_F && entry->fts_statp->st_nlink > 1;
        bool same = linked && stat(old_path(at, root.text, name).text, &old) == 0 &&
                    old.st_ino == entry->fts_statp->st_ino;
        same |= is_as_staged(inodes, name, entry);
        errno = entry->fts_errno;
        if (errno || fprintf(same ? links : files, "%s%c", name, '\0') < 0 ||
            (linked && !shared && unshare_file(entry->fts_path) < 0))
            r = -1;
    }
    if (r < 0)
        r = hf_ship_fail(job->ship, "cannot copy or list the files in %s: %s", top.text,
                         strerror(errno));
    if (tree)
        (void)fts_close(tree);
    return r;
}

int hf_links_list(struct hf_replacement *job, bool shared)
{
    int r = 0;
    for (size_t n = 0; r == 0 && n < job->count; n++) {
        FILE *links = open_list(job->work.text, &job->locations[n], "links", "we");
        FILE *files = open_list(job->work.text, &job->locations[n], "files", "we");
        r = links && files ? list_tree(job, &job->locations[n], shared, links, files) : 0;
        bool written = links && fclose(links) == 0;
        if (!(files && fclose(files) == 0 && written) && r == 0)
            r = hf_ship_fail(job->ship, "cannot write to %s: %s", job->work.text, strerror(errno));
    }
    return r;
}

int hf_links_make(struct hf_replacement *job, const struct hf_location *at)
{
    struct hf_ship_path top = hf_location_files(at, HF_REPLACE_NEW);
    struct hf_ship_path root = old_root(job, at);
    FILE *links = open_list(top.text, at, "links", "re");
    char *name = NULL;
    size_t room = 0;
    int r = links ? 0 : hf_ship_fail(job->ship, "%s has no list of links", top.text);
    while (r == 0 && getdelim(&name, &room, '\0', links) > 0) {
        struct hf_ship_path old = old_path(at, root.text, name);
        struct hf_ship_path to = hf_ship_path("%s/%s", top.text, name);
        int cause = link(old.text, to.text) < 0 ? errno : 0;
        if (cause && (cause != ENOENT || hf_json_bool(job->record, "resumed") ||
                      !job->shipper->upgrade->do_without(job->ship, old.text, to.text)))
            r = hf_ship_fail(job->ship, "cannot link %s: %s", old.text, strerror(cause));
    }
    free(name);
    if (links)
        (void)fclose(links);
    (void)unlink(hf_ship_path("%s/%s.links", top.text, at->role).text);
    return r;
}
