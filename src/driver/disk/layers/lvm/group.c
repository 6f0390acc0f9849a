/*
 * group.c - finds the physical volumes of a volume group.
 *
 * Normal sequence: read the devices that the last lookup found. The metadata with the highest
 * sequence number lists the physical volumes. If one is not among those devices, scan all devices.
 * Failure modes: a missing physical volume that the volume needs, a cloned one, or two groups with
 * the same name.
 */
#include "driver/disk/layers/lvm/group.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "driver/disk/disk.h"
#include "driver/disk/kin.h"
#include "driver/disk/layers/layer.h"
#include "driver/disk/paths.h"

/* A volume's cache is INCOMPLETE or one of these words, followed by a word for each physical
 * volume: its path, after "?" if it is optional, or "-" if it is missing. */
static const char *const states[] = {[HF_REDUNDANCY_INTACT] = "complete",
                                     [HF_REDUNDANCY_REBUILDING] = "rebuilding",
                                     [HF_REDUNDANCY_MISSING] = "degraded",
                                     [HF_REDUNDANCY_UNPROVEN] = "unproven"};
#define INCOMPLETE "incomplete"
#define CACHE_MAX 4096U

struct scan {
    const struct hf_volume_name *name;
    struct hf_lvm_group *group;
    struct hf_lvm_layout layout; /* of the newest metadata */
    bool ambiguous;              /* two groups have the name */
    size_t count;
    struct label {
        dev_t number;
        char id[HF_LVM_ID_SIZE];
    } * labels;
};

/* Multipath and RAID devices show the same label as their components. */
static bool is_composite(void *user, dev_t holder)
{
    struct hf_mapping mapping;
    (void)user;
    return !hf_paths_is_mapped(holder) || hf_mapping_read(holder, "mpath-", &mapping);
}

/* A read could otherwise wait for ever. */
static bool has_working_path(dev_t lun)
{
    struct hf_paths paths;
    if (hf_paths_read(lun, &paths) < 0)
        return false;
    for (unsigned p = 0; p < paths.count; p++)
        if (!paths.list[p].down && !paths.list[p].failed)
            return true;
    return false;
}

static bool is_candidate(dev_t number, struct hf_member *ret)
{
    char device[HF_DRIVER_PATH_MAX];
    struct hf_mapping mapping;
    dev_t lun = 0;
    if (!hf_block_integer(number, "size") || hf_mapping_read(number, "LVM-", &mapping) ||
        !hf_block_path(number, device))
        return false;
    hf_layer_locate(device, ret);
    return hf_disk_number(ret->lun, &lun) == 0 && !hf_paths_is_claimed(lun) &&
           !hf_block_find(number, is_composite, NULL) &&
           (lun == number || !hf_block_find(lun, is_composite, NULL)) && has_working_path(lun);
}

/* The lock on the LUN keeps a read apart from a PREEMPT AND ABORT. */
struct reading {
    int lun, fd;
};

static struct reading begin_reading(const struct hf_member *member)
{
    struct reading reading = {-1, -1};
    if (hf_disk_open(member->lun, &reading.lun) < 0)
        return reading;
    hf_disk_read_begin(reading.lun);
    reading.fd = open(member->device, O_RDONLY | O_DIRECT | O_NONBLOCK | O_CLOEXEC);
    return reading;
}

static void end_reading(struct reading reading)
{
    if (reading.fd >= 0)
        (void)close(reading.fd);
    if (reading.lun < 0)
        return;
    hf_disk_turn_end(reading.lun);
    (void)close(reading.lun);
}

static bool read_superblock(void *user, unsigned pv, uint64_t offset,
                            uint8_t ret[HF_LVM_SUPERBLOCK_BYTES])
{
    const struct hf_lvm_group *group = user;
    struct hf_member member;
    hf_layer_locate(group->devices[pv], &member);
    struct reading reading = begin_reading(&member);
    bool done = reading.fd >= 0 && hf_lvm_read_at(reading.fd, offset, HF_LVM_SUPERBLOCK_BYTES, ret);
    end_reading(reading);
    return done;
}

/* Returns whether the device can belong to the group, and keeps its metadata if that is newer. */
static bool read_device(struct scan *scan, const struct hf_member *member, struct label *label)
{
    struct hf_lvm_metadata *newest = &scan->group->metadata;
    struct hf_lvm_metadata copy;
    struct hf_lvm_layout layout = {0};
    struct reading reading = begin_reading(member);
    const struct hf_lvm_source source = {.fd = reading.fd,
                                         .volume = scan->name->volume,
                                         .visit = hf_lvm_layout_visit,
                                         .user = &layout};
    bool found = reading.fd >= 0 && hf_lvm_read_from(&source, label->id, &copy) &&
                 (!copy.sequence || strcmp(copy.name, scan->name->group) == 0);
    end_reading(reading);
    scan->ambiguous |=
        found && copy.sequence && newest->sequence && strcmp(copy.id, newest->id) != 0;
    if (found && copy.sequence > newest->sequence) {
        *newest = copy;
        free(scan->layout.links);
        scan->layout = layout;
    } else {
        free(layout.links);
    }
    return found;
}

static bool visit(void *user, dev_t number)
{
    struct scan *scan = user;
    struct hf_member member;
    struct label label = {.number = number};
    if (!is_candidate(number, &member) || !read_device(scan, &member, &label))
        return false;
    struct label *labels = reallocarray(scan->labels, scan->count + 1, sizeof(*labels));
    if (labels) {
        labels[scan->count++] = label;
        scan->labels = labels;
    }
    return false;
}

/* Adds the device with that UUID to the group. Returns false if two different disks have it. */
static bool add_device(const struct scan *scan, const char *id, struct hf_driver_reply *reply)
{
    char *device = scan->group->devices[scan->group->count];
    char other[HF_DRIVER_PATH_MAX];
    dev_t first = 0;
    device[0] = '\0';
    for (size_t k = 0; k < scan->count; k++) {
        dev_t number = scan->labels[k].number;
        if (strcmp(scan->labels[k].id, id) != 0 || !hf_block_path(number, first ? other : device))
            continue;
        if (first && !hf_kin_alike(first, number)) {
            hf_reply_fail(reply, HF_DRV_FAILED, ENOTUNIQ,
                          "volume group %s: %s and %s are clones of one physical volume; unmap the "
                          "clone or run vgimportclone",
                          scan->name->group, device, other);
            return false;
        }
        first = number;
    }
    scan->group->missing |= (uint64_t)!first << scan->group->count++;
    return true;
}

static void assess(const struct scan *scan)
{
    struct hf_lvm_group *group = scan->group;
    struct hf_lvm_survey survey = {&scan->layout, group->missing, read_superblock, group};
    group->health = hf_lvm_assess(&survey, scan->name->volume);
    group->flagged = scan->layout.flagged & ~group->missing;
    survey.read = NULL;
    for (unsigned p = 0; p < group->count; p++) {
        survey.missing = group->missing | UINT64_C(1) << p;
        group->optional |= (uint64_t)hf_lvm_assess(&survey, scan->name->volume).complete << p;
    }
    if (group->missing)
        group->redundancy = group->health.unproven ? HF_REDUNDANCY_UNPROVEN : HF_REDUNDANCY_MISSING;
    else if (group->flagged || group->health.leg_returned || group->health.unsynchronized)
        group->redundancy = HF_REDUNDANCY_REBUILDING;
}

static int assemble(const struct scan *scan, struct hf_driver_reply *reply)
{
    const struct hf_lvm_metadata *metadata = &scan->group->metadata;
    const char *name = scan->name->group;
    if (scan->ambiguous) {
        hf_reply_fail(reply, HF_DRV_FAILED, ENOTUNIQ,
                      "volume group %s: two groups have this name; rename one with vgrename", name);
        return -ENOTUNIQ;
    }
    if (metadata->pv_count > HF_LUNS_MAX) {
        hf_reply_fail(reply, HF_DRV_FAILED, E2BIG, "volume group %s: more than %u physical volumes",
                      name, HF_LUNS_MAX);
        return -E2BIG;
    }
    for (unsigned p = 0; p < metadata->pv_count; p++)
        if (!add_device(scan, metadata->pvs[p], reply))
            return -ENOTUNIQ;
    assess(scan);
    if (!metadata->sequence)
        hf_reply_fail(reply, hf_disk_status(-ENOENT), ENOENT,
                      "volume group %s: not found on any disk of this node", name);
    else if (scan->group->missing && !scan->group->health.complete)
        hf_reply_fail(
            reply, hf_disk_status(-ENOENT), ENOENT,
            "volume group %s: this node sees only %u of %u physical volumes; each must be "
            "on a shared LUN",
            name, hf_lvm_visible(scan->group), metadata->pv_count);
    else
        return 0;
    return -ENOENT;
}

/* Reads all devices, or those that the group lists, and replaces the group with the result. */
static int search(const struct hf_volume_name *name, bool all, struct hf_lvm_group *group,
                  struct hf_driver_reply *reply)
{
    struct scan scan = {.name = name, .group = group};
    memset(&group->metadata, 0, sizeof(group->metadata));
    if (all)
        (void)hf_block_find(0, visit, &scan);
    for (unsigned k = 0; !all && k < group->count; k++) {
        dev_t number = 0;
        if (hf_disk_number(group->devices[k], &number) == 0)
            (void)visit(&scan, number);
    }
    group->count = 0;
    group->missing = group->optional = 0;
    group->redundancy = HF_REDUNDANCY_INTACT;
    int r = assemble(&scan, reply);
    free(scan.labels);
    free(scan.layout.links);
    return r;
}

static void load(const char *cache, struct hf_lvm_group *ret)
{
    memset(ret, 0, sizeof(*ret));
    for (const char *at = strchr(cache, ' '); at && ret->count < HF_LUNS_MAX;
         at = strchr(at + 1, ' ')) {
        unsigned p = ret->count++;
        const char *path = at + 1 + (at[1] == '?');
        ret->optional |= (uint64_t)(at[1] == '?') << p;
        ret->missing |= (uint64_t)(path[0] == '-') << p;
        (void)snprintf(ret->devices[p], HF_DRIVER_PATH_MAX, "%.*s",
                       path[0] == '-' ? 0 : (int)strcspn(path, " "), path);
    }
    for (unsigned k = 0; k < sizeof(states) / sizeof(states[0]); k++)
        if (strncmp(cache, states[k], strlen(states[k])) == 0)
            ret->redundancy = (enum hf_redundancy)k;
}

/* After a failure (group is NULL) the old devices stay listed, because a stop still needs them. */
static void store(const char *name, const char *cache, const struct hf_lvm_group *group)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_strbuf_add(&text, group ? states[group->redundancy] : INCOMPLETE);
    if (!group)
        hf_strbuf_add(&text, cache + strcspn(cache, " "));
    for (unsigned k = 0; group && k < group->count; k++)
        hf_strbuf_addf(&text, " %s%s", group->optional >> k & 1 ? "?" : "",
                       group->devices[k][0] ? group->devices[k] : "-");
    if (hf_strbuf_ok(&text) && strcmp(text.data, cache) != 0)
        hf_layer_remember("lvm", name, text.data);
}

int hf_lvm_find(const struct hf_volume_name *name, enum hf_lookup lookup, struct hf_lvm_group *ret,
                struct hf_driver_reply *reply)
{
    char cache[CACHE_MAX];
    struct hf_driver_reply ignored = {0};
    char volume[2 * HF_VOLUME_NAME_MAX];
    (void)snprintf(volume, sizeof(volume), "%s/%s", name->group, name->volume);
    if (!hf_layer_recall("lvm", volume, cache, sizeof(cache))) /* 0.2.0 has one for each group */
        (void)hf_layer_recall("lvm", name->group, cache, sizeof(cache));
    load(cache, ret);
    if (lookup == HF_LOOKUP_CACHED) {
        if (strncmp(cache, INCOMPLETE, strlen(INCOMPLETE)) != 0)
            return 0;
        hf_reply_fail(reply, hf_disk_status(-ENOENT), ENOENT, "volume group %s: incomplete",
                      name->group);
        return -ENOENT;
    }
    bool found =
        lookup == HF_LOOKUP_CURRENT && search(name, false, ret, &ignored) == 0 && !ret->missing;
    int r = found ? 0 : search(name, true, ret, reply);
    if (lookup == HF_LOOKUP_CURRENT)
        store(volume, cache, r == 0 ? ret : NULL);
    return r;
}
