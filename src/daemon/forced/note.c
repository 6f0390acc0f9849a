#include "daemon/forced/note.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <sodium.h>

#include "base/bytes.h"
#include "base/durable_file.h"
#include "base/mark.h"
#include "group/corosync_conf.h"

#define KEY_MAX 4096 /* corosync reads no more */
#define SUM crypto_auth_hmacsha256_BYTES

enum { AT_STAGE = 5, AT_MARK = 6, AT_SURVIVORS = 8, AT_TIME = 16, AT_PROOF = 24 };

static const uint8_t magic[AT_STAGE] = {'H', 'F', 'F', 'Q', 1};

void hf_forced_encode(const struct hf_forced_note *note, uint8_t ret[HF_FORCED_BYTES])
{
    memcpy(ret, magic, sizeof(magic));
    ret[AT_STAGE] = (uint8_t)note->stage;
    hf_little_put(ret + AT_MARK, 2, note->mark);
    hf_little_put(ret + AT_SURVIVORS, 8, note->survivors);
    hf_little_put(ret + AT_TIME, 8, note->wall_ms);
    memcpy(ret + AT_PROOF, note->proof, sizeof(note->proof));
}

bool hf_forced_decode(const uint8_t *bytes, size_t length, struct hf_forced_note *ret)
{
    if (length != HF_FORCED_BYTES || memcmp(bytes, magic, sizeof(magic)) != 0)
        return false;
    uint64_t mark = hf_little_get(bytes + AT_MARK, 2);
    if (bytes[AT_STAGE] >= HF_FORCE_STAGES || mark > HF_MARK_MAX || (bytes[AT_STAGE] && !mark))
        return false;
    *ret = (struct hf_forced_note){.stage = (enum hf_force_stage)bytes[AT_STAGE],
                                   .mark = (uint16_t)mark,
                                   .survivors = hf_little_get(bytes + AT_SURVIVORS, 8),
                                   .wall_ms = hf_little_get(bytes + AT_TIME, 8)};
    memcpy(ret->proof, bytes + AT_PROOF, sizeof(ret->proof));
    return true;
}

static ssize_t read_file(const char *path, uint8_t *bytes, size_t room)
{
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    ssize_t length = read(fd, bytes, room);
    length = length < 0 ? -errno : length;
    (void)close(fd);
    return length;
}

int hf_forced_read(const char *dir, struct hf_forced_note *ret)
{
    char path[PATH_MAX];
    uint8_t bytes[HF_FORCED_BYTES + 1];
    (void)snprintf(path, sizeof(path), "%s/" HF_FORCED_FILE, dir);
    *ret = (struct hf_forced_note){0};
    ssize_t length = read_file(path, bytes, sizeof(bytes));
    if (length < 0)
        return length == -ENOENT ? 0 : (int)length;
    return hf_forced_decode(bytes, (size_t)length, ret) ? 0 : -EBADMSG;
}

int hf_forced_write(const char *dir, const struct hf_forced_note *note)
{
    char path[PATH_MAX];
    uint8_t bytes[HF_FORCED_BYTES];
    (void)snprintf(path, sizeof(path), "%s/" HF_FORCED_FILE, dir);
    hf_forced_encode(note, bytes);
    return hf_durable_file_write(path, bytes, sizeof(bytes), 0600);
}

/* Part 0 is the proof, which everybody may see; the others are the new key. Two survivors that
 * begin at once have other times, and must have one key. */
static int sums(const struct hf_forced_note *note, const char *key_path, uint8_t first,
                uint8_t *ret, size_t size)
{
    uint8_t key[KEY_MAX], bytes[HF_FORCED_BYTES];
    crypto_auth_hmacsha256_state state;
    ssize_t length = sodium_init() < 0 ? -ENOSYS : read_file(key_path, key, sizeof(key));
    hf_forced_encode(note, bytes);
    for (size_t part = 0; length > 0 && part < size / SUM; part++) {
        bytes[AT_STAGE] = (uint8_t)(first + part);
        (void)crypto_auth_hmacsha256_init(&state, key, (size_t)length);
        (void)crypto_auth_hmacsha256_update(&state, bytes, first ? AT_TIME : AT_PROOF);
        (void)crypto_auth_hmacsha256_final(&state, ret + part * SUM);
    }
    explicit_bzero(key, sizeof(key));
    explicit_bzero(&state, sizeof(state));
    return length > 0 ? 0 : length ? (int)length : -ENOKEY;
}

int hf_forced_prove(struct hf_forced_note *note, const char *key_path)
{
    return sums(note, key_path, 0, note->proof, sizeof(note->proof));
}

bool hf_forced_is_proved(const struct hf_forced_note *note, const char *key_path)
{
    uint8_t proof[SUM];
    return sums(note, key_path, 0, proof, sizeof(proof)) == 0 &&
           sodium_memcmp(proof, note->proof, sizeof(proof)) == 0;
}

int hf_forced_change_key(const struct hf_forced_note *note, const char *key_path)
{
    uint8_t key[HF_COROSYNC_KEY_BYTES];
    int rc = hf_corosync_key_forget(key_path); /* a renewal would go back to the old one */
    if (rc == 0)
        rc = sums(note, key_path, 1, key, sizeof(key));
    if (rc == 0 && hf_forced_is_proved(note, key_path))
        rc = hf_durable_file_write(key_path, key, sizeof(key), 0400);
    explicit_bzero(key, sizeof(key));
    return rc;
}
