/* The keys of an entry of `disks`. */
#include "config/schema.h"

#define DISK(field) HF_FIELD(hf_disk_spec, field)

static const char *const fs_names[] = {"ext4", "xfs", "nfs", NULL};

const struct hf_key hf_disk_keys[] = {
    {.name = "device",
     .kind = HF_KIND_VOLUME,
     .required = true,
     DISK(device),
     .unset = "none",
     .example = "/dev/disk/by-id/wwn-0x6001405a11ce0001",
     .doc = "LUN, partition, logical volume (/dev/VG/LV) or NFS export (HOST:/PATH); the name must "
            "be the same on all nodes and after every boot"},
    {.name = "mount",
     .kind = HF_KIND_PATH,
     DISK(mount),
     .unset = "not mounted",
     .example = "/srv/orders",
     .doc = "mount point"},
    {.name = "options",
     .kind = HF_KIND_OPTIONS,
     DISK(options),
     .unset = "none",
     .example = "noatime",
     .doc = "mount options, separated by commas"},
    {.name = "type",
     .kind = HF_KIND_CHOICE,
     DISK(type),
     .choices = fs_names,
     .example = "ext4",
     .doc = "file system type"},
    {.name = "key_file",
     .kind = HF_KIND_PATH,
     DISK(key_file),
     .unset = "not encrypted",
     .example = "/etc/holdfast/orders.key",
     .doc = "file on every possible owner that unlocks the device, which is encrypted with LUKS"},
    {0},
};
