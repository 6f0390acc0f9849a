/*
 * storage_follow.h - tracks the members of a running instance, which vgextend and vgreduce change.
 *
 * A thread reads the metadata, because a read can block during a path failure while the key watch
 * has to keep reporting. LVM sends no notification for these commands.
 */
#ifndef HF_DRIVER_DISK_STORAGE_FOLLOW_H
#define HF_DRIVER_DISK_STORAGE_FOLLOW_H

#include "driver/disk/storage.h"

struct hf_follower;

/* Returns NULL if the members cannot change, or on failure. The other functions accept NULL. */
struct hf_follower *hf_follower_start(const struct hf_driver_request *request);
void hf_follower_stop(struct hf_follower *follower);

/* Returns whether a complete list was read since the last call. If wait_ms is not 0, starts a new
 * lookup and waits that long for it. */
bool hf_follower_take(struct hf_follower *follower, uint32_t wait_ms, struct hf_members *ret);

#endif
