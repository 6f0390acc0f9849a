/*
 * filesystem_options.c - the file system is asked through the calls by which newer programs mount
 * (fsopen, fsconfig; Linux 5.2): each option by itself, and no disk is named. ext4 looks at them
 * there from 5.17 on, and takes all before.
 */
#include "driver/disk/filesystem_options.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/compat.h"
#include "driver/driver.h"

/* What mount(2) takes as flags; everything else is for the file system. */
static const struct option {
    const char *name;
    unsigned long set;
    unsigned long clear;
} options[] = {
    {"ro", MS_RDONLY, 0},
    {"rw", 0, MS_RDONLY},
    {"sync", MS_SYNCHRONOUS, 0},
    {"async", 0, MS_SYNCHRONOUS},
    {"dirsync", MS_DIRSYNC, 0},
    {"suid", 0, MS_NOSUID},
    {"nosuid", MS_NOSUID, 0},
    {"dev", 0, MS_NODEV},
    {"nodev", MS_NODEV, 0},
    {"exec", 0, MS_NOEXEC},
    {"noexec", MS_NOEXEC, 0},
    {"atime", 0, MS_NOATIME | MS_RELATIME | MS_STRICTATIME},
    {"noatime", MS_NOATIME, MS_RELATIME | MS_STRICTATIME},
    {"relatime", MS_RELATIME, MS_NOATIME | MS_STRICTATIME},
    {"strictatime", MS_STRICTATIME, MS_NOATIME | MS_RELATIME},
    {"nodiratime", MS_NODIRATIME, 0},
    {"lazytime", MS_LAZYTIME, 0},
    {"defaults", 0, 0},
};

#define FLAGS_DEFAULT (MS_NOATIME | MS_NODEV | MS_NOSUID)

static bool apply_option(const char *name, size_t length, unsigned long *flags)
{
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        if (strlen(options[i].name) == length && memcmp(options[i].name, name, length) == 0) {
            *flags = (*flags & ~options[i].clear) | options[i].set;
            return true;
        }
    }
    return false;
}

void hf_mount_options(const char *text, unsigned long *flags, char *data, size_t size)
{
    size_t used = 0;
    *flags = FLAGS_DEFAULT;
    data[0] = '\0';
    while (*text) {
        size_t length = strcspn(text, ",");
        if (length > 0 && !apply_option(text, length, flags) && used + length + 2 <= size)
            used += (size_t)snprintf(data + used, size - used, "%s%.*s", used ? "," : "",
                                     (int)length, text);
        text += length;
        text += *text == ',';
    }
}

/* ---- Trying ---- */

/* "e ext4: Unknown parameter 'noatme'", a line a call. */
static void read_why(int context, const char *option, char *why, size_t size)
{
    char text[256];
    ssize_t n = read(context, text, sizeof(text) - 1);
    text[n > 0 ? n : 0] = '\0';
    text[strcspn(text, "\n")] = '\0';
    if (strncmp(text, "e ", 2) == 0)
        (void)snprintf(why, size, "%s", text + 2);
    else
        (void)snprintf(why, size, "invalid mount option %s", option);
}

static bool takes(int context, char *option, char *why, size_t size)
{
    char *value = strchr(option, '=');
    if (value)
        *value++ = '\0';
    int r = value ? hf_fsconfig(context, HF_FSCONFIG_SET_STRING, option, value, 0)
                  : hf_fsconfig(context, HF_FSCONFIG_SET_FLAG, option, NULL, 0);
    if (r == 0 || errno != EINVAL)
        return true;
    read_why(context, option, why, size);
    return false;
}

int hf_mount_options_try(const char *type, const char *text, char *why, size_t size)
{
    char data[HF_DRIVER_OPTIONS_MAX + 1];
    char *rest = data, *option;
    unsigned long flags;
    bool good = true;
    hf_mount_options(text, &flags, data, sizeof(data));
    int context = hf_fsopen(type, HF_FSOPEN_CLOEXEC);
    if (context < 0)
        return -errno;
    while (good && (option = strsep(&rest, ",")) != NULL)
        good = !option[0] || takes(context, option, why, size);
    (void)close(context);
    return good ? 0 : 1;
}
