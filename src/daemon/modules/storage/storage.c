/* storage.c - reports free space on the instances' disks and the state directory, and failed disk
 * paths. */
#include "daemon/modules/storage/storage.h"

#include <stdio.h>
#include <string.h>

#include "daemon/journal/ballast.h"
#include "daemon/modules/audit/audit.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/storage/disk_paths.h"
#include "daemon/words/reply.h"

#define LOOK_S 30U
#define FIRST_S 3U  /* at start-up, the instances need the workers first */
#define PATHS_S 10U /* while no disk has multiple paths */

struct noted {
    char name[HF_NAME_MAX]; /* detects that another instance has taken the slot */
    struct hf_driver_room rooms[HF_DRIVER_DISKS_MAX]; /* as last reported */
};

struct storage {
    struct hf_host *host;
    unsigned seconds;
    bool looking;              /* a worker is checking the state directory */
    struct hf_driver_room own; /* as last reported */
    bool ballast;              /* the journal has reserved space */
    struct hf_disk_paths paths;
    uint64_t paths_version; /* of the configuration at the last check */
    struct noted noted[HF_INSTANCES_MAX];
};

static struct noted *noted_of(struct storage *storage, uint16_t i)
{
    struct noted *noted = &storage->noted[i];
    const char *name = hf_core_state(storage->host->core)->spec.instances[i].name;
    if (strcmp(noted->name, name) != 0) {
        memset(noted, 0, sizeof(*noted));
        (void)snprintf(noted->name, sizeof(noted->name), "%s", name);
    }
    return noted;
}

/* Small changes are no news: a hundredth of it, or an eighth of what is left. */
static bool is_as_told(uint64_t all, uint64_t told, uint64_t now)
{
    uint64_t moved = now > told ? now - told : told - now;
    return moved <= all / 100 && moved <= told / 8;
}

static void note_room(struct storage *storage, struct hf_driver_room *told,
                      const struct hf_driver_room *now)
{
    if (now->bytes == told->bytes && now->read_only == told->read_only &&
        is_as_told(now->bytes, told->free, now->free) &&
        is_as_told(now->files, told->files_free, now->files_free))
        return;
    *told = *now;
    hf_report_changed(storage->host);
}

static void look_here(struct storage *storage)
{
    struct hf_driver_request request = {.id = hf_module_id(storage->host, &hf_storage_module) |
                                              HF_INSTANCE_NONE,
                                        .op = HF_OP_ROOM,
                                        .deadline_ms = LOOK_S * 1000u,
                                        .disk_count = 2};
    if (storage->looking)
        return;
    (void)snprintf(request.disks[0].mount, sizeof(request.disks[0].mount), "%s",
                   storage->host->state_dir);
    (void)snprintf(request.disks[1].mount, sizeof(request.disks[1].mount),
                   "%.100s/" HF_JOURNAL_BALLAST, storage->host->state_dir);
    storage->looking = true;
    hf_host_driver_start(storage->host, &request);
}

static void on_reply(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    (void)instance;
    struct storage *storage = HF_STATE(host, storage);

    storage->looking = false;
    if (reply->status != HF_DRV_OK || !reply->room[0].bytes)
        return;
    note_room(storage, &storage->own, &reply->room[0]);
    bool ballast = reply->room[1].bytes > 0;
    if (ballast != storage->ballast)
        hf_report_changed(host);
    storage->ballast = ballast;
}

static bool has_few_files(const struct hf_driver_room *room)
{
    return room->files_free < room->files / 4;
}

static json_t *room_json(const char *key, const char *path, const struct hf_driver_room *room)
{
    json_t *json = json_pack("{s:o, s:I, s:I}", key, hf_control_text(path), "bytes",
                             (json_int_t)room->bytes, "free", (json_int_t)room->free);
    if (has_few_files(room))
        (void)json_object_update_new(json, json_pack("{s:I, s:I}", "files", (json_int_t)room->files,
                                                     "files_free", (json_int_t)room->files_free));
    return json;
}

static json_t *own_room_json(const struct storage *storage)
{
    json_t *room = room_json("path", storage->host->state_dir, &storage->own);
    (void)json_object_set_new(room, "ballast", json_boolean(storage->ballast));
    (void)json_object_set_new(room, "read_only", json_boolean(storage->own.read_only));
    return room;
}

static void look_at_paths(struct storage *storage)
{
    unsigned highest = storage->paths.highest;
    uint64_t version = hf_core_state(storage->host->core)->config_version;
    if (!highest && storage->seconds % PATHS_S != 0 && version == storage->paths_version)
        return;
    storage->paths_version = version;
    if (hf_disk_paths_follow(&storage->paths, &hf_core_state(storage->host->core)->spec) ||
        highest != storage->paths.highest)
        hf_report_changed(storage->host);
    const char *deed = hf_disk_paths_deed(&storage->paths);
    if (deed)
        hf_audit_deed(storage->host, deed, "", storage->host->node.name);
}

bool hf_storage_pathless(struct hf_host *host, const char *device)
{
    struct storage *storage = HF_STATE(host, storage);
    return hf_disk_paths_none(&storage->paths, device);
}

static void on_observe(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    struct storage *storage = HF_STATE(host, storage);
    for (unsigned d = 0; reply->op == HF_OP_DISK_CHECK && d < HF_DRIVER_DISKS_MAX; d++)
        if (reply->room[d].bytes)
            note_room(storage, &noted_of(storage, instance)->rooms[d], &reply->room[d]);
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct storage *storage = HF_STATE(host, storage);
    const struct hf_state *state = hf_core_state(host->core);
    json_t *rooms = json_object();
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_instance_spec *spec = &state->spec.instances[i];
        const struct hf_driver_room *room = noted_of(storage, i)->rooms;
        json_auto_t *list = json_array();
        for (unsigned d = 0; d < spec->disk_count; d++)
            if (room[d].bytes && state->instances[i].owner == hf_core_self(host->core))
                (void)json_array_append_new(list,
                                            room_json("mount", spec->disks[d].mount, &room[d]));
        if (json_array_size(list) > 0)
            (void)json_object_set(rooms, spec->name, list);
    }
    (void)json_object_update_new(
        report, json_pack("{s:o, s:o, s:O*, s:O*, s:i}", "room", own_room_json(storage), "rooms",
                          rooms, "paths", storage->paths.lacking, "volumes", storage->paths.volumes,
                          "paths_most", (int)storage->paths.highest));
}

static void on_tick(struct hf_host *host)
{
    struct storage *storage = HF_STATE(host, storage);
    look_at_paths(storage);
    if (storage->seconds++ % LOOK_S == FIRST_S)
        look_here(storage);
}

static void on_close(struct hf_host *host)
{
    struct storage *storage = HF_STATE(host, storage);
    hf_disk_paths_end(&storage->paths);
}

const struct hf_module hf_storage_module = {
    .size = sizeof(struct storage),
    .close = on_close,
    .tick = on_tick,
    .observe = on_observe,
    .reply = on_reply,
    .report = on_report,
};
