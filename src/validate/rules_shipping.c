/* Log shipping: would each node's log leave it? A row of the table of storage. */
#include <stdio.h>
#include <string.h>

#include "validate/rules.h"

static void one_folder(struct hf_run *run, unsigned n, const json_t *facts)
{
    const char *folder = run->spec->cluster.shipping.folder, *node = hf_node_name(run, n);
    const char *mount = hf_fact_text(facts, "shipping.mount");
    const char *stated = hf_fact_text(facts, "shipping.fstab");
    if (strlen(stated) > strlen(mount))
        hf_saw(run, HF_RESULT_FAIL, node,
               "archive directory %s: %s is listed in /etc/fstab but is not mounted", folder,
               stated);
    else if (strlen(mount) <= 1)
        hf_saw(run, HF_RESULT_FAIL, node,
               "archive directory %s is not mounted, so archives would be written to this node's "
               "root file system",
               folder);
    else
        hf_saw(run, HF_RESULT_PASS, node,
               "archive directory %s is on the file system mounted at %s", folder, mount);
}

void hf_rule_shipping_folder(struct hf_run *run)
{
    if (run->spec->cluster.shipping.remote)
        hf_saw(run, HF_RESULT_PASS, "", "the backups are in object storage, which needs no mount");
    else if (run->spec->cluster.shipping.folder[0])
        hf_each_with(run, hf_all_nodes(run), "shipping", one_folder);
    else
        hf_saw(run, HF_RESULT_PASS, "", "no archive directory (backup.repository) is configured");
}

static void one_repository(struct hf_run *run, unsigned n, const json_t *facts)
{
    const char *node = hf_node_name(run, n);
    if (hf_fact(facts, "repository.fault"))
        hf_saw(run, HF_RESULT_FAIL, node, "%s", hf_fact_text(facts, "repository.fault"));
    else if (hf_fact(facts, "repository.exposed"))
        hf_saw(run, HF_RESULT_FAIL, node, "%s is accessible to users other than root",
               hf_fact_text(facts, "repository.exposed"));
    else
        hf_saw(run, HF_RESULT_PASS, node, "%s can be used", run->spec->cluster.shipping.folder);
}

/* The number of keys and the last one, which encrypts. */
static bool keys_of(const struct hf_run *run, unsigned n, const json_t *facts, const void *user,
                    char *value)
{
    const json_t *keys = hf_fact(facts, "repository.keys");
    size_t count = json_array_size(keys);
    (void)run, (void)n, (void)user;
    (void)snprintf(value, HF_VALUE_MAX, "%zu in all, the last age1%s...", count,
                   count ? json_string_value(json_array_get(keys, count - 1)) : "");
    return count > 0;
}

void hf_rule_shipping_repository(struct hf_run *run)
{
    const struct hf_shipping_spec *shipping = &run->spec->cluster.shipping;
    uint64_t with_keys = 0;
    if (!shipping->remote && !shipping->key[0]) {
        hf_saw(run, HF_RESULT_PASS, "", "the backups use neither object storage nor encryption");
        return;
    }
    hf_each_with(run, hf_all_nodes(run), "repository", one_repository);
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        with_keys |= (uint64_t)(hf_fact(run->in->facts[n], "repository.keys") != NULL) << n;
    if (with_keys)
        hf_alike(run, with_keys, "the keys in backup.encryption_key", HF_RESULT_FAIL, keys_of,
                 NULL);
}

static void one_write(struct hf_run *run, unsigned n, const json_t *facts)
{
    const char *node = hf_node_name(run, n);
    const char *fault = hf_fact_text(facts, "repository.write_fault");
    const char *later = hf_fact_text(facts, "repository.read_back_fault");
    if (fault[0]) {
        hf_saw(run, HF_RESULT_FAIL, node, "%s", fault);
        hf_advise(run, "%s", run->out->check->advice);
    } else if (later[0]) {
        hf_saw(run, HF_RESULT_WARNING, node, "%s", later);
        hf_advise(run,
                  "Let that node write, read and delete files in the repository. A restore reads "
                  "them, and Holdfast deletes expired backups.");
    } else
        hf_saw(run, HF_RESULT_PASS, node, "%s is writable", run->spec->cluster.shipping.folder);
}

void hf_rule_shipping_write(struct hf_run *run)
{
    if (run->spec->cluster.shipping.folder[0])
        hf_each_with(run, hf_all_nodes(run), "repository.write_fault", one_write);
    else
        hf_saw(run, HF_RESULT_PASS, "", "no backup repository (backup.repository) is configured");
}
