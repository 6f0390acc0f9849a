/*
 * tree.c - copies a data directory, as the database user.
 *
 * Symbolic links are followed, so the copy shares no file with the original.
 */
#include <fcntl.h>
#include <fnmatch.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/provision/provision.h"

#define DEPTH_MAX 24U
#define CHUNK (16U << 20)

struct walk {
    struct hf_provision *job;
    const char *user;
    bool copies;
    uint64_t bytes;
};

static bool visit(struct walk *walk, const char *name, unsigned depth);

static bool failed(const struct walk *walk, const char *verb, const char *path)
{
    return hf_provision_fail(walk->job, "user %s cannot %s %s: %s", walk->user, verb, path,
                             strerror(errno));
}

static bool copy_file(struct walk *walk, int from, const struct stat *found, const char *path)
{
    int to = hf_theirs_open(walk->user, path, O_WRONLY | O_CREAT | O_EXCL,
                            0600 | (found->st_mode & 0100));
    ssize_t n = 0;
    bool good = true;
    if (to < 0)
        return failed(walk, "create", path);
    while (good && (n = sendfile(to, from, NULL, CHUNK)) > 0) {
        walk->bytes += (uint64_t)n;
        good = hf_provision_progress(walk->job, walk->bytes, walk->job->bytes);
    }
    if (n < 0)
        good = failed(walk, "copy to", path);
    (void)futimens(to, (struct timespec[]){found->st_atim, found->st_mtim});
    return (close(to) == 0 || failed(walk, "write", path)) && good;
}

static int link_as_user(void *argument)
{
    const char **paths = argument;
    return symlink(paths[0], paths[1]);
}

static bool visit_directory(struct walk *walk, const char *name, const char *from, const char *to,
                            unsigned depth)
{
    const char *external = hf_json_text(walk->job->links, name);
    if (walk->copies &&
        (external[0] ? hf_theirs_do(walk->user, link_as_user, (const char *[]){external, to})
                     : hf_theirs_mkdir(walk->user, to, 0700)) < 0)
        return failed(walk, "create", to);
    errno = ELOOP;
    DIR *directory = depth < DEPTH_MAX ? hf_theirs_opendir(walk->user, from) : NULL;
    const struct dirent *entry;
    bool good = true;
    if (!directory)
        return failed(walk, "read", from);
    while (good && (errno = 0, entry = readdir(directory)) != NULL) {
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
            strcmp(entry->d_name, "lost+found") != 0)
            good = visit(walk, hf_ship_path("%s%s%s", name, depth ? "/" : "", entry->d_name).text,
                         depth + 1);
    }
    good = good && (!errno || failed(walk, "read", from));
    (void)closedir(directory);
    return good;
}

static bool visit(struct walk *walk, const char *name, unsigned depth)
{
    const struct hf_provision *job = walk->job;
    const char *vital = job->engine->vital_file;
    bool renamed = strcmp(name, vital) == 0 && hf_provision_adopter(job).text[0];
    struct hf_ship_path from =
        hf_ship_path("%s/%s%s", job->original.engine.data, name, renamed ? HF_ADOPTED_SUFFIX : "");
    struct hf_ship_path to =
        hf_ship_path("%s/" HF_COPY_MAKING "/%s", job->target.engine.data, name);
    struct stat found;
    if (fnmatch(hf_ship_path("%s.adopt*", vital).text, name, 0) == 0)
        return true;
    if (hf_theirs_stat(walk->user, from.text, &found) <
        0) /* a running server can delete a file during the measuring */
        return (!walk->copies && errno == ENOENT &&
                hf_theirs_lstat(walk->user, from.text, &found) < 0) ||
               failed(walk, "read", from.text);
    if (S_ISDIR(found.st_mode))
        return visit_directory(walk, name, from.text, to.text, depth);
    if (!S_ISREG(found.st_mode))
        return S_ISSOCK(found.st_mode) ||
               hf_provision_fail(walk->job, "cannot copy the special file %s", from.text);
    int fd = hf_theirs_open(walk->user, from.text, O_RDONLY, 0);
    if (fd < 0) /* package scripts write the upgrade note as root, and no server reads it */
        return (!walk->copies && errno == ENOENT) ||
               fnmatch("*_upgrade_info", name, FNM_PATHNAME) == 0 ||
               failed(walk, "read", from.text);
    bool good = !walk->copies || copy_file(walk, fd, &found, to.text);
    walk->bytes += walk->copies ? 0 : (uint64_t)found.st_size;
    (void)close(fd);
    return good;
}

/* One hf_theirs_do around the whole walk would delay signals until its end. */
static bool walk_tree(struct hf_provision *job, bool copies)
{
    struct walk walk = {.job = job, .user = job->target.engine.user, .copies = copies};
    bool done = visit(&walk, "", 0);
    job->bytes = walk.bytes;
    return done;
}

bool hf_provision_measure(struct hf_provision *job)
{
    return walk_tree(job, false);
}

bool hf_provision_copy(struct hf_provision *job)
{
    return walk_tree(job, true);
}
