/* zones.c - the default of replicas.cross_site, and the layouts in which that key cannot work. */
#include "config/zones.h"

#include "base/strbuf.h"
#include "config/check.h"
#include "config/replicated.h"
#include "core/format.h"
#include "core/node_set.h"
#include "core/replication/zones.h"

struct layout {
    uint64_t unlabelled;     /* nodes of any members */
    unsigned members;        /* synchronous members */
    unsigned sites, largest; /* their sites, and the most members at one site */
};

static struct layout layout_of(const struct hf_spec *spec, const struct hf_instance_spec *group)
{
    struct layout layout = {0};
    uint64_t left = 0;
    for (uint64_t nodes = hf_spec_possible(spec, group); nodes; nodes &= nodes - 1) {
        uint8_t n = (uint8_t)__builtin_ctzll(nodes);
        const struct hf_instance_spec *member = hf_member_find(spec, group, n);
        if (!spec->nodes[n].site[0])
            layout.unlabelled |= hf_bit(n);
        else if (!member || !member->copies.asynchronous)
            left |= hf_bit(n);
    }
    layout.members = hf_count_bits(left);
    for (; left; layout.sites++) {
        const char *site = spec->nodes[__builtin_ctzll(left)].site;
        unsigned before = hf_count_bits(left);
        for (uint8_t n = 0; n < HF_NODES_MAX; n++)
            left &= hf_same_site(site, spec->nodes[n].site) ? ~hf_bit(n) : UINT64_MAX;
        if (before - hf_count_bits(left) > layout.largest)
            layout.largest = before - hf_count_bits(left);
    }
    return layout;
}

/* Whether commits would wait for two replicas although the engine cannot: a local one that can take
 * over, and a never-promoted one at another site. */
static bool needs_second_ack(const struct hf_spec *spec, const struct hf_instance_spec *group)
{
    unsigned candidates = 0, last = 0;
    for (uint64_t nodes = hf_spec_possible(spec, group); nodes; nodes &= nodes - 1) {
        unsigned n = (unsigned)__builtin_ctzll(nodes);
        const struct hf_instance_spec *member = hf_member_find(spec, group, n);
        if (member && (member->copies.asynchronous || member->copies.never_promoted))
            continue;
        if (candidates && !hf_same_site(spec->nodes[last].site, spec->nodes[n].site))
            return false;
        last = n;
        candidates++;
    }
    return group->copies.single_ack && candidates > 1 && layout_of(spec, group).sites > 1;
}

bool hf_zones_are_labelled(const struct hf_spec *spec, const struct hf_instance_spec *group)
{
    return layout_of(spec, group).sites > 0;
}

uint64_t hf_zones_unlabelled(const struct hf_spec *spec, const struct hf_instance_spec *group)
{
    return layout_of(spec, group).unlabelled;
}

/* After the loss of the largest site, the new primary must still find a replica. */
bool hf_zones_default_required(const struct hf_spec *spec, const struct hf_instance_spec *group)
{
    struct layout layout = layout_of(spec, group);
    return group->copies.cross_site == HF_CROSS_SITE_REQUIRED ? layout.members > 1
                                                              : layout.members > layout.largest + 1;
}

uint8_t hf_zones_default(const struct hf_reader *r, unsigned i,
                         const struct hf_instance_spec *before)
{
    const struct hf_instance_spec *group = &r->spec->instances[i];
    const struct hf_yaml *copies = hf_yaml_get(r->instances[i], "copies");
    struct layout layout = layout_of(r->spec, group);
    if (before)
        return before->copies.cross_site;
    if (r->format < HF_FORMAT_FOURTH || layout.unlabelled || layout.sites < 2 ||
        needs_second_ack(r->spec, group))
        return HF_CROSS_SITE_OFF;
    bool required = hf_yaml_get(copies, "required") ? group->copies.required > 0
                                                    : layout.members > layout.largest + 1;
    if (!required && hf_yaml_get(copies, "preferred") && !group->copies.preferred)
        return HF_CROSS_SITE_OFF;
    return required && layout.sites > 2 ? HF_CROSS_SITE_REQUIRED : HF_CROSS_SITE_PREFERRED;
}

static void refuse_unlabelled(struct hf_reader *r, const struct hf_yaml *at, const char *mode,
                              uint64_t nodes)
{
    struct hf_strbuf HF_STRBUF_CLEANUP names;
    hf_strbuf_init(&names);
    for (; nodes; nodes &= nodes - 1)
        hf_strbuf_addf(&names, "%s%s", names.length ? ", " : "",
                       r->spec->nodes[__builtin_ctzll(nodes)].name);
    hf_fault(r, at,
             "replicas.cross_site is %s, but these nodes have no site label: %s.\n"
             "  Set `site` on the node of every member, or set `replicas: {cross_site: off}`.",
             mode, hf_strbuf_ok(&names) ? names.data : "");
}

/* Adding or removing a node, or forcing quorum, can leave a layout that would be refused. A file
 * may describe that state. */
static bool keeps_layout(const struct hf_reader *r, const struct hf_instance_spec *group,
                         const struct hf_instance_spec *before)
{
    if (!before || before->copies.cross_site < group->copies.cross_site)
        return false;
    struct layout now = layout_of(r->spec, group), had = layout_of(r->current, before);
    return now.unlabelled == had.unlabelled && now.sites == had.sites;
}

void hf_check_zones(struct hf_reader *r, unsigned i, const struct hf_instance_spec *before)
{
    const struct hf_instance_spec *group = &r->spec->instances[i];
    const struct hf_copies_spec *rule = &group->copies;
    if (rule->cross_site == HF_CROSS_SITE_OFF)
        return;
    const struct hf_yaml *at = hf_check_at(r->instances[i], "copies");
    bool strict = rule->cross_site == HF_CROSS_SITE_REQUIRED;
    const char *mode = strict ? "required" : "preferred";
    struct layout layout = layout_of(r->spec, group);
    bool known = keeps_layout(r, group, before);
    if (!hf_spec_is_group(group))
        hf_fault(r, at,
                 "replicas.cross_site needs `storage: replicated`: an instance on shared disks "
                 "has no fixed site.\n  Remove replicas.cross_site.");
    else if (layout.unlabelled && !known)
        refuse_unlabelled(r, at, mode, layout.unlabelled);
    else if (layout.sites < 2 && !known)
        hf_fault(r, at,
                 "replicas.cross_site is %s, but all synchronous members are at one site.\n"
                 "  Add a member at another site, or set `replicas: {cross_site: off}`.",
                 mode);
    else if (needs_second_ack(r->spec, group) && !(known && needs_second_ack(r->current, before)))
        hf_fault(r, at,
                 "replicas.cross_site is %s, but all members that can be promoted are at one site. "
                 "%s cannot wait for both a local replica and one at another site.\n"
                 "  Remove `promote: false` from a member at another site, or set "
                 "`replicas: {cross_site: off}`.",
                 mode, hf_engine(group->engine.type)->name);
    else if (strict && !rule->required)
        hf_fault(r, at,
                 "replicas.cross_site is required, but replicas.required is 0, which lets the "
                 "primary commit alone.\n"
                 "  Set replicas.required to 1, or replicas.cross_site to preferred.");
    else if (!rule->required && !rule->preferred)
        hf_fault(r, at,
                 "replicas.cross_site is preferred, but commits wait for no replica.\n"
                 "  Set replicas.preferred to 1, or replicas.cross_site to off.");
}
