/* Storage: the same disks everywhere, fit for reservations, and nobody else who mounts them. */
#include <stdio.h>

#include "validate/rules.h"
#include "validate/same_disk.h"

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
            hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n), "its disks are not known");
        else if (there == HF_THERE_UNKNOWN)
            hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
                   "%s of %s: this node told of names in /dev/disk/by-id only", disk->device,
                   hf_disk_user(instance));
        else
            hf_saw(run, there ? HF_RESULT_PASS : HF_RESULT_FAIL, hf_node_name(run, n),
                   "%s of %s is %s%s", disk->device, hf_disk_user(instance),
                   there ? "there" : "not there",
                   there || hf_device_lasts(disk->device) ? ""
                                                          : "; such names change with each start");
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
           device, who, state[0] ? state : "there",
           silent  ? ", and cannot be read"
           : !fine ? ", and has no path that works"
                   : "");
}

static void node_reservations(struct hf_run *run, const char *who, const char *device, unsigned n,
                              const json_t *disk)
{
    const char *can = hf_fact_text(disk, "reservations");
    if (!can[0])
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n), "%s of %s was not asked", device, who);
    else
        hf_saw(run, strcmp(can, "yes") == 0 ? HF_RESULT_PASS : HF_RESULT_FAIL, hf_node_name(run, n),
               "%s of %s %s persistent reservations", device, who,
               strcmp(can, "yes") == 0 ? "knows" : "does not know");
}

static void reservations(struct hf_run *run)
{
    bool used = run->spec->cluster.preempt;
    for (unsigned f = 0; f < run->spec->cluster.fencing_count; f++)
        used |= run->spec->cluster.fencing[f] == HF_FENCING_RESERVATION;
    if (!used && run->spec->cluster.fencing_count) {
        hf_no_need(run, "no disk is taken by reservation: `fencing` does not name it");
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
               "%s of %s is one path of multipath: name %s", disk->device, hf_disk_user(instance),
               whole);
        return;
    }
    if (hf_device_lasts(disk->device)) {
        hf_saw(run, HF_RESULT_PASS, "", "%s of %s is a lasting name", disk->device,
               hf_disk_user(instance));
        return;
    }
    for (; n < HF_NODES_MAX && !name[0]; n++)
        if (nodes >> n & 1)
            name = hf_device_lasting_name(run->in->facts[n], disk->device);
    if (name[0])
        hf_saw(run, HF_RESULT_WARNING, "",
               "%s of %s is a name that changes with each start; on %s that disk is %s",
               disk->device, hf_disk_user(instance), hf_node_name(run, n - 1), name);
    else
        hf_saw(run, HF_RESULT_WARNING, "", "%s of %s may name another disk after a boot",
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
            if (!hf_fact_has(one, "partitions", disk->device))
                continue;
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n), "%s of %s is a partition of %s",
                   disk->device, hf_disk_user(instance), hf_fact_text(one, "name"));
            return;
        }
    }
    hf_saw(run, HF_RESULT_PASS, "", "%s of %s is not known to be a partition", disk->device,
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
    (void)snprintf(what, sizeof(what), "%.40s: %.100s is reached by", hf_disk_user(instance),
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
               "%s of %s does not wait for a path: a stall of the array ends what uses it", device,
               who);
    if (down)
        hf_saw(run, HF_RESULT_WARNING, hf_node_name(run, n), "%s of %s: %zu of %zu paths down",
               device, who, down, count);
    else
        hf_saw(run, count == 1 ? HF_RESULT_WARNING : HF_RESULT_PASS, hf_node_name(run, n),
               "%s of %s: %zu path%s", device, who, count ? count : 1, count > 1 ? "s" : "");
}

/* ---- Who else mounts it ---- */

/* An entry that is about the disk, or about its mount point. */
static const json_t *entry_for(const json_t *facts, const char *section,
                               const struct hf_disk_spec *disk)
{
    const json_t *known = hf_fact_disk(facts, disk->device);
    size_t i = 0;
    json_t *entry = NULL;
    json_array_foreach(hf_fact(facts, section), i, entry)
    {
        const char *kernel = hf_fact_text(entry, "kernel");
        if (strcmp(hf_fact_text(entry, "device"), disk->device) == 0 ||
            (disk->mount[0] && strcmp(hf_fact_text(entry, "mount"), disk->mount) == 0) ||
            (known && kernel[0] && strcmp(kernel, hf_fact_text(known, "name")) == 0))
            return entry;
    }
    return NULL;
}

/* What the row names mounts it at boot. A node that may not own it must not do so either. */
static void disk_at_boot(struct hf_run *run, const struct hf_instance_spec *instance,
                         const struct hf_disk_spec *disk, uint64_t owners)
{
    const char *section = run->out->check->facts[0].key, *where = run->out->check->facts[0].what;
    uint64_t nodes = hf_all_nodes(run);
    (void)owners;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const json_t *facts = run->in->facts[n];
        const json_t *entry = entry_for(facts, section, disk);
        if (!(nodes >> n & 1))
            continue;
        if (!hf_fact(facts, section))
            hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n), "%s is not known", where);
        else if (entry)
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n), "%s mounts %s on %s, of %s", where,
                   hf_fact_text(entry, "device"), hf_fact_text(entry, "mount"),
                   hf_disk_user(instance));
        else
            hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "%s leaves %s alone", where,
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
               against ? "they are taken" : "nothing speaks against them");
}

static unsigned count_mounts(const struct hf_run *run, const struct hf_disk_spec *disk)
{
    unsigned count = 0;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        count += entry_for(run->in->facts[n], "mounts", disk) != NULL;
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
        tell_mount(run, n, entry, HF_RESULT_FAIL, ", and on another node as well");
    else if (!run->in->status && member)
        tell_mount(run, n, entry, HF_RESULT_NOT_RUN, "; who owns it is not known");
    else if (!owner[0])
        tell_mount(run, n, entry, HF_RESULT_FAIL, ", and nobody owns it");
    else if (strcmp(owner, hf_node_name(run, n)) != 0)
        tell_mount(run, n, entry, HF_RESULT_FAIL, ", and another node owns it");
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
        const json_t *entry = entry_for(facts, "mounts", disk);
        if (!(hf_all_nodes(run) >> n & 1))
            continue;
        if (!hf_fact(facts, "mounts"))
            hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n), "its mounts are not known");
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
                   all ? program : "its programs are not known",
                   all ? " did not tell its version in time" : "");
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
        hf_saw(run, off ? HF_RESULT_FAIL : HF_RESULT_PASS, "", "%s of %s: options %s", disk->device,
               instance->name, disk->options[0] ? disk->options : "defaults");
}

/* ---- What the node itself writes ---- */

static void one_state_dir(struct hf_run *run, unsigned n, const json_t *facts)
{
    json_int_t free_mib = hf_fact_number(facts, "state_dir.free_mib", 0);
    bool locked = json_is_true(hf_fact(facts, "state_dir.read_only"));
    hf_saw(run, locked || free_mib < STATE_MIB ? HF_RESULT_FAIL : HF_RESULT_PASS,
           hf_node_name(run, n), "/var/lib/holdfast: %lld MiB free%s", (long long)free_mib,
           locked ? ", read-only" : "");
}

const struct hf_check hf_checks_storage[] = {
    {"storage.present", "Every possible owner sees every disk",
     "An instance cannot move to a node that does not see its disk.",
     "See zoning, LUN masking or the iSCSI session of that node; then `udevadm settle`.",
     .disk = disk_present},
    {"storage.identity", "A disk has the same identity on all nodes",
     "Two disks under one name are two databases.",
     "Name the disk by its WWN: /dev/disk/by-id/wwn-...", .disk = disk_alike,
     .facts = {{"wwid", "identity"}}},
    {"storage.size", "A disk has the same size on all nodes",
     "A node that did not notice a grown disk cannot read what lies behind its end.",
     "Rescan on that node: echo 1 > /sys/block/DISK/device/rescan", .disk = disk_alike,
     .facts = {{"bytes", "bytes"}}},
    {"storage.sector", "A disk has the same sectors on all nodes",
     "A file system made with small sectors cannot be mounted where they are larger.",
     "Let the array present the disk to all nodes alike.", .disk = disk_alike,
     .facts = {{"logical", "bytes of a logical sector"},
               {"physical", "bytes of a physical sector"}}},
    {"storage.cache", "All nodes agree whether the disk has a volatile write cache",
     "A node that knows of no cache asks for no flush, and a power cut of the array then loses "
     "what was committed.",
     "See queue/write_cache of the disk on each node; reconnect the one that differs.",
     .disk = disk_alike, .facts = {{"write_cache", "cache"}}},
    {"storage.writable", "No node has a disk read-only",
     "The instance would fail as soon as it writes.",
     "See the array's access rights and `blockdev --getro`.", .disk_there = node_writable},
    {"storage.state", "No disk is offline for the kernel",
     "A device that was set offline answers nothing until it is set running again.",
     "echo running > /sys/block/DISK/device/state, after what ended it is mended.",
     .disk_there = node_state},
    {"storage.reservations", "Every disk knows persistent reservations",
     "They are the fence: without them two nodes can write one disk.",
     "Turn SCSI-3 persistent reservations on at the array.", .run = reservations},
    {"storage.name", "Disks are named by what does not change",
     "A name like /dev/sdb may mean another disk on another node, or after the next boot.",
     "Use /dev/disk/by-id/... in cluster.yaml.", .disk = disk_name},
    {"storage.whole", "Disks are whole disks, not partitions",
     "A reservation is of the whole disk: its other partitions would be taken along.",
     "Copy the data to a LUN of its own, without partitions; mkfs on this one would destroy them.",
     .disk = disk_whole},
    {"storage.unique", "Every disk of the configuration is another disk",
     "A disk under two names belongs to two instances, and both write it.",
     "Give each instance a disk of its own; `holdfast disks` lists the shared ones.",
     .run = hf_rule_disk_unique},
    {"storage.copy-apart", "A copy is on another array than its source",
     "It is lost with its source. Only what targets call themselves is compared: one array may "
     "have "
     "several.",
     "Give the copy a disk of another array.", .run = hf_rule_copy_apart},
    {"storage.copy-watches", "The nodes of a copy see the disks of its source",
     "A copy whose node cannot see that those are gone is promoted only after every possible owner "
     "of the source has tried them, and never with copies.patience.",
     "Let that node see both arrays, and name it in `owners.possible` of the source.",
     .run = hf_rule_copy_watches},
    {"storage.multipath", "All nodes reach a disk the same way",
     "A node with a single path loses the disk with one cable, where the others do not.",
     "Set multipathd up alike on all nodes.", .disk = disk_multipath},
    {"storage.paths", "A multipath disk has at least two paths",
     "With one path left the next cable or switch ends the instance.",
     "Compare multipath -ll with another node's, and mend the path. In multipath.conf: "
     "no_path_retry queue.",
     .disk_there = node_paths},
    {"storage.mount-options", "The file systems take their mount options",
     "With one that it does not know the disk is mounted nowhere: not at the next start, nor after "
     "a "
     "failover.",
     "Correct `options` of the disk: ext4(5) and xfs(5) list them.", .section = "mount_options",
     .owner = mount_options},
    {"storage.fstab", "/etc/fstab mounts no clustered disk",
     "A node that mounts a disk at boot writes it while another one owns it.",
     "Remove the line; Holdfast mounts it.", .disk = disk_at_boot,
     .facts = {{"fstab", "/etc/fstab"}}},
    {"storage.mount-owner", "The top of a database's disk is root's",
     "Who may write there can remove the heartbeat, and put other data in the place of the data "
     "directory.",
     "Where it is mounted: chown root and chmod 755 the mount point alone; the data directory "
     "stays the engine's.",
     .run = hf_rule_mount_owner},
    {"storage.mount-unit", "No systemd unit mounts a clustered disk",
     "A node that mounts a disk at boot writes it while another one owns it.",
     "systemctl disable --now UNIT, and remove it; Holdfast mounts it.", .disk = disk_at_boot,
     .facts = {{"mount_units", "a systemd unit"}}},
    {"storage.mounted", "A disk is mounted by nobody but its owner",
     "A file system that two nodes mount is destroyed.",
     "Unmount it there, and find what mounted it.", .disk = disk_mounted},
    {"storage.filesystem", "A disk has the file system that cluster.yaml says",
     "Nothing makes one by itself, so the instance would not start on any node.",
     "See what is on it: lsblk -f; correct `device` or `type`. Only a disk that is surely empty "
     "gets one, once, on one node: "
     "mkfs.ext4 or mkfs.xfs.",
     .disk = hf_rule_filesystem},
    {"storage.checker", "The file system's check program is installed on every possible owner",
     "A file system that was cut off is checked before it is mounted.",
     "Install e2fsprogs or xfsprogs.", .disk = disk_checker},
    {"storage.tools", "The file system's tools have the same version everywhere",
     "A file system with features of newer tools is not repaired by older ones.",
     "Install the same versions on all possible owners.", .disk = disk_tools},
    {"storage.barrier", "No file system is mounted without barriers",
     "Without them a power cut loses what the database called safe, or the whole file system.",
     "Remove nobarrier or barrier=0 from the disk's options in cluster.yaml.",
     .disk = disk_barrier},
    {"storage.state-dir", "/var/lib/holdfast can be written and has room",
     "A node that cannot store decisions acknowledges none; too many such nodes, and no change of "
     "the configuration is accepted.",
     "Make room (256 MiB), or mount it writable.", .node = one_state_dir, .section = "state_dir"},
    {"storage.shipping", "shipping.folder is mounted on every node",
     "After a takeover by such a node no log is shipped: it fills the instance's disk, and marks "
     "fail.",
     "Mount the same folder there, and state it in /etc/fstab.", .run = hf_rule_shipping_folder},
};
HF_TABLE_OF(storage);
