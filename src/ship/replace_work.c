/* replace_work.c - the work directories in which new data is built, and the record of that work. */
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/size.h"
#include "base/theirs.h"
#include "ship/replace.h"

#define SPARE_BYTES (UINT64_C(128) << 20)

struct call {
    struct hf_replacement *job;
    hf_replace_fn *work;
};

static int run_call(void *argument, int report)
{
    const struct call *call = argument;
    struct hf_replacement *job = call->job;
    (void)umask(0077);
    job->ship->into = job->work.text;
    job->ship->replaces = true;
    job->ship->warnings = json_object_get(job->result, "warnings");
    bool failed = hf_ship_become(job->ship) < 0 || call->work(job) < 0;
    json_auto_t *all = json_pack("{s:O, s:O, s:o*}", "result", job->result, "record", job->record,
                                 "fault", failed ? hf_ship_string(job->ship->error.text) : NULL);
    return json_dumpfd(all, report, JSON_COMPACT) < 0;
}

int hf_replace_as_user(struct hf_replacement *job, hf_replace_fn *work)
{
    struct hf_strbuf HF_STRBUF_CLEANUP report;
    hf_strbuf_init(&report);
    const struct hf_child_spec spec = {.run = run_call,
                                       .user = &(struct call){job, work},
                                       .fd = HF_CHILD_MEMORY,
                                       .flags = HF_CHILD_INHERIT | HF_CHILD_TIED};
    int status = hf_child_run(&spec, HF_CHILD_FOREVER, &report);
    json_auto_t *all = status == 0 ? json_loads(report.data, 0, NULL) : NULL;
    if (!all)
        return hf_ship_fail(job->ship, "the process that works in %s was killed", job->work.text);
    (void)json_object_update(job->result, json_object_get(all, "result"));
    (void)json_object_update(job->record, json_object_get(all, "record"));
    return json_object_get(all, "fault") ? hf_ship_fail(job->ship, "%s", hf_json_text(all, "fault"))
                                         : 0;
}

/* A request without "bytes" needs a copy of the current files, unless it links them. */
static uint64_t bytes_for(const struct hf_replacement *job, const struct hf_location *at)
{
    uint64_t bytes = hf_json_uint(job->request, "bytes");
    if (json_object_get(at->about, "bytes"))
        return hf_json_uint(at->about, "bytes");
    if (json_object_get(job->request, "bytes")) {
        for (size_t n = 1; n < job->count; n++) {
            uint64_t elsewhere = hf_json_uint(job->locations[n].about, "bytes");
            bytes -= elsewhere < bytes ? elsewhere : bytes;
        }
        return at == job->locations ? bytes : 0;
    }
    json_auto_t *names = hf_replace_entries(job, at, hf_json_text(at->about, "files"));
    for (size_t n = 0; n < json_array_size(names); n++)
        bytes += hf_ship_size(
            hf_ship_path("%s/%s", at->path.text, json_string_value(json_array_get(names, n))).text);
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

int hf_replace_check_space(struct hf_replacement *job)
{
    for (size_t n = 0; n < job->count; n++)
        if (check_space(job, &job->locations[n]) < 0)
            return -EIO;
    return 0;
}

/* The engine finds each location's work directory at into/ROLE. */
static int make_work(struct hf_replacement *job, const struct hf_location *at)
{
    struct hf_ship *ship = job->ship;
    struct hf_ship_path path = hf_location_files(at, HF_REPLACE_NEW);
    if (mkdir(path.text, 0700) < 0 ||
        (at->parent != job->locations->parent &&
         symlink(path.text, hf_ship_path("%s/%s", ship->into, at->role).text) < 0))
        return hf_ship_fail(ship, "cannot create %s: %s", path.text, strerror(errno));
    return 0;
}

int hf_replace_begin_work(struct hf_replacement *job)
{
    if (hf_replace_collect(job) < 0)
        return -EIO;
    hf_replace_empty(job, HF_REPLACE_NEW);
    if (hf_replace_check_space(job) < 0)
        return -EIO;
    for (size_t n = 0; n < job->count; n++)
        if (make_work(job, &job->locations[n]) < 0)
            return -EIO;
    return 0;
}

json_t *hf_replace_read(const struct hf_replacement *job, const char *directory)
{
    json_auto_t *record =
        hf_ship_read(job->ship->user, hf_ship_path("%s/" HF_REPLACE_RECORD, directory).text);
    return hf_json_is(record, "operation", hf_json_text(job->ship->order, "operation"))
               ? json_incref(record)
               : NULL;
}

int hf_replace_save(struct hf_replacement *job, const char *state)
{
    (void)json_object_update_new(job->record, json_pack("{s:s, s:s, s:O, s:O}", "operation",
                                                        hf_json_text(job->ship->order, "operation"),
                                                        "state", state, "locations", job->described,
                                                        "result", job->result));
    return hf_replace_sync(job) < 0 ? -EIO
                                    : hf_ship_write(job->record, job->work.text, HF_REPLACE_RECORD,
                                                    true, &job->ship->error);
}
