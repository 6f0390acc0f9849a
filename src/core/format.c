/* format.c - what a specification, a state or a record of a journal needs of a format. */
#include "core/format.h"

#include <string.h>

#include "core/message.h"
#include "core/relation.h"
#include "core/tables.h"

static uint16_t later(uint16_t a, uint16_t b)
{
    return a > b ? a : b;
}

/* Released versions know neither NFS nor the order in which to mount nested file systems. */
static bool has_new_layout(const struct hf_instance_spec *spec)
{
    for (unsigned d = 0; d < spec->disk_count; d++) {
        size_t length = strlen(spec->disks[d].mount);
        for (unsigned k = 0; length && k < spec->disk_count; k++)
            if (!memcmp(spec->disks[k].mount, spec->disks[d].mount, length) &&
                spec->disks[k].mount[length] == '/')
                return true;
    }
    return hf_spec_uses_nfs(spec);
}

/* Daemons that speak only format 1 or 2 cannot decode an instance beyond these limits. */
static bool exceeds_second_format(const struct hf_instance_spec *spec)
{
    bool exceeds = spec->disk_count > 4 || spec->database_count > 16 ||
                   spec->health.check_count > 4 || spec->after_count > 8 || spec->apart_count > 8 ||
                   spec->together_count > 8 || strlen(spec->engine.settings) > 511 ||
                   strlen(spec->degraded_settings) > 511;
    for (unsigned d = 0; d < spec->disk_count; d++)
        exceeds |= strlen(spec->disks[d].options) > 63;
    for (unsigned c = 0; c < spec->health.check_count; c++)
        exceeds |= strlen(spec->health.checks[c].query) > 199;
    return exceeds || has_new_layout(spec);
}

/* Older daemons would replace the instance's settings with a member's, instead of merging them. */
static bool has_own_settings(const struct hf_spec *spec, const struct hf_instance_spec *one)
{
    return hf_spec_is_member(one) && one->engine.settings[0] &&
           strcmp(one->engine.settings, spec->instances[one->copies.follows - 1].engine.settings) !=
               0;
}

/* Older daemons would leave companions and placement rules behind after a promotion. */
static bool follows_primary(const struct hf_spec *spec, uint16_t i)
{
    const struct hf_instance_spec *one = &spec->instances[i];
    if (one->copies.follows)
        return spec->instances[one->copies.follows - 1].companion_count;
    return (one->copies.site[0] && one->companion_count) ||
           (hf_spec_is_group(one) && hf_has_placement_rule(spec, i));
}

uint16_t hf_spec_format(const struct hf_spec *spec)
{
    uint16_t needs = hf_table_needs(&hf_table_cluster_spec, &spec->cluster);
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (spec->nodes[n].name[0])
            needs = later(needs, hf_table_needs(&hf_table_node_spec, &spec->nodes[n]));
    }
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        if (spec->instances[i].name[0] && exceeds_second_format(&spec->instances[i]))
            needs = later(needs, HF_FORMAT_THIRD);
        if (spec->instances[i].name[0] &&
            (has_own_settings(spec, &spec->instances[i]) || follows_primary(spec, (uint16_t)i) ||
             (hf_spec_is_group(&spec->instances[i]) && spec->instances[i].copies.site[0])))
            needs = later(needs, HF_FORMAT_FOURTH);
        if (spec->instances[i].name[0])
            needs = later(needs, hf_table_needs(&hf_table_instance_spec, &spec->instances[i]));
    }
    return needs;
}

void hf_state_limit(struct hf_state *state, uint16_t format)
{
    hf_table_limit(&hf_table_cluster_spec, &state->spec.cluster, format);
    for (unsigned n = 0; n < state->node_end; n++) {
        hf_table_limit(&hf_table_node_spec, &state->spec.nodes[n], format);
        hf_table_limit(&hf_table_node_state, &state->nodes[n], format);
    }
    for (unsigned i = 0; i < state->instance_end; i++) {
        hf_table_limit(&hf_table_instance_spec, &state->spec.instances[i], format);
        hf_table_limit(&hf_table_instance_state, &state->instances[i], format);
    }
    for (unsigned h = 0; h < HF_HISTORY_MAX && h < state->history_count; h++)
        hf_table_limit(&hf_table_history, &state->history[h], format);
}

static uint16_t clamped(uint64_t format)
{
    return format > UINT16_MAX ? UINT16_MAX : (uint16_t)format;
}

static uint16_t of_item(uint8_t type, struct hf_reader_buf *item)
{
    struct hf_record record;
    struct hf_meta meta;
    struct hf_change change;
    if (type == HF_MESSAGE_SNAPSHOT)
        return hf_record_open(item, &record) && record.kind == HF_RECORD_META &&
                       hf_message_read(item, &hf_table_meta, &meta)
                   ? meta.format
                   : 0;
    if (type != HF_MESSAGE_DECISION || !hf_message_read(item, &hf_table_change, &change))
        return 0;
    return change.type == HF_CHANGE_FORMAT ? clamped(change.number) : 0;
}

uint16_t hf_format_of_record(const uint8_t *bytes, size_t length)
{
    struct hf_message message;
    struct hf_reader_buf item;
    uint16_t format = 0;
    if (!hf_message_open(&message, bytes, length))
        return 0;
    while (hf_message_next(&message, &item))
        format = later(format, of_item(message.type, &item));
    return format;
}
