/* pacemaker_disks.c - converts Filesystem, LVM and crypt resources to an instance's `disks`. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/volume.h"
#include "config/config.h"
#include "import/pacemaker_impl.h"

#define DEVICE_MAX 512U
#define UUID_LENGTH 36U

static const char *after(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

/* Converts the forms that mount(8) and the crypt agent accept to a path. */
static void device_path(const char *device, char ret[DEVICE_MAX])
{
    static const struct {
        const char *prefix, *directory;
    } forms[] = {{"UUID=", "uuid"},         {"-U", "uuid"},
                 {"LABEL=", "label"},       {"-L", "label"},
                 {"PARTUUID=", "partuuid"}, {"PARTLABEL=", "partlabel"}};
    bool uuid = strspn(device, "0123456789abcdef-") == UUID_LENGTH && !device[UUID_LENGTH];
    (void)snprintf(ret, DEVICE_MAX, "%s%.400s", uuid ? "/dev/disk/by-uuid/" : "", device);
    for (size_t k = 0; k < sizeof(forms) / sizeof(forms[0]); k++) {
        const char *name = after(device, forms[k].prefix);
        if (!name)
            continue;
        name += strspn(name, " \"");
        (void)snprintf(ret, DEVICE_MAX, "/dev/disk/by-%s/%.*s", forms[k].directory,
                       (int)strcspn(name, "\""), name);
    }
}

/* ---- Layers ---- */

static bool is_crypt(const struct hf_part *part)
{
    return hf_json_is(part->resource, "type", "crypt");
}

static bool is_lvm(const struct hf_part *part)
{
    return hf_json_is(part->resource, "type", "LVM") ||
           hf_json_is(part->resource, "type", "LVM-activate");
}

static const char *group_of(const struct hf_part *part)
{
    const char *name =
        hf_import_first_of(json_object_get(part->resource, "params"), "vgname", "volgrpname", "");
    const char *bare = after(name, "/dev/");
    return bare ? bare : name;
}

static const char *mapping_of(const char *device)
{
    const char *name = after(device, "/dev/mapper/");
    name = name ? name : after(device, "/dev/disk/by-id/dm-name-");
    return name ? name : device;
}

/* Whether starting the resource creates the device. */
static bool provides(const struct hf_part *layer, const char *device)
{
    struct hf_volume_name name;
    if (is_crypt(layer))
        return strcmp(mapping_of(hf_part_param(layer, "crypt_dev")), mapping_of(device)) == 0;
    return hf_volume_parse(device, &name) && strcmp(name.group, group_of(layer)) == 0;
}

static bool is_referenced(const struct hf_writing *writing, const struct hf_part *layer)
{
    bool found = false;
    HF_EACH_PART(part, writing, HF_PART_DISK)
    {
        found |= provides(layer, hf_part_param(part, "device"));
    }
    HF_EACH_PART(part, writing, HF_PART_VOLUME)
    {
        found |= provides(layer, hf_part_param(part, "encrypted_dev"));
    }
    return found;
}

bool hf_import_report_shared_group(struct hf_importing *importing, const struct hf_part *part)
{
    const char *mode = hf_part_param(part, "vg_access_mode");
    if (!is_lvm(part) || (strcasecmp(mode, "lvmlockd") != 0 && strcasecmp(mode, "clvmd") != 0))
        return false;
    hf_import_lost(importing, HF_PART_AT(part),
                   "Stop the group on all nodes, then convert it with `vgchange --locktype none` "
                   "(lvmlockd) or `vgchange -cn` (clvmd).",
                   "volume group %s uses %s, which lets all nodes write to its LUNs; Holdfast "
                   "reserves them for one node and runs no lock manager",
                   group_of(part), mode);
    return true;
}

/* ---- Entries ---- */

static void check_device(struct hf_writing *writing, const struct hf_part *part, const char *path)
{
    struct hf_volume_name name;
    if (after(path, "/dev/drbd") || (after(path, "/dev/md") && !hf_volume_parse(path, &name)))
        hf_import_lost(
            writing->importing, HF_PART_AT(part),
            "Copy the data to a shared LUN, or to a local directory with `storage: replicated`.",
            "%s is a DRBD or software RAID device, which Holdfast does not activate", path);
    else if (!after(path, "/dev/disk/by-id/") && !hf_volume_parse(path, &name) &&
             !hf_volume_export_path(path))
        hf_import_left(
            writing->importing, HF_PART_AT(part),
            "Use the device name that `holdfast disks` shows.",
            "%s may be missing or refer to a different disk on another node or after a reboot",
            path);
}

static void begin_entry(struct hf_writing *writing, const struct hf_part *part)
{
    char path[DEVICE_MAX];
    device_path(hf_part_param(part, is_crypt(part) ? "encrypted_dev" : "device"), path);
    hf_strbuf_add(writing->out, "      - {device: ");
    hf_import_value(writing->out, path);
    if (is_crypt(part)) {
        const char *key = hf_part_param(part, "key_file");
        hf_import_pair(writing->out, "key_file", key[0] == '/' ? key : "FILL-IN");
    }
    check_device(writing, part, path);
}

static void end_entry(struct hf_writing *writing, const struct hf_part *part)
{
    hf_strbuf_add(writing->out, "}  ");
    hf_import_comment(writing->out, "%s", hf_json_text(part->resource, "id"));
}

static const char *const disk_read[] = {"device", "directory", "fstype", "options", NULL};
static const char *const disk_own[] = {"run_fsck",      "fast_stop",    "force_clones",
                                       "force_unmount", "term_signals", "signal_delay",
                                       "statusfile_*",  "trace_*",      NULL};

/* Those of /etc/fstab are for mount(8), which Holdfast does not use. */
static void write_options(struct hf_writing *writing, const json_t *resource, const char *options)
{
    struct hf_strbuf HF_STRBUF_CLEANUP kept, HF_STRBUF_CLEANUP left;
    hf_strbuf_init(&kept);
    hf_strbuf_init(&left);
    for (const char *at = options; *at; at += *at == ',') {
        size_t length = strcspn(at, ",");
        struct hf_strbuf *into = hf_config_is_fstab_option(at, length) ? &left : &kept;
        hf_strbuf_add(into, into->length ? "," : "");
        hf_strbuf_add_bytes(into, at, length);
        at += length;
    }
    hf_import_pair(writing->out, "options", kept.data);
    if (left.length)
        hf_import_left(writing->importing, hf_json_text(resource, "id"),
                       hf_json_int(resource, "line"),
                       "No action needed: Holdfast mounts the disk itself.",
                       "omitted mount options: %s", left.data);
}

/* The options are omitted because they can contain a password. */
static void write_smb(struct hf_writing *writing, const struct hf_part *part)
{
    hf_strbuf_add(writing->out, "      - {device: FILL-IN");
    hf_import_pair(writing->out, "mount", hf_part_param(part, "directory"));
    end_entry(writing, part);
    hf_import_lost(
        writing->importing, HF_PART_AT(part),
        "Copy the data to a shared disk or an NFS 4 export, and replace FILL-IN with its name.",
        "%s is an SMB share, which Holdfast does not support", hf_part_param(part, "device"));
}

static const char *type_of(struct hf_writing *writing, const struct hf_part *part)
{
    const char *type = hf_part_param(part, "fstype");
    const char *device = hf_part_param(part, "device");
    if (after(type, "nfs") || (!type[0] && hf_volume_export_path(device))) {
        hf_import_left(
            writing->importing, HF_PART_AT(part),
            "Export it with `sync` over NFS 4, and configure a power fence agent or the watchdog.",
            "%s is an NFS export, which reservations cannot fence", device);
        return "nfs";
    }
    if (strcmp(type, "ext4") == 0 || strcmp(type, "xfs") == 0)
        return type;
    hf_import_lost(writing->importing, HF_PART_AT(part), "Move the data to ext4 or xfs.",
                   "file system type %s is not supported", type[0] ? type : "(not set)");
    return "ext4";
}

/* Unsafe NFS options are kept, so that the configuration check reports each with its reason. */
static void write_filesystem(struct hf_writing *writing, const struct hf_part *part)
{
    const char *type = hf_part_param(part, "fstype");
    const char *device = hf_part_param(part, "device");
    const struct hf_part *source = part;
    if (after(type, "smb") || after(type, "cifs") || after(device, "//")) {
        write_smb(writing, part);
        return;
    }
    HF_EACH_PART(layer, writing, HF_PART_VOLUME)
    {
        if (is_crypt(layer) && provides(layer, device))
            source = layer;
    }
    begin_entry(writing, source);
    hf_import_pair(writing->out, "mount", hf_part_param(part, "directory"));
    hf_import_pair(writing->out, "type", type_of(writing, part));
    write_options(writing, part->resource, hf_part_param(part, "options"));
    end_entry(writing, part);
    hf_import_tell_params(writing->importing, part->resource, disk_read, disk_own);
}

static void check_layer(struct hf_writing *writing, const struct hf_part *part, bool used)
{
    static const char *const read[] = {"vgname",         "volgrpname",    "lvname",
                                       "vg_access_mode", "encrypted_dev", "crypt_dev",
                                       "crypt_type",     "key_file",      NULL};
    static const char *const own[] = {"activation_mode", "exclusive",          "tag", "force_stop",
                                      "trace_*",         "partial_activation", NULL};
    const char *format = hf_part_param(part, "crypt_type");
    if (!is_crypt(part) && !is_lvm(part)) {
        hf_import_lost(writing->importing, HF_PART_AT(part),
                       "Copy the data to a layout in docs/how-to/storage-layouts.md.",
                       "Holdfast cannot activate storage of type %s",
                       hf_json_text(part->resource, "type"));
        return;
    }
    if (!used)
        hf_import_lost(
            writing->importing, HF_PART_AT(part),
            "In `disks`, name a logical volume as /dev/VG/LV, and a LUKS volume by its encrypted "
            "device and key_file. A UUID or label cannot identify an inactive volume.",
            "no Filesystem resource names a device of %s, so it would not be activated",
            is_lvm(part) ? group_of(part) : hf_part_param(part, "crypt_dev"));
    if (format[0] && strncasecmp(format, "luks", 4) != 0)
        hf_import_lost(writing->importing, HF_PART_AT(part), "Copy the data to a LUKS volume.",
                       "encryption type %s is not supported", format);
    if (strcasecmp(hf_part_param(part, "partial_activation"), "true") == 0)
        hf_import_lost(writing->importing, HF_PART_AT(part),
                       "To survive the loss of an array, add a replica on another array.",
                       "Holdfast does not activate %s while a physical volume is missing",
                       group_of(part));
    hf_import_tell_params(writing->importing, part->resource, read, own);
}

void hf_import_write_disks(struct hf_writing *writing)
{
    unsigned count = 0;
    bool has_group = false;
    HF_EACH_PART(part, writing, HF_PART_DISK)
    {
        hf_strbuf_add(writing->out, count++ ? "" : "    disks:\n");
        write_filesystem(writing, part);
    }
    HF_EACH_PART(part, writing, HF_PART_VOLUME)
    {
        has_group |= is_lvm(part);
    }
    HF_EACH_PART(part, writing, HF_PART_VOLUME)
    {
        struct hf_volume_name name;
        bool referenced = is_referenced(writing, part);
        /* The CIB does not list physical volumes. An encrypted LUN that nothing mounts is one. */
        bool physical = count && has_group && is_crypt(part) && !referenced &&
                        !hf_volume_parse(hf_part_param(part, "encrypted_dev"), &name);
        if (physical) {
            begin_entry(writing, part);
            end_entry(writing, part);
        }
        check_layer(writing, part, referenced || physical);
    }
}
