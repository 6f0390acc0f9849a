/*
 * disk.h - what stands on the witness disk, and the commands that change it.
 *
 *   0          which cluster it belongs to
 *   64 KiB     a heartbeat of each node, 4 KiB each
 *   512 KiB    the state (places.h)
 *
 * Beside that the nodes' reservation keys: tag of the cluster, node, ring (rules.h).
 * Everything is read and written past the cache, and may hang with the disk: for a process of its
 * own. Failure modes: a disk with anything else on it is left alone; a negative errno is the
 * disk's.
 */
#ifndef HF_DRIVER_WITNESS_DISK_H
#define HF_DRIVER_WITNESS_DISK_H

#include <stddef.h>

#include "driver/disk/paths_keep.h"
#include "driver/witness/rules.h"

#define HF_WITNESS_BLOCK 4096u

struct hf_witness_disk {
    int fd; /* -1 = closed */
    uint16_t tag;
    uint8_t self;
    uint64_t size;
    uint64_t key; /* of this node as last seen, 0 = none */
    uint32_t changes;
    bool reserved; /* somebody holds the reservation, as of changes */
    uint64_t beat; /* own */
    uint64_t beats[HF_WITNESS_NODES];
    uint64_t changed_ms[HF_WITNESS_NODES];
    uint8_t *room; /* aligned, for all heartbeats */
    bool ours;     /* it says that it belongs to this cluster */
    struct hf_paths_keeper paths;
};

/* Opens it and looks whose it is. 0 or a negative errno; text says what is wrong with it. */
int hf_witness_disk_open(struct hf_witness_disk *disk, const char *device, uint16_t tag,
                         uint8_t self, uint64_t now_ms, char *text, size_t size);
void hf_witness_disk_close(struct hf_witness_disk *disk);

/* Shows that this node is alive, if it is registered, and reads keys and heartbeats into view:
 * registered, seq, silent_ms. */
int hf_witness_disk_look(struct hf_witness_disk *disk, uint64_t now_ms,
                         struct hf_witness_view *view);

/* Marks it as this cluster's, before anything else stands on it. 0, also when that is refused. */
int hf_witness_disk_claim(struct hf_witness_disk *disk);

/* Does a step of the rules that changes something. 0, also when it was refused because the disk is
 * not as it was: look again; or a negative errno. */
int hf_witness_disk_do(struct hf_witness_disk *disk, const struct hf_witness_move *move);

/* Past the cache: room, length and place are of whole blocks. -EBADE: refused, our key is gone. */
int hf_witness_disk_pread(const struct hf_witness_disk *disk, uint8_t *room, size_t length,
                          uint64_t at);
int hf_witness_disk_pwrite(const struct hf_witness_disk *disk, const uint8_t *bytes, size_t length,
                           uint64_t at);

#endif
