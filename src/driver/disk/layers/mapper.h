/* mapper.h - block devices and device-mapper tables as the kernel reports them. No disk is read. */
#ifndef HF_DRIVER_DISK_LAYERS_MAPPER_H
#define HF_DRIVER_DISK_LAYERS_MAPPER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "driver/driver.h"

#define HF_SECTOR 512U
#define HF_MAPPING_PREFIX "holdfast_" /* of the mappings that Holdfast names */

struct hf_mapping {
    dev_t number;
    char name[130], uuid[132];
};

/* Reads the first line of /sys/dev/block/NUMBER/file. */
bool hf_block_attribute(dev_t number, const char *file, char *ret, size_t size);

/* The same as an integer; 0 if the file is missing. */
uint64_t hf_block_integer(dev_t number, const char *file);

/* Parses MAJOR:MINOR. Returns 0 for other text. */
dev_t hf_block_parse_number(const char *text);

/* The kernel's name of the device, such as /dev/sdb1. */
bool hf_block_path(dev_t number, char ret[HF_DRIVER_PATH_MAX]);

/* Calls visit for the devices stacked directly on below, or for all devices if below is 0. Stops
 * and returns true as soon as visit does. */
bool hf_block_find(dev_t below, bool (*visit)(void *user, dev_t number), void *user);

/* Returns false if the device is not a mapping whose UUID starts with kind, such as "LVM-". */
bool hf_mapping_read(dev_t number, const char *kind, struct hf_mapping *ret);

/* Makes the kernel load a target's module on demand, as it would for a table that uses it. */
void hf_mapping_request_target(const char *name);

/* Returns 0, -EBUSY if the mapping is open, or another negative errno. */
int hf_mapping_remove(const struct hf_mapping *mapping);

/* Replaces a position on a mapping with the position on the device below. Returns false if the
 * data is not stored unchanged at a fixed position, as with encryption or thin provisioning. */
bool hf_mapping_descend(dev_t *number, uint64_t *sector);

/* The same for one table line; *sector is relative to the start of that line. Pure. */
bool hf_mapping_translate(const char *type, const char *parameters, dev_t *number,
                          uint64_t *sector);

#endif
