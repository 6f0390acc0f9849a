/* A request that changes something, as the arguments and options of the command line's verb. */
#include <string.h>

#include "base/json.h"
#include "cli/api/api.h"
#include "daemon/words/reply.h"

/* Takes the field out of what the daemon gets. */
static json_t *take_flag(json_t *request, const char *field, bool *ret)
{
    const json_t *value = json_object_get(request, field);
    if (value && !json_is_boolean(value))
        return hf_control_errorf("bad-request", NULL, "the field '%s' must be true or false",
                                 field);
    *ret = json_is_true(value);
    (void)json_object_del(request, field);
    return NULL;
}

static json_t *take_fields(struct hf_api_command *command)
{
    struct hf_error error;
    json_t *refusal = take_flag(command->request, "dry_run", &command->options.dry_run);
    if (!refusal)
        refusal = take_flag(command->request, "yes", &command->options.yes);
    bool keep_secrets = false;
    if (!refusal && hf_json_is(command->request, "verb", "apply"))
        refusal = take_flag(command->request, "keep_secrets", &keep_secrets);
    if (!refusal && hf_json_is(command->request, "verb", "apply"))
        refusal = hf_api_resolve(command->request);
    if (!refusal && keep_secrets)
        refusal = hf_api_keep_secrets(command->request);
    if (!refusal && hf_control_parse(command->request, &command->parsed, &error) < 0)
        refusal = hf_control_error("bad-request", error.text,
                                   "Every command also accepts the fields 'dry_run' and 'yes'; "
                                   "apply also accepts 'keep_secrets'.");
    return refusal;
}

static void as_typed(struct hf_api_command *command)
{
    const struct hf_control_request *parsed = &command->parsed;
    struct hf_options *options = &command->options;
    bool removes = parsed->verb == HF_CONTROL_REMOVE;
    const char *words[] = {removes ? "remove" : "", parsed->text ? parsed->file_name : "",
                           parsed->instance, parsed->node};
    for (size_t w = 0; w < sizeof(words) / sizeof(words[0]); w++)
        if (words[w][0])
            options->arguments[options->argument_count++] = words[w];
    options->json = true;
    options->force = parsed->force;
    options->override = parsed->override_survive;
    options->timeout_s = HF_ADMIT_BUDGET_MS / 1000;
    command->action =
        (struct hf_admit_action){.verb = removes ? "node" : hf_control_verb_word(parsed->verb),
                                 .options = options,
                                 .name = parsed->file_name,
                                 .text = parsed->text,
                                 .length = parsed->text_length,
                                 .always = options->dry_run};
}

static json_t *dry_run(struct hf_api_command *command)
{
    struct hf_api_cluster cluster;
    json_t *line = hf_api_cluster_get(&cluster);
    if (!line)
        line = hf_api_foresee(command, &cluster);
    if (!line)
        line = hf_api_foretell(command, &cluster, json_object());
    hf_api_cluster_release(&cluster);
    return line;
}

static json_t *run(struct hf_api_command *command)
{
    json_t *admission = NULL;
    if (command->parsed.verb == HF_CONTROL_APPLY)
        return hf_api_apply(command);
    if (command->options.dry_run)
        return dry_run(command);
    json_t *refusal = hf_api_admit(command, &admission);
    return refusal ? refusal : hf_api_give(command, admission);
}

json_t *hf_api_action(const json_t *request)
{
    struct hf_api_command command = {.request = json_deep_copy(request)};
    if (!command.request)
        return hf_api_no_memory();
    hf_strbuf_init(&command.notes);
    json_t *line = take_fields(&command);
    if (!line) {
        as_typed(&command);
        line = run(&command);
    }
    hf_strbuf_release(&command.notes);
    json_decref(command.request);
    return line;
}
