#include "cli/plan/admit_disks.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "base/strbuf.h"
#include "cli/exits.h"
#include "cli/plan/admit_installed.h"
#include "validate/facts.h"
#include "validate/same_disk.h"
#include "validate/unshared.h"
#include "validate/volumes.h"

/* What is refused, and what is only told. */
struct objections {
    const char *verb;
    const struct hf_spec *before;
    const struct hf_validate_input *input;
    const struct hf_disk_claim *claims;
    size_t count;
    struct hf_strbuf refused, told;
};

/* ---- What is new ---- */

static bool has_device(const struct hf_instance_spec *instance, const char *device)
{
    for (unsigned d = 0; d < instance->disk_count; d++)
        if (strcmp(instance->disks[d].device, device) == 0)
            return true;
    return false;
}

static bool is_new(const struct hf_spec *before, const struct hf_spec *after,
                   const struct hf_disk_claim *claim)
{
    if (claim->instance == HF_INSTANCE_NONE)
        return strcmp(before->cluster.witness_disk, claim->device) != 0;
    uint16_t slot = hf_spec_find_instance(before, claim->user);
    return slot == HF_INSTANCE_NONE || !has_device(&before->instances[slot], claim->device) ||
           hf_admit_new_owner(before, &before->instances[slot], after,
                              &after->instances[claim->instance]);
}

bool hf_admit_new_disks(const struct hf_spec *before, const struct hf_spec *after)
{
    size_t count = 0;
    struct hf_disk_claim *claims = hf_disk_claims(after, &count);
    bool any = count > 0 && !claims;
    for (size_t c = 0; c < count && claims; c++)
        any |= is_new(before, after, &claims[c]);
    free(claims);
    return any;
}

/* ---- One disk twice ---- */

static void object_to_same(struct objections *all)
{
    const struct hf_spec *spec = all->input->spec;
    struct hf_same_disk *same = NULL;
    size_t found = 0;
    (void)hf_same_disks(all->input, all->claims, all->count, &same, &found);
    for (size_t k = 0; k < found; k++) {
        char text[2 * (HF_PATH_MAX + HF_NAME_MAX) + HF_NAME_MAX + 64];
        bool new = is_new(all->before, spec, &all->claims[same[k].one]) ||
                   is_new(all->before, spec, &all->claims[same[k].two]);
        hf_same_disk_text(spec, all->claims, &same[k], text, sizeof(text));
        hf_strbuf_addf(new ? &all->refused : &all->told, "  %s: %s\n", spec->nodes[same[k].on].name,
                       text);
    }
    free(same);
}

/* ---- Not there ---- */

static void add_nodes(const struct hf_spec *spec, uint64_t nodes, struct hf_strbuf *out)
{
    unsigned told = 0;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (nodes >> n & 1)
            hf_strbuf_addf(out, "%s%s", told++ ? ", " : "", spec->nodes[n].name);
}

static void object_to_missing(struct objections *all, const struct hf_disk_claim *claim)
{
    const struct hf_spec *spec = all->input->spec;
    uint64_t seen[3] = {0}; /* sets of nodes, by enum hf_there */
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (spec->nodes[n].name[0])
            seen[hf_device_works(all->input->facts[n], claim->device)] |= 1ull << n;
    uint64_t lack = seen[HF_THERE_NO] & claim->nodes;
    uint64_t unknown = seen[HF_THERE_UNKNOWN] & claim->nodes;
    bool none = !(seen[HF_THERE_YES] & claim->nodes);
    struct hf_strbuf *out = none ? &all->refused : &all->told;
    if (!lack)
        return;
    hf_strbuf_addf(out, "  disk %s of %s is missing on ", claim->device, claim->user);
    add_nodes(spec, lack, out);
    if (none && unknown) {
        hf_strbuf_add(out, "; it could not be checked on ");
        add_nodes(spec, unknown, out);
    }
    if (none && seen[HF_THERE_YES]) {
        hf_strbuf_add(out, "; it exists on ");
        add_nodes(spec, seen[HF_THERE_YES], out);
        hf_strbuf_addf(out, ", where %s is not allowed to run", claim->user);
    }
    if (!none && claim->instance != HF_INSTANCE_NONE)
        hf_strbuf_addf(out, ", so %s cannot move there", claim->user);
    hf_strbuf_add(out, "\n");
    const json_t *volume = hf_fact_volume(all->input->facts[__builtin_ctzll(lack)], claim->device);
    const char *why = json_string_value(json_array_get(json_object_get(volume, "problems"), 0));
    if (why)
        hf_strbuf_addf(out, "    %s\n", why);
}

/* ---- Called so today ---- */

static void object_to_name(struct objections *all, const struct hf_disk_claim *claim)
{
    const struct hf_spec *spec = all->input->spec;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const char *whole =
            claim->nodes >> n & 1 ? hf_device_of_path(all->input->facts[n], claim->device) : NULL;
        if (!whole)
            continue;
        hf_strbuf_addf(&all->refused,
                       "  disk %s of %s is a single path of a multipath device on %s; use %s\n",
                       claim->device, claim->user, spec->nodes[n].name, whole);
        return;
    }
    for (unsigned n = 0; n < HF_NODES_MAX && !hf_device_lasts(claim->device); n++) {
        const char *name = claim->nodes >> n & 1
                               ? hf_device_lasting_name(all->input->facts[n], claim->device)
                               : "";
        if (!name[0])
            continue;
        hf_strbuf_addf(
            &all->told,
            "  device name %s of %s can change after a reboot; its persistent name on %s is %s\n",
            claim->device, claim->user, spec->nodes[n].name, name);
        return;
    }
}

static void object_to_unshared(struct objections *all, const struct hf_disk_claim *claim)
{
    struct hf_unshared found = hf_unshared_find(all->input, claim->device, claim->nodes);
    if (claim->instance != HF_INSTANCE_NONE && hf_spec_is_local(all->input->spec, claim->instance))
        found.lvm = 0;
    if (!found.lvm && !found.anonymous)
        return;
    hf_strbuf_addf(&all->refused, "  %s of %s %s on ", claim->device, claim->user,
                   found.lvm ? "is on an LVM logical volume that Holdfast cannot activate"
                             : "has no WWID and might be a local disk");
    add_nodes(all->input->spec, found.lvm ? found.lvm : found.anonymous, &all->refused);
    hf_strbuf_add(&all->refused,
                  found.lvm
                      ? ": name it /dev/VG/LV, in a volume group that only this instance uses\n"
                      : ": use a shared LUN\n");
}

static void object_to_unreservable(struct objections *all, const struct hf_disk_claim *claim)
{
    struct hf_disk_spec disk = {0}, lun;
    bool witness = claim->instance == HF_INSTANCE_NONE;
    if (!witness && !hf_spec_keyed(all->input->spec, claim->instance))
        return;
    (void)snprintf(disk.device, sizeof(disk.device), "%s", claim->device);
    for (size_t k = 0; hf_volume_nth_lun(all->input, &disk, k, &lun); k++) {
        uint64_t nodes = 0;
        for (unsigned n = 0; n < HF_NODES_MAX; n++) {
            const json_t *facts = claim->nodes >> n & 1 ? all->input->facts[n] : NULL;
            const json_t *found = hf_fact_disk(facts, lun.device);
            /* Partitions and loop devices exist, but are not listed as disks. */
            if (found ? hf_json_is(found, "reservations", "no")
                      : witness && hf_device_there(facts, lun.device) == HF_THERE_YES)
                nodes |= 1ull << n;
        }
        if (!nodes)
            continue;
        hf_strbuf_addf(&all->refused, "  %s of %s does not support persistent reservations on ",
                       lun.device, claim->user);
        add_nodes(all->input->spec, nodes, &all->refused);
        hf_strbuf_add(&all->refused, witness ? ": use a whole LUN that does, or a third node\n"
                                             : ": enable them on the array, or use only a fence "
                                               "agent or the watchdog in `fencing`\n");
    }
}

/* Holdfast finds and handles a mount at the configured path. Any other would be a second writer. */
static void object_to_mounted(struct objections *all, const struct hf_disk_claim *claim)
{
    const struct hf_spec *spec = all->input->spec;
    uint16_t old = hf_spec_find_instance(all->before, claim->user);
    if (claim->instance == HF_INSTANCE_NONE ||
        (old != HF_INSTANCE_NONE && has_device(&all->before->instances[old], claim->device)))
        return;
    const struct hf_disk_spec *disk = spec->instances[claim->instance].disks;
    while (strcmp(disk->device, claim->device) != 0)
        disk++;
    for (unsigned n = 0; n < HF_NODES_MAX && disk->mount[0] && disk->type != HF_FS_NFS; n++) {
        const json_t *entry = hf_volume_mount(all->input->facts[n], "mounts", disk);
        if (entry && claim->nodes >> n & 1 && !hf_json_is(entry, "mount", disk->mount))
            hf_strbuf_addf(&all->refused, "  %s of %s is mounted at %s on %s: unmount it first\n",
                           claim->device, claim->user, hf_json_text(entry, "mount"),
                           spec->nodes[n].name);
    }
}

/* ---- Together ---- */

static int answer(const struct objections *all, bool force)
{
    if (all->told.length)
        (void)fprintf(stderr,
                      "holdfast %s: warning: some disks have problems:\n"
                      "%s",
                      all->verb, all->told.data);
    if (!all->refused.length)
        return HF_EXIT_OK;
    (void)fprintf(stderr,
                  "holdfast %s: these disks cannot be used as configured:\n"
                  "%s",
                  all->verb, all->refused.data);
    if (force) {
        (void)fputs("  Continuing because of --force.\n", stderr);
        return HF_EXIT_OK;
    }
    (void)fputs("  Each disk must belong to one instance and be visible on its possible owners. "
                "Run `holdfast disks` to list free disks.\n"
                "  To skip this check, use --force.\n"
                "nothing was changed.\n",
                stderr);
    return HF_EXIT_REFUSED;
}

int hf_admit_disks(const char *verb, const struct hf_spec *before,
                   const struct hf_validate_input *input, bool force)
{
    struct objections all = {.verb = verb, .before = before, .input = input};
    struct hf_disk_claim *claims = hf_disk_claims(input->spec, &all.count);
    hf_strbuf_init(&all.refused);
    hf_strbuf_init(&all.told);
    all.claims = claims;
    if (claims)
        object_to_same(&all);
    for (size_t c = 0; c < all.count && claims; c++)
        if (is_new(before, input->spec, &claims[c])) {
            object_to_missing(&all, &claims[c]);
            object_to_name(&all, &claims[c]);
            object_to_unshared(&all, &claims[c]);
            object_to_unreservable(&all, &claims[c]);
            object_to_mounted(&all, &claims[c]);
        }
    int code = answer(&all, force);
    hf_strbuf_release(&all.refused);
    hf_strbuf_release(&all.told);
    free(claims);
    return code;
}
