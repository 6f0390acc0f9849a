/* admit_layout.c - an unmounted disk is listed with its file system's debugger, which only reads.
 */
#include "cli/plan/admit_layout.h"

#include <stdio.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/match.h"
#include "base/theirs.h"
#include "cli/exits.h"
#include "config/config.h"

#define LIST_MS 5000U

static bool is_visible(const struct hf_engine_spec *engine, const char *name)
{
    char path[2 * HF_PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", engine->data, name);
    return hf_theirs_lstat(hf_config_engine_user(engine), path, &(struct stat){0}) == 0;
}

static bool disk_lacks_config(const struct hf_disk_spec *disk, const char *directory)
{
    char request[2 * HF_PATH_MAX];
    bool xfs = disk->type == HF_FS_XFS, has_data = false, has_config = false;
    struct hf_strbuf HF_STRBUF_CLEANUP listing;
    hf_strbuf_init(&listing);
    (void)snprintf(request, sizeof(request), xfs ? "ls %s/" : "ls -p \"%s/\"", directory);
    const struct hf_child_spec spec = {
        .argv = xfs ? HF_ARGV("xfs_db", "-r", "-c", request, disk->device)
                    : HF_ARGV("debugfs", "-c", "-R", request, disk->device),
        .environment = HF_CHILD_C_ENVIRONMENT,
        .in = HF_CHILD_NULL,
        .out = HF_CHILD_PIPE,
        .err = HF_CHILD_NULL};
    if (strpbrk(directory, xfs ? "\"\\ " : "\"") ||
        hf_child_run(&spec, hf_monotonic_ms() + LIST_MS, &listing) != 0 || !listing.length)
        return false;
    for (char *rest = listing.data, *word; (word = strsep(&rest, "/ \n")) != NULL;) {
        has_data |= strcmp(word, "PG_VERSION") == 0;
        has_config |= strcmp(word, "postgresql.conf") == 0;
    }
    return has_data && !has_config;
}

static bool lacks_config(const struct hf_instance_spec *instance)
{
    const struct hf_engine_spec *engine = &instance->engine;
    const struct hf_disk_spec *disk = NULL;
    for (unsigned d = 0; d < instance->disk_count; d++) {
        const char *mount = instance->disks[d].mount;
        if (hf_path_within(engine->data, mount) && (!disk || hf_path_within(mount, disk->mount)))
            disk = &instance->disks[d];
    }
    if (!disk || engine->type != HF_ENGINE_POSTGRESQL || instance->copies.follows ||
        strcasestr(engine->settings, "config_file"))
        return false;
    const char *user = hf_config_engine_user(engine);
    struct stat device, data;
    if (hf_theirs_stat(user, disk->device, &device) < 0)
        return false;
    if (hf_theirs_stat(user, engine->data, &data) == 0 && data.st_dev == device.st_rdev)
        return is_visible(engine, "PG_VERSION") && !is_visible(engine, "postgresql.conf");
    return disk_lacks_config(disk, engine->data + strlen(disk->mount));
}

int hf_admit_layout(const struct hf_admit_text *file, const struct hf_spec *before,
                    const struct hf_spec *after)
{
    for (unsigned i = 0; strcmp(file->verb, "adopt") != 0 && i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *instance = &after->instances[i];
        if (!instance->name[0] ||
            hf_spec_find_instance(before, instance->name) != HF_INSTANCE_NONE ||
            !lacks_config(instance))
            continue;
        (void)fprintf(stderr,
                      "holdfast %s: instance %s cannot start: %s has no postgresql.conf\n"
                      "  Debian keeps the configuration in /etc/postgresql, which does not move "
                      "with the disk.\n"
                      "  On the node that has the configuration, run: holdfast adopt %s FILE\n"
                      "nothing was changed.\n",
                      file->verb, instance->name, instance->engine.data, instance->name);
        return HF_EXIT_FILE;
    }
    return HF_EXIT_OK;
}
