/*
 * files.h - the cluster's key on this node, and the two of a renewal beside it:
 *
 *     authkey           corosync's
 *     authkey.before    the one that was in use when the new one came
 *     authkey.offered   the new one; named authkey.next when all nodes are known to have it
 *
 * Each step is whole after a power cut. Once the new one is stored, none needs room on the disk.
 * path: of authkey. All return 0 or a negative errno.
 */
#ifndef HF_DAEMON_KEY_FILES_H
#define HF_DAEMON_KEY_FILES_H

#include "daemon/key/rules.h"
#include "group/corosync_conf.h"

int hf_key_read(const char *path, struct hf_key_has *ret);
int hf_key_offer(const char *path, const uint8_t key[HF_COROSYNC_KEY_BYTES]);
int hf_key_decide(const char *path);

/* Puts that one of the two into corosync's file; -ENOKEY: it is neither. */
int hf_key_use(const char *path, uint64_t print);

#endif
