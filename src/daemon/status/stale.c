/* stale.c - warnings and answers about older data, and about storage that can expose it. */
#include "daemon/status/stale.h"

#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "base/json.h"
#include "base/volume.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"

#define WARN_MS UINT64_C(900000) /* long enough for alerts and monitoring to see it */
#define STARTED_OLDER                                                                              \
    "was started on data that is older than the data it last served, or was replaced"

static void warn_older(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    const struct hf_spec *spec = &input->state->spec;
    uint64_t since_ms = input->state->instances[i].stamp.older_ms;
    if (!since_ms || input->wall_ms >= since_ms + WARN_MS || since_ms >= input->wall_ms + WARN_MS)
        return;
    json_t *warning =
        hf_warning(list, HF_WARNING_DATA_OLDER, "%s " STARTED_OLDER, spec->instances[i].name);
    hf_warning_hint(warning, "This is expected after a restore; rebuild any replicas with holdfast "
                             "rebuild. Otherwise, take the instance offline and check its disks. "
                             "This warning lasts 15 minutes.");
    (void)json_object_set_new(warning, "instance", hf_json_instance(spec, i));
    (void)json_object_set_new(warning, "since_ms", json_integer((json_int_t)since_ms));
}

static bool is_volume(const struct hf_status_input *input, uint16_t i, const char *device)
{
    const struct hf_spec *spec = &input->state->spec;
    for (uint8_t n = 0; n < input->state->node_end; n++) {
        if (json_object_get(json_object_get(hf_status_notes_of(input, n), "volumes"), device) &&
            hf_spec_possible(spec, &spec->instances[i]) >> n & 1)
            return true;
    }
    return false;
}

static void warn_volume(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    const struct hf_instance_spec *instance = &input->state->spec.instances[i];
    for (unsigned d = 0; d < instance->disk_count; d++) {
        if (hf_spec_is_local(&input->state->spec, i) ||
            !is_volume(input, i, instance->disks[d].device))
            continue;
        json_t *warning = hf_warning(
            list, HF_WARNING_DISK_LVM,
            "%s is on an LVM logical volume (%s) that Holdfast cannot activate during a failover",
            instance->name, instance->disks[d].device);
        hf_warning_hint(warning, "Name the volume /dev/VG/LV, give the instance its own volume "
                                 "group, and list each encrypted physical volume with its "
                                 "key_file. Until then, do not run pvmove or lvextend.");
        (void)json_object_set_new(warning, "instance", hf_json_instance(&input->state->spec, i));
        return;
    }
}

static void add_degraded(const struct hf_state *state, json_t *list, uint16_t i, uint8_t node,
                         const char *group, const char *word)
{
    const char *name = state->spec.instances[i].name;
    const char *problem = "lacks a physical volume";
    char hint[HF_ERROR_TEXT_MAX] = "Restore the LUN; Holdfast then reserves and resynchronizes it. "
                                   "To replace it, see docs/how-to/storage-layouts.md.";
    if (strcmp(word, "rebuilding") == 0) {
        problem = "has a RAID leg or physical volume that is not synchronized";
        (void)snprintf(hint, sizeof(hint),
                       "Check the progress with `lvs -a %s` on the owner. Replace a removed leg "
                       "with `lvconvert --repair`.",
                       group);
    } else if (strcmp(word, "unproven") == 0 && state->instances[i].owner == HF_NODE_NONE) {
        problem = "lacks a RAID leg that might have newer data, so the instance cannot start there";
        (void)snprintf(hint, sizeof(hint),
                       "Restore the LUN. Or, to lose any commits that only it has, unmap it and "
                       "run `holdfast offline %s`, then `vgreduce --removemissing --force %s` on "
                       "the node that it names, then `holdfast online %s`.",
                       name, group, name);
    }
    json_t *warning = hf_warning(list, HF_WARNING_VOLUME_DEGRADED, "%s: volume group %s on %s %s",
                                 name, group, hf_name_node(&state->spec, node), problem);
    hf_warning_hint(warning, hint);
    (void)json_object_set_new(warning, "instance", hf_json_instance(&state->spec, i));
}

/* One warning for the instance: what prevents a start, or else the owner's view if it has one. */
static void warn_degraded(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_spec *instance = &state->spec.instances[i];
    struct hf_volume_name name;
    const char *chosen = NULL;
    uint8_t node = HF_NODE_NONE;
    for (uint8_t n = 0; n < state->node_end; n++) {
        const json_t *all = json_object_get(hf_status_notes_of(input, n), "degraded_volumes");
        if (!json_object_size(all) || !state->nodes[n].up ||
            !(hf_spec_possible(&state->spec, instance) >> n & 1))
            continue;
        for (unsigned d = 0; d < instance->disk_count; d++) {
            const char *word = hf_json_text(all, instance->disks[d].device);
            uint8_t owner = state->instances[i].owner;
            bool preferred = owner == HF_NODE_NONE ? strcmp(word, "unproven") == 0 : n == owner;
            if (word[0] && (!chosen || preferred) &&
                hf_volume_parse(instance->disks[d].device, &name)) {
                chosen = word;
                node = n;
            }
        }
    }
    if (chosen)
        add_degraded(state, list, i, node, name.group, chosen);
}

void hf_warn_stale(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    warn_older(input, list, i);
    warn_volume(input, list, i);
    warn_degraded(input, list, i);
}

json_t *hf_stale_annotate(const struct hf_state *state, uint16_t i, uint32_t before, json_t *answer)
{
    const struct hf_instance_state *now = &state->instances[i];
    json_t *data = json_object_get(answer, "data");
    const char *text = json_string_value(json_object_get(data, "text"));
    if (now->stamp.refused)
        (void)json_object_set_new(json_object_get(answer, "error"), "data_older", json_true());
    if (text && now->stamp.older_generation > before) {
        (void)json_object_set_new(data, "data_older", json_true());
        (void)json_object_set_new(
            data, "text",
            json_sprintf("%s; warning: %s " STARTED_OLDER, text, state->spec.instances[i].name));
    }
    return answer;
}

/* The last owner is not the holder if its start failed before it had reserved the disks. A node
 * that has read the disks decides; otherwise the latest observation does. */
uint8_t hf_reservation_node(const struct hf_status_input *input, uint16_t i)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_state *now = &state->instances[i];
    uint8_t holder = hf_reserved_for(state, i);
    if (holder == HF_NODE_NONE)
        return HF_NODE_NONE;
    json_int_t latest = 0;
    for (uint8_t n = 0; n < state->node_end; n++) {
        const json_t *seen =
            json_object_get(json_object_get(hf_status_notes_of(input, n), "holders"),
                            state->spec.instances[i].name);
        if (!seen || !state->nodes[n].up || hf_json_int(seen, "generation") != now->generation)
            continue;
        if (!hf_json_bool(seen, "read") && hf_json_int(seen, "since") < latest)
            continue;
        latest = hf_json_int(seen, "since");
        json_int_t id = hf_json_int(seen, "id");
        holder = id > 0 && id <= state->node_end ? (uint8_t)(id - 1) : HF_NODE_NONE;
        if (hf_json_bool(seen, "read"))
            break;
    }
    return holder;
}
