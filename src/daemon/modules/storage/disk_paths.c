#include "daemon/modules/storage/disk_paths.h"

#include <string.h>

#include "base/json.h"
#include "base/strbuf.h"
#include "daemon/module/host.h"
#include "daemon/words/disks.h"
#include "daemon/words/history.h"
#include "driver/disk/disk.h"
#include "driver/disk/paths.h"

#define REST_S 60u
#define AT_ONCE 8u   /* instances */
#define TOLD_MAX 32u /* disks: one cable is enough for all of them */

/* One that has been dead for long is taken out of the table: what the disk once had counts. */
static json_int_t most_of(struct hf_disk_paths *all, const char *device, unsigned count)
{
    json_int_t most = json_integer_value(json_object_get(all->most, device));
    if (count > most)
        (void)json_object_set_new(all->most, device, json_integer(most = count));
    return most;
}

/* NULL: all work. */
static json_t *lacking_json(struct hf_disk_paths *all, const char *of, const char *device)
{
    struct hf_strbuf HF_STRBUF_CLEANUP down;
    struct hf_paths paths;
    dev_t number;
    unsigned working = 0;
    hf_strbuf_init(&down);
    if (hf_disk_number(device, &number) < 0 || !hf_paths_is_mapped(number) ||
        hf_paths_read(number, &paths) < 0 || !paths.map)
        return NULL;
    for (unsigned p = 0; p < paths.count; p++) {
        if (paths.list[p].down || paths.list[p].failed)
            hf_strbuf_addf(&down, "%s%s", down.length ? ", " : "", paths.list[p].name);
        else
            working++;
    }
    json_int_t most = most_of(all, device, paths.count);
    all->highest = paths.count > all->highest ? paths.count : all->highest;
    if (working == most && most != 1)
        return NULL;
    return json_pack("{s:s, s:I, s:i, s:s}", "of", of, "count", most, "working", (int)working,
                     "down", down.length ? down.data : "");
}

/* Reports the LUN with the fewest working paths. */
static json_t *worst_json(struct hf_disk_paths *all, const char *of,
                          const struct hf_driver_disk *disk)
{
    struct hf_members members;
    json_t *worst = NULL;
    (void)hf_storage_members(disk, 1, HF_LOOKUP_CACHED, &members, NULL);
    for (uint32_t m = 0; m < members.count; m++) {
        json_t *one = lacking_json(all, of, members.list[m].lun);
        bool tolerated = members.list[m].optional && !hf_json_int(one, "working");
        bool worse = one && !tolerated &&
                     (!worst || hf_json_int(one, "working") < hf_json_int(worst, "working"));
        json_decref(worse ? worst : one);
        worst = worse ? one : worst;
    }
    return worst;
}

/* Returns whether the answer has changed. */
static bool check_volume(struct hf_disk_paths *all, const struct hf_driver_disk *disk)
{
    const char *device = hf_storage_source(disk);
    if (!hf_storage_is_unmanaged(disk))
        return json_object_del(all->volumes, device) == 0;
    return !json_object_get(all->volumes, device) && json_object_size(all->volumes) < TOLD_MAX &&
           json_object_set_new(all->volumes, device, json_true()) == 0;
}

/* Returns whether the answer has changed. */
static bool check_redundancy(struct hf_disk_paths *all, const struct hf_driver_disk *disk)
{
    static const char *const words[] = {[HF_REDUNDANCY_REBUILDING] = "rebuilding",
                                        [HF_REDUNDANCY_MISSING] = "missing",
                                        [HF_REDUNDANCY_UNPROVEN] = "unproven"};
    const char *device = hf_storage_source(disk);
    struct hf_members members;
    if (!hf_storage_members(disk, 1, HF_LOOKUP_CACHED, &members, NULL) ||
        !words[members.redundancy])
        return json_object_del(all->degraded, device) == 0;
    const char *word = words[members.redundancy];
    return !hf_json_is(all->degraded, device, word) &&
           (json_object_get(all->degraded, device) || json_object_size(all->degraded) < TOLD_MAX) &&
           json_object_set_new(all->degraded, device, json_string(word)) == 0;
}

static bool look(struct hf_disk_paths *all, const char *of, const struct hf_driver_disk *disk)
{
    const char *device = hf_storage_source(disk);
    json_t *was = json_object_get(all->lacking, device), *now = worst_json(all, of, disk);
    bool full = !was && json_object_size(all->lacking) >= TOLD_MAX;
    bool news = !full && (was || now) && !json_equal(was, now);
    if (news && now) {
        hf_log_warning("%s: %lld of %lld storage paths are working", device,
                       (long long)hf_json_int(now, "working"),
                       (long long)hf_json_int(now, "count"));
        (void)json_object_set(all->lacking, device, now);
    } else if (news) {
        hf_log("%s: all storage paths are working again", device);
        (void)json_object_del(all->lacking, device);
    }
    json_decref(now);
    news |= check_redundancy(all, disk);
    return check_volume(all, disk) || news;
}

static bool is_stated(const struct hf_spec *spec, const char *device)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        for (unsigned d = 0; spec->instances[i].name[0] && d < spec->instances[i].disk_count; d++)
            if (strcmp(spec->instances[i].disks[d].device, device) == 0)
                return true;
    return strcmp(spec->cluster.witness_disk, device) == 0;
}

static bool forget_others(struct hf_disk_paths *all, const struct hf_spec *spec)
{
    const char *device;
    json_t *one;
    void *next;
    bool news = false;
    json_object_foreach_safe(all->lacking, next, device, one)
    {
        if (is_stated(spec, device))
            continue;
        news = true;
        (void)json_object_del(all->most, device);
        (void)json_object_del(all->lacking, device);
    }
    return news;
}

bool hf_disk_paths_follow(struct hf_disk_paths *paths, const struct hf_spec *spec)
{
    if (!paths->lacking)
        paths->lacking = json_object();
    if (!paths->volumes)
        paths->volumes = json_object();
    if (!paths->degraded)
        paths->degraded = json_object();
    if (!paths->most)
        paths->most = json_object();
    bool news = forget_others(paths, spec);
    struct hf_driver_disk disk;
    hf_storage_init(&disk, spec->cluster.witness_disk, "");
    if (spec->cluster.witness_disk[0])
        news |= look(paths, "", &disk);
    for (unsigned k = 0, done = 0; k < HF_INSTANCES_MAX && done < AT_ONCE; k++) {
        uint16_t i = (uint16_t)paths->next;
        const struct hf_instance_spec *instance = &spec->instances[i];
        paths->next = (paths->next + 1) % HF_INSTANCES_MAX;
        done += instance->name[0] && instance->disk_count;
        for (unsigned d = 0; instance->name[0] && d < instance->disk_count; d++) {
            hf_step_disk(spec, i, &instance->disks[d], &disk);
            news |= look(paths, instance->name, &disk);
        }
    }
    return news;
}

bool hf_disk_paths_none(const struct hf_disk_paths *paths, const char *device)
{
    const json_t *disk = json_object_get(paths->lacking, device);
    return disk && !hf_json_int(disk, "working");
}

const char *hf_disk_paths_deed(struct hf_disk_paths *paths)
{
    const char *device;
    json_t *disk;
    bool down = false;
    json_object_foreach(paths->lacking, device, disk)
    {
        down |= hf_json_int(disk, "working") < hf_json_int(disk, "count");
    }
    paths->rest_s -= paths->rest_s > 0;
    if (down == paths->down || (down && paths->rest_s))
        return NULL;
    paths->down = down;
    paths->rest_s = down ? REST_S : paths->rest_s;
    return down ? HF_DEED_PATH_DOWN : HF_DEED_PATH_BACK;
}

void hf_disk_paths_end(struct hf_disk_paths *paths)
{
    json_decref(paths->lacking);
    json_decref(paths->most);
    json_decref(paths->degraded);
    json_decref(paths->volumes);
}
