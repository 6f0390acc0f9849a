/* replace_job.c - runs a member's job in an operation, and the checks before one. */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/theirs.h"
#include "driver/engines/kind.h"
#include "driver/engines/server/copy_previous.h"
#include "driver/process/cgroup.h"
#include "ship/replace.h"

#define KILL_MS 30000U

/* An interrupted rebuild has moved the member's data out. Its next start would move that data back,
 * after this operation has judged the directory without it. */
static int settle_rebuild(struct hf_ship *ship)
{
    static struct hf_driver_request request;
    struct hf_driver_engine *engine = &request.engine;
    hf_cut(engine->type, sizeof(engine->type), "%s", hf_json_text(ship->order, "type"));
    hf_cut(engine->user, sizeof(engine->user), "%s", ship->user);
    hf_cut(engine->data, sizeof(engine->data), "%s", ship->data);
    hf_cut(engine->bindir, sizeof(engine->bindir), "%s", hf_json_text(ship->order, "bindir"));
    hf_cut(engine->settings, sizeof(engine->settings), "%s", hf_ship_settings(ship));
    return hf_previous_settle(&request, &ship->error);
}

/* A stop or a fence of the instance empties its cgroup, which also ends detached servers. */
static int perform(struct hf_ship *ship, json_t *ret, hf_replace_fn *work, bool check)
{
    json_auto_t *described = json_object();
    json_auto_t *record = json_object();
    json_auto_t *data =
        json_pack("{s:s, s:s, s:s}", "path", ship->data, "files", "*", "trusted", ship->data);
    struct hf_replacement job = {.ship = ship,
                                 .shipper = hf_store_shipper(ship),
                                 .request = json_object_get(ship->order, "request"),
                                 .result = ret,
                                 .described = described,
                                 .record = record,
                                 .check = check};
    const char *member = hf_json_text(ship->order, "serves");
    if (!job.shipper)
        return -EIO;
    if (hf_process_find_user(ship->user, &job.user) < 0)
        return hf_ship_fail(ship, "user %s does not exist on this node", ship->user);
    int r = hf_cgroup_enter_job(member, KILL_MS);
    if (r < 0)
        return hf_ship_fail(ship, "cannot enter the cgroup of %s: %s", member, strerror(-r));
    job.layout = hf_engine_driver_find(hf_json_text(ship->order, "type"))->layout;
    (void)json_object_set_new(ret, "warnings", json_array());
    r = hf_replace_add(&job, "data", data);
    if (r == 0 && !check)
        r = hf_replace_finish_moves(&job);
    if (r == 0 && hf_json_bool(ship->order, "stopped"))
        r = settle_rebuild(ship);
    if (r == 0)
        r = work(&job);
    free(job.locations);
    return r;
}

int hf_job_check(struct hf_ship *ship, json_t *ret)
{
    return perform(ship, ret, hf_replace_check, true);
}

/* A rebuild needs a directory that is a mount point to be empty, unless it is the data directory.
 */
static bool fits_twice(struct hf_ship *ship)
{
    json_auto_t *request = json_pack("{s:s}", "action", "replace");
    json_auto_t *all = json_pack("{s:{s:s}}", "data", "path", ship->data);
    bool fits = hf_engine_driver_find(hf_json_text(ship->order, "type"))
                    ->layout->locations(ship, request, all) == 0;
    uint64_t bytes = 0;
    struct stat data = {0};
    (void)stat(ship->data, &data);
    for (void *at = json_object_iter(all); fits && at; at = json_object_iter_next(all, at)) {
        const char *path = hf_json_text(json_object_iter_value(at), "path");
        struct hf_file_room room;
        struct stat own;
        struct stat parent;
        if (stat(path, &own) < 0 || stat(hf_ship_path("%s/..", path).text, &parent) < 0 ||
            hf_file_room(path, &room) < 0)
            return false;
        uint64_t needed = hf_ship_size(hf_ship_path("%s/.", path).text);
        if (own.st_dev == data.st_dev)
            needed = bytes += needed;
        fits = room.free / 5 * 4 > needed &&
               (own.st_dev == parent.st_dev || strcmp(path, ship->data) == 0);
    }
    return fits;
}

/* "fits" says whether the member could keep its data beside a rebuilt copy. */
int hf_job_installed(struct hf_ship *ship, json_t *ret)
{
    const json_t *request = json_object_get(ship->order, "request");
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    unsigned version = (unsigned)hf_json_int(request, "version");
    struct hf_program server = hf_program_find(hf_engine_find(hf_json_text(ship->order, "type")),
                                               hf_json_text(request, "bindir"), version, NULL);
    hf_ship_set_text(ret, "program", server.path);
    if (!version)
        return 0;
    if (!server.installed)
        return hf_ship_fail(
            ship,
            "version %u is not installed: %s does not exist. Install it on every possible owner",
            version, server.path);
    if (!shipper || !shipper->upgrade || hf_ship_become(ship) < 0)
        return -EIO;
    if (hf_json_bool(request, "measure"))
        (void)json_object_set(ret, "fits", json_boolean(fits_twice(ship)));
    json_auto_t *warnings = ship->warnings = json_array();
    int r = shipper->upgrade->installed(ship, request);
    ship->warnings = NULL;
    (void)json_object_set(ret, "warning", json_array_get(warnings, 0));
    return r;
}

static int transfer(struct hf_replacement *job)
{
    return hf_json_is(job->ship->order, "role", "source") ? hf_replace_serve(job)
                                                          : hf_replace_receive(job);
}

/* The record arrives only with the new files. The result is that of the member that was asked. */
static int verify(struct hf_ship *ship, json_t *ret)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    json_auto_t *record = hf_replace_read(&(struct hf_replacement){.ship = ship}, ship->data);
    if (!hf_json_is(record, "state", "built"))
        return hf_ship_fail(ship, "%s does not contain the data of this operation", ship->data);
    (void)json_object_update(ret, json_object_get(record, "result"));
    ship->warnings = json_object_get(ret, "warnings");
    if (!shipper || shipper->connect(ship) < 0 ||
        shipper->serves(ship, json_object_get(record, "fingerprint")) < 0)
        return -EIO;
    return hf_json_is(record, "kind", "upgrade")
               ? shipper->upgrade->finish(ship, json_object_get(record, "facts"))
               : 0;
}

static int analyze(struct hf_ship *ship, json_t *ret)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    (void)ret;
    return shipper && hf_ship_become(ship) == 0 ? shipper->upgrade->analyze(ship) : -EIO;
}

/* The periodic job may already have backed up restored or upgraded data. It does not notice a
 * rolling upgrade, which continues the same log. */
static int back_up(struct hf_ship *ship, json_t *ret)
{
    json_auto_t *ignored = json_object();
    bool forced = hf_json_is(ship->order, "kind", "backup") ||
                  hf_json_is(ship->order, "kind", "rollback") ||
                  json_object_get(json_object_get(ship->order, "request"), "series");
    (void)ret;
    (void)json_object_set(json_object_get(ship->order, "request"), "now", json_boolean(forced));
    if (!hf_json_bool(ship->order, "backed_up"))
        return 0;
    if (!hf_store_has_bases(ship))
        return hf_ship_fail(ship, "backup.unpack is set, so use your backup tool");
    if (hf_job_tidy(ship, ignored) < 0)
        return -EIO;
    return json_object_get(ignored, "fault")
               ? hf_ship_fail(ship, "%s", hf_json_text(ignored, "fault"))
               : 0;
}

static int archive(struct hf_ship *ship, json_t *ret)
{
    json_auto_t *ignored = json_object();
    (void)ret;
    return hf_json_bool(ship->order, "backed_up") ? hf_job_flush(ship, ignored) : 0;
}

int hf_job_operation(struct hf_ship *ship, json_t *ret)
{
    static const struct {
        const char *name;
        hf_replace_fn *on_files;
        int (*on_server)(struct hf_ship *ship, json_t *ret);
    } jobs[] = {
        {"build", hf_replace_build, NULL},
        {"prepare", hf_replace_build, NULL},
        {"connect", transfer, NULL},
        {"convert", hf_replace_convert, NULL},
        {"send", transfer, NULL},
        {"replace", hf_replace_install, NULL},
        {"inspect", hf_replace_inspect, NULL},
        {"revert", hf_replace_revert, NULL},
        {"cleanup", hf_replace_clean, NULL},
        {"verify", NULL, verify},
        {"analyze", NULL, analyze},
        {"backup", NULL, back_up},
        {"archive", NULL, archive},
    };
    for (size_t j = 0; j < sizeof(jobs) / sizeof(jobs[0]); j++)
        if (hf_json_is(ship->order, "job", jobs[j].name))
            return jobs[j].on_files ? perform(ship, ret, jobs[j].on_files, false)
                                    : jobs[j].on_server(ship, ret);
    return hf_ship_fail(ship, "this version of Holdfast does not know the job");
}
