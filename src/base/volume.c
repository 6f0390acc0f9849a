/* volume.c - parses the names of LVM logical volumes and NFS exports. */
#include "base/volume.h"

#include <string.h>

#include "base/match.h"

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

/* Copies an LVM name and returns the rest of text, or NULL. Device-mapper doubles the hyphens in a
 * name, and separates names with a single one. */
static const char *read_name(const char *text, bool doubled, char ret[HF_VOLUME_NAME_MAX])
{
    size_t length = 0;
    while (*text && strchr(ALPHANUMERIC "+_.-", *text)) {
        bool hyphen = doubled && *text == '-';
        if (hyphen && text[1] != '-')
            break;
        if (length + 1 == HF_VOLUME_NAME_MAX)
            return NULL;
        ret[length++] = *text;
        text += hyphen ? 2 : 1;
    }
    ret[length] = '\0';
    return length && ret[0] != '-' ? text : NULL;
}

static const char *read_pair(const char *text, char separator, struct hf_volume_name *ret)
{
    text = text ? read_name(text, separator == '-', ret->group) : NULL;
    return text && *text == separator ? read_name(text + 1, separator == '-', ret->volume) : NULL;
}

static const char *after(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

bool hf_volume_parse(const char *device, struct hf_volume_name *ret)
{
    static const char *const reserved[] = {"block", "disk", "md", "shm", NULL};
    const char *mapping = after(device, "/dev/mapper/");
    if (!mapping)
        mapping = after(device, "/dev/disk/by-id/dm-name-");
    const char *rest =
        mapping ? read_pair(mapping, '-', ret) : read_pair(after(device, "/dev/"), '/', ret);
    return rest && !*rest && !hf_word_in(strcmp, ret->group, reserved);
}

bool hf_volume_parse_mapping(const char *name, struct hf_volume_name *ret)
{
    return read_pair(name, '-', ret) != NULL;
}

bool hf_volume_same_group(const char *one, const char *other)
{
    struct hf_volume_name first;
    struct hf_volume_name second;
    return hf_volume_parse(one, &first) && hf_volume_parse(other, &second) &&
           strcmp(first.group, second.group) == 0;
}

const char *hf_volume_export_path(const char *device)
{
    if (device[0] == '[') {
        size_t length = strspn(device + 1, "0123456789abcdefABCDEF:.");
        return length && after(device + 1 + length, "]:/") ? device + length + 3 : NULL;
    }
    size_t length = strspn(device, ALPHANUMERIC "_.-");
    return length && device[0] != '-' && after(device + length, ":/") ? device + length + 1 : NULL;
}
