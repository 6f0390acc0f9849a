/* Storage: the same disks everywhere, fit for reservations, and nobody else who mounts them. */
#include <stdio.h>

#include "base/size.h"
#include "validate/rules.h"
#include "validate/same_disk.h"
#include "validate/unshared.h"
#include "validate/volumes.h"

#define STATE_MIB 256

static void disk_present(struct hf_run *run, const struct hf_instance_spec *instance,
                         const struct hf_disk_spec *disk, uint64_t nodes)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const json_t *facts = run->in->facts[n];
        if (!(nodes >> n & 1))
            continue;
        enum hf_there there = hf_device_there(facts, disk->device);
        if (!hf_fact(facts, "disks"))
            hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
                   "no information about this node's disks");
        else if (there == HF_THERE_UNKNOWN)
            hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
                   "cannot check %s of %s: this node reported only the device names in "
                   "/dev/disk/by-id",
                   disk->device, hf_disk_user(instance));
        else
            hf_saw(run, there ? HF_RESULT_PASS : HF_RESULT_FAIL, hf_node_name(run, n),
                   "%s of %s is %s%s", disk->device, hf_disk_user(instance),
                   there ? "present" : "missing",
                   there || hf_device_lasts(disk->device)
                       ? ""
                       : "; this kind of device name can change at every boot");
    }
}

/* ---- The same on all nodes ---- */

struct of_disk {
    const char *device, *key;
};

static bool disk_value(const struct hf_run *run, unsigned n, const json_t *facts, const void *user,
                       char *value)
{
    const struct of_disk *of = user;
    const json_t *fact = hf_fact(hf_fact_disk(facts, of->device), of->key);
    (void)run;
    (void)n;
    if (json_is_string(fact))
        (void)hf_disk_number_text(json_string_value(fact), value, HF_VALUE_MAX);
    else
        (void)snprintf(value, HF_VALUE_MAX, "%lld", (long long)json_integer_value(fact));
    return fact != NULL;
}

/* The facts that the row names are the same on all nodes. */
static void disk_alike(struct hf_run *run, const struct hf_instance_spec *instance,
                       const struct hf_disk_spec *disk, uint64_t nodes)
{
    const struct hf_check *row = run->out->check;
    for (size_t f = 0; f < 2 && row->facts[f].key; f++) {
        char text[HF_VALUE_MAX];
        struct of_disk of = {disk->device, row->facts[f].key};
        (void)snprintf(text, sizeof(text), "%.40s: %s of %.80s", hf_disk_user(instance),
                       row->facts[f].what, disk->device);
        hf_alike(run, nodes, text, HF_RESULT_FAIL, disk_value, &of);
    }
}

/* ---- One disk on one node ---- */

static void node_writable(struct hf_run *run, const char *who, const char *device, unsigned n,
                          const json_t *disk)
{
    bool locked = hf_fact_number(disk, "read_only", 0) != 0;
    hf_saw(run, locked ? HF_RESULT_FAIL : HF_RESULT_PASS, hf_node_name(run, n), "%s of %s is %s",
           device, who, locked ? "read-only" : "writable");
}

static void node_state(struct hf_run *run, const char *who, const char *device, unsigned n,
                       const json_t *disk)
{
    const char *state = hf_fact_text(disk, "state");
    bool fine = hf_disk_works(run->in->facts[n], disk);
    bool silent = json_is_false(hf_fact(disk, "answers"));
    hf_saw(run, fine ? HF_RESULT_PASS : HF_RESULT_FAIL, hf_node_name(run, n), "%s of %s is %s%s",
           device, who, state[0] ? state : "present",
           silent  ? " and cannot be read"
           : !fine ? " and has no working path"
                   : "");
}

static void node_reservations(struct hf_run *run, const char *who, const char *device, unsigned n,
                              const json_t *disk)
{
    const char *can = hf_fact_text(disk, "reservations");
    if (!can[0])
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
               "%s of %s was not checked for reservation support", device, who);
    else
        hf_saw(run, strcmp(can, "yes") == 0 ? HF_RESULT_PASS : HF_RESULT_FAIL, hf_node_name(run, n),
               "%s of %s %s persistent reservations", device, who,
               strcmp(can, "yes") == 0 ? "supports" : "does not support");
}

static void reservations(struct hf_run *run)
{
    bool used = run->spec->cluster.preempt;
    for (unsigned f = 0; f < run->spec->cluster.fencing_count; f++)
        used |= run->spec->cluster.fencing[f] == HF_FENCING_RESERVATION;
    if (!used && run->spec->cluster.fencing_count) {
        hf_no_need(run, "disk reservations are not enabled in `fencing`");
        return;
    }
    hf_each_disk_there(run, node_reservations);
}

/* ---- Names of disks ---- */

static void disk_name(struct hf_run *run, const struct hf_instance_spec *instance,
                      const struct hf_disk_spec *disk, uint64_t nodes)
{
    const char *name = "";
    unsigned n = 0;
    for (unsigned k = 0; k < HF_NODES_MAX; k++) {
        const char *whole =
            nodes >> k & 1 ? hf_device_of_path(run->in->facts[k], disk->device) : NULL;
        if (!whole)
            continue;
        hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, k),
               "%s of %s is a single path of a multipath device; use %s instead", disk->device,
               hf_disk_user(instance), whole);
        return;
    }
    if (hf_device_lasts(disk->device)) {
        hf_saw(run, HF_RESULT_PASS, "", "%s of %s is a persistent device name", disk->device,
               hf_disk_user(instance));
        return;
    }
    for (; n < HF_NODES_MAX && !name[0]; n++)
        if (nodes >> n & 1)
            name = hf_device_lasting_name(run->in->facts[n], disk->device);
    if (name[0])
        hf_saw(run, HF_RESULT_WARNING, "",
               "%s of %s is a device name that can change at every boot; on %s, its persistent "
               "name is %s",
               disk->device, hf_disk_user(instance), hf_node_name(run, n - 1), name);
    else
        hf_saw(run, HF_RESULT_WARNING, "", "%s of %s may refer to a different disk after a reboot",
               disk->device, hf_disk_user(instance));
}

static void disk_whole(struct hf_run *run, const struct hf_instance_spec *instance,
                       const struct hf_disk_spec *disk, uint64_t nodes)
{
    size_t i = 0;
    json_t *one = NULL;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        json_array_foreach(nodes >> n & 1 ? hf_fact(run->in->facts[n], "disks") : NULL, i, one)
        {
            if (!hf_fact_has(one, "partitions", disk->device) ||
                (instance && hf_fact(run->in->facts[n], "volumes")))
                continue;
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n), "%s of %s is a partition of %s",
                   disk->device, hf_disk_user(instance), hf_fact_text(one, "name"));
            return;
        }
    }
    hf_saw(run, HF_RESULT_PASS, "", "%s of %s is not an unsupported partition", disk->device,
           hf_disk_user(instance));
}

/* ---- Multipath ---- */

static bool path_kind(const struct hf_run *run, unsigned n, const json_t *facts, const void *user,
                      char *value)
{
    const json_t *disk = hf_fact_disk(facts, user);
    bool multipath = json_array_size(hf_fact(disk, "paths")) > 0;
    (void)run;
    (void)n;
    (void)snprintf(value, HF_VALUE_MAX, "%s", multipath ? "multipath" : "a single path");
    return disk != NULL;
}

static void disk_multipath(struct hf_run *run, const struct hf_instance_spec *instance,
                           const struct hf_disk_spec *disk, uint64_t nodes)
{
    char what[HF_VALUE_MAX];
    (void)snprintf(what, sizeof(what), "%.40s: access to %.100s", hf_disk_user(instance),
                   disk->device);
    hf_alike(run, nodes, what, HF_RESULT_WARNING, path_kind, disk->device);
}

static void node_paths(struct hf_run *run, const char *who, const char *device, unsigned n,
                       const json_t *disk)
{
    size_t count = json_array_size(hf_fact(disk, "paths"));
    size_t down = (size_t)hf_fact_number(disk, "down", 0);
    if (json_is_true(hf_fact(disk, "impatient")))
        hf_saw(run, HF_RESULT_WARNING, hf_node_name(run, n),
               "%s of %s does not queue I/O while all paths are down, so a short array outage "
               "causes I/O errors",
               device, who);
    if (down)
        hf_saw(run, HF_RESULT_WARNING, hf_node_name(run, n), "%s of %s: %zu of %zu paths down",
               device, who, down, count);
    else
        hf_saw(run, count == 1 ? HF_RESULT_WARNING : HF_RESULT_PASS, hf_node_name(run, n),
               "%s of %s: %zu path%s", device, who, count ? count : 1, count > 1 ? "s" : "");
}

/* ---- Who else mounts it ---- */

/* What the row names mounts it at boot. A node that may not own it must not do so either. */
static void disk_at_boot(struct hf_run *run, const struct hf_instance_spec *instance,
                         const struct hf_disk_spec *disk, uint64_t owners)
{
    const char *section = run->out->check->facts[0].key, *where = run->out->check->facts[0].what;
    uint64_t nodes = hf_all_nodes(run);
    (void)owners;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const json_t *facts = run->in->facts[n];
        const json_t *entry = hf_volume_mount(facts, section, disk);
        if (!(nodes >> n & 1))
            continue;
        if (!hf_fact(facts, section))
            hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
                   "cannot check whether %s mounts the disk", where);
        else if (entry)
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
                   "%s mounts %s on %s, which belongs to %s", where, hf_fact_text(entry, "device"),
                   hf_fact_text(entry, "mount"), hf_disk_user(instance));
        else
            hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "%s does not mount %s", where,
                   disk->device);
    }
}

/* No list: there is nothing to ask for, or nobody who knows. */
static void mount_options(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                          const json_t *facts)
{
    const json_t *against = json_object_get(hf_fact(facts, "mount_options"), instance->name);
    size_t i = 0;
    json_t *one = NULL;
    json_array_foreach(against, i, one)
        hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n), "instance %s: %s", instance->name,
               json_string_value(one) ? json_string_value(one) : "?");
    if (json_array_size(against) == 0)
        hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "instance %s: %s", instance->name,
               against ? "the mount options are valid" : "no invalid mount options were found");
}

static unsigned count_mounts(const struct hf_run *run, const struct hf_disk_spec *disk)
{
    unsigned count = 0;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        count += hf_volume_mount(run->in->facts[n], "mounts", disk) != NULL;
    return count;
}

static void tell_mount(struct hf_run *run, unsigned n, const json_t *entry, enum hf_result result,
                       const char *what)
{
    hf_saw(run, result, hf_node_name(run, n), "%s is mounted on %s%s",
           hf_fact_text(entry, "device"), hf_fact_text(entry, "mount"), what);
}

/* Mounted where the cluster does not say so. Without its word, one mount of a member may be right.
 */
static void one_mount(struct hf_run *run, unsigned n, const json_t *entry, const char *owner,
                      unsigned mounts)
{
    bool member = hf_fact(run->in->facts[n], "node.file") != NULL;
    if (mounts > 1)
        tell_mount(run, n, entry, HF_RESULT_FAIL, ", and is also mounted on another node");
    else if (!run->in->status && member)
        tell_mount(run, n, entry, HF_RESULT_NOT_RUN, "; cannot determine which node owns the disk");
    else if (!owner[0])
        tell_mount(run, n, entry, HF_RESULT_FAIL, ", but no node owns the disk");
    else if (strcmp(owner, hf_node_name(run, n)) != 0)
        tell_mount(run, n, entry, HF_RESULT_FAIL, ", but another node owns the disk");
    else
        tell_mount(run, n, entry, HF_RESULT_PASS, " by its owner");
}

static void disk_mounted(struct hf_run *run, const struct hf_instance_spec *instance,
                         const struct hf_disk_spec *disk, uint64_t nodes)
{
    const char *owner = instance ? hf_owner_now(run, instance) : "";
    unsigned mounts = count_mounts(run, disk);
    (void)nodes;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const json_t *facts = run->in->facts[n];
        const json_t *entry = hf_volume_mount(facts, "mounts", disk);
        if (!(hf_all_nodes(run) >> n & 1))
            continue;
        if (!hf_fact(facts, "mounts"))
            hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
                   "no information about this node's mounts");
        else if (entry)
            one_mount(run, n, entry, owner, mounts);
        else
            hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "%s of %s is not mounted",
                   disk->device, hf_disk_user(instance));
    }
}

/* ---- File systems ---- */

static const char *const mkfs_of[] = {[HF_FS_EXT4] = "mkfs.ext4", [HF_FS_XFS] = "mkfs.xfs"};
static const char *const fsck_of[] = {[HF_FS_EXT4] = "e2fsck", [HF_FS_XFS] = "xfs_repair"};

static bool tool_version(const struct hf_run *run, unsigned n, const json_t *facts,
                         const void *user, char *value)
{
    const json_t *version = json_object_get(hf_fact(facts, "tools"), (const char *)user);
    (void)run;
    (void)n;
    (void)snprintf(value, HF_VALUE_MAX, "%s",
                   json_is_string(version) ? json_string_value(version) : "not installed");
    return hf_fact(facts, "tools") && !json_is_null(version);
}

static void disk_tools(struct hf_run *run, const struct hf_instance_spec *instance,
                       const struct hf_disk_spec *disk, uint64_t nodes)
{
    if (!instance || !disk->mount[0] || disk->type > HF_FS_XFS)
        return;
    hf_alike(run, nodes, fsck_of[disk->type], HF_RESULT_WARNING, tool_version, fsck_of[disk->type]);
    hf_alike(run, nodes, mkfs_of[disk->type], HF_RESULT_WARNING, tool_version, mkfs_of[disk->type]);
}

static void disk_checker(struct hf_run *run, const struct hf_instance_spec *instance,
                         const struct hf_disk_spec *disk, uint64_t nodes)
{
    if (!instance || !disk->mount[0] || disk->type > HF_FS_XFS)
        return;
    const char *program = fsck_of[disk->type];
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const json_t *all = hf_fact(run->in->facts[n], "tools");
        const json_t *has = json_object_get(all, program);
        if (!(nodes >> n & 1))
            continue;
        if (!all || json_is_null(has))
            hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n), "%s%s",
                   all ? program : "no information about the programs installed on this node",
                   all ? " timed out when asked for its version" : "");
        else
            hf_saw(run, has ? HF_RESULT_PASS : HF_RESULT_FAIL, hf_node_name(run, n), "%s %s",
                   program, has ? "is installed" : "is not installed");
    }
}

static void disk_barrier(struct hf_run *run, const struct hf_instance_spec *instance,
                         const struct hf_disk_spec *disk, uint64_t nodes)
{
    bool off = strstr(disk->options, "nobarrier") || strstr(disk->options, "barrier=0");
    (void)nodes;
    if (instance)
        hf_saw(run, off ? HF_RESULT_FAIL : HF_RESULT_PASS, "", "%s of %s has the mount options %s",
               disk->device, instance->name, disk->options[0] ? disk->options : "defaults");
}

/* ---- What the node itself writes ---- */

static void one_state_dir(struct hf_run *run, unsigned n, const json_t *facts)
{
    json_int_t free_mib = hf_fact_number(facts, "state_dir.free_mib", 0);
    bool locked = json_is_true(hf_fact(facts, "state_dir.read_only"));
    hf_saw(run, locked || free_mib < STATE_MIB ? HF_RESULT_FAIL : HF_RESULT_PASS,
           hf_node_name(run, n), "/var/lib/holdfast: %s free%s",
           hf_size((double)free_mib * (1 << 20)).text, locked ? ", read-only" : "");
}

const struct hf_check hf_checks_storage[] = {
    {"storage.present", "Every disk is visible on all possible owners",
     "An instance cannot fail over to a node that cannot access its disks.",
     "Check the node's zoning, LUN masking or iSCSI session, then run `udevadm settle`.",
     .disk = disk_present},
    {"storage.identity", "Each device name refers to the same disk on all nodes",
     "If the name refers to different disks, the instance uses different data after a failover.",
     "Identify the disk by its WWN in cluster.yaml: /dev/disk/by-id/wwn-...", .disk = disk_alike,
     .by_lun = true, .facts = {{"wwid", "WWID"}}},
    {"storage.size", "Each disk has the same size on all nodes",
     "A node that has not detected a resized LUN cannot read data beyond the old size.",
     "Rescan the disk on that node: `echo 1 > /sys/block/DISK/device/rescan`.", .disk = disk_alike,
     .by_lun = true, .facts = {{"bytes", "size in bytes"}}},
    {"storage.sector", "Each disk has the same sector size on all nodes",
     "A file system cannot be mounted on a node that sees larger sectors than it was created with.",
     "Configure the array to present the same sector size to all nodes.", .disk = disk_alike,
     .by_lun = true,
     .facts = {{"logical", "logical sector size"}, {"physical", "physical sector size"}}},
    {"storage.cache", "All nodes agree whether the disk has a volatile write cache",
     "A node that does not detect the disk's write cache never flushes it. A power failure of the "
     "array can then lose committed transactions.",
     "Compare /sys/block/DISK/queue/write_cache on all nodes, and reconnect the disk on the node "
     "that differs.",
     .disk = disk_alike, .by_lun = true, .facts = {{"write_cache", "write cache mode"}}},
    {"storage.writable", "No disk is read-only on any node",
     "An instance on a read-only disk fails at its first write.",
     "Check the LUN's access rights on the array and the output of `blockdev --getro DEVICE`.",
     .disk_there = node_writable},
    {"storage.state", "No disk is marked offline by the kernel",
     "An offline device rejects all I/O until its state is set back to running.",
     "Fix the cause of the failure, then run `echo running > /sys/block/DISK/device/state`.",
     .disk_there = node_state},
    {"storage.reservations", "Every disk supports persistent reservations",
     "Holdfast uses reservations for fencing. Without them, two nodes can write to the same disk.",
     "Enable SCSI-3 persistent reservations on the array.", .run = reservations},
    {"storage.name", "Disks are configured with persistent device names",
     "A name such as /dev/sdb may refer to a different disk on another node or after a reboot.",
     "Use /dev/disk/by-id/... in cluster.yaml.", .disk = disk_name},
    {"storage.whole", "Partitions are used only where they are supported",
     "The witness needs a whole LUN, and so do nodes that run an older version of Holdfast.",
     "Give the witness its own LUN, and upgrade all nodes.", .disk = disk_whole},
    {"storage.layers", "Every possible owner can activate the LVM, LUKS and NFS volumes",
     "An instance cannot start on a node that lacks a tool, a key or a part of the volume group.",
     "Correct the problem on the listed node. For RAID volumes and other layouts, see "
     "docs/how-to/storage-layouts.md.",
     .disk = hf_rule_layers},
    {"storage.shared",
     "Every disk has a hardware ID (WWID), and Holdfast activates every logical volume",
     "With an outdated LVM mapping or a local disk, another node sees different data after a "
     "failover.",
     "Use shared LUNs that have a WWID; `holdfast disks` lists them. Name a logical volume "
     "/dev/VG/LV, and give each instance its own volume group.",
     .disk = hf_rule_disk_shared},
    {"storage.unique", "No disk is configured more than once",
     "If one disk is configured under two names, two instances can write to it and corrupt it.",
     "Give each instance its own disk. `holdfast disks` lists the shared disks.",
     .run = hf_rule_disk_unique},
    {"storage.copy-apart", "Each replica is on a different storage array from its primary",
     "If a replica and its primary share an array, one array failure stops both. This check "
     "compares only storage target names, so it can miss an array that has several targets.",
     "Move the replica to a disk on another array.", .run = hf_rule_copy_apart},
    {"storage.copy-watches", "Each replica's nodes can access the disks of its primary",
     "A replica's node cannot detect a failure of the primary's disks unless it can access them. "
     "Automatic promotion then waits until the disks have failed on every node that may run the "
     "primary. If replicas.failover_delay is set, the replica is not promoted automatically.",
     "Connect the node to both arrays, and add it to the primary's `owners.possible`.",
     .run = hf_rule_copy_watches},
    {"storage.multipath", "Each disk uses multipath either on all nodes or on none",
     "A node with a single path loses access to the disk when one cable fails.",
     "Use the same multipathd configuration on all nodes.", .disk = disk_multipath, .by_lun = true},
    {"storage.paths", "Each multipath disk has at least two working paths",
     "With only one working path, the next cable or switch failure stops the instance.",
     "Compare the output of `multipath -ll` with another node and repair the failed path. Set "
     "`no_path_retry queue` in multipath.conf.",
     .disk_there = node_paths},
    {"storage.mount-options", "The mount options are valid",
     "With an invalid option, no node can mount the disk at the next start or failover.",
     "Correct the disk's `options` in cluster.yaml. See ext4(5) or xfs(5) for the valid options.",
     .section = "mount_options", .owner = mount_options},
    {"storage.fstab", "/etc/fstab does not mount any cluster disk",
     "A node that mounts the disk at boot can write to it while another node is using it.",
     "Remove the entry from /etc/fstab. Holdfast mounts the disk when it starts the instance.",
     .disk = disk_at_boot, .facts = {{"fstab", "/etc/fstab"}}},
    {"storage.mount-owner", "Only root can write to the top directory of each database disk",
     "A user who can write to the disk's top directory can delete the disk heartbeat file or "
     "replace the data directory.",
     "On the node that has the disk mounted, run `chown root` and `chmod 755` on the mount point "
     "only. Do not change the owner of the data directory.",
     .run = hf_rule_mount_owner},
    {"storage.mount-unit", "No systemd unit mounts a cluster disk",
     "A node that mounts the disk at boot can write to it while another node is using it.",
     "Run `systemctl disable --now UNIT` and delete the unit. Holdfast mounts the disk when it "
     "starts the instance.",
     .disk = disk_at_boot, .facts = {{"mount_units", "systemd"}}},
    {"storage.mounted", "Each disk is mounted only on the node that owns it",
     "Mounting a file system on two nodes at once corrupts it.",
     "Unmount the disk on the node that does not own it, and find out what mounted it.",
     .disk = disk_mounted},
    {"storage.filesystem", "Each disk contains the configured file system type",
     "Holdfast does not create file systems, so the instance could not start on any node.",
     "Check the disk's contents with `lsblk -f`, and correct `device` or `type`. Only if you are "
     "sure that the disk is empty, run mkfs.ext4 or mkfs.xfs once, on one node.",
     .disk = hf_rule_filesystem},
    {"storage.checker", "The file system checker is installed on every possible owner",
     "A file system that was not cleanly unmounted is checked before it is mounted.",
     "Install e2fsprogs or xfsprogs.", .disk = disk_checker},
    {"storage.tools", "The file system tools have the same version on all possible owners",
     "Older tools cannot repair a file system that uses newer features.",
     "Install the same versions on all possible owners.", .disk = disk_tools},
    {"storage.barrier", "No mount option disables write barriers",
     "Without write barriers, a power failure can lose committed transactions or corrupt the file "
     "system.",
     "Remove nobarrier or barrier=0 from the disk's options in cluster.yaml.",
     .disk = disk_barrier},
    {"storage.state-dir", "/var/lib/holdfast is writable and has free space",
     "Each node stores the cluster state in /var/lib/holdfast. If too many nodes cannot write "
     "there, the cluster rejects configuration changes.",
     "Free at least 256 MiB, or remount the file system read-write.", .node = one_state_dir,
     .section = "state_dir"},
    {"storage.local-data", "Each member of a replicated instance has persistent local storage",
     "A member whose data disappears must be rebuilt, and members must not share a directory.",
     "Mount a local file system at or above engine.data on that node.", .run = hf_rule_local_data},
    {"storage.shipping", "The archive directory (backup.repository) is mounted on every node",
     "After a failover to a node without the directory, archiving stops. WAL or binary logs then "
     "fill the instance's disk, and restore points cannot be created.",
     "Mount the shared archive directory on that node, and add it to /etc/fstab.",
     .run = hf_rule_shipping_folder},
    {"storage.repository", "Every node can read the object storage and has the same backup keys",
     "After a failover to a node without them, archiving stops. A node with other keys cannot "
     "restore the backups.",
     "Correct the error above. Each node needs access to the bucket, and the same "
     "backup.credentials "
     "and backup.encryption_key, with the owner root and mode 0600.",
     .run = hf_rule_shipping_repository},
    {"storage.backup-write", "Every node can write to the backup repository",
     "After a failover to a node that cannot write, archiving stops.",
     "Give that node write access. For a test cluster that must only read the backups, use "
     "`holdfast apply --force`.",
     .run = hf_rule_shipping_write},
};
HF_TABLE_OF(storage);
