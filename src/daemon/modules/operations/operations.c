/* operations.c - runs the jobs of long operations, and shares their output with all nodes. */
#include "daemon/modules/operations/internal.h"

#define MESSAGES_MAX 200U

void hf_operations_look(void *user)
{
    struct hf_operations *all = user;
    const struct hf_state *state = hf_core_state(all->host->core);
    all->busy = hf_operation_jobs_run(all);
    for (unsigned slot = 0; slot < HF_OPERATIONS_MAX; slot++)
        all->busy |= hf_operation_is_open(&state->operations[slot]);
    hf_operations_tell_followers(all);
}

/* A result that is submitted from here would cause a nested step. */
static void on_stepped(struct hf_host *host)
{
    struct hf_operations *all = HF_STATE(host, operations);
    const struct hf_state *state = hf_core_state(host->core);
    bool busy = all->busy;
    for (unsigned slot = 0; !busy && slot < HF_OPERATIONS_MAX; slot++)
        busy = hf_operation_is_open(&state->operations[slot]);
    for (uint16_t i = 0; !busy && state->operations[0].id && i < state->instance_end; i++)
        busy = state->instances[i].part.flags & HF_PART_CLEANS;
    if (busy)
        hf_host_timer(host, hf_operations_look, all, 0);
}

static void on_tick(struct hf_host *host)
{
    hf_operations_look(HF_STATE(host, operations));
}

static void forget(struct hf_operation_notes *notes)
{
    json_decref(notes->progress);
    json_decref(notes->messages);
    json_decref(notes->outputs);
    *notes = (struct hf_operation_notes){0};
}

/* A message has "id", "member" and a job's "line", which is progress, a message or its output.
 * A cleanup job has no ID. */
static void on_message(struct hf_host *host, unsigned node, json_t *message)
{
    struct hf_operations *all = HF_STATE(host, operations);
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_operation *operation =
        hf_operation_find(state, (uint32_t)hf_json_int(message, "id"));
    const char *member = hf_json_text(message, "member");
    json_t *line = json_object_get(message, "line");
    uint16_t cleaned =
        hf_json_int(message, "id") ? HF_INSTANCE_NONE : hf_spec_find_instance(&state->spec, member);
    (void)node;
    if (cleaned != HF_INSTANCE_NONE) {
        json_decref(all->cleanup_errors[cleaned]);
        all->cleanup_errors[cleaned] = json_incref(json_object_get(line, "fault"));
    }
    if (!operation || !json_is_object(line))
        return;
    struct hf_operation_notes *notes = &all->notes[operation - state->operations];
    if (notes->id != operation->id) {
        forget(notes);
        *notes = (struct hf_operation_notes){
            .id = operation->id, .messages = json_array(), .outputs = json_object()};
    }
    if (json_object_get(line, "progress")) {
        json_decref(notes->progress);
        notes->progress = json_incref(json_object_get(line, "progress"));
        notes->order = operation->order;
    } else if (json_object_get(line, "text") && json_array_size(notes->messages) < MESSAGES_MAX) {
        (void)json_array_append(notes->messages, line);
    } else if (hf_json_bool(line, "done")) {
        (void)json_object_update_missing_new(notes->outputs, json_pack("{s:{}}", member));
        (void)json_object_update(json_object_get(notes->outputs, member), line);
    }
    hf_host_timer(host, hf_operations_look, all, 0);
}

static void on_status(struct hf_host *host, json_t *status)
{
    json_auto_t *list = hf_operations_json(host, true, false);
    if (json_array_size(list))
        (void)json_object_set(status, "operations", list);
}

static void on_close(struct hf_host *host)
{
    struct hf_operations *all = HF_STATE(host, operations);
    hf_operation_jobs_close(all);
    for (unsigned slot = 0; slot < HF_OPERATIONS_MAX; slot++)
        forget(&all->notes[slot]);
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        json_decref(all->cleanup_errors[i]);
    for (unsigned f = 0; f < HF_COMMANDS_MAX; f++)
        json_decref(all->followers[f].sent);
}

const struct hf_module hf_operations_module = {
    .size = sizeof(struct hf_operations),
    .close = on_close,
    .tick = on_tick,
    .stepped = on_stepped,
    .tag = "HFOP",
    .message = on_message,
    .warn = hf_operations_warn,
    .status = on_status,
    .intercept = hf_operations_intercept,
    .commands = HF_COMMAND(OPERATIONS) | HF_COMMAND(OPERATION_START) | HF_COMMAND(OPERATION_ABORT),
    .command = hf_operations_command,
    .hangup = hf_operations_hangup,
};
