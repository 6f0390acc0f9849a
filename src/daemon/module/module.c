/* module.c - holds the modules' state and routes events to their hooks. */
#include "daemon/module/module.h"

#include <errno.h>
#include <stdlib.h>

#include "base/assert.h"
#include "daemon/words/reply.h"

#define ID_SHIFT 56U

static size_t index_of(const struct hf_host *host, const struct hf_module *module)
{
    size_t m = 0;
    for (; host->modules[m] != module; m++)
        HF_ASSERT(host->modules[m]);
    return m;
}

void *hf_module_state(const struct hf_host *host, const struct hf_module *module)
{
    return host->states[index_of(host, module)];
}

uint64_t hf_module_id(const struct hf_host *host, const struct hf_module *module)
{
    return (uint64_t)(index_of(host, module) + 1) << ID_SHIFT;
}

/* Catches mistakes in a module's definition at start-up, rather than at its first message. */
static void check_table(const struct hf_module *const *table)
{
    for (uint64_t commands = 0; *table; table++) {
        const struct hf_module *module = *table;
        HF_ASSERT(!module->tag == !(module->message || module->binary));
        HF_ASSERT(!module->commands == !module->command);
        HF_ASSERT(!(module->commands & commands)); /* another module handles the command */
        commands |= module->commands;
    }
}

int hf_modules_open(struct hf_host *host, const struct hf_module *const *table)
{
    check_table(table);
    host->modules = table;
    host->history_count = hf_core_state(host->core)->history_count;
    host->states = calloc(index_of(host, NULL) + 1, sizeof(void *));
    HF_ASSERT(host->states);
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        hf_strbuf_init(&host->parts[n]);
    for (size_t m = 0; table[m]; m++) {
        struct hf_host **state = calloc(1, table[m]->size ? table[m]->size : sizeof(void *));
        HF_ASSERT(state);
        *state = host;
        host->states[m] = state;
    }
    int rc = 0;
    for (; *table && rc == 0; table++)
        rc = (*table)->open ? (*table)->open(host) : 0;
    return rc;
}

void hf_modules_free(struct hf_host *host)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        hf_strbuf_release(&host->parts[n]);
    for (size_t m = 0; host->modules[m]; m++)
        free(host->states[m]);
    free(host->states);
}

void hf_modules_stepped(struct hf_host *host)
{
    const struct hf_state *state = hf_core_state(host->core);
    if (state->history_count - host->history_count > HF_HISTORY_MAX) /* a snapshot replaced it */
        host->history_count = state->history_count;
    for (; host->history_count < state->history_count; host->history_count++)
        HF_NOTIFY(host, history, host, &state->history[host->history_count % HF_HISTORY_MAX]);
    HF_NOTIFY(host, stepped, host);
}

void hf_modules_start_step(struct hf_host *host, const struct hf_action *action)
{
    struct hf_driver_request request;
    HF_ASSERT(action->id && !(action->id >> ID_SHIFT) && action->step < HF_STEPS);
    hf_host_request(host, action, &request);
    for (const struct hf_module *const *each = host->modules; *each; each++)
        if ((*each)->delay && (*each)->delay(host, action, &request))
            return;
    hf_host_driver_start(host, &request);
}

bool hf_modules_reply(struct hf_host *host, const struct hf_driver_reply *reply)
{
    uint16_t instance = (uint16_t)reply->id;
    uint64_t owner = reply->id >> ID_SHIFT;
    if (owner)
        host->modules[owner - 1]->reply(host, instance, reply);
    else if (instance < HF_INSTANCES_MAX)
        HF_NOTIFY(host, observe, host, instance, reply);
    return owner != 0;
}

void hf_modules_command(struct hf_host *host, const struct hf_module *after, uint64_t connection,
                        const json_t *json)
{
    const struct hf_module *const *each = host->modules + (after ? index_of(host, after) + 1 : 0);
    struct hf_control_request request;
    struct hf_error error;
    if (hf_control_parse(json, &request, &error) < 0) {
        hf_host_answer(host, connection, hf_control_error("bad-request", error.text, NULL));
        return;
    }
    for (; *each; each++)
        if ((*each)->intercept && (*each)->intercept(host, connection, json, &request))
            return;
    each = host->modules;
    while (*each && !((*each)->commands >> request.verb & 1))
        each++;
    if (*each)
        (*each)->command(host, connection, &request);
    else
        hf_host_answer(host, connection, hf_control_error("bad-request", "unknown command", NULL));
}

static void local_view(void *host, uint16_t instance, struct hf_local_view *ret)
{
    hf_core_local_view(((struct hf_host *)host)->core, instance, ret);
}

static bool stop_is_coming(void *host, uint16_t instance)
{
    return hf_core_stop_is_coming(((struct hf_host *)host)->core, instance);
}

static uint8_t next_owner(void *host, uint16_t instance)
{
    return hf_core_next(((struct hf_host *)host)->core, instance);
}

static enum hf_reason_code lacks(void *host, uint16_t instance, uint8_t node)
{
    return hf_core_lacks(((struct hf_host *)host)->core, instance, node);
}

void hf_modules_describe(struct hf_host *host, struct hf_status_input *ret)
{
    *ret = (struct hf_status_input){
        .state = hf_core_state(host->core),
        .core = host->core,
        .self = hf_core_self(host->core),
        .self_name = host->node.name,
        .wall_ms = hf_host_wall_ms(host),
        .now_ms = hf_host_now_ms(host),
        .local = local_view,
        .next = next_owner,
        .stop_is_coming = stop_is_coming,
        .lacks = lacks,
        .local_user = host,
    };
    hf_core_view(host->core, &ret->view);
    for (uint8_t n = 0; n < ret->state->node_end; n++)
        ret->awaits_ms[n] = hf_core_awaits_ms(host->core, n);
    HF_NOTIFY(host, describe, host, ret);
}
