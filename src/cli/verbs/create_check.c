#include "cli/verbs/create_check.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "cli/exits.h"
#include "cli/setup/disks.h"
#include "cli/spec_text.h"
#include "cli/status_poll.h"
#include "config/commit_rule.h"
#include "config/config.h"
#include "validate/facts.h"
#include "validate/volumes.h"

static const char *first_omitted(const struct hf_spec *spec, const bool *omitted,
                                 const uint16_t *slots, unsigned count)
{
    for (unsigned k = 0; k < count; k++)
        if (omitted[slots[k]])
            return spec->instances[slots[k]].name;
    return NULL;
}

/* The relation takes effect when the other instance is created, which applies the file again. */
static void drop_relations(const bool *omitted, uint16_t *slots, uint8_t *count)
{
    uint8_t kept = 0;
    for (unsigned k = 0; k < *count; k++)
        if (!omitted[slots[k]])
            slots[kept++] = slots[k];
    *count = kept;
}

bool hf_create_select(struct hf_provision *job, const struct hf_spec *current, struct hf_spec *spec,
                      uint16_t slot, const char *text, size_t length, struct hf_strbuf *out)
{
    bool omitted[HF_INSTANCES_MAX], any = false;
    struct hf_instance_spec *own = &spec->instances[slot];
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *other = &spec->instances[i];
        omitted[i] = i != slot && other->name[0] && !hf_spec_is_member(other) &&
                     hf_spec_find_instance(current, other->name) == HF_INSTANCE_NONE;
        any |= omitted[i];
    }
    const char *needed = own->copies.follows && omitted[own->copies.follows - 1]
                             ? spec->instances[own->copies.follows - 1].name
                             : first_omitted(spec, omitted, own->after, own->after_count);
    if (needed)
        return hf_provision_fail(job, "%s depends on instance %s; add that instance first",
                                 own->name, needed);
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        struct hf_instance_spec *one = &spec->instances[i];
        if (!one->name[0])
            continue;
        drop_relations(omitted, one->after, &one->after_count);
        drop_relations(omitted, one->apart_from, &one->apart_count);
        drop_relations(omitted, one->together_with, &one->together_count);
        if (omitted[i] || (one->copies.follows && omitted[one->copies.follows - 1]))
            one->name[0] = '\0';
    }
    return !any || hf_config_rewrite(spec, text, length, out) == 0 ||
           hf_provision_fail(job, "out of memory");
}

static void list_unrelated(const struct hf_config_change *change, void *out)
{
    const char *key = change->key;
    if (change->verb == HF_CONFIG_ADDED || strncmp(key, "copies.", strlen("copies.")) == 0 ||
        strcmp(key, "after") == 0 || strcmp(key, "apart_from") == 0 ||
        strcmp(key, "together_with") == 0)
        return;
    /* The current configuration comes from `export`, which omits the nodes' host names. */
    if (strcmp(key, "public") == 0 && change->effect == HF_EFFECT_NONE)
        return;
    hf_strbuf_add(out, "\n    ");
    hf_config_what_text(change, out);
}

bool hf_create_check_rest(struct hf_provision *job, const struct hf_spec *current,
                          const struct hf_apply_text *file)
{
    struct hf_strbuf HF_STRBUF_CLEANUP changes;
    struct hf_spec *spec = NULL;
    hf_strbuf_init(&changes);
    /* Some defaults, such as that of `tls`, depend on the current configuration. */
    bool compared =
        hf_spec_of_change(file->verb, file->name, file->text, file->length,
                          current->cluster.name[0] ? current : NULL, &spec) == HF_EXIT_OK &&
        hf_config_diff(current, spec, list_unrelated, &changes) >= 0;
    free(spec);
    if (!compared)
        return hf_provision_fail(job, "cannot compare the file with the current configuration");
    return !changes.length ||
           hf_provision_fail(
               job,
               "the file also changes the existing configuration\n"
               "  Start from `holdfast export`, or add --yes to apply these changes:%s",
               changes.data);
}

bool hf_create_check_existing(struct hf_provision *job, const struct hf_instance_spec *existing,
                              const struct hf_instance_spec *wanted)
{
    const struct hf_driver_engine *original = &job->original.engine;
    bool same = existing->engine.type == wanted->engine.type &&
                existing->storage == wanted->storage &&
                existing->disk_count == wanted->disk_count &&
                strcmp(existing->engine.data, wanted->engine.data) == 0;
    for (unsigned d = 0; same && d < wanted->disk_count; d++)
        same = strcmp(existing->disks[d].device, wanted->disks[d].device) == 0;
    if (!same)
        return hf_provision_fail(job,
                                 "instance %s already exists with another engine, data "
                                 "directory or disk\n  Choose another name, or change the instance "
                                 "with `holdfast apply`.",
                                 wanted->name);
    /* An administrator deletes the original sooner or later. */
    if (job->mode != HF_PROVISION_COPY ||
        strcmp(hf_provision_adopter(job).text, wanted->name) == 0 ||
        (hf_theirs_stat(original->user, original->data, &(struct stat){0}) < 0 && errno == ENOENT))
        return true;
    return hf_provision_fail(job,
                             "instance %s already exists, and was not adopted from %s\n"
                             "  Choose another name.",
                             wanted->name, original->data);
}

bool hf_create_check_unmanaged(struct hf_provision *job, const struct hf_spec *current)
{
    const struct hf_driver_engine *original = &job->original.engine;
    char path[PATH_MAX], other[PATH_MAX];
    if (!hf_theirs_realpath(original->user, original->data, path))
        return true;
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *one = &current->instances[i];
        if (one->name[0] && hf_theirs_realpath(original->user, one->engine.data, other) &&
            strcmp(path, other) == 0)
            return hf_provision_fail(job, "%s is the data directory of instance %s", path,
                                     one->name);
    }
    return true;
}

static bool check_node(struct hf_provision *job, const struct hf_validate_input *input,
                       uint16_t slot, unsigned node)
{
    const struct hf_instance_spec *instance = &input->spec->instances[slot];
    const char *name = input->spec->nodes[node].name;
    if (!input->facts[node])
        return hf_provision_fail(job, "cannot check node %s: %s", name, input->missing[node]);
    /* With two databases, the cluster would wait for a choice while the original is down. */
    if (hf_spec_is_group(instance) && job->mode != HF_PROVISION_IN_PLACE &&
        node + 1 != job->target.node &&
        json_object_get(json_object_get(input->facts[node], "data"), instance->name))
        return hf_provision_fail(job,
                                 "%s already has a database in %s\n  Choose another engine.data.",
                                 name, instance->engine.data);
    for (unsigned d = 0; d < instance->disk_count; d++) {
        const struct hf_disk_spec *disk = &instance->disks[d];
        const json_t *mount = hf_volume_mount(input->facts[node], "mounts", disk);
        if (mount && node + 1 != job->target.node)
            return hf_provision_fail(job, "%s is mounted at %s on %s; unmount it first",
                                     hf_json_text(mount, "device"), hf_json_text(mount, "mount"),
                                     name);
        if (hf_volume_mount(input->facts[node], "fstab", disk))
            return hf_provision_fail(job,
                                     "%s or its mount point is in /etc/fstab on %s\n"
                                     "  Remove the entry, because Holdfast mounts the disk.",
                                     disk->device, name);
    }
    return true;
}

static bool check_unmapped(struct hf_provision *job, const struct hf_validate_input *input,
                           uint16_t slot)
{
    const struct hf_instance_spec *instance = &input->spec->instances[slot];
    unsigned here = job->target.node - 1U;
    size_t count = 0;
    struct hf_found_disk *disks = hf_disks_find(input, &count);
    bool good = true;
    for (unsigned d = 0; disks && d < instance->disk_count; d++) {
        const json_t *own = hf_fact_disk(input->facts[here], instance->disks[d].device);
        for (size_t k = 0; own && k < count; k++)
            if (disks[k].on[here] == own &&
                (disks[k].mapped || hf_found_disk_partitioned(&disks[k])))
                good = hf_provision_fail(job,
                                         "cannot format %s: a node has a partition or another "
                                         "device on it\n  To use an existing file system, add "
                                         "--no-format.",
                                         instance->disks[d].device);
    }
    hf_disks_free(disks, count);
    return good;
}

bool hf_create_check_nodes(struct hf_provision *job, const struct hf_apply_text *file,
                           struct hf_spec *spec, uint16_t slot)
{
    struct hf_validate_source source = {.verb = file->verb,
                                        .proposed = file->text,
                                        .proposed_length = file->length,
                                        .spec = spec,
                                        .input = {.spec = spec, .configured = true}};
    const struct hf_instance_spec *instance = &spec->instances[slot];
    /* A replicated instance does not start for the first time while a member's node is down. */
    uint64_t nodes = instance->disk_count ? hf_spec_nodes(spec) : hf_spec_possible(spec, instance);
    struct hf_progress progress = hf_progress_begin();
    bool good = hf_validate_ask(&source, &progress, &job->error);
    hf_progress_end(&progress);
    for (unsigned n = 0; good && n < HF_NODES_MAX; n++)
        good = !(nodes >> n & 1) || check_node(job, &source.input, slot, n);
    good = good && (!job->format || check_unmapped(job, &source.input, slot));
    source.spec = NULL;
    hf_validate_release(&source);
    return good;
}

static int check_online(void *name, const json_t *status, struct hf_error *now)
{
    const json_t *instance = hf_status_server(status, name);
    hf_error_set(now, "waiting for the instance to start");
    if (hf_json_is(instance, "phase", "online") || (instance && !hf_json_bool(instance, "wanted")))
        return HF_EXIT_OK;
    return hf_json_is(instance, "phase", "failed") ? HF_EXIT_REFUSED : HF_NOT_YET;
}

int hf_create_wait_online(struct hf_provision *job, int timeout_s)
{
    struct hf_error now;
    char *name = job->target.instance;
    uint64_t until_ms = hf_monotonic_ms() + (uint64_t)timeout_s * 1000;
    int code = hf_status_poll(check_online, name, until_ms, &now);
    if (code != HF_EXIT_OK)
        (void)hf_provision_fail(job, "instance %s exists, but %s\n  Run `holdfast why %s`.", name,
                                code == HF_EXIT_REFUSED ? "failed to start" : "is not online yet",
                                name);
    return code;
}
