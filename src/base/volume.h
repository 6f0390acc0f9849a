/* volume.h - parses the names of LVM logical volumes and NFS exports. */
#ifndef HF_BASE_VOLUME_H
#define HF_BASE_VOLUME_H

#include <stdbool.h>

#define HF_VOLUME_NAME_MAX 128U

struct hf_volume_name {
    char group[HF_VOLUME_NAME_MAX], volume[HF_VOLUME_NAME_MAX];
};

/* Parses /dev/VG/LV, /dev/mapper/VG-LV or /dev/disk/by-id/dm-name-VG-LV. Other devices, such as a
 * multipath alias with a hyphen, can have these forms too. */
bool hf_volume_parse(const char *device, struct hf_volume_name *ret);

/* Parses a device-mapper name, VG-LV. An internal suffix such as -cow is allowed. */
bool hf_volume_parse_mapping(const char *name, struct hf_volume_name *ret);

/* Whether both devices parse, with the same volume group. */
bool hf_volume_same_group(const char *one, const char *other);

/* Returns the path in HOST:/PATH or [IPv6]:/PATH, or NULL if device has another form. */
const char *hf_volume_export_path(const char *device);

#endif
