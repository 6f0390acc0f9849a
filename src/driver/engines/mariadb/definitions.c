/*
 * definitions.c - syncs the definition files that MariaDB writes without fsync.
 *
 * A power failure before the kernel's write-back leaves TABLE.par empty, and the partitioned table
 * unreadable with all its committed rows. db.opt holds a database's default character set. A child
 * process that runs as the engine's user syncs these files as soon as the server closes them.
 */
#include <fcntl.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "base/child.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/mariadb.h"
#include "driver/ship/ship.h"

struct watcher {
    const struct hf_driver_engine *engine;
    json_t *paths; /* of the database directories, by watch descriptor */
};

static void sync_file(const struct watcher *watcher, const char *directory, const char *name)
{
    const char *suffix = strrchr(name, '.');
    if (!suffix || (strcmp(suffix, ".par") != 0 && strcmp(suffix, ".opt") != 0))
        return;
    int fd = hf_theirs_open(watcher->engine->user, hf_ship_path("%s/%s", directory, name).text,
                            O_RDONLY, 0);
    if (fd < 0)
        return;
    (void)fsync(fd);
    (void)close(fd);
}

static int add_watch(const char *directory, uint32_t events)
{
    return inotify_add_watch(HF_CHILD_FD, directory, events | IN_MOVED_TO | IN_ONLYDIR);
}

/* Also syncs what was written before the watch existed. */
static void watch_database(struct watcher *watcher, const char *name)
{
    struct hf_ship_path path = hf_ship_path("%s/%s", watcher->engine->data, name);
    int watch = add_watch(path.text, IN_CLOSE_WRITE);
    if (watch >= 0)
        hf_ship_set_text(watcher->paths, hf_ship_path("%d", watch).text, path.text);
    json_auto_t *files = hf_ship_names(NULL, path.text);
    for (size_t n = 0; n < json_array_size(files); n++)
        sync_file(watcher, path.text, json_string_value(json_array_get(files, n)));
}

static void watch_all(struct watcher *watcher)
{
    json_auto_t *names = hf_ship_names(NULL, watcher->engine->data);
    for (size_t n = 0; n < json_array_size(names); n++)
        watch_database(watcher, json_string_value(json_array_get(names, n)));
}

static int run(void *user, int fd)
{
    const struct hf_driver_engine *engine = user;
    struct watcher watcher = {engine, json_object()};
    struct inotify_event event;
    char events[4096];
    int top = add_watch(engine->data, IN_CREATE);
    watch_all(&watcher);
    for (ssize_t length; (length = read(fd, events, sizeof(events))) > 0;) {
        for (size_t at = 0; at < (size_t)length; at += sizeof(event) + event.len) {
            const char *name = events + at + sizeof(event);
            memcpy(&event, events + at, sizeof(event));
            struct hf_ship_path key = hf_ship_path("%d", event.wd);
            if (event.mask & IN_Q_OVERFLOW)
                watch_all(&watcher);
            else if (!event.len) /* the directory is gone */
                (void)json_object_del(watcher.paths, key.text);
            else if (event.wd != top)
                sync_file(&watcher, hf_json_text(watcher.paths, key.text), name);
            else if (event.mask & IN_ISDIR)
                watch_database(&watcher, name);
        }
    }
    return 0;
}

static const char *switch_user(void *user)
{
    const struct hf_driver_engine *engine = user;
    return hf_ship_become(&(struct hf_ship){.user = engine->user}) < 0 ? "cannot switch user"
                                                                       : NULL;
}

pid_t hf_mariadb_sync_definitions(const struct hf_driver_engine *engine)
{
    const struct hf_child_spec spec = {.run = run,
                                       .prepare = switch_user,
                                       .user = (void *)engine,
                                       .name = "hf:sync",
                                       .fd = inotify_init1(IN_CLOEXEC),
                                       .flags = HF_CHILD_TIED};
    struct hf_child child;
    int r = hf_child_spawn(&spec, &child);
    (void)close(spec.fd);
    return r < 0 ? r : child.pid;
}
