/* checksum.c - the size and SHA-256 checksum of backup files, as JSON. */
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>

#include "driver/ship/progress.h"
#include "driver/ship/ship.h"

#define DIGEST_BYTES 32u
#define OPEN_DIRECTORIES 16

struct hf_ship_hash *hf_ship_hash_new(void)
{
    gnutls_hash_hd_t hash;
    return gnutls_hash_init(&hash, GNUTLS_DIG_SHA256) < 0 ? NULL : (struct hf_ship_hash *)hash;
}

void hf_ship_hash_add(struct hf_ship_hash *hash, const void *data, size_t size)
{
    if (hash)
        (void)gnutls_hash((gnutls_hash_hd_t)hash, data, size);
}

static struct hf_ship_digest in_hex(const uint8_t bytes[DIGEST_BYTES])
{
    struct hf_ship_digest digest = {""};
    for (size_t b = 0; b < DIGEST_BYTES; b++) {
        digest.hex[2 * b] = "0123456789abcdef"[bytes[b] >> 4];
        digest.hex[2 * b + 1] = "0123456789abcdef"[bytes[b] & 15];
    }
    return digest;
}

struct hf_ship_digest hf_ship_hash_end(struct hf_ship_hash *hash)
{
    uint8_t bytes[DIGEST_BYTES];
    if (!hash)
        return (struct hf_ship_digest){""};
    gnutls_hash_deinit((gnutls_hash_hd_t)hash, bytes);
    return in_hex(bytes);
}

struct hf_ship_digest hf_ship_hmac(const char *key, const char *line, const void *data, size_t size)
{
    uint8_t bytes[DIGEST_BYTES];
    gnutls_hmac_hd_t hmac;
    if (gnutls_hmac_init(&hmac, GNUTLS_MAC_SHA256, key, strlen(key)) < 0)
        return (struct hf_ship_digest){""};
    bool failed = gnutls_hmac(hmac, line, strlen(line)) < 0 || gnutls_hmac(hmac, "\n", 1) < 0 ||
                  (size && gnutls_hmac(hmac, data, size) < 0);
    gnutls_hmac_deinit(hmac, bytes);
    if (failed)
        return (struct hf_ship_digest){""};
    return in_hex(bytes);
}

struct hf_ship_digest hf_ship_digest_of(const void *data, size_t size)
{
    struct hf_ship_hash *hash = hf_ship_hash_new();
    hf_ship_hash_add(hash, data, size);
    return hf_ship_hash_end(hash);
}

static json_t *checksum_of(int fd)
{
    static char block[1u << 18];
    struct hf_ship_hash *hash = hf_ship_hash_new();
    json_int_t bytes = 0;
    ssize_t n = -1;
    for (; hash && (n = read(fd, block, sizeof(block))) > 0; bytes += n) {
        hf_ship_hash_add(hash, block, (size_t)n);
        hf_ship_note_work((uint64_t)n);
        (void)posix_fadvise(fd, bytes, n, POSIX_FADV_DONTNEED); /* spare the database's cache */
    }
    struct hf_ship_digest digest = hf_ship_hash_end(hash);
    return n < 0 ? NULL : json_pack("{s:I, s:s}", "bytes", bytes, "sha256", digest.hex);
}

json_t *hf_ship_checksum(const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return NULL;
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED); /* read the storage, not the cache */
    json_t *checksum = checksum_of(fd);
    (void)close(fd);
    return checksum;
}

static struct {
    json_t *checksums;
    size_t prefix;
} walk;

static int add_file(const char *path, const struct stat *found, int kind, struct FTW *where)
{
    (void)found, (void)where;
    if (kind == FTW_D || kind == FTW_SL)
        return 0;
    return json_object_set_new(walk.checksums, path + walk.prefix, hf_ship_checksum(path));
}

json_t *hf_ship_checksums(const char *directory)
{
    json_auto_t *checksums = json_object();
    walk.checksums = checksums;
    walk.prefix = strlen(directory) + 1;
    return nftw(directory, add_file, OPEN_DIRECTORIES, FTW_PHYS) == 0 ? json_incref(checksums)
                                                                      : NULL;
}

int hf_ship_record_checksum(const char *from, const char *directory, const char *name,
                            uint64_t closed_ms, struct hf_error *error)
{
    struct hf_ship_path checksums = hf_ship_path("%s/" HF_SHIP_CHECKSUMS, directory);
    if (access(checksums.text, F_OK) < 0 && errno == ENOENT)
        return 0;
    json_auto_t *checksum = hf_ship_checksum(from);
    if (closed_ms)
        hf_ship_set_number(checksum, "closed_ms", closed_ms);
    if (checksum)
        return hf_ship_write(checksum, checksums.text, name, true, error);
    hf_error_set(error, "%s: %s", from, strerror(errno));
    return -EIO;
}
