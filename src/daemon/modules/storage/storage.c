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

#define CHECK_S 30U
#define FIRST_S 3U  /* at start-up, the instances need the workers first */
#define PATHS_S 10U /* while no disk has multiple paths */

struct entry {
    char name[HF_NAME_MAX]; /* detects that another instance has taken the slot */
    struct hf_driver_room spaces[HF_DRIVER_DISKS_MAX]; /* as last reported */
};

struct storage {
    struct hf_host *host;
    unsigned seconds;
    bool checking;             /* a worker is checking the state directory */
    struct hf_driver_room own; /* as last reported */
    bool ballast;              /* the journal has reserved space */
    struct hf_disk_paths paths;
    uint64_t paths_version; /* of the configuration at the last check */
    struct entry entries[HF_INSTANCES_MAX];
};

static struct entry *entry_of(struct storage *storage, uint16_t i)
{
    struct entry *entry = &storage->entries[i];
    const char *name = hf_core_state(storage->host->core)->spec.instances[i].name;
    if (strcmp(entry->name, name) != 0) {
        memset(entry, 0, sizeof(*entry));
        (void)snprintf(entry->name, sizeof(entry->name), "%s", name);
    }
    return entry;
}

/* Ignores changes within both 1% of the total and an eighth of the free amount. */
static bool is_similar(uint64_t all, uint64_t reported, uint64_t now)
{
    uint64_t moved = now > reported ? now - reported : reported - now;
    return moved <= all / 100 && moved <= reported / 8;
}

static void update_space(struct storage *storage, struct hf_driver_room *reported,
                         const struct hf_driver_room *now)
{
    if (now->bytes == reported->bytes && now->read_only == reported->read_only &&
        is_similar(now->bytes, reported->free, now->free) &&
        is_similar(now->files, reported->files_free, now->files_free))
        return;
    *reported = *now;
    hf_report_changed(storage->host);
}

static void check_state_dir(struct storage *storage)
{
    struct hf_driver_request request = {.id = hf_module_id(storage->host, &hf_storage_module) |
                                              HF_INSTANCE_NONE,
                                        .op = HF_OP_ROOM,
                                        .deadline_ms = CHECK_S * 1000u,
                                        .disk_count = 2};
    if (storage->checking)
        return;
    (void)snprintf(request.disks[0].mount, sizeof(request.disks[0].mount), "%s",
                   storage->host->state_dir);
    (void)snprintf(request.disks[1].mount, sizeof(request.disks[1].mount),
                   "%.100s/" HF_JOURNAL_BALLAST, storage->host->state_dir);
    storage->checking = true;
    hf_host_driver_start(storage->host, &request);
}

static void on_reply(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    (void)instance;
    struct storage *storage = HF_STATE(host, storage);
    storage->checking = false;
    if (reply->status != HF_DRV_OK || !reply->room[0].bytes)
        return;
    update_space(storage, &storage->own, &reply->room[0]);
    bool ballast = reply->room[1].bytes > 0;
    if (ballast != storage->ballast)
        hf_report_changed(host);
    storage->ballast = ballast;
}

static bool has_few_files(const struct hf_driver_room *space)
{
    return space->files_free < space->files / 4;
}

static json_t *space_json(const char *key, const char *path, const struct hf_driver_room *space)
{
    json_t *json = json_pack("{s:o, s:I, s:I}", key, hf_control_text(path), "bytes",
                             (json_int_t)space->bytes, "free", (json_int_t)space->free);
    if (has_few_files(space))
        (void)json_object_update_new(json,
                                     json_pack("{s:I, s:I}", "files", (json_int_t)space->files,
                                               "files_free", (json_int_t)space->files_free));
    return json;
}

static json_t *own_space_json(const struct storage *storage)
{
    json_t *space = space_json("path", storage->host->state_dir, &storage->own);
    (void)json_object_set_new(space, "ballast", json_boolean(storage->ballast));
    (void)json_object_set_new(space, "read_only", json_boolean(storage->own.read_only));
    return space;
}

static void check_paths(struct storage *storage)
{
    unsigned highest = storage->paths.highest;
    uint64_t version = hf_core_state(storage->host->core)->config_version;
    if (!highest && storage->seconds % PATHS_S != 0 && version == storage->paths_version)
        return;
    storage->paths_version = version;
    if (hf_disk_paths_follow(&storage->paths, &hf_core_state(storage->host->core)->spec) ||
        highest != storage->paths.highest)
        hf_report_changed(storage->host);
    const char *event = hf_disk_paths_deed(&storage->paths);
    if (event)
        hf_audit_deed(storage->host, event, "", storage->host->node.name);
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
            update_space(storage, &entry_of(storage, instance)->spaces[d], &reply->room[d]);
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct storage *storage = HF_STATE(host, storage);
    const struct hf_state *state = hf_core_state(host->core);
    json_t *spaces = json_object();
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_instance_spec *spec = &state->spec.instances[i];
        const struct hf_driver_room *space = entry_of(storage, i)->spaces;
        json_auto_t *list = json_array();
        for (unsigned d = 0; d < spec->disk_count; d++)
            if (space[d].bytes && state->instances[i].owner == hf_core_self(host->core))
                (void)json_array_append_new(list,
                                            space_json("mount", spec->disks[d].mount, &space[d]));
        if (hf_spec_is_member(spec) && space[0].bytes)
            (void)json_array_append_new(list, space_json("mount", spec->engine.data, &space[0]));
        if (json_array_size(list) > 0)
            (void)json_object_set(spaces, spec->name, list);
    }
    (void)json_object_update_new(
        report, json_pack("{s:o, s:o, s:O*, s:O*, s:O*, s:i}", "room", own_space_json(storage),
                          "rooms", spaces, "paths", storage->paths.lacking, "volumes",
                          storage->paths.volumes, "degraded_volumes", storage->paths.degraded,
                          "paths_most", (int)storage->paths.highest));
}

static void on_tick(struct hf_host *host)
{
    struct storage *storage = HF_STATE(host, storage);
    check_paths(storage);
    if (storage->seconds++ % CHECK_S == FIRST_S)
        check_state_dir(storage);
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
