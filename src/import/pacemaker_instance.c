/* An instance: its engine, disks and address out of resources, where it may run out of constraints.
 */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "config/config.h"
#include "import/pacemaker_impl.h"

#define DAY_S 86400
#define PRIORITY_MAX 1000

static const json_t *params_of(const struct hf_part *part)
{
    return json_object_get(part->resource, "params");
}

static json_int_t line_of(const json_t *object)
{
    return json_integer_value(json_object_get(object, "line"));
}

#define EACH_PART(part, writing, wanted)                                                           \
    for (const struct hf_part *part = (writing)->importing->parts,                                 \
                              *end_ = part + (writing)->importing->part_count;                     \
         part < end_; part++)                                                                      \
        if (part->set == (writing)->found->set && part->role == (wanted))

long hf_import_seconds(const char *text)
{
    char *unit = NULL;
    long number = strtol(text, &unit, 10);
    unit += strspn(unit, " ");
    long found = number;
    if (strncmp(unit, "ms", 2) == 0)
        found = number / 1000;
    else if (*unit == 'm')
        found = number < DAY_S ? number * 60 : DAY_S;
    else if (*unit == 'h')
        found = number < DAY_S ? number * 3600 : DAY_S;
    return found < 1 || found > DAY_S ? 0 : found;
}

/* ---- Engine ---- */

static void add_pair(struct hf_writing *writing, const char *key, const char *value)
{
    if (!value[0])
        return;
    hf_strbuf_addf(writing->out, ", %s: ", key);
    hf_import_value(writing->out, value);
}

static bool is_secret(const char *name)
{
    return strstr(name, "pass") || strstr(name, "secret") || strstr(name, "token") ||
           strstr(name, "key");
}

static void write_agent(struct hf_writing *writing, const json_t *resource)
{
    const char *name = NULL;
    json_t *value = NULL;
    unsigned count = 0;
    char agent[256];
    (void)snprintf(agent, sizeof(agent), "%.100s/%.100s", hf_json_text(resource, "provider"),
                   hf_json_text(resource, "type"));
    hf_strbuf_add(writing->out, "{type: ocf");
    add_pair(writing, "agent", agent);
    json_object_foreach(json_object_get(resource, "params"), name, value)
    {
        hf_import_took(writing->importing, resource, name);
        if (is_secret(name)) {
            hf_import_lost(writing->importing, hf_json_text(resource, "id"), line_of(resource),
                           "Configure the resource agent to read the secret from a file.",
                           "parameter %s looks like a secret and was not imported", name);
            continue;
        }
        hf_strbuf_add(writing->out, count++ ? ", " : ", settings: {");
        hf_import_value(writing->out, name);
        hf_strbuf_add(writing->out, ": ");
        hf_import_value(writing->out, json_string_value(value));
    }
    hf_strbuf_add(writing->out, count ? "}}" : "}");
}

static void tell_packaged(struct hf_writing *writing, const json_t *resource, const char *unit)
{
    const struct hf_engine *engine = hf_import_packaged(resource);
    char action[256];
    if (!engine)
        return;
    (void)snprintf(
        action, sizeof(action),
        "Use `engine: {type: %s, data: ...}` with the data directory instead, and disable the "
        "unit. Holdfast then checks the database itself and waits for crash recovery.",
        engine->word);
    hf_import_left(writing->importing, hf_json_text(resource, "id"), line_of(resource), action,
                   "%s runs %s, which has its own engine type; with type service, Holdfast checks "
                   "only the systemd unit state",
                   unit, engine->name);
}

static void write_engine(struct hf_writing *writing)
{
    const struct hf_part *part = &writing->importing->parts[writing->found->engine];
    const json_t *resource = part->resource;
    char unit[256];
    hf_strbuf_add(writing->out, "    engine: ");
    if (part->role == HF_PART_REPLACED) {
        hf_import_replaced(writing->importing, part, writing->out);
    } else if (part->role == HF_PART_POSTGRESQL) {
        hf_import_postgresql(writing->importing, resource, writing->out);
    } else if (part->role == HF_PART_MARIADB || part->role == HF_PART_OCF) {
        if (part->role == HF_PART_OCF ||
            !hf_import_mariadb(writing->importing, resource, writing->out))
            write_agent(writing, resource);
    } else {
        const char *type = hf_json_text(resource, "type");
        (void)snprintf(unit, sizeof(unit), "%.200s%s", type, strchr(type, '.') ? "" : ".service");
        hf_strbuf_add(writing->out, "{type: service");
        add_pair(writing, "unit", unit);
        tell_packaged(writing, resource, unit);
        hf_strbuf_add(writing->out, "}");
    }
    hf_strbuf_add(writing->out, "  ");
    hf_import_comment(writing->out, "%s", hf_json_text(resource, "id"));
    const char *mode = hf_json_text(params_of(part), "rep_mode");
    if (mode[0] && strcmp(mode, "none") != 0 && !hf_import_is_replicated(part))
        hf_import_lost(writing->importing, hf_json_text(resource, "id"), line_of(resource),
                       "Put the data on a shared disk. Point replicas outside the cluster to the "
                       "instance's virtual IP address.",
                       "this resource replicates between nodes, but an instance is one server on a "
                       "shared disk");
}

/* ---- Disks and address ---- */

static void write_device(struct hf_writing *writing, const char *device)
{
    static const struct {
        const char *from, *to;
    } kinds[] = {{"UUID=", "/dev/disk/by-uuid/"},
                 {"-U", "/dev/disk/by-uuid/"},
                 {"LABEL=", "/dev/disk/by-label/"},
                 {"-L", "/dev/disk/by-label/"}};
    char path[300];
    (void)snprintf(path, sizeof(path), "%.256s", device);
    for (size_t k = 0; k < sizeof(kinds) / sizeof(kinds[0]); k++) {
        size_t length = strlen(kinds[k].from);
        if (strncmp(device, kinds[k].from, length) != 0)
            continue;
        device += length + strspn(device + length, " ");
        (void)snprintf(path, sizeof(path), "%s%.200s", kinds[k].to, device);
        break;
    }
    hf_import_value(writing->out, path);
}

/* /dev/GROUP/VOLUME, of a group that no resource activates: that one is told itself. */
static bool is_silent_volume(const struct hf_writing *writing, const char *device)
{
    static const char *const others[] = {"/dev/disk/", "/dev/mapper/", "/dev/md/", "/dev/drbd/"};
    bool is = strncmp(device, "/dev/", 5) == 0 && strchr(device + 5, '/');
    for (size_t k = 0; k < sizeof(others) / sizeof(others[0]); k++)
        is &= strncmp(device, others[k], strlen(others[k])) != 0;
    EACH_PART(part, writing, HF_PART_VOLUME)
    {
        is = false;
    }
    return is;
}

static void judge_disk(struct hf_writing *writing, const struct hf_part *part, const char *device,
                       const char *type)
{
    const char *id = hf_json_text(part->resource, "id");
    json_int_t line = line_of(part->resource);
    if (strcmp(type, "ext4") != 0 && strcmp(type, "xfs") != 0)
        hf_import_lost(writing->importing, id, line, "Move the data to ext4 or xfs.",
                       "file system type %s is not supported", type[0] ? type : "(not set)");
    if (is_silent_volume(writing, device))
        hf_import_lost(writing->importing, id, line,
                       "Copy the data to a disk without LVM or partitions, and use the device name "
                       "that `holdfast disks` shows.",
                       "%s is a logical volume, but fencing with reservations requires whole disks",
                       device);
    else if (strncmp(device, "/dev/disk/by-id/", 16) != 0)
        hf_import_left(
            writing->importing, id, line,
            "Use the device name that `holdfast disks` shows. If the device is a partition or "
            "logical volume, copy its data to a whole disk.",
            "%s may refer to a different disk after a reboot, or may not be a whole disk", device);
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
    add_pair(writing, "options", kept.data);
    if (left.length)
        hf_import_left(writing->importing, hf_json_text(resource, "id"), line_of(resource),
                       "No action needed: Holdfast mounts the disk itself.",
                       "omitted mount options: %s", left.data);
}

/* Of NFS or SMB: "server:/path", "//server/share". */
static bool is_share(const char *device, const char *type)
{
    return strncmp(type, "nfs", 3) == 0 || strncmp(type, "smb", 3) == 0 ||
           strcmp(type, "cifs") == 0 || strncmp(device, "//", 2) == 0 ||
           (device[0] != '/' && strstr(device, ":/"));
}

/* Its options are of no use to a disk, and have the password. */
static void write_share(struct hf_writing *writing, const struct hf_part *part)
{
    hf_strbuf_add(writing->out, "      - {device: FILL-IN");
    add_pair(writing, "mount", hf_json_text(params_of(part), "directory"));
    hf_strbuf_add(writing->out, "}  ");
    hf_import_comment(writing->out, "%s", hf_json_text(part->resource, "id"));
    hf_import_lost(writing->importing, hf_json_text(part->resource, "id"), line_of(part->resource),
                   "Copy the data to a shared disk with ext4 or xfs, and replace FILL-IN with its "
                   "name from `holdfast disks`.",
                   "%s is a network share (NFS, SMB), which reservations cannot fence; the share "
                   "and its options were not imported",
                   hf_json_text(params_of(part), "device"));
}

static void write_disks(struct hf_writing *writing)
{
    unsigned count = 0;
    EACH_PART(part, writing, HF_PART_DISK)
    {
        const json_t *params = params_of(part);
        const char *type = hf_json_text(params, "fstype"), *device = hf_json_text(params, "device");
        if (count++ == 0)
            hf_strbuf_add(writing->out, "    disks:\n");
        if (is_share(device, type)) {
            write_share(writing, part);
            continue;
        }
        hf_strbuf_add(writing->out, "      - {device: ");
        write_device(writing, device);
        add_pair(writing, "mount", hf_json_text(params, "directory"));
        add_pair(writing, "type", strcmp(type, "xfs") == 0 ? "xfs" : "ext4");
        write_options(writing, part->resource, hf_json_text(params, "options"));
        hf_strbuf_add(writing->out, "}  ");
        hf_import_comment(writing->out, "%s", hf_json_text(part->resource, "id"));
        judge_disk(writing, part, device, type);
        hf_import_tell_params(writing->importing, part->resource, disk_read, disk_own);
    }
    EACH_PART(part, writing, HF_PART_VOLUME)
    {
        hf_import_lost(
            writing->importing, hf_json_text(part->resource, "id"), line_of(part->resource),
            "Copy the data to a disk without LVM or partitions. Fencing with reservations requires "
            "whole disks.",
            "volume group %s was not imported, because Holdfast does not activate LVM volumes",
            hf_import_first_of(params_of(part), "vgname", "volgrpname", "?"));
    }
}

static const char *const address_read[] = {"ip", "ipv6addr", "cidr_netmask", NULL};

static void write_address(struct hf_writing *writing)
{
    unsigned count = 0;
    EACH_PART(part, writing, HF_PART_ADDRESS)
    {
        const char *address = hf_import_first_of(params_of(part), "ip", "ipv6addr", "");
        if (count++ > 0) {
            hf_import_lost(
                writing->importing, hf_json_text(part->resource, "id"), line_of(part->resource),
                "Point the clients of this address to the instance's virtual IP address, or assign "
                "this address to a separate instance.",
                "%s is a second address, but an instance has only one virtual IP address", address);
            continue;
        }
        hf_strbuf_add(writing->out, "    address: ");
        hf_import_value(writing->out, address);
        hf_strbuf_add(writing->out, "  ");
        hf_import_comment(writing->out, "%s", hf_json_text(part->resource, "id"));
        hf_import_tell_params(writing->importing, part->resource, address_read, NULL);
    }
}

/* ---- What it needs ---- */

/* Of its engine: that of disks and addresses is nothing, and nobody states it. */
static void write_demand(struct hf_writing *writing)
{
    const json_t *resource = writing->importing->parts[writing->found->engine].resource;
    struct hf_strbuf HF_STRBUF_CLEANUP amounts;
    hf_strbuf_init(&amounts);
    hf_import_amounts(writing->importing, hf_json_text(resource, "id"), resource, &amounts);
    if (amounts.length)
        hf_strbuf_addf(writing->out, "    demand: {%s}\n", amounts.data);
}

/* ---- Times and failures ---- */

/* Its own, else its group's, else that of all. */
static const char *meta_of(const struct hf_writing *writing, const json_t *resource,
                           const char *name)
{
    const char *of_all = hf_json_text(json_object_get(writing->importing->cib, "defaults"), name);
    return hf_import_first_of(
        json_object_get(resource, "meta"), name, "",
        hf_import_first_of(json_object_get(resource, "unit_meta"), name, "", of_all));
}

/* A database writes what it has in memory when it stops. */
static void judge_stop(struct hf_writing *writing, long stop_s)
{
    const struct hf_part *part = &writing->importing->parts[writing->found->engine];
    struct hf_instance_spec usual;
    hf_instance_spec_init(&usual);
    long usual_s = usual.stop_timeout_ms / 1000;
    bool database = part->role <= HF_PART_MARIADB || hf_import_packaged(part->resource);
    if (database && stop_s && stop_s < usual_s)
        hf_import_left(
            writing->importing, hf_json_text(part->resource, "id"), line_of(part->resource),
            "Remove or increase stop_timeout. A server that exceeds it is killed and needs crash "
            "recovery at its next start.",
            "stop_timeout is %lds, as in Pacemaker; Holdfast's default is %lds", stop_s, usual_s);
}

static void write_times(struct hf_writing *writing)
{
    const json_t *resource = writing->importing->parts[writing->found->engine].resource;
    const json_t *ops = json_object_get(resource, "ops");
    const char *timeout =
        hf_json_text(json_object_get(writing->importing->cib, "op_defaults"), "timeout");
    long start_s = hf_import_seconds(hf_import_first_of(ops, "start", "", timeout));
    long stop_s = hf_import_stop_seconds(
        resource, hf_import_seconds(hf_import_first_of(ops, "stop", "", timeout)));
    const char *threshold = meta_of(writing, resource, "migration-threshold");
    long failures = threshold[0] ? hf_import_score(threshold) : 0;
    if (start_s)
        hf_strbuf_addf(writing->out, "    start_timeout: %lds\n", start_s);
    if (stop_s)
        hf_strbuf_addf(writing->out, "    stop_timeout: %lds\n", stop_s);
    judge_stop(writing, stop_s);
    if (failures >= 1) {
        if (failures - 1 > HF_RESTARTS_KEPT)
            hf_strbuf_add(writing->out, "    failure: {restarts: unlimited}  ");
        else
            hf_strbuf_addf(writing->out, "    failure: {restarts: %ld}  ", failures - 1);
        hf_import_comment(writing->out, "migration-threshold %s", threshold);
    }
    const char *role = meta_of(writing, resource, "target-role");
    if (strcasecmp(role, "Stopped") == 0)
        hf_strbuf_add(writing->out, "    online: false  # target-role was Stopped\n");
    const char *priority = meta_of(writing, resource, "priority");
    long value = priority[0] ? hf_import_score(priority) : 0;
    if (value)
        hf_strbuf_addf(writing->out, "    priority: %ld\n",
                       value > PRIORITY_MAX    ? PRIORITY_MAX
                       : value < -PRIORITY_MAX ? -PRIORITY_MAX
                                               : value);
}

void hf_import_write_instance(struct hf_importing *importing, const struct hf_found *found)
{
    struct hf_writing writing = {importing, found, &importing->out->text};
    const json_t *resource = importing->parts[found->engine].resource;
    hf_strbuf_addf(writing.out, "  %s:  ", found->name);
    hf_import_comment(writing.out, "%s, line %lld of the CIB",
                      hf_json_text(resource, found->leads ? "unit" : "id"),
                      (long long)hf_json_int(resource, found->leads ? "unit_line" : "line"));
    write_engine(&writing);
    if (found->leads) {
        write_disks(&writing);
        write_address(&writing);
    }
    hf_import_write_owners(&writing);
    hf_import_write_company(&writing);
    write_demand(&writing);
    hf_import_health(resource, writing.out);
    write_times(&writing);
    if (hf_import_is_replicated(&importing->parts[found->engine]))
        hf_import_write_copy(&writing);
}
