/*
 * storage.h - resolves a configured volume to its LUNs, and activates the layers in between.
 *
 * A *member* is a block device below a volume that every node can see while the volume is inactive:
 * a LUN or a partition of one. A whole LUN is its own only member. An NFS export has none.
 * Functions that return false have described the failure in the reply.
 */
#ifndef HF_DRIVER_DISK_STORAGE_H
#define HF_DRIVER_DISK_STORAGE_H

#include <string.h>
#include <sys/types.h>

#include "base/strbuf.h"
#include "driver/driver.h"

#define HF_LUNS_MAX 64U

struct hf_member {
    char device[HF_DRIVER_PATH_MAX];
    char lun[HF_DRIVER_PATH_MAX]; /* the device to reserve */
    uint64_t start_bytes;         /* of device on lun */
    uint32_t disk;                /* index of the first disk in the request that uses it */
    uint32_t position;            /* in its pool, counting missing members too */
    bool optional;                /* the volumes stay complete if only this LUN is lost */
    bool pooled;                  /* belongs to a set that can change while the instance runs */
    bool repeated;                /* an earlier member has the same LUN */
};

/* The condition of volumes that are complete, from best to worst. */
enum hf_redundancy {
    HF_REDUNDANCY_INTACT,
    HF_REDUNDANCY_REBUILDING, /* all members are visible, but not all are in use and synchronized */
    HF_REDUNDANCY_MISSING,    /* a member is missing, and is not listed */
    HF_REDUNDANCY_UNPROVEN,   /* that member might have newer data, so a start is refused */
};

struct hf_members {
    enum hf_redundancy redundancy;
    uint32_t count;
    bool uncertain; /* physical volumes were not found, but can be inside closed LUKS devices */
    struct hf_member list[HF_LUNS_MAX];
};

static inline bool hf_members_have_lun(const struct hf_members *members, const char *lun)
{
    for (uint32_t m = 0; m < members->count; m++)
        if (strcmp(members->list[m].lun, lun) == 0)
            return true;
    return false;
}

enum hf_lookup {
    HF_LOOKUP_CACHED,  /* this node's last result; never blocks */
    HF_LOOKUP_CURRENT, /* reads the known members, and scans all devices if one is missing */
    HF_LOOKUP_SCAN,    /* always scans, which also finds duplicates */
};

/* Clears the disk and sets its device names. key_file is "" for an unencrypted device. */
void hf_storage_init(struct hf_driver_disk *disk, const char *device, const char *key_file);

/* The device as written in cluster.yaml. */
static inline const char *hf_storage_source(const struct hf_driver_disk *disk)
{
    return disk->encrypted[0] ? disk->encrypted : disk->device;
}

/* Lists the members of count disks, in the same order on all nodes. After a failure, ret has those
 * that are known. reply can be NULL. */
bool hf_storage_members(const struct hf_driver_disk *disks, uint32_t count, enum hf_lookup lookup,
                        struct hf_members *ret, struct hf_driver_reply *reply);

/* ---- These never block ---- */

/* Appends the names of the disk's layers, separated by spaces; nothing for a whole LUN. */
void hf_storage_layers(const struct hf_driver_disk *disk, struct hf_strbuf *out);

bool hf_storage_is_pooled(const struct hf_driver_disk *disk);
bool hf_storage_is_remote(const struct hf_driver_disk *disk);

/* Changes when a command on this node may have changed pooled members. Only a hint. */
uint64_t hf_storage_revision(void);

/* hf_disk_is_seen for at least one member, and for all that are not optional. */
bool hf_storage_is_seen(const struct hf_driver_disk *disk);

/* Whether the volume depends on an LVM or LUKS mapping that a failover would not recreate. */
bool hf_storage_is_unmanaged(const struct hf_driver_disk *disk);

/* Whether this node has any mapping of the instance. */
bool hf_storage_is_active(const struct hf_driver_request *request);

/* ---- For workers ---- */

/* The st_dev of the disk's file system. Returns 0 or a negative errno. */
int hf_storage_number(const struct hf_driver_disk *disk, dev_t *ret);

/* Excludes hf_storage_refresh until the returned descriptor is closed. Returns -1 without a lock.
 */
int hf_storage_lock(const struct hf_driver_request *request, bool wait);

/* Activates all layers from their current metadata. The caller has fenced the previous owner. */
bool hf_storage_up(const struct hf_driver_request *request, struct hf_driver_reply *reply);

/* Puts members that have returned and are reserved back in use. Returns whether it tried. */
bool hf_storage_repair(const struct hf_driver_request *request);

/* Removes all mappings. release is called for one that is still in use, and can be NULL. */
bool hf_storage_down(const struct hf_driver_request *request,
                     void (*release)(void *user, const char *device), void *user,
                     struct hf_driver_reply *reply);

/* Removes the mappings without accessing a disk, unless one is mounted. Returns whether none is
 * left. */
bool hf_storage_drop_idle(const struct hf_driver_request *request);

/* Periodic: updates the cached members, and drops idle mappings if another node is the owner.
 * Returns false if a missing member prevents a start. */
bool hf_storage_refresh(const struct hf_driver_request *request);

/* Appends a line for each obstacle to activation on this node. thorough adds slow tests. */
void hf_storage_examine(const struct hf_driver_disk *disk, bool thorough, struct hf_strbuf *out);

/* ---- reservation.c: for members that join or leave while this node holds the others ---- */

bool hf_reservation_add(const struct hf_driver_request *request, const struct hf_member *member,
                        struct hf_driver_reply *reply);
void hf_reservation_remove(const struct hf_driver_request *request, const struct hf_member *member);

bool hf_reservation_is_held(const struct hf_driver_request *request,
                            const struct hf_member *member);

/* Reads the Corosync ID of the node with the newest reservation on the disks, or 0 if there is
 * none. Returns false if no disk answers. */
bool hf_reservation_holder(const struct hf_driver_request *request, uint16_t *ret_node);

/* Rereads the members, and adds the pooled ones that are not in held, which can be NULL. */
bool hf_reservation_extend(const struct hf_driver_request *request, const struct hf_members *held,
                           struct hf_driver_reply *reply);

#endif
