/* replace_build.c - builds restored or upgraded data next to the current data, as the engine's
 * user. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/size.h"
#include "base/theirs.h"
#include "driver/disk/stamp.h"
#include "driver/engines/server/copy.h"
#include "ship/replace.h"

#define SPARE_BYTES (UINT64_C(128) << 20)
#define CONVERTING                                                                                 \
    "converting" /* exists while an upgrade has files in the locations themselves                  \
                  */

static struct hf_ship_path path_at(const char *directory, const json_t *names, size_t n)
{
    return hf_ship_path("%s/%s", directory, json_string_value(json_array_get(names, n)));
}

static uint64_t bytes_for(const struct hf_replacement *job, const struct hf_location *at)
{
    uint64_t bytes = hf_json_uint(job->request, "bytes");
    if (json_object_get(at->about, "bytes"))
        return hf_json_uint(at->about, "bytes");
    if (hf_json_is(job->request, "action", "restore")) {
        for (size_t n = 1; n < job->count; n++) {
            uint64_t elsewhere = hf_json_uint(job->locations[n].about, "bytes");
            bytes -= elsewhere < bytes ? elsewhere : bytes;
        }
        return bytes;
    }
    json_auto_t *names = hf_replace_entries(job, at, hf_json_text(at->about, "files"));
    for (size_t n = 0; n < json_array_size(names); n++)
        bytes += hf_ship_size(path_at(at->path.text, names, n).text);
    return bytes;
}

static int check_space(const struct hf_replacement *job, const struct hf_location *at)
{
    struct hf_file_room room;
    uint64_t bytes = at == job->locations ? SPARE_BYTES : 0;
    for (const struct hf_location *other = job->locations; other < job->locations + job->count;
         other++) {
        if (other->device != at->device)
            continue;
        if (other < at)
            return 0; /* already checked */
        bytes += bytes_for(job, other);
    }
    if (hf_theirs_room(job->ship->user, at->path.text, &room) < 0 || room.free >= bytes)
        return 0;
    return hf_ship_fail(job->ship,
                        "not enough space for a second copy of %s: %s is free, but about %s is "
                        "needed. Enlarge the file system, or delete %s.before-*",
                        at->path.text, hf_size((double)room.free).text, hf_size((double)bytes).text,
                        at->stem.text);
}

/* A disk may be full, and the previous data is about to start again. The logs stay. */
static void free_space(const struct hf_replacement *job, size_t first)
{
    for (size_t n = first; n < job->count; n++)
        (void)hf_ship_remove(hf_location_files(&job->locations[n], HF_REPLACE_NEW).text);
}

/* The major version of the server in engine.bindir, or of the packaged one for the new data. */
static unsigned configured_version(const struct hf_replacement *job)
{
    char text[256] = "";
    const json_t *order = job->ship->order;
    struct hf_program server = hf_program_find(
        hf_engine_find(hf_json_text(order, "type")), hf_json_text(order, "bindir"),
        hf_replace_version(job, hf_ship_path("%s/data", job->ship->into).text), NULL);
    const struct hf_child_spec spec = {.argv = HF_ARGV(server.path, "--version"),
                                       .out = HF_CHILD_PIPE};
    if (server.installed && job->shipper->version)
        (void)hf_child_read(&spec, HF_CHILD_FOREVER, text, sizeof(text));
    return (unsigned)strtoul(text + strcspn(text, "0123456789"), NULL, 10);
}

/* Without a stamp, the cluster knows that the data is older, and stops trusting the replicas. */
static int build_restored(struct hf_replacement *job)
{
    struct hf_ship cluster;
    json_auto_t *order = json_copy(json_object_get(job->ship->order, "cluster"));
    (void)json_object_update_missing(order, job->request);
    (void)json_object_set_new(order, "only", json_pack("[s]", job->ship->name));
    for (size_t n = 1; n < job->count; n++)
        if (hf_json_bool(job->locations[n].about, "logged"))
            (void)json_object_set(order, "scan_log", json_true());
    hf_ship_init(&cluster, order);
    if (job->check)
        return 0;
    if (!job->ship->by_commands)
        (void)job->shipper->archive_rest(job->ship);
    if (hf_restore_into(&cluster, job->ship->into, job->result) < 0) {
        free_space(job, 0);
        return hf_ship_fail(job->ship, "%s", cluster.error.text);
    }
    (void)hf_theirs_unlink(job->ship->user,
                           hf_ship_path("%s/data/" HF_STAMP_FILE, job->ship->into).text);
    (void)hf_theirs_unlink(job->ship->user,
                           hf_ship_path("%s/data/" HF_COPY_NOTE, job->ship->into).text);
    if (configured_version(job) ==
        hf_replace_version(job, hf_ship_path("%s/data", job->ship->into).text))
        (void)json_object_del(job->result, "bindir"); /* the backup's may be obsolete */
    return job->shipper->keep_settings(job->ship);
}

/* Moves the files that an upgrade has written to the locations into their work directories. */
static int collect_converted(struct hf_replacement *job)
{
    struct hf_ship *ship = job->ship;
    struct hf_ship_path marker = hf_ship_path("%s/" CONVERTING, ship->into);
    for (size_t n = 1; n < job->count; n++) {
        const struct hf_location *at = &job->locations[n];
        struct hf_ship_path to = hf_location_files(at, HF_REPLACE_NEW);
        json_auto_t *names = hf_replace_entries(job, at, hf_json_text(at->about, "converted"));
        if (!json_array_size(names))
            continue;
        if (hf_theirs_access(ship->user, marker.text, F_OK) < 0)
            return hf_ship_fail(ship,
                                "%s already exists; if it remains from a failed upgrade, delete it",
                                path_at(at->path.text, names, 0).text);
        (void)hf_theirs_mkdir(ship->user, to.text, 0700);
        json_t *argv = json_pack("[s, s, s]", "mv", "-t", to.text);
        (void)json_array_extend(argv, names);
        if (hf_ship_run(ship, at->path.text, argv) < 0)
            return -EIO;
    }
    (void)hf_theirs_unlink(ship->user, marker.text);
    return 0;
}

static int build_upgraded(struct hf_replacement *job)
{
    struct hf_ship *ship = job->ship;
    if (hf_ship_write(job->request, ship->into, CONVERTING, true, &ship->error) < 0)
        return -EIO;
    int r = job->shipper->upgrade(ship, job->request, job->check, job->result);
    if (collect_converted(job) < 0 || r < 0) {
        free_space(job, 1);
        return -EIO;
    }
    (void)hf_ship_put(hf_ship_path("%s/" HF_STAMP_FILE, ship->data).text,
                      hf_ship_path("%s/data", ship->into).text, HF_STAMP_FILE, &ship->error);
    return 0;
}

static int empty_work(void *argument)
{
    const struct hf_replacement *job = argument;
    for (size_t k = 0; k < job->count; k++) {
        struct hf_ship_path work = hf_location_sibling(&job->locations[k], HF_REPLACE_NEW);
        json_auto_t *names = hf_ship_names(NULL, work.text);
        for (size_t n = 0; n < json_array_size(names); n++)
            (void)hf_ship_remove(path_at(work.text, names, n).text);
    }
    return 0;
}

/* The engine finds each location's work directory at into/ROLE. */
static int make_work(struct hf_replacement *job, const struct hf_location *at)
{
    struct hf_ship *ship = job->ship;
    struct hf_ship_path path = hf_location_files(at, HF_REPLACE_NEW);
    if (hf_theirs_mkdir(ship->user, path.text, 0700) < 0)
        return hf_ship_fail(ship, "cannot create %s: %s", path.text, strerror(errno));
    return at->parent == job->locations->parent
               ? 0
               : hf_ship_run(ship, ship->into, json_pack("[s, s, s]", "ln", "-s", path.text));
}

static int build(struct hf_replacement *job)
{
    (void)umask(0077);
    if (hf_ship_become(job->ship) < 0 || collect_converted(job) < 0)
        return -EIO;
    (void)empty_work(job);
    for (size_t n = 0; n < job->count; n++)
        if (check_space(job, &job->locations[n]) < 0 || make_work(job, &job->locations[n]) < 0)
            return -EIO;
    int r =
        hf_json_is(job->request, "action", "restore") ? build_restored(job) : build_upgraded(job);
    if (r < 0 || job->check)
        return r;
    /* Only root can read this directory of a new file system, which would fail base backups. */
    (void)rmdir(hf_ship_path("%s/lost+found", job->ship->data).text);
    r = job->layout->distribute(job->ship);
    if (r < 0)
        free_space(job, 0);
    return r;
}

static int run_build(void *argument, int report)
{
    struct hf_replacement *job = argument;
    if (build(job) < 0)
        hf_ship_set_text(job->result, "fault", job->ship->error.text);
    return json_dumpfd(job->result, report, JSON_COMPACT) < 0;
}

int hf_replace_build(struct hf_replacement *job)
{
    struct hf_strbuf HF_STRBUF_CLEANUP report;
    struct hf_ship_path work = hf_location_sibling(job->locations, HF_REPLACE_NEW);
    hf_strbuf_init(&report);
    if (hf_replace_prepare(job, HF_REPLACE_NEW) < 0)
        return -EIO;
    job->ship->into = work.text;
    const struct hf_child_spec spec = {.run = run_build,
                                       .user = job,
                                       .fd = HF_CHILD_MEMORY,
                                       .flags = HF_CHILD_INHERIT | HF_CHILD_TIED};
    int status = hf_child_run(&spec, HF_CHILD_FOREVER, &report);
    job->ship->into = NULL;
    if (status != 0 || json_object_update_new(job->result, json_loads(report.data, 0, NULL)) < 0)
        return hf_ship_fail(job->ship, "the process that builds %s was killed", work.text);
    if (json_object_get(job->result, "fault"))
        return hf_ship_fail(job->ship, "%s", hf_json_text(job->result, "fault"));
    return 0;
}

void hf_replace_discard(struct hf_replacement *job)
{
    (void)hf_theirs_do(job->ship->user, empty_work, job);
    hf_replace_prune(job, HF_REPLACE_NEW);
}
