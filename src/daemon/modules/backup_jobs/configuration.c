/* configuration.c - saves the configuration in the backup directory whenever it changes. */
#include <stdlib.h>

#include "config/config.h"
#include "daemon/modules/backup_jobs/internal.h"
#include "daemon/words/orders.h"

#define RETRY_MS 30000U

/* The first archived instance that is online. An empty cluster overwrites nothing. */
static uint16_t first_archived(const struct hf_state *state)
{
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (!state->spec.instances[i].name[0] || state->spec.instances[i].ship == HF_SHIP_NO)
            continue;
        const struct hf_instance_state *primary = &state->instances[hf_order_serving(state, i)];
        if (primary->phase == HF_ONLINE && !hf_order_follows(state, i))
            return i;
    }
    return HF_INSTANCE_NONE;
}

/* With `online: false`, a rebuilt cluster does not create and archive an empty database. */
static json_t *text_of(const struct hf_state *state)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    struct hf_spec *spec = calloc(1, sizeof(*spec));
    if (!spec)
        return NULL;
    hf_spec_assign(spec, &state->spec);
    for (uint16_t i = 0; i < state->instance_end; i++)
        if (spec->instances[i].name[0] &&
            spec->instances[hf_copy_root(state, i)].ship != HF_SHIP_NO)
            spec->instances[i].online = false;
    int r = hf_config_write(spec, &text);
    free(spec);
    return r < 0 ? NULL : json_string(text.data);
}

static void on_done(void *user, int status, const char *output)
{
    struct hf_saved_configuration *saved = user;
    if (status != 0 && !saved->failed)
        hf_log_warning("cannot save cluster.yaml in the backup directory: %s", output);
    saved->failed = status != 0;
}

void hf_saved_configuration_tick(struct hf_host *host, struct hf_saved_configuration *saved)
{
    const struct hf_state *state = hf_core_state(host->core);
    bool due = saved->version != state->config_version ||
               (saved->failed && hf_host_now_ms(host) >= saved->due_ms);
    if (!due || saved->task || !state->spec.cluster.shipping.folder[0] ||
        hf_core_condition(host->core) != HF_CORE_MEMBER)
        return;
    uint16_t i = first_archived(state);
    if (i == HF_INSTANCE_NONE ||
        state->instances[hf_order_serving(state, i)].owner != hf_core_self(host->core))
        return;
    json_auto_t *input = hf_order_instance(state, i, hf_order_serving(state, i), "");
    if (json_object_set_new(input, "text", text_of(state)) < 0)
        return;
    saved->version = state->config_version;
    saved->due_ms = hf_host_now_ms(host) + RETRY_MS;
    const struct hf_task_options options = {.argv = HF_ARGV(HF_BACKUP_PROGRAM, "configuration"),
                                            .input = json_incref(input),
                                            .timeout_ms = RETRY_MS,
                                            .done = on_done,
                                            .user = saved};
    hf_host_run(host, &saved->task, &options);
}
