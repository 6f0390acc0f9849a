/* set_aside.c - the data that the nodes have set aside (daemon/modules/set_aside). */
#include <string.h>

#include "base/json.h"
#include "base/size.h"
#include "base/strbuf.h"
#include "daemon/status/warning.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

static uint8_t holder_of(const struct hf_state *state, uint16_t i)
{
    return hf_is_member(state, i) ? hf_member_node(&state->spec.instances[i])
                                  : state->instances[i].owner;
}

static const json_t *list_of(const struct hf_status_input *input, uint16_t i)
{
    const json_t *report = hf_status_notes_of(input, holder_of(input->state, i));
    return json_object_get(json_object_get(report, "set_aside"),
                           input->state->spec.instances[i].name);
}

/* The engine's user chooses the names, and root runs the command. */
static void add_quoted(struct hf_strbuf *out, const char *path)
{
    hf_strbuf_add(out, " '");
    for (; path && *path; path++)
        hf_strbuf_addf(out, *path == '\'' ? "'\\%c'" : "%c", *path);
    hf_strbuf_add(out, "'");
}

static void add_removal(struct hf_strbuf *out, const json_t *entry)
{
    const json_t *elsewhere = json_object_get(entry, "elsewhere");
    hf_strbuf_add(out, "rm -r --");
    add_quoted(out, hf_json_text(entry, "path"));
    for (size_t n = 0; n < json_array_size(elsewhere); n++)
        add_quoted(out, json_string_value(json_array_get(elsewhere, n)));
}

static json_t *entry_json(const struct hf_state *state, uint16_t i, const json_t *entry)
{
    struct hf_strbuf HF_STRBUF_CLEANUP removal;
    hf_strbuf_init(&removal);
    add_removal(&removal, entry);
    return json_pack(
        "{s:o, s:o, s:o, s:o, s:I, s:o}", "instance", hf_json_instance(&state->spec, i), "node",
        hf_json_node(&state->spec, holder_of(state, i)), "path",
        hf_control_text(hf_json_text(entry, "path")), "before",
        hf_control_text(hf_json_text(entry, "action")), "bytes",
        (json_int_t)hf_json_int(entry, "bytes"), "remove", hf_control_text(removal.data));
}

void hf_status_add_set_aside(const struct hf_status_input *input, json_t *status)
{
    json_auto_t *all = json_array();
    for (uint16_t i = 0; i < input->state->instance_end; i++) {
        const json_t *list = list_of(input, i);
        for (size_t n = 0; n < json_array_size(list); n++)
            (void)json_array_append_new(all, entry_json(input->state, i, json_array_get(list, n)));
    }
    if (json_array_size(all))
        (void)json_object_set(status, "set_aside", all);
}

/* An administrator has asked for a restore or an upgrade, and was told where the data goes. */
void hf_warn_set_aside(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    const struct hf_spec *spec = &input->state->spec;
    const json_t *entries = list_of(input, i);
    const char *cause = "";
    uint64_t bytes = 0;
    struct hf_strbuf HF_STRBUF_CLEANUP hint;
    hf_strbuf_init(&hint);
    for (size_t n = 0; n < json_array_size(entries); n++) {
        const json_t *entry = json_array_get(entries, n);
        if (!hf_json_is(entry, "action", "rebuild"))
            continue;
        bytes += hf_json_uint(entry, "bytes");
        cause = hf_json_text(entry, "cause");
        hf_strbuf_clear(&hint);
        hf_strbuf_addf(
            &hint, "Save any rows that you need (docs/how-to/retained-data.md). Then run on %s: ",
            spec->nodes[holder_of(input->state, i)].name);
        add_removal(&hint, entry);
    }
    if (!hint.length)
        return;
    json_t *warning = hf_warning(list, HF_WARNING_DATA_SET_ASIDE,
                                 "%s has set %s of data aside, which may hold acknowledged commits "
                                 "that the primary lacks",
                                 spec->instances[i].name, hf_size((double)bytes).text);
    (void)json_object_set_new(warning, "instance", hf_json_instance(spec, i));
    hf_warning_hint(warning, hint.data);
    if (cause[0])
        (void)json_object_set_new(warning, "detail", hf_control_text(cause));
}
