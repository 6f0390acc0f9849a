/* check_layers.c - rules for the NFS exports and encrypted disks of an instance. */
#include <fnmatch.h>
#include <string.h>
#include <strings.h>

#include "base/match.h"
#include "base/volume.h"
#include "config/check.h"

/* The first matching pattern decides. An option without a reason is allowed. */
static const struct nfs_option {
    const char *pattern, *reason;
} nfs_options[] = {
    {"soft*", "a timeout would discard writes or return outdated data"},
    {"local_lock=none", NULL},
    {"local_lock=*", "other nodes would not see the database's file locks"},
    {"nolock", "other nodes would not see the database's file locks"},
    {"nocto", "the node could use outdated cached data"},
    {"fsc", "the node could use outdated cached data"},
    {"fsc=*", "the node could use outdated cached data"},
    {"bg", "the mount could complete after the instance has moved to another node"},
    {"sharecache", "cached data would survive the unmount"},
    {"udp", "NFS 4 needs a reliable transport"},
    {"proto=udp*", "NFS 4 needs a reliable transport"},
    {"*vers=4*", NULL},
    {"*vers=*", "only NFS 4 is supported"},
    {"v[23]", "only NFS 4 is supported"},
};

static const char *objection_to(const char *option)
{
    for (size_t k = 0; k < sizeof(nfs_options) / sizeof(nfs_options[0]); k++)
        if (fnmatch(nfs_options[k].pattern, option, FNM_CASEFOLD) == 0)
            return nfs_options[k].reason;
    return NULL;
}

static void check_export(struct hf_reader *r, const struct hf_disk_spec *disk,
                         const struct hf_yaml *yaml)
{
    char options[sizeof(disk->options)];
    if (!hf_yaml_get(yaml, "mount"))
        hf_fault(r, yaml, "the NFS export has no mount point.\n  Add `mount: PATH`.");
    if (disk->key_file[0])
        hf_fault(r, hf_check_at(yaml, "key_file"),
                 "an NFS export cannot be encrypted with LUKS.\n  Remove `key_file`.");
    memcpy(options, disk->options, sizeof(options));
    for (char *rest = options; rest;) {
        const char *option = strsep(&rest, ",");
        const char *reason = objection_to(option);
        if (reason)
            hf_fault(r, hf_check_at(yaml, "options"),
                     "NFS mount option %s is not allowed: %s.\n  Remove the option.", option,
                     reason);
    }
}

static void check_nfs_fencing(struct hf_reader *r, const struct hf_yaml *yaml)
{
    const struct hf_cluster_spec *cluster = &r->spec->cluster;
    bool watchdog = cluster->watchdog_ms &&
                    memchr(cluster->fencing, HF_FENCING_WATCHDOG, cluster->fencing_count);
    if (!cluster->agent_count && !watchdog)
        hf_fault(r, yaml,
                 "NFS has no reservations, so nothing would stop a failed node from writing.\n"
                 "  Add a fence agent or the watchdog to `fencing`.");
    if (cluster->witness_host[0])
        hf_fault(r, yaml,
                 "NFS cannot be used with witness.host, which depends on disk reservations.\n"
                 "  Use a third node or a witness disk.");
}

static void check_key_file(struct hf_reader *r, const char *path, const struct hf_yaml *yaml)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *instance = &r->spec->instances[i];
        for (unsigned d = 0; r->instances[i] && d < instance->disk_count; d++) {
            if (!hf_path_within(path, instance->disks[d].mount))
                continue;
            hf_fault(r, yaml,
                     "key file %s is on a disk of instance %s.\n"
                     "  Keep the file on each node's own disk, for example in /etc/holdfast.",
                     path, instance->name);
            return;
        }
    }
}

void hf_check_layers(struct hf_reader *r, unsigned slot)
{
    struct hf_instance_spec *instance = &r->spec->instances[slot];
    const struct hf_yaml *disks = hf_yaml_get(r->instances[slot], "disks");
    hf_reader_enter(r, "instance", instance->name);
    for (unsigned d = 0; d < instance->disk_count; d++) {
        struct hf_disk_spec *disk = &instance->disks[d];
        const struct hf_yaml *yaml = hf_yaml_nth(disks, d);
        bool export = hf_volume_export_path(disk->device) != NULL;
        const struct hf_yaml *type = hf_yaml_get(yaml, "type");
        /* An invalid type has already been reported, and has left the default in disk->type. */
        if (export && (!type || type->type != HF_YAML_SCALAR ||
                       strcasecmp(type->text, hf_fs_name(disk->type)) != 0))
            disk->type = HF_FS_NFS;
        if (disk->device[0] && export != (disk->type == HF_FS_NFS))
            hf_fault(r, hf_check_at(yaml, "type"),
                     "type %s does not match device %s.\n"
                     "  Use `type: nfs` with HOST:/PATH, and ext4 or xfs with a block device.",
                     hf_fs_name(disk->type), disk->device);
        else if (export)
            check_export(r, disk, yaml);
        else if (disk->key_file[0])
            check_key_file(r, disk->key_file, hf_check_at(yaml, "key_file"));
    }
    if (hf_spec_uses_nfs(instance))
        check_nfs_fencing(r, disks);
}
