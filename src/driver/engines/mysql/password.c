/*
 * password.c - the stored form of a password for caching_sha2_password.
 *
 * The algorithm is SHA-crypt with SHA-256 and 5,000 rounds. crypt(3) cannot compute it, because it
 * truncates MySQL's salt of 20 bytes to 16.
 */
#include <string.h>

#include <gnutls/crypto.h>

#include "driver/engines/mysql/mysql.h"

enum { DIGEST = 32, SALT = 20, ROUNDS = 5000 };

static const char alphabet[] = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

/* Adds `length` bytes of a digest that is repeated as often as necessary. */
static void add_repeated(gnutls_hash_hd_t hash, const uint8_t *digest, size_t length)
{
    for (size_t done = 0; done < length; done += DIGEST)
        (void)gnutls_hash(hash, digest, length - done < DIGEST ? length - done : DIGEST);
}

static void hash_times(gnutls_hash_hd_t hash, const char *text, size_t times, uint8_t *ret)
{
    for (; times; times--)
        (void)gnutls_hash(hash, text, strlen(text));
    gnutls_hash_output(hash, ret);
}

static void first_digest(gnutls_hash_hd_t hash, const char *password, const char *salt,
                         uint8_t *ret)
{
    size_t length = strlen(password);
    (void)gnutls_hash(hash, password, length);
    (void)gnutls_hash(hash, salt, SALT);
    hash_times(hash, password, 1, ret);
    (void)gnutls_hash(hash, password, length);
    (void)gnutls_hash(hash, salt, SALT);
    add_repeated(hash, ret, length);
    for (size_t bits = length; bits; bits >>= 1U)
        (void)(bits & 1U ? gnutls_hash(hash, ret, DIGEST) : gnutls_hash(hash, password, length));
    gnutls_hash_output(hash, ret);
}

/* Each group of three bytes has one from every third of the digest. */
static void encode(const uint8_t *digest, struct hf_strbuf *out)
{
    for (unsigned group = 0; group <= 10; group++) {
        uint32_t bits = (uint32_t)digest[31] << 8U | digest[30];
        if (group < 10)
            bits = (uint32_t)digest[group * 21 % 30] << 16U |
                   (uint32_t)digest[(group * 21 + 10) % 30] << 8U | digest[(group * 21 + 20) % 30];
        for (unsigned n = group < 10 ? 4 : 3; n; n--, bits >>= 6U)
            hf_strbuf_add_bytes(out, &alphabet[bits & 63U], 1);
    }
}

void hf_mysql_hash_salted(const char *password, const char *salt, struct hf_strbuf *out)
{
    uint8_t digest[DIGEST];
    uint8_t of_password[DIGEST];
    uint8_t of_salt[DIGEST];
    size_t length = strlen(password);
    gnutls_hash_hd_t hash = NULL;
    if (!length || gnutls_hash_init(&hash, GNUTLS_DIG_SHA256) < 0)
        return;
    first_digest(hash, password, salt, digest);
    hash_times(hash, password, length, of_password);
    hash_times(hash, salt, 16U + digest[0], of_salt);
    for (unsigned round = 0; round < ROUNDS; round++) {
        add_repeated(hash, round & 1U ? of_password : digest, round & 1U ? length : DIGEST);
        add_repeated(hash, of_salt, round % 3 ? SALT : 0);
        add_repeated(hash, of_password, round % 7 ? length : 0);
        add_repeated(hash, round & 1U ? digest : of_password, round & 1U ? DIGEST : length);
        gnutls_hash_output(hash, digest);
    }
    gnutls_hash_deinit(hash, NULL);
    explicit_bzero(of_password, sizeof(of_password));
    hf_strbuf_addf(out, "$A$005$%s", salt);
    encode(digest, out);
}

void hf_mysql_hash_password(const char *password, struct hf_strbuf *out)
{
    char salt[SALT + 1] = "";
    if (gnutls_rnd(GNUTLS_RND_NONCE, salt, SALT) < 0)
        return;
    for (unsigned n = 0; n < SALT; n++)
        salt[n] = alphabet[(uint8_t)salt[n] & 63U];
    hf_mysql_hash_salted(password, salt, out);
}
