/* stale.c - warnings and answers about older data, and about storage that can expose it. */
#include "daemon/status/stale.h"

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
                             "recopy. Otherwise, take the instance offline and check its disks. "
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

void hf_warn_stale(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    warn_older(input, list, i);
    warn_volume(input, list, i);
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
