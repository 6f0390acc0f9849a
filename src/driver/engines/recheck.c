/*
 * recheck.c - would the engine that runs here start again as its files are now, and does it keep
 * what it acknowledges?
 *
 * Happy path: nothing in its data directory has changed since the last look, and its program is not
 * run again for it. Else it is asked, and the first thing that speaks against it is told. Before
 * a planned stop (request->here) its places come first: what stays behind is not to be mended
 * later. Failure modes: it cannot be asked, or its files change or leave meanwhile -> no print, and
 * all of it is asked again at the next look; that it does not answer is the probe's business.
 */
#include "base/theirs.h"
#include "driver/engines/examine.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/file.h"

/* ---- Whether anything has changed ---- */

static uint64_t add(uint64_t hash, const void *data, size_t length)
{
    const uint8_t *at = data;
    for (size_t i = 0; i < length; i++)
        hash = (hash ^ at[i]) * UINT64_C(1099511628211);
    return hash;
}

/* Files of settings, folders of them, and keys. */
static bool matters(const char *name)
{
    static const char *const ends[] = {".conf", ".cnf", ".d", ".crt", ".key", ".pem"};
    const char *dot = strrchr(name, '.');
    for (size_t e = 0; dot && e < sizeof(ends) / sizeof(ends[0]); e++)
        if (strcmp(dot, ends[e]) == 0)
            return true;
    return false;
}

static uint64_t rights(const struct stat *st)
{
    return (uint64_t)st->st_uid << 16 | st->st_mode;
}

/* In whatever order the folder has them. What the server makes and writes leaves it as it is. */
static uint64_t print_folder(int folder, bool below)
{
    uint64_t print = 0;
    DIR *dir = folder < 0 ? NULL : fdopendir(folder);
    const struct dirent *entry;
    struct stat own = {0};
    if (dir && fstat(folder, &own) == 0)
        print = rights(&own);
    while (dir && (entry = readdir(dir)) != NULL) {
        struct stat st;
        if (fstatat(dirfd(dir), entry->d_name, &st, 0) < 0)
            continue;
        if (st.st_uid != own.st_uid || !(st.st_mode & S_IWUSR))
            print += rights(&st);
        if (!matters(entry->d_name))
            continue;
        uint64_t one = add(UINT64_C(14695981039346656037), entry->d_name, strlen(entry->d_name));
        one = add(one, &st.st_ctim, sizeof(st.st_ctim));
        print += add(one, &st.st_size, sizeof(st.st_size));
        if (!below && S_ISDIR(st.st_mode))
            print += print_folder(
                openat(dirfd(dir), entry->d_name, O_RDONLY | O_DIRECTORY | O_CLOEXEC), true);
    }
    if (dir)
        (void)closedir(dir);
    else if (folder >= 0)
        (void)close(folder);
    return print;
}

struct printing {
    const char *data;
    uint64_t print;
};

/* As the engine's user. Of a folder that is closed to it, its rights are what may change. */
static int print_data(void *argument)
{
    struct printing *printing = argument;
    struct stat own;
    int folder = open(printing->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool closed = folder < 0 && stat(printing->data, &own) == 0;
    printing->print = closed ? rights(&own) : print_folder(folder, false);
    return 0;
}

static uint64_t print_of(const struct hf_driver_engine *engine)
{
    struct printing printing = {engine->data, 0};
    if (engine->data[0])
        (void)hf_theirs_do(engine->user, print_data, &printing);
    uint64_t print = printing.print;
    print = add(print, engine->settings, strlen(engine->settings));
    print = add(print, engine->degraded, strlen(engine->degraded));
    return print ? print : 1;
}

/* ---- The look ---- */

/* Several findings become one line, with the first specific code. */
static void tell(struct hf_strbuf *found, struct hf_driver_reply *reply)
{
    size_t length = found->length;
    while (length > 0 && found->data[length - 1] == '\n')
        found->data[--length] = '\0';
    reply->finding = hf_strbuf_tag_of(found, found->data);
    for (char *at = found->data; (at = strchr(at, '\n')) != NULL;) {
        *at = ';';
        if (reply->finding == HF_FINDING_OTHER)
            reply->finding = hf_strbuf_tag_of(found, at + 1);
    }
    hf_cut(reply->text, sizeof(reply->text), "%s", found->data);
}

static void look_at_places(const struct hf_driver_request *request, uint64_t until_ms,
                           struct hf_driver_reply *reply)
{
    struct hf_strbuf HF_STRBUF_CLEANUP found;
    const char *line;
    hf_strbuf_init(&found);
    if (hf_engine_examine(request, HF_EXAMINE_PLACES, until_ms, &found) < 0)
        return;
    char *lines = found.length ? found.data : NULL;
    while ((line = strsep(&lines, "\n")) != NULL &&
           hf_finding_severity(hf_strbuf_tag_of(&found, line)) != HF_FINDING_IS_DATA_LOSS) {
    }
    reply->recheck.whole = !line;
    reply->recheck.stays = line;
    reply->finding = line ? hf_strbuf_tag_of(&found, line) : HF_FINDING_OTHER;
    hf_cut(reply->text, sizeof(reply->text), "%s", line ? line : "");
}

/* It serves on with the files that it has, and a start makes new ones. */
static bool is_out_of_inodes(const char *path, struct hf_driver_reply *reply)
{
    struct hf_file_room room;
    if (hf_file_room(path, &room) < 0 || room.inode || room.read_only)
        return false;
    (void)snprintf(reply->text, sizeof(reply->text), "%.200s has no inodes left (df -i)", path);
    return true;
}

/* Its log may be on another disk than its data. What a service needs nobody knows. */
static bool lacks_inodes(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    if (!request->engine.data[0])
        return false;
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++)
        if (is_out_of_inodes(request->disks[d].mount, reply))
            return true;
    return false;
}

void hf_engine_recheck(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    static const enum hf_examination order[] = {HF_EXAMINE_SETTINGS, HF_EXAMINE_DURABLE,
                                                HF_EXAMINE_SERVES};
    hf_theirs_glance(request->print != 0);
    uint64_t began_ms = hf_monotonic_ms(), print = print_of(&request->engine);
    hf_theirs_glance(false);
    struct hf_strbuf HF_STRBUF_CLEANUP found;
    hf_strbuf_init(&found);
    if (request->here)
        look_at_places(request, hf_driver_eighths(request, began_ms, 2), reply);
    if (reply->recheck.stays || lacks_inodes(request, reply))
        return;
    reply->recheck.print = print;
    reply->recheck.same = print == request->print;
    hf_engine_examine_together(request, true);
    for (unsigned i = 0; !reply->recheck.same && i < 3 && !found.length; i++) {
        uint64_t until_ms = hf_driver_eighths(request, began_ms, i ? 7 : 5);
        int r = hf_engine_examine(request, order[i], until_ms, &found);
        if (r < 0 && r != -EOPNOTSUPP)
            reply->recheck.print = 0;
        else if (order[i] == HF_EXAMINE_SETTINGS)
            reply->recheck.starts = !found.length;
        reply->recheck.loses = found.length && order[i] == HF_EXAMINE_DURABLE;
        reply->recheck.in_part = found.length && order[i] == HF_EXAMINE_SERVES;
    }
    hf_engine_examine_together(request, false);
    if (!reply->recheck.same && print_of(&request->engine) != print) {
        reply->recheck.print = 0;
        reply->recheck.starts = false;
        hf_strbuf_clear(&found);
    }
    tell(&found, reply);
}
