/* describe.c - operations as JSON (docs/reference/control-protocol.md), and their warning. */
#include <string.h>

#include "core/operation/staging.h"
#include "daemon/modules/operations/internal.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

#define ATTENTION_MS (UINT64_C(24) * 3600 * 1000)

static const char *step_state(const struct hf_operation *operation, unsigned s)
{
    if (operation->skipped >> s & 1)
        return "skipped";
    if (s != operation->step || operation->state == HF_OPERATION_DONE)
        return s <= operation->step ? "done" : "pending";
    if (operation->state == HF_OPERATION_RUNNING)
        return "running";
    return operation->state == HF_OPERATION_UNDONE && hf_operation_reverts(operation) ? "done"
                                                                                      : "stopped";
}

/* An instance without replicas has nothing to do in the steps for replicas. */
static void add_step(json_t *list, const struct hf_operation_step *step, const char *prefix,
                     const char *state, bool alone)
{
    if (!alone || !strstr(step->text, "replicas"))
        (void)json_array_append_new(
            list, json_pack("{s:s+, s:s+, s:s, s:b}", "name", prefix, step->name, "text",
                            step->text, prefix[0] ? " while the instance serves" : "", "state",
                            state, "commits", (step->traits & HF_TRAIT_COMMITS) != 0));
}

static json_t *steps_json(const struct hf_state *state, const struct hf_operation *operation)
{
    const struct hf_operation_step *steps = hf_operation_types[operation->kind].steps;
    uint16_t members[HF_MEMBERS_MAX];
    bool alone = operation->instance >= state->instance_end ||
                 hf_copy_members(state, operation->instance, members) == 1;
    bool stages = hf_operation_stages(operation);
    struct hf_operation last_pass = *operation;
    json_t *list = json_array();
    for (uint8_t s = 0; operation->options & HF_WITH_STAGING && steps[s].name; s++)
        if (steps[s].action == HF_DO_MEMBER_JOB && !steps[s].only)
            add_step(list, &steps[s], "pre-", stages ? step_state(operation, s) : "done", alone);
    last_pass.options |= stages ? HF_WITH_STOP_FIRST : 0;
    for (uint8_t s = hf_operation_next(&last_pass, 0); steps[s].name;
         s = hf_operation_next(&last_pass, (uint8_t)(s + 1)))
        add_step(list, &steps[s], "", stages ? "pending" : step_state(operation, s), alone);
    return list;
}

static json_t *instance_of(const struct hf_state *state, const struct hf_operation *operation,
                           const json_t *arguments)
{
    return operation->instance < state->instance_end
               ? hf_json_instance(&state->spec, hf_copy_root(state, operation->instance))
               : json_string(hf_json_text(arguments, "instance"));
}

static json_t *text_of(const struct hf_operation *operation, const json_t *json)
{
    const char *kind = hf_operation_types[hf_operation_shown_kind(operation)].word;
    const char *name = hf_json_text(json, "instance");
    const char *step = hf_operation_step(operation)->text;
    const char *progress = hf_json_text(json, "progress");
    const char *reason = hf_json_text(json_object_get(json, "reason"), "text");
    if (operation->state == HF_OPERATION_RUNNING)
        return json_sprintf("%s of %s: %s%s%s", kind, name, step, progress[0] ? ": " : "",
                            progress);
    if (operation->state == HF_OPERATION_DONE)
        return json_sprintf("%s of %s: done", kind, name);
    if (hf_operation_reverts(operation) && operation->state == HF_OPERATION_UNDONE)
        return json_sprintf("the %s of %s was undone, and the previous data serves again: %s", kind,
                            name, reason);
    if (operation->options & HF_WITH_PARTIAL_REVERT &&
        hf_operation_step(operation)->action == HF_DO_REBUILD)
        return json_sprintf("the %s of several instances failed. Those that did not start serve "
                            "their previous data again, and the others have the new data: %s",
                            kind, reason);
    const char *how = operation->state == HF_OPERATION_UNDOING  ? "is being undone after it stopped"
                      : operation->state == HF_OPERATION_UNDONE ? "was undone after it stopped"
                                                                : "failed";
    return json_sprintf("the %s of %s %s while %s: %s", kind, name, how, step, reason);
}

json_t *hf_operation_json(struct hf_host *host, const struct hf_operation *operation, bool outputs)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_operations *all = HF_STATE(host, operations);
    const struct hf_operation_notes *notes = &all->notes[operation - state->operations];
    bool noted = notes->id == operation->id;
    bool current =
        noted && notes->order == operation->order && operation->state == HF_OPERATION_RUNNING;
    json_auto_t *arguments = json_loads(operation->arguments, 0, NULL);
    json_t *json = json_pack(
        "{s:I, s:s, s:o, s:s, s:o, s:I, s:I, s:b, s:b, s:o, s:O?, s:o, s:o}", "id",
        (json_int_t)operation->id, "kind",
        hf_operation_types[hf_operation_shown_kind(operation)].word, "instance",
        instance_of(state, operation, arguments), "state",
        hf_operation_state_word(operation->state), "by", hf_control_text(operation->who),
        "begun_ms", (json_int_t)operation->begun_ms, "since_ms", (json_int_t)operation->since_ms,
        "committed", hf_operation_is_committed(operation), "reported", operation->seen, "steps",
        steps_json(state, operation), "progress", current ? notes->progress : NULL, "reason",
        hf_json_reason(&operation->reason, &state->spec), "detail",
        hf_control_text(operation->detail[0] ? operation->detail : NULL));
    (void)json_object_set_new(json, "text", text_of(operation, json));
    if (outputs)
        (void)json_object_update_new(
            json, json_pack("{s:O?, s:o, s:o}", "arguments", arguments, "messages",
                            noted ? json_copy(notes->messages) : json_array(), "outputs",
                            noted ? json_deep_copy(notes->outputs) : json_object()));
    return json;
}

/* It did not succeed, no command has said so, and it has not been tried again. */
static bool needs_attention(struct hf_host *host, const struct hf_operation *operation)
{
    const struct hf_operation *all = hf_core_state(host->core)->operations;
    for (unsigned slot = 0; slot < HF_OPERATIONS_MAX; slot++)
        if (all[slot].id > operation->id && all[slot].instance == operation->instance &&
            hf_operation_shown_kind(&all[slot]) == hf_operation_shown_kind(operation))
            return false;
    return operation->state > HF_OPERATION_DONE && !operation->seen &&
           operation->reason.code != HF_REASON_OPERATION_ABORTED &&
           hf_host_wall_ms(host) < operation->since_ms + ATTENTION_MS;
}

json_t *hf_operations_json(struct hf_host *host, bool current, bool outputs)
{
    const struct hf_operation *all = hf_core_state(host->core)->operations;
    json_t *list = json_array();
    for (const struct hf_operation *one = all; one < all + HF_OPERATIONS_MAX; one++) {
        size_t at = 0;
        if (!one->id || (current && !hf_operation_is_open(one) && !needs_attention(host, one)))
            continue;
        while (hf_json_int(json_array_get(list, at), "id") > one->id)
            at++;
        (void)json_array_insert_new(list, at, hf_operation_json(host, one, outputs));
    }
    return list;
}

static void warn_outdated(struct hf_host *host, json_t *warnings)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_operations *all = HF_STATE(host, operations);
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_instance_spec *spec = &state->spec.instances[i];
        const struct hf_part *part = &state->instances[i].part;
        if (!(part->flags & HF_PART_OUTDATED) || part->previous == HF_PREVIOUS_CONTAINED ||
            !json_is_string(all->cleanup_errors[i]))
            continue;
        json_t *warning = hf_warning(
            warnings, HF_WARNING_COPY_KEPT,
            "%s is not rebuilt: its data from before a restore or an upgrade may have commits that "
            "exist nowhere else, and cannot be set aside: %s",
            spec->name, json_string_value(all->cleanup_errors[i]));
        (void)json_object_update_new(
            warning, json_pack("{s:o, s:o}", "instance", hf_json_instance(&state->spec, i), "hint",
                               json_sprintf("Fix that cause, or move the contents of %s elsewhere. "
                                            "The rebuild then starts automatically.",
                                            spec->engine.data)));
    }
}

void hf_operations_warn(struct hf_host *host, json_t *warnings)
{
    const struct hf_operation *all = hf_core_state(host->core)->operations;
    warn_outdated(host, warnings);
    for (const struct hf_operation *one = all; one < all + HF_OPERATIONS_MAX; one++) {
        if (!one->id || !needs_attention(host, one))
            continue;
        json_auto_t *json = hf_operation_json(host, one, false);
        json_t *warning =
            hf_warning(warnings, HF_WARNING_OPERATION_FAILED, "%s", hf_json_text(json, "text"));
        (void)json_object_update_new(
            warning,
            json_pack(
                "{s:O, s:o}", "instance", json_object_get(json, "instance"), "hint",
                json_sprintf(
                    "To see the details and clear this warning, run: holdfast operation follow %u",
                    one->id)));
    }
}
