/*
 * lvm.c - LVM logical volumes. An instance owns the whole volume group.
 *
 * Normal sequence: one lvchange activates the instance's volumes, and sees only the group's own
 * devices. The first start also disables activation elsewhere. A system ID follows the owner.
 * Failure modes: see group.c; if lvm fails, or the visible RAID legs might be outdated,
 * HF_DRV_FAILED.
 */
#include <stdio.h>
#include <sys/stat.h>

#include "base/child.h"
#include "base/clock.h"
#include "driver/disk/disk.h"
#include "driver/disk/layers/layer.h"
#include "driver/disk/layers/lvm/group.h"

#define OPTIONS_MAX 8U
#define FENCE_ROUNDS 3U

/* The context of an lvm command. */
struct command {
    struct hf_volume_name name;
    struct hf_lvm_group group;
    unsigned volume_count;
    char volumes[HF_DRIVER_DISKS_MAX][2 * HF_VOLUME_NAME_MAX]; /* VG/LV */
    uint64_t until_ms;
    bool suspends; /* killing it would leave the volume suspended */
    char output[HF_DRIVER_TEXT_MAX];
};

static bool is_in_group(const struct hf_mapping *mapping, const char *group)
{
    struct hf_volume_name name;
    return strncmp(mapping->uuid, "LVM-", 4) == 0 &&
           hf_volume_parse_mapping(mapping->name, &name) && strcmp(name.group, group) == 0;
}

static bool is_volume_of(dev_t number, const char *group)
{
    struct hf_mapping mapping;
    return hf_mapping_read(number, "", &mapping) && is_in_group(&mapping, group);
}

/* The node's own volume group must stay active, and must be activated at boot. */
static bool holds_system(const char *group)
{
    static const char *const directories[] = {"/", "/usr", "/var"};
    for (size_t k = 0; k < sizeof(directories) / sizeof(directories[0]); k++) {
        struct stat found;
        if (stat(directories[k], &found) == 0 && is_volume_of(found.st_dev, group))
            return true;
    }
    return false;
}

static bool applies(const struct hf_driver_disk *disk)
{
    struct hf_volume_name name;
    dev_t number = 0;
    if (!hf_volume_parse(hf_storage_source(disk), &name) || holds_system(name.group))
        return false;
    return hf_disk_number(hf_storage_source(disk), &number) < 0 ||
           (!disk->unmanaged && is_volume_of(number, name.group));
}

static bool owns(const struct hf_driver_disk *disk, const struct hf_mapping *mapping)
{
    struct hf_volume_name name;
    return !disk->unmanaged && hf_volume_parse(hf_storage_source(disk), &name) &&
           is_in_group(mapping, name.group);
}

static int find(const struct hf_driver_disk *disk, enum hf_lookup lookup, struct command *ret,
                struct hf_driver_reply *reply)
{
    (void)hf_volume_parse(hf_storage_source(disk), &ret->name);
    ret->volume_count = 0;
    ret->suspends = false;
    ret->until_ms = HF_CHILD_FOREVER;
    return hf_lvm_find(&ret->name, lookup, &ret->group, reply);
}

/* Whether another disk of the instance provides this physical volume, and so accounts for its LUN.
 * The cache can still list such a device after it was closed and its number was reused. */
static bool is_provided(const char *device)
{
    struct hf_mapping mapping;
    dev_t number = 0;
    return hf_disk_number(device, &number) < 0 || hf_mapping_read(number, "LVM-", &mapping) ||
           (hf_mapping_read(number, "CRYPT-", &mapping) &&
            strncmp(mapping.name, HF_MAPPING_PREFIX, strlen(HF_MAPPING_PREFIX)) == 0);
}

/* Returns whether physical volume k is a member. */
static bool locate(const struct hf_driver_disk *disk, const struct hf_lvm_group *group, unsigned k,
                   struct hf_member *ret)
{
    if (!group->devices[k][0] || (disk->enclosed && is_provided(group->devices[k])))
        return false;
    hf_layer_locate(group->devices[k], ret);
    ret->pooled = true;
    ret->position = k;
    ret->optional = group->optional >> k & 1;
    return true;
}

static bool members(const struct hf_driver_disk *disk, enum hf_lookup lookup,
                    struct hf_members *ret, struct hf_driver_reply *reply)
{
    struct command command;
    struct hf_driver_reply failure = {0};
    int r = find(disk, lookup, &command, &failure);
    bool complete = r == 0 || (r == -ENOENT && disk->enclosed);
    ret->uncertain |= disk->enclosed && complete && (r < 0 || command.group.missing);
    if (!complete)
        hf_reply_fail(reply, failure.status, r, "%s", failure.text);
    if (!disk->enclosed && command.group.redundancy > ret->redundancy)
        ret->redundancy = command.group.redundancy;
    for (unsigned k = 0; k < command.group.count; k++) {
        struct hf_member member;
        if (locate(disk, &command.group, k, &member))
            complete &= hf_layer_add_member(ret, &member);
    }
    return complete;
}

/* Every lvm command creates and removes a lock file. */
static uint64_t revision(void)
{
    struct stat found;
    if (stat("/run/lock/lvm", &found) < 0)
        return hf_monotonic_ms();
    return (uint64_t)found.st_mtim.tv_sec * 1000000000U + (uint64_t)found.st_mtim.tv_nsec;
}

/* Overrides the parts of lvm.conf that could hide the group. Without the filter, lvm would read
 * every disk, and an unrelated dead LUN could block a failover. */
static void configure(const struct command *command, struct hf_strbuf *out)
{
    const char *system_id = command->group.metadata.system_id;
    hf_strbuf_add(out, "devices{use_devicesfile=0 hints=\"none\" obtain_device_list_from_udev=0 "
                       "filter=[\"a|.|\"] global_filter=[");
    for (unsigned k = 0; k < command->group.count; k++)
        if (command->group.devices[k][0])
            hf_strbuf_addf(out, "\"a|^%s$|\",", command->group.devices[k]);
    hf_strbuf_addf(out, "\"r|.|\"]} activation{volume_list=[\"%s\"] retry_deactivation=0}",
                   command->name.group);
    hf_strbuf_add(out, " global{use_aio=0"); /* closing an AIO context takes tens of milliseconds */
    if (system_id[0])
        hf_strbuf_addf(out, " system_id_source=\"lvmlocal\"} local{system_id=\"%s\"", system_id);
    hf_strbuf_add(out, "}");
}

/* lvchange applies to the command's volumes, and the others to its group. */
static bool run_on(struct command *command, const char *const *options, const char *device)
{
    const char *argv[OPTIONS_MAX + HF_DRIVER_DISKS_MAX + 5] = {"lvm"};
    bool whole = strcmp(options[0], "lvchange") != 0;
    unsigned count = 1;
    struct hf_strbuf HF_STRBUF_CLEANUP config;
    hf_strbuf_init(&config);
    configure(command, &config);
    while (*options)
        argv[count++] = *options++;
    argv[count++] = "--config";
    argv[count++] = config.data;
    for (unsigned v = 0; v < (whole ? 1 : command->volume_count); v++)
        argv[count++] = whole ? command->name.group : command->volumes[v];
    argv[count] = device;
    if (command->suspends)
        return hf_layer_run_to_end(argv, command->output) == 0;
    return hf_layer_run(argv, NULL, command->until_ms, command->output) == 0;
}

static bool run(struct command *command, const char *const *options)
{
    return run_on(command, options, NULL);
}

/* The skip flag stops both boot-time activation and `vgchange -ay`. The group's flag also covers
 * volumes that are created later, but needs lvm2 2.03.12. */
static bool restrict_activation(struct command *command)
{
    (void)run(command, HF_ARGV("vgchange", "--setautoactivation", "n"));
    return run(command, HF_ARGV("lvchange", "--setactivationskip", "y"));
}

/* Lets the administrator run LVM commands on the new owner. */
static bool take_system_id(struct command *command)
{
    char *current = command->group.metadata.system_id;
    char local[sizeof(command->group.metadata.system_id)] = "";
    if (!current[0] || command->group.missing) /* lvm does not change an incomplete group */
        return true;
    if (hf_layer_run(HF_ARGV("lvm", "systemid"), NULL, command->until_ms, command->output) != 0)
        return false;
    const char *colon = strrchr(command->output, ':');
    if (colon)
        (void)sscanf(colon + 1, "%128s", local);
    if (strcmp(local, current) != 0 &&
        !run(command, HF_ARGV("vgchange", "-y", "--systemid", local)))
        return false;
    memcpy(current, local, sizeof(local));
    return true;
}

static bool is_active(const struct hf_driver_disk *disk)
{
    dev_t number = 0;
    return hf_disk_number(hf_storage_source(disk), &number) == 0;
}

static bool uses_target(const struct hf_lvm_metadata *metadata, const char *name)
{
    for (unsigned k = 0; hf_lvm_targets[k]; k++)
        if (strcmp(hf_lvm_targets[k], name) == 0)
            return metadata->targets >> k & 1;
    return false;
}

static void add_volume(struct command *command, const struct hf_volume_name *name)
{
    (void)snprintf(command->volumes[command->volume_count++], sizeof(command->volumes[0]), "%s/%s",
                   name->group, name->volume);
}

static bool is_fenced(const struct hf_driver_request *request, const struct hf_driver_disk *disk,
                      const struct hf_lvm_group *group)
{
    struct hf_member member;
    for (unsigned k = 0; request->reserve && k < group->count; k++)
        if (locate(disk, group, k, &member) && !hf_reservation_is_held(request, &member))
            return false;
    return true;
}

/* Makes lvm use the physical volumes that have returned. */
static void restore_flagged(struct command *command)
{
    for (unsigned k = 0; k < command->group.count; k++)
        if (command->group.flagged >> k & 1)
            (void)run_on(command, HF_ARGV("vgextend", "--restoremissing"),
                         command->group.devices[k]);
    (void)run(command, HF_ARGV("vgck", "--updatemetadata"));
}

/* Returns whether the visible legs are known to hold every acknowledged write. */
static bool is_current(const struct command *command, struct hf_driver_reply *reply)
{
    const struct hf_lvm_health *health = &command->group.health;
    if (health->diverged)
        hf_reply_fail(reply, HF_DRV_FAILED, 0,
                      "volume group %s: two RAID legs were each used alone; unmap the LUN whose "
                      "data you want to discard",
                      command->name.group);
    else if (health->unproven)
        hf_reply_fail(
            reply, HF_DRV_FAILED, 0,
            "volume group %s: a missing RAID leg might have newer data than the visible ones",
            command->name.group);
    return !health->diverged && !health->unproven;
}

/* A leg can return after the acquire step, with the previous owner still writing to it. */
static bool find_fenced(const struct hf_driver_request *request, const struct hf_driver_disk *disk,
                        struct command *ret, struct hf_driver_reply *reply)
{
    for (unsigned round = 0; round < FENCE_ROUNDS; round++) {
        struct hf_driver_reply failure = {0};
        if (find(disk, HF_LOOKUP_CURRENT, ret, reply) < 0 || !is_current(ret, reply))
            return false;
        if (!ret->group.health.redundant || is_fenced(request, disk, &ret->group))
            return true;
        if (!hf_reservation_extend(request, NULL, &failure)) {
            hf_reply_fail(reply, HF_DRV_FAILED, failure.error, "%s", failure.text);
            return false;
        }
    }
    hf_reply_fail(reply, HF_DRV_FAILED, 0, "volume group %s: cannot reserve all visible LUNs",
                  ret->name.group);
    return false;
}

/* In degraded mode, lvm would also omit a flagged leg, which can be the only current one. */
static const char *activation_mode(const struct hf_lvm_group *group)
{
    return group->health.leg_missing && !group->flagged ? "degraded" : "complete";
}

static bool up(const struct hf_driver_request *request, const struct hf_driver_disk *disk,
               struct hf_driver_reply *reply)
{
    struct command command;
    if (!find_fenced(request, disk, &command, reply))
        return false;
    if (command.group.flagged) {
        restore_flagged(&command);
        if (!find_fenced(request, disk, &command, reply))
            return false;
    }
    /* Activation changes the RAID superblocks, so each RAID volume must pass its own check first.
     */
    bool alone = uses_target(&command.group.metadata, "raid");
    for (uint32_t d = 0; d < request->disk_count; d++) {
        struct hf_volume_name name;
        if ((!alone || &request->disks[d] == disk) &&
            hf_volume_parse(hf_storage_source(&request->disks[d]), &name) &&
            strcmp(name.group, command.name.group) == 0)
            add_volume(&command, &name);
    }
    /* lvm would run modprobe, which holdfastd.service does not permit. */
    for (unsigned k = 0; hf_lvm_targets[k]; k++)
        if (command.group.metadata.targets >> k & 1)
            hf_mapping_request_target(hf_lvm_targets[k]);
    /* Released versions depend on activation at boot. */
    bool restricts =
        request->all_activate && !disk->unmanaged && !command.group.metadata.volume_skipped;
    bool done =
        is_active(disk) || (take_system_id(&command) &&
                            run(&command, HF_ARGV("lvchange", "-ay", "-K", "--activationmode",
                                                  activation_mode(&command.group))));
    /* Not fatal: lvm refuses this during a pvmove, and the next start tries again. */
    if (done && restricts && !restrict_activation(&command))
        (void)snprintf(reply->text, sizeof(reply->text),
                       "cannot disable automatic activation of %.50s: %.160s", command.name.group,
                       command.output);
    if (!done)
        hf_reply_fail(reply, HF_DRV_FAILED, 0, "cannot activate volume group %s: %s",
                      command.name.group, command.output);
    return done;
}

/* The kernel resynchronizes a failed leg only after its table is reloaded. */
static bool repair(const struct hf_driver_request *request, const struct hf_driver_disk *disk)
{
    struct command command;
    struct hf_driver_reply ignored = {0};
    const struct hf_lvm_group *group = &command.group;
    for (bool restored = false;; restored = true) {
        if (!is_active(disk) || find(disk, HF_LOOKUP_CURRENT, &command, &ignored) < 0 ||
            !(group->flagged || group->health.leg_returned) || (restored && group->flagged) ||
            !is_current(&command, &ignored) || !is_fenced(request, disk, group))
            return restored;
        if (!group->flagged)
            break;
        restore_flagged(&command);
    }
    const struct hf_volume_name name = command.name;
    add_volume(&command, &name);
    command.suspends = true;
    (void)run(&command,
              HF_ARGV("lvchange", "--refresh", "--activationmode", activation_mode(group)));
    return true;
}

/* Waits for a running LVM command, and ends the monitoring of snapshots. */
static void down(const struct hf_driver_disk *disk, uint64_t until_ms)
{
    struct command command;
    struct hf_driver_reply ignored = {0};
    if (!is_active(disk) || find(disk, HF_LOOKUP_CURRENT, &command, &ignored) < 0)
        return;
    command.until_ms = until_ms;
    (void)run(&command, HF_ARGV("vgchange", "-an"));
}

static void examine_redundancy(const struct command *command, struct hf_strbuf *out)
{
    const struct hf_lvm_group *group = &command->group;
    if (group->missing)
        hf_strbuf_addf(out, "volume group %s: this node sees only %u of %u physical volumes\n",
                       command->name.group, hf_lvm_visible(group), group->count);
    else if (group->health.redundant)
        hf_strbuf_add(hf_strbuf_tag(out, HF_FINDING_MINOR),
                      "if a RAID leg fails together with the owner, or while the instance is "
                      "stopped, the start needs an administrator\n");
    else if (uses_target(&group->metadata, "mirror"))
        hf_strbuf_add(hf_strbuf_tag(out, HF_FINDING_MINOR),
                      "a volume of type mirror needs all its legs; unless a pvmove is running, run "
                      "lvconvert --type raid1\n");
}

static void examine(const struct hf_driver_disk *disk, bool thorough, struct hf_strbuf *out)
{
    struct command command;
    struct hf_driver_reply failure = {0};
    const struct hf_lvm_metadata *metadata = &command.group.metadata;
    int r = find(disk, thorough ? HF_LOOKUP_SCAN : HF_LOOKUP_CURRENT, &command, &failure);
    const char *group = command.name.group;
    if (metadata->sequence || disk->enclosed)
        (void)hf_layer_require("lvm", "lvm2", out);
    if (r == -ENOENT && disk->enclosed)
        return;
    if (r < 0 || (!disk->enclosed && !is_current(&command, &failure)))
        hf_strbuf_addf(out, "%s\n", failure.text);
    else if (!metadata->has_volume)
        hf_strbuf_addf(out, "volume group %s: no logical volume %s\n", group, command.name.volume);
    else if (metadata->shared)
        hf_strbuf_addf(
            out, "volume group %s: uses lvmlockd or clvmd; change its lock type to none\n", group);
    else if (metadata->exported)
        hf_strbuf_addf(out, "volume group %s: exported; run vgimport %s\n", group, group);
    else if (thorough && !disk->enclosed)
        examine_redundancy(&command, out);
}

const struct hf_layer hf_lvm_layer = {.name = "lvm",
                                      .applies = applies,
                                      .members = members,
                                      .revision = revision,
                                      .up = up,
                                      .down = down,
                                      .repair = repair,
                                      .owns = owns,
                                      .examine = examine};
