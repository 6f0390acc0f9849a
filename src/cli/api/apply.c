/* The verb apply, by the steps of verbs/apply_text.c. The daemon is asked first: nothing of a text
 * is tried for somebody who may not apply it. */
#include <stdlib.h>

#include "base/json.h"
#include "cli/api/api.h"
#include "cli/exits.h"
#include "cli/host_name.h"
#include "cli/plan/admit.h"
#include "cli/validate/settings.h"
#include "config/config.h"
#include "daemon/words/reply.h"

static json_t *ask_changes(json_t *original)
{
    json_t *request = json_copy(original);
    (void)json_object_del(request, "override_survive"); /* it would be logged */
    if (json_object_set_new(request, "dry_run", json_true()) == 0)
        return hf_api_ask(request);
    json_decref(request);
    return hf_api_no_memory();
}

/* A text with host names does not parse yet. The daemon checks the client's role before the text.
 */
static bool may_look_up(json_t *request, const struct hf_strbuf *text)
{
    struct hf_spec *spec = hf_config_try_parse(text->data, text->length);
    bool has_no_names = spec != NULL;
    free(spec);
    json_auto_t *would = has_no_names ? NULL : ask_changes(request);
    return has_no_names || hf_json_is(json_object_get(would, "error"), "code", "bad-file");
}

json_t *hf_api_resolve(json_t *request)
{
    const json_t *original = json_object_get(request, "text");
    const char *name = hf_json_text(request, "file_name");
    struct hf_strbuf HF_STRBUF_CLEANUP text, HF_STRBUF_CLEANUP errors;
    hf_strbuf_init(&text);
    hf_strbuf_init(&errors);
    if (!json_is_string(original))
        return NULL;
    hf_strbuf_add_bytes(&text, json_string_value(original), json_string_length(original));
    if (!may_look_up(request, &text))
        return NULL;
    struct hf_api_told told = hf_api_told_begin();
    bool resolved = hf_host_names_resolve(name[0] ? name : "cluster.yaml", &text);
    hf_api_told_end(&told, &errors);
    if (!resolved)
        return hf_control_error("bad-file", errors.data, NULL);
    return json_object_set_new(request, "text", json_stringn(text.data, text.length)) == 0
               ? NULL
               : hf_api_no_memory();
}

static json_t *refuse_unworkable(struct hf_api_command *command)
{
    const struct hf_admit_action *file = &command->action;
    struct hf_api_told told = hf_api_told_begin();
    int code = hf_settings_try(file->verb, file->text, file->length);
    if (code == HF_EXIT_OK)
        code = hf_admit_works(file->verb, file->name, file->text, file->length,
                              command->options.force);
    hf_api_told_end(&told, &command->notes);
    if (code == HF_EXIT_OK)
        return NULL;
    return hf_control_error(
        code == HF_EXIT_FILE ? "bad-file" : "would-not-work",
        command->notes.length
            ? command->notes.data
            : "the configuration was rejected; run `holdfast apply --dry-run` for details",
        NULL);
}

static json_t *dry_run(struct hf_api_command *command, json_t *would)
{
    struct hf_api_cluster cluster;
    json_t *line = hf_api_cluster_get(&cluster);
    if (!line)
        line = hf_api_foresee(command, &cluster);
    if (!line)
        line = hf_api_foretell(command, &cluster, json_incref(would));
    hf_api_cluster_release(&cluster);
    return line;
}

static json_t *make_changes(struct hf_api_command *command)
{
    json_t *admission = NULL;
    json_t *refusal = hf_api_admit(command, &admission);
    if (!refusal)
        return hf_api_give(command, admission);
    json_decref(admission);
    return refusal;
}

static json_t *apply(struct hf_api_command *command)
{
    json_t *would = ask_changes(command->request);
    json_t *data = json_object_get(would, "data");
    bool nothing = json_array_size(json_object_get(data, "changes")) == 0;
    if (!hf_json_bool(would, "ok") || (nothing && !command->options.dry_run))
        return would;
    json_t *line = refuse_unworkable(command);
    if (!line)
        line = command->options.dry_run ? dry_run(command, data) : make_changes(command);
    json_decref(would);
    return line;
}

/* The API has its own code for a conflict with "edits". */
json_t *hf_api_apply(struct hf_api_command *command)
{
    json_t *line = apply(command);
    if (!command->parsed.edits ||
        !hf_json_is(json_object_get(line, "error"), "code", "config-conflict"))
        return line;
    json_decref(line);
    return hf_control_errorf("changed-meanwhile",
                             "Reload the configuration and make your change again.",
                             "your change is based on configuration version %u, which is no longer "
                             "active; nothing was changed",
                             command->parsed.edits);
}
