/* run.c - runs holdfast-pooler. If it fails or hangs, every pooler counts as unreachable. */
#include "daemon/modules/poolers/internal.h"

#define NAME "holdfast-pooler"
#define MARGIN_MS 2000u /* to load the program and write the record */

static json_t *no_answers(const json_t *task)
{
    const json_t *poolers = json_object_get(task, "poolers");
    json_t *answers = json_array();
    for (size_t p = 0; p < json_array_size(poolers); p++) {
        const char *label = json_string_value(json_object_get(json_array_get(poolers, p), "label"));
        (void)json_array_append_new(
            answers,
            json_pack("{s:s, s:[{s:s, s:s, s:o, s:s}]}", "label", label, "findings", "code",
                      "program", "weight", "obstacle", "text",
                      json_sprintf("cannot contact pooler %s: " NAME " did not respond", label),
                      "hint",
                      "Check that this Holdfast helper program is installed and that the node is "
                      "not overloaded."));
    }
    return answers;
}

static void finished(void *user, int status, const char *output)
{
    const struct hf_pooler_run *run = user;
    json_auto_t *parsed = status == 0 ? json_loads(output, 0, NULL) : NULL;
    json_auto_t *answers = json_is_array(parsed) ? json_incref(parsed) : no_answers(run->input);
    run->done(run->user, answers);
}

void hf_pooler_run(struct hf_poolers *poolers, struct hf_pooler_run *run, json_t *input,
                   hf_pooler_done_fn *done, void *user)
{
    hf_pooler_cancel(run);
    *run = (struct hf_pooler_run){.input = json_incref(input), .done = done, .user = user};
    struct hf_task_options options = {.argv = (const char *[]){NAME, NULL},
                                      .input = input,
                                      .timeout_ms = hf_json_uint(input, "within_ms") + MARGIN_MS,
                                      .done = finished,
                                      .user = run};
    hf_host_run(poolers->host, &run->task, &options);
}

void hf_pooler_cancel(struct hf_pooler_run *run)
{
    hf_task_cancel(&run->task);
    json_decref(run->input);
    run->input = NULL;
}
