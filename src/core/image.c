/*
 * image.c - whether bytes that came from a file may be a core: all that decoding them field by
 * field would have guaranteed, by the same tables.
 */
#include "core/image.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/local.h"
#include "core/membership.h"
#include "core/tables.h"
#include "core/valid.h"

#include <string.h>

size_t hf_core_image_size(void)
{
    return offsetof(struct hf_core, order_version);
}

size_t hf_spec_image_size(const struct hf_spec *spec)
{
    size_t end = HF_INSTANCES_MAX;
    while (end && !spec->instances[end - 1].name[0])
        end--;
    return offsetof(struct hf_spec, instances) + end * sizeof(spec->instances[0]);
}

void hf_core_image_spans(const struct hf_core *core, struct hf_image_span spans[HF_IMAGE_SPANS])
{
    /* In address order. An inactive specification is overwritten before its next use. */
    const struct {
        const struct hf_spec *spec;
        bool active;
    } specs[HF_IMAGE_SPANS - 1] = {{&core->state.spec, true},
                                   {&core->stage.spec, core->stage.active},
                                   {&core->outgoing.spec, core->outgoing.active},
                                   {&core->incoming.spec, core->receiving}};
    spans[0].from = 0;
    for (unsigned s = 0; s < HF_IMAGE_SPANS - 1; s++) {
        size_t at = (size_t)((const uint8_t *)specs[s].spec - (const uint8_t *)core);
        HF_ASSERT(at >= spans[s].from);
        spans[s].to = at + (specs[s].active ? hf_spec_image_size(specs[s].spec)
                                            : offsetof(struct hf_spec, instances));
        spans[s + 1].from = at + sizeof(struct hf_spec);
    }
    spans[HF_IMAGE_SPANS - 1].to = hf_core_image_size();
}

static bool text_ends(const uint8_t *text, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        if (!text[i])
            return true;
    }
    return false;
}

static bool sane(const struct hf_table *table, const void *structure);

static bool field_sane(const struct hf_field *field, const uint8_t *at)
{
    const uint8_t *value = at + field->offset;
    uint64_t used = field->count_offset == HF_NO_COUNT
                        ? field->count
                        : hf_number_load(at + field->count_offset, field->count_size);
    if (used > field->count)
        return false;
    for (unsigned i = 0; i < used; i++, value += field->size) {
        bool fine = true;
        if (field->kind == HF_FIELD_TEXT)
            fine = text_ends(value, field->size);
        else if (field->kind == HF_FIELD_BOOL)
            fine = *value <= 1;
        else if (field->kind == HF_FIELD_STRUCT)
            fine = sane(field->table, value);
        if (!fine)
            return false;
    }
    return true;
}

/* What decoding by the table would have guaranteed. */
static bool sane(const struct hf_table *table, const void *structure)
{
    const uint8_t *at = structure;
    uint16_t ext_len = 0;
    if (table->ext_offset != HF_NO_COUNT)
        memcpy(&ext_len, at + table->ext_len_offset, sizeof(ext_len));
    for (unsigned f = 0; f < table->field_count; f++) {
        if (!field_sane(&table->fields[f], at))
            return false;
    }
    return ext_len <= HF_EXT_MAX;
}

bool hf_spec_image_valid(const struct hf_spec *spec)
{
    bool fine =
        sane(&hf_table_cluster_spec, &spec->cluster) && hf_cluster_spec_valid(&spec->cluster);
    for (unsigned n = 0; n < HF_NODES_MAX && fine; n++)
        fine = sane(&hf_table_node_spec, &spec->nodes[n]) && hf_node_spec_valid(&spec->nodes[n]);
    for (unsigned i = 0; i < HF_INSTANCES_MAX && fine; i++)
        fine = sane(&hf_table_instance_spec, &spec->instances[i]) &&
               hf_instance_spec_valid(&spec->instances[i]);
    return fine;
}

static bool ends_valid(const struct hf_state *state)
{
    return state->instance_end <= HF_INSTANCES_MAX && state->node_end <= HF_NODES_MAX;
}

static bool state_valid(const struct hf_state *state)
{
    bool fine = ends_valid(state) && state->format >= HF_FORMAT_FIRST &&
                state->format <= HF_FORMAT_PLANNED && hf_spec_image_valid(&state->spec) &&
                hf_versions_valid(&state->versions) && sane(&hf_table_patch, &state->patch) &&
                hf_patch_valid(&state->patch);
    for (unsigned slot = 0; slot < HF_OPERATIONS_MAX && fine; slot++)
        fine = sane(&hf_table_operation, &state->operations[slot]) &&
               hf_operation_valid(&state->operations[slot]);
    for (unsigned n = 0; n < HF_NODES_MAX && fine; n++)
        fine =
            sane(&hf_table_node_state, &state->nodes[n]) && hf_node_state_valid(&state->nodes[n]);
    for (unsigned i = 0; i < HF_INSTANCES_MAX && fine; i++)
        fine = sane(&hf_table_instance_state, &state->instances[i]) &&
               hf_instance_state_valid(&state->instances[i]);
    return fine;
}

static bool local_valid(const struct hf_core *core)
{
    bool fine = true;
    for (unsigned i = 0; i < HF_INSTANCES_MAX && fine; i++) {
        const struct hf_local *local = &core->local[i];
        fine = local->phase < HF_PHASE_COUNT && hf_local_in_order(local) &&
               local->heir.owner < HF_NODES_MAX && local->announces <= HF_ANNOUNCES &&
               text_ends((const uint8_t *)local->text, sizeof(local->text)) &&
               sane(&hf_table_report, &core->reports[i]) &&
               (core->ahead[i].node < HF_NODES_MAX || !core->ahead[i].generation);
    }
    return fine;
}

static bool queue_valid(const struct hf_core *core)
{
    bool fine = core->queue_count <= HF_QUEUE_MAX;
    for (unsigned q = 0; fine && q < core->queue_count; q++)
        fine = sane(&hf_table_head, &core->queue[q].head);
    for (unsigned a = 0; fine && a < HF_ASKED_MAX; a++)
        fine = sane(&hf_table_asked, &core->asked[a]);
    return fine && sane(&hf_table_head, &core->outgoing.request);
}

static bool config_valid(const struct hf_core_config *config)
{
    return config->node < HF_NODES_MAX && config->speaks >= HF_FORMAT_FIRST &&
           config->speaks <= HF_FORMAT_PLANNED &&
           text_ends((const uint8_t *)config->cluster, sizeof(config->cluster)) &&
           text_ends((const uint8_t *)config->name, sizeof(config->name)) &&
           text_ends((const uint8_t *)config->public_address, HF_ADDRESS_MAX) &&
           text_ends((const uint8_t *)config->private_address, HF_ADDRESS_MAX);
}

/* What is under way; what is not may hold anything that was decoded once. */
static bool rooms_valid(const struct hf_core *core)
{
    return core->stage.instance_end <= HF_INSTANCES_MAX && ends_valid(&core->incoming) &&
           (!core->receiving || state_valid(&core->incoming)) &&
           (!core->stage.active || core->stage.broken || hf_spec_image_valid(&core->stage.spec)) &&
           (!core->outgoing.active || hf_spec_image_valid(&core->outgoing.spec));
}

/* These flags select what else is checked, so every reader must agree on their values. */
static bool flags_valid(const struct hf_core *core)
{
    const bool *flags[] = {&core->receiving,       &core->stage.active, &core->stage.broken,
                           &core->outgoing.active, &core->synced_self,  &core->behind};
    for (size_t k = 0; k < sizeof(flags) / sizeof(flags[0]); k++) {
        if (*(const uint8_t *)flags[k] > 1)
            return false;
    }
    return true;
}

bool hf_core_image_valid(const struct hf_core *core)
{
    return !core->out && flags_valid(core) && config_valid(&core->config) &&
           state_valid(&core->state) && local_valid(core) && queue_valid(core) &&
           rooms_valid(core) && hf_marks_hold(core) && hf_sync_holds(core);
}
