/*
 * locations.c - the locations of a database, and the moves that replace their files.
 *
 * Root only creates and removes empty directories. The engine's user moves the files in two phases:
 * the current files out, then the new files in. A journal in the data directory lists the phases
 * that remain. Each phase can be repeated, so the job can be killed at any moment.
 */
#include "driver/engines/server/locations.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/child.h"
#include "base/match.h"
#include "base/theirs.h"
#include "driver/disk/folder.h"
#include "driver/disk/stamp.h"
#include "driver/engines/server/copy.h"

#define SOCKET_DIRECTORY_MAX 90U
#define DIRECTORY (O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
#define PROBE ".holdfast-absent"

static int fail_on(const struct hf_replacement *job, const char *what, const char *path)
{
    return hf_ship_fail(job->ship, "cannot %s %s: %s", what, path, strerror(errno));
}

static const char *name_of(const struct hf_ship_path *path)
{
    return strrchr(path->text, '/') + 1;
}

/* ---- Locations ---- */

/* Linux reports EXDEV before it looks for the file, so a rename also detects bind mounts. */
static int open_parent(struct hf_replacement *job, struct hf_location *at, int directory)
{
    const struct hf_location *data = job->locations;
    struct stat parent;
    if (at != data && at->device == data->device &&
        renameat(directory, PROBE, data->parent, PROBE) < 0 && errno != EXDEV) {
        at->stem = data->stem;
        at->parent = data->parent;
        return 0;
    }
    at->stem = at->path;
    at->parent = openat(directory, "..", DIRECTORY);
    if (at->parent < 0 || fstat(at->parent, &parent) < 0)
        return fail_on(job, "access the parent of", at->path.text);
    if (parent.st_dev == at->device && renameat(directory, PROBE, at->parent, PROBE) < 0 &&
        errno != EXDEV)
        return 0;
    (void)close(at->parent);
    struct hf_ship_path inside = hf_ship_path("%s/" HF_REPLACE_INSIDE, at->path.text);
    at->stem = hf_ship_path("%s/%s", inside.text, job->layout->not_backed_up);
    (void)hf_theirs_mkdir(job->ship->user, inside.text, 0700);
    at->parent = hf_theirs_open(job->ship->user, inside.text, DIRECTORY, 0);
    return at->parent < 0 ? fail_on(job, "create", inside.text) : 0;
}

/* The top of a new file system belongs to root. */
static int claim(struct hf_replacement *job, struct hf_location *at, int directory)
{
    struct stat found;
    if (fstat(directory, &found) < 0)
        return fail_on(job, "access", at->path.text);
    at->device = found.st_dev;
    if (found.st_uid == job->user.uid)
        return 0;
    json_auto_t *entries = hf_replace_entries(job, at, "*");
    if (entries && !json_array_size(entries) &&
        hf_json_contains(json_object_get(job->request, "mounts"), at->path.text) &&
        fchmod(directory, 0700) == 0 && fchown(directory, job->user.uid, job->user.gid) == 0)
        return 0;
    return hf_ship_fail(job->ship, "%s is not a directory of user %s", at->path.text,
                        job->ship->user);
}

int hf_replace_add(struct hf_replacement *job, const char *role, const json_t *about)
{
    const char *user = job->ship->user;
    const char *path = hf_json_text(about, "path");
    struct hf_location *all = reallocarray(job->locations, job->count + 1, sizeof(*all));
    if (!all)
        return hf_ship_fail(job->ship, "out of memory");
    job->locations = all;
    struct hf_location *at = &all[job->count];
    *at = (struct hf_location){.role = role, .about = about};
    if (job->check && job->count && hf_theirs_access(user, path, F_OK) < 0 && errno == ENOENT)
        return 0;
    /* A path can come from the database, so root creates it only on the member's disks. */
    const char *home = hf_json_text(about, "trusted");
    if (!hf_copy_make_directory(user, path) && (home[0] || hf_ship_on_disks(job->request, path))) {
        (void)hf_folder_make(home[0] ? home : path, job->user.uid, job->user.gid);
        (void)hf_copy_make_directory(user, path);
    }
    int fd = hf_theirs_realpath(user, path, at->path.text)
                 ? hf_theirs_open(user, at->path.text, DIRECTORY, 0)
                 : -1;
    if (fd < 0)
        return hf_ship_fail(job->ship, "cannot access %s: %s; create it for user %s", path,
                            strerror(errno), user);
    int r = claim(job, at, fd) < 0 ? -EIO : open_parent(job, at, fd);
    (void)close(fd);
    job->count += r == 0;
    job->work = hf_location_sibling(all, HF_REPLACE_NEW);
    if (strlen(job->work.text) > SOCKET_DIRECTORY_MAX || strpbrk(job->work.text, " ,'\"\\$`"))
        return hf_ship_fail(job->ship, HF_REPLACE_UNSUPPORTED,
                            "engine.data is very long or has special characters");
    return r;
}

/* The engine's user can edit the file from which `other` comes, so root trusts none of its paths.
 */
int hf_replace_locate(struct hf_replacement *job, const json_t *request, json_t *other)
{
    json_t *all = job->described;
    if (job->layout->locations(job->ship, request, all) < 0)
        return hf_ship_fail(job->ship, HF_REPLACE_UNSUPPORTED, job->ship->error.text);
    for (void *at = json_object_iter(other); at; at = json_object_iter_next(other, at))
        (void)json_object_del(json_object_iter_value(at), "trusted");
    (void)json_object_update_missing(all, other);
    for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at)) {
        const char *role = json_object_iter_key(at);
        json_t *about = json_object_iter_value(at);
        if (other && (!json_object_get(other, role) ||
                      hf_json_bool(json_object_get(other, role), "abandoned")))
            (void)json_object_set(about, "abandoned", json_true());
        if (strchr(role, '/') || hf_replace_add(job, role, about) < 0)
            return -EIO;
    }
    return 0;
}

/* The files of the disk stay, and so does a directory that contains another location. */
static bool stays(const struct hf_replacement *job, const struct hf_location *at, const char *name)
{
    for (size_t n = 0; n < job->count; n++)
        if (hf_path_within(job->locations[n].path.text,
                           hf_ship_path("%s/%s", at->path.text, name).text))
            return true;
    return fnmatch("@(.|..|lost+found|.holdfast*|" HF_STAMP_FILE "|" HF_REPLACE_JOURNAL ")", name,
                   FNM_EXTMATCH) == 0;
}

static json_t *list(const struct hf_replacement *job, const struct hf_location *at,
                    const char *path, const char *pattern)
{
    DIR *directory = hf_theirs_opendir(job->ship->user, path);
    if (!directory)
        return NULL;
    json_auto_t *names = json_array();
    int r = 0;
    for (const struct dirent *entry; r == 0 && (entry = readdir(directory)) != NULL;)
        if (fnmatch(pattern, entry->d_name, FNM_EXTMATCH) == 0 && !stays(job, at, entry->d_name))
            r = json_array_append_new(names, json_string(entry->d_name));
    (void)closedir(directory);
    errno = EILSEQ;
    return r == 0 ? json_incref(names) : NULL;
}

json_t *hf_replace_entries(const struct hf_replacement *job, const struct hf_location *at,
                           const char *pattern)
{
    return list(job, at, at->path.text, pattern);
}

struct hf_ship_path hf_replace_suffix(const char *action, uint64_t time_ms)
{
    char text[32];
    struct tm utc;
    (void)strftime(text, sizeof(text), "%Y%m%d-%H%M%SZ",
                   gmtime_r(&(time_t){(time_t)(time_ms / 1000)}, &utc));
    return hf_ship_path("before-%s-%s", action, text);
}

/* Creates and opens STEM.SUFFIX, or removes it if it is empty. */
static int open_sibling(const struct hf_location *at, const char *suffix, bool wanted)
{
    struct hf_ship_path path = hf_location_sibling(at, suffix);
    if (!wanted)
        return unlinkat(at->parent, name_of(&path), AT_REMOVEDIR);
    if (mkdirat(at->parent, name_of(&path), 0700) < 0 && errno != EEXIST)
        return -1;
    return openat(at->parent, name_of(&path), DIRECTORY);
}

/* The engine's user may have renamed somebody else's directory to this name. */
static bool may_hand_over(const struct hf_replacement *job, int fd)
{
    struct stat found;
    if (fstat(fd, &found) == 0 && found.st_uid == job->user.uid)
        return true;
    DIR *directory = fdopendir(fcntl(fd, F_DUPFD_CLOEXEC, 0));
    unsigned entries = 0; /* including . and .. */
    while (directory && entries <= 2 && readdir(directory))
        entries++;
    if (directory)
        (void)closedir(directory);
    errno = EEXIST;
    return entries == 2;
}

int hf_replace_prepare(struct hf_replacement *job, const char *suffix)
{
    for (size_t n = 0; n < job->count; n++) {
        int fd = open_sibling(&job->locations[n], suffix, true);
        int r = fd >= 0 && may_hand_over(job, fd) && fchown(fd, job->user.uid, job->user.gid) == 0
                    ? 0
                    : fail_on(job, "create", hf_location_sibling(&job->locations[n], suffix).text);
        if (fd >= 0)
            (void)close(fd);
        if (r < 0)
            return r;
    }
    return 0;
}

void hf_replace_prune(const struct hf_replacement *job, const char *suffix)
{
    for (size_t n = 0; n < job->count; n++)
        (void)open_sibling(&job->locations[n], suffix, false);
}

void hf_replace_empty(const struct hf_replacement *job, const char *suffix)
{
    for (size_t k = 0; k < job->count; k++) {
        struct hf_ship_path directory = hf_location_sibling(&job->locations[k], suffix);
        json_auto_t *names = hf_ship_names(NULL, directory.text);
        for (size_t n = 0; n < json_array_size(names); n++)
            (void)hf_ship_remove(
                hf_ship_path("%s/%s", directory.text, json_string_value(json_array_get(names, n)))
                    .text);
    }
}

/* ---- Moves ---- */

/* A step without names points the symbolic link `from` at `to`. */
static int add_step(json_t *journal, const char *phase, const char *from, const char *to,
                    json_t *names)
{
    return json_array_append_new(
        json_object_get(journal, phase),
        json_pack("{s:s, s:s, s:O*}", "from", from, "to", to, "names", names));
}

static int plan_location(struct hf_replacement *job, const struct hf_location *at,
                         const char *source, const char *kept, json_t *journal)
{
    struct hf_ship_path from = hf_location_files(at, source);
    struct hf_ship_path to = hf_location_files(at, kept);
    const char *link = hf_json_text(at->about, "link");
    json_auto_t *incoming =
        hf_json_bool(at->about, "abandoned") ? json_array() : list(job, at, from.text, "*");
    if (!incoming)
        return fail_on(job, "read", from.text);
    json_auto_t *outgoing = hf_replace_entries(job, at, hf_json_text(at->about, "files"));
    if (!outgoing)
        return fail_on(job, "read", at->path.text);
    int r = json_array_extend(outgoing, incoming); /* so that no file is overwritten */
    for (size_t n = 0; n < json_array_size(outgoing); n++) {
        struct stat found;
        struct hf_ship_path path =
            hf_ship_path("%s/%s", at->path.text, json_string_value(json_array_get(outgoing, n)));
        if (hf_theirs_lstat(job->ship->user, path.text, &found) == 0 && S_ISDIR(found.st_mode) &&
            (found.st_dev != at->device || hf_theirs_access(job->ship->user, path.text, W_OK) < 0))
            return hf_ship_fail(
                job->ship, "cannot move %s: it is a mount point, or user %s cannot write to it",
                path.text, job->ship->user);
    }
    r |= add_step(journal, "out", at->path.text, to.text, outgoing);
    if (json_array_size(incoming))
        r |= add_step(journal, "in", from.text, at->path.text, incoming);
    if (link[0]) {
        r |= add_step(journal, "in", hf_ship_path("%s/%s", job->locations->path.text, link).text,
                      hf_json_text(at->about, "path"), NULL);
        r |=
            add_step(journal, "in",
                     hf_ship_path("%s/%s", hf_location_files(job->locations, kept).text, link).text,
                     to.text, NULL);
    }
    return r ? hf_ship_fail(job->ship, "%s is not a UTF-8 path", at->path.text) : 0;
}

json_t *hf_replace_plan(struct hf_replacement *job, const char *source, const char *kept)
{
    json_auto_t *journal = json_pack("{s:[], s:[]}", "out", "in");
    for (size_t n = 0; n < job->count; n++)
        if (plan_location(job, &job->locations[n], source, kept, journal) < 0)
            return NULL;
    return json_incref(journal);
}

static int sync_disk(const struct hf_replacement *job, const char *path)
{
    int fd = hf_theirs_open(job->ship->user, path, O_RDONLY | O_DIRECTORY, 0);
    int r = fd < 0 || syncfs(fd) < 0 ? fail_on(job, "sync", path) : 0;
    if (fd >= 0)
        (void)close(fd);
    return r;
}

int hf_replace_sync(const struct hf_replacement *job)
{
    for (size_t n = 0; n < job->count; n++)
        if ((!n || job->locations[n].device != job->locations->device) &&
            sync_disk(job, job->locations[n].path.text) < 0)
            return -EIO;
    return 0;
}

/* Performs a step, as the engine's user. A missing file was moved before an interruption. */
static int exchange(const struct hf_replacement *job, const json_t *step)
{
    const char *from = hf_json_text(step, "from");
    const char *to = hf_json_text(step, "to");
    const json_t *names = json_object_get(step, "names");
    struct stat found;
    if (!names) {
        struct hf_ship_path draft = hf_ship_path("%s.new", from);
        if (lstat(from, &found) < 0 || !S_ISLNK(found.st_mode))
            return 0;
        (void)unlink(draft.text);
        if (symlink(to, draft.text) < 0 || rename(draft.text, from) < 0)
            return fail_on(job, "update", from);
        return sync_disk(job, dirname(draft.text));
    }
    if (mkdir(to, 0700) < 0 && errno != EEXIST)
        return fail_on(job, "create", to);
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        struct hf_ship_path file = hf_ship_path("%s/%s", from, name);
        if (rename(file.text, hf_ship_path("%s/%s", to, name).text) < 0 && errno != ENOENT)
            return fail_on(job, "move", file.text);
    }
    return sync_disk(job, from);
}

struct moves {
    struct hf_replacement *job;
    json_t *journal;
};

static int run_phases(void *argument)
{
    const struct moves *moves = argument;
    const struct hf_replacement *job = moves->job;
    if (hf_replace_sync(job) < 0)
        return -EIO;
    for (const char *const *phase = HF_ARGV("out", "in"); *phase; phase++) {
        const json_t *steps = json_object_get(moves->journal, *phase);
        if (hf_ship_write(moves->journal, job->ship->data, HF_REPLACE_JOURNAL, true,
                          &job->ship->error) < 0)
            return -EIO;
        for (size_t n = 0; n < json_array_size(steps); n++)
            if (exchange(job, json_array_get(steps, n)) < 0)
                return -EIO;
        (void)json_object_del(moves->journal, *phase);
    }
    return hf_ship_write(moves->journal, job->ship->data, HF_REPLACE_JOURNAL, true,
                         &job->ship->error);
}

static struct hf_ship_path journal_path(const struct hf_replacement *job)
{
    return hf_ship_path("%s/" HF_REPLACE_JOURNAL, job->ship->data);
}

int hf_replace_complete(struct hf_replacement *job, json_t *journal)
{
    if (hf_theirs_do(job->ship->user, run_phases, &(struct moves){job, journal}) < 0)
        return -EIO;
    if (hf_theirs_unlink(job->ship->user, journal_path(job).text) < 0)
        return hf_ship_fail(job->ship, "cannot delete %s: %s", journal_path(job).text,
                            strerror(errno));
    return hf_replace_sync(job);
}

int hf_replace_finish_moves(struct hf_replacement *job)
{
    json_auto_t *journal = hf_ship_read(job->ship->user, journal_path(job).text);
    if (journal)
        return hf_replace_complete(job, journal);
    return errno == ENOENT ? 0
                           : hf_ship_fail(job->ship, "cannot read %s: %s", journal_path(job).text,
                                          strerror(errno));
}
