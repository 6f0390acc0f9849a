/*
 * luks.c - LUKS devices with a key file.
 *
 * Normal sequence: cryptsetup opens disk->encrypted as disk->device. Removing the mapping closes
 * it. Failure modes: a missing or wrong key, or a device without a LUKS header, is HF_DRV_FAILED.
 */
#include <sys/stat.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "driver/disk/disk.h"
#include "driver/disk/layers/layer.h"

static bool applies(const struct hf_driver_disk *disk)
{
    return disk->key_file[0] != '\0';
}

static const char *name_of(const struct hf_driver_disk *disk)
{
    return disk->device + strlen("/dev/mapper/");
}

static bool owns(const struct hf_driver_disk *disk, const struct hf_mapping *mapping)
{
    /* With authenticated encryption, cryptsetup adds a second mapping named NAME_dif. */
    return applies(disk) && strncmp(mapping->name, name_of(disk), strlen(name_of(disk))) == 0;
}

static bool is_open(const struct hf_driver_disk *disk, struct hf_mapping *ret)
{
    dev_t number = 0;
    return hf_disk_number(disk->device, &number) == 0 && hf_mapping_read(number, "CRYPT-", ret) &&
           owns(disk, ret);
}

static bool up(const struct hf_driver_request *request, const struct hf_driver_disk *disk,
               struct hf_driver_reply *reply)
{
    char output[HF_DRIVER_TEXT_MAX];
    struct hf_mapping mapping;
    (void)request;
    if (is_open(disk, &mapping) ||
        hf_layer_run(HF_ARGV("cryptsetup", "open", "--type", "luks", "--key-file", disk->key_file,
                             disk->encrypted, name_of(disk)),
                     NULL, HF_CHILD_FOREVER, output) == 0)
        return true;
    hf_reply_fail(reply, HF_DRV_FAILED, 0, "cannot unlock %s with %s: %s", disk->encrypted,
                  disk->key_file, output);
    return false;
}

static void down(const struct hf_driver_disk *disk, uint64_t until_ms)
{
    struct hf_mapping mapping;
    (void)until_ms;
    if (is_open(disk, &mapping))
        (void)hf_mapping_remove(&mapping);
}

static void examine(const struct hf_driver_disk *disk, bool thorough, struct hf_strbuf *out)
{
    char output[HF_DRIVER_TEXT_MAX];
    struct stat key;
    if (stat(disk->key_file, &key) < 0) {
        hf_strbuf_addf(out, "key file %s: %s\n", disk->key_file, strerror(errno));
        return;
    }
    if (!hf_layer_require("cryptsetup", "cryptsetup", out) || !thorough)
        return;
    if (!S_ISREG(key.st_mode) || key.st_uid != 0 || key.st_mode & (S_IRWXG | S_IRWXO))
        hf_strbuf_addf(out, "key file %s: must be a regular file of root with mode 600 or 400\n",
                       disk->key_file);
    else if (access(disk->encrypted, R_OK) == 0 &&
             hf_layer_run(HF_ARGV("cryptsetup", "open", "--type", "luks", "--test-passphrase",
                                  "--key-file", disk->key_file, disk->encrypted),
                          NULL, hf_monotonic_ms() + HF_LAYER_CHECK_MS, output) > 0)
        hf_strbuf_addf(out, "key file %s: cannot unlock the device: %s\n", disk->key_file, output);
}

const struct hf_layer hf_luks_layer = {
    .name = "luks", .applies = applies, .up = up, .down = down, .owns = owns, .examine = examine};
