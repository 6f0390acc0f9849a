/*
 * block.h - the sign of life on a shared disk: its bytes, and where they stand.
 *
 *   magic "HFHB" (4)  version (2) = 1  cluster tag (2)  node (2)  pause (2)  generation (4)
 *   counter (8)  checksum of these 24 bytes (8)  rest (2)  checksum of these 34 bytes (8)
 *
 * Little endian. The last two are zeros unless it rests; older versions neither write nor read
 * them. The remainder of the 4 KiB is never looked at: a file system with smaller blocks may have
 * it elsewhere. A place is an offset on the disk, a multiple of 512, plus the number of the disk
 * among those of the instance. Reading a place that is not one any more is harmless: the block
 * tells. On LVM, the offset is on a physical volume, whose position from 1 is in bits 4 to 8.
 */
#ifndef HF_DRIVER_HEARTBEAT_BLOCK_H
#define HF_DRIVER_HEARTBEAT_BLOCK_H

#include <stdbool.h>
#include <stdint.h>

#define HF_HEARTBEAT_BLOCK 4096u
#define HF_HEARTBEAT_ALIGN 512u
#define HF_HEARTBEAT_DISKS 16u
#define HF_HEARTBEAT_MEMBERS (HF_HEARTBEAT_ALIGN / HF_HEARTBEAT_DISKS - 1)

struct hf_heartbeat {
    uint16_t cluster_tag, node;
    uint32_t generation;
    uint64_t counter;
    uint16_t pause_ms; /* so long its writer may stand still; older versions write 0, and skip it */
    uint16_t rest_ms;  /* the next one comes after so long; 0 = after an interval */
};

/* The remainder stays as it is. */
void hf_heartbeat_put(const struct hf_heartbeat *heartbeat, uint8_t block[HF_HEARTBEAT_BLOCK]);

/* Whether the bytes are a heartbeat. */
bool hf_heartbeat_get(const uint8_t block[HF_HEARTBEAT_BLOCK], struct hf_heartbeat *ret);

static inline uint64_t hf_heartbeat_place(uint64_t offset, unsigned disk)
{
    return offset | disk;
}

static inline uint64_t hf_heartbeat_offset(uint64_t place)
{
    return place & ~(uint64_t)(HF_HEARTBEAT_ALIGN - 1);
}

static inline unsigned hf_heartbeat_disk(uint64_t place)
{
    return (unsigned)(place % HF_HEARTBEAT_DISKS);
}

static inline unsigned hf_heartbeat_member(uint64_t place)
{
    return (unsigned)(place % HF_HEARTBEAT_ALIGN / HF_HEARTBEAT_DISKS);
}

#endif
