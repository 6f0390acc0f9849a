/*
 * copy_previous.c - moves a member's data out before a rebuild, and back if the rebuild fails.
 *
 * Normal sequence: record the destination in HF_PREVIOUS_PENDING; move the files out by a journal;
 * the engine builds the copy and notes that it is complete; delete or leave the previous files;
 * delete HF_PREVIOUS_PENDING. Failure modes: after an interruption at any step, hf_previous_settle
 * reaches one of the two ends.
 */
#include "driver/engines/server/copy_previous.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/size.h"
#include "base/theirs.h"
#include "driver/engines/kind.h"
#include "driver/engines/server/locations.h"

#define INCOMPLETE "holdfast-incomplete" /* the suffix for the rest of a failed copy */
#define RESERVE_LEAST (UINT64_C(1) << 30)
/* The saved configuration and transactions belong to the member, not to its data. */
#define DATA_FILES "!(" HF_COPY_NOTE ".@(my.cnf|discarded)*)"

struct previous {
    const struct hf_driver_request *request;
    struct hf_ship ship;
    struct hf_replacement job;
    struct hf_data_layout layout;
    json_t *order, *data, *pending;
};

static json_t *read_pending(const struct hf_driver_engine *engine)
{
    return hf_ship_read(engine->user, hf_ship_path("%s/" HF_PREVIOUS_PENDING, engine->data).text);
}

/* Describes the member as the jobs of a restore do, and adds its data directory. */
static int open_previous(struct previous *ret, const struct hf_driver_request *request)
{
    const struct hf_driver_engine *engine = &request->engine;
    json_t *mounts = json_array();
    for (uint32_t d = 0; d < request->disk_count; d++)
        hf_ship_add(mounts, "%s", request->disks[d].mount);
    *ret = (struct previous){
        .request = request,
        .order = json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:{s:{s:o}}, s:{s:s, s:o}}", "name",
                           "member", "serves", "member", "type", engine->type, "user", engine->user,
                           "data", engine->data, "bindir", engine->bindir, "cluster", "settings",
                           "member", hf_ship_string(engine->settings), "request", "action",
                           "replace", "mounts", mounts),
        .data = json_pack("{s:s, s:s, s:s}", "path", engine->data, "files", DATA_FILES, "trusted",
                          engine->data)};
    hf_ship_init(&ret->ship, ret->order);
    ret->job = (struct hf_replacement){.ship = &ret->ship,
                                       .layout = hf_engine_driver_find(engine->type)->layout,
                                       .request = json_object_get(ret->order, "request"),
                                       .described = json_object()};
    if (hf_process_find_user(engine->user, &ret->job.user) < 0)
        return hf_ship_fail(&ret->ship, "user %s does not exist on this node", engine->user);
    return hf_replace_add(&ret->job, "data", ret->data);
}

/* An open directory would keep a shared disk from being unmounted. */
static int close_previous(struct previous *previous, int result, struct hf_error *error)
{
    const struct hf_replacement *job = &previous->job;
    for (size_t n = 0; n < job->count; n++) {
        if (!n || job->locations[n].parent != job->locations->parent)
            (void)close(job->locations[n].parent);
    }
    if (result < 0)
        *error = previous->ship.error;
    free(job->locations);
    json_decref(job->described);
    json_decref(previous->order);
    json_decref(previous->data);
    json_decref(previous->pending);
    return result;
}

/* Lists the moves that leave every location without the present files. */
static json_t *plan_move_out(struct previous *previous, const char *suffix)
{
    json_t *all = previous->job.described;
    (void)json_object_set(previous->data, "abandoned", json_true());
    for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at))
        (void)json_object_set(json_object_iter_value(at), "abandoned", json_true());
    return hf_replace_plan(&previous->job, suffix, suffix);
}

/* ---- Space ---- */

/* A copy needs its other directories to be empty, so the previous files cannot stay inside one. */
static int check_movable(struct previous *previous)
{
    struct hf_replacement *job = &previous->job;
    if (hf_replace_locate(job, job->request, NULL) < 0)
        return -EIO;
    for (size_t n = 1; n < job->count; n++) {
        const struct hf_location *at = &job->locations[n];
        if (at->parent == job->locations->parent || !hf_path_within(at->stem.text, at->path.text) ||
            strcmp(at->stem.text, at->path.text) == 0)
            continue;
        return hf_ship_fail(job->ship, "%s is a mount point", at->path.text);
    }
    json_auto_t *journal = plan_move_out(previous, INCOMPLETE);
    return journal ? 0 : -EIO;
}

/* The reserve lets the database grow by a fifth of the file system, or at least to twice its size.
 */
static enum hf_data_space space_for(const char *user, const struct hf_copy_share *share,
                                    struct hf_error *error)
{
    struct hf_file_room room;
    if (hf_theirs_room(user, share->path, &room) < 0) {
        hf_error_set(error, "cannot read the free space of %s: %s", share->path, strerror(errno));
        return HF_SPACE_INSTEAD;
    }
    uint64_t bytes =
        share->new_bytes > share->present_bytes ? share->new_bytes : share->present_bytes;
    uint64_t reserve = bytes > RESERVE_LEAST ? bytes : RESERVE_LEAST;
    bytes += reserve < room.size / 5 ? reserve : room.size / 5;
    if (room.free >= bytes)
        return HF_SPACE_BESIDE;
    bool fits = room.free + share->present_bytes >= share->new_bytes;
    uint64_t missing = (fits ? bytes : share->new_bytes - share->present_bytes) - room.free;
    hf_error_set(error, "needs %s more free space in %s", hf_size_up((double)missing).text,
                 share->path);
    return fits ? HF_SPACE_INSTEAD : HF_SPACE_NONE;
}

enum hf_data_space hf_previous_space(const struct hf_driver_request *request,
                                     const struct hf_copy_share *shares, size_t count,
                                     struct hf_error *error)
{
    enum hf_data_space least = HF_SPACE_BESIDE;
    for (size_t n = 0; n < count; n++) {
        struct hf_error why;
        enum hf_data_space space = space_for(request->engine.user, &shares[n], &why);
        if (space > least) {
            least = space;
            *error = why;
        }
    }
    if (least != HF_SPACE_BESIDE)
        return least;
    struct previous previous;
    int r = open_previous(&previous, request) < 0 ? -EIO : check_movable(&previous);
    return close_previous(&previous, r, error) < 0 ? HF_SPACE_INSTEAD : HF_SPACE_BESIDE;
}

/* The cause comes first, because the cluster state keeps only the beginning of a long text. */
void hf_previous_explain(const struct hf_data_case *data, const char *cause, struct hf_error *error)
{
    struct hf_error obstacle = *error;
    if (data->space == HF_SPACE_UNMEASURED || data->space == HF_SPACE_BESIDE)
        hf_error_set(error, "%s", cause);
    else
        hf_error_set(error, "%s; %s, so the data is not set aside", cause, obstacle.text);
}

/* ---- These functions run as the engine's user ---- */

static const char *suffix_of(const struct previous *previous)
{
    return hf_json_text(previous->pending, "suffix");
}

static int write_pending(void *argument)
{
    struct previous *previous = argument;
    return hf_ship_write(previous->pending, previous->ship.data, HF_PREVIOUS_PENDING, true,
                         &previous->ship.error);
}

static int write_origin(void *argument)
{
    struct previous *previous = argument;
    return hf_ship_write(previous->pending,
                         hf_location_sibling(previous->job.locations, suffix_of(previous)).text,
                         HF_REPLACE_ORIGIN, true, &previous->ship.error);
}

static int delete_previous(void *argument)
{
    const struct previous *previous = argument;
    hf_replace_empty(&previous->job, suffix_of(previous));
    return 0;
}

/* The copy may have filled the disk, and the moves need space for their journal. The note stays. */
static int delete_incomplete(void *argument)
{
    const struct hf_replacement *job = &((const struct previous *)argument)->job;
    for (const struct hf_location *at = job->locations; at < job->locations + job->count; at++) {
        json_auto_t *names = hf_replace_entries(job, at, hf_json_text(at->about, "files"));
        for (size_t n = 0; n < json_array_size(names); n++) {
            const char *name = json_string_value(json_array_get(names, n));
            if (strcmp(name, HF_COPY_NOTE) != 0)
                (void)hf_ship_remove(hf_ship_path("%s/%s", at->path.text, name).text);
        }
    }
    return 0;
}

static int delete_leftovers(void *argument)
{
    hf_replace_empty(&((const struct previous *)argument)->job, INCOMPLETE);
    return 0;
}

/* ---- Moves ---- */

static int as_user(struct previous *previous, int (*work)(void *previous))
{
    (void)hf_ship_fail(&previous->ship, "cannot act as user %s", previous->ship.user);
    return hf_theirs_do(previous->ship.user, work, previous) < 0 ? -EIO : 0;
}

static bool has_files(const struct previous *previous)
{
    json_auto_t *names = hf_ship_names(
        previous->ship.user, hf_location_files(previous->job.locations, suffix_of(previous)).text);
    return names ? json_array_size(names) > 0 : errno != ENOENT;
}

static int move_out(struct previous *previous, struct hf_data_verdict verdict, const char *cause)
{
    struct hf_replacement *job = &previous->job;
    if (hf_replace_locate(job, job->request, NULL) < 0)
        return -EIO;
    previous->pending = json_pack(
        "{s:s, s:b, s:o, s:s, s:o}", "suffix", hf_replace_suffix("rebuild", hf_wall_ms()).text,
        "expendable", verdict.action == HF_VERDICT_REBUILD, "cause", hf_ship_string(cause),
        "bindir", previous->request->engine.bindir, "locations", json_deep_copy(job->described));
    const char *suffix = suffix_of(previous);
    if (has_files(previous))
        return hf_ship_fail(job->ship, "%s exists",
                            hf_location_sibling(job->locations, suffix).text);
    if (as_user(previous, write_pending) < 0 || hf_replace_prepare(job, suffix) < 0 ||
        as_user(previous, write_origin) < 0)
        return -EIO;
    json_auto_t *journal = plan_move_out(previous, suffix);
    return journal ? hf_replace_complete(job, journal) : -EIO;
}

int hf_previous_begin(const struct hf_driver_request *request, struct hf_data_verdict verdict,
                      const char *cause, struct hf_error *error)
{
    struct previous previous;
    int r = open_previous(&previous, request) < 0 ? -EIO : move_out(&previous, verdict, cause);
    return close_previous(&previous, r, error);
}

static int move_back(struct previous *previous)
{
    struct hf_replacement *job = &previous->job;
    (void)as_user(previous, delete_incomplete);
    (void)as_user(previous, delete_leftovers);
    if (hf_replace_prepare(job, INCOMPLETE) < 0)
        return -EIO;
    json_auto_t *journal = hf_replace_plan(job, suffix_of(previous), INCOMPLETE);
    return journal ? hf_replace_complete(job, journal) : -EIO;
}

static int no_locations(struct hf_ship *ship, const json_t *request, json_t *ret)
{
    (void)ship;
    (void)request;
    (void)ret;
    return 0;
}

/* The copy can have the same tablespace at another path, so only the recorded locations count. */
static int locate_previous(struct previous *previous)
{
    json_auto_t *locations = json_deep_copy(json_object_get(previous->pending, "locations"));
    previous->layout = *previous->job.layout;
    previous->layout.locations = no_locations;
    previous->job.layout = &previous->layout;
    return hf_replace_locate(&previous->job, previous->job.request, locations);
}

/* The previous note has moved out with its data, so a note in the data directory is the copy's.
 * Files without a note come from a restore or an administrator, and both sets of files then stay.
 */
static int settle(struct previous *previous)
{
    struct hf_replacement *job = &previous->job;
    const char *suffix = suffix_of(previous);
    if (strchr(suffix, '/') || strstr(suffix, "before-rebuild-") != suffix)
        return hf_ship_fail(job->ship, "%s/" HF_PREVIOUS_PENDING " is damaged", job->ship->data);
    if (hf_replace_finish_moves(job) < 0 || locate_previous(previous) < 0)
        return -EIO;
    enum hf_copy_found found = hf_copy_data_look(previous->request);
    bool complete = hf_json_bool(previous->pending, "complete");
    if (!complete && has_files(previous) && (found == HF_FOUND_NOTHING || found == HF_FOUND_HALF) &&
        move_back(previous) < 0)
        return -EIO;
    complete |= has_files(previous) && (found == HF_FOUND_COPY || found == HF_FOUND_OTHER);
    (void)json_object_set(previous->pending, "complete", json_boolean(complete));
    if (complete && as_user(previous, write_pending) < 0)
        return -EIO;
    if (!complete && !has_files(previous)) {
        (void)as_user(previous, delete_leftovers);
        hf_replace_prune(job, INCOMPLETE);
    }
    if (complete ? hf_json_bool(previous->pending, "expendable") : !has_files(previous)) {
        (void)as_user(previous, delete_previous);
        hf_replace_prune(job, suffix);
    }
    int r = hf_copy_data_remove(previous->request, HF_PREVIOUS_PENDING);
    return r < 0
               ? hf_ship_fail(job->ship, "cannot delete " HF_PREVIOUS_PENDING ": %s", strerror(-r))
               : 0;
}

int hf_previous_settle(const struct hf_driver_request *request, struct hf_error *error)
{
    json_t *pending = request->engine.data[0] ? read_pending(&request->engine) : NULL;
    if (!pending)
        return 0;
    struct previous previous;
    int r = open_previous(&previous, request);
    previous.pending = pending;
    return close_previous(&previous, r < 0 ? r : settle(&previous), error);
}

bool hf_previous_is_pending(const struct hf_driver_request *request)
{
    json_auto_t *pending = read_pending(&request->engine);
    return pending && !hf_json_bool(pending, "complete");
}
