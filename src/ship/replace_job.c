/*
 * replace_job.c - the jobs of an in-place restore, an upgrade and a rollback.
 *
 * The replacement pauses the instance's next start (driver/engines/server/hold.h). Before the new
 * data can start, the job records that the command is unfinished. A repeated command finds that
 * record, and keeps the data. The command deletes the record as its last step.
 */
#include <fcntl.h>
#include <libgen.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "base/child.h"
#include "base/theirs.h"
#include "driver/engines/kind.h"
#include "driver/engines/server/hold.h"
#include "driver/process/cgroup.h"
#include "ship/replace.h"

#define ORIGIN "origin.json"
#define UNFINISHED ".holdfast.unfinished" /* in the data directory, after a change of version */

/* ---- Records ---- */

/* A restore is recorded in the backup directory, where a promoted replica finds it too. */
static struct hf_ship_path restore_record(const struct hf_replacement *job)
{
    return hf_ship_path("%s.restoring", job->ship->home);
}

static struct hf_ship_path in_data(const struct hf_replacement *job, const char *name)
{
    return hf_ship_path("%s/%s", job->ship->data, name);
}

struct file {
    struct hf_ship *ship;
    const json_t *content;
    struct hf_ship_path path;
};

static int write_file(void *argument)
{
    struct file *file = argument;
    const char *name = strrchr(file->path.text, '/') + 1;
    return hf_ship_write(file->content, dirname(file->path.text), name, true, &file->ship->error);
}

static int forget(const struct hf_replacement *job)
{
    struct hf_ship_path record = restore_record(job);
    (void)hf_theirs_unlink(job->ship->user, in_data(job, UNFINISHED).text);
    if (job->ship->folder[0] && access(record.text, F_OK) == 0 && unlink(record.text) < 0)
        return hf_ship_fail(job->ship, "cannot delete %s: %s", record.text, strerror(errno));
    return 0;
}

/* The backup directory may be full or read-only. The data directory then has the only record. */
static int complete(struct hf_replacement *job, json_t *journal)
{
    struct hf_ship *ship = job->ship;
    if (hf_replace_move(job, journal) < 0)
        return -EIO;
    (void)forget(job);
    bool shared = hf_json_is(json_object_get(journal, "request"), "action", "restore") &&
                  write_file(&(struct file){ship, journal, restore_record(job)}) == 0;
    if (!shared && hf_theirs_do(ship->user, write_file,
                                &(struct file){ship, journal, in_data(job, UNFINISHED)}) < 0)
        return -EIO;
    if (hf_theirs_unlink(ship->user, in_data(job, HF_HOLD_JOURNAL).text) < 0 ||
        syncfs(job->locations->parent) < 0)
        return hf_ship_fail(ship, "cannot delete %s: %s", in_data(job, HF_HOLD_JOURNAL).text,
                            strerror(errno));
    return 0;
}

static bool same(const json_t *first, const json_t *second, const char *key)
{
    return json_equal(json_object_get(first, key), json_object_get(second, key));
}

/* Whether the request repeats the recorded command, whose result is then reported again. */
static bool repeats(struct hf_replacement *job, const char *user, const char *path)
{
    json_auto_t *record = hf_ship_read(user, path);
    const json_t *request = json_object_get(record, "request");
    json_t *result = json_object_get(record, "result");
    json_auto_t *entries = hf_replace_entries(job, job->locations, "!(holdfast[.-]*)");
    if (!same(request, job->request, "action") || !json_array_size(entries) ||
        hf_json_int(result, "version") != hf_json_int(job->result, "previous_version"))
        return false;
    if (!same(request, job->request, "mark") && !same(request, job->request, "target_ms") &&
        !same(result, job->request, "version") && !hf_json_is(request, "action", "rollback"))
        return false;
    (void)json_object_update(job->result, result);
    (void)json_object_set(job->result, "resumed", json_true());
    hf_ship_set_text(job->result, "record", path);
    return true;
}

/* ---- Replacing ---- */

/* `earlier` has the locations of the data that a rollback returns to, and is otherwise NULL. */
static int find_locations(struct hf_replacement *job, json_t *earlier)
{
    json_t *all = job->described;
    if (job->layout->locations(job->ship, job->request, all) < 0)
        return hf_ship_fail(job->ship, HF_REPLACE_UNSUPPORTED, job->ship->error.text);
    (void)json_object_update_missing(all, earlier);
    for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at)) {
        const char *role = json_object_iter_key(at);
        json_t *about = json_object_iter_value(at);
        if (earlier && !json_object_get(earlier, role))
            (void)json_object_set(about, "abandoned", json_true());
        if (hf_replace_add(job, role, about) < 0)
            return -EIO;
    }
    return 0;
}

static void report_previous(struct hf_replacement *job, const char *kept)
{
    json_t *all = json_array();
    for (size_t n = 0; n < job->count; n++) {
        struct hf_ship_path path = hf_location_sibling(&job->locations[n], kept);
        if (job->locations[n].parent != job->locations->parent && !hf_json_contains(all, path.text))
            hf_ship_add(all, "%s", path.text);
    }
    hf_ship_set_text(job->result, "previous", hf_location_files(job->locations, kept).text);
    (void)json_object_set_new(job->result, "previous_elsewhere", all);
    (void)json_object_set(job->result, "node", json_object_get(job->ship->order, "node"));
}

static int install(struct hf_replacement *job, const char *source)
{
    struct hf_ship *ship = job->ship;
    char now[32];
    struct tm utc;
    (void)strftime(now, sizeof(now), "%Y%m%d-%H%M%SZ", gmtime_r(&(time_t){time(NULL)}, &utc));
    struct hf_ship_path kept =
        hf_ship_path("before-%s-%s", hf_json_text(job->request, "action"), now);
    struct hf_ship_path directory = hf_location_sibling(job->locations, kept.text);
    json_auto_t *journal = hf_replace_plan(job, source, kept.text);
    if (!journal || job->check)
        return journal ? 0 : -EIO;
    if (hf_theirs_access(ship->user, directory.text, F_OK) == 0)
        return hf_ship_fail(ship, "%s already exists; repeat the command", directory.text);
    json_auto_t *origin = json_pack("{s:s, s:O}", "bindir", hf_json_text(ship->order, "bindir"),
                                    "locations", job->described);
    struct file file = {ship, origin, hf_ship_path("%s/" ORIGIN, directory.text)};
    if (hf_replace_prepare(job, kept.text) < 0 || hf_theirs_do(ship->user, write_file, &file) < 0)
        return -EIO;
    report_previous(job, kept.text);
    hf_ship_set_number(job->result, "version",
                       hf_replace_version(job, hf_location_files(job->locations, source).text));
    (void)json_object_set(journal, "request", job->request);
    (void)json_object_set(journal, "result", job->result);
    return complete(job, journal);
}

static int rebuild(struct hf_replacement *job)
{
    if (find_locations(job, NULL) < 0 || hf_replace_build(job) < 0 ||
        install(job, HF_REPLACE_NEW) < 0)
        return -EIO;
    hf_replace_discard(job);
    return 0;
}

/* The suffix of the newest directory with data from before an upgrade or a rollback, or "". */
static struct hf_ship_path find_kept(const struct hf_replacement *job, const char *prefix)
{
    struct hf_ship_path stem = job->locations->stem;
    struct hf_ship_path wanted = hf_ship_path("%s.%s", strrchr(stem.text, '/') + 1, prefix);
    json_auto_t *names = hf_ship_names(NULL, dirname(stem.text));
    for (size_t n = json_array_size(names); n-- > 0;) {
        const char *name = json_string_value(json_array_get(names, n));
        if (strstr(name, wanted.text) != name)
            continue;
        struct hf_ship_path suffix = hf_ship_path("%s%s", prefix, name + strlen(wanted.text));
        if (hf_replace_version(job, hf_location_files(job->locations, suffix.text).text))
            return suffix;
    }
    return (struct hf_ship_path){""};
}

struct emptied {
    const struct hf_replacement *job;
    const char *suffix;
};

static int remove_emptied(void *argument)
{
    const struct emptied *emptied = argument;
    const struct hf_location *all = emptied->job->locations;
    for (size_t n = 0; n < emptied->job->count; n++)
        (void)rmdir(hf_location_files(&all[n], emptied->suffix).text);
    return unlink(hf_ship_path("%s/" ORIGIN, hf_location_sibling(all, emptied->suffix).text).text);
}

/* A second rollback changes nothing, even if the data from an earlier upgrade still exists. */
static int roll_back(struct hf_replacement *job, unsigned current)
{
    struct hf_ship_path kept = find_kept(job, "before-upgrade-");
    struct hf_ship_path undone = find_kept(job, "before-rollback-");
    if (hf_replace_version(job, hf_location_files(job->locations, undone.text).text) > current &&
        strcmp(undone.text + strcspn(undone.text, "0123456789"),
               kept.text + strcspn(kept.text, "0123456789")) > 0)
        return 0;
    unsigned version = hf_replace_version(job, hf_location_files(job->locations, kept.text).text);
    json_auto_t *origin = hf_ship_read(
        job->ship->user,
        hf_ship_path("%s/" ORIGIN, hf_location_sibling(job->locations, kept.text).text).text);
    if (!version || !origin || version >= current)
        return hf_ship_fail(job->ship,
                            "%s.before-upgrade-* has no data from before the upgrade. Switch over "
                            "to the member that "
                            "was upgraded, or restore a backup",
                            job->locations->stem.text);
    json_t *earlier = json_object_get(origin, "locations");
    for (void *at = json_object_iter(earlier); at; at = json_object_iter_next(earlier, at))
        (void)json_object_del(json_object_iter_value(at),
                              "trusted"); /* the user can edit the file */
    hf_ship_set_text(job->result, "bindir", hf_json_text(origin, "bindir"));
    hf_ship_set_number(job->result, "version", version);
    int r = find_locations(job, earlier) < 0 ? -EIO : install(job, kept.text);
    if (r < 0 || job->check)
        return r;
    (void)hf_theirs_do(job->ship->user, remove_emptied, &(struct emptied){job, kept.text});
    hf_replace_prune(job, kept.text);
    return 0;
}

static int dispatch(struct hf_replacement *job)
{
    struct hf_ship *ship = job->ship;
    json_auto_t *journal = hf_ship_read(ship->user, in_data(job, HF_HOLD_JOURNAL).text);
    if (!journal && errno != ENOENT)
        return hf_ship_fail(ship, "cannot read %s: %s", in_data(job, HF_HOLD_JOURNAL).text,
                            strerror(errno));
    if (journal && job->check)
        return hf_ship_fail(ship, "another restore or upgrade is replacing the data");
    if (journal && complete(job, journal) < 0)
        return -EIO;
    unsigned current = hf_replace_version(job, ship->data);
    unsigned wanted = (unsigned)hf_json_int(job->request, "version");
    hf_ship_set_number(job->result, "previous_version", current);
    hf_ship_set_number(job->result, "version", wanted ? wanted : current);
    if (repeats(job, ship->user, in_data(job, UNFINISHED).text))
        return 0;
    if (hf_json_is(job->request, "action", "restore"))
        return repeats(job, NULL, restore_record(job).text) ? 0 : rebuild(job);
    if (!current)
        return hf_ship_fail(job->ship, "%s has no database that can be upgraded", ship->data);
    if (hf_json_is(job->request, "action", "rollback"))
        return roll_back(job, current);
    if (wanted < current)
        return hf_ship_fail(job->ship,
                            "the database has version %u and cannot be downgraded; to undo an "
                            "upgrade, use --rollback",
                            current);
    hf_ship_set_text(job->result, "bindir", hf_json_text(job->request, "bindir"));
    return wanted == current ? 0 : rebuild(job);
}

static int perform(struct hf_replacement *job)
{
    struct hf_ship *ship = job->ship;
    json_auto_t *described = json_object();
    json_auto_t *data =
        json_pack("{s:s, s:s, s:s}", "path", ship->data, "files", "*", "trusted", ship->data);
    if (!job->shipper)
        return -EIO;
    if (hf_process_find_user(ship->user, &job->user) < 0)
        return hf_ship_fail(ship, "user %s does not exist on this node", ship->user);
    job->layout = hf_engine_driver_find(hf_json_text(ship->order, "type"))->layout;
    job->described = described;
    int r = hf_replace_add(job, "data", data) < 0 ? -EIO : dispatch(job);
    free(job->locations);
    return r;
}

static struct hf_replacement begin(struct hf_ship *ship, json_t *result, bool check)
{
    return (struct hf_replacement){.ship = ship,
                                   .shipper = hf_store_shipper(ship),
                                   .request = json_object_get(ship->order, "request"),
                                   .result = result,
                                   .check = check};
}

int hf_job_check(struct hf_ship *ship, json_t *ret)
{
    struct hf_replacement job = begin(ship, ret, true);
    return hf_json_is(job.request, "action", "finish") ? forget(&job) : perform(&job);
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
    struct hf_replacement *job = argument;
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
    struct hf_replacement job = begin(ship, ret, false);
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
