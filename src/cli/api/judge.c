/* What an action does to the verdict (plan/admit.h), as an answer instead of a question. */
#include "base/json.h"
#include "cli/api/api.h"
#include "cli/api/removal.h"
#include "cli/exits.h"
#include "cli/plan/admit_words.h"
#include "daemon/words/reply.h"

static enum hf_admit_result plan(struct hf_api_command *command, struct hf_admit_plans *ret)
{
    struct hf_api_told told = hf_api_told_begin();
    enum hf_admit_result result = hf_admit_plan(&command->action, ret);
    hf_api_told_end(&told, &command->notes);
    if (result == HF_ADMIT_LATE || result == HF_ADMIT_FAILED)
        hf_strbuf_addf(&command->notes, "the effect on failure tolerance could not be checked%s.\n",
                       result == HF_ADMIT_LATE ? " in time" : "");
    return result;
}

static void add_text(json_t *object, const char *key, struct hf_strbuf *text)
{
    while (text->length && text->data[text->length - 1] == '\n')
        text->data[--text->length] = '\0';
    (void)json_object_set_new(object, key, hf_control_text(text->data));
}

static void say_admission(const struct hf_api_command *command, const struct hf_admit_plans *plans,
                          struct hf_strbuf *out)
{
    const struct hf_plan_comparison *compared = &plans->compared;
    hf_admit_say_verdict("afterwards", plans, out);
    if (hf_admit_is_worse(plans))
        hf_admit_say_worse(&command->action, plans, out);
    else if (compared->was.holds || !compared->will.holds) /* else it is the verdict again */
        hf_admit_say_good(plans, out);
    if (compared->breaks_rule)
        hf_strbuf_addf(out,
                       "This would violate policy.survive: %u (the number of node failures that "
                       "the cluster must tolerate).\n",
                       (unsigned)plans->after->input->survive);
}

json_t *hf_api_foretell(struct hf_api_command *command, const struct hf_api_cluster *cluster,
                        json_t *data)
{
    struct hf_admit_plans plans;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    bool planned = plan(command, &plans) == HF_ADMIT_PLANNED;
    if (command->parsed.verb == HF_CONTROL_RESUME) { /* a node more is never asked about */
        plans.compared.n_worse = 0;
        plans.compared.breaks_rule = false;
    }
    if (planned)
        say_admission(command, &plans, &text);
    json_t *clients = hf_api_clients(command, cluster, &plans, &command->notes);
    json_t *admission = hf_admit_json(planned ? &plans : NULL);
    hf_admit_plans_free(&plans);
    hf_strbuf_add(&text, command->notes.data);
    if (command->parsed.verb == HF_CONTROL_REMOVE) {
        (void)json_object_set_new(data, "secrets", hf_removal_secrets_now(command->parsed.node));
        hf_removal_show(json_object_get(data, "secrets"), command->parsed.node, &text);
    }
    add_text(data, "text", &text);
    if (command->notes.length)
        add_text(data, "notes", &command->notes);
    (void)json_object_set_new(data, "admission", admission);
    if (json_object_set_new(data, "clients", clients) == 0)
        return hf_control_ok(data);
    json_decref(data);
    return hf_control_error("internal", "cannot predict the effect of this command",
                            command->notes.data);
}

static json_t *refusal_for(int leave, const struct hf_api_command *command,
                           const struct hf_admit_plans *plans)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_admit_say_worse(&command->action, plans, &text);
    if (leave == HF_EXIT_RULE)
        hf_strbuf_addf(&text,
                       "This would violate policy.survive: %u (the number of node failures that "
                       "the cluster must tolerate).\n",
                       (unsigned)plans->after->input->survive);
    hf_strbuf_add(&text, "Nothing was changed.");
    json_t *refusal =
        leave == HF_EXIT_RULE
            ? hf_control_error("breaks-rule", text.data,
                               "Run `holdfast plan` to see how to add capacity. In an emergency, "
                               "set the field 'override_survive' to proceed anyway.")
            : hf_control_error("makes-worse", text.data, "To proceed anyway, set the field 'yes'.");
    (void)json_object_set_new(json_object_get(refusal, "error"), "admission", hf_admit_json(plans));
    return refusal;
}

json_t *hf_api_admit(struct hf_api_command *command, json_t **ret_admission)
{
    struct hf_admit_plans plans;
    json_t *refusal = NULL;
    *ret_admission = NULL;
    if (command->parsed.verb == HF_CONTROL_RESUME)
        return NULL;
    enum hf_admit_result result = plan(command, &plans);
    int leave = result == HF_ADMIT_PLANNED ? hf_admit_leave(&command->options, &plans) : HF_EXIT_OK;
    if (leave != HF_EXIT_OK) {
        refusal = refusal_for(leave, command, &plans);
        refusal = refusal ? refusal : json_null(); /* without memory, too, it is not given */
    } else if (result != HF_ADMIT_NOTHING) {
        *ret_admission = hf_admit_json(result == HF_ADMIT_PLANNED ? &plans : NULL);
    }
    hf_admit_plans_free(&plans);
    return refusal;
}

json_t *hf_api_give(struct hf_api_command *command, json_t *admission)
{
    json_t *secrets = command->parsed.verb == HF_CONTROL_REMOVE
                          ? hf_removal_secrets_now(command->parsed.node)
                          : NULL;
    json_t *line = hf_api_pass(command->request);
    json_t *data = json_object_get(line, "data");
    if (secrets)
        (void)json_object_set_new(data, "secrets", secrets);
    if (admission)
        (void)json_object_set_new(data, "admission", admission);
    if (command->notes.length)
        add_text(data, "notes", &command->notes);
    return line;
}
