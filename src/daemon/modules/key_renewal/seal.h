/*
 * seal.h - encrypts the new key for each node with libsodium's sealed boxes. Corosync's encryption
 * is not enough, because it uses the old key, which might be compromised.
 */
#ifndef HF_DAEMON_MODULES_KEY_RENEWAL_SEAL_H
#define HF_DAEMON_MODULES_KEY_RENEWAL_SEAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "group/corosync_conf.h"

#define HF_KEY_PUBLIC_TEXT 65u /* hexadecimal, with the NUL */
#define HF_KEY_BOX_TEXT (2 * (HF_COROSYNC_KEY_BYTES + 48u) + 1u)

/* Generated for one renewal and never stored. */
struct hf_key_pair {
    uint8_t public_key[32], secret[32];
};

bool hf_key_pair_make(struct hf_key_pair *ret, char ret_public[HF_KEY_PUBLIC_TEXT]);
bool hf_key_seal(const uint8_t key[HF_COROSYNC_KEY_BYTES], const char *public_key,
                 char ret[HF_KEY_BOX_TEXT]);
bool hf_key_open(const struct hf_key_pair *pair, const char *box,
                 uint8_t ret[HF_COROSYNC_KEY_BYTES]);

/* A 63-bit hash of a key. Never 0. */
uint64_t hf_key_fingerprint(const uint8_t *key, size_t length);

#endif
