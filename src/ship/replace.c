/*
 * replace.c - replaces a primary's data directory with a restored, upgraded or earlier one.
 *
 * The job pauses the instance's next start (driver/engines/server/hold.h). The engine's user builds
 * the new data in DATA.holdfast-new/data. Root renames that directory to DATA.before-ACTION-TIME,
 * and then exchanges its data with DATA. Only DATA.holdfast-new is ever deleted, and it never holds
 * production data, so the job can be killed at any moment.
 */
#include <fcntl.h>
#include <libgen.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "base/child.h"
#include "base/size.h"
#include "base/theirs.h"
#include "driver/disk/folder.h"
#include "driver/disk/stamp.h"
#include "driver/engines/server/copy.h"
#include "driver/engines/server/hold.h"
#include "driver/process/cgroup.h"
#include "ship/jobs.h"

#define SPARE_BYTES (UINT64_C(128) << 20)
#define SOCKET_DIRECTORY_MAX 90U
#define MANUALLY                                                                                   \
    "%s, which this command does not support. The manual's restore and upgrade guides have the "   \
    "steps for this case"

struct replacement {
    struct hf_ship *ship;
    const struct hf_shipper *shipper;
    json_t *request, *result;
    bool check;
    struct hf_process_user user;
    struct hf_ship_path data, work; /* without symbolic links */
    int parent;                     /* of both; root acts only relative to it */
};

static const char *name_of(const struct hf_ship_path *path)
{
    return strrchr(path->text, '/') + 1;
}

static int fail_on(const struct replacement *job, const char *what, const char *path)
{
    return hf_ship_fail(job->ship, "cannot %s %s: %s", what, path, strerror(errno));
}

static unsigned version_in(const struct replacement *job, const char *data)
{
    return job->shipper->version ? job->shipper->version(job->ship, data) : 0;
}

/* ---- As the engine's user ---- */

static int check_space(const struct replacement *job, uint64_t bytes)
{
    struct hf_file_room room;
    if (hf_file_room(job->work.text, &room) < 0 || room.free >= bytes + SPARE_BYTES)
        return 0;
    return hf_ship_fail(job->ship,
                        "not enough space for a second data directory: %s is free, but about %s is "
                        "needed. Enlarge the file system, or delete %s.before-*",
                        hf_size((double)room.free).text,
                        hf_size((double)(bytes + SPARE_BYTES)).text, job->data.text);
}

/* The major version of the server in engine.bindir, or of the packaged one for the new data. */
static unsigned configured_version(const struct replacement *job)
{
    char text[256] = "";
    const json_t *order = job->ship->order;
    struct hf_program server =
        hf_program_find(hf_engine_find(hf_json_text(order, "type")), hf_json_text(order, "bindir"),
                        version_in(job, hf_ship_path("%s/data", job->work.text).text), NULL);
    const struct hf_child_spec spec = {.argv = HF_ARGV(server.path, "--version"),
                                       .out = HF_CHILD_PIPE};
    if (server.installed && job->shipper->version)
        (void)hf_child_read(&spec, HF_CHILD_FOREVER, text, sizeof(text));
    return (unsigned)strtoul(text + strcspn(text, "0123456789"), NULL, 10);
}

/* Without a stamp, the cluster knows that the data is older, and stops trusting the replicas. */
static int build_restored(struct replacement *job)
{
    struct hf_ship cluster;
    json_auto_t *order = json_copy(json_object_get(job->ship->order, "cluster"));
    (void)json_object_update_missing(order, job->request);
    (void)json_object_set_new(order, "only", json_pack("[s]", job->ship->name));
    hf_ship_init(&cluster, order);
    int r = check_space(job, hf_json_uint(job->request, "bytes"));
    if (r < 0 || job->check)
        return r;
    if (!job->ship->by_commands)
        job->shipper->archive_rest(job->ship);
    if (hf_restore_into(&cluster, job->work.text, job->result) < 0) {
        /* The disk may be full, and the previous data is about to start again. */
        (void)hf_ship_remove(hf_ship_path("%s/data", job->work.text).text);
        return hf_ship_fail(job->ship, "%s", cluster.error.text);
    }
    (void)unlink(hf_ship_path("%s/data/" HF_STAMP_FILE, job->work.text).text);
    (void)unlink(hf_ship_path("%s/data/" HF_COPY_NOTE, job->work.text).text);
    if (configured_version(job) == version_in(job, hf_ship_path("%s/data", job->work.text).text))
        (void)json_object_del(job->result, "bindir"); /* the backup's may be obsolete */
    return job->shipper->keep_settings(job->ship);
}

static int build_upgraded(struct replacement *job)
{
    struct hf_ship *ship = job->ship;
    json_auto_t *origin = json_pack("{s:s}", "bindir", hf_json_text(ship->order, "bindir"));
    if (check_space(job, hf_ship_size(job->data.text)) < 0 ||
        job->shipper->upgrade(ship, job->request, job->check, job->result) < 0)
        return -EIO;
    (void)hf_ship_put(hf_ship_path("%s/" HF_STAMP_FILE, ship->data).text,
                      hf_ship_path("%s/data", ship->into).text, HF_STAMP_FILE, &ship->error);
    return hf_ship_write(origin, ship->into, "origin.json", true, &ship->error);
}

static int empty_work(void *argument)
{
    const struct replacement *job = argument;
    json_auto_t *names = hf_ship_names(NULL, job->work.text);
    for (size_t n = 0; n < json_array_size(names); n++)
        (void)hf_ship_remove(
            hf_ship_path("%s/%s", job->work.text, json_string_value(json_array_get(names, n)))
                .text);
    return 0;
}

static int build(struct replacement *job)
{
    struct hf_ship_path data = hf_ship_path("%s/data", job->work.text);
    if (hf_ship_become(job->ship) < 0)
        return -EIO;
    (void)umask(0077);
    (void)empty_work(job);
    if (job->shipper->check_replace(job->ship, job->request) < 0)
        return hf_ship_fail(job->ship, MANUALLY, job->ship->error.text);
    if (mkdir(data.text, 0700) < 0)
        return fail_on(job, "create", data.text);
    return hf_json_is(job->request, "action", "restore") ? build_restored(job)
                                                         : build_upgraded(job);
}

static int run_build(void *argument, int report)
{
    struct replacement *job = argument;
    if (build(job) < 0)
        hf_ship_set_text(job->result, "fault", job->ship->error.text);
    return json_dumpfd(job->result, report, JSON_COMPACT) < 0;
}

/* ---- As root ---- */

static int open_parent(struct replacement *job)
{
    struct hf_ship *ship = job->ship;
    struct stat data;
    struct stat parent;
    if (hf_process_find_user(ship->user, &job->user) < 0)
        return hf_ship_fail(ship, "user %s does not exist on this node", ship->user);
    if (!hf_copy_make_directory(ship->user, ship->data))
        (void)hf_folder_make(ship->data, job->user.uid, job->user.gid);
    if (!hf_theirs_realpath(ship->user, ship->data, job->data.text))
        return fail_on(job, "access", ship->data);
    struct hf_ship_path above = job->data;
    job->work = hf_ship_path("%s.holdfast-new", job->data.text);
    job->parent = open(dirname(above.text), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (job->parent < 0 || fstat(job->parent, &parent) < 0 ||
        fstatat(job->parent, name_of(&job->data), &data, AT_SYMLINK_NOFOLLOW) < 0)
        return fail_on(job, "access", ship->data);
    if (data.st_dev != parent.st_dev)
        return hf_ship_fail(ship, MANUALLY, "engine.data is a mount point");
    if (strlen(job->work.text) > SOCKET_DIRECTORY_MAX || strpbrk(job->work.text, " ,'\"\\$`"))
        return hf_ship_fail(ship, MANUALLY, "engine.data is very long or has special characters");
    if (!S_ISDIR(data.st_mode) || data.st_uid != job->user.uid)
        return hf_ship_fail(ship, "%s is not a directory of user %s", ship->data, ship->user);
    return 0;
}

static int open_sibling(const struct replacement *job, const struct hf_ship_path *path)
{
    return openat(job->parent, name_of(path), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

/* The work directory stays open and locked until the job exits. */
static int build_in_child(struct replacement *job)
{
    struct hf_strbuf HF_STRBUF_CLEANUP report;
    hf_strbuf_init(&report);
    (void)mkdirat(job->parent, name_of(&job->work), 0700);
    int work = open_sibling(job, &job->work);
    if (work < 0 || fchown(work, job->user.uid, job->user.gid) < 0)
        return fail_on(job, "create", job->work.text);
    (void)flock(work, LOCK_EX);
    job->ship->into = job->work.text;
    const struct hf_child_spec spec = {.run = run_build,
                                       .user = job,
                                       .fd = HF_CHILD_MEMORY,
                                       .flags = HF_CHILD_INHERIT | HF_CHILD_TIED};
    int status = hf_child_run(&spec, HF_CHILD_FOREVER, &report);
    job->ship->into = NULL;
    if (status != 0 || json_object_update_new(job->result, json_loads(report.data, 0, NULL)) < 0)
        return hf_ship_fail(job->ship, "the process that builds %s was killed", job->work.text);
    if (json_object_get(job->result, "fault"))
        return hf_ship_fail(job->ship, "%s", hf_json_text(job->result, "fault"));
    if (!job->check)
        return syncfs(work) < 0 ? fail_on(job, "sync", job->work.text) : 0;
    (void)hf_theirs_do(job->ship->user, empty_work, job);
    (void)unlinkat(job->parent, name_of(&job->work), AT_REMOVEDIR);
    return 0;
}

/* NFS cannot exchange directories. A crash there can leave DATA missing, but deletes nothing. */
static int exchange(struct replacement *job, const struct hf_ship_path *kept)
{
    const char *name = name_of(&job->data);
    int fd = open_sibling(job, kept);
    if (fd < 0)
        return fail_on(job, "open", kept->text);
    bool done =
        renameat2(fd, "data", job->parent, name, RENAME_EXCHANGE) == 0 ||
        (errno == EINVAL && renameat(job->parent, name, fd, "previous") == 0 &&
         renameat(fd, "data", job->parent, name) == 0 && renameat(fd, "previous", fd, "data") == 0);
    int r = done && syncfs(fd) == 0 ? 0 : fail_on(job, "replace", job->data.text);
    (void)close(fd);
    hf_ship_set_text(job->result, "previous", hf_ship_path("%s/data", kept->text).text);
    hf_ship_set_number(job->result, "version", version_in(job, job->data.text));
    return r;
}

static int install(struct replacement *job, const char *action)
{
    char now[32];
    struct tm utc;
    int r = build_in_child(job);
    if (r < 0 || job->check)
        return r;
    (void)strftime(now, sizeof(now), "%Y%m%d-%H%M%SZ", gmtime_r(&(time_t){time(NULL)}, &utc));
    struct hf_ship_path kept = hf_ship_path("%s.before-%s-%s", job->data.text, action, now);
    if (renameat(job->parent, name_of(&job->work), job->parent, name_of(&kept)) < 0 ||
        fsync(job->parent) < 0)
        return fail_on(job, "create", kept.text);
    return exchange(job, &kept);
}

/* Afterwards the directory holds the newer version, which shows that the rollback is complete. */
static int roll_back(struct replacement *job, unsigned current)
{
    struct hf_ship_path prefix = hf_ship_path("%s.before-upgrade-", job->data.text);
    struct hf_ship_path above = job->data;
    json_auto_t *names = hf_ship_names(NULL, dirname(above.text));
    for (size_t n = json_array_size(names); n-- > 0;) {
        const char *name = json_string_value(json_array_get(names, n));
        if (strstr(name, name_of(&prefix)) != name)
            continue;
        struct hf_ship_path kept =
            hf_ship_path("%s%s", prefix.text, name + strlen(name_of(&prefix)));
        unsigned version = version_in(job, hf_ship_path("%s/data", kept.text).text);
        json_auto_t *origin =
            hf_ship_read(job->ship->user, hf_ship_path("%s/origin.json", kept.text).text);
        if (!version || !origin || version == current)
            break;
        hf_ship_set_text(job->result, "bindir", hf_json_text(origin, "bindir"));
        if (version > current)
            return 0;
        hf_ship_set_number(job->result, "version", version);
        return job->check ? 0 : exchange(job, &kept);
    }
    return hf_ship_fail(job->ship,
                        "%s* has no data from before the upgrade. Switch over to the member that "
                        "was upgraded, or restore a backup",
                        prefix.text);
}

static int perform(struct replacement *job)
{
    if (!job->shipper || open_parent(job) < 0)
        return -EIO;
    unsigned current = version_in(job, job->data.text);
    unsigned wanted = (unsigned)hf_json_int(job->request, "version");
    hf_ship_set_number(job->result, "previous_version", current);
    hf_ship_set_number(job->result, "version", wanted ? wanted : current);
    if (hf_json_is(job->request, "action", "restore"))
        return install(job, "restore");
    if (!current)
        return hf_ship_fail(job->ship, "%s has no database that can be upgraded", job->data.text);
    if (hf_json_is(job->request, "action", "rollback"))
        return roll_back(job, current);
    if (wanted < current)
        return hf_ship_fail(job->ship,
                            "the database has version %u and cannot be downgraded; to undo an "
                            "upgrade, use --rollback",
                            current);
    hf_ship_set_text(job->result, "bindir", hf_json_text(job->request, "bindir"));
    return wanted == current ? 0 : install(job, "upgrade");
}

static struct replacement begin(struct hf_ship *ship, json_t *result, bool check)
{
    return (struct replacement){.ship = ship,
                                .shipper = hf_store_shipper(ship),
                                .request = json_object_get(ship->order, "request"),
                                .result = result,
                                .check = check};
}

int hf_job_check(struct hf_ship *ship, json_t *ret)
{
    struct replacement job = begin(ship, ret, true);
    return perform(&job);
}

/* Every stop and start of the instance empties its cgroup, which also ends detached servers. */
static int join_cgroup(struct hf_ship *ship)
{
    const char *member = hf_json_text(ship->order, "serves");
    int procs = -1;
    int r = hf_cgroup_make(member);
    if (r == 0 && (r = hf_cgroup_open_procs(member, &procs)) == 0) {
        r = write(procs, "0", 1) == 1 ? 0 : -errno;
        (void)close(procs);
    }
    return r < 0 ? hf_ship_fail(ship, "cannot enter the cgroup of %s: %s", member, strerror(-r))
                 : 0;
}

static int run_contained(void *argument, int fd)
{
    struct replacement *job = argument;
    (void)fd;
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (join_cgroup(job->ship) < 0 || perform(job) < 0)
        hf_ship_set_text(job->result, "fault", job->ship->error.text);
    (void)json_object_set(job->result, "done", json_true());
    hf_job_say(job->result);
    return 0;
}

int hf_job_replace(struct hf_ship *ship, json_t *ret)
{
    struct replacement job = begin(ship, ret, false);
    json_auto_t *state = json_pack("{s:b}", "ready", true);
    int listener = hf_hold_listen(hf_json_text(ship->order, "serves"));
    if (listener < 0)
        return hf_ship_fail(ship, "cannot prepare to replace the data: %s", strerror(-listener));
    hf_job_say(state);
    /* SIGIO ends this process if the start is cancelled, for example after a loss of quorum. */
    int start = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
    if (start < 0 || fcntl(start, F_SETOWN, getpid()) < 0 || fcntl(start, F_SETFL, O_ASYNC) < 0 ||
        hf_child_poll(start, 0) == 0)
        return hf_ship_fail(ship, "the instance was stopped before its data could be replaced");
    const struct hf_child_spec spec = {
        .run = run_contained, .user = &job, .flags = HF_CHILD_INHERIT};
    if (hf_child_run(&spec, HF_CHILD_FOREVER, NULL) != 0)
        return hf_ship_fail(ship, "the process that replaces the data was killed");
    return hf_child_poll(start, HF_CHILD_FOREVER);
}

int hf_job_installed(struct hf_ship *ship, json_t *ret)
{
    const json_t *request = json_object_get(ship->order, "request");
    unsigned version = (unsigned)hf_json_int(request, "version");
    struct hf_program server = hf_program_find(hf_engine_find(hf_json_text(ship->order, "type")),
                                               hf_json_text(request, "bindir"), version, NULL);
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    /* An offline instance has no other check of its backup's tablespaces before the first change.
     */
    if (shipper && strchr(hf_json_text(request, "layout"), ' ') &&
        shipper->check_replace(ship, request) < 0)
        return hf_ship_fail(ship, MANUALLY, ship->error.text);
    hf_ship_set_text(ret, "program", server.path);
    return server.installed || !version ? 0
                                        : hf_ship_fail(ship,
                                                       "version %u is not installed: %s does not "
                                                       "exist. Install it on every possible owner",
                                                       version, server.path);
}

int hf_job_analyze(struct hf_ship *ship, json_t *ret)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    (void)ret;
    if (!shipper || hf_ship_become(ship) < 0)
        return -EIO;
    return shipper->analyze ? shipper->analyze(ship) : 0;
}
