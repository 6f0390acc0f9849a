/* contents.h - reads what is on a LUN, without activating or changing anything. */
#ifndef HF_CLI_SETUP_CONTENTS_H
#define HF_CLI_SETUP_CONTENTS_H

#include <jansson.h>
#include <stdbool.h>

#define HF_CONTENT_LVM "LVM2_member"
#define HF_CONTENT_LUKS "crypto_LUKS"

/*
 * Returns a new object, or NULL if this node cannot read the device:
 *
 *     content        the signature as blkid names it, or "" for none
 *     partitions     true if it has a partition table
 *     volume_group   for a physical volume that belongs to one
 *     volumes        partitions and logical volumes: device, kind, content, volume_group
 *
 * A logical volume has content only if it is linear or striped, and starts on this device.
 */
json_t *hf_contents_read(const char *device);

/* Whether Holdfast can mount a block device with this content. */
bool hf_content_is_mountable(const char *content);

/* Describes the result of hf_contents_read or one of its volumes, and returns ret. */
const char *hf_contents_describe(const json_t *entry, char *ret, size_t size);

#endif
