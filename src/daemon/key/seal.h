/*
 * seal.h - the new key on its way to a node, in a box that only that node can open (libsodium's
 * sealed boxes). The group's own encryption is by the old key, which is no secret any more to
 * whoever it is replaced for.
 */
#ifndef HF_DAEMON_KEY_SEAL_H
#define HF_DAEMON_KEY_SEAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "group/corosync_conf.h"

#define HF_KEY_LOCK_TEXT 65u                                     /* bytes, in hex with its NUL */
#define HF_KEY_BOX_TEXT (2 * (HF_COROSYNC_KEY_BYTES + 48u) + 1u) /* the same */

/* Made for one renewal, and never stored. */
struct hf_key_opener {
    uint8_t lock[32], secret[32];
};

bool hf_key_opener_make(struct hf_key_opener *ret, char ret_lock[HF_KEY_LOCK_TEXT]);
bool hf_key_seal(const uint8_t key[HF_COROSYNC_KEY_BYTES], const char *lock,
                 char ret[HF_KEY_BOX_TEXT]);
bool hf_key_open(const struct hf_key_opener *opener, const char *box,
                 uint8_t ret[HF_COROSYNC_KEY_BYTES]);

/* 63 bits that name a key and tell nothing of it; never 0. */
uint64_t hf_key_print(const uint8_t *key, size_t length);

#endif
