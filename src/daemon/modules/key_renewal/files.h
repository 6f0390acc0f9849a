/*
 * files.h - the key files of a renewal.
 *
 *     authkey           the key that Corosync loads
 *     authkey.before    the old key
 *     authkey.offered   the new key; renamed to authkey.next once all nodes have it
 *
 * Each step is atomic and durable, so only hf_key_read may run on the event loop. No step after
 * storing the new key needs disk space. path names authkey. All return 0 or a negative errno.
 */
#ifndef HF_DAEMON_MODULES_KEY_RENEWAL_FILES_H
#define HF_DAEMON_MODULES_KEY_RENEWAL_FILES_H

#include "daemon/modules/key_renewal/rules.h"
#include "group/corosync_conf.h"

int hf_key_read(const char *path, struct hf_key_set *ret);
int hf_key_offer(const char *path, const uint8_t key[HF_COROSYNC_KEY_BYTES]);
int hf_key_decide(const char *path);

/* Installs the old or the new key as Corosync's. Returns -ENOKEY if neither matches. */
int hf_key_use(const char *path, uint64_t fingerprint);

#endif
