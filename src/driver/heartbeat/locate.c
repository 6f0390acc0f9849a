/* locate.c - follows the heartbeat block through device-mapper tables and partitions. */
#include "driver/heartbeat/locate.h"

#include "driver/disk/disk.h"
#include "driver/disk/layers/mapper.h"
#include "driver/heartbeat/block.h"

_Static_assert(HF_DRIVER_DISKS_MAX <= HF_HEARTBEAT_DISKS, "a place can name every disk");

bool hf_heartbeat_locate(const struct hf_driver_request *request, unsigned d, uint64_t offset,
                         uint64_t *ret_place)
{
    const struct hf_driver_disk *disk = &request->disks[d];
    struct hf_members members;
    uint64_t sector = offset / HF_SECTOR;
    dev_t number = 0;
    if (disk->encrypted[0] || disk->enclosed || hf_storage_is_remote(disk))
        return false;
    if (!hf_storage_is_pooled(disk)) {
        *ret_place = hf_heartbeat_place(offset, d);
        return true;
    }
    (void)hf_storage_members(disk, 1, HF_LOOKUP_CACHED, &members, NULL);
    if (hf_disk_number(disk->device, &number) < 0)
        return false;
    while (hf_mapping_descend(&number, &sector)) {
        for (uint32_t m = 0; m < members.count; m++) {
            uint32_t position = members.list[m].position;
            dev_t member = 0;
            if (position >= HF_HEARTBEAT_MEMBERS ||
                hf_disk_number(members.list[m].device, &member) < 0 || member != number)
                continue;
            *ret_place =
                hf_heartbeat_place(sector * HF_SECTOR, d + (position + 1) * HF_HEARTBEAT_DISKS);
            return true;
        }
    }
    return false;
}

bool hf_heartbeat_resolve(const struct hf_driver_disk *disk, uint64_t place, enum hf_lookup lookup,
                          char ret_lun[HF_DRIVER_PATH_MAX], uint64_t *ret_offset)
{
    struct hf_members members;
    unsigned position = hf_heartbeat_member(place);
    unsigned m = 0;
    if (!hf_storage_members(disk, 1, lookup, &members, NULL))
        return false;
    while (position && m < members.count && members.list[m].position != position - 1)
        m++;
    if (m >= members.count || members.list[m].pooled != (position != 0))
        return false;
    memcpy(ret_lun, members.list[m].lun, HF_DRIVER_PATH_MAX);
    *ret_offset = members.list[m].start_bytes + hf_heartbeat_offset(place);
    return true;
}
