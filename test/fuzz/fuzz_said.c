/*
 * What a node says of itself (daemon/modules/node_report): whatever it is, status and why have an
 * answer, and what is read is written again and read as the same.
 *
 * Input: the side message.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/modules/node_report/node_report.h"
#include "daemon/status/status.h"
#include "fake_host.h"
#include "target.h"

static struct hf_state cluster;

/* msgbox is online on db1; main, which db1 did not start, is stranded. */
static void make(struct hf_state *state)
{
    hf_state_init(state);
    (void)snprintf(state->spec.nodes[0].name, HF_NAME_MAX, "db1");
    state->nodes[0].up = true;
    for (unsigned i = 0; i < 2; i++) {
        (void)snprintf(state->spec.instances[i].name, HF_NAME_MAX, i ? "main" : "msgbox");
        state->instances[i].phase = i ? HF_STRANDED : HF_ONLINE;
        state->instances[i].owner = i ? HF_NODE_NONE : 0;
        (void)snprintf(state->instances[i].detail, HF_PATH_MAX, "FATAL");
        state->instances[i].takeover.rejection_count = 1;
        state->instances[i].takeover.rejections[0].reason.code = HF_REASON_NODE_FAILED_HERE;
    }
}

static void show(json_t *said)
{
    json_t *notes[HF_NODES_MAX] = {said};
    struct hf_status_input input = {
        .state = &cluster, .self_name = "db1", .wall_ms = 1700000000000u, .notes = notes};
    input.view.condition = HF_CORE_MEMBER;
    input.view.members = 1;
    json_t *error = json_object();
    hf_status_add_newest(&input, 0, 0, error);
    json_t *answers[] = {hf_status_json(&input), hf_why_json(&input, 0), hf_why_json(&input, 1),
                         error};
    for (unsigned a = 0; a < sizeof(answers) / sizeof(answers[0]); a++) {
        char *text = json_dumps(answers[a], 0);
        HF_ASSERT(text);
        free(text);
        json_decref(answers[a]);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    make(&cluster);
    fake_begin(&cluster);
    struct hf_host *host = FAKE_HOST(0, &hf_node_report_module);
    bool ours = hf_message_dispatch(host, 0, data, size);
    json_t *said = hf_report_all(host)[0];
    HF_ASSERT(ours || !said);
    if (said) {
        show(said);
        bool sent = hf_message_send(host, &hf_node_report_module, json_incref(said));
        (void)fake_deliver(1);
        HF_ASSERT(!sent || json_equal(said, hf_report_all(host)[1]));
    }
    fake_end();
    return 0;
}
