#include "daemon/modules/key_renewal/seal.h"

#include <string.h>

#include <sodium.h>

#include "base/bytes.h"

#define BOX_BYTES (HF_COROSYNC_KEY_BYTES + crypto_box_SEALBYTES)

_Static_assert(crypto_box_PUBLICKEYBYTES == 32 && crypto_box_SECRETKEYBYTES == 32, "key pair");
_Static_assert(2 * BOX_BYTES + 1 == HF_KEY_BOX_TEXT, "a box");

static bool from_hex(const char *text, uint8_t *ret, size_t size)
{
    size_t length = 0;
    return sodium_hex2bin(ret, size, text, strlen(text), NULL, &length, NULL) == 0 &&
           length == size;
}

bool hf_key_pair_make(struct hf_key_pair *ret, char ret_public[HF_KEY_PUBLIC_TEXT])
{
    return sodium_init() >= 0 && crypto_box_keypair(ret->public_key, ret->secret) == 0 &&
           sodium_bin2hex(ret_public, HF_KEY_PUBLIC_TEXT, ret->public_key, sizeof(ret->public_key));
}

bool hf_key_seal(const uint8_t key[HF_COROSYNC_KEY_BYTES], const char *public_key,
                 char ret[HF_KEY_BOX_TEXT])
{
    uint8_t to[crypto_box_PUBLICKEYBYTES], box[BOX_BYTES];
    return sodium_init() >= 0 && from_hex(public_key, to, sizeof(to)) &&
           crypto_box_seal(box, key, HF_COROSYNC_KEY_BYTES, to) == 0 &&
           sodium_bin2hex(ret, HF_KEY_BOX_TEXT, box, sizeof(box));
}

bool hf_key_open(const struct hf_key_pair *pair, const char *box,
                 uint8_t ret[HF_COROSYNC_KEY_BYTES])
{
    uint8_t bytes[BOX_BYTES];
    return from_hex(box, bytes, sizeof(bytes)) &&
           crypto_box_seal_open(ret, bytes, sizeof(bytes), pair->public_key, pair->secret) == 0;
}

uint64_t hf_key_fingerprint(const uint8_t *key, size_t length)
{
    uint8_t hash[crypto_hash_sha256_BYTES];
    (void)crypto_hash_sha256(hash, key, length);
    return hf_big_get(hash, 8) >> 1 | 1;
}
