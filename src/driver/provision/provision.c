/*
 * provision.c - the order of the steps.
 *
 * The checks and the formatting come before the original server stops. A complete data directory
 * is never overwritten. A record on this node lets a repeated command recognize its own work.
 */
#include "driver/provision/provision.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/child.h"
#include "base/cut.h"
#include "base/durable_file.h"
#include "base/match.h"
#include "base/theirs.h"
#include "driver/disk/folder.h"

#define RECORDS "/var/lib/holdfast"
#define RECORD "provision-%s.json"

bool hf_provision_fail(struct hf_provision *job, const char *format, ...)
{
    struct hf_error error; /* an argument can be the previous error */
    va_list arguments;
    va_start(arguments, format);
    hf_vcut(error.text, sizeof(error.text), format, arguments);
    va_end(arguments);
    job->error = error;
    return false;
}

bool hf_provision_step(const struct hf_provision *job, const char *code, const char *format, ...)
{
    char text[HF_ERROR_TEXT_MAX];
    va_list arguments;
    va_start(arguments, format);
    hf_vcut(text, sizeof(text), format, arguments);
    va_end(arguments);
    job->step(job->user, code, text);
    return !job->dry_run;
}

bool hf_provision_progress(struct hf_provision *job, uint64_t done, uint64_t total)
{
    return hf_copy_tell(job->progress, job->user, "%" PRIu64 " of %" PRIu64 " MiB", done >> 20,
                        total >> 20) >= 0 ||
           hf_provision_fail(job, "interrupted");
}

bool hf_provision_command(struct hf_provision *job, const char *const *argv)
{
    char output[512] = "";
    const struct hf_child_spec spec = {.argv = argv,
                                       .environment = HF_ARGV("PATH=" HF_PROCESS_PATH),
                                       .in = HF_CHILD_NULL,
                                       .out = HF_CHILD_MEMORY,
                                       .err = HF_CHILD_MEMORY,
                                       .flags = HF_CHILD_SESSION};
    int r = hf_child_read(&spec, HF_CHILD_FOREVER, output, sizeof(output));
    return r == 0 ||
           hf_provision_fail(job, "%s failed: %.*s%s", argv[0], (int)strcspn(output, "\n"), output,
                             r < 0 ? strerror(-r) : "");
}

void hf_provision_forget(const char *instance)
{
    (void)hf_durable_file_remove(hf_ship_path(RECORDS "/" RECORD, instance).text);
    (void)hf_durable_file_remove(hf_ship_path(HF_PROVISION_COMMAND, instance).text);
}

static struct hf_ship_path task_of(const struct hf_provision *job)
{
    return hf_ship_path("%s\n%s\n%s", job->original.engine.data, job->target.engine.data,
                        job->waldir);
}

/* task is "" until the target directories are known to have been empty. */
static bool save_record(struct hf_provision *job, const char *task, bool copied)
{
    json_auto_t *record = json_pack("{s:I, s:s, s:b}", "token", (json_int_t)job->token, "task",
                                    task, "copied", copied);
    return job->dry_run ||
           hf_ship_write(record, RECORDS, hf_ship_path(RECORD, job->target.instance).text, true,
                         &job->error) >= 0;
}

static bool check_location(struct hf_provision *job, const char *path)
{
    const char *original = job->original.engine.data;
    bool on_disk = job->target.disk_count == 0;
    for (uint32_t d = 0; d < job->target.disk_count; d++)
        on_disk |= hf_path_within(path, job->target.disks[d].mount);
    if (!on_disk)
        return hf_provision_fail(job,
                                 "%s would be outside the instance's disks\n"
                                 "  Use subdirectories of a mount point for the data and the WAL.",
                                 path);
    if (job->mode == HF_PROVISION_COPY &&
        (hf_path_within(path, original) || hf_path_within(original, path)))
        return hf_provision_fail(job, "%s overlaps the original data directory %s", path, original);
    return true;
}

static bool check_empty(struct hf_provision *job, const char *path)
{
    json_auto_t *names = hf_ship_names(job->target.engine.user, path);
    return !json_array_size(names) || hf_provision_fail(job, "directory %s is not empty", path);
}

static bool make_directory(struct hf_provision *job, const char *path)
{
    struct hf_process_user user;
    const char *name = job->target.engine.user;
    if (!hf_copy_make_directory(name, path) && hf_process_find_user(name, &user) >= 0) {
        /* The user adds directories there when this member becomes a replica. */
        struct hf_ship_path home = hf_ship_path("%s.tablespaces", job->target.engine.data);
        (void)hf_folder_make(hf_path_within(path, home.text) ? home.text : path, user.uid,
                             user.gid);
        (void)hf_copy_make_directory(name, path);
    }
    return hf_theirs_access(name, path, W_OK) == 0 ||
           hf_provision_fail(job, "user %s cannot write to %s: %s", name, path, strerror(errno));
}

static bool sync_directory(struct hf_provision *job, const char *path)
{
    int fd = hf_theirs_open(job->target.engine.user, path, O_RDONLY | O_DIRECTORY, 0);
    bool synced = (fd >= 0 && syncfs(fd) == 0) ||
                  hf_provision_fail(job, "cannot sync %s: %s", path, strerror(errno));
    if (fd >= 0)
        (void)close(fd);
    return synced;
}

static bool each_link(struct hf_provision *job, bool (*each)(struct hf_provision *, const char *))
{
    for (void *at = json_object_iter(job->links); at; at = json_object_iter_next(job->links, at))
        if (!each(job, json_string_value(json_object_iter_value(at))))
            return false;
    return true;
}

static bool check_original(struct hf_provision *job, bool resumed)
{
    const char *data = job->original.engine.data, *file = job->engine->vital_file;
    struct hf_ship_path adopter = hf_provision_adopter(job);
    if (adopter.text[0] && (!resumed || strcmp(adopter.text, job->target.instance) != 0))
        return hf_provision_fail(job,
                                 "%s was adopted as instance %s, and lacks all later writes\n"
                                 "  To use it anyway, run: mv %s/%s" HF_ADOPTED_SUFFIX " %s/%s",
                                 data, adopter.text, data, file, data, file);
    return job->engine->inspect(job) &&
           (adopter.text[0] || job->engine->server(job) || job->engine->check_stopped(job));
}

static bool check_space(struct hf_provision *job)
{
    const struct hf_driver_engine *engine = &job->target.engine;
    struct hf_file_room data = {0}, wal = {0};
    if (job->waldir[0])
        (void)hf_theirs_room(engine->user, job->waldir, &wal);
    return hf_theirs_room(engine->user, engine->data, &data) < 0 ||
           data.free + wal.free > job->bytes ||
           hf_provision_fail(job,
                             "the database needs %" PRIu64 " MiB, but %s has %" PRIu64 " MiB free",
                             job->bytes >> 20, engine->data, data.free >> 20);
}

static bool import_config(struct hf_provision *job)
{
    return !hf_provision_step(job, "configure", "put the server's configuration into %s",
                              job->target.engine.data) ||
           job->engine->import_config(job);
}

static bool copy_data(struct hf_provision *job)
{
    if (hf_provision_step(job, "copy", "copy %s to %s (%" PRIu64 " MiB)", job->original.engine.data,
                          job->target.engine.data, job->bytes >> 20) &&
        (!hf_provision_copy(job) || !each_link(job, sync_directory) ||
         hf_copy_data_end(&job->target, &job->error) < 0))
        return false;
    return import_config(job) && (job->dry_run || hf_copy_data_promoted(&job->target) == 0 ||
                                  hf_provision_fail(job, "cannot remove " HF_COPY_NOTE));
}

static bool adopt_copy(struct hf_provision *job)
{
    if (!job->dry_run && (!job->engine->clear(job) || !check_space(job)))
        return false;
    if (!hf_provision_stop(job))
        return false;
    if (hf_provision_lock(job) && copy_data(job))
        return save_record(job, task_of(job).text, true);
    if (hf_provision_unlock(job))
        (void)hf_provision_fail(job,
                                "%s\n  The original data is intact. Run this command again, "
                                "or start the original server.",
                                job->error.text);
    return false;
}

static bool create(struct hf_provision *job)
{
    return !hf_provision_step(job, "create", "create a database in %s", job->target.engine.data) ||
           (job->engine->create(job) && each_link(job, sync_directory));
}

static bool prepare_data(struct hf_provision *job, bool resumed)
{
    const char *data = job->target.engine.data;
    bool visible = job->mounted || !job->target.disk_count;
    if (job->mode == HF_PROVISION_REPLICA)
        return true;
    if (job->mode == HF_PROVISION_IN_PLACE)
        return (!visible || (check_original(job, false) && hf_provision_stop(job))) &&
               import_config(job);
    enum hf_copy_found found = visible ? hf_copy_data_look(&job->target) : HF_FOUND_NOTHING;
    /* An unlocked original may have been written to since it was copied. */
    if (found == HF_FOUND_OWN && resumed &&
        (job->mode == HF_PROVISION_CREATE || hf_provision_adopter(job).text[0]))
        return true;
    if (found != HF_FOUND_NOTHING && found != HF_FOUND_HALF)
        return hf_provision_fail(job,
                                 "%s is not empty, or user %s cannot read it\n"
                                 "  Choose another engine.data. To use a database that is already "
                                 "there, run `holdfast adopt` without --from.",
                                 data, job->target.engine.user);
    if (visible && found == HF_FOUND_NOTHING && !each_link(job, check_empty))
        return false;
    if (!job->dry_run && (!save_record(job, task_of(job).text, false) ||
                          !make_directory(job, data) || !each_link(job, make_directory)))
        return false;
    return job->mode == HF_PROVISION_COPY ? adopt_copy(job) : create(job);
}

static bool run(struct hf_provision *job)
{
    json_auto_t *record =
        hf_ship_read(NULL, hf_ship_path(RECORDS "/" RECORD, job->target.instance).text);
    bool resumed = hf_json_is(record, "task", task_of(job).text);
    job->token = (uint32_t)hf_json_uint(record, "token");
    if (!record && getrandom(&job->token, sizeof(job->token), 0) < 0)
        return hf_provision_fail(job, "cannot get a random number: %s", strerror(errno));
    if (job->mode == HF_PROVISION_COPY &&
        (!check_original(job, resumed) || !hf_provision_measure(job)))
        return false;
    return check_location(job, job->target.engine.data) && each_link(job, check_location) &&
           hf_provision_check_disks(job) && (record || save_record(job, "", false)) &&
           hf_provision_open_disks(job) && prepare_data(job, resumed);
}

bool hf_provision_run(struct hf_provision *job)
{
    job->links = job->waldir[0] ? json_pack("{s:s}", "pg_wal", job->waldir) : json_object();
    hf_strbuf_init(&job->settings);
    bool done = job->links ? run(job) : hf_provision_fail(job, "--waldir is not UTF-8 text");
    struct hf_error first = job->error;
    if (done) {
        hf_provision_disable_service(job);
        done = job->dry_run || hf_provision_close_disks(job);
    } else if (job->acquired && !hf_provision_close_disks(job)) {
        (void)hf_provision_fail(job, "%s\n  %s", first.text, job->error.text);
    }
    json_decref(job->links);
    hf_strbuf_release(&job->settings);
    return done;
}

void hf_provision_undo(struct hf_provision *job)
{
    json_auto_t *record =
        hf_ship_read(NULL, hf_ship_path(RECORDS "/" RECORD, job->target.instance).text);
    job->token = (uint32_t)hf_json_uint(record, "token");
    job->format = false;
    if (!record || job->mode == HF_PROVISION_IN_PLACE)
        return;
    bool ours = hf_provision_check_disks(job);
    bool complete = hf_json_bool(record, "copied");
    if (job->mode == HF_PROVISION_COPY && !complete &&
        strcmp(hf_provision_adopter(job).text, job->target.instance) == 0)
        (void)hf_provision_unlock(job);
    if (ours)
        (void)hf_provision_close_disks(job);
}
