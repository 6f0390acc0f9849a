/* Warnings of the files of roles, by what the nodes told of theirs. */
#include "base/json.h"
#include "base/strbuf.h"
#include "daemon/status/warning.h"

static void warn_of_one(json_t *list, const char *node, const json_t *note)
{
    if (hf_json_text(note, "fault")[0])
        hf_warning_hint(
            hf_warning(list, HF_WARNING_ROLES_FILE, "on %s: %s", node, hf_json_text(note, "fault")),
            "Fix the file as root; changes take effect immediately. To verify, run: "
            "holdfast inspect roles");
    if (hf_json_text(note, "missing")[0])
        hf_warning_hint(hf_warning(list, HF_WARNING_ROLES_GROUP,
                                   "on %s, roles are assigned to groups that do not exist: %s",
                                   node, hf_json_text(note, "missing")),
                        "Correct the name in /etc/holdfast/roles, or create the group.");
}

void hf_warn_roles(json_t *list, const char *const names[HF_NODES_MAX],
                   const json_t *const notes[HF_NODES_MAX])
{
    struct hf_strbuf HF_STRBUF_CLEANUP others;
    unsigned first = HF_NODES_MAX;
    hf_strbuf_init(&others);
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const json_t *sum = json_object_get(notes[n], "sum");
        warn_of_one(list, names[n], notes[n]);
        if (!sum || hf_json_text(notes[n], "fault")[0])
            continue;
        if (first == HF_NODES_MAX)
            first = n;
        else if (!json_equal(sum, json_object_get(notes[first], "sum")))
            hf_strbuf_addf(&others, "%s%s", others.length ? ", " : "", names[n]);
    }
    if (others.length)
        hf_warning_hint(hf_warning(list, HF_WARNING_ROLES_DIFFER,
                                   "the roles on %s differ from those on %s", others.data,
                                   names[first]),
                        "Use the same /etc/holdfast/roles on every node. To verify, run: holdfast "
                        "inspect roles");
}
