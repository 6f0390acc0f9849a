/* wizard_storage.c - offers LUNs, existing volumes, NFS and replicated storage for an instance. */
#include "cli/setup/wizard_storage.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/json.h"
#include "base/volume.h"
#include "cli/exits.h"
#include "cli/setup/contents.h"
#include "cli/setup/wizard_check.h"
#include "config/replicated.h"

#define DATABASE_BYTES (INT64_C(256) << 20) /* a smaller LUN is proposed only as the witness */
#define UNASKED "/unasked"                  /* prefix of valid placeholder paths */
#define REPLICATED "replicated"
#define SEPARATORS " \t,"
#define CONTENT_MAX 32U
#define PREPARE                                                                                    \
    "if the disk is empty, first create a file system and a database on it "                       \
    "(docs/how-to/postgresql.md)"

/* ---- Choices ---- */

enum use { USE_NONE, USE_WITNESS, USE_WHOLE, USE_VOLUMES, USE_UNFORMATTED };

static enum use use_of(const struct hf_found_disk *disk)
{
    const char *content = hf_found_disk_content(disk);
    if (hf_found_disk_layered(disk))
        return USE_VOLUMES;
    if (hf_json_int(hf_found_disk_facts(disk), "bytes") < DATABASE_BYTES)
        return content && content[0] ? USE_NONE : USE_WITNESS;
    if (!content || hf_content_is_mountable(content))
        return USE_WHOLE;
    return content[0] ? USE_NONE : USE_UNFORMATTED;
}

int hf_wizard_find_storage(struct hf_ask *ask, const struct hf_validate_input *input,
                           const struct hf_spec *spec, struct hf_wizard_storage *ret)
{
    size_t count = 0;
    uint64_t all = hf_spec_nodes(spec);
    *ret =
        (struct hf_wizard_storage){.ask = ask, .spec = spec, .disks = hf_disks_find(input, &count)};
    if (count && !ret->disks)
        return HF_EXIT_REFUSED;
    for (size_t d = 0; d < count; d++) {
        struct hf_found_disk disk = ret->disks[d];
        if (disk.witness || __builtin_popcountll(disk.seen) < 2)
            continue;
        if (disk.instance == HF_INSTANCE_NONE && disk.device && !disk.unlike &&
            !(all & ~disk.seen)) {
            disk.contents = hf_contents_read(disk.device);
            ret->disks[ret->count++] = disk;
            if (!ret->witness && use_of(&disk) == USE_WITNESS)
                ret->witness = disk.device;
        }
        ret->shared |= use_of(&disk) != USE_WITNESS;
    }
    return HF_EXIT_OK;
}

/* A volume group that spans LUNs is listed on each. Only one entry of each volume is offered. */
static bool is_offered(const struct hf_wizard_storage *storage, const json_t *volume)
{
    const char *content = json_string_value(json_object_get(volume, "content"));
    return (!content || hf_content_is_mountable(content) ||
            strcmp(content, HF_CONTENT_LUKS) == 0) &&
           volume ==
               hf_disks_volume(storage->disks, storage->count, hf_json_text(volume, "device"));
}

static void show_volumes(const struct hf_wizard_storage *storage, const struct hf_found_disk *disk)
{
    const json_t *volumes = json_object_get(disk->contents, "volumes");
    char text[200];
    (void)hf_contents_describe(disk->contents, text, sizeof(text));
    (void)printf("%s contains %s\n", disk->device, text[0] ? text : "volumes");
    for (size_t v = 0; v < json_array_size(volumes); v++) {
        const json_t *volume = json_array_get(volumes, v);
        if (is_offered(storage, volume))
            (void)printf("  %s: %s\n", hf_json_text(volume, "device"),
                         hf_contents_describe(volume, text, sizeof(text)));
    }
}

size_t hf_wizard_show_storage(const struct hf_wizard_storage *storage)
{
    size_t whole = 0;
    for (size_t d = 0; d < storage->count; d++) {
        const struct hf_found_disk *disk = &storage->disks[d];
        whole += use_of(disk) == USE_WHOLE;
        if (use_of(disk) == USE_VOLUMES)
            show_volumes(storage, disk);
        else if (use_of(disk) == USE_UNFORMATTED)
            (void)printf("%s has no file system: " PREPARE ".\n", disk->device);
    }
    (void)printf("%zu free disk%s visible on all nodes.\n"
                 "An instance can use its own LUNs, logical volumes, partitions or NFS exports "
                 "(HOST:/PATH).\n"
                 "To replicate the data between local disks instead (storage: replicated), enter "
                 "`" REPLICATED "` as its disk.\n",
                 whole, whole == 1 ? " is" : "s are");
    return whole;
}

static bool is_taken(const struct hf_spec *spec, const char *device)
{
    bool taken = strcmp(device, spec->cluster.witness_disk) == 0;
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        for (unsigned d = 0; d < spec->instances[i].disk_count; d++)
            taken |= hf_disks_same_name(device, spec->instances[i].disks[d].device);
    return taken;
}

/* A LUN belongs to one instance, so this returns NULL if any of its volumes is taken. */
static const char *first_volume(const struct hf_wizard_storage *storage,
                                const struct hf_found_disk *disk)
{
    const json_t *volumes = json_object_get(disk->contents, "volumes");
    const char *first =
        hf_json_is(disk->contents, "content", HF_CONTENT_LUKS) ? disk->device : NULL;
    for (size_t v = 0; v < json_array_size(volumes); v++) {
        const json_t *volume = json_array_get(volumes, v);
        if (is_taken(storage->spec, hf_json_text(volume, "device")))
            return NULL;
        if (!first && is_offered(storage, volume))
            first = hf_json_text(volume, "device");
    }
    return first;
}

static const char *proposal(const struct hf_wizard_storage *storage)
{
    const char *volume = NULL;
    if (!storage->shared)
        return REPLICATED;
    for (size_t d = 0; d < storage->count; d++) {
        const struct hf_found_disk *disk = &storage->disks[d];
        if (is_taken(storage->spec, disk->device))
            continue;
        if (use_of(disk) == USE_WHOLE)
            return disk->device;
        volume = volume ? volume : first_volume(storage, disk);
    }
    return volume ? volume : "";
}

/* Returns false if the content cannot be read from this node. */
static bool find_content(const struct hf_wizard_storage *storage, const char *device,
                         char ret[CONTENT_MAX])
{
    json_t *entry = json_incref(hf_disks_volume(storage->disks, storage->count, device));
    if (!entry && device[0] == '/')
        entry = hf_contents_read(device);
    bool known = json_is_string(json_object_get(entry, "content"));
    (void)snprintf(ret, CONTENT_MAX, "%s", hf_json_text(entry, "content"));
    json_decref(entry);
    return known;
}

bool hf_wizard_is_blank(const char *device, char *why, size_t room)
{
    char text[200];
    json_t *contents = hf_contents_read(device);
    (void)snprintf(why, room, "the disk contains %s: choose an empty disk",
                   hf_contents_describe(contents, text, sizeof(text)));
    json_decref(contents);
    return !text[0];
}

/* ---- Questions ---- */

struct answer {
    const struct hf_wizard_storage *storage;
    struct hf_instance_spec *instance;
    unsigned disk;
};

/* Questions about further disks are numbered: orders.mount, orders.mount2. */
static int ask(struct answer *answer, const char *key, const char *text, const char *fallback,
               hf_ask_check check)
{
    const char *instance = answer->instance->name;
    char name[96];
    char question[200];
    char value[HF_ASK_VALUE_MAX];
    (void)snprintf(name, sizeof(name), "%s.%s%.0u", instance, key,
                   answer->disk ? answer->disk + 1 : 0);
    (void)snprintf(question, sizeof(question), "%s: %s", instance, text);
    return hf_ask(
        answer->storage->ask,
        &(struct hf_ask_question){
            .name = name, .text = question, .fallback = fallback, .check = check, .user = answer},
        value);
}

static bool fits(const struct answer *answer, char *why, size_t room)
{
    return hf_wizard_fits(answer->storage->spec, answer->instance->name, why, room);
}

static bool store(char field[HF_PATH_MAX], const char *value, char *why, size_t room)
{
    (void)snprintf(why, room, "the value is longer than %u bytes", HF_PATH_MAX - 1);
    return snprintf(field, HF_PATH_MAX, "%s", value) < (int)HF_PATH_MAX;
}

/* Proposes a data directory on the first mounted disk. */
static void place_data(struct hf_instance_spec *instance)
{
    char data[HF_PATH_MAX] = "";
    (void)snprintf(data, sizeof(data), UNASKED "/%s", instance->name);
    for (unsigned d = instance->disk_count; d-- > 0;)
        if (instance->disks[d].mount[0])
            (void)snprintf(data, sizeof(data), "%.*s/data", (int)HF_PATH_MAX - 6,
                           instance->disks[d].mount);
    memcpy(instance->engine.data, data, sizeof(data));
}

static bool is_prepared(const struct hf_wizard_storage *storage, struct hf_disk_spec *disk,
                        char *why, size_t room)
{
    char content[CONTENT_MAX];
    if (!find_content(storage, disk->device, content))
        return true;
    disk->type = strcmp(content, "xfs") == 0 ? HF_FS_XFS : HF_FS_EXT4;
    if (content[0])
        (void)snprintf(why, room,
                       "the disk contains %s, not ext4 or xfs: choose another disk, or a volume "
                       "that `holdfast disks` lists",
                       content);
    else
        (void)snprintf(why, room, "the disk has no file system: " PREPARE);
    return hf_content_is_mountable(content) || strcmp(content, HF_CONTENT_LUKS) == 0;
}

static bool add_disk(struct hf_instance_spec *instance, const char *device, char *why, size_t room)
{
    struct hf_disk_spec disk = {.type = hf_volume_export_path(device) ? HF_FS_NFS : HF_FS_EXT4};
    (void)snprintf(why, room, "an instance can have at most %u disks", HF_DISKS_MAX);
    if (instance->disk_count == HF_DISKS_MAX || !store(disk.device, device, why, room))
        return false;
    (void)snprintf(disk.mount, sizeof(disk.mount), UNASKED "/%s/%u", instance->name,
                   instance->disk_count);
    instance->disks[instance->disk_count++] = disk;
    return true;
}

static bool check_devices(void *user, const char *value, char *why, size_t room)
{
    const struct answer *answer = user;
    struct hf_instance_spec *instance = answer->instance;
    bool replicated = strcasecmp(value, REPLICATED) == 0;
    char list[HF_ASK_VALUE_MAX];
    char *rest = NULL;
    (void)snprintf(list, sizeof(list), "%s", replicated ? "" : value);
    instance->storage = replicated ? HF_STORAGE_REPLICATED : HF_STORAGE_SHARED;
    instance->disk_count = 0;
    for (char *at = strtok_r(list, SEPARATORS, &rest); at; at = strtok_r(NULL, SEPARATORS, &rest))
        if (!add_disk(instance, at, why, room))
            return false;
    place_data(instance);
    bool valid = fits(answer, why, room);
    for (unsigned d = 0; valid && d < instance->disk_count; d++)
        valid = is_prepared(answer->storage, &instance->disks[d], why, room);
    return valid;
}

int hf_wizard_ask_devices(const struct hf_wizard_storage *storage,
                          struct hf_instance_spec *instance)
{
    struct answer answer = {storage, instance, 0};
    int code = ask(&answer, "disk", storage->shared ? "shared disk" : "storage", proposal(storage),
                   check_devices);
    hf_replicated_defaults(storage->spec, instance, instance);
    return code;
}

static bool check_key(void *user, const char *value, char *why, size_t room)
{
    const struct answer *answer = user;
    struct hf_disk_spec *disk = &answer->instance->disks[answer->disk];
    char content[CONTENT_MAX];
    bool none =
        strcasecmp(value, "none") == 0 && !find_content(answer->storage, disk->device, content);
    return store(disk->key_file, none ? "" : value, why, room) && fits(answer, why, room);
}

static bool check_mount(void *user, const char *value, char *why, size_t room)
{
    const struct answer *answer = user;
    struct hf_disk_spec *disk = &answer->instance->disks[answer->disk];
    bool none = disk->key_file[0] && strcasecmp(value, "none") == 0;
    if (!store(disk->mount, none ? "" : value, why, room))
        return false;
    place_data(answer->instance);
    return fits(answer, why, room);
}

static bool check_type(void *user, const char *value, char *why, size_t room)
{
    const struct answer *answer = user;
    bool xfs = strcasecmp(value, "xfs") == 0;
    answer->instance->disks[answer->disk].type = xfs ? HF_FS_XFS : HF_FS_EXT4;
    (void)snprintf(why, room, "enter ext4 or xfs");
    return xfs || strcasecmp(value, "ext4") == 0;
}

static bool check_data(void *user, const char *value, char *why, size_t room)
{
    const struct answer *answer = user;
    return store(answer->instance->engine.data, value, why, room) && fits(answer, why, room);
}

static int ask_disk(struct answer *answer, const char *mount)
{
    const struct hf_disk_spec *disk = &answer->instance->disks[answer->disk];
    struct hf_volume_name volume;
    char content[CONTENT_MAX];
    bool hidden = !find_content(answer->storage, disk->device, content) &&
                  hf_volume_parse(disk->device, &volume);
    bool encrypted = strcmp(content, HF_CONTENT_LUKS) == 0;
    int code = HF_EXIT_OK;
    if (answer->instance->disk_count > 1 && answer->storage->ask->terminal)
        (void)printf("%s:\n", disk->device);
    if (encrypted || hidden)
        code = ask(answer, "key_file", "LUKS key file", encrypted ? "" : "none", check_key);
    if (code == HF_EXIT_OK)
        code = ask(answer, "mount",
                   encrypted ? "mount point (none for an LVM physical volume)" : "mount point",
                   mount, check_mount);
    if (code == HF_EXIT_OK && (encrypted || hidden) && disk->mount[0])
        code = ask(answer, "type", "type of the existing file system", "ext4", check_type);
    return code;
}

int hf_wizard_ask_paths(const struct hf_wizard_storage *storage, struct hf_instance_spec *instance)
{
    char path[HF_PATH_MAX];
    (void)snprintf(path, sizeof(path), "/srv/%s", instance->name);
    for (unsigned d = 0; d < instance->disk_count; d++) {
        int code = ask_disk(&(struct answer){storage, instance, d}, path);
        if (code != HF_EXIT_OK)
            return code;
        if (instance->disks[d].mount[0])
            path[0] = '\0'; /* the existing data determines the other mount points */
    }
    if (hf_spec_is_group(instance))
        (void)snprintf(path, sizeof(path), "/var/lib/postgresql/%s", instance->name);
    else
        memcpy(path, instance->engine.data, sizeof(path));
    return ask(&(struct answer){storage, instance, 0}, "data", "data directory", path, check_data);
}
