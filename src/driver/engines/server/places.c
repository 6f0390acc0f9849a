#include "driver/engines/server/places.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/encoding.h"
#include "base/theirs.h"

/* A kernel that does not tell (before 5.8) is believed. */
static bool is_mount_point(const char *path)
{
    struct statx found;
    if (statx(AT_FDCWD, path, 0, STATX_TYPE, &found) < 0)
        return false;
    return !(found.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT) ||
           (found.stx_attributes & STATX_ATTR_MOUNT_ROOT);
}

static int add_disk(struct hf_server_places *places, const char *mount, struct hf_error *error)
{
    struct stat found;
    if (!is_mount_point(mount) || stat(mount, &found) < 0) {
        hf_error_set(error, "no disk is mounted at %s", mount);
        return -ENODEV;
    }
    places->mount = places->mount ? places->mount : mount;
    places->disks[places->count++] = found.st_dev;
    return 0;
}

int hf_server_places_begin(struct hf_server_places *places, const struct hf_driver_request *request,
                           struct hf_strbuf *out, struct hf_error *error)
{
    int r = 0;
    *places = (struct hf_server_places){.request = request, .out = out};
    for (uint32_t d = 0; r == 0 && d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++)
        if (request->disks[d].mount[0])
            r = add_disk(places, request->disks[d].mount, error);
    if (r == 0)
        hf_server_places_look(places, "the data directory", request->engine.data);
    return r;
}

/* Of the path, or of the folder in which it would be made. False: a link on its way leads nowhere,
 * or errno is EACCES. */
static bool find_device(const char *user, const char *path, dev_t *ret)
{
    char at[PATH_MAX];
    struct stat found;
    (void)snprintf(at, sizeof(at), "%s", path);
    while (hf_theirs_stat(user, at, &found) < 0) {
        char *slash = strrchr(at, '/');
        if (errno != ENOENT || hf_theirs_lstat(user, at, &found) == 0 || !slash || slash == at)
            return false;
        *slash = '\0';
    }
    *ret = found.st_dev;
    return true;
}

bool hf_server_places_has(const struct hf_server_places *places, const char *path)
{
    dev_t device;
    bool found = find_device(places->request->engine.user, path, &device);
    if (!found && errno == EACCES)
        return true; /* where its user does not get, the server leaves nothing behind */
    for (unsigned d = 0; found && d < places->count; d++)
        if (places->disks[d] == device)
            return true;
    return places->count == 0;
}

/* Where it is in truth; "" when it is where it says. */
static void resolve(const char *user, const char *path, char *ret)
{
    if (!hf_theirs_realpath(user, path, ret)) {
        ssize_t n = hf_theirs_readlink(user, path, ret, PATH_MAX - 1);
        ret[n > 0 ? n : 0] = '\0';
    }
    if (strcmp(path, ret) == 0)
        ret[0] = '\0';
}

void hf_server_places_check(struct hf_server_places *places, enum hf_finding_code code,
                            const char *what, const char *path, bool was_made)
{
    char full[PATH_MAX], real[PATH_MAX];
    bool whole = path[0] == '/';
    (void)snprintf(full, sizeof(full), "%s%s%s", whole ? "" : places->request->engine.data,
                   whole ? "" : "/", path);
    if (hf_server_places_has(places, full))
        return;
    const char *user = places->request->engine.user;
    resolve(user, full, real);
    bool missing =
        (was_made || real[0]) && hf_theirs_access(user, full, F_OK) < 0 && errno == ENOENT;
    hf_encoding_clean(full); /* a newline would split the finding */
    hf_encoding_clean(real);
    hf_strbuf_addf(hf_strbuf_tag(places->out, missing ? HF_FINDING_DATA_MISSING : code),
                   "%s %s %s%s outside the instance's disks%s. Move it under %s\n", what, full,
                   real[0] ? "points to " : "is", real[0] ? real : "",
                   missing ? " and is missing: it was left on a previous owner"
                           : ": a failover would lose it",
                   places->mount);
}

void hf_server_places_look(struct hf_server_places *places, const char *what, const char *path)
{
    hf_server_places_check(places, HF_FINDING_DATA_LOCAL, what, path, false);
}

int hf_server_files(const struct hf_driver_request *request, hf_server_ask_fn ask,
                    const char *question, uint64_t until_ms, struct hf_strbuf *out)
{
    struct hf_server_places places;
    struct hf_strbuf HF_STRBUF_CLEANUP all;
    const char *line;
    hf_strbuf_init(&all);
    if (hf_server_places_begin(&places, request, &all, NULL) < 0 || places.count == 0)
        return -ENOENT;
    hf_strbuf_clear(&all);
    int r = ask(request, question, until_ms, &all);
    char *lines = r == 0 && all.length ? all.data : NULL;
    while ((line = strsep(&lines, "\n")) != NULL) {
        const char *path = strchr(line, '/');
        if (path && !hf_server_places_has(&places, path))
            hf_strbuf_addf(out, "%s\n", line);
    }
    return r;
}
