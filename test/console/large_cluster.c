/*
 * hf_large_cluster FILE - what holdfastd would answer of a cluster that is too large for the lab.
 *
 * Each instance of the cluster.yaml runs on its first preferred owner, and the second one is next
 * in line. Prints one object: the answers to status, serving, export and history, and to why of the
 * last instance, made by the daemon's own code.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "config/config.h"
#include "daemon/status/verdict.h"

static struct hf_state state;
static char text[HF_CONFIG_BYTES_MAX];

static uint8_t next_in_line(void *user, uint16_t instance)
{
    (void)user;
    return state.spec.instances[instance].preferred[1];
}

static void start(uint16_t i, uint64_t now_ms)
{
    struct hf_instance_state *now = &state.instances[i];
    now->owner = now->takeover.to = state.spec.instances[i].preferred[0];
    now->wanted = true;
    now->generation = 1;
    now->phase = HF_ONLINE;
    now->takeover.noticed_ms = now->takeover.decided_ms = now_ms - 60000;
    now->takeover.timings[HF_TIMING_ENGINE] = now->takeover.timings[HF_TIMING_TOTAL] = 300;
    now->since_ms = now->takeover.online_ms = now->takeover.decided_ms + 300;
    state.history[state.history_count++ % HF_HISTORY_MAX] =
        (struct hf_history_record){.index = i,
                                   .wall_ms = now->since_ms,
                                   .type = HF_CHANGE_ASSIGN,
                                   .instance = i,
                                   .node = now->owner,
                                   .node2 = HF_NODE_NONE,
                                   .generation = 1};
}

int main(int argc, char **argv)
{
    static struct hf_config_errors errors;
    FILE *file = argc == 2 ? fopen(argv[1], "re") : NULL;
    size_t length = file ? fread(text, 1, sizeof(text), file) : 0;
    if (file)
        (void)fclose(file);
    hf_state_init(&state);
    if (hf_config_parse("cluster.yaml", text, length, NULL, &state.spec, &errors) != 0) {
        (void)fprintf(stderr, "hf_large_cluster FILE: %s\n", errors.items[0].text);
        return 1;
    }
    struct hf_status_input input = {.state = &state,
                                    .self_name = state.spec.nodes[0].name,
                                    .wall_ms = hf_wall_ms(),
                                    .next = next_in_line};
    while (state.node_end < HF_NODES_MAX && state.spec.nodes[state.node_end].name[0])
        state.nodes[state.node_end++] = (struct hf_node_state){.up = true, .watchdog = true};
    while (state.instance_end < HF_INSTANCES_MAX &&
           state.spec.instances[state.instance_end].name[0])
        start(state.instance_end++, input.wall_ms);
    state.config_version = 1;
    state.coordinator = 0;
    input.view.condition = HF_CORE_MEMBER;
    input.view.members = state.members = hf_spec_nodes(&state.spec);
    input.view.votes = input.view.expected = state.node_end;

    struct hf_strbuf HF_STRBUF_CLEANUP written;
    hf_strbuf_init(&written);
    if (hf_config_write(&state.spec, &written) != 0)
        return 1;
    json_t *status = hf_status_reply(&input);
    hf_verdict_status(&input, json_object_get(status, "data"));
    json_t *all = json_pack("{s:o, s:o, s:o, s:o, s:{s:s, s:n, s:i, s:i}}", "status", status,
                            "serving", hf_status_serving_json(&input), "why",
                            hf_why_json(&input, (uint16_t)(state.instance_end - 1)), "history",
                            hf_history_json(&state, HF_INSTANCE_NONE, HF_HISTORY_MAX), "export",
                            "text", written.data, "masked", "version", 1, "present", 1);
    int failed = !all || json_dumpf(all, stdout, JSON_COMPACT) != 0;
    json_decref(all);
    return failed;
}
