/*
 * fence_kind.c - reads the metadata of a fence agent.
 *
 * Happy path: an `on` that is "automatic" is one that a node needs before it may use its disks: a
 * fabric's, or, with a key to register, a reservation's. Failure modes: what is no metadata says
 * nothing, and the name alone counts. Only the tags are looked at, so warnings of an interpreter
 * before them, or a description that is no XML, change nothing.
 */
#include "driver/power/fence_kind.h"

#include <stddef.h>
#include <string.h>

#include "driver/xml.h"

/* By their metadata nothing tells a helper from a fence. */
static const struct {
    const char *name;
    enum hf_agent_kind kind;
} named[] = {
    {"fence_scsi", HF_AGENT_RESERVATION},       {"fence_mpath", HF_AGENT_RESERVATION},
    {"fence_heuristics_ping", HF_AGENT_HELPER}, {"fence_compute", HF_AGENT_HELPER},
    {"fence_evacuate", HF_AGENT_HELPER},
};

static const json_t *find(const json_t *elements, const char *tag, const char *name)
{
    return hf_json_named(json_object_get(elements, tag), name);
}

struct hf_agent_traits hf_agent_traits_of(const char *program, const char *metadata)
{
    struct hf_agent_traits traits = {HF_AGENT_POWER, .status = true, .off = true, .on = true};
    const char *slash = strrchr(program, '/');
    json_auto_t *elements = hf_xml_elements(metadata);
    traits.unreadable = !elements;
    const json_t *on = find(elements, "action", "on");
    if (json_object_get(elements, "action")) {
        traits.status = find(elements, "action", "status");
        traits.off = find(elements, "action", "off");
        traits.reboot = find(elements, "action", "reboot");
        traits.on = on;
    }
    if (hf_json_is(on, "automatic", "1") || hf_json_is(on, "automatic", "true"))
        traits.kind = find(elements, "parameter", "key") ? HF_AGENT_RESERVATION : HF_AGENT_FABRIC;
    for (size_t k = 0; k < sizeof(named) / sizeof(named[0]); k++) {
        if (strcmp(slash ? slash + 1 : program, named[k].name) == 0 ||
            find(elements, "resource-agent", named[k].name))
            traits.kind = named[k].kind;
    }
    return traits;
}

const char *hf_agent_kind_word(enum hf_agent_kind kind)
{
    static const char *const words[] = {[HF_AGENT_POWER] = "power",
                                        [HF_AGENT_FABRIC] = "fabric",
                                        [HF_AGENT_RESERVATION] = "reservation",
                                        [HF_AGENT_HELPER] = "helper"};
    return words[kind];
}

const char *hf_agent_refusal(const struct hf_agent_traits *traits)
{
    if (traits->unreadable)
        return "cannot be used: reading its metadata requires libxml2. Reinstall that package";
    if (traits->kind == HF_AGENT_RESERVATION)
        return "is not supported, because disk reservations are built in. Replace it with "
               "`reservation` under `fencing`";
    if (traits->kind == HF_AGENT_HELPER)
        return "cannot fence a node: it only assists another agent. Remove it from `fencing`";
    if (!traits->off && !(traits->kind == HF_AGENT_POWER && traits->reboot))
        return "cannot fence a node: its metadata lists no power-off action";
    return NULL;
}
