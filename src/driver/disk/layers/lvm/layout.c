/*
 * layout.c - follows a logical volume down to its physical volumes, and assesses its RAID legs.
 *
 * A leg is a pair of hidden volumes: NAME_rmeta_N, then NAME_rimage_N. The first starts with the
 * dm-raid superblock, in little-endian numbers: magic (4 bytes), features (4), legs (4), position
 * (4), event count (8), set of failed legs (8), rebuild offset (8), resynchronization offset (8).
 */
#include "driver/disk/layers/lvm/layout.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/bytes.h"

#define RAID_MAGIC 0x64526d44U
#define LEGS_MAX 64U
#define VISITS_MAX 1024U /* ends a cycle in damaged metadata */
#define LINKS_STEP 64U

static bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* ---- Parsing ---- */

static void add_link(struct hf_lvm_layout *layout, const char *volume, const char *quoted,
                     uint64_t extent)
{
    if (quoted[0] != '"' || layout->truncated)
        return;
    if (layout->count % LINKS_STEP == 0) {
        void *links =
            reallocarray(layout->links, layout->count + LINKS_STEP, sizeof(*layout->links));
        layout->truncated = !links;
        if (!links)
            return;
        layout->links = links;
    }
    struct hf_lvm_link *link = &layout->links[layout->count++];
    (void)snprintf(link->volume, sizeof(link->volume), "%s", volume);
    (void)snprintf(link->target, sizeof(link->target), "%.*s", (int)strcspn(quoted + 1, "\""),
                   quoted + 1);
    memcpy(link->type, layout->type, sizeof(link->type));
    link->extent = extent;
}

/* Every string in a segment counts as a reference, so that unknown segment types are covered. */
static void visit_volume(struct hf_lvm_layout *layout, const char *volume, const char *key,
                         const char *value)
{
    if (strcmp(key, "id") == 0) {
        layout->type[0] = '\0';
    } else if (strcmp(key, "type") == 0 && value[0] == '"') {
        (void)snprintf(layout->type, sizeof(layout->type), "%.*s", (int)strcspn(value + 1, "\"+"),
                       value + 1); /* flags follow a plus sign */
        if (strcmp(layout->type, "error") == 0)
            add_link(layout, volume, "\"\"", 0);
    } else if (layout->type[0] &&
               (strcmp(layout->type, "thin") != 0 || strcmp(key, "origin") != 0)) {
        add_link(layout, volume, key, strtoull(value, NULL, 10));
        add_link(layout, volume, value, 0);
    }
}

static void visit_pv(struct hf_lvm_layout *layout, const char *name, const char *key,
                     const char *value)
{
    layout->pv_count += strcmp(key, "id") == 0;
    unsigned p = layout->pv_count - 1;
    if (p >= HF_LUNS_MAX)
        return;
    (void)snprintf(layout->pvs[p].name, sizeof(layout->pvs[p].name), "%s", name);
    if (strcmp(key, "pe_start") == 0)
        layout->pvs[p].start_sectors = strtoull(value, NULL, 10);
    if (strcmp(key, "flags") == 0 && strstr(value, "\"MISSING\""))
        layout->flagged |= UINT64_C(1) << p;
}

void hf_lvm_layout_visit(void *user, const char *section, const char *entry, const char *key,
                         const char *rest)
{
    struct hf_lvm_layout *layout = user;
    const char *value = starts_with(rest, "= ") ? rest + 2 : rest;
    if (!section[0] && strcmp(key, "seqno") == 0) {
        uint64_t sequence = strtoull(value, NULL, 10);
        layout->skipping = true;
        if (sequence > layout->sequence)
            *layout = (struct hf_lvm_layout){.sequence = sequence, .links = layout->links};
    }
    if (layout->skipping)
        return;
    if (strcmp(section, "logical_volumes") == 0)
        visit_volume(layout, entry, key, value);
    else if (strcmp(section, "physical_volumes") == 0)
        visit_pv(layout, entry, key, value);
    else if (strcmp(key, "extent_size") == 0)
        layout->extent_sectors = strtoull(value, NULL, 10);
}

/* ---- Assessment ---- */

struct walk {
    const struct hf_lvm_survey *survey;
    struct hf_lvm_health health;
    unsigned visits;
};

/* Bit k of a set is leg k. */
struct raid {
    const struct hf_lvm_link *links; /* two for each leg */
    size_t legs;
    uint64_t missing;
    uint64_t removed; /* by vgreduce --removemissing */
};

static const struct hf_lvm_link *first_link(const struct hf_lvm_layout *layout, const char *volume)
{
    for (size_t k = 0; k < layout->count; k++)
        if (strcmp(layout->links[k].volume, volume) == 0)
            return &layout->links[k];
    return NULL;
}

/* Returns HF_LUNS_MAX if no physical volume has the name. */
static unsigned find_pv(const struct hf_lvm_layout *layout, const char *name)
{
    for (unsigned p = 0; p < layout->pv_count && p < HF_LUNS_MAX; p++)
        if (strcmp(layout->pvs[p].name, name) == 0)
            return p;
    return HF_LUNS_MAX;
}

static bool read_superblock(const struct hf_lvm_survey *survey, const char *volume,
                            uint8_t ret[HF_LVM_SUPERBLOCK_BYTES])
{
    const struct hf_lvm_layout *layout = survey->layout;
    const struct hf_lvm_link *link = first_link(layout, volume);
    unsigned p = link ? find_pv(layout, link->target) : HF_LUNS_MAX;
    if (!link || p == HF_LUNS_MAX || !survey->read)
        return false;
    uint64_t sector = layout->pvs[p].start_sectors + link->extent * layout->extent_sectors;
    return survey->read(survey->user, p, sector * 512, ret) && hf_little_get(ret, 4) == RAID_MAGIC;
}

/* Like the kernel, this trusts the superblock with the highest event count. */
static void assess_legs(struct walk *walk, const struct raid *raid)
{
    uint64_t all = UINT64_MAX >> (LEGS_MAX - raid->legs);
    uint64_t readable = 0;
    uint64_t newest = 0;
    uint64_t failed = 0;
    unsigned alone = 0;
    for (size_t k = 0; k < raid->legs; k++) {
        uint8_t block[HF_LVM_SUPERBLOCK_BYTES];
        uint64_t leg = UINT64_C(1) << k;
        if ((raid->missing | raid->removed) & leg ||
            !read_superblock(walk->survey, raid->links[2 * k].target, block))
            continue;
        uint64_t events = hf_little_get(block + 16, 8);
        uint64_t recorded = hf_little_get(block + 24, 8) & all;
        readable |= leg;
        alone += recorded == (all & ~leg);
        walk->health.unsynchronized |= hf_little_get(block + 32, 8) != UINT64_MAX;
        if (events > newest) {
            newest = events;
            failed = recorded;
        }
    }
    walk->health.redundant = true;
    walk->health.leg_missing |= raid->missing != 0;
    walk->health.unproven |= (raid->missing & ~failed) != 0;
    walk->health.leg_returned |= (failed & readable) != 0;
    walk->health.unsynchronized |= raid->removed != 0;
    walk->health.diverged |= alone > 1;
}

static bool survives(const struct raid *raid)
{
    const char *type = raid->links->type;
    uint64_t lost = raid->missing | raid->removed;
    unsigned count = (unsigned)__builtin_popcountll(lost);
    if (strcmp(type, "raid1") == 0)
        return count < raid->legs;
    if (starts_with(type, "raid10") && raid->legs % 2 == 0) /* legs 2k and 2k + 1 are mirrors */
        return (lost & lost >> 1 & UINT64_C(0x5555555555555555)) == 0;
    return count <= (starts_with(type, "raid6") ? 2U : 1U);
}

/* NOLINTNEXTLINE(misc-no-recursion): volumes are stacked; VISITS_MAX limits the depth */
static bool is_complete(struct walk *walk, const char *volume)
{
    const struct hf_lvm_layout *layout = walk->survey->layout;
    const struct hf_lvm_link *links = first_link(layout, volume);
    struct raid raid = {.links = links};
    size_t count = 0;
    if (!links || ++walk->visits > VISITS_MAX)
        return !links;
    while (links + count < layout->links + layout->count &&
           strcmp(links[count].volume, volume) == 0)
        count++;
    if (starts_with(links->type, "raid") && !starts_with(links->type, "raid0") && count % 2 == 0 &&
        count / 2 <= LEGS_MAX)
        raid.legs = count / 2;
    for (size_t k = 0; k < count; k++) {
        unsigned p = find_pv(layout, links[k].target);
        bool present = p < HF_LUNS_MAX ? !(walk->survey->missing >> p & 1)
                                       : is_complete(walk, links[k].target);
        if (!raid.legs && !present)
            return false;
        if (!raid.legs)
            continue;
        const struct hf_lvm_link *below = first_link(layout, links[k].target);
        raid.missing |= (uint64_t)!present << k / 2;
        raid.removed |= (uint64_t)(below && strcmp(below->type, "error") == 0) << k / 2;
    }
    if (raid.legs)
        assess_legs(walk, &raid);
    return !raid.legs || survives(&raid);
}

struct hf_lvm_health hf_lvm_assess(const struct hf_lvm_survey *survey, const char *volume)
{
    struct walk walk = {.survey = survey};
    bool complete = !survey->layout->truncated && first_link(survey->layout, volume) &&
                    is_complete(&walk, volume);
    walk.health.complete = complete;
    return walk.health;
}
