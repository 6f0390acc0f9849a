#include "validate/same_disk.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/volume.h"
#include "validate/device_names.h"
#include "validate/rules.h"

#define FOUND_MAX 1024u /* of pairs; who has so many does not read them */

/* ---- What a device is ---- */

/* A mark of a device, as a number: two devices with one mark are the same, or stand on the same. */
struct mark {
    uint64_t hash;
    uint32_t claim;
    uint8_t node;
    bool own; /* of the device itself; else of what it stands on */
};

struct marks {
    size_t count, room;
    struct mark *list;
    struct mark next; /* claim, node and own of those that are added */
    bool failed;      /* memory ran out */
    const struct hf_device_names *names;
};

static uint64_t hash_of(const char *text)
{
    uint64_t hash = 14695981039346656037u; /* FNV-1a */
    for (; *text; text++)
        hash = (hash ^ (uint8_t)*text) * 1099511628211u;
    return hash;
}

static void add_mark(struct marks *marks, const char *text)
{
    if (marks->count == marks->room) {
        size_t room = marks->room ? 2 * marks->room : 256;
        struct mark *list = realloc(marks->list, room * sizeof(*list));
        marks->failed |= !list;
        if (!list)
            return;
        marks->list = list;
        marks->room = room;
    }
    marks->next.hash = hash_of(text);
    marks->list[marks->count++] = marks->next;
}

/* What only this node means by it. */
static void add_local(struct marks *marks, const char *kind, const char *text)
{
    char local[HF_VALUE_MAX + 32];
    (void)snprintf(local, sizeof(local), "%u %s %s", (unsigned)marks->next.node, kind, text);
    add_mark(marks, local);
}

int hf_disk_number_text(const char *wwid, char *ret, size_t size)
{
    const char *kind = strncmp(wwid, "mpath-3", 7) == 0   ? "naa."
                       : strncmp(wwid, "mpath-2", 7) == 0 ? "eui."
                                                          : "";
    int length = snprintf(ret, size, "%s%s", kind, wwid + (kind[0] ? 7 : 0));
    return length < (int)size ? length : (int)size - 1;
}

/* The disk's own number, in the words of a node without multipath; part: "" or "-part1". Other
 * numbers are no more than the serial of a model, which a disk inside another node may have, too.
 */
static void add_identity(struct marks *marks, const char *wwid, const char *part)
{
    char text[HF_VALUE_MAX];
    char own_part[16] = "";
    unsigned number = 0;
    int length = 0;
    if (sscanf(wwid, "part%u-%n", &number, &length) == 1 && length) {
        (void)snprintf(own_part, sizeof(own_part), "-part%u", number);
        part = own_part;
        wwid += length;
    }
    length = hf_disk_number_text(wwid, text, sizeof(text));
    (void)snprintf(text + length, sizeof(text) - (size_t)length, "%s", part);
    if (strncmp(text, "naa.", 4) == 0 || strncmp(text, "eui.", 4) == 0 ||
        strncmp(text, "uuid.", 5) == 0)
        add_mark(marks, text);
    else if (wwid[0])
        add_local(marks, "id", text);
}

/* Of a claimed device, or of what it stands on. */
static void add_device(void *user, const struct hf_device_name *device, unsigned depth)
{
    struct marks *marks = user;
    const struct hf_device_name *disk =
        device->on ? hf_device_names_find(marks->names, device->on) : device;
    const char *number = device->kernel + strlen(device->kernel);
    char part[32] = "";
    while (number > device->kernel && number[-1] >= '0' && number[-1] <= '9')
        number--;
    if (device->on)
        (void)snprintf(part, sizeof(part), "-part%s", number);
    marks->next.own = depth == 0;
    add_local(marks, "kernel", device->kernel);
    if (disk && disk->disk)
        add_identity(marks, hf_fact_text(disk->disk, "wwid"), part);
}

/* ---- Comparing ---- */

struct pairs {
    const struct hf_disk_claim *claims;
    bool reserved; /* disks are taken as wholes */
    size_t count;
    struct hf_same_disk *list; /* FOUND_MAX */
};

/* Multipath partitions, such as /dev/mapper/mpatha-part1, only look like logical volumes. */
static bool share_group(const struct hf_disk_claim *a, const struct hf_disk_claim *b)
{
    return hf_volume_same_group(a->device, b->device) && !strstr(a->device, "-part");
}

static bool is_conflict(const struct pairs *pairs, size_t one, size_t two, enum hf_same_how how)
{
    const struct hf_disk_claim *a = &pairs->claims[one], *b = &pairs->claims[two];
    bool witness = a->instance == HF_INSTANCE_NONE || b->instance == HF_INSTANCE_NONE;
    bool whole = pairs->reserved || share_group(a, b);
    return how != HF_SAME_BELOW || witness || (whole && a->instance != b->instance);
}

/* Of two that see the same the one counts that tells more, and then on one node. */
static bool tells_more(const struct hf_same_disk *new, const struct hf_same_disk *old)
{
    bool here = new->on == new->at, there = old->on == old->at;
    return new->how != old->how ? new->how < old->how : here && !there;
}

static void add_pair(struct pairs *pairs, const struct mark *one, const struct mark *two)
{
    enum hf_same_how how = one->own && two->own   ? HF_SAME_DISK
                           : one->own || two->own ? HF_SAME_ABOVE
                                                  : HF_SAME_BELOW;
    struct hf_same_disk new = {one->claim, two->claim, one->node, two->node, how};
    if (!is_conflict(pairs, new.one, new.two, how))
        return;
    for (size_t k = 0; k < pairs->count; k++) {
        struct hf_same_disk *old = &pairs->list[k];
        if (old->one != new.one || old->two != new.two)
            continue;
        if (tells_more(&new, old))
            *old = new;
        return;
    }
    if (pairs->count < FOUND_MAX)
        pairs->list[pairs->count++] = new;
}

static int compare_marks(const void *left, const void *right)
{
    const struct mark *a = left;
    const struct mark *b = right;
    if (a->hash != b->hash)
        return a->hash < b->hash ? -1 : 1;
    if (a->claim != b->claim)
        return a->claim < b->claim ? -1 : 1;
    return (int)a->node - (int)b->node;
}

/* All claims with one mark, each with those behind it. */
static void compare_group(struct pairs *pairs, const struct mark *marks, size_t count)
{
    if (marks[0].claim == marks[count - 1].claim)
        return;
    for (size_t a = 0; a < count && pairs->count < FOUND_MAX; a++)
        for (size_t b = a + 1; b < count; b++)
            if (marks[a].claim != marks[b].claim)
                add_pair(pairs, &marks[a], &marks[b]);
}

static int compare_pairs(const void *left, const void *right)
{
    const struct hf_same_disk *a = left;
    const struct hf_same_disk *b = right;
    if (a->two != b->two)
        return a->two < b->two ? -1 : 1;
    return a->one < b->one ? -1 : a->one > b->one;
}

static void find_pairs(struct pairs *pairs, struct marks *marks)
{
    if (marks->count)
        qsort(marks->list, marks->count, sizeof(*marks->list), compare_marks);
    for (size_t from = 0, to = 0; from < marks->count; from = to) {
        while (to < marks->count && marks->list[to].hash == marks->list[from].hash)
            to++;
        compare_group(pairs, &marks->list[from], to - from);
    }
    if (pairs->count)
        qsort(pairs->list, pairs->count, sizeof(*pairs->list), compare_pairs);
}

static void read_node(struct marks *marks, unsigned n, const struct hf_disk_claim *claims,
                      size_t count)
{
    for (size_t c = 0; c < count; c++) {
        marks->next = (struct mark){.claim = (uint32_t)c, .node = (uint8_t)n};
        if (claims[c].nodes >> n & 1)
            hf_device_names_walk(marks->names, claims[c].device, add_device, marks);
    }
}

int hf_same_disks(const struct hf_validate_input *input, const struct hf_disk_claim *claims,
                  size_t count, struct hf_same_disk **ret, size_t *ret_count)
{
    struct marks marks = {0};
    struct pairs pairs = {.claims = claims, .list = calloc(FOUND_MAX, sizeof(*pairs.list))};
    marks.failed = !pairs.list;
    for (unsigned n = 0; n < HF_NODES_MAX && !marks.failed; n++) {
        struct hf_device_names names = {0};
        if (!input->facts[n])
            continue;
        marks.failed = hf_device_names_read(input->facts[n], &names) < 0;
        marks.names = &names;
        if (!marks.failed)
            read_node(&marks, n, claims, count);
        hf_device_names_release(&names);
    }
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
        pairs.reserved |= hf_spec_keyed(input->spec, i);
    if (!marks.failed)
        find_pairs(&pairs, &marks);
    free(marks.list);
    if (marks.failed)
        free(pairs.list);
    *ret = marks.failed ? NULL : pairs.list;
    *ret_count = marks.failed ? 0 : pairs.count;
    return marks.failed ? -ENOMEM : 0;
}

/* ---- Who claims what ---- */

struct hf_disk_claim *hf_disk_claims(const struct hf_spec *spec, size_t *ret_count)
{
    const char *witness = spec->cluster.witness_disk;
    size_t room = witness[0] ? 1 : 0;
    *ret_count = 0;
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        room += spec->instances[i].name[0] ? spec->instances[i].disk_count : 0;
    struct hf_disk_claim *claims = room ? calloc(room, sizeof(*claims)) : NULL;
    if (!claims) {
        *ret_count = room;
        return NULL;
    }
    if (witness[0])
        claims[(*ret_count)++] =
            (struct hf_disk_claim){witness, "the witness", HF_INSTANCE_NONE, hf_spec_nodes(spec)};
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *instance = &spec->instances[i];
        for (unsigned d = 0; instance->name[0] && d < instance->disk_count; d++)
            claims[(*ret_count)++] = (struct hf_disk_claim){
                instance->disks[d].device, instance->name, i, hf_spec_possible(spec, instance)};
    }
    return claims;
}

void hf_same_disk_text(const struct hf_spec *spec, const struct hf_disk_claim *claims,
                       const struct hf_same_disk *same, char *ret, size_t size)
{
    const struct hf_disk_claim *one = &claims[same->one], *two = &claims[same->two];
    const char *what = same->how == HF_SAME_DISK    ? "two names for the same disk"
                       : same->how == HF_SAME_ABOVE ? "a disk and a partition or volume on it"
                       : share_group(one, two)      ? "two instances in one volume group"
                                                    : "two parts of the same disk";
    bool here = same->on == same->at;
    (void)snprintf(ret, size, "%s: %s of %s, and %s of %s%s%s", what, one->device, one->user,
                   two->device, two->user, here ? "" : " on ",
                   here ? "" : spec->nodes[same->at].name);
}

/* ---- One device ---- */

static bool has_prefix_of(const json_t *facts, const char *kernel)
{
    size_t i = 0;
    json_t *disk = NULL;
    json_array_foreach(hf_fact(facts, "disks"), i, disk)
    {
        const char *name = hf_fact_text(disk, "name");
        if (name[0] && strncmp(kernel, name, strlen(name)) == 0)
            return true;
    }
    return false;
}

/* Whether a node would have told of a device of that name. */
static bool is_told(const json_t *facts, const char *device)
{
    if (strncmp(device, "/dev/disk/by-id/", 16) == 0)
        return true;
    if (hf_volume_export_path(device))
        return false;
    if (hf_fact(facts, "devices"))
        return strncmp(device, "/dev/block/", 11) != 0;
    bool kernel = strncmp(device, "/dev/", 5) == 0 && !strchr(device + 5, '/');
    return kernel && !has_prefix_of(facts, device + 5);
}

static bool is_given_up(const json_t *disk)
{
    const char *state = hf_fact_text(disk, "state");
    return state[0] && strcmp(state, "running") != 0 && strcmp(state, "live") != 0;
}

bool hf_disk_works(const json_t *facts, const json_t *disk)
{
    const json_t *paths = hf_fact(disk, "paths");
    size_t i = 0, working = 0;
    json_t *path = NULL;
    json_array_foreach((json_t *)(uintptr_t)paths, i, path) working +=
        !is_given_up(hf_fact_find(facts, "disks", "name", json_string_value(path)));
    return !is_given_up(disk) && !json_is_false(hf_fact(disk, "answers")) &&
           (working > 0 || json_array_size(paths) == 0);
}

enum hf_there hf_device_there(const json_t *facts, const char *device)
{
    struct hf_device_names names;
    if (!hf_fact(facts, "disks"))
        return HF_THERE_UNKNOWN;
    if (hf_fact_disk(facts, device))
        return HF_THERE_YES;
    bool known = hf_device_names_read(facts, &names) == 0;
    bool there = known && hf_device_names_find(&names, device);
    hf_device_names_release(&names);
    return there ? HF_THERE_YES : known && is_told(facts, device) ? HF_THERE_NO : HF_THERE_UNKNOWN;
}

enum hf_there hf_device_works(const json_t *facts, const char *device)
{
    const json_t *disk = hf_fact_disk(facts, device);
    return disk && !hf_disk_works(facts, disk) ? HF_THERE_NO : hf_device_there(facts, device);
}

/* ---- What it is called ---- */

bool hf_device_lasts(const char *device)
{
    struct hf_volume_name name;
    return strncmp(device, "/dev/disk/by-id/", 16) == 0 ||
           strncmp(device, "/dev/mapper/", 12) == 0 || hf_volume_parse(device, &name) ||
           hf_volume_export_path(device);
}

const char *hf_device_lasting_name(const json_t *facts, const char *device)
{
    const json_t *disk = hf_fact_disk(facts, device);
    const char *best = "";
    size_t i = 0;
    json_t *one = NULL;
    json_array_foreach(hf_fact(facts, "disks"), i, one)
    {
        if (!disk && hf_fact_has(one, "paths", strrchr(device, '/') + 1))
            disk = one; /* one path of several */
    }
    json_array_foreach(json_object_get(disk, "links"), i, one)
    {
        const char *link = json_string_value(one);
        if (!link || strncmp(link, "/dev/disk/by-id/", 16) != 0)
            continue;
        if (!best[0] || strncmp(link + 16, "wwn-", 4) == 0)
            best = link;
    }
    return best;
}

const char *hf_device_of_path(const json_t *facts, const char *device)
{
    const char *path = hf_fact_text(hf_fact_disk(facts, device), "name");
    size_t d = 0, l = 0;
    json_t *disk = NULL, *link = NULL;
    json_array_foreach(path[0] ? hf_fact(facts, "disks") : NULL, d, disk)
    {
        const char *name = "the multipath device";
        if (!hf_fact_has(disk, "paths", path) ||
            strncmp(hf_fact_text(disk, "wwid"), "mpath-", 6) != 0)
            continue;
        json_array_foreach(hf_fact(disk, "links"), l, link)
        {
            const char *text = json_is_string(link) ? json_string_value(link) : "";
            if (strstr(text, "/wwn-") || (strstr(text, "/dm-uuid-") && !strstr(name, "/wwn-")))
                name = text;
        }
        return name;
    }
    return NULL;
}
