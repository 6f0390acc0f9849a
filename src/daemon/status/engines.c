/*
 * engines.c - what a failover of a database would lose, or end at, as the nodes told it
 * (daemon/modules/failover_check): said while it runs and nothing has failed.
 */
#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "base/finding_wire.h"
#include "base/strbuf.h"
#include "daemon/status/said.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"
#include "driver/reply.h"

static const json_t *told(const struct hf_status_input *input, uint16_t instance, uint8_t node)
{
    const json_t *engines = json_object_get(hf_status_notes_of(input, node), "engines");
    const char *name = input->state->spec.instances[instance].name;
    return json_object_get(engines, name);
}

#define SOON "Fix this soon: other nodes do not have this data, so move and drain are refused. "

static const char *advice(enum hf_finding_code code)
{
    if (code == HF_FINDING_DATA_MISSING)
        return "This data is currently unavailable to clients. Move the instance back first; "
               "`holdfast history` shows where it ran.";
    if (code == HF_FINDING_TABLESPACE_LOCAL)
        return SOON "You can move tables while the server is running: ALTER TABLE ... SET "
                    "TABLESPACE pg_default; then DROP TABLESPACE.";
    if (code == HF_FINDING_TABLE_LOCAL)
        return SOON
            "Copy the rows into a table without DATA DIRECTORY, then drop the original table.";
    return SOON "Take the instance offline, move the files, and correct the setting or link.";
}

/* What is written there is lost at a power cut, and the next start is refused. */
static void warn_elsewhere(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    const struct hf_spec *spec = &input->state->spec;
    uint8_t owner = input->state->instances[i].owner;
    const json_t *engine = told(input, i, owner);
    for (size_t at = 0; at < json_array_size(json_object_get(engine, "elsewhere")); at++) {
        struct hf_finding found = hf_finding_get(engine, "elsewhere", at);
        const char *shown =
            found.text[0] ? found.text : "some data is outside the instance's disks";
        json_t *warning =
            hf_warning(list, HF_WARNING_DATA_ELSEWHERE, "%s: %s", spec->instances[i].name, shown);
        hf_warning_hint(warning, advice(found.code));
        (void)json_object_set_new(warning, "instance", hf_json_instance(spec, i));
        (void)json_object_set_new(warning, "node", hf_json_node(spec, owner));
    }
}

/* Returns the codes that occur, one bit each. */
static unsigned say_lacks(const json_t *engine, struct hf_strbuf *out)
{
    unsigned codes = 0;
    for (size_t at = 0; at < json_array_size(json_object_get(engine, "lacks")); at++) {
        struct hf_finding found = hf_finding_get(engine, "lacks", at);
        hf_strbuf_addf(out, "%s%s", out->length && found.text[0] ? "; " : "", found.text);
        codes |= 1U << found.code;
    }
    return codes;
}

void hf_said_add_lacks(const json_t *notes, const char *instance, json_t *error)
{
    struct hf_strbuf HF_STRBUF_CLEANUP names;
    const json_t *engine = json_object_get(json_object_get(notes, "engines"), instance);
    hf_strbuf_init(&names);
    (void)say_lacks(engine, &names);
    if (names.length)
        (void)json_object_set_new(error, "detail", hf_control_text(names.data));
}

static void warn_lacks(const struct hf_status_input *input, json_t *list, uint16_t i, uint8_t n)
{
    const struct hf_spec *spec = &input->state->spec;
    struct hf_strbuf HF_STRBUF_CLEANUP names;
    char hint[HF_ERROR_TEXT_MAX];
    hf_strbuf_init(&names);
    unsigned codes = say_lacks(told(input, i, n), &names);
    if (!names.length)
        return;
    json_t *warning =
        hf_warning(list, HF_WARNING_FILE_MISSING, "%s does not meet the requirements of %s: %s",
                   spec->nodes[n].name, spec->instances[i].name, names.data);
    int length = snprintf(hint, sizeof(hint), "Until this is fixed, %s %s.", spec->nodes[n].name,
                          codes >> HF_FINDING_OTHER_VERSION & 1
                              ? "cannot start the instance"
                              : "is used only when no other node is available");
    if (codes >> HF_FINDING_FILE_MISSING & 1)
        (void)snprintf(hint + length, sizeof(hint) - (size_t)length,
                       " Copy each file from %s with the same owner and mode, or keep it in the "
                       "data directory.",
                       hf_name_node(spec, input->state->instances[i].owner));
    hf_warning_hint(warning, hint);
    (void)json_object_set_new(warning, "instance", hf_json_instance(spec, i));
    (void)json_object_set_new(warning, "node", hf_json_node(spec, n));
}

void hf_warn_engine(const struct hf_status_input *input, json_t *list, uint16_t instance)
{
    const struct hf_instance_state *now = &input->state->instances[instance];
    const struct hf_spec *spec = &input->state->spec;
    uint64_t possible = hf_spec_possible(spec, &spec->instances[instance]);
    if (now->phase != HF_ONLINE || now->owner >= HF_NODES_MAX)
        return;
    warn_elsewhere(input, list, instance);
    for (uint8_t n = 0; n < HF_NODES_MAX; n++)
        if (possible >> n & 1 && n != now->owner)
            warn_lacks(input, list, instance, n);
}
