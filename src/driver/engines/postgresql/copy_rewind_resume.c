/*
 * copy_rewind_resume.c - lets pg_rewind run again after an interruption, with any source.
 *
 * pg_rewind changes a data directory in these ways, each of which a second run can correct:
 *
 * - It overwrites the blocks that the local WAL names since the last common checkpoint. A second
 *   run overwrites them again, given the same WAL and pg_control, and a fork that is not later.
 * - It extends and creates relation files. A second run would trust those blocks, so the files are
 *   first cut back to their recorded sizes, or deleted.
 * - It shortens and deletes relation files. A second run copies what is missing.
 * - It replaces all other files. So does a second run.
 *
 * Failure modes: the record is missing, or belongs to other data; a server that was started by hand
 * has changed other blocks -> the caller makes a full copy.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/durable_file.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/copy_rewind.h"

#define STATE "state"
#define SIZES "sizes"
#define CONTROL "pg_control"
#define OPTIONS "postmaster.opts"
#define CONTROL_BYTES 8192

/* A rewind leaves PG_VERSION alone. A copy, a restore and an upgrade replace it. */
static struct hf_ship_path identity(const struct hf_driver_engine *engine)
{
    struct stat file = {0};
    (void)hf_theirs_stat(engine->user, hf_ship_path("%s/PG_VERSION", engine->data).text, &file);
    return hf_ship_path("%llu %lld.%ld", (unsigned long long)file.st_ino,
                        (long long)file.st_ctim.tv_sec, file.st_ctim.tv_nsec);
}

static int write_json(const struct hf_driver_request *request, const char *name, const json_t *json)
{
    char *text = json_dumps(json, JSON_COMPACT);
    int r = text ? hf_copy_file_write(request, hf_rewind_path(&request->engine, name).text, text)
                 : -ENOMEM;
    free(text);
    return r;
}

static bool read_control(const char *user, const char *path, char ret[CONTROL_BYTES])
{
    int fd = hf_theirs_open(user, path, O_RDONLY, 0);
    bool ok = fd >= 0 && read(fd, ret, CONTROL_BYTES) == CONTROL_BYTES;
    hf_ship_close(&fd);
    return ok;
}

/* pg_rewind writes backup_label before pg_control. A server changes pg_control and renames the
 * label before it changes any block. */
bool hf_rewind_was_disturbed(const struct hf_driver_request *request, enum hf_rewind_phase phase)
{
    const struct hf_driver_engine *engine = &request->engine;
    char live[CONTROL_BYTES], saved[CONTROL_BYTES];
    if (phase == HF_REWIND_RECOVERING)
        return hf_postgresql_had_other_options(request);
    if (phase == HF_REWIND_COPYING &&
        !read_control(engine->user, hf_rewind_path(engine, CONTROL).text, saved))
        return true;
    if (phase == HF_REWIND_NONE || hf_postgresql_has_file(engine, "backup_label"))
        return false;
    if (phase == HF_REWIND_REPLAYING)
        return !hf_postgresql_has_file(engine, HF_STANDBY_SIGNAL);
    return !read_control(engine->user, hf_ship_path("%s/global/" CONTROL, engine->data).text,
                         live) ||
           memcmp(live, saved, CONTROL_BYTES) != 0;
}

/* Every server rewrites this file. pg_rewind deletes it, and also overwrites pg_control, so only an
 * open descriptor keeps the evidence. */
struct hf_rewind_watch hf_rewind_watch_begin(const struct hf_driver_engine *engine)
{
    struct hf_rewind_watch watch = {
        .fd = hf_theirs_open(engine->user, hf_ship_path("%s/" OPTIONS, engine->data).text,
                             O_RDONLY | O_CREAT, 0600)};
    (void)(watch.fd >= 0 && fstat(watch.fd, &watch.before));
    return watch;
}

bool hf_rewind_watch_end(const struct hf_driver_engine *engine, struct hf_rewind_watch *watch)
{
    struct stat held, named;
    bool started = watch->fd >= 0 && fstat(watch->fd, &held) == 0 &&
                   (held.st_mtim.tv_sec != watch->before.st_mtim.tv_sec ||
                    held.st_mtim.tv_nsec != watch->before.st_mtim.tv_nsec ||
                    (hf_theirs_stat(engine->user, hf_ship_path("%s/" OPTIONS, engine->data).text,
                                    &named) == 0 &&
                     named.st_ino != held.st_ino));
    hf_ship_close(&watch->fd);
    if (started) /* for hf_rewind_was_disturbed */
        (void)hf_theirs_unlink(engine->user, hf_rewind_path(engine, CONTROL).text);
    return started;
}

struct hf_rewind_state hf_rewind_load(const struct hf_driver_request *request)
{
    const struct hf_driver_engine *engine = &request->engine;
    json_auto_t *json = hf_ship_read(engine->user, hf_rewind_path(engine, STATE).text);
    if (!hf_postgresql_is_rewinding(request) || !hf_json_is(json, "data", identity(engine).text) ||
        hf_json_uint(json, "phase") > HF_REWIND_REPLAYING ||
        hf_copy_data_look(request) == HF_FOUND_HALF)
        return (struct hf_rewind_state){0};
    return (struct hf_rewind_state){
        (enum hf_rewind_phase)hf_json_uint(json, "phase"), hf_json_uint(json, "fork"),
        (unsigned)hf_json_uint(json, "timeline"), (unsigned)hf_json_uint(json, "starts")};
}

int hf_rewind_store(const struct hf_driver_request *request, struct hf_rewind_state state)
{
    json_auto_t *json =
        json_pack("{s:s, s:i, s:I, s:i, s:i}", "data", identity(&request->engine).text, "phase",
                  (int)state.phase, "fork", (json_int_t)state.fork, "timeline", (int)state.timeline,
                  "starts", (int)state.starts);
    return write_json(request, STATE, json);
}

bool hf_postgresql_can_resume_rewind(const struct hf_driver_request *request)
{
    return hf_rewind_load(request).phase != HF_REWIND_NONE;
}

bool hf_postgresql_is_half_rewound(const struct hf_driver_request *request)
{
    return hf_postgresql_is_rewinding(request) &&
           hf_rewind_load(request).phase != HF_REWIND_RECOVERING;
}

void hf_postgresql_abandon_rewind(const struct hf_driver_request *request)
{
    for (const char *const *name = HF_ARGV(STATE, SIZES, CONTROL); *name; name++)
        (void)hf_theirs_unlink(request->engine.user, hf_rewind_path(&request->engine, *name).text);
}

/* ---- These functions run as the engine's user, and return false with errno ---- */

struct job {
    const struct hf_driver_engine *engine;
    bool (*run)(struct job *job);
    bool (*each)(const struct job *job, const char *path, const char *name); /* in pg_wal */
    json_t *sizes;
    bool resets;
    const struct hf_fetch *fetch;
    uint64_t end, segment_bytes;
};

static bool visit_wal(struct job *job)
{
    struct hf_ship_path directory = hf_ship_path("%s/pg_wal/.", job->engine->data);
    json_auto_t *names = hf_ship_names(job->engine->user, directory.text);
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        if (!job->each(job, hf_ship_path("%s/%s", directory.text, name).text, name))
            return false;
    }
    return names && hf_durable_file_sync(AT_FDCWD, directory.text) == 0;
}

static bool is_history(const char *name)
{
    return strcmp(strchrnul(name, '.'), ".history") == 0;
}

static bool add_link(const struct job *job, const char *path, const char *name)
{
    bool used = hf_postgresql_is_segment(name) &&
                hf_postgresql_position_of(name, job->segment_bytes) <= job->end;
    return !(used || is_history(name)) ||
           link(path, hf_ship_path("%s" HF_REWIND_KEPT, path).text) == 0;
}

static bool remove_link(const struct job *job, const char *path, const char *name)
{
    (void)job;
    return !strstr(name, HF_REWIND_KEPT) || unlink(path) == 0;
}

static bool remove_original(const struct job *job, const char *path, const char *name)
{
    (void)job;
    return !(hf_postgresql_is_segment(name) || is_history(name)) || unlink(path) == 0;
}

static bool is_common(const struct job *job, const char *name)
{
    uint64_t bytes = job->fetch->segment_bytes;
    uint64_t segment = hf_postgresql_is_segment(name) ? hf_postgresql_position_of(name, bytes) : 0;
    return segment + bytes <= job->end &&
           strcmp(name, hf_fetch_name(job->fetch, segment).text) == 0;
}

static bool restore_original(const struct job *job, const char *path, const char *name)
{
    const char *ending = strstr(name, HF_REWIND_KEPT);
    struct hf_ship_path original = hf_ship_path("%.*s", ending ? (int)(ending - name) : 0, name);
    if (!ending || (job->fetch && !is_common(job, original.text)))
        return true;
    if (job->fetch)
        hf_fetch_mark_complete(job->fetch, original.text);
    return link(path, hf_ship_path("%s/pg_wal/%s", job->engine->data, original.text).text) == 0;
}

static bool visit_relation(const struct job *job, const char *path, const char *name, off_t size)
{
    if (!job->resets)
        return json_object_set_new(job->sizes, name, json_integer(size)) == 0;
    const json_t *before = json_object_get(job->sizes, name);
    if (!before)
        return unlink(path) == 0;
    return size <= json_integer_value(before) || truncate(path, json_integer_value(before)) == 0;
}

/* Like pg_rewind, this follows only the links in pg_tblspc. */
static bool visit_relations(struct job *job)
{
    json_auto_t *queue = json_pack("[s, s, s]", "base", "global", "pg_tblspc");
    bool ok = queue != NULL;
    for (size_t d = 0; ok && d < json_array_size(queue); d++) {
        const char *directory = json_string_value(json_array_get(queue, d));
        json_auto_t *names = hf_ship_names(
            job->engine->user, hf_ship_path("%s/%s", job->engine->data, directory).text);
        ok = names != NULL;
        for (size_t n = 0; ok && n < json_array_size(names); n++) {
            struct hf_ship_path name =
                hf_ship_path("%s/%s", directory, json_string_value(json_array_get(names, n)));
            struct hf_ship_path path = hf_ship_path("%s/%s", job->engine->data, name.text);
            struct stat file;
            if (lstat(path.text, &file) < 0)
                return false;
            if (S_ISREG(file.st_mode))
                ok = visit_relation(job, path.text, name.text, file.st_size);
            else if (S_ISDIR(file.st_mode) || strcmp(directory, "pg_tblspc") == 0)
                ok = json_array_append_new(queue, json_string(name.text)) == 0;
        }
    }
    return ok;
}

static bool copy_control(struct job *job)
{
    struct hf_ship_path live = hf_ship_path("%s/global/" CONTROL, job->engine->data);
    struct hf_ship_path saved = hf_rewind_path(job->engine, CONTROL);
    char bytes[CONTROL_BYTES];
    int from = open(job->resets ? saved.text : live.text, O_RDONLY | O_CLOEXEC);
    int to = open(job->resets ? live.text : saved.text, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    bool ok = from >= 0 && to >= 0 && read(from, bytes, sizeof(bytes)) == CONTROL_BYTES &&
              write(to, bytes, sizeof(bytes)) == CONTROL_BYTES && fsync(to) == 0;
    hf_ship_close(&from);
    hf_ship_close(&to);
    return ok;
}

static int run_job(void *argument)
{
    struct job *job = argument;
    return job->run(job) ? 0 : errno ? -errno : -EIO;
}

/* ---- The steps ---- */

static int as_user(const struct hf_driver_request *request, struct job job)
{
    job.engine = &request->engine;
    job.run = job.each ? visit_wal : job.run;
    return hf_theirs_do(request->engine.user, run_job, &job);
}

void hf_rewind_drop_links(const struct hf_driver_request *request)
{
    (void)as_user(request, (struct job){.each = remove_link});
}

int hf_rewind_clear_wal(const struct hf_driver_request *request)
{
    return as_user(request, (struct job){.each = remove_original});
}

int hf_rewind_restore_wal(const struct hf_fetch *fetch, uint64_t fork)
{
    return as_user(fetch->request,
                   (struct job){.each = restore_original, .fetch = fetch, .end = fork});
}

/* The sizes are recorded before every run, because the previous one may have shortened files. */
int hf_rewind_record(const struct hf_driver_request *request, bool again)
{
    json_auto_t *sizes = json_object();
    int r = 0;
    if (!again) {
        struct job links = {.each = add_link};
        links.end = hf_postgresql_wal_end(request, &links.segment_bytes);
        hf_rewind_drop_links(request);
        r = links.end ? as_user(request, links) : -EBADMSG;
        r = r < 0 ? r : as_user(request, (struct job){.run = copy_control});
    }
    r = r < 0 ? r : as_user(request, (struct job){.run = visit_relations, .sizes = sizes});
    return r < 0 ? r : write_json(request, SIZES, sizes);
}

int hf_rewind_reset(const struct hf_driver_request *request)
{
    const struct hf_driver_engine *engine = &request->engine;
    json_auto_t *sizes = hf_ship_read(engine->user, hf_rewind_path(engine, SIZES).text);
    const struct job steps[] = {{.run = visit_relations, .sizes = sizes, .resets = true},
                                {.run = copy_control, .resets = true},
                                {.each = remove_original},
                                {.each = restore_original}};
    int r = sizes ? 0 : -ENOENT;
    for (size_t n = 0; r == 0 && n < sizeof(steps) / sizeof(steps[0]); n++)
        r = as_user(request, steps[n]);
    return r < 0 ? r : hf_copy_data_remove(request, "backup_label");
}
