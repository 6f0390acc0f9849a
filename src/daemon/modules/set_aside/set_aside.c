/*
 * set_aside.c - reports the data that rebuilds, restores and upgrades have set aside on this node.
 *
 * A child process looks beside each data directory that is here. It does so when an instance has
 * changed, and often while there is such data, so that its removal is soon noticed. The node report
 * gets "set_aside": {INSTANCE: list of hf_previous_list}, which status/set_aside.c reads.
 */
#include <stdio.h>
#include <stdlib.h>

#include "daemon/modules/node_report/node_report.h"
#include "daemon/words/group.h"
#include "driver/engines/server/copy_previous.h"

#define IDLE_S 120U
#define LISTED_S 5U
#define CHECK_MS 600000U /* a new directory is measured once */

struct set_aside {
    struct hf_host *host;
    struct hf_task *check;
    struct hf_driver_request *requests; /* only while the child is forked */
    size_t request_count;
    json_t *lists;
    uint64_t changes; /* of the instances here, when the check began */
    unsigned idle_s;
};

static bool is_here(const struct hf_host *host, uint16_t i)
{
    const struct hf_state *state = hf_core_state(host->core);
    if (!state->spec.instances[i].engine.data[0] || hf_is_group(state, i))
        return false;
    if (hf_is_member(state, i))
        return hf_member_node(&state->spec.instances[i]) == hf_core_self(host->core);
    struct hf_local_view here;
    hf_core_local_view(host->core, i, &here);
    return here.phase == HF_ONLINE; /* at any other time, the check could prevent an unmount */
}

static int print_lists(void *user)
{
    const struct set_aside *aside = user;
    json_auto_t *lists = json_object();
    for (size_t r = 0; r < aside->request_count; r++) {
        const struct hf_driver_request *request = &aside->requests[r];
        json_auto_t *list =
            hf_previous_list(request, json_object_get(aside->lists, request->instance));
        if (json_array_size(list))
            (void)json_object_set(lists, request->instance, list);
    }
    return json_dumpf(lists, stdout, JSON_COMPACT) != 0 || fflush(stdout) != 0;
}

static void store(struct set_aside *aside, json_t *lists)
{
    if (json_object_size(lists) + json_object_size(aside->lists) &&
        !json_equal(lists, aside->lists))
        hf_report_changed(aside->host);
    json_decref(aside->lists);
    aside->lists = lists;
}

static void checked(void *user, int status, const char *output)
{
    json_t *lists = hf_task_json(status, output);
    if (lists)
        store(user, lists);
}

static void start_check(struct set_aside *aside, size_t count)
{
    struct hf_host *host = aside->host;
    aside->requests = calloc(count, sizeof(*aside->requests));
    aside->request_count = 0;
    if (!aside->requests)
        return;
    for (uint16_t i = 0; aside->request_count < count; i++) {
        if (is_here(host, i))
            hf_host_request(host, &(struct hf_action){.step = HF_STEP_INSPECT, .instance = i},
                            &aside->requests[aside->request_count++]);
    }
    hf_host_run(
        host, &aside->check,
        &(struct hf_task_options){
            .function = print_lists, .timeout_ms = CHECK_MS, .done = checked, .user = aside});
    free(aside->requests);
    aside->requests = NULL;
}

static void on_tick(struct hf_host *host)
{
    struct set_aside *aside = HF_STATE(host, set_aside);
    const struct hf_state *state = hf_core_state(host->core);
    size_t count = 0;
    uint64_t changes = 0;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (is_here(host, i)) {
            count++;
            changes += state->instances[i].since_ms + state->instances[i].part.flags;
        }
    }
    bool changed = changes != aside->changes;
    if (changed)
        hf_task_cancel(&aside->check);
    bool due = ++aside->idle_s >= (json_object_size(aside->lists) ? LISTED_S : IDLE_S);
    if (!count)
        store(aside, NULL);
    if (!count || aside->check || !(due || changed))
        return;
    aside->changes = changes;
    aside->idle_s = 0;
    start_check(aside, count);
}

static void on_report(struct hf_host *host, json_t *report)
{
    const struct set_aside *aside = HF_STATE(host, set_aside);
    if (json_object_size(aside->lists))
        (void)json_object_set(report, "set_aside", aside->lists);
}

static void on_close(struct hf_host *host)
{
    const struct set_aside *aside = HF_STATE(host, set_aside);
    json_decref(aside->lists);
}

const struct hf_module hf_set_aside_module = {
    .size = sizeof(struct set_aside),
    .close = on_close,
    .tick = on_tick,
    .report = on_report,
};
