/* locate.h - converts between a position in a volume and a place that other nodes can read. */
#ifndef HF_DRIVER_HEARTBEAT_LOCATE_H
#define HF_DRIVER_HEARTBEAT_LOCATE_H

#include "driver/disk/storage.h"

/* For the owner: the place of a byte offset in disk d. Returns false if a layer hides it. */
bool hf_heartbeat_locate(const struct hf_driver_request *request, unsigned d, uint64_t offset,
                         uint64_t *ret_place);

/* For a reader: the LUN and byte offset of a place. Returns false if this node cannot find it. */
bool hf_heartbeat_resolve(const struct hf_driver_disk *disk, uint64_t place, enum hf_lookup lookup,
                          char ret_lun[HF_DRIVER_PATH_MAX], uint64_t *ret_offset);

#endif
