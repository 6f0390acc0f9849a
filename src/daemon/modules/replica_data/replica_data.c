/*
 * replica_data.c - reports the replicas on this node whose data could not start as a primary.
 *
 * The cluster state does not show how far a rewind or rebuild has come, so a child process checks
 * the data directory of each replica that is not online. The node report gets "unpromotable":
 * {INSTANCE: cause}, which status/remedy.c reads. A replica that was not checked counts as usable.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/theirs.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/status/remedy.h"
#include "daemon/words/group.h"
#include "driver/engines/kind.h"

#define IDLE_S 10U /* between checks while no replica is starting and nothing is decided */
#define CHECK_MS 5000U

struct replica_data {
    struct hf_host *host;
    struct hf_task *check;
    struct hf_driver_request *requests; /* only while the child is forked */
    size_t request_count;
    json_t *causes;
    uint64_t index; /* of the latest decision when the check began */
    unsigned idle_s;
};

static bool is_checked(const struct hf_host *host, uint16_t i)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_instance_state *one = &state->instances[i];
    if ((one->copy.role != HF_COPY_FOLLOWS && one->copy.role != HF_COPY_KEPT) ||
        one->phase == HF_ONLINE)
        return false;
    if (hf_is_member(state, i))
        return hf_member_node(&state->spec.instances[i]) == hf_core_self(host->core);
    struct hf_local_view here;
    hf_core_local_view(host->core, i, &here);
    return here.mounted && here.phase == HF_RECOVERING;
}

static int print_causes(void *user)
{
    const struct replica_data *data = user;
    json_auto_t *causes = json_object();
    for (size_t r = 0; r < data->request_count; r++) {
        const struct hf_driver_request *request = &data->requests[r];
        const struct hf_engine_driver *engine = hf_engine_driver_find(request->engine.type);
        const char *cause =
            engine && engine->promotion_obstacle ? engine->promotion_obstacle(request) : NULL;
        struct hf_file_room room;
        if (!cause && request->copy.replicated &&
            hf_theirs_room(request->engine.user, request->engine.data, &room) == 0 &&
            room.free < HF_REMEDY_FULL_BYTES)
            cause = HF_REMEDY_FULL;
        if (cause)
            (void)json_object_set_new(causes, request->instance, json_string(cause));
    }
    return json_dumpf(causes, stdout, JSON_COMPACT) != 0 || fflush(stdout) != 0;
}

static void store(struct replica_data *data, json_t *causes)
{
    if (causes != data->causes && !json_equal(causes, data->causes))
        hf_report_changed(data->host);
    json_decref(data->causes);
    data->causes = causes;
}

static void checked(void *user, int status, const char *output)
{
    store(user, hf_task_json(status, output));
}

static void start_check(struct replica_data *data, size_t count)
{
    struct hf_host *host = data->host;
    data->requests = calloc(count, sizeof(*data->requests));
    data->request_count = 0;
    if (!data->requests)
        return;
    for (uint16_t i = 0; data->request_count < count; i++) {
        if (is_checked(host, i))
            hf_host_request(host, &(struct hf_action){.step = HF_STEP_INSPECT, .instance = i},
                            &data->requests[data->request_count++]);
    }
    hf_host_run(
        host, &data->check,
        &(struct hf_task_options){
            .function = print_causes, .timeout_ms = CHECK_MS, .done = checked, .user = data});
    free(data->requests);
    data->requests = NULL;
}

static void on_tick(struct hf_host *host)
{
    struct replica_data *data = HF_STATE(host, replica_data);
    const struct hf_state *state = hf_core_state(host->core);
    size_t count = 0;
    bool due = ++data->idle_s >= IDLE_S || data->index != state->index;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (is_checked(host, i)) {
            count++;
            due |= state->instances[i].owner != HF_NODE_NONE;
        }
    }
    if (!count)
        store(data, NULL);
    if (!count || !due || data->check)
        return;
    data->index = state->index;
    data->idle_s = 0;
    start_check(data, count);
}

static void on_report(struct hf_host *host, json_t *report)
{
    const struct replica_data *data = HF_STATE(host, replica_data);
    if (json_object_size(data->causes))
        (void)json_object_set(report, "unpromotable", data->causes);
}

static void on_close(struct hf_host *host)
{
    const struct replica_data *data = HF_STATE(host, replica_data);
    json_decref(data->causes);
}

const struct hf_module hf_replica_data_module = {
    .size = sizeof(struct replica_data),
    .close = on_close,
    .tick = on_tick,
    .report = on_report,
};
