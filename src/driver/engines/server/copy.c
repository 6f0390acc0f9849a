#include "driver/engines/server/copy.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/advance.h"
#include "base/clock.h"
#include "base/cut.h"
#include "base/durable_file.h"
#include "base/environment.h"
#include "base/size.h"
#include "base/theirs.h"
#include "driver/disk/folder.h"
#include "driver/disk/stamp.h"
#include "driver/engines/server/copy_previous.h"
#include "driver/engines/server/copy_unmanaged.h"
#include "driver/engines/server/replacing.h"
#include "driver/process/command.h"
#include "driver/ship/ship.h"

#define SETPRIV "/usr/bin/setpriv"
#define MAKING "making\n"
#define DEPTH_MAX 32u
#define FILE_MAX (16u << 20)
#define TELL_MS 1000u
#define LEAST_KEPT (UINT64_C(64) << 20)

static void note_of(const struct hf_driver_request *request, char ret[48])
{
    (void)snprintf(ret, 48, "edition %" PRIu64 "\n", request->copy.edition);
}

/* What a file system, or Holdfast, has at the top of a mount. */
static bool is_nobodys(const char *name)
{
    return !strcmp(name, ".") || !strcmp(name, "..") || !strcmp(name, "lost+found") ||
           !strncmp(name, ".holdfast", 9) || !strncmp(name, HF_COPY_NOTE, strlen(HF_COPY_NOTE));
}

enum hf_copy_found hf_copy_data_look(const struct hf_driver_request *request)
{
    const struct hf_driver_engine *engine = &request->engine;
    char text[48], ours[48];
    note_of(request, ours);
    if (hf_server_read_file(engine->user, engine->data, HF_COPY_NOTE, text, sizeof(text)) >= 0)
        return !strcmp(text, ours)     ? HF_FOUND_COPY
               : !strcmp(text, MAKING) ? HF_FOUND_HALF
                                       : HF_FOUND_OTHER;
    DIR *folder = hf_theirs_opendir(engine->user, engine->data);
    if (!folder)
        return errno == ENOENT ? HF_FOUND_NOTHING : HF_FOUND_OWN;
    const struct dirent *entry;
    while ((entry = readdir(folder)) != NULL &&
           (is_nobodys(entry->d_name) || !strcmp(entry->d_name, HF_STAMP_FILE)))
        continue;
    (void)closedir(folder);
    return entry ? HF_FOUND_OWN : HF_FOUND_NOTHING;
}

struct hf_data_case hf_copy_data_case(const struct hf_driver_request *request,
                                      enum hf_data_contents contents)
{
    const struct hf_driver_engine *engine = &request->engine;
    /* An interrupted restore has left files of two databases. */
    if (hf_theirs_access(engine->user, hf_ship_path("%s/" HF_REPLACE_JOURNAL, engine->data).text,
                         F_OK) == 0)
        contents = HF_CONTENTS_NONE;
    return (struct hf_data_case){.contents = contents,
                                 .unmanaged = hf_unmanaged_read(request).cause[0] != '\0',
                                 .order = request->copy.data,
                                 .counted = request->copy.made,
                                 .contested = request->copy.contested};
}

struct hf_data_verdict hf_copy_judge_unused(const struct hf_driver_request *request)
{
    enum hf_copy_found found = hf_copy_data_look(request);
    bool unused = found == HF_FOUND_NOTHING || found == HF_FOUND_HALF;
    return hf_data_judge(
        &(struct hf_data_case){.contents = unused ? HF_CONTENTS_NONE : HF_CONTENTS_FILES});
}

/* ---- As the engine's user, in its data directory ---- */

struct work {
    const char *user, *data, *name, *text;
    int (*does)(int folder, const struct work *work);
};

static int in_data(void *argument)
{
    const struct work *work = argument;
    int folder = hf_theirs_open(work->user, work->data, O_RDONLY | O_DIRECTORY, 0);
    if (folder < 0)
        return -1;
    int r = work->does(folder, work) < 0 || fsync(folder) < 0 ? -1 : 0, error = errno;
    (void)close(folder);
    errno = error;
    return r;
}

static int put(int folder, const struct work *work)
{
    const struct hf_durable_file file = {.data = work->text,
                                         .length = strlen(work->text),
                                         .sync = HF_FSYNC_CONTENTS,
                                         .temporary = HF_COPY_NOTE ".new"};
    errno = -hf_durable_file_write_at(folder, work->name, &file);
    return errno ? -1 : 0;
}

static int take_away(int folder, const struct work *work)
{
    return unlinkat(folder, work->name, 0) < 0 && errno != ENOENT ? -1 : 0;
}

static DIR *open_below(int folder, const char *name)
{
    int fd = openat(folder, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *opened = fd < 0 ? NULL : fdopendir(fd);
    if (!opened && fd >= 0)
        (void)close(fd);
    return opened;
}

static int empty(int folder, const char *name, unsigned depth)
{
    DIR *below = depth < DEPTH_MAX ? open_below(folder, name) : NULL;
    int r = below ? 0 : -1;
    for (const struct dirent *entry; r == 0 && (entry = readdir(below)) != NULL;) {
        const char *one = entry->d_name;
        bool stays = depth ? !strcmp(one, ".") || !strcmp(one, "..") : is_nobodys(one);
        if (stays || unlinkat(dirfd(below), one, 0) == 0)
            continue;
        r = errno == EISDIR && empty(dirfd(below), one, depth + 1) == 0
                ? unlinkat(dirfd(below), one, AT_REMOVEDIR)
                : -1;
    }
    int error = errno;
    if (below)
        (void)closedir(below);
    errno = error;
    return r;
}

static int clear(int folder, const struct work *work)
{
    return fchmod(folder, 0700) < 0 || put(folder, work) < 0 || fsync(folder) < 0
               ? -1
               : empty(folder, ".", 0);
}

static int move_up(int folder, const struct work *work)
{
    DIR *made = open_below(folder, HF_COPY_MAKING);
    int r = made ? 0 : -1;
    (void)work;
    for (const struct dirent *entry; r == 0 && (entry = readdir(made)) != NULL;) {
        if (!is_nobodys(entry->d_name) && strcmp(entry->d_name, HF_STAMP_FILE) != 0)
            r = renameat(dirfd(made), entry->d_name, folder, entry->d_name);
    }
    if (made)
        (void)closedir(made);
    return r < 0 || empty(folder, HF_COPY_MAKING, 1) < 0 ||
                   unlinkat(folder, HF_COPY_MAKING, AT_REMOVEDIR) < 0
               ? -1
               : syncfs(folder);
}

static int as_user(const struct hf_driver_request *request,
                   int (*does)(int folder, const struct work *work), const char *name,
                   const char *text, struct hf_error *error)
{
    struct work work = {request->engine.user, request->engine.data, name, text, does};
    int r = hf_theirs_do(request->engine.user, in_data, &work) < 0 ? -errno : 0;
    if (r < 0 && error)
        hf_error_set(error, "user %s cannot write to data directory %s: %s", request->engine.user,
                     request->engine.data, strerror(-r));
    return r;
}

int hf_copy_data_note(const struct hf_driver_request *request, struct hf_error *error)
{
    char text[48];
    note_of(request, text);
    return as_user(request, put, HF_COPY_NOTE, text, error);
}

int hf_copy_data_invalidate(const struct hf_driver_request *request, struct hf_error *error)
{
    return as_user(request, put, HF_COPY_NOTE, MAKING, error);
}

int hf_copy_data_promoted(const struct hf_driver_request *request)
{
    return hf_copy_data_remove(request, HF_COPY_NOTE);
}

int hf_copy_data_remove(const struct hf_driver_request *request, const char *name)
{
    return as_user(request, take_away, name, NULL, NULL);
}

static int rename_file(int folder, const struct work *work)
{
    return renameat(folder, work->name, folder, work->text);
}

int hf_copy_data_rename(const struct hf_driver_request *request, const char *from, const char *to)
{
    return as_user(request, rename_file, from, to, NULL);
}

static int remove_directory(int folder, const struct work *work)
{
    return unlinkat(folder, work->name, AT_REMOVEDIR);
}

void hf_copy_remove_lost_found(const struct hf_driver_request *request)
{
    (void)as_user(request, remove_directory, "lost+found", NULL, NULL);
}

int hf_copy_data_touch(const struct hf_driver_request *request, const char *name)
{
    return as_user(request, put, name, "", NULL);
}

int hf_copy_data_write(const struct hf_driver_request *request, const char *name, const char *text)
{
    return as_user(request, put, name, text, NULL);
}

int hf_copy_file_write(const struct hf_driver_request *request, const char *path, const char *text)
{
    char directory[PATH_MAX];
    hf_cut(directory, sizeof(directory), "%s", path);
    struct work work = {request->engine.user, dirname(directory), path, text, put};
    return hf_theirs_do(work.user, in_data, &work) < 0 ? -errno : 0;
}

static int open_file(const struct hf_driver_engine *engine, const char *name, int flags)
{
    char path[PATH_MAX];
    hf_cut(path, sizeof(path), "%s/%s", engine->data, name);
    return hf_theirs_open(engine->user, name[0] == '/' ? name : path, flags, 0600);
}

int hf_copy_data_append(const struct hf_driver_request *request, const char *name, const char *text)
{
    int fd = open_file(&request->engine, name, O_WRONLY | O_APPEND | O_CREAT);
    if (fd < 0)
        return -errno;
    errno = ENOSPC; /* a short write sets none */
    int r = write(fd, text, strlen(text)) == (ssize_t)strlen(text) ? 0 : -errno;
    (void)close(fd);
    return r;
}

int hf_copy_data_read(const struct hf_driver_request *request, const char *name,
                      struct hf_strbuf *out)
{
    char bytes[8192];
    ssize_t n;
    hf_strbuf_clear(out);
    int fd = open_file(&request->engine, name, O_RDONLY);
    if (fd < 0)
        return -errno;
    while ((n = read(fd, bytes, sizeof(bytes))) > 0 && out->length < FILE_MAX && hf_strbuf_ok(out))
        hf_strbuf_add_bytes(out, bytes, (size_t)n);
    int r = n < 0 ? -errno : n > 0 || !hf_strbuf_ok(out) ? -EFBIG : 0;
    (void)close(fd);
    return r;
}

bool hf_copy_make_directory(const char *user, const char *path)
{
    char part[PATH_MAX];
    bool made = true;
    for (const char *end = path; made && *end;) {
        end += 1 + strcspn(end + 1, "/");
        (void)snprintf(part, sizeof(part), "%.*s", (int)(end - path), path);
        made = hf_theirs_mkdir(user, part, 0700) == 0 || errno == EEXIST;
    }
    return made;
}

int hf_copy_data_begin(const struct hf_driver_request *request, struct hf_data_verdict verdict,
                       const char *cause, const struct hf_process_user *user,
                       struct hf_error *error)
{
    if (!hf_verdict_builds(verdict)) {
        hf_error_set(error, "%s is not empty", request->engine.data);
        return -ENOTEMPTY;
    }
    if (verdict.action != HF_VERDICT_ERASE && hf_previous_begin(request, verdict, cause, error) < 0)
        return -EIO;
    if (!hf_copy_make_directory(user->name, request->engine.data))
        (void)hf_folder_make(request->engine.data, user->uid, user->gid);
    return as_user(request, clear, HF_COPY_NOTE, MAKING, error);
}

int hf_copy_data_end(const struct hf_driver_request *request, struct hf_error *error)
{
    return as_user(request, move_up, NULL, NULL, error);
}

static int sync_all(int folder, const struct work *work)
{
    (void)work;
    return syncfs(folder);
}

int hf_copy_data_sync(const struct hf_driver_request *request, struct hf_error *error)
{
    return as_user(request, sync_all, NULL, NULL, error);
}

static int64_t counted;

/* Lengths, unlike blocks, are comparable with the primary's on a compressing file system. */
static int count_file(const char *path, const struct stat *file, int kind, struct FTW *where)
{
    (void)path;
    (void)where;
    counted += kind == FTW_F ? file->st_size : 0;
    return 0;
}

static int count_files(void *path)
{
    return nftw(path, count_file, DEPTH_MAX, FTW_PHYS | FTW_MOUNT);
}

int64_t hf_copy_data_bytes(const struct hf_driver_engine *engine, const char *name)
{
    char path[PATH_MAX];
    hf_cut(path, sizeof(path), "%s/%s/.", engine->data, name);
    counted = 0;
    (void)hf_theirs_do(engine->user, count_files, path);
    return counted;
}

/* ---- The program that copies ---- */

int hf_copy_tell(hf_driver_reply_fn send, void *user, const char *format, ...)
{
    struct hf_driver_reply reply = {.status = HF_DRV_RECOVERS, .more = true};
    va_list args;
    va_start(args, format);
    hf_vcut(reply.text, sizeof(reply.text), format, args);
    va_end(args);
    return send(user, &reply);
}

struct output {
    bool (*progress)(const char *line, char *ret, size_t size);
    char line[400], far[128], said[400];
    size_t length;
    uint64_t news_ms;
};

static void take_line(struct output *out)
{
    char far[sizeof(out->far)];
    out->line[out->length] = '\0';
    out->length = 0;
    if (!out->progress || !out->progress(out->line, far, sizeof(far))) {
        if (out->line[0] &&
            (!out->said[0] || strstr(out->line, "ERROR") || strstr(out->line, "FATAL") ||
             (strstr(out->line, "rror") && !strstr(out->said, "ERROR"))))
            hf_cut(out->said, sizeof(out->said), "%s", out->line);
    } else if (strcmp(far, out->far) != 0) {
        memcpy(out->far, far, sizeof(far));
        out->news_ms = hf_monotonic_ms();
    }
}

/* False: the program has ended. */
static bool listen_to(int fd, struct output *out)
{
    char bytes[1024];
    struct pollfd wait = {.fd = fd, .events = POLLIN};
    ssize_t n = poll(&wait, 1, TELL_MS) > 0 ? read(fd, bytes, sizeof(bytes)) : -1;
    for (ssize_t b = 0; b < n; b++) {
        if (bytes[b] == '\n' || bytes[b] == '\r')
            take_line(out);
        else if (out->length + 1 < sizeof(out->line))
            out->line[out->length++] = bytes[b];
    }
    return n != 0;
}

static int begin(const struct hf_driver_request *request, const struct hf_server_command *command,
                 struct hf_command how, struct hf_child *ret)
{
    const char *argv[HF_SERVER_ARGS_MAX + 8];
    struct hf_process_user user;
    char uid[32], gid[32], home[300];
    int r = hf_process_find_user(request->engine.user, &user);
    if (r < 0)
        return r;
    (void)snprintf(uid, sizeof(uid), "--reuid=%u", user.uid);
    (void)snprintf(gid, sizeof(gid), "--regid=%u", user.gid);
    (void)snprintf(home, sizeof(home), "HOME=%s", user.home);
    const char *const first[] = {SETPRIV, uid, gid, "--init-groups", "--pdeathsig=KILL", "--"};
    const char *const environment[] = {"PATH=" HF_PROCESS_PATH, "LC_ALL=C", home,
                                       HF_MYSQL_LOGIN_VARIABLE "=" HF_NO_FILE, NULL};
    memcpy(argv, first, sizeof(first));
    for (size_t a = 0; a <= command->count; a++)
        argv[sizeof(first) / sizeof(first[0]) + a] = a < command->count ? command->argv[a] : NULL;
    how.argv = argv;
    how.environment = environment;
    return hf_command_begin(&how, ret);
}

/* Crash recovery and a sync print nothing. The kernel charges the writes of a sync to no process.
 */
static bool has_stalled(const struct hf_driver_request *request, pid_t pid,
                        const struct output *out, struct hf_advance *io)
{
    struct hf_process_work work = {0};
    uint64_t now_ms = hf_monotonic_ms(), limit_ms = UINT64_C(10) * request->deadline_ms;
    hf_server_process_look(pid, &work);
    uint64_t synced = work.in_kernel ? hf_server_disk_bytes(&request->engine) : 0;
    hf_advance_note(io, work.io_bytes + hf_server_call_bytes(pid) + synced, 0, now_ms);
    return out->far[0] && now_ms > out->news_ms + limit_ms &&
           now_ms > hf_advance_due_ms(io, limit_ms);
}

static int end_group(void *leader, int pidfd)
{
    return hf_child_poll(pidfd, HF_CHILD_FOREVER) == 0 && kill(-*(pid_t *)leader, SIGKILL) < 0;
}

/* The program dies with this worker, but its children would not: that of pg_basebackup would go on
 * writing WAL. The guard outlives both, and ends them. */
static int guard_group(pid_t leader, struct hf_child *ret)
{
    int pidfd = hf_process_pidfd(leader);
    if (pidfd < 0)
        return pidfd;
    const struct hf_child_spec spec = {.run = end_group,
                                       .user = &leader,
                                       .name = "hf:copy-guard",
                                       .fd = pidfd,
                                       .flags = HF_CHILD_SESSION};
    int r = hf_child_spawn(&spec, ret);
    (void)close(pidfd);
    return r;
}

int hf_copy_run_task(const struct hf_driver_request *request,
                     const struct hf_server_command *command, const struct hf_copy_task *task,
                     hf_driver_reply_fn send, void *user, struct hf_error *error)
{
    struct output out = {
        .progress = task->progress, .news_ms = hf_monotonic_ms(), .far = "starting"};
    struct hf_child child = {0}, guard = {0};
    struct hf_advance io = {0};
    uint64_t told_ms = 0;
    int ends[2] = {-1, -1};
    int r = pipe2(ends, O_CLOEXEC) < 0
                ? -errno
                : begin(request, command, (struct hf_command){.output = ends[1]}, &child);
    (void)close(ends[1]);
    r = r < 0 ? r : guard_group(child.pid, &guard);
    while (r == 0 && listen_to(ends[0], &out)) {
        uint64_t now_ms = hf_monotonic_ms();
        if (now_ms < told_ms + TELL_MS)
            continue;
        if (!task->progress && told_ms)
            hf_cut(out.far, sizeof(out.far), "%s written",
                   hf_size((double)hf_server_call_bytes(child.pid)).text);
        told_ms = now_ms;
        r = has_stalled(request, child.pid, &out, &io)
                ? -ETIMEDOUT
                : hf_copy_tell(send, user, "%s: %s", task->doing,
                               out.far[0] ? out.far : "waiting for the primary");
    }
    (void)close(ends[0]);
    if (r == 0)
        r = hf_child_wait(&child, hf_monotonic_ms() + request->deadline_ms);
    (void)hf_child_stop(&child);
    (void)hf_child_stop(&guard);
    if (r != 0)
        hf_error_set(error, "cannot %s: %s", task->verb,
                     out.said[0] && r != -ETIMEDOUT ? out.said : strerror(r < 0 ? -r : EIO));
    return r > 0 ? -EIO : r;
}

/* An index that is built takes no input for long, but keeps the disk busy. */
static int watch_pipe(const struct hf_driver_request *request, int said, pid_t reader,
                      struct output *out, hf_driver_reply_fn send, void *user)
{
    uint64_t told_ms = 0, done = 0;
    int r = 0;
    while (r == 0 && listen_to(said, out)) {
        struct hf_process_work work = {0};
        uint64_t now_ms = hf_monotonic_ms();
        if (now_ms < told_ms + TELL_MS)
            continue;
        hf_server_process_look(reader, &work);
        uint64_t all = work.io_bytes + hf_server_disk_bytes(&request->engine);
        out->news_ms = all != done ? now_ms : out->news_ms;
        done = all;
        told_ms = now_ms;
        r = now_ms > out->news_ms + 10ull * request->deadline_ms
                ? -ETIMEDOUT
                : hf_copy_tell(send, user, "building the replica: %" PRIu64 " MiB processed",
                               work.io_bytes / 2 >> 20);
    }
    return r;
}

int hf_copy_data_pipe(const struct hf_driver_request *request,
                      const struct hf_server_command *writer, int input,
                      const struct hf_server_command *reader, hf_driver_reply_fn send, void *user,
                      struct hf_error *error)
{
    struct output out = {.news_ms = hf_monotonic_ms()};
    struct hf_child children[2] = {{0}};
    int said[2] = {-1, -1}, data[2] = {-1, -1};
    int r = pipe2(said, O_CLOEXEC) < 0 || pipe2(data, O_CLOEXEC) < 0 ? -errno : 0;
    if (r == 0 && writer)
        r = begin(request, writer, (struct hf_command){.output = said[1], .writes = data[1]},
                  &children[0]);
    if (r == 0)
        r = begin(request, reader,
                  (struct hf_command){.output = said[1], .reads = writer ? data[0] : input},
                  &children[1]);
    (void)close(said[1]);
    (void)close(data[0]);
    (void)close(data[1]);
    if (r == 0)
        r = watch_pipe(request, said[0], children[1].pid, &out, send, user);
    (void)close(said[0]);
    for (unsigned c = 0; c < 2; c++) {
        if (r == 0 && children[c].pid)
            r = hf_child_wait(&children[c], hf_monotonic_ms() + request->deadline_ms);
        (void)hf_child_stop(&children[c]);
    }
    if (r != 0)
        hf_error_set(error, "cannot build the replica: %s",
                     out.said[0] ? out.said : strerror(r < 0 ? -r : EIO));
    return r > 0 ? -EIO : r;
}

bool hf_copy_keeps_too_much(const struct hf_driver_request *request, const char *folder,
                            uint64_t kept)
{
    struct hf_file_room room;
    return kept > LEAST_KEPT && hf_theirs_room(request->engine.user, folder, &room) == 0 &&
           (kept > room.size / 4 || room.free < room.size / 10);
}
