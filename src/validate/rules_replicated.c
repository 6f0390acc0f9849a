/* rules_replicated.c - checks for instances with `storage: replicated`. */
#include <string.h>

#include "validate/rules.h"

bool hf_all_replicated(const struct hf_run *run)
{
    bool any = false;
    HF_EACH_INSTANCE(run, i, instance)
    {
        if (!hf_spec_is_group(instance))
            return false;
        any = true;
    }
    return any;
}

static bool is_among(const char *type, const char *const *types)
{
    while (*types && strcmp(*types, type) != 0)
        types++;
    return *types != NULL;
}

static void check_directory(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                            const json_t *facts)
{
    static const char *const in_memory[] = {"tmpfs", "ramfs", NULL};
    static const char *const shared[] = {"nfs",  "nfs4",  "cifs",           "smb3", "ceph",
                                         "gfs2", "ocfs2", "fuse.glusterfs", NULL};
    const json_t *found = json_object_get(hf_fact(facts, "local_data"), instance->name);
    const char *type = hf_fact_text(found, "type"), *fstab = hf_fact_text(found, "fstab");
    const char *node = hf_node_name(run, n), *data = instance->engine.data;
    if (!hf_spec_is_group(instance))
        return;
    if (!type[0])
        hf_saw(run, HF_RESULT_NOT_RUN, node, "instance %s: the file system of %s is unknown",
               instance->name, data);
    else if (strlen(fstab) > strlen(hf_fact_text(found, "mount")))
        hf_saw(run, HF_RESULT_FAIL, node, "instance %s: %s is in /etc/fstab but is not mounted",
               instance->name, fstab);
    else if (is_among(type, in_memory))
        hf_saw(run, HF_RESULT_WARNING, node, "instance %s: %s is on %s and is lost at each reboot",
               instance->name, data, type);
    else if (is_among(type, shared))
        hf_saw(run, HF_RESULT_WARNING, node,
               "instance %s: %s is on %s; two members that share a directory would corrupt it",
               instance->name, data, type);
    else
        hf_saw(run, HF_RESULT_PASS, node, "instance %s: %s is on a local %s file system",
               instance->name, data, type);
}

void hf_rule_local_data(struct hf_run *run)
{
    bool any = false;
    HF_EACH_INSTANCE(run, i, instance)
    {
        any |= hf_spec_is_group(instance);
    }
    if (any)
        hf_each_owner(run, "", check_directory);
    else
        hf_saw(run, HF_RESULT_PASS, "", "no instance uses `storage: replicated`");
}
